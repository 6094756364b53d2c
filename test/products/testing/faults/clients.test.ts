// Faults that aim at clients of one broker: rebalances, expelled members, errors of one partition, throttling.
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { requestDirectly } from '../../../../src/broker/direct-requests.ts'
import { memoryEnv } from '../../../../src/env/memory/env.ts'
import { Kafka } from '../../../../src/index/kafka.ts'
import { Connection } from '../../../../src/net/kafka/connection.ts'
import type { Cluster } from '../../../../src/products/testing/cluster.ts'
import { ControlApi } from '../../../../src/products/testing/control/control-api.ts'
import { wordsIn } from '../../../../src/products/testing/faults/table.ts'
import { ClusterView } from '../../../../src/products/testing/fixtures/cluster-view.ts'
import { WorkerCluster } from '../../../../src/products/testing/fixtures/worker-cluster.ts'
import { ListOffsets } from '../../../../src/protocol/api/02-list-offsets.ts'
import { Metadata } from '../../../../src/protocol/api/03-metadata.ts'
import { DeleteRecords } from '../../../../src/protocol/api/21-delete-records.ts'
import { OffsetForLeaderEpoch } from '../../../../src/protocol/api/23-offset-for-leader-epoch.ts'
import { ConsumerGroupHeartbeat } from '../../../../src/protocol/api/68-consumer-group-heartbeat.ts'
import { ShareGroupHeartbeat } from '../../../../src/protocol/api/76-share-group-heartbeat.ts'
import { errorName } from '../../../../src/protocol/errors.ts'
import type { Api } from '../../../../src/protocol/schema.ts'
import { parseAddress } from '../../../../src/util/address.ts'

const logger = { log: () => {} }
let bed: WorkerCluster
let cluster: Cluster
let kafka: Kafka
let topic: string
let groupId: string
let count = 0

beforeAll(async () => {
  bed = await WorkerCluster.open({ cluster: { nodes: 1, logger }, connection: ({ bootstrapServers }) => ({ bootstrapServers }) })
  cluster = bed.cluster
})
beforeEach(async () => {
  kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers, logger, clientId: 'billing' })
  topic = `orders-${++count}`
  groupId = `group-${count}`
  await kafka.admin().createTopics([{ name: topic, numPartitions: 3 }])
})
afterEach(async () => {
  await cluster.heal()
  await kafka.close()
})
afterAll(() => cluster.close())

/** A member of a classic group. `until` polls until its listener has seen this number of events. */
async function classicMember(settings = {}) {
  const events: string[] = []
  const consumer = kafka.consumer({ groupId, heartbeatIntervalMs: 20, ...settings })
  consumer.subscribe([topic], {
    onPartitionsAssigned: () => void events.push('assigned'),
    onPartitionsRevoked: () => void events.push('revoked'),
    onPartitionsLost: () => void events.push('lost'),
  })
  const until = async (length: number) => {
    while (events.length < length) await consumer.poll({ maxWaitMs: 10 })
    return events
  }
  await until(1)
  return { consumer, until }
}

/** A member of a group with the consumer protocol. Each call is a heartbeat, and returns its error or the partitions that it owns then. */
async function consumerMember(): Promise<() => Promise<number[] | string>> {
  await classicMember({ groupId: 'makes-the-offsets-topic' })
  let member = { memberEpoch: 0, topicPartitions: [] as { topicId: never; partitions: number[] }[] }
  const fixed = { groupId, memberId: 'a', instanceId: null, rackId: null, rebalanceTimeoutMs: 10_000, serverAssignor: null }
  return async () => {
    const request = { ...fixed, ...member, subscribedTopicNames: [topic], subscribedTopicRegex: null }
    const { errorCode, memberEpoch, assignment } = await requestDirectly(cluster.brokers[0]!, ConsumerGroupHeartbeat, request)
    if (errorCode) return errorName(errorCode)
    member = { memberEpoch, topicPartitions: assignment?.topicPartitions ?? member.topicPartitions } as typeof member
    return member.topicPartitions.flatMap(({ partitions }) => partitions)
  }
}

