// Memory budgets depend on the memory limit of the container.
import { describe, expect, test } from 'vitest'
import { ResponseMemory } from '../../src/broker/fetch/response-memory.ts'
import { memoryLimitBytes } from '../../src/env/real/process.ts'
import { budgetWithin, MEMORY, PLENTY_BYTES } from '../../src/limits/budgets.ts'

const MIB = 1024 * 1024

describe('the memory limit of a process', () => {
  test.each([
    ['a container with 160 MB', 160 * MIB, 160 * MIB],
    ['no limit, which Node reports as 0', 0, undefined],
    ['no limit, which control groups report as more than the machine has', 2 ** 64, undefined],
    ['a limit as large as the machine', 8192 * MIB, undefined],
  ])('%s', (_, reported, expected) => {
    expect(memoryLimitBytes(reported, 8192 * MIB)).toBe(expected)
  })
})

test.each([
  [undefined, 64],
  [4096 * MIB, 64],
  [512 * MIB, 64],
  [288 * MIB, 32],
  [160 * MIB, 13],
  [32 * MIB, 3],
])('with %s bytes for the process, a budget of 64 MiB is %d', (limit, mib) => {
  expect(Math.floor(budgetWithin({ memoryLimitBytes: limit }, 64 * MIB) / MIB)).toBe(mib)
})

test('a node that uses its whole memory budgets fits into the container from which on they have their full size', () => {
  const ofNode = Object.values(MEMORY).filter(({ per }) => per === 'node' || per === 'database')
  const total = ofNode.reduce((sum, { size, per }) => sum + (per === 'database' ? 2 * size : size), 64 * MIB)
  // The second budget for fetched records contains the first.
  expect(total - MEMORY.fetchResponses.size - MEMORY.unreadResponses.size).toBeLessThanOrEqual(PLENTY_BYTES)
})

test('unsent responses may use less memory in a small container', () => {
  const unsent = () => 12 * MIB
  expect(new ResponseMemory(unsent).allowsOneBatch).toBe(true)
  expect(new ResponseMemory(unsent, { memoryLimitBytes: 160 * MIB })).toMatchObject({ allowsOneBatch: false, leftBytes: 0 })
})
