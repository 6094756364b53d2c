// `consumer.run()`: polls, and processes the records with as many jobs as the program allows. The rules are in queues.ts, the fate of one
// job in processing.ts.
//
// Promises:
// - An offset is committed only when the records before it are processed.
// - Partitions are given up only when their jobs have ended, so that no other member works on the same records. If later records of other
//   keys are processed already, the ones before them are processed first.
// - A partition with many unfinished records gives no more. Then the consumer stops fetching from it, while the group is served on.

import { within } from '../../env/env.ts'
import { keyOf, type TopicPartition } from '../../protocol/assignment/topic-partition.ts'
import type { ConsumedRecord } from '../api.ts'
import { Deadline, OwnCalls, type RecordReader, type Running } from '../engine.ts'
import type { Producer } from '../producer/producer.ts'
import { onAbort } from '../signal.ts'
import { abandonDeadLetters } from './dead-letters.ts'
import type { CheckedRunOptions } from './options.ts'
import { type Processing, processRecords } from './processing.ts'
import {
  addRecord,
  beginJob,
  dropRecords,
  endJob,
  firstUnfinished,
  hasDoneBehind,
  hasSpace,
  isSettled,
  type Job,
  type Limit,
  openQueues,
} from './queues.ts'

/** Longest wait for unfinished records that keep later, processed ones from being committed. After it, the processed ones come again. */
const SETTLE_MS = 10_000

export class Run<R> implements Running {
  readonly #reader: RecordReader
  readonly #processing: Processing<R>
  readonly #queues
  readonly #jobs = new Map<Job, Promise<void>>()
  /** Records whose next try has not begun. */
  readonly #retrying = new Set<ConsumedRecord>()
  /** Records of jobs that were running when their partition was given up. */
  readonly #stale = new WeakSet<ConsumedRecord>()
  /** Limits of partitions that are about to be given up. */
  readonly #limits = new Map<string, Limit>()
  /** 'all' until the run ends. */
  #limit: Limit = 'all'
  /** Called when a job ends or a limit changes. */
  #waiters: (() => void)[] = []
  #producer: Producer | undefined
  #failure: { readonly error: unknown } | undefined
  readonly #ownCalls: OwnCalls

  /** @param openProducer  creates the producer for the dead-letter topic */
  constructor(reader: RecordReader, options: CheckedRunOptions<R>, openProducer: () => Producer) {
    this.#reader = reader
    const { concurrency, order, maxRecords } = options
    this.#queues = openQueues({ concurrency, order, maxRecords: options.each === undefined ? maxRecords : 1 })
    const { random, logger } = reader.cluster.env
    this.#ownCalls = new OwnCalls(random)
    this.#processing = {
      options,
      random,
      logger,
      observation: reader.cluster.observation,
      groupId: reader.options.group?.groupId,
      pause: (record, waitMs) => this.#pause(record, waitMs),
      isStale: record => this.#stale.has(record),
      producer: () => (this.#producer ??= openProducer()),
    }
  }

