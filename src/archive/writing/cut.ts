// A broker's part of one cut: the end offset of each partition that it leads. messages.ts has the order of the steps, and the reason.
import { OFFSETS_TOPIC } from '../../coordinators/group/records.ts'
import type { Pause } from '../../coordinators/runtime/coordinator-runtime.ts'
import { SHARE_TOPIC } from '../../coordinators/share-state/records.ts'
import { TRANSACTIONS_TOPIC } from '../../coordinators/transaction/records.ts'
import { knowsLatest } from '../../replication/leader/leader.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'

/** The kinds of topics, in the order in which they are cut. Schemas come last, because records refer to them. */
export type TopicKind = 'transactions' | 'positions' | 'records' | 'schemas'

const KINDS: ReadonlyMap<string, TopicKind> = new Map([
  [TRANSACTIONS_TOPIC, 'transactions'],
  [OFFSETS_TOPIC, 'positions'],
  [SHARE_TOPIC, 'positions'],
  ['_schemas', 'schemas'],
])

export interface PartitionEnd {
  readonly replica: LocalReplica
  readonly leaderEpoch: number
  readonly endOffset: number
  /** False: an earlier leader may have acknowledged records behind `endOffset`. */
  readonly isExact: boolean
  /** A later compaction may remove records for the sake of others that lie behind the cut. */
  readonly compactedCount: number
}

/** Returns the high watermarks of the partitions of one kind that no other broker can lead. */
export function cutAtHighWatermarks(replicas: readonly LocalReplica[], kind: TopicKind): PartitionEnd[] {
  return ledOf(replicas, kind).map(replica => endOf(replica, replica.highWatermark, knowsLatest(replica.leader!)))
}

/** Returns the ends of the partitions of `__transaction_state` whose coordinators stand still. */
export function cutAtPause(replicas: readonly LocalReplica[], { ends }: Pause): PartitionEnd[] {
  return ledOf(replicas, 'transactions').flatMap(replica => {
    const end = ends.find(({ partition }) => partition === replica.partition)
    return end === undefined ? [] : [endOf(replica, end.endOffset, true)]
  })
}

export function leadsForCertain(replica: LocalReplica): boolean {
  return replica.isServing && !replica.isLeaseOver
}

function ledOf(replicas: readonly LocalReplica[], kind: TopicKind): LocalReplica[] {
  return replicas.filter(replica => (KINDS.get(replica.topic) ?? 'records') === kind && leadsForCertain(replica))
}

function endOf(replica: LocalReplica, endOffset: number, isExact: boolean): PartitionEnd {
  return { replica, leaderEpoch: replica.leaderEpoch, endOffset, isExact, compactedCount: replica.log.compaction.replacedCount }
}
