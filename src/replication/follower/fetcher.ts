// Fetches all partitions that this broker follows from one leader. The logic is in follower.ts. This file does the I/O: it sends the
// requests, passes the responses to that logic, and applies its effects to the logs.
import { type Env, isFullDisk, type Timer } from '../../env/env.ts'
import { memoryFor } from '../../limits/budgets.ts'
import { Fetch } from '../../protocol/api/01-fetch.ts'
import { KafkaError, ProtocolError } from '../../protocol/errors.ts'
import type { RequestIn } from '../../protocol/schema.ts'
import { Writer } from '../../protocol/writer.ts'
import type { BufferRef } from '../../util/buffer-pool.ts'
import type { Uuid } from '../../util/uuid.ts'
import type { LogReport } from '../leader/best-log.ts'
import type { LocalReplica } from '../local-replica.ts'
import { FOLLOWER_FETCH_VERSION, type FollowerSettings, type IsrMember, keyOf, type ReplicationWorld } from '../replication-world.ts'
import type { CatchUpThrottle } from '../throttle.ts'
import {
  type FetchResponse,
  type FollowedReplica,
  type FollowerEffect,
  type FollowerEvent,
  type FollowerState,
  followLeader,
  hasCaughtUp,
  hasCopied,
  step,
  takeAck,
} from './follower.ts'

/** A fetch request times out after its maximum wait at the leader plus this time. */
const RESPONSE_TIMEOUT_MS = 5000

type Effect<T extends FollowerEffect['type']> = Extract<FollowerEffect, { type: T }>

export interface FetcherOptions {
  readonly leaderId: number
  readonly self: () => IsrMember
  readonly settings: FollowerSettings
  readonly world: ReplicationWorld
  /** Schedules a message that reports this replica's durable offset to the leader (acks.ts). */
  readonly scheduleAck: (replica: LocalReplica) => void
  readonly fail: (error: Error) => void
  readonly throttle: CatchUpThrottle
  readonly isThrottled: (replica: LocalReplica) => boolean
}

/** The read-only view of a replica that follower.ts gets, and the timer for the replica's back-off or throttling. */
class ReplicaView implements FollowedReplica {
  readonly replica: LocalReplica
  readonly #world: ReplicationWorld
  readonly #brokerId: () => number
  timer: Timer | undefined

  constructor(replica: LocalReplica, { world, self }: FetcherOptions) {
    this.replica = replica
    this.#world = world
    this.#brokerId = () => self().brokerId
  }

  get topicId(): Uuid {
    return this.replica.topicId
  }

  get partition(): number {
    return this.replica.partition
  }

  get log() {
    return this.replica.log
  }

  get highWatermark(): number {
    return this.replica.highWatermark
  }

  get logReport(): LogReport {
    return this.replica.takeover.report
  }

  get isInSync(): boolean {
    const state = this.#world.image().topicsById.get(this.topicId)?.partitions[this.partition]
    return state?.isr.includes(this.#brokerId()) === true
  }
}

export class Fetcher {
  readonly leaderId: number
  readonly #env: Env
  readonly #o: FetcherOptions
  readonly #state: FollowerState
  /** The followed replicas, by topic id and partition. */
  readonly #views = new Map<string, ReplicaView>()
  /** Resolves when the responses to all requests sent so far have been processed. */
  #processed: Promise<void> = Promise.resolve()
  #leaderTimer: Timer | undefined
  #responseCount = 0
  #closed = false

  constructor(env: Env, o: FetcherOptions) {
    this.#env = env
    this.#o = o
    this.leaderId = o.leaderId
    this.#state = followLeader({ settings: o.settings, maxBacklogBytes: memoryFor(env, 'unwrittenFetches') })
  }

  /**
   * The sequence number of the fetch response that this broker is waiting for. Undefined if it follows no partition of this leader, or if
   * fetching is paused for the local disk.
   */
  get awaitedResponse(): number | undefined {
    const { partitions, inFlight, failures } = this.#state
    return partitions.size > 0 && inFlight + failures > 0 ? this.#responseCount : undefined
  }

