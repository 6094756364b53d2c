import { expect, test } from 'vitest'
import { simulateBudget } from '../../fuzz/budget/simulation.ts'

test.each([1, 2, 3])('seed %i: budgets of different size delete only read records, and all copies stay equal', async seed => {
  const { failure, counts } = await simulateBudget(seed)
  expect(failure).toBeUndefined()
  expect(counts['starts moved']).toBeGreaterThan(20)
})

test('a leader is killed between storing a new log start and using it, and a group then commits an earlier offset', async () => {
  expect((await simulateBudget(1_679_228_503)).failure).toBeUndefined()
})
