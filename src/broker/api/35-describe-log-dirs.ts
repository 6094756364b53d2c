// DescribeLogDirs: the data directory, its free space, and the size of each log in it. KIP-113, KIP-827;
// kafka.server.ReplicaManager.describeLogDirs.
// - a node has one log directory, so `offsetLag` is always 0 and `isFutureKey` always false
// - topics null: all logs; an empty list: only the directory itself
// - a requested partition without a log on this node is left out
// - while the disk hangs, the free space is the last one that was measured
// - only in Ottla: a client can ask for the node's status (releases, certificate expiry, disk budget, archive, voters)
import { DescribeLogDirs } from '../../protocol/api/35-describe-log-dirs.ts'
import { NONE } from '../../protocol/errors.ts'
import type { RequestOf } from '../../protocol/schema.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import { requireOnCluster } from '../authorization.ts'
import type { Broker } from '../broker.ts'
import { handler } from '../handler.ts'

type Topics = NonNullable<RequestOf<typeof DescribeLogDirs>['topics']>

export const describeLogDirs = handler(DescribeLogDirs, {
  async handle(broker, { topics, wantsReport }, context) {
    requireOnCluster(context, 'DESCRIBE')
    const [{ totalBytes, freeBytes }, report] = await Promise.all([
      broker.diskSpace.reported.read(),
      wantsReport ? broker.report() : undefined,
    ])
    const directory = {
      errorCode: NONE,
      logDir: broker.directory,
      topics: sizesOf(broker, topics),
      totalBytes,
      usableBytes: freeBytes,
      isCordoned: false,
    }
    return { errorCode: NONE, results: [directory], ...(report && { reports: [report] }) }
  },
  failed: (_request, { errorCode }) => ({ errorCode, results: [] }),
})

/** Returns the log sizes of the requested partitions, or of all partitions if `requested` is null. */
function sizesOf(broker: Broker, requested: Topics | null) {
  const topics = new Map<string, { partitionIndex: number; partitionSize: number; offsetLag: number; isFutureKey: boolean }[]>()
  for (const { topic, partition, log } of requested === null ? broker.replicas.all() : replicasAmong(broker, requested)) {
    let partitions = topics.get(topic)
    if (partitions === undefined) topics.set(topic, (partitions = []))
    partitions.push({ partitionIndex: partition, partitionSize: log.sizeBytes, offsetLag: 0, isFutureKey: false })
  }
  return [...topics].map(([name, partitions]) => ({ name, partitions }))
}

function replicasAmong({ image, replicas }: Broker, requested: Topics): Set<LocalReplica> {
  const found = new Set<LocalReplica>()
  for (const { topic, partitions } of requested) {
    const topicId = image.topics.get(topic)?.topicId
    if (topicId === undefined) continue
    for (const partition of partitions) {
      const replica = replicas.replicaOf(topicId, partition)
      if (replica !== undefined) found.add(replica)
    }
  }
  return found
}
