// Complete applications of Apache Kafka, unmodified: Kafka Connect copies a file through the broker. Kafka Streams: java-streams.ts.
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Member } from '../../../harness/member.ts'
import { until } from '../../../harness/until.ts'
import { type Check, expectEqual, type World } from '../client-contract.ts'
import { noise } from '../records.ts'
import { type JavaTools, javaArguments } from './java.ts'

const LINES = 5000

export function javaConnectChecks(java: JavaTools, world: World): Check[] {
  return [
    {
      name: 'Kafka Connect, standalone: a file is copied byte for byte, with a stop in between',
      run: () =>
        inFolder('connect', async folder => {
          const [topic, input, output] = [world.topicName('connect'), join(folder, 'in.txt'), join(folder, 'out.txt')]
          await world.createTopic(topic, 1)
          // Only ASCII: when the source resumes, it counts characters but skips bytes, also with Apache Kafka.
          const lines = (from: number) => Array.from({ length: LINES }, (_, i) => `${from + i} ${noise(80, `${from + i}`)}\n`).join('')
          const properties = (values: Record<string, string | number>) =>
            Object.entries(values)
              .map(([key, value]) => `${key}=${value}\n`)
              .join('')
          const converter = 'org.apache.kafka.connect.storage.StringConverter'
          mkdirSync(join(folder, 'plugins'))
          const files = {
            worker: {
              'bootstrap.servers': world.bootstrap,
              'key.converter': converter,
              'value.converter': converter,
              'offset.storage.file.filename': join(folder, 'offsets'),
              'offset.flush.interval.ms': 500,
              'plugin.discovery': 'only_scan',
              'plugin.path': join(folder, 'plugins'),
              listeners: 'http://127.0.0.1:0',
            },
            // biome-ignore format: one line each
            source: { name: 'source', 'connector.class': 'org.apache.kafka.connect.file.FileStreamSourceConnector', file: input, topic },
            // biome-ignore format: one line each
            sink: { name: `sink-${topic}`, 'connector.class': 'org.apache.kafka.connect.file.FileStreamSinkConnector', file: output, topics: topic },
          }
          for (const [name, values] of Object.entries(files)) writeFileSync(join(folder, `${name}.properties`), properties(values))
          const connect = () =>
            startJava(
              java,
              'connect',
              'org.apache.kafka.connect.cli.ConnectStandalone',
              ['worker', 'source', 'sink'].map(name => join(folder, `${name}.properties`)),
            )
          const copied = () => {
            try {
              return readFileSync(output, 'utf8')
            } catch {
              return ''
            }
          }
          writeFileSync(input, lines(0))
          let worker = connect()
          try {
            await ended(worker, 'the first half is copied', () => copied() === readFileSync(input, 'utf8'))
            await worker.leave()
            appendFileSync(input, lines(LINES))
            worker = connect()
            await ended(worker, 'the second half is copied', () => copied().length >= readFileSync(input, 'utf8').length)
            expectEqual(firstDifference(copied(), readFileSync(input, 'utf8')), undefined, 'the copy and the file, first difference')
          } finally {
            await worker.leave()
          }
        }),
    },
  ]
}

/** @param jvm  options of the virtual machine */
export function startJava(java: JavaTools, name: string, className: string, args: readonly string[], jvm: readonly string[] = []): Member {
  return new Member(name, { command: 'java', args: javaArguments(java.jars, className, args, jvm), parse: () => [] })
}

export async function inFolder(stem: string, use: (folder: string) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), `ottla-${stem}-`))
  try {
    await use(folder)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Returns the number of the first different line, that line, and the expected one. */
function firstDifference(copy: string, file: string): readonly [number, string | undefined, string | undefined] | undefined {
  const [a, b] = [copy.split('\n'), file.split('\n')]
  for (let i = 0; i < Math.max(a.length, b.length); i++) if (a[i] !== b[i]) return [i, a[i]?.slice(0, 20), b[i]?.slice(0, 20)]
  return undefined
}

/** Waits for a condition while the application runs. */
export async function ended(app: Member, what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  await until(what, holds, { timeoutMs: 90_000, everyMs: 50, running: [app] })
}
