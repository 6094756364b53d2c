// The rules for followers and observers. They fetch from their leader, append its entries, truncate entries that the leader does not have,
// and load a snapshot if they are too far behind. KIP-595, KIP-630.
import { noteLate } from '../../env/lateness.ts'
import { assert } from '../../util/assert.ts'
import type { FetchRefused, FetchResponse, SnapshotChunk, SnapshotId } from '../messages.ts'
import type { OtherHistory, RaftEvent, Voter } from '../types.ts'
import { encodeVoters } from '../voter-entry.ts'
import { forgetOldSets } from '../voters.ts'
import { forgetOtherHistories, noteAcknowledged } from './acknowledged.ts'
import { claimOf, epochsBefore, epochsOfSnapshot, historyOf, isLeadersHistory, withBatches } from './history.ts'
import { appendTo, endOfEpoch, type LogIndex, lastEpochOf, restartAt, truncateTo } from './log-index.ts'
import { awaitLeader, becomeFollower, fetchFromNamedLeader, leaderIsGone, learnOfLeader, loseLeader, send } from './roles.ts'
import type { FollowerState, RaftState, Step } from './state.ts'
import { forgetVotersFrom, noteVoters, restartVoters } from './voter-sets.ts'

/** A gossip hint does not trigger a retry of a request that is younger than this. */
const HINT_RETRY_MS = 50
/** Delay before the next fetch request if no leader is known, the requested snapshot is gone, or this log conflicts with the leader's. */
const SEARCH_MS = 100

/** Requests the next entries or snapshot chunk from the leader. An observer without a leader tries the voters in turn. */
export function sendFetch(step: Step): void {
  const { state, now } = step
  const { log } = state
  const { receiving } = state.follower
  const to = state.leaderId === -1 ? nextVoter(state) : state.leaderId
  if (to === undefined) return void (state.follower.nextRequestAt = Number.POSITIVE_INFINITY)
  // A retry claims high watermark 0. The leader then has a newer high watermark to report, and responds at once. Otherwise a leader that is
  // configured with a longer fetch timeout than this node could park every request until this node times out.
  const highWatermark = state.follower.isRequestInFlight ? 0 : state.highWatermark
  state.follower.isRequestInFlight = true
  state.follower.nextRequestAt = now + (state.leaderId === -1 ? SEARCH_MS : state.fetchTimeoutMs / 2)
  if (receiving !== undefined) {
    send(step, to, { type: 'fetchSnapshot', snapshot: receiving.snapshot, index: receiving.chunks.length })
  } else {
    const { endOffset: fetchOffset, flushedOffset } = log
    send(step, to, { type: 'fetch', fetchOffset, lastEpoch: lastEpochOf(log), flushedOffset, highWatermark, history: claimOf(state) })
  }
}

/** Looks for the leader without starting an election: sends a fetch to the next voter, which responds as leader or names the leader. */
export function discoverLeader(step: Step): void {
  const to = nextVoter(step.state)
  if (to !== undefined) fetchFromNamedLeader(step, to)
}

/**
 * Handles a gossip hint about the leader. Hints are not trusted, and only trigger a fetch request:
 * - If this node knows no leader for the hinted epoch, it fetches from the hinted node, and follows it only if it responds as leader.
 * - If the hint shows that the known leader has moved ahead, this node resends its fetch request, which may have been lost.
 */
export function onHint(step: Step, { epoch, leaderId, committedOffset }: RaftEvent & { readonly type: 'hinted' }): void {
  const { state, now } = step
  if (state.role === 'leader' || leaderId === state.nodeId) return
  if (epoch < state.epoch) return
  if (leaderId !== state.leaderId) {
    if (epoch === state.epoch && state.leaderId !== -1) return
    fetchFromNamedLeader(step, leaderId)
  } else if (epoch > state.epoch || committedOffset > state.highWatermark) {
    const requestedAt = state.follower.nextRequestAt - state.fetchTimeoutMs / 2
    if (state.follower.wasRepeatedOnHint || now < requestedAt + HINT_RETRY_MS) return
    state.follower.wasRepeatedOnHint = true
    state.follower.nextRequestAt = now
  }
}

export function onFollowerTick(step: Step): void {
  const { state, now } = step
  if (now < state.follower.fetchDeadline) return
  assert(state.role === 'observer', `expected the Raft role observer, but this node is ${state.role}`)
  loseLeader(state)
}

