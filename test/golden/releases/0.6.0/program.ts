// A program of a user of release 0.6.0. It uses every function, class, method and option that the release offered, so it must compile and
// run with every later one. It is never changed: a later release gets a program of its own, or adds to its own folder.
import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import {
  type Admin,
  type AdminOptions,
  type AdminSettings,
  type Assignment,
  type AssignorName,
  type BrokerDescription,
  type ClusterDescription,
  type CommittedOffset,
  type Compression,
  ConfigError,
  type ConsumedRecord,
  type Consumer,
  type ConsumerGroupMetadata,
  type ConsumerSettings,
  type CreatedTopic,
  type DeletedRecords,
  type DeliveredRecord,
  type Election,
  type ElectionType,
  EnvError,
  type FeatureDescription,
  type GroupDescription,
  type GroupFilter,
  type GroupListing,
  type GroupMemberDescription,
  type GroupSettings,
  type GroupState,
  Kafka,
  KafkaError,
  type KafkaOptions,
  type KafkaSettings,
  type LogDescription,
  type LogDirDescription,
  type Logger,
  type LogLevel,
  type NewTopic,
  type OffsetToCommit,
  type OngoingReassignment,
  type PartitionDescription,
  type Producer,
  type ProducerRecord,
  type ProducerSettings,
  parseProperties,
  type QuorumDescription,
  type QuorumReplica,
  type RaftVoter,
  type Reassignment,
  type ReassignmentResult,
  type RebalanceListener,
  type RecordsToDelete,
  type RunningNode,
  type StartNodeOptions,
  startNode,
  type TopicDescription,
  type TopicListing,
  type TopicPartition,
  type Acl,
  type AclAdmin,
  type AclFilter,
  type AutoOffsetReset,
  type BearerToken,
  type ClientCredentialsOptions,
  type ClientEvent,
  type ClientEvents,
  type ClientQuota,
  type ConfigDescription,
  type ConfigEntry,
  type ConfigResource,
  type ConfigUpdate,
  type Connectivity,
  type Format,
  type FoundOffset,
  type GroupEvent,
  type IsolationLevel,
  type ListenerAddress,
  type NewAcl,
  type NewUser,
  type NodeTls,
  type OffsetSpec,
  type OpenTransaction,
  type Outcome,
  type PartitionChoice,
  type Partitioner,
  type Pem,
  type QuotaAdmin,
  type QuotaChange,
  type QuotaTarget,
  type RecordHeader,
  type RunOptions,
  type RunSettings,
  type RunningSchemaRegistry,
  type SaslOptions,
  type SchemaIssue,
  type SchemaRegistryOptions,
  type SchemaResult,
  type ShareConsumer,
  type ShareConsumerSettings,
  type ShareRunOptions,
  type SharedRecord,
  type StandardSchema,
  type TlsOptions,
  type TopicFormats,
  type Transaction,
  type TransactionAdmin,
  type TransactionDescription,
  type TransactionFilter,
  type TransactionListing,
  type TransactionState,
  type TypedInput,
  type TypedRecord,
  type TypedTopic,
  type UserAdmin,
  type UserDescription,
  type UserMechanism,
  bytes,
  clientCredentials,
  confluent,
  DecodeError,
  json,
  startSchemaRegistry,
  text,
  type ChangeOptions,
  type CloseOptions,
  type DescribeClusterOptions,
  type HangingTransaction,
  type ListGroupOffsetsOptions,
  type ListOffsetsOptions,
  type ListTopicsOptions,
  type NewPartitions,
  type OffsetQuery,
  type PollOptions,
  type ProducerIdentifier,
  type RemoveUserOptions,
  type RestoreOptions,
  type RestoreProgress,
  type RestoreReport,
  type RestoredGroup,
  type RestoredPartition,
  type RestoredTopic,
  type TierSpec,
  restore,
  type AbortedRecords,
  type DamagedPartition,
  type MissingOffsets,
  type ReplacedMetadata,
} from 'ottla'
import { Kafka as ClientAlone } from 'ottla/client'
import kafkajs from 'ottla/kafkajs'
import {
  type Anomaly,
  type AnomalyKind,
  Cluster,
  type ClusterNode,
  checkHistory,
  type HistoryEvent,
  type HistoryFacts,
  HistoryRecorder,
  historyLine,
  type NodeState,
  type OneWay,
  type Place,
  parseHistoryLine,
  type RecordedConsumer,
  type RecordedProducer,
  type RecordToNote,
  type SeenRecord,
  type StartClusterOptions,
  startCluster,
  type WaitOptions,
  type CausedFault,
  type ClientRequest,
  type RecordableProducer,
  type RecordedTransaction,
  type RequestFault,
  type RequestFilter,
  Snapshot,
  type ClockJumpOptions,
  type KillOptions,
  type SlowDiskOptions,
  type WaitForAllInSyncOptions,
  type WaitForLeaderOptions,
  type CoordinatorKey,
  type ExpelOptions,
  type MoveOptions,
  type Throttle,
  type ExposedPort,
  KafkaContainer,
  StartedKafkaContainer,
} from 'ottla/testing'
import {
  type DefineSimulation,
  type Expect,
  type Fault,
  type FaultType,
  type Program,
  type SimulatedKafka,
  type Simulation,
  type SimulationBody,
  type SimulationOptions,
  type ValueMatchers,
  type RunOptions as ProgramOptions,
  simulate,
  simulationTest,
  type QueryResult,
  type ServeHandler,
  type SimulatedPostgres,
} from 'ottla/simulation'

const said: string[] = []
const logger: Logger = {
  threshold: { level: 'info' },
  log(level: LogLevel, event: string, fields?: Readonly<Record<string, unknown>>) {
    said.push(`${level} ${event} ${Object.keys(fields ?? {}).length}`)
  },
}
const folder = mkdtempSync(join(tmpdir(), 'ottla-program-'))

async function nodes(): Promise<void> {
  const unknown: string[] = []
  const config: Record<string, string> = { ...parseProperties('num.partitions=2\nmy.own.key=1\n') }
  const options: StartNodeOptions = {
    dataDirectory: join(folder, 'node'),
    memory: false,
    port: 0,
    config,
    onUnknownKey: (key, sentence) => void unknown.push(`${key}: ${sentence}`),
    logger,
    gossip: false,
    signal: new AbortController().signal,
  }
  const node: RunningNode = await startNode(options)
  assert.equal(node.nodeId, 1)
  assert.equal(node.bootstrapServers, `127.0.0.1:${node.port}`)
  assert.equal(node.listeners[0]?.port, node.port)
  assert.equal(typeof node.listeners[0]?.name, 'string')
  assert.equal(node.listeners[0]?.host, '127.0.0.1')
  assert.equal(node.internalListener, null)
  assert.equal(typeof node.clusterId, 'string')
  assert.match(unknown.join(), /my\.own\.key/)
  const failed: Promise<Error> = node.failed
  assert.equal(await Promise.race([failed, node.close()]), undefined)

  await using inMemory = await startNode({ memory: true })
  assert.notEqual(inMemory.port, 9092)
  await assert.rejects(startNode({ memory: true, config: { 'num.partitions': '-7' } }), (error: unknown) => {
    assert(error instanceof ConfigError)
    assert.equal(error.name, 'ConfigError')
    return error.key === 'num.partitions'
  })
  await assert.rejects(startNode({ memory: true, port: inMemory.port }), (error: unknown) => {
    assert(error instanceof EnvError)
    assert.equal(error.name, 'EnvError')
    return error.code === 'EADDRINUSE'
  })
  assert.equal(new ConfigError('a.key', 'is wrong').key, 'a.key')
  assert.equal(new EnvError('ENOENT', 'not there', { cause: 'nothing' }).cause, 'nothing')
  const own = new KafkaError(3, 'no such topic', { cause: 'nothing' })
  assert.deepEqual([own.name, own.code, own.codeName, own.retriable], ['KafkaError', 3, 'UNKNOWN_TOPIC_OR_PARTITION', true])
}

