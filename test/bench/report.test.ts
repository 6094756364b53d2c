// The pages with figures are made from the saved results, and say which broker is ahead.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { aheadOf, amount, MANUAL_IDS, MANUAL_ROWS, manualFigures } from '../../bench/manual.ts'
import { PAGE_IDS } from '../../bench/page.ts'
import { report } from '../../bench/report.ts'
import { Results, tableOfBuilds } from '../../bench/results.ts'
import { rowOf } from '../../bench/rows.ts'
import { ROOT } from '../../build/root.ts'

function figuresOf(rows: Record<string, Partial<Record<'ottla' | 'kafka' | 'other', number[]>>>) {
  const results = new Results()
  for (const [id, peers] of Object.entries(rows)) {
    for (const peer of ['ottla', 'kafka', 'other'] as const) for (const value of peers[peer] ?? []) results.add(id, peer, value)
  }
  return results.figures()
}

test('the pages show the saved figures (npm run bench -- --report-only writes them)', () => {
  for (const [path, text] of report()) expect(readFileSync(join(ROOT, path), 'utf8').replaceAll('\r\n', '\n'), path).toBe(text)
})

test('the manual has at most 14 rows, and each is a row of a benchmark', () => {
  expect(MANUAL_ROWS.length).toBeLessThanOrEqual(14)
  for (const id of [...MANUAL_IDS, ...PAGE_IDS]) expect(rowOf(id).id).toBe(id)
})

test.each([
  ['start.time', [200], [4000], 'Ottla, 20×'],
  ['hung-leader.java', [2000], [60_000], 'Ottla, over 30×'],
  ['start.time', [300], [200], 'Kafka, 1.5×'],
  ['consume.rate', [300], [200], 'Ottla, 1.5×'],
  ['consume.rate', [200], [300], 'Kafka, 1.5×'],
  ['consume.rate', [110], [100], 'about equal'],
  ['consume.rate', [100], [110], 'about equal'],
  ['consume.rate', [100], [], ''],
])('%s with %j beside %j of Kafka: "%s" is ahead', (id, ottla, kafka, text) => {
  expect(aheadOf(manualFigures(figuresOf({ [id]: { ottla, kafka } })).find(row => row.id === id)!).text).toBe(text)
})

test("Ottla that flushes is compared with Kafka's default, not with Kafka that flushes", () => {
  const figures = figuresOf({ 'latency.flushed.p50': { ottla: [1], kafka: [2] }, 'latency.paged.p50': { kafka: [0.5] } })
  expect(manualFigures(figures).find(({ id }) => id === 'latency.flushed.p50')).toMatchObject({ ottla: [1], kafka: [0.5], lead: 0.5 })
})

test.each([
  [[3254, 3722, 3852], '3.7 s (3.3–3.9)'],
  [[145, 182, 1196], '182 ms (145–1196)'],
  [[0.2], '0.20 ms'],
  [undefined, 'not measured'],
])('%j ms are shown as %s', (values, text) => {
  expect(amount(values, 'ms', { withRange: true })).toBe(text)
})

test.each([
  ['start.time', [200, 210], [100, 110], 'worse'],
  ['consume.rate', [200, 210], [100, 110], 'better'],
  ['start.time', [100, 300], [90, 110], 'the same'],
  ['idle.rss', [58], [57], 'the same'],
])('%s with %j beside %j of another build is %s', (id, ottla, other, change) => {
  expect(tableOfBuilds(figuresOf({ [id]: { ottla, other } }))).toMatch(new RegExp(`×\\s+${change}\n$`))
})
