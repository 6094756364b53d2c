// The invariant *True ISR*: a replica rejoins the ISR only after a fetch that came after its removal.
// Removals and joins are read from the metadata log, and fetch requests from the network. The leader's own state is not used.
// A request of a fetch session need not name its partitions, so each request counts for all partitions of that leader.

import type { SimSocket } from '../../src/env/virtual/socket.ts'
import type { ImageChange } from '../../src/metadata/image/image.ts'
import { REQUEST, RpcFrameReader } from '../../src/net/rpc/rpc-frames.ts'
import { RPC_FETCH } from '../../src/net/rpc/rpc-methods.ts'
import type { SimulatedCluster } from '../../src/products/simulation/cluster/cluster.ts'
import { hostOf, INTERNAL_PORT } from '../../src/products/simulation/cluster/node.ts'
import type { MetadataRule, PartitionChange } from './metadata-feed.ts'

export class TrueIsr implements MetadataRule {
  /** Number of joins that were checked. */
  rejoins = 0
  readonly #cluster: SimulatedCluster
  readonly #readers = new WeakMap<SimSocket, RpcFrameReader>()
  /** The time at which a leader last read a fetch request, by the hosts of follower and leader. */
  readonly #fetchedMs = new Map<string, number>()
  /** The time at which a replica left the ISR, by topic id, partition and broker id. */
  readonly #removedMs = new Map<string, number>()
  /** The newest partition epoch that was checked, by topic id and partition. */
  readonly #epochs = new Map<string, number>()

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster
    cluster.world.network.onRead = (socket, bytes) => this.#read(socket, bytes)
  }

  check(changes: readonly ImageChange[]): string | undefined {
    return changes.flatMap(change => (change.type === 'partitionChanged' ? (this.#follow(change) ?? []) : []))[0]
  }

  #follow({ topic, partition, previous }: PartitionChange): string | undefined {
    const { world, brokerNodes } = this.#cluster
    const { isr, leader, partitionEpoch } = partition
    const key = `${topic.topicId} ${partition.partition}`
    if (previous?.partitionEpoch !== partitionEpoch - 1 || partitionEpoch <= (this.#epochs.get(key) ?? -1)) return undefined
    this.#epochs.set(key, partitionEpoch)
    // A broker that is starting may have applied the removal earlier, unseen. The time of the removal is then unknown.
    const isTimeKnown = !brokerNodes.some(({ id, starting }) => starting && isr.includes(id))
    for (const id of previous.isr) if (isTimeKnown && !isr.includes(id)) this.#removedMs.set(`${key} ${id}`, world.now)
    for (const id of isr) {
      const removedMs = this.#removedMs.get(`${key} ${id}`)
      this.#removedMs.delete(`${key} ${id}`)
      const isElected = id === leader && (isr.length === 1 || previous.elr.includes(id))
      if (removedMs === undefined || previous.isr.includes(id) || isElected) continue
      this.rejoins++
      if ((this.#fetchedMs.get(`${hostOf(id)} ${hostOf(previous.leader)}`) ?? -1) < removedMs)
        return `false ISR: broker ${id} rejoined ${topic.name}-${partition.partition}, though leader ${previous.leader} has had no fetch from it since its removal ${Math.round(world.now - removedMs)} ms ago`
    }
    return undefined
  }

  #read(socket: SimSocket, bytes: Buffer): void {
    if (socket.localPort !== INTERNAL_PORT) return
    let reader = this.#readers.get(socket)
    if (reader === undefined) this.#readers.set(socket, (reader = new RpcFrameReader(Number.POSITIVE_INFINITY)))
    reader.push(bytes, ({ kind, method }) => {
      if (kind === REQUEST && method === RPC_FETCH)
        this.#fetchedMs.set(`${socket.remoteHost} ${socket.process.host.name}`, this.#cluster.world.now)
      return true
    })
  }
}
