// The time limit and the errors of one operation against the cluster. `Cluster.retrying` runs it, and retry.ts has the rules for retries.
import { type Clock, EnvError } from '../../../env/env.ts'
import { errorMessage, errorName, isRetriable, KafkaError, ProtocolError, REQUEST_TIMED_OUT } from '../../../protocol/errors.ts'
import { isTokenFailure } from '../../sasl.ts'
import { unlessAborted } from '../../signal.ts'

/** The client waits this much longer than the broker may take, so that an answer at the end of the broker's time still counts. */
export const ANSWER_MARGIN_MS = 1000

/** An attempt may go on for this long after the deadline. So a step that begins at the deadline still works with a healthy broker. */
export const LAST_ATTEMPT_MS = 400

/**
 * Keeps the process alive until the returned function is called.
 * The client's timers do not, so without it a program that waits for a broker would simply end.
 */
export type Hold = () => () => void

/** Keeps the process alive while at least one operation waits for its outcome. */
export class Occupancy {
  readonly #hold: Hold
  #count = 0
  #release: (() => void) | undefined
  /** Each ends the hold for one `duringWork`. */
  readonly #work = new Set<() => void>()

  constructor(hold: Hold) {
    this.#hold = hold
  }

  enter(count = 1): void {
    if (this.#count === 0) this.#release = this.#hold()
    this.#count += count
  }

  leave(count = 1): void {
    this.#count -= count
    if (this.#count === 0) this.#release?.()
  }

  /** @param signal  ends the wait when it is aborted */
  async during<T>(operation: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    this.enter()
    try {
      return await unlessAborted(signal, operation)
    } finally {
      this.leave()
    }
  }

  /** As `during`, for work that waits for functions of the program. They may never end, so `endWork` ends the hold for them. */
  async duringWork<T>(work: () => Promise<T>): Promise<T> {
    const end = () => {
      if (this.#work.delete(end)) this.leave()
    }
    this.#work.add(end)
    this.enter()
    try {
      return await work()
    } finally {
      end()
    }
  }

  /** The client is closed. */
  endWork(): void {
    for (const end of [...this.#work]) end()
  }
}

/** The time limit of one call, measured from its start. All steps of the call share it. */
export class Deadline {
  readonly timeoutMs: number
  /** Ends the operation earlier: then no time is left. */
  readonly signal: AbortSignal | undefined
  readonly #clock: Clock
  readonly #atMs: number

  constructor(clock: Clock, timeoutMs: number, signal?: AbortSignal) {
    this.timeoutMs = timeoutMs
    this.signal = signal ?? undefined
    this.#clock = clock
    this.#atMs = clock.now() + timeoutMs
  }

  /** Remaining time in whole milliseconds; at least 1, so that a last attempt can be made. */
  get leftMs(): number {
    return this.signal?.aborted ? 1 : Math.max(1, Math.ceil(this.#atMs - this.#clock.now()))
  }

  get elapsedMs(): number {
    return this.#clock.now() - (this.#atMs - this.timeoutMs)
  }
}

/** True if the connection broke, the broker could not be reached, or the broker's error may pass. False if the client was closed. */
export function mayWorkLater(error: unknown): boolean {
  return (error instanceof EnvError && error.code !== 'ECANCELED') || (error instanceof KafkaError && isRetriable(error.code))
}

/** Returns the error of an operation whose time is over. */
export function timedOut(deadline: Deadline, last: Error): KafkaError {
  const code = last instanceof KafkaError ? last.code : REQUEST_TIMED_OUT
  return new KafkaError(code, `gave up after ${deadline.timeoutMs} ms: ${last.message}`, { cause: last })
}

/**
 * Returns a broker's refusal as an error.
 * @param what  names the thing that was refused, such as "topic 'orders'"
 */
export function refusal(code: number, what: string, message: string | null): KafkaError {
  return new KafkaError(code, `${what}: ${errorName(code)}: ${message ?? errorMessage(code)}`)
}

/** Returns errors that come from a broker, the network, the system or `sasl.token`. Any other error is a bug and is thrown again. */
export function asFailure(error: unknown): Error {
  if (error instanceof KafkaError || error instanceof EnvError || error instanceof ProtocolError || isTokenFailure(error)) return error
  throw error
}
