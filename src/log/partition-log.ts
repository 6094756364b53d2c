// The log of one partition: appends, reads, lookups, and the offsets up to which it is written and flushed. This class owns the log's state
// (state/state.ts), opens it and closes it. The rules are functions over that state, in the files that it calls.

import type { EnvError } from '../env/env.ts'
import { KAFKA_STORAGE_ERROR, KafkaError, OFFSET_OUT_OF_RANGE } from '../protocol/errors.ts'
import { assert, withoutStack } from '../util/assert.ts'
import type { Uuid } from '../util/uuid.ts'
import { appendFromClient, appendFromLeader, type FollowerAppend, type LeaderAppend } from './append/append.ts'
import type { AppendResult } from './append/append-result.ts'
import { resume } from './append/full-disk.ts'
import { appendRestored, type RestoredAppend } from './append/restored.ts'
import { closeActive } from './append/roll.ts'
import { flush, maybeFlush } from './append/writer.ts'
import type { LogSlice, ReadBounds } from './batches/walk.ts'
import { LogCompaction } from './compaction/log-compaction.ts'
import { endUnfinishedCopy, setRemovedTo } from './compaction/removals.ts'
import type { LogConfig } from './config.ts'
import type { ReachedEpoch } from './directory/durable-state.ts'
import type { LogDirectory } from './directory/log-directory.ts'
import { encodeProducers } from './producers/producer-snapshot.ts'
import type { ProducerState } from './producers/producer-state.ts'
import { abortedWithin, type ReadRange } from './reading/aborted-transactions.ts'
import { forgetCursors, readCold } from './reading/cold-reader.ts'
import { guardedRead } from './reading/read-guard.ts'
import type { TimestampedOffset } from './reading/time-lookup.ts'
import { openState } from './recovery/opened-state.ts'
import { type LoadedLog, type RecoveredLog, type RecoveryOptions, recoverLog, type Verdict } from './recovery/recovery.ts'
import { emptyLog, setAsideLog, setAsideTail, truncateLog } from './recovery/truncation.ts'
import type { RemoteStorage } from './remote/remote-storage.ts'
import type { RetainedSegment } from './retention.ts'
import { deleteBelowStart, deleteExpired, forgetExpiredProducers, moveStart } from './retention.ts'
import type { AbortedTransaction } from './segments/aborted-index.ts'
import type { IsAwaited } from './segments/hot-tail.ts'
import { diskIdle, stopWriter } from './segments/write-queue.ts'
import { ackableOffset, configureFlush, flushedOffset, unmarkLoose } from './state/ackable.ts'
import type { LeaderEpochs } from './state/epochs.ts'
import { runExclusive, runExclusiveAfterWrites } from './state/exclusive.ts'
import { failLog, isStopped } from './state/failure.ts'
import { reachedEpochOf } from './state/reached-epoch.ts'
import { type LogState, type Removals, type SharedLogResources, sizeOfLog } from './state/state.ts'
import { epochsStored, noteEpoch } from './state/stored-epochs.ts'
import { LogTiers } from './tiers.ts'

/** Callbacks to the log's owner. They never run synchronously inside one of the owner's calls to the log. */
export interface LogEvents {
  /** Called when the written or flushed offset has moved, or when unwritten records were discarded. */
  readonly onProgress: (log: PartitionLog) => void
  readonly isAwaited?: IsAwaited | undefined
  /** Called when a read finds damage, possibly more than once. The log refuses appends until it is reopened. */
  readonly onDamage?: ((log: PartitionLog, error: Error) => void) | undefined
}

interface LogSettings {
  readonly config: LogConfig
  /** The node's tiered storage; undefined if it has none. */
  readonly remote?: RemoteStorage | undefined
}

export type { AppendResult } from './append/append-result.ts'

export class PartitionLog {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  readonly epochs: LeaderEpochs
  readonly compaction: LogCompaction
  readonly tiers: LogTiers
  readonly #log: LogState
  /** The highest target of the pending `setLogStartOffset` calls; 0 if there are none. */
  #movingStartTo = 0

