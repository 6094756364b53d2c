// A group changes its protocol while it has members. When the first member with the consumer protocol joins a classic group, the others
// stay and keep their partitions. They have to join again, and go on as classic-members.ts says. When the last member with the consumer
// protocol has left, the group is a classic one again, and starts a rebalance. Facts: KIP-848 (online migration);
// ConsumerGroup.fromClassicGroup, ClassicGroup.fromConsumerGroup.
import { GROUP_ID_NOT_FOUND, ProtocolError } from '../../../protocol/errors.ts'
import { ConsumerProtocolAssignment, ConsumerProtocolSubscription } from '../../../protocol/stored/consumer-protocol.ts'
import { decodeExtensible } from '../../../protocol/stored/versioned.ts'
import type { Uuid } from '../../../util/uuid.ts'
import { deletionOf } from '../assigned/group.ts'
import type { Records } from '../assigned/held-groups.ts'
import { hashOf } from '../assigned/target.ts'
import { MEMBER_STATE, NO_PARTITIONS, type Refusal, type Situation, type Topics } from '../assigned/types.ts'
import type { ClassicGroup } from '../classic/classic-group.ts'
import { CONSUMER } from '../classic/subscription.ts'
import type { GroupMetadataValue } from '../classic/types.ts'
import { CONSUMER_RULES } from './group.ts'
import type { ConsumerGroup, ConsumerKind, ConsumerMember, ConsumerRecord, ConsumerSettings } from './types.ts'

type ClassicMember = ClassicGroup['members'][number]

/** The members share data that only their own assignor understands. */
const CUSTOM_ASSIGNOR =
  'an unsupported custom assignor is in use. ' +
  'Please refer to the documentation or switch to a default assignor before re-attempting the upgrade'

/**
 * The records of the new group. A member whose first JoinGroup still waits is not in it, and has to ask again.
 * @returns a refusal, with Kafka's message, if the group cannot be converted
 */
export function toConsumerGroup(
  group: ClassicGroup,
  topics: Topics,
  { mayUpgrade, maxSize }: ConsumerSettings,
): ConsumerRecord[] | Refusal {
  const { groupId, protocolName } = group
  const refused = (reason: string) => ({
    errorCode: GROUP_ID_NOT_FOUND,
    errorMessage: `Cannot upgrade classic group ${groupId} to consumer group because ${reason}.`,
  })
  if (!mayUpgrade) return refused('online upgrade is disabled')
  if (group.protocolType !== CONSUMER) return refused('the group does not use the consumer embedded protocol')
  if (group.memberCount > maxSize) return refused('the group size exceeds the consumer group maximum size')
  const { kind } = CONSUMER_RULES
  const members = group.members.filter(({ isNew }) => !isNew)
  // A group that has not finished its first rebalance has no generation yet.
  const epoch = Math.max(group.generationId, 1)
  try {
    const all = members.map(member => ({ ...readMember(member, protocolName, epoch, topics), memberId: member.memberId }))
    if (all.some(({ hasUserData }) => hasUserData)) return refused(CUSTOM_ASSIGNOR)
    const names = new Set(all.flatMap(({ facts }) => facts.topicNames))
    return [
      ...all.map(({ memberId, facts: value }) => ({ kind, groupId, type: 'member', memberId, value }) as const),
      { kind, groupId, type: 'epoch', value: { epoch, metadataHash: hashOf(names, topics) } },
      ...all.map(({ memberId, target: value }) => ({ kind, groupId, type: 'memberTarget', memberId, value }) as const),
      { kind, groupId, type: 'target', value: { epoch, timestampMs: 0 } },
      ...all.map(({ memberId, current: value }) => ({ kind, groupId, type: 'memberAssignment', memberId, value }) as const),
    ]
  } catch (error) {
    if (error instanceof ProtocolError) return refused('the embedded consumer protocol is malformed')
    throw error
  }
}

