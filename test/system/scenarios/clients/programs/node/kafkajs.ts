// kafkajs, and `ottla/kafkajs` in its place.
import { EventEmitter, once } from 'node:events'
import type * as KafkaJs from 'kafkajs'
import type { PolledRecord } from '../protocol.ts'
import { loadLibrary, nextOffsets, serve } from './serve.ts'

const { Kafka, logLevel, Partitioners } = loadLibrary<typeof KafkaJs>()

/** Turns calls of `eachBatch` into polls. A call returns when the next poll begins, so its batch counts as processed only then. */
class Batches {
  readonly #events = new EventEmitter()
  #waiting: PolledRecord[] | Error | undefined
  #isClosed = false

  async offer({ topic, partition, messages }: KafkaJs.Batch): Promise<void> {
    if (this.#isClosed || messages.length === 0) return
    this.put(messages.map(({ offset, value }) => ({ topic, partition, offset: Number(offset), value: String(value) })))
    await once(this.#events, 'processed')
  }

  put(next: PolledRecord[] | Error): void {
    this.#waiting = next
    this.#events.emit('put')
  }

  async take(): Promise<PolledRecord[]> {
    if (this.#waiting === undefined) {
      this.#events.emit('processed')
      await once(this.#events, 'put')
    }
    const next = this.#waiting!
    this.#waiting = undefined
    if (next instanceof Error) throw next
    return next
  }

  close(): void {
    this.#isClosed = true
    this.#events.emit('processed')
  }
}

await serve(({ name, bootstrap, group, topics = [], transactionalId, short }) => {
  const kafka = (requestTimeout: number | undefined) =>
    new Kafka({ clientId: name, brokers: bootstrap.split(','), logLevel: logLevel.WARN, ...(requestTimeout && { requestTimeout }) })
  const producer = kafka(short?.requestMs).producer({
    idempotent: true,
    createPartitioner: Partitioners.DefaultPartitioner,
    ...(transactionalId && { transactionalId, maxInFlightRequests: 1 }),
    ...(short && { transactionTimeout: short.transactionMs }),
  })
  const consumer = kafka(short?.sessionMs).consumer({
    groupId: group ?? name,
    // A restart that is pending outlives `disconnect`. The workload replaces copiers, so theirs would stay in the group.
    retry: { restartOnFailure: async () => transactionalId === undefined },
    ...(short && { sessionTimeout: short.sessionMs, heartbeatInterval: short.heartbeatMs, maxWaitTimeInMs: short.heartbeatMs }),
  })
  const batches = new Batches()
  let transaction: KafkaJs.Transaction | undefined
  let polled: PolledRecord[] = []
  return {
    async open() {
      if (group === undefined || transactionalId !== undefined) await producer.connect()
      if (transactionalId !== undefined) await (await producer.transaction()).abort()
      if (group === undefined) return
      consumer.on(consumer.events.CRASH, ({ payload: { error, restart } }) => restart || batches.put(error))
      await consumer.connect()
      await consumer.subscribe({ topics: [...topics], fromBeginning: true })
      await consumer.run({ autoCommit: transactionalId === undefined, eachBatch: ({ batch }) => batches.offer(batch) })
    },
    async send({ topic, partition, value, more = [] }) {
      const messages = [value, ...more].map(each => ({ partition, value: each }))
      const request = { topic, messages, ...(short && { timeout: short.requestMs }) }
      const [stored] = await (transaction ?? producer).send(request)
      return Number(stored?.baseOffset ?? -1)
    },
    poll: async () => (polled = await batches.take()),
    begin: async () => (transaction = await producer.transaction()),
    sendOffsets() {
      const partitions = nextOffsets(polled).map(({ partition, offset }) => ({ partition, offset: String(offset) }))
      return transaction!.sendOffsets({ consumerGroupId: group!, topics: [{ topic: topics[0]!, partitions }] })
    },
    commit: () => transaction!.commit(),
    abort: () => transaction!.abort(),
    close() {
      batches.close()
      return Promise.all([consumer.disconnect(), producer.disconnect()])
    },
  }
})
