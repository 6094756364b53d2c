// Plays the return of one old copy of a data directory, with real nodes on virtual time: the nodes stop in one order and start in another.
import { expect } from 'vitest'
import { Kafka } from '../../../src/client/kafka.ts'
import { sleep } from '../../../src/env/env.ts'
import type { FolderCopy } from '../../../src/env/virtual/storage.ts'
import { CLIENT_PORT, hostOf, type TestCluster, withCluster } from '../cluster/test-cluster.ts'

export const TOPIC = 'orders'
const PARTITIONS = 3
const READ_MS = 20_000

export interface Play {
  readonly seed?: number
  /** All nodes. The first three are the voters if `layout` is 'separate'; else all are. */
  readonly stops: readonly number[]
  readonly starts: readonly number[]
  readonly victim: number
  readonly layout?: 'combined' | 'separate'
  readonly end: 'stop' | 'kill' | 'power cut'
  /** 'late': while the victim runs, after the nodes that stop before it are down, as far as the others can work without them. */
  readonly copy: 'running' | 'stopped' | 'late'
  /** Another voter becomes the controller after the copy. */
  readonly movesController?: boolean
  /** Milliseconds between two starts. Default: 1500. */
  readonly pauseMs?: number
  readonly properties?: Readonly<Record<string, string>>
}

/** A cluster with a topic, and the records that it has acknowledged. */
export class Shop {
  readonly cluster: TestCluster
  /** Values by `topic-partition@offset`. Two histories may have acknowledged the same offset. */
  readonly acknowledged: (readonly [place: string, value: string])[] = []
  readonly #brokers: readonly number[]
  readonly #starting: Promise<unknown>[] = []
  #sentCount = 0

  constructor(cluster: TestCluster, brokers: readonly number[]) {
    this.cluster = cluster
    this.#brokers = brokers
  }

  /** Begins to start the node, which may have to wait for others. */
  start(id: number, properties: Readonly<Record<string, string>> = {}): void {
    const { listeners, ...others } = this.cluster.propertiesOf(id)
    const roles = this.#brokers.includes(id) ? { listeners: listeners! } : { 'process.roles': 'controller' }
    const started = this.cluster.startWith(id, { ...others, ...roles, ...properties })
    this.#starting.push(started.catch(error => this.cluster.world.failures.push({ host: hostOf(id), error })))
  }

