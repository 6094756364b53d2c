// The state of a cluster at a moment, as one plain JSON value.
// The console draws it; `cluster status`, `cluster watch` and `why` print it.
// The parts that the console's routes send are schemas, from which their types follow. A program in a browser can use this file.
// - A field that ends in `At` is a time in milliseconds since 1970, by the clock of the process that built the value.
// - Null means "not known": the user lacks a permission, a broker did not answer, or it takes a second poll to tell.
// - End offsets and watermarks are exclusive.
// - Sentences are plain text with a full stop. They contain users' names for topics and groups, so they must be shown as text.
import {
  COUNT,
  choice,
  either,
  FLAG,
  list,
  NUMBER,
  NUMBER_OR_NULL,
  orNull,
  struct,
  TEXT,
  TEXT_OR_NULL,
  TEXTS,
  TIME,
  type TypeOf,
  type TypeOfFields,
} from '../../../util/input/schema.ts'

export interface ClusterState {
  readonly builtAt: number
  readonly clusterId: string | null
  readonly summary: Summary
  /** The gravest first, at most 100. */
  readonly concerns: readonly Concern[]
  /** Sorted by id. Nodes that are down stay in the list while the cluster knows them. */
  readonly nodes: readonly NodeState[]
  readonly quorum: QuorumState | null
  /** Sorted by name. Only the topics that the user may describe. */
  readonly topics: readonly TopicState[]
  /** The topics that are not internal, and their partitions. */
  readonly counts: { readonly topics: number; readonly partitions: number }
  /** The gravest first, then by id. Only the groups that the user may describe. */
  readonly groups: readonly GroupState[]
  /** The oldest first. */
  readonly transactions: readonly TransactionState[]
  /** Sorted by name. */
  readonly deadLetterTopics: readonly DeadLetterTopic[]
  /** Since the poll before. `cluster watch --json` prints them. */
  readonly changes: readonly ClusterChange[]
  /** The newest first, at most 200. Only changes that happened between two polls of the cluster. */
  readonly events: readonly ClusterEvent[]
  /** Records written to the topics that are not internal. */
  readonly rates: RateSeries
  readonly parts: Readonly<Record<PartName, PartStatus>>
}

/** ok: nothing to do. warning: the cluster works, but somebody should check. critical: records cannot be written or read. */
export const SEVERITY = choice(['ok', 'warning', 'critical'])
export type Severity = TypeOf<typeof SEVERITY>

export const SUMMARY = struct({
  severity: SEVERITY,
  /** "1 of 3 brokers is down; nothing is lost; 12 partitions have 2 of 3 copies." */
  sentence: TEXT,
})
export type Summary = TypeOf<typeof SUMMARY>

/** In the words of `ottla acl`. */
export const PERMISSION = struct({
  operation: choice(['read', 'write', 'describe', 'describe-configs']),
  resourceType: choice(['cluster', 'topic', 'group', 'transactional-id']),
  /** Null for the cluster. */
  name: TEXT_OR_NULL,
})
export type Permission = TypeOf<typeof PERMISSION>

export const PROBLEM = struct({
  kind: choice(['unreachable', 'denied', 'unsupported', 'failed']),
  sentence: TEXT,
  /** The missing permission, if `kind` is 'denied' and it is known. */
  permission: orNull(PERMISSION),
})
export type Problem = TypeOf<typeof PROBLEM>

/** A part that fails keeps its last value, and is asked for again. */
export const PART = struct({
  /** The time of the last answer; null before the first. */
  updatedAt: orNull(TIME),
  /** Why the last attempt failed, wholly or in part; null if it worked. */
  problem: orNull(PROBLEM),
})
export type PartStatus = TypeOf<typeof PART>

/**
 * The parts that are asked for separately. `topics` are names, leaders and copies; `offsets` are the ends of partitions and rates;
 * `disks` are free space, sizes and the positions of copies.
 */
export const PARTS = struct({ nodes: PART, quorum: PART, topics: PART, offsets: PART, disks: PART, groups: PART, transactions: PART })
export type PartName = keyof TypeOf<typeof PARTS>

/** The thing that a concern or an event is about. A page links to it. */
export const SUBJECT = either(
  struct({ type: choice(['cluster']) }),
  struct({ type: choice(['node']), nodeId: COUNT }),
  struct({ type: choice(['topic', 'dead-letters']), topic: TEXT }),
  struct({ type: choice(['group']), groupId: TEXT }),
  struct({ type: choice(['transaction']), transactionalId: TEXT_OR_NULL, producerId: NUMBER }),
)
export type Subject = TypeOf<typeof SUBJECT>

