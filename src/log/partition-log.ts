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
import type { LogConfig } from './config.ts'
import { Checkpoints } from './directory/checkpoints.ts'
import type { LogDirectory } from './directory/log-directory.ts'
import { encodeProducers } from './producers/producer-snapshot.ts'
import type { ProducerState } from './producers/producer-state.ts'
import { abortedWithin, type ReadRange } from './reading/aborted-transactions.ts'
import { forgetCursors, readCold } from './reading/cold-reader.ts'
import { guardedRead } from './reading/read-guard.ts'
import type { TimestampedOffset } from './reading/time-lookup.ts'
import { type LoadedLog, type RecoveredLog, type RecoveryOptions, recoverLog, type Verdict } from './recovery/recovery.ts'
import { emptyLog, setAsideLog, setAsideTail, truncateLog } from './recovery/truncation.ts'
import type { RemoteStorage } from './remote/remote-storage.ts'
import type { RetainedSegment } from './retention.ts'
import { deleteBelowStart, deleteExpired, forgetExpiredProducers, moveStart } from './retention.ts'
import type { AbortedTransaction } from './segments/aborted-index.ts'
import { HotTail, type IsAwaited } from './segments/hot-tail.ts'
import { diskIdle, openWriter, stopWriter } from './segments/write-queue.ts'
import { ackableOffset, configureFlush, flushedOffset } from './state/ackable.ts'
import { LeaderEpochs } from './state/epochs.ts'
import { runExclusive, runExclusiveAfterWrites } from './state/exclusive.ts'
import { failLog, isStopped } from './state/failure.ts'
import { type LogListener, type LogState, type SharedLogResources, sizeOfLog } from './state/state.ts'
import { epochsStored, noteEpoch } from './state/stored-epochs.ts'
import { LogTiers } from './tiers.ts'

/** Functions that the owner of a log gives it. The log never calls them while the owner calls it. */
export interface LogEvents {
  /** The written or flushed offset moved, or the log gave up what was not written. */
  readonly onProgress: (log: PartitionLog) => void
  readonly isAwaited?: IsAwaited | undefined
  /** A read found damage. The log takes no more records, and must be opened again. May be called more than once. */
  readonly onDamage?: ((log: PartitionLog, error: Error) => void) | undefined
}

interface LogSettings {
  readonly config: LogConfig
  /** Undefined: this node has no tiered storage. */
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
  /** The highest offset to which the start is being moved; 0: no move is under way. */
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

