// Finds the partitions that cannot commit under their leader, and could under another replica.
// A commit needs the leader, and min.insync.replicas − 1 followers with their links to it. `worstPartMs` takes the worst of these parts.
// It is used twice: for the length of the stall under the leader, and for the age of the proof that it works under a successor.
//
// Example: broker 1 leads replicas 1, 2 and 3, with min.insync.replicas=2. Its disk has stalled for 1,600 ms. Brokers 2 and 3 have finished
// flushes, and a round trip between them, that began at most 500 ms ago. That is in the second half of the stall, so broker 2 takes over.
// If all disks hang, or all take 2 s, no such flush has ended, and nothing moves.
//
// A leader that fails reads is replaced in the same way. It has not stalled, so it stays a follower like any other.
import { DEMOTED_AFTER_MS, LONG_WAIT_MS, MARGIN, SUSPECT_MS } from '../../../limits/leadership.ts'
import type { SlowBroker } from '../../decide/demotions.ts'
import type { ReplicaSet } from '../../decide/successors.ts'
import { costMs } from './costs.ts'
import { type Evidence, NEVER_MS, type Path, type Progress, pathKey, type Wait } from './evidence.ts'

export interface StallContext {
  readonly evidence: Evidence
  /** A shorter stall moves nothing. */
  readonly limitMs: number
  readonly now: number
}

interface Measure {
  readonly ofBroker: (id: number) => number
  readonly ofLink: (a: number, b: number) => number
}

export function isSuspect({ metadataStalledMs, unreadableMs, paths }: Progress): boolean {
  return Math.max(metadataStalledMs, unreadableMs) >= SUSPECT_MS || paths.some(({ stalledMs }) => stalledMs >= SUSPECT_MS)
}

export function isAnySuspect({ reports }: Evidence): boolean {
  for (const { progress } of reports.values()) if (progress.some(isSuspect)) return true
  return false
}

/** False if no partition of this leader has stalled, so that none needs a closer look. */
export function mayHaveStalled({ evidence, limitMs }: StallContext, leaderId: number): boolean {
  const { commitStalledMs = 0, paths = [] } = progressOf(evidence, leaderId) ?? {}
  if (ownFaultMs(evidence, leaderId) >= limitMs || paths.some(({ stalledMs }) => stalledMs >= limitMs)) return true
  return commitStalledMs >= limitMs && isAnySuspect(evidence)
}

/** The stall of the broker's disk or of its metadata, if it has reached the limit while those of another broker work; else 0. */
export function provenStallMs(context: StallContext, brokerId: number): number {
  const stalledMs = ownStallMs(context.evidence, brokerId)
  return stalledMs >= context.limitMs && workingIds(context, stalledMs).length > 0 ? stalledMs : 0
}

/** The time for which a partition has been unable to commit under this leader. */
export function stallMs(evidence: Evidence, leaderId: number, replicas: ReplicaSet): number {
  const withFollowersMs = Math.min(noticedMs(evidence, leaderId, replicas), worstPartMs(stalls(evidence), leaderId, replicas))
  return Math.max(ownStallMs(evidence, leaderId), withFollowersMs)
}

/** Returns the replicas under which the partition would commit; none unless it has stalled or cannot be read under this leader. */
export function betterLeaders(context: StallContext, leaderId: number, replicas: ReplicaSet): number[] {
  const { evidence, limitMs, now } = context
  const stalledMs = stallMs(evidence, leaderId, replicas)
  const faultMs = Math.max(stalledMs, ownFaultMs(evidence, leaderId))
  if (faultMs < limitMs) return []
  const readableIds = replicas.eligibleIds.filter(id => !evidence.unreadableAtMs.has(id))
  // A broker with a bad sector is still better than a leader that cannot commit.
  const ids = readableIds.length === 0 && stalledMs >= limitMs ? replicas.eligibleIds : readableIds
  // A round trip does not prove that a link carries records. Without the successor's cost, a leadership would go round among such links.
  const isDue = (id: number) => ownFaultMs(evidence, leaderId) >= limitMs || MARGIN * costMs(evidence, id, now) <= faultMs
  return ids.filter(id => isDue(id) && MARGIN * worstPartMs(proofs(context), id, replicas) <= faultMs)
}

/** Returns the brokers whose disks have stalled for long, while those of most brokers work. */
export function hungDisks(context: StallContext): SlowBroker[] {
  const { evidence, limitMs } = context
  return [...evidence.reports.keys()].flatMap((brokerId): SlowBroker[] => {
    const waitMs = pathOf(evidence, brokerId, brokerId)?.stalledMs ?? 0
    if (waitMs < Math.max(DEMOTED_AFTER_MS, limitMs)) return []
    const peersMs = workingIds(context, waitMs).map(id => diskWaitOf(evidence, id)?.meanMs ?? 0)
    if (2 * peersMs.length <= evidence.reports.size) return []
    return [{ brokerId, reason: 'disk', waitMs, peersWaitMs: Math.round(Math.max(...peersMs)) }]
  })
}

