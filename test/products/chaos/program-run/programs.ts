// Small programs for chaos runs on virtual time: correct ones of several kinds, and those with one mistake.
import type { ConsumedRecord, ConsumerSettings, ProducerSettings } from '../../../../src/client/api.ts'
import type { Process, Program } from './virtual-run.ts'

const GROUP = { groupId: 'billing', autoOffsetReset: 'earliest', isolationLevel: 'read_committed', autoCommit: false } as const
const POLL = { maxWaitMs: 500 }

type Order = Pick<ConsumedRecord, 'key' | 'value'>
export const invoiceOf = ({ key, value }: Order, topic = 'invoices') => ({ topic, key, value })
export const orderOf = ({ value }: Order) => JSON.parse(String(value))
const forever = () => new Promise<never>(() => {})

export function subscribed({ kafka }: Process, settings: ConsumerSettings = {}, topics = ['orders']) {
  const consumer = kafka.consumer({ ...GROUP, ...settings })
  consumer.subscribe(topics)
  return consumer
}

export interface Habits {
  readonly consumer?: ConsumerSettings | ((process: Process) => ConsumerSettings)
  readonly producer?: ProducerSettings
  readonly topics?: string[]
  readonly startMs?: number
  readonly workMs?: number
  /** Default: one invoice. */
  outputs?(order: ConsumedRecord): ReturnType<typeof invoiceOf>[]
  /** Default: the process ends. */
  onError?(order: ConsumedRecord, process: Process): unknown
}

/** Writes, waits for the acknowledgements, and then commits. */
export const careful =
  ({ consumer: settings, outputs = order => [invoiceOf(order)], onError, ...habits }: Habits = {}): Program =>
  async process => {
    await process.sleep(habits.startMs ?? 0)
    const consumer = subscribed(process, typeof settings === 'function' ? settings(process) : settings, habits.topics)
    const producer = process.kafka.producer(habits.producer)
    for (;;) {
      const orders = await consumer.poll(POLL)
      if (habits.workMs !== undefined) await process.sleep(habits.workMs * orders.length)
      const send = (order: ConsumedRecord) =>
        producer.sendBatch(outputs(order)).catch(error => (onError === undefined ? Promise.reject(error) : onError(order, process)))
      await Promise.all(orders.map(send))
      if (orders.length > 0 && !(settings as ConsumerSettings | undefined)?.autoCommit) await consumer.commit()
    }
  }

/** Commits on a timer, and never looks at its writes. */
export const hasty =
  (autoCommitIntervalMs = 5000, { groupId, topics } = { groupId: 'billing', topics: ['orders'] }): Program =>
  async process => {
    const consumer = subscribed(process, { groupId, autoCommit: true, autoCommitIntervalMs }, topics)
    const producer = process.kafka.producer()
    process.onStop(() => void consumer.close().catch(() => {}))
    for (;;) for (const order of await consumer.poll(POLL)) producer.send(invoiceOf(order)).catch(() => {})
  }

/** Commits each second. It counts an order as done when its invoice is acknowledged, or when all invoices up to it are. */
export const storingAtDelivery =
  ({ waitsForEarlier }: { readonly waitsForEarlier: boolean }): Program =>
  async process => {
    const [consumer, producer] = [subscribed(process), process.kafka.producer()]
    const stored = new Map<number, { topic: string; partition: number; offset: number }>()
    const earlier = new Map<number, Promise<unknown>>()
    for (let dueMs = 0; ;) {
      for (const order of await consumer.poll({ maxWaitMs: 100 })) {
        const { topic, partition, offset } = order
        const done = Promise.all([producer.send(invoiceOf(order)), waitsForEarlier && earlier.get(partition)])
        earlier.set(partition, done)
        void done.then(() => stored.set(partition, { topic, partition, offset: offset + 1 }))
      }
      if (process.now() < dueMs || stored.size === 0) continue
      dueMs = process.now() + 1000
      await consumer.commit([...stored.values()])
    }
  }

