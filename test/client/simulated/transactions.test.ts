// Transactions of the client library, with real brokers in the simulated world.
import { describe, expect, test } from 'vitest'
import type { Transaction } from '../../../src/client/api.ts'
import type { Consumer } from '../../../src/client/consumer/consumer.ts'
import { Kafka } from '../../../src/client/kafka.ts'
import type { Producer } from '../../../src/client/producer/producer.ts'
import { type Env, sleep } from '../../../src/env/env.ts'
import { type TestCluster, withCluster } from '../../node/cluster/test-cluster.ts'
import { type Scene, withNode } from '../../node/test-node.ts'

const EXPIRES_SOON = { 'transactional.id.expiration.ms': '1000', 'transaction.remove.expired.transaction.cleanup.interval.ms': '500' }

/** A node with the topics `in` and `out` of two partitions. */
function withTopics(body: (kafka: Kafka, scene: Scene) => Promise<void>, properties: Record<string, string> = {}): Promise<void> {
  return withNode(async scene => {
    const kafka = new Kafka(scene.world.env('client'), { bootstrapServers: 'broker:9092' })
    await kafka.admin().createTopics(['in', 'out'].map(name => ({ name, numPartitions: 2 })))
    await body(kafka, scene)
    await kafka.close()
  }, properties)
}

/** The committed values of a topic, sorted. Ends when nothing new has come for a second. */
async function committed(kafka: Kafka, topic: string, isolationLevel: 'read_committed' | 'read_uncommitted' = 'read_committed') {
  const consumer = kafka.consumer({ isolationLevel })
  consumer.assign([0, 1].map(partition => ({ topic, partition, position: 'earliest' as const })))
  const values = await drain(consumer)
  await consumer.close()
  return values.sort()
}

async function drain(consumer: Consumer): Promise<string[]> {
  const values: string[] = []
  for (;;) {
    const records = await consumer.poll({ maxWaitMs: 1000 })
    if (records.length === 0) return values
    values.push(...records.map(({ value }) => String(value)))
  }
}

test('the records of a transaction are visible together after its end, and those of an aborted one never', () =>
  withTopics(async kafka => {
    const producer = kafka.producer({ transactionalId: 't' })
    const result = await producer.transaction(async tx => {
      await tx.send({ topic: 'out', partition: 0, value: 'a' })
      await tx.sendBatch([
        { topic: 'out', partition: 1, value: 'b' },
        { topic: 'in', value: 'c' },
      ])
      expect(await committed(kafka, 'out')).toEqual([])
      return 'done'
    })
    expect(result).toBe('done')
    expect(await committed(kafka, 'out')).toEqual(['a', 'b'])
    const aborted = producer.transaction(async tx => {
      await tx.send({ topic: 'out', partition: 0, value: 'never' })
      throw new RangeError('changed my mind')
    })
    await expect(aborted).rejects.toThrow('changed my mind')
    // Nothing is awaited in the callback.
    await producer.transaction(tx => void tx.send({ topic: 'out', value: 'd' }))
    expect(await committed(kafka, 'out')).toEqual(['a', 'b', 'd'])
    expect(await committed(kafka, 'out', 'read_uncommitted')).toEqual(['a', 'b', 'd', 'never'])
  }))

test('a record that fails aborts its transaction, also if nobody awaits it', () =>
  withTopics(
    async kafka => {
      const producer = kafka.producer({ transactionalId: 't', metadataTimeoutMs: 500 })
      const failed = producer.transaction(async tx => {
        void tx.send({ topic: 'missing', value: 'x' })
        await tx.send({ topic: 'out', value: 'never' })
      })
      await expect(failed).rejects.toMatchObject({ codeName: 'UNKNOWN_TOPIC_OR_PARTITION' })
      await producer.transaction(tx => tx.send({ topic: 'out', value: 'a' }))
      expect(await committed(kafka, 'out')).toEqual(['a'])
    },
    { 'auto.create.topics.enable': 'false' },
  ))

test('transactions of one producer run one after another, and records belong to one of them', () =>
  withTopics(async kafka => {
    const producer = kafka.producer({ transactionalId: 't' })
    const values = Array.from({ length: 20 }, (_, i) => `${i}`.padStart(2, '0'))
    await Promise.all(values.map(value => producer.transaction(tx => tx.send({ topic: 'out', value }))))
    expect(await committed(kafka, 'out')).toEqual(values)
    await expect(producer.send({ topic: 'out', value: 'x' })).rejects.toThrow('producer.transaction(')
    await expect(kafka.producer().transaction(() => undefined)).rejects.toThrow('transactionalId')
  }))

test('an open transaction holds back no records of other partitions', () =>
  withTopics(async kafka => {
    const consumer = kafka.consumer({ isolationLevel: 'read_committed' })
    consumer.assign(['in', 'out'].map(topic => ({ topic, partition: 0, position: 'earliest' as const })))
    await kafka.producer({ transactionalId: 't' }).transaction(async tx => {
      await tx.send({ topic: 'in', partition: 0, value: 'open' })
      await kafka.producer().send({ topic: 'out', partition: 0, value: 'free' })
      expect(await drain(consumer)).toEqual(['free'])
    })
    expect(await drain(consumer)).toEqual(['open'])
  }))

