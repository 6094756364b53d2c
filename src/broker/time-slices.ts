// Works through long lists in slices of 2 ms, so that a request with 100,000 elements does not block the event loop for a tenth of a
// second. Between two slices other requests are served; all long requests share one queue (src/net/kafka/turns.ts).
// Metadata, leaders and logs may change between two slices. Work that needs a consistent view must happen within one slice.
import type { Clock } from '../env/env.ts'
import type { ServerConnection } from '../net/kafka/server.ts'
import { ProtocolError } from '../protocol/errors.ts'

const SLICE_MS = 2
/** Maximum number of list elements per time slice. In simulations only this limit ends a slice, since work takes no simulated time. */
const SLICE_ELEMENTS = 2048
/** To keep `isOver` cheap, it reads the clock only once per this many list elements. */
const ELEMENTS_PER_CHECK = 16

/** Splits the work of one request into time slices, and yields to other requests between them. */
export class TimeSlices {
  readonly #clock: Clock
  readonly #connection: Pick<ServerConnection, 'rest'>
  /** True while a time slice is being measured. Reset on each event loop turn, so that time spent waiting does not count as work. */
  #isRunning = false
  #startedAt = 0
  #elements = 0
  #nextCheck = ELEMENTS_PER_CHECK
  #wasLong = false

  constructor(clock: Clock, connection: Pick<ServerConnection, 'rest'>) {
    this.#clock = clock
    this.#connection = connection
  }

  /** Whether the request has used up a time slice, and so had to yield to other requests. */
  get wasLong(): boolean {
    return this.#wasLong
  }

  /**
   * Whether the current time slice is used up. Call it before each element of a list, and `await next()` if it returns true.
   * @param elements  the cost of this element; an ordinary element costs 1
   */
  isOver(elements = 1): boolean {
    this.#elements += elements
    if (this.#elements < this.#nextCheck) return false
    this.#nextCheck = this.#elements + ELEMENTS_PER_CHECK
    if (!this.#isRunning) {
      this.#isRunning = true
      this.#startedAt = this.#clock.now()
      this.#elements = 0
      this.#nextCheck = ELEMENTS_PER_CHECK
      this.#clock.turn(() => void (this.#isRunning = false))
      return false
    }
    return this.#elements >= SLICE_ELEMENTS || this.#clock.now() - this.#startedAt >= SLICE_MS
  }

  /**
   * Resolves when it is this request's turn again.
   * @throws ProtocolError when the client has closed the connection
   */
  async next(): Promise<void> {
    this.#wasLong = true
    if (!(await this.#connection.rest(this.#clock.now() - this.#startedAt))) throw new ProtocolError('client closed')
    this.#isRunning = false
    this.#elements = ELEMENTS_PER_CHECK
    this.#nextCheck = ELEMENTS_PER_CHECK
  }

  /** Runs a generator to its end, in time slices. @throws ProtocolError if the client disconnects, and whatever the generator throws */
  async run<T>(steps: Generator<undefined, T>, elementsPerStep: number): Promise<T> {
    for (;;) {
      const { done, value } = steps.next()
      if (done === true) return value
      if (this.isOver(elementsPerStep)) await this.next()
    }
  }

  /** Like `list.map`, but yields to other requests whenever a time slice is used up. */
  async map<T, R>(list: readonly T[], make: (item: T) => R): Promise<R[]> {
    const made: R[] = new Array(list.length)
    for (let i = 0; i < list.length; i++) {
      if (this.isOver()) await this.next()
      made[i] = make(list[i]!)
    }
    return made
  }
}
