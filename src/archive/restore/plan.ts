// The plan of a restore: the topics with the batches of each log, and the groups. Making it changes nothing, and reads only
// manifests, metadata and the internal topics; with `skipsDamaged` it reads all records. nodes.ts writes a plan into data directories,
// and running-cluster.ts into a cluster.
import { OFFSETS_TOPIC, type RecordOfGroup } from '../../coordinators/group/records.ts'
import { isInternalTopic } from '../../coordinators/internal-topics.ts'
import { SHARE_TOPIC, type ShareRecord } from '../../coordinators/share-state/records.ts'
import { TRANSACTIONS_TOPIC } from '../../coordinators/transaction/records.ts'
import { type Clock, EnvError } from '../../env/env.ts'
import { type MetadataImage, type TopicImage, topicResource } from '../../metadata/image/image.ts'
import { LEADER_EPOCH_STEP } from '../../node/recovery/plan.ts'
import { forEachAtOnce } from '../../util/at-once.ts'
import type { Uuid } from '../../util/uuid.ts'
import { type ArchivedPartition, partitionIn, sizeOf } from '../format/catalogue.ts'
import type { RestorePoint } from '../format/manifests.ts'
import { type DamagedLog, findDamage, isHole, type NamedLog, readLog } from './archived-log.ts'
import { type GroupTargets, restoredGroups, restoredShares } from './groups.ts'
import type { RestoreArchive } from './opening.ts'
import type { DamagedPartition } from './report.ts'
import { findSource, type Source, type SourceOptions } from './source.ts'
import { type OpenTransactions, readOpenTransactions, withEndedTransactions } from './transactions.ts'

export const SCHEMAS_TOPIC = '_schemas'
/** How many logs are read at the same time. Each holds about 16 MiB. */
export const LOGS_AT_ONCE = 8

export interface PlanOptions extends SourceOptions {
  /** Names of topics, and expressions that find them. Default: all. Groups without a position in these topics are left out. */
  readonly topics?: readonly (string | RegExp)[] | RegExp | undefined
  /** Also restores the topic of the schema registry, whatever `topics` says. */
  readonly withSchemas: boolean
  /** True: every topic gets retention.ms=-1 and retention.bytes=-1. */
  readonly endsRetention?: boolean | undefined
}

export interface RestorePlan {
  readonly source: Source
  /** By name, without the internal topics. */
  readonly topics: readonly PlannedTopic[]
  /** Names of wanted topics that were removed from the archive. */
  readonly removedTopics: readonly string[]
  readonly transactions: OpenTransactions
  /** The logs with lost offsets, also those of the internal topics. */
  readonly damaged: readonly DamagedPartition[]
  /** The records of each partition of __consumer_offsets, and of __share_group_state. */
  readonly groups: readonly (readonly RecordOfGroup[])[]
  readonly shares: readonly (readonly ShareRecord[])[]
}

export interface PlannedTopic {
  readonly name: string
  readonly topicId: Uuid
  readonly replicationFactor: number
  /** The settings of the topic itself. */
  readonly configs: ReadonlyMap<string, string>
  readonly logs: readonly PlannedLog[]
}

export interface PlannedLog extends Pick<ArchivedPartition, 'partition' | 'logStartOffset' | 'endOffset' | 'behindSinceMs'> {
  readonly sizeBytes: number
  /** The largest timestamp among its oldest records; -1 if there is none. */
  readonly oldestTimestamp: number
  /** No batch has a higher one. Clients of the old cluster cannot have seen it. */
  readonly leaderEpoch: number
  /** Reads the batches. Markers that end open transactions follow from `endOffset` on. */
  batches(): AsyncIterable<Buffer> | Iterable<Buffer>
}

