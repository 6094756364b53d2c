// A member of a consumer group: a client in its own process, and its output.
import { type ChildProcess, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { Event, Saying } from '../system/compat/group/verdict.ts'
import { lastLines } from './process.ts'

/** How a client's member is started, and how its output is parsed. */
export interface Launch {
  readonly command: string
  readonly args: readonly string[]
  readonly env?: Readonly<Record<string, string>>
  /** Parses a line of its output. kcat also writes to stderr. */
  parse(line: string): readonly Saying[]
}

const alive = new Set<Member>()

/** Kills all members at the end of a run. */
export function killMembers(): void {
  for (const member of alive) member.kill()
}

export class Member {
  readonly name: string
  /** Events in the order in which they were read, with the member's own times. */
  readonly events: Event[] = []
  readonly owned: Set<number> = new Set()
  /** For each partition, the last acknowledged commit and its time. */
  readonly committed: Map<number, { readonly offset: number; readonly at: number }> = new Map()
  readonly #child: ChildProcess
  readonly #exit: Promise<void>
  #said = ''
  #ended = false
  #code: number | null = null

  constructor(name: string, launch: Launch) {
    this.name = name
    this.#child = spawn(launch.command, launch.args, { stdio: ['ignore', 'pipe', 'pipe'], env: { ...process.env, ...launch.env } })
    alive.add(this)
    const line = (text: string) => {
      const events = launch.parse(text)
      if (events.length === 0) this.#said = `${this.#said}${text}\n`.slice(-3000)
      for (const event of events) this.#take({ ...event, member: name })
    }
    createInterface({ input: this.#child.stdout! }).on('line', line)
    createInterface({ input: this.#child.stderr! }).on('line', line)
    this.#exit = new Promise(resolve => {
      const over = (code: number | null) => {
        this.#ended = true
        this.#code = code
        alive.delete(this)
        resolve()
      }
      this.#child.on('error', error => {
        this.#said += error.message
        over(-1)
      })
      this.#child.on('close', over)
    })
  }

  get ended(): boolean {
    return this.#ended
  }

  /** Sends SIGTERM. The member then leaves its group, unless it is static. */
  async leave(timeoutMs = 20_000): Promise<void> {
    this.#child.kill('SIGTERM')
    const late = setTimeout(() => this.kill(), timeoutMs)
    await this.#exit
    clearTimeout(late)
    this.owned.clear()
    if (this.#code === null)
      throw new Error(`${this.name} did not end within ${timeoutMs} ms of SIGTERM; it said: ${lastLines(this.#said)}`)
  }

  /** Sends SIGKILL. The group notices it at the end of the session. */
  async die(): Promise<void> {
    this.kill()
    await this.#exit
    this.owned.clear()
  }

  kill(): void {
    this.#child.kill('SIGKILL')
  }

  toString(): string {
    const state = this.#ended ? `ended with code ${this.#code}` : `owns [${[...this.owned]}]`
    const records = this.events.filter(event => event.kind === 'record').length
    return `${this.name} ${state}, ${records} records${this.#said === '' ? '' : `, said: ${lastLines(this.#said, 200)}`}`
  }

  #take(event: Event): void {
    this.events.push(event)
    if (event.kind === 'assigned') {
      if (event.whole) this.owned.clear()
      for (const partition of event.partitions) this.owned.add(partition)
    } else if (event.kind === 'revoked') {
      for (const partition of event.partitions ?? [...this.owned]) this.owned.delete(partition)
    } else if (event.kind === 'committed') {
      this.committed.set(event.partition, event)
    }
  }
}

/** Parses a line of the group programs (programs/program.ts). */
export function parseProgramLine(line: string): Saying[] {
  if (!line.startsWith('{"')) return []
  try {
    const { event, ...rest } = JSON.parse(line) as { event?: Saying['kind'] }
    return event === undefined ? [] : [{ kind: event, ...rest } as Saying]
  } catch {
    return []
  }
}
