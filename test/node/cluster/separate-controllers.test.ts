// The defaults and the internal topics of clusters whose voters are not all brokers.
import { describe, expect, test } from 'vitest'
import { Kafka } from '../../../src/client/kafka.ts'
import { sleep } from '../../../src/env/env.ts'
import { brokerResource } from '../../../src/metadata/image/image.ts'
import { seriesLength, testSeries } from '../../series.ts'
import { CLIENT_PORT, hostOf, type TestCluster, withCluster } from './test-cluster.ts'

type Settings = Readonly<Record<string, string>>

const INTERNAL_TOPICS = ['__consumer_offsets', '__transaction_state', '__share_group_state']
const properties = { 'transaction.state.log.num.partitions': '3', 'share.coordinator.state.topic.num.partitions': '3' }

interface Layout {
  /** Ids of the nodes that are only controllers. Default: 9. */
  readonly controllers?: readonly number[]
  /** Ids of the brokers that vote. */
  readonly combined?: readonly number[]
  readonly ofControllers?: Settings
  readonly seed?: number
}

/** Starts the voters. Clients know broker 1. */
function withVoters(layout: Layout, body: (cluster: TestCluster) => Promise<void>): Promise<void> {
  const { controllers = [9], combined = [], ofControllers, seed = 1 } = layout
  const run = async (cluster: TestCluster) => {
    const asController = (id: number) => {
      const { listeners: _, ...others } = cluster.propertiesOf(id)
      return cluster.startWith(id, { ...others, 'process.roles': 'controller', ...ofControllers })
    }
    await Promise.all([...controllers.map(asController), ...combined.map(id => cluster.start(id))])
    await body(cluster)
  }
  return withCluster(run, { voters: [...combined, ...controllers], brokers: [1], properties, seed, starts: false })
}

async function join(cluster: TestCluster, ids: readonly number[], settings: Settings = {}): Promise<void> {
  await Promise.all(ids.map(id => cluster.start(id, settings)))
  await atRest(cluster)
}

function atRest(cluster: TestCluster): Promise<void> {
  return cluster.until('all nodes have the same metadata, and all replicas are in sync', () => {
    const { offset, topics } = cluster.nodes[0]!.image
    const partitions = [...topics.values()].flatMap(topic => topic.partitions)
    const isWhole = partitions.every(({ isr, replicas, addingReplicas }) => isr.length === replicas.length && addingReplicas.length === 0)
    return isWhole && cluster.nodes.every(({ image }) => image.offset === offset)
  })
}

/** Has a broker create the topics, as a request of a client does. */
async function need(cluster: TestCluster, names: readonly string[], brokerId = 1): Promise<void> {
  const refused = await cluster.node(brokerId).broker.topicCreation.make(names.map(name => ({ name })))
  expect(refused).toEqual(new Map())
  await cluster.until('the topics exist', () => names.every(name => cluster.partition(name) !== undefined))
}

/** The distinct numbers of replicas of the topics' partitions. */
function copiesOf(cluster: TestCluster, ...names: string[]): number[] {
  const partitions = names.flatMap(name => cluster.nodes[0]!.image.topics.get(name)!.partitions)
  return [...new Set(partitions.map(({ replicas }) => replicas.length))]
}

function defaultsOf(cluster: TestCluster, brokerId = 1): number[] {
  const { config } = cluster.node(brokerId).broker
  return [config['default.replication.factor'], config['offsets.topic.replication.factor'], config['min.insync.replicas']]
}

async function setForAll(cluster: TestCluster, name: string, value: string): Promise<void> {
  await cluster.kafka.admin().incrementalAlterConfigs([{ type: 'broker', name: '', operations: [{ operation: 'set', name, value }] }])
  await atRest(cluster)
}

