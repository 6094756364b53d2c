// Restores topics into a cluster that runs, as its client. Topics and groups get a prefix before their names, and keep their offsets.
// Only new topics are written, and only positions in these. Users, ACLs, schemas and the settings of brokers stay as they are.
// A topic gets its retention and compaction only when it is whole. After a failure the new topics are deleted, unless another
// client has written to them.
import type { Admin } from '../../client/api.ts'
import { type Cluster, Deadline } from '../../client/engine.ts'
import { alterShareOffsets } from '../../client/internal.ts'
import { Kafka, type KafkaSettings } from '../../client/kafka.ts'
import type { NetworkEnv } from '../../env/env.ts'
import { OTTLA_VERSION } from '../../metadata/image/release.ts'
import type { TopicPartition } from '../../protocol/assignment/topic-partition.ts'
import * as errors from '../../protocol/errors.ts'
import { RESTORE_CLIENT_ID, RESTORE_LEVEL } from '../../protocol/stored/restored-batches.ts'
import { forEachAtOnce } from '../../util/at-once.ts'
import { LOGS_AT_ONCE, type PlannedTopic, type RestorePlan } from './plan.ts'
import { Progress, type ProgressOptions } from './progress.ts'
import { type RestoredGroup, type RestoreReport, reportOf } from './report.ts'
import { LogSender } from './send-log.ts'

/** The settings of a topic while it is written. */
const WHILE_WRITTEN: ReadonlyMap<string, string> = new Map([
  ['cleanup.policy', 'delete'],
  ['retention.ms', '-1'],
  ['retention.bytes', '-1'],
])
const TIMEOUT_MS = 60_000

export interface RunningClusterOptions extends ProgressOptions {
  readonly cluster: KafkaSettings
  /** May be empty. */
  readonly prefix: string
  /** Default: as each topic had, or the number of brokers if that is less. */
  readonly replicationFactor?: number | undefined
  /** False: the cluster is only asked whether it would create the topics. */
  readonly executes: boolean
}

interface Target {
  readonly admin: Admin
  readonly cluster: Cluster
}

/** @throws KafkaError TOPIC_ALREADY_EXISTS; UNSUPPORTED_VERSION if a broker cannot keep offsets; others of the cluster. EnvError of the archive */
export async function restoreIntoCluster(env: NetworkEnv, plan: RestorePlan, options: RunningClusterOptions): Promise<RestoreReport> {
  const { prefix, executes } = options
  const kafka = new Kafka(env, { ...options.cluster, clientId: RESTORE_CLIENT_ID })
  const target = { admin: kafka.admin({ timeoutMs: TIMEOUT_MS }), cluster: kafka.openCluster({}) }
  try {
    const { clusterId, brokers } = await target.admin.describeCluster()
    for (const { nodeId } of brokers) await refuseOtherBroker(target.admin, nodeId)
    const topics = plan.topics.map(topic => ({
      ...topic,
      name: prefix + topic.name,
      replicationFactor: options.replicationFactor ?? Math.min(topic.replicationFactor, brokers.length),
    }))
    await refuseExisting(target.admin, topics)
    for (const topic of topics) await target.admin.createTopics([newTopic(topic, topic.configs)], { validateOnly: true })
    if (executes) await writeTopics(target, topics, options)
    const report = reportOf(plan, topics, env.clock.wallTime())
    const groups: RestoredGroup[] = []
    const positions = positionsOf(plan, prefix)
    for (const { groupId, type } of report.groups.filter(({ groupId }) => positions.has(groupId))) {
      const group = { groupId: prefix + groupId, type }
      groups.push({ ...group, refusal: executes ? await setPositions(target, group, positions.get(groupId)!) : null })
    }
    const renamed = report.topics.map(topic => ({ ...topic, archivedName: topic.name.slice(prefix.length) }))
    return { ...report, executed: executes, clusterId, topics: renamed, groups, users: [], missingUsers: null, aclCount: 0 }
  } finally {
    target.cluster.close()
    await kafka.close()
  }
}

/** Any other broker would give the records new offsets. */
async function refuseOtherBroker(admin: Admin, brokerId: number): Promise<void> {
  const level = (await admin.describeFeatures(brokerId)).find(({ name }) => name === OTTLA_VERSION)?.maxLevel
  if (level !== undefined && level >= RESTORE_LEVEL) return
  const what = level === undefined ? 'is not Ottla' : 'runs a release of Ottla before 0.3.0'
  const message = `broker ${brokerId} ${what}, so it cannot keep the offsets of restored records. Restore into a directory`
  throw new errors.KafkaError(errors.UNSUPPORTED_VERSION, message)
}

async function refuseExisting(admin: Admin, topics: readonly PlannedTopic[]): Promise<void> {
  const there = new Set((await admin.listTopics()).map(({ name }) => name))
  const taken = topics.find(({ name }) => there.has(name))
  if (taken === undefined) return
  const advice = 'Choose another prefix or other topics. If an interrupted restore left the topic behind, delete the topic'
  throw new errors.KafkaError(
    errors.TOPIC_ALREADY_EXISTS,
    `topic '${taken.name}' already exists, and a restore never overwrites a topic. ${advice}`,
  )
}

