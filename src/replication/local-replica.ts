// This broker's replica of one partition: its log, its state as leader or follower, and the requests that wait for it.
import { type Clock, isFullDisk, type Logger } from '../env/env.ts'
import type { AppendSpace } from '../limits/disk-space.ts'
import type { LeaderAppend } from '../log/append/append.ts'
import { rejected } from '../log/append/append-result.ts'
import { findStored } from '../log/append/duplicates.ts'
import type { RestoredAppend } from '../log/append/restored.ts'
import type { Rejected, UnpackBudget } from '../log/append/validate.ts'
import type { LogConfig } from '../log/config.ts'
import type { AppendResult, PartitionLog } from '../log/partition-log.ts'
import { effectiveMinIsr } from '../metadata/decide/moves.ts'
import type { MetadataImage, PartitionImage } from '../metadata/image/image.ts'
import * as batch from '../protocol/batch.ts'
import {
  errorMessage,
  FENCED_LEADER_EPOCH,
  INVALID_TXN_STATE,
  KAFKA_STORAGE_ERROR,
  KafkaError,
  NONE,
  NOT_ENOUGH_REPLICAS,
  NOT_LEADER_OR_FOLLOWER,
  UNKNOWN_LEADER_EPOCH,
} from '../protocol/errors.ts'
import { assert } from '../util/assert.ts'
import type { BufferRef } from '../util/buffer-pool.ts'
import type { Uuid } from '../util/uuid.ts'
import type { AppendTimes } from './append-times.ts'
import { NO_REPORT } from './leader/best-log.ts'
import type { Slowness } from './leader/lag.ts'
import {
  type BrokerState,
  becomeLeader,
  hasEnoughReplicas,
  type LeaderReplica,
  lowWatermark,
  type ReplicaEffect,
  type ReplicaEvent,
  step,
} from './leader/leader.ts'
import { Takeover, type UncleanElection } from './leader/takeover.ts'
import { CommittedSource, type FetchSource, FetchWaits, OffsetWaits } from './purgatory.ts'
import type { IsrMember } from './replication-world.ts'

/** The part of a topic's configuration that its replicas need. */
export interface TopicSettings {
  readonly log: LogConfig
  readonly minInsyncReplicas: number
  /** unclean.leader.election.enable. Default: false. */
  readonly electsUncleanly?: boolean
  /** leader.replication.throttled.replicas and follower.replication.throttled.replicas (throttle.ts). Default: none. */
  readonly throttled?: { readonly leader: readonly string[]; readonly follower: readonly string[] }
}

/** Checks appends against the configured limits on disk usage. */
export interface AppendBudget {
  /** @returns undefined if the leader may append the client's batch */
  refusalOf(replica: LocalReplica, b: Buffer): Rejected | undefined
  /** Returns the fetched batches that fit within the limits on disk usage. @throws KafkaError KAFKA_STORAGE_ERROR if none fits */
  fitting(replica: LocalReplica, records: Buffer): Buffer
  appended(replica: LocalReplica, bytes: number): void
}

/** The services and callbacks of the broker that all its replicas share. */
export interface ReplicaWorld {
  readonly clock: Clock
  readonly logger: Logger
  readonly diskSpace: AppendSpace
  readonly budget?: AppendBudget | undefined
  appendTimes?: AppendTimes | undefined
  leaseUntil(): number
  image(): MetadataImage
  /** The replica's leadership began (`leader` is set then) or ended. */
  roleChanged(replica: LocalReplica): void
  /** The broker's lease has expired. The controller may have elected another leader without this broker knowing. */
  leaseEnded(replica: LocalReplica): void
  /** The broker's expired lease was renewed, which confirms that this replica is still the leader. */
  leaseRenewed(replica: LocalReplica): void
  /** The leader proposes another ISR. */
  proposes(replica: LocalReplica, proposal: Extract<ReplicaEffect, { type: 'proposeIsr' }>): void
  /** Asks the controller to let this follower lead, because it has a better log. @returns false unless the leader epoch has ended */
  handOver(replica: LocalReplica, successor: IsrMember): Promise<boolean>
  /** Called when the high watermark advances, but only for partitions with replicas on other brokers. */
  highWatermarkMoved(replica: LocalReplica): void
  /** Bytes of a replica that does not lead were written or flushed. */
  followerProgressed(replica: LocalReplica): void
}

