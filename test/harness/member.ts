// A member of a consumer group: a client in a process of its own, which prints its assignments, records and commits.
import { Child, type Command } from './process.ts'

/** `at` is the wall-clock time in milliseconds. */
export type MemberEvent = { readonly at: number } & (
  | { readonly kind: 'assigned'; readonly partitions: readonly number[]; readonly whole?: boolean }
  | { readonly kind: 'revoked'; readonly partitions?: readonly number[] }
  | { readonly kind: 'record'; readonly partition: number; readonly offset: number }
  | { readonly kind: 'committed'; readonly partition: number; readonly offset: number }
)

export interface MemberCommand extends Command {
  parse(line: string): readonly MemberEvent[]
}

const LEAVE_TIMEOUT_MS = 20_000

export class Member {
  readonly name: string
  readonly events: MemberEvent[] = []
  readonly owned: Set<number> = new Set()
  /** By partition, the last acknowledged commit. */
  readonly committed: Map<number, { readonly offset: number; readonly at: number }> = new Map()
  readonly #child: Child
  #isStopped = false

  constructor(name: string, command: MemberCommand) {
    this.name = name
    this.#child = new Child(name, command, { onLine: line => this.#apply(command.parse(line)) })
  }

  /** True after `leave` or `kill`. */
  get isStopped(): boolean {
    return this.#isStopped
  }

  /** Sends SIGTERM. The member then leaves its group, unless it is static. */
  async leave(): Promise<void> {
    this.#isStopped = true
    if ((await this.#child.stop(LEAVE_TIMEOUT_MS)) === -1)
      throw new Error(`No clean exit within ${LEAVE_TIMEOUT_MS} ms of SIGTERM: ${this}`)
  }

  /** The group notices it after the session timeout. */
  kill(): Promise<void> {
    this.#isStopped = true
    return this.#child.kill()
  }

  assertRunning(): void {
    if (!this.#isStopped) this.#child.assertRunning()
  }

  toString(): string {
    return `${this.#child}; it owns [${[...this.owned]}], and got ${this.events.filter(({ kind }) => kind === 'record').length} records`
  }

  #apply(events: readonly MemberEvent[]): boolean {
    for (const event of events) {
      this.events.push(event)
      if (event.kind === 'assigned') {
        if (event.whole) this.owned.clear()
        for (const partition of event.partitions) this.owned.add(partition)
      } else if (event.kind === 'revoked') {
        for (const partition of event.partitions ?? [...this.owned]) this.owned.delete(partition)
      } else if (event.kind === 'committed') this.committed.set(event.partition, event)
    }
    return events.length > 0
  }
}
