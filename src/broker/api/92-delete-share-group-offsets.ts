// DeleteShareGroupOffsets: deletes the offsets of an empty share group for the given topics. KIP-932.
import { DeleteShareGroupOffsets } from '../../protocol/api/92-delete-share-group-offsets.ts'
import {
  errorMessage,
  GROUP_AUTHORIZATION_FAILED,
  GROUP_ID_NOT_FOUND,
  INVALID_GROUP_ID,
  NONE,
  TOPIC_AUTHORIZATION_FAILED,
  UNKNOWN_TOPIC_OR_PARTITION,
  UNSUPPORTED_VERSION,
} from '../../protocol/errors.ts'
import { type Uuid, ZERO_UUID } from '../../util/uuid.ts'
import { handler } from '../handler.ts'
import { deleteOf, refusedChange, startedTopics } from '../share-delivery/offsets.ts'

export const deleteShareGroupOffsets = handler(DeleteShareGroupOffsets, {
  async handle(broker, { groupId, topics }, context) {
    const { groups, shares, image } = broker
    if (shares === undefined) return refusedChange(UNSUPPORTED_VERSION)
    if (!context.may('DELETE', 'GROUP', groupId)) return refusedChange(GROUP_AUTHORIZATION_FAILED)
    if (groupId === '') return refusedChange(INVALID_GROUP_ID)
    const exists = groups.read(groupId, { read: shard => shard.assigned.shares.held.get(groupId) !== undefined, refused: () => true })
    if (!exists) return refusedChange(GROUP_ID_NOT_FOUND, `Group ${groupId} not found.`)
    const started = startedTopics(broker, groupId)
    if (typeof started === 'number') return refusedChange(started)
    const forget = (topicIds: readonly Uuid[]) =>
      groups.ask<number>(groupId, {
        decide: (shard, request, at) =>
          shard.restartShareGroup(
            { request, groupId, change: before => new Map([...before].filter(([topicId]) => !topicIds.includes(topicId))) },
            at,
          ),
        refused: code => code,
      })
    const refusal = await forget([]) // With no topics, this only checks the group: it must have no members.
    if (refusal !== NONE) return refusedChange(refusal)
    const judged = topics.map(({ topicName }) => {
      const topicId = image.topics.get(topicName)?.topicId ?? ZERO_UUID
      const isKnown = started.has(topicId)
      const mayRead = context.may('READ', 'TOPIC', topicName)
      return { topicName, topicId, errorCode: !mayRead ? TOPIC_AUTHORIZATION_FAILED : isKnown ? NONE : UNKNOWN_TOPIC_OR_PARTITION }
    })
    const responses = await Promise.all(
      judged.map(async each => {
        const own = each.errorCode === NONE ? new Map([[each.topicId, started.get(each.topicId)!]]) : undefined
        const code = own === undefined ? each.errorCode : await deleteOf(broker, groupId, own)
        return { ...each, errorCode: code, errorMessage: code === NONE ? null : errorMessage(code) }
      }),
    )
    // Remove a topic from the group only after its share state is deleted, so that a failed request can be retried.
    const errorCode = await forget(responses.flatMap(each => (each.errorCode === NONE ? [each.topicId] : [])))
    return errorCode === NONE ? { errorCode, errorMessage: null, responses } : refusedChange(errorCode)
  },
  failed: (_request, { errorCode, errorMessage: message }) => refusedChange(errorCode, message),
})
