// Measures this process for the page of metrics. Only a node that serves metrics loads this file.
import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import type { Performance } from 'node:perf_hooks'
import type { Clock } from '../../env.ts'
import { LastKnown } from '../../last-known.ts'
import { openFileLimit } from '../file-limit.ts'
import { processUsage } from '../process.ts'

const OPEN_FILES = '/proc/self/fd'
const LOOP_SAMPLE_MS = 20
/** Shortest time over which the idle share is taken. Over a shorter one, a second monitor would see only the work for the first. */
const IDLE_WINDOW_MS = 10_000

/** Measures this process and its event loop from now on. */
export function processReadings(clock: Clock) {
  const startedAt = Date.now() - process.uptime() * 1000
  // An import would move to the top of the bundle, where every start pays for it.
  const { monitorEventLoopDelay, performance } = process.getBuiltinModule('node:perf_hooks')
  const delays = monitorEventLoopDelay({ resolution: LOOP_SAMPLE_MS })
  delays.enable()
  // Node counts the time between two samples.
  const delayMs = (nanoseconds: number) => Math.max(0, nanoseconds / 1e6 - LOOP_SAMPLE_MS)
  const idleShare = idleShares(performance)
  const maxFiles = existsSync(OPEN_FILES) ? openFileLimit() : undefined
  const openFiles = new LastKnown(clock, Number.NaN, openFileCount)
  return {
    async take() {
      const loopDelay = { p99Ms: delayMs(delays.percentile(99)), maxMs: delayMs(delays.max) }
      delays.reset()
      const files = maxFiles === undefined ? undefined : { open: await openFiles.read(), max: maxFiles }
      return { ...processUsage(), startedAt, loopDelay, idleShare: idleShare(), files }
    },
    end: () => void delays.disable(),
  }
}

/** Returns a function that tells the idle share of the event loop, since one of its earlier calls. */
function idleShares(performance: Performance): () => number {
  let older = performance.eventLoopUtilization()
  let newer = older
  return () => {
    const now = performance.eventLoopUtilization()
    const { idle, active } = performance.eventLoopUtilization(now, newer)
    if (idle + active >= IDLE_WINDOW_MS) [older, newer] = [newer, now]
    return 1 - performance.eventLoopUtilization(now, older).utilization
  }
}

/** Linux only. The descriptor by which the list is read does not count. */
async function openFileCount(): Promise<number> {
  return (await readdir(OPEN_FILES)).length - 1
}
