// Runs a whole cluster inside a test: real nodes, real Raft and replication, real ports of 127.0.0.1.
// Data is in memory or on disk, and faults are methods. The nodes are not changed for it: faults act on their I/O interfaces (embedded/).

import type { Broker } from '../broker/broker.ts'
import type { Interceptor } from '../broker/handler.ts'
import { type Env, sleep } from '../env/env.ts'
import { holdWhile } from '../env/real/hold.ts'
import { realLogger } from '../env/real/logger.ts'
import type { PartitionImage } from '../metadata/image/image.ts'
import type { KnownAddress } from '../node/membership/formation.ts'
import { formatAddress } from '../util/address.ts'
import { checkCalls } from '../util/shape.ts'
import { tellUnknownTo } from '../util/tell-unknown.ts'
import { withCertificate } from './embedded/certificate.ts'
import { CLUSTER_CALLS, readOptions, type StartClusterOptions, type WaitOptions } from './embedded/input.ts'
import { type Machines, openMachines, prepareMachines } from './embedded/machines.ts'
import { EmbeddedNode, type NodeState } from './embedded/node.ts'
import { configsOf, type GivenConfigs, type NodeProperties, propertiesOf } from './embedded/properties.ts'
import { areInSync, newestImage, Rules } from './embedded/rules.ts'
import { stateText } from './embedded/state-text.ts'
import { Told } from './embedded/told.ts'
import { Links, type OneWay, type Place } from './faults.ts'
import { MachineFaults } from './machine-faults.ts'
import { type CausedFault, type ClientRequest, type RequestFault, RequestFaults, type RequestFilter } from './requests/request-faults.ts'
import type { DiskImage } from './snapshot/disk-image.ts'
import { askEach, membersLeave } from './snapshot/members-leave.ts'
import { Snapshot } from './snapshot/snapshot.ts'

export type { StartClusterOptions, WaitOptions } from './embedded/input.ts'
export type { NodeState } from './embedded/node.ts'
export type { OneWay, Place } from './faults.ts'
export type { CausedFault, ClientRequest, RequestFault, RequestFilter } from './requests/request-faults.ts'
export { Snapshot } from './snapshot/snapshot.ts'

/** A node of a test cluster. */
export interface ClusterNode {
  /** `node.id`, from 1 on. */
  readonly id: number
  /** Address for clients as host:port; the same after a restart. '' if the node is not a broker. */
  readonly bootstrapServers: string
  readonly state: NodeState
}

/**
 * Starts a cluster in this process. Resolves when all nodes serve clients.
 * @throws ConfigError if a configuration value is not valid; the message says what is allowed
 * @throws EnvError EEXIST, ELOCKED or ECORRUPT if the directory cannot be used
 * @example
 * ```ts
 * await using cluster = await startCluster({ nodes: 3 })
 * const kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers })
 * await cluster.kill(1)
 * await cluster.waitForController({ not: 1 })
 * ```
 */
export function startCluster(options: StartClusterOptions = {}): Promise<Cluster> {
  return holdWhile(() => Cluster.open(options))
}

const DEFAULT_NODES = 3
const WAIT_MS = 30_000
const LOOK_MS = 2
const SLOW_DISK_MS = 200
/** Time that a cluster from a snapshot has to bring all replicas in sync. */
const SETTLE_MS = 5000
/** Shortest time between two checks of a node, in milliseconds. It grows with the number of partitions. */
const WATCH_MS = 20
const PARTITIONS_PER_WATCH_MS = 100

/**
 * A cluster that runs inside a test. Created by `startCluster`.
 * Every method that takes a node id throws a RangeError for an unknown node, and an Error if the node is in the wrong state for it.
 */
