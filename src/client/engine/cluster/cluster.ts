// A client's view of the cluster, and its way to the brokers. Does the I/O for metadata.ts; the connections are in connections.ts.

import { type ClientTls, EnvError, type NetworkEnv, sleep, type Timer } from '../../../env/env.ts'
import type { BodyRewriter, Connection, RequestObserver } from '../../../net/kafka/connection.ts'
import {
  BROKER_NOT_AVAILABLE,
  INVALID_TOPIC_EXCEPTION,
  KafkaError,
  NETWORK_EXCEPTION,
  REQUEST_TIMED_OUT,
} from '../../../protocol/errors.ts'
import { type Address, formatAddress } from '../../../util/address.ts'
import { Observation } from '../../observing/events.ts'
import { isLoginRefusal, type SaslOptions } from '../../sasl.ts'
import { onAbort } from '../../signal.ts'
import { Alarm } from './alarm.ts'
import { askMetadata } from './ask-metadata.ts'
import { withCollisions } from './colliding-topics.ts'
import { Connections, closedError, type Lane, SILENCE_MS } from './connections.ts'
import {
  emptyMetadata,
  type LeaderName,
  leaderOf,
  type MetadataAnswer,
  type MetadataEvent,
  type MetadataState,
  nextAskMs,
  type PartitionMetadata,
  step,
} from './metadata.ts'
import { type Deadline, type Hold, LAST_ATTEMPT_MS, mayWorkLater, Occupancy, timedOut } from './operation.ts'
import type { Reachability } from './reachability.ts'
import { asksForMetadata, type Backoff, backoffMs } from './retry.ts'

export interface ClusterOptions {
  /** Bootstrap servers; at least one. */
  readonly bootstrap: readonly Address[]
  /** Called when no broker answers: returns the bootstrap servers as they are now. Default: they stay the same. */
  readonly findServers?: (() => Promise<readonly Address[]>) | undefined
  /** Undefined: connections are not encrypted. */
  readonly tls?: ClientTls | undefined
  readonly clientId: string
  /** Time limit for connecting to one broker and reading its API versions. */
  readonly connectTimeoutMs: number
  /** Time limit for an answer, in addition to the time for which the request allows the broker to wait. */
  readonly requestTimeoutMs: number
  readonly backoff: Backoff
  /** How to log in; undefined at brokers without logins. */
  readonly sasl?: SaslOptions | undefined
  readonly allowAutoTopicCreation: boolean
  /** Age at which metadata is requested again even if no error was seen. */
  readonly metadataMaxAgeMs: number
  readonly hold: Hold
  /**
   * Whether to close the connection to a broker that does not answer and that the other brokers no longer list,
   * so that its requests are sent to another broker. Must be false for requests that must not be sent twice.
   */
  readonly leavesSilentBrokers: boolean
  readonly reachability: Reachability
  readonly observe?: RequestObserver | undefined
  readonly rewriter?: BodyRewriter | undefined
}

/** Brokers answer Metadata from memory, so one that takes longer is probably down and another one is asked. */
const METADATA_TIMEOUT_MS = 5000
const METADATA_MAX_IDLE_MS = 5 * 60_000
/** Short, because the leader that replaces a dead broker is known within milliseconds. */
const METADATA_BACKOFF: Backoff = { initialMs: 10, maxMs: 1000 }
const REACH_ATTEMPTS = 3
/** After this many Metadata answers that did not help, another broker is asked. */
const MOST_FRUITLESS = 4

interface Answered {
  readonly answer: MetadataAnswer
  readonly answeredBy: Address
}

interface Waiter {
  readonly attempt: () => boolean
  readonly reject: (error: Error) => void
}

export class Cluster {
  readonly env: NetworkEnv
  readonly options: ClusterOptions
  readonly metadata: MetadataState
  readonly occupancy: Occupancy
  readonly observation: Observation
  readonly #connections: Connections
  /** Rings when the next Metadata request is due. */
  readonly #alarm: Alarm
  readonly #listeners = new Set<() => void>()
  readonly #waiters = new Set<Waiter>()
  /** The broker that answered the most recent Metadata request. */
  #answeredBy: Address | undefined
  #answeredAtMs = 0
  #closing = false
  #closed = false

