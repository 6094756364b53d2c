// One accepted connection: bytes come in, requests go to the handler, and responses leave in order.
// pipeline.ts has the rules for the order, frames.ts those for frames. This file does the work that needs the socket:
// backpressure, ending the connection, and the idle timeout.
//
// Backpressure: reading stops while too many requests or bytes of requests are in flight.
// No request is started while the socket holds back more responses than its limit, so a client that sends many large fetch requests and
// reads no response costs one response, not all of them. Both resume on an event, not by polling.
//
// Memory for requests (request-budget.ts) and processing time (turns.ts) are shared by all connections of the node.
//
// A frame that has begun must make progress, or its connection ends, because a peer that sends single bytes would hold memory.
// A connection whose response is being sent, however slowly, is not idle.
//
// Ending: a frame that cannot be read, and a handler's `close`, take their place in the order of responses, so earlier requests are still
// answered. A client that ends its direction gets the responses that are ready within a second; a killed client looks the same. After the
// end was decided, we read and ignore further bytes, because closing a socket with unread bytes would reset it and lose the last responses.

import type { Env, EnvError, Socket, Timer } from '../../env/env.ts'
import { MEMORY, TIME } from '../../limits/budgets.ts'
import { ProtocolError } from '../../protocol/errors.ts'
import { formatAddress } from '../../util/address.ts'
import { assert } from '../../util/assert.ts'
import type { BufferPool, Lease } from '../../util/buffer-pool.ts'
import type { ClientWarnings } from './client-warnings.ts'
import { FrameReader, TooLongFrame } from './frames.ts'
import { type Exchange, Pipeline } from './pipeline.ts'
import type { ReadRounds } from './read-rounds.ts'
import type { BudgetUser, RequestBudget } from './request-budget.ts'
import type { IncomingRequest, ServerConnection, ServerOptions } from './server.ts'
import { type Burned, explainedMs, strangerBurned, TOO_LONG_MS, TURN_MS, type Turns, type TurnTaker, UNEXPLAINED_PAUSE } from './turns.ts'

const MAX_IN_FLIGHT_REQUESTS = 256
/** The same before the client has logged in. A client then waits for each answer, so more are never needed. */
const MAX_OF_STRANGER = 16
/** An incomplete frame must have grown by this much, or be complete, between two checks. */
const LEAST_PROGRESS_BYTES = 4096
/** A frame counts with its whole buffer once this many bytes of it have arrived, and before that only with these bytes. */
const HARDLY_BEGUN_BYTES = 4096
/** Handling a smaller request takes no time worth measuring. */
const MEASURED_FRAME_BYTES = 8192
/** Time for the peer to read our last bytes and close, and for responses to a client that ended its direction. */
const LINGER_MS = 1000
/** Longest pause of a throttled client, however much it is ahead of its quota. */
const MAX_THROTTLE_MS = 3_600_000

/** The parts of the server that a connection uses. */
interface Identity {
  readonly id: number
  readonly listenerName: string
  readonly certifiedUser: string | undefined
  readonly unsent: UnsentBytes
  /** Pool for the memory of request frames. */
  readonly frames: BufferPool
  readonly budget: RequestBudget
  readonly turns: Turns
  readonly rounds: ReadRounds
  readonly warnings: ClientWarnings
}

export interface UnsentBytes {
  /** Bytes of responses that wait in sockets whose clients read too slowly. */
  bytes: number
  /** Total bytes of responses on all connections. */
  answeredBytes: number
}

export class AcceptedConnection implements ServerConnection, BudgetUser, TurnTaker {
  readonly id: number
  readonly listenerName: string
  readonly clientHost: string
  readonly clientPort: number
  readonly certifiedUser: string | undefined
  session: unknown = undefined
  readonly burned: Burned
  readonly sharesThread: boolean

