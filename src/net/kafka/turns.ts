// Shares the one thread fairly between connections.
//
// - A connection that used much time (TURN_MS) must rest: it joins one queue for the whole node. Between two turns of this queue,
//   the event loop is left to all others for as long as the last turn took. So expensive requests get at most half of the time,
//   however many connections they use, and a cheap request waits for at most one of them.
// - If a request takes longer than its length explains (a few bytes that decompress to many), the pause is three times as long,
//   so such requests get a quarter of the time. A pause is long enough for a whole request of another client, including its disk access.
// - In the queue, the connection that used the least time recently comes first,
//   because a pause of the process can make any connection look expensive. A connection that is alone does not have to wait.
// - A round of the event loop is limited too. After ROUND_MS, no more requests are started until the loop has run and all sockets were
//   read. Then connections that used the least time recently come first, so new ones come after those known for short requests. The one
//   that has waited longest goes on in any case. So a hundred connections with an expensive first request do not form one long turn.
// - A connection that has a backlog of requests for the first time joins the queue at once if others wait. Otherwise fifty such
//   connections would each have their first turn without a pause. A backlog counts as one turn, even if it is read in small pieces.
// - Heavy requests (many names, which decode to many times their size) run one after another,
//   because several at once would need unlimited memory. One that waits for something delays the others by at most HEAVY_MS.
import type { Clock, Env, Timer } from '../../env/env.ts'

/** A connection that used this much time in one turn must rest. */
export const TURN_MS = 5
/** The same limit for time that the length of the requests does not explain. */
export const TOO_LONG_MS = 2
/** After unexplained time, the pause is this many times as long as the turn. */
export const UNEXPLAINED_PAUSE = 3
const EXPLAINED_MS = 0.25
const EXPLAINED_BYTES_PER_MS = 64 * 1024
/** Time for requests in one round of the event loop. */
const ROUND_MS = 5
const MAX_PAUSE_MS = 100
/** For this long after its last request, another connection counts as present. */
const PRESENT_MS = 1000
const HEAVY_MS = 1000
/** Time used by a connection counts half after this time. */
const HALF_LIFE_MS = 1000
/** Time that a new connection is assumed to have used. */
const NEW_CONNECTION_MS = 1
/** Time that a connection with its first backlog is assumed to have used. */
const BACKLOG_MS = 4 * TURN_MS
/** Limit for the bytes decompressed in one round, because their memory is freed only between events. */
const UNPACKED_PER_ROUND_BYTES = 8 * 1024 * 1024

/** The time that a connection's requests used recently, as it was at `atMs`. Older time counts less. */
export interface UsedTime {
  ms: number
  atMs: number
}

/** Time in milliseconds that a request of this length may reasonably take: about 15 for a megabyte of compressed batches. */
export function explainedMs(requestBytes: number): number {
  return EXPLAINED_MS + requestBytes / EXPLAINED_BYTES_PER_MS
}

export function newUsedTime(nowMs: number): UsedTime {
  return { ms: NEW_CONNECTION_MS, atMs: nowMs }
}

export interface TurnTaker {
  /** Changed only by `Turns`. */
  readonly usedTime: UsedTime
  /** True if the client runs in this thread. It never pauses, because the pause would delay the program that waits for the answer. */
  readonly sharesThread?: boolean
  /** Called when the turn has come. */
  goOn(): void
}

export class Turns {
  readonly #clock: Clock
  readonly #resting = new Set<TurnTaker>()
  /** Connections that wait for the next round of the event loop. */
  readonly #deferred = new Set<TurnTaker>()
  /** Connections that wait to run a heavy request, in order of arrival. */
  readonly #heavyWaiting = new Set<TurnTaker>()
  #heavy: { readonly owner: TurnTaker; readonly timer: Timer } | undefined
  #timer: Timer | undefined
  /** Until this time, no resting connection gets a turn. */
  #pauseUntilMs = Number.NEGATIVE_INFINITY
  #last: TurnTaker | undefined
  #changedAtMs = Number.NEGATIVE_INFINITY
  /** Time used by requests in the current round. */
  #roundMs = 0
  readonly #unpackedBytes: () => number
  /** Value of `#unpackedBytes()` at the start of the current round. */
  #unpackedBefore: number
  /** True if `#nextRound` is scheduled. */
  #isRoundArmed = false

  readonly #hasPauses: boolean

  /** @param o.hasPauses  false: a connection that must rest waits only until the event loop has gone round */
  constructor({ clock, unpackedBytes = () => 0 }: Pick<Env, 'clock' | 'unpackedBytes'>, { hasPauses = true } = {}) {
    this.#clock = clock
    this.#hasPauses = hasPauses
    this.#unpackedBytes = unpackedBytes
    this.#unpackedBefore = unpackedBytes()
  }

