// The rules of one accepted connection: when its client is read from, and when it ends. Pure; server-connection.ts carries them out.
//
//   open ──► draining ──► ending ──► destroyed ──► closed          A connection can skip phases, and never goes back.
//
// - An open connection is read from unless `holds` names a reason. Each reason ends with an event, never by polling.
// - After the end was decided, further bytes are read and ignored: closing a socket with unread bytes would reset it and lose the last
//   responses.
// - A client that ends its direction gets the responses that are ready within a second. A killed client looks the same.
// - A frame that has begun must make progress, because a peer that sends single bytes would hold memory.
// - A connection whose response is being sent, however slowly, is not idle.
import { TIME } from '../../limits/budgets.ts'

/** A reason why nothing is read from a client. */
export type Hold =
  /** The client does not read its responses. No request starts either, so many large fetch requests cost one response, not all. */
  | 'unsent answers'
  /** Too many of its requests, or too many bytes of them, are not answered yet. */
  | 'requests in flight'
  /** The requests of all connections use too much memory, and this one holds much of it (request-budget.ts). */
  | 'memory'
  /** A large frame has begun and waits until the memory for all of it is free (request-budget.ts). */
  | 'admission'
  /** The client is ahead of its quota. No request starts either. */
  | 'quota'
  /** This round of the event loop has read enough of large frames (read-rounds.ts). */
  | 'next round'

export type Phase =
  | 'open'
  /** Answers the accepted requests, and accepts no more. */
  | 'draining'
  /** Our direction has ended. The client has time to read the last bytes. */
  | 'ending'
  /** The socket is closing, and the connection holds nothing that the node shares. */
  | 'destroyed'
  | 'closed'

/** The requests that were accepted and are not answered yet. */
export interface InFlight {
  readonly inFlightBytes: number
  readonly inFlightCount: number
}

export interface FlowLimits {
  /** Reading stops at either of these, and goes on at half of both. */
  readonly maxInFlightBytes: number
  readonly maxInFlightCount: number
  /** Undefined: an idle connection stays open. */
  readonly idleTimeoutMs: number | undefined
}

export interface Flow {
  readonly limits: FlowLimits
  readonly requests: InFlight
  phase: Phase
  /** Why the connection ends, for the log. */
  endReason: string
  readonly holds: Set<Hold>
  /** True while the socket is paused. */
  isPaused: boolean
  /** The client must have logged in by this time. Undefined: it has, or it need not. */
  loginDueAtMs: number | undefined
  /** End of the hold 'quota'. */
  quotaEndsAtMs: number
  /** The last time at which bytes came or left, or at which a hold ended that was not the client's fault. */
  activeAtMs: number
  /** Total bytes received. */
  receivedBytes: number
  /** `receivedBytes` at the last check of progress. Undefined if a frame was completed since, or the client was held. */
  receivedAtCheck: number | undefined
  /** Bytes in the socket at the last check of progress. Undefined if the client had read its responses. */
  unsentAtCheck: number | undefined
  /** Bytes in the socket at the last check for idleness, or when the socket became full. */
  unsentAtIdleCheck: number
}

export type FlowEvent =
  | { readonly type: 'opened' }
  | { readonly type: 'loggedIn' }
  | { readonly type: 'received'; readonly bytes: number; readonly hasCompletedFrame: boolean }
  /** The bytes are no frame. The requests before them are still answered. */
  | { readonly type: 'unreadable' }
  /** All requests that may start have started, and all finished responses are written. */
  | { readonly type: 'served'; readonly hasAnswered: boolean }
  /** A request in flight no longer needs its bytes. */
  | { readonly type: 'frameReleased' }
  | { readonly type: 'socketFull'; readonly unsentBytes: number }
  | { readonly type: 'socketDrained' }
  | { readonly type: 'held'; readonly hold: 'memory' | 'admission' | 'next round' }
  | { readonly type: 'memoryFreed' }
  | { readonly type: 'admitted' }
  | { readonly type: 'nextRound' }
  | { readonly type: 'throttled'; readonly forMs: number }
  | { readonly type: 'timer'; readonly timer: FlowTimer; readonly unsentBytes: number }
  /** Comes every 15 s. `isMemoryShort`: too many responses of the whole node wait for their clients. */
  | { readonly type: 'check'; readonly isMidFrame: boolean; readonly unsentBytes: number; readonly isMemoryShort: boolean }
  | { readonly type: 'peerEnded' }
  /** `drain` answers the accepted requests first. `end` sends what is written already. `destroy` drops everything. */
  | { readonly type: 'drain' | 'end' | 'destroy'; readonly reason: string }
  | { readonly type: 'socketClosed'; readonly error: string | undefined }

export type FlowTimer = 'idle' | 'quota' | 'linger'