async function post(url: string, body: object) {
  const headers = { host: 'localhost', 'content-type': 'application/json' }
  const answer = await new ControlApi(bed, { version: '1' }).answer({ method: 'POST', url, headers, body: JSON.stringify(body) })
  return [answer.status, JSON.parse(answer.body)]
}

test('the cluster has a method for each of its rows in the table of faults', () => {
  expect(wordsIn('cluster').filter(method => typeof cluster[method] !== 'function')).toEqual([])
})

describe('groups', () => {
  test('after a rebalance, a member of a classic group has the same id in the next generation', async () => {
    const { consumer, until } = await classicMember()
    const { memberId, generationId } = consumer.groupMetadata
    expect(await post('/rebalance', { group: groupId })).toEqual([200, {}])
    expect(await until(3)).toEqual(['assigned', 'revoked', 'assigned'])
    expect(consumer.groupMetadata).toMatchObject({ memberId, generationId: generationId + 1 })
  })

  test('in a rebalance, a member with the consumer protocol gives up all partitions once', async () => {
    const beat = await consumerMember()
    const all = [0, 1, 2]
    expect([await beat(), await beat()]).toEqual([all, all])
    await cluster.rebalance(groupId)
    expect([await beat(), await beat(), await beat()]).toEqual([[], all, all])
    expect(await cluster.expel(groupId, { memberId: 'a' })).toEqual(['a'])
    expect(await beat()).toBe('UNKNOWN_MEMBER_ID')
  })

  test.each([{}, { clientId: 'billing' }, { instanceId: 'one' }])('a member that is expelled by %o loses its partitions', async filter => {
    const { consumer, until } = await classicMember({ groupInstanceId: 'one' })
    const { memberId } = consumer.groupMetadata
    expect(await post('/expel', { group: groupId, ...filter })).toEqual([200, { members: [memberId] }])
    expect(await until(3)).toEqual(['assigned', 'lost', 'assigned'])
    expect(consumer.groupMetadata.memberId).not.toBe(memberId)
  })

  test('a share group has no rebalance, but its members can be expelled', async () => {
    await classicMember({ groupId: 'makes-the-offsets-topic' })
    const request = { groupId, memberId: 'a', memberEpoch: 0, rackId: null, subscribedTopicNames: [topic] }
    const { memberEpoch } = await requestDirectly(cluster.brokers[0]!, ShareGroupHeartbeat, request)
    await expect(cluster.rebalance(groupId)).rejects.toThrow('is a share group, which cannot be forced to rebalance: expel')
    expect(await cluster.expel(groupId)).toEqual(['a'])
    const { errorCode } = await requestDirectly(cluster.brokers[0]!, ShareGroupHeartbeat, { ...request, memberEpoch: memberEpoch! })
    expect(errorName(errorCode!)).toBe('UNKNOWN_MEMBER_ID')
    await expect(cluster.expel(groupId)).rejects.toThrow('has no members')
  })

  test('a fault that cannot be caused is refused with its cause', async () => {
    await classicMember()
    const refusals: [string, object, number, string][] = [
      ['/move-leader', { topic }, 409, 'the cluster has one node'],
      ['/move-leader', { topic, partition: 3 }, 404, 'its last one is 2'],
      ['/move-leader', { topic: `o${topic}` }, 404, `Did you mean ${topic}?`],
      ['/move-leader', { topic, to: 7 }, 400, 'There is no node 7'],
      ['/move-coordinator', { group: groupId }, 409, 'the cluster has one node'],
      ['/move-coordinator', {}, 400, 'either a group or a transactionalId'],
      ['/move-coordinator', { transactionalId: 'tx' }, 404, 'There is no transactional id tx. No client has used one yet.'],
      ['/rebalance', { group: 'nobody' }, 404, 'There is no group nobody. There are '],
      ['/expel', { group: groupId, clientId: 'shop' }, 404, 'no member with the clientId shop: its members have billing.'],
      ['/expel', { group: groupId, instanceId: 'one' }, 404, 'none is static'],
      ['/expel', { group: groupId, clientId: 'billing', memberId: 'a' }, 400, 'Name the member in one way'],
      ['/throttle', { throttleMs: 0 }, 400, 'throttleMs must be a whole number from 1'],
      ['/faults', { api: 'Produce', partition: 0, close: true }, 400, 'give topic too'],
      ['/faults', { api: 'CreateTopics', topic, partition: 0, close: true }, 400, 'cannot fail for one partition'],
      ['/faults', { api: 'Produce', error: 'NotEnoughReplicasException' }, 400, 'Did you mean NOT_ENOUGH_REPLICAS?'],
      ['/faults', { api: 'Produce', error: 'NOT_LEADER_FOR_PARTITON' }, 400, 'Did you mean NOT_LEADER_FOR_PARTITION?'],
      ['/faults', { api: 'Produce', error: 'RD_KAFKA_RESP_ERR__TRANSPORT' }, 400, 'arises inside librdkafka'],
    ]
    for (const [path, body, status, error] of refusals)
      expect(await post(path, body)).toMatchObject([status, { error: expect.stringContaining(error) }])
  })
})

