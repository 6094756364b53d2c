// An authorizer that refuses a permission gives each API the answer of Kafka 4.3 (kafka.server.KafkaApis, kafka.server.ControllerApis).
import { expect, test } from 'vitest'
import { ADVERTISED } from '../../src/broker/advertised.ts'
import { Dispatcher } from '../../src/broker/dispatch.ts'
import { Server } from '../../src/net/kafka/server.ts'
import { Produce } from '../../src/protocol/api/00-produce.ts'
import { Fetch } from '../../src/protocol/api/01-fetch.ts'
import { ListOffsets } from '../../src/protocol/api/02-list-offsets.ts'
import { Metadata } from '../../src/protocol/api/03-metadata.ts'
import { OffsetCommit } from '../../src/protocol/api/08-offset-commit.ts'
import { OffsetFetch } from '../../src/protocol/api/09-offset-fetch.ts'
import { FindCoordinator } from '../../src/protocol/api/10-find-coordinator.ts'
import { JoinGroup } from '../../src/protocol/api/11-join-group.ts'
import { Heartbeat } from '../../src/protocol/api/12-heartbeat.ts'
import { LeaveGroup } from '../../src/protocol/api/13-leave-group.ts'
import { SyncGroup } from '../../src/protocol/api/14-sync-group.ts'
import { DescribeGroups } from '../../src/protocol/api/15-describe-groups.ts'
import { ListGroups } from '../../src/protocol/api/16-list-groups.ts'
import { SaslHandshake } from '../../src/protocol/api/17-sasl-handshake.ts'
import { ApiVersions } from '../../src/protocol/api/18-api-versions.ts'
import { CreateTopics } from '../../src/protocol/api/19-create-topics.ts'
import { DeleteTopics } from '../../src/protocol/api/20-delete-topics.ts'
import { DeleteRecords } from '../../src/protocol/api/21-delete-records.ts'
import { InitProducerId } from '../../src/protocol/api/22-init-producer-id.ts'
import { OffsetForLeaderEpoch } from '../../src/protocol/api/23-offset-for-leader-epoch.ts'
import { DescribeConfigs } from '../../src/protocol/api/32-describe-configs.ts'
import { AlterConfigs } from '../../src/protocol/api/33-alter-configs.ts'
import { AlterReplicaLogDirs } from '../../src/protocol/api/34-alter-replica-log-dirs.ts'
import { DescribeLogDirs } from '../../src/protocol/api/35-describe-log-dirs.ts'
import { SaslAuthenticate } from '../../src/protocol/api/36-sasl-authenticate.ts'
import { CreatePartitions } from '../../src/protocol/api/37-create-partitions.ts'
import { DeleteGroups } from '../../src/protocol/api/42-delete-groups.ts'
import { ElectLeaders } from '../../src/protocol/api/43-elect-leaders.ts'
import { IncrementalAlterConfigs } from '../../src/protocol/api/44-incremental-alter-configs.ts'
import { AlterPartitionReassignments } from '../../src/protocol/api/45-alter-partition-reassignments.ts'
import { ListPartitionReassignments } from '../../src/protocol/api/46-list-partition-reassignments.ts'
import { OffsetDelete } from '../../src/protocol/api/47-offset-delete.ts'
import { DescribeQuorum } from '../../src/protocol/api/55-describe-quorum.ts'
import { UpdateFeatures } from '../../src/protocol/api/57-update-features.ts'
import { DescribeCluster } from '../../src/protocol/api/60-describe-cluster.ts'
import { DescribeProducers } from '../../src/protocol/api/61-describe-producers.ts'
import { UnregisterBroker } from '../../src/protocol/api/64-unregister-broker.ts'
import { ConsumerGroupHeartbeat } from '../../src/protocol/api/68-consumer-group-heartbeat.ts'
import { ConsumerGroupDescribe } from '../../src/protocol/api/69-consumer-group-describe.ts'
import { ListConfigResources } from '../../src/protocol/api/74-list-config-resources.ts'
import { DescribeTopicPartitions } from '../../src/protocol/api/75-describe-topic-partitions.ts'
import { AddRaftVoter } from '../../src/protocol/api/80-add-raft-voter.ts'
import { RemoveRaftVoter } from '../../src/protocol/api/81-remove-raft-voter.ts'
import {
  GROUP_ID_NOT_FOUND,
  TOPIC_AUTHORIZATION_FAILED,
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../src/protocol/errors.ts'
import type { Authorizer } from '../../src/security/authorizer.ts'
import { ZERO_UUID } from '../../src/util/uuid.ts'
import { batchOf, createTopic, produce, RawClient, withNode } from '../node/test-node.ts'
import { testSeries } from '../series.ts'
import { ACCESS_CASES } from './access/permissions.ts'
import { STREAMS_CASES } from './access/streams-permissions.ts'
import { SHARE_CASES } from './share-delivery/permissions.ts'
import { type Case, clusterRefused, fine, groupRefused, topicRefused, when } from './transactions/permission-case.ts'
import { TRANSACTION_CASES } from './transactions/permissions.ts'

const PORT = 9193
const NOT_ASKED = -2147483648

/** Allows everything but the given permissions: `READ TOPIC secret`, or `WRITE TOPIC` for any topic. */
function allBut(...refused: readonly string[]): Authorizer {
  return {
    allows: (_client, operation, type, name) =>
      !refused.includes(`${operation} ${type} ${name}`) && !refused.includes(`${operation} ${type}`),
    allowsOnAny: (_client, operation, type) => !refused.includes(`${operation} ${type}`),
  }
}

const BOTH = ['open', 'secret'] as const
const member = { generationId: 1, memberId: 'm' }
const newTopic = (name: string) => ({ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] })
const voter = { voterId: 9, voterDirectoryId: 'AAAAAAAAAAAAAAAAAAAAAQ' }
const byName = <T extends { readonly name: string | null }>(list: readonly T[]) =>
  [...list].sort((a, b) => String(a.name).localeCompare(String(b.name)))

