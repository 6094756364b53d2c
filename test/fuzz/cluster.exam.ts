import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { clusterPlanOf } from '../../fuzz/cluster/cluster-plan.ts'
import { limpingPlanOf } from '../../fuzz/cluster/limping-plan.ts'
import { livenessPlanOf } from '../../fuzz/liveness/liveness-plan.ts'
import { overloadPlanOf } from '../../fuzz/overload/overload-plan.ts'
import type { Plan, Trouble } from '../../fuzz/plan.ts'
import { reasonsOf, shrinkTroubles, withTroubles } from '../../fuzz/shrink.ts'
import { simulate } from '../../fuzz/simulation.ts'
import { hostOf } from '../../src/products/simulation/cluster/node.ts'
import { shrink } from '../../src/products/simulation/shrink.ts'

const NOTED = readFileSync(new URL('cluster-seeds.txt', import.meta.url), 'utf8')
  .split('\n')
  .filter(line => /^\d+$/.test(line))
  .map(Number)

describe('a cluster with faults keeps its guarantees', () => {
  test.each([
    ...NOTED.map(seed => ({ seed, steady: { storage: true, transactions: true, layout: true } })),
    // 22023: a restored backup led first, and only a replica that was being added compared its log.
    // 23190: a leader was taken for an old copy, the eligible replica then lacked records too, and the partition stayed without a leader.
    // 24519: a transaction coordinator decided a refused request again and again, and its node stood still.
    ...[1, 2, 3, 4, 22023, 23190, 24519].map(seed => ({ seed, steady: { layout: true } })),
    // A leader is suspended so often that its demotion is right.
    { seed: 22888216, steady: {} },
    // A full disk refuses a leader epoch while the node stops, and its log must still close.
    { seed: 206305461, steady: {} },
    // After a power cut both eligible replicas doubt their logs, and the last leader has a flipped bit.
    { seed: 7201975, steady: {} },
    // A full disk refuses the last write of a start, so the node may stop just after it.
    { seed: 4043616, steady: {} },
    // A coordinator that stops because its disk is broken may send members away.
    { seed: 4044097, steady: {} },
    // A broker is paused so often that its demotion is right.
    { seed: 9100228, steady: {} },
    { seed: 194419733, steady: {} },
    // Two combined nodes form the cluster before they meet the third voter, which is no broker.
    { seed: 9100920, steady: {} },
  ])('seed $seed $steady', async ({ seed, steady }) => {
    const { failures, anomalies, counts } = await simulate(
      seed,
      clusterPlanOf(seed, { ...steady, stalls: true, late: true, deletions: true }),
    )
    expect(failures).toEqual([])
    expect(anomalies).toEqual([])
    expect(counts.acked).toBeGreaterThan(0)
  })

  test('seed 1114994376, in which a node is down while retention has emptied its log', async () => {
    expect(reasonsOf(await simulate(1114994376, clusterPlanOf(1114994376)))).toEqual([])
  })

  test('seed 542001017, in which a broker leads the quorum, and lacks the address of a controller that is to vote again', async () => {
    expect(reasonsOf(await simulate(542001017, clusterPlanOf(542001017)))).toEqual([])
  })

  test('seed 1061757393, in which a producer with an expired id sends a request just before its successor gets a late commit', async () => {
    expect(reasonsOf(await simulate(1061757393, clusterPlanOf(1061757393)))).toEqual([])
  })

  test('seed 210785325, in which a group is a thousand small segments behind', async () => {
    expect(reasonsOf(await simulate(210785325, clusterPlanOf(210785325)))).toEqual([])
  })

  test('liveness seed 33172713, in which a node restarts while a quota refuses its writes', async () => {
    expect(reasonsOf(await simulate(33172713, livenessPlanOf(33172713)))).toEqual([])
  })

  test('liveness seed 392546409, in which a demoted node with a slow disk becomes the controller and returns to the ISR', async () => {
    expect(reasonsOf(await simulate(392546409, livenessPlanOf(392546409)))).toEqual([])
  })

  test('limping seed 561978255, in which a demoted leader stalls while only one follower is in sync', async () => {
    expect(reasonsOf(await simulate(561978255, limpingPlanOf(561978255)))).toEqual([])
  })

  test.each([24, 32])('seed %d, in which a replica is away while tombstones and markers are removed', async seed => {
    const result = await simulate(seed, clusterPlanOf(seed))
    expect(reasonsOf(result)).toEqual([])
    expect(result.troubles['missed removals']).toBeGreaterThan(0)
  })

  test.each([
    [7142, 'a leader that is deaf again and again'],
    [7422, 'a former leader that returns during a slow vote'],
    [7721, 'a kill during a rolling restart'],
    [7794, 'a separate controller that is cut off most of the time'],
    [7875, 'a broker that is deaf most of the time'],
    [7346, 'a pre-vote that a candidate gets just before it wins'],
    [8571, 'a distant controller among slow disks'],
    [8843, 'a split vote'],
    [8913, 'a follower that fails each time it has rejoined'],
    [9161, 'a coordinator that is cut off while it loads'],
    [11567, 'controllers that resign before they have fenced a broker'],
    [12777, 'a broker that is cut off again and again for just under its session'],
    [172479328, 'followers that find their controller again within a round trip'],
  ])('liveness seed %d, with %s', async seed => {
    expect(reasonsOf(await simulate(seed, livenessPlanOf(seed, { stalls: true })))).toEqual([])
  })

  test.each([
    [84, 'a leader whose disk hangs'],
    [62, 'an active controller whose disk hangs'],
    [21, 'one flush that never returns'],
    [26, 'a follower whose disk hangs beside slow ones, and that goes on fetching'],
    [8, 'a leader that is cut off from its followers, which must not rejoin without a fetch'],
    [86, 'a leader whose links drop large packets'],
    [125, 'a controller that keeps its quorum, and is cut off from the brokers'],
    [810225, 'a demoted broker beside two whose link stalls'],
    [810794, 'a follower that gets no large packets, beside slow disks'],
    [5560230, 'a coordinator that is cut off from a leader, and commits while a write of its metadata hangs'],
    [7710106, 'a controller that is cut off from one broker, and whose large packets do not reach the other'],
    [7710001, 'voters that would split the vote again and again, because each takes 4 s to save it'],
    [7740462, 'a coordinator that is cut off from a leader, and commits while a flush of its index hangs'],
    [7740820, 'a distant controller that the quorum needs, because the disk of another voter hangs'],
    [7750234, 'a coordinator that is cut off from a leader, and commits while one flush of another log hangs'],
    [7750869, 'a leader that gets only transactional writes, and is cut off from its followers'],
    [7750901, 'such a leader that is also cut off from the transaction coordinator'],
    [7760295, 'a healthy leader whose followers both receive no large packets'],
    [7760990, 'a controller that returns during an election, which a voter with an older log then loses'],
    [194748057, 'a leader whose links drop large packets, and which no transaction reaches'],
    [73908080, 'a healthy controller beside one broker that is down, and one whose link fails every second'],
    [2696, 'a controller that is deaf again and again, and sees healthy brokers fail'],
    [1509, 'a controller that is cut off again and again, beside a distant broker'],
    [10009, 'a broker that is mute again and again in a distant cluster'],
    [54927135, 'a leader that is cut off from a coordinator, and commits although it is mute for a moment every 7 s'],
  ])('liveness seed %d, with %s', async seed => {
    expect(reasonsOf(await simulate(seed, livenessPlanOf(seed, { refusals: true })))).toEqual([])
  })

  test('liveness seed 9100008, in which a replaced leader stops because it cannot read a log that it must truncate', async () => {
    expect(reasonsOf(await simulate(9100008, livenessPlanOf(9100008)))).toEqual([])
  })

  test('liveness seed 9100096, with a leader whose heartbeats arrive, and that gets neither responses nor metadata', async () => {
    expect(reasonsOf(await simulate(9100096, livenessPlanOf(9100096)))).toEqual([])
  })

  test('liveness seed 1762991165, with a needed follower whose write of a leader epoch hangs, while its other flushes end', async () => {
    expect(reasonsOf(await simulate(1762991165, livenessPlanOf(1762991165)))).toEqual([])
  })

  test('liveness seed 9100183, with a slow controller that alone reaches both other nodes', async () => {
    expect(reasonsOf(await simulate(9100183, livenessPlanOf(9100183)))).toEqual([])
  })

  test('seed 59445803, in which a broker is demoted again just after the last fault, waits for that term', async () => {
    expect(reasonsOf(await simulate(59445803, clusterPlanOf(59445803, { late: true, deletions: true })))).toEqual([])
  })

  test('seed 46300241, in which a leader learns from a heartbeat that it is replaced, refuses its waiting batches at once', async () => {
    expect(reasonsOf(await simulate(46300241, clusterPlanOf(46300241, { late: true, deletions: true })))).toEqual([])
  })

  test('seed 155007535, in which the only broker waits 10 s for its disk while it restarts, skips a short-lived topic', async () => {
    expect(reasonsOf(await simulate(155007535, clusterPlanOf(155007535, { late: true, deletions: true })))).toEqual([])
  })

  test('a write to a new topic outlasts a hang of the only disk for two minutes', async () => {
    const hang: Trouble = { type: 'hungDisk', aim: 'any', operations: {}, ms: 130_000 }
    const drawn = clusterPlanOf(70562976, { late: true, deletions: true })
    const alone: Plan = { ...drawn, nodes: 1, voters: 1, quorum: 'as it is', topics: drawn.topics.slice(0, 1), badDisks: 0 }
    const plan: Plan = { ...alone, producers: [], consumers: 0, groups: [], troubles: [{ afterEvents: 150, trouble: hang }] }
    expect(reasonsOf(await simulate(70562976, plan))).toEqual([])
  })

  test('overload seed 118, in which the busy controller looks slower than its equals, stays calm', async () => {
    const result = await simulate(118, overloadPlanOf(118))
    expect(reasonsOf(result)).toEqual([])
    expect(result.troubles['calm overloads']).toBe(1)
  })

  test.each([
    [5550034, 'the work of each fencing keeps all brokers silent'],
    [5550120, 'a change of few partitions blocks each voter for seconds'],
  ])('overload seed %d, in which %s, settles', async seed => {
    const result = await simulate(seed, overloadPlanOf(seed))
    expect(reasonsOf(result)).toEqual([])
    expect(result.troubles['overloads beyond the bound']).toBe(1)
  })

  test('a seed gives the same result twice', async () => {
    const first = await simulate(5, clusterPlanOf(5))
    const second = await simulate(5, clusterPlanOf(5))
    expect(second.hash).toBe(first.hash)
    expect(second.eventCount).toBe(first.eventCount)
  })
})

