import { expect, test } from 'vitest'
import { adminListener, internalListener, parseConfig } from '../../src/config/config.ts'
import { realNetworkEnv } from '../../src/env/real/network-env.ts'
import { certify, makeAuthority } from '../../src/env/real/tls/authority.ts'
import { startNode } from '../../src/index.ts'
import { Metadata } from '../../src/protocol/api/03-metadata.ts'
import { SaslHandshake } from '../../src/protocol/api/17-sasl-handshake.ts'
import { ApiVersions } from '../../src/protocol/api/18-api-versions.ts'
import { SaslAuthenticate } from '../../src/protocol/api/36-sasl-authenticate.ts'
import { IncrementalAlterConfigs } from '../../src/protocol/api/44-incremental-alter-configs.ts'
import { DescribeQuorum } from '../../src/protocol/api/55-describe-quorum.ts'
import { DescribeCluster } from '../../src/protocol/api/60-describe-cluster.ts'
import { errorName } from '../../src/protocol/errors.ts'
import { freePort } from '../free-ports.ts'
import { hostOf, withCluster } from './cluster/test-cluster.ts'
import { RawClient, withNode } from './test-node.ts'

const PORT = 9094
const ADMIN = {
  'controller.listener.names': 'ADMIN',
  'controller.admin.listener.name': 'ADMIN',
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,ADMIN:PLAINTEXT',
}
const COMBINED = { ...ADMIN, listeners: `PLAINTEXT://broker:9092,ADMIN://broker:${PORT}` }
const CONTROLLERS = { includeClusterAuthorizedOperations: false, endpointType: 2 }

test('controllers without any broker describe the quorum, take settings, and list those of them that a tool can reach', () =>
  withCluster(
    async cluster => {
      const start = (id: number) =>
        cluster.start(id, { ...ADMIN, 'process.roles': 'controller', listeners: `ADMIN://${hostOf(id)}:${PORT}` })
      await Promise.all(cluster.voters.map(start))
      const client = await RawClient.connect(cluster.clientEnv, PORT, hostOf(1))
      const endpoints = async () => (await client.ask(DescribeCluster, 1, CONTROLLERS)).brokers.map(({ host, port }) => `${host}:${port}`)
      expect(await endpoints()).toEqual(['node-1:9094', 'node-2:9094', 'node-3:9094'])
      const { topics } = await client.ask(DescribeQuorum, 1, {
        topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
      })
      expect(topics[0]!.partitions[0]!.leaderId).toBe(cluster.controllerId)
      const configs = [{ name: 'max.connections', configOperation: 0, value: '50' }]
      const resources = ['2', '9'].map(resourceName => ({ resourceType: 4, resourceName, configs }))
      const { responses } = await client.ask(IncrementalAlterConfigs, 1, { resources, validateOnly: false })
      expect(responses.map(({ errorCode }) => errorName(errorCode))).toEqual(['NONE', 'BROKER_ID_NOT_REGISTERED'])
      cluster.kill(3)
      expect(await endpoints()).toEqual(['node-1:9094', 'node-2:9094'])
      await cluster.start(3, { 'process.roles': 'controller', 'controller.listener.names': 'PLAINTEXT' })
      expect(await endpoints()).toEqual(['node-1:9094', 'node-2:9094'])
    },
    { starts: false },
  ))

test('an admin listener does not serve the requests for brokers', () =>
  withNode(async ({ world }) => {
    const client = await RawClient.connect(world.env('client'), PORT)
    expect((await client.ask(ApiVersions, 0, {})).apiKeys.map(({ apiKey }) => apiKey)).not.toContain(Metadata.key)
    expect(errorName((await client.ask(DescribeCluster, 1, { ...CONTROLLERS, endpointType: 1 })).errorCode)).toBe(
      'MISMATCHED_ENDPOINT_TYPE',
    )
    await expect(client.ask(Metadata, 12, { topics: [] })).rejects.toThrow()
  }, COMBINED))

test.each([
  ['root', 'NONE'],
  ['guest', 'CLUSTER_AUTHORIZATION_FAILED'],
])('an admin listener with SASL needs a login, after which %s gets %s', (user, expected) =>
  withNode(
    async ({ world }) => {
      const connect = () => RawClient.connect(world.env('client'), PORT)
      await expect((await connect()).ask(DescribeCluster, 1, CONTROLLERS)).rejects.toThrow()
      const client = await connect()
      await client.ask(SaslHandshake, 1, { mechanism: 'PLAIN' })
      await client.ask(SaslAuthenticate, 2, { authBytes: Buffer.from(`\0${user}\0secret`) })
      expect(errorName((await client.ask(DescribeCluster, 1, CONTROLLERS)).errorCode)).toBe(expected)
    },
    {
      ...COMBINED,
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,ADMIN:SASL_PLAINTEXT',
      users: JSON.stringify({ root: 'secret', guest: 'secret' }),
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:root',
    },
  ),
)

test('an admin listener with TLS knows its clients by their certificates', async () => {
  const validity = { now: Date.now(), days: 1 }
  const authority = makeAuthority({ name: 'test', ...validity })
  const keysOf = (name: string) => certify(authority, { name, names: ['127.0.0.1'], ...validity })
  const [own, port] = [keysOf('node'), await freePort()]
  const config = {
    ...ADMIN,
    listeners: `PLAINTEXT://127.0.0.1:0,ADMIN://127.0.0.1:${port}`,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,ADMIN:SSL',
    'ssl.keystore.key': own.key,
    'ssl.keystore.certificate.chain': own.cert,
    'ssl.truststore.certificates': authority.cert,
    'ssl.client.auth': 'required',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:CN=root',
  }
  await using _node = await startNode({ memory: true, config })
  const askWith = async (keys?: object) => {
    const client = await RawClient.connect(realNetworkEnv(), port, '127.0.0.1', keys && { ca: authority.cert, ...keys })
    return errorName((await client.ask(DescribeCluster, 1, CONTROLLERS)).errorCode)
  }
  expect(await askWith(keysOf('root'))).toBe('NONE')
  expect(await askWith(keysOf('guest'))).toBe('CLUSTER_AUTHORIZATION_FAILED')
  await expect(askWith({})).rejects.toThrow()
  await expect(askWith()).rejects.toThrow()
})

test('an admin listener must be asked for, with its protocol, and is never the internal listener', () => {
  const { 'controller.admin.listener.name': _, ...without } = COMBINED
  expect(adminListener(parseConfig(without))).toBeUndefined()
  expect(internalListener(parseConfig(COMBINED)).port).toBe(10_092)
  expect(() => adminListener(parseConfig({ ...COMBINED, 'controller.listener.names': '' }))).toThrow('add that listener')
  expect(() => adminListener(parseConfig({ ...COMBINED, 'listener.security.protocol.map': 'SSL:SSL' }))).toThrow('no protocol for')
})
