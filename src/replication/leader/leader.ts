// The state of a partition's leader, and the rules that advance its high watermark and change its ISR.
// Sources: KIP-101, KIP-279, KIP-320 (fetches are validated by epoch), KIP-497 (maximal ISR), KIP-903 (broker epochs in the ISR), KIP-966
// (min ISR); kafka.cluster.Partition.
//
// Differences from Kafka:
// - A replica's progress is its *ackable* offset, not its log end offset. By default that is the flushed offset, so acks=all means that all
//   in-sync replicas have the record on disk.
// - A follower reports that offset in a separate ack message, not in its fetches (`ackableOffsetOf`).
// - A follower may lag for longer while it, or this node, is slow (lag.ts).
// - A broker that was demoted for being slow (src/metadata/decide/demotions.ts), or has just failed (lag.ts), joins only an ISR that would
//   otherwise be too small.
// - The high watermark stops when this broker's lease expires. Heartbeats to the controller renew the lease.
// - The ISR and the configuration change only through the metadata log. An AlterPartition response can only refuse a proposal.

import { type Lateness, newLateness, noteLate } from '../../env/lateness.ts'
import { leastIsrOf } from '../../metadata/decide/moves.ts'
import { STALE_BROKER_EPOCH } from '../../protocol/errors.ts'
import { assert } from '../../util/assert.ts'
import type { IsrMember } from '../replication-world.ts'
import { isOnProbation, type Slowness, withoutLagging } from './lag.ts'

export interface LeaderReplica {
  readonly brokerId: number
  /** This broker's epoch, which is sent with ISR proposals. */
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
  /** The ISR that was proposed to the controller, while the outcome is unknown. Only one proposal can be pending. */
  proposedIsr: readonly number[] | undefined
  /** End of the back-off after a refused ISR proposal. */
  proposesFromMs: number
  /** min(min.insync.replicas, number of replicas). */
  effectiveMinIsr: number
  leaseUntilMs: number
  logEndOffset: number
  /**
   * This broker may acknowledge records below this offset. It is the flushed offset with flush.messages=1, otherwise the written offset.
   */
  ackableOffset: number
  /** Exclusive; consumers read below it. Never moves back within a leader epoch. */
  highWatermark: number
  /** All replicas but the leader, by broker id. */
  readonly followers: Map<number, Follower>
  lastTickMs: number
  /** The longest recent flush of this node, as of the last tick. */
  flushMs: number
  /** Bytes that the high watermark has passed since this leadership began. Parked fetches use it to count how much they could read. */
  visibleBytes: number
  /** The sizes of appended batches, the oldest first. Those from index `firstUnseen` on are not yet visible to consumers. */
  readonly unseen: { readonly endOffset: number; readonly sizeBytes: number }[]
  firstUnseen: number
}

/** The leader's view of one follower. Its progress is reset when the leader epoch or the follower's broker epoch changes. */
export interface Follower {
  /** The broker epoch that the follower had when it reported the offsets in this object; -1 if it has reported none. */
  brokerEpoch: number
  /** The broker epoch in the metadata log; -1: the broker is not registered. */
  registeredEpoch: number
  /** True if the follower's broker is registered, not fenced, and not shutting down. */
  isLive: boolean
  isKeptOut: boolean
  /** The last time at which the follower was fenced, or proposed for removal from the ISR. */
  failedMs: number
  /** True if the follower has fetched since it last left the ISR. */
  hasFetched: boolean
  /** The follower's durable offset when the ISR last shrank to one without it; -1 if that never happened. */
  droppedAtOffset: number
  /** The follower's last valid fetch offset, below which its log matches the leader's; -1 if it has none in this leader epoch. */
  fetchOffset: number
  /** The durable offset that the follower last acknowledged. It can be ahead of `fetchOffset`, because an ack can overtake a fetch. */
  acknowledgedOffset: number
  logStartOffset: number
  /** The last time at which the follower had all records. */
  caughtUpMs: number
  /**
   * The offset that the follower must reach next: the leader's log end offset at time `goalMs`. A follower that reaches it counts as caught
   * up as of `goalMs`, and the current log end offset becomes its next goal.
   */
  goalOffset: number
  goalMs: number
  /** The follower's recent delays in catching up with the leader's log end. Repeated delays raise its lag limit. */
  readonly lateness: Lateness
}

