// A log has *reached* a leader epoch when it has all records that this epoch began with, and so all that were committed before it.
// Replicas compare their logs by that epoch (src/replication/leader/best-log.ts). A record of the epoch shows it. An epoch without
// records is stored in the `meta` database, where Raft would append an empty entry.
//
// Example: broker 1 has one record from epoch 1, and broker 2 another one, from epoch 2. Broker 1 leads epoch 3, and commits its record.
// If broker 2 now returns with a copy from before, only the stored epoch 3 shows that the older record is the committed one.
import type { Clock, Kv, KvOperation } from '../../env/env.ts'
import type { ReachedEpoch } from '../directory/durable-state.ts'
import { ackableOffset } from './ackable.ts'
import { failLog } from './failure.ts'
import type { LogState } from './state.ts'

/** The latest epoch that the log has durably reached; -1 if there is none. A stored epoch counts only if the log has its start. */
export function reachedEpochOf(log: LogState): number {
  const { reached, epochs, logStartOffset } = log
  const endOffset = ackableOffset(log)
  const ofRecords = endOffset === 0 ? -1 : epochs.epochAt(Math.max(endOffset - 1, logStartOffset))
  return Math.max(ofRecords, endOffset >= reached.startOffset ? reached.epoch : -1)
}

/** Stores the reached epochs of all logs with one write for each turn of the event loop, because a failover changes thousands at once. */
export class ReachedEpochs {
  readonly #clock: Clock
  readonly #meta: Kv
  #next: { readonly epochs: Map<LogState, ReachedEpoch>; readonly stored: Promise<void> } | undefined
  /** The epochs of each write that is under way. */
  readonly #writing = new Set<ReadonlyMap<LogState, ReachedEpoch>>()

  constructor(clock: Clock, meta: Kv) {
    this.#clock = clock
    this.#meta = meta
  }

  /**
   * Resolves when the epoch is durable. It also resolves if the write fails, which stops the node.
   * An epoch whose start is not ackable yet is stored later, and the call resolves at once. Otherwise it would replace the stored epoch,
   * and after a power cut neither would count.
   */
  store(log: LogState, reached: ReachedEpoch): Promise<void> {
    log.nextReached = ackableOffset(log) < reached.startOffset ? reached : undefined
    if (log.nextReached !== undefined) return Promise.resolve()
    if (log.reached.epoch === reached.epoch && log.reached.startOffset === reached.startOffset) return Promise.resolve()
    this.#next ??= { epochs: new Map(), stored: new Promise<void>(resolve => this.#clock.turn(resolve)).then(() => this.#write()) }
    this.#next.epochs.set(log, reached)
    return this.#next.stored
  }

  isWriting(log: LogState): boolean {
    return this.#writing.values().some(epochs => epochs.has(log))
  }

  async #write(): Promise<void> {
    const epochs = new Map([...this.#next!.epochs].filter(([log]) => log.phase === 'open'))
    this.#next = undefined
    this.#writing.add(epochs)
    const operations = [...epochs].map(([log, reached]): KvOperation => log.directory.durable.putReachedEpoch(reached))
    const error = operations.length === 0 ? undefined : await this.#meta.batch(operations, { sync: true }).catch((error: Error) => error)
    this.#writing.delete(epochs)
    for (const [log, reached] of epochs) {
      if (error !== undefined) failLog(log, error)
      else if (log.phase === 'open') {
        log.reached = reached
        log.listener.progressed()
      }
    }
  }
}
