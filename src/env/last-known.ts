// A measurement for callers that must get a response also while a disk hangs and libuv's pool has no free thread.
import { type Clock, within } from './env.ts'

const PATIENCE_MS = 500

export class LastKnown<T> {
  /** The last result. An owner that also measures by itself may set it. */
  value: T
  readonly #clock: Clock
  readonly #measure: () => Promise<T>
  /** Defined while a measurement is under way, so that only one can hang. Settles at its end, or when it is late. */
  #awaited: Promise<void> | undefined

  constructor(clock: Clock, initial: T, measure: () => Promise<T>) {
    this.value = initial
    this.#clock = clock
    this.#measure = measure
  }

  /** Measures again, and returns the last result if that takes longer than half a second. */
  async read(): Promise<T> {
    this.#awaited ??= within(
      this.#clock,
      PATIENCE_MS,
      this.#measure()
        .then(value => void (this.value = value))
        .finally(() => void (this.#awaited = undefined)),
    )
    await this.#awaited
    return this.value
  }
}
