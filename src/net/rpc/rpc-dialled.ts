// A connection that we opened to another node: first the handshake, then requests with responses in any order,
// and notices in both directions.

import { type Env, EnvError, type Timer } from '../../env/env.ts'
import { MEMORY } from '../../limits/budgets.ts'
import { KafkaError, ProtocolError, REQUEST_TIMED_OUT } from '../../protocol/errors.ts'
import { formatAddress } from '../../util/address.ts'
import type { BufferPool, BufferRef } from '../../util/buffer-pool.ts'
import type { Formats, RpcHandler, RpcIdentity, RpcSender } from './rpc.ts'
import { type DialledSocket, dialSocket } from './rpc-encryption.ts'
import { ACCEPTED, ERROR, HELLO, NOTICE, PONG, PROOF, REFUSAL, REQUEST, RESPONSE, type RpcFrame } from './rpc-frames.ts'
import {
  acceptsTls,
  decodeHello,
  diallerProvesFirst,
  encodeHello,
  type Hellos,
  isLater,
  isProof,
  mismatch,
  NOBODY,
  newNonce,
  proofOf,
  type Recovery,
  recoveryMismatch,
  WRONG_SECRET,
} from './rpc-handshake.ts'
import { RpcLink } from './rpc-link.ts'

const MAX_ID = 0xffffffff
/** The handshake takes two round trips, and connecting at least one. */
const HANDSHAKE_ROUND_TRIPS = 2

export interface DialOptions {
  readonly host: string
  readonly port: number
  /** The node that must answer; undefined: any node. */
  readonly expectedNodeId?: number | undefined
  readonly self: () => RpcIdentity
  readonly secret: Uint8Array
  /** Time limit for connecting. The handshake gets the same again, beyond its round trips. */
  readonly timeoutMs: number
  readonly maxFrameBytes: number
  readonly handler: Pick<RpcHandler, 'notice'>
  /** Pool for the memory of long responses. */
  readonly frames: BufferPool
  readonly shutOut?: ShutOut | undefined
}

/** Called when the other node has proven that it belongs to a later recovery of the cluster than this one. */
export type ShutOut = (by: { readonly nodeId: number; readonly recovery: Recovery }) => void

/** A response whose memory is reused after its buffer reference is released. */
export interface PooledResponse {
  readonly payload: Buffer
  /** Undefined if the memory belongs to the garbage collector. */
  readonly bufferRef: BufferRef | undefined
}

interface Pending {
  readonly method: number
  readonly timeoutMs: number
  readonly deadlineMs: number
  readonly resolve: (answer: PooledResponse) => void
  readonly reject: (error: Error) => void
}

export class DialledPeer implements RpcSender {
  readonly #env: Env
  readonly #options: DialOptions
  readonly #link: RpcLink
  readonly #ours: RpcIdentity
  readonly #whyPlain: string | undefined
  readonly #hello: Buffer
  readonly #closeListeners = new Set<(reason: Error) => void>()
  readonly #pending = new Map<number, Pending>()
  readonly #pongListeners = new Map<number, () => void>()
  #lastPing = 0
  #state: 'greeting' | 'proving' | 'waiting' | 'open' = 'greeting'
  #closed: Error | undefined
  #theirs: RpcIdentity = NOBODY
  #hellos: Hellos | undefined
  #settle: { readonly resolve: (peer: DialledPeer) => void; readonly reject: (error: Error) => void } | undefined
  #lastId = 0
  #timer: Timer | undefined
  #timerAtMs = Number.POSITIVE_INFINITY

  /**
   * @throws EnvError ECONNREFUSED, ETIMEDOUT, ENOTFOUND, ECONNRESET; EACCES if one side refused the other, with the reason in the message
   */
  static async dial(env: Env, options: DialOptions): Promise<DialledPeer> {
    const startedAt = env.clock.now()
    const { host, port, timeoutMs, secret } = options
    const dialled = await dialSocket(env, { host, port, timeoutMs, secret })
    return new Promise((resolve, reject) => {
      const limitMs = timeoutMs + HANDSHAKE_ROUND_TRIPS * (env.clock.now() - startedAt)
      new DialledPeer(env, dialled, options).#shakeHands(limitMs, { resolve, reject })
    })
  }

