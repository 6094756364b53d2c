// The hot tail caches a log's newest batches in memory, for consumers and followers that are caught up. Older batches are read from disk.
// - All logs of a node share one memory budget. The oldest chunk of any log is evicted first.
// - A log without a caught-up reader caches nothing.
// - If only followers read, each write drops the batches that all of them have fetched, so that request buffers are soon reused.

import type { Clock } from '../../env/env.ts'
import * as batch from '../../protocol/batch.ts'
import type { BufferRef } from '../../util/buffer-pool.ts'
import { findWholeBatches, type LogSlice, type ReadBounds } from '../batches/walk.ts'
import type { WrittenGroup } from './write-queue.ts'

/** Memory overhead of each cached buffer of batches: an array element and a Buffer object. */
const CHUNK_OVERHEAD_BYTES = 160
/** If the cached buffers that a read returns average at most this size, they are copied into one buffer, which is cheaper to send. */
const SMALL_CHUNK_BYTES = 4096
/** Small batches are packed into blocks of this size. */
const BLOCK_BYTES = 8 * 1024
/** Eviction leaves unused elements in the cache's arrays. They are removed in bulk, once there are at least this many. */
const COMPACT_FROM = 256

/** New batches are cached for this long after a consumer last read to the end of the log. */
const WANTED_MS = 5000

/**
 * Limits the memory of a node's hot tails, the caches of each log's newest batches. A cached batch keeps the whole buffer of its request in
 * memory, so the size of that buffer counts towards the limit.
 */
export class HotTailBudget {
  readonly #findLimit: () => number
  #limitBytes: number | undefined
  #bytes = 0
  /** Number of cached chunks in each underlying ArrayBuffer. An ArrayBuffer counts towards the budget only once. */
  readonly #chunkCounts = new Map<ArrayBufferLike, number>()
  /** The eviction queue: for each cached buffer of batches, oldest first, the log's cache that holds it. */
  #owners: HotTail[] = []
  #head = 0
  /** Number of entries in the eviction queue (`#owners`) whose batches are no longer cached. */
  #staleSlots = 0
  /** The unused rest of the newest block. */
  #block = EMPTY

  /** @param findLimit  returns the limit in bytes. It is slow, so it is not called until the first chunk is added */
  constructor(findLimit: () => number) {
    this.#findLimit = findLimit
  }

  get bytes(): number {
    return this.#bytes
  }

