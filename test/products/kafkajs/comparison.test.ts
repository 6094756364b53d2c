// A program sees the same with kafkajs and with the adapter: records, offsets, results, events and errors.
import { describe, expect } from 'vitest'
import { testSeries } from '../../series.ts'
import { event, LIBRARIES, play, readUntil, type Scenario, values } from './stage.ts'

const toFirst = (value: string) => ({ value, partition: 0 })

const SCENARIOS: Record<string, Scenario> = {
  'records have the same shape, whatever was sent': async ({ producer, consumer, note }) => {
    const writer = await producer()
    const messages = [
      { key: 'a', value: 'text', timestamp: '1700000000000' },
      { key: Buffer.from('b'), value: Buffer.from([1, 2]), headers: { one: 'x', many: ['1', Buffer.from('2')] } },
      { key: null, value: null, partition: 1 },
      { key: '', value: '', partition: 0 },
    ]
    note(await writer.send({ topic: 'orders', messages }))
    note(await writer.send({ topic: 'orders', messages: [toFirst('late')], acks: 1 }))
    note(await writer.send({ topic: 'orders', messages: [toFirst('unheard')], acks: 0 }))
    note(await writer.send({ topic: 'orders', messages: [] }))
    const reader = await consumer()
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    const seen: Record<string, unknown>[] = []
    await readUntil(reader, 6, { eachMessage: async ({ topic, partition, message }) => void seen.push({ topic, partition, ...message }) })
    note(seen.sort((a, b) => `${a['partition']}${a['offset']}`.localeCompare(`${b['partition']}${b['offset']}`)))
  },

  'records of several topics go out in one call': async ({ producer, note }) => {
    const writer = await producer()
    const topicMessages = [
      { topic: 'a', messages: [{ value: '1', partition: 0 }] },
      { topic: 'b', messages: [{ value: '2', partition: 1 }] },
      { topic: 'a', messages: [{ value: '3', partition: 0 }] },
    ]
    note(await writer.sendBatch({ topicMessages }))
    note(await writer.sendBatch({ topicMessages, acks: 0 }))
    note(writer.isIdempotent())
  },

  'a batch tells its place in the partition': async ({ producer, consumer, note }) => {
    const writer = await producer()
    await writer.send({ topic: 'orders', messages: ['a', 'b', 'c'].map(toFirst) })
    const reader = await consumer()
    await reader.subscribe({ topics: ['orders'], fromBeginning: true })
    await readUntil(reader, 3, {
      eachBatchAutoResolve: false,
      eachBatch: async ({ batch, resolveOffset, uncommittedOffsets, isRunning, isStale, heartbeat, commitOffsetsIfNecessary }) => {
        const { topic, partition, highWatermark, messages } = batch
        note(topic, partition, highWatermark, messages.length)
        note(batch.isEmpty(), batch.firstOffset(), batch.lastOffset(), batch.offsetLag(), batch.offsetLagLow())
        note(isRunning(), isStale(), uncommittedOffsets())
        resolveOffset(messages[1]!.offset)
        await heartbeat()
        note(uncommittedOffsets())
        await commitOffsetsIfNecessary({ topics: [{ topic, partitions: [{ partition, offset: '1' }] }] })
        note(uncommittedOffsets())
        resolveOffset(batch.lastOffset())
        note(uncommittedOffsets())
      },
    })
  },

  'records that a batch leaves unresolved come again': async ({ producer, consumer, note }) => {
    const writer = await producer()
    await writer.send({ topic: 'orders', messages: ['a', 'b', 'c'].map(toFirst) })
    const reader = await consumer()
    await reader.subscribe({ topics: ['orders'], fromBeginning: true })
    await readUntil(reader, 6, {
      eachBatchAutoResolve: false,
      eachBatch: async ({ batch, resolveOffset }) => {
        note(batch.messages.map(({ value }) => value))
        resolveOffset(batch.firstOffset()!)
      },
    })
  },

  'events come with the same payloads': async ({ producer, consumer, note }) => {
    const writer = await producer()
    const reader = await consumer()
    const seen = new Map<string, unknown>()
    for (const client of [writer, reader])
      for (const name of Object.values(client.events))
        (client as typeof reader).on(name as 'consumer.stop', happened => void (seen.has(name) || seen.set(name, happened)))
    await writer.send({ topic: 'orders', messages: [{ value: 'a', partition: 0 }] })
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    const committed = event(reader, reader.events.COMMIT_OFFSETS)
    await readUntil(reader, 1, {})
    await committed
    await reader.disconnect()
    await writer.disconnect()
    note([...seen].sort(([a], [b]) => a.localeCompare(b)))
  },

  "positions and pauses are the program's": async ({ producer, consumer, note }) => {
    const writer = await producer()
    const reader = await consumer()
    const send = (...texts: string[]) => writer.send({ topic: 'orders', messages: texts.map(toFirst) })
    await send('a', 'b', 'c')
    await reader.subscribe({ topics: [/^ord/], fromBeginning: true })
    await readUntil(reader, 6, {
      eachMessage: async ({ topic, partition, message, pause }) => {
        note(message.value)
        if (String(message.value) === 'b') {
          const resume = pause()
          note(reader.paused())
          reader.resume([{ topic }])
          note(reader.paused())
          resume()
        }
        if (String(message.value) === 'c' && message.offset === '2') {
          reader.seek({ topic, partition, offset: '1' })
          await send('d')
        }
      },
    })
  },

  'as many partitions are processed at the same time as the program allows': async ({ producer, consumer, note }) => {
    const writer = await producer()
    await writer.send({ topic: 'orders', messages: [0, 1].map(partition => ({ value: 'a', partition })) })
    const reader = await consumer()
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    let tellBoth: () => void = () => undefined
    const both = new Promise<void>(resolve => (tellBoth = resolve))
    const working = new Set<number>()
    await readUntil(reader, 2, {
      partitionsConsumedConcurrently: 2,
      eachMessage: async ({ partition }) => {
        working.add(partition)
        if (working.size === 2) tellBoth()
        await both
      },
    })
    note([...working].sort())
  },

  'offsets are committed within a batch when enough records are processed': async ({ producer, consumer, note }) => {
    const writer = await producer()
    await writer.send({ topic: 'orders', messages: ['a', 'b', 'c', 'd', 'e'].map(toFirst) })
    const reader = await consumer()
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    const committed = event(reader, reader.events.COMMIT_OFFSETS)
    await readUntil(reader, 5, {
      autoCommitThreshold: 3,
      eachMessage: async ({ message }) => {
        if (String(message.value) === 'd') note(await committed)
      },
    })
  },

  'a paused topic waits, and the others go on': async ({ producer, consumer, note }) => {
    const writer = await producer()
    const reader = await consumer()
    await writer.sendBatch({ topicMessages: ['a', 'b'].map(topic => ({ topic, messages: [{ value: topic, partition: 0 }] })) })
    await reader.subscribe({ topics: ['a', 'b'], fromBeginning: true })
    await readUntil(reader, 2, {})
    reader.pause([{ topic: 'a' }])
    note(reader.paused())
    const heard = new Promise<void>(resolve =>
      reader.on(reader.events.END_BATCH_PROCESS, ({ payload }) => {
        if (payload.firstOffset === '0') return
        note(payload)
        resolve()
      }),
    )
    await writer.sendBatch({ topicMessages: ['a', 'b'].map(topic => ({ topic, messages: [{ value: topic, partition: 0 }] })) })
    await heard
    reader.resume([{ topic: 'a', partitions: [1] }])
    note(reader.paused())
    reader.resume([{ topic: 'a' }])
    note(reader.paused())
  },

  'offsets are committed by hand': async ({ producer, consumer, note }) => {
    const writer = await producer()
    const reader = await consumer()
    await writer.send({ topic: 'orders', messages: ['a', 'b', 'c'].map(toFirst) })
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    await readUntil(reader, 3, { autoCommit: false })
    const committed = event(reader, reader.events.COMMIT_OFFSETS)
    await reader.commitOffsets([{ topic: 'orders', partition: 0, offset: '2', metadata: 'mine' }])
    // Kafkajs shows the offset as an object of its library for large numbers.
    note(JSON.parse(JSON.stringify(await committed, (name, value) => (name === 'offset' ? Number(value.value ?? value) : value))))
    await reader.stop()
    await readUntil(reader, 1, { eachMessage: async ({ message }) => note(message.value) })
  },

  'the group describes itself': async ({ producer, consumer, note, library }) => {
    const writer = await producer()
    await writer.send({ topic: 'orders', messages: values('a') })
    const reader = await consumer()
    await reader.subscribe({ topic: 'orders' })
    await reader.run({ eachMessage: async () => undefined })
    const described = await reader.describeGroup()
    note(described)
    const { MemberMetadata, MemberAssignment } = library.AssignerProtocol
    note(described.members.map(member => [MemberMetadata.decode(member.memberMetadata), MemberAssignment.decode(member.memberAssignment)]))
  },

  'transactions count as a whole or not at all': async ({ producer, consumer, note }) => {
    const writer = await producer({ transactionalId: 'billing', maxInFlightRequests: 1, idempotent: true })
    const send = (text: string) => ({ topic: 'invoices', messages: [{ value: text, partition: 0 }] })
    const aborted = await writer.transaction()
    note(await aborted.send(send('aborted')))
    note(aborted.isActive())
    await aborted.abort()
    note(aborted.isActive(), await aborted.commit().catch(error => error))
    const committed = await writer.transaction()
    note(await writer.transaction().catch(error => error))
    await committed.sendBatch({ topicMessages: [send('committed')] })
    await committed.sendOffsets({ consumerGroupId: 'group', topics: [{ topic: 'invoices', partitions: [{ partition: 0, offset: '1' }] }] })
    await committed.commit()
    const reader = await consumer()
    await reader.subscribe({ topic: 'invoices', fromBeginning: true })
    await readUntil(reader, 1, {
      eachBatch: async ({ batch }) =>
        note(
          batch.messages.map(({ value }) => value),
          batch.lastOffset(),
          batch.offsetLag(),
        ),
    })
  },

  'an assigner of the program decides with its own data': async ({ producer, consumer, note, library }) => {
    const { MemberMetadata, MemberAssignment } = library.AssignerProtocol
    const writer = await producer()
    await writer.send({ topic: 'orders', messages: [{ value: 'a', partition: 1 }] })
    const reader = await consumer({
      partitionAssigners: [
        ({ cluster, groupId }) => ({
          name: 'LastPartition',
          version: 1,
          protocol: ({ topics }) => ({
            name: 'LastPartition',
            metadata: MemberMetadata.encode({ version: 1, topics, userData: Buffer.from('mine') }),
          }),
          assign: async ({ members, topics }) => {
            note(
              groupId,
              topics,
              members.map(member => MemberMetadata.decode(member.memberMetadata)),
            )
            const partitions = cluster.findTopicPartitionMetadata(topics[0]!)
            note(partitions, cluster.findLeaderForPartitions(topics[0]!, [0, 1]))
            note(await cluster.fetchTopicsOffset([{ topic: topics[0]!, partitions: [{ partition: 1 }], fromBeginning: false }]))
            const assignment = { [topics[0]!]: [partitions.length - 1] }
            return members.map(({ memberId }) => ({
              memberId,
              memberAssignment: MemberAssignment.encode({ version: 1, assignment, userData: Buffer.from('yours') }),
            }))
          },
        }),
      ],
    })
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    const joined = event(reader, reader.events.GROUP_JOIN)
    await readUntil(reader, 1, { eachMessage: async ({ partition, message }) => note(partition, message.value) })
    note(await joined)
  },

  'an error that forbids a retry ends the consumer': async ({ producer, consumer, note, library }) => {
    const writer = await producer()
    await writer.send({ topic: 'orders', messages: values('a') })
    const reader = await consumer()
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    const order: string[] = []
    for (const name of ['STOP', 'DISCONNECT', 'CRASH'] as const)
      reader.on(reader.events[name] as 'consumer.stop', () => void order.push(name))
    const crash = event(reader, reader.events.CRASH)
    await reader.run({
      eachMessage: async () => {
        throw new library.KafkaJSNonRetriableError('poison')
      },
    })
    note(await crash, order)
  },

  'a record whose processing fails comes again': async ({ producer, consumer, note }) => {
    const writer = await producer()
    await writer.send({ topic: 'orders', messages: ['a', 'b'].map(toFirst) })
    const reader = await consumer()
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    let failures = 0
    await readUntil(reader, 4, {
      eachMessage: async ({ message }) => {
        note(message.value)
        if (String(message.value) === 'b' && failures++ < 2) throw new Error('not yet')
      },
    })
  },

  'a producer without retries writes to a topic that is there': async ({ kafka, producer, note }) => {
    const admin = kafka.admin()
    await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 1 }] })
    await admin.disconnect()
    const writer = await producer({ retry: { retries: 0 } })
    note(await writer.send({ topic: 'orders', messages: values('a') }))
  },

  'mistakes have the same errors': async ({ producer, consumer, kafka, library, note }) => {
    const writer = await producer()
    const reader = await consumer()
    const never = kafka.producer()
    const message = { value: 'a' }
    const calls: (() => unknown)[] = [
      () => never.send({ topic: 'orders', messages: [message] }),
      () => never.transaction(),
      () => writer.send({ topic: '', messages: [message] }),
      () => writer.send({ topic: 'orders', messages: undefined! }),
      () => writer.send({ topic: 'orders', messages: [{ value: undefined! }] }),
      () => writer.send({ topic: 'no such name', messages: [message] }),
      () => writer.send({ topic: 'orders', messages: [{ value: 'a'.repeat(2_000_000) }] }),
      () => writer.on('consumer.crash' as 'producer.connect', () => undefined),
      () => kafka.consumer({ groupId: '' }),
      () => kafka.consumer({ groupId: 'g', sessionTimeout: 100, heartbeatInterval: 100 }),
      () => kafka.producer({ idempotent: true, retry: { retries: 0 } }),
      () => reader.subscribe({ topics: 'orders' as unknown as string[] }),
      () => reader.subscribe({ topic: 7 as unknown as string }),
      () => reader.subscribe({} as { topic: string }),
      () => reader.commitOffsets([{ topic: 'orders', partition: 0, offset: '1' }]),
      () => reader.seek({ topic: 'orders', partition: 0, offset: '1' }),
      () => reader.seek({ topic: 'orders', partition: 0, offset: '-7' }),
      () => reader.seek({ topic: 'orders', partition: 0, offset: 'x' }),
      () => reader.pause([{ topic: 'orders' }]),
      () => reader.pause([{ topic: '' }]),
      () => new library.Kafka({ brokers: [], logLevel: library.logLevel.NOTHING }).producer().connect(),
      () => new library.Kafka({ brokers: ['127.0.0.1:1'], logLevel: library.logLevel.NOTHING, retry: { retries: 1 } }).producer().connect(),
    ]
    for (const call of calls) note(String(call), await (async () => call())().catch(error => error))
    note(reader.paused())
  },

  'a group goes on at its committed offsets': async ({ producer, consumer, note }) => {
    const writer = await producer()
    const reader = await consumer()
    await writer.send({ topic: 'orders', messages: [{ value: 'a', partition: 0 }] })
    await reader.subscribe({ topic: 'orders', fromBeginning: true })
    const see = async ({ message }: { message: { value: Buffer | null } }) => note(message.value)
    await readUntil(reader, 1, { eachMessage: see })
    await reader.stop()
    await writer.send({ topic: 'orders', messages: [{ value: 'b', partition: 0 }] })
    await readUntil(reader, 1, { eachMessage: see })
  },
}

describe('with kafkajs and with the adapter', () => {
  testSeries(Object.keys(SCENARIOS))('%s', async promise => {
    const theirs = await play(LIBRARIES.kafkajs, SCENARIOS[promise]!)
    const ours = await play(LIBRARIES.adapter, SCENARIOS[promise]!)
    expect(ours).toEqual(theirs)
    expect(theirs.length).toBeGreaterThan(0)
  })
})
