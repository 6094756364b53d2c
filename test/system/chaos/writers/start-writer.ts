// The producers of a run, each a process with its own topic, and their acknowledgements.
import { type ChildProcess, spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { built } from '../../../../build/root.ts'
import { java } from '../nodes.ts'

/**
 * Writers with the ending `-500` have a request timeout of 500 ms, so that they give up a silent broker that soon. With `-single` each
 * record is a batch: librdkafka has several batches of a partition in flight only while they hold fewer than five records.
 */
export const WRITERS = ['ours', 'librdkafka', 'librdkafka-500', 'librdkafka-single', 'java', 'java-500'] as const
export type WriterName = (typeof WRITERS)[number]

export interface WriterPlace {
  readonly name: WriterName
  readonly topic: string
  readonly bootstrap: string
  readonly partitions: number
  /** Time between two records of a partition, in milliseconds. */
  readonly paceMs: number
  readonly folder: string
  /** Directory with the npm packages of librdkafka's binding. */
  readonly packages: string
  /** Directory with the jars of Apache Kafka's tools. */
  readonly jars: string
}

/** The acknowledgements of one partition, in the order in which they arrived. */
export interface Acks {
  readonly sequences: number[]
  readonly offsets: number[]
  /** Wall-clock times of the acknowledgements. */
  readonly times: number[]
}

const END_MS = 200_000

export class Writer {
  readonly name: WriterName
  readonly topic: string
  readonly acks: readonly Acks[]
  /** Errors of records that the client gave up. */
  readonly refusals: string[] = []
  readonly #child: ChildProcess
  readonly #exit: Promise<number>
  #stderr = ''
  #ended = false

  constructor(place: WriterPlace) {
    this.name = place.name
    this.topic = place.topic
    this.acks = Array.from({ length: place.partitions }, () => ({ sequences: [], offsets: [], times: [] }))
    const [command, args] = commandOf(place)
    this.#child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] })
    this.#child.stderr!.on('data', (chunk: Buffer) => {
      this.#stderr = (this.#stderr + chunk.toString()).slice(-4000)
    })
    const isJava = place.name.startsWith('java')
    createInterface({ input: this.#child.stdout! }).on('line', line => (isJava ? this.#javaLine(line) : this.#line(line)))
    this.#exit = new Promise(resolve =>
      this.#child.on('close', code => {
        this.#ended = true
        resolve(code ?? -1)
      }),
    )
  }

  get ackCount(): number {
    return this.acks.reduce((sum, { times }) => sum + times.length, 0)
  }

  /** True if every partition has had an acknowledgement after this wall-clock time. */
  ackedSince(time: number): boolean {
    if (this.#ended) throw new Error(`the writer ended: ${this}`)
    return this.acks.every(({ times }) => (times.at(-1) ?? 0) > time)
  }

  /** Returns the longest time in which a partition had no acknowledgement, from the last one before `from` up to `until`. */
  longestGap(from: number, until: number): number {
    let longest = 0
    for (const { times } of this.acks) {
      let i = times.length
      while (i > 0 && times[i - 1]! > until) i--
      for (let later = until; i > 0 && later > from; later = times[i]!) {
        i--
        longest = Math.max(longest, later - times[i]!)
      }
    }
    return longest
  }

  /** Stops sending. Resolves when all records that were sent are acknowledged. */
  async stop(): Promise<void> {
    this.#child.kill('SIGTERM')
    const late = setTimeout(() => this.kill(), END_MS)
    const code = await this.#exit
    clearTimeout(late)
    if (code !== 0 && !(code === 143 && this.name.startsWith('java'))) throw new Error(`the writer ended with code ${code}: ${this}`)
  }

  kill(): void {
    this.#child.kill('SIGKILL')
  }

  toString(): string {
    const ages = this.acks.map(({ times }) => `${times.length}, last ${Date.now() - (times.at(-1) ?? 0)} ms ago`)
    return `${this.name}: by partition ${ages.join('; ')}, it said ${JSON.stringify(this.#stderr.slice(-1500))}`
  }

  #line(line: string): void {
    const [partition, sequence, offset, time] = line.split(' ').map(Number) as [number, number, number, number]
    this.#acked(partition, sequence, offset, time)
  }

  #javaLine(line: string): void {
    const event = JSON.parse(line) as {
      name: string
      timestamp: number
      partition: number
      offset: number
      value: string
      message?: string
    }
    if (event.name === 'producer_send_success') this.#acked(event.partition, Number(event.value), event.offset, event.timestamp)
    else if (event.name === 'producer_send_error') this.refusals.push(`${event.value}: ${event.message}`)
  }

  #acked(partition: number, sequence: number, offset: number, time: number): void {
    const { sequences, offsets, times } = this.acks[partition]!
    sequences.push(sequence)
    offsets.push(offset)
    times.push(time)
  }
}

function commandOf(o: WriterPlace): [command: string, args: string[]] {
  const impatient = o.name.endsWith('-500')
  const common = [o.bootstrap, o.topic, String(o.partitions), String(o.paceMs)]
  if (o.name === 'ours') return [process.execPath, [built('test/system/chaos/writers/ours.js'), ...common]]
  if (o.name.startsWith('librdkafka')) {
    const settings = impatient ? ['socket.timeout.ms=500'] : o.name.endsWith('-single') ? ['batch.num.messages=1', 'linger.ms=0'] : []
    return [process.execPath, [built('test/system/chaos/writers/librdkafka.js'), ...common, o.packages, ...settings]]
  }
  const file = join(o.folder, `${o.name}.properties`)
  // By default the tool does not retry.
  const settings = [
    'enable.idempotence=true',
    'retries=2147483647',
    'delivery.timeout.ms=180000',
    ...(impatient ? ['request.timeout.ms=500'] : []),
  ]
  writeFileSync(file, `${settings.join('\n')}\n`)
  const logging = join(o.folder, 'log4j2.properties')
  writeFileSync(logging, LOGGING)
  // The key determines the partition, so there are enough keys for every partition to get some.
  const keys = String(10 * o.partitions)
  const words = ['--bootstrap-server', o.bootstrap, '--topic', o.topic, '--acks', '-1', '--command-config', file, '--repeating-keys', keys]
  const rate = String(Math.round((o.partitions * 1000) / o.paceMs))
  return [
    'java',
    [
      '-Xmx256m',
      `-Dlog4j2.configurationFile=${logging}`,
      ...java(o.jars),
      'org.apache.kafka.tools.VerifiableProducer',
      ...words,
      '--throughput',
      rate,
    ],
  ]
}

/** Warnings go to stderr, because stdout is for acknowledgements. */
const LOGGING = `rootLogger.level=WARN
rootLogger.appenderRef.c.ref=c
appender.c.type=Console
appender.c.name=c
appender.c.target=SYSTEM_ERR
appender.c.layout.type=PatternLayout
appender.c.layout.pattern=[%d] %p %m%n
`

/** Returns the sequence number of a value. */
export function sequenceOf(writer: WriterName, value: Uint8Array): number {
  const text = Buffer.from(value.buffer, value.byteOffset, Math.min(value.byteLength, 40)).toString('latin1')
  return Number(writer.startsWith('java') ? text : text.split(' ')[1])
}
