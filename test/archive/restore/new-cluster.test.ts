// A whole cluster is restored from an archive, and started (src/archive/restore).
import { describe, expect, test } from 'vitest'
import { manifestName, removalName } from '../../../src/archive/format/names.ts'
import { CHOSEN } from '../../../src/metadata/image/bootstrap.ts'
import { Connection } from '../../../src/net/kafka/connection.ts'
import { ConsumerGroupHeartbeat } from '../../../src/protocol/api/68-consumer-group-heartbeat.ts'
import { StreamsGroupHeartbeat } from '../../../src/protocol/api/88-streams-group-heartbeat.ts'
import { topologyOf } from '../../coordinators/group/streams/topology-of.ts'
import { CLIENT_PORT, hostOf } from '../../node/cluster/test-cluster.ts'
import { ADDRESS, inRestoreLab, type RestoreLab } from './restore-lab.ts'

const ORDERS = { topic: 'orders', partition: 0 }
const PREVIEW = { target: { directory: '/again', nodeCount: 1 }, executes: false }

describe('records and metadata', () => {
  test.each([
    { before: 3, after: 1, replicas: 1 },
    { before: 1, after: 3, replicas: 1 },
  ])('a cluster of $before comes back with $after nodes, and goes on at its offsets', ({ before, after, replicas }) =>
    inRestoreLab({ nodeCount: before }, async lab => {
      await lab.write('orders', 'a', 'b', 'c')
      await lab.kafka.admin().deleteRecords([{ ...ORDERS, beforeOffset: 1 }])
      await lab.kafka.admin().alterGroupOffsets('billing', [{ ...ORDERS, offset: 2 }])
      await lab.manifest()
      await lab.write('orders', 'lost')
      const old = lab.cluster.node(1).image
      const { clusterId } = await lab.replace(after)

      await lab.write('orders', 'd')
      expect(await lab.read('orders')).toEqual(['1:b', '2:c', '3:d'])
      expect(await lab.positions('billing')).toEqual(['orders@2'])
      await lab.cluster.until('all replicas in sync', () => lab.cluster.partition('orders')?.isr.length === replicas)
      expect(lab.cluster.partition('__consumer_offsets')?.replicas.length).toBe(Math.min(3, after))
      const { image } = lab.cluster.node(1)
      expect([image.clusterId === clusterId, image.clusterId === old.clusterId]).toEqual([true, false])
      expect(image.nextProducerId).toBeGreaterThan(old.nextProducerId + 1_000_000)
      expect(lab.cluster.partition('orders')?.leaderEpoch).toBeGreaterThan(old.topics.get('orders')!.partitions[0]!.leaderEpoch + 1000)
      await lab.kafka.admin().createTopics([{ name: 'new' }])
    }),
  )

  test('a log may begin in the middle of a batch', () =>
    inRestoreLab({}, async lab => {
      const producer = lab.kafka.producer({ lingerMs: 100 })
      await Promise.all(['a', 'b', 'c'].map(value => producer.send({ ...ORDERS, value })))
      await lab.kafka.admin().deleteRecords([{ ...ORDERS, beforeOffset: 1 }])
      await lab.manifest()
      await lab.restore({ target: { cluster: { bootstrapServers: `${hostOf(1)}:${CLIENT_PORT}` }, prefix: 'old.' } })
      expect(await lab.read('old.orders')).toEqual(['1:b', '2:c'])
      await lab.replace(1)
      expect(await lab.read('orders')).toEqual(['1:b', '2:c'])
    }))

  test('every replica has the whole log before the first start', () =>
    inRestoreLab({}, async lab => {
      await lab.write('orders', 'a', 'b')
      await lab.manifest()
      await lab.replace(3, { replicationFactor: 3 })
      await lab.cluster.until('a leader', () => lab.cluster.partition('orders')?.isr.length === 3)
      const complaints = [1, 2, 3].map(id => lab.world.host(hostOf(id)).lines.filter(line => /corrupt|set aside|truncat|torn/.test(line)))
      expect(complaints).toEqual([[], [], []])
      lab.cluster.kill(lab.cluster.partition('orders')!.leader)
      expect(await lab.read('orders')).toEqual(['0:a', '1:b'])
    }))

  test('a time brings back the topics, settings, users, ACLs and quotas of then', () =>
    inRestoreLab({}, async lab => {
      await lab.authorize({ isOpen: true })
      const admin = lab.kafka.admin()
      await admin.createAcls([{ principal: 'User:alice', operation: 'READ', resourceType: 'TOPIC', resourceName: 'private' }])
      await admin.createTopics([{ name: 'gone', numPartitions: 1, configs: { 'max.message.bytes': '5000' } }])
      await admin.addUser({ name: 'alice', password: 'her secret' })
      await admin.alterClientQuotas([{ user: 'alice', quotas: { producer_byte_rate: 1000 } }])
      await lab.write('gone', 'a')
      const { timeMs } = await lab.manifest()
      const { acls, scramCredentials, clientQuotas, configs } = structuredClone(lab.cluster.node(1).image)
      // The notes on its own growth stay with the old cluster.
      configs.delete(CHOSEN)
      await admin.deleteTopics(['gone'])
      await admin.removeUser('alice')
      await lab.manifest()

      expect(await lab.replace(1, { atMs: timeMs + 999 })).toMatchObject({ timeMs, users: ['alice'], aclCount: 1 })
      expect(await lab.read('gone')).toEqual(['0:a'])
      expect(structuredClone(lab.cluster.node(1).image)).toMatchObject({ acls, scramCredentials, clientQuotas, configs })
    }))

  test('chosen topics come with the schemas, and with the groups that read them', () =>
    inRestoreLab({ topics: ['orders', 'orders-eu', 'clicks', '_schemas'] }, async lab => {
      const clicks = { topic: 'clicks', partition: 0, offset: 0 }
      await lab.kafka.admin().alterGroupOffsets('both', [{ ...ORDERS, offset: 0 }, clicks])
      await lab.kafka.admin().alterGroupOffsets('other', [clicks])
      await lab.manifest()
      const { topics, groups } = await lab.replace(1, { topics: /^orders/g })
      expect([topics.map(({ name }) => name), groups.map(({ groupId }) => groupId)]).toEqual([
        ['_schemas', 'orders', 'orders-eu'],
        ['both'],
      ])
      expect(await lab.positions('both')).toEqual(['orders@0'])
    }))

  test('a topic that was removed from the archive is named and left out', () =>
    inRestoreLab({ topics: ['orders', 'private'] }, async lab => {
      await lab.manifest()
      lab.objects.contents(ADDRESS).set(removalName(lab.cluster.node(1).image.topics.get('private')!.topicId), Buffer.alloc(0))
      expect(await lab.restore(PREVIEW)).toMatchObject({ topics: [{ name: 'orders' }], removedTopics: ['private'] })
    }))

  test('records that retention would delete at once are named, and can be kept', () =>
    inRestoreLab({ topics: [] }, async lab => {
      await lab.kafka.admin().createTopics([{ name: 'orders', numPartitions: 1, configs: { 'retention.ms': '5000' } }])
      await lab.write('orders', 'a')
      await lab.manifest()
      await lab.pass(5000)
      expect((await lab.restore(PREVIEW)).topics).toMatchObject([{ isPastRetention: true }])
      expect((await lab.replace(1, { endsRetention: true })).topics).toMatchObject([{ isPastRetention: false }])
      await lab.pass(400_000)
      expect(await lab.read('orders')).toEqual(['0:a'])
    }))

  test('a damaged manifest, or one with damaged metadata, is named and the one before is taken', () =>
    inRestoreLab({}, async lab => {
      const [first, second, third] = [await lab.manifest(), await lab.manifest(), await lab.manifest()]
      for (const name of [second.metadata, manifestName(third)]) lab.objects.contents(ADDRESS).set(name, Buffer.from('damaged'))
      const damagedMoments = [{ timeMs: third.timeMs }, { timeMs: second.timeMs }]
      expect(await lab.restore(PREVIEW)).toMatchObject({ timeMs: first.timeMs, damagedMoments })
    }))

  test('a time before the archive, an unknown topic and an empty address are refused with the cause', () =>
    inRestoreLab({}, async lab => {
      await expect(lab.restore(PREVIEW)).rejects.toThrow('There is no archive at memory')
      const { timeMs } = await lab.manifest()
      await expect(lab.restore({ ...PREVIEW, atMs: timeMs - 1 })).rejects.toThrow(` is ${new Date(timeMs).toISOString()}. Choose that time`)
      await expect(lab.restore({ ...PREVIEW, topics: ['order'] })).rejects.toThrow("had no topic 'order'")
      await expect(lab.restore({ ...PREVIEW, topics: /^x/ })).rejects.toThrow('had no topic that matches')
      await expect(lab.restore({ ...PREVIEW, topics: [/^o/, 'click'] })).rejects.toThrow("had no topic 'click'")
      await expect(lab.restore({ ...PREVIEW, topics: ['orders', /^x/] })).rejects.toThrow('had no topic that matches /^x/')
      await expect(lab.restore({ ...PREVIEW, topics: ['__consumer_offsets'] })).rejects.toThrow('is an internal topic')
    }))
})

