// The leader's side of Raft. It tracks the progress of each replica, responds to fetch requests, advances the high watermark, and resigns
// if a majority stops fetching. KIP-595; Raft §5.3, §5.4.2; check-quorum: Raft thesis §6.2.
import { newLateness, noteLate, repeatedDelayMs, stretched } from '../../env/lateness.ts'
import { assert } from '../../util/assert.ts'
import type { Fetch, FetchResponse, FetchSnapshot, FlushReport } from '../messages.ts'
import type { ReplicaProgress } from '../types.ts'
import { forgetOldSets, isCounted, isOnlyVoter, majorityOf, peersOf } from '../voters.ts'
import { acknowledgedByVoters, forgetOtherHistories } from './acknowledged.ts'
import { noteUse, splitWith, withBatches } from './history.ts'
import { appendTo, endOfEpoch, epochAt, lastEpochOf } from './log-index.ts'
import { avoidedLeaderIds } from './preferences.ts'
import { announceEveryMs, progressOf, replicaKey } from './replica-progress.ts'
import { electionWait, emitLeaderChange, endElections, loseLeader, send } from './roles.ts'
import { noteWait } from './stalls.ts'
import { delayOf, type RaftState, type Step } from './state.ts'
import { noteVoters } from './voter-sets.ts'

/** An observer that has not fetched for this long is forgotten. */
const OBSERVER_FORGOTTEN_MS = 300_000

type FetchPosition = Pick<Fetch, 'fetchOffset' | 'lastEpoch'>

export function becomeLeader(step: Step): void {
  const { state, now } = step
  assert(state.votedFor === state.nodeId && state.disk.savedEpoch === state.epoch, `elected in epoch ${state.epoch} without a saved vote`)
  loseLeader(state)
  state.role = 'leader'
  state.leaderId = state.nodeId
  endElections(state)
  state.leader.silenceCountsFrom = now
  state.leader.silences = newLateness()
  state.leader.replicas.clear()
  for (const voter of peersOf(state)) progressOf(state, voter).isVoter = true
  for (const replica of state.leader.replicas.values()) replica.followedAt = now
  // If this node is the only voter, everything on its disk is committed, because no other node could have committed anything.
  if (isOnlyVoter(state)) advanceHighWatermark(step, state.log.flushedOffset)
  else state.leader.announceAt = now + announceEveryMs(state)
  emitLeaderChange(step)
  for (const { nodeId } of peersOf(state)) send(step, nodeId, { type: 'beginQuorumEpoch' })
  appendProposals(step, [[Buffer.alloc(0)]])
}

/**
 * Resigns, and sends EndQuorumEpoch with the preferred successors. This node delays its own next election, so that they go first. Raft
 * thesis §3.10, §6.2; KIP-595.
 * @param firstId  the first successor. Default: the voter with the highest flushed offset, unless it led just before and the others can
 * do without it. In a tie, one that has not led
 */
export function resign(step: Step, firstId = -1): void {
  const { state, now } = step
  if (state.role !== 'leader' || isOnlyVoter(state)) return
  const voters = [...state.leader.replicas.values()].filter(({ isVoter }) => isVoter)
  const silentIds = voters.filter(({ lastFetchAt }) => now - lastFetchAt >= state.fetchTimeoutMs).map(({ nodeId }) => nodeId)
  const hasLed = ({ nodeId }: ReplicaProgress) => Number(state.preferences.formerLeaderIds.includes(nodeId))
  // Two voters whose links stall would otherwise take turns, because each has the other's latest entries.
  const avoidedIds = avoidedLeaderIds(state, silentIds)
  const waits = ({ nodeId }: ReplicaProgress) => Number(avoidedIds.includes(nodeId))
  const successors = voters
    .sort((a, b) => waits(a) - waits(b) || b.flushedOffset - a.flushedOffset || hasLed(a) - hasLed(b) || a.nodeId - b.nodeId)
    .sort((a, b) => Number(b.nodeId === firstId) - Number(a.nodeId === firstId))
    .map(({ nodeId }) => nodeId)
  for (const to of successors) send(step, to, { type: 'endQuorumEpoch', successors })
  state.follower.lastLeaderId = state.nodeId
  loseLeader(state)
  if (state.isVoter) state.election.dueAt = now + state.electionTimeoutMs + electionWait(step)
}

/** Each proposal becomes one batch. */
export function appendProposals(step: Step, proposals: readonly (readonly Uint8Array[])[]): void {
  const { state, effects } = step
  assert(state.role === 'leader', `only the leader may append to the metadata log, but this node is ${state.role}`)
  const { epoch, log, history } = state
  const batches = proposals.map(payloads => {
    const baseOffset = log.endOffset
    const isMarked = epoch > lastEpochOf(log) && history.mark !== 0
    appendTo(log, { baseOffset, epoch, count: payloads.length })
    return { baseOffset, epoch, payloads, ...(isMarked && { mark: history.mark }) }
  })
  history.epochs = withBatches(history.epochs, batches)
  state.leader.appendedAt = step.now
  effects.push({ type: 'append', batches })
  noteVoters(step, batches)
  completeParked(step)
}

