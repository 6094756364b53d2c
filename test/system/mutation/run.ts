// npm run prove -- mutate: plants the bugs of mutants.ts one at a time in a copy of the repository, and prints which check found each of
// them.
// The repository itself is not changed.

import { spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { COUNTS_VARIABLE, reportCounts } from '../../../build/counts.ts'
import { ROOT } from '../../../build/root.ts'
import { MUTANTS, type Mutant } from './mutants.ts'
import { KAFKA_CLASS } from './planted/kafka-tests.ts'
import { SIMULATIONS } from './simulations.ts'

const HELP = `npm run prove -- mutate [options]
  --only WORD   the mutants whose name contains it
  --part I/N    every Nth mutant, beginning with the Ith
  --seeds N     at most N seeds of the simulation, where no test catches one (default 300)
  --both        the seeds also where a test does; first those that are known to catch the bug
`
const COPIED = ['src', 'bin', 'build', 'fuzz', 'test', 'bench', 'package.json', 'tsconfig.json', 'vitest.config.ts']
/** Vitest keeps compiled modules under a hash of their source, so only the changed file is compiled again. */
const MODULE_CACHE = ['--fsModuleCachePath=module-cache']
/** A test file hangs if it takes this long, and also `HANG_FACTOR` times as long as without the bug. */
const HANG_MS = 120_000
const HANG_FACTOR = 5
/** The parts of a plan that the known seeds of a bug are played without. */
const KNOWN_PLAN = ['--steady-layout', '--steady-stalls', '--steady-late', '--steady-deletions']
const SEEDS_MS = 1_200_000

interface Outcome {
  readonly mutant: Mutant
  readonly test: string | undefined
  /** Undefined: not tried. 0: no seed failed. 'late': the time was over before one failed. */
  readonly seed: number | 'late' | undefined
}

const isCaught = ({ test, seed }: Outcome): boolean => test !== undefined || (typeof seed === 'number' && seed > 0)

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    part: { type: 'string', default: '1/1' },
    seeds: { type: 'string', default: '300' },
    both: { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
})

class Copy {
  readonly folder = mkdtempSync(join(tmpdir(), 'ottla-mutants-'))
  /** By test file that has passed without a bug. */
  readonly #limitsMs = new Map<string, number>()

  constructor() {
    for (const name of COPIED) cpSync(join(ROOT, name), join(this.folder, name), { recursive: true })
    symlinkSync(join(ROOT, 'node_modules'), join(this.folder, 'node_modules'))
  }

  /** Runs `work` while the bug is planted. */
  with<T>({ also = [], ...mutant }: Mutant, work: () => T): T {
    const { file, text, replacement, name } = mutant
    const [next, ...rest] = also
    const path = join(this.folder, file)
    const sound = readFileSync(path, 'utf8')
    const parts = sound.split(text)
    if (parts.length !== 2) throw new Error(`"${name}": its text stands ${parts.length - 1} times in ${file}`)
    writeFileSync(path, parts.join(replacement))
    try {
      return next === undefined ? work() : this.with({ ...mutant, ...next, also: rest }, work)
    } finally {
      writeFileSync(path, sound)
    }
  }

