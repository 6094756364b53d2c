// One segment file: Kafka's record batches byte for byte. Its name is the offset of its first batch. The last segment of a log is the
// active one, to which the log's writer appends; the others are closed. Files are opened on first use, and closed when they are idle.

import { type Disk, type DiskFile, EnvError } from '../../env/env.ts'
import * as batch from '../../protocol/batch.ts'
import { assert } from '../../util/assert.ts'
import { walkFile } from '../batches/walk.ts'
import { AbortedIndex } from './aborted-index.ts'
import type { Catalog, ClosedSegment } from './catalog.ts'
import type { Edition } from './edition.ts'
import { type IndexEntry, OffsetIndex } from './offset-index.ts'
import type { OpenSegments } from './open-segments.ts'

const MAX_RELATIVE_OFFSET = 0x7fffffff

export function segmentFileName(baseOffset: number): string {
  return `${String(baseOffset).padStart(20, '0')}.log`
}

/** The base offset, or undefined when the name is not a segment's. */
export function baseOffsetOf(fileName: string): number | undefined {
  return /^\d{20}\.log$/.test(fileName) ? Number(fileName.slice(0, 20)) : undefined
}

export interface SegmentPlace {
  readonly disk: Disk
  readonly catalog: Catalog
  readonly open: OpenSegments
  /** The folder of the log. */
  readonly path: string
  /** Bytes of log between two index entries. */
  readonly indexIntervalBytes: number
}

export class Segment {
  readonly baseOffset: number
  readonly fileName: string
  readonly path: string
  readonly #place: SegmentPlace
  /** The offset after the last appended batch; the base offset when there is none. */
  endOffset: number
  /** Size of the segment, including batches that are still queued for writing. */
  sizeBytes = 0
  /** Bytes written to the file, flushed or not. Reads stop at this position. */
  writtenBytes = 0
  flushedBytes = 0
  /** The largest timestamp of any batch, -1 when there is none. */
  maxTimestamp = -1
  /** maxTimestamp of the first batch: segment.ms counts from it. -1 when there is none. */
  firstTimestamp = -1
  /** Whether the file has been created. Its directory entry may not be synced yet. */
  exists = false
  /** The writer uses the file, so it must stay open. */
  pinned = false
  /** Incremented by each truncation. A reader compares it before and after a read to detect a concurrent truncation. */
  truncationCount = 0
  /** This file's version, set when it is created, truncated or compacted. Index entries stored for another version are stale. */
  fileEdition: Edition
  /** Random jitter that is subtracted from segment.ms for this segment. */
  readonly jitterMs: number
  readonly aborted = new AbortedIndex()

  #index = new OffsetIndex()
  /** The in-memory index starts at this file position. Earlier entries are loaded from the index database on demand. */
  #indexedFrom = 0
  #loadingIndex: Promise<void> | undefined
  #file: DiskFile | undefined
  #opening: Promise<DiskFile> | undefined
  #isRetired = false
  #users = 0
  #whenUnused: (() => void)[] = []

  constructor(place: SegmentPlace, baseOffset: number, jitterMs = 0) {
    this.#place = place
    this.baseOffset = baseOffset
    this.endOffset = baseOffset
    this.fileName = segmentFileName(baseOffset)
    this.path = `${place.path}/${this.fileName}`
    this.jitterMs = jitterMs
    this.fileEdition = place.catalog.edition
  }

  /** Initializes the segment from the stored size, offsets and timestamps of an existing file. */
  restore(o: Omit<ClosedSegment, 'baseOffset'> & { readonly indexedFrom: number }): void {
    this.sizeBytes = this.writtenBytes = this.flushedBytes = o.sizeBytes
    this.endOffset = o.endOffset
    this.maxTimestamp = o.maxTimestamp
    this.firstTimestamp = o.firstTimestamp
    this.#indexedFrom = o.indexedFrom
    this.fileEdition = o.fileEdition
    this.aborted.restore({ count: o.abortedCount, endOffset: o.endOffset })
    this.exists = true
  }

  /** Whether this offset minus the base offset fits an int32, as Kafka's index demands. */
  canHold(lastOffset: number): boolean {
    return lastOffset - this.baseOffset <= MAX_RELATIVE_OFFSET
  }

