// How the fetch requests of one follower come, for all its partitions together. A follower that goes on fetching is slow, not gone, and
// may lag for longer than replica.lag.time.max.ms (lag.ts).

/** The shortest of this many round trips counts: a longer one may include a pause of either process. */
const KEPT_ROUND_TRIPS = 8

export interface FollowerPace {
  /** Requests that wait for an answer. */
  waitingCount: number
  /** Time of the last answer; undefined before the first. */
  lastResponseMs: number | undefined
  /** Times from an answer to the next request, the oldest first. */
  readonly roundTripsMs: number[]
}

export function newPace(): FollowerPace {
  return { waitingCount: 0, lastResponseMs: undefined, roundTripsMs: [] }
}

export function noteRequest(pace: FollowerPace, now: number): void {
  if (pace.waitingCount++ > 0 || pace.lastResponseMs === undefined) return
  if (pace.roundTripsMs.push(now - pace.lastResponseMs) > KEPT_ROUND_TRIPS) pace.roundTripsMs.shift()
}

export function noteResponse(pace: FollowerPace, now: number): void {
  pace.waitingCount--
  pace.lastResponseMs = now
}

/** The time for which the follower could have fetched, and has not. */
export function silentMsOf({ waitingCount, lastResponseMs = Number.NEGATIVE_INFINITY }: FollowerPace, now: number): number {
  return waitingCount > 0 ? 0 : now - lastResponseMs
}

/** 0 until enough round trips are known. */
export function roundTripMsOf({ roundTripsMs }: FollowerPace): number {
  return roundTripsMs.length < KEPT_ROUND_TRIPS ? 0 : Math.min(...roundTripsMs)
}
