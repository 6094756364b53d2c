import { expect, test } from 'vitest'
import { openCluster, PARTITIONS } from '../../../../src/products/chaos/program-run/cluster.ts'
import type { RunSettings } from '../../../../src/products/chaos/program-run/subject.ts'
import { RequestLog } from '../../../../src/products/chaos/story/request-log.ts'

test('the broker that an experiment kills as the leader leads all results, and coordinates no group', async () => {
  const settings = { in: ['orders'], out: ['invoices'], copies: 1 } as Partial<RunSettings> as RunSettings
  const { logger } = new RequestLog({ nowMs: () => 0, idsIn: () => [] })
  const { cluster } = await openCluster({ settings, world: undefined, layout: 'one leader' }, { around: inner => inner, logger })
  try {
    const leadersOf = (topic: string) => PARTITIONS.map(partition => cluster.leaderOf(topic, partition))
    expect(leadersOf('invoices')).toEqual([3, 3, 3])
    expect(leadersOf('__consumer_offsets')).toEqual([1, 2, 1])
    expect(leadersOf('orders').sort()).toEqual([1, 2, 3])
  } finally {
    await cluster.close()
  }
})
