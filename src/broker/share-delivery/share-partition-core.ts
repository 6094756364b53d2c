// The state machine of a share partition: one partition that this broker leads, as read by one share group (KIP-932, KIP-1191).
// It does no I/O: share-partition.ts feeds it events and performs its effects. The states of single records are in in-flight.ts.
// - The state is loaded from the share coordinator on first use, and is written back after each change.
// - One write is in flight at a time. Acknowledgements that arrive meanwhile share the next write.
// - Failed records are first stored as failed, and then copied to the group's dead letter topic, if it has one.
//
//   used ◀──▶ retiring ──▶ closed       `retiring`: no session reads the partition. `step` has all the reasons for `closed`.
//     └──────────────────────▲          A closed partition still finishes its writes, so every acknowledgement gets a response.
import type { ShareReading } from '../../config/config.ts'
import { GrowingPause } from '../../env/growing-pause.ts'
import {
  errorMessage,
  FENCED_LEADER_EPOCH,
  FENCED_STATE_EPOCH,
  GROUP_ID_NOT_FOUND,
  NONE,
  NOT_LEADER_OR_FOLLOWER,
} from '../../protocol/errors.ts'
import {
  type Acknowledgement,
  type AcquiredRange,
  type Acquisition,
  type FailedRange,
  InFlight,
  type InFlightState,
  type ShareLimits,
} from './in-flight.ts'

/** The settings of one share group for this broker. */
export interface SharePartitionSettings extends ShareLimits, ShareReading {
  readonly lockMs: number
}

export interface Outcome {
  readonly errorCode: number
  readonly errorMessage: string | null
}

/** A live view of the leader replica. Its fields can change between two events. */
export interface LedReplica {
  readonly isServing: boolean
  readonly leaderEpoch: number
  readonly log: { readonly logStartOffset: number }
}

export interface SharePartitionState {
  readonly replica: LedReplica
  /** The leader epoch in which this state was created. A new epoch needs a new state. */
  readonly leaderEpoch: number
  phase: 'used' | 'retiring' | 'closed'
  /** The delivery state of the records. Undefined until it is loaded from the share coordinator. */
  records: InFlight | undefined
  /** The error for clients if loading the delivery state from the share coordinator has failed. */
  failure: Outcome | undefined
  /**
   * Set while a fetch reads the log, and lists the members that have left since the read began. It also acts as a lock: other fetches wait,
   * because they would read the same records.
   */
  leftDuringRead: string[] | undefined
  /** Number of writes to the share coordinator that were started, which is also the sequence number of the latest write. */
  writeCount: number
  /** Set while a state write is in flight: the ids of the requests that get their response when it completes. */
  storing: readonly number[] | undefined
  /** Set while changes wait for the next state write: the ids of the requests that made them. */
  unstored: number[] | undefined
  /** Set while failed records are being written to the dead letter topic, or wait for the next try. */
  deadLetters: { readonly writing: FailedRange | undefined; readonly pause: GrowingPause } | undefined
}

/** The group's settings may change at any time, so they come with the events that need them. */
interface WithSettings {
  readonly settings: SharePartitionSettings
}

interface Timed extends WithSettings {
  readonly now: number
}

export type SharePartitionEvent =
  | ({ readonly type: 'loaded' } & Pick<InFlightState, 'startOffset' | 'runs'> & WithSettings)
  | { readonly type: 'loadFailed'; readonly errorCode: number }
  /** Requests that the group's start offset is written to the share coordinator, even though no record has changed its state. */
  | { readonly type: 'startNeeded' }
  /** A fetch wants to read. If it gets the effect `read`, it must follow up with `recordsRead` or `readGivenUp`. */
  | ({ readonly type: 'fetch' } & WithSettings)
  | ({ readonly type: 'recordsRead'; readonly found: Omit<Acquisition, 'lockedUntil'> } & Timed)
  | { readonly type: 'readGivenUp' }
  /** A member acknowledges records. A `respond` effect with the same `request` follows, at once or after the state write. */
  | ({
      readonly type: 'acknowledge'
      readonly request: number
      readonly memberId: string
      readonly ranges: readonly Acknowledgement[]
    } & Timed)
  | ({ readonly type: 'memberLeft'; readonly memberId: string } & WithSettings)
  | ({ readonly type: 'lockTimer' } & Timed)
  | { readonly type: 'stored'; readonly errorCode: number }
  /** A dead letter write has finished. `lastOffset` is the last offset written or dropped; undefined if the write must be retried. */
  | { readonly type: 'deadLettersWritten'; readonly lastOffset: number | undefined }
  | { readonly type: 'pauseEnded' }
  /** A group member has opened a share session that includes this partition. */
  | { readonly type: 'sessionOpened' }
  /** `used`: a session has added the partition. `retired`: the last session has removed it. */
  | { readonly type: 'used' | 'retired' }
  /** The broker is shutting down, or this share partition is replaced by a newly loaded one. */
  | { readonly type: 'close' }

