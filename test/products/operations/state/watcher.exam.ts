// The watcher at a live cluster.
import { expect, onTestFinished, test } from 'vitest'
import { startCluster } from '../../../../src/index/testing.ts'
import { Kafka } from '../../../../src/index.ts'
import type { ClusterState } from '../../../../src/products/operations/state/cluster-state.ts'
import { watchCluster } from '../../../../src/products/operations/state/watcher.ts'
import { HandClock } from '../../../net/fake-world.ts'
import { innerClient, watched } from './watched.ts'

const SLOW = { timeout: 120_000 }
const config = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1, 'group.initial.rebalance.delay.ms': 0 }
const topicIn = (name: string) => (state: ClusterState) => state.topics.find(topic => topic.name === name)
const sentences = ({ events }: ClusterState) => events.map(({ sentence }) => sentence)

test('a dead broker stays in the state, with the true controller, events and the position of its copies', SLOW, async () => {
  await using cluster = await startCluster({ nodes: 3, config })
  const { bootstrapServers } = cluster
  await using client = new Kafka({ bootstrapServers, onConnectivity: () => undefined })
  await client.admin().createTopics([{ name: 'orders', numPartitions: 3, replicationFactor: 3 }])
  const producer = client.producer()
  await producer.send({ topic: 'orders', partition: 0, value: 'a' })
  await using seen = watched({ bootstrapServers })
  await seen.sees(({ summary }) => summary.sentence).toMatch(/^All 3 brokers are up/)
  await seen.sees(({ quorum }) => quorum?.leaderId === cluster.controller()).toBe(true)
  await seen.sees(topicIn('orders')).toMatchObject({ health: 'healthy', recordCount: 1, sizeBytes: expect.any(Number) })

  const dead = cluster.leaderOf('orders', 0)!
  await cluster.kill(dead)
  await producer.send({ topic: 'orders', partition: 0, value: 'b' })
  await seen
    .sees(({ summary }) => summary.sentence)
    .toMatch(/^1 of 3 brokers is down; nothing is lost; 3 partitions have 2 of 3 replicas in sync[.;]/)
  await seen.sees(({ nodes }) => nodes.filter(({ status }) => status === 'down').map(({ nodeId }) => nodeId)).toEqual([dead])
  await seen.sees(sentences).toContainEqual(expect.stringMatching(`^Broker ${dead} is down`))
  const copies = (state: ClusterState) =>
    topicIn('orders')(state)
      ?.partitions[0]?.replicas.map(({ endOffset }) => endOffset)
      .sort()
  await seen.sees(copies).toEqual([1, 2, 2])

  await cluster.restart(dead)
  await seen.sees(copies).toEqual([2, 2, 2])
  await seen.sees(sentences).toContain(`Broker ${dead} is up again.`)
})

test('a copy that is not in sync shows its own end, which its broker is asked for', SLOW, async () => {
  await using cluster = await startCluster({
    nodes: 3,
    config: { ...config, 'replica.lag.time.max.ms': 1000 },
    logger: { log: () => undefined },
  })
  const { bootstrapServers } = cluster
  await using client = new Kafka({ bootstrapServers })
  await client.admin().createTopics([{ name: 'orders', numPartitions: 1, replicationFactor: 3 }])
  const producer = client.producer()
  await producer.send({ topic: 'orders', value: 'a' })
  const follower = [1, 2, 3].find(id => id !== cluster.leaderOf('orders') && id !== cluster.controller())!
  await cluster.fullDisk(follower)
  await producer.send({ topic: 'orders', value: 'b'.repeat(500_000) })
  await using seen = watched({ bootstrapServers })
  const copy = (state: ClusterState) => topicIn('orders')(state)?.partitions[0]?.replicas.find(({ nodeId }) => nodeId === follower)
  await seen.sees(copy).toMatchObject({ isInSync: false, endOffset: expect.any(Number) })
})

test('the state says that a cluster is away, and follows it when it is back', SLOW, async () => {
  await using cluster = await startCluster({ nodes: 1, config })
  await using seen = watched({ bootstrapServers: cluster.bootstrapServers })
  await seen.sees(({ summary }) => summary.sentence).toMatch(/^The broker is up/)
  await cluster.kill(1)
  await seen
    .sees(({ summary }) => summary)
    .toEqual({ severity: 'critical', sentence: expect.stringMatching(/^The cluster does not respond: /) })
  await cluster.restart(1)
  await seen.sees(sentences).toContain('The cluster responds again.')
  await seen.sees(({ nodes }) => nodes).toMatchObject([{ nodeId: 1, status: 'up' }])
})

test('a user who may read one topic sees it, and the parts that are missing name the permission', SLOW, async () => {
  const secured = {
    ...config,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:root',
  }
  await using cluster = await startCluster({ nodes: 1, users: { root: 'r', bob: 'b' }, config: secured })
  const as = (username: string) => ({
    bootstrapServers: cluster.bootstrapServers,
    sasl: { mechanism: 'plain' as const, username, password: username[0]! },
  })
  await using root = new Kafka(as('root'))
  await root.admin().createTopics([{ name: 'orders' }, { name: 'salaries' }])
  await root.admin().alterGroupOffsets('payroll', [{ topic: 'salaries', partition: 0, offset: 0 }])
  await root.admin().createAcls([{ principal: 'User:bob', operation: 'READ', resourceType: 'TOPIC', resourceName: 'orders' }])
  await using seen = watched(as('bob'), {}, { topics: ['salaries'], groups: ['payroll'] })
  const permission = { operation: 'describe', resourceType: 'cluster', name: null }
  await seen
    .sees(state => state)
    .toMatchObject({
      summary: { severity: 'ok', sentence: 'The broker is up; nothing visible needs attention.' },
      topics: [{ name: 'orders', recordCount: 0, sizeBytes: null }],
      groups: [],
      quorum: null,
      parts: { offsets: { problem: null }, quorum: { problem: { kind: 'denied', permission } }, disks: { problem: { permission } } },
    })
})