function newTopic({ name, logs, replicationFactor }: PlannedTopic, configs: Iterable<readonly [string, string]>) {
  return { name, numPartitions: logs.length, replicationFactor, configs: Object.fromEntries(configs) }
}

async function writeTopics({ admin, cluster }: Target, topics: readonly PlannedTopic[], options: ProgressOptions): Promise<void> {
  const created = new Set<string>()
  const progress = new Progress(topics, options)
  const copies = topics.flatMap(({ name: topic, logs }) =>
    logs.map(log => {
      const place = { topic, partition: log.partition }
      return { ...place, log, sender: new LogSender(cluster, place, options.signal) }
    }),
  )
  try {
    for (const topic of topics) {
      await admin.createTopics([newTopic(topic, [...topic.configs, ...WHILE_WRITTEN])])
      created.add(topic.name)
    }
    await forEachAtOnce(copies, LOGS_AT_ONCE, async ({ topic, partition, log, sender }) => {
      const { logStartOffset } = log
      await progress.copy(log, chunk => sender.send(chunk))
      await sender.skipTo(logStartOffset)
      if (logStartOffset > 0) await admin.deleteRecords([{ topic, partition, beforeOffset: logStartOffset }])
    })
    for (const { name, configs } of topics) {
      const operations = [...WHILE_WRITTEN.keys()].map(key =>
        configs.has(key)
          ? ({ operation: 'set', name: key, value: configs.get(key) } as const)
          : ({ operation: 'delete', name: key } as const),
      )
      await admin.incrementalAlterConfigs([{ type: 'topic', name, operations }])
    }
  } catch (error) {
    const unfinished = copies.filter(({ topic }) => created.has(topic))
    const left = unfinished.length === 0 ? undefined : await deleteUnfinished(admin, unfinished)
    throw left === undefined ? error : new Error(`${(error as Error).message}\n${left}`, { cause: error })
  }
}

interface Copy extends TopicPartition {
  readonly sender: LogSender
}

/** Deletes the topics of these partitions, but none with records of another client. @returns which topics stay and why, if any does */
async function deleteUnfinished(admin: Admin, copies: readonly Copy[]): Promise<string | undefined> {
  const names = [...new Set(copies.map(({ topic }) => topic))]
  try {
    const ends = await admin.listOffsets(copies.map(({ topic, partition }) => ({ topic, partition, spec: 'latest' })))
    const kept = new Set(copies.filter(({ sender }, i) => sender.hasForeignRecords(ends[i]!.offset)).map(({ topic }) => topic))
    if (kept.size < names.length) await admin.deleteTopics(names.filter(name => !kept.has(name)))
    if (kept.size === 0) return undefined
    const advice = 'Stop that client and delete these topics, or choose another prefix.'
    return `These topics are incomplete, but were kept because another client wrote to them: ${[...kept].join(', ')}. ${advice}`
  } catch (error) {
    return `These topics are incomplete, and could not be deleted (${(error as Error).message}): ${names.join(', ')}`
  }
}

interface GroupOffset extends TopicPartition {
  readonly offset: number
  readonly metadata?: string
}

/** By the old id of the group. Positions have no leader epoch, because the batches get the epochs of the new partitions. */
function positionsOf({ topics, groups, shares }: RestorePlan, prefix: string): Map<string, GroupOffset[]> {
  const positions = new Map<string, GroupOffset[]>()
  const add = (groupId: string, position: GroupOffset): void => {
    if (!positions.has(groupId)) positions.set(groupId, [])
    positions.get(groupId)!.push({ ...position, topic: prefix + position.topic })
  }
  for (const record of groups.flat()) {
    if (record.type !== 'offset' || record.value === null) continue
    add(record.groupId, { topic: record.topic, partition: record.partition, offset: record.value.offset, metadata: record.value.metadata })
  }
  const names = new Map(topics.map(({ topicId, name }) => [topicId, name]))
  for (const { groupId, topicId, partition, value } of shares.flat())
    if (value !== null && value.startOffset >= 0) add(groupId, { topic: names.get(topicId)!, partition, offset: value.startOffset })
  return positions
}

/** @returns why the cluster refuses them, for example because the group has members; null if it has taken them */
async function setPositions(
  { admin, cluster }: Target,
  { groupId, type }: Omit<RestoredGroup, 'refusal'>,
  positions: readonly GroupOffset[],
): Promise<string | null> {
  try {
    if (type === 'share') await alterShareOffsets({ cluster, deadline: new Deadline(cluster.env.clock, TIMEOUT_MS) }, groupId, positions)
    else await admin.alterGroupOffsets(groupId, positions)
    return null
  } catch (error) {
    if (!(error instanceof errors.KafkaError)) throw error
    return error.code === errors.UNKNOWN_MEMBER_ID || error.code === errors.NON_EMPTY_GROUP ? 'the group has members' : error.message
  }
}
