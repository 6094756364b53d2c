// The follower's side of the fetch protocol: the next fetch request to one leader, and the effects of each answer. The counterpart is
// ../leader/follower-session.ts. The functions here do no I/O: fetcher.ts passes them events and performs their effects.
// Facts: KIP-101, KIP-227 (sessions), KIP-279, KIP-595 (divergence in the answer); kafka.server.AbstractFetcherThread,
// ReplicaFetcherThread.
//
// - Where the two logs diverge, the leader says so in its answer. The follower truncates its log there and fetches again, until the logs
//   agree. It never truncates to a high watermark.
// - A leader without records below a high watermark that this follower knows has an old copy, or was elected uncleanly. The follower
//   reports it to the controller, which elects a complete copy if there is one. Otherwise the follower saves a copy of those records before
//   it truncates them.
// - A follower that needs records which have left the leader's disk (KIP-405) does not copy them: it begins at the leader's local start.
//
// Where we differ from Kafka:
// - A second request may be sent while the leader still holds the first, which it then answers at once. So a new partition never waits for
//   the others. At most two requests are under way, and their answers are processed in order.
// - A follower reports its durable offset in a message of its own, the promise (docs/internals/ARCHITECTURE.md, rule 1), not with its
//   fetches.
import type { EpochEntry } from '../../log/state/epochs.ts'
import type { LocalStart } from '../../log/tiers.ts'
import { type Fetch, nextSessionEpoch } from '../../protocol/api/01-fetch.ts'
import {
  errorName,
  FENCED_LEADER_EPOCH,
  FETCH_SESSION_ID_NOT_FOUND,
  INVALID_FETCH_SESSION_EPOCH,
  KAFKA_STORAGE_ERROR,
  NONE,
  NOT_LEADER_OR_FOLLOWER,
  OFFSET_MOVED_TO_TIERED_STORAGE,
  OFFSET_OUT_OF_RANGE,
} from '../../protocol/errors.ts'
import type { ResponseOut } from '../../protocol/schema.ts'
import type { Uuid } from '../../util/uuid.ts'
import { type FollowerSettings, keyOf, type PartitionId } from '../replication-world.ts'

export type FetchResponse = ResponseOut<typeof Fetch>
export type PartitionResponse = FetchResponse['responses'][number]['partitions'][number]

const MAX_IN_FLIGHT = 2
/** How long a partition rests after its disk refused records. */
const STORAGE_BACK_OFF_MS = 1000

/** This broker's copy of a partition, as the rules read it. They change it through effects only. */
export interface FollowedReplica {
  readonly topicId: Uuid
  readonly partition: number
  readonly highWatermark: number
  /** Whether the committed in-sync set holds this broker. */
  readonly isInSync: boolean
  /** For a leader that searches for the longest log. */
  readonly recentEpochs?: readonly EpochEntry[]
  readonly log: {
    readonly logStartOffset: number
    readonly logEndOffset: number
    readonly writtenOffset: number
    readonly ackableOffset: number
    readonly totalWrittenBytes: number
    readonly epochs: { readonly latestEpoch: number; endOffsetFor(epoch: number): { readonly epoch: number; readonly endOffset: number } }
  }
}

/** One partition under one leader epoch. Events about a partition that is no longer followed, or under another epoch, are ignored. */
export interface FollowedPartition {
  readonly key: string
  readonly replica: FollowedReplica
  readonly leaderEpoch: number
  /** Number of the request that added the partition to the present session; undefined: the session does not have it. */
  firstListedIn: number | undefined
  /** Number of the last request that named the partition. Answers to earlier requests begin before `fetchOffset`. */
  lastListedIn: number
  /** The offset in the last request that named the partition; -1: none did. */
  fetchOffset: number
  /** Not fetched for now: its log is being changed, an error needs time, or it catches up faster than it may. */
  isPaused: boolean
  /** The leader lacks records below this copy's high watermark. */
  hasReportedLeader: boolean
  /** The leader has answered a fetch in this epoch without divergence, so the durable offset may be promised. */
  isValidated: boolean
  acknowledgedOffset: number
  leaderHighWatermark: number
  /** Bytes appended since the partition is followed, and the log's count of written bytes at that time. */
  appendedBytes: number
  readonly writtenBefore: number
  unwrittenBytes: number
}

