// Well-formed requests that try to overload the node. Their cost has a limit, and other clients are served meanwhile.
import { describe, expect, test } from 'vitest'
import { ResponseMemory } from '../../src/broker/fetch/response-memory.ts'
import { SeededRandom } from '../../src/env/virtual/random.ts'
import { Produce } from '../../src/protocol/api/00-produce.ts'
import { Fetch } from '../../src/protocol/api/01-fetch.ts'
import { ListOffsets } from '../../src/protocol/api/02-list-offsets.ts'
import { Metadata } from '../../src/protocol/api/03-metadata.ts'
import { CreateTopics } from '../../src/protocol/api/19-create-topics.ts'
import { DescribeConfigs } from '../../src/protocol/api/32-describe-configs.ts'
import { CODEC_ZSTD } from '../../src/protocol/compression.ts'
import { decodeResponse, encodeRequest } from '../../src/protocol/message.ts'
import { encodeBatch } from '../../src/protocol/records.ts'
import type { Api, RequestIn, ResponseOut } from '../../src/protocol/schema.ts'
import { batchOf, createTopic, fetchFrom, produce, type RawClient, records, withNode } from '../node/test-node.ts'

const MIB = 1024 * 1024
const MARK = 0x1122334455667

describe('topics', () => {
  const create = (client: RawClient, ...topics: { name: string; numPartitions?: number }[]) =>
    client.ask(CreateTopics, 7, {
      topics: topics.map(topic => ({ numPartitions: 1, replicationFactor: 1, assignments: [], configs: [], ...topic })),
      timeoutMs: 10_000,
    })

  test.each(['', '.', '..', 'a/b', '../a', 'a\0b', 'é', '日本', 'a b', 'a'.repeat(250), 'a'.repeat(32_000)])(
    'the name %j reaches no folder',
    async name => {
      await withNode(async ({ connect, env }) => {
        const client = await connect()
        expect((await create(client, { name })).topics[0]).toMatchObject({ errorCode: 17 })
        await client.ask(Metadata, 9, { topics: [{ name }], allowAutoTopicCreation: true })
        expect(await env.disk.list('/data/logs')).toEqual([])
      })
    },
  )

  test.each(['__proto__', 'constructor', 'toString', 'con', '-1'])('%s is an ordinary name', async name => {
    await withNode(async scene => {
      const client = await scene.connect()
      expect((await client.ask(Metadata, 9, { topics: [{ name }], allowAutoTopicCreation: false })).topics[0]).toMatchObject({
        errorCode: 3,
      })
      expect(await createTopic(client, name)).toMatchObject({ errorCode: 0 })
      expect(await produce(client, name, batchOf('a'))).toMatchObject({ errorCode: 0 })
      await scene.restart('after a crash')
      expect((await fetchFrom(await scene.connect(), name, 0)).highWatermark).toBe(1)
    })
  })

  test('a request with too many partitions is refused, however they are spread over topics', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      for (const numPartitions of [10_001, 2 ** 31 - 1])
        expect((await create(client, { name: 'big', numPartitions })).topics[0]).toMatchObject({ errorCode: 44 })
      const { topics } = await create(client, { name: 'low', numPartitions: -(2 ** 31) }, { name: 'big', numPartitions: 10_001 })
      expect(topics.map(({ errorCode }) => errorCode)).toEqual([44, 44])
    })
  })

  test('a request for many unknown topics creates a limited number at a time', async () => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      const asked = Array.from({ length: 3000 }, (_, i) => ({ name: `t${i}` }))
      expect((await client.ask(Metadata, 9, { topics: asked, allowAutoTopicCreation: true })).topics).toHaveLength(3000)
      await produceTo(client, 't0')
      expect((await client.ask(Metadata, 9, { topics: null })).topics.length).toBeLessThanOrEqual(500)
    })
  })
})

async function produceTo(client: RawClient, topic: string): Promise<void> {
  for (let tries = 0; tries < 100; tries++) if ((await produce(client, topic, batchOf('a'))).errorCode === 0) return
  throw new Error(`${topic} did not come to be`)
}

