// Changes a log's leader epochs, and writes each change to the `meta` database at once.

import { progressed } from './ackable.ts'
import type { LeaderEpochs } from './epochs.ts'
import { failLog } from './failure.ts'
import type { LogState } from './state.ts'

/**
 * Records the start offset of `epoch`, if it is a new leader epoch. Example: the log ends at 10, and after a compaction gap the epoch's
 * first batch starts at 25. The epoch then starts at 25, or at 10 if the log has no earlier epoch that could cover the gap.
 */
export function noteEpoch(log: LogState, epoch: number, baseOffset: number): void {
  const { latestEpoch } = log.epochs
  if (epoch <= latestEpoch) return
  const startOffset = latestEpoch < 0 ? log.logEndOffset : Math.max(baseOffset, log.logEndOffset)
  changeEpochs(log, epochs => epochs.assign(epoch, startOffset))
}

/** Resolves when the current leader epochs are durable. It also resolves if their write fails, which stops the node. */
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
      // The failed write still counts as in progress. That blocks checkpoints, which must not cover records whose epoch is not durable.
      epochWrites.hasFailed = true
      failLog(log, error)
      wake(log)
    },
  )
}

function wake({ epochWrites }: LogState): void {
  for (const resolve of epochWrites.waiting.splice(0)) resolve()
}
