// Records that a `for await` loop goes through. A record counts as consumed when the loop asks for the next one; the others are given out
// again when the loop ends. Plain data; positions are moved in reading.ts.
import { keyOf } from '../../../protocol/assignment/topic-partition.ts'
import type { ConsumedRecord } from './fetched-records.ts'

export interface LentRecords {
  readonly records: readonly ConsumedRecord[]
  /** How many of them the loop has passed. */
  consumedCount: number
  /** How many of them a commit by the user has included. */
  committedCount: number
  /** Partitions that were given up or moved to another position since: the loop skips their records. */
  readonly moved: Set<string>
  /** Partitions that were paused since: the loop skips their records, and a later poll gives them out. */
  readonly paused: Set<string>
}

export function lend(records: readonly ConsumedRecord[]): LentRecords {
  return { records, consumedCount: 0, committedCount: 0, moved: new Set(), paused: new Set() }
}

/**
 * The first record of each partition that was neither consumed nor committed: where reading goes on after a crash or the end of the loop.
 * The epoch of that record may stand for the epoch of the record before it: a log that holds the record holds everything before it, too.
 */
export function notConsumed(lent: LentRecords | undefined): Map<string, ConsumedRecord> {
  const first = new Map<string, ConsumedRecord>()
  for (const record of lent?.records.slice(Math.max(lent.consumedCount, lent.committedCount)) ?? []) {
    const key = keyOf(record)
    if (!first.has(key) && !lent!.moved.has(key)) first.set(key, record)
  }
  return first
}
