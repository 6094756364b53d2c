// The leader's knowledge of a partition's replicas, and the rules that move its high watermark and its in-sync set.
// Facts: KIP-101, KIP-279, KIP-320 (fetches are validated by epoch), KIP-497 (maximal ISR), KIP-903 (broker epochs in the ISR), KIP-966
// (min ISR); kafka.cluster.Partition.
//
// Where we differ from Kafka:
// - The *ackable* offset counts, not the appended one. It is the flushed offset by default, so acks=all means that all in-sync replicas
//   have the record on disk.
// - A follower reports its ackable offset in a promise, not with its fetches. A promise counts up to the last fetch offset that was
//   validated in this epoch. The in-sync set shrinks and grows by these offsets.
// - A follower may lag for longer while it, or this node, is slow (lag.ts).
// - A demoted broker joins only an in-sync set that needs it (src/metadata/decide/demotions.ts). So does one on probation (lag.ts).
// - Nothing is acknowledged while the lease on this broker's registration is over.
// - In-sync sets and configurations come from the metadata log only. The controller's answer to a proposal can only say that it was
//   refused.

import { type Lateness, newLateness, noteLate } from '../../env/lateness.ts'
import { leastIsrOf } from '../../metadata/decide/moves.ts'
import { STALE_BROKER_EPOCH } from '../../protocol/errors.ts'
import { assert } from '../../util/assert.ts'
import type { IsrMember } from '../replication-world.ts'
import { isOnProbation, type Slowness, withoutLagging } from './lag.ts'
import { isConfirmedByStandIn, type Witnesses } from './witnesses.ts'

export interface LeaderReplica {
  readonly brokerId: number
  /** The epoch of this broker's registration; proposals contain it. */
  readonly brokerEpoch: number
  readonly leaderEpoch: number
  /**
   * The log end offset when this leadership began. Earlier leaders may have acknowledged everything below, even above the present high
   * watermark.
   */
  epochStartOffset: number
  /** The time when this leadership began, on the monotonic clock. */
  readonly epochStartMs: number
  readonly lagTimeMaxMs: number
  partitionEpoch: number
  /** The committed in-sync replicas, the leader among them. */
  isr: readonly number[]
  /** A proposal that is neither refused nor overtaken by the metadata log, so it may be in force. Nothing else is proposed meanwhile. */
  proposedIsr: readonly number[] | undefined
  /** Nothing is proposed before this time, because a proposal was refused. */
  proposesFromMs: number
  /** min(min.insync.replicas, number of replicas). */
  effectiveMinIsr: number
  leaseUntilMs: number
  logEndOffset: number
  /** The end of this broker's durable records: the written or the flushed offset, as the topic's flush.messages says. */
  ackableOffset: number
  /** Exclusive; consumers read below it. Never moves back within a leader epoch. */
  highWatermark: number
  /** All replicas but the leader, by broker id. */
  readonly followers: Map<number, Follower>
  /** Set while this log may be an old copy. */
  witnesses: Witnesses | undefined
  lastTickMs: number
  /** The longest recent flush of this node, as of the last tick. */
  flushMs: number
  /** Bytes that the high watermark has passed since this leadership began. Parked fetches use it to count how much they could read. */
  visibleBytes: number
  /** Appended batches, the oldest first. Those before `firstUnseen` are below the high watermark, and are removed from time to time. */
  readonly unseen: { readonly endOffset: number; readonly sizeBytes: number }[]
  firstUnseen: number
}

