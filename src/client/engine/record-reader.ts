// Reads partitions that its user names, or that a group assigns. It owns two states and closes them: the partitions being read
// (reading/reading.ts) and the membership in a group (group/session.ts). The rules of closing are in reading/closing.ts.
//
// Records are taken in one of two ways: with `poll`, or by a user loop that calls `setPolling`, `group.attend` and `takeFetchResults`.
import { within } from '../../env/env.ts'
import { keyOf, type TopicPartition } from '../../protocol/assignment/topic-partition.ts'
import type { WaitOptions } from '../signal.ts'
import { Alarm } from './cluster/alarm.ts'
import type { Cluster } from './cluster/cluster.ts'
import { Deadline } from './cluster/operation.ts'
import { commitBeforeGivingUp, findPositions } from './group/commits.ts'
import { Group } from './group/group.ts'
import type { OffsetToCommit } from './group/offsets.ts'
import { attend, giveUpAll } from './group/rebalance.ts'
import { type GroupOptions, type GroupSession, hasTask, openGroup } from './group/session.ts'
import { type ClosingEffect, type ClosingEvent, type ClosingStep, type StepFailure, step, wakeAtMs } from './reading/closing.ts'
import {
  type FetchPartition,
  hasPolled,
  type PartitionFetchResult,
  type Position,
  takeFetchResults,
  takePolled,
  throwFailure,
} from './reading/fetch-state.ts'
import type { ConsumedRecord, MakeRecord } from './reading/fetched-records.ts'
import { lend } from './reading/lent-records.ts'
import {
  assignedPartitions,
  consumedPositions,
  drive,
  dropPartition,
  findPartition,
  isStillLent,
  movePartition,
  openReading,
  positionsSoFar,
  type Reading,
  type ReadingOptions,
  type Running,
  takeBack,
  wake,
  wantTopics,
  woken,
} from './reading/reading.ts'
import { RecordLoop } from './reading/record-loop.ts'
import type { Turns } from './reading/turns.ts'

export interface ReaderOptions extends ReadingOptions {
  /** undefined: the reader belongs to no group. */
  readonly group: GroupOptions | undefined
}

export interface PollOptions extends WaitOptions {
  readonly maxWaitMs: number
  readonly maxRecords?: number
}

/** How a run and a loop take records from `poll`. */
export interface Taker {
  /** Called with the records before any commit can run, so that none of them counts as consumed. */
  take?(records: readonly ConsumedRecord[]): void
  /** Whether records of a partition are wanted. */
  accepts?(key: string): boolean
  /** Ends the wait for records. `wake` must follow when it becomes true. */
  isOver?(): boolean
}

const DEFAULT_MAX_RECORDS = 500
/** Maximum number of records in the first poll of a loop. Its first record need not wait until many others are checked and read. */
const FIRST_MAX_RECORDS = 16
/** How often the topics are asked for. The cluster forgets the metadata of a topic that nobody has asked for in five minutes. */
const WANT_EVERY_MS = 60_000

export class RecordReader {
  readonly cluster: Cluster
  readonly options: ReaderOptions
  readonly group: Group | undefined
  readonly turns: Turns
  readonly #reading: Reading
  readonly #session: GroupSession | undefined
  readonly #closingAlarm: Alarm
  readonly #onClose: () => void
  /** Settles when the reader is closed; undefined before the first call of `close`. */
  #closed: Promise<void> | undefined
  #settleClosed: (failure: StepFailure | undefined) => void = () => undefined

  /** @param cluster  is closed with the reader */
  constructor(cluster: Cluster, options: ReaderOptions, onClose: () => void = () => undefined) {
    this.cluster = cluster
    this.options = options
    this.#reading = openReading(cluster, options, options.group !== undefined)
    this.#session = options.group && openGroup(this.#reading, options.group)
    this.group = this.#session && new Group(this.#session)
    this.turns = this.#reading.turns
    this.#closingAlarm = new Alarm(cluster.env.clock, () => this.#step({ type: 'tick' }))
    this.#onClose = onClose
  }

