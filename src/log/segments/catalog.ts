// The part of the `index` database that belongs to each log. All of it is a cache: it is rebuilt from the segment files when it is lost. It
// may also be older than the files, in part or as a whole: `entriesValidFor` returns the entries that are valid for them (edition.ts).
//
// Keys: kind (1) · topic id (16) · partition u32 · …, and their values:
//   'a' base u64 · number u32    aborted transactions of a segment, from this number on: file edition, and for each of them producerId,
//                                firstOffset, lastOffset, lastStableOffset
//   'c'                          the checkpoint: edition, closed, segmentBase, position, nextOffset, maxTimestamp, firstTimestamp,
//                                file edition, abortedCount
//   'd'                          what compaction did: edition, cleanedTo, comparedTo
//   'h'                          a high watermark: version, offset, leader epoch of the record before it. Only read: `meta` holds it now
//   'p' offset u64               the producer state at the offset: version u8, history, and the state (../producers/producer-snapshot.ts)
//   's' base u64                 a closed segment: edition, sizeBytes, endOffset, maxTimestamp, firstTimestamp, file edition, abortedCount
//   'x' base u64 · position u32  a page of index entries: file edition, and the entries (offset-index.ts)
// An edition is a version u8, the history and the rewrites. A file edition is the log's when the file was made, or last cut or rewritten:
// it ties the pages to the file. Numbers are float64 in values, so that one reader serves them all. The first release wrote the same
// without editions, as version 1.

import { EnvError, isFullDisk, type Kv, type KvOperation, type KvRange } from '../../env/env.ts'
import type { AbortedIndex, AbortedTransaction } from './aborted-index.ts'
import { type Edition, FIRST_RELEASE_EDITION, hasRecordsOf, isSame, UNKNOWN } from './edition.ts'
import { OffsetIndex } from './offset-index.ts'

/** All bytes up to `position` of the segment are flushed, and the database has the index entries and the producer state up to there. */
export interface Checkpoint {
  /** Written at an orderly close: the log ended here. */
  readonly closed: boolean
  readonly segmentBase: number
  readonly position: number
  readonly nextOffset: number
  /** Largest timestamp of the segment up to `position`; -1 when there is none. */
  readonly maxTimestamp: number
  readonly firstTimestamp: number
  readonly fileEdition: Edition
  /** Number of aborted transactions whose marker lies in the segment up to `position`; -1: unknown. */
  readonly abortedCount: number
}

export interface ClosedSegment {
  readonly baseOffset: number
  readonly sizeBytes: number
  readonly endOffset: number
  readonly maxTimestamp: number
  readonly firstTimestamp: number
  readonly fileEdition: Edition
  /** Number of aborted transactions whose marker lies in the segment; -1: unknown. */
  readonly abortedCount: number
}

/**
 * All records before `offset` were committed. `leaderEpoch` is the epoch of the last of them: a log that was cut and continued with other
 * records has another epoch there.
 */
export interface StoredHighWatermark {
  readonly offset: number
  readonly leaderEpoch: number
}

interface WithEdition {
  /** Edition of the log's files when this was written. */
  readonly edition: Edition
}

export interface Compacted {
  /** The log is compacted up to this offset. */
  readonly cleanedTo: number
  /** Compaction removed records in favour of newer ones below this offset. */
  readonly comparedTo: number | undefined
}

export interface StoredProducerState {
  readonly offset: number
  readonly bytes: Buffer
}

/** All entries of a log in the database, also those that are no longer valid for its files. */
export interface CatalogContents {
  checkpoint: (Checkpoint & WithEdition) | undefined
  compacted: (Compacted & WithEdition) | undefined
  highWatermark: StoredHighWatermark | undefined
  readonly segments: (ClosedSegment & WithEdition)[]
  /** Ascending. */
  readonly producerStates: (StoredProducerState & WithEdition)[]
}

