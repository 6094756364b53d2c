// Compaction removes a value because its key has a newer one. The archive must keep the old value until it can restore the newer one.
import { expect, test } from 'vitest'
import { segmentsOf, sizeOf } from '../../../src/archive/format/catalogue.ts'
import { HEALTHY_STORE } from '../../../src/env/virtual/objects.ts'
import { numbers, ONE_NODE, withArchive } from '../archived-cluster.ts'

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