/** All partitions that this broker follows at one leader, and the fetch session they share. */
export interface FollowerState {
  readonly settings: Pick<FollowerSettings, 'fetchWaitMaxMs' | 'fetchBackoffMs'>
  /** Nothing more is fetched while more bytes than this are appended and not written. */
  readonly maxBacklogBytes: number
  readonly partitions: Map<string, FollowedPartition>
  /** To be named in the next request: new to the session, or with another fetch offset than the session knows. */
  readonly changed: Set<FollowedPartition>
  /** To be removed from the session by the next request. */
  forgotten: PartitionId[]
  /** 0: there is no session, and the next request begins one. */
  sessionId: number
  sessionEpoch: number
  requestCount: number
  /** Requests without an answer so far. */
  inFlight: number
  isTurnAwaited: boolean
  /** The leader did not answer, and is not asked for a while. */
  isBackingOff: boolean
  /** An answer is being processed, and the next request waits for its effects. */
  isProcessingResponse: boolean
  backlogBytes: number
  /** Partitions whose last promise is not confirmed by a high watermark of the leader. Promises can be lost, so these are repeated. */
  readonly unconfirmed: Set<FollowedPartition>
  repeatedAtMs: number
  /** Consecutive failures of the leader. */
  failures: number
}

/** A partition as a fetch request names it. */
export interface FetchPosition extends PartitionId {
  readonly leaderEpoch: number
  readonly fetchOffset: number
  readonly lastFetchedEpoch: number
  readonly recentEpochs: readonly EpochEntry[]
  readonly logStartOffset: number
}

export type FollowerEvent =
  | { readonly type: 'followed'; readonly replica: FollowedReplica; readonly leaderEpoch: number }
  | { readonly type: 'unfollowed'; readonly replica: PartitionId }
  /** The metadata log says that the leader is live again. */
  | { readonly type: 'leaderReturned' }
  | { readonly type: 'leaderBackOffEnded' }
  /** All events that came together have been passed in. */
  | { readonly type: 'turnEnded' }
  | { readonly type: 'responded'; readonly request: number; readonly response: FetchResponse }
  /** The effects of the last answer are performed. */
  | { readonly type: 'responseProcessed' }
  /** There was no answer, or it could not be read. */
  | { readonly type: 'lost'; readonly cause: string }
  /** Bytes of the log were written or flushed, or given up because the disk is full. */
  | { readonly type: 'progressed'; readonly replica: PartitionId }
  /** @param waitMs  how long the partition must wait because it catches up faster than it may */
  | {
      readonly type: 'appended'
      readonly partition: FollowedPartition
      readonly response: PartitionResponse
      readonly waitMs: number
      readonly error?: { readonly code: number; readonly message: string } | undefined
    }
  /**
   * The rest or the wait of a partition is over.
   * @param waitMs  0, or how long it must still wait because it catches up faster than it may
   */
  | { readonly type: 'pauseEnded'; readonly partition: FollowedPartition; readonly waitMs: number }
  /** The log was truncated, or begun anew. */
  | { readonly type: 'truncated'; readonly partition: FollowedPartition }
  /** The disk had no space for the copy that must be saved first. */
  | { readonly type: 'truncationRefused'; readonly partition: FollowedPartition; readonly cause: string }
  | { readonly type: 'logStartMoved'; readonly partition: FollowedPartition }
  /** @param start  undefined: the leader gave no answer, or cannot tell */
  | { readonly type: 'localStartReceived'; readonly partition: FollowedPartition; readonly start: LocalStart | undefined }
  /** The controller knows of the old leader. @param isReplaced  another copy leads next */
  | { readonly type: 'reported'; readonly partition: FollowedPartition; readonly endOffset: number; readonly isReplaced: boolean }
  | { readonly type: 'reportFailed'; readonly partition: FollowedPartition; readonly cause: string }

