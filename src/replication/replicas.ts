// All replicas on this broker, like Kafka's ReplicaManager. Only committed metadata changes open a log, give a replica its role, or delete
// it: lifecycle.ts decides, and this file does the I/O. leader/ and follower/ have the two sides of replication.
// Resignations and ISR changes are applied at once, because safety depends on them. All other work runs in order, in small slices that do
// not block the event loop.
import { type Env, isFullDisk, sleep, type Timer } from '../env/env.ts'
import { TaskSlices } from '../env/task-slices.ts'
import { Turnstile } from '../env/turnstile.ts'
import { TIME } from '../limits/budgets.ts'
import type { AppendSpace } from '../limits/disk-space.ts'
import { folderNameOf } from '../log/directory/folder-names.ts'
import { type LogStore, NoSpaceToOpenError, type Verdict } from '../log/log-store.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { KeptPartitions } from '../metadata/controller/leadership/deposition.ts'
import type { ClosedLeader, RuinedReplica } from '../metadata/decide/brokers.ts'
import { isIndispensable, presence } from '../metadata/decide/partitions.ts'
import {
  type BrokerImage,
  type ImageChange,
  isDemoted,
  type MetadataImage,
  type PartitionImage,
  type TopicImage,
  topicOfResource,
} from '../metadata/image/image.ts'
import { KAFKA_STORAGE_ERROR, NONE, NOT_LEADER_OR_FOLLOWER, UNKNOWN_TOPIC_OR_PARTITION } from '../protocol/errors.ts'
import type { Uuid } from '../util/uuid.ts'
import type { AppendTimes } from './append-times.ts'
import { decodeAcks } from './follower/acks.ts'
import { FollowedLeaders } from './follower/followed-leaders.ts'
import { HighWatermarks } from './high-watermarks.ts'
import { candidatesOf, hasWon, isElectedUncleanly, isLastResort } from './leader/best-log.ts'
import { COMPARISON_MS } from './leader/comparison.ts'
import { FollowerFetches, type FollowerResponse } from './leader/follower-fetches.ts'
import { IsrProposals } from './leader/isr-proposals.ts'
import { type BrokerState, nextLagLimitMs } from './leader/leader.ts'
import { type Lifecycle, type LifecycleEvent, type LifecycleWork, newLifecycle, step } from './lifecycle.ts'
import { type AppendBudget, type Following, LocalReplica, type ReplicaWorld, type TopicSettings } from './local-replica.ts'
import type { Lease } from './purgatory.ts'
import type { FollowerPeer, FollowerSettings, ReplicationWorld } from './replication-world.ts'
import { CatchUpThrottle, isListed } from './throttle.ts'

/** The result of recovery for one partition. The registration passes it to the controller. */
export interface ReplicaVerdict {
  readonly topicId: Uuid
  readonly partition: number
  readonly verdict: Verdict
  readonly loose: boolean
}

interface Slot {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  readonly lifecycle: Lifecycle
  replica: LocalReplica | undefined
  /** The partition before an unclean election of this replica. Set until its leadership starts. */
  beforeUnclean: PartitionImage | undefined
  /** Resolves when the pending operations on this partition have finished: opening its log, changing its role, or deleting it. */
  settling: Promise<void> | undefined
}

export interface ReplicasOptions {
  readonly nodeId: number
  /** Identifies this process. It distinguishes this broker's current registration from earlier ones. */
  readonly incarnationId: Uuid
  readonly store: LogStore
  readonly settingsOf: (topic: string) => TopicSettings
  readonly diskSpace: AppendSpace
  readonly budget?: AppendBudget
  /**
   * Tells the controller that this broker's replica has lost records, without a timeout. The partition then gets another leader, or none.
   * @returns true once this broker has applied that metadata change; false if it never will
   */
  readonly reportLoss: (replica: Omit<RuinedReplica, 'brokerId'>) => Promise<boolean>
  /** Asks the controller to let another replica lead. @returns false if none can */
  readonly yieldLeadership: (leader: Omit<ClosedLeader, 'brokerId'>) => Promise<boolean>
  /** This broker's leadership of the replica began (`leader` is set) or ended. */
  readonly roleChanged?: (replica: LocalReplica) => void
  /** Called when the broker's lease expires. Another replica may be the leader by now. */
  readonly leaseEnded?: (replica: LocalReplica) => void
  /** Called when the broker's expired lease is renewed, which confirms that this replica is still the leader. */
  readonly leaseRenewed?: (replica: LocalReplica) => void
  readonly world: ReplicationWorld
  readonly follower: FollowerSettings
  /** Bytes per second (throttle.ts). Default: no limit. */
  readonly throttledRates?: { readonly leader: () => number; readonly follower: () => number }
  readonly fail: (error: Error) => void
}