  /** `taker` starts to process requests. */
  begins(taker: TurnTaker, nowMs: number): void {
    if (taker === this.#last) return
    this.#last = taker
    this.#changedAtMs = nowMs
  }

  /** A request, or a part of one, took this long. */
  spent(tookMs: number): void {
    if (this.#roundMs === 0) this.#clock.turn(this.#wentRound)
    this.#roundMs += tookMs
  }

  readonly #wentRound = (): void => {
    this.#roundMs = 0
    this.#unpackedBefore = this.#unpackedBytes()
  }

  isResting(taker: TurnTaker): boolean {
    return this.#resting.has(taker) || this.#deferred.has(taker) || this.#heavyWaiting.has(taker)
  }

  /** True if no more requests may start in this round; see `defer`. */
  mustWait(taker: TurnTaker): boolean {
    return this.#roundMs >= ROUND_MS || (this.#unpackedBytes() - this.#unpackedBefore >= UNPACKED_PER_ROUND_BYTES && taker.usedTime.ms > 0)
  }

  /** Lets `taker` wait for the next round, when `goOn` is called. `tookMs` is the time it used in this round. */
  defer(taker: TurnTaker, tookMs: number): void {
    addUsedTime(taker, tookMs, this.#clock.now())
    this.#deferred.add(taker)
    this.#armRound()
  }

  /**
   * Lets `taker` rest after a turn of `tookMs`. `goOn` is called when its next turn comes.
   * @param pauseMs  time left to other connections before the next turn of any resting one
   */
  rest(taker: TurnTaker, tookMs: number, pauseMs = tookMs): void {
    if (!this.#hasPauses || taker.sharesThread === true) {
      this.defer(taker, tookMs)
      return
    }
    const now = this.#clock.now()
    addUsedTime(taker, tookMs, now)
    this.#resting.add(taker)
    const alone = this.#resting.size === 1 && now - this.#changedAtMs > PRESENT_MS
    if (!alone) this.#pauseUntilMs = Math.max(this.#pauseUntilMs, now + Math.min(pauseMs, MAX_PAUSE_MS))
    this.#arm(now)
  }

  /** `taker` has a backlog for the first time. @returns false if it must rest first; `goOn` is called when its turn comes */
  admitBacklog(taker: TurnTaker): boolean {
    if (this.#resting.size + this.#deferred.size === 0) return true
    this.rest(taker, BACKLOG_MS, 0)
    return false
  }

  /** @returns false if another heavy request is running; `goOn` is called when `taker` can try again */
  takeHeavy(taker: TurnTaker): boolean {
    if (this.#heavy !== undefined) {
      this.#heavyWaiting.add(taker)
      return false
    }
    this.#heavy = { owner: taker, timer: this.#clock.setTimer(HEAVY_MS, () => this.heavyDone(taker)) }
    return true
  }

  /** The heavy request of `taker`, if any, has finished. */
  heavyDone(taker: TurnTaker): void {
    if (this.#heavy?.owner !== taker) return
    this.#heavy.timer.cancel()
    this.#heavy = undefined
    this.#callHeavy()
  }

  /** Calls the next connection that waits to run a heavy request. It starts the request in its next turn, if it still exists then. */
  #callHeavy(): void {
    for (const next of this.#heavyWaiting) {
      this.#heavyWaiting.delete(next)
      // It rests first, so that it does not add its time to that of the previous request.
      this.rest(next, TURN_MS)
      break
    }
  }

  gone(taker: TurnTaker): void {
    this.#resting.delete(taker)
    this.#deferred.delete(taker)
    this.#heavyWaiting.delete(taker)
    if (this.#last === taker) this.#last = undefined
    this.heavyDone(taker)
    // `taker` may have been called already, so the next one must be called instead.
    if (this.#heavy === undefined) this.#callHeavy()
  }

  #arm(nowMs: number): void {
    if (this.#resting.size > 0) this.#timer ??= this.#clock.setTimer(Math.max(0, this.#pauseUntilMs - nowMs), this.#next)
  }

  readonly #next = (): void => {
    this.#timer = undefined
    const now = this.#clock.now()
    if (now >= this.#pauseUntilMs) {
      this.#wentRound()
      let next: TurnTaker | undefined
      for (const taker of this.#resting) if (next === undefined || usedAt(taker, now) < usedAt(next, now)) next = taker
      if (next !== undefined) {
        this.#resting.delete(next)
        next.goOn()
      }
    }
    this.#arm(this.#clock.now())
  }

  /** A turn requested during a turn runs after the event loop has gone round. */
  #armRound(): void {
    if (this.#isRoundArmed) return
    this.#isRoundArmed = true
    this.#clock.turn(() => this.#clock.turn(this.#nextRound))
  }

  readonly #nextRound = (): void => {
    this.#isRoundArmed = false
    this.#wentRound()
    const now = this.#clock.now()
    const [oldest, ...others] = this.#deferred
    if (oldest === undefined) return
    others.sort((a, b) => usedAt(a, now) - usedAt(b, now))
    for (const taker of [...others, oldest]) {
      if (this.#roundMs >= ROUND_MS && taker !== oldest) continue
      // The turn of another connection may have closed this one.
      if (this.#deferred.delete(taker)) taker.goOn()
    }
    if (this.#deferred.size > 0) this.#armRound()
  }
}

function addUsedTime(taker: TurnTaker, tookMs: number, nowMs: number): void {
  taker.usedTime.ms = usedAt(taker, nowMs) + tookMs
  taker.usedTime.atMs = nowMs
}

function usedAt({ usedTime: { ms, atMs } }: TurnTaker, nowMs: number): number {
  return ms * 0.5 ** ((nowMs - atMs) / HALF_LIFE_MS)
}
