// `consumer.run()` in a group, with a real broker in the simulated world.
import { describe, expect, expectTypeOf, test } from 'vitest'
import type { ConsumedRecord } from '../../../src/client/api.ts'
import type { Consumer } from '../../../src/client/consumer/consumer.ts'
import { type ConsumerSettings, Kafka } from '../../../src/client/kafka.ts'
import { json } from '../../../src/client/topic/formats.ts'
import { DecodeError } from '../../../src/client/topic/topic.ts'
import { sleep } from '../../../src/env/env.ts'
import { type Scene, withNode } from '../../node/test-node.ts'
import { BOOTSTRAP, eventually, fill, withTopic } from '../engine/group/members.ts'

interface Stage {
  readonly scene: Scene
  readonly kafka: Kafka
  consumer(settings?: ConsumerSettings): Consumer
  /** The committed offset of each partition of `t`. */
  committed(): Promise<(number | undefined)[]>
  sleep(ms: number): Promise<void>
}

/** Creates the topic `t` with its records distributed over the partitions: 0, 1, 2 … */
async function stage({ partitions = 1, records = 10 }, body: (stage: Stage) => Promise<void>): Promise<void> {
  await withNode(async scene => {
    const producing = await withTopic(scene, 't', partitions)
    await fill(producing, 't', partitions, 0, records)
    const kafka = new Kafka(scene.world.env('client'), { bootstrapServers: BOOTSTRAP })
    await body({
      scene,
      kafka,
      consumer(settings) {
        const consumer = kafka.consumer({ groupId: 'group', autoOffsetReset: 'earliest', fetchMaxWaitMs: 100, ...settings })
        consumer.subscribe(['t'])
        return consumer
      },
      async committed() {
        const offsets = await kafka.admin().listGroupOffsets('group')
        return Array.from({ length: partitions }, (_, partition) => offsets.find(found => found.partition === partition)?.offset)
      },
      sleep: ms => sleep(scene.world.env('client').clock, ms),
    })
    await Promise.all([kafka.close(), producing.close()])
  })
}

test('each record is processed once and in order, and closing commits them all', async () => {
  await stage({}, async ({ consumer, committed }) => {
    const reader = consumer()
    const seen: string[] = []
    await reader.run({
      async each(record) {
        expectTypeOf(record).toEqualTypeOf<ConsumedRecord>()
        if (seen.push(String(record.value)) === 10) await reader.close()
      },
    })
    expect(seen).toEqual(Array.from({ length: 10 }, (_, i) => String(i)))
    expect(await committed()).toEqual([10])
  })
})

test('the function may close its own consumer after it has awaited other things, also through functions of its own', async () => {
  await stage({}, async ({ scene, consumer, committed, sleep }) => {
    const { clock } = scene.world.env('client')
    const reader = consumer()
    const seen: string[] = []
    const work = async (text: string) => {
      await sleep(10)
      seen.push(text)
      if (text === '3') await Promise.all([sleep(1), reader.close()])
    }
    const startedAtMs = clock.now()
    await reader.run({ each: async ({ value }) => await work(String(value)), retries: 1 })
    await reader.close()
    expect(seen.slice(0, 4)).toEqual(['0', '1', '2', '3'])
    expect(await committed()).toEqual([seen.length])
    expect(clock.now() - startedAtMs).toBeLessThan(10_000)
  })
})

