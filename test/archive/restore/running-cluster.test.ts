// Topics are restored into a cluster that runs, at their old offsets.
import { describe, expect, test } from 'vitest'
import { emptyBatch } from '../../../src/archive/restore/archived-log.ts'
import type { ArchiveRestore } from '../../../src/archive/restore/restore.ts'
import { EnvError } from '../../../src/env/env.ts'
import { Connection } from '../../../src/net/kafka/connection.ts'
import { Produce } from '../../../src/protocol/api/00-produce.ts'
import { CODEC_NONE } from '../../../src/protocol/compression.ts'
import { errorName } from '../../../src/protocol/errors.ts'
import { type BatchInput, encodeBatch } from '../../../src/protocol/records.ts'
import { RESTORE_CLIENT_ID } from '../../../src/protocol/stored/restored-batches.ts'
import { CLIENT_PORT, hostOf } from '../../node/cluster/test-cluster.ts'
import { inRestoreLab, type RestoreLab } from './restore-lab.ts'

const ORDERS = { topic: 'orders', partition: 0 }

function restoreInto(lab: RestoreLab, prefix: string, options: Partial<ArchiveRestore> = {}) {
  const bootstrapServers = lab.cluster.voters.map(id => `${hostOf(id)}:${CLIENT_PORT}`).join()
  return lab.restore({ target: { cluster: { bootstrapServers }, prefix }, ...options })
}

const topicsOf = async (lab: RestoreLab) => (await lab.kafka.admin().listTopics()).map(({ name }) => name).sort()

/** Appends to `orders` as a restore does. */
function sendRestored(lab: RestoreLab, ...batches: Buffer[]): Promise<string> {
  return sendWith(lab, null, batches)
}

async function sendWith(lab: RestoreLab, transactionalId: string | null, batches: readonly Buffer[]): Promise<string> {
  const address = { host: hostOf(lab.cluster.partition('orders')!.leader), port: CLIENT_PORT }
  const connection = await Connection.open(lab.cluster.clientEnv, { ...address, clientId: RESTORE_CLIENT_ID, timeoutMs: 5000 })
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records: Buffer.concat(batches) }] }]
  const request = { transactionalId, acks: -1, timeoutMs: 5000, topicData }
  const { responses } = await connection.request(Produce, request, { version: 12, timeoutMs: 9000 })
  connection.close()
  return errorName(responses[0]!.partitionResponses[0]!.errorCode)
}

function batchAt(baseOffset: number, others: Partial<BatchInput> = {}): Buffer {
  return encodeBatch({ records: [{ timestamp: 5, key: null, value: Buffer.from('x') }], codec: CODEC_NONE, baseOffset, ...others })
}

test('topics and groups get new names, and keep offsets, timestamps, transactions and settings', () =>
  inRestoreLab({ topics: [] }, async lab => {
    const admin = lab.kafka.admin()
    const configs = { 'cleanup.policy': 'compact,delete', 'message.timestamp.type': 'LogAppendTime' }
    await admin.createTopics([{ name: 'orders', numPartitions: 2, configs }])
    await lab.write('orders', 'a', 'b')
    await lab.share('jobs', 'orders')
    const producer = lab.kafka.producer({ transactionalId: 'shop' })
    await producer.transaction(tx => tx.send({ ...ORDERS, key: 'c', value: 'c' }))
    await producer.transaction(tx => tx.send({ ...ORDERS, key: 'o', value: 'open' }))
    await admin.deleteRecords([{ ...ORDERS, beforeOffset: 1 }])
    await admin.alterGroupOffsets('billing', [{ ...ORDERS, offset: 2 }])
    const stateLeft = { '__transaction_state-0': 2 }
    await lab.manifest({ without: { 'orders-0': 1, ...stateLeft } })

    expect(await restoreInto(lab, 'old.', { executes: false })).toMatchObject({ topics: [{ name: 'old.orders', archivedName: 'orders' }] })
    expect(await topicsOf(lab)).toEqual(['orders'])
    const { groups } = await restoreInto(lab, 'old.')
    expect(groups).toEqual([
      { groupId: 'old.billing', type: 'classic', refusal: null },
      { groupId: 'old.jobs', type: 'share', refusal: null },
    ])
    await producer.transaction(tx => tx.send({ topic: 'old.orders', partition: 0, key: 'n', value: 'new' }))
    await lab.pass(1000)
    expect(await lab.read('old.orders')).toEqual(['1:b', '2:c', '6:new'])
    expect(await lab.positions('old.billing')).toEqual(['old.orders@2'])
    expect((await lab.share('old.jobs', 'old.orders'))[0]).toBe('c')
    const [first, restored] = await Promise.all(
      ['orders', 'old.orders'].map(topic => admin.listOffsets([{ topic, partition: 0, spec: { timestamp: 0 } }])),
    )
    expect(restored).toMatchObject([{ offset: 1, timestamp: first![0]!.timestamp }])
    expect(Object.fromEntries(lab.cluster.node(1).image.configs.get('topic/old.orders')!)).toEqual(configs)
  }))

