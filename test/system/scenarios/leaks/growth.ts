// Compares the last third of a run with the time from its first sixth to its middle: minutes 40 to 60 of an hour with minutes 10 to 30.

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

/** Sums up the samples of a period. */
type Measure = (samples: readonly Sample[]) => number

export function percentileOf(share: number): Measure {
  return samples => {
    const sorted = samples.map(({ value }) => value).sort((a, b) => a - b)
    return Math.round(sorted[Math.ceil(share * sorted.length) - 1] ?? 0)
  }
}

/** The geometric mean of each minute's p99. In the p99 of a whole period, one bad minute of the machine would outweigh all others. */
export function p99ByMinute(minutes: number): Measure {
  return samples => {
    const minuteOf = ({ at }: Sample) => Math.floor(at * minutes)
    const p99s = [...new Set(samples.map(minuteOf))].map(minute => percentileOf(0.99)(samples.filter(each => minuteOf(each) === minute)))
    return Math.round(Math.exp(p99s.reduce((sum, p99) => sum + Math.log(p99), 0) / p99s.length))
  }
}

/** A period without samples, or with a value of 0, does not pass. */
export function growthOf(samples: readonly Sample[], measure: Measure): { early: number; late: number; isSteady: boolean } {
  const within = (from: number, to: number) => measure(samples.filter(({ at }) => at >= from && at <= to))
  const [early, late] = [within(1 / 6, 1 / 2), within(2 / 3, 1)]
  return { early, late, isSteady: late > 0 && late <= MOST_GROWTH * early }
}
