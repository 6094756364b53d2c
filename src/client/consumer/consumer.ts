// Reads records from partitions that the user names, or that a group assigns. This class owns two states and closes them: the partitions
// being read (../engine/reading/reading.ts) and the membership in a group (../engine/group/session.ts).
import { Readable } from 'node:stream'
import { within } from '../../env/env.ts'
import { keyOf, type TopicPartition } from '../../protocol/assignment/topic-partition.ts'
import type { Cluster } from '../engine/cluster/cluster.ts'
import { Deadline, LAST_ATTEMPT_MS } from '../engine/cluster/operation.ts'
import { commitBeforeGivingUp, commitByHand, fetchOffsets, findPositions, requireMembership } from '../engine/group/commits.ts'
import type { CommittedOffset, OffsetToCommit } from '../engine/group/offsets.ts'
import { attend, closeGroup, unsubscribe } from '../engine/group/rebalance.ts'
import { type GroupOptions, type GroupSession, hasTask, openGroup, type RebalanceListener } from '../engine/group/session.ts'
import { type FetchPartition, hasPolled, type Position, takePolled } from '../engine/reading/fetch-state.ts'
import type { ConsumedRecord } from '../engine/reading/fetched-records.ts'
import { type LentRecords, lend } from '../engine/reading/lent-records.ts'
import { lookUpOffsets } from '../engine/reading/offsets.ts'
import {
  assignedPartitions,
  consumedPositions,
  drive,
  dropPartition,
  findPartition,
  movePartition,
  openReading,
  positionsSoFar,
  type Reading,
  type ReadingOptions,
  takeBack,
  wake,
  wantTopics,
  woken,
} from '../engine/reading/reading.ts'
import type { Producer } from '../producer/producer.ts'
import { giveBack, Run, type RunOptions } from '../run/run.ts'
import type { WaitOptions } from '../signal.ts'
import { RecordLoop } from './record-loop.ts'

export type { ConsumedRecord } from '../engine/reading/fetched-records.ts'

export interface Assignment extends TopicPartition {
  /**
   * Where to begin: an offset, `'earliest'`, `'latest'`, the first record at or after a time in milliseconds since 1970, or, with a
   * groupId, the offset that the group has `'committed'`.
   */
  readonly position: Position
}

export interface ConsumerOptions extends ReadingOptions {
  /** undefined: the consumer belongs to no group. */
  readonly group: GroupOptions | undefined
  /** Creates the producer for the dead-letter topic of a `run`. */
  readonly openProducer: () => Producer
}

/** Identifies a member of a group, for producers that commit offsets in a transaction. */
export interface ConsumerGroupMetadata {
  readonly groupId: string
  /** '' while the consumer is no member. */
  readonly memberId: string
  /** -1 while the consumer is no member. */
  readonly generationId: number
  readonly groupInstanceId: string | null
}

interface PollOptions extends WaitOptions {
  readonly maxWaitMs: number
  readonly maxRecords?: number
}

/** How `run` and the loops of this class take records from `poll`. */
interface Taker {
  /** Called with the records before any commit can run, so that none of them counts as consumed. */
  take?(records: readonly ConsumedRecord[]): void
  /** Whether records of a partition are wanted. */
  accepts?(partition: string): boolean
  /** Ends the wait for records. `wake` must follow when it becomes true. */
  isOver?(): boolean
}

const DEFAULT_MAX_RECORDS = 500
/** Maximum number of records in the first poll of a loop. Its first record need not wait until many others are checked and read. */
const FIRST_MAX_RECORDS = 16
/** How often the topics are asked for. The cluster forgets the metadata of a topic that nobody has asked for in five minutes. */
const WANT_EVERY_MS = 60_000
const CLOSE_TIMEOUT_MS = 30_000
/** The end of the time for closing, at most a fifth of it, is kept for the last commit and for leaving the group. */
const LEAVING_MS = 1000

