// Makes its idempotency key of the offset, which the records of other partitions have too.
import { eachOrder, isRepaired } from './shop.mjs'

await eachOrder(async ({ message }) => {
  const body = String(message.value)
  // Advice: derive the idempotency key from the record's id, so that only a retry has the same key
  const headers = { 'Idempotency-Key': `charge-${isRepaired ? JSON.parse(body).id : message.offset}` }
  const response = await fetch(`${process.env['PAYMENTS_URL']}/charges`, { method: 'POST', headers, body })
  const text = await response.text()
  if (!response.ok) throw new Error(text)
})
