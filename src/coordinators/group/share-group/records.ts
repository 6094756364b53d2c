// The records of share groups in __consumer_offsets, in Kafka's formats (types 10 to 15). A null value deletes.
// Facts: GroupCoordinatorRecordHelpers.
import type { CoordinatorRecord } from '../../../protocol/stored/coordinator-record.ts'
import {
  ShareGroupCurrentMemberAssignment,
  ShareGroupMemberMetadata,
  ShareGroupMetadata,
  ShareGroupStatePartitionMetadata,
  ShareGroupTargetAssignmentMember,
  ShareGroupTargetAssignmentMetadata,
} from '../../../protocol/stored/share-group.ts'
import type { Uuid } from '../../../util/uuid.ts'
import type { Partitions } from '../consumer/types.ts'
import type { ShareAssignment, ShareSubscription, StartedTopic } from './group.ts'

export type ShareGroupRecord =
  /** The group itself, with its epoch. */
  | {
      readonly type: 'shareGroup'
      readonly groupId: string
      readonly value: { readonly epoch: number; readonly metadataHash: bigint } | null
    }
  | { readonly type: 'shareMember'; readonly groupId: string; readonly memberId: string; readonly value: ShareSubscription | null }
  /** The epoch of the target assignment, and the time when it was made. */
  | {
      readonly type: 'shareTarget'
      readonly groupId: string
      readonly value: { readonly epoch: number; readonly timestampMs: number } | null
    }
  | { readonly type: 'shareMemberTarget'; readonly groupId: string; readonly memberId: string; readonly value: Partitions | null }
  | { readonly type: 'shareMemberAssignment'; readonly groupId: string; readonly memberId: string; readonly value: ShareAssignment | null }
  /** The partitions that may have a state in __share_group_state. */
  | { readonly type: 'shareTopics'; readonly groupId: string; readonly value: ReadonlyMap<Uuid, StartedTopic> | null }

const FORMATS = {
  shareGroup: ShareGroupMetadata,
  shareMember: ShareGroupMemberMetadata,
  shareTarget: ShareGroupTargetAssignmentMetadata,
  shareMemberTarget: ShareGroupTargetAssignmentMember,
  shareMemberAssignment: ShareGroupCurrentMemberAssignment,
  shareTopics: ShareGroupStatePartitionMetadata,
} as const satisfies Record<ShareGroupRecord['type'], CoordinatorRecord>

/** The only state of a member: it has its assignment. */
const STABLE = 0

export function isShareGroupRecord(record: { readonly type: string }): record is ShareGroupRecord {
  return Object.hasOwn(FORMATS, record.type)
}

export function encodeShareKey(record: ShareGroupRecord): Buffer {
  const { groupId } = record
  return 'memberId' in record
    ? FORMATS[record.type].encodeKey({ groupId, memberId: record.memberId })
    : FORMATS[record.type].encodeKey({ groupId })
}

export function encodeShareValue(record: ShareGroupRecord): Buffer | null {
  if (record.value === null) return null
  switch (record.type) {
    case 'shareGroup':
      return ShareGroupMetadata.encodeValue(0, record.value)
    case 'shareMember': {
      const { topicNames: subscribedTopicNames, ...facts } = record.value
      return ShareGroupMemberMetadata.encodeValue(0, { ...facts, subscribedTopicNames })
    }
    case 'shareTarget':
      return ShareGroupTargetAssignmentMetadata.encodeValue(0, {
        assignmentEpoch: record.value.epoch,
        assignmentTimestamp: record.value.timestampMs,
      })
    case 'shareMemberTarget':
      return ShareGroupTargetAssignmentMember.encodeValue(0, { topicPartitions: listOf(record.value) })
    case 'shareMemberAssignment': {
      const { assigned, ...epochs } = record.value
      return ShareGroupCurrentMemberAssignment.encodeValue(0, { ...epochs, state: STABLE, assignedPartitions: listOf(assigned) })
    }
    case 'shareTopics': {
      const initializedTopics = [...record.value].map(([topicId, { name, partitions }]) => ({ topicId, topicName: name, partitions }))
      return ShareGroupStatePartitionMetadata.encodeValue(0, { initializingTopics: [], initializedTopics, deletingTopics: [] })
    }
  }
}

