// Groups with the consumer protocol, over the requests of clients to a real node.
import { expect, test } from 'vitest'
import type { HeartbeatRequest } from '../../../../src/coordinators/group/consumer/types.ts'
import { OffsetFetch } from '../../../../src/protocol/api/09-offset-fetch.ts'
import { JoinGroup } from '../../../../src/protocol/api/11-join-group.ts'
import { DescribeGroups } from '../../../../src/protocol/api/15-describe-groups.ts'
import { ListGroups } from '../../../../src/protocol/api/16-list-groups.ts'
import { DescribeConfigs } from '../../../../src/protocol/api/32-describe-configs.ts'
import { IncrementalAlterConfigs } from '../../../../src/protocol/api/44-incremental-alter-configs.ts'
import { ConsumerGroupHeartbeat } from '../../../../src/protocol/api/68-consumer-group-heartbeat.ts'
import { ConsumerGroupDescribe } from '../../../../src/protocol/api/69-consumer-group-describe.ts'
import { ListConfigResources } from '../../../../src/protocol/api/74-list-config-resources.ts'
import {
  GROUP_ID_NOT_FOUND,
  INVALID_CONFIG,
  INVALID_REGULAR_EXPRESSION,
  INVALID_REQUEST,
  NONE,
  STALE_MEMBER_EPOCH,
  UNSUPPORTED_ASSIGNOR,
} from '../../../../src/protocol/errors.ts'
import type { RequestIn } from '../../../../src/protocol/schema.ts'
import { createTopic, type RawClient, type Scene, withNode } from '../../../node/test-node.ts'
import { commit, committed, findCoordinator, groupsLoaded, joinRequest, pause } from '../group-client.ts'

type Heartbeat = Partial<RequestIn<typeof ConsumerGroupHeartbeat>>

function withOrders(body: (client: RawClient, scene: Scene) => Promise<void>): Promise<void> {
  return withNode(async scene => {
    const client = await scene.connect()
    await createTopic(client, 'orders', { partitions: 2 })
    await findCoordinator(scene, client, 'g')
    await body(client, scene)
  })
}

const joining: Heartbeat = { memberEpoch: 0, rebalanceTimeoutMs: 10_000, topicPartitions: [], subscribedTopicNames: ['orders'] }

function beat(client: RawClient, memberId: string, o: Heartbeat, version = 1) {
  return client.ask(ConsumerGroupHeartbeat, version, { groupId: 'g', memberId, memberEpoch: 0, ...o })
}

