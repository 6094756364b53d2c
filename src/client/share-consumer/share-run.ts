// `run` of a share consumer: joins the group, gives records to the program's function, and leaves the group at the end.
//
// Promises:
// - A record is accepted only when its call has ended well. Otherwise the group delivers it again.
// - Records stay locked for this member while the program works on them, however long that takes.

import type { SharedRecord } from '../api.ts'
import { type Cluster, OwnCalls, ShareReader } from '../engine.ts'
import type { Producer } from '../producer/producer.ts'
import { abandonDeadLetters } from '../run/dead-letters.ts'
import type { CheckedShareRunOptions, ProcessingOptions, ShareRunOptions } from '../run/options.ts'
import { type Processing, processRecords } from '../run/processing.ts'
import { onAbort } from '../signal.ts'

export interface ShareRunPorts {
  readonly groupId: string
  readonly topics: readonly string[]
  readonly openProducer: () => Producer
}

export class ShareRun<R> {
  readonly #reader: ShareReader
  readonly #concurrency: number
  readonly #processing: Processing<R>
  readonly #ownCalls: OwnCalls
  /** Records that `onError` has given up. */
  readonly #rejected = new WeakSet<SharedRecord>()
  #failure: { readonly error: unknown } | undefined
  #producer: Producer | undefined

  constructor(cluster: Cluster, options: CheckedShareRunOptions<R>, ports: ShareRunPorts) {
    const { random, logger } = cluster.env
    this.#concurrency = options.concurrency
    this.#ownCalls = new OwnCalls(random)
    this.#reader = new ShareReader(cluster, { groupId: ports.groupId, topics: ports.topics, concurrency: this.#concurrency }, error =>
      this.#fail(error),
    )
    this.#processing = {
      // The records are those that this class gives to `processRecords`.
      options: { ...options, ...this.#rejecting(options) } as ProcessingOptions<R>,
      random,
      logger,
      observation: cluster.observation,
      groupId: ports.groupId,
      pause: (_, waitMs) => this.#reader.pause(waitMs),
      producer: () => (this.#producer ??= ports.openProducer()),
    }
  }

  /** Whether the present call comes from the program's function, or from one that it awaits. */
  get isCaller(): boolean {
    return this.#ownCalls.isPresent
  }

  subscribe(topics: readonly string[]): void {
    this.#reader.subscribe(topics)
  }

  /** Resolves when the run is over and the member has left the group. Rejects with the error that ended the run. */
  async done(): Promise<void> {
    const { signal } = this.#processing.options
    const forget = signal === undefined ? undefined : onAbort(signal, () => this.end())
    if (signal?.aborted === true) this.end()
    this.#reader.start()
    try {
      await Promise.all(Array.from({ length: this.#concurrency }, () => this.#work()))
    } finally {
      forget?.()
      await this.#reader.leave()
      await this.#producer?.close()
    }
    if (this.#failure !== undefined) throw this.#failure.error
  }

  /** Calls under way go on to their end. */
  end(): void {
    this.#reader.end()
  }

  /** The time for closing is over. Copies for the dead-letter topic are not waited for, and their records come again. */
  abandon(): void {
    abandonDeadLetters(this.#producer)
  }

  #fail(error: unknown): void {
    this.#failure ??= { error }
    this.end()
  }

  // -------------------------------------------------------------------------------------------------------------------------- processing

  /** One of as many loops as calls are allowed at the same time. */
  async #work(): Promise<void> {
    const reader = this.#reader
    for (let delivery = await reader.next(); delivery !== undefined; delivery = await reader.next()) {
      const { record } = delivery
      let isDone = false
      try {
        isDone = await this.#ownCalls.follow(() => processRecords(this.#processing, [record]))
      } catch (error) {
        this.#fail(error)
      }
      reader.settle(delivery, !isDone ? 'release' : this.#rejected.has(record) ? 'reject' : 'accept')
      if (reader.turns.isDueAtRecord()) await reader.turns.take()
    }
  }

  /** Without a `deadLetterTopic`, the group itself may put the record aside. */
  #rejecting({ onError, deadLetterTopic }: ShareRunOptions<R>): Pick<ShareRunOptions<R>, 'onError'> {
    if (onError === undefined || deadLetterTopic !== undefined) return {}
    return {
      onError: async (error, record) => {
        await onError(error, record)
        this.#rejected.add(record)
      },
    }
  }
}
