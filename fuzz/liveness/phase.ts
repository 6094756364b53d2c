// The liveness phase of a seed, as in TigerBeetle's simulator. A majority is chosen, and may be slow. The other nodes are broken, and
// nothing heals before the verdict. Within the limit, 10 s plus 20 times (flush + round trip):
// - a controller is elected, and no other one after that;
// - each probe succeeds whose partitions have enough replicas in the majority, and it goes on succeeding;
// - no leader is elected that was neither in sync nor eligible.
// The phase ends when the controller has stayed for half of the limit, and these probes have done a whole operation under it.

import { type Env, sleep } from '../../src/env/env.ts'
import type { SeededRandom } from '../../src/env/virtual/random.ts'
import type { ImageChange, MetadataImage } from '../../src/metadata/image/image.ts'
import type { SimulatedCluster } from '../../src/products/simulation/cluster/cluster.ts'
import type { ClusterNode } from '../../src/products/simulation/cluster/node.ts'
import { createTopics } from '../administration.ts'
import type { Stage } from '../workloads.ts'
import { LastingFaults } from './lasting-faults.ts'
import type { LivenessPlan } from './liveness-plan.ts'
import { PROBED_TOPICS, type Probe, Probes } from './probes.ts'

const POLL_MS = 100
/** min.insync.replicas of the probed topics and of the internal ones. */
const MIN_IN_SYNC = 2

/** The active controller that all nodes of the majority follow, and the time since which they do. */
interface Reign {
  readonly epoch: number
  readonly sinceMs: number
}

export class LivenessPhase {
  /** Numbers of the probes that had to succeed, by kind. */
  readonly counts: Record<string, number> = {}
  readonly #cluster: SimulatedCluster
  readonly #plan: LivenessPlan
  readonly #stage: Stage
  readonly #env: Env
  readonly #random: SeededRandom
  readonly #probes: Probes
  readonly #limitMs: number
  /** The time at which the lasting faults ended: -Infinity before they begin, and Infinity while they last. */
  #healedMs = Number.NEGATIVE_INFINITY

  constructor(cluster: SimulatedCluster, plan: LivenessPlan, stage: Stage) {
    const slowMs = plan.flushMs.amount + plan.roundTripMs.amount
    this.#cluster = cluster
    this.#plan = plan
    this.#stage = stage
    this.#env = cluster.world.env('probes')
    this.#random = cluster.world.stream('majority')
    this.#limitMs = 10_000 + 20 * slowMs
    // A client that has asked a paused broker must give up in time to ask another one.
    this.#probes = new Probes(this.#env, { bootstrapServers: stage.bootstrapServers, requestTimeoutMs: 2500 + 5 * slowMs })
  }

