// The built package on Bun and Deno, and the README's round trip.
import { spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { built, ROOT } from '../../build/root.ts'
import { run } from '../harness/process.ts'

const project = mkdtempSync(join(tmpdir(), 'ottla runtimes '))
const installed = join(project, 'node_modules/ottla')
const ROUND_TRIP = 'examples/round-trip.mjs'
const env = { NO_COLOR: '1', DO_NOT_TRACK: '1', DENO_NO_UPDATE_CHECK: '1', DENO_DIR: join(project, 'cache') }

beforeAll(() => {
  const entries = readdirSync(built('.')).filter(name => /^(bin|bundle)$|\.c[jt]s$/.test(name))
  for (const path of ['package.json', ROUND_TRIP, ...entries.map(name => `dist/${name}`)])
    cpSync(join(ROOT, path), join(installed, path), { recursive: true, filter: name => !/\.code|commands$/.test(name.slice(ROOT.length)) })
  symlinkSync(join(ROOT, 'node_modules'), join(installed, 'node_modules'), 'junction')
  symlinkSync(join(ROOT, 'node_modules/@types'), join(project, 'node_modules/@types'), 'junction')
  cpSync(join(ROOT, 'test/build/in-runtime.mjs'), join(project, 'ottla.test.mjs'))
  writeFileSync(join(project, 'package.json'), JSON.stringify({ dependencies: { ottla: '*', '@types/node': '*' } }))
})
afterAll(() => rmSync(project, { recursive: true }))

async function outputOf(command: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(command, args, { cwd: project, env, timeoutMs: 240_000, expect: 'any' })
  expect(code, stdout + stderr).toBe(0)
  return stdout + stderr
}

test('the round trip works in a folder with a space', async () =>
  expect(await outputOf(process.execPath, join(installed, ROUND_TRIP))).toContain('all 5 records came back'))

describe.each([
  ['bun', []],
  ['deno', ['-A']],
])('on %s, if it is installed,', (runtime, flags) => {
  const there = test.skipIf(spawnSync(runtime, ['--version']).error)

  there('the command line keeps records across a kill', async () =>
    expect(await outputOf(runtime, 'run', ...flags, join(installed, ROUND_TRIP))).toContain('all 5 records came back'),
  )

  there('its test runner has the fixtures, embedded nodes and the client', async () =>
    expect(await outputOf(runtime, 'test', ...flags)).toMatch(/\b[1-9]\d* pass/),
  )
})
