import { describe, expect, test } from 'vitest'
import { relocate, type Site } from '../../../../src/products/operations/moves/relocation.ts'

const sites = (...racks: readonly (string | null)[]): Site[] => racks.map((rack, i) => ({ id: i + 1, rack }))
const located = (...replicas: readonly (readonly number[])[]) =>
  replicas.map((ids, partition) => ({ topic: 't', partition, replicas: ids }))
const targets = (moves: readonly { readonly partition: number; readonly replicas: readonly number[] }[]) =>
  moves.map(({ partition, replicas }) => `${partition}: ${replicas}`)

describe('a drained broker', () => {
  test('gives its replicas to the brokers that have fewest, and no other replica moves', () => {
    const here = located([3, 1], [1, 3], [3, 2])
    const others = [{ topic: 'u', partition: 0, replicas: [1, 2] }]
    const left = sites(null, null, null, null).filter(({ id }) => id !== 3)
    expect(targets(relocate(here, left, { others }))).toEqual(['0: 4,1', '1: 1,4', '2: 4,2'])
  })

  test('keeps each partition on as many racks as possible', () => {
    const left = sites('a', 'a', 'b', 'b').filter(({ id }) => id !== 3)
    const others = Array.from({ length: 9 }, (_, partition) => ({ topic: 'u', partition, replicas: [4] }))
    expect(targets(relocate(located([1, 3]), left, { others }))).toEqual(['0: 1,4'])
  })

  test('is impossible if there are as many replicas as brokers', () => {
    expect(() => relocate(located([1, 2, 3]), sites(null, null))).toThrow('t has 3 replicas, but only 2 brokers are available')
  })
})

test('partitions are distributed over new brokers, and do not move again after that', () => {
  const before = located([1, 2], [2, 1], [1, 2], [2, 1])
  const moves = relocate(before, sites(null, null, null, null), { even: true })
  const after = before.map(each => moves.find(({ partition }) => partition === each.partition) ?? each)
  const counts = [1, 2, 3, 4].map(id => after.filter(({ replicas }) => replicas.includes(id)).length)
  expect(counts).toEqual([2, 2, 2, 2])
  for (const { replicas } of after) expect(new Set(replicas).size).toBe(2)
  expect(relocate(after, sites(null, null, null, null), { even: true })).toEqual([])
})

test('an even distribution never costs a rack', () => {
  // Broker 3 is the only one in rack b. Brokers 1 and 2 have two replicas each, and no third partition may leave broker 3 for them.
  const before = located([1, 3], [2, 3], [1, 3], [2, 3])
  expect(relocate(before, sites('a', 'a', 'b'), { even: true })).toEqual([])
})

test('the number of replicas can be raised and lowered; the first replica stays', () => {
  expect(targets(relocate(located([2]), sites(null, null, null), { factor: 3 }))).toEqual(['0: 2,1,3'])
  expect(targets(relocate(located([3, 1, 2]), sites(null, null, null), { factor: 1 }))).toEqual(['0: 3'])
})
