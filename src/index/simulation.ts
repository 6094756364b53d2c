/**
 * The package `ottla/simulation`: a test of your own program against a cluster on virtual time, with faults that a seed decides.
 * @module ottla/simulation
 */
import { RealClock } from '../env/real/clock.ts'
import { holdWhile } from '../env/real/hold.ts'
import { otherRuntime } from '../env/real/process.ts'
import type { SimulationBody } from '../products/simulation/context.ts'
import { explore, helpExplore, type SimulatedTest } from '../products/simulation/explore.ts'
import { readSettings, type SimulationOptions } from '../products/simulation/options.ts'
import { callSite, captureStack } from '../products/simulation/sandbox/call-site.ts'
import { standInForClocksAndRandomness } from '../products/simulation/sandbox/stand-ins.ts'
import { runnerOf } from '../products/simulation/sandbox/test-file.ts'
import { HELPER_END_MS, helperTask } from '../products/simulation/worker-pool.ts'

export type {
  Program,
  QueryResult,
  ServeHandler,
  SimulatedKafka,
  SimulatedPostgres,
  Simulation,
  SimulationBody,
} from '../products/simulation/context.ts'
export type { Fault, FaultType } from '../products/simulation/faults.ts'
export type { RunOptions, SimulationOptions } from '../products/simulation/options.ts'
export type { Expect, ValueMatchers } from '../products/simulation/run/expect.ts'

/** The runner's limit is this much longer than ours, so that the run is ended, and the thread given back, before the next test begins. */
const SPARE_MS = HELPER_END_MS + 10_000

if (otherRuntime() !== undefined)
  throw new Error(`Simulations need Node, and this is ${otherRuntime()}. Run this file with node --test, Vitest or Jest.`)

/** How many tests each file has defined with each name. */
const nameCounts = new Map<string, number>()

standInForClocksAndRandomness()

/** Defines a simulation test. */
export interface DefineSimulation {
  (name: string, body: SimulationBody): void
  (name: string, options: SimulationOptions, body: SimulationBody): void
}

/**
 * Defines a test in the runner that has loaded the file: Vitest, Jest or node:test. Its body runs once for each seed, with a new cluster
 * and other faults. If a run fails, the error tells the story of the smallest run that fails in the same way.
 * @throws TypeError or RangeError if an option is not valid
 * @example
 * ```ts
 * simulationTest('each order is billed once', { seeds: 100 }, async ({ run, kafka, expect }) => {
 *   const payments: string[] = []
 *   run('billing', () => startBilling({ brokers: kafka.brokers, payments }), { copies: 2 })
 *   for (let id = 1; id <= 200; id++) await kafka.send('orders', { id })
 *   await expect(kafka).toHaveLag('billing', 0)
 *   expect(payments).toHaveNoDuplicates()
 * })
 * ```
 */
export const simulationTest: DefineSimulation & { readonly only: DefineSimulation; readonly skip: DefineSimulation } = Object.assign(
  definer(undefined),
  { only: definer('only'), skip: definer('skip') },
)

/**
 * Does the work of `simulationTest` within a test that is defined otherwise, or in a script. It uses one core.
 * @throws Error with the story of the smallest run that fails
 */
export async function simulate(name: string, options: SimulationOptions, body: SimulationBody): Promise<void> {
  await play(testOf({ name, options: { ...options, cores: 1 }, body, file: fileThatCalls(simulate) }), explore)
}

function definer(mode: 'only' | 'skip' | undefined): DefineSimulation {
  return function define(name: string, ...rest: [SimulationBody] | [SimulationOptions, SimulationBody]): void {
    const [options, body] = rest.length === 1 ? [{}, rest[0]] : rest
    const file = fileThatCalls(define)
    const test = { ...testOf({ name, options, body, file }), key: nextKey(file, name) }
    const task = helperTask()
    const isSkipped = task !== undefined && (task.file !== file || task.key !== test.key)
    const how = { timeoutMs: test.settings.realTimeoutMs + SPARE_MS, mode: isSkipped ? 'skip' : mode } as const
    runnerOf(file).define(name, how, () => play(test, task === undefined ? explore : timed => helpExplore(timed, task)))
  }
}

type Definition = Omit<SimulatedTest, 'signal'>

function testOf({
  options,
  ...given
}: Pick<SimulatedTest, 'name' | 'body' | 'file'> & { readonly options: SimulationOptions }): Definition {
  const { name, body, file } = given
  if (typeof name !== 'string' || typeof body !== 'function') throw new TypeError('simulationTest takes a name, options, and a function.')
  return { ...given, key: name, settings: readSettings(options), runner: runnerOf(file).name }
}

function nextKey(file: string, name: string): string {
  const count = (nameCounts.get(`${file}\0${name}`) ?? 0) + 1
  nameCounts.set(`${file}\0${name}`, count)
  return count === 1 ? name : `${name} (${count})`
}

async function play(test: Definition, work: (test: SimulatedTest) => Promise<void>): Promise<void> {
  const { realTimeoutMs } = test.settings
  const limit = new AbortController()
  const late = `The simulation is not done after ${realTimeoutMs} ms of real time: raise realTimeoutMs, or run fewer seeds.`
  const timer = new RealClock().setTimer(realTimeoutMs, () => limit.abort(new Error(late)))
  try {
    await holdWhile(() => work({ ...test, signal: limit.signal }))
  } finally {
    timer.cancel()
  }
}

function fileThatCalls(called: (...args: never) => unknown): string {
  const { file } = callSite(captureStack(called))
  if (file === undefined) throw new Error('A simulation must be defined in a file.')
  return file
}
