// The messages by which one of our nodes asks the controller on another one. They are written in the notation of Kafka's messages
// (src/protocol/schema.ts), whose compiled codecs check every length and type, so a damaged message from a peer is an error.
// An operation that is a Kafka API travels with the fields of all versions of that API: the broker that received it knows the client's
// version.
import { CreateTopics } from '../../protocol/api/19-create-topics.ts'
import {
  type Api,
  arr,
  bool,
  FIRST_OWN_TAG,
  Field,
  type Fields,
  f64,
  i16,
  i32,
  i64,
  type Schema,
  schema,
  str,
  struct,
  uuid,
} from '../../protocol/schema.ts'

export interface OperationMessages {
  readonly request: Schema
  /** Has a field `offset`: the end of the part of the metadata log that the response depends on. */
  readonly response: Schema
}

const ALWAYS = { first: 0, last: Number.MAX_SAFE_INTEGER }

const incarnation = { brokerId: i32, brokerEpoch: i64 }
const error = { errorCode: i16, errorMessage: str.null() }

export const CREATE_TOPICS = messages(CreateTopics.name, {
  request: { ...everyField(CreateTopics.request), requestId: i64.tag(FIRST_OWN_TAG, '0+', -1) },
  response: everyField(CreateTopics.response),
})

export const ALTER_PARTITION = messages('alterPartition', {
  request: {
    ...incarnation,
    topics: arr({
      topicId: uuid,
      partitions: arr({ partition: i32, leaderEpoch: i32, partitionEpoch: i32, newIsr: arr(incarnation) }),
    }),
  },
  response: { errorCode: i16, topics: arr({ topicId: uuid, partitions: arr({ partition: i32, errorCode: i16 }) }) },
})

export const HEARTBEAT = messages('heartbeat', {
  request: {
    ...incarnation,
    metadataOffset: i64,
    wantsFence: bool,
    wantsShutdown: bool,
    wallTimeMs: i64.tag(FIRST_OWN_TAG, '0+', -1),
    waits: arr({ nodeId: i32, meanMs: f64, slowMs: f64 }).tag(FIRST_OWN_TAG + 1, '0+', []),
    progress: arr({
      commitStalledMs: i64,
      metadataStalledMs: i64,
      pauseMs: f64,
      slowPauseMs: f64,
      paths: arr({ nodeId: i32, stalledMs: i64, provenAgoMs: i32 }),
      unreadableMs: i64.tag(FIRST_OWN_TAG, '0+', 0),
    }).tag(FIRST_OWN_TAG + 2, '0+', []),
  },
  response: {
    errorCode: i16,
    isFenced: bool,
    isCaughtUp: bool,
    mayShutDown: bool,
    leaseMs: i64,
    wantsProof: bool.tag(FIRST_OWN_TAG, '0+', false),
    deposedOffset: i64.tag(FIRST_OWN_TAG + 1, '0+', 0),
    kept: arr({ topicId: uuid, partitions: arr(i32) }).tag(FIRST_OWN_TAG + 2, '0+', []),
    stalledIds: arr(i32).tag(FIRST_OWN_TAG + 3, '0+', []),
    unreadableIds: arr(i32).tag(FIRST_OWN_TAG + 4, '0+', []),
  },
})

export const CONFIRM_METADATA = messages('confirmMetadata', { request: {}, response: {} })

export const RUIN_REPLICA = messages('ruinReplica', { request: { ...incarnation, topicId: uuid, partition: i32 }, response: error })

export const REPORT_OLD_LEADER = messages('reportOldLeader', {
  request: { ...incarnation, topicId: uuid, partition: i32, leaderEpoch: i32 },
  response: error,
})

export const YIELD_LEADERSHIP = messages('yieldLeadership', {
  request: {
    ...incarnation,
    topicId: uuid,
    partition: i32,
    leaderEpoch: i32,
    successors: arr(i32).tag(FIRST_OWN_TAG, '0+', []),
    hasBetterLog: bool.tag(FIRST_OWN_TAG + 1, '0+', false),
    successorEpoch: i64.tag(FIRST_OWN_TAG + 2, '0+', -1),
  },
  response: error,
})

export const REGISTER_BROKER = messages('registerBroker', {
  request: {
    clusterId: str,
    brokerId: i32,
    incarnationId: str,
    directoryId: str,
    previousBrokerEpoch: i64,
    rack: str.null(),
    listeners: arr({ name: str, host: str, port: i32, securityProtocol: str }),
    features: arr({ name: str, minVersion: i32, maxVersion: i32 }),
    internalListener: struct({ host: str, port: i32 }).null(),
    fenced: bool,
    partitions: arr({ topicId: uuid, partition: i32, verdict: str, loose: bool, usedEpoch: i32.tag(FIRST_OWN_TAG, '0+', -1) }),
    settings: arr({ name: str, value: i32 }).tag(FIRST_OWN_TAG, '0+', []),
  },
  response: { ...error, brokerEpoch: i64 },
})

export const FENCE_BROKER = messages('fenceBroker', { request: { ...incarnation, fenced: bool }, response: error })

export const UNREGISTER_BROKER = messages('unregisterBroker', { request: { brokerId: i32 }, response: error })

export const ALLOCATE_PRODUCER_IDS = messages('allocateProducerIds', {
  request: incarnation,
  response: { ...error, firstProducerId: i64, count: i32 },
})

export function messagesOfApi(api: Api): OperationMessages {
  return messages(api.name, { request: everyField(api.request), response: everyField(api.response) })
}

/** A change of the voters is answered with an error code and a text, whatever else the API's response holds. */
export function messagesOfVoterChange(name: string, api: Api): OperationMessages {
  return messages(name, { request: everyField(api.request), response: error })
}

function messages(name: string, fields: { readonly request: Fields; readonly response: Fields }): OperationMessages {
  return {
    request: schema(`${name} to the controller`, '0', { flex: 0, fields: fields.request }),
    response: schema(`${name} from the controller`, '0', { flex: 0, fields: { offset: i64, response: struct(fields.response) } }),
  }
}

/** The fields of all versions of the message. Kafka's tagged fields become plain ones; our own keep their tags. */
function everyField(fields: Fields): Fields {
  return Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, inAllVersions(field)]))
}

function inAllVersions({ layout }: Fields[string]): Fields[string] {
  const isNullable = layout.nullable.last >= layout.nullable.first
  return new Field({
    ...layout,
    versions: ALWAYS,
    nullable: isNullable ? ALWAYS : layout.nullable,
    tag: layout.tag >= FIRST_OWN_TAG ? layout.tag : -1,
    element: layout.element && inAllVersions(layout.element),
    fields: layout.fields && everyField(layout.fields),
  })
}
