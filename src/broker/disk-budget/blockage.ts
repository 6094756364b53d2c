// Explains why a full disk budget cannot free any space. Pure: no I/O, no clock.
// Every stored byte is attributed to one cause, such as unread records or an open transaction, and the largest cause is reported.
// Exception: a huge, partly read segment cannot be deleted. If such segments hold `headroomBytes` of consumed records, they are reported.
import type { FullCause } from '../../limits/disk-budget-text.ts'
import type { BudgetLog, Usage } from './plan.ts'
import type { BudgetSettings } from './settings.ts'
import { readEndOffset } from './unread.ts'

export interface Blockage<L> {
  readonly cause: FullCause
  /**
   * The log in which the most bytes cannot be deleted for this cause. `offset` locates the obstacle: the start of an open transaction,
   * the end of aborted records, or the end of a segment that is too large.
   */
  readonly at?: { readonly log: L; readonly offset: number }
}

interface Held<L> extends Blockage<L> {
  readonly bytes: number
}

export function blockageOf<L extends BudgetLog>(settings: BudgetSettings, usage: Usage<L>, lacksResponses: boolean): Blockage<L> {
  if (lacksResponses) return { cause: 'unknown' }
  const files: Held<L> = { cause: 'kept', bytes: usage.strayBytes + Math.max(0, usage.ownBytes - settings.baseBytes) }
  const held = [files, ...usage.logs.flatMap(log => heldIn(log, settings))].sort((a, b) => b.bytes - a.bytes)
  const totals = new Map<FullCause, number>()
  for (const { cause, bytes } of held) totals.set(cause, bytes + (totals.get(cause) ?? 0))
  const [largest] = [...totals].sort((a, b) => b[1] - a[1])[0]!
  const named = (totals.get('segment') ?? 0) >= settings.headroomBytes ? 'segment' : largest
  return held.find(({ cause }) => cause === named)!
}

function heldIn<L extends BudgetLog>(log: L, { headroomBytes }: BudgetSettings): Held<L>[] {
  const allBytes = bytesBelow(log, Number.POSITIVE_INFINITY)
  if (log.archivedOffset !== undefined) return heldForArchive(log, allBytes)
  if (!log.isDeletable) return [{ cause: 'kept', bytes: allBytes }]
  const readEnd = readEndOffset(log)
  const openFrom = log.transaction?.firstOffset ?? Number.POSITIVE_INFINITY
  const abortedEnd = Math.min(log.abortedEndOffset ?? readEnd, openFrom)
  const partlyRead = log.segments.find(({ endOffset }) => endOffset > readEnd)
  const oversized = partlyRead !== undefined && partlyRead.sizeBytes > headroomBytes ? partlyRead : undefined
  const segmentBytes = oversized === undefined ? 0 : bytesBelow(log, readEnd)
  const abortedBytes = bytesBelow(log, abortedEnd) - bytesBelow(log, readEnd)
  const openBytes = allBytes - bytesBelow(log, openFrom)
  return [
    { cause: 'unread', bytes: allBytes - segmentBytes - abortedBytes - openBytes },
    { cause: 'segment', bytes: segmentBytes, at: { log, offset: oversized?.endOffset ?? readEnd } },
    { cause: 'aborted', bytes: abortedBytes, at: { log, offset: abortedEnd } },
    { cause: 'transaction', bytes: openBytes, at: { log, offset: openFrom } },
  ]
}

function heldForArchive<L extends BudgetLog>(log: L, allBytes: number): Held<L>[] {
  const openFrom = log.transaction?.firstOffset ?? Number.POSITIVE_INFINITY
  const closedBytes = bytesBelow(log, openFrom)
  return [
    { cause: 'archive', bytes: closedBytes },
    { cause: 'transaction', bytes: allBytes - closedBytes, at: { log, offset: openFrom } },
  ]
}

/** Estimates the log's bytes below `offset`, assuming that all records of a segment have the same size. */
function bytesBelow({ segments }: BudgetLog, offset: number): number {
  return segments.reduce((sum, { baseOffset, endOffset, sizeBytes }) => {
    if (offset <= baseOffset) return sum
    return sum + (offset >= endOffset ? sizeBytes : Math.floor((sizeBytes * (offset - baseOffset)) / (endOffset - baseOffset)))
  }, 0)
}