  /** A test file that fails without the bug would catch every bug. */
  assertPasses(file: string): void {
    if (this.#limitsMs.has(file)) return
    const beganMs = Date.now()
    const test = this.failingTest(file)
    if (test !== undefined) throw new Error(`${file} fails without a planted bug: ${test}`)
    this.#limitsMs.set(file, Math.max(HANG_MS, HANG_FACTOR * (Date.now() - beganMs)))
  }

  /** @returns the name of the first test that failed; undefined if all passed */
  failingTest(file: string): string | undefined {
    const limitMs = this.#limitsMs.get(file) ?? SEEDS_MS
    const { status, output } = this.#run('node_modules/vitest/vitest.mjs', ['run', file, '--bail=1', ...MODULE_CACHE], limitMs)
    if (status === 0) return undefined
    return /^ *FAIL +(?:\S+ +)?\S+ > (.*)$/m.exec(output)?.[1] ?? (status === null ? 'it hangs' : 'the file does not run')
  }

  /** @returns the first of Kafka's tests in the class that failed twice, with its cause; undefined if all passed */
  failingKafkaTest(className: string): string | undefined {
    this.#build()
    const args = ['--part', 'ci', '--only', className, '--layout', 'separate', '--results', 'results']
    const { status, output } = this.#run('dist/test/system/kafka-tests/run.js', args, SEEDS_MS)
    if (status === 0) return undefined
    const failure = /^FAILED \S+#(\w+)\n +(.{0,120})/m.exec(output)
    if (failure === null) throw new Error(`Kafka's tests could not be run (status ${status}):\n${output.slice(-2000)}`)
    return `${failure[1]} (${failure[2]})`
  }

  /**
   * @param o.known  seeds that are tried before all others
   * @returns the first seed that failed; 0 if all passed; 'late' if the time was over before
   */
  failingSeed(count: number, { simulation, known }: { readonly simulation: string; readonly known: readonly number[] }): number | 'late' {
    this.#build()
    for (const seed of known) if (this.#failingSeedIn(seed, seed, simulation, KNOWN_PLAN) === seed) return seed
    return this.#failingSeedIn(1, count, simulation)
  }

  #failingSeedIn(first: number, last: number, simulation: string, steady: readonly string[] = []): number | 'late' {
    const args = [SIMULATIONS[simulation]!, ...steady, '--seeds', `${first}..${last}`, '--twice', '0', '--bail']
    const { status, output } = this.#run('dist/fuzz/main.js', args, SEEDS_MS)
    if (status === 0) return 0
    const seed = /^seed (\d+) failed/m.exec(output)?.[1]
    if (seed === undefined && status !== null) throw new Error(`The seeds could not be played (status ${status}):\n${output.slice(-2000)}`)
    return seed === undefined ? 'late' : Number(seed)
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true })
  }

  #build(): void {
    const { status, output } = this.#run('node_modules/typescript/bin/tsc', ['-p', 'build/tsconfig.harnesses.json'], SEEDS_MS)
    if (status !== 0) throw new Error(`The copy could not be built (status ${status}):\n${output.slice(-2000)}`)
  }

  /** The status is null if the time is over. A process that crashes says nothing about the bug, so that is an error. */
  #run(script: string, args: readonly string[], timeout: number): { status: number | null; output: string } {
    // The gate sets SEED, which random tests read too. They must catch the bug with the seeds that they play in CI.
    const env = { ...process.env, SEED: undefined, NO_COLOR: '1', FORCE_COLOR: '0', [COUNTS_VARIABLE]: undefined }
    const options = { cwd: this.folder, env, encoding: 'utf8', timeout, killSignal: 'SIGKILL', maxBuffer: 1 << 28 } as const
    const { status, signal, error, stdout, stderr } = spawnSync(process.execPath, [join(this.folder, script), ...args], options)
    if (signal !== null && error === undefined) throw new Error(`${script} crashed with ${signal}:\n${stderr.slice(-2000)}`)
    return { status, output: stdout + stderr }
  }
}

function tryOut(copy: Copy, mutant: Mutant): Outcome {
  const { caughtBy, clusterSeeds: known = [] } = mutant
  if (!(caughtBy in SIMULATIONS || caughtBy.startsWith(KAFKA_CLASS))) copy.assertPasses(caughtBy)
  return copy.with(mutant, () => {
    if (caughtBy.startsWith(KAFKA_CLASS))
      return { mutant, test: copy.failingKafkaTest(caughtBy.slice(KAFKA_CLASS.length)), seed: undefined }
    const test = caughtBy in SIMULATIONS ? undefined : copy.failingTest(caughtBy)
    const simulation = known.length > 0 ? 'cluster seeds' : caughtBy in SIMULATIONS ? caughtBy : 'seeds'
    const seed = test === undefined || values.both ? copy.failingSeed(Number(values.seeds), { simulation, known }) : undefined
    return { mutant, test, seed }
  })
}

function outcomeText(outcome: Outcome): string {
  const { mutant, test, seed } = outcome
  const bySeed =
    { undefined: '', 0: `no seed up to ${values.seeds}`, late: 'no seed within the time limit' }[String(seed)] ?? `seed ${seed}`
  const byTest = test === undefined ? '' : `${mutant.caughtBy}: ${test}`
  return `${isCaught(outcome) ? 'caught' : 'MISSED'} | ${mutant.name} | ${[byTest, bySeed].filter(text => text !== '').join('; ')}`
}

if (values.help) {
  process.stdout.write(HELP)
  process.exit(0)
}
const [part = 0, parts = 0] = values.part.split('/').map(Number)
const chosen = MUTANTS.filter(({ name }, i) => name.includes(values.only) && i % parts === part - 1)
if (chosen.length === 0) throw new Error('--only and --part choose no mutant')
const copy = new Copy()
let missed = 0
try {
  for (const mutant of chosen) {
    const outcome = tryOut(copy, mutant)
    if (!isCaught(outcome)) missed++
    process.stdout.write(`${outcomeText(outcome)}\n`)
  }
} finally {
  copy.remove()
}
process.stdout.write(`${chosen.length - missed} caught, ${missed} missed\n`)
reportCounts({ bugs: chosen.length - missed })
process.exit(missed === 0 ? 0 : 1)
