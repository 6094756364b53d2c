import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { afterEach, expect, test, vi } from 'vitest'
import { ownCertificates } from '../../../src/env/real/tls/own-certificates.ts'
import { Kafka } from '../../../src/index/kafka.ts'
import { KafkaContainer, type StartedKafkaContainer, startCluster } from '../../../src/index/testing.ts'
import { containerPlan } from '../../../src/products/testing/container/plan.ts'

const addressOf = (container: StartedKafkaContainer) => `${container.getHost()}:${container.getMappedPort('9093/tcp')}`
const planOf = (variables: Record<string, string>) => containerPlan({ variables, port: 9093, hostPort: 0, nodes: 1 })

afterEach(() => void vi.unstubAllEnvs())

test.each<[Record<string, string>, string]>([
  [{}, 'PLAINTEXT'],
  [{ KAFKA_LISTENERS: 'BROKER://0.0.0.0:9092,OUTSIDE://0.0.0.0:9093', KAFKA_ADVERTISED_LISTENERS: 'OUTSIDE://kafka:1' }, 'OUTSIDE'],
  [{ KAFKA_LISTENERS: 'CONTROLLER://:9093, CLIENT://:9092', KAFKA_CONTROLLER_QUORUM_VOTERS: '1@kafka:9093' }, 'CLIENT'],
  [{ KAFKA_CFG_LISTENERS: 'PLAINTEXT://:9093', KAFKA_ADVERTISED_HOST_NAME: 'kafka', KAFKA_ZOOKEEPER_CONNECT: 'zk:2181' }, 'PLAINTEXT'],
])('with %j the only listener is %s, on the loopback', (variables, name) => {
  const { cluster, remarks } = planOf(variables)
  expect(cluster.nodeConfig).toEqual({ 1: { listeners: `${name}://127.0.0.1:0` } })
  expect(Object.keys(cluster.config!).filter(key => /listeners|voters/.test(key))).toEqual([])
  expect(remarks).toEqual([])
})

test.each(['KAFKA_SSL_KEYSTORE_LOCATION', 'KAFKA_SSL_KEYSTORE_FILENAME', 'KAFKA_NUM_PARTITIONS_FILE'])('%s is refused by name', name =>
  expect(() => planOf({ KAFKA_NODE_ID: '1', [name]: 'secret' })).toThrow(`${name} names a file, which needs a real container`),
)

test('a mistyped variable gets a remark', () =>
  expect(planOf({ KAFKA_NUM_PARTITION: '3' }).remarks).toEqual([expect.stringContaining('did you mean num.partitions?')]))

test('three nodes outlive a leader and a restart, and Docker is never asked', async () => {
  let calls = 0
  await using docker = createServer(socket => socket.destroy(void calls++)).listen(0, '127.0.0.1')
  await once(docker, 'listening')
  vi.stubEnv('DOCKER_HOST', `tcp://127.0.0.1:${(docker.address() as AddressInfo).port}`)
  const variables = { KAFKA_CREATE_TOPICS: 'orders:1:3', CLUSTER_ID: 'MkU3OEVBNTcwNTJENDM2Qg', KAFKA_BROKER_ID: '5' }
  await using container = await new KafkaContainer().withNodes(3).withReuse().withEnvironment(variables).start()
  await using kafka = new Kafka({ bootstrapServers: addressOf(container) })
  const producer = kafka.producer()
  await producer.send({ topic: 'orders', value: 'a' })
  await container.cluster.kill(container.cluster.leaderOf('orders')!)
  await producer.send({ topic: 'orders', value: 'b' })
  await container.restart()
  expect(await producer.send({ topic: 'orders', value: 'c' })).toMatchObject({ offset: 2 })
  expect(container.cluster).toMatchObject({ clusterId: variables.CLUSTER_ID, nodes: [{ id: 5 }, { id: 6 }, { id: 7 }] })
  expect(calls).toBe(0)
})

test('calls that need a real container are refused by name', async () => {
  expect(() => new KafkaContainer().withNetwork({})).toThrow(/^withNetwork needs a real container.*Ottla's image/)
  await using container = await new KafkaContainer().start()
  expect(() => container.exec(['ls'])).toThrow('exec needs a real container')
  expect(() => container.getMappedPort(2181)).toThrow('getMappedPort(2181) needs a real container')
})

test('OTTLA_TEST_KAFKA takes the place of the container, and outlives it', async () => {
  await using real = await startCluster({ nodes: 1 })
  vi.stubEnv('OTTLA_TEST_KAFKA', real.bootstrapServers)
  const container = await new KafkaContainer().withEnvironment({ KAFKA_CREATE_TOPICS: 'orders' }).start()
  expect(addressOf(container)).toBe(real.bootstrapServers)
  expect(() => container.cluster).toThrow('OTTLA_TEST_KAFKA names an external Kafka')
  await container.stop()
  expect(real.leaderOf('orders')).toBe(1)
})

const JAAS_FILE = { KAFKA_OPTS: '-Xmx1g -Djava.security.auth.login.config=/etc/jaas.conf' }
const SASL = { KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'PLAINTEXT:SASL_PLAINTEXT' }
const ALICE = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="a";'

test.each([SASL, { ...SASL, KAFKA_LISTENER_NAME_BROKER_PLAIN_SASL_JAAS_CONFIG: ALICE }])(
  'a JAAS file with the only users is refused (%#)',
  variables => expect(() => planOf({ ...JAAS_FILE, ...variables })).toThrow('KAFKA_OPTS names a JAAS file'),
)

test.each([{}, { ...SASL, KAFKA_SASL_JAAS_CONFIG: ALICE }, { ...SASL, KAFKA_LISTENER_NAME_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG: ALICE }])(
  'a JAAS file that logins do not need gets a remark (%#)',
  variables => expect(planOf({ ...JAAS_FILE, ...variables }).remarks).toEqual([expect.stringContaining('KAFKA_OPTS has no effect')]),
)

test('a hook turns TLS on with PEM in one line, and the brokers are at localhost, also after a restart', async () => {
  const { ca, node } = ownCertificates({ directory: undefined, names: [], secret: undefined })
  class WithTls extends KafkaContainer {
    protected override async beforeContainerCreated(): Promise<void> {
      await super.beforeContainerCreated()
      this.withEnvironment({
        KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'PLAINTEXT:SSL',
        KAFKA_SSL_KEYSTORE_TYPE: 'PEM',
        KAFKA_SSL_KEYSTORE_KEY: node.key.replaceAll('\n', '\\n'),
        KAFKA_SSL_KEYSTORE_CERTIFICATE_CHAIN: node.cert.replaceAll('\n', '\\n'),
      })
    }
  }
  await using container = await new WithTls().withNodes(2).start()
  await container.restart()
  expect(container.cluster.bootstrapServers).toMatch(/^localhost:\d+,localhost:\d+$/)
  await using kafka = new Kafka({ bootstrapServers: addressOf(container), tls: { ca } })
  expect(await kafka.producer().send({ topic: 'orders', value: 'a' })).toMatchObject({ offset: 0 })
})
