// ShareGroupDescribe: state and members of share groups. KIP-932. A group is shown only to clients that may describe all of its assigned
// topics.
import type { DescribedShareGroup } from '../../coordinators/group/share-group/share-groups.ts'
import { ShareGroupDescribe } from '../../protocol/api/77-share-group-describe.ts'
import { GROUP_AUTHORIZATION_FAILED, GROUP_ID_NOT_FOUND, INVALID_GROUP_ID, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import { describeEach, undescribed, unlessHidden } from '../authorization.ts'
import type { Broker } from '../broker.ts'
import { handler, type RequestContext } from '../handler.ts'

export const shareGroupDescribe = handler(ShareGroupDescribe, {
  answer: (broker, request, context) => describeEach(request, context, groupId => describe(broker, groupId, context)),
  failed: ({ groupIds }, { errorCode, errorMessage }) => ({
    groups: groupIds.map(groupId => undescribed(groupId, errorCode, errorMessage)),
  }),
})

function describe({ groups, shares }: Broker, groupId: string, context: RequestContext): DescribedShareGroup {
  if (shares === undefined) return undescribed(groupId, UNSUPPORTED_VERSION)
  if (!context.may('DESCRIBE', 'GROUP', groupId)) return undescribed(groupId, GROUP_AUTHORIZATION_FAILED)
  if (groupId === '') return undescribed(groupId, INVALID_GROUP_ID)
  const group = groups.read<DescribedShareGroup>(groupId, {
    read: shard => {
      const trouble = shard.has(groupId) ? 'is not a share group' : 'not found'
      return shard.assigned.shares.describe(groupId) ?? undescribed(groupId, GROUP_ID_NOT_FOUND, `Group ${groupId} ${trouble}.`)
    },
    refused: errorCode => undescribed(groupId, errorCode),
  })
  const topicNames = group.members.flatMap(({ assignment }) => assignment.topicPartitions.map(({ topicName }) => topicName))
  return unlessHidden(group, topicNames, context)
}