export const REPAIR_ACTION = either(
  /** `isSkip`: the group will never read a record that is still there. */
  struct({ type: choice(['move-offset']), groupId: TEXT, topic: TEXT, partition: COUNT, offset: COUNT, isSkip: FLAG }),
  struct({ type: choice(['abort-transaction']), transactionalId: TEXT }),
  struct({ type: choice(['abort-hanging-transaction']), topic: TEXT, partition: COUNT, startOffset: COUNT }),
  struct({ type: choice(['redrive']), topic: TEXT }),
)
export type RepairAction = TypeOf<typeof REPAIR_ACTION>

export const REPAIR = struct({
  /** "Skip the record at offset 41." */
  sentence: TEXT,
  /** The arguments of `ottla`, not quoted, without `-b` and `--execute`; null if the repair is not a command. */
  command: orNull(TEXTS),
  /** The same for a button; null if the repair changes nothing in the cluster. */
  action: orNull(REPAIR_ACTION),
})
export type Repair = TypeOf<typeof REPAIR>

/** `not-committing`: an offset rests for longer than usual, and the evidence does not tell why. */
export const CAUSE_KIND = choice([
  'no-leader',
  'open-transaction',
  'before-first-record',
  'after-last-record',
  'other-program',
  'failing-record',
  'slow-poll',
  'no-member',
  'not-committing',
  'rebalancing',
])
export type CauseKind = TypeOf<typeof CAUSE_KIND>

/** Something that needs a person. */
export const CONCERN = struct({
  /** The same in every state while the concern lasts. */
  id: TEXT,
  /** Its row in the table of concerns, such as `archive-failing`. */
  name: TEXT,
  kind: choice(['node-down', 'no-quorum', 'partitions', 'disk', 'group', 'transaction', 'dead-letters', 'archive', 'node', 'settings']),
  severity: choice(['warning', 'critical']),
  /** True: the user may want it this way, and the cluster counts as healthy. */
  isAdvice: FLAG,
  /** Why a group needs attention; null if it only falls behind, and for other subjects. */
  cause: orNull(CAUSE_KIND),
  subject: SUBJECT,
  sentence: TEXT,
  repairs: list(REPAIR),
})
export type Concern = TypeOf<typeof CONCERN>

export const DISK = struct({
  path: TEXT,
  /** Size of the logs in this directory. */
  logBytes: NUMBER,
  /** Size of the file system, or the node's disk budget if that ends first. */
  totalBytes: NUMBER_OR_NULL,
  freeBytes: NUMBER_OR_NULL,
  /** At the pace of the last minutes; null if the free space does not shrink. */
  fullInSeconds: NUMBER_OR_NULL,
  /** Kafka's name of the error, if the directory cannot be used. */
  error: TEXT_OR_NULL,
})
export type DiskState = TypeOf<typeof DISK>

/** A demoted broker has kept partitions waiting. It leads none and leaves their in-sync sets, as far as they can do without it. */
export const DEMOTION = struct({
  /** `disk`, or `network`, which also covers a process that gets too little processor time. */
  reason: TEXT,
  /** The mean waits for this broker and for the others that led to the demotion. */
  waitMs: NUMBER,
  peersWaitMs: NUMBER,
  /** The number of its demotions in a row. */
  count: COUNT,
  /** By the controller's clock. */
  demotedAt: TIME,
})
export type DemotionState = TypeOf<typeof DEMOTION>

export const NODE = struct({
  nodeId: COUNT,
  /** A node that is only a controller is down when it has stopped fetching the metadata log. */
  status: choice(['up', 'down']),
  /** True if it counts as down only because it does not answer this program. The cluster still has it in service. */
  isSilent: FLAG,
  /** The time at which `status` was seen to change; null if it was so at the first poll. */
  changedAt: orNull(TIME),
  isBroker: FLAG,
  /** Null unless the broker is demoted. */
  demotion: orNull(DEMOTION),
  /** `disk`: its disk hangs. `link`: replication with another broker stalls. `metadata`: it gets none. Null: it reports none of these. */
  stall: orNull(choice(['disk', 'link', 'metadata'])),
  /** Its role in the metadata quorum. The leader is the active controller. */
  quorumRole: orNull(choice(['leader', 'voter', 'observer'])),
  /** `host:port` for clients. */
  address: TEXT_OR_NULL,
  rack: TEXT_OR_NULL,
  leaderCount: COUNT,
  replicaCount: COUNT,
  disks: list(DISK),
})
export type NodeState = TypeOf<typeof NODE>

export const QUORUM = struct({
  /** The active controller; null during an election. */
  leaderId: NUMBER_OR_NULL,
  epoch: NUMBER,
  highWatermark: NUMBER,
  members: list(struct({ nodeId: COUNT, isVoter: FLAG, logEndOffset: NUMBER_OR_NULL })),
})
export type QuorumState = TypeOf<typeof QUORUM>

