// Quotas are changed and listed through Kafka's API. A client beyond its quota gets its answer at once, and then its connection rests
// (KIP-219).
import { expect, test } from 'vitest'
import { Produce } from '../../../src/protocol/api/00-produce.ts'
import { Fetch } from '../../../src/protocol/api/01-fetch.ts'
import { CreateTopics } from '../../../src/protocol/api/19-create-topics.ts'
import { DescribeClientQuotas } from '../../../src/protocol/api/48-describe-client-quotas.ts'
import { AlterClientQuotas } from '../../../src/protocol/api/49-alter-client-quotas.ts'
import { INVALID_REQUEST, THROTTLING_QUOTA_EXCEEDED } from '../../../src/protocol/errors.ts'
import { batchOf, createTopic, produce, type RawClient, withNode } from '../../node/test-node.ts'

const user = (entityName: string | null) => [{ entityType: 'user', entityName }]
const ofEverybody = { components: [{ entityType: 'user', matchType: 2, match: null }], strict: false }

async function setQuota(client: RawClient, key: string, value: number, entity = user(null)): Promise<number> {
  const { entries } = await client.ask(AlterClientQuotas, 1, {
    entries: [{ entity, ops: [{ key, value, remove: false }] }],
    validateOnly: false,
  })
  return entries[0]!.errorCode
}

test('quotas survive a restart, and are gone when they are removed', async () => {
  await withNode(async scene => {
    expect(await setQuota(await scene.connect(), 'consumer_byte_rate', 5000, user('alice'))).toBe(0)
    await scene.restart('after a crash')
    const client = await scene.connect()
    expect(await client.ask(DescribeClientQuotas, 1, ofEverybody)).toMatchObject({
      errorCode: 0,
      entries: [{ entity: user('alice'), values: [{ key: 'consumer_byte_rate', value: 5000 }] }],
    })
    const remove = {
      entries: [{ entity: user('alice'), ops: [{ key: 'consumer_byte_rate', value: 0, remove: true }] }],
      validateOnly: false,
    }
    await client.ask(AlterClientQuotas, 1, remove)
    expect(await client.ask(DescribeClientQuotas, 1, ofEverybody)).toMatchObject({ entries: [] })
  })
})

test.each([
  [['consumer_byte_rate', 'request_percentage', 'producer_byte_rate']],
  [['controller_mutation_rate', 'producer_byte_rate']],
  [['producer_byte_rate', 'consumer_byte_rate', 'controller_mutation_rate', 'request_percentage']],
])('quotas come back in the order of Kafka 4.3, whatever order the request had: %j', async keys => {
  await withNode(async ({ connect }) => {
    const client = await connect()
    const entity = [{ entityType: 'client-id', entityName: 'app' }, ...user('ann')]
    const ops = keys.toReversed().map(key => ({ key, value: 1000, remove: false }))
    const altered = await client.ask(AlterClientQuotas, 1, { entries: [{ entity: entity.toReversed(), ops }], validateOnly: false })
    expect(altered.entries).toMatchObject([{ entity }])
    const { entries } = await client.ask(DescribeClientQuotas, 1, ofEverybody)
    expect(entries).toMatchObject([{ entity, values: keys.map(key => ({ key })) }])
  })
})

test.each<[string, number, { entityType: string; entityName: string | null }[]]>([
  ['no_such_rate', 1, user(null)],
  ['producer_byte_rate', 0, user(null)],
  ['producer_byte_rate', 1.5, user(null)],
  ['producer_byte_rate', 1, []],
  ['producer_byte_rate', 1, [{ entityType: 'ip', entityName: '10.0.0.1' }]],
  ['connection_creation_rate', 1, [{ entityType: 'ip', entityName: 'a name' }]],
  ['connection_creation_rate', 1, [{ entityType: 'ip', entityName: null }, ...user('a')]],
])('%s = %f for %o is refused', async (key, value, entity) => {
  await withNode(async ({ connect }) => expect(await setQuota(await connect(), key, value, entity)).toBe(INVALID_REQUEST))
})