export type FollowerEffect =
  /** `turnEnded` is due when the present events have been passed in. */
  | { readonly type: 'awaitTurn' }
  | {
      readonly type: 'fetch'
      readonly request: number
      readonly sessionId: number
      readonly sessionEpoch: number
      readonly positions: readonly FetchPosition[]
      readonly forgotten: readonly PartitionId[]
    }
  /** The leader is to hear up to where the log is durable (`takePromise`). */
  | { readonly type: 'ack'; readonly partition: FollowedPartition }
  | { readonly type: 'append'; readonly partition: FollowedPartition; readonly response: PartitionResponse }
  | { readonly type: 'followHighWatermark'; readonly partition: FollowedPartition; readonly offset: number }
  | { readonly type: 'moveLogStart'; readonly partition: FollowedPartition; readonly offset: number }
  | { readonly type: 'truncate'; readonly partition: FollowedPartition; readonly offset: number }
  /** As `truncate`, but the records after `offset` are saved first. */
  | { readonly type: 'saveAndTruncate'; readonly partition: FollowedPartition; readonly offset: number }
  /** The log becomes empty, and begins at `offset`. */
  | { readonly type: 'resetLog'; readonly partition: FollowedPartition; readonly offset: number }
  /** `localStartAnswered` is due. */
  | { readonly type: 'requestLocalStart'; readonly partition: FollowedPartition }
  /** The log becomes empty on the disk, and has the leader's remote records. */
  | { readonly type: 'beginAtLocalStart'; readonly partition: FollowedPartition; readonly start: LocalStart }
  /** The controller is to hear that the leader's log ends, or diverges, at `endOffset`, below this copy's high watermark. */
  | { readonly type: 'reportOldLeader'; readonly partition: FollowedPartition; readonly endOffset: number; readonly isFirst: boolean }
  /** @param isExpected  the metadata log has, or will have, another leader epoch */
  | {
      readonly type: 'backOff'
      readonly partition: FollowedPartition
      readonly ms: number
      readonly cause?: string
      readonly isExpected?: boolean
    }
  /** The partition caught up faster than it may. */
  | { readonly type: 'throttle'; readonly partition: FollowedPartition; readonly ms: number }
  | { readonly type: 'lostLeader'; readonly cause: string }
  | { readonly type: 'backOffFromLeader'; readonly ms: number }

/** One call of `step`: the state, the time, and the effects so far. */
interface Step {
  readonly state: FollowerState
  readonly now: number
  readonly effects: FollowerEffect[]
}

export function followLeader(o: Pick<FollowerState, 'settings' | 'maxBacklogBytes'>): FollowerState {
  return {
    ...o,
    partitions: new Map(),
    changed: new Set(),
    forgotten: [],
    sessionId: 0,
    sessionEpoch: 0,
    requestCount: 0,
    inFlight: 0,
    isTurnAwaited: false,
    isBackingOff: false,
    isProcessingResponse: false,
    backlogBytes: 0,
    unconfirmed: new Set(),
    repeatedAtMs: 0,
    failures: 0,
  }
}

