// A broker that was just fenced stays in the metadata of the clients that may be librdkafka.
import { expect, test } from 'vitest'
import { requestDirectly } from '../../../src/broker/direct-requests.ts'
import { sleep } from '../../../src/env/env.ts'
import { Metadata } from '../../../src/protocol/api/03-metadata.ts'
import { ApiVersions } from '../../../src/protocol/api/18-api-versions.ts'
import { DescribeCluster } from '../../../src/protocol/api/60-describe-cluster.ts'
import { RawClient } from '../test-node.ts'
import { CLIENT_PORT, hostOf, type TestCluster, withCluster } from './test-cluster.ts'

async function connect({ clientEnv }: TestCluster, software?: string): Promise<RawClient> {
  const client = await RawClient.connect(clientEnv, CLIENT_PORT, hostOf(1))
  if (software !== undefined) await client.ask(ApiVersions, 3, { clientSoftwareName: software, clientSoftwareVersion: '0.1.0' })
  return client
}

const metadataOf = (client: RawClient) => client.ask(Metadata, 9, { topics: null })
const listed = async (client: RawClient) => (await metadataOf(client)).brokers.map(({ nodeId }) => nodeId).sort()

/** Broker 3 leads a partition, and is fenced after `trouble`. */
function afterFencing(trouble: (cluster: TestCluster) => unknown, body: (cluster: TestCluster) => Promise<void>): Promise<void> {
  return withCluster(async cluster => {
    await cluster.kafka.admin().createTopics([{ name: 'orders', numPartitions: 3, replicationFactor: 3 }])
    await trouble(cluster)
    await cluster.until('broker 3 is fenced', () => cluster.node(1).image.brokers.get(3)?.fenced)
    await body(cluster)
  })
}

test.each([
  ['silent', true],
  ['dead', false],
])('a %s broker is listed for 10 s after it was fenced, and leads nothing', (_, silent) =>
  afterFencing(
    cluster => cluster.kill(3, { silent }),
    async cluster => {
      const clients = [await connect(cluster, 'librdkafka'), await connect(cluster, 'confluent-kafka-python')]
      const { brokers, controllerId, topics } = await metadataOf(clients[0]!)
      expect(brokers.at(-1)).toMatchObject({ nodeId: 3, host: hostOf(3), port: CLIENT_PORT })
      expect(controllerId).toBe(1)
      for (const { leaderId, isrNodes, offlineReplicas } of topics[0]!.partitions) {
        expect([1, 2]).toContain(leaderId)
        expect({ isInSync: isrNodes.includes(3), offlineReplicas }).toEqual({ isInSync: false, offlineReplicas: [3] })
      }
      await sleep(cluster.clientEnv.clock, 9500)
      for (const client of clients) expect(await listed(client)).toEqual([1, 2, 3])
      await sleep(cluster.clientEnv.clock, 1000)
      for (const client of clients) expect(await listed(client)).toEqual([1, 2])
    },
  ),
)

test('our own client, also of earlier releases, a client without a name such as kafkajs, and DescribeCluster get live brokers only', () =>
  afterFencing(
    cluster => cluster.kill(3),
    async cluster => {
      expect(await listed(await connect(cluster, 'ottla'))).toEqual([1, 2])
      expect(await listed(await connect(cluster))).toEqual([1, 2])
      expect((await cluster.kafka.admin().describeCluster()).brokers.map(({ nodeId }) => nodeId).sort()).toEqual([1, 2])
      const { brokers } = await (await connect(cluster, 'librdkafka')).ask(DescribeCluster, 1, {
        includeClusterAuthorizedOperations: false,
        endpointType: 1,
      })
      expect(brokers.map(({ brokerId }) => brokerId).sort()).toEqual([1, 2])
    },
  ))

test('a broker that has stopped in order is listed only for requests that name topics', () =>
  afterFencing(
    cluster => cluster.stop(3),
    async cluster => {
      const client = await connect(cluster, 'librdkafka')
      const count = async (topics: { name: string }[] | null) => (await client.ask(Metadata, 9, { topics })).brokers.length
      expect([await count(null), await count([]), await count([{ name: 'orders' }])]).toEqual([2, 2, 3])
    },
  ))

test('a broker that is back in time is listed once', () =>
  afterFencing(
    cluster => cluster.kill(3),
    async cluster => {
      await cluster.start(3)
      await cluster.until('broker 3 serves', () => cluster.node(1).image.brokers.get(3)?.fenced === false)
      expect(await listed(await connect(cluster, 'librdkafka'))).toEqual([1, 2, 3])
    },
  ))

test('the last broker to stop lists itself, because librdkafka may never connect again after an empty list', () =>
  withCluster(
    async cluster => {
      const { listeners: _, ...controller } = cluster.propertiesOf(2)
      await Promise.all([cluster.startWith(2, { ...controller, 'process.roles': 'controller' }), cluster.start(1)])
      const { broker } = cluster.node(1)
      await cluster.stop(1)
      // A client meets this state only in the moment before its connection is closed, so the test asks the handler.
      expect(broker.image.brokers.get(1)!.fenced).toBe(true)
      const no = { allowAutoTopicCreation: false, includeClusterAuthorizedOperations: false, includeTopicAuthorizedOperations: false }
      expect((await requestDirectly(broker, Metadata, { topics: [], ...no })).brokers.map(({ nodeId }) => nodeId)).toEqual([1])
    },
    { voters: [2], brokers: [1], starts: false, properties: { timing: 'kafka' } },
  ))
