// The tested broker, started by its command line as users do.
import { type ChildProcess, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { built } from '../../build/root.ts'
import { lastLines } from './process.ts'

export const CLI: string = built('bin/ottla.js')

export interface Broker {
  readonly bootstrap: string
  /** Address of the schema registry, if the arguments ask for one. */
  readonly schemaRegistry?: string | undefined
  /** URL of the console, unless it is off. */
  readonly console?: string | undefined
  readonly pid: number
  /** Returns its log output so far. */
  log(): string
  /** Sends SIGTERM. Resolves with the exit code. */
  stop(): Promise<number>
  kill(): Promise<void>
}

/** @param o.cli  the command line of the build that is started */
export function startBroker(args: readonly string[], timeoutMs = 30_000, { cli = CLI, env = process.env } = {}): Promise<Broker> {
  const child = spawn(process.execPath, [cli, 'start', '--json', ...args], { env, stdio: ['ignore', 'pipe', 'pipe'] })
  let log = ''
  child.stderr.on('data', (chunk: Buffer) => {
    log = (log + chunk.toString()).slice(-1_000_000)
  })
  const exit = new Promise<number>(resolve => child.on('close', code => resolve(code ?? -1)))
  return new Promise((resolve, reject) => {
    const fail = (why: string) => {
      child.kill('SIGKILL')
      reject(new Error(`the broker ${why}; it said: ${lastLines(log)}`))
    }
    const deadline = setTimeout(() => fail(`was not ready after ${timeoutMs} ms`), timeoutMs)
    child.on('error', error => fail(`could not be started: ${error.message}`))
    void exit.then(code => fail(`ended with code ${code} before it was ready`))
    createInterface({ input: child.stdout }).on('line', line => {
      const message = parse(line)
      if (message?.event !== 'ready') return
      clearTimeout(deadline)
      resolve({
        bootstrap: message.bootstrap,
        schemaRegistry: message.schemaRegistry,
        console: message.console,
        pid: child.pid!,
        log: () => log,
        stop: () => ended(child, 'SIGTERM', exit),
        kill: async () => void (await ended(child, 'SIGKILL', exit)),
      })
    })
  })
}

async function ended(child: ChildProcess, signal: NodeJS.Signals, exit: Promise<number>): Promise<number> {
  child.kill(signal)
  const late = setTimeout(() => child.kill('SIGKILL'), 15_000)
  const code = await exit
  clearTimeout(late)
  return code
}

function parse(line: string): { event: string; bootstrap: string; schemaRegistry?: string; console?: string } | undefined {
  try {
    return JSON.parse(line)
  } catch {
    return undefined
  }
}
