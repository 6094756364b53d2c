// Reads the newest records of a topic, or the first ones from an offset or a time on. Only what is shown stays in memory.
//
// Offsets have gaps where records were compacted away, and where transactions were aborted. So records are counted, not offsets.
import type { ConsumedRecord, Consumer } from '../../client/api.ts'
import { PATIENCE_MS, type ShownCluster } from './cluster.ts'
import { type ShownBytes, shownBytes } from './shown-bytes.ts'

export interface RecordQuery {
  readonly topic: string
  readonly partitions: readonly number[]
  /** Undefined: the newest records. Otherwise those from an offset or a time (milliseconds since 1970) on. */
  readonly from: { readonly offset: number } | { readonly timestamp: number } | undefined
  /** Only records with this text in key, value or headers; '' for all. */
  readonly text: string
}

export interface ShownRecord {
  readonly partition: number
  readonly offset: number
  readonly timestamp: number
  readonly key: ShownBytes
  readonly value: ShownBytes
  readonly headers: readonly { readonly name: string; readonly value: ShownBytes }[]
}

export interface FoundRecords {
  /** The newest first. From an offset or time on, the oldest first. */
  readonly records: readonly ShownRecord[]
  /** Number of records in which the text was searched. */
  readonly readCount: number
  /** False: the time was over before all records were read. */
  readonly isComplete: boolean
}

const SHOWN_RECORDS = 50
/** A text is searched in this many records of each partition. */
const SEARCHED_RECORDS = 5000
const POLL_MS = 100

/** Records of transactions are shown when they count. */
const READING = { isolationLevel: 'read_committed', autoOffsetReset: 'latest', operationTimeoutMs: PATIENCE_MS } as const

interface Range {
  readonly partition: number
  readonly start: number
  /** Exclusive. */
  readonly end: number
}

export async function findRecords(cluster: ShownCluster, query: RecordQuery): Promise<FoundRecords> {
  const { topic, from, text } = query
  const isNewest = from === undefined
  const order = (a: ShownRecord, b: ShownRecord) =>
    (isNewest ? -1 : 1) * (a.timestamp - b.timestamp || a.offset - b.offset || a.partition - b.partition)
  const wanted = Buffer.from(text)
  let records: ShownRecord[] = []
  const take = (polled: readonly ConsumedRecord[]) => {
    const found = polled.filter(record => contains(record, wanted)).map(record => shownRecord(record))
    records = [...records, ...found].sort(order).slice(0, SHOWN_RECORDS)
  }
  const whole = await rangesOf(cluster, query)
  const mostRecords = text === '' ? SHOWN_RECORDS : SEARCHED_RECORDS
  await using reader = new RangeReader(cluster, topic, take)
  if (!isNewest) await reader.read(whole, mostRecords)
  // Backwards in steps that grow, until each partition has given enough records. A text is searched in the first step only.
  let left = isNewest ? whole : []
  for (let length = mostRecords; left.length > 0 && reader.isComplete; length *= 10) {
    const steps = left.map(range => ({ ...range, start: Math.max(range.start, range.end - length) }))
    const counts = await reader.read(steps, Number.POSITIVE_INFINITY)
    left = left
      .map((range, i) => ({ ...range, end: steps[i]!.start }))
      .filter(({ partition, start, end }) => text === '' && start < end && (counts.get(partition) ?? 0) < mostRecords)
  }
  return { records, readCount: reader.readCount, isComplete: reader.isComplete }
}

/**
 * Returns undefined if there is no such record.
 * @throws Error if it did not arrive in time
 */
export async function readRecord(
  cluster: ShownCluster,
  {
    topic,
    partition,
    offset,
    mostBytes,
  }: { readonly topic: string; readonly partition: number; readonly offset: number; readonly mostBytes: number },
): Promise<ShownRecord | undefined> {
  const [whole] = await rangesOf(cluster, { topic, partitions: [partition], from: { offset }, text: '' })
  if (whole?.start !== offset) return undefined
  let record: ShownRecord | undefined
  await using reader = new RangeReader(cluster, topic, ([found]) => void (record = shownRecord(found!, mostBytes)))
  await reader.read([{ partition, start: offset, end: offset + 1 }], 1)
  if (!reader.isComplete) throw new Error(`The record did not arrive within ${PATIENCE_MS / 1000} s.`)
  return record
}

