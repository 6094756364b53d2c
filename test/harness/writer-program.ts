// The process of a writer (writer.ts) with Ottla's client or librdkafka. Its argument is a `WriterPlan` as JSON, and each line of its
// output is a list of events. After SIGTERM it waits for the records in flight. It exits with 1 as soon as the client gives one up.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { sleepUntil, until } from './until.ts'
import type { WriterEvent } from './writer.ts'

export interface WriterPlan {
  readonly client: 'ottla' | 'librdkafka'
  readonly bootstrap: string
  readonly topic: string
  readonly partitions: number
  /** Time between two records of a partition. After a stall the writer catches up. 0: as fast as records are acknowledged. */
  readonly everyMs: number
  /** More settings for librdkafka. */
  readonly librdkafka: Readonly<Record<string, number>>
  /** The folder in which librdkafka's binding is installed. */
  readonly packages: string
}

interface Producer {
  send(partition: number, value: Buffer): Promise<{ offset: number }>
  close(): Promise<void>
}

const plan: WriterPlan = JSON.parse(process.argv[2]!)
const { client, bootstrap, topic, partitions, everyMs } = plan
/** For each partition. At full speed, small batches make many appends and flushes. */
const MAX_IN_FLIGHT = everyMs === 0 ? 50 : 200
const DELIVERY_TIMEOUT_MS = 120_000

const events: WriterEvent[] = []
const nextLine = () => `${JSON.stringify(events.splice(0))}\n`
let isStopping = false
process.on('SIGTERM', () => (isStopping = true))
setInterval(() => events.length > 0 && process.stdout.write(nextLine()), 20)

const producer = await { ottla, librdkafka }[client]()
await Promise.all(Array.from({ length: partitions }, (_, partition) => write(partition)))
await producer.close()
process.stdout.write(nextLine(), () => process.exit(0))

async function write(partition: number): Promise<void> {
  const inFlight: Promise<unknown>[] = []
  for (let count = 0, dueMs = performance.now(); !isStopping; count++) {
    const sequence = count * partitions + partition
    const sent = producer.send(partition, Buffer.from(`${sequence} ${client} ${'x'.repeat(count % 200)}`))
    inFlight.push(sent.then(({ offset }) => events.push({ kind: 'acked', at: Date.now(), sequence, partition, offset })))
    if (inFlight.length === MAX_IN_FLIGHT) await inFlight.shift()
    dueMs += everyMs
    if (dueMs > performance.now()) await sleepUntil(dueMs)
  }
  await Promise.all(inFlight)
}

async function ottla(): Promise<Producer> {
  const { Kafka } = await import('../../src/index.ts')
  const kafka = new Kafka({ bootstrapServers: bootstrap, clientId: 'writer' })
  const producer = kafka.producer({
    acks: -1,
    idempotent: true,
    deliveryTimeoutMs: DELIVERY_TIMEOUT_MS,
    ...(everyMs === 0 && { lingerMs: 1 }),
  })
  return { send: (partition, value) => producer.send({ topic, partition, value }), close: () => kafka.close() }
}

type OnDelivery = (error: Error | null, report: { offset: number; opaque: OnDelivery }) => void

/** This repository does not have the binding's types. */
async function librdkafka(): Promise<Producer> {
  const { RdKafka } = createRequire(join(plan.packages, 'package.json'))('@confluentinc/kafka-javascript')
  const producer = new RdKafka.Producer(
    { 'bootstrap.servers': bootstrap, 'broker.address.family': 'v4', 'enable.idempotence': true, dr_cb: true, ...plan.librdkafka },
    { 'request.required.acks': -1, 'message.timeout.ms': DELIVERY_TIMEOUT_MS },
  )
  producer.on('event.error', () => {}) // Lost connections are part of the test.
  producer.on('delivery-report', ((error, report) => report.opaque(error, report)) satisfies OnDelivery)
  // With a short timeout the first request may fail on a busy machine, and the binding does not retry it.
  await until('librdkafka connects', () => promisify(producer.connect).call(producer, {}), { timeoutMs: 30_000, everyMs: 100 })
  producer.setPollInterval(5)
  return {
    send: promisify((partition: number, value: Buffer, done: OnDelivery) => producer.produce(topic, partition, value, null, null, done)),
    close: () => promisify(producer.disconnect).call(producer),
  }
}
