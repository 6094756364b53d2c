// Visits stored batches: in a buffer for reads, in a file for recovery and lookups. Each batch header is checked before its size is used,
// because a file may end in zeros, garbage or half a batch after a power cut.

import type { DiskFile } from '../../env/env.ts'
import * as batch from '../../protocol/batch.ts'
import { BATCH_HEADER_BYTES, BATCH_MAGIC } from '../../protocol/batch.ts'
import type { BufferRef, Releasable } from '../../util/buffer-pool.ts'

export interface ReadBounds {
  readonly offset: number
  readonly maxBytes: number
  /** Only batches whose last offset is below this offset are returned. */
  readonly endOffset: number
  /** The first batch is returned even if it is larger than maxBytes. */
  readonly minOneBatch: boolean
  /** Whether compaction may have left gaps between batches. The read checks for rising offsets then, else for consecutive ones. */
  readonly hasGaps?: boolean
  /**
   * Set for followers, which also need the empty batches that compaction leaves. For consumers, empty batches are skipped if other batches
   * follow, because kafkajs would fetch the same offset for ever.
   */
  readonly withEmpty?: boolean
  /** The buffer pool for file reads. By default each read allocates a new buffer. */
  readonly memory?: { take(bytes: number): BufferRef | undefined } | undefined
}

/** The result of a read: consecutive whole batches, in one or more buffers. */
export interface LogSlice {
  readonly chunks: Buffer[]
  readonly sizeBytes: number
  /** The offset after the last batch. If the slice is empty, the requested offset. */
  readonly nextOffset: number
  /**
   * References to the pooled buffers that hold the chunks. The reader releases them when it is done with the chunks. A buffer that is never
   * released is garbage-collected instead of reused.
   */
  readonly bufferRefs?: readonly Releasable[] | undefined
  /** True if these batches were read for a follower, not for a consumer. */
  readonly isForFollower?: boolean | undefined
}

/** The bytes in a segment file differ from those that were written. */
export class DamagedLogError extends Error {
  override readonly name = 'DamagedLogError'
}

/** Describes what is wrong with the batch header at `p`; undefined if it is valid. The buffer must hold the whole header. */
export function headerFault(b: Buffer, p: number): string | undefined {
  const size = batch.batchSize(b, p)
  if (size < BATCH_HEADER_BYTES) return `a batch with an invalid size of ${size} bytes`
  if (batch.magic(b, p) !== BATCH_MAGIC) return `a batch with invalid magic ${batch.magic(b, p)}`
  const baseOffset = batch.baseOffset(b, p)
  if (baseOffset < 0 || !Number.isSafeInteger(baseOffset)) return `a batch with invalid base offset ${baseOffset}`
  if (batch.lastOffsetDelta(b, p) < 0) return `a batch with invalid last offset delta ${batch.lastOffsetDelta(b, p)}`
  return undefined
}

/** The position of the batch after the one at `p`; undefined unless the buffer holds a valid header there. */
export function nextHeader(b: Buffer, p: number): number | undefined {
  const next = p + batch.batchSize(b, p)
  return next + BATCH_HEADER_BYTES <= b.length && headerFault(b, next) === undefined ? next : undefined
}

/**
 * No checksum covers a batch's offset, and where gaps are allowed, a damaged one shows only in the order of the batches.
 * @returns the fault, unless the batch at `p` lies within the offsets `from` and `to`, of which the latter is exclusive
 */
export function orderFault(b: Buffer, p: number, { from, to }: { readonly from: number; readonly to: number }): string | undefined {
  const baseOffset = batch.baseOffset(b, p)
  if (baseOffset >= from && batch.lastOffset(b, p) < to) return undefined
  return `a batch has offset ${baseOffset}, but must lie between ${from} and ${to}`
}

export interface BatchSpan {
  readonly start: number
  readonly end: number
  readonly nextOffset: number
}

/**
 * Finds the byte range of the whole batches in `chunk` that fit the bounds, starting with the batch that holds `o.offset`. An incomplete
 * last batch is left out. If no batch fits, the range is empty, and `start` is the position to continue from. That position may be past the
 * end of the chunk.
 * @throws DamagedLogError
 */
