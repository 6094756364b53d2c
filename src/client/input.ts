// The arguments that programs may pass to the client: one table for the settings and one for each public method. `src/util/shape.ts` checks
// arguments against them. Rules that depend on the cluster, such as whether a partition exists, are checked by the brokers.
import type { Env, Logger } from '../env/env.ts'
import type { TopicPartition } from '../protocol/assignment/topic-partition.ts'
import { CODEC_NAMES } from '../protocol/compression.ts'
import { LEAST_ITERATIONS, MOST_ITERATIONS } from '../security/sasl/mechanisms.ts'
import {
  amount,
  anything,
  type Calls,
  callback,
  configValue,
  either,
  type Fields,
  flag,
  having,
  listOf,
  logger,
  Mistake,
  mapOf,
  matching,
  milliseconds,
  name,
  nullable,
  type ObjectFacts,
  objectOf,
  oneOf,
  optional,
  orNull,
  rejecting,
  type Shape,
  secret,
  text,
  throwing,
  time,
  whereObject,
  whole,
} from '../util/shape.ts'
import { ACL_WORDS, type AclAdmin, type AclFilter, type NewAcl } from './admin/access/acls.ts'
import type { QuotaAdmin, QuotaChange } from './admin/access/quotas.ts'
import type { NewUser, UserAdmin } from './admin/access/users.ts'
import type { Admin, AdminOptions } from './admin/admin.ts'
import type { RaftVoter } from './admin/cluster.ts'
import { type ConfigResource, type ConfigUpdate, OPERATION_NUMBERS, RESOURCE_NUMBERS } from './admin/configs.ts'
import type { RecordsToDelete } from './admin/delete-records.ts'
import { GROUP_STATES, type GroupFilter } from './admin/groups/groups.ts'
import type { Reassignment } from './admin/reassignments.ts'
import type { NewTopic } from './admin/topics.ts'
import { TRANSACTION_STATES, type TransactionAdmin, type TransactionFilter } from './admin/transactions.ts'
import type { OffsetSpec, OffsetToCommit, RebalanceListener } from './api.ts'
import type { Assignment, Consumer } from './consumer/consumer.ts'
import { ASSIGNORS } from './engine.ts'
import type { AdminSettings, ConsumerSettings, KafkaSettings, ProducerSettings, ShareConsumerSettings } from './kafka.ts'
import type { Producer } from './producer/producer.ts'
import { OF_RESULTS } from './record-input.ts'
import type { RunOptions } from './run/run.ts'
import { SASL_OPTIONS } from './sasl.ts'
import type { ShareConsumer } from './share-consumer/share-consumer.ts'
import type { ShareRunOptions } from './share-consumer/share-run.ts'
import { SIGNAL, WAIT_OPTIONS } from './signal.ts'
import { TLS_OPTION } from './tls.ts'
import type { TopicFormats } from './topic/topic.ts'

const INT16_MAX = 0x7fff
const INT32_MAX = 0x7fff_ffff

// ------------------------------------------------------------------------------------------------------------------------------ settings

const kafkaSettings: Fields<KafkaSettings> = {
  bootstrapServers: either("'host:port,host:port' or a list of 'host:port'", text, listOf(text)),
  tls: nullable(TLS_OPTION),
  clientId: nullable(text),
  sasl: nullable(SASL_OPTIONS),
  requestTimeoutMs: nullable(milliseconds),
  connectTimeoutMs: nullable(milliseconds),
  retryBackoffMs: nullable(milliseconds),
  retryBackoffMaxMs: nullable(milliseconds),
  onConnectivity: nullable(callback),
}

const kafkaFacts: ObjectFacts = {
  expected: "settings such as { bootstrapServers: 'localhost:9092' }",
  instead: {
    brokers: 'Use bootstrapServers.',
    bootstrapBrokers: 'Use bootstrapServers.',
    connectionTimeout: 'Use connectTimeoutMs.',
    requestTimeout: 'Use requestTimeoutMs.',
    timeout: 'Use requestTimeoutMs.',
    retry: 'Use retryBackoffMs and retryBackoffMaxMs.',
    retries: 'Requests are retried until a time limit: deliveryTimeoutMs of a producer, timeoutMs of an admin.',
    logLevel: 'Use logger.',
    logCreator: 'Use logger.',
    ssl: 'Use tls.',
  },
}

