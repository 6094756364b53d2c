// Topics in the admin client: their types, and the conversions from and to Kafka's messages.
import type { Uuid } from '../../util/uuid.ts'
import type { TopicMetadata } from '../engine.ts'

/** A topic to create. */
export interface NewTopic {
  readonly name: string
  /** Number of partitions, from 1 on. Default: the broker's `num.partitions`. */
  readonly numPartitions?: number | undefined
  /** Replicas of each partition. Default: the broker's `default.replication.factor`. */
  readonly replicationFactor?: number | undefined
  /**
   * For each partition the broker ids of its replicas, the preferred leader first.
   * Cannot be combined with `numPartitions` or `replicationFactor`.
   */
  readonly assignments?: readonly (readonly number[])[] | undefined
  /** Topic configuration, such as `{ 'retention.ms': 60_000 }`. Keys that are not given have the broker's defaults. */
  readonly configs?: Readonly<Record<string, string | number | boolean | null>> | undefined
}

/** A topic that was created. */
export interface CreatedTopic {
  readonly name: string
  readonly topicId: Uuid
  /** -1 from brokers older than Kafka 2.4. */
  readonly numPartitions: number
  /** -1 from brokers older than Kafka 2.4. */
  readonly replicationFactor: number
}

/** A topic as `listTopics` returns it. */
export interface TopicListing {
  readonly name: string
  readonly topicId: Uuid
  /** True for topics that the brokers use themselves, such as `__consumer_offsets`. */
  readonly isInternal: boolean
}

/** A topic with its partitions. */
export interface TopicDescription extends TopicListing {
  readonly partitions: readonly PartitionDescription[]
}

/** A partition with its leader and replicas. */
export interface PartitionDescription {
  readonly partition: number
  /** Node id of the leader; -1 if there is none at the moment. */
  readonly leaderId: number
  readonly leaderEpoch: number
  /** Node ids of all replicas, the preferred leader first. */
  readonly replicas: readonly number[]
  /** Node ids of the in-sync replicas. */
  readonly isr: readonly number[]
}

export function topicDescription({ name, topicId, isInternal, partitions }: TopicMetadata): TopicDescription {
  const described = partitions.map(({ partition, leaderId, leaderEpoch, replicas, isr }) => ({
    partition,
    leaderId,
    leaderEpoch,
    replicas,
    isr,
  }))
  return { name, topicId, isInternal, partitions: described }
}

/** `configValue` has already turned the values of `configs` into text. */
export function creatableTopic({ name, numPartitions, replicationFactor, assignments, configs }: NewTopic) {
  return {
    name,
    numPartitions: numPartitions ?? -1,
    replicationFactor: replicationFactor ?? -1,
    assignments: (assignments ?? []).map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
    configs: Object.entries(configs ?? {}).map(([key, value]) => ({ name: key, value: value as string | null })),
  }
}
