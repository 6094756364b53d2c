// A lasting or past fault of one broker must not keep the cluster from handling the next event. Times are virtual.
import { expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { hostOf, type TestCluster, withCluster } from './test-cluster.ts'

const properties = { 'broker.demotion.enable': 'true' }
const LARGE = 'x'.repeat(4000)

interface Scene {
  readonly cluster: TestCluster
  /** Writes to `orders`. @returns the time that this took */
  write(): Promise<number>
  pass(ms: number): Promise<void>
  /** Writes five records a second to a topic for this long. */
  load(ms: number, topic?: string): Promise<void>
  /** A segment of another topic cannot be read on this broker, and a consumer has met it. */
  badSector(id: number): Promise<void>
}

/** Node 1 is the only voter, and has no replica. */
function withScene(o: { replicas: number[]; minIsr: number; brokers?: number[] }, body: (scene: Scene) => Promise<void>): Promise<void> {
  const play = async (cluster: TestCluster) => {
    const { kafka, world } = cluster
    await Promise.all((o.brokers ?? o.replicas).map(id => cluster.start(id)))
    await kafka.admin().createTopics([{ name: 'orders', assignments: [o.replicas], configs: { 'min.insync.replicas': `${o.minIsr}` } }])
    const producer = kafka.producer()
    const pass = (ms: number) => sleep(cluster.clientEnv.clock, ms)
    const write = async (topic = 'orders') => {
      const sentMs = world.now
      await producer.send({ topic, value: LARGE })
      return world.now - sentMs
    }
    const load = async (ms: number, topic?: string) => {
      for (const endMs = world.now + ms; world.now < endMs; await pass(200)) await write(topic)
    }
    const badSector = async (id: number) => {
      await kafka.admin().createTopics([{ name: 'old', assignments: [[id]] }])
      await load(1000, 'old')
      await pass(5000)
      world.host(hostOf(id)).storage.failNext({ operation: 'read', path: 'old-0', code: 'EIO', count: Number.POSITIVE_INFINITY })
      const consumer = kafka.consumer()
      consumer.assign([{ topic: 'old', partition: 0, position: 'earliest' }])
      await consumer.poll({ maxWaitMs: 1000 }).catch(() => {})
      await consumer.close()
      await load(15_000)
      expect((await cluster.node(id).broker.report()).diskFailures).toMatchObject([{ operation: 'read' }])
    }
    await write()
    await pass(4000)
    await body({ cluster, write, pass, load, badSector })
    cluster.heal()
    for (const id of o.replicas) cluster.healDisk(id)
  }
  return withCluster(play, { voters: [1], properties })
}

const slowDown = (cluster: TestCluster, id: number, flushDelayMs: number) => Object.assign(cluster.world.host(hostOf(id)), { flushDelayMs })

test.each(['kill', 'hangDisk'] as const)('of two replicas, the one with a bad sector stops leading, but takes over after %s', fault =>
  withScene({ replicas: [2, 3], minIsr: 1 }, async ({ cluster, write, badSector }) => {
    await badSector(2)
    expect(cluster.partition('orders')).toMatchObject({ leader: 3, isr: [2, 3] })
    expect(cluster.node(3).broker.replicas.unreadableIds).toEqual([2])
    cluster[fault](3)
    expect(await write()).toBeLessThan(5000)
  }),
)

test.each([
  ['kill', 2],
  ['dropLargePackets', 2],
  ['hangDisk', 2],
  ['hangDisk', 4],
] as const)('a broker with a bad sector serves as the only follower after %s of node %d', (fault, id) =>
  withScene({ replicas: [2, 3, 4], minIsr: 2 }, async ({ cluster, write, pass, badSector }) => {
    await badSector(3)
    if (fault === 'dropLargePackets') cluster.dropLargePackets(id, [3, 4])
    else cluster[fault](id)
    expect(await write()).toBeLessThan(5000)
    await pass(10_000)
    expect(cluster.partition('orders')!.leader).not.toBe(3)
  }),
)

test.each(['a bad sector', 'five hiccups'])('a slow broker is demoted although another has had %s', first =>
  withScene({ replicas: [2, 3, 4], minIsr: 2 }, async ({ cluster, write, pass, load, badSector }) => {
    if (first === 'a bad sector') await badSector(3)
    else
      for (let n = 0; n < 5; n++) {
        cluster.hangDisk(3)
        await load(3500)
        cluster.healDisk(3)
        await load(6000)
      }
    await pass(10_000)
    slowDown(cluster, 4, 400)
    await load(15_000)
    expect(await write()).toBeLessThan(100)
  }),
)

test("a demoted broker whose disk has just healed stands in when another follower's disk hangs", () =>
  withScene({ replicas: [2, 3, 4], minIsr: 2 }, async ({ cluster, write, load }) => {
    cluster.hangDisk(3)
    await load(20_000)
    cluster.healDisk(3)
    await load(6000)
    cluster.hangDisk(4)
    expect(await write()).toBeLessThan(4000)
  }))

test.each([1200, 2500])('an in-sync set keeps two members if the follower needs %d ms for a flush', flushMs =>
  withScene({ replicas: [2, 3], minIsr: 1, brokers: [2, 3, 4] }, async ({ cluster, write, load }) => {
    await cluster.kafka.admin().createTopics([{ name: 'other', assignments: [[2, 4, 3]] }])
    slowDown(cluster, 3, flushMs)
    await Promise.all([load(15_000), load(30_000, 'other')])
    expect(cluster.partition('orders')!.isr).toEqual([2, 3])
    cluster.kill(2)
    expect(await write()).toBeLessThan(30_000)
  }),
)

test.each([1200, 2500, 'a bad sector'] as const)('a move ends although its target is slow or fails reads (%s)', fault =>
  withScene({ replicas: [2, 3, 4], minIsr: 2, brokers: [2, 3, 4, 5] }, async ({ cluster, load, badSector }) => {
    const admin = cluster.kafka.admin()
    await admin.createTopics([{ name: 'other', assignments: [[2, 3, 5]] }])
    if (fault === 'a bad sector') await badSector(5)
    else slowDown(cluster, 5, fault)
    await load(15_000, 'other')
    await admin.alterPartitionReassignments([{ topic: 'orders', partition: 0, replicas: [2, 3, 5] }])
    await load(40_000, 'other')
    expect(cluster.partition('orders')!.replicas).toEqual([2, 3, 5])
  }),
)
