// A consumer in a share group: the members take the records of a topic like jobs from a queue. This class owns the connections,
// and share-run.ts does the work.

import { within } from '../../env/env.ts'
import { type Calls, Checks, lenient, strict } from '../../util/input/calls.ts'
import { listOf, name, type TellUnknown } from '../../util/input/shape.ts'
import type { SharedRecord } from '../api.ts'
import type { Cluster } from '../engine.ts'
import { CLOSING, type CloseOptions } from '../input.ts'
import type { Producer } from '../producer/producer.ts'
import { type CheckedShareRunOptions, type ShareRunOptions, shareRunOptions } from '../run/options.ts'
import { ShareRun } from './share-run.ts'

export interface ShareConsumerOptions {
  readonly groupId: string
  /** Creates the producer for the dead-letter topic. */
  readonly openProducer: () => Producer
  readonly tellUnknown: TellUnknown
}

const CALLS = {
  subscribe: lenient({ topics: listOf(name, "a list of topics, such as ['jobs']") }),
  run: strict({ options: shareRunOptions }),
  close: lenient({ options: CLOSING }),
} satisfies Calls<ShareConsumer>

export class ShareConsumer {
  readonly #cluster: Cluster
  readonly #options: ShareConsumerOptions
  readonly #checks: Checks<typeof CALLS>
  readonly #onClose: () => void
  #topics: readonly string[] = []
  #running:
    | { readonly run: Pick<ShareRun<unknown>, 'isCaller' | 'subscribe' | 'end' | 'abandon'>; readonly done: Promise<void> }
    | undefined
  #closing: Promise<void> | undefined

  /** @internal made by `Kafka.shareConsumer` */
  constructor(cluster: Cluster, options: ShareConsumerOptions, onClose: () => void) {
    this.#cluster = cluster
    this.#options = options
    this.#checks = new Checks('consumer', CALLS, options.tellUnknown)
    this.#onClose = onClose
  }

  /** Says which topics `run` reads. A later call changes them. */
  subscribe(topics: readonly string[]): void {
    const given = this.#checks.read('subscribe', { topics })
    this.#checkOpen()
    if (given.topics.length === 0) throw new RangeError('subscribe to at least one topic')
    this.#topics = [...given.topics]
    this.#running?.run.subscribe(this.#topics)
  }

  /**
   * Joins the group and processes records until the consumer is closed, or `signal` is aborted. Each record goes to one member, and counts
   * as done when the call for it has ended. It stays reserved for this member however long that takes.
   * @param options.each  processes one record
   * @throws the error of a record that failed for good, if there is neither `onError` nor `deadLetterTopic`. The record comes again
   * @throws KafkaError GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED, GROUP_MAX_SIZE_REACHED; UNSUPPORTED_VERSION if the brokers
   *   have no share groups …
   * @example
   * ```ts
   * const jobs = kafka.shareConsumer({ groupId: 'thumbnails' })
   * jobs.subscribe(['pictures'])
   * await jobs.run({ each: picture => shrink(picture), concurrency: 10, retries: 5, deadLetterTopic: 'pictures.failed' })
   * ```
   */
  async run<R = SharedRecord>(options: ShareRunOptions<R>): Promise<void> {
    const given = this.#checks.read('run', { options })
    this.#checkOpen()
    if (this.#running !== undefined)
      throw new Error(
        'run() is already in progress: a consumer allows only one at a time; use its option concurrency for parallel processing',
      )
    if (this.#topics.length === 0) throw new Error('subscribe to a topic before run')
    const { groupId, openProducer } = this.#options
    const run = new ShareRun(this.#cluster, given.options as CheckedShareRunOptions<R>, { groupId, openProducer, topics: this.#topics })
    const done = this.#cluster.occupancy.duringWork(() => run.done())
    this.#running = { run, done }
    try {
      await done
    } finally {
      this.#running = undefined
    }
  }

  /**
   * Closes the consumer; further calls return the same promise. A `run` first ends the calls under way, and leaves the group. If the
   * function of `run` itself closes the consumer, the promise resolves at once, and the consumer closes when that function has ended.
   */
  close(options?: CloseOptions): Promise<void> {
    return this.#checks.before('close', { options }, given => {
      const isOwnCall = this.#running?.run.isCaller === true
      this.#closing ??= this.#close(given.options.timeoutMs)
      return isOwnCall ? Promise.resolve() : this.#closing
    })
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(timeoutMs: number): Promise<void> {
    this.#cluster.beginClosing()
    try {
      if (this.#running !== undefined) {
        const { run, done } = this.#running
        run.end()
        await within(
          this.#cluster.env.clock,
          timeoutMs,
          done.catch(() => undefined),
        )
      }
    } finally {
      this.#running?.run.abandon()
      this.#cluster.close()
      this.#onClose()
    }
  }

  #checkOpen(): void {
    if (this.#closing !== undefined) throw new Error('the consumer is closed')
  }
}
