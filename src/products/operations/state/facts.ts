// Everything that the watcher has heard from a cluster. The functions in `ask/` write it, and those in `build/` make the state of it.
// Times are in milliseconds since 1970. A time of 0 means never.
import type { BrokerDescription, QuorumDescription, TopicPartition } from '../../../client/api.ts'
import type { DemotionReport, NodeReport, ProgressReport } from '../../../metrics/node-report.ts'
import { type GroupHistory, nextOffsetTimes, type OffsetTimes } from '../why/history.ts'
import type { GroupState, MemberState, PartName, PartStatus, Problem } from './cluster-state.ts'

export interface ClusterFacts {
  clusterId: string | null
  /** By node id, fenced ones too. */
  readonly brokers: Map<number, BrokerFacts>
  quorum: QuorumDescription | null
  /** default.replication.factor; null if not known. `isFixed`: Apache Kafka reads it only from server.properties. */
  defaultFactor: { readonly value: number; readonly isFixed: boolean } | null
  /** The time from which it is asked for again. */
  defaultFactorDueAt: number
  readonly topics: Map<string, TopicFacts>
  readonly groups: Map<string, GroupFacts>
  /** The names of the topics with open transactions, and of those with dead letters. */
  readonly heldTopics: Set<string>
  readonly deadLetterTopics: Set<string>
  /** The open transactions as their coordinators describe them. */
  transactions: readonly TransactionFacts[]
  /** By partition of __consumer_offsets. */
  readonly groupLogs: Map<number, GroupLog>
  readonly parts: Record<PartName, PartStatus & { readonly triedAt: number }>
  /** The time at which all topics and groups were last listed. */
  listedAt: number
  /** True if a change was seen that may concern topics or groups that were not asked for. */
  isListStale: boolean
  /** The part of all topics and groups, from 0 to 1, at which the next slice begins. */
  sliceStart: number
  /** The part of them that has not been asked for since the last pause. */
  unseenShare: number
  /** Bytes of records that may still be read. It is negative after a large batch, and grows with time. */
  readableBytes: number
}

export interface BrokerFacts extends BrokerDescription {
  /** True if the cluster lists the broker, but it does not answer this client. */
  isSilent: boolean
  disks: readonly DiskFacts[]
  /** Only Ottla sends one. */
  report: NodeReport | null
  reportAskedAt: number
  /** Undefined while it is fenced, and from Apache Kafka and releases up to 0.5.0. */
  progress?: ProgressReport | undefined
  readonly demotion?: DemotionReport | undefined
  /** Why its process runs but does not serve; '' if it does not. Asked only while the broker is fenced or silent. */
  waiting?: { readonly reason: string; readonly askedAt: number } | undefined
}

export interface DiskFacts {
  readonly path: string
  readonly totalBytes: number | null
  /** The size of all its logs, if the broker was asked for all at once. */
  readonly logBytes?: number
  /** Free bytes over the last minutes; empty if the broker does not report them. */
  readonly free: readonly Sample[]
  readonly error: string | null
}

export interface Sample {
  readonly at: number
  readonly value: number
}

export interface TopicFacts {
  readonly name: string
  readonly topicId: string
  readonly isInternal: boolean
  /** Indexed by number. */
  readonly partitions: PartitionFacts[]
  /** Asked only while a copy is not in sync; null if not known. */
  minIsr: Sample | null
  askedAt: number
  /** The time at which all its leaders last answered. */
  updatedAt: number
  /** The sum of its high watermarks over the last seconds. */
  ends: readonly Sample[]
  /** The last time at which the user was refused its records. */
  deniedAt: number
  /** The last record that was looked at, with the sum of the high watermarks at that time. */
  lastRecord: { readonly isDeadLetter: boolean; readonly timestamp: number; readonly readAt: number; readonly endSum: number } | null
  /** In a dead letter topic, and in one that was on a screen: its partitions as a reader sees them that has no offset yet. */
  unread: readonly ReadPartition[]
}

export interface PartitionFacts extends TopicPartition {
  /** -1 if there is none. */
  leaderId: number
  leaderEpoch: number
  replicas: readonly number[]
  isr: readonly number[]
  logStartOffset: number | null
  highWatermark: number | null
  lastStableOffset: number | null
  /** By node id. */
  readonly copies: Map<number, { endOffset?: number; sizeBytes?: number; path?: string }>
  /** The producers with an open transaction here. */
  openProducers: readonly OpenProducer[]
}

export interface OpenProducer {
  readonly producerId: number
  readonly startOffset: number
  readonly lastTimestamp: number
  readonly lastSequence: number
  /** The time at which its last record was seen to come; at first, the timestamp of that record. */
  readonly writtenAt: number
}

export interface GroupFacts {
  readonly groupId: string
  kind: GroupState['kind']
  coordinatorId: number
  state: string
  members: readonly MemberFacts[]
  /** The state and the members have been the same at least since then. */
  unchangedSince: number
  /** The time at which they were last seen to change. */
  changedAt: number
  /** By `topic-partition`. */
  partitions: Map<string, ReadPartition>
  /** Its lag over the last ten minutes. */
  lags: readonly Sample[]
  /** The sum of its offsets over the last minutes. */
  offsets: readonly Sample[]
  askedAt: number
  updatedAt: number
  problem: Problem | null
}

