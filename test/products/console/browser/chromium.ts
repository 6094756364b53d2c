// The machine's Chromium, driven by Playwright. Scripts for the page are strings, because tests have no types of the DOM.
import { existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { delimiter, join } from 'node:path'
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core'

/** The headless shell has the same engine, and takes less CPU time because it has no user interface. */
const NAMES = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome']
const PATH = [
  ...(process.env['CHROMIUM'] === undefined ? [] : [process.env['CHROMIUM']]),
  ...(process.env['PATH'] ?? '').split(delimiter).flatMap(folder => NAMES.map(name => join(folder, name))),
].find(existsSync)

export const HAS_CHROMIUM = PATH !== undefined
/** The end of the name of a suite that needs Chromium. */
export const WITHOUT_CHROMIUM = HAS_CHROMIUM ? '' : ' (skipped: no Chromium in PATH or CHROMIUM)'

export const WIDE = { width: 1440, height: 900 }
export const NARROW = { width: 390, height: 844 }

/** Long enough for a very busy machine. A wait ends as soon as its condition holds. */
export const WAIT_MS = 60_000

export function launchChromium(): Promise<Browser> {
  if (PATH === undefined) throw new Error('There is no Chromium in PATH. Install it, or set CHROMIUM to its path.')
  return chromium.launch({ executablePath: PATH, args: ['--disable-gpu', '--disable-quic'] })
}

export interface Tab {
  readonly page: Page
  /** Uncaught errors, breaches of the content security policy, alerts, and requests to other hosts. */
  readonly faults: readonly string[]
}

/** Opens a tab without cookies or storage. Its relative addresses belong to the console at `url`. */
export async function openTab(browser: Browser, url: string, options: BrowserContextOptions = {}): Promise<Tab> {
  const page = await browser.newPage({ baseURL: url, viewport: WIDE, timezoneId: 'Europe/Prague', ...options })
  const faults: string[] = []
  page.setDefaultTimeout(WAIT_MS)
  page.on('pageerror', error => faults.push(String(error.stack)))
  page.on('dialog', dialog => {
    faults.push(`a dialog of the browser: ${dialog.message()}`)
    void dialog.dismiss()
  })
  page.on('console', message => {
    if (message.type() === 'error' && !message.text().startsWith('Failed to load resource')) faults.push(message.text())
  })
  page.on('request', request => {
    // Chromium draws the arrow of a field with suggestions from a data address.
    if (!request.url().startsWith(url) && !request.url().startsWith('data:')) faults.push(`a request to ${request.url()}`)
  })
  return { page, faults }
}

/** Later rows of a list are like the first ones, and would take most of the time. */
const AXE_RUN = `axe
  .run(
    { exclude: ['ol > li:nth-child(n + 9)', 'tbody > tr:nth-child(n + 9)'] },
    { runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'], resultTypes: ['violations'] },
  )
  .then(({ violations }) => violations.flatMap(({ id, nodes }) => nodes.map(node => id + ': ' + node.html + ' ' + node.failureSummary)))`

/** Returns the breaches of WCAG 2.2 AA that axe-core finds, among them too little contrast. */
export async function accessibilityFaults(page: Page): Promise<string[]> {
  if (await page.evaluate('typeof axe === "undefined"'))
    await page.evaluate(`${readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')}; 0`)
  return page.evaluate(AXE_RUN)
}

/** Returns the number of pixels by which the page, or a dialog on it, can be scrolled sideways. */
export function sidewaysPixels(page: Page): Promise<number> {
  return page.evaluate(`Math.max(...[...document.querySelectorAll('html, dialog')].map(each => each.scrollWidth - each.clientWidth))`)
}
