// A partition as clients see it (Metadata, DescribeTopicPartitions). It equals the state in the metadata log, except that a leader is
// hidden while clients cannot reach it, or while this broker is the leader and does not serve the partition yet.
import type { PartitionImage, TopicImage } from '../metadata/image/image.ts'
import { CLIENT_SOFTWARE } from '../net/kafka/api-versions.ts'
import { LEADER_NOT_AVAILABLE, LISTENER_NOT_FOUND, NONE, NOT_LEADER_OR_FOLLOWER } from '../protocol/errors.ts'
import type { Broker } from './broker.ts'
import type { RequestContext } from './handler.ts'

export interface PartitionView {
  readonly errorCode: number
  readonly partitionIndex: number
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly replicaNodes: readonly number[]
  readonly isrNodes: readonly number[]
  readonly offlineReplicas: readonly number[]
}

/** @param listenerName  the listener that the client is connected to. The leader counts as reachable only if it has this listener */
export function viewOf(broker: Broker, topic: TopicImage, state: PartitionImage, listenerName: string): PartitionView {
  const errorCode = leaderError(broker, topic, state, listenerName)
  return {
    errorCode,
    partitionIndex: state.partition,
    leaderId: errorCode === NONE ? state.leader : -1,
    leaderEpoch: state.leaderEpoch,
    replicaNodes: state.replicas,
    isrNodes: state.isr,
    offlineReplicas: state.replicas.every(id => isAlive(broker, id)) ? NOBODY : state.replicas.filter(id => !isAlive(broker, id)),
  }
}

/** Returns the ids of all partition leaders in these topics. */
export function leadersOf(topics: readonly { readonly partitions: readonly Pick<PartitionView, 'leaderId'>[] }[]): Set<number> {
  const leaderIds = new Set<number>()
  for (const { partitions } of topics) for (const { leaderId } of partitions) leaderIds.add(leaderId)
  return leaderIds
}

/** Whether another broker leads the partition, as far as this broker knows. A client may know of an election before this broker does. */
export function isLedElsewhere({ replicas }: Broker, topic: TopicImage | undefined, partition: number): boolean {
  return topic !== undefined && replicas.leaderOf(topic, partition) === NOT_LEADER_OR_FOLLOWER
}

/**
 * Closes the connection after this response if this broker's metadata may be stale, so that the client tries another broker. Clients prefer
 * an open connection, and would otherwise keep getting the same wrong leaders from here.
 */
export function disconnectIfStale({ replicas, config }: Broker, context: RequestContext): void {
  const { software, refusedBatches } = context.session
  // Ottla's own client switches to another broker without being disconnected.
  if (software?.name === CLIENT_SOFTWARE.clientSoftwareName) return
  // A long-expired leadership lease suggests that this broker is isolated. But the controller may be down instead, and then no other broker
  // is better. So disconnect only producers whose batches were refused.
  const isCutOff = refusedBatches !== undefined && config['broker.demotion.enable'] && replicas.all()[0]?.isLeaseLongOver === true
  if (replicas.isOutdated || isCutOff) context.closeReason = 'this broker may have stale metadata, so the client should use another broker'
}

const NOBODY: readonly number[] = []

function leaderError(broker: Broker, topic: TopicImage, { leader, partition }: PartitionImage, listenerName: string): number {
  if (leader === -1 || !isAlive(broker, leader)) return LEADER_NOT_AVAILABLE
  if (leader === broker.nodeId && !broker.replicas.serves(topic.topicId, partition)) return LEADER_NOT_AVAILABLE
  return broker.endpointOf(leader, listenerName) === undefined ? LISTENER_NOT_FOUND : NONE
}

function isAlive(broker: Broker, brokerId: number): boolean {
  return broker.image.brokers.get(brokerId)?.fenced === false
}
