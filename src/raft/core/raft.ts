// The core of the quorum. `step` changes the state and returns the effects that the driver must perform (../types.ts).
// This file passes events to the rules, and contains what applies to every message and to time. Sources:
// the Raft paper and thesis, KIP-595 (replication by fetching), KIP-996 (pre-vote), KIP-630 (snapshots).
//
// Differences from Kafka:
// - The end of a leader's process is noticed by its closed connection, and the voters then start elections one after another.
// - Of two voters that request pre-votes at once, one abandons its round. A former leader lets the others go first.
// - Disk writes do not block the node, and an election does not time out while a vote is being saved.
// - A leader resigns if its disk or its links hold up the other voters (stalls.ts).
// - After a pause of its own process, a node restarts its timers instead of timing out its peers.
// - Timeouts grow while ticks and messages come late (src/env/lateness.ts).
import type { Random } from '../../env/env.ts'
import { noteLate } from '../../env/lateness.ts'
import { assert, unreachable } from '../../util/assert.ts'
import type { RaftMessage } from '../messages.ts'
import type { RaftDescription, RaftEffect, RaftEvent } from '../types.ts'
import { isCounted, isOnlyVoter, isVoter, peersOf } from '../voters.ts'
import {
  becomeCandidate,
  onElectionTick,
  onEndQuorumEpoch,
  onPreVote,
  onPreVoteResponse,
  onVote,
  onVoteResponse,
  onVoteSaved,
  requestVotes,
} from './election.ts'
import {
  giveUpHistory,
  onFetchRefused,
  onFetchResponse,
  onFollowerTick,
  onHint,
  onSnapshotChunk,
  reportFlush,
  sendFetch,
} from './following.ts'
import { announceLargeChange, expectLargeChange, LARGE_CHANGE_ENTRIES } from './large-changes.ts'
import {
  announcementDueAt,
  appendProposals,
  commitFlushed,
  nextParkedUntil,
  onFetch,
  onFetchSnapshot,
  onFlushReport,
  onLeaderTick,
  probe,
  refuseParked,
  resign,
  silenceEndsAt,
} from './leading.ts'
import { moveStart } from './log-index.ts'
import { changeVoters } from './membership.ts'
import {
  awaitLeader,
  becomeFollower,
  electionWait,
  emitLeaderChange,
  enterEpoch,
  fetchFromNamedLeader,
  leaderIsGone,
  leaderIsSilent,
  send,
} from './roles.ts'
import { backOff, isMajorityWaiting, watchDisk, watchNextEntry } from './stalls.ts'
import type { RaftState, Step } from './state.ts'

export { createRaft, type RaftState } from './state.ts'

/**
 * The longest interval between two calls of `step`, as a fraction of the fetch timeout. Regular calls let a node notice that its process
 * was paused. They cost an idle cluster no extra ticks, because a fetch completes after each third of the fetch timeout anyway.
 */
const PULSE = 0.4
/**
 * If `step` was not called for this fraction of the fetch timeout, the process counts as paused, and restarts its timeouts. A shorter pause
 * cannot make a follower time out a live leader.
 */
const PAUSE = 0.6
/** If `step` is called later than its deadline by this fraction of the fetch timeout, the process is short of CPU time. */
const BUSY = 0.05

export function step(state: RaftState, event: RaftEvent, now: number, random: Random): readonly RaftEffect[] {
  const at: Step = { state, now, random, effects: [] }
  const wasPaused = now - state.lastStepAt > PAUSE * state.fetchTimeoutMs
  allowForOwnDelay(at)
  state.lastStepAt = now
  if (wasPaused) restartTimers(at)
  handle(at, event)
  if (state.role === 'leader') resignIfStalled(at)
  // A leader that was removed from the voters resigns once the removal is committed.
  if (state.role === 'leader' && !state.isVoter) resign(at)
  if (state.role !== 'leader') refuseParked(at)
  if (now >= state.follower.nextRequestAt) sendFetch(at)
  watchDisk(at, event.type === 'voteSaved' || event.type === 'flushed')
  emitLeaderChange(at)
  return at.effects
}