  static async open(
    shared: SharedLogResources,
    directory: LogDirectory,
    o: LoadedLog & RecoveryOptions & LogSettings & LogEvents,
  ): Promise<{ log: PartitionLog; verdict: Verdict; loose: boolean }> {
    const recovered = await recoverLog(directory, o.config, o)
    const log = new PartitionLog(shared, directory, recovered, o)
    return { log, verdict: recovered.verdict, loose: recovered.state.marks.has('loose') }
  }

  private constructor(shared: SharedLogResources, directory: LogDirectory, recovered: RecoveredLog, o: LogSettings & LogEvents) {
    const listener = { progressed: () => o.onProgress(this), damaged: (error: Error) => o.onDamage?.(this, error) }
    this.#log = openState(recovered, { shared, directory, config: o.config, isAwaited: o.isAwaited, listener })
    this.topic = directory.topic
    this.topicId = directory.topicId
    this.partition = directory.partition
    this.epochs = this.#log.epochs
    this.compaction = new LogCompaction(this.#log)
    this.tiers = new LogTiers(this.#log, o.remote)
  }

  // ---------------------------------------------------------------------------------------------------------------------------- offsets

  get config(): LogConfig {
    return this.#log.config
  }

  /** The first offset that may be read. */
  get logStartOffset(): number {
    return this.#log.logStartOffset
  }

  /** The first offset on the disk. With tiered storage it may lie after the log start. */
  get localStartOffset(): number {
    return this.#log.localStartOffset
  }

  /** The log start offset once all pending `setLogStartOffset` calls have finished. */
  get nextLogStartOffset(): number {
    return Math.max(this.#log.logStartOffset, this.#movingStartTo)
  }

  /** The offset of the next record. Like all end offsets: exclusive. */
  get logEndOffset(): number {
    return this.#log.logEndOffset
  }

  /** Records below this offset are written to their file and can be read. They may not be flushed yet. */
  get writtenOffset(): number {
    return this.#log.writer.writtenOffset
  }

  /** Bytes written since the log was opened. */
  get totalWrittenBytes(): number {
    return this.#log.writer.totalWrittenBytes
  }

  /** Records below this offset are flushed, and survive a crash. */
  get flushedOffset(): number {
    return flushedOffset(this.#log)
  }

  /** Records below this offset may be acknowledged. It is the flushed offset with flush.messages = 1, otherwise the written offset. */
  get ackableOffset(): number {
    return ackableOffset(this.#log)
  }

  get sizeBytes(): number {
    return sizeOfLog(this.#log)
  }

  /** Bytes that a running truncation has removed from the log, but that may still take up disk space. */
  get pendingDeleteBytes(): number {
    return this.#log.bytesBeforeTruncation === 0 ? 0 : Math.max(0, this.#log.bytesBeforeTruncation - this.sizeBytes)
  }

  get folderName(): string {
    return this.#log.directory.folderName
  }

  /** The local segments, oldest first. */
  get segments(): readonly RetainedSegment[] {
    return this.#log.segments
  }

  /** How far the log lacks tombstones and transaction markers. */
  get removals(): Removals {
    return this.#log.removals
  }

  get producers(): ProducerState {
    return this.#log.producers
  }

  /**
   * First offset of the oldest transaction that is open, or whose marker is not yet below the high watermark. If it is undefined, the last
   * stable offset equals the high watermark.
   */
  get firstUnstableOffset(): number | undefined {
    const offset = this.#log.producers.firstUnstableOffset
    return offset === undefined ? undefined : Math.max(offset, this.#log.logStartOffset)
  }

  /** Tells the log its new high watermark, so that the last stable offset can advance. */
  replicatedUpTo(highWatermark: number): void {
    this.#log.replicatedOffset = highWatermark
    this.#log.producers.replicatedUpTo(highWatermark)
  }

  /**
   * The reason why appends are refused: a full disk, damage, an I/O failure, or a closed log. Records from `writtenOffset` on may then
   * never be written.
   */
  get refusal(): Error | undefined {
    return this.#log.refusal
  }

  /** The leader epoch of the record at `offset`; -1 if unknown. */
  leaderEpochAt(offset: number): number {
    return this.epochs.epochAt(offset)
  }

  configure(config: LogConfig): void {
    this.#log.config = config
    configureFlush(this.#log, config)
    maybeFlush(this.#log)
    this.tiers.configured()
  }

  // ----------------------------------------------------------------------------------------------------------------------------- append

  /**
   * Validates one batch, checks its producer's sequence, assigns offsets and queues it for writing. `onProgress` reports when it is written
   * and flushed; there is no promise per append.
   * @param b  exactly one batch with baseOffset 0. The log may change this buffer, and keeps it without a copy
   */
  appendAsLeader(b: Buffer, o: LeaderAppend): AppendResult {
    return appendFromClient(this.#log, b, o)
  }

  /**
   * Appends records as the leader sent them, byte for byte.
   * @param records  one or more whole batches; kept by reference
   * @throws KafkaError CORRUPT_MESSAGE | OFFSET_OUT_OF_RANGE | FENCED_LEADER_EPOCH (batches/verify.ts) | KAFKA_STORAGE_ERROR; the batches
   *   before the invalid one stay appended
   */
  appendAsFollower(records: Buffer, o: FollowerAppend = {}): void {
    appendFromLeader(this.#log, records, o)
  }

  /** Appends batches from a backup or from another replica, and keeps their original offsets (append/restored.ts). */
  appendRestored(records: Buffer, o: RestoredAppend): AppendResult {
    return appendRestored(this.#log, records, o)
  }

  /** Starts a leader epoch at the log end offset. It takes effect at once, and is durable when the promise resolves. */
  beginEpoch(epoch: number): Promise<void> {
    assert(epoch >= this.epochs.latestEpoch, `cannot start leader epoch ${epoch}: the log already has epoch ${this.epochs.latestEpoch}`)
    endUnfinishedCopy(this.#log)
    noteEpoch(this.#log, epoch, this.#log.logEndOffset)
    return epochsStored(this.#log)
  }

  /** The log durably has all records that were committed before this leader epoch (state/reached-epoch.ts); -1 if it knows of none. */
  get reachedEpoch(): number {
    return reachedEpochOf(this.#log)
  }

  /** True while a truncation, the reached epoch or a change of the leader epochs waits for the disk. */
  get isChangingHistory(): boolean {
    const log = this.#log
    return log.truncationCount > 0 || log.epochWrites.count > 0 || log.shared.reachedEpochs.isWriting(log)
  }

  /** Stores that the records below `startOffset` are all that this epoch began with. If they are ackable, it resolves when that is durable. */
  reachEpoch(reached: ReachedEpoch): Promise<void> {
    return this.#log.shared.reachedEpochs.store(this.#log, reached)
  }

  /** True if the log is known to be unreliable: it lacks acknowledged records, may do so after a crash, or was elected uncleanly. */
  get isUncompared(): boolean {
    return this.#log.isUncompared
  }

  /** The flag is stored in the background. Its end also ends recovery's suspicion of a lost end, which an idle log would keep. */
  markUncompared(isUncompared: boolean): void {
    const log = this.#log
    if (!isUncompared) unmarkLoose(log)
    if (log.isUncompared === isUncompared) return
    log.isUncompared = isUncompared
    log.directory.durable.setMark('uncompared', isUncompared).catch((error: Error) => failLog(log, error))
  }

  /** Accepts appends again after a full disk. Call it when the disk has free space. */
  resume(): void {
    resume(this.#log)
  }

  // ------------------------------------------------------------------------------------------------------------------------------- read

  /**
   * Reads whole batches within the bounds, starting with the batch that holds `offset`. The result may share memory with the log. One call
   * reads from one segment, or synchronously from the in-memory hot tail. A read below the local start offset may wait for the remote
   * store: see `LogTiers.prepare`.
   * @throws KafkaError OFFSET_OUT_OF_RANGE | KAFKA_STORAGE_ERROR | CORRUPT_MESSAGE
   */
  read(o: ReadBounds): LogSlice | Promise<LogSlice> {
    const log = this.#log
    const { hotTail, logStartOffset, logEndOffset } = log
    if (log.phase === 'closed') throw new KafkaError(KAFKA_STORAGE_ERROR, 'The log is closed')
    if (o.offset < logStartOffset || o.offset > logEndOffset) {
      throw new KafkaError(OFFSET_OUT_OF_RANGE, `Offset ${o.offset} is not within [${logStartOffset}, ${logEndOffset}]`)
    }
    const endOffset = Math.min(o.endOffset, log.writer.writtenOffset)
    if (o.offset >= endOffset) return { chunks: [], sizeBytes: 0, nextOffset: o.offset }
    const bounds = endOffset === o.endOffset ? o : { ...o, endOffset }
    if (o.offset < log.localStartOffset) return this.#readRemote(bounds)
    if (hotTail.holds(o.offset)) return hotTail.noteRead(hotTail.read(bounds), flushedOffset(log))
    return guardedRead(log, async () => hotTail.noteRead(await readCold(log, bounds), flushedOffset(log)))
  }

  /** The path of the newest segment that has records on the disk. */
  get newestSegmentPath(): string | undefined {
    return this.#log.segments.findLast(({ writtenBytes }) => writtenBytes > 0)?.path
  }

  #readRemote(o: ReadBounds): LogSlice | Promise<LogSlice> {
    const readOn = (slice: LogSlice) =>
      slice.sizeBytes === 0 && slice.nextOffset > o.offset ? this.read({ ...o, offset: slice.nextOffset }) : slice
    const slice = this.tiers.remote.read(o)
    return slice instanceof Promise ? slice.then(readOn) : readOn(slice)
  }

  /**
   * The first record below `endOffset` whose timestamp is at least `timestamp`. @throws KafkaError KAFKA_STORAGE_ERROR | CORRUPT_MESSAGE
   */
  offsetForTimestamp(timestamp: number, endOffset: number): Promise<TimestampedOffset | undefined> {
    return this.tiers.offsetForTimestamp(timestamp, endOffset)
  }

  /** The first record with the largest timestamp below endOffset; undefined when none has one. @throws as offsetForTimestamp */
  offsetOfMaxTimestamp(endOffset: number): Promise<TimestampedOffset | undefined> {
    return this.tiers.offsetOfMaxTimestamp(endOffset)
  }

  /**
   * For readers with read_committed: the aborted transactions that may have records in the range (reading/aborted-transactions.ts).
   */
  abortedWithin(range: ReadRange): readonly AbortedTransaction[] | Promise<readonly AbortedTransaction[]> {
    const log = this.#log
    const isRemote = range.startOffset < log.localStartOffset && log.logStartOffset < log.localStartOffset
    return isRemote ? this.tiers.remote.abortedWithin(range) : abortedWithin(log, range)
  }

  // --------------------------------------------------------------------------------------------------------------------- start and end

  /**
   * Durably advances the log start offset. The next retention run deletes the segments below it.
   * @param offset  at most the written offset
   */
  setLogStartOffset(offset: number): Promise<void> {
    this.#movingStartTo = Math.max(this.#movingStartTo, offset)
    const moved = runExclusive(this.#log, () => moveStart(this.#log, offset))
    const ended = () => {
      if (this.#movingStartTo === offset) this.#movingStartTo = 0
    }
    moved.then(ended, ended)
    return moved
  }

  /** Closes the active segment if it has records below `offset`. When it resolves, the segment can be archived or compacted. */
  closeSegmentBelow(offset: number): Promise<void> {
    const log = this.#log
    return runExclusive(log, async () => {
      const active = log.segments.at(-1)
      if (active === undefined || active.sizeBytes === 0 || active.baseOffset >= offset || log.refusal !== undefined) return
      closeActive(log)
      await log.checkpoints.settled()
    })
  }

  /** Deletes the segments that are past their retention, and forgets expired producers. @returns the number of deleted segments */
  deleteExpiredSegments(highWatermark: number, nowMs: number): Promise<number> {
    return runExclusive(this.#log, () => deleteExpired(this.#log, { highWatermark, nowMs, remote: this.tiers.remoteSegments }))
  }

  forgetExpiredProducers(nowMs: number): Promise<void> {
    return runExclusive(this.#log, async () => forgetExpiredProducers(this.#log, nowMs))
  }

  /** Deletes the segments whose records are all below the log start, regardless of age. @returns the number of deleted segments */
  deleteSegmentsBelowStart(highWatermark: number): Promise<number> {
    return runExclusive(this.#log, () => deleteBelowStart(this.#log, highWatermark))
  }

  /**
   * Truncates the log to `offset`, rounded down to a batch boundary, and removes the leader epochs from there on. Truncating into compacted
   * or remote records empties the log (recovery/truncation.ts). The caller must not append meanwhile.
   */
  truncateTo(offset: number): Promise<void> {
    const log = this.#log
    return runExclusiveAfterWrites(log, () => (this.tiers.truncatesRemote(offset) ? this.tiers.empty() : truncateLog(log, offset)))
  }

  /**
   * Copies the records that `truncateTo` would remove to `logs/set-aside`.
   * @returns the folder of the copy. If the disk is full, returns the error and leaves no partial copy
   */
  setAsideTail(offset: number): Promise<string | EnvError> {
    return runExclusiveAfterWrites(this.#log, () => setAsideTail(this.#log, offset))
  }

  /**
   * Removes all records, and restarts the log at `offset`. The offset may be below the log end offset only if the log is empty. The caller
   * must not append meanwhile.
   */
  truncateFullyAndStartAt(offset: number): Promise<void> {
    return runExclusiveAfterWrites(this.#log, () => emptyLog(this.#log, offset)).then(() => this.tiers.forgetRemote())
  }

  /**
   * Removes all records and keeps the log start offset, in order to copy a log that lacks tombstones and markers below `removedTo`. The
   * caller must not append meanwhile.
   */
  renew(removedTo: number): Promise<void> {
    return runExclusiveAfterWrites(this.#log, async () => {
      await this.tiers.empty()
      await setRemovedTo(this.#log, removedTo)
    })
  }

  /**
   * Puts a damaged log back into service, because an operator has elected this replica or because it will catch up from a leader.
   *
   * A follower that has lost its first segments sets the rest aside, and fetches the whole log again. Example: it lost offsets 0-99 and
   * still has 100-199. Fetching from 200 would leave its log start offset at 100, and as a later leader it would make all replicas delete
   * 0-99.
   * @throws EnvError if the disk is full; the call may be repeated
   */
  async acceptDamage(o: { readonly follows?: boolean } = {}): Promise<void> {
    const log = this.#log
    if (log.hasLostStart && o.follows === true) {
      const to = await log.directory.setAside.makeFolder(log.directory.folderName)
      await runExclusiveAfterWrites(log, () => setAsideLog(log, to))
      this.tiers.forgetRemote()
    }
    log.hasLostStart = false
    // The folder is lost, so the next append must make a new one durable, as for a new log.
    if (log.isCreated && !log.directory.exists) {
      await log.directory.durable.setMark('created', false)
      log.isCreated = false
    }
    await log.directory.durable.clearDamage()
  }

  // ------------------------------------------------------------------------------------------------------------------------------ close

  /** Resolves when everything appended so far is on disk. */
  flush(): Promise<void> {
    return flush(this.#log)
  }

  /** Flushes the log, writes the checkpoint of a clean shutdown, and closes the files. */
  async close(): Promise<void> {
    const log = this.#log
    await this.compaction.stop()
    return runExclusiveAfterWrites(log, async () => {
      if (log.phase === 'closed') return
      const hasFailed = isStopped(log)
      log.refusal ??= new Error('the log is closed')
      if (!hasFailed) {
        await flush(log)
        await epochsStored(log)
        const active = log.segments.at(-1) ?? log.directory.segment(log.logEndOffset)
        if (log.isCreated && !log.epochWrites.hasFailed) await log.checkpoints.close(active, encodeProducers(log.producers))
      }
      await this.#closeFiles()
    })
  }

  /** Closes the files without flushing them, because the log is about to be deleted, or reopened after damage. */
  async abandon(): Promise<void> {
    const log = this.#log
    if (log.phase === 'open') log.phase = 'abandoned'
    log.refusal ??= withoutStack(() => new KafkaError(KAFKA_STORAGE_ERROR, 'The log is deleted'))
    stopWriter(log.writer, log.refusal)
    await this.compaction.stop()
    return runExclusive(log, async () => {
      await diskIdle(log.writer)
      await this.#closeFiles()
    })
  }

  async #closeFiles(): Promise<void> {
    const log = this.#log
    log.phase = 'closed'
    log.shared.producers.drop(log.producers)
    stopWriter(
      log.writer,
      withoutStack(() => new Error('the log is closed')),
    )
    log.checkpoints.drop()
    await log.checkpoints.settled()
    log.hotTail.clear()
    forgetCursors(log)
    this.tiers.forgetRemote()
    for (const segment of log.segments) await segment.retire()
  }
}
