// npm run crash -- --budget: three nodes with disk budgets of different size share a file system of 256 MB. Their copies of the load need
// ten times as much. A fast and a slow group read, and a node is killed every few seconds. In the end the slow group stands still until
// writes are refused, and then catches up.
// - No directory exceeds its budget.
// - Before that end the producer stays a few megabytes ahead of the slow group, so read records are always left: no budget may be full.
// - Both groups get every record, at the offset that its number says.
// - All copies start at the same offset and have the same bytes.
import { createHash } from 'node:crypto'
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { realEnv } from '../../../src/env/real/env.ts'
import { silentLogger } from '../../../src/env/real/logger.ts'
import { Kafka, KafkaError } from '../../../src/index.ts'
import { Connection } from '../../../src/net/kafka/connection.ts'
import { Fetch } from '../../../src/protocol/api/01-fetch.ts'
import * as batch from '../../../src/protocol/batch.ts'
import { type Broker, CLI, startBroker } from '../../harness/broker.ts'
import { run } from '../../harness/process.ts'
import { mountSmallDisk, until } from './small-disk.ts'

export interface BudgetRun {
  readonly writtenBytes: number
  readonly killCount: number
  /** The largest share of its budget that a directory took. */
  readonly fullest: number
}

const MB = 1_000_000
const DISK_BYTES = 256 * MB
/** By node, from 1 on. */
const BUDGETS = [80 * MB, 76 * MB, 72 * MB]
/** Each record is stored on all nodes. */
const BYTES_A_MINUTE = (10 * DISK_BYTES) / BUDGETS.length
const TOPIC = 'orders'
const PARTITIONS = [0, 1, 2, 3]
const RECORD_BYTES = 50_000
/** Records that are sent together. */
const BURST = 60
/** Less than half of the records that fit into the smallest budget. */
const MOST_UNREAD = (10 * MB) / RECORD_BYTES
/** Records from one kill to the next. */
const KILL_EVERY = (130 * MB) / RECORD_BYTES
const LONG_MS = 600_000

/** Takes longer than `minutes` on a machine that is too slow for the load. @throws at the first broken promise */
export async function runDiskBudget(minutes: number, say: (line: string) => void = () => {}): Promise<BudgetRun> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-budget-'))
  const unmount = mountSmallDisk(folder, DISK_BYTES)
  let cluster: Broker | undefined
  let trial: Trial | undefined
  try {
    const budgets = BUDGETS.flatMap((bytes, i) => ['-X', `${i + 1}:disk.budget=${bytes}`])
    cluster = await startBroker(['-n', '3', '--port', '0', '--data', folder, '-X', 'offsets.topic.num.partitions=3', ...budgets], 90_000)
    trial = new Trial(cluster, folder, say)
    return await trial.run(minutes)
  } catch (error) {
    throw new Error(`${(error as Error).message}\n${cluster?.log().slice(-4000) ?? ''}`, { cause: error })
  } finally {
    await trial?.close()
    await cluster?.stop()
    unmount()
    rmSync(folder, { recursive: true, force: true })
  }
}

