// Apache Kafka stores any 64-bit timestamp, such as one in nanoseconds. Ottla does so only where it replaces the time.
import { expect, test } from 'vitest'
import { Kafka } from '../../../src/client/kafka.ts'
import { ListOffsets } from '../../../src/protocol/api/02-list-offsets.ts'
import { OffsetFetch } from '../../../src/protocol/api/09-offset-fetch.ts'
import * as batch from '../../../src/protocol/batch.ts'
import { decodeResponse, encodeResponse } from '../../../src/protocol/message.ts'
import { decodeBatch, encodeBatch, exactTimestampIn, openBatch, withRecords } from '../../../src/protocol/records.ts'
import { createTopic, fetchFrom, produce, withNode } from '../../node/test-node.ts'

const MS = 1_700_000_000_123n
const NS = 1_700_000_000_123_456_789n
const LARGEST = 2n ** 63n - 1n
const LIMITS = { maxBytes: 1000 }

/** A batch of records without key and value, as a client with 64-bit numbers writes it. */
function batchWith(timestamps: readonly bigint[]): Buffer {
  const header = encodeBatch({ records: timestamps.map(() => ({ key: null, value: null, timestamp: 0 })), codec: 0 })
  header.writeBigInt64BE(timestamps[0]!, 27)
  const records = timestamps.flatMap((timestamp, index) => {
    const delta = timestamp - timestamps[0]!
    const bytes: number[] = []
    for (let rest = (delta << 1n) ^ (delta >> 63n); bytes.length === 0 || rest > 0n; rest >>= 7n)
      bytes.push(Number(rest & 0x7fn) | (rest > 0x7fn ? 0x80 : 0))
    return [2 * (bytes.length + 5), 0, ...bytes, 2 * index, 1, 1, 0]
  })
  return withRecords(header, 0, { packed: Buffer.from(records), codec: 0 })
}

const MIXES = [[[NS]], [[NS, MS, NS + 1n]], [[MS, NS, MS + 1n]], [[0n, LARGEST]], [[LARGEST, MS]], [[-NS, MS]]] as const

test.each(MIXES)('the times %s are read as the nearest numbers, or with all digits', timestamps => {
  const bytes = batchWith(timestamps)
  expect(decodeBatch(bytes, 0, LIMITS).map(({ timestamp }) => timestamp)).toEqual(timestamps.map(Number))
  const opened = openBatch(bytes, 0, LIMITS)
  const texts = timestamps.map(() => opened.walk.next() && String(exactTimestampIn(opened)))
  expect(texts).toEqual(timestamps.map(String))
})

test.each(MIXES)('the times %s are replaced in a topic with LogAppendTime, and refused in another', timestamps =>
  withNode(async ({ connect }) => {
    const client = await connect()
    await createTopic(client, 'stamped', { configs: { 'message.timestamp.type': 'LogAppendTime' } })
    const { errorCode, logAppendTimeMs } = await produce(client, 'stamped', batchWith(timestamps))
    expect(errorCode).toBe(0)
    const stored = (await fetchFrom(client, 'stamped', 0)).records!
    expect(decodeBatch(stored, 0, LIMITS).map(({ timestamp }) => timestamp)).toEqual(timestamps.map(() => logAppendTimeMs))
    expect(Number.isSafeInteger(batch.baseTimestamp(stored, 0))).toBe(true)
    await createTopic(client, 'plain')
    expect(await produce(client, 'plain', batchWith(timestamps))).toMatchObject({ errorCode: 32 })
  }),
)

test('a record that is sent on with such a time does not change the time of its neighbour', () =>
  withNode(async ({ world }) => {
    await using kafka = new Kafka(world.env('client'), { bootstrapServers: 'broker:9092' })
    const producer = kafka.producer()
    const [wide, usual] = await Promise.allSettled([NS, MS].map(time => producer.send({ topic: 't', value: 'x', timestamp: Number(time) })))
    expect(wide).toMatchObject({ reason: { codeName: 'INVALID_TIMESTAMP' } })
    expect(usual).toMatchObject({ value: { offset: 0 } })
    const admin = kafka.admin()
    const find = (timestamp: bigint) => admin.listOffsets([{ topic: 't', partition: 0, spec: { timestamp: Number(timestamp) } }])
    expect(await find(0n)).toMatchObject([{ offset: 0, timestamp: Number(MS) }])
    expect(await find(NS)).toMatchObject([{ offset: -1 }])
  }))

test('such a time or committed offset in an answer is read as the nearest number', () => {
  const wide = Number(NS)
  const found = { topics: [{ name: 't', partitions: [{ partitionIndex: 0, errorCode: 0, timestamp: wide, offset: 1 }] }] }
  expect(decodeResponse(ListOffsets, 5, Buffer.concat(encodeResponse(ListOffsets, 5, 1, found)).subarray(4)).body).toMatchObject(found)
  const committed = { topics: [{ name: 't', partitions: [{ partitionIndex: 0, committedOffset: wide, metadata: '', errorCode: 0 }] }] }
  const frame = Buffer.concat(encodeResponse(OffsetFetch, 5, 1, { ...committed, groups: [] })).subarray(4)
  expect(decodeResponse(OffsetFetch, 5, frame).body).toMatchObject(committed)
})
