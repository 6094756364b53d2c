// Members that use the classic protocol in a group with the consumer protocol, so that an application can change over one process at a
// time. JoinGroup is answered at once and names no leader. SyncGroup then brings the assignment, which the coordinator has made. Heartbeats
// tell a member when to join again. Facts: KIP-848 (online migration); GroupMetadataManager.classicGroupJoinToConsumerGroup and the like.
import type { JoinGroup } from '../../../protocol/api/11-join-group.ts'
import type { Heartbeat } from '../../../protocol/api/12-heartbeat.ts'
import type { SyncGroup } from '../../../protocol/api/14-sync-group.ts'
import {
  FENCED_INSTANCE_ID,
  GROUP_MAX_SIZE_REACHED,
  ILLEGAL_GENERATION,
  INCONSISTENT_GROUP_PROTOCOL,
  MEMBER_ID_REQUIRED,
  NONE,
  ProtocolError,
  REBALANCE_IN_PROGRESS,
  UNKNOWN_MEMBER_ID,
} from '../../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../../protocol/schema.ts'
import { ConsumerProtocolAssignment, ConsumerProtocolSubscription } from '../../../protocol/stored/consumer-protocol.ts'
import { decodeExtensible, encodeVersioned, prefixOf } from '../../../protocol/stored/versioned.ts'
import type { Decision } from '../assigned/held-groups.ts'
import { admit, type Found, holderOf, identify, membersWith, replace } from '../assigned/members.ts'
import { isReconciled } from '../assigned/reconcile.ts'
import { hashOf, topicNamesAfter } from '../assigned/target.ts'
import { MEMBER_STATE, type Situation, type Topics } from '../assigned/types.ts'
import { keepBytes } from '../classic/protocols.ts'
import { CONSUMER } from '../classic/subscription.ts'
import type { GroupEvent } from '../classic/types.ts'
import { asClassicGroup, conversionTo } from './conversion.ts'
import { CONSUMER_RULES, type Expressions, subscribedTopics } from './group.ts'
import type { ConsumerFacts, ConsumerGroup, ConsumerKind, ConsumerMember, ConsumerSettings } from './types.ts'
import { updateMember } from './update.ts'

export type JoinEvent = Extract<GroupEvent, { readonly type: 'join' }>
type JoinAnswer = ResponseOf<typeof JoinGroup>

const FIRST_VERSION_WITH_IDS = 4
/** Clients name one to three. Others are ignored, so that a member takes little time and memory. */
const MAX_PROTOCOLS = 100
/** As many as other requests may name. */
const MAX_TOPICS = 50_000
const NO_EXPRESSIONS: Expressions = new Map()

export function decideClassicJoin(
  group: ConsumerGroup,
  event: JoinEvent,
  situation: Situation<ConsumerKind>,
): Decision<ConsumerKind, JoinAnswer> {
  const { body, apiVersion } = event
  const protocols = body.protocols.slice(0, MAX_PROTOCOLS)
  const refused = (errorCode: number, memberId?: string) => ({ records: [], answer: refusedClassicJoin(event, errorCode, memberId) })
  const found = findMember(group, event, situation.settings)
  if (found === GROUP_MAX_SIZE_REACHED) return refused(found)
  if (body.protocolType !== CONSUMER || !isSupported(group, protocols)) return refused(INCONSISTENT_GROUP_PROTOCOL)
  const isUnknown = body.memberId === ''
  if (isUnknown && body.groupInstanceId === null && apiVersion >= FIRST_VERSION_WITH_IDS)
    return refused(MEMBER_ID_REQUIRED, event.newMemberId)
  if (typeof found === 'number') return refused(found)
  const subscribed = readSubscription(protocols[0]!.metadata)
  if (subscribed === undefined) return refused(INCONSISTENT_GROUP_PROTOCOL)
  const { before, replaced } = found
  const facts: ConsumerFacts = {
    instanceId: body.groupInstanceId ?? before.facts.instanceId,
    rackId: subscribed.rackId ?? before.facts.rackId,
    clientId: event.clientId,
    clientHost: event.clientHost,
    topicNames: topicNamesAfter(before.facts.topicNames, subscribed.topics),
    expression: '',
    assignor: before.facts.assignor,
    rebalanceTimeoutMs: apiVersion === 0 ? body.sessionTimeoutMs : body.rebalanceTimeoutMs,
    classic: {
      sessionTimeoutMs: body.sessionTimeoutMs,
      supportedProtocols: protocols.map(({ name, metadata }) => ({ name, metadata: keepBytes(metadata) })),
    },
  }
  const owned = subscribed.ownedPartitions.flatMap(({ topic, partitions }) => {
    const topicId = situation.topics.byName.get(topic)?.topicId
    return topicId === undefined ? [] : [{ topicId, partitions }]
  })
  const { records, current } = updateMember({ group, found, situation }, { facts, owned, resolved: NO_EXPRESSIONS })
  // The replaced member may have been the last one with the consumer protocol.
  const classic = replaced && asClassicGroup([...membersWith(group, { ...before, facts, current }, replaced).values()], situation)
  return {
    records: classic === undefined ? records : conversionTo(classic, group),
    answer: {
      errorCode: NONE,
      generationId: classic?.generation ?? current.memberEpoch,
      protocolType: CONSUMER,
      protocolName: classic?.protocol ?? protocols[0]!.name,
      leader: '',
      memberId: before.memberId,
      members: [],
    },
  }
}

