// One connection of the internal listener, at either end. It sends and receives frames and checks that the other side is alive.
// The side that opened the connection sends a ping after a second of silence. A side that receives nothing for too long closes the
// connection, because TCP alone needs minutes to notice that a machine or a cable is gone, and just as long to retry after it is back.
import { type Env, EnvError, type Socket, type Timer } from '../../env/env.ts'
import { ProtocolError } from '../../protocol/errors.ts'
import type { BufferPool } from '../../util/buffer-pool.ts'
import { frameHead, NOTICE, PING, PONG, type RpcFrame, RpcFrameReader } from './rpc-frames.ts'

/** Longest payload that is accepted before the other side has proven itself. */
export const MAX_UNPROVEN_BYTES = 8 * 1024
/** A notice is dropped if more than this many bytes wait to be sent. */
export const MAX_UNSENT_NOTICES_BYTES = 8 * 1024 * 1024
/** Time between two polls of a full connection, and the shortest time until the next poll of another one. */
const TICK_MS = 500
const PING_AFTER_MS = 1000
/** The accepting side only listens, so it can check less often. */
const ACCEPTED_TICK_MS = 2500
/** If a tick is this late, our own process was not running, so silence says nothing about the other side. */
const LATE_MS = 250
const SILENT_DIALLED_MS = 2500
const SILENT_ACCEPTED_MS = 10_000
/** If the socket is full and the other side reads nothing for this time, the connection is closed. */
const STALLED_MS = 10_000
/** Time for the other side to read our last bytes. */
const LINGER_MS = 300
const NO_CHUNKS: readonly Uint8Array[] = []

export interface LinkOptions {
  readonly dialled: boolean
  /** Pool for the memory of long responses. */
  readonly frames?: BufferPool
  readonly onFrame: (frame: RpcFrame) => void
  /** Called once, never within a call to the link. */
  readonly onClose: (reason: Error) => void
  readonly onDrain?: () => void
}

export class RpcLink {
  readonly remoteHost: string
  readonly #env: Env
  readonly #socket: Socket
  readonly #options: LinkOptions
  readonly #reader: RpcFrameReader
  #closed: Error | undefined
  #isCloseAnnounced = false
  #full = false
  #paused = false
  #heardAt: number
  /** Time at which the other side last read something while the socket was full. */
  #takenAt = 0
  /** Unsent bytes at the last tick. */
  #unsentAtTick = 0
  #tickDueAt = 0
  #tick: Timer | undefined
  #linger: Timer | undefined
  #socketClosed: (() => void) | undefined

  constructor(env: Env, socket: Socket, options: LinkOptions) {
    this.#env = env
    this.#socket = socket
    this.#options = options
    this.#reader = new RpcFrameReader(MAX_UNPROVEN_BYTES, options.frames)
    this.remoteHost = socket.remoteHost
    this.#heardAt = env.clock.now()
    socket.handle({
      data: chunk => this.#read(chunk),
      drain: () => this.#drained(),
      end: () => this.#gone(this.#closedByPeer()),
      close: error => {
        this.#gone(error ?? this.#closedByPeer())
        this.#linger?.cancel()
        this.#socketClosed?.()
        this.#socketClosed = undefined
        this.#tellClose()
      },
    })
    this.#armTick()
  }

  get isClosed(): boolean {
    return this.#closed !== undefined
  }
  /** True if the socket wants the sender to pause until `onDrain`. */
  get isFull(): boolean {
    return this.#full
  }
  get unsentBytes(): number {
    return this.#socket.bufferedBytes
  }
  get heardAt(): number {
    return this.#heardAt
  }

  /** The other side has proven itself, so it may send long frames. */
  trust(maxPayloadBytes: number): void {
    this.#reader.maxPayloadBytes = maxPayloadBytes
  }

