// A log's catalog is its part of the `index` database. It is only a cache, and is rebuilt from the segment files if it is lost. Entries may
// be older than the files, so each is tagged with the files' edition, or version (edition.ts). `entriesValidFor` filters out stale ones.
//
// Keys: kind (1) · topic id (16) · partition u32 · …, and their values:
//   'a' base u64 · number u32    aborted transactions of a segment, from this number on: file edition, and for each of them producerId,
//                                firstOffset, lastOffset, lastStableOffset
//   'c'                          the checkpoint: edition, closed, segmentBase, position, nextOffset, maxTimestamp, firstTimestamp,
//                                file edition, abortedCount
//   'd'                          the cleaner's offsets: edition, cleanedTo, comparedTo
//   'h'                          a high watermark: version, offset, leader epoch of the record before it. Legacy: `meta` stores it now
//   'p' offset u64               the producer state at the offset: version u8, history, and the state (../producers/producer-snapshot.ts)
//   's' base u64                 a closed segment: edition, sizeBytes, endOffset, maxTimestamp, firstTimestamp, file edition, abortedCount
//   'x' base u64 · position u32  a page of index entries: file edition, and the entries (offset-index.ts)
// An edition is encoded as a format version u8, `history` and `rewrites`. The file edition is the log's edition when the segment file was
// last created, truncated or compacted. All other numbers in values are float64, except inside index pages and producer snapshots.
// Ottla's first release wrote the same values without editions, as format version 1.
import { EnvError, isFullDisk, type Kv, type KvOperation, type KvRange } from '../../env/env.ts'
import type { AbortedIndex, AbortedTransaction } from './aborted-index.ts'
import { type Edition, FIRST_RELEASE_EDITION, hasRecordsOf, isSame, UNKNOWN } from './edition.ts'
import { OffsetIndex } from './offset-index.ts'

/**
 * A log's recovery point. The log is flushed up to byte `position` of segment `segmentBase`, and the index database has the index entries
 * and the producer snapshot for that point.
 */
export interface Checkpoint {
  /** True if a clean shutdown wrote this checkpoint, so the log ended exactly here. */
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
 * A checkpointed high watermark. `leaderEpoch` is the epoch of the record at `offset - 1`. If the log now has another epoch there, it was
 * truncated in the meantime, and the value no longer applies.
 */
export interface StoredHighWatermark {
  readonly offset: number
  readonly leaderEpoch: number
}

interface WithEdition {
  /** The edition (version) of the log's files at the time when this entry was written. See edition.ts. */
  readonly edition: Edition
}

export interface Compacted {
  /** The log is compacted up to this offset. */
  readonly cleanedTo: number
  /** End offset of the records whose keys compaction has collected in order to remove older records with the same keys. */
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
  /** Producer snapshots, in ascending order of offset. */
  readonly producerStates: (StoredProducerState & WithEdition)[]
}

/** A log's entries in the index database that still describe its current segment files. */
export interface ValidEntries {
  readonly checkpoint: Checkpoint | undefined
  readonly compacted: Compacted | undefined
  readonly segments: readonly ClosedSegment[]
  readonly producerStates: readonly StoredProducerState[]
}

/** Format version of database values that are not tagged with a version of the log's files. Ottla's first release wrote only these. */
const VERSION = 1
const VERSION_OF_EDITIONS = 2
/** Format version of a producer snapshot's database value. 1 and 2 are taken: the first release's values start with those bytes. */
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
 * Filters out the index database's entries that describe another edition (version) of the log's files. Compaction's progress and the
 * producer snapshots stay valid after compaction, because they refer to offsets and not to file positions.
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
  /** The current edition (version) of the log's files. Each value is tagged with it, so that stale values can be detected. */
  edition = FIRST_RELEASE_EDITION

  constructor(kv: Kv, id: Buffer) {
    this.#kv = kv
    this.#id = id
  }

