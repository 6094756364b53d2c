// mailer.mjs remembers in a variable which mails it has sent. In a usual test the variable survives each restart; here it does not.
import { simulationTest } from 'ottla/simulation'
import { OPTIONS, sendOrders } from './shop.mjs'

simulationTest('each order gets one mail', OPTIONS, async ({ run, kafka, sleep, expect }) => {
  const mails = []
  await kafka.createTopic({ name: 'orders' })
  run('mailer', './mailer.mjs', { argument: { mails, database: new Set() } })
  await sendOrders({ kafka, sleep })
  await expect(kafka).toHaveLag('mailer', 0)
  expect(mails, 'Mails').toHaveNoDuplicates()
})
