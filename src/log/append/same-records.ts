// Tells the retry of a stored batch from another batch with the same producer, epoch and sequence numbers.
//
// Example: a batch with sequence 5 and the record "a" is stored, but the producer gets an error and gives it up. kafkajs then gives
// sequence 5 to its next record, "b". Kafka compares only the numbers, so it acknowledges "b" as a duplicate, and "b" is lost.
//
// - Keys, values and headers are compared. Timestamps and compression are not, because clients and the topic's settings change them.
// - A retry may repeat header keys at its end, because sarama 1.46 runs its interceptors again.
// - Records that compaction or retention has removed cannot be compared, and count as equal.
// - A batch of an aborted transaction has no retry. The same records in the producer's next transaction are a new write.
import * as batch from '../../protocol/batch.ts'
import { doneWith } from '../../protocol/compression.ts'
import { INVALID_RECORD, KafkaError, ProtocolError } from '../../protocol/errors.ts'
import { type OpenBatch, RecordWalk } from '../../protocol/records.ts'
import type { LogSlice, ReadBounds } from '../batches/walk.ts'
import type { LogConfig } from '../config.ts'
import type { ReadRange } from '../reading/aborted-transactions.ts'
import type { AbortedTransaction } from '../segments/aborted-index.ts'
import { type UnpackBudget, unpack } from './validate.ts'

/** The part of a `PartitionLog` that reads. */
interface ReadableLog {
  readonly config: LogConfig
  readonly logStartOffset: number
  read(bounds: ReadBounds): LogSlice | Promise<LogSlice>
  abortedWithin(range: ReadRange): readonly AbortedTransaction[] | Promise<readonly AbortedTransaction[]>
}

/** The decompression budgets for the comparisons of one request. The sent side gets as much as the request's validation does. */
export interface ComparisonBudget {
  readonly sent: UnpackBudget
  readonly stored: UnpackBudget
}

/**
 * Whether `sent` repeats the batch at `baseOffset`, which has the same sequence numbers. That batch must be written.
 * @throws KafkaError if that cannot be told: as `PartitionLog.read`, or because a limit on decompression is reached
 */
export async function isRetryOf(log: ReadableLog, sent: Buffer, baseOffset: number, budget: ComparisonBudget): Promise<boolean> {
  const startOffset = Math.max(baseOffset, log.logStartOffset)
  const endOffset = baseOffset + batch.lastOffsetDelta(sent, 0) + 1
  if (startOffset >= endOffset) return true
  if (batch.isTransactional(sent, 0)) {
    const aborted = await log.abortedWithin({ startOffset, endOffset })
    if (aborted.some(({ producerId }) => producerId === batch.producerId(sent, 0))) return false
  }
  const { chunks, bufferRefs = [] } = await log.read({ offset: startOffset, endOffset, maxBytes: 0, minOneBatch: true })
  const [stored] = chunks
  try {
    if (stored === undefined || batch.recordCount(stored, 0) === 0 || batch.crc(stored, 0) === batch.crc(sent, 0)) return true
    return withRecords(sent, log.config, budget.sent, given => {
      // The topic may compress far better than the producer did.
      budget.stored.leftBytes += given.sizeBytes
      return withRecords(stored, log.config, budget.stored, kept => holdsAll(given, kept))
    })
  } catch (error) {
    // The stored batch was valid, and its checksum still is. So a batch with damaged records is another one.
    if (error instanceof ProtocolError || (error instanceof KafkaError && error.code === INVALID_RECORD)) return false
    throw error
  } finally {
    for (const bufferRef of bufferRefs) bufferRef.release()
  }
}

interface Records extends Pick<OpenBatch, 'bytes' | 'walk'> {
  readonly sizeBytes: number
}

function withRecords(b: Buffer, config: LogConfig, budget: UnpackBudget, use: (records: Records) => boolean): boolean {
  const body = unpack(b, config, budget)
  if ('ok' in body) throw new KafkaError(body.errorCode, body.errorMessage)
  try {
    const { bytes, start, end } = body
    return use({ bytes, sizeBytes: end - start, walk: new RecordWalk(bytes, start, end, batch.recordCount(b, 0)) })
  } finally {
    doneWith(batch.codecOf(b, 0), body.bytes)
  }
}

/** Whether each stored record is in `sent`, at its position. A stored record's offset delta is its position, also after compaction. */
function holdsAll(sent: Records, stored: Records): boolean {
  while (stored.walk.next()) {
    while (sent.walk.index < stored.walk.offsetDelta) if (!sent.walk.next()) return false
    const [a, b] = [sent.walk, stored.walk]
    const isEqual = (aStart: number, aEnd: number, bStart: number, bEnd: number) =>
      sent.bytes.compare(stored.bytes, bStart, bEnd, aStart, aEnd) === 0
    if (a.keySize !== b.keySize || a.valueSize !== b.valueSize) return false
    if (!isEqual(a.keyStart, valueEnd(a), b.keyStart, valueEnd(b))) return false
    if (!isEqual(a.headersStart, Math.min(a.end, a.headersStart + b.end - b.headersStart), b.headersStart, b.end)) return false
    if (a.headerCount > b.headerCount && !repeatsHeaderKeys(a, b)) return false
  }
  return true
}

function valueEnd({ valueStart, valueSize }: RecordWalk): number {
  return valueStart + Math.max(valueSize, 0)
}

function repeatsHeaderKeys(sent: RecordWalk, stored: RecordWalk): boolean {
  const keys = new Set(stored.headers().map(({ key }) => key))
  return sent.headers().every(({ key }) => keys.has(key))
}
