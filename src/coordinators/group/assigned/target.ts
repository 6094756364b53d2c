// The epoch of a group and its target assignment. The epoch rises when members, subscriptions or topics change. If the target assignment is
// older than the group, the next heartbeat has an assignor make a new one for all members. Facts: KIP-848;
// GroupMetadataManager.maybeUpdateTargetAssignment, TargetAssignmentBuilder.
import type { Uuid } from '../../../util/uuid.ts'
import type { KindRecord } from './records.ts'
import { type Group, type Kind, NO_PARTITIONS, type Partitions, type Situation, type Topics } from './types.ts'

/** By member id. Every member has an entry. */
export type Assignment = ReadonlyMap<string, Partitions>

interface Retargeting {
  /** The epoch of the group after this request. */
  readonly epoch: number
  /** The member that has sent the request. */
  readonly memberId: string
  /** The target of the static member whose place it takes, unless a record has given it to the new id already. */
  readonly inherited?: Partitions | undefined
  readonly assign: () => Assignment
}

export interface Aim {
  readonly targetEpoch: number
  /** The target assignment of the member. */
  readonly target: Partitions
}

/**
 * Makes a new target assignment if the group has changed since the last one, and that one is old enough.
 * @param records  gets the records for it
 */
export function aim<K extends Kind>(
  { kind, groupId, targets, targetEpoch, targetAtMs }: Group<K>,
  { epoch, memberId, inherited, assign }: Retargeting,
  { settings, wallTime }: Situation<K>,
  records: KindRecord<K>[],
): Aim {
  const isPaused = targetAtMs > 0 && wallTime >= targetAtMs && wallTime < targetAtMs + settings.assignmentIntervalMs
  if (targetEpoch >= epoch || isPaused) {
    if (inherited !== undefined) records.push({ kind, groupId, type: 'memberTarget', memberId, value: inherited })
    return { targetEpoch, target: inherited ?? targets.get(memberId) ?? NO_PARTITIONS }
  }
  const assignment = assign()
  for (const [id, value] of assignment) {
    const stored = id === memberId && inherited !== undefined ? undefined : targets.get(id)
    if (stored === undefined || !isSameTarget(stored, value)) records.push({ kind, groupId, type: 'memberTarget', memberId: id, value })
  }
  records.push({ kind, groupId, type: 'target', value: { epoch, timestampMs: wallTime } })
  return { targetEpoch: epoch, target: assignment.get(memberId)! }
}

/**
 * Tells whether the assignment depends on something that has changed: a topic that was created, deleted, or created anew, or its number of
 * partitions. Kafka's hash also covers the racks of replicas, which no assignor looks at, and is another one.
 */
export function hashOf(names: ReadonlySet<string>, { byName }: Topics): bigint {
  let high = 0x811c9dc5
  let low = 0x9dc5811c
  let isEmpty = true
  for (const name of [...names].sort()) {
    const topic = byName.get(name)
    if (topic === undefined) continue
    isEmpty = false
    const text = `${name}:${topic.topicId}:${topic.partitions.length};`
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i)
      high = Math.imul(high ^ code, 0x01000193)
      low = Math.imul(low ^ code, 0x85ebca6b)
      low ^= low >>> 13
    }
  }
  return isEmpty ? 0n : BigInt.asIntN(64, (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0))
}

/** The ids of those topics that exist. */
export function topicIdsOf(names: readonly string[], { byName }: Topics): Set<Uuid> {
  return new Set(names.flatMap(name => byName.get(name)?.topicId ?? []))
}

/**
 * The names of the topics to which a member is subscribed after its request: sorted, each name once.
 * @param sent  null: the request leaves them out
 * @returns `before` itself if nothing has changed
 */
export function topicNamesAfter(before: readonly string[], sent: readonly string[] | null): readonly string[] {
  if (sent === null) return before
  const names = [...new Set(sent)].sort()
  return isSameList(names, before) ? before : names
}

export function isSameTarget(a: Partitions, b: Partitions): boolean {
  if (a.size !== b.size) return false
  for (const [topicId, partitions] of a) if (!isSameList(partitions, b.get(topicId) ?? [])) return false
  return true
}

export function isSameList<T>(a: readonly T[], b: readonly T[]): boolean {
  return a.length === b.length && a.every((each, i) => each === b[i])
}
