// A JVM that runs one class after another (shim/Main.java). It is replaced if a class leaves clients or nodes running.
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { hostname, tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { built } from '../../../build/root.ts'
import { KAFKA_JVM } from '../../harness/install.ts'
import { CHEAP_JVM, type Target } from './install.ts'
import type { Run } from './verdict.ts'

export const LAYOUTS = { separate: 'KRAFT', combined: 'CO_KRAFT' } as const

/** Longer than the longest time limit that one of Kafka's tests gives itself. */
const SILENCE_MS = 11 * 60_000

export interface WorkerOptions {
  readonly classPath: string
  readonly on: Target
  readonly layout?: keyof typeof LAYOUTS | undefined
}

/** `Job` of shim/Main.java. */
export interface Job {
  readonly name: string
  readonly only: string
  readonly never: string
  readonly config: Readonly<Record<string, string>>
  readonly log: string
}

export class Worker {
  readonly #options: WorkerOptions
  #jvm: ReturnType<typeof startJvm> | undefined

  constructor(options: WorkerOptions) {
    this.#options = options
  }

  /** If the JVM exits or hangs, the last run is a failure of the method `(class)`. */
  async run(job: Job): Promise<Run[]> {
    this.#jvm ??= startJvm(this.#options)
    const { child, lines } = this.#jvm
    child.stdin.write(`${JSON.stringify(job)}\n`)
    const watchdog = setTimeout(() => child.kill('SIGKILL'), SILENCE_MS)
    const runs: Run[] = []
    try {
      for (let line = await lines.next(); !line.done; line = await lines.next()) {
        if (!line.value.startsWith('{"')) continue
        watchdog.refresh()
        const message = JSON.parse(line.value) as Run | { isClean: boolean }
        if ('method' in message) runs.push(message)
        else {
          if (!message.isClean) await this.close()
          return runs
        }
      }
    } finally {
      clearTimeout(watchdog)
    }
    await this.close()
    // The last method may have had more runs.
    const complete = runs.filter(({ method }) => method !== runs.at(-1)!.method)
    return [...complete, { method: '(class)', outcome: 'failed', cause: 'the JVM or the process of the nodes has exited or hung', ms: 0 }]
  }

  async close(): Promise<void> {
    if (this.#jvm === undefined) return
    const { child, closed, folder } = this.#jvm
    this.#jvm = undefined
    child.kill('SIGKILL')
    await closed
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 })
  }
}

function startJvm({ classPath, on, layout }: WorkerOptions) {
  const folder = mkdtempSync(join(tmpdir(), 'kafka-tests-'))
  // With a hosts file, the JVM asks no name server.
  writeFileSync(join(folder, 'hosts'), `127.0.0.1 localhost ${hostname()}\n`)
  // Some tests read the log of their clients, so it has a level, but it goes nowhere.
  const logging = ['appender.none.type=Null', 'appender.none.name=none', 'rootLogger=INFO,none']
  writeFileSync(join(folder, 'log4j2.properties'), logging.join('\n'))
  const properties = {
    'java.io.tmpdir': folder,
    'java.net.preferIPv4Stack': true,
    'jdk.net.hosts.file': 'hosts',
    'log4j2.configurationFile': join(folder, 'log4j2.properties'),
    ...(layout && { 'shim.layout': LAYOUTS[layout] }),
    ...(on === 'ottla' && { 'shim.node': process.execPath, 'shim.host': built('test/system/kafka-tests/host.js') }),
  }
  const flags = [
    ...CHEAP_JVM,
    ...KAFKA_JVM,
    // Mockito attaches itself as an agent.
    '-XX:+EnableDynamicAgentLoading',
    '-Xmx3g',
    '-Xmn128m',
    ...(process.platform === 'linux' ? ['-XX:+UseTransparentHugePages'] : []),
    '-XX:-PrintWarnings',
    '-Xverify:none',
    ...Object.entries(properties).map(([key, value]) => `-D${key}=${value}`),
  ]
  const child = spawn('java', [...flags, '-cp', classPath, 'shim.Main'], { cwd: folder })
  // The process of the nodes inherits this pipe, so 'close' comes when both have exited.
  child.stderr.on('data', bytes => process.stderr.write(bytes))
  child.stdin.on('error', () => child.kill('SIGKILL'))
  const closed = new Promise(resolve => child.once('close', resolve))
  return { child, closed, folder, lines: createInterface({ input: child.stdout })[Symbol.asyncIterator]() }
}
