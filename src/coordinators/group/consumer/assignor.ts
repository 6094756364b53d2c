// The assignors, which distribute the partitions of a group over its members. Facts: Kafka's RangeAssignor and UniformAssignor.
// Difference from Kafka: one algorithm balances groups with equal and unequal subscriptions. It gives a partition to another member only if
// that makes the assignment more even.

import { distribute, give, shareOf } from '../../../util/sticky-shares.ts'
import type { Uuid } from '../../../util/uuid.ts'
import type { Assignment } from '../assigned/target.ts'
import type { Partitions } from '../assigned/types.ts'

/** A member as an assignor sees it. */
export interface AssignorMember {
  readonly memberId: string
  readonly instanceId: string | null
  readonly topicIds: ReadonlySet<Uuid>
  /** The last target assignment. */
  readonly before: Partitions
}

/** Number of partitions by topic id. It has all topics to which a member is subscribed. */
export type PartitionCounts = ReadonlyMap<Uuid, number>
export type Assignor = (members: readonly AssignorMember[], counts: PartitionCounts) => Assignment

const ASSIGNORS: ReadonlyMap<string, Assignor> = new Map([
  ['uniform', assignUniformly],
  ['range', assignRanges],
])

/** The assignor that most members want. If several are wanted by the same number of members, the first one in `configured` counts. */
export function choose(wanted: readonly (string | null)[], configured: readonly string[]): { name: string; assign: Assignor } {
  const votes = (name: string) => wanted.filter(each => each === name).length
  const known = configured.filter(name => ASSIGNORS.has(name))
  const name = known.reduce((best, each) => (votes(each) > votes(best) ? each : best), known[0] ?? 'uniform')
  return { name, assign: ASSIGNORS.get(name)! }
}

/** Static members come first, because they return with the same instance id, and then get the same partitions. */
function inOrder(members: readonly AssignorMember[]): AssignorMember[] {
  const compare = (a: string, b: string) => (a < b ? -1 : a > b ? 1 : 0)
  return [...members].sort((a, b) => {
    if (a.instanceId !== null && b.instanceId !== null) return compare(a.instanceId, b.instanceId)
    if (a.instanceId !== null || b.instanceId !== null) return a.instanceId !== null ? -1 : 1
    return compare(a.memberId, b.memberId)
  })
}

/**
 * Gives each subscriber of a topic a range of adjacent partitions. Members with the same topics get the same partition numbers of topics
 * with the same number of partitions.
 */
function assignRanges(members: readonly AssignorMember[], counts: PartitionCounts): Assignment {
  const assignment = new Map(members.map(({ memberId }) => [memberId, new Map<Uuid, number[]>()]))
  const ordered = inOrder(members)
  for (const [topicId, count] of counts) {
    const subscribers = ordered.filter(({ topicIds }) => topicIds.has(topicId))
    const share = Math.floor(count / subscribers.length)
    const extra = count % subscribers.length
    let next = 0
    subscribers.forEach(({ memberId }, i) => {
      const size = share + (i < extra ? 1 : 0)
      const first = next
      if (size > 0)
        assignment.get(memberId)!.set(
          topicId,
          Array.from({ length: size }, (_, n) => first + n),
        )
      next += size
    })
  }
  return assignment
}

/** No member could take a partition from a member that has at least two more. Members keep as many partitions as that allows. */
function assignUniformly(members: readonly AssignorMember[], counts: PartitionCounts): Assignment {
  const shares = inOrder(members).map(shareOf)
  const kept = new Map<Uuid, Set<number>>([...counts.keys()].map(topicId => [topicId, new Set()]))
  for (const share of shares) {
    const { before, topicIds } = share.member
    for (const [topicId, partitions] of before) {
      if (!topicIds.has(topicId)) continue
      const ofTopic = kept.get(topicId)!
      for (const partition of partitions) {
        if (partition >= counts.get(topicId)! || ofTopic.has(partition)) continue
        ofTopic.add(partition)
        give(share, topicId, partition)
      }
    }
  }
  const topics = [...counts].map(([topic, count]) => {
    return { topic, count, subscribers: shares.filter(({ member }) => member.topicIds.has(topic)) }
  })
  distribute(shares, topics, (topicId, partition) => kept.get(topicId)!.has(partition))
  return new Map(shares.map(({ member, topics: given }) => [member.memberId, sorted(given)]))
}

function sorted(topics: Partitions): Partitions {
  return new Map([...topics].filter(([, list]) => list.length > 0).map(([id, list]) => [id, [...list].sort((a, b) => a - b)]))
}
