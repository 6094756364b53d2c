// Finds offsets by timestamp in remote segments, as ../reading/time-lookup.ts does in local ones. Segments and index entries whose largest
// timestamp is too small are skipped, so a lookup usually downloads only one segment's index and one block of batches.

import * as batch from '../../protocol/batch.ts'
import { firstInBatch, type OffsetRange, type TimestampedOffset, walkTimestamps } from '../reading/time-lookup.ts'
import type { RemoteLog } from './remote-log.ts'
import type { RemoteSegment } from './source.ts'

/** Finds the first remote record in the range whose timestamp is at least `timestamp`. @throws KafkaError KAFKA_STORAGE_ERROR */
export async function firstAtOrAfter(remote: RemoteLog, timestamp: number, range: OffsetRange): Promise<TimestampedOffset | undefined> {
  for (const { segment, within } of partsOf(remote, range)) {
    if (segment.maxTimestamp < timestamp) continue
    const { index } = await remote.describe(segment)
    const hint = index.findLast(({ maxTimestampBefore }) => maxTimestampBefore < timestamp)?.offset ?? 0
    for await (const bytes of batchesIn(remote, { ...within, startOffset: Math.max(hint, within.startOffset) })) {
      const found = batch.maxTimestamp(bytes, 0) < timestamp ? undefined : firstInBatch(bytes, timestamp, within)
      if (found !== undefined) return found
    }
  }
  return undefined
}

/** Finds the largest timestamp of the remote records in the range. Segments whose timestamps are all below `least` are skipped. */
export async function maxTimestampWithin(remote: RemoteLog, range: OffsetRange, least: number): Promise<number> {
  let max = -1
  for (const { segment, within } of [...partsOf(remote, range)].sort((a, b) => b.segment.maxTimestamp - a.segment.maxTimestamp)) {
    if (segment.maxTimestamp < Math.max(least, max + 1)) break
    // A segment that is entirely within the range need not be read: its largest timestamp is known.
    if (within.startOffset === segment.baseOffset && within.endOffset === segment.endOffset) return segment.maxTimestamp
    for await (const bytes of batchesIn(remote, within)) {
      if (batch.maxTimestamp(bytes, 0) <= max) continue
      if (batch.baseOffset(bytes, 0) >= within.startOffset) max = batch.maxTimestamp(bytes, 0)
      else max = Math.max(max, maxTimestampFrom(bytes, within.startOffset))
    }
  }
  return max
}

function maxTimestampFrom(bytes: Buffer, startOffset: number): number {
  let max = -1
  walkTimestamps(bytes, (offset, timestamp) => {
    if (offset >= startOffset) max = Math.max(max, timestamp)
    return true
  })
  return max
}

/** Splits the range by remote segment. @throws KafkaError KAFKA_STORAGE_ERROR if no known segment covers a part of the range */
function* partsOf(remote: RemoteLog, range: OffsetRange): Generator<{ segment: RemoteSegment; within: OffsetRange }> {
  const { segments } = remote
  for (let at = 0, startOffset = range.startOffset; startOffset < range.endOffset; at++) {
    const next = segments[at]
    if (next !== undefined && next.endOffset <= startOffset) continue
    const segment = next !== undefined && next.baseOffset <= startOffset ? next : remote.segmentAt(startOffset)
    yield { segment, within: { startOffset, endOffset: Math.min(segment.endOffset, range.endOffset) } }
    startOffset = segment.endOffset
  }
}

async function* batchesIn(remote: RemoteLog, { startOffset, endOffset }: OffsetRange): AsyncGenerator<Buffer> {
  for (let offset = startOffset; offset < endOffset;) {
    const block = await remote.visit(offset)
    const { bytes } = block
    for (let p = 0; p < bytes.length && batch.baseOffset(bytes, p) < endOffset; p += batch.batchSize(bytes, p)) {
      if (batch.lastOffset(bytes, p) >= offset) yield bytes.subarray(p, p + batch.batchSize(bytes, p))
    }
    offset = block.endOffset
  }
}
