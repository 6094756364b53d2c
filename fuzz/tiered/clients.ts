// The clients of a simulation with tiered storage. Each of them throws when it reads what was not written, or misses a record.
import type { TopicPartition } from '../../src/client/api.ts'
import type { Kafka } from '../../src/client/kafka.ts'
import { type Clock, EnvError, sleep } from '../../src/env/env.ts'
import type { SeededRandom } from '../../src/env/virtual/random.ts'
import { KafkaError, OFFSET_OUT_OF_RANGE } from '../../src/protocol/errors.ts'
import { nameOf } from '../budget/judge.ts'
import { identify, payloadOf, recordId } from '../payload.ts'

/** Record number N of a partition has offset N, and a timestamp of N milliseconds after this time. */
const FIRST_TIME = 1_700_000_000_000
const FOR_EVER_MS = 600_000
export const ORDERS: readonly TopicPartition[] = [0, 1].map(partition => ({ topic: 'orders', partition }))
export const PAYMENTS: TopicPartition = { topic: 'payments', partition: 0 }

export interface Scene {
  readonly kafka: Kafka
  readonly clock: Clock
  /** By partition of `ORDERS`: the number of acknowledged records. */
  readonly acked: Map<string, number>
  /** By partition: the offset before which an administrator may have deleted the records. */
  readonly deletedBefore: Map<string, number>
  /** By the name of a transaction: its number of records, and how it ended. */
  readonly transactions: Map<string, { readonly count: number; end: 'aborted' | 'in doubt' | 'committed' }>
  readonly counts: Record<'records' | 'records read again' | 'searches by time' | 'DeleteRecords', number>
  /** Factor for the pauses of the clients. */
  slowness: number
  isRunning(): boolean
}

export async function produce(scene: Scene, random: SeededRandom): Promise<void> {
  const producer = scene.kafka.producer({ batchBytes: 4096, lingerMs: 2, deliveryTimeoutMs: FOR_EVER_MS })
  const sent = new Map<string, number>()
  while (scene.isRunning()) {
    const sends = Array.from({ length: 8 }, async () => {
      const target = random.pick(ORDERS)
      const name = nameOf(target)
      const number = sent.get(name) ?? 0
      sent.set(name, number + 1)
      const value = payloadOf(recordId(name, number, random.integerBetween(200, 3000)))
      const { offset } = await producer.send({ ...target, value, timestamp: FIRST_TIME + number })
      // The offset of a batch that was stored long before its last attempt is no longer known.
      if (offset !== number && offset !== -1) throw new Error(`record ${number} of ${name} got offset ${offset}`)
      scene.acked.set(name, Math.max(number + 1, scene.acked.get(name) ?? 0))
      scene.counts.records++
    })
    await Promise.all(sends)
    await sleep(scene.clock, random.fraction() * 200 * scene.slowness)
  }
  await producer.close()
}

/** Transactions that span segments. Two such producers overlap. */
export async function transact(scene: Scene, transactionalId: string, random: SeededRandom): Promise<void> {
  for (let number = 0; scene.isRunning();) {
    const producer = scene.kafka.producer({ transactionalId, transactionTimeoutMs: 10_000 })
    for (let isWell = true; isWell && scene.isRunning(); await sleep(scene.clock, random.integer(500) * scene.slowness)) {
      const name = `${transactionalId}${number++}`
      const noted = { count: random.integerBetween(1, 6), end: 'aborted' as 'aborted' | 'in doubt' | 'committed' }
      scene.transactions.set(name, noted)
      const aborts = new Error('the program aborts')
      try {
        await producer.transaction(async transaction => {
          for (let i = 0; i < noted.count; i++) await transaction.send({ ...PAYMENTS, value: payloadOf(recordId(name, i, 1500)) })
          if (random.chance(0.4)) throw aborts
          noted.end = 'in doubt'
        })
        noted.end = 'committed'
      } catch (error) {
        isWell = error === aborts
        if (!isWell) unlessOfCluster(error)
      }
    }
    await producer.close().catch(unlessOfCluster)
  }
}

