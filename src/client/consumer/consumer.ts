// The public class of consumers. The engine's RecordReader does the work, and ../run/run.ts that of `run`.

import { Readable } from 'node:stream'
import { keyOf, type TopicPartition } from '../../protocol/assignment/topic-partition.ts'
import { Checks } from '../../util/input/calls.ts'
import type { TellUnknown } from '../../util/input/shape.ts'
import type { CommittedOffset, ConsumedRecord, ConsumerGroupMetadata, OffsetToCommit, RebalanceListener } from '../api.ts'
import { type Cluster, Deadline, type Group, lookUpOffsets, type Position, type ReaderOptions, RecordReader } from '../engine.ts'
import type { CloseOptions } from '../input.ts'
import type { Producer } from '../producer/producer.ts'
import type { CheckedRunOptions, RunOptions } from '../run/options.ts'
import { Run } from '../run/run.ts'
import type { WaitOptions } from '../signal.ts'
import { CONSUMER_CALLS, type PollOptions } from './arguments.ts'

export interface Assignment extends TopicPartition {
  /**
   * Where to begin: an offset, `'earliest'`, `'latest'`, the first record at or after a time in milliseconds since 1970, or, with a
   * groupId, the offset that the group has `'committed'`.
   */
  readonly position: Position
}

export interface ConsumerOptions extends ReaderOptions {
  /** Creates the producer for the dead-letter topic of a `run`. */
  readonly openProducer: () => Producer
  readonly tellUnknown: TellUnknown
}

export class Consumer {
  readonly #reader: RecordReader
  readonly #checks: Checks<typeof CONSUMER_CALLS>
  readonly #openProducer: () => Producer

  /** @internal made by `Kafka.consumer` */
  constructor(cluster: Cluster, options: ConsumerOptions, onClose: () => void) {
    this.#reader = new RecordReader(cluster, options, onClose)
    this.#checks = new Checks('consumer', CONSUMER_CALLS, options.tellUnknown)
    this.#openProducer = options.openProducer
  }

  // ------------------------------------------------------------------------------------------------------------------------------- group

  /**
   * Joins the group and reads the partitions that it assigns. Everything that takes time happens in `poll`, which must be called at least
   * every `maxPollIntervalMs`. A second call changes the subscription.
   * @param topics  a list, or a pattern for the names of topics (internal topics never match); topics created later are found
   * @param listener  called when partitions are assigned or taken away
   */
  subscribe(topics: readonly string[] | RegExp, listener: RebalanceListener = {}): void {
    const given = this.#checks.read('subscribe', { topics, listener })
    const group = this.#group()
    if (!group.isSubscribed && this.assignment.length > 0)
      throw new Error('partitions are assigned manually: call assign([]) before subscribe()')
    if (Array.isArray(given.topics) && given.topics.length === 0)
      throw new RangeError('subscribe to at least one topic; unsubscribe() ends a subscription')
    group.subscribe(given.topics, given.listener)
  }

  /**
   * Leaves the group and reads nothing any more. Before that, it makes the automatic commit and calls the listener.
   * It waits for the calls of a `run` under way, so the function of `run` must not await it.
   */
  async unsubscribe(): Promise<void> {
    await this.#group().unsubscribe()
  }

