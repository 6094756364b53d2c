// Simulates three nodes with disk budgets of different size for one seed: a load of several times the budgets, groups that come, go and
// reset, DeleteRecords, and a topic that nobody reads. Two of three seeds have faults: nodes are killed and cut off, and leaders die in the
// moment in which they have moved the start of a log. A third of the seeds have separate controllers. judge.ts has the guarantees.
import { Kafka } from '../../src/client/kafka.ts'
import { sleep } from '../../src/env/env.ts'
import type { SeededRandom } from '../../src/env/virtual/random.ts'
import { SimWorld } from '../../src/env/virtual/world.ts'
import { SimulatedCluster } from '../../src/products/simulation/cluster/cluster.ts'
import { CLIENT_PORT, type ClusterNode, hostOf } from '../../src/products/simulation/cluster/node.ts'
import { drawControllers } from '../cluster/cluster-plan.ts'
import { BUSY_MAINTENANCE } from '../plan.ts'
import { resultOf, type SeedOptions, type SeedResult } from '../result.ts'
import { commit, deleteRecords, produce, READER, readAll, type Scene, wander } from './clients.ts'
import { BudgetJudge, nameOf, replicasOf } from './judge.ts'

const IDS = [1, 2, 3]
const RUN_MS = 30_000
/** After the last fault, all clients must finish and all replicas be equal within this time. */
const HEAL_MS = 90_000
const POLL_MS = 50
const PROPERTIES = { 'message.max.bytes': '8192', 'offsets.topic.replication.factor': '3', 'min.insync.replicas': '2' }
const TOPICS = [
  { name: 'orders', numPartitions: 2, replicationFactor: 3 },
  { name: 'events', numPartitions: 1, replicationFactor: 3 },
]

export async function simulateBudget(seed: number, o: SeedOptions = {}): Promise<SeedResult> {
  const world = new SimWorld(seed)
  world.trace.sink = o.trace
  o.onWorld?.(world)
  const simulation = new BudgetSimulation(world, { hasFaults: seed % 3 !== 0 })
  const thrown = await world.run(() => simulation.run(), { maxMs: RUN_MS + HEAL_MS }).catch((error: unknown) => error)
  world.afterEvent = undefined
  return resultOf(world, { thrown, hosts: simulation.nodes.map(({ name }) => name), counts: simulation.counts })
}

class BudgetSimulation {
  readonly counts = {
    records: 0,
    resets: 0,
    'groups deleted': 0,
    DeleteRecords: 0,
    'starts moved': 0,
    'polls of a full budget': 0,
    'separate controllers': 0,
    faults: 0,
    'leaders killed while shortening': 0,
  }
  readonly nodes: readonly ClusterNode[]
  readonly #world: SimWorld
  readonly #random: SeededRandom
  readonly #judge: BudgetJudge
  readonly #hasFaults: boolean
  readonly #failed: Promise<never>
  #fail!: (error: unknown) => void
  /** shortening: the next node that moves a log start offset is killed. */
  #phase: 'running' | 'shortening' | 'ending' = 'running'