export const KAFKA_SETTINGS = objectOf<KafkaSettings>(kafkaSettings, kafkaFacts)

/** Options of the exported class `Kafka`, which also accepts a logger and I/O interfaces. */
export const KAFKA_OPTIONS = objectOf<KafkaSettings & { logger?: Logger; env?: Env }>(
  { ...kafkaSettings, logger: nullable(logger), env: nullable(matching('an Env', value => typeof value === 'object')) },
  kafkaFacts,
)

export const PRODUCER_SETTINGS = objectOf<ProducerSettings>(
  {
    acks: nullable(matching('-1 (all in-sync replicas), 0 or 1', value => value === -1 || value === 0 || value === 1)),
    idempotent: nullable(flag),
    lingerMs: nullable(milliseconds),
    batchBytes: nullable(amount()),
    maxRequestBytes: nullable(amount()),
    compression: nullable(oneOf(...CODEC_NAMES)),
    partitioner: nullable(callback),
    deliveryTimeoutMs: nullable(milliseconds),
    metadataTimeoutMs: nullable(milliseconds),
    maxInFlightRequests: nullable(whole(1, 5)),
    bufferBytes: nullable(amount()),
    allowAutoTopicCreation: nullable(flag),
    transactionalId: nullable(name),
    transactionTimeoutMs: nullable(amount()),
  },
  {
    instead: {
      createPartitioner: 'Use partitioner.',
      transactionTimeout: 'Use transactionTimeoutMs.',
      retry: 'Requests are retried until deliveryTimeoutMs is over.',
      retries: 'Requests are retried until deliveryTimeoutMs is over.',
      autocreateTopics: 'Use allowAutoTopicCreation.',
      metadataMaxAge: 'Metadata is kept up to date without it.',
    },
  },
)

const FROM_BEGINNING = "Use autoOffsetReset: 'earliest' of kafka.consumer()."

export const CONSUMER_SETTINGS = objectOf<ConsumerSettings>(
  {
    groupId: nullable(name),
    groupInstanceId: nullable(name),
    sessionTimeoutMs: nullable(amount(INT32_MAX)),
    heartbeatIntervalMs: nullable(milliseconds),
    maxPollIntervalMs: nullable(amount(INT32_MAX)),
    partitionAssignors: nullable(listOf(oneOf(...Object.keys(ASSIGNORS)))),
    autoCommit: nullable(flag),
    autoCommitIntervalMs: nullable(milliseconds),
    metadataMaxAgeMs: nullable(milliseconds),
    autoOffsetReset: nullable(oneOf('earliest', 'latest', 'none')),
    isolationLevel: nullable(oneOf('read_uncommitted', 'read_committed')),
    fetchMaxWaitMs: nullable(amount(INT32_MAX)),
    fetchMinBytes: nullable(amount(INT32_MAX)),
    fetchMaxBytes: nullable(amount(INT32_MAX)),
    partitionMaxBytes: nullable(amount(INT32_MAX)),
    maxBufferedBytes: nullable(amount()),
    maxBatchBytes: nullable(amount()),
    operationTimeoutMs: nullable(milliseconds),
  },
  {
    instead: {
      fromBeginning: "Use autoOffsetReset: 'earliest'.",
      readUncommitted: "Use isolationLevel: 'read_uncommitted', which is the default.",
      partitionAssigners: 'Use partitionAssignors, with names.',
      rebalanceTimeout: 'Use maxPollIntervalMs.',
      maxWaitTimeInMs: 'Use fetchMaxWaitMs.',
      maxWaitTime: 'Use fetchMaxWaitMs.',
      minBytes: 'Use fetchMinBytes.',
      maxBytes: 'Use fetchMaxBytes.',
      maxBytesPerPartition: 'Use partitionMaxBytes.',
      allowAutoTopicCreation: 'A consumer creates no topics.',
      rackId: 'Records are read from the leaders.',
      retry: 'Requests are retried.',
    },
  },
)

export const SHARE_CONSUMER_SETTINGS = objectOf<ShareConsumerSettings>({ groupId: name })

export const ADMIN_SETTINGS = objectOf<AdminSettings>({ timeoutMs: nullable(milliseconds) })

const FORMAT = 'json, text, bytes, an object with encode and decode, or a schema with the Standard Schema interface'
const format = either(FORMAT, having('decode', FORMAT), matching(FORMAT, isSchema))

