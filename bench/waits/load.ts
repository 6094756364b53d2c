// A producer (../native/producer.c), and how long its records waited.

import type { Cluster } from '../../test/harness/cluster.ts'
import { Child } from '../../test/harness/process.ts'
import { compiled } from '../native.ts'
import { pause } from '../peers.ts'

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
export async function producing<T>(cluster: Cluster, load: Load, work: () => Promise<T>): Promise<[Wait[], T]> {
  const args = [load.pace, cluster.bootstrap, load.topic, load.partitionCount, load.isIdempotent].map(String)
  const waits: Wait[] = []
  const onLine = (line: string, stream: string) => {
    const [sentMs, waitMs] = line.split(' ').map(Number) as [number, number]
    if (stream === 'stdout') waits.push({ sentMs, waitMs })
    return stream === 'stdout'
  }
  const child = new Child('the producer', { command: await compiled('producer.c', ['-lrdkafka']), args }, { onLine })
  try {
    await cluster.until('a record is acknowledged', () => waits.length > 0 || child.hasExited)
    const result = await work()
    child.stdin.end()
    const exitCode = await child.exit
    if (exitCode === GAVE_UP.exitCode) throw new GaveUp(`not all records were acknowledged within ${GAVE_UP.afterMs} ms`)
    if (exitCode !== 0) throw new Error(String(child))
    return [waits, result]
  } finally {
    await child.kill()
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
