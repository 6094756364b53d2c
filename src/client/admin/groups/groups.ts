// Requests of the admin client about consumer groups.
// Facts: each broker lists the groups that it coordinates; all other requests go to the group's coordinator.
// An admin can change a group's offsets only while the group has no members. For a group that does not exist,
// DescribeGroups answers state Dead without an error up to version 5, and GROUP_ID_NOT_FOUND from version 6 on. It also does so for the
// types of groups that have requests of their own (assigned-groups.ts).

import { DescribeGroups } from '../../../protocol/api/15-describe-groups.ts'
import { ListGroups } from '../../../protocol/api/16-list-groups.ts'
import { DeleteGroups } from '../../../protocol/api/42-delete-groups.ts'
import { OffsetDelete } from '../../../protocol/api/47-offset-delete.ts'
import { decodeAssignment } from '../../../protocol/assignment/blobs.ts'
import { byTopic, type TopicPartition } from '../../../protocol/assignment/topic-partition.ts'
import * as errors from '../../../protocol/errors.ts'
import type { ResponseOut } from '../../../protocol/schema.ts'
import { formatAddress } from '../../../util/address.ts'
import { type Given, option } from '../../../util/input/options.ts'
import { listOf, oneOf, text } from '../../../util/input/shape.ts'
import type { CommittedOffset } from '../../api.ts'
import { type Cluster, type Deadline, GroupCoordinator, refusal } from '../../engine.ts'
import { TOPIC_PARTITIONS } from '../../input.ts'
import type { Arguments } from '../arguments.ts'
import { type AdminCall, type AdminOptions, connectedBrokers } from '../call.ts'
import { describeAssigned } from './assigned-groups.ts'

/**
 * State of a group. Empty: it has committed offsets but no members. Dead: it does not exist.
 * Assigning and Reconciling exist only in groups of the newer protocol (KIP-848).
 */
export type GroupState =
  'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead' | 'Assigning' | 'Reconciling' | 'NotReady' | 'Unknown'

/** A group as `listGroups` returns it. */
export interface GroupListing {
  readonly groupId: string
  /** 'consumer' for consumer groups; '' for a group that only has committed offsets. */
  readonly protocolType: string
  /** 'Unknown' from brokers older than Kafka 2.6. */
  readonly state: GroupState
  /** Protocol of the group: 'classic', 'consumer' (KIP-848), 'share' …; '' from brokers older than Kafka 3.8. */
  readonly type: string
}

/** A member of a group. */
export interface GroupMemberDescription {
  readonly memberId: string
  /** `group.instance.id` of a static member; null for a dynamic one. */
  readonly groupInstanceId: string | null
  readonly clientId: string
  /** The member's address as the coordinator sees it, for example '/10.0.0.7'. */
  readonly host: string
  /** Partitions assigned to the member. Empty while the group rebalances, and for members that are not consumers. */
  readonly assignment: readonly TopicPartition[]
}

/** A group with its members. */
export interface GroupDescription {
  readonly groupId: string
  readonly state: GroupState
  /** 'consumer' for consumer groups, 'share' for share groups, 'streams' for streams groups. */
  readonly protocolType: string
  /** Name of the assignor that the group uses; '' if none is chosen. */
  readonly protocol: string
  /** Node id of the broker that coordinates the group. */
  readonly coordinatorId: number
  readonly members: readonly GroupMemberDescription[]
}

const GROUP_STATES: readonly GroupState[] = [
  'Empty',
  'PreparingRebalance',
  'CompletingRebalance',
  'Stable',
  'Dead',
  'Assigning',
  'Reconciling',
  'NotReady',
  'Unknown',
]

export const GROUP_FILTER = {
  /** Only groups in one of these states. Needs brokers of Kafka 2.6 or newer. */
  states: option(listOf(oneOf(...GROUP_STATES)), []),
  /** Only groups of one of these types, such as 'classic'. Needs brokers of Kafka 3.8 or newer. */
  types: option(listOf(text), []),
}

/** Limits `listGroups` to some groups. */
export interface GroupFilter extends Given<typeof GROUP_FILTER, undefined> {}

export const LIST_GROUP_OFFSETS_OPTIONS = {
  /** Partitions to look up. Default: all. */
  partitions: option(TOPIC_PARTITIONS),
}

/** Options of `listGroupOffsets`. */
export interface ListGroupOffsetsOptions extends AdminOptions, Given<typeof LIST_GROUP_OFFSETS_OPTIONS> {}

const FIRST_VERSION_WITH_STATES = 4
const FIRST_VERSION_WITH_TYPES = 5
const CONSUMER = 'consumer'
/** `protocolType` of share groups. */
export const SHARE = 'share'

export async function listGroups(call: AdminCall, { options: { states, types } }: Arguments<'listGroups'>): Promise<GroupListing[]> {
  const { cluster, deadline } = call
  const nodeIds = await connectedBrokers(call)
  const listed = await Promise.all(
    nodeIds.map(nodeId =>
      cluster.retrying(deadline, async () => {
        const connection = await cluster.connection(nodeId)
        const version = connection.versionOf(ListGroups) ?? 0
        if ((states.length > 0 && version < FIRST_VERSION_WITH_STATES) || (types.length > 0 && version < FIRST_VERSION_WITH_TYPES)) {
          throw new errors.KafkaError(errors.UNSUPPORTED_VERSION, `${formatAddress(connection)} is too old to list groups by state or type`)
        }
        const request = { statesFilter: states, typesFilter: types }
        const answer = await connection.request(ListGroups, request, { timeoutMs: cluster.options.requestTimeoutMs })
        if (answer.errorCode !== errors.NONE) throw refusal(answer.errorCode, `the groups of broker ${nodeId}`, null)
        return answer.groups.map(({ groupId, protocolType, groupState, groupType }) => ({
          groupId,
          protocolType,
          state: stateOf(groupState),
          type: groupType,
        }))
      }),
    ),
  )
  // While a group moves to another coordinator, two brokers may list it.
  const groups = new Map(listed.flat().map(group => [group.groupId, group]))
  return [...groups.values()].sort((a, b) => (a.groupId < b.groupId ? -1 : 1))
}

