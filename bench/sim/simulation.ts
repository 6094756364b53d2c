// Speed of the simulation: virtual seconds that one CPU-second plays. Each round is a new process (simulation-child.ts).
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { built } from '../../build/root.ts'
import type { Bench } from '../bench.ts'

const exec = promisify(execFile)

/** Virtual seconds in each CPU-second. */
export interface SimulationFigures {
  /** Three nodes and four clients, without faults. */
  readonly calm: number
  /** Seeds with their faults and loads. */
  readonly troubled: number
}

export async function benchSimulation(bench: Bench): Promise<void> {
  for (let round = 0; round < bench.rounds(2); round++) {
    const { stdout } = await exec(process.execPath, [built('bench/sim/simulation-child.js'), bench.quick ? '10' : '60'])
    const { calm, troubled } = JSON.parse(stdout) as SimulationFigures
    bench.results.add('simulation.calm', 'ottla', calm)
    bench.results.add('simulation.troubled', 'ottla', troubled)
    bench.say(`round ${round + 1}: ${calm.toFixed(1)} without faults, ${troubled.toFixed(1)} with them`)
  }
}
