// Requests of the admin client about topics.
// If the answer to a change is lost, the change is sent again. So a topic that was just created may be reported as TOPIC_ALREADY_EXISTS,
// and a deleted one as unknown, as with Kafka's own client.
import { CreateTopics } from '../../protocol/api/19-create-topics.ts'
import { DeleteTopics } from '../../protocol/api/20-delete-topics.ts'
import { CreatePartitions } from '../../protocol/api/37-create-partitions.ts'
import { NONE } from '../../protocol/errors.ts'
import { type Given, option, required, type Settled } from '../../util/input/options.ts'
import { configValue, flag, listOf, mapOf, name, nullable, type Shape, whole } from '../../util/input/shape.ts'
import { type Uuid, ZERO_UUID } from '../../util/uuid.ts'
import { ANSWER_MARGIN_MS, refusal, type TopicMetadata } from '../engine.ts'
import { INT16_MAX, INT32_MAX, NODE_ID } from '../input.ts'
import type { Arguments } from './arguments.ts'
import { type AdminCall, type AdminOptions, metadataOf } from './call.ts'
import { changeEach } from './outcomes.ts'

const BROKERS_CHOICE = -1
type TopicConfigs = Readonly<Record<string, string | number | boolean | null>>

export const NEW_TOPIC = {
  name: required(name),
  /** Number of partitions, from 1 on. Default: the broker's `num.partitions`. */
  numPartitions: option(whole(BROKERS_CHOICE, INT32_MAX), BROKERS_CHOICE),
  /** Replicas of each partition. Default: the broker's `default.replication.factor`. */
  replicationFactor: option(whole(BROKERS_CHOICE, INT16_MAX), BROKERS_CHOICE),
  /**
   * For each partition the broker ids of its replicas, the preferred leader first.
   * Cannot be combined with `numPartitions` or `replicationFactor`.
   */
  assignments: option(listOf(listOf(NODE_ID)), []),
  /** Topic configuration, such as `{ 'retention.ms': 60_000 }`. Keys that are not given have the broker's defaults. */
  configs: option(mapOf(nullable(configValue)) as Shape<TopicConfigs>, {}),
}

/** A topic to create. */
export interface NewTopic extends Given<typeof NEW_TOPIC, undefined> {}

export const NEW_PARTITIONS = {
  /** Name of the topic. */
  name: required(name),
  /** The new total number of partitions. */
  count: required(whole(1, INT32_MAX)),
  /** For each new partition the broker ids of its replicas. Default: the controller chooses them. */
  assignments: option(listOf(listOf(NODE_ID))),
}

/** Partitions to add to a topic. */
export interface NewPartitions extends Given<typeof NEW_PARTITIONS> {}

export const LIST_TOPICS_OPTIONS = {
  /** True: also list internal topics such as `__consumer_offsets`. Default: false. */
  includeInternal: option(flag, false),
}

/** Options of `listTopics`. */
export interface ListTopicsOptions extends AdminOptions, Given<typeof LIST_TOPICS_OPTIONS> {}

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

export async function createTopics(call: AdminCall, { topics, options }: Arguments<'createTopics'>): Promise<CreatedTopic[]> {
  const created = await changeEach(call, {
    operation: 'createTopics',
    items: topics,
    nameOf: topic => topic.name,
    send: async (connection, pending, timeoutMs) => {
      const request = { topics: pending.map(creatableTopic), timeoutMs, validateOnly: options.validateOnly }
      const answer = await connection.request(CreateTopics, request, { timeoutMs: timeoutMs + ANSWER_MARGIN_MS })
      return answer.topics.map(result => [result.name, result])
    },
  })
  return topics.map(({ name }) => {
    const { topicId, numPartitions, replicationFactor } = created.get(name)!
    return { name, topicId, numPartitions, replicationFactor }
  })
}

export async function deleteTopics(call: AdminCall, { names }: Arguments<'deleteTopics'>): Promise<void> {
  await changeEach(call, {
    operation: 'deleteTopics',
    items: names,
    nameOf: name => name,
    send: async (connection, pending, timeoutMs) => {
      const request = { topics: pending.map(name => ({ name, topicId: ZERO_UUID })), topicNames: pending, timeoutMs }
      const answer = await connection.request(DeleteTopics, request, { timeoutMs: timeoutMs + ANSWER_MARGIN_MS })
      return answer.responses.map(result => [result.name ?? '', result])
    },
  })
  for (const name of names) call.cluster.unwant(name)
}

export async function createPartitions(call: AdminCall, { topics, options }: Arguments<'createPartitions'>): Promise<void> {
  const { cluster } = call
  await changeEach(call, {
    operation: 'createPartitions',
    items: topics,
    nameOf: topic => topic.name,
    send: async (connection, pending, timeoutMs) => {
      const resized = pending.map(({ name, count, assignments }) => ({
        name,
        count,
        assignments: assignments?.map(brokerIds => ({ brokerIds })) ?? null,
      }))
      const request = { topics: resized, timeoutMs, validateOnly: options.validateOnly }
      const answer = await connection.request(CreatePartitions, request, { timeoutMs: timeoutMs + cluster.options.requestTimeoutMs })
      return answer.results.map(result => [result.name, result])
    },
  })
  cluster.stale()
}

export async function listTopics(call: AdminCall, { options }: Arguments<'listTopics'>): Promise<TopicListing[]> {
  const { topics } = await metadataOf(call, null)
  return topics
    .filter(({ topic }) => options.includeInternal || !topic.isInternal)
    .map(({ topic: { name, topicId, isInternal } }) => ({ name, topicId, isInternal }))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
}

export async function describeTopics(call: AdminCall, { names }: Arguments<'describeTopics'>): Promise<TopicDescription[]> {
  const { topics } = await metadataOf(call, names)
  const described = new Map(topics.map(entry => [entry.topic.name, entry]))
  return (names ?? [...described.keys()].sort()).map(name => {
    const { errorCode, topic } = described.get(name)!
    if (errorCode !== NONE) throw refusal(errorCode, `topic '${name}'`, null).about({ topic: name })
    return topicDescription(topic)
  })
}

function topicDescription({ name, topicId, isInternal, partitions }: TopicMetadata): TopicDescription {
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
function creatableTopic({ assignments, configs, ...topic }: Settled<typeof NEW_TOPIC>) {
  return {
    ...topic,
    assignments: assignments.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
    configs: Object.entries(configs).map(([key, value]) => ({ name: key, value: value as string | null })),
  }
}
