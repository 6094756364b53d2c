// An invalid argument from a program without types affects only that call.
import { expect, test } from 'vitest'
import type { ProducerRecord } from '../../../src/client/api.ts'
import { Kafka } from '../../../src/client/kafka.ts'
import { withNode } from '../../node/test-node.ts'

const bootstrapServers = 'broker:9092'

test('an invalid record is refused alone, and the others of the same turn are written', async () => {
  await withNode(async scene => {
    const kafka = new Kafka(scene.world.env('client'), { bootstrapServers })
    const producer = kafka.producer()
    const BYTES = 'a string, a Uint8Array or null'
    const wrong: [object, string][] = [
      [{ value: 'x' }, 'topic must be a name that is not empty, not undefined'],
      [{ topic: '', value: 'x' }, "topic must be a name that is not empty, not ''"],
      [{ topic: 't' }, `value must be ${BYTES}, not undefined`],
      [{ topic: 't', value: { a: 1 } }, `value must be ${BYTES}, not an object with a`],
      [{ topic: 't', key: 5, value: 'x' }, `key must be ${BYTES}, not 5`],
      [{ topic: 't', value: 'x', headers: { a: 5 } }, `headers['a'] must be ${BYTES}, not 5`],
      [{ topic: 't', value: 'x', headers: [{ key: 'a' }] }, `headers['a'] must be ${BYTES}, not undefined`],
      [{ topic: 't', value: 'x', headers: 'a=b' }, "headers must be an object, a Map, or a list of { key, value }, not 'a=b'"],
      [
        { topic: 't', value: 'x', headers: new WeakMap() },
        'headers must be an object, a Map, or a list of { key, value }, not an object of WeakMap',
      ],
      [{ topic: 't', value: 'x', partition: -1 }, 'partition must be a whole number of 0 or more, not -1'],
      [{ topic: 't', value: 'x', timestamp: 'now' }, "timestamp must be a time in milliseconds since 1970, not 'now'"],
    ]
    const good = producer.send({ topic: 't', value: 'good' })
    for (const [record, message] of wrong) {
      await expect(producer.send(record as ProducerRecord)).rejects.toThrow(`producer.send: ${message}`)
      const batch = producer.sendBatch([{ topic: 't', value: 'with it' }, record as ProducerRecord])
      await expect(batch).rejects.toThrow(`producer.sendBatch: records[1].${message}`)
    }
    expect(await good).toMatchObject({ offset: 0 })
    await producer.flush()
    expect(await producer.send({ topic: 't', value: 'last' })).toMatchObject({ offset: 1 })
    await kafka.close()
  })
})

test("a second call of close() also waits for the producer's records", async () => {
  await withNode(async scene => {
    const kafka = new Kafka(scene.world.env('client'), { bootstrapServers })
    const producer = kafka.producer()
    let isDelivered = false
    const sending = producer.send({ topic: 't', value: 'x' }).then(() => {
      isDelivered = true
    })
    const closing = producer.close()
    await kafka.close()
    expect(isDelivered).toBe(true)
    await Promise.all([sending, closing])
  })
})

test.each([undefined, 'start', 5, { offset: -1 }, { offset: 1.5 }, { timestamp: 'now' }, { timestamp: -1 }, {}])(
  '%j is not a valid position',
  async position => {
    await withNode(async scene => {
      await using kafka = new Kafka(scene.world.env('client'), { bootstrapServers })
      await kafka.producer().send({ topic: 't', value: 'x' })
      const consumer = kafka.consumer()
      expect(() => consumer.assign([{ topic: 't', partition: 0, position: position as never }])).toThrow(
        /^consumer.assign: assignments\[0\]\.position/,
      )
      expect(await consumer.poll({ maxWaitMs: 100 })).toEqual([])
    })
  },
)

test('calls that release 0.1.0 accepted from programs without types still work', async () => {
  await withNode(async scene => {
    await using kafka = new Kafka(scene.world.env('client'), { bootstrapServers })
    const producer = kafka.producer({ idempotent: 1 as never })
    await producer.send({ topic: 't', value: 'x', headers: Object.create(null) })
    const consumer = kafka.consumer({ groupId: 'g', autoCommit: 0 as never, autoOffsetReset: 'earliest' })
    consumer.subscribe(['t'])
    expect(await consumer.poll({} as never)).toMatchObject([{ offset: 0, headers: [] }])
    consumer.pause(new Set(consumer.assignment) as never)
    // As `process.once('SIGTERM', consumer.close.bind(consumer))` calls it.
    await consumer.close('SIGTERM' as never)
    await producer.close([{ offset: 0 }] as never)
    const reader = kafka.consumer({ groupId: 'g' })
    expect(await reader.committed([{ topic: 't', partition: 0 }])).toEqual([undefined])
  })
})

test('headers are accepted in every form', async () => {
  await withNode(async scene => {
    await using kafka = new Kafka(scene.world.env('client'), { bootstrapServers })
    const forms: NonNullable<ProducerRecord['headers']>[] = [
      { trace: 'abc', empty: null },
      new Map([
        ['trace', 'abc'],
        ['empty', null],
      ]),
      [
        { key: 'trace', value: Buffer.from('abc') },
        { key: 'empty', value: null },
      ],
      new Headers({ trace: 'abc' }),
    ]
    const producer = kafka.producer()
    for (const headers of forms) await producer.send({ topic: 't', value: 'x', headers })
    const consumer = kafka.consumer()
    consumer.assign([{ topic: 't', partition: 0, position: 'earliest' }])
    const records = await consumer.poll({ maxWaitMs: 1000 })
    const read = records.map(({ headers }) =>
      headers.map(({ key, value }) => `${key}=${value === null ? null : Buffer.from(value)}`).join(),
    )
    expect(read).toEqual(['trace=abc,empty=null', 'trace=abc,empty=null', 'trace=abc,empty=null', 'trace=abc'])
  })
})

