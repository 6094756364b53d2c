// Chooses the replica that a consumer reads from. KIP-392; org.apache.kafka.common.replica.RackAwareReplicaSelector,
// kafka.cluster.Partition.findPreferredReadReplica.
// - the leader, if it is in the consumer's rack
// - otherwise the in-sync, live replica in that rack that holds the fetch offset and has the highest end offset, unless it fails reads
// - otherwise the leader

import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Broker } from '../broker.ts'

const RACK_AWARE = 'org.apache.kafka.common.replica.RackAwareReplicaSelector'

/** @returns the broker id of a follower; -1 when the consumer reads from this broker */
export function readReplicaFor(
  broker: Broker,
  { leader }: LocalReplica,
  { rackId, fetchOffset }: { rackId: string; fetchOffset: number },
): number {
  if (rackId === '' || leader === undefined || broker.config['replica.selector.class'] !== RACK_AWARE) return -1
  const { brokers } = broker.image
  if (brokers.get(broker.nodeId)?.rack === rackId) return -1
  let furthest = -1
  let furthestOffset = -1
  for (const [brokerId, { isLive, logStartOffset, fetchOffset: endOffset }] of leader.followers) {
    if (!isLive || !leader.isr.includes(brokerId) || brokers.get(brokerId)?.rack !== rackId) continue
    if (broker.replicas.unreadableIds.includes(brokerId)) continue
    if (logStartOffset > fetchOffset || endOffset < fetchOffset || endOffset <= furthestOffset) continue
    furthest = brokerId
    furthestOffset = endOffset
  }
  return furthest
}
