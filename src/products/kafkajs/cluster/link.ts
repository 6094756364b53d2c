// The connections of one producer or consumer: opened by `connect`, closed by `disconnect`.
import { type Cluster, Deadline } from '../../../client/engine.ts'
import type { Kafka as Client } from '../../../client/kafka.ts'
import { within } from '../../../env/env.ts'
import type { RequestObserver } from '../../../net/kafka/connection.ts'
import { KafkaJSNonRetriableError } from '../errors.ts'
import type { Common } from '../settings.ts'
import type { RetryOptions } from '../types.ts'
import { retrying } from './retries.ts'

export interface LinkOptions {
  readonly retry: RetryOptions
  readonly cluster: Parameters<Client['openCluster']>[0]
  readonly observe: RequestObserver
}

export interface OpenLink {
  readonly client: Client
  readonly cluster: Cluster
}

/** `disconnect` waits this long for a `connect` that is under way, so that one which nobody has awaited does not fail. */
const CONNECT_END_MS = 1000
/** The cluster asks another broker as well when one has been silent for a moment. This is the time for that. */
const OTHER_BROKERS_MS = 1000

/** One call of `connect` with its tries. */
interface Opening {
  readonly done: Promise<OpenLink>
  readonly cancel: (error: Error) => void
  /** Set when `done` has resolved. */
  link?: OpenLink
}

export class Link {
  readonly #common: Common
  readonly #options: LinkOptions
  #opening: Opening | undefined

  constructor(common: Common, options: LinkOptions) {
    this.#common = common
    this.#options = options
  }

  /** Undefined while there is no connection. */
  get opened(): OpenLink | undefined {
    return this.#opening?.link
  }

  /**
   * Connects to a broker, unless that is done.
   * @throws the error of the last try, when as many have failed as `retry` allows
   */
  connect(): Promise<OpenLink> {
    this.#opening ??= this.#open()
    return this.#opening.done
  }

  #open(): Opening {
    let cancel: Opening['cancel'] = () => undefined
    const canceled = new Promise<never>((_, reject) => (cancel = reject))
    canceled.catch(() => undefined)
    const done = retrying(this.#common.env, this.#options.retry, () => this.#try(canceled), canceled).then(
      link => (opening.link = link),
      error => {
        if (this.#opening === opening) this.#opening = undefined
        throw error
      },
    )
    const opening: Opening = { done, cancel }
    return opening
  }

  async #try(canceled: Promise<never>): Promise<OpenLink> {
    const client = await Promise.race([this.#common.open(this.#options.observe), canceled])
    const cluster = client.openCluster(this.#options.cluster)
    try {
      await Promise.race([reach(cluster), canceled])
      return { client, cluster }
    } catch (error) {
      cluster.close()
      throw error
    }
  }

  /** The next `connect` opens new connections. The caller has closed whatever used the old ones. */
  async close(): Promise<void> {
    const opening = this.#opening
    if (opening === undefined) return
    this.#opening = undefined
    const ended = opening.done.catch(() => undefined)
    await within(this.#common.env.clock, CONNECT_END_MS, ended)
    opening.cancel(new KafkaJSNonRetriableError('disconnect() was called before a broker had responded'))
    const link = await ended
    link?.cluster.close()
  }
}

/** Resolves when any broker has answered. Silent brokers share one time limit, however many there are. */
function reach(cluster: Cluster): Promise<void> {
  const { connectTimeoutMs, bootstrap, sasl } = cluster.options
  // Each answer of a login has a limit of its own.
  const timeoutMs = connectTimeoutMs * (sasl === undefined ? 1 : 2) + OTHER_BROKERS_MS * (bootstrap.length > 1 ? 1 : 0)
  const connected = new Promise<void>((resolve, reject) => {
    const forget = cluster.onChange(() => {
      if (cluster.metadata.brokers.size > 0) resolve()
    })
    cluster
      .anyConnection()
      .finally(forget)
      .then(() => resolve(), reject)
  })
  return cluster.inTime(new Deadline(cluster.env.clock, timeoutMs), connected)
}
