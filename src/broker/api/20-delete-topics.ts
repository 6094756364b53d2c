// DeleteTopics: by name, and from v6 on also by id; src/metadata/decide/topics.ts decides. KIP-516.
// - the data is renamed at once and removed after file.delete.delay.ms
// - TOPIC_DELETION_DISABLED is sent as INVALID_REQUEST below v3, because these clients do not know it
// - a client that may not describe a topic does not learn its name, nor whether it exists
import { duplicatesOf } from '../../metadata/decide/decision.ts'
import { DeleteTopics } from '../../protocol/api/20-delete-topics.ts'
import { INVALID_REQUEST, TOPIC_DELETION_DISABLED } from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import { ZERO_UUID } from '../../util/uuid.ts'
import { refusalOn, sortOut } from '../authorization.ts'
import type { AdminNode } from '../broker.ts'
import { adminHandler, type RequestContext } from '../handler.ts'
import { beyondQuota } from '../limits/allowance.ts'

type Target = RequestOf<typeof DeleteTopics>['topics'][number]
type TopicAnswer = ResponseOf<typeof DeleteTopics>['responses'][number]

/** Older clients do not know THROTTLING_QUOTA_EXCEEDED. KIP-599. */
const FIRST_VERSION_WITH_QUOTAS = 5

export const deleteTopics = adminHandler(DeleteTopics, {
  async answer(broker, request, context) {
    const targets = [...request.topics, ...request.topicNames.map(name => ({ name, topicId: ZERO_UUID }))]
    const mayDelete = sortOut(targets, refusalOf(broker, targets, context))
    const overQuota = beyondQuota(context.allowance, {
      isStrict: context.version >= FIRST_VERSION_WITH_QUOTAS,
      partitionsOf: ({ name, topicId }: Target) =>
        (name === null ? broker.image.topicsById.get(topicId) : broker.image.topics.get(name))?.partitions.length ?? 0,
    })
    const { allowed, refused: late } = sortOut(mayDelete.allowed, target => {
      const refusal = overQuota(target)
      return refusal && { ...target, ...refusal }
    })
    const refused: TopicAnswer[] = [...mayDelete.refused, ...late]
    if (allowed.length === 0 && refused.length > 0) return { responses: refused }
    const response = await broker.agreed(broker.controller.deleteTopics({ ...request, topics: allowed, topicNames: [] }))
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

/** Targets that are wrong in themselves, or unknown, are left to the controller, which has errors of its own for them. */
function refusalOf(
  { config, image }: AdminNode,
  targets: readonly Target[],
  context: RequestContext,
): (target: Target) => TopicAnswer | undefined {
  if (!config['delete.topic.enable'] || context.maySilently('DELETE', 'CLUSTER')) return () => undefined
  const duplicateNames = duplicatesOf(targets.map(({ name }) => name).filter(name => name !== null))
  const duplicateIds = duplicatesOf(targets.map(({ topicId }) => topicId).filter(id => id !== ZERO_UUID))
  return ({ name, topicId }) => {
    const byId = topicId !== ZERO_UUID
    const known = byId ? image.topicsById.get(topicId)?.name : name
    if (known === undefined || known === null || (byId && name !== null)) return undefined
    if (duplicateNames.has(known) || duplicateIds.has(topicId)) return undefined
    const mayDescribe = context.may('DESCRIBE', 'TOPIC', known)
    const mayDelete = context.may('DELETE', 'TOPIC', known)
    if (byId) return mayDelete ? undefined : { name: mayDescribe ? known : null, topicId, ...refusalOn('TOPIC') }
    const isUnknown = mayDescribe && !image.topics.has(known)
    return isUnknown || (mayDescribe && mayDelete) ? undefined : { name, topicId, ...refusalOn('TOPIC') }
  }
}
