import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { ROOT } from '../../../build/root.ts'
import { CHECKS, type Check } from './checks.ts'
import { execute, inLanes } from './execution.ts'
import { pagesOf, summaryOf } from './pages.ts'
import { fingerprintOf, RESULTS_FILE, type Result, readResults, saveResult, unproven } from './results.ts'

let root: string
const check = (name: string, ...commands: string[]): Check => ({
  name,
  page: 'reliability',
  what: '',
  commands,
  counts: { seeds: /^(\d+) seeds/gm },
})
const result = (more: Partial<Result> = {}): Result => ({
  outcome: 'passed',
  commit: 'c1',
  fingerprint: fingerprintOf(root),
  counts: { seeds: 1000 },
  seconds: 1,
  ...more,
})

function write(path: string, text: string) {
  mkdirSync(dirname(join(root, path)), { recursive: true })
  writeFileSync(join(root, path), text)
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'ottla-prove-'))
  for (const path of ['src/replication/leader.ts', 'bin/ottla.ts', 'package-lock.json', RESULTS_FILE]) write(path, '{}')
  return () => rmSync(root, { recursive: true })
})

describe.skipIf(process.platform === 'win32')('a check, which needs a POSIX shell,', () => {
  const run = (chosen: Check) => execute(chosen, { root, log: join(root, 'log'), seed: 7, signal: new AbortController().signal })

  test('passes with the sum of its counts', async () => {
    expect(await run(check('a', 'echo 3 seeds', 'echo $SEED seeds'))).toMatchObject({ outcome: 'passed', counts: { seeds: 10 } })
  })

  test.each([
    ['a command fails', ['echo 3 seeds', 'false', 'true'], '"false" ended with 1'],
    ['it does nothing', ['true'], 'it counted no seeds'],
    ['a client is missing', ['echo 3 seeds', 'echo 5 passed, 0 failed, $((1 + 1)) skipped'], 'a part was skipped'],
  ])('fails if %s', async (_, commands, reason) => {
    expect(await run(check('a', ...commands))).toMatchObject({ outcome: 'failed', reason })
  })

  test('fails if it does not end', async () => {
    expect(await run({ ...check('a', 'sleep 1000'), minutes: 0.001 })).toMatchObject({ reason: 'it took longer than 0.001 minutes' })
  })
})

test.each([
  ['src/replication/leader.ts', 1],
  ['src/new.ts', 1],
  ['bin/ottla.ts', 1],
  ['package-lock.json', 1],
  ['README.md', 0],
  ['src/.leader.ts.swp', 0],
])('after a change of %s, %d result is stale', (path, count) => {
  saveResult(root, 'a', result())
  write(path, 'changed')
  expect(unproven(root, [check('a')])).toHaveLength(count)
})

test('a renamed file makes a result stale', () => {
  saveResult(root, 'a', result())
  renameSync(join(root, 'bin/ottla.ts'), join(root, 'bin/other.ts'))
  expect(unproven(root, [check('a')])).toHaveLength(1)
})

test('only current passes count, for the next run and for the README', () => {
  const checks = ['sim-a', 'sim-b', 'sim-stale', 'sim-failed', 'sim-new'].map(name => check(name))
  for (const name of ['sim-a', 'sim-b', 'sim-failed', 'sim-stale']) saveResult(root, name, result({ commit: 'c0', fingerprint: 'old' }))
  saveResult(root, 'sim-failed', result({ outcome: 'failed' }))
  for (const name of ['sim-a', 'sim-b']) saveResult(root, name, result())
  expect(unproven(root, checks)).toEqual(checks.slice(2))
  expect(summaryOf(checks, readResults(root))).toMatch(
    /^Its checks at commit c1: 2 passed, 1 failed, 2 not run.\n- 2,000 simulated [^\n]*$/,
  )
})

test('the pages show the saved results; `npm run prove -- --pages` writes them', () => {
  for (const [path, text] of pagesOf(CHECKS, readResults(ROOT)))
    expect(readFileSync(join(ROOT, path), 'utf8').replaceAll('\r\n', '\n')).toBe(text)
})

test('two lanes run beside each other, and a check that needs the machine waits for both', async () => {
  const lanes = { alone: 'alone', a: undefined, b: 'second', c: 'second' } as const
  const events: string[] = []
  await inLanes(
    Object.entries(lanes).map(([name, lane]) => ({ ...check(name), ...(lane && { lane }) })),
    async ({ name }) => {
      events.push(`+${name}`)
      await new Promise(setImmediate)
      events.push(`-${name}`)
    },
  )
  expect(events.join(' ')).toBe('+a +b -a -b +c -c +alone -alone')
})
