import { describe, expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import type { RemoteLoad } from '../../../src/log/remote/remote-log.ts'
import { KafkaError } from '../../../src/protocol/errors.ts'
import { encodeBatch } from '../../../src/protocol/records.ts'
import { encodeTxnMarker } from '../../../src/protocol/txn-marker.ts'
import { recordOf, values } from '../lab.ts'
import { TIERING, TieredLab } from './tiered-lab.ts'

const ALL = Array.from({ length: 30 }, (_, i) => `${i}`.padEnd(30))
const STORAGE_ERROR = { name: 'KafkaError', code: 56 }

/** Runs the body with a log of 30 records, five to a segment. The last segment is not archived. */
function withRemote(body: (lab: TieredLab) => Promise<void>, o: ConstructorParameters<typeof TieredLab>[1] = {}): Promise<void> {
  const lab = new TieredLab(1, o)
  return lab.run(async () => {
    await lab.open()
    for (const [i, value] of ALL.entries()) lab.append([value], { leaderEpoch: i < 12 ? 0 : 3 })
    await lab.acked()
    await lab.copy()
    await body(lab)
    expect(lab.failures).toEqual([])
  })
}

function readAt({ log }: TieredLab, offset: number, maxBytes = 1) {
  return (async () => log.read({ offset, endOffset: log.logEndOffset, maxBytes, minOneBatch: true }))()
}

function ended(load: RemoteLoad | KafkaError | undefined): Promise<void> {
  if (load === undefined || load instanceof KafkaError) throw new Error(`no load has begun: ${load}`)
  return new Promise(resolve => load.wait(resolve))
}

function beginTransaction({ log }: TieredLab): void {
  const records = [recordOf('x')]
  const open = encodeBatch({ records, codec: 0, producerId: 7, producerEpoch: 0, baseSequence: 0, transactional: true })
  log.appendAsLeader(open, { leaderEpoch: 3, origin: 'client' })
}

test('an aborted transaction is found if the log changes to another copy between its record and its marker', () =>
  withRemote(async lab => {
    beginTransaction(lab)
    const marker = encodeTxnMarker({ producerId: 7, producerEpoch: 0, coordinatorEpoch: 0, committed: false, timestamp: 0 })
    lab.log.appendAsLeader(marker, { leaderEpoch: 3, origin: 'coordinator' })
    for (const value of ALL) lab.append([value], { leaderEpoch: 3 })
    await lab.acked()
    await lab.copy()
    await lab.expireLocal()
    const at = lab.copies.findIndex(({ description }) => description.aborted.length > 0)
    const copy = lab.copies[at]!
    lab.copies.splice(at, 1, { ...copy, endOffset: 31 }, { ...copy, key: 'of another leader', baseOffset: 31 })
    expect(lab.log.localStartOffset).toBeGreaterThan(31)
    expect(await lab.log.abortedWithin({ startOffset: 30, endOffset: 31 })).toMatchObject([{ firstOffset: 30, lastOffset: 31 }])
  }))

describe('local retention', () => {
  test('takes only segments with a copy, and the log start stays', () =>
    withRemote(async lab => {
      lab.copies.splice(2)
      expect(await lab.expireLocal()).toBe(2)
      expect([lab.log.logStartOffset, lab.log.localStartOffset, (await lab.segmentFiles()).length]).toEqual([0, 10, 4])
      await lab.crash({ power: true })
      expect([lab.verdict, lab.log.logStartOffset, lab.log.localStartOffset]).toEqual(['clean', 0, 10])
      expect(values(await lab.readAll())).toEqual(ALL)
      expect(lab.log.epochs.endOffsetFor(0)).toEqual({ epoch: 0, endOffset: 12 })
    }))

  test.each(['away', 'unknown'] as const)('takes nothing while the source is %s', source =>
    withRemote(async lab => {
      lab.source = source
      expect(await lab.expireLocal()).toBe(0)
      expect(await lab.log.tiers.deleteLocal(30)).toBe(0)
    }),
  )

  test('takes nothing if the first local segment has no copy', () =>
    withRemote(async lab => {
      lab.copies.shift()
      expect(await lab.expireLocal()).toBe(0)
    }))

  test('takes nothing with remote.log.copy.disable', () =>
    withRemote(async lab => expect(await lab.expireLocal()).toBe(0), { config: { tiering: { ...TIERING, isCopyDisabled: true } } }))

  test('keeps the records of a transaction until its marker has a copy too', () =>
    withRemote(async lab => {
      beginTransaction(lab)
      for (const value of ALL) lab.append([value], { leaderEpoch: 3 })
      await lab.acked()
      await lab.copy()
      await lab.log.tiers.remote.refresh()
      await lab.log.tiers.deleteLocal(lab.log.logEndOffset)
      expect(lab.log.localStartOffset).toBe(30)
    }))

  test('a leader closes an active segment that is past it, so that a quiet partition leaves the disk', () =>
    withRemote(async lab => {
      await lab.expireLocal({ mayRoll: true })
      await lab.copy()
      await lab.expireLocal({ mayRoll: true })
      await lab.reopen()
      expect([lab.log.localStartOffset, await lab.segmentFiles()]).toEqual([30, []])
      expect(values(await lab.readAll())).toEqual(ALL)
    }))
})

describe('retention of the whole log', () => {
  test('counts the remote segments, and takes them first', () =>
    withRemote(
      async lab => {
        await lab.expireLocal()
        await lab.log.deleteExpiredSegments(30, 0)
        expect([lab.log.logStartOffset, lab.log.localStartOffset, lab.log.leaderEpochAt(14)]).toEqual([15, 25, -1])
      },
      { config: { retentionBytes: 1400 } },
    ))

  test('does not take remote records of unknown age, nor old ones after them', () =>
    withRemote(
      async lab => {
        await lab.expireLocal()
        lab.source = 'unknown'
        expect(await lab.log.deleteExpiredSegments(30, Number.MAX_SAFE_INTEGER)).toBe(0)
        lab.source = 'well'
        await lab.log.deleteExpiredSegments(30, Number.MAX_SAFE_INTEGER)
        expect([lab.log.logStartOffset, lab.log.localStartOffset]).toEqual([30, 30])
      },
      { config: { retentionMs: 1000 } },
    ))

  test('without tiered storage the log starts on the disk again, but only if the deletion was allowed', () =>
    withRemote(async lab => {
      await lab.expireLocal()
      lab.log.configure({ ...lab.config, tiering: undefined })
      await lab.log.deleteSegmentsBelowStart(0)
      expect(lab.log.logStartOffset).toBe(0)
      lab.log.configure({ ...lab.config, tiering: undefined, dropsRemote: true })
      await lab.until(() => lab.log.logStartOffset === 25)
      expect((await lab.reopen()).logStartOffset).toBe(25)
    }))
})

describe('reading remote records', () => {
  test.each(['away', 'unknown'] as const)('fails with a retriable error while the source is %s, and goes on afterwards', source =>
    withRemote(async lab => {
      await lab.expireLocal()
      await lab.reopen()
      lab.source = source
      await expect(readAt(lab, 7)).rejects.toMatchObject(STORAGE_ERROR)
      await expect(lab.log.offsetForTimestamp(0, 30)).rejects.toMatchObject(STORAGE_ERROR)
      await ended(lab.log.tiers.prepare(7))
      expect(lab.log.tiers.prepare(7)).toMatchObject(STORAGE_ERROR)
      expect((await readAt(lab, 25)).nextOffset).toBe(26)
      lab.source = 'well'
      await sleep(lab.env.clock, 1000)
      await ended(lab.log.tiers.prepare(7))
      expect([lab.log.tiers.prepare(7), lab.log.read({ offset: 7, endOffset: 30, maxBytes: 1, minOneBatch: true })]).toMatchObject([
        undefined,
        { nextOffset: 8 },
      ])
    }),
  )

  test('a read whose segment leaves the disk meanwhile gets its records or a retriable error, and never nothing', async () => {
    const outcomes = new Set<unknown>()
    for (let delayMs = 0; delayMs < 12; delayMs++) {
      await withRemote(async lab => {
        await lab.reopen()
        await lab.log.tiers.remote.refresh()
        const deleted = lab.log.tiers.deleteLocal(30)
        await sleep(lab.env.clock, delayMs / 4)
        outcomes.add(
          await readAt(lab, 2).then(
            ({ nextOffset }) => nextOffset,
            (error: KafkaError) => error.name,
          ),
        )
        await deleted
      })
    }
    expect([...outcomes].filter(outcome => outcome !== 'KafkaError')).toEqual([3])
  })

  test('a node without tiered storage keeps the log start, and says what it lacks', () =>
    withRemote(async lab => {
      await lab.expireLocal()
      lab.remote = () => undefined
      await lab.reopen()
      await lab.log.deleteExpiredSegments(30, 0)
      expect(lab.log.logStartOffset).toBe(0)
      await expect(readAt(lab, 7)).rejects.toThrow('--archive')
    }))

  test('no flipped bit in a copy reaches a reader, or makes it skip a record', () =>
    withRemote(async lab => {
      await lab.expireLocal()
      const { bytes } = lab.copies[1]!
      for (let at = 0; at < bytes.length; at++) {
        bytes[at]! ^= 1 << (at % 8)
        await expect(readAt(lab, 5), `byte ${at}`).rejects.toMatchObject(STORAGE_ERROR)
        bytes[at]! ^= 1 << (at % 8)
      }
    }))

  test('offsets that compaction has removed are passed over, up to the disk', () =>
    withRemote(async lab => {
      await lab.expireLocal()
      for (const at of [3, 4]) Object.assign(lab.copies[at]!, { sizeBytes: at === 3 ? lab.copies[at]!.sizeBytes / 5 : 0 })
      expect((await readAt(lab, 16)).nextOffset).toBe(26)
    }))

  test('each byte is requested once, for readers that are close to each other', () =>
    withRemote(async lab => {
      await lab.expireLocal()
      await Promise.all([lab.readAll(1), lab.readAll(200)])
      expect(lab.readCount).toBe(5)
    }))

  test('many readers take turns within the budget, and all get their records', () =>
    withRemote(
      async lab => {
        await lab.expireLocal()
        const { blocks } = lab.storage
        const readers = [0, 5, 10, 15, 20].map(async offset => {
          await ended(lab.log.tiers.prepare(offset))
          await sleep(lab.env.clock, 100)
          expect([lab.log.tiers.prepare(offset), blocks.sizeBytes <= blocks.maxBytes]).toEqual([undefined, true])
          // The first reader never comes back.
          if (offset > 0) await readAt(lab, offset, 1000)
        })
        await Promise.all(readers)
      },
      { cacheBytes: 80_000 },
    ))
})

test('a truncation into the remote records empties both tiers, and keeps the log start', () =>
  withRemote(async lab => {
    await lab.expireLocal()
    await lab.log.setLogStartOffset(3)
    await lab.log.truncateTo(12)
    const { logStartOffset, localStartOffset, logEndOffset, epochs } = await lab.crash({ power: true })
    expect([logStartOffset, localStartOffset, logEndOffset, epochs.entries, lab.verdict]).toEqual([3, 3, 3, [], 'clean'])
  }))

test.each(['all', 'none'])(
  'a follower with %s of its records on the disk begins at the local start, and no power cut moves its log start',
  async local => {
    for (let delayMs = 0, isDone = false; !isDone; delayMs += 1) {
      await withRemote(async lab => {
        if (local === 'none') {
          await lab.expireLocal({ mayRoll: true })
          await lab.copy()
          await lab.expireLocal()
        }
        const epochs = [{ epoch: 4, startOffset: 0 }]
        void lab.log.tiers
          .beginAt({ logStartOffset: 0, localStartOffset: 90, epochs, producers: Buffer.alloc(0) })
          .then(() => (isDone = true))
        await sleep(lab.env.clock, delayMs)
        const log = await lab.crash({ power: true })
        expect([log.logStartOffset, lab.verdict === 'corrupt']).toEqual([0, false])
        if (isDone || log.localStartOffset > 30)
          expect([log.localStartOffset, log.logEndOffset, log.epochs.entries]).toEqual([90, 90, epochs])
      })
    }
  },
)
