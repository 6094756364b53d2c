// The object through which a program writes within one transaction. The requests to the coordinator are in transaction-session.ts.
import type { Consumer } from '../../api.ts'
import type { ProducerRecord } from '../../record-input.ts'
import type { ConsumerGroupMetadata } from '../group/group.ts'
import type { OffsetToCommit } from '../group/offsets.ts'
import type { DeliveredRecord } from './accumulator.ts'

/** The producer of a transaction, as the transaction sees it. */
export interface TransactionWork {
  send(record: ProducerRecord): Promise<DeliveredRecord>
  sendBatch(records: readonly ProducerRecord[]): Promise<DeliveredRecord[]>
  commitOffsets(member: ConsumerGroupMetadata, offsets: readonly OffsetToCommit[]): Promise<void>
}

/** Records and offsets that become visible together, or not at all. `producer.transaction()` gives it to its callback. */
export class Transaction {
  readonly #work: TransactionWork
  readonly #pending = new Set<Promise<unknown>>()
  #isOver = false
  #failure: unknown

  /** @internal */
  constructor(work: TransactionWork) {
    this.#work = work
  }

  /** As `producer.send`. The record is part of the transaction. If it fails, the whole transaction is aborted, also without an `await`. */
  send(record: ProducerRecord): Promise<DeliveredRecord> {
    return this.#during(() => this.#work.send(record))
  }

  /** As `producer.sendBatch`. The records are part of the transaction. */
  sendBatch(records: readonly ProducerRecord[]): Promise<DeliveredRecord[]> {
    return this.#during(() => this.#work.sendBatch(records))
  }

  /**
   * Commits offsets of the consumer's group with the transaction: the records that were read and those that were written count together.
   * The consumer needs `autoCommit: false`. After an abort, it has to `seek` back to read the records again.
   * @param offsets  default: the offsets after the last records that `poll` returned
   */
  commitOffsets(consumer: Consumer, offsets?: readonly OffsetToCommit[]): Promise<void> {
    return this.#during(async () => {
      const given = offsets ?? consumer.offsetsForTransaction
      // Also without offsets, a consumer that the group has removed is refused.
      await this.#work.commitOffsets(consumer.metadataForTransaction(offsets), given)
    })
  }

  /**
   * As `commitOffsets`, for a member that is no `Consumer`.
   * @internal
   */
  commitOffsetsOf(member: ConsumerGroupMetadata, offsets: readonly OffsetToCommit[]): Promise<void> {
    return this.#during(() => this.#work.commitOffsets(member, offsets))
  }

  /**
   * Settles when everything that was begun has an outcome. Nothing can be added any more.
   * @internal
   * @throws the first error
   */
  async finished(): Promise<void> {
    this.#isOver = true
    await Promise.allSettled(this.#pending)
    if (this.#failure !== undefined) throw this.#failure
  }

  #during<T>(begin: () => Promise<T>): Promise<T> {
    if (this.#isOver)
      return Promise.reject(new Error('the transaction has already ended: await everything within the callback of producer.transaction()'))
    const result = begin()
    this.#pending.add(result)
    const settled = () => void this.#pending.delete(result)
    // `finished` reports the error, so it is no unhandled one if the caller does not await the result.
    result.then(settled, error => {
      this.#failure ??= error
      settled()
    })
    return result
  }
}
