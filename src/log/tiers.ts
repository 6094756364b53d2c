// A log with tiered storage has two tiers: remote segments from the log start to the local start offset, and the disk from there on
// (KIP-405).
// The log keeps both offsets and the leader epochs of both tiers itself, so only reads of old records depend on the remote store.
// This file has the operations that span both tiers. Without tiered storage, the remote tier is empty.
// We differ from Kafka: a follower gets the epochs and the producers at the local start offset from its leader, and not from the remote
// store.

import { KAFKA_STORAGE_ERROR, KafkaError } from '../protocol/errors.ts'
import { closeActive } from './append/roll.ts'
import { encodeProducers } from './producers/producer-snapshot.ts'
import { ProducerState } from './producers/producer-state.ts'
import { abortedWithin } from './reading/aborted-transactions.ts'
import { guardedRead } from './reading/read-guard.ts'
import { firstAtOrAfter, firstWithMaxTimestamp, type OffsetRange, type TimestampedOffset } from './reading/time-lookup.ts'
import { type LocalStart, restartLog } from './recovery/truncation.ts'
import type { LocalLog, RemoteLoad, RemoteLog } from './remote/remote-log.ts'
import type { RemoteStorage } from './remote/remote-storage.ts'
import { datedByFiles, deleteLocalCopies, expiredCount, moveStart, type RetainedSegment } from './retention.ts'
import { runExclusive, runExclusiveAfterWrites } from './state/exclusive.ts'
import { producersAt } from './state/replay.ts'
import type { LogState } from './state/state.ts'

export type { LocalStart } from './recovery/truncation.ts'

/** Advice for the operator of a node whose logs have remote records, but which was started without tiered storage. */
export const NO_STORAGE_ADVICE = 'start this node with the --archive of its cluster, and with remote.log.storage.system.enable=true'

export class LogTiers {
  readonly #log: LogState
  readonly #storage: RemoteStorage | undefined
  /** The log's remote tier, opened on first use. */
  #remote: RemoteLog | undefined

  /** @param storage  undefined: this node has no tiered storage */
  constructor(log: LogState, storage: RemoteStorage | undefined) {
    this.#log = log
    this.#storage = storage
    this.configured()
    if (storage === undefined && this.hasRemote && log.config.dropsRemote !== true)
      log.shared.env.logger.log('error', 'cannot read the remote records of a log', { ...log.directory.name, advice: NO_STORAGE_ADVICE })
  }

  get hasRemote(): boolean {
    return this.#log.logStartOffset < this.#log.localStartOffset
  }

