// Invalid arguments from programs without types, and the resulting errors.
// No request is sent, because the client in these tests has no broker.
import { describe, expect, test } from 'vitest'
import { Kafka } from '../../src/client/kafka.ts'
import { HandWorld } from '../net/fake-world.ts'

const warnings: object[] = []
const logger = { log: (_level: string, _event: string, fields: object = {}) => void warnings.push(fields) }
const env = { ...new HandWorld().env, logger }
// biome-ignore lint/suspicious/noExplicitAny: these programs have no types
const kafka = new Kafka(env, { bootstrapServers: 'a:1' }) as any
const consumer = kafka.consumer({ groupId: 'g' })
const admin = kafka.admin()
const producer = kafka.producer()
const at = (field: object) => [{ topic: 't', partition: 0, ...field }]
const failureOf = async (call: () => unknown): Promise<string> => {
  try {
    await call()
  } catch (error) {
    return `${(error as Error).name}: ${(error as Error).message}`
  }
  return 'it was taken'
}

describe('an error names the wrong field of a call', () => {
  test.each<[() => unknown, string]>([
    [
      () => consumer.commit(at({ offset: -1 })),
      'RangeError: consumer.commit: offsets[0].offset must be a whole number of 0 or more, not -1',
    ],
    [
      () => consumer.commit(at({ offset: 2n })),
      'TypeError: consumer.commit: offsets[0].offset must be a whole number of 0 or more, not 2n',
    ],
    [
      () => consumer.commitAsync(at({ offset: Number.NaN })),
      'TypeError: consumer.commitAsync: offsets[0].offset must be a whole number of 0 or more, not NaN',
    ],
    [
      () => consumer.commit({ topic: 't' }),
      'TypeError: consumer.commit: offsets must be a list of { topic, partition, offset }, not an object with topic',
    ],
    [
      () => consumer.committed(at({ partition: 1.5 })),
      'TypeError: consumer.committed: partitions[0].partition must be a whole number from 0 to 2147483647, not 1.5',
    ],
    [() => consumer.pause(['t']), "TypeError: consumer.pause: partitions[0] must be an object, not 't'"],
    [() => consumer.poll(), 'TypeError: consumer.poll: options must be options such as { maxWaitMs: 1000 }, not undefined'],
    [
      () => consumer.poll({ maxWaitMs: 'soon' }),
      "TypeError: consumer.poll: options.maxWaitMs must be a number of milliseconds, not 'soon'",
    ],
    [
      () => consumer.assign(at({ position: { offset: -1 } })),
      'RangeError: consumer.assign: assignments[0].position.offset must be a whole number of 0 or more, not -1',
    ],
    [
      () => consumer.subscribe('orders'),
      "TypeError: consumer.subscribe: topics must be a list of topics or a pattern, such as ['orders'] or /^orders-/, not 'orders'",
    ],
    [
      () => consumer.subscribe(['t'], { onPartitionsRevoked: true }),
      'TypeError: consumer.subscribe: listener.onPartitionsRevoked must be a function, not true',
    ],
    [
      () => consumer.close({ timeoutMs: {} }),
      'TypeError: consumer.close: options.timeoutMs must be a number of milliseconds, not an empty object',
    ],
    [
      () => admin.createTopics({ name: 't' }),
      "TypeError: admin.createTopics: topics must be a list of topics, such as [{ name: 'orders' }], not an object with name",
    ],
    [
      () => admin.createTopics([{ topic: 't' }]),
      'TypeError: admin.createTopics: topics[0].name must be a name that is not empty, not undefined. There is no option topic. Use name.',
    ],
    [
      () => admin.createTopics([{ name: 't', configs: { 'retention.ms': { hours: 1 } } }]),
      "TypeError: admin.createTopics: topics[0].configs['retention.ms'] must be a string, a number, true or false, not an object with hours",
    ],
    [() => admin.deleteTopics('t'), "TypeError: admin.deleteTopics: names must be a list, not 't'"],
    [
      () => admin.deleteRecords(at({ beforeOffset: 'end' })),
      "TypeError: admin.deleteRecords: partitions[0].beforeOffset must be an offset or 'all', not 'end'",
    ],
    [
      () => admin.alterGroupOffsets('g', at({ offset: -1 })),
      'RangeError: admin.alterGroupOffsets: offsets[0].offset must be a whole number of 0 or more, not -1',
    ],
    [
      () => admin.describeLogDirs('first'),
      "TypeError: admin.describeLogDirs: brokerId must be a whole number from 0 to 2147483647, not 'first'",
    ],
    [
      () => admin.listOffsets(at({ spec: 'newest' })),
      "TypeError: admin.listOffsets: queries[0].spec must be 'earliest', 'latest', 'maxTimestamp' or { timestamp }, not 'newest'",
    ],
    [
      () => admin.listGroups({ states: ['stable'] }),
      "RangeError: admin.listGroups: options.states[0] must be one of 'Empty', 'PreparingRebalance', 'CompletingRebalance', 'Stable', 'Dead', 'Assigning', 'Reconciling', 'NotReady', 'Unknown', not 'stable'",
    ],
    [() => admin.deleteAcls({ topic: 't' }), 'TypeError: admin.deleteAcls: there is no option topic.'],
    [() => admin.removeUser(''), "RangeError: admin.removeUser: name must be a name that is not empty, not ''"],
    [() => admin.users.remove(''), "RangeError: admin.users.remove: name must be a name that is not empty, not ''"],
    [
      () => producer.sendBatch({ topic: 't', messages: [] }),
      "TypeError: producer.sendBatch: records must be a list of records, such as [{ topic: 'orders', value: '3 apples' }], not an object with topic, messages",
    ],
    [
      () => producer.send({ topic: 't', messages: [{ value: 'v' }] }),
      'TypeError: producer.send: value must be a string, a Uint8Array or null, not undefined. There is no option messages. Give each record its own topic; sendBatch([...]) sends many.',
    ],
    [() => kafka.producer({ acks: 'all' }), "TypeError: kafka.producer: acks must be -1 (all in-sync replicas), 0 or 1, not 'all'"],
    [
      () => kafka.producer({ maxInFlightRequests: 6 }),
      'RangeError: kafka.producer: maxInFlightRequests must be a whole number from 1 to 5, not 6',
    ],
    [() => kafka.consumer({ groupId: '' }), "RangeError: kafka.consumer: groupId must be a name that is not empty, not ''"],
    [() => kafka.consumer('billing'), "TypeError: kafka.consumer: expected an object, not 'billing'"],
    [
      () => new Kafka(env, { brokers: ['a:1'] } as never),
      "TypeError: new Kafka: bootstrapServers must be 'host:port,host:port' or a list of 'host:port', not undefined. There is no option brokers. Use bootstrapServers.",
    ],
    [
      () => new Kafka(env, undefined as never),
      "TypeError: new Kafka: expected settings such as { bootstrapServers: 'localhost:9092' }, not undefined",
    ],
  ])('%s', async (call, message) => {
    expect(await failureOf(call)).toBe(message)
  })

  test('text from the user stays on one line in an error, and is shortened', async () => {
    expect(await failureOf(() => admin.describeLogDirs('\u001b[2J\nready\u202e'))).toMatch(/not '\\u001b\[2J\\nready\\u202e'$/)
    expect(await failureOf(() => admin.deleteTopics('x'.repeat(1e6)))).toMatch(/not 'x{250}… \(1000000 characters\)'$/)
  })
})

