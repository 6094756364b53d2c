// The client's connections and its current view of the cluster. Does the I/O for metadata.ts.
//
// There is one connection for each address and lane.
// A broker answers in the order of the requests, so a Fetch or JoinGroup that waits at the broker would delay all answers behind it.
// Consumers therefore fetch on a lane of their own, and JoinGroup has a lane apart from the group's other requests.
// A broken connection is opened again when it is needed, after a backoff that doubles with each failure (reconnect.backoff.ms 50 … 1000).

import { type ClientTls, EnvError, type NetworkEnv, sleep, type Timer } from '../../../env/env.ts'
import type { ApiVersionTable } from '../../../net/kafka/api-versions.ts'
import { type BodyRewriter, Connection, type ConnectionOptions, type RequestObserver } from '../../../net/kafka/connection.ts'
import { BROKER_NOT_AVAILABLE, INVALID_TOPIC_EXCEPTION, KafkaError, NETWORK_EXCEPTION } from '../../../protocol/errors.ts'
import { type Address, formatAddress } from '../../../util/address.ts'
import { Observation } from '../../observing/events.ts'
import { isLoginRefusal, logIn, type SaslOptions } from '../../sasl.ts'
import { onAbort } from '../../signal.ts'
import { askMetadata } from './ask-metadata.ts'
import { withCollisions } from './colliding-topics.ts'
import { emptyMetadata, type LeaderName, type MetadataAnswer, type MetadataEvent, type MetadataState, nextAskMs, step } from './metadata.ts'
import { type Hold, Occupancy } from './operation.ts'
import type { Reachability } from './reachability.ts'
import { type Backoff, backoffMs } from './retry.ts'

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

const LANES = ['main', 'fetch', 'group', 'join'] as const
export type Lane = (typeof LANES)[number]

/** Brokers answer Metadata from memory, so one that takes longer is probably down and another one is asked. */
const METADATA_TIMEOUT_MS = 5000
/** After this time without an answer, another broker is asked as well. */
const SILENCE_MS = 300
const METADATA_MAX_IDLE_MS = 5 * 60_000
/** Short, because the leader that replaces a dead broker is known within milliseconds. */
const METADATA_BACKOFF: Backoff = { initialMs: 10, maxMs: 1000 }
const RECONNECT_BACKOFF: Backoff = { initialMs: 50, maxMs: 1000 }

