// The commands of --migrate, --reset, --feed and --check: lines for the shell, each with a time limit.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Launcher } from '../../../src/index/command-line/processes.ts'
import type { SampleRecord } from '../../../src/products/chaos/program-run/traffic/sample.ts'
import { causeAmong } from '../../../src/products/chaos/story/output.ts'
import { duration } from '../../../src/util/words.ts'
import { shellProgram } from '../run/program.ts'

type Name = 'migrate' | 'reset' | 'feed' | 'check'

const LIMITS_MS: Readonly<Record<Name, number>> = { migrate: 600_000, reset: 120_000, feed: 10_000, check: 30_000 }
/** A check that has worked may fail for so long, for example while its database is locked. */
const RETRYING_MS = 30_000
const RETRY_MS = 250
const MOST_CHARACTERS = 16_000_000
/** The shell's exit codes for a command that it cannot run. */
const NOT_RUN = [126, 127]

interface Ran {
  readonly lines: readonly string[]
  /** Undefined if the command has succeeded. */
  readonly failure: string | undefined
  /** True if another try cannot help. */
  readonly isHopeless: boolean
}

/** The commands of one experiment. */
export class SideCommands {
  /** The last failure of each command that has never succeeded. It explains a program that seems not to work. */
  readonly failures = new Map<Name, string>()
  readonly #launcher: Launcher
  readonly #variables: NodeJS.ProcessEnv
  readonly #hide: (text: string) => string
  readonly #closed = new AbortController()
  readonly #succeeded = new Set<Name>()
  #checked: readonly string[] = []

  /** @param hide  removes passwords from a line that is quoted */
  constructor(launcher: Launcher, variables: NodeJS.ProcessEnv, hide = (text: string) => text) {
    this.#hide = hide
    this.#launcher = launcher
    this.#variables = variables
  }

  /** @throws Error that names the command and its failure */
  async prepare(name: 'migrate' | 'reset', line: string): Promise<void> {
    const { failure } = await this.#run(name, line)
    if (failure !== undefined) throw new Error(failure)
  }

  /** @returns true if the input was accepted */
  async feed(line: string, { id, json }: SampleRecord): Promise<boolean> {
    const { failure, isHopeless } = await this.#run('feed', line, { OTTLA_ID: id }, Buffer.from(`${json}\n`))
    if (isHopeless) throw new Error(failure)
    return failure === undefined
  }

  /**
   * A check may fail before the program has made its table or its file, and while the program is down, because it may ask the program.
   * Then the last result stands. At other times an old result could be taken for a loss, so the check must succeed.
   * @throws Error that names the command and its failure
   */
  async check(line: string, isProgramUp: () => boolean): Promise<readonly string[]> {
    for (const deadlineMs = performance.now() + RETRYING_MS; ; await sleep(RETRY_MS, undefined, { signal: this.#closed.signal })) {
      const { lines, failure, isHopeless } = await this.#run('check', line)
      if (failure === undefined) this.#checked = lines
      else if (isHopeless || performance.now() > deadlineMs) throw new Error(failure)
      if (failure === undefined || this.#checked.length === 0 || !isProgramUp()) return this.#checked
    }
  }

  /** Kills the commands that still run. */
  close(): void {
    this.#closed.abort()
  }

  async #run(name: Name, line: string, more: NodeJS.ProcessEnv = {}, input?: Buffer): Promise<Ran> {
    const { signal } = this.#closed
    signal.throwIfAborted()
    const [lines, errors]: [string[], string[]] = [[], []]
    let characters = 0
    let reason: string | undefined
    const giveUp = (why: string) => {
      if (reason === undefined) running.kill()
      reason ??= why
    }
    const running = this.#launcher.start({
      program: shellProgram(line, this.#variables),
      variables: { ...this.#variables, ...more },
      input,
      mayLeaveProcesses: true,
      onLine(text, isError) {
        characters += text.length
        if (characters > MOST_CHARACTERS) giveUp('has printed more than 16 MB')
        else (isError ? errors : lines).push(text)
      },
    })
    const timer = setTimeout(giveUp, LIMITS_MS[name], `has not exited within ${duration(LIMITS_MS[name])}`)
    const onClose = () => giveUp('was killed at the end of the experiment')
    signal.addEventListener('abort', onClose)
    const { code, signal: killer } = await running.ended
    clearTimeout(timer)
    signal.removeEventListener('abort', onClose)
    signal.throwIfAborted()
    if (code !== 0) reason ??= code === null ? `was killed by ${killer}` : `has exited with code ${code}`
    const said = reason === undefined ? [] : causeAmong({ lines: lines.map(this.#hide), errors: errors.map(this.#hide) })
    const failure = reason && `the command of --${name} ${reason}${said.length === 0 ? '' : `: ${said.join(' / ')}`}`
    if (failure === undefined) this.#succeeded.add(name)
    if (this.#succeeded.has(name)) this.failures.delete(name)
    else this.failures.set(name, failure!)
    return { lines, failure, isHopeless: NOT_RUN.includes(code!) }
  }
}
