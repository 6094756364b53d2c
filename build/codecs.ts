// Generates the codecs of src/protocol/precompiled.ts for the bundles:
// the code into which they would otherwise be compiled at run time.
import { ADVERTISED } from '../src/broker/advertised.ts'
import { OPERATIONS } from '../src/metadata/controller/operations.ts'
import { FIRST_ASKED } from '../src/net/kafka/api-versions.ts'
import { apiByKey } from '../src/protocol/api-table.ts'
import { decoderSource } from '../src/protocol/compile-decode.ts'
import { encoderSource } from '../src/protocol/compile-encode.ts'
import { RequestHeaderSchema, ResponseHeaderSchema } from '../src/protocol/headers.ts'
import type { Api, Fields } from '../src/protocol/schema.ts'
import { ConsumerProtocolAssignment, ConsumerProtocolSubscription } from '../src/protocol/stored/consumer-protocol.ts'

/**
 * Kafka APIs whose newest advertised version is included: Produce, Fetch, ListOffsets, Metadata, ApiVersions, CreateTopics, InitProducerId,
 * and those of a group's member: OffsetCommit, OffsetFetch, FindCoordinator, JoinGroup, Heartbeat, LeaveGroup, SyncGroup.
 */
const API_KEYS = [0, 1, 2, 3, 18, 19, 22, 8, 9, 10, 11, 12, 13, 14]
/** Our client sends an older version of these: offsets by the names of topics, and a question that older brokers understand. */
const SENT_VERSIONS: Readonly<Record<number, number>> = { 8: 9, 9: 9, 18: FIRST_ASKED }
/** Operations that a node of a cluster requests from the controller before it serves, and for the first topic and the first record. */
const FIRST_OPERATIONS = ['registerBroker', 'heartbeat', 'describeQuorum', 'createTopics', 'allocateProducerIds'] as const

/** The script that holds a codec: that of the client library, or that of the program, which nodes use beside the first. */
type Script = 'client' | 'program'

interface Message {
  readonly name: string
  readonly fields: Fields
  readonly version: number
  readonly flexible: boolean
  readonly encoder: Script
  readonly decoder: Script
}

const REQUEST = { encoder: 'client', decoder: 'program' } as const
const RESPONSE = { encoder: 'program', decoder: 'client' } as const
const BETWEEN_CLIENTS = { encoder: 'client', decoder: 'client' } as const
const BETWEEN_NODES = { encoder: 'program', decoder: 'program' } as const

/** Returns the source of an object like `PRECOMPILED`. */
export function codecsSource(script: Script): string {
  const operations = FIRST_OPERATIONS.flatMap(name => Object.values(OPERATIONS[name].messages))
  const messages = [
    ...firstAndLast(RequestHeaderSchema, REQUEST),
    ...firstAndLast(ResponseHeaderSchema, RESPONSE),
    ...[ConsumerProtocolSubscription, ConsumerProtocolAssignment].flatMap(schema => firstAndLast(schema, BETWEEN_CLIENTS)),
    ...operations.flatMap(operation => firstAndLast(operation, BETWEEN_NODES)),
    ...API_KEYS.flatMap(messagesOfApi),
  ]
  return tablesSource(messages, script)
}

/**
 * The same for a page, which may compile nothing: every version of these schemas that our nodes and our client use with each other.
 * Requests and responses get their last three advertised versions, and any older one that our client sends.
 */
export function codecsOfPage(schemas: readonly Versions[]): string {
  const apis = new Map(ADVERTISED.map(each => [apiByKey(each.apiKey)!.name, each]))
  // Fetch names topics up to version 12, and the client uses that one until it knows their ids.
  const older: typeof SENT_VERSIONS = { ...SENT_VERSIONS, 1: 12 }
  const isUsed = (name: string, version: number) => {
    const api = apis.get(name.replace(/ (request|response)$/, ''))
    return api === undefined || version === older[api.apiKey] || (version <= api.maxVersion && version > api.maxVersion - 3)
  }
  const messages = schemas.flatMap(({ name, fields, flex, minVersion, maxVersion }) =>
    Array.from({ length: maxVersion - minVersion + 1 }, (_, index) => minVersion + index)
      .filter(version => isUsed(name, version))
      .map(version => ({ name: `${name} v${version}`, fields, version, flexible: version >= flex, ...BETWEEN_NODES })),
  )
  return tablesSource(messages, 'program')
}

function tablesSource(messages: readonly Message[], script: Script): string {
  const table = (kind: 'encoder' | 'decoder', sourceOf: typeof encoderSource) =>
    messages
      .filter(message => message[kind] === script)
      .map(
        ({ name, fields, version, flexible }) =>
          `${JSON.stringify(name)}: function (rt, name) {\n${sourceOf(fields, version, flexible)}\n}`,
      )
  return `{\ndecoders: {\n${table('decoder', decoderSource).join(',\n')}\n},\nencoders: {\n${table('encoder', encoderSource).join(',\n')}\n}\n}`
}

type Versions = Pick<Api, 'name' | 'flex' | 'minVersion' | 'maxVersion'> & { readonly fields: Fields }

function firstAndLast({ name, fields, flex, minVersion, maxVersion }: Versions, scripts: Pick<Message, 'encoder' | 'decoder'>): Message[] {
  return [...new Set([minVersion, maxVersion])].map(version => ({
    name: `${name} v${version}`,
    fields,
    version,
    flexible: version >= flex,
    ...scripts,
  }))
}

function messagesOfApi(key: number): Message[] {
  const api = apiByKey(key)!
  const version = SENT_VERSIONS[key] ?? ADVERTISED.find(({ apiKey }) => apiKey === key)!.maxVersion
  const flexible = version >= api.flex
  return [
    { name: `${api.name} request v${version}`, fields: api.request, version, flexible, ...REQUEST },
    { name: `${api.name} response v${version}`, fields: api.response, version, flexible, ...RESPONSE },
  ]
}
