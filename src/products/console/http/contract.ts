// The JSON interface of the console: one table with the path, the request, the answer and the permissions of each route. Types, checks of
// requests, the OpenAPI document and the grey buttons follow from it. A program in a browser can use its types.
// - To add a route, add a row, and export a function with the row's name from a file that routes/routes.ts lists.
// - Routes have the names of the command line: `ottla topic list` is `GET /api/topic/list`. Names of topics and groups are never in a path.
// - GET takes its request as the query, and a list as a repeated parameter. POST takes it as a body of the type application/json.
// - A route that fails answers with a `Failure`, and with the status that `FailureKind` names.
// - Every GET outside /api is answered with a file of the browser program, without a login.
import {
  choice,
  either,
  flag,
  list,
  mapOf,
  optional,
  orNull,
  type Schema,
  struct,
  type TypeOf,
  type TypeOfFields,
  text,
  whole,
} from '../../../util/input/schema.ts'
import { DEAD_LETTER_TOPIC, TRANSACTION } from '../../operations/state/cluster-state.ts'
import * as answers from './answers.ts'
import { change, read, session, stream } from './routes/row.ts'

export type * from '../../operations/failure-kinds.ts'
export type * from './answers.ts'

type Table = typeof CONTRACT
export type RouteName = keyof Table
export type RequestOf<Name extends RouteName> = TypeOfFields<Table[Name]['request']>
export type AnswerOf<Name extends RouteName> = TypeOf<Table[Name]['answer']>

/** Requests and answers by path. */
type Calls<Kind> = {
  readonly [Name in RouteName as Table[Name] extends Kind ? Table[Name]['path'] : never]: {
    request: RequestOf<Name>
    answer: AnswerOf<Name>
  }
}
/** They change nothing. Those that draw on the state of the cluster answer from memory, and may be asked every second. */
export type Reads = Calls<{ method: 'GET'; kind: 'read' | 'session' }>
/** The answer goes on until it is whole, or the client ends it. */
export type Streams = Calls<{ kind: 'stream' }>
/** Without `execute` they only say what they would do. */
export type Changes = {
  readonly [Name in RouteName as Table[Name]['kind'] extends 'change' ? Table[Name]['path'] : never]: RequestOf<Name>
}

export type PageRequest = TypeOfFields<typeof PAGE>
export type Decoding = TypeOfFields<typeof DECODING>
export type Selection = TypeOfFields<typeof SELECTION>
export type Format = TypeOf<typeof FORMAT>
export type Bytes = TypeOf<typeof BYTES>

const MOST_INT32 = 2 ** 31 - 1
const name = (description: string) => text(description, { minLength: 1, maxLength: 10_000 })
const topic = text('Name of a topic', { minLength: 1, maxLength: 249 })
const group = name('Id of a group')
const transactionalId = name('A transactional id')
const subject = name('Name of a subject of the schema registry')
const partition = whole('Number of a partition', 0, MOST_INT32)
const partitions = optional(list(partition, 'Default: all', { minItems: 1, maxItems: 10_000 }))
const offset = whole('Offset of a record')
const node = whole('Id of a node', 0, MOST_INT32)
const setting = text('A value as on the command line: 7d, 10GB', { maxLength: 10_000 })

