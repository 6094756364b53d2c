// A cluster reduced to replication. Each broker is a log store and `Replicas` on a simulated host, with links that can be cut. The
// controller is one list of records that every broker applies, sooner or later.

import { type Kv, sleep } from '../../src/env/env.ts'
import { SimWorld, type WorldOptions } from '../../src/env/virtual/world.ts'
import { DEFAULT_LOG_CONFIG, type LogConfig } from '../../src/log/config.ts'
import { LogStore } from '../../src/log/log-store.ts'
import type { ClosedLeader } from '../../src/metadata/decide/brokers.ts'
import { applyRecord, emptyImage, type MetadataImage, type TopicImage } from '../../src/metadata/image/image.ts'
import type { MetadataRecord, PartitionState } from '../../src/metadata/image/records.ts'
import { INELIGIBLE_REPLICA, INVALID_UPDATE_VERSION, NONE } from '../../src/protocol/errors.ts'
import type { LocalReplica } from '../../src/replication/local-replica.ts'
import { Replicas } from '../../src/replication/replicas.ts'
import {
  DEFAULT_FOLLOWER_SETTINGS,
  type FollowerSettings,
  type IsrRequest,
  type IsrResponse,
} from '../../src/replication/replication-world.ts'
import { BufferPool } from '../../src/util/buffer-pool.ts'
import { batchOf, recordsOf } from '../log/lab.ts'

export const TOPIC = 't'
export const TOPIC_ID = 'AAECAwQFBgcICQoLDA0ODw'
const DIRECTORY = 'data'

export interface LabOptions {
  readonly brokers?: number
  readonly config?: Partial<LogConfig>
  readonly minInsyncReplicas?: number
  readonly follower?: Partial<FollowerSettings>
  readonly world?: Partial<WorldOptions>
}

/** One process of a broker. */
export class LabBroker {
  readonly id: number
  readonly #lab: ReplicationLab
  readonly incarnationId: string
  readonly image: MetadataImage = emptyImage()
  applied = 0
  store!: LogStore
  meta!: Kv
  replicas!: Replicas
  leaseUntil = Number.POSITIVE_INFINITY
  isClosed = false
  readonly onDeath: (() => void)[] = []
  readonly failures: Error[] = []
  readonly #closeListeners = new Map<number, Set<() => void>>()
  readonly #frames = new BufferPool({ smallestBytes: 64, maxIdleBytes: 1024 * 1024, poisons: true })

  constructor(lab: ReplicationLab, id: number, incarnationId: string) {
    this.#lab = lab
    this.id = id
    this.incarnationId = incarnationId
  }

  get env() {
    return this.#lab.world.env(`b${this.id}`)
  }

