// Follows the advice for kafkajs, and commits no order before its invoice is acknowledged.
import { consumer, producer } from './shop.mjs'

await producer.connect()
await consumer.connect()
await consumer.subscribe({ topic: 'orders', fromBeginning: true })
await consumer.run({
  // Advice: await the work and each send() in eachMessage, and do not catch their errors
  async eachMessage({ message }) {
    const value = JSON.stringify({ order: JSON.parse(String(message.value)).id })
    await producer.send({ topic: 'invoices', messages: [{ key: message.key, value }] })
  },
})
