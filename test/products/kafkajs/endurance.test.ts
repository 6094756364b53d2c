// The adapter does not do what users of kafkajs complain about most: consumers that stop, hang or never join again, and lost records.
import { expect, test } from 'vitest'
import type { Consumer, ConsumerGroupJoinEvent, EachBatchHandler } from '../../../src/products/kafkajs/types.ts'
import { startCluster } from '../../../src/products/testing/cluster.ts'
import { event, LIBRARIES, play, readUntil, values } from './stage.ts'

const { adapter, kafkajs } = LIBRARIES
const QUICK = { initialRetryTime: 10, retries: 1 }
const toFirst = (text: string) => ({ value: text, partition: 0 })

test('a TypeError of the program ends no consumer', async () => {
  await play(adapter, async ({ producer, consumer }) => {
    const writer = await producer()
    await writer.send({ topic: 'orders', messages: values('a') })
    const reader = await consumer({ retry: QUICK })
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    const crash = event(reader, reader.events.CRASH)
    let tries = 0
    await new Promise<void>((resolve, reject) => {
      const eachMessage = async () => {
        if (tries++ < 3) throw new TypeError('x is undefined')
        resolve()
      }
      reader.run({ eachMessage }).catch(reject)
    })
    expect(await crash).toMatchObject({ payload: { restart: true, error: { cause: { message: 'x is undefined' } } } })
  })
})

test.each([
  { restart: 'of the consumer', autoCommit: true },
  { restart: 'of the consumer', autoCommit: false },
  { restart: 'of the program', autoCommit: true },
])(
  'a new group that begins at the end skips no record in a restart $restart (autoCommit: $autoCommit)',
  async ({ restart, autoCommit }) => {
    const seen: string[] = []
    await play(adapter, async ({ producer, consumer }) => {
      const writer = await producer()
      const write = (partition: number, value: string) => writer.send({ topic: 'orders', messages: [{ partition, value }] })
      await Promise.all([write(0, 'before the group'), write(1, 'before the group')])
      let isDown = true
      const eachMessage = async ({ message }: { message: { value: Buffer | null } }) => {
        if (isDown) throw new TypeError('the database is down')
        seen.push(String(message.value))
      }
      // The consumer has left its group by then.
      const restartOnFailure = async () => {
        await write(1, 'for the idle partition')
        isDown = false
        return restart === 'of the consumer'
      }
      const start = async () => {
        const reader = await consumer({ retry: { ...QUICK, restartOnFailure } })
        await reader.subscribe({ topic: 'orders' })
        const fetched = event(reader, reader.events.FETCH)
        await reader.run({ autoCommit, eachMessage })
        await fetched
        return reader
      }
      const reader = await start()
      const crash = event(reader, reader.events.CRASH)
      await write(0, 'first')
      await crash
      if (restart === 'of the program') await start()
      await expect.poll(() => [...seen].sort()).toEqual(['first', 'for the idle partition'])
    })
  },
)

test('a new group that begins at the end has committed the position of each partition when its function first runs', async () => {
  await play(adapter, async ({ kafka, producer, consumer }) => {
    const [writer, reader, watcher] = [await producer(), await consumer(), kafka.admin()]
    await watcher.connect()
    const writeToBoth = (value: string) => writer.send({ topic: 'orders', messages: [0, 1].map(partition => ({ partition, value })) })
    await writeToBoth('before the group')
    await reader.subscribe({ topic: 'orders' })
    const fetched = event(reader, reader.events.FETCH)
    let first: unknown
    await reader.run({
      eachMessage: async () => {
        first ??= await watcher.fetchOffsets({ groupId: 'group', topics: ['orders'] })
      },
    })
    await fetched
    await writeToBoth('first')
    const partitions = expect.arrayContaining([0, 1].map(partition => ({ partition, offset: '1', metadata: null })))
    await expect.poll(() => first).toEqual([{ topic: 'orders', partitions }])
    await watcher.disconnect()
  })
})

