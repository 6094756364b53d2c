import { tmpdir, totalmem } from 'node:os'

/** The runtime, if it only imitates Node. */
export function otherRuntime(): 'Bun' | 'Deno' | undefined {
  return process.versions['bun'] ? 'Bun' : process.versions['deno'] ? 'Deno' : undefined
}

/** CPU time that this process has used since it began, and its current memory. */
export function processUsage(): { readonly cpuMs: number; readonly residentBytes: number } {
  const { user, system } = process.cpuUsage()
  return { cpuMs: (user + system) / 1000, residentBytes: process.memoryUsage.rss() }
}

let heapLimit: number | undefined

/** Largest size of the JavaScript heap in bytes. Node takes half a millisecond to tell it. */
export function heapLimitBytes(): number {
  return (heapLimit ??= process.getBuiltinModule('node:v8').getHeapStatistics().heap_size_limit)
}

/** The system's folder for temporary files. */
export function temporaryFolder(): string {
  return tmpdir()
}

let constrained: number | undefined
let machineMemory: number | undefined

/**
 * The memory limit of this process's container, from its control group.
 * @returns undefined if there is no limit; Node reports that as 0, or as more than the machine has
 */
export function memoryLimitBytes(
  limit: number = (constrained ??=
    process.constrainedMemory()),
  machineBytes: number = (machineMemory ??=
    totalmem()),
): number | undefined {
  return limit > 0 && limit < machineBytes ? limit : undefined
}

export function environmentVariable(name: string): string | undefined {
  return process.env[name]
}
