// Kills and pauses hit five brokers without waiting for them to recover. In such moments librdkafka may bump its producer epoch, or take
// batches for acknowledged. The seed chooses the faults and their times; every third seed has separate controllers.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { SeededRandom } from '../../../src/env/virtual/random.ts'
import { DescribeProducers } from '../../../src/protocol/api/61-describe-producers.ts'
import { Cluster } from '../../harness/cluster.ts'
import { inject, kill, pause } from '../../harness/faults.ts'
import { Load, type TopicLoad } from '../../harness/load.ts'
import { electPreferredLeaders, TIMEOUT, withConnection } from '../../harness/requests.ts'
import { scenario } from '../../harness/scenario.ts'

const WRITES = { clients: ['librdkafka'], partitions: 6, everyMs: 30 } as const
const TOPICS: readonly TopicLoad[] = [
  { ...WRITES, topic: 'short-timeout', librdkafka: { 'socket.timeout.ms': 500 } },
  // librdkafka has several batches of a partition in flight only while they hold fewer than five records.
  { ...WRITES, topic: 'small-batches', librdkafka: { 'batch.num.messages': 1, 'linger.ms': 0 } },
]

export const storm = scenario({ seed: 1, seconds: 120 }, async ({ seed, seconds, folder }) => {
  await using cluster = await Cluster.start({ folder, brokers: 5, controllers: seed % 3 === 0 ? 3 : 0 })
  await using load = await Load.start(cluster, TOPICS)
  await cluster.untilInSync()
  const random = new SeededRandom(seed, 'storm')
  let faults = 0
  for (const endMs = performance.now() + seconds * 1000; performance.now() < endMs; faults++) {
    await injectAny(cluster, random)
    await sleep(random.between(1000, 4000))
    // Leadership returns to a broker with which the producers are still connected.
    if (random.chance(0.5)) await electPreferredLeaders(random.pick(cluster.addresses))
  }
  await load.untilAcked()
  const records = await load.verify()
  // A node that was demoted again and again may stay out of the ISR for ten minutes.
  await cluster.untilInSync(11 * 60_000)
  // Duplicates need a new epoch, but not each new epoch makes some. So the epoch shows a bug much sooner.
  for (const { topic } of TOPICS) assert.equal(await producerEpoch(cluster, topic), 0, `the writer of ${topic} had to bump its epoch`)
  return { records, faults }
})

async function injectAny(cluster: Cluster, random: SeededRandom): Promise<void> {
  const { leader, replicas } = random.pick(await cluster.partitions())
  const killOne = (node: number) => inject(cluster, kill, { node, forMs: random.between(500, 2500) })
  /** The nodes stop together, and resume one after the other. */
  const pauseAll = (nodes: readonly number[]) => {
    let forMs = random.between(1000, 4000)
    return Promise.all(nodes.map(node => inject(cluster, pause, { node, forMs: (forMs += random.integer(1000)) })))
  }
  const faults: Record<string, () => Promise<unknown>> = {
    kill: () => killOne(random.pick(cluster.ids)),
    pause: () => pauseAll([random.pick(cluster.ids)]),
    'pause the controller': async () => pauseAll([await cluster.controller()]),
    'pause two followers': () => pauseAll(replicas.filter(id => id !== leader).slice(0, 2)),
    async 'kill a replica, and pause the next while the first catches up'() {
      const first = random.integer(replicas.length)
      await killOne(replicas[first]!)
      await sleep(random.between(300, 1500))
      await pauseAll([replicas[(first + 1) % replicas.length]!])
    },
  }
  const [name, fault] = random.pick(Object.entries(faults))
  console.log(name)
  await fault()
}

function producerEpoch(cluster: Cluster, topic: string): Promise<number> {
  return cluster.until(`a leader of ${topic} lists its producers`, async () => {
    const { leader, partition } = (await cluster.untilInSync()).find(each => each.topic === topic)!
    const request = { topics: [{ name: topic, partitionIndexes: [partition] }] }
    const { topics } = await withConnection(cluster.address(leader), broker => broker.request(DescribeProducers, request, TIMEOUT))
    const epochs = topics[0]!.partitions[0]!.activeProducers.map(({ producerEpoch }) => producerEpoch)
    return epochs.length > 0 && Math.max(...epochs)
  })
}