test('the rest of the program has a turn at least every 20 ms, however long the processing takes', async () => {
  await withNode(async scene => {
    const producing = await withTopic(scene, 't', 1)
    await fill(producing, 't', 1, 0, 100)
    const { clock, ...rest } = scene.world.env('client')
    let workedMs = 0
    let turnAtMs = 0
    let longestMs = 0
    const now = () => clock.now() + workedMs
    const turn = (callback: () => void) => {
      longestMs = Math.max(longestMs, workedMs - turnAtMs)
      turnAtMs = workedMs
      clock.turn(callback)
    }
    const busyClock = { now, turn, wallTime: clock.wallTime.bind(clock), setTimer: clock.setTimer.bind(clock) }
    await using kafka = new Kafka({ ...rest, clock: busyClock }, { bootstrapServers: BOOTSTRAP })
    const reader = kafka.consumer({ groupId: 'group', autoOffsetReset: 'earliest' })
    reader.subscribe(['t'])
    await reader.run({
      each({ value }) {
        workedMs += 3
        if (String(value) === '99') void reader.close()
      },
    })
    expect(workedMs).toBe(300)
    expect(longestMs).toBeLessThanOrEqual(20)
    await producing.close()
  })
})

test('as many calls run at the same time as asked for, one for each partition', async () => {
  await stage({ partitions: 4, records: 40 }, async ({ consumer, sleep }) => {
    const reader = consumer()
    const running = new Set<number>()
    let most = 0
    let count = 0
    await reader.run({
      concurrency: 3,
      async each({ partition }) {
        expect(running.has(partition)).toBe(false)
        most = Math.max(most, running.add(partition).size)
        await sleep(5)
        running.delete(partition)
        if (++count === 40) void reader.close()
      },
    })
    expect(most).toBe(3)
  })
})

test('an offset is committed only when all records before it are processed', async () => {
  await stage({}, async ({ scene, consumer, committed, sleep }) => {
    const reader = consumer({ autoCommitIntervalMs: 10 })
    let release = () => {}
    const third = new Promise<void>(resolve => (release = resolve))
    const done: string[] = []
    const run = reader.run({
      concurrency: 10,
      order: 'key',
      async each({ value }) {
        if (String(value) === '3') await third
        done.push(String(value))
      },
    })
    await eventually(scene, 'nine records are processed', () => done.length === 9)
    let offsets: (number | undefined)[] = []
    // The first commit may come before the first record.
    for (; (offsets[0] ?? 0) === 0; await sleep(100)) offsets = await committed()
    expect(offsets).toEqual([3])
    release()
    await eventually(scene, 'all are', () => done.length === 10)
    await reader.close()
    await run
    expect(await committed()).toEqual([10])
  })
})

