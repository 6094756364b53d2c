// The state of a share group (KIP-932). Its members read the same partitions side by side, so an assignment takes effect at once. Facts:
// Kafka's ShareGroup, ShareGroupMember.
import type { Uuid } from '../../../util/uuid.ts'
import { namesBytes, type Rules } from '../assigned/group.ts'
import { type KindRecord, sumOf } from '../assigned/records.ts'
import { hashOf } from '../assigned/target.ts'
import {
  type AssignedSettings,
  type Group,
  type GroupEpoch,
  type ImmediateAssignment,
  type Member,
  type MemberFacts,
  NO_PARTITIONS,
} from '../assigned/types.ts'

export interface ShareKind {
  readonly name: 'share'
  readonly state: { started: StartedTopics }
  readonly facts: ShareFacts
  readonly current: ImmediateAssignment
  readonly epoch: GroupEpoch
  readonly topics: StartedTopics
  readonly settings: AssignedSettings
}

export type ShareGroup = Group<ShareKind>
export type ShareMember = Member<ShareKind>
export type ShareGroupRecord = KindRecord<ShareKind>

export interface ShareFacts extends Pick<MemberFacts, 'rackId' | 'clientId' | 'clientHost'> {
  /** Sorted, each name once. */
  readonly topicNames: readonly string[]
}

/** A topic with the partitions that the group has read, in ascending order. They may have a state in __share_group_state. */
export interface StartedTopic {
  readonly name: string
  readonly partitions: readonly number[]
}

/** By topic id. */
export type StartedTopics = ReadonlyMap<Uuid, StartedTopic>

export const SHARE_RULES: Rules<ShareKind> = {
  kind: 'share',
  newState: () => ({ started: new Map() }),
  newMember: {
    facts: { rackId: null, clientId: '', clientHost: '', topicNames: [] },
    current: { memberEpoch: 0, previousMemberEpoch: -1, assigned: NO_PARTITIONS },
  },
  apply(group, record) {
    if (record.type === 'topics') group.started = record.value ?? new Map()
  },
  stateOf: () => 'Stable',
  bytesOfMember: ({ facts, current }) => namesBytes(facts.topicNames) + sumOf(current.assigned.values(), ({ length }) => 200 + 8 * length),
  afterRemoval: ({ kind, groupId, epoch }, staying, topics) => [
    { kind, groupId, type: 'epoch', value: { epoch: epoch + 1, metadataHash: hashOf(subscribedNames(staying), topics) } },
  ],
}

export function subscribedNames(members: ReadonlyMap<string, ShareMember>): Set<string> {
  const names = new Set<string>()
  for (const { facts } of members.values()) for (const name of facts.topicNames) names.add(name)
  return names
}
