// Work beside the plain writers of `leaks` and `upgrade`. Each workload runs until the end, checks its outcome, and returns its counts.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Kafka } from '../../../src/index.ts'
import { ignoring } from '../../harness/topics.ts'

export interface Work {
  readonly kafka: Kafka
  readonly isOver: () => boolean
}

const POLL = { maxWaitMs: 200 }
const SHORT_SEGMENTS = { 'segment.ms': '20000' }
const KEYS = 50
/** Below the size of a segment. So the budget always holds the same number of files, whichever topics fill it. */
const LARGE_BYTES = 100_000

export const WORKLOADS: readonly ((work: Work) => Promise<string>)[] = [transact, comeAndGo, compact, fillBudget]

/** Every fifth transaction is aborted, and each transactional id is used for 20. */
export async function transact({ kafka, isOver }: Work): Promise<string> {
  const topic = await create(kafka, 'transacted', { numPartitions: 2 })
  const committed: string[] = []
  const abort = new Error('aborted on purpose')
  for (let id = 0; !isOver(); id++) {
    const producer = kafka.producer({ transactionalId: `transactions-${id}` })
    for (let i = 0; i < 20; i++, await sleep(200)) {
      const value = `${id}.${i}`
      let hasBegun = false
      try {
        await producer.transaction(async transaction => {
          hasBegun = true
          await Promise.all([0, 1].map(partition => transaction.send({ topic, partition, value })))
          if (i % 5 === 0) throw abort
        })
        committed.push(value)
      } catch (error) {
        if (error === abort) continue
        if (hasBegun) throw error
        // A new coordinator does not recognise a repeated InitProducerId request (docs/operate/reliability.md).
        ignoring('PRODUCER_FENCED')(error)
        break
      }
    }
    await producer.close()
  }
  for (const partition of [0, 1]) assert.deepEqual(await valuesOf(kafka, { topic, partition }), committed)
  return `${committed.length} transactions`
}

export async function comeAndGo({ kafka, isOver }: Work): Promise<string> {
  const admin = kafka.admin()
  let count = 0
  for (; !isOver(); count++, await sleep(3000)) {
    const topic = await create(kafka, `short-lived-${count}`)
    const producer = kafka.producer()
    await producer.send({ topic, value: topic })
    await producer.close()
    const consumer = kafka.consumer({ groupId: topic, autoOffsetReset: 'earliest' })
    consumer.subscribe([topic])
    let values: string[] = []
    while (values.length === 0) values = (await consumer.poll(POLL)).map(({ value }) => String(value))
    assert.deepEqual(values, [topic])
    await consumer.close()
    // A group whose member could not leave expires instead.
    await admin.deleteGroups([topic]).catch(ignoring('GROUP_ID_NOT_FOUND', 'NON_EMPTY_GROUP'))
    await admin.deleteTopics([topic]).catch(ignoring('UNKNOWN_TOPIC_OR_PARTITION'))
  }
  return `${count} topics and groups that came and went`
}

async function compact({ kafka, isOver }: Work): Promise<string> {
  const topic = await create(kafka, 'compacted', { configs: { ...SHORT_SEGMENTS, 'cleanup.policy': 'compact' } })
  const producer = kafka.producer()
  const written: string[] = []
  for (let i = 0; !isOver(); i++, await sleep(200)) {
    await producer.send({ topic, key: String(i % KEYS), value: String(i) })
    written.push(String(i))
  }
  const left = await valuesOf(kafka, { topic, partition: 0 })
  assert.deepEqual(left.slice(-KEYS), written.slice(-KEYS))
  assert(left.length < written.length, 'nothing was compacted')
  return `${written.length - left.length} compacted records`
}

/** A group reads large records, so the disk budget may delete them. */
async function fillBudget({ kafka, isOver }: Work): Promise<string> {
  const topic = await create(kafka, 'large')
  const producer = kafka.producer()
  const consumer = kafka.consumer({ groupId: topic, autoOffsetReset: 'earliest' })
  consumer.subscribe([topic])
  for (let i = 0, readCount = 0; !isOver(); i++, await sleep(250)) {
    assert.equal((await producer.send({ topic, key: String(i), value: Buffer.alloc(LARGE_BYTES, i) })).offset, i)
    while (readCount <= i) {
      for (const { offset, key } of await consumer.poll(POLL)) {
        assert(offset <= readCount && String(key) === String(offset), `offset ${offset} has key ${key}, after ${readCount} records`)
        readCount = Math.max(readCount, offset + 1)
      }
    }
  }
  return `${await deletedOf(kafka, topic)} records deleted for the budget`
}

/** Writes to a topic with a short retention. @param note  gets the time at which each write began and ended */
export async function timeWrites({ kafka, isOver }: Work, note: (sentMs: number, ackedMs: number) => void): Promise<string> {
  const topic = await create(kafka, 'retained', { numPartitions: 3, configs: { ...SHORT_SEGMENTS, 'retention.ms': '60000' } })
  const producer = kafka.producer()
  for (let i = 0; !isOver(); i++, await sleep(25)) {
    const sentMs = performance.now()
    await producer.send({ topic, partition: i % 3, value: 'a' })
    note(sentMs, performance.now())
  }
  return `${await deletedOf(kafka, topic)} expired records`
}

async function create(
  kafka: Kafka,
  name: string,
  more: { numPartitions?: number; configs?: Record<string, string> } = {},
): Promise<string> {
  const assignments = Array.from({ length: more.numPartitions ?? 1 }, (_, partition) => [0, 1, 2].map(i => ((partition + i) % 3) + 1))
  const admin = kafka.admin()
  await admin.createTopics([{ name, assignments, configs: more.configs ?? {} }]).catch(ignoring('TOPIC_ALREADY_EXISTS'))
  await admin.close()
  return name
}

async function deletedOf(kafka: Kafka, topic: string): Promise<number> {
  const { offset } = (await kafka.admin().listOffsets([{ topic, partition: 0, spec: 'earliest' }]))[0]!
  assert(offset > 0, `no record of ${topic} was deleted`)
  return offset
}

/** All committed values. It writes a last record to find the end. */
async function valuesOf(kafka: Kafka, place: { topic: string; partition: number }): Promise<string[]> {
  await kafka.producer().send({ ...place, key: 'end', value: 'end' })
  const consumer = kafka.consumer({ isolationLevel: 'read_committed' })
  consumer.assign([{ ...place, position: { offset: 0 } }])
  const values: string[] = []
  while (values.at(-1) !== 'end') for (const { value } of await consumer.poll(POLL)) values.push(String(value))
  return values.slice(0, -1)
}
