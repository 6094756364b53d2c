import { expect, test } from 'vitest'
import { growthOf } from './growth.ts'

test.each([
  ['a value that grows only during the warm-up', true, 60, (minute: number) => Math.min(minute, 10)],
  ['a leak', false, 60, (minute: number) => 100 + minute],
  ['a probe that counts nothing', false, 60, () => 0],
  ['a probe that has stopped', false, 35, () => 100],
])('%s is steady: %s', (_, isSteady, length, valueAt) => {
  const samples = Array.from({ length }, (_, minute) => ({ at: minute / 60, value: valueAt(minute) }))
  expect(growthOf(samples, 0.5).isSteady).toBe(isSteady)
})
