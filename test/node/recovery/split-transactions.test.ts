import { expect, test } from 'vitest'
import { ProducerState } from '../../../src/log/producers/producer-state.ts'
import { orphansOf } from '../../../src/node/recovery/split-transactions.ts'
import * as batch from '../../../src/protocol/batch.ts'
import type { LocalReplica } from '../../../src/replication/local-replica.ts'
import { batchesOf } from '../../broker/between-brokers/transactional-batches.ts'

/** @param removalsEnd  compaction has removed no marker from this offset on */
function replicaOf(text: string, removalsEnd: number): LocalReplica {
  const stored = batchesOf(text)
  const producers = new ProducerState()
  for (const b of stored) producers.replay(b, 0)
  const read = async ({ offset, endOffset }: { offset: number; endOffset: number }) => {
    const b = stored.find(each => batch.baseOffset(each, 0) >= offset && batch.baseOffset(each, 0) < endOffset)
    return b === undefined ? { sizeBytes: 0 } : { sizeBytes: b.length, chunks: [b], nextOffset: batch.lastOffset(b, 0) + 1 }
  }
  const logEndOffset = batch.lastOffset(stored.at(-1)!, 0) + 1
  return { log: { producers, read, localStartOffset: 0, logEndOffset, removals: { endOffset: removalsEnd } } } as unknown as LocalReplica
}

test.each([
  ['the rest of the log commits it', '0:r1 1:c1', 0, true],
  ['the rest of the log aborts it, and commits the next one', '0:r1 1:a1 2:r1 3:c1', 0, false],
  ['the log has no marker yet', '0:r1 1:r1', 0, false],
  ['its marker may have expired, and the next one commits', '2:r1 3:c1', 2, false],
  ['a gap precedes its commit, but no marker has expired', '3:c1', 0, true],
  ['a marker has expired, but its record is left', '0:r1 3:c1', 2, true],
  ['it continues before the first gap', '1:r1 4:c1', 3, true],
])('a transaction that is open where the log is cut gets its result: %s', async (_, log, removalsEnd, commits) => {
  expect(await orphansOf(replicaOf(log, removalsEnd), 1)).toMatchObject([{ producerId: 1, endOffset: 1, commits }])
})
