// A correct program for chaos runs. Its arguments choose what it does beside writing an invoice for each order.
import { appendFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { gunzipSync } from 'node:zlib'
import { Kafka } from 'ottla'
import pg from 'pg'

const [mode, path] = process.argv.slice(2)
const kafka = new Kafka({ bootstrapServers: process.env.SHOP_BROKERS ?? process.env.KAFKA_BROKERS })
const producer = kafka.producer()
const consumer = kafka.consumer({ groupId: 'billing', autoOffsetReset: 'earliest', autoCommitIntervalMs: 500 })

const pool = new pg.Pool({ connectionString: process.env.SHOP_DATABASE })
if (mode === 'stock') await pool.query('SELECT 1')

const WORK = {
  stock: ({ value }) => pool.query('INSERT INTO größen VALUES ($1, true)', [JSON.parse(value).id]),
  plain: ({ value }) => producer.send({ topic: 'invoices', value }),
  packed: ({ value }) => producer.send({ topic: 'invoices', value: gunzipSync(value) }),
  // It skips free orders, and sends those without a total to the dead letters.
  filter({ value }) {
    const { total, order } = JSON.parse(value)
    if (total !== 0) return producer.send({ topic: total === undefined ? 'failures' : 'invoices', key: order.id, value: 'x' })
  },
  async avro({ value }) {
    const { schema } = await (await fetch(`${process.env.SCHEMA_REGISTRY_URL}/schemas/ids/${value.readInt32BE(1)}`)).json()
    if (JSON.parse(schema).name === 'Order') await producer.send({ topic: 'invoices', value })
  },
  http: ({ value }) => appendFileSync(`${path}/ids`, `${JSON.parse(value).id}\n`),
}

if (mode === 'http') {
  const server = createServer(async (request, response) => {
    await producer.send({ topic: 'jobs', value: Buffer.concat(await request.toArray()) })
    response.end()
  })
  await kafka
    .admin()
    .createTopics([{ name: 'jobs' }])
    .catch(() => {})
  server.listen(0, '127.0.0.1', () => appendFileSync(`${path}/ports`, `${server.address().port}\n`))
}
consumer.subscribe([mode === 'http' ? 'jobs' : 'orders'])
await consumer.run({ each: WORK[mode] })