/** Three nodes with one slow producer, and only these faults. */
function three(seed: number, ...troubles: Trouble[]): Plan {
  const drawn = clusterPlanOf(seed, { transactions: true, layout: true, stalls: true, deletions: true })
  return {
    ...drawn,
    nodes: 3,
    voters: 3,
    topics: drawn.topics.map(topic => ({ ...topic, replicationFactor: 3 })),
    producers: drawn.producers.slice(0, 1).map(producer => ({ ...producer, acks: -1, idempotent: true, pauseMs: 50 })),
    consumers: 0,
    churn: false,
    groups: [],
    troubles: troubles.map(trouble => ({ afterEvents: 800, trouble })),
  }
}

describe('a simulation of a cluster finds', () => {
  test('disks whose flushes have no effect', async () => {
    const seen = new Set<string>()
    for (let seed = 1; seed <= 6 && !seen.has('lost') && !seen.has('failed'); seed++) {
      const { anomalies, failures } = await simulate(
        seed,
        three(seed, { type: 'blackout', downMs: 10 }, { type: 'blackout', downMs: 10 }),
        {
          onWorld: world => {
            for (const id of [1, 2, 3]) world.host(hostOf(id)).storage.flushesLieFor = '.log'
          },
        },
      )
      for (const { kind } of anomalies) seen.add(kind)
      if (failures.length > 0) seen.add('failed')
    }
    expect(seen.size).toBeGreaterThan(0)
  })

  test('a node that never comes back', async () => {
    const { failures } = await simulate(3, three(3, { type: 'kill', aim: 'any', power: false, silent: false, downMs: 1e9 }))
    expect(failures.join()).toMatch(/no progress/)
  })
})

