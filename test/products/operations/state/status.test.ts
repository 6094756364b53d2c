// The single poll of `cluster status`, at real nodes.
import { expect, test } from 'vitest'
import { startNode } from '../../../../src/index/start-node.ts'
import { Kafka } from '../../../../src/index.ts'
import { askTopics } from '../../../../src/products/operations/state/ask/metadata.ts'
import type { Poll } from '../../../../src/products/operations/state/ask/poll.ts'
import { askStatus } from '../../../../src/products/operations/state/status.ts'
import { healthy } from './examples.ts'

const logger = { log: () => {} }

test('a user without permissions gets the nodes, and no warning about the rest', async () => {
  const config = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'super.users': 'User:root' }
  await using node = await startNode({ memory: true, logger, users: { root: 'secret', bob: 'secret' }, config })
  const as = (username: string) =>
    new Kafka({ bootstrapServers: node.bootstrapServers, logger, sasl: { mechanism: 'plain', username, password: 'secret' } })
  await using root = as('root')
  await using bob = as('bob')
  await root.producer().send({ topic: 'orders', value: 'apples' })
  expect(await askStatus(root.admin())).toMatchObject({
    quorum: { leaderId: 1 },
    nodes: [{ state: 'up', leads: 1, sizeBytes: 74 }],
    topics: [{ name: 'orders' }],
    concerns: [],
  })
  expect(await askStatus(bob.admin())).toMatchObject({
    quorum: null,
    quorumError: 'The user lacks the permission to describe the cluster.',
    nodes: [{ state: 'up', sizeBytes: null }],
    topics: [],
    concerns: [],
  })
})

test.each([
  ['a broker that lags behind does not bring back an old leader', false, 0, 1],
  ['a newer leader is taken', false, 2, 3],
  ['after a pause an older leader is taken, because the cluster may have been restored', true, 0, 3],
])('%s', async (_, isAfterPause, leaderEpoch, leaderId) => {
  const facts = healthy()
  const topic = { name: 'orders', topicId: 'id', partitions: [{ partition: 0, leaderId: 3, leaderEpoch, replicas: [3], isr: [3] }] }
  const brokers = { askAny: async () => [{ brokers: [], topics: [{ errorCode: 0, topic }] }, undefined] }
  await askTopics({ brokers, facts, isAfterPause, outcomes: new Map(), changed: { topics: new Set() } } as unknown as Poll, null)
  expect(facts.topics.get('orders')!.partitions[0]).toMatchObject({ leaderId })
})
