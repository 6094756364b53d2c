// A remote segment is read in blocks: runs of whole batches between two entries of its index. Block boundaries are the same for every
// reader, so readers can share cached blocks. This file does no I/O.

import * as batch from '../../protocol/batch.ts'
import { BATCH_HEADER_BYTES } from '../../protocol/batch.ts'
import { headerFault } from '../batches/walk.ts'
import type { BatchPosition, RemoteSegment } from './source.ts'

export interface BlockPlace {
  readonly position: number
  readonly sizeBytes: number
  readonly startOffset: number
  /** End of the block's offset range, exclusive. */
  readonly endOffset: number
}

type SegmentBounds = Pick<RemoteSegment, 'baseOffset' | 'endOffset' | 'sizeBytes'>

/**
 * Finds the block (the unit of download) that holds `offset`. The segment is split about every `blockBytes` bytes: each split is moved
 * forward to the next index entry, so that blocks hold whole batches.
 */
export function blockAt(segment: SegmentBounds, index: readonly BatchPosition[], o: { offset: number; blockBytes: number }): BlockPlace {
  const numberOf = (position: number) => Math.floor(position / o.blockBytes)
  const number = numberOf(index.findLast(({ offset }) => offset <= o.offset)?.position ?? 0)
  const first = number === 0 ? undefined : index.find(({ position }) => numberOf(position) === number)
  const next = index.find(({ position }) => numberOf(position) > number)
  const position = first?.position ?? 0
  return {
    position,
    sizeBytes: (next?.position ?? segment.sizeBytes) - position,
    startOffset: Math.max(segment.baseOffset, first?.offset ?? 0),
    endOffset: Math.min(segment.endOffset, next?.offset ?? segment.endOffset),
  }
}

/**
 * Verifies a block from the remote store, including leader epochs and offsets, which the batch checksum does not cover.
 * An offset gap alone is valid (compaction), and so is a batch outside the block's range. Both together indicate a damaged base offset.
 * Example: in a block for offsets 0-19, a flipped bit turns the batch 10-19 into 74-83.
 * @returns the batches within the block's offset range, or a description of the damage
 */
export function checkBlock(bytes: Buffer, place: BlockPlace, epochs: { epochAt(offset: number): number }): Buffer | string {
  if (bytes.length !== place.sizeBytes) return `read ${bytes.length} bytes at position ${place.position}, expected ${place.sizeBytes}`
  let [start, end] = [0, 0]
  let [firstOffset, nextOffset, offsetCount] = [Number.POSITIVE_INFINITY, 0, 0]
  for (let p = 0; p < bytes.length; p += batch.batchSize(bytes, p)) {
    const fault = batchFault(bytes, p, nextOffset)
    if (fault !== undefined) return `it has ${fault} at position ${place.position + p}`
    const baseOffset = batch.baseOffset(bytes, p)
    firstOffset = Math.min(firstOffset, baseOffset)
    nextOffset = batch.lastOffset(bytes, p) + 1
    if (nextOffset > place.endOffset) continue
    end = p + batch.batchSize(bytes, p)
    if (nextOffset <= place.startOffset) {
      start = end
      continue
    }
    offsetCount += nextOffset - Math.max(baseOffset, place.startOffset)
    const [epoch, expected] = [batch.leaderEpoch(bytes, p), epochs.epochAt(nextOffset - 1)]
    if (expected >= 0 && epoch !== expected) return `its batch at offset ${baseOffset} has leader epoch ${epoch}, expected ${expected}`
  }
  const hasOutside = firstOffset < place.startOffset || nextOffset > place.endOffset
  const hasGap = offsetCount < place.endOffset - place.startOffset
  return hasOutside && hasGap ? `it lacks offsets between ${place.startOffset} and ${place.endOffset}` : bytes.subarray(start, end)
}

function batchFault(bytes: Buffer, p: number, leastOffset: number): string | undefined {
  if (p + BATCH_HEADER_BYTES > bytes.length) return 'an incomplete batch'
  const fault = headerFault(bytes, p)
  if (fault !== undefined) return fault
  if (p + batch.batchSize(bytes, p) > bytes.length) return 'an incomplete batch'
  if (!batch.crcIsValid(bytes, p)) return 'a batch with a wrong checksum'
  return batch.baseOffset(bytes, p) < leastOffset ? `offset ${batch.baseOffset(bytes, p)} after ${leastOffset - 1}` : undefined
}
