// Moves the timers of a process to virtual time. The program keeps Node's own objects, so `clearTimeout`, `unref` and `refresh` work as
// always, and so does all that Node builds on timers: `timers/promises`, `AbortSignal.timeout`, time limits of sockets.
// Facts (Node 26):
// - The async hook gets a timer when its fields are set, and before it is put into the list for its delay.
// - `clearTimeout` sets `_onTimeout` to null. Later releases set it to undefined, and also drop `_timerArgs`.

import { AsyncResource } from 'node:async_hooks'
import { clearTimeout } from '../../../env/real/time.ts'
import type { SimEvent } from '../../../env/virtual/events.ts'
import type { SimProcess } from '../../../env/virtual/host.ts'
import type { Sandbox } from './sandbox.ts'

export interface NodeTimeout extends NodeJS.Timeout {
  _idleTimeout: number
  _onTimeout: ((...args: unknown[]) => void) & NodeJS.Timeout['_onTimeout']
  _timerArgs: readonly unknown[] | undefined
  /** The period of an interval; null for other timers. */
  readonly _repeat: number | null
}

export interface NodeImmediate {
  _onImmediate: (...args: unknown[]) => void
}

/** The real timer waits for this time, which is 24 days. */
const PARKED_MS = 2 ** 31 - 1
/** Virtual time that a turn of the event loop takes. So time goes on while a program spins. */
const IMMEDIATE_MS = 0.05
/**
 * A timer of 1 ms whose callback does nothing but set the next one is polling; kafkajs has one for each connection, and they would be most
 * of all events. After this many rounds such a timer comes later and later, up to `MAX_POLL_MS`.
 */
const PUNCTUAL_POLLS = 4
const MAX_POLL_MS = 500
/** A timer and the `AsyncResource` that keeps its context. */
const RESOURCES_OF_TIMER = 2

interface Waiting {
  readonly timer: NodeTimeout
  readonly delayMs: number
  readonly context: AsyncResource
  event: SimEvent | undefined
  /** Number of polling timers that came before this one, in a row. */
  polls: number
}

export class ProcessTimers {
  readonly #sandbox: Sandbox
  readonly #process: SimProcess
  readonly #waiting = new Set<Waiting>()
  #newest: Waiting | undefined

  constructor(sandbox: Sandbox, process: SimProcess) {
    this.#sandbox = sandbox
    this.#process = process
  }

  /** True if a timer waits that is neither cleared nor unreferenced. */
  get keepAlive(): boolean {
    return [...this.#waiting].some(({ timer }) => timer._onTimeout != null && timer.hasRef())
  }

  adoptTimeout(timer: NodeTimeout): void {
    const waiting: Waiting = {
      timer,
      delayMs: Math.trunc(timer._idleTimeout),
      context: new AsyncResource('timer'),
      event: undefined,
      polls: 0,
    }
    timer._idleTimeout = PARKED_MS
    timer.refresh = () => {
      this.#schedule(waiting, waiting.delayMs)
      return timer
    }
    this.#newest = waiting
    this.#schedule(waiting, waiting.delayMs)
    if (waiting.delayMs > 1) this.#sandbox.events.onTimer(this.#process.host.name, waiting.delayMs)
  }

  /** The real immediate runs before the next event, unless it is cleared. It only schedules the callback. */
  adoptImmediate(immediate: NodeImmediate): void {
    const callback = immediate._onImmediate
    const context = new AsyncResource('immediate')
    immediate._onImmediate = (...args) => {
      this.#process.later(IMMEDIATE_MS, 'immediate', () => context.runInAsyncScope(callback, immediate, ...args))
    }
  }

  clear(): void {
    for (const { timer } of this.#waiting) clearTimeout(timer)
    this.#waiting.clear()
  }

  #schedule(waiting: Waiting, delayMs: number): void {
    if (waiting.event !== undefined) waiting.event.run = undefined
    waiting.event = this.#process.later(delayMs, 'timer', () => this.#fire(waiting))
    this.#waiting.add(waiting)
  }

  #fire(waiting: Waiting): void {
    const { timer, context, delayMs, polls } = waiting
    const { _onTimeout: callback, _timerArgs: args } = timer
    this.#waiting.delete(waiting)
    if (callback == null) return
    if (timer._repeat != null) this.#schedule(waiting, delayMs)
    else {
      // As after a real run, the timer has left its list, and can still be refreshed.
      clearTimeout(timer)
      timer._onTimeout = callback
      timer._timerArgs = args
    }
    const before = this.#sandbox.resourceCount
    this.#newest = undefined
    context.runInAsyncScope(callback, timer, ...(args ?? []))
    if (delayMs === 1 && this.#sandbox.resourceCount - before === RESOURCES_OF_TIMER) this.#slowDown(polls + 1)
  }

  #slowDown(polls: number): void {
    const next = this.#newest
    if (next?.delayMs !== 1) return
    next.polls = polls
    if (polls > PUNCTUAL_POLLS) this.#schedule(next, Math.min(2 ** (polls - PUNCTUAL_POLLS), MAX_POLL_MS))
  }
}
