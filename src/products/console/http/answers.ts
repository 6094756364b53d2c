// The answers of the console's routes (contract.ts) that have a name. Most are a part of the state of the cluster, cut to a screen.
import {
  COUNT,
  choice,
  FLAG,
  flag,
  list,
  mapOf,
  NUMBER,
  NUMBER_OR_NULL,
  object,
  optional,
  orNull,
  type Schema,
  struct,
  TEXT,
  TEXT_OR_NULL,
  TEXTS,
  TIME,
  type TypeOf,
  type TypeOfFields,
  text,
  whole,
} from '../../../util/input/schema.ts'
import type { Failure } from '../../operations/failure-kinds.ts'
import * as state from '../../operations/state/cluster-state.ts'

/** An answer that is drawn from the state of the cluster. It is given with its last values while the cluster is away. */
export const DRAWN = {
  /** Milliseconds since 1970, by the clock of the server. */
  builtAt: TIME,
  parts: state.PARTS,
}

export type Drawn = TypeOfFields<typeof DRAWN>

export interface Page<Row> {
  readonly rows: readonly Row[]
  readonly total: number
}
export const rowsOf = <Row>(row: Schema<Row>): { rows: Schema<readonly Row[]>; total: Schema<number> } => ({
  rows: list(row),
  total: whole('Number of rows on all pages'),
})
export const pageOf = <Row>(row: Schema<Row>): Schema<Page<Row>> => object<Page<Row>>(rowsOf(row))

export const SESSION_FIELDS = {
  /** True: every other route answers 401 until `/api/login` has succeeded. */
  needsLogin: FLAG,
  /** The user who has logged in here; null if the console asks for no login. */
  user: TEXT_OR_NULL,
  isReadOnly: FLAG,
  version: TEXT,
  bootstrapServers: TEXT,
  /** The arguments with which `ottla` reaches the cluster, such as `-b` and `--tls-ca`. Empty until the user has logged in. */
  connectionArguments: TEXTS,
  /** The node that serves this console; null if it is a process of its own. */
  servedBy: NUMBER_OR_NULL,
}

export type Session = TypeOfFields<typeof SESSION_FIELDS>

export const PERMISSIONS = struct({
  /**
   * For each route that the user may not call, a sentence that says why: "User bob lacks the permission write on topic orders."
   * Routes about a topic or a group are judged only if the request names one. With `--read-only` all changes are here.
   */
  denied: mapOf(TEXT, 'The reason for each path'),
})
export type Permissions = TypeOf<typeof PERMISSIONS>

/** The answer to every change. A change that the cluster would refuse fails without `execute` too, as far as that can be known. */
export const CHANGE = struct({
  /** "Group billing reads 3,204 records again." */
  text: TEXT,
  /** One line for each partition or setting, at most 100. */
  details: TEXTS,
  /** Consequences that cannot be undone, or that are easily missed. */
  warnings: TEXTS,
  /** Does the same in a POSIX shell. It has no password: that comes from OTTLA_USER. */
  command: text('The equivalent command for a POSIX shell'),
  isExecuted: FLAG,
})
export type ChangeAnswer = TypeOf<typeof CHANGE>

export const HITS = struct({
  /** At most 10 of each kind: exact matches first, then names that begin with the text. Kinds that the user may not list are left out. */
  hits: list(struct({ kind: choice(['topic', 'group', 'user', 'schema']), name: TEXT })),
})
export type SearchResult = TypeOf<typeof HITS>

export const CLUSTER_STATUS = struct({
  ...DRAWN,
  clusterId: TEXT_OR_NULL,
  summary: state.SUMMARY,
  concerns: list(state.CONCERN),
  nodes: list(state.NODE),
  /** The nodes that can be started and stopped here, with the state of their process: running, stopped, killed, paused … */
  localNodes: list(struct({ nodeId: COUNT, state: TEXT })),
  quorum: orNull(state.QUORUM),
  /** The newest 50. */
  events: list(state.EVENT),
  rates: state.RATES,
  /** `topics` and `partitions` leave out the internal ones. */
  counts: struct({ topics: COUNT, partitions: COUNT, groups: COUNT, transactions: COUNT, deadLetters: COUNT }),
})
export type ClusterStatus = TypeOf<typeof CLUSTER_STATUS>

export const TOPIC_ROW = struct({
  ...state.TOPIC_FIELDS,
  partitionCount: COUNT,
  replicationFactor: COUNT,
  groupCount: COUNT,
  /** Number of groups for which records wait. */
  groupsBehind: COUNT,
  /** The greatest lag of a group. */
  lag: NUMBER_OR_NULL,
})
export type TopicRow = TypeOf<typeof TOPIC_ROW>

export const TOPIC_LIST = struct({
  ...DRAWN,
  ...rowsOf(TOPIC_ROW),
  /** Number of internal topics that fit the search, whether they are rows or not. */
  internalCount: COUNT,
})
export type TopicList = TypeOf<typeof TOPIC_LIST>

