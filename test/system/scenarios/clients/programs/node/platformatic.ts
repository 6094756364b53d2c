// @platformatic/kafka. Its automatic commit covers records that the program has not got yet, so a poll commits the previous one instead.
import type { Readable } from 'node:stream'
import { loadLibrary, serve } from './serve.ts'

interface Library {
  Producer: new (options: object) => Sender & { beginTransaction(): Promise<Transaction>; close(force: boolean): Promise<void> }
  Consumer: new (options: object) => { consume(options: object): Promise<Readable>; close(force: boolean): Promise<void> }
  stringSerializers: object
  stringDeserializers: object
}
interface Sender {
  send(request: object): Promise<{ offsets?: { offset: bigint }[] }>
}
interface Transaction extends Sender {
  addConsumer(consumer: object): Promise<void>
  addOffset(message: Message): Promise<void>
  commit(): Promise<void>
  abort(): Promise<void>
}
interface Message {
  topic: string
  partition: number
  offset: bigint
  value: string
  commit(): Promise<void>
}

/** Its transactions time out after 5 s. */
const MAX_POLL_RECORDS = 20

const { Producer, Consumer, stringSerializers, stringDeserializers } = loadLibrary<Library>()

await serve(({ name, bootstrap, group, topics, transactionalId, short }) => {
  const connection = { clientId: name, bootstrapBrokers: bootstrap.split(',') }
  const producer = new Producer({
    ...connection,
    serializers: stringSerializers,
    idempotent: true,
    // Without these two it claims producer id 0, and is fenced if the transactional id has been used before.
    ...(transactionalId && { transactionalId, producerId: -1n, producerEpoch: -1 }),
    ...(short && { requestTimeout: short.requestMs }),
  })
  const consumer = new Consumer({
    ...connection,
    deserializers: stringDeserializers,
    groupId: group ?? name,
    ...(short && { requestTimeout: short.sessionMs, sessionTimeout: short.sessionMs }),
    ...(short && { heartbeatInterval: short.heartbeatMs, maxWaitTime: short.heartbeatMs }),
  })
  let transaction: Transaction | undefined
  let isUnused = true
  let stream: Readable
  let messages: AsyncIterator<Message>
  let polled: Message[] = []
  const lastOfEachPartition = () => new Map(polled.map(message => [`${message.topic}-${message.partition}`, message])).values()
  return {
    async open() {
      if (transactionalId !== undefined) transaction = await producer.beginTransaction()
      if (group === undefined) return
      stream = await consumer.consume({ topics, mode: 'committed', fallbackMode: 'earliest', autocommit: false })
      messages = stream[Symbol.asyncIterator]()
    },
    async send({ topic, partition, value, more = [] }) {
      const messages = [value, ...more].map(each => ({ topic, partition, value: each }))
      const { offsets } = await (transaction ?? producer).send({ messages, acks: -1 })
      return Number(offsets?.[0]?.offset ?? -1)
    },
    async poll() {
      if (transactionalId === undefined) for (const message of lastOfEachPartition()) message.commit().catch(() => {})
      polled = []
      do {
        const { done, value } = await messages.next()
        if (done) throw new Error('the stream has ended')
        polled.push(value)
      } while (stream.readableLength > 0 && polled.length < MAX_POLL_RECORDS)
      return polled.map(({ topic, partition, offset, value }) => ({ topic, partition, offset: Number(offset), value }))
    },
    async begin() {
      if (!isUnused) transaction = await producer.beginTransaction()
      isUnused = false
    },
    async sendOffsets() {
      await transaction!.addConsumer(consumer)
      for (const message of lastOfEachPartition()) await transaction!.addOffset(message)
    },
    commit: () => transaction!.commit(),
    abort: () => transaction!.abort(),
    close: () => Promise.all([consumer.close(true), producer.close(true)]),
  }
})
