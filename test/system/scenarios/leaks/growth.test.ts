import { expect, test } from 'vitest'
import { growthOf, p99ByMinute, percentileOf } from './growth.ts'

test.each([
  ['a value that grows only during the warm-up', true, 60, (minute: number) => Math.min(minute, 10)],
  ['a leak', false, 60, (minute: number) => 100 + minute],
  ['a probe that counts nothing', false, 60, () => 0],
  ['a probe that has stopped', false, 35, () => 100],
])('%s is steady: %s', (_, isSteady, length, valueAt) => {
  const samples = Array.from({ length }, (_, minute) => ({ at: minute / 60, value: valueAt(minute) }))
  expect(growthOf(samples, percentileOf(0.5)).isSteady).toBe(isSteady)
})

test.each([
  ['one bad minute', true, 60, (minute: number) => (minute === 50 ? 5000 : 1000)],
  ['a tail that grows by a quarter', false, 60, (minute: number) => (minute < 35 ? 1000 : 1250)],
  ['that growth after a bad early minute', false, 60, (minute: number) => (minute === 20 ? 2000 : minute < 35 ? 1000 : 1250)],
  ['a tail that triples after one kind of fault', false, 60, (minute: number) => (minute >= 35 && minute % 5 === 0 ? 3000 : 1000)],
  ['a writer that has stopped', false, 35, () => 1000],
])('latency with %s is steady: %s', (_, isSteady, length, tailAt) => {
  // A quarter of the writes is slow.
  const samples = Array.from({ length: 100 * length }, (_, i) => ({
    at: (i + 0.5) / 6000,
    value: i % 4 ? 100 : tailAt(Math.floor(i / 100)),
  }))
  expect(growthOf(samples, p99ByMinute(60)).isSteady).toBe(isSteady)
})
