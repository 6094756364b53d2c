// The log of real requests, on an embedded cluster.
import { connect } from 'node:net'
import { CompressionTypes, Kafka as Kafkajs, logLevel } from 'kafkajs'
import { expect, onTestFinished, test } from 'vitest'
import { Kafka } from '../../../../src/client/kafka.ts'
import { quietEnv } from '../../../../src/env/real/network-env.ts'
import { eventsOf, type LogEvent } from '../../../../src/products/chaos/story/events.ts'
import { EventIndex } from '../../../../src/products/chaos/story/life.ts'
import { withoutRepeats } from '../../../../src/products/chaos/story/output.ts'
import { RequestLog } from '../../../../src/products/chaos/story/request-log.ts'
import { seenOf } from '../../../../src/products/chaos/story/seen.ts'
import { Cluster } from '../../../../src/products/testing/cluster.ts'
import { ConsumerGroupHeartbeat } from '../../../../src/protocol/api/68-consumer-group-heartbeat.ts'

const WAIT = { timeout: 30_000 }
const ORDERS = { topic: 'orders', partition: 0 }
const newLog = () => new RequestLog({ nowMs: () => performance.now(), idsIn: ({ value }) => [String(value)] })

/** The topic `orders` begins with a batch of the records 1, 2 and 3. */
async function open() {
  const log = newLog()
  const cluster = await Cluster.open({ nodes: 1, logger: log.logger }, serve => log.around(serve, () => 'app'))
  const kafka = new Kafka(quietEnv(), { bootstrapServers: cluster.bootstrapServers })
  onTestFinished(() => kafka.close().then(() => cluster.close()))
  await kafka.admin().createTopics([{ name: 'orders' }])
  const producer = kafka.producer({ compression: 'gzip', lingerMs: 5 })
  const send = (...values: string[]) => Promise.all(values.map(value => producer.send({ topic: 'orders', value })))
  await send('1', '2', '3')
  const of = <Type extends LogEvent['type']>(type: Type) => eventsOf(log.events, type)
  return { log, cluster, kafka, send, of }
}

test('a write has its topic by name, the ids of its compressed records, and its answer', async () => {
  const { of } = await open()
  expect(of('write').flatMap(({ records, isDone }) => (isDone ? records.flatMap(({ ids }) => ids) : []))).toEqual(['1', '2', '3'])
  expect(of('write').find(({ isDone }) => isDone)).toMatchObject({ ...ORDERS, offset: 0, acks: -1, answer: 'NONE' })
})

test('the log tells a write that is refused from one whose answer is lost', async () => {
  const { cluster, send, of } = await open()
  const before = of('write').length
  cluster.fail('Produce', { error: 'NOT_ENOUGH_REPLICAS', times: 1 })
  cluster.fail('Produce', { loseAnswer: true, times: 1 })
  await send('4')
  const writes = of('write').slice(before)
  expect(writes.map(({ isDone, answer }) => [isDone, answer])).toEqual([
    [false, 'NOT_ENOUGH_REPLICAS'],
    [true, 'no response'],
    [true, 'NONE'],
  ])
  expect(new Set(writes.map(({ sequence }) => sequence)).size).toBe(1)
})

test('a late request belongs to the process that has ended, also when its successor runs', async () => {
  const { log, cluster, send, of } = await open()
  log.note({ type: 'end', process: 'app', how: 'killed' })
  await send('4')
  log.note({ type: 'start', process: 'app' })
  await send('5')
  const successor = new Kafka(quietEnv(), { bootstrapServers: cluster.bootstrapServers })
  onTestFinished(() => successor.close())
  await successor.producer().send({ topic: 'orders', value: '6' })
  const facts = new EventIndex(log.events)
  const writes = of('write').slice(-3)
  expect(writes.map(write => [facts.endAfter(write)?.how, write.answer])).toEqual([
    ['killed', 'no response'],
    ['killed', 'no response'],
    [undefined, 'NONE'],
  ])
})

test('a member of a classic group joins, gets records, commits and leaves', async () => {
  const { kafka, of } = await open()
  const consumer = kafka.consumer({ groupId: 'billing', autoOffsetReset: 'earliest', autoCommit: false })
  consumer.subscribe(['orders'])
  await consumer.poll({ maxWaitMs: WAIT.timeout })
  await consumer.commit([{ ...ORDERS, offset: 2 }])
  await consumer.close()
  expect(of('position')).toContainEqual(expect.objectContaining({ ...ORDERS, source: 'committed', offset: -1 }))
  expect(of('delivery')[0]).toMatchObject({ ...ORDERS, firstOffset: 0, lastOffset: 2 })
  expect(of('commit').at(-1)).toMatchObject({ ...ORDERS, offset: 2, isDone: true, namesMember: true })
  expect(of('member').findLast(({ change }) => change === 'join')?.memberId).toMatch(/./)
  expect(of('member').at(-1)?.change).toBe('leave')
})

test('a member with the consumer protocol joins, learns of its partitions and leaves by its heartbeats', async () => {
  const { kafka, of } = await open()
  await kafka.admin().listGroupOffsets('billing')
  const connections = kafka.openCluster({})
  onTestFinished(() => connections.close())
  const connection = await connections.anyConnection()
  const member = { groupId: 'billing', memberId: 'one', rebalanceTimeoutMs: 10_000, subscribedTopicNames: ['orders'], topicPartitions: [] }
  const beat = (memberEpoch: number) => connection.request(ConsumerGroupHeartbeat, { ...member, memberEpoch }, { timeoutMs: WAIT.timeout })
  await expect.poll(async () => (await beat(0)).errorCode, WAIT).toBe(0)
  await beat(-1)
  expect(of('member').slice(-3)).toMatchObject([{ change: 'join', memberId: 'one' }, { change: 'rebalance' }, { change: 'leave' }])
})

