import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { type BatchSituation, LIMITS, type Limit, limitOf } from '../../../fuzz/scripts/limits.ts'
import { judge, type ScriptEvidence, type SentRecord, type SentTransaction, type Whereabouts } from '../../../fuzz/scripts/verdict.ts'

const record = (offset: number, more: Partial<SentRecord> = {}): SentRecord => {
  return { partition: 0, timestamp: offset, offset, key: 'a', isTombstone: false, transaction: undefined, ...more }
}
const inTransaction = (result: SentTransaction['result'], ...offsets: number[]): SentRecord[] => {
  const transaction = { result }
  return offsets.map(offset => record(offset, { transaction }))
}
const [first, second, tombstone] = [record(0), record(1), record(2, { isTombstone: true })]
const [committed, aborted, unknown] = [inTransaction('committed', 0), inTransaction('aborted', 0), inTransaction('unknown', 0, 1)]

interface Case extends Partial<Whereabouts>, Partial<Pick<ScriptEvidence, 'isCompacted' | 'transactionLimit' | 'lostMarkerIn'>> {
  readonly sent: readonly SentRecord[]
  readonly leader: readonly SentRecord[]
  /** Default: as the leader. */
  readonly follower?: readonly SentRecord[]
  readonly lastStableOffset?: number
  /** True if compaction has removed the records from a replica. */
  readonly wasRemoved?: boolean
}

function findingsOf({
  sent,
  leader,
  follower = leader,
  lastStableOffset = 9,
  isCompacted = false,
  transactionLimit,
  lostMarkerIn = [],
  wasRemoved = false,
  ...where
}: Case): string[] {
  const reads = [leader, follower].map((records, i) => {
    return { nodeId: i + 1, highWatermark: 9, lastStableOffset, records: records.map(each => ({ ...each, offset: each.offset! })) }
  })
  const whereaboutsOf = () => ({
    isInLeaderLog: false,
    isSetAside: true,
    wasKnown: true,
    isCompacted: wasRemoved,
    isSkipped: false,
    limit: undefined,
    ...where,
  })
  const findings = judge({ isCompacted, sent, reads: [reads], whereaboutsOf, transactionLimit, lostMarkerIn })
  return findings.map(({ what, limit }) => (limit === undefined ? what : `allowed: ${limit}`))
}

const LOST = 'an acknowledged record has left the topic'
const DIFFERENT = 'in-sync replicas deliver different records'

describe('the verdict', () => {
  test.each<[string, Case]>([
    ['nothing was written', { sent: [], leader: [] }],
    ['all records are there', { sent: [first, second], leader: [first, second] }],
    ['a record without an acknowledgement is missing', { sent: [record(0, { offset: undefined })], leader: [] }],
    ['a record without an acknowledgement is there', { sent: [record(0, { offset: undefined })], leader: [first] }],
    ['an aborted record is missing', { sent: aborted, leader: [] }],
    ['an unconfirmed transaction is missing as a whole', { sent: unknown, leader: [] }],
    ['an unconfirmed transaction is there as a whole', { sent: unknown, leader: unknown }],
    ['only the leader has compacted', { isCompacted: true, sent: [first, second], leader: [second], follower: [first, second] }],
    ['only the leader has removed a tombstone', { isCompacted: true, sent: [first, tombstone], leader: [], follower: [first, tombstone] }],
  ])('finds nothing if %s', (_, evidence) => expect(findingsOf(evidence)).toEqual([]))

  test.each<[string, Case, string[]]>([
    ['a lost record', { sent: [first, second], leader: [second] }, [LOST]],
    ['a record at another offset', { sent: [first], leader: [{ ...first, offset: 1 }] }, [LOST]],
    ['a lost committed record', { sent: committed, leader: [] }, [LOST]],
    ['a lost last value', { isCompacted: true, sent: [first, second], leader: [first] }, [LOST]],
    ['a lost key that nobody deleted', { isCompacted: true, sent: [first], leader: [] }, [LOST]],
    ['a deleted key that is back', { isCompacted: true, sent: [first, tombstone], leader: [first] }, [LOST]],
    ['a deleted key on a follower', { isCompacted: true, sent: [first, tombstone], leader: [], follower: [first] }, [DIFFERENT]],
    ['an aborted record on a follower', { sent: aborted, leader: [], follower: aborted }, [DIFFERENT]],
    ['an aborted record', { sent: aborted, leader: aborted }, ['an aborted record is delivered']],
    ['a hidden record', { sent: committed, leader: [], isInLeaderLog: true }, ['a stored record is not delivered']],
    ['half a transaction', { sent: unknown, leader: unknown.slice(1) }, ['only a part of a transaction is delivered']],
    ['a hanging transaction', { sent: committed, leader: [], isInLeaderLog: true, lastStableOffset: 0 }, ['a transaction hangs']],
    ['a duplicate', { sent: [first], leader: [first, { ...first, offset: 1 }] }, ['a record is delivered twice']],
    ['a foreign record', { sent: [], leader: [first] }, ['a record is delivered that nobody wrote']],
    ['an allowed loss', { sent: [first], leader: [], limit: 'late' }, ['allowed: late']],
    [
      'a value that gave way to a lost one',
      { isCompacted: true, sent: [first, second], leader: [], follower: [first], limit: 'late' },
      ['allowed: displaced', 'allowed: late', 'allowed: displaced'],
    ],
    ['the loss of the last copy', { sent: [first], leader: [], limit: 'lastCopy', isSetAside: false }, ['allowed: lastCopy']],
    [
      'a dropped record',
      { sent: [first], leader: [], limit: 'late', isSetAside: false },
      ['allowed: late', 'a lost record was not set aside'],
    ],
    [
      'a dropped new record',
      { sent: [first], leader: [], limit: 'late', isSetAside: false, wasKnown: false },
      ['allowed: late', 'allowed: notSetAside'],
    ],
    ['a plain record beside a lost marker', { sent: [first], leader: [], transactionLimit: 'late' }, [LOST]],
    [
      'compacted replicas that differ after a lost marker',
      { isCompacted: true, sent: aborted, leader: [], follower: aborted, lostMarkerIn: [0], wasRemoved: true },
      ['allowed: lostMarker'],
    ],
    [
      'the same in a record that compaction has kept',
      { isCompacted: true, sent: aborted, leader: [], follower: aborted, lostMarkerIn: [0] },
      [DIFFERENT],
    ],
    ['the same without compaction', { sent: aborted, leader: [], follower: aborted, lostMarkerIn: [0] }, [DIFFERENT]],
    [
      'the same in another partition',
      { isCompacted: true, sent: aborted, leader: [], follower: aborted, lostMarkerIn: [1], wasRemoved: true },
      [DIFFERENT],
    ],
  ])('names %s', (_, evidence, expected) => expect(findingsOf(evidence)).toEqual(expected))
})

