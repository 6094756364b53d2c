// AlterReplicaLogDirs: moves replicas between log directories. A node has only one, so a replica is already there, or the directory does
// not exist. KIP-113; kafka.server.ReplicaManager.alterReplicaLogDirs.
import { AlterReplicaLogDirs } from '../../protocol/api/34-alter-replica-log-dirs.ts'
import {
  LOG_DIR_NOT_FOUND,
  NONE,
  NOT_LEADER_OR_FOLLOWER,
  REPLICA_NOT_AVAILABLE,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../protocol/errors.ts'
import { requireOnCluster } from '../authorization.ts'
import type { Broker } from '../broker.ts'
import { handler } from '../handler.ts'

export const alterReplicaLogDirs = handler(AlterReplicaLogDirs, {
  async handle(broker, { dirs }, context) {
    requireOnCluster(context, 'ALTER')
    const { slices } = context
    const topics = new Map<string, Map<number, number>>()
    for (const { path, topics: requested } of dirs) {
      for (const { name, partitions } of requested) {
        for (const partition of partitions) {
          let errors = topics.get(name)
          if (errors === undefined) topics.set(name, (errors = new Map()))
          errors.set(partition, path === broker.directory ? errorOf(broker, name, partition) : LOG_DIR_NOT_FOUND)
          if (slices.isOver(1)) await slices.next()
        }
      }
    }
    const results = [...topics].map(([topicName, errors]) => ({
      topicName,
      partitions: [...errors].map(([partitionIndex, errorCode]) => ({ partitionIndex, errorCode })),
    }))
    return { results }
  },
  failed: ({ dirs }, { errorCode }) => ({
    results: dirs.flatMap(({ topics }) =>
      topics.map(({ name, partitions }) => ({
        topicName: name,
        partitions: partitions.map(partitionIndex => ({ partitionIndex, errorCode })),
      })),
    ),
  }),
})

function errorOf(broker: Broker, name: string, partition: number): number {
  const topic = broker.image.topics.get(name)
  if (topic === undefined) return UNKNOWN_TOPIC_OR_PARTITION
  const replica = broker.replicas.readableOf(topic, partition)
  if (typeof replica !== 'number') return NONE
  return replica === NOT_LEADER_OR_FOLLOWER ? REPLICA_NOT_AVAILABLE : replica
}