test('groups of each kind have their lag in records and seconds, and dead letters are found by their headers', SLOW, async () => {
  await using cluster = await startCluster({ nodes: 1, config: { ...config, 'share.coordinator.state.topic.num.partitions': 1 } })
  const { bootstrapServers } = cluster
  await using client = new Kafka({ bootstrapServers })
  const admin = client.admin()
  await admin.createTopics([{ name: 'orders' }, { name: 'parked' }])
  const producer = client.producer({ transactionalId: 'shop' })
  const timestamp = Date.now() - 3_600_000
  await producer.transaction(tx =>
    tx.sendBatch([0, 1, 2].map(i => ({ topic: 'orders', value: 'x', timestamp: timestamp + i * 1_200_000 }))),
  )
  await producer.transaction(tx => tx.send({ topic: 'parked', value: 'x', headers: [{ key: 'dlq.topic', value: Buffer.from('orders') }] }))
  await admin.alterGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1 }])
  await admin.alterGroupOffsets('done', [{ topic: 'orders', partition: 0, offset: 3 }])
  await admin.progress.alterOffsets({ groupId: 'workers', protocolType: 'share' }, [{ topic: 'orders', partition: 0, offset: 2 }])
  await using seen = watched({ bootstrapServers })
  const figures = ({ groups }: ClusterState) =>
    groups.map(({ groupId, kind, lag, lagSeconds, severity }) => [groupId, kind, lag, Math.floor(lagSeconds! / 1200), severity])
  await seen.sees(figures).toEqual([
    ['billing', 'classic', 2, 2, 'warning'],
    ['workers', 'share', 1, 1, 'warning'],
    ['done', 'classic', 0, 0, 'ok'],
  ])
  await seen.sees(({ deadLetterTopics }) => deadLetterTopics).toMatchObject([{ topic: 'parked', waiting: 1 }])
  await seen.sees(({ concerns }) => concerns.map(({ id }) => id)).toEqual(expect.arrayContaining(['dead-letters parked', 'group billing']))
})

test('nothing is asked before the first viewer and after the last one, and a poll does not grow with the topics', SLOW, async () => {
  await using cluster = await startCluster({ nodes: 1, config })
  await using client = innerClient({ bootstrapServers: cluster.bootstrapServers })
  await client.kafka.admin().createTopics(Array.from({ length: 20 }, (_, i) => ({ name: `t${i}` })))
  const timers: number[] = []
  const { clock } = client.env
  const setTimer: typeof clock.setTimer = (delayMs, callback) => {
    timers.push(delayMs)
    return clock.setTimer(delayMs, callback)
  }
  const watcher = watchCluster(
    { ...client.env, clock: { setTimer, now: () => clock.now(), wallTime: () => clock.wallTime(), turn: each => clock.turn(each) } },
    client.kafka,
  )
  expect(timers).toEqual([])
  const poll = async () => {
    cluster.forgetRequests()
    return { topics: (await watcher.state()).topics.length, requests: cluster.requests('ListOffsets').length }
  }
  await expect.poll(poll).toEqual({ topics: 20, requests: 3 })
  // The only timer that is left closes the connections.
  await expect.poll(() => timers.at(-1)).toBe(30_000)
  await watcher.close()
  await expect(watcher.state({ topics: ['other'], groups: [] })).rejects.toThrow('the watcher is closed')
})

test('a large cluster is first shown by its names, and a focus that changes with each state hurries every second poll', SLOW, async () => {
  await using cluster = await startCluster({ nodes: 1, config })
  await using client = innerClient({ bootstrapServers: cluster.bootstrapServers })
  const topics = Array.from({ length: 1001 }, (_, i) => ({ name: `t${i}` }))
  await client.kafka.admin().createTopics(topics, { timeoutMs: SLOW.timeout })
  // Time passes only between two polls. No request of a poll is waited for as briefly as that.
  const clock = new HandClock()
  clock.setTimer = (delayMs, callback) => {
    if (delayMs >= 1000) return { cancel: () => {} }
    return client.env.clock.setTimer(0, () => {
      clock.advance(delayMs)
      callback()
    })
  }
  const watcher = watchCluster({ ...client.env, clock }, client.kafka)
  onTestFinished(() => watcher.close())
  const polls: { readonly atMs: number; readonly unseenCount: number; readonly listedCount: number }[] = []
  const viewer = watcher.view({ topics: [], groups: [] }, ({ topics: rows }) => {
    polls.push({ atMs: clock.now(), unseenCount: rows.filter(({ updatedAt }) => updatedAt === null).length, listedCount: rows.length })
    if (polls.length < 4) viewer.setFocus({ topics: [`t${polls.length}`], groups: [] })
  })
  // The seventh poll is early, because the lists would be due in it.
  await expect.poll(() => polls.slice(0, 8).map(({ atMs }) => atMs)).toEqual([0, 50, 800, 850, 1600, 2350, 2400, 3150])
  expect(polls[0]!.listedCount).toBe(1001)
  expect(polls[0]!.unseenCount).toBeGreaterThan(900)
  await expect.poll(() => polls.at(-1)!.unseenCount).toBe(0)
  await watcher.close()
})