describe('the limits', () => {
  const [away, running] = [[{ nodeId: 2, isAvailable: false }], [{ nodeId: 2, isAvailable: true }]]
  const loser = (harm: BatchSituation['losers'][number]['harm'], upMs = 0, nodeId = 1) => ({ nodeId, harm, upMs })
  const calm: BatchSituation = { keepers: away, losers: [], holders: [1, 2, 3], minIsr: 2, isJustTaken: false, isElectedUncleanly: false }

  test.each<[string, Partial<BatchSituation>, Limit | undefined]>([
    ['nothing has happened', {}, undefined],
    ['an old copy has waited 10 s', { losers: [loser('restore', 10_000)] }, 'late'],
    ['an old copy has waited 5 s', { losers: [loser('restore', 5000)] }, undefined],
    ['an old copy has waited beside a complete replica', { losers: [loser('restore', 10_000)], keepers: running }, undefined],
    ['an empty disk has waited 10 s', { losers: [loser('wipe', 10_000)] }, undefined],
    ['the only holder is an old copy', { losers: [loser('restore')], holders: [1] }, 'onlyHolder'],
    ['the only holder is empty', { losers: [loser('wipe')], holders: [1] }, undefined],
    ['the only holder has a damaged end, and has waited 10 s', { losers: [loser('flip', 10_000)], holders: [1] }, 'damagedLog'],
    ['one of the holders has a damaged end, and has waited 10 s', { losers: [loser('flip', 10_000)] }, undefined],
    ['two holders are old copies', { losers: [loser('restore'), loser('restore', 0, 3)] }, 'twoCopies'],
    ['two old copies meet a complete holder', { losers: [loser('restore'), loser('restore', 0, 3)], keepers: running }, undefined],
    ['one holder is old, and one is empty', { losers: [loser('restore'), loser('wipe', 0, 3)] }, undefined],
    ['both copies were wiped', { losers: [loser('wipe'), loser('wipe', 0, 2)], keepers: [], isJustTaken: true }, 'lastCopy'],
    ['there was one copy instead of two', { losers: [loser('wipe')], keepers: [], isJustTaken: true }, undefined],
    ['a third copy was truncated', { losers: [loser('wipe'), loser('wipe', 0, 2)], keepers: [] }, undefined],
    ['an unclean election misses the batch', { isElectedUncleanly: true }, 'unclean'],
    ['an unclean election can find the batch', { isElectedUncleanly: true, keepers: running }, undefined],
  ])('%s', (_, situation, limit) => expect(limitOf({ ...calm, ...situation })).toBe(limit))

  test('each is a sentence of the manual', () => {
    const pages = ['disasters', 'reliability'].map(page =>
      readFileSync(new URL(`../../../docs/operate/${page}.md`, import.meta.url), 'utf8'),
    )
    const manual = pages.join(' ').replaceAll(/\s+/g, ' ')
    expect(Object.values(LIMITS).filter(sentence => !manual.includes(sentence))).toEqual([])
  })
})
