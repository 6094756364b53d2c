// Reads a dead letter topic from the position of its redrive to its end, and the originals of dead letters that are not whole.
import type { Admin, ConsumedRecord, Consumer, TopicPartition } from '../../client/api.ts'
import { type Cluster, Deadline, fetchBatches, recordsIn } from '../../client/engine.ts'
import type { Kafka } from '../../client/kafka.ts'
import { keyOf } from '../../protocol/assignment/topic-partition.ts'
import { KafkaError, OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC_OR_PARTITION } from '../../protocol/errors.ts'
import type { DeadLetter } from './dead-letter.ts'
import { decodePosition, type Position, redriveGroupOf } from './position.ts'

/** A partition of the dead letter topic, as it was when the reading began. */
export interface Unsent extends TopicPartition {
  readonly startOffset: number
  readonly position: Position
  /** Records that fail again come after it, so that a redrive never meets its own records. */
  readonly endOffset: number
}

export interface Chunk {
  readonly records: readonly ConsumedRecord[]
  readonly nextOffset: number
}

const TIMEOUT_MS = 30_000
const CHUNK_BYTES = 1024 * 1024
const ORIGINAL_BYTES = 128 * 1024
/** Chunks of origins that are kept, because dead letters that follow each other often have originals that do. */
const MOST_ORIGIN_CHUNKS = 64

export class DeadLetterReader {
  readonly #cluster: Cluster
  readonly #admin: Admin
  readonly #signal: AbortSignal | undefined
  readonly #partitionCounts = new Map<string, number>()
  /** By `topic-partition`. */
  readonly #originChunks = new Map<string, Chunk & { readonly offset: number }>()

  constructor(kafka: Pick<Kafka, 'openCluster' | 'admin'>, signal: AbortSignal | undefined) {
    this.#cluster = kafka.openCluster({})
    this.#admin = kafka.admin({ timeoutMs: TIMEOUT_MS })
    this.#signal = signal
  }

  /**
   * @param consumer  one of the redrive's group. With it, the call waits until no transaction has a position under way
   * @throws KafkaError UNKNOWN_TOPIC_OR_PARTITION, GROUP_AUTHORIZATION_FAILED …
   */
  async partitions(topic: string, consumer?: Consumer): Promise<Unsent[]> {
    const [described] = await this.#admin.describeTopics([topic], this.#waiting())
    const places = described!.partitions.map(({ partition }) => ({ topic, partition }))
    const committed = await (consumer?.committed(places, this.#waiting()) ??
      this.#admin.listGroupOffsets(redriveGroupOf(topic), { ...this.#waiting(), partitions: places }))
    const [starts, ends] = await Promise.all([this.#offsets(places, 'earliest'), this.#offsets(places, 'latest')])
    return places.map((place, i) => {
      const stored = committed.find(each => each?.partition === place.partition)
      // An offset after the end belongs to an earlier topic with this name.
      const position = decodePosition(stored === undefined || stored.offset > ends[i]! ? { offset: 0, metadata: '' } : stored)
      return {
        ...place,
        position: { ...position, offset: Math.max(position.offset, starts[i]!) },
        startOffset: starts[i]!,
        endOffset: ends[i]!,
      }
    })
  }

  /** Yields the committed records from the position to the end. */
  async *chunks({ topic, partition, position, endOffset }: Unsent): AsyncGenerator<Chunk> {
    for (let offset = position.offset; offset < endOffset; ) {
      const chunk = await this.#read({ topic, partition }, offset, CHUNK_BYTES)
      // Retention may delete records while they are read.
      const nextOffset = chunk?.nextOffset ?? (await this.#offsets([{ topic, partition }], 'earliest'))[0]!
      if (nextOffset <= offset) return
      offset = Math.min(nextOffset, endOffset)
      yield { records: chunk?.records.filter(record => record.offset < endOffset) ?? [], nextOffset: offset }
    }
  }

  /** 0 if the topic does not exist. */
  async partitionCount(topic: string): Promise<number> {
    if (!this.#partitionCounts.has(topic)) {
      const described = await this.#admin.describeTopics([topic], this.#waiting()).catch(unless(UNKNOWN_TOPIC_OR_PARTITION))
      this.#partitionCounts.set(topic, described?.[0]?.partitions.length ?? 0)
    }
    return this.#partitionCounts.get(topic)!
  }

  /**
   * Returns the record at the place that a dead letter names; undefined if it is gone.
   * @throws KafkaError TOPIC_AUTHORIZATION_FAILED …
   */
  async original({ origin: { topic, partition, offset } }: DeadLetter): Promise<ConsumedRecord | undefined> {
    if (partition === null || offset === null || partition >= (await this.partitionCount(topic))) return undefined
    const key = keyOf({ topic, partition })
    let chunk = this.#originChunks.get(key)
    if (chunk === undefined || offset < chunk.offset || offset >= chunk.nextOffset) {
      // The group may have failed on a record of a transaction that is still open, or was aborted.
      const read = await this.#read({ topic, partition }, offset, ORIGINAL_BYTES, { isCommitted: false })
      chunk = { offset, records: read?.records ?? [], nextOffset: read?.nextOffset ?? offset }
      if (this.#originChunks.size >= MOST_ORIGIN_CHUNKS) this.#originChunks.clear()
      this.#originChunks.set(key, chunk)
    }
    return chunk.records.find(record => record.offset === offset)
  }

  async close(): Promise<void> {
    this.#cluster.close()
    await this.#admin.close()
  }

  /** Returns undefined if the offset is not in the log. */
  #read(
    { topic, partition }: TopicPartition,
    offset: number,
    maxBytes: number,
    { isCommitted } = { isCommitted: true },
  ): Promise<Chunk | undefined> {
    const cluster = this.#cluster
    const deadline = this.#deadline()
    cluster.want(topic)
    const attempt = async () => {
      const goal = { timeoutMs: deadline.leftMs, signal: this.#signal, goal: `the leader of ${keyOf({ topic, partition })}` }
      const { leaderId } = await cluster.until(() => cluster.leaderOf(topic, partition), goal)
      const place = { topic, partition, offset, maxBytes, isCommitted }
      return recordsIn(await fetchBatches(await cluster.connection(leaderId, 'fetch'), place, deadline.leftMs))
    }
    return cluster.retrying(deadline, attempt).catch(unless(OFFSET_OUT_OF_RANGE))
  }

  async #offsets(places: readonly TopicPartition[], spec: 'earliest' | 'latest'): Promise<number[]> {
    const queries = places.map(place => ({ ...place, spec }))
    const found = await this.#admin.listOffsets(queries, { ...this.#waiting(), isolationLevel: 'read_committed' })
    return found.map(({ offset }) => offset)
  }

  #deadline(): Deadline {
    return new Deadline(this.#cluster.env.clock, TIMEOUT_MS, this.#signal)
  }

  #waiting(): { readonly signal?: AbortSignal } {
    return this.#signal === undefined ? {} : { signal: this.#signal }
  }
}

/** Turns one error into undefined. */
function unless(code: number): (error: unknown) => undefined {
  return error => {
    if (error instanceof KafkaError && error.code === code) return undefined
    throw error
  }
}
