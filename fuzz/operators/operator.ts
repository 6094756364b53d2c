// The operator of one simulated cluster, with the means that all slips (slips.ts) share: stopping and starting nodes, writing receipts,
// reading the status, and looking into the archive.
import { partitionsIn } from '../../src/archive/format/catalogue.ts'
import { findRestorePoint } from '../../src/archive/format/manifests.ts'
import { readMetadata } from '../../src/archive/format/metadata.ts'
import { type OpenedArchive, openArchive } from '../../src/archive/format/open.ts'
import type { Kafka } from '../../src/client/kafka.ts'
import { type Env, sleep } from '../../src/env/env.ts'
import { HEALTHY_STORE, type SimStore } from '../../src/env/virtual/objects.ts'
import type { SeededRandom } from '../../src/env/virtual/random.ts'
import type { FolderCopy } from '../../src/env/virtual/storage.ts'
import type { SimWorld } from '../../src/env/virtual/world.ts'
import type { SimulatedCluster } from '../../src/products/simulation/cluster/cluster.ts'
import type { ClusterNode } from '../../src/products/simulation/cluster/node.ts'
import type { LocalReplica } from '../../src/replication/local-replica.ts'
import { nameOf, replicasOf } from '../budget/judge.ts'
import { add, type Sum } from '../result.ts'
import type { Mounts } from './mounts.ts'
import { type Acknowledged, Receipts, withClient } from './receipts.ts'
import { alarmsIn, isIn, type Stretch, statusOf } from './status.ts'

/** Longer than the 30 s after which another broker stands in for the writer, or a replica leaves the in-sync set. */
const LIMIT_MS = 50_000
const POLL_MS = 250

export interface Workplace {
  readonly cluster: SimulatedCluster
  readonly mounts: Mounts
  /** The operator's host must have it too. */
  readonly keyFile: string | undefined
  /** Writes the key file to a new host. */
  readonly giveKey?: (env: Env) => Promise<void>
  readonly intervalMs: number
  readonly retentionMs: number
  /** True if the receipts get tiered storage. */
  readonly isTiered: boolean
  /** By partition: the offset before which somebody has deleted the records on purpose. The operator adds to it. */
  readonly deletedBefore: Map<string, number>
  readonly counts: Sum
  readonly fail: (error: unknown) => void
}

/** An extent of the newest restore point. */
export interface ArchivedStretch extends Stretch {
  readonly name: string
  readonly kind: string
}

export class Operator {
  readonly place: Workplace
  /** Differs between the clusters of a seed. */
  readonly name: string
  readonly world: SimWorld
  readonly env: Env
  readonly random: SeededRandom
  /** The brokers. `place.cluster.nodes` has the separate controllers too. */
  readonly nodes: readonly ClusterNode[]
  readonly store: SimStore
  readonly receipts: Receipts
  /** The objects that the operator has damaged, with the bytes that were left; undefined for a deleted one. */
  readonly damaged = new Map<string, Buffer | undefined>()
  /** The directory of the first node when the topic of the receipts was new, and had no tiered storage yet. */
  firstCopy: FolderCopy | undefined
  #writing: { isRunning: boolean; done?: Promise<void> } | undefined

  constructor(env: Env, name: string, place: Workplace) {
    this.place = place
    this.name = name
    this.env = env
    this.world = place.cluster.world
    this.nodes = place.cluster.brokerNodes
    this.random = this.world.stream(`operator ${name}`)
    this.store = this.world.objects.store(place.mounts.realAddress)
    this.receipts = new Receipts(`receipts-${name}`, this.world.stream(`receipts ${name}`))
  }

  /** Waits for a healthy cluster, and writes receipts. With tiered storage, some have left every disk afterwards. */
  async begin(): Promise<void> {
    this.store.faults = HEALTHY_STORE
    await this.until('the cluster becomes whole', () => this.place.cluster.whatIsMissing())
    if (this.firstCopy === undefined) {
      await this.withClient(kafka => this.receipts.create(kafka, Math.min(3, this.nodes.length)))
      this.firstCopy = this.nodes[0]!.copyDisk()
      if (this.place.isTiered) await this.withClient(kafka => this.receipts.tier(kafka))
    }
    this.startWriting()
    await this.untilQuiet()
    const isWaiting = ({ topic, partition, log }: LocalReplica) =>
      topic === this.receipts.topic && partition === 0 && log.config.tiering && log.localStartOffset === 0
    await this.until('receipts leave the disks', () => this.nodes.flatMap(replicasOf).filter(isWaiting).map(nameOf).join())
  }

