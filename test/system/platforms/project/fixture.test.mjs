import assert from 'node:assert/strict'
import { kafkaTest } from 'ottla/node-test'

kafkaTest({ timeoutMs: 60_000 })('a record comes back', { timeout: 120_000 }, async ({ kafka, topic }) => {
  await kafka.send(topic, { id: 1 })
  assert.deepEqual(await kafka.next(topic), { id: 1 })
  console.log('the record came back')
})
