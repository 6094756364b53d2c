// A log loses its oldest records: its start offset moves, and segments beyond the retention limits are deleted.
// Facts: as in Kafka's UnifiedLog.deleteOldSegments whole segments are deleted, oldest first, and never beyond the high watermark. That
// includes the active segment, which is closed first. Age is measured by record timestamps, so a record with a future timestamp keeps its
// segment. We differ from Kafka: a segment without any timestamp does not expire by time. Kafka takes the file's modification time.
// For local retention alone, a segment with a timestamp in the future or without any is as old as its file (KAFKA-20609).

import { EnvError } from '../env/env.ts'
import { assert } from '../util/assert.ts'
import { rollSegment } from './append/roll.ts'
import { flush } from './append/writer.ts'
import type { LogStart } from './directory/durable-state.ts'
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

/** Runs alone in the log, as do the functions below. @param offset  at most the written offset */
export async function moveStart(log: LogState, offset: number): Promise<void> {
  if (offset <= log.logStartOffset) return
  const { writtenOffset } = log.writer
  assert(offset <= writtenOffset, `the new log start offset ${offset} is above the written offset ${writtenOffset}`)
  await flush(log, offset)
  await setStart(log, { logStartOffset: offset, localStartOffset: Math.max(offset, log.localStartOffset) })
  changeEpochs(log, epochs => epochs.truncateFromStart(offset))
  log.producers.replicatedUpTo(offset)
}

async function setStart(log: LogState, start: LogStart): Promise<void> {
  await log.directory.durable.setStart(start)
  log.logStartOffset = start.logStartOffset
  log.localStartOffset = start.localStartOffset
}

/**
 * Forgets expired producers and deletes segments beyond the retention limits.
 * @param o.remote  the records before the local start, oldest first
 * @returns how many segments, remote ones included
 */
export async function deleteExpired(
  log: LogState,
  { highWatermark, nowMs, remote }: { readonly highWatermark: number; readonly nowMs: number; readonly remote: readonly RetainedSegment[] },
): Promise<number> {
  forgetExpiredProducers(log, nowMs)
  const count = expiredCount([...remote, ...log.segments], { ...log.config, ...boundsOf(log, highWatermark), nowMs })
  if (count > remote.length) await deleteOldest(log, count - remote.length, offset => moveStart(log, offset))
  else if (count > 0) await moveStart(log, remote[count - 1]!.endOffset)
  return count
}

export function forgetExpiredProducers(log: LogState, nowMs: number): void {
  if (log.refusal === undefined) log.producers.removeExpired({ now: nowMs, expirationMs: log.config.producerIdExpirationMs })
  log.shared.producers.note(log.producers)
}

/** Deletes the segments whose records are all below the log start. Age and size do not count. @returns how many segments */
export function deleteBelowStart(log: LogState, highWatermark: number): Promise<number> {
  const count = expiredCount(log.segments, { ...NO_LIMITS, ...boundsOf(log, highWatermark) })
  return deleteOldest(log, count, offset => moveStart(log, offset))
}

/**
 * Deletes the segments that end at or before `endOffset` from the disk. The log start stays, so their records are remote from now on.
 * @returns how many segments
 */
export function deleteLocalCopies(log: LogState, endOffset: number): Promise<number> {
  const count = expiredCount(log.segments, { ...NO_LIMITS, ...boundsOf(log, endOffset), logStartOffset: endOffset })
  return deleteOldest(log, count, offset =>
    setStart(log, { logStartOffset: log.logStartOffset, localStartOffset: Math.max(offset, log.localStartOffset) }),
  )
}

/** The segments on the disk as local retention sees them. The file's time replaces a timestamp that is missing or lies in the future. */
export async function datedByFiles(log: LogState, o: Pick<RetentionRule, 'nowMs' | 'retentionMs'>): Promise<readonly RetainedSegment[]> {
  const times = new Map<RetainedSegment, number>()
  for (const segment of o.retentionMs < 0 ? [] : [...log.segments]) {
    if (segment.writtenBytes > 0 && (segment.maxTimestamp < 0 || segment.maxTimestamp > o.nowMs))
      times.set(segment, (await fileTime(log, segment.path)) ?? segment.maxTimestamp)
    if (o.nowMs - (times.get(segment) ?? segment.maxTimestamp) <= o.retentionMs) break
  }
  return log.segments.map(segment => {
    const { baseOffset, endOffset, sizeBytes, maxTimestamp } = segment
    return { baseOffset, endOffset, sizeBytes, maxTimestamp: times.get(segment) ?? maxTimestamp }
  })
}

/** Undefined if the disk does not tell it. The next run asks again. */
async function fileTime({ directory }: LogState, path: string): Promise<number | undefined> {
  try {
    return await directory.disk.writtenAt?.(path)
  } catch (error) {
    if (error instanceof EnvError) return undefined
    throw error
  }
}

const NO_LIMITS = { nowMs: 0, retentionMs: -1, retentionBytes: -1, cleanupPolicy: [] } as const

/** A follower may know a high watermark beyond its written end. Records after that end may still be given up. */
function boundsOf({ logStartOffset, writer }: LogState, highWatermark: number): Pick<RetentionRule, 'logStartOffset' | 'highWatermark'> {
  return { logStartOffset, highWatermark: Math.min(highWatermark, writer.writtenOffset) }
}

/** @param startAt  durably notes the offset of the first segment that stays */
async function deleteOldest(log: LogState, count: number, startAt: (offset: number) => Promise<void>): Promise<number> {
  const { shared, directory, checkpoints } = log
  if (count === 0) return 0
  if (count === log.segments.length) rollSegment(log)
  const expired = log.segments.slice(0, count)
  const startOffset = log.segments[count]!.baseOffset
  await flush(log, expired[count - 1]!.endOffset)
  await startAt(startOffset)
  log.segments = log.segments.filter(segment => !expired.includes(segment))
  const { logStartOffset, localStartOffset } = log
  if (logStartOffset === localStartOffset) shared.env.logger.log('info', 'deleted segments', { ...directory.name, count, logStartOffset })
  else shared.env.logger.log('info', 'deleted segments that have a remote copy', { ...directory.name, count, localStartOffset })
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
