// Faults of single requests in an embedded cluster, as clients see them.
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest'
import { Kafka } from '../../../../src/index/kafka.ts'
import { type Cluster, startCluster } from '../../../../src/products/testing/cluster.ts'

const logger = { log: () => {} }
let cluster: Cluster
let kafka: Kafka
let topic: string
let count = 0

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, logger })
})
beforeEach(async () => {
  await kafka?.close()
  await cluster.heal()
  kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers, logger, clientId: 'billing' })
  topic = `orders-${++count}`
  await kafka.admin().createTopics([{ name: topic }])
})
afterAll(async () => {
  await kafka.close()
  await cluster.close()
})

async function read(name: string, least: number): Promise<string[]> {
  const consumer = kafka.consumer()
  consumer.assign([{ topic: name, partition: 0, position: 'earliest' }])
  const values: string[] = []
  while (values.length < least) values.push(...(await consumer.poll({ maxWaitMs: 500 })).map(({ value }) => String(value)))
  values.push(...(await consumer.poll({ maxWaitMs: 50 })).map(({ value }) => String(value)))
  await consumer.close()
  return values
}

const errorsOf = (api: string) => cluster.requests(api, { topic }).map(({ error }) => error)

test('a producer repeats a batch that was refused twice, and the record is there once', async () => {
  const fault = cluster.fail('Produce', { topic, error: 'NOT_ENOUGH_REPLICAS', times: 2 })
  await kafka.producer().send({ topic, value: 'apples' })
  expect(fault.applied).toBe(2)
  expect(errorsOf('Produce')).toEqual(['NOT_ENOUGH_REPLICAS', 'NOT_ENOUGH_REPLICAS', undefined])
  expect(await read(topic, 1)).toEqual(['apples'])
})

test('an error that no repetition mends reaches the program', async () => {
  using fault = cluster.fail('Produce', { topic, error: 'TOPIC_AUTHORIZATION_FAILED' })
  await expect(kafka.producer().send({ topic, value: 'apples' })).rejects.toMatchObject({ codeName: 'TOPIC_AUTHORIZATION_FAILED' })
  expect(fault.applied).toBe(1)
})

test('a lost answer means that the record is stored; an idempotent producer sends it again, and it is there once', async () => {
  const fault = cluster.fail('Produce', { topic, loseAnswer: true, times: 1 })
  await kafka.producer().send({ topic, value: 'apples' })
  expect(fault.applied).toBe(1)
  expect(cluster.requests('Produce', { topic }).map(({ answered }) => answered)).toEqual([false, true])
  expect(await read(topic, 1)).toEqual(['apples'])
})

test('a lost answer doubles the record of a producer that is not idempotent', async () => {
  cluster.fail('Produce', { topic, loseAnswer: true, times: 1 })
  await kafka.producer({ idempotent: false }).send({ topic, value: 'apples' })
  expect(await read(topic, 2)).toEqual(['apples', 'apples'])
})

test('a request whose connection closes is not done', async () => {
  const fault = cluster.fail('Produce', { topic, close: true, times: 1 })
  await kafka.producer({ idempotent: false }).send({ topic, value: 'apples' })
  expect(fault.applied).toBe(1)
  expect(await read(topic, 1)).toEqual(['apples'])
})

test('an answer is as late as the fault says, and comes at once when the fault is undone', async () => {
  const producer = kafka.producer()
  await producer.send({ topic, value: 'first' })
  cluster.fail('Produce', { topic, delayMs: 100, times: 1 })
  const start = performance.now()
  await producer.send({ topic, value: 'late' })
  expect(performance.now() - start).toBeGreaterThan(99)

  const fault = cluster.fail('Produce', { topic, delayMs: 20_000 })
  const sending = producer.send({ topic, value: 'released' })
  await vi.waitFor(() => expect(fault.applied).toBe(1), 10_000)
  fault.undo()
  await sending
})

test('only the named topic of a request fails', async () => {
  const refused = `${topic}-refused`
  const fault = cluster.fail('CreateTopics', { topic: refused, error: 'POLICY_VIOLATION' })
  const creating = kafka.admin().createTopics([{ name: refused }, { name: `${topic}-made` }])
  await expect(creating).rejects.toMatchObject({ codeName: 'POLICY_VIOLATION' })
  expect(fault.applied).toBe(1)
  const names = (await kafka.admin().listTopics()).map(({ name }) => name)
  expect(names.filter(name => name.startsWith(`${topic}-`))).toEqual([`${topic}-made`])
})

test('a consumer goes on after an error in its fetch session', async () => {
  await kafka.producer().send({ topic, value: 'first' })
  const consumer = kafka.consumer()
  consumer.assign([{ topic, partition: 0, position: 'earliest' }])
  await vi.waitFor(async () => expect(await consumer.poll({ maxWaitMs: 100 })).toHaveLength(1), 10_000)
  const fault = cluster.fail('Fetch', { topic, error: 'NOT_LEADER_OR_FOLLOWER', times: 2 })
  await vi.waitFor(() => expect(fault.applied).toBe(2), 10_000)
  await kafka.producer().send({ topic, value: 'second' })
  await vi.waitFor(
    async () => expect((await consumer.poll({ maxWaitMs: 100 })).map(({ value }) => String(value))).toEqual(['second']),
    10_000,
  )
  await consumer.close()
})

describe('a fault concerns only', () => {
  test.each([
    ['its group', { group: 'others' }],
    ['its client', { clientId: 'others' }],
    ['its topic', { topic: 'others' }],
  ])('%s', async (_, filter) => {
    const fault = cluster.fail('OffsetCommit', { ...filter, error: 'GROUP_AUTHORIZATION_FAILED' })
    await kafka.admin().alterGroupOffsets('mine', [{ topic, partition: 0, offset: 0 }])
    expect(fault.applied).toBe(0)
    expect(cluster.requests('OffsetCommit', { group: 'mine', topic, clientId: 'billing', node: 1 }).length).toBeGreaterThan(0)
  })
})

describe('a mistake is named with what is right', () => {
  test.each<[string, unknown, string]>([
    ['produce', { error: 'NOT_ENOUGH_REPLICAS' }, 'There is no API produce. Did you mean Produce? The broker serves Produce, Fetch, '],
    ['Produce', { error: 'NOT_ENOUGH_REPLICA' }, 'There is no error NOT_ENOUGH_REPLICA. Did you mean NOT_ENOUGH_REPLICAS?'],
    ['Produce', { error: 'NONE' }, 'There is no error NONE.'],
    ['Produce', {}, "Say how the request fails: { error: 'NOT_ENOUGH_REPLICAS' }"],
    ['Produce', { error: 'NOT_ENOUGH_REPLICAS', close: true }, 'A request fails in one way'],
    ['Produce', { close: true, group: 'billing' }, 'Produce requests have no group'],
    ['Heartbeat', { close: true, topic: 'orders' }, 'Heartbeat requests have no topic'],
    ['Produce', { close: true, node: 7 }, 'There is no node 7'],
    ['Produce', 'NOT_ENOUGH_REPLICAS', "cluster.fail: fault must be a fault such as { error: 'NOT_ENOUGH_REPLICAS' }"],
  ])('%s %j', (api, fault, message) => {
    expect(() => cluster.fail(api, fault as never)).toThrow(message)
  })
})
