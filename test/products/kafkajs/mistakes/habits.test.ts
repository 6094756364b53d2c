// Programs that are careless in ways which kafkajs allows, or which its manual shows, do the same with the adapter.
import { expect, test } from 'vitest'
import type { Consumer } from '../../../../src/products/kafkajs/types.ts'
import { testSeries } from '../../../series.ts'
import { event, LIBRARIES, play, readUntil, type Scenario, type Stage } from '../stage.ts'

const topic = 'orders'

/** Writes the records 0, 1, 2 … to the first partition. */
async function fill({ producer }: Stage, count: number): Promise<void> {
  const messages = Array.from({ length: count }, (_, i) => ({ value: String(i), partition: 0 }))
  await (await producer()).send({ topic, messages })
}

async function subscribed(stage: Stage, config?: Parameters<Stage['consumer']>[0]): Promise<Consumer> {
  const reader = await stage.consumer(config)
  await reader.subscribe({ topic, fromBeginning: true })
  return reader
}

/** Calls `run` at once, and notes the values of so many records. */
const noteValues = ({ note }: Stage, reader: Consumer, count: number) =>
  readUntil(reader, count, { eachMessage: async ({ message }) => note(String(message.value)) })

async function noteCommitted({ kafka, note }: Stage): Promise<void> {
  const admin = kafka.admin()
  const [found] = await admin.fetchOffsets({ groupId: 'group', topics: [topic] })
  note(found!.partitions.find(({ partition }) => partition === 0)!.offset)
  await admin.disconnect()
}

const SCENARIOS: Readonly<Record<string, [Scenario, unknown[]]>> = {
  'seek follows a run that is not awaited': [
    async stage => {
      await fill(stage, 4)
      const reader = await subscribed(stage)
      const read = noteValues(stage, reader, 2)
      reader.seek({ topic, partition: 0, offset: '2' })
      await read
    },
    ['2', '3'],
  ],

  'pause follows a run that is not awaited, and a paused member reports fetches': [
    async stage => {
      await fill(stage, 1)
      const reader = await subscribed(stage)
      const read = noteValues(stage, reader, 1)
      reader.pause([{ topic }])
      await event(reader, reader.events.FETCH)
      await event(reader, reader.events.FETCH)
      stage.note('resumes')
      reader.resume([{ topic }])
      await read
    },
    ['resumes', '0'],
  ],

  'subscribe is not awaited': [
    async stage => {
      await fill(stage, 2)
      const reader = await stage.consumer()
      void reader.subscribe({ topic, fromBeginning: true })
      await noteValues(stage, reader, 2)
    },
    ['0', '1'],
  ],

  'a pause ends with its run': [
    async stage => {
      await fill(stage, 1)
      const reader = await subscribed(stage)
      const running = reader.run({ eachMessage: async () => undefined })
      reader.pause([{ topic }])
      await running
      await reader.stop()
      await noteValues(stage, reader, 1)
    },
    ['0'],
  ],

  'a member without partitions reports fetches': [
    async stage => {
      await fill(stage, 1)
      const members = await Promise.all([1, 2, 3].map(() => subscribed(stage, { heartbeatInterval: 50 })))
      const idle = new Promise<Consumer>(resolve => {
        for (const member of members)
          member.on(member.events.GROUP_JOIN, ({ payload }) => payload.memberAssignment[topic] === undefined && resolve(member))
      })
      await Promise.all(members.map(member => member.run({ eachMessage: async () => undefined })))
      const reader = await idle
      stage.note(await event(reader, reader.events.FETCH_START), await event(reader, reader.events.FETCH))
    },
    [[expect.objectContaining({ type: 'consumer.fetch_start' }), expect.objectContaining({ type: 'consumer.fetch' })]],
  ],

  'the end of a consumer keeps an offset that the program has set back': [
    async stage => {
      await fill(stage, 3)
      const reader = await subscribed(stage)
      const committed = event(reader, reader.events.COMMIT_OFFSETS)
      await readUntil(reader, 3, {})
      await committed
      await reader.commitOffsets([{ topic, partition: 0, offset: '1' }])
      await reader.disconnect()
      await noteCommitted(stage)
    },
    ['1'],
  ],

  'autoCommit null commits nothing': [
    async stage => {
      await fill(stage, 1)
      const reader = await subscribed(stage)
      await readUntil(reader, 1, { autoCommit: null as unknown as boolean })
      await reader.disconnect()
      await noteCommitted(stage)
    },
    ['-1'],
  ],

  'a consumer does not start again if restartOnFailure returns nothing': [
    async stage => {
      await fill(stage, 1)
      const reader = await subscribed(stage, { retry: { retries: 0, restartOnFailure: async () => undefined as never } })
      const crash = event(reader, reader.events.CRASH)
      await reader.run({ eachMessage: () => Promise.reject(new Error('no apples')) })
      stage.note(Boolean(((await crash) as { payload: { restart: boolean } }).payload.restart))
    },
    [false],
  ],

  'the first record of a producer without retries is sent with each value of acks, and in a transaction': [
    async stage => {
      await fill(stage, 1)
      const writer = await stage.producer({ retry: { retries: 0 }, transactionalId: 'billing' })
      const messages = [{ value: 'x', partition: 0 }]
      for (const acks of [1, -1, 0]) stage.note((await writer.send({ topic, acks, messages })).length)
      // The first transaction of a cluster waits for an internal topic, which needs retries.
      await (await (await stage.producer({ transactionalId: 'billing' })).transaction()).abort().catch(() => undefined)
      const transaction = await writer.transaction()
      stage.note((await transaction.send({ topic, messages })).length)
      await transaction.commit()
    },
    [1, 1, 0, 1],
  ],
}

