// One run of a consumer: from joining the group until `stop`, or until an error ends it.
//
// A loop takes part in rebalances, and gives fetched records to the program's function, at most `partitionsConsumedConcurrently` partitions
// at a time. Heartbeats go out meanwhile, so a slow function costs no membership, as it does in kafkajs.
// Before partitions are given up, the function finishes the record that it works on, and all processed offsets are committed.
// A record for which the function throws comes again after a while. When that has happened too often, the run ends with the error.

import type { OffsetToCommit } from '../../client/api.ts'
import type { Cluster } from '../../client/engine/cluster/cluster.ts'
import { asFailure, Deadline } from '../../client/engine/cluster/operation.ts'
import { commit, requireMembership } from '../../client/engine/group/commits.ts'
import { attend, closeGroup } from '../../client/engine/group/rebalance.ts'
import { type GroupOptions, type GroupSession, openGroup } from '../../client/engine/group/session.ts'
import { type FetchPartition, type Position, takeAnswer } from '../../client/engine/reading/fetch-state.ts'
import type { OwnCalls } from '../../client/engine/reading/own-calls.ts'
import {
  assignedPartitions,
  drive,
  findPartition,
  movePartition,
  openReading,
  type Reading,
  type ReadingOptions,
  wake,
  wantTopics,
  woken,
} from '../../client/engine/reading/reading.ts'
import { within } from '../../env/env.ts'
import { keyOf, type TopicPartition } from '../../protocol/assignment/topic-partition.ts'
import { KafkaError } from '../../protocol/errors.ts'
import { retriesOf, retryTimeMs } from '../cluster/retries.ts'
import { KafkaJSError, KafkaJSNonRetriableError, KafkaJSNumberOfRetriesExceeded } from '../errors.ts'
import type { Instrumentation } from '../events.ts'
import { translated } from '../failures.ts'
import { readPartition, toOffset } from '../offsets.ts'
import type { ConsumerEvents, ConsumerRunConfig, Logger, Offsets, RetryOptions } from '../types.ts'
import { messageMaker, toBatch } from './batch.ts'
import type { Pauses } from './pauses.ts'
import { type AutoCommit, Progress, toTopicOffsets } from './progress.ts'
import type { Reports } from './reports.ts'
import { processRecords, type Work, type WorkPlace } from './work.ts'

export interface RunOptions {
  readonly reading: ReadingOptions
  readonly group: GroupOptions
  readonly topics: readonly string[]
  readonly config: ConsumerRunConfig
  readonly retry: RetryOptions
  readonly events: Instrumentation<ConsumerEvents>
  readonly logger: Logger
  readonly reports: Reports
  readonly pauses: Pauses
  readonly ownCalls: OwnCalls
  /** Positions set by the program for partitions that are not assigned yet, by partition. */
  readonly seeks: Map<string, TopicPartition & { readonly position: Position }>
}

/** How long the loop sleeps when nothing happens. */
const IDLE_MS = 1000
/** The topics' metadata is forgotten when nobody asks for it for five minutes. */
const WANT_EVERY_MS = 60_000
/** A function without any sign of life for this long counts as stuck: the member leaves the group, and others get its partitions. */
const STUCK_MS = 5 * 60_000
/**
 * Bounds of the time for the last commit and for leaving the group, which otherwise is `requestTimeout`. Containers are usually killed 30 s
 * after they were told to stop, and the program has more to close.
 */
const LEAVING_MS = { least: 3000, most: 10_000 }
/** The end of that time is kept for the request to leave. */
const LEAVE_REQUEST_MS = 1000

export class Run {
  readonly #options: RunOptions
  readonly #reading: Reading
  readonly #group: GroupSession
  readonly #progress: Progress
  readonly #work = new Map<string, Work & { readonly done: Promise<void> }>()
  /** Partitions whose function has failed, with the number of failures in a row. */
  readonly #failures = new Map<string, { readonly count: number; readonly retryAtMs: number }>()
  readonly #place: WorkPlace
  readonly #toMessage = messageMaker()
  #wantedAtMs = 0
  #isStopping = false
  #crash: Error | undefined
  #committing: Promise<void> | undefined
  #mustCommitAgain = false
  #tellJoined: () => void = () => undefined
  #tellStopping: () => void = () => undefined
  /** Settles when the first assignment is there. */
  readonly joined: Promise<void>
  /** Settles when the run has ended and the member has left the group. The error is the one that ended it, undefined after `stop`. */
  readonly ended: Promise<Error | undefined>

