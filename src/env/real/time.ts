// Node's timers and clocks as they were when this module was loaded. Test runners replace the global ones (vi.useFakeTimers,
// jest.useFakeTimers), and a node or client that used the replacements would stop without any message.
// They are constants because the published package is one script, in which an import is looked up at each use.
import { performance } from 'node:perf_hooks'
import * as process from 'node:process'
import * as timers from 'node:timers'

/**
 * Returns the original function even if time was already fake at loading: fake-timers, which vitest and jest use,
 * keeps the originals in its clock.
 */
export function original<T extends object>(name: string, present: T): T {
  const { clock } = present as { readonly clock?: Readonly<Record<string, T | undefined>> }
  return clock?.[`_${name}`] ?? present
}

export const setTimeout = original('setTimeout', timers.setTimeout)
export const clearTimeout = original('clearTimeout', timers.clearTimeout)
export const setInterval = original('setInterval', timers.setInterval)
export const clearInterval = original('clearInterval', timers.clearInterval)
export const setImmediate = original('setImmediate', timers.setImmediate)
export const nextTick = original('nextTick', process.nextTick)

const date = original('Date', Date)

/** Milliseconds since 1970. */
export const wallTimeMs: () => number = date.now.bind(date)

/** Monotonic, in milliseconds since the process began. */
export const monotonicMs: () => number = performance.now.bind(performance)

/** CPU time of all threads of the process, in milliseconds. */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

/** Time in which the event loop of this thread has waited for events, in milliseconds. */
export function loopIdleMs(): number {
  return performance.nodeTiming.idleTime
}
