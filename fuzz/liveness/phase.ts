// The liveness phase of a seed, as in TigerBeetle's simulator. A majority is chosen, and may be slow. The other nodes are broken, and
// nothing heals before the verdict. Within the limit (`limitMsOf`):
// - a controller is elected, and no other one after that;
// - each probe succeeds whose partitions could commit under a leader from the ISR or the ELR, and it goes on succeeding;
// - no leader is elected that was neither in sync nor eligible, and no leader without a fault is replaced.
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
import { chooseVictims, type Victim } from './victims.ts'

const POLL_MS = 100
/** With two or more broken nodes, clients may wait this much longer. Only a single fault must heal within seconds. */
const SEVERAL_FAULTS_MS = 60_000
/** An election takes about this many flushes in a row. No leader or ISR changes before it has ended. */
const ELECTION_FLUSHES = 10
/** min.insync.replicas of the probed topics and of the internal ones. */
const MIN_IN_SYNC = 2
/** A record of this size does not pass a link that drops large packets. */
const LARGE_VALUE_BYTES = 2000

/** The active controller that all nodes of the majority follow, and the time since which they do. */
interface Reign {
  readonly epoch: number
  readonly leaderId: number
  readonly sinceMs: number
}

export class LivenessPhase {
  /** Numbers of the probes that had to succeed, and of the outages, by kind. */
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
  #victims: readonly Victim[] = []

  constructor(cluster: SimulatedCluster, plan: LivenessPlan, stage: Stage) {
    const slowMs = plan.flushMs.amount + plan.roundTripMs.amount
    this.#cluster = cluster
    this.#plan = plan
    this.#stage = stage
    this.#env = cluster.world.env('probes')
    this.#random = cluster.world.stream('majority')
    this.#limitMs = limitMsOf(plan)
    const valueBytes = plan.outages.some(({ type }) => type === 'black hole') ? LARGE_VALUE_BYTES : 1
    // A client that has asked a paused broker must give up in time to ask another one.
    this.#probes = new Probes(this.#env, { valueBytes, bootstrapServers: stage.bootstrapServers, requestTimeoutMs: 2500 + 5 * slowMs })
  }

