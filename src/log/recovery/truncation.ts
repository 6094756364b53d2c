// Removes records at a log's end: those that the leader does not have (KIP-101), or all of them when the leader has nothing so old any
// more. Each function runs alone in the log, and nothing may be appended meanwhile. Recovery finishes a cut that a crash interrupted.

import { type EnvError, isFullDisk } from '../../env/env.ts'
import { flushFile } from '../../env/files.ts'
import { assert } from '../../util/assert.ts'
import { flush } from '../append/writer.ts'
import type { LogStart } from '../directory/durable-state.ts'
import { decodeProducers, encodeProducers } from '../producers/producer-snapshot.ts'
import { ProducerState } from '../producers/producer-state.ts'
import { forgetCursors, segmentAt } from '../reading/cold-reader.ts'
import type { Segment } from '../segments/segment.ts'
import { findTruncationPoint } from '../segments/truncation-point.ts'
import { reached, truncateWriter } from '../segments/write-queue.ts'
import type { EpochEntry } from '../state/epochs.ts'
import { producersAt } from '../state/replay.ts'
import { type LogState, replaceProducers } from '../state/state.ts'
import { changeEpochs, epochsStored } from '../state/stored-epochs.ts'

/**
 * The log ends at `upTo`, or before the batch that holds it. It becomes empty when compaction removed records below `upTo` in favour of
 * newer ones that are cut off now (after an unclean election): no replica ever had such a log, so all of it is fetched again.
 */
export async function truncateLog(log: LogState, upTo: number): Promise<void> {
  const { directory, checkpoints, localStartOffset } = log
  const offset = truncationOffset(log, upTo)
  if (offset >= log.logEndOffset) {
    // An epoch that begins at the end has no records. If the leader does not know this epoch, asking about it again would never lead
    // further.
    changeEpochs(log, epochs => epochs.truncateFromEnd(log.logEndOffset))
    return epochsStored(log)
  }
  const { segments } = log
  await drainWrites(log)
  const at = segmentAt(segments, offset)
  const segment = segments[at]!
  const point = await findTruncationPoint(segment, offset)
  const producers = await producersAt(log, point.endOffset)
  // The log is empty when all records that stay lie below its start.
  const endOffset = Math.max(point.endOffset, localStartOffset)
  const kept = point.endOffset < endOffset ? [] : segments.slice(0, point.position > 0 ? at + 1 : at)
  const removed = segments.slice(kept.length).reverse()
  const isPartlyKept = kept.at(-1) === segment
  if (isPartlyKept) segment.truncate(point)
  resetState(log, { segments: kept, logEndOffset: endOffset, producers })
  await checkpoints.truncate(isPartlyKept ? segment : directory.segment(endOffset), {
    kept,
    removed,
    producerState: encodeProducers(producers),
  })
  for (const gone of removed) await gone.remove()
  if (removed.length > 0) await directory.disk.syncDirectory(directory.path)
  if (isPartlyKept) {
    await segment.use(async file => {
      await file.truncate(point.position)
      await flushFile(file)
    })
  }
  // Last, because a crash before this point brings back records that need their epochs. Durable before the next append, because recovery
  // compares batches with it.
  changeEpochs(log, epochs => epochs.truncateFromEnd(endOffset))
  await epochsStored(log)
}

/**
 * Copies the records that `truncateLog` would remove into a folder of their own. The log itself stays as it is.
 * @returns the folder, which only an operator deletes; or the error of a full disk, and nothing is kept
 */
export async function setAsideTail(log: LogState, upTo: number): Promise<string | EnvError> {
  const { directory, segments } = log
  await drainWrites(log)
  const offset = truncationOffset(log, upTo)
  const at = segmentAt(segments, offset)
  const { position } = await findTruncationPoint(segments[at]!, offset)
  try {
    return await directory.setAside.copyEnd(directory.folderName, segments.slice(at), position)
  } catch (error) {
    if (isFullDisk(error)) return error
    throw error
  }
}