/** The callbacks through which a follower's fetch session learns of changes to a partition on this broker. */
export interface FollowerWatch {
  /** New records were written to the log. */
  written(): void
  highWatermarkMoved(): void
  logStartMoved(): void
  /** The leadership began or ended. */
  roleChanged(): void
  /** The partition's replica set or ISR may have changed. */
  replicasChanged(): void
}

/** A pending check with the transaction coordinator that a producer's transaction is open. Its result is stale once `errorCode` is set. */
export interface Verification {
  readonly producerId: number
  /** A marker with at least this producer epoch ends the transaction. Markers with lower epochs belong to the previous transaction. */
  readonly markerEpoch: number
  /**
   * INVALID_TXN_STATE once a marker has ended the producer's transaction in this partition. NOT_LEADER_OR_FOLLOWER once this broker has
   * stopped leading it, because another leader may write that marker. Otherwise NONE.
   */
  errorCode: number
}

/** The leader that a replica follows. */
export interface Following {
  readonly leaderId: number
  readonly leaderEpoch: number
}

export class LocalReplica implements FetchSource {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  readonly log: PartitionLog
  /** Requests that wait until their records are durable on the leader (acks=1). */
  readonly ackableWaits = new OffsetWaits()
  /** Requests that wait for the high watermark (acks=all). */
  readonly highWatermarkWaits = new OffsetWaits()
  /** DeleteRecords requests that wait until all live replicas have advanced their log start offsets. */
  readonly lowWatermarkWaits = new OffsetWaits()
  readonly fetchWaits = new FetchWaits()
  /** The partition as fetches with read_committed see it. */
  readonly committed = new CommittedSource(this)
  readonly takeover: Takeover
  readonly followerWatches = new Set<FollowerWatch>()
  readonly #verifications = new Set<Verification>()
  /** Resolves when the truncation in flight is done. The replica must not lead before that. */
  changing: Promise<void> = Promise.resolve()
  readonly #world: ReplicaWorld
  #leader: LeaderReplica | undefined
  #following: Following | undefined
  #isSuspended = false
  /** The high watermark while the replica does not lead. */
  #highWatermark: number
  /** Total bytes that the high watermark has passed while this replica was a follower. Parked fetches use it for `minBytes`. */
  #visibleBytes = 0
  #unseen: { readonly endOffset: number; readonly sizeBytes: number }[] = []
  #writtenOffset: number

  constructor(o: {
    topic: string
    topicId: Uuid
    partition: number
    log: PartitionLog
    highWatermark: number
    isDoubted?: boolean
    world: ReplicaWorld
  }) {
    this.topic = o.topic
    this.topicId = o.topicId
    this.partition = o.partition
    this.log = o.log
    this.#world = o.world
    this.#highWatermark = o.highWatermark
    this.#writtenOffset = o.log.writtenOffset
    this.takeover = new Takeover(this, o.world, { isDoubted: o.isDoubted === true })
    o.log.replicatedUpTo(o.highWatermark)
    this.committed.restart()
  }

  /** Set while this broker leads the partition. */
  get leader(): LeaderReplica | undefined {
    return this.#leader
  }

  /** True if this broker leads the partition and serves clients. */
  get isServing(): boolean {
    return this.#leader !== undefined && this.takeover.comparison === undefined && !this.#isSuspended
  }

  /** Set while this broker follows the partition's leader. */
  get following(): Following | undefined {
    return this.#following
  }

