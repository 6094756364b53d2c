// Notices that the machine is too busy for --jobs. Experiments then take longer, and a program that gets no CPU time may seem stuck.
import { cpus } from 'node:os'

/** Longer than most programs need to start, which all jobs do at the same time. */
const WINDOW_MS = 30_000
const LEAST_IDLE_SHARE = 0.1

/** Counters in milliseconds. Within a container's quota the cores may be idle while the thread waits for its turn. */
export type Load = Readonly<Record<'cores' | 'thread', { readonly idle: number; readonly active: number }>>

/** Calls `onBusy` at most once. */
export function watchLoad(jobs: number, signal: AbortSignal, onBusy: (text: string) => void): void {
  if (jobs === 1) return
  const before = loadNow()
  setTimeout(() => {
    if (signal.aborted) return
    const text = busyText(jobs, { before, after: loadNow() })
    if (text === undefined) watchLoad(jobs, signal, onBusy)
    else onBusy(text)
  }, WINDOW_MS).unref()
}

/** Undefined if there was time to spare. */
export function busyText(jobs: number, { before, after }: { readonly before: Load; readonly after: Load }): string | undefined {
  const busy = (['cores', 'thread'] as const).find(part => {
    const [idle, active] = [after[part].idle - before[part].idle, after[part].active - before[part].active]
    return idle < LEAST_IDLE_SHARE * (idle + active)
  })
  if (busy === undefined) return undefined
  return (
    `the machine is too busy for --jobs ${jobs}: ${busy === 'cores' ? 'its cores have' : "the brokers' thread has"} hardly been idle ` +
    `for ${WINDOW_MS / 1000} s. A slow program may seem stuck, so confirm each finding with fewer jobs`
  )
}

function loadNow(): Load {
  const cores = { idle: 0, active: 0 }
  for (const { times } of cpus()) {
    cores.idle += times.idle
    cores.active += times.user + times.sys + times.irq
  }
  return { cores, thread: performance.eventLoopUtilization() }
}
