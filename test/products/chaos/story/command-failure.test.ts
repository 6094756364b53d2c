import { expect, test } from 'vitest'
import { causeAmong } from '../../../../src/products/chaos/story/output.ts'

test.each([
  ['before a stack trace', '', 'Error: no table\n    at a\n    at b\n    at c\n}\n\nNode.js v22', 'Error: no table / Node.js v22'],
  ['before advice', '', 'ERROR: no table\nRun\nit\nwith\n-X', 'ERROR: no table / it / with / -X'],
  ['on standard output', 'Migrating\n[ERROR] no table', 'A new version exists', '[ERROR] no table / A new version exists'],
  ['without a word for errors', 'Migrating', 'no table', 'no table'],
  ['or nothing', '', '', ''],
])('a failed command shows its cause %s', (_, out, err, cause) => {
  expect(causeAmong({ lines: out.split('\n'), errors: err.split('\n') }).join(' / ')).toBe(cause)
})
