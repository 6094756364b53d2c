// Simulates one node or four with tiered storage for one seed. Records leave the disks by local retention, or in every other seed by disk
// budgets. Meanwhile nodes are killed and cut off, partitions move to nodes that have none of their records, and the store is slow, away
// or faulty. No log may start later than an administrator has said, no directory may exceed its budget, and clients must find every
// record (clients.ts). In most seeds that part is short, and an operator then makes two slips (../operators/slips.ts).
import { Kafka } from '../../src/client/kafka.ts'
import { sleep } from '../../src/env/env.ts'
import { HEALTHY_STORE, type StoreFaults } from '../../src/env/virtual/objects.ts'
import type { SeededRandom } from '../../src/env/virtual/random.ts'
import { SimWorld } from '../../src/env/virtual/world.ts'
import { SimulatedCluster } from '../../src/products/simulation/cluster/cluster.ts'
import type { ClusterNode } from '../../src/products/simulation/cluster/node.ts'
import { nameOf, replicasOf } from '../budget/judge.ts'
import { drawControllers } from '../cluster/cluster-plan.ts'
import { refuseFalseAlarms } from '../operators/advice.ts'
import { Mounts } from '../operators/mounts.ts'
import { Operator } from '../operators/operator.ts'
import { SlipPlan } from '../operators/slips.ts'
import { BUSY_MAINTENANCE } from '../plan.ts'
import { resultOf, type SeedOptions, type SeedResult } from '../result.ts'
import {
  browse,
  deleteRecords,
  ORDERS,
  PAYMENTS,
  produce,
  readOrders,
  readPayments,
  type Scene,
  transact,
  unlessOfCluster,
} from './clients.ts'

const NODE_COUNTS = [1, 1, 4, 4, 4]
const INTERVAL_MS = 1000
const ADDRESS = 's3://bucket/tiered'
const RUN_MS = 30_000
const RUN_BEFORE_SLIPS_MS = 6000
/** The steps of an operator have limits of their own. */
const SLIPS_MS = 600_000
/** The clients write less while the operator works, which keeps a seed cheap. */
const SLOWNESS_IN_SLIPS = 10
/** After the last fault, all clients must finish and all records be read within this time. */
const HEAL_MS = 120_000
const CHECKED_EVERY = 16
const PROPERTIES = {
  ...BUSY_MAINTENANCE,
  'archive.address': ADDRESS,
  'archive.interval.ms': String(INTERVAL_MS),
  'remote.log.storage.system.enable': 'true',
  'message.max.bytes': '8192',
  'transaction.state.log.num.partitions': '2',
}
const REPLICATED = { 'offsets.topic.replication.factor': '3', 'min.insync.replicas': '2' }
const STORE_FAULTS: readonly Partial<StoreFaults>[] = [
  { refusalChance: 1 },
  { latencyMs: [100, 800] },
  { refusalChance: 0.1, lostResponseChance: 0.1, lateEffectChance: 0.05, halfWriteChance: 0.1, listingDelayMs: 5000 },
  {},
  {},
]

export async function simulateTiered(seed: number, options: SeedOptions = {}): Promise<SeedResult> {
  const world = new SimWorld(seed)
  world.trace.sink = options.trace
  options.onWorld?.(world)
  const slips = new SlipPlan(world, options.slip)
  const simulation = new TieredSimulation(world, { hasBudgets: seed % 2 === 0, slips })
  const maxMs = HEAL_MS + (slips.hasSlips ? SLIPS_MS : RUN_MS)
  const thrown = await world.run(() => simulation.run(), { maxMs }).catch((error: unknown) => error)
  world.afterEvent = undefined
  return resultOf(world, { thrown, hosts: [...simulation.nodes.map(({ name }) => name), 'operator'], counts: simulation.counts })
}

class TieredSimulation {
  readonly counts = {
    records: 0,
    'records read again': 0,
    'searches by time': 0,
    DeleteRecords: 0,
    'faults of nodes': 0,
    'faults of the store': 0,
    'separate controllers': 0,
    moves: 0,
    'followers that began at a local start': 0,
    'offsets that are only in the archive': 0,
  }
  readonly nodes: readonly ClusterNode[]
  readonly #world: SimWorld
  readonly #random: SeededRandom
  /** All brokers with their budget in bytes; Infinity: none. */
  readonly #budgets: ReadonlyMap<ClusterNode, number>
  readonly #scene: Scene
  readonly #slips: SlipPlan
  readonly #operator: Operator
  /** Nodes and the store have faults until this time. */
  readonly #troubledMs: number
  #isRunning = true
  readonly #failed: Promise<never>
  #fail!: (error: unknown) => void
  #eventCount = 0

