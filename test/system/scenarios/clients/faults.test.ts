import { expect, test } from 'vitest'
import { hasStoppedAtTruncation } from './faults.ts'

const CUT = JSON.stringify({ event: 'cut a log to follow its leader', topic: 'orders', partition: 0 })
const stopAt = (folder: string) => JSON.stringify({ event: 'stopped on failure', cause: `EnvError: read /data/logs/${folder}/0.log: EIO` })

test.each([
  ['a failed read of the log that it truncates', [CUT, stopAt('orders-0')], true],
  ['a failed read of another log', [CUT, stopAt('orders-1')], false],
  ['a failed read without a truncation', [stopAt('orders-0')], false],
  ['a truncation without a stop', [CUT], false],
])('a node whose reads fail is started again only after the stop that the manual names: %s', (_, lines, isExcused) => {
  expect(hasStoppedAtTruncation(lines.join('\n'))).toBe(isExcused)
})
