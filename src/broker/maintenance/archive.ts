// All that a broker knows of an archive, and all that an archive gets of the broker. The archive itself is src/archive, which a node
// without `archive.address` never loads.
import type { Config } from '../../config/config.ts'
import type { Pause } from '../../coordinators/runtime/coordinator-runtime.ts'
import type { Env, Kv, KvOperation } from '../../env/env.ts'
import type { RemoteStorage } from '../../log/remote/remote-storage.ts'
import type { EpochEntry } from '../../log/state/epochs.ts'
import type { SupportedFeature } from '../../metadata/image/records.ts'
import type { ArchiveReport } from '../../metrics/node-report.ts'
import { codecOfSchemas } from '../../net/rpc/broker-message.ts'
import { bytes, schema } from '../../protocol/schema.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Uuid } from '../../util/uuid.ts'
import type { Broker } from '../broker.ts'

/** A broker with an archive has it in its registration. It has no levels, so older releases store it as it is. */
export const ARCHIVE_FEATURE: SupportedFeature = { name: 'ottla.archive', minVersion: 0, maxVersion: 0 }

/** The entries of the archive in `meta`. src/archive/ownership/memory.ts says what they mean. */
export const ARCHIVE_KEYS = {
  known: Buffer.from('archive/identity'),
  keptManifest: Buffer.from('archive/newest-note'),
  joinedEpoch: Buffer.from('archive/joined-epoch'),
  isSetBack: Buffer.from('archive/set-back'),
  refusal: Buffer.from('archive/other-copy'),
  writerIncarnations: Buffer.from('archive/claimed-as'),
  damaged: Buffer.from('archive/damaged'),
  nextCheck: Buffer.from('archive/next-check'),
  isLeft: Buffer.from('archive/left'),
} as const

/** Sets a fact that is either true or missing. */
export function archiveFlag(name: 'isSetBack' | 'isLeft'): KvOperation {
  return { type: 'put', key: ARCHIVE_KEYS[name], value: Buffer.from('true') }
}

/** The archives of two brokers talk to each other. An answer without bytes says that the broker takes no part. */
export const ARCHIVE_MESSAGE = codecOfSchemas(
  schema('message to an archive', '0', { flex: 0, fields: { payload: bytes } }),
  schema('answer of an archive', '0', { flex: 0, fields: { payload: bytes } }),
)

/** Opens the archive that the configuration names, before the logs are opened. It does not wait for the store. */
export type OpenArchive = (env: Env, node: ArchivedNode) => Promise<BrokerArchive>

export interface ArchivedNode {
  readonly config: Config
  readonly clusterId: Uuid
  readonly meta: Kv
  /** Stands for this process. */
  readonly incarnationId: Uuid
  /** The broker epoch of the process before this one, if that stopped in order; otherwise -1. */
  readonly stoppedBrokerEpoch: number
  /** Stops the node. */
  readonly fail: (error: Error) => void
}

export interface BrokerArchive {
  /** The archived segments as logs read them. Undefined without remote.log.storage.system.enable. */
  readonly remote: RemoteStorage | undefined
  /** For a node that has lost metadata, before it opens its logs. @throws EnvError if the store is away, or is not the cluster's archive */
  archivedLogs(): Promise<ArchivedLogs>
  /** The number of remote offsets of a log that this node cannot read, as far as it knows. */
  unreadableCount(replica: LocalReplica): number
  /** Brings `unreadableCount` up to date with a store that has gone away or come back. Never rejects. */
  checkStore(): Promise<void>
  /** The broker has registered, and leads its partitions. */
  serve(host: ArchiveHost): void
  answer(payload: Buffer): Promise<Buffer>
  /** Undefined before `serve`. */
  report(): ArchiveReport | undefined
  /**
   * Ends the copying. In an orderly stop it first waits a few seconds for one more manifest. Archived records can be read until `close`.
   */
  stop(o: { readonly isOrderly: boolean }): Promise<void>
  close(): Promise<void>
}

export interface ArchivedLogs {
  /** The topics with tiered storage at the newest restore point; undefined if that is not known. */
  readonly tieredTopics: readonly { readonly name: string; readonly topicId: Uuid; readonly partitionCount: number }[] | undefined
  /**
   * Returns the closed segments of a partition; undefined if there is none of this history.
   * @param known  the first leader epochs of the log
   * @throws EnvError if the store does not answer
   */
  logOf(id: { readonly topicId: Uuid; readonly partition: number }, known: Pick<ArchivedLog, 'epochs'>): Promise<ArchivedLog | undefined>
  /** The node writes and deletes nothing there until a hand-over. @param cause  continues a sentence that begins with the address */
  keepAsItIs(cause: string): Promise<void>
}

export interface ArchivedLog {
  readonly logStartOffset: number
  /** Exclusive. No transaction is open there. */
  readonly endOffset: number
  /** The end of all archived records, which may lie behind the closed segments. */
  readonly archivedOffset: number
  /** Ascending. */
  readonly epochs: readonly EpochEntry[]
}

export interface ArchiveHost {
  readonly broker: Pick<Broker, 'env' | 'nodeId' | 'clusterId' | 'config' | 'image' | 'replicas' | 'grants' | 'ask'>
  /** Undefined on a node alone. */
  readonly clusterSecret: string | undefined
  /** False while the controller may have taken this broker out of service. */
  hasLease(): boolean
  /** See `CoordinatorRuntime.pause`. */
  pauseTransactions(maxMs: number): Pause
  /** Settles when the image has reached this offset, or the node is closing. */
  whenApplied(offset: number): Promise<void>
}

export async function answerArchive(archive: BrokerArchive | undefined, { payload }: { payload: Buffer }): Promise<{ payload: Buffer }> {
  return { payload: (await archive?.answer(payload)) ?? Buffer.alloc(0) }
}