  follow(replica: LocalReplica, leaderEpoch: number): void {
    this.#views.get(keyOf(replica))?.timer?.cancel()
    const view = new ReplicaView(replica, this.#o)
    this.#views.set(keyOf(replica), view)
    this.#step({ type: 'followed', replica: view, leaderEpoch })
  }

  unfollow(replica: LocalReplica): void {
    this.#views.get(keyOf(replica))?.timer?.cancel()
    this.#views.delete(keyOf(replica))
    this.#step({ type: 'unfollowed', replica })
  }

  close(): void {
    this.#closed = true
    this.#leaderTimer?.cancel()
    for (const { timer } of this.#views.values()) timer?.cancel()
  }

  /** Ends the back-off and fetches at once. Called when the metadata log shows that the leader is live again. */
  retryNow(): void {
    this.#leaderTimer?.cancel()
    this.#step({ type: 'leaderReturned' })
  }

  /** Bytes of the replica's log were written or flushed. */
  progressed(replica: LocalReplica): void {
    this.#step({ type: 'progressed', replica })
  }

  hasCopied(replica: LocalReplica): boolean {
    return hasCopied(this.#state, replica)
  }

  /** Returns the offset to acknowledge to the leader now; undefined until the leader has confirmed that the logs do not diverge. */
  takeAck(replica: LocalReplica): { leaderEpoch: number; ackableOffset: number } | undefined {
    const ack = takeAck(this.#state, replica)
    if (replica.takeover.isDoubted && hasCaughtUp(this.#state, replica)) replica.takeover.endDoubt()
    return ack
  }

  /** @param bufferRef  reference to the buffer of the fetch response, if the event carries one */
  #step(event: FollowerEvent, bufferRef?: BufferRef): void {
    if (this.#closed) return
    for (const effect of step(this.#state, event, this.#env.clock.now())) this.#perform(effect, bufferRef)
  }

  #perform(effect: FollowerEffect, bufferRef: BufferRef | undefined): void {
    const { clock, logger } = this.#env
    switch (effect.type) {
      case 'awaitTurn':
        clock.turn(() => this.#step({ type: 'turnEnded' }))
        return
      case 'fetch':
        this.#fetch(effect)
        return
      case 'lostLeader':
        logger.log('info', 'lost a leader', { leaderId: this.leaderId, cause: effect.cause })
        return
      case 'backOffFromLeader':
        this.#leaderTimer = clock.setTimer(effect.ms, () => this.#step({ type: 'leaderBackOffEnded' }))
        return
      default:
        this.#performOn(this.#views.get(effect.partition.key)!, effect, bufferRef)
    }
  }

  #performOn(view: ReplicaView, effect: Extract<FollowerEffect, { partition: unknown }>, bufferRef: BufferRef | undefined): void {
    const { replica } = view
    const { log } = replica
    const { partition } = effect
    switch (effect.type) {
      case 'ack':
        this.#o.scheduleAck(replica)
        return
      case 'append':
        this.#append(view, effect, bufferRef)
        return
      case 'followHighWatermark':
        replica.followHighWatermark(effect.offset)
        return
      case 'reachEpoch':
        void log.reachEpoch({ epoch: partition.leaderEpoch, startOffset: partition.epochStartOffset })
        return
      case 'moveLogStart':
        log.setLogStartOffset(effect.offset).then(
          () => this.#step({ type: 'logStartMoved', partition }),
          (error: Error) => this.#failOnBug(error),
        )
        return
      case 'truncate':
        if (effect.offset < log.logEndOffset) {
          const fields = { ...nameOf(replica), logEndOffset: log.logEndOffset, to: effect.offset, leaderEpoch: partition.leaderEpoch }
          this.#env.logger.log('info', 'cut a log to follow its leader', fields)
        }
        this.#change(view, effect, () => truncateUncommitted(log, effect.offset))
        return
      case 'saveAndTruncate':
        this.#change(view, effect, () => this.#saveAndTruncate(replica, effect))
        return
      case 'resetLog': {
        const fields = { ...nameOf(replica), logEndOffset: log.logEndOffset, at: effect.offset }
        this.#env.logger.log('warn', 'started a log anew', {
          ...fields,
          effect: "this replica had no offsets in common with its leader, so it is emptied and fetches from the leader's log start offset",
        })
        this.#change(view, effect, () => log.truncateFullyAndStartAt(effect.offset))
        return
      }
      case 'renew':
        this.#change(view, effect, () => this.#renew(replica, effect))
        return
      case 'requestLocalStart':
        this.#requestLocalStart(replica, effect).catch(this.#o.fail)
        return
      case 'beginAtLocalStart': {
        const fields = { ...nameOf(replica), logEndOffset: log.logEndOffset, at: effect.start.localStartOffset }
        this.#env.logger.log('info', 'started a log after the remote records of its leader', fields)
        this.#change(view, effect, () => log.tiers.beginAt(effect.start))
        return
      }
      case 'reportOldLeader':
        this.#report(replica, effect)
        return
      case 'backOff':
        this.#backOff(view, effect)
        return
      case 'throttle':
        view.timer = this.#env.clock.setTimer(effect.ms, () => {
          this.#step({ type: 'pauseEnded', partition, waitMs: view.isInSync ? 0 : this.#o.throttle.waitMs })
        })
    }
  }

  // ------------------------------------------------------------------------------------------------------------------------------ requests

  #fetch(effect: Effect<'fetch'>): void {
    const { world, settings, fail } = this.#o
    const responded = world.fetchFrom(this.leaderId, this.#encode(effect), settings.fetchWaitMaxMs + RESPONSE_TIMEOUT_MS)
    const before = this.#processed
    this.#processed = responded
      .then(
        async ({ payload, bufferRef }) => {
          this.#responseCount++
          await before
          this.#take(effect.request, payload, bufferRef)
          bufferRef?.release()
        },
        async (error: Error) => {
          await before
          this.#step({ type: 'lost', cause: String(error.message) })
        },
      )
      .catch(fail)
  }

  #encode({ sessionId, sessionEpoch, positions, forgotten }: Effect<'fetch'>): Uint8Array[] {
    const { settings, self } = this.#o
    const { brokerId: replicaId, brokerEpoch: replicaEpoch } = self()
    const topics = new Map<Uuid, RequestIn<typeof Fetch>['topics'][number]['partitions'][number][]>()
    for (const {
      topicId,
      partition,
      leaderEpoch,
      fetchOffset,
      lastFetchedEpoch,
      recentEpochs,
      reachedEpoch,
      committedOffset,
      logStartOffset,
    } of positions) {
      const position = {
        partition,
        currentLeaderEpoch: leaderEpoch,
        fetchOffset,
        lastFetchedEpoch,
        recentEpochs,
        reachedEpoch,
        committedOffset,
        logStartOffset,
        partitionMaxBytes: settings.fetchMaxBytes,
      }
      const partitions = topics.get(topicId)
      if (partitions === undefined) topics.set(topicId, [position])
      else partitions.push(position)
    }
    const forgottenTopics = new Map<Uuid, number[]>()
    for (const { topicId, partition } of forgotten) {
      const partitions = forgottenTopics.get(topicId)
      if (partitions === undefined) forgottenTopics.set(topicId, [partition])
      else partitions.push(partition)
    }
    const w = new Writer()
    w.int16(FOLLOWER_FETCH_VERSION)
    Fetch.req(FOLLOWER_FETCH_VERSION).encode(
      {
        replicaState: { replicaId, replicaEpoch },
        maxWaitMs: settings.fetchWaitMaxMs,
        minBytes: settings.fetchMinBytes ?? 1,
        maxBytes: settings.fetchResponseMaxBytes,
        sessionId,
        sessionEpoch,
        topics: [...topics].map(([topicId, partitions]) => ({ topicId, partitions })),
        forgottenTopicsData: [...forgottenTopics].map(([topicId, partitions]) => ({ topicId, partitions })),
        rackId: '',
      },
      w,
    )
    return w.done()
  }

  #take(request: number, bytes: Buffer, bufferRef: BufferRef | undefined): void {
    if (this.#closed) return
    let response: FetchResponse
    try {
      response = Fetch.res(FOLLOWER_FETCH_VERSION).decode(bytes, 0, bytes.length) as FetchResponse
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      this.#step({ type: 'lost', cause: error.message })
      return
    }
    this.#step({ type: 'responded', request, response }, bufferRef)
    this.#step({ type: 'responseProcessed' })
  }

  // ------------------------------------------------------------------------------------------------------------------------------- the log

  #append(view: ReplicaView, { partition, response }: Effect<'append'>, bufferRef: BufferRef | undefined): void {
    const { replica } = view
    const { throttle, isThrottled } = this.#o
    const records = response.records as Buffer
    try {
      replica.appendAsFollower(records, partition.leaderEpoch, bufferRef)
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      this.#step({ type: 'appended', partition, response, waitMs: 0, error })
      return
    }
    let waitMs = 0
    if (isThrottled(replica) && !view.isInSync) {
      throttle.took(records.length)
      waitMs = throttle.waitMs
    }
    this.#step({ type: 'appended', partition, response, waitMs })
  }

  /** Runs a truncation or reset of the log. The partition is not fetched until that has finished. */
  #change(view: ReplicaView, effect: Extract<FollowerEffect, { partition: unknown }>, change: () => Promise<void>): void {
    const { replica } = view
    const { partition } = effect
    const done = change()
    replica.changing = done.catch(() => {})
    done.then(
      () => {
        replica.truncated()
        this.#step({ type: 'truncated', partition })
      },
      (error: Error) => {
        if (isFullDisk(error)) this.#step({ type: 'truncationRefused', partition, cause: error.message })
        else this.#failOnBug(error)
      },
    )
  }

