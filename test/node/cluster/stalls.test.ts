// Whole nodes whose disks hang or whose links stall, as clients see them. Times are virtual. The rules alone: test/metadata/scenarios.
import { describe, expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import type { PartitionLog } from '../../../src/log/partition-log.ts'
import { series, slowTest, testSeries } from '../../series.ts'
import { type ClusterOptions, hostOf, type TestCluster, withCluster } from './test-cluster.ts'

const properties = { 'broker.demotion.enable': 'true', 'offsets.topic.num.partitions': '1' }
/** Node 1 is the only voter, and has no replica. */
const SEPARATE = { voters: [1] }
const LARGE = 'x'.repeat(4000)

interface Scene {
  readonly cluster: TestCluster
  /** The replicas of each partition of `orders`, the leader first. */
  readonly ids: [number, number, number]
  /** Writes to the first partition. @returns the time that this took */
  write(topic?: string): Promise<number>
  pass(ms: number): Promise<void>
  /** By the newest metadata. */
  leaderOf(topic?: string): number
}

type Options = ClusterOptions & { leads?: 'the controller' | 'another node'; minIsr?: number; partitions?: number; acks?: 1 }

function withScene(o: Options, body: (scene: Scene) => Promise<void>): Promise<void> {
  return withCluster(
    async cluster => {
      const { kafka, world, voters, controllerId } = cluster
      const first = controllerId! + (o.leads === 'the controller' ? 0 : 1)
      const ids = (voters.length === 1 ? [2, 3, 4] : [0, 1, 2].map(nth => ((first + nth - 1) % voters.length) + 1)) as Scene['ids']
      if (voters.length === 1) await Promise.all(ids.map(id => cluster.start(id)))
      await kafka.admin().createTopics([
        { name: 'orders', assignments: Array(o.partitions ?? 1).fill(ids), configs: { 'min.insync.replicas': `${o.minIsr ?? 2}` } },
        { name: 'single', assignments: [[ids[0]]] },
      ])
      const producer = kafka.producer(o.acks && { acks: o.acks })
      const write = async (topic = 'orders') => {
        const sentMs = world.now
        await producer.send({ topic, partition: 0, value: LARGE })
        return world.now - sentMs
      }
      const pass = (ms: number) => sleep(cluster.clientEnv.clock, ms)
      const newest = () => cluster.nodes.reduce((a, b) => (b.image.offset > a.image.offset ? b : a)).nodeId
      await write()
      await pass(1000)
      await body({ cluster, ids, write, pass, leaderOf: (topic = 'orders') => cluster.partition(topic, 0, newest())!.leader })
      cluster.heal()
      for (const id of ids) cluster.healDisk(id)
      await cluster.until('all replicas are in sync', () => cluster.partition('orders')!.isr.length === 3, 120_000)
    },
    { ...o, properties: { ...properties, ...o.properties } },
  )
}

describe.each(series(['the controller', 'another node'] as const))('if %s leads', leads => {
  testSeries([
    ['its disk hangs', {}, {}],
    ['its flushes hang', { type: 'flush' }, {}],
    ['one write hangs', { type: 'write', path: '.log', count: 1 }, {}],
    ['its disk hangs under min.insync.replicas=1', {}, { minIsr: 1 }],
    ['its disk hangs under acks=1', {}, { acks: 1 }],
  ] as const)('and %s, a write takes less than 5 s', (_, hang, options) =>
    withScene({ leads, ...options }, async ({ cluster, ids, write, leaderOf }) => {
      cluster.hangDisk(ids[0], hang)
      expect(await write()).toBeLessThan(5000)
      expect(leaderOf()).not.toBe(ids[0])
      expect(leaderOf('single')).toBe(ids[0])
    }),
  )

  // With 100 partitions, the metadata that depose it are a large message too.
  test.each([1, 100])('%d partitions and its links drop large packets, a write takes less than 10 s', partitions =>
    withScene({ leads, partitions }, async ({ cluster, ids, write, pass }) => {
      cluster.dropLargePackets(ids[0])
      expect(await write()).toBeLessThan(10_000)
      await pass(40_000)
      expect(await write()).toBeLessThan(100)
    }),
  )
})

slowTest.each([6000, 12_000])('a leader whose disk hangs is also replaced with a heartbeat interval of %d ms', intervalMs => {
  const slowBeats = { 'broker.heartbeat.interval.ms': `${intervalMs}`, 'broker.session.timeout.ms': `${3 * intervalMs}` }
  return withScene({ ...SEPARATE, properties: slowBeats }, async ({ cluster, ids, write }) => {
    cluster.hangDisk(ids[0])
    expect(await write()).toBeLessThan(7 * intervalMs)
  })
})

test('a commit of a group takes less than 5 s if the disk of its coordinator hangs', () =>
  withScene({}, async ({ cluster, leaderOf }) => {
    const admin = cluster.kafka.admin()
    const commit = (offset: number) => admin.alterGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset }])
    await commit(1)
    cluster.hangDisk(leaderOf('__consumer_offsets'))
    const hungMs = cluster.world.now
    await commit(2)
    expect(cluster.world.now - hungMs).toBeLessThan(5000)
    expect(await admin.listGroupOffsets('billing')).toMatchObject([{ offset: 2 }])
  }))

