// Plays one scenario with kafkajs and with the adapter, each at a broker of its own, and makes what the program saw comparable.
//
// The broker is a new node of ours, or the one at KAFKA_BOOTSTRAP, such as Apache Kafka, for the whole run:
//   KAFKA_BOOTSTRAP=127.0.0.1:19092 npx vitest run --project tests --no-file-parallelism test/products/kafkajs/comparison.test.ts
// The scenarios need a broker without topics and groups. So all topics, groups and ACLs of that broker are deleted: use one made for this.
// It needs the settings below, and num.partitions=2.

// `startNode` loads these when it is first called. On a busy machine that takes longer than the first test may.
import '../../../src/env/memory/env.ts'
import '../../../src/node/node.ts'
import kafkajs from 'kafkajs'
import { Kafka } from '../../../src/index/kafka.ts'
import { startNode } from '../../../src/index/start-node.ts'
import * as adapter from '../../../src/products/kafkajs/index.ts'
import type { Consumer, ConsumerRunConfig, Message, Producer } from '../../../src/products/kafkajs/types.ts'

export type Library = typeof adapter
export const LIBRARIES = { kafkajs: kafkajs as unknown as Library, adapter }

export interface Stage {
  readonly library: Library
  readonly brokers: string[]
  readonly kafka: InstanceType<Library['Kafka']>
  /** Notes something that the program sees. */
  note(...seen: unknown[]): void
  /** Creates a connected client that is disconnected after the scenario. */
  readonly producer: (config?: Parameters<InstanceType<Library['Kafka']>['producer']>[0]) => Promise<Producer>
  readonly consumer: (config?: Partial<Parameters<InstanceType<Library['Kafka']>['consumer']>[0]>) => Promise<Consumer>
}

export type Scenario = (stage: Stage) => Promise<void>

/** @returns the notes of the scenario */
export async function play(library: Library, scenario: Scenario): Promise<unknown[]> {
  await using broker = await openBroker({ 'num.partitions': '2' })
  const brokers = [broker.bootstrapServers]
  const kafka = new library.Kafka({ clientId: 'program', brokers, logLevel: library.logLevel.NOTHING })
  const notes: unknown[] = []
  const open: { disconnect(): Promise<void> }[] = []
  const connected = async <T extends { connect(): Promise<void>; disconnect(): Promise<void> }>(client: T): Promise<T> => {
    open.unshift(client)
    await client.connect()
    return client
  }
  try {
    await scenario({
      library,
      brokers,
      kafka,
      note: (...seen) => void notes.push(comparable(seen.length === 1 ? seen[0] : seen)),
      producer: o => connected(kafka.producer({ createPartitioner: library.Partitioners.DefaultPartitioner, ...o })),
      consumer: o => connected(kafka.consumer({ groupId: 'group', maxWaitTimeInMs: 50, ...o })),
    })
    return notes
  } finally {
    for (const client of open) await client.disconnect()
  }
}

/** Fields that differ from run to run. */
const VARIABLE: ReadonlySet<string> = new Set([
  ...[
    'timestamp',
    'duration',
    'memberId',
    'leaderId',
    'broker',
    'size',
    'createdAt',
    'sentAt',
    'pendingDuration',
    'correlationId',
    'apiVersion',
  ],
  ...['id', 'retryTime', 'generationId', 'groupGenerationId', 'clientHost', 'port', 'clusterId'],
])

/** Returns the value with buffers as text, errors by their fields, and variable fields by their types. */
export function comparable(value: unknown): unknown {
  if (Buffer.isBuffer(value)) return `bytes ${value.toString('latin1')}`
  if (value instanceof Error) {
    const { name, type, code, retriable, cause, ...parts } = value as Error & Partial<Record<'type' | 'code' | 'retriable', unknown>>
    const { topic, errors, partitions, groups } = parts as Record<string, unknown>
    const present = Object.entries({ cause, topic, errors, partitions, groups }).filter(([, part]) => part !== undefined)
    return comparable({ name, type, code, retriable, ...Object.fromEntries(present) })
  }
  if (Array.isArray(value)) return value.map(comparable)
  if (typeof value !== 'object' || value === null) return typeof value === 'function' ? 'function' : value
  // Kafkajs also shows the header of the record's batch, which its types leave out.
  const fields = Object.entries(value).filter(([name]) => name !== 'batchContext')
  return Object.fromEntries(fields.map(([name, field]) => [name, VARIABLE.has(name) ? `some ${typeof field}` : comparable(field)]))
}

/** Runs the consumer until the program's function has seen `count` records, and then until `after` has happened. */
export async function readUntil(consumer: Consumer, count: number, config: ConsumerRunConfig): Promise<void> {
  let seen = 0
  await new Promise<void>((resolve, reject) => {
    const tell = (by: number) => {
      seen += by
      if (seen >= count) resolve()
    }
    const { eachMessage, eachBatch, ...rest } = config
    const given: ConsumerRunConfig = eachBatch
      ? { eachBatch: async payload => eachBatch(payload).finally(() => tell(payload.batch.messages.length)) }
      : { eachMessage: async payload => (eachMessage?.(payload) ?? Promise.resolve()).finally(() => tell(1)) }
    consumer.run({ ...rest, ...given }).catch(reject)
  })
}

export function event(client: Consumer | Producer, name: string): Promise<unknown> {
  return new Promise(resolve => {
    const remove = (client as Consumer).on(name as 'consumer.stop', happened => {
      remove()
      resolve(happened)
    })
  })
}

export const values = (...texts: string[]): Message[] => texts.map(value => ({ value }))

const SETTINGS: Readonly<Record<string, string>> = {
  'group.initial.rebalance.delay.ms': '0',
  'group.min.session.timeout.ms': '100',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}

export interface ScenarioBroker extends AsyncDisposable {
  readonly bootstrapServers: string
}

export async function openBroker(config: Readonly<Record<string, string>> = {}): Promise<ScenarioBroker> {
  const bootstrapServers = process.env['KAFKA_BOOTSTRAP']
  if (bootstrapServers === undefined) return await startNode({ memory: true, config: { ...SETTINGS, ...config } })
  await clear(bootstrapServers)
  return { bootstrapServers, [Symbol.asyncDispose]: () => clear(bootstrapServers) }
}

async function clear(bootstrapServers: string): Promise<void> {
  await using kafka = new Kafka({ bootstrapServers })
  const admin = kafka.admin()
  const topics = (await admin.listTopics()).map(({ name }) => name)
  if (topics.length > 0) await admin.deleteTopics(topics)
  const groups = (await admin.listGroups()).map(({ groupId }) => groupId)
  if (groups.length > 0) await admin.deleteGroups(groups)
  await admin.deleteAcls({})
}
