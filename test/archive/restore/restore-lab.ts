// A simulated cluster, an archive of it whose manifests the test cuts by hand, and the cluster that is restored from it.

import type { ArchivedPartition } from '../../../src/archive/format/catalogue.ts'
import type { Manifest } from '../../../src/archive/format/manifests.ts'
import type { RestoreReport } from '../../../src/archive/restore/report.ts'
import { type ArchiveRestore, restoreArchive } from '../../../src/archive/restore/restore.ts'
import type { Kafka } from '../../../src/client/kafka.ts'
import { type Env, sleep } from '../../../src/env/env.ts'
import { MemoryObjectStore, MemoryObjects } from '../../../src/env/memory/objects.ts'
import { SimWorld } from '../../../src/env/virtual/world.ts'
import type { TopicImage } from '../../../src/metadata/image/image.ts'
import * as batch from '../../../src/protocol/batch.ts'
import type { LocalReplica } from '../../../src/replication/local-replica.ts'
import { hostOf, TestCluster } from '../../node/cluster/test-cluster.ts'
import { grown, SmallArchive } from '../small-archive.ts'

export const ADDRESS = 'memory'
const PROPERTIES = {
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'offsets.topic.num.partitions': '1',
}

export interface Cut {
  /** The number of batches at the end of a log that the manifest lacks, by `topic-partition`. */
  readonly without?: Readonly<Record<string, number>>
  readonly isConsistent?: boolean
}

export class RestoreLab {
  readonly world: SimWorld
  readonly objects: MemoryObjects
  /** The archived cluster; after `replace`, the restored one. */
  cluster: TestCluster
  readonly #archive: SmallArchive

  constructor(world: SimWorld, nodeCount: number) {
    this.world = world
    this.cluster = this.#clusterOf(nodeCount)
    const { clock } = this.cluster.clientEnv
    this.objects = new MemoryObjects(clock)
    this.#archive = new SmallArchive(new MemoryObjectStore(clock, ADDRESS, this.objects.contents(ADDRESS)))
  }

  get kafka(): Kafka {
    return this.cluster.kafka
  }

  /** The env of a host, with the archive. */
  envOf(name: string): Env {
    const host = this.world.host(name)
    return { ...(host.running ? host.env : this.world.restart(name)), objects: this.objects }
  }

  /** Starts a cluster of one node again, with an authorizer. Resources without an ACL are open to everybody if `isOpen`. */
  async authorize({ isOpen }: { readonly isOpen: boolean }): Promise<void> {
    await this.cluster.stopAll()
    const authorizer = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'
    await this.cluster.start(1, { 'authorizer.class.name': authorizer, 'allow.everyone.if.no.acl.found': `${isOpen}` })
  }

  pass(ms: number): Promise<void> {
    return sleep(this.cluster.clientEnv.clock, ms)
  }

