// Topics, groups, transactions and brokers through the console's interface.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Admin, Kafka, type Producer } from '../../../../src/index.ts'
import type { TopicList, WatchEvents } from '../../../../src/products/console/http/contract.ts'
import { type Cluster, startCluster } from '../../../../src/products/testing/cluster.ts'
import { logger, openConsole, type TestConsole, urlOf } from './console.ts'

let cluster: Cluster
let kafka: Kafka
let admin: Admin
let producer: Producer
let api: TestConsole

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, logger })
  kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers, logger })
  admin = kafka.admin()
  producer = kafka.producer()
  api = openConsole(cluster.bootstrapServers)
})
afterAll(async () => {
  await api[Symbol.asyncDispose]()
  await kafka.close()
  await cluster.close()
})

async function fill(topic: string, count: number, timestamp = Date.now()): Promise<void> {
  await admin.createTopics([{ name: topic, numPartitions: 1 }])
  await producer.sendBatch(Array.from({ length: count }, () => ({ topic, value: 'x', timestamp })))
}
const exists = async (topic: string) => (await admin.listTopics()).some(({ name }) => name === topic)
const offsetOf = async (group: string) => (await admin.listGroupOffsets(group))[0]?.offset

test('the chart has the records from before the first poll', async () => {
  await fill('earlier', 500, Date.now() - 300_000)
  await using later = openConsole(cluster.bootstrapServers)
  const earlyCount = async () => {
    const { startAt, stepMs, recordsPerSecond } = (await later.get('/api/cluster/status', {})).rates
    return Math.round(
      recordsPerSecond.reduce<number>(
        (sum, rate, i) => sum + (startAt + i * stepMs < Date.now() - 200_000 ? ((rate ?? 0) * stepMs) / 1000 : 0),
        0,
      ),
    )
  }
  await expect.poll(earlyCount).toBeGreaterThanOrEqual(400)
})

test.concurrent('topics are searched, sorted and paged on the server', async ({ expect }) => {
  await admin.createTopics(['paged-a', 'paged-b', 'paged-c'].map(name => ({ name, numPartitions: 1 })))
  await producer.send({ topic: 'paged-c', value: 'x' })
  const page = async (request: object) => {
    const { rows, total } = await api.get('/api/topic/list', { search: 'PAGED', ...request })
    return [total, ...rows.map(({ name }) => name)]
  }
  await expect.poll(() => page({ offset: 1, limit: 1 })).toEqual([3, 'paged-b'])
  await expect.poll(() => page({ sort: 'records' })).toEqual([3, 'paged-c', 'paged-a', 'paged-b'])
  expect((await api.get('/api/search', { text: 'd-b' })).hits).toEqual([{ kind: 'topic', name: 'paged-b' }])
})

test.concurrent('a watched address is sent again when its answer changes', async ({ expect }) => {
  const watch = ['/api/topic/list?search=watched', '/api/topic/describe?topic=nowhere']
  const events = await api.events<Partial<WatchEvents['failure']> & { readonly answer?: TopicList }>(urlOf('/api/events', { watch }))
  const failures = []
  let creating: Promise<unknown> | undefined
  for await (const { data } of events) {
    if (data.failure !== undefined) failures.push([data.index, data.failure.kind])
    if (data.answer?.total === 0) creating ??= admin.createTopics([{ name: 'watched' }])
    if (data.answer?.total === 1 && failures.length > 0) break
  }
  await creating
  expect(failures).toContainEqual([1, 'not-found'])
  await expect(api.events(urlOf('/api/events', { watch: '/api/record/list?topic=a' }))).rejects.toThrow('cannot be watched')
})

test.concurrent('a topic is created, changed, emptied and deleted, and a preview does none of it', async ({ expect }) => {
  const topic = 'changed'
  const create = { topic, partitions: 2, settings: { 'retention.ms': '3d' } }
  expect(await api.preview('/api/topic/create', create)).toEqual({
    text: 'Topic changed is created with 2 partitions, and 1 replica of each.',
    details: ['retention.ms: 3 days'],
    warnings: [],
    command: `ottla topic create changed --partitions 2 --set retention.ms=3d -b ${cluster.bootstrapServers}`,
    isExecuted: false,
  })
  expect(await exists(topic)).toBe(false)
  await api.execute('/api/topic/create', create)
  await expect.poll(() => api.get('/api/topic/describe', { topic })).toMatchObject({ topic: { partitionCount: 2 }, brokers: [1] })
  expect((await api.get('/api/config/describe', { topic })).settings[0]).toMatchObject({
    name: 'retention.ms',
    words: '3 days',
    defaultWords: '7 days',
  })
  expect(await api.execute('/api/config/set', { topic, settings: { 'retention.ms': '1h' } })).toMatchObject({
    details: ['retention.ms: from 3 days to 1 hour'],
    warnings: [expect.stringContaining('deleted soon')],
  })
  await expect(api.preview('/api/config/set', { topic, settings: { 'retention.bytes': '10G' } })).rejects.toThrow('is ambiguous')
  await api.execute('/api/topic/alter', { topic, partitions: 3 })
  await producer.sendBatch([0, 2].map(partition => ({ topic, partition, value: 'x' })))
  await expect
    .poll(async () => (await api.preview('/api/topic/delete-records', { topic })).text)
    .toContain('2 records of topic changed are deleted')
  await api.execute('/api/topic/delete-records', { topic })
  expect((await api.execute('/api/topic/delete', { topic })).text).toBe('Topic changed is deleted with its 0 records.')
  await expect.poll(() => exists(topic)).toBe(false)
})

