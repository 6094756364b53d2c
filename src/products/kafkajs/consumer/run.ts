// One run of a consumer: from joining the group until `stop`, or until an error ends it.
//
// A loop takes part in rebalances, and gives fetched records to the program's function, at most `partitionsConsumedConcurrently` partitions
// at a time. Heartbeats go out meanwhile, so a slow function costs no membership, as it does in kafkajs.
// Before partitions are given up, the function finishes the record that it works on, and all processed offsets are committed.
// A record for which the function throws comes again after a while. When that has happened too often, the run ends with the error.

import type { ConsumerGroupMetadata, OffsetToCommit } from '../../../client/api.ts'
import {
  asFailure,
  type Cluster,
  Deadline,
  type Group,
  type GroupOptions,
  lostMeanwhile,
  type OwnCalls,
  type PartitionFetchResult,
  type Position,
  type ReaderOptions,
  RecordReader,
} from '../../../client/engine.ts'
import { within } from '../../../env/env.ts'
import { keyOf, type TopicPartition } from '../../../protocol/assignment/topic-partition.ts'
import { KafkaError } from '../../../protocol/errors.ts'
import { retriesOf, retryTimeMs } from '../cluster/retries.ts'
import { KafkaJSError, KafkaJSNonRetriableError, KafkaJSNumberOfRetriesExceeded } from '../errors.ts'
import type { Instrumentation } from '../events.ts'
import { translated } from '../failures.ts'
import { readPartition, toOffset } from '../options.ts'
import type { ConsumerEvents, ConsumerRunConfig, Logger, Offsets, RecordBatchEntry, RetryOptions } from '../types.ts'
import { messageMaker, toBatch } from './batch.ts'
import type { Pauses } from './pauses.ts'
import { type AutoCommit, Progress, toTopicOffsets } from './progress.ts'
import type { Reports } from './reports.ts'
import { processRecords, type Work, type WorkPlace } from './work.ts'

export interface RunOptions {
  readonly reader: ReaderOptions & { readonly group: GroupOptions }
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
  /** Whether a topic begins at its end if the group has no offset. */
  readonly beginsAtEnd: (topic: string) => boolean
  /** By partition: where the run after a crash goes on if the group still has no offset, as without automatic commits. */
  readonly resumeOffsets: Map<string, number>
}

/** How long the loop sleeps when nothing happens. */
const IDLE_MS = 1000
/** A function that shows no progress for this long counts as stuck: the member leaves the group, and others get its partitions. */
const STUCK_MS = 5 * 60_000
/**
 * Bounds of the time for the last commit and for leaving the group, which otherwise is `requestTimeout`. Containers are usually killed 30 s
 * after the signal to stop, and the program has more to close.
 */
const LEAVING_MS = { least: 3000, most: 10_000 }
/** The end of that time is kept for the request to leave. */
const LEAVE_REQUEST_MS = 1000

export class Run {
  readonly #options: RunOptions
  readonly #reader: RecordReader
  readonly #group: Group
  readonly #progress: Progress
  readonly #work = new Map<string, Work & { readonly done: Promise<void> }>()
  /** Work that was still under way when its partition was given up. Its records come again, to this member or to another. */
  readonly #stale = new WeakSet<Work>()
  /** Partitions whose function has failed, with the number of failures in a row. */
  readonly #failures = new Map<string, { readonly count: number; readonly retryAtMs: number }>()
  readonly #place: WorkPlace
  readonly #toMessage = messageMaker()
  #isStopping = false
  #crash: Error | undefined
  #committing: Promise<void> | undefined
  #mustCommitAgain = false
  #resolveJoined: () => void = () => undefined
  #resolveStopping: () => void = () => undefined
  /** Settles when the first assignment is there. */
  readonly joined: Promise<void>
  /** Settles when the run has ended and the member has left the group. The error is the one that ended it, undefined after `stop`. */
  readonly ended: Promise<Error | undefined>

