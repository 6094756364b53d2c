// Follows the transactions of a log while compaction reads its batches in order. Modelled on Kafka's CleanedTransactionMetadata.
// - The records of aborted transactions are removed, and do not count as the newest of their keys.
// - A marker stays as long as a batch of its transaction is in the log, and then until its delete horizon, like a tombstone: a consumer may
//   have read the records and not the marker yet.
// - An aborted transaction is removed from the transaction index together with its marker (../segments/aborted-index.ts).

import * as batch from '../../protocol/batch.ts'
import { readProducerBatch } from '../batches/producer-batch.ts'
import type { AbortedTransaction } from '../segments/aborted-index.ts'
import { type CleaningRule, expireMarker, withoutRecords } from './clean-batch.ts'

/** Tells which batches belong to aborted transactions. Batches must come in the order of the log. */
export class AbortedRanges {
  readonly #aborted: readonly AbortedTransaction[]
  #next = 0
  /** For each producer id, the latest aborted transaction that starts at or before the current batch. */
  readonly #begun = new Map<number, AbortedTransaction>()

  /** @param aborted  the aborted transactions, ordered by first offset */
  constructor(aborted: readonly AbortedTransaction[]) {
    this.#aborted = aborted
  }

  hasBatch(b: Buffer, p: number): boolean {
    if (!batch.isTransactional(b, p)) return false
    const baseOffset = batch.baseOffset(b, p)
    while (this.#next < this.#aborted.length && this.#aborted[this.#next]!.firstOffset <= baseOffset) {
      const begun = this.#aborted[this.#next++]!
      this.#begun.set(begun.producerId, begun)
    }
    const last = this.#begun.get(batch.producerId(b, p))
    return last !== undefined && baseOffset < last.lastOffset
  }
}

export class CleanedTransactions {
  readonly #aborted: AbortedRanges
  /** Ids of the producers for which the scan has seen a data batch since their last marker. Their next marker must be kept. */
  readonly #withBatches = new Set<number>()

  constructor(aborted: readonly AbortedTransaction[]) {
    this.#aborted = new AbortedRanges(aborted)
  }

  /**
   * Removes aborted records, and expires transaction markers that are no longer needed.
   * @param mayBeEmpty  keep the batch's header even if no record remains
   * @returns the rewritten batch; undefined if unchanged; 'drop' if removed; 'records' if the caller must still compact it by key
   */
  clean(b: Buffer, p: number, rule: CleaningRule, mayBeEmpty: boolean): Buffer | 'drop' | 'records' | undefined {
    if (!batch.isTransactional(b, p)) return 'records'
    const producerId = batch.producerId(b, p)
    if (!batch.isControl(b, p)) {
      this.#withBatches.add(producerId)
      if (!this.#aborted.hasBatch(b, p) || batch.baseOffset(b, p) > rule.map.latestOffset) return 'records'
      return withoutRecords(b, p, mayBeEmpty)
    }
    if (readProducerBatch(b, p)?.type !== 'marker') return undefined
    const isNeeded = this.#withBatches.delete(producerId) || mayBeEmpty
    return isNeeded || batch.baseOffset(b, p) > rule.map.latestOffset ? undefined : expireMarker(b, p, rule)
  }
}
