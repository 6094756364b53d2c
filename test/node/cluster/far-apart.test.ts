// Nodes with long round trips between them. The manual states these distances and settings (docs/operate/cluster.md).
import { expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { hostOf, type TestCluster, withCluster } from './test-cluster.ts'

const FOR_LONG_DISTANCES = {
  'controller.quorum.fetch.timeout.ms': '2000',
  'controller.quorum.election.timeout.ms': '1000',
  'broker.session.timeout.ms': '4000',
  'replica.lag.time.max.ms': '10000',
}

function setApart({ world, voters }: TestCluster, roundTripMs: number): void {
  for (const from of voters) {
    for (const to of voters.filter(id => id !== from)) {
      world.network.slow(hostOf(from), hostOf(to), { delayMs: roundTripMs / 2, jitterMs: roundTripMs / 50 })
    }
  }
}

test.each([
  [150, 1, {}],
  [150, 2, {}],
  [150, 3, {}],
  [600, 1, FOR_LONG_DISTANCES],
])('with round trips of %d ms a cluster forms, stays calm, and replaces its controller in one election (seed %d)', (ms, seed, properties) =>
  withCluster(
    async cluster => {
      setApart(cluster, ms)
      await cluster.startAll()
      await cluster.kafka.admin().createTopics([{ name: 'orders', numPartitions: 1, replicationFactor: 3 }])
      const controllerId = cluster.controllerId!
      const { epoch } = cluster.node(controllerId).quorum
      const producer = cluster.kafka.producer()
      for (let i = 0; i < 5; i++) {
        await producer.send({ topic: 'orders', value: 'a' })
        await sleep(cluster.clientEnv.clock, 1000)
      }
      expect(cluster.partition('orders')).toMatchObject({ partitionEpoch: 0 })

      cluster.kill(controllerId)
      await cluster.until('there is a new controller', () => cluster.controllerId !== undefined)
      expect(cluster.nodes.map(({ quorum }) => quorum.epoch)).toEqual([epoch + 1, epoch + 1])
      await producer.send({ topic: 'orders', value: 'b' })
    },
    { seed, properties, starts: false },
  ),
)
