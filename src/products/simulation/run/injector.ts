// Causes the faults of a run: those of its plan, each at its trigger, and those that the test asks for.

import { IDLE_HEARTBEAT_MS, visitGroup } from '../../chaos/aims/idle-member.ts'
import { type SeenStep, STEPS } from '../../chaos/aims/steps.ts'
import type { ClusterView } from '../../testing/fixtures/cluster-view.ts'
import type { SimulatedCluster } from '../cluster/cluster.ts'
import type { Profile } from '../draw-plan.ts'
import { type Fault, type FaultType, type PlannedFault, RECEIVER, SENDER } from '../faults.ts'
import { viewOf } from './kafka.ts'
import type { Network } from './network.ts'
import type { ProgramCopy, Stage } from './programs.ts'
import { type Disturbance, STATE_AFTER_MS } from './rest.ts'
import { StepsTaken } from './steps-taken.ts'
import { faultSentence } from './story.ts'

const SLOW_LINK = { delayMs: 100, jitterMs: 300 }
const SLOW_DISK_FACTOR = 50
/** After a cut, TCP resends within this time. */
const RESEND_MS = 200
const MOMENTARY: readonly Fault['type'][] = ['clockJump', 'lostRequest', 'lostAnswer']

/** The host on which the body of the test runs. */
export const TEST_HOST = 'test'

interface Cause {
  readonly fault: Required<Fault>
  /** False if the test has asked for it. */
  readonly isPlanned: boolean
}

interface Targets {
  readonly cluster: SimulatedCluster
  readonly network: Network
  readonly copies: Map<string, ProgramCopy>
}

export class Injector {
  /** By host name. */
  readonly copies: Map<string, ProgramCopy>
  /** The type of each of the plan's faults that has happened. */
  readonly happened: FaultType[] = []
  /** All faults that have begun, also those that the test has asked for. */
  readonly disturbances: Disturbance[] = []
  readonly steps: StepsTaken
  readonly #stage: Stage
  readonly #cluster: SimulatedCluster
  readonly #network: Network
  readonly #view: ClusterView
  /** The faults of the plan whose step has not come yet. */
  readonly #waiting = new Set<PlannedFault>()
  /** Lost requests and answers that wait for the next write or commit of their target. */
  readonly #losses: Cause[] = []
  /** Virtual time at which the last planned fault that has begun is over. */
  #plannedUntil = 0

  constructor(stage: Stage, { cluster, network, copies }: Targets) {
    this.copies = copies
    this.steps = new StepsTaken(copies)
    this.#network = network
    this.#stage = stage
    this.#cluster = cluster
    this.#view = viewOf(cluster)
  }

  /** True if no planned fault is in force, and no program is between two processes. */
  get isCalm(): boolean {
    return this.#stage.world.now >= this.#plannedUntil && ![...this.copies.values()].some(({ isRestarting }) => isRestarting)
  }

  /** Virtual time since the last fault was over, or became a state; negative before that, and Infinity before the first fault. */
  get sinceFaultMs(): number {
    return this.#stage.world.now - Math.max(...this.disturbances.map(({ since, lastsMs }) => since + Math.min(lastsMs, STATE_AFTER_MS)))
  }

  /** The lost requests and answers that still wait for a write or a commit. */
  get openLosses(): Required<Fault>[] {
    return this.#losses.map(({ fault }) => fault)
  }

