// A request that names several resources changes nothing about those that the client is denied. ../authorization.test.ts has the responses.
import { expect, test } from 'vitest'
import { ADVERTISED } from '../../../src/broker/advertised.ts'
import type { Broker } from '../../../src/broker/broker.ts'
import { sleep } from '../../../src/env/env.ts'
import { Produce } from '../../../src/protocol/api/00-produce.ts'
import { Metadata } from '../../../src/protocol/api/03-metadata.ts'
import { OffsetCommit } from '../../../src/protocol/api/08-offset-commit.ts'
import { FindCoordinator } from '../../../src/protocol/api/10-find-coordinator.ts'
import { CreateTopics } from '../../../src/protocol/api/19-create-topics.ts'
import { DeleteTopics } from '../../../src/protocol/api/20-delete-topics.ts'
import { DeleteRecords } from '../../../src/protocol/api/21-delete-records.ts'
import { InitProducerId } from '../../../src/protocol/api/22-init-producer-id.ts'
import { AddPartitionsToTxn } from '../../../src/protocol/api/24-add-partitions-to-txn.ts'
import { AddOffsetsToTxn } from '../../../src/protocol/api/25-add-offsets-to-txn.ts'
import { TxnOffsetCommit } from '../../../src/protocol/api/28-txn-offset-commit.ts'
import { CreateAcls } from '../../../src/protocol/api/30-create-acls.ts'
import { AlterConfigs } from '../../../src/protocol/api/33-alter-configs.ts'
import { CreatePartitions } from '../../../src/protocol/api/37-create-partitions.ts'
import { DeleteGroups } from '../../../src/protocol/api/42-delete-groups.ts'
import { IncrementalAlterConfigs } from '../../../src/protocol/api/44-incremental-alter-configs.ts'
import { OffsetDelete } from '../../../src/protocol/api/47-offset-delete.ts'
import { AlterClientQuotas } from '../../../src/protocol/api/49-alter-client-quotas.ts'
import { ConsumerGroupHeartbeat } from '../../../src/protocol/api/68-consumer-group-heartbeat.ts'
import { ShareGroupHeartbeat } from '../../../src/protocol/api/76-share-group-heartbeat.ts'
import { ShareFetch } from '../../../src/protocol/api/78-share-fetch.ts'
import { ShareAcknowledge } from '../../../src/protocol/api/79-share-acknowledge.ts'
import { StreamsGroupHeartbeat } from '../../../src/protocol/api/88-streams-group-heartbeat.ts'
import { AlterShareGroupOffsets } from '../../../src/protocol/api/91-alter-share-group-offsets.ts'
import { DeleteShareGroupOffsets } from '../../../src/protocol/api/92-delete-share-group-offsets.ts'
import { apiByKey } from '../../../src/protocol/api-table.ts'
import { encodeBatch } from '../../../src/protocol/records.ts'
import type { Api, RequestIn } from '../../../src/protocol/schema.ts'
import { uuidToBytes } from '../../../src/util/uuid.ts'
import { topologyOf } from '../../coordinators/group/streams/topology-of.ts'
import { CLIENT_PORT, hostOf, withCluster } from '../../node/cluster/test-cluster.ts'
import { batchOf, createTopic, produce, RawClient, records, withNode } from '../../node/test-node.ts'
import { testSeries } from '../../series.ts'

const BOTH = ['open', 'secret'] as const
const NEW = ['open-new', 'secret-new']
const [TOPIC, BROKER, GROUP] = [2, 4, 32]
const timeoutMs = 1000

interface Setup {
  readonly client: RawClient
  readonly ids: Readonly<Record<(typeof BOTH)[number], string>>
  readonly producer: { readonly transactionalId: string; readonly producerId: number; readonly producerEpoch: number }
}

interface Row {
  readonly api: Api
  readonly title: string
  readonly send: (setup: Setup) => Promise<unknown>
  /** Sent while everything is still allowed. */
  readonly before?: Row
  /** The only internal topic that counts. Default: all. */
  readonly stateTopic?: string
}

function row<A extends Api>(api: A, version: number, request: (setup: Setup) => RequestIn<A>, detail = ''): Row {
  return { api, title: `${api.name} v${version} ${detail}`.trim(), send: setup => setup.client.ask(api, version, request(setup)) }
}

const topics = <P>(partition: P, { ids }: Setup) =>
  BOTH.map(name => ({ name, topicName: name, topicId: ids[name], partitions: [partition] }))
