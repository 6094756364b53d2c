// The command line with a cluster of which only a minority answers. Needs `npm run build`, which `npm test` runs first.
import { expect, test } from 'vitest'
import { Kafka } from '../../../src/index/kafka.ts'
import { startCluster } from '../../../src/products/testing/cluster.ts'
import { ottla } from '../processes.ts'

test('topic describe shows the available data if some leaders do not answer', async () => {
  const cluster = await startCluster({ nodes: 3 })
  try {
    const kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers })
    await kafka.admin().createTopics([{ name: 't', assignments: [[1], [2], [3]] }])
    await kafka.close()
    await Promise.all([cluster.pause(2), cluster.pause(3)])
    const { code, out, err } = await ottla(['topic', 'describe', 't', '-b', cluster.bootstrapServers.split(',')[0]!])
    expect([code, err]).toEqual([0, ''])
    expect(out).toMatch(/^ +0 +1 +1 +1 +0 +0$/m)
    expect(out).toMatch(/^ +1 +2 +2 +2$/m)
    expect(out).toMatch(/^Offsets of partitions led by broker 2 are not known: .*did not respond/m)
    await Promise.all([cluster.resume(2), cluster.resume(3)])
  } finally {
    await cluster.close()
  }
})