/** @throws EnvError ENOENT if the archive has no such time or topic; ECORRUPT; the errors of the store */
export async function planRestore(clock: Clock, archive: RestoreArchive, options: PlanOptions): Promise<RestorePlan> {
  const { store } = archive
  const source = await findSource(store, options)
  const cut = source.consistent ?? { ...source.latest, image: source.image }
  const wanted = chooseTopics(source, options)
  const isRemoved = ({ topicId }: TopicImage) => archive.removedTopics.has(topicId)
  const restored = wanted.filter(topic => !isRemoved(topic))
  const internalLogs = (name: string) => archivedLogs(cut, cut.image.topics.get(name))
  const logs = [
    ...restored.flatMap(topic => archivedLogs(source.latest, topic)),
    ...[OFFSETS_TOPIC, SHARE_TOPIC, TRANSACTIONS_TOPIC].flatMap(internalLogs),
  ]
  const damages = new Map<string, DamagedLog | undefined>()
  if (options.skipsDamaged === true)
    await forEachAtOnce(logs, LOGS_AT_ONCE, async log => void damages.set(keyOf(log), await findDamage(archive, log)))
  const damaged = logs.flatMap(log => damageIn(log, damages.get(keyOf(log))))
  const read = (log: NamedLog) => readLog(store, log, damages.get(keyOf(log)))
  const transactions = await readOpenTransactions(
    internalLogs(TRANSACTIONS_TOPIC).map(log => ({
      batches: read(log),
      certainFromOffset: damages.get(keyOf(log))?.parts.findLast(isHole)?.lastOffset ?? 0,
    })),
  )
  const reading = { read, cut, transactions }

  const topics = restored.map(topic => ({
    ...plannedTopic(source.image, topic, options),
    logs: plannedLogs(topic, source.latest, reading),
  }))
  const targets: GroupTargets = {
    topicIds: new Map([...cut.image.topics.values()].map(({ name, topicId }) => [name, topicId])),
    endOffsets: new Map(topics.map(({ topicId, logs }) => [topicId, logs.map(({ endOffset }) => endOffset)])),
    nowMs: clock.wallTime(),
  }
  const groups = await readInternal(OFFSETS_TOPIC, reading, log => restoredGroups(log, targets))
  const shares = await readInternal(SHARE_TOPIC, reading, log => restoredShares(log, targets))
  const removedTopics = wanted.filter(isRemoved).map(({ name }) => name)
  const kept = options.topics === undefined ? groups : withPositions(groups, shares)
  return { source, topics, removedTopics, transactions, damaged, groups: kept, shares }
}

const keyOf = ({ topicId, partition }: ArchivedPartition): string => `${topicId} ${partition}`

/** Returns nothing if the log has lost no offset. */
function damageIn({ topic, partition }: NamedLog, damage: DamagedLog | undefined): DamagedPartition[] {
  const missing = damage?.parts.filter(isHole).map(({ mayHideMarker: _, ...offsets }) => offsets) ?? []
  const aborted = damage?.aborted.map(({ hole: _, ...records }) => records) ?? []
  return missing.length === 0 ? [] : [{ topic, partition, missing, aborted }]
}

function chooseTopics({ image, latest }: Source, { topics: wanted, withSchemas }: PlanOptions): TopicImage[] {
  const all = [...image.topics.keys()].filter(name => !isInternalTopic(name)).sort()
  const choices = wanted instanceof RegExp ? [wanted] : wanted
  if (choices?.length === 0) throw new EnvError('ENOENT', 'The list of topics is empty. Leave it out to restore all topics.')
  const names = choices?.flatMap(choice => namesFor(choice, all, latest)) ?? all
  const chosen = new Set(withSchemas ? [...names, SCHEMAS_TOPIC] : names)
  return all.filter(name => chosen.has(name)).map(name => image.topics.get(name)!)
}

/** @throws EnvError ENOENT if there is none, so that a typing error does not leave a topic out unnoticed */
function namesFor(choice: string | RegExp, all: readonly string[], { manifest }: RestorePoint): string[] {
  const isName = typeof choice === 'string'
  // Unlike `test`, `search` does not depend on the flags of the expression.
  const names = all.filter(name => (isName ? name === choice : name.search(choice) !== -1))
  if (names.length > 0) return names
  if (isName && isInternalTopic(choice))
    throw new EnvError(
      'ENOENT',
      `'${choice}' is an internal topic, and cannot be chosen. Groups are restored with the topics that they read.`,
    )
  const what = isName ? `no topic '${choice}'` : `no topic that matches ${choice}`
  const advice = 'If it was deleted, choose an earlier time. To list all topics, run a preview without choosing any.'
  throw new EnvError('ENOENT', `At ${new Date(manifest.timeMs).toISOString()} the cluster had ${what}. ${advice}`)
}

