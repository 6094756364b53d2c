import { expect, test } from 'vitest'
import { eventsOf, type LogEvent } from '../../../../src/products/chaos/story/events.ts'
import { withIdsOfTransactions } from '../../../../src/products/chaos/story/state-story.ts'

test('a write without an id belongs to the inputs of its transaction, and to no others', () => {
  const lines = ['a BEGIN', 'a UPDATE', 'b UPDATE', 'a INSERT 7', 'a COMMIT', 'a UPDATE']
  const events = lines.map((line, atMs): LogEvent => {
    const [connection, sql = '', ...ids] = line.split(' ')
    return { type: 'statement', process: 'copy-1', atMs, connection, sql, ids, subject: /UPDATE|INSERT/.exec(sql)?.[0] }
  })
  expect(eventsOf(withIdsOfTransactions(events), 'statement').map(({ ids }) => String(ids))).toEqual(['', '7', '', '7', '', ''])
})
