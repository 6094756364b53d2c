// Records and schemas through the console's interface.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parseJsonRecord } from '../../../../bin/commands/records/json-record.ts'
import { httpClient } from '../../../../src/env/real/http/client.ts'
import { serveHttp } from '../../../../src/env/real/http/server.ts'
import { Kafka, type Producer, startSchemaRegistry } from '../../../../src/index.ts'
import type { FollowEvents, RecordList, ShownRecord } from '../../../../src/products/console/http/contract.ts'
import { type Cluster, startCluster } from '../../../../src/products/testing/cluster.ts'
import { logger, openConsole, type TestConsole, textOf, urlOf } from './console.ts'

let cluster: Cluster
let kafka: Kafka
let producer: Producer
let api: TestConsole

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, logger })
  kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers, logger })
  producer = kafka.producer()
  api = openConsole(cluster.bootstrapServers)
  await kafka.admin().createTopics([{ name: 'orders', numPartitions: 3 }])
  const order = (id: number) => ({
    topic: 'orders',
    partition: id % 3,
    key: `c-${id}`,
    value: `{"total":${id},"card":"4111"}`,
    timestamp: 1e12 + id,
  })
  await producer.sendBatch(Array.from({ length: 300 }, (_, id) => order(id)))
})
afterAll(async () => {
  await api[Symbol.asyncDispose]()
  await kafka.close()
  await cluster.close()
})

const keysOf = (records: readonly ShownRecord[]) => records.map(({ key }) => key.text)

/** Goes on with the cursor as a page does, until it has `count` records or there are no more. */
async function list(request: Parameters<typeof api.get<'/api/record/list'>>[1], count = Infinity, of = api): Promise<ShownRecord[]> {
  let answer: RecordList = await of.get('/api/record/list', request)
  const records = [...answer.records]
  while (answer.next !== null && records.length < count) {
    answer = await of.get('/api/record/list', { ...request, cursor: answer.next })
    records.push(...answer.records)
  }
  return records.slice(0, count)
}

test('counts and the last records leave out markers and aborted records', async () => {
  await kafka.admin().createTopics([{ name: 'paid', numPartitions: 1 }])
  await using inTransactions = kafka.producer({ transactionalId: 'paying' })
  for (const key of ['a', 'b', 'c']) await inTransactions.transaction(tx => tx.send({ topic: 'paid', key, value: '' }))
  const aborted = inTransactions.transaction(async tx => {
    await tx.send({ topic: 'paid', key: 'd', value: '' })
    throw new Error('declined')
  })
  await expect(aborted).rejects.toThrow('declined')
  const counted = async () => (await api.get('/api/topic/list', { search: 'paid' })).rows[0]?.recordCount
  await expect.poll(async () => (await api.get('/api/topic/describe', { topic: 'paid' })).partitions.rows[0]?.lastStableOffset).toBe(8)
  await expect.poll(counted).toBe(3)
  expect(keysOf(await list({ topic: 'paid', from: '-2' }))).toEqual(['b', 'c'])
})

test('the pages of a list have each record once', async () => {
  const keys = keysOf(await list({ topic: 'orders', limit: 70 }))
  expect(keys[0]).toBe('c-299')
  expect(keys.toSorted()).toEqual(Array.from({ length: 300 }, (_, id) => `c-${id}`).sort())
})

test.each([
  [{ from: 'beginning', partition: [1] }, ['c-1', 'c-4']],
  [{ from: '99', partition: [2] }, ['c-299']],
  [{ from: `@${1e12 + 298}` }, ['c-298', 'c-299']],
  [{ from: '15m' }, []],
  [{ filter: 'value.total > 100 and value.total < 102' }, ['c-101']],
  [{ filter: 'C-42' }, ['c-42']],
  [{ filter: '"total": 101,' }, ['c-101']],
  [{ filter: '63 2d 32 39 39' }, ['c-299']],
])('records are found by %j', async (request, keys) => {
  expect(keysOf(await list({ topic: 'orders', ...request }, 2))).toEqual(keys)
})

test.each([
  [{ topic: 'nowhere' }, 404, 'There is no topic nowhere.'],
  [{ topic: 'orders', partition: [3] }, 404, 'has no partition 3'],
  [{ topic: 'orders', from: 'yesterday' }, 400, "from is 'yesterday'"],
  [{ topic: 'orders', cursor: 'b0.1' }, 400, 'The cursor did not come from'],
  [{ topic: 'orders', filter: 'key >' }, 400, 'The filter needs a value'],
])('a list of %j is refused', async (request, status, reason) => {
  await expect(api.get('/api/record/list', request)).rejects.toMatchObject({ status, message: expect.stringContaining(reason) })
})

