// A share group on a simulated cluster of three nodes.

import type { ShareRunOptions } from '../../../src/client/api.ts'
import type { SharedRecord } from '../../../src/client/engine/share-group/acquired.ts'
import type { Kafka } from '../../../src/client/kafka.ts'
import { sleep } from '../../../src/env/env.ts'
import { type Release, THIS_RELEASE } from '../../../src/metadata/image/release.ts'
import { DescribeShareGroupOffsets } from '../../../src/protocol/api/90-describe-share-group-offsets.ts'
import { THREE_NODES } from '../../coordinators/group/share-group/share-reader.ts'
import { CLIENT_PORT, hostOf, type TestCluster, withCluster } from '../../node/cluster/test-cluster.ts'
import { RawClient } from '../../node/test-node.ts'

const properties = {
  ...THREE_NODES,
  'group.share.min.heartbeat.interval.ms': '500',
  'group.share.heartbeat.interval.ms': '500',
}

export interface Jobs {
  readonly cluster: TestCluster
  /** Writes these values, one after another, to the partitions in turn. */
  add(...values: string[]): Promise<void>
  /** Starts a member, which goes on until `stop`. Its topics are `jobs` by default. */
  member(options: ShareRunOptions, topics?: readonly string[]): { readonly done: Promise<void>; stop(): Promise<void> }
  /** The number of records that the group has not finished. */
  lag(): Promise<number>
  sleep(ms: number): Promise<void>
}

export interface JobsOptions {
  readonly seed?: number
  readonly partitions?: number
  /** The release of all nodes at first. Default: this one. */
  readonly release?: Release
}

export function alter(kafka: Kafka, type: 'group' | 'topic' | 'broker', name: string, settings: Readonly<Record<string, string>>) {
  const operations = Object.entries(settings).map(([key, value]) => ({ operation: 'set', name: key, value }) as const)
  return kafka.admin().incrementalAlterConfigs([{ type, name, operations }])
}

export const DEAD_LETTERS = 'dlq.jobs'

/** Gives the group `workers` a dead letter topic with one partition. Its records have key and value. */
export async function withDeadLetters(kafka: Kafka, { replicationFactor = 3, settings = {}, topic = {} } = {}): Promise<void> {
  const configs = { 'errors.deadletterqueue.group.enable': 'true', 'min.insync.replicas': String(Math.min(2, replicationFactor)), ...topic }
  await kafka.admin().createTopics([{ name: DEAD_LETTERS, numPartitions: 1, replicationFactor, configs }])
  const copies = { 'errors.deadletterqueue.topic.name': DEAD_LETTERS, 'errors.deadletterqueue.copy.record.enable': 'true' }
  await alter(kafka, 'group', 'workers', { ...copies, ...settings })
}

/** The group `workers` takes the records of the topic `jobs`, from the first one on. A record is locked for 2 s. */
export function withJobs(
  body: (jobs: Jobs) => Promise<void>,
  { seed = 1, partitions = 3, release = THIS_RELEASE }: JobsOptions = {},
): Promise<void> {
  return withCluster(
    async cluster => {
      for (const id of cluster.voters) cluster.releases.set(id, release)
      await cluster.startAll()
      const { kafka, clientEnv } = cluster
      const admin = kafka.admin()
      await admin.createTopics([{ name: 'jobs', numPartitions: partitions, replicationFactor: 3 }])
      await alter(kafka, 'group', 'workers', { 'share.auto.offset.reset': 'earliest', 'share.record.lock.duration.ms': '2000' })
      const producer = kafka.producer()
      let next = 0
      await body({
        cluster,
        async add(...values) {
          for (const value of values) await producer.send({ topic: 'jobs', partition: next++ % partitions, value })
        },
        member(options, topics = ['jobs']) {
          const consumer = kafka.shareConsumer({ groupId: 'workers' })
          consumer.subscribe(topics)
          return { done: consumer.run(options), stop: () => consumer.close() }
        },
        async lag() {
          // Only the coordinator of the group knows.
          const { brokers } = await admin.describeCluster()
          const answers = await Promise.all(
            brokers.map(async ({ nodeId }) => {
              const client = await RawClient.connect(clientEnv, CLIENT_PORT, hostOf(nodeId))
              const answer = await client.ask(DescribeShareGroupOffsets, 1, { groups: [{ groupId: 'workers', topics: null }] })
              client.close()
              return answer.groups
            }),
          )
          const groups = answers.flat().filter(({ errorCode }) => errorCode === 0)
          if (groups.length !== 1) throw new Error('no broker coordinates the group')
          return groups
            .flatMap(({ topics }) => topics.flatMap(({ partitions }) => partitions))
            .reduce((sum, { lag }) => sum + Math.max(0, Number(lag)), 0)
        },
        sleep: ms => sleep(clientEnv.clock, ms),
      })
      await kafka.close()
    },
    { seed, properties, starts: false },
  )
}

export const textOf = ({ value }: SharedRecord): string => String(value)
