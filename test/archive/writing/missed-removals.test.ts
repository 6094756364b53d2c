// The archive is behind for longer than delete.retention.ms, so its segments lack a tombstone or a marker.
import { expect, test } from 'vitest'
import { restoreArchive } from '../../../src/archive/restore/restore.ts'
import { segmentsEndOf } from '../../../src/archive/writing/plan.ts'
import { HEALTHY_STORE } from '../../../src/env/virtual/objects.ts'
import { TestCluster } from '../../node/cluster/test-cluster.ts'
import { ADDRESS, ONE_NODE, withArchive } from '../archived-cluster.ts'

const properties = {
  'log.cleaner.backoff.ms': '200',
  'log.cleaner.delete.retention.ms': '500',
  'log.cleaner.min.cleanable.ratio': '0.01',
  'transaction.state.log.num.partitions': '1',
  'offsets.topic.num.partitions': '1',
}

async function keysIn({ kafka }: TestCluster): Promise<string[]> {
  const consumer = kafka.consumer({ isolationLevel: 'read_committed' })
  consumer.assign([{ topic: 't', partition: 0, position: 'earliest' }])
  const keys = new Set<string>()
  while (!keys.has('end')) for (const { key } of await consumer.poll({ maxWaitMs: 500 })) keys.add(String(key))
  await consumer.close()
  return [...keys].sort()
}

async function keysAfterRestore(cluster: TestCluster): Promise<string[]> {
  await cluster.stopAll()
  const restored = new TestCluster(cluster.world, { voters: [2], properties })
  const nodes = [{ env: cluster.world.env('node-2'), nodeId: 2, directory: '/data' }]
  await restoreArchive(cluster.clientEnv, { archive: ADDRESS, executes: true, target: { nodes } })
  await restored.startAll()
  const keys = await keysIn(restored)
  await restored.kafka.close()
  await restored.stopAll()
  return keys
}

test.each(['a deleted key', 'an aborted record'])('a restore does not bring back %s', kind =>
  withArchive(
    async archived => {
      const { cluster, server } = archived
      await archived.createTopic('t', { configs: { 'cleanup.policy': 'compact', 'internal.segment.bytes': '2048' } })
      const [plain, transactional] = [cluster.kafka.producer({ idempotent: false }), cluster.kafka.producer({ transactionalId: 'x' })]
      const fill = async (count: number) => {
        for (let i = 0; i < count; i++) {
          await plain.send({ topic: 't', key: 'filler', value: ''.padEnd(1000) })
          await archived.sleep(100)
        }
      }
      const archiveAndLeave = async () => {
        await archived.sleep(1500)
        await fill(5)
        await archived.sleep(5000)
        await archived.whole()
        server.faults = { ...HEALTHY_STORE, refusalChance: 1 }
        await fill(3)
      }
      await fill(1)
      const gone = { topic: 't', key: 'gone', value: 'a' }
      if (kind === 'a deleted key') {
        await plain.send(gone)
        await archiveAndLeave()
        await plain.send({ ...gone, value: null })
      } else {
        const aborted = transactional.transaction(async tx => {
          await tx.send(gone)
          await archiveAndLeave()
          throw new Error('aborted')
        })
        await expect(aborted).rejects.toThrow('aborted')
      }
      await transactional.transaction(tx => tx.send({ topic: 't', key: 'kept', value: 'b' }))
      await fill(40)
      server.faults = HEALTHY_STORE
      await plain.send({ topic: 't', key: 'end', value: 'c' })
      await archived.whole()
      await archived.sleep(120_000)
      await Promise.all([plain.close(), transactional.close()])
      expect(await keysAfterRestore(cluster)).toEqual(['end', 'filler', 'kept'])
    },
    { ...ONE_NODE, properties },
  ),
)

test('a restore does not bring back a key that was deleted while a slow store copied one segment after another', () =>
  withArchive(
    async archived => {
      const { cluster, server } = archived
      const configs = { 'cleanup.policy': 'compact', 'internal.segment.bytes': '2048', 'delete.retention.ms': '10000' }
      await archived.createTopic('t', { configs })
      const producer = cluster.kafka.producer({ idempotent: false })
      let keyCount = 0
      const fill = async (count: number) => {
        for (let i = 0; i < count; i++) await producer.send({ topic: 't', key: `filler ${keyCount++}`, value: ''.padEnd(1500) })
      }
      await producer.send({ topic: 't', key: 'gone', value: 'a' })
      await fill(3)
      await archived.whole()
      server.faults = { ...HEALTHY_STORE, latencyMs: [200, 200] }
      await fill(30)
      await producer.send({ topic: 't', key: 'gone', value: null })
      for (let i = 0; i < 60; i++) {
        await fill(1)
        await archived.sleep(1000)
      }
      server.faults = HEALTHY_STORE
      await producer.send({ topic: 't', key: 'end', value: 'c' })
      await archived.sleep(120_000)
      await producer.close()
      const keys = await keysAfterRestore(cluster)
      expect(keys.filter(key => !key.startsWith('filler'))).toEqual(['end'])
      expect(keys).toHaveLength(keyCount + 1)
    },
    { ...ONE_NODE, properties },
  ))

test('new segments are copied before a busy compacted log is copied anew once more', () =>
  withArchive(
    async archived => {
      const { cluster, server } = archived
      await archived.createTopic('t', { configs: { 'cleanup.policy': 'compact', 'internal.segment.bytes': '2048' } })
      const producer = cluster.kafka.producer({ idempotent: false })
      const write = (i: number) => producer.send({ topic: 't', key: `key ${i}`, value: ''.padEnd(1500) })
      for (let i = 0; i < 30; i++) await write(i)
      await archived.whole()
      // A pass over the log takes longer than delete.retention.ms, and compaction removes more keys meanwhile.
      server.faults = { ...HEALTHY_STORE, latencyMs: [100, 100] }
      for (let i = 0; i < 35; i++) {
        await write(30 + i)
        await producer.send({ topic: 't', key: `key ${i}`, value: null })
        await archived.sleep(1000)
      }
      // The log has grown from 30 to 100 records. With one new segment after each pass, the archived segments would end near 30.
      const newest = await archived.until('there is a manifest', () => true)
      expect(segmentsEndOf(archived.partitionOf(newest, 't'))).toBeGreaterThan(40)
      await producer.close()
    },
    { ...ONE_NODE, properties },
  ))
