// A leader that has been replaced, and does not know it yet.
import { describe, expect, test } from 'vitest'
import { Kafka } from '../../../src/client/kafka.ts'
import { sleep } from '../../../src/env/env.ts'
import { Fetch } from '../../../src/protocol/api/01-fetch.ts'
import { ListOffsets } from '../../../src/protocol/api/02-list-offsets.ts'
import { OffsetFetch } from '../../../src/protocol/api/09-offset-fetch.ts'
import { FindCoordinator } from '../../../src/protocol/api/10-find-coordinator.ts'
import { DeleteRecords } from '../../../src/protocol/api/21-delete-records.ts'
import { InitProducerId } from '../../../src/protocol/api/22-init-producer-id.ts'
import { OffsetForLeaderEpoch } from '../../../src/protocol/api/23-offset-for-leader-epoch.ts'
import { EndTxn } from '../../../src/protocol/api/26-end-txn.ts'
import { errorName } from '../../../src/protocol/errors.ts'
import { series } from '../../series.ts'
import { fetchFrom, RawClient } from '../test-node.ts'
import { CLIENT_PORT, hostOf, type TestCluster, withCluster } from './test-cluster.ts'

const NOT_LEADER = 'NOT_LEADER_OR_FOLLOWER'
const OUT_OF_RANGE = 'OFFSET_OUT_OF_RANGE'

async function fetchWith(client: RawClient, o: { fetchOffset: number; lastFetchedEpoch?: number; currentLeaderEpoch?: number }) {
  const topics = [{ topic: 't', partitions: [{ partition: 0, partitionMaxBytes: 1000, ...o }] }]
  return (await client.ask(Fetch, 12, { maxWaitMs: 0, minBytes: 1, topics })).responses[0]!.partitions[0]!
}

async function listOffset(client: RawClient, timestamp: number) {
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, timestamp }] }]
  return (await client.ask(ListOffsets, 7, { replicaId: -1, topics })).topics[0]!.partitions[0]!
}

async function endOfEpoch(client: RawClient, leaderEpoch: number) {
  const topics = [{ topic: 't', partitions: [{ partition: 0, leaderEpoch }] }]
  return (await client.ask(OffsetForLeaderEpoch, 4, { replicaId: -1, topics })).topics[0]!.partitions[0]!
}

async function deleteBefore(client: RawClient, offset: number) {
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset }] }]
  return (await client.ask(DeleteRecords, 2, { topics, timeoutMs: 1000 })).topics[0]!.partitions[0]!
}

type Question = (client: RawClient) => Promise<{ readonly errorCode?: number | undefined }>

/** Questions about offsets beyond the one record of `t`, and the error code of a leader that is certain. */
const QUESTIONS: readonly (readonly [string, Question, string])[] = [
  ['a fetch beyond its end', client => fetchFrom(client, 't', 2), OUT_OF_RANGE],
  ['a fetch after a later epoch', client => fetchWith(client, { fetchOffset: 1, lastFetchedEpoch: 1 }), OUT_OF_RANGE],
  ['a fetch that diverges', client => fetchWith(client, { fetchOffset: 2, lastFetchedEpoch: 0 }), 'NONE'],
  ['the latest offset', client => listOffset(client, -1), 'NONE'],
  ['the largest timestamp', client => listOffset(client, -3), 'NONE'],
  ['a search for a later time', client => listOffset(client, 2 ** 50), 'NONE'],
  ['the end of its epoch', client => endOfEpoch(client, 0), 'NONE'],
  ['the end of a later epoch', client => endOfEpoch(client, 1), 'NONE'],
  ['a deletion beyond its end', client => deleteBefore(client, 2), OUT_OF_RANGE],
]

const connect = (cluster: TestCluster, id: number) => RawClient.connect(cluster.clientEnv, CLIENT_PORT, hostOf(id))
const nameOf = async (answer: ReturnType<Question>) => errorName((await answer).errorCode!)

/** Asks all questions at the same time. */
async function answersOf(cluster: TestCluster, id: number): Promise<Record<string, string>> {
  const answers = QUESTIONS.map(async ([name, ask]) => [name, await nameOf(ask(await connect(cluster, id)))] as const)
  return Object.fromEntries(await Promise.all(answers))
}
const CERTAIN = Object.fromEntries(QUESTIONS.map(([name, , certain]) => [name, certain]))
const REFUSED = Object.fromEntries(QUESTIONS.map(([name]) => [name, NOT_LEADER]))

