// `Clock` with Node's timers. All callbacks that one pass of the event loop gives to `turn` run in one setImmediate.

import type { Clock, Timer } from '../env.ts'
import { PULSE_MS, type RunningTime, runningTime } from '../lateness.ts'
import { processWide } from './process-wide.ts'
import {
  clearInterval,
  clearTimeout,
  loopIdleMs,
  monotonicMs,
  nextTick,
  setImmediate,
  setInterval,
  setTimeout,
  wallTimeMs,
} from './time.ts'

/** The largest delay that setTimeout accepts. A longer timer waits in several steps. */
const MAX_DELAY_MS = 2 ** 31 - 1
/** From this delay on, a timer is long. */
const LONG_MS = 50

/** All clocks of the process show this time, whichever copy of the code they belong to. */
const TIME = processWide('running time 1', (): RunningTime & { readonly pulses: Set<unknown> } => ({
  readMs: undefined,
  skippedMs: 0,
  pulses: new Set(),
}))

const now = (): number => runningTime(TIME, monotonicMs())

/**
 * For a process that holds a whole cluster, and probably its clients. Until the returned function is called, the clocks of the process
 * leave out times in which it stood still, so no session, transaction, lock or request times out at a breakpoint. To a node that looks like
 * a machine that was suspended: its lease ends all the same (src/node/broker/registration.ts).
 */
export function skipStandstills(): () => void {
  TIME.readMs ??= monotonicMs()
  const pulse = setInterval(now, PULSE_MS).unref()
  TIME.pulses.add(pulse)
  return () => {
    clearInterval(pulse)
    if (!TIME.pulses.delete(pulse) || TIME.pulses.size > 0) return
    now()
    TIME.readMs = undefined
  }
}

export class RealClock implements Clock {
  /** Bun and Deno do not measure it. */
  readonly idleMs: Clock['idleMs'] = process.versions['bun'] || process.versions['deno'] ? undefined : loopIdleMs
  #turnCallbacks: (() => void)[] = []
  readonly #runTurn = () => this.#run()

  wallTime(): number {
    return wallTimeMs()
  }

  now(): number {
    return now()
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    // setTimeout counts whole milliseconds from the event loop's cached time, so it may fire slightly before `due`.
    // Then the timer waits again. A long timer takes a millisecond more, so that it rarely wakes an idle process twice.
    const due = now() + delayMs
    const spareMs = delayMs >= LONG_MS ? 1 : 0
    let handle: NodeJS.Timeout
    const wait = (remainingMs: number) => {
      handle = setTimeout(fire, Math.min(Math.ceil(remainingMs) + spareMs, MAX_DELAY_MS))
      handle.unref()
    }
    const fire = () => {
      const remainingMs = due - now()
      if (remainingMs > 0) wait(remainingMs)
      else callback()
    }
    wait(delayMs)
    return { cancel: () => clearTimeout(handle) }
  }

  turn(callback: () => void): void {
    if (this.#turnCallbacks.push(callback) === 1) setImmediate(this.#runTurn)
  }

  #run(): void {
    const callbacks = this.#turnCallbacks
    this.#turnCallbacks = []
    let next = 0
    try {
      while (next < callbacks.length) callbacks[next++]!()
    } finally {
      // If a callback throws and the process survives, the remaining callbacks must still run.
      for (; next < callbacks.length; next++) this.turn(callbacks[next]!)
    }
  }
}

/** One drain in this many lets the event loop run, so that the process can do real I/O during a long simulation. */
const DRAINS_PER_LOOP = 2048
let drains = 0

const SETTLED = Promise.resolve()

/**
 * Calls back when all queued microtasks have run, including those that they queue in turn. Only for the simulator's loop: there, nothing
 * but microtasks can be pending between two events.
 */
export function afterMicrotasks(callback: () => void): void {
  // The next tick begins when no microtask is left only if a microtask asks for it.
  void SETTLED.then(() => {
    if (++drains % DRAINS_PER_LOOP === 0) setImmediate(callback)
    else nextTick(callback)
  })
}
