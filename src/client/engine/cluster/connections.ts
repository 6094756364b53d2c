// The connections of one client to the brokers. Cluster (cluster.ts) owns and closes them.
//
// There is one connection for each address and lane.
// A broker answers in the order of the requests, so a Fetch or JoinGroup that waits at the broker would delay all answers behind it.
// Consumers therefore fetch on a lane of their own, and JoinGroup has a lane apart from the group's other requests.
// A broken connection is opened again when it is needed, after a backoff that doubles with each failure (reconnect.backoff.ms 50 … 1000).
//
// Addresses are reused, so a new connection is used only when its broker has named the known cluster id. It is asked by Metadata, which
// every broker answers; the check of KIP-1242 needs a new broker and skips connections with a login. The client moves to another cluster
// only if that cluster answers at a bootstrap server, and the known one answers nowhere (as in KIP-899).

import { EnvError, type NetworkEnv, sleep } from '../../../env/env.ts'
import type { ApiVersionTable } from '../../../net/kafka/api-versions.ts'
import { Connection, type ConnectionOptions } from '../../../net/kafka/connection.ts'
import { type Address, formatAddress } from '../../../util/address.ts'
import { logIn } from '../../sasl.ts'
import { askMetadata } from './ask-metadata.ts'
import type { ClusterOptions } from './cluster.ts'
import type { MetadataState } from './metadata.ts'
import { type Backoff, backoffMs } from './retry.ts'

const LANES = ['main', 'fetch', 'group', 'join'] as const
export type Lane = (typeof LANES)[number]

/** After this time without an answer, another broker is asked as well. */
export const SILENCE_MS = 300
const RECONNECT_BACKOFF: Backoff = { initialMs: 50, maxMs: 1000 }
/** After this time, a broker that has failed is worth more than one whose answers do not help. */
const FAILED_MS = 2000
/** Time for the known cluster to return, if only some bootstrap servers lead to another one. It may just be restarting. */
const RETURN_MS = 10_000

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
  /** Id of the other cluster that answered the latest attempt to connect; undefined if none did. */
  otherClusterId: string | undefined
}

export interface ConnectionListener {
  /** A broker may be gone, which newer metadata would show. */
  onDoubt(): void
  /** The client moves to another cluster. The listener must put its id into the metadata. */
  onReplaced(clusterId: string): void
}

class OtherClusterError extends EnvError {
  readonly clusterId: string

  constructor(address: Address, ids: { readonly known: string; readonly found: string }) {
    super(
      'ECONNRESET',
      `${formatAddress(address)} now belongs to cluster ${ids.found}, but this client was connected to cluster ${ids.known}`,
    )
    this.clusterId = ids.found
  }
}

export class Connections {
  /** Why the latest connection or Metadata request failed; undefined after a broker has answered one. */
  lastFailure: Error | undefined
  readonly #env: NetworkEnv
  readonly #options: ClusterOptions
  readonly #metadata: MetadataState
  readonly #listener: ConnectionListener
  readonly #slots = new Map<string, Slot>()
  /** By address: the time at which it last failed, or gave answers that did not help. */
  readonly #uselessAtMs = new Map<string, number>()
  #bootstrap: readonly Address[]
  #isFindingServers = false
  #allRefuse = false
  /** Since when another cluster answers at a bootstrap server, and the known one nowhere. */
  #missedSinceMs: number | undefined
  #closed = false

  constructor(env: NetworkEnv, options: ClusterOptions, metadata: MetadataState, listener: ConnectionListener) {
    this.#env = env
    this.#options = options
    this.#metadata = metadata
    this.#listener = listener
    this.#bootstrap = options.bootstrap
  }

  /** True if every known address refused the latest attempt of `any`, and no connection was opened since. */
  get allRefuse(): boolean {
    return this.#allRefuse
  }

  /** Returns the connection if it is open. */
  find(address: Address, lane: Lane): Connection | undefined {
    return this.#slots.get(slotKey(address, lane))?.connection
  }