test('a record is found by its timestamp, also with a fraction of a millisecond', async () => {
  await withNode(async scene => {
    await using kafka = new Kafka(scene.world.env('client'), { bootstrapServers })
    const start = scene.world.env('client').clock.wallTime()
    const times = [0.7, 1.6, 2.5, 3.4].map(fraction => start + fraction)
    await kafka.producer().sendBatch(times.map(timestamp => ({ topic: 't', partition: 0, value: 'x', timestamp })))
    const found = await kafka.admin().listOffsets(times.map(timestamp => ({ topic: 't', partition: 0, spec: { timestamp } })))
    expect(found.map(({ offset, timestamp }) => [offset, timestamp - start])).toEqual([
      [0, 0],
      [1, 1],
      [2, 2],
      [3, 3],
    ])
  })
})

test('the bytes of any view are sent completely', async () => {
  await withNode(async scene => {
    await using kafka = new Kafka(scene.world.env('client'), { bootstrapServers })
    const value = new Uint16Array([1, 0x0203]) as unknown as Uint8Array
    await kafka.producer().send({ topic: 't', value })
    const consumer = kafka.consumer()
    consumer.assign([{ topic: 't', partition: 0, position: 'earliest' }])
    const [record] = await consumer.poll({ maxWaitMs: 1000 })
    expect(record!.value).toEqual(Buffer.from(value.buffer))
  })
})

test('the record that a broker refuses is named, with the reason', async () => {
  await withNode(async scene => {
    await using kafka = new Kafka(scene.world.env('client'), { bootstrapServers })
    await kafka.admin().createTopics([{ name: 'compacted', numPartitions: 1, configs: { 'cleanup.policy': 'compact' } }])
    const producer = kafka.producer()
    const reason = 'A record of a compacted topic needs a key'
    const records = ['a', null, 'b'].map(key => ({ topic: 'compacted', partition: 0, key, value: 'x' }))
    await expect(producer.sendBatch(records)).rejects.toMatchObject({
      codeName: 'INVALID_RECORD',
      message: `3 of 3 records failed, the first: records[1]: ${reason}`,
    })
    const apart = await Promise.allSettled(records.map(record => producer.send(record)))
    expect(apart.map(result => result.status === 'rejected' && result.reason.message)).toEqual([
      `refused because of another record in the same batch: ${reason}`,
      reason,
      `refused because of another record in the same batch: ${reason}`,
    ])
  })
})

test('numbers and booleans are accepted as values of configurations', async () => {
  await withNode(async scene => {
    await using kafka = new Kafka(scene.world.env('client'), { bootstrapServers })
    const admin = kafka.admin()
    await admin.createTopics([{ name: 't', numPartitions: 1, configs: { 'retention.ms': 60_000, 'unclean.leader.election.enable': true } }])
    const operations = [{ operation: 'set', name: 'retention.bytes', value: 2 ** 63 }] as const
    await admin.incrementalAlterConfigs([{ type: 'topic', name: 't', operations }])
    const keys = ['retention.ms', 'unclean.leader.election.enable', 'retention.bytes']
    const [described] = await admin.describeConfigs([{ type: 'topic', name: 't', keys }])
    expect(Object.fromEntries(described!.entries.map(({ name, value }) => [name, value]))).toEqual({
      'retention.ms': '60000',
      'unclean.leader.election.enable': 'true',
      'retention.bytes': '9223372036854775807',
    })
  })
})

test('a partitioner without a valid result fails only its own record, at once', async () => {
  await withNode(async scene => {
    await using kafka = new Kafka(scene.world.env('client'), { bootstrapServers })
    const wrong: (() => unknown)[] = [
      () => 1.5,
      async () => 0,
      () => {
        throw new Error('no region')
      },
    ]
    const partitioner = ({ key }: { key: Uint8Array | null }) => (key === null ? 0 : wrong[Number(String(key))]!()) as number
    const producer = kafka.producer({ partitioner })
    const send = (key: string | null) => producer.send({ topic: 't', key, value: 'x' }).catch((error: Error) => error.message)
    const outcomes = await Promise.all([send(null), send('0'), send('1'), send('2')])
    expect(outcomes).toEqual([
      expect.objectContaining({ offset: 0 }),
      'the partitioner must return a non-negative integer, or undefined, not 1.5',
      'the partitioner must return a non-negative integer, or undefined, not an object of Promise',
      'the partitioner threw: no region',
    ])
    expect(await send(null)).toMatchObject({ offset: 1 })
  })
})

test('text from elsewhere stays harmless in an error message', async () => {
  await withNode(async scene => {
    await using kafka = new Kafka(scene.world.env('client'), { bootstrapServers })
    const name = '\u001b[2Jorders\nready'
    await expect(kafka.admin().createTopics([{ name }])).rejects.toThrow(/'\\u001b\[2Jorders\\nready'.*INVALID_TOPIC_EXCEPTION/)
  })
})