  /** Loads a segment's offset index. Ignores entries that were stored for another version of the file than `fileEdition`. */
  async loadIndex(segmentBase: number, endPosition: number, fileEdition: Edition): Promise<OffsetIndex> {
    const index = new OffsetIndex()
    for await (const [, value] of this.#entries(this.#pageRange(segmentBase))) {
      const edition = editionIn(value)
      if (edition !== undefined && isSame(edition, fileEdition)) index.load(value.subarray(headerBytes(value)), endPosition)
    }
    return index
  }

  /** Loads a segment's aborted transactions, and stops at the first missing entry. Entries for another `fileEdition` are ignored. */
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
   * Deletes all of the log's keys, on a best-effort basis: the database may be damaged or the disk full. Leftover entries are harmless,
   * because they are tagged with a version of the log's files that no longer exists.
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

  /** Returns the database write for the segment's new offset index entries below `beforePosition`, and marks them as stored. */
  putPage({ baseOffset, loadedIndex: index, fileEdition }: IndexedSegment, beforePosition: number): KvOperation[] {
    const from = index.storedCount
    const to = index.countBefore(beforePosition)
    if (from >= to) return []
    index.noteStored(to)
    const value = Buffer.concat([encodeEdition(fileEdition), index.page(from, to)])
    return [{ type: 'put', key: this.#keyWithin(PAGE, baseOffset, index.positionAt(from)), value }]
  }

  /** Returns the database write for the segment's first `count` aborted transactions, minus those already stored. Marks them as stored. */
  putAborted({ baseOffset, aborted, fileEdition }: SegmentWithAborted, count: number): KvOperation[] {
    const { first, entries } = aborted.takeUnstored(count)
    if (entries.length === 0) return []
    const numbers = entries.flatMap(it => [it.producerId, it.firstOffset, it.lastOffset, it.lastStableOffset])
    const value = Buffer.concat([encodeEdition(fileEdition), encodeNumbers(numbers).subarray(1)])
    return [{ type: 'put', key: this.#keyWithin(ABORTED, baseOffset, first), value }]
  }

  /** Returns the operations that delete the producer snapshots at offsets in [from, to). */
  async deleteProducerStates(from: number, to: number): Promise<KvOperation[]> {
    const operations: KvOperation[] = []
    const range = { gte: this.#key(PRODUCERS, from), lt: this.#key(PRODUCERS, to) }
    for await (const [key] of this.#entries(range)) operations.push({ type: 'delete', key })
    return operations
  }

  /** Returns the operations that delete a segment's offset index and transaction index. */
  async deletePages(segmentBase: number): Promise<KvOperation[]> {
    const operations: KvOperation[] = []
    for (const range of [this.#pageRange(segmentBase), this.#abortedRange(segmentBase)])
      for await (const [key] of this.#entries(range)) operations.push({ type: 'delete', key })
    return operations
  }

  /** Iterates over a key range, and stops silently if the database is damaged. Missing entries can be rebuilt from the segments. */
  async *#entries(range: KvRange): AsyncGenerator<readonly [key: Buffer, value: Buffer]> {
    try {
      yield* this.#kv.entries(range)
    } catch (error) {
      ignoreIfUnreadable(error)
    }
  }

  /** Encodes a value of the index database. `abortedCount` comes last, so that releases without that field can still read the rest. */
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
 * Whether a failed write to the index database may be ignored: true if the disk is full or the database is damaged. The database is only a
 * cache, so the next recovery just scans the records that it does not cover.
 */
export function isIgnorableIndexError(error: unknown): boolean {
  return isFullDisk(error) || (error instanceof EnvError && error.code === 'ECORRUPT')
}

/** EIO counts as damage too: LevelDB fails to mmap an empty table file, and reports that as an I/O error ("Invalid argument"). */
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

/** Reads which edition (version) of the log's files a database value describes. Returns undefined if the value's format is unknown. */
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
