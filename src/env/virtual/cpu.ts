// The one thread of a simulated process. By default, work takes no time. On a host with `workCosts`, the process's clock goes on
// while it works, its messages leave that much later, and its other events wait in their order.
// Only work that passes through `env` is seen. A long computation between two such calls costs nothing.

import type { SimEvent } from './events.ts'

/** Milliseconds of CPU time for each unit of work. */
export interface WorkCosts {
  readonly event: number
  /** A write to a socket. */
  readonly send: number
  /** The start of an operation on a file or a database. */
  readonly diskOperation: number
  /** A byte that is sent, received, or written to the disk. */
  readonly byte: number
}

/** Costs of a plausible size for a process that gets this share of a core. */
export function workCostsOn(cores: number): WorkCosts {
  return { event: 0.03 / cores, send: 0.02 / cores, diskOperation: 0.05 / cores, byte: 0.00002 / cores }
}

export interface Cpu {
  /** Virtual time at which the work that has begun is done. */
  busyUntil: number
  /** The cost of all work so far. */
  workedMs: number
  /** The first of the events that wait for the thread. Only this one is in the world's queue. */
  first: SimEvent | undefined
  /** The events that wait behind `first`. */
  readonly backlog: SimEvent[]
}