  constructor(world: SimWorld, { hasFaults }: { readonly hasFaults: boolean }) {
    this.#world = world
    this.#hasFaults = hasFaults
    this.#failed = new Promise((_, reject) => (this.#fail = reject))
    const random = (this.#random = world.stream('budgets'))
    const unlimitedId = random.integer(6)
    const controllers = (this.counts['separate controllers'] = drawControllers(world.stream('layout')))
    const { nodes, brokerNodes } = new SimulatedCluster(world, {
      nodes: IDS.length,
      controllers,
      properties: { ...BUSY_MAINTENANCE, ...PROPERTIES },
      fail: reason => this.#fail(new Error(reason)),
    })
    const budgets = new Map(
      brokerNodes.map(node => {
        if (node.id === unlimitedId) return [node, Number.POSITIVE_INFINITY]
        const bytes = random.integerBetween(600_000, 1_500_000)
        node.configure({ 'disk.budget': String(bytes) })
        return [node, bytes]
      }),
    )
    this.nodes = nodes
    this.#judge = new BudgetJudge(world, budgets)
  }

  run(): Promise<void> {
    return Promise.race([this.#failed, this.#play()])
  }

  async #play(): Promise<void> {
    const world = this.#world
    world.afterEvent = () => this.#afterEvent()
    for (const node of this.nodes) node.start()
    await Promise.all(this.nodes.map(node => node.up()))
    const scene = await this.#setScene()
    const writing = Promise.all([
      produce(scene, world.stream('producer')),
      ...['one', 'two'].map(groupId => wander(scene, groupId, world.stream(groupId))),
      deleteRecords(scene, world.stream('deletions')),
    ])
    let isWritten = false
    const reading = readAll(scene, world.stream('reader'), () => isWritten)
    const clients = Promise.all([writing.then(() => (isWritten = true)), reading])
    clients.catch(this.#fail)

    await (this.#hasFaults ? this.#causeFaults(scene) : this.#watchCalm(scene))
    this.#phase = 'ending'
    await clients
    await Promise.all(this.nodes.map(node => node.up()))
    for (let waitedMs = 0; this.#judge.difference() !== undefined; waitedMs += POLL_MS) {
      if (waitedMs > HEAL_MS / 3) throw new Error(this.#judge.difference())
      await sleep(scene.clock, POLL_MS)
    }
    await scene.kafka.close()
    await Promise.all(this.nodes.map(node => node.stop()))
  }

  async #setScene(): Promise<Scene> {
    const env = this.#world.env('clients')
    const kafka = new Kafka(env, { bootstrapServers: IDS.map(id => `${hostOf(id)}:${CLIENT_PORT}`).join() }, () => () => {})
    const partitions = TOPICS.flatMap(({ name: topic, numPartitions: count }) =>
      Array.from({ length: count }, (_, partition) => ({ topic, partition })),
    )
    const scene: Scene = {
      kafka,
      clock: env.clock,
      judge: this.#judge,
      partitions,
      acked: new Map(),
      read: new Map(partitions.map(target => [nameOf(target), 0])),
      counts: this.counts,
      isRunning: () => this.#phase !== 'ending',
    }
    const admin = kafka.admin()
    await admin.createTopics([...TOPICS, { name: 'unread', numPartitions: 1, replicationFactor: 3 }])
    // The oldest records of all, in several segments.
    const producer = kafka.producer()
    for (let i = 0; i < 10; i++) await producer.send({ topic: 'unread', value: Buffer.alloc(5000) })
    await commit(scene, admin, READER, () => 0)
    return scene
  }

  async #watchCalm({ clock }: Scene): Promise<void> {
    while (this.#world.now < RUN_MS) {
      if (this.#judge.checkCalm()) this.counts['polls of a full budget']++
      await sleep(clock, POLL_MS)
    }
  }

  async #causeFaults({ clock }: Scene): Promise<void> {
    const random = this.#random
    while (this.#world.now < RUN_MS) {
      await sleep(clock, random.integerBetween(1000, 4000))
      if (!this.nodes.every(node => node.serves)) continue
      this.counts.faults++
      const node = random.pick(this.nodes)
      const fault = random.pick(['kill', 'restart', 'cut off', 'shortening', 'shortening'] as const)
      this.#phase = fault === 'shortening' ? fault : 'running'
      if (fault === 'kill') this.#kill(node)
      if (fault === 'restart') await node.restart(random.integer(2000))
      if (fault !== 'cut off') continue
      const others = this.nodes.filter(other => other !== node).map(({ name }) => name)
      this.#world.network.partition([node.name], others)
      await sleep(clock, random.integer(5000))
      this.#world.network.healAll()
    }
  }

  #afterEvent(): void {
    try {
      const [first] = this.#judge.check()
      if (first === undefined) return
      this.counts['starts moved']++
      if (this.#phase !== 'shortening' || !replicasOf(first).some(({ leader }) => leader !== undefined)) return
      this.#phase = 'running'
      this.counts['leaders killed while shortening']++
      this.#world.schedule(0, 'kill', () => this.#kill(first))
    } catch (error) {
      this.#fail(error)
    }
  }

  #kill(node: ClusterNode): void {
    const random = this.#random
    node.kill({ power: random.chance(0.5), silent: random.chance(0.3), downMs: random.integer(4000) })
  }
}