test('a write to a partition without a successor does not hold up the next one on its connection', () =>
  withScene({}, async ({ cluster, ids, write }) => {
    await write('single')
    cluster.hangDisk(ids[0])
    const stuck = write('single')
    expect(await write()).toBeLessThan(5000)
    cluster.healDisk(ids[0])
    await stuck
  }))

test.each([
  { minIsr: 2, stays: false },
  { minIsr: 1, stays: true },
])('a leader that is cut off from its followers stays only if it commits alone: min.insync.replicas=$minIsr', ({ minIsr, stays }) =>
  withScene({ ...SEPARATE, minIsr }, async ({ cluster, ids: [leader, ...followers], write, pass, leaderOf }) => {
    cluster.isolate(leader, followers)
    expect(await write()).toBeLessThan(5000)
    await pass(10_000)
    expect(leaderOf() === leader).toBe(stays)
  }),
)

test('a leader that is cut off from a follower and from a demoted one is replaced by the follower within 5 s', () =>
  withScene(SEPARATE, async ({ cluster, ids, write, pass, leaderOf }) => {
    const [demoted] = ids
    cluster.hangDisk(demoted)
    await write()
    await pass(10_000)
    cluster.healDisk(demoted)
    await pass(4000)
    expect(cluster.partition('orders', 0, 1)!.isr).not.toContain(demoted)
    const [leader, follower] = leaderOf() === ids[1] ? [ids[1], ids[2]] : [ids[2], ids[1]]
    cluster.isolate(leader, [demoted, follower])
    expect(await write()).toBeLessThan(5000)
    expect(leaderOf()).toBe(follower)
  }))

test('a transaction takes less than 5 s if its leader is cut off from the followers and from the transaction coordinator', () =>
  withScene({ ...SEPARATE, properties: { 'transaction.state.log.num.partitions': '1' } }, async ({ cluster, ids, leaderOf }) => {
    const producer = cluster.kafka.producer({ transactionalId: 'billing' })
    const transact = (topic: string) => producer.transaction(transaction => transaction.send({ topic, value: 'x' }))
    await transact('orders')
    const leader = ids.find(id => id !== leaderOf('__transaction_state') && id !== ids[0])!
    const followers = ids.filter(id => id !== leader)
    await cluster.kafka.admin().createTopics([{ name: 'invoices', assignments: [[leader, ...followers]] }])
    await transact('invoices')
    await sleep(cluster.clientEnv.clock, 1000)
    cluster.isolate(leader, followers)
    const cutMs = cluster.world.now
    await transact('invoices')
    expect(cluster.world.now - cutMs).toBeLessThan(5000)
  }))