/** The leader's knowledge of another replica. All progress is that of one registration, in this leader epoch. */
export interface Follower {
  /** The registration that the progress belongs to; -1: none so far. */
  brokerEpoch: number
  /** The broker epoch in the metadata log; -1: the broker is not registered. */
  registeredEpoch: number
  /** Registered and not fenced. */
  isLive: boolean
  isDemoted: boolean
  /** The last time at which it was fenced, or was to leave the in-sync set. */
  failedMs: number
  /** True if it has fetched since it last left the in-sync set. */
  hasFetched: boolean
  /** Its ackable offset when it was last dropped for lagging; -1: it was not. */
  droppedAtOffset: number
  /** The offset of the last fetch without divergence; -1: none in this epoch. Below it the follower has the same records as the leader. */
  fetchOffset: number
  /** The durable offset that the follower last promised. A promise may arrive before the fetch that it belongs to. */
  acknowledgedOffset: number
  logStartOffset: number
  /** The last time at which the follower had all records. */
  caughtUpMs: number
  /** When the follower reaches this offset, it has all records that existed at `goalMs`. */
  goalOffset: number
  goalMs: number
  /** How late it reached its goals. */
  readonly lateness: Lateness
}

/** The state of a broker in the metadata log. */
export interface BrokerState {
  readonly brokerId: number
  /** -1: not registered. */
  readonly brokerEpoch: number
  readonly isLive: boolean
  /** Demoted, and this partition can do without it. Missing: false. */
  readonly isDemoted?: boolean
}

export type ReplicaEvent =
  | { readonly type: 'appended'; readonly endOffset: number; readonly sizeBytes: number }
  | { readonly type: 'ackable'; readonly endOffset: number }
  /** The disk is full, and records that were appended but not written are dropped. */
  | { readonly type: 'truncated'; readonly endOffset: number }
  /** The fetch is validated: it has this leader epoch, lies within the log, and the logs do not diverge. */
  | { readonly type: 'followerFetched'; readonly follower: IsrMember; readonly fetchOffset: number; readonly logStartOffset: number }
  | { readonly type: 'followerAcked'; readonly follower: IsrMember; readonly leaderEpoch: number; readonly ackableOffset: number }
  /** A witness that offers its records no longer keeps other replicas out of the in-sync set. */
  | { readonly type: 'recordsOffered'; readonly brokerId: number }
  /** A witness or a stand-in has a longer log. */
  | { readonly type: 'followerIsAhead' }
  | { readonly type: 'brokerChanged'; readonly broker: BrokerState }
  | {
      readonly type: 'isrCommitted'
      readonly isr: readonly number[]
      readonly elr: readonly number[]
      readonly partitionEpoch: number
      readonly replicas: readonly BrokerState[]
    }
  /** The controller refused the proposal. */
  | { readonly type: 'isrRefused'; readonly partitionEpoch: number }
  | { readonly type: 'minIsrChanged'; readonly effectiveMinIsr: number }
  | { readonly type: 'leased'; readonly untilMs: number }
  /** @param writtenOffset  followers can fetch up to here. Missing: the log end offset */
  | ({ readonly type: 'tick'; readonly writtenOffset?: number } & Slowness)

export type ReplicaEffect =
  | { readonly type: 'advancedHighWatermark'; readonly offset: number }
  | {
      readonly type: 'proposeIsr'
      readonly newIsr: readonly IsrMember[]
      readonly partitionEpoch: number
      readonly reason: 'lagging' | 'caught up'
    }
  | { readonly type: 'rejectFollower'; readonly follower: IsrMember; readonly errorCode: number }