class Trial {
  readonly #cluster: Broker
  readonly #folder: string
  readonly #say: (line: string) => void
  readonly #kafka: Kafka
  /** By group: the number of records that its last commit covers. */
  readonly #committed = new Map([
    ['fast', 0],
    ['slow', 0],
  ])
  #sentCount = 0
  #killCount = 0
  #fullest = 0
  #phase: 'keeping up' | 'slow group stands' | 'catching up' | 'over' = 'keeping up'

  constructor(cluster: Broker, folder: string, say: (line: string) => void) {
    this.#say = say
    this.#cluster = cluster
    this.#folder = folder
    this.#kafka = new Kafka({ bootstrapServers: cluster.bootstrap, logger: silentLogger })
  }

  async run(minutes: number): Promise<BudgetRun> {
    const admin = this.#kafka.admin()
    await admin.createTopics([{ name: TOPIC, numPartitions: PARTITIONS.length, replicationFactor: 3 }])
    const starts = PARTITIONS.map(partition => ({ topic: TOPIC, partition, offset: 0 }))
    for (const groupId of this.#committed.keys()) await admin.alterGroupOffsets(groupId, starts)
    await Promise.all([this.#play(minutes), this.#read('fast', 0), this.#read('slow', 300), this.#measure()])
    return { writtenBytes: this.#sentCount * RECORD_BYTES, killCount: this.#killCount, fullest: this.#fullest }
  }

  close(): Promise<void> {
    this.#phase = 'over'
    return this.#kafka.close()
  }

  async #play(minutes: number): Promise<void> {
    const producer = this.#kafka.producer({ deliveryTimeoutMs: LONG_MS })
    const burst = () => producer.sendBatch(Array.from({ length: BURST }, () => recordOf(this.#sentCount++)))
    const total = (minutes * BYTES_A_MINUTE) / RECORD_BYTES
    const startedAt = performance.now()
    const writing = async () => {
      while (this.#sentCount < total) {
        await until(() => this.#sentCount - Math.min(...this.#committed.values()) < MOST_UNREAD, 'the groups do not commit')
        await burst()
        await pause(Math.max(0, startedAt + (this.#sentCount / total) * minutes * 60_000 - performance.now()))
      }
    }
    await Promise.all([writing(), this.#killUntil(total)])
    if (this.#wasFull()) throw new Error('a budget refused writes, although read records were left')

    this.#say('the slow group stands still')
    this.#phase = 'slow group stands'
    const filling = async () => {
      while (this.#phase === 'slow group stands') await burst()
    }
    await Promise.all([filling(), until(() => this.#wasFull(), 'no budget refuses writes').then(() => (this.#phase = 'catching up'))])
    this.#say('writes were refused; the slow group catches up')
    await until(() => [...this.#committed.values()].every(count => count === this.#sentCount), 'the groups do not get all records')
    await this.#compareCopies()
    this.#phase = 'over'
  }

  #wasFull(): boolean {
    return this.#cluster.log().includes('all records that are left are unread')
  }

  /** Kills follow the load and not the clock, so that a slow machine gets no more of them. */
  async #killUntil(total: number): Promise<void> {
    for (let due = KILL_EVERY; due < total; due += KILL_EVERY) {
      while (this.#sentCount < due && this.#phase !== 'over') await pause(50)
      if (this.#phase === 'over') return
      const id = String(1 + (this.#killCount++ % BUDGETS.length))
      this.#say(`${(this.#sentCount * RECORD_BYTES) / MB} MB written; node ${id} is killed`)
      for (const action of ['kill', 'start'])
        await run(process.execPath, [CLI, 'node', action, id, '--data', this.#folder], { timeoutMs: LONG_MS })
    }
  }

  /** @param pauseMs  the group reads for this long, and then rests for as long before it commits */
  async #read(groupId: string, pauseMs: number): Promise<void> {
    const consumer = this.#kafka.consumer({ groupId, autoCommit: false, autoOffsetReset: 'none' })
    consumer.subscribe([TOPIC])
    const next = PARTITIONS.map(() => 0)
    for (let restsAt = 0; this.#phase !== 'over'; ) {
      // After a rebalance records may come again.
      for (const { partition, offset, value } of await consumer.poll({ maxWaitMs: 200 })) {
        const number = value!.readDoubleBE(0)
        if (offset > next[partition]! || number !== offset * PARTITIONS.length + partition)
          throw new Error(`group ${groupId} got record ${number} at offset ${offset} of partition ${partition}, after ${next[partition]}`)
        next[partition] = Math.max(next[partition]!, offset + 1)
      }
      if (performance.now() < restsAt) continue
      await pause(pauseMs)
      restsAt = performance.now() + pauseMs
      if (groupId === 'slow' && this.#phase === 'slow group stands') continue
      const count = next.reduce((sum, offset) => sum + offset, 0)
      await consumer.commit(PARTITIONS.map(partition => ({ topic: TOPIC, partition, offset: next[partition]! }))).then(
        () => this.#committed.set(groupId, count),
        error => (error instanceof KafkaError ? undefined : Promise.reject(error)),
      )
    }
  }

  async #measure(): Promise<void> {
    for (; this.#phase !== 'over'; await pause(100)) {
      for (const [i, budgetBytes] of BUDGETS.entries()) {
        const usedBytes = bytesIn(join(this.#folder, `node-${i + 1}`))
        if (usedBytes > budgetBytes) throw new Error(`node ${i + 1} holds ${usedBytes} bytes, and its budget is ${budgetBytes}`)
        this.#fullest = Math.max(this.#fullest, usedBytes / budgetBytes)
      }
    }
  }

  async #compareCopies(): Promise<void> {
    const deadline = performance.now() + 90_000
    for (;;) {
      const copies = await Promise.all(
        this.#cluster.bootstrap.split(',').map(address => copiesAt(address, this.#sentCount / PARTITIONS.length)),
      )
      if (new Set(copies).size === 1 && !copies[0]!.includes('error')) return
      if (performance.now() > deadline) throw new Error(`the copies differ:\n${copies.join('\n')}`)
      await pause(500)
    }
  }
}

function recordOf(number: number) {
  const value = Buffer.alloc(RECORD_BYTES, number % 251)
  value.writeDoubleBE(number, 0)
  return { topic: TOPIC, partition: number % PARTITIONS.length, value }
}

/** As `du` counts. Files may go while they are counted. */
function bytesIn(folder: string): number {
  let bytes = 0
  for (const name of readdirSync(folder)) {
    const stats = statSync(join(folder, name), { throwIfNoEntry: false })
    bytes += 512 * (stats?.blocks ?? 0) + (stats?.isDirectory() ? bytesIn(join(folder, name)) : 0)
  }
  return bytes
}

/** Reads the node's own copy of each partition, also where it follows. @returns their offsets and hashes as text */
async function copiesAt(address: string, endOffset: number): Promise<string> {
  const [host, port] = address.split(':') as [string, string]
  const connection = await Connection.open(realEnv({ logger: silentLogger }), {
    host,
    port: Number(port),
    clientId: 'copies',
    timeoutMs: 30_000,
  })
  const fetch = async (partition: number, fetchOffset: number) => {
    const topics = [{ topic: TOPIC, partitions: [{ partition, fetchOffset, partitionMaxBytes: 4 * MB }] }]
    const { responses } = await connection.request(Fetch, { maxWaitMs: 0, minBytes: 0, topics }, { version: 11, timeoutMs: 30_000 })
    return responses[0]!.partitions[0]!
  }
  const copies: string[] = []
  try {
    for (const partition of PARTITIONS) {
      const { logStartOffset } = await fetch(partition, endOffset)
      const hash = createHash('sha1')
      let offset = logStartOffset
      let answer = await fetch(partition, offset)
      for (; answer.errorCode === 0 && answer.records?.length; answer = await fetch(partition, offset)) {
        const { records } = answer
        hash.update(records)
        for (let at = 0; at < records.length; at += batch.batchSize(records, at)) offset = batch.lastOffset(records, at) + 1
      }
      copies.push(offset === endOffset ? `${logStartOffset}..${offset} ${hash.digest('hex')}` : `error ${answer.errorCode} at ${offset}`)
    }
  } finally {
    connection.close()
  }
  return copies.join(', ')
}