test('two members share a topic, are listed and described, and the group goes on after a crash', () =>
  withOrders(async (client, scene) => {
    const first = await beat(client, 'a', { ...joining, rackId: 'r' })
    expect(first).toMatchObject({ errorCode: NONE, memberId: 'a', memberEpoch: 2, heartbeatIntervalMs: 250 })
    const [{ topicId, partitions }] = first.assignment!.topicPartitions as [{ topicId: string; partitions: number[] }]
    expect(partitions).toEqual([0, 1])
    expect(await beat(client, 'b', joining)).toMatchObject({ memberEpoch: 3, assignment: { topicPartitions: [] } })
    expect(await beat(client, 'a', { memberEpoch: 2 })).toMatchObject({
      memberEpoch: 2,
      assignment: { topicPartitions: [{ partitions: [0] }] },
    })
    await beat(client, 'a', { memberEpoch: 2, topicPartitions: [{ topicId, partitions: [0] }] })
    expect(await beat(client, 'b', { memberEpoch: 3 })).toMatchObject({ assignment: { topicPartitions: [{ partitions: [1] }] } })
    expect(await commit(client, 'g', { 'orders:0': 5 }, { member: { memberId: 'a', generationId: 3, leader: '', members: [] } })).toEqual([
      NONE,
    ])

    const { groups } = await client.ask(ListGroups, 5, { statesFilter: ['stable'], typesFilter: ['Consumer'] })
    expect(groups).toEqual([{ groupId: 'g', protocolType: 'consumer', groupState: 'Stable', groupType: 'consumer' }])
    expect((await client.ask(ListGroups, 5, { statesFilter: [], typesFilter: ['classic'] })).groups).toEqual([])
    expect((await client.ask(DescribeGroups, 6, { groups: ['g'] })).groups).toMatchObject([
      { errorCode: GROUP_ID_NOT_FOUND, groupState: 'Dead' },
    ])
    const described = await client.ask(ConsumerGroupDescribe, 1, { groupIds: ['g', 'absent'], includeAuthorizedOperations: false })
    const assignment = { topicPartitions: [{ topicId, topicName: 'orders', partitions: [0] }] }
    expect(described.groups).toMatchObject([
      {
        errorCode: NONE,
        groupState: 'Stable',
        groupEpoch: 3,
        assignmentEpoch: 3,
        assignorName: 'uniform',
        members: [
          { memberId: 'a', rackId: 'r', memberEpoch: 3, clientId: 'test', assignment, targetAssignment: assignment, memberType: 1 },
          { memberId: 'b' },
        ],
      },
      { errorCode: GROUP_ID_NOT_FOUND, groupId: 'absent', errorMessage: 'Group absent not found.' },
    ])

    await scene.restart('after a crash')
    const later = await scene.connect()
    await groupsLoaded(scene, later)
    expect(await beat(later, 'b', { memberEpoch: 3 })).toMatchObject({ errorCode: NONE, memberEpoch: 3, assignment: null })
    const fetch = (memberEpoch: number) =>
      later.ask(OffsetFetch, 9, { groups: [{ groupId: 'g', memberId: 'a', memberEpoch, topics: null }], requireStable: true })
    expect((await fetch(3)).groups).toMatchObject([{ errorCode: NONE, topics: [{ partitions: [{ committedOffset: 5 }] }] }])
    expect((await fetch(2)).groups).toMatchObject([{ errorCode: STALE_MEMBER_EPOCH }])
    expect(await committed(later, 'g')).toEqual({ 'orders:0': 5 })
    // Silence ends the sessions.
    await pause(scene, 50_000)
    expect((await later.ask(ListGroups, 5, { statesFilter: [], typesFilter: [] })).groups).toMatchObject([{ groupState: 'Empty' }])
  }))

test('a subscription to a regular expression gets new topics, and a wrong one is refused', () =>
  withOrders(async (client, scene) => {
    const { subscribedTopicNames: _, ...matching } = { ...joining, subscribedTopicRegex: 'ord.*' }
    expect(await beat(client, 'a', matching)).toMatchObject({ memberEpoch: 2, assignment: { topicPartitions: [{ partitions: [0, 1] }] } })
    await createTopic(client, 'orders-eu')
    await pause(scene, 10_000)
    expect((await beat(client, 'a', { memberEpoch: 2 })).assignment!.topicPartitions).toHaveLength(2)
    expect(await beat(client, 'b', { ...matching, subscribedTopicRegex: '(' })).toMatchObject({
      errorCode: INVALID_REGULAR_EXPRESSION,
      errorMessage: 'SubscribedTopicRegex `(` is not a valid regular expression: missing closing ).',
    })
  }))

test('an expression that an earlier release has stored keeps its topics and its members, although it is refused now', () =>
  withOrders(async (client, scene) => {
    const expression = 'ord\\p{Letter}+'
    const matching = { ...joining, subscribedTopicNames: null, subscribedTopicRegex: expression }
    expect(await beat(client, 'a', matching)).toMatchObject({ errorCode: INVALID_REGULAR_EXPRESSION })

    const { groups } = scene.node.broker
    const body = { groupId: 'g', memberId: 'a', instanceId: null, rackId: null, serverAssignor: null, ...matching } as HeartbeatRequest
    const resolved = new Map([[expression, { topicNames: ['orders'], version: groups.topics.version, timestampMs: 0 }]])
    const heartbeat = { kind: 'consumer', body, clientId: 'test', clientHost: '/client', resolved } as const
    await groups.ask('g', { decide: (shard, request, at) => shard.heartbeat({ request, heartbeat }, at), refused: () => undefined })
    await createTopic(client, 'ordinals')

    // After a change of its coordinator, a member sends all its fields again.
    const kept = { errorCode: NONE, memberEpoch: 2, assignment: { topicPartitions: [{ partitions: [0, 1] }] } }
    expect(await beat(client, 'a', { ...matching, memberEpoch: 2 })).toMatchObject(kept)
    expect(await beat(client, 'b', matching)).toMatchObject({ errorCode: NONE, memberEpoch: 3 })
  }))