export type SharePartitionEffect =
  /** The fetch request may read the log from this offset. */
  | { readonly type: 'read'; readonly offset: number }
  /** The member of the fetch request gets these records. */
  | { readonly type: 'locked'; readonly ranges: readonly AcquiredRange[] }
  | { readonly type: 'respond'; readonly request: number; readonly verdict: Outcome }
  /** Wake the waiting fetch requests, so that they try to read again. */
  | { readonly type: 'wake' }
  /** Set the timer to `lockDeadline`, which may have changed, and send the event `lockTimer` when it fires. */
  | { readonly type: 'setLockTimer' }
  /** Write this state to the share coordinator, and then send the event `stored`. */
  | { readonly type: 'store'; readonly state: InFlightState }
  /** Write these records to the dead letter topic, and then send the event `deadLettersWritten`. */
  | { readonly type: 'writeDeadLetters'; readonly failed: FailedRange }
  /** Back off for `ms` before retrying a dead letter write, and then send the event `pauseEnded`. */
  | { readonly type: 'pause'; readonly ms: number }
  /** Drop this share partition from the broker's memory: it is closed, and no share session reads it. */
  | { readonly type: 'forget' }

type Event<T extends SharePartitionEvent['type']> = Extract<SharePartitionEvent, { type: T }>

/** One call of `step`: the partition, and the effects so far. */
interface Step {
  readonly partition: SharePartitionState
  readonly effects: SharePartitionEffect[]
}

/** The backoff between attempts to write to the dead letter topic. */
const DEAD_LETTER_PAUSES = { firstMs: 100, longestMs: 10_000 }
/** Errors of a state write that mean that the in-memory state is stale and must be discarded. */
const FENCING: ReadonlySet<number> = new Set([FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH, GROUP_ID_NOT_FOUND])
const WAKE: SharePartitionEffect = { type: 'wake' }
const SET_LOCK_TIMER: SharePartitionEffect = { type: 'setLockTimer' }

/** Creates the initial state. The caller must load the stored state, and then send the event `loaded` or `loadFailed`. */
export function newSharePartition(replica: LedReplica): SharePartitionState {
  return {
    replica,
    leaderEpoch: replica.leaderEpoch,
    phase: 'used',
    records: undefined,
    failure: undefined,
    leftDuringRead: undefined,
    writeCount: 0,
    storing: undefined,
    unstored: undefined,
    deadLetters: undefined,
  }
}

/** Whether this state is still usable: it is not closed, and this broker still leads in the same leader epoch. */
export function isValid({ phase, replica, leaderEpoch }: SharePartitionState): boolean {
  return phase !== 'closed' && replica.isServing && replica.leaderEpoch === leaderEpoch
}

/** Returns the time at which the next acquisition lock expires; undefined if no lock can expire. */
export function lockDeadline({ phase, records }: SharePartitionState): number | undefined {
  const next = phase === 'closed' ? undefined : records?.nextExpiry
  return Number.isFinite(next) ? next : undefined
}

// -------------------------------------------------------------------------------------------------------------------------------- closing

export function step(partition: SharePartitionState, event: SharePartitionEvent): readonly SharePartitionEffect[] {
  const at: Step = { partition, effects: [] }
  if (partition.phase !== 'closed' && isClosedBy(partition, event)) close(at)
  handle(at, event)
  if (partition.phase === 'retiring' && !hasWorkLeft(partition)) close(at)
  return at.effects
}

