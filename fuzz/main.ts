// `npm run sim -- NAME`: parses the options, divides the seeds among processes, and prints a summary.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { parseArgs } from 'node:util'
import { reportCounts } from '../build/counts.ts'
import { avoidFastCalls } from '../src/env/real/fast-calls.ts'
import type { SimWorld } from '../src/env/virtual/world.ts'
import { branchesOf, reached } from './branches.ts'
import { add, type Sum } from './result.ts'
import { parseScript, type Script } from './scripts/script.ts'
import { type Report, search } from './search/command.ts'
import { type RunOptions, runSeeds, type Simulator, type Totals } from './seeds.ts'
import { SIMULATORS } from './simulators.ts'

const simulators = new Map<string, Simulator>(Object.entries(SIMULATORS))
const HELP = `npm run sim -- NAME [options]
${[...simulators].map(([name, { about }]) => `  ${name.padEnd(19)} ${about}`).join('\n')}
  all                 all of them with fresh seeds, for --minutes M; see npm run sim -- all --help
Options of all simulators:
  --seeds A..B        default: 1..20; or --seed N
  --jobs N            run in N processes
  --minutes M         start no seed after this time
  --twice K           run every Kth seed twice, and compare the events (default: each; 0: none)
  --trace             print each event
  --bail              stop each process at its first failure, and do not shrink it
  --all-branches      fail unless the seeds reach each branch that the simulator is meant to reach
Options of some:
  --only-faults 2,5   keep only these faults of the seed, or none
  --transactions      skip the seeds without transactions
  --steady-PART       leave out a part of the plan: leases, storage, transactions, late, layout, stalls or deletions
  --slip NAME         let the operator make only this slip, or none
  --script 'LINE'     play this script; with --seeds, under other timings too
  --near 'LINE'       play neighbours of this script`

/** The options of all simulators. The parent process gives each child its index as `--job`. */
const COMMON = ['seeds', 'seed', 'jobs', 'job', 'minutes', 'twice', 'trace', 'bail', 'all-branches']
const WITHOUT_VALUE = /^(trace|bail|all-branches|transactions|steady-.*)$/

function refuse(reason: string): never {
  console.error(`${reason}\n\n${HELP}`)
  process.exit(2)
}

function parse(args: string[], names: readonly string[]): ReadonlyMap<string, string> {
  const options = Object.fromEntries(names.map(key => [key, { type: WITHOUT_VALUE.test(key) ? 'boolean' : 'string' } as const]))
  try {
    return new Map(Object.entries(parseArgs({ args, options }).values).map(([key, value]) => [key, String(value)]))
  } catch (error) {
    return refuse(`${(error as Error).message}. This simulator takes --${names.filter(key => key !== 'job').join(', --')}.`)
  }
}

/** Returns the numbers in the value of an option; undefined without the option. */
function numbers(option: string, form = /^\d+$/): number[] | undefined {
  const text = given.get(option)
  if (text === undefined) return undefined
  return form.test(text) ? (text.match(/\d+/g) ?? []).map(Number) : refuse(`--${option} cannot be '${text}'.`)
}

function script(option: string): Script | undefined {
  const text = given.get(option)
  try {
    return text === undefined ? undefined : parseScript(text)
  } catch (error) {
    return refuse(`--${option}: ${(error as SyntaxError).message}`)
  }
}

/** Returns the option as a shell needs it. */
function optionText(key: string): string {
  const value = given.get(key)!
  return WITHOUT_VALUE.test(key) ? `--${key}` : `--${key} ${/^[\w,-]+$/.test(value) ? value : `'${value}'`}`
}

