// A log loses its oldest records: its start offset moves, and segments beyond the retention limits are deleted.
// Facts: as in Kafka's UnifiedLog.deleteOldSegments whole segments are deleted, oldest first, and never beyond the high watermark. That
// includes the active segment, which is closed first. Age is measured by record timestamps, so a record with a future timestamp keeps its
// segment. We differ from Kafka: a segment without any timestamp does not expire by time. Kafka takes the file's modification time.

import { assert } from '../util/assert.ts'
import { rollSegment } from './append/roll.ts'
import { flush } from './append/writer.ts'
import { flushedOffset } from './state/ackable.ts'
import type { LogState } from './state/state.ts'
import { changeEpochs, epochsStored } from './state/stored-epochs.ts'

export interface RetainedSegment {
  readonly baseOffset: number
  /** Base offset of the next segment; for the last one the log's end. */
  readonly endOffset: number
  readonly sizeBytes: number
  /** -1 when no record has one. */
  readonly maxTimestamp: number
}

export interface RetentionRule {
  readonly logStartOffset: number
  readonly highWatermark: number
  readonly nowMs: number
  /** -1: no limit. */
  readonly retentionMs: number
  readonly retentionBytes: number
  readonly cleanupPolicy: readonly ('delete' | 'compact')[]
}

/** Runs alone in the log, as does `deleteExpired`. @param offset  at most the written offset */
export async function moveStart(log: LogState, offset: number): Promise<void> {
  if (offset <= log.logStartOffset) return
  const { writtenOffset } = log.writer
  assert(offset <= writtenOffset, `log start ${offset}, written is up to ${writtenOffset}`)
  await flush(log, offset)
  await log.home.durable.setLogStartOffset(offset)
  log.logStartOffset = offset
  changeEpochs(log, epochs => epochs.truncateFromStart(offset))
  log.producers.replicatedUpTo(offset)
}

/** Forgets expired producers and deletes segments beyond the retention limits. @returns how many segments */
export function deleteExpired(log: LogState, highWatermark: number, nowMs: number): Promise<number> {
  const { world, config } = log
  if (log.refusal === undefined) log.producers.removeExpired({ now: nowMs, expirationMs: config.producerIdExpirationMs })
  world.producers.note(log.producers)
  return deleteOldest(log, highWatermark, { ...config, nowMs })
}

/** Deletes the segments whose records are all below the log start. Age and size do not count. @returns how many segments */
export function deleteBelowStart(log: LogState, highWatermark: number): Promise<number> {
  return deleteOldest(log, highWatermark, { nowMs: 0, retentionMs: -1, retentionBytes: -1, cleanupPolicy: log.config.cleanupPolicy })
}

async function deleteOldest(
  log: LogState,
  highWatermark: number,
  limits: Omit<RetentionRule, 'logStartOffset' | 'highWatermark'>,
): Promise<number> {
  const { world, home, checkpoints } = log
  // A follower may know a high watermark beyond its written end. Records after that end may still be given up.
  const agreedOffset = Math.min(highWatermark, log.writer.writtenOffset)
  const count = expiredCount(log.segments, { ...limits, logStartOffset: log.logStartOffset, highWatermark: agreedOffset })
  if (count === 0) return 0
  if (count === log.segments.length) rollSegment(log)
  const expired = log.segments.slice(0, count)
  const startOffset = log.segments[count]!.baseOffset
  await flush(log, expired[count - 1]!.endOffset)
  await moveStart(log, startOffset)
  log.segments = log.segments.filter(segment => !expired.includes(segment))
  world.env.logger.log('info', 'deleted segments', { ...home.name, count, logStartOffset: log.logStartOffset })
  await epochsStored(log)
  checkpoints.flushed(flushedOffset(log))
  await checkpoints.removeSegments(expired)
  for (const segment of expired) await segment.remove()
  return count
}

/** How many of the segments, from the oldest on, are to be deleted. An empty segment never is. */
export function expiredCount(segments: readonly RetainedSegment[], rule: RetentionRule): number {
  const mayExpire = rule.cleanupPolicy.includes('delete')
  let excessBytes = mayExpire && rule.retentionBytes >= 0 ? segments.reduce((sum, s) => sum + s.sizeBytes, 0) - rule.retentionBytes : -1
  let count = 0
  for (const segment of segments) {
    if (segment.sizeBytes === 0 || segment.endOffset > rule.highWatermark) break
    const isOld = mayExpire && rule.retentionMs >= 0 && segment.maxTimestamp >= 0 && rule.nowMs - segment.maxTimestamp > rule.retentionMs
    const isExcess = excessBytes >= segment.sizeBytes
    const isBelowStart = segment.endOffset <= rule.logStartOffset
    if (!isOld && !isExcess && !isBelowStart) break
    excessBytes -= segment.sizeBytes
    count++
  }
  return count
}
