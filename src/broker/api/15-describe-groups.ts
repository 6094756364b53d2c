// DescribeGroups: state and members of classic groups. KIP-430, KIP-345. A group that does not exist, or has the consumer protocol, has the
// state "Dead", and from v6 on also the error GROUP_ID_NOT_FOUND (KIP-1043).
import { DescribeGroups } from '../../protocol/api/15-describe-groups.ts'
import { GROUP_AUTHORIZATION_FAILED, GROUP_ID_NOT_FOUND, NONE } from '../../protocol/errors.ts'
import type { ResponseOf } from '../../protocol/schema.ts'
import { authorizedOperations, OPERATIONS_OMITTED } from '../authorization.ts'
import { handler } from '../handler.ts'

type DescribedGroup = ResponseOf<typeof DescribeGroups>['groups'][number]

const FIRST_VERSION_WITH_NOT_FOUND = 6

export const describeGroups = handler(DescribeGroups, {
  handle: ({ groups }, request, context) => ({
    groups: request.groups.map(groupId => {
      if (!context.may('DESCRIBE', 'GROUP', groupId)) return refused(groupId, GROUP_AUTHORIZATION_FAILED)
      const described = groups.read<DescribedGroup>(groupId, {
        read: shard =>
          shard.describe(groupId) === undefined ? missing(groupId, context.version) : { groupId, ...shard.describe(groupId)! },
        refused: errorCode => refused(groupId, errorCode),
      })
      const isRequested = request.includeAuthorizedOperations && (described.errorCode ?? NONE) === NONE
      return { ...described, authorizedOperations: isRequested ? authorizedOperations(context, 'GROUP', groupId) : OPERATIONS_OMITTED }
    }),
  }),
  failed: (request, { errorCode }) => ({ groups: request.groups.map(groupId => refused(groupId, errorCode)) }),
})

function missing(groupId: string, version: number): DescribedGroup {
  const dead = { ...refused(groupId, NONE), groupState: 'Dead' }
  if (version < FIRST_VERSION_WITH_NOT_FOUND) return dead
  return { ...dead, errorCode: GROUP_ID_NOT_FOUND, errorMessage: `Group ${groupId} not found.` }
}

function refused(groupId: string, errorCode: number): DescribedGroup {
  return { groupId, errorCode, groupState: '', protocolType: '', protocolData: '', members: [] }
}
