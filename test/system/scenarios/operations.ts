// An operator works on five nodes with 100 partitions, with the usual commands, while three clients write.
import assert from 'node:assert/strict'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ClusterStatus } from '../../../src/products/operations/state/status.ts'
import { ottla } from '../../harness/broker.ts'
import { Cluster } from '../../harness/cluster.ts'
import { inject, shutDown } from '../../harness/faults.ts'
import { Load, type TopicLoad } from '../../harness/load.ts'
import { Network } from '../../harness/network.ts'
import { scenario } from '../../harness/scenario.ts'
import { until } from '../../harness/until.ts'

const TOPICS: readonly TopicLoad[] = [
  { topic: 'ottla', clients: ['ottla'], partitions: 80, everyMs: 100 },
  { topic: 'librdkafka', clients: ['librdkafka'], partitions: 10, everyMs: 20 },
  { topic: 'java', clients: ['java'], partitions: 10, everyMs: 20 },
]

const OPERATIONS: Readonly<Record<string, (cluster: Cluster) => Promise<void>>> = {
  async 'move each replica two brokers further'(cluster) {
    const partitions = (await cluster.untilInSync()).map(({ topic, partition, replicas }) => {
      return { topic, partition, replicas: replicas.map(id => ((id + 1) % cluster.ids.length) + 1) }
    })
    const file = join(cluster.folder, 'plan.json')
    writeFileSync(file, JSON.stringify({ version: 1, partitions }))
    await command(cluster, 'partition reassign --execute --file', file)
  },
  async 'remove a node'(cluster) {
    await command(cluster, 'node drain 5 --execute')
    await command(cluster, 'quorum remove 5 --execute')
    await cluster.stop(5)
    await command(cluster, 'node remove 5')
  },
  async 'add a node'(cluster) {
    cluster.start(6)
    await untilHealthy(cluster)
    await command(cluster, 'quorum add 6 --execute')
    await command(cluster, `partition reassign --execute --brokers ${cluster.runningIds}`, ...TOPICS.map(({ topic }) => `--topic=${topic}`))
  },
  async "replace a voter's disk"(cluster) {
    await cluster.stop(2)
    rmSync(cluster.dataDirectory(2), { recursive: true })
    cluster.start(2)
    await untilHealthy(cluster)
    // The vote belongs to the old disk.
    await command(cluster, 'quorum remove 2 --execute')
    await command(cluster, 'quorum add 2 --execute')
  },
  async 'restart all nodes'(cluster) {
    for (const node of cluster.runningIds) {
      await inject(cluster, shutDown, { node, forMs: 0 })
      await untilHealthy(cluster)
    }
  },
}

export const operations = scenario({}, async ({ folder }) => {
  using network = await Network.open(6)
  await using cluster = await Cluster.start({ folder, network, brokers: 5, spares: 1 })
  await using load = await Load.start(cluster, TOPICS)
  await untilHealthy(cluster)
  for (const [name, operate] of Object.entries(OPERATIONS)) {
    const sinceMs = Date.now()
    await operate(cluster)
    assert.deepEqual((await untilHealthy(cluster)).quorum?.voters, cluster.runningIds)
    await load.untilAcked()
    console.log(`${name}: ${Date.now() - sinceMs} ms; ${load.describeGaps(sinceMs)}`)
  }
  return { records: await load.verify(), operations: Object.keys(OPERATIONS).length }
})

function command(cluster: Cluster, words: string, ...more: string[]): Promise<string> {
  return ottla([...words.split(' '), ...more, '--bootstrap-server', cluster.addresses.join()], { timeoutMs: 300_000 })
}

function untilHealthy(cluster: Cluster): Promise<ClusterStatus> {
  const poll = async () => {
    const status: ClusterStatus = JSON.parse(await command(cluster, 'cluster status --json'))
    const up = status.nodes.filter(({ state }) => state === 'up').map(({ id }) => id)
    assert.deepEqual([up, status.underReplicated, status.leaderless], [cluster.runningIds, [], []])
    assert.equal(await command(cluster, 'partition reassign --verify --json'), '')
    return status
  }
  return until('all nodes are up and in sync, and no reassignment runs', poll, { timeoutMs: 180_000, everyMs: 250, running: [cluster] })
}
