// Decides when no more records are to be expected. A topic that has each record once may get one again long after a fault: a producer
// tries again, a group finds its dead member and repeats that member's work, or a paused process finishes work that another has done.

import type { SimProcess } from '../../../env/virtual/host.ts'
import type { KafkaView } from '../../testing/fixtures/kafka-view.ts'
import type { Fault } from '../faults.ts'

/** Lets a program finish the writes that it is at. */
const LEAST_MS = 2000
/** Longer than the clients' default time limit of a request, and than their longest pause between two attempts. */
export const AFTER_FAULT_MS = 35_000
/** Longer than the clients' default sessions and transactions. A group that still has a lag then is taken to keep it. */
const MOST_MS = 90_000
/** The shortest session that brokers allow by default. A process that is away for less time keeps its work. */
const SHORTEST_SESSION_MS = 6000
/** A fault that outlasts a wait counts as a state of the cluster after this time. */
export const STATE_AFTER_MS = 60_000
/** The longest pause or cut of a program whose end a matcher waits for. */
export const LONGEST_ABSENCE_MS = 3_600_000

/** A fault that has begun. Its times are those of the world. */
export interface Disturbance extends Pick<Fault, 'type' | 'target'> {
  readonly isOfProgram: boolean
  /** The process of the target at that time. */
  readonly process: SimProcess
  readonly since: number
  /** Infinity if it never ends. */
  readonly lastsMs: number
}

/** A process of a program that is paused or cut off, or has just come back. */
export interface Absence extends Pick<Fault, 'type' | 'target'> {
  readonly lastsMs: number
  /** Virtual time until it has come back and has had time to act. */
  readonly restMs: number
}

export interface Quiet {
  /** Virtual time since the wait began. */
  readonly waitedMs: number
  /** Virtual time since the last fault was over; Infinity if there was none. */
  readonly sinceFaultMs: number
}

export async function isAtRest(view: KafkaView, { waitedMs, sinceFaultMs }: Quiet): Promise<boolean> {
  if (waitedMs < LEAST_MS || sinceFaultMs < AFTER_FAULT_MS) return false
  return Math.min(waitedMs, sinceFaultMs) >= MOST_MS || !(hasOpenTransaction(view) || (await hasGroupAtWork(view)))
}

/** Virtual time since the last fault was over; negative while one is in force, and Infinity before the first. */
export function quietMs(all: readonly Disturbance[], { now, timeoutMs }: { readonly now: number; readonly timeoutMs: number }): number {
  const ends = all.filter(isInEffect).map(each => {
    const { since, lastsMs } = each
    const isAwaited = since + lastsMs <= now || lastsMs <= (isAbsence(each) ? LONGEST_ABSENCE_MS : timeoutMs)
    return since + (isAwaited ? lastsMs : Math.min(lastsMs, STATE_AFTER_MS))
  })
  return now - Math.max(...ends)
}

/** The processes that may still do work which others have taken over. */
export function absencesAt(all: readonly Disturbance[], now: number): Absence[] {
  return all
    .filter(each => isInEffect(each) && isAbsence(each))
    .flatMap(({ type, target, since, lastsMs }) => {
      const restMs = since + lastsMs + (lastsMs < SHORTEST_SESSION_MS ? LEAST_MS : AFTER_FAULT_MS) - now
      return restMs > 0 ? [{ type, target, lastsMs, restMs }] : []
    })
}

/** A pause ends with its process. */
function isInEffect({ type, process }: Disturbance): boolean {
  return type !== 'pause' || process.alive
}

/** A process that never comes back is as good as dead. */
function isAbsence({ type, isOfProgram, lastsMs }: Disturbance): boolean {
  return isOfProgram && (type === 'pause' || type === 'cut') && Number.isFinite(lastsMs)
}

/** It hides the records behind it. */
function hasOpenTransaction({ brokers = [] }: KafkaView): boolean {
  const leaders = brokers.flatMap(({ replicas }) => [...replicas.all()].filter(({ leader }) => leader !== undefined))
  return leaders.some(({ lastStableOffset, highWatermark }) => lastStableOffset < highWatermark)
}

async function hasGroupAtWork(view: KafkaView): Promise<boolean> {
  for (const { groupId, state } of view.groups()) {
    if (state !== 'Empty' && (state !== 'Stable' || (await view.lagAt(await view.positions(groupId))) > 0)) return true
  }
  return false
}