export class Cluster implements AsyncDisposable {
  /** The option `tls` for clients, if the cluster made its certificate itself. kafkajs has it as `ssl`. Otherwise undefined. */
  readonly tls: { readonly ca: string } | undefined
  readonly #nodes: ReadonlyMap<number, EmbeddedNode>
  readonly #env: Env
  readonly #machines: Machines
  readonly #given: GivenConfigs
  readonly #told: Told
  readonly #links = new Links()
  readonly #requestFaults = new RequestFaults()
  /** By node id. */
  readonly #machineFaults = new Map<number, MachineFaults>()
  readonly #rules = new Rules()
  /** Node id by internal port. */
  readonly #internalPorts = new Map<number, number>()
  readonly #addresses = new Map<number, KnownAddress>()
  readonly #allBound: Promise<void>
  #tellAllBound!: () => void
  /** Time of the next check, by node id. */
  readonly #watchAt = new Map<number, number>()
  #closing: Promise<void> | undefined
  #clusterId = ''
  /** Only shortly after the start from a snapshot: settles when all replicas are in sync. */
  #whole: Promise<void> | undefined

  /**
   * @internal
   * @param around  receives the function that serves the requests of clients, and returns the one to use. Only for the fixtures,
   * whose cluster also lets the process end while it runs
   */
  static async open(given: StartClusterOptions, around?: (serve: Interceptor) => Interceptor): Promise<Cluster> {
    const options = readOptions(given)
    const { from, directory, onDisk = false } = options
    if (from !== undefined && (directory !== undefined || onDisk))
      throw new TypeError('A cluster from a snapshot keeps its data in memory: leave out directory and onDisk.')
    const count = options.nodes ?? from?.nodes ?? DEFAULT_NODES
    if (from !== undefined && count !== from.nodes)
      throw new RangeError(`The snapshot has ${from.nodes} nodes, not ${count}: leave out nodes.`)
    const configs = configsOf(options, from)
    const { properties, ca } = await withCertificate(propertiesOf(count, configs), options)
    const told = new Told(options.logger ?? realLogger({ level: 'error' }))
    const machines = await openMachines([...properties.keys()], {
      directory,
      onDisk,
      loggerOf: id => told.logger(id),
      disks: from?.state.disks,
      keepsProcess: around === undefined,
    })
    const cluster = new Cluster({ machines, told, properties, ca, given: configs, around: around ?? (serve => serve) })
    try {
      if (count > 1 && machines.areNew) await prepareMachines(machines, properties)
      await cluster.#start()
      if (from !== undefined) cluster.#whole = cluster.#becomeWhole()
    } catch (error) {
      await cluster.#end()
      throw error
    }
    return cluster
  }