export function step(state: FollowerState, event: FollowerEvent, now: number): readonly FollowerEffect[] {
  const at: Step = { state, now, effects: [] }
  if ('partition' in event && state.partitions.get(event.partition.key) !== event.partition) return at.effects
  switch (event.type) {
    case 'followed':
      follow(at, event.replica, event.leaderEpoch)
      break
    case 'unfollowed':
      if (remove(state, keyOf(event.replica))) fetchSoon(at)
      break
    case 'leaderReturned':
      if (state.isBackingOff) fetchSoon(at)
      state.isBackingOff = false
      break
    case 'leaderBackOffEnded':
      state.isBackingOff = false
      maybeFetch(at)
      break
    case 'turnEnded':
      state.isTurnAwaited = false
      maybeFetch(at)
      break
    case 'responded':
      state.inFlight--
      takeResponse(at, event.request, event.response)
      break
    case 'responseProcessed':
      if (state.isProcessingResponse) endResponse(at)
      break
    case 'lost':
      state.inFlight--
      loseSession(at, { cause: event.cause })
      break
    case 'progressed':
      noteProgress(at, state.partitions.get(keyOf(event.replica)))
      break
    case 'appended':
      noteAppend(at, event)
      break
    case 'pauseEnded':
      if (event.waitMs === 0) resume(at, event.partition)
      else at.effects.push({ type: 'throttle', partition: event.partition, ms: event.waitMs })
      break
    case 'truncated':
      countUnwritten(state, event.partition)
      resume(at, event.partition)
      break
    case 'truncationRefused':
      backOff(at, event.partition, { ms: STORAGE_BACK_OFF_MS, cause: event.cause })
      break
    case 'logStartMoved':
      listAgain(at, event.partition)
      break
    case 'localStartReceived':
      takeLocalStart(at, event.partition, event.start)
      break
    case 'reported':
      // If another copy leads next, the metadata log will say so. Until then this leader is asked again.
      if (event.isReplaced) backOff(at, event.partition, { ms: state.settings.fetchBackoffMs })
      else at.effects.push({ type: 'saveAndTruncate', partition: event.partition, offset: event.endOffset })
      break
    case 'reportFailed':
      backOff(at, event.partition, { ms: state.settings.fetchBackoffMs, cause: event.cause, isExpected: true })
      break
  }
  return at.effects
}

/** @returns the promise to send now; undefined: nothing may be promised */
export function takeAck(state: FollowerState, replica: PartitionId): { leaderEpoch: number; ackableOffset: number } | undefined {
  const partition = state.partitions.get(keyOf(replica))
  if (partition === undefined || !partition.isValidated) return undefined
  const { ackableOffset } = partition.replica.log
  partition.acknowledgedOffset = ackableOffset
  state.unconfirmed.add(partition)
  return { leaderEpoch: partition.leaderEpoch, ackableOffset }
}

// ------------------------------------------------------------------------------------------------------------------------------ partitions

function follow(at: Step, replica: FollowedReplica, leaderEpoch: number): void {
  const { state } = at
  const key = keyOf(replica)
  remove(state, key)
  const partition: FollowedPartition = {
    key,
    replica,
    leaderEpoch,
    firstListedIn: undefined,
    lastListedIn: 0,
    fetchOffset: -1,
    isPaused: false,
    hasReportedLeader: false,
    isValidated: false,
    acknowledgedOffset: -1,
    leaderHighWatermark: -1,
    appendedBytes: 0,
    writtenBefore: replica.log.totalWrittenBytes,
    unwrittenBytes: 0,
  }
  state.partitions.set(key, partition)
  state.changed.add(partition)
  fetchSoon(at)
}

function remove(state: FollowerState, key: string): boolean {
  const partition = state.partitions.get(key)
  if (partition === undefined) return false
  state.partitions.delete(key)
  state.changed.delete(partition)
  state.unconfirmed.delete(partition)
  state.backlogBytes -= partition.unwrittenBytes
  if (partition.firstListedIn !== undefined) forget(state, partition)
  return true
}

function forget(state: FollowerState, { replica: { topicId, partition } }: FollowedPartition): void {
  state.forgotten.push({ topicId, partition })
}

function noteProgress(at: Step, partition: FollowedPartition | undefined): void {
  if (partition === undefined) return
  const { state } = at
  const { log } = partition.replica
  const wasFull = state.backlogBytes > state.maxBacklogBytes
  countUnwritten(state, partition)
  if (wasFull && state.backlogBytes <= state.maxBacklogBytes) fetchSoon(at)
  // The disk is full, and the log gave up records that were appended and not written.
  if (!partition.isPaused && partition.fetchOffset > log.logEndOffset) listAgain(at, partition)
  if (partition.isValidated && log.ackableOffset > partition.acknowledgedOffset) at.effects.push({ type: 'ack', partition })
}