export type FlowEffect =
  | { readonly type: 'pause' | 'resume' }
  /** Start the requests that may start, write finished responses, and report `served`. */
  | { readonly type: 'serve' }
  /** Replaces a running timer of this name. */
  | { readonly type: 'setTimer'; readonly timer: FlowTimer; readonly afterMs: number }
  /** At a check, the client is not read from, for these reasons. */
  | { readonly type: 'reportHolds'; readonly holds: readonly Hold[] }
  | { readonly type: 'endSocket' | 'destroySocket' }
  /** Give back the memory and the turns that the connections of the node share. */
  | { readonly type: 'release' }
  | { readonly type: 'reportClosed'; readonly reason: string }

/** An incomplete frame must have grown by this much, or be complete, between two checks. */
const LEAST_PROGRESS_BYTES = 4096
/** Time for the peer to read our last bytes and close, and for responses to a client that ended its direction. */
const LINGER_MS = 1000
/** Longest pause of a throttled client, however much it is ahead of its quota. */
const MAX_THROTTLE_MS = 3_600_000

type Effects = readonly FlowEffect[]
// The effects of every request are constants, so that a request allocates nothing here.
const NOTHING: Effects = []
const SERVE: Effects = [{ type: 'serve' }]
const LINGER: FlowEffect = { type: 'setTimer', timer: 'linger', afterMs: LINGER_MS }

export function openFlow(o: { limits: FlowLimits; requests: InFlight; mustLogIn: boolean; nowMs: number }): Flow {
  return {
    limits: o.limits,
    requests: o.requests,
    phase: 'open',
    endReason: 'client closed',
    holds: new Set(),
    isPaused: false,
    loginDueAtMs: o.mustLogIn ? o.nowMs + TIME.login.size : undefined,
    quotaEndsAtMs: o.nowMs,
    activeAtMs: o.nowMs,
    receivedBytes: 0,
    receivedAtCheck: undefined,
    unsentAtCheck: undefined,
    unsentAtIdleCheck: 0,
  }
}

export function step(flow: Flow, event: FlowEvent, nowMs: number): Effects {
  const effects = handle(flow, event, nowMs)
  // Serving changes the requests in flight, so the decision waits for `served`.
  if (isGone(flow) || effects.at(-1)?.type === 'serve') return effects
  const mustPause = flow.phase === 'open' && isHeld(flow)
  if (mustPause === flow.isPaused) return effects
  flow.isPaused = mustPause
  return [...effects, { type: mustPause ? 'pause' : 'resume' }]
}

/** True while accepted requests are answered. */
export function isServing({ phase }: Flow): boolean {
  return phase === 'open' || phase === 'draining'
}

export function isGone({ phase }: Flow): boolean {
  return phase === 'destroyed' || phase === 'closed'
}

export function mayStartRequests({ holds }: Flow): boolean {
  return holds.size === 0 || !(holds.has('unsent answers') || holds.has('quota'))
}

/** Updates the hold 'requests in flight'. A connection that is paused for any reason goes on only at half of its limits. */
function isHeld({ holds, isPaused, limits, requests: { inFlightBytes, inFlightCount } }: Flow): boolean {
  const isOverLimit = isPaused
    ? inFlightBytes > limits.maxInFlightBytes / 2 || inFlightCount > limits.maxInFlightCount / 2
    : inFlightBytes >= limits.maxInFlightBytes || inFlightCount >= limits.maxInFlightCount
  if (isOverLimit) holds.add('requests in flight')
  else if (isPaused) holds.delete('requests in flight')
  return holds.size > 0
}

function handle(flow: Flow, event: FlowEvent, nowMs: number): Effects {
  if (event.type === 'socketClosed') return close(flow, event.error)
  if (isGone(flow)) return NOTHING
  switch (event.type) {
    case 'opened':
      return checkIdle(flow, 0, nowMs)
    case 'loggedIn':
      flow.loginDueAtMs = undefined
      return NOTHING
    case 'received':
      flow.activeAtMs = nowMs
      flow.receivedBytes += event.bytes
      if (event.hasCompletedFrame) flow.receivedAtCheck = undefined
      return serve(flow)
    case 'unreadable':
      if (flow.phase === 'open') flow.phase = 'draining'
      return serve(flow)
    case 'served':
      if (event.hasAnswered) flow.activeAtMs = nowMs
      return flow.phase === 'draining' && flow.requests.inFlightCount === 0 ? end(flow, flow.endReason) : NOTHING
    case 'frameReleased':
      return NOTHING
    case 'socketFull':
      flow.holds.add('unsent answers')
      flow.unsentAtIdleCheck = event.unsentBytes
      return NOTHING
    case 'socketDrained':
      flow.holds.delete('unsent answers')
      flow.activeAtMs = nowMs
      return serve(flow)
    case 'held':
      flow.holds.add(event.hold)
      return NOTHING
    case 'admitted':
      flow.holds.delete('admission')
      return lift(flow, 'memory', nowMs)
    case 'memoryFreed':
      return lift(flow, 'memory', nowMs)
    case 'nextRound':
      flow.holds.delete('next round')
      return NOTHING
    case 'throttled':
      return throttle(flow, Math.min(event.forMs, MAX_THROTTLE_MS), nowMs)
    case 'timer':
      if (event.timer === 'idle') return checkIdle(flow, event.unsentBytes, nowMs)
      if (event.timer === 'linger') return destroy(flow, flow.endReason)
      lift(flow, 'quota', nowMs)
      return serve(flow)
    case 'check':
      return checkProgress(flow, event, nowMs)
    case 'peerEnded':
      return flow.phase === 'open' ? [LINGER, ...drain(flow, flow.endReason)] : NOTHING
    case 'drain':
      return flow.phase === 'open' ? drain(flow, event.reason) : NOTHING
    case 'end':
      return isServing(flow) ? end(flow, event.reason) : NOTHING
    case 'destroy':
      return destroy(flow, event.reason)
  }
}