const PAGE = {
  search: optional(text('Only rows whose name contains this text', { maxLength: 1000 })),
  offset: optional(whole('Number of rows to leave out')),
  limit: optional(whole('Number of rows. Default: 100', 1, 1000)),
}
/** `auto` takes a schema if the bytes name one, else JSON, text or hex. `number` reads 1, 2, 4 or 8 bytes as Java's serializers write. */
const FORMAT = optional(choice(['auto', 'text', 'hex', 'number', 'double'], 'Default: auto'))
const DECODING = {
  topic,
  keyFormat: FORMAT,
  valueFormat: FORMAT,
  hide: optional(list(name('A field, or several with commas'), 'Fields to hide: value.card.number, key, header.token', { maxItems: 50 })),
}
const SELECTION = {
  ...DECODING,
  partition: partitions,
  /**
   * Plain text is searched in the key, the value and the headers. Conditions compare a field by `=`, `!=`, `<`, `<=`, `>`, `>=` or
   * `contains`, and are joined by `and`, `or`, `not` and brackets: `value.total > 100 and header.source = "web"`.
   * Fields: `key`, `value`, `key.a.b`, `value.items[0].sku`, `header.NAME`, `partition`, `offset`, `timestamp`.
   */
  filter: optional(text('A text to search for, or conditions: value.total > 100 and header.source = "web"', { maxLength: 2000 })),
}
const writtenOffset = (description: string) =>
  text(`beginning, end, an offset, a duration ago (15m), or a time. ${description}`, { maxLength: 100 })
/** Text is sent as UTF-8. */
const BYTES = orNull(either(text(), struct({ base64: text() })))
const HEADERS = optional(list(struct({ name: text(), value: BYTES })))
const SCHEMA = {
  subject,
  type: answers.SCHEMA_TYPE,
  schema: text('The text of the schema', { minLength: 1 }),
  references: optional(
    list(struct({ name: name('The name by which the schema refers to the other schema'), subject, version: whole(undefined, 1) })),
  ),
}
const ON_NODE = { request: { node }, needs: [['ALTER', 'cluster']] } as const

const drawnPage = <Row>(row: Schema<Row>) => struct({ ...answers.DRAWN, ...answers.rowsOf(row) })

