// A cluster in a simulated world: production nodes on simulated hosts, and the faults that can hit them.
// The simulations of the broker and those of applications both run on it. Nothing in this folder imports a module of Node.

import type { SimWorld } from '../../../env/virtual/world.ts'
import { assert } from '../../../util/assert.ts'
import { applyHostFault, type Fault } from './faults.ts'
import { CLIENT_PORT, ClusterNode, type ClusterNodeOptions, hostOf } from './node.ts'

export interface SimulatedClusterOptions extends Omit<ClusterNodeOptions, 'world' | 'id' | 'name' | 'voters' | 'controllers'> {
  /** Number of brokers, with ids from 1 on. */
  readonly nodes: number
  /** Number of further nodes that are controllers and no brokers. Their ids follow those of the brokers, and they vote. Default: 0. */
  readonly controllers?: number
  /** The first brokers are voters. Default: all, or none if there are separate controllers. */
  readonly voters?: number
  /** Name of a node's host. Default: `node-1` and so on; only a single node may have another name. */
  readonly nameOf?: (id: number) => string
}

export class SimulatedCluster {
  readonly world: SimWorld
  /** All nodes by id: the brokers, then the separate controllers. */
  readonly nodes: readonly ClusterNode[]
  readonly brokerNodes: readonly ClusterNode[]

  /** The nodes do not run yet. */
  constructor(world: SimWorld, options: SimulatedClusterOptions) {
    const { nodes, controllers = 0, voters = controllers > 0 ? 0 : nodes, nameOf = hostOf, ...shared } = options
    const ids = Array.from({ length: nodes + controllers }, (_, index) => index + 1)
    const roles = { controllers: ids.slice(nodes), voters: [...ids.slice(0, voters), ...ids.slice(nodes)] }
    this.world = world
    this.nodes = ids.map(id => new ClusterNode({ ...shared, ...roles, world, id, name: nameOf(id) }))
    this.brokerNodes = this.nodes.slice(0, nodes)
  }

  /** The addresses for clients, as `host:port`. */
  get brokers(): string[] {
    return this.brokerNodes.map(({ name }) => `${name}:${CLIENT_PORT}`)
  }

  /** Starts all nodes. Resolves when they serve, if the world runs. */
  async start(): Promise<void> {
    for (const node of this.nodes) node.start()
    await Promise.all(this.nodes.map(node => node.up()))
  }

  /** Begins the fault and schedules its end. Must be called between two events, or in an event of the world itself. */
  apply(fault: Fault): void {
    switch (fault.type) {
      case 'kill':
        this.#nodeOn(fault.host).kill(fault)
        break
      case 'restart':
        void this.#nodeOn(fault.host).restart(fault.downMs)
        break
      case 'brokenDisk':
        this.#nodeOn(fault.host).breakDisk(fault)
        break
      case 'crowdedDisk':
        this.#nodeOn(fault.host).crowdDisk(fault.ms)
        break
      case 'fullDisk':
        this.#nodeOn(fault.host).host.storage.failNext({ operation: 'write', path: '.log', code: 'ENOSPC', count: fault.writes })
        break
      case 'refusedBatches':
        this.#nodeOn(fault.host).refuseBatches(fault)
        break
      default:
        applyHostFault(this.world, fault)
    }
  }

  /** Ends all faults of the network, and those of the nodes' disks and clocks. Nodes that are down or paused stay so for their time. */
  heal(): void {
    this.world.network.healAll()
    for (const node of this.nodes) {
      node.healDisk()
      node.host.wallOffsetMs = 0
    }
  }

  /**
   * Returns what is not in order yet; '' when all nodes serve and have applied the same metadata, and all replicas are in sync.
   * @param excused  ids of the brokers whose replicas need not be in sync
   */
  whatIsMissing(excused: readonly number[] = []): string {
    const down = this.nodes.filter(node => !node.serves).map(({ id }) => id)
    if (down.length > 0) return `nodes ${down.join(', ')} do not serve`
    const offset = Math.max(...this.nodes.map(({ node }) => node!.image.offset))
    const behind = this.nodes.filter(({ node }) => node!.image.offset < offset).map(({ id }) => id)
    if (behind.length > 0) return `nodes ${behind.join(', ')} have not applied the metadata log up to ${offset}`
    const { image } = this.nodes[0]!.node!
    const fenced = [...image.brokers].filter(([, { fenced }]) => fenced).map(([id]) => id)
    if (fenced.length > 0) return `brokers ${fenced.join(', ')} are fenced`
    for (const { name, partitions } of image.topics.values()) {
      for (const { partition, leader, replicas, isr, addingReplicas, removingReplicas } of partitions) {
        if (addingReplicas.length + removingReplicas.length > 0)
          return `${name}-${partition} is still moving from ${removingReplicas.join(', ')} to ${addingReplicas.join(', ')}, the ISR is ${isr.join(', ')}`
        if (leader === -1 || replicas.some(id => !isr.includes(id) && !excused.includes(id)))
          return `${name}-${partition} is led by ${leader}, the ISR is ${isr.join(', ')} of ${replicas.join(', ')}`
      }
    }
    return ''
  }

  #nodeOn(host: string): ClusterNode {
    const node = this.nodes.find(({ name }) => name === host)
    assert(node !== undefined, `no node runs on ${host}`)
    return node
  }
}