describe('a failing list of faults is reduced', () => {
  test.each([
    { needed: [], all: 5 },
    { needed: [4], all: 6 },
    { needed: [1, 6], all: 6 },
    { needed: [2, 3, 5], all: 7 },
    { needed: [1], all: 1 },
  ])('to $needed of $all', async ({ needed, all }) => {
    const numbers = Array.from({ length: all }, (_, i) => i + 1)
    expect(await shrink(numbers, async some => needed.every(number => some.includes(number)))).toEqual(needed)
  })

  test('and the remaining faults occur at the same time as before', () => {
    const plan = three(3, { type: 'roll' }, { type: 'blackout', downMs: 1 }, { type: 'roll' })
    expect(withTroubles(plan, [2]).troubles).toEqual([{ afterEvents: 1600, trouble: { type: 'blackout', downMs: 1 } }])
  })

  test('to the kill after which a node stays down', async () => {
    const gone: Trouble = { type: 'kill', aim: 'any', power: false, silent: false, downMs: 1e9 }
    const plan = three(3, { type: 'pause', aim: 'any', ms: 20 }, gone)
    const [reason] = reasonsOf(await simulate(3, plan))
    expect(await shrinkTroubles(3, { plan, reason: reason! })).toEqual([2])
  }, 180_000)
})