test.concurrent('a group is shown, moved, skips one record, and is deleted', async ({ expect }) => {
  const [topic, group] = ['jobs', '<b>../billing']
  await fill(topic, 3300)
  await admin.alterGroupOffsets(group, [{ topic, partition: 0, offset: 3204 }])
  await expect
    .poll(() => api.get('/api/group/describe', { group }))
    .toMatchObject({ group: { lag: 96, topics: [topic] }, partitions: { total: 1 } })
  expect((await api.get('/api/group/list', { topic })).rows).toMatchObject([{ groupId: group }])
  expect((await api.preview('/api/group/reset-offsets', { group, to: 'beginning' })).text).toBe(`Group ${group} reads 3,204 records again.`)
  expect(await offsetOf(group)).toBe(3204)
  expect((await api.execute('/api/group/reset-offsets', { group, topic, to: '+6' })).text).toBe(`Group ${group} skips 6 records.`)
  const skip = { group, topic, partition: 0, offset: 3210 }
  await api.execute('/api/group/skip', skip)
  await expect(api.execute('/api/group/skip', skip)).rejects.toThrow('is now at offset 3211 of jobs-0')
  await expect(api.preview('/api/topic/delete', { topic: '__consumer_offsets' })).rejects.toThrow('data of the cluster itself')
  await api.execute('/api/group/delete', { group })
  await expect(api.preview('/api/group/delete', { group })).rejects.toMatchObject({ status: 404 })
})

test.concurrent('the offsets of a group with members stay, and the preview says why', async ({ expect }) => {
  await fill('busy', 1)
  await using consumer = kafka.consumer({ groupId: 'busy', autoOffsetReset: 'earliest' })
  consumer.subscribe(['busy'])
  await expect.poll(() => consumer.poll({ maxWaitMs: 100 })).toHaveLength(1)
  const reset = { group: 'busy', topic: 'busy', to: 'end' }
  expect((await api.preview('/api/group/reset-offsets', reset)).warnings).toEqual([expect.stringContaining('has 1 member')])
  await expect(api.execute('/api/group/reset-offsets', reset)).rejects.toMatchObject({ status: 409 })
})

test.concurrent('an open transaction is listed and aborted', async ({ expect }) => {
  await fill('held', 1)
  await using inTransaction = kafka.producer({ transactionalId: 'stuck' })
  const transaction = inTransaction.transaction(async tx => {
    await tx.send({ topic: 'held', value: 'x' })
    await expect.poll(async () => (await api.get('/api/transaction/list', { search: 'stuck' })).total).toBe(1)
    expect((await api.execute('/api/transaction/abort', { transactionalId: 'stuck' })).details).toEqual(['held-0'])
  })
  await expect(transaction).rejects.toMatchObject({ codeName: 'PRODUCER_FENCED' })
})

test.concurrent('dead letters are counted by error, and sent back once', async ({ expect }) => {
  const topic = 'mail.dlq'
  await fill('mail', 1)
  await admin.createTopics([{ name: topic, numPartitions: 1 }])
  await producer.sendBatch(['A', 'A', 'B'].map(error => ({ topic, value: 'x', headers: { 'dlq.topic': 'mail', 'dlq.error': error } })))
  const letters = () => api.get('/api/redrive/describe', { topic })
  await expect.poll(letters).toMatchObject({ waiting: 3, kinds: [{ error: 'A', count: 2 }, { error: 'B' }], run: null })
  expect((await api.get('/api/record/list', { topic })).records[0]!.failure).toMatchObject({ error: 'B', origin: 'mail' })
  expect((await api.execute('/api/redrive', { topic, error: 'A' })).text).toBe('2 records go back to mail.')
  await expect.poll(letters).toMatchObject({ waiting: 1, run: { state: 'done', sent: 2 } })
  await expect.poll(async () => (await api.get('/api/redrive/list', {})).rows).toMatchObject([{ topic, waiting: 1 }])
})

test('leaders and copies are moved, and a broker is drained', async () => {
  await using own = await startCluster({ nodes: 3, logger })
  await using moving = openConsole(own.bootstrapServers)
  const topic = 'moved'
  await moving.execute('/api/topic/create', { topic, partitions: 1, replicationFactor: 2 })
  const place = async () => {
    const { leaderId, replicas } = (await moving.get('/api/topic/describe', { topic })).partitions.rows[0]!
    return { leaderId, replicas: replicas.map(({ nodeId }) => nodeId) }
  }
  await own.waitForAllInSync()
  await expect.poll(place).toBeDefined()
  const replicas = (await place()).replicas.reverse()
  await moving.execute('/api/partition/reassign', { topic, partition: 0, replicas })
  await expect.poll(place).toEqual({ leaderId: replicas[0], replicas })
  await expect(moving.preview('/api/partition/reassign', { topic, partition: 0, replicas: [9] })).rejects.toThrow('There is no broker 9')
  expect((await moving.execute('/api/node/drain', { node: replicas[0]! })).details).toHaveLength(1)
  await expect.poll(async () => (await place()).replicas).not.toContain(replicas[0])
  await expect(moving.preview('/api/node/stop', { node: 1 })).rejects.toThrow('not part of a cluster that `ottla start -n` runs')
})

test('a cluster that is away keeps its last state, says so, and comes back', async () => {
  await using own = await startCluster({ nodes: 1, logger })
  await using away = openConsole(own.bootstrapServers)
  await away.execute('/api/topic/create', { topic: 'kept' })
  const topics = () => away.get('/api/topic/list', {})
  await expect.poll(topics).toMatchObject({ total: 1 })
  await own.stop(1)
  await expect.poll(topics).toMatchObject({ total: 1, parts: { nodes: { problem: { kind: 'unreachable' } } } })
  expect((await away.get('/api/cluster/status', {})).summary.severity).toBe('critical')
  await own.restart(1)
  await expect.poll(topics).toMatchObject({ total: 1, parts: { nodes: { problem: null } } })
})
