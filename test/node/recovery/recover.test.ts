// A cluster goes on after the majority of its voters is lost for good (src/node/recovery).
import { describe, expect, test } from 'vitest'
import { type Env, type Kv, sleep } from '../../../src/env/env.ts'
import { type RecoverOptions, recoverQuorum } from '../../../src/node/recovery/recover.ts'
import { testSeries } from '../../series.ts'
import { hostOf, type TestCluster, withCluster } from '../cluster/test-cluster.ts'

function envOf({ world }: TestCluster, id: number): Env {
  const host = world.host(hostOf(id))
  return host.running ? host.env : world.restart(hostOf(id))
}

function recover(cluster: TestCluster, id: number, options: Partial<RecoverOptions> = {}, env = envOf(cluster, id)) {
  return recoverQuorum(env, { directory: '/data', keep: [], startsEmpty: false, executes: true, ...options })
}

async function write(cluster: TestCluster, topic: string, ...values: string[]): Promise<void> {
  const producer = cluster.kafka.producer()
  for (const value of values) await producer.send({ topic, partition: 0, value })
  await producer.close()
}

async function read(cluster: TestCluster, topic: string): Promise<string[]> {
  const [end] = await cluster.kafka.admin().listOffsets([{ topic, partition: 0, spec: 'latest' }])
  const consumer = cluster.kafka.consumer()
  consumer.assign([{ topic, partition: 0, position: 'earliest' }])
  const values: string[] = []
  while (values.length < end!.offset) for (const { value } of await consumer.poll({ maxWaitMs: 1000 })) values.push(String(value))
  await consumer.close()
  return values
}

/** `orders` is on all three voters, `first` only on node 1. */
async function fill(cluster: TestCluster): Promise<void> {
  await cluster.kafka.admin().createTopics([
    { name: 'orders', assignments: [[1, 2, 3]] },
    { name: 'first', assignments: [[1]] },
  ])
  await write(cluster, 'orders', 'a', 'b')
  await write(cluster, 'first', 'only here')
}

async function loseAllBut3(cluster: TestCluster): Promise<void> {
  await fill(cluster)
  for (const id of [1, 2, 3]) cluster.kill(id)
}

async function addVoter(cluster: TestCluster, nodeId: number): Promise<void> {
  const admin = cluster.kafka.admin()
  const { observers } = await admin.describeMetadataQuorum()
  await admin.addRaftVoter({ nodeId, directoryId: observers.find(each => each.nodeId === nodeId)!.directoryId! })
}

const votersAt = (cluster: TestCluster, id: number) => cluster.node(id).quorum.voters.map(({ nodeId }) => nodeId)
const fatesOf = ({ partitions }: Awaited<ReturnType<typeof recover>>) => Object.fromEntries(partitions.map(p => [p.topic, p.fate]))