/** The entries that are valid for the present files. */
export interface ValidEntries {
  readonly checkpoint: Checkpoint | undefined
  readonly compacted: Compacted | undefined
  readonly segments: readonly ClosedSegment[]
  readonly producerStates: readonly StoredProducerState[]
}

/** Version of values without an edition: those of the first release, and those that need none. */
const VERSION = 1
const VERSION_OF_EDITIONS = 2
/** Versions 1 and 2 are those of ../producers/producer-snapshot.ts, because the first release stored a state without a header. */
const VERSION_OF_PRODUCERS = 3
const EDITION_BYTES = 17
const HISTORY_BYTES = 9
const ABORTED = 0x61
const CHECKPOINT = 0x63
const CLEANED = 0x64
const HIGH_WATERMARK = 0x68
const PRODUCERS = 0x70
const SEGMENT = 0x73
const PAGE = 0x78
const KINDS = [ABORTED, CHECKPOINT, CLEANED, HIGH_WATERMARK, PRODUCERS, SEGMENT, PAGE]
const ID_BYTES = 20
const ABORTED_BYTES = 32

interface IndexedSegment {
  readonly baseOffset: number
  readonly loadedIndex: OffsetIndex
  readonly fileEdition: Edition
}

interface SegmentWithAborted {
  readonly baseOffset: number
  readonly aborted: AbortedIndex
  readonly fileEdition: Edition
}

export function noCatalog(): CatalogContents {
  return { checkpoint: undefined, compacted: undefined, highWatermark: undefined, segments: [], producerStates: [] }
}

/**
 * Returns the entries that are valid for this edition. Those of compaction and producer states stay valid after a rewrite, because the
 * records are the same.
 */
export function entriesValidFor(edition: Edition, contents: CatalogContents): ValidEntries {
  const { checkpoint, compacted, segments, producerStates } = contents
  const isCurrent = (entry: WithEdition) => isSame(entry.edition, edition)
  return {
    checkpoint: checkpoint !== undefined && isCurrent(checkpoint) ? checkpoint : undefined,
    compacted: compacted?.edition.history === edition.history ? compacted : undefined,
    segments: segments.filter(isCurrent),
    producerStates: producerStates.filter(state => hasRecordsOf(edition, state.edition.history, state.offset)),
  }
}

/** Reads the entries of all logs, by the log's id in hex. Index pages are left out: they are read when a segment is first used. */
export async function loadCatalogs(kv: Kv): Promise<Map<string, CatalogContents>> {
  const catalogs = new Map<string, CatalogContents>()
  const at = 1 + ID_BYTES
  for await (const [key, value] of kv.entries({ gte: Buffer.from([CHECKPOINT]), lt: Buffer.from([PAGE]) })) {
    const kind = key[0]
    if (key.length < at) continue
    const id = key.toString('hex', 1, at)
    let contents = catalogs.get(id)
    if (contents === undefined) catalogs.set(id, (contents = noCatalog()))
    if (kind === PRODUCERS) contents.producerStates.push(producerStateFrom(Number(key.readBigUInt64BE(at)), value))
    const decoded = kind === PRODUCERS ? undefined : decodeNumbers(value)
    if (decoded === undefined) continue
    const { numbers, edition } = decoded
    if (kind === CHECKPOINT) contents.checkpoint = checkpointFrom(numbers, edition)
    else if (kind === CLEANED) contents.compacted = { cleanedTo: numbers[0] ?? 0, comparedTo: numbers[1], edition }
    else if (kind === HIGH_WATERMARK) contents.highWatermark = { offset: numbers[0] ?? 0, leaderEpoch: numbers[1] ?? -1 }
    else contents.segments.push(segmentFrom(Number(key.readBigUInt64BE(at)), numbers, edition))
  }
  return catalogs
}

export class Catalog {
  readonly #kv: Kv
  readonly #id: Buffer
  /** The present edition of the log's files, as `meta` has it. Written with each value. */
  edition = FIRST_RELEASE_EDITION

  constructor(kv: Kv, id: Buffer) {
    this.#kv = kv
    this.#id = id
  }