describe('a record that fails', () => {
  test('is tried again, after waits that double', async () => {
    await stage({ records: 1 }, async ({ scene, consumer }) => {
      const reader = consumer()
      const times: number[] = []
      await reader.run({
        retries: 3,
        retryBackoffMs: 1000,
        each() {
          times.push(scene.world.now)
          if (times.length < 4) throw new Error('no database')
          void reader.close()
        },
      })
      const waits = times.slice(1).map((time, i) => (time - times[i]!) / (1000 * 2 ** i))
      expect(waits.length).toBe(3)
      // They differ by up to a fifth, so that clients that failed together do not return together.
      for (const wait of waits) expect(Math.abs(wait - 1)).toBeLessThan(0.21)
    })
  })

  test('ends the run with its error, and comes again', async () => {
    await stage({}, async ({ consumer, committed }) => {
      const reader = consumer()
      const failure = new Error('no database')
      const each = ({ value }: ConsumedRecord) => {
        if (String(value) === '4') throw failure
      }
      await expect(reader.run({ each })).rejects.toBe(failure)
      expect(await committed()).toEqual([4])
      expect((await reader.poll({ maxWaitMs: 1000, maxRecords: 1 })).map(record => record.offset)).toEqual([4])
    })
  })

  test('is skipped if onError returns', async () => {
    await stage({}, async ({ kafka, consumer, committed }) => {
      await kafka.producer().send({ topic: 't', value: '{' })
      const reader = consumer()
      const skipped: [string, number][] = []
      const seen: number[] = []
      await reader.run({
        decode: kafka.topic<number>('t', { value: json }).decode,
        retries: 5,
        each({ value }) {
          expectTypeOf(value).toEqualTypeOf<number>()
          if (value === 4) throw new RangeError('not four')
          seen.push(value)
        },
        onError(error, record) {
          skipped.push([error.name, record.offset])
          if (error instanceof DecodeError) void reader.close()
        },
      })
      expect(seen).toEqual([0, 1, 2, 3, 5, 6, 7, 8, 9])
      expect(skipped).toEqual([
        ['RangeError', 4],
        ['DecodeError', 10],
      ])
      expect(await committed()).toEqual([11])
    })
  })

  test('ends the run with both reasons if the dead-letter topic refuses it', async () => {
    await stage({}, async ({ consumer, committed }) => {
      const failure = new TypeError('no apples')
      const each = () => {
        throw failure
      }
      const error = await consumer()
        .run({ each, deadLetterTopic: 'not a name' })
        .catch(error => error)
      expect(error).toMatchObject({ codeName: 'INVALID_TOPIC_EXCEPTION', topic: 'not a name', cause: failure })
      expect(error.message).toMatch(/^t-0 at offset 0 failed \(no apples\) and could not be written to the dead letter topic: /)
      expect(await committed()).toEqual([0])
    })
  })

  test('goes to the dead-letter topic, with its origin and the error', async () => {
    await stage({ records: 0 }, async ({ kafka, consumer, committed }) => {
      await kafka.producer().send({ topic: 't', key: 'alice', value: 'x', headers: { trace: '1' }, timestamp: 5 })
      const reader = consumer()
      const run = reader.run({
        each() {
          throw new TypeError('no apples')
        },
        deadLetterTopic: 'failed',
      })
      const failed = kafka.consumer({ groupId: 'repair', autoOffsetReset: 'earliest', metadataMaxAgeMs: 100 })
      failed.subscribe(['failed'])
      for await (const { key, value, headers } of failed) {
        expect([String(key), String(value)]).toEqual(['alice', 'x'])
        expect(headers.map(header => `${header.key}=${header.value}`)).toEqual([
          'trace=1',
          'dlq.topic=t',
          'dlq.partition=0',
          'dlq.offset=0',
          'dlq.timestamp=5',
          'dlq.group=group',
          'dlq.error=TypeError',
          'dlq.message=no apples',
        ])
        break
      }
      await reader.close()
      await run
      expect(await committed()).toEqual([1])
    })
  })

  const ALL = ['topic', 'partition', 'offset', 'timestamp', 'group', 'error', 'message', 'cut'].map(name => `dlq.${name}`)
  const PLACE = ALL.slice(0, 3)
  test.each([
    { cut: 'the text of the error', value: 100, text: 2_000_000, kept: 100, headers: ['trace', ...ALL] },
    { cut: 'a text that is just too long', value: 100, text: 3950, kept: 100, headers: ['trace', ...ALL] },
    { cut: 'the whole text', value: 3500, text: 2000, kept: 3500, headers: ['trace', ...ALL.filter(name => name !== 'dlq.message')] },
    { cut: 'most added headers', value: 3860, text: 10, kept: 3860, headers: ['trace', ...PLACE] },
    { cut: 'all added headers', value: 3905, text: 10, kept: 3905, headers: ['trace'] },
    { cut: 'a value that the topic never takes', value: 5000, text: 10, kept: 0, headers: ['trace', ...ALL] },
    { cut: 'value and headers', value: 5000, trace: 5000, text: 10, kept: 0, headers: [...PLACE, 'dlq.cut'] },
    { cut: 'even the key', value: 10, key: 5000, text: 10, kept: 0, headers: [...PLACE, 'dlq.cut'] },
  ])(
    'goes to a dead-letter topic that is too small for its copy, without $cut',
    async ({ value, key = 1, trace = 1, text, kept, headers }) => {
      await stage({ records: 0 }, async ({ kafka, consumer, committed }) => {
        await kafka.admin().createTopics([{ name: 'failed', numPartitions: 1, configs: { 'max.message.bytes': 4000 } }])
        await kafka.producer().send({ topic: 't', key: 'k'.repeat(key), value: 'x'.repeat(value), headers: { trace: 't'.repeat(trace) } })
        const reader = consumer()
        const each = () => {
          void reader.close()
          throw new TypeError('e'.repeat(text))
        }
        await reader.run({ each, deadLetterTopic: 'failed' })
        const failed = kafka.consumer()
        failed.assign([{ topic: 'failed', partition: 0, position: 'earliest' }])
        const copies = await failed.poll({ maxWaitMs: 10_000 })
        expect(copies.map(copy => [copy.value?.length, copy.headers.map(header => header.key)])).toEqual([[kept, headers]])
        expect(await committed()).toEqual([1])
      })
    },
  )

  test('is found within its batch, so that only it is skipped', async () => {
    await stage({}, async ({ consumer }) => {
      const reader = consumer()
      const written: string[] = []
      const skipped: string[] = []
      await reader.run({
        batch(records) {
          const values = records.map(({ value }) => String(value))
          if (values.includes('4')) throw new Error('four')
          written.push(...values)
          if (values.includes('9')) void reader.close()
        },
        onError: (_error, { value }) => skipped.push(String(value)),
      })
      expect(written).toEqual(['0', '1', '2', '3', '5', '6', '7', '8', '9'])
      expect(skipped).toEqual(['4'])
    })
  })
})

