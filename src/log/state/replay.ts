// Rebuilds the producer state by replaying stored batches. Recovery and truncation need it at offsets that have no snapshot.

import * as batch from '../../protocol/batch.ts'
import { DamagedLogError, walkFile } from '../batches/walk.ts'
import { decodeProducers } from '../producers/producer-snapshot.ts'
import { type CompletedTransaction, ProducerState } from '../producers/producer-state.ts'
import type { Segment } from '../segments/segment.ts'
import type { LogState } from './state.ts'

export interface StoredProducers {
  /** The snapshot covers the records below this offset. */
  readonly offset: number
  readonly bytes: Buffer
}

/** Rebuilds the producer state of an open log as of `endOffset`, which must be a batch boundary. @throws DamagedLogError */
export async function producersAt(log: LogState, endOffset: number): Promise<ProducerState> {
  const stored = await log.directory.catalog.loadProducerState(endOffset)
  return rebuildProducers(log.segments, endOffset, stored === undefined ? [] : [stored])
}

/**
 * Rebuilds the producer state as of `endOffset`, a batch boundary: loads the newest usable snapshot, and replays the batches after it.
 * A snapshot from before the first segment is not usable. If it is at offset 50 and the first segment starts at 80, the batches 50-79
 * cannot be replayed, so their producers' next sequences would look out of order.
 * @param stored  snapshots, in ascending order of offset
 * @throws DamagedLogError
 */
export async function rebuildProducers(
  segments: readonly Segment[],
  endOffset: number,
  stored: readonly StoredProducers[],
): Promise<ProducerState> {
  const oldest = Math.min(segments[0]?.baseOffset ?? endOffset, endOffset)
  for (let i = stored.length - 1; i >= 0 && stored[i]!.offset >= oldest; i--) {
    const { offset, bytes } = stored[i]!
    const state = offset <= endOffset ? decodeProducers(bytes) : undefined
    if (state !== undefined) return replayFrom(state, segments, { startOffset: offset, endOffset })
  }
  return replayFrom(new ProducerState(), segments, { startOffset: 0, endOffset })
}

async function replayFrom(
  state: ProducerState,
  segments: readonly Segment[],
  range: { startOffset: number; endOffset: number },
): Promise<ProducerState> {
  for (const segment of segments) {
    if (segment.endOffset > range.startOffset && segment.baseOffset < range.endOffset) await replaySegment(segment, state, range)
  }
  return state
}

/**
 * Applies the segment's batches in `range` to the producer state.
 * @param ended  called for each transaction that ends in the range
 * @throws DamagedLogError
 */
export async function replaySegment(
  segment: Segment,
  state: ProducerState,
  range: { readonly startOffset: number; readonly endOffset: number },
  ended?: (transaction: CompletedTransaction) => void,
): Promise<void> {
  const from = range.startOffset <= segment.baseOffset ? 0 : (await segment.floor(range.startOffset)).position
  const walk = await segment.use(file =>
    walkFile(file, { from, to: segment.writtenBytes, whole: true }, (b, p) => {
      if (batch.baseOffset(b, p) >= range.endOffset) return false
      const transaction = batch.lastOffset(b, p) >= range.startOffset ? state.replay(b, p) : undefined
      if (transaction !== undefined) ended?.(transaction)
      return true
    }),
  )
  if (walk.fault !== undefined) throw new DamagedLogError(`${segment.path} is damaged at byte ${walk.position}: ${walk.fault}`)
}