test('the function for records may stop its own consumer', async () => {
  const seen: string[] = []
  await play(adapter, async ({ producer, consumer }) => {
    const writer = await producer()
    await writer.send({ topic: 'orders', messages: ['a', 'b', 'c'].map(toFirst) })
    const reader = await consumer()
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    const eachMessage = async ({ message }: { message: { value: Buffer | null } }) => {
      seen.push(String(message.value))
      if (seen.length === 2) await reader.stop()
    }
    const stopped = event(reader, reader.events.STOP)
    await reader.run({ eachMessage })
    await stopped
    await readUntil(reader, 1, { eachMessage })
  })
  expect(seen).toEqual(['a', 'b', 'c'])
})

test('a producer that disconnects aborts its transaction, and can begin another one later', async () => {
  const seen: string[] = []
  await play(adapter, async ({ producer, consumer }) => {
    const writer = await producer({ transactionalId: 'billing', idempotent: true })
    const open = await writer.transaction()
    await open.send({ topic: 'orders', messages: ['a'].map(toFirst) })
    await writer.disconnect()
    expect(open.isActive()).toBe(false)
    await writer.connect()
    const next = await writer.transaction()
    await next.send({ topic: 'orders', messages: ['b'].map(toFirst) })
    await next.commit()
    const reader = await consumer()
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    await readUntil(reader, 1, { eachMessage: async ({ message }) => void seen.push(String(message.value)) })
  })
  expect(seen).toEqual(['b'])
})

test('a function that takes longer than the session keeps its partitions', async () => {
  const seen: string[] = []
  await play(adapter, async ({ producer, consumer }) => {
    const writer = await producer()
    await writer.send({ topic: 'orders', messages: ['a', 'b'].map(toFirst) })
    const reader = await consumer({ sessionTimeout: 300, heartbeatInterval: 50 })
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    let [joins, heartbeats] = [0, 0]
    reader.on(reader.events.GROUP_JOIN, () => void joins++)
    await readUntil(reader, 2, {
      eachMessage: async ({ message }) => {
        seen.push(String(message.value))
        const enough = heartbeats + 8
        await new Promise<void>(resolve => reader.on(reader.events.HEARTBEAT, () => void (++heartbeats >= enough && resolve())))
      },
    })
    expect(joins).toBe(1)
  })
  expect(seen).toEqual(['a', 'b'])
})

test('a batch that is left because the consumer stops loses no records', async () => {
  const seen: string[] = []
  await play(adapter, async ({ producer, consumer }) => {
    const writer = await producer()
    await writer.send({ topic: 'orders', messages: ['a', 'b', 'c'].map(toFirst) })
    const reader = await consumer()
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    await new Promise<void>((resolve, reject) => {
      reader
        .run({
          eachBatch: async ({ batch, isRunning, resolveOffset }) => {
            for (const { value, offset } of batch.messages) {
              if (!isRunning()) return resolve()
              seen.push(String(value))
              resolveOffset(offset)
              void reader.stop()
            }
          },
        })
        .catch(reject)
    })
    await reader.stop()
    await readUntil(reader, 2, { eachMessage: async ({ message }) => void seen.push(String(message.value)) })
  })
  expect(seen).toEqual(['a', 'b', 'c'])
})

test('an error of a partition assigner is reported, and the consumer tries again', async () => {
  await play(adapter, async ({ consumer }) => {
    let tries = 0
    const reader = await consumer({
      retry: QUICK,
      partitionAssigners: [
        config => {
          const assigner = adapter.PartitionAssigners.roundRobin(config)
          const assign: typeof assigner.assign = async group => {
            if (tries++ === 0) throw new Error('no idea')
            return assigner.assign(group)
          }
          return { ...assigner, assign }
        },
      ],
    })
    await reader.subscribe({ topic: 'orders' })
    const [crash, joined] = [event(reader, reader.events.CRASH), event(reader, reader.events.GROUP_JOIN)]
    await reader.run({ eachMessage: async () => undefined })
    expect(await crash).toMatchObject({ payload: { restart: true, error: { cause: { message: 'no idea' } } } })
    await joined
  })
})