const kafkaSettings = (bootstrapServers: string): KafkaSettings => ({
  bootstrapServers: bootstrapServers.split(','),
  clientId: 'program',
  requestTimeoutMs: 20_000,
  connectTimeoutMs: 5000,
  retryBackoffMs: 20,
  retryBackoffMaxMs: 200,
})

async function producing(kafka: Kafka): Promise<void> {
  const compression: Compression = 'gzip'
  const settings: ProducerSettings = {
    acks: -1,
    idempotent: true,
    lingerMs: 1,
    batchBytes: 10_000,
    maxRequestBytes: 500_000,
    compression,
    partitioner: ({ topic, key, value, partitionCount }) =>
      topic === 'orders' && key !== null && value !== null && partitionCount === 2 ? 0 : undefined,
    deliveryTimeoutMs: 20_000,
    metadataTimeoutMs: 10_000,
    maxInFlightRequests: 3,
    bufferBytes: 1_000_000,
    allowAutoTopicCreation: false,
  }
  const producer: Producer = kafka.producer(settings)
  const record: ProducerRecord = { topic: 'orders', key: 'a', value: 'apples', headers: { trace: 'one' }, timestamp: 1_700_000_000_000 }
  const first: DeliveredRecord = await producer.send(record)
  assert.deepEqual(first, { topic: 'orders', partition: 0, offset: 0, timestamp: 1_700_000_000_000 })
  const more = producer.sendBatch([
    { topic: 'orders', partition: 0, key: Buffer.from('b'), value: Buffer.from('pears'), headers: [{ key: 'trace', value: null }] },
    { topic: 'orders', partition: 0, key: null, value: null },
  ])
  assert.equal(typeof producer.bufferedBytes, 'number')
  await producer.ready()
  await producer.flush()
  assert.deepEqual((await more).map(({ offset }) => offset), [1, 2])
  await producer.close({ timeoutMs: 5000 })
  await using other = kafka.producer({ acks: 1 })
  await other.send({ topic: 'orders', partition: 1, value: 'alone' })
}

async function reading(kafka: Kafka): Promise<void> {
  const settings: ConsumerSettings = {
    autoOffsetReset: 'earliest',
    isolationLevel: 'read_committed',
    fetchMaxWaitMs: 100,
    fetchMinBytes: 1,
    fetchMaxBytes: 1_000_000,
    partitionMaxBytes: 100_000,
    maxBufferedBytes: 2_000_000,
    maxBatchBytes: 10_000_000,
    operationTimeoutMs: 20_000,
  }
  const consumer: Consumer = kafka.consumer(settings)
  const place: Assignment = { topic: 'orders', partition: 0, position: 'earliest' }
  consumer.assign([place, { topic: 'orders', partition: 1, position: { timestamp: 0 } }])
  assert.equal(consumer.assignment.length, 2)
  const second: TopicPartition = { topic: 'orders', partition: 1 }
  consumer.pause([second])
  assert.deepEqual(consumer.paused, [second])
  const records: ConsumedRecord[] = []
  while (records.length < 3) records.push(...(await consumer.poll({ maxWaitMs: 1000, maxRecords: 2 })))
  const { topic, partition, offset, timestamp, key, value, headers, leaderEpoch } = records[0]!
  assert.deepEqual([topic, partition, offset, timestamp, String(key), String(value)], ['orders', 0, 0, 1_700_000_000_000, 'a', 'apples'])
  assert.deepEqual([headers[0]?.key, String(headers[0]?.value), leaderEpoch >= 0], ['trace', 'one', true])
  assert.equal(await consumer.position({ topic: 'orders', partition: 0 }), 3)
  assert.deepEqual(await consumer.endOffsets([second]), [{ ...second, offset: 1 }])
  consumer.resume([second])
  consumer.seek({ topic: 'orders', partition: 0, position: { offset: 2, leaderEpoch } })
  consumer.seek({ topic: 'orders', partition: 0, position: 'latest' })
  for await (const { value } of consumer) {
    assert.equal(String(value), 'alone')
    break
  }
  await consumer.close()
}

async function inGroups(kafka: Kafka, admin: Admin): Promise<void> {
  const partitionAssignors: readonly AssignorName[] = ['range', 'roundrobin', 'sticky', 'cooperative-sticky']
  const group: GroupSettings = {
    groupId: 'billing',
    groupInstanceId: 'one',
    sessionTimeoutMs: 10_000,
    heartbeatIntervalMs: 1000,
    maxPollIntervalMs: 60_000,
    partitionAssignors,
    autoCommit: false,
    autoCommitIntervalMs: 1000,
    metadataMaxAgeMs: 10_000,
  }
  const told: string[] = []
  const listener: RebalanceListener = {
    onPartitionsAssigned: partitions => void told.push(`assigned ${partitions.length}`),
    onPartitionsRevoked: async partitions => void told.push(`revoked ${partitions.length}`),
    onPartitionsLost: partitions => void told.push(`lost ${partitions.length}`),
  }
  await using consumer = kafka.consumer({ ...group, autoOffsetReset: 'earliest' })
  consumer.subscribe(['orders'], listener)
  let count = 0
  while (count < 4) count += (await consumer.poll({ maxWaitMs: 1000 })).length
  assert.deepEqual(told, ['assigned 2'])
  assert.deepEqual(consumer.subscription, ['orders'])
  const metadata: ConsumerGroupMetadata = consumer.groupMetadata
  assert.deepEqual([metadata.groupId, metadata.groupInstanceId, metadata.generationId > 0], ['billing', 'one', true])
  assert.notEqual(metadata.memberId, '')
  await consumer.commit()
  const offset: OffsetToCommit = { topic: 'orders', partition: 0, offset: 2, leaderEpoch: 0, metadata: 'here' }
  await consumer.commitAsync([offset])
  const committed: (CommittedOffset | undefined)[] = await consumer.committed([{ topic: 'orders', partition: 0 }])
  assert.deepEqual([committed[0]?.offset, committed[0]?.metadata, committed[0]?.leaderEpoch], [2, 'here', 0])

  const filter: GroupFilter = { states: ['Stable'], types: ['classic'] }
  const listed: GroupListing[] = await admin.listGroups(filter)
  assert.deepEqual(listed, [{ groupId: 'billing', protocolType: 'consumer', state: 'Stable', type: 'classic' }])
  const [described]: GroupDescription[] = await admin.describeGroups(['billing'])
  const state: GroupState = described!.state
  assert.deepEqual([described!.groupId, state, described!.protocolType, described!.protocol], ['billing', 'Stable', 'consumer', 'range'])
  assert(described!.coordinatorId > 0)
  const member: GroupMemberDescription = described!.members[0]!
  assert.deepEqual([member.memberId, member.groupInstanceId, member.clientId], [metadata.memberId, 'one', 'program'])
  assert.deepEqual([typeof member.host, member.assignment.length], ['string', 2])

  await consumer.unsubscribe()
  consumer.subscribe(/^nothing-like-it$/)
  await consumer.unsubscribe()
  assert.deepEqual(told, ['assigned 2', 'revoked 2'])
}