export function becomeLeader(
  o: {
    brokerId: number
    brokerEpoch: number
    leaderEpoch: number
    partitionEpoch: number
    isr: readonly number[]
    /** All replicas; the leader may be among them. */
    replicas: readonly BrokerState[]
    effectiveMinIsr: number
    lagTimeMaxMs: number
    leaseUntilMs: number
    logStartOffset: number
    logEndOffset: number
    ackableOffset: number
    /** The last high watermark known before this leadership; 0: none. */
    highWatermark: number
    witnesses?: Witnesses | undefined
  },
  now: number,
): LeaderReplica {
  assert(o.ackableOffset <= o.logEndOffset, `ackable offset ${o.ackableOffset} beyond log end ${o.logEndOffset}`)
  const replica: LeaderReplica = {
    brokerId: o.brokerId,
    brokerEpoch: o.brokerEpoch,
    leaderEpoch: o.leaderEpoch,
    epochStartOffset: o.logEndOffset,
    epochStartMs: now,
    lagTimeMaxMs: o.lagTimeMaxMs,
    partitionEpoch: o.partitionEpoch,
    isr: o.isr,
    proposedIsr: undefined,
    proposesFromMs: 0,
    effectiveMinIsr: o.effectiveMinIsr,
    leaseUntilMs: o.leaseUntilMs,
    logEndOffset: o.logEndOffset,
    ackableOffset: o.ackableOffset,
    highWatermark: Math.min(Math.max(o.highWatermark, o.logStartOffset), o.logEndOffset),
    followers: new Map(),
    witnesses: o.witnesses,
    lastTickMs: now,
    flushMs: 0,
    visibleBytes: 0,
    unseen: [],
    firstUnseen: 0,
  }
  followReplicas(replica, o.replicas, now)
  advance(replica, now)
  // The size of batches from earlier leaderships is unknown here. It counts as enough for every parked fetch.
  if (replica.highWatermark < o.logEndOffset) replica.unseen.push({ endOffset: o.logEndOffset, sizeBytes: UNKNOWN_SIZE_BYTES })
  return replica
}

export function step(replica: LeaderReplica, event: ReplicaEvent, now: number): readonly ReplicaEffect[] {
  switch (event.type) {
    case 'appended':
      noteAppended(replica, event, now)
      return NOTHING
    case 'ackable':
      replica.ackableOffset = event.endOffset
      return advance(replica, now)
    case 'truncated':
      assert(event.endOffset >= replica.highWatermark, `log cut at ${event.endOffset}, below the high watermark ${replica.highWatermark}`)
      replica.logEndOffset = event.endOffset
      replica.epochStartOffset = Math.min(replica.epochStartOffset, event.endOffset)
      while (replica.unseen.length > replica.firstUnseen && replica.unseen.at(-1)!.endOffset > event.endOffset) replica.unseen.pop()
      return NOTHING
    case 'followerFetched':
      return noteFetch(replica, event, now)
    case 'followerAcked':
      return noteAck(replica, event, now)
    case 'brokerChanged': {
      const follower = replica.followers.get(event.broker.brokerId)
      if (follower === undefined) return NOTHING
      noteBroker(replica, follower, event.broker, now)
      return expand(replica, now)
    }
    case 'isrCommitted':
      if (event.partitionEpoch < replica.partitionEpoch) return NOTHING
      if (event.partitionEpoch > replica.partitionEpoch) replica.proposedIsr = undefined
      replica.partitionEpoch = event.partitionEpoch
      for (const [id, follower] of replica.followers) if (replica.isr.includes(id) && !event.isr.includes(id)) follower.hasFetched = false
      replica.isr = event.isr
      // None of them counts any longer, so none is awaited.
      if (replica.witnesses?.brokerIds.some(id => event.isr.includes(id) || event.elr.includes(id)) === false) replica.witnesses = undefined
      followReplicas(replica, event.replicas, now)
      return both(advance(replica, now), expand(replica, now))
    case 'isrRefused':
      if (replica.proposedIsr === undefined || event.partitionEpoch !== replica.partitionEpoch) return NOTHING
      replica.proposedIsr = undefined
      replica.proposesFromMs = now + REFUSED_BACK_OFF_MS
      return advance(replica, now)
    case 'minIsrChanged':
      replica.effectiveMinIsr = event.effectiveMinIsr
      return advance(replica, now)
    case 'leased':
      replica.leaseUntilMs = event.untilMs
      return advance(replica, now)
    case 'recordsOffered':
      if (replica.witnesses?.brokerIds.includes(event.brokerId)) replica.witnesses = { ...replica.witnesses, awaitedUntilMs: now }
      return expand(replica, now)
    case 'followerIsAhead':
      // This speaks for an old copy, so only a witness will do.
      if (replica.witnesses !== undefined) replica.witnesses = { ...replica.witnesses, standIns: undefined }
      return NOTHING
    case 'tick':
      replica.flushMs = event.flushMs ?? 0
      if (replica.witnesses !== undefined && isConfirmedByStandIn(replica.witnesses, replica.followers, now)) replica.witnesses = undefined
      return both(shrink(replica, event, now), expand(replica, now))
  }
}

