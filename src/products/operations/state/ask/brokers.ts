// Sends the requests of the watcher. Nothing is retried, because the next poll asks again.
// A broker that is paused must not hold up the answers of the others. So a request is waited for only briefly, and while it is
// overdue, further requests to that broker fail at once.
import { asFailure, type Cluster } from '../../../../client/engine.ts'
import { type Clock, within } from '../../../../env/env.ts'
import type { Connection } from '../../../../net/kafka/connection.ts'
import { BROKER_NOT_AVAILABLE, KafkaError, REQUEST_TIMED_OUT } from '../../../../protocol/errors.ts'
import type { Address } from '../../../../util/address.ts'
import { type BrokerFacts, mayHaveOldMetadata } from '../facts.ts'
import { whyWaits } from './waiting.ts'

export type Request<T> = (connection: Connection, options: { readonly timeoutMs: number }) => Promise<T>

/** A broker answers in order. Requests that may wait for a disk, for coordinators or for the quorum have connections of their own. */
export type Lane = 'main' | 'fetch' | 'group' | 'join'

type Listed = Address & Pick<BrokerFacts, 'isFenced' | 'demotion' | 'progress'>

interface Link {
  /** The duration of its slowest recent answer. A busy broker is given more time. */
  slowestMs: number
  /** The number of requests that are no longer waited for. */
  overdueCount: number
  /** By the monotonic clock; undefined if its last request was answered. */
  failingSinceMs: number | undefined
}

export interface Patience {
  /** Bounds of the time for which an answer is waited for. */
  readonly leastMs: number
  readonly mostMs: number
  /** A broker whose requests have failed for so long is reported as silent. */
  readonly silenceMs: number
  /** The same while its answer may still come. A busy broker is late now and then. */
  readonly latenessMs: number
  /** True: only requests that wait for the quorum have a connection of their own. */
  readonly sharesLanes: boolean
}

const WATCHING: Patience = { leastMs: 1500, mostMs: 15_000, silenceMs: 1000, latenessMs: 5000, sharesLanes: false }
/** The first request opens a connection and logs in. */
const FIRST_ANSWER_MS = 2500
const BOOTSTRAP = -1

export class Brokers {
  readonly #clock: Clock
  readonly #cluster: Cluster
  readonly #addresses: ReadonlyMap<number, Listed>
  readonly #patience: Patience
  readonly #links = new Map<string, Link>()
  /** By node id: ends the last call of `whyWaits`, whose connection does not belong to the client. */
  readonly #cancels = new Map<number, (error: Error) => void>()

  /** @param addresses  by node id; the caller keeps them up to date */
  constructor(clock: Clock, cluster: Cluster, addresses: ReadonlyMap<number, Listed>, patience = WATCHING) {
    this.#patience = patience
    this.#clock = clock
    this.#cluster = cluster
    this.#addresses = addresses
  }

  /** @throws KafkaError, EnvError or ProtocolError */
  async ask<T>(nodeId: number, request: Request<T>, lane: Lane = 'main'): Promise<T> {
    const { leastMs, mostMs, sharesLanes } = this.#patience
    const link = this.#link(nodeId, lane)
    const late = () => new KafkaError(REQUEST_TIMED_OUT, 'no response came in time')
    if (link.overdueCount > 0) throw late()
    const startedMs = this.#clock.now()
    const answer = this.#connect(nodeId, sharesLanes && lane !== 'join' ? 'main' : lane).then(connection =>
      request(connection, { timeoutMs: mostMs }),
    )
    let isSettled = false
    const settled = answer.then(
      () => undefined,
      (error: unknown) => (isUnreachable(error) ? startedMs : undefined),
    )
    const noted = settled.then(failedSinceMs => {
      isSettled = true
      link.failingSinceMs = failedSinceMs === undefined ? undefined : (link.failingSinceMs ?? failedSinceMs)
      if (failedSinceMs === undefined) link.slowestMs = Math.max(this.#clock.now() - startedMs, link.slowestMs * 0.95)
    })
    await within(this.#clock, Math.min(mostMs, Math.max(leastMs, 2 * link.slowestMs)), noted)
    if (isSettled) return answer
    link.overdueCount++
    link.failingSinceMs ??= startedMs
    void noted.then(() => link.overdueCount--)
    throw late()
  }

  /**
   * Asks one broker after the other until one answers. The order is fixed, because their views may differ for a moment.
   * @throws the error of the last broker
   */
  async askAny<T>(request: Request<T>): Promise<T> {
    for (const nodeId of this.#answering()) {
      try {
        return await this.ask(nodeId, request)
      } catch (error) {
        if (!isUnreachable(asFailure(error))) throw error
      }
    }
    return this.ask(BOOTSTRAP, request)
  }

  /** A broker that has answered last time, or else -1 for a bootstrap server. */
  get anyId(): number {
    return this.#answering().find(nodeId => this.#link(nodeId, 'main').failingSinceMs === undefined) ?? BOOTSTRAP
  }

  isSilent(nodeId: number): boolean {
    const { failingSinceMs = Number.POSITIVE_INFINITY, overdueCount } = this.#link(nodeId, 'main')
    return this.#clock.now() - failingSinceMs >= (overdueCount > 0 ? this.#patience.latenessMs : this.#patience.silenceMs)
  }

  /** See waiting.ts. */
  whyWaits({ nodeId, host, port }: Address & { readonly nodeId: number }): Promise<string> {
    const { env, options } = this.#cluster
    const asked = whyWaits(env, { host, port, tls: options.tls, onCancelable: cancel => void this.#cancels.set(nodeId, cancel) })
    return asked.finally(() => this.#cancels.delete(nodeId))
  }

  close(): void {
    for (const cancel of this.#cancels.values()) cancel(new KafkaError(BROKER_NOT_AVAILABLE, 'the watcher is closed'))
    this.#cluster.close()
  }

  /** The brokers in service. Those that fail come last, and before them those with old metadata. A demoted broker responds late. */
  #answering(): number[] {
    const live = [...this.#addresses].filter(([, { isFenced }]) => !isFenced)
    const responding = live.filter(([nodeId]) => this.#link(nodeId, 'main').failingSinceMs === undefined).map(([, broker]) => broker)
    const rank = (broker: Listed) =>
      !responding.includes(broker) ? 3 : mayHaveOldMetadata(broker.progress, responding) ? 2 : Number(broker.demotion !== undefined)
    return live.sort(([aId, a], [bId, b]) => rank(a) - rank(b) || aId - bId).map(([nodeId]) => nodeId)
  }

  #link(nodeId: number, lane: Lane): Link {
    const key = `${nodeId}/${lane}`
    if (!this.#links.has(key)) this.#links.set(key, { slowestMs: FIRST_ANSWER_MS, overdueCount: 0, failingSinceMs: undefined })
    return this.#links.get(key)!
  }

  #connect(nodeId: number, lane: Lane): Promise<Connection> {
    if (nodeId === BOOTSTRAP) return this.#cluster.anyConnection()
    const address = this.#addresses.get(nodeId)
    if (address === undefined || address.isFenced) return Promise.reject(new KafkaError(BROKER_NOT_AVAILABLE, 'it is down'))
    return this.#cluster.connectionTo({ host: address.host, port: address.port }, lane)
  }
}

/** True if the error is no answer of the broker. */
export function isUnreachable(error: unknown): boolean {
  return !(error instanceof KafkaError) || error.code === REQUEST_TIMED_OUT || error.code === BROKER_NOT_AVAILABLE
}
