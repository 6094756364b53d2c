// Reads a group's members and their current partitions from the coordinator.
import { DescribeGroups } from '../../../protocol/api/15-describe-groups.ts'
import { decodeAssignment } from '../../../protocol/assignment/blobs.ts'
import type { TopicPartition } from '../../../protocol/assignment/topic-partition.ts'
import { GROUP_ID_NOT_FOUND, KafkaError, NONE, UNKNOWN_SERVER_ERROR } from '../../../protocol/errors.ts'
import type { ResponseOut } from '../../../protocol/schema.ts'
import { refusal } from '../cluster/operation.ts'
import type { GroupCoordinator } from './coordinator.ts'

/**
 * Returns all partitions that are assigned to members. Makes one attempt.
 * @returns undefined while the group rebalances, because a new assignment follows
 * @throws KafkaError GROUP_AUTHORIZATION_FAILED, COORDINATOR_NOT_AVAILABLE …; ProtocolError if an assignment cannot be read
 */
export async function fetchAssignedPartitions(coordinator: GroupCoordinator): Promise<TopicPartition[] | undefined> {
  const { groupState, members } = await describe(coordinator)
  if (groupState !== 'Stable') return undefined
  return members.flatMap(({ memberAssignment }) => decodeAssignment(memberAssignment))
}

/**
 * Finds the member with a group instance id. Makes one attempt.
 * @returns the member's id; undefined if there is none
 */
export async function fetchMemberOfInstance(coordinator: GroupCoordinator, groupInstanceId: string): Promise<string | undefined> {
  const { members } = await describe(coordinator)
  return members.find(member => member.groupInstanceId === groupInstanceId)?.memberId
}

async function describe(coordinator: GroupCoordinator): Promise<ResponseOut<typeof DescribeGroups>['groups'][number]> {
  const { groupId } = coordinator
  const answer = await coordinator.request(DescribeGroups, { groups: [groupId], includeAuthorizedOperations: false })
  const group = answer.groups[0]
  if (group === undefined) throw new KafkaError(UNKNOWN_SERVER_ERROR, `the response does not include group '${groupId}'`)
  const isEmpty = group.errorCode === GROUP_ID_NOT_FOUND
  if (group.errorCode !== NONE && !isEmpty) throw refusal(group.errorCode, `members of group '${groupId}'`, group.errorMessage || null)
  return group
}
