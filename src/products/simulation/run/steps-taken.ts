// Counts the steps that the programs of a run take. The run without faults shows where to aim, and the others when a trigger is due.

import { type Join, joinOf } from '../../chaos/aims/idle-member.ts'
import type { Exchange } from '../../chaos/aims/requests.ts'
import type { SeenStep, Step } from '../../chaos/aims/steps.ts'
import type { ProgramProfile, StepKind } from '../draw-plan.ts'
import type { StepTrigger } from '../faults.ts'
import type { ProgramCopy } from './programs.ts'

interface Tally {
  readonly program: string
  readonly step: Step
  readonly subject: string
  count: number
  /** For each time, the virtual milliseconds until the next step of the same copy. */
  readonly spansMs: number[]
}

export class StepsTaken {
  /** The first join of each host, by group. Later ones name the partitions that the host owns. */
  readonly joins = new Map<string, Map<string, Join>>()
  readonly #copies: ReadonlyMap<string, ProgramCopy>
  readonly #tallies = new Map<string, Tally>()
  /** The newest step of each host. */
  readonly #newest = new Map<string, { readonly tally: Tally; readonly atMs: number }>()

  constructor(copies: ReadonlyMap<string, ProgramCopy>) {
    this.#copies = copies
  }

  get programs(): ProgramProfile[] {
    const copies = [...this.#copies.values()]
    const teams = new Map(copies.map(({ program }) => this.#teamOf(program)).map(team => [team[0]!, team]))
    return [...teams].map(([name, team]) => {
      const own = copies.filter(({ program }) => team.includes(program))
      const joins = own.flatMap(copy => [...(this.joins.get(copy.name)?.values() ?? [])])
      const sessions = joins.flatMap(join => ('sessionTimeoutMs' in join ? [join.sessionTimeoutMs] : []))
      const sessionMs = sessions.length === 0 ? undefined : Math.max(...sessions)
      return { name, hosts: own.map(copy => copy.name), mayRestart: own[0]!.mayRestart, sessionMs, steps: this.#kindsOf(team) }
    })
  }

  /** Called for each request to a broker. */
  note(exchange: Exchange): void {
    const join = joinOf(exchange)
    if (join === undefined) return
    const joins = this.joins.get(exchange.sender) ?? new Map<string, Join>()
    if (!joins.has(join.groupId)) this.joins.set(exchange.sender, joins.set(join.groupId, join))
  }

  add(program: string, seen: SeenStep, atMs: number): void {
    const { step, sender } = seen
    const subject = kindOf(seen)
    const key = JSON.stringify([program, step, subject])
    const tally = this.#tallies.get(key) ?? { program, step, subject, count: 0, spansMs: [] }
    this.#tallies.set(key, tally)
    tally.count++
    const before = this.#newest.get(sender)
    before?.tally.spansMs.push(atMs - before.atMs)
    this.#newest.set(sender, { tally, atMs })
  }

  /** True if the step, which was just added, is the one of the trigger or a later one of its kind. */
  isDue({ program, step, subject, nth }: StepTrigger, seen: SeenStep): boolean {
    if (step !== seen.step || (subject !== undefined && subject !== kindOf(seen))) return false
    const team = subject === undefined ? [program] : this.#teamOf(program)
    if (!team.includes(this.#copies.get(seen.sender)!.program)) return false
    const tallies = this.#talliesOf(team).filter(each => each.step === step && (subject ?? each.subject) === each.subject)
    return tallies.reduce((sum, { count }) => sum + count, 0) >= nth
  }

  /** Programs in the same consumer groups count as one, because the seed decides which of them gets a partition. */
  #teamOf(program: string): string[] {
    const copies = [...this.#copies.values()]
    const roleOf = (name: string): string => {
      const own = copies.filter(copy => copy.program === name)
      const groups = new Set(own.flatMap(copy => [...(this.joins.get(copy.name)?.keys() ?? [])]))
      return JSON.stringify(groups.size === 0 ? name : [own[0]!.mayRestart, ...[...groups].sort()])
    }
    return [...new Set(copies.map(copy => copy.program))].filter(name => roleOf(name) === roleOf(program))
  }

  #talliesOf(team: readonly string[]): Tally[] {
    return [...this.#tallies.values()].filter(({ program }) => team.includes(program))
  }

  #kindsOf(team: readonly string[]): StepKind[] {
    const kinds = new Map<string, Tally[]>()
    for (const tally of this.#talliesOf(team)) {
      const key = `${tally.step}:${tally.subject}`
      kinds.set(key, [...(kinds.get(key) ?? []), tally])
    }
    return [...kinds.values()].map(tallies => {
      const { step, subject } = tallies[0]!
      const spansMs = tallies.flatMap(tally => tally.spansMs).sort((a, b) => a - b)
      return { step, subject, count: tallies.reduce((sum, { count }) => sum + count, 0), spanMs: spansMs[spansMs.length >> 1] ?? 0 }
    })
  }
}

/** Words with digits, such as offsets and the ids in paths, differ from step to step. */
function kindOf({ subject }: SeenStep): string {
  return subject.replace(/[\w-]+/g, word => (/\d/.test(word) ? '#' : word))
}
