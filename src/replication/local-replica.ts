// This broker's copy of one partition: its log, its state as leader or follower, and the requests that wait for it.
import { type Clock, isFullDisk } from '../env/env.ts'
import { TIME } from '../limits/budgets.ts'
import type { AppendSpace } from '../limits/disk-space.ts'
import type { LeaderAppend } from '../log/append/append.ts'
import { rejected } from '../log/append/append-result.ts'
import { findStored } from '../log/append/duplicates.ts'
import type { RestoredAppend } from '../log/append/restored.ts'
import type { Rejected, UnpackBudget } from '../log/append/validate.ts'
import type { LogConfig } from '../log/config.ts'
import type { AppendResult, PartitionLog } from '../log/partition-log.ts'
import { effectiveMinIsr } from '../metadata/decide/moves.ts'
import type { PartitionImage } from '../metadata/image/image.ts'
import * as batch from '../protocol/batch.ts'
import {
  errorMessage,
  FENCED_LEADER_EPOCH,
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
import { LogComparison } from './leader/comparison.ts'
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
import { CommittedSource, type FetchSource, FetchWaits, OffsetWaits } from './purgatory.ts'

/** The part of a topic's configuration that its replicas need. */
export interface TopicSettings {
  readonly log: LogConfig
  readonly minInsyncReplicas: number
  /** unclean.leader.election.enable. Not given: false. */
  readonly electsUncleanly?: boolean
  /** Lists of replicas (throttle.ts). Not given: none is throttled. */
  readonly throttled?: { readonly leader: readonly string[]; readonly follower: readonly string[] }
}

/** The limits that disk budgets set. */
export interface AppendBudget {
  /** @returns undefined if the leader may append the client's batch */
  refusalOf(replica: LocalReplica, b: Buffer): Rejected | undefined
  /** @returns the first batches of a leader's records, as many as fit @throws KafkaError KAFKA_STORAGE_ERROR if none does */
  fitting(replica: LocalReplica, records: Buffer): Buffer
  appended(replica: LocalReplica, bytes: number): void
}

/** The broker around its replicas; all of them share it. */
export interface ReplicaWorld {
  readonly clock: Clock
  readonly diskSpace: AppendSpace
  readonly budget?: AppendBudget | undefined
  appendTimes?: AppendTimes | undefined
  leaseUntil(): number
  /** @see ReplicationWorld.wasDemoted */
  wasDemoted?(brokerId: number): boolean
  /** The replica's leadership began (`leader` is set then) or ended. */
  roleChanged(replica: LocalReplica): void
  /** The lease is over: another replica may lead by now, and this broker may not hear of it. */
  leaseEnded(replica: LocalReplica): void
  /** The lease was renewed after it was over: no other replica leads. */
  leaseRenewed(replica: LocalReplica): void
  /** The leader proposes another in-sync set. */
  proposes(replica: LocalReplica, proposal: Extract<ReplicaEffect, { type: 'proposeIsr' }>): void
  /** Asks the controller to let this follower lead. @returns false if it refuses */
  yieldsTo(replica: LocalReplica, brokerId: number, o?: { readonly hasLongestLog: boolean }): Promise<boolean>
  /** Only for partitions with replicas on other brokers. */
  highWatermarkMoved(replica: LocalReplica): void
  /** Bytes of a replica that does not lead were written or flushed. */
  followerProgressed(replica: LocalReplica): void
}

/** A follower's session that watches a partition led here. */
export interface FollowerWatch {
  /** Bytes were written. */
  written(): void
  highWatermarkMoved(): void
  logStartMoved(): void
  /** The leadership began or ended. */
  roleChanged(): void
  /** The leader has applied another set of replicas. */
  replicasChanged(): void
}

/** A question to the transaction coordinator whether a transaction is open. The answer is worthless once `isOver`. */
export interface Verification {
  readonly producerId: number
  /** A marker with this epoch or a later one ends the transaction. Earlier ones belong to the producer's last transaction. */
  readonly markerEpoch: number
  /** A marker has ended the producer's transaction here, or the leadership has ended. */
  isOver: boolean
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
  readonly comparison: LogComparison
  /** Requests that wait for the leader's own copy (acks=1). */
  readonly ackableWaits = new OffsetWaits()
  /** Requests that wait for the high watermark (acks=all). */
  readonly highWatermarkWaits = new OffsetWaits()
  /** Requests that wait until all live replicas have deleted records. */
  readonly lowWatermarkWaits = new OffsetWaits()
  readonly fetchWaits = new FetchWaits()
  /** The partition as fetches with read_committed see it. */
  readonly committed = new CommittedSource(this)
  readonly followerWatches = new Set<FollowerWatch>()
  readonly #verifications = new Set<Verification>()
  /** Settles when the truncation under way is done. The replica must not lead before that. */
  changing: Promise<void> = Promise.resolve()
  readonly #world: ReplicaWorld
  #leader: LeaderReplica | undefined
  #following: Following | undefined
  #isSuspended = false
  /** The high watermark while the replica does not lead. */
  #highWatermark: number
  /** As LeaderReplica.visibleBytes, while the replica follows. */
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
    this.comparison = new LogComparison(this, o.world, o)
    o.log.replicatedUpTo(o.highWatermark)
    this.committed.restart()
  }

  /** Set while this broker leads the partition. */
  get leader(): LeaderReplica | undefined {
    return this.#leader
  }

  /** Whether this broker leads the partition and answers clients. */
  get isServing(): boolean {
    return this.#leader !== undefined && !this.comparison.isPending && !this.#isSuspended
  }

  /** Set while this broker follows the partition's leader. */
  get following(): Following | undefined {
    return this.#following
  }

  /** The epoch of the leadership, or of the leader that is followed; -1: neither. */
  get leaderEpoch(): number {
    return this.#leader?.leaderEpoch ?? this.#following?.leaderEpoch ?? -1
  }

  /** The error for a client that knows another leader epoch. @param knownEpoch  -1: none */
  errorOfEpoch(knownEpoch: number): number {
    const { leaderEpoch } = this
    if (knownEpoch === -1 || leaderEpoch === -1 || knownEpoch === leaderEpoch) return NONE
    return knownEpoch < leaderEpoch ? FENCED_LEADER_EPOCH : UNKNOWN_LEADER_EPOCH
  }

  /** The highest value of it that this broker knows. */
  get highWatermark(): number {
    return this.#leader?.highWatermark ?? this.#highWatermark
  }

  /**
   * Consumers with read_committed read below it: the high watermark, or the first offset of the oldest transaction that is open, or whose
   * end is not below the high watermark.
   */
  get lastStableOffset(): number {
    const { highWatermark } = this
    return Math.min(this.log.firstUnstableOffset ?? highWatermark, highWatermark)
  }

  get visibleBytes(): number {
    return this.#leader?.visibleBytes ?? this.#visibleBytes
  }

  /** Whether new records at the end of the log will be read soon. `from`: only by followers, and all live ones have the records below. */
  get isAwaited(): boolean | { readonly from: number } {
    if (this.fetchWaits.size > 0) return true
    if (this.followerWatches.size === 0) return false
    let from = Number.POSITIVE_INFINITY
    for (const { isLive, fetchOffset } of this.#leader?.followers.values() ?? []) if (isLive) from = Math.min(from, fetchOffset)
    return { from }
  }

  // ------------------------------------------------------------------------------------------------------------------------------- roles

  /**
   * Begins a leadership, or goes on with it in a new epoch. Before this call the epoch must be begun in the log, and all followed records
   * must be written. If this broker was already the leader, waiting produce requests stay parked and are acknowledged under the new epoch.
   */
  lead(o: {
    brokerId: number
    brokerEpoch: number
    state: PartitionImage
    replicas: readonly BrokerState[]
    minInsyncReplicas: number
    lagTimeMaxMs: number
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
        ackableOffset: this.log.ackableOffset,
        highWatermark: this.highWatermark,
        witnesses: this.comparison.witnessesFor(o.state),
      },
      now,
    )
    this.#writtenOffset = this.log.writtenOffset
    this.log.replicatedUpTo(this.#leader.highWatermark)
    this.committed.restart()
    this.comparison.epochBegan(this.#leader, o.state)
    this.announceRole()
    this.highWatermarkWaits.reached(this.#leader.highWatermark)
    this.#noteLowWatermark()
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
    this.comparison.resigned(this.#leader)
    this.#leader = undefined
    this.#stopServing()
  }

  /** A suspended leader may have been replaced. It serves its followers, but no clients. */
  setSuspended(isSuspended: boolean): void {
    if (isSuspended === this.#isSuspended) return
    this.#isSuspended = isSuspended
    if (this.#leader === undefined) return
    if (isSuspended) this.#stopServing()
    else this.announceRole()
  }

  #stopServing(): void {
    for (const verification of this.#verifications) verification.isOver = true
    this.ackableWaits.failAll(NOT_LEADER_OR_FOLLOWER)
    this.highWatermarkWaits.failAll(NOT_LEADER_OR_FOLLOWER)
    this.lowWatermarkWaits.failAll(NOT_LEADER_OR_FOLLOWER)
    this.fetchWaits.completeAll()
    this.announceRole()
  }

  announceRole(): void {
    for (const watch of [...this.followerWatches]) watch.roleChanged()
    if (!this.comparison.isPending) this.#world.roleChanged(this)
  }

  // ------------------------------------------------------------------------------------------------------------------------------- leader

  /** A change of the in-sync set under the same leader epoch. */
  isrCommitted(state: PartitionImage, replicas: readonly BrokerState[], minInsyncReplicas: number): void {
    this.#step({ type: 'isrCommitted', isr: state.isr, elr: state.elr, partitionEpoch: state.partitionEpoch, replicas })
    this.#step({ type: 'minIsrChanged', effectiveMinIsr: effectiveMinIsr(state, minInsyncReplicas) })
    for (const watch of [...this.followerWatches]) watch.replicasChanged()
  }

  isrRefused(partitionEpoch: number): void {
    this.#step({ type: 'isrRefused', partitionEpoch })
  }

  brokerChanged(broker: BrokerState): void {
    if (this.#leader?.followers.has(broker.brokerId) !== true) return
    this.#step({ type: 'brokerChanged', broker })
    this.comparison.brokerChanged(broker.brokerId)
    this.#noteLowWatermark()
  }

  /** @returns false if the follower has registered again since it sent this */
  followerFetched(o: { brokerId: number; brokerEpoch: number; fetchOffset: number; logStartOffset: number }): boolean {
    const { fetchOffset, logStartOffset } = o
    const isAccepted = this.#step({ type: 'followerFetched', follower: o, fetchOffset, logStartOffset })
    this.#noteLowWatermark()
    return isAccepted
  }

  followerIsAhead(): void {
    this.#step({ type: 'followerIsAhead' })
  }

  /** The smallest log start offset of all live replicas; -1 if this broker does not lead. KIP-107. */
  get lowWatermark(): number {
    return this.#leader === undefined ? -1 : lowWatermark(this.#leader, this.log.logStartOffset)
  }

  /** The log start offset moved, and followers get it at once. */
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

  /** Looks for lagging followers. Must be called a few times per `lagTimeMaxMs` while this broker leads replicas of other brokers. */
  tick(o: Slowness = {}): void {
    if (this.#leader !== undefined && this.#leader.followers.size > 0)
      this.#step({ type: 'tick', writtenOffset: this.#writtenOffset, ...o })
  }

  /** The lease was renewed after it was over. */
  leaseRenewed(): void {
    if (this.#leader === undefined) return
    this.#step({ type: 'leased', untilMs: this.#world.leaseUntil() })
    if (this.#leader !== undefined) this.#world.leaseRenewed(this)
  }

  get isLeaseOver(): boolean {
    return this.#world.clock.now() > this.#world.leaseUntil()
  }

  /** The lease is over for so long that clients must look for another leader. */
  get isLeaseLongOver(): boolean {
    return this.#world.clock.now() > this.#world.leaseUntil() + TIME.endedLease.size
  }

  /** The lease is over: another broker may lead by now, and the requests that wait for other replicas fail. */
  leaseEnded(): void {
    if (this.#leader === undefined || this.#leader.followers.size === 0) return
    this.highWatermarkWaits.leaseEnded()
    this.#world.leaseEnded(this)
  }

  /**
   * The error that keeps an acks=all append from beginning; NONE: it may begin. A batch that is stored already is still acknowledged
   * (`appendForAll`).
   */
  get acksAllRefusal(): number {
    const leader = this.#leader
    if (leader === undefined) return NOT_LEADER_OR_FOLLOWER
    leader.leaseUntilMs = this.#world.leaseUntil()
    if (hasEnoughReplicas(leader, this.#world.clock.now())) return NONE
    return this.#world.clock.now() > leader.leaseUntilMs ? NOT_LEADER_OR_FOLLOWER : NOT_ENOUGH_REPLICAS
  }

  /** Whether the committed in-sync set is at least as large as min.insync.replicas demands. */
  get hasMinIsr(): boolean {
    return this.#leader !== undefined && this.#leader.isr.length >= this.#leader.effectiveMinIsr
  }

  /** @param unpacking  decompression budget of the request that brought the batch @param bufferRef  holds the memory of that request */
  append(b: Buffer, unpacking?: UnpackBudget, bufferRef?: BufferRef): AppendResult {
    return this.#append(b, { origin: 'client', unpacking, bufferRef })
  }

  /**
   * The same for acks=all. If no such append may begin, a batch that is in the log already still counts as appended: after a refusal the
   * producer might send it again under another producer epoch. The caller waits for the high watermark, which does not move without the
   * lease. When the lease is long over, only a batch below the high watermark counts, because another replica may lead by now.
   */
  appendForAll(b: Buffer, unpacking?: UnpackBudget, bufferRef?: BufferRef): AppendResult {
    const refusal = this.acksAllRefusal
    if (refusal === NONE) return this.append(b, unpacking, bufferRef)
    const stored = findStored(this.log, b)
    if (stored?.ok === true && (!this.isLeaseLongOver || stored.lastOffset < this.highWatermark)) return stored
    return rejected(refusal, errorMessage(refusal))
  }

  /** Appends batches of an archive at their own offsets, as for acks=all (src/protocol/stored/restored-batches.ts). */
  appendRestored(records: Buffer, origin: RestoredAppend['origin'] = 'archive'): AppendResult {
    const { diskSpace, budget } = this.#world
    const refusal = this.acksAllRefusal
    if (refusal !== NONE) return rejected(refusal, errorMessage(refusal))
    if (diskSpace.refusal !== undefined) return rejected(KAFKA_STORAGE_ERROR, diskSpace.refusal)
    const { leaderEpoch } = this.#leader!
    return budget?.refusalOf(this, records) ?? this.#noteAppended(this.log.appendRestored(records, { leaderEpoch, origin }))
  }

  /** A replica from another history of the metadata offers its records. It does not fetch until enough replicas are in sync to take them. */
  offeredBy(brokerId: number): void {
    this.#step({ type: 'recordsOffered', brokerId })
  }

  /** As `appendRestored`, for batches of another replica. A coordinator of this partition then reads its log again. */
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
        if (pending.producerId === producerId && epoch >= pending.markerEpoch) pending.isOver = true
    }
    return result
  }

  /** To be called before the coordinator is asked about a transaction of this producer. `endVerification` must follow. */
  beginVerification(transaction: { readonly producerId: number; readonly markerEpoch: number }): Verification {
    const verification = { ...transaction, isOver: false }
    this.#verifications.add(verification)
    return verification
  }

  endVerification(verification: Verification): void {
    this.#verifications.delete(verification)
  }

  #append(b: Buffer, o: Omit<LeaderAppend, 'leaderEpoch'>): AppendResult {
    const leader = this.#leader
    assert(leader !== undefined, `append to ${this.topic}-${this.partition}, which is not led here`)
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
        `appended up to ${result.lastOffset}, the log ends at ${this.log.logEndOffset}`,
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

  /** Takes over the leader's high watermark, as far as the log reaches. */
  followHighWatermark(offset: number): void {
    this.comparison.followed()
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

  /** The log was truncated, or begun anew. */
  truncated(): void {
    const { localStartOffset, logEndOffset } = this.log
    this.#unseen = []
    this.#highWatermark = Math.max(localStartOffset, Math.min(this.#highWatermark, logEndOffset))
    this.#writtenOffset = this.log.writtenOffset
    this.committed.restart()
    this.fetchWaits.completeAll()
  }

  // ------------------------------------------------------------------------------------------------------------------------------ progress

  /**
   * Bytes of the log were written or flushed. Requests that wait for the high watermark are answered before those that wait for the
   * leader's copy.
   */
  logProgressed(): void {
    const { logEndOffset, writtenOffset } = this.log
    this.#world.appendTimes?.progressed(this)
    if (this.#leader === undefined) {
      if (isFullDisk(this.log.refusal)) {
        this.#world.diskSpace.metFullDisk()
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
    this.#step({ type: 'ackable', endOffset: ackable })
    this.ackableWaits.reached(ackable)
  }

  #droppedUnwritten(endOffset: number): void {
    this.#world.diskSpace.metFullDisk()
    this.#step({ type: 'truncated', endOffset })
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
    if (this.#leader.witnesses === undefined) this.comparison.endWaitForWitness()
    return isAccepted
  }
}
