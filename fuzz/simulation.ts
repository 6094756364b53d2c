// Simulates a cluster, or a single broker, for one seed: nodes with faults, clients that continue regardless,
// an end without faults in which everything must work again and all nodes must get all data, and a check of the history.

import { type Env, sleep } from '../src/env/env.ts'
import type { SimHost } from '../src/env/virtual/host.ts'
import type { SeededRandom } from '../src/env/virtual/random.ts'
import { SimWorld } from '../src/env/virtual/world.ts'
import { OTTLA_VERSION, type Release, THIS_RELEASE } from '../src/metadata/image/release.ts'
import type { Anomaly } from '../src/products/chaos/judge/anomalies.ts'
import { checkHistory } from '../src/products/chaos/judge/check-history.ts'
import { History, type HistoryEvent } from '../src/products/chaos/judge/history.ts'
import { SimulatedCluster } from '../src/products/simulation/cluster/cluster.ts'
import { BROKER, type ClusterNode, hostOf } from '../src/products/simulation/cluster/node.ts'
import { NEXT_LEVEL, NEXT_RELEASE, RELEASE_BEFORE } from '../src/products/testing/next-release.ts'
import { NONE } from '../src/protocol/errors.ts'
import { uuidFromBytes } from '../src/util/uuid.ts'
import { churn, createTopics, movePartitions, operate, turnDemotionOff } from './administration.ts'
import { restoreBackup } from './cluster/backups.ts'
import { damageDisk } from './cluster/bad-disks.ts'
import { ClusterTroubles } from './cluster/cluster-troubles.ts'
import { MissedRemovals, writeDeletions } from './cluster/deletions.ts'
import { DemotionRules } from './cluster/demotion-rules.ts'
import { ClusterInvariants } from './cluster/invariants.ts'
import { MetadataFeed } from './cluster/metadata-feed.ts'
import { leadsWith } from './cluster/partition-troubles.ts'
import { changeVoters, type QuorumWork, replaceDisks } from './cluster/quorum-operator.ts'
import { TrueIsr } from './cluster/true-isr.ts'
import { Damages } from './damage.ts'
import { DRAINING_PRODUCER, DrainingProducer, keepsAll } from './draining-producer.ts'
import { ClusterGroups, MEMBERS_HOST } from './groups/cluster-groups.ts'
import { Groups } from './groups/groups.ts'
import { readOffsets } from './groups/offset-reader.ts'
import { awaitGroups } from './groups/progress.ts'
import { LivenessPhase } from './liveness/phase.ts'
import { observe } from './observer.ts'
import { OverloadPhase } from './overload/phase.ts'
import { BUSY_MAINTENANCE, type Plan, type TopicPlan } from './plan.ts'
import type { SeedOptions } from './result.ts'
import { Transactions } from './transactions/transactions.ts'
import { type Calm, type Counts, consume, produce, readAll, readDamaged, type Stage } from './workloads.ts'

/** Faults end after this virtual time, even if the plan has more. */
const TROUBLE_MS = 60_000
/** Time limit after the last fault: all nodes must serve, all replicas be in sync, and all clients finish. */
const HEAL_MS = 60_000
/** The same for a single broker, whose disk may have much to recover. */
const HEAL_ALONE_MS = 180_000
const POLL_MS = 50
const TERM_POLL_MS = 1000
/** Moves end after a wait of this length for demotions. Logs grow by thousands of tiny segments meanwhile, so copies would take minutes. */
const MOVES_IN_TERM_MS = 60_000
/** Time after which a node has noticed half-open connections. Before that, a former leader may still answer readers, which is allowed. */
const NOTICED_MS = 3000
const CLIENT_HOSTS = ['producers', 'readers', 'observer', 'admin', MEMBERS_HOST]
/**
 * Pause between two sends when the last fault is long over. Continuing at full speed would take half of all events and show nothing new.
 */
const REST_MS = 100
/** Number of log lines of all nodes in the report of a failure. */
const LINES = 30