test('a deleted topic comes back under its name, with gaps and offsets beyond 2^32; an existing one is refused', () =>
  inRestoreLab({ nodeCount: 3 }, async lab => {
    const far = 3 * 2 ** 31
    for (let i = 0; i < 6; i++)
      await sendRestored(lab, emptyBatch({ baseOffset: i * 2 ** 30, endOffset: (i + 1) * 2 ** 30, leaderEpoch: 0 }))
    await sendRestored(lab, batchAt(far), batchAt(far + 10))
    await lab.kafka.admin().deleteRecords([{ ...ORDERS, beforeOffset: far }])
    await lab.manifest()
    await expect(restoreInto(lab, '')).rejects.toThrow("topic 'orders' already exists")
    await lab.kafka.admin().deleteTopics(['orders'])
    await restoreInto(lab, '', { endsRetention: true })
    lab.cluster.kill(lab.cluster.partition('orders')!.leader)
    expect(await lab.read('orders')).toEqual([`${far}:x`, `${far + 10}:x`])
    await lab.replace(1, { endsRetention: true })
    expect(await lab.read('orders')).toEqual([`${far}:x`, `${far + 10}:x`])
  }))

test.each([0, 4])('a leader that dies %i ms after the first records loses and repeats none', afterMs =>
  inRestoreLab({ nodeCount: 3 }, async lab => {
    await lab.write('orders', ...['a', 'b', 'c', 'd'].map(letter => letter.repeat(600_000)))
    await lab.manifest()
    const restoring = restoreInto(lab, 'old.')
    const sizeAtLeader = () => {
      const leader = lab.cluster.partition('old.orders')?.leader
      const { broker, image } = lab.cluster.node(leader ?? 1)
      const topic = image.topics.get('old.orders')
      const replica = topic && broker.replicas.leaderOf(topic, 0)
      return typeof replica === 'object' ? replica.log.sizeBytes : 0
    }
    await lab.cluster.until('the first records', () => sizeAtLeader() > 0)
    await lab.pass(afterMs)
    lab.cluster.kill(lab.cluster.partition('old.orders')!.leader)
    await restoring
    expect((await lab.read('old.orders')).map(text => text.slice(0, 3))).toEqual(['0:a', '1:b', '2:c', '3:d'])
  }),
)

describe('a restore that fails deletes its topics, but none with records of another client', () => {
  const TOPICS = ['clicks', 'orders', 'payments']

  /** Restores all topics, and calls `meanwhile` before the first records are read. */
  async function restoreWith(lab: RestoreLab, meanwhile: () => Promise<void>) {
    for (const topic of TOPICS) await lab.write(topic, 'a')
    await lab.manifest()
    const store = await lab.objects.open('memory')
    const get = store.get.bind(store)
    let called: Promise<void> | undefined
    store.get = async (name, range) => {
      if (name.startsWith('segments/')) await (called ??= meanwhile())
      return get(name, range)
    }
    const env = { ...lab.envOf('client'), objects: { open: async () => store } }
    return lab.restore({ target: { cluster: { bootstrapServers: `${hostOf(1)}:${CLIENT_PORT}` }, prefix: 'old.' } }, env)
  }

  test('if that client took the offsets of restored records', () =>
    inRestoreLab({ topics: TOPICS }, async lab => {
      const restoring = restoreWith(lab, async () => {
        for (const topic of ['old.orders', 'old.payments']) await lab.write(topic, 'foreign')
      })
      await expect(restoring).rejects.toThrow(/^Another client wrote to old\.\w+-0 .*: old\.orders, old\.payments\./s)
      expect(await topicsOf(lab)).toEqual(['clicks', 'old.orders', 'old.payments', 'orders', 'payments'])
      expect([await lab.read('old.orders'), await lab.read('old.payments')]).toEqual([['0:foreign'], ['0:foreign']])
    }))

  test('if the failure has another cause', () =>
    inRestoreLab({ topics: TOPICS }, async lab => {
      const restoring = restoreWith(lab, async () => {
        await lab.write('old.orders', 'foreign')
        throw new EnvError('EACCES', 'access denied')
      })
      await expect(restoring).rejects.toThrow(/^access denied\n.*: old\.orders\./)
      expect([await topicsOf(lab), await lab.read('old.orders')]).toEqual([['clicks', 'old.orders', 'orders', 'payments'], ['0:foreign']])
    }))
})

