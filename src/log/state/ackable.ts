// Decides up to which offset a log's records may be acknowledged: the flushed offset with flush.messages = 1, otherwise the written offset.
//
// Before the first unflushed record is acknowledged, the flag `loose` is synced to the `meta` database. After a power cut, only this flag
// shows that acknowledged records may be missing.
//
// Example: the flushed offset is 10, the written offset is 15, and flush.messages is 1000. The ackable offset is 10 until the flag is
// durable, and then 15. If flush.messages now changes to 1, the flag is cleared once the flushed offset reaches 15.

import type { LogConfig } from '../config.ts'
import { failLog } from './failure.ts'
import type { LogState } from './state.ts'

/** Records below this offset are flushed, and survive a crash. */
export function flushedOffset({ writer, gapBarrier }: LogState): number {
  return Math.min(writer.flushedOffset, gapBarrier)
}

/** Records below this offset may be acknowledged. */
export function ackableOffset(log: LogState): number {
  return acknowledgesUnflushed(log) ? Math.min(log.writer.writtenOffset, log.gapBarrier) : flushedOffset(log)
}

export function acknowledgesUnflushed({ loose }: LogState): boolean {
  return loose.isWanted && loose.isDurable
}

/** Stores due checkpoints and notifies the log's owner. Call it whenever the written, flushed or ackable offset may have moved. */
export function progressed(log: LogState): void {
  const offset = flushedOffset(log)
  // A checkpoint must wait until the leader epochs are durable, because recovery does not rescan the records below it.
  if (log.epochWrites.count === 0) log.checkpoints.flushed(offset)
  unmarkLoose(log)
  if (log.nextReached !== undefined) void log.shared.reachedEpochs.store(log, log.nextReached)
  log.listener.progressed()
}

export function configureFlush({ loose, writer }: LogState, { flushMessages }: LogConfig): void {
  const isWanted = flushMessages !== 1
  if (loose.isWanted && !isWanted) loose.acknowledgedTo = writer.writtenOffset
  loose.isWanted = isWanted
}

/** With flush.messages > 1, stores the flag `loose`, which says that a crash may lose acknowledged records. Called on each append. */
export function markLoose(log: LogState): void {
  const { loose } = log
  if (!loose.isWanted || loose.isMarked) return
  loose.isMarked = true
  log.directory.durable.setMark('loose', true).then(
    () => {
      if (!loose.isMarked) return
      loose.isDurable = true
      progressed(log)
    },
    (error: Error) => failLog(log, error),
  )
}

/** Clears the flag `loose`, unless acknowledged records may still be unflushed. */
export function unmarkLoose(log: LogState): void {
  const { loose } = log
  if (loose.isWanted || !loose.isMarked || flushedOffset(log) < loose.acknowledgedTo) return
  loose.isMarked = loose.isDurable = false
  log.directory.durable.setMark('loose', false).catch((error: Error) => failLog(log, error))
}

/**
 * Called when a follower's next batch starts above its log end offset, because the leader's log is compacted. Recovery treats an offset gap
 * as damage unless the flag `gaps` is stored. So if the log ends at 10 and the batch starts at 25, the ackable offset stops at 10 until the
 * flag is durable.
 */
export function noteGap(log: LogState): void {
  if (log.hasGaps) return
  log.hasGaps = true
  log.gapBarrier = log.logEndOffset
  log.directory.durable.setMark('gaps', true).then(
    () => {
      log.gapBarrier = Number.POSITIVE_INFINITY
      progressed(log)
    },
    (error: Error) => failLog(log, error),
  )
}

/** Stores the flag `gaps` before compaction removes records, so that recovery does not treat the missing offsets as damage. */
export async function allowGaps(log: LogState): Promise<void> {
  if (!log.hasGaps) await log.directory.durable.setMark('gaps', true)
  log.hasGaps = true
}
