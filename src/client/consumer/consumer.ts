// The public class of consumers. The engine's RecordReader does the work, and ../run/run.ts that of `run`.
import { Readable } from 'node:stream'
import { keyOf, type TopicPartition } from '../../protocol/assignment/topic-partition.ts'
import type { CommittedOffset, ConsumedRecord, ConsumerGroupMetadata, OffsetToCommit, RebalanceListener } from '../api.ts'
import { type Cluster, Deadline, type Group, lookUpOffsets, type Position, type ReaderOptions, RecordReader } from '../engine.ts'
import type { Producer } from '../producer/producer.ts'
import { Run, type RunOptions } from '../run/run.ts'
import type { WaitOptions } from '../signal.ts'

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
}

const CLOSE_TIMEOUT_MS = 30_000

export class Consumer {
  readonly #reader: RecordReader
  readonly #openProducer: () => Producer

  /** @internal made by `Kafka.consumer` */
  constructor(cluster: Cluster, options: ConsumerOptions, onClose: () => void) {
    this.#reader = new RecordReader(cluster, options, onClose)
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
    const group = this.#group()
    if (!group.isSubscribed && this.assignment.length > 0) throw new Error('partitions are assigned by hand: assign([]) before subscribe')
    if (Array.isArray(topics) && topics.length === 0)
      throw new RangeError('subscribe to at least one topic; unsubscribe() ends a subscription')
    group.subscribe(topics, listener)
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
      throw new Error('offsets of a transaction need a consumer with autoCommit: false. It would commit them before')
    return this.#reader.positionsSoFar()
  }

  /**
   * As `groupMetadata`, for a transaction that takes offsets.
   * @internal
   * @throws KafkaError REBALANCE_IN_PROGRESS if the consumer has subscribed and is not a member of its group at the moment
   */
  get metadataForTransaction(): ConsumerGroupMetadata {
    return this.#group().metadataForTransaction()
  }

  /**
   * Commits offsets, with retries for errors that may pass.
   * @param offsets  for each partition the offset of the *next* record to read; default: the one after the last record that `poll` returned
   * @throws KafkaError REBALANCE_IN_PROGRESS, ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID (another member may have the partitions by now: poll,
   *   and commit for those still assigned), FENCED_INSTANCE_ID, GROUP_AUTHORIZATION_FAILED, OFFSET_METADATA_TOO_LARGE …
   */
  commit(offsets?: readonly OffsetToCommit[], { signal }: WaitOptions = {}): Promise<void> {
    return this.#group().commit(offsets, { once: false, signal })
  }

  /** As `commit`, without retries: a later commit includes this one. Commits take effect in the order in which they were made. */
  commitAsync(offsets?: readonly OffsetToCommit[], { signal }: WaitOptions = {}): Promise<void> {
    return this.#group().commit(offsets, { once: true, signal })
  }

  /**
   * The offsets that the group has committed, in the order of `partitions`; undefined where there is none.
   * @throws KafkaError GROUP_AUTHORIZATION_FAILED, NETWORK_EXCEPTION …
   */
  async committed(partitions: readonly TopicPartition[], { signal }: WaitOptions = {}): Promise<(CommittedOffset | undefined)[]> {
    const committed = await this.#group().committed(partitions, signal)
    return partitions.map(({ topic, partition }) => committed.find(found => found.topic === topic && found.partition === partition))
  }

  // -------------------------------------------------------------------------------------------------------------------------- partitions

  /** Reads exactly these partitions from now on. A partition that was assigned before is moved to the given position. */
  assign(assignments: readonly Assignment[]): void {
    this.#reader.checkOpen()
    if (this.#reader.group?.isSubscribed) throw new Error('the group assigns the partitions: unsubscribe() before assign')
    for (const { position } of assignments) this.#checkPosition(position)
    this.#reader.assign(assignments)
  }

  get assignment(): TopicPartition[] {
    return this.#reader.assignment
  }

  /** Moves an assigned partition to another position. */
  seek(target: Assignment): void {
    const reader = this.#reader
    reader.checkAssigned(target)
    this.#checkPosition(target.position)
    reader.move(target, target.position)
    reader.wake()
    reader.fetchAhead()
  }

  /** `poll` returns no records of these partitions until `resume`. Records fetched before are kept. */
  pause(partitions: readonly TopicPartition[]): void {
    this.#reader.pause(partitions)
  }

  resume(partitions: readonly TopicPartition[]): void {
    this.#reader.resume(partitions)
  }

  get paused(): TopicPartition[] {
    return this.assignment.filter(target => this.#reader.isPaused(keyOf(target)))
  }

  /**
   * The offset of the next record that `poll` will return from an assigned partition. Waits while a position given by name or time is
   * looked up.
   * @throws KafkaError when the lookup fails or takes too long
   */
  position(target: TopicPartition, { signal }: WaitOptions = {}): Promise<number> {
    return this.#reader.position(target, this.#deadline(signal))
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
  async lag(options: WaitOptions = {}): Promise<(TopicPartition & { readonly lag: number })[]> {
    const { assignment } = this
    const deadline = this.#deadline(options.signal)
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
   * @param options.maxWaitMs  returns an empty list after this time
   * @param options.maxRecords  default 500
   * @param options.signal  ends the wait when it is aborted. No record is lost: the next `poll` returns them
   * @throws KafkaError OFFSET_OUT_OF_RANGE (with autoOffsetReset 'none'), CORRUPT_MESSAGE, UNKNOWN_TOPIC_OR_PARTITION,
   *   TOPIC_AUTHORIZATION_FAILED …; from the group: FENCED_INSTANCE_ID, INCONSISTENT_GROUP_PROTOCOL, GROUP_MAX_SIZE_REACHED,
   *   GROUP_AUTHORIZATION_FAILED …; and any error that a listener threw
   */
  poll(options: { readonly maxWaitMs: number; readonly maxRecords?: number } & WaitOptions): Promise<ConsumedRecord[]> {
    return this.#reader.poll(options)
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
    this.#reader.checkOpen()
    await this.#reader.serve(new Run(this.#reader, options, this.#openProducer))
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
    return this.#reader.close({ timeoutMs: options.timeoutMs ?? CLOSE_TIMEOUT_MS })
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #deadline(signal: AbortSignal | undefined): Deadline {
    const { cluster, options } = this.#reader
    return new Deadline(cluster.env.clock, options.operationTimeoutMs, signal)
  }

  #group(): Group {
    const { group } = this.#reader
    this.#reader.checkOpen()
    if (group === undefined) throw new Error('this consumer belongs to no group: give kafka.consumer({ groupId })')
    return group
  }

  /** @throws Error for 'committed' without a group */
  #checkPosition(position: Position): void {
    if (position === 'committed') this.#group()
  }
}
