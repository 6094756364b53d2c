// A transaction takes back records and offsets. It does not take back a payment.
import { Kafka } from 'ottla/client'
import { simulationTest } from 'ottla/simulation'
import { isRepaired, OPTIONS, OTTLA_GROUP, sendOrders } from './shop.mjs'

async function startBilling(bootstrapServers, bank) {
  const client = new Kafka({ bootstrapServers })
  const consumer = client.consumer({ groupId: 'billing', autoCommit: false, isolationLevel: 'read_committed', ...OTTLA_GROUP })
  const producer = client.producer({ transactionalId: 'billing' })
  consumer.subscribe(['orders'])
  await consumer.run({
    each: ({ topic, partition, offset, value }) =>
      producer.transaction(async transaction => {
        const { id } = JSON.parse(value)
        bank.charge(id, isRepaired ? { idempotencyKey: `order-${id}` } : {})
        await transaction.send({ topic: 'receipts', value })
        await transaction.commitOffsets(consumer, [{ topic, partition, offset: offset + 1 }])
      }),
  })
}

simulationTest('each order is paid once', OPTIONS, async ({ run, kafka, sleep, expect }) => {
  const payments = new Map()
  const bank = { charge: (id, { idempotencyKey = payments.size }) => payments.set(idempotencyKey, id) }
  for (const name of ['orders', 'receipts']) await kafka.createTopic({ name })
  run('billing', () => startBilling(kafka.brokers, bank))
  await sendOrders({ kafka, sleep })
  await expect(kafka).toHaveLag('billing', 0)
  expect([...payments.values()], 'Paid orders').toHaveNoDuplicates()
})
