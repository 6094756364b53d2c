// Limits how many producers the logs of a node remember. Kafka limits them by time alone (producer.id.expiration.ms), so a client that
// takes a new producer id for every batch fills its memory within minutes. Here a log beyond its share forgets producers without an open
// transaction, those silent longest first. The effect is the same as if they had expired: the next batch is accepted with any sequence
// (KIP-360), and a very late retry would be stored twice.

import { COUNTS } from '../../limits/budgets.ts'
import type { ProducerBatch } from '../batches/producer-batch.ts'
import type { CompletedTransaction, ProducerState } from './producer-state.ts'

/** Producers that each log may keep, however many the others have. */
const LOG_SHARE = 1000

export class ProducerBudget {
  readonly #nodeLimit: number
  readonly #logLimit: number
  readonly #logShare: number
  /** Number of producers of each state, when it was noted last. */
  readonly #counts = new WeakMap<ProducerState, number>()
  #total = 0

  constructor(o: { nodeLimit?: number; logLimit?: number; logShare?: number } = {}) {
    this.#nodeLimit = o.nodeLimit ?? COUNTS.producers.size
    this.#logLimit = o.logLimit ?? COUNTS.producersOfPartition.size
    this.#logShare = o.logShare ?? LOG_SHARE
  }

  /** Producers of all logs. */
  get total(): number {
    return this.#total
  }

  /** Applies a batch that is in the log, or about to be written. @returns as ProducerState.apply */
  apply(state: ProducerState, it: ProducerBatch, now: number): CompletedTransaction | undefined {
    const ended = state.apply(it, now)
    this.note(state)
    return ended
  }

  /** To be called when the number of producers may have changed. */
  note(state: ProducerState): void {
    const before = this.#counts.get(state) ?? 0
    if (state.producers.size === before) return
    this.#total += state.producers.size - before
    const over = Math.max(
      state.producers.size - this.#logLimit,
      Math.min(this.#total - this.#nodeLimit, state.producers.size - this.#logShare),
    )
    if (over > 0) this.#total -= state.evictIdle(over)
    this.#counts.set(state, state.producers.size)
  }

  /** The log is closed, or has a new state. */
  drop(state: ProducerState): void {
    this.#total -= this.#counts.get(state) ?? 0
    this.#counts.delete(state)
  }
}
