// Some of the programs: one for each client, and those with Postgres or HTTP. `npm run prove -- mistakes` runs all.
import { expect, test } from 'vitest'
import { ROOT } from '../../../../build/root.ts'
import { run } from '../../../harness/process.ts'
import { attempt } from './programs.ts'

const SEEDS = 30
/** The repaired program plays this many seeds, or all up to the one that has found the mistake. */
const REPAIRED_SEEDS = 10
const TIMEOUT_MS = 300_000

test.each([
  ['02-retry-without-idempotence.mjs', /more than one of.*(killed|loses a connection|cut off|is paused)/s],
  ['05-retry-reorders.mjs', /The next version.*The smallest run.*(pricing-1 is cut off|is paused .* as pricing-1 writes)/s],
  ['10-variable-of-a-module.mjs', /to have no duplicates.*mailer-1 starts again/s],
  ['11-database-and-kafka-without-an-outbox.mjs', /came to orders.*The smallest run.*shop-1/s],
  ['12-answer-before-the-acknowledgement.mjs', /shop-1 responded with 201.*before its write is acknowledged/s],
  ['13-select-then-insert.mjs', /Orders with points.*is paused.*SELECT FROM points/s],
  ['14-payment-without-an-idempotency-key.mjs', /Charged orders.*called POST \/charges/s],
])('the mistake of %s is found, and the repaired program passes', { timeout: TIMEOUT_MS }, async (program, story) => {
  const { output, seed = 0 } = await attempt(program, { isRepaired: false, seeds: SEEDS })
  expect(output).toMatch(story)
  expect(await attempt(program, { isRepaired: true, seeds: Math.max(seed, REPAIRED_SEEDS) })).toMatchObject({ hasPassed: true })
})

// `npm run prove -- runners` runs this file under Vitest and Jest too.
test('a helper takes seeds of the right test, and runs the `after` hooks', { timeout: TIMEOUT_MS }, async () => {
  const { stdout } = await run(process.execPath, ['--test-reporter=tap', 'test/system/runners/project/cores.test.cjs'], {
    cwd: ROOT,
    timeoutMs: TIMEOUT_MS,
  })
  expect(String(stdout)).toMatch('# pass 2')
})

test("node:test is recognized although a package has left Jest's mark", { timeout: TIMEOUT_MS }, async () => {
  const args = ['--test-reporter=tap', '--import=vitest', 'examples/mistakes/02-retry-without-idempotence.mjs']
  const { stdout } = await run(process.execPath, args, { cwd: ROOT, env: { OTTLA_SEEDS: '0' }, timeoutMs: TIMEOUT_MS })
  expect(String(stdout)).toMatch('# pass 1')
})
