// Ottla's command line, run as users run it. For a cluster whose nodes are started one by one, see cluster.ts.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { built } from '../../build/root.ts'
import { Child, type Command, jsonOf, run } from './process.ts'

export const CLI: string = built('bin/ottla.js')

/** The command line of another built checkout. */
export const cliOf = (checkout: string): string => join(checkout, 'dist/bin/ottla.js')

export interface StartOptions {
  /** Default: this build's. */
  readonly cli?: string
  /** Options of Node itself. */
  readonly nodeOptions?: readonly string[]
  readonly env?: NodeJS.ProcessEnv
}

/** The line that `ottla start --json` prints when it serves. It has the URL of each service that is on. */
interface Ready {
  readonly bootstrap: string
  readonly schemaRegistry?: string
  readonly console?: string
  readonly control?: string
}

/** One node, or the parent of a local cluster (`-n`). */
export interface Broker extends Ready {
  readonly pid: number
  log(): string
  /** Sends SIGTERM. Resolves with the exit code. */
  stop(): Promise<number>
  kill(): Promise<void>
}

const STOP_TIMEOUT_MS = 15_000

export function startCommand(args: readonly string[], { cli = CLI, nodeOptions = [], env = {} }: StartOptions): Command {
  return { command: process.execPath, args: [...nodeOptions, cli, 'start', '--json', ...args], env }
}

/** Runs `ottla start`, and resolves as soon as it serves. */
export function startBroker(args: readonly string[], timeoutMs = 30_000, options: StartOptions = {}): Promise<Broker> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => child.signal('SIGKILL'), timeoutMs)
    const child: Child = new Child('the broker', startCommand(args, options), {
      onLine(line, stream) {
        const ready = stream === 'stdout' ? jsonOf<Ready & { event: string }>(line) : undefined
        if (ready?.event !== 'ready') return false
        clearTimeout(timer)
        resolve({ ...ready, pid: child.pid, log: () => child.log(), stop: () => child.stop(STOP_TIMEOUT_MS), kill: () => child.kill() })
        return true
      },
    })
    void child.exit.then(() => {
      clearTimeout(timer)
      reject(new Error(`Not ready within ${timeoutMs} ms: ${child}`))
    })
  })
}

/** Runs a command that exits by itself. @returns its output @throws ProcessError if it fails */
export async function ottla(args: readonly string[], { cli = CLI, timeoutMs = 120_000 } = {}): Promise<string> {
  return (await run(process.execPath, [cli, ...args], { timeoutMs })).stdout.toString()
}

/** @param settings  each as `key=value` */
export const settingFlags = (settings: readonly string[]): string[] => settings.flatMap(setting => ['-X', setting])

/** The process ids of the running nodes of `ottla start -n`. */
export function localClusterPids(dataDirectory: string): number[] {
  const { nodes }: { nodes: { pid?: number }[] } = JSON.parse(readFileSync(join(dataDirectory, 'cluster.json'), 'utf8'))
  return nodes.flatMap(({ pid }) => pid ?? [])
}