function countUnwritten(state: FollowerState, partition: FollowedPartition): void {
  const { log } = partition.replica
  const written = log.totalWrittenBytes - partition.writtenBefore
  // Bytes that a full disk refused were given up, and will never count as written.
  if (log.writtenOffset >= log.logEndOffset) partition.appendedBytes = written
  const unwritten = Math.max(0, partition.appendedBytes - written)
  state.backlogBytes += unwritten - partition.unwrittenBytes
  partition.unwrittenBytes = unwritten
}

function backOff(at: Step, partition: FollowedPartition, o: { ms: number; cause?: string; isExpected?: boolean }): void {
  partition.isPaused = true
  at.effects.push({ type: 'backOff', partition, ...o })
}

function resume(at: Step, partition: FollowedPartition): void {
  partition.isPaused = false
  listAgain(at, partition)
}

function listAgain(at: Step, partition: FollowedPartition): void {
  at.state.changed.add(partition)
  fetchSoon(at)
}

// -------------------------------------------------------------------------------------------------------------------------------- requests

/** Events that come together lead to one request. */
function fetchSoon({ state, effects }: Step): void {
  if (state.isTurnAwaited) return
  state.isTurnAwaited = true
  effects.push({ type: 'awaitTurn' })
}

/** A second request is sent only if it says something new to the session. */
function maybeFetch(at: Step): void {
  const { state } = at
  if (state.isProcessingResponse || state.isBackingOff || state.backlogBytes > state.maxBacklogBytes) return
  const hasChanges = state.sessionId !== 0 && (state.changed.size > 0 || state.forgotten.length > 0)
  if (state.inFlight === 0 ? state.partitions.size > 0 || hasChanges : hasChanges && state.inFlight < MAX_IN_FLIGHT) fetch(at)
}

function fetch({ state, effects }: Step): void {
  const request = ++state.requestCount
  const { sessionId, sessionEpoch } = state
  const isFirst = sessionEpoch === 0
  const positions: FetchPosition[] = []
  for (const partition of isFirst ? state.partitions.values() : state.changed) {
    if (!partition.isPaused) positions.push(positionOf(partition, request))
  }
  // A partition may be forgotten and named in the same request: the leader forgets first, and then treats it as new.
  const forgotten = isFirst ? [] : state.forgotten
  state.changed.clear()
  state.forgotten = []
  state.sessionEpoch = nextSessionEpoch(sessionEpoch)
  state.inFlight++
  effects.push({ type: 'fetch', request, sessionId, sessionEpoch, positions, forgotten })
}

function positionOf(followed: FollowedPartition, request: number): FetchPosition {
  const { topicId, partition, log } = followed.replica
  followed.firstListedIn ??= request
  followed.lastListedIn = request
  followed.fetchOffset = log.logEndOffset
  return {
    topicId,
    partition,
    leaderEpoch: followed.leaderEpoch,
    fetchOffset: log.logEndOffset,
    lastFetchedEpoch: log.epochs.latestEpoch,
    recentEpochs: followed.leaderHighWatermark < 0 ? (followed.replica.recentEpochs ?? []) : [],
    logStartOffset: log.logStartOffset,
  }
}

// --------------------------------------------------------------------------------------------------------------------------------- answers

function takeResponse(at: Step, request: number, response: FetchResponse): void {
  const { state } = at
  const { errorCode } = response
  if (errorCode !== NONE) {
    // The leader is another process now, or ended the session with its connection. A new session can begin at once.
    const canRetryAtOnce = errorCode === FETCH_SESSION_ID_NOT_FOUND || errorCode === INVALID_FETCH_SESSION_EPOCH
    loseSession(at, { cause: errorName(errorCode), canRetryAtOnce })
    return
  }
  state.failures = 0
  state.sessionId = response.sessionId
  state.isProcessingResponse = true
  for (const { topicId, partitions } of response.responses) {
    for (const result of partitions) {
      const partition = state.partitions.get(keyOf({ topicId, partition: result.partitionIndex }))
      // If the partition was first named in a later request, the answer is about an earlier following of it.
      if (partition?.firstListedIn === undefined || partition.firstListedIn > request || partition.isPaused) continue
      if (partition.lastListedIn > request) takeOutdated(at, partition, result)
      else takePartition(at, partition, result)
    }
  }
}

