// Exactly once with Apache Kafka's own clients, unmodified, while they and the nodes are killed: a topic is copied in transactions, and
// Kafka Streams counts. In both cases a read_committed consumer must get the values 1, 2, 3 and so on of each key, in order.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ROOT } from '../../../../build/root.ts'
import { Kafka } from '../../../../src/client/kafka.ts'
import { realEnv } from '../../../../src/env/real/env.ts'
import { silentLogger } from '../../../../src/env/real/logger.ts'
import { Member } from '../../../harness/member.ts'
import { type Check, eventually, expectEqual } from '../client-contract.ts'
import type { Nodes } from '../nodes.ts'
import { javaArguments } from './java.ts'

const PARTITIONS = 3
const KEYS = 10
const MAX_WAIT_MS = 300_000

interface Work {
  readonly records: number
  /** File in `programs`. */
  readonly program: string
  /** Arguments after the addresses and the two topics, for each of two processes. */
  readonly last: (process: number, folder: string) => readonly string[]
}

export function javaTransactionChecks(jars: string, nodes: Nodes, topicName: (stem: string) => string): Check[] {
  const check = (name: string, work: Work): Check => ({
    name: `nodes: ${name}`,
    async run() {
      const folder = mkdtempSync(join(tmpdir(), 'ottla-exactly-once-'))
      const kafka = new Kafka(realEnv({ logger: silentLogger }), { bootstrapServers: nodes.bootstrap, clientId: 'compat-exactly-once' })
      const scene = new Scene(kafka, { jars, nodes, folder, work, from: topicName('exactly-once'), to: topicName('exactly-once-out') })
      try {
        return await scene.play()
      } finally {
        scene.close()
        await kafka.close()
        for (const id of nodes.ids) await nodes.start(id).catch(() => {})
        rmSync(folder, { recursive: true, force: true })
      }
    },
  })
  return [
    check('100,000 records are copied in transactions with random aborts, each once and in order', {
      records: 100_000,
      program: 'TransactionalCopy.java',
      last: process => [`copier-${process}`],
    }),
    check('Kafka Streams with exactly_once_v2 counts each record once', {
      records: 30_000,
      program: 'ExactlyOnceCount.java',
      last: (process, folder) => [join(folder, `${process}`), 'classic'],
    }),
    check('Kafka Streams with group.protocol=streams, exactly_once_v2 and a repartition topic counts each record once', {
      records: 30_000,
      program: 'ExactlyOnceCount.java',
      last: (process, folder) => [join(folder, `${process}`), 'streams'],
    }),
  ]
}

interface Setting {
  readonly jars: string
  readonly nodes: Nodes
  readonly folder: string
  readonly work: Work
  readonly from: string
  readonly to: string
}

class Scene {
  readonly #kafka: Kafka
  readonly #setting: Setting
  readonly #processes: Member[] = []
  /** The last value of each key. */
  readonly #last = new Map<string, number>()
  #read = 0
  #isOver = false

  constructor(kafka: Kafka, setting: Setting) {
    this.#kafka = kafka
    this.#setting = setting
  }

  async play(): Promise<string> {
    const { nodes, work, from, to } = this.#setting
    const topics = [from, to].map(name => ({ name, numPartitions: PARTITIONS, configs: { 'min.insync.replicas': '2' } }))
    await this.#kafka.admin().createTopics(topics)
    await this.#fill()
    for (const nth of [0, 1]) this.#start(nth)
    const reading = this.#judge()
    const killed = [...nodes.ids, ...nodes.ids]
    for (const [i, id] of killed.entries()) {
      await this.#reaches(reading, ((i + 1) * work.records) / (killed.length + 2))
      await this.#processes[i % 2]!.kill()
      await nodes.kill(id)
      this.#start(i % 2)
      await nodes.start(id)
    }
    await this.#reaches(reading, work.records)
    // Any further record would be one too many.
    for (const process of this.#processes) await process.kill()
    this.#isOver = true
    await reading
    expectEqual([...this.#last.values()], Array(KEYS).fill(work.records / KEYS), `last values of ${to}`)
    return `${this.#read} records over ${killed.length} kills of nodes and of clients`
  }

  close(): void {
    this.#isOver = true
    for (const process of this.#processes) void process.kill()
  }

  async #fill(): Promise<void> {
    const { from, work } = this.#setting
    const producer = this.#kafka.producer()
    const records = Array.from({ length: work.records }, (_, i) => ({
      topic: from,
      partition: (i % KEYS) % PARTITIONS,
      key: `key-${i % KEYS}`,
      value: `${1 + Math.floor(i / KEYS)}`,
    }))
    await producer.sendBatch(records)
    await producer.close()
  }

  #start(nth: number): void {
    const { jars, nodes, folder, work, from, to } = this.#setting
    const program = join(ROOT, 'test/system/compat/clients/programs', work.program)
    const args = javaArguments(jars, program, [nodes.bootstrap, from, to, ...work.last(nth, folder)])
    this.#processes[nth] = new Member(`${work.program} ${nth}`, { command: 'java', args, parse: () => [] })
  }

  /** Reads the committed output until the end of the check, and compares each value with the one before it. */
  async #judge(): Promise<void> {
    const { to } = this.#setting
    const consumer = this.#kafka.consumer({ isolationLevel: 'read_committed' })
    consumer.assign(Array.from({ length: PARTITIONS }, (_, partition) => ({ topic: to, partition, position: 'earliest' as const })))
    for (let found = 0; !this.#isOver || found > 0;) {
      const records = await consumer.poll({ maxWaitMs: 1000 })
      found = records.length
      for (const { key, value, partition, offset } of records) {
        const expected = (this.#last.get(`${key}`) ?? 0) + 1
        expectEqual(Number(value), expected, `value of ${key} at ${to}-${partition}:${offset}`)
        this.#last.set(`${key}`, expected)
      }
      this.#read += found
    }
  }

  /** Waits for this number of records of the output. */
  async #reaches(reading: Promise<void>, count: number): Promise<void> {
    const wrong = reading.then(() => Promise.reject(new Error('the reader has ended')))
    const enough = eventually(`${Math.floor(count)} records in the output`, async () => this.#read >= count, MAX_WAIT_MS)
    try {
      await Promise.race([enough, wrong])
    } catch (error) {
      throw new Error(`${(error as Error).message}; read ${this.#read}; ${this.#processes.join('; ')}`, { cause: error })
    }
  }
}
