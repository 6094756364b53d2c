// The arguments that programs may pass to the client: one table for the settings and one for each public method. `src/util/shape.ts` checks
// arguments against them. Rules that depend on the cluster, such as whether a partition exists, are checked by the brokers.

import type { Env, Logger } from '../env/env.ts'
import type { TopicPartition } from '../protocol/assignment/topic-partition.ts'
import { CODEC_NAMES } from '../protocol/compression.ts'
import {
  amount,
  anything,
  type Calls,
  callback,
  either,
  type Fields,
  flag,
  having,
  listOf,
  logger,
  Mistake,
  matching,
  milliseconds,
  name,
  nullable,
  type ObjectFacts,
  objectOf,
  oneOf,
  optional,
  rejecting,
  type Shape,
  text,
  throwing,
  time,
  whereObject,
  whole,
} from '../util/shape.ts'
import type { OffsetToCommit, RebalanceListener } from './api.ts'
import type { Assignment, Consumer } from './consumer/consumer.ts'
import { ASSIGNORS } from './engine.ts'
import { OF_RESULTS } from './input/values.ts'
import type { AdminSettings, ConsumerSettings, KafkaSettings, ProducerSettings, ShareConsumerSettings } from './kafka.ts'
import type { Producer } from './producer/producer.ts'
import type { RunOptions } from './run/run.ts'
import { SASL_OPTIONS } from './sasl.ts'
import type { ShareConsumer } from './share-consumer/share-consumer.ts'
import type { ShareRunOptions } from './share-consumer/share-run.ts'
import { SIGNAL, WAITING } from './signal.ts'
import { TLS_OPTION } from './tls.ts'
import type { TopicFormats } from './topic/topic.ts'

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
const topicPartition = objectOf<TopicPartition>({ topic: name, partition }, { tolerated: OF_RESULTS })
const topicPartitions = listOf(topicPartition)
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
const offsetsToCommit = listOf(
  objectOf<OffsetToCommit>(
    { topic: name, partition, offset: whole(0), leaderEpoch: nullable(whole(-1, INT32_MAX)), metadata: nullable(text) },
    { tolerated: OF_RESULTS },
  ),
  'a list of { topic, partition, offset }',
)
const assignment = objectOf<Assignment>({ topic: name, partition, position }, { tolerated: OF_RESULTS })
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
    options: WAITING,
  }),
  transaction: rejecting({ work: callback, options: WAITING }),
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
  commit: rejecting({ offsets: optional(offsetsToCommit), options: WAITING }),
  commitAsync: rejecting({ offsets: optional(offsetsToCommit), options: WAITING }),
  committed: rejecting({ partitions: topicPartitions, options: WAITING }),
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
  lag: rejecting({ options: WAITING }, { refusesUnknown: true }),
  stream: throwing(),
  run: rejecting({ options: runOptions }, { refusesUnknown: true }),
  position: rejecting({ target: topicPartition, options: WAITING }),
  endOffsets: rejecting({ partitions: optional(topicPartitions), options: WAITING }),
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

/** True for regular expressions, also those of another realm, which `instanceof` does not recognize. */
function isPattern(value: unknown): boolean {
  return Object.prototype.toString.call(value) === '[object RegExp]'
}
