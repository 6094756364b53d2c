// The answers of a classic group, and the requests that wait for them. Only these functions begin and end a wait. They make sure that each
// request is answered once, and that the session of a member counts again when it no longer waits.
import { NONE, REBALANCE_IN_PROGRESS } from '../../../protocol/errors.ts'
import type { Instant, RequestToken } from '../../runtime/shard.ts'
import { EMPTY, type Group, type Member, type PendingJoin, renewSession } from './roster.ts'
import type { GroupAnswer } from './types.ts'

type JoinAnswer = Extract<GroupAnswer, { api: 'JoinGroup' }>['body']

export function answerJoin(group: Group, asker: PendingJoin, body: JoinAnswer): void {
  // Before version 7, the field cannot be null.
  const protocolName = body.protocolName ?? (asker.apiVersion < 7 ? '' : null)
  group.effects.push({ type: 'answer', request: asker.request, api: 'JoinGroup', body: { ...body, protocolName } })
}

export function refuseJoin(group: Group, asker: PendingJoin, errorCode: number, memberId: string): void {
  answerJoin(group, asker, { errorCode, leader: '', memberId, members: [] })
}

/**
 * Answers a member with the current generation.
 * @param o.leader  a member that finds its own id here assigns the partitions
 * @param o.roll  whether the answer lists all members with their metadata
 */
export function answerGeneration(
  group: Group,
  asker: PendingJoin,
  memberId: string,
  o: { readonly leader: string; readonly roll: boolean; readonly skipAssignment: boolean },
): void {
  answerJoin(group, asker, {
    errorCode: NONE,
    generationId: group.generationId,
    protocolType: group.protocolType,
    protocolName: group.protocolName,
    leader: o.leader,
    skipAssignment: o.skipAssignment,
    memberId,
    members: o.roll ? callRoll(group) : [],
  })
}

function callRoll(group: Group): JoinAnswer['members'] {
  return [...group.members.values()].map(({ memberId, groupInstanceId, protocols }) => ({
    memberId,
    groupInstanceId,
    metadata: protocols.get(group.protocolName!)!,
  }))
}

export function answerSync(group: Group, request: RequestToken, errorCode: number, assignment: Buffer = EMPTY): void {
  const { protocolType, protocolName } = errorCode === NONE ? group : { protocolType: null, protocolName: null }
  group.effects.push({ type: 'answer', request, api: 'SyncGroup', body: { errorCode, protocolType, protocolName, assignment } })
}

// -------------------------------------------------------------------------------------------------------------------------------- waiting

/** If the member already waits, its earlier request gets REBALANCE_IN_PROGRESS. Kafka never answers it. */
export function awaitJoin(group: Group, member: Member, asker: PendingJoin): void {
  if (member.awaitingJoin === undefined) group.waitingToJoin++
  else refuseJoin(group, member.awaitingJoin, REBALANCE_IN_PROGRESS, member.memberId)
  member.awaitingJoin = { request: asker.request, apiVersion: asker.apiVersion }
}

/** @returns the request that waited; undefined: there was none */
export function endJoinWait(group: Group, member: Member, at: Instant): PendingJoin | undefined {
  const asker = member.awaitingJoin
  if (asker === undefined) return undefined
  member.awaitingJoin = undefined
  group.waitingToJoin--
  renewSession(group, member, at)
  return asker
}

export function awaitSync(group: Group, member: Member, request: RequestToken): void {
  if (member.awaitingSync !== undefined) answerSync(group, member.awaitingSync, REBALANCE_IN_PROGRESS)
  member.awaitingSync = request
}

export function endSyncWait(group: Group, member: Member, at: Instant): RequestToken | undefined {
  const request = member.awaitingSync
  if (request === undefined) return undefined
  member.awaitingSync = undefined
  renewSession(group, member, at)
  return request
}

/** Answers the waiting requests of a member with an error. To be called before the member is removed or replaced. */
export function dismiss(group: Group, member: Member, o: { readonly errorCode: number; readonly memberId: string }, at: Instant): void {
  const asker = endJoinWait(group, member, at)
  if (asker !== undefined) refuseJoin(group, asker, o.errorCode, o.memberId)
  const request = endSyncWait(group, member, at)
  if (request !== undefined) answerSync(group, request, o.errorCode)
}

/**
 * The member id for a refused JoinGroup. A static member gets none, because its new id may never reach the log: it returns with its
 * instance id.
 */
export function idToRetryWith({ memberId, groupInstanceId }: Member): string {
  return groupInstanceId === null ? memberId : ''
}