export interface MemberFacts extends MemberState {
  readonly assignment: readonly TopicPartition[]
}

/** A partition that a group reads, or has read. */
export interface ReadPartition extends TopicPartition {
  times: OffsetTimes
  metadata: string
  /** Only in share groups: the lag as the coordinator counts it; -1 if not known. */
  reportedLag: number
  /** The group has read all records that were there at this time. */
  caughtUpAt: number
  /** The end of the partition at a later time. When the group gets there, that time becomes `caughtUpAt`. */
  goal: Sample | null
  backlog: Backlog | null
}

/** The result of reading the records that wait for a group. */
export interface Backlog {
  readonly readAt: number
  readonly startOffset: number
  readonly endOffset: number
  readonly lastStableOffset: number
  /** Records between the two offsets, and those of them before the last stable offset. Markers and aborted records are none. */
  readonly recordCount: number
  readonly stableCount: number
  /** The timestamp of the first record. */
  readonly firstRecordAt: number | null
}

export interface TransactionFacts {
  readonly transactionalId: string
  readonly producerId: number
  readonly state: string
  readonly startedAt: number | null
  readonly timeoutMs: number
  readonly partitions: readonly TopicPartition[]
}

/** The end of a partition of __consumer_offsets, as far as it was read. */
export interface GroupLog {
  /** The time of the first record that was read; 0 if the partition has no older ones. */
  startAt: number
  nextOffset: number
  readAt: number
  /** False until the reading has reached the end. */
  isCurrent: boolean
  /** By group id. */
  readonly histories: Map<string, GroupHistory>
}

export function noFacts(): ClusterFacts {
  const none = { updatedAt: null, problem: null, triedAt: 0 }
  return {
    clusterId: null,
    brokers: new Map(),
    quorum: null,
    defaultFactor: null,
    defaultFactorDueAt: 0,
    topics: new Map(),
    groups: new Map(),
    heldTopics: new Set(),
    deadLetterTopics: new Set(),
    transactions: [],
    groupLogs: new Map(),
    parts: { nodes: none, quorum: none, topics: none, offsets: none, disks: none, groups: none, transactions: none },
    listedAt: 0,
    isListStale: false,
    sliceStart: 0,
    unseenShare: 0,
    readableBytes: 0,
  }
}

export function withoutOffset({ topic, partition }: TopicPartition, at: number): ReadPartition {
  const times = nextOffsetTimes(undefined, null, { at, isCommit: false })
  return { topic, partition, times, metadata: '', reportedLag: -1, caughtUpAt: 0, goal: null, backlog: null }
}

export function partitionOf(facts: ClusterFacts, { topic, partition }: TopicPartition): PartitionFacts | undefined {
  return facts.topics.get(topic)?.partitions[partition]
}

/** The entries with these names, each once. */
export function entriesNamed<T>(all: ReadonlyMap<string, T>, names: Iterable<string>): T[] {
  const found = new Set<T>()
  for (const name of names) {
    const entry = all.get(name)
    if (entry !== undefined) found.add(entry)
  }
  return [...found]
}

/** The brokers that are in service. */
export function liveBrokerIds(facts: ClusterFacts): number[] {
  return [...facts.brokers.values()].filter(({ isFenced }) => !isFenced).map(({ nodeId }) => nodeId)
}

/** True if one of the others has newer metadata. Beside a broker that does not tell, a stall is reason enough for doubt. */
export function mayHaveOldMetadata(own: ProgressReport | undefined, others: readonly Pick<BrokerFacts, 'progress'>[]): boolean {
  return (
    own !== undefined &&
    others.some(({ progress }) =>
      progress === undefined
        ? own.stalls.some(({ diskMs, metadataMs }) => diskMs + metadataMs > 0)
        : progress.metadataOffset > own.metadataOffset,
    )
  )
}

/**
 * Adds a sample, and drops those that are older than `spanMs`. The newest one is always kept; the others are at least `stepMs` apart.
 */
export function withSample(samples: readonly Sample[], sample: Sample, o: { readonly stepMs: number; readonly spanMs: number }): Sample[] {
  let [start, end] = [0, samples.length]
  while (start < end && sample.at - samples[start]!.at > o.spanMs) start++
  while (start < end && samples[end - 1]!.at >= sample.at) end--
  if (end - start > 1 && samples[end - 1]!.at - samples[end - 2]!.at < o.stepMs) end--
  // Unlike a spread, this makes an array without spare capacity. Each topic and group keeps some.
  return samples.slice(start, end).concat(sample)
}

/** The change in a second, from the newest sample that is at least `spanMs` old, or else the oldest one; null without two samples. */
export function changePerSecond(samples: readonly Sample[], spanMs: number): number | null {
  const last = samples.at(-1)
  if (last === undefined || samples.length < 2) return null
  const first = samples.findLast(({ at }) => last.at - at >= spanMs) ?? samples[0]!
  return ((last.value - first.value) * 1000) / (last.at - first.at)
}

/** Null if one of the numbers is not known. */
export function sumOfAll(numbers: readonly (number | null | undefined)[]): number | null {
  return numbers.reduce<number | null>(plus, 0)
}

/** Null if one of the two is not known. */
export function plus(sum: number | null, each: number | null | undefined): number | null {
  return sum === null || each == null ? null : sum + each
}
