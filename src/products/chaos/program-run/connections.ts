// The program's open connections and calls to its dependencies. An experiment sets a rule that answers their operations with faults.

import { type DependencyKind, type DependencySetting, type Fault, type Operation, UNWATCHED } from '../dependencies/dependency.ts'
import { DEPENDENCIES } from '../dependencies/kinds.ts'
import type { RequestLog } from '../story/request-log.ts'
import type { Supervised } from './supervisor.ts'

export type Rule = (operation: Operation, sender: Supervised) => Fault | undefined

export interface ConnectionsOptions {
  newestOf(copy: number): Supervised | undefined
  readonly log: RequestLog
  nowMs(): number
}

export const CUT: Fault = { type: 'cut' }

export class Connections {
  readonly rules = new Map<DependencyKind, Rule>()
  /** The dependencies that the program has reached. */
  readonly reached = new Set<DependencyKind>()
  readonly #o: ConnectionsOptions
  readonly #open = new Set<{ readonly kind: DependencyKind; readonly server: string | undefined; cut(): void }>()
  #count = 0

  constructor(o: ConnectionsOptions) {
    this.#o = o
  }

  readonly watch: DependencySetting['watch'] = (kind, copy, cut, server) => {
    const { newestOf, log, nowMs } = this.#o
    const [sender, own, connection, sinceMs] = [newestOf(copy), { kind, server, cut }, ++this.#count, nowMs()]
    // `--reset` may use the fixed port of the program.
    if (sender === undefined) return UNWATCHED
    const process = sender.name
    this.#open.add(own)
    this.reached.add(kind)
    if (DEPENDENCIES[kind].unconnected !== undefined) log.note({ type: 'connection', process, kind })
    return {
      // The kill has come a moment earlier, with this operation still in the process.
      faultAt: operation => (sender.state === 'killed' ? CUT : this.rules.get(kind)?.(operation, sender)),
      note: event => log.note(event.type === 'call' ? { ...event, process, sinceMs } : { ...event, process, connection }),
      close: () => void this.#open.delete(own),
    }
  }

  cutAll(kind: DependencyKind, server?: string): void {
    for (const each of this.#open) if (each.kind === kind && each.server === server) each.cut()
  }
}