  constructor(world: SimWorld, { hasBudgets, slips }: { readonly hasBudgets: boolean; readonly slips: SlipPlan }) {
    const random = (this.#random = world.stream('tiering'))
    this.#world = world
    this.#slips = slips
    this.#troubledMs = slips.hasSlips ? RUN_BEFORE_SLIPS_MS : RUN_MS
    this.#failed = new Promise((_, reject) => (this.#fail = reject))
    const nodes = random.pick(slips.nodeCounts(NODE_COUNTS))
    const retentionMs = random.pick([2000, 2000, 4000, 10_000])
    const mounts = new Mounts(ADDRESS, { isOneMachine: random.chance(0.5) })
    const controllers = (this.counts['separate controllers'] = nodes > 1 ? drawControllers(world.stream('layout')) : 0)
    const cluster = new SimulatedCluster(world, {
      nodes,
      controllers,
      voters: controllers > 0 ? 0 : Math.min(3, nodes),
      properties: { ...PROPERTIES, ...(nodes > 1 && REPLICATED), 'archive.retention.ms': String(retentionMs) },
      archive: mounts.opener(),
      fail: reason => this.#fail(new Error(reason)),
    })
    this.nodes = cluster.nodes
    this.#budgets = new Map(
      cluster.brokerNodes.map(node => {
        const bytes = hasBudgets ? random.integerBetween(800_000, 1_500_000) : Number.POSITIVE_INFINITY
        const limit = hasBudgets ? { 'disk.budget': String(bytes) } : { 'log.local.retention.bytes': String(random.pick([0, 30_000])) }
        node.configure({ ...limit, 'follower.fetch.last.tiered.offset.enable': String(random.chance(0.5)) })
        return [node, bytes]
      }),
    )
    const env = world.env('clients')
    this.#scene = {
      kafka: new Kafka(env, { bootstrapServers: cluster.brokers.join() }, () => () => {}),
      clock: env.clock,
      acked: new Map(),
      deletedBefore: new Map(),
      transactions: new Map(),
      counts: this.counts,
      slowness: 1,
      isRunning: () => this.#isRunning,
    }
    const { deletedBefore } = this.#scene
    const archive = { mounts, keyFile: undefined, intervalMs: INTERVAL_MS, retentionMs, isTiered: true }
    this.#operator = new Operator(world.env('operator'), '1', { ...archive, cluster, deletedBefore, counts: this.counts, fail: this.#fail })
  }

  run(): Promise<void> {
    return Promise.race([this.#failed, this.#play()])
  }

  async #play(): Promise<void> {
    const [world, scene] = [this.#world, this.#scene]
    world.afterEvent = () => this.#afterEvent()
    for (const node of this.nodes) node.start()
    await Promise.all(this.nodes.map(node => node.up()))
    const configs = { 'remote.storage.enable': true, 'retention.ms': -1, 'internal.segment.bytes': 16_384 }
    const replicationFactor = Math.min(3, this.#budgets.size)
    await scene.kafka.admin().createTopics([
      { name: 'orders', numPartitions: ORDERS.length, replicationFactor, configs },
      { name: PAYMENTS.topic, numPartitions: 1, replicationFactor, configs },
    ])
    const clients = Promise.all([
      produce(scene, world.stream('producer')),
      ...['a', 'b'].map(id => transact(scene, id, world.stream(id))),
      browse(scene, world.stream('browser')),
      deleteRecords(scene, world.stream('deletions')),
      sleep(scene.clock, this.#troubledMs / 2).then(() => readPayments(scene)),
    ])
    clients.catch(this.#fail)
    // A producer waits only a few seconds for its first metadata, however patient it is afterwards.
    while (scene.acked.size === 0) await sleep(scene.clock, 10)
    const troubles = Promise.all([this.#troubleNodes(), this.#troubleStore()])
    troubles.catch(this.#fail)
    await sleep(scene.clock, this.#troubledMs - world.now)
    scene.slowness = SLOWNESS_IN_SLIPS
    this.#isRunning = this.#slips.hasSlips
    await troubles
    if (this.#slips.hasSlips) await this.#slips.underLoad(this.#operator)
    this.#isRunning = false
    await clients
    await Promise.all(this.nodes.map(node => node.up()))
    await this.#readAll()
    await scene.kafka.close()
    if (this.#slips.hasSlips) return this.#slips.atEnd(this.#operator)
    await this.#operator.untilQuiet()
    await Promise.all(this.nodes.map(node => node.stop()))
  }

  async #troubleNodes(): Promise<void> {
    const [random, { clock, kafka }] = [this.#random, this.#scene]
    for (; this.#isTroubled; await this.#sleepInTroubles(random.integerBetween(1000, 4000))) {
      await refuseFalseAlarms(this.#operator, { isCalm: false })
      if (!this.nodes.every(node => node.serves)) continue
      const node = random.pick(this.nodes)
      const others = this.nodes.filter(other => other !== node)
      const fault = random.pick([
        'kill',
        'kill',
        'restart',
        ...(others.length === 0 ? [] : (['cut off'] as const)),
        ...(others.length > 0 && node.isBroker ? (['move', 'move'] as const) : []),
      ] as const)
      this.counts[fault === 'move' ? 'moves' : 'faults of nodes']++
      if (fault === 'kill')
        node.kill({ power: random.chance(0.5), silent: random.chance(0.3), downMs: random.integer(Math.min(7000, this.#troubledMs / 4)) })
      if (fault === 'restart') await node.restart(random.integer(2000))
      if (fault === 'move') {
        const move = { ...random.pick([...ORDERS, PAYMENTS]), replicas: others.filter(({ isBroker }) => isBroker).map(({ id }) => id) }
        await kafka.admin().alterPartitionReassignments([move]).catch(unlessOfCluster)
      }
      if (fault !== 'cut off') continue
      this.#world.network.partition(
        [node.name],
        others.map(({ name }) => name),
      )
      await sleep(clock, random.integer(5000))
      this.#world.network.healAll()
    }
  }

  async #troubleStore(): Promise<void> {
    const random = this.#world.stream('store')
    const store = this.#world.objects.store(ADDRESS)
    while (this.#isTroubled) {
      await this.#sleepInTroubles(random.integerBetween(2000, 6000))
      const faults = random.pick(STORE_FAULTS)
      if (Object.keys(faults).length > 0) this.counts['faults of the store']++
      store.faults = { ...HEALTHY_STORE, ...faults }
    }
    store.faults = HEALTHY_STORE
  }

  get #isTroubled(): boolean {
    return this.#world.now < this.#troubledMs
  }

  #sleepInTroubles(ms: number): Promise<void> {
    return sleep(this.#scene.clock, Math.max(0, Math.min(ms, this.#troubledMs - this.#world.now)))
  }

  async #readAll(): Promise<void> {
    const scene = this.#scene
    for (const target of ORDERS) {
      const name = nameOf(target)
      await readOrders(scene, target, { offset: scene.deletedBefore.get(name) ?? 0, endOffset: scene.acked.get(name) ?? 0 })
    }
    await readPayments(scene)
    for (const node of this.nodes) {
      this.counts['followers that began at a local start'] += node.host.lines.filter(line =>
        line.includes('after the remote records'),
      ).length
      for (const { log } of replicasOf(node).filter(({ isServing }) => isServing))
        this.counts['offsets that are only in the archive'] += log.localStartOffset - log.logStartOffset
    }
  }

  #afterEvent(): void {
    if (this.#eventCount++ % CHECKED_EVERY !== 0) return
    for (const [node, budgetBytes] of this.#budgets) {
      // A power cut may bring deleted segments back, until the node has started and deleted them again.
      const usedBytes = budgetBytes === Number.POSITIVE_INFINITY || node.node === undefined ? 0 : node.host.storage.tree.usedBytes()
      if (usedBytes > budgetBytes) this.#fail(new Error(`node ${node.id} holds ${usedBytes} bytes, and its budget is ${budgetBytes}`))
      for (const replica of replicasOf(node).filter(({ log }) => log.config.tiering !== undefined)) {
        const { logStartOffset } = replica.log
        if (logStartOffset > (this.#scene.deletedBefore.get(nameOf(replica)) ?? 0))
          this.#fail(new Error(`records are gone: ${nameOf(replica)} starts at ${logStartOffset} on node ${node.id}`))
      }
    }
  }
}