/** Whether an acks=all append may begin: the in-sync set is large enough, and the lease is not over. */
export function hasEnoughReplicas(replica: LeaderReplica, now: number): boolean {
  return replica.isr.length >= replica.effectiveMinIsr && now <= replica.leaseUntilMs
}

/** Whether the high watermark covers everything that earlier leaders may have acknowledged. Before that, the latest offset is unknown. */
export function knowsLatest(replica: LeaderReplica): boolean {
  return replica.highWatermark >= replica.epochStartOffset
}

/**
 * The first time at which a follower for which writes wait has lagged for `lagTimeMaxMs`; Infinity if there is none. It may have just
 * passed, because a follower that fetches gets a little more time.
 */
export function nextLagLimitMs({ followers, isr, highWatermark, logEndOffset, lagTimeMaxMs }: LeaderReplica, now: number): number {
  if (highWatermark === logEndOffset) return Number.POSITIVE_INFINITY
  const limitsMs = isr.map(id => (followers.get(id)?.caughtUpMs ?? Number.POSITIVE_INFINITY) + lagTimeMaxMs)
  return Math.min(...limitsMs.filter(ms => ms >= now - lagTimeMaxMs / 2))
}

/** The smallest log start offset of all live replicas. KIP-107. */
export function lowWatermark(replica: LeaderReplica, logStartOffset: number): number {
  let low = logStartOffset
  for (const { isLive, logStartOffset: start } of replica.followers.values()) if (isLive) low = Math.min(low, start)
  return low
}

/** Bytes that were appended in this leadership above the high watermark, and that the follower has not fetched. 0 for any other broker. */
export function bytesAheadOf({ followers, unseen, firstUnseen }: LeaderReplica, brokerId: number): number {
  const fetchOffset = followers.get(brokerId)?.fetchOffset ?? Number.POSITIVE_INFINITY
  let bytes = 0
  for (let i = unseen.length - 1; i >= firstUnseen && unseen[i]!.endOffset > fetchOffset; i--)
    if (unseen[i]!.sizeBytes !== UNKNOWN_SIZE_BYTES) bytes += unseen[i]!.sizeBytes
  return bytes
}

/** The end of the records that the follower has on disk and that are the same as the leader's. */
export function ackableOffsetOf({ fetchOffset, acknowledgedOffset }: Follower): number {
  return Math.min(fetchOffset, acknowledgedOffset)
}

const UNKNOWN_SIZE_BYTES = 2 ** 31
const FORGOTTEN_AT_ONCE = 256
const REFUSED_BACK_OFF_MS = 200
const UNKNOWN_OFFSET = -1

const NOTHING: readonly ReplicaEffect[] = []

// ------------------------------------------------------------------------------------------------------------------------ high watermark

/**
 * Moves the high watermark to the smallest ackable offset in the maximal in-sync set (committed and proposed members). It never moves back,
 * never while the committed set is smaller than min ISR, and never without the lease.
 */
function advance(replica: LeaderReplica, now: number): readonly ReplicaEffect[] {
  if (!hasEnoughReplicas(replica, now)) return NOTHING
  let offset = Math.min(replica.logEndOffset, replica.ackableOffset)
  for (const [brokerId, follower] of replica.followers) {
    if (isInMaximalIsr(replica, brokerId)) offset = Math.min(offset, ackableOffsetOf(follower))
  }
  if (offset <= replica.highWatermark) return NOTHING
  replica.highWatermark = offset
  noteVisible(replica)
  return [{ type: 'advancedHighWatermark', offset }]
}

