// Limits how much is read in one round of the event loop. A socket with much data delivers up to 8 MiB at a time,
// which takes milliseconds, and several of these in a row delay all other connections. So after a round has read enough,
// connections within a large frame are paused. They go on in order, as many in each round as its limit has room for.
import type { Clock } from '../../env/env.ts'

const ROUND_BYTES = 1024 * 1024
/** After this time a connection goes on in any case, or request-budget.ts would take it for stalled. */
const MAX_WAIT_MS = 100

export class ReadRounds {
  readonly #clock: Clock
  #bytes = 0
  #isArmed = false
  readonly #waiting: { readonly nextBytes: number; readonly dueAtMs: number; readonly goOn: () => void }[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Counts bytes that were read. @returns true if this round has read enough */
  isOver(bytes: number): boolean {
    this.#arm()
    this.#bytes += bytes
    return this.#bytes >= ROUND_BYTES
  }

  /** Calls `goOn` in a later round of the event loop. @param nextBytes  how much the connection will read at once then */
  wait(nextBytes: number, goOn: () => void): void {
    this.#waiting.push({ nextBytes, dueAtMs: this.#clock.now() + MAX_WAIT_MS, goOn })
  }

  #arm(): void {
    if (this.#isArmed) return
    this.#isArmed = true
    this.#clock.turn(this.#wentRound)
  }

  readonly #wentRound = (): void => {
    this.#isArmed = false
    this.#bytes = 0
    if (this.#waiting.length === 0) return
    let count = 0
    let leftBytes = ROUND_BYTES
    for (const { nextBytes, dueAtMs } of this.#waiting) {
      leftBytes -= nextBytes
      if (leftBytes < 0 && count > 0 && this.#clock.now() < dueAtMs) break
      count++
    }
    const called = this.#waiting.splice(0, count)
    if (this.#waiting.length > 0) this.#arm()
    for (const { goOn } of called) goOn()
  }
}
