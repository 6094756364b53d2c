// The control API of `ottla start --control`, without its HTTP server.
import { Kafka as KafkaJs, logLevel } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { Kafka } from '../../../../src/index/kafka.ts'
import { type Cluster, Snapshot, startCluster } from '../../../../src/products/testing/cluster.ts'
import { ControlApi } from '../../../../src/products/testing/control/control-api.ts'
import { ROUTES } from '../../../../src/products/testing/control/routes.ts'
import { WorkerCluster } from '../../../../src/products/testing/fixtures/worker-cluster.ts'
import { slowTest } from '../../../series.ts'

const logger = { log: () => {} }
let cluster: Cluster
let api: ControlApi

beforeAll(async () => {
  const bed = await WorkerCluster.open({ cluster: { nodes: 3, logger }, connection: ({ bootstrapServers }) => ({ bootstrapServers }) })
  cluster = bed.cluster
  api = new ControlApi(bed, { version: '1', hosts: ['kafka.example'] })
})
afterAll(() => cluster.close())

async function ask(line: string, body?: object, headers: Record<string, string> = {}) {
  const [method, url] = line.split(' ') as [string, string]
  const answer = await api.answer({
    method,
    url,
    headers: { host: 'localhost:9093', ...(body === undefined ? {} : { 'content-type': 'application/json' }), ...headers },
    body: body === undefined ? '' : JSON.stringify(body),
  })
  const isJson = answer.headers['content-type'] === 'application/json'
  return { status: answer.status, headers: answer.headers, json: isJson ? JSON.parse(answer.body) : answer.body }
}

test('a node is killed and comes back, and requests fail as asked', async () => {
  expect((await ask('POST /nodes/3/kill')).json).toMatchObject({ id: 3, state: 'killed' })
  expect(await ask('POST /nodes/3/kill')).toMatchObject({
    status: 409,
    json: { error: expect.stringContaining('Cannot kill node 3, it is killed') },
  })
  expect((await ask('POST /nodes/3/restart')).json).toMatchObject({ id: 3, state: 'running' })

  await using kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers, logger, clientId: 'app' })
  const { json: fault } = await ask('POST /faults', { api: 'Produce', topic: 'orders', error: 'NOT_ENOUGH_REPLICAS', times: 2 })
  expect(fault).toMatchObject({ id: '1', api: 'Produce', applied: 0 })
  await kafka.producer().send({ topic: 'orders', value: 'apples' })
  expect((await ask('GET /faults')).json).toEqual([{ ...fault, applied: 2 }])
  const { json: requests } = await ask('GET /requests?api=Produce&clientId=app&topic=orders')
  expect(requests.map(({ error }: { error?: string }) => error)).toEqual(['NOT_ENOUGH_REPLICAS', 'NOT_ENOUGH_REPLICAS', undefined])
  expect((await ask('DELETE /faults/1')).json).toMatchObject({ applied: 2 })
  expect((await ask('GET /status')).json).toMatchObject({
    clusterId: cluster.clusterId,
    bootstrapServers: cluster.bootstrapServers,
    faults: [],
  })
  expect(await ask('POST /check')).toMatchObject({ status: 200 })
})

test('reset leaves an empty cluster whose nodes all run, and whose clients go on', async () => {
  await using kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers, logger, retryBackoffMaxMs: 50 })
  const producer = kafka.producer()
  await producer.send({ topic: 'invoices', value: '1' })
  const member = kafka.consumer({ groupId: 'billing', sessionTimeoutMs: 30_000 })
  member.subscribe(['invoices'])
  await cluster.waitFor('the group has a member', async () => {
    await member.poll({ maxWaitMs: 50 })
    return member.assignment.length > 0
  })
  await ask('POST /nodes/2/kill')
  await ask('POST /nodes/3/pause')
  await ask('POST /faults', { api: 'Metadata', error: 'LEADER_NOT_AVAILABLE' })
  const { status, json } = await ask('POST /reset')
  expect({ status, ...json }).toMatchObject({ status: 200, faults: [], nodes: [1, 2, 3].map(id => ({ id, state: 'running' })) })
  for (const name of ['Produce', 'DeleteTopics']) expect((await ask(`GET /requests?api=${name}`)).json).toEqual([])
  expect(await kafka.admin().listTopics()).toEqual([])
  expect(await kafka.admin().listGroups()).toEqual([])
})

test('nodes that were all down are restarted one after the other', async () => {
  for (const id of [1, 2, 3]) await ask(`POST /nodes/${id}/kill`)
  const states = []
  for (const id of [1, 2, 3]) states.push((await ask(`POST /nodes/${id}/restart`)).json.state)
  expect(states).toEqual(['starting', 'running', 'running'])
  expect((await ask('POST /reset')).json.nodes).toMatchObject([1, 2, 3].map(() => ({ state: 'running' })))
})

