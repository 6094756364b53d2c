// npm run prove: runs the checks that have not passed on the current source, and saves each result at once. So a second call continues
// where the first was interrupted. See docs/internals/testing.md.
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Command, Option } from 'commander'
import { ROOT } from '../../../build/root.ts'
import { cacheDirectory } from '../../harness/install.ts'
import { CHECKS, type Check } from './checks.ts'
import { execute, inLanes } from './execution.ts'
import { pagesOf } from './pages.ts'
import { countsText, fingerprintOf, readResults, saveResult, statusOf, TESTED, unproven } from './results.ts'

/** Above the seeds that CI and tests use. */
const LEAST_SEED = 1_000_000
const SOURCE_CHANGED = 'The source has changed, so the results of the running checks are dropped.'

const command = new Command('npm run prove --')
  .addOption(new Option('--only <checks...>', 'run these checks, even if they have passed').choices(CHECKS.map(({ name }) => name)))
  .option('--status', 'run nothing, and show which checks have passed on the current source')
  .option('--pages', 'run nothing, and write the saved results into the pages')
const { only, status, pages } = command.parse().opts<{ only?: string[]; status?: boolean; pages?: boolean }>()
const chosen = CHECKS.filter(({ name }) => only?.includes(name) ?? true)
const fingerprint = fingerprintOf(ROOT)

if (pages) writePages()
else {
  if (!status) await runAll(only === undefined ? unproven(ROOT, chosen) : chosen)
  for (const check of chosen) console.log(statusLine(check))
  const open = unproven(ROOT, chosen).length
  console.log(`${chosen.length - open} of ${chosen.length} checks have passed on the current source`)
  process.exitCode = open === 0 ? 0 : 1
}

async function runAll(checks: readonly Check[]): Promise<void> {
  const interruption = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interruption.abort())
  const git = (...args: string[]) => execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).trim()
  const commit = git('rev-parse', '--short=8', 'HEAD') + (git('status', '--porcelain', '--', ...TESTED) === '' ? '' : '-dirty')
  // A failed check gets the same seeds again until the source changes.
  const seed = LEAST_SEED + Number.parseInt(fingerprint.slice(0, 7), 16)
  const logs = join(cacheDirectory(), 'prove')
  mkdirSync(logs, { recursive: true })
  await inLanes(checks, async check => {
    if (interruption.signal.aborted) return
    const log = join(logs, `${check.name}.log`)
    console.log(`${check.name} is running, and writes to ${log}`)
    const result = await execute(check, { root: ROOT, log, seed, signal: interruption.signal })
    if (interruption.signal.aborted) return
    if (fingerprintOf(ROOT) !== fingerprint) return interruption.abort(SOURCE_CHANGED)
    saveResult(ROOT, check.name, { commit, fingerprint, ...result })
    writePages()
    console.log(`${check.name} ${result.outcome} after ${result.seconds} s`)
  })
  if (interruption.signal.reason === SOURCE_CHANGED) command.error(SOURCE_CHANGED)
  if (interruption.signal.aborted) command.error('Interrupted. The results of finished checks are saved.', { exitCode: 130 })
}

function statusLine({ name }: Check): string {
  const result = readResults(ROOT)[name]
  const detail = result === undefined ? '' : `${result.commit}  ${result.reason ?? countsText(result.counts)}`
  return `${statusOf(result, fingerprint).padEnd(8)} ${name.padEnd(26)} ${detail}`.trimEnd()
}

function writePages(): void {
  for (const [path, text] of pagesOf(CHECKS, readResults(ROOT))) writeFileSync(join(ROOT, path), text)
}
