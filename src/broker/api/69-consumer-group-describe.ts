// ConsumerGroupDescribe: state and members of groups with the consumer protocol. KIP-848, KIP-1099. Other groups get GROUP_ID_NOT_FOUND,
// and clients then ask with DescribeGroups. A group is shown only to clients that may describe all of its assigned topics.
import type { DescribedConsumerGroup } from '../../coordinators/group/consumer/describe.ts'
import { ConsumerGroupDescribe } from '../../protocol/api/69-consumer-group-describe.ts'
import { GROUP_AUTHORIZATION_FAILED, GROUP_ID_NOT_FOUND, INVALID_GROUP_ID, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import { describeEach, undescribed, unlessHidden } from '../authorization.ts'
import type { Broker } from '../broker.ts'
import { handler, type RequestContext } from '../handler.ts'

export const consumerGroupDescribe = handler(ConsumerGroupDescribe, {
  answer: (broker, request, context) => describeEach(request, context, groupId => describe(broker, groupId, context)),
  failed: ({ groupIds }, { errorCode, errorMessage }) => ({
    groups: groupIds.map(groupId => undescribed(groupId, errorCode, errorMessage)),
  }),
})

function describe({ groups }: Broker, groupId: string, context: RequestContext): DescribedConsumerGroup {
  if (!groups.allowsConsumerProtocol) return undescribed(groupId, UNSUPPORTED_VERSION)
  if (!context.may('DESCRIBE', 'GROUP', groupId)) return undescribed(groupId, GROUP_AUTHORIZATION_FAILED)
  if (groupId === '') return undescribed(groupId, INVALID_GROUP_ID)
  const group = groups.read<DescribedConsumerGroup>(groupId, {
    read: shard => {
      const trouble = shard.has(groupId) ? 'is not a consumer group' : 'not found'
      return shard.assigned.consumers.describe(groupId) ?? undescribed(groupId, GROUP_ID_NOT_FOUND, `Group ${groupId} ${trouble}.`)
    },
    refused: errorCode => undescribed(groupId, errorCode),
  })
  const topicNames = group.members.flatMap(({ assignment, targetAssignment }) =>
    [...assignment.topicPartitions, ...targetAssignment.topicPartitions].map(({ topicName }) => topicName),
  )
  return unlessHidden(group, topicNames, context)
}
