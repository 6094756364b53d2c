// The state of one partition's log, as plain data. The functions of src/log read and change it; PartitionLog owns and closes it.
// Invariant: logStartOffset <= localStartOffset <= writer.flushedOffset <= writer.writtenOffset <= logEndOffset.
// Appends are synchronous. Truncation, segment deletion, compaction's file swap and closing run under the log's lock (exclusive.ts).

import type { Env } from '../../env/env.ts'
import type { LogConfig } from '../config.ts'
import type { CheckpointPace, Checkpoints } from '../directory/checkpoints.ts'
import type { ReachedEpoch } from '../directory/durable-state.ts'
import type { LogDirectory } from '../directory/log-directory.ts'
import type { ProducerBudget } from '../producers/producer-budget.ts'
import type { ProducerState } from '../producers/producer-state.ts'
import type { HotTail, HotTailBudget } from '../segments/hot-tail.ts'
import type { ReadAhead, ReadAheads } from '../segments/read-ahead.ts'
import type { Segment } from '../segments/segment.ts'
import type { WriterState } from '../segments/write-queue.ts'
import type { LeaderEpochs } from './epochs.ts'
import type { ReachedEpochs } from './reached-epoch.ts'

/** Objects that all logs of a node share. */
export interface SharedLogResources {
  readonly env: Env
  readonly hotTails: HotTailBudget
  readonly readAheads: ReadAheads
  readonly pace: CheckpointPace
  readonly producers: ProducerBudget
  readonly reachedEpochs: ReachedEpochs
  /** A node-wide cap on segment.bytes, set if the node has a disk budget. Otherwise Infinity. */
  readonly segmentLimit: { readonly bytes: number }
  /** Stops the node. */
  fail(error: Error): void
}

export interface LogState {
  readonly shared: SharedLogResources
  readonly directory: LogDirectory
  readonly listener: LogListener
  config: LogConfig
  /**
   * abandoned: the files are about to be deleted, so errors with them are ignored. closed: the files are closed and nothing can be read.
   */
  phase: 'open' | 'abandoned' | 'closed'
  /** The reason why appends are refused: a full disk, damage, an I/O failure, or a closed log. Undefined while appends are accepted. */
  refusal: Error | undefined
  /** The log's lock (exclusive.ts): resolves when the last queued task has finished. It never rejects. */
  exclusive: Promise<unknown>
  /** During a truncation, the size that the log had before it, in bytes. Otherwise 0. */
  bytesBeforeTruncation: number
  /** The truncations that run, or wait for the lock. */
  truncationCount: number

  /** The local segments, oldest first. Each ends where the next one starts, and the last one is the active segment. */
  segments: Segment[]
  /** The first offset that may be read. */
  logStartOffset: number
  /** The first offset that may be read from the disk. Records before it are in remote segments; only tiered storage has those. */
  localStartOffset: number
  /** The offset of the next record. */
  logEndOffset: number
  readonly writer: WriterState
  /** The in-memory cache of the log's newest batches. */
  readonly hotTail: HotTail
  readonly reads: ReadState
  readonly checkpoints: Checkpoints

  /** The producer state as of `logEndOffset`. Assign it only through `replaceProducers`. */
  producers: ProducerState
  /** The high watermark as last reported to the log. Transactions whose marker is below it are complete. */
  replicatedOffset: number
  readonly epochs: LeaderEpochs
  readonly epochWrites: EpochWrites
  /** As stored in the `meta` database (reached-epoch.ts). */
  reached: ReachedEpoch
  /** The epoch that is stored as soon as its start is ackable. */
  nextReached: ReachedEpoch | undefined

  /** True once the `meta` database records that this log's first segment file was created. */
  isCreated: boolean
  /** True if compaction may have left offset gaps between batches. */
  hasGaps: boolean
  /**
   * Records from this offset on are not acknowledged yet. It is the start of the log's first offset gap until `meta` durably says that the
   * log may have gaps, because recovery would treat the gap as damage. Otherwise Infinity.
   */
  gapBarrier: number
  /** The tombstones and transaction markers that compaction has removed, here or on the leader that this log was copied from. */
  removals: Removals
  readonly loose: LooseMark
  /** True if the log's first segments were lost, so that its start offset is too high. Stored as the flag `startLost`. */
  hasLostStart: boolean
  /** The flag `uncompared` of the `meta` database. */
  isUncompared: boolean
}

/** How far a log lacks tombstones and transaction markers (../compaction/removals.ts). */
export interface Removals {
  /**
   * No tombstone or marker from this offset on has expired. It is durable in `meta` before a file without one replaces the old file.
   * It exceeds the log end offset only while a follower has not finished its copy.
   */
  readonly endOffset: number
  /** Number of file swaps that have removed a tombstone or marker since the log was opened. */
  readonly count: number
}

/** Callbacks to the log's owner. They never run synchronously inside one of the owner's calls to the log. */
export interface LogListener {
  /** Called when the written or flushed offset has moved, or when unwritten records were discarded. */
  progressed(): void
  /** Called when a read finds damaged bytes in a segment file. */
  damaged(error: Error): void
}

/** Where a sequential reader stopped. */
export interface ReadCursor {
  readonly segment: Segment
  /** Byte position of the reader's next batch in the segment file. */
  readonly position: number
  /** Time when the reader got its last response. */
  at: number
  /** The prefetch of the reader's next batches. Only fast readers get one. */
  ahead: ReadAhead | undefined
}

export interface ReadState {
  /** The positions of sequential readers, keyed by their next fetch offset. */
  cursors: Map<number, ReadCursor> | undefined
  /** Set while compaction replaces segment files. It resolves when the new files are in place. */
  replacing: Promise<void> | undefined
  /** Number of times that compaction has replaced segment files. */
  replacedCount: number
}

/** Tracks the writes of leader epochs to the `meta` database. */
export interface EpochWrites {
  /** Number of writes in progress. At 0, all of the log's leader epochs are durable. */
  count: number
  hasFailed: boolean
  /** Callbacks to run once all writes of leader epochs have finished, or one has failed. */
  waiting: (() => void)[]
}

/**
 * State of the stored flag `loose`. The flag says that this log acknowledges unflushed records, which a power cut may lose.
 * ackable.ts has the rules.
 */
export interface LooseMark {
  /** True if flush.messages is not 1. The log then acknowledges unflushed records, once it has durably recorded that it does so. */
  isWanted: boolean
  /** True if the flag `loose` (a crash may lose acknowledged records) is stored in the `meta` database, or is being written. */
  isMarked: boolean
  isDurable: boolean
  /**
   * Records below this offset may have been acknowledged unflushed, before flush.messages changed back to 1. Once they are flushed, a crash
   * cannot lose them, and the flag `loose` is cleared.
   */
  acknowledgedTo: number
}

/** Replaces the log's producer state, for example after a truncation, and updates the node's count of producers. */
export function replaceProducers(log: LogState, producers: ProducerState): void {
  log.shared.producers.drop(log.producers)
  log.producers = producers
  producers.postponeExpiry({ now: log.shared.env.clock.wallTime(), expirationMs: log.config.producerIdExpirationMs })
  log.replicatedOffset = Math.min(log.replicatedOffset, log.logEndOffset)
  producers.replicatedUpTo(log.replicatedOffset)
  log.shared.producers.note(producers)
}

export function sizeOfLog({ segments }: LogState): number {
  return segments.reduce((sum, segment) => sum + segment.sizeBytes, 0)
}
