// Limits how many producers the logs of a node remember. Kafka limits them by time alone (producer.id.expiration.ms), so a client that
// takes a new producer id for every batch fills its memory within minutes. Here a log that exceeds its share evicts its longest-idle
// producers, unless they have an open transaction. The effect is the same as if they had expired: the next batch is accepted with any
// sequence (KIP-360), and a very late retry would be stored twice.

import { COUNTS } from '../../limits/budgets.ts'
import type { ProducerBatch } from '../batches/producer-batch.ts'
import type { CompletedTransaction, ProducerState } from './producer-state.ts'

/** Number of producers that each log may remember even when the node-wide limit on producers is exceeded. */
const LOG_SHARE = 1000

export class ProducerBudget {
  readonly #nodeLimit: number
  readonly #logLimit: number
  readonly #logShare: number
  /** Each log's number of producers at the last call of `note`. */
  readonly #counts = new WeakMap<ProducerState, number>()
  #total = 0

  constructor(o: { nodeLimit?: number; logLimit?: number; logShare?: number } = {}) {
    this.#nodeLimit = o.nodeLimit ?? COUNTS.producers.size
    this.#logLimit = o.logLimit ?? COUNTS.producersOfPartition.size
    this.#logShare = o.logShare ?? LOG_SHARE
  }

  /** Number of producers in all logs of the node. */
  get total(): number {
    return this.#total
  }

  /** Calls ProducerState.apply and returns its result, then enforces the limits on the number of producers. */
  apply(state: ProducerState, it: ProducerBatch, now: number): CompletedTransaction | undefined {
    const ended = state.apply(it, now)
    this.note(state)
    return ended
  }

  /** Recounts a log's producers, and evicts idle ones if a limit is exceeded. Call it whenever their number may have changed. */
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

  /** Removes a producer state from the node's total, because its log was closed or the state was replaced. */
  drop(state: ProducerState): void {
    this.#total -= this.#counts.get(state) ?? 0
    this.#counts.delete(state)
  }
}