export interface SimulationResult {
  readonly seed: number
  readonly hash: string
  readonly virtualMs: number
  readonly eventCount: number
  /** Number of faults and of other operations by kind. */
  readonly troubles: Readonly<Record<string, number>>
  readonly counts: Counts
  readonly history: readonly HistoryEvent[]
  readonly anomalies: readonly Anomaly[]
  /** Errors that stopped the run, or that were thrown during it. */
  readonly failures: readonly string[]
  /** The last log lines of the nodes. */
  readonly lines: readonly string[]
}

export type SimulationOptions = Pick<SeedOptions, 'trace' | 'onWorld'>

/** @param plan  the plan of the seed, from a function such as `clusterPlanOf`, or a changed one */
export async function simulate(seed: number, plan: Plan, options: SimulationOptions = {}): Promise<SimulationResult> {
  const world = new SimWorld(seed, plan.world)
  world.trace.sink = options.trace
  options.onWorld?.(world)
  const simulation = new Simulation(world, plan)
  try {
    await world.run(() => simulation.run(), { maxMs: TROUBLE_MS + 6 * HEAL_ALONE_MS })
  } catch (error) {
    simulation.failures.push(error instanceof Error ? (error.stack ?? error.message) : String(error))
  }
  world.afterEvent = undefined
  for (const { host, error } of world.failures) simulation.failures.push(`${host}: ${error instanceof Error ? error.stack : error}`)
  const flushesFirst = (topic: string) => plan.topics.find(({ name }) => name === topic)?.flushesFirst ?? true
  const compacts = (topic: string) => plan.topics.some(({ name, compacts }) => name === topic && compacts)
  return {
    seed,
    hash: world.trace.hash,
    virtualMs: world.now,
    eventCount: world.eventCount,
    troubles: { ...simulation.troubles, ...countGroups(simulation.history), ...countOperations(simulation) },
    counts: simulation.counts,
    history: simulation.history.events,
    anomalies: [
      ...checkHistory(simulation.history.events, { flushesFirst, hasGaps: compacts, leadersDie: !plan.isAlone }),
      ...(simulation.transactions?.anomalies() ?? []),
    ],
    failures: simulation.failures,
    lines: simulation.nodes.flatMap(({ name, host }) => host.lines.slice(-LINES / simulation.nodes.length).map(line => `${name} ${line}`)),
  }
}

function countGroups({ events }: History): Record<string, number> {
  const kinds = { assignments: 'groupAssigned', 'group commits': 'groupCommit', 'offsets fetched': 'groupSaw' }
  const counts = Object.entries(kinds).map(([name, type]) => [name, events.filter(event => event.type === type).length] as const)
  return Object.fromEntries(counts.filter(([, count]) => count > 0))
}

function countOperations({
  operations,
  demotions,
  trueIsr,
  missedRemovals,
  transactions,
  liveness,
  overload,
}: Simulation): Record<string, number> {
  const counts = {
    ...operations,
    demotions: demotions.count,
    rejoins: trueIsr.rejoins,
    'missed removals': missedRemovals.count,
    ...transactions?.counts,
    ...liveness?.counts,
    ...overload?.counts,
  }
  return Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0))
}

