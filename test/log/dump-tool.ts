// Apache Kafka's own tool for reading segment files, where the machine has it.
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'vitest'
import { realEnv } from '../../src/env/real/env.ts'
import { silentLogger } from '../../src/env/real/logger.ts'
import { LogStore } from '../../src/log/log-store.ts'
import { LocalKafka } from '../harness/apache-kafka.ts'

const found = await LocalKafka.install({ fetch: false }).catch((error: Error) => error.message)

/** Reason why Kafka's tools cannot run here; undefined if they can. */
export const MISSING: string | undefined = typeof found === 'string' ? found : undefined

/** A tool exits before Java's optimizing compiler has paid off. */
const SHORT_LIVED = { JDK_JAVA_OPTIONS: '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC' }

/** Runs a class of Kafka's tools. */
export const runTool: LocalKafka['run'] = (program, args, options) =>
  (found as LocalKafka).run(program, args, { ...options, env: { ...SHORT_LIVED, ...options?.env } })

/**
 * Runs the body with a log store on the real disk, and closes the store.
 * @returns what the tool then prints about the log of partition t-0
 */
export async function dumpAfter(body: (store: LogStore) => Promise<void>): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'ottla-dump-'))
  try {
    const env = realEnv({ logger: silentLogger })
    const meta = await env.kv.open(`${directory}/meta`)
    const fail = (error: Error) => {
      throw error
    }
    const store = await LogStore.open(env, { directory, meta, clean: false, fail })
    await body(store)
    await store.close()
    await meta.close()
    const folder = join(directory, 'logs/t-0')
    const files = readdirSync(folder).filter(name => name.endsWith('.log'))
    expect(files.length).toBeGreaterThan(0)
    const paths = files.map(name => join(folder, name)).join(',')
    const args = ['--deep-iteration', '--print-data-log', '--files', paths]
    return (await runTool('org.apache.kafka.tools.DumpLogSegments', args, { timeoutMs: 120_000 })).stdout.toString()
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}
