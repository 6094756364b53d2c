// Node's fixtures play the table of cases that the packages for Python and Java play too. It also runs with OTTLA_TEST_KAFKA.
import { readFileSync } from 'node:fs'
import { expect } from 'vitest'
import { Kafka } from '../../../../src/index/kafka.ts'
import { kafkaTest, storedParts, type TestKafka } from '../../../../src/index/runners/vitest.ts'
import { assertCommitted, assertEachOnce, assertLag, assertRecords } from '../../../../src/products/testing/fixtures/assertions.ts'

// biome-ignore lint/suspicious/noExplicitAny: the table is JSON
type Json = any

const CASES: Json[] = JSON.parse(readFileSync(new URL('./cases.json', import.meta.url), 'utf8'))

const nativeOf = (data: Json) =>
  data && (data.text ?? (data.json === undefined ? Buffer.from(data.base64, 'base64') : JSON.parse(data.json)))
const bytesOf = (data: Json) => data && Buffer.from(nativeOf(data))
const limitOf = ({ timeoutMs }: Json) => (timeoutMs === undefined ? {} : { timeoutMs })

const CALLS: Record<string, (kafka: TestKafka, step: Json) => unknown> = {
  createTopic: (kafka, { call: _, as: __, fails: ___, ...options }) => kafka.createTopic(options),
  send: (kafka, { topic, value, key = null, headers = [], partition, timestamp }) =>
    kafka.send(topic, nativeOf(value), {
      key: nativeOf(key),
      headerList: headers.map((header: Json) => ({ key: header.name, value: nativeOf(header.value) })),
      partition,
      timestamp,
    }),
  async next(kafka, step) {
    const fits = (value: Json) => Object.entries(step.where ?? {}).every(([name, wanted]) => value[name] === wanted)
    expect(await kafka.next(step.topic, fits, limitOf(step))).toEqual(nativeOf(step.returns))
  },
  async nextRecord(kafka, { topic, returns: { key, value, headers, ...place } }) {
    const record = await kafka.nextRecord(topic)
    expect(record).toMatchObject({ ...place, ...(value && { value: nativeOf(value) }) })
    expect(storedParts(kafka, record)).toMatchObject({
      key: bytesOf(key),
      ...(headers && { headers: headers.map((header: Json) => ({ key: header.name, value: bytesOf(header.value) })) }),
    })
  },
  settled: (kafka, step) => kafka.settled(step.group, limitOf(step)),
  assertRecords: (kafka, step) => assertRecords(kafka, step.topic, step.values.map(nativeOf), limitOf(step)),
  assertEachOnce(kafka, step) {
    const by = (value: Json) => (step.by?.split('.') ?? []).reduce((part: Json, name: string) => part[name], value)
    return assertEachOnce(kafka, step.topic, step.values.map(nativeOf), by, limitOf(step))
  },
  assertCommitted: (kafka, step) => assertCommitted(kafka, step.group, step.topic, step.offset, limitOf(step)),
  assertLag: (kafka, step) => assertLag(kafka, step.group, step.lag, limitOf(step)),
  leaderOf: ({ cluster }, { topic, partition, not }) => cluster.waitForLeader(topic, partition, not === undefined ? {} : { not }),
  coordinatorOf: ({ cluster }, { group }) => cluster.coordinatorOf(group),
  kill: ({ cluster }, { node }) => cluster.kill(node),
  restart: ({ cluster }, { node }) => cluster.restart(node),
  fail: ({ cluster }, { call: _, api, ...fault }) => cluster.fail(api, fault),
  heal: ({ cluster }) => cluster.heal(),
  async consume({ brokers }, { group, topic, count }) {
    await using client = new Kafka({ bootstrapServers: brokers })
    const consumer = client.consumer({ groupId: group, autoOffsetReset: 'earliest' })
    consumer.subscribe([topic])
    for (let left = count; left > 0;) left -= (await consumer.poll({ maxWaitMs: 50 })).length
    await consumer.commit()
  },
}

for (const { name, nodes = 1, steps } of CASES) {
  kafkaTest({ nodes })(name, async ({ kafka, topic }) => {
    const saved = new Map<unknown, unknown>([['$topic', topic]])
    for (const written of steps) {
      const step = JSON.parse(JSON.stringify(written), (_, value) => saved.get(value) ?? value)
      // A test is skipped at its first use of the cluster, which `rejects` must not take for the expected failure.
      if (/kill|restart/.test(step.call)) void kafka.cluster
      const play = async () => CALLS[step.call]!(kafka, step)
      if (step.fails === undefined) saved.set(`$${step.as}`, await play())
      else await expect(play()).rejects.toThrow(step.fails.message)
    }
  })
}
