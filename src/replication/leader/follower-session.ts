// The leader's side of the fetch protocol: the session of one follower, which partitions have something to tell it, and what an answer
// contains. The counterpart is ../follower/follower.ts. The functions here do no I/O: follower-fetches.ts passes them events and performs
// their effects.
// Facts: KIP-227 (sessions), KIP-279, KIP-320, KIP-595 (divergence in the answer), KIP-73 (throttle);
// kafka.server.ReplicaManager.readFromLog.
//
// Where we differ from Kafka:
// - A session knows which of its partitions have something to tell, so idle partitions cost nothing.
// - A follower reads up to the written offset, whether flushed or not.
// - The follower's next request makes the leader answer the one that waits.
// - A partition that is not led here *yet* is left out of the answers until it is.
// - While a follower catches up, partitions that lack little do not wait for their turn behind those that lack much.
// - An error comes with the log start offset, which the follower of an OFFSET_OUT_OF_RANGE needs.
import { type Fetch, nextSessionEpoch } from '../../protocol/api/01-fetch.ts'
import {
  FENCED_LEADER_EPOCH,
  NONE,
  NOT_LEADER_OR_FOLLOWER,
  OFFSET_MOVED_TO_TIERED_STORAGE,
  OFFSET_OUT_OF_RANGE,
  STALE_BROKER_EPOCH,
} from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import type { Uuid } from '../../util/uuid.ts'
import { keyOf } from '../replication-world.ts'
import type { LogComparison } from './comparison.ts'

export type FetchRequest = RequestOf<typeof Fetch>
export type PartitionResponse = ResponseOf<typeof Fetch>['responses'][number]['partitions'][number]
/** Where the follower's log ends, and under which epochs. */
type FetchPosition = FetchRequest['topics'][number]['partitions'][number]

/**
 * An answer ends with the partition that reaches this size, even if the follower would take more: memory for answers of this size is reused
 * there (src/util/buffer-pool.ts), and is still in the processor's caches when it is. A follower gets one answer in a round trip, so one
 * that is far away needs larger ones: it raises `replica.fetch.max.bytes`, and that size counts instead.
 */
const RESPONSE_BYTES = 1024 * 1024

/** This broker's copy of a partition, as the rules read it. They change it through effects only. */
export interface LedReplica {
  /** Undefined: this broker does not lead the partition. */
  readonly leader:
    | {
        readonly leaderEpoch: number
        readonly highWatermark: number
        readonly isr: readonly number[]
        readonly followers: { has(brokerId: number): boolean }
      }
    | undefined
  readonly comparison?: Pick<LogComparison, 'mayYieldTo' | 'search'>
  readonly log: {
    readonly logStartOffset: number
    readonly localStartOffset: number
    readonly logEndOffset: number
    readonly writtenOffset: number
    readonly totalWrittenBytes: number
    readonly epochs: { endOffsetFor(epoch: number): { readonly epoch: number; readonly endOffset: number } }
  }
}

/** The rest of the broker, as the rules read it. */
export interface SessionWorld {
  /** Undefined: the log is not open. */
  replicaOf(topicId: Uuid, partition: number): LedReplica | undefined
  /** The partition's leader epoch in the metadata log, as far as it is applied here; undefined: no such partition. */
  leaderEpochOf(topicId: Uuid, partition: number): number | undefined
  isThrottled(topicId: Uuid, partition: number): boolean
  /** Shared by the sessions of all followers. */
  readonly throttle: { readonly waitMs: number; readonly maxBytes: number; took(bytes: number): void }
}

/**
 * The result of the partition's last fetch position.
 * - good: the follower holds the same records as this log below its fetch offset
 * - pending: the partition is not led here yet, as far as this broker knows
 * - a divergence, or an error
 */
type LogCheck =
  | 'good'
  | 'pending'
  | { readonly epoch: number; readonly endOffset: number }
  | { readonly errorCode: number; readonly logStartOffset: number }