test('records of aborted transactions are left out, however many they are', async () => {
  await producer.send({ topic: 'undone', key: 'valid', value: 'x' })
  await using inTransactions = kafka.producer({ transactionalId: 'undo' })
  const batch = Array.from({ length: 2000 }, () => ({ topic: 'undone', value: 'x' }))
  await expect(inTransactions.transaction(tx => tx.sendBatch(batch).then(() => Promise.reject(new Error('undo'))))).rejects.toThrow('undo')
  expect(keysOf(await list({ topic: 'undone' }))).toEqual(['valid'])
  await expect(api.get('/api/record/describe', { topic: 'undone', partition: 0, offset: 5 })).rejects.toMatchObject({ status: 404 })
})

test('a record is cut in a list and whole on its own, with the groups that have read it', async () => {
  await producer.sendBatch([0, 1].map(() => ({ topic: 'long', value: 'é'.repeat(3000), headers: { trace: 'abc' } })))
  await kafka.admin().alterGroupOffsets('reader', [{ topic: 'long', partition: 0, offset: 1 }])
  expect((await list({ topic: 'long' }))[0]!.value).toMatchObject({ text: 'é'.repeat(1000), isCut: true, sizeBytes: 6000 })
  const describe = (offset: number) => api.get('/api/record/describe', { topic: 'long', partition: 0, offset })
  expect((await describe(0)).record).toMatchObject({ sizeBytes: 6008, value: { isCut: false }, headers: [{ name: 'trace' }] })
  await expect.poll(async () => (await describe(0)).groups).toEqual([{ groupId: 'reader', offset: 1, hasRead: true }])
  expect((await describe(1)).groups).toMatchObject([{ hasRead: false }])
})

test('an export has the filter and lacks the hidden fields', async () => {
  const answer = await api.ask(`GET ${urlOf('/api/record/export', { topic: 'orders', filter: 'total >= 299', hide: ['value.card'] })}`)
  expect(answer.headers['content-disposition']).toBe('attachment; filename="orders.jsonl"')
  const value = { total: 299, card: '(hidden)' }
  expect(JSON.parse(await textOf(answer))).toEqual({
    topic: 'orders',
    partition: 2,
    offset: 99,
    timestamp: 1e12 + 299,
    key: 'c-299',
    value,
    headers: [],
  })
})

test('an export can be measured before it is sent', async () => {
  const answer = await api.ask(`GET ${urlOf('/api/record/export', { topic: 'orders', filter: 'total >= 200' })}`)
  expect(await answer.measure!()).toBe(Buffer.byteLength(await textOf(answer)))
})

test('a follower looks at each record once, also if it comes back', async () => {
  await producer.send({ topic: 'live', key: 'before', value: 'wanted' })
  const request = { topic: 'live', filter: 'wanted', cursor: (await api.get('/api/record/list', { topic: 'live' })).follow }
  const seen = { keys: [] as string[], scanned: 0, cursor: '' }
  for (const key of ['first', 'second']) {
    await producer.sendBatch(['other', 'other', 'wanted'].map(value => ({ topic: 'live', key, value })))
    const headers = seen.cursor === '' ? {} : { 'last-event-id': seen.cursor }
    for await (const { data } of await api.events<FollowEvents['records']>(urlOf('/api/record/follow', request), { headers })) {
      Object.assign(seen, { keys: [...seen.keys, ...keysOf(data.records)], scanned: seen.scanned + data.scanned, cursor: data.cursor })
      if (seen.keys.includes(key)) break
    }
  }
  expect(seen).toMatchObject({ keys: ['first', 'second'], scanned: 6 })
})

test('a follower shows the end of a flood, and counts the records that it leaves out', async () => {
  await producer.send({ topic: 'flood', value: 'x' })
  const { follow: cursor } = await api.get('/api/record/list', { topic: 'flood' })
  await producer.sendBatch(Array.from({ length: 5000 }, (_, i) => ({ topic: 'flood', key: String(i + 1), value: 'x' })))
  let accountedFor = 0
  for await (const { data } of await api.events<FollowEvents['records']>(urlOf('/api/record/follow', { topic: 'flood', cursor }))) {
    accountedFor += data.records.length + data.omitted
    if (keysOf(data.records).includes('5000')) break
  }
  expect(accountedFor).toBe(5000)
})

