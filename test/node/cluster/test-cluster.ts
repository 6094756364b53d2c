// The fixture for a cluster: several real nodes on simulated hosts, and our own client, on virtual time.
// Tests wait for conditions. If a condition does not hold in time, the error contains the state of the cluster.

import { openBrokerArchive } from '../../../src/archive/broker-archive.ts'
import { Kafka } from '../../../src/client/kafka.ts'
import { parseConfig } from '../../../src/config/config.ts'
import { type Env, sleep } from '../../../src/env/env.ts'
import { workCostsOn } from '../../../src/env/virtual/cpu.ts'
import type { Hang } from '../../../src/env/virtual/hangs.ts'
import { SimWorld } from '../../../src/env/virtual/world.ts'
import type { PartitionImage } from '../../../src/metadata/image/image.ts'
import type { Release } from '../../../src/metadata/image/release.ts'
import type { GossipDoor } from '../../../src/node/membership/gossiping.ts'
import { Node } from '../../../src/node/node.ts'

export const CLIENT_PORT = 9092
export const INTERNAL_PORT = 9192
const SECRET = 'the same for all of them'
const MAX_WAIT_MS = 30_000

export const hostOf = (id: number): string => `node-${id}`

export interface ClusterOptions {
  readonly seed?: number
  /** Ids of the voters; other nodes are observers. Default: 1, 2, 3. */
  readonly voters?: readonly number[]
  /** Ids of the nodes that clients connect to first. Default: the voters. */
  readonly brokers?: readonly number[]
  /** Configuration of all nodes. */
  readonly properties?: Readonly<Record<string, string>>
  /** The longest pause of the client between two attempts. Default: the client's. */
  readonly retryBackoffMaxMs?: number
  /** Network for gossip. Default: none. */
  readonly gossip?: GossipDoor
  /** Limit for the virtual time of the test. Default: 10 minutes. */
  readonly maxMs?: number
}

export class TestCluster {
  readonly world: SimWorld
  /** The client runs on its own host. */
  readonly clientEnv: Env
  readonly kafka: Kafka
  readonly #options: ClusterOptions
  /** Release of the nodes that are started from now on. Default: this one. */
  readonly releases = new Map<number, Release>()
  readonly #nodes = new Map<number, Node>()
  readonly #expectedFailures = new Set<number>()

  constructor(world: SimWorld, options: ClusterOptions) {
    this.world = world
    this.#options = options
    this.clientEnv = world.env('client')
    const brokers = options.brokers ?? this.voters
    const bootstrapServers = brokers.map(id => `${hostOf(id)}:${CLIENT_PORT}`).join(',')
    const { retryBackoffMaxMs } = options
    this.kafka = new Kafka(this.clientEnv, { bootstrapServers, ...(retryBackoffMaxMs && { retryBackoffMaxMs }) }, () => () => {})
  }

  get voters(): readonly number[] {
    return this.#options.voters ?? [1, 2, 3]
  }

