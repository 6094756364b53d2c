// The error classes of kafkajs 2.2.4. Programs recognise them by `name`, `type`, `code` and `retriable`, or with `instanceof`.
// kafkajs exports some classes that its type definitions leave out; they stand at the end.
import type { DeleteGroupsResult } from './types/admin.ts'
import type { PartitionMetadata } from './types/metadata.ts'

/** Facts for the constructor of an error. */
export interface KafkaJSErrorMetadata {
  /** Default: true. */
  retriable?: boolean
  topic?: string
  partitionId?: number
  metadata?: PartitionMetadata
}

/** The base of all errors. */
export class KafkaJSError extends Error {
  declare readonly message: string
  override readonly name: string = 'KafkaJSError'
  /** Whether the same call may succeed later. */
  readonly retriable: boolean
  /** Address of a page that explains the error. */
  declare readonly helpUrl?: string
  /** The error that led to this one. */
  declare readonly cause?: Error

  constructor(e: Error | string = '', { retriable = true, cause }: KafkaJSErrorMetadata & { cause?: unknown } = {}) {
    super(typeof e === 'string' ? e : e.message, cause === undefined ? undefined : { cause })
    this.retriable = retriable
    const { helpUrl } = e as { helpUrl?: string }
    if (helpUrl !== undefined) this.helpUrl = helpUrl
  }
}

/** The same call would fail again. */
export class KafkaJSNonRetriableError extends KafkaJSError {
  override readonly name: string = 'KafkaJSNonRetriableError'

  constructor(e: Error | string = '', { cause }: { cause?: unknown } = {}) {
    super(e, { retriable: false, cause })
  }
}

/** A broker refused a request. */
export class KafkaJSProtocolError extends KafkaJSError {
  override readonly name: string = 'KafkaJSProtocolError'
  /** Kafka's number of the error. */
  readonly code: number
  /** Name of the error, such as `UNKNOWN_TOPIC_OR_PARTITION`. */
  readonly type: string

  /** @param e  an error with `code`, `type` and `retriable` */
  constructor(e: Error | string, options: { retriable?: boolean; cause?: unknown } = {}) {
    const { code, type, retriable } = e as unknown as KafkaJSProtocolError
    super(e, { retriable: options.retriable ?? retriable, cause: options.cause })
    this.type = type
    this.code = code
  }
}

/** Several errors of one call, for example one for each topic. */
export class KafkaJSAggregateError extends Error {
  override readonly name: string = 'KafkaJSAggregateError'
  readonly errors: (Error | string)[]

  constructor(message: Error | string, errors: (Error | string)[]) {
    super(typeof message === 'string' ? message : message.message)
    this.errors = errors
  }
}

// ------------------------------------------------------------------------------------------------------------------- refusals by brokers

export interface KafkaJSOffsetOutOfRangeMetadata {
  topic: string
  partition: number
}

/** The partition does not have the offset. */
export class KafkaJSOffsetOutOfRange extends KafkaJSProtocolError {
  override readonly name: string = 'KafkaJSOffsetOutOfRange'
  readonly topic: string
  readonly partition: number

  constructor(e: Error | string, metadata?: KafkaJSOffsetOutOfRangeMetadata) {
    super(e)
    this.topic = metadata!.topic
    this.partition = metadata!.partition
  }
}

/** A partition cannot be moved. */
export class KafkaJSAlterPartitionReassignmentsError extends KafkaJSProtocolError {
  override readonly name: string = 'KafkaJSAlterPartitionReassignmentsError'
  declare readonly topic?: string
  declare readonly partition?: number

  constructor(e: Error | string, topic?: string, partition?: number) {
    super(e)
    if (topic !== undefined) this.topic = topic
    if (partition !== undefined) this.partition = partition
  }
}

export interface KafkaJSDeleteGroupsErrorGroups {
  groupId: string
  errorCode: number
  error: KafkaJSError
}

/** Some groups could not be deleted. */
export class KafkaJSDeleteGroupsError extends KafkaJSError {
  override readonly name: string = 'KafkaJSDeleteGroupsError'
  readonly groups: DeleteGroupsResult[]

