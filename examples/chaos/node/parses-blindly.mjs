// Lets the error of JSON.parse leave eachMessage, so kafkajs delivers that record again and again.
import { eachOrder, isRepaired, producer, sendInvoice } from './shop.mjs'

await producer.connect()
await eachOrder(async ({ message }) => {
  try {
    // Advice: parse each record by itself.
    JSON.parse(String(message.value))
  } catch (error) {
    if (!isRepaired) throw error
    // Advice: If its bytes are wrong, log the record or write a dead letter, and go on with the next one.
    return console.error('skipped the record at offset', message.offset, message.value)
  }
  // Advice: Skip no record for another error, such as one of a schema registry
  await sendInvoice(message)
})
