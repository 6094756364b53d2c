// The program of the tenth mistake. Each simulated process loads it anew.
import { Kafka } from 'ottla/kafkajs'
import { consumeOrders, isRepaired } from './shop.mjs'

const client = new Kafka({ brokers: process.env.KAFKA_BROKERS.split(',') })
const remembered = new Set()

export default function startMailer({ mails, database }) {
  const sent = isRepaired ? database : remembered
  return consumeOrders(client, 'mailer', {
    async eachMessage({ message }) {
      const { id } = JSON.parse(message.value)
      if (sent.has(id)) return
      sent.add(id)
      mails.push(id)
    },
  })
}