/** Whether the event closes the share partition even if sessions still read it. Their next fetch loads it again. */
function isClosedBy(partition: SharePartitionState, event: SharePartitionEvent): boolean {
  switch (event.type) {
    case 'close':
    case 'loadFailed':
      return true
    case 'stored':
      return FENCING.has(event.errorCode)
    case 'lockTimer':
    case 'acknowledge':
      // If leadership has changed or the state is not loaded, the event refers to locks that no longer exist.
      return !isValid(partition) || partition.records === undefined
    case 'sessionOpened':
      // Close an idle share partition, so that it is loaded again: an administrator may have reset its start offset in the meantime.
      return isIdle(partition)
    default:
      return false
  }
}

/** Whether a partition without sessions must stay open, because it still has locks, reads, writes or dead letters pending. */
function hasWorkLeft(partition: SharePartitionState): boolean {
  return isValid(partition) && (!isIdle(partition) || partition.deadLetters !== undefined)
}

/** The state is loaded and stored, no record is locked, and nothing is being read or written. */
function isIdle({ records, leftDuringRead, storing, deadLetters }: SharePartitionState): boolean {
  const isBusy = leftDuringRead !== undefined || storing !== undefined || deadLetters?.writing !== undefined
  return !isBusy && records?.nextExpiry === Number.POSITIVE_INFINITY
}

function close({ partition, effects }: Step): void {
  effects.push(SET_LOCK_TIMER, WAKE)
  if (partition.phase === 'retiring') effects.push({ type: 'forget' })
  partition.phase = 'closed'
}

// --------------------------------------------------------------------------------------------------------------------------------- events

function handle(at: Step, event: SharePartitionEvent): void {
  const { partition, effects } = at
  switch (event.type) {
    case 'loaded':
      partition.records = new InFlight(event, event.settings)
      writeDeadLetters(at)
      effects.push(WAKE)
      break
    case 'loadFailed':
      partition.failure = clientOutcome(event.errorCode)
      effects.push(WAKE)
      break
    case 'startNeeded':
      if (isValid(partition)) changed(at)
      break
    case 'fetch':
      beginRead(at, event)
      break
    case 'recordsRead':
      lock(at, event)
      break
    case 'readGivenUp':
      // Wake waiting fetches only if a member left during the read, which may have released records. If they were always woken, two fetches
      // that find less than minBytes would wake each other for ever.
      if (endRead(partition).length > 0) effects.push(WAKE)
      break
    case 'acknowledge':
      acknowledge(at, event)
      break
    case 'memberLeft':
      partition.leftDuringRead?.push(event.memberId)
      if (partition.records?.release({ memberId: event.memberId }, event.settings) === true) changed(at)
      break
    case 'lockTimer':
      if (partition.phase !== 'closed' && partition.records!.release({ now: event.now }, event.settings)) changed(at)
      effects.push(SET_LOCK_TIMER)
      break
    case 'stored':
      endWrite(at, event)
      break
    case 'deadLettersWritten':
      endDeadLetters(at, event)
      break
    case 'pauseEnded':
      writeDeadLetters(at)
      break
    case 'used':
      if (partition.phase === 'retiring') partition.phase = 'used'
      break
    case 'retired':
      if (partition.phase === 'closed') effects.push({ type: 'forget' })
      else partition.phase = 'retiring'
      break
    case 'sessionOpened':
    case 'close':
      break
  }
}

/** Maps a share coordinator error to the client's error. Fencing becomes NOT_LEADER_OR_FOLLOWER, so the client refreshes its metadata. */
function clientOutcome(errorCode: number): Outcome {
  const code = errorCode === FENCED_LEADER_EPOCH || errorCode === FENCED_STATE_EPOCH ? NOT_LEADER_OR_FOLLOWER : errorCode
  return { errorCode: code, errorMessage: code === NONE ? null : errorMessage(code) }
}

// -------------------------------------------------------------------------------------------------------------------------------- fetches