const CASES: readonly Case[] = [
  when(
    ['WRITE TOPIC secret'],
    Produce,
    9,
    { acks: -1, timeoutMs: 1000, topicData: BOTH.map(name => ({ name, partitionData: [{ index: 0, records: batchOf('a') }] })) },
    { responses: [{ partitionResponses: [{ ...fine, baseOffset: 1 }] }, { partitionResponses: [{ ...topicRefused, baseOffset: -1 }] }] },
  ),
  when(
    ['WRITE TOPIC secret'],
    Produce,
    13,
    ids => ({ acks: 1, timeoutMs: 1000, topicData: [{ topicId: ids.secret, partitionData: [{ index: 0, records: batchOf('a') }] }] }),
    { responses: [{ partitionResponses: [topicRefused] }] },
  ),
  when(
    ['READ TOPIC secret'],
    Fetch,
    12,
    {
      maxWaitMs: 0,
      minBytes: 1,
      topics: BOTH.map(topic => ({ topic, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] })),
    },
    {
      responses: [
        { partitions: [{ ...fine, highWatermark: 1 }] },
        { partitions: [{ ...topicRefused, highWatermark: -1, abortedTransactions: [], records: Buffer.alloc(0) }] },
      ],
    },
  ),
  when(
    ['READ TOPIC secret'],
    Fetch,
    17,
    ids => ({
      maxWaitMs: 0,
      minBytes: 1,
      topics: [{ topicId: ids.secret, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }],
    }),
    { responses: [{ partitions: [topicRefused] }] },
  ),
  when(
    ['DESCRIBE TOPIC secret'],
    ListOffsets,
    7,
    { replicaId: -1, isolationLevel: 0, topics: BOTH.map(name => ({ name, partitions: [{ partitionIndex: 0, timestamp: -1 }] })) },
    { topics: [{ partitions: [{ ...fine, offset: 1 }] }, { partitions: [{ ...topicRefused, offset: -1, timestamp: -1 }] }] },
  ),
  when(['DESCRIBE TOPIC secret'], Metadata, 12, { topics: null }, ['open', '__consumer_offsets'], ({ topics }) =>
    topics.map(({ name }) => name),
  ),
  when(
    ['DESCRIBE TOPIC secret', 'DESCRIBE TOPIC absent'],
    Metadata,
    9,
    { topics: [{ name: 'secret' }, { name: 'absent' }], includeTopicAuthorizedOperations: true },
    {
      topics: ['secret', 'absent'].map(name => ({
        ...topicRefused,
        name,
        topicId: ZERO_UUID,
        partitions: [],
        topicAuthorizedOperations: NOT_ASKED,
      })),
    },
  ),
  when(
    ['DESCRIBE TOPIC secret'],
    Metadata,
    12,
    ids => ({ topics: [{ name: null, topicId: ids.secret }] }),
    ids => ({ topics: [{ ...topicRefused, name: null, topicId: ids.secret, partitions: [] }] }),
  ),
  when(
    ['CREATE CLUSTER', 'CREATE TOPIC wanted'],
    Metadata,
    12,
    { topics: [{ name: 'wanted' }], allowAutoTopicCreation: true },
    { topics: [{ ...topicRefused, name: 'wanted', topicId: ZERO_UUID }] },
  ),
  when(
    ['ALTER TOPIC secret', 'ALTER CLUSTER'],
    Metadata,
    9,
    { topics: [{ name: 'secret' }], includeTopicAuthorizedOperations: true, includeClusterAuthorizedOperations: true },
    {
      clusterAuthorizedOperations: 0b1_1111_0010_0000 & ~(1 << 7) & ~(1 << 6),
      topics: [{ topicAuthorizedOperations: 0b1101_0111_1000 & ~(1 << 7) }],
    },
  ),
  when(['DESCRIBE CLUSTER'], Metadata, 9, { topics: [], includeClusterAuthorizedOperations: true }, { clusterAuthorizedOperations: 0 }),
  when(
    ['READ GROUP g'],
    OffsetCommit,
    8,
    {
      groupId: 'g',
      topics: [{ name: 'open', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }] }],
      ...commitMember(),
    },
    { topics: [{ partitions: [groupRefused] }] },
  ),
  when(
    ['READ TOPIC secret', 'READ TOPIC absent'],
    OffsetCommit,
    8,
    {
      groupId: 'g',
      ...commitMember(),
      topics: ['open', 'secret', 'absent'].map(name => ({
        name,
        partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }],
      })),
    },
    [
      { name: 'absent', partitions: [topicRefused] },
      { name: 'open', partitions: [fine] },
      { name: 'secret', partitions: [topicRefused] },
    ],
    ({ topics }) => byName(topics),
  ),
  when(
    ['DESCRIBE GROUP g'],
    OffsetFetch,
    8,
    { groups: [{ groupId: 'g', topics: [{ name: 'open', partitionIndexes: [0] }] }] },
    { groups: [groupRefused] },
  ),
  when(
    ['DESCRIBE TOPIC secret'],
    OffsetFetch,
    8,
    { groups: [{ groupId: 'committed', topics: BOTH.map(name => ({ name, partitionIndexes: [0] })) }] },
    {
      groups: [
        {
          ...fine,
          topics: [
            { name: 'open', partitions: [{ ...fine, committedOffset: 1 }] },
            { name: 'secret', partitions: [{ ...topicRefused, committedOffset: -1 }] },
          ],
        },
      ],
    },
  ),
  when(
    ['DESCRIBE TOPIC secret'],
    OffsetFetch,
    8,
    { groups: [{ groupId: 'committed', topics: null }] },
    { groups: [{ ...fine, topics: [{ name: 'open' }] }] },
  ),
  when(
    ['DESCRIBE GROUP g'],
    FindCoordinator,
    4,
    { keyType: 0, coordinatorKeys: ['g', 'other'] },
    {
      coordinators: [
        { key: 'g', ...groupRefused, nodeId: -1 },
        { key: 'other', ...fine },
      ],
    },
  ),
  when(['DESCRIBE GROUP g'], FindCoordinator, 3, { keyType: 0, key: 'g' }, { ...groupRefused, nodeId: -1 }),
  when(
    ['CLUSTER_ACTION CLUSTER'],
    FindCoordinator,
    6,
    { keyType: 2, coordinatorKeys: ['g:AAAAAAAAAAAAAAAAAAAAAQ:0'] },
    { coordinators: [clusterRefused] },
  ),
  when(
    ['READ GROUP g'],
    JoinGroup,
    7,
    { groupId: 'g', sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 10_000, memberId: 'm', protocolType: 'consumer', protocols: [] },
    { ...groupRefused, memberId: '', generationId: -1 },
  ),
  when(['READ GROUP g'], Heartbeat, 4, { groupId: 'g', ...member }, groupRefused),
  when(
    ['READ GROUP g'],
    LeaveGroup,
    4,
    { groupId: 'g', members: [{ memberId: 'm', groupInstanceId: null }] },
    { ...groupRefused, members: [] },
  ),
  when(
    ['READ GROUP g'],
    SyncGroup,
    5,
    { groupId: 'g', ...member, protocolType: 'consumer', protocolName: 'range', assignments: [] },
    groupRefused,
  ),
  when(
    ['DESCRIBE GROUP g', 'DELETE GROUP committed'],
    DescribeGroups,
    5,
    { groups: ['g', 'committed'], includeAuthorizedOperations: true },
    {
      groups: [
        { groupId: 'g', ...groupRefused, authorizedOperations: NOT_ASKED },
        { groupId: 'committed', ...fine, authorizedOperations: (1 << 3) | (1 << 8) | (1 << 10) | (1 << 11) },
      ],
    },
  ),
  when(['READ GROUP g'], ConsumerGroupHeartbeat, 1, joining('open'), groupRefused),
  when(['DESCRIBE TOPIC secret'], ConsumerGroupHeartbeat, 1, joining('open', 'secret'), topicRefused),
  when(
    ['DESCRIBE GROUP g'],
    ConsumerGroupDescribe,
    1,
    { groupIds: ['g', 'committed'], includeAuthorizedOperations: true },
    {
      groups: [
        { groupId: 'g', ...groupRefused },
        { groupId: 'committed', errorCode: GROUP_ID_NOT_FOUND },
      ],
    },
  ),
  when(['DESCRIBE GROUP committed'], ListGroups, 4, {}, { groups: [{ groupId: 'committed' }] }),
  when(['DESCRIBE CLUSTER', 'DESCRIBE GROUP committed'], ListGroups, 4, {}, { ...fine, groups: [] }),
  when(
    ['CREATE CLUSTER', 'CREATE TOPIC b'],
    CreateTopics,
    7,
    { topics: [newTopic('a'), newTopic('b')], timeoutMs: 1000 },
    {
      topics: [
        { name: 'a', ...fine, numPartitions: 1 },
        { name: 'b', ...topicRefused },
      ],
    },
  ),
  when(
    ['DESCRIBE_CONFIGS TOPIC a'],
    CreateTopics,
    7,
    { topics: [newTopic('a')], timeoutMs: 1000 },
    { topics: [{ name: 'a', ...fine, topicConfigErrorCode: TOPIC_AUTHORIZATION_FAILED, numPartitions: -1, configs: [] }] },
  ),
  when(
    ['DELETE CLUSTER', 'DELETE TOPIC secret'],
    DeleteTopics,
    6,
    ids => ({
      topics: [
        { name: 'open', topicId: ZERO_UUID },
        { name: 'absent', topicId: ZERO_UUID },
        { name: null, topicId: ids.secret },
      ],
      timeoutMs: 1000,
    }),
    ids => [
      { name: 'absent', errorCode: UNKNOWN_TOPIC_OR_PARTITION },
      { name: 'open', ...fine },
      { name: 'secret', topicId: ids.secret, ...topicRefused },
    ],
    ({ responses }) => byName(responses),
  ),
  when(
    ['DELETE CLUSTER', 'DELETE TOPIC secret', 'DESCRIBE TOPIC secret'],
    DeleteTopics,
    6,
    ids => ({ topics: [{ name: null, topicId: ids.secret }], timeoutMs: 1000 }),
    ids => ({ responses: [{ name: null, topicId: ids.secret, ...topicRefused }] }),
  ),
  when(
    ['DELETE CLUSTER', 'DESCRIBE TOPIC absent', 'DESCRIBE TOPIC secret'],
    DeleteTopics,
    5,
    { topicNames: ['absent', 'secret'], timeoutMs: 1000 },
    {
      responses: [
        { name: 'absent', ...topicRefused },
        { name: 'secret', ...topicRefused },
      ],
    },
  ),
  when(
    ['DELETE TOPIC secret'],
    DeleteRecords,
    2,
    { topics: BOTH.map(name => ({ name, partitions: [{ partitionIndex: 0, offset: 1 }] })), timeoutMs: 1000 },
    { topics: [{ partitions: [{ ...fine, lowWatermark: 1 }] }, { partitions: [{ ...topicRefused, lowWatermark: -1 }] }] },
  ),
  when(['IDEMPOTENT_WRITE CLUSTER'], InitProducerId, 4, { transactionalId: null, transactionTimeoutMs: 0 }, fine),
  when(
    ['IDEMPOTENT_WRITE CLUSTER', 'WRITE TOPIC'],
    InitProducerId,
    4,
    { transactionalId: null, transactionTimeoutMs: 0 },
    { ...clusterRefused, producerId: -1 },
  ),
  ...TRANSACTION_CASES,
  ...SHARE_CASES,
  ...STREAMS_CASES,
  ...ACCESS_CASES,
  when(
    ['WRITE TRANSACTIONAL_ID t'],
    InitProducerId,
    4,
    { transactionalId: 't', transactionTimeoutMs: 0 },
    { errorCode: TRANSACTIONAL_ID_AUTHORIZATION_FAILED },
  ),
  when(
    ['CLUSTER_ACTION CLUSTER', 'DESCRIBE TOPIC secret'],
    OffsetForLeaderEpoch,
    4,
    { replicaId: -1, topics: BOTH.map(topic => ({ topic, partitions: [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch: 0 }] })) },
    { topics: [{ partitions: [{ ...fine, endOffset: 1 }] }, { partitions: [{ ...topicRefused, endOffset: -1 }] }] },
  ),
  when(
    ['DESCRIBE_CONFIGS TOPIC secret', 'DESCRIBE_CONFIGS CLUSTER', 'DESCRIBE_CONFIGS GROUP g'],
    DescribeConfigs,
    4,
    { resources: resourcesOf('open', 'secret').map(resource => ({ ...resource, configurationKeys: ['retention.ms'] })) },
    { results: [fine, topicRefused, clusterRefused, groupRefused] },
  ),
  when(
    ['ALTER_CONFIGS TOPIC secret', 'ALTER_CONFIGS CLUSTER', 'ALTER_CONFIGS GROUP g'],
    AlterConfigs,
    2,
    { resources: resourcesOf('open', 'secret').map(resource => ({ ...resource, configs: [] })), validateOnly: false },
    { responses: [fine, topicRefused, clusterRefused, groupRefused] },
  ),
  when(
    ['ALTER_CONFIGS TOPIC secret', 'ALTER_CONFIGS CLUSTER', 'ALTER_CONFIGS GROUP g'],
    IncrementalAlterConfigs,
    1,
    { resources: resourcesOf('open', 'secret').map(resource => ({ ...resource, configs: [] })), validateOnly: false },
    { responses: [fine, topicRefused, clusterRefused, groupRefused] },
  ),
  when(
    ['ALTER CLUSTER'],
    AlterReplicaLogDirs,
    2,
    { dirs: [{ path: '/data', topics: [{ name: 'open', partitions: [0] }] }] },
    { results: [{ partitions: [clusterRefused] }] },
  ),
  when(['DESCRIBE CLUSTER'], DescribeLogDirs, 4, { topics: null }, { ...clusterRefused, results: [] }),
  when(
    ['ALTER TOPIC secret'],
    CreatePartitions,
    3,
    { topics: BOTH.map(name => ({ name, count: 2, assignments: null })), timeoutMs: 1000, validateOnly: false },
    {
      results: [
        { name: 'open', ...fine },
        { name: 'secret', ...topicRefused },
      ],
    },
  ),
  when(
    ['DELETE GROUP g'],
    DeleteGroups,
    2,
    { groupsNames: ['g', 'committed'] },
    {
      results: [
        { groupId: 'g', ...groupRefused },
        { groupId: 'committed', ...fine },
      ],
    },
  ),
  when(
    ['ALTER CLUSTER'],
    ElectLeaders,
    2,
    { electionType: 0, topicPartitions: [{ topic: 'open', partitions: [0] }] },
    { ...clusterRefused, replicaElectionResults: [{ partitionResult: [clusterRefused] }] },
  ),
  when(
    ['ALTER CLUSTER'],
    AlterPartitionReassignments,
    0,
    { topics: [{ name: 'open', partitions: [{ partitionIndex: 0, replicas: null }] }] },
    { ...clusterRefused, responses: [{ partitions: [clusterRefused] }] },
  ),
  when(['DESCRIBE CLUSTER'], ListPartitionReassignments, 0, { topics: null }, { ...clusterRefused, topics: [] }),
  when(
    ['DELETE GROUP committed'],
    OffsetDelete,
    0,
    { groupId: 'committed', topics: [{ name: 'open', partitions: [{ partitionIndex: 0 }] }] },
    { ...groupRefused, topics: [] },
  ),
  when(
    ['READ TOPIC secret'],
    OffsetDelete,
    0,
    { groupId: 'committed', topics: BOTH.map(name => ({ name, partitions: [{ partitionIndex: 0 }] })) },
    [
      { name: 'open', partitions: [fine] },
      { name: 'secret', partitions: [topicRefused] },
    ],
    ({ topics }) => byName(topics),
  ),
  when(
    ['DESCRIBE CLUSTER'],
    DescribeQuorum,
    2,
    { topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }] },
    clusterRefused,
  ),
  when(['ALTER CLUSTER'], UpdateFeatures, 1, { featureUpdates: [] }, clusterRefused),
  when(['DESCRIBE CLUSTER'], DescribeCluster, 1, { includeClusterAuthorizedOperations: true }, { ...fine, clusterAuthorizedOperations: 0 }),
  when(
    ['READ TOPIC secret', 'READ TOPIC absent'],
    DescribeProducers,
    0,
    { topics: ['open', 'secret', 'absent'].map(name => ({ name, partitionIndexes: [0] })) },
    { topics: [{ partitions: [fine] }, { partitions: [topicRefused] }, { partitions: [topicRefused] }] },
  ),
  when(['ALTER CLUSTER'], UnregisterBroker, 0, { brokerId: 9 }, clusterRefused),
  when(['DESCRIBE_CONFIGS CLUSTER'], ListConfigResources, 1, { resourceTypes: [] }, { ...clusterRefused, configResources: [] }),
  when(
    ['DESCRIBE TOPIC secret', 'DESCRIBE TOPIC absent'],
    DescribeTopicPartitions,
    0,
    { topics: ['open', 'secret', 'absent'].map(name => ({ name })), responsePartitionLimit: 10, cursor: null },
    [
      { name: 'absent', ...topicRefused, topicId: ZERO_UUID, partitions: [], topicAuthorizedOperations: NOT_ASKED },
      { name: 'open', ...fine },
      { name: 'secret', ...topicRefused, topicId: ZERO_UUID, partitions: [], topicAuthorizedOperations: NOT_ASKED },
    ],
    ({ topics }) => byName(topics),
  ),
  when(
    ['DESCRIBE TOPIC secret'],
    DescribeTopicPartitions,
    0,
    { topics: [], responsePartitionLimit: 1, cursor: { topicName: 'open', partitionIndex: 0 } },
    { topics: [{ name: 'open' }], nextCursor: null },
  ),
  when(['ALTER CLUSTER'], AddRaftVoter, 0, { clusterId: null, timeoutMs: 1000, ...voter, listeners: [] }, clusterRefused),
  when(['ALTER CLUSTER'], RemoveRaftVoter, 0, { clusterId: null, ...voter }, clusterRefused),
]