export const TOPIC_DETAILS = struct({
  ...DRAWN,
  topic: TOPIC_ROW,
  /** The 100 that are furthest behind. */
  groups: state.READERS,
  /** Why groups stand still in this topic, at most 10. Only the causes that need somebody. */
  causes: list(struct({ groupId: TEXT, cause: state.CAUSE })),
  /** The open transactions that keep records of this topic from consumers with `read_committed`, at most 10. */
  transactions: list(state.TRANSACTION),
  partitions: pageOf(state.PARTITION),
  /** The ids of all brokers, to which copies can be moved. */
  brokers: list(COUNT),
  demotedBrokers: list(COUNT),
})
export type TopicDetails = TypeOf<typeof TOPIC_DETAILS>

export const SETTING = struct({
  name: TEXT,
  /** Null: it is a secret. */
  value: TEXT_OR_NULL,
  /** The value for a person: "7 days", "1 GiB", "no limit". */
  words: TEXT,
  /** The value that applies when the topic has none of its own; null if the broker does not tell. */
  defaultValue: TEXT_OR_NULL,
  defaultWords: TEXT_OR_NULL,
  /** The topic has a value of its own. */
  isChanged: FLAG,
  isReadOnly: FLAG,
})
export type Setting = TypeOf<typeof SETTING>

export const SETTINGS = struct({
  /** Changed ones first, then by name. */
  settings: list(SETTING),
})
export type Settings = TypeOf<typeof SETTINGS>

export const GROUP_ROW = struct({
  ...state.GROUP_FIELDS,
  memberCount: COUNT,
  topicCount: COUNT,
  /** The first 5. */
  topics: TEXTS,
})
export type GroupRow = TypeOf<typeof GROUP_ROW>

export const GROUP_DETAILS = struct({
  ...DRAWN,
  group: GROUP_ROW,
  causes: list(state.CAUSE),
  lags: state.LAG_CURVE,
  members: list(state.MEMBER),
  /** Those that stand still first. `search` is about the topic. */
  partitions: pageOf(state.GROUP_PARTITION),
})
export type GroupDetails = TypeOf<typeof GROUP_DETAILS>

export const DEAD_LETTER_KIND = struct({
  error: TEXT,
  /** The topic from which the records came. */
  origin: TEXT_OR_NULL,
  group: TEXT_OR_NULL,
  count: COUNT,
  /** That of the example. */
  message: TEXT_OR_NULL,
  firstAt: TIME,
  lastAt: TIME,
  example: struct({ partition: COUNT, offset: COUNT }),
})
export type DeadLetterKind = TypeOf<typeof DEAD_LETTER_KIND>

export const REDRIVE_RUN = struct({ state: choice(['running', 'done', 'failed']), sent: COUNT, selected: COUNT, error: TEXT_OR_NULL })
export type RedriveRun = TypeOf<typeof REDRIVE_RUN>

/** The records of a dead letter topic that were not sent back. It takes a read of the topic, so ask every 5 seconds at most. */
export const DEAD_LETTERS = struct({
  waiting: COUNT,
  /** The records after the first waiting one that were sent back. */
  alreadySent: COUNT,
  /** The number of offsets before it: records that were sent back or passed over, and markers of transactions. */
  passed: COUNT,
  /** By error and origin, the most frequent first. */
  kinds: list(DEAD_LETTER_KIND),
  unsendable: list(struct({ reason: TEXT, count: COUNT })),
  /** The last `/api/redrive` of this user for the topic, which goes on after its answer; null if there was none. */
  run: orNull(REDRIVE_RUN),
})
export type DeadLetters = TypeOf<typeof DEAD_LETTERS>

export const SCHEMA_TYPE = choice(['AVRO', 'JSON', 'PROTOBUF'])
export type SchemaType = TypeOf<typeof SCHEMA_TYPE>

export const SUBJECT_ROW = {
  subject: TEXT,
  type: SCHEMA_TYPE,
  latestVersion: COUNT,
  /** The topics whose keys or values have this subject by its name: `orders-value`. */
  topics: TEXTS,
}

export type SubjectRow = TypeOfFields<typeof SUBJECT_ROW>

export const SUBJECT_DETAILS = struct({
  ...SUBJECT_ROW,
  /** BACKWARD, FULL_TRANSITIVE, NONE … */
  compatibility: TEXT,
  /** The newest 50, the oldest first. `schema` has one line for each field, so that versions can be compared line by line. */
  versions: list(struct({ version: COUNT, id: COUNT, schema: TEXT })),
})
export type SubjectDetails = TypeOf<typeof SUBJECT_DETAILS>

export const COMPATIBILITY = struct({ isCompatible: FLAG, reasons: TEXTS })
export type Compatibility = TypeOf<typeof COMPATIBILITY>

export const USER_ROW = struct({
  name: TEXT,
  /** Empty for a user who is known only from ACLs or from the settings of the brokers. */
  mechanisms: TEXTS,
  aclCount: COUNT,
})
export type UserRow = TypeOf<typeof USER_ROW>