function takePartition(at: Step, partition: FollowedPartition, response: PartitionResponse): void {
  const { log } = partition.replica
  if (response.errorCode !== NONE) {
    takeError(at, partition, response)
    return
  }
  if (response.divergingEpoch.endOffset >= 0) {
    takeDivergence(at, partition, response.divergingEpoch)
    return
  }
  if (partition.fetchOffset !== log.logEndOffset) {
    takeOutdated(at, partition, response)
    return
  }
  const isFirst = !partition.isValidated
  partition.isValidated = true
  if (response.records !== null && response.records.length > 0) at.effects.push({ type: 'append', partition, response })
  else followOffsets(at, partition, response)
  if (isFirst) at.effects.push({ type: 'ack', partition })
}

function noteAppend(at: Step, { partition, response, waitMs, error }: Extract<FollowerEvent, { type: 'appended' }>): void {
  const { state } = at
  // The epoch of the log's last batch is not covered by its checksum, and a flipped bit made it too high.
  if (error?.code === FENCED_LEADER_EPOCH) truncateLatestEpoch(at, partition)
  else if (error !== undefined)
    backOff(at, partition, {
      ms: error.code === KAFKA_STORAGE_ERROR ? STORAGE_BACK_OFF_MS : state.settings.fetchBackoffMs,
      cause: error.message,
    })
  partition.appendedBytes += response.records!.length
  countUnwritten(state, partition)
  if (!partition.isPaused) continueFetching(at, partition, waitMs)
  followOffsets(at, partition, response)
}

/** A partition that must wait leaves the session meanwhile, so that the leader does not send the same records again. */
function continueFetching({ state, effects }: Step, partition: FollowedPartition, waitMs: number): void {
  if (waitMs === 0) {
    state.changed.add(partition)
    return
  }
  state.changed.delete(partition)
  forget(state, partition)
  partition.firstListedIn = undefined
  partition.isPaused = true
  effects.push({ type: 'throttle', partition, ms: waitMs })
}

/** The log has moved on since this fetch, so its records are not needed. Its offsets are: the leader may not repeat them. */
function takeOutdated(at: Step, partition: FollowedPartition, response: PartitionResponse): void {
  if (response.errorCode === NONE && response.divergingEpoch.endOffset < 0 && partition.isValidated) followOffsets(at, partition, response)
}

function followOffsets({ state, effects }: Step, partition: FollowedPartition, { highWatermark, logStartOffset }: PartitionResponse): void {
  const { log } = partition.replica
  partition.leaderHighWatermark = highWatermark
  if (isConfirmed(partition)) state.unconfirmed.delete(partition)
  effects.push({ type: 'followHighWatermark', partition, offset: highWatermark })
  // The local log cannot begin after the records that it has.
  const offset = Math.min(logStartOffset, log.writtenOffset)
  if (offset > log.logStartOffset) effects.push({ type: 'moveLogStart', partition, offset })
}

function takeError(at: Step, partition: FollowedPartition, { errorCode, logStartOffset }: PartitionResponse): void {
  const { log } = partition.replica
  // The two logs have no offset in common: the leader's begins after the end of this one, or, after an unclean election, it ends before
  // this one begins. In the second case this log is empty.
  const isEmpty = log.logStartOffset === log.logEndOffset
  const isOutside = logStartOffset > log.logEndOffset || (isEmpty && logStartOffset >= 0 && logStartOffset < log.logEndOffset)
  if (errorCode === OFFSET_OUT_OF_RANGE && isOutside) {
    partition.isPaused = true
    at.effects.push({ type: 'resetLog', partition, offset: logStartOffset })
    return
  }
  if (errorCode === OFFSET_MOVED_TO_TIERED_STORAGE) {
    partition.isPaused = true
    at.effects.push({ type: 'requestLocalStart', partition })
    return
  }
  const isExpected = errorCode === NOT_LEADER_OR_FOLLOWER || errorCode === FENCED_LEADER_EPOCH
  backOff(at, partition, { ms: at.state.settings.fetchBackoffMs, cause: errorName(errorCode), isExpected })
}

