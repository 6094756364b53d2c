// Metadata: the brokers, the topics, and the leader of each partition. KIP-4, KIP-430, KIP-516, KIP-700.
// - topics null: all (v0: an empty list means all; later: none). Topics that the client may not describe are left out
// - topics by id: from v12 on. If both a name and an id are given, the id wins
// - unknown topics: created if the client and auto.create.topics.enable allow it, otherwise UNKNOWN_TOPIC_OR_PARTITION
// - brokers: with the endpoint of the listener that the client uses. Recently fenced brokers are included (../departures/)
// - controllerId: this broker, because every broker accepts requests for the controller
// We differ from Kafka:
// - a name that collides with another one (a_b, a.b) gets INVALID_TOPIC_EXCEPTION, not UNKNOWN_TOPIC_OR_PARTITION for ever
// - if all brokers are fenced, as when the last one stops, this broker lists itself. Kafka lists none
// - this request never creates internal topics
// - the response contains the topics that it created (src/broker/maintenance/topic-creation.ts)

import { isQuick } from '../../config/config.ts'
import { isInternalTopic } from '../../coordinators/internal-topics.ts'
import { topicNameError } from '../../metadata/decide/topic-names.ts'
import type { TopicImage } from '../../metadata/image/image.ts'
import { CLIENT_SOFTWARE } from '../../net/kafka/api-versions.ts'
import { Metadata } from '../../protocol/api/03-metadata.ts'
import {
  INVALID_REQUEST,
  INVALID_TOPIC_EXCEPTION,
  KafkaError,
  LEADER_NOT_AVAILABLE,
  LISTENER_NOT_FOUND,
  NONE,
  REPLICA_NOT_AVAILABLE,
  TOPIC_AUTHORIZATION_FAILED,
  UNKNOWN_TOPIC_ID,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import { ZERO_UUID } from '../../util/uuid.ts'
import { authorizedClusterOperations, authorizedOperations, OPERATIONS_OMITTED } from '../authorization.ts'
import type { Broker, BrokerEndpoint } from '../broker.ts'
import { disconnectIfStale } from '../cut-off.ts'
import { handler, type RequestContext } from '../handler.ts'
import { leadersOf, type PartitionView, viewOf } from '../partition-view.ts'

type Request = RequestOf<typeof Metadata>
type TopicResponse = ResponseOf<typeof Metadata>['topics'][number]

export const metadata = handler(Metadata, {
  async handle(broker, request, context) {
    const topics = await broker.departures.withLiveLeaders(context.session, () => topicsFor(broker, request, context), leadersOf)
    disconnectIfStale(broker, context)
    return {
      brokers: brokersFor(broker, request, context),
      clusterId: broker.clusterId,
      controllerId: broker.nodeId,
      topics,
      clusterAuthorizedOperations: authorizedClusterOperations(context, request.includeClusterAuthorizedOperations),
    }
  },
  failed: (request, { errorCode }) => ({
    brokers: [],
    errorCode,
    topics: (request.topics ?? []).map(({ name, topicId }) => ({ errorCode, name: name ?? '', topicId, partitions: [] })),
  }),
})

/**
 * Returns the brokers to list in Metadata. Recently fenced brokers are included for any client that may be librdkafka, whose bindings each
 * send their own software name. Two kinds of client get only live brokers:
 * - Ottla's own client, because it uses this list to abandon an unresponsive broker quickly.
 * - Clients without a name, such as kafkajs. It keeps the list for five minutes, and sends requests to random brokers of it.
 */
function brokersFor(
  broker: Broker,
  request: Request,
  { session: { software }, connection: { listenerName } }: RequestContext,
): readonly BrokerEndpoint[] {
  const unfenced = broker.liveEndpoints(listenerName)
  // librdkafka forgets each broker that is not listed. After an empty list, it may never connect again.
  const live = unfenced.length > 0 ? unfenced : broker.endpointsOf([broker.nodeId], listenerName)
  if (software === undefined || software.name === CLIENT_SOFTWARE.clientSoftwareName || !isQuick(broker.startConfig)) return live
  // Producers and consumers name their topics. Admin tools do not, and would send requests to a broker that was stopped on purpose.
  const withStopped = (request.topics?.length ?? 0) > 0
  const fenced = broker.endpointsOf(broker.departures.justFenced({ withStopped }), listenerName)
  // List fenced brokers last, because some clients try the first broker of the list.
  return [...live, ...fenced.filter(({ nodeId }) => nodeId !== live[0]?.nodeId)]
}

/** Describes the requested topics. This yields to other requests, so a topic that is created or deleted meanwhile may or may not appear. */
async function topicsFor(broker: Broker, request: Request, context: RequestContext): Promise<TopicResponse[]> {
  const { slices } = context
  const responses: TopicResponse[] = []
  if (request.topics === null || (context.version === 0 && request.topics.length === 0)) {
    for (const topic of [...broker.image.topics.values()]) {
      if (!context.maySilently('DESCRIBE', 'TOPIC', topic.name)) continue
      if (slices.isOver(1 + topic.partitions.length)) await slices.next()
      responses.push(describeTopic(broker, topic, request, context))
    }
    return responses
  }
  const seen = new Set<string>()
  const createsTopics = request.allowAutoTopicCreation && broker.config['auto.create.topics.enable']
  /** Names of topics to create, with their positions in the response. */
  const missing = new Map<string, number>()
  for (const { name, topicId } of request.topics) {
    if (slices.isOver()) await slices.next()
    if (context.version < 12 && (name === null || topicId !== ZERO_UUID)) {
      throw new KafkaError(INVALID_REQUEST, 'Topic ids need Metadata v12 or higher.')
    }
    const byId = name === null || topicId !== ZERO_UUID
    const topic = byId ? broker.image.topicsById.get(topicId) : broker.image.topics.get(name)
    const key = topic?.topicId ?? name ?? topicId
    if (seen.has(key)) continue
    seen.add(key)
    if (byId && topic === undefined) {
      responses.push({ errorCode: UNKNOWN_TOPIC_ID, name: null, topicId, partitions: [] })
    } else if (!context.may('DESCRIBE', 'TOPIC', topic?.name ?? name!)) {
      // The response must not tell whether the topic exists, nor the name that belongs to an id.
      responses.push({
        errorCode: TOPIC_AUTHORIZATION_FAILED,
        name: byId ? null : name,
        topicId: byId ? topicId : ZERO_UUID,
        partitions: [],
      })
    } else if (topic !== undefined) {
      if (slices.isOver(topic.partitions.length)) await slices.next()
      responses.push(describeTopic(broker, topic, request, context))
    } else if (createsTopics && !mayCreate(context, name!)) {
      responses.push({
        errorCode: TOPIC_AUTHORIZATION_FAILED,
        name,
        topicId: ZERO_UUID,
        partitions: [],
        isInternal: isInternalTopic(name!),
      })
    } else {
      const unknown = name!
      const isValid = topicNameError(unknown) === undefined
      if (isValid && createsTopics && !isInternalTopic(unknown)) missing.set(unknown, responses.length)
      responses.push({
        errorCode: isValid ? UNKNOWN_TOPIC_OR_PARTITION : INVALID_TOPIC_EXCEPTION,
        name: unknown,
        topicId,
        partitions: [],
        isInternal: isInternalTopic(unknown),
        topicAuthorizedOperations: topicOperations(unknown, request, context),
      })
    }
  }
  if (missing.size === 0) return responses
  const refused = await broker.topicCreation.make([...missing.keys()].map(name => ({ name })))
  for (const [name, place] of missing) {
    const topic = broker.image.topics.get(name)
    if (topic !== undefined) responses[place] = describeTopic(broker, topic, request, context)
    // The name collides with that of another topic, so a retry cannot help.
    else if (refused.get(name)?.errorCode === INVALID_TOPIC_EXCEPTION)
      responses[place] = { ...responses[place]!, errorCode: INVALID_TOPIC_EXCEPTION }
  }
  return responses
}

function mayCreate(context: RequestContext, name: string): boolean {
  return context.maySilently('CREATE', 'CLUSTER') || context.may('CREATE', 'TOPIC', name)
}

function topicOperations(name: string, request: Request, context: RequestContext): number {
  return request.includeTopicAuthorizedOperations ? authorizedOperations(context, 'TOPIC', name) : OPERATIONS_OMITTED
}

function describeTopic(broker: Broker, topic: TopicImage, request: Request, context: RequestContext): TopicResponse {
  const { version, connection } = context
  return {
    errorCode: NONE,
    name: topic.name,
    topicId: topic.topicId,
    isInternal: isInternalTopic(topic.name),
    partitions: topic.partitions.map(state => forVersion(viewOf(broker, topic, state, connection.listenerName), version)),
    topicAuthorizedOperations: topicOperations(topic.name, request, context),
  }
}

/**
 * Adapts a partition to old Metadata versions. Before v6, clients do not know LISTENER_NOT_FOUND. For v0, offline replicas are also
 * removed, because some clients expect to find every replica in the broker list.
 */
function forVersion(view: PartitionView, version: number): PartitionView {
  if (version >= 6) return view
  const errorCode = view.errorCode === LISTENER_NOT_FOUND ? LEADER_NOT_AVAILABLE : view.errorCode
  const { offlineReplicas, replicaNodes, isrNodes } = view
  if (version > 0 || offlineReplicas.length === 0) return errorCode === view.errorCode ? view : { ...view, errorCode }
  const live = (ids: readonly number[]) => ids.filter(id => !offlineReplicas.includes(id))
  return {
    ...view,
    errorCode: errorCode === NONE ? REPLICA_NOT_AVAILABLE : errorCode,
    replicaNodes: live(replicaNodes),
    isrNodes: live(isrNodes),
  }
}
