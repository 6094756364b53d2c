// The expected results are those of Kafka's UnifiedLog.deleteOldSegments.
import { describe, expect, test } from 'vitest'
import { expiredCount, type RetainedSegment, type RetentionRule } from '../../src/log/retention.ts'
import { Lab, recordOf, values } from './lab.ts'

/** 'maxTimestamp:sizeBytes …', with ten offsets in each segment */
function segments(text: string): RetainedSegment[] {
  return text.split(' ').map((segment, i) => {
    const [maxTimestamp, sizeBytes] = segment.split(':').map(Number)
    return { baseOffset: 10 * i, endOffset: 10 * i + 10, sizeBytes: sizeBytes!, maxTimestamp: maxTimestamp! }
  })
}

const KEEP: RetentionRule = {
  logStartOffset: 0,
  highWatermark: 1000,
  nowMs: 10_000,
  retentionMs: -1,
  retentionBytes: -1,
  cleanupPolicy: ['delete'],
}

describe('retention deletes', () => {
  test.each([
    ['nothing without a limit', '1:50 2:50 3:50', {}, 0],
    ['segments whose newest record is too old', '1000:50 5000:50 9500:50', { retentionMs: 2000 }, 2],
    ['no segment that is exactly retention.ms old', '8000:50 9500:50', { retentionMs: 2000 }, 0],
    ['no segment behind a younger one', '1000:50 9500:50 1000:50', { retentionMs: 2000 }, 1],
    ['no segment with a record from the future', '99999:50 1000:50', { retentionMs: 2000 }, 0],
    ['no segment without timestamps by age', '-1:50 1000:50', { retentionMs: 2000 }, 0],
    ['the last segment too, if it is old', '1000:50 1000:50', { retentionMs: 2000 }, 2],
    ['every segment older than now with retention.ms=0', '1000:50 9999:50', { retentionMs: 0 }, 2],
    ['nothing beyond the high watermark', '1000:50 1000:50 1000:50', { retentionMs: 2000, highWatermark: 19 }, 1],
    ['segments as long as the rest has at least retention.bytes', '1:50 2:50 3:50', { retentionBytes: 100 }, 1],
    ['no segment if the rest would have less than retention.bytes', '1:50 2:50 3:50', { retentionBytes: 101 }, 0],
    ['all segments with retention.bytes=0', '1:50 2:50 3:50', { retentionBytes: 0 }, 3],
    ['segments below the log start', '1:50 2:50 3:50', { logStartOffset: 20 }, 2],
    ['not the segment with the log start', '1:50 2:50 3:50', { logStartOffset: 19 }, 1],
    [
      'by age or size only if cleanup.policy has delete',
      '1:50 2:50 3:50',
      { retentionMs: 0, retentionBytes: 0, cleanupPolicy: ['compact'] },
      0,
    ],
    ['nothing if cleanup.policy is empty', '1:50 2:50 3:50', { retentionMs: 0, retentionBytes: 0, cleanupPolicy: [] }, 0],
    ['segments below the log start of a compacted topic too', '1:50 2:50', { logStartOffset: 10, cleanupPolicy: ['compact'] }, 1],
    ['no empty segment', '1:50 -1:0', { retentionBytes: 0 }, 1],
  ] satisfies [string, string, Partial<RetentionRule>, number][])('%s', (_, text, rule, count) => {
    expect(expiredCount(segments(text), { ...KEEP, ...rule })).toBe(count)
  })
})

