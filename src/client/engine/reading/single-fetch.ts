// Reads records of one partition with a single Fetch request, for programs that need no consumer.

import type { Connection } from '../../../net/kafka/connection.ts'
import { Fetch } from '../../../protocol/api/01-fetch.ts'
import type { TopicPartition } from '../../../protocol/assignment/topic-partition.ts'
import { errorMessage, errorName, KafkaError, NONE, UNKNOWN_SERVER_ERROR } from '../../../protocol/errors.ts'
import { type AbortedTransaction, type ConsumedRecord, isExhausted, openFetched, takeRecords, toConsumed } from './fetched-records.ts'

export interface FetchPlace extends TopicPartition {
  readonly offset: number
  /** The first batch comes whole, even if it is larger. */
  readonly maxBytes: number
  /** True: the answer ends at the last stable offset, and names aborted transactions. */
  readonly isCommitted: boolean
}

export interface FetchedBatches {
  readonly place: FetchPlace
  readonly bytes: Buffer
  readonly aborted: readonly AbortedTransaction[] | null
}

/** The last version of Fetch that names topics. */
const FETCH_VERSION = 12
const MAX_BATCH_BYTES = 128 * 1024 * 1024
/** Compressed records may be a thousand times as large as their fetch. After this many bytes, the rest is left to the next one. */
const ENOUGH_BYTES = 4 * 1024 * 1024

/** @throws KafkaError with the error of the partition */
export async function fetchBatches(connection: Connection, place: FetchPlace, timeoutMs: number): Promise<FetchedBatches> {
  const { topic, partition, offset: fetchOffset, maxBytes, isCommitted } = place
  const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: maxBytes }] }]
  const request = { maxWaitMs: 0, minBytes: 0, maxBytes, isolationLevel: isCommitted ? 1 : 0, topics, forgottenTopicsData: [], rackId: '' }
  const { responses } = await connection.request(Fetch, request, { version: FETCH_VERSION, timeoutMs })
  const { errorCode = UNKNOWN_SERVER_ERROR, records, abortedTransactions } = responses[0]?.partitions[0] ?? {}
  if (errorCode !== NONE) {
    const message = `${topic}-${partition} at offset ${fetchOffset}: ${errorName(errorCode)}: ${errorMessage(errorCode)}`
    throw new KafkaError(errorCode, message).about({ topic, partition })
  }
  return { place, bytes: records ?? Buffer.alloc(0), aborted: isCommitted ? (abortedTransactions ?? []) : null }
}

/**
 * Returns the records from the offset on, and the offset at which the next fetch goes on.
 * @throws ProtocolError if a batch is damaged
 */
export function recordsIn(
  { place: { topic, partition, offset }, bytes, aborted }: FetchedBatches,
  maxRecords = Number.POSITIVE_INFINITY,
): { readonly records: ConsumedRecord[]; readonly nextOffset: number } {
  const records: ConsumedRecord[] = []
  const opened = openFetched({ topic, partition, fetchOffset: offset }, bytes, aborted)
  if (opened === undefined) return { records, nextOffset: offset }
  const one = { maxRecords: 1, maxBatchBytes: MAX_BATCH_BYTES, make: toConsumed }
  for (let sizeBytes = 0; records.length < maxRecords && sizeBytes < ENOUGH_BYTES && !isExhausted(opened.fetched);) {
    takeRecords(opened.fetched, one, records)
    sizeBytes += sizeOfRecords(records.slice(-1))
  }
  return { records, nextOffset: opened.fetched.nextOffset }
}

/** The bytes of their keys, values and headers. */
export function sizeOfRecords(records: readonly ConsumedRecord[]): number {
  let sizeBytes = 0
  for (const { key, value, headers } of records) {
    sizeBytes += (key?.length ?? 0) + (value?.length ?? 0)
    for (const header of headers) sizeBytes += Buffer.byteLength(header.key) + (header.value?.length ?? 0)
  }
  return sizeBytes
}
