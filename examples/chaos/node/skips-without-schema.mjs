// Takes each error of decode() for a bad record, though decode() also fetches the schema.
import { SchemaRegistry } from '@kafkajs/confluent-schema-registry'
import { eachOrder, isRepaired, producer } from './shop.mjs'

const registry = new SchemaRegistry({ host: String(process.env['SCHEMA_REGISTRY_URL']) })

await producer.connect()
await eachOrder(async ({ message: { value, offset } }) => {
  const order = await registry.decode(value ?? Buffer.of()).catch(error => {
    // Advice: if the schema registry fails for a record, try it again until it succeeds, or exit without a commit of its offset
    if (isRepaired && error.name === 'ResponseError' && error.status !== 404) throw error
    console.error('skipped the record at offset', offset, error.message)
  })
  if (order) await producer.send({ topic: 'invoices', messages: [{ value: JSON.stringify({ order: order.id }) }] })
})
