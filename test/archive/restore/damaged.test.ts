// Restores of an archive with damaged objects, and of one whose store is away.
import { describe, expect, test } from 'vitest'
import { partitionIn } from '../../../src/archive/format/catalogue.ts'
import { readRestorePoint } from '../../../src/archive/format/manifests.ts'
import { descriptionName, writerEpochName } from '../../../src/archive/format/names.ts'
import { EnvError } from '../../../src/env/env.ts'
import { listAll, type ObjectStore } from '../../../src/env/objects.ts'
import * as batch from '../../../src/protocol/batch.ts'
import { CLIENT_PORT, hostOf } from '../../node/cluster/test-cluster.ts'
import { ADDRESS, inRestoreLab, type RestoreLab } from './restore-lab.ts'

const SKIP = { skipsDamaged: true }
const PREVIEW = { target: { directory: '/again', nodeCount: 1 }, executes: false }

/** Archives the cluster. @returns functions that damage the archive */
async function archived(lab: RestoreLab, cut: Parameters<RestoreLab['manifest']>[0] = {}) {
  const manifest = await lab.manifest(cut)
  const store = await lab.objects.open(ADDRESS)
  const { catalogue } = await readRestorePoint(store, manifest)
  const { topics } = lab.cluster.nodes[0]!.image
  const objectOf = (topic: string) => partitionIn(catalogue, { topicId: topics.get(topic)!.topicId, partition: 0 })!.extents[0]!.name
  /** Flips a bit in the last byte of some batches. A negative index counts from the end. */
  async function flip(topic: string, ...indexes: number[]): Promise<void> {
    const bytes = Buffer.from(await store.get(objectOf(topic)))
    const ends: number[] = []
    for (let p = 0; p < bytes.length;) ends.push((p += batch.batchSize(bytes, p)))
    for (const index of indexes) bytes[ends.at(index)! - 1]! ^= 1
    await store.put(objectOf(topic), bytes)
  }
  return { manifest, store, objectOf, flip }
}

async function transact(lab: RestoreLab, ...values: string[]): Promise<void> {
  const producer = lab.kafka.producer({ transactionalId: 'shop' })
  for (const value of values) {
    const ended = producer.transaction(async transaction => {
      await transaction.send({ topic: 'orders', partition: 0, value })
      if (value === 'aborted') throw new Error(value)
    })
    await ended.catch((error: Error) => expect(error.message).toBe('aborted'))
  }
  await producer.close()
}