describe('a retention run', () => {
  test('deletes the files of old segments and moves the log start', async () => {
    const lab = new Lab(1, { config: { segmentBytes: 300, retentionMs: 1000 } })
    await lab.run(async () => {
      await lab.open()
      for (let i = 0; i < 20; i++) lab.append([recordOf(`value ${i}`, 10_000 + i * 100)])
      await lab.acked()
      const before = await lab.segmentFiles()
      const deleted = await lab.log.deleteExpiredSegments(20, 12_000)
      expect(deleted).toBeGreaterThan(1)
      expect(await lab.segmentFiles()).toEqual(before.slice(deleted))
      expect(lab.log.logStartOffset).toBe(Number(before[deleted]!.slice(0, 20)))
      expect((await lab.readAll())[0]!.offset).toBe(lab.log.logStartOffset)
      const { logStartOffset } = lab.log
      await lab.crash({ power: true })
      expect([lab.verdict, lab.log.logStartOffset, lab.log.logEndOffset]).toEqual(['clean', logStartOffset, 20])
    })
  })

  test('after a crash a producer of old records is remembered for an hour, so that its retry is a duplicate', async () => {
    const lab = new Lab(2, { config: { retentionMs: -1 } })
    await lab.run(async () => {
      await lab.open()
      const send = () => lab.append([recordOf('old', 10_000)], { producerId: 1, producerEpoch: 0, baseSequence: 0 })
      send()
      await lab.acked()
      await lab.crash({ power: true })
      await lab.log.deleteExpiredSegments(1, lab.env.clock.wallTime() + 3_000_000)
      expect(send()).toMatchObject({ duplicate: true })
      await lab.log.deleteExpiredSegments(1, lab.env.clock.wallTime() + 3_700_000)
      expect(lab.log.producers.producers.size).toBe(0)
    })
  })

  test('rolls and deletes an old active segment; the log end stays the same', async () => {
    const lab = new Lab(2, { config: { retentionMs: 1000 } })
    await lab.run(async () => {
      await lab.open()
      for (let i = 0; i < 5; i++) lab.append([recordOf(`value ${i}`, 10_000)], { producerId: 1, producerEpoch: 0, baseSequence: i })
      await lab.acked()
      expect(await lab.log.deleteExpiredSegments(4, 12_000)).toBe(0)
      expect(await lab.log.deleteExpiredSegments(5, 12_000)).toBe(1)
      expect([lab.log.logStartOffset, lab.log.logEndOffset, lab.log.sizeBytes]).toEqual([5, 5, 0])
      expect(await lab.segmentFiles()).toEqual([])
      await lab.crash({ power: true })
      expect([lab.verdict, lab.log.logStartOffset, lab.log.logEndOffset]).toEqual(['clean', 5, 5])
      const sequence = { producerId: 1, producerEpoch: 0 }
      expect(lab.append(['again'], { ...sequence, baseSequence: 4 })).toMatchObject({ duplicate: true, baseOffset: 4 })
      expect(lab.append(['next'], { ...sequence, baseSequence: 5 })).toMatchObject({ duplicate: false, baseOffset: 5 })
      await lab.acked()
      expect(await lab.segmentFiles()).toEqual(['00000000000000000005.log'])
      await lab.reopen()
      expect(values(await lab.readAll())).toEqual(['next'])
    })
  })

  test('waits for reads of the segments it deletes', async () => {
    const lab = new Lab(3, { config: { segmentBytes: 300, retentionBytes: 0 }, hotTailBytes: 0 })
    await lab.run(async () => {
      await lab.open()
      for (let i = 0; i < 6; i++) lab.append([`value ${i}`])
      await lab.acked()
      const read = lab.log.read({ offset: 0, maxBytes: 1000, endOffset: 6, minOneBatch: true })
      const [slice] = await Promise.all([read, lab.log.deleteExpiredSegments(6, 0)])
      expect(slice.sizeBytes).toBeGreaterThan(0)
      expect(() => lab.log.read({ offset: 0, maxBytes: 1000, endOffset: 6, minOneBatch: true })).toThrow('is not within')
    })
  })

  test('forgets producers that were idle for too long, whatever the timestamps of their records', async () => {
    const lab = new Lab(4, { config: { producerIdExpirationMs: 1000 } })
    await lab.run(async () => {
      await lab.open()
      const append = () => lab.append([recordOf('a', 10_000)], { producerId: 1, producerEpoch: 0, baseSequence: 0 })
      const at = lab.env.clock.wallTime()
      append()
      await lab.acked()
      await lab.log.deleteExpiredSegments(1, at + 999)
      expect(append()).toMatchObject({ ok: true, duplicate: true, baseOffset: 0 })
      await lab.log.deleteExpiredSegments(1, at + 1001)
      expect(lab.log.producers.producers.size).toBe(0)
    })
  })
})

describe('a segment is closed', () => {
  test('when the timestamp of a new batch is segment.ms after that of the first one', async () => {
    const lab = new Lab(5, { config: { segmentMs: 1000 } })
    await lab.run(async () => {
      await lab.open()
      for (const timestamp of [5000, 5500, 6000, 6001, 6500, 4000, 7002]) lab.append([recordOf('a', timestamp)])
      expect(lab.log.segments.map(({ baseOffset }) => baseOffset)).toEqual([0, 3, 6])
      await lab.acked()
      await lab.reopen()
      lab.append([recordOf('a', 8003)])
      expect(lab.log.segments.map(({ baseOffset }) => baseOffset)).toEqual([0, 3, 6, 7])
    })
  })

  test('earlier by a random part of segment.jitter.ms', async () => {
    const ends = new Set<number>()
    for (let seed = 0; seed < 10; seed++) {
      const lab = new Lab(seed, { config: { segmentMs: 1000, segmentJitterMs: 900 } })
      await lab.run(async () => {
        await lab.open()
        for (let timestamp = 0; timestamp <= 1100; timestamp += 50) lab.append([recordOf('a', timestamp)])
        ends.add(lab.log.segments[1]!.baseOffset)
        await lab.acked()
      })
    }
    expect(ends.size).toBeGreaterThan(3)
    expect(Math.max(...ends)).toBeLessThanOrEqual(21)
  })

  test('before it would be larger than segment.bytes; a batch that is larger itself is refused', async () => {
    const lab = new Lab(6, { config: { segmentBytes: 1000 } })
    await lab.run(async () => {
      await lab.open()
      for (let i = 0; i < 30; i++) lab.append(['x'.repeat(200)])
      expect(lab.append(['x'.repeat(1000)])).toMatchObject({ ok: false, errorCode: 18 })
      await lab.acked()
      expect(Math.max(...lab.log.segments.map(({ sizeBytes }) => sizeBytes))).toBeLessThanOrEqual(1000)
      expect(lab.log.segments.length).toBe(10)
      expect((await lab.readAll()).length).toBe(30)
    })
  })
})