testSeries([
  { when: 'it alone is cut off from all replicas', lost: [[4, 5, 6], [], []], stays: false },
  { when: 'it alone is cut off from two replicas', lost: [[4, 5], [], []], stays: false },
  { when: 'it is cut off from two replicas and a voter', lost: [[4, 5], [], []], losesVoter: true, stays: false },
  { when: 'it is cut off from one replica', lost: [[4], [], []], stays: true },
  {
    when: 'each voter is cut off from two replicas',
    lost: [
      [4, 5],
      [5, 6],
      [4, 6],
    ],
    stays: true,
  },
])('a controller with a quorum resigns only for voters that reach more brokers: $when', ({ lost, losesVoter, stays }) =>
  withCluster(
    async cluster => {
      const { kafka, world, controllerId } = cluster
      await Promise.all([4, 5, 6].map(id => cluster.start(id)))
      await kafka.admin().createTopics([{ name: 'orders', assignments: [[4, 5, 6]] }])
      const { quorum } = cluster.node(controllerId!)
      const { epoch } = quorum
      for (const [nth, ids] of lost.entries()) cluster.isolate(((controllerId! + nth - 1) % 3) + 1, ids)
      if (losesVoter) cluster.isolate(controllerId!, [(controllerId! % 3) + 1])
      await sleep(cluster.clientEnv.clock, 2500)
      const sentMs = world.now
      if (!stays) await kafka.producer().send({ topic: 'orders', value: 'x' })
      expect(world.now - sentMs).toBeLessThan(5000)
      await sleep(cluster.clientEnv.clock, 15_000)
      expect(quorum.epoch - epoch).toBe(stays ? 0 : 1)
      cluster.heal()
    },
    { properties },
  ),
)

test('a leader that gets no metadata serves only the partitions that it commits alone, until they arrive', () =>
  withScene({ partitions: 100 }, async ({ cluster, ids, write }) => {
    const { replicas } = cluster.node(ids[0]).broker
    cluster.world.network.dropLargePackets(hostOf(cluster.controllerId!), hostOf(ids[0]))
    cluster.hangDisk(ids[0], { type: 'write', path: '.log', count: 1 })
    expect(await write()).toBeLessThan(5000)
    await cluster.until('a heartbeat tells the leader', () => replicas.isOutdated, 1000)
    expect(
      replicas
        .all()
        .filter(({ isServing }) => isServing)
        .map(({ topic }) => topic),
    ).toEqual(['single'])
    expect(await write('single')).toBeLessThan(500)
    cluster.heal()
    await cluster.until('the metadata arrive', () => !replicas.isOutdated)
  }))

test('a leader that gets no metadata goes on serving a partition that has no better leader', () =>
  withScene({ voters: [1, 2, 3, 4], minIsr: 3 }, async ({ cluster, ids, write, pass }) => {
    cluster.world.network.dropLargePackets(hostOf(cluster.controllerId!), hostOf(ids[0]))
    await cluster.node(ids[1]).broker.topicCreation.make([{ name: 'large', numPartitions: 100, replicationFactor: 1 }])
    await cluster.until('a heartbeat tells the leader', () => cluster.node(ids[0]).broker.replicas.isOutdated)
    await pass(1000)
    expect(await write()).toBeLessThan(100)
  }))

test.each([
  ['dropLargePackets', false],
  ['dropLargePackets', true],
  ['hangDisk', true],
] as const)(
  'a restarted replica keeps the partition of a leader that cannot pass its last record on (%s, restarted: %s)',
  (fault, restarts) =>
    withScene(SEPARATE, async ({ cluster, ids: [leader, holder, third], write, pass }) => {
      cluster.kill(third)
      await write()
      await pass(1000)
      cluster.kill(holder, { silent: true })
      const waiting = write()
      await pass(5000)
      if (restarts) {
        await cluster.stop(leader)
        await cluster.start(leader)
        await pass(12_000)
      }
      if (fault === 'hangDisk') cluster.hangDisk(leader, { path: '.log' })
      else cluster.dropLargePackets(leader, [holder, third])
      const [{ leaderEpoch }, faultMs] = [cluster.partition('orders')!, cluster.world.now]
      await Promise.all([holder, third].map(id => cluster.start(id)))
      await waiting
      expect(cluster.world.now - faultMs).toBeLessThan(30_000)
      expect(cluster.partition('orders')!.leaderEpoch - leaderEpoch).toBeLessThan(15)
    }),
)

