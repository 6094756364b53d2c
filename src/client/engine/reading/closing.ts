// The steps in which a consumer closes, and their time limits. Does no I/O; the shell is ../record-reader.ts.
//
// In a group:    open → endingPoll → givingUp → endingCommits → leaving → closed
// Without one:   open → endingRun → closed
//
// Promises:
// - Partitions are given up only when no poll can return their records any more, because their positions are committed then.
// - The member leaves only after its commits, because the coordinator refuses them afterwards. It also leaves if the listener throws.
// - A member is closed when its time is over, whichever step is under way. The end of that time is kept for leaving.
// - No call of `close` waits for the function that made it.
import { LAST_ATTEMPT_MS } from '../cluster/operation.ts'

export type ClosingPhase = 'open' | 'endingRun' | 'endingPoll' | 'givingUp' | 'endingCommits' | 'leaving' | 'closed'

export interface ClosingState {
  readonly hasGroup: boolean
  phase: ClosingPhase
  /** When the time that is kept for leaving begins. Steps that begin later get 1 ms. */
  stepsEndAtMs: number
  /** When the consumer is closed at the latest; Infinity: there is no such limit. */
  endsAtMs: number
  /** The first error of a step. `close` rejects with it after the last step. */
  failure: StepFailure | undefined
}

/** A listener may throw any value, also undefined. */
export interface StepFailure {
  readonly error: unknown
}

export interface CloseCall {
  readonly type: 'close'
  readonly timeoutMs: number
  /** The part of `timeoutMs` that is kept for leaving. Default: 1 s, at most a fifth. */
  readonly leavingMs?: number | undefined
  /** 'listener': a rebalance listener that has awaited nothing yet. 'run': the function of a run, or one that it awaits. */
  readonly caller: 'program' | 'listener' | 'run'
  /** 'inListener': the poll under way waits for a rebalance listener. */
  readonly poll: 'none' | 'underWay' | 'inListener'
  readonly hasRun: boolean
}

export type ClosingEvent =
  | CloseCall
  | { readonly type: 'pollEnded' }
  /** The step of the last effect with a time limit has ended. */
  | { readonly type: 'stepEnded'; readonly failure?: StepFailure }
  | { readonly type: 'tick' }

export type ClosingEffect =
  /** The call of `close` resolves now, and not when the consumer is closed. */
  | { readonly type: 'answerAtOnce' }
  /** Retries stop once all brokers refuse connections, and waiting polls return. */
  | { readonly type: 'interrupt' }
  | ClosingStep
  /** Closes connections and timers, and settles the calls of `close`. */
  | { readonly type: 'release'; readonly failure: StepFailure | undefined }

/** `stepEnded` follows each of these. */
export interface ClosingStep {
  /** 'giveUp' ends the calls of a run, makes the automatic commit, and calls the listener. */
  readonly type: 'endRun' | 'giveUp' | 'endCommits' | 'leave'
  readonly timeoutMs: number
}

const LEAVING_MS = 1000
const NEVER = Number.POSITIVE_INFINITY

export function openClosing(hasGroup: boolean): ClosingState {
  return { hasGroup, phase: 'open', stepsEndAtMs: NEVER, endsAtMs: NEVER, failure: undefined }
}

export function step(state: ClosingState, event: ClosingEvent, now: number): ClosingEffect[] {
  switch (event.type) {
    case 'close':
      return close(state, event, now)
    case 'pollEnded':
      return state.phase === 'endingPoll' ? [giveUp(state, now)] : []
    case 'stepEnded':
      state.failure ??= event.failure
      return nextStep(state, now)
    case 'tick':
      if (now < wakeAtMs(state)) return []
      return [now >= state.endsAtMs ? release(state, undefined) : giveUp(state, now)]
  }
}

/** When the next `tick` is due; Infinity: none. */
export function wakeAtMs({ phase, stepsEndAtMs, endsAtMs }: ClosingState): number {
  return phase === 'closed' ? NEVER : phase === 'endingPoll' ? stepsEndAtMs : endsAtMs
}

/** Whether the partitions are being given up for good, or are given up. */
export function isGivingUp({ phase }: ClosingState): boolean {
  return phase === 'givingUp' || phase === 'endingCommits' || phase === 'leaving' || phase === 'closed'
}

/** Whether the member has stopped its heartbeats, and joins no more. */
export function isLeaving({ phase }: ClosingState): boolean {
  return phase === 'leaving' || phase === 'closed'
}

function close(state: ClosingState, call: CloseCall, now: number): ClosingEffect[] {
  const isFirst = state.phase === 'open'
  // The listener may await the first call: the poll that waits for the listener is not waited for.
  const isWaitedFor = call.caller === 'run' || (call.caller === 'listener' && !isFirst)
  const answer: ClosingEffect[] = isWaitedFor ? [{ type: 'answerAtOnce' }] : []
  return isFirst ? [...answer, { type: 'interrupt' }, ...firstStep(state, call, now)] : answer
}

function firstStep(state: ClosingState, call: CloseCall, now: number): ClosingEffect[] {
  const { timeoutMs, leavingMs = Math.min(LEAVING_MS, timeoutMs / 5) } = call
  if (!state.hasGroup) {
    state.phase = 'endingRun'
    return [call.hasRun ? { type: 'endRun', timeoutMs } : release(state, undefined)]
  }
  state.stepsEndAtMs = now + timeoutMs - leavingMs
  state.endsAtMs = now + Math.max(timeoutMs, LAST_ATTEMPT_MS)
  state.phase = 'endingPoll'
  return call.poll === 'underWay' && now < state.stepsEndAtMs ? [] : [giveUp(state, now)]
}

function nextStep(state: ClosingState, now: number): ClosingEffect[] {
  switch (state.phase) {
    case 'givingUp':
      state.phase = 'endingCommits'
      return [{ type: 'endCommits', timeoutMs: leftMs(state, now) }]
    case 'endingCommits':
      state.phase = 'leaving'
      return [{ type: 'leave', timeoutMs: leftMs(state, now) }]
    case 'leaving':
    case 'endingRun':
      return [release(state, state.failure)]
    default:
      // The time was over before the step ended.
      return []
  }
}

function giveUp(state: ClosingState, now: number): ClosingEffect {
  state.phase = 'givingUp'
  return { type: 'giveUp', timeoutMs: leftMs(state, now) }
}

function release(state: ClosingState, failure: StepFailure | undefined): ClosingEffect {
  state.phase = 'closed'
  return { type: 'release', failure }
}

function leftMs({ stepsEndAtMs }: ClosingState, now: number): number {
  return Math.max(1, Math.ceil(stepsEndAtMs - now))
}
