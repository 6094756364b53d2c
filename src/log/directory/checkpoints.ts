// Recovery checkpoints of one log. A checkpoint says: up to this offset everything is flushed, and the index and the producer state are in
// the catalog. After a crash only the records after it are read again. The state is captured at the log's end and stored once that end is
// flushed.

import type { KvOperation, Logger } from '../../env/env.ts'
import { type Catalog, type Checkpoint, isIgnorableIndexError, type StoredProducerState } from '../segments/catalog.ts'
import type { Edition } from '../segments/edition.ts'
import type { Segment } from '../segments/segment.ts'
import type { LogDirectory } from './log-directory.ts'

/** The content of a log's catalog when the log was opened. */
export interface FoundCatalog {
  readonly checkpoint: Checkpoint | undefined
  /** The log is compacted up to this offset. */
  readonly cleanedTo: number
  /** Compaction removed records in favour of newer ones below this offset. */
  readonly comparedTo: number
}

/** The content of a log's files when the log was opened. */
export interface FoundFiles {
  readonly segments: Segment[]
  readonly endOffset: number
  /** Entries of the catalog that do not match the files. */
  readonly stale: { readonly segmentBases: readonly number[]; readonly producerStates: readonly number[] }
}

/** Bytes after the checkpoints of all logs of a node together, roughly. Recovery may have to read them. */
const NODE_BYTES = 64 * 1024 * 1024
const MIN_BYTES = 1024 * 1024
const MAX_BYTES = 32 * 1024 * 1024
/** Between two checkpoints the log grows by at least this many times the size of the producer state. */
const PRODUCER_STATE_FACTOR = 20

/** Divides NODE_BYTES among the logs that are written to. */
export class CheckpointPace {
  #dirtyLogs = 0