test('a record is written, as a tombstone too, and sent again with the same bytes', async () => {
  await kafka.admin().createTopics([{ name: 'notes' }])
  const record = { topic: 'notes', key: 'a', value: { base64: 'AP8=' }, headers: [{ name: 'h', value: null }] }
  expect(await api.preview('/api/produce', record)).toMatchObject({
    text: 'A record of 4 bytes is written to topic notes.',
    isExecuted: false,
  })
  await api.execute('/api/produce', record)
  await api.execute('/api/produce', { topic: 'notes', key: 'a', value: null })
  await api.execute('/api/record/resend', { topic: 'notes', partition: 0, offset: 0, key: 'b' })
  const written = (await list({ topic: 'notes', from: 'beginning' })).map(({ key, value, headers }) => [
    key.text,
    value.format,
    value.text,
    headers.length,
  ])
  expect(written).toEqual([
    ['a', 'hex', '00 ff', 1],
    ['a', 'null', '', 0],
    ['b', 'hex', '00 ff', 1],
  ])
})

const AVRO = (more = '') => `{"type":"record","name":"shop.Order","fields":[{"name":"total","type":"long"}${more}]}`
const SCHEMAS = [
  { type: 'AVRO', schema: AVRO(), bytes: Buffer.of(0xf0, 0x01), format: 'avro', name: 'shop.Order' },
  {
    type: 'PROTOBUF',
    schema: 'syntax = "proto3"; message A {} message Order { int32 total = 1; }',
    bytes: Buffer.of(2, 2, 8, 120),
    format: 'protobuf',
    name: 'Order',
  },
  { type: 'JSON', schema: '{"title":"An order"}', bytes: Buffer.from('{"total":120}'), format: 'json-schema', name: 'An order' },
] as const
const framed = (id: number, bytes: Buffer) => Buffer.concat([Buffer.of(0, 0, 0, 0, id), bytes])

test.each(SCHEMAS)('a value of $type is shown, filtered and changed as JSON', async ({ type, schema, bytes, format, name }) => {
  const [topic, subject] = [format, `${format}-value`]
  await api.execute('/api/schema/add', { subject, type, schema })
  const { id } = (await api.get('/api/schema/describe', { subject })).versions[0]!
  await producer.send({ topic, value: framed(id, bytes) })
  await api.execute('/api/record/resend', { topic, partition: 0, offset: 0, value: '{"total":7}' })
  const values = (await list({ topic, filter: 'value.total > 5', from: 'beginning' })).map(({ value }) => value)
  expect(values).toMatchObject([
    { format, text: '{"total":120}', schema: { id, name, subject, version: 1 } },
    { format, text: '{"total":7}' },
  ])
  await expect(api.preview('/api/record/resend', { topic, partition: 0, offset: 0, value: '{' })).rejects.toThrow(
    `does not match schema ${id}`,
  )
  await expect
    .poll(async () => (await api.get('/api/schema/list', { search: subject })).rows)
    .toEqual([{ subject, type, latestVersion: 1, topics: [topic] }])
  const written = await api.execute('/api/produce', { topic, key: 'k', value: '{"total":120}', withSchema: true })
  expect(written.text).toContain(`with version 1 of ${subject}`)
  const [newest] = await list({ topic, valueFormat: 'hex' })
  expect([newest!.key.text, newest!.value.text.replaceAll(' ', '')]).toEqual(['k', framed(id, bytes).toString('hex')])
})

test('a field of Protobuf that has no JSON form is shown raw, and the other fields are found', async () => {
  const imports = 'import "google/protobuf/any.proto"; import "google/protobuf/timestamp.proto";'
  const schema = `syntax = "proto3"; ${imports} message E { string id = 1; google.protobuf.Any payload = 2; google.protobuf.Timestamp at = 3; }`
  await api.execute('/api/schema/add', { subject: 'envelopes-value', type: 'PROTOBUF', schema })
  const { id } = (await api.get('/api/schema/describe', { subject: 'envelopes-value' })).versions[0]!
  const bytes = Buffer.from('00' + '0a026531' + '12090a03782f59120208011a070880d095ffbc31', 'hex')
  await producer.send({ topic: 'envelopes', value: framed(id, bytes) })
  const [found] = await list({ topic: 'envelopes', filter: 'value.id = e1' })
  expect(found!.value).toMatchObject({
    format: 'protobuf',
    text: '{"id":"e1","payload":{"type_url":"x/Y","value":"CAE="},"at":{"seconds":"1700000000000","nanos":0}}',
  })
})