describe.each(['the controller', 'another broker'])('%s leads a partition', who => {
  function withLeader(body: (cluster: TestCluster, id: number, otherId: number) => Promise<void>): Promise<void> {
    return withCluster(async cluster => {
      const id = who === 'the controller' ? cluster.controllerId! : (cluster.controllerId! % 3) + 1
      const others = cluster.voters.filter(other => other !== id)
      await cluster.kafka.admin().createTopics([{ name: 't', assignments: [[id, ...others]] }])
      await cluster.kafka.producer().send({ topic: 't', value: 'a' })
      await body(cluster, id, others[0]!)
      cluster.heal()
    })
  }

  test('it answers within a few round trips while it is connected', () =>
    withLeader(async (cluster, id) => {
      const askedAt = cluster.world.now
      expect(await answersOf(cluster, id)).toEqual(CERTAIN)
      expect(cluster.world.now - askedAt).toBeLessThan(50)
    }))

  test('once it is cut off it costs no client its position, though its lease lasts', () =>
    withLeader(async (cluster, id) => {
      cluster.isolate(id)
      expect(await answersOf(cluster, id)).toEqual(REFUSED)
    }))

  test('beside its successor it serves its records, and names neither their end nor an offset out of range', () =>
    withLeader(async (cluster, id, otherId) => {
      cluster.isolate(id)
      await cluster.until('another broker leads', () => cluster.partition('t', 0, otherId)!.leader !== id)
      const kafka = new Kafka(cluster.clientEnv, { bootstrapServers: `${hostOf(otherId)}:${CLIENT_PORT}` }, () => () => {})
      for (const value of ['b', 'c']) await kafka.producer().send({ topic: 't', value })
      const client = await connect(cluster, id)
      expect(await answersOf(cluster, id)).toEqual(REFUSED)
      expect([await nameOf(fetchFrom(client, 't', 0)), await nameOf(listOffset(client, -2))]).toEqual(['NONE', 'NONE'])
      await kafka.close()
    }))

  test('its follower calls an offset out of range only for a consumer that knows the leader', () =>
    withLeader(async (cluster, _id, otherId) => {
      const client = await connect(cluster, otherId)
      expect(await nameOf(fetchWith(client, { fetchOffset: 2 }))).toBe(NOT_LEADER)
      expect(await nameOf(fetchWith(client, { fetchOffset: 2, currentLeaderEpoch: 0, lastFetchedEpoch: 0 }))).toBe(NOT_LEADER)
      expect(await nameOf(fetchWith(client, { fetchOffset: 2, currentLeaderEpoch: 0 }))).toBe(OUT_OF_RANGE)
    }))
})

test('a coordinator that is cut off names no committed offsets, though its lease lasts', () =>
  withCluster(
    async cluster => {
      await cluster.kafka.admin().createTopics([{ name: 't' }])
      await cluster.kafka.admin().listGroupOffsets('g')
      const leaderAt = (id: number) => cluster.partition('__consumer_offsets', 0, id)!.leader
      const id = leaderAt(cluster.controllerId!)
      const client = await connect(cluster, id)
      const ask = () => nameOf(client.ask(OffsetFetch, 5, { groupId: 'g', topics: [{ name: 't', partitionIndexes: [0] }] }))
      expect(await ask()).toBe('NONE')
      cluster.isolate(id)
      expect(await ask()).toBe('NOT_COORDINATOR')
      await cluster.until('another broker coordinates', () => leaderAt((id % 3) + 1) !== id)
      expect(await ask()).toBe('NOT_COORDINATOR')
      cluster.heal()
    },
    { properties: { 'offsets.topic.num.partitions': '1' } },
  ))

describe('a client has seen only its coordinator, which is then cut off', () => {
  /** Broker 2 coordinates. Broker 3 is down when the client connects. */
  function withClient(brokers: number[], goOn: (cluster: TestCluster) => Promise<void>): Promise<void> {
    const properties = { 'offsets.topic.num.partitions': '1', 'min.insync.replicas': '2' }
    return withCluster(
      async cluster => {
        const { listeners: _, ...controller } = cluster.propertiesOf(1)
        await cluster.startWith(1, { ...controller, 'process.roles': 'controller' })
        await Promise.all([cluster.start(2), cluster.start(3)])
        const setUp = new Kafka(cluster.clientEnv, { bootstrapServers: `${hostOf(2)}:${CLIENT_PORT}` }, () => () => {})
        await setUp.admin().createTopics([{ name: '__consumer_offsets', assignments: [[2, 3]] }])
        await setUp.close()
        await cluster.stop(3)
        const admin = cluster.kafka.admin()
        await admin.listGroupOffsets('g')
        await goOn(cluster)
        await cluster.until('broker 3 coordinates', () => cluster.partition('__consumer_offsets', 0, 1)!.leader === 3)
        expect(await admin.listGroupOffsets('g')).toEqual([])
        cluster.heal()
      },
      { starts: false, voters: [1], brokers, properties },
    )
  }

  test('it learns of the successor from new metadata', () =>
    withClient([2], async cluster => {
      await cluster.start(3)
      await cluster.until('broker 3 is in sync', () => cluster.partition('__consumer_offsets', 0, 2)!.isr.includes(3))
      cluster.isolate(2, [1, 3])
      // Broker 2 then refuses at once. A slow response would make the client ask for metadata in any case.
      await sleep(cluster.clientEnv.clock, 6000)
    }))

  test('it asks a bootstrap server again that has refused it before', () =>
    withClient([2, 3], async cluster => {
      cluster.isolate(2, [1, 3])
      await expect(cluster.kafka.admin().listGroupOffsets('g', { timeoutMs: 10_000 })).rejects.toThrow('NOT_COORDINATOR')
      await cluster.start(3)
    }))
})

