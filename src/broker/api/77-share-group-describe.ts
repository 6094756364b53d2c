// ShareGroupDescribe: state and members of share groups. KIP-932. A group is shown only to clients that may describe all of its assigned
// topics.
import type { DescribedShareGroup } from '../../coordinators/group/share-group/share-groups.ts'
import { ShareGroupDescribe } from '../../protocol/api/77-share-group-describe.ts'
import { GROUP_AUTHORIZATION_FAILED, GROUP_ID_NOT_FOUND, INVALID_GROUP_ID, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import { describeEach, groupWithError, unlessHidden } from '../authorization.ts'
import type { Broker } from '../broker.ts'
import { handler, type RequestContext } from '../handler.ts'

export const shareGroupDescribe = handler(ShareGroupDescribe, {
  handle: (broker, request, context) => describeEach(request, context, groupId => describe(broker, groupId, context)),
  failed: ({ groupIds }, { errorCode, errorMessage }) => ({
    groups: groupIds.map(groupId => groupWithError(groupId, errorCode, errorMessage)),
  }),
})

function describe({ groups, shares }: Broker, groupId: string, context: RequestContext): DescribedShareGroup {
  if (shares === undefined) return groupWithError(groupId, UNSUPPORTED_VERSION)
  if (!context.may('DESCRIBE', 'GROUP', groupId)) return groupWithError(groupId, GROUP_AUTHORIZATION_FAILED)
  if (groupId === '') return groupWithError(groupId, INVALID_GROUP_ID)
  const group = groups.read<DescribedShareGroup>(groupId, {
    read: shard => {
      const problem = shard.has(groupId) ? 'is not a share group' : 'not found'
      return shard.assigned.shares.describe(groupId) ?? groupWithError(groupId, GROUP_ID_NOT_FOUND, `Group ${groupId} ${problem}.`)
    },
    refused: errorCode => groupWithError(groupId, errorCode),
  })
  const topicNames = group.members.flatMap(({ assignment }) => assignment.topicPartitions.map(({ topicName }) => topicName))
  return unlessHidden(group, topicNames, context)
}