function beginRead({ partition, effects }: Step, { settings }: Event<'fetch'>): void {
  const { records, replica } = partition
  if (partition.leftDuringRead !== undefined || records === undefined || !isValid(partition)) return
  records.startAt(replica.log.logStartOffset)
  const offset = records.fetchOffset(settings)
  if (offset === undefined) return
  partition.leftDuringRead = []
  effects.push({ type: 'read', offset })
}

/** @returns the members that have left during the read */
function endRead(partition: SharePartitionState): readonly string[] {
  const leftIds = partition.leftDuringRead ?? []
  partition.leftDuringRead = undefined
  return leftIds
}

/** Locks the records that a fetch has read for its member. A member that has left during the read gets no records. */
function lock({ partition, effects }: Step, { found, now, settings }: Event<'recordsRead'>): void {
  const mayTake = !endRead(partition).includes(found.memberId) && isValid(partition)
  const ranges = mayTake ? partition.records!.acquire({ ...found, lockedUntil: now + settings.lockMs }, settings) : []
  if (ranges.length > 0) effects.push({ type: 'locked', ranges }, SET_LOCK_TIMER)
  effects.push(WAKE)
}

// ------------------------------------------------------------------------------------------------------------ acknowledgements and writes

function acknowledge(at: Step, { request, memberId, ranges, now, settings }: Event<'acknowledge'>): void {
  const { partition, effects } = at
  if (partition.phase === 'closed') {
    effects.push({ type: 'respond', request, verdict: clientOutcome(NOT_LEADER_OR_FOLLOWER) })
    return
  }
  const renewedUntil = settings.mayRenew ? now + settings.lockMs : undefined
  const write = partition.writeCount + 1
  const { hasChanged, ...verdict } = partition.records!.acknowledge(ranges, { memberId, write, renewedUntil }, settings)
  if (verdict.errorCode === NONE) effects.push(SET_LOCK_TIMER)
  if (hasChanged) changed(at, request)
  else effects.push({ type: 'respond', request, verdict })
}

/** Schedules a state write. @param request  the id of a request that gets its response when the write completes */
function changed(at: Step, request?: number): void {
  at.partition.unstored ??= []
  if (request !== undefined) at.partition.unstored.push(request)
  at.effects.push(WAKE)
  beginWrite(at)
}

function beginWrite({ partition, effects }: Step): void {
  if (partition.storing !== undefined || partition.unstored === undefined) return
  partition.storing = partition.unstored
  partition.unstored = undefined
  partition.writeCount++
  effects.push({ type: 'store', state: partition.records!.toStore() })
}

function endWrite(at: Step, { errorCode }: Event<'stored'>): void {
  const { partition, effects } = at
  const verdict = clientOutcome(errorCode)
  partition.records!.stored(partition.writeCount, errorCode === NONE)
  for (const request of partition.storing!) effects.push({ type: 'respond', request, verdict })
  partition.storing = undefined
  if (partition.deadLetters === undefined) writeDeadLetters(at)
  effects.push(SET_LOCK_TIMER, WAKE)
  beginWrite(at)
}

// --------------------------------------------------------------------------------------------------------------------------- dead letters

/** Starts writing the first range of failed records to the dead letter topic, if there is one. */
function writeDeadLetters({ partition, effects }: Step): void {
  const records = isValid(partition) ? partition.records : undefined
  records?.startAt(partition.replica.log.logStartOffset)
  const failed = records?.failed
  if (failed === undefined) {
    partition.deadLetters = undefined
    return
  }
  partition.deadLetters = { writing: failed, pause: partition.deadLetters?.pause ?? new GrowingPause(DEAD_LETTER_PAUSES) }
  effects.push({ type: 'writeDeadLetters', failed })
}

function endDeadLetters(at: Step, { lastOffset }: Event<'deadLettersWritten'>): void {
  const { partition, effects } = at
  const { writing, pause } = partition.deadLetters!
  partition.deadLetters = undefined
  if (!isValid(partition)) return
  if (lastOffset === undefined) {
    partition.deadLetters = { writing: undefined, pause }
    effects.push({ type: 'pause', ms: pause.next() })
    return
  }
  partition.records!.deadLettersWritten({ firstOffset: writing!.firstOffset, lastOffset })
  changed(at)
  writeDeadLetters(at)
}
