// Registries with a real broker, over HTTP.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Kafka, type RunningNode, type RunningSchemaRegistry, startNode, startSchemaRegistry } from '../../../src/index.ts'
import { startCluster } from '../../../src/products/testing/cluster.ts'
import { askAs } from '../../env/http/request.ts'
import { slowTest } from '../../series.ts'
import { ask, register } from './http-client.ts'
import { person } from './memory-registry.ts'

let node: RunningNode
beforeAll(async () => {
  node = await startNode({ memory: true })
})
afterAll(() => node.close())

const start = () => startSchemaRegistry({ bootstrapServers: node.bootstrapServers, port: 0, logger: { log: () => {} } })

test('a registry that starts later has the schemas', async () => {
  const first = await start()
  const id = await register(first, 'orders-value', person('id'))
  await first.close()
  await using second = await start()
  expect(await ask(second, `GET /schemas/ids/${id}`)).toMatchObject({ status: 200, body: { schema: JSON.stringify(person('id')) } })
  expect(await register(second, 'orders-value', person('id'))).toBe(id)
})

test('registries that write at the same time agree on ids and versions', async () => {
  await using a = await start()
  await using b = await start()
  const numbers = Array.from({ length: 12 }, (_, i) => i)
  // Half of the schemas go to both.
  const schema = (i: number, side: number) => person('id', `[field${i % 2 === 0 ? i : `${i}_${side}`}]`)
  const ids = await Promise.all(
    numbers.flatMap(i =>
      [a, b].map(async (registry, side) => [JSON.stringify(schema(i, side)), await register(registry, 'shared', schema(i, side))]),
    ),
  )
  // Each schema has one id, and each id one schema.
  expect(new Set(ids.map(([text]) => text)).size).toBe(18)
  expect(new Set(ids.map(([, id]) => id)).size).toBe(18)
  expect(new Set(ids.map(pair => pair.join())).size).toBe(18)
  const versions = await ask(a, 'GET /subjects/shared/versions')
  expect(versions.body).toEqual(Array.from({ length: 18 }, (_, i) => i + 1))
  await expect.poll(async () => (await ask(b, 'GET /subjects/shared/versions')).body, { timeout: 10_000 }).toEqual(versions.body)
})

test('a registry decides by what another has written just before', async () => {
  await using a = await start()
  await using b = await start()
  for (let i = 0; i < 5; i++) {
    await register(a, `turns-${i}`, person('id'))
    expect((await ask(b, `POST /subjects/turns-${i}/versions`, { schema: JSON.stringify(person('id', 'age')) })).status).toBe(409)
    await ask(b, `PUT /config/turns-${i}`, { compatibility: 'NONE' })
    await register(a, `turns-${i}`, person('id', 'age'))
  }
})

test('a schema is found at another registry at once', async () => {
  await using a = await start()
  await using b = await start()
  for (let i = 0; i < 10; i++) {
    const id = await register(a, `fresh-${i}`, person(`[field${i}]`))
    expect((await ask(b, `GET /schemas/ids/${id}`)).status).toBe(200)
  }
})

test('a write waits for a broker that restarts', async () => {
  await using cluster = await startCluster({ nodes: 1 })
  await using registry = await startSchemaRegistry({ bootstrapServers: cluster.bootstrapServers, port: 0, logger: { log: () => {} } })
  expect(await register(registry, 'orders', person('id'))).toBe(1)
  await cluster.kill(1)
  const registering = register(registry, 'orders', person('id', '[age]'))
  expect((await ask(registry, 'GET /subjects/orders/versions/1')).status).toBe(200)
  await cluster.restart(1)
  expect(await registering).toBe(2)
})

slowTest('the topic is deleted: the registry is empty, and goes on', async () => {
  await using registry = await start()
  await register(registry, 'lost', person('id'))
  await using kafka = new Kafka({ bootstrapServers: node.bootstrapServers })
  await kafka.admin().deleteTopics(['_schemas'])
  expect(await register(registry, 'new', person('other'))).toBeGreaterThan(0)
  await expect.poll(async () => (await ask(registry, 'GET /subjects')).body, { timeout: 20_000 }).toEqual(['new'])
})

