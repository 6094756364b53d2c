// The metadata with which a cluster goes on after it has lost the majority of its voters. A pure function of the last metadata that the
// surviving node has. The lost voters may have agreed on more, so every number that must not be used twice takes a step that they cannot
// have taken: clients ignore leaders with an epoch that they have seen before, and producers that share an id lose each other's records.
//
// No partition gets a leader here. Its remaining copies become eligible, and lead as soon as their broker registers with a sound log.
import { isInternalTopic } from '../../coordinators/internal-topics.ts'
import {
  applyRecord,
  assertPartition,
  brokerResource,
  copyImage,
  type MetadataImage,
  type PartitionImage,
  topicResource,
} from '../../metadata/image/image.ts'

export const LEADER_EPOCH_STEP = 100_000
/** Blocks of ids lie up to 2^24 apart, so this covers more than 100,000 of them. */
export const PRODUCER_ID_STEP = 2 ** 41
const RETENTION_KEYS = ['retention.ms', 'retention.bytes']
const REPLICATION_KEYS = ['default.replication.factor', 'offsets.topic.replication.factor']

/**
 * - in sync: a remaining copy had all acknowledged records when this node last heard from a controller.
 * - behind: the remaining copies were out of sync by then.
 * - offline: no copy remains. The partition has no leader.
 * - empty: no copy remains. The partition begins again without records.
 */
export type PartitionFate = 'in sync' | 'behind' | 'offline' | 'empty'

export interface PartitionOutcome {
  readonly topic: string
  readonly partition: number
  readonly fate: PartitionFate
  readonly replicas: readonly number[]
}

export interface PlanOptions {
  /** Ids of the brokers that still have their data, the preferred one first. At least one. */
  readonly remaining: readonly number[]
  /** True: all partitions without a remaining copy begin empty. Otherwise only those of internal topics do, because groups need them. */
  readonly startsEmpty: boolean
  /** The settings may be old, so retention is switched off for every topic that is not internal. Default: it stays. */
  readonly endsRetention?: boolean
}

export interface RecoveryPlan {
  readonly image: MetadataImage
  readonly partitions: readonly PartitionOutcome[]
  /** Defaults of all brokers that were lowered to the number of the remaining ones. */
  readonly settings: Readonly<Record<string, string>>
}

export function planRecovery(before: MetadataImage, options: PlanOptions): RecoveryPlan {
  const image = copyImage(before)
  const partitions: PartitionOutcome[] = []
  for (const { name, partitions: states } of image.topics.values()) {
    for (const old of [...states]) {
      const { fate, state } = recoverPartition(old, { ...options, startsEmpty: options.startsEmpty || isInternalTopic(name) })
      assertPartition(name, state)
      ;(states as PartitionImage[])[state.partition] = state
      partitions.push({ topic: name, partition: state.partition, fate, replicas: state.replicas })
    }
  }
  // A lost broker stays registered while it has the only copies of a partition, so that they count if its directory is found again.
  const needed = new Set([...options.remaining, ...partitions.flatMap(({ replicas }) => replicas)])
  for (const [id, { demotion: _, ...broker }] of before.brokers) {
    if (needed.has(id)) image.brokers.set(id, { ...broker, fenced: true, shuttingDown: false })
    else image.brokers.delete(id)
  }
  for (const name of options.endsRetention === true ? [...image.topics.keys()].filter(topic => !isInternalTopic(topic)) : [])
    for (const key of RETENTION_KEYS) applyRecord(image, { type: 'configChanged', resource: topicResource(name), key, value: '-1' })
  image.nextProducerId += PRODUCER_ID_STEP
  const settings = loweredSettings(before, options.remaining.length)
  for (const [key, value] of Object.entries(settings)) applyRecord(image, { type: 'configChanged', resource: brokerResource(), key, value })
  return { image, partitions, settings }
}

/** The lost brokers leave the replicas. So min.insync.replicas can stay: a partition never needs more than it has replicas. */
function recoverPartition(old: PartitionImage, { remaining, startsEmpty }: PlanOptions): { fate: PartitionFate; state: PartitionImage } {
  const complete = [...old.isr, ...old.elr]
  const leaderless = {
    ...old,
    isr: [],
    leader: -1,
    leaderEpoch: old.leaderEpoch + LEADER_EPOCH_STEP,
    partitionEpoch: old.partitionEpoch + 1,
  }
  const left = remaining.filter(id => old.replicas.includes(id))
  if (left.length === 0 && !startsEmpty) {
    const lastKnownElr = old.leader === -1 ? old.lastKnownElr : [old.leader]
    return { fate: 'offline', state: { ...leaderless, elr: old.replicas.filter(id => complete.includes(id)), lastKnownElr } }
  }
  const replicas = left.length === 0 ? remaining.slice(0, 1) : old.replicas.filter(id => left.includes(id))
  const inSync = replicas.filter(id => complete.includes(id))
  const elr = inSync.length > 0 ? inSync : [left[0] ?? replicas[0]!]
  return {
    fate: left.length === 0 ? 'empty' : inSync.length > 0 ? 'in sync' : 'behind',
    state: { ...leaderless, replicas, elr, lastKnownElr: elr.slice(0, 1), addingReplicas: [], removingReplicas: [] },
  }
}

/** A default that the metadata do not have stands in the settings of each node, and may be any number. */
function loweredSettings({ configs }: MetadataImage, brokerCount: number): Record<string, string> {
  const isTooHigh = (value: string | undefined) => (value === undefined ? brokerCount === 1 : Number(value) > brokerCount)
  return Object.fromEntries(
    REPLICATION_KEYS.filter(key => isTooHigh(configs.get(brokerResource())?.get(key))).map(key => [key, `${brokerCount}`]),
  )
}