/** The state of a broker in the metadata log. */
export interface BrokerState {
  readonly brokerId: number
  /** The epoch of the broker's registration; -1 if it is not registered. */
  readonly brokerEpoch: number
  readonly isLive: boolean
  /** True if the controller has demoted the broker or reports it as stalled, and the partition can do without it. Default: false. */
  readonly isKeptOut?: boolean
}

export type ReplicaEvent =
  | { readonly type: 'appended'; readonly endOffset: number; readonly sizeBytes: number }
  | { readonly type: 'ackable'; readonly endOffset: number }
  /** The disk is full, and records that were appended but not written are dropped. */
  | { readonly type: 'truncated'; readonly endOffset: number }
  /** A follower sent a valid fetch: it has this leader epoch, its offset is in range, and the logs do not diverge. */
  | { readonly type: 'followerFetched'; readonly follower: IsrMember; readonly fetchOffset: number; readonly logStartOffset: number }
  | { readonly type: 'followerAcked'; readonly follower: IsrMember; readonly leaderEpoch: number; readonly ackableOffset: number }
  | { readonly type: 'brokerChanged'; readonly broker: BrokerState }
  | {
      readonly type: 'isrCommitted'
      readonly isr: readonly number[]
      readonly partitionEpoch: number
      readonly replicas: readonly BrokerState[]
    }
  /** The controller refused the proposal. */
  | { readonly type: 'isrRefused'; readonly partitionEpoch: number }
  | { readonly type: 'minIsrChanged'; readonly effectiveMinIsr: number }
  | { readonly type: 'leased'; readonly untilMs: number }
  /** The periodic check for lagging followers. They can fetch up to `writtenOffset`, which defaults to the log end offset. */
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
    /** The brokers of the partition's replicas. The list may include the leader itself. */
    replicas: readonly BrokerState[]
    effectiveMinIsr: number
    lagTimeMaxMs: number
    leaseUntilMs: number
    logStartOffset: number
    logEndOffset: number
    ackableOffset: number
    /** The last high watermark known before this leadership; 0: none. */
    highWatermark: number
  },
  now: number,
): LeaderReplica {
  assert(o.ackableOffset <= o.logEndOffset, `durable offset ${o.ackableOffset} is above the log end offset ${o.logEndOffset}`)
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
    lastTickMs: now,
    flushMs: 0,
    visibleBytes: 0,
    unseen: [],
    firstUnseen: 0,
  }
  followReplicas(replica, o.replicas, now)
  advance(replica, now)
  // The size of records from earlier epochs is unknown. Assume a huge size, so that committing them wakes every parked fetch.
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
      assert(
        event.endOffset >= replica.highWatermark,
        `log truncated to ${event.endOffset}, below the high watermark ${replica.highWatermark}`,
      )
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
    case 'tick':
      replica.flushMs = event.flushMs ?? 0
      return both(shrink(replica, event, now), expand(replica, now))
  }
}

/** Whether an acks=all append may begin: the ISR is large enough, and the lease is not over. */
export function hasEnoughReplicas(replica: LeaderReplica, now: number): boolean {
  return replica.isr.length >= replica.effectiveMinIsr && now <= replica.leaseUntilMs
}

/** True once the high watermark covers all that earlier leaders may have acknowledged. Until then, ListOffsets has no latest offset. */
export function knowsLatest(replica: LeaderReplica): boolean {
  return replica.highWatermark >= replica.epochStartOffset
}

