// Records that cannot get into the dead letter topic of their share group.
import { expect, test } from 'vitest'
import { hostOf } from '../../node/cluster/test-cluster.ts'
import { alter, DEAD_LETTERS, type Jobs, textOf, withDeadLetters, withJobs } from './jobs.ts'

/** The lines about dead letters that the nodes have logged. */
const reported = ({ world }: Jobs['cluster']) =>
  [1, 2, 3].flatMap(id => world.findHost(hostOf(id))?.lines ?? []).filter(line => /dead letter|share group has failed/.test(line))
const fails = () => Promise.reject(new Error('bad'))

test('one that waits does not stop the others of its partition', () =>
  withJobs(
    async ({ add, member, cluster, sleep }) => {
      await withDeadLetters(cluster.kafka, { replicationFactor: 1 })
      await alter(cluster.kafka, 'group', 'workers', { 'share.partition.max.record.locks': '100' })
      cluster.kill(cluster.partition(DEAD_LETTERS)!.leader)
      const seen = new Set<string>()
      const each = (record: Parameters<typeof textOf>[0]) => {
        seen.add(textOf(record))
        if (textOf(record) === '0') throw new Error('bad')
      }
      const worker = member({ each, onError: () => undefined, concurrency: 5 })
      await add(...Array.from({ length: 150 }, (_, i) => String(i)))
      await sleep(60_000)
      await worker.stop()
      expect(seen.size).toBe(150)
    },
    { partitions: 1 },
  ))

test('one that is larger than a segment of the topic gets a letter without its value', () =>
  withJobs(
    async ({ add, member, cluster, sleep, lag }) => {
      const { kafka } = cluster
      await alter(kafka, 'topic', 'jobs', { 'max.message.bytes': '4000000' })
      await withDeadLetters(kafka, { topic: { 'segment.bytes': '1048576', 'max.message.bytes': '4000000' } })
      const worker = member({ each: fails, onError: () => undefined })
      await add('x'.repeat(1_500_000), 'small')
      await sleep(30_000)
      expect(await lag()).toBe(0)
      await worker.stop()
    },
    { partitions: 1 },
  ))

test('while the brokers cannot create the topic, they say that records wait', () =>
  withJobs(
    async ({ add, member, cluster, sleep }) => {
      const { kafka } = cluster
      await alter(kafka, 'broker', '', { 'errors.deadletterqueue.auto.create.topics.enable': 'true', 'default.replication.factor': '5' })
      await alter(kafka, 'group', 'workers', { 'errors.deadletterqueue.topic.name': DEAD_LETTERS })
      const worker = member({ each: fails, onError: () => undefined })
      await add('x')
      await sleep(30_000)
      await worker.stop()
      expect(reported(cluster).join()).toMatch(/wait for their dead letter topic.*replication/i)
    },
    { partitions: 1 },
  ))

test('a group that reads its dead letter topic too comes to an end', () =>
  withJobs(
    async ({ add, member, cluster, sleep }) => {
      await withDeadLetters(cluster.kafka)
      const worker = member({ each: fails, onError: () => undefined }, ['jobs', DEAD_LETTERS])
      await add('x')
      await sleep(30_000)
      await worker.stop()
      const [partition] = await cluster.kafka.admin().listOffsets([{ topic: DEAD_LETTERS, partition: 0, spec: 'latest' }])
      expect(Number(partition!.offset)).toBeLessThanOrEqual(1)
    },
    { partitions: 1 },
  ))
