// The same calls, made with kafkajs and with our admin client, have the same results and the same errors.
import { expect, test, vi } from 'vitest'
import { Kafka as Client } from '../../../src/index/kafka.ts'
import { startNode } from '../../../src/index/start-node.ts'
import {
  type AclEntry,
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  type Admin,
  ConfigResourceTypes,
  ResourcePatternTypes,
} from '../../../src/products/kafkajs/index.ts'
import { startCluster } from '../../../src/products/testing/cluster.ts'
import { testSeries } from '../../series.ts'
import { comparable, LIBRARIES, type Library, openBroker } from './stage.ts'

type Call = (admin: Admin, client: Client) => Promise<unknown>

const ANY_ACL = { resourceType: 1, resourcePatternType: 1, operation: 1, permissionType: 1 }
const ACL: AclEntry = {
  resourceType: AclResourceTypes.TOPIC,
  resourceName: 'a',
  resourcePatternType: ResourcePatternTypes.LITERAL,
  principal: 'User:alice',
  host: '*',
  operation: AclOperationTypes.READ,
  permissionType: AclPermissionTypes.ALLOW,
}

const SCENARIOS: Record<string, readonly Call[]> = {
  'topics are created, described and deleted': [
    admin => admin.createTopics({ topics: [{ topic: 'a', numPartitions: 3 }, { topic: 'b' }] }),
    admin => admin.createTopics({ topics: [{ topic: 'a' }, { topic: 'b' }] }),
    admin => admin.createTopics({ topics: [{ topic: 'a' }, { topic: 'not valid' }] }),
    admin => admin.createTopics({ topics: [{ topic: 'c' }, { topic: 'c' }] }),
    admin => admin.createTopics({ topics: [{ topic: 'c', configEntries: [{ name: 'no.such', value: '1' }] }] }),
    admin => admin.fetchTopicMetadata({ topics: ['b'] }),
    admin => admin.fetchTopicMetadata({ topics: ['missing'] }),
    admin => admin.createPartitions({ topicPartitions: [{ topic: 'b', count: 1 }] }),
    admin => admin.createPartitions({ topicPartitions: [] }),
    admin => admin.deleteTopics({ topics: ['a'] }),
    admin => admin.deleteTopics({ topics: ['missing'] }),
    admin => admin.listTopics(),
    admin => admin.describeCluster(),
  ],
  'offsets are looked up': [
    admin => admin.createTopics({ topics: [{ topic: 'a', numPartitions: 2 }] }),
    (_, client) => client.producer().sendBatch([1000, 2000, 3000].map(timestamp => ({ topic: 'a', partition: 0, value: 'x', timestamp }))),
    admin => admin.fetchTopicOffsets('a'),
    admin => admin.fetchTopicOffsets('missing'),
    admin => admin.fetchTopicOffsetsByTimestamp('a', 1500),
    admin => admin.fetchTopicOffsetsByTimestamp('a', 9000),
    admin => admin.fetchTopicOffsetsByTimestamp('a'),
    admin => admin.fetchOffsets({ groupId: 'g', topics: ['a'] }),
    admin => admin.fetchOffsets({ groupId: '' }),
    admin => admin.setOffsets({ groupId: 'g', topic: 'a', partitions: [] }),
  ],
  'records are deleted': [
    admin => admin.createTopics({ topics: [{ topic: 'a', numPartitions: 2 }] }),
    (_, client) => client.producer().sendBatch([1000, 2000, 3000].map(timestamp => ({ topic: 'a', partition: 0, value: 'x', timestamp }))),
    admin => admin.fetchTopicOffsets('a'),
    admin => admin.deleteTopicRecords({ topic: 'a', partitions: [{ partition: 0, offset: '2' }] }),
    admin => admin.fetchTopicOffsets('a'),
    admin => admin.deleteTopicRecords({ topic: 'a', partitions: [{ partition: 0, offset: '9' }] }),
    admin => admin.deleteTopicRecords({ topic: 'a', partitions: [{ partition: 7, offset: '1' }] }),
    admin => admin.deleteTopicRecords({ topic: 'a', partitions: [{ partition: 0, offset: '-1' }] }),
    admin => admin.fetchTopicOffsets('a'),
  ],
  'configurations are read and changed': [
    admin => admin.createTopics({ topics: [{ topic: 'a', configEntries: [{ name: 'retention.ms', value: '5000' }] }] }),
    admin => admin.describeConfigs({ includeSynonyms: false, resources: [{ type: ConfigResourceTypes.TOPIC, name: 'a' }] }),
    admin =>
      admin.describeConfigs({
        includeSynonyms: true,
        resources: [
          { type: ConfigResourceTypes.TOPIC, name: 'a', configNames: ['retention.ms', 'cleanup.policy'] },
          { type: ConfigResourceTypes.BROKER, name: '1', configNames: ['log.retention.ms'] },
        ],
      }),
    admin =>
      admin.alterConfigs({
        validateOnly: false,
        resources: [{ type: ConfigResourceTypes.TOPIC, name: 'a', configEntries: [{ name: 'cleanup.policy', value: 'compact' }] }],
      }),
    admin =>
      admin.describeConfigs({
        includeSynonyms: false,
        resources: [{ type: ConfigResourceTypes.TOPIC, name: 'a', configNames: ['retention.ms', 'cleanup.policy'] }],
      }),
    admin =>
      admin.alterConfigs({
        validateOnly: true,
        resources: [{ type: ConfigResourceTypes.TOPIC, name: 'a', configEntries: [{ name: 'cleanup.policy', value: 'nonsense' }] }],
      }),
    admin => admin.describeConfigs({ includeSynonyms: false, resources: [{ type: ConfigResourceTypes.TOPIC, name: 'missing' }] }),
    admin => admin.describeConfigs({ includeSynonyms: false, resources: [{ type: 77 as ConfigResourceTypes, name: 'a' }] }),
    admin => admin.describeConfigs({ includeSynonyms: false, resources: [{ type: ConfigResourceTypes.BROKER, name: '9' }] }),
  ],
  'groups are listed, described and deleted': [
    admin => admin.createTopics({ topics: [{ topic: 'a' }] }),
    async (_, client) => {
      const consumer = client.consumer({ groupId: 'busy' })
      consumer.subscribe(['a'])
      while (consumer.assignment.length === 0) await consumer.poll({ maxWaitMs: 100 })
    },
    (_, client) => client.admin().alterGroupOffsets('idle', [{ topic: 'a', partition: 0, offset: 0 }]),
    admin => admin.listGroups(),
    admin => admin.describeGroups(['busy', 'idle', 'missing']),
    admin => admin.setOffsets({ groupId: 'busy', topic: 'a', partitions: [{ partition: 0, offset: '0' }] }),
    admin => admin.deleteGroups(['busy', 'missing']),
    admin => admin.deleteGroups(['idle']),
    admin => admin.deleteGroups([1] as unknown as string[]),
  ],
  'ACLs are created, found and deleted': [
    admin => admin.createAcls({ acl: [ACL, { ...ACL, principal: 'User:bob', resourcePatternType: ResourcePatternTypes.PREFIXED }] }),
    admin => admin.describeAcls(ANY_ACL),
    admin => admin.describeAcls({ ...ANY_ACL, principal: 'User:alice' }),
    admin => admin.deleteAcls({ filters: [{ ...ANY_ACL, principal: 'User:bob' }] }),
    admin => admin.describeAcls(ANY_ACL),
    admin => admin.createAcls({ acl: [{ ...ACL, operation: 99 as AclOperationTypes }] }),
    admin => admin.createAcls({ acl: [{ ...ACL, resourcePatternType: ResourcePatternTypes.ANY }] }),
    admin => admin.deleteAcls({ filters: [] }),
  ],
  'partitions are moved': [
    admin => admin.createTopics({ topics: [{ topic: 'a' }] }),
    admin => admin.alterPartitionReassignments({ topics: [{ topic: 'a', partitionAssignment: [{ partition: 0, replicas: [1] }] }] }),
    admin => admin.alterPartitionReassignments({ topics: [{ topic: 'a', partitionAssignment: [{ partition: 0, replicas: [9] }] }] }),
    admin => admin.alterPartitionReassignments({ topics: [{ topic: 'a', partitionAssignment: [{ partition: 0, replicas: [-1] }] }] }),
    admin => admin.listPartitionReassignments({}),
  ],
}

