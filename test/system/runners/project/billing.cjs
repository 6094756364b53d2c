// The application of these tests: it reads orders and writes an invoice for each, with one of three clients.
// Each has the settings with which its users live through the death of a broker.
exports.startBilling = (client, options) => APPLICATIONS[client](options)

const groupId = 'billing'
const invoiceOf = value => JSON.stringify({ order: JSON.parse(String(value)).id })

const APPLICATIONS = {
  async ottla({ brokers, topic }) {
    const { Kafka } = require('ottla')
    const kafka = new Kafka({ bootstrapServers: brokers })
    const producer = kafka.producer()
    const consumer = kafka.consumer({ groupId, autoOffsetReset: 'earliest' })
    consumer.subscribe([topic])
    const running = consumer.run({ each: ({ value }) => producer.send({ topic: 'invoices', value: invoiceOf(value) }) })
    return async () => {
      await consumer.close()
      await running
      await kafka.close()
    }
  },

  async kafkajs({ brokers, topic }) {
    const { Kafka, logLevel } = require('kafkajs')
    const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { initialRetryTime: 50, retries: 20 } })
    const producer = kafka.producer()
    const consumer = kafka.consumer({ groupId })
    await producer.connect()
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({
      eachMessage: async ({ message }) => {
        await producer.send({ topic: 'invoices', messages: [{ value: invoiceOf(message.value) }] })
      },
    })
    return async () => {
      // When the list of brokers changes, kafkajs 2.2.4 replaces its fetchers. A disconnect meanwhile leaves it in an endless loop.
      await new Promise(resolve => consumer.on(consumer.events.FETCH_START, resolve))
      await consumer.disconnect()
      await producer.disconnect()
    }
  },

  async platformatic({ brokers, topic }) {
    const { Consumer, Producer } = require('@platformatic/kafka')
    const options = { clientId: 'billing', bootstrapBrokers: brokers, retries: 200, retryDelay: 100 }
    const producer = new Producer({ ...options, autocreateTopics: true })
    const timing = { sessionTimeout: 10_000, rebalanceTimeout: 10_000, heartbeatInterval: 500, maxWaitTime: 250 }
    const consumer = new Consumer({ ...options, ...timing, groupId })
    const stream = await consumer.consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest', autocommit: false })
    const running = (async () => {
      for await (const message of stream) {
        await producer.send({ messages: [{ topic: 'invoices', value: Buffer.from(invoiceOf(message.value)) }] })
        await message.commit()
      }
    })()
    return async () => {
      await stream.close()
      await running
      // `close` alone fails if the coordinator has moved, because it does not look for the new one (2.15.0).
      await consumer.leaveGroup(true)
      await consumer.close(true)
      await producer.close()
    }
  },
}
