import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { ROOT, VERSION } from '../../../build/root.ts'
import { CHECKS, type Check } from './checks.ts'
import { execute, inLanes } from './execution.ts'
import { HARNESSES, programOf } from './harnesses.ts'
import { fingerprintOf, readSource, usedBy } from './inputs.ts'
import { pagesOf, summaryOf } from './pages.ts'
import { RESULTS_FILE, type Result, readResults, saveResult } from './results.ts'

let root: string
const check = (name: string, ...commands: string[]): Check => ({
  name,
  page: 'reliability',
  what: '',
  commands,
  unit: 'seeds',
  unused: ['learn'],
})
const result = (more: Partial<Result> = {}): Result => ({
  outcome: 'passed',
  commit: 'c1',
  fingerprint: 'new',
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
  const report = (fields: string) => `echo '{${fields}}' >>"$OTTLA_COUNTS_FILE"`
  const three = report('"seeds":3')

  test('passes with the sum of its counts', async () => {
    expect(await run(check('a', three, report(`"seeds":'$SEED',"retried":1,"skipped":0`)))).toMatchObject({
      outcome: 'passed',
      counts: { seeds: 10, retried: 1 },
    })
  })

  test.each([
    ['a command fails', [three, 'false', 'true'], '"false" ended with 1'],
    ['it does nothing', ['true'], 'it counted no seeds'],
    ['it only prints a count', ['echo 3 seeds'], 'it counted no seeds'],
    ['a client is missing', [three, report('"skipped":2')], 'a part was skipped'],
  ])('fails if %s', async (_, commands, reason) => {
    expect(await run(check('a', ...commands))).toMatchObject({ outcome: 'failed', reason })
  })

  test('fails if it does not end', async () => {
    expect(await run({ ...check('a', 'sleep 1000'), minutes: 0.001 })).toMatchObject({ reason: 'it took longer than 0.001 minutes' })
  })
})

describe('a result', () => {
  const attack = check('a', `node ${programOf('attack')}`)
  const fingerprint = (more: Partial<Check> = {}) => fingerprintOf({ ...attack, ...more }, readSource(root))
  const isStaleAfterChangeOf = (path: string, more: Partial<Check> = {}) => {
    write(HARNESSES.attack, "import './kinds.ts'")
    write('test/system/attack/kinds.ts', "import '../../../fuzz/plan.ts'\nbuilt('test/system/compat/run.js')")
    write('test/log/tail.test.ts', "import './lab.ts'\nimport './shared.ts'\nimport '../system/prove/run.ts'")
    write(HARNESSES.scenario, "import '../../log/shared.ts'")
    const before = fingerprint(more)
    write(path, 'changed')
    return fingerprint(more) !== before
  }

  test.each([
    'src/replication/leader.ts',
    'src/products/new/new.ts',
    'bin/ottla.ts',
    'build/program.ts',
    'package-lock.json',
    'test/harness/process.ts',
    'test/log/shared.ts',
    'test/system/prove/run.ts',
    'test/system/prove/execution.ts',
    'test/system/attack/list.txt',
    'test/system/compat/agents/agent.py',
    'fuzz/raft/checks.ts',
  ])('is stale after a change of %s', path => expect(isStaleAfterChangeOf(path)).toBe(true))

  test.each([
    'src/products/learn/stories.ts',
    'src/.leader.ts.swp',
    'src/log/README.md',
    'examples/one-broker.ts',
    'test/log/log.test.ts',
    'test/log/lab.ts',
    `test/golden/releases/${VERSION}/index.d.ts`,
    HARNESSES.differential,
    RESULTS_FILE,
  ])('stays current after a change of %s', path => expect(isStaleAfterChangeOf(path)).toBe(false))

  test.each(['test/log/log.test.ts', 'test/log/lab.ts'])('depends on %s if its check runs tests', path => {
    expect(isStaleAfterChangeOf(path, { runsTests: true })).toBe(true)
  })

  test('is stale after a change of its command', () => {
    expect(fingerprint({ commands: [`${attack.commands[0]} --only one`] })).not.toBe(fingerprint())
  })

  test('is stale after a file was renamed', () => {
    const before = fingerprint()
    renameSync(join(root, 'bin/ottla.ts'), join(root, 'bin/other.ts'))
    expect(fingerprint()).not.toBe(before)
  })
})

test('each harness exists, and imports no product that its check names as unused', () => {
  const source = readSource(ROOT)
  expect(Object.values(HARNESSES).filter(path => !source.has(path))).toEqual([])
  const wronglyUnused = (check: Check) =>
    [...usedBy(check, source)].filter(path => check.unused.some(product => path.startsWith(`src/products/${product}/`)))
  expect(CHECKS.flatMap(check => wronglyUnused(check).map(path => `${check.name}: ${path}`))).toEqual([])
})

test('the README counts only current passes, with their denominator', () => {
  const names = ['sim-a', 'sim-b', 'sim-stale', 'sim-failed', 'kafka-a', 'sim-new']
  const save = (name: string, more: Partial<Result> = {}) => saveResult(root, name, result(more), new Map(names.map(each => [each, 'new'])))
  for (const name of names.slice(0, -1)) save(name, { commit: 'c0', fingerprint: 'old' })
  save('sim-failed', { outcome: 'failed' })
  save('kafka-a', { counts: { tests: 7, 'left out': 2 } })
  for (const name of ['sim-a', 'sim-b']) save(name)
  const checks = names.map(name => check(name))
  expect(summaryOf(checks, readResults(root))).toMatch(
    /^Its checks at commit c1: 3 passed, 1 failed, 2 not run.\n- 2,000 simulated .*\n- 7 of 9 tests .*$/,
  )
})

test('the pages show the saved results; `npm run prove -- --pages` writes them', () => {
  for (const [path, text] of pagesOf(CHECKS, readResults(ROOT)))
    expect(readFileSync(join(ROOT, path), 'utf8').replaceAll('\r\n', '\n')).toBe(text)
})

test('the lanes run beside each other, and a check that needs the machine waits for all', async () => {
  const lanes = { alone: 'alone', a: undefined, b: 'computing', c: 'computing', d: 'tools' } as const
  const events: string[] = []
  await inLanes(
    Object.entries(lanes).map(([name, lane]) => ({ ...check(name), ...(lane && { lane }) })),
    async ({ name }) => {
      events.push(`+${name}`)
      await new Promise(setImmediate)
      events.push(`-${name}`)
    },
  )
  expect(events.join(' ')).toBe('+a +b +d -a -b +c -d -c +alone -alone')
})