function serve(flow: Flow): Effects {
  return isServing(flow) ? SERVE : NOTHING
}

/** Ends a hold during which the client could not send. The idle time and the check of progress start again. */
function lift(flow: Flow, hold: Hold, nowMs: number): Effects {
  flow.holds.delete(hold)
  flow.activeAtMs = nowMs
  flow.receivedAtCheck = undefined
  return NOTHING
}

function throttle(flow: Flow, afterMs: number, nowMs: number): Effects {
  if (afterMs === 0) return flow.holds.has('quota') ? [{ type: 'setTimer', timer: 'quota', afterMs }] : NOTHING
  if (nowMs + afterMs <= (flow.holds.has('quota') ? flow.quotaEndsAtMs : nowMs)) return NOTHING
  flow.holds.add('quota')
  flow.quotaEndsAtMs = nowMs + afterMs
  return [{ type: 'setTimer', timer: 'quota', afterMs }]
}

function checkProgress(flow: Flow, check: Extract<FlowEvent, { type: 'check' }>, nowMs: number): Effects {
  if (flow.loginDueAtMs !== undefined && nowMs >= flow.loginDueAtMs) return destroy(flow, 'it did not log in')
  const unsentBefore = flow.unsentAtCheck
  flow.unsentAtCheck = flow.holds.has('unsent answers') ? check.unsentBytes : undefined
  if (check.isMemoryShort && unsentBefore !== undefined && unsentBefore === flow.unsentAtCheck)
    return destroy(flow, 'the client did not read its response, and other clients needed the memory')
  if (flow.isPaused) return [{ type: 'reportHolds', holds: [...flow.holds] }]
  if (!check.isMidFrame || flow.phase !== 'open') return NOTHING
  const receivedBefore = flow.receivedAtCheck
  flow.receivedAtCheck = flow.receivedBytes
  const isStalled = receivedBefore !== undefined && flow.receivedBytes - receivedBefore < LEAST_PROGRESS_BYTES
  return isStalled ? destroy(flow, 'the client stopped sending in the middle of a request') : NOTHING
}

function checkIdle(flow: Flow, unsentBytes: number, nowMs: number): Effects {
  const { holds, limits, requests } = flow
  if (limits.idleTimeoutMs === undefined) return NOTHING
  const hasReadSome = unsentBytes > 0 && (unsentBytes < flow.unsentAtIdleCheck || flow.unsentAtIdleCheck === 0)
  if (hasReadSome) flow.activeAtMs = nowMs
  flow.unsentAtIdleCheck = unsentBytes
  const leftMs = flow.activeAtMs + limits.idleTimeoutMs - nowMs
  // If the client does not read its responses, waiting requests do not keep the connection open.
  const waitsForUs = holds.has('quota') || (requests.inFlightCount > 0 && !holds.has('unsent answers'))
  if (leftMs <= 0 && !waitsForUs) return destroy(flow, `idle for ${limits.idleTimeoutMs} ms`)
  return [{ type: 'setTimer', timer: 'idle', afterMs: leftMs > 0 ? leftMs : limits.idleTimeoutMs }]
}

function drain(flow: Flow, reason: string): Effects {
  flow.phase = 'draining'
  flow.endReason = reason
  return SERVE
}

function end(flow: Flow, reason: string): Effects {
  flow.phase = 'ending'
  flow.endReason = reason
  return [{ type: 'endSocket' }, LINGER]
}

function destroy(flow: Flow, reason: string): Effects {
  if (flow.phase !== 'ending') flow.endReason = reason
  flow.phase = 'destroyed'
  return [{ type: 'release' }, { type: 'destroySocket' }]
}

function close(flow: Flow, error: string | undefined): Effects {
  const { phase } = flow
  if (phase === 'closed') return NOTHING
  if (phase === 'open' && error !== undefined) flow.endReason = error
  flow.phase = 'closed'
  const report: FlowEffect = { type: 'reportClosed', reason: flow.endReason }
  return phase === 'destroyed' ? [report] : [{ type: 'release' }, report]
}
