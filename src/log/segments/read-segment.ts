// Reads batches from a segment file: one read of about the requested size, from the position that the sparse index gives. Records are never
// decoded.

import * as batch from '../../protocol/batch.ts'
import { BATCH_HEADER_BYTES } from '../../protocol/batch.ts'
import { KAFKA_STORAGE_ERROR, KafkaError } from '../../protocol/errors.ts'
import type { BufferRef } from '../../util/buffer-pool.ts'
import {
  type BatchSpan,
  type BatchVisitor,
  DamagedLogError,
  findWholeBatches,
  headerFault,
  type LogSlice,
  nextHeader,
  orderFault,
  type ReadBounds,
  walkFile,
} from '../batches/walk.ts'
import type { Segment } from './segment.ts'

/** Upper limit of one read, even if the reader would take more. */
const MAX_READ_BYTES = 4 * 1024 * 1024
const MIN_READ_BYTES = 16 * 1024
/** Maximum attempts of a read that races with truncations. After the last attempt the read returns no batches. */
const MAX_READ_ATTEMPTS = 3
/** Batches are copied out of a buffer that is more than this many times their size, so that a small read does not keep it in memory. */
const MAX_HELD_PER_BYTE = 4
/** Extra bytes to read when the start position comes from the sparse index, which may point before the requested batch. */
const SEARCH_BYTES = 32 * 1024

export interface ColdSlice extends LogSlice {
  /** Position after the slice: the batch with `nextOffset` begins there. */
  readonly endPosition: number
}

/**
 * The whole batches of the segment from the one that holds `offset`, within the bounds; empty when there is none.
 * @param exactPosition  position of the batch that holds `offset`, if known from an earlier read
 * @throws DamagedLogError
 */
export async function readSegment(segment: Segment, o: ReadBounds, exactPosition: number | undefined): Promise<ColdSlice> {
  for (let tries = 1; ; tries++) {
    const { truncationCount } = segment
    try {
      return await readOnce(segment, o, tries === 1 ? exactPosition : undefined)
    } catch (error) {
      // A truncation during the read can look like damage, so the read is retried in that case.
      if (segment.truncationCount === truncationCount || !(error instanceof DamagedLogError)) throw error
      if (tries === MAX_READ_ATTEMPTS) return nothingAt(o, segment.writtenBytes)
    }
  }
}

async function readOnce(segment: Segment, o: ReadBounds, exactPosition: number | undefined): Promise<ColdSlice> {
  const hint = exactPosition ?? (await segment.floor(o.offset)).position
  try {
    return await readFrom(segment, o, hint, exactPosition !== undefined)
  } catch (error) {
    // The damage may be only a wrong start position (`hint`), so retry from the start of the segment.
    if (hint > 0 && error instanceof DamagedLogError) return readFrom(segment, o, 0, false)
    throw error
  }
}

function nothingAt(o: ReadBounds, endPosition: number): ColdSlice {
  return { chunks: [], sizeBytes: 0, nextOffset: o.offset, endPosition }
}

