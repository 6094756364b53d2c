// The time until the next heartbeat: the rule, its memory of members, and the answers of a real node.
import { describe, expect, test } from 'vitest'
import { type Beat, intervalMs, Pace } from '../../../src/coordinators/group/pace.ts'
import { COUNTS } from '../../../src/limits/budgets.ts'
import { ApiVersions } from '../../../src/protocol/api/18-api-versions.ts'
import { IncrementalAlterConfigs } from '../../../src/protocol/api/44-incremental-alter-configs.ts'
import { ConsumerGroupHeartbeat } from '../../../src/protocol/api/68-consumer-group-heartbeat.ts'
import { ShareGroupHeartbeat } from '../../../src/protocol/api/76-share-group-heartbeat.ts'
import { StreamsGroupHeartbeat } from '../../../src/protocol/api/88-streams-group-heartbeat.ts'
import { createTopic, type RawClient, type Scene, withNode } from '../../node/test-node.ts'
import { findCoordinator, pause } from './group-client.ts'
import { topologyOf } from './streams/topology-of.ts'

describe('the rule', () => {
  const ALONE = { configuredMs: 5000, memberCount: 1, waitingCount: 0, waitedMs: undefined, leastMs: 0 }
  const WAITS = { waitingCount: 1, waitedMs: 0 }

  test.each([
    ['one member', {}, 250],
    ['10 members', { memberCount: 10 }, 250],
    ['20 members', { memberCount: 20 }, 455],
    ['100 members', { memberCount: 100 }, 1667],
    ['1,000 members', { memberCount: 1000 }, 4167],
    ['10,000 members', { memberCount: 10_000 }, 4902],
    ['a member whose neighbours wait', { memberCount: 10, waitingCount: 9 }, 250],
    ['a waiting member', WAITS, 100],
    ['one of 10 waiting members', { ...WAITS, memberCount: 10, waitingCount: 10 }, 100],
    ['the only waiting member of 10,000', { ...WAITS, memberCount: 10_000 }, 100],
    ['one of 1,000 waiting members', { ...WAITS, memberCount: 1000, waitingCount: 1000 }, 3334],
    ['a member of 1,000 that has waited for 8 s', { ...WAITS, memberCount: 1000, waitedMs: 8000 }, 1000],
    ['a member of 1,000 that is stuck', { ...WAITS, memberCount: 1000, waitedMs: 300_000 }, 4167],
    ['a member of 2 that is stuck', { ...WAITS, memberCount: 2, waitedMs: 300_000 }, 250],
    ['a waiting member whose answers are slow', { ...WAITS, leastMs: 800.2 }, 801],
    ['a member whose answers are very slow', { leastMs: 9000 }, 5000],
    ['a short configured interval', { ...WAITS, configuredMs: 20 }, 20],
  ])('%s', (_, facts, expected) => {
    expect(intervalMs({ ...ALONE, ...facts })).toBe(expected)
  })

  test('any number of members sends a bounded number of heartbeats more than with the configured interval', () => {
    for (let memberCount = 1; memberCount < 1_000_000; memberCount = Math.ceil(memberCount * 1.3)) {
      for (const waitingCount of [0, 1, Math.ceil(memberCount / 2), memberCount]) {
        const perSecond = (waitedMs?: number) => 1000 / intervalMs({ ...ALONE, memberCount, waitingCount, waitedMs })
        const more = (memberCount - waitingCount) * perSecond() + waitingCount * perSecond(0) - memberCount / 5
        expect(more).toBeLessThanOrEqual(COUNTS.earlyHeartbeats.size + (waitingCount > 0 ? COUNTS.waitingHeartbeats.size : 0) + 0.001)
      }
    }
  })
})

