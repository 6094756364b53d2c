// Reads records from the bytes of one fetched partition. Pure.
// Facts:
// - An answer holds whole batches as the broker stores them. The first may begin before the requested offset, the last may be cut off.
// - A batch may be empty, because compaction keeps the last one of each producer. Its last offset moves the position forward.
// - Control batches (transaction markers) are never returned to the user.
// - With read_committed the broker lists aborted transactions. The records of their producers from firstOffset up to the abort marker are
//   left out (KIP-98).
import * as batch from '../../../protocol/batch.ts'
import { BATCH_HEADER_BYTES, BATCH_MAGIC, LOG_OVERHEAD } from '../../../protocol/batch.ts'
import { ProtocolError } from '../../../protocol/errors.ts'
import { type OpenBatch, offsetIn, openBatch, type RecordHeader, timestampIn } from '../../../protocol/records.ts'
import { isAbortMarker } from '../../../protocol/txn-marker.ts'

export interface ConsumedRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** Milliseconds since 1970: the time of creation or of the append, as the topic's message.timestamp.type says. */
  readonly timestamp: number
  /** Points into the fetched bytes, like `value`, and keeps all of them in memory: copy it to keep it for long. */
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly RecordHeader[]
  /** Leader epoch in which the record was written; -1 when not known. */
  readonly leaderEpoch: number
}

export interface FetchedBytes {
  readonly topic: string
  readonly partition: number
  readonly bytes: Buffer
  /** Position of the next batch in `bytes`. */
  p: number
  /** End of the last whole batch. */
  readonly end: number
  /** Offset of the next record to return; records below it are skipped. */
  nextOffset: number
  /** Aborted transactions that begin at or after `p`, ordered by firstOffset; null with read_uncommitted. */
  readonly aborted: AbortedTransaction[] | null
  /** Ids of producers that are inside an aborted transaction at `p`. */
  readonly abortedProducers: Set<batch.ProducerId>
  /** The batch before `p`, while it has records to return. */
  opened: OpenBatch | undefined
  /** Last offset of the batch before `p`; -1 at the beginning. */
  openedLastOffset: number
  openedEpoch: number
}

export interface AbortedTransaction {
  readonly producerId: batch.ProducerId
  readonly firstOffset: number
}

/** Makes what the program gets for a record: the one at which `opened.walk` stands. */
export type MakeRecord<R> = (opened: OpenBatch, offset: number, fetched: FetchedBytes) => R

/**
 * @param records  as in the Fetch answer
 * @returns the whole batches, the offset to fetch from next, and the leader epoch of the record before it; undefined without a whole batch
 */
export function openFetched(
  of: { readonly topic: string; readonly partition: number; readonly fetchOffset: number },
  records: Buffer,
  aborted: readonly AbortedTransaction[] | null,
): { fetched: FetchedBytes; nextFetchOffset: number; lastEpoch: number } | undefined {
  let end = 0
  let nextFetchOffset = of.fetchOffset
  let lastEpoch = -1
  while (records.length - end >= LOG_OVERHEAD) {
    const size = batch.batchSize(records, end)
    if (size > records.length - end) break
    if (size < BATCH_HEADER_BYTES || batch.magic(records, end) !== BATCH_MAGIC) {
      throw new ProtocolError(
        `the fetch response for ${of.topic}-${of.partition} at offset ${nextFetchOffset} has no batch in message format 2`,
      )
    }
    nextFetchOffset = Math.max(nextFetchOffset, batch.lastOffset(records, end) + 1)
    lastEpoch = batch.leaderEpoch(records, end)
    end += size
  }
  if (end === 0) return undefined
  const fetched: FetchedBytes = {
    topic: of.topic,
    partition: of.partition,
    bytes: records,
    p: 0,
    end,
    nextOffset: of.fetchOffset,
    aborted: aborted === null ? null : [...aborted].sort((a, b) => a.firstOffset - b.firstOffset),
    abortedProducers: new Set(),
    opened: undefined,
    openedLastOffset: -1,
    openedEpoch: -1,
  }
  return { fetched, nextFetchOffset, lastEpoch }
}

export function isExhausted(fetched: FetchedBytes): boolean {
  return fetched.opened === undefined && fetched.p >= fetched.end
}

/**
 * Adds up to `maxRecords` records to `out`. Afterwards `nextOffset` lies after the last of them, and after skipped batches.
 * @throws ProtocolError when a batch is damaged; `nextOffset` is then the first offset in it that was not returned
 */
export function takeRecords<R>(
  fetched: FetchedBytes,
  o: { readonly maxRecords: number; readonly maxBatchBytes: number; readonly make: MakeRecord<R> },
  out: R[],
): void {
  const { maxRecords, maxBatchBytes, make } = o
  const limit = out.length + maxRecords
  while (out.length < limit) {
    if (fetched.opened !== undefined) takeOpened(fetched, fetched.opened, limit, make, out)
    else if (fetched.p < fetched.end) openNext(fetched, maxBatchBytes)
    else return
  }
}

const NO_HEADERS: readonly RecordHeader[] = Object.freeze([])

export function toConsumed(opened: OpenBatch, offset: number, { topic, partition, openedEpoch }: FetchedBytes): ConsumedRecord {
  const { walk } = opened
  return {
    topic,
    partition,
    offset,
    timestamp: timestampIn(opened),
    key: walk.key(),
    value: walk.value(),
    headers: walk.headerCount === 0 ? NO_HEADERS : walk.headers(),
    leaderEpoch: openedEpoch,
  }
}

/** Adds records of the open batch until there are `limit`. */
function takeOpened<R>(fetched: FetchedBytes, opened: OpenBatch, limit: number, make: MakeRecord<R>, out: R[]): void {
  const { walk } = opened
  while (out.length < limit && walk.next()) {
    const offset = offsetIn(opened)
    if (offset < fetched.nextOffset) continue
    out.push(make(opened, offset, fetched))
    fetched.nextOffset = offset + 1
  }
  if (!walk.isAtLast) return
  // Checks that nothing follows the last record.
  if (out.length === limit) walk.next()
  fetched.opened = undefined
  // Compaction may have removed the last records of the batch.
  fetched.nextOffset = Math.max(fetched.nextOffset, fetched.openedLastOffset + 1)
}

function openNext(fetched: FetchedBytes, maxBatchBytes: number): void {
  const { bytes, p } = fetched
  fetched.openedLastOffset = batch.lastOffset(bytes, p)
  if (holdsUserData(fetched)) fetched.opened = openBatch(bytes, p, { maxBytes: maxBatchBytes })
  else fetched.nextOffset = Math.max(fetched.nextOffset, fetched.openedLastOffset + 1)
  fetched.openedEpoch = batch.leaderEpoch(bytes, p)
  fetched.p += batch.batchSize(bytes, p)
}

function holdsUserData(fetched: FetchedBytes): boolean {
  const { bytes, p, aborted, abortedProducers } = fetched
  const lastOffset = batch.lastOffset(bytes, p)
  const producerId = batch.exactProducerId(bytes, p)
  while (aborted !== null && aborted.length > 0 && aborted[0]!.firstOffset <= lastOffset) abortedProducers.add(aborted.shift()!.producerId)
  if (batch.isControl(bytes, p)) {
    if (abortedProducers.has(producerId) && isAbortMarker(bytes, p)) abortedProducers.delete(producerId)
    return false
  }
  if (batch.isTransactional(bytes, p) && abortedProducers.has(producerId)) return false
  return batch.recordCount(bytes, p) > 0 && lastOffset >= fetched.nextOffset
}