  /** @see DemotionRulesOptions.healthyForMs */
  get healthyForMs(): number {
    return Math.max(0, this.#cluster.world.now - this.#healedMs)
  }

  /** Runs the probes from before the first fault until the end of the phase. */
  async probe(): Promise<void> {
    await createTopics(this.#env, { ...this.#stage, topics: PROBED_TOPICS })
    await this.#probes.run()
  }

  /** Settles when all nodes serve, and each probe has worked once. Replicas may still be out of sync. */
  async ready(): Promise<void> {
    const { all } = this.#probes
    const isReady = () => this.#cluster.nodes.every(isAwake(this.#cluster)) && all.length > 0 && all.every(({ last }) => last !== undefined)
    while (!isReady()) await sleep(this.#env.clock, POLL_MS)
  }

  /** Plays the phase, and heals the cluster. @throws if the majority does not make progress */
  async play(): Promise<void> {
    const { outages, slowBeforeMs } = this.#plan
    const faults = new LastingFaults(this.#cluster)
    const broken = this.#chooseBroken()
    const majority = this.#cluster.nodes.filter(node => !broken.includes(node))
    const slow = this.#random.pick(majority)
    this.#healedMs = Number.POSITIVE_INFINITY
    await this.#asWorld(() => faults.slowDown(this.#plan, slow))
    await sleep(this.#env.clock, slowBeforeMs)
    await this.#asWorld(() => broken.forEach((node, i) => void faults.break(node, outages[i]!)))
    const unclean: string[] = []
    majority[0]!.node!.subscribe({ applied: changes => void unclean.push(...changes.flatMap(uncleanElectionIn)) })
    const violation = (await this.#watch(majority)) ?? unclean[0]
    if (violation !== undefined) {
      const story = { broken: broken.map(({ id }, i) => ({ id, ...outages[i] })), ...this.#plan, outages: undefined, one: slow.id }
      throw new Error(`no liveness: ${violation}\n${JSON.stringify(story)}\n${partitionsText(newestImage(majority))}`)
    }
    await this.#asWorld(() => faults.end())
    this.#healedMs = this.#cluster.world.now
    this.#probes.stop()
  }

  /** As many voters as the quorum can do without, and fewer than half of the brokers that do not vote. */
  #chooseBroken(): ClusterNode[] {
    const shuffled = this.#cluster.nodes.map(node => ({ node, place: this.#random.fraction() })).sort((a, b) => a.place - b.place)
    const nodes = shuffled.map(({ node }) => node)
    const rank = ({ node }: ClusterNode) => (node!.quorum.isLeader ? (this.#plan.breaksController ? -1 : 1) : 0)
    const voters = nodes.filter(({ isFirstVoter }) => isFirstVoter).sort((a, b) => rank(a) - rank(b))
    const others = nodes.filter(({ isFirstVoter }) => !isFirstVoter)
    return [voters, others].flatMap(kind => kind.slice(0, Math.max(0, (kind.length - 1) >> 1)))
  }

  /** @returns the rule that was violated; undefined if all held */
  async #watch(majority: readonly ClusterNode[]): Promise<string | undefined> {
    const { clock } = this.#env
    const beganMs = clock.now()
    const limit = `${Math.round(this.#limitMs)} ms`
    let reign: Reign | undefined
    let leaderlessSinceMs: number | undefined
    for (; ; await sleep(clock, POLL_MS)) {
      const now = clock.now()
      const stopped = majority.find(({ serves }) => !serves)
      if (stopped !== undefined) return `${stopped.name} of the majority has stopped`
      const elected = newestEpoch(majority)
      // A follower that asks its leader again has none for a round trip.
      const isLeaderless = majority.every(({ node }) => node!.quorum.leaderId === -1)
      leaderlessSinceMs = isLeaderless ? (leaderlessSinceMs ?? now) : undefined
      if (leaderlessSinceMs !== undefined && now > leaderlessSinceMs + this.#plan.roundTripMs.amount) reign = undefined
      if (elected !== reign?.epoch) {
        if (now > beganMs + this.#limitMs) return `no controller was elected and stayed within ${limit}`
        reign = isFollowed(majority, elected) ? { epoch: elected, sinceMs: now } : undefined
      }
      const image = newestImage(majority)
      const due = this.#probes.all.filter(probe => isPossible(probe, image, majority))
      const late = due.find(({ last }) => now > Math.max(beganMs, last!.nextMs) + this.#limitMs)
      if (late !== undefined) return `${late.name} did not succeed within ${limit}`
      if (reign === undefined || now < reign.sinceMs + this.#limitMs / 2) continue
      if (due.some(({ last }) => last!.beganMs < reign!.sinceMs)) continue
      for (const { kind } of due) this.counts[`live ${kind}`] = (this.counts[`live ${kind}`] ?? 0) + 1
      return undefined
    }
  }

  /** Faults must begin in an event of the world itself. */
  #asWorld(act: () => void): Promise<void> {
    this.#cluster.world.schedule(0, 'fault', act)
    return sleep(this.#env.clock, 1)
  }
}

function isAwake({ world }: SimulatedCluster): (node: ClusterNode) => boolean {
  return ({ serves, host }) => serves && host.pausedUntil <= world.now
}

function newestEpoch(majority: readonly ClusterNode[]): number {
  return Math.max(...majority.map(({ node }) => node!.quorum.epoch))
}

/** True if the leader of this epoch has committed an entry, and all nodes of the majority have applied it. */
function isFollowed(majority: readonly ClusterNode[], epoch: number): boolean {
  return majority.every(({ node }) => node!.quorum.leaderId !== -1 && node!.image.epoch === epoch)
}

function newestImage(majority: readonly ClusterNode[]): MetadataImage {
  return majority.map(({ node }) => node!.image).reduce((newest, image) => (image.offset > newest.offset ? image : newest))
}

/** True if each partition of the probe has enough replicas in the majority, and one of them may lead. The others can catch up. */
function isPossible({ needs }: Probe, image: MetadataImage, majority: readonly ClusterNode[]): boolean {
  const inMajority = (ids: readonly number[]) => ids.filter(id => majority.some(node => node.id === id)).length
  return needs.every(({ topic, partition }) => {
    const { replicas, isr, elr } = image.topics.get(topic)!.partitions[partition]!
    return inMajority(replicas) >= Math.min(MIN_IN_SYNC, replicas.length) && inMajority([...isr, ...elr]) > 0
  })
}

function uncleanElectionIn(change: ImageChange): string[] {
  if (change.type !== 'partitionChanged' || change.previous === undefined) return []
  const { topic, partition, previous } = change
  // One change can take a follower in and let it replace a demoted leader. After an unclean election, only one replica is in sync.
  const fit = [-1, ...previous.isr, ...previous.elr, ...(partition.isr.length > 1 ? partition.isr : [])]
  return fit.includes(partition.leader) ? [] : [`${topic.name}-${partition.partition} elected ${partition.leader} uncleanly`]
}

function partitionsText({ topics }: MetadataImage): string {
  const lines = [...topics.values()].flatMap(({ name, partitions }) =>
    partitions.map(
      ({ partition, leader, isr, elr, replicas }) => `${name}-${partition}: leader ${leader}, isr ${isr}, elr ${elr} of ${replicas}`,
    ),
  )
  return lines.join('\n')
}
