// The table of all assignors, and the two simple ones: range and roundrobin. The sticky ones are in sticky.ts. Does no I/O.
// Facts: RangeAssignor and RoundRobinAssignor of the Java client. Difference from Kafka: racks are ignored.
import { INCONSISTENT_GROUP_PROTOCOL, KafkaError } from '../../../protocol/errors.ts'
import { type GroupAssignment, inOrder, type MemberSubscription, type PartitionCounts, sortedCounts } from './assignment.ts'
import type { JoinedMember, MemberAssignment } from './membership.ts'
import { assignSticky } from './sticky.ts'

/** Distributes the partitions of a group's topics over its members. */
export interface Assignor {
  /**
   * With `cooperative`, members keep their partitions during a rebalance until these are assigned to others.
   * With `eager`, they give up all partitions before each rebalance.
   */
  readonly mode: 'eager' | 'cooperative'
  assign(members: readonly MemberSubscription[], counts: PartitionCounts): GroupAssignment
}

/** Assignors by the names that members use in JoinGroup. */
export const ASSIGNORS = {
  range: { mode: 'eager', assign: assignRange },
  roundrobin: { mode: 'eager', assign: assignRoundRobin },
  sticky: { mode: 'eager', assign: (members, counts) => assignSticky(members, counts, { handsOver: false }) },
  'cooperative-sticky': { mode: 'cooperative', assign: (members, counts) => assignSticky(members, counts, { handsOver: true }) },
} as const satisfies Record<string, Assignor>

/** Name of an assignor, as in Kafka's `partition.assignment.strategy`. */
export type AssignorName = keyof typeof ASSIGNORS

/**
 * An assignor that a program brings along. It writes and reads the bytes that the members exchange. The subscription must begin as Kafka's
 * `ConsumerProtocolSubscription`. Its members are eager: they give up all partitions before each rebalance.
 */
export interface CustomAssignor {
  readonly name: string
  /** Returns what this member sends when it joins. */
  subscription(topics: readonly string[]): Buffer
  /**
   * Called on the leader of the group, which knows the partitions of all topics of `members` by then. If it throws, this member leaves the
   * group for good.
   */
  assign(members: readonly JoinedMember[]): Promise<readonly MemberAssignment[]>
}

/**
 * Gives each subscriber of a topic a range of adjacent partitions. If they cannot be divided evenly, the first subscribers get one more.
 */
function assignRange(members: readonly MemberSubscription[], counts: PartitionCounts): GroupAssignment {
  const assignment: GroupAssignment = new Map(members.map(({ memberId }) => [memberId, []]))
  const ordered = inOrder(members)
  for (const [topic, count] of sortedCounts(counts)) {
    const subscribers = ordered.filter(({ topics }) => topics.has(topic))
    const share = Math.floor(count / subscribers.length)
    const extra = count % subscribers.length
    let partition = 0
    subscribers.forEach(({ memberId }, i) => {
      const end = partition + share + (i < extra ? 1 : 0)
      while (partition < end) assignment.get(memberId)!.push({ topic, partition: partition++ })
    })
  }
  return assignment
}

/** Gives out partitions one at a time, in turn, and skips members that are not subscribed to the topic. */
function assignRoundRobin(members: readonly MemberSubscription[], counts: PartitionCounts): GroupAssignment {
  const assignment: GroupAssignment = new Map(members.map(({ memberId }) => [memberId, []]))
  const ordered = inOrder(members)
  let next = 0
  for (const [topic, count] of sortedCounts(counts)) {
    if (!ordered.some(({ topics }) => topics.has(topic))) continue
    for (let partition = 0; partition < count; partition++) {
      while (!ordered[next % ordered.length]!.topics.has(topic)) next++
      assignment.get(ordered[next++ % ordered.length]!.memberId)!.push({ topic, partition })
    }
  }
  return assignment
}

export function subscriptionOfCustom(assignor: CustomAssignor, topics: readonly string[]): ReturnType<CustomAssignor['subscription']> {
  try {
    return assignor.subscription(topics)
  } catch (error) {
    throw assignorFailure(assignor, error)
  }
}

export async function assignCustom(assignor: CustomAssignor, members: readonly JoinedMember[]): Promise<readonly MemberAssignment[]> {
  try {
    return await assignor.assign(members)
  } catch (error) {
    throw assignorFailure(assignor, error)
  }
}

/** An error of the program's assignor ends the membership with that error as its cause. */
function assignorFailure({ name }: CustomAssignor, error: unknown): KafkaError {
  const message = `the assignor '${name}' threw an error: ${error instanceof Error ? error.message : String(error)}`
  return new KafkaError(INCONSISTENT_GROUP_PROTOCOL, message, { cause: error })
}
