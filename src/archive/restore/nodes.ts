// Writes a plan into the empty data directories of a new cluster. Every replica gets its whole log, by the code that a follower uses.
// The identity of a directory is written last. Without it no node starts there (src/node/directory/identity.ts).
// __transaction_state is not restored: no transaction is open, and every transactional id gets a new producer id.
import { parseConfig, type TopicConfig, topicConfig } from '../../config/config.ts'
import { batchesOf, encodeGroupRecords, OFFSETS_TOPIC } from '../../coordinators/group/records.ts'
import { encodeShareRecords, SHARE_TOPIC } from '../../coordinators/share-state/records.ts'
import { type Disk, type Env, EnvError, type Kv } from '../../env/env.ts'
import { LogStore } from '../../log/log-store.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { MAX_REPLICAS } from '../../metadata/image/bootstrap.ts'
import { brokerResource, type MetadataImage } from '../../metadata/image/image.ts'
import { encodeSnapshot } from '../../metadata/image/snapshot.ts'
import { entriesOf, UNFINISHED_RESTORE, type Voter, writeIdentity } from '../../node/directory/identity.ts'
import { openMeta } from '../../node/directory/meta/open-meta.ts'
import { LEADER_EPOCH_STEP } from '../../node/recovery/plan.ts'
import * as batch from '../../protocol/batch.ts'
import { QuorumStore } from '../../raft/store.ts'
import { encodeVoters } from '../../raft/voter-entry.ts'
import { forEachAtOnce } from '../../util/at-once.ts'
import { type Uuid, uuidFromBytes } from '../../util/uuid.ts'
import { restoredImage } from './metadata.ts'
import { LOGS_AT_ONCE, type PlannedLog, type PlannedTopic, plannedTopic, type RestorePlan, SCHEMAS_TOPIC } from './plan.ts'
import { Progress, type ProgressOptions } from './progress.ts'

/** A copy waits for the disk after this many bytes, which bounds its memory. */
const FLUSH_BYTES = 4 * 1024 * 1024
/** Hidden files, and the folder of a mount point. */
const NEUTRAL = /^(lost\+found|\..*)$/

export interface ClusterShape {
  readonly nodeCount: number
  /** At most `nodeCount`. Default: as each topic had, or `nodeCount` if that is less. */
  readonly replicationFactor?: number | undefined
}

/** Returns all topics of the new cluster, also the internal ones, with their new number of replicas. */
export function topicsOfCluster({ source, topics, groups, shares }: RestorePlan, shape: ClusterShape, nowMs: number): PlannedTopic[] {
  const { image } = source
  const internal = [
    ...internalTopic(image, OFFSETS_TOPIC, partition => batchesOf(groups[partition] ?? []).map(some => encodeGroupRecords(some, nowMs))),
    ...internalTopic(image, SHARE_TOPIC, partition => (shares[partition] ?? []).map(record => encodeShareRecords([record], nowMs))),
  ]
  return [...topics, ...internal].map(topic => {
    // A cluster that grows gives its own topics as many replicas as a new one would.
    const isOwn = internal.includes(topic) || topic.name === SCHEMAS_TOPIC
    const wanted = isOwn ? Math.max(topic.replicationFactor, MAX_REPLICAS) : (shape.replicationFactor ?? topic.replicationFactor)
    return { ...topic, replicationFactor: Math.min(wanted, shape.nodeCount) }
  })
}

/** Its logs begin anew at offset 0. Returns nothing if the old cluster did not have the topic. */
function internalTopic(image: MetadataImage, name: string, batchesFor: (partition: number) => Buffer[]): PlannedTopic[] {
  const topic = image.topics.get(name)
  if (topic === undefined) return []
  const logs = topic.partitions.map(({ partition, leaderEpoch: oldEpoch }): PlannedLog => {
    const batches = batchesFor(partition)
    const leaderEpoch = oldEpoch + LEADER_EPOCH_STEP
    let [endOffset, sizeBytes] = [0, 0]
    for (const b of batches) {
      batch.setBaseOffset(b, 0, endOffset)
      batch.setLeaderEpoch(b, 0, leaderEpoch)
      endOffset += batch.recordCount(b, 0)
      sizeBytes += b.length
    }
    const offsets = { logStartOffset: 0, endOffset, behindSinceMs: null }
    return { partition, ...offsets, sizeBytes, oldestTimestamp: -1, leaderEpoch, batches: () => batches }
  })
  return [{ ...plannedTopic(image, topic, {}), logs }]
}

/** The place of one node. In a simulation each has the `env` of its own host. */
export interface NodeTarget {
  readonly env: Env
  readonly nodeId: number
  readonly directory: string
}

export interface NodesOptions extends ProgressOptions, Pick<ClusterShape, 'replicationFactor'> {
  /** All become brokers and voters. */
  readonly nodes: readonly NodeTarget[]
}

interface OpenNode extends NodeTarget, Voter {
  readonly meta: Kv
}

/**
 * @returns the id of the new cluster
 * @throws EnvError EEXIST if a directory is not empty; the errors of the disks and of the archive
 */
