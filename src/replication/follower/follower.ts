// The follower's side of the fetch protocol: builds the fetch requests to one leader, and decides what to do with each response. The
// counterpart is ../leader/follower-session.ts. There is no I/O here: fetcher.ts delivers the events and performs the effects.
// Sources: KIP-101, KIP-227 (sessions), KIP-279, KIP-595 (diverging epoch); kafka.server.AbstractFetcherThread, ReplicaFetcherThread.
//
// - If the logs diverge, the response says where. The follower truncates its log there and fetches again, until the logs match. It never
//   truncates to a high watermark.
// - If the leader lacks records below the follower's high watermark, it was restored from a backup or elected uncleanly. The follower
//   reports that to the controller, which elects a complete replica if it can. Otherwise the follower saves those records to a separate
//   file, and truncates.
// - If the leader's compaction has removed a tombstone or marker that the follower lacks, the follower copies the log anew (renewal.ts).
// - A follower does not fetch records that are only in tiered storage (KIP-405). It starts at the leader's local log start offset.
//
// Differences from Kafka:
// - A second request may be sent while the first is parked at the leader, which then completes the first at once. So a newly added
//   partition does not wait. At most two requests are in flight, and their responses are processed in order.
// - A fetch does not acknowledge records. The follower reports its durable offset in a separate *ack* message (acks.ts).
import type { Removals } from '../../log/state/state.ts'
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
import { type LogReport, NO_REPORT } from '../leader/best-log.ts'
import { type FollowerSettings, keyOf, type PartitionId } from '../replication-world.ts'
import { mustRenew } from './renewal.ts'

export type FetchResponse = ResponseOut<typeof Fetch>
export type PartitionResponse = FetchResponse['responses'][number]['partitions'][number]

const MAX_IN_FLIGHT = 2
/** Back-off for a partition after the local disk has refused its records. */
const STORAGE_BACK_OFF_MS = 1000

/** A read-only view of this broker's replica. The functions here change the replica only through effects. */
export interface FollowedReplica {
  readonly topicId: Uuid
  readonly partition: number
  readonly highWatermark: number
  /** True if this broker is in the committed ISR. */
  readonly isInSync: boolean
  /** A new leader may compare it with its own log. */
  readonly logReport?: LogReport
  readonly log: {
    readonly logStartOffset: number
    readonly logEndOffset: number
    readonly writtenOffset: number
    readonly ackableOffset: number
    readonly reachedEpoch: number
    readonly totalWrittenBytes: number
    readonly removals: Removals
    readonly epochs: { readonly latestEpoch: number; endOffsetFor(epoch: number): { readonly epoch: number; readonly endOffset: number } }
  }
}

/** The fetch state of one partition in one leader epoch. A new epoch gets a new object, and events for the old object are ignored. */
export interface FollowedPartition {
  readonly key: string
  readonly replica: FollowedReplica
  readonly leaderEpoch: number
  /** Sequence number of the request that added the partition to the fetch session; undefined if it is not in the session. */
  firstListedIn: number | undefined
  /** Sequence number of the last request that listed the partition. Responses to earlier requests are for an outdated fetch offset. */
  lastListedIn: number
  /** The fetch offset that was last sent to the leader; -1 if none was sent. */
  fetchOffset: number
  /** True while the partition is not fetched: during a truncation, a back-off after an error, or throttling. */
  isPaused: boolean
  /** True once the leader was found to lack records below this replica's high watermark. */
  hasReportedLeader: boolean
  /** True once a fetch response in this epoch has shown that the logs do not diverge. Only then may the follower acknowledge offsets. */
  isValidated: boolean
  /** The leader's count of removals when the log was emptied to be copied anew in this epoch (renewal.ts); undefined if it was not. */
  renewedAt: number | undefined
  acknowledgedOffset: number
  leaderHighWatermark: number
  /** The offset at which the leader's epoch began; 0 if the leader has not sent it, because this log was beyond it. */
  epochStartOffset: number
  /** Bytes appended to the log since this broker began to follow in this epoch. `writtenBefore` is `log.totalWrittenBytes` at that time. */
  appendedBytes: number
  readonly writtenBefore: number
  unwrittenBytes: number
}

