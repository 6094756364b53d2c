import { expect, test } from 'vitest'
import { checkHistory, HistoryRecorder, startCluster } from '../../../src/index/testing.ts'
import { Kafka } from '../../../src/index.ts'

const FACTS = { readersFinish: true, groupsGoForward: true }

test("a client's history over the death of a leader has no anomaly, and the same history without a record has one", async () => {
  await using cluster = await startCluster({ nodes: 3 })
  await using kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers })
  await kafka.admin().createTopics([{ name: 'orders', numPartitions: 1, replicationFactor: 3 }])
  const recorder = new HistoryRecorder({ wallTime: Date.now })
  const producer = recorder.producer(kafka, 'p')
  const send = (count: number) =>
    Promise.all(Array.from({ length: count }, (_, i) => producer.send({ topic: 'orders', partition: 0, key: 'k', value: `${i}` })))
  await send(50)
  await cluster.kill(cluster.leaderOf('orders')!)
  await send(50)

  const reader = recorder.consumer(kafka, 'reader')
  reader.assign([{ topic: 'orders', partition: 0, position: 'earliest' }])
  const member = recorder.consumer(kafka, 'member', { groupId: 'g', autoOffsetReset: 'earliest' })
  member.subscribe(['orders'])
  for (const consumer of [reader, member]) {
    for (let left = 100; left > 0;) left -= (await consumer.poll({ maxWaitMs: 1000, maxRecords: 30 })).length
  }
  await member.commit()
  await recorder.lookAtEnd(kafka, [{ topic: 'orders', partition: 0 }])

  expect(checkHistory(recorder.events, FACTS)).toEqual([])
  expect(recorder.events.filter(({ type }) => type === 'acked')).toHaveLength(100)
  const without = recorder.events.map(event =>
    event.type === 'final' ? { ...event, endOffset: 99, records: event.records.slice(0, 99) } : event,
  )
  expect(checkHistory(without, FACTS).map(({ kind }) => kind)).toEqual(['lost'])
})