/** Requests have it too. */
export const ACL = struct({
  user: text('* stands for everybody', { minLength: 1, maxLength: 10_000 }),
  permission: choice(['allow', 'deny']),
  operation: text('read, write, describe, alter-configs, all …'),
  resourceType: text('topic, group, transactional-id or cluster'),
  name: text('Name of the resource, or * for all. Ignored if the resource is the cluster', { maxLength: 10_000 }),
  isPrefix: optional(flag('Treat `name` as a prefix')),
  host: optional(text('Address of the client. Default: *', { minLength: 1, maxLength: 250 })),
})
export type Acl = TypeOf<typeof ACL>

export const ACL_ROW = struct({
  acl: ACL,
  /** "User bob may read topic orders." */
  sentence: TEXT,
})
export type AclRow = TypeOf<typeof ACL_ROW>

export const ACCESS = struct({
  isAllowed: FLAG,
  /** The answer with its reason. */
  sentence: TEXT,
  /** The ACL that decides; null if none does, as for a super user. */
  rule: orNull(ACL_ROW),
})
export type AccessAnswer = TypeOf<typeof ACCESS>

export const QUOTA_ROW = struct({
  /** "user alice, client id billing" */
  target: TEXT,
  /** `words`: "writes 1 MiB a second". */
  quotas: list(struct({ name: TEXT, value: NUMBER, words: TEXT })),
})
export type QuotaRow = TypeOf<typeof QUOTA_ROW>

export const SHOWN_BYTES = struct({
  /** With json, avro, protobuf and json-schema, `text` is JSON text, in which large numbers keep their digits. Null has the text ''. */
  format: choice(['null', 'text', 'json', 'avro', 'protobuf', 'json-schema', 'number', 'hex']),
  text: text('JSON text with the formats json, avro, protobuf and json-schema'),
  sizeBytes: COUNT,
  /** `text` is only the beginning: 1,000 characters in a list, 1,000,000 in `/api/record/describe`. */
  isCut: flag('Whether the text is truncated'),
  /** `name` is that of the record, the message or the title. */
  schema: optional(struct({ id: COUNT, name: TEXT, subject: TEXT_OR_NULL, version: NUMBER_OR_NULL })),
  problem: optional(text('Why the bytes could not be read with their schema')),
})
export type ShownBytes = TypeOf<typeof SHOWN_BYTES>

export const SHOWN_RECORD = struct({
  partition: COUNT,
  offset: COUNT,
  timestamp: TIME,
  /** Key, value and headers, not compressed. */
  sizeBytes: COUNT,
  key: SHOWN_BYTES,
  value: SHOWN_BYTES,
  headers: list(struct({ name: TEXT, value: SHOWN_BYTES })),
  /** Only for a dead letter. */
  failure: optional(struct({ error: TEXT, message: TEXT_OR_NULL, origin: TEXT_OR_NULL })),
})
export type ShownRecord = TypeOf<typeof SHOWN_RECORD>

/** A call searches for about a second. If it has fewer than `limit` records and `next` is not null, call again with `next`. */
export const RECORD_LIST = struct({
  /** In the order of the listing: the newest first with `end`, else the oldest first. */
  records: list(SHOWN_RECORD),
  scanned: whole('Number of records that this call has looked at'),
  remaining: whole('Number of offsets that are still to be looked at'),
  next: orNull(text('The cursor for the rest')),
  /** The cursor for `/api/record/follow`: the ends of the partitions at the first call. */
  follow: text('The cursor for /api/record/follow'),
  problem: optional(text('Names the partitions that are left out')),
})
export type RecordList = TypeOf<typeof RECORD_LIST>

export const RECORD_DETAILS = struct({
  topic: TEXT,
  record: SHOWN_RECORD,
  /** The groups that read this partition, at most 100. `hasRead`: its committed offset is past the record. */
  groups: list(struct({ groupId: TEXT, offset: NUMBER_OR_NULL, hasRead: FLAG })),
})
export type RecordDetails = TypeOf<typeof RECORD_DETAILS>

/** The data of each server-sent event, by the name of the event. */
export interface WatchEvents {
  /** `index` is the place in `watch`. */
  readonly answer: { readonly index: number; readonly answer: unknown }
  /** The address is asked again by itself. */
  readonly failure: { readonly index: number; readonly failure: Failure }
}

export interface FollowEvents {
  /** At most four times a second, and each second without records. The id of the event is its cursor. */
  readonly records: {
    /** The oldest first, at most 100. */
    readonly records: readonly ShownRecord[]
    /** Number of records that were looked at since the last event. */
    readonly scanned: number
    /** Number of records that fit, but were left out for newer ones. */
    readonly omitted: number
    readonly cursor: string
  }
  /** A `Failure`. The stream ends after it. */
  readonly failure: { readonly error: string; readonly kind: string }
}
