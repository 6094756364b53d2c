// DescribeShareGroupOffsets: the start offsets of share groups. KIP-932, KIP-1226 (v1: lag).
// - topics null: all topics that the group has read, of those that the client may describe
// - a partition that the group has not begun to read has the offset -1
import { DescribeShareGroupOffsets } from '../../protocol/api/90-describe-share-group-offsets.ts'
import { errorMessage, GROUP_AUTHORIZATION_FAILED, NONE, TOPIC_AUTHORIZATION_FAILED, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import { ZERO_UUID } from '../../util/uuid.ts'
import type { Broker } from '../broker.ts'
import { handler, type RequestContext } from '../handler.ts'
import { shareOffsets, startedTopics } from '../share-delivery/offsets.ts'

type Query = RequestOf<typeof DescribeShareGroupOffsets>['groups'][number]
type GroupResponse = ResponseOf<typeof DescribeShareGroupOffsets>['groups'][number]
type TopicResponse = GroupResponse['topics'][number]

export const describeShareGroupOffsets = handler(DescribeShareGroupOffsets, {
  handle: async (broker, { groups }, context) => ({ groups: await Promise.all(groups.map(group => describe(broker, group, context))) }),
  failed: ({ groups }, { errorCode }) => ({ groups: groups.map(({ groupId }) => refused(groupId, errorCode)) }),
})

function refused(groupId: string, errorCode: number): GroupResponse {
  return { groupId, topics: [], errorCode, errorMessage: errorMessage(errorCode) }
}

async function describe(broker: Broker, { groupId, topics }: Query, context: RequestContext): Promise<GroupResponse> {
  if (broker.shares === undefined) return refused(groupId, UNSUPPORTED_VERSION)
  if (!context.may('DESCRIBE', 'GROUP', groupId)) return refused(groupId, GROUP_AUTHORIZATION_FAILED)
  const started = startedTopics(broker, groupId)
  if (typeof started === 'number') return refused(groupId, started)
  const mayDescribe = ({ topicName }: { readonly topicName: string }) => context.may('DESCRIBE', 'TOPIC', topicName)
  const all = [...started.values()].map(({ name: topicName, partitions }) => ({ topicName, partitions }))
  const wanted = topics ?? all.filter(mayDescribe)
  const responses = await Promise.all(wanted.filter(mayDescribe).map(topic => describeTopic(broker, groupId, topic)))
  const hidden = wanted.filter(topic => !mayDescribe(topic)).map(topic => unknown(topic, TOPIC_AUTHORIZATION_FAILED))
  return { groupId, topics: [...responses, ...hidden], errorCode: NONE, errorMessage: null }
}

interface Wanted {
  readonly topicName: string
  readonly partitions: readonly number[]
}

function unknown({ topicName, partitions }: Wanted, errorCode: number): TopicResponse {
  const message = errorCode === NONE ? null : errorMessage(errorCode)
  const nothing = { startOffset: -1, leaderEpoch: 0, lag: -1, errorCode, errorMessage: message }
  return { topicName, topicId: ZERO_UUID, partitions: partitions.map(partitionIndex => ({ ...nothing, partitionIndex })) }
}

async function describeTopic(broker: Broker, groupId: string, topic: Wanted): Promise<TopicResponse> {
  const { topicName, partitions } = topic
  const topicId = broker.image.topics.get(topicName)?.topicId
  if (topicId === undefined) return unknown(topic, NONE)
  const offsets = await shareOffsets(broker, groupId, { topicId, partitions })
  return {
    topicName,
    topicId,
    partitions: offsets.map((offset, i) => ({
      partitionIndex: partitions[i]!,
      ...offset,
      errorMessage: offset.errorCode === NONE ? null : errorMessage(offset.errorCode),
    })),
  }
}
