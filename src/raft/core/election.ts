// Elections: pre-votes, votes and their responses. Raft §5.2, §5.4.1; KIP-996. Timing is in preferences.ts. The safety rules:
// 1. A voter grants one vote per epoch, and saves it to disk before it responds. A late vote still counts within its epoch.
// 2. A voter refuses a candidate whose log is older than its own (Raft's election restriction), with the two exceptions below.
// 3. A node that is known to lack committed entries is not elected. A node that has lost entries does not vote either (acknowledged.ts),
//    unless it discarded them for the candidate's history, or the operator has set `acceptsOldCopy`.
//
// The exceptions to rule 2 (`standingOf` in history.ts). In both, the candidate has committed entries that the voter lacks.
// - `complete`: the candidate also has every entry that the voter knows to be committed. Example: both have offsets 0 to 4. The candidate
//   also has 5 and 6 of epoch 2, and knows that they are committed. The voter has an uncommitted offset 5 of epoch 3. Its log is newer,
//   but contradicts a committed entry, so it grants its vote.
// - `prevailing`: the two have conflicting committed entries, and brokers have acted only on the candidate's. The voter grants its vote,
//   and later discards its own log. Rule 3 is skipped, because offsets of different histories cannot be compared.

import type { EndQuorumEpoch, PreVote, PreVoteResponse, Vote, VoteResponse } from '../messages.ts'
import { isCounted, isOnlyVoter, isRefilling, majorityOf, peersOf } from '../voters.ts'
import { acknowledgedBy, hasLostEntries, noteAcknowledged } from './acknowledged.ts'
import { discoverLeader } from './following.ts'
import { claimOf, standingOf } from './history.ts'
import { becomeLeader } from './leading.ts'
import { lastEpochOf } from './log-index.ts'
import {
  allowForOtherDisks,
  backOffWhenLost,
  endRoundForLowerId,
  isVoteUnderWay,
  notePreVoteResponse,
  prefersAnother,
  startOwnRoundNow,
  waitsForDisk,
  waitsForVotes,
  wouldSplitVote,
} from './preferences.ts'
import { electionWait, enterEpoch, leaderIsGone, learnOfLeader, loseLeader, resultWait, saveVote, send } from './roles.ts'
import { isDiskStalled } from './stalls.ts'
import { type RaftState, type Step, voteIsSaved } from './state.ts'

/** A voter without a leader asks the others whether they would elect it. This changes no epoch. */
export function startPreVote(step: Step): void {
  const { state, now } = step
  if (isOnlyVoter(state)) return void becomeCandidate(step)
  loseLeader(state)
  state.election.dueAt = now + electionWait(step)
  // This node lacks committed entries, so it must not be a candidate. It searches for the leader instead of waiting for BeginQuorumEpoch,
  // which never comes if this node was removed from the voters meanwhile.
  if (hasLostEntries(state) || isRefilling(state)) return void discoverLeader(step)
  state.role = 'prospective'
  state.election.granted.add(state.nodeId)
  requestVotes(step)
}

/** Starts the next epoch and votes for this node. The vote requests are sent once that vote is on disk. */
export function becomeCandidate(step: Step): void {
  const { state, now } = step
  enterEpoch(step, state.epoch + 1, state.nodeId)
  state.role = 'candidate'
  state.election.dueAt = isOnlyVoter(state) ? Number.POSITIVE_INFINITY : now + resultWait(step)
}

export function onVoteSaved(step: Step, o: { readonly epoch: number; readonly votedFor: number }): void {
  const { state, effects } = step
  state.disk.savedEpoch = o.epoch
  state.publicEpoch = Math.max(state.publicEpoch, o.epoch)
  state.disk.savedVotedFor = o.votedFor
  if (!voteIsSaved(state)) return
  for (const message of state.disk.heldResponses.splice(0)) effects.push({ type: 'send', message })
  allowForOtherDisks(step)
  if (state.role !== 'candidate' || state.election.granted.size > 0) return
  state.election.granted.add(state.nodeId)
  state.election.votes.add(state.nodeId)
  if (isMajority(state, state.election.votes)) becomeLeader(step)
  else requestVotes(step)
}

/** Starts an election that is due, or another one if the last was not decided in time. */
export function onElectionTick(step: Step): void {
  const { state, now } = step
  if (now >= state.election.dueAt) {
    if (waitsForDisk(step)) state.election.dueAt = now + electionWait(step)
    else startPreVote(step)
  } else if (now >= state.election.resendAt) requestVotes(step)
}

