// Reads ranges of offsets of one topic, with bounded memory. Offsets have gaps, so a range is done when the position has passed its end.
import type { ConsumedRecord, Consumer } from '../../../client/api.ts'
import { sizeOfRecords } from '../../../client/engine.ts'
import type { Kafka } from '../../../client/kafka.ts'
import type { Clock } from '../../../env/env.ts'
import { OperationError } from '../failure.ts'

export interface Range {
  readonly partition: number
  readonly start: number
  /** Exclusive. */
  readonly end: number
}

const MIB = 1024 * 1024
/** The limit for each answer of the cluster. A person is waiting. */
export const ANSWER_TIMEOUT_MS = 5000
/** Markers of transactions move the position, but `poll` does not return for them. */
const POLL_MS = 10
/** The numbers of records of the polls that make up one portion. */
const POLLED_COUNTS = [4, 12, 48, 148, 288]

/** @param o.fetchMaxWaitMs  a fetch at the end of a partition keeps the connection for so long */
export function openConsumer(kafka: Kafka, o: { readonly partitionCount: number; readonly fetchMaxWaitMs: number }): Consumer {
  return kafka.consumer({
    isolationLevel: 'read_committed',
    // Retention may have deleted the beginning of a range.
    autoOffsetReset: 'earliest',
    operationTimeoutMs: ANSWER_TIMEOUT_MS,
    fetchMaxWaitMs: o.fetchMaxWaitMs,
    fetchMaxBytes: 4 * MIB,
    partitionMaxBytes: Math.max(16 * 1024, Math.floor(MIB / Math.max(1, o.partitionCount))),
    maxBufferedBytes: 8 * MIB,
  })
}

/** Polls up to 500 records, but stops at about 1 MiB. A consumer limits compressed bytes, and the console may run inside a broker. */
export async function pollPortion(
  consumer: Consumer,
  o: { readonly maxWaitMs: number; readonly signal?: AbortSignal },
): Promise<readonly ConsumedRecord[]> {
  const records: ConsumedRecord[] = []
  for (const maxRecords of POLLED_COUNTS) {
    const polled = await consumer.poll({ ...o, maxRecords, ...(records.length > 0 && { maxWaitMs: 0 }) })
    records.push(...polled)
    if (polled.length < maxRecords || sizeOfRecords(records) >= MIB) break
  }
  return records
}

export class RangeReader implements AsyncDisposable {
  readonly #clock: Clock
  readonly #topic: string
  readonly #consumer: Consumer

  constructor(clock: Clock, kafka: Kafka, o: { readonly topic: string; readonly partitionCount: number }) {
    this.#clock = clock
    this.#topic = o.topic
    this.#consumer = openConsumer(kafka, { partitionCount: o.partitionCount, fetchMaxWaitMs: POLL_MS })
  }

  /**
   * Yields the records of the ranges as they arrive. Each partition keeps its order.
   * @throws OperationError if nothing arrives in time
   */
  async *read(ranges: readonly Range[], signal?: AbortSignal): AsyncGenerator<readonly ConsumedRecord[]> {
    const [consumer, topic] = [this.#consumer, this.#topic]
    const open = new Map(ranges.filter(({ start, end }) => start < end).map(({ partition, start, end }) => [partition, { at: start, end }]))
    // Partitions that an earlier call has paused are assigned anew.
    consumer.assign([])
    consumer.assign([...open].map(([partition, { at }]) => ({ topic, partition, position: { offset: at } })))
    for (let movedAtMs = this.#clock.now(); open.size > 0;) {
      signal?.throwIfAborted()
      if (this.#clock.now() - movedAtMs > ANSWER_TIMEOUT_MS)
        throw new OperationError('unreachable', `No records of ${topic} have arrived within ${ANSWER_TIMEOUT_MS / 1000} s.`)
      const polled = await pollPortion(consumer, { maxWaitMs: POLL_MS })
      const records = polled.filter(({ partition, offset }) => {
        const range = open.get(partition)
        return range !== undefined && offset >= range.at && offset < range.end
      })
      if (records.length > 0) yield records
      // While records arrive, only their partitions can have come to the end.
      for (const partition of polled.length > 0 ? new Set(polled.map(record => record.partition)) : [...open.keys()]) {
        const range = open.get(partition)
        const position = await consumer.position({ topic, partition })
        if (range === undefined || position <= range.at) continue
        range.at = position
        movedAtMs = this.#clock.now()
        if (position < range.end) continue
        open.delete(partition)
        consumer.pause([{ topic, partition }])
      }
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#consumer.close()
  }
}
