// Each cause, made on Ottla. test/system/scenarios/why.ts makes the same ones on Apache Kafka.
import { afterAll, beforeAll, test } from 'vitest'
import { type Cluster, startCluster } from '../../../../src/index/testing.ts'
import { watched } from '../state/watched.ts'
import { CASES, play } from './cases.ts'

let cluster: Cluster
beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, config: { 'group.initial.rebalance.delay.ms': 0, 'offsets.topic.num.partitions': 2 } })
})
afterAll(() => cluster.close())

test.concurrent.for(Object.entries(CASES))('the first sentence names the cause: %s', { timeout: 90_000 }, async ([, each], { expect }) => {
  const { bootstrapServers } = cluster
  const end = await play(each, bootstrapServers, each.kind)
  try {
    await using seen = watched({ bootstrapServers }, { standstillMs: 500 })
    const firstCause = async () => (await seen.watcher.state()).groups.find(({ groupId }) => groupId === each.kind)?.causes[0]
    await expect.poll(firstCause, { timeout: 60_000 }).toMatchObject({ kind: each.kind, sentence: expect.stringMatching(each.sentence) })
  } finally {
    await end()
  }
})