  readonly #env: Env
  readonly #socket: Socket
  readonly #options: ServerOptions
  readonly #frames: FrameReader
  readonly #pipeline = new Pipeline()
  readonly #closeListeners = new Set<() => void>()
  /** open: reads and answers · draining: answers the accepted requests and accepts no more · ending: our direction has ended · closed */
  #state: 'open' | 'draining' | 'ending' | 'closed' = 'open'
  #reason = 'client closed'
  #paused = false
  #blocked = false
  #pumping = false
  readonly #budget: RequestBudget
  /** Bytes for which this connection counts in the budget. */
  #budgeted = 0
  #isWithinBudget = true
  /** A frame has begun and waits for its admission. */
  #asksForRoom = false
  /** A frame was admitted and is incomplete. */
  #isLetIn = false
  readonly #rounds: ReadRounds
  /** Reading continues in the next round of the event loop. */
  #hasReadEnough = false
  /** Limit for the bytes of requests in memory until the client has logged in; undefined if there is none. */
  #strangerBytes: number | undefined
  /** Returns true if the client must log in and has not done so yet. */
  readonly isStranger = (): boolean => this.#strangerBytes !== undefined
  readonly #openedAtMs: number
  #isOver = false
  readonly #turns: Turns
  readonly #warnings: ClientWarnings
  #heavy: Exchange | undefined
  #receivedBytes = 0
  #frameCount = 0
  /** Values at the last check of progress. */
  #seen = { receivedBytes: -1, frameCount: -1 }
  readonly #unsent: UnsentBytes
  /** Bytes for which this connection counts in `#unsent`. */
  #unsentBytes = 0
  #bufferedAtLook = 0
  /** Unsent bytes at the last check; -1 if the client had read everything. */
  #unsentSeen = -1
  #linger: Timer | undefined
  #idle: Timer | undefined
  /** Runs while the client waits because of its quotas. */
  #throttled: { readonly timer: Timer; readonly untilMs: number } | undefined
  #lastActivity: number