test('before version 1 the broker makes the member id', () =>
  withOrders(async client => {
    const { memberId } = await beat(client, '', joining, 0)
    expect(memberId).toHaveLength(22)
    expect(await beat(client, memberId!, { memberEpoch: 2 }, 0)).toMatchObject({ errorCode: NONE, memberEpoch: 2 })
  }))

test.each<[string, string, Heartbeat]>([
  ['no member id', '', joining],
  ['an empty instance id', 'a', { ...joining, instanceId: ' ' }],
  ['an empty rack', 'a', { ...joining, rackId: '' }],
  ['no rebalance timeout', 'a', { ...joining, rebalanceTimeoutMs: -1 }],
  ['no partitions', 'a', { ...joining, topicPartitions: null }],
  ['no topics', 'a', { ...joining, subscribedTopicNames: null }],
  ['an epoch that means nothing', 'a', { memberEpoch: -3 }],
  ['a rest without an instance id', 'a', { memberEpoch: -2 }],
])('a heartbeat with %s is invalid', (_, memberId, o) =>
  withOrders(async client => expect((await beat(client, memberId, o)).errorCode).toBe(INVALID_REQUEST)),
)

test('an unknown assignor is refused', () =>
  withOrders(async client =>
    expect(await beat(client, 'a', { ...joining, serverAssignor: 'mine' })).toMatchObject({
      errorCode: UNSUPPORTED_ASSIGNOR,
      errorMessage: 'ServerAssignor mine is not supported. Supported assignors: uniform, range.',
    }),
  ))

test('a group has settings of its own, within the bounds of the broker', () =>
  withOrders(async client => {
    const set = async (name: string, value: string) => {
      const resource = { resourceType: 32, resourceName: 'g', configs: [{ name, configOperation: 0, value }] }
      return (await client.ask(IncrementalAlterConfigs, 1, { resources: [resource], validateOnly: false })).responses[0]!
    }
    expect(await set('consumer.heartbeat.interval.ms', '7000')).toMatchObject({ errorCode: NONE })
    expect(await set('consumer.heartbeat.interval.ms', '70')).toMatchObject({
      errorCode: INVALID_CONFIG,
      errorMessage: 'consumer.heartbeat.interval.ms must be greater than or equal to group.consumer.min.heartbeat.interval.ms',
    })
    expect(await set('retention.ms', '70')).toMatchObject({
      errorCode: INVALID_CONFIG,
      errorMessage: 'Unknown group config name: retention.ms',
    })
    expect(await beat(client, 'a', joining)).toMatchObject({ heartbeatIntervalMs: 7000 })
    const resources = [{ resourceType: 32, resourceName: 'g', configurationKeys: null }]
    const [described] = (await client.ask(DescribeConfigs, 4, { resources, includeSynonyms: true })).results
    const ofConsumers = described!.configs.filter(({ name }) => name.startsWith('consumer.'))
    expect(ofConsumers.map(({ name, value, configSource }) => [name, value, configSource])).toEqual([
      ['consumer.session.timeout.ms', '45000', 5],
      ['consumer.heartbeat.interval.ms', '7000', 8],
      ['consumer.assignment.interval.ms', '0', 5],
    ])
    expect((await client.ask(ListConfigResources, 1, { resourceTypes: [32] })).configResources).toEqual([
      { resourceName: 'g', resourceType: 32 },
    ])
  }))

test('a member that cannot convert a classic group learns the reason', () =>
  withOrders(async client => {
    await client.ask(JoinGroup, 3, { ...joinRequest('g'), protocolType: 'connect' })
    expect(await beat(client, 'a', joining)).toMatchObject({
      errorCode: GROUP_ID_NOT_FOUND,
      errorMessage: 'Cannot upgrade classic group g to consumer group because the group does not use the consumer embedded protocol.',
    })
  }))
