// Input and output of the assignors.
// Facts: assignors process members in a fixed order, as the Java client does: static members by instance id, then the others by member id.

import type { Subscription } from '../../../protocol/assignment/blobs.ts'
import type { TopicPartition } from '../../../protocol/assignment/topic-partition.ts'

/** A member as the assignor sees it. */
export interface MemberSubscription extends Subscription {
  readonly memberId: string
  readonly groupInstanceId: string | null
}

/** Number of partitions by topic name. Topics that do not exist are left out. */
export type PartitionCounts = ReadonlyMap<string, number>
/** Partitions by member id. Every member has an entry. */
export type GroupAssignment = Map<string, TopicPartition[]>

/** Returns the members in the order in which assignors process them. */
export function inOrder(members: readonly MemberSubscription[]): MemberSubscription[] {
  return [...members].sort((a, b) => {
    if (a.groupInstanceId !== null && b.groupInstanceId !== null) return compare(a.groupInstanceId, b.groupInstanceId)
    if (a.groupInstanceId !== null || b.groupInstanceId !== null) return a.groupInstanceId !== null ? -1 : 1
    return compare(a.memberId, b.memberId)
  })
}

export function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}

export function sortedCounts(counts: PartitionCounts): [string, number][] {
  return [...counts].sort(([a], [b]) => compare(a, b))
}
