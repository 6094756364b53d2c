// The guard is a small process beside a chaos run. If the run is killed, and so cannot end its commands, the guard kills them.
// Each line of its input has the ids of the commands that run now, and the run's other traces. The input ends when the run does.
import { createInterface } from 'node:readline'
import { killTree } from './process-table.ts'

/**
 * @param mark  the beginning of the marks of all commands of the run
 * @returns the last argument of `Launcher.leaveToGuard`, for the caller to remove
 */
export async function guard(mark: string): Promise<unknown> {
  // It must outlive `pkill ottla` and `killall node`.
  process.title = 'chaos-guard'
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => {})
  let last: { readonly leaders: number[]; readonly traces?: unknown } = { leaders: [] }
  for await (const line of createInterface({ input: process.stdin })) last = JSON.parse(line)
  killTree({ leaders: last.leaders, mark, known: new Set() })
  return last.traces
}
