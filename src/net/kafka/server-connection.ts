// One accepted connection: bytes come in, requests go to the handler, and responses leave in order.
// The rules are elsewhere: flow.ts says when the client is read from and when the connection ends, pipeline.ts orders the requests,
// frames.ts cuts the stream. This file connects them with the socket, and with the memory (request-budget.ts) and the processing time
// (turns.ts) that all connections of the node share.
//
// A frame that cannot be read, and a handler's `close`, take their place in the order of responses, so earlier requests are still answered.

import type { Env, Socket, Timer } from '../../env/env.ts'
import { MEMORY } from '../../limits/budgets.ts'
import { ProtocolError } from '../../protocol/errors.ts'
import { formatAddress } from '../../util/address.ts'
import { assert } from '../../util/assert.ts'
import type { BufferPool, BufferRef } from '../../util/buffer-pool.ts'
import type { ClientWarnings } from './client-warnings.ts'
import { type Flow, type FlowEffect, type FlowEvent, type FlowTimer, isGone, isServing, mayStartRequests, openFlow, step } from './flow.ts'
import { FrameReader, TooLongFrame } from './frames.ts'
import { type Exchange, type Outcome, Pipeline } from './pipeline.ts'
import type { ReadRounds } from './read-rounds.ts'
import type { BudgetUser, RequestBudget } from './request-budget.ts'
import type { IncomingRequest, ServerConnection, ServerOptions } from './server.ts'
import { explainedMs, newUsedTime, TOO_LONG_MS, TURN_MS, type Turns, type TurnTaker, UNEXPLAINED_PAUSE, type UsedTime } from './turns.ts'

const MAX_IN_FLIGHT_REQUESTS = 256
/** The same before the client has logged in. A client then waits for each answer, so more are never needed. */
const MAX_REQUESTS_BEFORE_LOGIN = 16
/** More requests in flight than this are a backlog. Most producers have at most five. */
const BACKLOG_REQUESTS = 8
/** A frame counts with its whole buffer once this many bytes of it have arrived, and before that only with these bytes. */
const HARDLY_BEGUN_BYTES = 4096
/** Handling a smaller request takes no time worth measuring. */
const MEASURED_FRAME_BYTES = 8192

/** The parts of the server that all its connections use. */
export interface SharedParts {
  readonly env: Env
  readonly options: ServerOptions
  readonly unsent: UnsentBytes
  /** Pool for the memory of request frames. */
  readonly framePool: BufferPool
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
  readonly usedTime: UsedTime
  readonly sharesThread: boolean

  readonly #shared: SharedParts
  readonly #socket: Socket
  readonly #flow: Flow
  readonly #frames: FrameReader
  readonly #pipeline = new Pipeline()
  readonly #timers: { [name in FlowTimer]?: Timer } = {}
  readonly #closeListeners = new Set<() => void>()
  /** Limit for the bytes of requests in memory until the client has logged in. */
  readonly #maxBytesBeforeLogin: number
  /** Bytes for which this connection counts in the budget of requests. */
  #heldBytes = 0
  /** Bytes for which this connection counts in `SharedParts.unsent`. */
  #unsentBytes = 0
  /** Its request that has the node's one place for a heavy request. */
  #heavy: Exchange | undefined
  /** Time spent on backlogs since its last rest. Requests that overlap do not count, because a producer's backlog is normal. */
  #backlogMs = 0
  /** True within `#serve`. A handler that answers at once must not start it again. */
  #isInServe = false
  #hasHadBacklog = false

