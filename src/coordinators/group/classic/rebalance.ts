// A rebalance: all members join again and form the next generation. When the leader has sent the assignments, the group is Stable.
// Facts: GroupMetadataManager.prepareRebalance, completeClassicGroupJoin, tryCompleteInitialRebalanceElseSchedule, expirePendingSync;
// KIP-134 (the delay of a first rebalance, prolonged while members arrive), KIP-559, KIP-735.
import { NONE, REBALANCE_IN_PROGRESS } from '../../../protocol/errors.ts'
import { assert } from '../../../util/assert.ts'
import { appendErrorToClient } from '../../runtime/append-errors.ts'
import type { Instant } from '../../runtime/shard.ts'
import { answerGeneration, answerSync, dismiss, endJoinWait, endSyncWait, idToRetryWith } from './answers.ts'
import {
  EMPTY,
  electProtocol,
  enter,
  everybodyWaitsToJoin,
  type Group,
  log,
  persist,
  rebalanceTimeoutMs,
  removeMember,
  renewSession,
} from './roster.ts'
import { remainderOf, toValue } from './stored.ts'
import { subscribedTopics } from './subscription.ts'
import { TABLE } from './table.ts'

/** If no member has rejoined in time, and static members keep the group alive, the join phase goes on for at least this long. */
const WAIT_ON_MIN_MS = 1000
const MAX_GENERATION = 2 ** 31 - 1

export function prepareRebalance(group: Group, reason: string, at: Instant): void {
  if (group.state === 'CompletingRebalance') dismissSyncs(group, REBALANCE_IN_PROGRESS, at)
  group.unsynced.clear()
  group.syncEndsAt = undefined
  const first = group.state === 'Empty'
  log(group, 'began a rebalance', { state: group.state, generationId: group.generationId, members: group.members.size, reason })
  enter(group, 'PreparingRebalance', at)
  if (!first) {
    waitForMembers(group, rebalanceTimeoutMs(group), at)
    finishIfAllJoined(group, at)
    return
  }
  const delayMs = group.settings.initialRebalanceDelayMs
  group.grewDuringDelay = false
  group.joinPhase = {
    endsAt: at.now + delayMs,
    initial: { delayMs, remainingMs: Math.max(rebalanceTimeoutMs(group) - delayMs, 0) },
  }
  if (delayMs === 0) finishJoinPhase(group, at)
}

/** Ends the join phase if all members have rejoined, but not during the delay of a first rebalance: more members may come. */
export function finishIfAllRejoined(group: Group, at: Instant): void {
  if (group.joinPhase!.initial === undefined) finishIfAllJoined(group, at)
}

export function finishIfAllJoined(group: Group, at: Instant): void {
  if (everybodyWaitsToJoin(group)) finishJoinPhase(group, at)
}

/** The join phase has timed out. The delay of a first rebalance is prolonged if members have joined during it. */
export function endJoinPhase(group: Group, at: Instant): void {
  assert(TABLE.joinPhaseEnds[group.state] === 'finish', `group ${group.groupId} is ${group.state} but has a join phase`)
  const { initial } = group.joinPhase!
  if (initial === undefined || !group.grewDuringDelay || initial.remainingMs === 0) {
    finishJoinPhase(group, at)
    return
  }
  group.grewDuringDelay = false
  const delayMs = Math.min(group.settings.initialRebalanceDelayMs, initial.remainingMs)
  group.joinPhase = { endsAt: at.now + delayMs, initial: { delayMs, remainingMs: Math.max(initial.remainingMs - initial.delayMs, 0) } }
}

function waitForMembers(group: Group, timeoutMs: number, at: Instant): void {
  group.joinPhase = { endsAt: at.now + timeoutMs, initial: undefined }
}

/** Removes the dynamic members that did not rejoin, and forms the next generation from the others. */
function finishJoinPhase(group: Group, at: Instant): void {
  if (isHeld(group, at)) return
  group.joinPhase = undefined
  for (const member of [...group.members.values()]) {
    if (member.awaitingJoin !== undefined || member.groupInstanceId !== null) continue
    removeMember(group, member)
    log(group, 'removed a member', { memberId: member.memberId, reason: 'it did not rejoin' })
  }
  if (!electLeader(group)) {
    log(group, 'waited on for members', { members: group.members.size, reason: 'nobody rejoined' })
    waitForMembers(group, Math.max(rebalanceTimeoutMs(group), WAIT_ON_MIN_MS), at)
    return
  }
  group.generationId = nextGeneration(group)
  if (group.members.size === 0) becomeEmpty(group, at)
  else beginSync(group, at)
}

/**
 * Makes sure that the log has the current ids of all static members before the generation begins. Otherwise a coordinator that takes over
 * would fence a static member that has returned with a new id. The ids are written in a record of a group that starts a rebalance when it
 * is loaded.
 * @returns true: the ids are not durable yet, and the join phase goes on
 */
