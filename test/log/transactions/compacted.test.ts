// An aborted transaction in a compacted log: first its records are removed, then its marker, and with the marker its entry in the index.
import { expect, test } from 'vitest'
import * as batch from '../../../src/protocol/batch.ts'
import { encodeBatch } from '../../../src/protocol/records.ts'
import { encodeTxnMarker } from '../../../src/protocol/txn-marker.ts'
import { batchOf, Lab, recordOf } from '../lab.ts'
import { readCommitted } from './committed-reader.ts'

const LIMITS = { mapBytes: 10_000, mapLoadFactor: 0.9, maxBytesPerSecond: Number.MAX_SAFE_INTEGER, leaveFreeBytes: 0 }
const PRODUCER = { producerId: 7, producerEpoch: 0 }

test('an aborted transaction leaves the index together with its marker', async () => {
  const lab = new Lab(1, { config: { segmentBytes: 600, cleanupPolicy: ['compact'], deleteRetentionMs: 0 } })
  await lab.run(async () => {
    const log = await lab.open()
    const keyed = (text: string) => [{ ...recordOf(text), key: Buffer.from(text) }]
    const write = (text: string, baseSequence: number) => {
      const b = encodeBatch({ records: keyed(text), codec: 0, ...PRODUCER, baseSequence, transactional: true })
      expect(log.appendAsLeader(b, { leaderEpoch: 0, origin: 'client' }).ok).toBe(true)
    }
    const end = (committed: boolean) => {
      const marker = encodeTxnMarker({ ...PRODUCER, coordinatorEpoch: 0, committed, timestamp: 1_767_225_600_000 })
      expect(log.appendAsLeader(marker, { leaderEpoch: 0, origin: 'coordinator' }).ok).toBe(true)
    }
    const fill = async () => {
      for (let i = 0; i < 12; i++) log.appendAsLeader(batchOf(keyed(`plain ${i}`)), { leaderEpoch: 0, origin: 'client' })
      await lab.acked()
      log.replicatedUpTo(log.logEndOffset)
    }
    const clean = () => log.compaction.clean({ ...LIMITS, highWatermark: log.logEndOffset })
    const markers = async () => {
      const { chunks } = await log.read({ offset: 0, endOffset: log.logEndOffset, maxBytes: 500, minOneBatch: true, withEmpty: true })
      const found: number[] = []
      for (const b of chunks)
        for (let p = 0; p < b.length; p += batch.batchSize(b, p)) if (batch.isControl(b, p)) found.push(batch.baseOffset(b, p))
      return found
    }
    const all = { startOffset: 0, endOffset: Number.MAX_SAFE_INTEGER }

    log.appendAsLeader(batchOf(keyed('first')), { leaderEpoch: 0, origin: 'client' })
    write('aborted', 0)
    end(false)
    write('committed', 1)
    end(true)
    await fill()
    expect(await log.abortedWithin(all)).toEqual([{ producerId: 7, firstOffset: 1, lastOffset: 2, lastStableOffset: 3 }])
    for (let left = [2, 4]; left.includes(2);) {
      expect(await clean()).toMatchObject({ outcome: 'done' })
      await fill()
      left = await markers()
      expect(left).toContain(4)
      expect((await log.abortedWithin(all)).map(({ lastOffset }) => lastOffset)).toEqual(left.filter(offset => offset === 2))
      const records = await readCommitted(log, { from: 0, endOffset: log.logEndOffset, maxBytes: 5000 })
      expect(records.slice(0, 2).map(({ value }) => value)).toEqual(['first', 'committed'])
    }
  })
})