/** All partitions that this broker follows at one leader, and the fetch session they share. */
export interface FollowerState {
  readonly settings: Pick<FollowerSettings, 'fetchWaitMaxMs' | 'fetchBackoffMs'>
  /** Fetching pauses while more than this many fetched bytes are waiting to be written to disk. */
  readonly maxBacklogBytes: number
  readonly partitions: Map<string, FollowedPartition>
  /** The partitions that the next incremental fetch must list: they are new to the session, or their fetch offset has changed. */
  readonly changed: Set<FollowedPartition>
  /** The partitions that the next request removes from the fetch session. */
  forgotten: PartitionId[]
  /** The id of the fetch session; 0 if there is none, so that the next request starts one. */
  sessionId: number
  sessionEpoch: number
  requestCount: number
  /** Number of fetch requests that await their response. */
  inFlight: number
  isTurnAwaited: boolean
  /** True during the back-off after a failed fetch request. */
  isBackingOff: boolean
  /** True while a response is being processed. The next request waits until its records are appended. */
  isProcessingResponse: boolean
  backlogBytes: number
  /** Partitions whose high watermark has not reached the offset that this follower acknowledged. The ack may be lost, so it is resent. */
  readonly unconfirmed: Set<FollowedPartition>
  repeatedAtMs: number
  /** Number of consecutive failed fetches from this leader. */
  failures: number
}

/** One partition's entry in a fetch request. */
export interface FetchPosition extends PartitionId, LogReport {
  readonly leaderEpoch: number
  readonly lastFetchedEpoch: number
  readonly logStartOffset: number
}

export type FollowerEvent =
  | { readonly type: 'followed'; readonly replica: FollowedReplica; readonly leaderEpoch: number }
  | { readonly type: 'unfollowed'; readonly replica: PartitionId }
  /** The metadata log says that the leader is live again. */
  | { readonly type: 'leaderReturned' }
  | { readonly type: 'leaderBackOffEnded' }
  /** The turn of the event loop has ended, so all changes from that turn can go into one request. */
  | { readonly type: 'turnEnded' }
  | { readonly type: 'responded'; readonly request: number; readonly response: FetchResponse }
  /** All effects of the last response have been performed. */
  | { readonly type: 'responseProcessed' }
  /** A fetch request failed: there was no response, or it could not be decoded. */
  | { readonly type: 'lost'; readonly cause: string }
  /** The log has written or flushed records, or has dropped unwritten records because the disk is full. */
  | { readonly type: 'progressed'; readonly replica: PartitionId }
  /** The `append` effect has finished. `waitMs` is the throttle time before the partition's next fetch. */
  | {
      readonly type: 'appended'
      readonly partition: FollowedPartition
      readonly response: PartitionResponse
      readonly waitMs: number
      readonly error?: { readonly code: number; readonly message: string } | undefined
    }
  /** The partition's back-off or throttle time has expired. `waitMs` is the remaining throttle time, or 0. */
  | { readonly type: 'pauseEnded'; readonly partition: FollowedPartition; readonly waitMs: number }
  /** The log was truncated, or was emptied and restarted at a new offset. */
  | { readonly type: 'truncated'; readonly partition: FollowedPartition }
  /** The truncation failed because the disk is full, for example while the removed records were being saved. */
  | { readonly type: 'truncationRefused'; readonly partition: FollowedPartition; readonly cause: string }
  | { readonly type: 'logStartMoved'; readonly partition: FollowedPartition }
  /** The result of `requestLocalStart`. `start` is undefined if the leader did not respond, or does not know its local log start. */
  | { readonly type: 'localStartReceived'; readonly partition: FollowedPartition; readonly start: LocalStart | undefined }
  /** The controller has responded to `reportOldLeader`. `isReplaced` is true if it elects another replica. */
  | { readonly type: 'reported'; readonly partition: FollowedPartition; readonly endOffset: number; readonly isReplaced: boolean }
  | { readonly type: 'reportFailed'; readonly partition: FollowedPartition; readonly cause: string }

