// examples/nest-shop as a user runs it: NestJS, TypeORM and PGlite come from the registry, beside the packed package.
// They are installed here because 140 packages are too many for the project's own dependencies.

import { cpSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ROOT } from '../../../build/root.ts'
import { packedFile } from '../../harness/packed-file.ts'
import { run } from '../../harness/process.ts'

const EXAMPLE = join(ROOT, 'examples/nest-shop')
const TIMEOUT_MS = 600_000
const testText = readFileSync(join(EXAMPLE, 'shop.test.mjs'), 'utf8')

let cwd: string

beforeAll(async () => {
  cwd = realpathSync(mkdtempSync(join(tmpdir(), 'ottla-nest-shop-')))
  cpSync(EXAMPLE, cwd, { recursive: true, filter: path => !['node_modules', 'dist'].includes(basename(path)) })
  const packed = await run('npm', ['pack', '--ignore-scripts', '--json', '--pack-destination', cwd], { cwd: ROOT, timeoutMs: TIMEOUT_MS })
  const filename = packedFile(String(packed.stdout))
  const flags = ['--save-dev', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund']
  await run('npm', ['install', ...flags, `./${filename}`], { cwd, timeoutMs: TIMEOUT_MS })
  await run(process.execPath, ['node_modules/typescript/bin/tsc'], { cwd, timeoutMs: TIMEOUT_MS })
}, TIMEOUT_MS)
afterAll(() => rmSync(cwd, { recursive: true, force: true }))

/** Each test has a file of its own, and so its own failed runs. */
async function simulate(file: string, text: string, env: Record<string, string>): Promise<{ code: number | null; output: string }> {
  writeFileSync(join(cwd, file), text)
  const options = { cwd, env: { ...env, NO_COLOR: '1' }, expect: 'any', timeoutMs: TIMEOUT_MS } as const
  const { code, stdout, stderr } = await run(process.execPath, ['--test-reporter=spec', file], options)
  return { code, output: `${stdout}${stderr}` }
}

test.each([
  ['build', './dist/main.js'],
  ['source', './src/main.ts'],
])('the shop passes from its %s, and each seed has the same trace twice', { timeout: TIMEOUT_MS }, async (name, main) => {
  const result = await simulate(`${name}.mjs`, testText.replace('./dist/main.js', main), { OTTLA_SEEDS: '2', OTTLA_TWICE: '1' })
  expect(result).toEqual({ code: 0, output: expect.stringContaining('2 of 2 seeds passed') })
})

test('without its outbox, the shop loses an announcement, and the message tells how', { timeout: TIMEOUT_MS }, async () => {
  const result = await simulate('mistaken.mjs', testText, { NO_OUTBOX: '1' })
  // The first seed that fails ends the shop either at its statement or at its request.
  const story = /No new record came to orders.*The smallest run.*(INSERT INTO "?orders|just after it got POST \/orders)/s
  expect(result).toEqual({ code: 1, output: expect.stringMatching(story) })
})

test('the manual begins with the test of the shop', () => {
  const [, snippet] = /```js\n(.*?)```/s.exec(readFileSync(join(ROOT, 'docs/develop/simulation.md'), 'utf8'))!
  expect(testText).toContain(snippet)
})
