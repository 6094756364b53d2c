// Reads the state of a cluster from its brokers.
// Each part has its own time limit, so that for a paused or dead broker only its own numbers are missing.
import type { Admin, BrokerDescription, LogDirDescription, QuorumDescription, TopicDescription } from '../../../src/index.ts'

export interface Facts {
  /** Time of the answers, in milliseconds since 1970. */
  readonly atMs: number
  readonly clusterId: string | null
  readonly brokers: readonly BrokerDescription[]
  readonly topics: readonly TopicDescription[]
  /** Null if no broker could describe the quorum. */
  readonly quorum: QuorumDescription | null
  /** Why no broker could describe the quorum. */
  readonly quorumError: Error | undefined
}

/** Settings that rarely change and are more expensive to read, so they are read less often. */
export interface Settings {
  /** min.insync.replicas by topic. */
  readonly minInsync: ReadonlyMap<string, number>
  /** Default number of replicas of a new topic; null if not known. */
  readonly defaultReplicationFactor: number | null
  /** True if the default cannot be changed while the brokers run: Apache Kafka reads it only from server.properties. */
  readonly isFactorFixed: boolean
}

export const NO_SETTINGS: Settings = { minInsync: new Map(), defaultReplicationFactor: null, isFactorFixed: false }

const QUORUM_TIMEOUT_MS = 1500

/** @throws if no broker describes topics and brokers within the time limit */
export async function askFacts(admin: Admin, options: { readonly timeoutMs: number }): Promise<Facts> {
  const [{ clusterId, brokers }, topics] = await Promise.all([
    admin.describeCluster({ ...options, includeFencedBrokers: true }),
    admin.describeTopics(null, options),
  ])
  // Asked last, because without a majority no broker can answer it, and the timeout closes the connection.
  let quorumError: Error | undefined
  const quorum = await admin.describeMetadataQuorum({ timeoutMs: Math.min(options.timeoutMs, QUORUM_TIMEOUT_MS) }).catch((error: Error) => {
    quorumError = error
    return null
  })
  return { atMs: Date.now(), clusterId, brokers, topics, quorum, quorumError }
}

export async function askSettings(admin: Admin, facts: Facts, options: { readonly timeoutMs: number }): Promise<Settings> {
  const live = facts.brokers.find(({ isFenced }) => !isFenced)
  const [topics, broker] = await Promise.all([
    admin.describeConfigs(
      facts.topics.map(({ name }) => ({ type: 'topic', name, keys: ['min.insync.replicas'] }) as const),
      options,
    ),
    live === undefined
      ? []
      : admin.describeConfigs([{ type: 'broker', name: String(live.nodeId), keys: ['default.replication.factor'] }], options),
  ])
  const minInsync = new Map(topics.map(({ name, entries }) => [name, Number(entries[0]?.value ?? 1)]))
  const factor = broker[0]?.entries[0]
  return {
    minInsync,
    defaultReplicationFactor: factor?.value == null ? null : Number(factor.value),
    isFactorFixed: factor?.isReadOnly === true,
  }
}

export interface Load {
  /** Size of all logs on the broker, in bytes. */
  readonly sizeBytes: number
  /** Free bytes; null if the broker does not report them. */
  readonly usableBytes: number | null
  /** Undefined if the broker is not Ottla. */
  readonly report?: NodeReport | undefined
}

export type NodeReport = NonNullable<Awaited<ReturnType<Admin['describeNode']>>>

/** @throws if the broker does not answer in time */
export async function askLoad(admin: Admin, brokerId: number, options: { readonly timeoutMs: number }): Promise<Load> {
  const [directories, report] = await Promise.all([
    admin.describeLogDirs(brokerId, options),
    admin.describeNode(brokerId, options).catch(() => undefined),
  ])
  return { ...loadOf(directories), report }
}

export function loadOf(directories: readonly LogDirDescription[]): Load {
  const sizes = directories.flatMap(({ partitions }) => partitions.map(({ sizeBytes }) => sizeBytes))
  const usable = directories.flatMap(({ usableBytes }) => (usableBytes < 0 ? [] : [usableBytes]))
  return { sizeBytes: sum(sizes), usableBytes: usable.length === 0 ? null : sum(usable) }
}

/** Load by broker id; null if the broker did not answer in time. */
export type Loads = ReadonlyMap<number, Load | null>

/** Asks every broker that is in service. */
export async function askLoads(admin: Admin, facts: Facts, options: { readonly timeoutMs: number }): Promise<Loads> {
  const asked = facts.brokers.filter(({ isFenced }) => !isFenced)
  const loads = await Promise.all(
    asked.map(async ({ nodeId }): Promise<[number, Load | null]> => [nodeId, await askLoad(admin, nodeId, options).catch(() => null)]),
  )
  return new Map(loads)
}

export function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0)
}
