// The fixture `kafka` on a simulated cluster.

import { Kafka } from '../../../client/kafka.ts'
import { type Clock, sleep } from '../../../env/env.ts'
import type { SimEnv } from '../../../env/virtual/host.ts'
import * as batch from '../../../protocol/batch.ts'
import { KafkaError, TOPIC_ALREADY_EXISTS } from '../../../protocol/errors.ts'
import { decodeBatch } from '../../../protocol/records.ts'
import { isAbortMarker } from '../../../protocol/txn-marker.ts'
import type { LocalReplica } from '../../../replication/local-replica.ts'
import { ClusterView, type PartitionRecords, type ViewedCluster } from '../../testing/fixtures/cluster-view.ts'
import { TestKafka } from '../../testing/fixtures/test-kafka.ts'
import type { GroupReaders } from '../../testing/requests/group-readers.ts'
import type { SimulatedCluster } from '../cluster/cluster.ts'
import { storedBatches } from '../cluster/stored-batches.ts'
import { currentProgram, type SandboxedProcess } from '../sandbox/process.ts'
import type { Fetchers } from './fetchers.ts'

/** A wait polls again after a tenth of the time that it has taken so far, within these limits. */
const POLL_MS = { least: 2, most: 250 }
const CALLS = ['send', 'next', 'nextRecord', 'settled', 'until', 'createTopic'] as const
const MAX_UNPACKED_BYTES = 256 * 1024 * 1024

export interface KafkaParts {
  /** The environment of the test's body. */
  readonly env: SimEnv
  readonly cluster: SimulatedCluster
  readonly fetchers: Fetchers
  readonly readers: GroupReaders
  readonly timeoutMs: number
  readonly schemaRegistry: string | undefined
}

export function simulatedKafka({ env, cluster, fetchers, readers, timeoutMs, schemaRegistry }: KafkaParts): TestKafka {
  const client = new Kafka(env, { bootstrapServers: cluster.brokers.join(), clientId: 'test' })
  const admin = client.admin({ timeoutMs })
  const missing = (name: string) => () => {
    throw new Error(`A simulation has no kafka.${name}: each run has a new cluster, and fault() causes faults.`)
  }
  const view = viewOf(cluster, readers)
  const createTopic = async (name: string, numPartitions: number, configs: Record<string, string>): Promise<void> => {
    const isNew = view.topic(name) === undefined
    await admin.createTopics([{ name, numPartitions, configs }]).catch(error => {
      // A fault may have taken the answer to the first attempt.
      if (!(isNew && error instanceof KafkaError && error.code === TOPIC_ALREADY_EXISTS)) throw error
    })
  }
  let topicCount = 0
  const kafka = new TestKafka({
    brokers: cluster.brokers,
    tls: undefined,
    schemaRegistry,
    cluster: missing('cluster'),
    reset: missing('reset()'),
    view,
    consumers: { isFetched: (topic, partition) => fetchers.isFetched(topic, partition), created: () => undefined },
    producer: client.producer({ deliveryTimeoutMs: Math.max(timeoutMs, 120_000) }),
    waitFor: (limitMs, poll) => waitFor(env.clock, limitMs, poll),
    createTopic,
    timeoutMs,
    why: async () => [],
    testName: 'topic',
    number: () => ++topicCount,
  })
  for (const name of CALLS) Object.assign(kafka, { [name]: forCaller<never, unknown>(kafka[name].bind(kafka)) })
  return kafka
}

/** A program that is a function can call the tools of the test. It gets no result while it is paused, and none after its end. */
export function forCaller<Args extends unknown[], T>(tool: (...args: Args) => Promise<T>): (...args: Args) => Promise<T> {
  return (...args) => currentProgram()?.receive(tool(...args)) ?? tool(...args)
}

async function waitFor<T>(clock: Clock, timeoutMs: number, poll: () => Promise<T | undefined>): Promise<T | undefined> {
  const [startedAt, program] = [clock.now(), currentProgram()]
  for (;;) {
    const waitedMs = clock.now() - startedAt
    const found = await poll()
    if (found !== undefined || waitedMs >= timeoutMs) return found
    const delayMs = Math.min(Math.max(waitedMs / 10, POLL_MS.least), POLL_MS.most)
    await (program === undefined ? sleep(clock, delayMs) : sleepUnlessKilled(program, delayMs))
  }
}

/** The rejection ends the wait, so that it takes no record from later waits. */
function sleepUnlessKilled(program: SandboxedProcess, ms: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const end = () => reject(new Error('The process has ended.'))
    if (!program.isAlive) return end()
    program.onRelease.add(end)
    void program.sleep(ms).then(() => {
      program.onRelease.delete(end)
      resolve()
    })
  })
}

/** Leaves out brokers that stand still: they may take themselves for leaders that they no longer are. */
export function viewOf({ nodes, world }: SimulatedCluster, readers?: GroupReaders): ClusterView {
  const viewed: ViewedCluster = {
    get brokers() {
      return nodes.flatMap(({ node, serves, host }) => (serves && host.pausedUntil <= world.now ? [node!.broker] : []))
    },
    readRecords(leader, offset) {
      const { host, directory } = nodes.find(({ node }) => [...(node?.broker.replicas.all() ?? [])].includes(leader))!
      return committedRecords(leader, { storage: host.storage, directory }, offset)
    },
  }
  return new ClusterView(viewed, { readers })
}

/** Reads as a consumer with read_committed does. The bytes come from the disk at once: a read of the log would end with its broker. */
function committedRecords(leader: LocalReplica, disk: Parameters<typeof storedBatches>[0], offset: number): PartitionRecords | undefined {
  const { topic, partition, lastStableOffset } = leader
  if (offset >= lastStableOffset) return undefined
  const batches = [...(storedBatches(disk, topic, partition) ?? [])].filter(({ endOffset }) => endOffset > offset)
  const isAborted = (bytes: Buffer, index: number) => {
    const isMarker = (other: Buffer) => batch.isControl(other, 0) && batch.producerId(other, 0) === batch.producerId(bytes, 0)
    const marker = batch.isTransactional(bytes, 0) ? batches.slice(index).find(later => isMarker(later.bytes)) : undefined
    return marker !== undefined && isAbortMarker(marker.bytes, 0)
  }
  const records = batches
    .filter(({ bytes, baseOffset }, index) => baseOffset < lastStableOffset && !batch.isControl(bytes, 0) && !isAborted(bytes, index))
    .flatMap(({ bytes }) => decodeBatch(Buffer.from(bytes), 0, { maxBytes: MAX_UNPACKED_BYTES }))
  return { records: records.filter(record => record.offset >= offset), nextOffset: lastStableOffset }
}
