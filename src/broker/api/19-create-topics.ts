// CreateTopics: each topic succeeds or fails independently; The controller's logic is in src/metadata/decide/topics.ts. KIP-4, KIP-464,
// KIP-525, KIP-516.
// We differ from Kafka: the response waits (within the request's timeout) until the new leaders serve, so a client can produce at once. If
// they take longer, the topic still exists and the response is a success.

import { duplicatesOf } from '../../metadata/decide/decision.ts'
import { MAX_NEW_PARTITIONS } from '../../metadata/image/assignments.ts'
import { CreateTopics } from '../../protocol/api/19-create-topics.ts'
import { KafkaError, POLICY_VIOLATION, TOPIC_AUTHORIZATION_FAILED } from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import { refusalOn, splitRefused } from '../authorization.ts'
import type { Broker } from '../broker.ts'
import { handler, type RequestContext } from '../handler.ts'
import { beyondQuota } from '../limits/request-quota.ts'
import type { TimeSlices } from '../time-slices.ts'

type Request = RequestOf<typeof CreateTopics>
type TopicResponse = ResponseOf<typeof CreateTopics>['topics'][number]

/** Older clients do not know THROTTLING_QUOTA_EXCEEDED. KIP-599. */
const FIRST_VERSION_WITH_QUOTAS = 6
/** Large requests go to the controller in chunks of this many partitions. Applying one chunk blocks each node for about 25 ms. */
const PARTITIONS_PER_DECISION = 1000

export const createTopics = handler(CreateTopics, {
  async handle(broker, request, context) {
    if (request.topics.length > MAX_NEW_PARTITIONS) return { topics: await refuseAll(request.topics, context.slices) }
    const mayCreate = splitRefused(request.topics, refusalOf(context))
    const overQuota = beyondQuota(context.quota, {
      isStrict: context.version >= FIRST_VERSION_WITH_QUOTAS,
      partitionsOf: topicPartitions(broker.config['num.partitions']),
    })
    const { allowed, refused: late } = splitRefused(mayCreate.allowed, topic => {
      const refusal = overQuota(topic)
      return refusal && { name: topic.name, ...refusal }
    })
    const refused: TopicResponse[] = [...mayCreate.refused, ...late]
    if (allowed.length === 0 && refused.length > 0) return { topics: refused }
    const results = await createInSlices(broker, { ...request, topics: allowed })
    const created = results.map(({ topicId }) => topicId).filter(topicId => topicId !== undefined)
    await broker.replicas.settledWithin(created, request.timeoutMs)
    return { topics: [...results.map(topic => forClient(topic, context)), ...refused] }
  },
  failed: (request, { errorCode, errorMessage }) => ({ topics: request.topics.map(({ name }) => ({ name, errorCode, errorMessage })) }),
})

async function createInSlices(broker: Broker, request: Request): Promise<TopicResponse[]> {
  const results: TopicResponse[] = []
  try {
    for (const topics of slicesOf(request, topicPartitions(broker.config['num.partitions'])))
      results.push(...(await broker.afterApplied(broker.controller.createTopics({ ...request, topics }))).topics)
  } catch (error) {
    if (!(error instanceof KafkaError) || results.length === 0) throw error
    for (const { name } of request.topics.slice(results.length)) results.push({ name, errorCode: error.code, errorMessage: error.message })
  }
  return results
}

/** Splits the request's topics into chunks. A topic is never split: a producer that saw only some partitions would misroute keys. */
function slicesOf({ topics, validateOnly }: Request, partitionsOf: ReturnType<typeof topicPartitions>): Request['topics'][] {
  const counts = topics.map(topic => Math.max(0, partitionsOf(topic)))
  const isTooLarge = counts.reduce((sum, count) => sum + count, 0) > MAX_NEW_PARTITIONS
  // Do not split these requests: the controller must see all topics to detect duplicates or too many partitions.
  if (validateOnly || isTooLarge || duplicatesOf(topics.map(({ name }) => name)).size > 0) return [topics]
  const slices: Request['topics'][] = []
  let freeCount = -1
  for (const [i, topic] of topics.entries()) {
    if (counts[i]! > freeCount) {
      slices.push([])
      freeCount = PARTITIONS_PER_DECISION
    }
    slices.at(-1)!.push(topic)
    freeCount -= counts[i]!
  }
  return slices
}

const topicPartitions =
  (byDefault: number) =>
  ({ assignments, numPartitions }: Request['topics'][number]): number =>
    assignments.length > 0 ? assignments.length : numPartitions === -1 ? byDefault : numPartitions

function refusalOf(context: RequestContext): (topic: Request['topics'][number]) => TopicResponse | undefined {
  if (context.maySilently('CREATE', 'CLUSTER')) return () => undefined
  return ({ name }) => (context.may('CREATE', 'TOPIC', name) ? undefined : { name, ...refusalOn('TOPIC') })
}

/** Leaves out the configs of the new topic if the client may not see them. KIP-525. */
function forClient(topic: TopicResponse, context: RequestContext): TopicResponse {
  if (topic.configs === undefined || context.maySilently('DESCRIBE_CONFIGS', 'TOPIC', topic.name)) return topic
  const { name, topicId, errorCode, errorMessage } = topic
  return { name, topicId, errorCode, errorMessage, topicConfigErrorCode: TOPIC_AUTHORIZATION_FAILED }
}

/** Rejects every topic of an oversized request with the controller's error. Forwarding the request would block the controller too long. */
async function refuseAll(topics: Request['topics'], slices: TimeSlices): Promise<TopicResponse[]> {
  const errorMessage = 'Excessively large number of partitions per request.'
  const seen = new Set<string>()
  const refused: TopicResponse[] = []
  for (const { name } of topics) {
    if (slices.isOver()) await slices.next()
    if (seen.has(name)) continue
    seen.add(name)
    refused.push({ name, errorCode: POLICY_VIOLATION, errorMessage })
  }
  return refused
}
