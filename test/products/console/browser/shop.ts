// A small shop on a real cluster, for the tests and pictures of the console. Its data is the same in each run.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { SchemaRegistry, SchemaType } from '@kafkajs/confluent-schema-registry'
import { Kafka } from '../../../../src/index.ts'
import { Running } from '../../../bin/processes.ts'
import { WAIT_MS } from './chromium.ts'

export interface Started {
  readonly console: string
  readonly bootstrap: string
  readonly schemaRegistry: string
  readonly directory: string
  stop(): Promise<void>
}

const FEW_PARTITIONS = ['-X', 'offsets.topic.num.partitions=3', '-X', 'transaction.state.log.num.partitions=3']

/** Runs `ottla start` with a console and a new data directory. */
export async function startOttla(args: readonly string[]): Promise<Started> {
  const directory = mkdtempSync(join(tmpdir(), 'ottla-console-'))
  const storage = args.includes('--memory') ? [] : ['--data', directory]
  const running = new Running(['start', '--port', '0', '--console', '0', '--json', ...FEW_PARTITIONS, ...storage, ...args])
  const stop = async (): Promise<void> => {
    running.child.kill('SIGTERM')
    await running.exit
    rmSync(directory, { recursive: true, force: true })
  }
  try {
    await running.prints('"ready"', WAIT_MS)
  } catch (error) {
    await stop()
    throw error
  }
  return { ...JSON.parse(running.out.split('\n')[0]!), directory, stop }
}

const CUSTOMERS = ['alice', 'bob', 'carmen', 'dmitri', 'elif', 'femi', 'greta', 'hiro']
const ITEMS = ['green tea', 'teapot', 'oat biscuits', 'two cups', 'honey', 'tea strainer', 'matcha']
export const FIRST_ORDER = 1000
export const ORDER_COUNT = 600

export function order(id: number) {
  const customer = CUSTOMERS[(id * 5) % CUSTOMERS.length]!
  const value = {
    id: `A-${id}`,
    customer,
    item: ITEMS[id % ITEMS.length],
    total: ((id * 7919) % 15_000) / 100,
    card: { last4: String(1000 + ((id * 37) % 9000)) },
  }
  return { topic: 'orders', key: customer, value: JSON.stringify(value), headers: { source: id % 3 === 0 ? 'app' : 'web' } }
}

const PAYMENT_FIELDS = [
  { name: 'order', type: 'string' },
  { name: 'cents', type: 'int' },
]
const PAYMENT_SCHEMAS = [PAYMENT_FIELDS, [...PAYMENT_FIELDS, { name: 'currency', type: 'string', default: 'EUR' }]].map(fields =>
  JSON.stringify({ type: 'record', name: 'Payment', fields }),
)

const FAILURES = [
  ['CardDeclined', 'The bank refused the card'],
  ['CardDeclined', 'The bank refused the card'],
  ['TimeoutError', 'The tax service did not respond within 5 s'],
] as const

/**
 * Fills a cluster that has a schema registry:
 * - `orders` (JSON), `payments` (Avro, two versions), `invoices`, `page-views`, and nine dead letters in `orders.failed`.
 * - Group `billing` stands before the first record of a partition of `payments`, which was deleted under it.
 * @returns a client of the cluster, which the caller closes
 */
export async function openShop({ bootstrap, schemaRegistry }: Started): Promise<Kafka> {
  const kafka = new Kafka({ bootstrapServers: bootstrap })
  const [admin, producer] = [kafka.admin(), kafka.producer()]
  await admin.createTopics([
    { name: 'orders', numPartitions: 3, configs: { 'retention.ms': String(30 * 86_400_000) } },
    { name: 'payments', numPartitions: 2 },
    { name: 'invoices', numPartitions: 1 },
    { name: 'page-views', numPartitions: 3 },
    { name: 'orders.failed', numPartitions: 1 },
  ])
  const registry = new SchemaRegistry({ host: schemaRegistry })
  let schemaId = 0
  for (const schema of PAYMENT_SCHEMAS)
    schemaId = (await registry.register({ type: SchemaType.AVRO, schema }, { subject: 'payments-value' })).id
  const ids = Array.from({ length: ORDER_COUNT }, (_, i) => FIRST_ORDER + i)
  // With equal timestamps, the speed of the machine would decide which orders are the newest.
  const firstAt = Date.now() - ORDER_COUNT
  await Promise.all(ids.map((id, i) => producer.send({ ...order(id), timestamp: firstAt + i })))
  const payments = await Promise.all(
    ids.slice(0, 200).map(id => registry.encode(schemaId, { order: `A-${id}`, cents: (id * 7919) % 15_000, currency: 'EUR' })),
  )
  await Promise.all(payments.map((value, i) => producer.send({ topic: 'payments', partition: i % 2, key: `A-${ids[i]}`, value })))
  await Promise.all(ids.slice(0, 9).map(id => producer.send(deadLetter(id))))
  await admin.alterGroupOffsets('billing', [
    { topic: 'payments', partition: 0, offset: 100 },
    { topic: 'payments', partition: 1, offset: 12 },
  ])
  await admin.deleteRecords([{ topic: 'payments', partition: 1, beforeOffset: 40 }])
  return kafka
}

function deadLetter(id: number) {
  const [error, message] = FAILURES[id % FAILURES.length]!
  const { key, value, headers } = order(id)
  const origin = { 'dlq.topic': 'orders', 'dlq.partition': '0', 'dlq.offset': String(id - FIRST_ORDER), 'dlq.group': 'shipping' }
  return { topic: 'orders.failed', key, value, headers: { ...headers, ...origin, 'dlq.error': error, 'dlq.message': message } }
}

/**
 * Leaves a transaction of `invoicing-1` open in `invoices`.
 * @returns the function that lets its producer go on
 */
export function leaveTransactionOpen(kafka: Kafka): Promise<() => void> {
  const producer = kafka.producer({ transactionalId: 'invoicing-1', transactionTimeoutMs: 900_000 })
  return new Promise((opened, failed) => {
    const body = producer.transaction(async transaction => {
      await transaction.send({ topic: 'invoices', key: 'A-1000', value: 'invoice for A-1000' })
      await new Promise<void>(goOn => opened(goOn))
    })
    // Once it is open, an error only says that somebody has aborted it.
    body.catch(failed)
  })
}
