// When a segment is closed and the next one begins. Facts: Kafka's LogSegment.shouldRoll; times are those of the records.

import * as batch from '../../protocol/batch.ts'
import type { LogConfig } from '../config.ts'
import { encodeProducers } from '../producers/producer-snapshot.ts'
import type { Segment } from '../segments/segment.ts'
import { flushedOffset } from '../state/ackable.ts'
import type { LogState } from '../state/state.ts'

/** Whether this batch needs a new segment after the active one. */
export function mustRoll(log: LogState, active: Segment, b: Buffer): boolean {
  const { config } = log
  if (active.sizeBytes === 0) return false
  if (active.sizeBytes + b.length > segmentBytesOf(log)) return true
  const timestamp = batch.maxTimestamp(b, 0)
  const isDated = timestamp >= 0 && active.firstTimestamp >= 0
  if (isDated && timestamp - active.firstTimestamp > longestMs(config) - active.jitterMs) return true
  return !active.canHold(batch.lastOffset(b, 0))
}

/** The size at which a segment is closed. A single batch may be larger than the limit of a disk budget. */
export function segmentBytesOf({ config, shared }: LogState): number {
  return Math.min(config.segmentBytes, shared.segmentLimit.bytes)
}

/** Compaction leaves the active segment alone, so max.compaction.lag.ms limits the segment's age too. */
function longestMs({ cleanupPolicy, segmentMs, maxCompactionLagMs }: LogConfig): number {
  return cleanupPolicy.includes('compact') ? Math.min(segmentMs, maxCompactionLagMs) : segmentMs
}

/**
 * Closes the active segment and begins the next one.
 * @param first  the first batch of the new segment. When the log begins within this batch, its base offset lies before the log's end
 */
export function rollSegment(log: LogState, first?: Buffer): Segment {
  const { segmentJitterMs } = log.config
  const jitterMs = segmentJitterMs > 0 ? log.shared.env.random.integer(Math.min(segmentJitterMs, 2 ** 32)) : 0
  const baseOffset = first === undefined ? log.logEndOffset : Math.min(log.logEndOffset, batch.baseOffset(first, 0))
  const closed = log.segments.at(-1)
  const segment = log.directory.segment(baseOffset, jitterMs)
  log.segments.push(segment)
  if (closed !== undefined) log.checkpoints.capture(segment, encodeProducers(log.producers), closed)
  return segment
}

/** Closes the active segment although no batch waits, so that it can be archived or compacted. Runs alone in the log. */
export function closeActive(log: LogState): void {
  rollSegment(log)
  log.checkpoints.flushed(flushedOffset(log))
}
