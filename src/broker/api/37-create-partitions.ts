// CreatePartitions: adds partitions to topics; their number never shrinks. KIP-195. The controller's logic is in
// src/metadata/decide/new-partitions.ts. As for CreateTopics, the response waits for the new leaders.
import { CreatePartitions } from '../../protocol/api/37-create-partitions.ts'
import { NONE } from '../../protocol/errors.ts'
import type { RequestOf } from '../../protocol/schema.ts'
import { refusalOn, splitRefused } from '../authorization.ts'
import { handler } from '../handler.ts'
import { beyondQuota } from '../limits/request-quota.ts'

type Topic = RequestOf<typeof CreatePartitions>['topics'][number]

/** Older clients do not know THROTTLING_QUOTA_EXCEEDED. KIP-599. */
const FIRST_VERSION_WITH_QUOTAS = 3

export const createPartitions = handler(CreatePartitions, {
  async handle(broker, request, context) {
    const overQuota = beyondQuota(context.quota, {
      isStrict: context.version >= FIRST_VERSION_WITH_QUOTAS,
      partitionsOf: ({ name, count }: Topic) => Math.max(0, count - (broker.image.topics.get(name)?.partitions.length ?? count)),
    })
    const { allowed, refused } = splitRefused(request.topics, topic => {
      const { name } = topic
      const refusal = context.may('ALTER', 'TOPIC', name) ? overQuota(topic) : refusalOn('TOPIC')
      return refusal && { name, ...refusal }
    })
    if (allowed.length === 0 && refused.length > 0) return { results: refused }
    const response = await broker.afterApplied(broker.controller.createPartitions({ ...request, topics: allowed }))
    const grown = response.results.filter(({ errorCode }) => errorCode === NONE).map(({ name }) => broker.image.topics.get(name)?.topicId)
    if (!request.validateOnly) {
      await broker.replicas.settledWithin(
        grown.filter(topicId => topicId !== undefined),
        request.timeoutMs,
      )
    }
    return { ...response, results: [...response.results, ...refused] }
  },
  failed: (request, { errorCode, errorMessage }) => ({ results: request.topics.map(({ name }) => ({ name, errorCode, errorMessage })) }),
})
