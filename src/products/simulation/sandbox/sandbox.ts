// Runs ordinary programs as processes of a simulated world, in the thread of the test.
// - An AsyncLocalStorage says to which process the running code belongs. Code outside of all processes, such as the test runner, is
//   left alone.
// - An async hook sees each timer and each piece of I/O that a process begins, however the program came by the function. The simulation
//   takes it over or refuses it (resources.ts).
// - Clocks, randomness, sockets and the `process` object have stand-ins (stand-ins.ts).

import { AsyncLocalStorage, createHook } from 'node:async_hooks'
import { afterMicrotasks } from '../../../env/real/clock.ts'
import { SIMULATION } from '../../../env/real/process-wide.ts'
import { setImmediate } from '../../../env/real/time.ts'
import type { SimEnv } from '../../../env/virtual/host.ts'
import { watchAssertions } from './assertions.ts'
import { type Launch, newIdentity } from './identity.ts'
import { type TriedCommit, watchKafkajsConsumers } from './kafkajs-consumers.ts'
import { type Router, SandboxNetwork } from './network/network.ts'
import { currentProgram, type ProcessEnd, SandboxedProcess } from './process.ts'
import { takeOver } from './resources.ts'
import { standInDuringRun } from './stand-ins.ts'
import { TimeZone } from './time-zone.ts'

export interface SandboxEvents {
  readonly router: Router
  /** Absolute path of the test file. */
  readonly testFile: string
  /** A process did something that cannot be simulated. The run cannot go on. */
  readonly onRefusal: (error: Error) => void
  /** Called for each timer that a process sets, within the call. */
  readonly onTimer: (host: string, delayMs: number) => void
  /** Gets all that a process writes to the console, to standard output and to standard error. */
  readonly onPrint: (host: string, text: string) => void
  /** Gets a sentence about a setting that has no effect. */
  readonly onWarning: (text: string) => void
  /** A library has caught a failed assertion of a program. */
  readonly onAssertion: (error: Error) => void
  readonly onFailedCommit: (commit: TriedCommit) => void
}

export class Sandbox {
  readonly events: SandboxEvents
  readonly network: SandboxNetwork
  /** Counts promises, timers and everything else that begins. If it has not changed, the code in between has begun nothing. */
  resourceCount = 0
  isClosed = false
  readonly timeZone: TimeZone
  /** Absolute paths of the files that processes have changed. */
  readonly changedFiles = new Set<string>()
  readonly #storage = new AsyncLocalStorage<SandboxedProcess | undefined>()
  readonly #processes: SandboxedProcess[] = []
  readonly #undo: (() => void)[]
  /** True if a process may have left work to Node's event loop: ticks, immediates, or rejections that nothing handles. */
  #hasRun = false
  /** Real work for which virtual time stands still, in the order of the calls. Each result hands the outcome to its caller. */
  readonly #awaited: Promise<() => void>[] = []
  /** Ends the wait for the first of them. */
  #wake: (() => void) | undefined

  /** Takes over the thread until `close`. @throws Error if another simulation runs, or if timers are fake */
  constructor(events: SandboxEvents) {
    if (SIMULATION.current !== undefined) throw new Error('Another simulation runs in this thread: do not run such tests concurrently.')
    if ('clock' in globalThis.setTimeout || '_isMockFunction' in globalThis.setTimeout)
      throw new Error('Fake timers are on, but a simulation has its own clock: call useRealTimers() before this test.')
    this.events = events
    this.network = new SandboxNetwork(events.router)
    const hook = createHook({ init: (_id, type, _trigger, resource) => this.#begun(type, resource) }).enable()
    this.timeZone = new TimeZone(events.onWarning)
    const isInProgram = () => currentProgram()?.isAlive === true
    const endWatch = watchAssertions({ testFile: events.testFile, isInProgram, onSwallowed: events.onAssertion })
    this.#undo = [...standInDuringRun(), endWatch, watchKafkajsConsumers(), () => this.timeZone.use(undefined), () => hook.disable()]
    SIMULATION.current = () => this.#storage.getStore()
  }

  /**
   * From now on, all events of this environment's process run in the sandbox.
   * @param launch  for a process of a program
   */
  adopt(env: SimEnv, onEnd: (end: ProcessEnd) => void, launch?: Launch): SandboxedProcess {
    // The new process inherits the variables of the test.
    this.timeZone.use(undefined)
    const identity = launch && this.leave(() => newIdentity(env.process.host.name, this.#processes.length, launch, this.events.onWarning))
    const process = new SandboxedProcess(this, env, onEnd, identity)
    this.#processes.push(process)
    env.process.scope = callback => {
      this.#hasRun = true
      this.timeZone.use(identity)
      this.#storage.run(process, () => process.guard(callback))
    }
    return process
  }

  /** Runs a function outside of all processes. */
  leave<T>(work: () => T): T {
    return this.#storage.run(undefined, work)
  }

  /** Does real work outside of all processes. Virtual time stands still until it is done. */
  outside<T>(work: () => T | PromiseLike<T>): Promise<T> {
    const caller = this.#storage.getStore()
    return new Promise((resolve, reject) => {
      if (caller?.isAlive === false) return
      this.leave(() => {
        const outcome = (async () => await work())().then(
          value => () => resolve(value),
          error => () => reject(error),
        )
        this.#awaited.push(outcome)
      })
    })
  }

  /** Holds virtual time until the promise has a function, and calls that in its turn. */
  waitFor(outcome: Promise<() => void>): void {
    this.#awaited.push(outcome)
  }

  /** Calls back at the end of the run, before the stand-ins are removed. */
  atClose(callback: () => void): void {
    this.#undo.unshift(callback)
  }

  /** Calls back when nothing is left of the current event. @see WorldOptions.whenQuiet */
  whenQuiet(callback: () => void): void {
    afterMicrotasks(() => this.#drain(callback))
  }

  /** Ends all processes, and gives the thread back as it was. */
  close(): void {
    for (const process of this.#processes) process.release()
    this.network.close()
    this.isClosed = true
    for (const undo of this.#undo) undo()
    this.#storage.disable()
    SIMULATION.current = undefined
  }

  /** Stops waiting for real work, so that a run that has failed can end. */
  abandonWork(): void {
    this.#awaited.length = 0
    this.#wake?.()
  }

  #drain(callback: () => void): void {
    const again = () => this.#drain(callback)
    if (this.#hasRun) {
      this.#hasRun = false
      setImmediate(again)
    } else if (this.#awaited.length === 0) callback()
    else {
      // One outcome at a time, so that it does not matter which work ends first.
      const next = new Promise<(() => void) | undefined>(resolve => {
        this.#wake = () => resolve(undefined)
        void this.#awaited.shift()!.then(resolve)
      })
      void next.then(deliver => {
        deliver?.()
        setImmediate(again)
      })
    }
  }

  #begun(type: string, resource: object): void {
    this.resourceCount++
    if (type === 'PROMISE') return
    const process = this.#storage.getStore()
    if (process === undefined) return
    this.#hasRun = true
    takeOver(process, type, resource)
  }
}
