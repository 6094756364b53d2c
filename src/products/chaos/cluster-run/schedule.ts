// Plans the faults of `ottla chaos run`. The plan depends only on the seed.
// Faults come one after another, in rounds that have each kind once.
import { SeededRandom } from '../../../env/virtual/random.ts'
import type { RunFault } from './victims.ts'

export interface ScheduledFault {
  readonly fault: RunFault
  /** The broker that the seed has drawn. A fault that aims at a role may hit another node (victims.ts). */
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

/** A fault that stalls a leader lasts this much longer, so that a short stall shows a new leader, and not the end of the fault. */
const AT_LEADER_MS = 7000
/** The time that a rolling restart is given for each broker. It takes as long as the brokers need. */
const RESTART_MS = 2000

/** True for the faults under which a leader stays alive, but cannot commit. */
function stallsLeader(fault: RunFault): boolean {
  return fault === 'hung-disk' || fault === 'cut-off-leader'
}

export interface ClusterLayout {
  /** `broker.demotion.enable`. It is off unless a fault needs it, because a slow disk is meant to delay the load. */
  readonly hasDemotion: boolean
  /** The id of one more node, which is the only controller. Only `kill-controller` hits it. Undefined: all brokers are controllers too. */
  readonly controller: number | undefined
}

export function layoutFor(faults: readonly RunFault[], brokerCount: number): ClusterLayout {
  return { hasDemotion: faults.some(stallsLeader), controller: faults.includes('cut-off-leader') ? brokerCount + 1 : undefined }
}

export function chaosSchedule(
  seed: number,
  o: { readonly nodes: number; readonly durationMs: number; readonly faults: readonly RunFault[] },
): ScheduledFault[] {
  const random = new SeededRandom(seed, 'chaos')
  const schedule: ScheduledFault[] = []
  const left = new Set<RunFault>()
  for (let atMs = FIRST_MS; ;) {
    if (left.size === 0) for (const fault of o.faults) left.add(fault)
    const usualMs = Math.round(random.between(...LASTS_MS))
    const fault = random.pick([...left])
    left.delete(fault)
    const drawnMs = lengthOf(fault, usualMs, o.nodes)
    // The first fault is cut to fit, so that a short run has one too.
    const lastsMs = schedule.length === 0 ? Math.min(drawnMs, o.durationMs - atMs) : drawnMs
    if (lastsMs <= 0 || atMs + lastsMs > o.durationMs) return schedule
    schedule.push({ fault, node: 1 + random.integer(o.nodes), atMs, lastsMs })
    atMs += lastsMs + Math.round(random.between(...REST_MS))
  }
}

/** A duration in which each of these faults happens, with any seed. */
export function roundMs(faults: readonly RunFault[], nodes: number): number {
  return [...new Set(faults)].reduce((sum, fault) => sum + lengthOf(fault, LASTS_MS[1], nodes) + REST_MS[1], FIRST_MS - REST_MS[1])
}

function lengthOf(fault: RunFault, usualMs: number, nodes: number): number {
  return fault === 'rolling-restart' ? nodes * RESTART_MS : usualMs + (stallsLeader(fault) ? AT_LEADER_MS : 0)
}
