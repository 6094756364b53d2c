// One process that simulates clusters, and measures how much virtual time it plays in a second of its CPU time. Argument: number of seeds.
import { clusterPlanOf } from '../../fuzz/cluster/cluster-plan.ts'
import type { Plan } from '../../fuzz/plan.ts'
import { simulate } from '../../fuzz/simulation.ts'
import type { SimulationFigures } from './simulation.ts'

/** Two producers and two consumers. Each producer writes a record about every 100 ms, and some bursts. */
const CALM: Plan = {
  isAlone: false,
  world: {},
  nodes: 3,
  voters: 3,
  prepared: true,
  properties: {},
  topics: [
    {
      name: 'topic-0',
      partitions: 3,
      replicationFactor: 3,
      configs: { 'min.insync.replicas': '2' },
      flushesFirst: true,
      retains: false,
      compacts: false,
    },
  ],
  producers: ['p0', 'p1'].map(name => ({
    name,
    acks: -1,
    idempotent: true,
    compression: 'none',
    lingerMs: 0,
    batchBytes: 16_384,
    pauseMs: 15,
    maxValueBytes: 300,
    maxInFlight: 10,
    deliveryTimeoutMs: 120_000,
  })),
  drainingProducer: false,
  offsetReaders: false,
  requestTimeoutMs: 3000,
  consumers: 2,
  churn: false,
  operates: false,
  damages: false,
  moves: false,
  upgrades: false,
  quorum: 'as it is',
  backups: false,
  groups: [],
  durationMs: 30_000,
  troubles: [],
}
const WARM_UP_SEEDS = 3
const CALM_SEEDS = 5

/** Plays the plans of these seeds. @returns virtual seconds in each CPU-second */
async function speedOf(first: number, count: number, planOf: (seed: number) => Plan): Promise<number> {
  const cpu = process.cpuUsage()
  let virtualMs = 0
  for (let seed = first; seed < first + count; seed++) {
    const result = await simulate(seed, planOf(seed), { onWorld: () => {} })
    if (result.failures.length > 0) throw new Error(`seed ${seed} failed: ${result.failures[0]}`)
    virtualMs += result.virtualMs
  }
  const { user, system } = process.cpuUsage(cpu)
  return virtualMs / ((user + system) / 1000)
}

await speedOf(1, WARM_UP_SEEDS, () => CALM)
const calm = await speedOf(1, CALM_SEEDS, () => CALM)
const troubled = await speedOf(1, Number(process.argv[2]), seed => clusterPlanOf(seed, { layout: true, stalls: true }))
process.stdout.write(JSON.stringify({ calm, troubled } satisfies SimulationFigures))
