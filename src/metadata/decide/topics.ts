// CreateTopics (19) and DeleteTopics (20). The functions return the response bodies of these APIs.
// Facts: org.apache.kafka.controller.ReplicationControlManager, org.apache.kafka.common.internals.Topic; KIP-4, KIP-464, KIP-525, KIP-516.
import { brokerValue, describeTopicConfigs, topicValue } from '../../config/config.ts'
import type { CreateTopics } from '../../protocol/api/19-create-topics.ts'
import type { DeleteTopics } from '../../protocol/api/20-delete-topics.ts'
import {
  INVALID_CONFIG,
  INVALID_PARTITIONS,
  INVALID_REPLICA_ASSIGNMENT,
  INVALID_REPLICATION_FACTOR,
  INVALID_REQUEST,
  INVALID_TOPIC_EXCEPTION,
  NONE,
  POLICY_VIOLATION,
  TOPIC_ALREADY_EXISTS,
  TOPIC_DELETION_DISABLED,
  UNKNOWN_TOPIC_ID,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import { type Uuid, uuidFromBytes, uuidToBytes, ZERO_UUID } from '../../util/uuid.ts'
import { checkReplicas, MAX_NEW_PARTITIONS } from '../image/assignments.ts'
import { type MetadataImage, type TopicImage, topicResource } from '../image/image.ts'
import type { MetadataRecord } from '../image/records.ts'
import { checkTopicValues } from './configs.ts'
import { type ApiError, apiError, configLayers, type Decision, type DecisionContext, duplicatesOf, ownLayers } from './decision.ts'
import { defaultFactorKey } from './growth.ts'
import { newPartition, presence } from './partitions.ts'
import { placementBrokers, placeReplicas } from './placement.ts'
import { foldedName, topicNameError } from './topic-names.ts'

type CreateRequest = RequestOf<typeof CreateTopics> & {
  /**
   * The same in each attempt of one request; -1 or missing from older releases. The ids of the new topics end with its low bytes, so any
   * later controller can tell which request has created a topic. The rest of an id is random, so a deleted topic's id never returns.
   */
  readonly requestId?: number
}
type NewTopic = CreateRequest['topics'][number]
type CreateResponse = ResponseOf<typeof CreateTopics>
type DeleteResponse = ResponseOf<typeof DeleteTopics>

export const REQUEST_ID_BYTES = 6
const METADATA_TOPIC = '__cluster_metadata'

/**
 * Each topic succeeds or fails independently. With validateOnly the decision has no records, but the same answer with topic ids of zero.
 */
export function decideCreateTopics(image: MetadataImage, request: CreateRequest, context: DecisionContext): Decision<CreateResponse> {
  const defaults = newTopicDefaults(image, context)
  const idSuffix = idSuffixOf(request)
  const total = request.topics.reduce((sum, { numPartitions, assignments }) => {
    return sum + Math.max(assignments.length, numPartitions === -1 ? defaults.partitionCount : numPartitions)
  }, 0)
  const doubled = duplicatesOf(request.topics.map(({ name }) => name))
  const taken = takenNames(image, request.topics)
  const records: MetadataRecord[] = []
  const answered = new Set<string>()
  const topics: CreateResponse['topics'][number][] = []
  const created = (name: string, topicId: Uuid, { replicas, configs }: TopicPlan) => ({
    name,
    topicId,
    errorCode: NONE,
    errorMessage: null,
    numPartitions: replicas.length,
    replicationFactor: replicas[0]!.length,
    configs: describeTopicConfigs(context.config, { ...configLayers(image, context.nodeId), topic: configs }, null),
  })
  for (const topic of request.topics) {
    if (answered.has(topic.name)) continue
    answered.add(topic.name)
    const existing = image.topics.get(topic.name)
    if (existing !== undefined && idSuffix?.equals(uuidToBytes(existing.topicId).subarray(-REQUEST_ID_BYTES)) === true) {
      topics.push(created(topic.name, existing.topicId, planOf(image, existing)))
      continue
    }
    const plan =
      total > MAX_NEW_PARTITIONS
        ? apiError(POLICY_VIOLATION, `Excessively large number of partitions per request: ${total}, at most ${MAX_NEW_PARTITIONS}.`)
        : doubled.has(topic.name)
          ? apiError(INVALID_REQUEST, 'Duplicate topic name.')
          : (checkName(topic.name, taken) ?? planTopic(image, topic, context, defaults))
    if ('errorCode' in plan) {
      topics.push({ name: topic.name, topicId: ZERO_UUID, ...plan })
      continue
    }
    taken.set(foldedName(topic.name), topic.name)
    const topicId = request.validateOnly ? ZERO_UUID : freshTopicId(image, context, idSuffix)
    if (!request.validateOnly) records.push(...recordsOfTopic(image, { ...plan, name: topic.name, topicId }, context))
    topics.push(created(topic.name, topicId, plan))
  }
  return { records, response: { throttleTimeMs: 0, topics } }
}

/**
 * Each topic succeeds or fails independently. A topic that the request names more than once is refused, with one answer.
 * `topicNames` has the topics in versions below 6.
 * If deletion is disabled, every topic gets TOPIC_DELETION_DISABLED. Versions below 3 do not know that error and get INVALID_REQUEST.
 */
export function decideDeleteTopics(
  image: MetadataImage,
  request: RequestOf<typeof DeleteTopics>,
  context: DecisionContext,
): Decision<DeleteResponse> {
  const asked = [...request.topics, ...request.topicNames.map(name => ({ name, topicId: ZERO_UUID }))]
  const doubledNames = duplicatesOf(asked.map(({ name }) => name).filter(name => name !== null))
  const doubledIds = duplicatesOf(asked.map(({ topicId }) => topicId).filter(id => id !== ZERO_UUID))
  const namedIds = new Set(asked.map(({ name }) => (name === null ? undefined : image.topics.get(name)?.topicId)))
  const askedIds = new Set(asked.map(({ topicId }) => topicId))
  const refusalOf = (name: string | null, topicId: Uuid): ApiError | undefined => {
    const byId = topicId !== ZERO_UUID
    if (!context.config['delete.topic.enable']) return apiError(TOPIC_DELETION_DISABLED)
    if (byId && name !== null) return apiError(INVALID_REQUEST, 'You may not specify both topic name and topic id.')
    if (!byId && name === null) return apiError(INVALID_REQUEST, 'Neither topic name nor id were specified.')
    if (name !== null && doubledNames.has(name)) return apiError(INVALID_REQUEST, 'Duplicate topic name.')
    if (doubledIds.has(topicId)) return apiError(INVALID_REQUEST, 'Duplicate topic id.')
    return undefined
  }
  const records: MetadataRecord[] = []
  const answered = new Set<string>()
  const responses: DeleteResponse['responses'][number][] = []
  for (const { name, topicId } of asked) {
    const byId = topicId !== ZERO_UUID
    const topic = byId ? image.topicsById.get(topicId) : image.topics.get(name ?? '')
    const key = topic?.topicId ?? (byId ? topicId : `name ${name}`)
    if (answered.has(key)) continue
    answered.add(key)
    const refusal = refusalOf(name, topicId)
    if (refusal !== undefined) {
      responses.push({ name, topicId, ...refusal })
    } else if (topic === undefined) {
      responses.push({ name, topicId, ...apiError(byId ? UNKNOWN_TOPIC_ID : UNKNOWN_TOPIC_OR_PARTITION) })
    } else if (namedIds.has(topic.topicId) && askedIds.has(topic.topicId)) {
      const both = apiError(INVALID_REQUEST, 'The provided topic name maps to an ID that was already supplied.')
      responses.push({ name: topic.name, topicId: topic.topicId, ...both })
    } else {
      records.push({ type: 'topicDeleted', topicId: topic.topicId })
      responses.push({ name: topic.name, topicId: topic.topicId, errorCode: NONE, errorMessage: null })
    }
  }
  return { records, response: { throttleTimeMs: 0, responses } }
}

interface TopicPlan {
  /** Broker ids of the replicas, for each partition. */
  readonly replicas: readonly (readonly number[])[]
  readonly configs: ReadonlyMap<string, string>
}

interface TopicDefaults {
  readonly partitionCount: number
  readonly replicationFactorOf: (topic: string) => number
}

function newTopicDefaults(image: MetadataImage, context: DecisionContext): TopicDefaults {
  const layers = ownLayers(image, context)
  return {
    partitionCount: brokerValue(context.config, layers, 'num.partitions'),
    replicationFactorOf: topic => brokerValue(context.config, layers, defaultFactorKey(image, topic)),
  }
}

/** Returns the names of existing topics that the new ones could collide with, by their folded name. */
function takenNames(image: MetadataImage, topics: readonly NewTopic[]): Map<string, string> {
  const taken = new Map<string, string>()
  const wanted = new Set(
    topics
      .map(({ name }) => name)
      .filter(name => /[._]/.test(name))
      .map(foldedName),
  )
  if (wanted.size > 0) for (const name of image.topics.keys()) if (wanted.has(foldedName(name))) taken.set(foldedName(name), name)
  for (const { name } of topics) if (image.topics.has(name)) taken.set(foldedName(name), name)
  return taken
}

function checkName(name: string, taken: ReadonlyMap<string, string>): ApiError | undefined {
  const wrong = topicNameError(name)
  if (wrong !== undefined) return apiError(INVALID_TOPIC_EXCEPTION, wrong)
  if (name === METADATA_TOPIC) return apiError(INVALID_REQUEST, `Creation of internal topic ${METADATA_TOPIC} is prohibited.`)
  const other = taken.get(foldedName(name))
  if (other === undefined) return undefined
  if (other === name) return apiError(TOPIC_ALREADY_EXISTS, `Topic '${name}' already exists.`)
  return apiError(INVALID_TOPIC_EXCEPTION, `Topic '${name}' collides with existing topic: ${other}`)
}

function planTopic(image: MetadataImage, topic: NewTopic, context: DecisionContext, defaults: TopicDefaults): TopicPlan | ApiError {
  const configs = new Map<string, string>()
  for (const { name, value } of topic.configs) {
    if (value === null) return apiError(INVALID_CONFIG, `Null value not supported for topic configs: ${name}`)
    configs.set(name, value)
  }
  const wrong = checkTopicValues(image, context, { values: configs })
  if (wrong !== undefined) return apiError(INVALID_CONFIG, wrong)
  const replicas = topic.assignments.length > 0 ? assigned(image, topic) : placed(image, topic, context, defaults)
  return 'errorCode' in replicas ? replicas : { replicas, configs }
}

function planOf(image: MetadataImage, { name, partitions }: TopicImage): TopicPlan {
  return { replicas: partitions.map(({ replicas }) => replicas), configs: image.configs.get(topicResource(name)) ?? new Map() }
}

function placed(
  image: MetadataImage,
  { name, numPartitions, replicationFactor }: NewTopic,
  { random }: DecisionContext,
  defaults: TopicDefaults,
): number[][] | ApiError {
  if (replicationFactor !== -1 && replicationFactor <= 0)
    return apiError(INVALID_REPLICATION_FACTOR, 'Replication factor must be larger than 0, or -1 to use the default value.')
  if (numPartitions !== -1 && numPartitions <= 0)
    return apiError(INVALID_PARTITIONS, 'Number of partitions was set to an invalid non-positive value.')
  const replicas = placeReplicas({
    brokers: placementBrokers(image),
    partitionCount: numPartitions === -1 ? defaults.partitionCount : numPartitions,
    replicationFactor: replicationFactor === -1 ? defaults.replicationFactorOf(name) : replicationFactor,
    random,
  })
  return typeof replicas === 'string' ? apiError(INVALID_REPLICATION_FACTOR, replicas) : replicas
}

function assigned(image: MetadataImage, { numPartitions, replicationFactor, assignments }: NewTopic): (readonly number[])[] | ApiError {
  if (numPartitions !== -1)
    return apiError(INVALID_REQUEST, 'A manual partition assignment was specified, but numPartitions was not set to -1.')
  if (replicationFactor !== -1)
    return apiError(INVALID_REQUEST, 'A manual partition assignment was specified, but replication factor was not set to -1.')
  const replicas: (readonly number[])[] = []
  for (const { partitionIndex, brokerIds } of assignments) {
    if (partitionIndex in replicas)
      return apiError(INVALID_REPLICA_ASSIGNMENT, `Found multiple manual partition assignments for partition ${partitionIndex}`)
    if (partitionIndex < 0 || partitionIndex >= assignments.length)
      return apiError(INVALID_REPLICA_ASSIGNMENT, 'partitions should be a consecutive 0-based integer sequence')
    replicas[partitionIndex] = brokerIds
  }
  const wrong = checkReplicas(image, replicas, { firstPartition: 0, replicationFactor: replicas[0]!.length })
  return wrong === undefined ? replicas : apiError(INVALID_REPLICA_ASSIGNMENT, wrong)
}

function idSuffixOf({ requestId = -1 }: CreateRequest): Buffer | undefined {
  if (requestId < 0) return undefined
  const suffix = Buffer.alloc(REQUEST_ID_BYTES)
  suffix.writeUIntBE(requestId % 256 ** REQUEST_ID_BYTES, 0, REQUEST_ID_BYTES)
  return suffix
}

function freshTopicId(image: MetadataImage, { random }: DecisionContext, suffix: Buffer | undefined): Uuid {
  for (;;) {
    const bytes = random.bytes(16)
    suffix?.copy(bytes, bytes.length - suffix.length)
    const id = uuidFromBytes(bytes)
    if (!image.topicsById.has(id)) return id
  }
}

function recordsOfTopic(
  image: MetadataImage,
  topic: TopicPlan & { readonly name: string; readonly topicId: Uuid },
  context: DecisionContext,
): MetadataRecord[] {
  const { name, topicId } = topic
  const layers = { ...configLayers(image, context.nodeId), topic: topic.configs }
  const rules = { ...presence(image), minInsyncReplicas: topicValue(context.config, layers, 'min.insync.replicas') }
  const resource = topicResource(name)
  return [
    { type: 'topicCreated', name, topicId },
    ...[...topic.configs].map(([key, value]): MetadataRecord => ({ type: 'configChanged', resource, key, value })),
    ...topic.replicas.map((replicas, partition): MetadataRecord => {
      return { type: 'partitionCreated', topicId, state: newPartition(partition, replicas, rules) }
    }),
  ]
}