export class Consumer {
  readonly #reading: Reading
  readonly #group: GroupSession | undefined
  readonly #openProducer: () => Producer
  readonly #onClose: () => void
  #closing: Promise<void> | undefined

  /** @internal made by `Kafka.consumer` */
  constructor(cluster: Cluster, options: ConsumerOptions, onClose: () => void) {
    this.#reading = openReading(cluster, options)
    this.#openProducer = options.openProducer
    this.#group = options.group === undefined ? undefined : openGroup(this.#reading, options.group)
    this.#onClose = onClose
  }

  // ------------------------------------------------------------------------------------------------------------------------------- group

  /**
   * Joins the group and reads the partitions that it assigns. Everything that takes time happens in `poll`, which must be called at least
   * every `maxPollIntervalMs`. A second call changes the subscription.
   * @param topics  a list, or a pattern for the names of topics (internal topics never match); topics created later are found
   * @param listener  called when partitions are assigned or taken away
   */
  subscribe(topics: readonly string[] | RegExp, listener: RebalanceListener = {}): void {
    const group = this.#groupSession()
    const { fetcher } = this.#reading
    if (!group.member.isSubscribed && fetcher.partitions.size > 0)
      throw new Error('partitions are assigned by hand: assign([]) before subscribe')
    if (Array.isArray(topics) && topics.length === 0)
      throw new RangeError('subscribe to at least one topic; unsubscribe() ends a subscription')
    fetcher.toleratesUnknownTopics = true
    group.listener = listener
    group.member.subscribe(topics)
  }

