// The state of a classic group as plain data, and the changes to it: members, static members by instance id, pending member ids, and the
// leader. The files joining, syncing, leaving and rebalance decide when a change happens. Facts: KIP-345 (static members), KIP-394 (pending
// ids); Kafka's ClassicGroup, ClassicGroupMember.
import { FENCED_INSTANCE_ID, NONE, UNKNOWN_MEMBER_ID } from '../../../protocol/errors.ts'
import { AssertionError, assert } from '../../../util/assert.ts'
import type { Instant, RequestToken } from '../../runtime/shard.ts'
import { type Protocols, protocolsBytes, Support } from './protocols.ts'
import { ENTERED_FROM } from './table.ts'
import type { GroupEffect, GroupMetadataValue, GroupSettings, GroupState } from './types.ts'

export const EMPTY = Buffer.alloc(0)

/** A JoinGroup that waits for its answer, which depends on the version of the request. */
export interface PendingJoin {
  readonly request: RequestToken
  readonly apiVersion: number
}

export interface Member {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  /** Counted in `Group.support`, so only changeMember may change them. */
  protocols: Protocols
  rebalanceTimeoutMs: number
  sessionTimeoutMs: number
  /** The assignment of the current generation; empty until it is durable. */
  assignment: Buffer
  /**
   * Its first JoinGroup has no answer yet. Such a member has a session timeout although it waits, because it may be gone without knowing
   * its id.
   */
  isNew: boolean
  awaitingJoin: PendingJoin | undefined
  awaitingSync: RequestToken | undefined
  /** When the session ends, as `Instant.now`. It counts only while isTimed is true. */
  expiresAt: number
}

export interface PendingMember {
  readonly expiresAt: number
}

/** A record that is not durable yet, and the data for the reaction when it is. */
export type Write =
  | {
      readonly type: 'assignment'
      readonly generationId: number
      readonly assignments: ReadonlyMap<string, Buffer>
    }
  | {
      readonly type: 'instance'
      readonly generationId: number
      readonly asker: PendingJoin
      readonly member: Member
      /** The member with its old id, which returns if the record is lost. */
      readonly before: Member
      readonly leaderBefore: string
    }
  /** The ids of static members, which must be durable before a generation begins. */
  | { readonly type: 'identities' }
  | { readonly type: 'emptied' | 'remainder' | 'tombstone'; readonly settled: ((errorCode: number) => void)[] }

export interface Group {
  readonly groupId: string
  readonly settings: GroupSettings
  state: GroupState
  /** Milliseconds since 1970; -1: unknown, because the group never had a member or comes from an old record. */
  stateSinceMs: number
  generationId: number
  protocolType: string | null
  protocolName: string | null
  /** The member id of the leader; null: the group has no members. */
  leaderId: string | null
  readonly members: Map<string, Member>
  /** Member ids of the static members, by instance id. */
  readonly staticMembers: Map<string, string>
  /** Member ids of the static members in the last durable record, by instance id; '': unknown. */
  storedInstances: ReadonlyMap<string, string>
  /** Member ids of the static members in records that are not durable yet, by the id of the write, oldest first. */
  readonly writtenInstances: Map<number, ReadonlyMap<string, string>>
  /** Ids that clients got with MEMBER_ID_REQUIRED and have not joined with yet, oldest first. */
  readonly pending: Map<string, PendingMember>
  pendingBytes: number
  /** Members of this generation that have not sent SyncGroup. */
  readonly unsynced: Set<string>
  /** The number of members whose JoinGroup waits. */
  waitingToJoin: number
  readonly support: Support
  /** The topics of all members; null: unknown, or the members are not consumers. */
  subscribedTopics: ReadonlySet<string> | null
  /** Set while PreparingRebalance. `initial` is set during the delay of a first rebalance, which may be prolonged by `remainingMs`. */
  joinPhase:
    | { readonly endsAt: number; readonly initial: { readonly delayMs: number; readonly remainingMs: number } | undefined }
    | undefined
  /** The join phase only waits until the ids of static members are durable. isTimeOver: it does not wait for other members any more. */
  heldJoinPhase: { readonly isTimeOver: boolean } | undefined
  /** A member joined during the delay of a first rebalance. */
  grewDuringDelay: boolean
  /** When members without a SyncGroup are removed, as `Instant.now`. */
  syncEndsAt: number | undefined
  /** Not later than the earliest end of a session; undefined: there are no sessions. */
  earliestExpiry: number | undefined
  readonly writes: Map<number, Write>
  nextWriteId: number
  /** The log has a record of the group, or will have one soon. */
  stored: boolean
  /** About how many bytes of memory the members take. */
  heldBytes: number
  /** The effects of the current step. */
  effects: GroupEffect[]
}

const NO_INSTANCES: ReadonlyMap<string, string> = new Map()

