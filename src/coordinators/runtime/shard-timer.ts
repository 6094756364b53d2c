// The one timer of a shard, or of the locks of a share partition. If it fires more than a second late, the process or the machine stood
// still, and heartbeats and acknowledgements may be waiting in the sockets. They get one more second before anything counts as over.
import type { Clock, Timer } from '../../env/env.ts'

const MIN_DELAY_MS = 1
const STOOD_STILL_MS = 1000

export class ShardTimer {
  readonly #clock: Clock
  readonly #deadline: () => number | undefined
  readonly #due: () => void
  #timer: Timer | undefined
  #dueAt = Number.POSITIVE_INFINITY
  /** The timer does not fire before this time. */
  #graceUntil = Number.NEGATIVE_INFINITY

  /** @param o.deadline  by the clock's `now`; undefined: nothing is timed */
  constructor(clock: Clock, o: { deadline: () => number | undefined; due: () => void }) {
    this.#clock = clock
    this.#deadline = o.deadline
    this.#due = o.due
  }

  /** To be called when the deadline may have changed. The timer fires at the deadline or earlier. */
  arm(): void {
    const deadline = this.#deadline()
    if (deadline === undefined) {
      this.cancel()
      return
    }
    const dueAt = Math.max(deadline, this.#graceUntil)
    // Each heartbeat moves a deadline into the future. A timer that sometimes fires too early costs less than one that is set anew each
    // time.
    if (this.#dueAt <= dueAt) return
    this.#timer?.cancel()
    this.#dueAt = dueAt
    this.#timer = this.#clock.setTimer(Math.max(MIN_DELAY_MS, dueAt - this.#clock.now()), () => {
      this.#timer = undefined
      this.#dueAt = Number.POSITIVE_INFINITY
      if (this.#clock.now() - dueAt <= STOOD_STILL_MS) {
        this.#due()
        return
      }
      this.#graceUntil = this.#clock.now() + STOOD_STILL_MS
      this.arm()
    })
  }

  cancel(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#dueAt = Number.POSITIVE_INFINITY
  }
}
