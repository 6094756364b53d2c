// Decides which records of a partition its leader copies next, and what its copies add to the catalogue. Does no I/O.
//
// New records go into the tail of a round. Later they are copied once more from the log, so that the catalogue stays short and no tail is
// needed for long: as a segment when theirs is closed, and until then as a part of it. A large backlog skips the tail.
import type { RetainedSegment } from '../../log/retention.ts'
import type { EpochEntry } from '../../log/state/epochs.ts'
import { type ArchivedPartition, agreedEndOffset, type Extent, segmentsOf, sizeOf, withChange } from '../format/catalogue.ts'
import type { PartitionId } from '../format/names.ts'

const MIB = 1024 * 1024
const HOUR_MS = 3_600_000
/** A partition with more new bytes gets objects of its own, which are written side by side. */
const LARGE_BYTES = 32 * MIB
const MAX_TAIL_BYTES = 256 * MIB
/** A tail holds records of other partitions, which should not outlive their retention for long. */
const MAX_TAIL_AGE_MS = HOUR_MS
/** Records that compaction has removed leave the catalogue after this time at the latest, if manifests are consistent. */
const MAX_UNCOMPACTED_MS = 7 * 24 * HOUR_MS

export interface LedLog extends PartitionId {
  readonly logStartOffset: number
  readonly logEndOffset: number
  readonly epochs: readonly EpochEntry[]
  /** Those on the disk, the oldest first. The last one is open. */
  readonly segments: readonly RetainedSegment[]
}

export interface Copy {
  readonly kind: 'segment' | 'part'
  readonly baseOffset: number
  readonly endOffset: number
}

/**
 * Returns the change that brings the catalogue's partition to the state of the log, as far as the copies reach without a hole.
 * @param copies  extents of this log that are stored and in no manifest yet, in the order in which they were finished
 * @param maxEndOffset  copies that end behind it are left for a later manifest
 */
export function changeOf(
  listed: ArchivedPartition | undefined,
  log: LedLog,
  copies: readonly Extent[],
  maxEndOffset = Number.POSITIVE_INFINITY,
): ArchivedPartition {
  const { topicId, partition } = log
  const agreedOffset = listed === undefined ? 0 : agreedEndOffset(listed, log.epochs, log.logEndOffset)
  const logStartOffset = Math.max(log.logStartOffset, Math.min(listed?.logStartOffset ?? 0, agreedOffset))
  let endOffset = Math.max(logStartOffset, agreedOffset)
  const kept = { topicId, partition, logStartOffset, endOffset, epochs: [], behindSinceMs: null, extents: [] }
  const usable = copies.filter(copy => copy.endOffset > logStartOffset && copy.endOffset <= maxEndOffset)
  const extents: Extent[] = []
  let segmentsEnd = segmentsEndOf(withChange(listed, kept))
  for (const segment of usable.filter(({ kind }) => kind === 'segment')) {
    if (segment.baseOffset > segmentsEnd) continue
    extents.push(segment)
    segmentsEnd = Math.max(segmentsEnd, segment.endOffset)
  }
  endOffset = Math.max(endOffset, segmentsEnd)
  for (const copy of usable.filter(({ kind }) => kind !== 'segment').sort((a, b) => a.baseOffset - b.baseOffset)) {
    const baseOffset = Math.max(copy.baseOffset, copy.kind === 'tail' ? endOffset : segmentsEnd)
    if (baseOffset > endOffset || baseOffset >= copy.endOffset) continue
    extents.push({ ...copy, baseOffset })
    endOffset = Math.max(endOffset, copy.endOffset)
  }
  return { ...kept, endOffset, epochs: log.epochs.filter(({ startOffset }) => startOffset < endOffset), extents }
}

/** Returns the offset at which the next archived segment begins. */
export function segmentsEndOf(archived: ArchivedPartition): number {
  return Math.max(archived.logStartOffset, segmentsOf(archived).at(-1)?.endOffset ?? 0)
}

/** Estimates the bytes of a log between two offsets, as if all records of a segment had the same size. */
export function bytesBetween({ segments }: Pick<LedLog, 'segments'>, baseOffset: number, endOffset: number): number {
  const shareOf = (segment: RetainedSegment) => {
    const count = Math.min(endOffset, segment.endOffset) - Math.max(baseOffset, segment.baseOffset)
    return count > 0 ? count / (segment.endOffset - segment.baseOffset) : 0
  }
  return Math.ceil(segments.reduce((sum, segment) => sum + segment.sizeBytes * shareOf(segment), 0))
}

/** Returns the backlogs that go into the tail of a round: the small ones first. */
export function fitForTail<T extends { readonly sizeBytes: number }>(backlogs: readonly T[]): T[] {
  let freeBytes = MAX_TAIL_BYTES
  return backlogs
    .toSorted((a, b) => a.sizeBytes - b.sizeBytes)
    .filter(({ sizeBytes }) => sizeBytes <= LARGE_BYTES && (freeBytes -= sizeBytes) >= 0)
}

/**
 * Returns the next copy of a large backlog; undefined if the archive has reached `endOffset`.
 * @param o.mayCopySegment  false while a segment of this partition is being copied, because each builds on the one before
 */
