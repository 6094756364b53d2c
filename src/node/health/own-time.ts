// A clock that stands still while the event loop of this process does not run: the process is paused, short of CPU time, or busy.
// Waits that are measured with it blame no disk and no link for that time. It finds the pauses by a timer that comes late.
import type { Clock, Timer } from '../../env/env.ts'

/** Timers of an idle process come this late. */
const USUAL_MS = 2

export class OwnTime {
  readonly idleMs: Clock['idleMs']
  readonly #clock: Clock
  readonly #paused: (pauseMs: number) => void
  #pausedMs = 0
  /** From this time on the timer is late. */
  #dueMs = Number.POSITIVE_INFINITY
  #timer: Timer | undefined

  /** @param paused  called after each pause */
  constructor(clock: Clock, paused: (pauseMs: number) => void = () => {}) {
    this.idleMs = clock.idleMs
    this.#clock = clock
    this.#paused = paused
  }

  /** The sum of all pauses so far. */
  get pausedMs(): number {
    return this.#pausedMs + Math.max(0, this.#clock.now() - this.#dueMs)
  }

  now(): number {
    return Math.min(this.#clock.now(), this.#dueMs) - this.#pausedMs
  }

  /** Replaces the timer. A pause that ends within `delayMs` goes unnoticed. `pulse` must set the next timer, or call `stop`. */
  setPulse(delayMs: number, pulse: () => void): void {
    this.stop()
    this.#dueMs = this.#clock.now() + delayMs + USUAL_MS
    this.#timer = this.#clock.setTimer(delayMs, pulse)
  }

  get hasPulse(): boolean {
    return this.#timer !== undefined
  }

  /** Until the next `setPulse`, no pause is noticed. */
  stop(): void {
    const pauseMs = Math.max(0, this.#clock.now() - this.#dueMs)
    this.#pausedMs += pauseMs
    this.#dueMs = Number.POSITIVE_INFINITY
    this.#timer?.cancel()
    this.#timer = undefined
    if (pauseMs > 0) this.#paused(pauseMs)
  }
}
