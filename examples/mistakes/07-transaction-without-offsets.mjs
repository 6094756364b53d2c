// The invoices are written in a transaction, but the offsets are committed after it.
import { Kafka } from 'ottla/client'
import { simulationTest } from 'ottla/simulation'
import { IDS, isRepaired, OPTIONS, OTTLA_GROUP, sendOrders } from './shop.mjs'

async function startInvoicing(bootstrapServers) {
  const client = new Kafka({ bootstrapServers })
  const consumer = client.consumer({ groupId: 'invoicing', autoCommit: false, isolationLevel: 'read_committed', ...OTTLA_GROUP })
  const producer = client.producer({ transactionalId: 'invoicing' })
  consumer.subscribe(['orders'])
  await consumer.run({
    async batch(orders) {
      const { topic, partition, offset } = orders.at(-1)
      const offsets = [{ topic, partition, offset: offset + 1 }]
      await producer.transaction(async transaction => {
        for (const { value } of orders) await transaction.send({ topic: 'invoices', value })
        if (isRepaired) await transaction.commitOffsets(consumer, offsets)
      })
      if (!isRepaired) await consumer.commit(offsets)
    },
  })
}

simulationTest('each order gets one invoice', OPTIONS, async ({ run, kafka, sleep, expect }) => {
  for (const name of ['orders', 'invoices']) await kafka.createTopic({ name })
  run('invoicing', () => startInvoicing(kafka.brokers))
  await sendOrders({ kafka, sleep })
  await expect(kafka).toHaveLag('invoicing', 0)
  await expect(kafka).toHaveEachOnce('invoices', IDS, ({ id }) => id)
})
