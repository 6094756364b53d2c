// Compares the last third of a run with the time from its first sixth to its middle: minutes 40 to 60 of an hour with minutes 10 to 30.
import { percentile } from '../chaos/gaps.ts'

const MOST_GROWTH = 1.2

export interface Usage {
  /** Heap and buffers after a full collection. */
  readonly memoryKiB: number
  readonly files: number
  readonly timers: number
}

export interface Sample {
  /** Time as a share of the run, from 0 to 1. */
  readonly at: number
  readonly value: number
}

/** @param share  the percentile that is compared. A period without samples, or with a value of 0, does not pass */
export function growthOf(samples: readonly Sample[], share: number): { early: number; late: number; isSteady: boolean } {
  const within = (from: number, to: number) =>
    percentile(
      samples.filter(({ at }) => at >= from && at <= to).map(({ value }) => value),
      share,
    )
  const [early, late] = [within(1 / 6, 1 / 2), within(2 / 3, 1)]
  return { early, late, isSteady: late > 0 && late <= MOST_GROWTH * early }
}