test('a second producer with the same transactional id fences the first one', () =>
  withTopics(async kafka => {
    const [first, second] = [kafka.producer({ transactionalId: 't' }), kafka.producer({ transactionalId: 't' })]
    const fenced = first.transaction(async tx => {
      await tx.send({ topic: 'out', value: 'never' })
      await second.transaction(other => other.send({ topic: 'out', value: 'a' }))
      await tx.send({ topic: 'out', value: 'never' })
    })
    await expect(fenced).rejects.toMatchObject({ codeName: 'PRODUCER_FENCED' })
    await expect(first.transaction(tx => tx.send({ topic: 'out', value: 'never' }))).rejects.toMatchObject({ codeName: 'PRODUCER_FENCED' })
    await second.transaction(tx => tx.send({ topic: 'out', value: 'b' }))
    expect(await committed(kafka, 'out')).toEqual(['a', 'b'])
  }))

test('offsets of a fenced producer are refused with an error that the caller gets', () =>
  withTopics(async kafka => {
    const [first, second] = [kafka.producer({ transactionalId: 't' }), kafka.producer({ transactionalId: 't' })]
    const consumer = kafka.consumer({ groupId: 'g', autoCommit: false })
    const fenced = first.transaction(async tx => {
      await second.transaction(other => other.send({ topic: 'out', value: 'a' }))
      await tx.commitOffsets(consumer, [{ topic: 'in', partition: 0, offset: 0 }])
    })
    await expect(fenced).rejects.toMatchObject({ codeName: 'PRODUCER_FENCED' })
  }))

test('a producer goes on after its transactional id has expired', () =>
  withTopics(async (kafka, { env }) => {
    const producer = kafka.producer({ transactionalId: 't' })
    await producer.transaction(tx => tx.send({ topic: 'out', value: 'a' }))
    await sleep(env.clock, 5000)
    const late = producer.transaction(async tx => {
      await tx.send({ topic: 'out', value: 'never' }).catch(() => undefined)
      await tx.send({ topic: 'in', value: 'never' })
    })
    await expect(late).rejects.toMatchObject({ codeName: 'INVALID_PRODUCER_ID_MAPPING' })
    await producer.transaction(tx => tx.send({ topic: 'out', value: 'b' }))
    expect(await committed(kafka, 'out')).toEqual(['a', 'b'])
  }, EXPIRES_SOON))

test('a producer whose transactional id has expired does not take it back from a newer producer', () =>
  withTopics(async (kafka, { env }) => {
    const [older, newer] = [kafka.producer({ transactionalId: 't' }), kafka.producer({ transactionalId: 't' })]
    const write = (producer: Producer, value: string) => producer.transaction(tx => tx.send({ topic: 'out', value }))
    await write(older, 'a')
    await sleep(env.clock, 5000)
    await write(newer, 'b')
    await expect(write(older, 'never')).rejects.toMatchObject({ codeName: 'INVALID_PRODUCER_ID_MAPPING' })
    await expect(write(older, 'never')).rejects.toMatchObject({ codeName: 'PRODUCER_FENCED' })
    await write(newer, 'c')
    expect(await committed(kafka, 'out')).toEqual(['a', 'b', 'c'])
  }, EXPIRES_SOON))

describe('a producer goes on after no broker has heard it for longer than the transaction timeout,', () => {
  const play = (silentWhile: 'sending' | 'committing', expected: readonly string[]) =>
    withTopics(async (kafka, { world }) => {
      const producer = kafka.producer({ transactionalId: 't', transactionTimeoutMs: 1000, deliveryTimeoutMs: 3_600_000 })
      await producer.transaction(tx => tx.send({ topic: 'out', value: 'a' }))
      const silence = () => {
        world.network.cut('client', 'broker', 'silent')
        world.schedule(20_000, 'heal', () => world.network.heal('client', 'broker'))
      }
      const unheard = producer.transaction(async tx => {
        if (silentWhile === 'sending') silence()
        await tx.send({ topic: 'out', value: 'b' })
        if (silentWhile === 'committing') silence()
      })
      if (silentWhile === 'sending') await unheard
      else await expect(unheard).rejects.toThrow('or the transaction was open for too long')
      await producer.transaction(tx => tx.send({ topic: 'out', value: 'c' }))
      expect(await committed(kafka, 'out')).toEqual(expected)
    })

  test('with the same transaction if it had not begun', () => play('sending', ['a', 'b', 'c']))
  test('with the next one if its commit was not heard', () => play('committing', ['a', 'c']))
})