test('a topic that would lose schemas is refused', async () => {
  await using other = await startNode({ memory: true })
  await using kafka = new Kafka({ bootstrapServers: other.bootstrapServers })
  await kafka.admin().createTopics([{ name: '_schemas', numPartitions: 1 }])
  await expect(startSchemaRegistry({ bootstrapServers: other.bootstrapServers, port: 0 })).rejects.toThrow('cleanup.policy=delete')
})

test('with ACLs, the rights that docs/develop/schema-registry.md names are enough', async () => {
  await using closed = await startNode({
    memory: true,
    users: { admin: 'geheim', registry: 'secret' },
    config: { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'super.users': 'User:admin' },
  })
  const { bootstrapServers } = closed
  const login = (username: string, password: string) => ({ sasl: { mechanism: 'scram-sha-256' as const, username, password } })
  await using admin = new Kafka({ bootstrapServers, ...login('admin', 'geheim') })
  const principal = 'User:registry'
  const ofTopic = (['READ', 'WRITE', 'CREATE', 'DESCRIBE_CONFIGS'] as const).map(
    operation => ({ principal, operation, resourceType: 'TOPIC', resourceName: '_schemas' }) as const,
  )
  await admin
    .admin()
    .createAcls([...ofTopic, { principal, operation: 'WRITE', resourceType: 'TRANSACTIONAL_ID', resourceName: 'schema-registry' }])
  await using registry = await startSchemaRegistry({ bootstrapServers, port: 0, ...login('registry', 'secret') })
  expect(await register(registry, 'orders', person('id'))).toBe(1)
})

test('the data of a registry can be copied to another cluster', async () => {
  await using source = await start()
  const subject = 'copied'
  await register(source, subject, person('id'))
  await ask(source, `DELETE /subjects/${subject}`)
  const id = await register(source, subject, person('other'))
  await ask(source, `PUT /config/${subject}`, { compatibility: 'FULL' })

  await using other = await startNode({ memory: true })
  await using target = await startSchemaRegistry({ bootstrapServers: other.bootstrapServers, port: 0 })
  await using from = new Kafka({ bootstrapServers: node.bootstrapServers })
  await using to = new Kafka({ bootstrapServers: other.bootstrapServers })
  const consumer = from.consumer({ isolationLevel: 'read_committed' })
  consumer.assign([{ topic: '_schemas', partition: 0, position: 'earliest' }])
  const records = await consumer.poll({ maxWaitMs: 10_000, maxRecords: 10_000 })
  await to.producer().sendBatch(records.map(({ topic, key, value }) => ({ topic, key, value })))

  const all = async (registry: RunningSchemaRegistry) => (await ask(registry, 'GET /schemas?deleted=true')).body
  await expect.poll(() => all(target), { timeout: 10_000 }).toEqual(await all(source))
  expect((await ask(target, `GET /config/${subject}`)).body).toEqual({ compatibilityLevel: 'FULL' })
  expect(await register(target, 'after-the-copy', person('unknown'))).toBeGreaterThan(id)
})

test('it answers HEAD, a proxy on this machine, and the names that its owner allows', async () => {
  await using registry = await startSchemaRegistry({ bootstrapServers: node.bootstrapServers, port: 0, allowedHosts: ['kafka.test'] })
  const status = async (host: string, o = {}) => (await askAs(host, `${registry.url}/subjects`, o)).status
  const forwarded = { headers: { 'x-forwarded-proto': 'https' } }
  expect(await status('localhost', { method: 'HEAD' })).toBe(200)
  expect(await status(`kafka.test:${registry.port}`)).toBe(200)
  expect(await status('registry.example', forwarded)).toBe(200)
  expect(await status(`registry.example:${registry.port}`, forwarded)).toBe(403)
})

test('options are checked', async () => {
  await expect(startSchemaRegistry({ bootstrapServers: 'localhost:1', allowedHosts: ['https://a.example'] })).rejects.toThrow(
    'allowedHosts[0]',
  )
  await expect(startSchemaRegistry({ bootstrapServers: 'localhost:1', port: -1 })).rejects.toThrow('port')
  await expect(startSchemaRegistry({} as never)).rejects.toThrow('bootstrapServers')
})