  /** Updates the segment's size, offsets, timestamps and index for the batch at `p`. It does not write to the file. */
  append(b: Buffer, p: number, size: number): void {
    const position = this.sizeBytes
    if (position - Math.max(this.#index.lastPosition, this.#indexedFrom) >= this.#place.indexIntervalBytes) {
      this.#index.append(batch.baseOffset(b, p) - this.baseOffset, position, this.maxTimestamp)
    }
    const timestamp = batch.maxTimestamp(b, p)
    if (position === 0) this.firstTimestamp = timestamp
    if (timestamp > this.maxTimestamp) this.maxTimestamp = timestamp
    this.sizeBytes = position + size
    this.endOffset = batch.lastOffset(b, p) + 1
  }

  // ------------------------------------------------------------------------------------------------------------------------------ index

  /** Index entries in memory. Checkpoints store the new ones. */
  get loadedIndex(): OffsetIndex {
    return this.#index
  }

  async floor(offset: number): Promise<IndexEntry> {
    const entry = this.#index.floor(offset - this.baseOffset)
    if (entry.position > 0 || this.#indexedFrom === 0) return entry
    await this.completeIndex()
    return this.#index.floor(offset - this.baseOffset)
  }

  async floorOfTimestamp(timestamp: number): Promise<IndexEntry> {
    await this.completeIndex()
    return this.#index.floorOfTimestamp(timestamp)
  }

  /** Loads the part of the index that is not in memory. */
  completeIndex(): Promise<void> {
    if (this.#indexedFrom === 0) return Promise.resolve()
    this.#loadingIndex ??= this.#mergeStoredIndex().finally(() => (this.#loadingIndex = undefined))
    return this.#loadingIndex
  }

  async #mergeStoredIndex(): Promise<void> {
    const until = this.#indexedFrom
    const index = await this.#place.catalog.loadIndex(this.baseOffset, until, this.fileEdition)
    if (index.count === 0 && until >= 2 * this.#place.indexIntervalBytes) await this.#rebuildIndex(index, until)
    if (until !== this.#indexedFrom) return // The segment was truncated during the load.
    index.appendAll(this.#index)
    this.#index = index
    this.#indexedFrom = 0
  }

  /** Rebuilds the offset index from the batch headers, for a segment that has no entries in the index database. */
  async #rebuildIndex(index: OffsetIndex, until: number): Promise<void> {
    let maxTimestamp = -1
    await this.use(file =>
      walkFile(file, { from: 0, to: until, whole: false }, (b, p, position) => {
        if (position - index.lastPosition >= this.#place.indexIntervalBytes) {
          index.append(batch.baseOffset(b, p) - this.baseOffset, position, maxTimestamp)
        }
        maxTimestamp = Math.max(maxTimestamp, batch.maxTimestamp(b, p))
        return true
      }),
    )
  }

  /** Frees the memory of the index if all its entries are in the database. */
  #forgetIndex(): void {
    this.aborted.forget(this.endOffset)
    if (this.#index.storedCount < this.#index.count || this.#loadingIndex !== undefined) return
    this.#index = new OffsetIndex()
    this.#indexedFrom = this.sizeBytes
  }

  /** Forgets batches that were appended and not written. */
  forgetUnwritten(endOffset: number): void {
    this.#index.truncate(this.writtenBytes)
    this.aborted.truncate(endOffset)
    this.truncationCount++
    this.sizeBytes = this.writtenBytes
    this.endOffset = endOffset
  }

  /** Truncates the segment's in-memory state and indexes to `position`. The caller truncates the file. */
  truncate({ position, endOffset, maxTimestamp }: { position: number; endOffset: number; maxTimestamp: number }): void {
    this.#index.truncate(position)
    this.aborted.truncate(endOffset)
    this.truncationCount++
    this.#indexedFrom = Math.min(this.#indexedFrom, position)
    this.sizeBytes = this.writtenBytes = position
    this.flushedBytes = Math.min(this.flushedBytes, position)
    this.endOffset = endOffset
    this.maxTimestamp = maxTimestamp
    if (position === 0) this.firstTimestamp = -1
  }

  // ------------------------------------------------------------------------------------------------------------------------------- file

  /** The open file, for the writer; undefined when it is closed. */
  get file(): DiskFile | undefined {
    return this.#file
  }

  /** Resolves when the node's limit on open files allows this file to be opened for writing. */
  admitted(): Promise<void> {
    return this.#file === undefined ? this.#place.open.admit(this) : Promise.resolve()
  }

  /** Opens the file. Creates it if it does not exist. */
  open(): Promise<DiskFile> {
    if (this.#file !== undefined) return Promise.resolve(this.#file)
    if (this.#isRetired) return Promise.reject(new EnvError('ENOENT', `${this.path} is closed`))
    this.#opening ??= this.#place.disk.open(this.path, this.exists ? 'readWrite' : 'create').then(
      file => {
        this.#opening = undefined
        this.exists = true
        this.#file = file
        this.#place.open.noteUse(this)
        return file
      },
      error => {
        this.#opening = undefined
        throw error
      },
    )
    return this.#opening
  }

  /** Runs the work; the file stays open meanwhile. */
  async use<T>(work: (file: DiskFile) => Promise<T>): Promise<T> {
    this.#users++
    try {
      const file = this.#file ?? (await this.open())
      this.#place.open.noteUse(this)
      return await work(file)
    } finally {
      if (--this.#users === 0) for (const wake of this.#whenUnused.splice(0)) wake()
    }
  }

  /** Allows the file to be closed. The writer calls this once all of the file's bytes are flushed. */
  unpin(): void {
    this.pinned = false
    if (this.#file !== undefined) this.#place.open.noteUse(this)
  }

  get abortedCount(): number {
    return this.aborted.count
  }

  get idle(): boolean {
    return !this.pinned && this.#users === 0
  }

  /** Closes the file of an idle segment and frees its index. The next use opens it again. */
  async release(): Promise<void> {
    assert(this.idle, `cannot close ${this.path}: it is still in use`)
    const file = this.#file
    this.#file = undefined
    this.#forgetIndex()
    await file?.close()
  }

  /** Waits for the readers, then closes the file. The caller makes sure that no new ones come. */
  async close(): Promise<void> {
    this.#place.open.forget(this)
    if (this.#users > 0) await new Promise<void>(resolve => void this.#whenUnused.push(resolve))
    await this.#opening?.catch(() => {})
    const file = this.#file
    this.#file = undefined
    await file?.close()
  }

  /** Closes the file for good: later uses fail with ENOENT. */
  retire(): Promise<void> {
    this.#isRetired = true
    return this.close()
  }

  /** Closes the file permanently, and deletes it. */
  async remove(): Promise<void> {
    await this.retire()
    if (this.exists) await this.#place.disk.remove(this.path)
    this.exists = false
  }
}
