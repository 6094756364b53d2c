// One process of a program in the sandbox: everything that Node would keep for it, and that ends with it.

import { EventEmitter } from 'node:events'
import { sleep } from '../../../env/env.ts'
import { SIMULATION } from '../../../env/real/process-wide.ts'
import type { SimEnv } from '../../../env/virtual/host.ts'
import { isAssertion } from './assertions.ts'
import type { Identity } from './identity.ts'
import type { Sandbox } from './sandbox.ts'
import { ProcessTimers } from './timers.ts'

/** How a process ended by itself. */
export type ProcessEnd = { readonly type: 'crashed'; readonly error: unknown } | { readonly type: 'exited'; readonly code: number }

/** Returns the process to which the running code belongs; undefined outside of a simulation. */
export function currentProcess(): SandboxedProcess | undefined {
  return SIMULATION.current?.() as SandboxedProcess | undefined
}

/** Returns the process of the running code, if it is one of a program. Faults hit only those. */
export function currentProgram(): SandboxedProcess | undefined {
  const process = currentProcess()
  return process?.identity === undefined ? undefined : process
}

export class SandboxedProcess {
  readonly sandbox: Sandbox
  readonly env: SimEnv
  /** Undefined for the body of the test. */
  readonly identity: Identity | undefined
  readonly timers: ProcessTimers
  /** Holds the listeners that the program adds to `process`, such as those for SIGTERM. */
  readonly events = new EventEmitter()
  /** Open sockets and servers of `node:net`, unless they are unreferenced. */
  readonly sockets = new Set<object>()
  /** The ports on which it listens, or has listened. */
  readonly ports = new Map<number, 'open' | 'closed'>()
  /** Open files, each with the function that closes it. */
  readonly openFiles = new Map<unknown, () => void>()
  /** Called when it has ended. */
  readonly onRelease = new Set<() => void>()
  /** The wall time of its start. */
  readonly timeOrigin: number
  readonly #startedAt: number
  readonly #onEnd: (end: ProcessEnd) => void
  /** Number of calls of `sleep` that still wait. */
  #sleepCount = 0

  constructor(sandbox: Sandbox, env: SimEnv, onEnd: (end: ProcessEnd) => void, identity: Identity | undefined) {
    this.identity = identity
    this.sandbox = sandbox
    this.env = env
    this.timers = new ProcessTimers(sandbox, env.process)
    this.timeOrigin = env.clock.wallTime()
    this.#startedAt = env.clock.now()
    this.#onEnd = onEnd
  }

  get isAlive(): boolean {
    return this.env.process.alive
  }

  /** True if Node would end the process, because no timer and no socket keeps it alive. */
  get isIdle(): boolean {
    return this.sockets.size === 0 && this.#sleepCount === 0 && !this.timers.keepAlive
  }

  get uptimeMs(): number {
    return this.env.clock.now() - this.#startedAt
  }

  /** Runs the function in the next event of this process. A rejection counts as an error that nothing handles. */
  begin(kind: string, work: () => unknown): void {
    this.env.process.later(0, kind, () => void Promise.resolve(work()).catch(error => this.uncaught(error, 'uncaughtException')))
  }

  /** As a timer of Node, it keeps the process alive, waits for the end of a pause, and ends with the process. */
  async sleep(ms: number): Promise<void> {
    this.#sleepCount++
    await sleep(this.env.clock, ms)
    this.#sleepCount--
  }

  /** Hands the outcome of the test's work to this process: after its pause, and not at all after its end. */
  receive<T>(work: Promise<T>): Promise<T> {
    const { process } = this.env
    return new Promise((resolve, reject) => {
      work.then(
        value => process.later(0, 'result', () => resolve(value)),
        error => process.later(0, 'result', () => reject(error)),
      )
    })
  }

  guard(callback: () => void): void {
    try {
      callback()
    } catch (error) {
      this.uncaught(error, 'uncaughtException')
    }
  }

  /** As in Node, the process ends unless the program listens for such errors. No listener hides a failed assertion. */
  uncaught(error: unknown, event: 'uncaughtException' | 'unhandledRejection'): void {
    if (!this.isAlive) return
    const heard = [event, 'uncaughtException'].find(name => this.events.listenerCount(name) > 0)
    try {
      if (heard === undefined || isAssertion(error)) throw error
      this.events.emit(heard, error)
    } catch (fatal) {
      this.end({ type: 'crashed', error: fatal })
    }
  }

  end(end: ProcessEnd): void {
    if (this.isAlive) this.#onEnd(end)
  }

  print(text: string): void {
    if (this.isAlive) this.sandbox.events.onPrint(this.env.process.host.name, text.trimEnd())
  }

  /** Stops the run. @returns the error, for callers that can throw it */
  refuse(error: Error): Error {
    if (this.isAlive) this.sandbox.events.onRefusal(error)
    return error
  }

  /** Frees what the process holds of the real event loop. */
  release(): void {
    this.timers.clear()
    for (const close of this.openFiles.values()) close()
    this.openFiles.clear()
    for (const callback of this.onRelease) callback()
  }
}
