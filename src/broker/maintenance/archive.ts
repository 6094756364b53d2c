// The interfaces between a broker and its archive (the backup in an object store). The implementation is in src/archive, and is loaded only
// if `archive.address` is set.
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

/** A broker registers this feature to show that it has an archive. Its only level is 0 ("off"), which older controllers accept too. */
export const ARCHIVE_FEATURE: SupportedFeature = { name: 'ottla.archive', minVersion: 0, maxVersion: 0 }

/** The archive's keys in the `meta` database. src/archive/ownership/memory.ts documents them. */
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

/**
 * Returns the operation that sets a flag in the node's `meta` database. A missing key means false.
 * @param name  `isSetBack`: a recovery has rolled `meta` back. `isLeft`: the node has reported that it runs without its archive
 */
export function archiveFlag(name: 'isSetBack' | 'isLeft'): KvOperation {
  return { type: 'put', key: ARCHIVE_KEYS[name], value: Buffer.from('true') }
}

/** An opaque message between the archive components of two brokers. An empty response means that the receiver is not archiving. */
export const ARCHIVE_MESSAGE = codecOfSchemas(
  schema('message to an archive', '0', { flex: 0, fields: { payload: bytes } }),
  schema('response of an archive', '0', { flex: 0, fields: { payload: bytes } }),
)

/** Opens the archive that the configuration names, before the logs are opened. It does not wait for the store. */
export type OpenArchive = (env: Env, node: ArchivedNode) => Promise<BrokerArchive>

export interface ArchivedNode {
  readonly config: Config
  readonly clusterId: Uuid
  readonly meta: Kv
  /** Identifies this run of the broker process. */
  readonly incarnationId: Uuid
  /** The broker epoch before the restart, if the shutdown was clean; otherwise -1. */
  readonly stoppedBrokerEpoch: number
  /** Stops the node. */
  readonly fail: (error: Error) => void
}

export interface BrokerArchive {
  /** Gives logs read access to archived segments. Undefined without remote.log.storage.system.enable. */
  readonly remote: RemoteStorage | undefined
  /**
   * Lists the archived logs. A node that has lost metadata calls this before it opens its logs.
   * @throws EnvError if the object store is unreachable, or is not this cluster's archive
   */
  archivedLogs(): Promise<ArchivedLogs>
  /** The number of remote offsets of a log that this node cannot read, as far as it knows. */
  unreadableCount(replica: LocalReplica): number
  /** Probes whether the object store is reachable, and updates `unreadableCount`. Never rejects. */
  checkStore(): Promise<void>
  /** Starts archiving. Call it when the broker has registered and leads its partitions. */
  serve(host: ArchiveHost): void
  answer(payload: Buffer): Promise<Buffer>
  /** Returns the archive's status; undefined until `serve` is called. */
  report(): ArchiveReport | undefined
  /** Stops uploading. A clean shutdown first waits a few seconds for a last restore point. Archived records stay readable until `close`. */
  stop(o: { readonly isOrderly: boolean }): Promise<void>
  close(): Promise<void>
}

export interface ArchivedLogs {
  /** The topics with tiered storage at the newest restore point; undefined if that is not known. */
  readonly tieredTopics: readonly { readonly name: string; readonly topicId: Uuid; readonly partitionCount: number }[] | undefined
  /**
   * Describes a partition's archived closed segments. Returns undefined if the archive has none that match the log's leader epochs.
   * @param known  the first leader epochs of the local log
   * @throws EnvError if the object store does not respond
   */
  logOf(id: { readonly topicId: Uuid; readonly partition: number }, known: Pick<ArchivedLog, 'epochs'>): Promise<ArchivedLog | undefined>
  /**
   * Makes the archive read-only for this node, until the archive is handed over.
   * @param cause  the reason for operators; it is printed after the archive's address, as the rest of that sentence
   */
  makeReadOnly(cause: string): Promise<void>
}

export interface ArchivedLog {
  readonly logStartOffset: number
  /** End offset (exclusive) of the archived closed segments. No transaction is open at this offset. */
  readonly endOffset: number
  /** End offset of all archived records. It may be higher than `endOffset`. */
  readonly archivedOffset: number
  /** The leader epochs with their start offsets, in ascending order. */
  readonly epochs: readonly EpochEntry[]
}

export interface ArchiveHost {
  readonly broker: Pick<Broker, 'env' | 'nodeId' | 'clusterId' | 'config' | 'image' | 'replicas' | 'grants' | 'request'>
  /** Undefined in a single-node cluster. */
  readonly clusterSecret: string | undefined
  /** False if this broker's lease has expired, so the controller may have fenced it. */
  hasLease(): boolean
  /** Keeps this broker's transaction coordinator from completing anything for at most `maxMs`, so that a restore point is consistent. */
  pauseTransactions(maxMs: number): Pause
  /** Resolves when the image has reached this offset, or the node is closing. */
  whenApplied(offset: number): Promise<void>
}

export async function handleArchiveMessage(
  archive: BrokerArchive | undefined,
  { payload }: { payload: Buffer },
): Promise<{ payload: Buffer }> {
  return { payload: (await archive?.answer(payload)) ?? Buffer.alloc(0) }
}