async function offsetsOfGroups(admin: Admin): Promise<void> {
  await admin.alterGroupOffsets('night', [{ topic: 'orders', partition: 0, offset: 1 }, { topic: 'orders', partition: 1, offset: 0 }])
  const partitions = [{ topic: 'orders', partition: 0 }]
  assert.equal((await admin.listGroupOffsets('night', { partitions }))[0]?.offset, 1)
  await admin.deleteGroupOffsets('night', partitions)
  assert.equal((await admin.listGroupOffsets('night')).length, 1)
  await admin.deleteGroups(['night'])
}

async function topics(admin: Admin): Promise<void> {
  const options: AdminOptions = { timeoutMs: 20_000 }
  const wanted: NewTopic[] = [
    { name: 'orders', numPartitions: 2, replicationFactor: 3, configs: { 'retention.ms': '-1' } },
    { name: 'placed', assignments: [[1, 2]] },
  ]
  await admin.createTopics(wanted, { ...options, validateOnly: true })
  const created: CreatedTopic[] = await admin.createTopics(wanted, options)
  assert.deepEqual(created.map(({ name, numPartitions, replicationFactor }) => [name, numPartitions, replicationFactor]), [['orders', 2, 3], ['placed', 1, 2]])
  await admin.createPartitions([{ name: 'placed', count: 2, assignments: [[2, 3]] }], { validateOnly: false })
  const [placed]: TopicDescription[] = await admin.describeTopics(['placed'])
  const partition: PartitionDescription = placed!.partitions[1]!
  assert.deepEqual([partition.partition, partition.replicas, partition.isr.length > 0], [1, [2, 3], true])
  assert.deepEqual([partition.leaderId > 0, partition.leaderEpoch >= 0], [true, true])
  const listed: TopicListing[] = await admin.listTopics({ includeInternal: false })
  assert.deepEqual(listed.map(({ name, topicId, isInternal }) => [name, topicId === created.find(topic => topic.name === name)?.topicId, isInternal]), [['orders', true, false], ['placed', true, false]])
}

async function records(admin: Admin): Promise<void> {
  const wanted: RecordsToDelete[] = [{ topic: 'orders', partition: 0, beforeOffset: 1 }, { topic: 'orders', partition: 1, beforeOffset: 'all' }]
  const deleted: DeletedRecords[] = await admin.deleteRecords(wanted)
  assert.deepEqual(deleted.map(({ logStartOffset }) => logStartOffset), [1, 1])
  const found = await admin.listOffsets(
    [{ topic: 'orders', partition: 0, spec: 'earliest' }, { topic: 'orders', partition: 0, spec: 'maxTimestamp' }],
    { isolationLevel: 'read_committed' },
  )
  assert.deepEqual([found[0]!.offset, found[0]!.topic, found[0]!.partition, typeof found[1]!.timestamp, typeof found[1]!.leaderEpoch], [1, 'orders', 0, 'number', 'number'])
}

async function configs(admin: Admin): Promise<void> {
  await admin.incrementalAlterConfigs(
    [{ type: 'topic', name: 'orders', operations: [{ operation: 'set', name: 'retention.ms', value: '100000000' }, { operation: 'delete', name: 'segment.ms' }] }],
    { validateOnly: false },
  )
  const [described] = await admin.describeConfigs([{ type: 'topic', name: 'orders', keys: ['retention.ms'] }])
  assert.deepEqual([described!.type, described!.name], ['topic', 'orders'])
  const entry = described!.entries[0]!
  assert.deepEqual([entry.name, entry.value, entry.source, entry.type], ['retention.ms', '100000000', 'topic', 'long'])
  assert.deepEqual([entry.isDefault, entry.isReadOnly, entry.isSensitive, entry.synonyms[0]?.source], [false, false, false, 'topic'])
}

async function cluster(admin: Admin): Promise<void> {
  const described: ClusterDescription = await admin.describeCluster({ includeFencedBrokers: true })
  const broker: BrokerDescription = described.brokers[0]!
  assert.deepEqual([described.brokers.length, described.controllerId > 0, typeof described.clusterId], [3, true, 'string'])
  assert.deepEqual([broker.nodeId, broker.host, broker.port > 0, broker.rack, broker.isFenced], [1, '127.0.0.1', true, null, false])

  const quorum: QuorumDescription = await admin.describeMetadataQuorum()
  assert.deepEqual([quorum.leaderId > 0, quorum.leaderEpoch > 0, quorum.highWatermark > 0, quorum.observers], [true, true, true, []])
  const follower: QuorumReplica = quorum.voters.find(({ nodeId }) => nodeId !== quorum.leaderId)!
  const times = [follower.logEndOffset, follower.lastFetchTimestamp, follower.lastCaughtUpTimestamp]
  assert(times.every(time => typeof time === 'number'))
  const voter: RaftVoter = { nodeId: follower.nodeId, directoryId: follower.directoryId! }
  await admin.removeRaftVoter(voter)
  await admin.addRaftVoter(voter)

  const features: FeatureDescription[] = await admin.describeFeatures(1)
  const { name, level, minLevel, maxLevel } = features.find(feature => feature.name === 'ottla.version')!
  assert(minLevel <= level && level <= maxLevel)
  await admin.upgradeFeatures({ [name]: level }, { validateOnly: true })

  const directories: LogDirDescription[] = await admin.describeLogDirs(1)
  const { path, error, totalBytes, usableBytes, partitions } = directories[0]!
  assert.deepEqual([typeof path, error, typeof totalBytes, typeof usableBytes], ['string', undefined, 'number', 'number'])
  const log: LogDescription = partitions.find(({ topic }) => topic === 'orders')!
  assert.deepEqual([log.partition >= 0, log.sizeBytes > 0, log.offsetLag, log.isFuture], [true, true, 0, false])

  const type: ElectionType = 'preferred'
  const elections: Election[] = await admin.electLeaders(type, [{ topic: 'orders', partition: 0 }])
  assert.deepEqual(elections.map(election => [election.topic, election.partition, typeof election.elected, election.error]), [['orders', 0, 'boolean', undefined]])

  const reassignment: Reassignment = { topic: 'placed', partition: 0, replicas: [2, 3] }
  const results: ReassignmentResult[] = await admin.alterPartitionReassignments([reassignment])
  assert.deepEqual(results, [{ topic: 'placed', partition: 0, error: undefined }])
  for (let moving: OngoingReassignment[]; (moving = await admin.listPartitionReassignments()).length > 0; ) {
    const { topic, partition, replicas, addingReplicas, removingReplicas } = moving[0]!
    assert.deepEqual([topic, partition, replicas.length > 0, addingReplicas.length + removingReplicas.length > 0], ['placed', 0, true, true])
  }
}