test('each topic goes to its subscribers, whoever leads the group', async () => {
  await play(adapter, async ({ producer, consumer }) => {
    const writer = await producer()
    const topics = ['a', 'b']
    const readers = await Promise.all(topics.map(() => consumer({ heartbeatInterval: 50 })))
    const seen = topics.map(async (topic, i) => {
      await readers[i]!.subscribe({ topic, fromBeginning: true })
      await readUntil(readers[i]!, 4, { eachMessage: async message => expect(message.topic).toBe(topic) })
    })
    for (const partition of [0, 1]) {
      const topicMessages = topics.map(topic => ({ topic, messages: [1, 2].map(value => ({ value: String(value), partition })) }))
      await writer.sendBatch({ topicMessages })
    }
    await Promise.all(seen)
  })
})

test('the position of a record may be set before its function has awaited anything', async () => {
  const seen: string[] = []
  await play(adapter, async ({ producer, consumer }) => {
    const writer = await producer()
    await writer.send({ topic: 'orders', messages: ['a', 'b', 'c'].map(toFirst) })
    const reader = await consumer()
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    await readUntil(reader, 2, {
      eachMessage: async ({ topic, partition, message }) => {
        seen.push(String(message.value))
        if (message.offset === '0') reader.seek({ topic, partition, offset: '2' })
      },
    })
  })
  expect(seen).toEqual(['a', 'c'])
})

test('a consumer stops soon when all brokers are gone', async () => {
  const cluster = await startCluster({ nodes: 1 })
  const kafka = new adapter.Kafka({ brokers: [cluster.bootstrapServers], logLevel: adapter.logLevel.NOTHING })
  const [writer, reader] = [kafka.producer(), kafka.consumer({ groupId: 'group' })]
  await writer.connect()
  await writer.send({ topic: 'orders', messages: [toFirst('a')] })
  await reader.subscribe({ topic: 'orders', fromBeginning: true })
  await readUntil(reader, 1, {})
  await cluster.kill(1)
  const startedAt = performance.now()
  await reader.disconnect()
  await writer.disconnect()
  expect(performance.now() - startedAt).toBeLessThan(10_000)
  await cluster.restart(1)
  await cluster.close()
})

test('a batch ends for a rebalance, and no record is lost or processed twice', async () => {
  const seen: string[] = []
  await play(adapter, async ({ producer, consumer }) => {
    const writer = await producer()
    const texts = Array.from({ length: 20 }, (_, i) => String(i))
    await writer.send({ topic: 'orders', messages: texts.map((value, i) => ({ value, partition: i % 2 })) })
    const [first, second] = [await consumer({ heartbeatInterval: 50 }), await consumer({ heartbeatInterval: 50 })]
    for (const reader of [first, second]) await reader.subscribe({ topic: 'orders', fromBeginning: true })
    let refusal: unknown
    await new Promise<void>((resolve, reject) => {
      const eachBatch: EachBatchHandler = async ({ batch, resolveOffset, heartbeat }) => {
        for (const { value, offset } of batch.messages) {
          seen.push(String(value))
          resolveOffset(offset)
          if (seen.length === texts.length) resolve()
          if (seen.length > 1) continue
          const rebalance = event(first, first.events.REBALANCING)
          second.run({ eachBatch }).catch(reject)
          await rebalance
          while (refusal === undefined) await heartbeat().catch(error => (refusal = error))
          throw refusal
        }
      }
      first.run({ eachBatch }).catch(reject)
    })
    expect(refusal).toMatchObject({ name: 'KafkaJSProtocolError', type: 'REBALANCE_IN_PROGRESS' })
    expect([...seen].sort()).toEqual(texts.sort())
  })
})