export function findWholeBatches(chunk: Buffer, o: ReadBounds): BatchSpan {
  let p = 0
  while (p + BATCH_HEADER_BYTES <= chunk.length) {
    check(chunk, p)
    if (batch.lastOffset(chunk, p) >= o.offset) break
    p += batch.batchSize(chunk, p)
  }
  const start = p
  let nextOffset = o.offset
  while (p + BATCH_HEADER_BYTES <= chunk.length) {
    check(chunk, p)
    const next = batch.lastOffset(chunk, p) + 1
    const end = p + batch.batchSize(chunk, p)
    if (next > o.endOffset || end > chunk.length) break
    if (end - start > o.maxBytes && !(o.minOneBatch && p === start)) break
    p = end
    nextOffset = next
  }
  return { start, end: p, nextOffset }
}

function check(b: Buffer, p: number): void {
  const fault = headerFault(b, p)
  if (fault !== undefined) throw new DamagedLogError(fault)
}

const CHUNK_BYTES = 256 * 1024
/** A header that declares a larger batch is treated as damaged. By default, a whole request is at most 100 MiB. */
const MAX_BATCH_BYTES = 512 * 1024 * 1024

export interface FileRange {
  readonly from: number
  /** End position in bytes, exclusive. At most the file's size. */
  readonly to: number
  /** true: the visitor gets whole batches, each with the next header. false: at least their own headers. */
  readonly whole: boolean
}

/** Gets the batch at `p` in the buffer, and its position in the file. Returns whether the walk goes on. */
export type BatchVisitor = (b: Buffer, p: number, position: number) => boolean

/**
 * Visits the batches of a file in order, until the visitor returns false, a header is invalid, or the range ends inside a batch.
 * @returns the position where the walk stopped. `fault` is set only if it stopped at an invalid or incomplete batch
 */
export async function walkFile(
  file: DiskFile,
  range: FileRange,
  visit: BatchVisitor,
): Promise<{ position: number; fault: string | undefined }> {
  let position = range.from
  let chunk: Buffer = EMPTY
  let chunkPosition = position
  while (position < range.to) {
    let p = position - chunkPosition
    const left = range.to - position
    if (left < BATCH_HEADER_BYTES) return { position, fault: `an incomplete batch header of ${left} bytes at the end` }
    if (p + BATCH_HEADER_BYTES > chunk.length) {
      chunk = await file.read(position, Math.min(CHUNK_BYTES, left))
      chunkPosition = position
      p = 0
      if (chunk.length < BATCH_HEADER_BYTES) return { position, fault: `the file ends early, at byte ${position + chunk.length}` }
    }
    const fault = headerFault(chunk, p)
    if (fault !== undefined) return { position, fault }
    const size = batch.batchSize(chunk, p)
    if (size > left) return { position, fault: `an incomplete batch (${left} of ${size} bytes)` }
    if (size > MAX_BATCH_BYTES) return { position, fault: `a batch with an invalid size of ${size} bytes` }
    const wanted = Math.min(size + BATCH_HEADER_BYTES, left)
    if (range.whole && p + wanted > chunk.length) {
      chunk = await file.read(position, Math.min(Math.max(wanted, CHUNK_BYTES), left))
      chunkPosition = position
      p = 0
      if (chunk.length < size) return { position, fault: `the file ends early, at byte ${position + chunk.length}` }
    }
    if (!visit(chunk, p, position)) return { position, fault: undefined }
    position += size
  }
  return { position, fault: undefined }
}

/** Position of the magic byte in a batch. */
const MAGIC_AT = 16

/**
 * Searches byte by byte for a valid header of a batch that ends within the file. The batch's checksum is not checked.
 * @returns the header's byte position; undefined if there is none
 */
export async function findHeader(file: DiskFile, from: number, fits: (baseOffset: number) => boolean): Promise<number | undefined> {
  for (; from + BATCH_HEADER_BYTES <= file.size; from += CHUNK_BYTES) {
    const chunk = await file.read(from, CHUNK_BYTES + BATCH_HEADER_BYTES)
    for (let at = chunk.indexOf(BATCH_MAGIC, MAGIC_AT); at !== -1; at = chunk.indexOf(BATCH_MAGIC, at + 1)) {
      const p = at - MAGIC_AT
      if (p + BATCH_HEADER_BYTES > chunk.length) break
      const isWhole = headerFault(chunk, p) === undefined && from + p + batch.batchSize(chunk, p) <= file.size
      if (isWhole && fits(batch.baseOffset(chunk, p))) return from + p
    }
  }
  return undefined
}

const EMPTY = Buffer.alloc(0)
