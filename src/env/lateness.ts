// A process does not always run when it should. Time limits must not blame others for that. There are two cases:
// - The machine is busy. Timers and answers come late again and again, so the limits between nodes grow with them: `Lateness`.
// - The process stood still with brokers and clients in it, as at a breakpoint. That time counts for none of them: `RunningTime`.

/** Less than this is the usual delay of a network or a disk. */
const USUAL_MS = 50
/** A delay is remembered for one to two periods. */
const PERIOD_MS = 30_000
/** Fewer delays than this are incidents, and change no limit. */
const REPEATS = 3
/** A limit grows by this many times the delay that repeats, because the rare delays are so much longer. */
const MARGIN = 4
/** A limit grows to at most this many times its configured value. */
const MAX_STRETCH = 4

/** The longest recent delays of one source, such as the timers of this process or the answers of another node. */
export interface Lateness {
  /** The time at which the current period began. */
  sinceMs: number
  /** The longest delays of the current period and of the one before, in milliseconds: at most `REPEATS` each, the longest first. */
  current: readonly number[]
  before: readonly number[]
  /** The time at which the last delay ended. */
  notedMs: number
}

export function newLateness(): Lateness {
  return { sinceMs: Number.NEGATIVE_INFINITY, current: NO_DELAYS, before: NO_DELAYS, notedMs: Number.NEGATIVE_INFINITY }
}

const NO_DELAYS: readonly number[] = []

/**
 * Notes that something has come now, `lateMs` after it was due. Delays that overlap count as one.
 * @param limitMs  the limit that is to grow. A delay that it could never cover is an outage, and is ignored
 */
export function noteLate(
  lateness: Lateness,
  { lateMs, limitMs }: { readonly lateMs: number; readonly limitMs: number },
  now: number,
): void {
  if (!(lateMs > USUAL_MS && lateMs < MAX_STRETCH * limitMs) || now - lateMs < lateness.notedMs) return
  lateness.notedMs = now
  if (now - lateness.sinceMs >= PERIOD_MS) {
    const isNext = now - lateness.sinceMs < 2 * PERIOD_MS
    lateness.before = isNext ? lateness.current : NO_DELAYS
    lateness.current = NO_DELAYS
    lateness.sinceMs = isNext ? lateness.sinceMs + PERIOD_MS : now
  }
  lateness.current = longestOf([...lateness.current, lateMs])
}

/** The delay that was reached at least three times of late; 0 if there is none. */
export function repeatedDelayMs({ sinceMs, current, before }: Lateness, now: number): number {
  if (now - sinceMs >= 2 * PERIOD_MS) return 0
  return (now - sinceMs >= PERIOD_MS ? current : longestOf([...current, ...before]))[REPEATS - 1] ?? 0
}

/** A time limit that allows for delays like this one. */
export function stretched(limitMs: number, { delayMs }: { readonly delayMs: number }): number {
  return Math.min(limitMs + MARGIN * delayMs, MAX_STRETCH * limitMs)
}

function longestOf(delaysMs: number[]): number[] {
  return delaysMs.sort((a, b) => b - a).slice(0, REPEATS)
}

// ------------------------------------------------------------------------------------------------------------------------ standing still

/** While `RunningTime` watches, the clock must be read at this interval. */
export const PULSE_MS = 1000
/** If the clock was not read for this long, the process stood still. */
const STOOD_STILL_MS = 2 * PULSE_MS
/** A standstill counts as this much, so that time passes even in a process that does little else. */
const COUNTED_MS = 100

/** A monotonic time without the standstills of the process. */
export interface RunningTime {
  /** The monotonic clock at its last reading; undefined while standstills count as any other time. */
  readMs: number | undefined
  /** Sum of the times that were left out. */
  skippedMs: number
}

export function runningTime(time: RunningTime, monotonicMs: number): number {
  if (time.readMs !== undefined) {
    if (monotonicMs - time.readMs > STOOD_STILL_MS) time.skippedMs += monotonicMs - time.readMs - COUNTED_MS
    time.readMs = monotonicMs
  }
  return monotonicMs - time.skippedMs
}
