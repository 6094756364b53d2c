export type { Anomaly }
export type { AnomalyKind }
export type { CausedFault }
export type { ClientRequest }
export type { ClockJumpOptions }
export { Cluster }
export type { ClusterNode }
export type { CoordinatorKey }
export type { ExpelOptions }
export type { ExposedPort }
export type { HistoryEvent }
export type { HistoryFacts }
export { HistoryRecorder }
export { KafkaContainer }
export type { KillOptions }
export type { MoveOptions }
export type { NodeState }
export type { OneWay }
export type { Place }
export type { RecordToNote }
export type { RecordableProducer }
export type { RecordedConsumer }
export type { RecordedProducer }
export type { RecordedTransaction }
export type { RequestFault }
export type { RequestFilter }
export type { SeenRecord }
export type { SlowDiskOptions }
export { Snapshot }
export type { StartClusterOptions }
export { StartedKafkaContainer }
export type { Throttle }
export type { WaitForAllInSyncOptions }
export type { WaitForLeaderOptions }
export type { WaitOptions }
export { checkHistory }
export { historyLine }
export { parseHistoryLine }
export { startCluster }
declare const CLOCK_JUMP_OPTIONS: { offsetMs: Option<number, "required"> }
declare const CLOSE_OPTIONS: { timeoutMs: Option<number, "has default"> }
declare const CONSUMER_SETTINGS: { autoOffsetReset: Option<AutoOffsetReset, "optional">; isolationLevel: Option<IsolationLevel, "has default">; fetchMaxWaitMs: Option<number, "has default">; fetchMinBytes: Option<number, "has default">; fetchMaxBytes: Option<number, "has default">; partitionMaxBytes: Option<number, "has default">; maxBufferedBytes: Option<number, "has default">; maxBatchBytes: Option<number, "has default">; operationTimeoutMs: Option<number, "has default"> }
declare const EXPEL_OPTIONS: { memberId: Option<string, "optional">; clientId: Option<string, "optional">; instanceId: Option<string, "optional"> }
declare const GROUP_SETTINGS: { groupId: Option<string, "optional">; groupInstanceId: Option<string, "optional">; sessionTimeoutMs: Option<number, "has default">; heartbeatIntervalMs: Option<number, "optional">; maxPollIntervalMs: Option<number, "has default">; partitionAssignors: Option<readonly ("cooperative-sticky" | "range" | "roundrobin" | "sticky")[], "has default">; autoCommit: Option<boolean, "has default">; autoCommitIntervalMs: Option<number, "has default">; metadataMaxAgeMs: Option<number, "has default"> }
declare const IN_SYNC_OPTIONS: { topic: Option<string, "optional"> }
declare const KILL_OPTIONS: { power: Option<boolean, "has default"> }
declare const LEADER_OPTIONS: { not: Option<number, "optional"> }
declare const MOVE_OPTIONS: { to: Option<number, "optional"> }
declare const NODE_TLS: { cert: Option<string, "required">; key: Option<string, "required">; passphrase: Option<string, "optional">; ca: Option<string, "optional">; clientAuth: Option<"none" | "requested" | "required", "optional"> }
declare const ORDER_OPTIONS: { order: Option<"key" | "partition", "has default">; maxRecords: Option<number, "has default"> }
declare const POLL_OPTIONS: { maxWaitMs: Option<number, "required">; maxRecords: Option<number, "has default">; signal: Option<AbortSignal | undefined, "optional"> }
declare const PRODUCER_SETTINGS: { acks: Option<-1 | 0 | 1, "has default">; idempotent: Option<boolean, "optional">; lingerMs: Option<number, "has default">; batchBytes: Option<number, "optional">; maxRequestBytes: Option<number, "has default">; compression: Option<"gzip" | "lz4" | "none" | "snappy" | "zstd", "has default">; partitioner: Option<Partitioner, "optional">; deliveryTimeoutMs: Option<number, "optional">; metadataTimeoutMs: Option<number, "has default">; maxInFlightRequests: Option<number, "has default">; bufferBytes: Option<number, "has default">; allowAutoTopicCreation: Option<boolean, "has default">; transactionalId: Option<string, "optional">; transactionTimeoutMs: Option<number, "has default"> }
declare const REQUEST_FAULT: { partition: Option<number, "optional">; error: Option<string, "optional">; loseAnswer: Option<boolean, "optional">; close: Option<boolean, "optional">; delayMs: Option<number, "optional">; times: Option<number, "optional"> }
declare const REQUEST_FILTER: { topic: Option<string, "optional">; group: Option<string, "optional">; clientId: Option<string, "optional">; node: Option<number, "optional"> }
declare const RUN_OPTIONS: { concurrency: Option<number, "has default">; retries: Option<number, "has default">; retryBackoffMs: Option<number, "has default">; retryBackoffMaxMs: Option<number, "has default">; deadLetterTopic: Option<string, "optional">; signal: Option<AbortSignal, "optional"> }
declare const SLOW_DISK_OPTIONS: { delayMs: Option<number, "has default"> }
declare const START_CLUSTER_OPTIONS: { nodes: Option<number, "optional">; directory: Option<string, "optional">; onDisk: Option<boolean, "has default">; tls: Option<boolean | NodeTls, "optional">; users: Option<Readonly<Record<string, string>>, "optional">; timing: Option<"kafka" | "quick", "optional">; config: Option<Readonly<Record<string, string | number | boolean | undefined>>, "has default">; nodeConfig: Option<Readonly<Record<number, Readonly<Record<string, string | number | boolean | undefined>>>>, "has default">; logger: Option<Logger, "optional">; from: Option<Snapshot, "optional"> }
declare const THROTTLE: { throttleMs: Option<number, "required">; api: Option<string, "optional">; times: Option<number, "optional"> }
declare const WAIT_OPTIONS2: { signal: Option<AbortSignal, "optional"> }
declare const WAIT_OPTIONS: { timeoutMs: Option<number, "has default"> }
declare function checkHistory(events: readonly any[], facts?: HistoryFacts): Anomaly[];
declare function historyLine(event: any): string;
declare function parseHistoryLine(line: string, index: number): any;
declare function startCluster(options?: StartClusterOptions): Promise<Cluster>;
declare function withoutEffect<This>(this: This, ..._: unknown[]): This;
interface Acked { readonly type: 'acked'; readonly id: string; readonly offset: number }
interface Anomaly { readonly kind: any; readonly what: string; readonly timeMs?: number | undefined }
interface Assignment extends TopicPartition { readonly position: Position }
interface CausedFault extends Disposable { readonly applied: number; readonly undo: { (): void } }
interface ClientRequest { readonly api: string; readonly version: number; readonly clientId: string; readonly topics: readonly string[]; readonly groups: readonly string[]; readonly node: number; readonly timestamp: number; readonly answered: boolean; readonly error: string | undefined }
interface ClockJumpOptions extends Given<typeof CLOCK_JUMP_OPTIONS> { }
interface CloseOptions extends Given<typeof CLOSE_OPTIONS> { }
interface Cluster extends AsyncDisposable { readonly tls: { readonly ca: string } | undefined; readonly bootstrapServers: string; readonly clusterId: string; readonly nodes: readonly ClusterNode[]; readonly kill: { (id: number, options?: KillOptions): Promise<void> }; readonly stop: { (id: number): Promise<void> }; readonly restart: { (id: number): Promise<void> }; readonly pause: { (id: number): Promise<void> }; readonly resume: { (id: number): Promise<void> }; readonly partition: { (...sides: [one: readonly Place[], other: readonly Place[]] | [oneWay: OneWay]): Promise<void> }; readonly slowDisk: { (id: number, options?: SlowDiskOptions): Promise<void> }; readonly fullDisk: { (id: number): Promise<void> }; readonly clockJump: { (id: number, options: ClockJumpOptions): Promise<void> }; readonly moveLeader: { (topic: string, partition?: number, options?: MoveOptions): Promise<number> }; readonly moveCoordinator: { (key: CoordinatorKey, options?: MoveOptions): Promise<number> }; readonly rebalance: { (group: string, options?: WaitOptions): Promise<void> }; readonly expel: { (group: string, options?: ExpelOptions): Promise<string[]> }; readonly heal: { (): Promise<void> }; readonly fail: { (api: string, fault: RequestFault): CausedFault }; readonly throttle: { (throttle: Throttle): CausedFault }; readonly requests: { (api?: string, filter?: RequestFilter): readonly ClientRequest[] }; readonly leaderOf: { (topic: string, partition?: number): number | undefined }; readonly isrOf: { (topic: string, partition?: number): readonly number[] }; readonly coordinatorOf: { (key: CoordinatorKey): number | undefined }; readonly controller: { (): number | undefined }; readonly waitFor: { (what: string, condition: () => boolean | Promise<boolean>, options?: WaitOptions): Promise<void> }; readonly waitForLeader: { (topic: string, partition?: number, options?: WaitForLeaderOptions): Promise<number> }; readonly waitForController: { (options?: WaitForLeaderOptions): Promise<number> }; readonly waitForAllInSync: { (options?: WaitForAllInSyncOptions): Promise<void> }; readonly snapshot: { (): Promise<Snapshot> }; readonly check: { (): Promise<void> }; readonly close: { (): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const Cluster: { readonly prototype: Cluster }
interface ClusterNode { readonly id: number; readonly bootstrapServers: string; readonly state: any }
interface CommittedOffset extends TopicPartition { readonly offset: number; readonly leaderEpoch: number; readonly metadata: string }
interface Committing { readonly type: 'committing'; readonly transaction: string }
interface ConsumedRecord { readonly topic: string; readonly partition: number; readonly offset: number; readonly timestamp: number; readonly key: Buffer | null; readonly value: Buffer | null; readonly headers: readonly RecordHeader[]; readonly leaderEpoch: number }
interface Consumer { readonly subscription: string[]; readonly groupMetadata: ConsumerGroupMetadata; readonly assignment: TopicPartition[]; readonly paused: TopicPartition[]; readonly subscribe: { (topics: readonly string[] | RegExp, listener?: RebalanceListener): void }; readonly unsubscribe: { (): Promise<void> }; readonly commit: { (offsets?: readonly OffsetToCommit[], options?: WaitOptions2): Promise<void> }; readonly commitAsync: { (offsets?: readonly OffsetToCommit[], options?: WaitOptions2): Promise<void> }; readonly committed: { (partitions: readonly TopicPartition[], options?: WaitOptions2): Promise<(CommittedOffset | undefined)[]> }; readonly assign: { (assignments: readonly Assignment[]): void }; readonly seek: { (target: Assignment): void }; readonly pause: { (partitions: readonly TopicPartition[]): void }; readonly resume: { (partitions: readonly TopicPartition[]): void }; readonly position: { (target: TopicPartition, options?: WaitOptions2): Promise<number> }; readonly endOffsets: { (partitions?: readonly TopicPartition[], options?: WaitOptions2): Promise<(TopicPartition & { readonly offset: number })[]> }; readonly lag: { (options?: WaitOptions2): Promise<(TopicPartition & { readonly lag: number })[]> }; readonly poll: { (options: PollOptions): Promise<ConsumedRecord[]> }; readonly [Symbol.asyncIterator]: { (): AsyncGenerator<ConsumedRecord, void, void> }; readonly stream: { (): import('node:stream').Readable }; readonly run: { <R = ConsumedRecord>(options: RunOptions<R>): Promise<void> }; readonly close: { (options?: CloseOptions): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const Consumer: { readonly prototype: Consumer }
interface ConsumerGroupMetadata { readonly groupId: string; readonly memberId: string; readonly generationId: number; readonly groupInstanceId: string | null }
interface ConsumerSettings extends GroupSettings, Given<typeof CONSUMER_SETTINGS> { }
interface Damaged extends PartitionName { readonly type: 'damaged' }
interface DeletedRecords extends PartitionName { readonly type: 'deletedRecords'; readonly lowWatermark: number }
interface DeliveredRecord { readonly topic: string; readonly partition: number; readonly offset: number; readonly timestamp: number }
interface ExpelOptions extends WaitOptions, Given<typeof EXPEL_OPTIONS> { }
interface Final extends PartitionName { readonly type: 'final'; readonly logStartOffset: number; readonly endOffset: number; readonly records: readonly SeenRecord[] }
interface GroupAssigned extends OfGroup { readonly type: 'groupAssigned'; readonly member: string; readonly generation: number; readonly partitions: readonly string[] }
interface GroupCommit extends OfGroup { readonly type: 'groupCommit'; readonly member: string; readonly generation: number; readonly partition: string; readonly offset: number; readonly outcome: 'done' | 'refused' | 'unknown' }
interface GroupGiven extends OfGroup { readonly type: 'groupGiven'; readonly partition: string; readonly from: number; readonly to: number }
interface GroupJoined extends OfGroup { readonly type: 'groupJoined'; readonly member: string; readonly generation: number; readonly isFormed: boolean }
interface GroupMoved extends OfGroup { readonly type: 'groupMoved'; readonly partition: string }
interface GroupPlanned extends OfGroup { readonly type: 'groupPlanned'; readonly generation: number; readonly shares: ReadonlyMap<string, readonly string[]> }
interface GroupSaw extends OfGroup { readonly type: 'groupSaw'; readonly partition: string; readonly offset: number }
interface GroupSettings extends Given<typeof GROUP_SETTINGS> { }
interface HighWatermarkSeen extends PartitionName { readonly type: 'highWatermark'; readonly leaderEpoch: number; readonly offset: number }
interface HistoryFacts { readonly flushesFirst?: (topic: string) => boolean; readonly hasGaps?: (topic: string) => boolean; readonly leadersDie?: boolean; readonly readersFinish?: boolean; readonly groupsGoForward?: boolean }
interface HistoryRecorder { readonly events: any[]; readonly producer: { (kafka: Clients, name: string, settings?: ProducerSettings): RecordedProducer }; readonly consumer: { (kafka: Clients, name: string, settings?: Omit<ConsumerSettings, 'autoCommit'>): RecordedConsumer }; readonly lookAtEnd: { (kafka: Clients, partitions: readonly TopicPartition[], settings?: Pick<ConsumerSettings, 'isolationLevel'>): Promise<void> } }
declare const HistoryRecorder: { new ({ wallTime }?: { readonly wallTime?: () => number }): HistoryRecorder; readonly prototype: HistoryRecorder }
interface KafkaContainer { readonly withKraft: typeof withoutEffect; readonly withZooKeeper: typeof withoutEffect; readonly withName: typeof withoutEffect; readonly withHostname: typeof withoutEffect; readonly withLabels: typeof withoutEffect; readonly withNetworkAliases: typeof withoutEffect; readonly withExtraHosts: typeof withoutEffect; readonly withStartupTimeout: typeof withoutEffect; readonly withWaitStrategy: typeof withoutEffect; readonly withHealthCheck: typeof withoutEffect; readonly withLogConsumer: typeof withoutEffect; readonly withDefaultLogDriver: typeof withoutEffect; readonly withReuse: typeof withoutEffect; readonly withAutoRemove: typeof withoutEffect; readonly withAutoCleanup: typeof withoutEffect; readonly withPullPolicy: typeof withoutEffect; readonly withPlatform: typeof withoutEffect; readonly withUser: typeof withoutEffect; readonly withPrivilegedMode: typeof withoutEffect; readonly withTmpFs: typeof withoutEffect; readonly withUlimits: typeof withoutEffect; readonly withResourcesQuota: typeof withoutEffect; readonly withSharedMemorySize: typeof withoutEffect; readonly withSecurityOpt: typeof withoutEffect; readonly withAddedCapabilities: typeof withoutEffect; readonly withDroppedCapabilities: typeof withoutEffect; readonly withIpcMode: typeof withoutEffect; readonly withCopyToContainerOptions: typeof withoutEffect; readonly withWorkingDir: typeof withoutEffect; readonly withNetwork: (...given: unknown[]) => KafkaContainer; readonly withNetworkMode: (...given: unknown[]) => KafkaContainer; readonly withBindMounts: (...given: unknown[]) => KafkaContainer; readonly withCommand: (...given: unknown[]) => KafkaContainer; readonly withEntrypoint: (...given: unknown[]) => KafkaContainer; readonly withCopyFilesToContainer: (...given: unknown[]) => KafkaContainer; readonly withCopyDirectoriesToContainer: (...given: unknown[]) => KafkaContainer; readonly withCopyContentToContainer: (...given: unknown[]) => KafkaContainer; readonly withCopyArchivesToContainer: (...given: unknown[]) => KafkaContainer; readonly withSaslSslListener: (...given: unknown[]) => KafkaContainer; readonly withEnvironment: { (variables: Readonly<Record<string, string>>): KafkaContainer }; readonly withExposedPorts: { (...ports: ExposedPort[]): KafkaContainer }; readonly withNodes: { (count: number): KafkaContainer }; readonly start: { (): Promise<StartedKafkaContainer> }; readonly beforeContainerCreated: { (): Promise<void> } }
declare const KafkaContainer: { new (_image?: string): KafkaContainer; readonly prototype: KafkaContainer }
interface KillOptions extends Given<typeof KILL_OPTIONS> { }
interface LastStableOffsetSeen extends PartitionName { readonly type: 'lastStableOffset'; readonly offset: number }
interface Led extends PartitionName { readonly type: 'led'; readonly incarnation: number; readonly leaderEpoch: number }
interface Logger { readonly threshold?: { level: LogLevel } | undefined; readonly log: { (level: LogLevel, event: string, fields?: Readonly<Record<string, unknown>>): void } }
interface MoveOptions extends WaitOptions, Given<typeof MOVE_OPTIONS> { }
interface NodeTls extends Given<typeof NODE_TLS> { }
interface OfGroup { readonly group: string; readonly since: number }
interface OffsetToCommit extends TopicPartition { readonly offset: number; readonly leaderEpoch?: number; readonly metadata?: string | null }
interface OneWay { readonly from: readonly Place[]; readonly to: readonly Place[] }
interface Option<T = unknown, P extends Presence = Presence> { readonly presence: P; readonly shape: Shape<T | undefined>; readonly byDefault: T | undefined; }
interface PartitionChoice { readonly topic: string; readonly key: Uint8Array | null; readonly value: Uint8Array | null; readonly partitionCount: number }
interface PartitionName { readonly topic: string; readonly partition: number }
interface PollOptions extends Given<typeof POLL_OPTIONS> { }
interface PowerCut { readonly type: 'powerCut' }
interface Producer { readonly bufferedBytes: number; readonly send: { (record: ProducerRecord, options?: WaitOptions2): Promise<DeliveredRecord> }; readonly sendBatch: { (records: readonly ProducerRecord[], options?: WaitOptions2): Promise<DeliveredRecord[]> }; readonly transaction: { <T>(work: (transaction: Transaction) => Promise<T> | T, options?: WaitOptions2): Promise<T> }; readonly ready: { (options?: WaitOptions2): Promise<void> }; readonly flush: { (options?: WaitOptions2): Promise<void> }; readonly stream: { (): import('node:stream').Writable }; readonly close: { (options?: CloseOptions): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const Producer: { readonly prototype: Producer }
interface ProducerIdGiven { readonly type: 'producerId'; readonly producerId: number; readonly producerEpoch: number }
interface ProducerRecord { readonly topic: string; readonly partition?: number | undefined; readonly key?: string | Uint8Array | null | undefined; readonly value: string | Uint8Array | null; readonly headers?: Readonly<Record<string, string | Uint8Array | null>> | readonly RecordHeader[] | Iterable<readonly [key: string, value: string | Uint8Array | null]> | undefined; readonly timestamp?: number | undefined }
interface ProducerSettings extends Given<typeof PRODUCER_SETTINGS> { }
interface Read extends PartitionName { readonly type: 'read'; readonly reader: string; readonly records: readonly SeenRecord[] }
interface RebalanceListener { readonly onPartitionsAssigned?: { (partitions: readonly TopicPartition[]): void | Promise<void> }; readonly onPartitionsRevoked?: { (partitions: readonly TopicPartition[]): void | Promise<void> }; readonly onPartitionsLost?: { (partitions: readonly TopicPartition[]): void | Promise<void> } }
interface RecordHeader { key: string; value: Uint8Array | null }
interface RecordedConsumer { readonly assign: { (assignments: readonly Assignment[]): void }; readonly subscribe: { (topics: readonly string[]): void }; readonly poll: { (options: { readonly maxWaitMs: number; readonly maxRecords?: number }): Promise<ConsumedRecord[]> }; readonly commit: { (): Promise<void> }; readonly rewind: { (): void }; readonly endOffsets: { (partitions: readonly TopicPartition[]): Promise<readonly (TopicPartition & { readonly offset: number })[]> }; readonly close: { (): Promise<void> } }
declare const RecordedConsumer: { readonly prototype: RecordedConsumer }
interface RecordedProducer { readonly send: { (record: RecordToNote): Promise<DeliveredRecord> }; readonly transaction: { <T>(work: (transaction: RecordedTransaction) => Promise<T> | T): Promise<T> }; readonly close: { (): Promise<void> } }
declare const RecordedProducer: { readonly prototype: RecordedProducer }
interface RecordedTransaction { readonly send: { (record: RecordToNote, source?: ConsumedRecord): Promise<DeliveredRecord> }; readonly commitOffsets: { (consumer: RecordedConsumer): Promise<void> } }
declare const RecordedTransaction: { readonly prototype: RecordedTransaction }
interface Refused { readonly type: 'refused'; readonly id: string; readonly certain: boolean; readonly reason: string }
interface RequestFault extends RequestFilter, Given<typeof REQUEST_FAULT> { }
interface RequestFilter extends Given<typeof REQUEST_FILTER> { }
interface RunSettings<R = ConsumedRecord> extends Given<typeof RUN_OPTIONS>, Given<typeof ORDER_OPTIONS> { readonly decode?: (record: ConsumedRecord) => R; readonly onError?: (error: Error, record: ConsumedRecord) => unknown; }
interface SeenRecord { readonly offset: number; readonly id: string | undefined; readonly intact: boolean }
interface Sent extends PartitionName { readonly type: 'sent'; readonly id: string; readonly producer: string; readonly acks: -1 | 0 | 1; readonly idempotent: boolean; readonly transaction?: string; readonly source?: string }
interface SlowDiskOptions extends Given<typeof SLOW_DISK_OPTIONS> { }
interface Snapshot { readonly nodes: number; readonly save: { (path: string): Promise<void> }; readonly toText: { (): string } }
declare const Snapshot: { readonly prototype: Snapshot; readonly load: { (path: string): Promise<Snapshot> }; readonly fromText: { (bytes: Uint8Array, name?: string): Snapshot } }
interface StartClusterOptions extends Given<typeof START_CLUSTER_OPTIONS> { }
interface StartedKafkaContainer extends AsyncDisposable { readonly cluster: Cluster; readonly exec: (..._: unknown[]) => never; readonly logs: (..._: unknown[]) => never; readonly commit: (..._: unknown[]) => never; readonly getLabels: (..._: unknown[]) => never; readonly getHostname: (..._: unknown[]) => never; readonly getIpAddress: (..._: unknown[]) => never; readonly getNetworkId: (..._: unknown[]) => never; readonly getNetworkNames: (..._: unknown[]) => never; readonly copyFilesToContainer: (..._: unknown[]) => never; readonly copyDirectoriesToContainer: (..._: unknown[]) => never; readonly copyContentToContainer: (..._: unknown[]) => never; readonly copyArchiveToContainer: (..._: unknown[]) => never; readonly copyArchiveFromContainer: (..._: unknown[]) => never; readonly getHost: { (): string }; readonly getMappedPort: { (port: number | string, _protocol?: string): number }; readonly getFirstMappedPort: { (): number }; readonly getName: { (): string }; readonly getId: { (): string }; readonly restart: { (_options?: unknown): Promise<void> }; readonly stop: { (_options?: unknown): Promise<StartedKafkaContainer> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const StartedKafkaContainer: { readonly prototype: StartedKafkaContainer }
interface Throttle extends RequestFilter, Given<typeof THROTTLE> { }
interface Timed { readonly timeMs?: number }
interface TopicPartition { readonly topic: string; readonly partition: number }
interface Transaction { readonly send: { (record: ProducerRecord): Promise<DeliveredRecord> }; readonly sendBatch: { (records: readonly ProducerRecord[]): Promise<DeliveredRecord[]> }; readonly commitOffsets: { (consumer: Consumer, offsets?: readonly OffsetToCommit[]): Promise<void> } }
declare const Transaction: { readonly prototype: Transaction }
interface WaitForAllInSyncOptions extends WaitOptions, Given<typeof IN_SYNC_OPTIONS, undefined> { }
interface WaitForLeaderOptions extends WaitOptions, Given<typeof LEADER_OPTIONS, undefined> { }
interface WaitOptions extends Given<typeof WAIT_OPTIONS> { }
interface WaitOptions2 extends Given<typeof WAIT_OPTIONS2, undefined> { }
type AnomalyKind = LogAnomalyKind | TransactionAnomalyKind | GroupAnomalyKind;
type AnyEvent = GroupEvent | Sent | Committing | Acked | Refused | Read | Final | HighWatermarkSeen | LastStableOffsetSeen | PowerCut | Damaged | DeletedRecords | Led | ProducerIdGiven;
type AutoOffsetReset = 'earliest' | 'latest' | 'none';
type Clients = any
type CoordinatorKey = string | { readonly group: string } | { readonly transactionalId: string };
type ExposedPort = number | string | { readonly container: number; readonly host: number };
type Given<Rows, Unset = never> = Values<Rows, 'required', Unset>;
type GroupAnomalyKind = 'stale commit' | 'fenced commit' | 'commit went back' | 'commit forgotten' | 'generation went back' | 'held twice' | 'wrong assignment' | 'skipped by the group';
type GroupEvent = GroupJoined | GroupPlanned | GroupAssigned | GroupCommit | GroupSaw | GroupGiven | GroupMoved;
type HistoryEvent = Timed & AnyEvent;
type IsolationLevel = 'read_uncommitted' | 'read_committed';
type LogAnomalyKind = 'lost' | 'unseen' | 'duplicated' | 'reordered' | 'send skipped' | 'inconsistent offset' | 'corrupted' | 'phantom' | 'aborted read' | 'poll skipped' | 'poll went back' | 'incomplete' | 'undeleted' | 'high watermark went back' | 'leader epoch did not rise' | 'producer id given twice';
type LogLevel = 'debug' | 'info' | 'warn' | 'error';
type Mistake = any
type NodeState = 'starting' | 'running' | 'paused' | 'stopping' | 'stopped' | 'killed' | 'failed';
type OffsetSpec = 'earliest' | 'latest' | 'maxTimestamp' | { readonly timestamp: number };
type Partitioner = (choice: PartitionChoice) => number | undefined;
type Place = number | 'clients';
type Position = OffsetSpec | 'committed' | { readonly offset: number; readonly leaderEpoch?: number };
type Presence = 'required' | 'optional' | 'has default';
type RecordToNote = Omit<ProducerRecord, 'headers'> & { readonly partition: number };
type RecordableProducer = Pick<Producer, 'send' | 'transaction' | 'close'>;
type RunOptions<R = ConsumedRecord> = RunSettings<R> & ({ readonly each: (record: R) => unknown; readonly batch?: undefined; } | { readonly batch: (records: readonly R[]) => unknown; readonly each?: undefined; });
type Shape<T = unknown> = (value: unknown, unknown: UnknownField[]) => T | Mistake;
type TransactionAnomalyKind = 'intermediate read' | 'torn transaction' | 'write cycle' | 'unstable offset' | 'counted twice' | 'not counted';
type UnknownField = any
type ValueOf<Row> = Row extends Option<infer T> ? T : never;
type Values<Rows, Present, Unset> = { readonly [K in keyof Rows as Rows[K] extends { presence: Present; } ? K : never]: ValueOf<Rows[K]>; } & { readonly [K in keyof Rows as Rows[K] extends { presence: Present; } ? never : K]?: ValueOf<Rows[K]> | Unset; };