/** These settings name brokers of the old cluster, or need its archive. A restored topic has all its records on the disk. */
const OF_OLD_CLUSTER = /^(remote\.|local\.retention\.)|\.throttled\.replicas$/

export function plannedTopic(
  image: MetadataImage,
  { name, topicId, partitions }: TopicImage,
  { endsRetention }: Pick<PlanOptions, 'endsRetention'>,
): Omit<PlannedTopic, 'logs'> {
  const configs = new Map([...(image.configs.get(topicResource(name)) ?? [])].filter(([key]) => !OF_OLD_CLUSTER.test(key)))
  if (endsRetention === true) configs.set('retention.ms', '-1').set('retention.bytes', '-1')
  const { replicas, removingReplicas } = partitions[0]!
  return { name, topicId, configs, replicationFactor: replicas.length - removingReplicas.length }
}

interface Reading {
  readonly read: (log: NamedLog) => AsyncIterable<Buffer>
  /** The restore point of transactions and groups. */
  readonly cut: RestorePoint & { readonly image: MetadataImage }
  readonly transactions: OpenTransactions
}

function plannedLogs(topic: TopicImage, restorePoint: RestorePoint, { read, cut, transactions }: Reading) {
  return topic.partitions.map(state => {
    const log = archivedLog(restorePoint, topic, state.partition)
    const { partition, logStartOffset, endOffset, behindSinceMs, extents } = log
    const leaderEpoch = state.leaderEpoch + LEADER_EPOCH_STEP
    const consistentEndOffset = archivedLog(cut, topic, partition).endOffset
    const ending = {
      committing: transactions.committing,
      consistentEndOffset,
      endOffset,
      leaderEpoch,
      timeMs: restorePoint.manifest.timeMs,
    }
    const facts = { sizeBytes: sizeOf(extents), oldestTimestamp: extents[0]?.maxTimestamp ?? -1 }
    const batches = (): AsyncIterable<Buffer> => withEndedTransactions(read(log), ending)
    return { partition, logStartOffset, endOffset, behindSinceMs, leaderEpoch, ...facts, batches } satisfies PlannedLog
  })
}

/** The catalogue lacks a partition that was created after the cut. */
function archivedLog({ catalogue }: RestorePoint, { name, topicId }: TopicImage, partition: number): NamedLog {
  const id = { topicId, partition }
  const log = partitionIn(catalogue, id) ?? { ...id, logStartOffset: 0, endOffset: 0, epochs: [], behindSinceMs: null, extents: [] }
  return { ...log, topic: name }
}

function archivedLogs(restorePoint: RestorePoint, topic: TopicImage | undefined): NamedLog[] {
  return topic?.partitions.map(({ partition }) => archivedLog(restorePoint, topic, partition)) ?? []
}

/** Returns the result of `read` for each partition of an internal topic, up to the cut. */
async function readInternal<T>(name: string, reading: Reading, read: (log: AsyncIterable<Buffer>) => Promise<T>): Promise<T[]> {
  const topic = reading.cut.image.topics.get(name)
  const logs = topic === undefined ? [] : plannedLogs(topic, reading.cut, reading)
  const results: T[] = []
  await forEachAtOnce(logs, LOGS_AT_ONCE, async log => {
    results[log.partition] = await read(log.batches())
  })
  return results
}

function withPositions(groups: RestorePlan['groups'], shares: RestorePlan['shares']): RestorePlan['groups'] {
  const reading = new Set([...groups.flat().filter(({ type }) => type === 'offset'), ...shares.flat()].map(({ groupId }) => groupId))
  return groups.map(records => records.filter(({ groupId }) => reading.has(groupId)))
}
