// Simulation tests of correct programs that were written for a release still pass, and its files of failed runs still load and play.
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { ROOT } from '../../../build/root.ts'
import { run } from '../../harness/process.ts'
import { RELEASES_FOLDER, releasedText, releasesWith } from './releases.ts'

const FILES = ['simulation.mjs', 'simulation.mjs.failures.json', 'simulated-program.mjs']
const PACKAGES = ['kafkajs', 'pg', '@electric-sql']
const TIMEOUT_MS = 300_000

test.each(releasesWith('simulation.mjs'))('the simulation tests of release %s pass', { timeout: TIMEOUT_MS }, async release => {
  // A test that fails writes to its file of failed runs, so it runs in a copy.
  const cwd = mkdtempSync(join(tmpdir(), 'ottla-simulations-'))
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }))
  for (const file of FILES) cpSync(join(RELEASES_FOLDER, release, file), join(cwd, file))
  mkdirSync(join(cwd, 'node_modules'))
  symlinkSync(ROOT, join(cwd, 'node_modules/ottla'), 'junction')
  for (const name of PACKAGES) symlinkSync(join(ROOT, 'node_modules', name), join(cwd, 'node_modules', name), 'junction')
  const { stdout, stderr } = await run(process.execPath, ['--test-reporter=tap', 'simulation.mjs'], { cwd, timeoutMs: TIMEOUT_MS })
  const testCount = releasedText(release, 'simulation.mjs').match(/^simulationTest\(/gm)!.length
  expect(String(stdout)).toContain(`\n# pass ${testCount}\n# fail 0\n`)
  expect(`${stdout}${stderr}`).not.toContain('did not happen')
})