test('a producer beyond its quota has its response at once, and the next request waits', async () => {
  await withNode(async ({ connect, world }) => {
    const [client, other] = [await connect(), await connect()]
    await createTopic(client, 'orders')
    await setQuota(client, 'producer_byte_rate', 1000)
    const { clock } = world.env('client')
    const send = (bytes: number) => {
      const topicData = [{ name: 'orders', partitionData: [{ index: 0, records: batchOf('x'.repeat(bytes)) }] }]
      return client.ask(Produce, 9, { acks: -1, timeoutMs: 1000, topicData })
    }
    const startedAt = clock.now()
    const { throttleTimeMs, responses } = await send(12_000)
    expect(responses[0]!.partitionResponses[0]!.errorCode).toBe(0)
    expect(throttleTimeMs).toBeGreaterThan(2000)
    expect(throttleTimeMs).toBeLessThan(2500)
    expect(clock.now() - startedAt).toBeLessThan(500)
    await produce(other, 'orders', batchOf('a'), { version: 9 })
    await send(1)
    expect(clock.now() - startedAt).toBeGreaterThanOrEqual(throttleTimeMs)
  })
})

test('a consumer gets no more at once than its quota allows in ten seconds, and is then throttled', async () => {
  await withNode(async ({ connect }) => {
    const client = await connect()
    await createTopic(client, 'orders')
    for (let i = 0; i < 5; i++) await produce(client, 'orders', batchOf('x'.repeat(6000)))
    await setQuota(client, 'consumer_byte_rate', 1000)
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000 }]
    const ask = () => client.ask(Fetch, 11, { maxWaitMs: 0, minBytes: 1, maxBytes: 1_000_000, topics: [{ topic: 'orders', partitions }] })
    const first = await ask()
    expect(first.responses[0]!.partitions[0]!.records!.length).toBeLessThan(10_000)
    expect(first.throttleTimeMs).toBe(0)
    expect((await ask()).throttleTimeMs).toBeGreaterThan(1000)
  })
})

test('too many new partitions are refused, or delay older clients', async () => {
  await withNode(async ({ connect }) => {
    const client = await connect()
    await setQuota(client, 'controller_mutation_rate', 1)
    const create = async (version: number, name: string, numPartitions: number) => {
      const topics = [{ name, numPartitions, replicationFactor: 1, assignments: [], configs: [] }]
      const answer = await client.ask(CreateTopics, version, { topics, timeoutMs: 10_000 })
      return [answer.topics[0]!.errorCode, answer.throttleTimeMs > 0]
    }
    expect(await create(7, 'a', 12)).toEqual([0, true])
    expect(await create(7, 'b', 30)).toEqual([0, true])
    const other = await connect()
    const topics = [{ name: 'c', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
    const refused = await other.ask(CreateTopics, 7, { topics, timeoutMs: 10_000 })
    expect(refused.topics[0]!.errorCode).toBe(THROTTLING_QUOTA_EXCEEDED)
    expect(refused.throttleTimeMs).toBeGreaterThan(10_000)
    expect((await other.ask(CreateTopics, 5, { topics, timeoutMs: 10_000 })).topics[0]!.errorCode).toBe(0)
  })
})

test('a request for a negative number of partitions pays nothing back', async () => {
  await withNode(async ({ connect }) => {
    const client = await connect()
    await setQuota(client, 'controller_mutation_rate', 1)
    const create = async (name: string, numPartitions: number) => {
      const topics = [{ name, numPartitions, replicationFactor: 1, assignments: [], configs: [] }]
      return (await client.ask(CreateTopics, 7, { topics, timeoutMs: 10_000 })).throttleTimeMs
    }
    expect([await create('a', 9), await create('b', -1000)]).toEqual([0, 0])
    expect(await create('c', 9)).toBeGreaterThan(5000)
  })
})