/** One partition of the session. */
export interface FetchedPartition {
  readonly topicId: Uuid
  readonly partition: number
  position: FetchPosition
  logCheck: LogCheck
  /** The copy that the session watches. */
  replica: LedReplica | undefined
  /** Number of the session's last request that named the partition. */
  listedIn: number
  /** The last high watermark that was sent to the follower in this leader epoch; -1: none, or an error was sent since. */
  sentHighWatermark: number
  sentLogStartOffset: number
  /** At the last good fetch: whether the follower had everything that was written, and the log's count of written bytes. */
  isAtEnd: boolean
  writtenBytesAtFetch: number
}

/** An answer whose records are being read. */
export interface PendingResponse {
  readonly request: number
  readonly maxBytes: number
  totalBytes: number
  /** The partitions that had something to tell when the answer was begun, and how many of them are done. */
  readonly candidates: readonly FetchedPartition[]
  doneCount: number
  /** Bytes that the first candidate must leave for the others. */
  readonly reservedBytes: number
  /** The records that are being read count against the throttle. */
  isThrottled: boolean
  readonly partitions: Map<FetchedPartition, PartitionResponse>
}

export interface FollowerSession {
  readonly id: number
  readonly followerId: number
  /** The epoch of the follower's registration. */
  readonly brokerEpoch: number
  readonly world: SessionWorld
  /** The session epoch that the next request must have. */
  nextEpoch: number
  requestCount: number
  readonly partitions: Map<string, FetchedPartition>
  /** Partitions that have records, or something that the follower must hear now. */
  readonly ready: Set<FetchedPartition>
  /** Partitions in which only the high watermark or the log start offset has changed. They go with the next answer. */
  readonly stale: Set<FetchedPartition>
  readonly pending: Set<FetchedPartition>
  /** Partitions that would get more records than the throttle allows. */
  readonly throttled: Set<FetchedPartition>
  /** Partitions whose in-sync set has changed, and lacks the follower. Its next request counts as a fetch of them, named or not. */
  readonly outOfSync: Set<FetchedPartition>
  /** The request that waits for something to tell. */
  waiting: { readonly minBytes: number; readonly maxBytes: number } | undefined
  isTurnAwaited: boolean
  isThrottleTimerSet: boolean
  isClosed: boolean
}

export type SessionEvent =
  /** The next request has arrived, or the broker closes: the waiting request is answered with what there is. */
  | { readonly type: 'released' }
  /** The next request begins, with the partitions that it removes. */
  | { readonly type: 'requested'; readonly forgotten: FetchRequest['forgottenTopicsData'] }
  /** The request adds or moves a partition. */
  | { readonly type: 'listed'; readonly topicId: Uuid; readonly position: FetchPosition }
  /** The request is complete, and wants its answer. */
  | { readonly type: 'requestEnded'; readonly maxWaitMs: number; readonly minBytes: number; readonly maxBytes: number }
  /** All events that came together have been passed in. */
  | { readonly type: 'turnEnded' }
  | { readonly type: 'waited' }
  | { readonly type: 'throttleEnded' }
  /** The leader's rules took note of a good fetch, or rejected it because of a newer registration of the follower. */
  | { readonly type: 'fetchRecorded'; readonly partition: FetchedPartition; readonly isAccepted: boolean }
  | {
      readonly type: 'read'
      readonly response: PendingResponse
      readonly partition: FetchedPartition
      /** As they were when the read was begun. */
      readonly position: FetchPosition
      readonly replica: LedReplica
      /** An error code instead of records. */
      readonly result: readonly Buffer[] | number
    }
  /** The metadata log moved: pending partitions may be led here now, or never will be. */
  | { readonly type: 'metadataMoved' }
  /** The log of a partition was opened. */
  | { readonly type: 'opened'; readonly topicId: Uuid; readonly partition: number }
  /** Bytes of the log were written. */
  | { readonly type: 'written'; readonly partition: FetchedPartition }
  | { readonly type: 'highWatermarkMoved'; readonly partition: FetchedPartition }
  | { readonly type: 'logStartMoved'; readonly partition: FetchedPartition }
  /** The leadership began or ended. */
  | { readonly type: 'roleChanged'; readonly partition: FetchedPartition }
  /** The leader knows of another set of replicas. */
  | { readonly type: 'replicasChanged'; readonly partition: FetchedPartition }
  | { readonly type: 'closed' }

