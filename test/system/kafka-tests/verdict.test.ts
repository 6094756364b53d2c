import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from '../../../build/root.ts'
import { parseList, REASONS, readList } from './lists.ts'
import { type Run, surpriseOf, tableOf, testsOf } from './verdict.ts'

const LIST = parseList('[objects] They read metrics.\nSome#listed|other.*\nWhole')
const testOf = (name: string, ...outcomes: Run['outcome'][]) => {
  const [className = '', method = ''] = name.split('#')
  const runs = outcomes.map(outcome => ({ method, outcome, cause: 'a cause', ms: 1 }))
  return testsOf(className, runs)[0]!
}

test.each<[Run['outcome'][], string]>([
  [['passed', 'passed'], 'passed'],
  [['passed', 'failed'], 'failed'],
  [['skipped', 'passed'], 'passed'],
  [['passed', 'inapplicable'], 'passed'],
  [['inapplicable'], 'failed'],
  [['skipped'], 'skipped'],
])('a test with the runs %j has %s', (outcomes, expected) => {
  expect(testOf('Some#method', ...outcomes).outcome).toBe(expected)
})

test.each<[string, Run['outcome'], string]>([
  ['Some#method', 'passed', 'green'],
  ['Some#method', 'skipped', 'green'],
  ['Some#listed', 'failed', 'green'],
  ['Whole#method', 'failed', 'green'],
  ['Some#method', 'failed', 'red'],
  ['Some#listed', 'passed', 'red'],
  ['Some#listedToo', 'failed', 'red'],
  ['Other#listed', 'failed', 'red'],
  ['Whole#(class)', 'failed', 'red'],
])('if %s has %s, the run is %s', (name, outcome, colour) => {
  expect(surpriseOf(testOf(name, outcome), LIST) === undefined ? 'green' : 'red').toBe(colour)
})

test('the table counts a test once, and shows retries and reasons', () => {
  const retried = { ...testOf('Some#b', 'passed'), retriedAfter: 'a timeout' }
  const tests = [testOf('Some#a', 'passed', 'passed'), retried, testOf('Some#listed', 'failed'), testOf('Some#c', 'skipped')]
  expect(tableOf(new Map([['clients', tests]]), LIST)).toContain('| clients | 3 | 2 | 1 | 1 | 0 | 0 | 0 | 0 |')
})

test('each test that does not pass has one of the reasons, an explanation, and a class that is run', () => {
  const classes = new Set(readList('classes').map(({ className }) => className))
  const wrong = readList('not-passing').filter(each => !(each.heading in REASONS) || each.detail === '' || !classes.has(each.className))
  expect(wrong).toEqual([])
})

test('a deliberate difference quotes its line in differences.md', () => {
  const page = readFileSync(join(ROOT, 'docs/reference/differences.md'), 'utf8').replace(/\s+/g, ' ')
  const differences = [...readList('not-passing'), ...readList('never-run')].filter(({ heading }) => heading === 'difference')
  expect(differences.map(({ detail }) => detail).filter(quote => !page.includes(quote))).toEqual([])
})

test('no class is counted twice', () => {
  const names = readList('classes').flatMap(({ heading, className }) => (heading === 'ci' ? [] : [className]))
  expect(names.filter((name, index) => names.indexOf(name) !== index)).toEqual([])
})
