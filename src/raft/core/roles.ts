// How a node changes its epoch and its role, and which state it resets then. Raft §5.1, §5.2; KIP-595.
import { stretched } from '../../env/lateness.ts'
import { assert } from '../../util/assert.ts'
import type { RaftMessage } from '../messages.ts'
import { placeAfter } from '../voters.ts'
import { claimOf, isLeadersHistory } from './history.ts'
import { lastEpochOf } from './log-index.ts'
import { delayOf, type RaftState, type Step } from './state.ts'

const NEVER = Number.POSITIVE_INFINITY
/** After losing the leader, voters start their elections this far apart, so that the first can win before the second starts. */
const STAGGER_MS = 50
const STAGGER_JITTER_MS = 10
/** After failed elections, the election timeout grows by at most this factor. */
const MAX_BACK_OFF = 8

export type Body<T extends RaftMessage> = T extends unknown ? Omit<T, 'from' | 'directoryId' | 'to' | 'epoch'> : never

export function send({ state, effects }: Step, to: number, body: Body<RaftMessage>): void {
  const { nodeId: from, directoryId, publicEpoch: epoch } = state
  effects.push({ type: 'send', message: { ...body, from, directoryId, to, epoch } as RaftMessage })
}

/** A random wait between one and two election timeouts. It is longer on a busy machine, unless the leader is known to be gone. */
export function electionWait({ state, random }: Step): number {
  return stretched(state.electionTimeoutMs, { delayMs: state.preferences.isLeaderGone ? 0 : delayOf(state) }) * (1 + random.fraction())
}

/**
 * How long a candidate and its voters wait for the result of an election. It doubles with each failed election. Pre-vote rounds do not back
 * off: they disrupt nothing, and a leader should be elected quickly when a long outage ends.
 */
export function resultWait(step: Step): number {
  return electionWait(step) * Math.min(2 ** Math.max(0, step.state.preferences.epochsWithoutLeader - 1), MAX_BACK_OFF)
}

/** Resets the election state, because this epoch now has a leader. */
export function endElections(state: RaftState): void {
  const { voters, leaderId } = state
  const { formerLeaderIds } = state.preferences
  state.preferences.formerLeaderIds = [...new Set([leaderId, ...formerLeaderIds])].slice(0, voters.length)
  state.preferences.isLeaderGone = false
  state.election.dueAt = NEVER
  state.preferences.epochsWithoutLeader = 0
  state.election.votes.clear()
}

/** Restarts the fetch timeout. */
export function awaitLeader({ state, now }: Step): void {
  state.follower.fetchDeadline = now + stretched(state.fetchTimeoutMs, { delayMs: delayOf(state) })
}

export function emitLeaderChange({ state, effects }: Step): void {
  const { epoch, announced } = state
  const knownId = state.publicEpoch < epoch ? state.election.lingeringLeaderId : state.leaderId
  // Report no leader if its log conflicts with this node's. The broker must not talk to a controller that has different metadata.
  const leaderId = isLeadersHistory(state) === false ? -1 : knownId
  const isLeader = state.role === 'leader'
  if (announced.epoch === epoch && announced.leaderId === leaderId && announced.isLeader === isLeader) return
  state.announced = { epoch, leaderId, isLeader }
  effects.push({ type: 'leaderChanged', epoch, leaderId, isLeader })
}

/** Moves to a higher epoch whose leader is not known yet, and saves `votedFor` as its vote. A running election timer is kept. */
export function enterEpoch(step: Step, epoch: number, votedFor = -1): void {
  const { state, now } = step
  assert(epoch > state.epoch, `new Raft epoch ${epoch} is not above the current epoch ${state.epoch}`)
  const hadLeader = state.leaderId !== -1
  state.epoch = epoch
  state.votedFor = votedFor
  state.follower.lastLeaderId = -1
  state.follower.namedLeaderId = -1
  state.election.lingeringLeaderId = -1
  state.disk.heldResponses = []
  state.election.votes.clear()
  state.preferences.epochsWithoutLeader++
  state.preferences.endedRoundFor.clear()
  loseLeader(state)
  saveVote(step)
  if (hadLeader && state.isVoter) state.election.dueAt = now + electionWait(step)
}

