// The state of a log's writer: queued batches, the written and flushed offsets, and callers that wait for a flush. This file does no I/O;
// ../append/writer.ts does.

import type { Timer } from '../../env/env.ts'
import type { OncePerTurn } from '../../env/once-per-turn.ts'
import type { BufferRef } from '../../util/buffer-pool.ts'
import type { Segment } from './segment.ts'

/** Size of one write. A larger batch is written alone. */
const WRITE_BYTES = 1024 * 1024

/** The batches of one disk write. `bufferRefs[i]` is the reference to the buffer of `chunks[i]`. */
export interface WrittenGroup {
  readonly chunks: readonly Buffer[]
  readonly bufferRefs: readonly (BufferRef | undefined)[]
  /** Whether the batches are cached in memory (hot-tail.ts) after the write. */
  readonly isCached: boolean
  readonly baseOffset: number
  readonly endOffset: number
}

export interface WriteGroup extends WrittenGroup {
  readonly segment: Segment
  chunks: Buffer[]
  /** After a failed write these references are never released, because the I/O layer may still be reading the buffers. */
  bufferRefs: (BufferRef | undefined)[]
  isCached: boolean
  sizeBytes: number
  endOffset: number
}

interface Waiter {
  /** The flushed offset to wait for. If undefined, the caller waits until no write or flush is queued or in progress. */
  readonly goal: number | undefined
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

export interface WriterState {
  /** Records below this offset are written to their file and can be read. They may not be flushed yet. */
  writtenOffset: number
  /** Records below this offset are flushed, and their files' directory entries are synced. At most `writtenOffset`. */
  flushedOffset: number
  /** End offset of the last write that was started. */
  startedOffset: number
  /** Bytes written since the log was opened. */
  totalWrittenBytes: number

  /** Writes that have not started yet, oldest first. */
  queue: WriteGroup[]
  /** Schedules one write for all batches queued in this turn of the event loop. Created on first use. */
  writing: OncePerTurn | undefined
  /** True while a write is in progress. A log runs only one write at a time. */
  isWriting: boolean
  isOpening: boolean
  /** True while a flush is in progress. A log runs only one flush at a time. */
  isFlushing: boolean
  /** The error that stopped the writer permanently; undefined while it runs. */
  stopped: Error | undefined

  /**
   * Segments with written and unflushed bytes, oldest first; the last one is being written to. Empty when the log is idle: its files may be
   * closed.
   */
  readonly dirty: Segment[]
  unflushedBytes: number
  /** A flush was requested up to this offset. */
  flushGoal: number
  /** Triggers a flush after flush.ms. It is set only while there are unflushed records. */
  flushTimer: Timer | undefined
  /** New segment files whose directory entries are still being synced. */
  readonly unsynced: { readonly segment: Segment; readonly directorySync: Promise<void> }[]

