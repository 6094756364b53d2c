import { expect, test } from 'vitest'
import { createTopics } from '../../../bin/commands/start/create-topics.ts'
import { topicsToCreate } from '../../../src/config/image/topic-list.ts'
import { certify, makeAuthority } from '../../../src/env/real/tls/authority.ts'
import { createTopicIn } from '../../../src/index/command-line/own-topics.ts'
import { brokerOf } from '../../../src/index/start-node.ts'
import { Kafka, startNode } from '../../../src/index.ts'

test('a topic has a name, and perhaps partitions, replicas and a cleanup policy', () => {
  expect(topicsToCreate('orders:3:1, users:1:1:compact\nlogs')).toEqual({
    topics: [
      { name: 'orders', numPartitions: 3, replicationFactor: 1 },
      { name: 'users', numPartitions: 1, replicationFactor: 1, configs: { 'cleanup.policy': 'compact' } },
      { name: 'logs' },
    ],
    refused: [],
  })
  expect(topicsToCreate('orders:three:1')).toEqual({ topics: [], refused: [expect.stringContaining('orders:three:1')] })
})

test('topics that fail are named, and the others are there', async () => {
  await using node = await startNode({ memory: true })
  const said: string[] = []
  const create = (text: string) =>
    createTopics(topic => createTopicIn(node, topic), text, { isMember: false, say: sentence => void said.push(sentence) })
  await create('orders:3:1,many:1:5')
  await create('orders:3:1')
  expect(said).toEqual([expect.stringMatching(/^topic many of KAFKA_CREATE_TOPICS was not created: .*replicat/i)])
  await using kafka = new Kafka({ bootstrapServers: node.bootstrapServers })
  const [orders] = await kafka.admin().describeTopics(['orders'])
  expect(orders?.partitions.length).toBe(3)
})

test('topics are created whatever the node asks of its clients', async () => {
  const authority = makeAuthority({ name: 'an authority', now: Date.now(), days: 1 })
  const issue = (name: string) => certify(authority, { name, names: ['127.0.0.1'], now: Date.now(), days: 1 })
  await using node = await startNode({
    memory: true,
    tls: { ...issue('node'), ca: authority.cert, clientAuth: 'required' },
    config: {
      'advertised.listeners': 'PLAINTEXT://elsewhere.invalid:9001',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:CN=admin',
    },
  })
  const said: string[] = []
  await createTopics(topic => createTopicIn(node, topic), 'orders:3:1:compact', {
    isMember: false,
    say: sentence => void said.push(sentence),
  })
  expect(said).toEqual([])
  expect(brokerOf(node).image.topics.get('orders')?.partitions.length).toBe(3)
})
