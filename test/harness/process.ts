// Child processes: `run` for a command that exits by itself, and `Child` for a program that runs until it is stopped.
// No child outlives this process.
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'

export interface Finished {
  /** Exit code; -1 if a signal ended the process. */
  readonly code: number
  readonly stdout: Buffer
  readonly stderr: string
}

export interface RunOptions {
  readonly stdin?: string | Buffer
  readonly timeoutMs?: number
  readonly env?: NodeJS.ProcessEnv
  readonly cwd?: string
  /** Exit codes that count as success. Default: only 0. With `any` the caller checks the exit code. */
  readonly expect?: readonly number[] | 'any'
}

/** A child process failed. The message has the end of its output. */
export class ProcessError extends Error {}

const alive = new Set<ChildProcess>()
const cleanUps = new Set<() => void>()

process.once('exit', () => {
  killLeftovers()
  for (const cleanUp of [...cleanUps].reverse()) cleanUp()
})

/** For things that would outlive this process, such as a mount. @returns a function that cleans up earlier */
export function atExit(cleanUp: () => void): () => void {
  cleanUps.add(cleanUp)
  return () => {
    if (cleanUps.delete(cleanUp)) cleanUp()
  }
}

/** Kills all processes that this run started and that are still running. */
export function killLeftovers(): void {
  for (const child of alive) child.kill('SIGKILL')
}

export function run(command: string, args: readonly string[], options: RunOptions = {}): Promise<Finished> {
  const { timeoutMs = 60_000, expect = [0] } = options
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, {
      stdio: ['pipe', 'pipe', 'pipe'],
      // `npm run` exports engine-strict from .npmrc. With it, npm would refuse packages whose `engines` lag behind.
      env: { ...process.env, npm_config_engine_strict: undefined, ...options.env },
      ...(options.cwd === undefined ? {} : { cwd: options.cwd }),
    })
    alive.add(child)
    const out: Buffer[] = []
    const err: Buffer[] = []
    let late = false
    const deadline = setTimeout(() => {
      late = true
      child.kill('SIGKILL')
    }, timeoutMs)
    child.stdout.on('data', (chunk: Buffer) => out.push(chunk))
    child.stderr.on('data', (chunk: Buffer) => err.push(chunk))
    child.stdin.on('error', () => {}) // it may end without reading its input: its exit code tells
    child.on('error', error => {
      clearTimeout(deadline)
      alive.delete(child)
      reject(new ProcessError(`${command} could not be started: ${error.message}`, { cause: error }))
    })
    child.on('close', code => {
      clearTimeout(deadline)
      alive.delete(child)
      const finished = { code: code ?? -1, stdout: Buffer.concat(out), stderr: Buffer.concat(err).toString() }
      const said = lastLines(`${finished.stdout.subarray(-2000).toString()}\n${finished.stderr}`)
      if (late) reject(new ProcessError(`no end after ${timeoutMs} ms; it said: ${said}`))
      else if (expect !== 'any' && !expect.includes(finished.code)) reject(new ProcessError(`exit code ${finished.code}: ${said}`))
      else resolve(finished)
    })
    child.stdin.end(options.stdin ?? '')
  })
}

/** Returns the end of an output on one line, as a reason in the table. */
export function lastLines(text: string, maxLength = 400): string {
  const lines = text
    .split('\n')
    .map(line => line.trim())
    .filter(line => line !== '' && !line.startsWith('at '))
  return lines.slice(-4).join(' | ').slice(-maxLength)
}

export interface Command {
  readonly command: string
  readonly args: readonly string[]
  /** Is added to this process's environment. `undefined` removes a variable. */
  readonly env?: NodeJS.ProcessEnv
}

interface ChildOptions {
  /** Gets each line of the output. @returns true if it has used the line. All other lines go to the log */
  onLine?(line: string, stream: 'stdout' | 'stderr'): boolean
  /** The output is appended to this file instead. The child then never waits for this process to read it. */
  readonly logFile?: string
}

const MAX_LOG_LINES = 20_000

export class Child {
  readonly name: string
  /** Resolves with the exit code when all output has been read; with -1 after a signal. */
  readonly exit: Promise<number>
  readonly #process: ChildProcess
  readonly #logFile: string | undefined
  readonly #lines: string[] = []

