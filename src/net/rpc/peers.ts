// Our connections to the internal listeners of the other nodes: one per node and lane, opened when there is something to send.
// This file also notices when another process has ended: its connection ends, and a new attempt to connect is refused at once.

import { type Env, EnvError, type Timer } from '../../env/env.ts'
import { GrowingPause } from '../../env/growing-pause.ts'
import { memoryFor } from '../../limits/budgets.ts'
import { type Address, formatAddress } from '../../util/address.ts'
import { BufferPool } from '../../util/buffer-pool.ts'
import type { Uuid } from '../../util/uuid.ts'
import { DIAL_SPACING_MS, PeerLane, sizeOf } from './peer-lane.ts'
import type { RpcHandler, RpcIdentity } from './rpc.ts'
import { DialledPeer, type PooledResponse, type ShutOut } from './rpc-dialled.ts'
import { RefusalLog } from './rpc-refusals.ts'

/** Large transfers (replica fetches) have a lane of their own, so that they never delay raft, heartbeats and the controller. */
export type Lane = 'control' | 'data'

export type PeerAddress = Address

/** The process that answered, `refused` if nothing listens there, or `unknown` if there was no answer in time. */
export type Probed = 'refused' | 'unknown' | { readonly incarnationId: Uuid }

/**
 * `refused`: a connection ended and the next attempt was refused at once, so the process has ended. `restarted`:
 * another process of that node answered.
 */
export type LossReason = 'refused' | 'restarted'

export interface PeersOptions {
  readonly self: () => RpcIdentity
  readonly secret: Uint8Array
  /** Receives notices that come over a connection that we opened. */
  readonly handler: Pick<RpcHandler, 'notice'>
  readonly shutOut?: ShutOut | undefined
  readonly connectTimeoutMs: number
  /** A longer response ends its connection. */
  readonly maxFrameBytes: number
}

/** Smaller responses are not pooled, but left to the garbage collector. */
const POOLED_BYTES = 4096
/** Pooled memory that was unused for this time is released. */
const SHRINK_MS = 5000
/** Time between two attempts to connect to a watched node. It starts here and doubles up to MAX_RETRY_MS. */
const FIRST_RETRY_MS = 20
const MAX_RETRY_MS = 500
/** After a connection has ended, the most attempts to find out whether a node that is not watched still exists. */
const MAX_EXAMINATIONS = 5

interface Peer {
  readonly nodeId: number
  address: PeerAddress
  readonly lanes: Readonly<Record<Lane, PeerLane>>
  isWatched: boolean
  /** The process to which we were connected last. */
  incarnationId: string | undefined
  /** A connection to the node has ended for an unknown reason. */
  isSuspect: boolean
  /** Listeners were informed that the process has ended. */
  isGone: boolean
  /** Time of the last refused attempt to connect. */
  refusedAtMs: number
  readonly retryPause: GrowingPause
  examinations: number
  retryTimer: Timer | undefined
}

export class Peers {
  readonly #env: Env
  readonly #options: PeersOptions
  readonly #peers = new Map<number, Peer>()
  /** Nodes that are watched although their address is not known yet. */
  readonly #watched = new Set<number>()
  readonly #refusals: RefusalLog
  readonly #hungUpListeners: ((nodeId: number) => void)[] = []
  readonly #lostListeners: ((nodeId: number, why: LossReason) => void)[] = []
  readonly #connectedListeners: ((nodeId: number, identity: RpcIdentity) => void)[] = []
  readonly #frames: BufferPool
  #shrinkTimer: Timer | undefined
  #isClosed = false