describe('an option without effect causes one warning, and the program continues', () => {
  const warningsOf = (call: () => unknown): object[] => {
    warnings.length = 0
    call()
    call()
    return [...warnings]
  }

  test.each<[() => unknown, object[]]>([
    [
      () => kafka.consumer({ fromBeginning: true }),
      [{ call: 'kafka.consumer', option: 'fromBeginning', advice: "Use autoOffsetReset: 'earliest'." }],
    ],
    [() => kafka.producer({ lingerMS: 5 }), [{ call: 'kafka.producer', option: 'lingerMS', advice: 'Did you mean lingerMs?' }]],
    [() => kafka.admin({ colour: 'red' }), [{ call: 'kafka.admin', option: 'colour', advice: undefined }]],
    [() => new Kafka(env, { bootstrapServers: 'a:1', ssl: true } as never), [{ call: 'new Kafka', option: 'ssl', advice: 'Use tls.' }]],
    [() => admin.quotas.list({ timeout: 1 }), [{ call: 'admin.quotas.list', option: 'timeout', advice: 'Use timeoutMs.' }]],
    // Objects with data may have more fields than the client reads. Only a field that has another name here is reported.
    [
      () => consumer.assign([{ topic: 't', partition: 0, position: 'earliest', lag: 5, positon: 'latest' }]),
      [{ call: 'consumer.assign', option: 'positon', advice: 'Did you mean position?' }],
    ],
    // A consumed record can stand for its partition, and its other fields are no mistake.
    [
      () =>
        consumer.assign([
          { topic: 't', partition: 0, position: 'earliest', offset: 5, key: null, value: null, headers: [], leaderEpoch: 1 },
        ]),
      [],
    ],
  ])('%s', (call, expected) => {
    expect(warningsOf(call)).toEqual(expected)
  })
})