export type SessionEffect =
  /** `turnEnded` is due when the present events have been passed in. */
  | { readonly type: 'awaitTurn' }
  /** `waited` is due after this time, unless `endWait` comes first. */
  | { readonly type: 'wait'; readonly ms: number }
  | { readonly type: 'endWait' }
  /** `held` is due after this time. */
  | { readonly type: 'throttle'; readonly ms: number }
  /** The events of this partition's copy are wanted from now on, instead of those of an earlier copy. */
  | { readonly type: 'watch'; readonly partition: FetchedPartition }
  | { readonly type: 'unwatch'; readonly partition: FetchedPartition }
  /** The leader's rules are to hear of a good fetch; `noted` is due. */
  | { readonly type: 'recordFetch'; readonly partition: FetchedPartition }
  /** The follower is to lead. Its fetch waits until the leadership ends, or the controller refuses. */
  | { readonly type: 'yield'; readonly partition: FetchedPartition }
  /** The search is to hear where the follower's log ends. Its fetch waits until the search is over. */
  | { readonly type: 'reportLogEnd'; readonly partition: FetchedPartition }
  /** `read` is due. @param minOneBatch  the first batch is read even if it is larger */
  | {
      readonly type: 'read'
      readonly response: PendingResponse
      readonly partition: FetchedPartition
      readonly maxBytes: number
      readonly minOneBatch: boolean
    }
  | { readonly type: 'send'; readonly response: PendingResponse }

/** One call of `step`: the session, and the effects so far. */
interface Step {
  readonly session: FollowerSession
  readonly effects: SessionEffect[]
}

const NOTHING: readonly SessionEffect[] = []

export function beginSession(o: Pick<FollowerSession, 'id' | 'followerId' | 'brokerEpoch' | 'world'>): FollowerSession {
  return {
    ...o,
    nextEpoch: 0,
    requestCount: 0,
    partitions: new Map(),
    ready: new Set(),
    stale: new Set(),
    pending: new Set(),
    throttled: new Set(),
    outOfSync: new Set(),
    waiting: undefined,
    isTurnAwaited: false,
    isThrottleTimerSet: false,
    isClosed: false,
  }
}

export function step(session: FollowerSession, event: SessionEvent): readonly SessionEffect[] {
  if (event.type === 'highWatermarkMoved') {
    session.stale.add(event.partition)
    return NOTHING
  }
  const at: Step = { session, effects: [] }
  switch (event.type) {
    case 'released':
    case 'waited':
      release(at)
      break
    case 'requested':
      beginRequest(at, event.forgotten)
      break
    case 'listed': {
      const partition = partitionAt(session, event.topicId, event.position)
      partition.listedIn = session.requestCount
      validate(at, partition)
      break
    }
    case 'requestEnded':
      respondOrPark(at, event)
      break
    case 'turnEnded':
      session.isTurnAwaited = false
      if (isReadyToRespond(session)) release(at)
      break
    case 'throttleEnded':
      endThrottle(at)
      break
    case 'fetchRecorded':
      noteFetch(at, event.partition, event.isAccepted)
      break
    case 'read':
      takeRead(at, event)
      fill(at, event.response)
      break
    case 'metadataMoved':
      for (const partition of [...session.pending]) validate(at, partition)
      break
    case 'opened': {
      const partition = session.partitions.get(keyOf(event))
      if (partition !== undefined && session.pending.has(partition)) validate(at, partition)
      break
    }
    case 'written':
      if (event.partition.logCheck === 'good' && hasRecords(event.partition)) makeReady(at, event.partition)
      break
    case 'logStartMoved':
      if (event.partition.logCheck !== 'good') break
      event.partition.sentHighWatermark = -1
      makeReady(at, event.partition)
      break
    case 'roleChanged':
      validate(at, event.partition)
      break
    case 'replicasChanged': {
      const { replica, logCheck } = event.partition
      const isReplica = replica?.leader?.followers.has(session.followerId) === true
      if (isReplica ? logCheck === 'pending' : logCheck === 'good') validate(at, event.partition)
      if (isReplica && !replica.leader.isr.includes(session.followerId)) session.outOfSync.add(event.partition)
      break
    }
    case 'closed':
      close(at)
      break
  }
  return at.effects
}

