// The faults of an application's simulation and their triggers, as plain values. A list of them, with a seed, is a whole run.

import type { Step } from '../chaos/aims/steps.ts'
import { wordsIn } from '../testing/faults/table.ts'

/** All types of faults. @see Fault */
export const FAULT_TYPES: readonly FaultType[] = wordsIn('simulation')
// Spelled out, so that the published types do not hold the whole table.
export type FaultType =
  'kill' | 'stop' | 'pause' | 'cut' | 'slowLink' | 'slowDisk' | 'clockJump' | 'lostRequest' | 'lostAnswer' | 'rebalance'

/** A fault of one host. */
export interface Fault {
  /**
   * - `kill`: the process ends without warning, and starts again after `ms`.
   * - `stop`: the process is asked to end, as in a deployment, and starts again `ms` after its end.
   * - `pause`: the process stands still for `ms`.
   * - `cut`: nothing reaches the host or leaves it for `ms`.
   * - `slowLink`: all its messages take 100 to 400 ms longer, for `ms`.
   * - `slowDisk`: the disk of a broker is 50 times slower for `ms`.
   * - `clockJump`: its wall clock is `ms` ahead from now on, or behind if `ms` is negative.
   * - `lostRequest`: the connection breaks before its next write, commit, statement or HTTP request arrives.
   * - `lostAnswer`: the next of these is carried out, and the connection breaks before the answer.
   * - `rebalance`: another member joins the consumer groups of a program, reads nothing, and leaves after `ms`.
   */
  readonly type: FaultType
  /** A copy of a program, such as `billing-1`, or a broker, such as `node-2`. */
  readonly target: string
  /** Virtual milliseconds. Default: 1000. */
  readonly ms?: number
}

/** When a fault begins. A trigger that is counted in steps stays meaningful when other faults are removed and all times shift. */
export type Trigger = { readonly atMs: number } | StepTrigger

/** `delayMs` after the program, in any of its copies, has taken this step for the `nth` time, counted from 1. */
export interface StepTrigger {
  readonly program: string
  readonly step: Step
  /** Only steps with this subject count, such as a topic or a statement. `#` stands for a word with digits. Default: all. */
  readonly subject?: string | undefined
  readonly nth: number
  readonly delayMs: number
}

/** Targets of a fault at a step: the copy that has sent the request, and the broker that has got it. */
export const SENDER = '(sender)'
export const RECEIVER = '(receiver)'

export interface PlannedFault extends Required<Fault> {
  readonly when: Trigger
}

export interface Plan {
  /** Decides all delays and all random numbers of the run. */
  readonly seed: number
  readonly faults: readonly PlannedFault[]
}