const offsets = (setup: Setup) => topics({ partitionIndex: 0, committedOffset: 1, committedMetadata: null }, setup)
const commit = (groupId: string, version = 8) =>
  row(
    OffsetCommit,
    version,
    setup => ({ groupId, generationIdOrMemberEpoch: -1, memberId: '', topics: offsets(setup) }),
    `of group ${groupId}`,
  )
const txnCommit = (groupId: string, setup: Setup) => ({
  ...setup.producer,
  groupId,
  memberId: '',
  groupInstanceId: null,
  topics: offsets(setup),
})
const newTopics = (names: string[], numPartitions = 1) => ({
  topics: names.map(name => ({ name, numPartitions, replicationFactor: 1, assignments: [], configs: [] })),
  timeoutMs,
})
const grown = (names: readonly string[]) => ({
  topics: names.map(name => ({ name, count: 20, assignments: null })),
  timeoutMs,
  validateOnly: false,
})
const setting = (resourceType: number, resourceName: string, name: string) => ({
  resourceType,
  resourceName,
  configs: [{ name, value: '50000', configOperation: 0 }],
})
const member = { groupId: 'g', memberId: 'm' }
const joining = { ...member, memberEpoch: 0, rebalanceTimeoutMs: 10_000, subscribedTopicNames: [...BOTH], topicPartitions: [] }
const noTasks = { activeTasks: [], standbyTasks: [], warmupTasks: [], taskOffsets: null, taskEndOffsets: null }
const streaming = { ...joining, ...noTasks, endpointInformationEpoch: 0, processId: 'p', userEndpoint: null, clientTags: [] }
const fetching = { ...member, maxWaitMs: 100, minBytes: 1, maxRecords: 10, batchSize: 1, forgottenTopicsData: [] }
const accepted = { partitionIndex: 0, acknowledgementBatches: [{ firstOffset: 0, lastOffset: 0, acknowledgeTypes: [1] }] }

function writing({ ids, producer }: Setup, transactional: boolean, names: readonly string[] = BOTH) {
  const bytes = transactional ? encodeBatch({ records: records('a'), codec: 0, ...producer, baseSequence: 0, transactional }) : batchOf('a')
  const topicData = names.map(name => ({ name, topicId: ids[name as 'open'], partitionData: [{ index: 0, records: bytes }] }))
  return { transactionalId: transactional ? producer.transactionalId : null, acks: -1, timeoutMs, topicData }
}

const SHARE_START = row(AlterShareGroupOffsets, 0, setup => ({
  groupId: 'g',
  topics: topics({ partitionIndex: 0, startOffset: 0 }, setup),
}))
const SHARE_FETCH = {
  ...row(ShareFetch, 2, setup => ({
    ...fetching,
    shareSessionEpoch: 0,
    topics: topics({ partitionIndex: 0, acknowledgementBatches: [] }, setup),
  })),
  before: SHARE_START,
}
/** Lets the first of two large changes pass, and holds back the second. */
const QUOTA = row(AlterClientQuotas, 1, () => ({
  entries: [{ entity: [{ entityType: 'user', entityName: null }], ops: [{ key: 'controller_mutation_rate', value: 0.01, remove: false }] }],
  validateOnly: false,
}))
const SETTINGS = {
  'of topics': BOTH.map(name => setting(TOPIC, name, 'retention.ms')),
  'of groups': BOTH.map(name => setting(GROUP, name, 'consumer.session.timeout.ms')),
  'of a topic and a broker': [setting(TOPIC, 'open', 'retention.ms'), setting(BROKER, '1', 'log.retention.ms')],
  'of a broker twice, once invalid': ['log.retention.ms', 'listener.name.x.ssl.keystore.location'].map(name => setting(BROKER, '1', name)),
}