  private constructor(env: Env, { socket, whyPlain }: DialledSocket, options: DialOptions) {
    this.#whyPlain = whyPlain
    this.#env = env
    this.#options = options
    this.#ours = options.self()
    this.#hello = encodeHello(this.#ours, newNonce(env.random), { acceptsTls: false })
    this.#link = new RpcLink(env, socket, {
      dialled: true,
      frames: options.frames,
      onFrame: frame => this.#take(frame),
      onClose: reason => this.#ended(reason),
    })
  }

  get clusterId(): string {
    return this.#theirs.clusterId
  }
  get nodeId(): number {
    return this.#theirs.nodeId
  }
  get directoryId(): string {
    return this.#theirs.directoryId
  }
  get incarnationId(): string {
    return this.#theirs.incarnationId
  }
  get formats(): Formats {
    return this.#theirs.formats
  }
  get release(): string | undefined {
    return this.#theirs.release
  }

  get isBroker(): boolean | undefined {
    return this.#theirs.isBroker
  }
  get recovery(): Recovery | undefined {
    return this.#theirs.recovery
  }
  get remoteHost(): string {
    return this.#link.remoteHost
  }
  get isClosed(): boolean {
    return this.#closed !== undefined || this.#link.isClosed
  }

  notice(method: number, payload: readonly Uint8Array[]): void {
    this.#link.notice(method, payload)
  }

  /**
   * @throws KafkaError the error that the other node returned, or REQUEST_TIMED_OUT; EnvError if the connection ends before the response
   */
  async request(method: number, payload: readonly Uint8Array[], options: { readonly timeoutMs: number }): Promise<Buffer> {
    const answer = await this.requestPooled(method, payload, options)
    answer.bufferRef?.lend()
    return answer.payload
  }

  /** Like `request`, but the caller must release the buffer reference of the response. */
  requestPooled(method: number, payload: readonly Uint8Array[], options: { readonly timeoutMs: number }): Promise<PooledResponse> {
    return new Promise((resolve, reject) => {
      if (this.isClosed) throw new EnvError('ENOTCONN', `the connection to ${this.#name()} is closed`)
      if (this.#link.unsentBytes > MEMORY.unsentToNode.size)
        throw new EnvError('ENOBUFS', `${this.#name()} is not reading: ${this.#link.unsentBytes} bytes are waiting to be sent to it`)
      const id = this.#lastId === MAX_ID ? 1 : this.#lastId + 1
      this.#lastId = id
      const deadlineMs = this.#env.clock.now() + options.timeoutMs
      this.#pending.set(id, { method, timeoutMs: options.timeoutMs, deadlineMs, resolve, reject })
      this.#link.send(REQUEST, id, method, payload)
      this.#watch(deadlineMs)
    })
  }

  /** Calls back when the other node has answered this ping, which shows that its event loop is running. */
  ping(answered: () => void): void {
    this.#pongListeners.set(++this.#lastPing, answered)
    this.#link.ping(this.#lastPing)
  }

  onClose(listener: (reason: Error) => void): () => void {
    if (this.#closed !== undefined) listener(this.#closed)
    else this.#closeListeners.add(listener)
    return () => void this.#closeListeners.delete(listener)
  }

  destroy(reason: Error): void {
    this.#link.destroy(reason)
  }

  end(reason: Error): Promise<void> {
    return this.#link.end(reason)
  }

  #shakeHands(leftMs: number, settle: { resolve: (peer: DialledPeer) => void; reject: (error: Error) => void }): void {
    this.#settle = settle
    this.#link.send(HELLO, 0, 0, [this.#hello])
    this.#timer = this.#env.clock.setTimer(leftMs, () =>
      this.#link.destroy(new EnvError('ETIMEDOUT', `no handshake with ${this.#name()} within ${this.#options.timeoutMs} ms`)),
    )
  }

  #take(frame: RpcFrame): void {
    if (this.#state === 'open') this.#receive(frame)
    else if (frame.kind === PONG) return
    else if (frame.kind === REFUSAL) this.#refused(`it refused this node: ${frame.payload.toString('utf8', 0, 512)}`)
    else if (this.#state === 'greeting' && frame.kind === HELLO) this.#hear(frame.payload)
    else if (this.#state === 'proving' && frame.kind === PROOF) this.#judge(frame.payload)
    else if (this.#state === 'waiting' && frame.kind === ACCEPTED) this.#opened()
    else throw new ProtocolError('not the handshake of an Ottla node')
  }

  #hear(bytes: Buffer): void {
    try {
      this.#theirs = decodeHello(bytes)
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      this.#refuse(error.message)
      return
    }
    this.#hellos = { dialler: this.#hello, listener: bytes }
    this.#state = 'proving'
    if (!diallerProvesFirst(this.#ours, this.#theirs)) return
    const reason = this.#mismatch()
    if (reason === undefined) this.#prove()
    else this.#refuse(reason)
  }

  #mismatch(): string | undefined {
    return mismatch(this.#ours, this.#theirs, this.#options.expectedNodeId)
  }

  #prove(): void {
    this.#link.send(PROOF, 0, 0, [proofOf(this.#options.secret, 'dialler', this.#hellos!)])
  }

  #judge(proof: Buffer): void {
    const knowsSecret = isProof(proof, this.#options.secret, 'listener', this.#hellos!)
    const reason = knowsSecret ? (this.#mismatch() ?? this.#whyApart() ?? this.#whyUnsafe()) : WRONG_SECRET
    if (reason !== undefined) {
      this.#refuse(reason)
      return
    }
    if (!diallerProvesFirst(this.#ours, this.#theirs)) this.#prove()
    this.#state = 'waiting'
  }

  #whyApart(): string | undefined {
    const reason = recoveryMismatch(this.#ours, this.#theirs)
    const { nodeId, recovery } = this.#theirs
    if (reason !== undefined && isLater(recovery, this.#ours.recovery)) this.#options.shutOut?.({ nodeId, recovery: recovery! })
    return reason
  }

  #whyUnsafe(): string | undefined {
    if (this.#whyPlain === undefined || !acceptsTls(this.#hellos!.listener)) return undefined
    return `the connection would not be encrypted, although the other node supports it: ${this.#whyPlain}`
  }

  #refuse(reason: string): void {
    this.#link.send(REFUSAL, 0, 0, [Buffer.from(reason)])
    const error = new EnvError('EACCES', reason)
    this.#settle?.reject(error)
    this.#settle = undefined
    void this.#link.end(error)
  }

  #refused(reason: string): void {
    this.#link.destroy(new EnvError('EACCES', reason))
  }

  #opened(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#state = 'open'
    this.#link.trust(this.#options.maxFrameBytes)
    this.#settle?.resolve(this)
    this.#settle = undefined
  }

  #receive(frame: RpcFrame): void {
    const { payload, bufferRef } = frame
    if (frame.kind === RESPONSE) {
      const pending = this.#takePending(frame)
      if (pending === undefined) bufferRef?.release()
      else pending.resolve({ payload, bufferRef })
    } else if (frame.kind === ERROR) this.#takePending(frame)?.reject(errorOf(payload))
    else if (frame.kind === NOTICE) this.#options.handler.notice(frame.method, payload, this)
    else if (frame.kind === PONG) {
      this.#pongListeners.get(frame.id)?.()
      this.#pongListeners.delete(frame.id)
    } else throw new ProtocolError(`unexpected frame of kind ${frame.kind} from the listening node`)
  }

  /** Undefined if the request was given up before the response came. */
  #takePending({ id, method }: RpcFrame): Pending | undefined {
    const pending = this.#pending.get(id)
    if (pending === undefined) {
      if (id > this.#lastId) throw new ProtocolError(`received a response to request ${id}, which was never sent`)
      return undefined
    }
    if (pending.method !== method) throw new ProtocolError(`a response to method ${method}, expected ${pending.method}`)
    this.#pending.delete(id)
    return pending
  }

  /** One timer serves all requests. It is set for the earliest deadline, and checks all of them when it fires. */
  #watch(deadlineMs: number): void {
    if (deadlineMs >= this.#timerAtMs) return
    this.#timer?.cancel()
    this.#timerAtMs = deadlineMs
    this.#timer = this.#env.clock.setTimer(Math.max(0, deadlineMs - this.#env.clock.now()), () => this.#checkDeadlines())
  }

  #checkDeadlines(): void {
    this.#timerAtMs = Number.POSITIVE_INFINITY
    const now = this.#env.clock.now()
    let next = Number.POSITIVE_INFINITY
    for (const [id, { deadlineMs, method, timeoutMs, reject }] of this.#pending) {
      if (deadlineMs > now) {
        next = Math.min(next, deadlineMs)
        continue
      }
      this.#pending.delete(id)
      reject(new KafkaError(REQUEST_TIMED_OUT, `${this.#name()} did not respond to method ${method} within ${timeoutMs} ms`))
    }
    if (next < Number.POSITIVE_INFINITY) this.#watch(next)
  }

  #ended(reason: Error): void {
    this.#closed = reason
    this.#timer?.cancel()
    this.#settle?.reject(reason)
    this.#settle = undefined
    this.#pongListeners.clear()
    const pending = [...this.#pending.values()]
    this.#pending.clear()
    for (const { reject } of pending) reject(reason)
    const listeners = [...this.#closeListeners]
    this.#closeListeners.clear()
    for (const listener of listeners) listener(reason)
  }

  #name(): string {
    return this.nodeId === -1 ? formatAddress(this.#options) : `node ${this.nodeId}`
  }
}

function errorOf(payload: Buffer): Error {
  if (payload.length < 2) throw new ProtocolError('an error without a code')
  return new KafkaError(payload.readInt16BE(0), payload.toString('utf8', 2))
}