export const TOPIC_FORMATS = objectOf<TopicFormats<unknown>>(
  { value: format, key: nullable(format), tombstones: nullable(flag) },
  { expected: 'formats such as { value: json }', instead: { schema: 'Use value.', nullable: 'Use tombstones.' } },
)

/** Schemas may be functions, as those of ArkType are. */
function isSchema(value: unknown): boolean {
  return ((typeof value === 'object' && value !== null) || typeof value === 'function') && '~standard' in value
}

// -------------------------------------------------------------------------------------------------------------------------------- values

const partition = whole(0, INT32_MAX)
const nodeId = whole(0, INT32_MAX)
const BROKERS_CHOICE = -1
const voter = objectOf<RaftVoter>({ nodeId, directoryId: name })
/** Broker ids may be given as numbers. */
const resourceName: Shape = value => (typeof value === 'number' ? String(value) : text(value, []))
const topicPartition = objectOf<TopicPartition>({ topic: name, partition }, { tolerated: OF_RESULTS })
const topicPartitions = listOf(topicPartition)
const names = listOf(name)
/** Times before 1970 are refused: no record is older, and brokers give -1 and -2 a special meaning. */
const readTime: Shape = value => {
  const timestamp = time(value, [])
  return (timestamp as number) < 0 ? new Mistake(value, 'a time in milliseconds since 1970', { isRange: true }) : timestamp
}

const POSITION = "'earliest', 'latest', 'committed', { offset } or { timestamp }"
const position = either(
  POSITION,
  matching(POSITION, value => ['earliest', 'latest', 'maxTimestamp', 'committed'].includes(value as string)),
  objectOf<{ offset: number }>({ offset: whole(0) }, { tolerated: OF_RESULTS }),
  objectOf<{ timestamp: number }>({ timestamp: readTime }, { tolerated: OF_RESULTS }),
)
const SPEC = "'earliest', 'latest', 'maxTimestamp' or { timestamp }"
const offsetSpec = either(
  SPEC,
  matching(SPEC, value => ['earliest', 'latest', 'maxTimestamp'].includes(value as string)),
  objectOf<Extract<OffsetSpec, object>>({ timestamp: time }, { tolerated: OF_RESULTS }),
)
const offsetsToCommit = listOf(
  objectOf<OffsetToCommit>(
    { topic: name, partition, offset: whole(0), leaderEpoch: nullable(whole(-1, INT32_MAX)), metadata: nullable(text) },
    { tolerated: OF_RESULTS },
  ),
  'a list of { topic, partition, offset }',
)
const assignment = objectOf<Assignment>({ topic: name, partition, position }, { tolerated: OF_RESULTS })
const assignments = listOf(listOf(nodeId))

const adminOptions = { timeoutMs: nullable(milliseconds), signal: nullable(SIGNAL) }
const INSTEAD_OF_TIMEOUT = { instead: { timeout: 'Use timeoutMs.' } }
const options = optional(objectOf<AdminOptions>(adminOptions, INSTEAD_OF_TIMEOUT))
const changeOptions = optional(
  objectOf<AdminOptions & { validateOnly?: boolean }>({ ...adminOptions, validateOnly: nullable(flag) }, INSTEAD_OF_TIMEOUT),
)
/**
 * Other values than objects are accepted and ignored, because `process.once('SIGTERM',
 * producer.close.bind(producer))` passes the signal's name.
 */
const closeOptions = whereObject(objectOf<{ timeoutMs?: number }>({ timeoutMs: nullable(milliseconds) }))
/** Default: no limit. */
const maxWaitMs: Shape = (value, unknown) => (value === undefined ? Number.POSITIVE_INFINITY : milliseconds(value, unknown))

// --------------------------------------------------------------------------------------------------------------------------------- calls

/** The fields of a record are checked by record-input.ts. */
export const PRODUCER_CALLS: Calls<Producer> = {
  send: rejecting(),
  sendBatch: rejecting({
    records: listOf(anything, "a list of records, such as [{ topic: 'orders', value: '3 apples' }]"),
    options: WAIT_OPTIONS,
  }),
  transaction: rejecting({ work: callback, options: WAIT_OPTIONS }),
  ready: rejecting(),
  stream: throwing(),
  flush: rejecting(),
  forget: throwing(),
  close: rejecting({ options: closeOptions }),
}