/**
 * The next time at which a follower that holds up writes reaches `lagTimeMaxMs`; Infinity if no write is waiting. The time may be slightly
 * in the past, because a follower that keeps fetching gets a longer limit.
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

/** The uncommitted bytes of this leader epoch that the follower has not fetched yet; 0 if the broker is not a follower. */
export function bytesAheadOf({ followers, unseen, firstUnseen }: LeaderReplica, brokerId: number): number {
  const fetchOffset = followers.get(brokerId)?.fetchOffset ?? Number.POSITIVE_INFINITY
  let bytes = 0
  for (let i = unseen.length - 1; i >= firstUnseen && unseen[i]!.endOffset > fetchOffset; i--)
    if (unseen[i]!.sizeBytes !== UNKNOWN_SIZE_BYTES) bytes += unseen[i]!.sizeBytes
  return bytes
}

/**
 * The offset up to which the follower's log is both durable and known to match the leader's.
 *
 * Example: a follower that fetches at 10 and has acknowledged 7 counts as 7, because offsets 7 to 9 may not be flushed. If it then
 * acknowledges 12 before its next fetch, it counts as 10, because only a fetch is checked for divergence.
 */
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
 * Advances the high watermark to the smallest durable offset in the maximal ISR (committed and proposed members). It never moves back. It
 * does not advance while the committed ISR is below min.insync.replicas, or the broker's lease has expired. Records of earlier
 * epochs are committed all at once, when each member has reached this epoch (src/log/state/reached-epoch.ts).
 *
 * Example: leader 1 has flushed up to 10, follower 2 up to 9, and follower 3 up to 7. The ISR is [1, 2], and [1, 2, 3] is proposed. The
 * high watermark stops at 7, because the controller may already have added 3, and could elect it. If the proposal is refused, the high
 * watermark moves to 9.
 */
function advance(replica: LeaderReplica, now: number): readonly ReplicaEffect[] {
  if (!hasEnoughReplicas(replica, now)) return NOTHING
  let offset = Math.min(replica.logEndOffset, replica.ackableOffset)
  for (const [brokerId, follower] of replica.followers) {
    if (isInMaximalIsr(replica, brokerId)) offset = Math.min(offset, ackableOffsetOf(follower))
  }
  if (offset <= replica.highWatermark || offset < replica.epochStartOffset) return NOTHING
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
  assert(event.endOffset > replica.logEndOffset, `append ends at ${event.endOffset}, not above the log end offset ${replica.logEndOffset}`)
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
  assert(event.fetchOffset <= replica.logEndOffset, `fetch offset ${event.fetchOffset} is above the log end offset ${replica.logEndOffset}`)
  const follower = replica.followers.get(event.follower.brokerId)
  const rejection = fence(follower, event.follower)
  if (follower === undefined || rejection !== undefined) return rejection ?? NOTHING
  if (event.follower.brokerEpoch > follower.brokerEpoch) beginProgress(replica, follower, event.follower.brokerEpoch, now)
  const offsetBefore = ackableOffsetOf(follower)
  // The follower has truncated its log, so its acknowledgement of the removed records no longer holds.
  if (event.fetchOffset < follower.fetchOffset) follower.acknowledgedOffset = Math.min(follower.acknowledgedOffset, event.fetchOffset)
  follower.fetchOffset = event.fetchOffset
  follower.hasFetched = true
  follower.logStartOffset = event.logStartOffset
  return progressed(replica, { brokerId: event.follower.brokerId, offsetBefore }, follower, now)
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
    // The follower's lag can add up over two consecutive catch-ups to `goalOffset`, so each must take less than half the lag limit. To
    // leave a margin, the time beyond a third counts as a delay. Repeated delays raise the limit.
    if (offsetBefore < follower.goalOffset) noteLate(follower.lateness, { lateMs: now - follower.goalMs - limitMs / 3, limitMs }, now)
    follower.goalOffset = replica.logEndOffset
    follower.goalMs = now
  }
  if (isInMaximalIsr(replica, brokerId)) return advance(replica, now)
  return mayJoin(replica, follower, now) ? expand(replica, now) : NOTHING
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
        isKeptOut: false,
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
  follower.isKeptOut = broker.isKeptOut === true
  if (broker.brokerEpoch > follower.brokerEpoch) beginProgress(replica, follower, broker.brokerEpoch, now)
}