/** Returns the offsets with records that the query is about. Open transactions are left out. */
async function rangesOf({ admin }: ShownCluster, { topic, partitions, from }: RecordQuery): Promise<readonly Range[]> {
  const ask = (spec: 'earliest' | 'latest' | { readonly timestamp: number }) =>
    admin.listOffsets(
      partitions.map(partition => ({ topic, partition, spec })),
      { isolationLevel: READING.isolationLevel },
    )
  const isTime = from !== undefined && 'timestamp' in from
  const [starts, ends, atTime] = await Promise.all([ask('earliest'), ask('latest'), isTime ? ask(from) : undefined])
  return partitions
    .map((partition, i): Range => {
      const [first, end] = [starts[i]!.offset, ends[i]!.offset]
      if (from === undefined) return { partition, start: first, end }
      const start = atTime === undefined ? Math.max(first, (from as { offset: number }).offset) : atTime[i]!.offset
      return { partition, start: start === -1 ? end : start, end }
    })
    .filter(({ start, end }) => start < end)
}

/** Reads ranges of offsets until the time of the page is over. */
class RangeReader implements AsyncDisposable {
  readCount = 0
  isComplete = true
  readonly #cluster: ShownCluster
  readonly #topic: string
  readonly #take: (records: readonly ConsumedRecord[]) => void
  readonly #consumer: Consumer
  readonly #until: number

  constructor(cluster: ShownCluster, topic: string, take: (records: readonly ConsumedRecord[]) => void) {
    this.#cluster = cluster
    this.#topic = topic
    this.#take = take
    this.#consumer = cluster.kafka.consumer(READING)
    this.#until = cluster.clock.now() + PATIENCE_MS
  }

  /**
   * Reads each range to its end, or to its first `mostRecords` records.
   * @returns the number of records of each partition
   */
  async read(ranges: readonly Range[], mostRecords: number): Promise<ReadonlyMap<number, number>> {
    const consumer = this.#consumer
    const counts = new Map<number, number>()
    const open = new Map(ranges.map(range => [range.partition, range]))
    // Partitions that an earlier call has paused are assigned anew.
    consumer.assign([])
    consumer.assign(ranges.map(({ partition, start: offset }) => ({ topic: this.#topic, partition, position: { offset } })))
    while (open.size > 0) {
      if (this.#cluster.clock.now() >= this.#until) {
        this.isComplete = false
        break
      }
      const records = (await consumer.poll({ maxWaitMs: POLL_MS })).filter(({ partition, offset }) => {
        const range = open.get(partition)
        const count = counts.get(partition) ?? 0
        if (range === undefined || offset >= range.end || count >= mostRecords) return false
        counts.set(partition, count + 1)
        return true
      })
      this.readCount += records.length
      if (records.length > 0) this.#take(records)
      const done: Range[] = []
      for (const range of open.values()) {
        const position = await consumer.position({ topic: this.#topic, partition: range.partition })
        if (position >= range.end || (counts.get(range.partition) ?? 0) >= mostRecords) done.push(range)
      }
      for (const { partition } of done) open.delete(partition)
      consumer.pause(done.map(({ partition }) => ({ topic: this.#topic, partition })))
    }
    return counts
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#consumer.close()
  }
}

function contains({ key, value, headers }: ConsumedRecord, text: Buffer): boolean {
  if (text.length === 0) return true
  return [key, value, ...headers.map(header => header.value)].some(bytes => bytes !== null && Buffer.from(bytes).includes(text))
}

function shownRecord({ partition, offset, timestamp, key, value, headers }: ConsumedRecord, mostBytes?: number): ShownRecord {
  const shown = (bytes: Uint8Array | null) => shownBytes(bytes, mostBytes)
  return {
    partition,
    offset,
    timestamp,
    key: shown(key),
    value: shown(value),
    headers: headers.map(header => ({ name: header.key, value: shown(header.value) })),
  }
}