  waiters: Waiter[]
  /** Callbacks of `diskIdle`, to run once no disk operation is in progress. */
  idleWaiters: (() => void)[]
}

export function openWriter(endOffset: number): WriterState {
  return {
    writtenOffset: endOffset,
    flushedOffset: endOffset,
    startedOffset: endOffset,
    totalWrittenBytes: 0,
    queue: [],
    writing: undefined,
    isWriting: false,
    isOpening: false,
    isFlushing: false,
    stopped: undefined,
    dirty: [],
    unflushedBytes: 0,
    flushGoal: 0,
    flushTimer: undefined,
    unsynced: [],
    waiters: [],
    idleWaiters: [],
  }
}

/** Queues batches that were just appended to `segment`, and retains their buffer. Consecutive chunks are merged into one write. */
export function enqueue(writer: WriterState, segment: Segment, chunk: Buffer, bufferRef: BufferRef | undefined, baseOffset: number): void {
  const { endOffset } = segment
  const last = writer.queue.at(-1)
  bufferRef?.retain()
  if (last === undefined || last.segment !== segment || last.sizeBytes + chunk.length > WRITE_BYTES) {
    writer.queue.push({
      segment,
      chunks: [chunk],
      bufferRefs: [bufferRef],
      isCached: false,
      sizeBytes: chunk.length,
      baseOffset,
      endOffset,
    })
  } else {
    last.chunks.push(chunk)
    last.bufferRefs.push(bufferRef)
    last.sizeBytes += chunk.length
    last.endOffset = endOffset
  }
  segment.pinned = true
}

/** Resets the writer after the log was truncated to `offset`. The writer must be idle. @param segments  the remaining segments */
export function truncateWriter(writer: WriterState, offset: number, segments: readonly Segment[]): void {
  writer.writtenOffset = writer.flushedOffset = writer.startedOffset = offset
  writer.flushGoal = 0
  const left = writer.dirty.filter(segment => segments.includes(segment))
  writer.dirty.splice(0, writer.dirty.length, ...left)
  writer.unflushedBytes = left.reduce((sum, segment) => sum + segment.writtenBytes - segment.flushedBytes, 0)
}

/** Stops the writer permanently, drops the queued batches, and rejects waiting callers with the error. */
export function stopWriter(writer: WriterState, why: Error): void {
  if (writer.stopped !== undefined) return
  writer.stopped = why
  writer.queue = []
  writer.flushTimer?.cancel()
  for (const waiter of writer.waiters.splice(0)) waiter.reject(why)
}

// ---------------------------------------------------------------------------------------------------------------------------- waiting

/**
 * Resolves when the log is flushed up to `goal`. Without a goal, resolves when no write or flush is queued or in progress. Rejects if the
 * log fails, or discards the records because the disk is full.
 */
export function reached(writer: WriterState, goal: number | undefined): Promise<void> {
  if (writer.stopped !== undefined) return Promise.reject(writer.stopped)
  if (isReached(writer, goal)) return Promise.resolve()
  return new Promise((resolve, reject) => void writer.waiters.push({ goal, resolve, reject }))
}

/** Resolves when the writer has no disk operation in progress. It never rejects, even if the log has failed. */
export function diskIdle(writer: WriterState): Promise<void> {
  return isBusy(writer) || writer.unsynced.length > 0 ? new Promise(resolve => void writer.idleWaiters.push(resolve)) : Promise.resolve()
}

/** Resolves the `reached` calls whose goal is now met. Call it after each disk operation. */
export function wakeReached(writer: WriterState): void {
  if (writer.waiters.length > 0) release(writer, waiter => (isReached(writer, waiter.goal) ? 'reached' : undefined))
}

/** Rejects the callers that wait for an offset above `writtenOffset`, because the unwritten records are being discarded. */
export function rejectUnwritten(writer: WriterState, error: Error): void {
  release(writer, waiter => (waiter.goal !== undefined && waiter.goal > writer.writtenOffset ? error : undefined))
}

/** Resolves the `diskIdle` calls if the last disk operation has ended. A stopped writer calls it after each disk operation. */
export function wakeIdleWaiters(writer: WriterState): void {
  if (!isBusy(writer) && writer.unsynced.length === 0) for (const wake of writer.idleWaiters.splice(0)) wake()
}

function isBusy({ isWriting, isOpening, isFlushing }: WriterState): boolean {
  return isWriting || isOpening || isFlushing
}

function isReached(writer: WriterState, goal: number | undefined): boolean {
  if (goal !== undefined) return writer.flushedOffset >= goal
  return writer.queue.length === 0 && !isBusy(writer)
}

function release(writer: WriterState, verdict: (waiter: Waiter) => 'reached' | Error | undefined): void {
  const waiting = writer.waiters
  writer.waiters = []
  for (const waiter of waiting) {
    const result = verdict(waiter)
    if (result === undefined) writer.waiters.push(waiter)
    else if (result === 'reached') waiter.resolve()
    else waiter.reject(result)
  }
}