  /** Lets the cluster come to rest, and copies all its logs. */
  async manifest({ without = {}, isConsistent = true }: Cut = {}): Promise<Manifest> {
    await this.pass(1000)
    const { image } = this.cluster.nodes[0]!
    const changed: ArchivedPartition[] = []
    for (const topic of image.topics.values())
      for (const { partition } of topic.partitions)
        changed.push(await this.#copy(topic, partition, without[`${topic.name}-${partition}`] ?? 0))
    return this.#archive.manifest({ image, timeMs: this.cluster.clientEnv.clock.wallTime(), changed, isConsistent })
  }

  async #copy(topic: TopicImage, partition: number, droppedCount: number): Promise<ArchivedPartition> {
    const { log } = this.cluster.node(topic.partitions[partition]!.leader).broker.replicas.leaderOf(topic, partition) as LocalReplica
    const { logStartOffset, logEndOffset: endOffset } = log
    const batches: Buffer[] = []
    for (let offset = logStartOffset; offset < endOffset;) {
      const { chunks, nextOffset } = await log.read({ offset, endOffset, maxBytes: 1 << 20, minOneBatch: true, withEmpty: true })
      const bytes = Buffer.concat(chunks)
      for (let p = 0; p < bytes.length; p += batch.batchSize(bytes, p)) batches.push(bytes.subarray(p, p + batch.batchSize(bytes, p)))
      offset = nextOffset
    }
    batches.length -= droppedCount
    const id = { topicId: topic.topicId, partition }
    if (batches.length === 0) return grown(id, [], { logStartOffset, endOffset: logStartOffset })
    return grown(id, [{ ...(await this.#archive.extent(id, batches)), baseOffset: logStartOffset }], { logStartOffset })
  }

  restore(options: Pick<ArchiveRestore, 'target'> & Partial<ArchiveRestore>, env = this.envOf('client')): Promise<RestoreReport> {
    return restoreArchive(env, { archive: ADDRESS, executes: true, ...options })
  }

  /** Kills the cluster, and starts a restored one on the same hosts. */
  async replace(nodeCount: number, options: Partial<ArchiveRestore> = {}): Promise<RestoreReport> {
    for (const { nodeId } of this.cluster.nodes) this.cluster.kill(nodeId)
    await this.kafka.close()
    const cluster = (this.cluster = this.#clusterOf(nodeCount))
    const nodes = cluster.voters.map(nodeId => ({ env: this.envOf(hostOf(nodeId)), nodeId, directory: '/again' }))
    const report = await this.restore({ target: { nodes }, ...options })
    for (const id of cluster.voters) cluster.kill(id, { power: true })
    await Promise.all(cluster.voters.map(id => cluster.startWith(id, cluster.propertiesOf(id), '/again')))
    return report
  }

  #clusterOf(nodeCount: number): TestCluster {
    return new TestCluster(this.world, { voters: Array.from({ length: nodeCount }, (_, i) => i + 1), properties: PROPERTIES })
  }

  /** Writes each value in a batch of its own, to partition 0. */
  async write(topic: string, ...values: string[]): Promise<void> {
    const producer = this.kafka.producer()
    for (const value of values) await producer.send({ topic, partition: 0, key: value[0]!, value })
    await producer.close()
  }

  /** Returns the committed records of partition 0 as `offset:value`. It would wait for ever if a transaction stayed open. */
  async read(topic: string): Promise<string[]> {
    const place = { topic, partition: 0 }
    const [end] = await this.kafka.admin().listOffsets([{ ...place, spec: 'latest' }])
    const consumer = this.kafka.consumer({ isolationLevel: 'read_committed' })
    consumer.assign([{ ...place, position: 'earliest' }])
    const found: string[] = []
    while ((await consumer.position(place)) < end!.offset)
      for (const { offset, value } of await consumer.poll({ maxWaitMs: 100 })) found.push(`${offset}:${value}`)
    await consumer.close()
    return found
  }

  async positions(groupId: string): Promise<string[]> {
    return (await this.kafka.admin().listGroupOffsets(groupId)).map(({ topic, offset }) => `${topic}@${offset}`)
  }

  /** Takes the next jobs of a share group for a while. A new group begins with the first record. */
  async share(groupId: string, topic: string): Promise<string[]> {
    const operations = [{ operation: 'set', name: 'share.auto.offset.reset', value: 'earliest' }] as const
    await this.kafka.admin().incrementalAlterConfigs([{ type: 'group', name: groupId, operations }])
    const consumer = this.kafka.shareConsumer({ groupId })
    const found: string[] = []
    consumer.subscribe([topic])
    const running = consumer.run({ each: ({ value }) => void found.push(String(value)) })
    await this.pass(2000)
    await consumer.close()
    await running
    return found
  }
}

/** Runs a test with a started cluster that has these topics, each with one partition. */
export async function inRestoreLab(
  { nodeCount = 1, topics = ['orders'] }: { readonly nodeCount?: number; readonly topics?: readonly string[] },
  body: (lab: RestoreLab) => Promise<void>,
): Promise<void> {
  const world = new SimWorld(1)
  await world.run(
    async () => {
      const lab = new RestoreLab(world, nodeCount)
      await lab.cluster.startAll()
      if (topics.length > 0) await lab.kafka.admin().createTopics(topics.map(name => ({ name, numPartitions: 1 })))
      await body(lab)
      await lab.kafka.close()
      await lab.cluster.stopAll()
    },
    { maxMs: 900_000 },
  )
  if (world.failures.length > 0) throw world.failures[0]!.error
}
