// A client learns of a leader's death before the broker that it asks.
import { describe, expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { Produce } from '../../../src/protocol/api/00-produce.ts'
import { Fetch } from '../../../src/protocol/api/01-fetch.ts'
import { ListOffsets } from '../../../src/protocol/api/02-list-offsets.ts'
import { Metadata } from '../../../src/protocol/api/03-metadata.ts'
import { FindCoordinator } from '../../../src/protocol/api/10-find-coordinator.ts'
import { InitProducerId } from '../../../src/protocol/api/22-init-producer-id.ts'
import { OffsetForLeaderEpoch } from '../../../src/protocol/api/23-offset-for-leader-epoch.ts'
import { DescribeTopicPartitions } from '../../../src/protocol/api/75-describe-topic-partitions.ts'
import { NONE, NOT_LEADER_OR_FOLLOWER } from '../../../src/protocol/errors.ts'
import { encodeBatch } from '../../../src/protocol/records.ts'
import { CLIENT_PORT, type ClusterOptions, hostOf, type TestCluster, withCluster } from '../../node/cluster/test-cluster.ts'
import { RawClient, records } from '../../node/test-node.ts'

const connect = ({ clientEnv }: TestCluster, id: number) => RawClient.connect(clientEnv, CLIENT_PORT, hostOf(id))
const leaderOf = async (client: RawClient) =>
  (await client.ask(Metadata, 12, { topics: [{ name: 't' }] })).topics[0]!.partitions[0]!.leaderId
const coordinatorOf = async (client: RawClient) =>
  (await client.ask(FindCoordinator, 4, { coordinatorKeys: ['g'] })).coordinators[0]!.nodeId

/** @param replicas  of the topic `t`, its leader first. Default: the active controller leads if `isController` */
function withLeader(
  { isController = false, replicas, ...options }: ClusterOptions & { isController?: boolean; replicas?: number[] },
  body: (cluster: TestCluster, replicas: readonly [number, number, number]) => Promise<void>,
): Promise<void> {
  return withCluster(async cluster => {
    await Promise.all((replicas ?? []).filter(id => !cluster.voters.includes(id)).map(id => cluster.start(id)))
    const controller = cluster.controllerId!
    const others = cluster.voters.filter(id => id !== controller)
    const ids = replicas ?? (isController ? [controller, ...others] : [...others, controller])
    await cluster.kafka.admin().createTopics([{ name: 't', assignments: [ids] }])
    await cluster.until('all know of the topic', () => cluster.nodes.every(({ image }) => image.topics.has('t')))
    await body(cluster, ids as [number, number, number])
  }, options)
}

/** The other nodes see the end of its connections 30 ms late. */
function killUnnoticed(cluster: TestCluster, id: number): void {
  for (const { nodeId } of cluster.nodes) cluster.world.network.slow(hostOf(id), hostOf(nodeId), { delayMs: 30, jitterMs: 0 })
  cluster.kill(id)
}

async function timeOf({ world }: TestCluster, work: () => Promise<unknown>): Promise<number> {
  const begun = world.now
  await work()
  return world.now - begun
}

describe.each([
  ['a broker', false],
  ['the active controller', true],
])('%s is killed', (_who, isController) => {
  test('Metadata names the next leader', () =>
    withLeader({ isController }, async (cluster, [leader, next, third]) => {
      const client = await connect(cluster, third)
      killUnnoticed(cluster, leader)
      expect(await leaderOf(client)).toBe(next)
    }))

  test('DescribeTopicPartitions names the next leader', () =>
    withLeader({ isController }, async (cluster, [leader, next, third]) => {
      const client = await connect(cluster, third)
      killUnnoticed(cluster, leader)
      const { topics } = await client.ask(DescribeTopicPartitions, 0, { topics: [{ name: 't' }], cursor: null })
      expect(topics[0]!.partitions[0]!.leaderId).toBe(next)
    }))

  test('the next leader responds to a consumer that knows of the election before it', () =>
    withLeader({ isController }, async (cluster, [leader, next]) => {
      const [a, b, c] = [await connect(cluster, next), await connect(cluster, next), await connect(cluster, next)]
      cluster.kill(leader)
      await cluster.until('the next leader has noticed', () => cluster.node(next).broker.departures.newLeaders() !== undefined)
      const partitions = [{ partition: 0, partitionIndex: 0, currentLeaderEpoch: 1, leaderEpoch: 0, timestamp: -2 }]
      const [fetched, listed, ends] = await Promise.all([
        a.ask(Fetch, 12, {
          maxWaitMs: 0,
          minBytes: 0,
          topics: [{ topic: 't', partitions: partitions.map(p => ({ ...p, fetchOffset: 0, partitionMaxBytes: 1000 })) }],
        }),
        b.ask(ListOffsets, 7, { replicaId: -1, topics: [{ name: 't', partitions }] }),
        c.ask(OffsetForLeaderEpoch, 4, { replicaId: -1, topics: [{ topic: 't', partitions }] }),
      ])
      expect([fetched.responses, listed.topics, ends.topics].map(([topic]) => topic!.partitions[0]!.errorCode)).toEqual([NONE, NONE, NONE])
    }))
})

test.each([3, 4])('FindCoordinator %i names the next coordinator', version =>
  withLeader({}, async cluster => {
    const first = await connect(cluster, 1)
    await coordinatorOf(first)
    await cluster.until('all know of the topic', () => cluster.nodes.every(({ image }) => image.topics.has('__consumer_offsets')))
    const coordinator = await coordinatorOf(first)
    const others = cluster.voters.filter(id => id !== coordinator)
    const client = await connect(cluster, others[0]!)
    killUnnoticed(cluster, coordinator)
    const found = version === 4 ? await coordinatorOf(client) : (await client.ask(FindCoordinator, version, { key: 'g' })).nodeId
    expect(found).toBeOneOf(others)
  }),
)

test('the first batch of a transaction waits for the next transaction coordinator', () =>
  withLeader({ replicas: [4, 1, 2] }, async cluster => {
    const transactionalId = 'tx'
    const found = await (await connect(cluster, 1)).ask(FindCoordinator, 3, { key: transactionalId, keyType: 1 })
    expect(found.nodeId).toBeOneOf([...cluster.voters])
    const [coordinator, leader] = [await connect(cluster, found.nodeId), await connect(cluster, 4)]
    await sleep(cluster.clientEnv.clock, 500)
    const { producerId, producerEpoch } = await coordinator.ask(InitProducerId, 4, { transactionalId, transactionTimeoutMs: 60_000 })
    const batch = encodeBatch({ records: records('x'), codec: 0, producerId, producerEpoch, baseSequence: 0, transactional: true })
    cluster.kill(found.nodeId)
    const topicData = [{ name: 't', partitionData: [{ index: 0, records: batch }] }]
    const { responses } = await leader.ask(Produce, 12, { transactionalId, acks: 1, timeoutMs: 1000, topicData })
    expect(responses[0]!.partitionResponses[0]!.errorCode).toBe(NONE)
  }))

test('a broker without a connection to the killed leader names the next one', () =>
  withLeader({ replicas: [4, 1, 2] }, async cluster => {
    await cluster.start(5)
    const client = await connect(cluster, 5)
    killUnnoticed(cluster, 4)
    expect(await leaderOf(client)).toBe(1)
  }))

test('the hint in the response to Fetch names the next leader', () =>
  withLeader({ replicas: [1, 2] }, async cluster => {
    const client = await connect(cluster, 3)
    const { topicId } = cluster.node(3).image.topics.get('t')!
    cluster.kill(1)
    await cluster.until('broker 3 has noticed', () => cluster.node(3).broker.departures.newLeaders() !== undefined)
    const topics = [{ topicId, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }]
    const { responses } = await client.ask(Fetch, 16, { maxWaitMs: 0, minBytes: 0, topics })
    expect(responses[0]!.partitions[0]).toMatchObject({ errorCode: NOT_LEADER_OR_FOLLOWER, currentLeader: { leaderId: 2 } })
  }))

test('Metadata names the next leader when the election takes longer than 250 ms', () =>
  withLeader({}, async (cluster, [leader, next, controller]) => {
    const client = await connect(cluster, next)
    cluster.world.network.slow(hostOf(controller), hostOf(next), { delayMs: 200, jitterMs: 0 })
    cluster.kill(leader)
    expect(await timeOf(cluster, async () => expect(await leaderOf(client)).toBe(next))).toBeGreaterThan(250)
    cluster.world.network.slow(hostOf(controller), hostOf(next), undefined)
  }))

test("with Kafka's timing, Metadata names the dead leader", () =>
  withLeader({ properties: { timing: 'kafka' } }, async (cluster, [leader, next]) => {
    const client = await connect(cluster, next)
    killUnnoticed(cluster, leader)
    expect(await timeOf(cluster, async () => expect(await leaderOf(client)).toBe(leader))).toBeLessThan(30)
  }))

test('a silent leader holds one response for 200 ms, and not the next', () =>
  withLeader({}, async (cluster, [leader, next]) => {
    const [a, b] = [await connect(cluster, next), await connect(cluster, next)]
    cluster.kill(leader, { silent: true })
    expect(await timeOf(cluster, () => leaderOf(a))).toSatisfy(ms => ms >= 200 && ms < 230)
    expect(await timeOf(cluster, () => leaderOf(b))).toBeLessThan(30)
  }))

test('a client that asks again does not wait for a healthy leader', () =>
  withLeader({}, async (cluster, [leader, next]) => {
    const client = await connect(cluster, next)
    cluster.world.network.slow(hostOf(leader), hostOf(next), { delayMs: 50, jitterMs: 0 })
    expect(await timeOf(cluster, () => leaderOf(client))).toBeGreaterThan(50)
    await sleep(cluster.clientEnv.clock, 1)
    expect(await timeOf(cluster, () => leaderOf(client))).toBeLessThan(30)
  }))
