// A log whose disk is full ends at its last written batch. It refuses appends until the disk has free space again; reads go on.

import { type EnvError, isFullDisk } from '../../env/env.ts'
import { findTruncationPoint } from '../segments/truncation-point.ts'
import { runExclusive } from '../state/exclusive.ts'
import { producersAt } from '../state/replay.ts'
import { type LogState, replaceProducers } from '../state/state.ts'
import { changeEpochs } from '../state/stored-epochs.ts'

/** @param cut  settles when the file ends at the last written batch */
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
    // After an orderly close the next open trusts the catalog: a power cut must not bring back a file that is not in it.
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

/** The disk has free space again: the log takes records as soon as its unwritten end is cut off. */
export function resume(log: LogState): void {
  void runExclusive(log, async () => {
    if (isFullDisk(log.refusal)) log.refusal = undefined
    log.checkpoints.resume(log.segments)
  })
}