  constructor(cluster: Cluster, options: RunOptions) {
    this.#options = options
    this.#reading = openReading(cluster, options.reading)
    this.#group = openGroup(this.#reading, options.group)
    this.#progress = new Progress(this.#now)
    this.#place = this.#openPlace()
    this.joined = new Promise(resolve => (this.#tellJoined = resolve))
    this.ended = cluster.occupancy.during(() => this.#live())
  }

  get identity(): { readonly memberId: string; readonly generationId: number } {
    return this.#group.member.identity
  }

  get hasJoined(): boolean {
    return this.#group.takeoverCount > 0
  }

  get cluster(): Cluster {
    return this.#reading.cluster
  }

  get assignment(): TopicPartition[] {
    return assignedPartitions(this.#reading)
  }

  /** The function finishes its record, offsets are committed, and the member leaves the group. */
  stop(): Promise<Error | undefined> {
    this.#isStopping = true
    this.#tellStopping()
    wake(this.#reading)
    return this.ended
  }

  /** Applies pauses and positions that the program has set. */
  refresh(): void {
    for (const target of this.#reading.fetcher.partitions.values()) {
      target.paused = this.#options.pauses.isPaused(target)
      const sought = this.#options.seeks.get(keyOf(target))
      if (sought !== undefined) this.#seek(sought)
    }
    drive(this.#reading, { type: 'tick' })
    wake(this.#reading)
  }

  /**
   * Commits offsets that the program has chosen. Automatic commits do not undo that.
   * @param shown  the offsets as the event shows them
   * @throws KafkaError … if the coordinator refuses
   */
  async commitByHand(offsets: readonly OffsetToCommit[], shown: Offsets): Promise<void> {
    this.#progress.overrule(offsets, true)
    try {
      await this.#commit(offsets, shown)
    } catch (error) {
      this.#progress.overrule(offsets, false)
      throw error
    }
  }

  async #commit(offsets: readonly OffsetToCommit[], shown: Offsets): Promise<void> {
    if (offsets.length === 0) return
    const { memberId, generationId } = this.identity
    await commit(this.#group, offsets)
    this.#committed(offsets)
    const { groupId } = this.#group.options
    this.#options.events.emit('COMMIT_OFFSETS', { groupId, memberId, groupGenerationId: generationId, ...shown })
  }

  requireMembership(): void {
    requireMembership(this.#group)
  }

  /** Offsets were committed in a transaction. */
  committedElsewhere({ topics }: Offsets): void {
    const offsets = toOffsets({ topics }).filter(target => findPartition(this.#reading, target) !== undefined)
    for (const { offset, ...target } of offsets) if (this.#progress.nextOf(target) === undefined) this.#progress.resolve(target, offset)
    this.#progress.overrule(offsets, true)
    this.#committed(offsets)
  }

  get #now(): number {
    return this.#reading.cluster.env.clock.now()
  }

  // ------------------------------------------------------------------------------------------------------------------------------ the loop

  async #live(): Promise<Error | undefined> {
    const { topics, reports } = this.#options
    this.#reading.fetcher.toleratesUnknownTopics = true
    this.#group.listener = {
      onPartitionsAssigned: () => this.#takeOver(),
      onPartitionsRevoked: partitions => this.#giveUp(partitions),
      onPartitionsLost: partitions => this.#lose(partitions),
    }
    this.#group.member.subscribe(topics)
    const looped = this.#loop()
    // The loop may be in a rebalance, and wait for a coordinator that does not answer.
    await Promise.race([looped, new Promise<void>(resolve => (this.#tellStopping = resolve))])
    this.#isStopping = true
    reports.close()
    // Brokers that all refuse connections are not waited for.
    this.#reading.cluster.beginClosing()
    await this.#leave(looped).catch(error => this.#log('The group could not be left in order', error))
    this.#reading.isClosed = true
    this.#reading.alarm.cancel()
    this.#reading.cluster.close()
    return this.#crash
  }

  async #loop(): Promise<void> {
    try {
      while (!this.#isStopping && this.#crash === undefined) await this.#turn()
    } catch (error) {
      this.#crash = translated(error)
    }
    this.#reading.isPolling = false
  }

  /** Waits for the program's function. All requests that follow share one time limit. */
  async #leave(looped: Promise<void>): Promise<void> {
    const { env, options } = this.#reading.cluster
    const leavingMs = Math.min(Math.max(options.requestTimeoutMs, LEAVING_MS.least), LEAVING_MS.most)
    const timeoutMs = (await this.#finishWork(leavingMs)) === 'coordinator is silent' ? LEAVE_REQUEST_MS : leavingMs
    const deadline = new Deadline(env.clock, timeoutMs - LEAVE_REQUEST_MS)
    const left = looped.then(() => closeGroup(this.#group, deadline.leftMs))
    await within(env.clock, timeoutMs, left)
  }

  /** @param commitMs  the function may itself wait for a commit. The wait for it ends when a commit has had no answer for this long */
  async #finishWork(commitMs: number): Promise<'over' | 'coordinator is silent'> {
    const { clock } = this.#reading.cluster.env
    const { underWay } = this.#group.commits
    const working = this.#interrupt(this.assignment)
    const finished = Promise.all(working.map(({ done }) => done))
    const isWorking = () => working.some(work => this.#work.get(work.key) === work)
    for (const patience = new Deadline(clock, this.#options.group.maxPollIntervalMs); isWorking() && patience.leftMs > 1; ) {
      const commits = commitMs <= patience.leftMs ? [...underWay] : []
      await within(clock, Math.min(commitMs, patience.leftMs), finished)
      if (isWorking() && commits.some(each => underWay.has(each))) return 'coordinator is silent'
    }
    return 'over'
  }

  async #turn(): Promise<void> {
    const reading = this.#reading
    if (this.#now - this.#wantedAtMs > WANT_EVERY_MS) {
      this.#wantedAtMs = this.#now
      this.#group.member.wantTopics()
      wantTopics(reading)
    }
    // While a function is stuck, the group sees no polls, and removes the member after `rebalanceTimeout`.
    reading.isPolling = !this.#isStuck
    if (reading.isPolling) await this.#attend()
    if (this.#isStopping) return
    drive(reading, { type: 'tick' })
    this.#throwFailure()
    this.#beginWork()
    if (this.#hasNothingToRead) this.#options.reports.fetchNothing(reading.options.fetchMaxWaitMs, () => wake(reading))
    await woken(reading, this.#nextRetryMs())
  }

  async #attend(): Promise<void> {
    try {
      await attend(this.#group)
    } catch (error) {
      if (!(error instanceof KafkaError) || !error.retriable) throw error
      this.#log('The coordinator of the group cannot be reached, and the consumer goes on trying', error)
    }
  }

  /** @throws the error of a partition that cannot be read */
  #throwFailure(): void {
    for (const target of this.#reading.fetcher.partitions.values()) {
      const { failure } = target
      target.failure = undefined
      if (failure !== undefined) throw failure
    }
  }

  get #hasNothingToRead(): boolean {
    for (const { paused } of this.#reading.fetcher.partitions.values()) if (!paused) return false
    return this.hasJoined
  }

  get #isStuck(): boolean {
    const longestMs = Math.max(STUCK_MS, this.#options.group.sessionTimeoutMs)
    return [...this.#work.values()].some(({ heardAtMs }) => this.#now - heardAtMs > longestMs)
  }

  #nextRetryMs(): number {
    const retries = [...this.#failures.values()].map(({ retryAtMs }) => retryAtMs - this.#now).filter(waitMs => waitMs > 0)
    return Math.min(IDLE_MS, ...retries)
  }

  // ------------------------------------------------------------------------------------------------------------------------------- records

  #beginWork(): void {
    const { partitions } = this.#reading.fetcher
    const { partitionsConsumedConcurrently = 1 } = this.#options.config
    for (const [key, target] of [...partitions]) {
      if (this.#work.size >= partitionsConsumedConcurrently) return
      if (this.#work.has(key) || target.paused || target.held.length === 0) continue
      if (this.#now < (this.#failures.get(key)?.retryAtMs ?? 0)) continue
      // Partitions take turns.
      partitions.delete(key)
      partitions.set(key, target)
      this.#begin(key, target)
    }
  }

  #begin(key: string, target: FetchPartition): void {
    const { topic, partition, highWatermark } = target
    const fetchedOffset = target.position!
    this.#progress.begin(target, fetchedOffset)
    const messages = takeAnswer(this.#reading.fetcher, target, this.#toMessage)
    // The batch is damaged, and the next turn reports it.
    if (target.position === undefined || target.failure !== undefined) return
    const nextOffset = target.position
    const batch = toBatch({ topic, partition, fetchedOffset, nextOffset, highWatermark, messages })
    const work: Work = { key, target: { topic, partition }, batch, nextOffset, interruption: undefined, heardAtMs: this.#now }
    // Begins a little later, so that the program's function finds its work in the table when it seeks at once.
    const processed = Promise.resolve().then(() => this.#process(work, fetchedOffset))
    const done = processed.then(() => {
      this.#work.delete(key)
      // Records that were not processed are read again.
      if (work.interruption === undefined) {
        const next = this.#progress.nextOf(target) ?? fetchedOffset
        if (next !== nextOffset) movePartition(this.#reading, target, { offset: next })
      }
      wake(this.#reading)
    })
    this.#work.set(key, Object.assign(work, { done }))
  }

  /** Never rejects. */
  async #process(work: Work, fetchedOffset: number): Promise<void> {
    const { batch, target } = work
    const { events, config, ownCalls } = this.#options
    const startedAtMs = this.#now
    const payload = {
      ...target,
      highWatermark: batch.highWatermark,
      offsetLag: batch.offsetLag(),
      offsetLagLow: batch.offsetLagLow(),
      batchSize: batch.messages.length,
      firstOffset: batch.firstOffset(),
      lastOffset: batch.lastOffset(),
    }
    events.emit('START_BATCH_PROCESS', payload)
    try {
      if (batch.isEmpty()) this.#place.resolve(work, work.nextOffset)
      else await ownCalls.follow(() => processRecords(work, this.#place, config))
      this.#failures.delete(keyOf(target))
      events.emit('END_BATCH_PROCESS', { ...payload, duration: Math.round(this.#now - startedAtMs) })
    } catch (error) {
      if (work.interruption === undefined) this.#failed(work, error, fetchedOffset)
    }
    if (this.#isAutoCommitting) this.#commitSoon()
  }

  /** The program's function threw an error. */
  #failed({ target, batch }: Work, thrown: unknown, fetchedOffset: number): void {
    const { retry, logger, config } = this.#options
    const error = thrown instanceof Error ? thrown : new KafkaJSError(String(thrown))
    const key = keyOf(target)
    const hasProgressed = (this.#progress.nextOf(target) ?? fetchedOffset) > fetchedOffset
    const count = hasProgressed ? 0 : (this.#failures.get(key)?.count ?? 0)
    const retryTime = retryTimeMs(retry, count, this.#reading.cluster.env.random.fraction())
    const offset = String(this.#progress.nextOf(target) ?? batch.firstOffset())
    logger.error(`${config.eachMessage ? 'eachMessage' : 'eachBatch'} threw an error: ${error.message}`, {
      ...target,
      offset,
      stack: error.stack,
      error,
    })
    // The program's own way to say that another try is of no use.
    if ((error as Partial<KafkaJSError>).retriable === false) this.#crash ??= new KafkaJSNonRetriableError(error, { cause: error })
    else if (count >= retriesOf(retry)) {
      this.#crash ??= new KafkaJSNumberOfRetriesExceeded(error, { retryCount: count, retryTime })
    } else this.#failures.set(key, { count: count + 1, retryAtMs: this.#now + retryTime })
  }

  #openPlace(): WorkPlace {
    const { pauses, config } = this.#options
    const { autoCommitInterval = null, autoCommitThreshold = null } = config
    const autoCommit: AutoCommit = { intervalMs: autoCommitInterval, threshold: autoCommitThreshold }
    const mayCommit = this.#isAutoCommitting && (autoCommitInterval !== null || autoCommitThreshold !== null)
    const { cluster, fetcher } = this.#reading
    const { partitions } = fetcher
    return {
      now: () => cluster.env.clock.now(),
      isRunning: () => !this.#isStopping && this.#crash === undefined,
      isPaused: target => pauses.isPaused(target),
      pause: ({ topic, partition }) => {
        pauses.pause([{ topic, partitions: [partition] }])
        this.refresh()
        return () => {
          pauses.resume([{ topic, partitions: [partition] }])
          this.refresh()
        }
      },
      resolve: ({ key, target }, next) => {
        if (partitions.has(key)) this.#progress.resolve(target, next, key)
      },
      commitIfDue: now => {
        if (mayCommit && this.#progress.isDue(autoCommit, now)) this.#commitSoon()
      },
      commit: offsets =>
        this.commitByHand(toOffsets(offsets), offsets).catch(error => {
          throw translated(error)
        }),
      uncommitted: () => toTopicOffsets(this.#progress.uncommitted()),
      breathe: () => (this.#reading.turns.isDueAtRecord() ? this.#reading.turns.take() : undefined),
    }
  }

  #seek({ position, ...target }: TopicPartition & { readonly position: Position }): void {
    this.#options.seeks.delete(keyOf(target))
    this.#failures.delete(keyOf(target))
    const work = this.#work.get(keyOf(target))
    if (work !== undefined) work.interruption = 'moved'
    movePartition(this.#reading, target, position)
    if (typeof position === 'object' && 'offset' in position) this.#progress.resolve(target, position.offset)
    else this.#progress.forget(target)
    if (this.#isAutoCommitting) this.#commitSoon()
  }

  // ------------------------------------------------------------------------------------------------------------------------------- commits

  get #isAutoCommitting(): boolean {
    return this.#options.config.autoCommit ?? true
  }

  #committed(offsets: readonly (TopicPartition & { readonly offset: number })[]): void {
    this.#progress.committed(offsets, this.#now)
  }

  /** Commits in the background. A commit that is due while another one is under way follows it, and covers all records until then. */
  #commitSoon(): void {
    if (this.#committing !== undefined) this.#mustCommitAgain = true
    else {
      this.#committing = this.#commitAll().finally(() => {
        this.#committing = undefined
        const mustCommitAgain = this.#mustCommitAgain
        this.#mustCommitAgain = false
        if (mustCommitAgain) this.#commitSoon()
      })
    }
  }

  async #commitAll(): Promise<void> {
    try {
      const offsets = this.#progress.toCommit()
      await this.#commit(offsets, toTopicOffsets(offsets))
    } catch (error) {
      asFailure(error)
      this.#options.logger.debug('Offsets were not committed. The next commit includes them', { error: (error as Error).message })
    }
  }

  // ---------------------------------------------------------------------------------------------------------------------------- rebalances

  #takeOver(): void {
    this.refresh()
    this.#options.reports.joined(this.assignment)
    this.#tellJoined()
  }

  /** Lets the function finish its records, and commits what was processed. */
  async #giveUp(partitions: readonly TopicPartition[]): Promise<void> {
    const { clock } = this.#reading.cluster.env
    const { maxPollIntervalMs } = this.#options.group
    const working = this.#interrupt(partitions)
    // A consumer that stops has waited for them already.
    if (!this.#group.isClosed) await within(clock, maxPollIntervalMs, Promise.all(working.map(({ done }) => done)))
    if (this.#isAutoCommitting) {
      await this.#committing
      await this.#commitAll()
    }
    for (const target of partitions) this.#progress.forget(target)
  }

  /** Another member may have the partitions already. */
  #lose(partitions: readonly TopicPartition[]): void {
    this.#interrupt(partitions)
    for (const target of partitions) this.#progress.forget(target)
  }

  #interrupt(partitions: readonly TopicPartition[]): (Work & { readonly done: Promise<void> })[] {
    const working = partitions.flatMap(target => this.#work.get(keyOf(target)) ?? [])
    for (const work of working) work.interruption ??= 'revoked'
    return working
  }

  #log(message: string, error: Error): void {
    this.#options.logger.warn(message, { groupId: this.#group.options.groupId, error: error.message })
  }
}

/** @throws KafkaJSNonRetriableError if an offset is no whole number */
export function toOffsets({ topics }: Offsets): (TopicPartition & { readonly offset: number; readonly metadata?: string | null })[] {
  return topics.flatMap(({ topic, partitions }) =>
    partitions.map(({ partition, offset, ...rest }) => ({ ...rest, ...readPartition(topic, partition), offset: toOffset(offset) })),
  )
}