/** Resets a follower's progress after its broker has registered again. The follower then has `lagTimeMaxMs` to catch up. */
function beginProgress(replica: LeaderReplica, follower: Follower, brokerEpoch: number, now: number): void {
  follower.brokerEpoch = brokerEpoch
  follower.fetchOffset = follower.acknowledgedOffset = follower.logStartOffset = follower.droppedAtOffset = UNKNOWN_OFFSET
  follower.caughtUpMs = follower.goalMs = now
  follower.goalOffset = replica.logEndOffset
}

// --------------------------------------------------------------------------------------------------------------------------------- ISR

/** Proposes an ISR without the followers that have lagged for too long. The high watermark waits for them until that is committed. */
function shrink(replica: LeaderReplica, tick: Extract<ReplicaEvent, { type: 'tick' }>, now: number): readonly ReplicaEffect[] {
  const { lagTimeMaxMs } = replica
  const pausedMs = now - replica.lastTickMs - lagTimeMaxMs
  replica.lastTickMs = now
  // A long gap between ticks means that this broker was paused. Do not count that time as lag of its followers.
  if (pausedMs > 0) {
    for (const follower of replica.followers.values()) follower.caughtUpMs = Math.min(now, follower.caughtUpMs + pausedMs + lagTimeMaxMs)
    return NOTHING
  }
  // A follower that has all written records is caught up, even if more are queued for the leader's disk. Otherwise a leader with a hung
  // disk would remove every replica that could replace it.
  const { writtenOffset = replica.logEndOffset } = tick
  for (const follower of replica.followers.values()) if (ackableOffsetOf(follower) >= writtenOffset) follower.caughtUpMs = now
  if (!mayPropose(replica, now)) return NOTHING
  const left = withoutLagging(replica, tick, now, brokerId => {
    const follower = replica.followers.get(brokerId)
    return follower?.caughtUpMs === now ? undefined : follower
  })
  if (left.length === replica.isr.length) return NOTHING
  for (const [brokerId, follower] of replica.followers) {
    if (left.includes(brokerId)) continue
    if (replica.isr.includes(brokerId)) follower.failedMs = now
    follower.droppedAtOffset = ackableOffsetOf(follower)
  }
  return propose(replica, left, 'lagging')
}

/** Proposes an ISR that adds the followers that have caught up. The high watermark waits for them from now on. */
function expand(replica: LeaderReplica, now: number): readonly ReplicaEffect[] {
  if (!mayPropose(replica, now)) return NOTHING
  let joined: number[] | undefined
  for (const [brokerId, follower] of replica.followers) {
    if (!replica.isr.includes(brokerId) && mayJoin(replica, follower, now)) (joined ??= [...replica.isr]).push(brokerId)
  }
  return joined === undefined ? NOTHING : propose(replica, joined, 'caught up')
}

/**
 * True if the follower may join the ISR. Reaching the high watermark is not always enough:
 * - The log ends at 10, and the only follower is removed at 7. Below min.insync.replicas, the high watermark stays at 7. The follower must
 *   fetch again and get beyond 7, or a stuck follower would rejoin at once. So must a demoted one that stands in: it may be cut off too,
 *   and by joining it would end the removed follower's place in the ELR.
 * - A new leader starts its epoch at 10 with a high watermark of 7. The previous leader may have committed offsets 7 to 9, so the follower
 *   must reach 10.
 */
function mayJoin(replica: LeaderReplica, follower: Follower, now: number): boolean {
  if ((follower.isKeptOut || isOnProbation(follower, replica, now)) && replica.isr.length >= leastIsrOf(replica.effectiveMinIsr))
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
