// The clients that are compared, each used as its documentation shows. The packages have no types here.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { built } from '../../build/root.ts'
import type { Kafka } from '../../src/index.ts'

export const CLIENTS = ['ottla', 'ottla/kafkajs', 'kafkajs', 'platformatic', 'librdkafka'] as const
export type ClientName = (typeof CLIENTS)[number]

export interface TestedProducer {
  /** Resolves when all records are acknowledged by all in-sync replicas. */
  send(topic: string, values: readonly Buffer[]): Promise<unknown>
  close(): Promise<unknown>
}

export interface ConsumerTask {
  readonly topic: string
  readonly group: string
  /** Whether the client's interface for single records or for batches is used. */
  readonly api: 'each' | 'batch'
  readonly onValue: (value: Buffer) => void
}

export interface TestedClient {
  producer(options: { readonly oneByOne: boolean }): Promise<TestedProducer>
  /** Reads from the beginning of the topic. */
  consumer(task: ConsumerTask): Promise<{ close(): Promise<unknown> }>
}

/** @param packages  folder in which the packages are installed */
export function openClient(name: ClientName, bootstrap: string, packages: string): TestedClient {
  const load = (module: string) => createRequire(join(packages, 'package.json'))(module)
  if (name === 'ottla') return ottla(load(built('client.cjs')), bootstrap)
  if (name === 'platformatic') return platformatic(load('@platformatic/kafka'), bootstrap)
  if (name === 'librdkafka') return likeKafkajs(load('@confluentinc/kafka-javascript').KafkaJS, bootstrap, { isBinding: true })
  return likeKafkajs(load(name === 'kafkajs' ? 'kafkajs' : built('kafkajs.cjs')), bootstrap, { isBinding: false })
}

function ottla(module: { Kafka: typeof Kafka }, bootstrapServers: string): TestedClient {
  const kafka = new module.Kafka({ bootstrapServers })
  return {
    async producer() {
      const producer = kafka.producer()
      return {
        send: (topic, values) =>
          values.length === 1 ? producer.send({ topic, value: values[0]! }) : producer.sendBatch(values.map(value => ({ topic, value }))),
        close: () => producer.close(),
      }
    },
    async consumer({ topic, group, api, onValue }) {
      const consumer = kafka.consumer({ groupId: group, autoOffsetReset: 'earliest' })
      consumer.subscribe([topic])
      let isOpen = true
      const each = async () => {
        for await (const record of consumer) onValue(record.value!)
      }
      const batch = async () => {
        while (isOpen) for (const { value } of await consumer.poll({ maxWaitMs: 1000 })) onValue(value!)
      }
      const loop = api === 'each' ? each() : batch()
      return {
        async close() {
          isOpen = false
          await consumer.close()
          await loop
        },
      }
    },
  }
}

interface Kafkajs {
  readonly logLevel: { readonly ERROR: number }
  readonly Partitioners: { readonly DefaultPartitioner: unknown }
  readonly Kafka: new (
    o: object,
  ) => {
    producer(o: object): { connect(): Promise<void>; send(o: object): Promise<unknown>; disconnect(): Promise<void> }
    consumer(o: object): {
      connect(): Promise<void>
      subscribe(o: object): Promise<void>
      run(o: object): Promise<void>
      disconnect(): Promise<void>
    }
  }
}

/** librdkafka's binding has the interface of kafkajs, with its settings in an object of their own. */
function likeKafkajs(module: Kafkajs, bootstrap: string, { isBinding }: { readonly isBinding: boolean }): TestedClient {
  const settings = (kafkaJS: object, own: object = {}) => (isBinding ? { ...own, kafkaJS } : kafkaJS)
  const kafka = new module.Kafka(settings({ clientId: 'bench', brokers: [bootstrap], logLevel: module.logLevel.ERROR }))
  return {
    async producer({ oneByOne }) {
      const given = isBinding ? { acks: -1 } : { createPartitioner: module.Partitioners.DefaultPartitioner }
      // Its guide says so for programs that await each record. For the others, its default was the fastest.
      const producer = kafka.producer(settings(given, oneByOne ? { 'linger.ms': 0 } : {}))
      await producer.connect()
      return {
        send: (topic, values) => producer.send({ topic, messages: values.map(value => ({ value })), ...(isBinding ? {} : { acks: -1 }) }),
        close: () => producer.disconnect(),
      }
    },
    async consumer({ topic, group, api, onValue }) {
      const beginning = { fromBeginning: true }
      // Its default is 32 records a batch.
      const large = { 'js.consumer.max.batch.size': 500 }
      const consumer = kafka.consumer(settings({ groupId: group, ...(isBinding ? beginning : {}) }, large))
      await consumer.connect()
      await consumer.subscribe(isBinding ? { topics: [topic] } : { topics: [topic], ...beginning })
      const eachMessage = async ({ message }: { message: { value: Buffer } }) => onValue(message.value)
      const eachBatch = async ({ batch }: { batch: { messages: readonly { value: Buffer }[] } }) => {
        for (const { value } of batch.messages) onValue(value)
      }
      await consumer.run(api === 'each' ? { eachMessage } : { eachBatch })
      return { close: () => consumer.disconnect() }
    },
  }
}

interface Stream extends AsyncIterable<{ readonly value: Buffer }> {
  on(event: 'data', listener: (message: { readonly value: Buffer }) => void): void
}

interface Platformatic {
  readonly Producer: new (o: object) => { send(o: object): Promise<unknown>; close(): Promise<void> }
  readonly Consumer: new (o: object) => { consume(o: object): Promise<Stream>; close(force: boolean): Promise<void> }
}

function platformatic({ Producer, Consumer }: Platformatic, bootstrap: string): TestedClient {
  const base = { clientId: 'bench', bootstrapBrokers: [bootstrap] }
  return {
    async producer() {
      const producer = new Producer({ ...base, acks: -1 })
      return {
        send: (topic, values) => producer.send({ messages: values.map(value => ({ topic, value })) }),
        close: () => producer.close(),
      }
    },
    async consumer({ topic, group, api, onValue }) {
      // The others fetch at most 1 MiB of a partition. Its default, 50 MB, blocks the event loop for seconds when much is waiting.
      const consumer = new Consumer({ ...base, groupId: group, autocommit: 5000, maxBytesPerPartition: 1024 * 1024 })
      const stream = await consumer.consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest' })
      if (api === 'batch') stream.on('data', ({ value }) => onValue(value))
      else {
        void (async () => {
          for await (const { value } of stream) onValue(value)
        })()
      }
      return { close: () => consumer.close(true) }
    },
  }
}
