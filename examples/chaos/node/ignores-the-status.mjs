// Takes each response for a success, because fetch() does not throw at a status such as 503.
import { eachOrder, isRepaired } from './shop.mjs'

await eachOrder(async ({ message }) => {
  const response = await fetch(`${process.env['PAYMENTS_URL']}/charges`, { method: 'POST', body: String(message.value) })
  const text = await response.text()
  // Advice: check the status of each call.
  // Advice: If the call of a record fails, try it again until it succeeds, or exit without a commit of its offset
  if (isRepaired && !response.ok) throw new Error(text)
})
