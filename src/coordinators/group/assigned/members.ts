// Finds the member that sends a heartbeat, or fences it. A static member names its instance (group.instance.id). It may stop for a while,
// and return with a new member id: then it gets the same partitions. Facts: KIP-848; GroupMetadataManager.getOrMaybeSubscribeStaticMember,
// throwIfMemberEpochIsInvalid and the like. We differ from Kafka: a member may join again at any time with its own member id, also a static
// one, and also if the group is full.
import {
  FENCED_INSTANCE_ID,
  FENCED_MEMBER_EPOCH,
  GROUP_MAX_SIZE_REACHED,
  UNKNOWN_MEMBER_ID,
  UNRELEASED_INSTANCE_ID,
} from '../../../protocol/errors.ts'
import type { Rules } from './group.ts'
import { hasPartition } from './reconcile.ts'
import { type Group, type Kind, LEAVES_FOR_A_WHILE, type Member, type OwnedPartitions, type Refusal } from './types.ts'

/** How a request names its member. */
export interface Identity {
  readonly memberId: string
  /** Null or missing: the member is not static. */
  readonly instanceId?: string | null
}

export interface Claim extends Identity {
  /** 0: the member joins. */
  readonly memberEpoch: number
  readonly owned: OwnedPartitions
}

/** A member as the group knows it. A new one, or one that takes the place of another, begins at epoch 0. */
export interface Found<K extends Kind> {
  /** With the member id of the request. */
  readonly before: Member<K>
  /** The same static member under its last id, which leaves the group now. */
  readonly replaced: Member<K> | undefined
  /** The group gets another number of members. */
  readonly isResized: boolean
}

/** Finds a member that joins or stays. */
export function findMember<K extends Kind>(rules: Rules<K>, group: Group<K>, claim: Claim, maxSize: number): Found<K> | Refusal {
  const { memberId, instanceId = null } = claim
  if (claim.memberEpoch !== 0) {
    const member = identify(group, claim)
    if ('errorCode' in member) return member
    return whyFenced(group, member, claim) ?? { before: member, replaced: undefined, isResized: false }
  }
  const holder = holderOf(group, instanceId)
  if (holder === undefined || holder.memberId === memberId) return admit(rules, group, memberId, maxSize)
  // A member with the classic protocol does not say that it stops.
  if (holder.current.memberEpoch === LEAVES_FOR_A_WHILE || usesClassicProtocol(holder)) return replace(group, holder, memberId)
  return {
    errorCode: UNRELEASED_INSTANCE_ID,
    errorMessage: `Static member ${memberId} with instance id ${instanceId} cannot join the group because the instance id is owned by ${holder.memberId} member.`,
  }
}

/** A member joins, or joins again, and takes the place of no other. */
export function admit<K extends Kind>(rules: Rules<K>, { kind, members }: Group<K>, memberId: string, maxSize: number): Found<K> | Refusal {
  const known = members.get(memberId)
  if (known !== undefined) return { before: known, replaced: undefined, isResized: false }
  if (members.size < maxSize) return { before: { memberId, ...rules.newMember }, replaced: undefined, isResized: true }
  return { errorCode: GROUP_MAX_SIZE_REACHED, errorMessage: `The ${kind} group has reached its maximum capacity of ${maxSize} members.` }
}

/** A static member comes back with another member id, and keeps its partitions. If that id is in the group, two members become one. */
export function replace<K extends Kind>({ members }: Group<K>, holder: Member<K>, memberId: string): Found<K> {
  const current = { ...holder.current, memberEpoch: 0, previousMemberEpoch: 0 }
  return { before: { memberId, facts: holder.facts, current }, replaced: holder, isResized: members.has(memberId) }
}

/** @returns the member that the request names, or the reason why there is none */
export function identify<K extends Kind>(group: Group<K>, { memberId, instanceId = null }: Identity): Member<K> | Refusal {
  const member = instanceId === null ? group.members.get(memberId) : holderOf(group, instanceId)
  if (member === undefined) {
    const errorMessage =
      instanceId === null ? `Member ${memberId} is not a member of group ${group.groupId}.` : `Instance id ${instanceId} is unknown.`
    return { errorCode: UNKNOWN_MEMBER_ID, errorMessage }
  }
  if (member.memberId === memberId) return member
  return {
    errorCode: FENCED_INSTANCE_ID,
    errorMessage: `Static member ${memberId} with instance id ${instanceId} was fenced by member ${member.memberId}.`,
  }
}

/** The static member with this instance id. */
export function holderOf<K extends Kind>({ instances, members }: Group<K>, instanceId: string | null): Member<K> | undefined {
  const memberId = instanceId === null ? undefined : instances.get(instanceId)
  return memberId === undefined ? undefined : members.get(memberId)
}

export function usesClassicProtocol({ facts }: Member<Kind>): boolean {
  return (facts.classic ?? null) !== null
}

/** The members of the group after the request of this one. */
export function membersWith<K extends Kind>(group: Group<K>, member: Member<K>, replaced?: Member<K>): Map<string, Member<K>> {
  const members = new Map(group.members)
  if (replaced !== undefined) members.delete(replaced.memberId)
  return members.set(member.memberId, member)
}

/** An answer that was lost leaves a member one epoch behind. It stays, unless it owns a partition that another member may have by now. */
function whyFenced<K extends Kind>({ kind }: Group<K>, { current }: Member<Kind>, { memberEpoch, owned }: Claim): Refusal | undefined {
  const { memberEpoch: present, previousMemberEpoch: last } = current
  if (memberEpoch === present) return undefined
  const isHarmless =
    !('revoking' in current) ||
    owned?.every(({ topicId, partitions }) => partitions.every(partition => hasPartition(current.assigned, topicId, partition))) === true
  if (memberEpoch < present && memberEpoch === last && isHarmless) return undefined
  const than = memberEpoch > present ? 'greater' : 'smaller'
  return {
    errorCode: FENCED_MEMBER_EPOCH,
    errorMessage: `The ${kind} group member has a ${than} member epoch (${memberEpoch}) than the one known by the group coordinator (${present}). The member must abandon all its partitions and rejoin.`,
  }
}