test('a schema is checked against its subject before it is added', async () => {
  const add = (schema: string) => ({ subject: 'a/b c', type: 'AVRO', schema }) as const
  const check = (schema: string) => api.json('POST /api/schema/check', { body: add(schema) })
  await expect(api.preview('/api/schema/add', add('{"type":"nothing"}'))).rejects.toMatchObject({ status: 400 })
  await api.execute('/api/schema/add', add(AVRO()))
  expect((await api.preview('/api/schema/add', add(AVRO()))).text).toContain('has this schema already')
  const [fit, unfit] = [AVRO(',{"name":"n","type":"int","default":0}'), AVRO(',{"name":"n","type":"int"}')]
  expect([await check(fit), await check(unfit)]).toMatchObject([
    { isCompatible: true },
    { isCompatible: false, reasons: [expect.any(String)] },
  ])
  await expect(api.execute('/api/schema/add', add(unfit))).rejects.toMatchObject({ status: 409 })
  await api.execute('/api/schema/add', add(fit))
  expect(await api.get('/api/schema/describe', { subject: 'a/b c' })).toMatchObject({
    compatibility: 'BACKWARD',
    versions: [{ version: 1 }, { version: 2 }],
  })
})

test('schemas come from another registry if one is named, and bytes without one say why they are hex', async () => {
  await using other = await startCluster({ nodes: 1, logger })
  const registry = await startSchemaRegistry({ bootstrapServers: other.bootstrapServers, port: 0, logger })
  await using named = openConsole(cluster.bootstrapServers, { registry: httpClient(new URL(registry.url)) })
  await named.execute('/api/schema/add', {
    subject: 'money',
    type: 'AVRO',
    schema: '{"type":"enum","name":"shop.Money","symbols":["EUR"]}',
  })
  const references = [{ name: 'shop.Money', subject: 'money', version: 1 }]
  await named.execute('/api/schema/add', { subject: 'far-value', type: 'AVRO', schema: AVRO(',{"name":"in","type":"Money"}'), references })
  await producer.sendBatch(
    [framed(2, Buffer.of(2, 0)), framed(2, Buffer.of(2)), framed(99, Buffer.of(2))].map(value => ({ topic: 'far', value })),
  )
  expect((await list({ topic: 'far', from: 'beginning' }, 3, named)).map(({ value }) => value)).toMatchObject([
    { format: 'avro', text: '{"total":1,"in":"EUR"}' },
    { format: 'hex', problem: 'It does not match schema 2: it ends in the middle of a value.' },
    { format: 'hex', problem: expect.stringContaining('schema 99, which the registry does not have') },
  ])
  await registry.close()
  await expect(named.get('/api/schema/list', {})).rejects.toMatchObject({
    status: 503,
    message: expect.stringContaining(`registry at ${registry.url}`),
  })
})

test('an export unpacks large compressed records a few at a time', async () => {
  await using packing = kafka.producer({ compression: 'gzip' })
  for (let i = 0; i < 12; i++) await packing.send({ topic: 'packed', partition: 0, value: 'x'.repeat(300_000) })
  const { stream = [] } = await api.ask('GET /api/record/export?topic=packed')
  const lineCounts = []
  for await (const piece of stream) lineCounts.push(String(piece).split('\n').length - 1)
  expect(lineCounts).toEqual([4, 4, 4])
})

test.each(['50%off', '50%25off'])('the password 50%%off reaches a registry if its URL has it as %s', async written => {
  const server = await serveHttp(async ({ headers }) => ({ status: 200, headers: {}, body: String(headers['authorization']) }), {
    host: '127.0.0.1',
    port: 0,
  })
  const ask = async () =>
    httpClient(new URL(`http://me:${written}@127.0.0.1:${server.port}`))({ method: 'GET', url: '/', headers: {}, body: '' })
  expect((await ask().finally(server.close)).body).toBe(`Basic ${btoa('me:50%off')}`)
})

const exportOf = async (request: object) =>
  (await textOf(await api.ask(`GET ${urlOf('/api/record/export', request)}`))).trimEnd().split('\n')

test.each(['auto', 'text', 'hex', 'number'])('an export in the format %s gives `produce --json` the same bytes', async format => {
  const topic = `exact-${format}`
  const withSchemas = []
  for (const { type, schema, bytes } of SCHEMAS) {
    await api.execute('/api/schema/add', { subject: `exact-${type}`, type, schema })
    withSchemas.push(framed((await api.get('/api/schema/describe', { subject: `exact-${type}` })).versions[0]!.id, bytes))
  }
  const texts = [
    '{"a": 7}',
    '{"a":12345678901234567890.10}',
    '[1]\n',
    '{"base64":"aGk="}',
    '(hidden)',
    '{"a":"(hidden)"}',
    '',
    'null',
    '1234',
  ]
  const records = [...withSchemas, ...texts.map(text => Buffer.from(text)), Buffer.of(0xff, 0), null].map(bytes => ({
    key: bytes,
    value: bytes,
    headers: [bytes, null].map(value => ({ key: 'twice', value })),
  }))
  await producer.sendBatch(records.map(record => ({ topic, ...record })))
  expect((await exportOf({ topic, keyFormat: format, valueFormat: format })).map(parseJsonRecord)).toMatchObject(records)
})

