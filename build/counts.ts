// How a harness tells `npm run prove` what it did. The gate reads only these reports and the exit code, never the printed text.
import { appendFileSync } from 'node:fs'

/** Names the file that gets the reports, as lines of JSON. */
export const COUNTS_VARIABLE = 'OTTLA_COUNTS_FILE'

/** Numbers by unit, such as `{ seeds: 60 }`. The gate adds up all reports of a check. */
export interface Counts {
  readonly [unit: string]: number
  /** Parts that did not run because a tool is missing. One is enough to fail the check. */
  readonly skipped?: number
  /** Tests of another project that do not pass, each for a listed reason. They belong to the denominator. */
  readonly 'left out'?: number
  /** Tests that passed only at a later attempt. */
  readonly retried?: number
}

/** Does nothing outside the gate. */
export function reportCounts(counts: Counts): void {
  const file = process.env[COUNTS_VARIABLE]
  if (file !== undefined) appendFileSync(file, `${JSON.stringify(counts)}\n`)
}