describe('damaged records', () => {
  test('they refuse the restore, and the message names the flag', () =>
    inRestoreLab({}, async lab => {
      await lab.write('orders', 'a', 'b')
      await (await archived(lab)).flip('orders', 1)
      await expect(lab.restore({ ...PREVIEW, executes: true })).rejects.toThrow(/orders-0 cannot be restored: segments.* --skip-damaged/)
    }))

  test('three new nodes serve and replicate a log with holes at its start, in its middle and at its end', () =>
    inRestoreLab({}, async lab => {
      await lab.write('orders', 'a', 'b', 'c', 'd', 'e')
      const { flip, objectOf } = await archived(lab)
      await flip('orders', 0, 2, 4)
      const cause = expect.stringContaining(objectOf('orders'))
      const missing = [0, 2, 4].map(offset => ({ firstOffset: offset, lastOffset: offset, cause }))
      const damage = { damagedPartitions: [{ topic: 'orders', partition: 0, missing, aborted: [] }], mayHavePartialTransactions: false }
      expect(await lab.restore({ ...PREVIEW, ...SKIP })).toMatchObject(damage)
      expect(await lab.replace(3, { ...SKIP, replicationFactor: 2 })).toMatchObject(damage)
      await lab.write('orders', 'f')
      expect(await lab.read('orders')).toEqual(['1:b', '3:d', '5:f'])

      const admin = lab.kafka.admin()
      const { replicas } = (await admin.describeTopics(['orders']))[0]!.partitions[0]!
      const other = [1, 2, 3].find(id => !replicas.includes(id))!
      await admin.alterPartitionReassignments([{ topic: 'orders', partition: 0, replicas: [other] }])
      while ((await admin.listPartitionReassignments()).length > 0) await lab.pass(500)
      expect(await lab.read('orders')).toEqual(['1:b', '3:d', '5:f'])
    }))

  test('a lost abort marker aborts its transaction, in a running cluster and in a new one', () =>
    inRestoreLab({}, async lab => {
      await transact(lab, 'first', 'aborted', 'last')
      await (await archived(lab)).flip('orders', 3)
      const target = { cluster: { bootstrapServers: `${hostOf(1)}:${CLIENT_PORT}` }, prefix: 'old.' }
      const aborted = [{ firstOffset: 2, lastOffset: 2 }]
      expect(await lab.restore({ target, ...SKIP })).toMatchObject({ damagedPartitions: [{ aborted }], mayHavePartialTransactions: true })
      expect(await lab.read('old.orders')).toEqual(['0:first', '4:last'])
      await lab.replace(1, SKIP)
      expect(await lab.read('orders')).toEqual(['0:first', '4:last'])
    }))

  test('a lost commit of a group costs only that commit', () =>
    inRestoreLab({}, async lab => {
      await lab.write('orders', 'a', 'b')
      for (const [groupId, offset] of [
        ['billing', 1],
        ['billing', 2],
        ['audit', 2],
      ] as const)
        await lab.kafka.admin().alterGroupOffsets(groupId, [{ topic: 'orders', partition: 0, offset }])
      await (await archived(lab)).flip('__consumer_offsets', -2)
      expect(await lab.replace(1, SKIP)).toMatchObject({ damagedPartitions: [{ topic: '__consumer_offsets' }] })
      expect([await lab.positions('billing'), await lab.positions('audit')]).toEqual([['orders@1'], ['orders@2']])
      expect(await lab.read('orders')).toEqual(['0:a', '1:b'])
    }))

  test('a decision to commit does not count for the next transaction if the records between them are lost', () =>
    inRestoreLab({}, async lab => {
      await transact(lab, 'first', 'aborted')
      // The manifest ends before the abort. Its last two states are CompleteCommit of the first transaction, and Ongoing of the second.
      const { flip } = await archived(lab, { without: { 'orders-0': 1, '__transaction_state-0': 2 } })
      await flip('__transaction_state', -1, -2)
      const report = await lab.replace(1, SKIP)
      expect(report).toMatchObject({ transactions: { committed: 0, aborted: 1 }, mayHavePartialTransactions: true })
      expect(await lab.read('orders')).toEqual(['0:first'])
    }))

  test.each([false, true])('a damaged description costs nothing (skipsDamaged: %s)', skipsDamaged =>
    inRestoreLab({}, async lab => {
      await transact(lab, 'first', 'aborted')
      const { store, objectOf } = await archived(lab)
      await store.put(descriptionName(objectOf('orders')), Buffer.from('damaged'))
      const whole = { damagedPartitions: [], mayHavePartialTransactions: false, replacedMetadata: null }
      expect(await lab.replace(1, { skipsDamaged })).toMatchObject(whole)
      expect(await lab.read('orders')).toEqual(['0:first'])
    }),
  )
})