test('`produce --json` refuses exported lines that have hidden fields, or were edited beside their bytes', async () => {
  await producer.send({ topic: 'edited', value: '{"card": "4111", "total": 1}', headers: { token: 'abc' } })
  const [line] = await exportOf({ topic: 'edited' })
  expect(JSON.parse(line!).value).toEqual({ card: '4111', total: 1 })
  expect(() => parseJsonRecord(line!.replace('"total":1', '"total":2'))).toThrow('"value" was changed after the export')
  for (const hide of ['value.card', 'header.token']) {
    const [hidden] = await exportOf({ topic: 'edited', hide })
    expect(() => parseJsonRecord(hidden!)).toThrow('was exported with hidden fields')
    expect(() => parseJsonRecord(hidden!.replace('"offset":0,', ''))).not.toThrow()
  }
})

test.each([[['value.card,value["e mail"]']], [['key, card', 'value.e mail']], [['value["e mail"];card']]])(
  'no answer has a field of hide=%j, nor an error that quotes it',
  async hide => {
    const headers = { 'dlq.topic': 'orders', 'dlq.message': 'card 4111-1111 of ann@example.com is declined' }
    await producer.send({ topic: 'private', value: '{"card": "4111-1111", "e mail": "ann@example.com", "total": 120}', headers })
    const place = { topic: 'private', partition: 0, offset: 0 }
    const answers = [
      ...(await exportOf({ topic: 'private', hide })),
      JSON.stringify(await api.get('/api/record/list', { topic: 'private', hide })),
      JSON.stringify(await api.get('/api/record/describe', { ...place, hide })),
      (await api.ask(`GET ${urlOf('/topics/private', { hide })}`)).body,
      (await api.ask(`GET ${urlOf('/topics/private/0/0', { hide })}`)).body,
    ]
    for (const answer of answers) expect(answer).toMatch(/120.*card \(hidden\) of \(hidden\) is declined/)
    expect([...answers, JSON.stringify(await api.preview('/api/record/resend', place))].join()).not.toMatch(/4111-|ann@|base64/)
  },
)

test('a text that has lost a part of the record is not sent again', async () => {
  await producer.send({ topic: 'lossy', key: Buffer.of(0xff), value: '{"card":"4111"}' })
  const place = { topic: 'lossy', partition: 0, offset: 0 }
  await expect(api.preview('/api/record/resend', { ...place, value: '{"card":"(hidden)"}' })).rejects.toThrow('without hidden fields')
  await expect(api.preview('/api/record/resend', { ...place, key: '\ufffdx' })).rejects.toThrow('Edit it as hex')
})

test('the previews of "Send again" and "Send back" say what a record undoes in a compacted topic', async () => {
  const topic = 'customers'
  await kafka.admin().createTopics([{ name: topic, configs: { 'cleanup.policy': 'compact' } }])
  const history = [
    { key: 'alice', value: 'old' },
    { key: 'bob', value: 'old' },
    { key: 'alice', value: 'new' },
    { key: 'bob', value: null },
  ]
  await producer.sendBatch(history.map(record => ({ topic, ...record })))
  const warningAt = async (offset: number) => (await api.preview('/api/record/resend', { topic, partition: 0, offset })).warnings[0]
  expect([await warningAt(0), await warningAt(1), await warningAt(2)]).toEqual([
    'Topic customers is compacted. This record replaces a newer value of its key.',
    'Topic customers is compacted. This record brings back a key that was deleted.',
    expect.stringMatching(/^The record at offset 2 of customers-0 stays/),
  ])
  await producer.send({ topic: 'customers.dlq', ...history[0]!, headers: { 'dlq.topic': topic, 'dlq.partition': '0', 'dlq.offset': '0' } })
  expect(await api.preview('/api/redrive', { topic: 'customers.dlq' })).toMatchObject({
    text: 'No record of customers.dlq will be sent back.',
    warnings: ['Left out: 1 record that would replace a newer value in the compacted topic customers.'],
  })
  expect(await api.preview('/api/redrive', { topic: 'customers.dlq', overwrite: true })).toMatchObject({
    text: '1 record goes back to customers.',
    command: expect.stringContaining('--overwrite'),
  })
})
