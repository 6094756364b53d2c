// A run of `ottla chaos run` without a command, on virtual time.
import { expect, test } from 'vitest'
import { Kafka } from '../../../../src/client/kafka.ts'
import { sleep } from '../../../../src/env/env.ts'
import { SimWorld } from '../../../../src/env/virtual/world.ts'
import { type BreakableCluster, ClusterRun } from '../../../../src/products/chaos/cluster-run/run.ts'
import { Cluster } from '../../../../src/products/testing/cluster.ts'

test.each([
  ['takes writes again', '1000000', undefined],
  ['never takes a write again', '1', expect.stringMatching(/^no record was acknowledged since the last fault/)],
])('writes from before a fault took effect do not count for a cluster that %s', async (_, bytesAfterwards, undecided) => {
  const world = new SimWorld(1)
  const env = world.env('127.0.0.1')
  const play = async () => {
    const nodes = await Cluster.open({ nodes: 1, logger: { log: () => {} } }, undefined, undefined, env)
    const kafka = new Kafka(env, { bootstrapServers: nodes.bootstrapServers }, () => () => {})
    const cluster: BreakableCluster = {
      leads: [],
      async do(action) {
        await sleep(env.clock, 100)
        const value = action === 'pause' ? '1' : bytesAfterwards
        const operations = [{ operation: 'set', name: 'max.message.bytes', value }] as const
        await kafka.admin().incrementalAlterConfigs([{ type: 'topic', name: run.topic, operations }])
      },
    }
    const run: ClusterRun = new ClusterRun(env, kafka, {
      command: 'ottla chaos run',
      nodes: 1,
      durationMs: 300,
      schedule: [{ fault: 'pause', node: 1, atMs: 100, lastsMs: 200 }],
      hasTransactions: false,
      cluster,
      interrupted: sleep(env.clock, 3000),
      onProgress: () => {},
    })
    const record = await run.play()
    await kafka.close()
    await nodes.close()
    return record
  }
  expect(await world.run(play, { maxMs: 600_000 })).toMatchObject({ undecided, anomalies: [] })
})
