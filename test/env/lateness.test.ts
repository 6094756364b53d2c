import { describe, expect, test } from 'vitest'
import { newLateness, noteLate, type RunningTime, repeatedDelayMs, runningTime, stretched } from '../../src/env/lateness.ts'

describe('a limit of 1000 ms', () => {
  // biome-ignore format: one row a case
  test.each<[string, [atMs: number, lateMs: number][], number, number]>([
    ['stays without delays', [], 0, 1000],
    ['stays after two delays', [[1000, 900], [2000, 900]], 2000, 1000],
    ['stays after short delays', [[1000, 40], [2000, 40], [3000, 40]], 3000, 1000],
    ['stays after outages', [[5000, 4500], [10_000, 4500], [15_000, 4500]], 15_000, 1000],
    ['stays when one delay is noticed three times', [[1000, 900], [1001, 700], [1002, 500]], 2000, 1000],
    ['grows with the third longest delay', [[1000, 900], [2000, 100], [3000, 200], [4000, 300]], 4000, 1800],
    ['grows with delays of two periods', [[1000, 200], [29_000, 200], [32_000, 200]], 32_000, 1800],
    ['grows to four times its value at most', [[3000, 2000], [6000, 2000], [9000, 2000]], 9000, 4000],
    ['is short again after a minute', [[1000, 200], [2000, 200], [3000, 200]], 61_000, 1000],
    ['does not grow with rare delays', [[1000, 200], [40_000, 200], [80_000, 200]], 80_000, 1000],
  ])('%s', (_, delays, now, expectedMs) => {
    const lateness = newLateness()
    for (const [atMs, lateMs] of delays) noteLate(lateness, { lateMs, limitMs: 1000 }, atMs)
    expect(stretched(1000, { delayMs: repeatedDelayMs(lateness, now) })).toBe(expectedMs)
  })
})

describe('running time', () => {
  const read = (time: RunningTime, readings: readonly number[]) => readings.map(ms => runningTime(time, ms))

  test('leaves out a standstill, and goes on from there', () => {
    expect(read({ readMs: 0, skippedMs: 0 }, [1000, 2900, 72_900, 73_000])).toEqual([1000, 2900, 3000, 3100])
  })

  test('counts all time while nothing watches, and never goes back', () => {
    expect(read({ readMs: undefined, skippedMs: 500 }, [1000, 71_000])).toEqual([500, 70_500])
  })
})
