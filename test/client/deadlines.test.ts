// Each call has one time limit for all its steps, and keeps the process alive until it ends. The times are those of the simulated world.
import { describe, expect, test } from 'vitest'
import type { Admin } from '../../src/client/admin/admin.ts'
import type { Consumer } from '../../src/client/consumer/consumer.ts'
import { Kafka } from '../../src/client/kafka.ts'
import { sleep } from '../../src/env/env.ts'
import { withNode } from '../node/test-node.ts'
import { testSeries } from '../series.ts'
import { BOOTSTRAP, fill, withTopic } from './engine/group/members.ts'

const LIMIT_MS = 5000
/** The last attempt of a call may go on for a moment. */
const LATE_MS = 500
const TARGET = { topic: 't', partition: 0 }
const RECORD = { topic: 't', value: 'x' }

/** Prepares a client while the broker is well, and returns the call that is made when it is not. */
type Prepare = (kafka: Kafka) => Promise<() => Promise<unknown>>

async function member(kafka: Kafka): Promise<Consumer> {
  const consumer = kafka.consumer({ groupId: 'g', autoOffsetReset: 'earliest', operationTimeoutMs: LIMIT_MS })
  consumer.subscribe(['t'])
  await consumer.poll({ maxWaitMs: 30_000 })
  return consumer
}

const ofMember =
  (call: (consumer: Consumer) => Promise<unknown>): Prepare =>
  async kafka => {
    const consumer = await member(kafka)
    return () => call(consumer)
  }

const ADMIN_CALLS: Readonly<Record<string, (admin: Admin) => Promise<unknown>>> = {
  createTopics: admin => admin.createTopics([{ name: 'other' }]),
  createPartitions: admin => admin.createPartitions([{ name: 't', count: 2 }]),
  deleteTopics: admin => admin.deleteTopics(['t']),
  describeCluster: admin => admin.describeCluster({ includeFencedBrokers: true }),
  describeConfigs: admin => admin.describeConfigs([{ type: 'broker', name: '1' }]),
  deleteRecords: admin => admin.deleteRecords([{ ...TARGET, beforeOffset: 'all' }]),
  listOffsets: admin => admin.listOffsets([{ ...TARGET, spec: 'latest' }]),
  listGroups: admin => admin.listGroups(),
  describeGroups: admin => admin.describeGroups(['g']),
  listGroupOffsets: admin => admin.listGroupOffsets('g'),
  alterGroupOffsets: admin => admin.alterGroupOffsets('g', [{ ...TARGET, offset: 0 }]),
  deleteGroups: admin => admin.deleteGroups(['g']),
  addUser: admin => admin.addUser({ name: 'alice', password: 'secret' }),
  listTransactions: admin => admin.listTransactions(),
  abortTransactions: admin => admin.abortTransactions(['billing']),
  listOpenTransactions: admin => admin.listOpenTransactions([TARGET]),
}

const CALLS: Readonly<Record<string, Prepare>> = {
  'the first send': async kafka => () => kafka.producer({ deliveryTimeoutMs: LIMIT_MS }).send(RECORD),
  'a later send': async kafka => {
    const producer = kafka.producer({ deliveryTimeoutMs: LIMIT_MS })
    await producer.send(RECORD)
    return () => producer.send(RECORD)
  },
  'the first transaction': async kafka => () =>
    kafka.producer({ transactionalId: 'billing', transactionTimeoutMs: LIMIT_MS }).transaction(tx => tx.send(RECORD)),
  commit: ofMember(consumer => consumer.commit()),
  commitAsync: ofMember(consumer => consumer.commitAsync()),
  committed: ofMember(consumer => consumer.committed([TARGET])),
  lag: ofMember(consumer => consumer.lag()),
  ...Object.fromEntries(
    Object.entries(ADMIN_CALLS).map(([name, call]): [string, Prepare] => [
      `admin.${name}`,
      async kafka => {
        const admin = kafka.admin({ timeoutMs: LIMIT_MS })
        await admin.listOffsets([{ ...TARGET, spec: 'latest' }])
        return () => call(admin)
      },
    ]),
  ),
}

