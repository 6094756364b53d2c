// Time limits between nodes on a machine that is too busy to run them in time.
import { describe, expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { testSeries } from '../../series.ts'
import { hostOf, type TestCluster, withCluster } from './test-cluster.ts'

const MINUTE_MS = 60_000

/** Each node runs for a moment, and then waits for a processor: mostly for a short time, at most for 1.6 s. @returns ends it */
function makeBusy({ world }: TestCluster, ids: readonly number[]): () => void {
  let isBusy = true
  for (const id of ids) {
    const random = world.stream(`busy ${id}`)
    const starve = () => {
      if (!isBusy) return
      const waitMs = 1600 * random.fraction() ** 2
      world.host(hostOf(id)).pausedUntil = world.now + waitMs
      world.schedule(waitMs + 5 + 45 * random.fraction(), 'busy', starve)
    }
    starve()
  }
  return () => void (isBusy = false)
}

/** Writes to all partitions until the returned function is called. */
async function load({ kafka, clientEnv }: TestCluster): Promise<() => Promise<void>> {
  await kafka.admin().createTopics([{ name: 'orders', numPartitions: 3, replicationFactor: 3 }])
  const producer = kafka.producer()
  let isOver = false
  const writing = [0, 1, 2].map(async partition => {
    while (!isOver) {
      await producer.send({ topic: 'orders', partition, value: 'a' })
      await sleep(clientEnv.clock, 200)
    }
  })
  return async () => {
    isOver = true
    await Promise.all(writing)
  }
}

/** Numbers that grow with each election, each fencing and each change of an in-sync set. */
function changesOf(cluster: TestCluster) {
  const { quorum, image } = cluster.node(1)
  return { quorumEpoch: quorum.epoch, partitionEpochs: image.topics.get('orders')!.partitions.map(({ partitionEpoch }) => partitionEpoch) }
}

async function fencedAfterMs(cluster: TestCluster, id: number, o: { readonly silent: boolean }): Promise<number> {
  const killedAt = cluster.world.now
  cluster.kill(id, o)
  await cluster.until(`broker ${id} is fenced`, () => cluster.nodes.some(({ image }) => image.brokers.get(id)!.fenced))
  return cluster.world.now - killedAt
}

const pass = ({ clientEnv }: TestCluster, ms: number) => sleep(clientEnv.clock, ms)
const victims = ['the controller', 'another broker'] as const
const idOf = (cluster: TestCluster, victim: (typeof victims)[number]) =>
  victim === 'the controller' ? cluster.controllerId! : (cluster.controllerId! % 3) + 1

describe('while nodes wait for the processor again and again', () => {
  testSeries([
    [1, [1, 2, 3]],
    [3, [1]],
    [4, [2]],
  ])('there is no election, no broker is fenced, and no replica leaves the in-sync set (seed %d, nodes %j)', (seed, ids) =>
    withCluster(
      async cluster => {
        const endLoad = await load(cluster)
        const endBusy = makeBusy(cluster, ids)
        await pass(cluster, MINUTE_MS / 2)
        const before = changesOf(cluster)
        await pass(cluster, MINUTE_MS)
        expect(changesOf(cluster)).toEqual(before)
        endBusy()
        await endLoad()
      },
      { seed },
    ),
  )
})

describe('after nodes were late', () => {
  function afterBusy(calmMs: number, body: (cluster: TestCluster) => Promise<void>): Promise<void> {
    return withCluster(async cluster => {
      const endBusy = makeBusy(cluster, cluster.voters)
      await pass(cluster, MINUTE_MS / 2)
      endBusy()
      await pass(cluster, calmMs)
      await body(cluster)
    })
  }

  test.each(victims)('the end of the process of %s is noticed at once', victim =>
    afterBusy(2000, async cluster => expect(await fencedAfterMs(cluster, idOf(cluster, victim), { silent: false })).toBeLessThan(200)),
  )

  test.each([
    [victims[0], 10_000],
    [victims[1], 6600],
  ])('the silence of %s is noticed within %d ms', (victim, limitMs) =>
    afterBusy(2000, async cluster => expect(await fencedAfterMs(cluster, idOf(cluster, victim), { silent: true })).toBeLessThan(limitMs)),
  )

  test.each(victims)('the limits are short again a minute later, for %s', victim =>
    afterBusy(MINUTE_MS + 2000, async cluster =>
      expect(await fencedAfterMs(cluster, idOf(cluster, victim), { silent: true })).toBeLessThan(2300),
    ),
  )

  test('a controller that is cut off gives no longer leases than on an idle machine, though it leads for longer', () =>
    afterBusy(2000, async cluster => {
      await cluster.kafka.admin().createTopics([{ name: 'orders', numPartitions: 3, replicationFactor: 3 }])
      const { nodeId, quorum, broker } = cluster.node(cluster.controllerId!)
      const led = broker.replicas.all().find(({ leader }) => leader !== undefined)!
      cluster.isolate(nodeId)
      await pass(cluster, 3100)
      expect(quorum.isLeader).toBe(true)
      expect(led.acksAllRefusal).not.toBe(0)
      cluster.heal()
    }))
})

test('one long pause of a node changes no limit', () =>
  withCluster(async cluster => {
    for (const id of cluster.voters) cluster.world.host(hostOf(id)).pausedUntil = cluster.world.now + 3000
    await pass(cluster, 5000)
    expect(await fencedAfterMs(cluster, idOf(cluster, 'another broker'), { silent: true })).toBeLessThan(2100)
  }))
