// Queries about the current voters: the newest voter set in the log, committed or not (Raft thesis §4.1, KIP-853). Each set is a log entry
// in a batch of its own. If the log has no such entry, the quorum's initial voters apply. A truncation removes sets like any other entries,
// and a snapshot stores the set that applied at its end offset (voter-entry.ts).
import { lastEpochOf } from './core/log-index.ts'
import type { RaftState } from './core/state.ts'
import type { Voter } from './types.ts'

export interface VoterSet {
  /** Offset of the log entry with this set; -1 for the initial set, or a set from a snapshot. */
  readonly offset: number
  readonly voters: readonly Voter[]
}

/** A voter is identified by its node id and its directory. */
type Key = Pick<Voter, 'nodeId' | 'directoryId'>

export function isSameVoter(a: Key, b: Key): boolean {
  return a.nodeId === b.nodeId && a.directoryId === b.directoryId
}

export function isVoter(voters: readonly Voter[], o: Key): boolean {
  return voters.some(voter => isSameVoter(voter, o))
}

export function majorityOf(voters: readonly Voter[]): number {
  return Math.floor(voters.length / 2) + 1
}

/** True if this node's log and vote count for a majority. */
export function isCounted(state: RaftState): boolean {
  return isVoter(state.voters, state)
}

export function isOnlyVoter(state: RaftState): boolean {
  return state.voters.length === 1 && isCounted(state) && !isRefilling(state)
}

/**
 * True if this node has discarded its log (core/history.ts), and has not yet copied the leader's log up to the epoch in which it did so.
 * Its partial log may end with a long outdated voter set, even one with this node alone. So it must not become a candidate.
 */
export function isRefilling({ log, history }: RaftState): boolean {
  return lastEpochOf(log) < history.yieldedEpoch
}

/** All voters except this node. */
export function peersOf(state: RaftState): readonly Voter[] {
  return state.voters.filter(({ nodeId }) => nodeId !== state.nodeId)
}

/**
 * This node's position in the order in which voters start elections: by id, beginning after the lost leader, and skipping voters that are
 * down. If voters 1, 2 and 3 lose leader 2, then 3 has position 0, and 1 has position 1.
 */
export function placeAfter(state: RaftState, lostId: number): number {
  const survivors = state.voters.map(({ nodeId }) => nodeId).filter(id => id !== lostId && (id === state.nodeId || !state.gone.has(id)))
  const inOrder = survivors.sort((a, b) => (a > lostId ? 0 : 1) - (b > lostId ? 0 : 1) || a - b)
  const place = inOrder.indexOf(state.nodeId)
  return place < 0 ? inOrder.length : place
}

/** The voter set that applied when the log ended at `endOffset`. That offset must not be below the high watermark. */
export function votersAt({ voterSets }: Pick<RaftState, 'voterSets'>, endOffset: number): readonly Voter[] {
  return (voterSets.findLast(({ offset }) => offset < endOffset) ?? voterSets[0]!).voters
}

/** The value of `RaftState.isVoter`. */
export function isElectable(state: RaftState): boolean {
  return state.isNeeded || state.voterSets.some(({ voters }) => isVoter(voters, state))
}

/**
 * Call it after each commit. Drops the voter sets before the last committed one, since no truncation can bring them back. A follower that
 * is in none of the others becomes an observer.
 */
export function forgetOldSets(state: RaftState): void {
  const first = state.voterSets.findLastIndex(({ offset }) => offset < state.highWatermark)
  if (first <= 0 && !state.isNeeded) return
  state.voterSets.splice(0, first)
  state.isNeeded = false
  state.isVoter = isElectable(state)
  if (!state.isVoter && state.role === 'follower') state.role = 'observer'
}