/** Time at which the next `tick` is due; Infinity if no timer is needed. */
export function nextDeadline(state: RaftState): number {
  if (state.role === 'leader' && isOnlyVoter(state)) return nextParkedUntil(state)
  const pulse = state.lastStepAt + PULSE * state.fetchTimeoutMs
  const byRole =
    state.role === 'leader'
      ? Math.min(announcementDueAt(state), silenceEndsAt(state), nextParkedUntil(state))
      : state.follower.fetchDeadline
  return Math.min(pulse, byRole, state.follower.nextRequestAt, state.election.dueAt, state.election.resendAt)
}

export function describe(state: RaftState): RaftDescription {
  const { nodeId, directoryId, leaderId, epoch, highWatermark, log } = state
  const self = {
    nodeId,
    directoryId,
    isVoter: isCounted(state),
    logEndOffset: log.endOffset,
    lastFetchAt: state.lastStepAt,
    lastCaughtUpAt: state.lastStepAt,
  }
  if (state.role !== 'leader') return { leaderId, epoch, highWatermark, replicas: [self] }
  const others = [...state.leader.replicas.values()].map(replica => ({
    nodeId: replica.nodeId,
    directoryId: replica.directoryId,
    isVoter: replica.isVoter,
    logEndOffset: replica.endOffset,
    lastFetchAt: Number.isFinite(replica.lastFetchAt) ? replica.lastFetchAt : undefined,
    lastCaughtUpAt: Number.isFinite(replica.lastCaughtUpAt) ? replica.lastCaughtUpAt : undefined,
  }))
  return { leaderId, epoch, highWatermark, replicas: [self, ...others] }
}

function handle(at: Step, event: RaftEvent): void {
  const { state } = at
  switch (event.type) {
    case 'start':
      return void start(at)
    case 'received':
      return void receive(at, event.message)
    case 'tick':
      return void tick(at)
    case 'voteSaved':
      return void onVoteSaved(at, event)
    case 'flushed':
      return void flushed(at, event)
    case 'votersChanged':
      return void changeVoters(at, event.change)
    case 'largeChange':
      return void announceLargeChange(at)
    case 'proposed':
      if (event.proposals.some(({ length }) => length > LARGE_CHANGE_ENTRIES)) announceLargeChange(at)
      return void appendProposals(at, event.proposals)
    case 'snapshotSaved':
      if (event.snapshot.endOffset <= (state.snapshot?.endOffset ?? 0)) return
      state.snapshot = event.snapshot
      return void moveStart(state.log, event.startOffset, event.startEpoch)
    case 'peerLost':
      return void lost(at, event)
    case 'peerConnected':
      return void connected(at, event.nodeId)
    case 'hinted':
      return void onHint(at, event)
    case 'probe':
      return void probe(at)
    case 'historyGivenUp':
      return void giveUpHistory(at, event.voters)
    case 'resign':
      return void resign(at)
    default:
      return void unreachable(event)
  }
}

/**
 * A single voter elects itself. With several voters, each starts a pre-vote after a delay that depends on its id; the responses also reveal
 * an existing leader. An observer starts to look for the leader.
 */
function start(at: Step): void {
  const { state } = at
  if (isOnlyVoter(state)) return void becomeCandidate(at)
  if (!state.isVoter) return void (state.follower.nextRequestAt = at.now)
  const place = peersOf(state).filter(({ nodeId }) => nodeId < state.nodeId).length
  leaderIsGone(at, place)
  // The voter with the lowest id starts its election at once. It needs no random delay, because all other voters start later.
  if (place === 0) state.election.dueAt = at.now
}

