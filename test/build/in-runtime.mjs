// runtimes.exam.ts runs this file under `bun test` and `deno test`.
import assert from 'node:assert/strict'
import { describe } from 'node:test'
import { Kafka, startNode } from 'ottla'
import { kafkaTest, test } from 'ottla/node-test'

const SLOW = { timeout: 120_000 }

function defineTwoTests() {
  for (const nth of [1, 2])
    test(`test ${nth} finds no topic of an earlier test`, SLOW, async ({ kafka, topic }) => {
      const client = new Kafka({ bootstrapServers: kafka.brokers.join() })
      assert.deepEqual(
        (await client.admin().listTopics()).map(({ name }) => name),
        [topic],
      )
      await client.close()
    })
}

defineTwoTests()
describe('in a suite', defineTwoTests)

kafkaTest({ nodes: 3, tls: true, users: { alice: 'a' }, timeoutMs: 60_000 })(
  'records of each codec pass TLS and a login, and outlive their leader',
  SLOW,
  async ({ kafka, topic }) => {
    const values = ['gzip', 'snappy', 'lz4', 'zstd', 'none'].map(compression => ({ compression, value: compression.repeat(80_000) }))
    const client = new Kafka({ bootstrapServers: kafka.brokers.join(), tls: kafka.tls, sasl: kafka.sasl })
    for (const { compression, value } of values) await client.producer({ compression }).send({ topic, value })
    await kafka.cluster.kill(kafka.cluster.leaderOf(topic))
    const consumer = client.consumer({ groupId: 'readers', autoOffsetReset: 'earliest' })
    consumer.subscribe([topic])
    for await (const record of consumer) {
      assert.ok(String(record.value) === values.shift().value)
      if (values.length === 0) break
    }
    await client.close()
  },
)

test('a node serves its metrics', SLOW, async () => {
  const node = await startNode({ memory: true, config: { 'http.listener': '0' } })
  assert.match(await (await fetch(`${node.http}/metrics`)).text(), /process_resident_memory_bytes \d/)
  await node.close()
})

test('simulations say that they need Node', SLOW, () => assert.rejects(import('ottla/simulation'), /Simulations need Node/))