  /** The payload is not copied. @param sent  called once when the payload is no longer read, even if it was never sent */
  send(kind: number, id: number, method: number, payload: readonly Uint8Array[] = NO_CHUNKS, sent?: () => void): void {
    let bytes = 0
    for (const chunk of payload) bytes += chunk.length
    const wasFull = this.#full
    if (!this.#socket.write([frameHead({ kind, id, method }, bytes), ...payload], sent)) this.#full = true
    if (wasFull || !this.#full) return
    this.#takenAt = this.#env.clock.now()
    this.#unsentAtTick = this.unsentBytes
  }

  /** Sends a notice. It is dropped if too many bytes wait already. */
  notice(method: number, payload: readonly Uint8Array[]): void {
    if (!this.isClosed && this.unsentBytes <= MAX_UNSENT_NOTICES_BYTES) this.send(NOTICE, 0, method, payload)
  }

  /** @param id  returned with the answer; 0 if no caller waits for it */
  ping(id: number): void {
    this.send(PING, id, 0)
  }

  pause(): void {
    if (this.isClosed || this.#paused) return
    this.#paused = true
    this.#socket.pause()
  }

  resume(): void {
    if (this.isClosed || !this.#paused) return
    this.#paused = false
    this.#heardAt = this.#env.clock.now()
    this.#socket.resume()
  }

  /** Closes the connection and drops the queued bytes. */
  destroy(reason: Error): void {
    this.#gone(reason)
  }

  /** Sends the queued bytes, then closes. Settles when the connection is closed. */
  end(reason: Error): Promise<void> {
    if (this.#isCloseAnnounced) return Promise.resolve()
    const settled = new Promise<void>(resolve => (this.#socketClosed = resolve))
    if (this.#closed === undefined) {
      this.#closed = reason
      this.#tick?.cancel()
      this.#socket.end()
      this.#linger = this.#env.clock.setTimer(LINGER_MS, () => this.#socket.destroy())
    }
    return settled
  }

  #read(chunk: Buffer): void {
    if (this.isClosed) return
    this.#heardAt = this.#env.clock.now()
    try {
      this.#reader.push(chunk, frame => {
        if (frame.kind === PING) this.send(PONG, frame.id, 0)
        else this.#options.onFrame(frame)
        return !this.isClosed
      })
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      this.#gone(error)
    }
  }

  #drained(): void {
    this.#full = false
    this.#options.onDrain?.()
  }

  #gone(reason: Error): void {
    if (this.#closed === undefined) {
      this.#closed = reason
      this.#tick?.cancel()
    }
    // The socket's own `close` event follows and informs the owner.
    this.#socket.destroy()
  }

  #tellClose(): void {
    if (this.#isCloseAnnounced) return
    this.#isCloseAnnounced = true
    this.#reader.drop()
    this.#options.onClose(this.#closed!)
  }

  #closedByPeer(): EnvError {
    return new EnvError('ECONNRESET', `the connection with ${this.remoteHost} was closed by the other side`)
  }

  #armTick(): void {
    const now = this.#env.clock.now()
    const tickMs = this.#options.dialled ? this.#untilNextPoll(now) : ACCEPTED_TICK_MS
    this.#tickDueAt = now + tickMs
    this.#tick = this.#env.clock.setTimer(tickMs, () => this.#poll())
  }

  /** An idle connection is looked at once for each ping. */
  #untilNextPoll(now: number): number {
    if (this.#full) return TICK_MS
    const silentMs = now - this.#heardAt
    const nextMs = silentMs < PING_AFTER_MS ? PING_AFTER_MS - silentMs : Math.min(PING_AFTER_MS, SILENT_DIALLED_MS - silentMs)
    return Math.max(TICK_MS, nextMs)
  }

  #poll(): void {
    const now = this.#env.clock.now()
    if (now > this.#tickDueAt + LATE_MS) {
      this.#heardAt = now
      this.#takenAt = now
    }
    const silentMs = this.#paused ? 0 : now - this.#heardAt
    const { dialled } = this.#options
    if (silentMs >= (dialled ? SILENT_DIALLED_MS : SILENT_ACCEPTED_MS)) {
      this.#gone(new EnvError('ETIMEDOUT', `nothing was received from ${this.remoteHost} for ${Math.round(silentMs)} ms`))
      return
    }
    if (this.#full) {
      if (this.unsentBytes < this.#unsentAtTick) this.#takenAt = now
      this.#unsentAtTick = this.unsentBytes
      if (now - this.#takenAt >= STALLED_MS) {
        this.#gone(new EnvError('ETIMEDOUT', `${this.remoteHost} read none of ${this.unsentBytes} waiting bytes for ${STALLED_MS} ms`))
        return
      }
    }
    if (dialled && silentMs >= PING_AFTER_MS - TICK_MS / 2) this.ping(0)
    this.#armTick()
  }
}
