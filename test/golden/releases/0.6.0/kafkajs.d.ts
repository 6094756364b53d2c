export type { Acl }
export type { AclEntry }
export type { AclFilter }
export { AclOperationTypes }
export { AclPermissionTypes }
export type { AclResource }
export { AclResourceTypes }
export type { Admin }
export type { AdminConfig }
export type { AdminEvents }
export type { ApiVersions }
export type { Assigner }
export { AssignerProtocol }
export type { Assignment }
export type { AuthenticationProviderArgs }
export type { Authenticator }
export type { Batch }
export type { Broker }
export type { BrokerMetadata }
export type { BrokersFunction }
export type { Cluster }
export { CompressionCodecs }
export { CompressionTypes }
export type { ConfigEntries }
export { ConfigResourceTypes }
export { ConfigSource }
export type { ConfigSynonyms }
export type { ConnectEvent }
export type { Consumer }
export type { ConsumerCommitOffsetsEvent }
export type { ConsumerConfig }
export type { ConsumerCrashEvent }
export type { ConsumerEachBatchPayload }
export type { ConsumerEachMessagePayload }
export type { ConsumerEndBatchProcessEvent }
export type { ConsumerEvents }
export type { ConsumerFetchEvent }
export type { ConsumerFetchStartEvent }
export type { ConsumerGroup }
export type { ConsumerGroupJoinEvent }
export type { ConsumerGroupState }
export type { ConsumerHeartbeatEvent }
export type { ConsumerRebalancingEvent }
export type { ConsumerReceivedUnsubcribedTopicsEvent }
export type { ConsumerRunConfig }
export type { ConsumerStartBatchProcessEvent }
export type { ConsumerSubscribeTopic }
export type { ConsumerSubscribeTopics }
export type { CoordinatorMetadata }
export type { DefaultPartitioner }
export type { DeleteAclFilterResponses }
export type { DeleteAclResponse }
export type { DeleteGroupsResult }
export type { DescribeAclResource }
export type { DescribeAclResponse }
export type { DescribeConfigResponse }
export type { DisconnectEvent }
export type { EachBatchHandler }
export type { EachBatchPayload }
export type { EachMessageHandler }
export type { EachMessagePayload }
export { Enums }
export type { FetchOffsetsPartition }
export type { GroupDescription }
export type { GroupDescriptions }
export type { GroupMember }
export type { GroupMemberAssignment }
export type { GroupOverview }
export type { GroupState }
export type { IBatchProcessEvent }
export type { ICustomPartitioner }
export type { IHeaders }
export type { IMemberAssignment }
export type { IResourceConfig }
export type { IResourceConfigEntry }
export type { ISerializer }
export type { ISocketFactory }
export type { ISocketFactoryArgs }
export type { ITopicConfig }
export type { ITopicMetadata }
export type { ITopicPartitionConfig }
export type { InstrumentationEvent }
export { Kafka }
export type { KafkaConfig }
export { KafkaJSAggregateError }
export { KafkaJSAlterPartitionReassignmentsError }
export { KafkaJSBrokerNotFound }
export { KafkaJSConnectionClosedError }
export { KafkaJSConnectionError }
export type { KafkaJSConnectionErrorMetadata }
export { KafkaJSCreateTopicError }
export { KafkaJSDeleteGroupsError }
export type { KafkaJSDeleteGroupsErrorGroups }
export { KafkaJSDeleteTopicRecordsError }
export type { KafkaJSDeleteTopicRecordsErrorPartition }
export type { KafkaJSDeleteTopicRecordsErrorTopic }
export { KafkaJSError }
export type { KafkaJSErrorMetadata }
export { KafkaJSFetcherRebalanceError }
export { KafkaJSGroupCoordinatorNotFound }
export { KafkaJSInvalidLongError }
export { KafkaJSInvalidVarIntError }
export { KafkaJSInvariantViolation }
export { KafkaJSLockTimeout }
export { KafkaJSMemberIdRequired }
export { KafkaJSMetadataNotLoaded }
export { KafkaJSNoBrokerAvailableError }
export { KafkaJSNonRetriableError }
export { KafkaJSNotImplemented }
export { KafkaJSNumberOfRetriesExceeded }
export type { KafkaJSNumberOfRetriesExceededMetadata }
export { KafkaJSOffsetOutOfRange }
export type { KafkaJSOffsetOutOfRangeMetadata }
export { KafkaJSPartialMessageError }
export { KafkaJSProtocolError }
export { KafkaJSRequestTimeoutError }
export type { KafkaJSRequestTimeoutErrorMetadata }
export { KafkaJSSASLAuthenticationError }
export { KafkaJSServerDoesNotSupportApiKey }
export type { KafkaJSServerDoesNotSupportApiKeyMetadata }
export { KafkaJSStaleTopicMetadataAssignment }
export type { KafkaJSStaleTopicMetadataAssignmentMetadata }
export { KafkaJSTimeout }
export { KafkaJSTopicMetadataNotLoaded }
export type { KafkaJSTopicMetadataNotLoadedMetadata }
export { KafkaJSUnsupportedMagicByteInMessageSet }
export type { KafkaMessage }
export type { LegacyPartitioner }
export type { ListPartitionReassignmentsResponse }
export type { LogEntry }
export type { Logger }
export type { LoggerEntryContent }
export type { MatchingAcl }
export type { Mechanism }
export type { MemberAssignment }
export type { MemberDescription }
export type { MemberMetadata }
export type { Message }
export type { MessageSetEntry }
export type { OauthbearerProviderResponse }
export type { Offsets }
export type { OffsetsByTopicPartition }
export type { OngoingPartitionReassignment }
export type { OngoingTopicReassignment }
export type { PartitionAssigner }
export { PartitionAssigners }
export type { PartitionMetadata }
export type { PartitionOffset }
export type { PartitionReassignment }
export type { PartitionerArgs }
export { Partitioners }
export type { Producer }
export type { ProducerBatch }
export type { ProducerConfig }
export type { ProducerEvents }
export type { ProducerRecord }
export type { RecordBatchEntry }
export type { RecordMetadata }
export type { RemoveInstrumentationEventListener }
export type { ReplicaAssignment }
export type { RequestEvent }
export type { RequestQueueSizeEvent }
export type { RequestTimeoutEvent }
export type { ResourceConfigQuery }
export { ResourcePatternTypes }
export type { RetryOptions }
export type { SASLMechanism }
export type { SASLMechanismOptions }
export type { SASLMechanismOptionsMap }
export type { SASLOptions }
export type { SaslAuthenticateArgs }
export type { SaslAuthenticationRequest }
export type { SaslAuthenticationResponse }
export type { SeekEntry }
export type { Sender }
export type { TopicMessages }
export type { TopicOffsets }
export type { TopicPartition }
export type { TopicPartitionOffset }
export type { TopicPartitionOffsetAndMetadata }
export type { TopicPartitions }
export type { Transaction }
export type { ValueOf }
export type { Without }
export type { XOR }
export type { logCreator }
export { logLevel }
declare const AclOperationTypes: typeof Enums.AclOperationTypes
declare const AclPermissionTypes: typeof Enums.AclPermissionTypes
declare const AclResourceTypes: typeof Enums.AclResourceTypes
declare const AssignerProtocol: { MemberMetadata: ISerializer<MemberMetadata>; MemberAssignment: ISerializer<MemberAssignment> }
declare const CompressionCodecs: { [CompressionTypes.GZIP]: () => any; [CompressionTypes.Snappy]: () => any; [CompressionTypes.LZ4]: () => any; [CompressionTypes.ZSTD]: () => any }
declare const CompressionTypes: typeof Enums.CompressionTypes
declare const ConfigResourceTypes: typeof Enums.ConfigResourceTypes
declare const ConfigSource: typeof Enums.ConfigSource
declare const PartitionAssigners: { roundRobin: PartitionAssigner }
declare const Partitioners: { DefaultPartitioner: ICustomPartitioner; LegacyPartitioner: ICustomPartitioner; JavaCompatiblePartitioner: ICustomPartitioner }
declare const ResourcePatternTypes: typeof Enums.ResourcePatternTypes
declare const logLevel: typeof Enums.logLevel
declare namespace AclOperationTypes { type UNKNOWN = Enums.AclOperationTypes.UNKNOWN; type ANY = Enums.AclOperationTypes.ANY; type ALL = Enums.AclOperationTypes.ALL; type READ = Enums.AclOperationTypes.READ; type WRITE = Enums.AclOperationTypes.WRITE; type CREATE = Enums.AclOperationTypes.CREATE; type DELETE = Enums.AclOperationTypes.DELETE; type ALTER = Enums.AclOperationTypes.ALTER; type DESCRIBE = Enums.AclOperationTypes.DESCRIBE; type CLUSTER_ACTION = Enums.AclOperationTypes.CLUSTER_ACTION; type DESCRIBE_CONFIGS = Enums.AclOperationTypes.DESCRIBE_CONFIGS; type ALTER_CONFIGS = Enums.AclOperationTypes.ALTER_CONFIGS; type IDEMPOTENT_WRITE = Enums.AclOperationTypes.IDEMPOTENT_WRITE; }
declare namespace AclPermissionTypes { type UNKNOWN = Enums.AclPermissionTypes.UNKNOWN; type ANY = Enums.AclPermissionTypes.ANY; type DENY = Enums.AclPermissionTypes.DENY; type ALLOW = Enums.AclPermissionTypes.ALLOW; }
declare namespace AclResourceTypes { type UNKNOWN = Enums.AclResourceTypes.UNKNOWN; type ANY = Enums.AclResourceTypes.ANY; type TOPIC = Enums.AclResourceTypes.TOPIC; type GROUP = Enums.AclResourceTypes.GROUP; type CLUSTER = Enums.AclResourceTypes.CLUSTER; type TRANSACTIONAL_ID = Enums.AclResourceTypes.TRANSACTIONAL_ID; type DELEGATION_TOKEN = Enums.AclResourceTypes.DELEGATION_TOKEN; }
declare namespace CompressionTypes { type None = Enums.CompressionTypes.None; type GZIP = Enums.CompressionTypes.GZIP; type Snappy = Enums.CompressionTypes.Snappy; type LZ4 = Enums.CompressionTypes.LZ4; type ZSTD = Enums.CompressionTypes.ZSTD; }
declare namespace ConfigResourceTypes { type UNKNOWN = Enums.ConfigResourceTypes.UNKNOWN; type TOPIC = Enums.ConfigResourceTypes.TOPIC; type BROKER = Enums.ConfigResourceTypes.BROKER; type BROKER_LOGGER = Enums.ConfigResourceTypes.BROKER_LOGGER; }
declare namespace ConfigSource { type UNKNOWN = Enums.ConfigSource.UNKNOWN; type TOPIC_CONFIG = Enums.ConfigSource.TOPIC_CONFIG; type DYNAMIC_BROKER_CONFIG = Enums.ConfigSource.DYNAMIC_BROKER_CONFIG; type DYNAMIC_DEFAULT_BROKER_CONFIG = Enums.ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG; type STATIC_BROKER_CONFIG = Enums.ConfigSource.STATIC_BROKER_CONFIG; type DEFAULT_CONFIG = Enums.ConfigSource.DEFAULT_CONFIG; type DYNAMIC_BROKER_LOGGER_CONFIG = Enums.ConfigSource.DYNAMIC_BROKER_LOGGER_CONFIG; }
declare namespace Enums { enum CompressionTypes { None = 0, GZIP = 1, Snappy = 2, LZ4 = 3, ZSTD = 4 } enum logLevel { NOTHING = 0, ERROR = 1, WARN = 2, INFO = 4, DEBUG = 5 } enum ConfigResourceTypes { UNKNOWN = 0, TOPIC = 2, BROKER = 4, BROKER_LOGGER = 8 } enum ConfigSource { UNKNOWN = 0, TOPIC_CONFIG = 1, DYNAMIC_BROKER_CONFIG = 2, DYNAMIC_DEFAULT_BROKER_CONFIG = 3, STATIC_BROKER_CONFIG = 4, DEFAULT_CONFIG = 5, DYNAMIC_BROKER_LOGGER_CONFIG = 6 } enum AclResourceTypes { UNKNOWN = 0, ANY = 1, TOPIC = 2, GROUP = 3, CLUSTER = 4, TRANSACTIONAL_ID = 5, DELEGATION_TOKEN = 6 } enum AclOperationTypes { UNKNOWN = 0, ANY = 1, ALL = 2, READ = 3, WRITE = 4, CREATE = 5, DELETE = 6, ALTER = 7, DESCRIBE = 8, CLUSTER_ACTION = 9, DESCRIBE_CONFIGS = 10, ALTER_CONFIGS = 11, IDEMPOTENT_WRITE = 12 } enum AclPermissionTypes { UNKNOWN = 0, ANY = 1, DENY = 2, ALLOW = 3 } enum ResourcePatternTypes { UNKNOWN = 0, ANY = 1, MATCH = 2, LITERAL = 3, PREFIXED = 4 } }
declare namespace ResourcePatternTypes { type UNKNOWN = Enums.ResourcePatternTypes.UNKNOWN; type ANY = Enums.ResourcePatternTypes.ANY; type MATCH = Enums.ResourcePatternTypes.MATCH; type LITERAL = Enums.ResourcePatternTypes.LITERAL; type PREFIXED = Enums.ResourcePatternTypes.PREFIXED; }
declare namespace logLevel { type NOTHING = Enums.logLevel.NOTHING; type ERROR = Enums.logLevel.ERROR; type WARN = Enums.logLevel.WARN; type INFO = Enums.logLevel.INFO; type DEBUG = Enums.logLevel.DEBUG; }
interface Acl { principal: string; host: string; operation: Enums.AclOperationTypes; permissionType: Enums.AclPermissionTypes }
interface AclFilter { resourceType: Enums.AclResourceTypes; resourceName?: string; resourcePatternType: Enums.ResourcePatternTypes; principal?: string; host?: string; operation: Enums.AclOperationTypes; permissionType: Enums.AclPermissionTypes }
interface AclResource { resourceType: Enums.AclResourceTypes; resourceName: string; resourcePatternType: Enums.ResourcePatternTypes }
interface AdminConfig { retry?: RetryOptions }
interface ApiVersions { [apiKey: number]: { minVersion: number; maxVersion: number } }
interface BrokerMetadata { brokers: Array<{ nodeId: number; host: string; port: number; rack?: string }>; topicMetadata: Array<{ topicErrorCode: number; topic: string; partitionMetadata: PartitionMetadata[] }> }
interface ConfigEntries { configName: string; configValue: string; isDefault: boolean; configSource: Enums.ConfigSource; isSensitive: boolean; readOnly: boolean; configSynonyms: ConfigSynonyms[] }
interface ConfigSynonyms { configName: string; configValue: string; configSource: Enums.ConfigSource }
interface ConsumerConfig { groupId: string; partitionAssigners?: PartitionAssigner[]; metadataMaxAge?: number; sessionTimeout?: number; rebalanceTimeout?: number; heartbeatInterval?: number; maxBytesPerPartition?: number; minBytes?: number; maxBytes?: number; maxWaitTimeInMs?: number; retry?: RetryOptions & { restartOnFailure?: (err: Error) => Promise<boolean> }; allowAutoTopicCreation?: boolean; maxInFlightRequests?: number; readUncommitted?: boolean; rackId?: string }
interface CoordinatorMetadata { errorCode: number; coordinator: { nodeId: number; host: string; port: number } }
interface DeleteAclFilterResponses { errorCode: number; errorMessage?: string; matchingAcls: MatchingAcl[] }
interface DeleteAclResponse { throttleTime: number; filterResponses: DeleteAclFilterResponses[] }
interface DescribeAclResponse { throttleTime: number; errorCode: number; errorMessage?: string; resources: DescribeAclResource[] }
interface DescribeConfigResponse { resources: { configEntries: ConfigEntries[]; errorCode: number; errorMessage: string; resourceName: string; resourceType: Enums.ConfigResourceTypes }[]; throttleTime: number }
interface EachBatchPayload { batch: Batch; readonly resolveOffset: { (offset: string): void }; readonly heartbeat: { (): Promise<void> }; readonly pause: { (): () => void }; readonly commitOffsetsIfNecessary: { (offsets?: Offsets): Promise<void> }; readonly uncommittedOffsets: { (): OffsetsByTopicPartition }; readonly isRunning: { (): boolean }; readonly isStale: { (): boolean } }
interface EachMessagePayload { topic: string; partition: number; message: KafkaMessage; readonly heartbeat: { (): Promise<void> }; readonly pause: { (): () => void } }
interface IBatchProcessEvent { topic: string; partition: number; highWatermark: string; offsetLag: string; offsetLagLow: string; batchSize: number; firstOffset: string; lastOffset: string }
interface IHeaders { [key: string]: Buffer | string | (Buffer | string)[] | undefined }
interface IMemberAssignment { [key: string]: number[] }
interface IResourceConfig { type: Enums.ConfigResourceTypes; name: string; configEntries: IResourceConfigEntry[] }
interface IResourceConfigEntry { name: string; value: string }
interface ISerializer<T> { encode(value: T): Buffer; decode(buffer: Buffer): T | null; }
interface ISocketFactoryArgs { host: string; port: number; ssl: import('node:tls').ConnectionOptions; onConnect: () => void }
interface ITopicConfig { topic: string; numPartitions?: number; replicationFactor?: number; replicaAssignment?: ReplicaAssignment[]; configEntries?: IResourceConfigEntry[] }
interface ITopicMetadata { name: string; partitions: PartitionMetadata[] }
interface ITopicPartitionConfig { topic: string; count: number; assignments?: Array<Array<number>> }
interface InstrumentationEvent<T> { id: string; type: string; timestamp: number; payload: T; }
interface Kafka { readonly producer: { (config?: ProducerConfig): Producer }; readonly consumer: { (config: ConsumerConfig): Consumer }; readonly admin: { (config?: AdminConfig): Admin }; readonly logger: { (): Logger } }
declare const Kafka: { new (config: KafkaConfig): Kafka; readonly prototype: Kafka }
interface KafkaConfig { brokers: string[] | BrokersFunction; ssl?: import('node:tls').ConnectionOptions | boolean; sasl?: SASLOptions | Mechanism; clientId?: string; connectionTimeout?: number; authenticationTimeout?: number; reauthenticationThreshold?: number; requestTimeout?: number; enforceRequestTimeout?: boolean; retry?: RetryOptions; socketFactory?: ISocketFactory; logLevel?: Enums.logLevel; logCreator?: logCreator }
interface KafkaJSAggregateError extends Error { readonly name: string; readonly errors: (Error | string)[] }
declare const KafkaJSAggregateError: { new (message: Error | string, errors: (Error | string)[]): KafkaJSAggregateError; readonly prototype: KafkaJSAggregateError }
interface KafkaJSAlterPartitionReassignmentsError extends KafkaJSProtocolError { readonly name: string; readonly topic?: string; readonly partition?: number }
declare const KafkaJSAlterPartitionReassignmentsError: { new (e: Error | string, topic?: string, partition?: number): KafkaJSAlterPartitionReassignmentsError; readonly prototype: KafkaJSAlterPartitionReassignmentsError }
interface KafkaJSBrokerNotFound extends KafkaJSError { readonly name: string }
declare const KafkaJSBrokerNotFound: { new (): KafkaJSBrokerNotFound; readonly prototype: KafkaJSBrokerNotFound }
interface KafkaJSConnectionClosedError extends KafkaJSConnectionError { readonly name: string; readonly host: string; readonly port: number }
declare const KafkaJSConnectionClosedError: { new (e: Error | string, { host, port }: { host: string; port: number }): KafkaJSConnectionClosedError; readonly prototype: KafkaJSConnectionClosedError }
interface KafkaJSConnectionError extends KafkaJSError { readonly name: string; readonly broker: string; code?: string }
declare const KafkaJSConnectionError: { new (e: Error | string, { broker, code }?: KafkaJSConnectionErrorMetadata): KafkaJSConnectionError; readonly prototype: KafkaJSConnectionError }
interface KafkaJSConnectionErrorMetadata { broker?: string; code?: string }
interface KafkaJSCreateTopicError extends KafkaJSProtocolError { readonly name: string; readonly topic: string }
declare const KafkaJSCreateTopicError: { new (e: Error | string, topicName: string): KafkaJSCreateTopicError; readonly prototype: KafkaJSCreateTopicError }
interface KafkaJSDeleteGroupsError extends KafkaJSError { readonly name: string; readonly groups: DeleteGroupsResult[] }
declare const KafkaJSDeleteGroupsError: { new (e: Error | string, groups?: KafkaJSDeleteGroupsErrorGroups[]): KafkaJSDeleteGroupsError; readonly prototype: KafkaJSDeleteGroupsError }
interface KafkaJSDeleteGroupsErrorGroups { groupId: string; errorCode: number; error: KafkaJSError }
interface KafkaJSDeleteTopicRecordsError extends KafkaJSError { readonly name: string }
declare const KafkaJSDeleteTopicRecordsError: { new ({ partitions }: KafkaJSDeleteTopicRecordsErrorTopic): KafkaJSDeleteTopicRecordsError; readonly prototype: KafkaJSDeleteTopicRecordsError }
interface KafkaJSDeleteTopicRecordsErrorPartition { partition: number; offset: string; error: KafkaJSError }
interface KafkaJSDeleteTopicRecordsErrorTopic { topic: string; partitions: KafkaJSDeleteTopicRecordsErrorPartition[] }
interface KafkaJSError extends Error { readonly message: string; readonly name: string; readonly retriable: boolean; readonly helpUrl?: string; readonly cause?: Error }
declare const KafkaJSError: { new (e?: Error | string, { retriable, cause }?: KafkaJSErrorMetadata & { cause?: unknown }): KafkaJSError; readonly prototype: KafkaJSError }
interface KafkaJSErrorMetadata { retriable?: boolean; topic?: string; partitionId?: number; metadata?: PartitionMetadata }
interface KafkaJSFetcherRebalanceError extends Error {  }
declare const KafkaJSFetcherRebalanceError: { new (): KafkaJSFetcherRebalanceError; readonly prototype: KafkaJSFetcherRebalanceError }
interface KafkaJSGroupCoordinatorNotFound extends KafkaJSNonRetriableError { readonly name: string }
declare const KafkaJSGroupCoordinatorNotFound: { new (): KafkaJSGroupCoordinatorNotFound; readonly prototype: KafkaJSGroupCoordinatorNotFound }
interface KafkaJSInvalidLongError extends KafkaJSNonRetriableError {  }
declare const KafkaJSInvalidLongError: { new (): KafkaJSInvalidLongError; readonly prototype: KafkaJSInvalidLongError }
interface KafkaJSInvalidVarIntError extends KafkaJSNonRetriableError {  }
declare const KafkaJSInvalidVarIntError: { new (): KafkaJSInvalidVarIntError; readonly prototype: KafkaJSInvalidVarIntError }
interface KafkaJSInvariantViolation extends KafkaJSNonRetriableError { readonly name: string }
declare const KafkaJSInvariantViolation: { new (): KafkaJSInvariantViolation; readonly prototype: KafkaJSInvariantViolation }
interface KafkaJSLockTimeout extends KafkaJSTimeout { readonly name: string }
declare const KafkaJSLockTimeout: { new (): KafkaJSLockTimeout; readonly prototype: KafkaJSLockTimeout }
interface KafkaJSMemberIdRequired extends KafkaJSProtocolError { readonly name: string; readonly memberId: string }
declare const KafkaJSMemberIdRequired: { new (e: Error | string, { memberId }: { memberId: string }): KafkaJSMemberIdRequired; readonly prototype: KafkaJSMemberIdRequired }
interface KafkaJSMetadataNotLoaded extends KafkaJSError { readonly name: string }
declare const KafkaJSMetadataNotLoaded: { new (): KafkaJSMetadataNotLoaded; readonly prototype: KafkaJSMetadataNotLoaded }
interface KafkaJSNoBrokerAvailableError extends KafkaJSError { readonly name: string }
declare const KafkaJSNoBrokerAvailableError: { new (): KafkaJSNoBrokerAvailableError; readonly prototype: KafkaJSNoBrokerAvailableError }
interface KafkaJSNonRetriableError extends KafkaJSError { readonly name: string }
declare const KafkaJSNonRetriableError: { new (e?: Error | string, { cause }?: { cause?: unknown }): KafkaJSNonRetriableError; readonly prototype: KafkaJSNonRetriableError }
interface KafkaJSNotImplemented extends KafkaJSNonRetriableError { readonly name: string }
declare const KafkaJSNotImplemented: { new (): KafkaJSNotImplemented; readonly prototype: KafkaJSNotImplemented }
interface KafkaJSNumberOfRetriesExceeded extends KafkaJSNonRetriableError { readonly name: string; readonly stack: string; readonly retryCount: number; readonly retryTime: number }
declare const KafkaJSNumberOfRetriesExceeded: { new (e: Error | string, metadata?: KafkaJSNumberOfRetriesExceededMetadata): KafkaJSNumberOfRetriesExceeded; readonly prototype: KafkaJSNumberOfRetriesExceeded }
interface KafkaJSNumberOfRetriesExceededMetadata { retryCount: number; retryTime: number }
interface KafkaJSOffsetOutOfRange extends KafkaJSProtocolError { readonly name: string; readonly topic: string; readonly partition: number }
declare const KafkaJSOffsetOutOfRange: { new (e: Error | string, metadata?: KafkaJSOffsetOutOfRangeMetadata): KafkaJSOffsetOutOfRange; readonly prototype: KafkaJSOffsetOutOfRange }
interface KafkaJSOffsetOutOfRangeMetadata { topic: string; partition: number }
interface KafkaJSPartialMessageError extends KafkaJSNonRetriableError { readonly name: string }
declare const KafkaJSPartialMessageError: { new (): KafkaJSPartialMessageError; readonly prototype: KafkaJSPartialMessageError }
interface KafkaJSProtocolError extends KafkaJSError { readonly name: string; readonly code: number; readonly type: string }
declare const KafkaJSProtocolError: { new (e: Error | string, options?: { retriable?: boolean; cause?: unknown }): KafkaJSProtocolError; readonly prototype: KafkaJSProtocolError }
interface KafkaJSRequestTimeoutError extends KafkaJSError { readonly name: string; readonly broker: string; readonly correlationId: number; readonly createdAt: number; readonly sentAt: number; readonly pendingDuration: number }
declare const KafkaJSRequestTimeoutError: { new (e: Error | string, metadata?: KafkaJSRequestTimeoutErrorMetadata): KafkaJSRequestTimeoutError; readonly prototype: KafkaJSRequestTimeoutError }
interface KafkaJSRequestTimeoutErrorMetadata { broker: string; clientId: string; correlationId: number; createdAt: number; sentAt: number; pendingDuration: number }
interface KafkaJSSASLAuthenticationError extends KafkaJSNonRetriableError { readonly name: string }
declare const KafkaJSSASLAuthenticationError: { new (): KafkaJSSASLAuthenticationError; readonly prototype: KafkaJSSASLAuthenticationError }
interface KafkaJSServerDoesNotSupportApiKey extends KafkaJSNonRetriableError { readonly name: string; readonly apiKey: number; readonly apiName: string }
declare const KafkaJSServerDoesNotSupportApiKey: { new (e: Error | string, metadata?: KafkaJSServerDoesNotSupportApiKeyMetadata): KafkaJSServerDoesNotSupportApiKey; readonly prototype: KafkaJSServerDoesNotSupportApiKey }
interface KafkaJSServerDoesNotSupportApiKeyMetadata { apiKey: number; apiName: string }
interface KafkaJSStaleTopicMetadataAssignment extends KafkaJSError { readonly name: string; readonly topic: string; readonly unknownPartitions: number }
declare const KafkaJSStaleTopicMetadataAssignment: { new (e: Error | string, metadata?: KafkaJSStaleTopicMetadataAssignmentMetadata): KafkaJSStaleTopicMetadataAssignment; readonly prototype: KafkaJSStaleTopicMetadataAssignment }
interface KafkaJSStaleTopicMetadataAssignmentMetadata { topic: string; unknownPartitions: PartitionMetadata[] }
interface KafkaJSTimeout extends KafkaJSNonRetriableError { readonly name: string }
declare const KafkaJSTimeout: { new (): KafkaJSTimeout; readonly prototype: KafkaJSTimeout }
interface KafkaJSTopicMetadataNotLoaded extends KafkaJSMetadataNotLoaded { readonly name: string; readonly topic: string }
declare const KafkaJSTopicMetadataNotLoaded: { new (e: Error | string, metadata?: KafkaJSTopicMetadataNotLoadedMetadata): KafkaJSTopicMetadataNotLoaded; readonly prototype: KafkaJSTopicMetadataNotLoaded }
interface KafkaJSTopicMetadataNotLoadedMetadata { topic: string }
interface KafkaJSUnsupportedMagicByteInMessageSet extends KafkaJSNonRetriableError { readonly name: string }
declare const KafkaJSUnsupportedMagicByteInMessageSet: { new (): KafkaJSUnsupportedMagicByteInMessageSet; readonly prototype: KafkaJSUnsupportedMagicByteInMessageSet }
interface ListPartitionReassignmentsResponse { topics: OngoingTopicReassignment[] }
interface LogEntry { namespace: string; level: Enums.logLevel; label: string; log: LoggerEntryContent }
interface LoggerEntryContent { readonly timestamp: string; readonly message: string; [key: string]: any }
interface MatchingAcl { errorCode: number; errorMessage?: string; resourceType: Enums.AclResourceTypes; resourceName: string; resourcePatternType: Enums.ResourcePatternTypes; principal: string; host: string; operation: Enums.AclOperationTypes; permissionType: Enums.AclPermissionTypes }
interface Message { key?: Buffer | string | null; value: Buffer | string | null; partition?: number; headers?: IHeaders; timestamp?: string }
interface MessageSetEntry { key: Buffer | null; value: Buffer | null; timestamp: string; attributes: number; offset: string; size: number; headers?: never }
interface OauthbearerProviderResponse { value: string }
interface Offsets { topics: TopicOffsets[] }
interface OffsetsByTopicPartition { topics: TopicOffsets[] }
interface OngoingPartitionReassignment { partitionIndex: number; replicas: number[]; addingReplicas?: number[]; removingReplicas?: number[] }
interface OngoingTopicReassignment { topic: string; partitions: OngoingPartitionReassignment[] }
interface PartitionOffset { partition: number; offset: string }
interface PartitionReassignment { topic: string; partitionAssignment: Array<ReplicaAssignment> }
interface PartitionerArgs { topic: string; partitionMetadata: PartitionMetadata[]; message: Message }
interface ProducerBatch { acks?: number; timeout?: number; compression?: Enums.CompressionTypes; topicMessages?: TopicMessages[] }
interface ProducerConfig { createPartitioner?: ICustomPartitioner; retry?: RetryOptions; metadataMaxAge?: number; allowAutoTopicCreation?: boolean; idempotent?: boolean; transactionalId?: string; transactionTimeout?: number; maxInFlightRequests?: number }
interface ProducerRecord { topic: string; messages: Message[]; acks?: number; timeout?: number; compression?: Enums.CompressionTypes }
interface RecordBatchEntry { key: Buffer | null; value: Buffer | null; timestamp: string; attributes: number; offset: string; headers: IHeaders; size?: never }
interface ReplicaAssignment { partition: number; replicas: Array<number> }
interface ResourceConfigQuery { type: Enums.ConfigResourceTypes; name: string; configNames?: string[] }
interface RetryOptions { maxRetryTime?: number; initialRetryTime?: number; factor?: number; multiplier?: number; retries?: number; restartOnFailure?: (e: Error) => Promise<boolean> }
interface TopicMessages { topic: string; messages: Message[] }
interface TopicOffsets { topic: string; partitions: PartitionOffset[] }
type AclEntry = Acl & AclResource;
type AclOperationTypes = Enums.AclOperationTypes;
type AclPermissionTypes = Enums.AclPermissionTypes;
type AclResourceTypes = Enums.AclResourceTypes;
type Admin = { readonly events: AdminEvents; readonly connect: { (): Promise<void> }; readonly disconnect: { (): Promise<void> }; readonly listTopics: { (): Promise<string[]> }; readonly createTopics: { (options: { validateOnly?: boolean; waitForLeaders?: boolean; timeout?: number; topics: ITopicConfig[] }): Promise<boolean> }; readonly deleteTopics: { (options: { topics: string[]; timeout?: number }): Promise<void> }; readonly createPartitions: { (options: { validateOnly?: boolean; timeout?: number; topicPartitions: ITopicPartitionConfig[] }): Promise<boolean> }; readonly fetchTopicMetadata: { (options?: { topics: string[] }): Promise<{ topics: Array<ITopicMetadata> }> }; readonly fetchOffsets: { (options: { groupId: string; topics?: string[]; resolveOffsets?: boolean }): Promise<Array<{ topic: string; partitions: FetchOffsetsPartition[] }>> }; readonly fetchTopicOffsets: { (topic: string): Promise<Array<SeekEntry & { high: string; low: string }>> }; readonly fetchTopicOffsetsByTimestamp: { (topic: string, timestamp?: number): Promise<Array<SeekEntry>> }; readonly setOffsets: { (options: { groupId: string; topic: string; partitions: SeekEntry[] }): Promise<void> }; readonly resetOffsets: { (options: { groupId: string; topic: string; earliest: boolean }): Promise<void> }; readonly deleteTopicRecords: { (options: { topic: string; partitions: SeekEntry[] }): Promise<void> }; readonly describeCluster: { (): Promise<{ brokers: Array<{ nodeId: number; host: string; port: number }>; controller: number | null; clusterId: string }> }; readonly describeConfigs: { (configs: { resources: ResourceConfigQuery[]; includeSynonyms: boolean }): Promise<DescribeConfigResponse> }; readonly alterConfigs: { (configs: { validateOnly: boolean; resources: IResourceConfig[] }): Promise<any> }; readonly listGroups: { (): Promise<{ groups: GroupOverview[] }> }; readonly deleteGroups: { (groupIds: string[]): Promise<DeleteGroupsResult[]> }; readonly describeGroups: { (groupIds: string[]): Promise<GroupDescriptions> }; readonly describeAcls: { (options: AclFilter): Promise<DescribeAclResponse> }; readonly deleteAcls: { (options: { filters: AclFilter[] }): Promise<DeleteAclResponse> }; readonly createAcls: { (options: { acl: AclEntry[] }): Promise<boolean> }; readonly alterPartitionReassignments: { (request: { topics: PartitionReassignment[]; timeout?: number }): Promise<void> }; readonly listPartitionReassignments: { (request: { topics?: TopicPartitions[]; timeout?: number }): Promise<ListPartitionReassignmentsResponse> }; readonly logger: { (): Logger }; readonly on: { (eventName: AdminEvents['CONNECT'], listener: (event: ConnectEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: AdminEvents['DISCONNECT'], listener: (event: DisconnectEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: AdminEvents['REQUEST'], listener: (event: RequestEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: AdminEvents['REQUEST_QUEUE_SIZE'], listener: (event: RequestQueueSizeEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: AdminEvents['REQUEST_TIMEOUT'], listener: (event: RequestTimeoutEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ValueOf<AdminEvents>, listener: (event: InstrumentationEvent<any>) => void): RemoveInstrumentationEventListener<typeof eventName> } };
type AdminEvents = { CONNECT: 'admin.connect'; DISCONNECT: 'admin.disconnect'; REQUEST: 'admin.network.request'; REQUEST_TIMEOUT: 'admin.network.request_timeout'; REQUEST_QUEUE_SIZE: 'admin.network.request_queue_size' };
type Assigner = { name: string; version: number; readonly assign: { (group: { members: GroupMember[]; topics: string[] }): Promise<GroupMemberAssignment[]> }; readonly protocol: { (subscription: { topics: string[] }): any } };
type Assignment = { [topic: string]: number[] };
type AuthenticationProviderArgs = { host: string; port: number; logger: Logger; saslAuthenticate: <ParseResult>(args: SaslAuthenticateArgs<ParseResult>) => Promise<ParseResult | void> };
type Authenticator = { authenticate: () => Promise<void> };
type Batch = { topic: string; partition: number; highWatermark: string; messages: KafkaMessage[]; readonly isEmpty: { (): boolean }; readonly firstOffset: { (): string | null }; readonly lastOffset: { (): string }; readonly offsetLag: { (): string }; readonly offsetLagLow: { (): string } };
type Broker = { describeGroups: (options: { groupIds: string[] }) => Promise<any>; readonly isConnected: { (): boolean }; readonly connect: { (): Promise<void> }; readonly disconnect: { (): Promise<void> }; readonly apiVersions: { (): Promise<ApiVersions> }; readonly metadata: { (topics: string[]): Promise<BrokerMetadata> }; readonly offsetCommit: { (request: { groupId: string; groupGenerationId: number; memberId: string; retentionTime?: number; topics: TopicOffsets[] }): Promise<any> }; readonly offsetFetch: { (request: { groupId: string; topics: TopicOffsets[] }): Promise<{ responses: TopicOffsets[] }> }; readonly fetch: { (request: { replicaId?: number; isolationLevel?: number; maxWaitTime?: number; minBytes?: number; maxBytes?: number; topics: Array<{ topic: string; partitions: Array<{ partition: number; fetchOffset: string; maxBytes: number }> }>; rackId?: string }): Promise<any> }; readonly produce: { (request: { topicData: Array<{ topic: string; partitions: Array<{ partition: number; firstSequence?: number; messages: Message[] }> }>; transactionalId?: string; producerId?: number; producerEpoch?: number; acks?: number; timeout?: number; compression?: Enums.CompressionTypes }): Promise<any> }; readonly alterPartitionReassignments: { (request: { topics: PartitionReassignment[]; timeout?: number }): Promise<any> }; readonly listPartitionReassignments: { (request: { topics?: TopicPartitions[]; timeout?: number }): Promise<ListPartitionReassignmentsResponse> } };
type BrokersFunction = () => string[] | Promise<string[]>;
type Cluster = { readonly getNodeIds: { (): number[] }; readonly metadata: { (): Promise<BrokerMetadata> }; readonly removeBroker: { (options: { host: string; port: number }): void }; readonly addMultipleTargetTopics: { (topics: string[]): Promise<void> }; readonly isConnected: { (): boolean }; readonly connect: { (): Promise<void> }; readonly disconnect: { (): Promise<void> }; readonly refreshMetadata: { (): Promise<void> }; readonly refreshMetadataIfNecessary: { (): Promise<void> }; readonly addTargetTopic: { (topic: string): Promise<void> }; readonly findBroker: { (node: { nodeId: string }): Promise<Broker> }; readonly findControllerBroker: { (): Promise<Broker> }; readonly findTopicPartitionMetadata: { (topic: string): PartitionMetadata[] }; readonly findLeaderForPartitions: { (topic: string, partitions: number[]): { [leader: string]: number[] } }; readonly findGroupCoordinator: { (group: { groupId: string }): Promise<Broker> }; readonly findGroupCoordinatorMetadata: { (group: { groupId: string }): Promise<CoordinatorMetadata> }; readonly defaultOffset: { (config: { fromBeginning: boolean }): number }; readonly fetchTopicsOffset: { (topics: Array<{ topic: string; partitions: Array<{ partition: number }> } & XOR<{ fromBeginning: boolean }, { fromTimestamp: number }>>): Promise<TopicOffsets[]> } };
type CompressionTypes = Enums.CompressionTypes;
type ConfigResourceTypes = Enums.ConfigResourceTypes;
type ConfigSource = Enums.ConfigSource;
type ConnectEvent = InstrumentationEvent<null>;
type Consumer = { readonly events: ConsumerEvents; readonly connect: { (): Promise<void> }; readonly disconnect: { (): Promise<void> }; readonly subscribe: { (subscription: ConsumerSubscribeTopics | ConsumerSubscribeTopic): Promise<void> }; readonly stop: { (): Promise<void> }; readonly run: { (config?: ConsumerRunConfig): Promise<void> }; readonly commitOffsets: { (topicPartitions: Array<TopicPartitionOffsetAndMetadata>): Promise<void> }; readonly seek: { (topicPartitionOffset: TopicPartitionOffset): void }; readonly describeGroup: { (): Promise<GroupDescription> }; readonly pause: { (topics: Array<{ topic: string; partitions?: number[] }>): void }; readonly paused: { (): TopicPartitions[] }; readonly resume: { (topics: Array<{ topic: string; partitions?: number[] }>): void }; readonly on: { (eventName: ConsumerEvents['HEARTBEAT'], listener: (event: ConsumerHeartbeatEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ConsumerEvents['COMMIT_OFFSETS'], listener: (event: ConsumerCommitOffsetsEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ConsumerEvents['GROUP_JOIN'], listener: (event: ConsumerGroupJoinEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ConsumerEvents['FETCH_START'], listener: (event: ConsumerFetchStartEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ConsumerEvents['FETCH'], listener: (event: ConsumerFetchEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ConsumerEvents['START_BATCH_PROCESS'], listener: (event: ConsumerStartBatchProcessEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ConsumerEvents['END_BATCH_PROCESS'], listener: (event: ConsumerEndBatchProcessEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ConsumerEvents['CONNECT'], listener: (event: ConnectEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ConsumerEvents['DISCONNECT'], listener: (event: DisconnectEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ConsumerEvents['STOP'], listener: (event: InstrumentationEvent<null>) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ConsumerEvents['CRASH'], listener: (event: ConsumerCrashEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ConsumerEvents['REBALANCING'], listener: (event: ConsumerRebalancingEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ConsumerEvents['RECEIVED_UNSUBSCRIBED_TOPICS'], listener: (event: ConsumerReceivedUnsubcribedTopicsEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ConsumerEvents['REQUEST'], listener: (event: RequestEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ConsumerEvents['REQUEST_TIMEOUT'], listener: (event: RequestTimeoutEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ConsumerEvents['REQUEST_QUEUE_SIZE'], listener: (event: RequestQueueSizeEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ValueOf<ConsumerEvents>, listener: (event: InstrumentationEvent<any>) => void): RemoveInstrumentationEventListener<typeof eventName> }; readonly logger: { (): Logger } };
type ConsumerCommitOffsetsEvent = InstrumentationEvent<{ groupId: string; memberId: string; groupGenerationId: number; topics: TopicOffsets[] }>;
type ConsumerCrashEvent = InstrumentationEvent<{ error: Error; groupId: string; restart: boolean }>;
type ConsumerEachBatchPayload = EachBatchPayload;
type ConsumerEachMessagePayload = EachMessagePayload;
type ConsumerEndBatchProcessEvent = InstrumentationEvent<IBatchProcessEvent & { duration: number }>;
type ConsumerEvents = { HEARTBEAT: 'consumer.heartbeat'; COMMIT_OFFSETS: 'consumer.commit_offsets'; GROUP_JOIN: 'consumer.group_join'; FETCH_START: 'consumer.fetch_start'; FETCH: 'consumer.fetch'; START_BATCH_PROCESS: 'consumer.start_batch_process'; END_BATCH_PROCESS: 'consumer.end_batch_process'; CONNECT: 'consumer.connect'; DISCONNECT: 'consumer.disconnect'; STOP: 'consumer.stop'; CRASH: 'consumer.crash'; REBALANCING: 'consumer.rebalancing'; RECEIVED_UNSUBSCRIBED_TOPICS: 'consumer.received_unsubscribed_topics'; REQUEST: 'consumer.network.request'; REQUEST_TIMEOUT: 'consumer.network.request_timeout'; REQUEST_QUEUE_SIZE: 'consumer.network.request_queue_size' };
type ConsumerFetchEvent = InstrumentationEvent<{ numberOfBatches: number; duration: number; nodeId: number }>;
type ConsumerFetchStartEvent = InstrumentationEvent<{ nodeId: number }>;
type ConsumerGroup = { groupId: string; generationId: number; memberId: string; coordinator: Broker };
type ConsumerGroupJoinEvent = InstrumentationEvent<{ duration: number; groupId: string; isLeader: boolean; leaderId: string; groupProtocol: string; memberId: string; memberAssignment: IMemberAssignment }>;
type ConsumerGroupState = 'Unknown' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead' | 'Empty';
type ConsumerHeartbeatEvent = InstrumentationEvent<{ groupId: string; memberId: string; groupGenerationId: number }>;
type ConsumerRebalancingEvent = InstrumentationEvent<{ groupId: string; memberId: string }>;
type ConsumerReceivedUnsubcribedTopicsEvent = InstrumentationEvent<{ groupId: string; generationId: number; memberId: string; assignedTopics: string[]; topicsSubscribed: string[]; topicsNotSubscribed: string[] }>;
type ConsumerRunConfig = { autoCommit?: boolean; autoCommitInterval?: number | null; autoCommitThreshold?: number | null; eachBatchAutoResolve?: boolean; partitionsConsumedConcurrently?: number; eachBatch?: EachBatchHandler; eachMessage?: EachMessageHandler };
type ConsumerStartBatchProcessEvent = InstrumentationEvent<IBatchProcessEvent>;
type ConsumerSubscribeTopic = { topic: string | RegExp; fromBeginning?: boolean };
type ConsumerSubscribeTopics = { topics: (string | RegExp)[]; fromBeginning?: boolean };
type DefaultPartitioner = ICustomPartitioner;
type DeleteGroupsResult = { groupId: string; errorCode?: number; error?: KafkaJSProtocolError };
type DescribeAclResource = AclResource & { acls: Acl[] };
type DisconnectEvent = InstrumentationEvent<null>;
type EachBatchHandler = (payload: EachBatchPayload) => Promise<void>;
type EachMessageHandler = (payload: EachMessagePayload) => Promise<void>;
type FetchOffsetsPartition = PartitionOffset & { metadata: string | null };
type GroupDescription = { groupId: string; members: MemberDescription[]; protocol: string; protocolType: string; state: ConsumerGroupState };
type GroupDescriptions = { groups: GroupDescription[] };
type GroupMember = { memberId: string; memberMetadata: Buffer };
type GroupMemberAssignment = { memberId: string; memberAssignment: Buffer };
type GroupOverview = { groupId: string; protocolType: string };
type GroupState = { name: string; metadata: Buffer };
type ICustomPartitioner = () => (args: PartitionerArgs) => number;
type ISocketFactory = (args: ISocketFactoryArgs) => import('node:net').Socket;
type KafkaMessage = MessageSetEntry | RecordBatchEntry;
type LegacyPartitioner = ICustomPartitioner;
type Logger = { info: (message: string, extra?: object) => void; error: (message: string, extra?: object) => void; warn: (message: string, extra?: object) => void; debug: (message: string, extra?: object) => void; namespace: (namespace: string, logLevel?: Enums.logLevel) => Logger; setLogLevel: (logLevel: Enums.logLevel) => void };
type Mechanism = { mechanism: string; authenticationProvider: (args: AuthenticationProviderArgs) => Authenticator };
type MemberAssignment = { version: number; assignment: Assignment; userData: Buffer };
type MemberDescription = { clientHost: string; clientId: string; memberId: string; memberAssignment: Buffer; memberMetadata: Buffer };
type MemberMetadata = { version: number; topics: string[]; userData: Buffer };
type PartitionAssigner = (config: { cluster: Cluster; groupId: string; logger: Logger }) => Assigner;
type PartitionMetadata = { partitionErrorCode: number; partitionId: number; leader: number; replicas: number[]; isr: number[]; offlineReplicas?: number[] };
type Producer = Sender & { readonly events: ProducerEvents; readonly connect: { (): Promise<void> }; readonly disconnect: { (): Promise<void> }; readonly isIdempotent: { (): boolean }; readonly on: { (eventName: ProducerEvents['CONNECT'], listener: (event: ConnectEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ProducerEvents['DISCONNECT'], listener: (event: DisconnectEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ProducerEvents['REQUEST'], listener: (event: RequestEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ProducerEvents['REQUEST_QUEUE_SIZE'], listener: (event: RequestQueueSizeEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ProducerEvents['REQUEST_TIMEOUT'], listener: (event: RequestTimeoutEvent) => void): RemoveInstrumentationEventListener<typeof eventName>; (eventName: ValueOf<ProducerEvents>, listener: (event: InstrumentationEvent<any>) => void): RemoveInstrumentationEventListener<typeof eventName> }; readonly transaction: { (): Promise<Transaction> }; readonly logger: { (): Logger } };
type ProducerEvents = { CONNECT: 'producer.connect'; DISCONNECT: 'producer.disconnect'; REQUEST: 'producer.network.request'; REQUEST_TIMEOUT: 'producer.network.request_timeout'; REQUEST_QUEUE_SIZE: 'producer.network.request_queue_size' };
type RecordMetadata = { topicName: string; partition: number; errorCode: number; offset?: string; timestamp?: string; baseOffset?: string; logAppendTime?: string; logStartOffset?: string };
type RemoveInstrumentationEventListener<_T> = () => void;
type RequestEvent = InstrumentationEvent<{ apiKey: number; apiName: string; apiVersion: number; broker: string; clientId: string; correlationId: number; createdAt: number; duration: number; pendingDuration: number; sentAt: number; size: number }>;
type RequestQueueSizeEvent = InstrumentationEvent<{ broker: string; clientId: string; queueSize: number }>;
type RequestTimeoutEvent = InstrumentationEvent<{ apiKey: number; apiName: string; apiVersion: number; broker: string; clientId: string; correlationId: number; createdAt: number; pendingDuration: number; sentAt: number }>;
type ResourcePatternTypes = Enums.ResourcePatternTypes;
type SASLMechanism = keyof SASLMechanismOptionsMap;
type SASLMechanismOptions<T> = T extends SASLMechanism ? { mechanism: T; } & SASLMechanismOptionsMap[T] : never;
type SASLMechanismOptionsMap = { plain: { username: string; password: string }; 'scram-sha-256': { username: string; password: string }; 'scram-sha-512': { username: string; password: string }; aws: { authorizationIdentity: string; accessKeyId: string; secretAccessKey: string; sessionToken?: string }; oauthbearer: { oauthBearerProvider: () => Promise<OauthbearerProviderResponse> } };
type SASLOptions = SASLMechanismOptions<SASLMechanism>;
type SaslAuthenticateArgs<ParseResult> = { request: SaslAuthenticationRequest; response?: SaslAuthenticationResponse<ParseResult>; };
type SaslAuthenticationRequest = { encode: () => Buffer | Promise<Buffer> };
type SaslAuthenticationResponse<ParseResult> = { decode: (rawResponse: Buffer) => Buffer | Promise<Buffer>; parse: (data: Buffer) => ParseResult; };
type SeekEntry = PartitionOffset;
type Sender = { readonly send: { (record: ProducerRecord): Promise<RecordMetadata[]> }; readonly sendBatch: { (batch: ProducerBatch): Promise<RecordMetadata[]> } };
type TopicPartition = { topic: string; partition: number };
type TopicPartitionOffset = TopicPartition & { offset: string };
type TopicPartitionOffsetAndMetadata = TopicPartitionOffset & { metadata?: string | null };
type TopicPartitions = { topic: string; partitions: number[] };
type Transaction = Sender & { readonly sendOffsets: { (offsets: Offsets & { consumerGroupId: string }): Promise<void> }; readonly commit: { (): Promise<void> }; readonly abort: { (): Promise<void> }; readonly isActive: { (): boolean } };
type ValueOf<T> = T[keyof T];
type Without<T, U> = { [P in Exclude<keyof T, keyof U>]?: never; };
type XOR<T, U> = T | U extends object ? (Without<T, U> & U) | (Without<U, T> & T) : T | U;
type logCreator = (logLevel: Enums.logLevel) => (entry: LogEntry) => void;
type logLevel = Enums.logLevel;
