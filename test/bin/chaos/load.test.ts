import { expect, test } from 'vitest'
import { busyText } from '../../../bin/commands/chaos/load.ts'

const since = (idle: number, active: number) => ({ idle: 9000 + idle, active: 100 + active })

test.each([
  ['time to spare', since(30, 70), since(50, 50), undefined],
  ['no counters for its cores', since(0, 0), since(50, 50), undefined],
  ['busy cores', since(2, 98), since(50, 50), expect.stringContaining('too busy for --jobs 4: its cores')],
  ['a busy thread', since(80, 20), since(2, 98), expect.stringContaining("the brokers' thread")],
])('the load of a machine with %s is judged', (_, cores, thread, text) => {
  expect(busyText(4, { before: { cores: since(0, 0), thread: since(0, 0) }, after: { cores, thread } })).toEqual(text)
})
