// When elections are held, and which voter goes first. These rules only move timers and refuse pre-votes. A bug here can delay an election,
// but cannot elect two leaders or lose an entry: the safety rules are in election.ts.
//
// They let slow disks elect, however short the election timeout is:
// - A node whose vote is on its way to the disk, or whose disk has stalled, neither starts nor supports another election.
// - After that write, it allows for the time that the other voters need for theirs.
// - A candidate supports no other election while it can still win its own.
// - Nor does a voter while its late vote is on its way to the candidate.
import { majorityOf } from '../voters.ts'
import { electionWait, loseLeader } from './roles.ts'
import { isDiskStalled } from './stalls.ts'
import { type Step, voteIsSaved } from './state.ts'

/** Wait in milliseconds after a round that was refused or split, if the leader is known to be gone. */
const RETRY_MS = { least: 20, most: 60 }
/** Another voter may need this many times as long for its vote as this node did: its disk may have to finish other writes first. */
const SLOWER_VOTE = { times: 1.5, mostMs: 10_000 }

/** True if a new vote would wait behind another write. */
export function waitsForDisk({ state, now }: Step): boolean {
  return !voteIsSaved(state) || isDiskStalled(state, now)
}

/** True if this node supports no election for now. */
export function waitsForVotes(step: Step): boolean {
  return waitsForDisk(step) || awaitsResult(step)
}

/** True if other voters should wait for this node's vote. */
export function isVoteUnderWay(step: Step): boolean {
  const { state, now } = step
  return state.votedFor !== -1 && waitsForVotes(step) && !isDiskStalled(state, now)
}

/** True if this node, or a voter that has not led lately, should be elected rather than this candidate. */
export function prefersAnother(step: Step, candidateId: number): boolean {
  const canWin = step.state.role === 'candidate' && !isRoundLost(step)
  return canWin || prefersOthers(step, candidateId)
}

/** This node's vote is on disk. The other voters may need as long for theirs. */
export function allowForOtherDisks({ state, now }: Step): void {
  const othersMs = Math.min(SLOWER_VOTE.times * (now - state.disk.savingSince), SLOWER_VOTE.mostMs)
  const waitMs = othersMs + (state.votedFor === -1 ? 0 : state.electionTimeoutMs)
  if (!state.gone.has(state.votedFor)) state.election.dueAt = Math.max(state.election.dueAt, now + waitMs)
  state.preferences.prefersOthersUntil = now + waitMs + state.fetchTimeoutMs
  state.preferences.awaitsResultUntil = now + Math.min(now - state.disk.savingSince, state.fetchTimeoutMs)
}

export function notePreVoteResponse({ state, now }: Step, { from, isVoting }: { readonly from: number; readonly isVoting: boolean }): void {
  const { preferences, disk } = state
  preferences.endedRoundFor.delete(from)
  if (isVoting && now < Math.max(disk.savingSince, preferences.leaderLostAt) + SLOWER_VOTE.mostMs)
    preferences.prefersOthersUntil = Math.max(preferences.prefersOthersUntil, now + state.electionTimeoutMs + state.fetchTimeoutMs)
}

/**
 * If messages take longer than the voters' turns, two voters ask for pre-votes at the same time. Both would get them, and then split the
 * vote. So the one with the higher id ends its round. It does so again only if the other one answers, because a voter that
 * hears nobody asks all the time, and cannot win.
 */
export function endRoundForLowerId(step: Step, to: number): void {
  const { state, now } = step
  if (state.role !== 'prospective' || to >= state.nodeId || state.preferences.endedRoundFor.has(to)) return
  loseLeader(state)
  state.preferences.endedRoundFor.add(to)
  state.election.dueAt = now + electionWait(step)
}

/** This node has refused a candidate, but an election is needed. So it starts one at once, unless it has given way. */
export function startOwnRoundNow({ state, now }: Step): void {
  const { role, preferences, election } = state
  if (role === 'unattached' && preferences.isLeaderGone && preferences.endedRoundFor.size === 0)
    election.dueAt = Math.min(election.dueAt, now)
}

/** Plans the next round: soon if the leader is known to be gone, else after an election timeout. */
export function backOffWhenLost(step: Step): void {
  const { state, now, random } = step
  if (!isRoundLost(step)) return
  const soon = RETRY_MS.least + random.fraction() * (RETRY_MS.most - RETRY_MS.least)
  state.election.dueAt = now + (state.preferences.isLeaderGone ? soon : electionWait(step))
  state.election.resendAt = Number.POSITIVE_INFINITY
}

/** True if too many voters have refused or are gone. */
function isRoundLost({ state, now }: Step): boolean {
  const { voters, gone } = state
  const { granted, refused } = state.election
  // Voters that are gone count only at the beginning of an election, or rounds would follow closely during a whole outage.
  const isGone = (nodeId: number) => gone.has(nodeId) && now < state.preferences.prefersOthersUntil
  const possible = voters.filter(({ nodeId }) => granted.has(nodeId) || !(refused.has(nodeId) || isGone(nodeId)))
  return possible.length < majorityOf(voters)
}

/** The other voters have lost patience during a slow write, and their pre-votes would overthrow the leader that this vote elects. */
function awaitsResult({ state, now }: Step): boolean {
  const { votedFor } = state
  return now < state.preferences.awaitsResultUntil && votedFor !== -1 && votedFor !== state.nodeId && !state.gone.has(votedFor)
}

/**
 * A node that fails again and again would win every election, because a former leader has the longest log. So the other voters have one
 * fetch timeout to elect one of themselves, unless they are known to be too few. They have longer while one of them writes its vote.
 */
function prefersOthers({ state, now }: Step, candidateId: number): boolean {
  const { voters, gone } = state
  const formerLeaderIds = state.preferences.formerLeaderIds.slice(0, voters.length - majorityOf(voters))
  const others = voters.filter(({ nodeId }) => !formerLeaderIds.includes(nodeId) && !gone.has(nodeId))
  return now < state.preferences.prefersOthersUntil && formerLeaderIds.includes(candidateId) && others.length >= majorityOf(voters)
}