describe('groups', () => {
  /** A new member joins a consumer group and a streams group. @returns their assignments */
  async function joinAssigned(lab: RestoreLab, memberId: string) {
    const options = { timeoutMs: 5000 }
    const connection = await Connection.open(lab.cluster.clientEnv, { host: hostOf(1), port: CLIENT_PORT, clientId: 'app', ...options })
    const member = { memberId, memberEpoch: 0, rebalanceTimeoutMs: 60_000 }
    const subscription = { subscribedTopicNames: ['orders'], topicPartitions: [] }
    const consumer = await connection.request(ConsumerGroupHeartbeat, { groupId: 'consumer', ...member, ...subscription }, options)
    const tasks = { topology: topologyOf('0: orders'), processId: memberId, activeTasks: [], standbyTasks: [], warmupTasks: [] }
    const unused = { endpointInformationEpoch: 0, userEndpoint: null, clientTags: null, taskOffsets: null, taskEndOffsets: null }
    const streams = await connection.request(StreamsGroupHeartbeat, { groupId: 'streams', ...member, ...tasks, ...unused }, options)
    connection.close()
    return [consumer.assignment?.topicPartitions, streams.activeTasks]
  }

  test('groups of all kinds come back without members, and go on at their positions', () =>
    inRestoreLab({}, async lab => {
      const joinClassic = () => {
        const consumer = lab.kafka.consumer({ groupId: 'classic', autoOffsetReset: 'earliest', autoCommit: false })
        consumer.subscribe(['orders'])
        return consumer
      }
      await lab.write('orders', 'a')
      expect(await lab.share('share', 'orders')).toEqual(['a'])
      const old = joinClassic()
      await old.poll({ maxWaitMs: 20_000 })
      await old.commit()
      for (const groupId of ['consumer', 'streams']) await lab.kafka.admin().alterGroupOffsets(groupId, [{ ...ORDERS, offset: 1 }])
      await joinAssigned(lab, 'old')
      await lab.write('orders', 'b')
      await lab.manifest()
      const { groups } = await lab.replace(1)

      const kinds = ['classic', 'consumer', 'share', 'streams']
      expect(groups).toMatchObject(kinds.map(type => ({ groupId: type, type })))
      const listed = await lab.kafka.admin().listGroups()
      expect(listed.map(({ groupId, type, state }) => `${groupId} ${type.toLowerCase()} ${state}`).sort()).toEqual(
        kinds.map(kind => `${kind} ${kind} Empty`),
      )
      expect(await joinClassic().poll({ maxWaitMs: 8000 })).toMatchObject([{ offset: 1 }])
      expect(await lab.share('share', 'orders')).toEqual(['b'])
      expect(await joinAssigned(lab, 'new')).toMatchObject([[{ partitions: [0] }], [{ partitions: [0] }]])
      expect([await lab.positions('consumer'), await lab.positions('streams')]).toEqual([['orders@1'], ['orders@1']])
    }))

  test('no position lies behind the restored records', () =>
    inRestoreLab({}, async lab => {
      await lab.write('orders', 'a', 'b', 'c')
      await lab.share('jobs', 'orders')
      await lab.kafka.admin().alterGroupOffsets('billing', [{ ...ORDERS, offset: 3 }])
      await lab.manifest({ without: { 'orders-0': 2 } })
      await lab.replace(1)
      await lab.write('orders', 'new')
      expect([await lab.positions('billing'), await lab.share('jobs', 'orders')]).toEqual([['orders@1'], ['new']])
    }))
})

