// The marker that ends a transaction in a partition: a batch with one control record. KIP-98, Kafka's EndTransactionMarker.
//   key: version i16 (0) · type i16 (0 abort, 1 commit). value: version i16 (0) · coordinator epoch i32

import { CODEC_NONE } from './compression.ts'
import { decodeBatch, encodeBatch } from './records.ts'

export const ABORT_MARKER = 0
export const COMMIT_MARKER = 1

export interface TxnMarker {
  readonly producerId: number
  readonly producerEpoch: number
  readonly coordinatorEpoch: number
  readonly committed: boolean
}

/** @param timestamp  milliseconds since 1970 */
export function encodeTxnMarker({ producerId, producerEpoch, ...marker }: TxnMarker & { readonly timestamp: number }): Buffer {
  const key = Buffer.alloc(4)
  key.writeInt16BE(marker.committed ? COMMIT_MARKER : ABORT_MARKER, 2)
  const value = Buffer.alloc(6)
  value.writeInt32BE(marker.coordinatorEpoch, 2)
  const records = [{ key, value, timestamp: marker.timestamp }]
  return encodeBatch({ records, codec: CODEC_NONE, producerId, producerEpoch, transactional: true, control: true })
}

/** @param p  position of a control batch. After compaction it may have no record */
export function isAbortMarker(bytes: Buffer, p: number): boolean {
  const key = decodeBatch(bytes, p, { maxBytes: bytes.length })[0]?.key
  return key !== undefined && key !== null && key.length >= 4 && key.readInt16BE(2) === ABORT_MARKER
}
