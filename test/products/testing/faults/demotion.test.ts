// A slow disk in an embedded cluster, with and without demotion, as the test and an operator see it. On virtual time.
import { expect, test } from 'vitest'
import { Kafka } from '../../../../src/client/kafka.ts'
import { sleep } from '../../../../src/env/env.ts'
import { SimWorld } from '../../../../src/env/virtual/world.ts'
import { MetricsPage } from '../../../../src/metrics/page.ts'
import { putCluster } from '../../../../src/node/monitoring/cluster-metrics.ts'
import { askStatus } from '../../../../src/products/operations/state/status.ts'
import { Cluster } from '../../../../src/products/testing/cluster.ts'
import { ClusterView } from '../../../../src/products/testing/fixtures/cluster-view.ts'
import { comeToRest, repair } from '../../../../src/products/testing/fixtures/recovery.ts'

const DELAY_MS = 200
const ON = { 'broker.demotion.enable': true }

/** Runs `body` when the disk of node 2 has been slow for 10 s of writes. */
function withSlowDisk(config: object, body: (scene: Scene) => Promise<void>): Promise<void> {
  const world = new SimWorld(1)
  const env = world.env('127.0.0.1')
  return world.run(
    async () => {
      const cluster = await Cluster.open({ nodes: 3, config: { ...config }, logger: { log: () => {} } }, undefined, undefined, env)
      const kafka = new Kafka(env, { bootstrapServers: cluster.bootstrapServers }, () => () => {})
      await kafka.admin().createTopics([{ name: 'orders', assignments: [[2, 3, 1]] }])
      const producer = kafka.producer()
      const writeMs = async () => {
        const startedMs = world.now
        await producer.send({ topic: 'orders', value: 'apples' })
        return world.now - startedMs
      }
      await cluster.slowDisk(2, { delayMs: DELAY_MS })
      for (const until = world.now + 10_000; world.now < until; await sleep(env.clock, 100)) await writeMs()
      await body({ cluster, kafka, clock: env.clock, writeMs })
      await kafka.close()
      await cluster.close()
    },
    { maxMs: 600_000 },
  )
}

interface Scene {
  readonly cluster: Cluster
  readonly kafka: Kafka
  readonly clock: Parameters<typeof sleep>[0]
  /** Writes a record, and returns the virtual time that it took. */
  writeMs(): Promise<number>
}

test('by default a node with a slow disk goes on leading, and writes wait for it', () =>
  withSlowDisk({}, async ({ cluster, writeMs }) => {
    expect(await writeMs()).toBeGreaterThan(DELAY_MS)
    expect(cluster.leaderOf('orders')).toBe(2)
  }))

test('with the setting it is demoted, writes are fast, and the status and the metrics name it', () =>
  withSlowDisk(ON, async ({ cluster, kafka, writeMs }) => {
    expect(await writeMs()).toBeLessThan(DELAY_MS / 4)
    const { nodes, concerns, underReplicated } = await askStatus(kafka.admin())
    expect(nodes.map(({ state, demotion }) => demotion?.reason ?? state)).toEqual(['up', 'disk', 'up'])
    expect(concerns).toMatchObject([{ name: 'node-demoted', subject: { nodeId: 2 } }])
    expect(underReplicated).toEqual(['orders-0'])
    await expect(cluster.moveLeader('orders', 0, { to: 2 })).rejects.toThrow('it is demoted')
    const page = new MetricsPage()
    putCluster(page, cluster.brokers[0]!.image, { isLeader: false, committedOffset: 1 } as never)
    expect(page.toString().match(/^ottla_broker_demoted.* 1$/gm)).toEqual(['ottla_broker_demoted{broker="2",reason="disk"} 1'])
  }))

test('the clean-up after a test ends the demotion', () =>
  withSlowDisk(ON, async ({ cluster, kafka, clock }) => {
    // The clean-up polls in turns at first, in which no virtual time would pass.
    const turn = (callback: () => void) => void clock.setTimer(1, callback)
    const used = {
      cluster,
      view: new ClusterView(cluster),
      clock: { now: () => clock.now(), setTimer: clock.setTimer.bind(clock), turn } as never,
    }
    await repair(used)
    await comeToRest(used)
    expect((await askStatus(kafka.admin())).concerns).toEqual([])
    expect(cluster.leaderOf('orders')).toBe(2)
  }))
