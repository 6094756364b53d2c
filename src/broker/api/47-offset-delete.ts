// OffsetDelete: deletes committed offsets of a group, except those of topics that the group subscribes to. KIP-496.

import { joinTopics, splitByExistence } from '../../coordinators/group/existing-partitions.ts'
import { OffsetDelete } from '../../protocol/api/47-offset-delete.ts'
import {
  GROUP_AUTHORIZATION_FAILED,
  INVALID_GROUP_ID,
  NONE,
  TOPIC_AUTHORIZATION_FAILED,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import { handler } from '../handler.ts'

type Response = ResponseOf<typeof OffsetDelete>
type Topic = RequestOf<typeof OffsetDelete>['topics'][number]

export const offsetDelete = handler(OffsetDelete, {
  async handle(broker, request, context) {
    const { groupId } = request
    if (!context.may('DELETE', 'GROUP', groupId)) return refused(GROUP_AUTHORIZATION_FAILED)
    const mayRead = ({ name }: Topic) => context.may('READ', 'TOPIC', name)
    const forbidden = request.topics.filter(topic => !mayRead(topic))
    const { known, unknown } = splitByExistence(broker.image, request.topics.filter(mayRead))
    const topics = [
      ...forbidden.map(topic => refusedTopic(topic, TOPIC_AUTHORIZATION_FAILED)),
      ...unknown.map(topic => refusedTopic(topic, UNKNOWN_TOPIC_OR_PARTITION)),
    ]
    if (groupId === '') return refused(INVALID_GROUP_ID)
    const response = await broker.groups.ask<Response>(groupId, {
      decide: (shard, token) => shard.deleteOffsets({ request: token, body: { ...request, topics: known } }),
      refused,
    })
    return response.errorCode === NONE ? { ...response, topics: joinTopics(topics, response.topics) } : response
  },
  failed: (_request, { errorCode }) => refused(errorCode),
})

function refusedTopic({ name, partitions }: Topic, errorCode: number): Response['topics'][number] {
  return { name, partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })) }
}

function refused(errorCode: number): Response {
  return { errorCode, topics: [] }
}
