// Carries out the faults of a plan, each at its moment, and ends them all.

import type { SimProcess } from '../../src/env/sim/host.ts'
import type { SeededRandom } from '../../src/env/sim/random.ts'
import type { SimWorld } from '../../src/env/sim/world.ts'
import type { Damages } from '../damage.ts'
import type { Aim, Parted, Plan, Trouble } from '../plan.ts'
import type { ClusterNode } from './cluster-node.ts'
import { strikePartition } from './partition-troubles.ts'

/** Number of events after the last fault during which the load continues unchanged. */
const AFTERMATH_EVENTS = 1000

export interface TroublesOptions {
  readonly nodes: readonly ClusterNode[]
  /** Host names of all clients. */
  readonly clients: readonly string[]
  readonly plan: Pick<Plan, 'isAlone' | 'troubles'>
  /** Damages the disk of a single broker. */
  readonly damages: Damages
}

export class ClusterTroubles {
  readonly counts: Record<string, number> = {}
  readonly #world: SimWorld
  readonly #o: TroublesOptions
  readonly #nodes: readonly ClusterNode[]
  readonly #plan: Plan['troubles']
  readonly #random: SeededRandom
  #next: number | undefined
  /** The last fault: the number of events until then, and the process of a single broker. */
  #last: { readonly eventCount: number; readonly process?: SimProcess } = { eventCount: 0 }
  #rolling = false
  #healed = false

  constructor(world: SimWorld, o: TroublesOptions) {
    this.#world = world
    this.#o = o
    this.#nodes = o.nodes
    this.#plan = o.plan.troubles
    this.#random = world.stream('troubles')
  }

  begin(): void {
    this.#next = 0
    this.#last = { eventCount: this.#o.plan.isAlone ? 0 : this.#world.eventCount }
  }

  get over(): boolean {
    return this.#next !== undefined && this.#next >= this.#plan.length
  }

  get healed(): boolean {
    return this.#healed
  }

