// A producer on the clients' host (../native/producer.c), and how long its records waited.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { compiled } from '../native.ts'
import { pause } from '../peers.ts'
import { BOOTSTRAP, type HostedCluster } from './hosted-cluster.ts'
import { CLIENTS } from './hosts.ts'

export interface Wait {
  /** On the clock of `nowMs`. */
  readonly sentMs: number
  /** From then until the acknowledgement. */
  readonly waitMs: number
}

/** As in producer.c. */
export const GAVE_UP = { afterMs: 120_000, exitCode: 3 } as const

export class GaveUp extends Error {}

export interface Load {
  readonly pace: 'steady' | 'brisk' | 'full'
  readonly topic: string
  readonly partitionCount: number
  readonly isIdempotent: boolean
}

/** A time on the clock of `nowMs`. */
export interface Period {
  readonly fromMs: number
  readonly toMs: number
}

/** The monotonic clock, which is the same in all processes. */
export const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6

/** Lets time pass. */
export async function period(ms: number): Promise<Period> {
  const fromMs = nowMs()
  await pause(ms)
  return { fromMs, toMs: nowMs() }
}

/**
 * Produces while `work` runs, which begins at the first acknowledgement. Then waits until all records are acknowledged.
 * @returns the waits, and the result of `work`
 */
export async function producing<T>(cluster: HostedCluster, load: Load, work: () => Promise<T>): Promise<[Wait[], T]> {
  const args = [load.pace, BOOTSTRAP, load.topic, load.partitionCount, load.isIdempotent].map(String)
  const command = [await compiled('producer.c', ['-lrdkafka']), ...args]
  const child = spawn(...cluster.hosts.on(CLIENTS, command), { stdio: ['pipe', 'pipe', 'inherit'] })
  const [waits, ended] = [[] as Wait[], once(child, 'close')]
  const lines = createInterface({ input: child.stdout }).on('line', line => {
    const [sentMs, waitMs] = line.split(' ').map(Number) as [number, number]
    waits.push({ sentMs, waitMs })
  })
  const kill = () => void child.kill('SIGKILL')
  process.once('exit', kill)
  try {
    await Promise.race([once(lines, 'line'), ended])
    const result = await work()
    child.stdin.destroy()
    const [exitCode] = await ended
    if (exitCode === GAVE_UP.exitCode) throw new GaveUp(`${cluster.peer} did not acknowledge all records within ${GAVE_UP.afterMs} ms`)
    if (exitCode !== 0) throw new Error(`the producer failed with ${cluster.peer}`)
    return [waits, result]
  } finally {
    process.off('exit', kill)
    kill()
  }
}

/** The wait that this part of the records did not exceed, of those that were sent in the period. */
export function percentile(waits: readonly Wait[], { fromMs, toMs }: Period, part: number): number {
  const sorted = waits
    .filter(({ sentMs }) => sentMs >= fromMs && sentMs < toMs)
    .map(({ waitMs }) => waitMs)
    .sort((a, b) => a - b)
  return sorted[Math.floor(part * (sorted.length - 1))] ?? Number.NaN
}
