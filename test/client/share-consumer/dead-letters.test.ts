// The dead letter topic of a share group (KIP-1191), on a simulated cluster of three nodes.
import { expect, test } from 'vitest'
import type { Kafka } from '../../../src/client/kafka.ts'
import { THIS_RELEASE } from '../../../src/metadata/image/release.ts'
import { testSeries } from '../../series.ts'
import { DEAD_LETTERS, type Jobs, textOf, withDeadLetters, withJobs } from './jobs.ts'

const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i))

/** Reads dead letters into a set of their values, until the client is closed. */
function letters(kafka: Kafka): { readonly values: Set<string>; readonly count: () => number } {
  const consumer = kafka.consumer()
  consumer.assign([{ topic: DEAD_LETTERS, partition: 0, position: 'earliest' }])
  const values = new Set<string>()
  let count = 0
  const read = async () => {
    for await (const { value } of consumer) {
      values.add(String(value))
      count++
    }
  }
  read().catch(() => undefined)
  return { values, count: () => count }
}

const failing: Parameters<Jobs['member']>[0] = {
  concurrency: 20,
  each: () => Promise.reject(new Error('not today')),
  onError: () => undefined,
}

const RECORDS = 200
testSeries([1, 2, 3])('every record that fails gets there while nodes are killed in turn (seed %i)', seed =>
  withJobs(
    async ({ add, member, cluster, sleep, lag }) => {
      await withDeadLetters(cluster.kafka)
      const members = [1, 2, 3].map(() => member(failing))
      const found = letters(cluster.kafka)
      const added = Promise.all(numbers(RECORDS).map(value => sleep(Number(value) * 50).then(() => add(value))))
      for (const id of cluster.voters) {
        await sleep(2000)
        cluster.kill(id, { power: true, silent: seed === 2 })
        await sleep(2000)
        await cluster.start(id)
      }
      await added
      await cluster.until('all records are dead letters', () => found.values.size === RECORDS, 60_000)
      await sleep(5000)
      expect(await lag()).toBe(0)
      await Promise.all(members.map(each => each.stop()))
    },
    { seed },
  ),
)

test('while the topic takes no records, failed ones wait, and the group gets no more than its limit', () =>
  withJobs(
    async ({ add, member, cluster, sleep, lag }) => {
      await withDeadLetters(cluster.kafka, { replicationFactor: 1, settings: { 'share.partition.max.record.locks': '100' } })
      const leader = cluster.partition(DEAD_LETTERS)!.leader
      cluster.kill(leader)
      const seen = new Set<string>()
      const each = (record: Parameters<typeof textOf>[0]) => {
        seen.add(textOf(record))
        throw new Error('not today')
      }
      const worker = member({ each, onError: () => undefined, concurrency: 5 })
      await add(...numbers(150))
      await sleep(120_000)
      expect(seen.size).toBe(100)
      await cluster.start(leader)
      const found = letters(cluster.kafka)
      await cluster.until('all records are dead letters', () => found.values.size === 150, 60_000)
      await sleep(1000)
      expect(found.count()).toBe(150)
      expect(await lag()).toBe(0)
      await worker.stop()
    },
    { partitions: 1 },
  ))

test('a record that failed before its leader died gets there when the group reads the partition again', () =>
  withJobs(
    async ({ add, member, cluster, sleep }) => {
      await withDeadLetters(cluster.kafka, { replicationFactor: 1 })
      const { leader } = cluster.partition(DEAD_LETTERS)!
      cluster.kill(leader)
      await add('bad')
      let count = 0
      const first = member({ each: () => Promise.reject(new Error('not today')), onError: () => void count++ })
      await cluster.until('the record has failed', () => count === 1, 60_000)
      await first.stop()
      const source = cluster.partition('jobs')!.leader
      cluster.kill(source)
      await Promise.all([leader, source].map(id => cluster.start(id)))
      const found = letters(cluster.kafka)
      await sleep(15_000)
      expect(found.count()).toBe(0)
      const second = member({ each: () => void count++ })
      await cluster.until('the record is a dead letter', () => found.values.has('bad'), 60_000)
      expect(count).toBe(1)
      await second.stop()
    },
    { partitions: 1 },
  ))

const features = THIS_RELEASE.features.map(feature => (feature.name === 'share.version' ? { ...feature, maxVersion: 1 } : feature))

test('in a rolling upgrade, failed records are dropped until all nodes know dead letter topics', () =>
  withJobs(
    async ({ add, member, cluster, sleep, lag }) => {
      const worker = member(failing)
      const raise = async () => {
        const { controller } = cluster.nodes[0]!.broker
        const featureUpdates = [{ feature: 'share.version', maxVersionLevel: 2, allowDowngrade: false, upgradeType: 1 }]
        const { response } = await controller.updateFeatures({ timeoutMs: 5000, featureUpdates, validateOnly: false })
        return response.errorMessage
      }
      for (const id of cluster.voters) {
        expect(await raise()).toMatch(/Broker \d only supports versions 0-1|Local controller \d only supports versions 0-1/)
        await cluster.stop(id)
        cluster.releases.set(id, THIS_RELEASE)
        await cluster.start(id)
      }
      await withDeadLetters(cluster.kafka)
      const found = letters(cluster.kafka)
      await add('early')
      await sleep(5000)
      expect(await lag()).toBe(0)
      expect(await raise()).toBe(null)
      await add('late')
      await cluster.until('the record is a dead letter', () => found.values.has('late'))
      expect([...found.values]).toEqual(['late'])
      await worker.stop()
    },
    { release: { ...THIS_RELEASE, features } },
  ))