  constructor(env: NetworkEnv, options: ClusterOptions) {
    this.env = env
    this.options = options
    this.occupancy = new Occupancy(options.hold)
    this.observation = new Observation(env, options.clientId)
    const maxima = { maxAgeMs: options.metadataMaxAgeMs, maxIdleMs: METADATA_MAX_IDLE_MS }
    this.metadata = emptyMetadata({ ...maxima, backoff: METADATA_BACKOFF })
    this.#connections = new Connections(env, options, this.metadata, {
      onDoubt: () => this.stale(),
      onReplaced: clusterId => this.#step({ type: 'replaced', clusterId }),
    })
    this.#alarm = new Alarm(env.clock, () => this.#step({ type: 'tick' }))
  }

  /** Keeps the topic's metadata up to date. Ends five minutes after the last call for this topic. */
  want(topic: string): void {
    this.#step({ type: 'wanted', topic })
  }

  unwant(topic: string): void {
    this.#step({ type: 'unwanted', topic })
  }

  /** Reports an error that newer metadata may resolve. */
  stale(): void {
    this.#step({ type: 'stale' })
  }

  /** Reports the leader of a partition that a broker named in an answer (KIP-951). */
  leaderNamed(topic: string, partition: number, leader: LeaderName): void {
    this.#step({ type: 'leaderNamed', topic, partition, leader })
  }

  /** Returns the partition if its leader and the leader's address are known. */
  leaderOf(topic: string, partition: number): PartitionMetadata | undefined {
    return leaderOf(this.metadata, topic, partition)
  }

  /** Calls `listener` after each change of the metadata. Returns a function that removes the listener. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /**
   * Waits until the metadata has what the caller needs.
   * @param check  called after each change; returns undefined to go on waiting. If it throws, the promise rejects with that error
   * @param options.goal  names the awaited thing in the error message, such as "the leader of t-0"
   * @throws KafkaError NETWORK_EXCEPTION after `timeoutMs`
   * @throws the reason of `options.signal` when it is aborted
   */
  until<T>(
    check: () => T | undefined,
    options: { readonly timeoutMs: number; readonly goal: string; readonly signal?: AbortSignal | undefined },
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      const settle = (act: () => void): boolean => {
        this.#waiters.delete(waiter)
        timer?.cancel()
        forget?.()
        act()
        return true
      }
      const attempt = (): boolean => {
        try {
          const found = check()
          return found === undefined ? false : settle(() => resolve(found))
        } catch (error) {
          return settle(() => reject(error as Error))
        }
      }
      const waiter: Waiter = { attempt, reject: error => void settle(() => reject(error)) }
      const { signal } = options
      let timer: Timer | undefined
      let forget: (() => void) | undefined
      if (this.#closed) return reject(closedError())
      if (attempt()) return undefined
      this.#waiters.add(waiter)
      if (signal !== undefined) forget = onAbort(signal, () => waiter.reject(signal.reason))
      timer = this.env.clock.setTimer(options.timeoutMs, () => {
        waiter.reject(this.unreachable(`${options.goal} was not found within ${options.timeoutMs} ms`))
      })
      // If a request is in flight, its answer may bring what is missing. If not, another request follows it.
      if (this.metadata.asking === undefined) this.stale()
      return undefined
    })
  }

  /** Resolves after the next change of the metadata, or after `timeoutMs`. */
  changed(timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#closed) return reject(closedError())
      const timer = this.env.clock.setTimer(timeoutMs, () => void waiter.attempt())
      const waiter: Waiter = {
        attempt: () => {
          this.#waiters.delete(waiter)
          timer.cancel()
          resolve()
          return true
        },
        reject: error => {
          this.#waiters.delete(waiter)
          timer.cancel()
          reject(error)
        },
      }
      this.#waiters.add(waiter)
      return undefined
    })
  }

  /** Returns the error for an operation for which no broker could be reached. */
  unreachable(what: string): KafkaError {
    const cause = this.#connections.lastFailure
    return new KafkaError(NETWORK_EXCEPTION, cause === undefined ? what : `${what}: ${cause.message}`, { cause })
  }

  /**
   * Returns the connection to a node, and opens it if necessary.
   * @throws EnvError, KafkaError or ProtocolError if it cannot be opened
   */
  connection(nodeId: number, lane: Lane = 'main'): Promise<Connection> {
    const address = this.metadata.brokers.get(nodeId)
    if (address === undefined) return Promise.reject(new EnvError('EHOSTUNREACH', `the address of node ${nodeId} is not known`))
    return this.connectionTo(address, lane)
  }

  /** As `connection`, for callers that go on at once if it is open already. */
  openConnection(nodeId: number, lane: Lane = 'main'): Connection | undefined {
    const address = this.metadata.brokers.get(nodeId)
    return address && this.#connections.find(address, lane)
  }

  /**
   * As `connection`, for a node whose address does not come from Metadata.
   * @throws EnvError, KafkaError or ProtocolError if it cannot be opened;
   * KafkaError BROKER_NOT_AVAILABLE if the brokers advertise an address that does not work from this machine
   */
  connectionTo(address: Address, lane: Lane): Promise<Connection> {
    return this.#connections.connect(address, lane).catch((error: Error) => {
      // The broker may be gone, and newer metadata shows that.
      this.stale()
      const addresses = [...this.metadata.brokers.values()]
      const listing = { answeredBy: this.#answeredBy, answeredAtMs: this.#answeredAtMs, addresses, bootstrap: this.options.bootstrap }
      const { reachability } = this.options
      if (!this.#closed) for (const other of reachability.untried(addresses)) this.#connections.connect(other, 'main').catch(() => {})
      const why = reachability.whyUnusable(address, listing, this.env.clock.now())
      throw why === undefined ? error : new KafkaError(BROKER_NOT_AVAILABLE, why, { cause: error })
    })
  }

  /**
   * Returns a connection to any broker: preferably an open one, else one to a known broker or to a bootstrap server.
   * @param doubted  a broker whose answers have not helped, so that it is the turn of another one
   * @throws the error of the last broker tried
   */
  anyConnection(doubted?: Address): Promise<Connection> {
    return this.#connections.any(doubted)
  }

  /** Stops waiting for brokers that are down. Called when the client begins to close. */
  beginClosing(): void {
    this.#closing = true
  }

  /** True if the client is closing and every known address refuses connections. */
  get #isHopeless(): boolean {
    return this.#closing && this.#connections.allRefuse
  }

  /** Closes all connections and rejects all waiting calls. Can be called more than once. */
  close(): void {
    if (this.#closed) return
    this.#closed = true
    this.occupancy.endWork()
    this.#alarm.cancel()
    this.#listeners.clear()
    for (const waiter of [...this.#waiters]) waiter.reject(closedError())
    this.#connections.close()
  }

  // ------------------------------------------------------------------------------------------------------------------------- operations

  /** Settles as the connection does, but rejects with REQUEST_TIMED_OUT and the last known failure when the time is over. */
  connectedInTime<T>(deadline: Deadline, connection: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = this.env.clock.setTimer(deadline.leftMs, () => {
        reject(new KafkaError(REQUEST_TIMED_OUT, this.unreachable('no connection was ready in time').message))
      })
      connection.finally(() => timer.cancel()).then(resolve, reject)
    })
  }

  /**
   * Settles as the attempt does, but rejects with REQUEST_TIMED_OUT soon after the deadline. Connections and requests have time limits of
   * their own, which may be longer. The attempt is not stopped, so its request may still take effect.
   */
  inTime<T>(deadline: Deadline, attempt: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = this.env.clock.setTimer(deadline.leftMs + LAST_ATTEMPT_MS, () => {
        reject(new KafkaError(REQUEST_TIMED_OUT, this.unreachable('no response came in time').message))
      })
      attempt.finally(() => timer.cancel()).then(resolve, reject)
    })
  }

  /**
   * Runs an operation, and repeats it after a backoff while its errors may pass. Newer metadata is requested where that may help.
   * @param attempt  makes one attempt; its error decides whether another one follows.
   * A client that is closing stops once all brokers refuse connections
   * @throws the error of the last attempt
   */
  retrying<T>(deadline: Deadline, attempt: () => Promise<T>): Promise<T> {
    return this.occupancy.during(() => this.#attemptUntil(deadline, attempt), deadline.signal)
  }

  async #attemptUntil<T>(deadline: Deadline, attempt: () => Promise<T>): Promise<T> {
    const { clock, random } = this.env
    for (let attempts = 1; ; attempts++) {
      deadline.signal?.throwIfAborted()
      if (this.#isHopeless) throw this.unreachable('all brokers refuse connections')
      try {
        return await this.inTime(deadline, attempt())
      } catch (error) {
        if (!mayWorkLater(error)) throw error
        const waitMs = backoffMs(this.options.backoff, attempts, random.fraction())
        if (waitMs >= deadline.leftMs) throw timedOut(deadline, error as Error)
        if (error instanceof EnvError || asksForMetadata((error as KafkaError).code)) this.stale()
        if (!this.#isHopeless) await sleep(clock, waitMs)
      }
    }
  }

  /**
   * Settles when a broker has answered a request. One that expects a login accepts the connection, and closes it at the first request.
   * @throws the error of the last broker
   */
  async reachAny(timeoutMs: number): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      const connection = await this.anyConnection()
      try {
        await askMetadata(connection, [], { allowAutoTopicCreation: false, timeoutMs })
        return
      } catch (error) {
        // A broker may have stopped just now, and another one may answer.
        if (attempt === REACH_ATTEMPTS) throw error
      }
    }
  }

  // --------------------------------------------------------------------------------------------------------------------------- metadata

  #step(event: MetadataEvent): void {
    if (this.#closed) return
    let changed = false
    for (const effect of step(this.metadata, event, this.env.clock.now())) {
      if (effect.type === 'ask') void this.#ask(effect.topics)
      else changed = true
    }
    this.#alarm.set(nextAskMs(this.metadata))
    if (!changed) return
    for (const waiter of [...this.#waiters]) waiter.attempt()
    for (const listener of [...this.#listeners]) listener()
    // A waiting call was not satisfied by this change, so it needs a newer answer.
    if (this.#waiters.size > 0) this.stale()
  }

  async #ask(topics: readonly string[]): Promise<void> {
    const fraction = this.env.random.fraction()
    try {
      const { answer, answeredBy } = await this.#askSeveral(topics).catch(error => {
        if (!this.#connections.moveToOtherCluster()) throw error
        return this.#askSeveral(topics)
      })
      if (this.#closed) return
      this.#connections.lastFailure = undefined
      this.#answeredBy = answeredBy
      this.#answeredAtMs = this.env.clock.now()
      this.options.reachability.heard()
      this.#step({ type: 'answered', answer, fraction })
      if (answer.brokers.length > 0) this.#connections.leaveUnlisted()
    } catch (error) {
      if (this.#closed) return
      const { message } = error as Error
      this.#connections.lastFailure = error as Error
      this.options.reachability.unheard(message, this.env.clock.now())
      void this.#connections.findServers()
      const refusal = isLoginRefusal(error) ? error.code : undefined
      this.#step({ type: 'failed', fraction, reason: message, refusal })
      if (refusal !== undefined) for (const waiter of [...this.#waiters]) waiter.reject(error as Error)
    }
  }

  /** Asks one broker, and another one as well each time `SILENCE_MS` passes without an answer. The first answer counts. */
  #askSeveral(topics: readonly string[]): Promise<Answered> {
    return new Promise((resolve, reject) => {
      const asked = new Set<string>()
      let [running, isOver] = [0, false]
      let timer: Timer | undefined
      const settle = (act: () => void) => {
        isOver = true
        timer?.cancel()
        act()
      }
      const attempt = () => {
        running++
        timer = this.env.clock.setTimer(SILENCE_MS, attempt)
        this.#askOne(topics, asked).then(
          answer => {
            if (!isOver) settle(() => resolve(answer))
          },
          (error: Error) => {
            running--
            // All known addresses have been asked.
            timer?.cancel()
            if (!isOver && running === 0) settle(() => reject(error))
          },
        )
      }
      attempt()
    })
  }

  /** @param asked  addresses that parallel requests use, or that have failed */
  async #askOne(topics: readonly string[], asked: Set<string>): Promise<Answered> {
    const timeoutMs = Math.min(METADATA_TIMEOUT_MS, this.options.requestTimeoutMs)
    let failure: Error | undefined
    for (const address of this.#connections.candidates(this.metadata.fruitless < MOST_FRUITLESS ? undefined : this.#answeredBy)) {
      const key = formatAddress(address)
      if (asked.has(key)) continue
      asked.add(key)
      try {
        const connection = await this.#connections.connect(address, 'main')
        // Connecting may take long. A request that names a topic which was deleted meanwhile would create it again.
        const wanted = topics.filter(topic => this.metadata.wanted.has(topic))
        const answer = await askMetadata(connection, wanted, { ...this.options, timeoutMs })
        this.#connections.checkCluster(connection, answer.clusterId)
        const isKnown = (topic: string) => this.metadata.topicErrors.get(topic)?.errorCode === INVALID_TOPIC_EXCEPTION
        return { answer: await withCollisions(connection, answer, { isKnown, timeoutMs }), answeredBy: address }
      } catch (error) {
        failure = error as Error
        if (this.#closed) break
      }
    }
    throw failure ?? this.unreachable('no broker responded')
  }
}
