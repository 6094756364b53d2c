// The timing of elections: when they start, and which voter tries first. These rules only move timers and refuse pre-votes. A bug here can
// delay an election, but cannot elect two leaders or lose an entry: the safety rules are in election.ts.
//
// The rules let an election succeed even if saving a vote takes longer than the election timeout:
// - A node that is still saving its vote, or whose disk has stalled, neither starts an election nor grants a pre-vote.
// - After saving its vote in an open election, a node extends its election timeout, so that the other voters can save theirs.
// - A candidate grants no pre-vote while it can still win.
// - A voter grants no pre-vote while its delayed vote is on its way to the candidate.
// - A voter whose disk is slow does not become a candidate while another one is saving its vote.
import { ELECTION_RETRY_MS, SLOWER_VOTE } from '../../limits/leadership.ts'
import { majorityOf } from '../voters.ts'
import { electionWait, loseLeader } from './roles.ts'
import { isDiskStalled } from './stalls.ts'
import { type RaftState, type Step, voteIsSaved } from './state.ts'

/** True if this node could not save a new vote now: it is still saving the previous vote, or its disk has stalled. */
export function waitsForDisk({ state, now }: Step): boolean {
  return !voteIsSaved(state) || isDiskStalled(state, now)
}

/** True if this node refuses all pre-votes for now: its disk is busy, or the election in which it has voted is still open. */
export function waitsForVotes(step: Step): boolean {
  return waitsForDisk(step) || awaitsResult(step)
}

/** True if this node's vote is still being saved or delivered, so other voters should delay a new election. False on a stalled disk. */
export function isVoteUnderWay(step: Step): boolean {
  const { state, now } = step
  return state.votedFor !== -1 && waitsForVotes(step) && !isDiskStalled(state, now)
}

/** True if the candidate's pre-vote should be refused: this node can still win its own election, or the candidate has led recently. */
export function prefersAnother(step: Step, candidateId: number): boolean {
  const canWin = step.state.role === 'candidate' && !isRoundLost(step)
  return canWin || prefersOthers(step, candidateId)
}

/** Called when this node's vote is on disk. Extends the election timers, because the other voters' disks may be just as slow. */
export function allowForOtherDisks({ state, now }: Step): void {
  const othersMs = Math.min(SLOWER_VOTE.times * (now - state.disk.savingSince), SLOWER_VOTE.mostMs)
  const waitMs = othersMs + (state.votedFor === -1 ? 0 : state.electionTimeoutMs)
  const isOpen = state.follower.lastLeaderId === -1 && !state.gone.has(state.votedFor)
  if (isOpen) state.election.dueAt = Math.max(state.election.dueAt, now + waitMs)
  state.preferences.prefersOthersUntil = now + waitMs + state.fetchTimeoutMs
  state.preferences.awaitsResultUntil = now + Math.min(now - state.disk.savingSince, state.fetchTimeoutMs)
}

export function notePreVoteResponse({ state, now }: Step, { from, isVoting }: { readonly from: number; readonly isVoting: boolean }): void {
  const { preferences, disk } = state
  preferences.endedRoundFor.delete(from)
  if (isVoting) preferences.othersVoteUntil = now + state.electionTimeoutMs + state.fetchTimeoutMs
  if (isVoting && now < Math.max(disk.savingSince, preferences.leaderLostAt) + SLOWER_VOTE.mostMs)
    preferences.prefersOthersUntil = Math.max(preferences.prefersOthersUntil, now + state.electionTimeoutMs + state.fetchTimeoutMs)
}

/**
 * True if this node should not become a candidate yet, although a majority has granted its pre-vote. A candidate requests no votes until
 * its own is saved. If this node's disk is slow too, its requests would come second, and would only split the vote.
 */
export function wouldSplitVote({ state, now }: Step): boolean {
  return now < state.preferences.othersVoteUntil && state.disk.longWriteMs > state.electionTimeoutMs
}