  constructor(cluster: Cluster, options: RunOptions) {
    this.#options = options
    this.#reader = new RecordReader(cluster, options.reader)
    this.#group = this.#reader.group!
    this.#progress = new Progress(this.#now)
    this.#place = this.#openPlace()
    this.joined = new Promise(resolve => (this.#resolveJoined = resolve))
    this.ended = cluster.occupancy.during(() => this.#run())
  }

  get hasJoined(): boolean {
    return this.#group.hasJoined
  }

  get cluster(): Cluster {
    return this.#reader.cluster
  }

  get assignment(): TopicPartition[] {
    return this.#reader.assignment
  }

  /** The function finishes its record, offsets are committed, and the member leaves the group. */
  stop(): Promise<Error | undefined> {
    this.#isStopping = true
    this.#resolveStopping()
    this.#reader.wake()
    return this.ended
  }

  /** Applies pauses and positions that the program has set. */
  refresh(): void {
    const { pauses, seeks } = this.#options
    const { assignment } = this
    for (const target of assignment) {
      const sought = seeks.get(keyOf(target))
      if (sought !== undefined) this.#seek(sought)
    }
    // A reader that closes gives out no more records.
    if (this.#reader.isClosing) return
    this.#reader.pause(assignment.filter(target => pauses.isPaused(target)))
    this.#reader.resume(assignment.filter(target => !pauses.isPaused(target)))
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
    const { groupId, memberId, generationId } = this.#group.metadata
    await this.#group.commit(offsets, { once: false })
    this.#committed(offsets)
    this.#options.events.emit('COMMIT_OFFSETS', { groupId, memberId, groupGenerationId: generationId, ...shown })
  }

  /** The loop joins the group again while a function still works, so the coordinator would take that function's offsets. */
  metadataForTransaction(targets: readonly TopicPartition[]): ConsumerGroupMetadata {
    const metadata = this.#group.metadataForTransaction()
    const stale = this.#workOn(targets).find(work => this.#stale.has(work))
    if (stale !== undefined) throw lostMeanwhile(metadata.groupId, stale.target)
    return metadata
  }

  /**
   * A transaction has taken these offsets. Until it is committed, their records do not count as processed.
   * @returns a function to call if it is committed
   */
  sentElsewhere({ topics }: Offsets): () => void {
    const sent = toOffsets({ topics })
    const assigned = () => sent.filter(target => this.#reader.isAssigned(keyOf(target)))
    this.#progress.overrule(assigned(), true)
    return () => {
      const offsets = assigned()
      for (const { offset, ...target } of offsets) if (this.#progress.nextOf(target) === undefined) this.#progress.resolve(target, offset)
      this.#progress.overrule(offsets, true)
      this.#committed(offsets)
    }
  }

  get #now(): number {
    return this.#reader.cluster.env.clock.now()
  }

  // ------------------------------------------------------------------------------------------------------------------------------ the loop

  async #run(): Promise<Error | undefined> {
    const { topics, reports } = this.#options
    this.#group.subscribe(topics, {
      onPartitionsAssigned: () => this.#takeOver(),
      onPartitionsRevoked: partitions => this.#giveUp(partitions),
      onPartitionsLost: partitions => this.#lose(partitions),
    })
    const looped = this.#loop()
    // The loop may be in a rebalance, and wait for a coordinator that does not answer.
    await Promise.race([looped, new Promise<void>(resolve => (this.#resolveStopping = resolve))])
    this.#isStopping = true
    reports.close()
    // Brokers that all refuse connections are not waited for.
    this.#reader.cluster.beginClosing()
    await this.#leave(looped).catch(error => this.#log('The consumer could not leave the group cleanly', error))
    return this.#crash
  }

  async #loop(): Promise<void> {
    try {
      while (!this.#isStopping && this.#crash === undefined) await this.#turn()
    } catch (error) {
      this.#crash = translated(error)
    }
    this.#reader.setPolling(false)
  }

  /** Waits for the program's function. All requests that follow share one time limit. */
  async #leave(looped: Promise<void>): Promise<void> {
    const { env, options } = this.#reader.cluster
    const leavingMs = Math.min(Math.max(options.requestTimeoutMs, LEAVING_MS.least), LEAVING_MS.most)
    const timeoutMs = (await this.#finishWork(leavingMs)) === 'coordinator is silent' ? LEAVE_REQUEST_MS : leavingMs
    const deadline = new Deadline(env.clock, timeoutMs)
    // The reader would not wait for a loop that is in the listener, where it commits.
    await within(env.clock, timeoutMs - LEAVE_REQUEST_MS, looped)
    await this.#reader.close({ timeoutMs: deadline.leftMs, leavingMs: LEAVE_REQUEST_MS })
  }

  /** @param commitMs  the function may itself wait for a commit. The wait for it ends when a commit has had no answer for this long */
  async #finishWork(commitMs: number): Promise<'over' | 'coordinator is silent'> {
    const { clock } = this.#reader.cluster.env
    const underWay = this.#group.commitsUnderWay
    const working = this.#interrupt(this.assignment)
    const finished = Promise.all(working.map(({ done }) => done))
    const isWorking = () => working.some(work => this.#work.get(work.key) === work)
    for (const deadline = new Deadline(clock, this.#group.options.maxPollIntervalMs); isWorking() && deadline.leftMs > 1;) {
      const commits = commitMs <= deadline.leftMs ? [...underWay] : []
      await within(clock, Math.min(commitMs, deadline.leftMs), finished)
      if (isWorking() && commits.some(each => underWay.has(each))) return 'coordinator is silent'
    }
    return 'over'
  }

  async #turn(): Promise<void> {
    const reader = this.#reader
    // While a function is stuck, the group sees no polls, and removes the member after `rebalanceTimeout`.
    const isPolling = !this.#isStuck
    reader.setPolling(isPolling)
    if (isPolling) await this.#attend()
    if (this.#isStopping) return
    reader.fetchAhead()
    this.#beginWork()
    if (this.hasJoined && reader.areAllPaused) this.#options.reports.fetchNothing(reader.options.fetchMaxWaitMs, () => reader.wake())
    await reader.woken(this.#nextRetryMs())
  }

  async #attend(): Promise<void> {
    try {
      await this.#group.attend()
    } catch (error) {
      if (!(error instanceof KafkaError) || !error.retriable) throw error
      this.#log('The coordinator of the group cannot be reached, and the consumer goes on trying', error)
    }
  }

  get #isStuck(): boolean {
    const longestMs = Math.max(STUCK_MS, this.#group.options.sessionTimeoutMs)
    return [...this.#work.values()].some(({ heardAtMs }) => this.#now - heardAtMs > longestMs)
  }

  #nextRetryMs(): number {
    const retries = [...this.#failures.values()].map(({ retryAtMs }) => retryAtMs - this.#now).filter(waitMs => waitMs > 0)
    return Math.min(IDLE_MS, ...retries)
  }

  // ------------------------------------------------------------------------------------------------------------------------------- records

  /** @throws the error of a partition that cannot be read */
  #beginWork(): void {
    const { partitionsConsumedConcurrently = 1 } = this.#options.config
    const isDue = (key: string) => !this.#work.has(key) && this.#now >= (this.#failures.get(key)?.retryAtMs ?? 0)
    const freeCount = partitionsConsumedConcurrently - this.#work.size
    for (const answer of this.#reader.takeFetchResults(freeCount, isDue, this.#toMessage)) this.#begin(answer)
  }

  #begin({ topic, partition, fetchedOffset, nextOffset, highWatermark, records: messages }: PartitionFetchResult<RecordBatchEntry>): void {
    const target = { topic, partition }
    const key = keyOf(target)
    this.#noteStart(target, fetchedOffset)
    const batch = toBatch({ topic, partition, fetchedOffset, nextOffset, highWatermark, messages })
    const work: Work = { key, target, batch, nextOffset, interruption: undefined, heardAtMs: this.#now }
    // Begins a little later, so that the program's function finds its work in the table when it seeks at once.
    const processed = Promise.resolve().then(() => this.#process(work, fetchedOffset))
    const done = processed.then(() => {
      this.#work.delete(key)
      // Records that were not processed are read again.
      if (work.interruption === undefined) {
        const next = this.#progress.nextOf(target) ?? fetchedOffset
        if (next !== nextOffset) this.#reader.move(target, { offset: next })
      }
      this.#reader.wake()
    })
    this.#work.set(key, Object.assign(work, { done }))
  }

  #noteStart(target: TopicPartition, offset: number): void {
    this.#options.resumeOffsets.delete(keyOf(target))
    this.#progress.begin(target, offset, { isAtEnd: this.#options.beginsAtEnd(target.topic) && !this.#group.hasOffset(target) })
  }

  /** Includes the partitions that have had no records yet. */
  #noteAllStarts(): void {
    for (const { offset, ...target } of this.#reader.consumedPositions()) this.#noteStart(target, offset)
  }

  /** Never rejects. */
  async #process(work: Work, fetchedOffset: number): Promise<void> {
    const { batch, target } = work
    const { events, config, ownCalls } = this.#options
    // If the process ends in the program's function, the next one must not begin at the new end.
    if (this.#isAutoCommitting && this.#progress.unsavedPosition(target) !== undefined) {
      this.#noteAllStarts()
      await this.#committing
      this.#commitSoon()
      await this.#committing
      if (work.interruption !== undefined) return
    }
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
    const retryTime = retryTimeMs(retry, count, this.#reader.cluster.env.random.fraction())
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
    const { cluster } = this.#reader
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
        if (this.#reader.isAssigned(key)) this.#progress.resolve(target, next, key)
      },
      commitIfDue: now => {
        if (mayCommit && this.#progress.isDue(autoCommit, now)) this.#commitSoon()
      },
      commit: offsets =>
        this.commitByHand(toOffsets(offsets), offsets).catch(error => {
          throw translated(error)
        }),
      uncommitted: () => toTopicOffsets(this.#progress.uncommitted()),
      breathe: () => (this.#reader.turns.isDueAtRecord() ? this.#reader.turns.take() : undefined),
    }
  }

  #seek({ position, ...target }: TopicPartition & { readonly position: Position }): void {
    this.#options.seeks.delete(keyOf(target))
    this.#failures.delete(keyOf(target))
    const work = this.#work.get(keyOf(target))
    if (work !== undefined) work.interruption = 'moved'
    this.#reader.move(target, position)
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
    this.#resolveJoined()
  }

  /** Lets the function finish its records, and commits what was processed. */
  async #giveUp(partitions: readonly TopicPartition[]): Promise<void> {
    const { clock } = this.#reader.cluster.env
    const { maxPollIntervalMs } = this.#group.options
    const working = this.#interrupt(partitions)
    // A consumer that stops has waited for them already.
    if (!this.#group.isClosing) await within(clock, maxPollIntervalMs, Promise.all(working.map(({ done }) => done)))
    this.#noteAllStarts()
    if (this.#isAutoCommitting) {
      await this.#committing
      await this.#commitAll()
    }
    this.#lose(partitions)
  }

  /** Another member may have the partitions already. */
  #lose(partitions: readonly TopicPartition[]): void {
    for (const work of this.#interrupt(partitions)) this.#stale.add(work)
    for (const target of partitions) {
      const offset = this.#progress.unsavedPosition(target)
      if (this.#crash !== undefined && offset !== undefined) this.#options.resumeOffsets.set(keyOf(target), offset)
      this.#progress.forget(target)
    }
  }

  #interrupt(partitions: readonly TopicPartition[]): (Work & { readonly done: Promise<void> })[] {
    const working = this.#workOn(partitions)
    for (const work of working) work.interruption ??= 'revoked'
    return working
  }

  #workOn(partitions: readonly TopicPartition[]): (Work & { readonly done: Promise<void> })[] {
    return partitions.flatMap(target => this.#work.get(keyOf(target)) ?? [])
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