test('a group with members keeps its positions, and the report says so', () =>
  inRestoreLab({ topics: ['clicks', 'orders'] }, async lab => {
    await lab.kafka.admin().alterGroupOffsets('billing', [{ ...ORDERS, offset: 0 }])
    await lab.manifest()
    await lab.kafka.admin().deleteTopics(['orders'])
    const consumer = lab.kafka.consumer({ groupId: 'billing' })
    consumer.subscribe(['clicks'])
    await consumer.poll({ maxWaitMs: 10_000 })
    expect((await restoreInto(lab, '', { topics: ['orders'] })).groups).toMatchObject([{ refusal: 'the group has members' }])
  }))

test('the permissions that the docs name are enough', () =>
  inRestoreLab({}, async lab => {
    await lab.write('orders', 'a', 'b')
    const admin = lab.kafka.admin()
    await admin.deleteRecords([{ ...ORDERS, beforeOffset: 1 }])
    await admin.alterGroupOffsets('billing', [{ ...ORDERS, offset: 2 }])
    await lab.share('jobs', 'orders')
    await lab.manifest()
    await lab.authorize({ isOpen: true })
    const principal = 'User:ANONYMOUS'
    await admin.createAcls([
      { principal, operation: 'ALTER', resourceType: 'CLUSTER', resourceName: 'kafka-cluster' },
      { principal, operation: 'ALL', resourceType: 'TOPIC', resourceName: 'old.', patternType: 'PREFIXED' },
      { principal, operation: 'READ', resourceType: 'GROUP', resourceName: 'old.', patternType: 'PREFIXED' },
    ])
    await lab.authorize({ isOpen: false })
    expect((await restoreInto(lab, 'old.')).groups).toMatchObject([{ refusal: null }, { refusal: null }])
    expect(await lab.read('old.orders')).toEqual(['1:b'])
  }))

describe('a broker', () => {
  test('takes restored batches all or none, and only at free offsets', () =>
    inRestoreLab({}, async lab => {
      const damaged = batchAt(6)
      damaged[damaged.length - 2]! ^= 1
      const answers = [
        await sendRestored(lab, batchAt(2)),
        await sendRestored(lab, batchAt(2)),
        await sendRestored(lab, batchAt(5), batchAt(4)),
        await sendRestored(lab, batchAt(5), damaged),
        await sendRestored(lab, batchAt(5), batchAt(6).subarray(0, 65)),
        await sendRestored(lab, batchAt(2 ** 31 + 5)),
        await sendRestored(lab, batchAt(5, { producerId: 7, producerEpoch: 0, baseSequence: 0 })),
      ]
      expect(answers).toEqual(['NONE', 'OFFSET_OUT_OF_RANGE', 'OFFSET_OUT_OF_RANGE', ...Array(4).fill('INVALID_RECORD')])
      expect(await lab.read('orders')).toEqual(['2:x'])
    }))

  test('adds no partition to a transaction for them', () =>
    inRestoreLab({ topics: ['clicks', 'orders'] }, async lab => {
      const described = async () => (await lab.kafka.admin().describeTransactions(['shop']))[0]!
      await lab.kafka.producer({ transactionalId: 'shop' }).transaction(async tx => {
        await tx.send({ topic: 'clicks', value: 'a' })
        const before = await described()
        const { producerId, producerEpoch } = before
        const b = batchAt(0, { producerId, producerEpoch, baseSequence: 0, transactional: true })
        expect(await sendWith(lab, 'shop', [b])).toBe('INVALID_RECORD')
        expect(await described()).toEqual(before)
      })
    }))

  test('takes them only from a client that may alter the cluster', () =>
    inRestoreLab({}, async lab => {
      await lab.authorize({ isOpen: true })
      expect(await sendRestored(lab, batchAt(0))).toBe('NONE')
      await lab.kafka
        .admin()
        .createAcls([{ principal: 'User:admin', operation: 'ALTER', resourceType: 'CLUSTER', resourceName: 'kafka-cluster' }])
      expect(await sendRestored(lab, batchAt(1))).toBe('CLUSTER_AUTHORIZATION_FAILED')
    }))
})