describe('a recovery', () => {
  test('keeps records and committed offsets, takes new ones, and lets the cluster grow again', async () => {
    await withCluster(async cluster => {
      const admin = cluster.kafka.admin()
      await fill(cluster)
      await admin.alterGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1 }])
      const { clusterId } = cluster.node(3)
      await cluster.stopAll()
      await recover(cluster, 3)
      await cluster.start(3)
      expect([cluster.node(3).clusterId, votersAt(cluster, 3)]).toEqual([clusterId, [3]])
      await write(cluster, 'orders', 'c')
      expect(await read(cluster, 'orders')).toEqual(['a', 'b', 'c'])
      expect(await admin.listGroupOffsets('billing')).toMatchObject([{ offset: 1 }])
      await admin.alterGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 2 }])
      await admin.createTopics([{ name: 'new' }])

      for (const id of [1, 2]) {
        await cluster.startWith(id, cluster.propertiesOf(id), '/new')
        await addVoter(cluster, id)
      }
      await admin.alterPartitionReassignments([{ topic: 'orders', partition: 0, replicas: [1, 2, 3] }])
      await cluster.until('three copies', () => cluster.partition('orders')?.isr.length === 3)
      cluster.kill(3)
      await write(cluster, 'orders', 'd')
      expect(await read(cluster, 'orders')).toEqual(['a', 'b', 'c', 'd'])
    })
  })

  test('changes nothing unless it is executed, and says what remains of each partition', async () => {
    await withCluster(async cluster => {
      await loseAllBut3(cluster)
      const shown = await recover(cluster, 3, { executes: false })
      expect(shown).toMatchObject({ recoveryId: null, lostBrokers: [1, 2], lostVoters: [{ nodeId: 1 }, { nodeId: 2 }] })
      expect(fatesOf(shown)).toEqual({ orders: 'in sync', first: 'offline' })
      await cluster.startAll()
      expect(votersAt(cluster, 3)).toEqual([1, 2, 3])
    })
  })

  test('is refused while the node runs, while another voter answers, and when it was done', async () => {
    await withCluster(async cluster => {
      await expect(recover(cluster, 3)).rejects.toMatchObject({ code: 'ELOCKED' })
      cluster.kill(1)
      cluster.kill(3)
      await expect(recover(cluster, 3)).rejects.toThrow('Voter 2 responds at node-2:9192')
      cluster.kill(2)
      await expect(recover(cluster, 3, { keep: [7] })).rejects.toThrow('there is no broker 7')
      await expect(recover(cluster, 3, { directory: '/nothing' })).rejects.toThrow('not the data directory of a node')
      const { recoveryId } = await recover(cluster, 3)
      await expect(recover(cluster, 3)).rejects.toThrow('nothing to recover')
      await cluster.start(3)
      await expect(recover(cluster, 1)).rejects.toThrow(`controller.quorum.rejoin=${recoveryId}`)
    })
  })

  test('uses no producer id and no leader epoch that the lost voters gave out without this node', async () => {
    await withCluster(async cluster => {
      await fill(cluster)
      cluster.kill(3)
      for (const id of [1, 2, 1]) {
        await cluster.stop(id)
        await cluster.start(id)
        await cluster.node(id).broker.producerIds.next()
      }
      await write(cluster, 'orders', 'lost')
      const lost = { nextProducerId: cluster.node(1).image.nextProducerId, leaderEpoch: cluster.partition('orders')!.leaderEpoch }
      await cluster.stopAll()
      await recover(cluster, 3)
      await cluster.start(3)
      expect(await cluster.node(3).broker.producerIds.next()).toBeGreaterThanOrEqual(lost.nextProducerId)
      expect(cluster.partition('orders')!.leaderEpoch).toBeGreaterThan(lost.leaderEpoch)
      await write(cluster, 'orders', 'c')
      expect(await read(cluster, 'orders')).toEqual(['a', 'b', 'c'])
    })
  })

  test('begins partitions without a copy empty if they are internal, or if it is told to', async () => {
    await withCluster(
      async cluster => {
        await fill(cluster)
        await cluster.kafka.admin().alterGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1 }])
        await cluster.stopAll()
        const { partitions } = await recover(cluster, 3, { executes: false })
        expect(partitions.filter(({ fate }) => fate === 'offline').map(({ topic }) => topic)).toEqual(['first'])
        expect(partitions).toContainEqual(expect.objectContaining({ topic: '__consumer_offsets', fate: 'empty' }))
        await recover(cluster, 3, { startsEmpty: true })
        await cluster.start(3)
        await write(cluster, 'first', 'again')
        expect(await read(cluster, 'first')).toEqual(['again'])
        for (const group of ['a', 'b']) await cluster.kafka.admin().alterGroupOffsets(group, [{ topic: 'first', partition: 0, offset: 1 }])
      },
      { properties: { 'offsets.topic.replication.factor': '1' } },
    )
  })

  test('on a controller keeps the partitions of the brokers, which rejoin with their records', async () => {
    const controller = { 'process.roles': 'controller', listeners: 'CONTROLLER://:9192', 'controller.listener.names': 'CONTROLLER' }
    await withCluster(
      async cluster => {
        await Promise.all([...[1, 2, 3].map(id => cluster.start(id, controller)), cluster.start(4), cluster.start(5)])
        await cluster.kafka.admin().createTopics([{ name: 'orders', assignments: [[4, 5]] }])
        await write(cluster, 'orders', 'a')
        for (const id of [1, 2, 3, 4]) cluster.kill(id)
        const { recoveryId, keptBrokers } = await recover(cluster, 3, { keep: [4] })
        expect(keptBrokers).toEqual([4, 5])
        cluster.expectFailure(5)
        const { failed } = cluster.node(5)
        await cluster.start(3, controller)
        expect((await failed).message).toContain(`controller.quorum.rejoin=${recoveryId}`)
        await Promise.all([4, 5].map(id => cluster.start(id, { 'controller.quorum.rejoin': recoveryId! })))
        await write(cluster, 'orders', 'b')
        expect(await read(cluster, 'orders')).toEqual(['a', 'b'])
        await cluster.until('two copies', () => cluster.partition('orders')?.isr.length === 2)
      },
      { starts: false, brokers: [4, 5] },
    )
  })

  testSeries([1, 2, 3, 4, 5, 6])('that loses its power at write %i never starts half done, and can be repeated', async crashAt => {
    await withCluster(async cluster => {
      await loseAllBut3(cluster)
      const env = envOf(cluster, 3)
      let writes = 0
      const crashed = new Promise<void>(resolve => {
        const crashing = (kv: Kv): Kv => ({
          get: key => kv.get(key),
          entries: range => kv.entries(range),
          clear: range => kv.clear(range),
          close: () => kv.close(),
          batch: (...args) => kv.batch(...args).then(() => (++writes === crashAt ? new Promise(() => resolve()) : undefined)),
        })
        void recover(cluster, 3, {}, { ...env, kv: { open: (...args) => env.kv.open(...args).then(crashing) } }).then(() => resolve())
      })
      await crashed
      cluster.kill(3, { power: true })
      const refusal = await cluster.start(3).then(() => undefined, String)
      if (refusal !== undefined) {
        expect(refusal).toContain('was interrupted')
        await recover(cluster, 3)
        await cluster.start(3)
      }
      await write(cluster, 'orders', 'c')
      expect(await read(cluster, 'orders')).toEqual(['a', 'b', 'c'])
    })
  })
})