// ------------------------------------------------------------------------------------------------------------------------------ partitions

function beginRequest(at: Step, forgotten: FetchRequest['forgottenTopicsData']): void {
  const { session } = at
  session.requestCount++
  session.nextEpoch = nextSessionEpoch(session.nextEpoch)
  for (const { topicId, partitions } of forgotten) {
    for (const partition of partitions) forget(at, keyOf({ topicId, partition }))
  }
}

function partitionAt(session: FollowerSession, topicId: Uuid, position: FetchPosition): FetchedPartition {
  const key = keyOf({ topicId, partition: position.partition })
  const known = session.partitions.get(key)
  if (known !== undefined) {
    // The follower must hear that a fetch of a new epoch was good: it promises nothing before.
    if (position.currentLeaderEpoch !== known.position.currentLeaderEpoch) known.sentHighWatermark = -1
    known.position = position
    return known
  }
  const partition: FetchedPartition = {
    topicId,
    partition: position.partition,
    position,
    logCheck: 'pending',
    replica: undefined,
    listedIn: 0,
    sentHighWatermark: -1,
    sentLogStartOffset: -1,
    isAtEnd: false,
    writtenBytesAtFetch: 0,
  }
  session.partitions.set(key, partition)
  return partition
}

function forget(at: Step, key: string): void {
  const { session } = at
  const partition = session.partitions.get(key)
  if (partition === undefined) return
  session.partitions.delete(key)
  for (const set of [session.ready, session.stale, session.pending, session.throttled, session.outOfSync]) set.delete(partition)
  unwatch(at, partition)
}

function unwatch({ effects }: Step, partition: FetchedPartition): void {
  if (partition.replica !== undefined) effects.push({ type: 'unwatch', partition })
  partition.replica = undefined
}

/** Compares the follower's position with the log: its leader epoch, where the logs diverge, the log's bounds. */
function validate(at: Step, partition: FetchedPartition): void {
  const { session, effects } = at
  const { topicId, position } = partition
  const replica = session.world.replicaOf(topicId, position.partition)
  if (replica !== partition.replica) {
    unwatch(at, partition)
    partition.replica = replica
    if (replica !== undefined) effects.push({ type: 'watch', partition })
  }
  const logCheck = checkLog(session, partition)
  if (replica?.comparison?.search !== undefined && position.currentLeaderEpoch === replica.leader?.leaderEpoch) {
    setLogCheck(at, partition, 'pending')
    effects.push({ type: 'reportLogEnd', partition })
  } else if (logCheck === 'good') effects.push({ type: 'recordFetch', partition })
  else if (hasMore(partition, logCheck) && replica?.comparison?.mayYieldTo(session.followerId) === true) {
    // The follower would cut these records. They may be acknowledged, although it crashed before it stored that high watermark.
    setLogCheck(at, partition, 'pending')
    effects.push({ type: 'yield', partition })
  } else setLogCheck(at, partition, logCheck)
}

/** True if the follower's log goes on after the end of this one. */
function hasMore({ replica, position }: FetchedPartition, logCheck: LogCheck): boolean {
  const divergesAt = typeof logCheck === 'object' && 'endOffset' in logCheck ? logCheck.endOffset : -1
  return divergesAt === replica?.log.logEndOffset && position.fetchOffset > divergesAt
}

