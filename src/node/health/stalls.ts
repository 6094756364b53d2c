// The work of a broker that does not move: commits of the partitions that it leads, appends, fetches from leaders, and its metadata.
// Work counts until it succeeds. So a full disk has stalled too, although its operations return at once.
import type { DiskSpace } from '../../limits/disk-space.ts'
import { HUNG_MS, SUSPECT_MS } from '../../limits/leadership.ts'
import type { MetadataImage } from '../../metadata/image/image.ts'
import type { DiskFailure, StallReport } from '../../metrics/node-report.ts'
import { ackableOffsetOf } from '../../replication/leader/leader.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Replicas } from '../../replication/replicas.ts'
import type { FlushTimes } from './flush-times.ts'
import { StallTimes } from './stall-times.ts'

/** The status leaves out shorter stalls, which the cluster ends by itself. */
const SHOWN_FROM_MS = 3000
const SHOWN_PARTITIONS = 1000

export interface StallsOptions {
  readonly nodeId: number
  readonly image: () => MetadataImage
  readonly replicas: Replicas
  readonly flushes: FlushTimes
  readonly diskSpace: DiskSpace
  readonly quorum: { readonly logEndOffset: number }
  /** replica.fetch.wait.max.ms: a leader without new records responds only after this time. */
  readonly fetchWaitMs: number
}

export class Stalls {
  /** The metadata offset that the controller had applied at its last response. */
  controllerOffset = 0
  readonly #o: StallsOptions
  readonly #commits = new StallTimes<LocalReplica>()
  readonly #appends = new StallTimes<LocalReplica>()
  readonly #failures = new StallTimes<DiskFailure['operation']>()
  readonly #fetches = new StallTimes<number>()
  readonly #metadata = new StallTimes<MetadataImage>()

  constructor(options: StallsOptions) {
    this.#o = options
  }

  /** @param now  without the pauses of this process */
  sample(now: number): void {
    const { replicas, image, quorum, flushes } = this.#o
    this.#commits.sample(replicas.all(), replica => (awaitsCommit(replica) ? replica.highWatermark : undefined), now)
    this.#appends.sample(
      flushes.isIdle ? [] : replicas.all(),
      replica => (awaitsDisk(replica) ? replica.log.ackableOffset : undefined),
      now,
    )
    this.#failures.sample(['write', 'read'], operation => (this.#fails(operation) ? 0 : undefined), now)
    this.#fetches.sample(this.peerIds, id => replicas.awaitedResponseFrom(id), now)
    this.#metadata.sample([image()], ({ offset }) => (offset < this.controllerOffset ? offset + quorum.logEndOffset : undefined), now)
  }

  /** The other brokers that are not fenced. */
  get peerIds(): number[] {
    const { image, nodeId } = this.#o
    return [...image().brokers.values()].filter(({ brokerId, fenced }) => !fenced && brokerId !== nodeId).map(({ brokerId }) => brokerId)
  }

  get commitMs(): number {
    return this.#commits.longestMs
  }

  /** A long operation for which no append waits, such as the flush of a compacted segment, counts only when the disk counts as hung. */
  get diskMs(): number {
    if (this.#o.flushes.isIdle) return 0
    const { hungMs, stalledMs } = this.#o.flushes
    return Math.max(hungMs, Math.min(stalledMs, this.#appends.longestMs))
  }

  get diskFailures(): DiskFailure[] {
    const causes = { write: this.#o.diskSpace.whyFull, read: this.#o.flushes.failedReads.cause }
    return Object.entries(causes).flatMap(([operation, cause]) => (cause === undefined ? [] : { operation, cause }))
  }

  /** An error is suspect at once. So the other brokers have the time to try their disks, which may be just as full. */
  failingMs(operation: DiskFailure['operation']): number {
    return this.#fails(operation) ? Math.max(SUSPECT_MS, this.#failures.of(operation)) : 0
  }

  #fails(operation: DiskFailure['operation']): boolean {
    return this.diskFailures.some(failure => failure.operation === operation)
  }

  get metadataMs(): number {
    return this.#metadata.longestMs
  }

  /** False if neither the disk, nor the metadata, nor a fetch has stalled at all. */
  get hasAny(): boolean {
    return this.diskMs + this.diskFailures.length + this.metadataMs > 0 || this.#fetches.longestMs > this.#o.fetchWaitMs
  }

  fetchMs(leaderId: number): number {
    return Math.max(0, this.#fetches.of(leaderId) - this.#o.fetchWaitMs)
  }

  /** For `ottla cluster status`. @param linkMs  returns the stall of the link to a broker */
  report(linkMs: (brokerId: number) => number): StallReport[] {
    const diskMs = this.diskMs >= HUNG_MS ? this.diskMs : 0
    const isShown = ({ stalledMs }: { readonly stalledMs: number }) => stalledMs >= SHOWN_FROM_MS
    const metadataMs = this.metadataMs >= SHOWN_FROM_MS ? this.metadataMs : 0
    const links = this.peerIds.map(nodeId => ({ nodeId, stalledMs: linkMs(nodeId) })).filter(isShown)
    const stuck = this.#o.replicas
      .all()
      .filter(({ isServing, highWatermark, log }) => isServing && highWatermark < log.logEndOffset)
      .filter(replica => !this.#commits.hasMoved(replica, replica.highWatermark))
      // A single node takes no samples.
      .map(replica => ({ replica, stalledMs: this.#commits.of(replica) || (awaitsDisk(replica) ? diskMs : 0) }))
      .filter(isShown)
    if (diskMs + metadataMs + links.length + stuck.length === 0) return []
    const partitions = stuck
      .slice(0, SHOWN_PARTITIONS)
      .map(({ replica, stalledMs }) => ({ topic: replica.topic, partition: replica.partition, stalledMs, awaitedIds: awaitedIds(replica) }))
    return [{ diskMs, metadataMs, links, partitions, partitionCount: stuck.length }]
  }
}

/** With too few replicas in sync, writes are refused before they reach the log. */
function awaitsCommit({ leader }: LocalReplica): boolean {
  return leader !== undefined && (leader.highWatermark < leader.logEndOffset || leader.isr.length < leader.effectiveMinIsr)
}

/** After a failover, a replica whose records are all flushed acknowledges nothing until it has truncated and stored its epochs. */
function awaitsDisk({ log }: LocalReplica): boolean {
  return log.ackableOffset < log.logEndOffset || log.isChangingHistory
}

/** Followers cannot have a record that the leader's disk has not taken. */
function awaitedIds({ leader }: LocalReplica): number[] {
  const { brokerId, ackableOffset, highWatermark, followers } = leader!
  if (ackableOffset <= highWatermark) return [brokerId]
  return [...followers].filter(([, follower]) => ackableOffsetOf(follower) <= highWatermark).map(([id]) => id)
}
