// Faults around partition 0 of a topic. Its leader refuses batches for a moment and then takes them again, while producers stay connected.

import { sleep } from '../../src/env/env.ts'
import type { SimWorld } from '../../src/env/virtual/world.ts'
import { findStored } from '../../src/log/append/duplicates.ts'
import type { PartitionImage } from '../../src/metadata/image/image.ts'
import type { ClusterNode } from '../../src/products/simulation/cluster/node.ts'
import type { PartitionTrouble } from '../plan.ts'
import type { Leadership } from '../workloads.ts'

export interface Scene {
  readonly world: SimWorld
  readonly nodes: readonly ClusterNode[]
  /** True if the time of faults is over. */
  isHealed(): boolean
  suspended(nodeId: number, ms: number): void
}

const OPERATION_MS = 1000
const PREFERRED_ELECTION = 0

/** Does nothing while the partition has no leader that serves. */
export function strikePartition(scene: Scene, trouble: PartitionTrouble): void {
  const found = findLeader(scene, trouble.topic)
  if (found === undefined) return
  const { leader, state } = found
  const followers = scene.nodes.filter(node => node !== leader && state.replicas.includes(node.id))
  switch (trouble.type) {
    case 'endedLease':
      leader.host.suspend(trouble.ms)
      scene.suspended(leader.id, trouble.ms)
      break
    case 'pausedFollowers':
      for (const [i, { id, host }] of followers.slice(0, 2).entries()) {
        host.pausedUntil = scene.world.now + trouble.ms + i * trouble.apartMs
        scene.suspended(id, trouble.ms)
      }
      break
    case 'awayAndBack': {
      const other = state.isr.find(id => id !== leader.id)
      if (other !== undefined) void moveAwayAndBack(scene, trouble, { from: leader.id, to: other })
    }
  }
}

/** @see Stage.leadsWith */
export function leadsWith(nodes: readonly ClusterNode[], { topic, partition, leaderId, leaderEpoch }: Leadership, b: Buffer): boolean {
  // A replaced leader learns of it from a heartbeat, before its own metadata say so. It then has no lease to wait for.
  if (nodes.some(({ node }) => (node?.image.topics.get(topic)?.partitions[partition]?.leaderEpoch ?? -1) > leaderEpoch)) return false
  const replicas = nodes.find(({ id }) => id === leaderId)?.node?.broker.replicas.all() ?? []
  const replica = replicas.find(each => each.topic === topic && each.partition === partition)
  return replica?.leader?.leaderEpoch === leaderEpoch && findStored(replica.log, b) !== undefined
}

async function moveAwayAndBack(scene: Scene, { topic, ms }: PartitionTrouble, o: { from: number; to: number }): Promise<void> {
  await handOver(scene, topic, o.to)
  await sleep(scene.world.env('admin').clock, ms)
  await handOver(scene, topic, o.from)
}

/** Makes a replica the preferred one, and has it elected. */
async function handOver(scene: Scene, topic: string, to: number): Promise<void> {
  const found = findLeader(scene, topic)
  if (found === undefined || scene.isHealed()) return
  const { replicas, addingReplicas, removingReplicas } = found.state
  if (!replicas.includes(to) || addingReplicas.length + removingReplicas.length > 0) return
  const { controller } = found.leader.node!.broker
  const partitions = [{ partitionIndex: 0, replicas: [to, ...replicas.filter(id => id !== to)] }]
  const timeoutMs = OPERATION_MS
  try {
    await controller.alterPartitionReassignments({ timeoutMs, allowReplicationFactorChange: false, topics: [{ name: topic, partitions }] })
    await controller.electLeaders({ timeoutMs, electionType: PREFERRED_ELECTION, topicPartitions: [{ topic, partitions: [0] }] })
  } catch {
    // No controller answers, or the node has stopped. The partition stays where it is.
  }
}

function findLeader({ nodes }: Scene, topic: string): { leader: ClusterNode; state: PartitionImage } | undefined {
  for (const leader of nodes) {
    const state = leader.serves ? leader.node!.image.topics.get(topic)?.partitions[0] : undefined
    if (state?.leader === leader.id) return { leader, state }
  }
  return undefined
}
