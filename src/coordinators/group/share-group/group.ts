// The state of a share group as plain data (KIP-932). Its members read the same partitions side by side, so an assignment takes effect at
// once. Only `applyShareRecord` changes the state, so the log alone determines it. Facts: Kafka's ShareGroup, ShareGroupMember.
import type { Uuid } from '../../../util/uuid.ts'
import { type AssignedGroup, applyAssignment, NO_PARTITIONS, notAssigned } from '../consumer/group.ts'
import type { Partitions } from '../consumer/types.ts'
import type { ShareGroupRecord } from './records.ts'

export interface ShareSubscription {
  readonly rackId: string | null
  readonly clientId: string
  /** In Kafka's form: "/127.0.0.1". */
  readonly clientHost: string
  /** Sorted, each name once. */
  readonly topicNames: readonly string[]
}

export interface ShareAssignment {
  readonly memberEpoch: number
  /** The member may still send this epoch if the answer with the new one was lost. */
  readonly previousMemberEpoch: number
  readonly assigned: Partitions
}

export interface ShareMember {
  readonly memberId: string
  readonly subscription: ShareSubscription
  readonly current: ShareAssignment
}

/** A topic with the partitions that the group has read, in ascending order. They may have a state in __share_group_state. */
export interface StartedTopic {
  readonly name: string
  readonly partitions: readonly number[]
}

export interface ShareGroup extends AssignedGroup {
  readonly groupId: string
  readonly members: Map<string, ShareMember>
  /** By topic id. */
  started: ReadonlyMap<Uuid, StartedTopic>
}

const NEW_SUBSCRIPTION: ShareSubscription = { rackId: null, clientId: '', clientHost: '', topicNames: [] }
const NEW_ASSIGNMENT: ShareAssignment = { memberEpoch: 0, previousMemberEpoch: -1, assigned: NO_PARTITIONS }

export function emptyShareGroup(groupId: string): ShareGroup {
  return { groupId, ...notAssigned(), members: new Map(), started: new Map() }
}

export function newShareMember(memberId: string): ShareMember {
  return { memberId, subscription: NEW_SUBSCRIPTION, current: NEW_ASSIGNMENT }
}

/** A null record of type `shareGroup` deletes the group, which the caller does. */
export function applyShareRecord(group: ShareGroup, record: ShareGroupRecord): void {
  switch (record.type) {
    case 'shareGroup':
      applyAssignment(group, { ...record, type: 'consumerGroup' })
      break
    case 'shareTarget':
      applyAssignment(group, { ...record, type: 'target' })
      break
    case 'shareMemberTarget':
      applyAssignment(group, { ...record, type: 'memberTarget' })
      break
    case 'shareTopics':
      group.started = record.value ?? new Map()
      break
    case 'shareMember':
      if (record.value === null) group.members.delete(record.memberId)
      else group.members.set(record.memberId, { ...memberOf(group, record.memberId), subscription: record.value })
      break
    case 'shareMemberAssignment':
      if (record.value !== null || group.members.has(record.memberId))
        group.members.set(record.memberId, { ...memberOf(group, record.memberId), current: record.value ?? NEW_ASSIGNMENT })
  }
}

function memberOf({ members }: ShareGroup, memberId: string): ShareMember {
  return members.get(memberId) ?? newShareMember(memberId)
}

export function subscribedNames(members: Iterable<ShareMember>): Set<string> {
  const names = new Set<string>()
  for (const { subscription } of members) for (const name of subscription.topicNames) names.add(name)
  return names
}

/** About how many bytes of memory a member takes. */
export function shareMemberBytes({ memberId, subscription, current }: ShareMember): number {
  let bytes = 1000 + 2 * (memberId.length + subscription.clientId.length)
  for (const name of subscription.topicNames) bytes += 32 + name.length
  for (const partitions of current.assigned.values()) bytes += 200 + 8 * partitions.length
  return bytes
}

/** The records that remove a member from a group. */
export function removalOfSharer(groupId: string, memberId: string): ShareGroupRecord[] {
  return [
    { type: 'shareMemberAssignment', groupId, memberId, value: null },
    { type: 'shareMemberTarget', groupId, memberId, value: null },
    { type: 'shareMember', groupId, memberId, value: null },
  ]
}

/** The records that delete a group. Kafka insists on the order. */
export function deletionOfSharers({ groupId, members }: ShareGroup): ShareGroupRecord[] {
  const ids = [...members.keys()]
  return [
    ...ids.map(memberId => ({ type: 'shareMemberAssignment', groupId, memberId, value: null }) as const),
    ...ids.map(memberId => ({ type: 'shareMemberTarget', groupId, memberId, value: null }) as const),
    { type: 'shareTarget', groupId, value: null },
    ...ids.map(memberId => ({ type: 'shareMember', groupId, memberId, value: null }) as const),
    { type: 'shareTopics', groupId, value: null },
    { type: 'shareGroup', groupId, value: null },
  ]
}