/** The connection of one address and lane. */
interface Slot {
  readonly address: Address
  /** True once the brokers have listed this address. */
  wasListed: boolean
  /** Set while a connection attempt takes long: ends the attempt with an error. */
  giveUp: ((error: Error) => void) | undefined
  /** Pending while connecting. All callers share the promise, so they continue in the order of their calls. */
  opened: Promise<Connection> | undefined
  connection: Connection | undefined
  /** Ends the latest attempt to connect, which would keep the process alive until its time is over. */
  cancel?: (error: Error) => void
  failures: number
  notBeforeMs: number
}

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
  #bootstrap: readonly Address[]
  #isFindingServers = false
  readonly #slots = new Map<string, Slot>()
  readonly #listeners = new Set<() => void>()
  readonly #waiters = new Set<Waiter>()
  #timer: Timer | undefined
  #timerAtMs = Number.POSITIVE_INFINITY
  /** Why the most recent Metadata request failed; undefined after a success. */
  #lastFailure: Error | undefined
  /** The broker that answered the most recent Metadata request. */
  #answeredBy: Address | undefined
  #answeredAtMs = 0
  #allRefuse = false
  #closing = false
  #closed = false

  constructor(env: NetworkEnv, options: ClusterOptions) {
    this.env = env
    this.options = options
    this.#bootstrap = options.bootstrap
    this.occupancy = new Occupancy(options.hold)
    this.observation = new Observation(env, options.clientId)
    const maxima = { maxAgeMs: options.metadataMaxAgeMs, maxIdleMs: METADATA_MAX_IDLE_MS }
    this.metadata = emptyMetadata({ ...maxima, backoff: METADATA_BACKOFF })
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

  /** Calls `listener` after each change of the metadata. Returns a function that removes the listener. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /**
   * Waits until the metadata has what the caller needs.
   * @param look  called after each change; returns undefined to go on waiting. If it throws, the promise rejects with that error
   * @param options.goal  names the awaited thing in the error message, such as "the leader of t-0"
   * @throws KafkaError NETWORK_EXCEPTION after `timeoutMs`
   * @throws the reason of `options.signal` when it is aborted
   */
  until<T>(
    look: () => T | undefined,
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
          const found = look()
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
    const why = this.#lastFailure === undefined ? '' : `: ${this.#lastFailure.message}`
    return new KafkaError(NETWORK_EXCEPTION, `${what}${why}`, { cause: this.#lastFailure })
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
    return address && this.#slots.get(slotKey(address, lane))?.connection
  }

  /**
   * As `connection`, for a node whose address does not come from Metadata.
   * @throws EnvError, KafkaError or ProtocolError if it cannot be opened;
   * KafkaError BROKER_NOT_AVAILABLE if the brokers advertise an address that does not work from this machine
   */
  connectionTo(address: Address, lane: Lane): Promise<Connection> {
    return this.#connect(address, lane).catch((error: Error) => {
      // The broker may be gone, and newer metadata shows that.
      this.stale()
      const addresses = [...this.metadata.brokers.values()]
      const listing = { answeredBy: this.#answeredBy, answeredAtMs: this.#answeredAtMs, addresses }
      const { reachability } = this.options
      if (!this.#closed) for (const other of reachability.untried(addresses)) this.#connect(other, 'main').catch(() => {})
      const why = reachability.whyUnusable(address, listing, this.env.clock.now())
      throw why === undefined ? error : new KafkaError(BROKER_NOT_AVAILABLE, why, { cause: error })
    })
  }

  /**
   * Returns a connection to any broker: preferably an open one, else one to a known broker or to a bootstrap server.
   * @throws the error of the last broker tried
   */
  async anyConnection(): Promise<Connection> {
    let failure: Error | undefined
    let allRefuse = true
    for (const address of this.#candidates()) {
      try {
        return await this.#connect(address, 'main')
      } catch (error) {
        failure = error as Error
        if (this.#closed) break
        if (!isAbsence(failure)) allRefuse = false
      }
    }
    this.#allRefuse = allRefuse
    throw failure ?? closedError()
  }

  /** Stops waiting for brokers that are down. Called when the client begins to close. */
  beginClosing(): void {
    this.#closing = true
  }

  /** True if the client is closing and every known address refuses connections. */
  get isHopeless(): boolean {
    return this.#closing && this.#allRefuse
  }

  /** Closes all connections and rejects all waiting calls. Can be called more than once. */
  close(): void {
    if (this.#closed) return
    this.#closed = true
    this.occupancy.endWork()
    this.#timer?.cancel()
    this.#listeners.clear()
    for (const waiter of [...this.#waiters]) waiter.reject(closedError())
    for (const { giveUp, connection, cancel } of this.#slots.values()) {
      giveUp?.(closedError())
      if (connection !== undefined) connection.close()
      else cancel?.(closedError())
    }
    this.#slots.clear()
  }

  // ------------------------------------------------------------------------------------------------------------------------ connections

  /** All known addresses, the one most likely to answer first. */
  #candidates(): Address[] {
    // An idle connection to a dead host looks healthy, but another lane to the same address may have failed already.
    const hasFailed = (address: Address) =>
      LANES.some(lane => {
        const slot = this.#slots.get(slotKey(address, lane))
        return slot !== undefined && slot.connection === undefined && slot.failures > 0
      })
    const rank = (address: Address) => {
      if (hasFailed(address)) return 2
      const connection = this.#slots.get(slotKey(address, 'main'))?.connection
      return connection === undefined ? 1 : connection.silentMs < SILENCE_MS ? 0 : 2
    }
    const known = this.#shuffled([...this.metadata.brokers.values()])
    const all = [...known, ...this.#shuffled([...this.#bootstrap])]
    const each = new Map(all.map(address => [formatAddress(address), address]))
    return [...each.values()].sort((a, b) => rank(a) - rank(b))
  }

  #connect(address: Address, lane: Lane): Promise<Connection> {
    if (this.#closed) return Promise.reject(closedError())
    const key = slotKey(address, lane)
    let slot = this.#slots.get(key)
    if (slot === undefined) {
      slot = { address, wasListed: false, giveUp: undefined, opened: undefined, connection: undefined, failures: 0, notBeforeMs: 0 }
      this.#slots.set(key, slot)
    }
    slot.opened ??= this.#open(slot, address)
    return slot.opened
  }

  async #open(slot: Slot, address: Address): Promise<Connection> {
    const { clock } = this.env
    let startedAtMs = clock.now()
    try {
      const waitMs = slot.notBeforeMs - this.env.clock.now()
      if (waitMs > 0) await sleep(clock, waitMs)
      if (this.#closed) throw closedError()
      startedAtMs = clock.now()
      const { clientId, connectTimeoutMs, tls, observe, rewriter } = this.options
      const onSilence = () => this.stale()
      const onCancelable = (cancel: (error: Error) => void) => (this.#closed ? cancel(closedError()) : void (slot.cancel = cancel))
      const hooks = { onSilence, onCancelable, observe, rewriter }
      const versions = this.#versionsFor(slot)
      const opening = this.#openAndLogIn({ ...address, ...hooks, tls, clientId, timeoutMs: connectTimeoutMs, versions })
      const connection = await this.#unlessGivenUp(slot, opening)
      if (this.#closed) {
        connection.close()
        throw closedError()
      }
      slot.connection = connection
      slot.failures = 0
      this.#allRefuse = false
      this.options.reachability.connected(address)
      const openedAt = this.env.clock.now()
      connection.onClose(error => {
        slot.opened = slot.connection = undefined
        this.#postpone(slot, error)
        // After a long-lived connection breaks, the next attempt starts at once, because it shows whether the broker is gone.
        // A broker that closes each connection soon gets the backoff.
        if (this.env.clock.now() - openedAt > RECONNECT_BACKOFF.maxMs) slot.notBeforeMs = 0
        // The broker may be gone, and its partitions may have new leaders.
        this.stale()
      })
      return connection
    } catch (error) {
      slot.opened = undefined
      this.#postpone(slot, error as Error)
      if (!this.#closed) this.options.reachability.failed(address, { startedAtMs, nowMs: clock.now(), error: error as Error })
      throw error
    }
  }

  async #openAndLogIn(options: ConnectionOptions): Promise<Connection> {
    const connection = await Connection.open(this.env, options)
    const { sasl } = this.options
    if (sasl === undefined) return connection
    try {
      await logIn(this.env, connection, { sasl, timeoutMs: options.timeoutMs })
      return connection
    } catch (error) {
      connection.close()
      throw error
    }
  }

  /**
   * The API versions of the broker that a lane leads to, if the main lane to the same broker is open. After a failure the broker is asked
   * itself: there may be several behind this address.
   */
  #versionsFor({ address, failures }: Slot): ApiVersionTable | undefined {
    return failures > 0 ? undefined : this.#slots.get(slotKey(address, 'main'))?.connection?.versions
  }

  /**
   * Opens a connection, and asks the other brokers for metadata if that takes long.
   * They may report that the broker is gone, and `giveUp` then ends the attempt.
   */
  #unlessGivenUp(slot: Slot, opening: Promise<Connection>): Promise<Connection> {
    return new Promise((resolve, reject) => {
      const look = () => {
        slot.giveUp = error => {
          end()
          reject(error)
          opening.then(
            connection => connection.close(),
            () => undefined,
          )
        }
        this.stale()
        timer = this.env.clock.setTimer(SILENCE_MS, look)
      }
      let timer = this.env.clock.setTimer(SILENCE_MS, look)
      const end = () => {
        timer.cancel()
        slot.giveUp = undefined
      }
      opening.finally(end).then(resolve, reject)
    })
  }

  /** Ends connections to brokers that do not answer and that the other brokers no longer list. Brokers list only live ones. */
  #leaveUnlisted(): void {
    const listed = new Set([...this.metadata.brokers.values()].map(formatAddress))
    const slots = [...this.#slots.values()]
    for (const slot of slots) if (listed.has(formatAddress(slot.address))) slot.wasListed = true
    if (!this.options.leavesSilentBrokers) return
    const isSilent = ({ connection, giveUp }: Slot) => giveUp !== undefined || connection?.isSilent === true
    const gone = new Set(slots.filter(slot => slot.wasListed && isSilent(slot)).map(({ address }) => formatAddress(address)))
    for (const { address, giveUp, connection } of slots) {
      const name = formatAddress(address)
      if (!gone.has(name) || listed.has(name)) continue
      const error = new EnvError('ECONNRESET', `${name} does not answer, and the other brokers do not list it any more`)
      giveUp?.(error)
      connection?.abandon(error)
    }
  }

  #postpone(slot: Slot, error: Error): void {
    if (this.#closed) return
    this.#lastFailure = error
    slot.failures++
    slot.notBeforeMs = this.env.clock.now() + backoffMs(RECONNECT_BACKOFF, slot.failures, this.env.random.fraction())
  }

  #shuffled<T>(items: T[]): T[] {
    for (let i = items.length - 1; i > 0; i--) {
      const j = this.env.random.integer(i + 1)
      const item = items[i]!
      items[i] = items[j]!
      items[j] = item
    }
    return items
  }

  // --------------------------------------------------------------------------------------------------------------------------- metadata

  #step(event: MetadataEvent): void {
    if (this.#closed) return
    let changed = false
    for (const effect of step(this.metadata, event, this.env.clock.now())) {
      if (effect.type === 'ask') void this.#ask(effect.topics)
      else changed = true
    }
    this.#arm()
    if (!changed) return
    for (const waiter of [...this.#waiters]) waiter.attempt()
    for (const listener of [...this.#listeners]) listener()
    // A waiting call was not satisfied by this change, so it needs a newer answer.
    if (this.#waiters.size > 0) this.stale()
  }

  async #ask(topics: readonly string[]): Promise<void> {
    const fraction = this.env.random.fraction()
    try {
      const { answer, answeredBy } = await this.#askSeveral(topics)
      if (this.#closed) return
      this.#lastFailure = undefined
      this.#answeredBy = answeredBy
      this.#answeredAtMs = this.env.clock.now()
      this.options.reachability.heard()
      this.#step({ type: 'answered', answer, fraction })
      if (answer.brokers.length > 0) this.#leaveUnlisted()
    } catch (error) {
      if (this.#closed) return
      const { message } = error as Error
      this.#lastFailure = error as Error
      this.options.reachability.unheard(message, this.env.clock.now())
      void this.#findServers()
      const refusal = isLoginRefusal(error) ? error.code : undefined
      this.#step({ type: 'failed', fraction, reason: message, refusal })
      if (refusal !== undefined) for (const waiter of [...this.#waiters]) waiter.reject(error as Error)
    }
  }

  /** If the lookup fails, the known servers stay. It is repeated after the next attempt to reach them. */
  async #findServers(): Promise<void> {
    const { findServers } = this.options
    if (findServers === undefined || this.#isFindingServers) return
    this.#isFindingServers = true
    try {
      this.#bootstrap = await findServers()
    } catch (error) {
      this.env.logger.log('debug', 'failed to look up the bootstrap servers', { reason: (error as Error).message })
    }
    this.#isFindingServers = false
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
    for (const address of this.#candidates()) {
      const key = slotKey(address, 'main')
      if (asked.has(key)) continue
      asked.add(key)
      try {
        const connection = await this.#connect(address, 'main')
        const answer = await askMetadata(connection, topics, { ...this.options, timeoutMs })
        const isKnown = (topic: string) => this.metadata.topicErrors.get(topic)?.errorCode === INVALID_TOPIC_EXCEPTION
        return { answer: await withCollisions(connection, answer, { isKnown, timeoutMs }), answeredBy: address }
      } catch (error) {
        failure = error as Error
        if (this.#closed) break
      }
    }
    throw failure ?? this.unreachable('no broker answered')
  }

  #arm(): void {
    const atMs = nextAskMs(this.metadata)
    if (atMs >= this.#timerAtMs) return
    this.#timer?.cancel()
    this.#timerAtMs = atMs
    this.#timer = this.env.clock.setTimer(Math.max(0, atMs - this.env.clock.now()), () => {
      this.#timerAtMs = Number.POSITIVE_INFINITY
      this.#step({ type: 'tick' })
    })
  }
}

/** True if no process listens at the address, or if the host name no longer exists because its container is gone. */
function isAbsence(error: Error): boolean {
  return error instanceof EnvError && ['ECONNREFUSED', 'ENOTFOUND'].includes(error.code)
}

function slotKey(address: Address, lane: Lane): string {
  return `${formatAddress(address)}/${lane}`
}

function closedError(): EnvError {
  return new EnvError('ECANCELED', 'the client is closed')
}