function receive(at: Step, message: RaftMessage): void {
  const { state } = at
  const { from, directoryId, epoch } = message
  if (message.to !== state.nodeId || (from === state.nodeId && directoryId === state.directoryId)) return
  const isFromVoter = isVoter(state.voters, { nodeId: from, directoryId })
  const hasOtherDisk = !isFromVoter && state.voters.some(({ nodeId }) => nodeId === from)
  // Such a node runs, but no election can count on its vote.
  if (hasOtherDisk && !isSentByLeader(message)) state.gone.add(from)
  else state.gone.delete(from)
  state.publicEpoch = Math.max(state.publicEpoch, epoch)
  // Adopt a higher epoch from any sender, even an unknown voter. Pre-votes keep a single node from raising the epoch on its own.
  if (epoch > state.epoch) enterEpoch(at, epoch)
  // The sender has the leader's node id but an unknown directory, so the leader has restarted on a new disk. The exception is a message
  // that only a leader sends: then the leader is a new voter that is not in this node's log yet.
  if (!isFromVoter && from === state.leaderId && !isSentByLeader(message)) leaderIsGone(at)
  switch (message.type) {
    case 'preVote':
      return void onPreVote(at, message)
    case 'vote':
      return void onVote(at, message)
    case 'fetch':
      return void onFetch(at, message)
    case 'fetchSnapshot':
      return void onFetchSnapshot(at, message)
    case 'preVoteAnswer':
    case 'voteAnswer':
      // Ignore responses from non-voters. The exception is a voter that came back with a new disk, and so is no longer a voter: its refusal
      // counts, because it shows that this vote will never come.
      if (!isFromVoter && (message.granted || !hasOtherDisk)) return
      return void (message.type === 'voteAnswer' ? onVoteResponse(at, message) : onPreVoteResponse(at, message))
    default:
      receiveOther(at, message)
  }
}

function isSentByLeader(message: RaftMessage): boolean {
  switch (message.type) {
    case 'beginQuorumEpoch':
    case 'endQuorumEpoch':
    case 'fetchAnswer':
    case 'snapshotChunk':
      return true
    case 'fetchRefused':
    case 'preVoteAnswer':
    case 'voteAnswer':
      return message.leaderId === message.from
    default:
      return false
  }
}

type Other = Exclude<RaftMessage, { readonly type: 'preVote' | 'vote' | 'fetch' | 'fetchSnapshot' | 'preVoteAnswer' | 'voteAnswer' }>

/** Handles the remaining message types. A leader's messages are accepted even if it is not in this node's voter set yet. */
function receiveOther(at: Step, message: Other): void {
  const { state } = at
  switch (message.type) {
    case 'beginQuorumEpoch':
      // This candidate is still saving its vote, and the previous leader is alive. Remember that leader, so that the local broker can reach
      // the controller however long the disk takes.
      if (message.epoch < state.epoch && message.epoch === state.publicEpoch) state.election.lingeringLeaderId = message.from
      if (message.epoch !== state.epoch) return
      if (message.hasLargeChange === true) expectLargeChange(at)
      // Two nodes claim to lead this epoch, so a voter that was restored from a backup has voted twice. A new epoch deposes both leaders.
      if (state.leaderId !== -1 && state.leaderId !== message.from) enterEpoch(at, state.epoch + 1)
      // This node has already given up on this leader, so it follows again only after a fetch succeeds. Otherwise a leader that can send
      // but not receive would interrupt every election.
      else if (state.leaderId === -1 && state.follower.lastLeaderId === message.from) fetchFromNamedLeader(at, message.from)
      else becomeFollower(at, message.from)
      return
    case 'endQuorumEpoch':
      return void onEndQuorumEpoch(at, message)
    case 'flushReport':
      return void onFlushReport(at, message)
    case 'fetchRefused':
      return void onFetchRefused(at, message)
    case 'fetchAnswer':
      return void onFetchResponse(at, message)
    case 'snapshotChunk':
      return void onSnapshotChunk(at, message)
    default:
      return void unreachable(message)
  }
}

function tick(at: Step): void {
  const { state } = at
  switch (state.role) {
    case 'leader':
      return void onLeaderTick(at)
    case 'follower':
      if (at.now >= state.follower.fetchDeadline) leaderIsSilent(at)
      return
    case 'observer':
      return void onFollowerTick(at)
    default:
      return void onElectionTick(at)
  }
}