  constructor(env: Env, options: PeersOptions) {
    this.#env = env
    this.#options = options
    this.#refusals = new RefusalLog(env.logger, 'could not join another node')
    this.#frames = new BufferPool({
      smallestBytes: POOLED_BYTES,
      maxIdleBytes: memoryFor(env, 'spareForResponses'),
      poisons: env.poisonsMemory,
    })
  }

  /**
   * The address comes from the voters' configuration, later from broker registrations.
   * If it changes, connections to the old address are closed.
   */
  setAddress(nodeId: number, address: PeerAddress): void {
    if (this.#isClosed) return
    const peer = this.#peers.get(nodeId)
    if (peer === undefined) {
      this.#add(nodeId, address)
      return
    }
    if (peer.address.host === address.host && peer.address.port === address.port) return
    peer.address = address
    const reason = new EnvError('ECANCELED', `node ${nodeId} has moved to ${formatAddress(address)}`)
    for (const lane of Object.values(peer.lanes)) lane.reset(reason)
    if (peer.isWatched) this.#dialWatched(peer)
  }

  /** Sends without waiting for a response, and connects if necessary. The message is dropped if it cannot be delivered. */
  notice(nodeId: number, lane: Lane, method: number, payload: readonly Uint8Array[]): void {
    this.#peers.get(nodeId)?.lanes[lane].notice(method, payload)
  }

  /**
   * @throws EnvError if the node cannot be reached or closes the connection, or if its address is unknown (ENOTFOUND)
   * @throws KafkaError the error that the other node returned, or REQUEST_TIMED_OUT
   */
  request(
    nodeId: number,
    lane: Lane,
    method: number,
    payload: readonly Uint8Array[],
    options: { readonly timeoutMs: number },
  ): Promise<Buffer> {
    const peer = this.#peers.get(nodeId)
    if (peer === undefined) return Promise.reject(new EnvError('ENOTFOUND', `the address of node ${nodeId} is not known`))
    return peer.lanes[lane].request(sizeOf(payload), options, (open, timeoutMs) => open.request(method, payload, { timeoutMs }))
  }

  /** Like `request`, for long responses. The caller releases the buffer reference of the response, so that its memory can be reused. */
  requestPooled(
    nodeId: number,
    lane: Lane,
    method: number,
    payload: readonly Uint8Array[],
    options: { readonly timeoutMs: number },
  ): Promise<PooledResponse> {
    const peer = this.#peers.get(nodeId)
    if (peer === undefined) return Promise.reject(new EnvError('ENOTFOUND', `the address of node ${nodeId} is not known`))
    this.#shrinkTimer ??= this.#env.clock.setTimer(SHRINK_MS, this.#shrink)
    return peer.lanes[lane].request(sizeOf(payload), options, (open, timeoutMs) => open.requestPooled(method, payload, { timeoutMs }))
  }

  /** Sends a request to an address over a separate connection, for a node that does not know the ids of other nodes yet. */
  async requestAt(
    address: PeerAddress,
    method: number,
    payload: readonly Uint8Array[],
    options: { readonly timeoutMs: number },
  ): Promise<{ readonly identity: RpcIdentity; readonly payload: Buffer }> {
    const peer = await DialledPeer.dial(this.#env, { ...address, ...this.#common(), timeoutMs: options.timeoutMs })
    try {
      const { clusterId, nodeId, directoryId, incarnationId, formats, recovery } = peer
      const answer = await peer.request(method, payload, options)
      return { identity: { clusterId, nodeId, directoryId, incarnationId, formats, recovery }, payload: answer }
    } finally {
      void peer.end(new EnvError('ECANCELED', 'the response has arrived'))
    }
  }

  /**
   * The last control connection to the node has ended. A new attempt is under way,
   * which soon shows whether the node is lost or connected again.
   */
  onHungUp(listener: (nodeId: number) => void): void {
    this.#hungUpListeners.push(listener)
  }

  /** True if a control connection to the node is open. */
  isConnected(nodeId: number): boolean {
    return this.#peers.get(nodeId)?.lanes.control.peer !== undefined
  }

  onLost(listener: (nodeId: number, why: LossReason) => void): void {
    this.#lostListeners.push(listener)
  }

  onConnected(listener: (nodeId: number, identity: RpcIdentity) => void): void {
    this.#connectedListeners.push(listener)
  }

  /**
   * Keeps a control connection to this node open, so that its end is noticed.
   * Attempts to reconnect start after 20 ms and slow down to every 500 ms.
   */
  watch(nodeId: number): void {
    this.#watched.add(nodeId)
    const peer = this.#peers.get(nodeId)
    if (peer === undefined || peer.isWatched) return
    peer.isWatched = true
    this.#dialWatched(peer)
  }

  unwatch(nodeId: number): void {
    this.#watched.delete(nodeId)
    const peer = this.#peers.get(nodeId)
    if (peer === undefined) return
    peer.isWatched = false
    if (!peer.isSuspect) this.#cancelRetry(peer)
  }

  /**
   * Finds out which process of that node is running, with one attempt to connect. A refusal within the last 20 ms is used as the answer.
   */
  probe(nodeId: number, timeoutMs: number): Promise<Probed> {
    const peer = this.#peers.get(nodeId)
    if (peer === undefined) return Promise.resolve('unknown')
    // The last attempt was refused just now, and the next one would have to wait.
    if (peer.isGone && this.#env.clock.now() < peer.refusedAtMs + DIAL_SPACING_MS) return Promise.resolve('refused')
    return new Promise(resolve => {
      const timer = this.#env.clock.setTimer(timeoutMs, () => resolve('unknown'))
      const settle = (outcome: Probed) => {
        timer.cancel()
        resolve(outcome)
      }
      const dial = () =>
        peer.lanes.control.connected().then(
          ({ incarnationId }) => settle({ incarnationId }),
          error => settle(isRefused(error) ? 'refused' : 'unknown'),
        )
      const open = peer.lanes.control.peer
      if (open === undefined) void dial()
      else {
        const forget = open.onClose(() => void dial())
        open.ping(() => {
          forget()
          settle({ incarnationId: open.incarnationId })
        })
      }
    })
  }

  /** Ends every connection after the queued messages were sent. Requests under way are rejected. */
  async close(): Promise<void> {
    this.#isClosed = true
    const reason = new EnvError('ECANCELED', 'this node is stopping')
    const lanes: PeerLane[] = []
    this.#shrinkTimer?.cancel()
    for (const peer of this.#peers.values()) {
      this.#cancelRetry(peer)
      lanes.push(...Object.values(peer.lanes))
    }
    await Promise.all(lanes.map(lane => lane.close(reason)))
  }

  #add(nodeId: number, address: PeerAddress): void {
    const laneOf = (name: Lane) =>
      new PeerLane(this.#env, {
        dial: () => this.#dial(peer),
        opened: opened => this.#opened(peer, name, opened),
        closed: () => this.#hungUp(peer),
        failed: error => this.#failed(peer, name, error),
      })
    const peer: Peer = {
      nodeId,
      address,
      lanes: { control: laneOf('control'), data: laneOf('data') },
      isWatched: this.#watched.has(nodeId),
      incarnationId: undefined,
      isSuspect: false,
      isGone: false,
      refusedAtMs: Number.NEGATIVE_INFINITY,
      retryPause: new GrowingPause({ firstMs: FIRST_RETRY_MS, longestMs: MAX_RETRY_MS }),
      examinations: 0,
      retryTimer: undefined,
    }
    this.#peers.set(nodeId, peer)
    if (peer.isWatched) this.#dialWatched(peer)
  }

  #dial(peer: Peer): Promise<DialledPeer> {
    const { address, nodeId } = peer
    const options = { ...address, ...this.#common(), expectedNodeId: nodeId, timeoutMs: this.#options.connectTimeoutMs }
    return DialledPeer.dial(this.#env, options)
  }

  #common() {
    const { self, secret, maxFrameBytes, handler, shutOut } = this.#options
    return { self, secret, maxFrameBytes, handler, shutOut, frames: this.#frames }
  }

  #opened(peer: Peer, lane: Lane, opened: DialledPeer): void {
    const { clusterId, nodeId, directoryId, incarnationId, formats, release, isBroker } = opened
    this.#refusals.forget(nameOf(peer))
    const isNewProcess = peer.incarnationId !== incarnationId
    const isRestarted = peer.incarnationId !== undefined && isNewProcess && !peer.isGone
    peer.incarnationId = incarnationId
    peer.isSuspect = false
    peer.isGone = false
    peer.retryPause.reset()
    peer.examinations = 0
    this.#cancelRetry(peer)
    if (peer.isWatched) peer.lanes.control.ensure()
    if (isRestarted) this.#lost(peer, 'restarted')
    if (!isNewProcess && lane !== 'control') return
    for (const listener of this.#connectedListeners)
      listener(peer.nodeId, { clusterId, nodeId, directoryId, incarnationId, formats, release, isBroker })
  }

  #hungUp(peer: Peer): void {
    peer.isSuspect = true
    if (peer.lanes.control.peer !== undefined) return
    peer.lanes.control.ensure()
    for (const listener of this.#hungUpListeners) listener(peer.nodeId)
  }

  #failed(peer: Peer, lane: Lane, error: Error): void {
    if (this.#isClosed) return
    if (error instanceof EnvError && error.code === 'EACCES') this.#refusals.tell(nameOf(peer), error.message)
    if (isRefused(error)) peer.refusedAtMs = this.#env.clock.now()
    if (peer.isSuspect && isRefused(error)) {
      peer.isSuspect = false
      peer.isGone = true
      this.#lost(peer, 'refused')
    }
    const examines = peer.isSuspect && peer.examinations < MAX_EXAMINATIONS
    if (lane !== 'control' || !(peer.isWatched || examines) || peer.retryTimer !== undefined) return
    peer.examinations++
    peer.retryTimer = this.#env.clock.setTimer(peer.retryPause.next(), () => {
      peer.retryTimer = undefined
      peer.lanes.control.ensure()
    })
  }

  readonly #shrink = (): void => {
    this.#shrinkTimer = undefined
    this.#frames.shrink()
    if (this.#frames.idleBytes > 0 && !this.#isClosed) this.#shrinkTimer = this.#env.clock.setTimer(SHRINK_MS, this.#shrink)
  }

  #lost(peer: Peer, why: LossReason): void {
    this.#env.logger.log('info', 'lost another node', { nodeId: peer.nodeId, why })
    for (const listener of this.#lostListeners) listener(peer.nodeId, why)
  }

  #dialWatched(peer: Peer): void {
    peer.retryPause.reset()
    this.#cancelRetry(peer)
    peer.lanes.control.ensure()
  }

  #cancelRetry(peer: Peer): void {
    peer.retryTimer?.cancel()
    peer.retryTimer = undefined
  }
}

function isRefused(error: unknown): boolean {
  return error instanceof EnvError && error.code === 'ECONNREFUSED'
}

function nameOf(peer: Peer): string {
  return `node ${peer.nodeId} at ${formatAddress(peer.address)}`
}
