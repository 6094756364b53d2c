// The decision about a heartbeat of a member of a share group that joins or stays: if members, subscriptions or topics have changed, the
// epoch of the group rises, and an assignor distributes the partitions anew. Facts: KIP-932; GroupMetadataManager.shareGroupHeartbeat.
// We differ from Kafka: a partition is assigned before it has a state in __share_group_state, so a member gets it with the first answer.
import type { ShareGroupHeartbeat } from '../../../protocol/api/76-share-group-heartbeat.ts'
import { FENCED_MEMBER_EPOCH, GROUP_MAX_SIZE_REACHED, NONE, UNKNOWN_MEMBER_ID } from '../../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../../protocol/schema.ts'
import { hashOf, NO_PARTITIONS } from '../consumer/group.ts'
import type { Partitions, Refusal, Topics } from '../consumer/types.ts'
import { isSameList } from '../consumer/update.ts'
import { assignSharers } from './assignor.ts'
import {
  newShareMember,
  type ShareAssignment,
  type ShareGroup,
  type ShareMember,
  type ShareSubscription,
  subscribedNames,
} from './group.ts'
import type { ShareGroupRecord } from './records.ts'

export type ShareHeartbeatRequest = RequestOf<typeof ShareGroupHeartbeat>
export type ShareHeartbeatAnswer = ResponseOf<typeof ShareGroupHeartbeat>

export interface ShareHeartbeat {
  readonly body: ShareHeartbeatRequest
  readonly clientId: string
  /** In Kafka's form: "/127.0.0.1". */
  readonly clientHost: string
}

/** The settings of one share group. */
export interface ShareSettings {
  readonly sessionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  /** The shortest time between two target assignments. */
  readonly assignmentIntervalMs: number
  /** The most members. */
  readonly maxSize: number
}

export interface ShareHeartbeatWorld {
  readonly topics: Topics
  readonly settings: ShareSettings
  /** The group has not been compared with these topics yet. */
  readonly areTopicsNew: boolean
  /** Milliseconds since 1970. */
  readonly wallTime: number
}

export interface ShareDecision {
  readonly records: readonly ShareGroupRecord[]
  readonly answer: ShareHeartbeatAnswer
}

/** @param group  an empty one if there is no group with this id */
export function decideShareHeartbeat(group: ShareGroup, heartbeat: ShareHeartbeat, world: ShareHeartbeatWorld): ShareDecision {
  const { body } = heartbeat
  const { groupId } = group
  const { memberId } = body
  const known = group.members.get(memberId)
  const refusal = whyRefused(group, known, body, world.settings)
  if (refusal !== undefined) return { records: [], answer: refusedShareHeartbeat(refusal) }
  const before = known ?? newShareMember(memberId)
  const subscription = updated(before.subscription, heartbeat)
  const records: ShareGroupRecord[] = []
  if (known === undefined || subscription !== before.subscription)
    records.push({ type: 'shareMember', groupId, memberId, value: subscription })
  const members = new Map(group.members).set(memberId, { ...before, subscription })
  const started = startedTopics(group, members.values(), world.topics)
  if (started !== group.started) records.push({ type: 'shareTopics', groupId, value: started })
  const isResubscribed = known === undefined || !isSameList(before.subscription.topicNames, subscription.topicNames)
  const epoch = risen({ ...group, members, started }, isResubscribed || started !== group.started, world, records)
  const { targetEpoch, target } = aim({ ...group, members, started }, { epoch, memberId }, world, records)
  const current = follow(before.current, { targetEpoch, target, isResubscribed, subscription }, world.topics)
  if (current !== before.current) records.push({ type: 'shareMemberAssignment', groupId, memberId, value: current })
  const isTold = body.memberEpoch === 0 || body.subscribedTopicNames !== null || !isSame(before.current.assigned, current.assigned)
  const topicPartitions = [...current.assigned].map(([topicId, partitions]) => ({ topicId, partitions }))
  const { memberEpoch } = current
  const { heartbeatIntervalMs } = world.settings
  const assignment = isTold ? { topicPartitions } : null
  return { records, answer: { errorCode: NONE, errorMessage: null, memberId, memberEpoch, heartbeatIntervalMs, assignment } }
}

export function refusedShareHeartbeat({ errorCode, errorMessage }: Refusal): ShareHeartbeatAnswer {
  return { errorCode, errorMessage, memberId: null, memberEpoch: 0, heartbeatIntervalMs: 0, assignment: null }
}