describe('other damaged objects', () => {
  test('earlier metadata stand in for lost ones, and a topic that they do not know keeps its records', () =>
    inRestoreLab({}, async lab => {
      const first = await lab.manifest()
      await lab.kafka.admin().createTopics([{ name: 'clicks', numPartitions: 2 }])
      await lab.kafka.admin().createPartitions([{ name: 'orders', count: 3 }])
      await Promise.all([lab.write('orders', 'a'), lab.write('clicks', 'b')])
      const { manifest, store } = await archived(lab)
      await store.delete(manifest.metadata)
      expect(await lab.restore(PREVIEW)).toMatchObject({ timeMs: first.timeMs })
      const { timeMs, topics, replacedMetadata } = await lab.replace(1, SKIP)
      expect([timeMs, topics.map(({ partitions }) => partitions.length)]).toEqual([manifest.timeMs, [3, 2]])
      expect(replacedMetadata).toMatchObject({ object: first.metadata, isLater: false, unnamedTopics: [topics[1]!.name] })
      expect([await lab.read('orders'), await lab.read(topics[1]!.name)]).toEqual([['0:a'], ['0:b']])
    }))

  test('later metadata stand in if they know more topics, and without any the restore is refused', () =>
    inRestoreLab({}, async lab => {
      const first = await lab.manifest()
      await lab.kafka.admin().createTopics([{ name: 'clicks', numPartitions: 1 }])
      const [{ manifest, store }, last] = [await archived(lab), await lab.manifest()]
      await store.delete(manifest.metadata)
      const replacedMetadata = { object: last.metadata, isLater: true, unnamedTopics: [] }
      expect(await lab.restore({ ...PREVIEW, ...SKIP, atMs: manifest.timeMs })).toMatchObject({ timeMs: manifest.timeMs, replacedMetadata })
      for (const { metadata } of [first, last]) await store.delete(metadata)
      await expect(lab.restore({ ...PREVIEW, ...SKIP })).rejects.toThrow('No other object under metadata/ is intact')
    }))

  test.each(['damaged', 'missing'])('an archive whose only writer epoch is %s is not taken for an empty one', how =>
    inRestoreLab({}, async lab => {
      const { manifest, store } = await archived(lab)
      await (how === 'missing' ? store.delete(writerEpochName(1)) : store.put(writerEpochName(1), Buffer.from('damaged')))
      await expect(lab.restore(PREVIEW)).rejects.toMatchObject({ code: 'ECORRUPT', message: expect.stringContaining('--skip-damaged') })
      expect(await lab.restore({ ...PREVIEW, ...SKIP })).toMatchObject({ timeMs: manifest.timeMs })
    }),
  )
})

describe('no backup, and no answer', () => {
  /** Previews a restore from a store whose listings fail while `isAway` says so. */
  async function previewWith(lab: RestoreLab, isAway: (call: number) => boolean) {
    const [store, env] = [await lab.objects.open(ADDRESS), lab.envOf('client')]
    let count = 0
    const failing: ObjectStore = Object.assign(await lab.objects.open(ADDRESS), {
      list: (options =>
        isAway(count++) ? Promise.reject(new EnvError('ECONNREFUSED', 'away')) : store.list(options)) as ObjectStore['list'],
    })
    return lab.restore(PREVIEW, { ...env, objects: { open: async () => failing } })
  }

  test('only an address without manifests and records has no backup', () =>
    inRestoreLab({}, async lab => {
      await expect(lab.restore(PREVIEW)).rejects.toMatchObject({ code: 'ENOENT', isWithoutBackup: true })
      await lab.write('orders', 'a')
      const { store } = await archived(lab)
      for await (const { name } of listAll(store, 'notes/')) await store.delete(name)
      expect(await lab.restore(PREVIEW).catch(error => [error.code, 'isWithoutBackup' in error])).toEqual(['ENOENT', false])
      for await (const { name } of listAll(store, 'segments/')) await store.delete(name)
      await expect(lab.restore(PREVIEW)).rejects.toMatchObject({ isWithoutBackup: true })
    }))

  test.each([0, 1, 2])('an outage at listing %i is waited out', from =>
    inRestoreLab({}, async lab => {
      const { timeMs } = await lab.manifest()
      expect(await previewWith(lab, call => call >= from && call < from + 4)).toMatchObject({ timeMs })
    }),
  )

  test('a store that never answers ends the restore with its error', () =>
    inRestoreLab({}, lab => expect(previewWith(lab, () => true)).rejects.toMatchObject({ code: 'ECONNREFUSED' })))
})