export function onFetch(step: Step, fetch: Fetch): void {
  const { state, now } = step
  const { from, fetchOffset, lastEpoch, highWatermark } = fetch
  if (state.role !== 'leader' || fetch.epoch !== state.epoch) return void refuse(step, from)
  const split = fetch.history && splitWith(state, { nodeId: from, directoryId: fetch.directoryId }, fetch.history)
  if (split?.prevails === true) return void resign(step, from)
  if (split !== undefined) return void send(step, from, { ...responseTo(state, fetch), split })
  const replica = senderOf(state, fetch)
  replica.parked = undefined
  const verdict = compare(state, fetch)
  noteSilence(step)
  if (replica.isVoter) noteWait(step, fetch)
  noteFetch(step, replica, fetchOffset)
  // A new fetch proves that the replica still followed this leader when it got the previous response. Two kinds of fetch prove nothing: a
  // retry, which is marked by high watermark 0, and a fetch that may have waited in the socket while this process was paused.
  if (highWatermark > 0 && replica.respondedAt >= state.leader.silenceCountsFrom) replica.followedAt = replica.respondedAt
  if (verdict !== 'agrees') return void send(step, from, { ...responseTo(state, fetch), ...verdict })
  noteFlushed(step, replica, fetch)
  if (fetchOffset < state.log.endOffset || highWatermark < state.highWatermark || replica.respondedAt < state.leader.probedAt) {
    replica.respondedAt = now
    respond(step, from, fetch)
  } else replica.parked = { fetchOffset, lastEpoch, highWatermark, until: now + holdMs(state) }
}

export function onFlushReport(step: Step, report: FlushReport): void {
  const { state, now } = step
  if (state.role !== 'leader' || report.epoch !== state.epoch) return void refuse(step, report.from)
  const replica = senderOf(state, report)
  replica.lastFetchAt = now
  if (replica.isVoter) noteWait(step, report)
  if (compare(state, report) === 'agrees') noteFlushed(step, replica, report)
}

export function onFetchSnapshot(step: Step, request: FetchSnapshot): void {
  const { from, epoch, snapshot, index } = request
  const { state, now, effects } = step
  if (state.role !== 'leader' || epoch !== state.epoch) return void refuse(step, from)
  const replica = senderOf(state, request)
  replica.lastFetchAt = now
  if (replica.isVoter) noteWait(step, request)
  const envelope = { from: state.nodeId, directoryId: state.directoryId, to: from, epoch }
  effects.push({
    type: 'sendChunk',
    response: { type: 'snapshotChunk', ...envelope, snapshot, index, chunkCount: 0, chunk: Buffer.alloc(0) },
  })
}

/** Commits the entries before `offset`. A majority of the voters must have them on disk. */
export function advanceHighWatermark(step: Step, offset: number): void {
  const { state, effects } = step
  if (offset <= state.highWatermark) return
  assert(offset <= state.log.endOffset, `high watermark ${offset} is above the metadata log end offset ${state.log.endOffset}`)
  state.highWatermark = offset
  forgetOtherHistories(state)
  forgetOldSets(state)
  effects.push({ type: 'committed', endOffset: offset })
  completeParked(step)
}

/**
 * Advances the high watermark to the offset that a majority has flushed, but only if that includes an entry of the leader's own epoch (Raft
 * §5.4.2, figure 8).
 *
 * Example: the leader of epoch 4 has offset 5 from epoch 2, and has appended offset 6. A majority that has only offset 5 commits nothing: a
 * voter with another offset 5 from epoch 3 could still be elected, and overwrite it. Once a majority has offset 6, the high watermark moves
 * to 7.
 */
export function commitFlushed(step: Step): void {
  const { state } = step
  if (state.role !== 'leader') return
  const flushed = [...state.leader.replicas.values()].filter(({ isVoter }) => isVoter).map(({ flushedOffset }) => flushedOffset)
  if (isCounted(state)) flushed.push(state.log.flushedOffset)
  const offset = flushed.sort((a, b) => b - a)[majorityOf(state.voters) - 1]!
  if (offset > state.highWatermark && epochAt(state.log, offset - 1) === state.epoch) advanceHighWatermark(step, offset)
}

