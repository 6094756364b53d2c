// The records that a share group has in delivery.
import { describe, expect, test } from 'vitest'
import {
  ACCEPT,
  ACKNOWLEDGED,
  type AcquiredRange,
  type Acquisition,
  ARCHIVED,
  ARCHIVING,
  AVAILABLE,
  GAP,
  InFlight,
  REJECT,
  RELEASE,
  RENEW,
  type ShareLimits,
} from '../../../src/broker/share-delivery/in-flight.ts'
import { SeededRandom } from '../../../src/env/virtual/random.ts'
import { errorName } from '../../../src/protocol/errors.ts'
import { testSeries } from '../../series.ts'

const LIMITS = { maxInFlight: 100, maxDeliveries: 5, hasDeadLetters: false }

/** Batches of ten records. */
function batches(from: number, to: number) {
  const found = []
  for (let firstOffset = from; firstOffset <= to; firstOffset += 10) found.push({ firstOffset, lastOffset: Math.min(firstOffset + 9, to) })
  return found
}

const wanting: Acquisition = {
  memberId: 'a',
  lockedUntil: 1000,
  fetchOffset: 0,
  batches: batches(0, 49),
  aborted: [],
  maxRecords: 500,
  isStrict: false,
  batchSize: 500,
}

const text = (ranges: readonly AcquiredRange[]) =>
  ranges.map(({ firstOffset, lastOffset, deliveryCount }) => `${firstOffset}-${lastOffset}×${deliveryCount}`).join(' ')

class Reader {
  readonly records: InFlight
  readonly #limits: ShareLimits
  #write = 0