test.each(['dropLargePackets', 'hangDisk'])('an old copy does not replace a leader that cannot pass on a committed record (%s)', fault =>
  withScene(SEPARATE, async ({ cluster, ids: [leader, holder, third], write, pass }) => {
    const { storage } = cluster.world.host(hostOf(holder))
    cluster.kill(third)
    await write()
    await pass(3000)
    const backup = storage.copyFolder('/data')
    await write()
    cluster.kill(holder, { silent: true })
    await cluster.stop(leader)
    await cluster.start(leader)
    await pass(12_000)
    if (fault === 'hangDisk') cluster.hangDisk(leader, { path: '.log' })
    else cluster.dropLargePackets(leader, [holder, third])
    storage.putFolder('/restored', backup)
    await Promise.all([cluster.startWith(holder, cluster.propertiesOf(holder), '/restored'), cluster.start(third)])
    await pass(60_000)
    cluster.heal()
    cluster.healDisk(leader)
    expect(await cluster.kafka.producer().send({ topic: 'orders', partition: 0, value: 'fourth' })).toMatchObject({ offset: 3 })
  }),
)

test('one long flush for which no write waits moves nothing', () =>
  withScene({}, async ({ cluster, ids, write, pass, leaderOf }) => {
    const { flushes } = cluster.node(ids[0])
    cluster.hangDisk(ids[0], { type: 'flush', path: '.probe' })
    flushes.probe()
    for (let second = 0; second < 12; second++) await write().then(() => pass(1000))
    expect(flushes.stalledMs).toBeGreaterThan(10_000)
    expect([leaderOf(), flushes.hungMs]).toEqual([ids[0], 0])
  }))

test.each([
  ['the new end', (log: PartitionLog) => log.logEndOffset === 0],
  ['the leader epochs', (log: PartitionLog) => log.epochs.latestEpoch === -1],
])('a hung write of %s during a truncation counts as a stalled disk, although other flushes end', (_, isNext) =>
  withScene({ ...SEPARATE, partitions: 2, acks: 1 }, async ({ cluster, ids: [former, ...others], write, pass }) => {
    const { broker, flushes } = cluster.node(former)
    const { log } = broker.replicas.all().find(({ partition }) => partition === 1)!
    await write('single')
    // No other replica gets the only record of this epoch, so the truncation removes the epoch too.
    cluster.isolate(former, others)
    await cluster.kafka.producer({ acks: 1 }).send({ topic: 'orders', partition: 1, value: 'lost' })
    await cluster.until('another broker leads', () => cluster.partition('orders', 1, former)!.leader !== former)
    await pass(1000)
    cluster.heal()
    await cluster.until('the former leader is about to make that write', () => isNext(log))
    cluster.hangDisk(former, { type: 'flush', path: 'meta', count: 1 })
    for (let second = 0; second < 8; second++) await write('single').then(() => pass(1000))
    expect(flushes.hungMs).toBe(0)
    expect((await broker.progress()).stalls.map(({ diskMs }) => diskMs > 5000)).toEqual([true])
  }),
)

testSeries([0, 200, 400])('a follower whose disk hangs is dropped when its time is over, and no tick later: %d ms', ms =>
  withScene({}, async ({ cluster, ids, write, pass }) => {
    await pass(5000 + ms)
    cluster.hangDisk(ids[1])
    expect(await write()).toBeLessThan(1700)
  }),
)

test.each([
  { afterMs: 0, stays: true },
  { afterMs: 17_000, stays: false },
])('a controller may be busy for 3 s only just after it has announced a large change: $afterMs ms', ({ afterMs, stays }) =>
  withScene({}, async ({ cluster, pass }) => {
    const { nodeId, quorum } = cluster.node(cluster.controllerId!)
    const { epoch } = quorum
    await cluster.kafka.admin().createTopics([{ name: 'large', numPartitions: 5000 }], { validateOnly: true })
    await pass(afterMs)
    cluster.world.host(hostOf(nodeId)).pausedUntil = cluster.world.now + 3000
    await pass(4000)
    expect(quorum.epoch === epoch).toBe(stays)
  }),
)