  constructor(e: Error | string, groups: KafkaJSDeleteGroupsErrorGroups[] = []) {
    super(e)
    this.groups = groups as DeleteGroupsResult[]
  }
}

export interface KafkaJSDeleteTopicRecordsErrorPartition {
  partition: number
  offset: string
  error: KafkaJSError
}

export interface KafkaJSDeleteTopicRecordsErrorTopic {
  topic: string
  partitions: KafkaJSDeleteTopicRecordsErrorPartition[]
}

/** Records of some partitions could not be deleted. `partitions` has the reasons. */
export class KafkaJSDeleteTopicRecordsError extends KafkaJSError {
  override readonly name: string = 'KafkaJSDeleteTopicRecordsError'

  constructor({ partitions }: KafkaJSDeleteTopicRecordsErrorTopic) {
    super('Records of some partitions could not be deleted', { retriable: partitions.every(({ error }) => error?.retriable ?? true) })
    // The types of kafkajs do not have the field.
    Object.assign(this, { partitions })
  }
}

// --------------------------------------------------------------------------------------------------------------- retries and connections

export interface KafkaJSNumberOfRetriesExceededMetadata {
  retryCount: number
  retryTime: number
}

/** The call was tried again as often as `retry.retries` allows. `cause` is the last error. */
export class KafkaJSNumberOfRetriesExceeded extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSNumberOfRetriesExceeded'
  declare readonly stack: string
  readonly retryCount: number
  /** Wait before the last try, in milliseconds. */
  readonly retryTime: number

  constructor(e: Error | string, metadata?: KafkaJSNumberOfRetriesExceededMetadata) {
    super(e, { cause: e })
    this.retryCount = metadata!.retryCount
    this.retryTime = metadata!.retryTime
    this.stack = `${this.name}\n  Caused by: ${typeof e === 'string' ? e : e.stack}`
  }
}

export interface KafkaJSConnectionErrorMetadata {
  broker?: string
  code?: string
}

/** A broker could not be reached, or the connection to it broke. */
export class KafkaJSConnectionError extends KafkaJSError {
  override readonly name: string = 'KafkaJSConnectionError'
  /** Address of the broker as `host:port`. */
  readonly broker: string
  /** The system's name of the error, such as `ECONNREFUSED`. */
  declare code?: string

  constructor(e: Error | string, { broker, code }: KafkaJSConnectionErrorMetadata = {}) {
    super(e)
    this.broker = broker!
    if (code !== undefined) this.code = code
  }
}

export interface KafkaJSRequestTimeoutErrorMetadata {
  broker: string
  clientId: string
  correlationId: number
  createdAt: number
  sentAt: number
  pendingDuration: number
}

/** A broker did not answer a request in time. */
export class KafkaJSRequestTimeoutError extends KafkaJSError {
  override readonly name: string = 'KafkaJSRequestTimeoutError'
  readonly broker: string
  readonly correlationId: number
  /** Time in milliseconds since 1970, like `sentAt`. */
  readonly createdAt: number
  readonly sentAt: number
  /** Time that the request waited before it was sent, in milliseconds. */
  readonly pendingDuration: number

  constructor(e: Error | string, metadata?: KafkaJSRequestTimeoutErrorMetadata) {
    super(e)
    const { broker, correlationId, createdAt, sentAt, pendingDuration } = metadata ?? ({} as KafkaJSRequestTimeoutErrorMetadata)
    this.broker = broker
    this.correlationId = correlationId
    this.createdAt = createdAt
    this.sentAt = sentAt
    this.pendingDuration = pendingDuration
  }
}

/** The broker refused the login. */
export class KafkaJSSASLAuthenticationError extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSSASLAuthenticationError'
}

// ------------------------------------------------------------------------------------------------------------------------------- metadata

/** Nothing is known about the cluster yet. */
export class KafkaJSMetadataNotLoaded extends KafkaJSError {
  override readonly name: string = 'KafkaJSMetadataNotLoaded'
}

export interface KafkaJSTopicMetadataNotLoadedMetadata {
  topic: string
}

/** Nothing is known about the topic yet. */
export class KafkaJSTopicMetadataNotLoaded extends KafkaJSMetadataNotLoaded {
  override readonly name: string = 'KafkaJSTopicMetadataNotLoaded'
  readonly topic: string