function isInMaximalIsr({ isr, proposedIsr }: LeaderReplica, brokerId: number): boolean {
  return isr.includes(brokerId) || (proposedIsr?.includes(brokerId) ?? false)
}

function noteVisible(replica: LeaderReplica): void {
  const { unseen, highWatermark } = replica
  let first = replica.firstUnseen
  while (first < unseen.length && unseen[first]!.endOffset <= highWatermark) replica.visibleBytes += unseen[first++]!.sizeBytes
  if (first === unseen.length) {
    unseen.length = first = 0
  } else if (first > FORGOTTEN_AT_ONCE) {
    unseen.splice(0, first)
    first = 0
  }
  replica.firstUnseen = first
}

// ----------------------------------------------------------------------------------------------------------------------------- followers

function noteAppended(replica: LeaderReplica, event: { readonly endOffset: number; readonly sizeBytes: number }, now: number): void {
  assert(event.endOffset > replica.logEndOffset, `appended up to ${event.endOffset}, log end was ${replica.logEndOffset}`)
  // A follower that had all records until now is caught up, no matter how long ago the last append was.
  for (const follower of replica.followers.values()) {
    if (ackableOffsetOf(follower) < replica.logEndOffset) continue
    follower.caughtUpMs = follower.goalMs = now
    follower.goalOffset = event.endOffset
  }
  replica.logEndOffset = event.endOffset
  replica.unseen.push(event)
}

function noteFetch(
  replica: LeaderReplica,
  event: Extract<ReplicaEvent, { type: 'followerFetched' }>,
  now: number,
): readonly ReplicaEffect[] {
  assert(event.fetchOffset <= replica.logEndOffset, `fetch at ${event.fetchOffset} validated, the log ends at ${replica.logEndOffset}`)
  const follower = replica.followers.get(event.follower.brokerId)
  const rejection = fence(follower, event.follower)
  if (follower === undefined || rejection !== undefined) return rejection ?? NOTHING
  if (event.follower.brokerEpoch > follower.brokerEpoch) beginProgress(replica, follower, event.follower.brokerEpoch, now)
  const offsetBefore = ackableOffsetOf(follower)
  // The follower's log got shorter, so its promise no longer holds for the removed records.
  if (event.fetchOffset < follower.fetchOffset) follower.acknowledgedOffset = Math.min(follower.acknowledgedOffset, event.fetchOffset)
  follower.fetchOffset = event.fetchOffset
  follower.hasFetched = true
  follower.logStartOffset = event.logStartOffset
  const effects = progressed(replica, { brokerId: event.follower.brokerId, offsetBefore }, follower, now)
  if (replica.witnesses?.brokerIds.includes(event.follower.brokerId) !== true) return effects
  replica.witnesses = undefined
  return both(effects, expand(replica, now))
}

function noteAck(replica: LeaderReplica, event: Extract<ReplicaEvent, { type: 'followerAcked' }>, now: number): readonly ReplicaEffect[] {
  const follower = replica.followers.get(event.follower.brokerId)
  const rejection = fence(follower, event.follower)
  if (follower === undefined || rejection !== undefined) return rejection ?? NOTHING
  if (event.leaderEpoch !== replica.leaderEpoch) return NOTHING
  if (event.follower.brokerEpoch > follower.brokerEpoch) beginProgress(replica, follower, event.follower.brokerEpoch, now)
  if (event.ackableOffset <= follower.acknowledgedOffset) return NOTHING
  const offsetBefore = ackableOffsetOf(follower)
  follower.acknowledgedOffset = event.ackableOffset
  return progressed(replica, { brokerId: event.follower.brokerId, offsetBefore }, follower, now)
}