/**
 * Handles a pre-vote request. It deliberately does not check that the candidate or this node is in the local voter set. That set may be
 * outdated, and a majority of the new set may need this node's vote (Raft thesis §4.1; KIP-853).
 */
export function onPreVote(step: Step, request: PreVote): void {
  const { state } = step
  const { from, epoch } = request
  if (epoch === state.epoch && from === state.leaderId) leaderIsGone(step) // a leader that requests votes has stepped down
  const isLogAcceptable = checkCandidateLog(step, request)
  const knowsLeader = state.role === 'leader' || (state.leaderId !== -1 && state.follower.hasFetched)
  const isEligible = request.voterDirectoryId === state.directoryId && epoch === state.epoch && !knowsLeader && !waitsForVotes(step)
  const granted = isEligible && isLogAcceptable && !prefersAnother(step, from)
  send(step, from, { type: 'preVoteAnswer', granted, leaderId: state.leaderId, ...(isVoteUnderWay(step) && { isVoting: true }) })
  if (granted) endRoundForLowerId(step, from)
  else if (isEligible && state.isVoter) startOwnRoundNow(step)
  else if (isEligible && !isLogAcceptable) becomeNeeded(step)
}

/**
 * An observer without a leader has refused the log of a candidate that counts it as a voter. It then stands for election itself, and leads
 * like a removed voter until it has committed an entry. In Kafka, an observer never does.
 *
 * Example: the voters are 1, 2 and 3. Leader 1 appends a set that adds 4, and is cut off before any node has it. Leader 2 then appends
 * entries that only 4 gets, and is lost. Node 1 needs three of four votes, and 4 refuses its older log. Node 3 has the shortest log. Only
 * node 4 can win, by the votes of 1 and 3.
 */
function becomeNeeded(step: Step): void {
  const { state, now } = step
  state.isNeeded = state.isVoter = true
  loseLeader(state)
  state.election.dueAt = now + electionWait(step)
}

export function onPreVoteResponse(step: Step, { from, epoch, granted, leaderId, isVoting = false }: PreVoteResponse): void {
  const { state } = step
  if (epoch !== state.epoch || state.role === 'leader') return
  notePreVoteResponse(step, { from, isVoting })
  if (!granted && learnOfLeader(step, leaderId, from)) return
  // During the round, this node may have learned that it has lost committed entries. Then it must not become a candidate.
  if (state.role !== 'prospective' || hasLostEntries(state)) return
  count(state, from, granted)
  if (!isMajority(state, state.election.granted)) backOffWhenLost(step)
  else if (!wouldSplitVote(step)) becomeCandidate(step)
}

export function onVote(step: Step, request: Vote): void {
  const { state, now } = step
  const { from, epoch } = request
  const isLogAcceptable = checkCandidateLog(step, request)
  const isEligible = request.voterDirectoryId === state.directoryId && epoch === state.epoch && state.leaderId === -1
  // A repeated request is checked again in full, because it may come from a different data directory with the same node id.
  const isFree = state.votedFor === from || state.votedFor === -1
  const granted = isEligible && isFree && isLogAcceptable
  if (!granted) return void send(step, from, { type: 'voteAnswer', granted, leaderId: state.leaderId })
  // A repeated request must not shorten the election timeout, which may have been extended for voters with slow disks.
  const notBefore = state.votedFor === from ? state.election.dueAt : now
  if (state.votedFor === -1) {
    loseLeader(state)
    state.votedFor = from
    saveVote(step)
  }
  if (state.isVoter) state.election.dueAt = Math.max(notBefore, now + resultWait(step))
  sendWhenVoteIsSaved(step, from)
}

export function onVoteResponse(step: Step, { from, epoch, granted, leaderId }: VoteResponse): void {
  const { state } = step
  if (epoch !== state.epoch || state.role === 'leader') return
  if (!granted && learnOfLeader(step, leaderId, from)) return
  if (state.election.votes.size === 0 || hasLostEntries(state)) return
  if (granted) state.election.votes.add(from)
  if (isMajority(state, state.election.votes)) return void becomeLeader(step)
  if (state.role !== 'candidate') return
  count(state, from, granted)
  backOffWhenLost(step)
}

/**
 * Handles the leader's resignation. The first voter in `successors` skips the pre-vote, because there is no working leader that its
 * election could disturb (Raft thesis §3.10, KIP-595).
 */
