import { expect, test } from 'vitest'
import { simulateBudget } from '../../fuzz/budget/simulation.ts'

test.each([1, 2, 3])('seed %i: budgets of different size delete only read records, and all copies stay equal', async seed => {
  const { failure, counts } = await simulateBudget(seed)
  expect(failure).toBeUndefined()
  expect(counts['starts moved']).toBeGreaterThan(20)
})
