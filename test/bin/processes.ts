// Runs the built command line in processes, and reads their output and exit codes.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { type Broker, CLI, startBroker } from '../harness/broker.ts'
import { type Finished, run } from '../harness/process.ts'

export { type Broker, startBroker }

export interface Ended {
  readonly code: number
  readonly out: string
  readonly err: string
}

/** Runs `ottla ARGS` and waits until it ends. */
export async function ottla(args: readonly string[], o: { stdin?: string | Buffer; env?: Record<string, string> } = {}): Promise<Ended> {
  const { code, stdout, stderr }: Finished = await run(process.execPath, [CLI, ...args], { ...o, expect: 'any', timeoutMs: 60_000 })
  if (stderr.includes('OTTLA_UNKNOWN_OPTION')) throw new Error(`the command line passes options that the client does not have: ${stderr}`)
  return { code, out: stdout.toString(), err: stderr }
}

/** A command that runs until it is stopped. */
export class Running {
  out = ''
  err = ''
  readonly exit: Promise<number>
  readonly child: ChildProcessWithoutNullStreams

  constructor(args: readonly string[], env: NodeJS.ProcessEnv = {}) {
    this.child = spawn(process.execPath, [CLI, ...args], { env: { ...process.env, ...env } })
    this.child.stdout.on('data', (chunk: Buffer) => {
      this.out += chunk.toString()
    })
    this.child.stderr.on('data', (chunk: Buffer) => {
      this.err += chunk.toString()
    })
    this.child.stdin.on('error', () => {})
    this.exit = new Promise(resolve => this.child.on('close', (code, signal) => resolve(code ?? (signal === null ? -1 : -2))))
  }

  /** Waits until standard output contains `text`. */
  async prints(text: string, timeoutMs = 60_000): Promise<void> {
    const deadline = Date.now() + timeoutMs
    while (!this.out.includes(text)) {
      if (Date.now() > deadline) throw new Error(`no ${JSON.stringify(text)} within ${timeoutMs} ms; out: ${this.out}; err: ${this.err}`)
      await new Promise(resolve => setTimeout(resolve, 10))
    }
  }
}

/**
 * Runs a command that serves until it is stopped, such as `ottla start --json`.
 * @param body  receives the command's ready line. Afterwards the command must end in order
 */
export async function whileServing<R>(args: readonly string[], body: (ready: R) => Promise<void>): Promise<void> {
  const running = new Running(args)
  try {
    await running.prints('"ready"')
    await body(JSON.parse(running.out))
  } finally {
    running.child.kill('SIGTERM')
  }
  const code = await running.exit
  if (code !== 0) throw new Error(`ottla ${args.join(' ')} ended with exit code ${code}: ${running.err}`)
}
