import * as batch from '../../../src/protocol/batch.ts'
import { CODEC_NONE } from '../../../src/protocol/compression.ts'
import { encodeBatch } from '../../../src/protocol/records.ts'
import { encodeTxnMarker } from '../../../src/protocol/txn-marker.ts'

/** `5:r1` is a transactional record of producer 1 at offset 5, `5:c1` its commit, and `5:a1` its abort. */
export function batchesOf(text: string): Buffer[] {
  return text.split(' ').map(word => {
    const [, offset, kind, id] = /(\d+):(.)(\d)/.exec(word)!
    const producer = { producerId: Number(id), producerEpoch: 0 }
    const records = [{ key: null, value: null, timestamp: 1 }]
    const b =
      kind === 'r'
        ? encodeBatch({ ...producer, records, codec: CODEC_NONE, baseSequence: 0, transactional: true })
        : encodeTxnMarker({ ...producer, coordinatorEpoch: 0, committed: kind === 'c', timestamp: 1 })
    batch.setBaseOffset(b, 0, Number(offset))
    return b
  })
}
