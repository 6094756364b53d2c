// The programs of examples/mistakes, each run by node:test as a user would run it.
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../../../../build/root.ts'
import { run } from '../../../harness/process.ts'

const FOLDER = 'examples/mistakes'
const TIMEOUT_MS = 660_000

export const PROGRAMS: readonly string[] = readdirSync(join(ROOT, FOLDER)).filter(name => /^\d/.test(name))

export interface Attempt {
  readonly isRepaired: boolean
  readonly seeds: number
  /** Whether each seed runs twice, and must give the same trace. */
  readonly twice?: boolean
}

export interface Outcome {
  readonly hasPassed: boolean
  /** The seed that has failed, if a fault was needed for it. */
  readonly seed: number | undefined
  readonly output: string
}

export async function attempt(program: string, { isRepaired, seeds, twice = false }: Attempt): Promise<Outcome> {
  const env = { REPAIRED: isRepaired ? '1' : '', OTTLA_SEEDS: String(seeds), OTTLA_TWICE: twice ? '1' : '', NO_COLOR: '1' }
  const args = ['--test-reporter=spec', `${FOLDER}/${program}`]
  const { code, stdout, stderr } = await run(process.execPath, args, { cwd: ROOT, env, expect: 'any', timeoutMs: TIMEOUT_MS })
  const output = `${stdout}${stderr}`
  const seed = /The smallest run/.test(output) ? Number(/Seed (\d+):/.exec(output)?.[1]) : undefined
  return { hasPassed: code === 0, seed, output }
}
