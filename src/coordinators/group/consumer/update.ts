// A member joins a group, or changes its subscription, and the group follows:
// - if members, subscriptions or topics have changed, the epoch of the group rises
// - if the target assignment is older than the group, an assignor makes a new one for all members
// - the member takes the next step towards its target
//
// Facts: KIP-848; GroupMetadataManager.updateSubscriptionMetadata, maybeUpdateTargetAssignment, maybeReconcile.
import type { Uuid } from '../../../util/uuid.ts'
import { deletionOfMember } from '../assigned/group.ts'
import type { Admission } from '../assigned/held-groups.ts'
import { membersWith } from '../assigned/members.ts'
import { type Goal, isRevoking, reconcile } from '../assigned/reconcile.ts'
import { type Assignment, aim, hashOf, isSameList, topicIdsOf } from '../assigned/target.ts'
import { type CurrentAssignment, NO_PARTITIONS, type OwnedPartitions } from '../assigned/types.ts'
import { type AssignorMember, choose } from './assignor.ts'
import { type Expressions, subscribedTopics, topicsOf, withoutUnusedExpressions } from './group.ts'
import type { ConsumerFacts, ConsumerKind, ConsumerMember, ConsumerRecord } from './types.ts'

export interface Update {
  /** The facts of the member as it was found if nothing has changed. */
  readonly facts: ConsumerFacts
  readonly owned: OwnedPartitions
  /** Regular expressions whose topics were looked up for this request. */
  readonly resolved: Expressions
}

export function updateMember(
  admission: Admission<ConsumerKind>,
  { facts, owned, resolved }: Update,
): { readonly records: readonly ConsumerRecord[]; readonly current: CurrentAssignment } {
  const { group, found, situation } = admission
  const { kind, groupId } = group
  const { before, replaced, isResized } = found
  const { memberId } = before
  const member = { ...before, facts }
  const records: ConsumerRecord[] = replaced === undefined ? [] : deletionOfMember(group, replaced.memberId)
  if (isResized || facts !== before.facts || replaced !== undefined) records.push({ kind, groupId, type: 'member', memberId, value: facts })
  // A first regular expression changes nothing until its topics are looked up.
  const isPending = before.facts.expression === '' && !resolved.has(facts.expression) && !group.expressions.has(facts.expression)
  const hasOtherExpression = before.facts.expression !== facts.expression && !isPending
  const isResubscribed = !isSameList(before.facts.topicNames, facts.topicNames) || hasOtherExpression
  // A new member without topics changes nothing for the others. Two members that become one leave partitions behind.
  const hasChanged = isResubscribed || (isResized && replaced !== undefined)
  const mayRise = hasChanged || resolved.size > 0 || situation.areTopicsNew
  const { epoch, expressions } = mayRise ? raiseEpoch(admission, { member, hasChanged, resolved }, records) : group
  const inherited = replaced && (group.targets.get(replaced.memberId) ?? NO_PARTITIONS)
  const assign = (): Assignment => assignAll(admission, member, expressions)
  const { targetEpoch, target } = aim(group, { epoch, memberId, inherited, assign }, situation, records)
  const subscribedIds = topicIdsOf(topicsOf(facts, expressions), situation.topics)
  const current = nextAssignment(before.current, group.revokeAllEpoch, {
    targetEpoch,
    target,
    isResubscribed,
    isSubscribed: topicId => subscribedIds.has(topicId),
    isFree: (topicId, partition) => {
      const owner = group.owners.get(topicId)?.get(partition)
      return owner === undefined || owner === memberId || owner === replaced?.memberId
    },
    owned,
  })
  if (current !== before.current || replaced !== undefined)
    records.push({ kind, groupId, type: 'memberAssignment', memberId, value: current })
  return { records, current }
}

/** The assignors are sticky, so a member would not notice a rebalance that a test has ordered. It first gives up all that it owns. */
function nextAssignment(current: CurrentAssignment, revokeAllEpoch: number, goal: Goal): CurrentAssignment {
  const isOrdered = current.memberEpoch > 0 && current.memberEpoch < revokeAllEpoch && goal.targetEpoch >= revokeAllEpoch
  const emptied = isOrdered && !isRevoking(current) ? reconcile(current, { ...goal, target: NO_PARTITIONS }) : undefined
  return emptied !== undefined && isRevoking(emptied) ? emptied : reconcile(current, goal)
}

/** @returns the epoch and the regular expressions of the group after this request */
function raiseEpoch(
  { group, found, situation }: Admission<ConsumerKind>,
  { member, hasChanged, resolved }: { readonly member: ConsumerMember; readonly hasChanged: boolean; readonly resolved: Expressions },
  records: ConsumerRecord[],
): { readonly epoch: number; readonly expressions: Expressions } {
  const { kind, groupId } = group
  const members = membersWith(group, member, found.replaced)
  const { expressions, records: deletions } = withoutUnusedExpressions(group, members)
  records.push(...deletions)
  let hasOtherTopics = false
  for (const [expression, value] of resolved) {
    if (![...members.values()].some(({ facts }) => facts.expression === expression)) continue
    hasOtherTopics ||= !isSameList(expressions.get(expression)?.topicNames ?? [], value.topicNames)
    expressions.set(expression, value)
    records.push({ kind, groupId, type: 'topics', expression, value })
  }
  const metadataHash = hashOf(subscribedTopics({ members, expressions }), situation.topics)
  if (!hasChanged && !hasOtherTopics && metadataHash === group.metadataHash) return { epoch: group.epoch, expressions }
  const epoch = group.epoch + 1
  records.push({ kind, groupId, type: 'epoch', value: { epoch, metadataHash } })
  return { epoch, expressions }
}

function assignAll({ group, found, situation }: Admission<ConsumerKind>, member: ConsumerMember, expressions: Expressions): Assignment {
  const { replaced } = found
  const { topics, settings } = situation
  const members = [...membersWith(group, member, replaced).values()]
  const counts = new Map<Uuid, number>()
  const assignorMembers = members.map(({ memberId, facts }): AssignorMember => {
    const topicIds = topicIdsOf(topicsOf(facts, expressions), topics)
    for (const topicId of topicIds) counts.set(topicId, topics.byId.get(topicId)!.partitions.length)
    const lastId = memberId === member.memberId && replaced !== undefined ? replaced.memberId : memberId
    return { memberId, instanceId: facts.instanceId, topicIds, before: group.targets.get(lastId) ?? NO_PARTITIONS }
  })
  const wanted = members.map(({ facts }) => facts.assignor)
  return choose(wanted, settings.assignors).assign(assignorMembers, counts)
}
