// Finds the file position at which a segment is truncated. It is always a batch boundary.

import * as batch from '../../protocol/batch.ts'
import { walkSegment } from './read-segment.ts'
import type { Segment } from './segment.ts'

export interface TruncationPoint {
  readonly position: number
  /** The segment's end offset after the truncation; its base offset if no batch survives. */
  readonly endOffset: number
  /** The largest timestamp of the segment's batches that survive the truncation. */
  readonly maxTimestamp: number
}

/**
 * Truncation removes the whole batch that holds `offset`, and all later batches. With batches 0-4 and 5-9, truncating to offset 7 gives the
 * end offset 5. Loads the segment's index.
 * @throws DamagedLogError
 */
export async function findTruncationPoint(segment: Segment, offset: number): Promise<TruncationPoint> {
  await segment.completeIndex()
  const hint = await segment.floor(offset)
  let { position, maxTimestampBefore: maxTimestamp } = hint
  let endOffset = segment.baseOffset + hint.relativeOffset
  await walkSegment(segment, hint.position, (b, p, at) => {
    if (at === 0) [endOffset, maxTimestamp] = [segment.baseOffset, -1]
    position = at
    if (batch.lastOffset(b, p) >= offset) return false
    maxTimestamp = Math.max(maxTimestamp, batch.maxTimestamp(b, p))
    endOffset = batch.lastOffset(b, p) + 1
    position = at + batch.batchSize(b, p)
    return true
  })
  return { position, endOffset, maxTimestamp }
}