  /** The running nodes, in order of their ids. */
  get nodes(): readonly Node[] {
    return [...this.#nodes.keys()].sort((a, b) => a - b).map(id => this.#nodes.get(id)!)
  }

  node(id: number): Node {
    const node = this.#nodes.get(id)
    if (node === undefined) throw new Error(`node ${id} does not serve`)
    return node
  }

  /** Leader of the metadata log, if the running nodes agree on a running one. */
  get controllerId(): number | undefined {
    const leaderIds = new Set(this.nodes.map(node => node.quorum.leaderId))
    const [id] = leaderIds
    return leaderIds.size === 1 && this.#nodes.get(id!)?.quorum.isLeader === true ? id : undefined
  }

  propertiesOf(id: number): Record<string, string> {
    return {
      'node.id': String(id),
      listeners: `PLAINTEXT://${hostOf(id)}:${CLIENT_PORT}`,
      'internal.host': hostOf(id),
      'internal.port': String(INTERNAL_PORT),
      'controller.quorum.voters': this.voters.map(voter => `${voter}@${hostOf(voter)}:${INTERNAL_PORT}`).join(','),
      'cluster.secret': SECRET,
      'offsets.topic.num.partitions': '2',
      ...(this.voters.includes(id) ? {} : { 'process.roles': 'broker' }),
      ...this.#options.properties,
    }
  }

  /** Opens one node on its disk. Settles when it serves. */
  start(id: number, properties: Readonly<Record<string, string>> = {}): Promise<Node> {
    return this.startWith(id, { ...this.propertiesOf(id), ...properties })
  }

  /** The same, with additional configuration and on the host of this id. */
  async startWith(id: number, properties: Readonly<Record<string, string>>, directory = '/data'): Promise<Node> {
    const host = this.world.host(hostOf(id))
    const env = host.running ? host.env : this.world.restart(hostOf(id))
    const { gossip } = this.#options
    const release = this.releases.get(id)
    const node = await Node.open(env, {
      config: parseConfig(properties),
      directory,
      archive: openBrokerArchive,
      ...(gossip && { gossip }),
      ...(release && { release }),
    })
    this.#nodes.set(id, node)
    node.failed.then(error => {
      this.#nodes.delete(id)
      if (!this.#expectedFailures.has(id)) this.world.failures.push({ host: hostOf(id), error })
    })
    return node
  }

  startAll(): Promise<Node[]> {
    return Promise.all(this.voters.map(id => this.start(id)))
  }

  /** Like SIGKILL: all writes stay on the disk. */
  kill(id: number, o: { readonly silent?: boolean; readonly power?: boolean } = {}): void {
    this.#nodes.delete(id)
    this.world.crash(hostOf(id), { power: o.power ?? false, silent: o.silent ?? false })
  }

  /** Closes the node in an orderly way, and ends its process. */
  async stop(id: number): Promise<void> {
    const node = this.node(id)
    this.#nodes.delete(id)
    await node.close()
    this.world.crash(hostOf(id), { power: false })
  }

  async stopAll(): Promise<void> {
    await Promise.all([...this.#nodes.keys()].map(id => this.stop(id)))
  }

  /** The node is expected to stop by itself. */
  expectFailure(id: number): void {
    this.#expectedFailures.add(id)
  }

  /** Disconnects the node from the others, in both directions, until `heal`. */
  isolate(id: number, others = this.voters.filter(other => other !== id)): void {
    this.world.network.partition([hostOf(id)], others.map(hostOf))
  }

  /** Connections between the node and the others get stuck at their first write of more than 1,400 bytes, until `heal`. */
  dropLargePackets(id: number, others = this.voters.filter(other => other !== id)): void {
    for (const other of others) {
      this.world.network.dropLargePackets(hostOf(id), hostOf(other))
      this.world.network.dropLargePackets(hostOf(other), hostOf(id))
    }
  }

  heal(): void {
    this.world.network.healAll()
  }

  /** By default, no operation on the node's files and databases returns until `healDisk`. */
  hangDisk(id: number, hang: Hang = {}): void {
    this.world.host(hostOf(id)).hangs.start(hang)
  }

  healDisk(id: number): void {
    this.world.host(hostOf(id)).hangs.end()
  }

  /** From now on, work takes time on these nodes, as if each had this share of a core. */
  limitCpu(cores: number, ids = this.voters): void {
    for (const id of ids) this.world.host(hostOf(id)).workCosts = workCostsOn(cores)
  }

  /** The image of this node, or of any running one. */
  partition(topic: string, partition = 0, id?: number): PartitionImage | undefined {
    const node = id === undefined ? this.nodes[0] : this.#nodes.get(id)
    return node?.image.topics.get(topic)?.partitions[partition]
  }

  /** Waits until `body` returns true. After the deadline, the error contains the description and the state of the cluster. */
  async until(what: string, condition: () => boolean | undefined, timeoutMs = MAX_WAIT_MS): Promise<void> {
    const deadline = this.world.now + timeoutMs
    while (condition() !== true) {
      if (this.world.now > deadline) throw new Error(`not within ${timeoutMs} ms: ${what}\n${this.#state()}`)
      await sleep(this.clientEnv.clock, 1)
    }
  }

  #state(): string {
    const lines = this.nodes.map(({ nodeId, image, quorum }) => {
      const brokers = [...image.brokers.values()].map(
        ({ brokerId, brokerEpoch, fenced }) => `${brokerId}@${brokerEpoch}${fenced ? ' fenced' : ''}`,
      )
      const partitions = [...image.topics.values()].flatMap(({ name, partitions: all }) =>
        all.map(p => `${name}-${p.partition} leader=${p.leader}/${p.leaderEpoch} isr=${p.isr} elr=${p.elr} of ${p.replicas}`),
      )
      const leads = `raft leader ${quorum.leaderId} epoch ${quorum.epoch} committed ${quorum.committedOffset}`
      return [`node ${nodeId}: ${leads}; applied ${image.offset}; brokers ${brokers.join(', ')}`, ...partitions].join('\n  ')
    })
    const logged = [1, 2, 3, 4].flatMap(id => {
      const { lines: own } = this.world.findHost(hostOf(id)) ?? { lines: [] }
      return own.slice(-30).map(line => `${hostOf(id)} ${line.trimEnd()}`)
    })
    return [...lines, ...logged].join('\n')
  }
}

/** Runs a test with a cluster in its own simulated world. The voters are started first unless `options` say otherwise. */
export async function withCluster(
  body: (cluster: TestCluster) => Promise<void>,
  { starts = true, ...options }: ClusterOptions & { readonly starts?: boolean } = {},
): Promise<void> {
  const world = new SimWorld(options.seed ?? 1)
  await world.run(
    async () => {
      const cluster = new TestCluster(world, options)
      if (starts) await cluster.startAll()
      await body(cluster)
      await cluster.kafka.close()
      await cluster.stopAll()
    },
    { maxMs: options.maxMs ?? 600_000 },
  )
  if (world.failures.length > 0) throw world.failures[0]!.error
}
