// Verifies batches that were read from disk or fetched from the leader. The checksum does not cover the base offset and the leader epoch,
// so these two are compared with the log's state.

import * as batch from '../../protocol/batch.ts'
import { CORRUPT_MESSAGE, FENCED_LEADER_EPOCH, KafkaError, OFFSET_OUT_OF_RANGE, ProtocolError } from '../../protocol/errors.ts'
import { type ProducerBatch, readProducerBatch } from './producer-batch.ts'
import { DamagedLogError, headerFault, type LogSlice } from './walk.ts'

/** The parts of the log's state that stored batches are checked against. */
interface StoredLog {
  /** True if compaction may have left offset gaps between batches. */
  readonly hasGaps: boolean
  readonly logEndOffset: number
  readonly epochs: { epochAt(offset: number): number }
}

/**
 * Returns the valid batches at the beginning of a slice that was read for `offset`.
 * @param slice  whole batches with valid headers
 * @throws DamagedLogError if the first batch is damaged
 */
export function validPrefix(slice: LogSlice, offset: number, log: StoredLog): LogSlice {
  let nextOffset = offset
  let sizeBytes = 0
  for (const [i, chunk] of slice.chunks.entries()) {
    for (let p = 0; p < chunk.length; p += batch.batchSize(chunk, p)) {
      const fault = faultOf(chunk, p, nextOffset, log)
      if (fault === undefined) {
        nextOffset = batch.lastOffset(chunk, p) + 1
        continue
      }
      sizeBytes += p
      if (sizeBytes === 0) throw new DamagedLogError(fault)
      return { chunks: [...slice.chunks.slice(0, i), chunk.subarray(0, p)], sizeBytes, nextOffset }
    }
    sizeBytes += chunk.length
  }
  return slice
}

function faultOf(b: Buffer, p: number, offset: number, log: StoredLog): string | undefined {
  const baseOffset = batch.baseOffset(b, p)
  const lastOffset = batch.lastOffset(b, p)
  if (!batch.crcIsValid(b, p)) return `the batch at offset ${baseOffset} has a wrong checksum`
  if (lastOffset < offset || (baseOffset > offset && !log.hasGaps))
    return `expected the batch with offset ${offset}, found base offset ${baseOffset}`
  const epoch = batch.leaderEpoch(b, p)
  // If the log was truncated during the read, the batch may be past the log end offset. Its epoch cannot be checked then.
  const expected = lastOffset < log.logEndOffset ? log.epochs.epochAt(lastOffset) : -1
  if (expected >= 0 && epoch !== expected) return `the batch at offset ${baseOffset} has leader epoch ${epoch}, expected ${expected}`
  return undefined
}

interface ReceivingLog {
  readonly logEndOffset: number
  readonly epochs: { readonly latestEpoch: number }
}

/**
 * Checks that the leader's batch at `p` is intact, and does not start below the log end offset. An empty log also accepts a batch that
 * contains its log end offset.
 * @throws KafkaError CORRUPT_MESSAGE | OFFSET_OUT_OF_RANGE | FENCED_LEADER_EPOCH (the log already has a later epoch than the batch)
 */
export function checkFetchedBatch(records: Buffer, p: number, log: ReceivingLog, isEmpty: boolean): ProducerBatch | undefined {
  const fault = fetchedBatchFault(records, p)
  if (fault !== undefined) throw new KafkaError(CORRUPT_MESSAGE, `The leader sent ${fault}`)
  const baseOffset = batch.baseOffset(records, p)
  const epoch = batch.leaderEpoch(records, p)
  if (baseOffset < log.logEndOffset && !(isEmpty && batch.lastOffset(records, p) >= log.logEndOffset))
    throw new KafkaError(OFFSET_OUT_OF_RANGE, `The leader sent offset ${baseOffset}, which is below the log end offset ${log.logEndOffset}`)
  if (epoch >= 0 && epoch < log.epochs.latestEpoch)
    throw new KafkaError(
      FENCED_LEADER_EPOCH,
      `The leader sent a batch with leader epoch ${epoch}, but the log already has epoch ${log.epochs.latestEpoch}`,
    )
  try {
    return readProducerBatch(records, p)
  } catch (error) {
    if (error instanceof ProtocolError) throw new KafkaError(CORRUPT_MESSAGE, `The leader sent ${error.message}`)
    throw error
  }
}

function fetchedBatchFault(records: Buffer, p: number): string | undefined {
  if (p + batch.BATCH_HEADER_BYTES > records.length) return `an incomplete batch header of ${records.length - p} bytes`
  const fault = headerFault(records, p)
  if (fault !== undefined) return fault
  const isWhole = p + batch.batchSize(records, p) <= records.length
  return isWhole && batch.crcIsValid(records, p) ? undefined : `a damaged batch at offset ${batch.baseOffset(records, p)}`
}
