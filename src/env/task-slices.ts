// Spreads thousands of small tasks over many turns of the event loop, so that heartbeats and requests are served in between.
// The first slice starts at once: a few tasks never wait.
import { holdBusy } from '../util/native/memory.ts'
import type { Clock } from './env.ts'
import { OncePerTurn } from './once-per-turn.ts'

/**
 * A slice that takes this long shows that the process is short of CPU time. A pause of the same length follows, because a produce request
 * needs many turns, and would wait for a slice in each.
 */
const LONG_SLICE_MS = 25

export class TaskSlices {
  readonly #clock: Clock
  readonly #tasksPerSlice: number
  readonly #maxPauseMs: number
  readonly #waiting: (() => void)[] = []
  readonly #sliceEnd: OncePerTurn
  /** Tasks that have started in the present slice. */
  #startedCount = 0
  /** The time at which the present slice began. */
  #startedAtMs = 0
  /** Set while tasks wait. */
  #releaseBusy: (() => void) | undefined

  constructor(clock: Clock, { tasksPerSlice, maxPauseMs }: { readonly tasksPerSlice: number; readonly maxPauseMs: number }) {
    this.#clock = clock
    this.#tasksPerSlice = tasksPerSlice
    this.#maxPauseMs = maxPauseMs
    this.#sliceEnd = new OncePerTurn(clock, () => this.#endSlice())
  }

  /** Settles when the caller's task may start. Tasks start in the order of the calls. */
  enter(): Promise<void> {
    if (this.#startedCount === this.#tasksPerSlice) return new Promise(resolve => this.#waiting.push(resolve))
    if (this.#startedCount++ === 0) this.#startedAtMs = this.#clock.now()
    this.#sliceEnd.request()
    return Promise.resolve()
  }

  #endSlice(): void {
    if (this.#waiting.length > 0) {
      this.#releaseBusy ??= holdBusy()
      const tookMs = this.#clock.now() - this.#startedAtMs
      // Unlike `turn`, a timer lets the events go first that have come meanwhile.
      this.#clock.setTimer(tookMs < LONG_SLICE_MS ? 0 : Math.min(tookMs, this.#maxPauseMs), () => this.#startSlice())
      return
    }
    this.#startedCount = 0
    this.#releaseBusy?.()
    this.#releaseBusy = undefined
  }

  #startSlice(): void {
    const tasks = this.#waiting.splice(0, this.#tasksPerSlice)
    this.#startedCount = tasks.length
    this.#startedAtMs = this.#clock.now()
    for (const start of tasks) start()
    this.#sliceEnd.request()
  }
}
