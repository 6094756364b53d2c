// Members whose coordinator stops responding: another broker takes over, and no member loses its partitions.
import { expect, test } from 'vitest'
import type { Consumer } from '../../../../../src/client/consumer/consumer.ts'
import { sleep } from '../../../../../src/env/env.ts'
import { hostOf, withCluster } from '../../../../node/cluster/test-cluster.ts'
import { withNode } from '../../../../node/test-node.ts'
import { withTopic } from '../members.ts'

const properties = { 'offsets.topic.replication.factor': '3', 'offsets.topic.num.partitions': '1', 'min.insync.replicas': '2' }

test.each([3, 4, 6, 13])('a coordinator that stops responding costs no member its partitions (seed %i)', seed =>
  withCluster(
    async cluster => {
      const { kafka, clientEnv } = cluster
      await kafka.admin().createTopics([{ name: 'orders', numPartitions: 2, replicationFactor: 3 }])
      const reported: string[] = []
      const consumer = kafka.consumer({ groupId: 'g', sessionTimeoutMs: 10_000, heartbeatIntervalMs: 3000 })
      consumer.subscribe(['orders'], {
        onPartitionsAssigned: partitions => void reported.push(`+${partitions.length}`),
        onPartitionsRevoked: partitions => void reported.push(`-${partitions.length}`),
        onPartitionsLost: partitions => void reported.push(`lost ${partitions.length}`),
      })
      while (reported.length === 0) await consumer.poll({ maxWaitMs: 100 })
      for (const end = cluster.world.now + 5000 + 375 * seed; cluster.world.now < end;) await consumer.poll({ maxWaitMs: 100 })
      const coordinatorId = cluster.partition('__consumer_offsets')!.leader
      const others = [1, 2, 3].filter(id => id !== coordinatorId)
      cluster.world.network.partition([hostOf(coordinatorId)], [...others.map(hostOf), 'client'])
      for (const end = cluster.world.now + 40_000; cluster.world.now < end;) await consumer.poll({ maxWaitMs: 100 })
      expect(reported).toEqual(['+2'])
      cluster.heal()
      await sleep(clientEnv.clock, 5000)
      await consumer.close()
    },
    { properties, seed },
  ),
)

test.each([1, 9, 11])('a member that waits to join does not wait for a coordinator that stopped responding (seed %i)', seed =>
  withCluster(
    async cluster => {
      const { kafka, clientEnv } = cluster
      await kafka.admin().createTopics([{ name: 'orders', numPartitions: 2, replicationFactor: 3 }])
      const busy = kafka.consumer({ groupId: 'g' })
      busy.subscribe(['orders'])
      while (busy.assignment.length === 0) await busy.poll({ maxWaitMs: 100 })
      const waiting = kafka.consumer({ groupId: 'g' })
      waiting.subscribe(['orders'])
      const until = async (consumers: readonly Consumer[], isOver: () => boolean) => {
        while (!isOver()) await Promise.all(consumers.map(consumer => consumer.poll({ maxWaitMs: 100 })))
      }
      const joinedAt = cluster.world.now
      await until([waiting], () => cluster.world.now > joinedAt + 2000)
      const coordinatorId = cluster.partition('__consumer_offsets')!.leader
      const others = [1, 2, 3].filter(id => id !== coordinatorId).map(hostOf)
      cluster.world.network.partition([hostOf(coordinatorId)], [...others, 'client'])
      const silentAt = cluster.world.now
      await until([busy, waiting], () => waiting.assignment.length > 0 || cluster.world.now > silentAt + 20_000)
      expect([busy.assignment.length, waiting.assignment.length]).toEqual([1, 1])
      cluster.heal()
      await sleep(clientEnv.clock, 5000)
      await Promise.all([busy.close(), waiting.close()])
    },
    { properties, seed },
  ),
)

test('a member that waits to join notices that the machine of its coordinator has restarted silently', () =>
  withNode(async scene => {
    const kafka = await withTopic(scene, 'orders', 2)
    const [busy, waiting] = [kafka.consumer({ groupId: 'g' }), kafka.consumer({ groupId: 'g' })]
    busy.subscribe(['orders'])
    while (busy.assignment.length === 0) await busy.poll({ maxWaitMs: 100 })
    waiting.subscribe(['orders'])
    await waiting.poll({ maxWaitMs: 1000 })
    await scene.restart('after a silent crash')
    const restartedAt = scene.world.now
    while (waiting.assignment.length === 0 && scene.world.now < restartedAt + 20_000) {
      await Promise.all([busy, waiting].map(consumer => consumer.poll({ maxWaitMs: 100 })))
    }
    expect([busy.assignment.length, waiting.assignment.length]).toEqual([1, 1])
    await kafka.close()
  }))

test('no member waits for one that left while its coordinator died', () =>
  withCluster(
    async cluster => {
      const { kafka } = cluster
      await kafka.admin().createTopics([{ name: 'orders', numPartitions: 2, replicationFactor: 3 }])
      const first = kafka.consumer({ groupId: 'g', autoCommit: false })
      first.subscribe(['orders'])
      while (first.assignment.length === 0) await first.poll({ maxWaitMs: 100 })
      cluster.kill(cluster.partition('__consumer_offsets')!.leader)
      await first.close()
      const leftAt = cluster.world.now
      const second = kafka.consumer({ groupId: 'g' })
      second.subscribe(['orders'])
      while (second.assignment.length === 0) await second.poll({ maxWaitMs: 100 })
      expect(cluster.world.now - leftAt).toBeLessThan(5000)
      await second.close()
    },
    { properties },
  ))

test.each([1, 2, 3])('partitions of a member that left before its coordinator died are read by others (seed %i)', seed =>
  withCluster(
    async cluster => {
      const { kafka } = cluster
      await kafka.admin().createTopics([{ name: 'orders', numPartitions: 2, replicationFactor: 3 }])
      const consumers = [kafka.consumer({ groupId: 'g' }), kafka.consumer({ groupId: 'g' })] as const
      for (const consumer of consumers) consumer.subscribe(['orders'])
      const poll = () => Promise.all(consumers.map(consumer => consumer.poll({ maxWaitMs: 100 })))
      while (consumers.some(({ assignment }) => assignment.length !== 1)) await poll()
      await consumers[0].close()
      const leftAt = cluster.world.now
      cluster.kill(cluster.partition('__consumer_offsets')!.leader)
      while (consumers[1].assignment.length < 2) await consumers[1].poll({ maxWaitMs: 100 })
      expect(cluster.world.now - leftAt).toBeLessThan(10_000)
      await consumers[1].close()
    },
    { properties, seed },
  ),
)
