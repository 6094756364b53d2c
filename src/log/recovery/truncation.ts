// Truncates a log: to the offset where it diverges from the leader (KIP-101), or fully if it ends below the leader's log start offset.
// Callers hold the log's lock, and must not append meanwhile. Recovery handles a truncation that a crash interrupted.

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
 * Truncates the log to `upTo`, or to the start of the batch that holds `upTo`.
 *
 * Truncating into the compacted part, after an unclean election, empties the log. Example: key K was written at offsets 3 and 8, and
 * compaction removed offset 3. Truncating to 6 would leave no value for K, although the new leader still has offset 3. So the follower
 * fetches the whole log again.
 */
export async function truncateLog(log: LogState, upTo: number): Promise<void> {
  const { directory, checkpoints, localStartOffset } = log
  const offset = truncationOffset(log, upTo)
  if (offset >= log.logEndOffset) {
    // No records are removed, but an empty epoch at the log's end must go. If the leader does not know that epoch, the follower would
    // otherwise be told to truncate again and again.
    changeEpochs(log, epochs => epochs.truncateFromEnd(log.logEndOffset))
    return epochsStored(log)
  }
  const { segments } = log
  await drainWrites(log)
  const at = segmentAt(segments, offset)
  const segment = segments[at]!
  const point = await findTruncationPoint(segment, offset)
  const producers = await producersAt(log, point.endOffset)
  // If all remaining records are below the local start offset, the log becomes empty.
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
  // The epochs are truncated last, because a crash before this point can bring back records that need them. They must be durable before the
  // next append, because recovery checks each batch against them.
  changeEpochs(log, epochs => epochs.truncateFromEnd(endOffset))
  await epochsStored(log)
}

/**
 * Copies the records that `truncateLog` would remove to `logs/set-aside`. The log itself does not change.
 * @returns the folder of the copy. If the disk is full, returns the error and leaves no partial copy
 */
export async function setAsideTail(log: LogState, upTo: number): Promise<string | EnvError> {
  const { directory, segments } = log
  await drainWrites(log)
  const offset = truncationOffset(log, upTo)
  const at = segmentAt(segments, offset)
  const { position } = await findTruncationPoint(segments[at]!, offset)
  // Skip a just-rolled segment without a file. Copying would create the file, and the writer syncs the folder only for files it creates.
  const tail = segments.slice(at).filter(segment => segment.exists)
  try {
    return await directory.setAside.copyEnd(directory.folderName, tail, position)
  } catch (error) {
    if (isFullDisk(error)) return error
    throw error
  }
}

/** Moves all segments, newest first, into the folder `to` under `logs/set-aside`. The log is then empty, and starts at offset 0. */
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

/** Empties the log and restarts it at `offset`. The offset may be below the log end offset only if the log holds no records. */
export async function emptyLog(log: LogState, offset: number): Promise<void> {
  const { directory, checkpoints, segments, localStartOffset, logEndOffset } = log
  const goesBack = offset < logEndOffset
  assert(!goesBack || localStartOffset === logEndOffset, `cannot restart the log at ${offset}: it has records up to ${logEndOffset}`)
  await drainWrites(log)
  // Store the new start offset first. Files that a crash leaves behind are then below it, and recovery deletes them.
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

/** The state that a follower needs to start at a local start offset, without fetching the remote records before it. */
export interface LocalStart extends LogStart {
  /** The epochs of the remote records, ascending. */
  readonly epochs: readonly EpochEntry[]
  /** The encoded producer snapshot at the local start offset (../producers/producer-snapshot.ts). */
  readonly producers: Buffer
}

/**
 * Empties the log, and restarts it with the offsets, leader epochs and producer state in `start`.
 * The records are removed first, and then one atomic write stores the offsets and epochs. So a crash leaves the old or the new log start
 * offset, never a higher one. Example: `start` has log start 0 and local start 500. If a crash could leave log start 500, this replica
 * might later become leader and make all replicas delete the remote records 0-499.
 */
export async function restartLog(log: LogState, start: LocalStart): Promise<void> {
  const { directory, checkpoints } = log
  const { logStartOffset, localStartOffset: offset, epochs } = start
  await truncateLog(log, log.localStartOffset)
  await drainWrites(log)
  // Delete the segments that the truncation left. Their records are all below the local start offset, so nothing reads them.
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