  /** @param fileEdition  edition of the segment's file; pages of another edition are ignored */
  async loadIndex(segmentBase: number, endPosition: number, fileEdition: Edition): Promise<OffsetIndex> {
    const index = new OffsetIndex()
    for await (const [, value] of this.#entries(this.#pageRange(segmentBase))) {
      const edition = editionIn(value)
      if (edition !== undefined && isSame(edition, fileEdition)) index.load(value.subarray(headerBytes(value)), endPosition)
    }
    return index
  }

  /** The stored entries of the segment, from the first on without a gap. @param fileEdition  entries of another edition are ignored */
  async loadAborted(segmentBase: number, fileEdition: Edition): Promise<AbortedTransaction[]> {
    const found: AbortedTransaction[] = []
    for await (const [key, value] of this.#entries(this.#abortedRange(segmentBase))) {
      const edition = editionIn(value)
      if (edition === undefined || !isSame(edition, fileEdition)) continue
      const first = key.readUInt32BE(key.length - 4)
      if (first > found.length) break
      found.length = first
      for (let at = EDITION_BYTES; at + ABORTED_BYTES <= value.length; at += ABORTED_BYTES) found.push(abortedAt(value, at))
    }
    return found
  }

  async loadProducerState(atOrBefore: number): Promise<StoredProducerState | undefined> {
    const range = { gte: this.#key(PRODUCERS), lt: this.#key(PRODUCERS, atOrBefore + 1), reverse: true }
    for await (const [key, value] of this.#entries(range)) {
      const state = producerStateFrom(Number(key.readBigUInt64BE(1 + ID_BYTES)), value)
      if (hasRecordsOf(this.edition, state.edition.history, state.offset)) return state
    }
    return undefined
  }

  write(operations: readonly KvOperation[], o: { sync: boolean }): Promise<void> {
    return this.#kv.batch(operations, o)
  }

  /**
   * Deletes all of the log's keys, as far as the database can be read and the disk has space. Keys that stay belong to an edition that is
   * over.
   */
  async clear(): Promise<void> {
    for (const kind of KINDS) {
      const lt = this.#key(kind, Number.MAX_SAFE_INTEGER)
      await this.#kv.clear({ gte: this.#key(kind), lt }).catch(error => {
        if (!isFullDisk(error)) ignoreIfUnreadable(error)
      })
    }
  }

  putCheckpoint(c: Checkpoint): KvOperation {
    const { segmentBase, position, nextOffset, maxTimestamp, firstTimestamp } = c
    const value = this.#encodeValue([c.closed ? 1 : 0, segmentBase, position, nextOffset, maxTimestamp, firstTimestamp], c)
    return { type: 'put', key: this.#key(CHECKPOINT), value }
  }

  deleteCheckpoint(): KvOperation {
    return { type: 'delete', key: this.#key(CHECKPOINT) }
  }

  putCleaned(o: { readonly cleanedTo: number; readonly comparedTo: number }): KvOperation {
    return { type: 'put', key: this.#key(CLEANED), value: this.#encodeValue([o.cleanedTo, o.comparedTo]) }
  }

  putProducerState(offset: number, bytes: Buffer): KvOperation {
    const header = Buffer.alloc(HISTORY_BYTES)
    header[0] = VERSION_OF_PRODUCERS
    header.writeDoubleBE(this.edition.history, 1)
    return { type: 'put', key: this.#key(PRODUCERS, offset), value: Buffer.concat([header, bytes]) }
  }

  deleteProducerState(offset: number): KvOperation {
    return { type: 'delete', key: this.#key(PRODUCERS, offset) }
  }

  putSegment(s: ClosedSegment): KvOperation {
    return {
      type: 'put',
      key: this.#key(SEGMENT, s.baseOffset),
      value: this.#encodeValue([s.sizeBytes, s.endOffset, s.maxTimestamp, s.firstTimestamp], s),
    }
  }

  deleteSegment(segmentBase: number): KvOperation {
    return { type: 'delete', key: this.#key(SEGMENT, segmentBase) }
  }

  /** Writes the index entries before this position that are not stored yet, and counts them as stored. */
  putPage({ baseOffset, loadedIndex: index, fileEdition }: IndexedSegment, beforePosition: number): KvOperation[] {
    const from = index.storedCount
    const to = index.countBefore(beforePosition)
    if (from >= to) return []
    index.noteStored(to)
    const value = Buffer.concat([encodeEdition(fileEdition), index.page(from, to)])
    return [{ type: 'put', key: this.#keyWithin(PAGE, baseOffset, index.positionAt(from)), value }]
  }

  /** Writes the first `count` aborted transactions of the segment that are not stored yet, and counts them as stored. */
  putAborted({ baseOffset, aborted, fileEdition }: SegmentWithAborted, count: number): KvOperation[] {
    const { first, entries } = aborted.takeUnstored(count)
    if (entries.length === 0) return []
    const numbers = entries.flatMap(it => [it.producerId, it.firstOffset, it.lastOffset, it.lastStableOffset])
    const value = Buffer.concat([encodeEdition(fileEdition), encodeNumbers(numbers).subarray(1)])
    return [{ type: 'put', key: this.#keyWithin(ABORTED, baseOffset, first), value }]
  }

  /** Deletes the producer states at offsets from…to (exclusive). */
  async deleteProducerStates(from: number, to: number): Promise<KvOperation[]> {
    const operations: KvOperation[] = []
    const range = { gte: this.#key(PRODUCERS, from), lt: this.#key(PRODUCERS, to) }
    for await (const [key] of this.#entries(range)) operations.push({ type: 'delete', key })
    return operations
  }

  /** Deletes all index pages of the segment, and its aborted transactions, because it was cut or deleted. */
  async deletePages(segmentBase: number): Promise<KvOperation[]> {
    const operations: KvOperation[] = []
    for (const range of [this.#pageRange(segmentBase), this.#abortedRange(segmentBase)])
      for await (const [key] of this.#entries(range)) operations.push({ type: 'delete', key })
    return operations
  }

  /** From a damaged database returns the entries that can be read: none of them is needed. */
  async *#entries(range: KvRange): AsyncGenerator<readonly [key: Buffer, value: Buffer]> {
    try {
      yield* this.#kv.entries(range)
    } catch (error) {
      ignoreIfUnreadable(error)
    }
  }

  /** Releases without transactions read the numbers before `abortedCount`. */
  #encodeValue(numbers: readonly number[], of?: Pick<ClosedSegment, 'fileEdition' | 'abortedCount'>): Buffer {
    const all = of === undefined ? numbers : [...numbers, of.fileEdition.history, of.fileEdition.rewrites, of.abortedCount]
    return Buffer.concat([encodeEdition(this.edition), encodeNumbers(all).subarray(1)])
  }

  #pageRange(segmentBase: number): { gte: Buffer; lt: Buffer } {
    return { gte: this.#key(PAGE, segmentBase), lt: this.#key(PAGE, segmentBase + 1) }
  }

  #abortedRange(segmentBase: number): { gte: Buffer; lt: Buffer } {
    return { gte: this.#key(ABORTED, segmentBase), lt: this.#key(ABORTED, segmentBase + 1) }
  }

  #keyWithin(kind: number, segmentBase: number, at: number): Buffer {
    const suffix = Buffer.alloc(4)
    suffix.writeUInt32BE(at, 0)
    return Buffer.concat([this.#key(kind, segmentBase), suffix])
  }

  #key(kind: number, offset?: number): Buffer {
    const key = Buffer.alloc(1 + ID_BYTES + (offset === undefined ? 0 : 8))
    key[0] = kind
    this.#id.copy(key, 1)
    if (offset !== undefined) key.writeBigUInt64BE(BigInt(offset), 1 + ID_BYTES)
    return key
  }
}

function ignoreIfUnreadable(error: unknown): void {
  if (!isUnreadable(error)) throw error
}

/**
 * Whether a failed write to the index may be ignored, because the disk is full or the database is damaged. The next opening then reads more
 * of the segment files.
 */
export function isIgnorableIndexError(error: unknown): boolean {
  return isFullDisk(error) || (error instanceof EnvError && error.code === 'ECORRUPT')
}

/** LevelDB maps its tables into memory. For an empty table it reports "Invalid argument", as if the disk had failed. */
export function isUnreadable(error: unknown): boolean {
  return error instanceof EnvError && (error.code === 'ECORRUPT' || error.code === 'EIO')
}

function encodeNumbers(numbers: readonly number[]): Buffer {
  const bytes = Buffer.alloc(1 + numbers.length * 8)
  bytes[0] = VERSION
  for (const [i, number] of numbers.entries()) bytes.writeDoubleBE(number, 1 + i * 8)
  return bytes
}

function encodeEdition({ history, rewrites }: Edition): Buffer {
  const bytes = encodeNumbers([history, rewrites])
  bytes[0] = VERSION_OF_EDITIONS
  return bytes
}

/** undefined for an unknown version: the value is then ignored and made again. */
function editionIn(bytes: Buffer): Edition | undefined {
  if (bytes[0] === VERSION) return UNKNOWN
  if (bytes[0] !== VERSION_OF_EDITIONS || bytes.length < EDITION_BYTES) return undefined
  return { history: bytes.readDoubleBE(1), rewrites: bytes.readDoubleBE(9), earlier: [] }
}

function headerBytes(bytes: Buffer): number {
  return bytes[0] === VERSION ? 1 : EDITION_BYTES
}

function decodeNumbers(bytes: Buffer): { numbers: number[]; edition: Edition } | undefined {
  const edition = editionIn(bytes)
  if (edition === undefined || bytes.length % 8 !== 1) return undefined
  const from = headerBytes(bytes)
  return { numbers: Array.from({ length: (bytes.length - from) / 8 }, (_, i) => bytes.readDoubleBE(from + i * 8)), edition }
}

function producerStateFrom(offset: number, value: Buffer): StoredProducerState & WithEdition {
  if (value[0] !== VERSION_OF_PRODUCERS || value.length < HISTORY_BYTES) return { offset, bytes: value, edition: UNKNOWN }
  return { offset, bytes: value.subarray(HISTORY_BYTES), edition: { history: value.readDoubleBE(1), rewrites: 0, earlier: [] } }
}

function checkpointFrom(numbers: readonly number[], edition: Edition): (Checkpoint & WithEdition) | undefined {
  const [closed, segmentBase, position, nextOffset, maxTimestamp = -1, firstTimestamp = -1, history, rewrites, abortedCount = 0] = numbers
  if (segmentBase === undefined || position === undefined || nextOffset === undefined) return undefined
  const fileEdition = fileEditionFrom(history, rewrites)
  return { closed: closed === 1, segmentBase, position, nextOffset, maxTimestamp, firstTimestamp, fileEdition, abortedCount, edition }
}

function segmentFrom(baseOffset: number, numbers: readonly number[], edition: Edition): ClosedSegment & WithEdition {
  const [sizeBytes = 0, endOffset = baseOffset, maxTimestamp = -1, firstTimestamp = -1, history, rewrites, abortedCount = 0] = numbers
  const fileEdition = fileEditionFrom(history, rewrites)
  return { baseOffset, sizeBytes, endOffset, maxTimestamp, firstTimestamp, fileEdition, abortedCount, edition }
}

function abortedAt(b: Buffer, at: number): AbortedTransaction {
  return {
    producerId: b.readDoubleBE(at),
    firstOffset: b.readDoubleBE(at + 8),
    lastOffset: b.readDoubleBE(at + 16),
    lastStableOffset: b.readDoubleBE(at + 24),
  }
}

function fileEditionFrom(history: number | undefined, rewrites: number | undefined): Edition {
  return history === undefined || rewrites === undefined ? UNKNOWN : { history, rewrites, earlier: [] }
}
