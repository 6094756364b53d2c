// Leads a member from its current assignment to its target. A member first gives up the partitions that others shall get. Then it gets to
// the epoch of the target, and gets each new partition as soon as nobody else owns it. So no partition ever has two owners. Facts: KIP-848;
// Kafka's CurrentAssignmentBuilder. Difference from Kafka: the previous epoch counts until the member gets to the next one, so the same
// answer may be lost twice.
import type { Uuid } from '../../../util/uuid.ts'
import type { Aim } from './target.ts'
import {
  type AssignedPartitions,
  type CurrentAssignment,
  type Kind,
  LEAVES_FOR_A_WHILE,
  MEMBER_STATE,
  NO_PARTITIONS,
  type OwnedPartitions,
} from './types.ts'

export const NEW_ASSIGNMENT: CurrentAssignment = {
  memberEpoch: 0,
  previousMemberEpoch: -1,
  state: MEMBER_STATE.Stable,
  assigned: NO_PARTITIONS,
  revoking: NO_PARTITIONS,
}

export interface Goal extends Aim {
  /** The member has changed its subscription with this request. */
  readonly isResubscribed: boolean
  readonly isSubscribed: (topicId: Uuid) => boolean
  /** Whether no other member owns the partition. */
  readonly isFree: (topicId: Uuid, partition: number) => boolean
  readonly owned: OwnedPartitions
}

/** @returns `current` itself if nothing changes */
export function reconcile(current: CurrentAssignment, goal: Goal): CurrentAssignment {
  if (!goal.isResubscribed && isReconciled(current, goal.targetEpoch)) return current
  const waits = current.state === MEMBER_STATE.Unrevoked ? ownsAny(goal.owned, current.revoking) : isReconciled(current, goal.targetEpoch)
  const next = waits ? (goal.isResubscribed ? withoutUnsubscribed(current, goal) : current) : advance(current, goal)
  return isSame(current, next) ? current : next
}

function advance(current: CurrentAssignment, goal: Goal): CurrentAssignment {
  const assigned = new Map<Uuid, Map<number, number>>()
  const revoking = new Map<Uuid, Map<number, number>>()
  for (const [topicId, epochs] of current.assigned) {
    const target = new Set(goal.isSubscribed(topicId) ? goal.target.get(topicId) : undefined)
    for (const [partition, epoch] of epochs) put(target.has(partition) ? assigned : revoking, topicId, partition, epoch)
  }
  if (revoking.size > 0 && ownsAny(goal.owned, revoking)) return { ...current, state: MEMBER_STATE.Unrevoked, assigned, revoking }
  let isWaiting = false
  for (const [topicId, partitions] of goal.target) {
    if (!goal.isSubscribed(topicId)) continue
    for (const partition of partitions) {
      if (hasPartition(assigned, topicId, partition)) continue
      if (goal.isFree(topicId, partition)) put(assigned, topicId, partition, goal.targetEpoch)
      else isWaiting = true
    }
  }
  return {
    memberEpoch: goal.targetEpoch,
    previousMemberEpoch: current.memberEpoch === goal.targetEpoch ? current.previousMemberEpoch : current.memberEpoch,
    state: isWaiting ? MEMBER_STATE.Unreleased : MEMBER_STATE.Stable,
    assigned,
    revoking: NO_PARTITIONS,
  }
}

/** Takes away the topics to which the member is no longer subscribed. It may have to wait for its next target assignment. */
function withoutUnsubscribed(current: CurrentAssignment, { isSubscribed, owned }: Goal): CurrentAssignment {
  const assigned = new Map([...current.assigned].filter(([topicId]) => isSubscribed(topicId)))
  if (assigned.size === current.assigned.size) return current
  const revoking = new Map([...current.revoking].map(([topicId, epochs]) => [topicId, new Map(epochs)]))
  for (const [topicId, epochs] of current.assigned) {
    if (!isSubscribed(topicId)) for (const [partition, epoch] of epochs) put(revoking, topicId, partition, epoch)
  }
  return ownsAny(owned, revoking) ? { ...current, state: MEMBER_STATE.Unrevoked, assigned, revoking } : { ...current, assigned }
}

/**
 * A static member stops and will be back before its session ends. It keeps its partitions meanwhile, but has given up those that it was to
 * revoke.
 */
export function resting(current: CurrentAssignment): CurrentAssignment {
  const assigned = new Map([...current.assigned].map(([topicId, epochs]) => [topicId, new Map([...epochs.keys()].map(each => [each, 0]))]))
  return { ...current, memberEpoch: LEAVES_FOR_A_WHILE, assigned, revoking: NO_PARTITIONS }
}

export function isReconciled({ state, memberEpoch }: CurrentAssignment, targetEpoch: number): boolean {
  return state === MEMBER_STATE.Stable && memberEpoch === targetEpoch
}

/** Whether the group waits for the member to give up partitions. */
export function isRevoking(current: Kind['current']): boolean {
  return 'revoking' in current && current.state === MEMBER_STATE.Unrevoked && current.revoking.size > 0
}

export function hasPartition(partitions: AssignedPartitions, topicId: Uuid, partition: number): boolean {
  return partitions.get(topicId)?.has(partition) === true
}

/** A member that does not say what it owns may own everything. */
function ownsAny(owned: OwnedPartitions, revoking: AssignedPartitions): boolean {
  if (owned === null) return true
  return owned.some(({ topicId, partitions }) => partitions.some(partition => hasPartition(revoking, topicId, partition)))
}

function put(partitions: Map<Uuid, Map<number, number>>, topicId: Uuid, partition: number, epoch: number): void {
  const epochs = partitions.get(topicId)
  if (epochs === undefined) partitions.set(topicId, new Map([[partition, epoch]]))
  else epochs.set(partition, epoch)
}

function isSame(a: CurrentAssignment, b: CurrentAssignment): boolean {
  return (
    a.memberEpoch === b.memberEpoch &&
    a.previousMemberEpoch === b.previousMemberEpoch &&
    a.state === b.state &&
    samePartitions(a.assigned, b.assigned) &&
    samePartitions(a.revoking, b.revoking)
  )
}

/** Whether both have the same partitions since the same epochs. */
export function samePartitions(a: AssignedPartitions, b: AssignedPartitions): boolean {
  if (a === b) return true
  if (a.size !== b.size) return false
  for (const [topicId, epochs] of a) {
    const others = b.get(topicId)
    if (others?.size !== epochs.size) return false
    for (const [partition, epoch] of epochs) if (others.get(partition) !== epoch) return false
  }
  return true
}
