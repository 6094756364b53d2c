// Cuts, deletions, the swap of compacted files and the close of one log run one after another.

import { DamagedLogError } from '../batches/walk.ts'
import { reached } from '../segments/write-queue.ts'
import { failLog, foundDamage } from './failure.ts'
import { type LogState, sizeOfLog } from './state.ts'

/**
 * Runs the work after the one before. An error in it leaves the log half changed, so the node stops. A DamagedLogError does not stop it:
 * stored bytes are read before anything is changed.
 */
export function runExclusive<T>(log: LogState, work: () => Promise<T>): Promise<T> {
  const result = log.exclusive.then(work)
  log.exclusive = result.catch((error: Error) => (error instanceof DamagedLogError ? foundDamage(log, error) : failLog(log, error)))
  return result
}

/** As `runExclusive`, once everything that was appended is written. Records that a full disk gave up are cut off before the work begins. */
export async function runExclusiveAfterWrites<T>(log: LogState, work: () => Promise<T>): Promise<T> {
  if (log.refusal === undefined) await reached(log.writer, undefined)
  return runExclusive(log, async () => {
    log.bytesBeforeTruncation = sizeOfLog(log)
    try {
      return await work()
    } finally {
      log.bytesBeforeTruncation = 0
    }
  })
}
