// Draws the plan of a seed with limping nodes: disks and links that are slow for long enough to be demoted, and other faults meanwhile.
// A demotion takes seconds and lasts for minutes, so the load is light.

import type { SeededRandom } from '../../src/env/virtual/random.ts'
import { SimWorld } from '../../src/env/virtual/world.ts'
import { drawGroup, type Plan, type TopicPlan, type Trouble } from '../plan.ts'
import { withTransactions } from '../transactions/transactions-plan.ts'
import { drawAim, drawPlan, drawTrouble, withLayout } from './cluster-plan.ts'

const FLUSH_MS = [0.3, 5] as const
/** Share of the seeds that have transactions. */
const TRANSACTIONS_SHARE = 0.15
/** Share of the seeds without a limp, in which nobody may be demoted. */
const SOUND_SHARE = 0.1
/** Events for each node in about a second. */
const EVENTS_OF_SECOND = 130

export function limpingPlanOf(seed: number): Plan {
  const world = new SimWorld(seed)
  const random = world.stream('limping')
  const drawn = drawPlan(world.stream('plan'))
  const nodes = random.pick([3, 3, 3, 5])
  const limps = !random.chance(SOUND_SHARE)
  const after = (seconds: number) => Math.floor(seconds * nodes * EVENTS_OF_SECOND)
  const first = limps ? [{ afterEvents: after(random.fraction()), trouble: drawLimp(random) }] : []
  // Most second faults find the node demoted. The others hit the time in which the controller decides.
  const further = Array.from({ length: random.integerBetween(1, 3) }, (_, index) => ({
    afterEvents: after(index === 0 && limps ? random.between(2, 9) : random.between(0, 2)),
    trouble: limps && random.chance(nodes === 5 ? 0.4 : 0.2) ? drawLimp(random) : drawOutage(random),
  }))
  const plan: Plan = {
    ...drawn,
    world: { latencyMs: drawn.world.latencyMs!, flushMs: FLUSH_MS },
    nodes,
    voters: nodes > 3 && random.chance(0.5) ? 3 : nodes,
    properties: { ...drawn.properties, 'log.cleaner.backoff.ms': '5000', 'log.retention.check.interval.ms': '5000' },
    topics: drawn.topics.map(topic => withCopies(random, topic)),
    producers: [{ ...drawn.producers[0]!, compression: 'none', pauseMs: random.pick([100, 200]), maxValueBytes: 300 }],
    consumers: random.pick([0, 1]),
    churn: random.chance(0.1),
    groups: random.chance(0.15) ? [drawGroup(random, 0)] : [],
    moves: random.chance(0.25),
    upgrades: random.chance(0.15),
    quorum: random.chance(0.05) ? 'changes' : 'as it is',
    backups: false,
    durationMs: random.integerBetween(6000, 10_000),
    troubles: [...first, ...further],
    demotionsEnd: random.pick(['term', 'term', 'restart', 'setting']),
  }
  return withTransactions(world.stream('transactions'), withLayout(world.stream('layout'), plan), TRANSACTIONS_SHARE)
}

/** Most topics flush before they acknowledge: the others do not wait for a slow disk. */
function withCopies(random: SeededRandom, topic: TopicPlan): TopicPlan {
  const replicationFactor = random.pick([1, 2, 3, 3, 3, 3])
  const minInsync = Math.min(random.pick([1, 2, 2, 3]), replicationFactor)
  return { ...topic, replicationFactor, configs: { ...topic.configs, 'min.insync.replicas': String(minInsync) } }
}

function drawLimp(random: SeededRandom): Trouble {
  const aim = drawAim(random)
  const ms = random.integerBetween(4000, 20_000)
  const way = random.fraction()
  if (way < 0.45) return { type: 'slowDisk', aim, factor: random.pick([60, 100, 200, 400]), ms }
  if (way < 0.6) return { type: 'slowLink', aim, delayMs: random.integerBetween(50, 300), jitterMs: random.integerBetween(0, 200), ms }
  const direction = random.pick(['both', 'inward', 'inward', 'outward'] as const)
  const share = random.pick([0.15, 0.3, 0.3, 0.4])
  return { type: 'lossyLink', aim, inward: direction !== 'outward', outward: direction !== 'inward', share, ms }
}

function drawOutage(random: SeededRandom): Trouble {
  const trouble = drawTrouble(random)
  return trouble.type === 'slowDisk' || trouble.type === 'slowLink' ? drawOutage(random) : trouble
}
