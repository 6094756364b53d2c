// Plans the faults of `ottla chaos run`. The plan depends only on the seed.
// Only one node at a time has a fault, so a majority always works.
import { SeededRandom } from '../../../env/virtual/random.ts'
import type { Fault } from '../../testing/faults/table.ts'

export interface ScheduledFault {
  readonly fault: Fault
  readonly node: number
  /** Start of the fault, in milliseconds since the start of the run. */
  readonly atMs: number
  /** Duration in milliseconds. After it the node is started again, resumed or healed. */
  readonly lastsMs: number
}

const FIRST_MS = 1000
/** Pause between two faults, in which replicas get in sync again and the end of a stall becomes visible. */
const REST_MS = [2500, 5000] as const
const LASTS_MS = [500, 5000] as const

export function chaosSchedule(
  seed: number,
  o: { readonly nodes: number; readonly durationMs: number; readonly faults: readonly Fault[] },
): ScheduledFault[] {
  const random = new SeededRandom(seed, 'chaos')
  const schedule: ScheduledFault[] = []
  for (let atMs = FIRST_MS; ; ) {
    const drawnMs = Math.round(random.between(...LASTS_MS))
    // The first fault is cut to fit, so that a short run has one too.
    const lastsMs = schedule.length === 0 ? Math.min(drawnMs, o.durationMs - atMs) : drawnMs
    if (lastsMs <= 0 || atMs + lastsMs > o.durationMs) return schedule
    schedule.push({ fault: random.pick(o.faults), node: 1 + random.integer(o.nodes), atMs, lastsMs })
    atMs += lastsMs + Math.round(random.between(...REST_MS))
  }
}
