// Reads parts of partitions with single fetches, for the tools that look at the data before they change something.
import type { Admin, ConsumedRecord, TopicPartition } from '../../../client/api.ts'
import { type Cluster, Deadline, fetchBatches, recordsIn } from '../../../client/engine.ts'
import type { Kafka } from '../../../client/kafka.ts'
import { keyOf } from '../../../protocol/assignment/topic-partition.ts'
import { KafkaError, OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC_OR_PARTITION } from '../../../protocol/errors.ts'

export interface Chunk {
  readonly records: readonly ConsumedRecord[]
  readonly nextOffset: number
}

export interface LogRange extends TopicPartition {
  readonly startOffset: number
  readonly endOffset: number
  /** False: also the records of open and aborted transactions. */
  readonly isCommitted: boolean
}

const TIMEOUT_MS = 30_000
const CHUNK_BYTES = 1024 * 1024
const SINGLE_BYTES = 128 * 1024
/** Chunks around single records that are kept, because the next record that is asked for often lies in the same one. */
const MOST_KEPT_CHUNKS = 64

export class LogReader implements AsyncDisposable {
  readonly admin: Admin
  /** The options for calls of `admin`. */
  readonly waiting: { readonly signal?: AbortSignal }
  readonly #cluster: Cluster
  readonly #partitionCounts = new Map<string, number>()
  /** By `topic-partition`. */
  readonly #keptChunks = new Map<string, Chunk & { readonly offset: number }>()

  constructor(kafka: Pick<Kafka, 'openCluster' | 'admin'>, signal: AbortSignal | undefined) {
    this.#cluster = kafka.openCluster({})
    this.admin = kafka.admin({ timeoutMs: TIMEOUT_MS })
    this.waiting = signal === undefined ? {} : { signal }
  }

  async *chunks({ topic, partition, startOffset, endOffset, isCommitted }: LogRange): AsyncGenerator<Chunk> {
    for (let offset = startOffset; offset < endOffset;) {
      const chunk = await this.#read({ topic, partition, offset, maxBytes: CHUNK_BYTES, isCommitted })
      // Retention may delete records while they are read.
      const nextOffset = chunk?.nextOffset ?? (await this.offsets([{ topic, partition }], 'earliest'))[0]!
      if (nextOffset <= offset) return
      offset = Math.min(nextOffset, endOffset)
      yield { records: chunk?.records.filter(record => record.offset < endOffset) ?? [], nextOffset: offset }
    }
  }

  /**
   * Returns undefined if the record is gone. It may belong to a transaction that is still open, or was aborted.
   * @throws KafkaError TOPIC_AUTHORIZATION_FAILED …
   */
  async recordAt({ topic, partition }: TopicPartition, offset: number): Promise<ConsumedRecord | undefined> {
    if (partition >= (await this.partitionCount(topic))) return undefined
    const key = keyOf({ topic, partition })
    let chunk = this.#keptChunks.get(key)
    if (chunk === undefined || offset < chunk.offset || offset >= chunk.nextOffset) {
      const read = await this.#read({ topic, partition, offset, maxBytes: SINGLE_BYTES, isCommitted: false })
      chunk = { offset, records: read?.records ?? [], nextOffset: read?.nextOffset ?? offset }
      if (this.#keptChunks.size >= MOST_KEPT_CHUNKS) this.#keptChunks.clear()
      this.#keptChunks.set(key, chunk)
    }
    return chunk.records.find(record => record.offset === offset)
  }

  /** 0 if the topic does not exist. */
  async partitionCount(topic: string): Promise<number> {
    if (!this.#partitionCounts.has(topic)) {
      const described = await this.admin.describeTopics([topic], this.waiting).catch(unlessCode(UNKNOWN_TOPIC_OR_PARTITION))
      this.#partitionCounts.set(topic, described?.[0]?.partitions.length ?? 0)
    }
    return this.#partitionCounts.get(topic)!
  }

  /** @param spec  `stable` is the end of the committed records, and `latest` the end of all */
  async offsets(places: readonly TopicPartition[], spec: 'earliest' | 'stable' | 'latest'): Promise<number[]> {
    const queries = places.map(({ topic, partition }) => ({ topic, partition, spec: spec === 'stable' ? ('latest' as const) : spec }))
    const isolationLevel = spec === 'latest' ? 'read_uncommitted' : 'read_committed'
    return (await this.admin.listOffsets(queries, { ...this.waiting, isolationLevel })).map(({ offset }) => offset)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#cluster.close()
    await this.admin.close()
  }

  /** Returns undefined if the offset is not in the log. */
  #read(place: Parameters<typeof fetchBatches>[1]): Promise<Chunk | undefined> {
    const { topic, partition } = place
    const { signal } = this.waiting
    const cluster = this.#cluster
    const deadline = new Deadline(cluster.env.clock, TIMEOUT_MS, signal)
    cluster.want(topic)
    const attempt = async () => {
      const goal = { timeoutMs: deadline.leftMs, signal, goal: `the leader of ${keyOf(place)}` }
      const { leaderId } = await cluster.until(() => cluster.leaderOf(topic, partition), goal)
      return recordsIn(await fetchBatches(await cluster.connection(leaderId, 'fetch'), place, deadline.leftMs))
    }
    return cluster.retrying(deadline, attempt).catch(unlessCode(OFFSET_OUT_OF_RANGE))
  }
}

/** For `catch`: turns one error into undefined. */
export function unlessCode(code: number): (error: unknown) => undefined {
  return error => {
    if (error instanceof KafkaError && error.code === code) return undefined
    throw error
  }
}
