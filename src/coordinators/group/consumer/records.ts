// The formats of the records of groups with the consumer protocol (types 3 and 5 to 8, and 16). Kafka no longer writes type 4, and it is
// ignored here. Facts: GroupCoordinatorRecordHelpers.
import {
  ConsumerGroupCurrentMemberAssignment,
  ConsumerGroupMemberMetadata,
  ConsumerGroupMetadata,
  ConsumerGroupRegularExpression,
  ConsumerGroupTargetAssignmentMember,
  ConsumerGroupTargetAssignmentMetadata,
} from '../../../protocol/stored/consumer-group.ts'
import {
  type Layouts,
  layout,
  readEpochs,
  readPartitions,
  roughNamesBytes,
  roughPartitionsBytes,
  storedPartitions,
  sumOf,
  targetLayout,
} from '../assigned/records.ts'
import { type AssignedPartitions, type CurrentAssignment, type GroupEpoch, MEMBER_STATE, type Partitions } from '../assigned/types.ts'
import { keepBytes } from '../classic/protocols.ts'
import type { ClassicFacts, ConsumerFacts, ConsumerKind, ResolvedExpression } from './types.ts'

export const CONSUMER_LAYOUTS: Layouts<ConsumerKind> = {
  member: layout(ConsumerGroupMemberMetadata, {
    write: ({ topicNames, expression, assignor, classic, ...facts }: ConsumerFacts) => ({
      ...facts,
      subscribedTopicNames: topicNames,
      subscribedTopicRegex: expression,
      serverAssignor: assignor,
      classicMemberMetadata: classic,
    }),
    read: ({ subscribedTopicNames, subscribedTopicRegex, serverAssignor, classicMemberMetadata, ...facts }) => ({
      ...facts,
      topicNames: subscribedTopicNames,
      expression: subscribedTopicRegex ?? '',
      assignor: serverAssignor,
      classic: classicMemberMetadata && copyOf(classicMemberMetadata),
    }),
    roughBytes: ({ topicNames, expression, classic }) =>
      roughNamesBytes(topicNames) + expression.length + sumOf(classic?.supportedProtocols ?? [], ({ metadata }) => 64 + metadata.length),
  }),
  epoch: layout(ConsumerGroupMetadata, { write: (value: GroupEpoch) => value, read: stored => stored }),
  topics: layout(ConsumerGroupRegularExpression, {
    write: ({ topicNames, version, timestampMs }: ResolvedExpression) => ({ topics: topicNames, version, timestamp: timestampMs }),
    read: ({ topics, version, timestamp }) => ({ topicNames: topics, version, timestampMs: timestamp }),
    roughBytes: ({ topicNames }) => roughNamesBytes(topicNames),
  }),
  target: targetLayout(ConsumerGroupTargetAssignmentMetadata),
  memberTarget: layout(ConsumerGroupTargetAssignmentMember, {
    write: (target: Partitions) => ({ topicPartitions: storedPartitions(target) }),
    read: ({ topicPartitions }) => readPartitions(topicPartitions),
    roughBytes: roughPartitionsBytes,
  }),
  memberAssignment: layout(ConsumerGroupCurrentMemberAssignment, {
    write: ({ assigned, revoking, ...progress }: CurrentAssignment) => ({
      ...progress,
      assignedPartitions: storedAssignment(assigned),
      partitionsPendingRevocation: storedAssignment(revoking),
    }),
    read: ({ memberEpoch, previousMemberEpoch, state, assignedPartitions, partitionsPendingRevocation }) => ({
      memberEpoch,
      previousMemberEpoch,
      state: Object.values(MEMBER_STATE).find(known => known === state) ?? MEMBER_STATE.Stable,
      assigned: readAssignment(assignedPartitions, memberEpoch),
      revoking: readAssignment(partitionsPendingRevocation, memberEpoch),
    }),
    roughBytes: ({ assigned, revoking }) => sumOf([...assigned.values(), ...revoking.values()], ({ size }) => 24 + 8 * size),
  }),
}

/** A copy, so that a classic member does not keep the chunk of the log in memory. */
function copyOf({ sessionTimeoutMs, supportedProtocols }: ClassicFacts): ClassicFacts {
  return { sessionTimeoutMs, supportedProtocols: supportedProtocols.map(({ name, metadata }) => ({ name, metadata: keepBytes(metadata) })) }
}

interface StoredAssignment {
  readonly topicId: string
  readonly partitions: readonly number[]
  readonly assignmentEpochs: readonly number[] | null
}

function storedAssignment(partitions: AssignedPartitions): StoredAssignment[] {
  return [...partitions].map(([topicId, epochs]) => ({ topicId, partitions: [...epochs.keys()], assignmentEpochs: [...epochs.values()] }))
}

function readAssignment(topics: readonly StoredAssignment[], memberEpoch: number): AssignedPartitions {
  return new Map(topics.map(topic => [topic.topicId, readEpochs(topic, memberEpoch)]))
}
