import { expect, test } from 'vitest'
import { RealClock } from '../../../src/env/real/clock.ts'
import { LeaderEpochs } from '../../../src/log/state/epochs.ts'
import { LongestLogSearch, type SearchReason, searchReasonOf } from '../../../src/replication/leader/longest-log.ts'

/** A digit is the epoch of a record, a dot a record whose epoch is not sent. The digit after `+` is an epoch without records. */
function endOf(log: string) {
  const records = log.replace('+', '')
  const recentEpochs = [...records.matchAll(/(\d)\1*/g)].map(run => ({ epoch: Number(run[1]), startOffset: run.index }))
  return { logStartOffset: 0, fetchOffset: log.split('+')[0]!.length, lastFetchedEpoch: Number(log.at(-1)), recentEpochs }
}

function winnerOf(leader: string, others: string[], describe = endOf, reason: SearchReason = 'doubted') {
  const winners: string[] = []
  const search = new LongestLogSearch({
    clock: new RealClock(),
    untilMs: 0,
    reason,
    awaitsFenced: true,
    log: { logStartOffset: 0, logEndOffset: leader.length, epochs: new LeaderEpochs(endOf(`${leader}+9`).recentEpochs) },
    followers: new Map(others.map((_, id) => [id, { isLive: true }])),
    found: id => winners.push(id === undefined ? leader : others[id]!),
  })
  for (const [id, log] of others.entries()) search.heard(id, describe(log))
  return winners.join()
}

test.each([
  ['more of the same epoch', '11', ['111', '1111'], '1111'],
  ['later epochs', '11', ['111', '11123'], '11123'],
  ['a later epoch that begins at its end', '11', ['112'], '112'],
  ['committed records behind its end', '11', ['...3'], '...3'],
  ['a former leader with a long end that was never committed', '11', ['111111', '1112'], '1112'],
  ['a former leader that diverges earlier', '111', ['11222'], '111'],
  ['a former leader of an earlier epoch', '112', ['11111', '....1'], '112'],
  ['an epoch without records', '11', ['111+5', '1111'], '1111'],
  ['no longer log', '11', ['1', '11+2'], '11'],
  ['records while it has none', '', ['1', '12'], '12'],
])('a leader meets %s', (_, leader, others, winner) => {
  expect(winnerOf(leader, others)).toBe(winner)
})

test('a follower that sends no epochs wins only with more of the same epoch', () => {
  expect(winnerOf('11', ['111', '1222'], log => ({ ...endOf(log), recentEpochs: [] }))).toBe('111')
})

test.each([
  ['records while it has none', '', ['1', '11'], '11'],
  ['a shorter log with a later epoch', '11111', ['112', '111111'], '112'],
  ['a longer log with an earlier epoch', '112', ['11111'], '112'],
  ['an equal log', '11', ['11+5'], '11'],
  ['an empty log of a later leader', '1', ['+5'], '1'],
])('an uncleanly elected leader meets %s', (_, leader, others, winner) => {
  expect(winnerOf(leader, others, endOf, 'unclean')).toBe(winner)
})

test.each([
  ['11', '...+5'],
  ['111', '111'],
])('a log that retention has emptied beats only logs that end before it: %s', (leader, winner) => {
  expect(winnerOf(leader, ['...+5'], log => ({ ...endOf(log), logStartOffset: 3 }), 'unclean')).toBe(winner)
})

test.each([
  ['in sync', { leader: 2, isr: [1, 2] }, undefined],
  ['eligible', { elr: [1] }, undefined],
  ['the target of a move', { leader: 3, isr: [3], removingReplicas: [3] }, undefined],
  ['the origin of a cancelled move', { leader: 3, isr: [3], addingReplicas: [3] }, 'unclean'],
  ['the last known leader', { lastKnownElr: [1] }, 'doubted'],
  ['out of sync', { leader: 2, isr: [2] }, 'unclean'],
  ['found by a search, under a controller of 0.5.0', { leader: 2, isr: [2], electsUncleanly: false }, 'doubted'],
  ['out of sync some changes ago', { partitionEpoch: 2 }, 'doubted'],
])('the reason for a search by a new leader that was %s', (_, before, reason) => {
  const lists = { replicas: [1, 2], isr: [], elr: [], lastKnownElr: [], addingReplicas: [], removingReplicas: [] }
  const state = { ...lists, partition: 0, leader: -1, leaderEpoch: 1, partitionEpoch: 4 }
  expect(
    searchReasonOf({ ...state, ...before }, { ...state, leader: 1, isr: [1], partitionEpoch: 5 }, { electsUncleanly: true, ...before }),
  ).toBe(reason)
})
