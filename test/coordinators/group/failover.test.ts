// The coordinator of a group is cut off from the other brokers, but not from its clients, and another broker takes over.
import { expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { OffsetFetch } from '../../../src/protocol/api/09-offset-fetch.ts'
import { FindCoordinator } from '../../../src/protocol/api/10-find-coordinator.ts'
import { JoinGroup } from '../../../src/protocol/api/11-join-group.ts'
import { LeaveGroup } from '../../../src/protocol/api/13-leave-group.ts'
import { ConsumerGroupHeartbeat } from '../../../src/protocol/api/68-consumer-group-heartbeat.ts'
import { NONE, NOT_COORDINATOR, NOT_LEADER_OR_FOLLOWER, UNSTABLE_OFFSET_COMMIT } from '../../../src/protocol/errors.ts'
import type { RequestIn } from '../../../src/protocol/schema.ts'
import { CLIENT_PORT, hostOf, type TestCluster, withCluster } from '../../node/cluster/test-cluster.ts'
import { RawClient } from '../../node/test-node.ts'
import { commit, committed, heartbeat, join, joinRequest, type Membership, sync } from './group-client.ts'

const properties = { 'offsets.topic.replication.factor': '3', 'offsets.topic.num.partitions': '1', 'min.insync.replicas': '2' }

const connect = (cluster: TestCluster, id: number) => RawClient.connect(cluster.clientEnv, CLIENT_PORT, hostOf(id))

/** The coordinator of the groups according to the given node. */
async function coordinatorOf(cluster: TestCluster, askedId: number): Promise<number> {
  const client = await connect(cluster, askedId)
  for (;;) {
    const answer = await client.ask(FindCoordinator, 4, { key: '', keyType: 0, coordinatorKeys: ['g'] })
    if (answer.coordinators[0]!.errorCode === NONE) return answer.coordinators[0]!.nodeId
    await sleep(cluster.clientEnv.clock, 20)
  }
}

interface Scene {
  readonly cluster: TestCluster
  readonly old: RawClient
  readonly oldId: number
  /** A member of the stable group `g`. */
  readonly member: Membership
  /** Cuts the coordinator off, and connects to the broker that takes over. */
  cutOff(): Promise<RawClient>
}

const withGroup = (body: (scene: Scene) => Promise<void>): Promise<void> =>
  withCluster(
    async cluster => {
      await cluster.kafka.admin().createTopics([{ name: 'orders', numPartitions: 1, replicationFactor: 3 }])
      // It may learn of its task later than the first node.
      const oldId = await coordinatorOf(cluster, await coordinatorOf(cluster, 1))
      const old = await connect(cluster, oldId)
      const member = await join(old, 'g')
      expect((await sync(old, 'g', member)).errorCode).toBe(NONE)
      const cutOff = async () => {
        const otherId = (oldId % 3) + 1
        cluster.isolate(oldId)
        const leader = () => cluster.partition('__consumer_offsets', 0, otherId)!.leader
        await cluster.until('another coordinates', () => ![-1, oldId].includes(leader()))
        await sleep(cluster.clientEnv.clock, 3000)
        return connect(cluster, await coordinatorOf(cluster, otherId))
      }
      await body({ cluster, old, oldId, member, cutOff })
      cluster.heal()
    },
    { properties },
  )

test('the old coordinator answers members and readers with NOT_COORDINATOR', () =>
  withGroup(async ({ old, member, cutOff }) => {
    expect(await commit(old, 'g', { 'orders:0': 5 }, { member })).toEqual([NONE])
    const current = await cutOff()
    expect(await heartbeat(current, 'g', member)).toBe(NONE)
    expect(await commit(current, 'g', { 'orders:0': 7 }, { member })).toEqual([NONE])
    expect(await committed(current, 'g')).toEqual({ 'orders:0': 7 })

    expect(await heartbeat(old, 'g', member)).toBe(NOT_COORDINATOR)
    await expect(committed(old, 'g', null, { requireStable: true })).rejects.toThrow(`OffsetFetch answered ${NOT_COORDINATOR}`)
  }))

test('members with the consumer protocol go on with the new coordinator, and the old one sends them there', () =>
  withGroup(async ({ old, cutOff }) => {
    const joins = { memberEpoch: 0, rebalanceTimeoutMs: 10_000, subscribedTopicNames: ['orders'], topicPartitions: [] }
    const beat = (client: RawClient, memberId: string, o: Partial<RequestIn<typeof ConsumerGroupHeartbeat>>) =>
      client.ask(ConsumerGroupHeartbeat, 1, { groupId: 'new', memberId, memberEpoch: 0, ...o })
    const { memberEpoch, assignment } = await beat(old, 'a', joins)
    expect(assignment!.topicPartitions).toMatchObject([{ partitions: [0] }])
    const current = await cutOff()
    expect(await beat(current, 'a', { memberEpoch })).toMatchObject({ errorCode: NONE, memberEpoch, assignment: null })
    expect(await beat(current, 'b', joins)).toMatchObject({ errorCode: NONE, assignment: { topicPartitions: [] } })
    expect(await beat(old, 'a', { memberEpoch })).toMatchObject({ errorCode: NOT_COORDINATOR })
  }))

test('the old coordinator answers waiting, new and leaving members with NOT_COORDINATOR', () =>
  withGroup(async ({ cluster, old, oldId, member, cutOff }) => {
    const newcomer = await connect(cluster, oldId)
    const { memberId } = await newcomer.ask(JoinGroup, 9, joinRequest('g'))
    const joined = newcomer.ask(JoinGroup, 9, { ...joinRequest('g'), memberId })
    await cutOff()
    const late = sleep(cluster.clientEnv.clock, 1).then(() => ({ errorCode: 'none yet' }))
    expect((await Promise.race([joined, late])).errorCode).toBe(NOT_COORDINATOR)
    expect((await old.ask(JoinGroup, 9, joinRequest('g'))).errorCode).toBe(NOT_COORDINATOR)
    const members = [{ memberId: member.memberId }]
    expect((await old.ask(LeaveGroup, 5, { groupId: 'g', members })).errorCode).toBe(NOT_COORDINATOR)
  }))

test('if a lease ends for a moment, readers and members wait and are answered when it is renewed', () =>
  withGroup(async ({ cluster, old, oldId, member }) => {
    cluster.node(oldId).quorum.resign()
    await cluster.until('another node is the controller', () => ![-1, oldId].includes(cluster.node(oldId).quorum.leaderId))
    await sleep(cluster.clientEnv.clock, 500)
    const reader = await connect(cluster, oldId)
    const committer = await connect(cluster, oldId)
    expect(await commit(old, 'g', { 'orders:0': 5 }, { member })).toEqual([NONE])
    // The controller still hears the coordinator, and so does not appoint another one.
    for (const id of cluster.voters) if (id !== oldId) cluster.world.network.cut(hostOf(id), hostOf(oldId))
    const { broker } = cluster.node(oldId)
    const replica = [...broker.replicas.all()].find(({ topic }) => topic === '__consumer_offsets')!
    await cluster.until('the lease is over', () => replica.acksAllRefusal === NOT_LEADER_OR_FOLLOWER)
    const committing = commit(committer, 'g', { 'orders:0': 6 }, { member })
    const reading = committed(reader, 'g', ['orders:0'], { requireStable: true })
    expect(await heartbeat(old, 'g', member)).toBe(NONE)
    expect(cluster.partition('__consumer_offsets', 0, oldId)!.leader).toBe(oldId)
    cluster.heal()
    expect([await committing, await reading]).toEqual([[NONE], { 'orders:0': 6 }])
    expect(cluster.partition('__consumer_offsets', 0, oldId)!.leader).toBe(oldId)
  }))

test.each([
  [false, NOT_COORDINATOR],
  // librdkafka repeats the request only for partitions with this error.
  [true, UNSTABLE_OFFSET_COMMIT],
])('a broker that is not the coordinator answers with an error for each partition (requireStable %s)', (requireStable, errorCode) =>
  withGroup(async ({ cluster, oldId }) => {
    const other = await connect(cluster, (oldId % 3) + 1)
    const topics = [{ name: 'orders', partitionIndexes: [0, 1] }]
    const asked = { groupId: 'g', topics, groups: [{ groupId: 'g', memberId: null, memberEpoch: -1, topics }], requireStable }
    const nowhere = { committedOffset: -1, errorCode }
    const expected = [{ name: 'orders', partitions: [expect.objectContaining(nowhere), expect.objectContaining(nowhere)] }]
    expect((await other.ask(OffsetFetch, 9, asked)).groups).toMatchObject([{ errorCode: NOT_COORDINATOR, topics: expected }])
    expect(await other.ask(OffsetFetch, 7, asked)).toMatchObject({ errorCode: NOT_COORDINATOR, topics: expected })
  }),
)