avoidFastCalls()
const [name = '', ...words] = process.argv.slice(2)
if (name === 'all') process.exit(await search(words))
if (process.argv.includes('--help')) {
  console.log(HELP)
  process.exit(0)
}
const simulator = simulators.get(name) ?? refuse('The first argument must be the name of a simulator.')
const given = parse(words, [...COMMON, ...simulator.options])
const own = simulator.options.filter(key => given.has(key))
const [first = 1, last = first] = numbers('seed') ?? numbers('seeds', /^\d+\.\.\d+$/) ?? [1, given.has('script') ? 1 : 20]
const [jobs = 1] = numbers('jobs', /^[1-9]\d*$/) ?? []
const [job] = numbers('job') ?? []
const minutes = numbers('minutes', /^\d+(\.\d+)?$/) ? Number(given.get('minutes')) : Number.POSITIVE_INFINITY

/** The world that is running. A promise that rejects without a handler fails its seed. */
let world: SimWorld | undefined
process.on('unhandledRejection', error => {
  if (world === undefined) throw error
  world.failures.push({ host: 'somewhere', error })
})

const options: RunOptions = {
  command: ['npm run sim --', name, ...own.map(optionText)].join(' '),
  twice: numbers('twice')?.[0] ?? 1,
  bail: given.has('bail'),
  print: console.log,
  ...(given.has('trace') && { trace: console.log }),
  onWorld: created => (world = created),
  slip: given.get('slip'),
  steady: Object.fromEntries(own.filter(key => key.startsWith('steady-')).map(key => [key.slice('steady-'.length), true])),
  onlyFaults: numbers('only-faults', /^(none|\d+(,\d+)*)$/),
  needsTransactions: given.has('transactions'),
  script: script('script'),
  near: script('near'),
}

function* ownSeeds(): Generator<number> {
  for (let seed = first + (job ?? 0); seed <= last && performance.now() < minutes * 60_000; seed += jobs) {
    if (job !== undefined) process.send!({ seed } satisfies Report)
    yield seed
  }
}

const runHere = () => runSeeds(simulator, ownSeeds(), options).finally(() => (world = undefined))

/** @returns undefined if the child process crashed */
async function runChild(index: number): Promise<Totals | undefined> {
  let totals: Totals | undefined
  const child = fork(process.argv[1]!, [name, ...words, '--job', String(index)]).on('message', (sent: Totals) => (totals = sent))
  const [exitCode] = await once(child, 'close')
  return exitCode === 0 ? totals : undefined
}

async function runAll(): Promise<void> {
  const all = await Promise.all(jobs === 1 ? [runHere()] : Array.from({ length: jobs }, (_, index) => runChild(index)))
  const counts: Sum & { seeds: number } = { seeds: 0 }
  for (const totals of all) add(counts, totals?.counts ?? {})
  const failed = all.flatMap(totals => totals?.failed ?? []).sort((a, b) => a - b)
  const missed = given.has('all-branches') ? branchesOf(name).filter(branch => counts[reached(branch)] === undefined) : []
  const problems = [
    ...(failed.length > 0 ? [`${failed.length} FAILED: ${failed.join(' ')}`] : []),
    ...(all.includes(undefined) ? ['a process CRASHED'] : counts.seeds === 0 ? ['the options leave NO SEED'] : []),
    ...missed.map(branch => `NO SEED REACHED '${branch}'`),
  ]
  // A name with a colon, such as that of a branch, gets a line of its own.
  const units = Object.keys(counts)
  for (const unit of units.filter(each => each.includes(': ')).sort()) console.log(`${String(counts[unit]).padStart(6)} ${unit}`)
  const facts = units.filter(each => !each.includes(': ')).map(unit => `${counts[unit]} ${unit}`)
  console.log(`${facts.join(', ')}; ${process.uptime().toFixed(1)} s; ${problems.join('; ') || 'all passed'}`)
  reportCounts({ seeds: counts.seeds })
  process.exitCode = problems.length === 0 ? 0 : 1
}

if (job === undefined) await runAll()
else {
  const totals = await runHere()
  const { user, system } = process.cpuUsage()
  process.send!({ ...totals, cpuSeconds: (user + system) / 1e6 } satisfies Report)
}