  constructor(env: Env, socket: Socket, options: ServerOptions, identity: Identity) {
    this.id = identity.id
    this.listenerName = identity.listenerName
    this.clientHost = socket.remoteHost
    this.clientPort = socket.remotePort
    this.certifiedUser = identity.certifiedUser
    this.#env = env
    this.#socket = socket
    this.#unsent = identity.unsent
    this.#budget = identity.budget
    this.#turns = identity.turns
    this.#rounds = identity.rounds
    this.#warnings = identity.warnings
    this.#options = options
    this.#strangerBytes = options.strangerBytes?.(identity.listenerName)
    const maxFrameBytes = this.#strangerBytes ?? options.maxRequestBytes
    this.#frames = new FrameReader(maxFrameBytes, identity.frames, frameBytes => this.#mayHold(frameBytes))
    this.#openedAtMs = this.#lastActivity = env.clock.now()
    this.burned = strangerBurned(this.#lastActivity)
    this.sharesThread = socket.isLocal === true
    if (options.idleTimeoutMs !== undefined) this.#watchIdle(options.idleTimeoutMs)
    socket.handle({
      data: chunk => this.#read(chunk),
      // A large chunk of small requests holds thousands of them, and memory for each is used until it is answered.
      expectsLittle: () => !this.#frames.isWithinLarge,
      drain: () => this.#unblock(),
      end: () => this.#peerEnded(),
      close: error => this.#closed(error),
    })
  }

  get closed(): boolean {
    return this.#state === 'closed'
  }

  get isEnding(): boolean {
    return this.#state !== 'open'
  }

  onClose(listener: () => void): () => void {
    if (this.#state === 'closed') listener()
    else this.#closeListeners.add(listener)
    return () => void this.#closeListeners.delete(listener)
  }

  trust(): void {
    this.#strangerBytes = undefined
    this.#frames.allow(this.#options.maxRequestBytes)
  }

  /** Answers the accepted requests, accepts no more, then ends the connection. */
  drain(reason: string): void {
    if (this.#state !== 'open') return
    this.#state = 'draining'
    this.#reason = reason
    this.#pump()
  }

  /** Closes the connection at once and drops everything. */
  destroy(reason: string): void {
    if (this.#state === 'closed') return
    if (this.#state !== 'ending') this.#reason = reason
    this.#state = 'ending'
    this.#pipeline.clear()
    this.#letBudgetGo()
    this.#socket.destroy()
  }

  /** Withdraws from everything that the connections of the node share. */
  #letBudgetGo(): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#isWithinBudget = true
    const held = this.#budgeted
    this.#budgeted = 0
    this.#frames.drop()
    this.#turns.gone(this)
    this.#budget.gone(this, held)
  }

  // ------------------------------------------------------------------------------------------------------------------ what the node shares

  get heldBytes(): number {
    return this.#budgeted
  }

  get isMidFrame(): boolean {
    return this.#frames.filledBytes > 0
  }

  get isReadFrom(): boolean {
    return !this.#paused || this.#hasReadEnough
  }

  get isDeaf(): boolean {
    return this.#blocked
  }

  get receivedBytes(): number {
    return this.#receivedBytes
  }

  #mayHold(frameBytes: number): boolean {
    const may = this.#budget.mayHold(this, frameBytes)
    this.#isLetIn = may
    this.#asksForRoom = !may
    return may
  }

  letIn(): void {
    if (this.#isOver) return
    this.#isLetIn = true
    this.#asksForRoom = false
    this.#frames.grant()
    this.#charge()
    this.readOn()
  }

  stopReading(): void {
    if (this.#isOver) return
    this.#isWithinBudget = false
    this.#steerReading()
  }

  readOn(): void {
    this.#isWithinBudget = true
    // The connection was paused, so the idle timeout and the check of progress start again.
    this.#lastActivity = this.#env.clock.now()
    this.#seen = { receivedBytes: -1, frameCount: -1 }
    this.#steerReading()
  }

  suspend(): void {
    this.#isLetIn = false
    this.#frames.revoke()
    this.#charge()
  }

  cutOff(reason: string): void {
    this.destroy(reason)
  }

  /** Called when its turn has come. */
  goOn(): void {
    this.#pumpIfLive()
  }

  rest(tookMs: number): Promise<boolean> {
    return new Promise(resolve => {
      // A separate TurnTaker, because other requests of this connection may wait at the same time.
      const { burned, sharesThread } = this
      this.#turns.rest({ burned, sharesThread, goOn: () => resolve(!this.#isOver) }, tookMs)
    })
  }

  /**
   * Called now and then. Ends the connection if an incomplete frame makes no progress.
   * @param isFull  also ends it if the client reads nothing of its response, because the memory is needed
   */
  checkProgress(isFull: boolean): void {
    if (this.#strangerBytes !== undefined && this.#env.clock.now() - this.#openedAtMs >= TIME.login.size) this.destroy('it did not log in')
    const unsent = this.#blocked ? this.#socket.bufferedBytes : -1
    if (isFull && unsent !== -1 && unsent === this.#unsentSeen) this.destroy('it did not read its response while others needed memory')
    this.#unsentSeen = unsent
    if (!this.isMidFrame || this.#paused || this.#state !== 'open') return
    const { receivedBytes, frameCount } = this.#seen
    const stalled = frameCount === this.#frameCount && this.#receivedBytes - receivedBytes < LEAST_PROGRESS_BYTES
    this.#seen = { receivedBytes: this.#receivedBytes, frameCount: this.#frameCount }
    if (stalled) this.destroy('a request was begun but not continued')
  }

  /** Updates the budget if the memory held for requests has changed. */
  #charge(): void {
    const { filledBytes, heldBytes } = this.#frames
    // Memory that was never written to is not really used. So at the beginning of a frame, only the bytes that have arrived count.
    const partial = filledBytes < HARDLY_BEGUN_BYTES ? filledBytes : heldBytes
    const held = this.#isOver ? 0 : partial + this.#pipeline.inFlightBytes
    const change = held - this.#budgeted
    if (change === 0) return
    this.#budgeted = held
    this.#budget.changed(this, change)
  }

  // ------------------------------------------------------------------------------------------------------------------------------ the flow

  /** @internal the handler of this exchange no longer needs its frame */
  letGo(exchange: Exchange): void {
    if (exchange.outcome !== undefined) return
    this.#pipeline.letGo(exchange)
    this.#charge()
    this.#steerReading()
  }

  /** @internal an exchange of this connection has its outcome */
  settled(exchange: Exchange): void {
    if (exchange === this.#heavy) {
      this.#heavy = undefined
      this.#turns.heavyDone(this)
    }
    this.#pumpIfLive()
  }

  #pumpIfLive(): void {
    if (this.#state === 'open' || this.#state === 'draining') this.#pump()
  }

  readonly #accept = (frame: Buffer, lease: Lease | undefined): void => {
    if (this.#strangerBytes !== undefined) this.#countOfStranger(frame, lease)
    const { minRequestBytes = 0 } = this.#options
    if (frame.length < minRequestBytes && this.#strangerBytes === undefined) {
      lease?.release()
      throw new ProtocolError(`a request has only ${frame.length} bytes, but its header needs ${minRequestBytes}`)
    }
    this.#frameCount++
    if (this.#isLetIn) {
      this.#isLetIn = false
      this.#budget.isWhole(this)
    }
    if (this.#state === 'open') this.#pipeline.add(frame, this.#options.mayOverlap(frame), lease)
  }

  /** Frames of a stranger may be short, because a token may stand alone in one. Their number is limited instead. */
  #countOfStranger(frame: Buffer, lease: Lease | undefined): void {
    const { inFlightBytes, inFlightCount } = this.#pipeline
    if (inFlightBytes + frame.length <= this.#strangerBytes! && inFlightCount < MAX_OF_STRANGER) return
    lease?.release()
    throw new ProtocolError('the client sent too much before it logged in')
  }

  #read(chunk: Buffer): void {
    this.#lastActivity = this.#env.clock.now()
    this.#receivedBytes += chunk.length
    this.#budget.takenBytes += chunk.length
    if (this.#state !== 'open') return
    try {
      this.#frames.push(chunk, this.#accept)
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      const isLogin = error instanceof TooLongFrame && this.#strangerBytes !== undefined
      this.#pipeline.addClose(error.message, isLogin ? error.loginAdvice : error.advice)
      this.#state = 'draining'
    }
    if (this.#rounds.isOver(chunk.length) && this.#isLetIn && !this.#hasReadEnough) {
      this.#hasReadEnough = true
      this.#rounds.wait(this.#nextRound)
    }
    this.#pump()
  }

  throttle(ms: number): void {
    const now = this.#env.clock.now()
    const untilMs = now + Math.min(ms, MAX_THROTTLE_MS)
    if (this.#isOver || (this.#throttled?.untilMs ?? now) >= untilMs) return
    this.#throttled?.timer.cancel()
    this.#throttled = { untilMs, timer: this.#env.clock.setTimer(untilMs - now, this.#throttleEnded) }
    this.#steerReading()
  }

  readonly #throttleEnded = (): void => {
    this.#throttled = undefined
    // The connection was paused, as in `readOn`.
    this.#lastActivity = this.#env.clock.now()
    this.#seen = { receivedBytes: -1, frameCount: -1 }
    this.#pumpIfLive()
  }

  readonly #nextRound = (): void => {
    this.#hasReadEnough = false
    if (!this.#isOver) this.#steerReading()
  }

  /** Starts requests that may start, sends finished responses, and pauses or resumes reading. Calls within this call do nothing. */
  #pump(): void {
    if (this.#pumping) return
    this.#pumping = true
    const startedAt = this.#env.clock.now()
    let handedAt = startedAt
    let excessMs = 0
    while (this.#state === 'open' || this.#state === 'draining') {
      const outcome = this.#pipeline.take()
      if (outcome?.type === 'answer') {
        this.#lastActivity = this.#env.clock.now()
        for (const { length } of outcome.chunks) this.#unsent.answeredBytes += length
        // The socket sends all writes of one event with one system call.
        if (!this.#socket.write(outcome.chunks, outcome.sent)) this.#block()
      } else if (outcome?.type === 'close') {
        if (outcome.advice !== undefined) this.warn(outcome.reason, outcome.advice)
        this.#end(outcome.reason)
      } else if (outcome === undefined) {
        const exchange = this.#pipeline.peek()
        if (exchange === undefined || this.#blocked || !this.#mayStart(exchange, handedAt - startedAt)) break
        this.#turns.begins(this, startedAt)
        this.#pipeline.start()
        const { length } = exchange.frame
        this.#hand(exchange)
        const now = this.#env.clock.now()
        if (now > handedAt) {
          this.#turns.spent(now - handedAt)
          excessMs += Math.max(0, now - handedAt - explainedMs(length))
          handedAt = now
          const tookMs = now - startedAt
          if (excessMs >= TOO_LONG_MS) this.#turns.rest(this, tookMs, tookMs * UNEXPLAINED_PAUSE)
          else if (tookMs >= TURN_MS) this.#turns.rest(this, tookMs)
        }
      }
    }
    this.#pumping = false
    this.#charge()
    if (this.#state === 'draining' && this.#pipeline.inFlightCount === 0) this.#end(this.#reason)
    this.#steerReading()
  }

  /** @param workedMs  time used so far in this call of `#pump` */
  #mayStart(exchange: Exchange, workedMs: number): boolean {
    if (this.#throttled !== undefined || this.#turns.isResting(this)) return false
    if (this.#turns.mustWait(this)) {
      this.#turns.defer(this, workedMs)
      return false
    }
    if (this.#options.isHeavy?.(exchange.frame) !== true) return true
    if (!this.#turns.takeHeavy(this)) return false
    this.#heavy = exchange
    return true
  }

  #hand(exchange: Exchange): void {
    if (!exchange.mayOverlap && exchange.frame.length >= MEASURED_FRAME_BYTES) this.#measure()
    try {
      this.#options.onRequest(new Request(this, exchange))
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      exchange.outcome ??= { type: 'close', reason: error.message, advice: error.advice }
    }
    if (exchange === this.#heavy && exchange.outcome !== undefined) {
      this.#heavy = undefined
      this.#turns.heavyDone(this)
    }
  }

  /** Measures until the next turn, because asynchronous handlers do most of their work, and the encoding, after they have returned. */
  #measure(): void {
    const startedAt = this.#env.clock.now()
    this.#env.clock.turn(() => {
      const tookMs = this.#env.clock.now() - startedAt
      if (tookMs >= TURN_MS && this.#state !== 'closed') this.#turns.rest(this, tookMs)
    })
  }

  #steerReading(): void {
    const { inFlightBytes, inFlightCount } = this.#pipeline
    const maxBytes = this.#options.maxInFlightBytes ?? MEMORY.requestsOfConnection.size
    const maxCount = this.#options.maxInFlightRequests ?? MAX_IN_FLIGHT_REQUESTS
    const open = this.#state === 'open'
    const held = this.#blocked || !this.#isWithinBudget || this.#asksForRoom || this.#hasReadEnough || this.#throttled !== undefined
    if (open && !this.#paused && (held || inFlightBytes >= maxBytes || inFlightCount >= maxCount)) {
      this.#paused = true
      this.#socket.pause()
    } else if (this.#paused && (!open || (!held && inFlightBytes <= maxBytes / 2 && inFlightCount <= maxCount / 2))) {
      this.#paused = false
      this.#socket.resume()
    }
  }

  #block(): void {
    this.#blocked = true
    this.#bufferedAtLook = this.#socket.bufferedBytes
    this.#countUnsent(this.#bufferedAtLook)
  }

  #countUnsent(bytes: number): void {
    this.#unsent.bytes += bytes - this.#unsentBytes
    this.#unsentBytes = bytes
  }

  #unblock(): void {
    this.#blocked = false
    this.#countUnsent(0)
    this.#lastActivity = this.#env.clock.now()
    this.#pumpIfLive()
  }

  #peerEnded(): void {
    if (this.#state !== 'open') return
    this.#state = 'draining'
    this.#linger = this.#env.clock.setTimer(LINGER_MS, () => this.destroy(this.#reason))
    this.#pump()
  }

  #end(reason: string): void {
    this.#state = 'ending'
    this.#reason = reason
    this.#pipeline.clear()
    this.#socket.end()
    this.#linger?.cancel()
    this.#linger = this.#env.clock.setTimer(LINGER_MS, () => this.#socket.destroy())
  }

  #closed(error: EnvError | undefined): void {
    if (error !== undefined && this.#state === 'open') this.#reason = error.message
    this.#state = 'closed'
    this.#countUnsent(0)
    this.#pipeline.clear()
    this.#linger?.cancel()
    this.#idle?.cancel()
    this.#throttled?.timer.cancel()
    this.#letBudgetGo()
    const fields = { listener: this.listenerName, connection: this.id, client: this.#address, reason: this.#reason }
    this.#env.logger.log('debug', 'closed connection', fields)
    const listeners = [...this.#closeListeners]
    this.#closeListeners.clear()
    for (const listener of listeners) listener()
  }

  get #address(): string {
    return formatAddress({ host: this.clientHost, port: this.clientPort })
  }

  warn(reason: string, advice: string): void {
    this.#warnings.tell({ listener: this.listenerName, host: this.clientHost, client: this.#address, reason, advice })
  }

  #watchIdle(idleTimeoutMs: number): void {
    // A client that reads some of its response, however slowly, is not idle.
    const { bufferedBytes } = this.#socket
    if (bufferedBytes > 0 && (bufferedBytes < this.#bufferedAtLook || this.#bufferedAtLook === 0))
      this.#lastActivity = this.#env.clock.now()
    this.#bufferedAtLook = bufferedBytes
    const left = this.#lastActivity + idleTimeoutMs - this.#env.clock.now()
    // If the client does not read its responses, waiting requests do not keep the connection open.
    if (left <= 0 && this.#throttled === undefined && (this.#blocked || this.#pipeline.inFlightCount === 0))
      this.destroy(`idle for ${idleTimeoutMs} ms`)
    else this.#idle = this.#env.clock.setTimer(left > 0 ? left : idleTimeoutMs, () => this.#watchIdle(idleTimeoutMs))
  }
}

class Request implements IncomingRequest {
  readonly connection: AcceptedConnection
  readonly #exchange: Exchange

  constructor(connection: AcceptedConnection, exchange: Exchange) {
    this.connection = connection
    this.#exchange = exchange
  }

  get frame(): Buffer {
    return this.#exchange.frame
  }

  get lease(): Lease | undefined {
    return this.#exchange.lease
  }

  letGo(): void {
    this.connection.letGo(this.#exchange)
  }

  respond(chunks: readonly Uint8Array[], sent?: () => void): void {
    this.#settle({ type: 'answer', chunks, sent })
  }

  respondNothing(): void {
    this.#settle({ type: 'nothing' })
  }

  close(reason: string, advice?: string): void {
    this.#settle({ type: 'close', reason, advice })
  }

  #settle(outcome: NonNullable<Exchange['outcome']>): void {
    const before = this.#exchange.outcome
    assert(before === undefined, `a request was settled twice: ${before?.type}, then ${outcome.type}`)
    this.#exchange.outcome = outcome
    this.connection.settled(this.#exchange)
  }
}
