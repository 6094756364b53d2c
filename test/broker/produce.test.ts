import { describe, expect, test } from 'vitest'
import { Produce } from '../../src/protocol/api/00-produce.ts'
import { Metadata } from '../../src/protocol/api/03-metadata.ts'
import { setCrc } from '../../src/protocol/batch.ts'
import * as errors from '../../src/protocol/errors.ts'
import { encodeBatch } from '../../src/protocol/records.ts'
import { batchOf, createTopic, fetchFrom, produce, type RawClient, records, withNode } from '../node/test-node.ts'

async function endOffset(client: RawClient, topic: string): Promise<number> {
  return (await fetchFrom(client, topic, 0)).highWatermark
}

describe('produce', () => {
  test.each([-1, 1])('with acks=%i appends at the end and returns the offset', async acks => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      await createTopic(client, 't')
      expect(await produce(client, 't', batchOf('a', 'b'), { acks })).toMatchObject({
        errorCode: 0,
        baseOffset: 0,
        logStartOffset: 0,
        logAppendTimeMs: -1,
      })
      expect(await produce(client, 't', batchOf('c'), { acks })).toMatchObject({ errorCode: 0, baseOffset: 2 })
      expect(await endOffset(client, 't')).toBe(3)
    })
  })

  test('with acks=0 gives no response, and the next request gets a response', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      await createTopic(client, 't')
      client.send(Produce, 9, {
        acks: 0,
        timeoutMs: 1000,
        topicData: [{ name: 't', partitionData: [{ index: 0, records: batchOf('a') }] }],
      })
      expect((await client.ask(Metadata, 5, { topics: [] })).topics).toEqual([])
      expect(await produce(client, 't', batchOf('b'))).toMatchObject({ baseOffset: 1 })
    })
  })

  test('with acks=0 closes the connection on an error', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      client.send(Produce, 9, {
        acks: 0,
        timeoutMs: 1000,
        topicData: [{ name: 'none', partitionData: [{ index: 0, records: batchOf('a') }] }],
      })
      await client.closed
    })
  })

  test('to an invalid partition does not affect the others', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      await createTopic(client, 't', { partitions: 2 })
      const { responses } = await client.ask(Produce, 9, {
        acks: -1,
        timeoutMs: 1000,
        topicData: [
          {
            name: 't',
            partitionData: [
              { index: 0, records: batchOf('a') },
              { index: 7, records: batchOf('a') },
              { index: 1, records: null },
            ],
          },
          { name: 'none', partitionData: [{ index: 0, records: batchOf('a') }] },
        ],
      })
      expect(responses.flatMap(({ partitionResponses }) => partitionResponses.map(({ errorCode }) => errorCode))).toEqual([
        errors.NONE,
        errors.UNKNOWN_TOPIC_OR_PARTITION,
        errors.INVALID_RECORD,
        errors.UNKNOWN_TOPIC_OR_PARTITION,
      ])
      expect(await endOffset(client, 't')).toBe(1)
    })
  })

  test('by topic id (v13) finds the topic, and has an error for an unknown id', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      const { topicId } = await createTopic(client, 't')
      const ask = async (id: string) => {
        const { responses } = await client.ask(Produce, 13, {
          acks: -1,
          timeoutMs: 1000,
          topicData: [{ topicId: id, partitionData: [{ index: 0, records: batchOf('a') }] }],
        })
        return responses[0]!
      }
      expect(await ask(topicId)).toMatchObject({ topicId, partitionResponses: [{ errorCode: 0, baseOffset: 0 }] })
      expect(await ask('abcdefghijklmnopqrstuw')).toMatchObject({
        partitionResponses: [{ errorCode: errors.UNKNOWN_TOPIC_ID, baseOffset: -1 }],
      })
    })
  })

  const damaged = (change: (bytes: Buffer) => void): Buffer => {
    const bytes = batchOf('a', 'b')
    change(bytes)
    return bytes
  }
  test.each<[string, Buffer | null, number]>([
    ['no records', null, errors.INVALID_RECORD],
    ['an empty field', Buffer.alloc(0), errors.INVALID_RECORD],
    ['a cut-off batch', batchOf('a').subarray(0, 40), errors.INVALID_RECORD],
    ['two batches', Buffer.concat([batchOf('a'), batchOf('b')]), errors.INVALID_RECORD],
    ['an impossible length', damaged(b => b.writeInt32BE(3, 8)), errors.CORRUPT_MESSAGE],
    ['an unknown magic', damaged(b => b.writeInt8(3, 16)), errors.CORRUPT_MESSAGE],
    ['an old magic', damaged(b => b.writeInt8(1, 16)), errors.INVALID_RECORD],
    ['a wrong checksum', damaged(b => b.writeUInt8(b.at(-2)! ^ 1, b.length - 2)), errors.CORRUPT_MESSAGE],
    [
      'a wrong record count',
      damaged(b => {
        b.writeInt32BE(5, 57)
        setCrc(b, 0)
      }),
      errors.INVALID_RECORD,
    ],
    ['a control batch', encodeBatch({ records: records('a'), codec: 0, control: true }), errors.INVALID_RECORD],
    ['a timestamp far ahead', batchOf({ timestamp: 2_000_000_000_000, value: Buffer.from('a') }), errors.INVALID_TIMESTAMP],
  ])('of %s is refused and appends nothing', async (_, bytes, errorCode) => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      await createTopic(client, 't')
      const { responses } = await client.ask(Produce, 9, {
        acks: -1,
        timeoutMs: 1000,
        topicData: [{ name: 't', partitionData: [{ index: 0, records: bytes }] }],
      })
      const answer = responses[0]!.partitionResponses[0]!
      expect(answer).toMatchObject({ errorCode, baseOffset: -1 })
      expect(answer.errorMessage).not.toBe('')
      expect(await endOffset(client, 't')).toBe(0)
    })
  })

  test('of a batch and a truncated second one stores the first', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      await createTopic(client, 't')
      expect(await produce(client, 't', Buffer.concat([batchOf('a'), batchOf('b').subarray(0, 30)]))).toMatchObject({
        errorCode: 0,
        baseOffset: 0,
      })
      expect(await endOffset(client, 't')).toBe(1)
    })
  })

  test('of a batch above max.message.bytes is refused', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      await createTopic(client, 't', { configs: { 'max.message.bytes': '200' } })
      expect(await produce(client, 't', batchOf('x'.repeat(300)))).toMatchObject({
        errorCode: errors.MESSAGE_TOO_LARGE,
        logStartOffset: -1,
      })
    })
  })

  test('names the invalid records (v8)', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      await createTopic(client, 't')
      const answer = await produce(client, 't', batchOf('a', { timestamp: 2_000_000_000_000, value: Buffer.from('b') }))
      expect(answer.recordErrors.map(({ batchIndex }) => batchIndex)).toEqual([1])
    })
  })

  test('with acks other than -1, 0, 1 is refused', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      await createTopic(client, 't')
      expect(await produce(client, 't', batchOf('a'), { acks: 2 })).toMatchObject({ errorCode: errors.INVALID_REQUIRED_ACKS })
    })
  })

  test('to an internal topic is refused, except from the admin client', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      await createTopic(client, '__consumer_offsets')
      expect(await produce(client, '__consumer_offsets', batchOf('a'))).toMatchObject({ errorCode: errors.INVALID_TOPIC_EXCEPTION })
      client.clientId = '__admin_client'
      expect(await produce(client, '__consumer_offsets', batchOf('a'))).toMatchObject({ errorCode: 0 })
    })
  })

  test('in a transaction is refused', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      await createTopic(client, 't')
      const transactional = encodeBatch({
        records: records('a'),
        codec: 0,
        transactional: true,
        producerId: 5,
        producerEpoch: 0,
        baseSequence: 0,
      })
      expect(await produce(client, 't', transactional)).toMatchObject({ errorCode: errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED })
      expect(await endOffset(client, 't')).toBe(0)
    })
  })

  test('with timeout 0 and acks=all succeeds: the timeout is for other replicas', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      await createTopic(client, 't')
      const { responses } = await client.ask(Produce, 9, {
        acks: -1,
        timeoutMs: 0,
        topicData: [{ name: 't', partitionData: [{ index: 0, records: batchOf('a') }] }],
      })
      expect(responses[0]!.partitionResponses[0]).toMatchObject({ errorCode: 0, baseOffset: 0 })
    })
  })

  test('stores and acknowledges overlapping requests in order', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      await createTopic(client, 't')
      const body = (value: string) => ({
        acks: -1,
        timeoutMs: 1000,
        topicData: [{ name: 't', partitionData: [{ index: 0, records: batchOf(value) }] }],
      })
      const ids = Array.from({ length: 20 }, (_, i) => client.send(Produce, 9, body(`value ${i}`)))
      for (const id of ids) expect((await client.nextFrame()).readInt32BE(0)).toBe(id)
      expect(await endOffset(client, 't')).toBe(20)
    })
  })

  test('of the same idempotent batch twice stores it once and returns the same offset', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      await createTopic(client, 't')
      const batch = (baseSequence: number) =>
        encodeBatch({ records: records('a', 'b'), codec: 0, producerId: 7, producerEpoch: 0, baseSequence })
      expect(await produce(client, 't', batch(0))).toMatchObject({ errorCode: 0, baseOffset: 0 })
      expect(await produce(client, 't', batch(2))).toMatchObject({ errorCode: 0, baseOffset: 2 })
      expect(await produce(client, 't', batch(0))).toMatchObject({ errorCode: 0, baseOffset: 0 })
      expect(await produce(client, 't', batch(9))).toMatchObject({ errorCode: errors.OUT_OF_ORDER_SEQUENCE_NUMBER })
      expect(await endOffset(client, 't')).toBe(4)
    })
  })

  test('of a batch with a sequence from long ago is refused, because it may have other records', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      await createTopic(client, 't')
      const batch = (baseSequence: number) =>
        encodeBatch({ records: records('a'), codec: 0, producerId: 7, producerEpoch: 0, baseSequence })
      for (let sequence = 0; sequence < 11; sequence++) expect(await produce(client, 't', batch(sequence))).toMatchObject({ errorCode: 0 })
      expect(await produce(client, 't', batch(0))).toMatchObject({ errorCode: errors.OUT_OF_ORDER_SEQUENCE_NUMBER, baseOffset: -1 })
      expect(await endOffset(client, 't')).toBe(11)
    })
  })

  test('of later batches is refused until the refused first batch of a new producer has arrived (KAFKA-14359)', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      const batch = (baseSequence: number) =>
        encodeBatch({ records: records('a', 'b'), codec: 0, producerId: 7, producerEpoch: 0, baseSequence })
      const code = async (b: Buffer) => (await produce(client, 't', b)).errorCode
      expect(await code(batch(0))).toBe(errors.UNKNOWN_TOPIC_OR_PARTITION)
      await createTopic(client, 't')
      expect([await code(batch(2)), await code(batch(4))]).toEqual([errors.UNKNOWN_TOPIC_OR_PARTITION, errors.UNKNOWN_TOPIC_OR_PARTITION])
      expect([await code(batch(0)), await code(batch(2)), await code(batch(4))]).toEqual([0, 0, 0])
      expect(await endOffset(client, 't')).toBe(6)
    })
  })

  test('succeeds for a producer that starts again with a new epoch after its first batch was refused', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      const batch = (producerEpoch: number, baseSequence: number) =>
        encodeBatch({ records: records('a', 'b'), codec: 0, producerId: 7, producerEpoch, baseSequence })
      expect(await produce(client, 't', batch(0, 0))).toMatchObject({ errorCode: errors.UNKNOWN_TOPIC_OR_PARTITION })
      await createTopic(client, 't')
      expect(await produce(client, 't', batch(1, 0))).toMatchObject({ errorCode: 0 })
      expect(await produce(client, 't', batch(1, 2))).toMatchObject({ errorCode: 0 })
    })
  })

  test("uses the broker's time for topics with LogAppendTime", async () => {
    await withNode(async ({ connect, env }) => {
      const client = await connect()
      await createTopic(client, 't', { configs: { 'message.timestamp.type': 'LogAppendTime' } })
      const { logAppendTimeMs } = await produce(client, 't', batchOf('a'))
      expect(Math.abs(logAppendTimeMs - env.clock.wallTime())).toBeLessThan(1000)
    })
  })
})
