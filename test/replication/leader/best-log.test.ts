import { expect, test } from 'vitest'
import {
  candidatesOf,
  decideLeader,
  hasWon,
  isElectedUncleanly,
  type LogReport,
  type Reports,
} from '../../../src/replication/leader/best-log.ts'

/**
 * A digit is the epoch of a record, a dot a record whose epoch is not sent. The digit after `+` is a reached epoch without records.
 * `|` is the high watermark.
 */
function reportOf(log: string): LogReport {
  if (log === 'offer') return { ...reportOf(''), isOffer: true }
  const [records, reached = -1] = log.replace('|', '').split('+') as [string, string?]
  const recentEpochs = [...records.matchAll(/(\d)\1*/g)].map(run => ({ epoch: Number(run[1]), startOffset: run.index }))
  return { fetchOffset: records.length, reachedEpoch: Number(reached), recentEpochs, committedOffset: log.indexOf('|') }
}

/** Broker 1 is elected. A log of `-` has not been reported. */
function outcomeOf(logs: string[], { elr = [], down = [], ...o }: Partial<Reports> & { elr?: number[]; down?: number[] } = {}) {
  const outcome = decideLeader({
    state: { leader: 1, replicas: logs.map((_, i) => i + 1), isr: [1], elr },
    own: reportOf(logs[0]!),
    others: new Map(logs.flatMap((log, i) => (i === 0 || log === '-' ? [] : [[i + 1, reportOf(log)]]))),
    highWatermark: 0,
    isSuspect: true,
    expectedIds: [2, 3],
    isLate: false,
    handoverCount: 0,
    minIsr: 1,
    isLive: id => !down.includes(id),
    ...o,
  })
  return 'leaderId' in outcome ? `${outcome.leaderId} leads` : `waits for ${outcome.awaitedIds}`
}

test.each([
  ['more of the same epoch', ['11', '111', '1111'], 3],
  ['a later epoch, and fewer records', ['11111', '112', '111111'], 2],
  ['an earlier epoch, and more records', ['112', '11111', '....1'], 1],
  ['an older record that a later epoch has committed', ['12', '11+3'], 2],
  ['a later record that was never committed', ['11+3', '12'], 1],
  ['the same records, and a later epoch', ['11+2', '11+3'], 1],
  ['fewer records, and a later epoch', ['111', '11+3'], 1],
  ['records while it has none', ['', '1', '12'], 3],
  ['a log that retention has emptied', ['11', '...+5'], 2],
  ['an emptied log that knows no epoch', ['44', '...'], 2],
  ['a longer log of an earlier epoch, while it is emptied', ['...+5', '11111'], 1],
  ['a shortened log that it contains, and a complete one of that epoch', ['12', '1+3', '13'], 3],
  ['committed records that its later epoch lacks', ['1|+3', '11|'], 2],
  ['the same in an epoch that it has never seen', ['1|+3', '..2|'], 2],
  ['the same, and a log that has copied it', ['1|+3', '1|+3', '11|'], 3],
  ['committed records, while it has written in a later epoch', ['1|3', '11|'], 1],
  ['other committed records than those of a later epoch', ['', '11|+3', '12|'], 2],
  ['no records at all', ['', ''], 1],
])('the best log leads if the elected replica meets %s', (_, logs, leaderId) => {
  expect(outcomeOf(logs)).toBe(`${leaderId} leads`)
})

