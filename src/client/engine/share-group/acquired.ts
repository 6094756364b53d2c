// The records that a member of a share group has locked, and the form in which it says what became of them. Pure.
// Facts (KIP-932): an answer holds whole batches, and names the ranges of offsets that are locked for the member. An offset in a range may
// have no record, because compaction has removed it or because it is a transaction marker. It is acknowledged as a gap.
import { type ConsumedRecord, openFetched, takeRecords, toConsumed } from '../reading/fetched-records.ts'

/** The types of acknowledgements. */
export const GAP = 0
export const ACCEPT = 1
export const RELEASE = 2
/** The record has failed for good. */
export const REJECT = 3
/** The member still works on the record (KIP-1222). */
export const RENEW = 4

/** A record that a share group delivers. */
export interface SharedRecord extends ConsumedRecord {
  /** How often the group has delivered the record, this time included. */
  readonly deliveryCount: number
}

export interface LockedRange {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly deliveryCount: number
}

/**
 * @param ranges  in ascending order
 * @throws ProtocolError if a batch is damaged
 */
export function readLocked(
  of: { readonly topic: string; readonly partition: number },
  { records, ranges }: { readonly records: Buffer | null; readonly ranges: readonly LockedRange[] },
  maxBatchBytes: number,
): { readonly records: SharedRecord[]; readonly gaps: number[] } {
  const found: ConsumedRecord[] = []
  const opened =
    records === null || ranges.length === 0 ? undefined : openFetched({ ...of, fetchOffset: ranges[0]!.firstOffset }, records, null)
  if (opened !== undefined) takeRecords(opened.fetched, { maxRecords: Number.POSITIVE_INFINITY, maxBatchBytes, make: toConsumed }, found)
  const locked: SharedRecord[] = []
  const gaps: number[] = []
  let i = 0
  for (const { firstOffset, lastOffset, deliveryCount } of ranges) {
    while (i < found.length && found[i]!.offset < firstOffset) i++
    for (let offset = firstOffset; offset <= lastOffset; offset++) {
      if (found[i]?.offset === offset) locked.push({ ...found[i++]!, deliveryCount })
      else gaps.push(offset)
    }
  }
  return { records: locked, gaps }
}

export interface AcknowledgedRange {
  readonly firstOffset: number
  lastOffset: number
  readonly acknowledgeTypes: readonly [number]
}

/** @param types  the type of acknowledgement for each offset */
export function toRanges(types: ReadonlyMap<number, number>): AcknowledgedRange[] {
  const ranges: AcknowledgedRange[] = []
  for (const offset of [...types.keys()].sort((a, b) => a - b)) {
    const type = types.get(offset)!
    const last = ranges.at(-1)
    if (last?.lastOffset === offset - 1 && last.acknowledgeTypes[0] === type) last.lastOffset = offset
    else ranges.push({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] })
  }
  return ranges
}
