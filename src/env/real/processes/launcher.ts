// Starts the commands of a chaos run, and makes sure that none of their processes outlives the run, however it ends.
// Each command has a session of its own, so Ctrl-C at the terminal reaches only Ottla.
import { type ChildProcess, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'

import { closeWriters, openPipes, readLines } from './output-pipes.ts'
import { freeze, killTree, MARK_VARIABLE, membersOf, type ProcessTree, signal } from './process-table.ts'

export interface Program {
  readonly file: string
  readonly args: readonly string[]
  /** True: the arguments are quoted already. */
  readonly isVerbatim: boolean
}

export interface Ending {
  /** Null after a signal. */
  readonly code: number | null
  readonly signal: string | null
}

export interface Launch {
  readonly program: Program
  readonly variables: NodeJS.ProcessEnv
  /** Without it, the command's standard input is empty. */
  readonly input?: Uint8Array | Readable | undefined
  /** True: processes that the command leaves behind, such as a database that it has started, live until the end of the run. */
  readonly mayLeaveProcesses: boolean
  onLine(text: string, isError: boolean): void
  /** Returns the line for a command that cannot be started. */
  whyNotStarted?(error: NodeJS.ErrnoException): string
}

const POLL_MS = 20
/** A killed process ends at once, unless it waits for a disk or belongs to another user. */
const MOST_ENDING_MS = 5000
const UNKILLABLE_MS = 60_000
/** The last output of a command is awaited so often, if another process keeps its pipes open. */
const LAST_OUTPUT_POLLS = 25
/** The exit code of shells. */
const NOT_FOUND = 127
const IS_WINDOWS = process.platform === 'win32'

export class Launcher {
  readonly #mark = `${randomUUID()}/`
  readonly #running = new Set<Launched>()
  readonly #guard: ChildProcess
  readonly #killAll = () => killTree(this.#tree())
  #traces: unknown
  #count = 0
  #isClosed = false

  /** @param ottla  the script of the command line */
  constructor(ottla: string) {
    const env = { ...process.env, NODE_OPTIONS: '' }
    this.#guard = spawn(process.execPath, [ottla, 'chaos', 'guard', this.#mark], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
      windowsHide: true,
      env,
    })
    this.#guard.on('error', () => {}).stdin!.on('error', () => {})
    process.on('exit', this.#killAll)
  }

  start(launch: Launch): Launched {
    if (this.#isClosed) throw new Error('the run has ended')
    const started = new Launched(launch, `${this.#mark}${++this.#count}/`)

    this.#running.add(started)
    this.#tellGuard()
    void started.ended.then(() => this.#running.delete(started) && this.#tellGuard())
    return started
  }

  /** @param traces  plain JSON that describes what else must be removed if this process is killed */
  leaveToGuard(traces: unknown): void {
    this.#traces = traces
    this.#tellGuard()
  }

  /** Kills all processes, and resolves when they have ended. @param removeTraces  runs after that, while the guard still lives */
  async close(removeTraces?: () => Promise<void>): Promise<void> {
    this.#isClosed = true
    await killAndWait(this.#tree())
    await removeTraces?.()
    process.off('exit', this.#killAll)
    if (this.#guard.kill('SIGKILL')) await once(this.#guard, 'exit')
  }

  #tellGuard(): void {
    this.#guard.stdin!.write(`${JSON.stringify({ leaders: this.#tree().leaders, traces: this.#traces })}\n`)
  }

  #tree(): ProcessTree {
    const trees = [...this.#running].map(({ tree }) => tree)
    return { leaders: trees.flatMap(({ leaders }) => leaders), mark: this.#mark, known: new Set(trees.flatMap(({ known }) => [...known])) }
  }
}

/** A command with all its children. */
export class Launched {
  readonly tree: ProcessTree
  /** Resolves when all its processes have ended and its output is read, with the ending of the first process. Never rejects. */
  readonly ended: Promise<Ending>
  /** Set by `stop`. Resolves when all processes have ended. */
  #stopping: Promise<void> | undefined
  #hasEnded = false

  constructor(launch: Launch, mark: string) {
    const { program, variables, input, onLine } = launch
    const pipes = openPipes()
    let child: ChildProcess
    try {
      child = spawn(program.file, program.args, {
        env: { ...variables, [MARK_VARIABLE]: mark },
        stdio: [input === undefined ? 'ignore' : 'pipe', pipes[0]?.writer ?? 'pipe', pipes[1]?.writer ?? 'pipe'],
        // On Windows, a child that is not detached ends with its parent.
        detached: !IS_WINDOWS,
        windowsHide: true,
        windowsVerbatimArguments: program.isVerbatim,
      })
    } finally {
      closeWriters(pipes)
    }
    this.tree = { leaders: child.pid === undefined ? [] : [child.pid], mark, known: new Set() }
    child.stdin?.on('error', () => {})
    if (input instanceof Readable && child.stdin) input.pipe(child.stdin)
    else child.stdin?.end(input)
    const readers = [pipes[0]?.reader ?? child.stdout!, pipes[1]?.reader ?? child.stderr!]
    const read = Promise.all(readers.map((reader, i) => readLines(reader, text => onLine(text, i === 1))))
    this.ended = endingOf(child, launch).then(async ending => {
      await this.#stopping
      // Windows finds no children by a parent that has ended, and gives its id away soon.
      if (!launch.mayLeaveProcesses && !IS_WINDOWS) await killAndWait(this.tree)
      this.#hasEnded = true
      // On a busy machine, one long timer could be due before the pipes were looked at.
      for (let i = 0; i < LAST_OUTPUT_POLLS; i++) if (await Promise.race([read, sleep(POLL_MS)])) break
      return ending
    })
  }

  /** As a crash: no process gets a chance to act on the end of another. */
  kill(): void {
    if (this.#hasEnded) return
    killTree(this.tree)
    // Otherwise the run would wait for ever. The error ends it without a verdict.
    setTimeout(() => {
      if (!this.#hasEnded) throw new Error(`process ${this.tree.leaders} cannot be killed`)
    }, UNKILLABLE_MS).unref()
  }

  /** Sends SIGTERM. The caller decides how long the command may take before `kill`. */
  stop(): void {
    if (!this.#hasEnded) this.#stopping ??= terminate(this.tree)
  }

  pause(): void {
    if (!this.#hasEnded) freeze(this.tree)
  }

  resume(): void {
    if (!this.#hasEnded) for (const { pid } of membersOf(this.tree)) signal(pid, 'SIGCONT')
  }
}

function endingOf(child: ChildProcess, { program, onLine, whyNotStarted }: Launch): Promise<Ending> {
  return new Promise(resolve => {
    child.on('exit', (code, signal) => resolve({ code, signal }))
    child.on('error', error => {
      onLine(whyNotStarted?.(error) ?? `cannot run ${program.file}: ${error.message}`, true)
      resolve({ code: NOT_FOUND, signal: null })
    })
  })
}

async function killAndWait(tree: ProcessTree): Promise<void> {
  killTree(tree)
  const deadlineMs = performance.now() + MOST_ENDING_MS
  while (membersOf(tree).some(({ pid }) => signal(pid, 'SIGKILL')) && performance.now() < deadlineMs) await sleep(POLL_MS)
}

/**
 * Gives each process one SIGTERM, because many programs take a second one as the order to end at once. Some wrappers pass the signal on
 * (npm, Maven), and others end without doing so (sh, go run). So a process gets it from us only when it has no parent in the tree.
 */
async function terminate(tree: ProcessTree): Promise<void> {
  if (IS_WINDOWS) return killTree(tree)
  const asked = new Set<number>()
  for (let members = membersOf(tree); members.length > 0; members = membersOf(tree)) {
    for (const { pid, parent } of members) {
      if (asked.has(pid) || members.some(other => other.pid === parent)) continue
      asked.add(pid)
      signal(pid, 'SIGTERM')
    }
    await sleep(2 * POLL_MS)
  }
}