  /** True if there are no more faults, and the last one was a while ago. */
  get longOver(): boolean {
    return (this.#healed || this.over) && this.#world.eventCount - this.#last.eventCount > AFTERMATH_EVENTS
  }

  afterEvent(): void {
    if (this.#next === undefined) return
    const next = this.#plan[this.#next]
    if (next === undefined) return
    if (this.#o.plan.isAlone) {
      const { process } = this.#nodes[0]!.host
      const { eventCount } = process
      if (!process.alive || eventCount - (this.#last.process === process ? this.#last.eventCount : 0) < next.afterEvents) return
      this.#last = { eventCount, process }
    } else {
      if (this.#world.eventCount - this.#last.eventCount < next.afterEvents) return
      this.#last = { eventCount: this.#world.eventCount }
    }
    this.#next++
    if (this.#o.plan.isAlone) this.#o.damages.rememberIndex()
    this.#do(next.trouble)
  }

  /** Ends all faults: cut, slow and stopped nodes work again, and no new fault follows. */
  heal(): void {
    this.#next = undefined
    this.#healed = true
    this.#world.network.healAll()
    for (const node of this.#nodes) {
      node.healDisk()
      node.host.wallOffsetMs = 0
    }
  }

  #do(trouble: Trouble): void {
    this.counts[trouble.type] = (this.counts[trouble.type] ?? 0) + 1
    const victim = 'aim' in trouble ? this.#victim(trouble.aim) : this.#nodes[0]!
    this.#world.trace.sink?.(`${this.#world.now.toFixed(3)} world ${victim.name} ${JSON.stringify(trouble)}`)
    this.#world.trace.number(victim.id)
    const { host } = victim
    switch (trouble.type) {
      case 'kill':
        victim.kill(trouble)
        break
      case 'blackout':
        for (const node of this.#nodes) node.kill({ power: true, silent: false, downMs: trouble.downMs * this.#random.fraction() })
        break
      case 'restart':
        void victim.restart(trouble.downMs)
        break
      case 'roll':
        void this.#roll()
        break
      case 'pause':
        host.pausedUntil = this.#world.now + trouble.ms
        break
      case 'sleep':
        host.suspend(trouble.ms)
        break
      case 'endedLease':
      case 'pausedFollowers':
      case 'awayAndBack':
        strikePartition({ world: this.#world, nodes: this.#nodes, isHealed: () => this.#healed }, trouble)
        break
      case 'cut':
        this.#cut(victim, trouble)
        break
      case 'disconnect':
        this.#disconnect(victim, trouble.way)
        break
      case 'slowLink':
        this.#slow(victim, trouble)
        break
      case 'slowDisk':
        host.diskSlowness = trouble.factor
        this.#world.schedule(trouble.ms, 'heal', () => {
          host.diskSlowness = 1
        })
        break
      case 'refusedBatches':
        victim.refuseBatches(trouble)
        break
      case 'brokenDisk':
        victim.breakDisk(trouble)
        break
      case 'crowdedDisk':
        victim.crowdDisk(trouble.ms)
        break
      case 'fullDisk':
        host.storage.failNext({ operation: 'write', path: '.log', code: 'ENOSPC', count: trouble.writes })
        break
      case 'clockJump':
        host.wallOffsetMs = trouble.offsetMs
        break
      case 'flippedBits':
      case 'lostIndex':
      case 'oldIndex':
        this.#o.damages.begin(trouble)
    }
  }

  #victim(aim: Aim): ClusterNode {
    const running = this.#nodes.filter(({ host }) => host.running)
    const anybody = this.#random.pick(running.length > 0 ? running : this.#nodes)
    switch (aim) {
      case 'controller':
        return this.#nodes.find(({ node }) => node?.quorum.isLeader === true) ?? anybody
      case 'leader':
        return this.#nodes.find(node => leads(node)) ?? anybody
      case 'starting':
        return this.#nodes.find(({ starting }) => starting) ?? anybody
      case 'any':
        return anybody
    }
  }

  #others(victim: ClusterNode, from: Parted): string[] {
    const nodes = this.#nodes.filter(node => node !== victim).map(({ name }) => name)
    return from === 'nodes' ? nodes : from === 'clients' ? [...this.#o.clients] : [...nodes, ...this.#o.clients]
  }

  #cut(victim: ClusterNode, trouble: Trouble & { type: 'cut' }): void {
    const { network } = this.#world
    const name = victim.name
    const links: [string, string][] = []
    for (const other of this.#others(victim, trouble.from)) {
      if (trouble.inward) links.push([other, name])
      if (trouble.outward) links.push([name, other])
    }
    for (const [from, to] of links) network.cut(from, to, trouble.refusing ? 'refusing' : 'silent')
    this.#world.schedule(trouble.ms, 'heal', () => {
      for (const [from, to] of links) network.heal(from, to, { resendMs: trouble.resendMs })
    })
  }

  #disconnect(victim: ClusterNode, way: 'reset' | 'forget' | 'half-open'): void {
    const { network } = this.#world
    for (const other of this.#others(victim, 'nodes')) {
      if (way === 'reset') network.reset(victim.name, other)
      else network.forget(victim.name, other, { resets: way === 'forget' })
    }
  }

  #slow(victim: ClusterNode, { delayMs, jitterMs, ms }: Trouble & { type: 'slowLink' }): void {
    const { network } = this.#world
    const name = victim.name
    const others = this.#others(victim, 'nodes')
    for (const other of others) {
      network.slow(name, other, { delayMs, jitterMs })
      network.slow(other, name, { delayMs, jitterMs })
    }
    this.#world.schedule(ms, 'heal', () => {
      for (const other of others) {
        network.slow(name, other, undefined)
        network.slow(other, name, undefined)
      }
    })
  }

  /** Restarts all nodes in order, each when the previous one serves again. */
  async #roll(): Promise<void> {
    if (this.#rolling) return
    this.#rolling = true
    for (const node of this.#nodes) {
      await node.restart(this.#random.fraction() * 100)
      await this.#serving(node)
    }
    this.#rolling = false
  }

  #serving(node: ClusterNode): Promise<void> {
    return new Promise(resolve => {
      const look = () => {
        if (node.serves || this.#next === undefined) resolve()
        else this.#world.schedule(20, 'look', look)
      }
      look()
    })
  }
}

function leads({ node }: ClusterNode): boolean {
  for (const { leader, topic } of node?.broker.replicas.all() ?? []) if (leader !== undefined && topic === 'topic-0') return true
  return false
}