export function onEndQuorumEpoch(step: Step, { from, epoch, successors }: EndQuorumEpoch): void {
  const { state } = step
  if (epoch !== state.epoch || (state.leaderId !== -1 && state.leaderId !== from)) return
  if (state.role === 'leader' || state.role === 'candidate') return
  state.follower.lastLeaderId = from
  const place = successors.indexOf(state.nodeId)
  leaderIsGone(step, place < 0 ? successors.length : place)
  if (place === 0 && state.isVoter && !isRefilling(state) && !isDiskStalled(state, step.now)) becomeCandidate(step)
}

/** Sends the vote or pre-vote request to all voters that have not responded in this round, or just to the voter `only`. */
export function requestVotes(step: Step, only?: number): void {
  const { state, now } = step
  state.election.resendAt = now + state.electionTimeoutMs / 4
  const type = state.role === 'candidate' ? 'vote' : 'preVote'
  for (const { nodeId, directoryId: voterDirectoryId } of peersOf(state)) {
    if (state.election.granted.has(nodeId) || state.election.refused.has(nodeId) || (only ?? nodeId) !== nodeId) continue
    const voterHadOffset = acknowledgedBy(state, { nodeId, directoryId: voterDirectoryId })
    const known = { history: claimOf(state), ...(voterHadOffset > 0 && { voterHadOffset }) }
    send(step, nodeId, { type, lastEpoch: lastEpochOf(state.log), endOffset: state.log.endOffset, voterDirectoryId, ...known })
  }
}

function sendWhenVoteIsSaved(step: Step, to: number): void {
  const { state } = step
  const { nodeId: from, directoryId, epoch } = state
  const body = { type: 'voteAnswer', granted: true, leaderId: -1 } as const
  if (voteIsSaved(state)) send(step, to, body)
  else state.disk.heldResponses.push({ ...body, from, directoryId, to, epoch })
}

function count(state: RaftState, from: number, granted: boolean): void {
  if (granted) state.election.granted.add(from)
  else state.election.refused.add(from)
}

/** True if `supporters`, which includes this node, is a majority. This node does not count if it was removed from the voters. */
function isMajority(state: RaftState, supporters: ReadonlySet<number>): boolean {
  return supporters.size - (isCounted(state) ? 0 : 1) >= majorityOf(state.voters)
}

/** Returns true if the two logs allow a vote for this candidate. Also records a data loss or conflict that the request reveals. */
function checkCandidateLog({ state, effects }: Step, request: PreVote | Vote): boolean {
  const standing = standingOf(state, request.history)
  if (standing === 'rival')
    effects.push({ type: 'metOtherHistory', nodeId: request.from, foundBy: 'voter', commonOffset: 0, mustYield: false })
  // Return before `noteVoterHad` records how far the candidate says this node's log once reached. That offset may come from a conflicting
  // log, and would wrongly suggest that this node has lost entries.
  if (standing === 'rival' || standing === 'incomplete') return false
  if (standing === 'prevailing') return true
  noteVoterHad(state, request)
  return (standing === 'complete' || isUpToDate(state, request)) && !areEntriesLost(state, request)
}

function noteVoterHad(state: RaftState, { voterDirectoryId, voterHadOffset }: PreVote | Vote): void {
  if (voterHadOffset === undefined || voterDirectoryId !== state.directoryId) return
  noteAcknowledged(state, { nodeId: state.nodeId, directoryId: state.directoryId, offset: voterHadOffset })
}

/** True if this node or the candidate has lost committed entries that it had acknowledged. */
function areEntriesLost(state: RaftState, { from, directoryId, endOffset, lastEpoch }: PreVote | Vote): boolean {
  // A node that discarded its log on purpose, to copy the log of the leader of `yieldedEpoch`, may vote despite that loss. The candidate's
  // log must have reached that epoch, because it then has all earlier entries.
  const canRefill = isRefilling(state) && lastEpoch >= state.history.yieldedEpoch
  return (
    (hasLostEntries(state) && !canRefill) || (!state.acceptsOldCopy && endOffset < acknowledgedBy(state, { nodeId: from, directoryId }))
  )
}

/** True if the candidate's log is at least as new as ours. Raft §5.4.1 */
function isUpToDate({ log }: RaftState, o: { readonly lastEpoch: number; readonly endOffset: number }): boolean {
  const lastEpoch = lastEpochOf(log)
  return o.lastEpoch > lastEpoch || (o.lastEpoch === lastEpoch && o.endOffset >= log.endOffset)
}