  /** The subscribed topics; with a pattern, those found so far. */
  get subscription(): string[] {
    return [...(this.#reader.group?.topics ?? [])].sort()
  }

  /** @throws Error without a groupId */
  get groupMetadata(): ConsumerGroupMetadata {
    return this.#group().metadata
  }

  /**
   * The offsets to commit with the records that a producer writes in its transaction.
   * @internal
   * @throws Error if the consumer also commits by itself
   */
  get offsetsForTransaction(): OffsetToCommit[] {
    if (this.#group().options.autoCommit)
      throw new Error(
        'committing offsets in a transaction requires a consumer with autoCommit: false, or they would be committed before the transaction',
      )
    return this.#reader.positionsSoFar()
  }

  /**
   * As `groupMetadata`, for a transaction that takes offsets.
   * @internal
   * @throws KafkaError REBALANCE_IN_PROGRESS if the consumer has subscribed and is not a member of its group at the moment, or has lost
   * one of the partitions while `run` processed its records
   */
  metadataForTransaction(targets: readonly TopicPartition[] | undefined): ConsumerGroupMetadata {
    return this.#group().metadataForTransaction(targets)
  }

  /**
   * Commits offsets, with retries for errors that may pass.
   * @param offsets  for each partition the offset of the *next* record to read; default: the one after the last record that `poll` returned
   * @throws KafkaError REBALANCE_IN_PROGRESS, ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID (another member may have the partitions by now: poll,
   *   and commit for those still assigned), FENCED_INSTANCE_ID, GROUP_AUTHORIZATION_FAILED, OFFSET_METADATA_TOO_LARGE …
   */
  commit(offsets?: readonly OffsetToCommit[], options?: WaitOptions): Promise<void> {
    return this.#checks.before('commit', { offsets, options }, given =>
      this.#group().commit(given.offsets, { once: false, signal: given.options.signal }),
    )
  }

  /** As `commit`, without retries: a later commit includes this one. Commits take effect in the order in which they were made. */
  commitAsync(offsets?: readonly OffsetToCommit[], options?: WaitOptions): Promise<void> {
    return this.#checks.before('commitAsync', { offsets, options }, given =>
      this.#group().commit(given.offsets, { once: true, signal: given.options.signal }),
    )
  }

  /**
   * The offsets that the group has committed, in the order of `partitions`; undefined where there is none.
   * @throws KafkaError GROUP_AUTHORIZATION_FAILED, NETWORK_EXCEPTION …
   */
  async committed(partitions: readonly TopicPartition[], options?: WaitOptions): Promise<(CommittedOffset | undefined)[]> {
    const given = this.#checks.read('committed', { partitions, options })
    const committed = await this.#group().committed(given.partitions, given.options.signal)
    return given.partitions.map(({ topic, partition }) => committed.find(found => found.topic === topic && found.partition === partition))
  }

  // -------------------------------------------------------------------------------------------------------------------------- partitions

  /** Reads exactly these partitions from now on. A partition that was assigned before is moved to the given position. */
  assign(assignments: readonly Assignment[]): void {
    const given = this.#checks.read('assign', { assignments })
    this.#reader.checkOpen()
    if (this.#reader.group?.isSubscribed) throw new Error('the group assigns the partitions: call unsubscribe() before assign()')
    for (const { position } of given.assignments) this.#checkPosition(position)
    this.#reader.assign(given.assignments)
  }

  get assignment(): TopicPartition[] {
    return this.#reader.assignment
  }

  /** Moves an assigned partition to another position. */
  seek(target: Assignment): void {
    const checked = this.#checks.read('seek', { target }).target
    const reader = this.#reader
    reader.checkAssigned(checked)
    this.#checkPosition(checked.position)
    reader.move(checked, checked.position)
    reader.wake()
    reader.fetchAhead()
  }

  /** `poll` returns no records of these partitions until `resume`. Records fetched before are kept. */
  pause(partitions: readonly TopicPartition[]): void {
    const given = this.#checks.read('pause', { partitions })
    this.#reader.pause(given.partitions)
  }

  resume(partitions: readonly TopicPartition[]): void {
    const given = this.#checks.read('resume', { partitions })
    this.#reader.resume(given.partitions)
  }

  get paused(): TopicPartition[] {
    return this.assignment.filter(target => this.#reader.isPaused(keyOf(target)))
  }

  /**
   * The offset of the next record that `poll` will return from an assigned partition. Waits while a position given by name or time is
   * looked up.
   * @throws KafkaError when the lookup fails or takes too long
   */
  position(target: TopicPartition, options?: WaitOptions): Promise<number> {
    return this.#checks.before('position', { target, options }, given => this.#reader.position(given.target, this.#deadline(given.options)))
  }

  /**
   * The end of each partition: the offset of its next record, or, with read_committed, the last stable offset.
   * @param partitions  default: those assigned
   */
  endOffsets(
    partitions: readonly TopicPartition[] = this.assignment,
    options?: WaitOptions,
  ): Promise<(TopicPartition & { readonly offset: number })[]> {
    return this.#checks.before('endOffsets', { partitions, options }, given =>
      this.#endOffsets(given.partitions, this.#deadline(given.options)),
    )
  }

  async #endOffsets(partitions: readonly TopicPartition[], deadline: Deadline): Promise<(TopicPartition & { readonly offset: number })[]> {
    this.#reader.checkOpen()
    const { cluster, options } = this.#reader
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
  async lag(options?: WaitOptions): Promise<(TopicPartition & { readonly lag: number })[]> {
    const given = this.#checks.read('lag', { options })
    const { assignment } = this
    const deadline = this.#deadline(given.options)
    await Promise.all(assignment.map(target => this.#reader.position(target, deadline)))
    const ends = await this.#endOffsets(assignment, deadline)
    const positions = new Map(this.#reader.consumedPositions().map(position => [keyOf(position), position.offset]))
    return ends.map(({ topic, partition, offset }) => {
      const position = positions.get(keyOf({ topic, partition })) ?? offset
      return { topic, partition, lag: Math.max(0, offset - position) }
    })
  }

  // ----------------------------------------------------------------------------------------------------------------------------- records

  /**
   * Returns the next records: at once when some are there, else as soon as some arrive.
   * @throws KafkaError OFFSET_OUT_OF_RANGE (with autoOffsetReset 'none'), CORRUPT_MESSAGE, UNKNOWN_TOPIC_OR_PARTITION,
   *   TOPIC_AUTHORIZATION_FAILED …; from the group: FENCED_INSTANCE_ID, INCONSISTENT_GROUP_PROTOCOL, GROUP_MAX_SIZE_REACHED,
   *   GROUP_AUTHORIZATION_FAILED …; and any error that a listener threw
   */
  poll(options: PollOptions): Promise<ConsumedRecord[]> {
    return this.#checks.before('poll', { options }, given => this.#reader.poll(given.options))
  }

  /**
   * Polls again and again until the consumer is closed. For automatic commits a record counts as consumed when the loop asks for the next
   * one, so after a `break` the last record comes again. `commit()` includes the record that the loop works on.
   */
  [Symbol.asyncIterator](): AsyncGenerator<ConsumedRecord, void, void> {
    return this.#reader.loop()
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
    const given = this.#checks.read('run', { options })
    this.#reader.checkOpen()
    await this.#reader.serve(new Run(this.#reader, given.options as CheckedRunOptions<R>, this.#openProducer))
  }

  // ------------------------------------------------------------------------------------------------------------------------------- close

  /**
   * Closes the consumer; further calls return the same promise. A `poll` under way returns an empty list. A member of a group makes its
   * automatic commit, calls its listener and leaves. A `run` first ends the calls under way. If the function of `run` itself closes the
   * consumer, the promise resolves at once, and the consumer closes when that function has ended. The listener may close it too, but
   * awaits that only as its first `await`.
   */
  close(options?: CloseOptions): Promise<void> {
    return this.#checks.before('close', { options }, given => this.#reader.close(given.options))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #deadline({ signal }: WaitOptions): Deadline {
    const { cluster, options } = this.#reader
    return new Deadline(cluster.env.clock, options.operationTimeoutMs, signal)
  }

  #group(): Group {
    const { group } = this.#reader
    this.#reader.checkOpen()
    if (group === undefined) throw new Error('this consumer belongs to no group: create it with kafka.consumer({ groupId })')
    return group
  }

  /** @throws Error for 'committed' without a group */
  #checkPosition(position: Position): void {
    if (position === 'committed') this.#group()
  }
}