const OPENED_AT_ONCE = 32
/** Limits concurrent deletions. Each one writes to the `meta` database, and so delays writes of the metadata log. */
const DELETED_AT_ONCE = 32
/** Logs are opened and deleted in groups that take about 8 ms of CPU time. Pauses between the groups let other partitions write. */
const LOG_SLICES = { tasksPerSlice: 50, maxPauseMs: 100 }
/**
 * Replicas become leaders or followers in groups that take about 40 ms of CPU time. The groups are large because clients are waiting, and
 * each group costs a round of fetches and a flush.
 */
const ROLE_SLICES = { tasksPerSlice: 1000, maxPauseMs: 0 }
const FULL_DISK_BACK_OFF_MS = 1000
/** Number of checks for lagging followers per `lagTimeMaxMs`. */
const TICKS_PER_LAG = 3
/** The check for lagging followers runs early when one is due to reach its lag limit, but at most this many times per regular interval. */
const MOST_EARLY_TICKS = 10

export class Replicas implements Lease {
  /** The brokers whose disks fail reads, by the controller's last report. */
  unreadableIds: readonly number[] = []
  readonly #env: Env
  readonly #options: ReplicasOptions
  readonly #slots = new Map<Uuid, Slot[]>()
  /** Caches the result of `all()`. Reset when a replica is opened or deleted. */
  #openReplicas: readonly LocalReplica[] | undefined
  /** Cached topic settings, by topic name. Cleared when any configuration changes. */
  readonly #settings = new Map<string, TopicSettings>()
  readonly #opening = new Turnstile(OPENED_AT_ONCE)
  readonly #deleting = new Turnstile(DELETED_AT_ONCE)
  readonly #logSlices: TaskSlices
  readonly #roleSlices: TaskSlices
  readonly #world: ReplicaWorld
  readonly #followers: FollowerFetches
  readonly #leaders: FollowedLeaders
  readonly #proposals: IsrProposals
  readonly #highWatermarks: HighWatermarks
  /** This broker's epoch; -1 until it has registered. */
  #brokerEpoch = -1
  #registeredAtMs = 0
  #unfencedAtMs = Number.NEGATIVE_INFINITY
  #lastLeaseMs = Number.NEGATIVE_INFINITY
  #leaseWatch: Timer | undefined
  #isOutdated = false
  /** The replicas that have moved to other brokers during `keepingMovedLogs`. Undefined at all other times. */
  #moved: Set<Slot> | undefined
  #stalledIds: readonly number[] = []
  #tick: Timer | undefined
  #closed = false

