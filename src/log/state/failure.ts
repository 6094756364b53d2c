// A log that meets an error takes no more records. Its reason stays in `refusal`.

import { isFullDisk } from '../../env/env.ts'
import type { DamagedLogError } from '../batches/walk.ts'
import { stopWriter } from '../segments/write-queue.ts'
import type { LogState } from './state.ts'

/** A write or flush failed, or `meta` could not be written: the node stops. */
export function failLog(log: LogState, error: Error): void {
  if (log.phase !== 'open') return
  log.refusal ??= error
  stopWriter(log.writer, error)
  log.shared.fail(error)
}

/** Stored bytes are not what was written: nothing is appended after them. The node goes on. */
export function foundDamage(log: LogState, error: DamagedLogError): void {
  log.refusal ??= error
  log.listener.damaged(error)
}

/** Whether nothing will ever be written to the log again. After a full disk it may be. */
export function isStopped({ phase, refusal }: LogState): boolean {
  return phase === 'closed' || (refusal !== undefined && !isFullDisk(refusal))
}
