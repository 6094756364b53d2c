// `npm run prove -- pictures`: draws the pictures of the console in docs/screens from a real run. It takes about two minutes,
// because the chart needs records to have flowed.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Page } from 'playwright-core'
import type { Kafka } from '../../../../src/index.ts'
import { ottla } from '../../../bin/processes.ts'
import { launchChromium, openTab } from './chromium.ts'
import { FIRST_ORDER, ORDER_COUNT, openShop, order, startOttla } from './shop.ts'

const FLOW_MS = 70_000

/** Writes orders and page views at a pace that rises and falls, and lets two groups read them. */
async function trade(kafka: Kafka, signal: AbortSignal): Promise<void> {
  const runs = Object.entries({ shipping: 'orders', analytics: 'page-views' }).map(([groupId, topic]) => {
    const consumer = kafka.consumer({ groupId, autoOffsetReset: 'earliest' })
    consumer.subscribe([topic])
    return consumer.run({ each: () => {}, signal })
  })
  const producer = kafka.producer()
  for (let step = 0; !signal.aborted; step++) {
    const views = Array.from({ length: Math.round(24 + 8 * Math.sin(step / 25)) }, (_, i) => ({ topic: 'page-views', value: `/tea/${i}` }))
    await Promise.all([sleep(250), ...[order(FIRST_ORDER + ORDER_COUNT + step), ...views].map(record => producer.send(record))])
  }
  await Promise.all(runs)
}

async function draw(page: Page, name: string, words: string): Promise<void> {
  await page.getByText(words).first().waitFor()
  await page.getByText('Live,').waitFor()
  await page.screenshot({ path: `docs/screens/console-${name}.png` })
}

const cluster = await startOttla(['-n', '3', '--schema-registry', '0'])
try {
  await using kafka = await openShop(cluster)
  await using browser = await launchChromium()
  const { page } = await openTab(browser, cluster.console, { viewport: { width: 1280, height: 1010 } })
  const stop = new AbortController()
  const trading = trade(kafka, stop.signal)
  await page.goto('/')
  await sleep(FLOW_MS)
  await ottla(['node', 'kill', '3', '--data', cluster.directory])
  await sleep(10_000)
  await draw(page, 'now', '1 of 3 brokers is down')
  await page.setViewportSize({ width: 1280, height: 810 })
  await page.goto('/break?topic=orders')
  await draw(page, 'break', 'shipping')
  await page.setViewportSize({ width: 1280, height: 590 })
  await page.goto('/groups/billing')
  await draw(page, 'group', 'before the first record')
  await page.emulateMedia({ colorScheme: 'dark' })
  await page.goto(`/topics/orders?${new URLSearchParams({ filter: 'value.total > 100' })}`)
  await draw(page, 'records', 'matches ·')
  stop.abort()
  await trading
} finally {
  await cluster.stop()
}