/**
 * @returns undefined for other types of records
 * @throws ProtocolError when the record is damaged
 */
export function decodeShareGroupRecord(key: Buffer, value: Buffer | null): ShareGroupRecord | undefined {
  switch (key.readInt16BE(0)) {
    case ShareGroupMetadata.type: {
      const { groupId } = ShareGroupMetadata.decodeKey(key)
      return { type: 'shareGroup', groupId, value: value && ShareGroupMetadata.decodeValue(value).value }
    }
    case ShareGroupMemberMetadata.type: {
      const it = ShareGroupMemberMetadata.decodeKey(key)
      if (value === null) return { type: 'shareMember', ...it, value }
      const { subscribedTopicNames: topicNames, ...facts } = ShareGroupMemberMetadata.decodeValue(value).value
      return { type: 'shareMember', ...it, value: { ...facts, topicNames } }
    }
    case ShareGroupTargetAssignmentMetadata.type: {
      const { groupId } = ShareGroupTargetAssignmentMetadata.decodeKey(key)
      if (value === null) return { type: 'shareTarget', groupId, value }
      const { assignmentEpoch: epoch, assignmentTimestamp: timestampMs } = ShareGroupTargetAssignmentMetadata.decodeValue(value).value
      return { type: 'shareTarget', groupId, value: { epoch, timestampMs } }
    }
    case ShareGroupTargetAssignmentMember.type: {
      const it = ShareGroupTargetAssignmentMember.decodeKey(key)
      const topics = value && ShareGroupTargetAssignmentMember.decodeValue(value).value.topicPartitions
      return { type: 'shareMemberTarget', ...it, value: topics && mapOf(topics) }
    }
    case ShareGroupCurrentMemberAssignment.type: {
      const it = ShareGroupCurrentMemberAssignment.decodeKey(key)
      if (value === null) return { type: 'shareMemberAssignment', ...it, value }
      const { memberEpoch, previousMemberEpoch, assignedPartitions } = ShareGroupCurrentMemberAssignment.decodeValue(value).value
      return { type: 'shareMemberAssignment', ...it, value: { memberEpoch, previousMemberEpoch, assigned: mapOf(assignedPartitions) } }
    }
    case ShareGroupStatePartitionMetadata.type: {
      const { groupId } = ShareGroupStatePartitionMetadata.decodeKey(key)
      if (value === null) return { type: 'shareTopics', groupId, value }
      const topics = ShareGroupStatePartitionMetadata.decodeValue(value).value.initializedTopics
      return {
        type: 'shareTopics',
        groupId,
        value: new Map(topics.map(({ topicId, topicName: name, partitions }) => [topicId, { name, partitions }])),
      }
    }
    default:
      return undefined
  }
}

interface StoredPartitions {
  readonly topicId: Uuid
  readonly partitions: readonly number[]
}

function listOf(partitions: Partitions): StoredPartitions[] {
  return [...partitions].map(([topicId, list]) => ({ topicId, partitions: list }))
}

function mapOf(topics: readonly StoredPartitions[]): Partitions {
  return new Map(topics.map(({ topicId, partitions }) => [topicId, partitions]))
}

/** About how many bytes a record takes in a batch. */
export function roughShareBytes(record: ShareGroupRecord): number {
  const base = 128 + 3 * record.groupId.length
  if (record.value === null) return base
  const sumOf = (lists: Iterable<readonly number[]>) => [...lists].reduce((sum, { length }) => sum + 20 + 4 * length, base)
  switch (record.type) {
    case 'shareMember':
      return record.value.topicNames.reduce((sum, { length }) => sum + length + 2, base)
    case 'shareMemberTarget':
      return sumOf(record.value.values())
    case 'shareMemberAssignment':
      return sumOf(record.value.assigned.values())
    case 'shareTopics':
      return [...record.value.values()].reduce((sum, { name, partitions }) => sum + 24 + name.length + 4 * partitions.length, base)
    default:
      return base
  }
}