slowTest('a distant follower whose disk hangs is dropped as soon as a near one, and later from idle partitions too', () =>
  withScene({ partitions: 2 }, async ({ cluster, ids: [leader, hung], write, pass }) => {
    cluster.world.network.slow(hostOf(leader), hostOf(hung), { delayMs: 60, jitterMs: 1 })
    await pass(6000)
    cluster.hangDisk(hung)
    expect(await write()).toBeLessThan(2500)
    await cluster.until('it has left the idle partition', () => !cluster.partition('orders', 1)!.isr.includes(hung), 10_000)
  }),
)

slowTest.each(['hangDisk', 'dropLargePackets'] as const)('a demoted broker stands in for a follower after %s', fault =>
  withScene({}, async ({ cluster, ids: [, slow, hung], write }) => {
    cluster.world.host(hostOf(slow)).flushDelayMs = 200
    while (cluster.partition('orders')!.isr.includes(slow)) await write()
    cluster[fault](hung)
    expect(await write()).toBeLessThan(7000)
  }),
)

testSeries<[string, Options, (scene: Scene) => void]>([
  ['all disks hang', SEPARATE, ({ cluster, ids }) => ids.map(id => cluster.hangDisk(id))],
  ['all disks hang, those of the voters too', {}, ({ cluster, ids }) => ids.map(id => cluster.hangDisk(id))],
  ['two of three disks hang', SEPARATE, ({ cluster, ids }) => ids.slice(0, 2).map(id => cluster.hangDisk(id))],
  ['all links are cut', SEPARATE, ({ cluster, ids }) => ids.map((id, nth) => cluster.isolate(id, ids.slice(nth + 1)))],
  ['demotion is off', { properties: { 'broker.demotion.enable': 'false' } }, ({ cluster, ids }) => cluster.hangDisk(ids[0])],
])('nothing moves if %s', (_, options, fault) =>
  withScene(options, async scene => {
    const { cluster, ids, write, pass } = scene
    fault(scene)
    const written = write()
    await pass(20_000)
    for (const id of ids) cluster.healDisk(id)
    cluster.heal()
    await written
    expect(cluster.partition('orders')!.leaderEpoch).toBe(0)
  }),
)

/** Pauses the nodes again and again while a producer writes. */
async function pauseUnderLoad({ cluster, write, pass }: Scene, ids: readonly number[], pauseMs: number, times: number): Promise<void> {
  let isOver = false
  const writing = (async () => {
    while (!isOver) await write().then(() => pass(20))
  })()
  for (let nth = 0; nth < times; nth++) {
    for (const id of ids) cluster.world.host(hostOf(id)).pausedUntil = cluster.world.now + pauseMs
    await pass(pauseMs + 30)
  }
  isOver = true
  await writing
}

const linesWith = ({ cluster, ids }: Scene, text: RegExp) =>
  ids.flatMap(id => cluster.world.host(hostOf(id)).lines.filter(line => text.test(line)))

testSeries([
  ['the leader pauses for 300 ms again and again', 1, 300, 40],
  ['all nodes pause for 900 ms again and again', 3, 900, 15],
  ['all nodes are frozen for 40 s twice', 3, 40_000, 2],
])('no disk and no link is blamed if %s', (_, count, pauseMs, times) =>
  withScene({}, async scene => {
    await pauseUnderLoad(scene, scene.ids.slice(0, count), pauseMs, times)
    expect(await scene.write()).toBeLessThan(5000)
    expect(linesWith(scene, /demoted|slow disk|replaced a leader/)).toEqual([])
  }),
)

slowTest('a leader is demoted if it alone misses heartbeat intervals again and again', () =>
  withScene({}, async scene => {
    await pauseUnderLoad(scene, [scene.ids[0]], 700, 15)
    expect(linesWith(scene, /demoted|slow disk/)).toEqual(Array(3).fill(expect.stringContaining(`nodeId=${scene.ids[0]} reason=network`)))
  }),
)