test('a resource that is named many times is described once', async () => {
  await withNode(async ({ connect }) => {
    const client = await connect()
    const resources = Array.from({ length: 1000 }, () => ({ resourceType: 4, resourceName: '1', configurationKeys: null }))
    const { results } = await client.ask(DescribeConfigs, 4, { resources })
    expect(results[0]).toMatchObject({ errorCode: 0 })
    expect(results[0]!.configs.length).toBeGreaterThan(10)
    for (const { errorCode, configs } of results.slice(1)) expect({ errorCode, configs }).toEqual({ errorCode: 42, configs: [] })
  })
})

describe('extreme numbers', () => {
  /** Sends the request with this int64 in the place of MARK, because our encoder cannot write such numbers. */
  async function askWith<A extends Api>(client: RawClient, api: A, version: number, body: RequestIn<A>, value: bigint) {
    const bytes = Buffer.concat(encodeRequest(api, version, 1, 'test', body))
    const mark = Buffer.alloc(8)
    mark.writeBigInt64BE(BigInt(MARK))
    bytes.writeBigInt64BE(value, bytes.indexOf(mark))
    client.sendBytes(bytes)
    return decodeResponse(api, version, await client.nextFrame()).body as ResponseOut<A>
  }

  test.each([
    ['in nanoseconds', 1_767_225_600_000_000_000n, -1],
    ['at the end of time', 2n ** 63n - 1n, -1],
    ['just beyond 2^53', 2n ** 53n, -1],
    ['zero', 0n, 0],
  ])('a lookup by a timestamp %s is answered', async (_, timestamp, offset) => {
    await withNode(async ({ connect }) => {
      const client = await connect()
      await createTopic(client, 't')
      await produce(client, 't', batchOf('a'))
      const body = { replicaId: -1, topics: [{ name: 't', partitions: [{ partitionIndex: 0, timestamp: MARK }] }] }
      const { topics } = await askWith(client, ListOffsets, 7, body, timestamp)
      expect(topics[0]!.partitions[0]).toMatchObject({ errorCode: 0, offset })
    })
  })

  test.each([2n ** 53n, 2n ** 62n, 2n ** 63n - 1n, -1n, -(2n ** 62n), -(2n ** 63n)])(
    'a fetch from offset %d is out of range',
    async offset => {
      await withNode(async ({ connect }) => {
        const client = await connect()
        await createTopic(client, 't')
        const partitions = [{ partition: 0, fetchOffset: MARK, partitionMaxBytes: 1000 }]
        const { responses } = await askWith(client, Fetch, 11, { maxWaitMs: 0, minBytes: 1, topics: [{ topic: 't', partitions }] }, offset)
        expect(responses[0]!.partitions[0]).toMatchObject({ errorCode: 1 })
      })
    },
  )

  test.each([2 ** 53 - 1, 32_503_680_000_000, 0])(
    'a record with timestamp %d harms neither segment rolling nor retention',
    async timestamp => {
      await withNode(async scene => {
        const client = await scene.connect()
        const configs = { 'message.timestamp.after.max.ms': '9223372036854775807', 'segment.ms': '1000', 'retention.ms': '10000' }
        await createTopic(client, 't', { configs })
        expect(await produce(client, 't', batchOf({ value: Buffer.from('odd'), timestamp }))).toMatchObject({ errorCode: 0 })
        expect(await produce(client, 't', batchOf({ value: Buffer.from('now'), timestamp: scene.env.clock.wallTime() }))).toMatchObject({
          errorCode: 0,
          baseOffset: 1,
        })
        await scene.restart('after a crash')
        const again = await scene.connect()
        expect((await fetchFrom(again, 't', 1)).highWatermark).toBe(2)
      })
    },
  )
})

test('the uncompressed size of a batch and of a request has a limit, and the other partitions are stored', async () => {
  await withNode(async ({ connect }) => {
    const client = await connect()
    await createTopic(client, 't')
    const zeros = (mib: number) => encodeBatch({ records: records({ value: Buffer.alloc(mib * MIB) }), codec: CODEC_ZSTD })
    expect(zeros(60).length).toBeLessThan(10_000)
    expect(await produce(client, 't', zeros(60))).toMatchObject({ errorCode: 10 })
    expect(await produceTogether(client, [zeros(3), zeros(3), zeros(3), zeros(3), zeros(3), batchOf('plain')])).toEqual([
      0, 0, 0, 10, 10, 0,
    ])
    expect(await produce(client, 't', zeros(3))).toMatchObject({ errorCode: 0 })
  })
})

