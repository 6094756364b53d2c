// A laptop that sleeps freezes its nodes and their clients together. The monotonic clock goes on on a Mac, and stops on Linux.
import { expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { hostOf, withCluster } from './test-cluster.ts'

const FROZEN_MS = 120_000
const PARTITIONS = [0, 1, 2]

test.each(['goes on', 'stops'])('a cluster that was frozen for two minutes resumes, with no loss or new leader, if the clock %s', kind =>
  withCluster(
    async cluster => {
      const { world, kafka, clientEnv } = cluster
      const producer = kafka.producer({ deliveryTimeoutMs: 2 * FROZEN_MS })
      const consumer = kafka.consumer({ groupId: 'readers', autoOffsetReset: 'earliest' })
      const read: string[] = []
      consumer.subscribe(['orders'])
      void consumer.run({ each: ({ value }) => void read.push(String(value)) })
      const write = (value: string) => producer.sendBatch(PARTITIONS.map(partition => ({ topic: 'orders', partition, value })))
      await write('before')
      await cluster.until('the consumer reads', () => read.length === PARTITIONS.length)
      const leadership = () => PARTITIONS.map(partition => cluster.partition('orders', partition))
      const before = structuredClone(leadership())

      const inFlight = write('during')
      await sleep(clientEnv.clock, 1)
      const awakeMs = world.now + FROZEN_MS
      for (const name of [...cluster.voters.map(hostOf), 'client']) {
        if (kind === 'stops') world.host(name).suspend(FROZEN_MS)
        else world.host(name).pausedUntil = awakeMs
      }
      await inFlight
      await write('later')
      await cluster.until('the consumer reads again', () => read.length >= 3 * PARTITIONS.length)
      expect(world.now - awakeMs).toBeLessThan(5000)

      await sleep(clientEnv.clock, 20_000)
      expect(read.sort()).toEqual(['before', 'during', 'later'].flatMap(value => PARTITIONS.map(() => value)))
      expect(leadership()).toEqual(before)
    },
    { properties: { 'num.partitions': String(PARTITIONS.length) } },
  ),
)