export const transactional =
  (o: { readonly hasRandomId?: boolean; readonly commits?: 'inside' | 'outside' | 'without generation' } = {}): Program =>
  async process => {
    const consumer = subscribed(process)
    const producer = process.kafka.producer({ transactionalId: `billing-${o.hasRandomId ? process.number : process.copy}` })
    await producer.ready()
    for (;;) {
      const orders = await consumer.poll(POLL)
      if (orders.length === 0) continue
      const nobody = { groupId: 'billing', memberId: '', generationId: -1, groupInstanceId: null }
      const offsets = [
        ...new Map(orders.map(({ topic, partition, offset }) => [partition, { topic, partition, offset: offset + 1 }])).values(),
      ]
      await producer.transaction(async transaction => {
        await transaction.sendBatch(orders.map(order => invoiceOf(order)))
        if (o.commits === 'without generation') await transaction.commitOffsetsOf(nobody, offsets)
        else if (o.commits !== 'outside') await transaction.commitOffsets(consumer)
      })
      if (o.commits === 'outside') await consumer.commit()
    }
  }

/** Collects orders, and puts them into its table in batches. */
export const sink =
  (o: { readonly flushMs: number; readonly commitsFirst?: boolean; readonly dropsAtRebalance?: boolean }): Program =>
  async process => {
    const consumer = process.kafka.consumer(GROUP)
    let batch: ConsumedRecord[] = []
    const flush = async () => {
      const orders = batch.splice(0)
      if (o.commitsFirst) await consumer.commit()
      await process.sleep(20)
      process.table.push(...orders.map(({ value }) => String(value)))
      if (!o.commitsFirst) await consumer.commit()
    }
    const onPartitionsRevoked = async () => {
      if (o.dropsAtRebalance) batch = []
      await flush()
    }
    consumer.subscribe(['orders'], { onPartitionsRevoked, onPartitionsLost: () => void batch.splice(0) })
    for (let dueMs = process.now() + o.flushMs; ; dueMs += o.flushMs) {
      while (process.now() < dueMs) {
        const orders = await consumer.poll(POLL)
        batch.push(...orders)
      }
      if (batch.length > 0) await flush()
    }
  }

/** Collects orders for its table, while its client commits on a timer. */
export const sinkWithAutoCommit =
  (flushMs: number): Program =>
  async process => {
    const consumer = subscribed(process, { autoCommit: true })
    for (;;) {
      const batch: string[] = []
      for (const dueMs = process.now() + flushMs; process.now() < dueMs;)
        batch.push(...(await consumer.poll({ maxWaitMs: 50 })).map(({ value }) => String(value)))
      process.table.push(...batch)
    }
  }

/** Takes its input from `--feed`. */
export const service =
  (o: { readonly answersFirst?: boolean; readonly producer?: ProducerSettings } = {}): Program =>
  ({ kafka, serve }) => {
    const producer = kafka.producer(o.producer)
    serve(async value => {
      const sent = producer.send({ topic: 'invoices', key: value, value })
      await (o.answersFirst ? void sent.catch(() => {}) : sent)
    })
    return forever()
  }

/** Has no group, and keeps its offsets with its results. */
export const assigned: Program = async ({ kafka, table }) => {
  const consumer = kafka.consumer({ isolationLevel: 'read_committed' })
  const offsetOf = (partition: number) => Number(table.findLast(row => row.startsWith(`${partition} `))?.split(' ')[1] ?? -1) + 1
  consumer.assign([0, 1, 2].map(partition => ({ topic: 'orders', partition, position: { offset: offsetOf(partition) } })))
  for (;;) for (const { partition, offset, value } of await consumer.poll(POLL)) table.push(`${partition} ${offset} ${value}`)
}

export const sharing: Program = ({ kafka }) => {
  const [consumer, producer] = [kafka.shareConsumer({ groupId: 'billing' }), kafka.producer()]
  consumer.subscribe(['orders'])
  return consumer.run({ each: order => producer.send(invoiceOf(order)).then(() => {}), concurrency: 10 })
}

/** The first stage is careful, and passes the orders on to the second one. */
export const twoStages =
  ({ isHasty }: { readonly isHasty: boolean }): Program =>
  async process => {
    await process.kafka
      .admin()
      .createTopics([{ name: 'checked', numPartitions: 3 }])
      .catch(() => {})
    const last = { groupId: 'invoicing', topics: ['checked'] }
    const second = isHasty ? hasty(1000, last) : careful({ consumer: { groupId: last.groupId }, topics: last.topics })
    await Promise.race([careful({ outputs: order => [invoiceOf(order, 'checked')] })(process), second(process)])
  }

/** Its work ends at the first error, and its process lives on. */
export const survivingItsWork =
  (program: Program, { closesClients }: { readonly closesClients: boolean }): Program =>
  async process => {
    await program(process).catch(() => (closesClients ? process.kafka.close() : undefined))
    await forever()
  }
