// npm run prove -- runners: the packed package in a project outside of the checkout, with each test runner and each client.
// In every test of a client, the broker that leads the topic dies in the middle. Then come the situations of situations.ts.
// Each client also runs in a simulation, under each runner.
// A run is green if the right number of its tests pass and its process ends by itself.

import { cpSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { reportCounts } from '../../../build/counts.ts'
import { ROOT } from '../../../build/root.ts'
import { cacheDirectory } from '../../harness/install.ts'
import { packedFile } from '../../harness/packed-file.ts'
import { killLeftovers, lastLines, ProcessError, run } from '../../harness/process.ts'
import { type Runner, situationRuns, type TestRun } from './situations.ts'

/** Arguments for Node, the test file for the clients, and the number of passed tests in the output. */
const RUNNERS = {
  jest: { args: ['node_modules/jest/bin/jest.js'], file: 'jest.test.js', passed: /^Tests: +(?:.*, )?(\d+) passed/m },
  vitest: {
    args: ['node_modules/vitest/vitest.mjs', 'run', '--no-color'],
    file: 'vitest.spec.mjs',
    passed: /Tests +(?:.*\| )?(\d+) passed/,
  },
  'node:test': { args: ['--test', '--test-reporter=tap'], file: 'node-test.mjs', passed: /^# pass (\d+)/m },
} as const
const CLIENTS = ['ottla', 'kafkajs', 'platformatic'] as const
/** @platformatic/kafka has ES modules only, which jest can require with this flag. */
const REQUIRE_ES_MODULES = '--experimental-vm-modules'
/** Signs that something is left open, although the process has ended. */
const LEFT_OPEN = /did not exit|failed to exit|hanging-process|close timed out|may stay alive/
const PACKAGES = ['jest@30', 'vitest@5', 'kafkajs@2.2.4', '@platformatic/kafka@2.15.0', 'pg@8', '@electric-sql/pglite@0.6']
const PARTS = ['clients', 'simulations', 'situations'] as const
const INSTALL_MS = 600_000
const TEST_MS = 60_000

const HELP = `npm run prove -- runners [options]
  --node VERSION   a release of Node, such as 26.0.0, which is installed from npm. Default: this one, ${process.versions.node}
  --rounds N       tests, and seeds of a simulation, of each runner with each client (default 12)
  --runners a,b    ${Object.keys(RUNNERS).join(', ')} (default: all)
  --clients a,b    ${CLIENTS.join(', ')} (default: all)
  --only PART      clients, simulations or situations (default: all)
`

const { values } = parseArgs({
  options: {
    node: { type: 'string' },
    rounds: { type: 'string', default: '12' },
    runners: { type: 'string', default: Object.keys(RUNNERS).join() },
    clients: { type: 'string', default: CLIENTS.join() },
    only: { type: 'string', default: PARTS.join() },
    help: { type: 'boolean', short: 'h', default: false },
  },
})
if (values.help) {
  process.stdout.write(HELP)
  process.exit(0)
}

/** @returns the folder of the project, and its Node */
async function install(version: string | undefined): Promise<{ folder: string; node: string }> {
  const folder = join(cacheDirectory(), `runners-${version ?? process.versions.node}`)
  mkdirSync(folder, { recursive: true })
  const npm = (cwd: string, ...args: string[]) => run('npm', args, { cwd, timeoutMs: INSTALL_MS })
  const packed = await npm(ROOT, 'pack', '--ignore-scripts', '--json', '--pack-destination', folder)
  const filename = packedFile(packed.stdout.toString())
  if (!existsSync(join(folder, 'package.json'))) writeFileSync(join(folder, 'package.json'), '{ "private": true }')
  // npm takes a package of the same version from its lock file, even if its content is new.
  for (const old of ['node_modules/ottla', 'package-lock.json', 'situations']) rmSync(join(folder, old), { recursive: true, force: true })
  const release = version === undefined ? [] : [`node@${version}`]
  await npm(folder, 'install', '--prefer-offline', '--no-audit', '--no-fund', `./${filename}`, ...PACKAGES, ...release)
  cpSync(join(ROOT, 'test/system/runners/project'), folder, { recursive: true })
  const node = version === undefined ? process.execPath : join(folder, 'node_modules/node/bin/node')
  return { folder, node }
}

function clientRun(runner: Runner, client: string, rounds: number): TestRun {
  const { args, file } = RUNNERS[runner]
  const flags = runner === 'jest' && client === 'platformatic' ? [REQUIRE_ES_MODULES] : []
  return { title: client, args: [...flags, ...args, file], env: { CLIENT: client, ROUNDS: String(rounds) }, passed: rounds, exitCode: 0 }
}

function simulationRun(runner: Runner, client: string, seeds: number): TestRun {
  const { args, ...others } = clientRun(runner, client, seeds)
  return { ...others, title: `${client} in a simulation`, args: args.with(-1, 'simulation.test.js'), passed: 1 }
}

function coresRun(runner: Runner): TestRun {
  const flags = runner === 'vitest' ? ['--globals'] : []
  return {
    title: 'a simulation on two cores',
    args: [...RUNNERS[runner].args, ...flags, 'cores.test.cjs'],
    env: {},
    passed: 2,
    exitCode: 0,
  }
}

function postgresRun(runner: Runner): TestRun {
  const { args, ...others } = coresRun(runner)
  return { ...others, title: 'a simulation with Postgres', args: args.with(-1, 'postgres.test.cjs'), passed: 1 }
}

/** @returns the number of tests that passed, and the reason if the run is not green */
async function runTests(
  { folder, node }: { folder: string; node: string },
  runner: Runner,
  { args, env, passed, exitCode }: TestRun,
): Promise<{ passed: number; fault?: string }> {
  try {
    const timeoutMs = TEST_MS * (passed + 1)
    const { code, stdout, stderr } = await run(node, args, { cwd: folder, env: { ...env, CI: '1' }, expect: 'any', timeoutMs })
    const output = `${stdout}\n${stderr}`
    const count = Number(RUNNERS[runner].passed.exec(output)?.[1] ?? 0)
    const leftOpen = LEFT_OPEN.exec(output)?.[0]
    if (code === exitCode && count === passed && leftOpen === undefined) return { passed: count }
    writeFileSync(join(folder, 'failed.log'), output)
    return { passed: count, fault: leftOpen ?? `exit code ${code}, see ${join(folder, 'failed.log')}: ${lastLines(output)}` }
  } catch (error) {
    if (!(error instanceof ProcessError)) throw error
    return { passed: 0, fault: error.message }
  }
}

function chosen<T extends string>(given: string, known: readonly T[]): T[] {
  const names = given.split(',')
  const unknown = names.find(name => !known.includes(name as T))
  if (unknown !== undefined) throw new RangeError(`There is no ${unknown}: choose from ${known.join(', ')}.`)
  return names as T[]
}

process.on('exit', killLeftovers)
const runners = chosen(values.runners, Object.keys(RUNNERS) as Runner[])
const clients = chosen(values.clients, CLIENTS)
const parts = chosen(values.only, PARTS)
const rounds = Number(values.rounds)
const project = await install(values.node)
const version = (await run(project.node, ['-p', 'process.versions.node'])).stdout.toString().trim()
const runs: (readonly [Runner, TestRun])[] = []
for (const client of clients) {
  for (const runner of parts.includes('clients') ? runners : []) runs.push([runner, clientRun(runner, client, rounds)])
  for (const runner of parts.includes('simulations') ? runners : []) runs.push([runner, simulationRun(runner, client, rounds)])
}
for (const runner of parts.includes('simulations') ? runners : []) runs.push([runner, coresRun(runner)], [runner, postgresRun(runner)])
for (const runner of parts.includes('situations') ? runners : [])
  for (const each of situationRuns(project.folder, runner, RUNNERS[runner].args)) runs.push([runner, each])
let [passed, expected] = [0, 0]
for (const [runner, each] of runs) {
  const begun = performance.now()
  const result = await runTests(project, runner, each)
  passed += result.passed
  expected += each.passed
  const seconds = ((performance.now() - begun) / 1000).toFixed(0)
  const fault = result.fault === undefined ? '' : `  ${result.fault}`
  process.stdout.write(`Node ${version}, ${runner}, ${each.title}: ${result.passed} of ${each.passed}, ${seconds} s${fault}\n`)
  if (result.fault !== undefined) process.exitCode = 1
}
reportCounts({ tests: passed })
process.stdout.write(`${passed} of ${expected} passed\n`)