export const CONTRACT = {
  session: session('GET', '/api/session', {
    summary: 'Who is logged in, and whether a login is needed',
    request: {},
    answer: struct(answers.SESSION_FIELDS),
  }),
  // Browsers send cookies to all ports of a host, so later requests must have the token too: as X-Ottla-Token, or the parameter `token`.
  logIn: session('POST', '/api/login', {
    summary: 'Begin the session of a browser. Scripts send Authorization: Basic instead',
    request: { user: text(undefined, { minLength: 1, maxLength: 1000 }), password: text(undefined, { minLength: 1, maxLength: 10_000 }) },
    answer: struct({ ...answers.SESSION_FIELDS, token: text('For the header X-Ottla-Token') }),
  }),
  logOut: session('POST', '/api/logout', { summary: 'End the session', request: {}, answer: struct(answers.SESSION_FIELDS) }),
  listPermissions: read('GET', '/api/permissions', {
    summary: 'The routes that the user may not call, with the reasons',
    request: {
      topic: optional(topic),
      group: optional(group),
      transactionalId: optional(transactionalId),
      route: optional(
        name(
          "Check only this route. The permissions for creating topics, for schemas and for a redrive's group are checked only if a route is given",
        ),
      ),
    },
    answer: answers.PERMISSIONS,
  }),
  search: read('GET', '/api/search', {
    summary: 'Find topics, groups, users and schemas',
    request: { text: text(undefined, { maxLength: 1000 }) },
    answer: answers.HITS,
  }),
  watchReads: stream('/api/events', {
    summary: 'Get the responses of other routes whenever they change',
    request: { watch: list(text(), 'Addresses of GET routes with their queries', { minItems: 1, maxItems: 8 }) },
    answerType: 'text/event-stream',
    answer: 'The events `answer` with { index, answer }, and `failure` with { index, failure }',
    budget: 'watches',
  }),

  clusterStatus: read('GET', '/api/cluster/status', {
    summary: 'One sentence on the cluster, what needs attention, the nodes, events and rates',
    request: { brief: optional(flag('Without events and rates')) },
    answer: answers.CLUSTER_STATUS,
  }),
  startNode: change('/api/node/start', { ...ON_NODE, summary: 'Start a node of the cluster on this machine' }),
  stopNode: change('/api/node/stop', { ...ON_NODE, summary: 'Stop a node of the cluster on this machine' }),
  killNode: change('/api/node/kill', { ...ON_NODE, summary: 'Kill a node of the cluster on this machine, with SIGKILL' }),
  pauseNode: change('/api/node/pause', { ...ON_NODE, summary: 'Pause a node of the cluster on this machine' }),
  resumeNode: change('/api/node/resume', { ...ON_NODE, summary: 'Resume a paused node' }),
  drainNode: change('/api/node/drain', { ...ON_NODE, summary: 'Begin to move all replicas off a broker' }),

  listTopics: read('GET', '/api/topic/list', {
    summary: 'List topics',
    request: {
      ...PAGE,
      internal: optional(flag('Also internal topics')),
      sort: optional(choice(['name', 'rate', 'size', 'records', 'lag', 'health'])),
    },
    answer: answers.TOPIC_LIST,
  }),
  describeTopic: read('GET', '/api/topic/describe', {
    summary: 'A topic with its partitions, their replicas, and its groups',
    request: { topic, ...PAGE },
    answer: answers.TOPIC_DETAILS,
    needs: [['DESCRIBE', 'topic']],
  }),
  createTopic: change('/api/topic/create', {
    summary: 'Create a topic',
    request: {
      topic,
      partitions: optional(whole(undefined, 1, MOST_INT32)),
      replicationFactor: optional(whole(undefined, 1, 32_767)),
      settings: optional(mapOf(setting)),
    },
    needs: [
      ['CREATE', 'topic'],
      ['CREATE', 'any topic'],
    ],
  }),
  addPartitions: change('/api/topic/alter', {
    summary: 'Add partitions',
    request: { topic, partitions: whole('The new total', 1, MOST_INT32) },
    needs: [['ALTER', 'topic']],
  }),
  emptyTopic: change('/api/topic/delete-records', {
    summary: 'Delete all records',
    request: { topic, partitions },
    needs: [['DELETE', 'topic']],
  }),
  deleteTopic: change('/api/topic/delete', { summary: 'Delete a topic', request: { topic }, needs: [['DELETE', 'topic']] }),
  describeSettings: read('GET', '/api/config/describe', {
    summary: 'The settings of a topic, in words and with their defaults',
    request: { topic },
    answer: answers.SETTINGS,
    needs: [['DESCRIBE_CONFIGS', 'topic']],
  }),
  setSettings: change('/api/config/set', {
    summary: 'Change settings of a topic',
    request: { topic, settings: mapOf(orNull(setting), 'Null restores the default') },
    needs: [['ALTER_CONFIGS', 'topic']],
  }),
  electLeaders: change('/api/partition/elect', {
    summary: 'Make the first replica of each partition its leader again',
    request: { topic, partition: optional(partition) },
    needs: [['ALTER', 'cluster']],
  }),
  moveCopies: change('/api/partition/reassign', {
    summary: 'Move the replicas and the leader of a partition',
    request: { topic, partition, replicas: list(node, 'The leader first', { minItems: 1, maxItems: 100 }) },
    needs: [['ALTER', 'cluster']],
  }),

  // Records of aborted and open transactions are left out.
  listRecords: read('GET', '/api/record/list', {
    summary: 'List or search records. While `next` is not null, there may be more',
    request: {
      ...SELECTION,
      from: optional(writtenOffset('Default: end, which lists backwards')),
      cursor: optional(text('`next` of the last response')),
      limit: optional(whole('Default: 100', 1, 500)),
    },
    answer: answers.RECORD_LIST,
    needs: [['READ', 'topic']],
    budget: 'searches',
  }),
  describeRecord: read('GET', '/api/record/describe', {
    summary: 'One whole record, and which groups have read it',
    request: { ...DECODING, partition, offset },
    answer: answers.RECORD_DETAILS,
    needs: [['READ', 'topic']],
    budget: 'searches',
  }),
  followRecords: stream('/api/record/follow', {
    summary: 'Get new records as they arrive',
    request: { ...SELECTION, cursor: optional(text('`follow` of a list, or `cursor` of the last event. Default: the end')) },
    answerType: 'text/event-stream',
    answer: 'The event `records` with { records, scanned, omitted, cursor }. The event `failure` ends the stream',
    needs: [['READ', 'topic']],
    budget: 'follows',
  }),
  exportRecords: stream('/api/record/export', {
    summary: 'Download records as a file',
    request: { ...SELECTION, from: optional(writtenOffset('Default: beginning')), limit: optional(whole('Default: all', 1)) },
    answerType: 'application/x-ndjson',
    answer:
      'A line for each record, with topic, partition, offset, timestamp, key, value and headers. `original` has the bytes of a decoded key or value',
    needs: [['READ', 'topic']],
    budget: 'follows',
  }),
  produce: change('/api/produce', {
    summary: 'Write a record. The value null makes a tombstone',
    request: {
      topic,
      partition: optional(partition),
      key: optional(BYTES),
      value: BYTES,
      headers: HEADERS,
      withSchema: optional(flag('Texts are JSON, and are written with the newest schemas of TOPIC-key and TOPIC-value, if these exist')),
    },
    needs: [['WRITE', 'topic']],
  }),
  // Text in place of a part that has a schema is read as JSON, and written with that schema. Fields that were not edited keep their bytes.
  resend: change('/api/record/resend', {
    summary: 'Write a record again. Parts that are left out keep their bytes',
    request: { topic, partition, offset, toTopic: optional(topic), key: optional(BYTES), value: optional(BYTES), headers: HEADERS },
    needs: [
      ['READ', 'topic'],
      ['WRITE', 'target'],
    ],
    budget: 'searches',
  }),

  listGroups: read('GET', '/api/group/list', {
    summary: 'List groups, those with the worst problems first',
    request: { ...PAGE, topic: optional(topic) },
    answer: drawnPage(answers.GROUP_ROW),
  }),
  describeGroup: read('GET', '/api/group/describe', {
    summary: 'A group with its members and partitions, and why they are stalled',
    request: { group, ...PAGE },
    answer: answers.GROUP_DETAILS,
    needs: [['DESCRIBE', 'group']],
  }),
  resetOffsets: change('/api/group/reset-offsets', {
    summary: 'Move the offsets of a group that has no members',
    request: { group, topic: optional(topic), partitions, to: writtenOffset('+10 and -10 count from where the group is') },
    needs: [
      ['READ', 'group'],
      ['READ', 'topic'],
    ],
  }),
  // With `offset`, the change is refused if the group stands elsewhere by now.
  skipRecord: change('/api/group/skip', {
    summary: 'Move a group that has no members past its next record',
    request: { group, topic, partition, offset: optional(offset) },
    needs: [
      ['READ', 'group'],
      ['READ', 'topic'],
    ],
    budget: 'searches',
  }),
  deleteGroup: change('/api/group/delete', { summary: 'Delete a group', request: { group }, needs: [['DELETE', 'group']] }),

  listDeadLetterTopics: read('GET', '/api/redrive/list', {
    summary: 'List dead letter topics',
    request: PAGE,
    answer: drawnPage(DEAD_LETTER_TOPIC),
  }),
  describeDeadLetters: read('GET', '/api/redrive/describe', {
    summary: 'The dead letters that wait in a topic, by error and origin',
    request: { topic },
    answer: answers.DEAD_LETTERS,
    needs: [
      ['READ', 'topic'],
      ['DESCRIBE', 'group of redrive'],
    ],
    budget: 'searches',
  }),
  sendBack: change('/api/redrive', {
    summary:
      'Send dead letters back. If that takes more than 2 s, the call returns and the redrive continues in the background; /api/redrive/describe shows its progress',
    request: {
      topic,
      error: optional(name('Only dead letters with this error')),
      origin: optional(topic),
      records: optional(list(struct({ partition, offset }), 'Only these', { minItems: 1, maxItems: 1000 })),
      max: optional(whole('At most so many', 1)),
      overwrite: optional(flag('Also send records that replace a newer value, or bring back a deleted key, in a compacted topic')),
      rate: optional(whole('Records per second', 1)),
    },
    needs: [
      ['READ', 'topic'],
      ['READ', 'group of redrive'],
      ['WRITE', 'id of redrive'],
    ],
    budget: 'searches',
  }),

  listTransactions: read('GET', '/api/transaction/list', {
    summary: 'List open transactions',
    request: PAGE,
    answer: drawnPage(TRANSACTION),
  }),
  abortTransaction: change('/api/transaction/abort', {
    summary: 'Abort the transaction of a transactional id, or one that hangs in a partition',
    request: {
      transactionalId: optional(transactionalId),
      topic: optional(topic),
      partition: optional(partition),
      startOffset: optional(offset),
    },
    needs: [
      ['WRITE', 'transactional id'],
      ['READ', 'topic'],
      ['ALTER', 'cluster of topic'],
    ],
  }),

  listSubjects: read('GET', '/api/schema/list', {
    summary: 'List subjects',
    request: PAGE,
    answer: answers.pageOf(struct(answers.SUBJECT_ROW)),
    needs: [['READ', 'schemas']],
  }),
  describeSubject: read('GET', '/api/schema/describe', {
    summary: 'The versions of a subject',
    request: { subject },
    answer: answers.SUBJECT_DETAILS,
    needs: [['READ', 'schemas']],
  }),
  checkSchema: read('POST', '/api/schema/check', {
    summary: 'Whether a subject would accept a schema',
    request: SCHEMA,
    answer: answers.COMPATIBILITY,
    needs: [['READ', 'schemas']],
  }),
  addSchema: change('/api/schema/add', { summary: 'Add a version to a subject', request: SCHEMA, needs: [['WRITE', 'schemas']] }),

  listUsers: read('GET', '/api/user/list', {
    summary: 'List users',
    request: PAGE,
    answer: answers.pageOf(answers.USER_ROW),
    needs: [['DESCRIBE', 'cluster']],
  }),
  listQuotas: read('GET', '/api/quota/list', {
    summary: 'List quotas',
    request: PAGE,
    answer: answers.pageOf(answers.QUOTA_ROW),
    needs: [['DESCRIBE_CONFIGS', 'cluster']],
  }),
  listAcls: read('GET', '/api/acl/list', {
    summary: 'List ACLs',
    request: PAGE,
    answer: answers.pageOf(answers.ACL_ROW),
    needs: [['DESCRIBE', 'cluster']],
  }),
  checkAccess: read('GET', '/api/acl/check', {
    summary: 'Whether a user may do something, and the rule that decides',
    request: {
      user: name('Name of a user'),
      operation: choice([
        'all',
        'read',
        'write',
        'create',
        'delete',
        'alter',
        'describe',
        'cluster-action',
        'describe-configs',
        'alter-configs',
        'idempotent-write',
      ]),
      resourceType: choice(['topic', 'group', 'transactional-id', 'cluster']),
      name: optional(text('Name of the resource', { maxLength: 10_000 })),
      host: optional(name('Address of the client. Default: 127.0.0.1')),
    },
    answer: answers.ACCESS,
    needs: [['DESCRIBE', 'cluster']],
  }),
  addAcl: change('/api/acl/add', { summary: 'Allow or forbid something', request: { acl: answers.ACL }, needs: [['ALTER', 'cluster']] }),
  removeAcl: change('/api/acl/remove', { summary: 'Remove an ACL', request: { acl: answers.ACL }, needs: [['ALTER', 'cluster']] }),
}