async function resultsOf({ Kafka, logLevel }: Library, calls: readonly Call[]): Promise<unknown[]> {
  await using broker = await openBroker()
  const { bootstrapServers } = broker
  await using client = new Client({ bootstrapServers })
  const retry = { initialRetryTime: 1, retries: 2 }
  const admin = new Kafka({ brokers: [bootstrapServers], retry, logLevel: logLevel.NOTHING }).admin()
  await admin.connect()
  const results: unknown[] = []
  for (const call of calls) results.push({ [`${call}`]: inOrder(comparable(await call(admin, client).catch((error: Error) => error))) })
  await admin.disconnect()
  return results
}

/** Sorts partitions and groups, since kafkajs returns them in the order in which the broker answers. */
function inOrder(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(inOrder).sort((a, b) => placeOf(a).localeCompare(placeOf(b)))
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, inOrder(field)]))
}

function placeOf(entry: unknown): string {
  const { partition, groupId } = Object(entry) as Record<string, unknown>
  return `${partition ?? groupId ?? ''}`
}

testSeries(Object.keys(SCENARIOS))('%s as with kafkajs', async name => {
  const calls = SCENARIOS[name]!
  expect(await resultsOf(LIBRARIES.adapter, calls)).toMatchObject(await resultsOf(LIBRARIES.kafkajs, calls))
})