test('a delivery begins at the offset that was asked for, also within a batch and in a fetch session', async () => {
  const { kafka, send, of } = await open()
  const consumer = kafka.consumer({ fetchMaxWaitMs: 10 })
  consumer.assign([{ ...ORDERS, position: { offset: 1 } }])
  await consumer.poll({ maxWaitMs: WAIT.timeout })
  const polled = consumer.poll({ maxWaitMs: WAIT.timeout })
  await expect.poll(() => of('requests').find(({ api }) => api === 'Fetch')?.count, WAIT).toBeGreaterThan(3)
  await Promise.all([send('4'), polled])
  expect(of('delivery').map(({ firstOffset, lastOffset }) => [firstOffset, lastOffset])).toEqual([
    [1, 2],
    [3, 3],
  ])
  expect(of('position').filter(({ source }) => source === 'fetch')).toHaveLength(1)
})

test('a member of a share group gets records, and acknowledges them', async () => {
  const { kafka, of } = await open()
  const operations = [{ operation: 'set', name: 'share.auto.offset.reset', value: 'earliest' }] as const
  await kafka.admin().incrementalAlterConfigs([{ type: 'group', name: 'jobs', operations: [...operations] }])
  const jobs = kafka.shareConsumer({ groupId: 'jobs' })
  jobs.subscribe(['orders'])
  const running = jobs.run({ each: () => {} })
  const accepted = () =>
    of('commit').flatMap(({ share, offset, isDone }) => (isDone && share?.verb === 'accept' ? [offset - share.firstOffset] : []))
  await expect.poll(() => accepted().reduce((sum, count) => sum + count, 0), WAIT).toBe(3)
  await Promise.all([jobs.close(), running])
  expect([of('delivery')[0], of('delivery').at(-1)]).toMatchObject([{ ...ORDERS, firstOffset: 0 }, { lastOffset: 2 }])
})

test('a transaction has its writes, its offsets and its end, and only read_uncommitted is marked', async () => {
  const { cluster, kafka, of } = await open()
  const client = new Kafkajs({ brokers: String(cluster.bootstrapServers).split(','), logLevel: logLevel.NOTHING })
  const producer = client.producer({ transactionalId: 't', idempotent: true, maxInFlightRequests: 1 })
  await producer.connect()
  onTestFinished(() => producer.disconnect())
  const transaction = await producer.transaction()
  await transaction.send({ topic: 'orders', compression: CompressionTypes.GZIP, messages: [{ value: '4' }] })
  await transaction.sendOffsets({ consumerGroupId: 'billing', topics: [{ topic: 'orders', partitions: [{ partition: 0, offset: '3' }] }] })
  await transaction.commit()
  expect(of('write').at(-1)).toMatchObject({ transactionalId: 't', records: [{ ids: ['4'] }], client: { clientId: 'kafkajs' } })
  expect(of('commit').at(-1)).toMatchObject({ transactionalId: 't', offset: 3, isDone: true, namesMember: false })
  expect(of('transaction').flatMap(({ verb, isDone }) => (isDone ? [verb] : []))).toEqual(['init', 'commit'])
  for (const isolationLevel of ['read_committed', 'read_uncommitted'] as const) {
    const consumer = kafka.consumer({ isolationLevel })
    consumer.assign([{ ...ORDERS, position: { offset: 3 } }])
    await consumer.poll({ maxWaitMs: WAIT.timeout })
    await consumer.close()
    expect(of('delivery').some(({ readsUncommitted }) => readsUncommitted)).toBe(isolationLevel === 'read_uncommitted')
  }
})

test('a request that is too old to be read is among what the brokers saw', async () => {
  const { cluster, log } = await open()
  const [host, port] = String(cluster.bootstrapServers).split(':')
  const fetchV3 = Buffer.from('0000000a' + '0001' + '0003' + '00000001' + '0000', 'hex')
  const socket = connect(Number(port), host!).on('error', () => {})
  onTestFinished(() => void socket.destroy())
  socket.write(fetchV3)
  await expect.poll(() => seenOf(log.events)[0], WAIT).toMatch(/Fetch v3 is not served.*Update the client/)
  expect(seenOf(log.events)).not.toContain('It has not tried to read.')
})

test('a flood of output pushes out only older output, and long lines are cut', () => {
  const log = newLog()
  log.note({ type: 'start', process: 'app' })
  for (let line = 0; line < 7000; line++) log.note({ type: 'output', process: 'app', text: `\u001b[32m${line}`.padEnd(1100, 'x') })
  expect(log.events.length).toBeLessThanOrEqual(6001)
  expect(log.events[0]?.type).toBe('start')
  expect(withoutRepeats(eventsOf(log.events, 'output')).at(-1)?.text).toBe(`${'6999'.padEnd(1000, 'x')}…`)
})

test('a full log drops its older half, and says so', () => {
  const log = newLog()
  for (let count = 0; count < 50_000; count++) log.note({ type: 'statement', process: 'app', sql: 'SELECT 1' })
  expect(log.events.length).toBeLessThan(20_010)
  expect(log.events[0]?.type).toBe('gap')
})