  /** @throws KafkaError KAFKA_STORAGE_ERROR if this node has no tiered storage */
  get remote(): RemoteLog {
    if (this.#storage === undefined) throw noStorage()
    this.#remote ??= this.#storage.open(viewOf(this.#log))
    return this.#remote
  }

  /** The remote tier, if it is in use: the node has tiered storage, and the topic enables it or still has remote records. */
  get copies(): RemoteLog | undefined {
    return this.#storage === undefined || (this.#log.config.tiering === undefined && !this.hasRemote) ? undefined : this.remote
  }

  /** The first offset that has no remote copy, as far as this node knows. */
  get copiedOffset(): number {
    return this.copies?.copiedOffset ?? this.#log.localStartOffset
  }

  /** Drops the cached remote blocks, because the log was closed or emptied. */
  forgetRemote(): void {
    this.#remote?.close()
    this.#remote = undefined
  }

  /**
   * Drops the remote records if the topic's configuration explicitly asks for it. An unset remote.storage.enable is not enough, because the
   * setting may have been lost with the metadata.
   */
  configured(): void {
    const log = this.#log
    if (log.config.dropsRemote !== true || !this.hasRemote) return
    // The error can be ignored here: `runExclusive` stops the node if the write fails.
    runExclusive(log, () => moveStart(log, log.localStartOffset)).catch(() => {})
  }

  // ------------------------------------------------------------------------------------------------------------------------------- read

  /**
   * Starts to load remote records in the background, for requests that must not block on the remote store.
   * @returns undefined if `offset` can be read now; otherwise the load to wait for, or the error of a load that just failed
   */
  prepare(offset: number): RemoteLoad | KafkaError | undefined {
    const { logStartOffset, localStartOffset } = this.#log
    if (offset >= localStartOffset || offset < logStartOffset) return undefined
    return this.#storage === undefined ? noStorage() : this.remote.prepare(offset)
  }

  async offsetForTimestamp(timestamp: number, endOffset: number): Promise<TimestampedOffset | undefined> {
    const log = this.#log
    // Search the remote records first. Repeat if retention deleted local segments meanwhile, because their records are now remote too.
    for (let startOffset = log.logStartOffset; startOffset < Math.min(log.localStartOffset, endOffset);) {
      const range = { startOffset, endOffset: Math.min(log.localStartOffset, endOffset) }
      const found = await this.remote.firstAtOrAfter(timestamp, range)
      if (found !== undefined) return found
      startOffset = Math.max(range.endOffset, log.logStartOffset)
    }
    return guardedRead(log, () => firstAtOrAfter([...log.segments], timestamp, this.#localRange(endOffset)))
  }

  async offsetOfMaxTimestamp(endOffset: number): Promise<TimestampedOffset | undefined> {
    const log = this.#log
    const remoteEnd = Math.min(log.localStartOffset, endOffset)
    const local = await guardedRead(log, () => firstWithMaxTimestamp([...log.segments], this.#localRange(endOffset)))
    const range = { startOffset: log.logStartOffset, endOffset: remoteEnd }
    if (range.startOffset >= range.endOffset) return local
    const least = local?.timestamp ?? 0
    const max = await this.remote.maxTimestampWithin(range, least)
    return max < least ? local : this.remote.firstAtOrAfter(max, range)
  }

  #localRange(endOffset: number): OffsetRange {
    return { startOffset: this.#log.localStartOffset, endOffset: Math.min(endOffset, this.#log.writer.writtenOffset) }
  }

  // -------------------------------------------------------------------------------------------------------------------------- retention

  /**
   * The remote segments, as input for retention. An offset range with no known segment gets a placeholder of one byte without a timestamp.
   * A placeholder never expires by time. It is deleted only once the records after it reach retention.bytes.
   */
  get remoteSegments(): RetainedSegment[] {
    const { logStartOffset, localStartOffset } = this.#log
    const found: RetainedSegment[] = []
    const addUnknown = (endOffset: number) => {
      const baseOffset = found.at(-1)?.endOffset ?? logStartOffset
      if (baseOffset < endOffset) found.push({ baseOffset, endOffset, sizeBytes: 1, maxTimestamp: -1 })
    }
    for (const segment of this.hasRemote ? (this.copies?.segments ?? []) : []) {
      const { baseOffset, maxTimestamp } = segment
      if (baseOffset >= localStartOffset) break
      addUnknown(baseOffset)
      // Count only the part below the local start offset. The leader that uploaded the segment may have rolled at other offsets.
      const endOffset = Math.min(segment.endOffset, localStartOffset)
      const sizeBytes = Math.ceil((segment.sizeBytes * (endOffset - baseOffset)) / (segment.endOffset - baseOffset))
      found.push({ baseOffset, endOffset, sizeBytes: Math.max(1, sizeBytes), maxTimestamp })
    }
    addUnknown(localStartOffset)
    return found
  }

  /** Records below the returned offset are safely in the remote store, and may be deleted locally. At most `lastStableOffset`. */
  archivedOffset(lastStableOffset: number): number {
    const { config, localStartOffset } = this.#log
    const archivedOffset = config.tiering?.isCopyDisabled === false ? this.copies?.archivedOffset : undefined
    return Math.min(archivedOffset ?? localStartOffset, lastStableOffset)
  }

  /** Deletes the local segments below `endOffset` that are safely in the remote store. @returns the number of deleted segments */
  deleteLocal(endOffset: number): Promise<number> {
    return runExclusive(this.#log, () => deleteLocalCopies(this.#log, this.archivedOffset(endOffset)))
  }

  /**
   * Deletes the archived segments that are past the local retention.
   * @param o.mayRoll  roll an expired active segment, so that it can be uploaded. As in Kafka, only leaders do that
   * @returns the number of deleted segments
   */
  expireLocal(o: { readonly lastStableOffset: number; readonly nowMs: number; readonly mayRoll: boolean }): Promise<number> {
    const log = this.#log
    return runExclusive(log, async () => {
      const { tiering } = log.config
      if (tiering === undefined || tiering.isCopyDisabled || log.refusal !== undefined) return 0
      const limits = { retentionMs: tiering.localRetentionMs, retentionBytes: tiering.localRetentionBytes, nowMs: o.nowMs }
      const segments = await datedByFiles(log, limits)
      if (log.refusal !== undefined) return 0
      const bounds = { logStartOffset: log.logStartOffset, highWatermark: Math.min(o.lastStableOffset, log.writer.writtenOffset) }
      const count = expiredCount(segments, { ...limits, ...bounds, cleanupPolicy: ['delete'] })
      if (count === 0) return 0
      const { endOffset } = log.segments[count - 1]!
      if (o.mayRoll && count === log.segments.length) closeActive(log)
      return deleteLocalCopies(log, this.archivedOffset(endOffset))
    })
  }

  // -------------------------------------------------------------------------------------------------------------------------- followers

  /**
   * On the leader, builds the offsets, epochs and producer snapshot that let a follower start without fetching the remote records.
   * @param atMost  the follower starts at the last segment boundary at or before this offset, or else at the local start offset
   * @returns undefined if the log has no remote records, or its local start offset moved meanwhile
   * @throws KafkaError KAFKA_STORAGE_ERROR | CORRUPT_MESSAGE
   */
  localStart(atMost: number): Promise<LocalStart | undefined> {
    const log = this.#log
    return guardedRead(log, async () => {
      if (!this.hasRemote) return undefined
      const before = log.localStartOffset
      const offset = log.segments.findLast(({ baseOffset }) => baseOffset <= atMost)?.baseOffset ?? before
      const producers = encodeProducers(await producersAt(log, offset))
      // If retention deleted segments during the await, their producer snapshots are gone too, and `producers` may be incomplete.
      if (log.localStartOffset !== before || !this.hasRemote) return undefined
      const epochs = log.epochs.entries.filter(({ startOffset }) => startOffset < offset)
      return { logStartOffset: log.logStartOffset, localStartOffset: offset, epochs, producers }
    })
  }

  /** On a follower, empties the log and restarts it from the state that the leader sent. The caller must not append meanwhile. */
  async beginAt(start: LocalStart): Promise<void> {
    await runExclusiveAfterWrites(this.#log, () => this.#restart(start))
    this.configured()
  }

  /** Whether truncating to `offset` would remove remote records. That happens only after an unclean election. */
  truncatesRemote(offset: number): boolean {
    return this.hasRemote && offset < this.#log.localStartOffset
  }

  /** Removes all records of both tiers, and keeps the log start offset. The caller holds the log's lock. */
  empty(): Promise<void> {
    const { logStartOffset } = this.#log
    return this.#restart({ logStartOffset, localStartOffset: logStartOffset, epochs: [], producers: encodeProducers(new ProducerState()) })
  }

  async #restart(start: LocalStart): Promise<void> {
    await restartLog(this.#log, start)
    this.forgetRemote()
  }
}

function noStorage(): KafkaError {
  return new KafkaError(KAFKA_STORAGE_ERROR, `Old records of this partition are in the archive: ${NO_STORAGE_ADVICE}`)
}

function viewOf(log: LogState): LocalLog {
  const { topic, topicId, partition } = log.directory
  return {
    topic,
    topicId,
    partition,
    epochs: log.epochs,
    get logStartOffset() {
      return log.logStartOffset
    },
    get localStartOffset() {
      return log.localStartOffset
    },
    get logEndOffset() {
      return log.logEndOffset
    },
    locallyAborted: range => abortedWithin(log, range),
  }
}