  /** The leader epoch in which this replica leads or follows; -1 if it does neither. */
  get leaderEpoch(): number {
    return this.#leader?.leaderEpoch ?? this.#following?.leaderEpoch ?? -1
  }

  /** Checks a client's leader epoch, and returns an error code or NONE. A `knownEpoch` of -1 skips the check. */
  errorOfEpoch(knownEpoch: number): number {
    const { leaderEpoch } = this
    if (knownEpoch === -1 || leaderEpoch === -1 || knownEpoch === leaderEpoch) return NONE
    return knownEpoch < leaderEpoch ? FENCED_LEADER_EPOCH : UNKNOWN_LEADER_EPOCH
  }

  /** The latest high watermark that this broker knows, as leader or follower. */
  get highWatermark(): number {
    return this.#leader?.highWatermark ?? this.#highWatermark
  }

  /**
   * Consumers with read_committed read below this offset. It is the first offset of the oldest transaction that is still open or whose
   * marker is not replicated yet, and at most the high watermark.
   */
  get lastStableOffset(): number {
    const { highWatermark } = this
    return Math.min(this.log.firstUnstableOffset ?? highWatermark, highWatermark)
  }

  get visibleBytes(): number {
    return this.#leader?.visibleBytes ?? this.#visibleBytes
  }