const CLOSES: Readonly<Record<string, Prepare>> = {
  'a member of a group': ofMember(consumer => consumer.close({ timeoutMs: LIMIT_MS })),
  'a member that writes to its dead-letter topic': async kafka => {
    const consumer = await member(kafka)
    consumer.seek({ ...TARGET, position: 'earliest' })
    let run: Promise<unknown>
    const fail = await new Promise<(error: Error) => void>(resolve => {
      run = consumer.run({ each: () => new Promise((_, reject) => resolve(reject)), deadLetterTopic: 'failed' }).catch(() => undefined)
    })
    return () => {
      fail(new Error('no apples'))
      return Promise.all([consumer.close({ timeoutMs: LIMIT_MS }), run])
    }
  },
  'a producer with a running transaction': async kafka => {
    const producer = kafka.producer({ transactionalId: 'billing' })
    const send = await new Promise<() => void>(resolve => {
      const work = producer.transaction(async tx => {
        await tx.send(RECORD)
        await new Promise<void>(goOn => resolve(goOn))
        await tx.send(RECORD)
      })
      work.catch(() => undefined)
    })
    return () => {
      send()
      return producer.close({ timeoutMs: LIMIT_MS })
    }
  },
}

/** @returns how the call ended, how long it took, and whether the process could have ended meanwhile */
async function measure(prepare: Prepare, how: 'silent' | 'refusing') {
  let seen = { outcome: '', tookMs: 0, wasUnheld: false }
  await withNode(
    async scene => {
      const { world } = scene
      const producing = await withTopic(scene, 't', 1)
      await fill(producing, 't', 1, 0, 3)
      let holdCount = 0
      const hold = () => {
        holdCount++
        return () => void holdCount--
      }
      const env = world.env('client')
      const kafka = new Kafka(env, { bootstrapServers: BOOTSTRAP, onConnectivity: () => undefined }, hold)
      const call = await prepare(kafka)
      world.network.cut('client', 'broker', how)
      if (how === 'refusing') world.network.reset('client', 'broker')
      const startedAtMs = world.now
      const end = (outcome: string) => void (seen = { ...seen, outcome, tookMs: world.now - startedAtMs })
      call().then(
        () => end('resolved'),
        () => end('rejected'),
      )
      for (await sleep(env.clock, 10); seen.outcome === ''; await sleep(env.clock, 10)) seen.wasUnheld ||= holdCount === 0
      await Promise.all([kafka.close(), producing.close()])
      world.network.heal('client', 'broker')
    },
    { 'group.initial.rebalance.delay.ms': '0' },
  )
  return seen
}

describe.each([
  ['is silent', 'silent'],
  ['refuses connections', 'refusing'],
] as const)('if the broker %s,', (_, how) => {
  testSeries(Object.keys(CALLS))('%s fails in time', async name => {
    const { tookMs, ...seen } = await measure(CALLS[name]!, how)
    expect(seen).toEqual({ outcome: 'rejected', wasUnheld: false })
    expect(tookMs).toBeLessThanOrEqual(LIMIT_MS + LATE_MS)
  })

  testSeries(Object.keys(CLOSES))('%s closes in time', async name => {
    const { tookMs, ...seen } = await measure(CLOSES[name]!, how)
    expect(seen).toEqual({ outcome: 'resolved', wasUnheld: false })
    expect(Math.floor(tookMs)).toBeLessThanOrEqual(LIMIT_MS)
  })

  test('a transaction whose record fails is not aborted for longer than it can last', async () => {
    const { outcome, tookMs } = await measure(async kafka => {
      const producer = kafka.producer({ transactionalId: 'billing', transactionTimeoutMs: LIMIT_MS })
      await producer.transaction(tx => tx.send(RECORD))
      return () => producer.transaction(tx => tx.send(RECORD))
    }, how)
    expect(outcome).toBe('rejected')
    expect(tookMs).toBeLessThanOrEqual(LIMIT_MS + 2 * LATE_MS)
  })
})

test('a consumer whose function never ends commits the records before it, and leaves its group in time', () =>
  withNode(async scene => {
    const kafka = await withTopic(scene, 't', 1)
    await fill(kafka, 't', 1, 0, 3)
    const consumer = kafka.consumer({ groupId: 'g', autoOffsetReset: 'earliest' })
    consumer.subscribe(['t'])
    await new Promise(isStuck => void consumer.run({ each: ({ offset }) => (offset < 2 ? undefined : new Promise(isStuck)) }))
    const startedAtMs = scene.world.now
    await consumer.close({ timeoutMs: LIMIT_MS })
    expect(scene.world.now - startedAtMs).toBeLessThanOrEqual(LIMIT_MS)
    expect(await kafka.admin().listGroupOffsets('g')).toMatchObject([{ offset: 2 }])
    expect(await kafka.admin().describeGroups(['g'])).toMatchObject([{ state: 'Empty' }])
    await kafka.close()
  }))
