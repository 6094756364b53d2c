export type { Anomaly }
export type { AnomalyKind }
export type { CausedFault }
export type { ClientRequest }
export { Cluster }
export type { ClusterNode }
export type { HistoryEvent }
export type { HistoryFacts }
export { HistoryRecorder }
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
export { Snapshot }
export type { StartClusterOptions }
export type { WaitOptions }
export { checkHistory }
export { historyLine }
export { parseHistoryLine }
export { startCluster }
declare const CODEC_NAMES: readonly ['none', 'gzip', 'snappy', 'lz4', 'zstd']
declare function checkHistory(events: readonly any[], facts?: HistoryFacts): Anomaly[];
declare function historyLine(event: any): string;
declare function parseHistoryLine(line: string, index: number): any;
declare function startCluster(options?: StartClusterOptions): Promise<Cluster>;
interface Acked { readonly type: 'acked'; readonly id: string; readonly offset: number }
interface Anomaly { readonly kind: any; readonly what: string; readonly timeMs?: number | undefined }
interface Assignment extends TopicPartition { readonly position: Position }
interface CausedFault extends Disposable { readonly applied: number; readonly undo: { (): void } }
interface ClientRequest { readonly api: string; readonly version: number; readonly clientId: string; readonly topics: readonly string[]; readonly groups: readonly string[]; readonly node: number; readonly timestamp: number; readonly answered: boolean; readonly error: string | undefined }
interface Cluster extends AsyncDisposable { readonly tls: { readonly ca: string } | undefined; readonly bootstrapServers: string; readonly clusterId: string; readonly nodes: readonly ClusterNode[]; readonly kill: { (id: number, o?: { readonly power?: boolean }): Promise<void> }; readonly stop: { (id: number): Promise<void> }; readonly restart: { (id: number): Promise<void> }; readonly pause: { (id: number): Promise<void> }; readonly resume: { (id: number): Promise<void> }; readonly partition: { (...sides: [one: readonly Place[], other: readonly Place[]] | [oneWay: OneWay]): Promise<void> }; readonly slowDisk: { (id: number, o?: { readonly delayMs?: number }): Promise<void> }; readonly fullDisk: { (id: number): Promise<void> }; readonly clockJump: { (id: number, o: { readonly offsetMs: number }): Promise<void> }; readonly heal: { (): Promise<void> }; readonly fail: { (api: string, fault: RequestFault): CausedFault }; readonly requests: { (api?: string, filter?: RequestFilter): readonly ClientRequest[] }; readonly leaderOf: { (topic: string, partition?: number): number | undefined }; readonly isrOf: { (topic: string, partition?: number): readonly number[] }; readonly controller: { (): number | undefined }; readonly waitFor: { (what: string, condition: () => boolean | Promise<boolean>, { timeoutMs }?: WaitOptions): Promise<void> }; readonly waitForLeader: { (topic: string, partition?: number, o?: WaitOptions & { readonly not?: number | undefined }): Promise<number> }; readonly waitForController: { (o?: WaitOptions & { readonly not?: number | undefined }): Promise<number> }; readonly waitForAllInSync: { (o?: WaitOptions & { readonly topic?: string | undefined }): Promise<void> }; readonly snapshot: { (): Promise<Snapshot> }; readonly check: { (): Promise<void> }; readonly close: { (): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const Cluster: { readonly prototype: Cluster }
interface ClusterNode { readonly id: number; readonly bootstrapServers: string; readonly state: any }
interface CommittedOffset extends TopicPartition2 { readonly offset: number; readonly leaderEpoch: number; readonly metadata: string }
interface Committing { readonly type: 'committing'; readonly transaction: string }
interface ConsumedRecord { readonly topic: string; readonly partition: number; readonly offset: number; readonly timestamp: number; readonly key: Buffer | null; readonly value: Buffer | null; readonly headers: readonly RecordHeader[]; readonly leaderEpoch: number }
interface Consumer { readonly subscription: string[]; readonly groupMetadata: ConsumerGroupMetadata; readonly assignment: TopicPartition[]; readonly paused: TopicPartition[]; readonly subscribe: { (topics: readonly string[] | RegExp, listener?: RebalanceListener): void }; readonly unsubscribe: { (): Promise<void> }; readonly commit: { (offsets?: readonly OffsetToCommit[], { signal }?: WaitOptions2): Promise<void> }; readonly commitAsync: { (offsets?: readonly OffsetToCommit[], { signal }?: WaitOptions2): Promise<void> }; readonly committed: { (partitions: readonly TopicPartition[], { signal }?: WaitOptions2): Promise<(CommittedOffset | undefined)[]> }; readonly assign: { (assignments: readonly Assignment[]): void }; readonly seek: { (target: Assignment): void }; readonly pause: { (partitions: readonly TopicPartition[]): void }; readonly resume: { (partitions: readonly TopicPartition[]): void }; readonly position: { (target: TopicPartition, { signal }?: WaitOptions2): Promise<number> }; readonly endOffsets: { (partitions?: readonly TopicPartition[], { signal }?: WaitOptions2): Promise<(TopicPartition & { readonly offset: number })[]> }; readonly lag: { (options?: WaitOptions2): Promise<(TopicPartition & { readonly lag: number })[]> }; readonly poll: { (options: { readonly maxWaitMs: number; readonly maxRecords?: number } & WaitOptions2): Promise<ConsumedRecord[]> }; readonly [Symbol.asyncIterator]: { (): AsyncGenerator<ConsumedRecord, void, void> }; readonly stream: { (): import('node:stream').Readable }; readonly run: { <R = ConsumedRecord>(options: RunOptions<R>): Promise<void> }; readonly close: { (options?: { readonly timeoutMs?: number }): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const Consumer: { readonly prototype: Consumer }
interface ConsumerGroupMetadata { readonly groupId: string; readonly memberId: string; readonly generationId: number; readonly groupInstanceId: string | null }
interface ConsumerSettings extends GroupSettings { readonly autoOffsetReset?: AutoOffsetReset; readonly isolationLevel?: IsolationLevel; readonly fetchMaxWaitMs?: number; readonly fetchMinBytes?: number; readonly fetchMaxBytes?: number; readonly partitionMaxBytes?: number; readonly maxBufferedBytes?: number; readonly maxBatchBytes?: number; readonly operationTimeoutMs?: number }
interface Damaged extends PartitionName { readonly type: 'damaged' }
interface DeletedRecords extends PartitionName { readonly type: 'deletedRecords'; readonly lowWatermark: number }
interface DeliveredRecord { readonly topic: string; readonly partition: number; readonly offset: number; readonly timestamp: number }
interface Final extends PartitionName { readonly type: 'final'; readonly logStartOffset: number; readonly endOffset: number; readonly records: readonly SeenRecord[] }
interface GroupAssigned extends OfGroup { readonly type: 'groupAssigned'; readonly member: string; readonly generation: number; readonly partitions: readonly string[] }
interface GroupCommit extends OfGroup { readonly type: 'groupCommit'; readonly member: string; readonly generation: number; readonly partition: string; readonly offset: number; readonly outcome: 'done' | 'refused' | 'unknown' }
interface GroupGiven extends OfGroup { readonly type: 'groupGiven'; readonly partition: string; readonly from: number; readonly to: number }
interface GroupJoined extends OfGroup { readonly type: 'groupJoined'; readonly member: string; readonly generation: number; readonly isFormed: boolean }
interface GroupMoved extends OfGroup { readonly type: 'groupMoved'; readonly partition: string }
interface GroupPlanned extends OfGroup { readonly type: 'groupPlanned'; readonly generation: number; readonly shares: ReadonlyMap<string, readonly string[]> }
interface GroupSaw extends OfGroup { readonly type: 'groupSaw'; readonly partition: string; readonly offset: number }
interface GroupSettings { readonly groupId?: string; readonly groupInstanceId?: string; readonly sessionTimeoutMs?: number; readonly heartbeatIntervalMs?: number; readonly maxPollIntervalMs?: number; readonly partitionAssignors?: readonly AssignorName[]; readonly autoCommit?: boolean; readonly autoCommitIntervalMs?: number; readonly metadataMaxAgeMs?: number }
interface HighWatermarkSeen extends PartitionName { readonly type: 'highWatermark'; readonly leaderEpoch: number; readonly offset: number }
interface HistoryFacts { readonly flushesFirst?: (topic: string) => boolean; readonly hasGaps?: (topic: string) => boolean; readonly leadersDie?: boolean; readonly readersFinish?: boolean; readonly groupsGoForward?: boolean }
interface HistoryRecorder { readonly events: any[]; readonly producer: { (kafka: Clients, name: string, settings?: ProducerSettings): RecordedProducer }; readonly consumer: { (kafka: Clients, name: string, settings?: Omit<ConsumerSettings, 'autoCommit'>): RecordedConsumer }; readonly lookAtEnd: { (kafka: Clients, partitions: readonly TopicPartition[], settings?: Pick<ConsumerSettings, 'isolationLevel'>): Promise<void> } }
declare const HistoryRecorder: { new ({ wallTime }?: { readonly wallTime?: () => number }): HistoryRecorder; readonly prototype: HistoryRecorder }
interface LastStableOffsetSeen extends PartitionName { readonly type: 'lastStableOffset'; readonly offset: number }
interface Led extends PartitionName { readonly type: 'led'; readonly incarnation: number; readonly leaderEpoch: number }
interface Logger { readonly log: { (level: LogLevel, event: string, fields?: Readonly<Record<string, unknown>>): void } }
interface NodeTls { readonly cert: string; readonly key: string; readonly passphrase?: string; readonly ca?: string; readonly clientAuth?: 'required' | 'requested' | 'none' }
interface OfGroup { readonly group: string; readonly since: number }
interface OffsetToCommit extends TopicPartition2 { readonly offset: number; readonly leaderEpoch?: number; readonly metadata?: string | null }
interface OneWay { readonly from: readonly Place[]; readonly to: readonly Place[] }
interface PartitionChoice { readonly topic: string; readonly key: Uint8Array | null; readonly value: Uint8Array | null; readonly partitionCount: number }
interface PartitionName { readonly topic: string; readonly partition: number }
interface PowerCut { readonly type: 'powerCut' }
interface Producer { readonly bufferedBytes: number; readonly send: { (record: ProducerRecord, options?: WaitOptions2): Promise<DeliveredRecord> }; readonly sendBatch: { (records: readonly ProducerRecord[], { signal }?: WaitOptions2): Promise<DeliveredRecord[]> }; readonly transaction: { <T>(work: (transaction: Transaction) => Promise<T> | T, { signal }?: WaitOptions2): Promise<T> }; readonly ready: { (options?: WaitOptions2): Promise<void> }; readonly flush: { (options?: WaitOptions2): Promise<void> }; readonly stream: { (): import('node:stream').Writable }; readonly close: { (options?: { readonly timeoutMs?: number }): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const Producer: { readonly prototype: Producer }
interface ProducerIdGiven { readonly type: 'producerId'; readonly producerId: number; readonly producerEpoch: number }
interface ProducerRecord { readonly topic: string; readonly partition?: number | undefined; readonly key?: string | Uint8Array | null | undefined; readonly value: string | Uint8Array | null; readonly headers?: Readonly<Record<string, string | Uint8Array | null>> | readonly RecordHeader[] | Iterable<readonly [key: string, value: string | Uint8Array | null]> | undefined; readonly timestamp?: number | undefined }
interface ProducerSettings { readonly acks?: -1 | 0 | 1; readonly idempotent?: boolean; readonly lingerMs?: number; readonly batchBytes?: number; readonly maxRequestBytes?: number; readonly compression?: Compression; readonly partitioner?: Partitioner; readonly deliveryTimeoutMs?: number; readonly metadataTimeoutMs?: number; readonly maxInFlightRequests?: number; readonly bufferBytes?: number; readonly allowAutoTopicCreation?: boolean; readonly transactionalId?: string; readonly transactionTimeoutMs?: number }
interface Read extends PartitionName { readonly type: 'read'; readonly reader: string; readonly records: readonly SeenRecord[] }
interface RebalanceListener { readonly onPartitionsAssigned?: { (partitions: readonly TopicPartition2[]): void | Promise<void> }; readonly onPartitionsRevoked?: { (partitions: readonly TopicPartition2[]): void | Promise<void> }; readonly onPartitionsLost?: { (partitions: readonly TopicPartition2[]): void | Promise<void> } }
interface RecordHeader { key: string; value: Uint8Array | null }
interface RecordedConsumer { readonly assign: { (assignments: readonly Assignment[]): void }; readonly subscribe: { (topics: readonly string[]): void }; readonly poll: { (options: { readonly maxWaitMs: number; readonly maxRecords?: number }): Promise<ConsumedRecord[]> }; readonly commit: { (): Promise<void> }; readonly rewind: { (): void }; readonly endOffsets: { (partitions: readonly TopicPartition[]): Promise<readonly (TopicPartition & { readonly offset: number })[]> }; readonly close: { (): Promise<void> } }
declare const RecordedConsumer: { readonly prototype: RecordedConsumer }
interface RecordedProducer { readonly send: { (record: RecordToNote): Promise<DeliveredRecord> }; readonly transaction: { <T>(work: (transaction: RecordedTransaction) => Promise<T> | T): Promise<T> }; readonly close: { (): Promise<void> } }
declare const RecordedProducer: { readonly prototype: RecordedProducer }
interface RecordedTransaction { readonly send: { (record: RecordToNote, source?: ConsumedRecord): Promise<DeliveredRecord> }; readonly commitOffsets: { (consumer: RecordedConsumer): Promise<void> } }
declare const RecordedTransaction: { readonly prototype: RecordedTransaction }
interface Refused { readonly type: 'refused'; readonly id: string; readonly certain: boolean; readonly reason: string }
interface RequestFault extends RequestFilter { readonly error?: string; readonly loseAnswer?: boolean; readonly close?: boolean; readonly delayMs?: number; readonly times?: number }
interface RequestFilter { readonly topic?: string; readonly group?: string; readonly clientId?: string; readonly node?: number }
interface RunSettings<R = ConsumedRecord> { readonly decode?: (record: ConsumedRecord) => R; readonly concurrency?: number; readonly order?: 'partition' | 'key'; readonly maxRecords?: number; readonly retries?: number; readonly retryBackoffMs?: number; readonly retryBackoffMaxMs?: number; readonly onError?: (error: Error, record: ConsumedRecord) => unknown; readonly deadLetterTopic?: string; readonly signal?: AbortSignal; }
interface SeenRecord { readonly offset: number; readonly id: string | undefined; readonly intact: boolean }
interface Sent extends PartitionName { readonly type: 'sent'; readonly id: string; readonly producer: string; readonly acks: -1 | 0 | 1; readonly idempotent: boolean; readonly transaction?: string; readonly source?: string }
interface Snapshot { readonly nodes: number; readonly save: { (path: string): Promise<void> }; readonly toText: { (): string } }
declare const Snapshot: { readonly prototype: Snapshot; readonly load: { (path: string): Promise<Snapshot> }; readonly fromText: { (bytes: Uint8Array, name?: string): Snapshot } }
interface StartClusterOptions { readonly nodes?: number; readonly directory?: string; readonly onDisk?: boolean; readonly tls?: boolean | NodeTls; readonly users?: Readonly<Record<string, string>>; readonly config?: Readonly<Record<string, string | number | boolean | undefined>>; readonly nodeConfig?: Readonly<Record<number, Readonly<Record<string, string | number | boolean | undefined>>>>; readonly from?: Snapshot; readonly logger?: Logger }
interface Timed { readonly timeMs?: number }
interface TopicPartition { readonly topic: string; readonly partition: number }
interface TopicPartition2 { readonly topic: string; readonly partition: number }
interface Transaction { readonly send: { (record: ProducerRecord): Promise<DeliveredRecord> }; readonly sendBatch: { (records: readonly ProducerRecord[]): Promise<DeliveredRecord[]> }; readonly commitOffsets: { (consumer: Consumer, offsets?: readonly OffsetToCommit[]): Promise<void> } }
declare const Transaction: { readonly prototype: Transaction }
interface WaitOptions { readonly timeoutMs?: number }
interface WaitOptions2 { readonly signal?: AbortSignal | undefined }
type AnomalyKind = LogAnomalyKind | TransactionAnomalyKind | GroupAnomalyKind;
type AnyEvent = GroupEvent | Sent | Committing | Acked | Refused | Read | Final | HighWatermarkSeen | LastStableOffsetSeen | PowerCut | Damaged | DeletedRecords | Led | ProducerIdGiven;
type AssignorName = ('range' | 'roundrobin' | 'sticky' | 'cooperative-sticky');
type AutoOffsetReset = 'earliest' | 'latest' | 'none';
type Clients = any
type Compression = (typeof CODEC_NAMES)[number];
type GroupAnomalyKind = 'stale commit' | 'fenced commit' | 'commit went back' | 'commit forgotten' | 'generation went back' | 'held twice' | 'wrong assignment' | 'skipped by the group';
type GroupEvent = GroupJoined | GroupPlanned | GroupAssigned | GroupCommit | GroupSaw | GroupGiven | GroupMoved;
type HistoryEvent = Timed & AnyEvent;
type IsolationLevel = 'read_uncommitted' | 'read_committed';
type LogAnomalyKind = 'lost' | 'unseen' | 'duplicated' | 'reordered' | 'send skipped' | 'inconsistent offset' | 'corrupted' | 'phantom' | 'aborted read' | 'poll skipped' | 'poll went back' | 'incomplete' | 'undeleted' | 'high watermark went back' | 'leader epoch did not rise' | 'producer id given twice';
type LogLevel = 'debug' | 'info' | 'warn' | 'error';
type NodeState = 'starting' | 'running' | 'paused' | 'stopping' | 'stopped' | 'killed' | 'failed';
type OffsetSpec = 'earliest' | 'latest' | 'maxTimestamp' | { readonly timestamp: number };
type Partitioner = (choice: PartitionChoice) => number | undefined;
type Place = number | 'clients';
type Position = OffsetSpec | 'committed' | { readonly offset: number; readonly leaderEpoch?: number };
type RecordToNote = Omit<ProducerRecord, 'headers'> & { readonly partition: number };
type RecordableProducer = Pick<Producer, 'send' | 'transaction' | 'close'>;
type RunOptions<R = ConsumedRecord> = RunSettings<R> & ({ readonly each: (record: R) => unknown; readonly batch?: undefined; } | { readonly batch: (records: readonly R[]) => unknown; readonly each?: undefined; });
type TransactionAnomalyKind = 'intermediate read' | 'torn transaction' | 'write cycle' | 'unstable offset' | 'counted twice' | 'not counted';
