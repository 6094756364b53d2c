// Adds and removes voters while the quorum runs (KIP-853). Only one voter changes at a time, so every majority of the old set overlaps
// every majority of the new set (Raft thesis §4.1). The rules:
// - A node uses a new voter set as soon as the set is in its log. If that entry is truncated, the previous set applies (voter-sets.ts).
// - A change waits until the previous change is committed, and until the leader has committed an entry of its own epoch. Otherwise an
//   earlier leader's uncommitted change could return, and the two sets could have majorities that do not overlap.
// - A node must catch up before it is added, so that commits do not wait for it.
// - The leader must resign before it is removed. In Kafka and the thesis (§4.2.2), it leads until its removal is committed.
// - A removed voter can be elected until its removal is committed, because it may have the newest log. It does not count towards a
//   majority, and resigns when the removal is committed.
// - A change is refused if no majority of the new set is reachable. Kafka appends such a change, and can then commit nothing.
// - A node whose disk hangs, or whose link stalls, still fetches. So the leader first appends an empty entry, which an added node and a
//   majority of the new set must flush (`testVoters` in ../driver.ts).

import type { Voter } from '../types.ts'
import { encodeVoters } from '../voter-entry.ts'
import { isSameVoter, isVoter, majorityOf } from '../voters.ts'
import { appendProposals } from './leading.ts'
import { epochAt } from './log-index.ts'
import { replicaKey } from './replica-progress.ts'
import type { RaftState, Step } from './state.ts'

export interface VoterChange {
  readonly type: 'add' | 'remove'
  readonly voter: Voter
}

export type ChangeRefusal =
  /** This node is not the leader, or was elected too recently to check the change. */
  | { readonly why: 'notLeading' }
  /** The previous change is not committed yet. */
  | { readonly why: 'underWay' }
  /** There is already a voter with this node id. `directoryId` is its directory. */
  | { readonly why: 'alreadyVotes'; readonly directoryId: string }
  | { readonly why: 'unknownVoter' }
  /** No observer with this node id and directory is fetching. If the node fetches with another directory, `directoryId` names it. */
  | { readonly why: 'noObserver'; readonly directoryId: string | undefined }
  | { readonly why: 'behind'; readonly entries: number }
  | { readonly why: 'lastVoter' }
  /** The voter is the leader. It must resign first. */
  | { readonly why: 'leads' }
  /** The new set would have no reachable majority. `silent` are its unreachable voters, `needed` is the number that must be reachable. */
  | { readonly why: 'noMajority'; readonly silent: readonly number[]; readonly needed: number }
  /** These nodes have not flushed a new entry in time. The change adds one of them, or the new majority needs one. */
  | { readonly why: 'stalled'; readonly nodeIds: readonly number[] }

/** The reason why this change cannot be made now; undefined if it can. */
export function refusalOf(state: RaftState, change: VoterChange, now: number): ChangeRefusal | undefined {
  const { type, voter } = change
  if (state.role !== 'leader' || !hasCommittedInEpoch(state)) return { why: 'notLeading' }
  if (state.voterSets.at(-1)!.offset >= state.highWatermark) return { why: 'underWay' }
  const refusal = type === 'add' ? whyNotAdded(state, voter, now) : whyNotRemoved(state, voter)
  if (refusal !== undefined) return refusal
  const noMajority = whyNoMajority(state, votersAfter(state, change), now)
  // A new leader may not have heard from all running voters yet. It refuses with `notLeading`, instead of calling them unreachable.
  if (noMajority !== undefined) return isRecent(state, state.leader.silenceCountsFrom, now) ? { why: 'notLeading' } : noMajority
  return isSameVoter(voter, state) ? { why: 'leads' } : undefined
}

/** Adds or removes a voter. Does nothing if `refusalOf` returns a reason to refuse the change. */
export function changeVoters(step: Step, change: VoterChange): void {
  const { state, now } = step
  if (refusalOf(state, change, now) === undefined) appendProposals(step, [[encodeVoters(votersAfter(state, change))]])
}

/** The nodes that hold up the change. Empty if an added node and a majority of the new set have flushed the log up to `endOffset`. */
export function laggingIdsOf(state: RaftState, change: VoterChange, endOffset: number): number[] {
  const flushedOffsetOf = (voter: Voter) =>
    isSameVoter(voter, state) ? state.log.flushedOffset : (state.leader.replicas.get(replicaKey(voter))?.flushedOffset ?? 0)
  if (change.type === 'add' && flushedOffsetOf(change.voter) < endOffset) return [change.voter.nodeId]
  const voters = votersAfter(state, change)
  const lagging = voters.filter(voter => flushedOffsetOf(voter) < endOffset)
  return voters.length - lagging.length >= majorityOf(voters) ? [] : lagging.map(({ nodeId }) => nodeId)
}

function whyNotAdded(state: RaftState, voter: Voter, now: number): ChangeRefusal | undefined {
  const known = state.voters.find(({ nodeId }) => nodeId === voter.nodeId)
  if (known !== undefined) return { why: 'alreadyVotes', directoryId: known.directoryId }
  const heard = [...state.leader.replicas.values()].filter(
    ({ nodeId, lastFetchAt }) => nodeId === voter.nodeId && isRecent(state, lastFetchAt, now),
  )
  const observer = heard.find(replica => isSameVoter(replica, voter))
  if (observer === undefined) return { why: 'noObserver', directoryId: heard[0]?.directoryId }
  if (isRecent(state, observer.lastCaughtUpAt, now)) return undefined
  return { why: 'behind', entries: state.log.endOffset - observer.endOffset }
}

function whyNotRemoved(state: RaftState, voter: Voter): ChangeRefusal | undefined {
  const { voters } = state
  if (!isVoter(voters, voter)) return { why: 'unknownVoter' }
  return voters.length === 1 ? { why: 'lastVoter' } : undefined
}

function whyNoMajority(state: RaftState, voters: readonly Voter[], now: number): ChangeRefusal | undefined {
  const heard = [...state.leader.replicas.values()].filter(({ lastFetchAt }) => isRecent(state, lastFetchAt, now))
  const silent = voters.filter(voter => !isSameVoter(voter, state) && !heard.some(replica => isSameVoter(replica, voter)))
  const needed = majorityOf(voters)
  return voters.length - silent.length >= needed ? undefined : { why: 'noMajority', silent: silent.map(({ nodeId }) => nodeId), needed }
}

export function votersAfter({ voters }: Pick<RaftState, 'voters'>, { type, voter }: VoterChange): readonly Voter[] {
  const others = voters.filter(other => !isSameVoter(other, voter))
  return type === 'remove' ? others : [...others, voter].sort((a, b) => a.nodeId - b.nodeId)
}

function hasCommittedInEpoch({ highWatermark, log, epoch }: RaftState): boolean {
  return highWatermark > 0 && epochAt(log, highWatermark - 1) === epoch
}

/** True if `at` is no older than the check-quorum timeout of 1.5 fetch timeouts. */
function isRecent({ fetchTimeoutMs }: RaftState, at: number, now: number): boolean {
  return at > now - 1.5 * fetchTimeoutMs
}