describe('directories from before a recovery', () => {
  test('stop when they meet the recovered node, even if they have elected a controller of their own', async () => {
    await withCluster(async cluster => {
      await loseAllBut3(cluster)
      await recover(cluster, 3)
      const old = await Promise.all([cluster.start(1), cluster.start(2)])
      await cluster.kafka.admin().createTopics([{ name: 'other', replicationFactor: 2 }])
      for (const id of [1, 2]) cluster.expectFailure(id)
      await cluster.start(3)
      for (const { failed } of old) expect((await failed).message).toContain('node 3 is in a cluster that was recovered')
      await expect(cluster.start(1)).rejects.toThrow('node 3 is in a cluster that was recovered')
      expect([...cluster.node(3).image.topics.keys()]).toEqual(['orders', 'first'])
      expect(await read(cluster, 'orders')).toEqual(['a', 'b'])
    })
  })

  test('rejoin without a vote, bring back the partitions that only they have, and can be added again', async () => {
    await withCluster(async cluster => {
      await fill(cluster)
      cluster.kill(3)
      await write(cluster, 'orders', 'not on 3')
      await cluster.stopAll()
      const { recoveryId } = await recover(cluster, 3)
      const rejoining = Promise.all([1, 2].map(id => cluster.start(id, { 'controller.quorum.rejoin': recoveryId! })))
      await sleep(cluster.clientEnv.clock, 10_000)
      expect(cluster.nodes).toEqual([])
      await cluster.start(3)
      await rejoining
      expect(votersAt(cluster, 1)).toEqual([3])
      expect(await read(cluster, 'first')).toEqual(['only here'])
      expect(await read(cluster, 'orders')).toEqual(['a', 'b'])
      expect(await envOf(cluster, 1).disk.list('/data/logs/set-aside')).not.toEqual([])
      for (const id of [1, 2]) await addVoter(cluster, id)
      await cluster.stop(1)
      await cluster.start(1)
      cluster.kill(3)
      await write(cluster, 'first', 'more')
    })
  })

  test('are not stopped by a node that seeks a recovery which never was', async () => {
    await withCluster(async cluster => {
      await cluster.stop(1)
      void cluster.start(1, { 'controller.quorum.rejoin': 'AAAAAAAAAAAAAAAAAAAAAQ' })
      await sleep(cluster.clientEnv.clock, 10_000)
      expect(cluster.nodes.map(({ nodeId }) => nodeId)).toEqual([2, 3])
      cluster.kill(1)
      await cluster.start(1)
      expect(votersAt(cluster, 1)).toEqual([1, 2, 3])
    })
  })

  test('do not rejoin by the id of another recovery', async () => {
    await withCluster(async cluster => {
      await loseAllBut3(cluster)
      const { recoveryId } = await recover(cluster, 3)
      await cluster.start(3)
      await expect(cluster.start(1, { 'controller.quorum.rejoin': 'AAAAAAAAAAAAAAAAAAAAAQ' })).rejects.toThrow(`rejoin=${recoveryId}`)
    })
  })
})