  /**
   * @param doubted  as for `candidates`
   * @throws the error of the last address tried
   */
  async any(doubted?: Address): Promise<Connection> {
    let failure: Error | undefined
    let allRefuse = true
    const candidates = this.candidates(doubted)
    for (const address of candidates) {
      try {
        const connecting = this.connect(address, 'main')
        return await (doubted === undefined ? connecting : this.#orOpenOne(connecting, candidates))
      } catch (error) {
        failure = error as Error
        if (this.#closed) break
        if (!isAbsence(failure)) allRefuse = false
      }
    }
    this.#allRefuse = allRefuse
    if (this.moveToOtherCluster()) return this.any(doubted)
    throw failure ?? closedError()
  }

  /** The host whose turn it is may be dead. If it is silent, the first open connection is taken instead. */
  #orOpenOne(connecting: Promise<Connection>, candidates: readonly Address[]): Promise<Connection> {
    return new Promise((resolve, reject) => {
      const timer = this.#env.clock.setTimer(SILENCE_MS, () => {
        const open = candidates.map(address => this.find(address, 'main')).find(each => each !== undefined && each.silentMs < SILENCE_MS)
        if (open !== undefined) resolve(open)
      })
      connecting.finally(() => timer.cancel()).then(resolve, reject)
    })
  }

  /**
   * To be called when no address has answered for the known cluster. Moves to the cluster at a bootstrap server, if there is one.
   * @returns whether it did
   */
  moveToOtherCluster(): boolean {
    const servers = this.#bootstrap.map(address => this.#slots.get(slotKey(address, 'main')))
    const found = servers.find(slot => slot?.otherClusterId !== undefined)
    if (found?.otherClusterId === undefined) return false
    const now = this.#env.clock.now()
    this.#missedSinceMs ??= now
    const isEverywhere = servers.every(slot => slot?.otherClusterId === found.otherClusterId)
    if (!isEverywhere && now - this.#missedSinceMs < RETURN_MS) return false
    this.#missedSinceMs = undefined
    const fields = { broker: formatAddress(found.address), clusterId: found.otherClusterId, formerClusterId: this.#metadata.clusterId }
    this.#env.logger.log('warn', 'the cluster id has changed: the client goes on with the new cluster at its bootstrap server', fields)
    const error = new EnvError('ECONNRESET', `cluster ${fields.formerClusterId} was replaced by cluster ${fields.clusterId}`)
    const slots = [...this.#slots.values()]
    const connections = slots.map(({ connection }) => connection)
    for (const slot of slots) Object.assign(slot, { otherClusterId: undefined, failures: 0, notBeforeMs: 0 })
    for (const connection of connections) connection?.abandon(error)
    this.#listener.onReplaced(fields.clusterId)
    return true
  }

  /**
   * Ends the connection if its broker has named another cluster than the known one.
   * @throws EnvError with both ids
   */
  checkCluster(connection: Connection, found: string | null): void {
    const known = this.#metadata.clusterId
    if (known === null || found === null || found === known) return
    const error = new OtherClusterError(connection, { known, found })
    connection.abandon(error)
    throw error
  }

  /**
   * All known addresses, the one most likely to answer first.
   * @param doubted  a broker whose answers have not helped. It may be cut off from its cluster, and would then answer with old metadata
   *   for ever. So may others, and one that has failed may be back: all addresses take turns
   */
  candidates(doubted?: Address): Address[] {
    // An idle connection to a dead host looks healthy, but another lane to the same address may have failed already.
    const hasFailed = (address: Address) =>
      LANES.some(lane => {
        const slot = this.#slots.get(slotKey(address, lane))
        return slot !== undefined && slot.connection === undefined && slot.failures > 0
      })
    const known = this.#shuffled([...this.#metadata.brokers.values()])
    const now = this.#env.clock.now()
    if (doubted !== undefined) this.#uselessAtMs.set(formatAddress(doubted), now)
    const turn = (address: Address) => (doubted === undefined ? now : (this.#uselessAtMs.get(formatAddress(address)) ?? -Number.MAX_VALUE))
    const rank = (address: Address) => {
      const { connection, giveUp } = this.#slots.get(slotKey(address, 'main')) ?? {}
      if (giveUp !== undefined || (connection !== undefined && connection.silentMs >= SILENCE_MS)) return 2
      if (hasFailed(address) && turn(address) >= now - FAILED_MS) return 2
      return connection === undefined && doubted === undefined ? 1 : 0
    }
    const all = [...known, ...this.#shuffled([...this.#bootstrap])]
    const each = new Map(all.map(address => [formatAddress(address), address]))
    return [...each.values()].sort((a, b) => rank(a) - rank(b) || turn(a) - turn(b))
  }

  /** Returns the connection, and opens it if necessary. */
  connect(address: Address, lane: Lane): Promise<Connection> {
    if (this.#closed) return Promise.reject(closedError())
    const key = slotKey(address, lane)
    let slot = this.#slots.get(key)
    if (slot === undefined) {
      const nothing = { giveUp: undefined, opened: undefined, connection: undefined, otherClusterId: undefined }
      slot = { address, ...nothing, wasListed: false, failures: 0, notBeforeMs: 0 }
      this.#slots.set(key, slot)
    }
    slot.opened ??= this.#open(slot, address)
    return slot.opened
  }

  /** Ends connections to brokers that do not answer and that the other brokers no longer list. Brokers list only live ones. */
  leaveUnlisted(): void {
    const listed = new Set([...this.#metadata.brokers.values()].map(formatAddress))
    const slots = [...this.#slots.values()]
    for (const slot of slots) if (listed.has(formatAddress(slot.address))) slot.wasListed = true
    if (!this.#options.leavesSilentBrokers) return
    const isSilent = ({ connection, giveUp }: Slot) => giveUp !== undefined || connection?.isSilent === true
    const gone = new Set(slots.filter(slot => slot.wasListed && isSilent(slot)).map(({ address }) => formatAddress(address)))
    for (const { address, giveUp, connection } of slots) {
      const name = formatAddress(address)
      if (!gone.has(name) || listed.has(name)) continue
      const error = new EnvError('ECONNRESET', `${name} does not respond, and the other brokers do not list it any more`)
      giveUp?.(error)
      connection?.abandon(error)
    }
  }

  /** If the lookup fails, the known servers stay. It is repeated after the next attempt to reach them. */
  async findServers(): Promise<void> {
    const { findServers } = this.#options
    if (findServers === undefined || this.#isFindingServers) return
    this.#isFindingServers = true
    try {
      this.#bootstrap = await findServers()
    } catch (error) {
      this.#env.logger.log('debug', 'failed to check up the bootstrap servers', { reason: (error as Error).message })
    }
    this.#isFindingServers = false
  }

  close(): void {
    this.#closed = true
    for (const { giveUp, connection, cancel } of this.#slots.values()) {
      giveUp?.(closedError())
      if (connection !== undefined) connection.close()
      else cancel?.(closedError())
    }
    this.#slots.clear()
  }

  async #open(slot: Slot, address: Address): Promise<Connection> {
    const { clock } = this.#env
    let startedAtMs = clock.now()
    try {
      const waitMs = slot.notBeforeMs - this.#env.clock.now()
      if (waitMs > 0) await sleep(clock, waitMs)
      if (this.#closed) throw closedError()
      startedAtMs = clock.now()
      const { clientId, connectTimeoutMs, tls, observe, rewriter } = this.#options
      const onSilence = () => this.#listener.onDoubt()
      const onCancelable = (cancel: (error: Error) => void) => (this.#closed ? cancel(closedError()) : void (slot.cancel = cancel))
      const hooks = { onSilence, onCancelable, observe, rewriter }
      const versions = this.#versionsFor(slot)
      const opening = this.#openChecked({ ...address, ...hooks, tls, clientId, timeoutMs: connectTimeoutMs, versions })
      const connection = await this.#unlessGivenUp(slot, opening)
      if (this.#closed) {
        connection.close()
        throw closedError()
      }
      slot.connection = connection
      slot.failures = 0
      slot.otherClusterId = undefined
      this.#allRefuse = false
      this.#missedSinceMs = undefined
      this.#options.reachability.connected(address)
      const openedAt = this.#env.clock.now()
      connection.onClose(error => {
        slot.opened = slot.connection = undefined
        this.#postpone(slot, error)
        // After a long-lived connection breaks, the next attempt starts at once, because it shows whether the broker is gone.
        // A broker that closes each connection soon gets the backoff.
        if (this.#env.clock.now() - openedAt > RECONNECT_BACKOFF.maxMs) slot.notBeforeMs = 0
        // The broker may be gone, and its partitions may have new leaders.
        this.#listener.onDoubt()
      })
      return connection
    } catch (error) {
      slot.opened = undefined
      this.#postpone(slot, error as Error)
      if (!this.#closed) this.#options.reachability.failed(address, { startedAtMs, nowMs: clock.now(), error: error as Error })
      throw error
    }
  }

  async #openChecked(options: ConnectionOptions): Promise<Connection> {
    const connection = await Connection.open(this.#env, options)
    const { sasl } = this.#options
    const { timeoutMs } = options
    try {
      if (sasl !== undefined) await logIn(this.#env, connection, { sasl, timeoutMs })
      // With known versions, another lane to this broker is open and has been checked.
      if (this.#metadata.clusterId !== null && options.versions === undefined)
        this.checkCluster(connection, (await askMetadata(connection, [], { allowAutoTopicCreation: false, timeoutMs })).clusterId)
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
    return failures > 0 ? undefined : this.find(address, 'main')?.versions
  }

  /**
   * Opens a connection, and asks the other brokers for metadata if that takes long.
   * They may report that the broker is gone, and `giveUp` then ends the attempt.
   */
  #unlessGivenUp(slot: Slot, opening: Promise<Connection>): Promise<Connection> {
    return new Promise((resolve, reject) => {
      const check = () => {
        slot.giveUp = error => {
          end()
          reject(error)
          opening.then(
            connection => connection.close(),
            () => undefined,
          )
        }
        this.#listener.onDoubt()
        timer = this.#env.clock.setTimer(SILENCE_MS, check)
      }
      let timer = this.#env.clock.setTimer(SILENCE_MS, check)
      const end = () => {
        timer.cancel()
        slot.giveUp = undefined
      }
      opening.finally(end).then(resolve, reject)
    })
  }

  #postpone(slot: Slot, error: Error): void {
    if (this.#closed) return
    this.lastFailure = error
    const otherClusterId = error instanceof OtherClusterError ? error.clusterId : undefined
    if (otherClusterId !== undefined && otherClusterId !== slot.otherClusterId) {
      const fields = { broker: formatAddress(slot.address), clusterId: otherClusterId, expectedClusterId: this.#metadata.clusterId }
      this.#env.logger.log('warn', 'a broker of another cluster answered at a known address', fields)
    }
    slot.otherClusterId = otherClusterId
    slot.failures++
    this.#uselessAtMs.set(formatAddress(slot.address), this.#env.clock.now())
    slot.notBeforeMs = this.#env.clock.now() + backoffMs(RECONNECT_BACKOFF, slot.failures, this.#env.random.fraction())
  }

  #shuffled<T>(items: T[]): T[] {
    for (let i = items.length - 1; i > 0; i--) {
      const j = this.#env.random.integer(i + 1)
      const item = items[i]!
      items[i] = items[j]!
      items[j] = item
    }
    return items
  }
}

/** True if no process listens at the address, or if the host name no longer exists because its container is gone. */
function isAbsence(error: Error): boolean {
  return error instanceof EnvError && ['ECONNREFUSED', 'ENOTFOUND'].includes(error.code)
}

function slotKey(address: Address, lane: Lane): string {
  return `${formatAddress(address)}/${lane}`
}

export function closedError(): EnvError {
  return new EnvError('ECANCELED', 'the client is closed')
}
