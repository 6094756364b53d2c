// Start of a node inside a program that embeds it.
// Each round is a new process (in-process-child.ts), which starts one node and then further ones.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { built } from '../../build/root.ts'
import { type Bench, COMPILING_STARTS } from '../bench.ts'

const exec = promisify(execFile)

export interface InProcessFigures {
  readonly importMs: number
  /** Time from the call of `startNode` to the first record that is acknowledged and read, for the first node of the process. */
  readonly firstMs: number
  /** The same for later nodes. */
  readonly againMs: readonly number[]
}

type Kind = 'memory' | 'disk' | 'cluster'

/** @param cells  the rows of each kind of start */
async function measure(bench: Bench, rounds: number, cells: Partial<Record<Kind, string>>): Promise<void> {
  const kinds = Object.entries(cells) as [Kind, string][]
  const start = async (kind: Kind) => {
    const { stdout } = await exec(process.execPath, [built('bench/start/in-process-child.js'), kind])
    return JSON.parse(stdout) as InProcessFigures
  }
  for (let i = 0; i < COMPILING_STARTS; i++) await start(kinds[i % kinds.length]![0])
  for (let round = 0; round < rounds; round++) {
    for (const [kind, cell] of kinds) {
      const { importMs, firstMs, againMs } = await start(kind)
      if (kind !== 'cluster') bench.results.add('start-in-process.import', 'ottla', importMs)
      bench.results.add(`${cell}.first`, 'ottla', firstMs)
      for (const ms of againMs) bench.results.add(`${cell}.again`, 'ottla', ms)
      const later = againMs.map(ms => ms.toFixed(1)).join(', ')
      bench.say(`round ${round + 1}, ${kind}: first ${firstMs.toFixed(1)} ms, then ${later}`)
    }
  }
}

export function benchStartInProcess(bench: Bench): Promise<void> {
  return measure(bench, bench.rounds(7), { memory: 'start-in-process.memory', disk: 'start-in-process.disk' })
}

/** Three nodes in one process, in memory. */
export function benchClusterInProcess(bench: Bench): Promise<void> {
  return measure(bench, bench.rounds(5), { cluster: 'cluster-in-process' })
}