/** Reads stretches of old records, which it finds by their time. */
export async function browse(scene: Scene, random: SeededRandom): Promise<void> {
  const admin = scene.kafka.admin()
  for (; scene.isRunning(); await sleep(scene.clock, random.integer(1000) * Math.min(2, scene.slowness))) {
    const target = random.pick(ORDERS)
    const name = nameOf(target)
    const [startOffset, endOffset] = [scene.deletedBefore.get(name) ?? 0, scene.acked.get(name) ?? 0]
    if (startOffset >= endOffset) continue
    const offset = startOffset + random.integer(endOffset - startOffset)
    const found = await admin.listOffsets([{ ...target, spec: { timestamp: FIRST_TIME + offset } }]).catch(unlessOfCluster)
    if (found !== undefined) scene.counts['searches by time']++
    if (found !== undefined && found[0]!.offset !== offset && !isDeleted(scene, name, offset))
      throw new Error(`the time of record ${offset} of ${name} leads to offset ${found[0]!.offset}`)
    await readOrders(scene, target, { offset, endOffset: Math.min(endOffset, offset + 40) })
  }
}

export async function readOrders(scene: Scene, target: TopicPartition, range: { offset: number; endOffset: number }): Promise<void> {
  const name = nameOf(target)
  const consumer = scene.kafka.consumer({ autoOffsetReset: 'none' })
  let { offset } = range
  consumer.assign([{ ...target, position: { offset } }])
  try {
    while (offset < range.endOffset) {
      for (const record of await consumer.poll({ maxWaitMs: 200 })) {
        const { id, intact } = identify(record.value)
        if (!intact || record.offset !== offset || !id!.startsWith(`${name}.${offset}.`))
          throw new Error(`read ${id} at ${offset} of ${name}`)
        offset++
        scene.counts['records read again']++
      }
    }
  } catch (error) {
    if (!(error instanceof KafkaError && error.code === OFFSET_OUT_OF_RANGE && isDeleted(scene, name, offset))) throw error
  }
  await consumer.close()
}

/** Reads with read_committed from the start: all records of the committed transactions, and none of the aborted ones. */
export async function readPayments(scene: Scene): Promise<void> {
  const missing = new Set([...scene.transactions].filter(([, { end }]) => end === 'committed').map(([name]) => name))
  const consumer = scene.kafka.consumer({ autoOffsetReset: 'none', isolationLevel: 'read_committed' })
  consumer.assign([{ ...PAYMENTS, position: { offset: 0 } }])
  const seen = new Map<string, number>()
  while (missing.size > 0) {
    for (const record of await consumer.poll({ maxWaitMs: 200 })) {
      const [name = '', number] = identify(record.value).id?.split('.') ?? []
      const transaction = scene.transactions.get(name)
      const count = seen.get(name) ?? 0
      if (transaction === undefined || transaction.end === 'aborted' || Number(number) !== count)
        throw new Error(`read record ${number} of transaction ${name} (${transaction?.end}) at offset ${record.offset}, after ${count}`)
      seen.set(name, count + 1)
      if (count + 1 === transaction.count) missing.delete(name)
      scene.counts['records read again']++
    }
  }
  await consumer.close()
}

export async function deleteRecords(scene: Scene, random: SeededRandom): Promise<void> {
  const admin = scene.kafka.admin()
  for (; scene.isRunning(); await sleep(scene.clock, random.integer(10_000))) {
    const target = random.pick(ORDERS)
    const name = nameOf(target)
    const beforeOffset = Math.max(scene.deletedBefore.get(name) ?? 0, random.integer(1 + Math.floor((scene.acked.get(name) ?? 0) / 3)))
    scene.deletedBefore.set(name, beforeOffset)
    if (await admin.deleteRecords([{ ...target, beforeOffset }]).catch(unlessOfCluster)) scene.counts.DeleteRecords++
  }
}

function isDeleted({ deletedBefore }: Scene, name: string, offset: number): boolean {
  return offset < (deletedBefore.get(name) ?? 0)
}

/** A request may fail while nodes or the store do. */
export function unlessOfCluster(error: unknown): undefined {
  if (!(error instanceof KafkaError || error instanceof EnvError)) throw error
  return undefined
}
