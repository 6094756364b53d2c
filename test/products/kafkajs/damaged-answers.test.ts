// If a broker sends damaged answers, programs of kafkajs see errors of kafkajs, within their time and with little memory.
import { expect, test } from 'vitest'
import { realEnv } from '../../../src/env/real/env.ts'
import { silentLogger } from '../../../src/env/real/logger.ts'
import { startNode } from '../../../src/index/start-node.ts'
import { Kafka, type KafkaConfig, logLevel } from '../../../src/products/kafkajs/index.ts'
import { Produce } from '../../../src/protocol/api/00-produce.ts'
import { Fetch } from '../../../src/protocol/api/01-fetch.ts'
import { Metadata } from '../../../src/protocol/api/03-metadata.ts'
import { BrokenBroker, DAMAGES, watchMemory, withBomb } from '../../client/damaged/broken-broker.ts'
import { series } from '../../series.ts'

const HURRY: Partial<KafkaConfig> = { requestTimeout: 1000, authenticationTimeout: 1000, retry: { initialRetryTime: 10, retries: 2 } }

/** Starts a broker with one record in the topic `t`. */
async function start(config: Partial<KafkaConfig> = {}) {
  const broker = await BrokenBroker.listen(realEnv({ logger: silentLogger }), { host: '127.0.0.1', port: 0 })
  const address = `127.0.0.1:${broker.port}`
  const listeners = { listeners: 'PLAINTEXT://127.0.0.1:0', 'advertised.listeners': `PLAINTEXT://${address}` }
  const node = await startNode({ memory: true, config: listeners })
  broker.node = node.listeners[0]!
  const common = { brokers: [address], logLevel: logLevel.NOTHING }
  const producer = new Kafka(common).producer()
  await producer.connect()
  await producer.send({ topic: 't', messages: [{ value: 'x' }] })
  await producer.disconnect()
  const close = async () => {
    await broker.close()
    await node.close()
  }
  return { broker, kafka: new Kafka({ ...common, ...config }), close }
}

// These tests mostly wait for time limits, so they share the time.
test.concurrent.each(series(Object.keys(DAMAGES)))('an answer that %s', async name => {
  const { broker, kafka, close } = await start(HURRY)
  const [admin, producer] = [kafka.admin(), kafka.producer()]
  await producer.connect()
  broker.damage(Produce, DAMAGES[name]!)
  await expect(producer.send({ topic: 't', messages: [{ value: 'x' }] })).rejects.toMatchObject({
    name: 'KafkaJSNumberOfRetriesExceeded',
    cause: { name: expect.stringMatching(/^KafkaJS/) },
  })
  broker.damage(Metadata, DAMAGES[name]!)
  await expect(admin.fetchTopicMetadata()).rejects.toMatchObject({ name: expect.stringMatching(/^KafkaJS/) })
  await Promise.all([admin.disconnect(), producer.disconnect()])
  await close()
})

test('a small batch that unpacks to 200 MiB stops the consumer', async () => {
  const { broker, kafka, close } = await start()
  broker.damage(Fetch, withBomb)
  const consumer = kafka.consumer({ groupId: 'g' })
  const crashed = new Promise<Error>(resolve => consumer.on(consumer.events.CRASH, ({ payload }) => resolve(payload.error)))
  await consumer.connect()
  await consumer.subscribe({ topic: 't', fromBeginning: true })
  const memory = watchMemory()
  await consumer.run({ eachMessage: async () => undefined })
  expect(await crashed).toMatchObject({ name: 'KafkaJSProtocolError', type: 'CORRUPT_MESSAGE' })
  expect(memory.peakMib()).toBeLessThan(200)
  await consumer.disconnect()
  await close()
})
