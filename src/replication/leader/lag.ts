// How long a member of the in-sync set may lack records. Kafka has one limit, replica.lag.time.max.ms. Here that is the lower bound:
// - The limit grows while the follower, or this node, is late again and again (src/env/lateness.ts).
// - A follower that goes on fetching also gets the time that its distance and this node's disk need.
// - It gets neither if the controller has found that its broker has stalled.
// - If the partition takes no writes without it, such a follower gets Kafka's default of 30 s. Slow writes are better than none.
// - So does one that has not begun to follow this partition, while no write waits. It may have thousands of other logs to open first.
import { type Lateness, repeatedDelayMs, stretched } from '../../env/lateness.ts'
import { type FollowerPace, roundTripMsOf, silentMsOf } from './follower-pace.ts'

/** A follower that goes on fetching may lag for at most this long, unless replica.lag.time.max.ms is longer. It is Kafka's default. */
const LONGEST_LAG_MS = 30_000
/** It may lag by this many of its round trips. It copies 1 MiB in each, and producers can have far more under way. */
const LAG_ROUND_TRIPS = 200
/** And by this many flushes of the leader: a lag spans two goals, and each waits for up to two flushes on either side. */
const LAG_FLUSHES = 8
/** If flushes take `leastMs` or longer, a follower that has failed stays out for this many of them, and `mostMs` at most. */
const PROBATION = { leastMs: 500, flushes: 10, mostMs: 20_000 }

/** The times that this broker has measured. A missing one counts as 0, and a follower without a pace as silent. */
export interface Slowness {
  /** The delay that repeats on this node. */
  readonly delayMs?: number
  /** The longest recent flush of this node. */
  readonly flushMs?: number
  /** The brokers that have stalled, as the controller says. */
  readonly stalledIds?: readonly number[]
  /** By the broker id of the follower. */
  readonly paces?: ReadonlyMap<number, FollowerPace>
}

interface LedPartition {
  readonly isr: readonly number[]
  readonly effectiveMinIsr: number
  readonly lagTimeMaxMs: number
  readonly highWatermark: number
  readonly logEndOffset: number
}

/** A follower that lacks records. */
interface Behind {
  /** The last time at which it had all records. */
  readonly caughtUpMs: number
  readonly lateness: Lateness
  /** Negative before its first fetch in this leader epoch. */
  readonly fetchOffset: number
}

/** `slow`: the follower lags for longer than it should, but it goes on fetching. */
type Standing = 'in time' | 'slow' | 'given up'

/**
 * Returns the members that stay in the in-sync set.
 * @param behindOf  returns undefined for a member that has all records
 */
export function withoutLagging(
  { isr, effectiveMinIsr, lagTimeMaxMs, highWatermark, logEndOffset }: LedPartition,
  slowness: Slowness,
  now: number,
  behindOf: (brokerId: number) => Behind | undefined,
): readonly number[] {
  const standing = (brokerId: number): Standing => {
    const behind = behindOf(brokerId)
    if (behind === undefined || now - behind.caughtUpMs <= lagTimeMaxMs) return 'in time'
    const byPace = standingOf(behind, slowness, { lagTimeMaxMs, pace: slowness.paces?.get(brokerId) }, now)
    if (byPace === 'given up') return byPace
    if (slowness.stalledIds?.includes(brokerId) === true) return 'slow'
    return behind.fetchOffset < 0 && highWatermark === logEndOffset ? 'in time' : byPace
  }
  const inTime = isr.filter(brokerId => standing(brokerId) === 'in time')
  if (inTime.length >= effectiveMinIsr) return inTime
  const alive = isr.filter(brokerId => standing(brokerId) !== 'given up')
  return alive.length >= effectiveMinIsr ? alive : inTime
}

/** True if the follower should not rejoin yet: if it failed again, writes would wait for several slow flushes. */
export function isOnProbation({ failedMs }: { readonly failedMs: number }, { flushMs = 0 }: Slowness, now: number): boolean {
  return flushMs >= PROBATION.leastMs && now < failedMs + Math.min(PROBATION.flushes * flushMs, PROBATION.mostMs)
}

function standingOf(
  { caughtUpMs, lateness }: Behind,
  { delayMs = 0, flushMs = 0 }: Slowness,
  { lagTimeMaxMs, pace }: { readonly lagTimeMaxMs: number; readonly pace: FollowerPace | undefined },
  now: number,
): Standing {
  const lagMs = now - caughtUpMs
  const limitMs = stretched(lagTimeMaxMs, { delayMs: Math.max(delayMs, repeatedDelayMs(lateness, now)) })
  if (lagMs <= limitMs) return 'in time'
  if (pace === undefined || lagMs > LONGEST_LAG_MS) return 'given up'
  const roundTripMs = roundTripMsOf(pace)
  if (silentMsOf(pace, now) > stretched(limitMs, { delayMs: roundTripMs })) return 'given up'
  return lagMs <= limitMs + LAG_ROUND_TRIPS * roundTripMs + LAG_FLUSHES * flushMs ? 'in time' : 'slow'
}