  /** Resolves when the run is over and its last job has ended. Rejects with the error that ended it. */
  async done(): Promise<void> {
    const { signal } = this.#processing.options
    const forget = signal === undefined ? undefined : onAbort(signal, () => this.#end('begun'))
    if (signal?.aborted === true) this.#end('begun')
    try {
      while (this.#limit === 'all') {
        await this.#reader.poll(
          { maxWaitMs: 1000 },
          {
            accepts: name => hasSpace(this.#queues, name),
            take: records => this.#take(records),
            isOver: () => this.#limit !== 'all',
          },
        )
        if (this.#reader.isClosing) this.#end('begun')
        this.start()
      }
    } catch (error) {
      this.#fail(error)
    } finally {
      forget?.()
      await this.#settled([...this.#queues.partitions.keys()], SETTLE_MS)
      this.#end('none')
      await Promise.all(this.#jobs.values())
      await this.#producer?.close()
    }
    if (this.#failure !== undefined) throw this.#failure.error
  }

  get isCaller(): boolean {
    return this.#ownCalls.isPresent
  }

  get unfinished(): Map<string, ConsumedRecord> {
    return firstUnfinished(this.#queues)
  }

  get stale(): TopicPartition[] {
    return [...this.#jobs.keys()].map(({ records }) => records[0]!).filter(record => this.#stale.has(record))
  }

  disown(target: TopicPartition): void {
    const jobs = [...this.#jobs.keys()].filter(({ queue }) => queue.partition.name === keyOf(target))
    for (const record of jobs.flatMap(({ records }) => records)) this.#stale.add(record)
  }

  drop(target: TopicPartition): void {
    dropRecords(this.#queues, keyOf(target))
  }

  /**
   * Waits for the jobs of these partitions, and begins only those without which processed records would come again. `release` must follow.
   */
  async settle(partitions: readonly TopicPartition[], timeoutMs: number): Promise<void> {
    const { clock, logger } = this.#reader.cluster.env
    const deadline = new Deadline(clock, timeoutMs)
    const names = partitions.map(keyOf)
    for (const name of names) this.#limits.set(name, 'begun')
    this.start()
    await this.#settled(names, Math.min(timeoutMs, SETTLE_MS))
    for (const name of names) this.#limits.set(name, 'none')
    this.#wake()
    const isIdle = () => ![...this.#jobs.keys()].some(({ queue }) => names.includes(queue.partition.name))
    await this.#until(isIdle, deadline.leftMs)
    if (!isIdle())
      logger.log('warn', 'consumer gives up partitions whose records are still being processed', { waitedMs: timeoutMs, partitions: names })
  }

  /** Copies for the dead-letter topic are not waited for, and their records come again. */
  abandon(): void {
    abandonDeadLetters(this.#producer)
  }

  release(partitions: readonly TopicPartition[]): void {
    for (const target of partitions) this.#limits.delete(keyOf(target))
    this.start()
  }

  start(): void {
    for (let job = this.#begin(); job !== undefined; job = this.#begin()) this.#jobs.set(job, this.#do(job))
  }

  #begin(): Job | undefined {
    return beginJob(this.#queues, name => (this.#reader.isPaused(name) ? 'none' : this.#limitOf(name)))
  }

  #limitOf(name: string): Limit {
    return this.#limit === 'none' ? 'none' : (this.#limits.get(name) ?? this.#limit)
  }

  #take(records: readonly ConsumedRecord[]): void {
    for (const record of records) addRecord(this.#queues, record)
  }

  async #do(job: Job): Promise<void> {
    let isDone = false
    try {
      isDone = await this.#ownCalls.follow(() => processRecords(this.#processing, job.records))
    } catch (error) {
      this.#fail(error)
    }
    const { turns } = this.#reader
    if (turns.isDueAtRecord()) await turns.take()
    this.#jobs.delete(job)
    if (endJob(this.#queues, job, isDone)) this.#reader.wake()
    this.start()
    this.#wake()
  }

  /** @param limit  'begun' for an orderly end */
  #end(limit: 'begun' | 'none'): void {
    if (this.#limit !== 'none') this.#limit = limit
    this.#wake()
    this.#reader.wake()
  }

  #fail(error: unknown): void {
    this.#failure ??= { error }
    this.#end('none')
  }

  // ----------------------------------------------------------------------------------------------------------------------------- waiting

  async #pause(record: ConsumedRecord, waitMs: number): Promise<boolean> {
    const name = keyOf(record)
    const isOver = () => this.#limitOf(name) === 'none'
    this.#retrying.add(record)
    this.#wake()
    await this.#until(isOver, waitMs)
    this.#retrying.delete(record)
    return !isOver()
  }

  #settled(names: readonly string[], timeoutMs: number): Promise<void> {
    const isOver = (name: string) => isSettled(this.#queues, name) || this.#isWaitUseless(name)
    return this.#until(() => this.#limit === 'none' || names.every(isOver), timeoutMs)
  }

  /**
   * Whether a longer wait would save no processed record from coming again: all jobs of the partition wait for a retry, and either it is
   * paused or no later record is processed.
   */
  #isWaitUseless(name: string): boolean {
    const jobs = [...this.#jobs.keys()].filter(({ queue }) => queue.partition.name === name)
    // If a later record of a job is retried, those before it are processed.
    if (!jobs.every(({ records }) => this.#retrying.has(records[0]!))) return false
    return this.#reader.isPaused(name) || !hasDoneBehind(this.#queues, name)
  }

  /** Resolves when the condition holds, or after `timeoutMs`. */
  async #until(holds: () => boolean, timeoutMs: number): Promise<void> {
    const { clock } = this.#reader.cluster.env
    for (const endsAtMs = clock.now() + timeoutMs; !holds() && clock.now() < endsAtMs;)
      await within(clock, endsAtMs - clock.now(), new Promise<void>(resolve => void this.#waiters.push(resolve)))
  }

  #wake(): void {
    const waiters = this.#waiters
    this.#waiters = []
    for (const resolve of waiters) resolve()
  }
}
