// Reads the fields of a batch that the producer state needs, from a data batch or from a transaction marker.

import * as batch from '../../protocol/batch.ts'
import { ProtocolError } from '../../protocol/errors.ts'
import { openBody, RecordWalk } from '../../protocol/records.ts'
import { ABORT_MARKER, COMMIT_MARKER } from '../../protocol/txn-marker.ts'

export type ProducerBatch = DataBatch | MarkerBatch

export interface DataBatch {
  readonly type: 'data'
  readonly producerId: number
  readonly producerEpoch: number
  /** Sequence of the first record. It is -1, as is `lastSequence`, if a coordinator wrote the batch. */
  readonly firstSequence: number
  readonly lastSequence: number
  readonly baseOffset: number
  readonly lastOffset: number
  readonly timestamp: number
  readonly transactional: boolean
  /** Epoch of the leader that stored the batch. */
  readonly leaderEpoch: number
}

export interface MarkerBatch {
  readonly type: 'marker'
  readonly producerId: number
  readonly producerEpoch: number
  readonly coordinatorEpoch: number
  readonly aborts: boolean
  readonly offset: number
  readonly timestamp: number
}

const MAX_MARKER_BYTES = 64 * 1024

/**
 * Reads the producer fields of the batch at position `p`.
 * @returns undefined for a batch without a producer id, and for a control batch that holds no transaction marker
 * @throws ProtocolError when a control batch cannot be read
 */
export function readProducerBatch(b: Buffer, p: number): ProducerBatch | undefined {
  const producerId = batch.producerId(b, p)
  if (producerId < 0) return undefined
  if (batch.isControl(b, p)) return readMarker(b, p, producerId)
  return {
    type: 'data',
    producerId,
    producerEpoch: batch.producerEpoch(b, p),
    firstSequence: batch.baseSequence(b, p),
    lastSequence: batch.lastSequence(b, p),
    baseOffset: batch.baseOffset(b, p),
    lastOffset: batch.lastOffset(b, p),
    timestamp: batch.maxTimestamp(b, p),
    transactional: batch.isTransactional(b, p),
    leaderEpoch: batch.leaderEpoch(b, p),
  }
}

/** A marker's key is version i16, type i16. Its value is version i16, coordinator epoch i32. Later versions only add fields. */
function readMarker(b: Buffer, p: number, producerId: number): MarkerBatch | undefined {
  const count = batch.recordCount(b, p)
  if (count === 0) return undefined
  const body = openBody(b, p, { maxBytes: MAX_MARKER_BYTES })
  const walk = new RecordWalk(body.bytes, body.start, body.end, count)
  walk.next()
  if (walk.keySize < 4) throw new ProtocolError(`a control record with a key of ${walk.keySize} bytes (expected at least 4)`)
  const type = body.bytes.readInt16BE(walk.keyStart + 2)
  if (type !== ABORT_MARKER && type !== COMMIT_MARKER) return undefined
  if (walk.valueSize < 6) throw new ProtocolError(`a transaction marker with a value of ${walk.valueSize} bytes (expected at least 6)`)
  return {
    type: 'marker',
    producerId,
    producerEpoch: batch.producerEpoch(b, p),
    coordinatorEpoch: body.bytes.readInt32BE(walk.valueStart + 2),
    aborts: type === ABORT_MARKER,
    offset: batch.lastOffset(b, p),
    timestamp: batch.baseTimestamp(b, p) + walk.timestampDelta,
  }
}
