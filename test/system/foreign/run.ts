// npm run prove -- foreign SUITE: downloads another project's tests, and runs them on Ottla. They use fixed ports, so the tests and the
// cluster get a network namespace that has only a loopback interface. See docs/internals/foreign-suites.md.

import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Argument, Command, Option } from 'commander'
import { reportCounts } from '../../../build/counts.ts'
import { ROOT } from '../../../build/root.ts'
import { CLI, startBroker } from '../../harness/broker.ts'
import { cacheDirectory, install as installClients } from '../../harness/install.ts'
import { outcomesOf } from './outcomes.ts'
import { SUITES } from './suites.ts'

/** With its own process ids, no process of a suite outlives the run. */
const NAMESPACES = ['--map-root-user', '--net', '--pid', '--kill-child', '--mount-proc']

const command = new Command('npm run prove -- foreign')
  .addArgument(new Argument('<suite>').choices(SUITES.map(({ name }) => name)))
  .addOption(new Option('--in-namespace').hideHelp())
  .parse()
const suite = SUITES.find(({ name }) => name === command.args[0])!
const folder = join(cacheDirectory(), 'foreign', `${suite.partOf ?? suite.name}-${suite.version}`)
const [data, log] = [join(folder, `../${suite.name}.data`), join(folder, `../${suite.name}.log`)]
const HERE = join(ROOT, 'test/system/foreign/suites')
const env = { ...process.env, VERSION: suite.version, HERE, OTTLA: CLI, CACHE: cacheDirectory(), DATA: data }

if (command.opts()['inNamespace']) process.exitCode = await test()
else {
  await install()
  // With 127.0.0.1 alone, glibc takes the machine for one without IPv4, and does not resolve localhost.
  const script = 'ip link set lo up && ip address add 127.0.0.2/8 dev lo && exec "$@" --in-namespace'
  const { status, error } = spawnSync('unshare', [...NAMESPACES, 'sh', '-c', script, 'sh', ...process.argv], {
    stdio: 'inherit',
  })
  if (error !== undefined) command.error(`The suites need Linux with unshare and ip: ${error.message}`)
  process.exitCode = status ?? 1
}

async function install(): Promise<void> {
  const script = 'dpkg -s "$@" >/dev/null 2>&1 || { apt-get update -qq && apt-get install -y -qq --no-install-recommends "$@"; }'
  if (suite.debian !== undefined) execFileSync('sh', ['-c', script, 'sh', ...suite.debian], { stdio: 'inherit' })
  if (suite.needs !== undefined)
    await installClients(join(ROOT, 'test/system/compat'), { fetch: true, wanted: client => client === suite.needs })
  const marker = join(folder, '.installed-by')
  if (existsSync(marker) && readFileSync(marker, 'utf8') === suite.install) return
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  execFileSync('bash', ['-ec', suite.install], { cwd: folder, env, stdio: 'inherit' })
  writeFileSync(marker, suite.install)
}

/** @returns the exit code */
async function test(): Promise<number> {
  process.chdir(folder)
  rmSync(data, { recursive: true, force: true })
  const broker = suite.start === undefined ? undefined : await startBroker(['--data', data, ...suite.start.split(/\s+/)])
  const output = openSync(log, 'w')
  const tests = spawn('bash', ['-o', 'pipefail', '-c', suite.test], { env, stdio: ['ignore', output, output] })
  const [code] = (await once(tests, 'exit')) as [number | null]
  const { passed, failed, leftOut } = outcomesOf({ output: readFileSync(log, 'utf8'), code }, suite)
  if (broker !== undefined && (await broker.stop()) !== 0) failed.push(`the broker: ${broker.log().slice(-2000)}`)
  if (failed.length === 0) rmSync(data, { recursive: true })
  else if (broker !== undefined) appendFileSync(log, `\nThe broker's log:\n${broker.log()}`)
  for (const name of leftOut) console.log(`left out ${name}: ${suite.mayFail?.[name] ?? 'it is skipped'}`)
  for (const name of failed) console.log(`FAILED ${name}`)
  console.log(`Output: ${log}\n${passed.length} passed, ${failed.length} failed, ${leftOut.length} left out`)
  reportCounts({ tests: passed.length, 'left out': leftOut.length })
  return failed.length === 0 ? 0 : 1
}