const eachRun = {
  decode: nullable(callback),
  concurrency: nullable(whole(1)),
  retries: nullable(whole(0)),
  retryBackoffMs: nullable(milliseconds),
  retryBackoffMaxMs: nullable(milliseconds),
  onError: nullable(callback),
  deadLetterTopic: nullable(name),
  signal: nullable(SIGNAL),
}
const runShape = objectOf<RunOptions>(
  {
    each: nullable(callback),
    batch: nullable(callback),
    order: nullable(oneOf('partition', 'key')),
    maxRecords: nullable(whole(1)),
    ...eachRun,
  },
  {
    expected: 'options such as { each: record => { … } }',
    instead: {
      eachMessage: 'Use each, whose argument is the record.',
      eachBatch: 'Use batch, whose argument is a list of records.',
      partitionsConsumedConcurrently: 'Use concurrency.',
      autoCommit: 'It is a setting of kafka.consumer().',
    },
  },
)
const runOptions: Shape = (value, unknown) => {
  const read = runShape(value, unknown)
  if (read instanceof Mistake) return read
  const { each, batch } = read as RunOptions
  return (each == null) === (batch == null) ? new Mistake(value, 'options with a function each, or with a function batch') : read
}

const SUBSCRIPTION = "a list of topics or a pattern, such as ['orders'] or /^orders-/"

export const CONSUMER_CALLS: Calls<Consumer> = {
  subscribe: throwing({
    topics: either(SUBSCRIPTION, matching(SUBSCRIPTION, isPattern), listOf(name)),
    listener: optional(
      objectOf<RebalanceListener>(
        {
          onPartitionsAssigned: optional(callback),
          onPartitionsRevoked: optional(callback),
          onPartitionsLost: optional(callback),
        },
        { instead: { fromBeginning: FROM_BEGINNING } },
      ),
    ),
  }),
  unsubscribe: rejecting(),
  commit: rejecting({ offsets: optional(offsetsToCommit), options: WAIT_OPTIONS }),
  commitAsync: rejecting({ offsets: optional(offsetsToCommit), options: WAIT_OPTIONS }),
  committed: rejecting({ partitions: topicPartitions, options: WAIT_OPTIONS }),
  assign: throwing({ assignments: listOf(assignment, 'a list of { topic, partition, position }') }),
  seek: throwing({ target: assignment }),
  pause: throwing({ partitions: topicPartitions }),
  resume: throwing({ partitions: topicPartitions }),
  poll: rejecting({
    options: objectOf<Parameters<Consumer['poll']>[0]>(
      { maxWaitMs, maxRecords: nullable(amount()), signal: nullable(SIGNAL) },
      { expected: 'options such as { maxWaitMs: 1000 }' },
    ),
  }),
  lag: rejecting({ options: WAIT_OPTIONS }, { refusesUnknown: true }),
  stream: throwing(),
  run: rejecting({ options: runOptions }, { refusesUnknown: true }),
  position: rejecting({ target: topicPartition, options: WAIT_OPTIONS }),
  endOffsets: rejecting({ partitions: optional(topicPartitions), options: WAIT_OPTIONS }),
  close: rejecting({ options: closeOptions }),
}

export const SHARE_CONSUMER_CALLS: Calls<ShareConsumer> = {
  subscribe: throwing({ topics: listOf(name, "a list of topics, such as ['jobs']") }),
  run: rejecting(
    {
      options: objectOf<ShareRunOptions>(
        { each: callback, ...eachRun },
        { expected: 'options such as { each: record => { … } }', instead: { order: 'The records of a share group have no order.' } },
      ),
    },
    { refusesUnknown: true },
  ),
  close: rejecting({ options: closeOptions }),
}

const resource = { type: oneOf(...Object.keys(RESOURCE_NUMBERS)), name: resourceName }

