// The records of a dead letter topic.
import { expect, test } from 'vitest'
import { type DeadLetterOptions, packDeadLetters } from '../../../src/broker/share-delivery/dead-letter-batch.ts'
import type { FailedRange } from '../../../src/broker/share-delivery/in-flight.ts'
import * as batch from '../../../src/protocol/batch.ts'
import { CODEC_GZIP, CODEC_NONE } from '../../../src/protocol/compression.ts'
import { decodeBatch, encodeBatch } from '../../../src/protocol/records.ts'
import { encodeTxnMarker } from '../../../src/protocol/txn-marker.ts'

const options: DeadLetterOptions = {
  groupId: 'workers',
  topic: 'jobs',
  partition: 3,
  copiesRecords: true,
  wallTime: 5000,
  maxBytes: 1_000_000,
  maxRecords: Number.POSITIVE_INFINITY,
  needsKeys: false,
}
const failed: FailedRange = { firstOffset: 0, lastOffset: 9, deliveryCount: 2, isRejected: true }

/** A batch whose records have these values, from this offset on. */
function stored(baseOffset: number, values: readonly string[], codec: 0 | 1 = CODEC_NONE): Buffer {
  const headers = [{ key: 'trace', value: Buffer.from('abc') }]
  return encodeBatch({ baseOffset, codec, records: values.map(value => ({ key: null, value: Buffer.from(value), headers, timestamp: 1 })) })
}

const decoded = (b: Buffer | undefined) => (b === undefined ? [] : decodeBatch(b, 0, { maxBytes: 1_000_000 }))

/** The copies as `offset=value`, by the offsets in their headers. */
function texts(b: Buffer | undefined): string[] {
  return decoded(b).map(({ value, headers }) => `${headers.find(({ key }) => key === '__dlq.errors.offset')!.value}=${value}`)
}

test('a dead letter says where the record was and why it failed', () => {
  const chunks = [stored(0, ['a', 'b', 'c'])]
  const of = (range: Partial<FailedRange>) =>
    decoded(packDeadLetters({ chunks, nextOffset: 3 }, { ...failed, firstOffset: 1, lastOffset: 1, ...range }, options).batch)
  const [copy] = of({})
  expect([copy!.timestamp, copy!.key, String(copy!.value)]).toEqual([5000, null, 'b'])
  expect(Object.fromEntries(copy!.headers.map(({ key, value }) => [key, String(value)]))).toEqual({
    '__dlq.errors.topic': 'jobs',
    '__dlq.errors.partition': '3',
    '__dlq.errors.offset': '1',
    '__dlq.errors.group': 'workers',
    '__dlq.errors.delivery.count': '2',
    '__dlq.errors.message': 'Offset rejected by client.',
  })
  const [other] = of({ isRejected: false })
  expect(String(other!.headers.at(-1)!.value)).toBe('Offset delivery count exceeded the threshold.')
})

test('only records in the range get a dead letter: no end of a transaction, and no offset that compaction has emptied', () => {
  const marker = encodeTxnMarker({ producerId: 1, producerEpoch: 0, coordinatorEpoch: 0, committed: true, timestamp: 1 })
  batch.setBaseOffset(marker, 0, 2)
  const chunks = [Buffer.concat([stored(0, ['a', 'b']), marker]), stored(6, ['c', 'd', 'e'], CODEC_GZIP)]
  const packed = packDeadLetters({ chunks, nextOffset: 9 }, { ...failed, firstOffset: 1, lastOffset: 7 }, options)
  expect([texts(packed.batch), packed.lastOffset]).toEqual([['1=b', '6=c', '7=d'], 7])
  const none = packDeadLetters({ chunks, nextOffset: 9 }, { ...failed, firstOffset: 2, lastOffset: 5 }, options)
  expect(none).toEqual({ batch: undefined, count: 0, keyless: 0, lastOffset: 5 })
})

test('dead letters that do not fit into one batch come in several', () => {
  const values = ['a', 'b', 'c', 'd'].map(letter => letter.repeat(300))
  const log = { chunks: [stored(0, values)], nextOffset: 4 }
  const batches: [string[], number][] = []
  for (let firstOffset = 0; firstOffset < 4;) {
    const packed = packDeadLetters(log, { ...failed, firstOffset }, { ...options, maxBytes: 1400 })
    expect(packed.batch!.length).toBeLessThanOrEqual(1400)
    batches.push([texts(packed.batch).map(text => text.slice(0, 3)), packed.lastOffset])
    firstOffset = packed.lastOffset + 1
  }
  expect(batches).toEqual([
    [['0=a', '1=b'], 1],
    [['2=c', '3=d'], 3],
  ])
})

test('a record that is too large for the topic gets a dead letter without its value', () => {
  const log = { chunks: [stored(0, ['a'.repeat(2000), 'b'])], nextOffset: 2 }
  const packed = packDeadLetters(log, failed, { ...options, maxBytes: 1000 })
  expect([texts(packed.batch), packed.lastOffset]).toEqual([['0=null'], 0])
})

test('a compacted topic gets no dead letter without a key', () => {
  const records = ['a', null, 'c'].map(key => ({ key: key === null ? null : Buffer.from(key), value: Buffer.from('v'), timestamp: 1 }))
  const log = { chunks: [encodeBatch({ records, codec: CODEC_NONE })], nextOffset: 3 }
  const packed = packDeadLetters(log, failed, { ...options, needsKeys: true })
  expect([texts(packed.batch), packed.keyless, packed.lastOffset]).toEqual([['0=v', '2=v'], 1, 2])
  expect(packDeadLetters(log, failed, { ...options, needsKeys: true, copiesRecords: false })).toMatchObject({
    batch: undefined,
    keyless: 3,
  })
})

test('a batch that cannot be unpacked gets dead letters without values', () => {
  const damaged = stored(0, ['a', 'b'], CODEC_GZIP)
  damaged.fill(0, batch.BATCH_HEADER_BYTES)
  const packed = packDeadLetters({ chunks: [damaged], nextOffset: 2 }, failed, options)
  expect(texts(packed.batch)).toEqual(['0=null', '1=null'])
})