  constructor(env: Env, options: ReplicasOptions) {
    this.#env = env
    this.#options = options
    this.#logSlices = new TaskSlices(env.clock, LOG_SLICES)
    this.#roleSlices = new TaskSlices(env.clock, ROLE_SLICES)
    const { world, follower: settings, fail, throttledRates } = options
    const unlimited = () => Number.MAX_SAFE_INTEGER
    const isThrottled = (as: 'leader' | 'follower') => (replica: LocalReplica) =>
      isListed(this.#settingsOf(replica.topic).throttled?.[as] ?? [], replica.partition, options.nodeId)
    const self = () => ({ brokerId: options.nodeId, brokerEpoch: this.#brokerEpoch })
    this.#followers = new FollowerFetches(env, {
      image: world.image,
      replicaOf: (topicId, partition) => this.replicaOf(topicId, partition),
      throttle: new CatchUpThrottle(env.clock, throttledRates?.leader ?? unlimited),
      isThrottled: isThrottled('leader'),
    })
    this.#leaders = new FollowedLeaders(env, {
      world,
      settings,
      self,
      fail,
      throttle: new CatchUpThrottle(env.clock, throttledRates?.follower ?? unlimited),
      isThrottled: isThrottled('follower'),
    })
    this.#proposals = new IsrProposals(env, { world, self })
    this.#highWatermarks = new HighWatermarks(env.clock, {
      store: options.store,
      intervalMs: settings.highWatermarkCheckpointMs,
      flushMs: () => world.slowness?.().flushMs ?? 0,
    })
    this.#world = {
      clock: env.clock,
      logger: env.logger,
      diskSpace: options.diskSpace,
      budget: options.budget,
      leaseUntil: world.leaseUntil,
      image: world.image,
      roleChanged: replica => options.roleChanged?.(replica),
      leaseEnded: replica => options.leaseEnded?.(replica),
      leaseRenewed: replica => options.leaseRenewed?.(replica),
      proposes: (replica, proposal) => this.#proposals.propose(replica, proposal),
      handOver: ({ topicId, partition, leaderEpoch }, { brokerId, brokerEpoch: successorEpoch }) => {
        const successor = { successors: [brokerId], successorEpoch, hasBetterLog: true }
        return options.yieldLeadership({ brokerEpoch: this.#brokerEpoch, topicId, partition, leaderEpoch, ...successor })
      },
      highWatermarkMoved: replica => this.#highWatermarks.moved(replica),
      followerProgressed: replica => this.#leaders.progressed(replica),
    }
  }

  /**
   * Opens the log of every partition that the metadata assigns to this broker. Call it once, and then call `apply` for each later change.
   * No replica leads or follows until the broker has registered.
   * @returns the recovery result of each log
   */
  async openAll(image: MetadataImage): Promise<ReplicaVerdict[]> {
    const expected = new Set<string>()
    for (const { name, partitions } of image.topics.values()) {
      for (const state of partitions) if (this.#isOurs(state)) expected.add(folderNameOf(name, state.partition))
    }
    const known = (topicId: Uuid, partition: number) => this.#isOurs(image.topicsById.get(topicId)?.partitions[partition])
    await this.#options.store.setAsideUnknown(known, { expected })
    for (const topic of image.topics.values()) {
      for (const state of topic.partitions) if (this.#isOurs(state)) this.#want(this.#slotFor(topic, state), state)
    }
    await this.allSettled()
    const verdicts: ReplicaVerdict[] = []
    for (const { topicId, partition, lifecycle } of this.#allSlots())
      if (lifecycle.found !== undefined) verdicts.push({ topicId, partition, ...lifecycle.found })
    return verdicts
  }

  /** Runs a task that may need the records of every log. A replica that moves away meanwhile is deleted only if the task succeeds. */
  async keepingMovedLogs<T>(task: () => Promise<T>): Promise<T> {
    const moved = new Set<Slot>()
    this.#moved = moved
    const result = await task()
    this.#moved = undefined
    const { topicsById } = this.#options.world.image()
    for (const slot of moved) {
      const state = topicsById.get(slot.topicId)?.partitions[slot.partition]
      if (state !== undefined && !this.#isOurs(state)) this.#want(slot, undefined)
    }
    return result
  }

  /** Must be called for every committed change, in order, after it is applied to the image. */
  apply(changes: readonly ImageChange[]): void {
    for (const change of changes) {
      switch (change.type) {
        case 'brokerChanged':
          if (change.broker?.incarnationId === this.#options.incarnationId) this.#registered(change.broker, change.previous)
          else this.#brokerChanged(change.brokerId)
          break
        case 'partitionChanged':
          if (this.#isOurs(change.partition)) this.#partitionChanged(change)
          else if (this.#isOurs(change.previous)) this.#movedAway(this.#slotFor(change.topic, change.previous!))
          break
        case 'topicDeleted':
          this.#settings.delete(change.topic.name)
          for (const slot of this.#slotsOf(change.topic)) this.#want(slot, undefined)
          break
        case 'configChanged':
          this.#settings.clear()
          this.#reconfigure(change.resource)
          break
        default:
      }
    }
    this.#followers.imageMoved()
  }

  /** Resolves when the pending operations on these topics have finished: opening logs, changing roles, and deleting logs. */
  async settled(topicIds: Iterable<Uuid>): Promise<void> {
    for (const topicId of topicIds) for (const slot of this.#slots.get(topicId) ?? []) await slot?.settling
  }

  /** Like `settled`, but resolves after `timeoutMs` at the latest. */
  settledWithin(topicIds: readonly Uuid[], timeoutMs: number): Promise<void> {
    return new Promise(resolve => {
      const timer = this.#env.clock.setTimer(Math.max(0, timeoutMs), resolve)
      this.settled(topicIds).then(() => {
        timer.cancel()
        resolve()
      })
    })
  }

  async allSettled(): Promise<void> {
    await this.settled([...this.#slots.keys()])
  }

  /**
   * Returns the replica if this broker leads and serves the partition, otherwise the error code for the response.
   * @param knownEpoch  the client's leader epoch, or -1. It is checked first, even on a follower, so that a client with newer metadata gets
   *   UNKNOWN_LEADER_EPOCH and retries here
   */
  leaderOf(topic: TopicImage, partition: number, knownEpoch = -1): LocalReplica | number {
    const state = topic.partitions[partition]
    if (state === undefined) return UNKNOWN_TOPIC_OR_PARTITION
    const slot = this.#slots.get(topic.topicId)?.[partition]
    const epochError = slot?.replica?.errorOfEpoch(knownEpoch) ?? NONE
    if (epochError !== NONE) return epochError
    if (slot?.replica?.isServing === true) return slot.replica
    if (slot?.replica?.leader !== undefined) return NOT_LEADER_OR_FOLLOWER
    return slot !== undefined && state.leader === this.#options.nodeId && slot.lifecycle.work === undefined
      ? KAFKA_STORAGE_ERROR
      : NOT_LEADER_OR_FOLLOWER
  }

  /** Returns the replica if consumers may read it here, as leader or follower (KIP-392), otherwise the error code for the response. */
  readableOf(topic: TopicImage, partition: number, knownEpoch = -1): LocalReplica | number {
    const replica = this.leaderOf(topic, partition, knownEpoch)
    if (typeof replica !== 'number') return replica
    const followed = this.replicaOf(topic.topicId, partition)
    return followed?.following === undefined || followed.errorOfEpoch(knownEpoch) !== NONE ? replica : followed
  }

  // -------------------------------------------------------------------------------------------------------------------------- replication

  /** Handles a follower's fetch request (RPC_FETCH). @throws ProtocolError if it is malformed, or has another node's replica id */
  handleFollowerFetch(payload: Buffer, peer: FollowerPeer): Promise<FollowerResponse> {
    return this.#followers.handle(payload, peer)
  }

  /** Handles a follower's acknowledged offsets (RPC_ACK). @throws ProtocolError if the message is malformed */
  handleAcks(payload: Buffer, { nodeId: brokerId }: Pick<FollowerPeer, 'nodeId'>): void {
    const { brokerEpoch, acks } = decodeAcks(payload)
    for (const { topicId, partition, leaderEpoch, ackableOffset } of acks) {
      this.replicaOf(topicId, partition)?.followerAcked({ brokerId, brokerEpoch, leaderEpoch, ackableOffset })
    }
  }

  /**
   * Must be called whenever the controller has renewed this broker's lease.
   * @param o.wasOver  true if the caller knows that the lease had ended before this renewal
   */
  leaseRenewed(o: { readonly wasOver?: boolean } = {}): void {
    const wasOver = o.wasOver === true || this.#env.clock.now() > this.#lastLeaseMs
    this.#lastLeaseMs = this.#options.world.leaseUntil()
    if (wasOver) for (const replica of this.all()) replica.leaseRenewed()
    this.#watchLease()
  }

  /** Sets a timer that notifies all replicas if the lease expires without a renewal. */
  #watchLease(): void {
    if (this.#closed || !Number.isFinite(this.#lastLeaseMs)) return
    this.#leaseWatch ??= this.#env.clock.setTimer(this.#lastLeaseMs - this.#env.clock.now() + 1, () => {
      this.#leaseWatch = undefined
      if (this.#env.clock.now() <= this.#lastLeaseMs) this.#watchLease()
      else for (const replica of this.all()) replica.leaseEnded()
    })
  }

  get isLeaseOver(): boolean {
    return this.#env.clock.now() > this.#options.world.leaseUntil()
  }

  get isLeaseLongOver(): boolean {
    return this.#env.clock.now() > this.#options.world.leaseUntil() + TIME.endedLease.size
  }

  get mayHaveSuccessors(): boolean {
    return this.#options.world.hasLostMajority?.() !== true
  }

  /** True while this broker knows that the controller has moved leaderships away from it, but has not applied that metadata yet. */
  get isOutdated(): boolean {
    return this.#isOutdated
  }

  /**
   * Suspends the leaders that the controller may have replaced while this broker's metadata is behind. A leader keeps serving if it is in
   * `kept`, or if it is the only ISR member and meets min.insync.replicas, since no other replica can then be elected.
   * @param kept  the partitions that this broker still leads; undefined once the metadata has caught up, which resumes all leaders
   */
  setOutdated(kept: KeptPartitions | undefined): void {
    this.#isOutdated = kept !== undefined
    const known = new Set(kept?.flatMap(({ topicId, partitions }) => partitions.map(partition => this.replicaOf(topicId, partition))))
    const commitsAlone = (replica: LocalReplica) => replica.leader?.isr.length === 1 && replica.hasMinIsr
    for (const replica of this.all()) replica.setSuspended(this.#isOutdated && !known.has(replica) && !commitsAlone(replica))
  }

  /** Leaders treat the brokers that the controller reports as stalled like demoted ones. */
  setStalled(brokerIds: readonly number[]): void {
    const before = this.#stalledIds
    this.#stalledIds = brokerIds
    for (const id of new Set([...before, ...brokerIds])) if (before.includes(id) !== brokerIds.includes(id)) this.#tellLeadersOf(id)
  }

  timeAppends(appendTimes: AppendTimes): void {
    this.#world.appendTimes = appendTimes
  }

  /** The sequence number of the fetch response that this broker awaits from that leader; undefined if it awaits none. */
  awaitedResponseFrom(leaderId: number): number | undefined {
    return this.#leaders.awaitedResponseFrom(leaderId)
  }

  /** True if this broker follows the partition, and has copied its committed records. */
  hasCopied(topicId: Uuid, partition: number): boolean {
    const replica = this.replicaOf(topicId, partition)
    return replica !== undefined && this.#leaders.hasCopied(replica)
  }

  /** Undefined if this broker has no open log of the partition. */
  replicaOf(topicId: Uuid, partition: number): LocalReplica | undefined {
    return this.#slots.get(topicId)?.[partition]?.replica
  }

  #brokerState(brokerId: number, state?: PartitionImage): BrokerState {
    const image = this.#options.world.image()
    const broker = image.brokers.get(brokerId)
    const isAtFault = isDemoted(broker) || this.#stalledIds.includes(brokerId)
    return {
      brokerId,
      brokerEpoch: broker?.brokerEpoch ?? -1,
      isLive: broker?.fenced === false && !broker.shuttingDown,
      isKeptOut: isAtFault && (state === undefined || !isIndispensable(brokerId, state, presence(image))),
    }
  }

  #brokerStates(state: PartitionImage): BrokerState[] {
    return state.replicas.map(brokerId => this.#brokerState(brokerId, state))
  }

  /** Called when this broker's registration is committed, or changes. Its replicas can now follow, and can lead after a new election. */
  #registered({ brokerEpoch }: BrokerImage, previous: BrokerImage | undefined): void {
    if (previous?.fenced === true) this.#unfencedAtMs = this.#env.clock.now()
    if (this.#brokerEpoch === brokerEpoch) return
    this.#brokerEpoch = brokerEpoch
    this.#registeredAtMs = this.#env.clock.now()
    for (const slot of this.#allSlots()) this.#step(slot, { type: 'registered', brokerEpoch })
  }

  #tellLeadersOf(brokerId: number): void {
    for (const { replica, lifecycle } of this.#allSlots())
      if (replica?.leader !== undefined) replica.brokerChanged(this.#brokerState(brokerId, lifecycle.wanted))
  }

  #brokerChanged(brokerId: number): void {
    this.#tellLeadersOf(brokerId)
    if (!this.#brokerState(brokerId).isLive) return
    this.#leaders.isBack(brokerId)
    for (const slot of this.#allSlots()) this.#step(slot, { type: 'otherIsBack' })
  }

  /** Schedules the next check for lagging followers. The checks repeat while this broker leads any partition with followers. */
  #tickLater(dueInMs = Number.POSITIVE_INFINITY): void {
    if (this.#tick !== undefined || this.#closed) return
    const intervalMs = this.#options.follower.lagTimeMaxMs / TICKS_PER_LAG
    this.#tick = this.#env.clock.setTimer(Math.min(intervalMs, Math.max(dueInMs + 1, intervalMs / MOST_EARLY_TICKS)), () => {
      this.#tick = undefined
      const now = this.#env.clock.now()
      let leadsOthers = false
      let dueMs = Number.POSITIVE_INFINITY
      const slowness = { ...this.#options.world.slowness?.(), paces: this.#followers.paces, stalledIds: this.#stalledIds }
      for (const replica of this.all()) {
        replica.tick(slowness)
        if (replica.leader === undefined || replica.leader.followers.size === 0) continue
        leadsOthers = true
        dueMs = Math.min(dueMs, nextLagLimitMs(replica.leader, now))
      }
      if (leadsOthers) this.#tickLater(dueMs - now)
    })
  }

  /** True if this broker leads the partition and serves clients. */
  serves(topicId: Uuid, partition: number): boolean {
    return this.#slots.get(topicId)?.[partition]?.replica?.isServing === true
  }

  /** All open replicas. */
  all(): readonly LocalReplica[] {
    this.#openReplicas ??= [...this.#allSlots()].map(({ replica }) => replica).filter(replica => replica !== undefined)
    return this.#openReplicas
  }

  #setReplica(slot: Slot, replica: LocalReplica | undefined): void {
    slot.replica = replica
    this.#openReplicas = undefined
  }

  #slotsOf(topic: TopicImage | undefined): Slot[] {
    return (topic && this.#slots.get(topic.topicId))?.filter(slot => slot !== undefined) ?? []
  }

  *#allSlots(): Iterable<Slot> {
    // Each topic's array is indexed by partition number, and has holes for the partitions that are not on this broker.
    for (const slots of this.#slots.values()) for (const slot of slots) if (slot !== undefined) yield slot
  }

  /** Deletes segments below the log start offset in the background. Their records are no longer visible. */
  dropBelowStart({ highWatermark, log }: LocalReplica): void {
    // Errors can be ignored: a disk failure has already stopped the node, and a log that is being deleted needs no clean-up.
    log.deleteSegmentsBelowStart(highWatermark).catch(() => {})
  }

  /** Called when a full disk has space again. Logs accept records again, and logs that could not be opened are retried. */
  resume(): void {
    for (const { log } of this.all()) log.resume()
    for (const slot of this.#allSlots()) this.#step(slot, { type: 'spaceFreed' })
  }

  /** Called before a controlled shutdown hands over the leaderships, so that the next leaders know the high watermarks. */
  beginShutdown(): void {
    this.#followers.beginShutdown()
  }

  /** Completes the parked fetches of clients at shutdown. Followers keep fetching, because pending produce requests still need them. */
  releaseFetches(): void {
    for (const replica of this.all()) replica.fetchWaits.completeAll()
  }

  /** Ends all leaderships. The logs belong to the store, which must be closed after this. */
  async close(): Promise<void> {
    this.#closed = true
    for (const slot of this.#allSlots()) this.#step(slot, { type: 'closed' })
    this.#tick?.cancel()
    this.#leaseWatch?.cancel()
    this.#followers.close()
    this.#leaders.close()
    this.#proposals.close()
    await this.allSettled()
    for (const replica of this.all()) replica.resign()
    this.#highWatermarks.close()
  }

  #isOurs(state: PartitionImage | undefined): boolean {
    return state?.replicas.includes(this.#options.nodeId) ?? false
  }

  #slotFor(topic: TopicImage, state: PartitionImage): Slot {
    let slots = this.#slots.get(topic.topicId)
    if (slots === undefined) this.#slots.set(topic.topicId, (slots = []))
    return (slots[state.partition] ??= {
      topic: topic.name,
      topicId: topic.topicId,
      partition: state.partition,
      lifecycle: newLifecycle({ nodeId: this.#options.nodeId, brokerEpoch: this.#brokerEpoch, isClosed: this.#closed }),
      replica: undefined,
      beforeUnclean: undefined,
      settling: undefined,
    })
  }

  #partitionChanged({ topic, partition, previous }: Extract<ImageChange, { type: 'partitionChanged' }>): void {
    const slot = this.#slotFor(topic, partition)
    const { nodeId } = this.#options
    if (partition.leader !== nodeId && partition.leader !== -1) slot.beforeUnclean = undefined
    else if (previous !== undefined && isElectedUncleanly(nodeId, previous, partition)) slot.beforeUnclean ??= previous
    if (isLastResort(nodeId, partition)) slot.replica?.takeover.beginDoubt()
    // Before the registration, the report that has won came from an earlier process.
    if (previous !== undefined && this.#brokerEpoch !== -1 && hasWon(nodeId, previous, partition)) slot.replica?.takeover.endDoubt()
    this.#want(slot, partition)
  }

  #movedAway(slot: Slot): void {
    if (this.#moved === undefined) this.#want(slot, undefined)
    else this.#moved.add(slot)
  }

  #want(slot: Slot, state: PartitionImage | undefined): void {
    this.#step(slot, { type: 'wanted', state })
  }

  #step(slot: Slot, event: LifecycleEvent): void {
    const work = this.#perform(slot, event)
    if (work !== undefined) slot.settling = this.#work(slot, work)
  }

  async #work(slot: Slot, first: LifecycleWork): Promise<void> {
    try {
      for (let next: LifecycleWork | undefined = first; next !== undefined;) next = this.#perform(slot, await this.#do(slot, next))
    } catch (error) {
      this.#options.fail(error instanceof Error ? error : new Error(String(error)))
    }
  }

  /** Passes an event to the partition's state machine, and performs its synchronous effects. @returns the asynchronous one, if any */
  #perform(slot: Slot, event: LifecycleEvent): LifecycleWork | undefined {
    for (const effect of step(slot.lifecycle, event)) {
      switch (effect.type) {
        case 'open':
        case 'prepare':
        case 'delete':
          return effect
        case 'lead':
          this.#lead(slot, effect.state)
          break
        case 'follow':
          this.#follow(slot, effect)
          break
        case 'resign':
          this.#resign(slot.replica!)
          break
        case 'updateIsr':
          slot.replica!.isrCommitted(effect.state, this.#brokerStates(effect.state), this.#minIsrOf(slot))
          // A move can give a leader its first follower.
          if (effect.state.replicas.length > 1) this.#tickLater()
          break
        case 'outOfSync':
          this.#leaders.outOfSync(slot.replica!)
          break
        case 'reportLoss':
          this.#reportLoss(slot, effect.brokerEpoch)
          break
        case 'yield': {
          const { brokerEpoch, leaderEpoch } = effect
          void this.#options.yieldLeadership({ brokerEpoch, topicId: slot.topicId, partition: slot.partition, leaderEpoch })
          break
        }
        case 'forget':
          this.#forget(slot)
      }
    }
    return undefined
  }

  #do(slot: Slot, work: LifecycleWork): Promise<LifecycleEvent> {
    if (work.type === 'open') return this.#open(slot, work.isAgain)
    return work.type === 'prepare' ? this.#prepare(slot, work) : this.#delete(slot)
  }

  /**
   * Opens and recovers the log. Recovery may need disk space, because it saves damaged bytes before it truncates them. On a full disk it
   * fails, and is retried when there is space.
   */
  async #open(slot: Slot, isAgain: boolean): Promise<LifecycleEvent> {
    const { topic, topicId, partition } = slot
    await this.#opening.enter()
    await this.#logSlices.enter()
    try {
      const options = {
        topic,
        topicId,
        partition,
        config: this.#settingsOf(topic).log,
        leaderEpoch: slot.lifecycle.wanted?.leaderEpoch,
        onProgress: () => slot.replica?.logProgressed(),
        isAwaited: () => slot.replica?.isAwaited ?? false,
        onDamage: (log: PartitionLog) => this.#damaged(slot, log),
      }
      const { store } = this.#options
      const { verdict, loose, ...opened } = await (isAgain ? store.reopenDamaged(options) : store.openPartition(options))
      const isDoubted = isAgain || this.#brokerEpoch === -1
      this.#setReplica(slot, new LocalReplica({ topic, topicId, partition, ...opened, isDoubted, world: this.#world }))
      this.#followers.opened(topicId, partition)
      return { type: 'opened', verdict, loose }
    } catch (error) {
      if (!isFullDisk(error)) throw error
      const isSound = error instanceof NoSpaceToOpenError && !error.isDamaged
      const event = isSound ? 'found no space to open a log' : 'found no space to set aside damage'
      this.#env.logger.log('warn', event, {
        topic,
        partition,
        cause: error.message,
        effect: 'this replica is offline until the disk has free space',
      })
      this.#options.diskSpace.metFullDisk()
      return { type: 'openingRefused', isSound, loose: isSound && error.loose }
    } finally {
      this.#opening.leave()
    }
  }

  /** Prepares the log for leading or following. If the log was corrupt, a follower later fetches the lost records from the leader. */
  async #prepare(slot: Slot, { state, acceptsDamage }: Extract<LifecycleWork, { type: 'prepare' }>): Promise<LifecycleEvent> {
    const { topic, partition } = slot
    await this.#roleSlices.enter()
    const { changing, log } = slot.replica!
    await changing
    // Write all fetched records before leading. If a full disk dropped them later, this leader would reuse their offsets, and followers
    // that still have the old records would not notice the divergence.
    if (state.leader === this.#options.nodeId && log.writtenOffset < log.logEndOffset) await log.flush().catch(() => {})
    if (acceptsDamage) {
      const follows = state.leader !== this.#options.nodeId
      while (!(await hasSpace(log.acceptDamage({ follows })))) {
        if (this.#closed) return { type: 'prepared' }
        await sleep(this.#env.clock, FULL_DISK_BACK_OFF_MS)
      }
      slot.replica!.truncated()
      this.#env.logger.log('warn', 'accepted what is left of a corrupt log', {
        topic,
        partition,
        logEndOffset: log.logEndOffset,
        effect: follows
          ? 'this replica fetches the missing records from the leader'
          : 'this replica was elected leader without the damaged records',
      })
    }
    return { type: 'prepared' }
  }

  async #delete(slot: Slot): Promise<LifecycleEvent> {
    if (slot.replica !== undefined) this.#highWatermarks.forget(slot.replica)
    this.#setReplica(slot, undefined)
    await this.#deleting.enter()
    await this.#logSlices.enter()
    await this.#options.store.deletePartition(slot.topicId, slot.partition).finally(() => this.#deleting.leave())
    return { type: 'deleted' }
  }

  #forget({ topicId, partition }: Slot): void {
    const slots = this.#slots.get(topicId)
    if (slots === undefined) return
    delete slots[partition]
    if (slots.every(other => other === undefined)) this.#slots.delete(topicId)
  }

  #reportLoss(slot: Slot, brokerEpoch: number): void {
    const { topicId, partition } = slot
    void this.#options
      .reportLoss({ brokerEpoch, topicId, partition })
      .then(isAgreed => this.#step(slot, { type: 'lossReported', isAgreed }))
  }

  /** Called when a read finds corrupt data. The log is reopened, and recovery moves the damaged bytes to a separate file. */
  #damaged(slot: Slot, log: PartitionLog): void {
    if (slot.replica?.log !== log || slot.lifecycle.log !== 'open' || this.#closed) return
    this.#env.logger.log('error', 'stopped leading: the log is damaged', {
      topic: slot.topic,
      partition: slot.partition,
      effect: 'this replica neither leads nor follows until its log is recovered and the controller knows of the damage',
      advice: 'check the disk of this broker',
    })
    this.#step(slot, { type: 'damaged' })
  }

  /** If this broker was already the leader, waiting produce requests stay parked and are acknowledged under the new epoch. */
  #lead(slot: Slot, state: PartitionImage): void {
    const replica = slot.replica!
    const unclean = slot.beforeUnclean && { expectedIds: this.#expectedIds(slot, slot.beforeUnclean) }
    slot.beforeUnclean = undefined
    replica.lead({
      brokerId: this.#options.nodeId,
      brokerEpoch: this.#brokerEpoch,
      state,
      replicas: this.#brokerStates(state),
      minInsyncReplicas: this.#minIsrOf(slot),
      lagTimeMaxMs: this.#options.follower.lagTimeMaxMs,
      unclean,
    })
    if (state.replicas.length > 1) this.#tickLater()
    this.#env.logger.log('info', 'became leader', { topic: slot.topic, partition: slot.partition, leaderEpoch: state.leaderEpoch })
  }

  /**
   * An automatic unclean election takes the first broker that is back, and others may be about to follow. After a start that may be any
   * replica, because a holder may return with an empty disk. After a cut link the holders are enough.
   */
  #expectedIds(slot: Slot, before: PartitionImage): readonly number[] {
    if (this.#settingsOf(slot.topic).electsUncleanly !== true) return []
    const sinceMs = this.#env.clock.now() - COMPARISON_MS
    if (this.#registeredAtMs > sinceMs) return before.replicas
    return this.#unfencedAtMs > sinceMs ? candidatesOf(before, this.#minIsrOf(slot)) : []
  }

  #follow({ topic, partition, replica }: Slot, { leaderId, leaderEpoch }: Following): void {
    replica!.follow({ leaderId, leaderEpoch })
    this.#leaders.follow(replica!, { leaderId, leaderEpoch })
    this.#env.logger.log('info', 'became follower', { topic, partition, leaderId, leaderEpoch })
  }

  #resign(replica: LocalReplica): void {
    this.#leaders.unfollow(replica)
    replica.resign()
  }

  #settingsOf(topic: string): TopicSettings {
    let settings = this.#settings.get(topic)
    if (settings === undefined) this.#settings.set(topic, (settings = this.#options.settingsOf(topic)))
    return settings
  }

  #minIsrOf(slot: Slot): number {
    return this.#settingsOf(slot.topic).minInsyncReplicas
  }

  #reconfigure(resource: string): void {
    const topic = topicOfResource(resource)
    const slots = topic === undefined ? this.#allSlots() : this.#slotsOf(this.#options.world.image().topics.get(topic))
    for (const { topic: name, replica, lifecycle } of slots) {
      if (replica === undefined || lifecycle.wanted === undefined) continue
      const settings = this.#settingsOf(name)
      replica.log.configure(settings.log)
      replica.isrCommitted(lifecycle.wanted, this.#brokerStates(lifecycle.wanted), settings.minInsyncReplicas)
    }
  }
}

/** @returns false if `work` failed because the disk is full */
function hasSpace(work: Promise<void>): Promise<boolean> {
  return work.then(
    () => true,
    error => (isFullDisk(error) ? false : Promise.reject(error)),
  )
}