async function clusters(): Promise<void> {
  const options: StartClusterOptions = {
    nodes: 3,
    onDisk: false,
    config: { 'auto.create.topics.enable': 'true' },
    nodeConfig: { 2: { 'num.partitions': '1' } },
    logger,
  }
  const running: Cluster = await startCluster(options)
  assert(running instanceof Cluster)
  assert.equal(typeof running.clusterId, 'string')
  const kafkaOptions: KafkaOptions = { ...kafkaSettings(running.bootstrapServers), logger }
  await using kafka = new Kafka(kafkaOptions)
  const adminSettings: AdminSettings = { timeoutMs: 30_000 }
  await using admin = kafka.admin(adminSettings)
  await topics(admin)
  await producing(kafka)
  await reading(kafka)
  await inGroups(kafka, admin)
  await offsetsOfGroups(admin)
  await records(admin)
  await configs(admin)
  await cluster(admin)
  await faults(running)
  await history(running, kafka)
  await admin.deleteTopics(['placed'])

  const wait: WaitOptions = { timeoutMs: 20_000 }
  await running.stop(3)
  await running.waitFor('node 3 is down', () => running.nodes[2]?.state === 'stopped', wait)
  await running.waitFor('the cluster knows it', async () => (await admin.describeCluster()).brokers.length === 2)
  await admin.unregisterBroker(3)
  await admin.close()
  await kafka.close()
  await running.check()
  await running.close()
}

async function faults(running: Cluster): Promise<void> {
  const node: ClusterNode = running.nodes[0]!
  const state: NodeState = node.state
  assert.deepEqual([node.id, state, node.bootstrapServers.length > 0], [1, 'running', true])
  await running.waitForAllInSync({ topic: 'orders', timeoutMs: 20_000 })
  const leader = running.leaderOf('orders', 0)!
  assert(running.isrOf('orders', 0).includes(leader))
  await running.kill(leader, { power: true })
  await running.waitForLeader('orders', 0, { not: leader, timeoutMs: 20_000 })
  await running.restart(leader)
  const controller = running.controller() ?? (await running.waitForController())
  await running.pause(controller)
  await running.waitForController({ not: controller, timeoutMs: 20_000 })
  await running.resume(controller)
  const clients: Place = 'clients'
  const oneWay: OneWay = { from: [clients], to: [2] }
  await running.partition([1], [2])
  await running.partition(oneWay)
  await running.heal()
  await running.waitForAllInSync()
}

async function history(running: Cluster, kafka: Kafka): Promise<void> {
  const recorder = new HistoryRecorder({ wallTime: () => 1 })
  const producer: RecordedProducer = recorder.producer(kafka, 'writer', { lingerMs: 0 })
  const consumer: RecordedConsumer = recorder.consumer(kafka, 'reader', { groupId: 'judged', autoOffsetReset: 'earliest' })
  await kafka.admin().createTopics([{ name: 'judged', numPartitions: 1 }])
  const record: RecordToNote = { topic: 'judged', partition: 0, key: 'a', value: 'b' }
  assert.equal((await producer.send(record)).offset, 0)
  await producer.close()
  consumer.subscribe(['judged'])
  while ((await consumer.poll({ maxWaitMs: 1000, maxRecords: 10 })).length === 0);
  await consumer.commit()
  await consumer.close()
  const alone = recorder.consumer(kafka, 'other reader')
  alone.assign([{ topic: 'judged', partition: 0, position: 'earliest' }])
  await alone.close()
  await recorder.lookAtEnd(kafka, [{ topic: 'judged', partition: 0 }])
  const facts: HistoryFacts = {
    flushesFirst: () => true,
    hasGaps: () => false,
    leadersDie: false,
    readersFinish: true,
    groupsGoForward: true,
  }
  assert.deepEqual(checkHistory(recorder.events, facts), [])
  const lines = recorder.events.map(historyLine)
  const events: HistoryEvent[] = lines.map((line, index) => parseHistoryLine(line, index))
  assert.deepEqual(events, recorder.events)
  const place = { topic: 'judged', partition: 0 }
  const group = { group: 'judged', since: 0 }
  const others: HistoryEvent[] = [
    { type: 'refused', id: 'a', certain: true, reason: 'TOO_LARGE' },
    { type: 'read', ...place, reader: 'r', records: [] },
    { type: 'highWatermark', ...place, leaderEpoch: 1, offset: 1 },
    { type: 'powerCut' },
    { type: 'damaged', ...place },
    { type: 'deletedRecords', ...place, lowWatermark: 1 },
    { type: 'led', ...place, incarnation: 1, leaderEpoch: 2 },
    { type: 'producerId', producerId: 1, producerEpoch: 0 },
    { type: 'groupJoined', ...group, member: 'm', generation: 1, isFormed: true },
    { type: 'groupPlanned', ...group, generation: 1, shares: new Map([['m', ['judged-0']]]) },
    { type: 'groupAssigned', ...group, member: 'm', generation: 1, partitions: ['judged-0'] },
    { type: 'groupCommit', ...group, member: 'm', generation: 1, partition: 'judged-0', offset: 1, outcome: 'done' },
    { type: 'groupSaw', ...group, partition: 'judged-0', offset: 1 },
    { type: 'groupGiven', ...group, partition: 'judged-0', from: 0, to: 1 },
    { type: 'groupMoved', ...group, partition: 'judged-0' },
  ]
  assert.deepEqual(others.map((event, index) => parseHistoryLine(historyLine(event), index)), others)
  const seen: SeenRecord = { offset: 0, id: undefined, intact: true }
  const lost: Anomaly[] = checkHistory([
    { type: 'sent', topic: 't', partition: 0, id: 'a', producer: 'p', acks: -1, idempotent: true },
    { type: 'acked', id: 'a', offset: 1 },
    { type: 'final', topic: 't', partition: 0, logStartOffset: 0, endOffset: 1, records: [seen], timeMs: 1 },
  ])
  const kind: AnomalyKind = 'lost'
  const anomaly = lost.find(found => found.kind === kind)!
  assert.deepEqual([typeof anomaly.what, anomaly.timeMs], ['string', 1])
  assert.equal(running.nodes.length, 3)
}

async function onDisk(): Promise<void> {
  await (await startCluster({ nodes: 1, onDisk: true, logger })).close()
  const directory = join(folder, 'cluster')
  const first = await startCluster({ nodes: 1, directory, logger })
  const { clusterId } = first
  await first.close()
  await using again = await startCluster({ nodes: 1, directory, logger })
  assert.equal(again.clusterId, clusterId)
}

