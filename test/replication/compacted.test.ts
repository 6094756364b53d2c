// Replicas of a compacted topic. After compaction some have gaps at offsets where others still have records.
import { expect, test } from 'vitest'
import type { LocalReplica } from '../../src/replication/local-replica.ts'
import { batchOf, recordsOf } from '../log/lab.ts'
import { inLab } from './lab.ts'

const LIMITS = { mapBytes: 1 << 16, mapLoadFactor: 0.9, maxBytesPerSecond: Number.MAX_SAFE_INTEGER, leaveFreeBytes: 0 }

function put(replica: LocalReplica, key: string, value: string | null): number {
  const result = replica.append(batchOf([{ key: Buffer.from(key), value: value === null ? null : Buffer.from(value), timestamp: 1 }]))
  if (!result.ok) throw new Error(result.errorMessage)
  return result.lastOffset + 1
}

/** @returns the last value of each key */
async function table({ log }: LocalReplica): Promise<Record<string, string>> {
  const values: Record<string, string> = {}
  for (let offset = log.logStartOffset; offset < log.writtenOffset;) {
    const slice = await log.read({ offset, maxBytes: 1 << 20, endOffset: log.writtenOffset, minOneBatch: true })
    for (const { key, value } of recordsOf(slice)) values[`${key}`] = `${value}`
    offset = slice.nextOffset
  }
  return values
}

test('records that were never acknowledged are removed, even if compaction removed the records that replaced them', () =>
  inLab({ config: { segmentBytes: 500 } }, async lab => {
    await lab.createTopic([[1, 2]])
    const first = lab.replica(1)
    await lab.acked(first, put(first, 'price', 'agreed'))
    await lab.until(() => lab.replica(2).highWatermark === 1)
    lab.isolate(1)
    for (let i = 0; i < 3; i++) put(first, 'price', 'never agreed')

    const second = await lab.elect(2, { isr: [2] })
    for (let i = 0; i < 20; i++) await lab.acked(second, put(second, 'count', `${i}`))
    const { outcome } = await second.log.compaction.clean({ ...LIMITS, highWatermark: second.highWatermark })
    expect(outcome).toBe('done')

    lab.change({ replicas: [1, 2, 3], leader: 2 })
    await lab.until(() => lab.state().isr.includes(3))
    const third = await lab.elect(3)
    lab.isolate(1, false)
    await lab.until(() => lab.state().isr.includes(1) && lab.replica(1).highWatermark === third.highWatermark)
    expect(await table(third)).toEqual({ price: 'agreed', count: '19' })
    expect(await table(lab.replica(1))).toEqual({ price: 'agreed', count: '19' })
  }))

test('an unfinished copy that is elected uncleanly does not make its followers start again at each election', () =>
  inLab({ config: { segmentBytes: 500, deleteRetentionMs: 0 }, follower: { fetchMaxBytes: 100 } }, async lab => {
    await lab.createTopic([[1]])
    const first = lab.replica(1)
    for (let i = 0; i < 20; i++) put(first, `key-${i}`, 'value')
    put(first, 'key-0', null)
    for (let round = 0; round < 2; round++) {
      for (let i = 0; i < 20; i++) await lab.acked(first, put(first, 'count', `${i}`))
      await first.log.compaction.clean({ ...LIMITS, highWatermark: first.highWatermark })
    }
    expect(first.log.removals.endOffset).toBe(21)

    lab.change({ replicas: [1, 2] })
    await lab.settled()
    await lab.until(() => lab.replica(2).log.logEndOffset >= 3)
    lab.crash(1)
    const second = await lab.elect(2, { replicas: [2, 3], isr: [2] })
    const { logEndOffset } = second.log
    expect(logEndOffset).toBeLessThan(21)
    await lab.until(() => lab.state().isr.includes(3))
    expect([second.log.removals.endOffset, lab.replica(3).log.removals.endOffset]).toEqual([logEndOffset, logEndOffset])
  }))
