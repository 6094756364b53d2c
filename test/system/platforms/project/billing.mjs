// A correct program for the chaos experiment: an order counts as consumed only when its invoice is acknowledged.
import { Kafka } from 'ottla'

const kafka = new Kafka({ bootstrapServers: process.env.KAFKA_BROKERS })
const producer = kafka.producer()
const consumer = kafka.consumer({ groupId: 'billing', autoOffsetReset: 'earliest' })
consumer.subscribe(['orders'])
await consumer.run({ each: ({ value }) => producer.send({ topic: 'invoices', value }) })
