// ConsumerGroupDescribe: state and members of groups with the consumer protocol. KIP-848, KIP-1099. Other groups get GROUP_ID_NOT_FOUND,
// and clients then ask with DescribeGroups. A group is shown only to clients that may describe all of its assigned topics.
import type { DescribedConsumerGroup } from '../../coordinators/group/consumer/describe.ts'
import { ConsumerGroupDescribe } from '../../protocol/api/69-consumer-group-describe.ts'
import { GROUP_AUTHORIZATION_FAILED, GROUP_ID_NOT_FOUND, INVALID_GROUP_ID, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import { describeEach, groupWithError, unlessHidden } from '../authorization.ts'
import type { Broker } from '../broker.ts'
import { handler, type RequestContext } from '../handler.ts'

export const consumerGroupDescribe = handler(ConsumerGroupDescribe, {
  handle: (broker, request, context) => describeEach(request, context, groupId => describe(broker, groupId, context)),
  failed: ({ groupIds }, { errorCode, errorMessage }) => ({
    groups: groupIds.map(groupId => groupWithError(groupId, errorCode, errorMessage)),
  }),
})

function describe({ groups }: Broker, groupId: string, context: RequestContext): DescribedConsumerGroup {
  if (!groups.allowsConsumerProtocol) return groupWithError(groupId, UNSUPPORTED_VERSION)
  if (!context.may('DESCRIBE', 'GROUP', groupId)) return groupWithError(groupId, GROUP_AUTHORIZATION_FAILED)
  if (groupId === '') return groupWithError(groupId, INVALID_GROUP_ID)
  const group = groups.read<DescribedConsumerGroup>(groupId, {
    read: shard => {
      const problem = shard.has(groupId) ? 'is not a consumer group' : 'not found'
      return shard.assigned.consumers.describe(groupId) ?? groupWithError(groupId, GROUP_ID_NOT_FOUND, `Group ${groupId} ${problem}.`)
    },
    refused: errorCode => groupWithError(groupId, errorCode),
  })
  const topicNames = group.members.flatMap(({ assignment, targetAssignment }) =>
    [...assignment.topicPartitions, ...targetAssignment.topicPartitions].map(({ topicName }) => topicName),
  )
  return unlessHidden(group, topicNames, context)
}