  /**
   * Returns the bytes in a buffer that is cheap to keep. Node cuts small buffers from blocks that the whole process shares. A cached one
   * would keep its block, and what is evicted would depend on all other allocations, so a simulation could not be repeated.
   */
  packed(chunk: Buffer): Buffer {
    const isShared = chunk.length < Buffer.poolSize / 2 && chunk.buffer.byteLength >= Buffer.poolSize
    if (!isShared) return chunk
    if (chunk.length > this.#block.length) this.#block = Buffer.allocUnsafeSlow(Math.max(chunk.length, BLOCK_BYTES))
    const copy = this.#block.subarray(0, chunk.copy(this.#block))
    this.#block = this.#block.subarray(copy.length)
    return copy
  }

  added(owner: HotTail, { buffer }: Buffer): void {
    const count = this.#chunkCounts.get(buffer) ?? 0
    this.#chunkCounts.set(buffer, count + 1)
    this.#bytes += CHUNK_OVERHEAD_BYTES + (count === 0 ? buffer.byteLength : 0)
    this.#owners.push(owner)
    this.#limitBytes ??= this.#findLimit()
    while (this.#bytes > this.#limitBytes && this.#head < this.#owners.length) {
      const oldest = this.#owners[this.#head++]!
      if (!this.#isStale(oldest)) oldest.evictOldest()
    }
    if (this.#head >= COMPACT_FROM && this.#head * 2 >= this.#owners.length) {
      this.#owners = this.#owners.slice(this.#head)
      this.#head = 0
    }
  }

  /** Called when `owner` drops cached batches other than by eviction. Its oldest entry in the eviction queue is then skipped later. */
  dropped(owner: HotTail, chunk: Buffer): void {
    this.removed(chunk)
    owner.staleSlots++
    if (++this.#staleSlots < COMPACT_FROM || this.#staleSlots * 2 < this.#owners.length - this.#head) return
    this.#owners = this.#owners.slice(this.#head).filter(of => !this.#isStale(of))
    this.#head = 0
  }

  /** Whether `owner`'s next eviction queue entry is for batches already dropped. Counts it off, so call once per entry, oldest first. */
  #isStale(owner: HotTail): boolean {
    if (owner.staleSlots === 0) return false
    owner.staleSlots--
    this.#staleSlots--
    return true
  }

  /** Subtracts a buffer that is no longer cached from the bytes in use. */
  removed({ buffer }: Buffer): void {
    const left = this.#chunkCounts.get(buffer)! - 1
    if (left > 0) this.#chunkCounts.set(buffer, left)
    else this.#chunkCounts.delete(buffer)
    this.#bytes -= CHUNK_OVERHEAD_BYTES + (left === 0 ? buffer.byteLength : 0)
  }
}

/**
 * Tells whether a reader is waiting for the next records, which are then worth caching. `{ from }` means that only followers are waiting,
 * and that all of them already have the records below `from`.
 */
export type IsAwaited = () => boolean | { readonly from: number }

/** The cache of one log's newest batches. It is a list of chunks (buffers of whole batches) in offset order, with none missing. */
export class HotTail {
  readonly #budget: HotTailBudget
  readonly #clock: Clock
  readonly #isAwaited: IsAwaited | undefined
  /** Number of entries in the node's eviction queue for batches that this cache has already dropped. */
  staleSlots = 0
  /** Time when a consumer last read to the end of the log. */
  #endReadAt = Number.NEGATIVE_INFINITY
  #chunks: Buffer[] = []
  /** The buffer reference of each chunk. It is released when the chunk is dropped. */
  #bufferRefs: (BufferRef | undefined)[] = []
  #baseOffsets: number[] = []
  #head = 0
  #endOffset = 0

  constructor(budget: HotTailBudget, o: { clock: Clock; isAwaited: IsAwaited | undefined }) {
    this.#budget = budget
    this.#clock = o.clock
    this.#isAwaited = o.isAwaited
  }

  /** Whether new batches are worth caching, because a consumer or follower is likely to read them soon. */
  get isWanted(): boolean {
    const awaited = this.#isAwaited?.()
    return (awaited !== undefined && awaited !== false) || this.#wasReadLately
  }

  get #wasReadLately(): boolean {
    return this.#clock.now() - this.#endReadAt < WANTED_MS
  }

  /** Records the time if a consumer has caught up, which means that it has read up to `endOffset`. */
  noteRead(slice: LogSlice, endOffset: number): LogSlice {
    if (slice.nextOffset >= endOffset && slice.isForFollower !== true) this.#endReadAt = this.#clock.now()
    return slice
  }

  wrote({ chunks, bufferRefs, isCached, baseOffset, endOffset }: WrittenGroup): void {
    if (isCached) {
      const awaited = this.#isAwaited?.()
      if (typeof awaited === 'object' && !this.#wasReadLately) this.dropBelow(awaited.from)
      this.pushAll(chunks, bufferRefs, baseOffset, endOffset)
    } else {
      this.clear()
      for (const bufferRef of bufferRefs) bufferRef?.release()
    }
  }

  /** Whether a read at `offset` can be served from this cache. */
  holds(offset: number): boolean {
    return this.#head < this.#chunks.length && offset >= this.#baseOffsets[this.#head]! && offset < this.#endOffset
  }

  /** Caches the batches of one disk write. The cache takes over `bufferRefs`, and releases them when it drops the batches. */
  pushAll(chunks: readonly Buffer[], bufferRefs: readonly (BufferRef | undefined)[], baseOffset: number, endOffset: number): void {
    let base = baseOffset
    for (let i = 0; i < chunks.length; i++) {
      const end = i + 1 < chunks.length ? batch.baseOffset(chunks[i + 1]!, 0) : endOffset
      this.push({ chunk: chunks[i]!, bufferRef: bufferRefs[i] }, base, end)
      base = end
    }
  }

  push({ chunk, bufferRef }: { chunk: Buffer; bufferRef?: BufferRef | undefined }, baseOffset: number, endOffset: number): void {
    if (baseOffset !== this.#endOffset) this.clear()
    const kept = bufferRef === undefined ? this.#budget.packed(chunk) : chunk
    this.#chunks.push(kept)
    this.#bufferRefs.push(bufferRef)
    this.#baseOffsets.push(baseOffset)
    this.#endOffset = endOffset
    this.#budget.added(this, kept)
  }

  /** Returns the whole batches from the one that holds `offset` up to the bounds. Call it only when `holds(offset)`. */
  read(o: ReadBounds): LogSlice {
    const chunks: Buffer[] = []
    let sizeBytes = 0
    let nextOffset = o.offset
    const first = this.#find(o.offset)
    for (let i = first; i < this.#chunks.length; i++) {
      const chunk = this.#chunks[i]!
      const chunkEnd = this.#baseOffsetAt(i + 1)
      if (this.#baseOffsets[i]! >= nextOffset && chunkEnd <= o.endOffset && sizeBytes + chunk.length <= o.maxBytes) {
        chunks.push(chunk)
        sizeBytes += chunk.length
        nextOffset = chunkEnd
        continue
      }
      const span = findWholeBatches(chunk, {
        offset: nextOffset,
        endOffset: o.endOffset,
        maxBytes: o.maxBytes - sizeBytes,
        minOneBatch: o.minOneBatch && sizeBytes === 0,
      })
      if (span.end > span.start) {
        chunks.push(span.start === 0 && span.end === chunk.length ? chunk : chunk.subarray(span.start, span.end))
        sizeBytes += span.end - span.start
        nextOffset = span.nextOffset
      }
      if (span.end < chunk.length) break
    }
    const isForFollower = o.withEmpty
    const areSmall = chunks.length > 1 && sizeBytes <= chunks.length * SMALL_CHUNK_BYTES
    if (areSmall) return { chunks: [Buffer.concat(chunks, sizeBytes)], sizeBytes, nextOffset, isForFollower }
    return { chunks, sizeBytes, nextOffset, isForFollower, bufferRefs: this.#hold(first, nextOffset) }
  }

  /** Keeps the buffers that a read returns from being reused: those from `#chunks[first]` up to `endOffset`. The reader releases them. */
  #hold(first: number, endOffset: number): BufferRef[] | undefined {
    let held: BufferRef[] | undefined
    for (let i = first; i < this.#chunks.length && this.#baseOffsets[i]! < endOffset; i++) {
      const bufferRef = this.#bufferRefs[i]
      if (bufferRef === undefined) continue
      bufferRef.retain()
      if (held === undefined) held = [bufferRef]
      else held.push(bufferRef)
    }
    return held
  }

  /** Drops every cached buffer that has a record at or after `offset`. */
  truncate(offset: number): void {
    while (this.#chunks.length > this.#head && this.#endOffset > offset) {
      this.#budget.dropped(this, this.#chunks.pop()!)
      this.#endOffset = this.#baseOffsets.pop()!
      this.#bufferRefs.pop()?.release()
    }
  }

  clear(): void {
    for (let i = this.#head; i < this.#chunks.length; i++) {
      this.#budget.dropped(this, this.#chunks[i]!)
      this.#bufferRefs[i]?.release()
    }
    this.#forget()
  }

  #forget(): void {
    if (this.#chunks.length === 0) return
    this.#chunks = []
    this.#bufferRefs = []
    this.#baseOffsets = []
    this.#head = 0
  }

  /** Drops the cached buffers whose records are all below `offset`. */
  dropBelow(offset: number): void {
    while (this.#head < this.#chunks.length && this.#baseOffsetAt(this.#head + 1) <= offset) {
      this.#budget.dropped(this, this.#chunks[this.#head]!)
      this.#dropOldest()
    }
  }

  /** Evicts this log's oldest cached buffer. HotTailBudget calls this when the caches of all logs exceed the node's memory limit. */
  evictOldest(): void {
    if (this.#head === this.#chunks.length) return
    this.#budget.removed(this.#chunks[this.#head]!)
    this.#dropOldest()
  }

  #dropOldest(): void {
    this.#chunks[this.#head] = EMPTY
    this.#bufferRefs[this.#head]?.release()
    this.#bufferRefs[this.#head++] = undefined
    if (this.#head === this.#chunks.length) {
      this.#forget()
    } else if (this.#head >= COMPACT_FROM && this.#head * 2 >= this.#chunks.length) {
      this.#chunks = this.#chunks.slice(this.#head)
      this.#bufferRefs = this.#bufferRefs.slice(this.#head)
      this.#baseOffsets = this.#baseOffsets.slice(this.#head)
      this.#head = 0
    }
  }

  #baseOffsetAt(index: number): number {
    return index < this.#baseOffsets.length ? this.#baseOffsets[index]! : this.#endOffset
  }

  /** Returns the index of the last cached buffer whose base offset is at most `offset`. */
  #find(offset: number): number {
    let low = this.#head
    let high = this.#chunks.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#baseOffsets[middle]! <= offset) low = middle + 1
      else high = middle
    }
    return low - 1
  }
}

const EMPTY = Buffer.alloc(0)
