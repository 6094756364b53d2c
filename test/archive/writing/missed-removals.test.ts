// The store is away for longer than delete.retention.ms, so the archive never gets a tombstone or a marker.
import { expect, test } from 'vitest'
import { restoreArchive } from '../../../src/archive/restore/restore.ts'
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
      await cluster.stopAll()

      const restored = new TestCluster(cluster.world, { voters: [2], properties })
      const nodes = [{ env: cluster.world.env('node-2'), nodeId: 2, directory: '/data' }]
      await restoreArchive(cluster.clientEnv, { archive: ADDRESS, executes: true, target: { nodes } })
      await restored.startAll()
      expect(await keysIn(restored)).toEqual(['end', 'filler', 'kept'])
      await restored.kafka.close()
      await restored.stopAll()
    },
    { ...ONE_NODE, properties },
  ),
)