class Simulation {
  readonly history = new History()
  readonly counts: Counts = { sent: 0, acked: 0, refused: 0, read: 0 }
  readonly failures: string[] = []
  /**
   * Counters for the summary:
   * moves that were started or cancelled, upgrades of the whole cluster, epochs that the draining producer raised, and so on.
   */
  readonly operations = {
    moves: 0,
    upgrades: 0,
    'voter changes': 0,
    'new disks': 0,
    drains: 0,
    backups: 0,
    'flipped bits': 0,
    'bad disks': 0,
  }
  readonly nodes: readonly ClusterNode[]
  readonly transactions: Transactions | undefined
  readonly liveness: LivenessPhase | undefined
  readonly overload: OverloadPhase | undefined
  readonly demotions: DemotionRules
  readonly trueIsr: TrueIsr
  readonly missedRemovals = new MissedRemovals()
  readonly #feed: MetadataFeed
  readonly #world: SimWorld
  readonly #cluster: SimulatedCluster
  readonly #plan: Plan
  readonly #random: SeededRandom
  readonly #stage: Stage
  readonly #invariants: ClusterInvariants
  readonly #damages: Damages
  readonly #troubles: ClusterTroubles
  /** A node that starts runs one of these releases. */
  #releases: readonly Release[]
  readonly #actors = new Map<string, Promise<void>>()
  #running = true
  #calm: Calm | undefined
  /** The time for which the run has waited for demotions to end. Producers write on meanwhile, so there is more to read back. */
  #termsMs = 0
  #stop!: (error: Error) => void
  readonly #stopped = new Promise<never>((_, reject) => {
    this.#stop = reject
  })

  constructor(world: SimWorld, plan: Plan) {
    this.#world = world
    this.#plan = plan
    this.#random = world.stream('simulation')
    this.#stopped.catch(() => {})
    const fail = (reason: string) => this.#fail(reason)
    const onPowerCut = () => this.history.add({ type: 'powerCut' })
    const releasing = world.stream('releases')
    this.#releases = [plan.upgrades ? releasing.pick([RELEASE_BEFORE, THIS_RELEASE]) : THIS_RELEASE]
    const release = () => releasing.pick(this.#releases)
    const votersChange = plan.quorum !== 'as it is'
    const properties = { ...BUSY_MAINTENANCE, 'broker.demotion.enable': 'true', ...plan.properties }
    const nameOf = (id: number) => (plan.isAlone ? BROKER : hostOf(id))
    const layout = { nodes: plan.nodes, voters: plan.voters, controllers: plan.controllers ?? 0 }
    this.#cluster = new SimulatedCluster(world, { ...layout, nameOf, votersChange, properties, release, fail, onPowerCut })
    this.nodes = this.#cluster.nodes
    this.#invariants = new ClusterInvariants(this.nodes, {
      ...plan,
      topics: [...plan.topics, ...this.#deletions].map(topic => ({ ...topic, keepsAll: keepsAll(topic) })),
    })
    const topics = plan.topics.map(({ name }) => name)
    this.#damages = new Damages(this.nodes[0]!, { history: this.history, topics, random: this.#random })
    const clients = [...CLIENT_HOSTS, ...(plan.transactions?.participants.map(({ name }) => name) ?? [])]
    this.#troubles = new ClusterTroubles(this.#cluster, { clients, plan, damages: this.#damages })
    // The overload phase has its own rule for demotions.
    const healthyForMs = (id: number) =>
      plan.overload ? 0 : Math.min(this.#troubles.healthyForMs(id), this.liveness?.healthyForMs(id) ?? Number.POSITIVE_INFINITY)
    this.demotions = new DemotionRules({ healthyForMs, fail })
    this.#stage = {
      bootstrapServers: this.#cluster.brokers.join(','),
      requestTimeoutMs: plan.requestTimeoutMs,
      history: this.history,
      topics: plan.topics,
      partitionCounts: new Map(plan.topics.map(({ name, partitions }) => [name, partitions])),
      ...(plan.isAlone ? {} : { topicIdOf: (name: string) => this.#invariants.newest?.topics.get(name)?.topicId }),
      leadsWith: (leadership, b) => leadsWith(this.nodes, leadership, b),
      damages: plan.damages,
      restMs: () => (!plan.isAlone && !plan.overload && this.#troubles.longOver ? REST_MS : 0),
      calm: () => this.#calm,
      running: () => this.#running,
      fail,
    }
    const degrade = (host: string, ms: number) => this.#troubles.limps(this.nodes.find(({ name }) => name === host)!.id, ms)
    this.transactions = plan.transactions && new Transactions(world, plan.transactions, { ...this.#stage, degrade })
    this.liveness = plan.liveness && new LivenessPhase(this.#cluster, plan.liveness, this.#stage)
    this.overload = plan.overload && new OverloadPhase(this.#cluster, plan.overload, this.#stage)
    this.trueIsr = new TrueIsr(this.#cluster)
    this.#feed = new MetadataFeed([this.demotions, this.trueIsr, ...(this.overload ? [this.overload] : [])], fail)
  }

  get #healMs(): number {
    return this.#plan.isAlone ? HEAL_ALONE_MS : HEAL_MS
  }

  get #deletions(): readonly TopicPlan[] {
    return this.#plan.deletions === undefined ? [] : [this.#plan.deletions]
  }

  get troubles(): Readonly<Record<string, number>> {
    return this.#troubles.counts
  }

  /** Runs the simulation. Rejects at the first failure. */
  async run(): Promise<void> {
    await Promise.race([this.#stopped, this.#play()])
  }

  async #play(): Promise<void> {
    const world = this.#world
    world.afterEvent = process => this.#afterEvent(process?.host)
    const admin = world.env('admin')
    if (this.#plan.prepared && this.nodes.length > 1) await this.#prepare()
    if (this.#plan.isAlone) {
      this.#troubles.begin()
      this.nodes[0]!.start()
    } else for (const node of this.nodes) world.schedule(this.#random.fraction() * 20, 'start', () => node.start())
    const topics = [...this.#stage.topics, ...this.#deletions]
    await this.#within(TROUBLE_MS + this.#healMs, createTopics(admin, { ...this.#stage, topics }), 'topics')
    if (this.#plan.upgrades) this.#releases = [...this.#releases, NEXT_RELEASE]
    for (const plan of this.#plan.producers) {
      this.#take(plan.name, produce(world.env('producers'), plan, this.#stage, this.counts, world.stream(plan.name)))
    }
    if (this.#plan.drainingProducer) {
      const producer = new DrainingProducer(world.env('producers'), this.#stage, this.counts, world.stream(DRAINING_PRODUCER))
      const acting = producer.run().then(() => void (this.operations.drains += producer.drains))
      this.#take(DRAINING_PRODUCER, acting)
    }
    for (const topic of this.#deletions)
      this.#take('deleter', writeDeletions(world.env('producers'), topic, this.#stage, world.stream('deleter')))
    if (this.#plan.offsetReaders) this.#readOffsets()
    for (let i = 0; i < this.#plan.consumers; i++) {
      this.#take(`reader-${i}`, consume(world.env('readers'), `reader-${i}`, this.#stage, this.counts))
    }
    if (this.#plan.isAlone) this.#observe()
    if (this.#plan.operates || this.#plan.damages) this.#take('operator', operate(admin, this.#plan, this.#stage, world.stream('operator')))
    const groups = new (this.#plan.isAlone ? Groups : ClusterGroups)(world, this.#plan.groups, this.#stage)
    const members = groups.start()
    if (groups instanceof Groups && members.size > 0) this.#take('a group without members', groups.commitAlone())
    for (const [name, acting] of members) acting.catch((error: Error) => this.#fail(`${name} gave up: ${error.stack ?? error.message}`))
    if (this.transactions !== undefined) await this.#within(TROUBLE_MS + this.#healMs, this.transactions.start(), 'topics of transactions')
    if (this.#plan.churn) this.#take('churn', churn(admin, this.#stage, world.stream('churn')))
    if (this.#plan.moves)
      this.#take(
        'mover',
        movePartitions(
          admin,
          {
            ...this.#stage,
            topics: [...topics, ...(this.transactions?.topics ?? [])],
            running: () => this.#running && this.#termsMs < MOVES_IN_TERM_MS,
          },
          {
            nodes: this.#plan.nodes,
            random: world.stream('moves'),
            began: () => void this.operations.moves++,
          },
        ),
      )
    if (this.#plan.quorum !== 'as it is') this.#take('quorum', this.#changeQuorum(admin))
    if (this.liveness !== undefined) this.#take('probes', this.liveness.probe())

    await this.#troublesOver(admin)
    if (this.#plan.isAlone) await this.#within(this.#healMs, this.#whole(admin), 'a broker that serves')
    this.#troubles.heal()
    if (this.#plan.troubles.some(({ trouble }) => trouble.type === 'disconnect' && trouble.way === 'half-open'))
      await sleep(admin.clock, NOTICED_MS)
    if (this.liveness !== undefined) {
      while (this.#troubles.isRolling) await sleep(admin.clock, POLL_MS)
      await this.#within(this.#healMs, this.liveness.ready(), 'all nodes to serve, and each probe to succeed once')
      await this.liveness.play()
    }
    if (this.overload !== undefined) {
      await this.#allInSync(admin)
      await this.overload.play(() => void (this.#calm = { writable: new Set() }))
      this.#calm = undefined
    }
    await (this.#plan.demotionsEnd === undefined ? this.#allInSync(admin) : this.#inSyncButDemoted(admin))
    if (this.#plan.backups) {
      await restoreBackup(admin, this.#stage, this.#workOn('backups'))
      await this.#allInSync(admin, ' after a backup was restored')
    }
    if (this.#plan.upgrades) await this.#within(this.#healMs, this.#upgrade(admin), 'the upgrade to the next release')
    const disks = this.#workOn('bad disks')
    for (let left = this.#plan.badDisks ?? 0; left > 0; left--) {
      await damageDisk(admin, this.#stage, disks)
      await this.#allInSync(admin, ' after a bad disk')
    }
    await sleep(admin.clock, 100 + this.#random.integer(400))
    this.#running = false
    await this.#within(this.#healMs, Promise.all(this.#actors.values()), () => `${[...this.#actors.keys()].join(', ')} to finish`)
    if (this.transactions !== undefined) await this.#within(this.#healMs, this.transactions.finish(), 'the transactions to end')
    await awaitGroups(world, groups.finish(), { ...this.#stage, groups: this.#plan.groups })
    await this.#within(this.#healMs, Promise.all(members.values()), 'members to leave')
    const read = this.#plan.damages ? readDamaged(admin, this.#stage) : readAll(admin, this.#stage)
    await this.#within(this.#healMs + this.#termsMs, read, 'reading everything back')
    this.failures.push(...this.#damages.judge(topic => this.#plan.topics.some(({ name, flushesFirst }) => name === topic && flushesFirst)))
    this.operations['flipped bits'] = this.#damages.flippedBits
    if (this.demotions.demoted.length > 0 && (this.#plan.demotionsEnd ?? 'term') !== 'term')
      await this.#within(this.#healMs, this.#endDemotions(admin), 'demotions to end before their term')
    await this.#allInSync(admin)
    this.#invariants.checkLogs()
    world.afterEvent = undefined
    await this.#within(2 * this.#healMs, Promise.all(this.nodes.map(node => node.stop())), 'clean closes')
  }

  async #prepare(): Promise<void> {
    const newId = () => uuidFromBytes(this.#random.bytes(16))
    const voters = this.nodes.filter(node => node.isFirstVoter).map(({ id: nodeId }) => ({ nodeId, directoryId: newId() }))
    const clusterId = newId()
    for (const node of this.nodes) await node.prepare({ clusterId, voters })
  }

  #observe(): void {
    const { history } = this
    const topics = this.#plan.topics.map(({ name }) => name)
    const observing = observe(this.#world.env('observer'), { broker: this.nodes[0]!, history, topics, running: () => this.#running })
    this.#take('observer', observing)
  }

  #readOffsets(): void {
    const options = {
      topic: this.#plan.topics[0]!.name,
      running: () => this.#running,
      newest: () => this.#invariants.newest,
      fail: (reason: string) => this.#fail(reason),
    }
    for (const node of this.#cluster.brokerNodes)
      this.#take(`offsets of ${node.name}`, readOffsets(this.#world.env('readers'), { ...options, node }))
  }

  #changeQuorum(admin: Env): Promise<void> {
    const [change, counted] =
      this.#plan.quorum === 'changes' ? ([changeVoters, 'voter changes'] as const) : ([replaceDisks, 'new disks'] as const)
    return change(admin, this.#stage, this.#workOn(counted))
  }

  #workOn(counted: keyof typeof this.operations): QuorumWork {
    return {
      nodes: this.nodes,
      random: this.#world.stream(counted === 'backups' || counted === 'bad disks' ? counted : 'quorum'),
      whatIsMissing: () => this.#cluster.whatIsMissing(),
      isHealed: () => this.#troubles.healed,
      keepCalm: calm => void (this.#calm = calm),
      done: () => void this.operations[counted]++,
    }
  }

  /** Registers a client or operator until it has finished. */
  #take(name: string, acting: Promise<void>): void {
    this.#actors.set(name, acting)
    acting.then(
      () => this.#actors.delete(name),
      (error: Error) => this.#fail(`${name} gave up: ${error.stack ?? error.message}`),
    )
  }

  #afterEvent(host: SimHost | undefined): void {
    try {
      this.#invariants.check(host)
    } catch (error) {
      this.#fail((error as Error).stack ?? String(error))
    }
    const { node, broker } = this.nodes.find(({ name }) => name === host?.name) ?? {}
    if (!this.#plan.isAlone && node !== undefined) {
      this.#feed.follow(node)
      this.demotions.afterEvent(broker)
      if (this.#plan.deletions !== undefined) this.missedRemovals.afterEvent(broker)
    }
    this.#troubles.afterEvent()
  }

  async #troublesOver(env: Env): Promise<void> {
    const until = env.clock.now() + TROUBLE_MS
    const notBefore = env.clock.now() + this.#plan.durationMs
    if (!this.#plan.isAlone) this.#troubles.begin()
    while ((!this.#troubles.over && env.clock.now() < until) || this.#troubles.isStalling) await sleep(env.clock, POLL_MS)
    if (env.clock.now() < notBefore) await sleep(env.clock, notBefore - env.clock.now())
  }

  /** Restarts the nodes that have an older release with the next one, then upgrades the formats. */
  async #upgrade(env: Env): Promise<void> {
    this.#releases = [NEXT_RELEASE]
    for (const node of this.nodes) {
      if (node.release !== NEXT_RELEASE) await node.restart(0)
      await this.#whole(env)
    }
    const featureUpdates = [{ feature: OTTLA_VERSION, maxVersionLevel: NEXT_LEVEL, allowDowngrade: false, upgradeType: 1 }]
    for (let asked = 0; ; asked++) {
      const { broker } = this.#cluster.brokerNodes[asked % this.#plan.nodes]!
      // A disk may fail once more, so that its node restarts.
      const answer = await broker?.controller
        .updateFeatures({ timeoutMs: HEAL_MS, featureUpdates, validateOnly: false })
        .catch(() => undefined)
      if (answer?.response.errorCode === NONE) break
      await sleep(env.clock, POLL_MS)
    }
    this.operations.upgrades++
  }

  async #endDemotions(env: Env): Promise<void> {
    if (this.#plan.demotionsEnd === 'setting') await turnDemotionOff(env, this.#stage)
    while (this.demotions.demoted.length > 0) {
      if (this.#plan.demotionsEnd === 'restart') await this.nodes.find(({ id }) => id === this.demotions.demoted[0])!.restart(0)
      await sleep(env.clock, POLL_MS)
      await this.#whole(env)
    }
  }

  /** Also waits until demotions have ended; `DemotionRules` limits that time. */
  async #allInSync(env: Env, when = ''): Promise<void> {
    await this.#inSyncButDemoted(env, when)
    while (this.demotions.demoted.length > 0) {
      const beganMs = env.clock.now()
      await sleep(env.clock, TERM_POLL_MS)
      await this.#inSyncButDemoted(env, when)
      this.#termsMs += env.clock.now() - beganMs
    }
  }

  #inSyncButDemoted(env: Env, when = ''): Promise<void> {
    const missing = () => `every replica to be in sync${when}: ${this.#cluster.whatIsMissing(this.demotions.demoted)}`
    return this.#within(this.#healMs, this.#whole(env), missing)
  }

  async #whole({ clock }: Env): Promise<void> {
    // Damaged partitions of a single broker may stay without a leader.
    if (this.#plan.isAlone) return this.nodes[0]!.up()
    while (this.#cluster.whatIsMissing(this.demotions.demoted) !== '') await sleep(clock, POLL_MS)
  }

  async #within<T>(ms: number, promise: Promise<T>, what: string | (() => string)): Promise<T> {
    let over = false
    this.#world.schedule(ms, 'deadline', () => {
      if (!over) this.#fail(`no progress: waited ${ms} ms of virtual time for ${typeof what === 'string' ? what : what()}`)
    })
    const value = await promise
    over = true
    return value
  }

  #fail(reason: string): void {
    this.#stop(new Error(reason))
  }
}