function checkLog({ world, followerId }: FollowerSession, { topicId, position, replica, logCheck }: FetchedPartition): LogCheck {
  const { currentLeaderEpoch, lastFetchedEpoch, fetchOffset } = position
  const leader = replica?.leader
  if (replica === undefined || leader === undefined || currentLeaderEpoch > leader.leaderEpoch) {
    // A follower that knows as much of the metadata log as this broker, or more, waits until this broker leads.
    const leaderEpoch = world.leaderEpochOf(topicId, position.partition)
    const isBehind = leaderEpoch !== undefined && currentLeaderEpoch < leaderEpoch
    return isBehind ? { errorCode: NOT_LEADER_OR_FOLLOWER, logStartOffset: -1 } : 'pending'
  }
  const { log } = replica
  const refused = (errorCode: number): LogCheck => ({ errorCode, logStartOffset: log.logStartOffset })
  if (currentLeaderEpoch < leader.leaderEpoch) return refused(FENCED_LEADER_EPOCH)
  if (lastFetchedEpoch >= 0 && fetchOffset >= log.logStartOffset) {
    const { epoch, endOffset } = log.epochs.endOffsetFor(lastFetchedEpoch)
    if (epoch < 0 || endOffset < 0) return refused(OFFSET_OUT_OF_RANGE)
    if (epoch < lastFetchedEpoch || endOffset < fetchOffset) return { epoch, endOffset }
  }
  if (fetchOffset < log.logStartOffset || fetchOffset > log.logEndOffset) return refused(OFFSET_OUT_OF_RANGE)
  if (fetchOffset < log.localStartOffset) return refused(OFFSET_MOVED_TO_TIERED_STORAGE)
  if (leader.followers.has(followerId)) return 'good'
  // The leader has not heard yet that this broker is a replica. If it was one, it may return with another log, and must ask anew.
  return logCheck === 'good' ? refused(NOT_LEADER_OR_FOLLOWER) : 'pending'
}

function noteFetch(at: Step, partition: FetchedPartition, isAccepted: boolean): void {
  const { position, replica } = partition
  if (replica === undefined) return
  const { log } = replica
  if (!isAccepted) {
    setLogCheck(at, partition, { errorCode: STALE_BROKER_EPOCH, logStartOffset: log.logStartOffset })
    return
  }
  partition.isAtEnd = position.fetchOffset >= log.writtenOffset
  partition.writtenBytesAtFetch = log.totalWrittenBytes
  setLogCheck(at, partition, 'good')
}

function setLogCheck(at: Step, partition: FetchedPartition, logCheck: LogCheck): void {
  const { pending, ready, stale } = at.session
  partition.logCheck = logCheck
  pending.delete(partition)
  ready.delete(partition)
  if (logCheck === 'pending') pending.add(partition)
  else if (logCheck !== 'good' || partition.sentHighWatermark < 0 || hasRecords(partition)) makeReady(at, partition)
  if (logCheck === 'good' && hasNewOffsets(partition)) stale.add(partition)
}

function hasRecords({ position, replica }: FetchedPartition): boolean {
  return replica !== undefined && position.fetchOffset < replica.log.writtenOffset
}

function hasNewOffsets({ replica, sentHighWatermark, sentLogStartOffset }: FetchedPartition): boolean {
  return replica?.leader?.highWatermark !== sentHighWatermark || replica.log.logStartOffset !== sentLogStartOffset
}

function makeReady({ session, effects }: Step, partition: FetchedPartition): void {
  // Only records are held back. An error, and the first answer of an epoch, are sent at once.
  if (session.throttled.has(partition) && partition.logCheck === 'good' && partition.sentHighWatermark >= 0) return
  session.ready.add(partition)
  if (session.waiting === undefined || session.isTurnAwaited) return
  // Events that come together go into one answer.
  session.isTurnAwaited = true
  effects.push({ type: 'awaitTurn' })
}

// --------------------------------------------------------------------------------------------------------------------------------- waiting