export function onFetchResponse(step: Step, response: FetchResponse): void {
  const { state } = step
  const { log } = state
  // Only a leader sends fetch responses. So if this node was searching for the leader, it now follows the sender.
  const wasSought = state.role === 'observer' || state.follower.namedLeaderId === response.from
  if (wasSought && state.role !== 'leader' && state.leaderId === -1 && response.epoch === state.epoch)
    return void becomeFollower(step, response.from)
  if (!isExpected(state, response)) return
  const isCurrent = response.fetchOffset === log.endOffset && response.lastEpoch === lastEpochOf(log)
  const other =
    response.split === undefined ? isCurrent && inferOtherHistory(state, response) : { ...response.split, foundBy: 'leader' as const }
  if (other) return void (isCurrent && meetOtherHistory(step, other))
  for (const entry of response.acknowledged ?? []) noteAcknowledged(state, entry)
  if (!isCurrent) return
  noteResponse(step)
  if (response.diverging === null) state.history.compared = { epoch: state.epoch, leaderId: state.leaderId, result: 'same' }
  if (response.snapshot !== null) startReceiving(state, response.snapshot)
  else if (response.diverging !== null) truncateDiverged(step, response.diverging)
  else {
    appendFetched(step, response)
    learnHighWatermark(step, Math.min(response.highWatermark, log.endOffset))
    state.history.usedOffset = Math.max(state.history.usedOffset, Math.min(response.usedOffset ?? 0, state.highWatermark))
    if (lastEpochOf(log) === state.epoch && response.highWatermark === log.endOffset) forgetOtherHistories(state)
  }
}

/** Discards this node's log because it conflicts with the leader's. The node then fetches the leader's log from the beginning. */
export function giveUpHistory(step: Step, voters: readonly Voter[]): void {
  const { state } = step
  // The leader may have changed since the demand, and its successor may not have decided yet.
  if (isLeadersHistory(state) !== false || state.history.compared!.result !== 'must yield') return
  state.acknowledged.clear()
  state.lostOffset = 0
  Object.assign(state.history, { storedOffset: 0, usedOffset: 0, yieldedEpoch: state.epoch, compared: undefined })
  install(step, { snapshot: { endOffset: 0, epoch: 0 }, chunks: [encodeVoters(voters)] })
  state.follower.nextRequestAt = step.now
}

/**
 * Detects a conflicting history when the leader runs an older release, which does not check for one. The only sign is a response that would
 * make this node truncate committed entries.
 */
function inferOtherHistory(state: RaftState, { diverging, highWatermark }: FetchResponse): Omit<OtherHistory, 'nodeId'> | undefined {
  if (diverging === null || endOfCommon(state.log, diverging) >= historyOf(state).committedOffset) return undefined
  return { commonOffset: 0, mustYield: highWatermark > diverging.endOffset || state.acceptsOldCopy, foundBy: 'follower' }
}

/**
 * Reports that the leader's log conflicts with this node's. Fetching continues, because the leader may still resign, or tell this node to
 * discard its log.
 */
function meetOtherHistory(step: Step, other: Omit<OtherHistory, 'nodeId'>): void {
  const { state, now, effects } = step
  noteResponse(step)
  state.follower.nextRequestAt = now + SEARCH_MS
  state.history.compared = { epoch: state.epoch, leaderId: state.leaderId, result: other.mustYield ? 'must yield' : 'conflict' }
  effects.push({ type: 'metOtherHistory', nodeId: state.leaderId, ...other })
}

/** The fetch request went to a node that is not the leader. If this node was following it, that leader has stepped down. */
export function onFetchRefused(step: Step, { from, epoch, leaderId }: FetchRefused): void {
  const { state, now } = step
  if (epoch !== state.epoch) return
  if (state.leaderId === from && leaderId !== from) leaderIsGone(step)
  else if (learnOfLeader(step, leaderId, from)) return
  else if (state.leaderId !== -1) return
  if (state.role === 'observer') state.follower.nextRequestAt = now + SEARCH_MS
}

export function onSnapshotChunk(step: Step, { from, epoch, snapshot, index, chunkCount, chunk }: SnapshotChunk): void {
  const { state, now } = step
  const { receiving } = state.follower
  if (!isExpected(state, { from, epoch }) || receiving === undefined) return
  if (!isSame(receiving.snapshot, snapshot) || index !== receiving.chunks.length) return
  noteResponse(step)
  if (chunkCount === 0) {
    state.follower.receiving = undefined
    state.follower.nextRequestAt = now + SEARCH_MS
    return
  }
  receiving.chunks.push(chunk)
  if (receiving.chunks.length < chunkCount) return
  state.follower.receiving = undefined
  if (snapshot.endOffset > state.highWatermark) install(step, receiving)
}

/** Sends the new flushed offset to the leader at once, without waiting for the next fetch request. */
export function reportFlush(step: Step): void {
  const { state } = step
  const { endOffset: fetchOffset, flushedOffset } = state.log
  if (state.role !== 'follower' || !state.follower.hasFetched || !state.follower.isRequestInFlight || isLeadersHistory(state) === false)
    return
  send(step, state.leaderId, { type: 'flushReport', fetchOffset, lastEpoch: lastEpochOf(state.log), flushedOffset })
}

