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

/** A hint does not repeat a request that was sent less than this many milliseconds ago. */
const HINT_RETRY_MS = 50
/** Milliseconds until the next request of an observer that knows no leader, or whose snapshot no longer exists. */
const SEARCH_MS = 100

/** Asks the leader for the next entries. Without a leader, an observer asks the next voter who leads. */
export function sendFetch(step: Step): void {
  const { state, now } = step
  const { log } = state
  const { receiving } = state.follower
  const to = state.leaderId === -1 ? nextVoter(state) : state.leaderId
  if (to === undefined) return void (state.follower.nextRequestAt = Number.POSITIVE_INFINITY)
  // A repeated request has high watermark 0, so that the leader answers at once instead of waiting for a change.
  // With another configuration, the leader may hold requests for longer than this node waits.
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

/** For a voter that may not ask for pre-votes. The next voter responds as the leader, or names it. */
export function discoverLeader(step: Step): void {
  const to = nextVoter(step.state)
  if (to !== undefined) fetchFromNamedLeader(step, to)
}

/**
 * A hint is not trusted. It only makes this node send a request to the named leader; only that node's own answer, in its own epoch,
 * makes it the leader. A request is sent if this node knows no leader in this epoch, or only one of an older epoch.
 * The known leader is asked again if the hint names more committed entries than the leader did, because the last request may be lost.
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
  assert(state.role === 'observer', `a ${state.role} looks for another leader`)
  loseLeader(state)
}

export function onFetchResponse(step: Step, response: FetchResponse): void {
  const { state } = step
  const { log } = state
  // This node was looking for the leader and has found it.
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
  if (response.diverging === null) state.history.compared = { epoch: state.epoch, leaderId: state.leaderId, isSame: true }
  if (response.snapshot !== null) startReceiving(state, response.snapshot)
  else if (response.diverging !== null) truncateDiverged(step, response.diverging)
  else {
    appendFetched(step, response)
    learnHighWatermark(step, Math.min(response.highWatermark, log.endOffset))
    state.history.usedOffset = Math.max(state.history.usedOffset, Math.min(response.usedOffset ?? 0, state.highWatermark))
    if (lastEpochOf(log) === state.epoch && response.highWatermark === log.endOffset) forgetOtherHistories(state)
  }
}

/** Empties the log. The node then gets the leader's history from its beginning. */
export function giveUpHistory(step: Step, voters: readonly Voter[]): void {
  const { state } = step
  if (isLeadersHistory(state) !== false) return
  state.acknowledged.clear()
  state.lostOffset = 0
  Object.assign(state.history, { storedOffset: 0, usedOffset: 0, yieldedEpoch: state.epoch, compared: undefined })
  install(step, { snapshot: { endOffset: 0, epoch: 0 }, chunks: [encodeVoters(voters)] })
  state.follower.nextRequestAt = step.now
}

/** A leader of an older release does not compare histories. It shows another one only by asking this node to cut committed entries. */
function inferOtherHistory(state: RaftState, { diverging, highWatermark }: FetchResponse): Omit<OtherHistory, 'nodeId'> | undefined {
  if (diverging === null || endOfCommon(state.log, diverging) >= historyOf(state).committedOffset) return undefined
  return { commonOffset: 0, mustYield: highWatermark > diverging.endOffset || state.acceptsOldCopy, foundBy: 'follower' }
}

/** The node goes on asking, because the leader may resign or change its verdict. */
function meetOtherHistory(step: Step, other: Omit<OtherHistory, 'nodeId'>): void {
  const { state, now, effects } = step
  noteResponse(step)
  state.follower.nextRequestAt = now + SEARCH_MS
  state.history.compared = { epoch: state.epoch, leaderId: state.leaderId, isSame: false }
  effects.push({ type: 'metOtherHistory', nodeId: state.leaderId, ...other })
}

/** The node that was asked does not lead. If it was our leader, this epoch no longer has one. */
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

/** A flush has finished. The leader is informed at once. */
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

/** True if this is the leader's answer to a request that is under way. */
function isExpected(state: RaftState, { from, epoch }: { readonly from: number; readonly epoch: number }): boolean {
  return epoch === state.epoch && from === state.leaderId && state.role !== 'leader' && state.follower.isRequestInFlight
}

function noteResponse(step: Step): void {
  const { state, now } = step
  const limitMs = state.fetchTimeoutMs
  // After half of the fetch timeout a request is repeated, and answered at once.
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

/** Truncates what the leader's log does not have. If an older epoch differs too, the next response says so. */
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
  // A snapshot that is not ahead of us is useless, or was offered for an earlier state of our log.
  // The entries after it are requested again.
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