function readFrom(segment: Segment, o: ReadBounds, from: number, exact: boolean): Promise<ColdSlice> {
  const to = segment.writtenBytes
  const { truncationCount } = segment
  const wantedBytes = Math.min(Math.max(o.maxBytes, MIN_READ_BYTES) + (exact ? 0 : SEARCH_BYTES), MAX_READ_BYTES)
  return segment.use(async file => {
    let position = from
    const readAt = async (length: number): Promise<ReadChunk> => {
      const bufferRef = o.memory?.take(length)
      const bytes = await file.read(position, length, bufferRef?.bytes)
      const isShort = bytes.length < length
      if (!isShort && segment.truncationCount === truncationCount) return { bytes, bufferRef }
      bufferRef?.release()
      throw new DamagedLogError(
        isShort
          ? `${segment.path} ends at byte ${position + bytes.length}, but ${to} bytes were written`
          : `${segment.path} was truncated during the read`,
      )
    }
    // Among gaps, a batch is served only if the next header confirms its offset.
    const peekBytesAt = (end: number) => (o.hasGaps === true ? Math.min(BATCH_HEADER_BYTES, to - end) : 0)
    while (position < to) {
      if (to - position < BATCH_HEADER_BYTES) throw new DamagedLogError(`${segment.path} has an incomplete batch at byte ${position}`)
      const chunk = await readAt(Math.min(wantedBytes, to - position))
      const isHint = from === position && position > 0 && !exact
      const step = nextStep(chunk.bytes, o, { isHint, segment, position, peekBytes: peekBytesAt(position + chunk.bytes.length) })
      if (step.type === 'slice') {
        const { start, end, nextOffset } = step.span
        const bytes = start === 0 && end === chunk.bytes.length ? chunk.bytes : chunk.bytes.subarray(start, end)
        return sliceOf({ bytes, bufferRef: chunk.bufferRef }, nextOffset, position + end)
      }
      chunk.bufferRef?.release()
      if (step.type === 'nothing') return nothingAt(o, position)
      if (step.type === 'further') {
        position += step.bytes
        continue
      }
      // The requested batch starts at `position`, but is longer than the bytes just read. Read it again at its full size.
      if (step.sizeBytes > to - position) throw new DamagedLogError(`${segment.path} has an incomplete batch at byte ${position}`)
      const end = position + step.sizeBytes
      const { bytes, bufferRef } = await readAt(step.sizeBytes + peekBytesAt(end))
      if (o.hasGaps === true) checkRising(bytes, step.sizeBytes, segment)
      return sliceOf({ bytes: bytes.subarray(0, step.sizeBytes), bufferRef }, batch.lastOffset(bytes, 0) + 1, end)
    }
    return nothingAt(o, position)
  })
}

interface ReadChunk {
  readonly bytes: Buffer
  readonly bufferRef: BufferRef | undefined
}

function sliceOf({ bytes, bufferRef }: ReadChunk, nextOffset: number, endPosition: number): ColdSlice {
  if (bytes.buffer.byteLength > MAX_HELD_PER_BYTE * bytes.length) {
    const own = Buffer.from(bytes)
    bufferRef?.release()
    return { chunks: [own], sizeBytes: own.length, nextOffset, endPosition }
  }
  return {
    chunks: [bytes],
    sizeBytes: bytes.length,
    nextOffset,
    endPosition,
    bufferRefs: bufferRef === undefined ? undefined : [bufferRef],
  }
}

type Step =
  | { readonly type: 'slice'; readonly span: BatchSpan }
  | { readonly type: 'nothing' }
  | { readonly type: 'further'; readonly bytes: number }
  | { readonly type: 'large'; readonly sizeBytes: number }

/** Decides from the bytes just read whether to return batches, read on, reread one large batch, or stop. @throws DamagedLogError */
function nextStep(chunk: Buffer, o: ReadBounds, at: { isHint: boolean; segment: Segment; position: number; peekBytes: number }): Step {
  const { path } = at.segment
  if (at.isHint && headerFault(chunk, 0) === undefined && batch.baseOffset(chunk, 0) > o.offset) {
    throw new DamagedLogError(`${path} has offset ${batch.baseOffset(chunk, 0)} at byte ${at.position}, expected at most ${o.offset}`)
  }
  const span = findWholeBatches(at.peekBytes === 0 ? chunk : chunk.subarray(0, -at.peekBytes), o)
  if (o.hasGaps === true) checkRising(chunk, span.end, at.segment)
  else if (o.hasGaps === false) checkOrder(chunk, span.start, { offset: o.offset, path })
  if (span.end > span.start) return { type: 'slice', span }
  checkEnd(chunk, span.start, o)
  if (span.start > 0) {
    const isOut = span.start + BATCH_HEADER_BYTES <= chunk.length && !isWanted(chunk, span.start, o)
    return isOut ? { type: 'nothing' } : { type: 'further', bytes: span.start }
  }
  return isWanted(chunk, 0, o) ? { type: 'large', sizeBytes: batch.batchSize(chunk, 0) } : { type: 'nothing' }
}

/** Checks that the batches up to the requested one have consecutive offsets: the checksum does not cover offsets. */
function checkOrder(chunk: Buffer, start: number, { offset, path }: { offset: number; path: string }): void {
  let expected: number | undefined
  for (let p = 0; p <= start && p + BATCH_HEADER_BYTES <= chunk.length; p += batch.batchSize(chunk, p)) {
    const baseOffset = batch.baseOffset(chunk, p)
    if (baseOffset !== (expected ?? baseOffset) || (p === start && baseOffset > offset))
      throw new DamagedLogError(`${path} holds offset ${baseOffset} where ${expected ?? offset} was expected`)
    expected = batch.lastOffset(chunk, p) + 1
  }
}

