// The recent waits of one kind, which do not overlap, and whether they were long again and again.
import { HEALED_MS, LONG_WAIT_MS, OUTAGE_MS, OUTAGES, SERIES, SLOW_TOTAL_MS, VERY_LONG_WAIT_MS } from '../../limits/leadership.ts'
import type { Wait } from '../../metadata/controller/leadership/evidence.ts'

/** Oldest first. */
export type WaitSeries = { readonly endedMs: number; readonly waitMs: number; readonly idleMs: number }[]

/**
 * @param idleMs  the part of the wait in which the node had nothing else to do. Only that part can make a series slow. Example: an append
 *   waits behind 100 flushes, which start four at a time, once for each turn of a busy event loop. With turns of 20 ms, it takes 500 ms on
 *   the fastest disk. The mean has the whole wait, so that busy nodes do not make an idle node look slow.
 */
export function noteWait(series: WaitSeries, waitMs: number, now: number, idleMs: number = waitMs): void {
  series.push({ endedMs: now, waitMs, idleMs })
  forgetOld(series, now)
}

/**
 * @param waitingMs  the time so far of a wait that has not ended; 0 if there is none
 * @returns undefined if there were no waits of late
 */
export function summaryOf(series: WaitSeries, waitingMs: number, now: number): Omit<Wait, 'nodeId'> | undefined {
  forgetOld(series, now)
  const waits = [...series.map(({ waitMs }) => waitMs), ...(waitingMs >= LONG_WAIT_MS ? [waitingMs] : [])]
  if (waits.length === 0) return undefined
  const long = [...series.map(({ idleMs }) => idleMs), waitingMs].filter(ms => ms >= LONG_WAIT_MS)
  const hasOutages = long.filter(ms => ms >= OUTAGE_MS).length >= OUTAGES.count
  const isSlow = hasOutages || long.reduce((sum, ms) => sum + Math.min(ms, VERY_LONG_WAIT_MS), 0) >= SLOW_TOTAL_MS
  return { meanMs: meanOf(waits), slowMs: isSlow ? meanOf(long) : 0 }
}

export function hasLongWait(series: WaitSeries): boolean {
  return series.some(({ waitMs }) => waitMs >= LONG_WAIT_MS)
}

function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value) / values.length
}

export function forgetOld(series: WaitSeries, now: number): void {
  for (let at = 0; at < series.length;) {
    const { endedMs, waitMs } = series[at]!
    if (now - endedMs <= (series.length > SERIES.leastWaits ? SERIES.windowMs : HEALED_MS)) return
    if (waitMs >= OUTAGE_MS && now - endedMs <= OUTAGES.keptMs) at++
    else if (at === 0) series.shift()
    else series.splice(at, 1)
  }
}
