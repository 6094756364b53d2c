// One process of `npm run sim` (test/fuzz/run.ts):
// [--cluster | --limping | --liveness | --overload] [--transactions] --seeds 1..100 | --seed 7 [--trace] [--twice K] [--share I/N] [--bail]
// [--minutes M] [--only-troubles 2,5]
// A seed simulates a single broker; with --cluster a cluster of one to five brokers; with --limping a cluster whose disks and links limp;
// with --liveness a cluster whose majority must make progress under faults that stay; with --overload one that is short of CPU time.
// --transactions passes over the seeds without transactions.
// Every K-th seed runs twice (default: each) and must give the same result both times.
// The output has the failures with the command that repeats them, and names the fewest faults that cause each, unless --bail is given.
// The last line is a summary. With --share, the parent process adds up the summaries.

import type { SimWorld } from '../src/env/virtual/world.ts'
import { clusterPlanOf } from './cluster/cluster-plan.ts'
import { limpingPlanOf } from './cluster/limping-plan.ts'
import { livenessPlanOf } from './liveness/liveness-plan.ts'
import { overloadPlanOf } from './overload/overload-plan.ts'
import { brokerPlanOf, type Plan, type Steady } from './plan.ts'
import { reasonsOf, shrinkTroubles, withTroubles } from './shrink.ts'
import { type SimulationResult, simulate } from './simulation.ts'
import { add, type Sum, summary, WITH_TRANSACTIONS } from './summary.ts'

const USAGE =
  'npm run sim -- [--cluster | --limping | --liveness | --overload] [--transactions] --seeds A..B | --seed N [--only-troubles 2,5 | none] [--minutes M] [--trace] [--twice K] [--jobs N] [--bail] [--steady-leases] [--steady-storage] [--steady-transactions] [--steady-layout] [--steady-stalls]'

/** The plans of seeds, by the argument that chooses them. */
const PLANS = {
  '': brokerPlanOf,
  '--cluster': clusterPlanOf,
  '--limping': limpingPlanOf,
  '--liveness': livenessPlanOf,
  '--overload': overloadPlanOf,
} as const

interface Arguments {
  readonly first: number
  readonly last: number
  readonly trace: boolean
  /** Every how many seeds one runs twice; 0 for none. */
  readonly twice: number
  /** Index of this process and number of processes. It runs every `count`-th seed. */
  readonly share: { readonly index: number; readonly count: number } | undefined
  readonly bail: boolean
  readonly plans: keyof typeof PLANS
  /** True if only the seeds with transactions run. */
  readonly transactions: boolean
  /** No seed starts after this many minutes. Infinity: all seeds run. */
  readonly minutes: number
  /** Numbers of the faults that stay in the plan; undefined: all. */
  readonly onlyTroubles: readonly number[] | undefined
  /** The parts that the plans leave out. */
  readonly steady: Steady
}

function parseArguments(words: readonly string[]): Arguments {
  let [first, last, twice] = [1, 20, 1]
  let [trace, bail, transactions] = [false, false, false]
  let plans: Arguments['plans'] = ''
  let minutes = Number.POSITIVE_INFINITY
  let share: Arguments['share']
  let onlyTroubles: Arguments['onlyTroubles']
  let steady: Steady = {}
  for (let i = 0; i < words.length; i++) {
    const word = words[i]!
    if (word === '--trace') trace = true
    else if (word === '--bail') bail = true
    else if (word === '--cluster' || word === '--limping' || word === '--liveness' || word === '--overload') plans = word
    else if (word === '--transactions') transactions = true
    else if (word === '--seed') first = last = numberOf(word, words[++i])
    else if (word === '--minutes') minutes = numberOf(word, words[++i])
    else if (word === '--steady-leases') steady = { ...steady, leases: true }
    else if (word === '--steady-storage') steady = { ...steady, storage: true }
    else if (word === '--steady-transactions') steady = { ...steady, transactions: true }
    else if (word === '--steady-layout') steady = { ...steady, layout: true }
    else if (word === '--steady-stalls') steady = { ...steady, stalls: true }
    else if (word === '--only-troubles') onlyTroubles = listOf(word, words[++i])
    else if (word === '--twice') twice = numberOf(word, words[++i])
    else if (word === '--seeds') [first, last] = pairOf(word, /^(\d+)\.\.(\d+)$/, words[++i])
    else if (word === '--share') {
      const [index, count] = pairOf(word, /^(\d+)\/(\d+)$/, words[++i])
      share = { index, count }
    } else throw new Error(`unknown argument ${word}: ${USAGE}`)
  }
  if (transactions && steady.transactions === true) throw new Error(`--transactions and --steady-transactions leave no seed: ${USAGE}`)
  if (plans !== '' && plans !== '--cluster' && Object.keys(steady).some(part => plans !== '--liveness' || part !== 'stalls'))
    throw new Error(`${plans} does not go with this --steady argument: ${USAGE}`)
  return { first, last, trace, twice, share, bail, plans, transactions, minutes, onlyTroubles, steady }
}

function listOf(name: string, word: string | undefined): number[] {
  return word === 'none' ? [] : (word ?? '').split(',').map(part => numberOf(name, part))
}