describe('the members of a broker', () => {
  function beat(askedAt: number, { tookMs = 0, ...o }: Partial<Beat> & { tookMs?: number } = {}): Beat {
    return {
      groupId: 'g',
      memberId: 'a',
      connectionId: 1,
      askedAt,
      answeredAt: askedAt + tookMs,
      configuredMs: 5000,
      isWaiting: false,
      ...o,
    }
  }

  /** 99 members in groups of their own. */
  function crowded(o: Partial<Beat> = {}): Pace {
    const pace = new Pace()
    for (let i = 0; i < 99; i++) pace.next(beat(0, { groupId: `g${i}`, ...o }))
    return pace
  }

  test('members count until they leave', () => {
    const pace = crowded({ isWaiting: true })
    expect([pace.next(beat(0)), pace.next(beat(0, { isWaiting: true }))]).toEqual([1667, 834])
    for (let i = 0; i < 99; i++) pace.left({ groupId: `g${i}`, memberId: 'a' })
    expect([pace.next(beat(0)), pace.next(beat(0, { isWaiting: true }))]).toEqual([250, 100])
  })

  test('silent members are forgotten', () => {
    const pace = crowded({ isWaiting: true })
    expect([pace.next(beat(9000)), pace.next(beat(12_000)), pace.next(beat(12_000, { isWaiting: true }))]).toEqual([1667, 250, 100])
  })

  test('a waiting member slows down, and is quick again in the next rebalance', () => {
    const pace = crowded()
    const waiting = (at: number) => pace.next(beat(at, { isWaiting: true }))
    expect([waiting(0), waiting(800), waiting(4000), pace.next(beat(4500)), waiting(6000)]).toEqual([100, 100, 500, 1667, 100])
  })

  test('after a slow answer the interval is twice its time, for 10 s', () => {
    const pace = new Pace()
    expect([pace.next(beat(0, { tookMs: 400 })), pace.next(beat(9000)), pace.next(beat(10_400))]).toEqual([800, 800, 250])
  })

  test('a client that gives up a heartbeat gets the configured interval, for 10 minutes', () => {
    const pace = new Pace()
    expect([1, 2, 3].map(connectionId => pace.next(beat(connectionId * 1000, { connectionId })))).toEqual([250, 5000, 5000])
    for (let at = 4000; at < 602_000; at += 1000) expect(pace.next(beat(at, { connectionId: 3 }))).toBe(5000)
    expect(pace.next(beat(602_000, { connectionId: 3 }))).toBe(250)
  })

  test('a member that is only late, or only on another connection, keeps its interval', () => {
    const pace = new Pace()
    expect([pace.next(beat(0)), pace.next(beat(3000)), pace.next(beat(3200, { connectionId: 2 }))]).toEqual([250, 250, 250])
  })
})