export const ADMIN_CALLS: Calls<Admin> = {
  reach: rejecting(),
  createTopics: rejecting({
    topics: listOf(
      objectOf<NewTopic>(
        {
          name,
          numPartitions: nullable(whole(BROKERS_CHOICE, INT32_MAX)),
          replicationFactor: nullable(whole(BROKERS_CHOICE, INT16_MAX)),
          assignments: nullable(assignments),
          configs: nullable(mapOf(nullable(configValue))),
        },
        {
          instead: {
            topic: 'Use name.',
            partitions: 'Use numPartitions.',
            replicas: 'Use replicationFactor.',
            replicaAssignment: 'Use assignments.',
            configEntries: "Use configs, such as { 'retention.ms': 60_000 }.",
            config: "Use configs, such as { 'retention.ms': 60_000 }.",
          },
        },
      ),
      "a list of topics, such as [{ name: 'orders' }]",
    ),
    options: changeOptions,
  }),
  deleteTopics: rejecting({ names, options }),
  createPartitions: rejecting({
    topics: listOf(
      objectOf<Parameters<Admin['createPartitions']>[0][number]>(
        { name, count: whole(1, INT32_MAX), assignments: nullable(assignments) },
        { instead: { topic: 'Use name.', numPartitions: 'Use count, the new total.' } },
      ),
      "a list such as [{ name: 'orders', count: 6 }]",
    ),
    options: changeOptions,
  }),
  listTopics: rejecting({
    options: optional(
      objectOf<NonNullable<Parameters<Admin['listTopics']>[0]>>({ ...adminOptions, includeInternal: nullable(flag) }, INSTEAD_OF_TIMEOUT),
    ),
  }),
  describeTopics: rejecting({ names: orNull(names), options }),
  describeCluster: rejecting({
    options: optional(
      objectOf<NonNullable<Parameters<Admin['describeCluster']>[0]>>(
        { ...adminOptions, includeFencedBrokers: nullable(flag) },
        INSTEAD_OF_TIMEOUT,
      ),
    ),
  }),
  describeMetadataQuorum: rejecting({ options }),
  addRaftVoter: rejecting({ voter, options }),
  removeRaftVoter: rejecting({ voter, options }),
  describeFeatures: rejecting({ brokerId: nodeId, options }),
  upgradeFeatures: rejecting({ levels: mapOf(whole(0, INT16_MAX)), options: changeOptions }),
  describeLogDirs: rejecting({ brokerId: nodeId, options }),
  describeNode: rejecting({ brokerId: nodeId, options }),
  describeConfigs: rejecting({ resources: listOf(objectOf<ConfigResource>({ ...resource, keys: nullable(names) })), options }),
  incrementalAlterConfigs: rejecting({
    updates: listOf(
      objectOf<ConfigUpdate>({
        ...resource,
        operations: listOf(
          objectOf<ConfigUpdate['operations'][number]>({
            operation: oneOf(...Object.keys(OPERATION_NUMBERS)),
            name,
            value: nullable(configValue),
          }),
          "a list such as [{ operation: 'set', name: 'retention.ms', value: 60_000 }]",
        ),
      }),
    ),
    options: changeOptions,
  }),
  electLeaders: rejecting({ type: oneOf('preferred', 'unclean'), partitions: orNull(topicPartitions), options }),
  alterPartitionReassignments: rejecting({
    reassignments: listOf(objectOf<Reassignment>({ topic: name, partition, replicas: orNull(listOf(nodeId)) }, { tolerated: OF_RESULTS })),
    options,
  }),
  listPartitionReassignments: rejecting({ options }),
  unregisterBroker: rejecting({ brokerId: nodeId, options }),
  deleteRecords: rejecting({
    partitions: listOf(
      objectOf<RecordsToDelete>(
        { topic: name, partition, beforeOffset: either("an offset or 'all'", oneOf('all'), whole(-1)) },
        { tolerated: OF_RESULTS },
      ),
    ),
    options,
  }),
  listGroups: rejecting({
    options: optional(
      objectOf<AdminOptions & GroupFilter>(
        { ...adminOptions, states: nullable(listOf(oneOf(...GROUP_STATES, 'Unknown'))), types: nullable(listOf(text)) },
        INSTEAD_OF_TIMEOUT,
      ),
    ),
  }),
  describeGroups: rejecting({ groupIds: names, options }),
  listGroupOffsets: rejecting({
    groupId: name,
    options: optional(
      objectOf<NonNullable<Parameters<Admin['listGroupOffsets']>[1]>>(
        { ...adminOptions, partitions: nullable(topicPartitions) },
        INSTEAD_OF_TIMEOUT,
      ),
    ),
  }),
  alterGroupOffsets: rejecting({ groupId: name, offsets: offsetsToCommit, options }),
  deleteGroupOffsets: rejecting({ groupId: name, partitions: topicPartitions, options }),
  deleteGroups: rejecting({ groupIds: names, options }),
  listOffsets: rejecting({
    queries: listOf(
      objectOf<Parameters<Admin['listOffsets']>[0][number]>({ topic: name, partition, spec: offsetSpec }, { tolerated: OF_RESULTS }),
    ),
    options: optional(
      objectOf<NonNullable<Parameters<Admin['listOffsets']>[1]>>(
        { ...adminOptions, isolationLevel: nullable(oneOf('read_uncommitted', 'read_committed')) },
        INSTEAD_OF_TIMEOUT,
      ),
    ),
  }),
  close: rejecting(),
}