function takeLocalStart(at: Step, partition: FollowedPartition, start: LocalStart | undefined): void {
  if (start !== undefined && start.localStartOffset > partition.replica.log.logEndOffset)
    at.effects.push({ type: 'beginAtLocalStart', partition, start })
  else backOff(at, partition, { ms: at.state.settings.fetchBackoffMs, cause: 'its local start is not known', isExpected: true })
}

/** The records after the end of `leader.epoch`, in the leader's log or in this one, are not the leader's. */
function takeDivergence(at: Step, partition: FollowedPartition, leader: { readonly epoch: number; readonly endOffset: number }): void {
  const { log, highWatermark } = partition.replica
  const own = log.epochs.endOffsetFor(leader.epoch)
  const offset = Math.min(leader.endOffset, log.logEndOffset, own.endOffset < 0 ? Number.POSITIVE_INFINITY : own.endOffset)
  partition.isPaused = true
  if (offset >= highWatermark) {
    at.effects.push({ type: 'truncate', partition, offset })
    return
  }
  at.effects.push({ type: 'reportOldLeader', partition, endOffset: offset, isFirst: !partition.hasReportedLeader })
  partition.hasReportedLeader = true
}

function truncateLatestEpoch({ effects }: Step, partition: FollowedPartition): void {
  const { log } = partition.replica
  const { endOffset } = log.epochs.endOffsetFor(log.epochs.latestEpoch - 1)
  partition.isPaused = true
  effects.push({ type: 'truncate', partition, offset: endOffset < 0 ? log.logEndOffset : endOffset })
}

function endResponse(at: Step): void {
  at.state.isProcessingResponse = false
  resendAcks(at)
  maybeFetch(at)
}

// ----------------------------------------------------------------------------------------------------------------------- loss and promises

/** The next session names every partition again. It begins after a rest, or at once if `mayHurry` is set and this is the first failure. */
function loseSession(at: Step, { cause, canRetryAtOnce = false }: { cause: string; canRetryAtOnce?: boolean }): void {
  const { state, effects } = at
  state.sessionId = state.sessionEpoch = 0
  state.forgotten = []
  state.changed.clear()
  for (const partition of state.partitions.values()) {
    partition.firstListedIn = undefined
    // Promises may be lost with the connection. They are sent again after the next good fetch.
    partition.isValidated = false
  }
  if (state.inFlight > 0 || state.partitions.size === 0) return
  const isFirst = state.failures++ === 0
  if (isFirst) effects.push({ type: 'lostLeader', cause })
  if (isFirst && canRetryAtOnce) fetchSoon(at)
  else if (!state.isBackingOff) {
    state.isBackingOff = true
    effects.push({ type: 'backOffFromLeader', ms: state.settings.fetchBackoffMs })
  }
}

/** Promises without a sign that they arrived are repeated, at most once in the time that a fetch may wait. */
function resendAcks({ state, now, effects }: Step): void {
  if (state.unconfirmed.size === 0 || now - state.repeatedAtMs < state.settings.fetchWaitMaxMs) return
  state.repeatedAtMs = now
  for (const partition of state.unconfirmed) {
    if (isConfirmed(partition)) state.unconfirmed.delete(partition)
    else effects.push({ type: 'ack', partition })
  }
}

/**
 * Whether the leader's high watermark shows that the promise arrived. While this broker is not in the in-sync set, the high watermark does
 * not depend on its promises and shows nothing.
 */
function isConfirmed({ replica, acknowledgedOffset, leaderHighWatermark }: FollowedPartition): boolean {
  return acknowledgedOffset <= leaderHighWatermark && replica.isInSync
}
