// The producer of kafkajs gives up when its retries are used up, and the program only logs that.
import { Kafka } from 'kafkajs'
import { simulationTest } from 'ottla/simulation'
import { IDS, isRepaired, OPTIONS } from './shop.mjs'

async function sendEvents(brokers) {
  const producer = new Kafka({ brokers, requestTimeout: 1000, retry: { retries: 1 } }).producer()
  async function publish(id) {
    try {
      await producer.connect()
      await producer.send({ topic: 'events', messages: [{ value: JSON.stringify({ id }) }] })
    } catch (error) {
      console.error(`event ${id} was not sent: ${error.message}`)
      if (isRepaired) await publish(id)
    }
  }
  for (const id of IDS) await publish(id)
}

simulationTest('each event is published', OPTIONS, async ({ run, kafka }) => {
  await kafka.createTopic({ name: 'events' })
  await new Promise(resolve => run('outbox', () => sendEvents(kafka.brokers).then(resolve), { restarts: false }))
  for (const id of IDS) await kafka.next('events', event => event.id === id, { timeoutMs: 65_000 })
})