/** @throws ProtocolError when the bytes of the member are not those of a consumer */
function readMember(member: ClassicMember, protocolName: string | null, epoch: number, topics: Topics) {
  const { protocols, assignment, rebalanceTimeoutMs, sessionTimeoutMs } = member
  const names = [protocolName, ...protocols.keys()]
  // The member names the others when it joins again.
  const name = names.find(each => each !== null && protocols.has(each))!
  const metadata = protocols.get(name)!
  const subscribed = decodeExtensible(ConsumerProtocolSubscription, metadata).value
  const given = assignment.length === 0 ? undefined : decodeExtensible(ConsumerProtocolAssignment, assignment).value
  const target = new Map<Uuid, readonly number[]>()
  // During a rebalance there is no assignment, but members with a cooperative assignor still own what they named when they joined.
  for (const { topic, partitions } of given?.assignedPartitions ?? subscribed.ownedPartitions) {
    const topicId = topics.byName.get(topic)?.topicId
    if (topicId !== undefined && partitions.length > 0)
      target.set(
        topicId,
        [...partitions].sort((a, b) => a - b),
      )
  }
  return {
    hasUserData: (given?.userData?.length ?? 0) > 0,
    facts: {
      instanceId: member.groupInstanceId,
      rackId: subscribed.rackId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      topicNames: [...new Set(subscribed.topics)].sort(),
      expression: '',
      assignor: null,
      rebalanceTimeoutMs,
      classic: { sessionTimeoutMs, supportedProtocols: [{ name, metadata }] },
    },
    target,
    current: {
      memberEpoch: epoch,
      previousMemberEpoch: epoch,
      state: MEMBER_STATE.Stable,
      assigned: new Map([...target].map(([topicId, partitions]) => [topicId, new Map(partitions.map(each => [each, epoch]))])),
      revoking: NO_PARTITIONS,
    },
  }
}

/**
 * The records that make a classic group from the members that have not left.
 * @returns undefined if one of them uses the consumer protocol, or there is none, or the settings forbid it
 */
export function toClassicGroup(
  group: ConsumerGroup,
  leaving: readonly string[],
  situation: Situation<ConsumerKind>,
): Records<ConsumerKind> | undefined {
  const left = new Set(leaving)
  const members = [...group.members.values()].filter(({ memberId }) => !left.has(memberId))
  const value = asClassicGroup(members, situation)
  return value && conversionTo(value, group)
}

/** The records that replace the group with a classic one. */
export function conversionTo(value: GroupMetadataValue, group: ConsumerGroup): Records<ConsumerKind> {
  return [...deletionOf(CONSUMER_RULES, group), { type: 'group', groupId: group.groupId, value, isConverted: true }]
}

/** The classic group of these members. Undefined: see `toClassicGroup`. */
export function asClassicGroup(
  members: readonly ConsumerMember[],
  { settings, wallTime }: Situation<ConsumerKind>,
): GroupMetadataValue | undefined {
  if (!settings.mayDowngrade) return undefined
  const supports = members.map(({ facts }) => new Map(facts.classic?.supportedProtocols.map(each => [each.name, each.metadata])))
  const protocol = [...(supports[0]?.keys() ?? [])].find(name => supports.every(each => each.has(name)))
  if (protocol === undefined) return undefined
  return {
    protocolType: CONSUMER,
    // With their epochs, members may still commit.
    generation: Math.max(...members.map(({ current }) => current.memberEpoch)),
    protocol,
    leader: members[0]!.memberId,
    currentStateTimestamp: wallTime,
    // Without assignments, the group starts a rebalance.
    members: members.map(({ memberId, facts }, i) => ({
      memberId,
      groupInstanceId: facts.instanceId,
      clientId: facts.clientId,
      clientHost: facts.clientHost,
      rebalanceTimeout: facts.rebalanceTimeoutMs,
      sessionTimeout: facts.classic!.sessionTimeoutMs,
      subscription: supports[i]!.get(protocol)!,
      assignment: Buffer.alloc(0),
    })),
  }
}