async function access(): Promise<void> {
  await using node = await startNode({
    memory: true,
    tls: true,
    users: { root: 'secret' },
    config: { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'super.users': 'User:root' },
    logger,
  })
  const listener: ListenerAddress = node.listeners[0]!
  assert.deepEqual([listener.port, node.caFile, node.http], [node.port, undefined, undefined])
  const ca: Pem = node.tls!.ca
  const tls: TlsOptions = { ca, servername: 'localhost', verifyHostname: true, rejectUnauthorized: true }
  const sasl: SaslOptions = { mechanism: 'scram-sha-256', username: 'root', password: 'secret' }
  const onConnectivity = (connectivity: Connectivity) => void said.push(connectivity.connected ? 'connected' : connectivity.reason)
  await using kafka = new Kafka({ bootstrapServers: node.bootstrapServers, tls, sasl, onConnectivity })
  const admin = kafka.admin()

  const users: UserAdmin = admin.users
  const mechanism: UserMechanism = 'scram-sha-512'
  const user: NewUser = { name: 'alice', password: 'apples', mechanisms: [mechanism], iterations: 4096 }
  await users.add(user)
  const known: UserDescription[] = await users.list()
  assert.deepEqual(known.find(({ name }) => name === 'alice')?.mechanisms, [{ mechanism, iterations: 4096 }])
  await users.remove('alice')

  const acls: AclAdmin = admin.acls
  const acl: NewAcl = { principal: 'User:alice', operation: 'READ', resourceType: 'TOPIC', resourceName: 'orders' }
  await acls.create([acl])
  const filter: AclFilter = { resourceName: 'orders', patternType: 'MATCH' }
  const stored: Acl[] = await acls.list(filter)
  assert.deepEqual(stored, [{ ...acl, permission: 'ALLOW', patternType: 'LITERAL', host: '*' }])
  assert.deepEqual(await acls.delete(filter), stored)

  const quotas: QuotaAdmin = admin.quotas
  const target: QuotaTarget = { ip: '127.0.0.9' }
  const change: QuotaChange = { ...target, quotas: { connection_creation_rate: 100 } }
  await quotas.alter([change])
  const set: ClientQuota[] = await quotas.list()
  assert.deepEqual(set, [change])

  const byHand: SaslOptions = { mechanism: 'PLAIN', authenticate: async send => void (await send(Buffer.from('\0root\0secret'))) }
  await using other = new ClientAlone({ bootstrapServers: node.bootstrapServers, tls, sasl: byHand })
  assert.equal((await other.admin().describeCluster()).clusterId, node.clusterId)

  const noKeys: NodeTls = { cert: 'none', key: 'none', passphrase: 'none', ca: 'none', clientAuth: 'required' }
  await assert.rejects(startNode({ memory: true, tls: noKeys, logger }))
}

async function tokens(): Promise<void> {
  const issuer = createServer((_request, response) => response.end('{"access_token":"abc","expires_in":60}')).listen(0, '127.0.0.1')
  await once(issuer, 'listening')
  const url = `http://127.0.0.1:${(issuer.address() as AddressInfo).port}/token`
  const options: ClientCredentialsOptions = { url, clientId: 'program', clientSecret: 'secret', scope: 'kafka' }
  const token: BearerToken = { value: await clientCredentials(options)(), extensions: { cluster: 'one' } }
  assert.equal(token.value, 'abc')
  issuer.closeAllConnections()
  issuer.close()
}

async function typed(kafka: Kafka): Promise<void> {
  const issue: SchemaIssue = { message: 'not a number', path: [] }
  const validate = (value: unknown): SchemaResult<number> => (typeof value === 'number' ? { value } : { issues: [issue] })
  const schema: StandardSchema<number> = { '~standard': { version: 1, vendor: 'program', validate, types: { input: 0, output: 0 } } }
  const formats: TopicFormats<number> = { value: confluent(schema, { schemaId: 7 }), key: text, tombstones: false }
  const counts: TypedTopic<number> = kafka.topic('counts', formats)
  const own: Format<unknown> = json
  assert.deepEqual([own.decode(Buffer.from(own.encode([1]))), String(bytes.encode(Buffer.from('a')))], [[1], 'a'])

  const sent: ClientEvents['ottla.producer.sent'][] = []
  const onSent = (event: unknown) => void sent.push(event as ClientEvents['ottla.producer.sent'])
  subscribe('ottla.producer.sent', onSent)
  const partitioner: Partitioner = ({ partitionCount }: PartitionChoice) => partitionCount - 1
  await using producer = kafka.producer({ partitioner })
  const header: RecordHeader = { key: 'trace', value: Buffer.from('one') }
  const input: TypedInput<number> = { key: 'a', value: 3, headers: [header] }
  await pipeline(Readable.from([counts.encode(input), { topic: 'counts', value: 'three' }]), producer.stream())
  await producer.flush()
  unsubscribe('ottla.producer.sent', onSent)
  const event: ClientEvent & Outcome = sent[0]!
  assert.deepEqual([event.clientId, typeof event.durationMs, sent[0]!.recordCount > 0], ['program', 'number', true])

  const committed: (GroupEvent & { offsets: readonly OffsetToCommit[] })[] = []
  const onCommitted = (told: unknown) => void committed.push(told as ClientEvents['ottla.consumer.committed'])
  subscribe('ottla.consumer.committed', onCommitted)
  const autoOffsetReset: AutoOffsetReset = 'earliest'
  const consumer = kafka.consumer({ groupId: 'counting', autoOffsetReset })
  consumer.subscribe(['counts'])
  const stop = new AbortController()
  const values: number[] = []
  const errors: Error[] = []
  const settings: RunSettings<TypedRecord<number>> = {
    decode: counts.decode,
    concurrency: 2,
    order: 'partition',
    retries: 0,
    onError: error => void (errors.push(error), stop.abort()),
    deadLetterTopic: 'counts.failed',
    signal: stop.signal,
  }
  const options: RunOptions<TypedRecord<number>> = { ...settings, each: ({ value }) => values.push(value) }
  await consumer.run(options)
  assert.deepEqual([values, errors[0] instanceof DecodeError], [[3], true])
  assert.equal(typeof (await consumer.lag())[0]?.lag, 'number')
  await consumer.close()
  unsubscribe('ottla.consumer.committed', onCommitted)
  assert.equal(committed[0]?.groupId, 'counting')
}

async function transactions(kafka: Kafka, admin: Admin): Promise<void> {
  const isolationLevel: IsolationLevel = 'read_committed'
  await using consumer = kafka.consumer({ groupId: 'copying', autoCommit: false, autoOffsetReset: 'earliest', isolationLevel })
  await using producer = kafka.producer({ transactionalId: 'copier', transactionTimeoutMs: 60_000 })
  const all: TransactionAdmin = admin.transactions
  const place = { topic: 'copies', partition: 0 }
  consumer.subscribe(['counts'])
  const stop = new AbortController()
  await consumer.run({
    signal: stop.signal,
    batch: () =>
      producer.transaction(async (transaction: Transaction) => {
        await transaction.sendBatch([{ ...place, value: 'copy' }])
        const open: OpenTransaction[] = await all.listOpen([place])
        assert.deepEqual([open[0]?.startOffset, typeof open[0]?.coordinatorEpoch, typeof open[0]?.lastTimestamp], [0, 'number', 'number'])
        const state: TransactionState = 'Ongoing'
        const filter: TransactionFilter = { states: [state] }
        const listed: TransactionListing[] = await all.list(filter)
        const [described]: TransactionDescription[] = await all.describe([listed[0]!.transactionalId])
        assert.deepEqual([described!.partitions, typeof described!.startedAt], [[place], 'number'])
        await transaction.commitOffsets(consumer, [{ topic: 'counts', partition: 0, offset: 2 }])
        stop.abort()
      }),
  })
  await all.abort(['copier'])
  await assert.rejects(all.abortHanging({ ...place, startOffset: 77 }), KafkaError)
  const spec: OffsetSpec = 'earliest'
  const found: FoundOffset[] = await admin.listOffsets([{ ...place, spec }])
  await using reader = kafka.consumer({ isolationLevel })
  reader.assign([{ ...place, position: { offset: found[0]!.offset } }])
  const [record] = (await once(reader.stream(), 'data')) as ConsumedRecord[]
  assert.equal(String(record!.value), 'copy')
}

