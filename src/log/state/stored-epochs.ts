// Changes of a log's leader epochs, written to `meta` as they happen.

import { progressed } from './ackable.ts'
import type { LeaderEpochs } from './epochs.ts'
import { failLog } from './failure.ts'
import type { LogState } from './state.ts'

/**
 * A batch of this epoch, or the epoch's beginning, comes at the log's end, or after a gap there. The log's first epoch begins at the log's
 * end even before a gap: compaction removed the records that were there, and their epochs are unknown.
 */
export function noteEpoch(log: LogState, epoch: number, baseOffset: number): void {
  const { latestEpoch } = log.epochs
  if (epoch <= latestEpoch) return
  const startOffset = latestEpoch < 0 ? log.logEndOffset : Math.max(baseOffset, log.logEndOffset)
  changeEpochs(log, epochs => epochs.assign(epoch, startOffset))
}

/** Settles when `meta` durably holds the present epochs, or a write of them failed: the node stops then. */
export function epochsStored({ epochWrites }: LogState): Promise<void> {
  return epochWrites.count === 0 || epochWrites.hasFailed
    ? Promise.resolve()
    : new Promise(resolve => void epochWrites.waiting.push(resolve))
}

export function changeEpochs(log: LogState, change: (epochs: LeaderEpochs) => void): void {
  const { epochs, epochWrites } = log
  const before = epochs.entries
  change(epochs)
  const after = epochs.entries
  if (before === after) return
  const kept = new Set(after.map(({ epoch }) => epoch))
  const removed = before.filter(({ epoch }) => !kept.has(epoch)).map(({ epoch }) => epoch)
  const put = after.filter(entry => !before.includes(entry))
  epochWrites.count++
  log.directory.durable.changeEpochs(put, removed).then(
    () => {
      if (--epochWrites.count > 0) return
      wake(log)
      progressed(log)
    },
    (error: Error) => {
      // The write stays counted, so that no record of its epoch is acknowledged.
      epochWrites.hasFailed = true
      failLog(log, error)
      wake(log)
    },
  )
}

function wake({ epochWrites }: LogState): void {
  for (const resolve of epochWrites.waiting.splice(0)) resolve()
}