  /** @see DemotionRulesOptions.healthyForMs */
  healthyForMs(nodeId: number): number {
    return this.#isSpared(nodeId) ? Number.POSITIVE_INFINITY : Math.max(0, this.#cluster.world.now - this.#healedMs)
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
    const { slowBeforeMs } = this.#plan
    const faults = new LastingFaults(this.#cluster)
    this.#victims = chooseVictims(this.#cluster, this.#plan, this.#random)
    const majority = this.#cluster.nodes.filter(node => !this.#victims.some(victim => victim.node === node))
    const slow = this.#random.pick(majority)
    this.#healedMs = Number.POSITIVE_INFINITY
    await this.#asWorld(() => faults.slowDown(this.#plan, slow))
    await sleep(this.#env.clock, slowBeforeMs)
    await this.#asWorld(() => this.#victims.forEach(victim => void faults.break(victim)))
    const wrongMoves: string[] = []
    majority[0]!.node!.subscribe({
      applied: (changes, image) => void wrongMoves.push(...changes.flatMap(uncleanElectionIn), ...this.#needlessMovesIn(changes, image)),
    })
    const violation = (await this.#watch(majority)) ?? wrongMoves[0]
    if (violation !== undefined) {
      const broken = this.#victims.map(({ node, outage, peers }) => ({
        id: node.id,
        ...outage,
        peers: outage.from && peers.map(({ id }) => id),
      }))
      const story = { broken, ...this.#plan, outages: undefined, one: slow.id }
      throw new Error(`no liveness: ${violation}\n${JSON.stringify(story)}\n${partitionsText(newestImage(majority))}`)
    }
    for (const { outage } of this.#victims) this.#count(`lasting ${outage.type}`)
    await this.#asWorld(() => faults.end())
    this.#healedMs = this.#cluster.world.now
    this.#probes.stop()
  }

  /** @returns the rule that was violated; undefined if all held */
  async #watch(majority: readonly ClusterNode[]): Promise<string | undefined> {
    const { clock } = this.#env
    const beganMs = clock.now()
    const limit = `${Math.round(this.#limitMs)} ms`
    const { stalls, breaksController, flushMs } = this.#plan
    const slowElectionMs = breaksController ? ELECTION_FLUSHES * flushMs.amount : 0
    const probeLimitMs = this.#limitMs + slowElectionMs + (this.#victims.length > 1 ? SEVERAL_FAULTS_MS : 0)
    /** A stall may hit a controller only at a later write. So each stalled node may resign once at any time. */
    const mayResign = new Set(stalls === undefined ? [] : this.#victims.map(({ node }) => node.id))
    const excusedMs = new Map<Probe, number>()
    let electionMs = beganMs
    let reign: Reign | undefined
    let leaderlessSinceMs: number | undefined
    for (; ; await sleep(clock, POLL_MS)) {
      const now = clock.now()
      const stopped = majority.find(({ serves }) => !serves)
      if (stopped !== undefined) return `${stopped.name} of the majority has stopped`
      const elected = newestEpoch(majority)
      const lost = lostByController(this.#cluster.nodes, this.#victims)
      const reached = majority.filter(node => !lost.includes(node))
      // A follower that asks its leader again has none for a round trip.
      const isLeaderless = majority.every(({ node }) => node!.quorum.leaderId === -1)
      leaderlessSinceMs = isLeaderless ? (leaderlessSinceMs ?? now) : undefined
      if (reign !== undefined && (isLeaderless || elected !== reign.epoch) && mayResign.delete(reign.leaderId)) electionMs = now
      if (leaderlessSinceMs !== undefined && now > leaderlessSinceMs + this.#plan.roundTripMs.amount) reign = undefined
      if (elected !== reign?.epoch) {
        if (now > electionMs + this.#limitMs) return `no controller was elected and stayed within ${limit}`
        reign = isFollowed(reached, elected) ? { epoch: elected, leaderId: reached[0]!.node!.quorum.leaderId, sinceMs: now } : undefined
      }
      const image = newestImage(majority)
      const needsLost = (probe: Probe) => lost.length > 0 && !isPossible(probe, image, this.#victims, lost)
      for (const probe of this.#probes.all) if (needsLost(probe)) excusedMs.set(probe, now)
      const due = this.#probes.all.filter(probe => excusedMs.get(probe) !== now && isPossible(probe, image, this.#victims))
      const late = due.find(probe => now > Math.max(excusedMs.get(probe) ?? beganMs, probe.last!.nextMs) + probeLimitMs)
      if (late !== undefined) return `${late.name} did not succeed within ${Math.round(probeLimitMs)} ms`
      if (reign === undefined || now < reign.sinceMs + this.#limitMs / 2) continue
      const fromMs = Math.max(reign.sinceMs, beganMs + (stalls?.leastMs ?? 0))
      if (now < fromMs || due.some(({ last }) => last!.beganMs < fromMs)) continue
      for (const { kind } of due) this.#count(`live ${kind}`)
      return undefined
    }
  }

  /** True if no fault of this phase hits the node. */
  #isSpared(nodeId: number): boolean {
    const { flushMs, roundTripMs, loss } = this.#plan
    // If only some links of a node fail, either end may be blamed.
    const suspects = this.#victims.flatMap(({ node, outage, peers }) => (outage.from === undefined ? [node] : [node, ...peers]))
    return flushMs.amount + roundTripMs.amount + loss.amount === 0 && !suspects.some(({ id }) => id === nodeId)
  }

  /** A leader that is replaced because it cannot commit leaves the ISR. So does one that a controller with bad links has fenced. */
  #needlessMovesIn(changes: readonly ImageChange[], { brokers }: MetadataImage): string[] {
    return changes.flatMap(change => {
      if (change.type !== 'partitionChanged' || change.previous === undefined) return []
      const { topic, partition } = change
      const { leader } = change.previous
      if (partition.isr.includes(leader) || !this.#isSpared(leader) || brokers.get(leader)?.fenced !== false) return []
      if (changes.some(other => other.type === 'brokerChanged' && other.brokerId === leader)) return []
      // It cannot commit if all followers have faults. One that only receives no large packets can, because a leader sends the records.
      const canCommit = partition.replicas.filter(id => this.#isSpared(id)).length >= MIN_IN_SYNC
      if (!canCommit && this.#victims.some(({ node, outage }) => node.id === partition.leader && outage.type === 'black hole')) return []
      return [`broker ${leader} has no fault, and was replaced as the leader of ${topic.name}-${partition.partition}`]
    })
  }

  #count(name: string): void {
    this.counts[name] = (this.counts[name] ?? 0) + 1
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

/** The time for an election and for a probe. Each outage of a plan with stalls adds the time in which a leader is to be replaced. */
function limitMsOf({ stalls, outages, flushMs, roundTripMs }: LivenessPlan): number {
  const leastMs = stalls === undefined ? 10_000 : outages.reduce((sum, { type }) => sum + (type === 'black hole' ? 10_000 : 5000), 5000)
  return leastMs + 20 * (flushMs.amount + roundTripMs.amount)
}

/** True if each partition of the probe has an eligible replica that could commit with one follower. That follower can catch up. */
function isPossible({ needs }: Probe, image: MetadataImage, victims: readonly Victim[], lost: readonly ClusterNode[] = []): boolean {
  // A broker that has lost only its links to brokers that do not vote is as good as any other.
  const works = (id: number) =>
    !lost.some(node => node.id === id) &&
    victims.every(({ node, outage, peers }) => node.id !== id || (outage.from !== undefined && !peers.some(peer => peer.isFirstVoter)))
  return needs.every(({ topic, partition }) => {
    const { replicas, isr, elr } = image.topics.get(topic)!.partitions[partition]!
    const reachedBy = (leader: number) => replicas.filter(id => works(id) && !isLinkBroken(victims, [leader, id]))
    return [...isr, ...elr].some(id => works(id) && reachedBy(id).length >= Math.min(MIN_IN_SYNC, replicas.length))
  })
}

/**
 * The brokers that an active controller cannot reach while it reaches a majority of the voters. They count as down, as in Kafka, unless
 * the controller must resign for them (src/metadata/controller/leadership/reach.ts).
 */
function lostByController(nodes: readonly ClusterNode[], victims: readonly Victim[]): ClusterNode[] {
  const own = victims.filter(({ node, outage }) => outage.from !== undefined && node.node?.quorum.isLeader === true)
  const lost = own.flatMap(({ peers }) => peers)
  const voters = nodes.filter(({ isFirstVoter }) => isFirstVoter)
  if (new Set(lost).size > 1 && voters.length > 1 && victims.every(({ node }) => node === own[0]!.node)) return []
  return 2 * voters.filter(voter => lost.includes(voter)).length < voters.length ? lost : []
}

function isLinkBroken(victims: readonly Victim[], ends: readonly number[]): boolean {
  return victims.some(({ node, peers }) => ends.includes(node.id) && peers.some(({ id }) => ends.includes(id)))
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
