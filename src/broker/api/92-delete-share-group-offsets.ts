// DeleteShareGroupOffsets: a share group without members forgets what it has read of topics. KIP-932.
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
import { ZERO_UUID } from '../../util/uuid.ts'
import { handler } from '../handler.ts'
import { deleteOf, refusedChange, startedTopics } from '../share-delivery/offsets.ts'

export const deleteShareGroupOffsets = handler(DeleteShareGroupOffsets, {
  async answer(broker, { groupId, topics }, context) {
    const { groups, shares, image } = broker
    if (shares === undefined) return refusedChange(UNSUPPORTED_VERSION)
    if (!context.may('DELETE', 'GROUP', groupId)) return refusedChange(GROUP_AUTHORIZATION_FAILED)
    if (groupId === '') return refusedChange(INVALID_GROUP_ID)
    const exists = groups.read(groupId, { read: shard => shard.assigned.shares.held.get(groupId) !== undefined, refused: () => true })
    if (!exists) return refusedChange(GROUP_ID_NOT_FOUND, `Group ${groupId} not found.`)
    const started = startedTopics(broker, groupId)
    if (typeof started === 'number') return refusedChange(started)
    const judged = topics.map(({ topicName }) => {
      const topicId = image.topics.get(topicName)?.topicId ?? ZERO_UUID
      const isKnown = started.has(topicId)
      const mayRead = context.may('READ', 'TOPIC', topicName)
      return { topicName, topicId, errorCode: !mayRead ? TOPIC_AUTHORIZATION_FAILED : isKnown ? NONE : UNKNOWN_TOPIC_OR_PARTITION }
    })
    const deleted = new Set(judged.flatMap(({ topicId, errorCode }) => (errorCode === NONE ? [topicId] : [])))
    const errorCode = await groups.ask<number>(groupId, {
      decide: (shard, request, at) =>
        shard.restartShareGroup(
          { request, groupId, change: before => new Map([...before].filter(([topicId]) => !deleted.has(topicId))) },
          at,
        ),
      refused: code => code,
    })
    if (errorCode !== NONE) return refusedChange(errorCode)
    const responses = judged.map(async each => {
      const code =
        each.errorCode === NONE ? await deleteOf(broker, groupId, new Map([[each.topicId, started.get(each.topicId)!]])) : each.errorCode
      return { ...each, errorCode: code, errorMessage: code === NONE ? null : errorMessage(code) }
    })
    return { errorCode: NONE, errorMessage: null, responses: await Promise.all(responses) }
  },
  failed: (_request, { errorCode, errorMessage: message }) => refusedChange(errorCode, message),
})