/** The answer to the first request is never delayed: it brings the session's id, without which the follower cannot go on. */
function respondOrPark(at: Step, { maxWaitMs, minBytes, maxBytes }: Extract<SessionEvent, { type: 'requestEnded' }>): void {
  const { session, effects } = at
  // A follower names only the partitions in which it has moved, so it would never name an idle one again.
  for (const partition of session.outOfSync) if (partition.logCheck === 'good' && !hasRecords(partition)) validate(at, partition)
  session.outOfSync.clear()
  if (session.requestCount === 1 || maxWaitMs <= 0) {
    beginResponse(at, maxBytes)
    return
  }
  session.waiting = { minBytes, maxBytes }
  if (isReadyToRespond(session)) release(at)
  else effects.push({ type: 'wait', ms: maxWaitMs })
}

function release(at: Step): void {
  const { session, effects } = at
  const { waiting } = session
  if (waiting === undefined) return
  session.waiting = undefined
  effects.push({ type: 'endWait' })
  beginResponse(at, waiting.maxBytes)
}

function isReadyToRespond({ waiting, ready }: FollowerSession): boolean {
  if (waiting === undefined) return false
  if (waiting.minBytes <= 1) return ready.size > 0
  let bytes = 0
  for (const partition of ready) bytes += availableBytes(partition)
  return bytes >= waiting.minBytes
}

/** Bytes written since the follower's fetch; infinite if it must hear something now. */
function availableBytes({ logCheck, replica, sentHighWatermark, isAtEnd, writtenBytesAtFetch }: FetchedPartition): number {
  if (replica === undefined || logCheck !== 'good' || sentHighWatermark < 0 || !isAtEnd) return Number.POSITIVE_INFINITY
  return replica.log.totalWrittenBytes - writtenBytesAtFetch
}

// --------------------------------------------------------------------------------------------------------------------------------- answers

function beginResponse(at: Step, maxBytes: number): void {
  const { requestCount: request, ready, followerId } = at.session
  const candidates = [...ready]
  const responseBytes = Math.min(maxBytes, Math.max(RESPONSE_BYTES, candidates[0]?.position.partitionMaxBytes ?? 0))
  // The partition whose turn it is stays first, so that none starves. Writes may be waiting until the others are in sync.
  const isCatchingUp = candidates.length > 1 && candidates.some(({ replica }) => replica?.leader?.isr.includes(followerId) === false)
  fill(at, {
    request,
    maxBytes: responseBytes,
    reservedBytes: isCatchingUp ? Math.floor(responseBytes / 4) : 0,
    totalBytes: 0,
    candidates: isCatchingUp ? [candidates[0]!, ...candidates.slice(1).sort((a, b) => lagOf(a) - lagOf(b))] : candidates,
    doneCount: 0,
    isThrottled: false,
    partitions: new Map(),
  })
}

/** The number of offsets that the follower lacks. */
function lagOf({ position, replica }: FetchedPartition): number {
  return (replica?.log.writtenOffset ?? 0) - position.fetchOffset
}

/** Goes on until records must be read, or the answer is complete. */
function fill(at: Step, response: PendingResponse): void {
  const { session, effects } = at
  const { throttle } = session.world
  while (!session.isClosed && response.totalBytes < response.maxBytes && response.doneCount < response.candidates.length) {
    const partition = response.candidates[response.doneCount++]!
    if (!session.ready.has(partition) || !belongsTo(partition, response)) continue
    if (partition.logCheck !== 'good') {
      response.partitions.set(partition, refusalOf(session, partition))
      continue
    }
    response.isThrottled = isThrottled(session, partition)
    if (response.isThrottled && throttle.waitMs > 0) {
      if (partition.sentHighWatermark < 0) response.partitions.set(partition, responseWith(partition, []))
      delayThrottled(at, partition)
      continue
    }
    const allowedBytes = response.isThrottled ? throttle.maxBytes : response.maxBytes
    const leftBytes = response.maxBytes - (response.doneCount === 1 ? response.reservedBytes : response.totalBytes)
    const maxBytes = Math.min(partition.position.partitionMaxBytes, leftBytes, allowedBytes)
    effects.push({ type: 'read', response, partition, maxBytes, minOneBatch: response.isThrottled || response.totalBytes === 0 })
    return
  }
  addStale(session, response)
  effects.push({ type: 'send', response })
}