/** under-replicated: a copy is not in sync. under-min-isr: writes with acks=all are refused. offline: there is no leader. */
export const HEALTH = choice(['healthy', 'under-replicated', 'under-min-isr', 'offline'])
export type Health = TypeOf<typeof HEALTH>

export const REPLICA = struct({
  nodeId: COUNT,
  isInSync: FLAG,
  /** The end of this copy, at most the high watermark. For a node that is down: the last one that was seen. */
  endOffset: NUMBER_OR_NULL,
  sizeBytes: NUMBER_OR_NULL,
})
export type ReplicaState = TypeOf<typeof REPLICA>

export const PARTITION = struct({
  partition: COUNT,
  health: HEALTH,
  /** True if its leader reports that records have waited for their commit for 5 s. `health` tells only of the metadata. */
  isStuck: FLAG,
  leaderId: NUMBER_OR_NULL,
  leaderEpoch: NUMBER,
  logStartOffset: NUMBER_OR_NULL,
  highWatermark: NUMBER_OR_NULL,
  /** Consumers with `read_committed` read up to here. */
  lastStableOffset: NUMBER_OR_NULL,
  /** The preferred leader first. */
  replicas: list(REPLICA),
})
export type PartitionState = TypeOf<typeof PARTITION>

export const TOPIC_FIELDS = {
  name: TEXT,
  /** Kafka's own topics, and `_schemas`. */
  isInternal: FLAG,
  /** That of its worst partition. */
  health: HEALTH,
  /** True if the writes of one of its partitions are stuck. */
  isStuck: FLAG,
  /** An upper limit: the first 32 KiB of each partition are counted while the topic is shown, and each other offset counts as a record. */
  recordCount: NUMBER_OR_NULL,
  recordsPerSecond: NUMBER_OR_NULL,
  /** Size of one copy of each partition. */
  sizeBytes: NUMBER_OR_NULL,
  /** The time at which its offsets were read. */
  updatedAt: orNull(TIME),
}

/** The groups that read a topic, with the number of its records that wait for each. */
export const READERS = list(struct({ groupId: TEXT, lag: NUMBER_OR_NULL }))

export interface TopicState extends TypeOfFields<typeof TOPIC_FIELDS> {
  readonly groups: TypeOf<typeof READERS>
  /** Sorted by number. */
  readonly partitions: readonly PartitionState[]
}

export const GROUP_FIELDS = {
  groupId: TEXT,
  /** `classic` and `consumer` are the two protocols of consumer groups. `other` reads no topics, as the workers of Kafka Connect. */
  kind: choice(['classic', 'consumer', 'share', 'streams', 'other']),
  /** Kafka's word: Stable, Empty, PreparingRebalance … */
  state: TEXT,
  coordinatorId: NUMBER,
  severity: SEVERITY,
  /** The cause if there is one, else how the group is doing. */
  sentence: TEXT,
  /** The number of records that wait, in all partitions. */
  lag: NUMBER_OR_NULL,
  /** The age of the oldest record that waits. */
  lagSeconds: NUMBER_OR_NULL,
  trend: orNull(choice(['growing', 'steady', 'shrinking'])),
  /** The pace at which its offsets move. */
  recordsPerSecond: NUMBER_OR_NULL,
  updatedAt: TIME,
  /** Why its members or offsets could not be read. */
  problem: orNull(PROBLEM),
}

export interface GroupState extends TypeOfFields<typeof GROUP_FIELDS> {
  /** Why partitions stand still, the gravest first. Partitions with the same cause share one entry. */
  readonly causes: readonly Cause[]
  readonly lags: TypeOf<typeof LAG_CURVE>
  readonly members: readonly MemberState[]
  /** Sorted by topic and partition. */
  readonly partitions: readonly GroupPartitionState[]
}

export const MEMBER = struct({
  memberId: TEXT,
  instanceId: TEXT_OR_NULL,
  clientId: TEXT,
  host: TEXT,
  /** The topics that it subscribes to. */
  topics: TEXTS,
})
export type MemberState = TypeOf<typeof MEMBER>

export const GROUP_PARTITION = struct({
  topic: TEXT,
  partition: COUNT,
  /** The committed offset; in a share group the first record that is not finished. Null if there is none. */
  offset: NUMBER_OR_NULL,
  endOffset: NUMBER_OR_NULL,
  lag: NUMBER_OR_NULL,
  lagSeconds: NUMBER_OR_NULL,
  /** Only in a share group can a partition have several members. */
  memberIds: TEXTS,
  /** The index of its cause in `causes` of the group; null if it moves, or nothing waits. */
  causeIndex: NUMBER_OR_NULL,
})
export type GroupPartitionState = TypeOf<typeof GROUP_PARTITION>

