import { expect, test } from 'vitest'
import { withAbortMarkers } from '../../../src/broker/between-brokers/expired-markers.ts'
import { ProducerState } from '../../../src/log/producers/producer-state.ts'
import * as batch from '../../../src/protocol/batch.ts'
import { isAbortMarker } from '../../../src/protocol/txn-marker.ts'
import { batchesOf } from './transactional-batches.ts'

function textOf(b: Buffer) {
  const words = []
  for (let p = 0; p < b.length; p += batch.batchSize(b, p)) {
    const marker = batch.isControl(b, p) && (isAbortMarker(b, p) ? 'a' : 'c')
    words.push(`${batch.baseOffset(b, p)}:${marker || 'r'}${batch.producerId(b, p)}`)
  }
  return words.join(' ')
}

test.each([
  ['the marker may have expired', '0:r1', '2:r1 3:c1', { splitOffset: 1 }, '1:a1 2:r1 3:c1'],
  ['the sender has all markers', '0:r1', '2:r1 3:c1', { splitOffset: -1 }, '2:r1 3:c1'],
  ['the sender still has a batch of the transaction', '0:r1', '2:c1', { splitOffset: 1, keptProducerIds: [1] }, '2:c1'],
  ['no gap precedes the marker', '0:r1', '1:c1 3:r1', { splitOffset: 1 }, '1:c1 3:r1'],
  ['an earlier offer has continued the transaction', '0:r1 1:r1', '3:c1', { splitOffset: 1 }, '3:c1'],
  ['the producer that writes first gets the first gap', '0:r1 1:r2', '3:r2 5:r1', { splitOffset: 2 }, '2:a2 3:r2 4:a1 5:r1'],
  ['two producers need the same gap', '0:r1 1:r2', '3:c2 4:c1', { splitOffset: 2 }, undefined],
  ['an earlier offer may have used the gap', '0:r1 1:r2 2:a2', '3:c1', { splitOffset: 2 }, undefined],
])('offered records end the open transactions of a log: %s', (_, own, offered, said, expected) => {
  const producers = new ProducerState()
  const stored = batchesOf(own)
  for (const b of stored) producers.replay(b, 0)
  const log = { producers, logEndOffset: stored.length }
  const result = withAbortMarkers(log, Buffer.concat(batchesOf(offered)), { keptProducerIds: [], timestamp: 1, ...said })
  expect(result && textOf(result)).toEqual(expected)
})