async function queues(kafka: Kafka, admin: Admin): Promise<void> {
  const resource: ConfigResource = { type: 'group', name: 'jobs' }
  const update: ConfigUpdate = { ...resource, operations: [{ operation: 'set', name: 'share.auto.offset.reset', value: 'earliest' }] }
  await admin.incrementalAlterConfigs([update])
  const [described]: ConfigDescription[] = await admin.describeConfigs([resource])
  const entry: ConfigEntry | undefined = described!.entries.find(({ name }) => name === 'share.auto.offset.reset')
  assert.equal(entry?.value, 'earliest')
  const settings: ShareConsumerSettings = { groupId: 'jobs' }
  await using jobs: ShareConsumer = kafka.shareConsumer(settings)
  jobs.subscribe(['counts'])
  const stop = new AbortController()
  const deliveries: number[] = []
  const options: ShareRunOptions = { each: (job: SharedRecord) => void (deliveries.push(job.deliveryCount), stop.abort()), signal: stop.signal }
  await jobs.run(options)
  assert.equal(deliveries[0], 1)
}

async function registry(bootstrapServers: string): Promise<void> {
  const options: SchemaRegistryOptions = { bootstrapServers, host: '127.0.0.1', port: 0, allowedHosts: ['registry.example'], logger }
  await using running: RunningSchemaRegistry = await startSchemaRegistry(options)
  const headers = { 'content-type': 'application/vnd.schemaregistry.v1+json' }
  const answer = await fetch(`${running.url}/subjects/counts-value/versions`, { method: 'POST', headers, body: '{"schema":"\\"int\\""}' })
  assert.equal(((await answer.json()) as { id: number }).id, 1)
}

async function asKafkajs(bootstrapServers: string): Promise<void> {
  const kafka = new kafkajs.Kafka({ brokers: bootstrapServers.split(','), logLevel: kafkajs.logLevel.NOTHING })
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic: 'adapted', compression: kafkajs.CompressionTypes.GZIP, messages: [{ value: 'a' }] })
  await producer.disconnect()
  const consumer = kafka.consumer({ groupId: 'adapted' })
  await consumer.connect()
  await consumer.subscribe({ topic: 'adapted', fromBeginning: true })
  const first = await new Promise(resolve => void consumer.run({ eachMessage: async ({ message }) => resolve(String(message.value)) }))
  assert.equal(first, 'a')
  await consumer.disconnect()
}

async function recordedTransaction(kafka: Kafka): Promise<void> {
  const recorder = new HistoryRecorder()
  const producer = recorder.producer(kafka, 'copier', { transactionalId: 'recorded' })
  const consumer = recorder.consumer(kafka, 'reader', { groupId: 'recorded', autoOffsetReset: 'earliest' })
  consumer.subscribe(['counts'])
  while ((await consumer.poll({ maxWaitMs: 1000 })).length === 0);
  await producer.transaction(async (transaction: RecordedTransaction) => {
    await transaction.send({ topic: 'copies', partition: 0, value: 'recorded' })
    await transaction.commitOffsets(consumer)
  })
  consumer.rewind()
  assert(recorder.events.some(({ type }) => type === 'committing'))
  await Promise.all([producer.close(), consumer.close()])
}

async function failedRequests(running: Cluster, kafka: Kafka): Promise<void> {
  const filter: RequestFilter = { topic: 'failing', clientId: 'program', node: 1 }
  const fault: RequestFault = { ...filter, loseAnswer: true, times: 1 }
  const caused: CausedFault = running.fail('Produce', fault)
  const producer: RecordableProducer = kafka.producer({ transactionalId: 'failing' })
  assert.equal((await producer.transaction(transaction => transaction.send({ topic: 'failing', value: 'once' }))).offset, 0)
  await producer.close()
  assert.equal(caused.applied, 1)
  caused.undo()
  const [first]: readonly ClientRequest[] = running.requests('Produce', filter)
  assert.deepEqual([first!.api, first!.topics, first!.groups, typeof first!.answered], ['Produce', ['failing'], [], 'boolean'])
  await running.slowDisk(1, { delayMs: 1 })
  await running.fullDisk(1)
  await running.clockJump(1, { offsetMs: 1000 })
  await running.heal()
}

async function services(): Promise<void> {
  await using running = await startCluster({ nodes: 1, logger })
  await using kafka = new Kafka({ ...kafkaSettings(running.bootstrapServers), logger })
  const admin = kafka.admin()
  await admin.createTopics(['counts', 'counts.failed', 'copies', 'adapted', 'failing'].map(name => ({ name, numPartitions: 1 })))
  assert.deepEqual((await admin.describeMetadataQuorum()).clocksOff, [])
  await typed(kafka)
  await transactions(kafka, admin)
  await queues(kafka, admin)
  await registry(running.bootstrapServers)
  await asKafkajs(running.bootstrapServers)
  await recordedTransaction(kafka)

  const snapshot: Snapshot = await running.snapshot()
  const path = join(folder, 'snapshot')
  await snapshot.save(path)
  assert.equal(Snapshot.fromText(readFileSync(path)).toText(), snapshot.toText())
  await using copy = await startCluster({ from: await Snapshot.load(path), logger })
  assert.deepEqual([copy.clusterId, copy.tls], [running.clusterId, undefined])
  await failedRequests(running, kafka)
}

async function namedOptions(): Promise<void> {
  const config = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'super.users': 'User:ANONYMOUS' }
  await using running = await startCluster({ nodes: 1, config, logger })
  await using kafka = new Kafka({ bootstrapServers: running.bootstrapServers, logger })
  const admin = kafka.admin()
  const place = { topic: 'named', partition: 0 }
  const change: ChangeOptions = { validateOnly: false, timeoutMs: 20_000, signal: new AbortController().signal }
  await admin.createTopics([{ name: 'named', numPartitions: 1 }], change)
  const more: NewPartitions = { name: 'named', count: 2 }
  await admin.createPartitions([more], change)
  const topics: ListTopicsOptions = { includeInternal: false }
  const brokers: DescribeClusterOptions = { includeFencedBrokers: false }
  const positions: ListGroupOffsetsOptions = { partitions: [place] }
  assert.deepEqual([(await admin.listTopics(topics)).length, (await admin.describeCluster(brokers)).brokers.length], [1, 1])
  assert.deepEqual(await admin.listGroupOffsets('nobody', positions), [])

  await admin.addUser({ name: 'bob', password: 'bananas' })
  const removal: RemoveUserOptions = { mechanisms: ['scram-sha-256'] }
  await admin.removeUser('bob', removal)
  assert.deepEqual((await admin.listUsers()).map(({ mechanisms }) => mechanisms.length), [1])
  await admin.createAcls([{ principal: 'User:bob', operation: 'READ', resourceType: 'TOPIC', resourceName: 'named' }])
  assert.deepEqual(await admin.describeAcls(), await admin.deleteAcls({ resourceName: 'named' }))
  await admin.alterClientQuotas([{ user: 'bob', quotas: { producer_byte_rate: 1000 } }])
  assert.equal((await admin.describeClientQuotas()).length, 1)

  const producer = kafka.producer({ transactionalId: 'named' })
  await producer.transaction(async transaction => {
    await transaction.send({ ...place, value: 'one' })
    const [open]: ProducerIdentifier[] = await admin.listOpenTransactions([place])
    const [listed] = await admin.listTransactions()
    assert.deepEqual([listed!.producerId, listed!.exactProducerId], [open!.producerId, undefined])
    assert.equal((await admin.describeTransactions(['named']))[0]!.state, 'Ongoing')
  })
  const close: CloseOptions = { timeoutMs: 5000 }
  await producer.close(close)
  await admin.abortTransactions(['named'])
  const hanging: HangingTransaction = { ...place, startOffset: 77 }
  await assert.rejects(admin.abortHangingTransaction(hanging), KafkaError)
  await using consumer = kafka.consumer()
  consumer.assign([{ ...place, position: 'earliest' }])
  const poll: PollOptions = { maxWaitMs: 20_000, maxRecords: 1 }
  assert.equal((await consumer.poll(poll)).length, 1)
  await Promise.all([consumer.close(), kafka.close()])

  const slow: SlowDiskOptions = { delayMs: 1 }
  const jump: ClockJumpOptions = { offsetMs: 1 }
  const kill: KillOptions = { power: false }
  const leader: WaitForLeaderOptions = { not: 2, timeoutMs: 20_000 }
  const inSync: WaitForAllInSyncOptions = { topic: 'named' }
  await running.slowDisk(1, slow)
  await running.clockJump(1, jump)
  await running.heal()
  await running.kill(1, kill)
  await running.restart(1)
  assert.equal(await running.waitForLeader('named', 0, leader), 1)
  await running.waitForAllInSync(inSync)
}

