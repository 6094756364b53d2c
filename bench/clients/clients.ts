// `--only clients`: clients for Node beside each other, in turns (A B C … A B C …), against one broker of Ottla. Each run is a process of
// its own. Written records are read back and compared; each value that they read is checked.
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { ROOT } from '../../build/root.ts'
import { Kafka } from '../../src/index.ts'
import { install, isMissing } from '../../test/harness/install.ts'
import type { Bench } from '../bench.ts'
import { NEVER, startOttla } from '../peers.ts'
import { CLIENTS, type ClientName } from './adapters.ts'
import { Check, expectedSum, valueWith } from './payload.ts'
import { type ClientValues, clientTable, saveClients } from './table.ts'
import type { Outcome, Task } from './worker.ts'

const WORKER = fileURLToPath(new URL('./worker.js', import.meta.url))
const exec = promisify(execFile)

type Cell =
  Omit<Extract<Task, { type: 'produce' }>, 'topic' | 'group'> | Omit<Extract<Task, { type: 'consume' }>, 'topic' | 'group' | 'warm'>

/** This share of the records that a client reads warms it up. */
const WARM = 1 / 4
const PRODUCE = { type: 'produce', warmMs: 600, ms: 1500 } as const
const CELLS: Readonly<Record<string, Cell>> = {
  'produce 100 B, 5 × 100 at a time': { ...PRODUCE, sizeBytes: 100, batch: 100, loops: 5 },
  'produce 1 KiB, 5 × 500 at a time': { ...PRODUCE, sizeBytes: 1024, batch: 500, loops: 5 },
  'produce 100 B, one at a time': { ...PRODUCE, sizeBytes: 100, batch: 1, loops: 1 },
  'consume 100 B, record by record': { type: 'consume', sizeBytes: 100, count: 1_200_000, api: 'each' },
  'consume 100 B, in batches': { type: 'consume', sizeBytes: 100, count: 1_200_000, api: 'batch' },
  'consume 1 KiB, record by record': { type: 'consume', sizeBytes: 1024, count: 300_000, api: 'each' },
  'consume 1 KiB, in batches': { type: 'consume', sizeBytes: 1024, count: 300_000, api: 'batch' },
}
const FIRST = 'a new consumer → its first record'
const PARTITIONS = 3

export async function benchClients(bench: Bench): Promise<void> {
  const wanted = ['kafkajs', 'platformatic', 'librdkafka']
  const installed = await install(join(ROOT, 'test/system/compat'), { fetch: true, wanted: client => wanted.includes(client) })
  if (isMissing(installed.npm)) throw new Error(`the other clients are not installed: ${installed.npm.missing}`)
  const clients = CLIENTS.filter(name => name !== 'librdkafka' || !isMissing(installed.binding))
  if (isMissing(installed.binding)) bench.say(`without librdkafka: ${installed.binding.missing}`)

  const values: ClientValues = {}
  const add = (row: string, unit: string, client: ClientName, value: number | undefined) => {
    if (value !== undefined) ((values[`${row} | ${unit}`] ??= {})[client] ??= []).push(value)
  }
  const broker = await startOttla([`log.flush.interval.messages=${NEVER}`, 'group.initial.rebalance.delay.ms=0'])
  const kafka = new Kafka({ bootstrapServers: broker.bootstrap })
  let serial = 0
  const run = async (client: ClientName, task: Task): Promise<Outcome> => {
    const args = [WORKER, client, broker.bootstrap, installed.packages, JSON.stringify(task)]
    const { stdout } = await exec(process.execPath, args, { timeout: 180_000, env: { ...process.env, NODE_ENV: 'production' } })
    return JSON.parse(stdout.trim().split('\n').at(-1)!) as Outcome
  }
  try {
    for (const [row, cell] of Object.entries(CELLS)) {
      const count = cell.type === 'consume' ? Math.ceil(bench.quick ? cell.count / 10 : cell.count) : 0
      const source = `read-${cell.sizeBytes}-${count}`
      if (count > 0) await fill(kafka, source, count, cell.sizeBytes)
      for (let round = 0; round < bench.rounds(5); round++) {
        for (const client of clients) {
          const group = `group-${++serial}`
          const topic = count > 0 ? source : `written-${serial}`
          if (count === 0) await kafka.admin().createTopics([{ name: topic, numPartitions: PARTITIONS }])
          const outcome = await run(client, {
            ...cell,
            topic,
            group,
            ...(count > 0 ? { count, warm: Math.floor(count * WARM) } : {}),
          } as Task)
          const written = outcome.written ?? count
          const found = outcome.sum ?? (await readBack(kafka, topic, written, cell.sizeBytes))
          const expected = expectedSum(written, cell.sizeBytes)
          if (found !== expected) throw new Error(`${client}, ${row}: ${found} are not the records expected, ${expected}`)
          if (count === 0) await kafka.admin().deleteTopics([topic])
          add(row, 'records/s', client, outcome.perSecond)
          add(row, 'client CPU µs', client, outcome.cpuMicros)
        }
      }
      bench.say(`${row}: done`)
    }
    await fill(kafka, 'first', 300, 100)
    for (let round = 0; round < bench.rounds(9); round++) {
      for (const client of clients) {
        const task = { type: 'first', topic: 'first', group: `group-${++serial}`, sizeBytes: 100 } as const
        add(FIRST, 'ms', client, (await run(client, task)).ms)
      }
    }
  } finally {
    await kafka.close()
    await broker.stop()
  }
  process.stdout.write(`\n${clientTable(values)}\n`)
  if (!bench.quick) process.stdout.write(`written to ${saveClients({ ...bench.results.origin, clients: values })}\n`)
}

/** Writes the values from 0 on, in batches of 16 KiB, as Java's producers do. Does nothing if the topic is there. */
async function fill(kafka: Kafka, topic: string, count: number, sizeBytes: number): Promise<void> {
  const admin = kafka.admin()
  if ((await admin.listTopics()).some(({ name }) => name === topic)) return
  await admin.createTopics([{ name: topic, numPartitions: PARTITIONS }])
  const producer = kafka.producer({ batchBytes: 16_384 })
  for (let next = 0; next < count; next += 1000) {
    await producer.ready()
    const records = Array.from({ length: Math.min(1000, count - next) }, (_, i) => ({ topic, value: valueWith(next + i, sizeBytes) }))
    // The sums show a loss.
    producer.sendBatch(records).catch(() => undefined)
  }
  await producer.close()
}

async function readBack(kafka: Kafka, topic: string, count: number, sizeBytes: number): Promise<string> {
  await using consumer = kafka.consumer()
  consumer.assign(Array.from({ length: PARTITIONS }, (_, partition) => ({ topic, partition, position: 'earliest' })))
  const check = new Check(sizeBytes)
  for (let records = []; check.count < count;) {
    records = await consumer.poll({ maxWaitMs: 10_000 })
    if (records.length === 0) break
    for (const { value } of records) check.add(value)
  }
  return check.sum
}