  get profile(): Profile {
    const { programs } = this.steps
    return { durationMs: this.#stage.story.nowMs, brokers: this.#cluster.nodes.map(({ name }) => name), programs }
  }

  begin(planned: readonly PlannedFault[]): void {
    for (const fault of planned) {
      if ('atMs' in fault.when) this.#strikeIn(fault.when.atMs, fault, undefined)
      else this.#waiting.add(fault)
    }
  }

  /** Called by a broker or another server. @returns true if it must close the connection in place of going on */
  reached(seen: SeenStep): boolean {
    const program = this.copies.get(seen.sender)?.program
    if (program === undefined) return false
    this.steps.add(program, seen, this.#stage.story.nowMs)
    let isLost = false
    for (const fault of this.#waiting) {
      const { when, type, target } = fault
      if (!('step' in when) || !this.steps.isDue(when, seen)) continue
      this.#waiting.delete(fault)
      if (type === STEPS[seen.step].loss) this.#losses.push({ fault: { ...fault, target: seen.sender }, isPlanned: true })
      else this.#strikeIn(when.delayMs, fault, seen)
      // The process dies a moment earlier, with the request still in it, or without the answer.
      isLost ||= type === 'kill' && target === SENDER && when.delayMs === 0
    }
    return this.#takeLoss(seen) || isLost
  }

  /** Says why the fault cannot happen now; undefined if it can. */
  obstacle({ type, target }: Fault): string | undefined {
    const copy = this.copies.get(target)
    const node = this.#cluster.nodes.find(({ name }) => name === target)
    if (copy === undefined) return (type === 'stop' ? node?.serves : node?.host.running) ? undefined : `${target} is down`
    if (!copy.isAtWork) return `${target} ${copy.isRestarting ? 'is down' : 'has ended'}`
    if (type === 'stop' && copy.isRestarting) return `${target} is stopping`
    return type === 'rebalance' && !this.steps.joins.has(target) ? `${target} has joined no consumer group` : undefined
  }

  /** Must be called in an event of the world itself, when the fault has no obstacle. */
  strike(fault: Required<Fault>, { at, isPlanned }: { readonly at?: SeenStep | undefined; readonly isPlanned: boolean }): void {
    const { type, target: host, ms } = fault
    const { world, fail } = this.#stage
    const copy = this.copies.get(host)
    if (type === 'lostRequest' || type === 'lostAnswer') return void this.#losses.push({ fault, isPlanned })
    this.#record({ fault, isPlanned }, at)
    const peers = [TEST_HOST, ...this.hosts, ...this.#network.servers].filter(name => name !== host)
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
        // It must not shorten a pause that is in force: later timers would overtake those that wait for the end of that one.
        if (world.now + ms > world.host(host).pausedUntil) this.#cluster.apply({ type, host, ms })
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
        break
      case 'rebalance': {
        const until = world.now + ms
        const nextHeartbeat = () => new Promise<void>(resolve => world.schedule(IDLE_HEARTBEAT_MS, 'guest', resolve))
        const visit = { view: this.#view, name: `guest-${world.eventCount}`, isOver: () => world.now >= until, nextHeartbeat }
        for (const join of this.steps.joins.get(host)!.values()) visitGroup(visit, join).catch(fail)
      }
    }
  }

  /** The possible targets of faults. */
  get hosts(): string[] {
    return [...this.copies.keys(), ...this.#cluster.nodes.map(({ name }) => name)]
  }

  #strikeIn(delayMs: number, fault: PlannedFault, at: SeenStep | undefined): void {
    const { world } = this.#stage
    const target = (fault.target === SENDER ? at?.sender : fault.target === RECEIVER ? at?.receiver : undefined) ?? fault.target
    world.schedule(delayMs, 'fault', () => {
      if (this.obstacle({ ...fault, target }) !== undefined) return
      this.strike({ ...fault, target }, { at, isPlanned: true })
    })
  }

  #takeLoss(seen: SeenStep): boolean {
    const hosts = [seen.sender, seen.receiver]
    const index = this.#losses.findIndex(({ fault }) => fault.type === STEPS[seen.step].loss && hosts.includes(fault.target))
    if (index !== -1) this.#record(this.#losses.splice(index, 1)[0]!, seen)
    return index !== -1
  }

  #record({ fault, isPlanned }: Cause, at: SeenStep | undefined): void {
    const { world, story } = this.#stage
    const lastsMs = MOMENTARY.includes(fault.type) ? 0 : fault.ms
    const text = faultSentence(fault, at)
    story.tell(text, { isFault: true })
    const { type, target } = fault
    const isProgram = this.copies.has(target)
    story.noteFault(fault, { text, lastsMs, isProgram })
    this.disturbances.push({ type, target, isOfProgram: isProgram, process: world.host(target).process, since: world.now, lastsMs })
    if (!isPlanned) return
    this.#plannedUntil = Math.max(this.#plannedUntil, world.now + lastsMs)
    this.happened.push(fault.type)
  }
}
