// Leaders and coordinators move without a death, stay where they are, and go back with heal.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { Kafka } from '../../../../src/index/kafka.ts'
import { type Cluster, startCluster } from '../../../../src/products/testing/cluster.ts'

const logger = { log: () => {} }
let cluster: Cluster
let kafka: Kafka
let topic: string
let count = 0

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, logger, config: { 'transaction.state.log.num.partitions': 3 } })
  kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers, logger })
})
beforeEach(async () => {
  topic = `orders-${++count}`
  await kafka.admin().createTopics([{ name: topic, replicationFactor: 3 }])
  await cluster.waitForAllInSync()
})
afterAll(async () => {
  await kafka.close()
  await cluster.close()
})

test('a moved leader serves a producer that knew the old one, outlasts the balancing of leaders, and goes back with heal', async () => {
  const producer = kafka.producer()
  await producer.send({ topic, value: 'apples' })
  const before = cluster.leaderOf(topic)!
  const after = await cluster.moveLeader(topic)
  expect(after).not.toBe(before)
  expect(cluster.isrOf(topic)).toHaveLength(3)
  await producer.send({ topic, value: 'pears' })
  expect(cluster.requests('Produce', { topic }).map(({ node, error }) => [node, error])).toEqual([
    [before, undefined],
    [before, 'NOT_LEADER_OR_FOLLOWER'],
    [after, undefined],
  ])
  // The controller returns leaderships to preferred replicas after 1.5 s.
  await sleep(2000)
  expect(cluster.leaderOf(topic)).toBe(after)
  const third = 6 - before - after
  expect(await cluster.moveLeader(topic, 0, { to: third })).toBe(third)
  await cluster.heal()
  expect(cluster.leaderOf(topic)).toBe(before)
})

test('heal leaves a leader whose old node is down, and a later heal moves it back', async () => {
  const before = cluster.leaderOf(topic)!
  const after = await cluster.moveLeader(topic)
  await cluster.kill(before)
  await expect(cluster.moveLeader(topic, 0, { to: before })).rejects.toThrow(`Node ${before} cannot lead ${topic}-0: it is killed.`)
  await cluster.heal()
  expect(cluster.leaderOf(topic)).toBe(after)
  await cluster.restart(before)
  await cluster.heal()
  expect(cluster.leaderOf(topic)).toBe(before)
})

test('a replica that is not in sync cannot lead', async () => {
  const behind = [1, 2, 3].find(id => id !== cluster.leaderOf(topic) && id !== cluster.controller())!
  const others = [1, 2, 3].filter(id => id !== behind)
  await cluster.partition([behind], others)
  await cluster.waitFor('the replica is out of sync', () => !cluster.isrOf(topic).includes(behind))
  await expect(cluster.moveLeader(topic, 0, { to: behind })).rejects.toThrow('its replica is not in sync')
  expect(await cluster.moveLeader(topic)).not.toBe(behind)
  await cluster.heal()
})

test('a move that the controller cannot decide ends at its time limit', async () => {
  await cluster.partition([1], [2, 3])
  await cluster.partition([2], [3])
  await expect(cluster.moveLeader(topic, 0, { timeoutMs: 200 })).rejects.toThrow(
    'Timed out after 200 ms waiting until the controller makes node',
  )
  await cluster.heal()
})

test('a transaction that is open goes on with another coordinator', async () => {
  const key = { transactionalId: 'billing-1' }
  const producer = kafka.producer(key)
  const before = await producer.transaction(async transaction => {
    await transaction.send({ topic, value: 'apples' })
    const first = cluster.coordinatorOf(key)
    expect(await cluster.moveCoordinator(key)).not.toBe(first)
    return first
  })
  expect(cluster.requests('EndTxn').at(-1)).toMatchObject({ node: cluster.coordinatorOf(key), error: undefined })
  expect(cluster.coordinatorOf(key)).not.toBe(before)
  await cluster.heal()
  expect(cluster.coordinatorOf(key)).toBe(before)
})

test('a consumer stays a member when the coordinator of its group moves', async () => {
  await using consumer = kafka.consumer({ groupId: 'billing', heartbeatIntervalMs: 50 })
  consumer.subscribe([topic])
  while (consumer.assignment.length === 0) await consumer.poll({ maxWaitMs: 20 })
  const member = consumer.groupMetadata
  await expect(cluster.moveCoordinator('biling')).rejects.toThrow('There is no group biling. Did you mean billing?')
  const node = await cluster.moveCoordinator('billing')
  expect(cluster.coordinatorOf({ group: 'billing' })).toBe(node)
  await cluster.waitFor('a heartbeat', () => cluster.requests('Heartbeat', { node }).some(({ answered, error }) => answered && !error))
  expect(consumer.groupMetadata).toEqual(member)
  await cluster.heal()
})

test('a topic with one replica has no other leader', async () => {
  await kafka.admin().createTopics([{ name: 'single', replicationFactor: 1 }])
  await expect(cluster.moveLeader('single')).rejects.toThrow('No other node can lead single-0: it has one replica.')
})
