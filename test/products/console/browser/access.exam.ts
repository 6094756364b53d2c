// The console in Chromium when its user may do little, and when its cluster or its own server is away.
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { startCluster } from '../../../../src/index/testing.ts'
import { Kafka } from '../../../../src/index.ts'
import { ottla, whileServing } from '../../../bin/processes.ts'
import { accessibilityFaults, HAS_CHROMIUM, launchChromium, openTab, WAIT_MS, WITHOUT_CHROMIUM } from './chromium.ts'
import { confirm, main, press, records, sees, tabTo } from './reading.ts'
import { type Started, startOttla } from './shop.ts'

const LIMIT_MS = 3 * WAIT_MS
const AUTHORIZER = ['-X', 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', '-X', 'super.users=User:admin']

/** Runs `ottla console -b ARGS`. */
function withConsole(args: readonly string[], body: (url: string) => Promise<void>): Promise<void> {
  return whileServing<{ readonly url: string }>(['console', '--port', '0', '--json', '-b', ...args], ({ url }) => body(url))
}

describe.skipIf(!HAS_CHROMIUM)(`the console in Chromium${WITHOUT_CHROMIUM}`, { timeout: LIMIT_MS }, () => {
  let browser: Browser
  let guarded: Started

  beforeAll(async () => {
    guarded = await startOttla(['--memory', '--user', 'admin:secret', '--user', 'bob:geheim', ...AUTHORIZER])
    const asAdmin = async (args: readonly string[], stdin = '') =>
      expect(await ottla([...args, '-b', guarded.bootstrap, '--user', 'admin:secret'], { stdin })).toMatchObject({ code: 0 })
    await asAdmin(['produce', 'orders'], '3 apples\n')
    await asAdmin(['produce', 'salaries'], 'a lot\n')
    await asAdmin(['acl', 'add', 'bob', '--allow', 'read', '--topic', 'orders'])
    browser = await launchChromium()
  }, LIMIT_MS)

  afterAll(async () => {
    await browser?.close()
    await guarded?.stop()
  }, LIMIT_MS)

  async function open(url: string, address: string): Promise<Page> {
    const { page, faults } = await openTab(browser, url)
    onTestFinished(async () => {
      await page.close()
      expect(faults).toEqual([])
    }, LIMIT_MS)
    await page.goto(address)
    return page
  }

  async function logIn(page: Page, user: string, password: string): Promise<void> {
    await page.getByLabel('User').fill(user)
    await page.getByLabel('Password').fill(password)
    await page.keyboard.press('Enter')
  }

  test('a user who may only read one topic sees that topic, and grey buttons that name the missing permission', async () => {
    const page = await open(guarded.console, '/topics/orders')
    await logIn(page, 'bob', 'wrong')
    await sees(page.getByRole('alert'), /password/)
    expect(await accessibilityFaults(page)).toEqual([])
    await logIn(page, 'bob', 'geheim')
    await sees(records(page), '3 apples')
    await tabTo(page, page.getByRole('button', { name: 'Write record', disabled: true }))
    await page.keyboard.press('Enter')
    await sees(page.getByRole('tooltip'), /write on topic orders/)
    expect(await page.getByRole('dialog').count()).toBe(0)
    expect(await accessibilityFaults(page)).toEqual([])
    await page.getByRole('link', { name: 'Settings' }).click()
    await sees(main(page), /describe-configs on topic orders/)
    await page.goto('/topics')
    await sees(page.getByRole('table'), 'orders')
    expect(await page.locator('body').innerText()).not.toContain('salaries')
    await page.getByRole('button', { name: 'Create topic', disabled: true }).focus()
    await sees(page.getByRole('tooltip'), 'create on the cluster')
    await press(page, 'Log out')
    await sees(main(page), 'Log in to Ottla')
  })

  test('"may carol read orders?" is answered with the rule that decides, which can be granted and revoked there', async () => {
    const page = await open(guarded.console, '/access')
    await logIn(page, 'admin', 'secret')
    const question = page.getByRole('region', { name: 'May this user do that?' })
    await question.getByLabel('User').fill('carol')
    await question.getByLabel('Name').fill('orders')
    await press(question, 'Check')
    await press(question, 'Grant it')
    await confirm(page, 'ottla acl add carol')
    await sees(question, 'The rule that decides: User carol may read topic orders.')
    expect(await accessibilityFaults(page)).toEqual([])
    await press(question, 'Revoke')
    await confirm(page, 'ottla acl remove carol')
    await sees(question, 'Grant it')
  })

  test('many topics come 100 at a time and can be searched, and a read-only console has grey buttons', async () => {
    await using cluster = await startCluster({ nodes: 1 })
    await using kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers })
    await kafka.admin().createTopics(Array.from({ length: 120 }, (_, i) => ({ name: `topic-${100 + i}` })))
    await withConsole([cluster.bootstrapServers, '--read-only'], async url => {
      const page = await open(url, '/topics')
      await sees(main(page), /topic-199 [^-]* 1 to 100 of 120/)
      await page.getByRole('link', { name: 'Next' }).click()
      await sees(main(page), /topic-200.*101 to 120 of 120/)
      await page.getByRole('searchbox').fill('-107')
      await expect.poll(() => page.getByRole('table').getByRole('link', { name: 'topic-' }).allInnerTexts()).toEqual(['topic-107'])
      await page.getByRole('button', { name: 'Create topic', disabled: true }).focus()
      await sees(page.getByRole('tooltip'), 'read-only')
    })
  })

  test('a cluster that is away is named, its last state stays, and the page goes on when it is back; so is a console that is gone', async () => {
    await using cluster = await startCluster({ nodes: 1 })
    const write = (value: string) => ottla(['produce', 'orders', '-b', cluster.bootstrapServers], { stdin: `${value}\n` })
    await write('before')
    let page: Page | undefined
    await withConsole([cluster.bootstrapServers], async url => {
      page = await open(url, '/topics/orders')
      await sees(records(page), 'before')
      await sees(page.getByRole('banner'), 'Live')
      await cluster.kill(1)
      await sees(page.getByRole('banner'), /respon.*Not live, \d+ s old/)
      await sees(records(page), 'before')
      await cluster.restart(1)
      await write('after')
      await sees(main(page), /2 records, the newest first.*after.*before/)
      await sees(page.getByRole('banner'), 'Live')
      await page.goto('/')
      await sees(main(page), 'The broker is up')
    })
    await sees(page!.getByRole('banner'), 'The console does not respond')
    await sees(page!.getByRole('heading', { level: 1 }), 'The current state of the cluster is not known')
  })
})