test('members with kafkajs and with the adapter share a group', async () => {
  await play(adapter, async ({ brokers, consumer }) => {
    const joined = (reader: Consumer, partitions: number) =>
      new Promise<void>(resolve =>
        reader.on(reader.events.GROUP_JOIN, ({ payload }: ConsumerGroupJoinEvent) => {
          if (payload.memberAssignment['orders']?.length === partitions) resolve()
        }),
      )
    const old = new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING }).consumer({
      groupId: 'group',
      maxWaitTimeInMs: 50,
      heartbeatInterval: 50,
    })
    await old.connect()
    await old.subscribe({ topic: 'orders' })
    await old.run({ eachMessage: async () => undefined })
    const shared = joined(old, 1)
    const reader = await consumer({ heartbeatInterval: 50 })
    await reader.subscribe({ topic: 'orders' })
    await Promise.all([shared, joined(reader, 1), reader.run({ eachMessage: async () => undefined })])
    const alone = joined(reader, 2)
    await old.disconnect()
    await alone
  })
})

test.each([1, 2, 3, 4])('compression %i needs no plug-in', async compression => {
  await play(adapter, async ({ producer, consumer }) => {
    const writer = await producer()
    const text = 'apples '.repeat(100)
    await writer.send({ topic: 'orders', messages: values(text), compression })
    const reader = await consumer()
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    await readUntil(reader, 1, { eachMessage: async ({ message }) => expect(String(message.value)).toBe(text) })
  })
})

test('a program without the right to idempotent writes can write, as with kafkajs', async () => {
  await using cluster = await startCluster({ nodes: 1 })
  const refused = cluster.fail('InitProducerId', { error: 'CLUSTER_AUTHORIZATION_FAILED' })
  const kafka = new adapter.Kafka({ brokers: [cluster.bootstrapServers], logLevel: adapter.logLevel.NOTHING })
  const [writer, strict] = [kafka.producer(), kafka.producer({ idempotent: true })]
  await Promise.all([writer.connect(), strict.connect()])
  expect(await writer.send({ topic: 'orders', messages: [toFirst('a')] })).toMatchObject([{ baseOffset: '0' }])
  await expect(strict.send({ topic: 'orders', messages: [toFirst('b')] })).rejects.toMatchObject({ type: 'CLUSTER_AUTHORIZATION_FAILED' })
  expect(refused.applied).toBe(2)
  await Promise.all([writer.disconnect(), strict.disconnect()])
})

test('no record is lost or doubled, and no consumer crashes, while each broker dies once', async () => {
  await using cluster = await startCluster({ nodes: 3, config: { 'num.partitions': '1', 'group.initial.rebalance.delay.ms': '0' } })
  const kafka = new adapter.Kafka({ brokers: cluster.bootstrapServers.split(','), logLevel: adapter.logLevel.NOTHING })
  const writer = kafka.producer()
  const reader = kafka.consumer({ groupId: 'group', maxWaitTimeInMs: 100 })
  const crashes: unknown[] = []
  reader.on(reader.events.CRASH, crash => void crashes.push(crash))
  await writer.connect()
  await writer.send({ topic: 'orders', messages: values('0') })
  await reader.subscribe({ topic: 'orders', fromBeginning: true })
  /** Values by offset. A consumer may get a record twice, when its commit did not reach a broker that died. */
  const seen = new Map<string, string>()
  let tell: () => void = () => undefined
  await reader.run({
    eachMessage: async ({ message }) => {
      seen.set(message.offset, String(message.value))
      tell()
    },
  })
  let sent = 1
  for (const id of [1, 2, 3]) {
    const sending = Promise.all(Array.from({ length: 50 }, () => writer.send({ topic: 'orders', messages: values(String(sent++)) })))
    await cluster.kill(id)
    await sending
    await cluster.restart(id)
    await cluster.waitForAllInSync()
  }
  await new Promise<void>(resolve => {
    tell = () => void (seen.size >= sent && resolve())
    tell()
  })
  expect([...seen.values()].sort((a, b) => Number(a) - Number(b))).toEqual(Array.from({ length: sent }, (_, i) => String(i)))
  expect(crashes).toEqual([])
  await reader.disconnect()
  await writer.disconnect()
})
