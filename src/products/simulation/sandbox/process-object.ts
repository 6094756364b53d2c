// Stand-ins for the functions of `process` that listen, signal and end, and for all that measures the real process or machine.

import { readFileSync } from 'node:fs'
import os from 'node:os'
import { parseEnv } from 'node:util'
import v8 from 'node:v8'
import { realProcess, type Simulated, type StandIns } from './replace.ts'
import { refuseBecause } from './resources.ts'
import { PRISMA_ENGINE, PRISMA_REASON } from './unsupported.ts'

/** The exit codes that a shell shows after these signals. */
const EXIT_BY_SIGTERM = 143
const EXIT_BY_ABORT = 134
const MIB = 2 ** 20

const OF_EMITTER = [
  ...(['on', 'once', 'off', 'addListener', 'prependListener', 'prependOnceListener', 'removeListener', 'removeAllListeners'] as const),
  ...(['listeners', 'rawListeners', 'listenerCount', 'eventNames', 'setMaxListeners', 'getMaxListeners'] as const),
]

/** @param runnersExitCode  a simulated process shares `process.exitCode` with the test runner */
export function ofProcess(runnersExitCode: typeof process.exitCode): StandIns {
  const ofListeners = OF_EMITTER.map((name): [string, Simulated] => [
    name,
    ({ events }, args, { self }) => {
      const result = Reflect.apply(events[name], events, args)
      return result === events ? self : result
    },
  ])
  const end: Simulated = (simulated, [code]) => {
    process.exitCode = runnersExitCode
    simulated.end({ type: 'exited', code })
    throw new Error('The simulated process has exited.')
  }
  const exit: Simulated = (simulated, [given], call) => {
    const code = Number(given ?? (process.exitCode === runnersExitCode ? 0 : process.exitCode))
    const listeners = simulated.isAlive ? simulated.events.listeners('exit') : []
    simulated.events.removeAllListeners('exit')
    for (const listener of listeners) listener(code)
    return end(simulated, [code], call)
  }
  const abort: Simulated = (simulated, _, call) => end(simulated, [EXIT_BY_ABORT], call)
  const realPid = process.pid
  // Many programs end their shutdown by sending the signal to themselves again.
  const kill: Simulated = (simulated, [pid, signal = 'SIGTERM'], { original }) => {
    if (pid !== process.pid && pid !== realPid) return original()
    if (signal === 0) return true
    if (simulated.events.listenerCount(signal) > 0) simulated.begin(signal, () => simulated.events.emit(signal, signal))
    else simulated.end({ type: 'exited', code: EXIT_BY_SIGTERM })
    return true
  }
  const emit: Simulated = (simulated, [event, ...args], { original }) => {
    if (event !== 'uncaughtException' && event !== 'unhandledRejection')
      return simulated.events.emit(event, ...args) || (!String(event).startsWith('SIG') && original())
    simulated.uncaught(args[0], event)
    return true
  }
  const dlopen: Simulated = (simulated, [, file], { original }) => {
    if (PRISMA_ENGINE.test(file)) throw refuseBecause(simulated, 'loads Prisma', PRISMA_REASON)
    return original()
  }
  const execve: Simulated = simulated => {
    throw refuseBecause(simulated, 'calls process.execve', 'it would replace the test runner')
  }
  const loadEnvFile: Simulated = (_, [file = '.env']) => {
    for (const [name, value] of Object.entries(parseEnv(readFileSync(file, 'utf8')))) process.env[name] ??= value
  }
  return [
    [process, { ...Object.fromEntries(ofListeners), exit, reallyExit: end, abort, kill, dlopen, execve, loadEnvFile }],
    ...[...new Set([process, realProcess()])].map(owner => [owner, { emit }] as const),
  ]
}

/** Health checks and metrics report these numbers, and some servers shed load by them. A simulated machine is idle. */
export function ofMeasurements(): StandIns {
  const usage: Simulated = () => ({ user: 0, system: 0 })
  const zeroes: Simulated = (_process, _args, { original }) => Object.fromEntries(Object.keys(original()!).map(name => [name, 0]))
  const memory = { rss: 64 * MIB, heapTotal: 32 * MIB, heapUsed: 16 * MIB, external: 0, arrayBuffers: 0 }
  const heap = { total_heap_size: memory.heapTotal, used_heap_size: memory.heapUsed, heap_size_limit: 2048 * MIB }
  const cpus: Simulated = (_process, _args, { original }) =>
    (original() as os.CpuInfo[]).map(({ model }) => ({ model, speed: 0, times: { user: 0, nice: 0, sys: 0, idle: 0, irq: 0 } }))
  const [free, none] = [() => 1024 * MIB, () => []]
  const mark: Simulated = ({ uptimeMs }, args, { original }) => {
    args[1] = { startTime: uptimeMs, ...args[1] }
    return original()
  }
  const measure: Simulated = ({ uptimeMs }, args, { original }) => {
    const options = typeof args[1] === 'string' ? { start: args[1] } : (args[1] ?? {})
    if (args[2] === undefined && options.end === undefined && options.duration === undefined) args[1] = { ...options, end: uptimeMs }
    return original()
  }
  return [
    [process.memoryUsage, { rss: () => memory.rss }],
    [process, { cpuUsage: usage, threadCpuUsage: usage, resourceUsage: zeroes, memoryUsage: () => ({ ...memory }), availableMemory: free }],
    [process, { getActiveResourcesInfo: none, _getActiveHandles: none, _getActiveRequests: none }],
    [os, { cpus, freemem: free, loadavg: () => [0, 0, 0], uptime: ({ env }) => Math.floor(env.clock.now() / 1000) }],
    [v8, { getHeapStatistics: (...given) => ({ ...zeroes(...given)!, ...heap }), getHeapSpaceStatistics: none }],
    [performance, { mark, measure, eventLoopUtilization: ({ uptimeMs }) => ({ idle: uptimeMs, active: 0, utilization: 0 }) }],
  ]
}
