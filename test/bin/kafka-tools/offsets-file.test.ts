// The files of `--export` and `--from-file`.
import { expect, test } from 'vitest'
import { csvLine, offsetsFor, parseOffsets } from '../../../bin/commands/group/offsets-file.ts'
import { LINES_SAVED_AS } from '../../saved-as.ts'

const OFFSETS = [
  { topic: 'orders', partition: 0, offset: 41 },
  { topic: 'orders', partition: 1, offset: 1234 },
]
const parse = (text: string) => parseOffsets(Buffer.from(text))

test.each(Object.entries(LINES_SAVED_AS))('a file saved as %s has the same offsets', (_, save) => {
  expect(parseOffsets(save('orders,0,41\norders,1,1234\n'))).toEqual(OFFSETS)
})

test.each([
  '"orders",0,41\n"orders","1","1234"',
  'orders;0;41\norders;1;1234\n;;\n',
  'sep=;\nTopic;Partition;Offset\norders;0;41\norders;1;1234',
  'TOPIC\tPARTITION\tNEW-OFFSET\norders\t0\t41\norders\t1\t1234',
  'orders, 0, 41,\norders, 1, 1234,\norders,0,41',
])('%j has the same offsets', text => {
  expect(parse(text)).toEqual(OFFSETS)
})

test.each(['billing', 'a,b', 'say "1;2;3"', ' spaced '])('the group %j is read as it was written', groupId => {
  const saved = parse([groupId, 'other'].map(each => csvLine([each, 'orders', '0', '41'])).join('\n'))
  expect(offsetsFor(saved, groupId)).toEqual([{ groupId, ...OFFSETS[0] }])
})

test.each([
  ['\n', 'it has no offsets'],
  ['orders,0', 'line 1: expected TOPIC,PARTITION,OFFSET'],
  ['orders,0,1\n\norders,1,1.23E+11', "line 3: the offset is '1.23E+11'"],
  ['orders;0;1.234', "line 1: the offset is '1.234'"],
  ['orders,0,-1', "the offset is '-1'"],
  ['orders,0,1\norders,1,1,234', 'line 2 has different columns from line 1'],
  ['orders,0,1\norders,0,2', 'line 2: orders-0 has another offset in an earlier line'],
])('%j is refused', (text, reason) => {
  expect(() => parse(text)).toThrow(reason)
})
