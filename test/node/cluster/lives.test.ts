// Nodes of a cluster start, stop and crash, in any order and at any moment.
import { describe, expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { testSeries } from '../../series.ts'
import { hostOf, type TestCluster, withCluster } from './test-cluster.ts'

async function topic(cluster: TestCluster, name: string): Promise<void> {
  await cluster.kafka.admin().createTopics([{ name, assignments: [[1, 2, 3]] }])
}

const allInSync = (cluster: TestCluster) => () =>
  cluster.nodes.every(({ nodeId }) => cluster.partition('t', 0, nodeId)?.isr.length === 3) && cluster.nodes.length === 3

describe('a node that is closed', () => {
  test('passes its leaderships on first, so that a producer waits for a single response only', async () => {
    await withCluster(async cluster => {
      await topic(cluster, 't')
      const producer = cluster.kafka.producer()
      await producer.send({ topic: 't', value: 'before' })
      const waits: number[] = []
      let running = true
      const producing = (async () => {
        while (running) {
          const sentAt = cluster.world.now
          await producer.send({ topic: 't', value: 'x' })
          waits.push(cluster.world.now - sentAt)
          await sleep(cluster.clientEnv.clock, 5)
        }
      })()
      for (const id of [1, 2, 3]) {
        const startedAt = cluster.world.now
        await cluster.stop(id)
        expect(cluster.world.now - startedAt).toBeLessThan(500)
        expect([1, 2, 3].filter(other => other !== id)).toContain(cluster.partition('t', 0, id === 1 ? 2 : 1)!.leader)
        await cluster.start(id)
        await cluster.until('all in sync', allInSync(cluster))
      }
      running = false
      await producing
      expect(Math.max(...waits)).toBeLessThan(400)
    })
  })

  testSeries([1, 2, 3])('stops soon when all others stop too, and all start again (seed %i)', async seed => {
    await withCluster(
      async cluster => {
        await topic(cluster, 't')
        await cluster.kafka.producer().send({ topic: 't', value: 'x' })
        const closedAt = cluster.world.now
        await cluster.stopAll()
        expect(cluster.world.now - closedAt).toBeLessThan(4000)
        await cluster.startAll()
        await cluster.until('all in sync', allInSync(cluster))
      },
      { seed },
    )
  })

  test('stops although no controller can be elected', async () => {
    await withCluster(async cluster => {
      await topic(cluster, 't')
      cluster.kill(1)
      cluster.kill(2)
      const closedAt = cluster.world.now
      await cluster.stop(3)
      expect(cluster.world.now - closedAt).toBeLessThan(2500)
    })
  })
})

describe('a cluster', () => {
  testSeries([1, 2, 3, 4, 5, 6, 7, 8])('is formed once, even if nodes crash meanwhile (seed %i)', async seed => {
    await withCluster(
      async cluster => {
        const random = cluster.world.stream('deaths')
        const startForGood = async (id: number) => {
          for (let life = 0; life < 3; life++) {
            cluster.start(id).catch(() => {})
            await sleep(cluster.clientEnv.clock, random.fraction() * 150)
            cluster.kill(id, { power: random.fraction() < 0.5 })
            await sleep(cluster.clientEnv.clock, random.fraction() * 50)
          }
          await cluster.start(id)
        }
        await Promise.all([1, 2, 3].map(startForGood))
        expect(new Set(cluster.nodes.map(({ clusterId }) => clusterId)).size).toBe(1)
        await topic(cluster, 't')
        await cluster.until('all in sync', allInSync(cluster))
      },
      { seed, starts: false },
    )
  })

  testSeries([1, 2, 3, 4])('has every acknowledged record after a power cut of all nodes (seed %i)', async seed => {
    await withCluster(
      async cluster => {
        await topic(cluster, 't')
        const producer = cluster.kafka.producer()
        await Promise.all(Array.from({ length: 200 }, (_, i) => producer.send({ topic: 't', value: `${i}` })))
        for (const id of [1, 2, 3]) cluster.kill(id, { power: true })
        await cluster.startAll()
        await cluster.until('all in sync', allInSync(cluster))
        const ends = cluster.nodes.map(({ broker }) => [...broker.replicas.all()][0]!.log.logEndOffset)
        expect(new Set(ends).size).toBe(1)
        expect(ends[0]).toBeGreaterThanOrEqual(200)
      },
      { seed },
    )
  })

  test('works while one node is disconnected, and accepts it again', async () => {
    await withCluster(async cluster => {
      await topic(cluster, 't')
      for (const id of [1, 2, 3]) {
        cluster.isolate(id)
        await cluster.until('it is fenced', () => {
          const witness = cluster.node(id === 1 ? 2 : 1)
          return witness.image.brokers.get(id)!.fenced
        })
        cluster.heal()
        await cluster.until('all in sync', allInSync(cluster))
      }
    })
  })

  test('replaces a crashed leader within half a second', async () => {
    const times: number[] = []
    for (let seed = 1; seed <= 6; seed++) {
      await withCluster(
        async cluster => {
          await topic(cluster, 't')
          await cluster.until('node 1 knows of it', () => cluster.partition('t') !== undefined)
          const { leader } = cluster.partition('t')!
          const producer = cluster.kafka.producer({ deliveryTimeoutMs: 10_000 })
          await producer.send({ topic: 't', value: 'before' })
          const killedAt = cluster.world.now
          cluster.kill(leader)
          await producer.send({ topic: 't', value: 'after' })
          times.push(cluster.world.now - killedAt)
        },
        { seed },
      )
    }
    expect(Math.max(...times)).toBeLessThan(500)
  })
})

test('a client that connects before there is a controller is disconnected after some seconds, and served later', async () => {
  await withCluster(
    async cluster => {
      const opening = cluster.start(1)
      await sleep(cluster.clientEnv.clock, 1000)
      const topics = cluster.kafka.admin().listTopics({ timeoutMs: 20_000 })
      await sleep(cluster.clientEnv.clock, 5000)
      const others = [cluster.start(2), cluster.start(3)]
      expect(await topics).toEqual([])
      await Promise.all([opening, ...others])
      expect(cluster.nodes.map(({ listeners }) => listeners[0]!.host)).toEqual([1, 2, 3].map(hostOf))
    },
    { starts: false },
  )
})
