// The records that wait for a group in one partition, from the facts. Pure. The rule of the lag: src/metrics/lag.ts.
import { OFFSETS_TOPIC } from '../../../coordinators/group/records.ts'
import { partitionOfKey } from '../../../coordinators/runtime/coordinator-runtime.ts'
import { shareLag } from '../../../metrics/lag.ts'
import { type GroupHistory, noHistory } from '../why/history.ts'
import {
  type Backlog,
  type ClusterFacts,
  type GroupFacts,
  type GroupLog,
  type PartitionFacts,
  partitionOf,
  type ReadPartition,
} from './facts.ts'

const NO_HISTORY = noHistory()

/** The first offset that the group has yet to read. Without a committed offset it is the start of the log. */
export function startOf({ times }: ReadPartition, { logStartOffset }: PartitionFacts): number {
  return Math.max(times.offset ?? 0, logStartOffset ?? 0)
}

/** The result of the last reading, if the group still stands there. */
export function backlogOf(read: ReadPartition, partition: PartitionFacts): Backlog | null {
  return read.backlog?.startOffset === startOf(read, partition) ? read.backlog : null
}

/** Each offset that has not been read counts as a record. Null if the end of the partition is not known. */
export function waitingIn(facts: ClusterFacts, read: ReadPartition): number | null {
  const partition = partitionOf(facts, read)
  return partition === undefined ? null : recordsAfter(read, partition)
}

export function recordsAfter(read: ReadPartition, partition: PartitionFacts): number | null {
  if (partition.highWatermark === null) return null
  const { recordCount = 0, endOffset = startOf(read, partition) } = backlogOf(read, partition) ?? {}
  return shareLag(recordCount + Math.max(0, partition.highWatermark - endOffset), read.reportedLag)
}

/** The partition of __consumer_offsets that has the records of a group; undefined if the user does not see that topic. */
export function logPartitionOf(facts: ClusterFacts, groupId: string): PartitionFacts | undefined {
  const partitions = facts.topics.get(OFFSETS_TOPIC)?.partitions ?? []
  return partitions[partitionOfKey(groupId, partitions.length)]
}

export function groupLogOf(facts: ClusterFacts, { groupId }: GroupFacts): GroupLog | undefined {
  return facts.groupLogs.get(logPartitionOf(facts, groupId)?.partition ?? -1)
}

export function hasHistory({ kind }: GroupFacts): boolean {
  return kind === 'classic' || kind === 'consumer'
}

/** Null if the history has not been read up to the present. */
export function historyOf(facts: ClusterFacts, group: GroupFacts): GroupHistory | null {
  const log = groupLogOf(facts, group)
  if (log?.isCurrent !== true || !hasHistory(group)) return null
  return log.histories.get(group.groupId) ?? NO_HISTORY
}