  startWriting(): void {
    if (this.#writing !== undefined) return
    const writing = (this.#writing = { isRunning: true })
    this.#writing.done = this.withClient(kafka => this.receipts.write(kafka, this.env, () => writing.isRunning)).catch(this.place.fail)
  }

  async stopWriting(): Promise<void> {
    if (this.#writing === undefined) return
    this.#writing.isRunning = false
    await this.#writing.done
    this.#writing = undefined
  }

  /** Stops the nodes in order, or kills them. */
  async stop(nodes: readonly ClusterNode[], { isCrash } = { isCrash: this.random.chance(0.5) }): Promise<void> {
    await this.untilServing(nodes)
    const power = this.random.chance(0.5)
    if (isCrash) for (const node of nodes) node.kill({ power, silent: false, downMs: Number.POSITIVE_INFINITY })
    else await Promise.all(nodes.map(node => node.stop()))
  }

  async start(nodes: readonly ClusterNode[]): Promise<void> {
    for (const node of nodes) node.start()
    await this.untilServing(nodes)
  }

  untilServing(nodes: readonly ClusterNode[]): Promise<void> {
    return this.until('the nodes start', () => nodes.flatMap(({ name, serves }) => (serves ? [] : `${name} is down`)).join())
  }

  /** Lets time pass: often so much that the archive cleans up. A single node is cheaper to simulate. */
  linger({ longChance } = { longChance: 0.5 }): Promise<void> {
    const longMs = Math.min(this.nodes.length === 1 ? 20_000 : 8000, 4 * this.place.retentionMs + 2 * this.place.intervalMs)
    return this.pause(this.random.chance(longChance) ? longMs : this.random.between(0, longMs / 3))
  }

  pause(ms: number): Promise<void> {
    return sleep(this.env.clock, ms)
  }

  /** @param lacking  says what is still wrong; '' if nothing is @throws Error if that takes too long */
  async until(goal: string, lacking: () => string | Promise<string>): Promise<void> {
    const { clock } = this.env
    for (const endMs = clock.now() + LIMIT_MS; ; await sleep(clock, POLL_MS)) {
      const lack = await lacking()
      if (lack === '') return
      if (clock.now() > endMs) throw new Error(`waited in vain until ${goal}: ${lack}`)
    }
  }

  async alarms(nodes = this.nodes): Promise<string[]> {
    return alarmsIn(await statusOf(this.env.clock, nodes))
  }

  untilAlarm(nodes: readonly ClusterNode[], sentence: RegExp): Promise<void> {
    return this.until(`the status says ${sentence}`, async () => {
      const alarms = await this.alarms(nodes)
      return alarms.some(alarm => sentence.test(alarm)) ? '' : alarms.join('; ') || 'it names no problem'
    })
  }

  /**
   * Waits until the cluster is whole, no node names a problem, and all know a whole restore point after this call.
   * @param onAlarms  may do something about them
   */
  untilQuiet(onAlarms?: (alarms: readonly string[]) => Promise<void>): Promise<void> {
    const { clock } = this.env
    const sinceMs = clock.now()
    return this.until('the status is quiet', async () => {
      const passedMs = clock.now() - sinceMs
      const status = await statusOf(clock, this.nodes)
      const alarms = alarmsIn(status)
      if (alarms.length > 0) await onAlarms?.(alarms)
      const behind = status.filter(({ wholeAgeMs }) => wholeAgeMs < 0 || wholeAgeMs >= passedMs)
      const ages = behind.map(({ nodeId, wholeAgeMs }) => `the whole restore point of node ${nodeId} has the age ${wholeAgeMs}`)
      return alarms.join('; ') || this.place.cluster.whatIsMissing() || ages.join('; ')
    })
  }

  /** Reads all receipts that were not deleted on purpose. @throws as `Receipts.audit` */
  async audit(o: { nodes?: readonly ClusterNode[]; env?: Env; of?: Acknowledged; except?: readonly Stretch[] } = {}): Promise<void> {
    const { nodes = this.nodes, env = this.env, of = this.receipts.copy(), except = [] } = o
    const excused = [...except, ...this.deleted]
    const count = await withClient(env, nodes, kafka =>
      this.receipts.audit(kafka, env, { of, isExcused: (place, offset) => isIn(excused, place, offset) }),
    )
    this.count('receipts read', count)
  }

  get deleted(): Stretch[] {
    return [...this.place.deletedBefore].map(([name, endOffset]) => {
      const dash = name.lastIndexOf('-')
      return { topic: name.slice(0, dash), partition: Number(name.slice(dash + 1)), baseOffset: 0, endOffset }
    })
  }

  /** Returns the extents of the newest restore point in the archive of the cluster, and its time. */
  newestRestorePoint(): Promise<{ readonly timeMs: number; readonly stretches: readonly ArchivedStretch[] }> {
    return this.withArchive(async ({ store }) => {
      const { restorePoint } = await findRestorePoint(store)
      if (restorePoint === undefined) throw new Error('the archive has no restore point that can be read')
      const { image } = await readMetadata(store, restorePoint.manifest.metadata)
      const names = new Map([...image.topics.values()].map(({ topicId, name }) => [topicId, name]))
      const stretches = [...partitionsIn(restorePoint.catalogue)].flatMap(({ topicId, partition, extents }) =>
        extents.map(extent => ({ ...extent, topic: names.get(topicId) ?? topicId, partition })),
      )
      return { timeMs: restorePoint.manifest.timeMs, stretches }
    })
  }

  async withArchive<T>(work: (archive: OpenedArchive) => Promise<T>): Promise<T> {
    const archive = await openArchive(this.env, { address: this.store.address, keyFile: this.place.keyFile })
    return work(archive).finally(() => archive.store.close())
  }

  withClient<T>(work: (kafka: Kafka) => Promise<T>): Promise<T> {
    return withClient(this.env, this.nodes, work)
  }

  count(name: string, count = 1): void {
    add(this.place.counts, { [name]: count })
  }

  /** Adds a line to the trace, and to the report of a failure. */
  say(line: string): void {
    this.env.logger.log('info', line)
  }
}