  get bytesPerLog(): number {
    return Math.min(MAX_BYTES, Math.max(MIN_BYTES, NODE_BYTES / Math.max(1, this.#dirtyLogs)))
  }

  change(by: 1 | -1): void {
    this.#dirtyLogs += by
  }
}

interface Capture {
  readonly offset: number
  readonly segment: Segment
  readonly position: number
  readonly maxTimestamp: number
  readonly firstTimestamp: number
  readonly fileEdition: Edition
  readonly abortedCount: number
  readonly producerState: Buffer
  /** Captured at the beginning of `segment`. Its producer state is kept as long as the segment. */
  readonly isRoll: boolean
}

export class Checkpoints {
  readonly #directory: LogDirectory
  readonly #catalog: Catalog
  readonly #pace: CheckpointPace
  readonly #logger: Logger
  readonly #fail: (error: Error) => void
  /** Captured and not flushed yet, oldest first. */
  #captured: Capture[] = []
  /** Closed segments that are not in the catalog yet. */
  #unstored: Segment[] = []
  /** Bytes appended since the last capture. */
  #bytesSince = 0
  #producerStateBytes = 0
  /** Offset of the stored producer state that belongs to no segment's beginning. The next checkpoint replaces it. */
  #midSegmentSnapshotOffset: number | undefined
  #stored: Checkpoint | undefined
  #cleanedTo: number
  #comparedTo: number
  /** How often records were removed at the log's end. */
  truncationCount = 0
  /** The disk is full or the index database is damaged, so nothing is written. That costs time at the next open, but no data. */
  #suspended = false
  /** The catalog's entries do not describe the present files. `refreshCatalog` writes them again. */
  #isOutdated = false
  #writing: Promise<void> = Promise.resolve()

  constructor(o: {
    directory: LogDirectory
    pace: CheckpointPace
    logger: Logger
    fail: (error: Error) => void
    found: FoundCatalog
  }) {
    this.#directory = o.directory
    this.#catalog = o.directory.catalog
    this.#pace = o.pace
    this.#logger = o.logger
    this.#fail = o.fail
    const { checkpoint, cleanedTo, comparedTo } = o.found
    this.#stored = checkpoint
    this.#cleanedTo = cleanedTo
    this.#comparedTo = comparedTo
    if (checkpoint !== undefined && checkpoint.position > 0) this.#midSegmentSnapshotOffset = checkpoint.nextOffset
  }

  /** The log is compacted up to this offset. If the value is lost, the log is cleaned again. */
  get cleanedTo(): number {
    return this.#cleanedTo
  }

  /** Compaction removed records in favour of newer ones below this offset. A log that loses those lacks both. */
  get comparedTo(): number {
    return this.#comparedTo
  }

  noteCleaned(offset: number): void {
    this.#cleanedTo = offset
    if (!this.#suspended) this.#write([this.#putCleaned()], false)
  }

  #putCleaned(): KvOperation {
    return this.#catalog.putCleaned({ cleanedTo: this.#cleanedTo, comparedTo: this.#comparedTo })
  }

  /** All closed segments below this offset are in the catalog, and no recovery begins to read inside one of them. */
  get sealedOffset(): number {
    return this.#stored?.segmentBase ?? 0
  }

  /**
   * One file is about to replace those of closed segments. Durable when it settles. `refreshCatalog` must follow: at the latest when no more files
   * are replaced.
   * @param comparedTo  the new file lacks records for which there are newer ones below this offset
   * @throws EnvError
   */
  async rewriting(segments: readonly Segment[], comparedTo: number): Promise<void> {
    this.#comparedTo = Math.max(this.#comparedTo, comparedTo)
    const operations = await this.#catalog.deleteProducerStates(segments[0]!.baseOffset + 1, segments.at(-1)!.endOffset)
    for (const { baseOffset } of segments)
      operations.push(this.#catalog.deleteSegment(baseOffset), ...(await this.#catalog.deletePages(baseOffset)))
    await this.#directory.beginRewrite({ comparedTo: this.#comparedTo, flushedTo: this.#stored?.nextOffset })
    this.#isOutdated = true
    if (!this.#suspended) this.#write(operations, false)
  }

  /** Writes the catalog's entries again if they do not describe the present files. @param segments  all segments of the log */
  refreshCatalog(segments: readonly Segment[]): void {
    if (this.#suspended || !this.#isOutdated) return
    this.#isOutdated = false
    this.#write(this.#putAll(segments), false)
  }

  /** The disk has free space again. */
  resume(segments: readonly Segment[]): void {
    if (this.#suspended) this.#isOutdated = true
    this.#suspended = false
    this.refreshCatalog(segments)
  }

  /** Writes of the closed segments before the checkpoint, of their new index entries, and of the checkpoint. */
  #putAll(segments: readonly Segment[]): KvOperation[] {
    const operations = [this.#putCleaned()]
    const stored = this.#stored
    if (stored === undefined) return operations
    for (const segment of segments) {
      if (segment.baseOffset < stored.segmentBase && !this.#unstored.includes(segment)) operations.push(...this.#putClosed(segment))
    }
    operations.push(this.#catalog.putCheckpoint(stored))
    return operations
  }

  #putClosed(segment: Segment): KvOperation[] {
    return [
      ...this.#catalog.putPage(segment, segment.sizeBytes),
      ...this.#catalog.putAborted(segment, segment.abortedCount),
      this.#catalog.putSegment(segment),
    ]
  }

  /** @returns whether a capture is due */
  appended(bytes: number): boolean {
    if (this.#bytesSince === 0) this.#pace.change(1)
    this.#bytesSince += bytes
    if (this.#bytesSince < this.#pace.bytesPerLog || this.#captured.length > 0) return false
    return this.#bytesSince >= PRODUCER_STATE_FACTOR * this.#producerStateBytes
  }

  /** Captures the state at the log's end, which lies in `segment`. @param closed  the segment that was closed just before */
  capture(segment: Segment, producerState: Buffer, closed?: Segment): void {
    this.#noteClean()
    this.#producerStateBytes = producerState.length
    if (closed !== undefined && !this.#unstored.includes(closed)) this.#unstored.push(closed)
    const { endOffset: offset, sizeBytes: position, maxTimestamp, firstTimestamp, fileEdition, abortedCount } = segment
    const isRoll = closed !== undefined
    this.#captured.push({ offset, segment, position, maxTimestamp, firstTimestamp, fileEdition, abortedCount, producerState, isRoll })
  }

  /** Everything below this offset is flushed. */
  flushed(offset: number): void {
    if (this.#captured.length === 0 || this.#captured[0]!.offset > offset) return
    const ready = this.#captured.filter(capture => capture.offset <= offset)
    this.#captured = this.#captured.slice(ready.length)
    if (!this.#suspended) this.#write(this.#operations(ready, false), false)
  }

  /** The log is flushed to its end, and closes. */
  close(segment: Segment, producerState: Buffer): Promise<void> {
    this.capture(segment, producerState)
    const ready = this.#captured.splice(0)
    if (!this.#suspended) this.#write(this.#operations(ready, true), false)
    return this.#writing
  }

  /** The log's files were read when it was opened: the catalog is updated to match them. */
  rebuild({ segments, stale, endOffset }: FoundFiles, producerState: Buffer): void {
    const operations: KvOperation[] = [
      ...stale.segmentBases.map(base => this.#catalog.deleteSegment(base)),
      ...stale.producerStates.map(offset => this.#catalog.deleteProducerState(offset)),
    ]
    for (const segment of segments.slice(0, -1)) operations.push(...this.#putClosed(segment))
    this.#write(operations, false)
    const active = segments.at(-1)
    if (active === undefined) return
    this.capture(active, producerState)
    this.flushed(endOffset)
  }

  /** Forgets all captures, because the log closes or its end was cut. @param removed  segments that no longer exist */
  drop(removed: readonly Segment[] = []): void {
    this.#captured = []
    this.#unstored = this.#unstored.filter(segment => !removed.includes(segment))
    this.#noteClean()
  }

  /** Settles when nothing is being written. */
  settled(): Promise<void> {
    return this.#writing
  }

  /**
   * The log is about to be cut, so stored values must not reach beyond its new end. Durable when it settles.
   * @param segment  the segment with the new end, already cut; its index is complete
   * @param o  kept: the segments that stay
   */
  async truncate(segment: Segment, o: { kept: readonly Segment[]; removed: readonly Segment[]; producerState: Buffer }): Promise<void> {
    const { endOffset, baseOffset } = segment
    this.truncationCount++
    this.drop()
    this.#unstored = this.#unstored.filter(unstored => unstored !== segment && !o.removed.includes(unstored))
    await this.#writing
    const operations: KvOperation[] = await this.#catalog.deleteProducerStates(endOffset + 1, Number.MAX_SAFE_INTEGER)
    for (const gone of o.removed)
      operations.push(this.#catalog.deleteSegment(gone.baseOffset), ...(await this.#catalog.deletePages(gone.baseOffset)))
    operations.push(this.#catalog.deleteSegment(baseOffset), ...(await this.#catalog.deletePages(baseOffset)))
    this.#cleanedTo = Math.min(this.#cleanedTo, endOffset)
    this.#comparedTo = Math.min(this.#comparedTo, endOffset)
    await this.#directory.beginHistory(endOffset, { comparedTo: this.#comparedTo, flushedTo: endOffset })
    const { edition: fileEdition } = this.#catalog
    segment.fileEdition = fileEdition
    segment.loadedIndex.noteStored(0)
    segment.aborted.markUnstored()
    operations.push(...this.#catalog.putPage(segment, segment.sizeBytes), ...this.#catalog.putAborted(segment, segment.abortedCount))
    const stored = this.#stored
    if (stored !== undefined && stored.nextOffset > endOffset) {
      const { sizeBytes: position, maxTimestamp, firstTimestamp, abortedCount } = segment
      const facts = { maxTimestamp, firstTimestamp, fileEdition, abortedCount }
      this.#stored = { closed: false, segmentBase: baseOffset, position, nextOffset: endOffset, ...facts }
    } else if (stored?.segmentBase === baseOffset) this.#stored = { ...stored, fileEdition }
    if (this.#midSegmentSnapshotOffset !== undefined && this.#midSegmentSnapshotOffset < endOffset)
      operations.push(this.#catalog.deleteProducerState(this.#midSegmentSnapshotOffset))
    this.#midSegmentSnapshotOffset = segment.sizeBytes > 0 ? endOffset : undefined
    operations.push(this.#catalog.putProducerState(endOffset, o.producerState), ...this.#putAll(o.kept))
    this.#isOutdated = this.#suspended
    if (!this.#suspended) this.#write(operations, false)
  }

  /** The files of these segments are about to be deleted. When it settles, the producer state that depends on them is durable. */
  async removeSegments(removed: readonly Segment[]): Promise<void> {
    this.#unstored = this.#unstored.filter(segment => !removed.includes(segment))
    const operations = await this.#catalog.deleteProducerStates(0, removed.at(-1)!.endOffset)
    for (const { baseOffset } of removed)
      operations.push(this.#catalog.deleteSegment(baseOffset), ...(await this.#catalog.deletePages(baseOffset)))
    this.#write(operations, true)
    await this.#writing
  }

  /**
   * The log is empty and begins at another offset: stored values must not be taken for those of new files. Durable when it settles.
   * @param producers  the producer state at that offset, if there are records before it
   */
  async reset(producers?: StoredProducerState): Promise<void> {
    this.truncationCount++
    await this.#writing
    this.#stored = this.#midSegmentSnapshotOffset = undefined
    this.#cleanedTo = this.#comparedTo = 0
    await this.#directory.beginHistory(undefined, { comparedTo: 0, flushedTo: 0 })
    const operations = await this.#catalog.deleteProducerStates(0, Number.MAX_SAFE_INTEGER)
    if (!this.#suspended) this.#write([...operations, this.#catalog.deleteCheckpoint(), this.#putCleaned()], false)
    if (producers === undefined) return
    this.#write([this.#catalog.putProducerState(producers.offset, producers.bytes)], true)
    await this.#writing
  }

  #noteClean(): void {
    if (this.#bytesSince > 0) this.#pace.change(-1)
    this.#bytesSince = 0
  }

  #operations(ready: readonly Capture[], closed: boolean): KvOperation[] {
    const catalog = this.#catalog
    const operations: KvOperation[] = []
    const last = ready[ready.length - 1]!
    const closedBefore = this.#unstored.filter(segment => segment.endOffset <= last.segment.baseOffset)
    this.#unstored = this.#unstored.filter(segment => !closedBefore.includes(segment))
    for (const segment of closedBefore) operations.push(...this.#putClosed(segment))
    for (const capture of ready) if (capture.isRoll) operations.push(catalog.putProducerState(capture.offset, capture.producerState))
    const replaced = this.#midSegmentSnapshotOffset
    const stays = ready.some(capture => capture.offset === replaced && (capture.isRoll || capture === last))
    if (replaced !== undefined && !stays) operations.push(catalog.deleteProducerState(replaced))
    this.#midSegmentSnapshotOffset = last.position > 0 ? last.offset : undefined
    operations.push(catalog.putProducerState(last.offset, last.producerState))
    operations.push(...catalog.putPage(last.segment, last.position), ...catalog.putAborted(last.segment, last.abortedCount))
    const { position, offset: nextOffset, maxTimestamp, firstTimestamp, fileEdition, abortedCount } = last
    const facts = { maxTimestamp, firstTimestamp, fileEdition, abortedCount }
    this.#stored = { closed, segmentBase: last.segment.baseOffset, position, nextOffset, ...facts }
    operations.push(catalog.putCheckpoint(this.#stored))
    return operations
  }

  #write(operations: readonly KvOperation[], sync: boolean): void {
    if (operations.length === 0) return
    const write = this.#catalog.write(operations, { sync }).catch((error: Error) => {
      if (!isIgnorableIndexError(error)) return this.#fail(error)
      this.#suspended = true
      this.#logger.log('warn', 'suspended checkpoints', { error, effect: 'no records are lost, but the next start takes longer' })
    })
    this.#writing = Promise.all([this.#writing, write]).then(() => {})
  }
}
