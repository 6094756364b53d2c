// A lock per log. Truncation, segment deletion, compaction's file swap and closing take it, so they never overlap. Appends do not take it.

import { DamagedLogError } from '../batches/walk.ts'
import { reached } from '../segments/write-queue.ts'
import { failLog, foundDamage } from './failure.ts'
import { type LogState, sizeOfLog } from './state.ts'

/**
 * Runs `work` under the log's lock. An error stops the node, because it may leave the log half changed. A DamagedLogError only marks the
 * log as damaged: it comes from a read, and reads happen before any change.
 */
export function runExclusive<T>(log: LogState, work: () => Promise<T>): Promise<T> {
  const result = log.exclusive.then(work)
  log.exclusive = result.catch((error: Error) => (error instanceof DamagedLogError ? foundDamage(log, error) : failLog(log, error)))
  return result
}

/** Like `runExclusive`, but first waits until all queued batches are written, or discarded because the disk is full. */
export async function runExclusiveAfterWrites<T>(log: LogState, work: () => Promise<T>): Promise<T> {
  if (log.refusal === undefined) await reached(log.writer, undefined)
  log.truncationCount++
  return runExclusive(log, async () => {
    log.bytesBeforeTruncation = sizeOfLog(log)
    try {
      return await work()
    } finally {
      log.bytesBeforeTruncation = 0
      log.truncationCount--
    }
  })
}