/** Checks that the offsets rise within the segment's range, up to the header at the position `end`. The first header must be valid. */
function checkRising(chunk: Buffer, end: number, { baseOffset, endOffset, path }: Segment): void {
  const offsets = { from: baseOffset, to: endOffset }
  for (let p: number | undefined = 0; p !== undefined && p <= end; p = nextHeader(chunk, p)) {
    const fault = orderFault(chunk, p, offsets)
    if (fault !== undefined) throw new DamagedLogError(`in ${path}, ${fault}`)
    offsets.from = batch.lastOffset(chunk, p) + 1
  }
}

/**
 * Verifies the checksum of a batch that a read leaves out because its last offset is at or beyond `o.endOffset`. If that offset is damaged,
 * readers would otherwise get empty responses for ever, and no error.
 */
function checkEnd(chunk: Buffer, p: number, o: ReadBounds): void {
  if (p + BATCH_HEADER_BYTES > chunk.length || batch.lastOffset(chunk, p) < o.endOffset) return
  if (p + batch.batchSize(chunk, p) <= chunk.length && !batch.crcIsValid(chunk, p))
    throw new DamagedLogError(`the batch at offset ${batch.baseOffset(chunk, p)} has a wrong checksum`)
}

function isWanted(b: Buffer, p: number, o: ReadBounds): boolean {
  return batch.lastOffset(b, p) < o.endOffset && (o.minOneBatch || batch.batchSize(b, p) <= o.maxBytes)
}

/**
 * Visits the headers of the segment's written batches from position `hint` on, until the visitor returns false.
 * @throws DamagedLogError
 */
export async function walkSegment(segment: Segment, hint: number, visit: BatchVisitor): Promise<void> {
  const to = segment.writtenBytes
  if (to === 0) return
  let visited = false
  const from = (position: number) =>
    segment.use(file =>
      walkFile(file, { from: position, to, whole: false }, (b, p, at) => {
        visited = true
        return visit(b, p, at)
      }),
    )
  let walk = await from(hint)
  if (walk.fault !== undefined && !visited && hint > 0) walk = await from(0)
  if (walk.fault !== undefined) throw new DamagedLogError(`${segment.path} is damaged at byte ${walk.position}: ${walk.fault}`)
}

/**
 * Like `walkSegment`, for a caller that trusts the offsets it sees: they must rise, up to the header after the last visited batch.
 * @throws DamagedLogError, KafkaError KAFKA_STORAGE_ERROR when the segment was truncated meanwhile
 */
export async function walkInOrder(segment: Segment, hint: number, visit: BatchVisitor): Promise<void> {
  const { truncationCount } = segment
  const offsets = { from: segment.baseOffset, to: segment.endOffset }
  let isDone = false
  try {
    await walkSegment(segment, hint, (b, p, position) => {
      const fault = orderFault(b, p, offsets)
      if (fault !== undefined) throw new DamagedLogError(`in ${segment.path}, ${fault}`)
      if (isDone) return false
      offsets.from = batch.lastOffset(b, p) + 1
      isDone = !visit(b, p, position)
      return true
    })
  } catch (error) {
    throw error instanceof DamagedLogError && segment.truncationCount !== truncationCount ? truncatedDuringRead(segment) : error
  }
}

function truncatedDuringRead(segment: Segment): KafkaError {
  return new KafkaError(KAFKA_STORAGE_ERROR, `${segment.path} was truncated during the read`)
}

/**
 * Reads one batch and checks its checksum.
 * @throws DamagedLogError, KafkaError KAFKA_STORAGE_ERROR when the segment was truncated meanwhile
 */
export async function readBatch(segment: Segment, position: number, size: number): Promise<Buffer> {
  const { truncationCount } = segment
  const bytes = await segment.use(file => file.read(position, size))
  if (segment.truncationCount !== truncationCount) throw truncatedDuringRead(segment)
  if (bytes.length < size)
    throw new DamagedLogError(`${segment.path} ends at byte ${position + bytes.length}, but ${segment.writtenBytes} bytes were written`)
  if (!batch.crcIsValid(bytes, 0)) throw new DamagedLogError(`the batch at offset ${batch.baseOffset(bytes, 0)} has a wrong checksum`)
  return bytes
}