  private constructor(o: {
    machines: Machines
    told: Told
    properties: ReadonlyMap<number, NodeProperties>
    ca: string | undefined
    given: GivenConfigs
    around: (serve: Interceptor) => Interceptor
  }) {
    this.#given = o.given
    this.#machines = o.machines
    this.#told = o.told
    this.tls = o.ca === undefined ? undefined : { ca: o.ca }
    this.#env = o.machines.byId.get(1)!.env
    this.#allBound = new Promise(resolve => (this.#tellAllBound = resolve))
    const nodeCount = o.properties.size
    this.#nodes = new Map(
      [...o.properties].map(([id, properties]) => {
        const { env: machine, memory, directory } = o.machines.byId.get(id)!
        const faults = new MachineFaults()
        this.#machineFaults.set(id, faults)
        const env = faults.inFrontOf(machine)
        const place = { id, links: this.#links, internalPorts: this.#internalPorts, clock: env.clock, nodeCount, isClosed: true }
        const node = new EmbeddedNode({
          id,
          directory,
          env,
          machine: memory,
          place,
          properties,
          addresses: nodeCount === 1 ? undefined : own => this.#introduce(own),
          intercept: () => o.around(this.#requestFaults.interceptorOf(id)),
          happened: node => this.#watch(node),
          failed: (node, cause) =>
            this.#rules.broke('a node stops only when it is told to', `node ${node.id} stopped: ${cause.stack ?? cause.message}`),
        })
        return [id, node]
      }),
    )
  }

  /** Addresses of all brokers as host:port,…, for a client's `bootstrap.servers`. They stay the same when nodes restart. */
  get bootstrapServers(): string {
    return this.nodes.flatMap(({ bootstrapServers }) => (bootstrapServers === '' ? [] : [bootstrapServers])).join(',')
  }

  /** Id of the cluster. */
  get clusterId(): string {
    return this.#clusterId
  }

  /** All nodes with their current state. */
  get nodes(): readonly ClusterNode[] {
    return [...this.#nodes.values()].map(({ id, state, address }) => ({
      id,
      state,
      bootstrapServers: address === undefined ? '' : formatAddress(address),
    }))
  }

  /** @internal The brokers of the running nodes, for the fixtures (fixtures/). */
  get brokers(): readonly Broker[] {
    return this.#running().flatMap(({ node }) => (node!.listeners.length === 0 ? [] : [node!.broker]))
  }

  // ---------------------------------------------------------------------------------------------------------------------------- faults

  /**
   * Kills a node, like SIGKILL: its sockets close at once, and nothing more is flushed or answered.
   * After a restart it has the data it had written.
   * @param o.power  true: the machine also loses power, so data that was not flushed is lost. Only for clusters in memory
   */
  async kill(id: number, o: { readonly power?: boolean } = {}): Promise<void> {
    const node = this.#expect(id, ['running', 'paused', 'starting', 'stopping'], 'kill')
    const { power = false } = o
    if (this.#whole !== undefined) await this.#whole
    if (power && this.#machines.byId.get(id)!.memory === undefined)
      throw new Error('Only disks in memory support a power loss: start the cluster without a directory, or kill without { power: true }.')
    await holdWhile(() => node.kill({ power }))
  }

  /** Stops a node in order: it hands its leaderships over, answers requests, flushes, and marks its data as complete. */
  async stop(id: number): Promise<void> {
    const node = this.#expect(id, ['running'], 'stop')
    if (this.#whole !== undefined) await this.#whole
    await holdWhile(() => node.stop())
  }

  /**
   * Starts a node that was stopped or killed, or that failed, with the data on its disk.
   * Resolves when it serves, which needs a majority of the voters.
   */
  async restart(id: number): Promise<void> {
    const node = this.#expect(id, ['stopped', 'killed', 'failed'], 'restart')
    await holdWhile(() => node.start())
  }

  /** Pauses a node, like SIGSTOP: its connections stay open, but it reads and writes nothing and its timers stand still until `resume`. */
  async pause(id: number): Promise<void> {
    const node = this.#expect(id, ['running'], 'pause')
    if (this.#whole !== undefined) await this.#whole
    node.pause()
  }

  /** Resumes a paused node. */
  async resume(id: number): Promise<void> {
    this.#expect(id, ['paused'], 'resume').resume()
  }

  /**
   * Interrupts the network between two groups of nodes until `heal`. Connections stay open until one end gives them up.
   * Several partitions can exist at the same time.
   * @param sides  two lists of node ids, or `{ from, to }` to interrupt only one direction. 'clients' stands for all clients
   * @example await cluster.partition([1], [2, 3, 'clients'])
   */
  async partition(...sides: [one: readonly Place[], other: readonly Place[]] | [oneWay: OneWay]): Promise<void> {
    const [one, other] = sides.length === 1 ? [sides[0].from, sides[0].to] : sides
    for (const place of [...one, ...other]) if (place !== 'clients') this.#node(place)
    const both = one.find(place => other.includes(place))
    if (both !== undefined) throw new Error(`${both} is on both sides of the partition: name it on one.`)
    if (one.length === 0 || other.length === 0) throw new Error('A partition has two sides: name at least one node on each.')
    if (this.#whole !== undefined) await this.#whole
    this.#links.cut({ from: one, to: other })
    if (sides.length === 2) this.#links.cut({ from: other, to: one })
  }

  /** Makes a node's disk slow until `heal`: each write and flush takes longer by `delayMs`. Default: 200 ms. */
  async slowDisk(id: number, o: { readonly delayMs?: number } = {}): Promise<void> {
    this.#node(id)
    this.#machineFaults.get(id)!.slowDisk(o.delayMs ?? SLOW_DISK_MS)
  }

  /** Fills a node's disk until `heal`: new records are refused, reads go on. After `heal`, the node notices within 1 s. */
  async fullDisk(id: number): Promise<void> {
    this.#node(id)
    this.#machineFaults.get(id)!.fullDisk()
  }

  /**
   * Sets a node's clock forward, or back, until `heal`. Timers go on as before.
   * @param o.offsetMs  difference to the right time in milliseconds; negative: the clock is behind
   */
  async clockJump(id: number, o: { readonly offsetMs: number }): Promise<void> {
    this.#node(id)
    this.#machineFaults.get(id)!.clockJump(o.offsetMs)
  }

  /** Ends all partitions, whose data then arrives, and all faults of disks, clocks and requests. Nodes that are down or paused stay so. */
  async heal(): Promise<void> {
    this.#links.heal()
    for (const faults of this.#machineFaults.values()) faults.heal()
    this.#requestFaults.heal()
  }

  /**
   * Lets requests of clients fail: with an error of Kafka, without an answer, or late.
   * @param api  name of the API, such as 'Produce', 'Fetch' or 'OffsetCommit'
   * @param fault  which requests fail, and how
   * @returns the fault, to count its requests and to end it
   * @throws RangeError if there is no such API or error; the message names those that exist
   * @example
   * ```ts
   * cluster.fail('Produce', { topic: 'orders', error: 'NOT_ENOUGH_REPLICAS', times: 2 })
   * ```
   */
  fail(api: string, fault: RequestFault): CausedFault {
    if (fault.node !== undefined) this.#node(fault.node)
    return this.#requestFaults.fail(api, fault)
  }

  /**
   * Returns the last 10,000 or more requests that clients have sent, the oldest first.
   * @param api  only requests of this API, such as 'Produce'
   */
  requests(api?: string, filter: RequestFilter = {}): readonly ClientRequest[] {
    return this.#requestFaults.requests(api, filter)
  }

  /** @internal Empties the list of `requests`. */
  forgetRequests(): void {
    this.#requestFaults.forget()
  }

  // ------------------------------------------------------------------------------------------------------------------------------ facts

  /**
   * Returns the node id of a partition's leader, according to the running node with the newest metadata;
   * undefined if there is no leader or no such partition.
   */
  leaderOf(topic: string, partition = 0): number | undefined {
    const leader = this.#partition(topic, partition)?.leader ?? -1
    return leader === -1 ? undefined : leader
  }

  /**
   * Returns the node ids of a partition's in-sync replicas, according to the running node with the newest metadata;
   * empty if there is no such partition.
   */
  isrOf(topic: string, partition = 0): readonly number[] {
    return this.#partition(topic, partition)?.isr ?? []
  }

  /** Returns the node id of the running node that leads the metadata log; undefined if there is none. */
  controller(): number | undefined {
    const leaders = this.#running().filter(({ node }) => node!.quorum.isLeader)
    return leaders.sort((a, b) => b.node!.quorum.epoch - a.node!.quorum.epoch)[0]?.id
  }

  // ---------------------------------------------------------------------------------------------------------------------------- waiting

  /**
   * Waits until a condition is true.
   * @param what  describes the condition in the error message
   * @throws Error after `timeoutMs`, with the state of the cluster
   */
  async waitFor(what: string, condition: () => boolean | Promise<boolean>, { timeoutMs = WAIT_MS }: WaitOptions = {}): Promise<void> {
    const { clock } = this.#env
    const until = clock.now() + timeoutMs
    await holdWhile(async () => {
      while (!(await condition())) {
        if (clock.now() > until) throw new Error(`Not within ${timeoutMs} ms: ${what}.\n${this.#describe()}`)
        await sleep(clock, LOOK_MS)
      }
    })
  }

  /**
   * Waits until a partition has a leader that is running.
   * @param o.not  node id that does not count, such as that of the previous leader
   * @returns the node id of the leader
   */
  async waitForLeader(topic: string, partition = 0, o: WaitOptions & { readonly not?: number | undefined } = {}): Promise<number> {
    const { not, ...options } = o
    let leader: number | undefined
    await this.waitFor(
      `${topic}-${partition} has a leader${not === undefined ? '' : ` other than ${not}`}`,
      () => {
        leader = this.leaderOf(topic, partition)
        return leader !== undefined && leader !== not && this.#nodes.get(leader)?.state === 'running'
      },
      options,
    )
    return leader!
  }

  /**
   * Waits until a running node leads the metadata log.
   * @param o.not  node id that does not count, such as that of the previous controller
   * @returns the node id of the controller
   */
  async waitForController(o: WaitOptions & { readonly not?: number | undefined } = {}): Promise<number> {
    const { not, ...options } = o
    let id: number | undefined
    await this.waitFor(
      `there is a controller${not === undefined ? '' : ` other than ${not}`}`,
      () => {
        id = this.controller()
        return id !== undefined && id !== not
      },
      options,
    )
    return id!
  }

  /**
   * Waits until all replicas are in sync, and all running nodes know it.
   * @param o.topic  only this topic. Default: all topics
   */
  async waitForAllInSync(o: WaitOptions & { readonly topic?: string | undefined } = {}): Promise<void> {
    const { topic, ...options } = o
    await this.waitFor(
      `all replicas ${topic === undefined ? '' : `of ${topic} `}are in sync`,
      () => {
        const running = this.#running()
        const images = running.map(({ node }) => node!.image)
        const isThere = topic === undefined || images.every(image => image.topics.has(topic))
        return running.length > 0 && isThere && images.every(image => areInSync(image.topics.values(), topic))
      },
      options,
    )
  }

  // ----------------------------------------------------------------------------------------------------------------------- snapshots

  /**
   * Copies the state of the cluster: topics, every acknowledged record, groups with their offsets, settings. The cluster goes on.
   * Members of groups are not part of the copy, because their clients stay here.
   * @example
   * ```ts
   * const seed = await cluster.snapshot()
   * await using copy = await startCluster({ from: seed })
   * ```
   */
  snapshot(): Promise<Snapshot> {
    return holdWhile(async () => {
      const crashed = new Snapshot({ ...this.#given, disks: await this.#disks() })
      const copy = await Cluster.open({ from: crashed, logger: { log: () => {} } })
      try {
        await copy.#whole
        await askEach(copy.#env, copy.bootstrapServers, async connection => void (await membersLeave(copy.#env, connection)))
        await copy.#stopAll()
        return new Snapshot({ ...this.#given, disks: await copy.#disks() })
      } finally {
        await copy.#end()
      }
    })
  }

  /**
   * Waits until all replicas are in sync, at most for `SETTLE_MS`: some may never be, because their only copy is lost.
   * The nodes have been restarted one after another, so at first some partitions have a single replica in sync.
   * The death of that one would leave them without a leader. So faults that take nodes away wait for this.
   */
  async #becomeWhole(): Promise<void> {
    const { clock } = this.#env
    const until = clock.now() + SETTLE_MS
    const isWhole = () => this.#running().every(({ node }) => areInSync(node!.image.topics.values(), undefined))
    while (!isWhole() && clock.now() < until) await sleep(clock, LOOK_MS)
    this.#whole = undefined
  }

  /** The contents of all disks at one moment. Nodes on real disks stand still while their files are read. */
  async #disks(): Promise<Map<number, DiskImage>> {
    const machines = [...this.#machines.byId]
    const isInMemory = machines.every(([, { memory }]) => memory !== undefined)
    const paused = isInMemory ? [] : this.#running()
    for (const node of paused) node.pause()
    try {
      // Disks in memory are copied at this call, before any node can do more.
      const images = machines.map(([id, { image }]) => [id, image()] as const)
      return new Map(await Promise.all(images.map(async ([id, image]) => [id, await image] as const)))
    } finally {
      for (const node of paused) node.resume()
    }
  }

  // ------------------------------------------------------------------------------------------------------------------------ the end

  /**
   * Checks the rules that every cluster must keep:
   * - logs of in-sync replicas are equal below the high watermark, also on the disks of nodes that are down
   * - the leader is in sync, and all in-sync members are replicas
   * - no replica is both in sync and in the ELR
   * - as far as observed: one leader per leader epoch, one controller per epoch, and no offset that went back
   * - nodes with the same metadata offset have the same metadata
   * - no node stopped by itself
   * @throws AssertionError with the rules that were broken, and the facts
   */
  async check(): Promise<void> {
    await holdWhile(() => this.#rules.check([...this.#nodes.values()], this.#env.clock))
    this.#rules.report(() => this.#describe())
  }

  /**
   * Checks the cluster as `check` does, then stops all nodes and frees all resources.
   * Data in a `directory` that you named is kept, and marked as complete. Can be called more than once.
   * @throws AssertionError with the rules that were broken, after everything is freed
   */
  close(): Promise<void> {
    this.#closing ??= holdWhile(() => this.#close())
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    try {
      await this.check()
    } finally {
      await this.heal()
      if (this.#machines.areKept) await this.#stopAll()
      await this.#end()
    }
  }

  async #stopAll(): Promise<void> {
    const nodes = [...this.#nodes.values()]
    for (const node of nodes) if (node.state === 'paused') node.resume()
    await Promise.all(nodes.filter(({ state }) => state === 'running').map(node => node.stop()))
  }

  async #end(): Promise<void> {
    await Promise.all([...this.#nodes.values()].map(node => node.kill({ power: false })))
    this.#links.heal()
    await this.#machines.close()
  }

  async #start(): Promise<void> {
    const nodes = [...this.#nodes.values()]
    await Promise.all(nodes.map(node => node.start()))
    this.#clusterId = nodes[0]!.node!.clusterId
  }

  /**
   * Exchanges the nodes' internal addresses. At the first start, each node waits here until all nodes have an address.
   * Later the addresses stay the same.
   */
  async #introduce(own: KnownAddress): Promise<readonly KnownAddress[]> {
    this.#addresses.set(own.nodeId, own)
    this.#internalPorts.set(own.port, own.nodeId)
    if (this.#addresses.size === this.#nodes.size) this.#tellAllBound()
    await this.#allBound
    return [...this.#addresses.values()]
  }

  /** Checks a node after an event and everything that followed from it, but not more often than `WATCH_MS` allows. */
  #watch(node: EmbeddedNode): void {
    const now = this.#env.clock.now()
    if (node.node === undefined || now < (this.#watchAt.get(node.id) ?? 0)) return
    let partitions = 0
    for (const topic of node.node.image.topics.values()) partitions += topic.partitions.length
    this.#watchAt.set(node.id, now + WATCH_MS + partitions / PARTITIONS_PER_WATCH_MS)
    this.#env.clock.turn(() => this.#rules.look(node))
  }

  #node(id: number): EmbeddedNode {
    const node = this.#nodes.get(id)
    if (node !== undefined) return node
    throw new RangeError(`There is no node ${id}: the nodes of this cluster are ${[...this.#nodes.keys()].join(', ')}.`)
  }

  #expect(id: number, states: readonly NodeState[], doing: keyof typeof REMEDIES): EmbeddedNode {
    if (this.#closing !== undefined) throw new Error('The cluster is closed.')
    const node = this.#node(id)
    if (!states.includes(node.state)) throw new Error(`Cannot ${doing} node ${id}, it is ${node.state}: ${REMEDIES[doing]}`)
    return node
  }

  #running(): EmbeddedNode[] {
    return [...this.#nodes.values()].filter(({ state }) => state === 'running')
  }

  #partition(topic: string, partition: number): PartitionImage | undefined {
    return newestImage(this.#running())?.topics.get(topic)?.partitions[partition]
  }

  #describe(): string {
    return stateText(this.#nodes.values(), { cuts: this.#links.cuts, last: id => this.#told.last(id) })
  }
}

checkCalls(Cluster.prototype, CLUSTER_CALLS, { instance: 'cluster', tellUnknown: () => tellUnknownTo(undefined) })

/** Advice for each action that a node's state does not allow. */
const REMEDIES = {
  kill: 'there is no process to kill; restart(id) starts one.',
  stop: 'only a running node can be stopped in order; call resume(id) first for a paused one, or kill(id).',
  restart: 'end it first with stop(id) or kill(id).',
  pause: 'only a running node can be paused.',
  resume: 'only a paused node can be resumed; restart(id) starts one that is down.',
}