  constructor(e: Error | string, metadata?: KafkaJSTopicMetadataNotLoadedMetadata) {
    super(e)
    this.topic = metadata!.topic
  }
}

export interface KafkaJSStaleTopicMetadataAssignmentMetadata {
  topic: string
  unknownPartitions: PartitionMetadata[]
}

/** The group assigned partitions that the consumer's metadata does not have yet. */
export class KafkaJSStaleTopicMetadataAssignment extends KafkaJSError {
  override readonly name: string = 'KafkaJSStaleTopicMetadataAssignment'
  readonly topic: string
  /** The partitions. Only the type is a number, as in kafkajs. */
  readonly unknownPartitions: number

  constructor(e: Error | string, metadata?: KafkaJSStaleTopicMetadataAssignmentMetadata) {
    super(e)
    this.topic = metadata!.topic
    this.unknownPartitions = metadata!.unknownPartitions as unknown as number
  }
}

/** There is no broker with the id. */
export class KafkaJSBrokerNotFound extends KafkaJSError {
  override readonly name: string = 'KafkaJSBrokerNotFound'
}

/** No broker can be asked. */
export class KafkaJSNoBrokerAvailableError extends KafkaJSError {
  override readonly name: string = 'KafkaJSNoBrokerAvailableError'

  constructor() {
    super('No broker is available')
  }
}

export class KafkaJSGroupCoordinatorNotFound extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSGroupCoordinatorNotFound'
}

// ------------------------------------------------------------------------------------------------------------------------------- protocol

export interface KafkaJSServerDoesNotSupportApiKeyMetadata {
  apiKey: number
  apiName: string
}

/** The broker does not have the API, or in no version that the client speaks. */
export class KafkaJSServerDoesNotSupportApiKey extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSServerDoesNotSupportApiKey'
  readonly apiKey: number
  readonly apiName: string

  constructor(e: Error | string, metadata?: KafkaJSServerDoesNotSupportApiKeyMetadata) {
    super(e)
    this.apiKey = metadata!.apiKey
    this.apiName = metadata!.apiName
  }
}

export class KafkaJSPartialMessageError extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSPartialMessageError'
}

export class KafkaJSUnsupportedMagicByteInMessageSet extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSUnsupportedMagicByteInMessageSet'
}

/** The client does not have the feature, for example a codec. */
export class KafkaJSNotImplemented extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSNotImplemented'
}

export class KafkaJSTimeout extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSTimeout'
}

export class KafkaJSLockTimeout extends KafkaJSTimeout {
  override readonly name: string = 'KafkaJSLockTimeout'
}

// --------------------------------------------------------------------------------------- classes that are not in the types of kafkajs

/** The broker closed the connection. */
export class KafkaJSConnectionClosedError extends KafkaJSConnectionError {
  override readonly name: string = 'KafkaJSConnectionClosedError'
  readonly host: string
  readonly port: number

  constructor(e: Error | string, { host, port }: { host: string; port: number }) {
    super(e, { broker: `${host}:${port}` })
    this.host = host
    this.port = port
  }
}

/** The broker gave the member an id and asks it to join again with it. */
export class KafkaJSMemberIdRequired extends KafkaJSProtocolError {
  override readonly name: string = 'KafkaJSMemberIdRequired'
  readonly memberId: string

  constructor(e: Error | string, { memberId }: { memberId: string }) {
    super(e)
    this.memberId = memberId
  }
}

/** A topic was not created. */
export class KafkaJSCreateTopicError extends KafkaJSProtocolError {
  override readonly name: string = 'KafkaJSCreateTopicError'
  readonly topic: string

  constructor(e: Error | string, topicName: string) {
    super(e)
    this.topic = topicName
  }
}

/** The client has a bug. */
export class KafkaJSInvariantViolation extends KafkaJSNonRetriableError {
  override readonly name: string = 'KafkaJSInvariantViolation'
}

export class KafkaJSInvalidVarIntError extends KafkaJSNonRetriableError {}

export class KafkaJSInvalidLongError extends KafkaJSNonRetriableError {}

export class KafkaJSFetcherRebalanceError extends Error {}