/** Returns the brokers whose disks have stalled for far longer than appends take on this one. That needs no proof, and so comes sooner. */
export function disksStalledBeside(evidence: Evidence, brokerId: number): number[] {
  const own = diskWaitOf(evidence, brokerId)
  if (own === undefined || own.meanMs >= LONG_WAIT_MS || ownStallMs(evidence, brokerId) > 0) return []
  return [...evidence.reports.keys()].filter(id => (pathOf(evidence, id, id)?.stalledMs ?? 0) >= SUSPECT_MS)
}

/** Returns the links that have stalled. The first end is the one that reports it. */
export function stalledLinks({ evidence, limitMs }: StallContext): { ends: [number, number]; stalledMs: number }[] {
  return [...evidence.reports].flatMap(([from, { progress }]) =>
    (progress[0]?.paths ?? [])
      .filter(({ nodeId, stalledMs }) => nodeId !== from && stalledMs >= limitMs)
      .map(({ nodeId, stalledMs }) => ({ ends: [from, nodeId], stalledMs })),
  )
}

/** The brokers that have proven to work during a stall of this length. */
function workingIds(context: StallContext, stalledMs: number): number[] {
  return [...context.evidence.reports.keys()].filter(id => MARGIN * proofs(context).ofBroker(id) <= stalledMs)
}

/** The worst value among the parts that a commit needs, if the leader takes its best followers. A former leader is one of them. */
function worstPartMs({ ofBroker, ofLink }: Measure, leaderId: number, { availableIds, minIsr }: ReplicaSet): number {
  const followersMs = availableIds.filter(id => id !== leaderId).map(id => Math.max(ofBroker(id), ofLink(leaderId, id)))
  const neededMs = followersMs.sort((a, b) => a - b).slice(0, Math.max(0, minIsr - 1))
  return Math.max(ofBroker(leaderId), ...neededMs, neededMs.length < minIsr - 1 ? NEVER_MS : 0)
}

/**
 * The time for which the leader itself has waited: for a commit, or for the followers that a commit needs. The reports of followers count
 * no longer than that, because they include the leader's pauses. Its log may have no waiting record although clients wait: a transactional
 * write needs the transaction coordinator first, which a leader that is cut off may not reach either.
 */
function noticedMs(evidence: Evidence, leaderId: number, replicas: ReplicaSet): number {
  const ownLinks: Measure = { ofBroker: () => 0, ofLink: (from, to) => pathOf(evidence, from, to)?.stalledMs ?? 0 }
  return Math.max(progressOf(evidence, leaderId)?.commitStalledMs ?? 0, worstPartMs(ownLinks, leaderId, replicas))
}

/** A link has stalled if either end says so. */
function stalls(evidence: Evidence): Measure {
  const stalledMs = (from: number, to: number) => pathOf(evidence, from, to)?.stalledMs ?? 0
  return { ofBroker: id => ownStallMs(evidence, id), ofLink: (a, b) => Math.max(stalledMs(a, b), stalledMs(b, a)) }
}

/**
 * A proof is no better than the repeated long waits of the same part, because a bad link lets a round trip pass by chance. Nor is it better
 * than a recent stall: when a fault of all brokers ends, the leader must not lose its partitions for being the last to notice.
 */
function proofs({ evidence, now }: StallContext): Measure {
  const provenAgoMs = (from: number, to: number) => {
    const path = pathOf(evidence, from, to)
    if (path === undefined) return NEVER_MS
    const { atMs, waits } = evidence.reports.get(from)!
    const peakMs = evidence.peaks.get(pathKey(from, to))?.stalledMs ?? 0
    return Math.max(
      path.provenAgoMs + now - atMs,
      path.stalledMs,
      peakMs,
      MARGIN * (waits.find(({ nodeId }) => nodeId === to)?.slowMs ?? 0),
    )
  }
  return {
    ofBroker: id => Math.max(ownStallMs(evidence, id), provenAgoMs(id, id)),
    ofLink: (a, b) => Math.max(provenAgoMs(a, b), provenAgoMs(b, a)),
  }
}

/** Metadata count half, because writes go on without them until an in-sync set or a leader changes. */
function ownStallMs(evidence: Evidence, id: number): number {
  return Math.max(pathOf(evidence, id, id)?.stalledMs ?? 0, (progressOf(evidence, id)?.metadataStalledMs ?? 0) / 2)
}

function ownFaultMs(evidence: Evidence, id: number): number {
  return Math.max(ownStallMs(evidence, id), progressOf(evidence, id)?.unreadableMs ?? 0)
}

function progressOf({ reports }: Evidence, brokerId: number): Progress | undefined {
  return reports.get(brokerId)?.progress[0]
}

function diskWaitOf({ reports }: Evidence, brokerId: number): Wait | undefined {
  return reports.get(brokerId)?.waits.find(({ nodeId }) => nodeId === brokerId)
}

function pathOf(evidence: Evidence, from: number, to: number): Path | undefined {
  return progressOf(evidence, from)?.paths.find(({ nodeId }) => nodeId === to)
}