function nextVoter(state: RaftState): number | undefined {
  const others = state.voters.filter(({ nodeId }) => nodeId !== state.nodeId)
  return others.length === 0 ? undefined : others[state.follower.nextVoter++ % others.length]!.nodeId
}

/** True if the message comes from the current leader, and a request to it is in flight. */
function isExpected(state: RaftState, { from, epoch }: { readonly from: number; readonly epoch: number }): boolean {
  return epoch === state.epoch && from === state.leaderId && state.role !== 'leader' && state.follower.isRequestInFlight
}

function noteResponse(step: Step): void {
  const { state, now } = step
  const limitMs = state.fetchTimeoutMs
  // A healthy leader responds within half the fetch timeout. So only the time beyond that half counts as a delay.
  if (state.follower.hasFetched) noteLate(state.lateness, { lateMs: now - state.follower.lastResponseAt - limitMs / 2, limitMs }, now)
  state.follower.lastResponseAt = now
  state.follower.hasFetched = true
  state.follower.isRequestInFlight = false
  state.follower.wasRepeatedOnHint = false
  awaitLeader(step)
  state.follower.nextRequestAt = now
}

/** Appends the batches only if they continue exactly where the log ends. */
function appendFetched(step: Step, { batches, epoch }: FetchResponse): void {
  const { state, effects } = step
  if (batches.length === 0 || !continuesLog(state.log, batches, epoch)) return
  for (const batch of batches) appendTo(state.log, { ...batch, count: batch.payloads.length })
  state.history.epochs = withBatches(state.history.epochs, batches)
  effects.push({ type: 'append', batches })
  noteVoters(step, batches)
}

function continuesLog(log: LogIndex, batches: FetchResponse['batches'], leaderEpoch: number): boolean {
  let [offset, epoch] = [log.endOffset, lastEpochOf(log)]
  for (const batch of batches) {
    if (batch.baseOffset !== offset || batch.epoch < epoch || batch.epoch > leaderEpoch || batch.payloads.length === 0) return false
    offset += batch.payloads.length
    epoch = batch.epoch
  }
  return true
}

/**
 * Truncates the entries that the leader does not have. This can take several fetches, one for each diverging epoch.
 *
 * Example: this log has epoch 1 at offsets 0 to 4, and epoch 3 at 5 to 7. The leader has no epoch 3, and responds that its epoch 2 ends at
 * 6. This log has no epoch 2, so it is truncated to 5, the end of epoch 1. If the leader's epoch 1 ends at 4, the next response truncates
 * it to 4.
 */
function truncateDiverged(step: Step, diverging: NonNullable<FetchResponse['diverging']>): void {
  const { state, effects } = step
  const { log } = state
  const endOffset = endOfCommon(log, diverging)
  truncateTo(log, endOffset)
  state.history.epochs = epochsBefore(state, endOffset)
  effects.push({ type: 'truncate', endOffset, generation: log.generation })
  forgetVotersFrom(step, endOffset)
}

function endOfCommon(log: LogIndex, diverging: NonNullable<FetchResponse['diverging']>): number {
  const own = endOfEpoch(log, diverging.epoch) ?? { epoch: log.startEpoch, endOffset: log.startOffset }
  return own.epoch === diverging.epoch ? Math.min(own.endOffset, diverging.endOffset) : own.endOffset
}

function startReceiving(state: RaftState, snapshot: SnapshotId): void {
  // Ignore a snapshot that ends at or below the high watermark: it has nothing new. The next request is then a normal fetch.
  if (snapshot.endOffset > state.highWatermark) state.follower.receiving = { snapshot, chunks: [] }
}

function install(step: Step, { snapshot, chunks }: NonNullable<FollowerState['receiving']>): void {
  const { state, effects } = step
  const { log } = state
  restartAt(log, snapshot.endOffset, snapshot.epoch)
  state.history.epochs = epochsOfSnapshot(snapshot, chunks[0])
  state.snapshot = snapshot
  state.highWatermark = snapshot.endOffset
  effects.push({ type: 'installSnapshot', snapshot, chunks, generation: log.generation })
  restartVoters(step, chunks[0])
}

function learnHighWatermark({ state, effects }: Step, offset: number): void {
  if (offset <= state.highWatermark) return
  state.highWatermark = offset
  forgetOldSets(state)
  effects.push({ type: 'committed', endOffset: offset })
}

function isSame(a: SnapshotId, b: SnapshotId): boolean {
  return a.endOffset === b.endOffset && a.epoch === b.epoch
}
