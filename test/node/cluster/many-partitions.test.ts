import { expect, test } from 'vitest'
import { requestDirectly } from '../../../src/broker/direct-requests.ts'
import { CreateTopics } from '../../../src/protocol/api/19-create-topics.ts'
import { errorName } from '../../../src/protocol/errors.ts'
import { createTopics } from '../../metadata/node.ts'
import { hostOf, withCluster } from './test-cluster.ts'

const COUNT = 1010

test('a large change ends leaderships at once, and begins new ones over several turns', () =>
  withCluster(async cluster => {
    const { nodes } = cluster
    const ledBy = (id: number) => nodes[id - 1]!.broker.replicas.all().filter(({ isServing }) => isServing).length
    const atOnce = new Map<number, number>()
    const afterTurn = new Map<number, number>()
    for (const id of [1, 2])
      cluster.node(id).subscribe({
        applied(changes) {
          if (changes.length < COUNT) return
          atOnce.set(id, ledBy(id))
          cluster.world.env(hostOf(id)).clock.turn(() => afterTurn.set(id, ledBy(id)))
        },
      })
    const admin = cluster.kafka.admin()
    await admin.createTopics([{ name: 'wide', assignments: Array.from({ length: COUNT }, () => [1, 2]) }])
    await cluster.until('broker 1 leads all', () => ledBy(1) === COUNT)
    expect(afterTurn.get(1)).toBeLessThan(COUNT)

    await admin.alterPartitionReassignments(Array.from({ length: COUNT }, (_, partition) => ({ topic: 'wide', partition, replicas: [2] })))
    await cluster.until('broker 2 leads all', () => ledBy(2) === COUNT && cluster.partition('wide', 0, 1)?.leader === 2)
    expect(atOnce.get(1)).toBe(0)
    expect(afterTurn.get(2)).toBeLessThan(COUNT)
  }))

test('a large CreateTopics takes several decisions, and a lost majority fails only the topics of the later ones', () =>
  withCluster(async cluster => {
    const node = cluster.node(cluster.controllerId!)
    node.subscribe({ applied: changes => changes.some(({ type }) => type === 'topicCreated') && cluster.isolate(node.nodeId) })
    const request = createTopics(...[1, 2, 998, 1].map((numPartitions, i) => ({ name: `t${i}`, numPartitions, replicationFactor: 1 })))
    const { topics } = await requestDirectly(node.broker, CreateTopics, { ...request, timeoutMs: 3000 })
    expect(topics.map(({ name, errorCode }) => `${name} ${errorName(errorCode!)}`)).toEqual([
      't0 NONE',
      't1 NONE',
      't2 REQUEST_TIMED_OUT',
      't3 REQUEST_TIMED_OUT',
    ])
    cluster.heal()
  }))
