// Long series of seeds or cases. `npm test` runs a sample of each. CI and `npx vitest` run them whole (vitest.config.ts).
// A test that judges a series as a whole, for example by a count of its crashes, must not take a sample.
import { test } from 'vitest'

const STEP = process.env['SERIES'] === 'sample' ? 5 : 1

/** All cases; in `npm test` the first of every five. */
export function series<T>(cases: readonly T[]): T[] {
  return cases.filter((_, index) => index % STEP === 0)
}

/** The number of seeds or rounds; in `npm test` a fifth of it. */
export function seriesLength(count: number): number {
  return Math.ceil(count / STEP)
}

/** `test.each` over a `series`. */
export const testSeries = ((cases: readonly unknown[]) => test.each(series(cases))) as typeof test.each

/** A test that `npm test` skips: it waits for real time, or is a costly case of a series that is no table. Leave a sample beside it. */
export const slowTest = test.skipIf(STEP > 1)
