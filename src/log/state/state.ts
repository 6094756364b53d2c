// The state of one partition's log, as plain data. The functions of src/log read and change it; PartitionLog owns and closes it.
// Invariant: logStartOffset <= localStartOffset <= writer.flushedOffset <= writer.writtenOffset <= logEndOffset.
// Appends are synchronous. Cuts, deletions, the swap of compacted files and the close run one after another (exclusive.ts).

import type { Env } from '../../env/env.ts'
import type { LogConfig } from '../config.ts'
import type { CheckpointPace, Checkpoints } from '../directory/checkpoints.ts'
import type { LogDirectory } from '../directory/log-directory.ts'
import type { ProducerBudget } from '../producers/producer-budget.ts'
import type { ProducerState } from '../producers/producer-state.ts'
import type { HotTail, HotTailBudget } from '../segments/hot-tail.ts'
import type { ReadAhead, ReadAheads } from '../segments/read-ahead.ts'
import type { Segment } from '../segments/segment.ts'
import type { WriterState } from '../segments/write-queue.ts'
import type { LeaderEpochs } from './epochs.ts'

/** Objects that all logs of a node share. */
export interface SharedLogResources {
  readonly env: Env
  readonly hotTails: HotTailBudget
  readonly readAheads: ReadAheads
  readonly pace: CheckpointPace
  readonly producers: ProducerBudget
  /** The size at which a disk budget closes segments; Infinity without one. */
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
  /**
   * Why appends are refused: the disk is full, the log is damaged, the node fails, or the log is closed. undefined: the log takes records.
   */
  refusal: Error | undefined
  /** Settles when the last piece of exclusive work is done; never rejects. */
  exclusive: Promise<unknown>
  /** While the log is being cut or emptied: its size before that, in bytes. Otherwise 0. */
  bytesBeforeTruncation: number

  /** Oldest first. Each ends where the next one begins; the last one takes the appends. */
  segments: Segment[]
  /** The first offset that may be read. */
  logStartOffset: number
  /** The first offset that may be read from the disk. Records before it are in remote segments; only tiered storage has those. */
  localStartOffset: number
  /** The offset of the next record. */
  logEndOffset: number
  readonly writer: WriterState
  /** The newest bytes, in memory. */
  readonly hotTail: HotTail
  readonly reads: ReadState
  readonly checkpoints: Checkpoints

  /** The producers of all records below `logEndOffset`. Replaced only by `replaceProducers`. */
  producers: ProducerState
  /** The highest high watermark that the log was given: transactions that ended below are complete. */
  replicatedOffset: number
  readonly epochs: LeaderEpochs
  readonly epochWrites: EpochWrites

  /** Whether `meta` says that this log has segments. */
  isCreated: boolean
  /** Offsets may be missing between batches. */
  hasGaps: boolean
  /** No offset from here on is acknowledged: the mark of a gap there is not durable yet. Infinity when no such mark is being written. */
  gapBarrier: number
  readonly loose: LooseMark
  /** The mark `startLost` in `meta`: the log start is later than it should be. */
  hasLostStart: boolean
  /** The mark `uncompared` is set in `meta`, or is being written. */
  isUncompared: boolean
}

/** Tells the owner of the log. Never called from within a call to the log. */
export interface LogListener {
  /** The written or flushed offset moved, or unwritten records were given up. */
  progressed(): void
  /** Stored bytes are not what was written. */
  damaged(error: Error): void
}

/** Where a sequential reader stopped. */
export interface ReadCursor {
  readonly segment: Segment
  /** In the segment's file. */
  readonly position: number
  /** When the reader had its answer. */
  at: number
  /** The records that the reader will ask for next, if it reads fast. */
  ahead: ReadAhead | undefined
}

export interface ReadState {
  /** Where sequential readers stopped, by the offset that they ask for next. */
  cursors: Map<number, ReadCursor> | undefined
  /** Pending while compaction replaces segment files. */
  replacing: Promise<void> | undefined
  /** How often segment files were replaced. */
  replacedCount: number
}

/** Writes of the leader epochs to `meta`. */
export interface EpochWrites {
  /** How many are under way; 0: `meta` durably holds what `epochs` says. */
  count: number
  hasFailed: boolean
  /** Called when `count` is 0 again, or a write failed. */
  waiting: (() => void)[]
}

/**
 * The mark `loose` in `meta`: this log has acknowledged records that were written and not flushed. After a power cut nothing else could
 * tell. Rules: ackable.ts.
 */
export interface LooseMark {
  /** The topic's flush.messages is not 1: unflushed records are acknowledged as soon as the mark is durable. */
  isWanted: boolean
  /** The mark is in `meta`, or is being written. */
  isMarked: boolean
  isDurable: boolean
  /** Unflushed records were acknowledged up to here. The mark is removed once all of them are flushed. */
  acknowledgedTo: number
}

/** Counts the new state in the node's budget, and the old one no longer. */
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
