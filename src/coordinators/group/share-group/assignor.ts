// Distributes the partitions of a share group. A partition may go to several members. Each partition has at least one, and if there are
// more members than partitions, each member has one. Members keep as many partitions as that allows. Facts: Kafka's SimpleAssignor.
import { distribute, give, type Share, shareOf } from '../../../util/sticky-shares.ts'
import type { Uuid } from '../../../util/uuid.ts'
import type { Assignment } from '../assigned/target.ts'
import type { Partitions } from '../assigned/types.ts'

/** A member as the assignor sees it. */
export interface Subscriber {
  readonly memberId: string
  readonly topicIds: ReadonlySet<Uuid>
  /** The last target assignment. */
  readonly before: Partitions
}

/** @param assignable  the partitions of each topic, in ascending order */
export function assignShareMembers(members: readonly Subscriber[], assignable: Partitions): Assignment {
  const ordered = [...members].sort((a, b) => (a.memberId < b.memberId ? -1 : 1))
  const shares = ordered.map(shareOf)
  // Each place in a topic is given to one member. A topic with more subscribers than partitions has several places for a partition.
  const topics = [...assignable].flatMap(([topic, partitions]) => {
    const subscribers = shares.filter(({ member }) => member.topicIds.has(topic))
    if (subscribers.length === 0 || partitions.length === 0) return []
    return [{ topic, partitions, subscribers, count: Math.max(partitions.length, subscribers.length), taken: new Set<number>() }]
  })
  const byId = new Map(topics.map(each => [each.topic, each]))
  for (const share of shares) {
    for (const [topicId, before] of share.member.before) {
      const topic = byId.get(topicId)
      if (topic === undefined || !share.member.topicIds.has(topicId)) continue
      for (const partition of before) keep(share, topic, partition)
    }
  }
  distribute(shares, topics, (topic, place) => byId.get(topic)!.taken.has(place))
  return new Map(
    shares.map(({ member, topics: places }) => {
      const partitions = [...places].map(([topicId, list]): [Uuid, number[]] => {
        const all = byId.get(topicId)!.partitions
        return [topicId, [...new Set(list.map(place => all[place % all.length]!))].sort((a, b) => a - b)]
      })
      return [member.memberId, new Map(partitions.filter(([, list]) => list.length > 0))]
    }),
  )
}

/** Gives the member a free place for the partition, if there is one. */
function keep(
  share: Share<Subscriber>,
  { topic, partitions, count, taken }: { topic: Uuid; partitions: readonly number[]; count: number; taken: Set<number> },
  partition: number,
): void {
  const first = partitions.indexOf(partition)
  if (first === -1) return
  for (let place = first; place < count; place += partitions.length) {
    if (taken.has(place)) continue
    taken.add(place)
    give(share, topic, place)
    return
  }
}