export function onLeaderTick(step: Step): void {
  const { state, now } = step
  if (now >= silenceEndsAt(state)) return void resign(step)
  // When one parked fetch expires, also complete those that are halfway through their wait. The replicas then fetch at the same time, and
  // an idle leader wakes up less often.
  if (now >= nextParkedUntil(state)) completeParked(step, holdMs(state) / 2)
  for (const replica of state.leader.replicas.values())
    if (!replica.isVoter && replica.lastFetchAt <= now - OBSERVER_FORGOTTEN_MS) state.leader.replicas.delete(replicaKey(replica))
  if (now < announcementDueAt(state)) return
  const every = announceEveryMs(state)
  state.leader.announceAt = now + every
  for (const replica of state.leader.replicas.values())
    if (silentSince(replica) <= now - every) send(step, replica.nodeId, { type: 'beginQuorumEpoch' })
}

/** Time at which BeginQuorumEpoch is resent to voters that do not fetch; Infinity while every voter has a parked fetch. */
export function announcementDueAt(state: RaftState): number {
  let first = Number.POSITIVE_INFINITY
  for (const replica of state.leader.replicas.values()) first = Math.min(first, silentSince(replica))
  return Math.max(state.leader.announceAt, first + announceEveryMs(state))
}

/** Time since which the leader has been waiting for this voter's next fetch; Infinity if its fetch is parked, and for observers. */
function silentSince({ isVoter, parked, lastFetchAt, respondedAt }: ReplicaProgress): number {
  return isVoter && parked === undefined ? Math.max(lastFetchAt, respondedAt) : Number.POSITIVE_INFINITY
}

/** Longest time for which a fetch request waits for new entries. */
function holdMs({ fetchTimeoutMs }: RaftState): number {
  return fetchTimeoutMs / 3
}

/**
 * The check-quorum deadline: the leader resigns at this time unless a majority fetches again. A voter whose round trips are often slow gets
 * the maximum timeout, because a lossy link sometimes stalls for ten times its usual delay. That is safe, because no lease depends on this
 * deadline.
 */
export function silenceEndsAt(state: RaftState): number {
  const ownDelayMs = delayOf(state)
  return timeOfMajority(state, ({ lastFetchAt, lateness }) => {
    const delayMs = repeatedDelayMs(lateness, state.lastStepAt) > 0 ? Number.POSITIVE_INFINITY : ownDelayMs
    return Math.max(lastFetchAt, state.leader.silenceCountsFrom) + stretched(longestSilenceMs(state), { delayMs })
  })
}

/**
 * The latest time at which this node is known to have been the only leader; -Infinity if it does not lead. A leader that is cut off, or
 * was paused, may have been replaced since then without knowing it.
 */
export function majorityFollowedAt(state: RaftState): number {
  return state.role === 'leader' ? timeOfMajority(state, ({ followedAt }) => followedAt) : Number.NEGATIVE_INFINITY
}

/** True if this node leads, and the fetch requests of a majority are overdue. */
export function isMajoritySilent(state: RaftState, now: number): boolean {
  return state.role === 'leader' && now - timeOfMajority(state, voter => Math.min(now, silentSince(voter))) > state.fetchTimeoutMs / 2
}

/**
 * True if this leader's network seems to drop out repeatedly: several times, no fetch request arrived from any node for most of a fetch
 * timeout. Latency alone cannot cause such gaps, because followers retry after half the fetch timeout.
 */
export function isOftenCutOff(state: RaftState, now: number): boolean {
  return (
    state.role === 'leader' &&
    repeatedDelayMs(state.leader.silences, now) > stretched(0.7 * state.fetchTimeoutMs, { delayMs: delayOf(state) })
  )
}

function noteSilence({ state, now }: Step): void {
  let heardAt = state.leader.silenceCountsFrom
  for (const { lastFetchAt } of state.leader.replicas.values()) heardAt = Math.max(heardAt, lastFetchAt)
  noteLate(state.leader.silences, { lateMs: now - heardAt, limitMs: state.fetchTimeoutMs }, now)
}

/** Checks that this node is still the leader: completes all parked fetches, so that followers fetch again at once. Raft thesis §6.4. */
export function probe(step: Step): void {
  if (step.state.role !== 'leader' || isOnlyVoter(step.state)) return
  step.state.leader.probedAt = step.now
  completeParked(step, Number.POSITIVE_INFINITY)
}

function longestSilenceMs({ fetchTimeoutMs }: RaftState): number {
  return 1.5 * fetchTimeoutMs
}

/** The latest time T for which a majority of the voters has `timeOf(voter) >= T`. The leader counts too, if it is a voter. */
function timeOfMajority(state: RaftState, timeOf: (voter: ReplicaProgress) => number): number {
  const needed = majorityOf(state.voters) - (isCounted(state) ? 1 : 0)
  if (needed === 0) return Number.POSITIVE_INFINITY
  const times: number[] = []
  for (const replica of state.leader.replicas.values()) if (replica.isVoter) times.push(timeOf(replica))
  return needed === 1 ? Math.max(...times) : times.sort((a, b) => b - a)[needed - 1]!
}

