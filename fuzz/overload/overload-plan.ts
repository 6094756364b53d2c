// Draws the plan of a seed with overload: equal nodes that are short of CPU time, no fault, and new partitions under load.
// Ten thousand partitions would take minutes to simulate. So there are a few hundred, and each costs as much as dozens.

import { type WorkCosts, workCostsOn } from '../../src/env/virtual/cpu.ts'
import { SimWorld } from '../../src/env/virtual/world.ts'
import { livenessPlanOf } from '../liveness/liveness-plan.ts'
import type { Plan } from '../plan.ts'

export interface OverloadPlan {
  /** The same on all nodes. */
  readonly costs: WorkCosts
  /** CPU time for applying the change of one partition. That is pure computation, which the simulated world does not see. */
  readonly partitionMs: number
  /** Number of topics that are created, one after another. */
  readonly topics: number
  /** Number of partitions of each. */
  readonly partitions: number
  /** Time between two topics. */
  readonly pauseMs: number
}

/** The most CPU time for one change of all partitions. Several such changes must fit into the time for settling. */
const ALL_PARTITIONS_MS = 10_000

export function overloadPlanOf(seed: number): Plan {
  const random = new SimWorld(seed).stream('overload')
  const { liveness: _, ...plan } = livenessPlanOf(seed, { stalls: true })
  const { 'replica.lag.time.max.ms': __, ...properties } = plan.properties
  const costs = workCostsOn(random.pick([0.02, 0.05, 0.1, 0.2]))
  const topics = random.pick([2, 8, 16, 30])
  const partitions = Math.ceil(random.pick([60, 120, 240]) / topics)
  return {
    ...plan,
    properties: { ...properties, 'internal.snapshot.entries': '1000' },
    topics: plan.topics.map(topic => ({ ...topic, partitions: random.pick([1, 3, 12]) })),
    producers: [{ ...plan.producers[0]!, acks: -1, idempotent: true, pauseMs: random.pick([30, 100, 300]) }],
    requestTimeoutMs: 30_000,
    troubles: [],
    overload: {
      costs: { ...costs, diskOperation: random.pick([0.25, 1, 4, 12]) },
      partitionMs: Math.min(random.pick([150, 200, 250, 300, 1000, 3000]), ALL_PARTITIONS_MS / topics) / partitions,
      topics,
      partitions,
      pauseMs: random.pick([0, 300, 1000]),
    },
  }
}