export function emptyGroup(groupId: string, settings: GroupSettings): Group {
  return {
    groupId,
    settings,
    state: 'Empty',
    stateSinceMs: -1,
    generationId: 0,
    protocolType: null,
    protocolName: null,
    leaderId: null,
    members: new Map(),
    staticMembers: new Map(),
    storedInstances: NO_INSTANCES,
    writtenInstances: new Map(),
    pending: new Map(),
    pendingBytes: 0,
    unsynced: new Set(),
    waitingToJoin: 0,
    support: new Support(),
    subscribedTopics: null,
    joinPhase: undefined,
    heldJoinPhase: undefined,
    grewDuringDelay: false,
    syncEndsAt: undefined,
    earliestExpiry: undefined,
    writes: new Map(),
    nextWriteId: 1,
    stored: false,
    heldBytes: 0,
    effects: [],
  }
}

export function enter(group: Group, state: GroupState, at: Instant): void {
  assert(ENTERED_FROM[state].includes(group.state), `group ${group.groupId}: ${state} does not follow ${group.state}`)
  group.state = state
  group.stateSinceMs = at.wallTime
}

// -------------------------------------------------------------------------------------------------------------------------------- members

export function addMember(group: Group, member: Member, protocolType: string): void {
  assert(!group.members.has(member.memberId), `group ${group.groupId} already has member ${member.memberId}`)
  if (group.members.size === 0) group.protocolType = protocolType
  enlist(group, member)
  forgetPending(group, member.memberId)
}

/** Adds a member to the lists and counts, without any other change. */
export function enlist(group: Group, member: Member): void {
  group.members.set(member.memberId, member)
  if (member.groupInstanceId !== null) group.staticMembers.set(member.groupInstanceId, member.memberId)
  group.support.add(member.protocols)
  group.heldBytes += memberBytes(member)
  if (member.awaitingJoin !== undefined) group.waitingToJoin++
  group.leaderId ??= member.memberId
  time(group, member.expiresAt)
}

/** The requests of the member must have been answered. */
export function removeMember(group: Group, member: Member): void {
  assert(member.awaitingJoin === undefined && member.awaitingSync === undefined, `member ${member.memberId} still waits`)
  delist(group, member)
  if (group.leaderId === member.memberId) group.leaderId = firstOf(group.members.keys())
  untimeIfAlone(group)
}

/** Replaces the id of a static member. If it was the leader, it stays the leader. */
export function replaceMember(group: Group, member: Member, successor: Member): Member {
  assert(member.awaitingJoin === undefined && member.awaitingSync === undefined, `member ${member.memberId} still waits`)
  const leads = group.leaderId === member.memberId
  delist(group, member)
  enlist(group, successor)
  if (leads) group.leaderId = successor.memberId
  return successor
}

export function changeMember(
  group: Group,
  member: Member,
  to: { readonly protocols: Protocols; readonly rebalanceTimeoutMs: number; readonly sessionTimeoutMs: number },
): void {
  group.support.remove(member.protocols)
  group.heldBytes -= memberBytes(member)
  member.protocols = to.protocols
  member.rebalanceTimeoutMs = to.rebalanceTimeoutMs
  member.sessionTimeoutMs = to.sessionTimeoutMs
  group.support.add(member.protocols)
  group.heldBytes += memberBytes(member)
}

function delist(group: Group, member: Member): void {
  group.members.delete(member.memberId)
  if (member.groupInstanceId !== null) group.staticMembers.delete(member.groupInstanceId)
  group.support.remove(member.protocols)
  group.heldBytes -= memberBytes(member)
  noteSynced(group, member.memberId)
}

/** The member has sent SyncGroup, or was removed. */
export function noteSynced(group: Group, memberId: string): void {
  group.unsynced.delete(memberId)
  if (group.unsynced.size === 0) group.syncEndsAt = undefined
}

export function memberBytes(member: {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly protocols: Protocols
}): number {
  const names = member.memberId.length + (member.groupInstanceId?.length ?? 0) + member.clientId.length + member.clientHost.length
  return MEMBER_BYTES + names + protocolsBytes(member.protocols)
}

/** About how many bytes of memory a member takes besides its names and protocols. */
const MEMBER_BYTES = 800

/**
 * Checks the sender of a request. NONE: it is a member. FENCED_INSTANCE_ID: another member uses its instance id now. Else
 * UNKNOWN_MEMBER_ID.
 */
export function identify(group: Group, memberId: string, groupInstanceId: string | null): number {
  if (groupInstanceId !== null) {
    const holder = group.staticMembers.get(groupInstanceId)
    if (holder !== undefined && holder !== memberId) return FENCED_INSTANCE_ID
    if (holder === undefined) return UNKNOWN_MEMBER_ID
  }
  return group.members.has(memberId) ? NONE : UNKNOWN_MEMBER_ID
}

