import { describe, expect, test } from 'vitest'
import { Departures } from '../../../src/broker/departures/departures.ts'
import { sleep } from '../../../src/env/env.ts'
import { SimWorld } from '../../../src/env/virtual/world.ts'
import type { MetadataImage } from '../../../src/metadata/image/image.ts'
import type { Probed } from '../../../src/net/rpc/peers.ts'
import { Produce } from '../../../src/protocol/api/00-produce.ts'
import { Metadata } from '../../../src/protocol/api/03-metadata.ts'
import { REPLICA_NOT_AVAILABLE } from '../../../src/protocol/errors.ts'
import { CLIENT_PORT, hostOf, type TestCluster, withCluster } from '../../node/cluster/test-cluster.ts'
import { batchOf, RawClient } from '../../node/test-node.ts'
import { testSeries } from '../../series.ts'

const RETRY_BACKOFF_MS = 100

interface Scene {
  readonly departures: Departures
  readonly world: SimWorld
  /** The answers in their order. */
  readonly answers: string[]
  fence(brokerId: number): void
}

/** Runs a test on broker 1 of three, in a simulated world. Every ping has the result `pinged`. */
function inWorld(body: (scene: Scene) => Promise<void>, pinged: Probed = { incarnationId: 'a' }): Promise<void> {
  const world = new SimWorld(1)
  const brokers = new Map([1, 2, 3].map(id => [id, { fenced: false }]))
  return world.run(
    () => {
      const departures = new Departures(world.env('node'), {
        nodeId: 1,
        image: () => ({ brokers }) as unknown as MetadataImage,
        rolesTaken: () => Promise.resolve(),
        prober: { probe: () => Promise.resolve(pinged) },
      })
      const fence = (brokerId: number) => {
        brokers.set(brokerId, { fenced: true })
        departures.applied([])
      }
      return body({ departures, world, answers: [], fence })
    },
    { maxMs: 10_000 },
  )
}

describe('broker/departures', () => {
  test('nothing waits while no broker has gone, or for a broker that does not serve', () =>
    inWorld(async ({ departures, fence }) => {
      expect(departures.newLeaders()).toBeUndefined()
      fence(2)
      departures.hungUp(2)
      departures.ended(2)
      departures.hungUp(4)
      expect(departures.newLeaders()).toBeUndefined()
    }))

  test('responses wait until each lost broker is fenced or back', () =>
    inWorld(async ({ departures, answers, fence, world }) => {
      departures.hungUp(2)
      departures.hungUp(3)
      const answered = departures.newLeaders()!.then(() => answers.push('new leaders'))
      fence(2)
      await sleep(world.env('node').clock, 10)
      expect(answers).toEqual([])
      departures.back(3)
      await answered
      expect(departures.newLeaders()).toBeUndefined()
    }))

  test('without an election, responses wait 250 ms for a broker whose connection has ended', () =>
    inWorld(async ({ departures, world }) => {
      departures.hungUp(2)
      await departures.newLeaders()
      expect(Math.round(world.now)).toBe(250)
      expect(departures.newLeaders()).toBeUndefined()
    }))

  test('without an election, responses wait one second for a process that has ended, and only once', () =>
    inWorld(async ({ departures, world }) => {
      const ask = (): Promise<number[]> =>
        departures.withLiveLeaders(
          {},
          () => [2],
          leaders => leaders,
        )
      expect(await ask()).toEqual([2])
      expect(Math.round(world.now)).toBe(1000)
      await sleep(world.env('node').clock, 5000)
      const askedAt = world.now
      await ask()
      expect(world.now).toBe(askedAt)
    }, 'refused'))

  test('a response that names no other broker is not held, whatever a ping would find', () =>
    inWorld(async ({ departures, world }) => {
      await departures.withLiveLeaders(
        {},
        () => [1, -1],
        leaders => leaders,
      )
      expect(world.now).toBe(0)
    }, 'refused'))

  test('later requests of a connection wait behind one that needs a new leader', () =>
    inWorld(async ({ departures, answers, fence }) => {
      const [one, another] = [{}, {}]
      departures.hungUp(2)
      const first = departures.newLeadersInOrder(one, () => true)!.then(() => answers.push('first'))
      expect(departures.newLeadersInOrder(another, () => false)).toBeUndefined()
      const second = departures.newLeadersInOrder(one, () => false)!.then(() => answers.push('second'))
      fence(2)
      await Promise.all([first, second])
      expect(answers).toEqual(['first', 'second'])
      expect(departures.newLeadersInOrder(one, () => true)).toBeUndefined()
    }))
})

