// Causes the faults of a run: those of its plan, each at its moment, and those that the test asks for.

import type { SimulatedCluster } from '../cluster/cluster.ts'
import type { Profile } from '../draw-plan.ts'
import { type Fault, type PlannedFault, RECEIVER, SENDER, type Step } from '../faults.ts'
import type { ProgramCopy, Stage } from './programs.ts'
import { faultSentence, type SeenStep } from './story.ts'

const SLOW_LINK = { delayMs: 100, jitterMs: 300 }
const SLOW_DISK_FACTOR = 50
/** After a cut, TCP resends within this time. */
const RESEND_MS = 200
/** The fault that a step can carry out by closing the connection. */
const LOSSES: Partial<Record<Step, Fault['type']>> = {
  'before write': 'lostRequest',
  'before commit': 'lostRequest',
  'after write': 'lostAnswer',
  'after commit': 'lostAnswer',
}

/** The host on which the body of the test runs. */
export const TEST_HOST = 'test'

export class Injector {
  /** By host name. */
  readonly copies = new Map<string, ProgramCopy>()
  readonly #stage: Stage
  readonly #cluster: SimulatedCluster
  #planned: readonly PlannedFault[] = []
  /** How often each program has taken each step. */
  readonly #steps = new Map<string, Partial<Record<Step, number>>>()
  /** Lost requests and answers that wait for the next write or commit of their target. */
  readonly #losses: Required<Fault>[] = []
  /** Virtual time at which the last planned fault that has begun is over. */
  #plannedUntil = 0

  constructor(stage: Stage, cluster: SimulatedCluster) {
    this.#stage = stage
    this.#cluster = cluster
  }

  /** True if no planned fault is in force, and no program is between two processes. */
  get isCalm(): boolean {
    return this.#stage.world.now >= this.#plannedUntil && ![...this.copies.values()].some(({ isRestarting }) => isRestarting)
  }

  get profile(): Profile {
    const copies = [...this.copies.values()]
    const programs = [...new Map(copies.map(copy => [copy.program, copy])).values()].map(({ program: name, mayRestart }) => {
      const hosts = copies.filter(({ program }) => program === name).map(copy => copy.name)
      return { name, hosts, mayRestart, steps: { ...this.#steps.get(name) } }
    })
    return { durationMs: this.#stage.story.nowMs, brokers: this.#cluster.nodes.map(({ name }) => name), programs }
  }

  begin(planned: readonly PlannedFault[]): void {
    this.#planned = planned
    for (const fault of planned) if ('atMs' in fault.when) this.#strikeIn(fault.when.atMs, fault, undefined)
  }

  /** Called by a broker. @returns true if it must close the connection in place of going on */
  reached(seen: SeenStep): boolean {
    const program = this.copies.get(seen.sender)?.program
    if (program === undefined) return false
    const steps = this.#steps.get(program) ?? {}
    const nth = (steps[seen.step] ?? 0) + 1
    this.#steps.set(program, { ...steps, [seen.step]: nth })
    let isLost = false
    for (const fault of this.#planned) {
      const { when, type, target } = fault
      if (!('step' in when) || when.program !== program || when.step !== seen.step || when.nth !== nth) continue
      if (type === LOSSES[seen.step]) this.#losses.push({ ...fault, target: seen.sender })
      else this.#strikeIn(when.delayMs, fault, seen)
      // The process dies a moment earlier, with the request still in it, or without the answer.
      isLost ||= type === 'kill' && target === SENDER && when.delayMs === 0
    }
    return this.#takeLoss(seen) || isLost
  }

  /**
   * Must be called in an event of the world itself.
   * @returns false if the target is down, or its program is done
   */
  strike(fault: Required<Fault>, at?: SeenStep): boolean {
    const { type, target: host, ms } = fault
    const { world, story } = this.#stage
    const copy = this.copies.get(host)
    if (!(copy?.isAtWork ?? world.findHost(host)?.running)) return false
    if (type === 'lostRequest' || type === 'lostAnswer') return this.#losses.push(fault) > 0
    story.tell(faultSentence(fault, at), { isFault: true })
    const peers = [TEST_HOST, ...this.hosts].filter(name => name !== host)
    switch (type) {
      case 'kill':
        if (copy !== undefined) copy.kill(ms)
        else this.#cluster.apply({ type, host, power: false, silent: false, downMs: ms })
        break
      case 'stop':
        if (copy !== undefined) copy.stop(ms)
        else this.#cluster.apply({ type: 'restart', host, downMs: ms })
        break
      case 'pause':
        this.#cluster.apply({ type, host, ms })
        break
      case 'cut':
        this.#cluster.apply({ type, host, peers, ms, inward: true, outward: true, refusing: false, resendMs: RESEND_MS })
        break
      case 'slowLink':
        this.#cluster.apply({ type, host, peers, ms, ...SLOW_LINK })
        break
      case 'slowDisk':
        this.#cluster.apply({ type, host, ms, factor: SLOW_DISK_FACTOR })
        break
      case 'clockJump':
        this.#cluster.apply({ type, host, offsetMs: ms })
    }
    return true
  }

  /** The possible targets of faults. */
  get hosts(): string[] {
    return [...this.copies.keys(), ...this.#cluster.nodes.map(({ name }) => name)]
  }

  #strikeIn(delayMs: number, fault: PlannedFault, at: SeenStep | undefined): void {
    const { world } = this.#stage
    const target = (fault.target === SENDER ? at?.sender : fault.target === RECEIVER ? at?.receiver : undefined) ?? fault.target
    world.schedule(delayMs, 'fault', () => {
      if (!this.strike({ ...fault, target }, at)) return
      if (fault.type !== 'clockJump') this.#plannedUntil = Math.max(this.#plannedUntil, world.now + fault.ms)
    })
  }

  #takeLoss(seen: SeenStep): boolean {
    const index = this.#losses.findIndex(({ type, target }) => type === LOSSES[seen.step] && [seen.sender, seen.receiver].includes(target))
    if (index === -1) return false
    this.#stage.story.tell(faultSentence(this.#losses.splice(index, 1)[0]!, seen), { isFault: true })
    return true
  }
}