test.each([
  ['a better log gets the partition again', ['11', '11|11'], { elr: [2], handoverCount: 4 }, '2 leads'],
  ['it does not get it for ever', ['11', '11|11'], { elr: [2], handoverCount: 5 }, '1 leads'],
  ['it does if it has committed more', ['1', '11|11'], { elr: [2], handoverCount: 5 }, '2 leads'],
  ['it does if it has committed other records', ['12', '13|3'], { elr: [2], handoverCount: 5 }, '2 leads'],
  ['it does if a third log has committed more', ['1', '1|11', '11|'], { elr: [2, 3], handoverCount: 5 }, '2 leads'],
  ['it does if no write can succeed without it', ['11', '11|11'], { elr: [2], handoverCount: 5, minIsr: 2 }, '2 leads'],
  ['it does if its stand-in is down', ['11', '11|11', '-'], { elr: [2], down: [3], handoverCount: 5, minIsr: 2 }, '2 leads'],
  ['it does not if a third replica can stand in', ['11', '11|11', '1'], { elr: [2], handoverCount: 5, minIsr: 2 }, '1 leads'],
  ['a holder waits for a second one', ['1', '-', '1'], { elr: [2] }, 'waits for 2'],
  ['it waits also if that one is down', ['1', '-', '1'], { elr: [2], down: [2], expectedIds: [] }, 'waits for 2'],
  ['one of two other holders is enough', ['1', '-', '11'], { elr: [2, 3] }, '3 leads'],
  ['two holders do not ask a third replica', ['1', '1', '11'], { elr: [2] }, '1 leads'],
  ['the only holder waits for all replicas', ['1', '11', '-'], { down: [3] }, 'waits for 3'],
  ['an unclean election waits for those that run', ['1', '-', '-'], { down: [3], expectedIds: [] }, 'waits for 2'],
  ['it does not wait for a replica that was out of sync before', ['1', '1', '-'], { down: [3], expectedIds: [2] }, '1 leads'],
  ['a holder that offers its records does not end the wait', ['1', '-', 'offer'], { elr: [3] }, 'waits for 2'],
  ['it does not keep a third replica from winning', ['1', '11', 'offer'], { elr: [3] }, '2 leads'],
  ['it is not awaited itself', ['1', '1', 'offer'], { elr: [3] }, '1 leads'],
  ['a better log is awaited until its broker serves', ['1', '11'], { elr: [2], down: [2] }, 'waits for 2'],
  ['at the time limit, any replica that runs can win', ['1', '111', '11'], { elr: [2], down: [2], isLate: true }, '3 leads'],
  ['at the time limit, the elected replica goes on alone', ['1', '-', '-'], { elr: [2], isLate: true }, '1 leads'],
  ['a holder refutes a stored epoch', ['1|+3', '11|'], { elr: [2], isSuspect: false }, '2 leads'],
  ['records that an unclean election has dropped do not', ['1|+3', '11|'], { isSuspect: false }, '1 leads'],
  ['nor do they if the later log is emptied', ['.....|+4', '0000000000|'], { isSuspect: false }, '1 leads'],
  ['a shorter log cannot undo a commit', ['111', '1+4', '12'], { highWatermark: 3 }, '1 leads'],
  ['a longer log cannot undo a commit', ['11', '1444'], { highWatermark: 2 }, '1 leads'],
  ['a log that has committed more can win', ['11', '...3'], { highWatermark: 2 }, '2 leads'],
])('%s', (_, logs, options, outcome) => {
  expect(outcomeOf(logs, options)).toBe(outcome)
})

const LISTS = { replicas: [1, 2, 3], isr: [], elr: [], lastKnownElr: [], addingReplicas: [], removingReplicas: [] }
const STATE = { ...LISTS, partition: 0, leader: -1, leaderEpoch: 1, partitionEpoch: 4 }

test.each([
  ['in sync', { leader: 2, isr: [1, 2] }, [1], false],
  ['eligible', { elr: [1] }, [1], false],
  ['the last known leader', { lastKnownElr: [1] }, [1], false],
  ['the target of a move', { leader: 3, isr: [2, 3], removingReplicas: [3] }, [1, 2], false],
  ['out of sync', { leader: 2, isr: [2] }, [1], true],
])('the election of a replica that was %s', (_, before, isr, isUnclean) => {
  expect(isElectedUncleanly(1, { ...STATE, ...before }, { ...STATE, leader: 1, isr, partitionEpoch: 5 })).toBe(isUnclean)
})

test.each([
  ['its holders', { elr: [2] }, 1, [2]],
  ['all replicas if damage has left too few holders', { elr: [2] }, 2, [1, 2, 3]],
  ['all replicas if it has no holder', { lastKnownElr: [2] }, 1, [1, 2, 3]],
])('the best log of a partition is among %s', (_, before, minIsr, ids) => {
  expect(candidatesOf({ ...STATE, ...before }, minIsr)).toEqual(ids)
})

test.each([
  ['straight from outside has won a comparison', { isr: [2] }, 5, true],
  ['from the ISR has not', { isr: [1, 2] }, 5, false],
  ['in changes that a snapshot has skipped has not', { isr: [2] }, 7, false],
])('a replica that enters the ELR %s', (_, before, partitionEpoch, isWinner) => {
  expect(hasWon(1, { ...STATE, ...before }, { ...STATE, isr: [2], elr: [1], partitionEpoch })).toBe(isWinner)
})
