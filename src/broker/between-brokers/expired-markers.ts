// Offered records (offered-records.ts) may lack the marker of a transaction that is open in the leader's log, because compaction has
// removed it. The producer's next commit would then commit that transaction too. A marker expires only when no batch of its transaction
// is left (src/log/compaction/cleaned-transactions.ts). So the leader aborts each open transaction of which the sender has no batch: its
// records were aborted, or newer ones have replaced them. The new marker takes an offset that compaction has freed.
// Example: the leader ends with a transaction's record at 2. The sender has removed that record and the marker at 3, and offers the records
// from 4 on. The leader appends an abort marker at 3, and then those records.
import type { PartitionLog } from '../../log/partition-log.ts'
import * as batch from '../../protocol/batch.ts'
import { encodeTxnMarker } from '../../protocol/txn-marker.ts'

/** The sender's description of a log that may lack markers. */
export interface ExpiredMarkers {
  /** Where the two logs split; -1 if the sender has all markers from there on. */
  readonly splitOffset: number
  /** The producers whose transaction is open at `splitOffset`, and still has a batch before it in the sender's log. */
  readonly keptProducerIds: number[]
}

export const NO_EXPIRED_MARKERS: ExpiredMarkers = { splitOffset: -1, keptProducerIds: [] }

/**
 * @param records  the batches that are to follow the end of the log
 * @returns them with the abort markers; undefined if a marker may be missing, and no offset is free for it
 */
export function withAbortMarkers(
  log: Pick<PartitionLog, 'producers' | 'logEndOffset'>,
  records: Buffer,
  { splitOffset, keptProducerIds, timestamp }: ExpiredMarkers & { readonly timestamp: number },
): Buffer | undefined {
  const batches: Buffer[] = []
  for (let p = 0; p < records.length; p += batches.at(-1)!.length) {
    if (p + batch.BATCH_HEADER_BYTES > records.length || batch.batchSize(records, p) < batch.BATCH_HEADER_BYTES) return undefined
    batches.push(records.subarray(p, p + batch.batchSize(records, p)))
  }
  const nextOffsetOf = (producerId: number): number => {
    const next = batches.find(b => batch.producerId(b, 0) === producerId)
    return next === undefined ? Number.MAX_SAFE_INTEGER : batch.baseOffset(next, 0)
  }
  const doubtful = [...log.producers.openTransactions.values()]
    .map(({ producerId }) => ({ ...log.producers.producers.get(producerId)!, nextOffset: nextOffsetOf(producerId) }))
    .filter(each => (each.batches.at(-1)?.lastOffset ?? each.transactionFirstOffset) < splitOffset)
    .filter(({ producerId }) => !keptProducerIds.includes(producerId))
    .sort((one, other) => one.nextOffset - other.nextOffset)
  const chunks: Buffer[] = []
  let offset = log.logEndOffset
  // Until the first gap no marker can be missing, so a producer's next batch belongs to its open transaction.
  let isGapless = offset === splitOffset
  for (const b of batches) {
    const baseOffset = batch.baseOffset(b, 0)
    isGapless &&= offset === baseOffset
    for (const { producerId, epoch, coordinatorEpoch } of doubtful.splice(0, baseOffset - offset)) {
      const abort = { producerId, producerEpoch: epoch, coordinatorEpoch: Math.max(0, coordinatorEpoch), committed: false, timestamp }
      chunks.push(encodeTxnMarker(abort))
      batch.setBaseOffset(chunks.at(-1)!, 0, offset++)
    }
    if (doubtful[0]?.nextOffset === baseOffset) {
      if (!isGapless) return undefined
      doubtful.shift()
    }
    chunks.push(b)
    offset = batch.lastOffset(b, 0) + 1
  }
  return Buffer.concat(chunks)
}