const ROWS: readonly Row[] = [
  ...[9, 13].map(version => row(Produce, version, setup => writing(setup, false))),
  ...[12, 13].map(version => row(Produce, version, setup => writing(setup, true), 'in a transaction')),
  row(Metadata, 12, () => ({ topics: NEW.map(name => ({ name })), allowAutoTopicCreation: true })),
  commit('g'),
  commit('g', 10),
  commit('secret'),
  row(CreateTopics, 7, () => newTopics(NEW)),
  { ...row(CreateTopics, 7, () => newTopics(['secret-new', 'secret-new'], 20), 'twice, under a quota'), before: QUOTA },
  row(DeleteTopics, 5, () => ({ topicNames: [...BOTH], timeoutMs })),
  row(DeleteTopics, 6, ({ ids }) => ({ topics: BOTH.map(name => ({ name: null, topicId: ids[name] })), timeoutMs })),
  { ...row(DeleteTopics, 5, () => ({ topicNames: ['secret', 'secret'], timeoutMs }), 'twice, under a quota'), before: QUOTA },
  row(DeleteRecords, 2, setup => ({ topics: topics({ partitionIndex: 0, offset: 1 }, setup), timeoutMs })),
  row(AddPartitionsToTxn, 3, setup => ({
    transactions: [],
    v3AndBelowTransactionalId: setup.producer.transactionalId,
    v3AndBelowProducerId: setup.producer.producerId,
    v3AndBelowProducerEpoch: setup.producer.producerEpoch,
    v3AndBelowTopics: topics(0, setup),
  })),
  row(TxnOffsetCommit, 5, setup => txnCommit('g', setup)),
  ...[AlterConfigs, IncrementalAlterConfigs].flatMap(api =>
    Object.entries(SETTINGS).map(([detail, resources]) => row(api, 1, () => ({ resources, validateOnly: false }), detail)),
  ),
  row(CreatePartitions, 3, () => grown(BOTH)),
  { ...row(CreatePartitions, 3, () => grown(['secret', 'secret']), 'twice, under a quota'), before: QUOTA },
  { ...row(DeleteGroups, 2, () => ({ groupsNames: [...BOTH] })), before: commit('secret') },
  { ...row(OffsetDelete, 0, setup => ({ groupId: 'g', topics: offsets(setup) })), before: commit('g') },
  row(ConsumerGroupHeartbeat, 1, () => joining),
  row(ShareGroupHeartbeat, 1, () => joining),
  row(StreamsGroupHeartbeat, 0, () => ({ ...streaming, topology: topologyOf('0: open | secret-new') })),
  SHARE_START,
  SHARE_FETCH,
  {
    ...row(ShareFetch, 2, setup => ({ ...fetching, shareSessionEpoch: 1, topics: topics(accepted, setup) }), 'with acknowledgements'),
    before: SHARE_FETCH,
  },
  { ...row(ShareAcknowledge, 2, setup => ({ ...member, shareSessionEpoch: 1, topics: topics(accepted, setup) })), before: SHARE_FETCH },
  // The group writes the list of its remaining topics again.
  {
    ...row(DeleteShareGroupOffsets, 0, setup => ({ groupId: 'g', topics: topics(0, setup) })),
    stateTopic: '__share_group_state',
    before: SHARE_START,
  },
]

/** Requests of a transaction of which no part is accepted. */
const WHOLLY_REFUSED: readonly Row[] = [
  row(Produce, 12, setup => writing(setup, true, ['secret'])),
  row(Produce, 12, setup => writing(setup, true, ['__consumer_offsets']), 'to an internal topic'),
  row(Produce, 12, setup => ({ ...writing(setup, true), acks: 2 }), 'with invalid acks'),
  row(AddOffsetsToTxn, 3, ({ producer }) => ({ ...producer, groupId: 'secret' })),
  row(TxnOffsetCommit, 5, setup => txnCommit('secret', setup), 'of a denied group'),
  row(TxnOffsetCommit, 5, setup => ({ ...txnCommit('g', setup), topics: offsets(setup).slice(1) }), 'of a denied topic'),
]

const CONFIG = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
}

/** Denies everything on the cluster, and on topics and groups whose names begin with `secret`. */
async function deny(client: RawClient) {
  const rule = { principal: 'User:ANONYMOUS', host: '*', operation: 2, permissionType: 2 }
  const prefixed = [2, 3].map(resourceType => ({ ...rule, resourceType, resourceName: 'secret', resourcePatternType: 4 }))
  await client.ask(CreateAcls, 3, {
    creations: [...prefixed, { ...rule, resourceType: 4, resourceName: 'kafka-cluster', resourcePatternType: 3 }],
  })
}