test('events of the connection and of requests have the payloads of kafkajs', async () => {
  const seen = async ({ Kafka, logLevel }: Library) => {
    await using node = await startNode({ memory: true })
    const admin = new Kafka({ brokers: [node.bootstrapServers], logLevel: logLevel.NOTHING }).admin()
    const events = new Map<string, unknown>()
    for (const name of ['CONNECT', 'REQUEST', 'DISCONNECT'] as const)
      admin.on(admin.events[name], event => void events.set(event.type, event.payload && Object.keys(event.payload).sort()))
    await admin.connect()
    await admin.listTopics()
    await admin.disconnect()
    return [...events].sort()
  }
  expect(await seen(LIBRARIES.adapter)).toEqual(await seen(LIBRARIES.kafkajs))
})

test('calls reach the right brokers of a cluster, also after its controller has died', async () => {
  await using cluster = await startCluster({ nodes: 3 })
  const { Kafka, logLevel } = LIBRARIES.adapter
  const admin = new Kafka({ brokers: cluster.bootstrapServers.split(','), logLevel: logLevel.NOTHING }).admin()
  await admin.createTopics({ topics: [{ topic: 'a', replicaAssignment: [{ partition: 0, replicas: [1] }] }] })
  await admin.alterPartitionReassignments({ topics: [{ topic: 'a', partitionAssignment: [{ partition: 0, replicas: [2] }] }] })
  const replicas = async () => (await admin.fetchTopicMetadata({ topics: ['a'] })).topics[0]!.partitions[0]!.replicas
  await vi.waitFor(async () => expect(await replicas()).toEqual([2]), 10_000)
  const { resources } = await admin.describeConfigs({
    includeSynonyms: false,
    resources: ['3', '1'].map(name => ({ type: ConfigResourceTypes.BROKER, name, configNames: ['broker.id'] })),
  })
  expect(resources.map(({ resourceName, configEntries }) => [resourceName, configEntries[0]?.configValue])).toEqual([
    ['3', '3'],
    ['1', '1'],
  ])
  await cluster.kill((await admin.describeCluster()).controller!)
  expect(await admin.createTopics({ topics: [{ topic: 'b' }] })).toBe(true)
  await admin.disconnect()
})

// kafkajs takes 5 s for each change, because it joins the group. So its results (2.2.4) are written down here.
test.each<[string, Call, string[]]>([
  ['set', admin => admin.setOffsets({ groupId: 'g', topic: 'a', partitions: [{ partition: 0, offset: '2' }] }), ['2', '-1']],
  ['reset to the beginning', admin => admin.resetOffsets({ groupId: 'g', topic: 'a', earliest: true }), ['-2', '-2']],
  ['reset to the end', admin => admin.resetOffsets({ groupId: 'g', topic: 'a', earliest: false }), ['-1', '-1']],
  ['resolved', admin => admin.fetchOffsets({ groupId: 'g', topics: ['a'], resolveOffsets: true }), ['3', '0']],
])('the offsets of a group are %s', async (_, change, expected) => {
  const read: Call = admin => admin.fetchOffsets({ groupId: 'g', topics: ['a'] })
  const results = await resultsOf(LIBRARIES.adapter, [...SCENARIOS['records are deleted']!.slice(0, 2), change, read])
  const partitions = expected.map((offset, partition) => ({ partition, offset, metadata: null }))
  expect(results.at(-1)).toEqual({ [`${read}`]: [{ topic: 'a', partitions }] })
})