  // -------------------------------------------------------------------------------------------------------------------------- partitions

  get assignment(): TopicPartition[] {
    return assignedPartitions(this.#reading)
  }

  /** @param key  `keyOf` the partition */
  isAssigned(key: string): boolean {
    return this.#reading.fetcher.partitions.has(key)
  }

  /** @param key  `keyOf` the partition */
  isPaused(key: string): boolean {
    return this.#reading.fetcher.partitions.get(key)?.paused === true
  }

  /** Also true without any partition. */
  get areAllPaused(): boolean {
    for (const { paused } of this.#reading.fetcher.partitions.values()) if (!paused) return false
    return true
  }

  /** Reads exactly these partitions from now on. */
  assign(assignments: readonly (TopicPartition & { readonly position: Position })[]): void {
    const reading = this.#reading
    const wanted = new Set(assignments.map(keyOf))
    for (const target of this.assignment) if (!wanted.has(keyOf(target))) dropPartition(reading, target)
    for (const assigned of assignments) movePartition(reading, assigned, assigned.position)
    this.#wantTopics()
    drive(reading, { type: 'tick' })
  }

  /** Moves a partition to another position. `fetchAhead` must follow. */
  move(target: TopicPartition, position: Position): void {
    movePartition(this.#reading, target, position)
  }

  /** @throws Error if a partition is not assigned */
  pause(partitions: readonly TopicPartition[]): void {
    for (const target of partitions) {
      this.#partition(target).paused = true
      this.#reading.lent?.paused.add(keyOf(target))
    }
  }

  /** @throws Error if a partition is not assigned */
  resume(partitions: readonly TopicPartition[]): void {
    const reading = this.#reading
    for (const target of partitions) {
      this.#partition(target).paused = false
      reading.lent?.paused.delete(keyOf(target))
    }
    drive(reading, { type: 'tick' })
    reading.running?.start()
    wake(reading)
  }

  /** @throws Error if the reader is closed, or the partition is not assigned */
  checkAssigned(target: TopicPartition): void {
    this.#partition(target)
  }

  /**
   * The offset of the next record of an assigned partition. Waits while it is looked up.
   * @throws KafkaError when the lookup fails or takes too long
   */
  async position(target: TopicPartition, deadline: Deadline): Promise<number> {
    const { cluster } = this
    for (;;) {
      const { position, failure } = this.#partition(target)
      if (this.#session !== undefined) findPositions(this.#session)
      if (position !== undefined) return position
      if (failure !== undefined) throw failure
      if (deadline.elapsedMs >= deadline.timeoutMs) {
        throw cluster.unreachable(`the position of ${keyOf(target)} was not found in ${deadline.timeoutMs} ms`)
      }
      await cluster.occupancy.during(() => this.woken(deadline.leftMs), deadline.signal)
    }
  }

  /** For each partition that has a position: the offset of the first record that was not consumed. */
  consumedPositions(): OffsetToCommit[] {
    return consumedPositions(this.#reading)
  }

  /** As `consumedPositions`, for a commit by the program: the record that a loop works on counts as consumed from now on. */
  positionsSoFar(): OffsetToCommit[] {
    return positionsSoFar(this.#reading)
  }

  // ----------------------------------------------------------------------------------------------------------------------------- records

  /** Sends the fetches that are due, and keeps the metadata of the topics up to date. */
  fetchAhead(): void {
    if (this.cluster.env.clock.now() - this.#reading.wantedAtMs > WANT_EVERY_MS) this.#wantTopics()
    drive(this.#reading, { type: 'tick' })
  }

  /** Serves the group, and returns the next records: at once when some are there, else as soon as some arrive. */
  async poll(
    { maxWaitMs, maxRecords = DEFAULT_MAX_RECORDS, signal }: PollOptions,
    { take, accepts, isOver }: Taker = {},
  ): Promise<ConsumedRecord[]> {
    this.checkOpen()
    const reading = this.#reading
    const session = this.#session
    if (this.isClosing) {
      // Otherwise a program that polls until it is stopped runs without a pause, and nothing else can happen, not even the closing.
      await woken(reading, maxWaitMs)
      return []
    }
    if (reading.isPolling) throw new Error('a poll is already in progress: a consumer allows only one at a time')
    this.setPolling(true)
    try {
      const deadline = new Deadline(this.cluster.env.clock, maxWaitMs)
      this.fetchAhead()
      if (hasPolled(reading.fetcher, accepts) && reading.turns.isDue()) await reading.turns.take()
      for (;;) {
        if (session !== undefined) await attend(session)
        if (this.isClosing) return []
        signal?.throwIfAborted()
        const records = takePolled(reading.fetcher, maxRecords, accepts)
        // Even when only a transaction marker was taken, there is space for the next fetch.
        drive(reading, { type: 'tick' })
        if (records.length > 0) {
          take?.(records)
          this.#publishReceived(records)
          return records
        }
        if (isOver?.()) return []
        if (deadline.elapsedMs >= maxWaitMs) {
          // Records arrive only if a program that polls without waiting gives the event loop a turn.
          await reading.turns.take()
          return []
        }
        const hasWork = hasPolled(reading.fetcher, accepts) || (session !== undefined && hasTask(session))
        if (!hasWork) await this.cluster.occupancy.during(() => woken(reading, deadline.leftMs), signal)
        else if (reading.turns.isDue()) await reading.turns.take()
      }
    } finally {
      this.setPolling(false)
    }
  }

  /** Polls again and again until the reader is closed. A record counts as consumed when the loop asks for the next one. */
  loop(): AsyncGenerator<ConsumedRecord, void, void> {
    const reading = this.#reading
    let maxRecords = FIRST_MAX_RECORDS
    return new RecordLoop({
      turns: reading.turns,
      lend: async isOver => {
        await this.poll({ maxWaitMs: 1000, maxRecords }, { take: records => (reading.lent = lend(records)), isOver })
        maxRecords = Math.min(DEFAULT_MAX_RECORDS, maxRecords * 4)
        return reading.lent
      },
      wake: () => wake(reading),
      isStillLent: (lent, record) => isStillLent(reading, lent, record),
      takeBack: lent => takeBack(reading, lent),
      isClosing: () => this.isClosing,
    })
  }

  /** Serves a run until it is over. The next poll then begins with the records that it took and did not process. */
  async serve(run: Running): Promise<void> {
    const reading = this.#reading
    if (reading.running !== undefined)
      throw new Error(
        'run() is already in progress: a consumer allows only one at a time; use its option concurrency for parallel processing',
      )
    reading.running = run
    try {
      await this.cluster.occupancy.duringWork(() => run.done())
    } finally {
      // Closing commits what the run has processed.
      await this.#closed?.catch(() => undefined)
      reading.running = undefined
      for (const { topic, partition, offset, leaderEpoch } of run.unfinished.values())
        movePartition(reading, { topic, partition }, { offset, leaderEpoch })
      drive(reading, { type: 'tick' })
      if (!this.isClosing && this.#session?.options.autoCommit) await commitBeforeGivingUp(this.#session, this.assignment)
    }
  }

  /** Says whether a poll is under way. Closing waits for it, and a member without one leaves its group after `maxPollIntervalMs`. */
  setPolling(isPolling: boolean): void {
    this.#reading.isPolling = isPolling
    if (!isPolling && this.isClosing) this.#step({ type: 'pollEnded' })
  }

  /**
   * Returns the records of one answer to a fetch for each of up to `maxCount` partitions; partitions take turns.
   * @throws KafkaError the failure of a partition, once
   */
  takeFetchResults<R>(maxCount: number, accepts: (key: string) => boolean, make: MakeRecord<R>): PartitionFetchResult<R>[] {
    throwFailure(this.#reading.fetcher)
    return takeFetchResults(this.#reading.fetcher, maxCount, accepts, make)
  }

  /** Settles when records have come, when the group has a task, at the next `wake`, or after `timeoutMs`. */
  woken(timeoutMs: number): Promise<void> {
    return woken(this.#reading, timeoutMs)
  }

  wake(): void {
    wake(this.#reading)
  }

  #publishReceived(records: readonly ConsumedRecord[]): void {
    const { observation } = this.cluster
    const groupId = this.options.group?.groupId
    // The records of a partition stand together.
    for (let i = 0, end = 0; i < records.length && observation.isHeard('ottla.consumer.received'); i = end) {
      const { topic, partition } = records[i]!
      while (end < records.length && records[end]!.partition === partition && records[end]!.topic === topic) end++
      const recordCount = end - i
      observation.publish('ottla.consumer.received', () => ({ groupId, topic, partition, recordCount }))
    }
  }

  #partition(target: TopicPartition): FetchPartition {
    this.checkOpen()
    const found = findPartition(this.#reading, target)
    if (found === undefined) throw new Error(`${keyOf(target)} is not assigned to this consumer`)
    return found
  }

  #wantTopics(): void {
    this.#session?.member.wantTopics()
    wantTopics(this.#reading)
  }

  // ----------------------------------------------------------------------------------------------------------------------------- closing

  /** True from the first call of `close` on. */
  get isClosing(): boolean {
    return this.#reading.closing.phase !== 'open'
  }

  /** @throws Error if the reader is closed. While it closes, a listener may still use it */
  checkOpen(): void {
    if (this.#reading.closing.phase === 'closed') throw new Error('the consumer is closed')
  }

  /**
   * Gives up all partitions, leaves the group, and closes the connections. Further calls return the same promise.
   * @param o.leavingMs  the part of `timeoutMs` that is kept for leaving the group
   * @throws the error of the listener
   */
  close(o: { readonly timeoutMs: number; readonly leavingMs?: number }): Promise<void> {
    const { isPolling, running } = this.#reading
    const listenerCall = this.#session?.listenerCall ?? 'none'
    const caller = running?.isCaller ? 'run' : listenerCall === 'onStack' ? 'listener' : 'program'
    const poll = !isPolling ? 'none' : listenerCall === 'none' ? 'underWay' : 'inListener'
    this.#closed ??= this.cluster.occupancy.during(
      () =>
        new Promise((resolve, reject) => {
          this.#settleClosed = failure => (failure === undefined ? resolve() : reject(failure.error))
        }),
    )
    const effects = this.#step({ type: 'close', ...o, caller, poll, hasRun: running !== undefined })
    return effects.some(({ type }) => type === 'answerAtOnce') ? Promise.resolve() : this.#closed
  }

  #step(event: ClosingEvent): ClosingEffect[] {
    const { closing } = this.#reading
    const effects = step(closing, event, this.cluster.env.clock.now())
    this.#closingAlarm.set(wakeAtMs(closing))
    for (const effect of effects) this.#perform(effect)
    return effects
  }

  #perform(effect: ClosingEffect): void {
    switch (effect.type) {
      case 'answerAtOnce':
        break
      case 'interrupt':
        this.cluster.beginClosing()
        this.wake()
        break
      case 'release':
        this.#release()
        this.#settleClosed(effect.failure)
        break
      default:
        this.#takeStep(effect).then(
          () => this.#step({ type: 'stepEnded' }),
          error => this.#step({ type: 'stepEnded', failure: { error } }),
        )
    }
  }

  #takeStep({ type, timeoutMs }: ClosingStep): Promise<void> {
    if (type === 'endRun') return this.#reading.running!.settle(this.assignment, timeoutMs)
    const session = this.#session!
    if (type === 'giveUp') return giveUpAll(session, timeoutMs)
    if (type === 'endCommits') return within(this.cluster.env.clock, timeoutMs, Promise.allSettled(session.commits.underWay))
    return session.member.leave('the consumer is closed', timeoutMs)
  }

  #release(): void {
    this.#reading.running?.abandon()
    this.#closingAlarm.cancel()
    this.#reading.alarm.cancel()
    this.#session?.member.cancelTimers()
    this.cluster.close()
    this.wake()
    this.#onClose()
  }
}