export async function restoreNodes(env: Env, plan: RestorePlan, options: NodesOptions): Promise<Uuid> {
  for (const { env: host, directory } of options.nodes) await refuseUsedDirectory(host.disk, directory)
  const newId = () => uuidFromBytes(env.random.bytes(16))
  const topics = topicsOfCluster(plan, { ...options, nodeCount: options.nodes.length }, env.clock.wallTime())
  const nodes: OpenNode[] = []
  try {
    for (const target of options.nodes) nodes.push({ ...target, directoryId: newId(), meta: await openMeta(target.env, target) })
    const voters = nodes.map(({ nodeId, directoryId }) => ({ nodeId, directoryId }))
    const image = restoredImage(plan.source.image, { clusterId: newId(), nodes: voters, topics }, env.random)
    await writeLogs(nodes, { image, topics, progress: new Progress(topics, options) })
    for (const node of nodes) await writeMetadata(node, image, voters)
    return image.clusterId
  } finally {
    for (const { meta } of nodes) await meta.close()
  }
}

/** @throws EnvError EEXIST unless the directory is missing, is empty, or has only an unfinished restore */
export async function refuseUsedDirectory(disk: Disk, directory: string): Promise<void> {
  const names = (await entriesOf(disk, directory)).map(({ name }) => name)
  const found = names.filter(name => name !== UNFINISHED_RESTORE && !NEUTRAL.test(name))
  if (found.length === 0) return
  throw new EnvError(
    'EEXIST',
    `${directory} is not empty (${found.slice(0, 5).join(', ')}). A restore never overwrites anything: use an empty or a new directory.`,
  )
}

interface Copying {
  readonly image: MetadataImage
  readonly topics: readonly PlannedTopic[]
  readonly progress: Progress
}

async function writeLogs(nodes: readonly OpenNode[], { image, topics, progress }: Copying): Promise<void> {
  const stores = new Map<number, LogStore>()
  const failures: unknown[] = []
  const fail = (error: unknown): void => void failures.push(error)
  try {
    for (const { env, nodeId, directory, meta } of nodes)
      stores.set(nodeId, await LogStore.open(env, { directory, meta, clean: false, fail, hotTailBytes: 0, maxFiles: env.net.maxFiles }))
    const logs = topics.flatMap(topic => {
      const config = configOf(topic, image)
      return topic.logs.filter(({ endOffset }) => endOffset > 0).map(log => ({ topic, config, log }))
    })
    await forEachAtOnce(logs, LOGS_AT_ONCE, each => {
      const { replicas } = image.topics.get(each.topic.name)!.partitions[each.log.partition]!
      return writeReplicas({ ...each, stores: replicas.map(nodeId => stores.get(nodeId)!) }, progress)
    })
  } catch (error) {
    fail(error)
  }
  for (const store of stores.values()) await store.close().catch(fail)
  if (failures.length > 0) throw failures[0]
}

/** The settings that a topic has on nodes without settings of their own. */
export function configOf({ configs }: PlannedTopic, image: MetadataImage): TopicConfig {
  return topicConfig(parseConfig({}), { topic: configs, cluster: image.configs.get(brokerResource()) })
}

interface Replicas {
  readonly topic: PlannedTopic
  readonly config: TopicConfig
  readonly log: PlannedLog
  readonly stores: readonly LogStore[]
}

async function writeReplicas({ topic, config, log: planned, stores }: Replicas, progress: Progress): Promise<void> {
  const { partition, logStartOffset, leaderEpoch } = planned
  const options = { topic: topic.name, topicId: topic.topicId, partition, leaderEpoch, config: { ...config, flushMessages: 1 } }
  const logs: PartitionLog[] = []
  for (const store of stores) logs.push((await store.openPartition({ ...options, onProgress: () => undefined })).log)
  if (logStartOffset > 0) await Promise.all(logs.map(log => log.truncateFullyAndStartAt(logStartOffset)))
  let unflushedBytes = 0
  await progress.copy(planned, async chunk => {
    for (const log of logs) appendTo(log, chunk)
    unflushedBytes += chunk.length
    if (unflushedBytes < FLUSH_BYTES) return
    unflushedBytes = 0
    await Promise.all(logs.map(flush))
  })
  for (const [i, log] of logs.entries()) {
    await flush(log)
    stores[i]!.rememberHighWatermarks([{ log, highWatermark: log.logEndOffset }])
    await log.close()
  }
}

function appendTo(log: PartitionLog, chunk: Buffer): void {
  if (log.refusal !== undefined) throw log.refusal
  log.appendAsFollower(chunk)
}

/** On a full disk a log gives up the records that are not written, and only `refusal` says so. */
async function flush(log: PartitionLog): Promise<void> {
  await log.flush()
  if (log.refusal !== undefined) throw log.refusal
}

/** All voters get the same metadata log: one snapshot. */
async function writeMetadata(node: OpenNode, image: MetadataImage, voters: readonly Voter[]): Promise<void> {
  const { store } = await QuorumStore.open(node.env.disk, node)
  try {
    await store.write({ vote: { epoch: 1, votedFor: -1 }, endOffset: 0 })
    await store.installSnapshot({ endOffset: 1, epoch: 1, chunks: [encodeVoters(voters), ...encodeSnapshot(image)], removed: [] })
  } finally {
    await store.close()
  }
  await writeIdentity(node, { clusterId: image.clusterId, nodeId: node.nodeId, directoryId: node.directoryId, voters }, [])
}