test('a demoted broker leads again at once after a restart, and the round trips to its former process are forgotten', () =>
  withScene({}, async scene => {
    const { cluster, ids, write, pass, leaderOf } = scene
    const delay = (delayMs: number) => {
      for (const id of ids.slice(1)) cluster.world.network.slow(hostOf(id), hostOf(ids[0]), { delayMs, jitterMs: 0 })
    }
    delay(600)
    while (leaderOf() === ids[0]) await write()
    await cluster.stop(ids[0])
    delay(0)
    await cluster.start(ids[0])
    await pass(5000)
    expect(leaderOf()).toBe(ids[0])
    expect(cluster.node(ids[1]).image.brokers.get(ids[0])!.demotion).toBeUndefined()
  }))

test('a leader that was replaced because its disk hangs does not return to the in-sync set of an idle partition', () =>
  withScene({ partitions: 2 }, async scene => {
    const { cluster, ids, write, pass } = scene
    cluster.hangDisk(ids[0], { type: 'write', path: '.log', count: 1 })
    await write()
    await pass(5000)
    expect(cluster.partition('orders', 1, ids[1])).toMatchObject({ isr: ids.slice(1), partitionEpoch: 1 })
    expect(linesWith(scene, /partition=1 .*caught up/).length).toBeLessThan(8)
  }))

testSeries([300, 600, 1200])('a node is not demoted if it was busy for %d ms again and again while it opened its logs', pauseMs =>
  withScene({}, async scene => {
    const { cluster, ids, write, pass } = scene
    cluster.kill(ids[1], { silent: true })
    await write()
    cluster.hangDisk(ids[1], { path: '.log' })
    const started = cluster.start(ids[1])
    await pass(1000)
    await pauseUnderLoad(scene, [ids[1]], pauseMs, 6000 / pauseMs)
    cluster.healDisk(ids[1])
    await started
    await pass(10_000)
    expect(linesWith(scene, /demoted/)).toEqual([])
  }),
)

test('a cluster that was frozen for two minutes during a write resumes within 5 s, and demotes nobody', () =>
  withScene({ partitions: 6 }, async scene => {
    const { cluster, ids, write, pass } = scene
    const producer = cluster.kafka.producer({ deliveryTimeoutMs: 300_000 })
    const send = () => producer.send({ topic: 'orders', partition: 0, value: 'a' })
    await send()
    const sent = send()
    const { log } = cluster
      .node(ids[0])
      .broker.replicas.all()
      .find(({ topic, partition }) => topic === 'orders' && partition === 0)!
    while (log.logEndOffset < 3) await pass(0.01)
    for (const id of ids) cluster.world.host(hostOf(id)).pausedUntil = cluster.world.now + 120_000
    expect(await Promise.race([sent, pass(120_000)])).toBeUndefined()
    expect(await write()).toBeLessThan(5000)
    expect([2, 3]).toContain((await sent).offset)
    await pass(30_000)
    expect(linesWith(scene, /demoted|slow disk/)).toEqual([])
  }))

// Without demotion nothing else is appended to the metadata log, so only this change can show that the controller holds it up.
test("a change of metadata takes less than 5 s if the controller's disk hangs, and does not tell its free space", () =>
  withScene({ properties: { 'broker.demotion.enable': 'false' } }, async ({ cluster, ids }) => {
    const hung = cluster.controllerId!
    cluster.hangDisk(hung)
    const hungMs = cluster.world.now
    const { controller } = cluster.node(ids[0]).broker
    const topics = [{ name: 'new', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
    expect((await controller.createTopics({ topics, timeoutMs: 30_000, validateOnly: false })).response.topics).toMatchObject([
      { errorCode: 0 },
    ])
    expect(cluster.world.now - hungMs).toBeLessThan(5000)
    await cluster.until('another node is the controller', () => ![hung, undefined].includes(cluster.controllerId), 5000)
  }))
