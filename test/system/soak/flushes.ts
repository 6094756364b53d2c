// Times bare flushes beside the cluster of `npm run soak`. If they slow down as the cluster's writes do, the machine may be the cause.
import { open } from 'node:fs/promises'
import { pause } from '../chaos/trial.ts'
import type { Load } from './workloads.ts'

/** @param note  gets the time at which each write began, and its flush ended */
export async function timeFlushes({ isOver }: Load, path: string, note: (beganMs: number, endedMs: number) => void): Promise<void> {
  const file = await open(path, 'a')
  for (; !isOver(); await pause(100)) {
    const beganMs = performance.now()
    await file.write('a')
    await file.datasync()
    note(beganMs, performance.now())
  }
  await file.close()
}
