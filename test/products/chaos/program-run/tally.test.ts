import { expect, test } from 'vitest'
import { insertInOrder, type Sent } from '../../../../src/products/chaos/program-run/tally.ts'

/** The letter of an id names its partition, and the digit is its offset. */
test.each([
  ['a0 a2 b0 a1 b1', 'a0 a1 a2 b0 b1'],
  ['a2 b5 a1 a0', 'a0 a1 a2 b5'],
  ['b1 a0 b2', 'b1 a0 b2'],
])('inputs that are acknowledged as %s have the order %s', (acknowledged, expected) => {
  const inputs: Sent[] = []
  for (const id of acknowledged.split(' ')) {
    const place = { topic: 'orders', partition: 'ab'.indexOf(id[0]!), offset: Number(id[1]) }
    insertInOrder(inputs, { id, line: 0, place, sentMs: 0, isAborted: false })
  }
  expect(inputs.map(({ id }) => id).join(' ')).toBe(expected)
})