/**
 * While the disk is read, the next request may arrive. Partitions that it names are left to its own answer: the follower ignores older
 * answers about them, and a change that was sent once is not repeated.
 */
function belongsTo({ listedIn }: FetchedPartition, { request }: PendingResponse): boolean {
  return listedIn <= request
}

function addStale({ stale }: FollowerSession, response: PendingResponse): void {
  for (const partition of stale) {
    if (!belongsTo(partition, response)) continue
    stale.delete(partition)
    if (response.partitions.has(partition) || partition.logCheck !== 'good' || partition.replica?.leader === undefined) continue
    response.partitions.set(partition, responseWith(partition, []))
  }
}

function takeRead({ session }: Step, { response, partition, position, replica, result }: Extract<SessionEvent, { type: 'read' }>): void {
  if (typeof result === 'number') {
    partition.logCheck = { errorCode: result, logStartOffset: replica.log.logStartOffset }
    const refusal = refusalOf(session, partition)
    if (!session.isClosed) response.partitions.set(partition, refusal)
    return
  }
  // Meanwhile the follower may have asked for something else, or for nothing any more, or the leadership may be over.
  if (partition.position !== position || partition.replica !== replica || partition.logCheck !== 'good' || replica.leader === undefined)
    return
  // The next batch did not fit into this answer.
  if (result.length === 0 && hasRecords(partition)) return
  session.ready.delete(partition)
  response.partitions.set(partition, responseWith(partition, result))
  let bytes = 0
  for (const chunk of result) bytes += chunk.length
  if (response.isThrottled) session.world.throttle.took(bytes)
  response.totalBytes += bytes
}

/** The follower is behind and not in the in-sync set, and its topic names it as one to slow down. */
function isThrottled({ world, followerId }: FollowerSession, partition: FetchedPartition): boolean {
  const leader = partition.replica?.leader
  if (leader === undefined || leader.isr.includes(followerId) || !hasRecords(partition)) return false
  return world.isThrottled(partition.topicId, partition.partition)
}

function delayThrottled({ session, effects }: Step, partition: FetchedPartition): void {
  session.ready.delete(partition)
  session.throttled.add(partition)
  if (session.isThrottleTimerSet) return
  session.isThrottleTimerSet = true
  effects.push({ type: 'throttle', ms: session.world.throttle.waitMs })
}

function endThrottle(at: Step): void {
  const { session } = at
  session.isThrottleTimerSet = false
  const delayed = [...session.throttled]
  session.throttled.clear()
  for (const partition of delayed) validate(at, partition)
}

function responseWith(partition: FetchedPartition, records: readonly Buffer[]): PartitionResponse {
  const { leader, log } = partition.replica!
  const { highWatermark } = leader!
  const { logStartOffset } = log
  partition.sentHighWatermark = highWatermark
  partition.sentLogStartOffset = logStartOffset
  return {
    partitionIndex: partition.partition,
    errorCode: NONE,
    highWatermark,
    lastStableOffset: highWatermark,
    logStartOffset,
    abortedTransactions: null,
    records,
  }
}

function refusalOf({ ready }: FollowerSession, partition: FetchedPartition): PartitionResponse {
  const { logCheck } = partition
  partition.sentHighWatermark = -1
  ready.delete(partition)
  const nothing = { partitionIndex: partition.partition, highWatermark: -1, abortedTransactions: null, records: [] }
  if (typeof logCheck === 'string') return { ...nothing, errorCode: NOT_LEADER_OR_FOLLOWER }
  if ('errorCode' in logCheck) return { ...nothing, ...logCheck }
  return { ...nothing, errorCode: NONE, divergingEpoch: { epoch: logCheck.epoch, endOffset: logCheck.endOffset } }
}

function close(at: Step): void {
  const { session } = at
  session.isClosed = true
  for (const partition of session.partitions.values()) unwatch(at, partition)
  for (const set of [session.partitions, session.ready, session.stale, session.pending, session.throttled, session.outOfSync]) set.clear()
  release(at)
}
