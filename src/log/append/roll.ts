// Decides when to roll a new segment, like Kafka's LogSegment.shouldRoll. A segment's age is measured by record timestamps.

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

/** The size at which a segment rolls: segment.bytes, or less if the node's disk budget caps it. A single batch may exceed that cap. */
export function segmentBytesOf({ config, shared }: LogState): number {
  return Math.min(config.segmentBytes, shared.segmentLimit.bytes)
}

/** The age at which the active segment rolls. Only closed segments are compacted, so max.compaction.lag.ms limits this age too. */
function longestMs({ cleanupPolicy, segmentMs, maxCompactionLagMs }: LogConfig): number {
  return cleanupPolicy.includes('compact') ? Math.min(segmentMs, maxCompactionLagMs) : segmentMs
}

/**
 * Closes the active segment and starts a new one.
 * @param first  the new segment's first batch. If an empty follower starts at offset 7 and gets the batch 5-9, the base offset is 5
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

/** Rolls the active segment without an append, so that it can be archived or compacted. The caller holds the log's lock. */
export function closeActive(log: LogState): void {
  rollSegment(log)
  log.checkpoints.flushed(flushedOffset(log))
}