test.each(['partition', 'key'] as const)('in order of the %s, no record is processed twice in a rebalance', async order => {
  await stage({ partitions: 2, records: 0 }, async ({ scene, kafka, consumer, sleep }) => {
    // Records with the key "often" queue up, while later ones are processed.
    const records = Array.from({ length: 1000 }, (_, i) => ({
      topic: 't',
      partition: i % 2,
      key: i % 3 === 0 ? 'often' : null,
      value: String(i),
    }))
    await kafka.producer().sendBatch(records)
    const seen: string[] = []
    const each = async ({ value }: ConsumedRecord) => {
      await sleep(30)
      seen.push(String(value))
    }
    const first = consumer()
    const runs = [first.run({ each, order, concurrency: 4 })]
    await eventually(scene, 'some records are processed', () => seen.length > 20)
    const second = consumer()
    runs.push(second.run({ each, order, concurrency: 4 }))
    await eventually(
      scene,
      'all records are processed',
      () => seen.length >= 1000,
      () => seen.length,
    )
    expect([first, second].map(({ assignment }) => assignment.length)).toEqual([1, 1])
    await Promise.all([first.close(), second.close()])
    await Promise.all(runs)
    expect(seen.length).toBe(new Set(seen).size)
  })
})

test('a call may take longer than maxPollIntervalMs, and the member stays in the group', async () => {
  await stage({ records: 1 }, async ({ consumer, committed, sleep }) => {
    const reader = consumer({ maxPollIntervalMs: 10_000 })
    await reader.run({
      async each() {
        await sleep(60_000)
        void reader.close()
      },
    })
    expect(await committed()).toEqual([1])
  })
})

test('a signal ends the run after the calls under way, and commits them', async () => {
  await stage({}, async ({ consumer, committed, sleep }) => {
    const reader = consumer()
    const controller = new AbortController()
    const seen: string[] = []
    await reader.run({
      signal: controller.signal,
      async each({ value }) {
        if (String(value) === '2') controller.abort()
        await sleep(10)
        seen.push(String(value))
      },
    })
    expect(seen).toEqual(['0', '1', '2'])
    expect(await committed()).toEqual([3])
    expect((await reader.poll({ maxWaitMs: 1000, maxRecords: 1 })).map(({ offset }) => offset)).toEqual([3])
  })
})

test('a run that waits for records ends at once when its signal is aborted', async () => {
  await stage({ records: 0 }, async ({ scene, consumer, sleep }) => {
    const { clock } = scene.world.env('client')
    const controller = new AbortController()
    const run = consumer().run({ each() {}, signal: controller.signal })
    await sleep(10_250)
    const abortedAtMs = clock.now()
    controller.abort()
    await run
    expect(clock.now() - abortedAtMs).toBeLessThan(100)
  })
})