  /**
   * Leaves the group and reads nothing any more. Before that, it makes the automatic commit and calls the listener.
   * It waits for the calls of a `run` under way, so the function of `run` must not await it.
   */
  async unsubscribe(): Promise<void> {
    await unsubscribe(this.#groupSession())
    this.#reading.fetcher.toleratesUnknownTopics = false
  }

  /** The subscribed topics; with a pattern, those found so far. */
  get subscription(): string[] {
    return [...(this.#group?.member.topics ?? [])].sort()
  }

  /** @throws Error without a groupId */
  get groupMetadata(): ConsumerGroupMetadata {
    const { coordinator, member } = this.#groupSession()
    return { groupId: coordinator.groupId, ...member.identity }
  }

  /**
   * The offsets to commit with the records that a producer writes in its transaction.
   * @internal
   * @throws Error if the consumer also commits by itself
   */
  get offsetsForTransaction(): OffsetToCommit[] {
    const { options, reading } = this.#groupSession()
    if (options.autoCommit) throw new Error('offsets of a transaction need a consumer with autoCommit: false. It would commit them before')
    return positionsSoFar(reading)
  }

  /**
   * As `groupMetadata`, for a transaction that takes offsets.
   * @internal
   * @throws KafkaError REBALANCE_IN_PROGRESS if the consumer has subscribed and is not a member of its group at the moment
   */
  get metadataForTransaction(): ConsumerGroupMetadata {
    requireMembership(this.#groupSession())
    return this.groupMetadata
  }

  /**
   * Commits offsets, with retries for errors that may pass.
   * @param offsets  for each partition the offset of the *next* record to read; default: the one after the last record that `poll` returned
   * @throws KafkaError REBALANCE_IN_PROGRESS, ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID (another member may have the partitions by now: poll,
   *   and commit for those still assigned), FENCED_INSTANCE_ID, GROUP_AUTHORIZATION_FAILED, OFFSET_METADATA_TOO_LARGE …
   */
  commit(offsets?: readonly OffsetToCommit[], { signal }: WaitOptions = {}): Promise<void> {
    return commitByHand(this.#groupSession(), offsets, { once: false, signal })
  }

  /** As `commit`, without retries: a later commit includes this one. Commits take effect in the order in which they were made. */
  commitAsync(offsets?: readonly OffsetToCommit[], { signal }: WaitOptions = {}): Promise<void> {
    return commitByHand(this.#groupSession(), offsets, { once: true, signal })
  }

  /**
   * The offsets that the group has committed, in the order of `partitions`; undefined where there is none.
   * @throws KafkaError GROUP_AUTHORIZATION_FAILED, NETWORK_EXCEPTION …
   */
  async committed(partitions: readonly TopicPartition[], { signal }: WaitOptions = {}): Promise<(CommittedOffset | undefined)[]> {
    const committed = await fetchOffsets(this.#groupSession(), partitions, signal)
    return partitions.map(({ topic, partition }) => committed.find(found => found.topic === topic && found.partition === partition))
  }

  // -------------------------------------------------------------------------------------------------------------------------- partitions

  /** Reads exactly these partitions from now on. A partition that was assigned before is moved to the given position. */
  assign(assignments: readonly Assignment[]): void {
    const reading = this.#reading
    this.#checkOpen()
    if (this.#group?.member.isSubscribed) throw new Error('the group assigns the partitions: unsubscribe() before assign')
    const wanted = new Set(assignments.map(keyOf))
    for (const target of assignedPartitions(reading)) if (!wanted.has(keyOf(target))) dropPartition(reading, target)
    for (const assigned of assignments) movePartition(reading, assigned, this.#checked(assigned.position))
    this.#wantTopics()
    drive(reading, { type: 'tick' })
  }

  get assignment(): TopicPartition[] {
    return assignedPartitions(this.#reading)
  }

  /** Moves an assigned partition to another position. */
  seek(target: Assignment): void {
    this.#partition(target)
    movePartition(this.#reading, target, this.#checked(target.position))
    wake(this.#reading)
    drive(this.#reading, { type: 'tick' })
  }

  /** `poll` returns no records of these partitions until `resume`. Records fetched before are kept. */
  pause(partitions: readonly TopicPartition[]): void {
    for (const target of partitions) {
      this.#partition(target).paused = true
      this.#reading.lent?.paused.add(keyOf(target))
    }
  }

  resume(partitions: readonly TopicPartition[]): void {
    for (const target of partitions) {
      this.#partition(target).paused = false
      this.#reading.lent?.paused.delete(keyOf(target))
    }
    drive(this.#reading, { type: 'tick' })
    this.#reading.running?.start()
    wake(this.#reading)
  }

  get paused(): TopicPartition[] {
    return assignedPartitions(this.#reading).filter(target => findPartition(this.#reading, target)!.paused)
  }

  /**
   * The offset of the next record that `poll` will return from an assigned partition. Waits while a position given by name or time is
   * looked up.
   * @throws KafkaError when the lookup fails or takes too long
   */
  position(target: TopicPartition, { signal }: WaitOptions = {}): Promise<number> {
    return this.#position(target, this.#deadline(signal))
  }

  async #position(target: TopicPartition, deadline: Deadline): Promise<number> {
    const { cluster } = this.#reading
    for (;;) {
      const { position, failure } = this.#partition(target)
      if (this.#group !== undefined) findPositions(this.#group)
      if (position !== undefined) return position
      if (failure !== undefined) throw failure
      if (deadline.elapsedMs >= deadline.timeoutMs) {
        throw cluster.unreachable(`the position of ${target.topic}-${target.partition} was not found in ${deadline.timeoutMs} ms`)
      }
      await cluster.occupancy.during(() => woken(this.#reading, deadline.leftMs), deadline.signal)
    }
  }

  /**
   * The end of each partition: the offset of its next record, or, with read_committed, the last stable offset.
   * @param partitions  default: those assigned
   */
  endOffsets(
    partitions: readonly TopicPartition[] = this.assignment,
    { signal }: WaitOptions = {},
  ): Promise<(TopicPartition & { readonly offset: number })[]> {
    return this.#endOffsets(partitions, this.#deadline(signal))
  }

  async #endOffsets(partitions: readonly TopicPartition[], deadline: Deadline): Promise<(TopicPartition & { readonly offset: number })[]> {
    this.#checkOpen()
    const { cluster, options } = this.#reading
    const queries = partitions.map(({ topic, partition }) => ({ topic, partition, spec: 'latest' as const }))
    const results = await lookUpOffsets(cluster, queries, { isolationLevel: options.isolationLevel, deadline })
    return results.map(result => {
      if (result instanceof Error) throw result
      const { topic, partition, offset } = result
      return { topic, partition, offset }
    })
  }

  /**
   * How far the consumer is behind, for each assigned partition: the number of offsets from the first record that is not consumed to the
   * end.
   * @throws KafkaError as `position` and `endOffsets` do
   */
  async lag(options: WaitOptions = {}): Promise<(TopicPartition & { readonly lag: number })[]> {
    const { assignment } = this
    const deadline = this.#deadline(options.signal)
    await Promise.all(assignment.map(target => this.#position(target, deadline)))
    const ends = await this.#endOffsets(assignment, deadline)
    const positions = new Map(consumedPositions(this.#reading).map(position => [keyOf(position), position.offset]))
    return ends.map(({ topic, partition, offset }) => {
      const position = positions.get(keyOf({ topic, partition })) ?? offset
      return { topic, partition, lag: Math.max(0, offset - position) }
    })
  }

  // ----------------------------------------------------------------------------------------------------------------------------- records

  /**
   * Returns the next records: at once when some are there, else as soon as some arrive.
   * @param options.maxWaitMs  returns an empty list after this time
   * @param options.maxRecords  default 500
   * @param options.signal  ends the wait when it is aborted. No record is lost: the next `poll` returns them
   * @throws KafkaError OFFSET_OUT_OF_RANGE (with autoOffsetReset 'none'), CORRUPT_MESSAGE, UNKNOWN_TOPIC_OR_PARTITION,
   *   TOPIC_AUTHORIZATION_FAILED …; from the group: FENCED_INSTANCE_ID, INCONSISTENT_GROUP_PROTOCOL, GROUP_MAX_SIZE_REACHED,
   *   GROUP_AUTHORIZATION_FAILED …; and any error that a listener threw
   */
  poll(options: { readonly maxWaitMs: number; readonly maxRecords?: number } & WaitOptions): Promise<ConsumedRecord[]> {
    return this.#poll(options)
  }

  async #poll(
    { maxWaitMs, maxRecords = DEFAULT_MAX_RECORDS, signal }: PollOptions,
    { take, accepts, isOver }: Taker = {},
  ): Promise<ConsumedRecord[]> {
    this.#checkOpen()
    const reading = this.#reading
    const { clock } = reading.cluster.env
    if (this.#closing !== undefined) {
      // Otherwise a program that polls until it is told to stop runs without a pause, and nothing else can happen, not even the closing.
      await woken(reading, maxWaitMs)
      return []
    }
    if (reading.isPolling) throw new Error('a poll is under way: a consumer serves one caller at a time')
    reading.isPolling = true
    try {
      const deadline = new Deadline(clock, maxWaitMs)
      if (clock.now() - reading.wantedAtMs > WANT_EVERY_MS) this.#wantTopics()
      drive(reading, { type: 'tick' })
      if (hasPolled(reading.fetcher, accepts) && reading.turns.isDue()) await reading.turns.take()
      for (;;) {
        if (this.#group !== undefined) await attend(this.#group)
        if (this.#closing !== undefined) return []
        signal?.throwIfAborted()
        const records = takePolled(reading.fetcher, maxRecords, accepts)
        // Even when only a transaction marker was taken, there is space for the next fetch.
        drive(reading, { type: 'tick' })
        if (records.length > 0) {
          take?.(records)
          this.#tellReceived(records)
          return records
        }
        if (reading.isClosed || isOver?.()) return []
        if (deadline.elapsedMs >= maxWaitMs) {
          // Records arrive only if a program that polls without waiting gives the event loop a turn.
          await reading.turns.take()
          return []
        }
        const hasWork = hasPolled(reading.fetcher, accepts) || (this.#group !== undefined && hasTask(this.#group))
        if (!hasWork) await reading.cluster.occupancy.during(() => woken(reading, deadline.leftMs), signal)
        else if (reading.turns.isDue()) await reading.turns.take()
      }
    } finally {
      reading.isPolling = false
      if (this.#closing !== undefined) wake(reading)
    }
  }

  #tellReceived(records: readonly ConsumedRecord[]): void {
    const { observation } = this.#reading.cluster
    const groupId = this.#group?.options.groupId
    // The records of a partition stand together.
    for (let i = 0, end = 0; i < records.length && observation.isHeard('ottla.consumer.received'); i = end) {
      const { topic, partition } = records[i]!
      while (end < records.length && records[end]!.partition === partition && records[end]!.topic === topic) end++
      const recordCount = end - i
      observation.tell('ottla.consumer.received', () => ({ groupId, topic, partition, recordCount }))
    }
  }

  /**
   * Polls again and again until the consumer is closed. For automatic commits a record counts as consumed when the loop asks for the next
   * one, so after a `break` the last record comes again. `commit()` includes the record that the loop works on.
   */
  [Symbol.asyncIterator](): AsyncGenerator<ConsumedRecord, void, void> {
    const reading = this.#reading
    let maxRecords = FIRST_MAX_RECORDS
    return new RecordLoop({
      turns: reading.turns,
      lend: async isOver => {
        await this.#poll({ maxWaitMs: 1000, maxRecords }, { take: records => (reading.lent = lend(records)), isOver })
        maxRecords = Math.min(DEFAULT_MAX_RECORDS, maxRecords * 4)
        return reading.lent
      },
      wake: () => wake(reading),
      isStillLent: (lent, record) => this.#isStillLent(lent, record),
      takeBack: lent => takeBack(reading, lent),
      isClosing: () => reading.isClosed || this.#closing !== undefined,
    })
  }

  /**
   * Returns the records as a stream of Node, which ends when the consumer is closed. It reads on only while there is space in the pipeline.
   * For automatic commits, records in the pipeline count as consumed. If none may be lost, set `autoCommit: false` and commit their offsets
   * at the end of the pipeline, or use `run`.
   * @example
   * ```ts
   * await pipeline(
   *   consumer.stream(),
   *   async function* (orders) { for await (const order of orders) yield invoiceFor(order) },
   *   producer.stream(),
   * )
   * ```
   */
  stream(): Readable {
    return Readable.from(this, { highWaterMark: 1 })
  }

  /**
   * Processes records until the consumer is closed, or `signal` is aborted. Offsets are committed only when the records before them are
   * processed. Meanwhile, the member stays in its group however long that takes, and a rebalance waits for the calls under way.
   * @param options.each  processes one record. `batch` processes a list instead
   * @throws the error of a record that failed for good, if there is neither `onError` nor `deadLetterTopic`. The record comes again
   * @throws the errors of `poll`
   * @example
   * ```ts
   * consumer.subscribe(['orders'])
   * await consumer.run({ each: record => bill(record), concurrency: 10, order: 'key', retries: 5, deadLetterTopic: 'orders.failed' })
   * ```
   */
  async run<R = ConsumedRecord>(options: RunOptions<R>): Promise<void> {
    this.#checkOpen()
    const reading = this.#reading
    if (reading.running !== undefined) throw new Error('a run is under way: a consumer has one at a time; see concurrency')
    const run = new Run(reading, options, {
      groupId: this.#group?.options.groupId,
      poll: taker => this.#poll({ maxWaitMs: 1000 }, taker),
      isClosing: () => this.#closing !== undefined,
      openProducer: this.#openProducer,
    })
    reading.running = run
    try {
      await reading.cluster.occupancy.duringWork(() => run.done())
    } finally {
      // Closing commits what the run has processed.
      await this.#closing?.catch(() => undefined)
      giveBack(reading, run)
      if (this.#closing === undefined && this.#group?.options.autoCommit) await commitBeforeGivingUp(this.#group, this.assignment)
    }
  }

  #isStillLent({ moved, paused }: LentRecords, record: ConsumedRecord): boolean {
    if (moved.size === 0 && paused.size === 0) return true
    const key = keyOf(record)
    if (moved.has(key)) return false
    if (paused.has(key)) movePartition(this.#reading, record, { offset: record.offset, leaderEpoch: record.leaderEpoch })
    return !paused.has(key)
  }

  // ------------------------------------------------------------------------------------------------------------------------------- close

  /**
   * Closes the consumer; further calls return the same promise. A `poll` under way returns an empty list. A member of a group makes its
   * automatic commit, calls its listener and leaves. A `run` first ends the calls under way. If the function of `run` itself closes the
   * consumer, the promise resolves at once, and the consumer closes when that function has ended. The listener may close it too, but
   * awaits that only as its first `await`.
   * @param options.timeoutMs  time for all of that. Default 30 s
   */
  close(options: { readonly timeoutMs?: number } = {}): Promise<void> {
    // The close under way waits for the listener, so the listener must not wait for it.
    if (this.#closing !== undefined && this.#group?.isListenerOnStack) return Promise.resolve()
    const isOwnCall = this.#reading.running?.isCaller === true
    this.#closing ??= this.#close(options.timeoutMs ?? CLOSE_TIMEOUT_MS)
    return isOwnCall ? Promise.resolve() : this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(timeoutMs: number): Promise<void> {
    const reading = this.#reading
    const group = this.#group
    const { cluster } = reading
    cluster.beginClosing()
    try {
      if (group !== undefined) {
        const leave = () => this.#leave(group, timeoutMs - Math.min(LEAVING_MS, timeoutMs / 5))
        await cluster.occupancy.during(() => within(cluster.env.clock, Math.max(timeoutMs, LAST_ATTEMPT_MS), leave()))
      } else if (reading.running !== undefined) await reading.running.settle(this.assignment, timeoutMs)
    } finally {
      reading.running?.abandon()
      reading.isClosed = true
      reading.alarm.cancel()
      cluster.close()
      wake(reading)
      this.#onClose()
    }
  }

  async #leave(group: GroupSession, timeoutMs: number): Promise<void> {
    const reading = this.#reading
    const deadline = new Deadline(reading.cluster.env.clock, timeoutMs)
    wake(reading)
    // A poll that waits for the listener is not waited for: the listener may be the one that closes.
    while (reading.isPolling && !group.isListenerRunning && deadline.elapsedMs < timeoutMs) await woken(reading, deadline.leftMs)
    await closeGroup(group, deadline.leftMs)
  }

  #deadline(signal: AbortSignal | undefined): Deadline {
    const { cluster, options } = this.#reading
    return new Deadline(cluster.env.clock, options.operationTimeoutMs, signal)
  }

  #checkOpen(): void {
    if (this.#reading.isClosed) throw new Error('the consumer is closed')
  }

  #partition(target: TopicPartition): FetchPartition {
    this.#checkOpen()
    const found = findPartition(this.#reading, target)
    if (found === undefined) throw new Error(`${target.topic}-${target.partition} is not assigned to this consumer`)
    return found
  }

  #groupSession(): GroupSession {
    this.#checkOpen()
    if (this.#group === undefined) throw new Error('this consumer belongs to no group: give kafka.consumer({ groupId })')
    return this.#group
  }

  #checked(position: Position): Position {
    if (position === 'committed') this.#groupSession()
    return position
  }

  #wantTopics(): void {
    this.#group?.member.wantTopics()
    wantTopics(this.#reading)
  }
}