export function refusedClassicJoin({ apiVersion }: JoinEvent, errorCode: number, memberId = ''): JoinAnswer {
  return { errorCode, protocolName: apiVersion >= 7 ? null : '', leader: '', memberId, members: [] }
}

/** As in classic groups, all members that use the classic protocol must have an assignor in common, though it is not used. */
function isSupported({ members }: ConsumerGroup, protocols: JoinEvent['body']['protocols']): boolean {
  const counts = new Map<string, number>()
  let classicCount = 0
  for (const { facts } of members.values()) {
    if (facts.classic === null) continue
    classicCount++
    for (const name of new Set(facts.classic.supportedProtocols.map(each => each.name))) counts.set(name, (counts.get(name) ?? 0) + 1)
  }
  return protocols.some(({ name }) => (counts.get(name) ?? 0) === classicCount)
}

function readSubscription(metadata: Buffer) {
  try {
    const { value } = decodeExtensible(ConsumerProtocolSubscription, metadata)
    return value.topics.length > MAX_TOPICS ? undefined : value
  } catch (error) {
    if (error instanceof ProtocolError) return undefined
    throw error
  }
}

/** A static member that has lost its id takes the place of the one that had the instance id, whichever protocol that used. */
function findMember(group: ConsumerGroup, { body, newMemberId }: JoinEvent, { maxSize }: ConsumerSettings): Found<ConsumerKind> | number {
  const { memberId, groupInstanceId } = body
  const id = memberId === '' ? newMemberId : memberId
  const holder = holderOf(group, groupInstanceId)
  if (groupInstanceId !== null && memberId !== '' && holder === undefined) return UNKNOWN_MEMBER_ID
  if (holder !== undefined && holder.memberId !== id) return memberId === '' ? replace(group, holder, id) : FENCED_INSTANCE_ID
  const found = admit(CONSUMER_RULES, group, id, maxSize)
  return 'errorCode' in found ? found.errorCode : found
}

type Body = RequestOf<typeof SyncGroup> | RequestOf<typeof Heartbeat>

function judge(group: ConsumerGroup, { memberId, groupInstanceId, generationId }: Body): ConsumerMember | number {
  const member = identify(group, { memberId, instanceId: groupInstanceId })
  if ('errorCode' in member) return member.errorCode
  if (member.facts.classic === null) return UNKNOWN_MEMBER_ID
  return generationId === member.current.memberEpoch ? member : ILLEGAL_GENERATION
}

export function answerClassicSync(group: ConsumerGroup, body: RequestOf<typeof SyncGroup>, topics: Topics): ResponseOf<typeof SyncGroup> {
  const refused = (errorCode: number) => ({ errorCode, assignment: Buffer.alloc(0) })
  const member = judge(group, body)
  if (typeof member === 'number') return refused(member)
  const { current, facts } = member
  const [protocol] = facts.classic!.supportedProtocols
  const { protocolType, protocolName } = body
  if ((protocolType !== null && protocolType !== CONSUMER) || (protocolName !== null && protocolName !== protocol!.name))
    return refused(INCONSISTENT_GROUP_PROTOCOL)
  if (group.targetEpoch > current.memberEpoch && current.state !== MEMBER_STATE.Unrevoked) return refused(REBALANCE_IN_PROGRESS)
  const assignedPartitions = [...current.assigned].flatMap(([topicId, epochs]) => {
    const topic = topics.byId.get(topicId)?.name
    return topic === undefined ? [] : [{ topic, partitions: [...epochs.keys()] }]
  })
  const version = Math.min(prefixOf('the subscription', protocol!.metadata), ConsumerProtocolAssignment.maxVersion)
  return {
    errorCode: NONE,
    protocolType,
    protocolName,
    assignment: encodeVersioned(ConsumerProtocolAssignment, version, { assignedPartitions, userData: null }),
  }
}

/**
 * @param topics  undefined: the group was compared with these topics already
 * @returns REBALANCE_IN_PROGRESS: the member has to join again
 */
export function judgeClassicHeartbeat(group: ConsumerGroup, body: RequestOf<typeof Heartbeat>, topics: Topics | undefined): number {
  const member = judge(group, body)
  if (typeof member === 'number') return member
  const { current, memberId } = member
  const { epoch, targetEpoch } = group
  // Without other members nobody else would notice that members have left, or topics have changed.
  const isOutdated = epoch > targetEpoch || (topics !== undefined && hashOf(subscribedTopics(group), topics) !== group.metadataHash)
  if (isOutdated || current.memberEpoch < targetEpoch || current.state === MEMBER_STATE.Unrevoked) return REBALANCE_IN_PROGRESS
  if (isReconciled(current, targetEpoch)) return NONE
  const isFree = (topicId: string, partition: number) => (group.owners.get(topicId)?.get(partition) ?? memberId) === memberId
  const canGetAll = [...(group.targets.get(memberId) ?? [])].every(([topicId, partitions]) =>
    partitions.every(each => isFree(topicId, each)),
  )
  return canGetAll ? REBALANCE_IN_PROGRESS : NONE
}