describe('an error for one partition', () => {
  const sendToAll = async (producer = kafka.producer()) => {
    const results = await Promise.allSettled([0, 1, 2].map(partition => producer.send({ topic, partition, value: 'apples' })))
    return results.map(result => (result.status === 'fulfilled' ? 'stored' : result.reason.codeName))
  }

  test('the other partitions of a Produce request are served, also beside a second such fault', async () => {
    cluster.fail('Produce', { topic, partition: 0, error: 'INVALID_RECORD' })
    cluster.fail('Produce', { topic, partition: 2, error: 'TOPIC_AUTHORIZATION_FAILED' })
    expect(await sendToAll()).toEqual(['INVALID_RECORD', 'stored', 'TOPIC_AUTHORIZATION_FAILED'])
    expect(cluster.requests('Produce', { topic })).toHaveLength(1)
  })

  test('a request without the partition does not count', async () => {
    const fault = cluster.fail('Produce', { topic, partition: 1, error: 'INVALID_RECORD', times: 1 })
    await kafka.producer().send({ topic, partition: 0, value: 'apples' })
    expect(fault.applied).toBe(0)
  })

  test('with a fault of Fetch, a consumer reads the other partitions, and this one afterwards', async () => {
    await sendToAll()
    const fault = cluster.fail('Fetch', { topic, partition: 1, error: 'LEADER_NOT_AVAILABLE' })
    await using other = new Kafka({ bootstrapServers: cluster.bootstrapServers, logger })
    const consumer = other.consumer()
    consumer.assign([0, 1, 2].map(partition => ({ topic, partition, position: 'earliest' })))
    const read: number[] = []
    const until = async (length: number) => {
      while (read.length < length) read.push(...(await consumer.poll({ maxWaitMs: 10 })).map(({ partition }) => partition))
      return read.sort()
    }
    expect(await until(2)).toEqual([0, 2])
    fault.undo()
    expect(await until(3)).toEqual([0, 1, 2])
  })

  const each = (fields: (partition: number) => object) => [0, 1, 2].map(fields)
  test.each<[string, Api, (name: string) => object]>([
    ['Metadata', Metadata, name => ({ topics: [{ name }], allowAutoTopicCreation: false })],
    [
      'ListOffsets',
      ListOffsets,
      name => ({ replicaId: -1, topics: [{ name, partitions: each(partitionIndex => ({ partitionIndex, timestamp: -1 })) }] }),
    ],
    [
      'DeleteRecords',
      DeleteRecords,
      name => ({ timeoutMs: 1000, topics: [{ name, partitions: each(partitionIndex => ({ partitionIndex, offset: 0 })) }] }),
    ],
    [
      'OffsetForLeaderEpoch',
      OffsetForLeaderEpoch,
      name => ({ topics: [{ topic: name, partitions: each(partition => ({ partition, leaderEpoch: 0 })) }] }),
    ],
  ])('the answer to %s has the topic once, and the error only at the partition', async (name, api, request) => {
    cluster.fail(name, { topic, partition: 1, error: 'LEADER_NOT_AVAILABLE' })
    const address = { ...parseAddress(cluster.bootstrapServers)!, clientId: 'billing', timeoutMs: 10_000 }
    const connection = await Connection.open(memoryEnv({ logger }), address)
    const { topics } = (await connection.request(api, request(topic) as never, address)) as {
      topics: { partitions: Record<string, number>[] }[]
    }
    connection.close()
    const errors = topics.map(({ partitions }) =>
      partitions.map(one => `${one['partitionIndex'] ?? one['partition']} ${errorName(one['errorCode']!)}`).sort(),
    )
    expect(errors).toEqual([['0 NONE', '1 LEADER_NOT_AVAILABLE', '2 NONE']])
  })

  test('the other offsets of a commit are stored', async () => {
    const { consumer } = await classicMember({ autoCommit: false })
    cluster.fail('OffsetCommit', { topic, partition: 1, error: 'OFFSET_METADATA_TOO_LARGE' })
    const commit = consumer.commit([0, 1, 2].map(partition => ({ topic, partition, offset: 0 })))
    await expect(commit).rejects.toMatchObject({ codeName: 'OFFSET_METADATA_TOO_LARGE' })
    expect(new ClusterView(cluster).committed(groupId).map(({ partition }) => partition)).toEqual([0, 2])
  })

  test('TxnOffsetCommit fails for one partition, and the transaction cannot commit', async () => {
    const fault = cluster.fail('TxnOffsetCommit', { topic, partition: 1, error: 'OFFSET_METADATA_TOO_LARGE' })
    const { consumer } = await classicMember()
    const commit = (...partitions: number[]) =>
      kafka.producer({ transactionalId: groupId }).transaction(tx =>
        tx.commitOffsets(
          consumer,
          partitions.map(partition => ({ topic, partition, offset: 0 })),
        ),
      )
    await expect(commit(0, 1, 2)).rejects.toMatchObject({ codeName: 'OFFSET_METADATA_TOO_LARGE' })
    await commit(2)
    await expect.poll(() => new ClusterView(cluster).committed(groupId).map(({ partition }) => partition)).toEqual([2])
    expect(fault.applied).toBe(1)
  })

  test.each([
    ['NOT_LEADER_FOR_PARTITION', 'NOT_LEADER_OR_FOLLOWER'],
    ['RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART', 'UNKNOWN_TOPIC_OR_PARTITION'],
  ])('%s is another name of %s', async (error, name) => {
    cluster.fail('Produce', { topic, partition: 0, error, times: 1 })
    await kafka.producer().send({ topic, partition: 0, value: 'apples' })
    expect(cluster.requests('Produce', { topic })[0]!.error).toBe(name)
  })
})

test('a throttled client gets its answer, then its connection rests until heal, and other clients go on', async () => {
  const fault = cluster.throttle({ clientId: 'billing', throttleMs: 600_000 })
  const producer = kafka.producer()
  await producer.send({ topic, value: 'apples' })
  const second = producer.send({ topic, value: 'pears' })
  await using other = new Kafka({ bootstrapServers: cluster.bootstrapServers, logger, clientId: 'shop' })
  for (const value of ['plums', 'figs']) await other.producer().send({ topic, value })
  expect(cluster.requests('Produce', { topic }).map(({ clientId }) => clientId)).toEqual(['billing', 'shop', 'shop'])
  await cluster.heal()
  await second
  expect(fault.applied).toBe(1)
})
