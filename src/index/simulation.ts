/**
 * The package `ottla/simulation`: a test of your own program against a cluster on virtual time, with faults that a seed decides.
 * @module ottla/simulation
 */
import { RealClock } from '../env/real/clock.ts'
import { holdWhile } from '../env/real/hold.ts'
import { callSite, captureStack } from '../env/real/sandbox/call-site.ts'
import { standInForClocksAndRandomness } from '../env/real/sandbox/stand-ins.ts'
import { runnerOf } from '../env/real/sandbox/test-file.ts'
import type { SimulationBody } from '../simulation/context.ts'
import { explore } from '../simulation/explore.ts'
import { readSettings, type SimulationOptions } from '../simulation/options.ts'

export type { Program, SimulatedKafka, Simulation, SimulationBody } from '../simulation/context.ts'
export type { Fault, FaultType } from '../simulation/faults.ts'
export type { RunOptions, SimulationOptions } from '../simulation/options.ts'
export type { Expect, ValueMatchers } from '../simulation/run/expect.ts'

/** The runner's limit is this much longer than ours, so that the run is ended, and the thread given back, before the next test begins. */
const SPARE_MS = 10_000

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
  await prepare({ name, options: { ...options, cores: 1 }, body, file: fileThatCalls(simulate) }).play()
}

function definer(mode: 'only' | 'skip' | undefined): DefineSimulation {
  return function define(name: string, ...rest: [SimulationBody] | [SimulationOptions, SimulationBody]): void {
    const [options, body] = rest.length === 1 ? [{}, rest[0]] : rest
    const { runner, realTimeoutMs, play } = prepare({ name, options, body, file: fileThatCalls(define) })
    runner.define(name, { timeoutMs: realTimeoutMs + SPARE_MS, mode }, play)
  }
}

function prepare(o: { readonly name: string; readonly options: SimulationOptions; readonly body: SimulationBody; readonly file: string }) {
  const { name, body, file } = o
  if (typeof name !== 'string' || typeof body !== 'function') throw new TypeError('simulationTest takes a name, options, and a function.')
  const settings = readSettings(o.options)
  const { realTimeoutMs } = settings
  const runner = runnerOf(file)
  const play = async (): Promise<void> => {
    const limit = new AbortController()
    const late = `The simulation is not done after ${realTimeoutMs} ms of real time: raise realTimeoutMs, or run fewer seeds.`
    const timer = new RealClock().setTimer(realTimeoutMs, () => limit.abort(new Error(late)))
    try {
      await holdWhile(() => explore({ name, file, settings, body, runner: runner.name, signal: limit.signal }))
    } finally {
      timer.cancel()
    }
  }
  return { runner, realTimeoutMs, play }
}

function fileThatCalls(called: (...args: never) => unknown): string {
  const { file } = callSite(captureStack(called))
  if (file === undefined) throw new Error('A simulation must be defined in a file.')
  return file
}
