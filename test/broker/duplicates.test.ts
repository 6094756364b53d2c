// A batch with the sequence numbers of a stored one is acknowledged only if it has the same records (src/log/append/same-records.ts).
import { describe, expect, test } from 'vitest'
import { sleep } from '../../src/env/env.ts'
import { Produce } from '../../src/protocol/api/00-produce.ts'
import { DeleteRecords } from '../../src/protocol/api/21-delete-records.ts'
import * as batch from '../../src/protocol/batch.ts'
import { CODEC_GZIP, CODEC_LZ4 } from '../../src/protocol/compression.ts'
import { NONE, OUT_OF_ORDER_SEQUENCE_NUMBER, REQUEST_TIMED_OUT } from '../../src/protocol/errors.ts'
import { type BatchInput, encodeBatch, type RecordInput } from '../../src/protocol/records.ts'
import { batchOf, createTopic, fetchFrom, produce, records, type Scene, withNode } from '../node/test-node.ts'
import { send } from './numbered-batches.ts'
import { OpenTransactions } from './transactions/open-transactions.ts'

const DUPLICATE = [NONE, 0]
const OTHER = [OUT_OF_ORDER_SEQUENCE_NUMBER, -1]

const text = (value: string) => Buffer.from(value)
const FIRST = { key: text('a'), value: text('one'), headers: [{ key: 'h', value: text('1') }] }
const SECOND = { key: text('b'), value: text('two') }

const first = (given: readonly Partial<RecordInput>[], o: Partial<BatchInput> = {}) =>
  encodeBatch({ records: records(...given), codec: 0, producerId: 7, producerEpoch: 0, baseSequence: 0, ...o })

const BATCHES: readonly [string, readonly number[], () => Buffer][] = [
  ['the same bytes', DUPLICATE, () => first([FIRST, SECOND])],
  ['other timestamps', DUPLICATE, () => first([FIRST, { ...SECOND, timestamp: 1_767_225_000_000 }])],
  ['another compression', DUPLICATE, () => first([FIRST, SECOND], { codec: CODEC_GZIP })],
  ['another value', OTHER, () => first([FIRST, { ...SECOND, value: text('owt') }])],
  ['another key', OTHER, () => first([{ ...FIRST, key: text('c') }, SECOND])],
  ['another header', OTHER, () => first([{ ...FIRST, headers: [{ key: 'h', value: text('2') }] }, SECOND])],
  ['a header once more', DUPLICATE, () => first([{ ...FIRST, headers: [...FIRST.headers, { key: 'h', value: text('2') }] }, SECOND])],
  ['a further header', OTHER, () => first([{ ...FIRST, headers: [...FIRST.headers, { key: 'i', value: text('1') }] }, SECOND])],
  ['a first header', OTHER, () => first([FIRST, { ...SECOND, headers: FIRST.headers }])],
  ['a header less', OTHER, () => first([{ ...FIRST, headers: [] }, SECOND])],
  ['no value', OTHER, () => first([FIRST, { ...SECOND, value: null }])],
  ['another order', OTHER, () => first([SECOND, FIRST], { codec: CODEC_LZ4 })],
  ['records that cannot be read', OTHER, () => unreadable(first([FIRST, SECOND]))],
]

function unreadable(b: Buffer): Buffer {
  batch.setAttributes(b, 0, CODEC_GZIP)
  batch.setCrc(b, 0)
  return b
}

describe.each<[string, Record<string, string>, (scene: Scene) => Promise<unknown> | undefined]>([
  ['a stored batch', {}, () => undefined],
  ['a batch that the topic has changed', { 'compression.type': 'zstd', 'message.timestamp.type': 'LogAppendTime' }, () => undefined],
  ['a batch from before a crash', {}, scene => scene.restart('after a crash')],
  ['a batch on a full disk', {}, scene => void (scene.world.host('broker').storage.full = true)],
])('%s, and one with its sequence numbers', (_, configs, meanwhile) => {
  test.each(BATCHES)('and %s', (_, expected, again) =>
    withNode(async scene => {
      const before = await scene.connect()
      await createTopic(before, 't', { configs })
      expect(await send(before, first([FIRST, SECOND]))).toEqual(DUPLICATE)
      await meanwhile(scene)
      const client = await scene.connect()
      expect(await send(client, again())).toEqual(expected)
      expect((await fetchFrom(client, 't', 0)).highWatermark).toBe(2)
      scene.world.host('broker').storage.full = false
    }),
  )
})

test('an empty key is another one than no key', () =>
  withNode(async ({ connect }) => {
    const client = await connect()
    await createTopic(client, 't')
    expect([await send(client, first([{ key: null }])), await send(client, first([{ key: text('') }]))]).toEqual([DUPLICATE, OTHER])
  }))