  /** The log start offset after the moves that are under way. */
  get nextLogStartOffset(): number {
    return Math.max(this.#log.logStartOffset, this.#movingStartTo)
  }

  /** The offset of the next record. Like all end offsets: exclusive. */
  get logEndOffset(): number {
    return this.#log.logEndOffset
  }

  /** Records below it can be read. */
  get writtenOffset(): number {
    return this.#log.writer.writtenOffset
  }

  /** Bytes written since the log was opened. */
  get totalWrittenBytes(): number {
    return this.#log.writer.totalWrittenBytes
  }

  /** Records below it are on disk. */
  get flushedOffset(): number {
    return flushedOffset(this.#log)
  }

  /** Records below it may be acknowledged: they are flushed, or, when flush.messages is not 1, written. */
  get ackableOffset(): number {
    return ackableOffset(this.#log)
  }

  get sizeBytes(): number {
    return sizeOfLog(this.#log)
  }

  /** Bytes that a cut has taken out of the log, and whose files may still be on the disk. */
  get pendingDeleteBytes(): number {
    return this.#log.bytesBeforeTruncation === 0 ? 0 : Math.max(0, this.#log.bytesBeforeTruncation - this.sizeBytes)
  }

  get folderName(): string {
    return this.#log.directory.folderName
  }

  /** Those on the disk, oldest first. */
  get segments(): readonly RetainedSegment[] {
    return this.#log.segments
  }

  get producers(): ProducerState {
    return this.#log.producers
  }

  /**
   * Where the oldest transaction begins that is open, or whose end is not below the high watermark. undefined: there is none, and all
   * records below the high watermark are stable.
   */
  get firstUnstableOffset(): number | undefined {
    const offset = this.#log.producers.firstUnstableOffset
    return offset === undefined ? undefined : Math.max(offset, this.#log.logStartOffset)
  }

  /** To be called when the high watermark moved. */
  replicatedUpTo(highWatermark: number): void {
    this.#log.replicatedOffset = highWatermark
    this.#log.producers.replicatedUpTo(highWatermark)
  }

  /**
   * Why appends are refused: the disk is full, the log is damaged, the node fails, or the log is closed. Records after `writtenOffset` are
   * then given up.
   */
  get refusal(): Error | undefined {
    return this.#log.refusal
  }

  /** -1: unknown. */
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
   * Validates one batch, checks its producer's sequence, assigns offsets and queues it for this turn's write. `onProgress` reports when it
   * is written and flushed; there is no promise per append.
   * @param b  exactly one batch with baseOffset 0; changed in place, or replaced when it must be rebuilt, and kept by reference
   */
  appendAsLeader(b: Buffer, o: LeaderAppend): AppendResult {
    return appendFromClient(this.#log, b, o)
  }

  /**
   * Appends records as the leader sent them, byte for byte.
   * @param records  one or more whole batches; kept by reference
   * @throws KafkaError CORRUPT_MESSAGE | OFFSET_OUT_OF_RANGE | FENCED_LEADER_EPOCH (batches/verify.ts) | KAFKA_STORAGE_ERROR; the batches
   *   before the wrong one stay
   */
  appendAsFollower(records: Buffer, o: FollowerAppend = {}): void {
    appendFromLeader(this.#log, records, o)
  }

  /** Appends batches of an archive, or of another replica, at their own offsets (append/restored.ts). */
  appendRestored(records: Buffer, o: RestoredAppend): AppendResult {
    return appendRestored(this.#log, records, o)
  }

  /** A leader epoch begins at the log's end. It counts at once; durable when it settles. */
  beginEpoch(epoch: number): Promise<void> {
    assert(epoch >= this.epochs.latestEpoch, `cannot start leader epoch ${epoch}: the log already has epoch ${this.epochs.latestEpoch}`)
    noteEpoch(this.#log, epoch, this.#log.logEndOffset)
    return epochsStored(this.#log)
  }

  /** Sets or clears the mark `uncompared` (directory/durable-state.ts). Durable soon after the call. */
  markUncompared(isUncompared: boolean): void {
    const log = this.#log
    if (log.isUncompared === isUncompared) return
    log.isUncompared = isUncompared
    log.directory.durable.setMark('uncompared', isUncompared).catch((error: Error) => failLog(log, error))
  }

  /** The disk has free space again: a log that was stopped by a full disk takes records again. */
  resume(): void {
    resume(this.#log)
  }

  // ------------------------------------------------------------------------------------------------------------------------------- read

  /**
   * Whole batches from the one that holds `offset`, by reference, up to the bounds. One call reads from one segment, or from the hot tail;
   * from the hot tail it is synchronous. Before the local start it may wait for a remote store: see `LogTiers.prepare`.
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

  #readRemote(o: ReadBounds): LogSlice | Promise<LogSlice> {
    const readOn = (slice: LogSlice) =>
      slice.sizeBytes === 0 && slice.nextOffset > o.offset ? this.read({ ...o, offset: slice.nextOffset }) : slice
    const slice = this.tiers.remote.read(o)
    return slice instanceof Promise ? slice.then(readOn) : readOn(slice)
  }

  /**
   * The first record of the log, below endOffset, whose timestamp is at or after this one.
   * @throws KafkaError KAFKA_STORAGE_ERROR | CORRUPT_MESSAGE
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
   * Records below `offset` are deleted; durable when it settles. The next retention run deletes their segments.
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

  /** Closes the active segment if it has records below `offset`. When it settles, the segment can be archived or compacted. */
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

  /** Deletes the segments whose records are all below the log start, however young. @returns the number of deleted segments */
  deleteSegmentsBelowStart(highWatermark: number): Promise<number> {
    return runExclusive(this.#log, () => deleteBelowStart(this.#log, highWatermark))
  }

  /**
   * Cuts the log so that it ends at `offset`, or before the batch that holds it, or where it starts (recovery/truncation.ts). Nothing may
   * be appended meanwhile. An epoch that begins at the end without records is forgotten. A cut among the remote records removes all.
   */
  truncateTo(offset: number): Promise<void> {
    const log = this.#log
    return runExclusiveAfterWrites(log, () => (this.tiers.truncatesRemote(offset) ? this.tiers.empty() : truncateLog(log, offset)))
  }

  /**
   * Copies the records that `truncateTo` would remove.
   * @returns the folder of the copy; or the error of a full disk, and nothing is kept
   */
  setAsideTail(offset: number): Promise<string | EnvError> {
    return runExclusiveAfterWrites(this.#log, () => setAsideTail(this.#log, offset))
  }

  /**
   * Removes all records: the log then begins at `offset`. This offset lies after the log's end, or also before it when the log is empty.
   * Nothing may be appended meanwhile.
   */
  truncateFullyAndStartAt(offset: number): Promise<void> {
    return runExclusiveAfterWrites(this.#log, () => emptyLog(this.#log, offset)).then(() => this.tiers.forgetRemote())
  }

  /**
   * The rest of a damaged log counts as the whole log from now on: the operator elected it, or a leader fills it up.
   * A leader fills up only the end. So a follower that has lost its first records sets the others aside, and fetches all of them again:
   * when it leads later, every other replica would delete the records before its start.
   * @throws EnvError of a full disk; the call may be repeated
   */
  async acceptDamage(o: { readonly follows?: boolean } = {}): Promise<void> {
    const log = this.#log
    if (log.hasLostStart && o.follows === true) {
      const to = await log.directory.setAside.makeFolder(log.directory.folderName)
      await runExclusiveAfterWrites(log, () => setAsideLog(log, to))
      this.tiers.forgetRemote()
    }
    log.hasLostStart = false
    await log.directory.durable.clearDamage()
  }

  // ------------------------------------------------------------------------------------------------------------------------------ close

  /** Settles when everything appended so far is on disk. */
  flush(): Promise<void> {
    return flush(this.#log)
  }

  /** Flushes, writes a checkpoint that says so, and closes the files. */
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

  /** Closes the files without writing to them: they are about to be deleted. */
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

function openState(
  recovered: RecoveredLog,
  o: { shared: SharedLogResources; directory: LogDirectory; config: LogConfig; isAwaited: LogEvents['isAwaited']; listener: LogListener },
): LogState {
  const { shared, directory, config, listener } = o
  const { state, segments, producers, endOffset } = recovered
  const { env } = shared
  const isLoose = state.marks.has('loose')
  const fail = (error: Error) => failLog(log, error)
  const log: LogState = {
    shared,
    directory,
    listener,
    config,
    phase: 'open',
    refusal: undefined,
    exclusive: Promise.resolve(),
    bytesBeforeTruncation: 0,
    segments,
    logStartOffset: Math.min(state.remoteStartOffset ?? state.localStartOffset, state.localStartOffset),
    localStartOffset: state.localStartOffset,
    logEndOffset: endOffset,
    writer: openWriter(endOffset),
    hotTail: new HotTail(shared.hotTails, { clock: env.clock, isAwaited: o.isAwaited }),
    reads: { cursors: undefined, replacing: undefined, replacedCount: 0 },
    checkpoints: new Checkpoints({ directory, pace: shared.pace, logger: env.logger, fail, found: recovered }),
    producers,
    replicatedOffset: state.localStartOffset,
    epochs: new LeaderEpochs(recovered.epochs),
    epochWrites: { count: 0, hasFailed: false, waiting: [] },
    isCreated: state.marks.has('created'),
    hasGaps: state.marks.has('gaps'),
    isUncompared: state.marks.has('uncompared'),
    hasLostStart: state.marks.has('startLost'),
    gapBarrier: Number.POSITIVE_INFINITY,
    loose: { isWanted: config.flushMessages !== 1, isMarked: isLoose, isDurable: isLoose, acknowledgedTo: 0 },
  }
  log.epochs.follow(log)
  producers.postponeExpiry({ now: env.clock.wallTime(), expirationMs: config.producerIdExpirationMs })
  shared.producers.note(producers)
  if (!recovered.isCatalogCurrent) log.checkpoints.rebuild(recovered, encodeProducers(producers))
  return log
}