  constructor(shared: SharedParts, socket: Socket, identity: Pick<ServerConnection, 'id' | 'listenerName' | 'certifiedUser'>) {
    const { env, options, framePool } = shared
    const nowMs = env.clock.now()
    this.id = identity.id
    this.listenerName = identity.listenerName
    this.clientHost = socket.remoteHost
    this.clientPort = socket.remotePort
    this.certifiedUser = identity.certifiedUser
    this.usedTime = newUsedTime(nowMs)
    this.sharesThread = socket.isLocal === true
    this.#shared = shared
    this.#socket = socket
    const maxBytesBeforeLogin = options.maxBytesBeforeLogin?.(identity.listenerName)
    this.#maxBytesBeforeLogin = maxBytesBeforeLogin ?? options.maxRequestBytes
    this.#frames = new FrameReader(this.#maxBytesBeforeLogin, framePool, frameBytes => this.#askForAdmission(frameBytes))
    const limits = {
      maxInFlightBytes: options.maxInFlightBytes ?? MEMORY.requestsOfConnection.size,
      maxInFlightCount: options.maxInFlightRequests ?? MAX_IN_FLIGHT_REQUESTS,
      idleTimeoutMs: options.idleTimeoutMs,
    }
    this.#flow = openFlow({ limits, requests: this.#pipeline, mustLogIn: maxBytesBeforeLogin !== undefined, nowMs })
    this.#step({ type: 'opened' })
    socket.handle({
      data: chunk => this.#read(chunk),
      // A large chunk of small requests holds thousands of them, and memory for each is used until it is answered.
      expectsLittle: () => !this.#frames.isWithinLarge,
      space: () => (this.#flow.phase === 'open' ? this.#frames.space : undefined),
      drain: () => {
        this.#countUnsent(0)
        this.#step({ type: 'socketDrained' })
      },
      end: () => this.#step({ type: 'peerEnded' }),
      close: error => this.#step({ type: 'socketClosed', error: error?.message }),
    })
  }

  // --------------------------------------------------------------------------------------------------------- for handlers and the server

  get closed(): boolean {
    return this.#flow.phase === 'closed'
  }

  get isEnding(): boolean {
    return this.#flow.phase !== 'open'
  }

  /** True if the client must log in and has not done so yet. */
  get awaitsLogin(): boolean {
    return this.#flow.loginDueAtMs !== undefined
  }

  get awaitsResponse(): boolean {
    return this.#pipeline.inFlightCount > 0
  }

  onClose(listener: () => void): () => void {
    if (this.closed) listener()
    else this.#closeListeners.add(listener)
    return () => void this.#closeListeners.delete(listener)
  }

  trust(): void {
    this.#frames.allow(this.#shared.options.maxRequestBytes)
    this.#step({ type: 'loggedIn' })
  }

  throttle(forMs: number): void {
    this.#step({ type: 'throttled', forMs })
  }

  drain(reason: string): void {
    this.#step({ type: 'drain', reason })
  }

  /** Closes the connection at once and drops everything. */
  destroy(reason: string): void {
    this.#step({ type: 'destroy', reason })
  }

  /** @param isMemoryShort  too many responses of the node wait for their clients */
  checkProgress(isMemoryShort: boolean): void {
    this.#step({ type: 'check', isMidFrame: this.isMidFrame, unsentBytes: this.#socket.bufferedBytes, isMemoryShort })
  }

  warn(reason: string, advice: string): void {
    this.#shared.warnings.tell({ listener: this.listenerName, host: this.clientHost, client: this.#address, reason, advice })
  }

  rest(tookMs: number): Promise<boolean> {
    return new Promise(resolve => {
      // A separate TurnTaker, because other requests of this connection may wait at the same time.
      const { usedTime, sharesThread } = this
      this.#shared.turns.rest({ usedTime, sharesThread, goOn: () => resolve(!isGone(this.#flow)) }, tookMs)
    })
  }

  /** @internal the handler of this exchange no longer needs its frame */
  releaseFrame(exchange: Exchange): void {
    if (exchange.outcome !== undefined) return
    this.#pipeline.releaseFrame(exchange)
    this.#charge()
    this.#step({ type: 'frameReleased' })
  }

  /** @internal an exchange of this connection has its outcome */
  settled(exchange: Exchange): void {
    this.#leaveHeavyPlace(exchange)
    this.#serve()
  }

  // ------------------------------------------------------------------------------------------------- for the budget of requests, and turns

  get heldBytes(): number {
    return this.#heldBytes
  }

  get isMidFrame(): boolean {
    return this.#frames.filledBytes > 0
  }

  get isReadFrom(): boolean {
    return !this.#flow.isPaused || this.#flow.holds.has('next round')
  }

  get hasUnsentAnswers(): boolean {
    return this.#flow.holds.has('unsent answers')
  }

  get receivedBytes(): number {
    return this.#flow.receivedBytes
  }

  stopReading(): void {
    this.#step({ type: 'held', hold: 'memory' })
  }

  readOn(): void {
    this.#step({ type: 'memoryFreed' })
  }

  admit(): void {
    if (isGone(this.#flow)) return
    this.#frames.grant()
    this.#charge()
    this.#step({ type: 'admitted' })
  }

  withdrawAdmission(): void {
    this.#frames.revoke()
    this.#charge()
  }

  goOn(): void {
    this.#serve()
  }

  #askForAdmission(frameBytes: number): boolean {
    const isAdmitted = this.#shared.budget.mayHold(this, frameBytes)
    if (!isAdmitted) this.#step({ type: 'held', hold: 'admission' })
    return isAdmitted
  }

  /** Updates the budget if the memory held for requests has changed. */
  #charge(): void {
    const { filledBytes, heldBytes } = this.#frames
    // Memory that was never written to is not really used. So at the beginning of a frame, only the bytes that have arrived count.
    const partial = filledBytes < HARDLY_BEGUN_BYTES ? filledBytes : heldBytes
    const held = isGone(this.#flow) ? 0 : partial + this.#pipeline.inFlightBytes
    const change = held - this.#heldBytes
    if (change === 0) return
    this.#heldBytes = held
    this.#shared.budget.changed(this, change)
  }

  // ------------------------------------------------------------------------------------------------------------------- requests come in

  #read(chunk: Buffer): void {
    const { budget, rounds } = this.#shared
    budget.takenBytes += chunk.length
    const countBefore = this.#pipeline.inFlightCount
    if (this.#flow.phase === 'open') {
      const failure = this.#cutFrames(chunk)
      if (rounds.isOver(chunk.length) && budget.isAdmitted(this) && !this.#flow.holds.has('next round')) {
        rounds.wait(this.#frames.space?.length ?? chunk.length, () => this.#step({ type: 'nextRound' }))
        this.#step({ type: 'held', hold: 'next round' })
      }
      if (failure !== undefined) {
        const isLogin = failure instanceof TooLongFrame && this.awaitsLogin
        this.#pipeline.addClose(failure.message, isLogin ? failure.loginAdvice : failure.advice)
        this.#step({ type: 'unreadable' })
      }
    }
    this.#step({ type: 'received', bytes: chunk.length, hasCompletedFrame: this.#pipeline.inFlightCount > countBefore })
  }

  /** Adds the frames that the chunk completes to the pipeline. @returns why the rest cannot be read, if so */
  #cutFrames(chunk: Buffer): ProtocolError | undefined {
    try {
      this.#frames.push(chunk, this.#accept)
      return undefined
    } catch (error) {
      if (error instanceof ProtocolError) return error
      throw error
    }
  }

  readonly #accept = (frame: Buffer, bufferRef: BufferRef | undefined): void => {
    const refusal = this.#refusalOf(frame)
    if (refusal !== undefined) {
      bufferRef?.release()
      throw new ProtocolError(refusal)
    }
    this.#shared.budget.frameCompleted(this)
    if (this.#flow.phase !== 'open') return
    const { mayOverlap, givesWay } = this.#shared.options
    this.#pipeline.add(frame, mayOverlap(frame) ? 'overlaps' : givesWay?.(frame) === true ? 'gives way' : 'alone', bufferRef)
  }

  #refusalOf({ length }: Buffer): string | undefined {
    // Before the login a frame may be short, because a token may stand alone in one. The number of frames is limited instead.
    if (this.awaitsLogin) {
      const { inFlightBytes, inFlightCount } = this.#pipeline
      const fits = inFlightBytes + length <= this.#maxBytesBeforeLogin && inFlightCount < MAX_REQUESTS_BEFORE_LOGIN
      return fits ? undefined : 'the client sent too much before it logged in'
    }
    const { minRequestBytes = 0 } = this.#shared.options
    return length < minRequestBytes ? `a request has only ${length} bytes, but its header needs ${minRequestBytes}` : undefined
  }

