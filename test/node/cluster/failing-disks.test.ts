// Whole nodes whose disks are full or fail reads, as clients see them. Times are virtual.
import { describe, expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import type { SimStorage } from '../../../src/env/virtual/storage.ts'
import { series } from '../../series.ts'
import { hostOf, type TestCluster, withCluster } from './test-cluster.ts'

const OLD_RECORDS = 3
const FAULTS = {
  'is full': storage => void (storage.full = 'files'),
  'is full, for the metadata too': storage => void (storage.full = true),
  'has used up its quota': storage => void Object.assign(storage, { full: 'files', hasQuota: true }),
  'fails reads': storage => storage.failNext({ operation: 'read', path: '.log', code: 'EIO', count: Number.POSITIVE_INFINITY }),
} satisfies Record<string, (storage: SimStorage) => void>
type Fault = keyof typeof FAULTS

interface Scene {
  readonly cluster: TestCluster
  /** The replicas of `orders`, the leader first. */
  readonly ids: [number, number, number]
  storageOf(id: number): SimStorage
  /** Writes a record, and reads all records. @returns the time that this took */
  writeAndRead(): Promise<number>
  pass(ms: number): Promise<void>
  /** The operations that the broker reports as failing. */
  failuresOf(id: number): Promise<string[]>
}

interface Options {
  readonly leads?: 'the controller' | 'another node'
  readonly minIsr?: number
}

function withScene({ leads, minIsr = 2 }: Options, body: (scene: Scene) => Promise<void>): Promise<void> {
  const play = async (cluster: TestCluster) => {
    const { kafka, world, controllerId } = cluster
    const first = controllerId! + (leads === 'the controller' ? 0 : 1)
    const ids = [0, 1, 2].map(nth => ((first + nth - 1) % 3) + 1) as Scene['ids']
    await kafka.admin().createTopics([{ name: 'orders', assignments: [ids], configs: { 'min.insync.replicas': `${minIsr}` } }])
    const producer = kafka.producer()
    const write = () => producer.send({ topic: 'orders', value: 'a' })
    const pass = (ms: number) => sleep(cluster.clientEnv.clock, ms)
    const storageOf = (id: number) => world.host(hostOf(id)).storage
    const writeAndRead = async () => {
      const beganMs = world.now
      const { offset } = await write()
      const consumer = kafka.consumer({ isolationLevel: 'read_committed' })
      consumer.assign([{ topic: 'orders', partition: 0, position: 'earliest' }])
      for (let count = 0; count <= offset;) count += (await consumer.poll({ maxWaitMs: 1000 })).length
      const tookMs = world.now - beganMs
      await consumer.close()
      return tookMs
    }
    const failuresOf = async (id: number) => (await cluster.node(id).broker.report()).diskFailures!.map(({ operation }) => operation)
    for (let i = 0; i < OLD_RECORDS; i++) await write()
    await pass(1000)
    await body({ cluster, ids, storageOf, writeAndRead, pass, failuresOf })
    for (const id of ids) storageOf(id).heal()
    await cluster.until('all replicas are in sync', () => cluster.partition('orders')!.isr.length === 3, 120_000)
    await pass(3000)
    expect(await Promise.all(ids.map(failuresOf))).toEqual([[], [], []])
    expect(await writeAndRead()).toBeLessThan(1000)
  }
  return withCluster(play, { properties: { 'broker.demotion.enable': 'true' } })
}

describe.each(Object.keys(FAULTS) as Fault[])('a disk that %s', fault => {
  const operation = fault === 'fails reads' ? 'read' : 'write'

  test.each(series<Options>([{ leads: 'another node' }, { leads: 'the controller' }, { leads: 'another node', minIsr: 1 }]))(
    'loses its partitions, so that a write and a read take less than 5 s: %o',
    options =>
      withScene(options, async ({ cluster, ids, storageOf, writeAndRead, pass, failuresOf }) => {
        FAULTS[fault](storageOf(ids[0]))
        expect(await writeAndRead()).toBeLessThan(5000)
        await pass(45_000)
        expect(cluster.partition('orders', 0, ids[1])!.leader).not.toBe(ids[0])
        expect(await Promise.all(ids.map(failuresOf))).toEqual([[operation], [], []])
        expect(await writeAndRead()).toBeLessThan(1000)
      }),
  )

  test('delays a write for less than 5 s as a follower', () =>
    withScene({}, async ({ cluster, ids, storageOf, writeAndRead }) => {
      FAULTS[fault](storageOf(ids[1]))
      expect(await writeAndRead()).toBeLessThan(5000)
      expect(cluster.partition('orders', 0, ids[0])!.leader).toBe(ids[0])
    }))

  test.each(series([0, 130, 270]))('keeps its partitions if all disks do the same, from %d ms after a heartbeat', afterMs =>
    withScene({}, async ({ cluster, ids, storageOf, writeAndRead, pass, failuresOf }) => {
      const { leaderEpoch } = cluster.partition('orders')!
      await pass(afterMs)
      for (const id of ids) FAULTS[fault](storageOf(id))
      const done = writeAndRead()
      await pass(20_000)
      expect(await Promise.all(ids.map(failuresOf))).toEqual([[operation], [operation], [operation]])
      for (const id of ids) storageOf(id).heal()
      await done
      await pass(5000)
      expect(cluster.partition('orders')).toMatchObject({ leader: ids[0], leaderEpoch })
    }),
  )
})

test.each(['is full', 'has used up its quota', 'fails reads'] as const)('a disk that %s does not take over from one that hangs', fault =>
  withScene({ minIsr: 1 }, async ({ cluster, ids, storageOf, writeAndRead }) => {
    const { leaderEpoch } = cluster.partition('orders')!
    cluster.hangDisk(ids[0], { path: '.log' })
    FAULTS[fault](storageOf(ids[1]))
    await writeAndRead()
    expect(cluster.partition('orders', 0, ids[2])).toMatchObject({ leader: ids[2], leaderEpoch: leaderEpoch + 1 })
    cluster.healDisk(ids[0])
  }),
)

test.each([
  { operation: 'read', code: 'EIO' },
  { operation: 'write', code: 'ENOSPC' },
] as const)('a single $operation that fails with $code moves nothing', failure =>
  withScene({}, async ({ cluster, ids, storageOf, writeAndRead, pass }) => {
    const { leaderEpoch } = cluster.partition('orders')!
    storageOf(ids[0]).failNext({ ...failure, path: '.log' })
    await writeAndRead()
    await pass(10_000)
    expect(cluster.partition('orders')).toMatchObject({ leader: ids[0], leaderEpoch })
  }),
)
