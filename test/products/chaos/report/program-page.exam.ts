import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test, vi } from 'vitest'
import { programRunPage } from '../../../../src/products/chaos/report/program-page.ts'
import { timelineOf } from '../../../../src/products/chaos/story/timeline.ts'
import * as chromium from '../../console/browser/chromium.ts'
import { logOf, storyIn } from '../story/log-script.ts'

vi.setConfig({ testTimeout: 300_000 })

const MARKUP = '</script><b>error</b><!--'
const SCRIPT = `0 start; 5 gets; 5.1 writes NOT_ENOUGH_REPLICAS; 5.2 prints ${MARKUP}; 5.3 commits; 5.4 killed; 6 start; 60 gets firstOffset=7`

test.skipIf(!chromium.HAS_CHROMIUM)(
  `the page opens at the experiment that violates the guarantee${chromium.WITHOUT_CHROMIUM}`,
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-page-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    const story = storyIn('lost', SCRIPT)
    const plain = { finding: MARKUP, brokersSaw: [], output: [], again: MARKUP }
    const experiments = [
      { ...plain, title: 'without faults', label: 'ok', severity: 'ok', timeline: timelineOf(logOf('0 start; 1 gets')) },
      { ...plain, title: 'killed', label: 'LOST', severity: 'critical', story, timeline: timelineOf(logOf(SCRIPT), story) },
    ] as const
    const url = pathToFileURL(join(folder, 'run.html'))
    writeFileSync(url, programRunPage({ title: 'The guarantee is violated.', command: MARKUP, hints: [MARKUP], experiments }))
    await using browser = await chromium.launchChromium()
    for (const options of [{ colorScheme: 'light' }, { colorScheme: 'dark', viewport: chromium.NARROW }] as const) {
      const { page, faults } = await chromium.openTab(browser, url.href, options)
      await page.goto(url.href)
      const shown = () => page.locator('.experiment').innerText()
      expect(await shown()).toMatch(
        /Order 7 is lost.*committed a later offset.*So it commits before its writes.*<b>error<\/b>.*Commits offset 7/s,
      )
      expect([await chromium.accessibilityFaults(page), await chromium.sidewaysPixels(page)]).toEqual([[], 0])
      await page.getByLabel('Show the whole run').check()
      await page.getByText('60.00 s').waitFor()
      await page.getByRole('button', { name: /without faults/ }).click()
      await page.getByText('Order 7 is lost').waitFor({ state: 'detached' })
      expect([await page.locator('b').count(), faults]).toEqual([0, []])
    }
  },
)
