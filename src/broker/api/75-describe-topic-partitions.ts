// DescribeTopicPartitions: topics in the order of their names, in pages. KIP-966.
// - no topics: all that the client may describe
// - a page holds at most responsePartitionLimit partitions, and at most max.request.partition.size.limit; the cursor says where the next
//   page begins

import { isInternalTopic } from '../../coordinators/internal-topics.ts'
import { topicNameError } from '../../metadata/decide/topic-names.ts'
import { DescribeTopicPartitions } from '../../protocol/api/75-describe-topic-partitions.ts'
import {
  INVALID_REQUEST,
  INVALID_TOPIC_EXCEPTION,
  KafkaError,
  NONE,
  TOPIC_AUTHORIZATION_FAILED,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import { ZERO_UUID } from '../../util/uuid.ts'
import { authorizedOperations } from '../authorization.ts'
import type { Broker } from '../broker.ts'
import { handler, type RequestContext } from '../handler.ts'
import { leadersOf, viewOf } from '../partition-view.ts'

type Request = RequestOf<typeof DescribeTopicPartitions>
type Response = ResponseOf<typeof DescribeTopicPartitions>
type TopicResponse = NonNullable<Response['topics']>[number]

export const describeTopicPartitions = handler(DescribeTopicPartitions, {
  handle: (broker, request, context) =>
    broker.departures.withLiveLeaders(
      context.session,
      () => pageOf(broker, request, context),
      ({ topics }) => leadersOf(topics),
    ),
  failed: ({ topics }, { errorCode }) => ({ topics: topics.map(({ name }) => failure(name, errorCode)), nextCursor: null }),
})

async function pageOf(broker: Broker, { topics, responsePartitionLimit, cursor }: Request, context: RequestContext): Promise<Response> {
  const { connection, slices } = context
  if (cursor !== null && cursor.partitionIndex < 0)
    throw new KafkaError(INVALID_REQUEST, `The cursor's partition ${cursor.partitionIndex} is negative.`)
  const all = topics.length === 0
  if (!all && cursor !== null && !topics.some(({ name }) => name === cursor.topicName))
    throw new KafkaError(INVALID_REQUEST, `The cursor's topic ${cursor.topicName} is not in the request's list of topics.`)
  const from = cursor?.topicName ?? ''
  const names = [...new Set(all ? broker.image.topics.keys() : topics.map(({ name }) => name))].filter(name => name >= from).sort()
  let left = Math.max(1, Math.min(responsePartitionLimit, broker.config['max.request.partition.size.limit']))
  const responses: TopicResponse[] = []
  for (const name of names) {
    if (slices.isOver()) await slices.next()
    if (!(all ? context.maySilently('DESCRIBE', 'TOPIC', name) : context.may('DESCRIBE', 'TOPIC', name))) {
      if (!all) responses.push({ ...failure(name, TOPIC_AUTHORIZATION_FAILED), isInternal: false })
      continue
    }
    if (left === 0) return { topics: responses, nextCursor: { topicName: name, partitionIndex: 0 } }
    const topic = broker.image.topics.get(name)
    if (topic === undefined) {
      const errorCode = topicNameError(name) === undefined ? UNKNOWN_TOPIC_OR_PARTITION : INVALID_TOPIC_EXCEPTION
      responses.push({ ...failure(name, errorCode), topicAuthorizedOperations: authorizedOperations(context, 'TOPIC', name) })
      continue
    }
    const first = name === cursor?.topicName ? cursor.partitionIndex : 0
    const page = topic.partitions.slice(first, first + left)
    left -= page.length
    if (slices.isOver(page.length)) await slices.next()
    responses.push({
      errorCode: NONE,
      name,
      topicId: topic.topicId,
      isInternal: isInternalTopic(name),
      partitions: page.map(state => ({
        ...viewOf(broker, topic, state, connection.listenerName),
        errorCode: NONE, // As in Kafka, only the leader id shows that there is no leader.
        eligibleLeaderReplicas: state.elr,
        lastKnownElr: state.lastKnownElr,
      })),
      topicAuthorizedOperations: authorizedOperations(context, 'TOPIC', name),
    })
    const next = first + page.length
    if (next < topic.partitions.length) return { topics: responses, nextCursor: { topicName: name, partitionIndex: next } }
  }
  return { topics: responses, nextCursor: null }
}

function failure(name: string, errorCode: number): TopicResponse {
  return { errorCode, name, topicId: ZERO_UUID, isInternal: isInternalTopic(name), partitions: [] }
}