export type FollowerEffect =
  /** Deliver `turnEnded` at the end of this turn of the event loop. */
  | { readonly type: 'awaitTurn' }
  | {
      readonly type: 'fetch'
      readonly request: number
      readonly sessionId: number
      readonly sessionEpoch: number
      readonly positions: readonly FetchPosition[]
      readonly forgotten: readonly PartitionId[]
    }
  /** Tell the leader up to which offset this log is durable. `takeAck` returns the offset to send. */
  | { readonly type: 'ack'; readonly partition: FollowedPartition }
  | { readonly type: 'append'; readonly partition: FollowedPartition; readonly response: PartitionResponse }
  | { readonly type: 'followHighWatermark'; readonly partition: FollowedPartition; readonly offset: number }
  /** Store that the log has reached the leader's epoch. The log then reports progress. */
  | { readonly type: 'reachEpoch'; readonly partition: FollowedPartition }
  | { readonly type: 'moveLogStart'; readonly partition: FollowedPartition; readonly offset: number }
  | { readonly type: 'truncate'; readonly partition: FollowedPartition; readonly offset: number }
  /** Save the records from `offset` on to a separate file, and then truncate the log to `offset`. */
  | { readonly type: 'saveAndTruncate'; readonly partition: FollowedPartition; readonly offset: number }
  /** Empty the log, and restart it at `offset`. */
  | { readonly type: 'resetLog'; readonly partition: FollowedPartition; readonly offset: number }
  /** Empty the log, and keep its start offset. The leader's log lacks tombstones and markers below `removedTo`. */
  | { readonly type: 'renew'; readonly partition: FollowedPartition; readonly removedTo: number }
  /** Request the leader's local log start offset (KIP-405), and deliver the result as `localStartReceived`. */
  | { readonly type: 'requestLocalStart'; readonly partition: FollowedPartition }
  /** Empty the local log, and restart it at the leader's local log start offset. Earlier records are read from tiered storage. */
  | { readonly type: 'beginAtLocalStart'; readonly partition: FollowedPartition; readonly start: LocalStart }
  /** Tell the controller that the leader lacks committed records: its log ends or diverges at `endOffset`, below the high watermark. */
  | { readonly type: 'reportOldLeader'; readonly partition: FollowedPartition; readonly endOffset: number; readonly isFirst: boolean }
  /** Deliver `pauseEnded` after `ms`. `isExpected` is true for a routine cause, such as a leader change, which needs no warning. */
  | {
      readonly type: 'backOff'
      readonly partition: FollowedPartition
      readonly ms: number
      readonly cause?: string
      readonly isExpected?: boolean
    }
  /** The partition has exceeded the replication throttle. Deliver `pauseEnded` after `ms`. */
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
      event.partition.renewedAt = undefined
      backOff(at, event.partition, { ms: STORAGE_BACK_OFF_MS, cause: event.cause })
      break
    case 'logStartMoved':
      listAgain(at, event.partition)
      break
    case 'localStartReceived':
      takeLocalStart(at, event.partition, event.start)
      break
    case 'reported':
      // The leader lacks committed records that this follower has. If the controller is replacing that leader, do not truncate them: retry
      // the fetch until the metadata log names the new leader.
      if (event.isReplaced) backOff(at, event.partition, { ms: state.settings.fetchBackoffMs })
      else at.effects.push({ type: 'saveAndTruncate', partition: event.partition, offset: event.endOffset })
      break
    case 'reportFailed':
      backOff(at, event.partition, { ms: state.settings.fetchBackoffMs, cause: event.cause, isExpected: true })
      break
  }
  return at.effects
}

/**
 * Returns the offset to acknowledge, and records it as sent. Undefined until the leader has confirmed that the logs do not diverge, and
 * while the log is storing that it has reached the leader's epoch: the ack lets the leader commit the records of earlier epochs.
 */
export function takeAck(state: FollowerState, replica: PartitionId): { leaderEpoch: number; ackableOffset: number } | undefined {
  const partition = state.partitions.get(keyOf(replica))
  if (partition === undefined || !partition.isValidated) return undefined
  const { log } = partition.replica
  const { ackableOffset } = log
  if (lacksEpoch(partition, ackableOffset)) return undefined
  partition.acknowledgedOffset = ackableOffset
  state.unconfirmed.add(partition)
  return { leaderEpoch: partition.leaderEpoch, ackableOffset }
}