test.each(['close', 'abort'])('a run whose records wait for their next try ends at once on %s, and they come again', async how => {
  await stage({}, async ({ scene, consumer, committed, sleep }) => {
    const { clock } = scene.world.env('client')
    const controller = new AbortController()
    const reader = consumer()
    const each = ({ value }: ConsumedRecord) => {
      if (String(value) === '3') throw new Error('the other service is away')
    }
    const run = reader.run({ each, retries: 100, retryBackoffMs: 60_000, retryBackoffMaxMs: 60_000, signal: controller.signal })
    await sleep(10_000)
    const endedAtMs = clock.now()
    if (how === 'close') await reader.close()
    else controller.abort()
    await run
    expect(clock.now() - endedAtMs).toBeLessThan(1000)
    expect(await committed()).toEqual([3])
  })
})

test('a consumer with paused partitions closes at once', async () => {
  await stage({}, async ({ scene, consumer, committed, sleep }) => {
    const { clock } = scene.world.env('client')
    const reader = consumer()
    const each = ({ topic, partition, value }: ConsumedRecord) => {
      if (String(value) === '3') throw new Error('the other service is away')
      if (String(value) === '5') reader.pause([{ topic, partition }])
    }
    const run = reader.run({ each, order: 'key', concurrency: 2, retries: 100, retryBackoffMs: 60_000, retryBackoffMaxMs: 60_000 })
    await sleep(10_000)
    const closedAtMs = clock.now()
    await reader.close()
    await run
    expect(clock.now() - closedAtMs).toBeLessThan(1000)
    expect(await committed()).toEqual([3])
  })
})

test('no records of a paused partition are processed until it resumes', async () => {
  await stage({}, async ({ scene, consumer, sleep }) => {
    const reader = consumer()
    const seen: number[] = []
    const run = reader.run({
      each({ topic, partition, offset }) {
        if (seen.push(offset) === 5) reader.pause([{ topic, partition }])
      },
    })
    await eventually(scene, 'five records are processed', () => seen.length === 5)
    await sleep(5000)
    expect(seen.length).toBe(5)
    reader.resume([{ topic: 't', partition: 0 }])
    await eventually(scene, 'the others are', () => seen.length === 10)
    await reader.close()
    await run
  })
})

test('functions that never end do not keep the process alive once their clients are closed', async () => {
  await withNode(async scene => {
    const env = scene.world.env('client')
    let holds = 0
    const kafka = new Kafka(env, { bootstrapServers: BOOTSTRAP }, () => {
      holds++
      return () => void holds--
    })
    await kafka.producer().send({ topic: 't', value: 'x' })
    const never = () => new Promise<void>(() => undefined)
    const consumer = kafka.consumer({ groupId: 'group', autoOffsetReset: 'earliest' })
    consumer.subscribe(['t'])
    void consumer.run({ each: never })
    const producer = kafka.producer({ transactionalId: 'billing' })
    void producer.transaction(never)
    await sleep(env.clock, 10_000)
    expect(holds).toBe(2)
    await Promise.all([consumer.close({ timeoutMs: 1000 }), producer.close({ timeoutMs: 1000 })])
    expect(holds).toBe(0)
    await kafka.close()
  })
})

test('an unknown option, or none that processes records, is an error', async () => {
  await stage({ records: 0 }, async ({ consumer }) => {
    // biome-ignore lint/suspicious/noExplicitAny: programs may have no types
    const reader = consumer() as any
    await expect(reader.run({ eachMessage() {} })).rejects.toThrow('consumer.run: options must be options with a function each')
    await expect(reader.run({ each() {}, concurency: 2 })).rejects.toThrow(
      'consumer.run: there is no option concurency. Did you mean concurrency?',
    )
  })
})
