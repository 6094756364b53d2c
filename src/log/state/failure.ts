// After an error, a log refuses further appends. `LogState.refusal` holds the error.

import { isFullDisk } from '../../env/env.ts'
import type { DamagedLogError } from '../batches/walk.ts'
import { stopWriter } from '../segments/write-queue.ts'
import type { LogState } from './state.ts'

/** Stops the log and the whole node, after a failed write or flush of a segment file or of the `meta` database. */
export function failLog(log: LogState, error: Error): void {
  if (log.phase !== 'open') return
  log.refusal ??= error
  stopWriter(log.writer, error)
  log.shared.fail(error)
}

/** Called when a read finds damaged bytes. This log refuses further appends, but the node keeps running. */
export function foundDamage(log: LogState, error: DamagedLogError): void {
  log.refusal ??= error
  log.listener.damaged(error)
}

/** Whether the log is closed or has failed permanently. A full disk does not count, because appends can resume. */
export function isStopped({ phase, refusal }: LogState): boolean {
  return phase === 'closed' || (refusal !== undefined && !isFullDisk(refusal))
}
