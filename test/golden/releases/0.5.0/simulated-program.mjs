// A program of simulation.mjs. It stores the local hour of each order.
import { Kafka } from 'ottla'

export default function start(hours) {
  const kafka = new Kafka({ bootstrapServers: process.env.KAFKA_BROKERS.split(',') })
  const consumer = kafka.consumer({ groupId: 'billing', autoOffsetReset: 'earliest', sessionTimeoutMs: 6000, heartbeatIntervalMs: 1000 })
  consumer.subscribe(['orders'])
  void consumer.run({
    each({ value }) {
      const { id, timeMs } = JSON.parse(String(value))
      hours.set(id, new Date(timeMs).getHours())
    },
  })
  return () => consumer.close()
}
