// The formats of the records of share groups (types 10 to 15). Facts: GroupCoordinatorRecordHelpers.
import {
  ShareGroupCurrentMemberAssignment,
  ShareGroupMemberMetadata,
  ShareGroupMetadata,
  ShareGroupStatePartitionMetadata,
  ShareGroupTargetAssignmentMember,
  ShareGroupTargetAssignmentMetadata,
} from '../../../protocol/stored/share-group.ts'
import {
  type Layouts,
  layout,
  readPartitions,
  roughNamesBytes,
  roughPartitionsBytes,
  storedPartitions,
  sumOf,
  targetLayout,
} from '../assigned/records.ts'
import type { GroupEpoch, ImmediateAssignment, Partitions } from '../assigned/types.ts'
import type { ShareFacts, ShareKind, StartedTopics } from './group.ts'

/** The only state of a member: it has its assignment. */
const STABLE = 0

export const SHARE_LAYOUTS: Layouts<ShareKind> = {
  member: layout(ShareGroupMemberMetadata, {
    write: ({ topicNames, ...facts }: ShareFacts) => ({ ...facts, subscribedTopicNames: topicNames }),
    read: ({ subscribedTopicNames, ...facts }) => ({ ...facts, topicNames: subscribedTopicNames }),
    roughBytes: ({ topicNames }) => roughNamesBytes(topicNames),
  }),
  epoch: layout(ShareGroupMetadata, { write: (value: GroupEpoch) => value, read: stored => stored }),
  topics: layout(ShareGroupStatePartitionMetadata, {
    write: (started: StartedTopics) => ({
      initializingTopics: [],
      initializedTopics: [...started].map(([topicId, { name, partitions }]) => ({ topicId, topicName: name, partitions })),
      deletingTopics: [],
    }),
    read: ({ initializedTopics }) =>
      new Map(initializedTopics.map(({ topicId, topicName: name, partitions }) => [topicId, { name, partitions }])),
    roughBytes: started => sumOf(started.values(), ({ name, partitions }) => 24 + name.length + 4 * partitions.length),
  }),
  target: targetLayout(ShareGroupTargetAssignmentMetadata),
  memberTarget: layout(ShareGroupTargetAssignmentMember, {
    write: (target: Partitions) => ({ topicPartitions: storedPartitions(target) }),
    read: ({ topicPartitions }) => readPartitions(topicPartitions),
    roughBytes: roughPartitionsBytes,
  }),
  memberAssignment: layout(ShareGroupCurrentMemberAssignment, {
    write: ({ assigned, ...epochs }: ImmediateAssignment) => ({ ...epochs, state: STABLE, assignedPartitions: storedPartitions(assigned) }),
    read: ({ memberEpoch, previousMemberEpoch, assignedPartitions }) => ({
      memberEpoch,
      previousMemberEpoch,
      assigned: readPartitions(assignedPartitions),
    }),
    roughBytes: ({ assigned }) => roughPartitionsBytes(assigned),
  }),
}
