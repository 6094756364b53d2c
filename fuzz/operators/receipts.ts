// A topic of the operator's own, and the record that was acknowledged at each of its offsets. It is the measure of what a slip has cost.
import type { TopicPartition } from '../../src/client/api.ts'
import { Kafka } from '../../src/client/kafka.ts'
import { type Env, sleep } from '../../src/env/env.ts'
import type { SeededRandom } from '../../src/env/virtual/random.ts'
import { CLIENT_PORT, type ClusterNode } from '../../src/products/simulation/cluster/node.ts'
import { nameOf } from '../budget/judge.ts'
import { identify, payloadOf, recordId } from '../payload.ts'

const PARTITIONS = 3
const SEGMENT_BYTES = 4096
const MEAN_PAUSE_MS = 250
/** A reader that gets no record for this time gives up. */
const PATIENCE_MS = 20_000

/** For each partition, the id of the record at each offset. */
export type Acknowledged = readonly Map<number, string>[]

export interface Audit {
  /** Default: all that was acknowledged until now. */
  readonly of?: Acknowledged
  /** True for a record that need not be there. */
  readonly isExcused: (place: TopicPartition, offset: number) => boolean
}

/** Runs the work with a client that remembers nothing of earlier states of the cluster. */
export async function withClient<T>(env: Env, nodes: readonly ClusterNode[], work: (kafka: Kafka) => Promise<T>): Promise<T> {
  const kafka = new Kafka(env, { bootstrapServers: nodes.map(({ name }) => `${name}:${CLIENT_PORT}`).join() }, () => () => {})
  const result = await work(kafka)
  await kafka.close()
  return result
}

export class Receipts {
  readonly topic: string
  readonly #random: SeededRandom
  #acknowledged: Acknowledged = Array.from({ length: PARTITIONS }, () => new Map())
  #sentCount = 0
  #usedPartitionCount = 1

  constructor(topic: string, random: SeededRandom) {
    this.topic = topic
    this.#random = random
  }

  async create(kafka: Kafka, replicationFactor: number): Promise<void> {
    const configs = { 'retention.ms': -1, 'internal.segment.bytes': SEGMENT_BYTES }
    await kafka.admin().createTopics([{ name: this.topic, numPartitions: PARTITIONS, replicationFactor, configs }])
  }

  async tier(kafka: Kafka): Promise<void> {
    const configs = { 'remote.storage.enable': 'true', 'local.retention.bytes': String(this.#random.pick([0, 2 * SEGMENT_BYTES])) }
    const operations = Object.entries(configs).map(([name, value]) => ({ operation: 'set' as const, name, value }))
    await kafka.admin().incrementalAlterConfigs([{ type: 'topic', name: this.topic, operations }])
  }

  /** Changes the metadata, without any effect on the records. */
  async touch(kafka: Kafka): Promise<void> {
    const operations = [{ operation: 'set' as const, name: 'max.message.bytes', value: String(1_000_000 + this.#sentCount) }]
    await kafka.admin().incrementalAlterConfigs([{ type: 'topic', name: this.topic, operations }])
  }

  /** @throws Error if an offset is acknowledged twice */
  async write(kafka: Kafka, { clock }: Env, isRunning: () => boolean): Promise<void> {
    const producer = kafka.producer({ deliveryTimeoutMs: 600_000, batchBytes: 1024 })
    for (; isRunning(); await sleep(clock, this.#random.between(0, 2 * MEAN_PAUSE_MS))) {
      const sends = this.#acknowledged.slice(0, this.#usedPartitionCount).map(async (ids, partition) => {
        const id = recordId('receipt', this.#sentCount++, this.#random.integerBetween(500, 1800))
        const { offset } = await producer.send({ topic: this.topic, partition, value: payloadOf(id) })
        if (ids.has(offset)) throw new Error(`offset ${offset} of ${this.topic}-${partition} got a second record`)
        // The offset of a batch that was stored long before its last attempt is no longer known.
        if (offset >= 0) ids.set(offset, id)
      })
      await Promise.all(sends)
    }
    await producer.close()
  }

  /** A partition without remote records can be copied to a wrong archive, and can then leave the disk for it. */
  useNextPartition(): void {
    this.#usedPartitionCount++
  }

  copy(): Acknowledged {
    return this.#acknowledged.map(ids => new Map(ids))
  }

  /** The operator has given up all later records. Nothing may be written meanwhile. */
  goBackTo(earlier: Acknowledged): void {
    this.#acknowledged = earlier
  }

  /** Reads every acknowledged record. @returns their number @throws Error with the first one that is missing, changed or unreadable */
  async audit(kafka: Kafka, { clock }: Env, { of = this.copy(), isExcused }: Audit): Promise<number> {
    let count = 0
    for (const [partition, ids] of of.entries()) {
      const place = { topic: this.topic, partition }
      const wanted = [...ids.keys()].filter(offset => !isExcused(place, offset)).sort((a, b) => a - b)
      count += wanted.length
      const consumer = kafka.consumer({ autoOffsetReset: 'none' })
      for (let position = -1, untilMs = clock.now() + PATIENCE_MS; wanted.length > 0;) {
        const lacking = `${wanted.length} acknowledged records of ${nameOf(place)} from offset ${wanted[0]} on`
        if (clock.now() > untilMs) throw new Error(`${lacking} cannot be read`)
        if (position !== wanted[0]) consumer.assign([{ ...place, position: { offset: (position = wanted[0]!) } }])
        const records = await consumer.poll({ maxWaitMs: 200 }).catch((cause: Error) => {
          throw new Error(`${lacking} are refused: ${cause.message}`, { cause })
        })
        for (const { offset, value } of records) {
          if (offset > (wanted[0] ?? offset)) throw new Error(`the record at offset ${wanted[0]} of ${nameOf(place)} is gone`)
          const { id, intact } = identify(value)
          if (!intact || id !== (ids.get(offset) ?? id))
            throw new Error(`offset ${offset} of ${nameOf(place)} has ${id}, not ${ids.get(offset)}`)
          if (offset === wanted[0]) wanted.shift()
          position = offset + 1
          untilMs = clock.now() + PATIENCE_MS
        }
      }
      await consumer.close()
    }
    return count
  }
}
