// The pages of the console in Chromium, on a cluster of three processes. Each test has a tab of its own.
import type { Browser, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import type { Kafka } from '../../../../src/index.ts'
import { ottla } from '../../../bin/processes.ts'
import {
  accessibilityFaults,
  HAS_CHROMIUM,
  launchChromium,
  NARROW,
  openTab,
  sidewaysPixels,
  type Tab,
  WAIT_MS,
  WIDE,
  WITHOUT_CHROMIUM,
} from './chromium.ts'
import { confirm, main, press, records, sees, setHidden, tabTo, topDialog } from './reading.ts'
import { leaveTransactionOpen, openShop, type Started, startOttla } from './shop.ts'

const LIMIT_MS = 3 * WAIT_MS

describe.skipIf(!HAS_CHROMIUM)(`the console in Chromium${WITHOUT_CHROMIUM}`, { timeout: LIMIT_MS, shuffle: false }, () => {
  let browser: Browser
  let cluster: Started
  let kafka: Kafka
  let endTransaction: () => void
  let tab: Tab
  let page: Page

  beforeAll(async () => {
    cluster = await startOttla(['-n', '3', '--schema-registry', '0'])
    kafka = await openShop(cluster)
    endTransaction = await leaveTransactionOpen(kafka)
    browser = await launchChromium()
  }, LIMIT_MS)

  afterAll(async () => {
    await browser?.close()
    endTransaction?.()
    await kafka?.close()
    await cluster?.stop()
  }, LIMIT_MS)

  beforeEach(async () => {
    tab = await openTab(browser, cluster.console)
    page = tab.page
  }, LIMIT_MS)

  afterEach(async () => {
    await page.close()
    expect(tab.faults).toEqual([])
  }, LIMIT_MS)

  /** Checks the page as it is, wide and light, and then narrow and dark. */
  async function expectUsable(): Promise<void> {
    for (const [viewport, colorScheme] of [
      [NARROW, 'dark'],
      [WIDE, 'light'],
    ] as const) {
      await page.setViewportSize(viewport)
      await page.emulateMedia({ colorScheme })
      await expect.poll(() => sidewaysPixels(page)).toBe(0)
      expect(await accessibilityFaults(page)).toEqual([])
    }
  }

  async function createTopic(name: string, values: readonly string[]): Promise<(value: string) => Promise<unknown>> {
    await kafka.admin().createTopics([{ name, numPartitions: 1 }])
    const producer = kafka.producer()
    const write = (value: string) => producer.send({ topic: name, value })
    await Promise.all(values.map(write))
    return write
  }

  test.each([
    ['/', /Needs attention.*billing.*Broker 3/],
    ['/topics', /orders healthy 3 3 600/],
    ['/topics/orders', /100 records, the newest first.*"id": "A-1599"/],
    ['/topics/payments', /Group billing has an offset before the first record of payments-1/],
    ['/topics/invoices', /1 record waits behind the open transaction invoicing-1/],
    ['/topics/payments/0/3', /Avro.*Payment, version 2.*"order": "A-1006".*billing has read it/],
    ['/topics/orders/partitions', /Broker \d leads Broker \d in sync/],
    ['/topics/orders/settings', /retention\.ms How long records are kept 30 days changed 7 days/],
    ['/groups', /billing.*consumer/],
    ['/groups/billing', /before the first record.*Lag 60 records wait now/],
    ['/failed', /orders\.failed 9/],
    ['/failed/orders.failed', /CardDeclined The bank refused the card See one orders shipping 6/],
    ['/transactions', /invoicing-1.*partition 0 of invoices/],
    ['/schemas', /payments-value Avro payments 2/],
    ['/schemas/payments-value', /lines? added.*currency/],
    ['/access', /May this user do that\?.*There is no quota/],
  ])('%s shows the shop, meets WCAG AA in light and dark, and fits 390 and 1,440 pixels', async (address, words) => {
    await page.goto(address)
    await sees(main(page), words)
    await expectUsable()
  })

  test('a concern that is expected moves to the end of the page, also after a reload; lost records cannot be expected', async () => {
    const rowOf = (text: string) => page.getByRole('listitem').filter({ hasText: text })
    await page.goto('/')
    await rowOf('dead letters wait').getByRole('button', { name: 'This is expected' }).click()
    await page.reload()
    await sees(main(page), /1 of these is expected.*Broker 3.*Expected only in this browser 9 dead letters wait/)
    expect(await rowOf('first record').getByRole('button', { name: 'This is expected' }).count()).toBe(0)
    await expectUsable()
    await press(page, 'Warn me again')
    await sees(main(page), /9 dead letters wait.*Broker 3/)
  })

  test('a newcomer with only a keyboard finds one order, sees why a group stands still, and repairs it', async () => {
    const { keyboard } = page
    await page.goto('/')
    await sees(main(page), 'Broker 1')
    await keyboard.press('/')
    await tabTo(page, page.getByRole('combobox', { name: 'Search topics' }))
    await keyboard.type('orders\n')
    await tabTo(page, page.getByLabel('Filter', { exact: true }))
    await keyboard.type('A-1234\n')
    await sees(main(page), '1 match · 600 records read')
    await tabTo(page, records(page))
    await keyboard.press('Enter')
    await sees(page.getByRole('dialog'), /"id": "A-1234".*source web/)
    await keyboard.press('Escape')
    await records(page).and(page.locator(':focus')).waitFor()

    await tabTo(page, page.getByRole('link', { name: 'Now', exact: true }))
    await keyboard.press('Enter')
    await tabTo(page, page.getByRole('listitem').filter({ hasText: 'billing' }).getByRole('link', { name: 'See why' }))
    await keyboard.press('Enter')
    await sees(page.getByRole('region', { name: 'Why it is stalled' }), /billing.*first record/)
    await tabTo(page, page.getByRole('button', { name: 'Repair' }).first())
    await keyboard.press('Enter')
    await sees(topDialog(page), /What will happen.*ottla group reset-offsets billing/)
    const offsets = async () => (await kafka.admin().listGroupOffsets('billing')).map(({ offset }) => offset).sort()
    expect(await offsets()).toEqual([100, 12])
    await expectUsable()
    await tabTo(page, topDialog(page).getByRole('button', { name: 'Move offset' }))
    await keyboard.press('Enter')
    await sees(topDialog(page), 'Done.')
    await keyboard.press('Enter')
    await sees(page.getByRole('table', { name: 'Positions' }), /payments 1 40 60/)
    expect(await offsets()).toEqual([100, 40])
  })

  test('the address holds the filter, the start and the open record; back, reload and addresses of 0.2.0 restore them', async () => {
    await page.goto('/topics/orders?text=A-1234&from=&partition=')
    await sees(main(page), '1 match · 600 records read')
    await page.getByLabel('Filter', { exact: true }).fill('value.total > 149 and header.source = "web"')
    await page.getByLabel('From', { exact: true }).fill('beginning')
    await press(page, 'Find')
    await sees(main(page), /[2-9] matches · 600 records read/)
    await records(page).first().click()
    await page.reload()
    await sees(page.getByRole('dialog'), /"total": 149\./)
    await page.goBack()
    await page.goBack()
    await sees(main(page), '1 match · 600 records read')
    expect(await page.getByLabel('Filter', { exact: true }).inputValue()).toBe('A-1234')
  })

  test('a hidden field is neither on the page nor in the export', async () => {
    await page.goto('/topics/orders?filter=A-1234&hide=value.card')
    await sees(records(page), /A-1234.*"card": "\(hidden\)"/)
    const [download] = await Promise.all([page.waitForEvent('download'), page.getByRole('link', { name: 'Export' }).click()])
    const exported = Buffer.concat(await (await download.createReadStream()).toArray()).toString()
    expect([exported.trim().split('\n').length, exported.includes('A-1234'), exported.includes('last4')]).toEqual([1, true, false])
  })

  test('"Send again" shows no hidden field', async () => {
    await page.goto('/topics/orders?filter=A-1234&hide=header.none&hide=value.card')
    await records(page).first().click()
    await press(page, 'Send again')
    await sees(topDialog(page), 'What will happen')
    expect(await page.locator('body').innerText()).not.toContain('last4')
  })

  test('times are local or in UTC, and the choice of zone and theme outlasts a reload', async () => {
    await createTopic('times', [])
    await kafka.producer().send({ topic: 'times', value: 'noon', timestamp: Date.UTC(2026, 0, 31, 12) })
    await page.goto('/topics/times')
    await sees(records(page), '2026-01-31 13:00')
    await page.getByLabel('Times', { exact: true }).selectOption('UTC')
    await page.getByLabel('Theme').selectOption('Dark')
    await page.reload()
    await sees(records(page), '2026-01-31 12:00')
    expect(await page.evaluate('getComputedStyle(document.documentElement).colorScheme')).toBe('dark')
  })

  test('new records come on top, but move nothing that is being read, and none is lost in a pause', async () => {
    const write = await createTopic('live', ['first'])
    await page.goto('/topics/live')
    await sees(records(page), 'first')
    await write('second')
    await sees(records(page), /second.*first/)
    await records(page).first().hover()
    const before = await records(page).first().boundingBox()
    await write('third')
    await sees(main(page), '1 new')
    expect(await records(page).filter({ hasText: 'second' }).boundingBox()).toEqual(before)
    await press(page, '1 new')
    await press(page.getByRole('banner'), 'Pause')
    await sees(page.getByRole('banner'), 'Paused')
    await write('fourth')
    await press(page, 'Follow')
    await sees(main(page), /4 records, the newest first.*fourth.*third.*second.*first/)
  })

  test('a hidden tab asks nothing, and its search goes on where it was', async () => {
    const write = await createTopic('forgotten', ['hit 1', 'miss'])
    await page.clock.install()
    await page.goto('/topics/forgotten?filter=hit')
    await sees(main(page), '1 match · 2 records read')
    await page.evaluate(`window.calls = []
      const [ask, Source] = [fetch, EventSource]
      window.fetch = (...args) => (calls.push(args[0]), ask(...args))
      window.EventSource = function (url) { calls.push(url); return new Source(url) }`)
    await setHidden(page, true)
    await page.clock.runFor(1000)
    await page.evaluate('calls.length = 0')
    await write('hit 2')
    await page.clock.runFor(120_000)
    expect(await page.evaluate('calls')).toEqual([])
    await sees(main(page), '1 match · 2 records read')
    await setHidden(page, false)
    await sees(main(page), '2 matches · 3 records read')
  })

  test('a topic is created, written to, changed, emptied and deleted, each after its preview', async () => {
    const field = (label: string) => topDialog(page).getByLabel(label, { exact: true })
    const topicNames = async () => (await kafka.admin().listTopics()).map(({ name }) => name)
    await page.goto('/topics')
    await press(page, 'Create topic')
    await field('Name').fill('returns')
    await field('Partitions').fill('1')
    await sees(topDialog(page), 'ottla topic create returns')
    expect(await topicNames()).not.toContain('returns')
    await confirm(page, 'returns')
    await press(page, 'Write record')
    await field('Key').fill('alice')
    await field('Value').fill('{"id":12345678901234567890}')
    await field('Headers').fill('source=phone')
    await confirm(page, 'ottla produce returns')
    await records(page).click()
    await sees(page.getByRole('dialog'), /alice.*"id": 12345678901234567890.*source phone/)
    await press(page, 'Send again')
    await field('Value').fill('corrected')
    await confirm(page, 'returns')
    await press(page, 'Close')
    await page.mouse.move(0, 0)
    await sees(records(page), /alice corrected.*alice \{/)
    await press(page, 'Write record')
    await field('Key').fill('alice')
    await topDialog(page).getByLabel('No value').check()
    await confirm(page, 'tombstone')
    await page.mouse.move(0, 0)
    await sees(records(page), 'alice no value (tombstone)')

    await page.getByRole('link', { name: 'Partitions' }).click()
    await press(page, 'Add partitions')
    await confirm(page, 'ottla topic alter returns')
    const added = page.getByRole('row').filter({ has: page.getByRole('button', { name: 'Move partition 1' }) })
    await sees(added, 'healthy')
    const follower = /Broker \d(?= in sync)/.exec((await added.innerText()).replace(/\s+/g, ' '))![0]
    await press(added, 'Move')
    await field('Leader').selectOption(follower)
    await confirm(page, 'ottla partition')
    await sees(added, `${follower} leads`)
    await page.getByRole('link', { name: 'Settings' }).click()
    await press(page, 'Change retention.ms')
    await field('retention.ms').fill('12h')
    await confirm(page, '12 hours')
    await sees(main(page), '12 hours changed')
    await press(page, 'Empty topic')
    await confirm(page, '3 records')
    await sees(main(page), 'Records 0')
    await press(page, 'Delete topic')
    await confirm(page, 'ottla topic delete returns')
    await page.waitForURL('/topics')
    await expect.poll(topicNames).not.toContain('returns')
  })

  test('offsets are moved with a preview of what is read again, and one record is skipped', async () => {
    await createTopic('replayed', ['a', 'b', 'c'])
    await kafka.admin().alterGroupOffsets('replayer', [{ topic: 'replayed', partition: 0, offset: 3 }])
    await page.goto('/groups/replayer')
    await sees(main(page), 'replayed 0 3 0')
    await press(page, 'Move offsets')
    await topDialog(page).getByLabel('Move to').selectOption('beginning')
    await confirm(page, 'reads 3 records again')
    await sees(main(page), 'replayed 0 0 3')
    await press(page, 'Skip one record')
    await confirm(page, 'replayer')
    await sees(main(page), 'replayed 0 1 2')
  })

  test('the failed records of one error are sent back, a transaction is aborted, and a schema is checked and added', async () => {
    await page.goto('/failed/orders.failed')
    await press(page, 'Send back: TimeoutError')
    await confirm(page, '3 records')
    await sees(main(page), 'Not sent back 6 Sent back 3')
    await page.getByRole('link', { name: 'Transactions' }).click()
    await press(page.getByRole('listitem').filter({ hasText: 'invoicing-1' }), 'Abort')
    await confirm(page, 'invoicing-1')
    await sees(main(page), 'No transaction is open')
    await page.goto('/schemas/payments-value')
    await page.getByLabel('Schema', { exact: true }).fill('{"type":"record","name":"Payment","fields":[{"name":"iban","type":"string"}]}')
    await press(page, 'Check compatibility')
    await sees(main(page), /It is not compatible.*iban/)
    await page.getByLabel('Schema', { exact: true }).fill('{"type":"record","name":"Payment","fields":[]}')
    await press(page, 'Add version')
    await confirm(page, 'payments-value')
    await sees(main(page), 'Latest version 3')
    await sees(page.locator('del'), 'currency')
  })

  test('names and values that look like HTML are shown as text', async () => {
    const markup = `<img src=x onerror=alert(1)>"'</script><b>${'long'.repeat(40)}`
    await createTopic('markup', [])
    await kafka
      .producer()
      .send({ topic: 'markup', key: markup, value: JSON.stringify({ [markup]: markup }), headers: { [markup]: markup } })
    await kafka.admin().alterGroupOffsets(markup, [{ topic: 'markup', partition: 0, offset: 0 }])
    const expectText = async (place = main(page)) => {
      await sees(place, markup)
      expect(await page.locator('main img, dialog img, b, body script').count()).toBe(0)
      await expect.poll(() => sidewaysPixels(page)).toBe(0)
    }
    await page.setViewportSize(NARROW)
    await page.goto(`/topics/markup/0/0?filter=${encodeURIComponent('onerror')}`)
    await expectText(page.getByRole('dialog'))
    await page.getByRole('dialog').getByRole('link', { name: markup }).click()
    await expectText(page.getByRole('heading', { level: 1 }))
    await expect.poll(() => page.title()).toBe(`${markup} – Ottla`)
    await press(page, 'Delete')
    await expectText(topDialog(page).locator('.preview'))
    await page.goto('/groups')
    await expectText()
  })

  test('a page whose stream of events is refused goes on by asking', async () => {
    const write = await createTopic('unpushed', ['one'])
    await page.route('**/api/events?*', route => route.abort())
    await Promise.all([page.waitForRequest('**/api/events?*'), page.goto('/topics?search=unpushed')])
    await write('two')
    await sees(page.locator('td[data-title=Records]'), /^2$/)
  })

  test('a part that fails says so and comes back by itself, while the rest of the page goes on', async () => {
    await page.route('**/api/config/describe?*', route => route.fulfill({ status: 500, json: { kind: 'internal', error: 'It broke.' } }))
    await page.goto('/topics/payments/settings')
    await sees(main(page), /Partitions 2.*It broke\. Trying again/)
    await page.unrouteAll()
    await sees(main(page), 'retention.ms')
  })

  test('a killed broker is the first sentence, and the button beside it starts the broker again', async () => {
    const { servedBy } = (await (await fetch(`${cluster.console}/api/session`)).json()) as { readonly servedBy: number | null }
    const victim = servedBy === 3 ? 2 : 3
    const node = page.locator(`[data-node="${victim}"]`)
    await page.goto('/')
    await node.and(page.locator('[data-state=up]')).waitFor()
    expect((await ottla(['node', 'kill', String(victim), '--data', cluster.directory])).code).toBe(0)
    await sees(page.getByRole('heading', { level: 1 }), /1 of 3 brokers is down; nothing is lost/)
    await sees(node, 'down')
    await sees(page.getByRole('region', { name: 'Events' }), new RegExp(`${victim} is down`))
    await expectUsable()
    await press(page.getByRole('region', { name: 'Needs attention' }), `Start broker ${victim}`)
    await confirm(page, `ottla node start ${victim}`)
    await node.and(page.locator('[data-state=up]')).waitFor()
  })

  test('"Break it" draws a topic with its group, and its buttons kill, start, pause and resume a broker', async () => {
    const change = async (verb: string, state: string) => {
      await press(page, `${verb} broker 1`)
      await confirm(page, `ottla node ${verb.toLowerCase()} 1`)
      await page.locator(`[data-node="1"][data-state=${state}]`).waitFor()
    }
    await page.goto('/break?topic=payments')
    await page.locator('[data-group=billing]').waitFor()
    await change('Kill', 'killed')
    await page.locator('[data-state=running] [data-partition="0"][data-role=leader]').waitFor()
    await expectUsable()
    await change('Start', 'running')
    await change('Pause', 'paused')
    await change('Resume', 'running')
  })
})