test('if no broker answers a commit, the error says that the transaction may have been committed', () =>
  withTopics(async (kafka, { world }) => {
    const producer = kafka.producer({ transactionalId: 't', transactionTimeoutMs: 1000 })
    const unanswered = producer.transaction(async tx => {
      await tx.send({ topic: 'out', value: 'a' })
      world.network.cut('client', 'broker', 'silent')
    })
    const message = expect.stringContaining('the transaction may have been committed')
    await expect(unanswered).rejects.toMatchObject({ codeName: 'REQUEST_TIMED_OUT', message })
    world.network.heal('client', 'broker')
  }))

describe('a transaction that runs while its producer closes', () => {
  const play = (rest: (tx: Transaction, env: Env) => unknown, check: (ended: Promise<unknown>) => Promise<unknown>, expected: string[]) =>
    withTopics(async (kafka, { env }) => {
      const producer = kafka.producer({ transactionalId: 't' })
      const { ended } = await new Promise<{ ended: Promise<unknown> }>(resolve => {
        const running = producer.transaction(async tx => {
          await tx.send({ topic: 'out', partition: 0, value: 'a' })
          resolve({ ended: running.catch((error: Error) => error) })
          await rest(tx, env)
        })
      })
      await producer.close()
      await check(ended)
      await kafka.producer().send({ topic: 'out', partition: 0, value: 'b' })
      expect(await committed(kafka, 'out')).toEqual(expected)
    })

  test('is committed if it writes no more', () =>
    play(
      () => undefined,
      async ended => expect(await ended).toBeUndefined(),
      ['a', 'b'],
    ))
  test('is aborted at once if it would write more', () =>
    play(
      async (tx, env) => {
        await sleep(env.clock, 100)
        await tx.send({ topic: 'out', value: 'never' })
      },
      async ended => expect(await ended).toBeInstanceOf(Error),
      ['b'],
    ))
})

test('offsets are committed with the records that came from them', () =>
  withTopics(async kafka => {
    const values = Array.from({ length: 30 }, (_, i) => `${i}`.padStart(2, '0'))
    const source = kafka.producer()
    for (const [i, value] of values.entries()) await source.send({ topic: 'in', partition: i % 2, value })
    // Each copier crashes after some transactions, in the middle of one.
    for (let restarts = 0; restarts < 4; restarts++) {
      const consumer = kafka.consumer({ groupId: 'g', autoCommit: false, autoOffsetReset: 'earliest' })
      const producer = kafka.producer({ transactionalId: 'copier' })
      consumer.subscribe(['in'])
      for (let transactions = 0; transactions <= restarts + 1;) {
        const records = await consumer.poll({ maxWaitMs: 100, maxRecords: 3 })
        if (records.length === 0) continue
        const copied = producer.transaction(async tx => {
          await tx.sendBatch(records.map(({ value }) => ({ topic: 'out', value })))
          await tx.commitOffsets(consumer)
          if (++transactions > restarts + 1) throw new Error('crashed')
        })
        await copied.catch(error => expect(error.message).toBe('crashed'))
        if (restarts === 3 && (await committed(kafka, 'out')).length === values.length) break
        if (restarts === 3) transactions = 0
      }
      await consumer.close()
      await producer.close()
    }
    expect(await committed(kafka, 'out')).toEqual(values)
    const committer = kafka.consumer({ groupId: 'h' })
    await expect(kafka.producer({ transactionalId: 'x' }).transaction(tx => tx.commitOffsets(committer))).rejects.toThrow(
      'autoCommit: false',
    )
  }))

test('each transaction counts once while the leaders and the coordinator are killed', () =>
  withCluster(async cluster => {
    const { kafka } = cluster
    await kafka.admin().createTopics([{ name: 'out', numPartitions: 2 }])
    const producer = kafka.producer({ transactionalId: 't' })
    const expected: string[] = []
    const stop = { isOver: false }
    const killing = killOneByOne(cluster, stop)
    for (let i = 0; i < 60; i++) {
      const values = [0, 1].map(partition => ({ topic: 'out', partition, value: `${i}/${partition}`.padStart(4, '0') }))
      const aborts = i % 5 === 4
      const done = producer.transaction(async tx => {
        await tx.sendBatch(values)
        if (aborts) throw new Error('aborted')
      })
      await done.then(
        () => expected.push(...values.map(({ value }) => value)),
        error => expect(error.message).toBe('aborted'),
      )
      await sleep(cluster.world.env('client').clock, 100)
    }
    stop.isOver = true
    await killing
    expect(await committed(kafka, 'out')).toEqual(expected.sort())
  }))

async function killOneByOne(cluster: TestCluster, stop: { readonly isOver: boolean }): Promise<void> {
  const { clock } = cluster.world.env('client')
  for (let id = 1; !stop.isOver; id = (id % 3) + 1) {
    cluster.kill(id)
    await sleep(clock, 700)
    await cluster.start(id)
    await cluster.until('all in sync', () => (cluster.partition('out')?.isr.length ?? 3) === 3)
    await sleep(clock, 300)
  }
}
