import { expect, test } from 'vitest'
import { RealClock } from '../../../src/env/real/clock.ts'
import { LeaderEpochs } from '../../../src/log/state/epochs.ts'
import { LongestLogSearch } from '../../../src/replication/leader/longest-log.ts'

/** A digit is the epoch of a record, a dot a record whose epoch is not sent. The digit after `+` is an epoch without records. */
function endOf(log: string) {
  const records = log.replace('+', '')
  const recentEpochs = [...records.matchAll(/(\d)\1*/g)].map(run => ({ epoch: Number(run[1]), startOffset: run.index }))
  return { fetchOffset: log.split('+')[0]!.length, lastFetchedEpoch: Number(log.at(-1)), recentEpochs }
}

function winnerOf(leader: string, others: string[], describe = endOf) {
  const winners: string[] = []
  const search = new LongestLogSearch({
    clock: new RealClock(),
    untilMs: 0,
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