/** True if the replica has acknowledged all committed records. A new leader's high watermark may be behind, so its epoch counts too. */
export function hasCaughtUp(state: FollowerState, replica: PartitionId): boolean {
  const { acknowledgedOffset = -1, leaderHighWatermark = -1, epochStartOffset = 0 } = state.partitions.get(keyOf(replica)) ?? {}
  return leaderHighWatermark >= 0 && acknowledgedOffset >= Math.max(leaderHighWatermark, epochStartOffset)
}

/** True if the log has all records that were committed at the leader's last response. Unlike `hasCaughtUp`, it needs no flush. */
export function hasCopied(state: FollowerState, replica: PartitionId): boolean {
  const partition = state.partitions.get(keyOf(replica))
  if (partition?.isValidated !== true || partition.leaderHighWatermark < 0) return false
  return partition.replica.log.logEndOffset >= Math.max(partition.leaderHighWatermark, partition.epochStartOffset)
}

/** True if the records below `endOffset` are just those that the leader's epoch began with, and the log has not stored that epoch. */
function lacksEpoch({ replica, leaderEpoch, epochStartOffset }: FollowedPartition, endOffset: number): boolean {
  return endOffset === epochStartOffset && endOffset > 0 && replica.log.reachedEpoch < leaderEpoch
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
    renewedAt: undefined,
    acknowledgedOffset: -1,
    leaderHighWatermark: -1,
    epochStartOffset: 0,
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
  // A fetch offset beyond the log end means that a full disk made the log drop unwritten records. Fetch them again.
  if (!partition.isPaused && partition.fetchOffset > log.logEndOffset) listAgain(at, partition)
  if (partition.isValidated && log.ackableOffset > partition.acknowledgedOffset) at.effects.push({ type: 'ack', partition })
}

function countUnwritten(state: FollowerState, partition: FollowedPartition): void {
  const { log } = partition.replica
  const written = log.totalWrittenBytes - partition.writtenBefore
  // If nothing is waiting to be written, correct `appendedBytes`. It may include bytes that a full disk made the log drop.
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

/** Schedules a fetch for the end of this turn of the event loop, so that several changes share one request. */
function fetchSoon({ state, effects }: Step): void {
  if (state.isTurnAwaited) return
  state.isTurnAwaited = true
  effects.push({ type: 'awaitTurn' })
}

/** Sends a fetch request unless fetching is paused. While one is in flight, a second is sent only if it changes the session. */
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
  // A partition may be in both `forgotten` and `positions`. The leader first removes it from the fetch session, and then adds it as new.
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
  const { recentEpochs, reachedEpoch, committedOffset } = (followed.leaderHighWatermark < 0 && followed.replica.logReport) || NO_REPORT
  return {
    topicId,
    partition,
    leaderEpoch: followed.leaderEpoch,
    fetchOffset: log.logEndOffset,
    lastFetchedEpoch: log.epochs.latestEpoch,
    recentEpochs,
    reachedEpoch,
    committedOffset,
    logStartOffset: log.logStartOffset,
  }
}

// ------------------------------------------------------------------------------------------------------------------------------- responses