export function everybodyWaitsToJoin(group: Group): boolean {
  return group.waitingToJoin === group.members.size && group.pending.size === 0
}

/** The longest rebalance timeout of all members. */
export function rebalanceTimeoutMs(group: Group): number {
  let longest = 0
  for (const member of group.members.values()) longest = Math.max(longest, member.rebalanceTimeoutMs)
  return longest
}

/** Whether a new member supports a protocol that all members support. */
export function suits(group: Group, protocolType: string, protocols: Protocols): boolean {
  if (group.state === 'Empty') return protocolType !== '' && protocols.size > 0
  if (protocolType !== group.protocolType) return false
  for (const name of protocols.keys()) if (group.support.count(name) === group.members.size) return true
  return false
}

export function electProtocol(group: Group): string {
  const elected = group.support.elect([...group.members.values()].map(member => member.protocols))
  assert(elected !== undefined, `group ${group.groupId}: ${group.members.size} members have no protocol in common`)
  return elected
}

// -------------------------------------------------------------------------------------------------------------------------------- pending

/** Any client can ask for ids, so their number is limited. The oldest are dropped; a client with a dropped id asks for another. */
const PENDING_MEMBERS_MAX = 10_000
const PENDING_BYTES_MAX = 4 << 20
const PENDING_ENTRY_BYTES = 128

export function addPending(group: Group, memberId: string, expiresAt: number): void {
  assert(!group.members.has(memberId) && !group.pending.has(memberId), `group ${group.groupId} already knows member ${memberId}`)
  group.pending.set(memberId, { expiresAt })
  group.pendingBytes += PENDING_ENTRY_BYTES + memberId.length
  time(group, expiresAt)
  while (group.pending.size > PENDING_MEMBERS_MAX || group.pendingBytes > PENDING_BYTES_MAX)
    forgetPending(group, firstOf(group.pending.keys())!)
}

export function forgetPending(group: Group, memberId: string): void {
  if (!group.pending.delete(memberId)) return
  group.pendingBytes -= PENDING_ENTRY_BYTES + memberId.length
  untimeIfAlone(group)
}

// -------------------------------------------------------------------------------------------------------------------------------- sessions

/**
 * Whether the session of the member can end. It cannot while the member waits for an answer, except for the first one: see `Member.isNew`.
 */
export function isTimed(member: Member): boolean {
  return member.isNew || (member.awaitingJoin === undefined && member.awaitingSync === undefined)
}

/** To be called for each request that shows that a member is alive. */
export function renewSession(group: Group, member: Member, at: Instant, timeoutMs = member.sessionTimeoutMs): void {
  member.expiresAt = at.now + timeoutMs
  time(group, member.expiresAt)
}

/** Only lowers the earliest expiry, so heartbeats stay cheap. When it is reached, sessions.ts finds the next one. */
function time(group: Group, expiresAt: number): void {
  if (group.earliestExpiry === undefined || expiresAt < group.earliestExpiry) group.earliestExpiry = expiresAt
}

function untimeIfAlone(group: Group): void {
  if (group.members.size === 0 && group.pending.size === 0) group.earliestExpiry = undefined
}

/** For a request that cannot come in the group's state (`never` in the table). */
export function impossible(group: Group, reaction: string): never {
  throw new AssertionError(`group ${group.groupId} is ${group.state}: ${reaction}`)
}

// -------------------------------------------------------------------------------------------------------------------------------- effects

export function log(group: Group, event: string, fields: Readonly<Record<string, string | number>> = {}): void {
  group.effects.push({ type: 'log', event, fields: { group: group.groupId, ...fields } })
}

export function persist(group: Group, value: GroupMetadataValue | null, write: Write): void {
  const id = group.nextWriteId++
  group.writes.set(id, write)
  group.stored = true
  group.writtenInstances.set(id, instancesOf(value))
  group.effects.push({ type: 'persist', id, value })
}

/** The record of a write is durable (NONE), or it is unknown whether it ever will be. */
export function noteStored(group: Group, writeId: number, errorCode: number): void {
  const written = group.writtenInstances.get(writeId) ?? NO_INSTANCES
  group.writtenInstances.delete(writeId)
  if (errorCode === NONE) group.storedInstances = written
  else if (written.size > 0)
    group.storedInstances = new Map([...group.storedInstances, ...[...written.keys()].map(id => [id, ''] as const)])
}

function instancesOf(value: GroupMetadataValue | null): ReadonlyMap<string, string> {
  const instances = new Map<string, string>()
  for (const { memberId, groupInstanceId } of value?.members ?? []) if (groupInstanceId !== null) instances.set(groupInstanceId, memberId)
  return instances.size === 0 ? NO_INSTANCES : instances
}

export function firstOf<T>(items: Iterable<T>): T | null {
  for (const item of items) return item
  return null
}