describe('a new cluster has the defaults of as many combined nodes as it has brokers', () => {
  testSeries([
    { controllers: [9], combined: [], brokers: [1], defaults: [1, 1, 1] },
    { controllers: [7, 8, 9], combined: [], brokers: [1], defaults: [1, 1, 1] },
    { controllers: [9], combined: [], brokers: [1, 2], defaults: [2, 2, 1] },
    { controllers: [9], combined: [], brokers: [1, 2, 3], defaults: [3, 3, 2] },
    { controllers: [7, 8, 9], combined: [], brokers: [1, 2, 3, 4, 5], defaults: [3, 3, 2] },
    { controllers: [9], combined: [1, 2], brokers: [3], defaults: [3, 3, 2] },
    { controllers: [], combined: [1], brokers: [2, 3], defaults: [3, 3, 2] },
  ])('controllers $controllers, combined nodes $combined, brokers $brokers', ({ brokers, defaults, ...layout }) =>
    withVoters(layout, async cluster => {
      await join(cluster, brokers)
      await need(cluster, [...INTERNAL_TOPICS, 'orders'])
      expect(defaultsOf(cluster)).toEqual(defaults)
      expect(copiesOf(cluster, ...INTERNAL_TOPICS, 'orders')).toEqual([defaults[0]])
    }),
  )

  test.each([
    { controllers: [8, 9], combined: [1] },
    { controllers: [9], combined: [1, 2] },
  ])('controllers $controllers beside combined nodes $combined, whichever of them forms it', async layout => {
    const leaders = new Set<number | undefined>()
    for (let seed = 1; seed <= 6; seed++)
      await withVoters({ ...layout, seed }, async cluster => {
        await atRest(cluster)
        leaders.add(cluster.controllerId)
        expect(defaultsOf(cluster)).toEqual([layout.combined.length, layout.combined.length, 1])
      })
    expect(layout.combined.some(id => leaders.has(id))).toBe(true)
  })

  test('but a single combined node can be replaced by a second broker', () =>
    withVoters({ controllers: [], combined: [1] }, async cluster => {
      await need(cluster, INTERNAL_TOPICS)
      await join(cluster, [2])
      expect([defaultsOf(cluster), copiesOf(cluster, ...INTERNAL_TOPICS)]).toEqual([[1, 1, 1], [1]])
    }))
})

describe('brokers that join one after the other', () => {
  test('get copies of the internal topics, so an offset that was committed first survives the first broker', () =>
    withVoters({}, async cluster => {
      await join(cluster, [1])
      const admin = cluster.kafka.admin()
      const own = (name: string) => ({ name, numPartitions: 1, replicationFactor: 1 })
      await admin.createTopics([own('orders'), own('_schemas')])
      await admin.alterGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 7 }])
      await need(cluster, INTERNAL_TOPICS.slice(1))
      for (const id of [2, 3, 4]) {
        await sleep(cluster.clientEnv.clock, 2000)
        await join(cluster, [id])
        expect(copiesOf(cluster, ...INTERNAL_TOPICS, '_schemas')).toEqual([Math.min(id, 3)])
      }
      expect([defaultsOf(cluster), copiesOf(cluster, 'orders')]).toEqual([[3, 3, 2], [1]])
      expect([0, 1, 2].map(partition => cluster.partition('__transaction_state', partition)!.replicas[0])).toEqual([1, 2, 3])
      cluster.kill(1)
      const later = new Kafka(cluster.clientEnv, { bootstrapServers: `${hostOf(2)}:${CLIENT_PORT}` }, () => () => {})
      expect(await later.admin().listGroupOffsets('billing')).toMatchObject([{ offset: 7 }])
      await later.close()
    }))

  test('leave no topic behind that is created while they join', async () => {
    for (let seed = 1; seed <= seriesLength(4); seed++)
      await withVoters({ seed }, async cluster => {
        await join(cluster, [1])
        cluster.world.network.slow(hostOf(9), hostOf(1), { delayMs: 100, jitterMs: 0 })
        const joining = join(cluster, [2, 3])
        await cluster.until('three brokers are registered', () => cluster.node(9).image.brokers.size === 3)
        expect(cluster.node(1).image.brokers.size).toBe(1)
        await need(cluster, INTERNAL_TOPICS)
        await joining
        expect(copiesOf(cluster, ...INTERNAL_TOPICS)).toEqual([3])
      })
  })

  test('do not stop commits if one of them dies before it has its copies, also under another controller', () =>
    withVoters({ controllers: [7, 8, 9] }, async cluster => {
      await join(cluster, [1])
      const admin = cluster.kafka.admin()
      await admin.createTopics([{ name: 'orders', numPartitions: 1 }])
      const commit = (offset: number) => admin.alterGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset }])
      await commit(1)
      cluster.isolate(1, [2, 3])
      await cluster.start(2)
      cluster.kill(2)
      cluster.kill(cluster.controllerId!)
      await cluster.start(3)
      await commit(2)
      expect(await admin.listGroupOffsets('billing')).toMatchObject([{ offset: 2 }])
      cluster.heal()
      await join(cluster, [2])
      expect([defaultsOf(cluster), copiesOf(cluster, '__consumer_offsets')]).toEqual([[3, 3, 2], [3]])
    }))
})