/** Moves all segments into this folder of `set-aside`, the last one first. The log is then empty, and begins at offset 0. */
export async function setAsideLog(log: LogState, to: string): Promise<void> {
  const { directory, segments } = log
  await drainWrites(log)
  for (const segment of segments.toReversed()) {
    await segment.close()
    await directory.setAside.moveFile(segment.path, to)
  }
  await directory.setAside.finish(to)
  directory.logger.log('warn', 'set aside a log that lacks its beginning, to fetch all of it again', { ...directory.name, to })
  await emptyLog(log, log.logEndOffset)
  await emptyLog(log, 0)
}

/** The log becomes empty and begins at `offset`: after its end, or, when it holds no records, also before it. */
export async function emptyLog(log: LogState, offset: number): Promise<void> {
  const { directory, checkpoints, segments, localStartOffset, logEndOffset } = log
  const goesBack = offset < logEndOffset
  assert(!goesBack || localStartOffset === logEndOffset, `cannot restart the log at ${offset}: it has records up to ${logEndOffset}`)
  await drainWrites(log)
  // First: files that a crash leaves behind then lie below the log start, and the next open deletes them.
  if (!goesBack) await directory.durable.setLogStartOffset(offset)
  log.logStartOffset = log.localStartOffset = offset
  resetState(log, { segments: [], logEndOffset: offset, producers: new ProducerState() })
  checkpoints.drop([...segments].reverse())
  changeEpochs(log, epochs => epochs.clear())
  await epochsStored(log)
  await removeFiles(log, segments)
  await checkpoints.reset()
  if (goesBack) await directory.durable.setLogStartOffset(offset)
}

async function removeFiles({ directory, checkpoints }: LogState, segments: readonly Segment[]): Promise<void> {
  if (segments.length === 0) return
  await checkpoints.removeSegments(segments)
  for (const gone of segments.toReversed()) await gone.remove()
  await directory.disk.syncDirectory(directory.path)
}

/** Where a log begins, and what it must know of the records before its local start. */
export interface LocalStart extends LogStart {
  /** The epochs of the remote records, ascending. */
  readonly epochs: readonly EpochEntry[]
  /** The producers of all records before the local start (../producers/producer-snapshot.ts). */
  readonly producers: Buffer
}

/**
 * The log becomes empty and begins as `start` says, before or after its present start. The records go first, and then one write to `meta`
 * changes the rest. So after a crash the log never starts later than before or than `start`: as a leader it would make the other replicas
 * delete their remote records.
 */
export async function restartLog(log: LogState, start: LocalStart): Promise<void> {
  const { directory, checkpoints } = log
  const { logStartOffset, localStartOffset: offset, epochs } = start
  await truncateLog(log, log.localStartOffset)
  await drainWrites(log)
  // Segments that the cut has left hold no record from the local start on.
  const { segments } = log
  resetState(log, { segments: [], logEndOffset: log.logEndOffset, producers: log.producers })
  checkpoints.drop(segments)
  await removeFiles(log, segments)
  await checkpoints.reset({ offset, bytes: start.producers })
  const remove = log.epochs.entries.map(({ epoch }) => epoch).filter(epoch => !epochs.some(kept => kept.epoch === epoch))
  await directory.durable.setStart(start, { put: epochs, remove })
  log.logStartOffset = logStartOffset
  log.localStartOffset = offset
  log.epochs.clear()
  for (const { epoch, startOffset } of epochs) log.epochs.assign(epoch, startOffset)
  const producers = decodeProducers(start.producers) ?? new ProducerState()
  resetState(log, { segments: [], logEndOffset: offset, producers })
  producers.replicatedUpTo(offset)
}

function resetState(log: LogState, now: { segments: Segment[]; logEndOffset: number; producers: ProducerState }): void {
  log.segments = now.segments
  log.logEndOffset = now.logEndOffset
  replaceProducers(log, now.producers)
  log.hotTail.truncate(now.logEndOffset)
  if (now.segments.length === 0) log.hotTail.clear()
  forgetCursors(log)
  truncateWriter(log.writer, now.logEndOffset, now.segments)
}

function truncationOffset({ checkpoints, localStartOffset }: LogState, upTo: number): number {
  return upTo < checkpoints.comparedTo ? localStartOffset : Math.max(upTo, localStartOffset)
}

async function drainWrites(log: LogState): Promise<void> {
  await reached(log.writer, undefined)
  await flush(log, log.writer.writtenOffset)
  await reached(log.writer, undefined)
}
