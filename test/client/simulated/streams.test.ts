// The client's streams, and how far a consumer is behind.
import { Readable, Transform } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { expect, test } from 'vitest'
import type { ConsumedRecord, ProducerRecord } from '../../../src/client/api.ts'
import { Kafka } from '../../../src/client/kafka.ts'
import { sleep } from '../../../src/env/env.ts'
import { withNode } from '../../node/test-node.ts'

const target = { topic: 't', partition: 0 }

async function withKafka(body: (kafka: Kafka, sleepFor: (ms: number) => Promise<void>) => Promise<void>): Promise<void> {
  await withNode(async scene => {
    const env = scene.world.env('client')
    const kafka = new Kafka(env, { bootstrapServers: 'broker:9092' })
    await body(kafka, ms => sleep(env.clock, ms))
    await kafka.close()
  })
}

const records = (count: number) => Readable.from(Array.from({ length: count }, (_, i) => ({ topic: 't', value: String(i) })))

test('a pipeline reads records, changes them and writes them', async () => {
  await withKafka(async kafka => {
    await pipeline(records(50), kafka.producer().stream())
    const consumer = kafka.consumer()
    consumer.assign([{ ...target, position: 'earliest' }])
    const double = new Transform({
      objectMode: true,
      transform({ value }: ConsumedRecord, _encoding, done) {
        if (String(value) === '49') void consumer.close()
        done(null, { topic: 'doubled', value: String(2 * Number(value)) } satisfies ProducerRecord)
      },
    })
    await pipeline(consumer.stream(), double, kafka.producer().stream())
    const reader = kafka.consumer()
    reader.assign([{ topic: 'doubled', partition: 0, position: 'earliest' }])
    const values = (await reader.poll({ maxWaitMs: 1000 })).map(({ value }) => Number(value))
    expect(values).toEqual(Array.from({ length: 50 }, (_, i) => 2 * i))
  })
})

test('a consumer is not asked for more records than the pipeline takes', async () => {
  await withKafka(async (kafka, sleepFor) => {
    await pipeline(records(50), kafka.producer().stream())
    const consumer = kafka.consumer({ groupId: 'g', autoOffsetReset: 'earliest' })
    consumer.subscribe(['t'])
    const stream = consumer.stream()
    const { value } = await stream[Symbol.asyncIterator]().next()
    await sleepFor(5000)
    expect(value.offset).toBe(0)
    expect((await consumer.lag())[0]!.lag).toBeGreaterThan(45)
    stream.destroy()
  })
})

test('the stream of an idle consumer can be destroyed, and the consumer goes on', async () => {
  await withKafka(async kafka => {
    const producer = kafka.producer()
    await producer.send({ topic: 't', value: '0' })
    const consumer = kafka.consumer({ groupId: 'g', autoOffsetReset: 'earliest' })
    consumer.subscribe(['t'])
    const stream = consumer.stream()
    await new Promise(resolve => stream.once('data', resolve))
    await new Promise<void>(resolve => stream.destroy().once('close', resolve))
    await producer.send({ topic: 't', value: '1' })
    expect((await consumer.poll({ maxWaitMs: 10_000 })).map(({ offset }) => offset)).toEqual([1])
  })
})

test('a producer takes no more records than its buffer', async () => {
  await withKafka(async kafka => {
    const producer = kafka.producer({ bufferBytes: 1000 })
    let most = 0
    const watched = new Transform({
      objectMode: true,
      transform(record, _encoding, done) {
        most = Math.max(most, producer.bufferedBytes)
        done(null, record)
      },
    })
    await pipeline(records(1000), watched, producer.stream())
    expect(most).toBeGreaterThan(0)
    expect(most).toBeLessThan(1200)
  })
})

test('a record that fails ends the pipeline with its error', async () => {
  await withKafka(async kafka => {
    const wrong = Readable.from([{ topic: 't', value: 'x' }, { topic: 't' }])
    await expect(pipeline(wrong, kafka.producer().stream())).rejects.toThrow(/value must be/)
    const late = Readable.from([{ topic: 't', value: Buffer.alloc(2_000_000) }])
    await expect(pipeline(late, kafka.producer().stream())).rejects.toMatchObject({ codeName: 'MESSAGE_TOO_LARGE' })
  })
})

test('the lag is the number of offsets from the first record that is not consumed to the end', async () => {
  await withKafka(async kafka => {
    await pipeline(records(50), kafka.producer().stream())
    const consumer = kafka.consumer({ groupId: 'g', autoOffsetReset: 'earliest' })
    expect(await consumer.lag()).toEqual([])
    consumer.subscribe(['t'])
    await consumer.poll({ maxWaitMs: 10_000, maxRecords: 10 })
    expect(await consumer.lag()).toEqual([{ ...target, lag: 40 }])
    for await (const { offset } of consumer) if (offset === 19) break
    expect(await consumer.lag()).toEqual([{ ...target, lag: 31 }])
  })
})
