// The one way to wait for real processes: for a condition, with a deadline.
import { setTimeout as sleep } from 'node:timers/promises'

/** One process or several. Its text describes its state. */
export interface Watched {
  /** @throws Error if a process has exited although nobody stopped it */
  assertRunning(): void
  toString(): string
}

export interface WaitOptions {
  readonly timeoutMs: number
  /** Default: 5 ms. */
  readonly everyMs?: number
  /** The wait fails as soon as one of these exits. Their states are printed when the deadline passes. */
  readonly running?: readonly Watched[]
}

export type Condition<T> = () => T | false | undefined | Promise<T | false | undefined>

/**
 * Polls until `condition` returns something other than false or undefined, and returns that.
 * A request may fail during a fault, so an error of `condition` is reported only at the deadline.
 */
export async function until<T>(what: string, condition: Condition<T>, { timeoutMs, everyMs = 5, running = [] }: WaitOptions): Promise<T> {
  for (const deadline = performance.now() + timeoutMs; ; await sleep(everyMs)) {
    for (const each of running) each.assertRunning()
    let reason = ''
    try {
      const result = await condition()
      if (result !== false && result !== undefined) return result
    } catch (error) {
      reason = `: ${(error as Error).message}`
    }
    if (performance.now() > deadline)
      throw new Error([`Timed out after ${timeoutMs} ms waiting until ${what}${reason}`, ...running].join('\n'))
  }
}

/** Sleeps until a time on the clock of `performance.now`. */
export const sleepUntil = (timeMs: number): Promise<void> => sleep(Math.max(0, timeMs - performance.now()))
