// A test for Testcontainers, of which only the import has changed.
import { Kafka, logLevel } from 'kafkajs'
import { KafkaContainer } from 'ottla/testing'
import { expect, test } from 'vitest'

test('a topic gets the partitions of the variable', async () => {
  await using container = await new KafkaContainer('confluentinc/cp-kafka:7.9.0')
    .withKraft()
    .withEnvironment({ KAFKA_NUM_PARTITIONS: '3' })
    .withExposedPorts(9093)
    .start()
  const admin = new Kafka({ brokers: [`${container.getHost()}:${container.getMappedPort(9093)}`], logLevel: logLevel.ERROR }).admin()
  await admin.createTopics({ topics: [{ topic: 'orders' }] })
  expect(await admin.fetchTopicOffsets('orders')).toHaveLength(3)
  await admin.disconnect()
})