describe('transactions', () => {
  /** Writes the value to both topics, and moves the group `copier` to this offset. */
  async function transact(lab: RestoreLab, value: string, offset: number): Promise<void> {
    const [producer, consumer] = [lab.kafka.producer({ transactionalId: 'copier' }), lab.kafka.consumer({ groupId: 'copier' })]
    await producer.transaction(async tx => {
      for (const topic of ['left', 'right']) await tx.send({ topic, partition: 0, value })
      await tx.commitOffsets(consumer, [{ ...ORDERS, offset }])
    })
    await Promise.all([producer.close(), consumer.close()])
  }

  async function outcome(lab: RestoreLab): Promise<string[][]> {
    return [await lab.read('left'), await lab.read('right'), await lab.positions('copier')]
  }

  function withFirstCommitted(body: (lab: RestoreLab) => Promise<void>): Promise<void> {
    return inRestoreLab({ topics: ['orders', 'left', 'right'] }, async lab => {
      await lab.write('orders', 'a', 'b', 'c')
      await transact(lab, 'first', 1)
      await body(lab)
    })
  }

  const ONLY_FIRST = [['0:first'], ['0:first'], ['orders@1']]
  const BOTH = [['0:first', '2:second'], ['0:first', '2:second'], ['orders@2']]
  const DECIDED = { '__transaction_state-0': 1, 'right-0': 1, '__consumer_offsets-0': 1 }

  test('a commit that was decided is completed where its markers are missing', () =>
    withFirstCommitted(async lab => {
      await transact(lab, 'second', 2)
      await lab.manifest({ without: DECIDED })
      expect((await lab.replace(1)).transactions).toEqual({ committed: 1, aborted: 0 })
      expect(await outcome(lab)).toEqual(BOTH)
    }))

  test('an open transaction is aborted, and its transactional id can go on at once', () =>
    withFirstCommitted(async lab => {
      await transact(lab, 'second', 2)
      await lab.manifest({ without: { '__transaction_state-0': 2, 'left-0': 1, 'right-0': 2, '__consumer_offsets-0': 1 } })
      expect((await lab.replace(1)).transactions).toEqual({ committed: 0, aborted: 1 })
      expect(await outcome(lab)).toEqual(ONLY_FIRST)
      await transact(lab, 'again', 2)
      expect(await outcome(lab)).toEqual([['0:first', '4:again'], ['0:first', '2:again'], ['orders@2']])
    }))

  test('a later manifest that lacks a part of a transaction gives its other records, and no half of it', () =>
    withFirstCommitted(async lab => {
      await transact(lab, 'second', 2)
      const consistent = await lab.manifest({ without: { ...DECIDED, 'left-0': 1 } })
      await transact(lab, 'third', 3)
      await lab.write('left', 'plain')
      await lab.manifest({ without: { 'right-0': 3 }, isConsistent: false })
      expect((await lab.replace(1)).consistentTimeMs).toBe(consistent.timeMs)
      expect(await outcome(lab)).toEqual([[...BOTH[0]!, '6:plain'], BOTH[1], BOTH[2]])
    }))

  test('without any consistent manifest, a cluster with transactions is not restored unasked', () =>
    withFirstCommitted(async lab => {
      await lab.manifest({ isConsistent: false })
      expect((await lab.restore(PREVIEW)).consistentTimeMs).toBe(null)
      await expect(lab.restore({ ...PREVIEW, executes: true })).rejects.toThrow('--accept-inconsistent')
    }))

  test('the transactions and positions of a manifest that is not consistent are taken only if that is accepted', () =>
    withFirstCommitted(async lab => {
      await lab.manifest()
      await transact(lab, 'second', 2)
      await lab.manifest({ isConsistent: false })
      expect((await lab.replace(1, { acceptsInconsistent: true })).consistentTimeMs).toBe(null)
      expect(await outcome(lab)).toEqual(BOTH)
    }))
})
