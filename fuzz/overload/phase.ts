// The overload phase of a seed, and the invariant *Calm*: equal nodes without a fault have no demotion, fencing or election, as long as
// each gets to run within each heartbeat interval. The phase measures that with an event of its own in each process.
// Also beyond that bound, the cluster must settle within 60 s after the load ends. The nodes stay as slow until then.

import { sleep } from '../../src/env/env.ts'
import type { SimProcess } from '../../src/env/virtual/host.ts'
import { type ImageChange, isDemoted, type MetadataImage } from '../../src/metadata/image/image.ts'
import type { SimulatedCluster } from '../../src/products/simulation/cluster/cluster.ts'
import { createTopics } from '../administration.ts'
import type { MetadataRule } from '../cluster/metadata-feed.ts'
import { replicatedTopic } from '../liveness/probes.ts'
import type { Stage } from '../workloads.ts'
import type { OverloadPlan } from './overload-plan.ts'

/** The default of broker.heartbeat.interval.ms. */
const HEARTBEAT_MS = 400
const PULSE_MS = 50
const SETTLE_MS = 60_000
/** A cluster has settled when it is whole, and stays so without an upset for this long. */
const QUIET_MS = 3000
/** The producers write for this long before the first topic and after the last. */
const LOAD_MS = 2000

export class OverloadPhase implements MetadataRule {
  readonly counts: Record<string, number> = {}
  readonly #cluster: SimulatedCluster
  readonly #plan: OverloadPlan
  readonly #stage: Stage
  /** The time at which each node's process last got to run. Empty outside the phase. */
  readonly #ranMs = new Map<SimProcess, number>()
  #longestGapMs = 0
  #raftEpoch = 0
  /** The last sign that the cluster had not settled. */
  #unrest = { what: '', atMs: 0 }

  constructor(cluster: SimulatedCluster, plan: OverloadPlan, stage: Stage) {
    this.#cluster = cluster
    this.#plan = plan
    this.#stage = stage
  }

  /** Must begin with a whole cluster. @throws if the cluster does not settle */
  async play(pauseProducers: () => void): Promise<void> {
    const { world, nodes } = this.#cluster
    const { costs, topics, partitions, pauseMs } = this.#plan
    const env = world.env('admin')
    for (const { host, node } of nodes) {
      host.workCosts = costs
      node!.subscribe({ applied: changes => this.#charge(host.process, changes) })
      this.#pulse(host.process)
    }
    await sleep(env.clock, LOAD_MS)
    for (let i = 0; i < topics; i++) {
      await createTopics(env, { ...this.#stage, topics: [replicatedTopic(`many-${i}`, partitions)] })
      await sleep(env.clock, pauseMs)
    }
    await sleep(env.clock, LOAD_MS)
    pauseProducers()
    await this.#settle()
    this.counts[this.#isWithinBound() ? 'calm overloads' : 'overloads beyond the bound'] = 1
    for (const { host } of nodes) host.workCosts = undefined
    this.#ranMs.clear()
  }

  check(changes: readonly ImageChange[], { epoch }: MetadataImage): string | undefined {
    const upset = epoch > this.#raftEpoch ? 'a controller was elected' : changes.flatMap(change => upsetIn(change) ?? [])[0]
    this.#raftEpoch = epoch
    if (upset === undefined || this.#ranMs.size === 0) return undefined
    this.#unrest = { what: upset, atMs: this.#cluster.world.now }
    if (!this.#isWithinBound()) return undefined
    return `not calm: ${upset}, though no node has a fault, and each ran at least every ${Math.ceil(this.#longestGapMs)} ms`
  }

  async #settle(): Promise<void> {
    const { world } = this.#cluster
    const endedMs = world.now
    while (world.now < Math.max(endedMs, this.#unrest.atMs) + QUIET_MS) {
      await sleep(world.env('admin').clock, 2 * PULSE_MS)
      const what = this.#cluster.whatIsMissing() || this.#unopenedLogs()
      if (what !== '') this.#unrest = { what, atMs: world.now }
      if (this.#unrest.atMs > endedMs + SETTLE_MS) throw new Error(`not settled ${SETTLE_MS} ms after the load: ${this.#unrest.what}`)
    }
  }

  /** The metadata call a new replica in sync before its broker has opened it. */
  #unopenedLogs(): string {
    const late = this.#cluster.brokerNodes.find(({ id, node, broker }) => {
      const assigned = [...node!.image.topics.values()].flatMap(({ partitions }) =>
        partitions.filter(({ replicas }) => replicas.includes(id)),
      )
      return broker!.replicas.all().length < assigned.length
    })
    return late === undefined ? '' : `broker ${late.id} has not opened all its logs`
  }

  #charge(process: SimProcess, changes: readonly ImageChange[]): void {
    if (process.host.workCosts === undefined) return
    process.cpu.busyUntil = process.now + this.#plan.partitionMs * changes.filter(({ type }) => type === 'partitionChanged').length
  }

  #pulse(process: SimProcess): void {
    if (process.host.workCosts === undefined) return
    this.#measureGaps()
    this.#ranMs.set(process, process.now)
    process.later(PULSE_MS, 'pulse', () => this.#pulse(process))
  }

  #measureGaps(): void {
    for (const [{ now }, ranMs] of this.#ranMs) this.#longestGapMs = Math.max(this.#longestGapMs, now - ranMs)
  }

  #isWithinBound(): boolean {
    this.#measureGaps()
    return this.#longestGapMs <= HEARTBEAT_MS
  }
}

function upsetIn(change: ImageChange): string | undefined {
  if (change.type === 'brokerChanged') {
    if (isDemoted(change.broker)) return `broker ${change.brokerId} was demoted`
    return change.broker?.fenced === true ? `broker ${change.brokerId} was fenced` : undefined
  }
  if (change.type !== 'partitionChanged' || change.previous === undefined) return undefined
  const { partition, leader, replicas } = change.partition
  // A partition that was created before all brokers served returns to its preferred leader.
  return leader === change.previous.leader || leader === replicas[0] ? undefined : `${change.topic.name}-${partition} elected ${leader}`
}