  constructor(name: string, { command, args, env }: Command, { onLine, logFile }: ChildOptions = {}) {
    const output = logFile === undefined ? 'pipe' : openSync(logFile, 'a')
    const child = spawn(command, args, { stdio: ['pipe', output, output], env: { ...process.env, ...env } })
    alive.add(child)
    this.name = name
    this.#process = child
    this.#logFile = logFile
    if (output !== 'pipe') closeSync(output)
    else {
      for (const stream of ['stdout', 'stderr'] as const)
        createInterface({ input: child[stream]! }).on('line', line => onLine?.(line, stream) || this.#append(line))
    }
    for (const emitter of [child, child.stdin!]) emitter.on('error', (error: Error) => this.#append(error.message))
    this.exit = new Promise(resolve =>
      child.on('close', code => {
        alive.delete(child)
        resolve(code ?? -1)
      }),
    )
  }

  get pid(): number {
    return this.#process.pid!
  }

  get stdin(): NodeJS.WritableStream {
    return this.#process.stdin!
  }

  get hasExited(): boolean {
    return this.#process.exitCode !== null || this.#process.signalCode !== null
  }

  assertRunning(): void {
    if (this.hasExited) throw new ProcessError(String(this))
  }

  log(): string {
    return this.#logFile === undefined ? this.#lines.join('') : readFileSync(this.#logFile, 'utf8')
  }

  signal(signal: NodeJS.Signals): void {
    this.#process.kill(signal)
  }

  /** Sends SIGTERM, and SIGKILL after the time limit. @returns the exit code */
  stop(timeoutMs: number): Promise<number> {
    this.signal('SIGTERM')
    return this.exitWithin(timeoutMs)
  }

  /** Sends SIGKILL after the time limit. @returns the exit code */
  exitWithin(timeoutMs: number): Promise<number> {
    const timer = setTimeout(() => this.signal('SIGKILL'), timeoutMs)
    return this.exit.finally(() => clearTimeout(timer))
  }

  async kill(): Promise<void> {
    this.signal('SIGKILL')
    await this.exit
  }

  toString(): string {
    const state = this.hasExited ? `has exited with ${this.#process.signalCode ?? `code ${this.#process.exitCode}`}` : 'runs'
    return `${this.name} ${state}; its log ends with: ${lastLines(this.log().slice(-8000))}`
  }

  #append(line: string): void {
    if (this.#lines.push(`${line}\n`) > MAX_LOG_LINES) this.#lines.splice(0, MAX_LOG_LINES / 2)
  }
}

/** @returns the object in a line of JSON; undefined for any other line, such as a client's log */
export function jsonOf<T>(line: string): T | undefined {
  try {
    return line.startsWith('{') ? JSON.parse(line) : undefined
  } catch {
    return undefined
  }
}

/** A child that responds to lines `{ id, op, … }` with lines `{ id, result }` or `{ id, error }`. */
export class AgentProcess {
  readonly #child: Child
  /** The calls that have no response yet, by id. */
  readonly #pending = new Map<number, (response: AgentResponse) => void>()
  #nextId = 1

  constructor(command: Command) {
    this.#child = new Child('the agent', command, { onLine: line => this.#read(line) })
    void this.#child.exit.then(() => {
      for (const settle of this.#pending.values()) settle({ error: String(this.#child) })
    })
  }

  /** Without `timeoutMs`, it waits until the agent responds or exits. */
  async call(op: string, fields: object, timeoutMs?: number): Promise<unknown> {
    this.#child.assertRunning()
    const id = this.#nextId++
    this.#child.stdin.write(`${JSON.stringify({ id, op, ...fields })}\n`)
    const giveUp = () => this.#pending.get(id)?.({ error: `'${op}' got no response within ${timeoutMs} ms; ${this.#child}` })
    const timer = timeoutMs === undefined ? undefined : setTimeout(giveUp, timeoutMs)
    const { result, error } = await new Promise<AgentResponse>(settle => this.#pending.set(id, settle))
    clearTimeout(timer)
    this.#pending.delete(id)
    if (error !== undefined) throw new Error(error)
    return result
  }

  /** All output but the responses. */
  log(): string {
    return this.#child.log()
  }

  close(): void {
    this.#child.signal('SIGKILL')
  }

  #read(line: string): boolean {
    const response = jsonOf<AgentResponse>(line)
    if (response?.id === undefined) return false
    this.#pending.get(response.id)?.(response)
    return true
  }
}

interface AgentResponse {
  readonly id?: number
  readonly result?: unknown
  readonly error?: string
}