test('a megabyte of ordinary compressed logs is below that limit', async () => {
  await withNode(async ({ connect }) => {
    const client = await connect()
    await createTopic(client, 't')
    const random = new SeededRandom(3, 'log')
    // These lines shrink to about a thirtieth.
    const line = () => Buffer.concat([Buffer.alloc(970, 'level=info service=checkout msg="order placed" '), random.bytes(24)])
    const batch = encodeBatch({ records: records(...Array.from({ length: 24_000 }, () => ({ value: line() }))), codec: CODEC_ZSTD })
    expect(batch.length).toBeGreaterThan(700_000)
    expect(await produceTogether(client, [batch])).toEqual([0])
  })
})

async function produceTogether(client: RawClient, batches: readonly Buffer[]): Promise<number[]> {
  const { responses } = await client.ask(Produce, 9, {
    acks: -1,
    timeoutMs: 10_000,
    topicData: [{ name: 't', partitionData: batches.map(bytes => ({ index: 0, records: bytes })) }],
  })
  return responses[0]!.partitionResponses.map(({ errorCode }) => errorCode!)
}

describe('responses that clients do not read', () => {
  test('leave memory for one batch in each fetch request, and later for none', async () => {
    await withNode(async scene => {
      const client = await scene.connect()
      await fill(client)
      const sizes = async () => (await fetchFrom(client, 't', 0)).records!.length
      const all = await sizes()
      const hog = scene.node.broker.responseMemory.budgetFor(Number.POSITIVE_INFINITY)
      for (let i = 0; i < 6; i++) hog.reserve(4 * MIB)
      expect(scene.node.broker.responseMemory.leftBytes).toBe(0)
      expect(await sizes()).toBe(all / 3)
      for (let i = 0; i < 3; i++) hog.reserve(4 * MIB)
      expect(await sizes()).toBe(0)
      hog.release()
      expect(await sizes()).toBe(all)
    })
  })

  test('count with the bytes that were read, and one fetch request may use half of the rest', () => {
    let unsentBytes = 0
    const memory = new ResponseMemory(() => unsentBytes)
    const whole = memory.leftBytes
    const budget = memory.budgetFor(Number.POSITIVE_INFINITY)
    expect(budget.leftBytes).toBe(whole / 2)
    const brought = budget.reserve(50 * MIB)
    expect(whole - memory.leftBytes).toBe(4 * MIB)
    expect(memory.budgetFor(Number.POSITIVE_INFINITY).leftBytes).toBe((whole - 4 * MIB) / 2)
    brought(1000)
    expect(whole - memory.leftBytes).toBe(1000)
    budget.release()
    budget.release()
    expect(memory.leftBytes).toBe(whole)
    unsentBytes = 2 * whole
    expect(memory.leftBytes).toBe(0)
    expect(memory.allowsOneBatch).toBe(false)
  })

  test('reads of one request share the limit of its response, which is whole again after a wait', () => {
    const budget = new ResponseMemory(() => 0).budgetFor(1000)
    budget.reserve(1000)(600)
    expect(budget.leftBytes).toBe(400)
    budget.reserve(400)(700)
    expect(budget.leftBytes).toBe(0)
    budget.release()
    expect(budget.leftBytes).toBe(1000)
  })

  test('a read that ends after its fetch request releases no memory twice', () => {
    const memory = new ResponseMemory(() => 0)
    const whole = memory.leftBytes
    const budget = memory.budgetFor(Number.POSITIVE_INFINITY)
    const late = budget.reserve(4 * MIB)
    budget.release()
    const hog = memory.budgetFor(Number.POSITIVE_INFINITY)
    hog.reserve(4 * MIB)
    late(1000)
    expect(whole - memory.leftBytes).toBe(4 * MIB)
  })

  test('parked fetch requests watch a limited number of partitions', () => {
    const memory = new ResponseMemory(() => 0)
    expect(memory.watch(90_000)).toBe(true)
    expect(memory.watch(20_000)).toBe(false)
    expect(memory.watch(100)).toBe(true)
    memory.unwatch(90_000)
    expect(memory.watch(20_000)).toBe(true)
  })
})

async function fill(client: RawClient): Promise<void> {
  await createTopic(client, 't')
  for (let i = 0; i < 3; i++) await produce(client, 't', batchOf('x'.repeat(1000)))
}