  // ------------------------------------------------------------------------------------------------------ requests run, responses leave

  /** Writes finished responses and starts requests, until neither is possible. */
  #serve(): void {
    if (this.#isInServe || !isServing(this.#flow)) return
    this.#isInServe = true
    const { env, turns } = this.#shared
    const startedAt = env.clock.now()
    let handedAt = startedAt
    let excessMs = 0
    let hasAnswered = false
    while (isServing(this.#flow)) {
      const outcome = this.#pipeline.take()
      if (outcome !== undefined) {
        hasAnswered ||= outcome.type === 'answer'
        this.#send(outcome)
        continue
      }
      const exchange = this.#pipeline.peek()
      if (exchange === undefined || !this.#mayStart(exchange, handedAt - startedAt)) break
      turns.begins(this, startedAt)
      const { length } = exchange.frame
      this.#start(exchange)
      const now = env.clock.now()
      if (now === handedAt) continue
      turns.spent(now - handedAt)
      excessMs += Math.max(0, now - handedAt - explainedMs(length))
      if (exchange.order !== 'overlaps' && this.#pipeline.inFlightCount > BACKLOG_REQUESTS) this.#backlogMs += now - handedAt
      handedAt = now
      const tookMs = Math.max(now - startedAt, this.#backlogMs)
      if (excessMs < TOO_LONG_MS && tookMs < TURN_MS) continue
      this.#backlogMs = 0
      turns.rest(this, tookMs, excessMs < TOO_LONG_MS ? tookMs : tookMs * UNEXPLAINED_PAUSE)
    }
    this.#isInServe = false
    this.#charge()
    this.#step({ type: 'served', hasAnswered })
  }

  #send(outcome: Outcome): void {
    if (outcome.type === 'answer') {
      for (const { length } of outcome.chunks) this.#shared.unsent.answeredBytes += length
      // The socket sends all writes of one event with one system call.
      if (this.#socket.write(outcome.chunks, outcome.sent)) return
      const unsentBytes = this.#socket.bufferedBytes
      this.#countUnsent(unsentBytes)
      this.#step({ type: 'socketFull', unsentBytes })
    } else if (outcome.type === 'close') {
      if (outcome.advice !== undefined) this.warn(outcome.reason, outcome.advice)
      this.#step({ type: 'end', reason: outcome.reason })
    }
  }

  #countUnsent(bytes: number): void {
    this.#shared.unsent.bytes += bytes - this.#unsentBytes
    this.#unsentBytes = bytes
  }

  /** @param workedMs  time used so far in this call of `#serve` */
  #mayStart(exchange: Exchange, workedMs: number): boolean {
    const { options, turns } = this.#shared
    if (!mayStartRequests(this.#flow) || turns.isResting(this)) return false
    if (!this.#hasHadBacklog && this.#pipeline.inFlightCount > BACKLOG_REQUESTS) {
      this.#hasHadBacklog = true
      if (!turns.admitBacklog(this)) return false
    }
    if (turns.mustWait(this)) {
      turns.defer(this, workedMs)
      return false
    }
    if (options.isHeavy?.(exchange.frame) !== true) return true
    if (!turns.takeHeavy(this)) return false
    this.#heavy = exchange
    return true
  }

  #start(exchange: Exchange): void {
    this.#pipeline.start()
    if (exchange.order !== 'overlaps' && exchange.frame.length >= MEASURED_FRAME_BYTES) this.#measure()
    try {
      this.#shared.options.onRequest(new Request(this, exchange))
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      exchange.outcome ??= { type: 'close', reason: error.message, advice: error.advice }
      this.#leaveHeavyPlace(exchange)
    }
  }

  #leaveHeavyPlace(exchange: Exchange): void {
    if (exchange !== this.#heavy) return
    this.#heavy = undefined
    this.#shared.turns.heavyDone(this)
  }

  /** Measures until the next turn, because asynchronous handlers do most of their work, and the encoding, after they have returned. */
  #measure(): void {
    const { env, turns } = this.#shared
    const startedAt = env.clock.now()
    env.clock.turn(() => {
      const tookMs = env.clock.now() - startedAt
      if (tookMs >= TURN_MS && !this.closed) turns.rest(this, tookMs)
    })
  }

  // ------------------------------------------------------------------------------------------------------------------ effects of the flow

  #step(event: FlowEvent): void {
    for (const effect of step(this.#flow, event, this.#shared.env.clock.now())) this.#perform(effect)
  }

  #perform(effect: FlowEffect): void {
    switch (effect.type) {
      case 'serve':
        this.#serve()
        break
      case 'pause':
        this.#socket.pause()
        break
      case 'resume':
        this.#socket.resume()
        break
      case 'setTimer':
        this.#setTimer(effect.timer, effect.afterMs)
        break
      case 'reportHolds':
        this.#log('held back a client', { reasons: effect.holds.join(', ') })
        break
      case 'endSocket':
        this.#pipeline.clear()
        this.#socket.end()
        break
      case 'destroySocket':
        this.#socket.destroy()
        break
      case 'release':
        this.#release()
        break
      case 'reportClosed':
        this.#reportClosed(effect.reason)
        break
    }
  }

  #setTimer(timer: FlowTimer, afterMs: number): void {
    this.#timers[timer]?.cancel()
    this.#timers[timer] = this.#shared.env.clock.setTimer(afterMs, () =>
      this.#step({ type: 'timer', timer, unsentBytes: this.#socket.bufferedBytes }),
    )
  }

