// DeleteTopics: by name, and from v6 on also by id; The controller's logic is in src/metadata/decide/topics.ts. KIP-516.
// - the data is renamed at once and removed after file.delete.delay.ms
// - TOPIC_DELETION_DISABLED is sent as INVALID_REQUEST below v3, because these clients do not know it
// - a client that may not describe a topic does not learn its name, nor whether it exists
import { apiError } from '../../metadata/decide/decision.ts'
import { DeleteTopics } from '../../protocol/api/20-delete-topics.ts'
import { INVALID_REQUEST, TOPIC_DELETION_DISABLED, UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION } from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import { ZERO_UUID } from '../../util/uuid.ts'
import { refusalOn, splitRefused } from '../authorization.ts'
import type { AdminNode } from '../broker.ts'
import { adminHandler, type RequestContext } from '../handler.ts'
import { beyondQuota } from '../limits/request-quota.ts'

type Target = RequestOf<typeof DeleteTopics>['topics'][number]
type TopicResponse = ResponseOf<typeof DeleteTopics>['responses'][number]

/** Older clients do not know THROTTLING_QUOTA_EXCEEDED. KIP-599. */
const FIRST_VERSION_WITH_QUOTAS = 5

export const deleteTopics = adminHandler(DeleteTopics, {
  async handle(broker, request, context) {
    const targets = [...request.topics, ...request.topicNames.map(name => ({ name, topicId: ZERO_UUID }))]
    const mayDelete = splitRefused(targets, refusalOf(broker, context))
    const overQuota = beyondQuota(context.quota, {
      isStrict: context.version >= FIRST_VERSION_WITH_QUOTAS,
      partitionsOf: ({ name, topicId }: Target) =>
        (name === null ? broker.image.topicsById.get(topicId) : broker.image.topics.get(name))?.partitions.length ?? 0,
    })
    const { allowed, refused: late } = splitRefused(mayDelete.allowed, target => {
      const refusal = overQuota(target)
      return refusal && { ...target, ...refusal }
    })
    const refused: TopicResponse[] = [...mayDelete.refused, ...late]
    const response =
      allowed.length === 0 && refused.length > 0
        ? { responses: [] }
        : await broker.afterApplied(broker.controller.deleteTopics({ ...request, topics: allowed, topicNames: [] }))
    const responses = [...response.responses, ...refused]
    if (context.version >= 3) return { ...response, responses }
    return {
      ...response,
      responses: responses.map(each => (each.errorCode === TOPIC_DELETION_DISABLED ? { ...each, errorCode: INVALID_REQUEST } : each)),
    }
  },
  failed: ({ topics, topicNames }, { errorCode, errorMessage }) => ({
    responses: [
      ...topics.map(({ name, topicId }) => ({ name, topicId, errorCode, errorMessage })),
      ...topicNames.map(name => ({ name, topicId: ZERO_UUID, errorCode, errorMessage })),
    ],
  }),
})

/**
 * Returns the ACL check for topics to delete. An unknown topic id is refused here: it cannot be authorized, and the controller might know
 * the topic and delete it.
 */
function refusalOf({ config, image }: AdminNode, context: RequestContext): (target: Target) => TopicResponse | undefined {
  if (context.maySilently('DELETE', 'CLUSTER')) return () => undefined
  return ({ name, topicId }) => {
    const byId = topicId !== ZERO_UUID
    // A topic with both a name and an id, or with neither, needs no ACL check, because the controller rejects it.
    if (byId === (name !== null)) return undefined
    const known = name ?? image.topicsById.get(topicId)?.name
    const mayDescribe = known !== undefined && context.may('DESCRIBE', 'TOPIC', known)
    if (known !== undefined && context.may('DELETE', 'TOPIC', known) && (byId || mayDescribe)) return undefined
    if (!config['delete.topic.enable']) return { name, topicId, ...apiError(TOPIC_DELETION_DISABLED) }
    if (known === undefined) return { name, topicId, ...apiError(UNKNOWN_TOPIC_ID) }
    if (mayDescribe && !image.topics.has(known)) return { name, topicId, ...apiError(UNKNOWN_TOPIC_OR_PARTITION) }
    return { name: mayDescribe ? known : name, topicId, ...refusalOn('TOPIC') }
  }
}
