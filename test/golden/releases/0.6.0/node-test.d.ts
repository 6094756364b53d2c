export type { DefineTest }
export type { KafkaFixtures }
export type { KafkaTest }
export type { KafkaTestOptions }
export type { PatienceOptions }
export type { SendOptions }
export type { StoredParts }
export type { TestBody }
export type { TestKafka }
export type { TestLogin }
export type { TestRecord }
export type { TestValue }
export type { TopicOptions }
export { assertCommitted }
export { assertEachOnce }
export { assertLag }
export { assertRecords }
export { kafkaTest }
export { startKafka }
export { storedParts }
export { test }
declare const CLOCK_JUMP_OPTIONS: { offsetMs: Option<number, "required"> }
declare const EXPEL_OPTIONS: { memberId: Option<string, "optional">; clientId: Option<string, "optional">; instanceId: Option<string, "optional"> }
declare const IN_SYNC_OPTIONS: { topic: Option<string, "optional"> }
declare const KILL_OPTIONS: { power: Option<boolean, "has default"> }
declare const LEADER_OPTIONS: { not: Option<number, "optional"> }
declare const MECHANISMS: readonly ['plain', 'scram-sha-256', 'scram-sha-512']
declare const MOVE_OPTIONS: { to: Option<number, "optional"> }
declare const REQUEST_FAULT: { partition: Option<number, "optional">; error: Option<string, "optional">; loseAnswer: Option<boolean, "optional">; close: Option<boolean, "optional">; delayMs: Option<number, "optional">; times: Option<number, "optional"> }
declare const REQUEST_FILTER: { topic: Option<string, "optional">; group: Option<string, "optional">; clientId: Option<string, "optional">; node: Option<number, "optional"> }
declare const SLOW_DISK_OPTIONS: { delayMs: Option<number, "has default"> }
declare const THROTTLE: { throttleMs: Option<number, "required">; api: Option<string, "optional">; times: Option<number, "optional"> }
declare const WAIT_OPTIONS: { timeoutMs: Option<number, "has default"> }
declare const test: KafkaTest
declare function assertCommitted(kafka: TestKafka, group: string, topic: string, offset: number | readonly number[], options?: PatienceOptions): Promise<void>;
declare function assertEachOnce(kafka: TestKafka, topic: string, values: readonly unknown[], by?: (value: any) => unknown, options?: PatienceOptions): Promise<void>;
declare function assertLag(kafka: TestKafka, group: string, lag: number, options?: PatienceOptions): Promise<void>;
declare function assertRecords(kafka: TestKafka, topic: string, values: readonly unknown[], options?: PatienceOptions): Promise<void>;
declare function kafkaTest(options?: KafkaTestOptions): KafkaTest;
declare function startKafka(options?: KafkaTestOptions): Promise<TestKafka>;
declare function storedParts(kafka: TestKafka, record: TestRecord): StoredParts;
interface CausedFault extends Disposable { readonly applied: number; readonly undo: { (): void } }
interface ClientRequest { readonly api: string; readonly version: number; readonly clientId: string; readonly topics: readonly string[]; readonly groups: readonly string[]; readonly node: number; readonly timestamp: number; readonly answered: boolean; readonly error: string | undefined }
interface ClockJumpOptions extends Given<typeof CLOCK_JUMP_OPTIONS> { }
interface Cluster extends AsyncDisposable { readonly tls: { readonly ca: string } | undefined; readonly bootstrapServers: string; readonly clusterId: string; readonly nodes: readonly ClusterNode[]; readonly kill: { (id: number, options?: KillOptions): Promise<void> }; readonly stop: { (id: number): Promise<void> }; readonly restart: { (id: number): Promise<void> }; readonly pause: { (id: number): Promise<void> }; readonly resume: { (id: number): Promise<void> }; readonly partition: { (...sides: [one: readonly Place[], other: readonly Place[]] | [oneWay: OneWay]): Promise<void> }; readonly slowDisk: { (id: number, options?: SlowDiskOptions): Promise<void> }; readonly fullDisk: { (id: number): Promise<void> }; readonly clockJump: { (id: number, options: ClockJumpOptions): Promise<void> }; readonly moveLeader: { (topic: string, partition?: number, options?: MoveOptions): Promise<number> }; readonly moveCoordinator: { (key: CoordinatorKey, options?: MoveOptions): Promise<number> }; readonly rebalance: { (group: string, options?: WaitOptions): Promise<void> }; readonly expel: { (group: string, options?: ExpelOptions): Promise<string[]> }; readonly heal: { (): Promise<void> }; readonly fail: { (api: string, fault: RequestFault): CausedFault }; readonly throttle: { (throttle: Throttle): CausedFault }; readonly requests: { (api?: string, filter?: RequestFilter): readonly ClientRequest[] }; readonly leaderOf: { (topic: string, partition?: number): number | undefined }; readonly isrOf: { (topic: string, partition?: number): readonly number[] }; readonly coordinatorOf: { (key: CoordinatorKey): number | undefined }; readonly controller: { (): number | undefined }; readonly waitFor: { (what: string, condition: () => boolean | Promise<boolean>, options?: WaitOptions): Promise<void> }; readonly waitForLeader: { (topic: string, partition?: number, options?: WaitForLeaderOptions): Promise<number> }; readonly waitForController: { (options?: WaitForLeaderOptions): Promise<number> }; readonly waitForAllInSync: { (options?: WaitForAllInSyncOptions): Promise<void> }; readonly snapshot: { (): Promise<Snapshot> }; readonly check: { (): Promise<void> }; readonly close: { (): Promise<void> }; readonly [Symbol.asyncDispose]: { (): Promise<void> } }
declare const Cluster: { readonly prototype: Cluster }
interface ClusterNode { readonly id: number; readonly bootstrapServers: string; readonly state: any }
interface DefineTest { (name: string, body: TestBody): Promise<void>; (name: string, options: import('node:test').TestOptions, body: TestBody): Promise<void> }
interface DeliveredRecord { readonly topic: string; readonly partition: number; readonly offset: number; readonly timestamp: number }
interface ExpelOptions extends WaitOptions, Given<typeof EXPEL_OPTIONS> { }
interface KafkaFixtures { readonly kafka: TestKafka; readonly topic: string }
interface KafkaTest extends DefineTest { readonly only: DefineTest; readonly skip: DefineTest; readonly todo: DefineTest }
interface KafkaTestOptions { readonly nodes?: number; readonly topics?: readonly string[]; readonly port?: number; readonly config?: Readonly<Record<string, string | number | boolean>>; readonly tls?: boolean; readonly users?: Readonly<Record<string, string>>; readonly schemaRegistry?: boolean; readonly timing?: 'quick' | 'kafka'; readonly timeoutMs?: number }
interface KillOptions extends Given<typeof KILL_OPTIONS> { }
interface MoveOptions extends WaitOptions, Given<typeof MOVE_OPTIONS> { }
interface OneWay { readonly from: readonly Place[]; readonly to: readonly Place[] }
interface Option<T = unknown, P extends Presence = Presence> { readonly presence: P; readonly shape: Shape<T | undefined>; readonly byDefault: T | undefined; }
interface PatienceOptions { readonly timeoutMs?: number }
interface RequestFault extends RequestFilter, Given<typeof REQUEST_FAULT> { }
interface RequestFilter extends Given<typeof REQUEST_FILTER> { }
interface SendOptions { readonly key?: TestValue; readonly headers?: Readonly<Record<string, string | Uint8Array>>; readonly headerList?: readonly { readonly key: string; readonly value: string | Uint8Array | null }[]; readonly partition?: number; readonly timestamp?: number }
interface SlowDiskOptions extends Given<typeof SLOW_DISK_OPTIONS> { }
interface Snapshot { readonly nodes: number; readonly save: { (path: string): Promise<void> }; readonly toText: { (): string } }
declare const Snapshot: { readonly prototype: Snapshot; readonly load: { (path: string): Promise<Snapshot> }; readonly fromText: { (bytes: Uint8Array, name?: string): Snapshot } }
interface StoredParts { readonly key: Buffer | null; readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[] }
interface TestKafka { readonly brokers: string[]; readonly tls: { readonly ca: string } | undefined; readonly sasl: TestLogin | undefined; readonly schemaRegistry: string | undefined; readonly cluster: Cluster; readonly send: { (topic: string, value: TestValue, options?: SendOptions): Promise<DeliveredRecord> }; readonly next: { <T = any>(topic: string, fits?: (value: T, record: TestRecord<T>) => boolean, options?: PatienceOptions): Promise<T> }; readonly nextRecord: { <T = any>(topic: string, fits?: (value: T, record: TestRecord<T>) => boolean, options?: PatienceOptions): Promise<TestRecord<T>> }; readonly settled: { (group: string, options?: PatienceOptions): Promise<void> }; readonly until: { <T>(condition: () => T | Promise<T>, options?: PatienceOptions): Promise<NonNullable<Exclude<T, false>>> }; readonly createTopic: { (options?: TopicOptions): Promise<string> }; readonly reset: { (): Promise<void> } }
declare const TestKafka: { readonly prototype: TestKafka }
interface TestRecord<T = unknown> { readonly topic: string; readonly partition: number; readonly offset: number; readonly timestamp: number; readonly key: string | null; readonly value: T; readonly headers: Readonly<Record<string, string>>; readonly bytes: Buffer | null; }
interface Throttle extends RequestFilter, Given<typeof THROTTLE> { }
interface TopicOptions { readonly name?: string; readonly partitions?: number; readonly replicas?: number | readonly (readonly number[])[]; readonly config?: Readonly<Record<string, string | number | boolean>> }
interface WaitForAllInSyncOptions extends WaitOptions, Given<typeof IN_SYNC_OPTIONS, undefined> { }
interface WaitForLeaderOptions extends WaitOptions, Given<typeof LEADER_OPTIONS, undefined> { }
interface WaitOptions extends Given<typeof WAIT_OPTIONS> { }
type CoordinatorKey = string | { readonly group: string } | { readonly transactionalId: string };
type Given<Rows, Unset = never> = Values<Rows, 'required', Unset>;
type Mechanism = (typeof MECHANISMS)[number];
type Mistake = any
type Place = number | 'clients';
type Presence = 'required' | 'optional' | 'has default';
type Shape<T = unknown> = (value: unknown, unknown: UnknownField[]) => T | Mistake;
type TestBody = (fixtures: KafkaFixtures, context: import('node:test').TestContext) => unknown;
type TestLogin = { [M in Mechanism]: { readonly mechanism: M; readonly username: string; readonly password: string; }; }[Mechanism];
type TestValue = object | string | Uint8Array | null;
type UnknownField = any
type ValueOf<Row> = Row extends Option<infer T> ? T : never;
type Values<Rows, Present, Unset> = { readonly [K in keyof Rows as Rows[K] extends { presence: Present; } ? K : never]: ValueOf<Rows[K]>; } & { readonly [K in keyof Rows as Rows[K] extends { presence: Present; } ? never : K]?: ValueOf<Rows[K]> | Unset; };