function numberOf(name: string, word: string | undefined): number {
  if (word === undefined || !/^\d+$/.test(word)) throw new Error(`${name} takes a number: ${USAGE}`)
  return Number(word)
}

function pairOf(name: string, form: RegExp, word: string | undefined): [number, number] {
  const match = form.exec(word ?? '')
  if (match === null) throw new Error(`${name} does not take ${word}: ${USAGE}`)
  return [Number(match[1]), Number(match[2])]
}

/** The world that is running. Promises that reject without a handler count as its failures. */
let current: SimWorld | undefined
process.on('unhandledRejection', error => {
  if (current === undefined) throw error
  current.failures.push({ host: 'somewhere', error })
})

type Drawing = Pick<Arguments, 'plans' | 'steady' | 'onlyTroubles'>

function planOf(seed: number, { plans, steady, onlyTroubles }: Drawing): Plan {
  const plan = PLANS[plans](seed, steady)
  return onlyTroubles === undefined ? plan : withTroubles(plan, onlyTroubles)
}

async function runSeed(
  seed: number,
  { trace, twice, ...drawing }: Drawing & { readonly trace: boolean; readonly twice: boolean },
): Promise<{ result: SimulationResult; reasons: string[] }> {
  const plan = planOf(seed, drawing)
  const result = await simulate(seed, plan, trace ? { onWorld, trace: line => console.log(line) } : { onWorld })
  const again = twice ? await simulate(seed, plan, { onWorld }) : result
  current = undefined
  const reasons = reasonsOf(result)
  if (again.hash !== result.hash)
    reasons.push(`not the same story twice: ${result.hash} in ${result.eventCount} events, then ${again.hash} in ${again.eventCount}`)
  return { result, reasons }
}

function onWorld(world: SimWorld): void {
  current = world
}

async function report(
  seed: number,
  o: Drawing & Pick<Arguments, 'trace' | 'bail'> & { readonly result: SimulationResult; readonly reasons: readonly string[] },
): Promise<void> {
  console.log(`seed ${seed} failed:`)
  for (const reason of o.reasons.slice(0, 10)) console.log(`  ${reason.replaceAll('\n', '\n    ')}`)
  if (o.reasons.length > 10) console.log(`  … and ${o.reasons.length - 10} more`)
  console.log(`  last words:`)
  for (const line of o.result.lines) console.log(`    ${line.trimEnd()}`)
  const only = !o.trace && !o.bail && o.onlyTroubles === undefined ? await onlyNeeded(seed, o) : ''
  const steady = Object.keys(o.steady)
    .map(part => ` --steady-${part}`)
    .join('')
  console.log(`  replay: npm run sim -- ${o.plans && `${o.plans} `}--seed ${seed}${steady}${only} --trace`)
}

/**
 * Prints the faults without which the seed does not fail in this way.
 * @returns the command line argument that leaves out all others
 */
async function onlyNeeded(seed: number, o: Drawing & { readonly result: SimulationResult }): Promise<string> {
  const [reason] = reasonsOf(o.result)
  if (reason === undefined) return ''
  const plan = planOf(seed, o)
  const needed = await shrinkTroubles(seed, { plan, reason, onWorld })
  current = undefined
  console.log(`  it takes ${needed.length} of ${plan.troubles.length} troubles:`)
  for (const [i, { afterEvents, trouble }] of withTroubles(plan, needed).troubles.entries())
    console.log(`    ${needed[i]}: after ${afterEvents} events ${JSON.stringify(trouble)}`)
  return ` --only-troubles ${needed.length === 0 ? 'none' : needed.join(',')}`
}

async function main(): Promise<number> {
  const o = parseArguments(process.argv.slice(2))
  const startedAt = performance.now()
  const sum: Sum = {}
  const failed: number[] = []
  for (let seed = o.first; seed <= o.last && performance.now() - startedAt < o.minutes * 60_000; seed++) {
    if (o.share !== undefined && (seed - o.first) % o.share.count !== o.share.index) continue
    const hasTransactions = planOf(seed, o).transactions !== undefined
    if (o.transactions && !hasTransactions) continue
    const twice = o.twice > 0 && (seed - o.first) % o.twice === 0
    const { result, reasons } = await runSeed(seed, { ...o, twice })
    add(sum, { seeds: 1, twice: twice ? 1 : 0, virtualMs: result.virtualMs * (twice ? 2 : 1), events: result.eventCount })
    add(sum, { ...result.counts, ...result.troubles, ...(hasTransactions ? { [WITH_TRANSACTIONS]: 1 } : {}) })
    if (reasons.length === 0) continue
    failed.push(seed)
    await report(seed, { ...o, result, reasons })
    if (o.bail) break
  }
  add(sum, { cpuMs: process.cpuUsage().user / 1000 })
  const seconds = (performance.now() - startedAt) / 1000
  console.log(o.share === undefined ? summary(sum, seconds, failed) : `share ${JSON.stringify({ sum, failed })}`)
  return failed.length === 0 ? 0 : 1
}

process.exitCode = await main()
