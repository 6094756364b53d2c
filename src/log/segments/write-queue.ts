// The batches of one log that wait to be written, how far it is written and flushed, and the callers that wait for that. Plain data; the
// disk is in ../append/writer.ts.

import type { Timer } from '../../env/env.ts'
import type { OncePerTurn } from '../../env/once-per-turn.ts'
import type { BufferRef } from '../../util/buffer-pool.ts'
import type { Segment } from './segment.ts'

/** Size of one write. A larger batch is written alone. */
const WRITE_BYTES = 1024 * 1024

/** Whole batches that are written at once, and the references to their memory: `bufferRefs[i]` belongs to `chunks[i]`. */
export interface WrittenGroup {
  readonly chunks: readonly Buffer[]
  readonly bufferRefs: readonly (BufferRef | undefined)[]
  /** The hot tail keeps these bytes. */
  readonly isCached: boolean
  readonly baseOffset: number
  readonly endOffset: number
}

export interface WriteGroup extends WrittenGroup {
  readonly segment: Segment
  chunks: Buffer[]
  /** When a write fails they are dropped without a release: the disk may still read the bytes. */
  bufferRefs: (BufferRef | undefined)[]
  isCached: boolean
  sizeBytes: number
  endOffset: number
}

interface Waiter {
  /** Settles when the log is flushed up to this offset; undefined: when nothing is queued or under way. */
  readonly goal: number | undefined
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

export interface WriterState {
  /** Readers see records below it. */
  writtenOffset: number
  /** Records below it are on disk, and so are the names of their files. At most `writtenOffset`. */
  flushedOffset: number
  /** End offset of the last write that was started. */
  startedOffset: number
  /** Bytes written since the log was opened. */
  totalWrittenBytes: number

  /** Oldest first. */
  queue: WriteGroup[]
  /** Writes what was queued in this turn of the event loop. undefined before the first write. */
  writing: OncePerTurn | undefined
  /** At most one write is under way, or one file is being opened for it. */
  isWriting: boolean
  isOpening: boolean
  /** At most one flush is under way. */
  isFlushing: boolean
  /** Why nothing is written or flushed any more. */
  stopped: Error | undefined

  /**
   * Segments with written and unflushed bytes, oldest first; the last one is being written to. Empty when the log is idle: its files may be
   * closed.
   */
  readonly dirty: Segment[]
  unflushedBytes: number
  /** A flush was requested up to this offset. */
  flushGoal: number
  /** Runs while unflushed records wait for flush.ms. */
  flushTimer: Timer | undefined
  /** New files whose names are not durable yet. */
  readonly unsynced: { readonly segment: Segment; readonly directorySync: Promise<void> }[]

  waiters: Waiter[]
  /** Called when no call to the disk is under way. */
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

/** Queues whole batches that follow on those queued before, up to the segment's end. Their buffer reference is retained. */
export function enqueue(writer: WriterState, segment: Segment, chunk: Buffer, bufferRef: BufferRef | undefined, baseOffset: number): void {
  const { endOffset } = segment
  const last = writer.queue[writer.queue.length - 1]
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

/** The log now ends at `offset` and consists of these segments. Nothing may be queued or under way. */
export function truncateWriter(writer: WriterState, offset: number, segments: readonly Segment[]): void {
  writer.writtenOffset = writer.flushedOffset = writer.startedOffset = offset
  writer.flushGoal = 0
  const left = writer.dirty.filter(segment => segments.includes(segment))
  writer.dirty.splice(0, writer.dirty.length, ...left)
  writer.unflushedBytes = left.reduce((sum, segment) => sum + segment.writtenBytes - segment.flushedBytes, 0)
}

/** Nothing is written or flushed any more. Waiting callers get the error. */
export function stopWriter(writer: WriterState, why: Error): void {
  if (writer.stopped !== undefined) return
  writer.stopped = why
  writer.queue = []
  writer.flushTimer?.cancel()
  for (const waiter of writer.waiters.splice(0)) waiter.reject(why)
}

// ---------------------------------------------------------------------------------------------------------------------------- waiting

/**
 * Settles when the log is flushed up to `goal`; without a goal, when nothing is queued or under way. Rejects when the log fails or gives
 * the records up.
 */
export function reached(writer: WriterState, goal: number | undefined): Promise<void> {
  if (writer.stopped !== undefined) return Promise.reject(writer.stopped)
  if (isReached(writer, goal)) return Promise.resolve()
  return new Promise((resolve, reject) => void writer.waiters.push({ goal, resolve, reject }))
}

/** Settles when no call to the disk is under way, also after a failure. */
export function diskIdle(writer: WriterState): Promise<void> {
  return isBusy(writer) || writer.unsynced.length > 0 ? new Promise(resolve => void writer.idleWaiters.push(resolve)) : Promise.resolve()
}

/** To be called after each call to the disk: settles what `reached` promised. */
export function wakeReached(writer: WriterState): void {
  if (writer.waiters.length > 0) release(writer, waiter => (isReached(writer, waiter.goal) ? 'reached' : undefined))
}

/** Rejects the callers that wait for records which are given up: those after `writtenOffset`. */
export function rejectUnwritten(writer: WriterState, error: Error): void {
  release(writer, waiter => (waiter.goal !== undefined && waiter.goal > writer.writtenOffset ? error : undefined))
}

/** To be called after each call to the disk once the writer has stopped: settles what `diskIdle` promised. */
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
