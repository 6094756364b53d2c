// The producer of kafkajs tries again when an answer is lost, and is not idempotent by default.
import { Kafka } from 'kafkajs'
import { simulationTest } from 'ottla/simulation'
import { IDS, isRepaired, OPTIONS } from './shop.mjs'

async function sendPayments(brokers) {
  const producer = new Kafka({ brokers, retry: { retries: 100 } }).producer({ idempotent: isRepaired })
  await producer.connect()
  for (const id of IDS) await producer.send({ topic: 'payments', messages: [{ value: JSON.stringify({ id }) }] })
}

simulationTest('each payment is written once', OPTIONS, async ({ run, kafka, expect }) => {
  await kafka.createTopic({ name: 'payments' })
  await new Promise(resolve => run('checkout', () => sendPayments(kafka.brokers).then(resolve), { restarts: false }))
  await expect(kafka).toHaveEachOnce('payments', IDS, ({ id }) => id)
})
