import { expect, test } from 'vitest'
import { hostOf, withCluster } from './test-cluster.ts'

const COUNT = 520

test('a large change ends leaderships at once, and other events run before all new ones have begun', () =>
  withCluster(async cluster => {
    const { nodes } = cluster
    const ledBy = (id: number) => nodes[id - 1]!.broker.replicas.all().filter(({ isServing }) => isServing).length
    const atOnce = new Map<number, number>()
    const atNextEvent = new Map<number, number>()
    for (const id of [1, 2])
      cluster.node(id).subscribe({
        applied(changes) {
          if (changes.length < COUNT) return
          atOnce.set(id, ledBy(id))
          cluster.world.env(hostOf(id)).clock.setTimer(0, () => atNextEvent.set(id, ledBy(id)))
        },
      })
    const admin = cluster.kafka.admin()
    await admin.createTopics([{ name: 'wide', assignments: Array.from({ length: COUNT }, () => [1, 2]) }])
    await cluster.until('broker 1 leads all', () => ledBy(1) === COUNT)
    expect(atNextEvent.get(1)).toBeLessThan(COUNT)

    await admin.alterPartitionReassignments(Array.from({ length: COUNT }, (_, partition) => ({ topic: 'wide', partition, replicas: [2] })))
    await cluster.until('broker 2 leads all', () => ledBy(2) === COUNT && cluster.partition('wide', 0, 1)?.leader === 2)
    expect(atOnce.get(1)).toBe(0)
    expect(atNextEvent.get(2)).toBeLessThan(COUNT)
  }))
