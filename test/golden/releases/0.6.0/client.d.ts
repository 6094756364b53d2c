export type { Acl }
export type { AclAdmin }
export type { AclFilter }
export type { Admin }
export type { AdminOptions }
export type { AdminSettings }
export type { Assignment }
export type { AssignorName }
export type { AutoOffsetReset }
export type { BearerToken }
export type { BrokerDescription }
export type { ChangeOptions }
export type { ClientCredentialsOptions }
export type { ClientEvent }
export type { ClientEvents }
export type { ClientQuota }
export type { CloseOptions }
export type { ClusterDescription }
export type { CommittedOffset }
export type { Compression }
export type { ConfigDescription }
export type { ConfigEntry }
export type { ConfigResource }
export type { ConfigUpdate }
export type { Connectivity }
export type { ConsumedRecord }
export type { Consumer }
export type { ConsumerGroupMetadata }
export type { ConsumerSettings }
export type { CreatedTopic }
export { DecodeError }
export type { DeletedRecords }
export type { DeliveredRecord }
export type { DescribeClusterOptions }
export type { Election }
export type { ElectionType }
export type { Env }
export { EnvError }
export type { FeatureDescription }
export type { Format }
export type { FoundOffset }
export type { GroupDescription }
export type { GroupEvent }
export type { GroupFilter }
export type { GroupListing }
export type { GroupMemberDescription }
export type { GroupSettings }
export type { GroupState }
export type { HangingTransaction }
export type { IsolationLevel }
export { Kafka }
export { KafkaError }
export type { KafkaOptions }
export type { KafkaSettings }
export type { ListGroupOffsetsOptions }
export type { ListOffsetsOptions }
export type { ListTopicsOptions }
export type { LogDescription }
export type { LogDirDescription }
export type { LogLevel }
export type { Logger }
export type { NewAcl }
export type { NewPartitions }
export type { NewTopic }
export type { NewUser }
export type { OffsetQuery }
export type { OffsetSpec }
export type { OffsetToCommit }
export type { OngoingReassignment }
export type { OpenTransaction }
export type { Outcome }
export type { PartitionChoice }
export type { PartitionDescription }
export type { Partitioner }
export type { Pem }
export type { PollOptions }
export type { Producer }
export type { ProducerIdentifier }
export type { ProducerRecord }
export type { ProducerSettings }
export type { QuorumDescription }
export type { QuorumReplica }
export type { QuotaAdmin }
export type { QuotaChange }
export type { QuotaTarget }
export type { RaftVoter }
export type { Reassignment }
export type { ReassignmentResult }
export type { RebalanceListener }
export type { RecordHeader }
export type { RecordsToDelete }
export type { RemoveUserOptions }
export type { RunOptions }
export type { RunSettings }
export type { SaslOptions }
export type { SchemaIssue }
export type { SchemaResult }
export type { ShareConsumer }
export type { ShareConsumerSettings }
export type { ShareRunOptions }
export type { SharedRecord }
export type { StandardSchema }
export type { TierSpec }
export type { TlsOptions }
export type { TopicDescription }
export type { TopicFormats }
export type { TopicListing }
export type { TopicPartition }
export type { Transaction }
export type { TransactionAdmin }
export type { TransactionDescription }
export type { TransactionFilter }
export type { TransactionListing }
export type { TransactionState }
export type { TypedInput }
export type { TypedRecord }
export type { TypedTopic }
export type { UserAdmin }
export type { UserDescription }
export type { UserMechanism }
export type { WaitOptions }
export { bytes }
export { clientCredentials }
export { confluent }
export { json }
export { text }
declare const ACL_OPERATION_CODES: { readonly READ: 3; readonly WRITE: 4; readonly CREATE: 5; readonly DELETE: 6; readonly ALTER: 7; readonly DESCRIBE: 8; readonly CLUSTER_ACTION: 9; readonly DESCRIBE_CONFIGS: 10; readonly ALTER_CONFIGS: 11; readonly IDEMPOTENT_WRITE: 12; readonly TWO_PHASE_COMMIT: 15; readonly ANY: 1; readonly ALL: 2; readonly CREATE_TOKENS: 13; readonly DESCRIBE_TOKENS: 14 }
declare const ADMIN_OPTIONS: { timeoutMs: Option<number, "optional"> }
declare const ADMIN_SETTINGS: { timeoutMs: Option<number, "has default"> }
declare const CHANGE_OPTIONS: { validateOnly: Option<boolean, "has default"> }
declare const CLOSE_OPTIONS: { timeoutMs: Option<number, "has default"> }
declare const CODEC_NAMES: readonly ['none', 'gzip', 'snappy', 'lz4', 'zstd']
declare const CONSUMER_SETTINGS: { autoOffsetReset: Option<AutoOffsetReset, "optional">; isolationLevel: Option<IsolationLevel, "has default">; fetchMaxWaitMs: Option<number, "has default">; fetchMinBytes: Option<number, "has default">; fetchMaxBytes: Option<number, "has default">; partitionMaxBytes: Option<number, "has default">; maxBufferedBytes: Option<number, "has default">; maxBatchBytes: Option<number, "has default">; operationTimeoutMs: Option<number, "has default"> }
declare const DESCRIBE_CLUSTER_OPTIONS: { includeFencedBrokers: Option<boolean, "has default"> }
declare const GROUP_FILTER: { states: Option<readonly any[], "has default">; types: Option<readonly string[], "has default"> }
declare const GROUP_SETTINGS: { groupId: Option<string, "optional">; groupInstanceId: Option<string, "optional">; sessionTimeoutMs: Option<number, "has default">; heartbeatIntervalMs: Option<number, "optional">; maxPollIntervalMs: Option<number, "has default">; partitionAssignors: Option<readonly ("cooperative-sticky" | "range" | "roundrobin" | "sticky")[], "has default">; autoCommit: Option<boolean, "has default">; autoCommitIntervalMs: Option<number, "has default">; metadataMaxAgeMs: Option<number, "has default"> }
declare const KAFKA_OPTIONS: { logger: Option<Logger, "optional">; env: Option<Env, "optional"> }
declare const KAFKA_SETTINGS: { bootstrapServers: Option<string | readonly string[], "required">; tls: Option<boolean | TlsOptions, "optional">; clientId: Option<string, "has default">; sasl: Option<SaslOptions, "optional">; requestTimeoutMs: Option<number, "has default">; connectTimeoutMs: Option<number, "has default">; retryBackoffMs: Option<number, "has default">; retryBackoffMaxMs: Option<number, "has default">; onConnectivity: Option<(connectivity: Connectivity) => void, "optional"> }
declare const LIST_GROUP_OFFSETS_OPTIONS: { partitions: Option<readonly TopicPartition[], "optional"> }
declare const LIST_OFFSETS_OPTIONS: { isolationLevel: Option<IsolationLevel, "has default"> }
declare const LIST_TOPICS_OPTIONS: { includeInternal: Option<boolean, "has default"> }
declare const NEW_PARTITIONS: { name: Option<string, "required">; count: Option<number, "required">; assignments: Option<readonly (readonly number[])[], "optional"> }
declare const NEW_TOPIC: { name: Option<string, "required">; numPartitions: Option<number, "has default">; replicationFactor: Option<number, "has default">; assignments: Option<readonly (readonly number[])[], "has default">; configs: Option<Readonly<Record<string, string | number | boolean | null>>, "has default"> }
declare const NEW_USER: { name: Option<string, "required">; password: Option<string, "required">; mechanisms: Option<readonly UserMechanism[], "has default">; iterations: Option<number, "has default"> }
declare const ORDER_OPTIONS: { order: Option<"key" | "partition", "has default">; maxRecords: Option<number, "has default"> }
declare const PATTERN_TYPE_CODES: { readonly ANY: 1; readonly MATCH: 2; readonly LITERAL: 3; readonly PREFIXED: 4 }
declare const PERMISSION_CODES: { readonly ANY: 1; readonly DENY: 2; readonly ALLOW: 3 }
declare const POLL_OPTIONS: { maxWaitMs: Option<number, "required">; maxRecords: Option<number, "has default">; signal: Option<AbortSignal | undefined, "optional"> }
declare const PRODUCER_SETTINGS: { acks: Option<-1 | 0 | 1, "has default">; idempotent: Option<boolean, "optional">; lingerMs: Option<number, "has default">; batchBytes: Option<number, "optional">; maxRequestBytes: Option<number, "has default">; compression: Option<"gzip" | "lz4" | "none" | "snappy" | "zstd", "has default">; partitioner: Option<Partitioner, "optional">; deliveryTimeoutMs: Option<number, "optional">; metadataTimeoutMs: Option<number, "has default">; maxInFlightRequests: Option<number, "has default">; bufferBytes: Option<number, "has default">; allowAutoTopicCreation: Option<boolean, "has default">; transactionalId: Option<string, "optional">; transactionTimeoutMs: Option<number, "has default"> }
declare const REMOVE_USER_OPTIONS: { mechanisms: Option<readonly UserMechanism[], "has default"> }
declare const RESOURCE_TYPE_CODES: { readonly ANY: 1; readonly TOPIC: 2; readonly GROUP: 3; readonly CLUSTER: 4; readonly TRANSACTIONAL_ID: 5; readonly DELEGATION_TOKEN: 6; readonly USER: 7 }
declare const RUN_OPTIONS: { concurrency: Option<number, "has default">; retries: Option<number, "has default">; retryBackoffMs: Option<number, "has default">; retryBackoffMaxMs: Option<number, "has default">; deadLetterTopic: Option<string, "optional">; signal: Option<AbortSignal, "optional"> }
declare const SHARE_CONSUMER_SETTINGS: { groupId: Option<string, "required"> }
declare const SOURCES: readonly ['unknown', 'topic', 'dynamicBroker', 'dynamicDefaultBroker', 'staticBroker', 'default', 'brokerLogger', 'clientMetrics', 'group']
declare const TLS_OPTIONS: { ca: Option<readonly Pem[] | Pem, "optional">; cert: Option<Pem, "optional">; key: Option<Pem, "optional">; passphrase: Option<string, "optional">; servername: Option<string, "optional">; verifyHostname: Option<boolean, "has default">; rejectUnauthorized: Option<boolean, "has default"> }
declare const TOPIC_OPTIONS: { tombstones: Option<boolean, "has default"> }
declare const TRANSACTION_FILTER: { states: Option<readonly TransactionState[], "has default"> }
declare const TYPES: readonly ['unknown', 'boolean', 'string', 'int', 'short', 'long', 'double', 'list', 'class', 'password']
declare const WAIT_OPTIONS: { signal: Option<AbortSignal, "optional"> }
declare const bytes: Format<Buffer, Uint8Array>
declare const json: Format<any>
declare const text: Format<string>
declare function clientCredentials({ url, clientId, clientSecret, scope }: ClientCredentialsOptions): () => Promise<string>;
declare function confluent<T, Written = T>(format: Format<T, Written> | StandardSchema<Written, T>, options?: { readonly schemaId?: number; }): Format<T, Written>;
interface Acl { readonly principal: string; readonly permission: Name<typeof PERMISSION_CODES>; readonly operation: Name<typeof ACL_OPERATION_CODES>; readonly resourceType: Name<typeof RESOURCE_TYPE_CODES>; readonly resourceName: string; readonly patternType: Name<typeof PATTERN_TYPE_CODES>; readonly host: string }
interface AclAdmin { readonly list: { (filter?: AclFilter, options?: AdminOptions): Promise<Acl[]> }; readonly create: { (acls: readonly NewAcl[], options?: AdminOptions): Promise<void> }; readonly delete: { (filter: AclFilter, options?: AdminOptions): Promise<Acl[]> } }
declare const AclAdmin: { readonly prototype: AclAdmin }
interface AclFilter extends Partial<Omit<Acl, 'patternType'>> { readonly patternType?: Acl['patternType'] | 'MATCH' | undefined }
interface Address { readonly host: string; readonly port: number }
interface Admin { readonly transactions: TransactionAdmin; readonly acls: AclAdmin; readonly quotas: QuotaAdmin; readonly users: UserAdmin; readonly createTopics: { (topics: readonly NewTopic[], options?: ChangeOptions): Promise<CreatedTopic[]> }; readonly deleteTopics: { (names: readonly string[], options?: AdminOptions): Promise<void> }; readonly createPartitions: { (topics: readonly NewPartitions[], options?: ChangeOptions): Promise<void> }; readonly listTopics: { (options?: ListTopicsOptions): Promise<TopicListing[]> }; readonly describeTopics: { (names: readonly string[] | null, options?: AdminOptions): Promise<TopicDescription[]> }; readonly listOffsets: { (queries: readonly OffsetQuery[], options?: ListOffsetsOptions): Promise<FoundOffset[]> }; readonly deleteRecords: { (partitions: readonly RecordsToDelete[], options?: AdminOptions): Promise<DeletedRecords[]> }; readonly describeConfigs: { (resources: readonly ConfigResource[], options?: AdminOptions): Promise<ConfigDescription[]> }; readonly incrementalAlterConfigs: { (updates: readonly ConfigUpdate[], options?: ChangeOptions): Promise<void> }; readonly listGroups: { (options?: AdminOptions & GroupFilter): Promise<GroupListing[]> }; readonly describeGroups: { (groupIds: readonly string[], options?: AdminOptions): Promise<GroupDescription[]> }; readonly listGroupOffsets: { (groupId: string, options?: ListGroupOffsetsOptions): Promise<CommittedOffset[]> }; readonly alterGroupOffsets: { (groupId: string, offsets: readonly OffsetToCommit[], options?: AdminOptions): Promise<void> }; readonly deleteGroupOffsets: { (groupId: string, partitions: readonly TopicPartition[], options?: AdminOptions): Promise<void> }; readonly deleteGroups: { (groupIds: readonly string[], options?: AdminOptions): Promise<void> }; readonly listTransactions: { (options?: AdminOptions & TransactionFilter): Promise<TransactionListing[]> }; readonly describeTransactions: { (transactionalIds: readonly string[], options?: AdminOptions): Promise<TransactionDescription[]> }; readonly abortTransactions: { (transactionalIds: readonly string[], options?: AdminOptions): Promise<void> }; readonly listOpenTransactions: { (partitions: readonly TopicPartition[], options?: AdminOptions): Promise<OpenTransaction[]> }; readonly abortHangingTransaction: { (target: HangingTransaction, options?: AdminOptions): Promise<void> }; readonly describeAcls: { (filter?: AclFilter, options?: AdminOptions): Promise<Acl[]> }; readonly createAcls: { (acls: readonly NewAcl[], options?: AdminOptions): Promise<void> }; readonly deleteAcls: { (filter: AclFilter, options?: AdminOptions): Promise<Acl[]> }; readonly describeClientQuotas: { (options?: AdminOptions): Promise<ClientQuota[]> }; readonly alterClientQuotas: { (changes: readonly QuotaChange[], options?: AdminOptions): Promise<void> }; readonly listUsers: { (options?: AdminOptions): Promise<UserDescription[]> }; readonly addUser: { (user: NewUser, options?: AdminOptions): Promise<void> }; readonly removeUser: { (name: string, options?: RemoveUserOptions): Promise<void> }; readonly describeCluster: { (options?: DescribeClusterOptions): Promise<ClusterDescription> }; readonly describeMetadataQuorum: { (options?: AdminOptions): Promise<QuorumDescription> }; readonly addRaftVoter: { (voter: RaftVoter, options?: AdminOptions): Promise<void> }; readonly removeRaftVoter: { (voter: RaftVoter, options?: AdminOptions): Promise<void> }; readonly describeFeatures: { (brokerId: number, options?: AdminOptions): Promise<FeatureDescription[]> }; readonly upgradeFeatures: { (levels: Readonly<Record<string, number>>, options?: ChangeOptions): Promise<void> }; readonly describeLogDirs: { (brokerId: number, options?: AdminOptions): Promise<LogDirDescription[]> }; readonly unregisterBroker: { (brokerId: number, options?: AdminOptions): Promise<void> }; readonly electLeaders: { (type: ElectionType, partitions: readonly TopicPartition[] | null, options?: AdminOptions): Promise<Election[]> }; readonly alterPartitionReassignments: { (reassignments: readonly Reassignment[], options?: AdminOptions): Promise<ReassignmentResult[]> }; readonly listPartitionReassignments: { (options?: AdminOptions): Promise<OngoingReassignment[]> }; readonly close: { (): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const Admin: { readonly prototype: Admin }
interface AdminOptions extends WaitOptions, Given<typeof ADMIN_OPTIONS> { }
interface AdminSettings extends Given<typeof ADMIN_SETTINGS> { }
interface Assignment extends TopicPartition { readonly position: Position }
interface BearerToken { readonly value: string; readonly extensions?: Readonly<Record<string, string>> }
interface BrokerDescription extends BrokerEndpoint { readonly isFenced: boolean }
interface BrokerEndpoint { readonly nodeId: number; readonly host: string; readonly port: number; readonly rack: string | null }
interface ChangeOptions extends AdminOptions, Given<typeof CHANGE_OPTIONS> { }
interface ClientCredentialsOptions { readonly url: string; readonly clientId: string; readonly clientSecret: string; readonly scope?: string | undefined }
interface ClientEvent { readonly clientId: string }
interface ClientEvents { readonly 'ottla.producer.sent': ClientEvent & Outcome & { readonly topic: string; readonly partition: number | undefined; readonly recordCount: number }; readonly 'ottla.consumer.received': GroupEvent & TopicPartition & { readonly recordCount: number }; readonly 'ottla.consumer.processed': GroupEvent & Outcome & TopicPartition & { readonly offset: number; readonly recordCount: number }; readonly 'ottla.consumer.committed': GroupEvent & Outcome & { readonly offsets: readonly OffsetToCommit[] }; readonly 'ottla.consumer.assigned': GroupEvent & { readonly partitions: readonly TopicPartition[] }; readonly 'ottla.consumer.revoked': GroupEvent & { readonly partitions: readonly TopicPartition[] } }
interface ClientQuota extends QuotaTarget { readonly quotas: Readonly<Record<string, number>> }
interface CloseOptions extends Given<typeof CLOSE_OPTIONS> { }
interface ClusterDescription { readonly clusterId: string | null; readonly controllerId: number; readonly brokers: readonly BrokerDescription[] }
interface CommittedOffset extends TopicPartition { readonly offset: number; readonly leaderEpoch: number; readonly metadata: string }
interface ConfigDescription { readonly type: ConfigResourceType; readonly name: string; readonly entries: readonly ConfigEntry[] }
interface ConfigEntry { readonly name: string; readonly value: string | null; readonly source: ConfigSource; readonly isDefault: boolean; readonly isReadOnly: boolean; readonly isSensitive: boolean; readonly type: ConfigType; readonly synonyms: readonly { readonly name: string; readonly value: string | null; readonly source: ConfigSource }[] }
interface ConfigResource { readonly type: ConfigResourceType; readonly name: string; readonly keys?: readonly string[] | undefined }
interface ConfigUpdate { readonly type: ConfigResourceType; readonly name: string; readonly operations: readonly { readonly operation: ('set' | 'delete' | 'append' | 'subtract'); readonly name: string; readonly value?: string | number | boolean | null | undefined }[] }
interface ConsumedRecord { readonly topic: string; readonly partition: number; readonly offset: number; readonly timestamp: number; readonly key: Buffer | null; readonly value: Buffer | null; readonly headers: readonly RecordHeader[]; readonly leaderEpoch: number }
interface Consumer { readonly subscription: string[]; readonly groupMetadata: ConsumerGroupMetadata; readonly assignment: TopicPartition[]; readonly paused: TopicPartition[]; readonly subscribe: { (topics: readonly string[] | RegExp, listener?: RebalanceListener): void }; readonly unsubscribe: { (): Promise<void> }; readonly commit: { (offsets?: readonly OffsetToCommit[], options?: WaitOptions): Promise<void> }; readonly commitAsync: { (offsets?: readonly OffsetToCommit[], options?: WaitOptions): Promise<void> }; readonly committed: { (partitions: readonly TopicPartition[], options?: WaitOptions): Promise<(CommittedOffset | undefined)[]> }; readonly assign: { (assignments: readonly Assignment[]): void }; readonly seek: { (target: Assignment): void }; readonly pause: { (partitions: readonly TopicPartition[]): void }; readonly resume: { (partitions: readonly TopicPartition[]): void }; readonly position: { (target: TopicPartition, options?: WaitOptions): Promise<number> }; readonly endOffsets: { (partitions?: readonly TopicPartition[], options?: WaitOptions): Promise<(TopicPartition & { readonly offset: number })[]> }; readonly lag: { (options?: WaitOptions): Promise<(TopicPartition & { readonly lag: number })[]> }; readonly poll: { (options: PollOptions): Promise<ConsumedRecord[]> }; readonly [Symbol.asyncIterator]: { (): AsyncGenerator<ConsumedRecord, void, void> }; readonly stream: { (): import('node:stream').Readable }; readonly run: { <R = ConsumedRecord>(options: RunOptions<R>): Promise<void> }; readonly close: { (options?: CloseOptions): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const Consumer: { readonly prototype: Consumer }
interface ConsumerGroupMetadata { readonly groupId: string; readonly memberId: string; readonly generationId: number; readonly groupInstanceId: string | null }
interface ConsumerSettings extends GroupSettings, Given<typeof CONSUMER_SETTINGS> { }
interface CreatedTopic { readonly name: string; readonly topicId: Uuid; readonly numPartitions: number; readonly replicationFactor: number }
interface DecodeError extends Error { readonly name: "DecodeError"; readonly topic: string; readonly partition: number; readonly offset: number }
declare const DecodeError: { readonly prototype: DecodeError }
interface DeletedRecords extends TopicPartition { readonly logStartOffset: number }
interface DeliveredRecord { readonly topic: string; readonly partition: number; readonly offset: number; readonly timestamp: number }
interface DescribeClusterOptions extends AdminOptions, Given<typeof DESCRIBE_CLUSTER_OPTIONS> { }
interface Election { readonly topic: string; readonly partition: number; readonly elected: boolean; readonly error: KafkaError | undefined }
interface EnvError extends Error { readonly name: "EnvError"; readonly code: string }
declare const EnvError: { new (code: string, message: string, options?: { cause?: unknown }): EnvError; readonly prototype: EnvError }
interface FeatureDescription { readonly name: string; readonly level: number; readonly minLevel: number; readonly maxLevel: number }
interface Format<T, Written = T> { encode(value: Written): string | Uint8Array; decode(bytes: Buffer, schemaId?: number): T; }
interface FoundOffset { readonly topic: string; readonly partition: number; readonly offset: number; readonly timestamp: number; readonly leaderEpoch: number }
interface GroupDescription { readonly groupId: string; readonly state: any; readonly protocolType: string; readonly protocol: string; readonly coordinatorId: number; readonly members: readonly GroupMemberDescription[] }
interface GroupEvent extends ClientEvent { readonly groupId: string | undefined }
interface GroupFilter extends Given<typeof GROUP_FILTER, undefined> { }
interface GroupListing { readonly groupId: string; readonly protocolType: string; readonly state: any; readonly type: string }
interface GroupMemberDescription { readonly memberId: string; readonly groupInstanceId: string | null; readonly clientId: string; readonly host: string; readonly assignment: readonly TopicPartition[] }
interface GroupSettings extends Given<typeof GROUP_SETTINGS> { }
interface HangingTransaction extends TopicPartition { readonly startOffset: number }
interface Kafka extends AsyncDisposable { readonly producer: { (settings?: ProducerSettings): Producer }; readonly consumer: { (settings?: ConsumerSettings): Consumer }; readonly shareConsumer: { (settings: ShareConsumerSettings): ShareConsumer }; readonly admin: { (settings?: AdminSettings): Admin }; readonly topic: { <Value, Key = string, Written = Value>(name: string, formats: TopicFormats<Value, Key, Written> & { readonly tombstones: true }): TypedTopic<Value | null, Key, Written | null>; <Value, Key = string, Written = Value>(name: string, formats: TopicFormats<Value, Key, Written>): TypedTopic<Value, Key, Written> }; readonly close: { (): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const Kafka: { new (options: KafkaOptions): Kafka; readonly prototype: Kafka }
interface KafkaError extends Error { readonly name: "KafkaError"; readonly code: number; readonly codeName: string; readonly topic?: string; readonly partition?: number; readonly retriable: boolean }
declare const KafkaError: { new (code: number, message?: string, options?: ErrorOptions): KafkaError; readonly prototype: KafkaError }
interface KafkaOptions extends KafkaSettings, Given<typeof KAFKA_OPTIONS> { }
interface KafkaSettings extends Given<typeof KAFKA_SETTINGS> { }
interface ListGroupOffsetsOptions extends AdminOptions, Given<typeof LIST_GROUP_OFFSETS_OPTIONS> { }
interface ListOffsetsOptions extends AdminOptions, Given<typeof LIST_OFFSETS_OPTIONS> { }
interface ListTopicsOptions extends AdminOptions, Given<typeof LIST_TOPICS_OPTIONS> { }
interface LogDescription { readonly topic: string; readonly partition: number; readonly sizeBytes: number; readonly offsetLag: number; readonly isFuture: boolean }
interface LogDirDescription { readonly path: string; readonly error: KafkaError | undefined; readonly totalBytes: number; readonly usableBytes: number; readonly partitions: readonly LogDescription[] }
interface Logger { readonly threshold?: { level: LogLevel } | undefined; readonly log: { (level: LogLevel, event: string, fields?: Readonly<Record<string, unknown>>): void } }
interface NewPartitions extends Given<typeof NEW_PARTITIONS> { }
interface NewTopic extends Given<typeof NEW_TOPIC, undefined> { }
interface NewUser extends Given<typeof NEW_USER, undefined> { }
interface OffsetQuery extends TopicPartition { readonly spec: OffsetSpec | TierSpec }
interface OffsetToCommit extends TopicPartition { readonly offset: number; readonly leaderEpoch?: number; readonly metadata?: string | null }
interface OngoingReassignment { readonly topic: string; readonly partition: number; readonly replicas: readonly number[]; readonly addingReplicas: readonly number[]; readonly removingReplicas: readonly number[] }
interface OpenTransaction extends TopicPartition, ProducerIdentifier { readonly producerEpoch: number; readonly coordinatorEpoch: number; readonly startOffset: number; readonly lastTimestamp: number }
interface Option<T = unknown, P extends Presence = Presence> { readonly presence: P; readonly shape: Shape<T | undefined>; readonly byDefault: T | undefined; }
interface Outcome { readonly durationMs: number; readonly error: Error | undefined }
interface PartitionChoice { readonly topic: string; readonly key: Uint8Array | null; readonly value: Uint8Array | null; readonly partitionCount: number }
interface PartitionDescription { readonly partition: number; readonly leaderId: number; readonly leaderEpoch: number; readonly replicas: readonly number[]; readonly isr: readonly number[] }
interface PollOptions extends Given<typeof POLL_OPTIONS> { }
interface Producer { readonly bufferedBytes: number; readonly send: { (record: ProducerRecord, options?: WaitOptions): Promise<DeliveredRecord> }; readonly sendBatch: { (records: readonly ProducerRecord[], options?: WaitOptions): Promise<DeliveredRecord[]> }; readonly transaction: { <T>(work: (transaction: Transaction) => Promise<T> | T, options?: WaitOptions): Promise<T> }; readonly ready: { (options?: WaitOptions): Promise<void> }; readonly flush: { (options?: WaitOptions): Promise<void> }; readonly stream: { (): import('node:stream').Writable }; readonly close: { (options?: CloseOptions): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const Producer: { readonly prototype: Producer }
interface ProducerIdentifier { readonly producerId: number; readonly exactProducerId?: string }
interface ProducerRecord { readonly topic: string; readonly partition?: number | undefined; readonly key?: string | Uint8Array | null | undefined; readonly value: string | Uint8Array | null; readonly headers?: Readonly<Record<string, string | Uint8Array | null>> | readonly RecordHeader[] | Iterable<readonly [key: string, value: string | Uint8Array | null]> | undefined; readonly timestamp?: number | undefined }
interface ProducerSettings extends Given<typeof PRODUCER_SETTINGS> { }
interface QuorumDescription { readonly leaderId: number; readonly leaderEpoch: number; readonly highWatermark: number; readonly voters: readonly QuorumReplica[]; readonly observers: readonly QuorumReplica[]; readonly clocksOff: readonly { readonly nodeId: number; readonly offsetMs: number }[] }
interface QuorumReplica { readonly nodeId: number; readonly directoryId: Uuid | null; readonly logEndOffset: number; readonly lastFetchTimestamp: number; readonly lastCaughtUpTimestamp: number }
interface QuotaAdmin { readonly list: { (options?: AdminOptions): Promise<ClientQuota[]> }; readonly alter: { (changes: readonly QuotaChange[], options?: AdminOptions): Promise<void> } }
declare const QuotaAdmin: { readonly prototype: QuotaAdmin }
interface QuotaChange extends QuotaTarget { readonly quotas: Readonly<Record<string, number | null>> }
interface QuotaTarget { readonly user?: string | null | undefined; readonly clientId?: string | null | undefined; readonly ip?: string | null | undefined }
interface RaftVoter { readonly nodeId: number; readonly directoryId: Uuid }
interface Reassignment { readonly topic: string; readonly partition: number; readonly replicas: readonly number[] | null }
interface ReassignmentResult { readonly topic: string; readonly partition: number; readonly error: KafkaError | undefined }
interface RebalanceListener { readonly onPartitionsAssigned?: { (partitions: readonly TopicPartition[]): void | Promise<void> }; readonly onPartitionsRevoked?: { (partitions: readonly TopicPartition[]): void | Promise<void> }; readonly onPartitionsLost?: { (partitions: readonly TopicPartition[]): void | Promise<void> } }
interface RecordHeader { key: string; value: Uint8Array | null }
interface RecordsToDelete extends TopicPartition { readonly beforeOffset: number | 'all' }
interface RemoveUserOptions extends AdminOptions, Given<typeof REMOVE_USER_OPTIONS, undefined> { }
interface RunSettings<R = ConsumedRecord> extends Given<typeof RUN_OPTIONS>, Given<typeof ORDER_OPTIONS> { readonly decode?: (record: ConsumedRecord) => R; readonly onError?: (error: Error, record: ConsumedRecord) => unknown; }
interface SchemaIssue { readonly message: string; readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined }
interface ShareConsumer { readonly subscribe: { (topics: readonly string[]): void }; readonly run: { <R = SharedRecord>(options: ShareRunOptions<R>): Promise<void> }; readonly close: { (options?: CloseOptions): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const ShareConsumer: { readonly prototype: ShareConsumer }
interface ShareConsumerSettings extends Given<typeof SHARE_CONSUMER_SETTINGS> { }
interface ShareRunOptions<R = SharedRecord> extends Given<typeof RUN_OPTIONS> { readonly each: (record: R) => unknown; readonly decode?: (record: SharedRecord) => R; readonly onError?: (error: Error, record: SharedRecord) => unknown; }
interface SharedRecord extends ConsumedRecord { readonly deliveryCount: number }
interface StandardSchema<Input = unknown, Output = Input> { readonly '~standard': { readonly version: 1; readonly vendor: string; readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>; readonly types?: { readonly input: Input; readonly output: Output; } | undefined; }; }
interface TlsOptions extends Given<typeof TLS_OPTIONS> { }
interface TopicDescription extends TopicListing { readonly partitions: readonly PartitionDescription[] }
interface TopicFormats<Value, Key = string, Written = Value> extends Given<typeof TOPIC_OPTIONS> { readonly value: Format<Value, Written> | StandardSchema<Written, Value>; readonly key?: Format<Key> | StandardSchema<Key>; }
interface TopicListing { readonly name: string; readonly topicId: Uuid; readonly isInternal: boolean }
interface TopicPartition { readonly topic: string; readonly partition: number }
interface Transaction { readonly send: { (record: ProducerRecord): Promise<DeliveredRecord> }; readonly sendBatch: { (records: readonly ProducerRecord[]): Promise<DeliveredRecord[]> }; readonly commitOffsets: { (consumer: Consumer, offsets?: readonly OffsetToCommit[]): Promise<void> } }
declare const Transaction: { readonly prototype: Transaction }
interface TransactionAdmin { readonly list: { (options?: AdminOptions & TransactionFilter): Promise<TransactionListing[]> }; readonly describe: { (transactionalIds: readonly string[], options?: AdminOptions): Promise<TransactionDescription[]> }; readonly abort: { (transactionalIds: readonly string[], options?: AdminOptions): Promise<void> }; readonly listOpen: { (partitions: readonly TopicPartition[], options?: AdminOptions): Promise<OpenTransaction[]> }; readonly abortHanging: { (target: HangingTransaction, options?: AdminOptions): Promise<void> } }
declare const TransactionAdmin: { readonly prototype: TransactionAdmin }
interface TransactionDescription extends TransactionListing { readonly producerEpoch: number; readonly timeoutMs: number; readonly startedAt: number | null; readonly partitions: readonly TopicPartition[] }
interface TransactionFilter extends Given<typeof TRANSACTION_FILTER, undefined> { }
interface TransactionListing extends ProducerIdentifier { readonly transactionalId: string; readonly state: TransactionState; readonly coordinatorId: number }
interface TypedInput<Value, Key = string> extends Pick<ProducerRecord, 'partition' | 'headers' | 'timestamp'> { readonly key?: Key | null; readonly value: Value; }
interface TypedRecord<Value, Key = string> extends Omit<ConsumedRecord, 'key' | 'value'> { readonly key: Key | null; readonly value: Value; }
interface TypedTopic<Value, Key = string, Written = Value> { readonly name: string; readonly encode: (record: TypedInput<Written, Key>) => ProducerRecord; readonly decode: (record: ConsumedRecord) => TypedRecord<Value, Key>; }
interface UserAdmin { readonly list: { (options?: AdminOptions): Promise<UserDescription[]> }; readonly add: { (user: NewUser, options?: AdminOptions): Promise<void> }; readonly remove: { (name: string, options?: RemoveUserOptions): Promise<void> } }
declare const UserAdmin: { readonly prototype: UserAdmin }
interface UserDescription { readonly name: string; readonly mechanisms: readonly { readonly mechanism: UserMechanism; readonly iterations: number }[] }
interface WaitOptions extends Given<typeof WAIT_OPTIONS, undefined> { }
type AssignorName = ('range' | 'roundrobin' | 'sticky' | 'cooperative-sticky');
type AutoOffsetReset = 'earliest' | 'latest' | 'none';
type Compression = (typeof CODEC_NAMES)[number];
type ConfigResourceType = ('topic' | 'broker' | 'brokerLogger' | 'clientMetrics' | 'group');
type ConfigSource = (typeof SOURCES)[number];
type ConfigType = (typeof TYPES)[number];
type Connectivity = { readonly connected: true } | { readonly connected: false; readonly reason: string };
type ElectionType = 'preferred' | 'unclean';
type Env = any
type Given<Rows, Unset = never> = Values<Rows, 'required', Unset>;
type GroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead' | 'Assigning' | 'Reconciling' | 'NotReady' | 'Unknown';
type IsolationLevel = 'read_uncommitted' | 'read_committed';
type LogLevel = 'debug' | 'info' | 'warn' | 'error';
type Mistake = any
type Name<Codes> = Exclude<keyof Codes & string, 'ANY' | 'MATCH'>;
type NewAcl = Omit<Acl, 'permission' | 'patternType' | 'host'> & Partial<Pick<Acl, 'permission' | 'patternType' | 'host'>>;
type OffsetSpec = 'earliest' | 'latest' | 'maxTimestamp' | { readonly timestamp: number };
type Partitioner = (choice: PartitionChoice) => number | undefined;
type Pem = string | Uint8Array;
type Position = OffsetSpec | 'committed' | { readonly offset: number; readonly leaderEpoch?: number };
type Presence = 'required' | 'optional' | 'has default';
type RunOptions<R = ConsumedRecord> = RunSettings<R> & ({ readonly each: (record: R) => unknown; readonly batch?: undefined; } | { readonly batch: (records: readonly R[]) => unknown; readonly each?: undefined; });
type SaslOptions = { readonly mechanism: 'plain' | 'scram-sha-256' | 'scram-sha-512'; readonly username: string; readonly password: string } | { readonly mechanism: 'oauthbearer'; readonly token: () => Promise<string | BearerToken> } | { readonly mechanism: string; readonly authenticate: (send: SendMessage, broker: Address) => Promise<void> };
type SchemaResult<Output> = { readonly value: Output; readonly issues?: undefined; } | { readonly issues: readonly SchemaIssue[]; };
type SendMessage = (message: Uint8Array) => Promise<Buffer>;
type Shape<T = unknown> = (value: unknown, unknown: UnknownField[]) => T | Mistake;
type TierSpec = 'earliestLocal' | 'latestTiered' | 'earliestPendingUpload';
type TransactionState = 'Empty' | 'Ongoing' | 'PrepareCommit' | 'PrepareAbort' | 'CompleteCommit' | 'CompleteAbort';
type UnknownField = any
type UserMechanism = 'scram-sha-256' | 'scram-sha-512';
type Uuid = string;
type ValueOf<Row> = Row extends Option<infer T> ? T : never;
type Values<Rows, Present, Unset> = { readonly [K in keyof Rows as Rows[K] extends { presence: Present; } ? K : never]: ValueOf<Rows[K]>; } & { readonly [K in keyof Rows as Rows[K] extends { presence: Present; } ? never : K]?: ValueOf<Rows[K]> | Unset; };
