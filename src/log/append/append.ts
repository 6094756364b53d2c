// Appends batches to a log: on a leader from producers, on a follower from the leader. Both are synchronous: the batch has its offsets when
// the call returns, and is queued for writing.

import * as batch from '../../protocol/batch.ts'
import { KAFKA_STORAGE_ERROR, KafkaError, RECORD_LIST_TOO_LARGE } from '../../protocol/errors.ts'
import type { BufferRef } from '../../util/buffer-pool.ts'
import { type ProducerBatch, readProducerBatch } from '../batches/producer-batch.ts'
import { checkFetchedBatch } from '../batches/verify.ts'
import { encodeProducers } from '../producers/producer-snapshot.ts'
import { abortedFrom } from '../segments/aborted-index.ts'
import { markLoose, noteGap } from '../state/ackable.ts'
import type { LogState } from '../state/state.ts'
import { noteEpoch } from '../state/stored-epochs.ts'
import { type AppendResult, rejected } from './append-result.ts'
import { findStored, judgeSequence } from './duplicates.ts'
import { mustRoll, rollSegment } from './roll.ts'
import { type UnpackBudget, validateBatch } from './validate.ts'
import { write } from './writer.ts'

export interface LeaderAppend {
  readonly leaderEpoch: number
  readonly origin: 'client' | 'coordinator'
  /** For a transaction marker, the transaction version that its coordinator uses. Default 0. */
  readonly transactionVersion?: number | undefined
  readonly unpacking?: UnpackBudget | undefined
  /** Reference to the batch's buffer. The log retains it for as long as it holds the batch in memory. */
  readonly bufferRef?: BufferRef | undefined
}

export interface FollowerAppend {
  /** The leader epoch of the fetch request. The append stops at the first batch with a higher epoch (KAFKA-18723). */
  readonly leaderEpoch?: number
  /** Reference to the records' buffer. The log retains it for as long as it holds them in memory. */
  readonly bufferRef?: BufferRef | undefined
}

/** Appends as the leader. @param b  exactly one batch with baseOffset 0. The log may change this buffer, and keeps it without a copy */
export function appendFromClient(log: LogState, b: Buffer, o: LeaderAppend): AppendResult {
  const { config } = log
  if (log.refusal !== undefined)
    return findStored(log, b) ?? rejected(KAFKA_STORAGE_ERROR, `Cannot append to the log: ${log.refusal.message}`)
  const validated = validateBatch(b, config, { now: log.shared.env.clock.wallTime(), origin: o.origin, unpacking: o.unpacking })
  // A retry of a stored batch still succeeds, even if it now fails validation because the clock or the topic's configuration changed.
  if (!validated.ok) return findStored(log, b) ?? validated
  const stored = validated.batch
  const baseOffset = log.logEndOffset
  batch.setBaseOffset(stored, 0, baseOffset)
  batch.setLeaderEpoch(stored, 0, o.leaderEpoch)
  const producer = readProducerBatch(stored, 0)
  const result = producer === undefined ? undefined : judgeSequence(log, producer, o)
  if (result !== undefined) return result
  // The size is checked after the duplicate check, so that the retry of a stored batch succeeds even if segment.bytes was lowered since.
  if (stored.length > config.segmentBytes) {
    const limit = config.segmentBytes
    return rejected(RECORD_LIST_TOO_LARGE, `The record batch has ${stored.length} bytes, but the topic's segment.bytes is ${limit}`)
  }
  noteEpoch(log, o.leaderEpoch, baseOffset)
  push(log, stored, producer, stored === b ? o.bufferRef : undefined)
  return {
    ok: true,
    baseOffset,
    lastOffset: log.logEndOffset - 1,
    logAppendTimeMs: validated.logAppendTimeMs,
    duplicate: false,
    sizeBytes: stored.length,
  }
}

/** Appends as a follower. @param records  one or more whole batches. The log keeps this buffer without a copy */
export function appendFromLeader(log: LogState, records: Buffer, o: FollowerAppend): void {
  const { leaderEpoch = Number.POSITIVE_INFINITY, bufferRef } = o
  if (log.refusal !== undefined) throw new KafkaError(KAFKA_STORAGE_ERROR, `Cannot append to the log: ${log.refusal.message}`)
  for (let p = 0; p < records.length;) {
    if (p + batch.BATCH_HEADER_BYTES <= records.length && batch.leaderEpoch(records, p) > leaderEpoch) return
    const producer = checkFetchedBatch(records, p, log, log.segments.length === 0)
    const baseOffset = batch.baseOffset(records, p)
    const epoch = batch.leaderEpoch(records, p)
    if (baseOffset > log.logEndOffset) noteGap(log)
    if (epoch >= 0) noteEpoch(log, epoch, baseOffset)
    push(log, records.subarray(p, (p += batch.batchSize(records, p))), producer, bufferRef)
  }
}

function push(log: LogState, b: Buffer, producer: ProducerBatch | undefined, bufferRef: BufferRef | undefined): void {
  const baseOffset = log.logEndOffset
  const active = log.segments[log.segments.length - 1]
  const segment = active === undefined || mustRoll(log, active, b) ? rollSegment(log, b) : active
  segment.append(b, 0, b.length)
  write(log, segment, b, bufferRef, baseOffset)
  log.logEndOffset = segment.endOffset
  if (producer !== undefined) {
    const ended = log.shared.producers.apply(log.producers, producer, log.shared.env.clock.wallTime())
    if (ended?.aborted === true) segment.aborted.add(abortedFrom(ended))
  }
  markLoose(log)
  if (log.checkpoints.appended(b.length)) log.checkpoints.capture(segment, encodeProducers(log.producers))
}
