// The service signs off when it is stopped, but its timer goes on and signs it on again.
import { randomUUID } from 'node:crypto'
import { Kafka } from 'ottla/client'
import { simulationTest } from 'ottla/simulation'
import { isRepaired, OPTIONS, OTTLA_GROUP, sendOrders } from './shop.mjs'

async function startWorker(bootstrapServers, online) {
  const id = randomUUID()
  const consumer = new Kafka({ bootstrapServers }).consumer({ groupId: 'workers', ...OTTLA_GROUP })
  const timer = setInterval(() => online.add(id), 1000)
  process.once('SIGTERM', async () => {
    if (isRepaired) clearInterval(timer)
    online.delete(id)
    await consumer.close()
  })
  consumer.subscribe(['orders'])
  await consumer.run({ each: () => undefined })
}

// A process that is killed cannot sign off, and neither can one that is paused while it is stopped.
const faults = ['stop', 'cut', 'slowLink', 'lostRequest', 'lostAnswer', 'rebalance']

simulationTest('only running workers are online', { ...OPTIONS, faults }, async ({ run, kafka, sleep, expect }) => {
  const online = new Set()
  await kafka.createTopic({ name: 'orders', partitions: 2 })
  run('worker', () => startWorker(kafka.brokers, online), { copies: 2 })
  await sendOrders({ kafka, sleep })
  await expect(kafka).toHaveLag('workers', 0)
  expect(online.size, 'Workers that are online').toBeLessThanOrEqual(2)
})
