// The console in Chromium behind nginx, which has nothing but `proxy_pass`, or the usual headers and a login of its own.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { Kafka } from '../../../../src/index.ts'
import { freePort } from '../../../free-ports.ts'
import { HAS_CHROMIUM, launchChromium, openTab, WAIT_MS, WITHOUT_CHROMIUM } from './chromium.ts'
import { confirm, main, press, sees } from './reading.ts'
import { type Started, startOttla } from './shop.ts'

const NGINX = ['nginx', '/usr/sbin/nginx'].find(name => spawnSync(name, ['-v']).status === 0)
const WITHOUT_NGINX = NGINX === undefined ? ' (skipped: nginx is not installed)' : ''
const LIMIT_MS = 3 * WAIT_MS
/** Their cursor is longer than the 8 KB that nginx takes as an address. */
const PARTITIONS = 1000
const GROUP = 'team/billing'

describe.skipIf(!HAS_CHROMIUM || NGINX === undefined)(`behind nginx${WITHOUT_CHROMIUM}${WITHOUT_NGINX}`, { timeout: LIMIT_MS }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-nginx-'))
  let [browser, cluster, kafka, nginx, origin] = [] as unknown as [Browser, Started, Kafka, ChildProcess, string]

  beforeAll(async () => {
    cluster = await startOttla(['--memory', '--user', 'alice:secret'])
    kafka = new Kafka({ bootstrapServers: cluster.bootstrap, sasl: { mechanism: 'plain', username: 'alice', password: 'secret' } })
    await kafka.admin().createTopics([{ name: 'orders', numPartitions: PARTITIONS }])
    await kafka.producer().sendBatch(Array.from({ length: PARTITIONS }, (_, partition) => ({ topic: 'orders', partition, value: 'old' })))
    origin = `http://127.0.0.1:${await freePort()}`
    const pass = `proxy_pass ${new URL(cluster.console).origin}`
    const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(name => `${name}_temp_path ${folder}/${name};`).join(' ')
    chmodSync(folder, 0o755)
    writeFileSync(join(folder, 'users'), 'staff:{PLAIN}door\n')
    writeFileSync(
      join(folder, 'nginx.conf'),
      `daemon off; pid ${folder}/pid; events {}
      http { access_log off; ${paths} server {
        listen ${new URL(origin).host};
        location / { ${pass}; }
        location /tools/kafka/ { ${pass}/; }
        location /guarded/ {
          ${pass}/; auth_basic staff; auth_basic_user_file ${folder}/users;
          proxy_set_header Host $host; proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
        }
      } }`,
    )
    nginx = spawn(NGINX!, ['-e', 'stderr', '-c', join(folder, 'nginx.conf')], { stdio: 'ignore' })
    await vi.waitFor(() => fetch(origin), { timeout: WAIT_MS })
    browser = await launchChromium()
  }, LIMIT_MS)

  afterAll(async () => {
    await browser?.close()
    if (nginx?.kill()) await once(nginx, 'exit')
    await kafka?.close()
    await cluster?.stop()
    rmSync(folder, { recursive: true, force: true })
  }, LIMIT_MS)

  test.each(['/', '/tools/kafka/', '/guarded/'])(
    'at %s a user logs in, follows a wide topic, opens links and deletes a group',
    async path => {
      await kafka.admin().alterGroupOffsets(GROUP, [{ topic: 'orders', partition: 0, offset: 1 }])
      const { page, faults } = await openTab(browser, origin + path, { httpCredentials: { username: 'staff', password: 'door' } })
      await page.goto('topics/orders')
      await page.getByLabel('User').fill('alice')
      await page.getByLabel('Password').fill('secret')
      await press(page, 'Log in')
      await sees(main(page), '100 records')
      await press(page, /older/i)
      await sees(main(page), '200 records')
      await page.goto(`topics/orders?filter=${encodeURIComponent(`new at ${path}`)}`)
      await sees(main(page), 'records read')
      await kafka.producer().send({ topic: 'orders', partition: 7, value: `new at ${path}` })
      await sees(main(page), '1 match')

      await page.getByRole('navigation').getByRole('link', { name: 'Groups' }).first().click()
      await page.getByRole('link', { name: GROUP }).click()
      await page.reload()
      await sees(main(page), `Group ${GROUP} has no member`)
      await press(page, 'Delete…')
      await confirm(page, 'ottla group delete')
      await page.waitForURL(`${origin}${path}groups`)
      expect(await kafka.admin().listGroups()).toEqual([])
      await page.close()
      expect(faults).toEqual([])
    },
  )
})