export function describeGroups({ cluster, deadline }: AdminCall, { groupIds }: Arguments<'describeGroups'>): Promise<GroupDescription[]> {
  return Promise.all(groupIds.map(groupId => describeGroup(cluster, groupId, deadline)))
}

function describeGroup(cluster: Cluster, groupId: string, deadline: Deadline): Promise<GroupDescription> {
  const coordinator = new GroupCoordinator(cluster, groupId)
  return coordinator.retrying(deadline, async () => {
    const answer = await coordinator.request(DescribeGroups, { groups: [groupId], includeAuthorizedOperations: false })
    const described = answer.groups[0]
    if (described === undefined)
      throw new errors.KafkaError(errors.UNKNOWN_SERVER_ERROR, `the response does not include group '${groupId}'`)
    const { errorCode, errorMessage, groupState, protocolType, protocolData, members } = described
    if (errorCode === errors.GROUP_ID_NOT_FOUND || (errorCode === errors.NONE && groupState === 'Dead')) {
      const found = await describeAssigned(coordinator)
      if (found !== undefined) {
        const { groupState: state, ...rest } = found
        return { groupId, state: stateOf(state), ...rest, coordinatorId: await coordinator.nodeId() }
      }
    }
    if (errorCode !== errors.NONE) throw refusal(errorCode, `group '${groupId}'`, errorMessage)
    if (groupState === 'Dead') throw refusal(errors.GROUP_ID_NOT_FOUND, `group '${groupId}'`, null)
    return {
      groupId,
      state: stateOf(groupState),
      protocolType,
      protocol: protocolData,
      coordinatorId: await coordinator.nodeId(),
      members: members.map(member => describeMember(protocolType, member)),
    }
  })
}

function describeMember(
  protocolType: string,
  {
    memberId,
    groupInstanceId,
    clientId,
    clientHost,
    memberAssignment,
  }: ResponseOut<typeof DescribeGroups>['groups'][number]['members'][number],
): GroupMemberDescription {
  return { memberId, groupInstanceId, clientId, host: clientHost, assignment: readAssignment(protocolType, memberAssignment) }
}

/**
 * Reads a member's assignment.
 * Returns no partitions for groups that are not consumer groups, and for bytes that are not in the consumer protocol's format.
 */
function readAssignment(protocolType: string, bytes: Buffer): TopicPartition[] {
  if (protocolType !== CONSUMER) return []
  try {
    return decodeAssignment(bytes)
  } catch (error) {
    if (error instanceof errors.ProtocolError) return []
    throw error
  }
}

function stateOf(text: string): GroupState {
  return GROUP_STATES.find(state => state === text) ?? 'Unknown'
}

export async function listGroupOffsets(
  { cluster, deadline }: AdminCall,
  { groupId, options }: Arguments<'listGroupOffsets'>,
): Promise<CommittedOffset[]> {
  const found = await new GroupCoordinator(cluster, groupId).committedOffsets(options.partitions ?? null, deadline)
  return found.sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1))
}

/**
 * Sets committed offsets of a group without members.
 * @throws KafkaError UNKNOWN_MEMBER_ID if the group has members, UNKNOWN_TOPIC_OR_PARTITION …: the first refusal
 */
export async function alterGroupOffsets(
  { cluster, deadline }: AdminCall,
  { groupId, offsets }: Omit<Arguments<'alterGroupOffsets'>, 'options'>,
): Promise<void> {
  await new GroupCoordinator(cluster, groupId).setOffsets(offsets, deadline)
}

export async function deleteGroupOffsets(
  { cluster, deadline }: AdminCall,
  { groupId, partitions }: Arguments<'deleteGroupOffsets'>,
): Promise<void> {
  const coordinator = new GroupCoordinator(cluster, groupId)
  const topics = byTopic(partitions).map(entry => ({
    name: entry.topic,
    partitions: entry.partitions.map(partitionIndex => ({ partitionIndex })),
  }))
  const refused = await coordinator.retrying(deadline, async () => {
    const answer = await coordinator.request(OffsetDelete, { groupId, topics })
    if (answer.errorCode !== errors.NONE) throw refusal(answer.errorCode, `group '${groupId}'`, null)
    for (const { name, partitions: answered } of answer.topics) {
      const bad = answered.find(({ errorCode }) => errorCode !== errors.NONE)
      if (bad !== undefined) {
        const what = `offset of ${name}-${bad.partitionIndex} in group '${groupId}'`
        return refusal(bad.errorCode, what, null).about({ topic: name, partition: bad.partitionIndex })
      }
    }
    return undefined
  })
  if (refused !== undefined) throw refused
}

export async function deleteGroups({ cluster, deadline }: AdminCall, { groupIds }: Arguments<'deleteGroups'>): Promise<void> {
  await Promise.all(groupIds.map(groupId => deleteGroup(cluster, groupId, deadline)))
}

function deleteGroup(cluster: Cluster, groupId: string, deadline: Deadline): Promise<void> {
  const coordinator = new GroupCoordinator(cluster, groupId)
  return coordinator.retrying(deadline, async () => {
    const answer = await coordinator.request(DeleteGroups, { groupsNames: [groupId] })
    const result = answer.results[0]
    if (result !== undefined && result.errorCode !== errors.NONE) throw refusal(result.errorCode, `group '${groupId}'`, result.errorMessage)
  })
}
