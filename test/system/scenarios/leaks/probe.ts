// Loaded into each node of leaks.ts with --import. On SIGUSR2 it collects all garbage, and appends the node's usage to a file.
import { appendFileSync, readdirSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import timers from 'node:timers'
import { isMainThread } from 'node:worker_threads'
import type { Usage } from './growth.ts'

/** Node lists only the timers that keep a process alive, and Ottla's do not. */
const pending = new Set<NodeJS.Timeout>()

function forgetEnded(): void {
  for (const timer of pending) if ((timer as unknown as { _destroyed: boolean })._destroyed) pending.delete(timer)
}

function report(): void {
  forgetEnded()
  // The memory of buffers is freed by the collection after the one that finds them.
  gc!()
  gc!()
  const { heapUsed, external } = process.memoryUsage()
  const usage: Usage = { memoryKiB: (heapUsed + external) >> 10, files: readdirSync('/proc/self/fd').length, timers: pending.size }
  // The delays show which timers leak.
  const delaysMs = [...pending].map(timer => (timer as unknown as { _idleTimeout: number })._idleTimeout)
  appendFileSync(new URL(import.meta.url).searchParams.get('file')!, `${JSON.stringify({ atMs: Date.now(), ...usage, delaysMs })}\n`)
}

if (isMainThread) {
  setInterval(forgetEnded, 1000).unref()
  for (const name of ['setTimeout', 'setInterval'] as const) {
    const counting = new Proxy(timers[name], {
      apply(set, _, args) {
        const timer = Reflect.apply(set, undefined, args) as NodeJS.Timeout
        pending.add(timer)
        return timer
      },
    })
    for (const holder of [timers, globalThis]) Object.assign(holder, { [name]: counting })
  }
  syncBuiltinESMExports()
  process.on('SIGUSR2', report)
}
