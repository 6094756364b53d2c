// Which records of a partition are read, and which may be deleted. A core: no I/O, no clock.
// - A record is read when every group with a position in its partition has passed it. Without any position nothing is read.
// - Positions that are not known for certain count as unread.
// - retention.keep.unread: unread records stay for the groups that had a member within retention.keep.unread.ms. Without any position
//   they stay for that long, for a first group.
import type { RetainedSegment } from '../../log/retention.ts'

/** The offset from which a group goes on: its committed offset, or the start offset of a share group. */
export interface GroupPosition {
  readonly groupId: string
  readonly offset: number
  /** Time since the group last had a member or committed, in milliseconds; 0 while it has a member. */
  readonly idleMs: number
}

/** A partition's log with the groups that read it. */
export interface ReadLog {
  readonly logStartOffset: number
  /** No record from here on is deleted: it is not replicated yet, or a transaction is open. */
  readonly lastStableOffset: number
  readonly segments: readonly RetainedSegment[]
  /** -1 unless the topic has retention.keep.unread. */
  readonly keepUnreadMs: number
  /** Undefined: they are not known. */
  readonly positions: readonly GroupPosition[] | undefined
}

/** Records of a group that were deleted, or are about to be. */
export interface Loss {
  /** Null: no group has a position in the partition, or the positions are not known. */
  readonly groupId: string | null
  readonly recordCount: number
}

/** The group that has read the least. */
export function slowestOf(positions: readonly GroupPosition[] | undefined): GroupPosition | undefined {
  let slowest: GroupPosition | undefined
  for (const position of positions ?? []) if (slowest === undefined || position.offset < slowest.offset) slowest = position
  return slowest
}

/** Records below the result are read, or deleted already. */
export function readEndOffset({ logStartOffset, lastStableOffset, positions }: ReadLog): number {
  return Math.max(logStartOffset, Math.min(slowestOf(positions)?.offset ?? 0, lastStableOffset))
}

/**
 * Records from the result on stay because of retention.keep.unread; Infinity: none do.
 * @param wallTime  milliseconds since 1970
 */
export function firstKeptOffset({ logStartOffset, segments, keepUnreadMs, positions }: ReadLog, wallTime: number): number {
  if (keepUnreadMs < 0) return Number.POSITIVE_INFINITY
  if (positions === undefined) return logStartOffset
  const offset =
    positions.length === 0
      ? segments.find(({ maxTimestamp }) => wallTime - maxTimestamp <= keepUnreadMs)?.baseOffset
      : slowestOf(positions.filter(({ idleMs }) => idleMs <= keepUnreadMs))?.offset
  return Math.max(logStartOffset, offset ?? Number.POSITIVE_INFINITY)
}

/** A disk budget may delete the records below the result. */
export function deletableEndOffset(log: ReadLog, o: { readonly takesUnread: boolean; readonly wallTime: number }): number {
  const readEnd = readEndOffset(log)
  return o.takesUnread ? Math.max(readEnd, Math.min(log.lastStableOffset, firstKeptOffset(log, o.wallTime))) : readEnd
}

/** The losses if the records from `fromOffset` up to `endOffset` are deleted. Markers of transactions count as records. */
export function lossesOf(positions: ReadLog['positions'], o: { readonly fromOffset: number; readonly endOffset: number }): Loss[] {
  const readers = positions === undefined || positions.length === 0 ? [{ groupId: null, offset: 0 }] : positions
  return readers
    .map(({ groupId, offset }) => ({ groupId, recordCount: o.endOffset - Math.max(offset, o.fromOffset) }))
    .filter(({ recordCount }) => recordCount > 0)
}
