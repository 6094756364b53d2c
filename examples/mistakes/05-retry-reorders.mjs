// A record that has failed is sent again later, when newer records of its key are already written.
import { setTimeout } from 'node:timers/promises'
import { Kafka } from 'ottla/client'
import { simulationTest } from 'ottla/simulation'
import { IDS, isRepaired, OPTIONS } from './shop.mjs'

async function sendPrices(bootstrapServers) {
  // The repair leaves retries to the producer, which keeps the order.
  const producer = new Kafka({ bootstrapServers }).producer({ deliveryTimeoutMs: isRepaired ? 600_000 : 1000 })
  async function publish(version) {
    try {
      await producer.send({ topic: 'prices', key: 'apples', value: JSON.stringify({ version }) })
    } catch {
      await setTimeout(1000)
      await publish(version)
    }
  }
  await Promise.all(IDS.map(version => setTimeout(version * 100).then(() => publish(version))))
}

simulationTest('the newest price is the last one', OPTIONS, async ({ run, kafka, expect }) => {
  await kafka.createTopic({ name: 'prices' })
  await new Promise(resolve => run('pricing', () => sendPrices(kafka.brokers).then(resolve), { restarts: false }))
  for (const version of IDS) expect((await kafka.next('prices')).version, 'The next version').toBe(version)
})
