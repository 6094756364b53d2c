// npm run prove: runs the checks that have not passed on the current source, and saves each result at once. So a second call continues
// where the first was interrupted. See docs/internals/testing.md.
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Argument, Command, Option } from 'commander'
import { ROOT } from '../../../build/root.ts'
import { cacheDirectory, debian } from '../../harness/install.ts'
import { SUITES } from '../foreign/suites.ts'
import { CHECKS, type Check } from './checks.ts'
import { execute, inLanes } from './execution.ts'
import { HARNESSES, type Harness, programOf } from './harnesses.ts'
import { fingerprintOf, ROOTS, readSource } from './inputs.ts'
import { pagesOf } from './pages.ts'
import { countsText, fingerprintsOf, RESULTS_FILE, readResults, saveResult, statusOf } from './results.ts'

/** Above the seeds that CI and tests use. */
const LEAST_SEED = 1_000_000
const SOURCE_CHANGED = 'The source has changed, so the results of the running checks are dropped.'

const command = new Command('npm run prove --')
  .addArgument(new Argument('[harness]', 'run this harness alone, and save no result').choices(Object.keys(HARNESSES)))
  .argument('[args...]', 'the options of that harness')
  .addOption(new Option('--only <checks...>', 'run these checks, even if they have passed').choices(CHECKS.map(({ name }) => name)))
  .option('--status', 'run nothing, and show which checks have passed on the current source')
  .option('--pages', 'run nothing, and write the saved results into the pages')
  .passThroughOptions()
  .action(main)
await command.parseAsync()

async function main(harness: Harness | undefined, args: string[], o: { only?: string[]; status?: true; pages?: true }): Promise<void> {
  if (harness !== undefined)
    process.exit(spawnSync(process.execPath, [join(ROOT, programOf(harness)), ...args], { stdio: 'inherit' }).status ?? 1)
  if (o.pages) return writePages()
  const fingerprints = fingerprintsOf(ROOT, CHECKS)
  const statusNow = ({ name }: Check) => statusOf(readResults(ROOT)[name], fingerprints.get(name)!)
  const chosen = CHECKS.filter(({ name }) => o.only?.includes(name) ?? true)
  const unproven = () => chosen.filter(check => statusNow(check) !== 'passed')
  if (!o.status) await runAll(o.only === undefined ? unproven() : chosen, fingerprints)
  for (const check of chosen) console.log(`${statusNow(check).padEnd(8)} ${check.name.padEnd(26)} ${detailOf(check)}`.trimEnd())
  console.log(`${chosen.length - unproven().length} of ${chosen.length} checks have passed on the current source`)
  process.exitCode = unproven().length === 0 ? 0 : 1
}

async function runAll(checks: readonly Check[], fingerprints: ReadonlyMap<string, string>): Promise<void> {
  if (checks.length > 1) await installSharedTools()
  const interruption = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interruption.abort())
  const git = (...args: string[]) => execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).trim()
  const isDirty = git('status', '--porcelain', '--', ...ROOTS, `:!${RESULTS_FILE}`) !== ''
  const commit = git('rev-parse', '--short=8', 'HEAD') + (isDirty ? '-dirty' : '')
  const logs = join(cacheDirectory(), 'prove')
  mkdirSync(logs, { recursive: true })
  await inLanes(checks, async check => {
    if (interruption.signal.aborted) return
    const fingerprint = fingerprints.get(check.name)!
    // A failed check gets the same seeds again until its inputs change.
    const seed = LEAST_SEED + Number.parseInt(fingerprint.slice(0, 7), 16)
    const log = join(logs, `${check.name}.log`)
    console.log(`${check.name} is running, and writes to ${log}`)
    const result = await execute(check, { root: ROOT, log, seed, signal: interruption.signal })
    if (interruption.signal.aborted) return
    if (fingerprintOf(check, readSource(ROOT)) !== fingerprint) return interruption.abort(SOURCE_CHANGED)
    saveResult(ROOT, check.name, { commit, fingerprint, ...result }, fingerprints)
    writePages()
    console.log(`${check.name} ${result.outcome} after ${result.seconds} s`)
  })
  if (interruption.signal.reason === SOURCE_CHANGED) command.error(SOURCE_CHANGED)
  if (interruption.signal.aborted) command.error('Interrupted. The results of finished checks are saved.', { exitCode: 130 })
}

/**
 * Two lanes must not install Debian's packages or Kafka's jars at the same time. A run that continues on another machine also needs
 * the tools of the checks that it leaves out. If an installation fails, the checks that need it say so.
 */
async function installSharedTools(): Promise<void> {
  await debian([...new Set(['kcat', ...SUITES.flatMap(suite => suite.debian ?? [])])])
  spawnSync(join(ROOT, '.ci/tools'), { stdio: 'inherit' })
}

function detailOf({ name }: Check): string {
  const result = readResults(ROOT)[name]
  return result === undefined ? '' : `${result.commit}  ${result.reason ?? countsText(result.counts)}`
}

function writePages(): void {
  for (const [path, text] of pagesOf(CHECKS, readResults(ROOT))) writeFileSync(join(ROOT, path), text)
}