async function archives(): Promise<void> {
  const [archive, keyFile, clusterSecretFile, dataDirectory] = ['archive', 'key', 'secret', 'again'].map(name => join(folder, name)) as [string, string, string, string]
  for (const file of [keyFile, clusterSecretFile]) writeFileSync(file, 'a text of at least thirty-two characters\n', { mode: 0o600 })
  const config = { 'archive.address': archive, 'archive.key.file': keyFile, 'archive.interval.ms': '100', 'remote.log.storage.system.enable': 'true' }
  await using node = await startNode({ memory: true, config, logger })
  await using kafka = new Kafka({ bootstrapServers: node.bootstrapServers, logger })
  const admin = kafka.admin()
  const place = { topic: 'kept', partition: 0 }
  await admin.createTopics([{ name: 'kept', numPartitions: 1, configs: { 'remote.storage.enable': 'true' } }])
  await kafka.producer().send({ ...place, value: 'one' })
  await admin.alterGroupOffsets('keeper', [{ ...place, offset: 1 }])
  const specs: TierSpec[] = ['earliestLocal', 'latestTiered', 'earliestPendingUpload']
  const isolation: ListOffsetsOptions = { isolationLevel: 'read_uncommitted' }
  for (const spec of specs) {
    const query: OffsetQuery = { ...place, spec }
    assert((await admin.listOffsets([query], isolation))[0]!.offset <= 0)
  }

  const preview: RestoreOptions = { archive, keyFile, clusterSecretFile, dataDirectory, nodes: 1, replicationFactor: 1, logger }
  const isArchived = () => restore(preview).then(({ groups, timeMs, consistentTimeMs }) => groups.length > 0 && timeMs === consistentTimeMs, () => false)
  while (!(await isArchived())) await new Promise(resolve => setTimeout(resolve, 100))
  const progress: RestoreProgress[] = []
  const choice = { at: new Date(), topics: ['kept', /^kept$/], keepRecords: true, acceptInconsistent: false, skipDamaged: true, execute: true }
  const report: RestoreReport = await restore({ ...preview, ...choice, onProgress: step => void progress.push(step), signal: new AbortController().signal })
  const { executed, archivedClusterId, damagedMoments, removedTopics, transactions, users, missingUsers, aclCount } = report
  assert.deepEqual([executed, archivedClusterId, removedTopics, users, missingUsers?.names, aclCount], [true, node.clusterId, [], [], undefined, 0])
  assert.deepEqual([damagedMoments.map(({ cause }) => cause), transactions.committed, transactions.aborted], [[], 0, 0])
  const damaged: readonly DamagedPartition[] = report.damagedPartitions
  const lost = ({ firstOffset, lastOffset, cause }: MissingOffsets) => `${firstOffset} to ${lastOffset}: ${cause}`
  const undone = ({ producerId, firstOffset, lastOffset }: AbortedRecords) => `${firstOffset} to ${lastOffset} of ${producerId}`
  assert.deepEqual(damaged.map(({ topic, partition, missing, aborted }) => [topic, partition, missing.map(lost), aborted.map(undone)]), [])
  const replaced: ReplacedMetadata | null = report.replacedMetadata
  assert.deepEqual([report.mayHavePartialTransactions, replaced && [replaced.cause, replaced.object, replaced.isLater, replaced.unnamedTopics]], [false, null])
  assert.equal(progress.at(-1)!.restoredBytes, progress.at(-1)!.totalBytes)
  const partition: RestoredPartition = report.topics[0]!.partitions[0]!
  assert.deepEqual([partition.logStartOffset, partition.endOffset, partition.behindSinceMs], [0, 1, null])
  await using again = await startNode({ dataDirectory, port: 0, logger })
  assert.equal(again.clusterId, report.clusterId)

  const beside = await restore({ archive, keyFile, ...choice, cluster: { bootstrapServers: node.bootstrapServers }, prefix: 'old.', logger })
  const topic: RestoredTopic = beside.topics[0]!
  const group: RestoredGroup = beside.groups[0]!
  assert.deepEqual([topic.name, topic.archivedName, topic.isPastRetention, group.groupId, group.refusal], ['old.kept', 'kept', false, 'old.keeper', null])
}

async function movesAndThrottles(): Promise<void> {
  await using cluster = await startCluster({ nodes: 3, timing: 'quick', logger })
  await using kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers, clientId: 'mover', logger })
  await kafka.admin().createTopics([{ name: 'moved', assignments: [[1, 2, 3]] }])
  await cluster.waitForAllInSync({ topic: 'moved' })
  const move: MoveOptions = { to: 2, timeoutMs: 30_000 }
  assert.deepEqual([await cluster.moveLeader('moved', 0, move), cluster.leaderOf('moved', 0)], [2, 2])

  const throttle: Throttle = { throttleMs: 10, api: 'Produce', times: 1 }
  cluster.throttle(throttle)
  cluster.fail('Produce', { topic: 'moved', partition: 0, error: 'NOT_ENOUGH_REPLICAS', times: 1 })
  assert.equal((await kafka.producer().send({ topic: 'moved', value: 'one' })).offset, 0)

  const consumer = kafka.consumer({ groupId: 'movers', groupInstanceId: 'first', autoOffsetReset: 'earliest', heartbeatIntervalMs: 100 })
  consumer.subscribe(['moved'])
  let count = 0
  const running = consumer.run({ each: () => void count++ })
  await cluster.waitFor('the record is read', () => count > 0)
  await cluster.rebalance('movers', { timeoutMs: 30_000 })
  const key: CoordinatorKey = { group: 'movers' }
  await cluster.waitForAllInSync()
  const before = cluster.coordinatorOf(key)
  assert.notEqual(await cluster.moveCoordinator(key), before)
  const member: ExpelOptions = { instanceId: 'first', timeoutMs: 30_000 }
  assert.equal((await cluster.expel('movers', member)).length, 1)
  await consumer.close()
  await running
}

