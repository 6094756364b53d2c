// Plans the faults of `ottla chaos run`. The plan depends only on the seed.
// Only one node at a time has a fault, so a majority always works.
import { SeededRandom } from '../../../env/virtual/random.ts'
import type { Fault } from '../../testing/faults/table.ts'

export interface ScheduledFault {
  readonly fault: Fault
  /** A fault that aims at a leader hits another node if this one leads nothing by then. */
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

/** A fault that aims at a leader lasts this much longer, so that a short stall shows a new leader, and not the end of the fault. */
const AT_LEADER_MS = 7000

/** True for the faults under which a leader stays alive, but cannot commit. */
export function aimsAtLeader(fault: Fault): boolean {
  return fault === 'hung-disk' || fault === 'cut-off-leader'
}

export interface ClusterLayout {
  /** `broker.demotion.enable`. It is off unless a fault needs it, because a slow disk is meant to delay the load. */
  readonly hasDemotion: boolean
  /** The id of one more node, which is the only controller, and which no fault hits. Undefined: all brokers are controllers too. */
  readonly controller: number | undefined
}

export function layoutFor(faults: readonly Fault[], brokerCount: number): ClusterLayout {
  return { hasDemotion: faults.some(aimsAtLeader), controller: faults.includes('cut-off-leader') ? brokerCount + 1 : undefined }
}

export function chaosSchedule(
  seed: number,
  o: { readonly nodes: number; readonly durationMs: number; readonly faults: readonly Fault[] },
): ScheduledFault[] {
  const random = new SeededRandom(seed, 'chaos')
  const schedule: ScheduledFault[] = []
  for (let atMs = FIRST_MS; ; ) {
    const usualMs = Math.round(random.between(...LASTS_MS))
    const fault = random.pick(o.faults)
    const drawnMs = usualMs + (aimsAtLeader(fault) ? AT_LEADER_MS : 0)
    // The first fault is cut to fit, so that a short run has one too.
    const lastsMs = schedule.length === 0 ? Math.min(drawnMs, o.durationMs - atMs) : drawnMs
    if (lastsMs <= 0 || atMs + lastsMs > o.durationMs) return schedule
    schedule.push({ fault, node: 1 + random.integer(o.nodes), atMs, lastsMs })
    atMs += lastsMs + Math.round(random.between(...REST_MS))
  }
}
