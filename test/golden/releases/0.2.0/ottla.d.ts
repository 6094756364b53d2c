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
export type { ClientCredentialsOptions }
export type { ClientEvent }
export type { ClientEvents }
export type { ClientQuota }
export type { ClusterDescription }
export type { CommittedOffset }
export type { Compression }
export type { ConfigDescription }
export type { ConfigEntry }
export { ConfigError }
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
export type { IsolationLevel }
export { Kafka }
export { KafkaError }
export type { KafkaOptions }
export type { KafkaSettings }
export type { ListenerAddress }
export type { LogDescription }
export type { LogDirDescription }
export type { LogLevel }
export type { Logger }
export type { NewAcl }
export type { NewTopic }
export type { NewUser }
export type { NodeTls }
export type { OffsetSpec }
export type { OffsetToCommit }
export type { OngoingReassignment }
export type { OpenTransaction }
export type { Outcome }
export type { PartitionChoice }
export type { PartitionDescription }
export type { Partitioner }
export type { Pem }
export type { Producer }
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
export type { RunOptions }
export type { RunSettings }
export type { RunningNode }
export type { RunningSchemaRegistry }
export type { SaslOptions }
export type { SchemaIssue }
export type { SchemaRegistryOptions }
export type { SchemaResult }
export type { ShareConsumer }
export type { ShareConsumerSettings }
export type { ShareRunOptions }
export type { SharedRecord }
export type { StandardSchema }
export type { StartNodeOptions }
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
export { parseProperties }
export { startNode }
export { startSchemaRegistry }
export { text }
declare const ACL_OPERATION_CODES: { readonly READ: 3; readonly WRITE: 4; readonly CREATE: 5; readonly DELETE: 6; readonly ALTER: 7; readonly DESCRIBE: 8; readonly CLUSTER_ACTION: 9; readonly DESCRIBE_CONFIGS: 10; readonly ALTER_CONFIGS: 11; readonly IDEMPOTENT_WRITE: 12; readonly TWO_PHASE_COMMIT: 15; readonly ANY: 1; readonly ALL: 2; readonly CREATE_TOKENS: 13; readonly DESCRIBE_TOKENS: 14 }
declare const CODEC_NAMES: readonly ['none', 'gzip', 'snappy', 'lz4', 'zstd']
declare const PATTERN_TYPE_CODES: { readonly ANY: 1; readonly MATCH: 2; readonly LITERAL: 3; readonly PREFIXED: 4 }
declare const PERMISSION_CODES: { readonly ANY: 1; readonly DENY: 2; readonly ALLOW: 3 }
declare const RESOURCE_TYPE_CODES: { readonly ANY: 1; readonly TOPIC: 2; readonly GROUP: 3; readonly CLUSTER: 4; readonly TRANSACTIONAL_ID: 5; readonly DELEGATION_TOKEN: 6; readonly USER: 7 }
declare const SOURCES: readonly ['unknown', 'topic', 'dynamicBroker', 'dynamicDefaultBroker', 'staticBroker', 'default', 'brokerLogger', 'clientMetrics', 'group']
declare const TYPES: readonly ['unknown', 'boolean', 'string', 'int', 'short', 'long', 'double', 'list', 'class', 'password']
declare const bytes: Format<Buffer, Uint8Array>
declare const json: Format<any>
declare const text: Format<string>
declare function clientCredentials({ url, clientId, clientSecret, scope }: ClientCredentialsOptions): () => Promise<string>;
declare function confluent<T, Written = T>(format: Format<T, Written> | StandardSchema<Written, T>, options?: { readonly schemaId?: number; }): Format<T, Written>;
declare function parseProperties(input: string | Uint8Array): Record<string, string>;
declare function startNode(options?: StartNodeOptions): Promise<RunningNode>;
declare function startSchemaRegistry(options: SchemaRegistryOptions): Promise<RunningSchemaRegistry>;
interface Acl { readonly principal: string; readonly permission: Name<typeof PERMISSION_CODES>; readonly operation: Name<typeof ACL_OPERATION_CODES>; readonly resourceType: Name<typeof RESOURCE_TYPE_CODES>; readonly resourceName: string; readonly patternType: Name<typeof PATTERN_TYPE_CODES>; readonly host: string }
interface AclAdmin { readonly list: { (filter?: AclFilter, options?: AdminOptions): Promise<Acl[]> }; readonly create: { (acls: readonly NewAcl[], options?: AdminOptions): Promise<void> }; readonly delete: { (filter: AclFilter, options?: AdminOptions): Promise<Acl[]> } }
declare const AclAdmin: { readonly prototype: AclAdmin }
interface AclFilter extends Partial<Omit<Acl, 'patternType'>> { readonly patternType?: Acl['patternType'] | 'MATCH' | undefined }
interface Address { readonly host: string; readonly port: number }
interface Admin { readonly transactions: TransactionAdmin; readonly acls: AclAdmin; readonly quotas: QuotaAdmin; readonly users: UserAdmin; readonly createTopics: { (topics: readonly NewTopic[], options?: AdminOptions & { readonly validateOnly?: boolean }): Promise<CreatedTopic[]> }; readonly deleteTopics: { (names: readonly string[], options?: AdminOptions): Promise<void> }; readonly createPartitions: { (topics: readonly { readonly name: string; readonly count: number; readonly assignments?: readonly (readonly number[])[] }[], options?: AdminOptions & { readonly validateOnly?: boolean }): Promise<void> }; readonly listTopics: { (options?: AdminOptions & { readonly includeInternal?: boolean }): Promise<TopicListing[]> }; readonly describeTopics: { (names: readonly string[] | null, options?: AdminOptions): Promise<TopicDescription[]> }; readonly describeCluster: { (options?: AdminOptions & { readonly includeFencedBrokers?: boolean }): Promise<ClusterDescription> }; readonly describeMetadataQuorum: { (options?: AdminOptions): Promise<QuorumDescription> }; readonly addRaftVoter: { (voter: RaftVoter, options?: AdminOptions): Promise<void> }; readonly removeRaftVoter: { (voter: RaftVoter, options?: AdminOptions): Promise<void> }; readonly describeFeatures: { (brokerId: number, options?: AdminOptions): Promise<FeatureDescription[]> }; readonly upgradeFeatures: { (levels: Readonly<Record<string, number>>, options?: AdminOptions & { readonly validateOnly?: boolean }): Promise<void> }; readonly describeLogDirs: { (brokerId: number, options?: AdminOptions): Promise<LogDirDescription[]> }; readonly describeConfigs: { (resources: readonly ConfigResource[], options?: AdminOptions): Promise<ConfigDescription[]> }; readonly incrementalAlterConfigs: { (updates: readonly ConfigUpdate[], options?: AdminOptions & { readonly validateOnly?: boolean }): Promise<void> }; readonly electLeaders: { (type: ElectionType, partitions: readonly { readonly topic: string; readonly partition: number }[] | null, options?: AdminOptions): Promise<Election[]> }; readonly alterPartitionReassignments: { (reassignments: readonly Reassignment[], options?: AdminOptions): Promise<ReassignmentResult[]> }; readonly listPartitionReassignments: { (options?: AdminOptions): Promise<OngoingReassignment[]> }; readonly unregisterBroker: { (brokerId: number, options?: AdminOptions): Promise<void> }; readonly deleteRecords: { (partitions: readonly RecordsToDelete[], options?: AdminOptions): Promise<DeletedRecords[]> }; readonly listGroups: { (options?: AdminOptions & GroupFilter): Promise<GroupListing[]> }; readonly describeGroups: { (groupIds: readonly string[], options?: AdminOptions): Promise<GroupDescription[]> }; readonly listGroupOffsets: { (groupId: string, options?: AdminOptions & { readonly partitions?: readonly TopicPartition2[] }): Promise<CommittedOffset[]> }; readonly alterGroupOffsets: { (groupId: string, offsets: readonly OffsetToCommit[], options?: AdminOptions): Promise<void> }; readonly deleteGroupOffsets: { (groupId: string, partitions: readonly TopicPartition2[], options?: AdminOptions): Promise<void> }; readonly deleteGroups: { (groupIds: readonly string[], options?: AdminOptions): Promise<void> }; readonly listOffsets: { (queries: readonly { readonly topic: string; readonly partition: number; readonly spec: OffsetSpec }[], options?: AdminOptions & { readonly isolationLevel?: IsolationLevel }): Promise<FoundOffset[]> }; readonly close: { (): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const Admin: { readonly prototype: Admin }
interface AdminOptions extends WaitOptions { readonly timeoutMs?: number }
interface AdminSettings { readonly timeoutMs?: number }
interface Assignment extends TopicPartition { readonly position: Position }
interface BearerToken { readonly value: string; readonly extensions?: Readonly<Record<string, string>> }
interface BrokerDescription extends BrokerEndpoint { readonly isFenced: boolean }
interface BrokerEndpoint { readonly nodeId: number; readonly host: string; readonly port: number; readonly rack: string | null }
interface ClientCredentialsOptions { readonly url: string; readonly clientId: string; readonly clientSecret: string; readonly scope?: string | undefined }
interface ClientEvent { readonly clientId: string }
interface ClientEvents { readonly 'ottla.producer.sent': ClientEvent & Outcome & { readonly topic: string; readonly partition: number | undefined; readonly recordCount: number }; readonly 'ottla.consumer.received': GroupEvent & TopicPartition2 & { readonly recordCount: number }; readonly 'ottla.consumer.processed': GroupEvent & Outcome & TopicPartition2 & { readonly offset: number; readonly recordCount: number }; readonly 'ottla.consumer.committed': GroupEvent & Outcome & { readonly offsets: readonly OffsetToCommit[] }; readonly 'ottla.consumer.assigned': GroupEvent & { readonly partitions: readonly TopicPartition2[] }; readonly 'ottla.consumer.revoked': GroupEvent & { readonly partitions: readonly TopicPartition2[] } }
interface ClientQuota extends QuotaTarget { readonly quotas: Readonly<Record<string, number>> }
interface ClusterDescription { readonly clusterId: string | null; readonly controllerId: number; readonly brokers: readonly BrokerDescription[] }
interface CommittedOffset extends TopicPartition2 { readonly offset: number; readonly leaderEpoch: number; readonly metadata: string }
interface ConfigDescription { readonly type: ConfigResourceType; readonly name: string; readonly entries: readonly ConfigEntry[] }
interface ConfigEntry { readonly name: string; readonly value: string | null; readonly source: ConfigSource; readonly isDefault: boolean; readonly isReadOnly: boolean; readonly isSensitive: boolean; readonly type: ConfigType; readonly synonyms: readonly { readonly name: string; readonly value: string | null; readonly source: ConfigSource }[] }
interface ConfigError extends Error { readonly name: "ConfigError"; readonly key: string }
declare const ConfigError: { new (key: string, message: string): ConfigError; readonly prototype: ConfigError }
interface ConfigResource { readonly type: ConfigResourceType; readonly name: string; readonly keys?: readonly string[] | undefined }
interface ConfigUpdate { readonly type: ConfigResourceType; readonly name: string; readonly operations: readonly { readonly operation: ('set' | 'delete' | 'append' | 'subtract'); readonly name: string; readonly value?: string | number | boolean | null | undefined }[] }
interface ConsumedRecord { readonly topic: string; readonly partition: number; readonly offset: number; readonly timestamp: number; readonly key: Buffer | null; readonly value: Buffer | null; readonly headers: readonly RecordHeader[]; readonly leaderEpoch: number }
interface Consumer { readonly subscription: string[]; readonly groupMetadata: ConsumerGroupMetadata; readonly assignment: TopicPartition[]; readonly paused: TopicPartition[]; readonly subscribe: { (topics: readonly string[] | RegExp, listener?: RebalanceListener): void }; readonly unsubscribe: { (): Promise<void> }; readonly commit: { (offsets?: readonly OffsetToCommit[], { signal }?: WaitOptions): Promise<void> }; readonly commitAsync: { (offsets?: readonly OffsetToCommit[], { signal }?: WaitOptions): Promise<void> }; readonly committed: { (partitions: readonly TopicPartition[], { signal }?: WaitOptions): Promise<(CommittedOffset | undefined)[]> }; readonly assign: { (assignments: readonly Assignment[]): void }; readonly seek: { (target: Assignment): void }; readonly pause: { (partitions: readonly TopicPartition[]): void }; readonly resume: { (partitions: readonly TopicPartition[]): void }; readonly position: { (target: TopicPartition, { signal }?: WaitOptions): Promise<number> }; readonly endOffsets: { (partitions?: readonly TopicPartition[], { signal }?: WaitOptions): Promise<(TopicPartition & { readonly offset: number })[]> }; readonly lag: { (options?: WaitOptions): Promise<(TopicPartition & { readonly lag: number })[]> }; readonly poll: { (options: { readonly maxWaitMs: number; readonly maxRecords?: number } & WaitOptions): Promise<ConsumedRecord[]> }; readonly [Symbol.asyncIterator]: { (): AsyncGenerator<ConsumedRecord, void, void> }; readonly stream: { (): import('node:stream').Readable }; readonly run: { <R = ConsumedRecord>(options: RunOptions<R>): Promise<void> }; readonly close: { (options?: { readonly timeoutMs?: number }): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const Consumer: { readonly prototype: Consumer }
interface ConsumerGroupMetadata { readonly groupId: string; readonly memberId: string; readonly generationId: number; readonly groupInstanceId: string | null }
interface ConsumerSettings extends GroupSettings { readonly autoOffsetReset?: AutoOffsetReset; readonly isolationLevel?: IsolationLevel; readonly fetchMaxWaitMs?: number; readonly fetchMinBytes?: number; readonly fetchMaxBytes?: number; readonly partitionMaxBytes?: number; readonly maxBufferedBytes?: number; readonly maxBatchBytes?: number; readonly operationTimeoutMs?: number }
interface CreatedTopic { readonly name: string; readonly topicId: Uuid; readonly numPartitions: number; readonly replicationFactor: number }
interface DecodeError extends Error { readonly name: "DecodeError"; readonly topic: string; readonly partition: number; readonly offset: number }
declare const DecodeError: { readonly prototype: DecodeError }
interface DeletedRecords extends TopicPartition2 { readonly logStartOffset: number }
interface DeliveredRecord { readonly topic: string; readonly partition: number; readonly offset: number; readonly timestamp: number }
interface Election { readonly topic: string; readonly partition: number; readonly elected: boolean; readonly error: KafkaError | undefined }
interface EnvError extends Error { readonly name: "EnvError"; readonly code: string }
declare const EnvError: { new (code: string, message: string, options?: { cause?: unknown }): EnvError; readonly prototype: EnvError }
interface FeatureDescription { readonly name: string; readonly level: number; readonly minLevel: number; readonly maxLevel: number }
interface Format<T, Written = T> { encode(value: Written): string | Uint8Array; decode(bytes: Buffer, schemaId?: number): T; }
interface FoundOffset { readonly topic: string; readonly partition: number; readonly offset: number; readonly timestamp: number; readonly leaderEpoch: number }
interface GroupDescription { readonly groupId: string; readonly state: any; readonly protocolType: string; readonly protocol: string; readonly coordinatorId: number; readonly members: readonly GroupMemberDescription[] }
interface GroupEvent extends ClientEvent { readonly groupId: string | undefined }
interface GroupFilter { readonly states?: readonly any[] | undefined; readonly types?: readonly string[] | undefined }
interface GroupListing { readonly groupId: string; readonly protocolType: string; readonly state: any; readonly type: string }
interface GroupMemberDescription { readonly memberId: string; readonly groupInstanceId: string | null; readonly clientId: string; readonly host: string; readonly assignment: readonly TopicPartition2[] }
interface GroupSettings { readonly groupId?: string; readonly groupInstanceId?: string; readonly sessionTimeoutMs?: number; readonly heartbeatIntervalMs?: number; readonly maxPollIntervalMs?: number; readonly partitionAssignors?: readonly AssignorName[]; readonly autoCommit?: boolean; readonly autoCommitIntervalMs?: number; readonly metadataMaxAgeMs?: number }
interface InternalListener { readonly host: string; readonly port: number }
interface Kafka extends AsyncDisposable { readonly producer: { (settings?: ProducerSettings): Producer }; readonly consumer: { (settings?: ConsumerSettings): Consumer }; readonly shareConsumer: { (settings: ShareConsumerSettings): ShareConsumer }; readonly admin: { (settings?: AdminSettings): Admin }; readonly topic: { <Value, Key = string, Written = Value>(name: string, formats: TopicFormats<Value, Key, Written> & { readonly tombstones: true }): TypedTopic<Value | null, Key, Written | null>; <Value, Key = string, Written = Value>(name: string, formats: TopicFormats<Value, Key, Written>): TypedTopic<Value, Key, Written> }; readonly close: { (): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const Kafka: { new (options: KafkaOptions): Kafka; readonly prototype: Kafka }
interface KafkaError extends Error { readonly name: "KafkaError"; readonly code: number; readonly codeName: string; readonly topic?: string; readonly partition?: number; readonly retriable: boolean }
declare const KafkaError: { new (code: number, message?: string, options?: ErrorOptions): KafkaError; readonly prototype: KafkaError }
interface KafkaOptions extends KafkaSettings { readonly logger?: Logger; readonly env?: Env }
interface KafkaSettings { readonly bootstrapServers: string | readonly string[]; readonly tls?: boolean | TlsOptions; readonly clientId?: string; readonly sasl?: SaslOptions; readonly requestTimeoutMs?: number; readonly connectTimeoutMs?: number; readonly retryBackoffMs?: number; readonly retryBackoffMaxMs?: number; readonly onConnectivity?: (connectivity: Connectivity) => void }
interface ListenerAddress { readonly name: string; readonly host: string; readonly port: number }
interface LogDescription { readonly topic: string; readonly partition: number; readonly sizeBytes: number; readonly offsetLag: number; readonly isFuture: boolean }
interface LogDirDescription { readonly path: string; readonly error: KafkaError | undefined; readonly totalBytes: number; readonly usableBytes: number; readonly partitions: readonly LogDescription[] }
interface Logger { readonly log: { (level: LogLevel, event: string, fields?: Readonly<Record<string, unknown>>): void } }
interface NewTopic { readonly name: string; readonly numPartitions?: number | undefined; readonly replicationFactor?: number | undefined; readonly assignments?: readonly (readonly number[])[] | undefined; readonly configs?: Readonly<Record<string, string | number | boolean | null>> | undefined }
interface NewUser { readonly name: string; readonly password: string; readonly mechanisms?: readonly UserMechanism[] | undefined; readonly iterations?: number | undefined }
interface NodeTls { readonly cert: string; readonly key: string; readonly passphrase?: string; readonly ca?: string; readonly clientAuth?: 'required' | 'requested' | 'none' }
interface OffsetToCommit extends TopicPartition2 { readonly offset: number; readonly leaderEpoch?: number; readonly metadata?: string | null }
interface OngoingReassignment { readonly topic: string; readonly partition: number; readonly replicas: readonly number[]; readonly addingReplicas: readonly number[]; readonly removingReplicas: readonly number[] }
interface OpenTransaction extends TopicPartition2 { readonly producerId: number; readonly producerEpoch: number; readonly coordinatorEpoch: number; readonly startOffset: number; readonly lastTimestamp: number }
interface Outcome { readonly durationMs: number; readonly error: Error | undefined }
interface PartitionChoice { readonly topic: string; readonly key: Uint8Array | null; readonly value: Uint8Array | null; readonly partitionCount: number }
interface PartitionDescription { readonly partition: number; readonly leaderId: number; readonly leaderEpoch: number; readonly replicas: readonly number[]; readonly isr: readonly number[] }
interface Producer { readonly bufferedBytes: number; readonly send: { (record: ProducerRecord, options?: WaitOptions): Promise<DeliveredRecord> }; readonly sendBatch: { (records: readonly ProducerRecord[], { signal }?: WaitOptions): Promise<DeliveredRecord[]> }; readonly transaction: { <T>(work: (transaction: Transaction) => Promise<T> | T, { signal }?: WaitOptions): Promise<T> }; readonly ready: { (options?: WaitOptions): Promise<void> }; readonly flush: { (options?: WaitOptions): Promise<void> }; readonly stream: { (): import('node:stream').Writable }; readonly close: { (options?: { readonly timeoutMs?: number }): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const Producer: { readonly prototype: Producer }
interface ProducerRecord { readonly topic: string; readonly partition?: number | undefined; readonly key?: string | Uint8Array | null | undefined; readonly value: string | Uint8Array | null; readonly headers?: Readonly<Record<string, string | Uint8Array | null>> | readonly RecordHeader[] | Iterable<readonly [key: string, value: string | Uint8Array | null]> | undefined; readonly timestamp?: number | undefined }
interface ProducerSettings { readonly acks?: -1 | 0 | 1; readonly idempotent?: boolean; readonly lingerMs?: number; readonly batchBytes?: number; readonly maxRequestBytes?: number; readonly compression?: Compression; readonly partitioner?: Partitioner; readonly deliveryTimeoutMs?: number; readonly metadataTimeoutMs?: number; readonly maxInFlightRequests?: number; readonly bufferBytes?: number; readonly allowAutoTopicCreation?: boolean; readonly transactionalId?: string; readonly transactionTimeoutMs?: number }
interface QuorumDescription { readonly leaderId: number; readonly leaderEpoch: number; readonly highWatermark: number; readonly voters: readonly QuorumReplica[]; readonly observers: readonly QuorumReplica[]; readonly clocksOff: readonly { readonly nodeId: number; readonly offsetMs: number }[] }
interface QuorumReplica { readonly nodeId: number; readonly directoryId: Uuid | null; readonly logEndOffset: number; readonly lastFetchTimestamp: number; readonly lastCaughtUpTimestamp: number }
interface QuotaAdmin { readonly list: { (options?: AdminOptions): Promise<ClientQuota[]> }; readonly alter: { (changes: readonly QuotaChange[], options?: AdminOptions): Promise<void> } }
declare const QuotaAdmin: { readonly prototype: QuotaAdmin }
interface QuotaChange extends QuotaTarget { readonly quotas: Readonly<Record<string, number | null>> }
interface QuotaTarget { readonly user?: string | null | undefined; readonly clientId?: string | null | undefined; readonly ip?: string | null | undefined }
interface RaftVoter { readonly nodeId: number; readonly directoryId: Uuid }
interface Reassignment { readonly topic: string; readonly partition: number; readonly replicas: readonly number[] | null }
interface ReassignmentResult { readonly topic: string; readonly partition: number; readonly error: KafkaError | undefined }
interface RebalanceListener { readonly onPartitionsAssigned?: { (partitions: readonly TopicPartition2[]): void | Promise<void> }; readonly onPartitionsRevoked?: { (partitions: readonly TopicPartition2[]): void | Promise<void> }; readonly onPartitionsLost?: { (partitions: readonly TopicPartition2[]): void | Promise<void> } }
interface RecordHeader { key: string; value: Uint8Array | null }
interface RecordsToDelete extends TopicPartition2 { readonly beforeOffset: number | 'all' }
interface RunSettings<R = ConsumedRecord> { readonly decode?: (record: ConsumedRecord) => R; readonly concurrency?: number; readonly order?: 'partition' | 'key'; readonly maxRecords?: number; readonly retries?: number; readonly retryBackoffMs?: number; readonly retryBackoffMaxMs?: number; readonly onError?: (error: Error, record: ConsumedRecord) => unknown; readonly deadLetterTopic?: string; readonly signal?: AbortSignal; }
interface RunningNode extends AsyncDisposable { readonly bootstrapServers: string; readonly nodeId: number; readonly clusterId: string; readonly port: number; readonly listeners: readonly ListenerAddress[]; readonly tls: { readonly ca: string } | undefined; readonly caFile: string | undefined; readonly internalListener: InternalListener | null; readonly http: string | undefined; readonly failed: Promise<Error>; readonly close: { (): Promise<void> } }
interface RunningSchemaRegistry extends AsyncDisposable { readonly url: string; readonly port: number; readonly close: { (): Promise<void> } }
interface SchemaIssue { readonly message: string; readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined }
interface SchemaRegistryOptions extends KafkaSettings { readonly host?: string; readonly port?: number; readonly logger?: Logger }
interface ShareConsumer { readonly subscribe: { (topics: readonly string[]): void }; readonly run: { <R = SharedRecord>(options: ShareRunOptions<R>): Promise<void> }; readonly close: { (options?: { readonly timeoutMs?: number }): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const ShareConsumer: { readonly prototype: ShareConsumer }
interface ShareConsumerSettings { readonly groupId: string }
interface ShareRunOptions<R = SharedRecord> extends Pick<RunSettings<R>, 'concurrency' | 'retries' | 'retryBackoffMs' | 'retryBackoffMaxMs' | 'deadLetterTopic' | 'signal'> { readonly each: (record: R) => unknown; readonly decode?: (record: SharedRecord) => R; readonly onError?: (error: Error, record: SharedRecord) => unknown; }
interface SharedRecord extends ConsumedRecord { readonly deliveryCount: number }
interface StandardSchema<Input = unknown, Output = Input> { readonly '~standard': { readonly version: 1; readonly vendor: string; readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>; readonly types?: { readonly input: Input; readonly output: Output; } | undefined; }; }
interface StartNodeOptions { readonly dataDirectory?: string; readonly memory?: boolean; readonly port?: number; readonly tls?: boolean | NodeTls; readonly users?: Readonly<Record<string, string>>; readonly config?: Readonly<Record<string, string | number | boolean | undefined>>; readonly onUnknownKey?: (key: string, sentence: string) => void; readonly logger?: Logger; readonly gossip?: boolean; readonly signal?: AbortSignal }
interface TlsOptions { readonly ca?: Pem | readonly Pem[]; readonly cert?: Pem; readonly key?: Pem; readonly passphrase?: string; readonly servername?: string; readonly verifyHostname?: boolean; readonly rejectUnauthorized?: boolean }
interface TopicDescription extends TopicListing { readonly partitions: readonly PartitionDescription[] }
interface TopicFormats<Value, Key = string, Written = Value> { readonly value: Format<Value, Written> | StandardSchema<Written, Value>; readonly key?: Format<Key> | StandardSchema<Key>; readonly tombstones?: boolean; }
interface TopicListing { readonly name: string; readonly topicId: Uuid; readonly isInternal: boolean }
interface TopicPartition { readonly topic: string; readonly partition: number }
interface TopicPartition2 { readonly topic: string; readonly partition: number }
interface Transaction { readonly send: { (record: ProducerRecord): Promise<DeliveredRecord> }; readonly sendBatch: { (records: readonly ProducerRecord[]): Promise<DeliveredRecord[]> }; readonly commitOffsets: { (consumer: Consumer, offsets?: readonly OffsetToCommit[]): Promise<void> } }
declare const Transaction: { readonly prototype: Transaction }
interface TransactionAdmin { readonly list: { (options?: AdminOptions & TransactionFilter): Promise<TransactionListing[]> }; readonly describe: { (transactionalIds: readonly string[], options?: AdminOptions): Promise<TransactionDescription[]> }; readonly abort: { (transactionalIds: readonly string[], options?: AdminOptions): Promise<void> }; readonly listOpen: { (partitions: readonly TopicPartition2[], options?: AdminOptions): Promise<OpenTransaction[]> }; readonly abortHanging: { (target: TopicPartition2 & { readonly startOffset: number }, options?: AdminOptions): Promise<void> } }
declare const TransactionAdmin: { readonly prototype: TransactionAdmin }
interface TransactionDescription extends TransactionListing { readonly producerEpoch: number; readonly timeoutMs: number; readonly startedAt: number | null; readonly partitions: readonly TopicPartition2[] }
interface TransactionFilter { readonly states?: readonly TransactionState[] | undefined }
interface TransactionListing { readonly transactionalId: string; readonly state: TransactionState; readonly producerId: number; readonly coordinatorId: number }
interface TypedInput<Value, Key = string> extends Pick<ProducerRecord, 'partition' | 'headers' | 'timestamp'> { readonly key?: Key | null; readonly value: Value; }
interface TypedRecord<Value, Key = string> extends Omit<ConsumedRecord, 'key' | 'value'> { readonly key: Key | null; readonly value: Value; }
interface TypedTopic<Value, Key = string, Written = Value> { readonly name: string; readonly encode: (record: TypedInput<Written, Key>) => ProducerRecord; readonly decode: (record: ConsumedRecord) => TypedRecord<Value, Key>; }
interface UserAdmin { readonly list: { (options?: AdminOptions): Promise<UserDescription[]> }; readonly add: { ({ name, password, mechanisms, iterations }: NewUser, options?: AdminOptions): Promise<void> }; readonly remove: { (name: string, options?: AdminOptions): Promise<void> } }
declare const UserAdmin: { readonly prototype: UserAdmin }
interface UserDescription { readonly name: string; readonly mechanisms: readonly { readonly mechanism: UserMechanism; readonly iterations: number }[] }
interface WaitOptions { readonly signal?: AbortSignal | undefined }
type AssignorName = ('range' | 'roundrobin' | 'sticky' | 'cooperative-sticky');
type AutoOffsetReset = 'earliest' | 'latest' | 'none';
type Compression = (typeof CODEC_NAMES)[number];
type ConfigResourceType = ('topic' | 'broker' | 'brokerLogger' | 'clientMetrics' | 'group');
type ConfigSource = (typeof SOURCES)[number];
type ConfigType = (typeof TYPES)[number];
type Connectivity = { readonly connected: true } | { readonly connected: false; readonly reason: string };
type ElectionType = 'preferred' | 'unclean';
type Env = any
type GroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead' | 'Assigning' | 'Reconciling' | 'NotReady' | 'Unknown';
type IsolationLevel = 'read_uncommitted' | 'read_committed';
type LogLevel = 'debug' | 'info' | 'warn' | 'error';
type Name<Codes> = Exclude<keyof Codes & string, 'ANY' | 'MATCH'>;
type NewAcl = Omit<Acl, 'permission' | 'patternType' | 'host'> & Partial<Pick<Acl, 'permission' | 'patternType' | 'host'>>;
type OffsetSpec = 'earliest' | 'latest' | 'maxTimestamp' | { readonly timestamp: number };
type Partitioner = (choice: PartitionChoice) => number | undefined;
type Pem = string | Uint8Array;
type Position = OffsetSpec | 'committed' | { readonly offset: number; readonly leaderEpoch?: number };
type RunOptions<R = ConsumedRecord> = RunSettings<R> & ({ readonly each: (record: R) => unknown; readonly batch?: undefined; } | { readonly batch: (records: readonly R[]) => unknown; readonly each?: undefined; });
type SaslOptions = { readonly mechanism: 'plain' | 'scram-sha-256' | 'scram-sha-512'; readonly username: string; readonly password: string } | { readonly mechanism: 'oauthbearer'; readonly token: () => Promise<string | BearerToken> } | { readonly mechanism: string; readonly authenticate: (send: SendMessage, broker: Address) => Promise<void> };
type SchemaResult<Output> = { readonly value: Output; readonly issues?: undefined; } | { readonly issues: readonly SchemaIssue[]; };
type SendMessage = (message: Uint8Array) => Promise<Buffer>;
type TransactionState = 'Empty' | 'Ongoing' | 'PrepareCommit' | 'PrepareAbort' | 'CompleteCommit' | 'CompleteAbort';
type UserMechanism = 'scram-sha-256' | 'scram-sha-512';
type Uuid = string;
