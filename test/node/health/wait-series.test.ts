import { expect, test } from 'vitest'
import { noteWait, summaryOf, type WaitSeries } from '../../../src/node/health/wait-series.ts'

const times = (count: number, ...waitsMs: number[]) => Array.from({ length: count }, () => waitsMs).flat()

/** The waits follow one another, and begin at least `everyMs` apart. */
function summarise(waitsMs: number[], { everyMs = 50, waitingMs = 0, laterMs = 0, busyMs = 0 } = {}) {
  const series: WaitSeries = []
  let now = 0
  for (const waitMs of waitsMs) noteWait(series, waitMs, (now += Math.max(waitMs, everyMs)), waitMs - busyMs)
  return summaryOf(series, waitingMs, now + waitingMs + laterMs)
}

test.each([
  ['a disk that takes 400 ms', [...times(100, 5), ...times(5, 400)], {}],
  ['a disk that takes 5 s', times(4, 5000), {}],
  ['a slow disk with a write every 3 s', times(10, 400), { everyMs: 3000 }],
  ['a link that delays every third packet', times(10, 1, 1, 200), { everyMs: 20 }],
  ['a link that works only for moments', times(3, 3000, ...times(8, 1)), { everyMs: 20 }],
  ['three long waits, and a fourth that has not ended', times(3, 600), { waitingMs: 600 }],
])('slow: %s', (_, waitsMs, options) => {
  expect(summarise(waitsMs, options)?.slowMs).toBe(Math.max(...waitsMs))
})

test.each([
  ['waits just below 100 ms', times(200, 99), {}],
  ['one outage of 20 s', [...times(100, 5), 20_000], {}],
  ['an outage that has not ended', times(100, 5), { waitingMs: 20_000 }],
  ['an outage and a few hiccups', [3000, 150, 150, 150], {}],
  ['a pause of 2 s every 5 s', times(10, 2000, ...times(60, 5)), {}],
  ['a disk that has healed 6 s ago', [...times(20, 400), ...times(120, 5)], {}],
])('not slow: %s', (_, waitsMs, options) => {
  expect(summarise(waitsMs, options)?.slowMs).toBe(0)
})

test.each([
  [480, 0],
  [200, 300],
])('if the node works for %d ms of each wait of 500 ms, %d ms count against its disk', (busyMs, slowMs) => {
  expect(summarise(times(20, 500), { busyMs })).toEqual({ meanMs: 500, slowMs })
})

test('the mean includes a long wait that has not ended', () => {
  expect(summarise([10, 20, 30], { waitingMs: 940 })?.meanMs).toBe(250)
})

test('without writes, a slow disk is forgotten after 30 s', () => {
  expect(summarise(times(20, 400), { laterMs: 30_001 })).toBeUndefined()
})