function joining(...subscribedTopicNames: string[]) {
  return { groupId: 'g', memberId: 'm', memberEpoch: 0, rebalanceTimeoutMs: 10_000, subscribedTopicNames, topicPartitions: [] }
}

function commitMember() {
  return { generationIdOrMemberEpoch: -1, memberId: '' }
}

/** Two topics, broker 1 and the group `g`. */
function resourcesOf(...topics: readonly string[]) {
  return [
    ...topics.map(resourceName => ({ resourceType: 2, resourceName })),
    { resourceType: 4, resourceName: '1' },
    { resourceType: 32, resourceName: 'g' },
  ]
}

const named = CASES.map(each => [`${each.api.name} v${each.version} without ${each.refused.join(' and ')}`, each] as const)

testSeries(named)('%s', async (_, { refused, ask, expected }) => {
  await withNode(async ({ connect, env, node, world }) => {
    const failures: Error[] = []
    const dispatcher = new Dispatcher(node.broker, { fail: error => failures.push(error), authorizer: allBut(...refused) })
    const server = await Server.open(env, {
      listeners: [{ name: 'PLAINTEXT', host: 'broker', port: PORT }],
      maxRequestBytes: 1_000_000,
      onRequest: request => dispatcher.receive(request),
      mayOverlap: () => false,
    })
    const administrator = await connect()
    const ids = { open: (await createTopic(administrator, 'open')).topicId, secret: (await createTopic(administrator, 'secret')).topicId }
    for (const name of BOTH) await produce(administrator, name, batchOf('a'))
    await administrator.ask(FindCoordinator, 4, { keyType: 0, coordinatorKeys: ['committed'] })
    await administrator.ask(OffsetCommit, 8, {
      groupId: 'committed',
      ...commitMember(),
      topics: BOTH.map(name => ({ name, partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }] })),
    })

    const answer = await ask(await RawClient.connect(world.env('client'), PORT), ids)
    expect(answer).toMatchObject(expected(ids) as object)
    await server.close({ graceMs: 0 })
    expect(failures).toEqual([])
  })
})

test('the table names every API whose handler depends on permissions', () => {
  const tested = new Set(CASES.map(({ api }) => api.key))
  expect(ADVERTISED.map(({ apiKey }) => apiKey).filter(key => !tested.has(key))).toEqual([
    SaslHandshake.key,
    ApiVersions.key,
    SaslAuthenticate.key,
  ])
})