/** The node no longer leads or follows, but stays in the same epoch. */
export function loseLeader(state: RaftState): void {
  if (state.leaderId !== -1) {
    state.preferences.leaderLostAt = state.lastStepAt
    state.preferences.prefersOthersUntil = state.lastStepAt + state.fetchTimeoutMs
  }
  state.role = state.isVoter ? 'unattached' : 'observer'
  state.leaderId = -1
  state.follower.isRequestInFlight = false
  state.follower.wasRepeatedOnHint = false
  state.follower.hasFetched = false
  state.follower.receiving = undefined
  state.follower.fetchDeadline = NEVER
  state.follower.nextRequestAt = state.isVoter ? NEVER : state.lastStepAt
  state.leader.announceAt = NEVER
  state.leader.watched = undefined
  state.election.resendAt = NEVER
  state.election.granted.clear()
  state.election.refused.clear()
}

/** Starts to follow `leaderId` in the current epoch. The first fetch request is sent at the end of this step. */
export function becomeFollower(step: Step, leaderId: number): void {
  const { state, now } = step
  if (state.leaderId === leaderId) return
  assert(state.leaderId === -1 && leaderId !== state.nodeId, `Raft epoch ${state.epoch} has two leaders: ${state.leaderId} and ${leaderId}`)
  assert(state.role !== 'leader', `node ${state.nodeId} leads Raft epoch ${state.epoch}, so it cannot follow node ${leaderId}`)
  loseLeader(state)
  state.role = state.isVoter ? 'follower' : 'observer'
  state.leaderId = state.follower.lastLeaderId = leaderId
  state.preferences.endedRoundFor.clear()
  state.follower.namedLeaderId = -1
  endElections(state)
  awaitLeader(step)
  state.follower.nextRequestAt = now
}

/**
 * Node `from` says that `leaderId` leads this epoch. Normally this node follows that leader, and returns true.
 * If it believes that leader to be gone, it only sends it a fetch request to check. It cannot wait for BeginQuorumEpoch instead, because it
 * may have been removed from the voters without knowing.
 */
export function learnOfLeader(step: Step, leaderId: number, from: number): boolean {
  const { state } = step
  if (leaderId === -1 || leaderId === state.nodeId || state.leaderId !== -1) return false
  const isLost = state.gone.has(leaderId) || (state.preferences.isLeaderGone && state.follower.lastLeaderId === leaderId)
  if (isLost && from !== leaderId) {
    fetchFromNamedLeader(step, leaderId)
    return false
  }
  becomeFollower(step, leaderId)
  return true
}

/** Checks whether `leaderId` is the leader, with a fetch request whose high watermark of 0 asks for an immediate response. */
export function fetchFromNamedLeader(step: Step, leaderId: number): void {
  const { state } = step
  state.follower.namedLeaderId = leaderId
  const { endOffset: fetchOffset, flushedOffset } = state.log
  send(step, leaderId, {
    type: 'fetch',
    fetchOffset,
    lastEpoch: lastEpochOf(state.log),
    flushedOffset,
    highWatermark: 0,
    history: claimOf(state),
  })
}

/** Called when the leader has exited or resigned. Schedules an election, and shortens the back-off after failed election rounds. */
export function leaderIsGone(step: Step, place?: number): void {
  step.state.preferences.isLeaderGone = step.state.isVoter
  leaderIsSilent(step, place)
}

/**
 * Forgets the leader, and schedules an election after a delay that depends on this voter's `place` in line. Without the delay all voters
 * would start together, because their fetch timeouts expire at the same time.
 */
export function leaderIsSilent(step: Step, place = placeAfter(step.state, step.state.follower.lastLeaderId)): void {
  const { state, now, random } = step
  loseLeader(state)
  if (state.isVoter) state.election.dueAt = now + place * STAGGER_MS + random.fraction() * STAGGER_JITTER_MS
}

/** If one step saves several votes, only the last one matters. */
export function saveVote({ state, now, effects }: Step): void {
  state.disk.savingSince = now
  if (effects.at(-1)?.type === 'saveVote') effects.pop()
  effects.push({ type: 'saveVote', epoch: state.epoch, votedFor: state.votedFor })
}