  constructor(records = new InFlight({ startOffset: 0, runs: [] }, LIMITS), limits: ShareLimits = LIMITS) {
    this.records = records
    this.#limits = limits
  }
  take(memberId: string, o: Partial<Acquisition> = {}): string {
    return text(this.records.acquire({ ...wanting, memberId, ...o }, this.#limits))
  }
  answer(memberId: string, firstOffset: number, lastOffset: number, ...acknowledgeTypes: number[]): string {
    const write = ++this.#write
    const o = { memberId, write, renewedUntil: 5000 }
    const { errorCode } = this.records.acknowledge([{ firstOffset, lastOffset, acknowledgeTypes }], o, this.#limits)
    this.records.stored(write, true)
    return errorName(errorCode)
  }
}

test('each record goes to one member, and is done when it is accepted', () => {
  const reader = new Reader()
  expect(reader.take('a', { maxRecords: 12 })).toBe('0-19×1')
  expect(reader.take('b', { maxRecords: 5, isStrict: true })).toBe('20-24×1')
  expect(reader.answer('b', 0, 3, ACCEPT)).toBe('INVALID_RECORD_STATE')
  expect(reader.answer('a', 0, 19, ACCEPT)).toBe('NONE')
  expect(reader.records.startOffset).toBe(20)
  expect(reader.answer('a', 0, 19, ACCEPT)).toBe('NONE')
  expect(reader.answer('b', 20, 30, ACCEPT)).toBe('INVALID_REQUEST')
  expect(reader.take('a')).toBe('25-49×1')
})

test('released records are delivered again, rejected ones are not', () => {
  const reader = new Reader()
  reader.take('a', { batches: batches(0, 3) })
  expect(reader.answer('a', 0, 3, ACCEPT, RELEASE, REJECT, RELEASE)).toBe('NONE')
  expect(reader.records.toStore()).toEqual({
    startOffset: 1,
    doneCount: 1,
    runs: [
      { firstOffset: 1, lastOffset: 1, deliveryState: AVAILABLE, deliveryCount: 1 },
      { firstOffset: 2, lastOffset: 2, deliveryState: ARCHIVED, deliveryCount: 1 },
      { firstOffset: 3, lastOffset: 3, deliveryState: AVAILABLE, deliveryCount: 1 },
    ],
  })
  expect(reader.take('b', { batches: batches(0, 3) })).toBe('1-1×2 3-3×2')
})

test('an acknowledgement that could not be stored leaves the lock as it is', () => {
  const { records } = new Reader()
  records.acquire(wanting, LIMITS)
  const accepted = [{ firstOffset: 0, lastOffset: 49, acknowledgeTypes: [ACCEPT] }]
  const accept = (write: number) => records.acknowledge(accepted, { memberId: 'a', write, renewedUntil: undefined }, LIMITS).errorCode
  expect(errorName(accept(1))).toBe('NONE')
  expect(errorName(accept(2))).toBe('INVALID_RECORD_STATE')
  expect(records.release({ now: 2000 }, LIMITS)).toBe(false)
  records.stored(1, false)
  expect(errorName(accept(3))).toBe('NONE')
  records.stored(3, true)
  expect(records.startOffset).toBe(50)
})

test('a lock that is over frees the records, unless it was renewed', () => {
  const reader = new Reader()
  reader.take('a', { batches: batches(0, 9) })
  expect(reader.answer('a', 5, 9, RENEW)).toBe('NONE')
  expect(reader.records.nextExpiry).toBe(1000)
  expect(reader.records.release({ now: 1000 }, LIMITS)).toBe(true)
  expect(reader.records.nextExpiry).toBe(5000)
  expect(reader.take('b', { batches: batches(0, 9) })).toBe('0-4×2')
})

test('records that fail often come in ever smaller numbers, and in the end are given up', () => {
  const reader = new Reader()
  const rounds: string[] = []
  for (let round = 0; round < 24 && reader.records.startOffset < 8; round++) {
    rounds.push(reader.take('a', { batches: batches(0, 7) }))
    reader.records.release({ memberId: 'a' }, LIMITS)
  }
  expect(rounds.slice(0, 5)).toEqual(['0-7×1', '0-7×2', '0-7×3', '0-3×4', '0-0×5'])
  expect(reader.records.startOffset).toBe(8)
})

test.each([
  { name: 'halve with each delivery', isStrict: false, maxRecords: 512, lastOffsets: [255, 127, 63, 31, 0] },
  { name: 'keep to a strict limit', isStrict: true, maxRecords: 100, lastOffsets: [99, 99, 63, 31, 0] },
])('the late deliveries of a large batch $name', ({ isStrict, maxRecords, lastOffsets }) => {
  const limits = { ...LIMITS, maxInFlight: 1000, maxDeliveries: 10 }
  const records = new InFlight({ startOffset: 0, runs: [] }, limits)
  const fail = (o: Partial<Acquisition>) => {
    const taken = records.acquire({ ...wanting, batches: [{ firstOffset: 0, lastOffset: 511 }], ...o }, limits)
    records.release({ memberId: 'a' }, limits)
    return taken.at(-1)!.lastOffset
  }
  for (let round = 0; round < 5; round++) expect(fail({})).toBe(511)
  expect(lastOffsets.map(() => fail({ isStrict, maxRecords }))).toEqual(lastOffsets)
})

test('no more than the limit are in delivery', () => {
  const reader = new Reader()
  expect(reader.take('a', { batches: batches(0, 199) })).toBe('0-99×1')
  expect(reader.records.fetchOffset(LIMITS)).toBe(undefined)
  reader.answer('a', 50, 59, RELEASE)
  expect(reader.records.fetchOffset(LIMITS)).toBe(50)
  reader.answer('a', 0, 9, ACCEPT)
  expect(reader.take('b', { fetchOffset: 50, batches: batches(50, 199) })).toBe('50-59×2 100-109×1')
})

test('compacted, deleted and aborted records are left out', () => {
  const reader = new Reader()
  reader.take('a', { batches: batches(0, 19) })
  reader.records.release({ memberId: 'a' }, LIMITS)
  const aborted = [{ firstOffset: 20, lastOffset: 29 }]
  expect(reader.take('b', { batches: batches(10, 39), aborted })).toBe('10-19×2 30-39×1')
  expect(reader.records.startOffset).toBe(10)
  reader.records.startAt(35)
  expect(reader.records.startOffset).toBe(35)
  expect(reader.answer('b', 10, 39, ACCEPT)).toBe('NONE')
  expect(reader.records.startOffset).toBe(40)
})

test('long ranges end where a batch ends', () => {
  expect(new Reader().take('a', { batchSize: 15 })).toBe('0-19×1 20-39×1 40-49×1')
})

describe('random members', () => {
  testSeries(Array.from({ length: 100 }, (_, seed) => seed))('never share a record, and a new leader goes on (seed %i)', seed => {
    const random = new SeededRandom(seed, 'members')
    const size = 200
    const last = new Map<number, string>()
    const accepted = new Set<number>()
    const deliveries = new Map<number, number>()
    let reader = new Reader()
    for (let now = 0; now < 3000 && reader.records.startOffset < size; now++) {
      const memberId = `m${random.integer(3)}`
      const { records } = reader
      const fetchOffset = records.fetchOffset(LIMITS)
      if (fetchOffset !== undefined && fetchOffset < size && random.integer(3) > 0) {
        const o = {
          fetchOffset,
          batches: batches(fetchOffset - (fetchOffset % 10), size - 1),
          maxRecords: 1 + random.integer(30),
          isStrict: random.integer(2) === 0,
        }
        for (const { firstOffset, lastOffset, deliveryCount } of records.acquire(
          { ...wanting, ...o, memberId, lockedUntil: now + 20 },
          LIMITS,
        )) {
          for (let offset = firstOffset; offset <= lastOffset; offset++) {
            expect(accepted.has(offset), `${offset} is done`).toBe(false)
            expect(last.get(offset), `${offset} is locked`).toBe(undefined)
            expect(deliveryCount).toBeLessThanOrEqual(LIMITS.maxDeliveries)
            deliveries.set(offset, deliveryCount)
            last.set(offset, memberId)
          }
        }
      }
      const own = [...last].flatMap(([offset, owner]) => (owner === memberId ? [offset] : []))
      for (const offset of own.slice(0, random.integer(own.length + 1))) {
        const type = [ACCEPT, ACCEPT, RELEASE][random.integer(3)]!
        expect(reader.answer(memberId, offset, offset, type)).toBe('NONE')
        last.delete(offset)
        if (type === ACCEPT) accepted.add(offset)
      }
      if (random.integer(20) === 0) {
        records.release({ memberId }, LIMITS)
        for (const offset of own) last.delete(offset)
      }
      // The leader changes: all locks are over.
      if (random.integer(50) === 0) {
        reader = new Reader(new InFlight(records.toStore(), LIMITS))
        last.clear()
      } else if (records.release({ now }, LIMITS)) for (const [offset] of [...last]) if (!isLocked(records, offset)) last.delete(offset)
    }
    expect(reader.records.startOffset).toBe(size)
    for (let offset = 0; offset < size; offset++)
      expect(accepted.has(offset) || deliveries.get(offset) === LIMITS.maxDeliveries, `${offset} was given up early`).toBe(true)
  })
})

/** Whether a member holds the record: it is neither stored as available nor done, and cannot be acquired. */
function isLocked(records: InFlight, offset: number): boolean {
  const probe = records.acknowledge(
    [{ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [ACCEPT] }],
    { memberId: 'nobody', write: -1, renewedUntil: undefined },
    LIMITS,
  )
  return probe.errorMessage === 'Member is not the owner of batch record'
}

test('the state that is stored has nothing of the locks', () => {
  const reader = new Reader()
  reader.take('a')
  expect(reader.records.toStore()).toEqual({ startOffset: 0, doneCount: 0, runs: [] })
  reader.answer('a', 10, 19, ACCEPT)
  const stored = reader.records.toStore()
  expect(stored).toEqual({
    startOffset: 0,
    doneCount: 10,
    runs: [{ firstOffset: 10, lastOffset: 19, deliveryState: ACKNOWLEDGED, deliveryCount: 1 }],
  })
  expect(new Reader(new InFlight(stored, LIMITS)).take('b')).toBe('0-9×1 20-49×1')
})

describe('in a group with a dead letter topic', () => {
  const limits = { ...LIMITS, maxDeliveries: 2, hasDeadLetters: true }
  const begin = () => new Reader(new InFlight({ startOffset: 0, runs: [] }, limits), limits)

  test('a record that fails is not delivered again, and counts as open until it is in that topic', () => {
    const reader = begin()
    reader.take('a', { batches: batches(0, 3) })
    expect(reader.answer('a', 0, 3, REJECT, ACCEPT, RELEASE, GAP)).toBe('NONE')
    expect(reader.take('b', { batches: batches(0, 3) })).toBe('2-2×2')
    expect(reader.records.failed).toEqual({ firstOffset: 0, lastOffset: 0, deliveryCount: 1, isRejected: true })
    expect(reader.records.toStore()).toMatchObject({ startOffset: 0, doneCount: 2 })
    reader.records.deadLettersWritten({ firstOffset: 0, lastOffset: 0 })
    expect(reader.records.startOffset).toBe(2)
    expect(reader.records.failed).toBe(undefined)
    reader.records.release({ memberId: 'b' }, limits)
    expect(reader.records.failed).toEqual({ firstOffset: 2, lastOffset: 2, deliveryCount: 2, isRejected: false })
    reader.records.deadLettersWritten({ firstOffset: 2, lastOffset: 2 })
    expect(reader.records.startOffset).toBe(4)
  })

  test('a record that waits for that topic does not hold up those behind it, of which a limited number is in delivery', () => {
    const reader = begin()
    reader.take('a', { batches: batches(0, 0) })
    reader.answer('a', 0, 0, REJECT)
    for (let offset = 1; offset < 500; offset++) {
      expect(reader.take('a', { fetchOffset: offset, batches: batches(offset, offset) })).toBe(`${offset}-${offset}×1`)
      reader.answer('a', offset, offset, ACCEPT)
    }
    expect(reader.take('a', { fetchOffset: 500, batches: batches(500, 999) })).toBe('500-599×1')
    expect(reader.records.fetchOffset(limits)).toBe(undefined)
  })

  test('a new leader goes on with the records that have failed', () => {
    const reader = begin()
    reader.take('a', { batches: batches(0, 9) })
    reader.answer('a', 2, 4, REJECT)
    const stored = reader.records.toStore()
    expect(stored.runs).toEqual([{ firstOffset: 2, lastOffset: 4, deliveryState: ARCHIVING, deliveryCount: 1 }])
    const later = new Reader(new InFlight(stored, limits), limits)
    expect(later.records.failed).toEqual({ firstOffset: 2, lastOffset: 4, deliveryCount: 1, isRejected: true })
    expect(later.take('b', { batches: batches(0, 9) })).toBe('0-1×1 5-9×1')
  })

  test('a rejection that could not be stored leaves the record with its member', () => {
    const { records } = begin()
    records.acquire({ ...wanting, batches: batches(0, 0) }, limits)
    const rejected = [{ firstOffset: 0, lastOffset: 0, acknowledgeTypes: [REJECT] }]
    records.acknowledge(rejected, { memberId: 'a', write: 1, renewedUntil: undefined }, limits)
    expect(records.failed).toBe(undefined)
    records.stored(1, false)
    expect([records.failed, records.nextExpiry]).toEqual([undefined, wanting.lockedUntil])
  })

  test('a record that fails while others are written is not taken for one of them', () => {
    const reader = begin()
    reader.take('a', { batches: batches(0, 9) })
    reader.answer('a', 5, 6, REJECT)
    reader.answer('a', 2, 2, REJECT)
    reader.records.deadLettersWritten({ firstOffset: 5, lastOffset: 6 })
    expect(reader.records.failed).toMatchObject({ firstOffset: 2, lastOffset: 2 })
  })

  test('while the topic takes no records, no more than the limit are in delivery', () => {
    const reader = begin()
    for (let from = 0; from < 300; from += 10) {
      const at = reader.records.fetchOffset(limits)
      if (at === undefined) break
      reader.take('a', { fetchOffset: at, batches: batches(at, 299), maxRecords: 10 })
      expect(reader.answer('a', at, at + 9, REJECT)).toBe('NONE')
    }
    expect(reader.records.endOffset).toBe(limits.maxInFlight)
    expect(reader.records.toStore().runs).toHaveLength(1)
    reader.records.deadLettersWritten({ firstOffset: 0, lastOffset: 49 })
    expect(reader.records.fetchOffset(limits)).toBe(100)
  })
})