/**
 * Avoids a split vote. If two voters request pre-votes at the same time, both could get them and become candidates. So the voter with the
 * higher id abandons its round. It does that again for the same rival only after the rival has responded to it. Otherwise a rival that can
 * send but not receive would block all elections.
 */
export function endRoundForLowerId(step: Step, to: number): void {
  const { state, now } = step
  if (state.role !== 'prospective' || to >= state.nodeId || state.preferences.endedRoundFor.has(to)) return
  loseLeader(state)
  state.preferences.endedRoundFor.add(to)
  state.election.dueAt = now + electionWait(step)
}

/**
 * Called after refusing a pre-vote. If the leader has exited or resigned, or this epoch has elected none, this node requests pre-votes for
 * itself now, unless it has already withdrawn in favour of another voter.
 */
export function startOwnRoundNow({ state, now }: Step): void {
  const { role, preferences, election } = state
  const needsLeader = preferences.isLeaderGone || preferences.epochsWithoutLeader > 0
  if (role === 'unattached' && needsLeader && preferences.endedRoundFor.size === 0) election.dueAt = Math.min(election.dueAt, now)
}

/** If this election round is lost, schedules the next: soon if the leader has exited or resigned, otherwise after an election timeout. */
export function backOffWhenLost(step: Step): void {
  const { state, now, random } = step
  if (!isRoundLost(step)) return
  const soon = ELECTION_RETRY_MS.least + random.fraction() * (ELECTION_RETRY_MS.most - ELECTION_RETRY_MS.least)
  state.election.dueAt = now + (state.preferences.isLeaderGone ? soon : electionWait(step))
  state.election.resendAt = Number.POSITIVE_INFINITY
}

/** True if this node cannot get a majority in the current election round, because too many voters have refused or are down. */
function isRoundLost({ state, now }: Step): boolean {
  const { voters, gone } = state
  const { granted, refused } = state.election
  // Voters that are down count as refusals only just after the leader was lost. A lost round is retried quickly, so counting them for
  // longer would cause rapid retries throughout an outage.
  const isGone = (nodeId: number) => gone.has(nodeId) && now < state.preferences.prefersOthersUntil
  const possible = voters.filter(({ nodeId }) => granted.has(nodeId) || !(refused.has(nodeId) || isGone(nodeId)))
  return possible.length < majorityOf(voters)
}

/**
 * True just after this node has voted for another node. If saving the vote was slow, other voters have timed out and request pre-votes.
 * Granting those would depose the leader that this vote is about to elect.
 */
function awaitsResult({ state, now }: Step): boolean {
  const { votedFor } = state
  return now < state.preferences.awaitsResultUntil && votedFor !== -1 && votedFor !== state.nodeId && !state.gone.has(votedFor)
}

/**
 * True if the candidate should be refused because it was the leader recently. A former leader has the longest log, so a node that keeps
 * failing would win every election. The other voters therefore get a head start of one fetch timeout, or more while one of them saves its
 * vote. If they cannot win, the earlier leaders may try before the latest one.
 */
function prefersOthers({ state, now }: Step, candidateId: number): boolean {
  const avoidedIds = avoidedLeaderIds(state)
  const place = avoidedIds.indexOf(candidateId)
  return place >= 0 && now < state.preferences.prefersOthersUntil - (place / avoidedIds.length) * state.fetchTimeoutMs
}

/**
 * The latest leaders, as many as the quorum can do without. None if too few other voters are running to form a majority.
 * @param silentIds  voters that count as down, beside those that are known to be gone
 */
export function avoidedLeaderIds({ voters, gone, preferences }: RaftState, silentIds: readonly number[] = []): readonly number[] {
  const formerLeaderIds = preferences.formerLeaderIds.slice(0, voters.length - majorityOf(voters))
  const others = voters.filter(({ nodeId }) => !formerLeaderIds.includes(nodeId) && !gone.has(nodeId) && !silentIds.includes(nodeId))
  return others.length >= majorityOf(voters) ? formerLeaderIds : []
}
