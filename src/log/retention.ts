// Retention: advances the log start offset, and deletes segments that exceed the retention limits.
// As in Kafka's UnifiedLog.deleteOldSegments, whole segments are deleted, oldest first, and never beyond the high watermark. An expired
// active segment is rolled first. Age is measured by record timestamps, so a record with a future timestamp keeps its segment.
// We differ from Kafka: a segment without any timestamp does not expire by time, while Kafka uses the file's modification time.
// Only local retention uses that time, for segments whose timestamp is missing or in the future (KAFKA-20609).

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
  /** The largest record timestamp in the segment; -1 if no record has a timestamp. */
  readonly maxTimestamp: number
}

export interface RetentionRule {
  readonly logStartOffset: number
  readonly highWatermark: number
  readonly nowMs: number
  /** For both retentionMs and retentionBytes, -1 means no limit. */
  readonly retentionMs: number
  readonly retentionBytes: number
  readonly cleanupPolicy: readonly ('delete' | 'compact')[]
}

/** Advances the log start offset, at most to the written offset. The caller holds the log's lock, as for all deletions in this file. */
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
 * @param o.remote  the remote segments, oldest first
 * @returns the number of deleted segments, remote ones included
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

/** Deletes the segments whose records are all below the log start. Age and size do not count. @returns the number of deleted segments */
export function deleteBelowStart(log: LogState, highWatermark: number): Promise<number> {
  const count = expiredCount(log.segments, { ...NO_LIMITS, ...boundsOf(log, highWatermark) })
  return deleteOldest(log, count, offset => moveStart(log, offset))
}

/**
 * Deletes the segments that end at or before `endOffset` from the disk. The log start stays, so their records are remote from now on.
 * @returns the number of deleted segments
 */
export function deleteLocalCopies(log: LogState, endOffset: number): Promise<number> {
  const count = expiredCount(log.segments, { ...NO_LIMITS, ...boundsOf(log, endOffset), logStartOffset: endOffset })
  return deleteOldest(log, count, offset =>
    setStart(log, { logStartOffset: log.logStartOffset, localStartOffset: Math.max(offset, log.localStartOffset) }),
  )
}

/** Returns the local segments for local retention. A missing or future timestamp is replaced by the file's modification time. */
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

/** The file's modification time; undefined if it cannot be read. The next retention run tries again. */
async function fileTime({ directory }: LogState, path: string): Promise<number | undefined> {
  try {
    return await directory.disk.writtenAt?.(path)
  } catch (error) {
    if (error instanceof EnvError) return undefined
    throw error
  }
}

const NO_LIMITS = { nowMs: 0, retentionMs: -1, retentionBytes: -1, cleanupPolicy: [] } as const

/** Caps the high watermark at the written offset. On a follower it can be higher, but a full disk may still discard unwritten records. */
function boundsOf({ logStartOffset, writer }: LogState, highWatermark: number): Pick<RetentionRule, 'logStartOffset' | 'highWatermark'> {
  return { logStartOffset, highWatermark: Math.min(highWatermark, writer.writtenOffset) }
}

/** Deletes the oldest `count` segments. @param startAt  durably stores the new start offset, before any file is deleted */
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

/** Counts the oldest segments that retention may delete. An empty segment is never deleted. */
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