describe('a node', () => {
  const GROUP = 32
  const JOINS = { groupId: 'g', memberEpoch: 0, rebalanceTimeoutMs: 60_000, subscribedTopicNames: ['orders'] }
  const NO_TASKS = { activeTasks: [], standbyTasks: [], warmupTasks: [], taskOffsets: null, taskEndOffsets: null }
  const TOPOLOGY = { topology: topologyOf('0: orders'), endpointInformationEpoch: 0, userEndpoint: null, clientTags: null }
  const JOIN = {
    consumer: (client: RawClient, memberId: string) => client.ask(ConsumerGroupHeartbeat, 1, { ...JOINS, memberId, topicPartitions: [] }),
    share: (client: RawClient, memberId: string) => client.ask(ShareGroupHeartbeat, 1, { ...JOINS, memberId }),
    streams: (client: RawClient, memberId: string) =>
      client.ask(StreamsGroupHeartbeat, 1, { ...JOINS, ...NO_TASKS, ...TOPOLOGY, memberId, processId: memberId }),
  }

  function withOrders(properties: Record<string, string>, body: (client: RawClient, scene: Scene) => Promise<void>): Promise<void> {
    return withNode(async scene => {
      const client = await scene.connect()
      await createTopic(client, 'orders', { partitions: 2 })
      await findCoordinator(scene, client, 'g')
      await body(client, scene)
    }, properties)
  }

  describe.each(['consumer', 'share', 'streams'] as const)('with a %s group', kind => {
    const intervalOf = async (client: RawClient, memberId = 'a') => (await JOIN[kind](client, memberId)).heartbeatIntervalMs

    test('hurries a member that waits for the next assignment', () =>
      withOrders({ [`group.${kind}.assignment.interval.ms`]: '1000' }, async client => {
        expect([await intervalOf(client), await intervalOf(client, 'b')]).toEqual([250, 100])
      }))

    test.each([
      [`group.${kind}.heartbeat.interval.ms`, '5000'],
      ['timing', 'kafka'],
    ])('keeps the configured interval with %s=%s', (key, value) =>
      withOrders({ [key]: value }, async client => {
        expect([await intervalOf(client), await intervalOf(client, 'b')]).toEqual([5000, 5000])
      }),
    )

    test('keeps the interval of a group for as long as it is set', () =>
      withOrders({}, async client => {
        const intervalAfter = async (configOperation: number) => {
          const configs = [{ name: `${kind}.heartbeat.interval.ms`, configOperation, value: '5000' }]
          const resources = [{ resourceType: GROUP, resourceName: 'g', configs }]
          await client.ask(IncrementalAlterConfigs, 1, { resources, validateOnly: false })
          return intervalOf(client)
        }
        const [SET, DELETE] = [0, 1]
        expect([await intervalAfter(SET), await intervalAfter(DELETE)]).toEqual([5000, 250])
      }))

    test('slows a member down that comes late on a new connection', () =>
      withOrders({}, async (client, scene) => {
        await intervalOf(client)
        await pause(scene, 1000)
        expect(await intervalOf(await scene.connect())).toBe(5000)
      }))
  })

  test.each([
    ['consumer', 'librdkafka', [5000, 5000]],
    ['consumer', 'confluent-kafka-python', [5000, 5000]],
    ['consumer', 'a-name-of-its-own', [5000, 5000]],
    ['consumer', 'apache-kafka-java', [250, 100]],
    ['consumer', 'kgo', [250, 100]],
    ['share', 'librdkafka', [250, 100]],
  ] as const)('gives a settled and a waiting member of a %s group of %s the intervals %j', (kind, clientSoftwareName, expected) =>
    withOrders({ [`group.${kind}.assignment.interval.ms`]: '1000' }, async client => {
      await client.ask(ApiVersions, 3, { clientSoftwareName, clientSoftwareVersion: '1' })
      const answers = [await JOIN[kind](client, 'a'), await JOIN[kind](client, 'b')]
      expect(answers.map(({ heartbeatIntervalMs }) => heartbeatIntervalMs)).toEqual(expected)
    }),
  )

  describe('and a member that misses an answer and repeats its request on a new connection', () => {
    const beat = (client: RawClient, memberId: string, memberEpoch: number) =>
      client.ask(ConsumerGroupHeartbeat, 1, { groupId: 'g', memberId, memberEpoch })

    async function expectRepeated(scene: Scene, client: RawClient, send: (client: RawClient) => ReturnType<typeof beat>) {
      const { errorCode, memberEpoch, assignment } = await send(client)
      expect(assignment).not.toBeNull()
      expect(await send(await scene.connect())).toMatchObject({ errorCode, memberEpoch, assignment })
    }

    test('tells it again to give up a partition', () =>
      withOrders({}, async (client, scene) => {
        for (const memberId of ['a', 'b']) await JOIN.consumer(client, memberId)
        await expectRepeated(scene, client, client => beat(client, 'a', 2))
        const third = await scene.connect()
        await beat(third, 'a', 2)
        expect((await beat(third, 'a', 2)).assignment).toBeNull()
      }))

    test('tells it again its new epoch and partitions, and does not fence it', () =>
      withOrders({}, async (client, scene) => {
        for (const memberId of ['a', 'b']) await JOIN.consumer(client, memberId)
        await beat(client, 'a', -1)
        await expectRepeated(scene, client, client => beat(client, 'b', 3))
      }))

    test('tells it again its partitions in a share group', () =>
      withOrders({}, async (client, scene) => {
        const { memberEpoch } = await JOIN.share(client, 'a')
        await JOIN.share(client, 'b')
        await expectRepeated(scene, client, client => client.ask(ShareGroupHeartbeat, 1, { groupId: 'g', memberId: 'a', memberEpoch }))
      }))
  })

  test('hurries both sides until a partition has changed hands', () =>
    withOrders({}, async client => {
      const beat = async (memberId: string, memberEpoch: number, partitions?: number[]) => {
        const topicPartitions = partitions === undefined ? null : [{ topicId, partitions }]
        return (await client.ask(ConsumerGroupHeartbeat, 1, { groupId: 'g', memberId, memberEpoch, topicPartitions })).heartbeatIntervalMs
      }
      const { topicId } = (await JOIN.consumer(client, 'a')).assignment!.topicPartitions[0]!
      expect([(await JOIN.consumer(client, 'b')).heartbeatIntervalMs, await beat('a', 2)]).toEqual([100, 100])
      expect([await beat('a', 2, [0]), await beat('b', 3), await beat('b', -1)]).toEqual([250, 250, 0])
    }))
})
