// The parts that the Node programs share.
import { Kafka, Partitioners } from 'kafkajs'

export const isRepaired = process.env['REPAIRED'] === '1'

const kafka = new Kafka({ brokers: String(process.env['KAFKA_BROKERS']).split(',') })
export const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
export const consumer = kafka.consumer({ groupId: 'billing' })

// After some errors kafkajs does not start its consumer again. Then the supervisor must.
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

/** @param {import('kafkajs').KafkaMessage} order */
export async function sendInvoice(order) {
  const { id } = JSON.parse(String(order.value))
  await producer.send({ topic: 'invoices', messages: [{ value: JSON.stringify({ order: id }) }] })
}

/** @param {import('kafkajs').EachMessageHandler} eachMessage */
export async function eachOrder(eachMessage) {
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({ eachMessage })
}
