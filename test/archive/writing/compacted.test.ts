// Compaction removes a value because its key has a newer one. The archive must keep the old value until it can restore the newer one.
import { expect, test } from 'vitest'
import { segmentsOf, sizeOf } from '../../../src/archive/format/catalogue.ts'
import { HEALTHY_STORE } from '../../../src/env/virtual/objects.ts'
import { numbers, ONE_NODE, SMALL_SEGMENTS, withArchive } from '../archived-cluster.ts'

const COMPACTED = { 'cleanup.policy': 'compact', 'internal.segment.bytes': '200000', 'min.cleanable.dirty.ratio': '0.01' }
const properties = { 'log.cleaner.backoff.ms': '1000' }
const large = (values: string[]) => values.map(value => value.padEnd(50_000))

test('a key keeps its value if the store has space for compacted segments, but not for the newer value', () =>
  withArchive(
    async archived => {
      const { server } = archived
      await archived.createTopic('t', { configs: COMPACTED })
      await archived.produce('t', large(['old']), () => 'key')
      await archived.whole()
      server.faults = { ...HEALTHY_STORE, capacityBytes: server.sizeBytes + 40_000 }
      await archived.produce('t', large(numbers(20)), () => 'key')
      await archived.sleep(10_000)
      const behind = await archived.until('it is behind', ({ manifest }) => !manifest.isConsistent)
      expect((await archived.valuesOf(archived.partitionOf(behind, 't'))).map(value => value.trim())).toEqual(['old'])

      server.faults = HEALTHY_STORE
      await archived.whole()
      const replaced = await archived.until('it has segments', each => segmentsOf(archived.partitionOf(each, 't')).at(-1)?.endOffset === 18)
      expect((await archived.valuesOf(archived.partitionOf(replaced, 't'))).map(value => value.trim())).toEqual(numbers(4, 16))
    },
    { ...ONE_NODE, properties },
  ))

test('a key keeps its value while a restore would abort the transaction with the newer value', () =>
  withArchive(
    async archived => {
      const { cluster } = archived
      await archived.createTopic('t', { configs: { ...COMPACTED, 'min.compaction.lag.ms': '10000' } })
      await archived.createTopic('offline', { replicationFactor: 1 })
      const producer = cluster.kafka.producer({ transactionalId: 'x' })
      const write = (value: string) => producer.transaction(transaction => transaction.send({ topic: 't', key: 'key', value }))
      await write('old')
      await archived.whole()
      const { leader } = cluster.partition('offline')!
      await cluster.stop(leader)
      for (const value of large(numbers(40))) await write(value)
      await producer.close()
      await archived.sleep(90_000)
      const inconsistent = await archived.until('it is not consistent', ({ manifest }) => !manifest.isConsistent)
      const values = (await archived.valuesOf(archived.partitionOf(inconsistent, 't'))).map(value => value.trim())
      expect([values[0], values.at(-1)]).toEqual(['old', '39'])

      await cluster.start(leader)
      await archived.until('it has shrunk', each => sizeOf(archived.partitionOf(each, 't').extents) < 1_000_000)
    },
    { properties },
  ))

test('a damaged segment is repaired from the compacted log while another partition has no leader', () =>
  withArchive(
    async archived => {
      const { cluster } = archived
      await archived.createTopic('t', { configs: { ...COMPACTED, ...SMALL_SEGMENTS, 'min.compaction.lag.ms': '10000' } })
      await archived.createTopic('offline', { replicationFactor: 1 })
      await archived.produce('t', numbers(60), i => (i === 0 ? 'first' : 'key'))
      await archived.sleep(20_000)
      const { name } = archived.partitionOf(await archived.whole(), 't').extents[0]!
      await cluster.stop(cluster.partition('offline')!.leader)
      archived.flip(name)
      const repaired = await archived.until('it is repaired', each => archived.partitionOf(each, 't').extents[0]!.name !== name)
      const values = await archived.valuesOf(archived.partitionOf(repaired, 't'))
      expect([repaired.manifest.isConsistent, values[0], values.at(-1)]).toEqual([false, '0', '59'])
    },
    { properties },
  ))

test('compacted segments do not wait for a record above a stuck high watermark', () =>
  withArchive(
    async archived => {
      const { cluster, server } = archived
      await archived.createTopic('t', { configs: { ...COMPACTED, ...SMALL_SEGMENTS, 'min.insync.replicas': '3' } })
      await archived.produce('t', ['old'], () => 'key')
      await archived.whole()
      server.faults = { ...HEALTHY_STORE, refusalChance: 1 }
      await archived.produce('t', numbers(60), () => 'key')
      await archived.sleep(5000)
      await cluster.stop((cluster.partition('t')!.leader % 3) + 1)
      const producer = cluster.kafka.producer({ acks: 1, idempotent: false })
      await producer.send({ topic: 't', key: 'key', value: 'not committed' })
      await producer.close()
      server.faults = HEALTHY_STORE
      const replaced = await archived.until('it has segments', each => segmentsOf(archived.partitionOf(each, 't')).length > 0)
      expect((await archived.valuesOf(archived.partitionOf(replaced, 't'))).at(-1)).toBe('59')
    },
    { properties },
  ))