function flushed(at: Step, { endOffset, generation }: { readonly endOffset: number; readonly generation: number }): void {
  const { state } = at
  const { log } = state
  // Ignore the flush if it covers nothing new, or if the log was truncated since the write began (which changes `generation`).
  if (generation !== log.generation || endOffset <= log.flushedOffset) return
  assert(endOffset <= log.endOffset, `flushed offset ${endOffset} is above the metadata log end offset ${log.endOffset}`)
  log.flushedOffset = endOffset
  commitFlushed(at)
  reportFlush(at)
}

function lost(at: Step, { nodeId, why }: { readonly nodeId: number; readonly why: 'refused' | 'restarted' }): void {
  const { state } = at
  if (why === 'refused') state.gone.add(nodeId)
  if (state.follower.namedLeaderId === nodeId) state.follower.namedLeaderId = -1
  // Stop counting the lost peer as a follower of this leader: after a restart, the peer may vote for another node at once.
  for (const replica of state.leader.replicas.values()) if (replica.nodeId === nodeId) replica.followedAt = Number.NEGATIVE_INFINITY
  const isLeader = state.leaderId === nodeId && state.role !== 'leader'
  const wasLeader =
    state.leaderId === -1 && state.follower.lastLeaderId === nodeId && !state.preferences.isLeaderGone && state.role !== 'candidate'
  const wasChosen = state.leaderId === -1 && state.votedFor === nodeId && state.role === 'unattached'
  if (isLeader || wasChosen || (wasLeader && state.isVoter)) leaderIsGone(at)
}

/** A new connection to `nodeId` is open. Resends the last message, which may have been lost with the old connection. */
function connected(at: Step, nodeId: number): void {
  const { state, now } = at
  state.gone.delete(nodeId)
  if (state.role === 'leader') {
    if (state.voters.some(voter => voter.nodeId === nodeId)) send(at, nodeId, { type: 'beginQuorumEpoch' })
  } else if (state.role === 'prospective' || (state.role === 'candidate' && state.election.granted.size > 0)) requestVotes(at, nodeId)
  else if (state.leaderId === nodeId) state.follower.nextRequestAt = now
}

function resignIfStalled(at: Step): void {
  watchNextEntry(at.state)
  if (!isMajorityWaiting(at)) return
  backOff(at)
  resign(at)
}

/** Extends the timeouts if this step runs late. The process could not send or receive meanwhile, which is not the fault of its peers. */
function allowForOwnDelay({ state, now }: Step): void {
  const lateMs = now - nextDeadline(state)
  noteLate(state.lateness, { lateMs, limitMs: state.fetchTimeoutMs }, now)
  if (!(lateMs > 0)) return
  const sinceLastStepMs = now - state.lastStepAt
  // Extend the fetch deadline by this process's delay, unless the deadline had passed when the delay began. Otherwise a process that is
  // always late would never time out its leader.
  if (now - lateMs < state.follower.fetchDeadline) state.follower.fetchDeadline += Math.min(lateMs, sinceLastStepMs)
  if (state.leader.watched !== undefined && lateMs > BUSY * state.fetchTimeoutMs) state.leader.watched.pausedMs += sinceLastStepMs
}

/** Restarts all timeouts after a pause of this process. It could not receive messages, so the other nodes may well be alive. */
function restartTimers(at: Step): void {
  const { state, now } = at
  if (state.leaderId !== -1 && state.role !== 'leader') {
    awaitLeader(at)
    state.follower.nextRequestAt = now
  }
  if (state.role === 'leader') state.leader.silenceCountsFrom = now
  state.disk.savingSince = now
  state.disk.writingSince = Math.max(state.disk.writingSince, now)
  state.leader.watched = undefined
  if (Number.isFinite(state.election.dueAt)) state.election.dueAt = now + electionWait(at)
}
