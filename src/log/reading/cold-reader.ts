// Reads a log's older batches from its segment files. Remembers where sequential readers stopped, so that the next read needs no search.

import { isMissing } from '../../env/files.ts'
import { releaseAll } from '../../limits/read-memory.ts'
import * as batch from '../../protocol/batch.ts'
import { KAFKA_STORAGE_ERROR, KafkaError } from '../../protocol/errors.ts'
import { validPrefix } from '../batches/verify.ts'
import { DamagedLogError, type LogSlice, type ReadBounds } from '../batches/walk.ts'
import { FAST_READER_MS, type ReadAhead } from '../segments/read-ahead.ts'
import { type ColdSlice, readSegment } from '../segments/read-segment.ts'
import type { Segment } from '../segments/segment.ts'
import type { LogState, ReadCursor } from '../state/state.ts'

/** How many sequential readers are remembered. */
const MAX_CURSORS = 16

/** Reads batches from the segment files. @throws DamagedLogError, EnvError, KafkaError KAFKA_STORAGE_ERROR */
export async function readCold(log: LogState, bounds: ReadBounds): Promise<LogSlice> {
  try {
    return await readWithRecords(log, bounds)
  } catch (error) {
    // If local retention deleted the segment during the read, throw a retriable error: the retry reads from remote storage. An empty result
    // would wrongly mean that compaction has removed the records.
    const isRemote = log.logStartOffset <= bounds.offset && bounds.offset < log.localStartOffset
    if (isRemote && isMissing(error))
      throw new KafkaError(KAFKA_STORAGE_ERROR, 'The segment moved to remote storage during the read: retry the fetch')
    throw error
  }
}

async function readWithRecords(log: LogState, bounds: ReadBounds): Promise<LogSlice> {
  const { segments, hasGaps } = log
  let slice = await readOn(log, segments, { ...bounds, hasGaps })
  while (hasGaps && bounds.withEmpty !== true && slice.sizeBytes > 0 && isEmpty(slice)) {
    const next = await readOn(log, segments, { ...bounds, hasGaps, offset: slice.nextOffset })
    // Only empty batches remain. Return them, so that the consumer can advance its position.
    if (next.sizeBytes === 0) break
    releaseAll(slice.bufferRefs ?? [])
    slice = next
  }
  return slice
}

async function readOn(log: LogState, segments: readonly Segment[], o: ReadBounds): Promise<LogSlice> {
  for (let at = segmentAt(segments, o.offset); at < segments.length; at++) {
    const segment = segments[at]!
    const cursor = log.reads.cursors?.get(o.offset)
    log.reads.cursors?.delete(o.offset)
    const { truncationCount } = segment
    const slice =
      (await cursor?.ahead?.take(o)) ?? (await readVerified(log, segment, o, cursor?.segment === segment ? cursor.position : undefined))
    const { endPosition } = slice
    if (slice.sizeBytes > 0) {
      return segment.truncationCount === truncationCount ? remember(log, o, slice, segment, cursor) : slice
    }
    // The read was empty. If it stopped inside the segment, the next batch exceeds the read's size or offset limit. If it reached the
    // segment's end, compaction may have removed the requested offsets, so try the next segment.
    if (endPosition < segment.writtenBytes) break
  }
  return { chunks: [], sizeBytes: 0, nextOffset: o.offset }
}

/** Reads from the segment, and returns the batches before the first damaged one. @throws DamagedLogError if the first batch is damaged */
async function readVerified(log: LogState, segment: Segment, o: ReadBounds, position: number | undefined): Promise<ColdSlice> {
  const slice = await readSegment(segment, o, position)
  if (slice.sizeBytes === 0) return slice
  const valid = validPrefix(slice, o.offset, log)
  return { ...valid, bufferRefs: slice.bufferRefs, endPosition: slice.endPosition - (slice.sizeBytes - valid.sizeBytes) }
}

/** Drops the cached reader positions and their read-aheads. Call it when the log is truncated, compacted or closed. */
export function forgetCursors({ reads }: LogState): void {
  for (const { ahead } of reads.cursors?.values() ?? []) ahead?.drop()
  reads.cursors = undefined
}

/**
 * Caches the position where this read ended, for the reader's next fetch.
 * @param last  the reader's previous position; undefined on its first read
 * @returns `slice`, with an extra entry in `bufferRefs` if the read uses a buffer pool. The caller releases that entry once the response is
 *   sent, which starts the read-ahead for a fast reader
 */
function remember(log: LogState, o: ReadBounds, slice: ColdSlice, segment: Segment, last: ReadCursor | undefined): ColdSlice {
  const { reads } = log
  const { nextOffset, endPosition, bufferRefs = [] } = slice
  const { clock } = log.shared.env
  // Do not prefetch after a batch larger than maxBytes: the next batch may exceed maxBytes too, and a prefetch reserves only that much.
  const isFast = last !== undefined && clock.now() - last.at < FAST_READER_MS && slice.sizeBytes <= o.maxBytes
  const cursor: ReadCursor = { segment, position: endPosition, at: clock.now(), ahead: undefined }
  reads.cursors ??= new Map()
  reads.cursors.get(nextOffset)?.ahead?.drop()
  reads.cursors.set(nextOffset, cursor)
  for (const [oldest, { ahead }] of reads.cursors) {
    if (reads.cursors.size <= MAX_CURSORS) break
    ahead?.drop()
    reads.cursors.delete(oldest)
  }
  if (o.memory === undefined) return slice
  const release = () => {
    if (reads.cursors?.get(nextOffset) !== cursor) return
    cursor.at = clock.now()
    if (isFast) cursor.ahead = readAhead(log, { ...o, offset: nextOffset, minOneBatch: false }, cursor)
  }
  return { ...slice, bufferRefs: [...bufferRefs, { release }] }
}

function readAhead(log: LogState, o: ReadBounds, { segment, position }: ReadCursor): ReadAhead | undefined {
  const isAtEnd = position >= segment.writtenBytes || o.offset >= o.endOffset || log.hotTail.holds(o.offset)
  if (isAtEnd) return undefined
  const { truncationCount } = segment
  return log.shared.readAheads.start(Math.min(o.maxBytes, segment.writtenBytes - position), async () => {
    const slice = await readVerified(log, segment, o, position)
    if (segment.truncationCount === truncationCount) return slice
    releaseAll(slice.bufferRefs ?? [])
    throw new DamagedLogError(`${segment.path} was truncated during the read`)
  })
}

/** Whether none of the batches that were read holds a record. Compaction can leave such empty batches. */
function isEmpty({ chunks }: LogSlice): boolean {
  for (const chunk of chunks) {
    for (let p = 0; p < chunk.length; p += batch.batchSize(chunk, p)) if (batch.recordCount(chunk, p) > 0) return false
  }
  return true
}

/** The last segment that starts at or before the offset. */
export function segmentAt(segments: readonly { readonly baseOffset: number }[], offset: number): number {
  let low = 0
  let high = segments.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (segments[middle]!.baseOffset <= offset) low = middle + 1
    else high = middle
  }
  return Math.max(0, low - 1)
}
