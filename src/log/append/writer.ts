// Writes and flushes the segment files of a log. Batches queued in one turn of the event loop are written at once. At most one write and
// one flush of a log are under way, and bytes written during a flush are covered by the next one (group commit).
// Offsets become written, and flushed, in order and without gaps, also when a new segment begins.

import { type DiskFile, type EnvError, isFullDisk } from '../../env/env.ts'
import { flushFile } from '../../env/files.ts'
import { OncePerTurn } from '../../env/once-per-turn.ts'
import { assert } from '../../util/assert.ts'
import type { BufferRef } from '../../util/buffer-pool.ts'
import type { Segment } from '../segments/segment.ts'
import { enqueue, reached, rejectUnwritten, stopWriter, type WriteGroup, wakeIdleWaiters, wakeReached } from '../segments/write-queue.ts'
import { acknowledgesUnflushed, progressed } from '../state/ackable.ts'
import { failLog } from '../state/failure.ts'
import type { LogState } from '../state/state.ts'
import { discardUnwritten } from './full-disk.ts'

/**
 * Maximum of unflushed bytes in a log with flush.messages = 1. Recovery relies on it: damage further from the end cannot be a torn write. A
 * single batch above this size is written only when everything before it is flushed.
 */
export const UNFLUSHED_WINDOW_BYTES = 8 * 1024 * 1024
/**
 * If the buffers of a write average at most this size, they are copied into one buffer, which is cheaper to write, cache and send. Even a
 * single small buffer is copied before it is cached, because it would otherwise keep its whole request in memory.
 */
const SMALL_CHUNK_BYTES = 4096
/** A write of more small buffers than this is always concatenated first. With fewer, leaving that to the I/O layer is cheaper. */
const MANY_CHUNKS = 256
/** Unflushed bytes after which any log is flushed, to bound recovery and the loss in a power cut. */
const BACKGROUND_FLUSH_BYTES = 64 * 1024 * 1024

/** Queues batches that were just appended to `segment`, and schedules a write unless one is in progress. */
export function write(log: LogState, segment: Segment, chunk: Buffer, bufferRef: BufferRef | undefined, baseOffset: number): void {
  const { writer } = log
  enqueue(writer, segment, chunk, bufferRef, baseOffset)
  if (writer.isWriting) return
  writer.writing ??= new OncePerTurn(log.shared.env.clock, () => writeNext(log))
  writer.writing.request()
}

/**
 * Flushes up to `goal`; default: everything appended so far.
 * @returns resolves when the records are flushed; rejects if the log fails or discards them first
 */
export function flush(log: LogState, goal?: number): Promise<void> {
  const { writer } = log
  const upTo = goal ?? writer.queue[writer.queue.length - 1]?.endOffset ?? writer.startedOffset
  writer.flushGoal = Math.max(writer.flushGoal, upTo)
  maybeFlush(log)
  return reached(writer, upTo)
}

// ------------------------------------------------------------------------------------------------------------------------------ write

function writeNext(log: LogState): void {
  const { writer } = log
  if (writer.isWriting || writer.isOpening || writer.stopped !== undefined) return
  const group = writer.queue[0]
  if (group === undefined) return
  const isBeyondWindow = writer.unflushedBytes > 0 && writer.unflushedBytes + group.sizeBytes > UNFLUSHED_WINDOW_BYTES
  if (isBeyondWindow && !acknowledgesUnflushed(log)) {
    writer.flushGoal = Math.max(writer.flushGoal, writer.writtenOffset)
    maybeFlush(log)
    return
  }
  const file = group.segment.file
  if (file === undefined) void openFile(log, group)
  else writeGroup(log, file, group)
}

function writeGroup(log: LogState, file: DiskFile, group: WriteGroup): void {
  const { writer } = log
  writer.queue.shift()
  writer.isWriting = true
  writer.startedOffset = group.endOffset
  group.isCached = log.hotTail.isWanted
  if (group.sizeBytes <= group.chunks.length * SMALL_CHUNK_BYTES && (group.isCached || group.chunks.length > MANY_CHUNKS)) join(group)
  file.write(group.chunks, group.segment.writtenBytes, error => {
    writer.isWriting = false
    if (writer.stopped !== undefined) wakeIdleWaiters(writer)
    else if (error === undefined) wrote(log, group)
    else if (isFullDisk(error)) diskIsFull(log, error, removePartialWrite(group.segment))
    else fail(log, error)
  })
}

function join(group: WriteGroup): void {
  group.chunks = [Buffer.concat(group.chunks, group.sizeBytes)]
  for (const bufferRef of group.bufferRefs) bufferRef?.release()
  group.bufferRefs = [undefined]
}

function wrote(log: LogState, group: WriteGroup): void {
  const { writer } = log
  const { segment, sizeBytes } = group
  segment.writtenBytes += sizeBytes
  writer.totalWrittenBytes += sizeBytes
  writer.unflushedBytes += sizeBytes
  if (writer.dirty.at(-1) !== segment) writer.dirty.push(segment)
  writer.writtenOffset = group.endOffset
  log.hotTail.wrote(group)
  maybeFlush(log)
  writeNext(log)
  progressed(log)
  wakeReached(writer)
}