/** Rejects messages from before the follower's last registration: its log may have changed since (KIP-903). */
function fence(follower: Follower | undefined, sender: IsrMember): readonly ReplicaEffect[] | undefined {
  if (follower === undefined || sender.brokerEpoch >= Math.max(follower.brokerEpoch, follower.registeredEpoch)) return undefined
  return [{ type: 'rejectFollower', follower: sender, errorCode: STALE_BROKER_EPOCH }]
}

function progressed(
  replica: LeaderReplica,
  { brokerId, offsetBefore }: { readonly brokerId: number; readonly offsetBefore: number },
  follower: Follower,
  now: number,
): readonly ReplicaEffect[] {
  const offset = ackableOffsetOf(follower)
  if (offset >= replica.logEndOffset) follower.caughtUpMs = now
  else if (offset >= follower.goalOffset) follower.caughtUpMs = Math.max(follower.caughtUpMs, follower.goalMs)
  if (offset >= follower.goalOffset) {
    const limitMs = replica.lagTimeMaxMs
    // The lag of a follower spans up to two goals, so a third of the limit for each is in good time.
    if (offsetBefore < follower.goalOffset) noteLate(follower.lateness, { lateMs: now - follower.goalMs - limitMs / 3, limitMs }, now)
    follower.goalOffset = replica.logEndOffset
    follower.goalMs = now
  }
  if (isInMaximalIsr(replica, brokerId)) return advance(replica, now)
  return mayJoin(replica, brokerId, follower, now) ? expand(replica, now) : NOTHING
}

function followReplicas(replica: LeaderReplica, replicas: readonly BrokerState[], now: number): void {
  for (const brokerId of [...replica.followers.keys()]) {
    if (!replicas.some(broker => broker.brokerId === brokerId)) replica.followers.delete(brokerId)
  }
  for (const broker of replicas) {
    if (broker.brokerId === replica.brokerId) continue
    let follower = replica.followers.get(broker.brokerId)
    if (follower === undefined) {
      follower = {
        brokerEpoch: -1,
        registeredEpoch: -1,
        isLive: false,
        isDemoted: false,
        failedMs: broker.isLive ? Number.NEGATIVE_INFINITY : now,
        hasFetched: false,
        droppedAtOffset: UNKNOWN_OFFSET,
        fetchOffset: UNKNOWN_OFFSET,
        acknowledgedOffset: UNKNOWN_OFFSET,
        logStartOffset: UNKNOWN_OFFSET,
        caughtUpMs: now,
        goalOffset: replica.logEndOffset,
        goalMs: now,
        lateness: newLateness(),
      }
      replica.followers.set(broker.brokerId, follower)
    }
    noteBroker(replica, follower, broker, now)
  }
}

function noteBroker(replica: LeaderReplica, follower: Follower, broker: BrokerState, now: number): void {
  follower.registeredEpoch = broker.brokerEpoch
  if (follower.isLive && !broker.isLive) follower.failedMs = now
  follower.isLive = broker.isLive
  follower.isDemoted = broker.isDemoted === true
  if (broker.brokerEpoch > follower.brokerEpoch) beginProgress(replica, follower, broker.brokerEpoch, now)
}

/** The follower has registered again: its progress is unknown, and it has lagTimeMaxMs to catch up. */
function beginProgress(replica: LeaderReplica, follower: Follower, brokerEpoch: number, now: number): void {
  follower.brokerEpoch = brokerEpoch
  follower.fetchOffset = follower.acknowledgedOffset = follower.logStartOffset = follower.droppedAtOffset = UNKNOWN_OFFSET
  follower.caughtUpMs = follower.goalMs = now
  follower.goalOffset = replica.logEndOffset
}

// ------------------------------------------------------------------------------------------------------------------------- in-sync set