  async open(): Promise<void> {
    const { env } = this
    const config: LogConfig = { ...DEFAULT_LOG_CONFIG, ...this.#lab.o.config }
    this.meta = await env.kv.open(`${DIRECTORY}/meta`)
    this.store = await LogStore.open(env, {
      directory: DIRECTORY,
      meta: this.meta,
      clean: false,
      fail: error => void this.failures.push(error),
    })
    this.replicas = new Replicas(env, {
      nodeId: this.id,
      incarnationId: this.incarnationId,
      store: this.store,
      settingsOf: () => ({ log: config, minInsyncReplicas: this.#lab.o.minInsyncReplicas ?? 1 }),
      diskSpace: { refusal: undefined, appended: () => {}, metFullDisk: () => {} },
      reportLoss: () => this.#lab.ruined(this.id),
      yieldLeadership: request => this.#lab.yielded(request),
      world: {
        image: () => this.image,
        leaseUntil: () => this.leaseUntil,
        alterPartition: request => this.#lab.alterPartition(this.id, request),
        fetchFrom: async (leaderId, payload) => this.#pooled(await this.#lab.fetch(this, leaderId, payload)),
        sendAcks: (leaderId, payload) => this.#lab.sendAck(this, leaderId, payload),
        reportOldLeader: report => this.#lab.reported(report),
      },
      follower: { ...DEFAULT_FOLLOWER_SETTINGS, ...this.#lab.o.follower },
      fail: error => void this.failures.push(error),
    })
    while (this.applied < this.#lab.records.length) applyRecord(this.image, this.#lab.records[this.applied++]!)
    await this.replicas.openAll(this.image)
  }

  /** Returns the response as the network does: in memory that is overwritten when it is released. */
  #pooled(answer: Buffer) {
    const bufferRef = this.#frames.take(answer.length)
    const payload = bufferRef?.bytes.subarray(0, answer.length) ?? answer
    answer.copy(payload)
    return { payload, bufferRef }
  }

  catchUp(): void {
    const changes = []
    while (this.applied < this.#lab.records.length) changes.push(...applyRecord(this.image, this.#lab.records[this.applied++]!))
    if (changes.length > 0) this.replicas.apply(changes)
  }

  replica(partition = 0): LocalReplica {
    for (const replica of this.replicas.all()) if (replica.partition === partition) return replica
    throw new Error(`broker ${this.id} has no replica of ${partition}`)
  }

  /** This broker as a leader sees it at the other end of a connection. */
  peer() {
    return {
      nodeId: this.id,
      onClose: (listener: () => void) => {
        const to = this.#closeListeners.get(0) ?? new Set()
        this.#closeListeners.set(0, to)
        to.add(listener)
        return () => void to.delete(listener)
      },
    }
  }

  disconnect(): void {
    for (const listener of [...(this.#closeListeners.get(0) ?? [])]) listener()
    this.#closeListeners.clear()
  }
}

export class ReplicationLab {
  readonly world: SimWorld
  readonly o: LabOptions
  readonly records: MetadataRecord[] = []
  readonly brokers = new Map<number, LabBroker>()
  readonly image = emptyImage()
  /** Links that are cut, as "from>to". */
  readonly cut = new Set<string>()
  /** Brokers that get no changes of the metadata log for now. */
  readonly deaf = new Set<number>()
  /** Brokers whose acks are lost for now. */
  readonly mute = new Set<number>()
  readonly isrRequests: IsrRequest[] = []
  /** Replaces the controller's decision on a proposal. */
  controllerSays: ((request: IsrRequest) => Promise<IsrResponse> | undefined) | undefined
  /** A broker reports that its copy lost records. Settles when the controller has agreed to that. */
  ruined: (id: number) => Promise<boolean> = async () => true
  /** Leaders that followers reported because they have an old copy. */
  readonly reports: number[] = []
  fetches = 0
  acks = 0
  #incarnations = 0
  readonly #links

  constructor(seed: number, o: LabOptions = {}) {
    this.world = new SimWorld(seed, o.world)
    this.#links = this.world.stream('links')
    this.o = o
  }

  run<T>(body: () => Promise<T>): Promise<T> {
    return this.world.run(body, { maxMs: 600_000 })
  }

  get clock() {
    return this.world.env('controller').clock
  }

  async start(): Promise<void> {
    for (let id = 1; id <= (this.o.brokers ?? 3); id++) await this.openBroker(id)
  }

  async openBroker(id: number): Promise<LabBroker> {
    const broker = new LabBroker(this, id, `incarnation-${++this.#incarnations}`)
    await broker.open()
    this.brokers.set(id, broker)
    this.deaf.delete(id)
    this.commit({
      type: 'brokerRegistered',
      brokerId: id,
      brokerEpoch: this.records.length,
      incarnationId: broker.incarnationId,
      directoryId: `directory-${id}`,
      rack: null,
      fenced: false,
      listeners: [],
      features: [],
      internalListener: null,
      shuttingDown: false,
    })
    await broker.replicas.allSettled()
    return broker
  }

  commit(...records: MetadataRecord[]): void {
    for (const record of records) applyRecord(this.image, record)
    this.records.push(...records)
    for (const broker of this.brokers.values()) if (!broker.isClosed && !this.deaf.has(broker.id)) broker.catchUp()
  }

  /** Creates a topic with these replicas for each partition. The first replica leads. */
  async createTopic(partitions: readonly (readonly number[])[]): Promise<void> {
    this.commit(
      { type: 'topicCreated', name: TOPIC, topicId: TOPIC_ID },
      ...partitions.map(
        (replicas, partition): MetadataRecord => ({
          type: 'partitionCreated',
          topicId: TOPIC_ID,
          state: {
            partition,
            replicas,
            isr: replicas,
            elr: [],
            lastKnownElr: [],
            leader: replicas[0]!,
            leaderEpoch: 0,
            partitionEpoch: 0,
            addingReplicas: [],
            removingReplicas: [],
          },
        }),
      ),
    )
    await this.settled()
  }

  async settled(): Promise<void> {
    for (const broker of this.brokers.values()) if (!broker.isClosed) await broker.replicas.allSettled()
  }

  /** A test may delete the topic, and create it again with another id. */
  get #topic(): TopicImage {
    return this.image.topics.get(TOPIC)!
  }

  state(partition = 0): PartitionState {
    return this.#topic.partitions[partition]!
  }

  change(change: Partial<PartitionState>, partition = 0): void {
    const before = this.state(partition)
    const led = change.leader !== undefined && change.leader !== -1
    const state = { ...before, ...change, leaderEpoch: before.leaderEpoch + (led ? 1 : 0), partitionEpoch: before.partitionEpoch + 1 }
    this.commit({ type: 'partitionChanged', topicId: this.#topic.topicId, state })
  }

  async elect(leader: number, change: Partial<PartitionState> = {}, partition = 0): Promise<LocalReplica> {
    this.change({ leader, ...change }, partition)
    await this.settled()
    return this.broker(leader).replica(partition)
  }

  broker(id: number): LabBroker {
    return this.brokers.get(id)!
  }

  replica(id: number, partition = 0): LocalReplica {
    return this.broker(id).replica(partition)
  }

  crash(id: number, o: { power: boolean } = { power: true }): void {
    const broker = this.broker(id)
    broker.isClosed = true
    this.world.crash(`b${id}`, o)
    broker.disconnect()
    this.brokers.delete(id)
    for (const died of broker.onDeath) died()
  }

  async restart(id: number): Promise<LabBroker> {
    this.world.restart(`b${id}`)
    return this.openBroker(id)
  }

  isolate(id: number, on = true): void {
    for (const other of [...this.brokers.keys()].filter(otherId => otherId !== id)) {
      for (const pair of [`${id}>${other}`, `${other}>${id}`]) on ? this.cut.add(pair) : this.cut.delete(pair)
    }
    if (on) this.deaf.add(id)
    else {
      this.deaf.delete(id)
      this.broker(id)?.catchUp()
    }
  }

  // ------------------------------------------------------------------------------------------------------------------------------ messages

  async alterPartition(from: number, request: IsrRequest): Promise<IsrResponse> {
    this.isrRequests.push(request)
    const said = this.controllerSays?.(request)
    await sleep(this.clock, 1)
    if (this.deaf.has(from)) throw new Error('cut off')
    if (said !== undefined) return said
    const topics = request.topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partition, leaderEpoch, partitionEpoch, newIsr }) => {
        const state = this.state(partition)
        if (topicId !== this.#topic.topicId || state.leaderEpoch !== leaderEpoch || state.partitionEpoch !== partitionEpoch)
          return { partition, errorCode: INVALID_UPDATE_VERSION }
        const isGood = newIsr.every(({ brokerId, brokerEpoch }) => this.image.brokers.get(brokerId)?.brokerEpoch === brokerEpoch)
        if (!isGood) return { partition, errorCode: INELIGIBLE_REPLICA }
        const isr = newIsr.map(({ brokerId }) => brokerId)
        this.change({ isr, elr: state.elr.filter(id => !isr.includes(id)) }, partition)
        return { partition, errorCode: NONE }
      }),
    }))
    return { errorCode: NONE, topics }
  }

  /** Only a handover to a better log succeeds. */
  async yielded(request: Omit<ClosedLeader, 'brokerId'>): Promise<boolean> {
    const { topicId, partition, leaderEpoch, successors = [], hasBetterLog = false } = request
    await sleep(this.clock, 1)
    const state = this.image.topicsById.get(topicId)?.partitions[partition]
    if (hasBetterLog && state?.leaderEpoch === leaderEpoch && state.leader !== -1)
      this.change({ leader: successors[0]!, isr: successors, elr: [] }, partition)
    return hasBetterLog
  }

  /** Decides as the controller does: an eligible copy leads next; without one the leader stays. */
  async reported({ partition, leaderEpoch }: { readonly partition: number; readonly leaderEpoch: number }): Promise<boolean> {
    await sleep(this.clock, 1)
    const { leader, elr, leaderEpoch: current } = this.state(partition)
    if (current !== leaderEpoch) return true
    this.reports.push(leader)
    if (elr.length === 0) return false
    this.change({ leader: elr[0]!, isr: [elr[0]!], elr: elr.slice(1) }, partition)
    return true
  }

  async fetch(from: LabBroker, to: number, payload: readonly Uint8Array[]): Promise<Buffer> {
    this.fetches++
    await this.#travel(from.id, to)
    const target = this.#reach(from.id, to)
    const died = new Promise<never>((_, reject) => target.onDeath.push(() => reject(new Error(`broker ${to} died`))))
    const answered = target.replicas.handleFollowerFetch(Buffer.concat(payload), from.peer())
    const { chunks, sent } = await Promise.race([answered, died])
    const bytes = Buffer.concat(chunks)
    sent()
    await this.#travel(to, from.id)
    if (from.isClosed) throw new Error('gone')
    return bytes
  }

  sendAck(from: LabBroker, to: number, payload: readonly Uint8Array[]): void {
    this.acks++
    if (this.mute.has(from.id)) return
    const bytes = Buffer.concat(payload)
    this.#travel(from.id, to)
      .then(() => this.#reach(from.id, to).replicas.handleAcks(bytes, { nodeId: from.id }))
      .catch(() => {})
  }

  async #travel(from: number, to: number): Promise<void> {
    if (this.cut.has(`${from}>${to}`)) {
      await sleep(this.clock, 20)
      throw new Error(`no way from ${from} to ${to}`)
    }
    await sleep(this.clock, 0.05 + this.#links.fraction() ** 4 * 5)
  }

  #reach(from: number, to: number): LabBroker {
    const broker = this.brokers.get(to)
    if (broker === undefined || broker.isClosed || this.cut.has(`${from}>${to}`)) throw new Error(`broker ${to} is not there`)
    return broker
  }

  // ------------------------------------------------------------------------------------------------------------------------------ asking

  append(replica: LocalReplica, ...values: string[]): number {
    const result = replica.append(batchOf(values))
    if (!result.ok) throw new Error(result.errorMessage)
    return result.lastOffset + 1
  }

  /** Settles with NONE when the high watermark reaches the offset, or with the error that makes this impossible. */
  acked(replica: LocalReplica, offset: number): Promise<number> {
    if (replica.leader !== undefined && replica.leader.highWatermark >= offset) return Promise.resolve(NONE)
    return new Promise(resolve => replica.highWatermarkWaits.add(offset, { settle: (_, errorCode) => resolve(errorCode) }, 0))
  }

  async until(condition: () => boolean, maxMs = 20_000): Promise<void> {
    const from = this.clock.now()
    while (!condition()) {
      if (this.clock.now() - from > maxMs) throw new Error(`not reached in ${maxMs} ms: ${condition}\n${this.describe()}`)
      await sleep(this.clock, 0.5)
    }
  }

  /** @returns the state of all brokers, for the message of a failed wait */
  describe(): string {
    const lines = [JSON.stringify(this.state())]
    for (const { id, replicas, leaseUntil } of this.brokers.values()) {
      for (const { leader, following, highWatermark, log } of replicas.all()) {
        const { logStartOffset, logEndOffset, flushedOffset, epochs } = log
        const role = leader === undefined ? following : { ...leader, followers: [...leader.followers], unseen: undefined }
        lines.push(
          JSON.stringify({ id, leaseUntil, highWatermark, logStartOffset, logEndOffset, flushedOffset, epochs: epochs.entries, role }),
        )
      }
    }
    for (const { id, image, applied, failures } of this.brokers.values()) {
      const { leader, leaderEpoch } = image.topicsById.get(TOPIC_ID)!.partitions[0]!
      const brokerEpoch = image.brokers.get(id)?.brokerEpoch
      lines.push(JSON.stringify({ id, applied, of: this.records.length, brokerEpoch, leader, leaderEpoch, failures: failures.map(String) }))
    }
    for (const id of this.brokers.keys()) lines.push(`broker ${id}`, ...this.world.host(`b${id}`).lines.slice(-6))
    return lines.join('\n')
  }

  async values(replica: LocalReplica, endOffset = Number.MAX_SAFE_INTEGER): Promise<string[]> {
    const values: string[] = []
    for (let offset = replica.log.logStartOffset; ;) {
      const slice = await replica.log.read({ offset, maxBytes: 1 << 20, endOffset, minOneBatch: true })
      if (slice.sizeBytes === 0) return values
      for (const record of recordsOf(slice)) values.push(record.value!.toString())
      offset = slice.nextOffset
    }
  }

  check(): void {
    const failures = [
      ...this.world.failures.map(({ error }) => error),
      ...[...this.brokers.values()].flatMap(({ failures: found }) => found),
    ]
    if (failures.length > 0) throw failures[0]
  }
}

export async function inLab<T>(o: LabOptions, body: (lab: ReplicationLab) => Promise<T>, seed = 1): Promise<T> {
  const lab = new ReplicationLab(seed, o)
  return lab.run(async () => {
    await lab.start()
    const result = await body(lab)
    lab.check()
    return result
  })
}