async function openFile(log: LogState, { segment }: WriteGroup): Promise<void> {
  const { writer } = log
  writer.isOpening = true
  try {
    await segment.admitted()
    if (!segment.exists) await log.directory.prepare()
    const isNew = !segment.exists
    await segment.open()
    if (isNew) syncNewFile(log, segment)
    writer.isOpening = false
    if (writer.stopped !== undefined) wakeIdleWaiters(writer)
    writeNext(log)
    wakeReached(writer)
  } catch (error) {
    writer.isOpening = false
    if (writer.stopped !== undefined) wakeIdleWaiters(writer)
    else if (isFullDisk(error)) diskIsFull(log, error, Promise.resolve())
    else fail(log, error as Error)
  }
}

/** Syncs the directory entry of a new segment file. The file's records do not count as flushed until that is done. */
function syncNewFile(log: LogState, segment: Segment): void {
  const { writer, directory } = log
  const isFirst = !log.isCreated
  const forget = () => {
    const at = writer.unsynced.findIndex(unsynced => unsynced.segment === segment)
    writer.unsynced.splice(at, 1)
  }
  const directorySync = directory.syncDirectory(isFirst).then(
    () => {
      log.isCreated = true
      forget()
      wakeIdleWaiters(writer)
    },
    (error: Error) => {
      forget()
      fail(log, error)
      wakeIdleWaiters(writer)
    },
  )
  writer.unsynced.push({ segment, directorySync })
}

/** Drops all queued writes, because the disk is full. @param truncated  resolves when the partial write has been removed from the file */
function diskIsFull(log: LogState, error: EnvError, truncated: Promise<void>): void {
  const { writer } = log
  writer.queue = []
  writer.startedOffset = writer.writtenOffset
  writer.flushGoal = Math.min(writer.flushGoal, writer.writtenOffset)
  rejectUnwritten(writer, error)
  discardUnwritten(
    log,
    error,
    truncated.catch((cause: Error) => {
      fail(log, cause)
      throw cause
    }),
  )
  maybeFlush(log)
  wakeReached(writer)
}

/** Removes the partial bytes of a failed write. The flush keeps them from reappearing after a crash. */
function removePartialWrite(segment: Segment): Promise<void> {
  return segment.use(async file => {
    await file.truncate(segment.writtenBytes)
    await flushFile(file)
  })
}

function fail(log: LogState, error: Error): void {
  if (log.writer.stopped !== undefined) return
  stopWriter(log.writer, error)
  failLog(log, error)
}

// ------------------------------------------------------------------------------------------------------------------------------ flush

/** Starts a flush if one is due, or else the flush.ms timer. Also call it when flush.messages or flush.ms has changed. */
export function maybeFlush(log: LogState): void {
  const { writer } = log
  if (writer.isFlushing || writer.stopped !== undefined || writer.flushedOffset >= writer.writtenOffset) return
  if (isFlushDue(log)) startFlush(log)
  else armFlushTimer(log)
}

function isFlushDue(log: LogState): boolean {
  const { writer, config } = log
  if (!acknowledgesUnflushed(log) || writer.flushGoal > writer.flushedOffset || writer.dirty.length > 1) return true
  return writer.writtenOffset - writer.flushedOffset >= config.flushMessages || writer.unflushedBytes >= BACKGROUND_FLUSH_BYTES
}

function armFlushTimer(log: LogState): void {
  const { writer } = log
  const { flushMs } = log.config
  if (writer.flushTimer !== undefined || flushMs === Number.MAX_SAFE_INTEGER) return
  writer.flushTimer = log.shared.env.clock.setTimer(flushMs, () => {
    writer.flushTimer = undefined
    writer.flushGoal = Math.max(writer.flushGoal, writer.writtenOffset)
    maybeFlush(log)
  })
}

function startFlush(log: LogState): void {
  const { writer } = log
  const { dirty } = writer
  while (dirty.length > 1 && dirty[0]!.flushedBytes === dirty[0]!.writtenBytes) dirty.shift()!.unpin()
  const segment = dirty[0]!
  const { file } = segment
  assert(file !== undefined, `${segment.path} has unflushed bytes and is closed`)
  const bytes = segment.writtenBytes
  const target = dirty.length > 1 ? segment.endOffset : writer.writtenOffset
  writer.isFlushing = true
  file.flush(error => {
    if (error !== undefined) {
      writer.isFlushing = false
      fail(log, error)
      wakeIdleWaiters(writer)
      return
    }
    const directorySync = writer.unsynced.find(unsynced => unsynced.segment === segment)?.directorySync
    if (directorySync === undefined) flushed(log, segment, bytes, target)
    else void directorySync.then(() => flushed(log, segment, bytes, target))
  })
}

function flushed(log: LogState, segment: Segment, bytes: number, target: number): void {
  const { writer } = log
  writer.isFlushing = false
  if (writer.stopped !== undefined) {
    wakeIdleWaiters(writer)
    return
  }
  writer.unflushedBytes -= bytes - segment.flushedBytes
  segment.flushedBytes = bytes
  const isIdle = writer.queue.length === 0 && !writer.isWriting && !writer.isOpening
  if ((writer.dirty.length > 1 || isIdle) && segment.flushedBytes === segment.writtenBytes) writer.dirty.shift()!.unpin()
  writer.flushedOffset = target
  if (writer.flushedOffset >= writer.writtenOffset) {
    writer.flushTimer?.cancel()
    writer.flushTimer = undefined
  }
  maybeFlush(log)
  writeNext(log)
  progressed(log)
  wakeReached(writer)
}