/** The metadata and logs of the denied resources, and the number of times that coordinators have written their name or id. */
async function deniedState({ image, replicas, shares }: Broker, { ids }: Setup, { stateTopic = '__' }: Row) {
  let written = ''
  for (const { log } of replicas.all().filter(({ topic }) => topic.startsWith(stateTopic))) {
    for (let offset = 0; offset < log.writtenOffset;) {
      const slice = await log.read({ offset, endOffset: log.writtenOffset, maxBytes: 1 << 20, minOneBatch: true })
      written += Buffer.concat(slice.chunks).toString('latin1')
      offset = slice.nextOffset
    }
  }
  const log = replicas.replicaOf(ids.secret, 0)?.log
  return structuredClone({
    metadata: [...image.topics, ...image.configs].filter(([name]) => /secret|^broker/.test(name)),
    offsets: [log?.logStartOffset, log?.logEndOffset],
    isInDelivery: shares!.find('g', { topicId: ids.secret, partition: 0 }) !== undefined,
    mentions: ['secret', uuidToBytes(ids.secret).toString('latin1')].map(text => written.split(text).length - 1),
  })
}

/** @returns the state before and after the request */
async function statesAround(
  request: Row,
  stateOf: (broker: Broker, setup: Setup, request: Row) => unknown,
  o: { readonly isDenied: boolean },
) {
  const states: unknown[] = []
  await withNode(async ({ connect, env, node }) => {
    const client = await connect()
    const ids = { open: (await createTopic(client, 'open')).topicId, secret: (await createTopic(client, 'secret')).topicId }
    for (const name of BOTH) await produce(client, name, batchOf('a'))
    for (const keyType of [0, 1]) await client.ask(FindCoordinator, 4, { keyType, coordinatorKeys: ['t'] })
    const { producerId, producerEpoch } = await client.ask(InitProducerId, 4, { transactionalId: 't', transactionTimeoutMs: 60_000 })
    const setup = { client, ids, producer: { transactionalId: 't', producerId: Number(producerId), producerEpoch } }
    for (const earlier of [request.before?.before, request.before]) await earlier?.send(setup)
    if (o.isDenied) await deny(client)
    states.push(await stateOf(node.broker, setup, request))
    await request.send(setup)
    await sleep(env.clock, 500)
    states.push(await stateOf(node.broker, setup, request))
  }, CONFIG)
  return states
}

testSeries(ROWS.map(each => [each.title, each] as const))('%s changes a resource only if it is allowed to', async (_, request) => {
  const allowed = await statesAround(request, deniedState, { isDenied: false })
  expect(allowed[1]).not.toEqual(allowed[0])
  const denied = await statesAround(request, deniedState, { isDenied: true })
  expect(denied[1]).toEqual(denied[0])
})

testSeries(WHOLLY_REFUSED.map(each => [each.title, each] as const))('a refused %s begins no transaction', async (_, request) => {
  const [before, after] = await statesAround(request, ({ replicas }) => replicas.all().map(({ log }) => log.logEndOffset), {
    isDenied: true,
  })
  expect(after).toEqual(before)
})

test('a broker that refuses deletions does not pass a denied one on to a controller that allows them', () =>
  withCluster(
    async cluster => {
      await cluster.start(4, { 'delete.topic.enable': 'false' })
      const client = await RawClient.connect(cluster.clientEnv, CLIENT_PORT, hostOf(4))
      await createTopic(client, 'secret')
      await deny(client)
      await client.ask(DeleteTopics, 5, { topicNames: ['secret'], timeoutMs })
      expect(cluster.partition('secret', 0, 4)).toBeDefined()
    },
    { properties: CONFIG },
  ))

test('every other API only reads, or needs a permission on a single resource', () => {
  const reads = /Describe|^List|^Read|^(Offset)?Fetch|^OffsetForLeaderEpoch|^FindCoordinator|^Sasl|^ApiVersions/
  const ofOneId = /^(Join|Leave|Sync)Group|^Heartbeat|^InitProducerId|^EndTxn|TopologyDescriptionUpdate/
  const ofCluster = /Acls|Quotas|Scram|RaftVoter|ShareGroupState|LogDirs|Reassignments|ElectLeaders|Features|UnregisterBroker|TxnMarkers/
  const tested = new Set([...ROWS, ...WHOLLY_REFUSED].map(({ api }) => api.name))
  const others = ADVERTISED.map(({ apiKey }) => apiByKey(apiKey)!.name).filter(name => !tested.has(name))
  expect(others.filter(name => ![reads, ofOneId, ofCluster].some(kind => kind.test(name)))).toEqual([])
})
