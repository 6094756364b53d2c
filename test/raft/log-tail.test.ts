import { expect, test } from 'vitest'
import { LogTail } from '../../src/raft/log-tail.ts'

test('small entries do not keep the block that they arrived in alive', () => {
  const block = Buffer.alloc(65_536, 'abcdefg')
  const batch = { baseOffset: 0, epoch: 1, mark: 7, payloads: [block.subarray(10, 50), block.subarray(100, 120)] }
  const tail = new LogTail([], 0)
  tail.append([batch])
  const kept = tail.between(0, 2)
  expect(kept).toEqual([batch])
  expect(kept[0]!.payloads.map(({ buffer }) => buffer.byteLength)).toEqual([60, 60])
})