/** A member may join again at any time. An answer that was lost leaves it one epoch behind. */
function whyRefused(
  { groupId, members }: ShareGroup,
  member: ShareMember | undefined,
  { memberId, memberEpoch }: ShareHeartbeatRequest,
  { maxSize }: ShareSettings,
): Refusal | undefined {
  if (member === undefined) {
    if (memberEpoch !== 0) return { errorCode: UNKNOWN_MEMBER_ID, errorMessage: `Member ${memberId} is not a member of group ${groupId}.` }
    if (members.size < maxSize) return undefined
    return { errorCode: GROUP_MAX_SIZE_REACHED, errorMessage: `The share group has reached its maximum capacity of ${maxSize} members.` }
  }
  const { memberEpoch: present, previousMemberEpoch: last } = member.current
  if (memberEpoch === 0 || memberEpoch === present || (memberEpoch < present && memberEpoch === last)) return undefined
  const than = memberEpoch > present ? 'greater' : 'smaller'
  return {
    errorCode: FENCED_MEMBER_EPOCH,
    errorMessage: `The share group member has a ${than} member epoch (${memberEpoch}) than the one known by the group coordinator (${present}). The member must abandon all its partitions and rejoin.`,
  }
}

/** Fields that the member leaves out keep their values. @returns `before` itself if nothing has changed */
function updated(before: ShareSubscription, { body, clientId, clientHost }: ShareHeartbeat): ShareSubscription {
  const names = body.subscribedTopicNames
  const topicNames = names === null ? before.topicNames : [...new Set(names)].sort()
  const rackId = body.rackId ?? before.rackId
  const isSameClient = before.rackId === rackId && before.clientId === clientId && before.clientHost === clientHost
  if (isSameClient && isSameList(topicNames, before.topicNames)) return before
  return { rackId, clientId, clientHost, topicNames }
}

/** Adds topics and partitions that are new, and forgets deleted topics. @returns the map of the group if nothing has changed */
function startedTopics({ started }: ShareGroup, members: Iterable<ShareMember>, { byName, byId }: Topics) {
  const after = new Map([...started].filter(([topicId]) => byId.has(topicId)))
  let hasChanged = after.size < started.size
  for (const name of subscribedNames(members)) {
    const topic = byName.get(name)
    if (topic === undefined || after.get(topic.topicId)?.partitions.length === topic.partitions.length) continue
    after.set(topic.topicId, { name, partitions: Array.from({ length: topic.partitions.length }, (_, i) => i) })
    hasChanged = true
  }
  return hasChanged ? after : started
}

/** @returns the epoch of the group after this request */
function risen(after: ShareGroup, hasChanged: boolean, { topics, areTopicsNew }: ShareHeartbeatWorld, records: ShareGroupRecord[]): number {
  if (!hasChanged && !areTopicsNew) return after.epoch
  const metadataHash = hashOf(subscribedNames(after.members.values()), topics)
  if (!hasChanged && metadataHash === after.metadataHash) return after.epoch
  const epoch = after.epoch + 1
  records.push({ type: 'shareGroup', groupId: after.groupId, value: { epoch, metadataHash } })
  return epoch
}

/** Makes a new target assignment if the group has changed since the last one. */
function aim(
  after: ShareGroup,
  { epoch, memberId }: { readonly epoch: number; readonly memberId: string },
  { topics, settings, wallTime }: ShareHeartbeatWorld,
  records: ShareGroupRecord[],
): { readonly targetEpoch: number; readonly target: Partitions } {
  const { groupId, targets, targetAtMs, members, started } = after
  const isPaused = targetAtMs > 0 && wallTime >= targetAtMs && wallTime < targetAtMs + settings.assignmentIntervalMs
  if (after.targetEpoch >= epoch || isPaused) return { targetEpoch: after.targetEpoch, target: targets.get(memberId) ?? NO_PARTITIONS }
  const sharers = [...members.values()].map(({ memberId: id, subscription }) => ({
    memberId: id,
    topicIds: new Set(subscription.topicNames.flatMap(name => topics.byName.get(name)?.topicId ?? [])),
    before: targets.get(id) ?? NO_PARTITIONS,
  }))
  const assignment = assignSharers(sharers, new Map([...started].map(([topicId, { partitions }]) => [topicId, partitions])))
  for (const [id, value] of assignment) {
    const last = targets.get(id)
    if (last === undefined || !isSame(last, value)) records.push({ type: 'shareMemberTarget', groupId, memberId: id, value })
  }
  records.push({ type: 'shareTarget', groupId, value: { epoch, timestampMs: wallTime } })
  return { targetEpoch: epoch, target: assignment.get(memberId)! }
}

interface Aim {
  readonly targetEpoch: number
  readonly target: Partitions
  readonly isResubscribed: boolean
  readonly subscription: ShareSubscription
}

/** @returns `before` itself if the member has its target assignment already */
function follow(before: ShareAssignment, { targetEpoch, target, isResubscribed, subscription }: Aim, { byId }: Topics): ShareAssignment {
  if (before.memberEpoch === targetEpoch && !isResubscribed) return before
  const assigned = new Map([...target].filter(([topicId]) => subscription.topicNames.includes(byId.get(topicId)?.name ?? '')))
  if (before.memberEpoch === targetEpoch) return { ...before, assigned }
  return { memberEpoch: targetEpoch, previousMemberEpoch: before.memberEpoch, assigned }
}

function isSame(a: Partitions, b: Partitions): boolean {
  if (a.size !== b.size) return false
  for (const [topicId, partitions] of a) if (!isSameList(partitions, b.get(topicId) ?? [])) return false
  return true
}