function takeResponse(at: Step, request: number, response: FetchResponse): void {
  const { state } = at
  const { errorCode } = response
  if (errorCode !== NONE) {
    // These errors only mean that the leader has lost the session, after a restart or a reconnect. No back-off is needed.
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
      // Skip a partition that is paused, or that was removed or added again after this request was sent.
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
  if (mustRenew(partition, response.removals)) {
    leaveSession(at.state, partition)
    partition.isValidated = false
    partition.renewedAt = response.removals.count
    at.effects.push({ type: 'renew', partition, removedTo: response.removals.endOffset })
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
  // The local log has a higher epoch than the leader. The epoch of its last batch must be corrupt: the CRC does not cover that field.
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

/** Continues fetching after an append. A throttled partition leaves the fetch session for `waitMs`, or the leader would resend records. */
function continueFetching({ state, effects }: Step, partition: FollowedPartition, waitMs: number): void {
  if (waitMs === 0) {
    state.changed.add(partition)
    return
  }
  leaveSession(state, partition)
  effects.push({ type: 'throttle', partition, ms: waitMs })
}

/** Pauses the partition. When it resumes, it joins the fetch session as a new one, and responses to earlier requests are ignored. */
function leaveSession(state: FollowerState, partition: FollowedPartition): void {
  state.changed.delete(partition)
  forget(state, partition)
  partition.firstListedIn = undefined
  partition.isPaused = true
}

/**
 * Handles a response for an outdated fetch offset. Its records are dropped. Its high watermark and log start offset are applied, because
 * the leader sends each change only once.
 */
function takeOutdated(at: Step, partition: FollowedPartition, response: PartitionResponse): void {
  if (response.errorCode === NONE && response.divergingEpoch.endOffset < 0 && partition.isValidated) followOffsets(at, partition, response)
}

function followOffsets({ state, effects }: Step, partition: FollowedPartition, response: PartitionResponse): void {
  const { highWatermark, logStartOffset, epochStartOffset } = response
  const { log } = partition.replica
  partition.leaderHighWatermark = highWatermark
  if (epochStartOffset > 0) partition.epochStartOffset = epochStartOffset
  if (lacksEpoch(partition, log.logEndOffset)) effects.push({ type: 'reachEpoch', partition })
  if (isConfirmed(partition)) state.unconfirmed.delete(partition)
  effects.push({ type: 'followHighWatermark', partition, offset: highWatermark })
  // Follow the leader's log start offset, but not beyond the records that are written locally.
  const offset = Math.min(logStartOffset, log.writtenOffset)
  if (offset > log.logStartOffset) effects.push({ type: 'moveLogStart', partition, offset })
}

function takeError(at: Step, partition: FollowedPartition, { errorCode, logStartOffset }: PartitionResponse): void {
  const { log } = partition.replica
  // The log must be reset if it does not overlap the leader's. Either the leader's log starts after this log ends, or an unclean leader's
  // log ends before this log starts. In the second case, truncation has already emptied this log.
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
  else
    backOff(at, partition, {
      ms: at.state.settings.fetchBackoffMs,
      cause: "the leader's local log start offset is not known yet",
      isExpected: true,
    })
}

/**
 * Truncates to the end of `leader.epoch` in the leader's log or in this log, whichever is lower.
 *
 * Example: epoch 4 ends at offset 10 here, and at 8 on the leader. With a high watermark of 7, the follower truncates to 8. With a high
 * watermark of 9, that would delete the committed offset 8. So the follower reports the leader to the controller first.
 */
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

// --------------------------------------------------------------------------------------------------------------------------- loss and acks

/** Drops the fetch session, so that the next request is a full fetch. It backs off, except on a first failure with `canRetryAtOnce`. */
function loseSession(at: Step, { cause, canRetryAtOnce = false }: { cause: string; canRetryAtOnce?: boolean }): void {
  const { state, effects } = at
  state.sessionId = state.sessionEpoch = 0
  state.forgotten = []
  state.changed.clear()
  for (const partition of state.partitions.values()) {
    partition.firstListedIn = undefined
    // Acks may have been lost with the connection. The next successful fetch makes the follower send them again.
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

/** Resends the acknowledged offsets that the leader may not have received, at most once per `fetchWaitMaxMs`. */
function resendAcks({ state, now, effects }: Step): void {
  if (state.unconfirmed.size === 0 || now - state.repeatedAtMs < state.settings.fetchWaitMaxMs) return
  state.repeatedAtMs = now
  for (const partition of state.unconfirmed) {
    if (isConfirmed(partition)) state.unconfirmed.delete(partition)
    else effects.push({ type: 'ack', partition })
  }
}

/**
 * True if the high watermark has reached the offset that this follower acknowledged, which proves that the leader got the ack. This holds
 * only for a member of the ISR, because the high watermark does not wait for other replicas.
 */
function isConfirmed({ replica, acknowledgedOffset, leaderHighWatermark }: FollowedPartition): boolean {
  return acknowledgedOffset <= leaderHighWatermark && replica.isInSync
}
