// Builds the records of a dead letter topic from the log of the source partition. Pure. As in Kafka 4.4:
// - headers say where the record was and why it failed. The record's own headers are not copied
// - key and value are copied if the group is configured for it. Both are omitted if the record is too large for the topic
// - the timestamp is the time of the copy
import * as batch from '../../protocol/batch.ts'
import { CODEC_NONE } from '../../protocol/compression.ts'
import { KafkaError, ProtocolError } from '../../protocol/errors.ts'
import { encodeBatch, offsetIn, openBatch, type RecordHeader, type RecordInput } from '../../protocol/records.ts'
import type { FailedRange } from './in-flight.ts'

export interface DeadLetterOptions {
  readonly groupId: string
  /** The source topic and partition of the failed records. */
  readonly topic: string
  readonly partition: number
  readonly copiesRecords: boolean
  readonly wallTime: number
  /** The largest batch that the dead letter topic takes. */
  readonly maxBytes: number
  readonly maxRecords: number
  /** True if the dead letter topic is compacted, and so rejects records without a key. */
  readonly needsKeys: boolean
}

export interface DeadLetterBatch {
  /** The encoded batch for the dead letter topic; undefined if there is no record to write. */
  readonly batch: Buffer | undefined
  readonly count: number
  /** Number of records that the dead letter topic cannot take, because their copies have no key. */
  readonly keyless: number
  /** The last source offset that this batch covers. The next batch continues after it. */
  readonly lastOffset: number
}

const REJECTED = 'Offset rejected by client.'
const EXCEEDED = 'Offset delivery count exceeded the threshold.'
const WITHOUT_COPY = { key: null, value: null }
/** Limit on the decompressed size of a source batch. Beyond it, keys and values are not copied. By default, brokers reject such batches. */
const MAX_UNPACKED_BYTES = 32 * 1024 * 1024
/** Upper bound on a record's encoding overhead: its lengths, timestamp and offset. */
const RECORD_BYTES = 32
/** Upper bound on the two length fields of a record header. */
const HEADER_BYTES = 10

/** Builds one batch of dead letters. @param chunks  whole source batches, from the first failed offset up to `nextOffset` */
export function packDeadLetters(
  { chunks, nextOffset }: { readonly chunks: readonly Buffer[]; readonly nextOffset: number },
  failed: FailedRange,
  o: DeadLetterOptions,
): DeadLetterBatch {
  const copies: RecordInput[] = []
  let keyless = 0
  let sizeBytes = batch.BATCH_HEADER_BYTES
  let lastOffset = Math.min(failed.lastOffset, nextOffset - 1)
  for (const { offset, key, value } of failedIn(chunks, failed)) {
    const copied = o.copiesRecords ? { key, value } : WITHOUT_COPY
    if (o.needsKeys && copied.key === null) {
      keyless++
      continue
    }
    const copy = { ...copied, headers: headersOf(offset, failed, o), timestamp: o.wallTime }
    sizeBytes += sizeOf(copy)
    if (copies.length > 0 && (sizeBytes > o.maxBytes || copies.length === o.maxRecords)) {
      lastOffset = offset - 1
      break
    }
    copies.push(copy)
  }
  const count = copies.length
  if (count === 0) return { batch: undefined, count, keyless, lastOffset }
  const built = encodeBatch({ records: copies, codec: CODEC_NONE })
  const fits = count > 1 || built.length <= o.maxBytes
  return {
    batch: fits ? built : encodeBatch({ records: [{ ...copies[0]!, ...WITHOUT_COPY }], codec: CODEC_NONE }),
    count,
    keyless,
    lastOffset,
  }
}

interface Failed {
  readonly offset: number
  readonly key: Buffer | null
  readonly value: Buffer | null
}

function* failedIn(chunks: readonly Buffer[], failed: FailedRange): Generator<Failed> {
  for (const chunk of chunks) {
    for (let p = 0; p < chunk.length; p += batch.batchSize(chunk, p)) {
      if (batch.isControl(chunk, p) || batch.lastOffset(chunk, p) < failed.firstOffset) continue
      if (batch.baseOffset(chunk, p) > failed.lastOffset) return
      yield* failedAt(chunk, p, failed)
    }
  }
}

function failedAt(chunk: Buffer, p: number, { firstOffset, lastOffset }: FailedRange): Failed[] {
  const found: Failed[] = []
  try {
    const opened = openBatch(chunk, p, { maxBytes: MAX_UNPACKED_BYTES })
    const { walk } = opened
    for (let offset = -1; offset < lastOffset && walk.next();) {
      offset = offsetIn(opened)
      if (offset >= firstOffset && offset <= lastOffset) found.push({ offset, key: walk.key(), value: walk.value() })
    }
    return found
  } catch (error) {
    if (!(error instanceof ProtocolError || error instanceof KafkaError)) throw error
    const first = Math.max(firstOffset, batch.baseOffset(chunk, p))
    const count = Math.min(lastOffset, batch.lastOffset(chunk, p)) - first + 1
    return Array.from({ length: count }, (_, i) => ({ offset: first + i, ...WITHOUT_COPY }))
  }
}

function headersOf(offset: number, { deliveryCount, isRejected }: FailedRange, { groupId, topic, partition }: DeadLetterOptions) {
  const values = {
    topic,
    partition,
    offset,
    group: groupId,
    'delivery.count': deliveryCount,
    message: isRejected ? REJECTED : EXCEEDED,
  }
  return Object.entries(values).map(([name, value]) => ({ key: `__dlq.errors.${name}`, value: Buffer.from(String(value)) }))
}

function sizeOf({ key, value, headers = [] }: RecordInput): number {
  const sizeOfHeader = (header: RecordHeader) => HEADER_BYTES + header.key.length + (header.value?.length ?? 0)
  return headers.reduce((sum, header) => sum + sizeOfHeader(header), RECORD_BYTES + (key?.length ?? 0) + (value?.length ?? 0))
}
