// The decision about a heartbeat of a member of a share group that joins or stays: if members, subscriptions or topics have changed, the
// epoch of the group rises, and an assignor distributes the partitions anew. Facts: KIP-932; GroupMetadataManager.shareGroupHeartbeat.
// We differ from Kafka: a partition is assigned before it has a state in __share_group_state, so a member gets it with the first answer.
import type { ShareGroupHeartbeat } from '../../../protocol/api/76-share-group-heartbeat.ts'
import type { RequestOf } from '../../../protocol/schema.ts'
import { type AssignmentResponse, partitionsAnswer } from '../assigned/answers.ts'
import type { Admission, Decision } from '../assigned/held-groups.ts'
import { membersWith } from '../assigned/members.ts'
import { type Aim, type Assignment, aim, hashOf, isSameTarget, topicIdsOf, topicNamesAfter } from '../assigned/target.ts'
import { type Client, type ImmediateAssignment, NO_PARTITIONS, type Situation, type Topics } from '../assigned/types.ts'
import { assignShareMembers } from './assignor.ts'
import {
  type ShareFacts,
  type ShareGroup,
  type ShareGroupRecord,
  type ShareKind,
  type ShareMember,
  type StartedTopics,
  subscribedNames,
} from './group.ts'

export type ShareHeartbeatRequest = RequestOf<typeof ShareGroupHeartbeat>

export interface ShareHeartbeat extends Client {
  readonly kind: 'share'
  readonly body: ShareHeartbeatRequest
  /** The member gets its assignment again. */
  readonly mayHaveMissedAnswer?: boolean
}

export function decideShareHeartbeat(
  { group, found, situation }: Admission<ShareKind>,
  heartbeat: ShareHeartbeat,
): Decision<ShareKind, AssignmentResponse> {
  const { body } = heartbeat
  const { kind, groupId } = group
  const { before, isResized } = found
  const { memberId } = before
  const { topics, settings } = situation
  const facts = updated(before.facts, heartbeat)
  const member = { ...before, facts }
  const records: ShareGroupRecord[] = []
  if (isResized || facts !== before.facts) records.push({ kind, groupId, type: 'member', memberId, value: facts })
  const members = membersWith(group, member)
  const started = startedTopics(group.started, subscribedNames(members), topics)
  if (started !== group.started) records.push({ kind, groupId, type: 'topics', value: started })
  const after = { ...group, members, started }
  const isResubscribed = isResized || facts.topicNames !== before.facts.topicNames
  const epoch = raiseEpoch(after, isResubscribed || started !== group.started, situation, records)
  const { targetEpoch, target } = aim(group, { epoch, memberId, assign: () => assignAll(after, topics) }, situation, records)
  const current = follow(member, { targetEpoch, target, isOutdated: targetEpoch < epoch }, topics)
  if (current !== before.current) records.push({ kind, groupId, type: 'memberAssignment', memberId, value: current })
  const needsAssignment =
    body.memberEpoch === 0 || body.subscribedTopicNames !== null || !isSameTarget(before.current.assigned, current.assigned)
  const assigned = needsAssignment || heartbeat.mayHaveMissedAnswer ? current.assigned : null
  const { heartbeatIntervalMs } = settings
  return { records, answer: partitionsAnswer({ memberId, memberEpoch: current.memberEpoch, heartbeatIntervalMs, assigned }) }
}

/** Fields that the member leaves out keep their values. @returns `before` itself if nothing has changed */
function updated(before: ShareFacts, { body, clientId, clientHost }: ShareHeartbeat): ShareFacts {
  const topicNames = topicNamesAfter(before.topicNames, body.subscribedTopicNames)
  const rackId = body.rackId ?? before.rackId
  const isSameClient = before.rackId === rackId && before.clientId === clientId && before.clientHost === clientHost
  return isSameClient && topicNames === before.topicNames ? before : { rackId, clientId, clientHost, topicNames }
}

/** Adds topics and partitions that are new, and forgets deleted topics. @returns `started` itself if nothing has changed */
function startedTopics(started: StartedTopics, names: ReadonlySet<string>, { byName, byId }: Topics): StartedTopics {
  const after = new Map([...started].filter(([topicId]) => byId.has(topicId)))
  let hasChanged = after.size < started.size
  for (const name of names) {
    const topic = byName.get(name)
    if (topic === undefined || after.get(topic.topicId)?.partitions.length === topic.partitions.length) continue
    after.set(topic.topicId, { name, partitions: Array.from({ length: topic.partitions.length }, (_, i) => i) })
    hasChanged = true
  }
  return hasChanged ? after : started
}

/** @returns the epoch of the group after this request */
function raiseEpoch(
  after: ShareGroup,
  hasChanged: boolean,
  { topics, areTopicsNew }: Situation<ShareKind>,
  records: ShareGroupRecord[],
): number {
  const { kind, groupId } = after
  if (!hasChanged && !areTopicsNew) return after.epoch
  const metadataHash = hashOf(subscribedNames(after.members), topics)
  if (!hasChanged && metadataHash === after.metadataHash) return after.epoch
  const epoch = after.epoch + 1
  records.push({ kind, groupId, type: 'epoch', value: { epoch, metadataHash } })
  return epoch
}

function assignAll({ members, targets, started }: ShareGroup, topics: Topics): Assignment {
  const subscribers = [...members.values()].map(({ memberId, facts }) => {
    return { memberId, topicIds: topicIdsOf(facts.topicNames, topics), before: targets.get(memberId) ?? NO_PARTITIONS }
  })
  return assignShareMembers(subscribers, new Map([...started].map(([topicId, { partitions }]) => [topicId, partitions])))
}

/**
 * The member gets its target at once, without topics that it has unsubscribed or that were deleted since the target was made.
 * @returns `current` itself if nothing changes
 */
function follow(
  { facts, current }: ShareMember,
  { targetEpoch, target, isOutdated }: Aim & { readonly isOutdated: boolean },
  { byId }: Topics,
): ImmediateAssignment {
  if (current.memberEpoch === targetEpoch && !isOutdated) return current
  const assigned = new Map([...target].filter(([topicId]) => facts.topicNames.includes(byId.get(topicId)?.name ?? '')))
  if (current.memberEpoch === targetEpoch) return isSameTarget(assigned, current.assigned) ? current : { ...current, assigned }
  return { memberEpoch: targetEpoch, previousMemberEpoch: current.memberEpoch, assigned }
}