/** Proposes a set without the members that lacked records for too long. They count until the change is committed. */
function shrink(replica: LeaderReplica, tick: Extract<ReplicaEvent, { type: 'tick' }>, now: number): readonly ReplicaEffect[] {
  const { lagTimeMaxMs } = replica
  const pausedMs = now - replica.lastTickMs - lagTimeMaxMs
  replica.lastTickMs = now
  // This broker itself was paused, and could not notice the progress of its followers.
  if (pausedMs > 0) {
    for (const follower of replica.followers.values()) follower.caughtUpMs = Math.min(now, follower.caughtUpMs + pausedMs + lagTimeMaxMs)
    return NOTHING
  }
  // Records that the leader's own disk has not taken count against no follower, or a hung leader would drop all its successors.
  const { writtenOffset = replica.logEndOffset } = tick
  for (const follower of replica.followers.values()) if (ackableOffsetOf(follower) >= writtenOffset) follower.caughtUpMs = now
  if (!mayPropose(replica, now)) return NOTHING
  const left = withoutLagging(replica, tick, now, brokerId => {
    const follower = replica.followers.get(brokerId)
    return follower?.caughtUpMs === now ? undefined : follower
  })
  if (left.length === replica.isr.length) return NOTHING
  for (const [brokerId, follower] of replica.followers) {
    if (!replica.isr.includes(brokerId) || left.includes(brokerId)) continue
    follower.failedMs = now
    follower.droppedAtOffset = ackableOffsetOf(follower)
  }
  return propose(replica, left, 'lagging')
}

/** Proposes a set with the replicas that have all acknowledged records. They count from now on. */
function expand(replica: LeaderReplica, now: number): readonly ReplicaEffect[] {
  if (!mayPropose(replica, now)) return NOTHING
  let joined: number[] | undefined
  for (const [brokerId, follower] of replica.followers) {
    if (!replica.isr.includes(brokerId) && mayJoin(replica, brokerId, follower, now)) (joined ??= [...replica.isr]).push(brokerId)
  }
  return joined === undefined ? NOTHING : propose(replica, joined, 'caught up')
}

/**
 * Reaching the high watermark is not enough, because it does not move while too few replicas are in sync. Say the log ends at 10, and the
 * only follower is dropped at 7, where the high watermark then stays. The follower must fetch again, and get beyond 7.
 */
function mayJoin(replica: LeaderReplica, brokerId: number, follower: Follower, now: number): boolean {
  const { witnesses } = replica
  if (witnesses !== undefined && now < witnesses.awaitedUntilMs && !witnesses.brokerIds.includes(brokerId)) return false
  if ((follower.isDemoted || isOnProbation(follower, replica, now)) && replica.isr.length >= leastIsrOf(replica.effectiveMinIsr))
    return false
  const { isLive, brokerEpoch, registeredEpoch } = follower
  const offset = ackableOffsetOf(follower)
  if (!follower.hasFetched || (offset <= follower.droppedAtOffset && offset < replica.logEndOffset)) return false
  return isLive && brokerEpoch === registeredEpoch && offset >= replica.highWatermark && offset >= replica.epochStartOffset
}

function mayPropose(replica: LeaderReplica, now: number): boolean {
  return replica.proposedIsr === undefined && now >= replica.proposesFromMs
}

function propose(replica: LeaderReplica, isr: readonly number[], reason: 'lagging' | 'caught up'): readonly ReplicaEffect[] {
  replica.proposedIsr = isr
  const newIsr = isr.map(brokerId => ({
    brokerId,
    brokerEpoch: brokerId === replica.brokerId ? replica.brokerEpoch : (replica.followers.get(brokerId)?.registeredEpoch ?? -1),
  }))
  return [{ type: 'proposeIsr', newIsr, partitionEpoch: replica.partitionEpoch, reason }]
}

function both(first: readonly ReplicaEffect[], second: readonly ReplicaEffect[]): readonly ReplicaEffect[] {
  return first.length === 0 ? second : second.length === 0 ? first : [...first, ...second]
}
