// Answers questions about the voters in force: the newest set in the log, committed or not (thesis §4.1, KIP-853). A set is an entry of
// the log, alone in its batch, and is in force until the next one. Before the first, the set with which the quorum was formed is in force.
// Truncating the log also removes its sets, and a snapshot begins with the set that was in force at its end (voter-entry.ts).
import { lastEpochOf } from './core/log-index.ts'
import type { RaftState } from './core/state.ts'
import type { Voter } from './types.ts'

export interface VoterSet {
  /** Offset of its entry; -1 if it is from before the log. */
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
 * True if this node has given up its history (core/history.ts), and its log has not reached the epoch of the leader that it yielded to.
 * Its voters may then be a set that it has itself replaced long ago, such as the founder alone. So it must not be a candidate.
 */
export function isRefilling({ log, history }: RaftState): boolean {
  return lastEpochOf(log) < history.yieldedEpoch
}

/** All voters except this node. */
export function peersOf(state: RaftState): readonly Voter[] {
  return state.voters.filter(({ nodeId }) => nodeId !== state.nodeId)
}

/** This node's position among the voters that are not known to be gone, in cyclic order of their ids after the lost leader. */
export function placeAfter(state: RaftState, lostId: number): number {
  const survivors = state.voters.map(({ nodeId }) => nodeId).filter(id => id !== lostId && (id === state.nodeId || !state.gone.has(id)))
  const inOrder = survivors.sort((a, b) => (a > lostId ? 0 : 1) - (b > lostId ? 0 : 1) || a - b)
  const place = inOrder.indexOf(state.nodeId)
  return place < 0 ? inOrder.length : place
}

/** The set that was in force when the log ended at this offset, which must not be before the high watermark. */
export function votersAt({ voterSets }: Pick<RaftState, 'voterSets'>, endOffset: number): readonly Voter[] {
  return (voterSets.findLast(({ offset }) => offset < endOffset) ?? voterSets[0]!).voters
}

/**
 * Committed entries are never truncated. So sets before the last committed one are no longer needed,
 * and voters that it removed lose their say.
 */
export function forgetOldSets(state: RaftState): void {
  const first = state.voterSets.findLastIndex(({ offset }) => offset < state.highWatermark)
  if (first <= 0) return
  state.voterSets.splice(0, first)
  state.isVoter = state.voterSets.some(({ voters }) => isVoter(voters, state))
  if (!state.isVoter && state.role === 'follower') state.role = 'observer'
}