/** True for regular expressions, also those of another realm, which `instanceof` does not recognize. */
function isPattern(value: unknown): boolean {
  return Object.prototype.toString.call(value) === '[object RegExp]'
}

export const TRANSACTION_ADMIN_CALLS: Calls<TransactionAdmin> = {
  list: rejecting({
    options: optional(
      objectOf<AdminOptions & TransactionFilter>(
        { ...adminOptions, states: nullable(listOf(oneOf(...TRANSACTION_STATES))) },
        INSTEAD_OF_TIMEOUT,
      ),
    ),
  }),
  describe: rejecting({ transactionalIds: names, options }),
  abort: rejecting({ transactionalIds: names, options }),
  listOpen: rejecting({ partitions: topicPartitions, options }),
  abortHanging: rejecting({
    target: objectOf<Parameters<TransactionAdmin['abortHanging']>[0]>(
      { topic: name, partition, startOffset: whole(0) },
      { tolerated: new Set(['producerId', 'producerEpoch', 'coordinatorEpoch', 'lastTimestamp']) },
    ),
    options,
  }),
}

const principal = matching("'User:NAME'", value => typeof value === 'string' && /^[^:]+:./s.test(value))
const aclFields = {
  operation: oneOf(...ACL_WORDS.operations),
  resourceType: oneOf(...ACL_WORDS.resourceTypes),
  resourceName: name,
}
const aclFilter = objectOf<AclFilter>({
  principal: nullable(principal),
  permission: nullable(oneOf(...ACL_WORDS.permissions)),
  operation: nullable(aclFields.operation),
  resourceType: nullable(aclFields.resourceType),
  resourceName: nullable(name),
  patternType: nullable(oneOf(...ACL_WORDS.patternTypes, 'MATCH')),
  host: nullable(text),
})

const mechanisms = nullable(listOf(oneOf('scram-sha-256', 'scram-sha-512')))

export const USER_ADMIN_CALLS: Calls<UserAdmin> = {
  list: rejecting({ options }),
  add: rejecting({
    user: objectOf<NewUser>(
      {
        name,
        password: secret,
        mechanisms,
        iterations: nullable(whole(LEAST_ITERATIONS, MOST_ITERATIONS)),
      },
      { instead: { username: 'Use name.', secret: 'Use password.' } },
    ),
    options,
  }),
  remove: rejecting({
    name,
    options: optional(objectOf<AdminOptions & Pick<NewUser, 'mechanisms'>>({ ...adminOptions, mechanisms }, INSTEAD_OF_TIMEOUT)),
  }),
}

export const ACL_ADMIN_CALLS: Calls<AclAdmin> = {
  list: rejecting({ filter: optional(aclFilter), options }),
  create: rejecting({
    acls: listOf(
      objectOf<NewAcl>({
        principal,
        ...aclFields,
        permission: nullable(oneOf(...ACL_WORDS.permissions)),
        patternType: nullable(oneOf(...ACL_WORDS.patternTypes)),
        host: nullable(text),
      }),
    ),
    options,
  }),
  delete: rejecting({ filter: aclFilter, options }),
}

const quota = matching('a number above 0, or null', value => value === null || (typeof value === 'number' && value > 0))

export const QUOTA_ADMIN_CALLS: Calls<QuotaAdmin> = {
  list: rejecting({ options }),
  alter: rejecting({
    changes: listOf(
      objectOf<QuotaChange>({
        user: nullable(name),
        clientId: nullable(name),
        ip: nullable(name),
        quotas: mapOf(quota),
      }),
    ),
    options,
  }),
}
