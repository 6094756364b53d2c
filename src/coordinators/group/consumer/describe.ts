// The members of a group as ConsumerGroupDescribe shows them. Facts: KIP-848, KIP-1099 (the type of a member);
// ConsumerGroupMember.asConsumerGroupDescribeMember.
import type { ConsumerGroupDescribe } from '../../../protocol/api/69-consumer-group-describe.ts'
import { NONE } from '../../../protocol/errors.ts'
import type { ResponseOf } from '../../../protocol/schema.ts'
import type { Uuid } from '../../../util/uuid.ts'
import { describePartitions } from '../assigned/answers.ts'
import { stateOf } from '../assigned/group.ts'
import { NO_PARTITIONS, type Topics } from '../assigned/types.ts'
import { choose } from './assignor.ts'
import { CONSUMER_RULES } from './group.ts'
import type { ConsumerGroup, ConsumerMember, ConsumerSettings } from './types.ts'

export type DescribedConsumerGroup = ResponseOf<typeof ConsumerGroupDescribe>['groups'][number]
type DescribedMember = DescribedConsumerGroup['members'][number]

const CLASSIC_MEMBER = 0
const CONSUMER_MEMBER = 1

export function describeConsumerGroup(group: ConsumerGroup, topics: Topics, { assignors }: ConsumerSettings): DescribedConsumerGroup {
  const members = [...group.members.values()]
  const wanted = members.map(({ facts }) => facts.assignor)
  return {
    errorCode: NONE,
    errorMessage: null,
    groupId: group.groupId,
    groupState: stateOf(CONSUMER_RULES, group),
    groupEpoch: group.epoch,
    assignmentEpoch: group.targetEpoch,
    assignorName: choose(wanted, assignors).name,
    members: members.map(member => describeMember(group, member, topics)),
  }
}

function describeMember({ targets }: ConsumerGroup, { memberId, facts, current }: ConsumerMember, topics: Topics): DescribedMember {
  // The member is responsible for a partition until it has given it up.
  const owned = new Map<Uuid, number[]>()
  for (const partitions of [current.assigned, current.revoking])
    for (const [topicId, epochs] of partitions) owned.set(topicId, [...(owned.get(topicId) ?? []), ...epochs.keys()])
  return {
    memberId,
    instanceId: facts.instanceId,
    rackId: facts.rackId,
    memberEpoch: current.memberEpoch,
    clientId: facts.clientId,
    clientHost: facts.clientHost,
    subscribedTopicNames: facts.topicNames,
    subscribedTopicRegex: facts.expression,
    assignment: { topicPartitions: describePartitions(owned, topics) },
    targetAssignment: { topicPartitions: describePartitions(targets.get(memberId) ?? NO_PARTITIONS, topics) },
    memberType: facts.classic === null ? CONSUMER_MEMBER : CLASSIC_MEMBER,
  }
}
