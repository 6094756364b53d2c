// The pytest plugin, from a wheel of this build: the time until the first test has its broker, and from one test to the next.
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { built, ROOT } from '../../build/root.ts'
import { run } from '../../test/harness/process.ts'
import { type Bench, COMPILING_STARTS } from '../bench.ts'

const TESTS = join(ROOT, 'bench', 'first-test', 'timed_tests.py')
const TIMEOUT_MS = 300_000

export async function benchPython(bench: Bench): Promise<void> {
  if (bench.against !== undefined) return
  const folder = mkdtempSync(join(tmpdir(), 'ottla-python-'))
  const options = { cwd: folder, timeoutMs: TIMEOUT_MS }
  try {
    await run(process.execPath, [built('build/release/main.js'), '--only', 'wheel', '--out', folder], options)
    await run('python3', ['-m', 'venv', 'venv'], options)
    const python = join(folder, 'venv/bin/python')
    const wheel = readdirSync(folder).find(name => name.endsWith('.whl'))!
    await run(python, ['-m', 'pip', 'install', '-c', join(ROOT, 'packages/python/requirements.txt'), wheel, 'pytest'], options)
    for (let round = bench.quick ? 0 : -COMPILING_STARTS; round < bench.rounds(5); round++) {
      const { stdout } = await run(python, ['-B', '-m', 'pytest', '-s', '-p', 'no:cacheprovider', TESTS], options)
      const { first, next } = JSON.parse(/\{.*\}/.exec(String(stdout))![0]) as { first: number; next: number }
      bench.say(`${round < 0 ? 'not counted' : `round ${round + 1}`}: first test ${first.toFixed(0)} ms, next test ${next.toFixed(1)} ms`)
      if (round < 0) continue
      bench.results.add('python.first', 'ottla', first)
      bench.results.add('python.next', 'ottla', next)
    }
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