test('a controller with a new disk gets its vote back', () =>
  withVoters({ controllers: [7, 8, 9] }, async cluster => {
    await join(cluster, [1])
    const admin = cluster.kafka.admin()
    const entryOf = async (list: 'voters' | 'observers') => (await admin.describeMetadataQuorum())[list].find(({ nodeId }) => nodeId === 9)
    await admin.removeRaftVoter({ nodeId: 9, directoryId: (await entryOf('voters'))!.directoryId! })
    cluster.kill(9)
    const { listeners: _, ...others } = cluster.propertiesOf(9)
    await cluster.startWith(9, { ...others, 'process.roles': 'controller' }, '/new')
    await sleep(cluster.clientEnv.clock, 1000)
    const directoryId = (await entryOf('observers'))!.directoryId!
    await admin.addRaftVoter({ nodeId: 9, directoryId })
    expect(await entryOf('voters')).toMatchObject({ directoryId })
  }))

describe('settings that the user gave', () => {
  const two = { 'default.replication.factor': '2', 'offsets.topic.replication.factor': '2' }
  const one = { 'default.replication.factor': '1', 'offsets.topic.replication.factor': '1', 'min.insync.replicas': '1' }
  const three = { 'min.insync.replicas': '3' }

  test.each([
    { ofControllers: {}, ofBrokers: one, defaults: [1, 1, 1] },
    { ofControllers: {}, ofBrokers: three, defaults: [3, 3, 3] },
    { ofControllers: { ...two, ...three }, ofBrokers: {}, defaults: [2, 2, 3] },
    { ofControllers: one, ofBrokers: { 'offsets.topic.replication.factor': '2', ...three }, defaults: [1, 2, 1] },
  ])('count: $ofControllers on the controller, $ofBrokers on the brokers', ({ ofControllers, ofBrokers, defaults }) =>
    withVoters({ ofControllers }, async cluster => {
      await join(cluster, [1, 2], ofBrokers)
      await need(cluster, INTERNAL_TOPICS)
      await join(cluster, [3], ofBrokers)
      await need(cluster, ['orders'])
      expect(defaultsOf(cluster)).toEqual(defaults)
      expect([...copiesOf(cluster, 'orders'), ...copiesOf(cluster, ...INTERNAL_TOPICS)]).toEqual(defaults.slice(0, 2))
    }),
  )

  test('for one internal topic count for that topic', () =>
    withVoters({}, async cluster => {
      const settings = { 'transaction.state.log.replication.factor': '1' }
      await join(cluster, [1], settings)
      await need(cluster, INTERNAL_TOPICS)
      await join(cluster, [2, 3], settings)
      expect(INTERNAL_TOPICS.flatMap(name => copiesOf(cluster, name))).toEqual([3, 1, 3])
    }))

  test.each([{ controllers: [9] }, { controllers: [], combined: [2, 3, 4] }])(
    'to one broker count for the topics that it creates, and those of the controller for the others: %j',
    layout =>
      withVoters(layout, async cluster => {
        await join(cluster, [1], { 'num.partitions': '5', ...two })
        if (layout.combined === undefined) await join(cluster, [2, 3])
        await need(cluster, ['own'], 1)
        await need(cluster, ['other'], 2)
        const shapeOf = (name: string) => [cluster.nodes[0]!.image.topics.get(name)!.partitions.length, ...copiesOf(cluster, name)]
        expect([shapeOf('own'), shapeOf('other')]).toEqual([
          [5, 2],
          [1, 3],
        ])
        const [described] = await cluster.kafka
          .admin()
          .describeConfigs([{ type: 'broker', name: '1', keys: ['default.replication.factor'] }])
        expect(described!.entries).toMatchObject([{ value: '2' }])
      }),
  )

  test('for all brokers go before those of a broker, even with the value that the cluster had chosen', () =>
    withVoters({}, async cluster => {
      await join(cluster, [1, 2, 3], one)
      await setForAll(cluster, 'default.replication.factor', '3')
      await need(cluster, ['orders'])
      expect(copiesOf(cluster, 'orders')).toEqual([3])
    }))

  test('for all brokers stay when another broker joins', () =>
    withVoters({}, async cluster => {
      await join(cluster, [1, 2])
      await need(cluster, INTERNAL_TOPICS)
      await setForAll(cluster, 'offsets.topic.replication.factor', '2')
      await setForAll(cluster, 'min.insync.replicas', '1')
      await join(cluster, [3])
      expect([defaultsOf(cluster), copiesOf(cluster, ...INTERNAL_TOPICS)]).toEqual([[3, 2, 1], [2]])
      expect(cluster.node(9).image.configs.get(brokerResource())!.size).toBe(3)
    }))
})
