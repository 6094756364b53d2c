// The sticky assignors: they balance the partitions and move as few of them as possible. Does no I/O.
//
// Facts: AbstractStickyAssignor and CooperativeStickyAssignor of the Java client, KIP-54, KIP-429, KIP-792.
//  - If two members claim the same partition, the claim of the later generation counts. Within one generation neither counts.
//  - An assignment is balanced if no member could take a partition from a member that has at least two more.
//  - With the cooperative assignor a partition that moves is assigned to nobody at first.
// Its owner sees that, gives it up and joins again; the next generation assigns it to the new owner.
// Differences from Kafka: racks are ignored, and one algorithm serves equal and unequal subscriptions.

import { keyOf, type TopicPartition } from '../../../protocol/assignment/topic-partition.ts'
import { distribute, give, type Share, shareOf } from '../../../util/sticky-shares.ts'
import { compare, type GroupAssignment, inOrder, type MemberSubscription, type PartitionCounts, sortedCounts } from './assignment.ts'

type MemberShare = Share<MemberSubscription>

export function assignSticky(
  members: readonly MemberSubscription[],
  counts: PartitionCounts,
  { handsOver }: { readonly handsOver: boolean },
): GroupAssignment {
  const shares = inOrder(members).map(shareOf)
  const owners = restoreOwners(shares, counts)
  const subscribed = sortedCounts(counts)
    .map(([topic, count]) => ({ topic, count, subscribers: shares.filter(({ member }) => member.topics.has(topic)) }))
    .filter(({ subscribers }) => subscribers.length > 0)
  distribute(shares, subscribed, (topic, partition) => owners.has(keyOf({ topic, partition })))
  return new Map(
    shares.map(({ member, topics }) => {
      const partitions = [...topics].flatMap(([topic, numbers]) => numbers.map(partition => ({ topic, partition })))
      const free = (target: TopicPartition) => {
        const owner = owners.get(keyOf(target))
        return owner === undefined || owner.member === member
      }
      const given = handsOver ? partitions.filter(free) : partitions
      return [member.memberId, given.sort((a, b) => compare(a.topic, b.topic) || a.partition - b.partition)]
    }),
  )
}

/**
 * Gives each member the partitions that it rightly claims.
 * @returns the owner of each partition
 */
function restoreOwners(shares: readonly MemberShare[], counts: PartitionCounts): Map<string, MemberShare> {
  const claims = new Map<string, { readonly target: TopicPartition; share: MemberShare; generationId: number; disputed: boolean }>()
  for (const share of shares) {
    const { owned, generationId, topics } = share.member
    for (const target of owned) {
      if (!topics.has(target.topic) || target.partition < 0 || target.partition >= (counts.get(target.topic) ?? 0)) continue
      const key = keyOf(target)
      const other = claims.get(key)
      if (other === undefined || other.generationId < generationId) claims.set(key, { target, share, generationId, disputed: false })
      else if (other.share !== share && other.generationId === generationId) other.disputed = true
    }
  }
  const owners = new Map<string, MemberShare>()
  for (const [key, { target, share, disputed }] of claims) {
    if (disputed) continue
    owners.set(key, share)
    give(share, target.topic, target.partition)
  }
  return owners
}
