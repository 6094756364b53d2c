// How records make a group, and the records that take members out of it or delete it. Facts: Kafka's ModernGroup;
// GroupMetadataManager.replay, consumerGroupFenceMembers and the like.
import { MEMBER_BYTES } from '../member-memory.ts'
import { KINDS } from './kinds.ts'
import { isReconciled } from './reconcile.ts'
import { type KindRecord, sumOf } from './records.ts'
import type { AssignedState, CurrentAssignment, Group, Kind, Member, ReconcilingKind, Topics } from './types.ts'

/** The code that a kind of groups brings along. All functions are pure, except that `apply` changes the group. */
export interface Rules<K extends Kind> {
  readonly kind: K['name']
  readonly newState: () => K['state']
  /** A member before its first records. */
  readonly newMember: Omit<Member<K>, 'memberId'>
  /** Changes the parts of the group that are `K['state']`. The other parts are still as they were before the record. */
  readonly apply: (group: Group<K>, record: KindRecord<K>) => void
  /** The state of a group that has members. */
  readonly stateOf: (group: Group<K>) => AssignedState
  /** About how many bytes of memory the fields of a member take that only this kind has, and its partitions. */
  readonly bytesOfMember: (member: Member<K>) => number
  /** The same for `K['state']`. */
  readonly bytesOfState?: (group: Group<K>) => number
  /** The records `topics` and `epoch` that follow when only these members stay. */
  readonly afterRemoval: (group: Group<K>, staying: ReadonlyMap<string, Member<K>>, topics: Topics) => KindRecord<K>[]
  /** The records that delete the records `topics` of a group. Without it, the group has one. */
  readonly deletionOfTopics?: (group: Group<K>) => KindRecord<K>[]
}

/** As in Kafka, the first member raises the epoch to 2. */
export function emptyGroup<K extends Kind>({ kind, newState }: Rules<K>, groupId: string): Group<K> {
  return {
    kind,
    groupId,
    epoch: 1,
    metadataHash: 0n,
    targetEpoch: KINDS.firstTargetEpoch[kind],
    targetAtMs: 0,
    targets: new Map(),
    members: new Map(),
    instances: new Map(),
    ...newState(),
  }
}

// -------------------------------------------------------------------------------------------------------------------------------- applying

/** A null record of type `epoch` deletes the group, which the caller does. */
export function applyRecord<K extends Kind>(rules: Rules<K>, group: Group<K>, record: KindRecord<K>): void {
  rules.apply(group, record)
  switch (record.type) {
    case 'epoch':
      group.epoch = record.value?.epoch ?? 0
      group.metadataHash = record.value?.metadataHash ?? 0n
      break
    case 'target':
      group.targetEpoch = record.value?.epoch ?? 0
      group.targetAtMs = record.value?.timestampMs ?? 0
      break
    case 'memberTarget':
      if (record.value === null) group.targets.delete(record.memberId)
      else group.targets.set(record.memberId, record.value)
      break
    case 'member':
      setFacts(rules, group, record.memberId, record.value)
      break
    case 'memberAssignment': {
      const { memberId, value } = record
      const before = group.members.get(memberId)
      if (before === undefined && value === null) break
      group.members.set(memberId, { memberId, facts: (before ?? rules.newMember).facts, current: value ?? rules.newMember.current })
    }
  }
}

/** @param facts  null: the member is removed */
function setFacts<K extends Kind>(rules: Rules<K>, { members, instances }: Group<K>, memberId: string, facts: K['facts'] | null): void {
  const before = members.get(memberId) ?? rules.newMember
  const lastInstanceId = before.facts.instanceId ?? null
  if (lastInstanceId !== null && instances.get(lastInstanceId) === memberId) instances.delete(lastInstanceId)
  if (facts === null) {
    members.delete(memberId)
    return
  }
  const instanceId = facts.instanceId ?? null
  if (instanceId !== null) instances.set(instanceId, memberId)
  members.set(memberId, { memberId, facts, current: before.current })
}

// ------------------------------------------------------------------------------------------------------------------------------- questions

export function stateOf<K extends Kind>(rules: Rules<K>, group: Group<K>): AssignedState {
  return group.members.size === 0 ? 'Empty' : rules.stateOf(group)
}

/** The state of a group whose members go to their targets step by step. */
export function progressOf({ members, epoch, targetEpoch }: Group<ReconcilingKind>): AssignedState {
  if (epoch > targetEpoch) return 'Assigning'
  for (const { current } of members.values()) if (!isReconciled(current, targetEpoch)) return 'Reconciling'
  return 'Stable'
}

/** About how many bytes of memory a member takes. */
export function memberBytes<K extends Kind>(rules: Rules<K>, member: Member<K>): number {
  const { memberId, facts } = member
  return MEMBER_BYTES + 2 * (memberId.length + facts.clientId.length + (facts.instanceId?.length ?? 0)) + rules.bytesOfMember(member)
}

/** About how many bytes of memory the names of topics take. */
export function namesBytes(names: readonly string[]): number {
  return sumOf(names, ({ length }) => 32 + length)
}

/** The same for the partitions of a member. */
export function assignmentBytes({ assigned, revoking }: CurrentAssignment): number {
  return sumOf([...assigned.values(), ...revoking.values()], ({ size }) => 200 + 100 * size)
}

// -------------------------------------------------------------------------------------------------------------------------------- deleting

/** The records that delete a member. Kafka insists on the order. */
export function deletionOfMember<K extends Kind>({ kind, groupId }: Group<K>, memberId: string): KindRecord<K>[] {
  return [
    { kind, groupId, type: 'memberAssignment', memberId, value: null },
    { kind, groupId, type: 'memberTarget', memberId, value: null },
    { kind, groupId, type: 'member', memberId, value: null },
  ]
}

/** Takes members out of the group, whose epoch rises. The next heartbeat of another member makes the new target assignment. */
export function removalOf<K extends Kind>(rules: Rules<K>, group: Group<K>, memberIds: readonly string[], topics: Topics): KindRecord<K>[] {
  const { kind, groupId } = group
  const staying = new Map(group.members)
  for (const memberId of memberIds) staying.delete(memberId)
  const records = [...memberIds.flatMap(memberId => deletionOfMember(group, memberId)), ...rules.afterRemoval(group, staying, topics)]
  // Nobody is left to make the target assignment of this epoch.
  if (staying.size === 0 && KINDS.retargetsWhenEmpty[kind])
    records.push({ kind, groupId, type: 'target', value: { epoch: group.epoch + 1, timestampMs: 0 } })
  return records
}

/** The records that delete a group. Kafka insists on the order. */
export function deletionOf<K extends Kind>(rules: Rules<K>, group: Group<K>): KindRecord<K>[] {
  const { kind, groupId, members, targets } = group
  const ofMembers = (type: 'memberAssignment' | 'memberTarget' | 'member', memberIds: Iterable<string>): KindRecord<K>[] =>
    [...memberIds].map(memberId => ({ kind, groupId, type, memberId, value: null }))
  const ofTopics = rules.deletionOfTopics?.(group) ?? [{ kind, groupId, type: 'topics', value: null }]
  const ofGroup: KindRecord<K> = { kind, groupId, type: 'epoch', value: null }
  return [
    ...ofMembers('memberAssignment', members.keys()),
    ...ofMembers('memberTarget', targets.keys()),
    { kind, groupId, type: 'target', value: null },
    ...ofMembers('member', members.keys()),
    ...(KINDS.deletesTopicsLast[kind] ? [ofGroup, ...ofTopics] : [...ofTopics, ofGroup]),
  ]
}
