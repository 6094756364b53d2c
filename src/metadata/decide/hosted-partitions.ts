// Applies an event of a broker to all partitions that have a replica on it.
import type { Uuid } from '../../util/uuid.ts'
import type { MetadataImage } from '../image/image.ts'
import type { MetadataRecord } from '../image/records.ts'
import { type DecisionContext, minInsyncReplicas, uncleanElectionEnabled } from './decision.ts'
import { changePartition, type PartitionEvent, type Presence } from './partitions.ts'

type PartitionChanged = Extract<MetadataRecord, { type: 'partitionChanged' }>

/** Returns the changes of all partitions that have a replica on this broker, ordered by topic and number. */
export function changedPartitions(
  image: MetadataImage,
  context: DecisionContext,
  o: { readonly brokerId: number; readonly presence: Presence },
  eventOf: (topicId: Uuid, partition: number) => Partial<PartitionEvent>,
): PartitionChanged[] {
  const records: PartitionChanged[] = []
  const steadyForMs = context.steadiness?.(image)
  for (const { name, topicId, partitions } of image.topics.values()) {
    const own = partitions.filter(({ replicas }) => replicas.includes(o.brokerId))
    if (own.length === 0) continue
    const rules = {
      ...o.presence,
      steadyForMs,
      minInsyncReplicas: minInsyncReplicas(image, context, name),
      uncleanElectionEnabled: uncleanElectionEnabled(image, context, name),
    }
    for (const partition of own) {
      const state = changePartition(partition, { ...rules, ...eventOf(topicId, partition.partition) })
      if (state !== undefined) records.push({ type: 'partitionChanged', topicId, state })
    }
  }
  return records
}
