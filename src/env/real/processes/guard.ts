// The guard is a small process beside a chaos run. If the run is killed, and so cannot end its commands, the guard kills them.
// Each line of its input has the ids of the commands that run now. The end of its input shows that the run has ended.
import { createInterface } from 'node:readline'
import { killTree } from './process-table.ts'

/** @param mark  the beginning of the marks of all commands of the run */
export async function guard(mark: string): Promise<void> {
  // It must outlive `pkill ottla` and `killall node`.
  process.title = 'chaos-guard'
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => {})
  let leaders: number[] = []
  for await (const line of createInterface({ input: process.stdin })) leaders = JSON.parse(line)
  killTree({ leaders, mark, known: new Set() })
}