function isHeld(group: Group, at: Instant): boolean {
  const { staticMembers, storedInstances, writtenInstances } = group
  if (staticMembers.size === 0) return false
  const isFencing = (instances: ReadonlyMap<string, string>) =>
    [...staticMembers].some(([instanceId, memberId]) => (instances.get(instanceId) ?? memberId) !== memberId)
  const known = [storedInstances, ...writtenInstances.values()]
  if (!known.some(isFencing)) return false
  if (isFencing(known.at(-1)!)) persist(group, { ...remainderOf(group), generation: nextGeneration(group) }, { type: 'identities' })
  group.heldJoinPhase = { isTimeOver: !everybodyWaitsToJoin(group) }
  waitForMembers(group, Math.max(rebalanceTimeoutMs(group), WAIT_ON_MIN_MS), at)
  return true
}

/** To be called when a record is durable or lost. */
export function resumeJoinPhase(group: Group, at: Instant): void {
  const held = group.heldJoinPhase
  group.heldJoinPhase = undefined
  if (held === undefined || group.state !== 'PreparingRebalance') return
  if (held.isTimeOver) finishJoinPhase(group, at)
  else finishIfAllJoined(group, at)
}

/** The ids of static members could not be stored. The members join again, which writes the ids again. */
export function loseIdentities(group: Group, errorCode: number, at: Instant): void {
  group.heldJoinPhase = undefined
  for (const member of group.members.values())
    dismiss(group, member, { errorCode: appendErrorToClient(errorCode), memberId: idToRetryWith(member) }, at)
}

function nextGeneration({ generationId }: Group): number {
  return generationId === MAX_GENERATION ? 0 : generationId + 1
}

/** Keeps the leader if it has rejoined. @returns false: the group has members, but none of them has rejoined */
function electLeader(group: Group): boolean {
  if (group.leaderId === null || group.members.get(group.leaderId)!.awaitingJoin !== undefined) return true
  for (const member of group.members.values()) {
    if (member.awaitingJoin === undefined) continue
    group.leaderId = member.memberId
    return true
  }
  return false
}

function becomeEmpty(group: Group, at: Instant): void {
  group.protocolName = null
  group.subscribedTopics = subscribedTopics(group)
  enter(group, 'Empty', at)
  log(group, 'became empty', { generationId: group.generationId })
  persist(group, toValue(group, new Map()), { type: 'emptied', settled: [] })
}

/**
 * Answers all members with the new generation; the leader also gets the list of members. Then the group waits for the SyncGroup of each
 * member, static members that did not rejoin included.
 */
function beginSync(group: Group, at: Instant): void {
  group.protocolName = electProtocol(group)
  group.subscribedTopics = subscribedTopics(group)
  enter(group, 'CompletingRebalance', at)
  for (const member of group.members.values()) {
    const leads = member.memberId === group.leaderId
    const asker = endJoinWait(group, member, at)
    if (asker !== undefined) {
      answerGeneration(group, asker, member.memberId, { leader: group.leaderId!, roll: leads, skipAssignment: false })
    }
    member.isNew = false
    renewSession(group, member, at)
    group.unsynced.add(member.memberId)
  }
  group.syncEndsAt = at.now + rebalanceTimeoutMs(group)
}

/** Removes the members, static or not, that sent no SyncGroup within the rebalance timeout. */
export function endSyncPhase(group: Group, at: Instant): void {
  assert(TABLE.syncPhaseEnds[group.state] === 'removeUnsynced', `group ${group.groupId} is ${group.state} but has a sync phase`)
  for (const memberId of [...group.unsynced]) {
    removeMember(group, group.members.get(memberId)!)
    log(group, 'removed a member', { memberId, reason: 'it did not sync' })
  }
  prepareRebalance(group, 'members did not sync', at)
}

/** Answers all members that wait for their assignment with an error. */
export function dismissSyncs(group: Group, errorCode: number, at: Instant): void {
  for (const member of group.members.values()) {
    member.assignment = EMPTY
    const request = endSyncWait(group, member, at)
    if (request !== undefined) answerSync(group, request, errorCode)
  }
}

/** The assignment is durable: members receive it. */
export function becomeStable(group: Group, assignments: ReadonlyMap<string, Buffer>, at: Instant): void {
  for (const member of group.members.values()) {
    member.assignment = assignments.get(member.memberId) ?? EMPTY
    const request = endSyncWait(group, member, at)
    if (request !== undefined) answerSync(group, request, NONE, member.assignment)
  }
  enter(group, 'Stable', at)
  log(group, 'became stable', {
    generationId: group.generationId,
    members: group.members.size,
    protocol: group.protocolName!,
    leader: group.leaderId!,
  })
}
