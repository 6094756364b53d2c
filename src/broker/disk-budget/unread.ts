// Decides which records of a partition count as read, and which may be deleted. Pure: no I/O, no clock.
// - A record is read when every group with an offset in its partition has passed it. With groups at 40 and 70, offsets 0-39 are read.
// - If no group has an offset, or the offsets are unknown, nothing counts as read.
// - retention.keep.unread keeps unread records for groups that were active within retention.keep.unread.ms. If the group at 40 has been
//   idle for longer, records are kept from 70 on. If there is no group yet, records are kept until they are that old.
import type { RetainedSegment } from '../../log/retention.ts'

/** The next offset that a group will read: its committed offset, or the start offset of a share group. */
export interface GroupPosition {
  readonly groupId: string
  readonly offset: number
  /** Time since the group last had a member or committed, in milliseconds; 0 while it has a member. */
  readonly idleMs: number
}

/** A partition's log with the groups that read it. */
export interface ReadLog {
  readonly logStartOffset: number
  /** Records at or above this offset are never deleted: they are not fully replicated, or a transaction is open. */
  readonly lastStableOffset: number
  readonly segments: readonly RetainedSegment[]
  /** The topic's retention.keep.unread.ms; -1 if retention.keep.unread is off. */
  readonly keepUnreadMs: number
  /** The positions of all groups in this partition; undefined if they could not be fetched. */
  readonly positions: readonly GroupPosition[] | undefined
}

/** The number of records that a group loses because they are deleted before it has read them. */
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

/** Returns the offset below which every record has been read by all groups, or is already deleted. */
export function readEndOffset({ logStartOffset, lastStableOffset, positions }: ReadLog): number {
  return Math.max(logStartOffset, Math.min(slowestOf(positions)?.offset ?? 0, lastStableOffset))
}

/**
 * Returns the first offset that retention.keep.unread protects from deletion, or Infinity if it protects none.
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

/** Returns the offset below which a disk budget may delete records. */
export function deletableEndOffset(log: ReadLog, o: { readonly takesUnread: boolean; readonly wallTime: number }): number {
  const readEnd = readEndOffset(log)
  return o.takesUnread ? Math.max(readEnd, Math.min(log.lastStableOffset, firstKeptOffset(log, o.wallTime))) : readEnd
}

/** Counts the unread records that each group loses if [fromOffset, endOffset) is deleted. Transaction markers count as records. */
export function lossesOf(positions: ReadLog['positions'], o: { readonly fromOffset: number; readonly endOffset: number }): Loss[] {
  const readers = positions === undefined || positions.length === 0 ? [{ groupId: null, offset: 0 }] : positions
  return readers
    .map(({ groupId, offset }) => ({ groupId, recordCount: o.endOffset - Math.max(offset, o.fromOffset) }))
    .filter(({ recordCount }) => recordCount > 0)
}