testSeries(Object.keys(SCENARIOS))('%s', async name => {
  const [scenario, expected] = SCENARIOS[name]!
  const [theirs, ours] = await Promise.all([play(LIBRARIES.kafkajs, scenario), play(LIBRARIES.adapter, scenario)])
  expect(ours).toEqual(theirs)
  expect(ours).toEqual(expected)
})

// In the following programs kafkajs fails, loses something, or depends on luck.

test('a commit waits for a run that is not awaited', async () => {
  const seen = await play(LIBRARIES.adapter, async stage => {
    await fill(stage, 3)
    const reader = await subscribed(stage)
    void reader.run({ autoCommit: false, eachMessage: async () => undefined })
    await reader.commitOffsets([{ topic, partition: 0, offset: '2' }])
    await noteCommitted(stage)
  })
  expect(seen).toEqual(['2'])
})

test('a rebalance keeps an offset that the program has set back, and later records are committed again', async () => {
  const seen = await play(LIBRARIES.adapter, async stage => {
    await fill(stage, 3)
    const reader = await subscribed(stage, { heartbeatInterval: 50 })
    const committed = event(reader, reader.events.COMMIT_OFFSETS)
    await readUntil(reader, 3, {})
    await committed
    await reader.commitOffsets([{ topic, partition: 0, offset: '1' }])
    const again = event(reader, reader.events.START_BATCH_PROCESS)
    const other = await stage.consumer()
    await other.subscribe({ topics: [/^nothing/] })
    await other.run()
    stage.note(((await again) as { payload: { firstOffset: string } }).payload.firstOffset)
    await event(reader, reader.events.COMMIT_OFFSETS)
    await noteCommitted(stage)
  })
  expect(seen).toEqual(['1', '3'])
})

test('offsets can be set for a topic that the broker learns of a moment later', async () => {
  const seen = await play(LIBRARIES.adapter, async stage => {
    const admin = stage.kafka.admin()
    const remove = admin.on(admin.events.REQUEST, ({ payload }) => {
      if (payload.apiName !== 'OffsetCommit') return
      remove()
      void admin.createTopics({ topics: [{ topic }] })
    })
    await admin.setOffsets({ groupId: 'group', topic, partitions: [{ partition: 0, offset: '7' }] })
    await admin.disconnect()
    await noteCommitted(stage)
  })
  expect(seen).toEqual(['7'])
})

test('disconnect waits for a send that is not awaited', async () => {
  await play(LIBRARIES.adapter, async stage => {
    const writer = await stage.producer()
    const sent = writer.send({ topic, messages: [{ value: 'x' }] })
    await writer.disconnect()
    expect(await sent).toMatchObject([{ baseOffset: '0' }])
  })
})

test('a producer that was disconnected while it connected can connect again', async () => {
  await play(LIBRARIES.adapter, async ({ kafka }) => {
    const writer = kafka.producer()
    await Promise.all([writer.connect(), writer.disconnect()])
    await writer.connect()
    expect(await writer.send({ topic, messages: [{ value: 'x' }] })).toHaveLength(1)
    await writer.disconnect()
  })
})

test.each<[string, unknown]>([
  ['returns nothing', async () => undefined],
  ['returns text', async () => 'packed'],
  ['is missing', undefined],
])('a plug-in whose compress %s fails its own call alone', async (_, compress) => {
  const { CompressionCodecs, CompressionTypes } = LIBRARIES.adapter
  const builtIn = CompressionCodecs[CompressionTypes.LZ4]
  CompressionCodecs[CompressionTypes.LZ4] = () => ({ compress })
  try {
    await play(LIBRARIES.adapter, async stage => {
      const writer = await stage.producer()
      const messages = [{ value: 'x', partition: 0 }]
      const sent = [CompressionTypes.None, CompressionTypes.LZ4].map(compression => writer.send({ topic, messages, compression }))
      expect(await Promise.allSettled(sent)).toMatchObject([{ status: 'fulfilled' }, { reason: { type: 'UNSUPPORTED_COMPRESSION_TYPE' } }])
    })
  } finally {
    CompressionCodecs[CompressionTypes.LZ4] = builtIn
  }
})

test.each<[string, object]>([
  ['throws for its subscription', { protocol: () => JSON.parse('') }],
  ['gives no bytes as its subscription', { protocol: () => ({ name: 'own', metadata: 'orders' }) }],
  ['gives no bytes as an assignment', { assign: async () => [{ memberId: 'a', memberAssignment: { orders: [0] } }] }],
  ['gives no assignments', { assign: async () => undefined }],
])('an assigner that %s crashes its consumer and not the process', async (_, mistake) => {
  await play(LIBRARIES.adapter, async stage => {
    const { roundRobin } = stage.library.PartitionAssigners
    const retry = { restartOnFailure: async () => false }
    const reader = await subscribed(stage, { retry, partitionAssigners: [o => ({ ...roundRobin(o), ...mistake })] })
    const crash = event(reader, reader.events.CRASH)
    await reader.run()
    expect(await crash).toMatchObject({ payload: { error: { message: expect.stringContaining("the assignor 'RoundRobinAssigner'") } } })
  })
})