describe('when the leader is killed', () => {
  async function withTopic(seed: number, body: (cluster: TestCluster, leader: number) => Promise<void>): Promise<void> {
    await withCluster(
      async cluster => {
        await cluster.kafka.admin().createTopics([{ name: 't', numPartitions: 1 }])
        await cluster.until('all know of the topic', () => cluster.nodes.every(({ image }) => image.topics.has('t')))
        await body(cluster, cluster.partition('t')!.leader)
      },
      { seed },
    )
  }

  testSeries([1, 2, 3, 4, 5])('Metadata requested at once names the next leader, which accepts records at once (%i)', async seed => {
    await withTopic(seed, async (cluster, leader) => {
      const others = cluster.voters.filter(id => id !== leader)
      const clients = new Map<number, RawClient>()
      for (const id of others) clients.set(id, await RawClient.connect(cluster.clientEnv, CLIENT_PORT, hostOf(id)))
      cluster.kill(leader)
      // The end of its connections takes up to 5 ms to arrive.
      await sleep(cluster.clientEnv.clock, 5)
      const answer = await clients.get(others[0]!)!.ask(Metadata, 12, { topics: [{ name: 't' }] })
      const { leaderId, errorCode } = answer.topics[0]!.partitions[0]!
      expect({ leaderId, errorCode }).toEqual({ leaderId: expect.toBeOneOf(others), errorCode: 0 })
      const topicData = [{ name: 't', partitionData: [{ index: 0, records: batchOf('x') }] }]
      const written = await clients.get(leaderId)!.ask(Produce, 9, { acks: -1, timeoutMs: 1000, topicData })
      expect(written.responses[0]!.partitionResponses[0]!.errorCode).toBe(0)
    })
  })

  test('Metadata 0 has no replicas that are gone, because its clients do not know offline replicas', async () => {
    await withTopic(1, async (cluster, leader) => {
      const [other] = cluster.voters.filter(id => id !== leader)
      const client = await RawClient.connect(cluster.clientEnv, CLIENT_PORT, hostOf(other!))
      const seen = async (version: number) => (await client.ask(Metadata, version, { topics: [{ name: 't' }] })).topics[0]!.partitions[0]!
      expect(await seen(0)).toMatchObject({ errorCode: 0, replicaNodes: { length: 3 } })
      cluster.kill(leader)
      await sleep(cluster.clientEnv.clock, 1)
      const { errorCode, replicaNodes, isrNodes } = await seen(0)
      expect(errorCode).toBe(REPLICA_NOT_AVAILABLE)
      expect([replicaNodes, isrNodes].map(ids => ids.includes(leader))).toEqual([false, false])
      expect(await seen(1)).toMatchObject({ errorCode: 0, replicaNodes: { length: 3 } })
    })
  })

  testSeries([1, 2, 3, 4, 5, 6, 7, 8])('a producer continues without waiting for a backoff (%i)', async seed => {
    await withTopic(seed, async (cluster, leader) => {
      const producer = cluster.kafka.producer()
      for (let i = 0; i < 20; i++) await producer.send({ topic: 't', value: String(i) })
      cluster.kill(leader)
      const killedAt = cluster.world.now
      await producer.send({ topic: 't', value: 'next' })
      expect(cluster.world.now - killedAt).toBeLessThan(RETRY_BACKOFF_MS)
      await producer.close()
    })
  })
})

test('a broker that leads nothing and stops in order leaves Metadata at once', () =>
  withCluster(async cluster => {
    const client = await RawClient.connect(cluster.clientEnv, CLIENT_PORT, hostOf(1))
    await cluster.stop(3)
    await cluster.until('it is fenced', () => cluster.nodes.every(({ image }) => image.brokers.get(3)!.fenced))
    const { brokers } = await client.ask(Metadata, 12, { topics: [] })
    expect(brokers.map(({ nodeId }) => nodeId).sort()).toEqual([1, 2])
  }))
