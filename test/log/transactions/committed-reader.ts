// Reads a log as clients with read_committed do: it gets the aborted transactions with each read, and leaves out their records. Facts:
// Kafka's CompletedFetch.
import type { PartitionLog } from '../../../src/log/partition-log.ts'
import * as batch from '../../../src/protocol/batch.ts'
import { decodeBatch } from '../../../src/protocol/records.ts'

export interface CommittedRecord {
  readonly offset: number
  readonly value: string
}

/** The records of ended and committed transactions, and those outside transactions. @param o  endOffset: the last stable offset */
export async function readCommitted(
  log: PartitionLog,
  o: { from: number; endOffset: number; maxBytes: number },
): Promise<CommittedRecord[]> {
  const records: CommittedRecord[] = []
  for (let offset = o.from; ;) {
    const { chunks, nextOffset } = await log.read({ offset, endOffset: o.endOffset, maxBytes: o.maxBytes, minOneBatch: true })
    if (nextOffset === offset) return records
    const waiting = [...(await log.abortedWithin({ startOffset: offset, endOffset: nextOffset }))]
    const aborted = new Set<number>()
    for (const chunk of chunks) {
      for (let p = 0; p < chunk.length; p += batch.batchSize(chunk, p)) {
        while (waiting.length > 0 && waiting[0]!.firstOffset <= batch.lastOffset(chunk, p)) aborted.add(waiting.shift()!.producerId)
        const producerId = batch.producerId(chunk, p)
        const decoded = decodeBatch(chunk, p, { maxBytes: 1 << 20 })
        if (batch.isControl(chunk, p)) {
          if (decoded[0]?.key?.readInt16BE(2) === 0) aborted.delete(producerId)
        } else if (!batch.isTransactional(chunk, p) || !aborted.has(producerId)) {
          for (const record of decoded)
            if (record.offset >= offset) records.push({ offset: record.offset, value: record.value!.toString() })
        }
      }
    }
    offset = nextOffset
  }
}