  #release(): void {
    const heldBytes = this.#heldBytes
    this.#heldBytes = 0
    this.#pipeline.clear()
    for (const timer of Object.values(this.#timers)) timer.cancel()
    this.#shared.turns.gone(this)
    this.#shared.budget.gone(this, heldBytes)
  }

  #reportClosed(reason: string): void {
    this.#frames.drop()
    this.#countUnsent(0)
    this.#log('closed connection', { reason })
    const listeners = [...this.#closeListeners]
    this.#closeListeners.clear()
    for (const listener of listeners) listener()
  }

  #log(event: string, fields: Record<string, string>): void {
    this.#shared.env.logger.log('debug', event, { listener: this.listenerName, connection: this.id, client: this.#address, ...fields })
  }

  get #address(): string {
    return formatAddress({ host: this.clientHost, port: this.clientPort })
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

  get bufferRef(): BufferRef | undefined {
    return this.#exchange.bufferRef
  }

  releaseFrame(): void {
    this.connection.releaseFrame(this.#exchange)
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

  #settle(outcome: Outcome): void {
    const before = this.#exchange.outcome
    assert(before === undefined, `a request was settled twice: ${before?.type}, then ${outcome.type}`)
    this.#exchange.outcome = outcome
    this.connection.settled(this.#exchange)
  }
}
