// The copies of the user's programs. Each has a host of its own, on which it is started again after each end, as by a supervisor.

import type { SimWorld } from '../../../env/virtual/world.ts'
import { isAssertion } from '../sandbox/assertions.ts'
import type { Launch } from '../sandbox/identity.ts'
import type { ProcessEnd, SandboxedProcess } from '../sandbox/process.ts'
import type { Sandbox } from '../sandbox/sandbox.ts'
import { exactDuration, type Story } from './story.ts'

/** Time between a crash and the next start. */
const RESTART_MS = 1000
/** A process that is asked to stop is killed after this time, as by `docker stop`. */
const GRACE_MS = 10_000
const POLL_MS = 20

/** The parts of a run that its programs and faults work with. */
export interface Stage {
  readonly world: SimWorld
  readonly sandbox: Sandbox
  readonly story: Story
  /** Ends the run with this error. */
  readonly fail: (error: unknown) => void
}

export interface CopyOptions {
  readonly program: string
  readonly name: string
  readonly mayRestart: boolean
  readonly launch: Launch
  /** Runs in each new process. */
  readonly main: () => unknown
}

type Phase =
  | { readonly name: 'down'; readonly startsAgain: boolean }
  | { readonly name: 'starting'; readonly process: SandboxedProcess }
  /** `close` is the function that `main` has returned. */
  | { readonly name: 'started'; readonly process: SandboxedProcess; readonly close: (() => unknown) | undefined }
  | { readonly name: 'stopping'; readonly process: SandboxedProcess; readonly downMs: number }

export class ProgramCopy {
  readonly program: string
  readonly name: string
  readonly mayRestart: boolean
  readonly #stage: Stage
  readonly #launch: Launch
  readonly #main: () => unknown
  #phase: Phase = { name: 'down', startsAgain: true }

  /** Starts the first process. */
  constructor(stage: Stage, { program, name, mayRestart, launch, main }: CopyOptions) {
    this.program = program
    this.name = name
    this.mayRestart = mayRestart
    this.#stage = stage
    this.#launch = launch
    this.#main = main
    this.#start()
  }

  /** Undefined while it is down. */
  get process(): SandboxedProcess | undefined {
    return this.#phase.name === 'down' ? undefined : this.#phase.process
  }

  /** False while it is down, and when the program has nothing left to do, so that Node would have ended it. */
  get isAtWork(): boolean {
    const phase = this.#phase
    return phase.name !== 'down' && !(phase.name === 'started' && phase.process.isIdle)
  }

  /** True from the request to stop, or from the end of a process, until the next one begins. */
  get isRestarting(): boolean {
    return this.#phase.name === 'stopping' || (this.#phase.name === 'down' && this.#phase.startsAgain)
  }

  /** @param downMs  time until the next start; Infinity: never */
  kill(downMs: number): void {
    if (this.#phase.name === 'down') return
    const { world, story } = this.#stage
    story.note({ type: 'end', process: this.name, how: 'killed' })
    world.crash(this.name, { power: false })
    this.#phase.process.release()
    this.#phase = { name: 'down', startsAgain: Number.isFinite(downMs) }
    if (!this.#phase.startsAgain) return
    world.schedule(downMs, 'restart', () => {
      story.tell(`${this.name} starts again`)
      world.restart(this.name)
      this.#start()
    })
  }

  /** Sends SIGTERM. As in Node, a program that does not listen for it ends at once, and another one when it has nothing left to do. */
  stop(downMs: number): void {
    const phase = this.#phase
    if (phase.name === 'down' || phase.name === 'stopping') return
    const { process } = phase
    const close = phase.name === 'started' ? phase.close : undefined
    if (close === undefined && process.events.listenerCount('SIGTERM') === 0) {
      this.#stage.story.note({ type: 'end', process: this.name, how: 'exited' })
      this.kill(downMs)
      return
    }
    this.#phase = { name: 'stopping', process, downMs }
    process.begin('SIGTERM', () => {
      process.events.emit('SIGTERM', 'SIGTERM')
      return close?.()
    })
    this.#awaitEnd(process, { downMs, waitedMs: 0 })
  }

  #awaitEnd(process: SandboxedProcess, { downMs, waitedMs }: { readonly downMs: number; readonly waitedMs: number }): void {
    const { world, story } = this.#stage
    world.schedule(POLL_MS, 'poll', () => {
      if (!process.isAlive) return
      if (!process.isIdle && waitedMs < GRACE_MS) return this.#awaitEnd(process, { downMs, waitedMs: waitedMs + POLL_MS })
      if (process.isIdle) story.note({ type: 'end', process: this.name, how: 'exited' })
      story.tell(
        process.isIdle ? `${this.name} has stopped` : `${this.name} is killed, because it still runs after ${exactDuration(GRACE_MS)}`,
      )
      this.kill(downMs)
    })
  }

  #start(): void {
    const { world, sandbox, story } = this.#stage
    story.note({ type: 'start', process: this.name })
    const process = sandbox.adopt(world.env(this.name), end => this.#ended(end), this.#launch)
    this.#phase = { name: 'starting', process }
    process.begin('start', async () => {
      const result = await this.#main()
      if (!process.isAlive || this.#phase.name !== 'starting') return
      this.#phase = { name: 'started', process, close: typeof result === 'function' ? () => result() : undefined }
    })
  }

  /** A crash is a way to deal with a fault. Before the first fault it is a bug, and so is a failed assertion at any time. */
  #ended(end: ProcessEnd): void {
    const { story, fail } = this.#stage
    const isDone = end.type === 'exited' && end.code === 0
    const text = end.type === 'crashed' ? `${this.name} crashes: ${firstLine(end.error)}` : `${this.name} exits with code ${end.code}`
    story.tell(text)
    const ending = end.type === 'crashed' ? { code: 1, error: firstLine(end.error) } : { code: end.code }
    story.note({ type: 'end', process: this.name, how: 'exited', ...ending })
    if (end.type === 'crashed' && (!story.hasFaults || isAssertion(end.error))) fail(end.error)
    else if (!isDone && !story.hasFaults) fail(new Error(text))
    if (this.#phase.name === 'stopping') this.kill(this.#phase.downMs)
    else this.kill(isDone || !this.mayRestart ? Number.POSITIVE_INFINITY : RESTART_MS)
  }
}

function firstLine(error: unknown): string {
  return String(error).split('\n', 1)[0]!
}