  #renew(replica: LocalReplica, { removedTo }: Effect<'renew'>): Promise<void> {
    const { localStartOffset, logEndOffset } = replica.log
    if (logEndOffset > localStartOffset)
      this.#env.logger.log('warn', 'began to copy a compacted log anew', {
        ...nameOf(replica),
        logEndOffset,
        removedTo,
        effect:
          'compaction has removed tombstones or transaction markers that this replica lacks, so it is emptied and fetches all records',
      })
    return replica.log.renew(removedTo)
  }

  async #saveAndTruncate(replica: LocalReplica, { partition, offset }: Effect<'saveAndTruncate'>): Promise<void> {
    const { log } = replica
    const { logEndOffset } = log
    const to =
      log.localStartOffset === logEndOffset ? 'not saved: the records are no longer on the local disk' : await log.setAsideTail(offset)
    if (typeof to !== 'string') throw to
    const fields = { ...nameOf(replica), leaderId: this.leaderId, leaderEpoch: partition.leaderEpoch, from: offset, logEndOffset, to }
    this.#env.logger.log('error', 'set aside acknowledged records that the leader does not have', {
      ...fields,
      effect:
        'the partition has lost these records, for example in an unclean election. This replica truncates its log to match the leader',
    })
    await log.truncateTo(offset)
  }

  /**
   * Requests the first offset that the leader has on its own disk. The result is ignored until this broker knows that the topic has tiered
   * storage. Before that, starting the log at this offset would drop the earlier records, which are only in remote storage.
   */
  async #requestLocalStart({ topicId, partition: index, log }: LocalReplica, { partition }: Effect<'requestLocalStart'>): Promise<void> {
    const isEmpty = log.localStartOffset === log.logEndOffset
    const request = { topicId, partition: index, leaderEpoch: partition.leaderEpoch, isEmpty }
    const start = await this.#o.world.localStartOf?.(this.leaderId, request)
    this.#step({ type: 'localStartReceived', partition, start: log.config.tiering === undefined ? undefined : start })
  }

  #report(replica: LocalReplica, { partition, endOffset, isFirst }: Effect<'reportOldLeader'>): void {
    const { world, self } = this.#o
    const { topicId, highWatermark } = replica
    const { leaderEpoch } = partition
    const fields = { ...nameOf(replica), leaderId: this.leaderId, leaderEpoch, leaderEndOffset: endOffset, highWatermark }
    if (isFirst)
      this.#env.logger.log('error', 'found acknowledged records that the leader does not have', {
        ...fields,
        effect: 'this broker keeps the records for now, and asks the controller to elect a replica that has them',
      })
    world.reportOldLeader({ ...self(), topicId, partition: replica.partition, leaderEpoch }).then(
      isReplaced => this.#step({ type: 'reported', partition, endOffset, isReplaced }),
      (error: Error) => this.#step({ type: 'reportFailed', partition, cause: error.message }),
    )
  }

  #backOff(view: ReplicaView, { partition, ms, cause, isExpected }: Effect<'backOff'>): void {
    if (cause !== undefined) {
      const fields = {
        ...nameOf(view.replica),
        leaderId: this.leaderId,
        cause,
        effect: `replication of this partition is retried in ${ms} ms`,
      }
      this.#env.logger.log(isExpected ? 'debug' : 'warn', 'could not follow', fields)
    }
    view.timer = this.#env.clock.setTimer(ms, () => this.#step({ type: 'pauseEnded', partition, waitMs: 0 }))
  }

  /**
   * Stops the node on a failed assertion. Other errors mean that the log is closed or its disk has failed, which the log reports itself.
   */
  #failOnBug(error: Error): void {
    if (error.name === 'AssertionError') this.#o.fail(error)
  }
}

/** The log keeps the epoch that it has reached, because it keeps all records that were committed before that epoch. */
async function truncateUncommitted(log: LocalReplica['log'], offset: number): Promise<void> {
  if (offset < log.logEndOffset) await log.reachEpoch({ epoch: log.reachedEpoch, startOffset: Math.min(offset, log.ackableOffset) })
  await log.truncateTo(offset)
}

function nameOf({ topic, partition }: LocalReplica): { topic: string; partition: number } {
  return { topic, partition }
}
