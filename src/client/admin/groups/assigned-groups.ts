// Describes groups whose coordinator assigns the partitions: consumer groups (KIP-848), share groups (KIP-932), streams groups (KIP-1071).
// Facts: each type has a request of its own, which answers GROUP_ID_NOT_FOUND for a group of another type.
import { ConsumerGroupDescribe } from '../../../protocol/api/69-consumer-group-describe.ts'
import { ShareGroupDescribe } from '../../../protocol/api/77-share-group-describe.ts'
import { StreamsGroupDescribe } from '../../../protocol/api/89-streams-group-describe.ts'
import type { TopicPartition } from '../../../protocol/assignment/topic-partition.ts'
import { GROUP_ID_NOT_FOUND, NONE, UNSUPPORTED_VERSION } from '../../../protocol/errors.ts'
import type { ResponseOut } from '../../../protocol/schema.ts'
import { type GroupCoordinator, refusal } from '../../engine.ts'
import type { GroupMemberDescription } from './groups.ts'

export interface AssignedGroup {
  readonly groupState: string
  readonly protocolType: string
  readonly protocol: string
  readonly members: readonly GroupMemberDescription[]
}

type Described<A extends typeof ConsumerGroupDescribe | typeof ShareGroupDescribe | typeof StreamsGroupDescribe> =
  ResponseOut<A>['groups'][number]

/** Returns undefined if there is no group of these types, or the broker does not know them. */
export async function describeAssigned(coordinator: GroupCoordinator): Promise<AssignedGroup | undefined> {
  const connection = await coordinator.connection()
  const request = { groupIds: [coordinator.groupId], includeAuthorizedOperations: false }
  if (connection.versionOf(ConsumerGroupDescribe) !== undefined) {
    const group = found(await coordinator.request(ConsumerGroupDescribe, request))
    if (group !== undefined) return ofReaders('consumer', group)
  }
  if (connection.versionOf(ShareGroupDescribe) !== undefined) {
    const group = found(await coordinator.request(ShareGroupDescribe, request))
    if (group !== undefined) return ofReaders('share', group)
  }
  if (connection.versionOf(StreamsGroupDescribe) !== undefined) {
    const group = found(await coordinator.request(StreamsGroupDescribe, request))
    if (group !== undefined) return ofStreams(group)
  }
  return undefined
}

function found<G extends { readonly groupId: string; readonly errorCode: number; readonly errorMessage: string | null }>({
  groups: [group],
}: {
  readonly groups: readonly G[]
}): G | undefined {
  // A broker in which a type of groups is switched off answers UNSUPPORTED_VERSION.
  if (group === undefined || group.errorCode === GROUP_ID_NOT_FOUND || group.errorCode === UNSUPPORTED_VERSION) return undefined
  if (group.errorCode !== NONE) throw refusal(group.errorCode, `group '${group.groupId}'`, group.errorMessage)
  return group
}

function ofReaders(
  protocolType: string,
  group: Described<typeof ConsumerGroupDescribe> | Described<typeof ShareGroupDescribe>,
): AssignedGroup {
  const members = group.members.map(member => ({
    memberId: member.memberId,
    groupInstanceId: 'instanceId' in member ? member.instanceId : null,
    clientId: member.clientId,
    host: member.clientHost,
    assignment: member.assignment.topicPartitions.flatMap(({ topicName: topic, partitions }) =>
      partitions.map(partition => ({ topic, partition })),
    ),
  }))
  return { groupState: group.groupState, protocolType, protocol: group.assignorName, members }
}

function ofStreams({ groupState, assignorName, topology, members }: Described<typeof StreamsGroupDescribe>): AssignedGroup {
  return {
    groupState,
    protocolType: 'streams',
    protocol: assignorName ?? '',
    members: members.map(({ memberId, instanceId: groupInstanceId, clientId, clientHost: host, assignment }) => ({
      memberId,
      groupInstanceId,
      clientId,
      host,
      assignment: partitionsOfTasks(topology?.subtopologies ?? [], assignment.activeTasks),
    })),
  }
}

interface Subtopology {
  readonly subtopologyId: string
  readonly sourceTopics: readonly string[]
  readonly repartitionSourceTopics: readonly { readonly name: string }[]
}

/** A task reads the partition with its number in each input of its subtopology. An input with fewer partitions may not have it. */
export function partitionsOfTasks(
  subtopologies: readonly Subtopology[],
  tasks: readonly { readonly subtopologyId: string; readonly partitions: readonly number[] }[],
): TopicPartition[] {
  return tasks.flatMap(({ subtopologyId, partitions }) => {
    const { sourceTopics = [], repartitionSourceTopics = [] } = subtopologies.find(each => each.subtopologyId === subtopologyId) ?? {}
    const topics = [...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)]
    return topics.flatMap(topic => partitions.map(partition => ({ topic, partition })))
  })
}