test('other records are refused while the stored batch is not written yet, and the producer can go on behind it', () =>
  withNode(async ({ connect }) => {
    const client = await connect()
    await createTopic(client, 't')
    const batches = [first([FIRST]), first([SECOND]), first([FIRST]), first([SECOND], { baseSequence: 1 })]
    expect(await Promise.all(batches.map(b => send(client, b)))).toEqual([DUPLICATE, OTHER, DUPLICATE, [NONE, 1]])
  }))

test.each([1, -1])('the refusal says what to do, with acks=%i', acks =>
  withNode(async ({ connect }) => {
    const client = await connect()
    await createTopic(client, 't')
    await send(client, first([FIRST]))
    expect((await produce(client, 't', first([SECOND]), { acks })).errorMessage).toBe(
      'Producer 7 sent sequence 0, which an earlier write has used. This batch is not stored. Send it with a new producer.',
    )
  }),
)

test.each([
  ['its first record', ['a'], OTHER],
  ['all its records', ['a', 'b'], DUPLICATE],
])('after compaction has removed %s, a batch is compared with the rest', (_, keys, expected) =>
  withNode(
    async ({ connect, env, node }) => {
      const client = await connect()
      const configs = { 'cleanup.policy': 'compact', 'internal.segment.bytes': '1024', 'min.cleanable.dirty.ratio': '0.01' }
      await createTopic(client, 't', { configs })
      await send(client, first([FIRST, SECOND]))
      for (const key of [...keys, ...'xyz']) await produce(client, 't', batchOf({ key: text(key), value: Buffer.alloc(600) }))
      await sleep(env.clock, 3000)
      const { chunks } = await node.broker.replicas
        .all()[0]!
        .log.read({ offset: 0, endOffset: 2, maxBytes: 0, minOneBatch: true, withEmpty: true })
      expect(batch.recordCount(chunks[0]!, 0)).toBe(2 - keys.length)
      expect(await send(client, first([FIRST, SECOND]))).toEqual(DUPLICATE)
      expect(await send(client, first([FIRST, { ...SECOND, value: text('other') }]))).toEqual(expected)
    },
    { 'log.cleaner.backoff.ms': '1000' },
  ),
)

test.each([
  [1, OTHER],
  [2, DUPLICATE],
])('after DeleteRecords up to offset %i, a batch is compared if it is still there', (offset, expected) =>
  withNode(async ({ connect }) => {
    const client = await connect()
    await createTopic(client, 't')
    await send(client, first([FIRST, SECOND]))
    await client.ask(DeleteRecords, 2, { topics: [{ name: 't', partitions: [{ partitionIndex: 0, offset }] }], timeoutMs: 1000 })
    expect([await send(client, first([FIRST, SECOND])), await send(client, first([FIRST, FIRST]))]).toEqual([DUPLICATE, expected])
  }),
)

// kafkajs takes a failed batch's sequence back, aborts, and writes the same records in its next transaction.
test.each([
  ['committed', NONE],
  ['aborted', OUT_OF_ORDER_SEQUENCE_NUMBER],
])('the same records again, after their transaction was %s', (outcome, expected) =>
  withNode(async scene => {
    const opened = await OpenTransactions.begin(scene)
    expect([await opened.send(7, 0), await opened.send(7, 0), await opened.send(8, 0)]).toEqual([NONE, NONE, NONE])
    opened.end(7, outcome === 'committed')
    expect([await opened.send(7, 0), await opened.send(8, 0)]).toEqual([expected, NONE])
  }),
)

test('the comparisons of one request decompress no more than its validation may', () =>
  withNode(async ({ connect }) => {
    const client = await connect()
    await createTopic(client, 't')
    const large = (timestamp: number) => first([{ value: Buffer.alloc(9 * 1024 * 1024), timestamp }], { codec: CODEC_GZIP })
    await send(client, large(1_767_225_600_000))
    const retry = { index: 0, records: large(1_767_225_600_001) }
    const request = { acks: -1, timeoutMs: 10_000, topicData: [{ name: 't', partitionData: [retry, retry] }] }
    const { responses } = await client.ask(Produce, 9, request)
    expect(responses[0]!.partitionResponses.map(({ errorCode }) => errorCode)).toEqual([NONE, REQUEST_TIMED_OUT])
  }))

test('a retry is compared also if the topic has compressed its batches to a thousandth', () =>
  withNode(async ({ connect }) => {
    const client = await connect()
    await createTopic(client, 't', { configs: { 'compression.type': 'gzip' } })
    const retry = { index: 0, records: first([{ value: Buffer.alloc(900_000) }]) }
    await send(client, retry.records)
    const request = { acks: -1, timeoutMs: 10_000, topicData: [{ name: 't', partitionData: Array(12).fill(retry) }] }
    const { responses } = await client.ask(Produce, 9, request)
    expect(responses[0]!.partitionResponses.map(({ errorCode }) => errorCode)).toEqual(Array(12).fill(NONE))
  }))