export function nextOfBacklog(
  archived: ArchivedPartition,
  log: LedLog,
  o: { readonly endOffset: number; readonly mayCopySegment: boolean },
): Copy | undefined {
  if (archived.endOffset >= o.endOffset) return undefined
  const segment = o.mayCopySegment ? closedSegmentFrom(log, segmentsEndOf(archived), o.endOffset) : undefined
  const holder = log.segments.find(({ endOffset }) => endOffset > archived.endOffset)
  const beginsClosed = holder?.baseOffset === archived.endOffset && holder !== log.segments.at(-1) && holder.endOffset <= o.endOffset
  if (segment !== undefined && (segment.endOffset > archived.endOffset ? segment.baseOffset === archived.endOffset : beginsClosed))
    return segment
  return { kind: 'part', baseOffset: archived.endOffset, endOffset: Math.min(o.endOffset, holder?.endOffset ?? o.endOffset) }
}

/** Returns the next copy that replaces smaller ones; undefined if none is due. */
export function nextReplacement(
  archived: ArchivedPartition,
  log: LedLog,
  o: { readonly highWatermark: number; readonly nowMs: number; readonly maxTails: number },
): Copy | undefined {
  const segment = closedSegmentFrom(log, segmentsEndOf(archived), o.highWatermark)
  if (segment !== undefined) return segment
  const tails = archived.extents.filter(({ kind }) => kind === 'tail')
  const [first] = tails
  if (first === undefined || (tails.length < o.maxTails && o.nowMs - first.copiedAtMs < MAX_TAIL_AGE_MS)) return undefined
  const next = archived.extents.find(({ kind, baseOffset }) => kind !== 'tail' && baseOffset > first.baseOffset)
  return {
    kind: 'part',
    baseOffset: Math.max(first.baseOffset, archived.logStartOffset),
    endOffset: next?.baseOffset ?? archived.endOffset,
  }
}

/** Returns the copy that replaces the first extent in a damaged object whose records are on the disk; undefined if there is none. */
export function nextRepair(archived: ArchivedPartition, localStartOffset: number, damaged: ReadonlySet<string>): Copy | undefined {
  const startOf = ({ baseOffset }: Extent) => Math.max(baseOffset, archived.logStartOffset)
  const extent = archived.extents.find(each => damaged.has(each.name) && startOf(each) >= localStartOffset)
  return (
    extent && { kind: segmentsOf(archived).includes(extent) ? 'segment' : 'part', baseOffset: startOf(extent), endOffset: extent.endOffset }
  )
}

/** Returns the closed segment that holds an offset, from there on; undefined if there is none that ends at or before `maxEndOffset`. */
export function closedSegmentFrom({ segments }: LedLog, baseOffset: number, maxEndOffset: number): Copy | undefined {
  const closed = segments.slice(0, -1).find(({ endOffset }) => endOffset > baseOffset)
  return closed === undefined || closed.endOffset > maxEndOffset ? undefined : { kind: 'segment', baseOffset, endOffset: closed.endOffset }
}

/** Describes the tombstones and transaction markers that compaction has removed from a log. */
export interface Expiry {
  /** The log lacks some below this offset. */
  readonly removedTo: number
  readonly deleteRetentionMs: number
}

/**
 * Returns whether compaction has removed so much, or so long ago, that the segments of the log are copied anew.
 * They are also copied anew if the archive may have missed a tombstone or a marker. It would otherwise keep the deleted value, or the
 * aborted records.
 */
export function isWorthCopyingAnew(archived: ArchivedPartition, log: LedLog, nowMs: number, expiry: Expiry): boolean {
  // A segment of an earlier leader may reach into the open one here. Copying anew would not replace it.
  const copies = segmentsOf(archived).filter(copy => copy.endOffset <= (log.segments.at(-1)?.baseOffset ?? 0))
  const endOffset = copies.at(-1)?.endOffset ?? 0
  const localBytes = log.segments.reduce((sum, segment) => sum + (segment.baseOffset < endOffset ? segment.sizeBytes : 0), 0)
  const isOld = copies.some(({ copiedAtMs }) => nowMs - copiedAtMs > MAX_UNCOMPACTED_MS)
  const mayHaveMissed = mayLackRemoved(copies, expiry)
  // A batch grows when its tombstone gets a delete horizon, so a smaller copy is outdated too, unless it begins within a segment.
  if (mayHaveMissed && copies[0]!.baseOffset <= log.segments[0]!.baseOffset) return sizeOf(copies) !== localBytes
  return sizeOf(copies) > (isOld || mayHaveMissed ? localBytes : 2 * localBytes + MIB)
}

/**
 * Returns whether a copy may lack a tombstone or a marker, while an older copy has the records that it ends. Both must hold for that:
 * - The copy was made `deleteRetentionMs` or more after its records were written, which was after those of the copy before it.
 * - It was made that long after another copy. So a log that was copied anew within that time is not copied again.
 *
 * Example, with one day: a slow store takes a segment each hour, and is two days behind. A copy of Friday has Wednesday's records
 * without their tombstones, and a copy of Monday has the deleted values.
 */
function mayLackRemoved(copies: readonly Extent[], { removedTo, deleteRetentionMs }: Expiry): boolean {
  const oldestCopyMs = copies.reduce((least, { copiedAtMs }) => Math.min(least, copiedAtMs), Number.POSITIVE_INFINITY)
  return copies.slice(1).some(({ baseOffset, copiedAtMs }, i) => {
    // A producer may give its records a time in the future.
    const writtenAfterMs = Math.min(copies[i]!.maxTimestamp, copies[i]!.copiedAtMs)
    return baseOffset < removedTo && copiedAtMs - Math.max(writtenAfterMs, oldestCopyMs) >= deleteRetentionMs
  })
}