export const CAUSE = struct({
  kind: CAUSE_KIND,
  /** ok: healthy programs show the same. */
  severity: SEVERITY,
  /** Names the group and the cause. */
  sentence: TEXT,
  /** The observations that the sentence rests on, a sentence each. */
  evidence: TEXTS,
  /** The likeliest first. */
  repairs: list(REPAIR),
})
export type Cause = TypeOf<typeof CAUSE>

export const HELD_PARTITION = struct({
  topic: TEXT,
  partition: COUNT,
  /** The offset of the transaction's first record. */
  startOffset: NUMBER_OR_NULL,
  /** The offsets from there to the end. Consumers with `read_committed` cannot read them yet. */
  heldRecords: NUMBER_OR_NULL,
})
export type HeldPartition = TypeOf<typeof HELD_PARTITION>

/** A transaction that is open. */
export const TRANSACTION = struct({
  /** Null if no coordinator knows it, or the user may not describe it. */
  transactionalId: TEXT_OR_NULL,
  producerId: NUMBER,
  /** Kafka's word, such as Ongoing. `Hanging`: no coordinator is going to end it. `Unknown`: the coordinators could not be asked. */
  state: TEXT,
  startedAt: orNull(TIME),
  /** The time of its last record. */
  writtenAt: orNull(TIME),
  timeoutMs: NUMBER_OR_NULL,
  partitions: list(HELD_PARTITION),
  /** The groups whose offset stands where this transaction holds readers back. */
  heldGroupIds: TEXTS,
  repairs: list(REPAIR),
})
export type TransactionState = TypeOf<typeof TRANSACTION>

export const DEAD_LETTER_TOPIC = struct({
  topic: TEXT,
  /** Records that `ottla redrive` has not sent back. */
  waiting: NUMBER_OR_NULL,
  /** The timestamp of its newest record, or the time at which it was seen to grow, if that is later. */
  lastRecordAt: orNull(TIME),
})
export type DeadLetterTopic = TypeOf<typeof DEAD_LETTER_TOPIC>

export const EVENT = struct({
  /** Grows by one with each event. */
  id: COUNT,
  happenedAt: TIME,
  /** An event that repeats an earlier one replaces it, and counts both. */
  count: COUNT,
  firstAt: TIME,
  kind: choice(['cluster', 'node', 'controller', 'leaders', 'copies', 'topic', 'group', 'dead-letters']),
  severity: SEVERITY,
  subject: SUBJECT,
  /** "Node 3 is down; node 1 leads its 4 partitions." */
  sentence: TEXT,
})
export type ClusterEvent = TypeOf<typeof EVENT>

/** Records per second for at most 15 minutes, in at most 900 steps. */
export const RATES = struct({
  /** The time of the first step. */
  startAt: TIME,
  stepMs: NUMBER,
  /** Null: nobody counted. */
  recordsPerSecond: list(NUMBER_OR_NULL),
})
export type RateSeries = TypeOf<typeof RATES>

/** The lag of a group in the last ten minutes, the oldest first. It has gaps where nobody had the console open. */
export const LAG_CURVE = list(struct({ at: TIME, value: NUMBER }))

/** A node id of -1 stands for none. */
export type ClusterChange =
  | { readonly event: 'brokerUp' | 'brokerDown' | 'brokerSilent' | 'brokerGone' | 'controllerUp' | 'controllerDown'; readonly node: number }
  | { readonly event: 'brokerDemoted'; readonly node: number; readonly reason: string }
  | { readonly event: 'demotionEnded'; readonly node: number }
  | { readonly event: 'quorumLeader'; readonly from: number; readonly to: number; readonly epoch: number }
  | { readonly event: 'leader'; readonly from: number; readonly to: number; readonly partitions: readonly string[] }
  | { readonly event: 'outOfSync' | 'inSync'; readonly node: number; readonly partitions: readonly string[] }
  | { readonly event: 'topicCreated' | 'topicDeleted'; readonly topic: string }

/**
 * The topics and groups that a screen shows. They are asked for at least once a second, all others within 30 seconds.
 * After a pause, a cluster with more than 500 topics or groups takes up to ten polls until all rows are fresh.
 */
export interface Focus {
  readonly topics: readonly string[]
  readonly groups: readonly string[]
}

/** Builds the state of a live cluster. It asks the cluster only while it has a viewer. */
export interface ClusterWatcher {
  /** Calls `onState` with each new state, and at once if there is a fresh one. At most 200 topics and 200 groups of the focus count. */
  view(focus: Focus, onState: (state: ClusterState) => void): Viewer
  /** One state in which the focus is at most 1 s old. It does not fail with the cluster: `parts` says what could not be had. */
  state(focus?: Focus): Promise<ClusterState>
  close(): Promise<void>
}

export interface Viewer {
  setFocus(focus: Focus): void
  close(): void
}