describe.each(series([0, 130, 260, 390]))('a controller is cut off after %d ms', afterMs => {
  test.each(['its own broker', 'a broker on its side', 'its own broker, as it resigns'])('the lease of %s ends in time', who =>
    withCluster(async cluster => {
      const { nodeId: controllerId, quorum } = cluster.node(cluster.controllerId!)
      const others = cluster.voters.filter(id => id !== controllerId)
      const { nodeId, broker } = who === 'a broker on its side' ? await cluster.start(4) : cluster.node(controllerId)
      await cluster.kafka.admin().createTopics([{ name: 't', assignments: [[nodeId, ...others]] }])
      await sleep(cluster.clientEnv.clock, 1000 + afterMs)
      if (who.endsWith('resigns')) {
        quorum.resign()
        await cluster.until('a successor stands', () => others.some(id => cluster.node(id).quorum.role === 'candidate'))
      }
      for (const id of new Set([controllerId, nodeId])) cluster.isolate(id, others)
      await cluster.until('another broker leads', () => others.some(id => cluster.partition('t', 0, id)!.leader !== nodeId))
      expect(broker.replicas.all().map(({ isLeaseOver }) => isLeaseOver)).toEqual([true])
      cluster.heal()
    }),
  )
})

test('the lease of the controller ends in time if its last follower restarts and elects the voter that was cut off', () =>
  withCluster(async cluster => {
    const { nodeId, broker } = cluster.node(cluster.controllerId!)
    const [cutOff, restarted] = cluster.voters.filter(id => id !== nodeId) as [number, number]
    await cluster.kafka.admin().createTopics([{ name: 't', assignments: [[nodeId, cutOff, restarted]] }])
    cluster.isolate(nodeId, [cutOff])
    await sleep(cluster.clientEnv.clock, 1200)
    cluster.kill(restarted)
    await sleep(cluster.clientEnv.clock, 10)
    cluster.isolate(nodeId, [restarted])
    const starting = cluster.start(restarted)
    await cluster.until('it has been replaced', () => cluster.partition('t', 0, cutOff)!.leader !== nodeId)
    expect(broker.replicas.all().map(({ isLeaseOver }) => isLeaseOver)).toEqual([true])
    cluster.heal()
    await starting
  }))

test("without a controller, Ottla's client still learns the end of a partition from its leader", () =>
  withCluster(async cluster => {
    const admin = cluster.kafka.admin()
    await admin.createTopics([{ name: 't', assignments: [[1, 2, 3]] }])
    await cluster.kafka.producer().send({ topic: 't', value: 'a' })
    for (const id of [2, 3]) cluster.kill(id)
    await sleep(cluster.clientEnv.clock, 5000)
    expect(await nameOf(listOffset(await connect(cluster, 1), -1))).toBe(NOT_LEADER)
    expect(await admin.listOffsets([{ topic: 't', partition: 0, spec: 'latest' }])).toMatchObject([{ offset: 1 }])
  }))

test('a transaction coordinator that is cut off refuses no commit for good, though its lease lasts: a successor may have it', () =>
  withCluster(
    async cluster => {
      const transactionalId = 'tx'
      const { nodeId: id } = await (await connect(cluster, 1)).ask(FindCoordinator, 3, { key: transactionalId, keyType: 1 })
      const client = await connect(cluster, id)
      await sleep(cluster.clientEnv.clock, 500)
      const { producerId, producerEpoch } = await client.ask(InitProducerId, 4, { transactionalId, transactionTimeoutMs: 60_000 })
      const commit = () => nameOf(client.ask(EndTxn, 5, { transactionalId, producerId, producerEpoch, committed: true }))
      expect(await commit()).toBe('INVALID_TXN_STATE')
      cluster.isolate(id)
      expect(await commit()).toBe('COORDINATOR_NOT_AVAILABLE')
      await cluster.until('another broker coordinates', () => cluster.partition('__transaction_state', 0, (id % 3) + 1)!.leader !== id)
      expect(await commit()).toBeOneOf(['COORDINATOR_NOT_AVAILABLE', 'NOT_COORDINATOR'])
      cluster.heal()
    },
    { properties: { 'transaction.state.log.num.partitions': '1' } },
  ))