  async started(): Promise<void> {
    let isDone = false
    void Promise.all(this.#starting.splice(0)).then(() => (isDone = true))
    await this.cluster.until('the nodes start', () => isDone || this.cluster.world.failures.length > 0, 60_000)
    expect(this.cluster.world.failures).toEqual([])
  }

  async end(id: number, how: Play['end']): Promise<void> {
    if (how === 'stop') await this.cluster.stop(id)
    else this.cluster.kill(id, { power: how === 'power cut' })
  }

  copy(id: number): FolderCopy {
    return this.cluster.world.host(hostOf(id)).storage.copyFolder('/data')
  }

  restore(id: number, copy: FolderCopy): void {
    const { storage } = this.cluster.world.host(hostOf(id))
    storage.tree.remove('/data')
    storage.putFolder('/data', copy)
  }

  pause(ms: number): Promise<void> {
    return sleep(this.cluster.clientEnv.clock, ms)
  }

  /** The client remembers nothing of earlier states of the cluster. */
  async withClient<T>(work: (kafka: Kafka) => Promise<T>): Promise<T> {
    const running = this.cluster.nodes.filter(({ nodeId }) => this.#brokers.includes(nodeId))
    const bootstrapServers = running.map(({ nodeId }) => `${hostOf(nodeId)}:${CLIENT_PORT}`).join()
    const kafka = new Kafka(this.cluster.clientEnv, { bootstrapServers }, () => () => {})
    const result = await work(kafka)
    await kafka.close()
    return result
  }

  async create(name: string, replicationFactor: number): Promise<void> {
    await this.withClient(kafka => kafka.admin().createTopics([{ name, numPartitions: PARTITIONS, replicationFactor }]))
  }

  /** Writes two records to each of these partitions. */
  write(topic = TOPIC, partitions = [0, 1, 2]): Promise<void> {
    return this.withClient(async kafka => {
      const producer = kafka.producer({ deliveryTimeoutMs: 60_000 })
      const send = async (partition: number) => {
        const value = `record ${this.#sentCount++}`
        const { offset } = await producer.send({ topic, partition, value })
        this.acknowledged.push([`${topic}-${partition}@${offset}`, value])
      }
      await Promise.all(partitions.map(send))
      await Promise.all(partitions.map(send))
      await producer.close()
    })
  }

  /** Settles when all replicas are in sync. */
  whole(): Promise<void> {
    const { cluster } = this
    return cluster.until('all replicas are in sync', () =>
      cluster.nodes.every(({ image }) =>
        [...image.topics.values()].every(({ partitions }) => partitions.every(({ isr, replicas }) => isr.length === replicas.length)),
      ),
    )
  }

  /** The acknowledged records that a consumer does not find at their offsets. */
  missing(): Promise<string[]> {
    const { world, nodes } = this.cluster
    const places = [...nodes[0]!.image.topics.values()].flatMap(({ name: topic, partitions }) =>
      topic.startsWith('__') ? [] : partitions.map(({ partition }) => ({ topic, partition, position: { offset: 0 } })),
    )
    return this.withClient(async kafka => {
      const wanted = new Set(this.acknowledged.map(each => each.join(' ')))
      const consumer = kafka.consumer({})
      consumer.assign(places)
      for (const endMs = world.now + READ_MS; wanted.size > 0 && world.now < endMs;)
        for (const { topic, partition, offset, value } of await consumer.poll({ maxWaitMs: 500 }))
          wanted.delete(`${topic}-${partition}@${offset} ${value}`)
      await consumer.close()
      return [...wanted]
    })
  }

  /** Expects that all nodes have the same metadata, and all replicas of a partition the same bytes. */
  async expectOneHistory(): Promise<void> {
    const { cluster } = this
    await this.whole()
    await cluster.until('all nodes have applied the same', () => new Set(cluster.nodes.map(({ image }) => image.offset)).size === 1)
    for (const { image } of cluster.nodes) expect(image).toEqual(cluster.nodes[0]!.image)
    const logs = new Map<string, string>()
    for (const { topic, partition, log } of this.#brokers.flatMap(id => cluster.node(id).broker.replicas.all())) {
      const chunks: Buffer[] = []
      for (let offset = 0; offset < log.writtenOffset;) {
        const slice = await log.read({ offset, endOffset: log.writtenOffset, maxBytes: 1 << 20, minOneBatch: true })
        chunks.push(Buffer.concat(slice.chunks))
        offset = slice.nextOffset
      }
      const [name, bytes] = [`${topic}-${partition}`, Buffer.concat(chunks).toString('hex')]
      expect(bytes, name).toBe(logs.get(name) ?? bytes)
      logs.set(name, bytes)
    }
  }

  /** The ids of the nodes that have logged this event. */
  logged(event: string): number[] {
    const { world, nodes } = this.cluster
    return nodes.map(({ nodeId }) => nodeId).filter(id => world.host(hostOf(id)).lines.some(line => line.includes(event)))
  }
}

/**
 * Runs the body with a whole cluster whose topic has some records.
 * @param o.founder  the only voter at first. The other nodes are then added to the voters
 */
export function withShop(
  o: Pick<Play, 'seed' | 'layout' | 'properties'> & { readonly nodes: number; readonly founder?: number },
  body: (shop: Shop) => Promise<void>,
): Promise<void> {
  const ids = Array.from({ length: o.nodes }, (_, index) => index + 1)
  const [voters, brokers] = o.layout === 'separate' ? [ids.slice(0, 3), ids.slice(3)] : [ids, ids]
  const properties = { 'min.insync.replicas': '2', ...o.properties }
  return withCluster(
    async cluster => {
      const shop = new Shop(cluster, brokers)
      for (const id of ids) shop.start(id)
      await shop.started()
      if (o.founder !== undefined) await addVoters(cluster, o.founder)
      await shop.create(TOPIC, brokers.length)
      await shop.write()
      await body(shop)
    },
    { seed: o.seed ?? 1, voters: o.founder === undefined ? voters : [o.founder], brokers, properties, starts: false },
  )
}

async function addVoters(cluster: TestCluster, founder: number): Promise<void> {
  const { quorum, broker } = cluster.node(founder)
  for (const { nodeId: voterId, directoryId: voterDirectoryId } of quorum.describe().observers) {
    const voter = { clusterId: null, voterId, voterDirectoryId, listeners: [] }
    const { response } = await broker.controller.addVoter({ ...voter, timeoutMs: 5000, ackWhenCommitted: true })
    expect(response.errorMessage).toBeNull()
  }
}

/**
 * Expects that every acknowledged record is readable at its offset, that the cluster takes writes, and that it has one history.
 * @returns whether the metadata had split
 */
export async function play(o: Play): Promise<boolean> {
  let hasSplit = false
  await withShop({ ...o, nodes: o.stops.length }, async shop => {
    const { cluster } = shop
    const { victim } = o
    if (o.copy === 'stopped') await cluster.stop(victim)
    let copy = shop.copy(victim)
    if (o.copy === 'stopped') shop.start(victim)
    await shop.started()
    await shop.whole()
    if (o.movesController === true) cluster.nodes.find(({ quorum }) => quorum.isLeader)?.quorum.resign()
    await shop.write()
    for (const id of o.stops) {
      await shop.end(id, o.end)
      if (!canWork(cluster)) continue
      if (o.copy === 'late' && cluster.nodes.some(({ nodeId }) => nodeId === victim)) copy = shop.copy(victim)
      await shop.write()
    }
    shop.restore(victim, copy)
    for (const id of o.starts) {
      shop.start(id)
      await shop.pause(o.pauseMs ?? 1500)
    }
    await shop.started()
    expect(await shop.missing()).toEqual([])
    await shop.write()
    await shop.expectOneHistory()
    hasSplit = shop.logged('gave up its history').length > 0
  })
  return hasSplit
}

/** True if a majority of the voters and two brokers run. */
function canWork({ nodes, voters }: TestCluster): boolean {
  const votes = nodes.filter(({ nodeId }) => voters.includes(nodeId)).length
  return votes > voters.length / 2 && nodes.filter(({ brokerEpoch }) => brokerEpoch !== -1).length >= 2
}
