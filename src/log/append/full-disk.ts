// When the disk is full, a log discards its unwritten batches, and refuses appends until there is free space again. Reads continue.
// Example: the written offset is 10, the log end offset is 15, and the next write fails with ENOSPC. Offsets 10-14 were never acknowledged.
// The log end offset and the producer state go back to 10, so that a retry is appended and not mistaken for a duplicate.

import { type EnvError, isFullDisk } from '../../env/env.ts'
import { findTruncationPoint } from '../segments/truncation-point.ts'
import { runExclusive } from '../state/exclusive.ts'
import { producersAt } from '../state/replay.ts'
import { type LogState, replaceProducers } from '../state/state.ts'
import { changeEpochs } from '../state/stored-epochs.ts'

/** Rolls the log back to its written offset. @param truncated  resolves when the partial write has been removed from the file */
export function discardUnwritten(log: LogState, error: EnvError, truncated: Promise<void>): void {
  const { shared, directory, checkpoints } = log
  log.refusal = error
  shared.env.logger.log('error', 'refused produce: the disk is full', { ...directory.name, error })
  const endOffset = log.writer.writtenOffset
  log.logEndOffset = endOffset
  const unwritten = log.segments.filter(segment => segment.writtenBytes === 0)
  checkpoints.drop(unwritten)
  log.segments = log.segments.filter(segment => segment.writtenBytes > 0)
  changeEpochs(log, epochs => epochs.truncateFromEnd(endOffset + 1))
  runExclusive(log, async () => {
    await truncated
    const hasFiles = unwritten.some(segment => segment.exists)
    for (const segment of unwritten) await segment.remove()
    // Make the deletions durable. After a clean shutdown recovery does not list the folder, and could miss a file that reappeared.
    if (hasFiles) await directory.disk.syncDirectory(directory.path)
    const active = log.segments.at(-1)
    if (active !== undefined) {
      active.forgetUnwritten(log.logEndOffset)
      active.truncate(await findTruncationPoint(active, log.logEndOffset))
    }
    replaceProducers(log, await producersAt(log, log.logEndOffset))
  }).catch(() => {})
  log.listener.progressed()
}

/** Accepts appends again after a full disk, as soon as `discardUnwritten` has finished its rollback. */
export function resume(log: LogState): void {
  void runExclusive(log, async () => {
    if (isFullDisk(log.refusal)) log.refusal = undefined
    log.checkpoints.resume(log.segments)
  })
}