  /**
   * Tells the log whether new records will be read soon, and are worth keeping in memory. True if a consumer is waiting. `{ from }` if only
   * followers read: `from` is the lowest fetch offset of the live ones.
   */
  get isAwaited(): boolean | { readonly from: number } {
    if (this.fetchWaits.size > 0) return true
    if (this.followerWatches.size === 0) return false
    let from = Number.POSITIVE_INFINITY
    for (const { isLive, fetchOffset } of this.#leader?.followers.values() ?? []) if (isLive) from = Math.min(from, fetchOffset)
    return { from }
  }

  // ------------------------------------------------------------------------------------------------------------------------------- roles

  /**
   * Becomes the leader, or stays the leader in a new epoch. The caller must first wait until all fetched records are written. If this
   * broker was already the leader, waiting produce requests stay parked and are acknowledged under the new epoch.
   */
  lead(o: {
    brokerId: number
    brokerEpoch: number
    state: PartitionImage
    replicas: readonly BrokerState[]
    minInsyncReplicas: number
    lagTimeMaxMs: number
    /** Set after an unclean election. */
    unclean?: UncleanElection | undefined
  }): void {
    const now = this.#world.clock.now()
    if (this.#leader === undefined) this.resign()
    else this.fetchWaits.completeAll()
    this.#leader = becomeLeader(
      {
        brokerId: o.brokerId,
        brokerEpoch: o.brokerEpoch,
        leaderEpoch: o.state.leaderEpoch,
        partitionEpoch: o.state.partitionEpoch,
        isr: o.state.isr,
        replicas: o.replicas,
        effectiveMinIsr: effectiveMinIsr(o.state, o.minInsyncReplicas),
        lagTimeMaxMs: o.lagTimeMaxMs,
        leaseUntilMs: this.#world.leaseUntil(),
        logStartOffset: this.log.localStartOffset,
        logEndOffset: this.log.logEndOffset,
        ackableOffset: this.#committableOffset(o.state.leaderEpoch, o.state.replicas.length > 1),
        highWatermark: this.highWatermark,
      },
      now,
    )
    this.#writtenOffset = this.log.writtenOffset
    this.log.replicatedUpTo(this.#leader.highWatermark)
    this.committed.restart()
    this.takeover.begin(o.unclean)
    this.highWatermarkWaits.reached(this.#leader.highWatermark)
    this.#noteLowWatermark()
  }

  /** Like a follower, a leader counts for the high watermark only when it has stored its epoch. */
  #committableOffset(leaderEpoch: number, hasFollowers: boolean): number {
    return hasFollowers && this.log.reachedEpoch < leaderEpoch ? 0 : this.log.ackableOffset
  }

  follow(following: Following): void {
    this.resign()
    this.#following = following
    this.committed.restart()
    this.fetchWaits.completeAll()
  }

  /** Ends the role: the replica neither leads nor follows. */
  resign(): void {
    if (this.#following !== undefined) {
      this.#following = undefined
      this.#unseen = []
      this.fetchWaits.completeAll()
    }
    if (this.#leader === undefined) return
    this.#highWatermark = this.#leader.highWatermark
    this.takeover.cancel()
    this.#leader = undefined
    this.#stopServing()
  }

  /** Suspends a leader that may have been replaced, or resumes it. A suspended leader serves its followers, but no clients. */
  setSuspended(isSuspended: boolean): void {
    if (isSuspended === this.#isSuspended) return
    this.#isSuspended = isSuspended
    if (this.#leader === undefined) return
    if (isSuspended) this.#stopServing()
    else this.announceRole()
  }

  #stopServing(): void {
    for (const verification of this.#verifications) verification.errorCode = NOT_LEADER_OR_FOLLOWER
    this.ackableWaits.failAll(NOT_LEADER_OR_FOLLOWER)
    this.highWatermarkWaits.failAll(NOT_LEADER_OR_FOLLOWER)
    this.lowWatermarkWaits.failAll(NOT_LEADER_OR_FOLLOWER)
    this.fetchWaits.completeAll()
    this.announceRole()
  }

  announceRole(): void {
    for (const watch of [...this.followerWatches]) watch.roleChanged()
    if (this.takeover.comparison === undefined) this.#world.roleChanged(this)
  }

  // ------------------------------------------------------------------------------------------------------------------------------- leader

  /** A change of the ISR under the same leader epoch. */
  isrCommitted(state: PartitionImage, replicas: readonly BrokerState[], minInsyncReplicas: number): void {
    this.#step({ type: 'isrCommitted', isr: state.isr, partitionEpoch: state.partitionEpoch, replicas })
    this.#step({ type: 'minIsrChanged', effectiveMinIsr: effectiveMinIsr(state, minInsyncReplicas) })
    for (const watch of [...this.followerWatches]) watch.replicasChanged()
    this.takeover.comparison?.review()
  }

  isrRefused(partitionEpoch: number): void {
    this.#step({ type: 'isrRefused', partitionEpoch })
  }

  brokerChanged(broker: BrokerState): void {
    if (this.#leader?.followers.has(broker.brokerId) !== true) return
    this.#step({ type: 'brokerChanged', broker })
    this.takeover.comparison?.review()
    this.#noteLowWatermark()
  }

  /** Records a valid fetch of a follower. @returns false if the follower's broker epoch is stale */
  followerFetched(o: { brokerId: number; brokerEpoch: number; fetchOffset: number; logStartOffset: number }): boolean {
    const { fetchOffset, logStartOffset } = o
    const isAccepted = this.#step({ type: 'followerFetched', follower: o, fetchOffset, logStartOffset })
    this.#noteLowWatermark()
    return isAccepted
  }

  /** The smallest log start offset of all live replicas; -1 if this broker does not lead. KIP-107. */
  get lowWatermark(): number {
    return this.#leader === undefined ? -1 : lowWatermark(this.#leader, this.log.logStartOffset)
  }

  /** Sends the new log start offset to the followers at once. */
  logStartMoved(): void {
    for (const watch of this.followerWatches) watch.logStartMoved()
  }

  #noteLowWatermark(): void {
    if (this.lowWatermarkWaits.size > 0) this.lowWatermarkWaits.reached(this.lowWatermark)
  }

  followerAcked(o: { brokerId: number; brokerEpoch: number; leaderEpoch: number; ackableOffset: number }): void {
    const { leaderEpoch, ackableOffset } = o
    this.#step({ type: 'followerAcked', follower: o, leaderEpoch, ackableOffset })
  }

  /** Checks for lagging followers. On a leader with followers, it must be called a few times per `lagTimeMaxMs`. */
  tick(o: Slowness = {}): void {
    if (this.#leader !== undefined && this.#leader.followers.size > 0)
      this.#step({ type: 'tick', writtenOffset: this.#writtenOffset, ...o })
  }

  /** Called when the broker's expired lease has been renewed. The high watermark can advance again. */
  leaseRenewed(): void {
    if (this.#leader === undefined) return
    this.#step({ type: 'leased', untilMs: this.#world.leaseUntil() })
    if (this.#leader !== undefined) this.#world.leaseRenewed(this)
  }

  get isLeaseOver(): boolean {
    return this.#world.clock.now() > this.#world.leaseUntil()
  }

  /** Called when the broker's lease expires. Another broker may lead by now, so waiting acks=all requests fail, or wait for a renewal. */
  leaseEnded(): void {
    this.fetchWaits.completeAll()
    if (this.#leader === undefined || this.#leader.followers.size === 0) return
    this.highWatermarkWaits.leaseEnded()
    this.#world.leaseEnded(this)
  }

  /** The error code with which a new acks=all append is refused now, or NONE. Retries of stored batches are exempt (`appendForAll`). */
  get acksAllRefusal(): number {
    const leader = this.#leader
    if (leader === undefined || this.takeover.comparison !== undefined) return NOT_LEADER_OR_FOLLOWER
    leader.leaseUntilMs = this.#world.leaseUntil()
    if (hasEnoughReplicas(leader, this.#world.clock.now())) return NONE
    return this.#world.clock.now() > leader.leaseUntilMs ? NOT_LEADER_OR_FOLLOWER : NOT_ENOUGH_REPLICAS
  }

  /** Whether the committed ISR is at least as large as min.insync.replicas demands. */
  get hasMinIsr(): boolean {
    return this.#leader !== undefined && this.#leader.isr.length >= this.#leader.effectiveMinIsr
  }

  /**
   * Appends a client's batch as the leader.
   * @param unpacking  the decompression budget of the produce request
   * @param bufferRef  reference to the buffer of that request
   */
  append(b: Buffer, unpacking?: UnpackBudget, bufferRef?: BufferRef): AppendResult {
    return this.#append(b, { origin: 'client', unpacking, bufferRef })
  }

  /**
   * Appends a client's batch with acks=all.
   *
   * While new appends are refused, the retry of a batch that is already in the log still succeeds. After an error, the producer might
   * resend it under a new producer epoch, and create a duplicate. This is safe because the caller still waits for the high watermark.
   */
  appendForAll(b: Buffer, unpacking?: UnpackBudget, bufferRef?: BufferRef): AppendResult {
    const refusal = this.acksAllRefusal
    if (refusal === NONE) return this.append(b, unpacking, bufferRef)
    return findStored(this.log, b) ?? rejected(refusal, errorMessage(refusal))
  }

  /** Appends batches from a backup at their original offsets, with the checks of acks=all (src/protocol/stored/restored-batches.ts). */
  appendRestored(records: Buffer, origin: RestoredAppend['origin'] = 'archive'): AppendResult {
    const { diskSpace, budget } = this.#world
    const refusal = this.acksAllRefusal
    if (refusal !== NONE) return rejected(refusal, errorMessage(refusal))
    if (diskSpace.refusal !== undefined) return rejected(KAFKA_STORAGE_ERROR, diskSpace.refusal)
    const { leaderEpoch } = this.#leader!
    return budget?.refusalOf(this, records) ?? this.#noteAppended(this.log.appendRestored(records, { leaderEpoch, origin }))
  }

  /**
   * Called when a broker wants to hand over records that it accepted under a metadata log that conflicts with the cluster's. It fetches
   * only after this leader has taken those records. So a comparison must not wait for that broker's report, and asks the other replicas.
   */
  offeredBy(brokerId: number): void {
    const brokerEpoch = this.#leader?.followers.get(brokerId)?.registeredEpoch ?? -1
    this.takeover.comparison?.heard({ brokerId, brokerEpoch }, { ...NO_REPORT, fetchOffset: 0, isOffer: true })
  }

  /** Like `appendRestored`, for batches that another replica hands over. A coordinator on this partition then reloads its state. */
  appendOffered(records: Buffer): AppendResult {
    const result = this.appendRestored(records, 'replica')
    if (result.ok && this.isServing) this.#world.roleChanged(this)
    return result
  }

  /**
   * Appends a batch of a coordinator of this broker, or the marker that ends a transaction (src/protocol/txn-marker.ts).
   * @param o  transactionVersion: version of the transaction protocol under which the marker was decided
   */
  appendAsCoordinator(b: Buffer, o: { readonly transactionVersion?: number } = {}): AppendResult {
    const result = this.#append(b, { origin: 'coordinator', transactionVersion: o.transactionVersion })
    if (result.ok && this.#verifications.size > 0 && batch.isControl(b, 0)) {
      const [producerId, epoch] = [batch.producerId(b, 0), batch.producerEpoch(b, 0)]
      for (const pending of this.#verifications)
        if (pending.producerId === producerId && epoch >= pending.markerEpoch) pending.errorCode = INVALID_TXN_STATE
    }
    return result
  }

  /**
   * Starts to watch for the end of a producer's transaction, before the coordinator is asked whether that transaction is open. The caller
   * must call `endVerification` afterwards.
   */
  beginVerification(transaction: { readonly producerId: number; readonly markerEpoch: number }): Verification {
    const verification = { ...transaction, errorCode: NONE }
    this.#verifications.add(verification)
    return verification
  }

  endVerification(verification: Verification): void {
    this.#verifications.delete(verification)
  }

  #append(b: Buffer, o: Omit<LeaderAppend, 'leaderEpoch'>): AppendResult {
    const leader = this.#leader
    assert(leader !== undefined, `cannot append to ${this.topic}-${this.partition}: this broker is not its leader`)
    const { diskSpace, budget } = this.#world
    const { refusal } = diskSpace
    if (refusal !== undefined) return findStored(this.log, b) ?? rejected(KAFKA_STORAGE_ERROR, refusal)
    const overBudget = o.origin === 'client' ? budget?.refusalOf(this, b) : undefined
    if (overBudget !== undefined) return findStored(this.log, b) ?? overBudget
    return this.#noteAppended(this.log.appendAsLeader(b, { leaderEpoch: leader.leaderEpoch, ...o }))
  }

  #noteAppended(result: AppendResult): AppendResult {
    const { diskSpace, budget } = this.#world
    if (result.ok && !result.duplicate) {
      assert(
        result.lastOffset + 1 === this.log.logEndOffset,
        `the last appended offset is ${result.lastOffset}, but the log end offset is ${this.log.logEndOffset}`,
      )
      this.#step({ type: 'appended', endOffset: result.lastOffset + 1, sizeBytes: result.sizeBytes })
      diskSpace.appended(result.sizeBytes)
      budget?.appended(this, result.sizeBytes)
      this.#world.appendTimes?.appended(this)
    }
    return result
  }

  // ----------------------------------------------------------------------------------------------------------------------------- follower

  /** @throws KafkaError as PartitionLog.appendAsFollower; KAFKA_STORAGE_ERROR also when the disk or its budget is nearly full */
  appendAsFollower(fetched: Buffer, leaderEpoch: number, bufferRef?: BufferRef): void {
    const { logEndOffset } = this.log
    const { diskSpace, budget } = this.#world
    if (diskSpace.refusal !== undefined) throw new KafkaError(KAFKA_STORAGE_ERROR, diskSpace.refusal)
    const records = budget?.fitting(this, fetched) ?? fetched
    try {
      this.log.appendAsFollower(records, { leaderEpoch, bufferRef })
    } finally {
      if (this.log.logEndOffset > logEndOffset) {
        this.#unseen.push({ endOffset: this.log.logEndOffset, sizeBytes: records.length })
        diskSpace.appended(records.length)
        budget?.appended(this, records.length)
        this.#world.appendTimes?.appended(this)
      }
    }
  }

  /** Adopts the leader's high watermark, capped at the local log end offset. */
  followHighWatermark(offset: number): void {
    const highWatermark = Math.min(offset, this.log.logEndOffset)
    if (highWatermark <= this.#highWatermark) return
    this.#highWatermark = highWatermark
    this.log.replicatedUpTo(highWatermark)
    let seen = 0
    while (seen < this.#unseen.length && this.#unseen[seen]!.endOffset <= highWatermark)
      this.#visibleBytes += this.#unseen[seen++]!.sizeBytes
    if (seen > 0) this.#unseen.splice(0, seen)
    this.committed.progressed()
    this.#world.highWatermarkMoved(this)
    this.fetchWaits.progressed()
  }

  /** Called after the log was truncated, or was emptied and restarted at a new offset. */
  truncated(): void {
    const { localStartOffset, logEndOffset } = this.log
    this.#unseen = []
    this.#highWatermark = Math.max(localStartOffset, Math.min(this.#highWatermark, logEndOffset))
    this.#writtenOffset = this.log.writtenOffset
    this.committed.restart()
    this.fetchWaits.completeAll()
  }

  // ------------------------------------------------------------------------------------------------------------------------------ progress

  /** Called when the log has written or flushed records. Waiting acks=all requests are completed before acks=1 requests. */
  logProgressed(): void {
    const { logEndOffset, writtenOffset } = this.log
    this.#world.appendTimes?.progressed(this)
    if (this.#leader === undefined) {
      if (isFullDisk(this.log.refusal)) {
        this.#world.diskSpace.metFullDisk(this.log.refusal)
        this.truncated()
      }
      this.#world.followerProgressed(this)
      return
    }
    if (logEndOffset < this.#leader.logEndOffset) this.#droppedUnwritten(logEndOffset)
    if (writtenOffset !== this.#writtenOffset) {
      this.#writtenOffset = writtenOffset
      for (const watch of this.followerWatches) watch.written()
    }
    const ackable = this.log.ackableOffset
    this.#step({ type: 'ackable', endOffset: this.#committableOffset(this.#leader.leaderEpoch, this.#leader.followers.size > 0) })
    this.ackableWaits.reached(ackable)
  }

  #droppedUnwritten(endOffset: number): void {
    this.#world.diskSpace.metFullDisk(this.log.refusal)
    this.#step({ type: 'truncated', endOffset })
    // The epoch may start earlier now.
    this.takeover.storeEpoch()
    this.ackableWaits.failBeyond(endOffset, KAFKA_STORAGE_ERROR)
    this.highWatermarkWaits.failBeyond(endOffset, KAFKA_STORAGE_ERROR)
  }

  /** @returns false if a follower was rejected */
  #step(event: ReplicaEvent): boolean {
    if (this.#leader === undefined) return true
    const now = this.#world.clock.now()
    this.#leader.leaseUntilMs = this.#world.leaseUntil()
    let isAccepted = true
    for (const effect of step(this.#leader, event, now)) {
      if (effect.type === 'rejectFollower') isAccepted = false
      else if (effect.type === 'proposeIsr') this.#world.proposes(this, effect)
      else {
        this.log.replicatedUpTo(effect.offset)
        this.committed.progressed()
        this.highWatermarkWaits.reached(effect.offset)
        this.fetchWaits.progressed()
        for (const watch of this.followerWatches) watch.highWatermarkMoved()
        if (this.#leader.followers.size > 0) this.#world.highWatermarkMoved(this)
        this.#world.appendTimes?.progressed(this)
      }
    }
    return isAccepted
  }
}