async function containers(): Promise<void> {
  const ports: ExposedPort[] = [9093, '9093/tcp', { container: 9093, host: 0 }]
  class WithTwoPartitions extends KafkaContainer {
    protected override async beforeContainerCreated(): Promise<void> {
      await super.beforeContainerCreated()
      this.withEnvironment({ KAFKA_NUM_PARTITIONS: '2' })
    }
  }
  const planned = new WithTwoPartitions('confluentinc/cp-kafka:7.9.0').withExposedPorts(...ports).withNodes(1)
  const withoutEffect = [
    'withKraft', 'withZooKeeper', 'withName', 'withHostname', 'withLabels', 'withNetworkAliases', 'withExtraHosts', 'withStartupTimeout',
    'withWaitStrategy', 'withHealthCheck', 'withLogConsumer', 'withDefaultLogDriver', 'withReuse', 'withAutoRemove', 'withAutoCleanup',
    'withPullPolicy', 'withPlatform', 'withUser', 'withPrivilegedMode', 'withTmpFs', 'withUlimits', 'withResourcesQuota', 'withSharedMemorySize',
    'withSecurityOpt', 'withAddedCapabilities', 'withDroppedCapabilities', 'withIpcMode', 'withCopyToContainerOptions', 'withWorkingDir',
  ] as const
  for (const name of withoutEffect) assert.equal(planned[name](), planned)

  await using container = await planned.start()
  assert(container instanceof StartedKafkaContainer)
  assert.deepEqual([container.getMappedPort('9093', 'tcp'), container.getId()], [container.getFirstMappedPort(), container.getName()])
  assert.equal(container.cluster.nodes.length, 1)
  const bootstrapServers = `${container.getHost()}:${container.getMappedPort(9093)}`
  const send = async (): Promise<number> => {
    await using kafka = new Kafka({ bootstrapServers, logger })
    return (await kafka.producer().send({ topic: 'contained', partition: 1, value: 'one' })).offset
  }
  assert.equal(await send(), 0)
  await container.restart()
  assert.equal(await send(), 1)

  // These throw, because they need Docker. A later release may make them work.
  const refused = [
    planned.withNetwork, planned.withNetworkMode, planned.withBindMounts, planned.withCommand, planned.withEntrypoint,
    planned.withCopyFilesToContainer, planned.withCopyDirectoriesToContainer, planned.withCopyContentToContainer,
    planned.withCopyArchivesToContainer, planned.withSaslSslListener, container.exec, container.logs, container.commit, container.getLabels,
    container.getHostname, container.getIpAddress, container.getNetworkId, container.getNetworkNames, container.copyFilesToContainer,
    container.copyDirectoriesToContainer, container.copyContentToContainer, container.copyArchiveToContainer, container.copyArchiveFromContainer,
  ]
  assert(refused.every(method => typeof method === 'function'))
  assert.equal(await container.stop(), container)
}

async function simulatedServices(): Promise<void> {
  const options: SimulationOptions = { nodes: 1, seeds: 1, faults: [], schemaRegistry: true, cores: 1, keepFailures: false, realTimeoutMs: 100_000 }
  await simulate('each order is billed once, with a service and a database', options, async ({ kafka, run, serve, postgres, expect }) => {
    const database: SimulatedPostgres = await postgres()
    expect([database.url, database.host, database.user, database.password, database.database].map(part => typeof part)).not.toContain('undefined')
    expect(database.port).toBeGreaterThan(0)
    const sum: QueryResult<{ total: number }> = await database.query('select $1::int + 1 as total', [1])
    expect([sum.rows, sum.rowCount]).toEqual([[{ total: 2 }], 1])

    const prices: ServeHandler = request => new Response(new URL(request.url).pathname)
    serve('prices', prices)
    const answers: string[] = []
    run('pricing', async () => void answers.push(await (await fetch(`http://prices/${process.env['ARTICLE']}`)).text()), { env: { ARTICLE: 7 } })
    await kafka.until(() => answers.length > 0)
    expect(answers).toEqual(['/7'])

    expect((await fetch(`${kafka.schemaRegistry}/subjects`)).status).toBe(200)
    const topic = await kafka.createTopic({ replicas: [[1]] })
    await kafka.send(topic, { id: 1 }, { headerList: [{ key: 'trace', value: null }] })
    expect(await kafka.next<object>(topic)).toEqual({ id: 1 })
  })
}

async function simulations(): Promise<void> {
  const type: FaultType = 'slowDisk'
  const options: SimulationOptions = {
    nodes: 1,
    seeds: 1,
    faults: [type],
    config: { 'num.partitions': 1 },
    timeoutMs: 120_000,
    realTimeoutMs: 100_000,
    cores: 1,
    keepFailures: false,
  }
  const body: SimulationBody = async (simulation: Simulation) => {
    const kafka: SimulatedKafka = simulation.kafka
    const expect: Expect = simulation.expect
    const topic = await kafka.createTopic({ name: 'orders', partitions: 1, config: { 'retention.ms': -1 } })
    const seen: string[] = []
    const program: Program = ({ name, number }) => {
      const consumer = new Kafka({ bootstrapServers: kafka.brokers, clientId: `${name}-${number}`, logger }).consumer({ groupId: 'billing', autoOffsetReset: 'earliest' })
      consumer.subscribe([topic])
      void consumer.run({ each: ({ value }) => void seen.push(String(value)) })
      return () => consumer.close()
    }
    const processes: ProgramOptions = { copies: 1, restarts: true, argument: 'none' }
    simulation.run('billing', program, processes)
    const fault: Fault = { type, target: 'node-1', ms: 100 }
    await simulation.fault(fault)
    for (const id of [1, 2]) await kafka.send(topic, { id }, { key: 'a', headers: { trace: 'one' }, partition: 0, timestamp: Date.now() })
    expect(await kafka.next<object>(topic)).toEqual({ id: 1 })
    expect((await kafka.nextRecord(topic)).offset).toBe(1)
    await kafka.until(() => seen.length === 2)
    await kafka.settled('billing')
    await expect(kafka).toHaveLag('billing', 0)
    await expect(kafka).toHaveCommitted('billing', topic, 2)
    await expect(kafka).toHaveRecords(topic, [{ id: 1 }, { id: 2 }])
    await expect(kafka).toHaveEachOnce(topic, [{ id: 1 }, { id: 2 }])
    await simulation.sleep(1000)
    expect(seen).toHaveLength(2)
    expect(seen).toHaveNoDuplicates()
    expect(seen).not.toContain('nothing')
    const one: ValueMatchers = expect(await simulation.outside(() => 1), 'the result of real work')
    one.toBeGreaterThan(0)
    one.toBeLessThan(2)
    one.toBeLessThanOrEqual(1)
    expect(simulation.seed).toBeGreaterThanOrEqual(0)
  }
  await simulate('each order is billed once', options, body)
  // A test runner would run the tests that these define.
  const definitions: DefineSimulation[] = [simulationTest, simulationTest.only, simulationTest.skip]
  assert(definitions.every(define => typeof define === 'function'))
}

try {
  await nodes()
  await clusters()
  await onDisk()
  await access()
  await tokens()
  await services()
  await namedOptions()
  await archives()
  await movesAndThrottles()
  await containers()
  await simulations()
  await simulatedServices()
  console.log('the program is done')
} finally {
  rmSync(folder, { recursive: true, force: true })
}