export function nextParkedUntil({ leader }: RaftState): number {
  let next = Number.POSITIVE_INFINITY
  for (const { parked } of leader.replicas.values()) if (parked !== undefined && parked.until < next) next = parked.until
  return next
}

/** Refuses all parked fetches because this node is no longer the leader. The replicas then look for the new leader. */
export function refuseParked(step: Step): void {
  for (const replica of step.state.leader.replicas.values()) {
    if (replica.parked !== undefined) refuse(step, replica.nodeId)
    replica.parked = undefined
  }
}

function refuse(step: Step, to: number): void {
  send(step, to, { type: 'fetchRefused', leaderId: step.state.leaderId })
}

/** Responds to each parked fetch that has new entries or a new high watermark, or that expires within `soonMs`. */
function completeParked(step: Step, soonMs = 0): void {
  const { state, now } = step
  for (const replica of state.leader.replicas.values()) {
    const { parked } = replica
    if (parked === undefined) continue
    if (parked.fetchOffset >= state.log.endOffset && parked.highWatermark >= state.highWatermark && now < parked.until - soonMs) continue
    replica.parked = undefined
    replica.respondedAt = now
    respond(step, replica.nodeId, parked)
  }
}

/** Sends the entries from the fetch offset on. The caller has checked that the replica's log does not diverge. */
function respond(step: Step, to: number, position: FetchPosition): void {
  const { state, effects } = step
  const body = responseTo(state, position)
  if (position.fetchOffset === state.log.endOffset) return void send(step, to, body)
  const envelope = { from: state.nodeId, directoryId: state.directoryId, to, epoch: state.epoch }
  effects.push({ type: 'sendBatches', response: { ...body, ...envelope } })
}

function responseTo(state: RaftState, { fetchOffset, lastEpoch }: FetchPosition) {
  const { highWatermark } = state
  const acknowledged = acknowledgedByVoters(state)
  const body = { type: 'fetchAnswer', fetchOffset, lastEpoch, highWatermark, diverging: null, snapshot: null, batches: [] } as const
  noteUse(state)
  const { usedOffset } = state.history
  return { ...body, ...(acknowledged.length > 0 && { acknowledged }), ...(usedOffset > 0 && { usedOffset }) }
}

/** Checks a fetch position against the leader's log: it matches, it diverges, or the replica needs a snapshot. KIP-595, KIP-630. */
function compare(
  { log, snapshot }: RaftState,
  { fetchOffset, lastEpoch }: FetchPosition,
): 'agrees' | Pick<FetchResponse, 'diverging' | 'snapshot'> {
  if (fetchOffset === log.startOffset && lastEpoch === log.startEpoch) return 'agrees'
  const end = fetchOffset < log.startOffset ? undefined : endOfEpoch(log, lastEpoch)
  if (end === undefined) {
    assert(snapshot !== undefined, `the metadata log starts at offset ${log.startOffset}, but no snapshot covers the earlier entries`)
    return { diverging: null, snapshot }
  }
  if (end.epoch === lastEpoch && fetchOffset <= end.endOffset) return 'agrees'
  return { diverging: end, snapshot: null }
}

function senderOf(state: RaftState, { from, directoryId }: { readonly from: number; readonly directoryId: string }): ReplicaProgress {
  return progressOf(state, { nodeId: from, directoryId })
}

/**
 * Updates the replica's progress. As in Kafka, a replica that fetches at the log end offset is caught up now. A replica that has reached
 * the log end offset from the time of its previous fetch was caught up at that time.
 */
function noteFetch({ state, now }: Step, replica: ReplicaProgress, fetchOffset: number): void {
  if (fetchOffset >= state.log.endOffset) replica.lastCaughtUpAt = now
  else if (fetchOffset >= replica.endOffsetAtLastFetch) replica.lastCaughtUpAt = replica.lastFetchAt
  noteLate(replica.lateness, { lateMs: now - replica.respondedAt, limitMs: state.fetchTimeoutMs }, now)
  replica.lastFetchAt = now
  replica.endOffset = fetchOffset
  replica.endOffsetAtLastFetch = state.log.endOffset
}

/** The flushed offset only grows: within an epoch, a follower never truncates entries that match the leader's log. */
function noteFlushed(step: Step, replica: ReplicaProgress, o: { readonly fetchOffset: number; readonly flushedOffset: number }): void {
  const flushedOffset = Math.min(o.flushedOffset, o.fetchOffset)
  if (flushedOffset <= replica.flushedOffset) return
  replica.flushedOffset = flushedOffset
  if (replica.isVoter) commitFlushed(step)
}