test('after reset, kafkajs subscribes again to a topic that nobody creates', async () => {
  for (const _round of [1, 2]) {
    const consumer = new KafkaJs({ brokers: cluster.bootstrapServers.split(','), logLevel: logLevel.NOTHING }).consumer({
      groupId: 'billing',
    })
    await consumer.connect()
    await consumer.subscribe({ topics: ['retry'] }).finally(() => consumer.disconnect())
    expect((await ask('POST /reset')).status).toBe(200)
  }
})

test('the snapshot of a cluster is a file that another one begins with', async () => {
  await using kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers, logger })
  await kafka.producer().send({ topic: 'seeded', value: '1' })
  const { headers, json: text } = await ask('GET /snapshot')
  expect(headers['content-type']).toMatch(/^text\/plain/)
  await using copy = await startCluster({ from: Snapshot.fromText(Buffer.from(text)), logger })
  expect(copy.leaderOf('seeded')).toBeGreaterThan(0)
})

slowTest('the description has each route, and each route of the description answers', async () => {
  const { json } = await ask('GET /openapi.json')
  const described = Object.entries<object>(json.paths).flatMap(([path, methods]) =>
    Object.keys(methods).map(method => `${method.toUpperCase()} ${path}`),
  )
  expect(described).toEqual(expect.arrayContaining(ROUTES.map(({ method, path }) => `${method} ${path}`)))
  for (const line of described) {
    // Node 99 and fault 99 do not exist: the route answers so, and changes nothing.
    const { status, json: answer } = await ask(line.replace('{id}', '99'))
    expect([200, 400, 404], line).toContain(status)
    if (status === 404) expect(answer.error).toMatch(/^There is no (node|fault|scope) 99/)
  }
  const ids = Object.values<Record<string, { operationId: string }>>(json.paths).flatMap(methods =>
    Object.values(methods).map(({ operationId }) => operationId),
  )
  expect(new Set(ids).size).toBe(ids.length)
})

test.each(['/status', '/openapi.json'])('HEAD %s is answered as GET is', async path => {
  expect((await ask(`HEAD ${path}`)).status).toBe(200)
})

describe('a mistake is answered with what is right', () => {
  test.each<[string, object | undefined, number, string]>([
    ['GET /stats', undefined, 404, 'There is no /stats: GET /openapi.json describes the API.'],
    ['GET /heal', undefined, 405, '/heal takes POST, not GET.'],
    ['POST /nodes/7/kill', undefined, 404, 'There is no node 7: the nodes are 1, 2, 3.'],
    ['POST /faults', { api: 'Produce', eror: 'X' }, 400, 'There is no field eror. Did you mean error?'],
    ['POST /faults', { error: 'X' }, 400, "The body needs the field api: Name of Kafka's API"],
    ['POST /faults', { api: 'Prodce', close: true }, 400, 'There is no API Prodce. Did you mean Produce?'],
    ['POST /faults', { api: 'Produce', times: 0, close: true }, 400, 'fault.times must be a whole number of 1 or more, not 0'],
    ['POST /partition', { from: [1], to: [1] }, 409, '1 is on both sides of the partition'],
    ['GET /requests?topics=a', undefined, 400, 'There is no parameter topics. Did you mean topic?'],
  ])('%s %j', async (line, body, status, message) => {
    const answer = await ask(line, body)
    expect(answer.status).toBe(status)
    expect(answer.json.error).toContain(message)
  })
})

describe('only programs may use it', () => {
  const kill = 'POST /nodes/1/kill'
  test.each<[string, Record<string, string>]>([
    ['a page of another origin', { origin: 'https://shop.example' }],
    ['a page of another port', { origin: 'http://localhost:3000' }],
    ['a page without an origin', { origin: 'null' }],
    ['an image or a script in a page', { 'sec-fetch-site': 'cross-site' }],
    ['a page whose name points here', { host: 'shop.example:9093' }],
    ['a page whose name points here, and that has its own origin', { host: 'shop.example:9093', origin: 'http://shop.example:9093' }],
    ['a client without a host', { host: '' }],
  ])('not %s', async (_, headers) => {
    expect((await ask(kill, undefined, headers)).status).toBe(403)
    expect(cluster.nodes[0]!.state).toBe('running')
  })

  test('not a form, which cannot send JSON', async () => {
    const answer = await ask('POST /faults', { api: 'Produce', close: true }, { 'content-type': 'text/plain' })
    expect(answer).toMatchObject({ status: 415, json: { error: expect.stringContaining('application/json') } })
  })

  test.each(['127.0.0.1:9093', '[::1]:9093', 'kafka:9093', 'localhost', 'host.docker.internal:9093', 'kafka.example:9093'])(
    'but one that calls %s',
    async host => {
      const { status, headers } = await ask('GET /status', undefined, { host })
      expect(status).toBe(200)
      expect(Object.keys(headers).some(name => name.startsWith('access-control'))).toBe(false)
    },
  )
})
