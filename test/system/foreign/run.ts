// npm run foreign -- SUITE: downloads another project's tests, and runs them on Ottla. They use fixed ports, so the tests and the
// cluster get a network namespace that has only a loopback interface. See docs/internals/foreign-suites.md.
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Argument, Command, Option } from 'commander'
import { startBroker } from '../compat/broker.ts'
import { cacheDirectory } from '../compat/install.ts'
import { outcomesOf } from './outcomes.ts'
import { SUITES } from './suites.ts'

const command = new Command('npm run foreign --')
  .addArgument(new Argument('<suite>').choices(SUITES.map(({ name }) => name)))
  .addOption(new Option('--in-namespace').hideHelp())
  .parse()
const suite = SUITES.find(({ name }) => name === command.args[0])!
const folder = join(cacheDirectory(), 'foreign', `${suite.name}-${suite.version}`)

if (command.opts()['inNamespace']) process.exitCode = await test()
else {
  install()
  const script = 'ip link set lo up && exec "$@" --in-namespace'
  const { status, error } = spawnSync('unshare', ['--map-root-user', '--net', 'sh', '-c', script, 'sh', ...process.argv], {
    stdio: 'inherit',
  })
  if (error !== undefined) command.error(`The suites need Linux with unshare and ip: ${error.message}`)
  process.exitCode = status ?? 1
}

function install(): void {
  const marker = join(folder, '.installed-by')
  if (existsSync(marker) && readFileSync(marker, 'utf8') === suite.install) return
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  execFileSync('sh', ['-ec', suite.install], { cwd: folder, env: { ...process.env, VERSION: suite.version }, stdio: 'inherit' })
  writeFileSync(marker, suite.install)
}

/** @returns the exit code */
async function test(): Promise<number> {
  const [data, log] = [`${folder}.data`, `${folder}.log`]
  rmSync(data, { recursive: true, force: true })
  const broker = await startBroker(['--data', data, ...suite.start.split(/\s+/)])
  const output = openSync(log, 'w')
  const [code] = (await once(spawn('sh', ['-c', suite.test], { cwd: folder, stdio: ['ignore', output, output] }), 'exit')) as [
    number | null,
  ]
  const { passed, failed, leftOut } = outcomesOf({ output: readFileSync(log, 'utf8'), code }, suite.mayFail)
  if ((await broker.stop()) !== 0) failed.push(`the broker: ${broker.log().slice(-2000)}`)
  rmSync(data, { recursive: true })
  for (const name of leftOut) console.log(`left out ${name}: ${suite.mayFail?.[name] ?? 'it skips itself'}`)
  for (const name of failed) console.log(`FAILED ${name}`)
  console.log(`Output: ${log}\n${passed.length} passed, ${failed.length} failed, ${leftOut.length} left out`)
  return failed.length === 0 ? 0 : 1
}
