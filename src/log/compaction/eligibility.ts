// Decides whether a log is worth cleaning, and up to where. As in Kafka's LogCleanerManager, the dirty part begins where the last cleaning
// ended. It is worth cleaning when its share of the log exceeds min.cleanable.dirty.ratio, or when its oldest record is older than
// max.compaction.lag.ms.

export interface SealedSegment {
  readonly baseOffset: number
  readonly endOffset: number
  readonly sizeBytes: number
  readonly maxTimestamp: number
  /** maxTimestamp of the first batch, -1 when it has none. */
  readonly firstTimestamp: number
}

export interface CompactionRule {
  readonly minCleanableDirtyRatio: number
  readonly minCompactionLagMs: number
  readonly maxCompactionLagMs: number
}

export interface Dirtiness {
  readonly firstDirtyOffset: number
  /** Exclusive end of the part that may be cleaned now: the base offset of a segment. */
  readonly endOffset: number
  readonly dirtyBytes: number
  /** The dirty ratio, 0 to 1: `dirtyBytes` divided by the size of all segments that may be cleaned now. */
  readonly ratio: number
  /** The oldest dirty record is older than max.compaction.lag.ms. */
  readonly isOverdue: boolean
}

/**
 * Measures the dirty part of the log.
 * @param segments  all but the active segment, oldest first
 * @param o.boundOffset  only segments that end at or below this offset may be cleaned
 * @param o.now  milliseconds since 1970
 */
export function dirtinessOf(
  segments: readonly SealedSegment[],
  rule: CompactionRule,
  o: { firstDirtyOffset: number; boundOffset: number; now: number },
): Dirtiness {
  const { firstDirtyOffset } = o
  let cleanBytes = 0
  let dirtyBytes = 0
  let endOffset = segments[0]?.baseOffset ?? 0
  let earliest = Number.POSITIVE_INFINITY
  let isOpen = true
  for (const segment of segments) {
    const isDirty = segment.endOffset > firstDirtyOffset
    if (isDirty && segment.firstTimestamp > 0) earliest = Math.min(earliest, segment.firstTimestamp)
    const isYoung = isDirty && rule.minCompactionLagMs > 0 && segment.maxTimestamp > o.now - rule.minCompactionLagMs
    if (segment.endOffset > o.boundOffset || isYoung) isOpen = false
    if (!isOpen) continue
    if (isDirty) dirtyBytes += segment.sizeBytes
    else cleanBytes += segment.sizeBytes
    endOffset = segment.endOffset
  }
  return {
    firstDirtyOffset,
    endOffset,
    dirtyBytes,
    ratio: dirtyBytes === 0 ? 0 : dirtyBytes / (cleanBytes + dirtyBytes),
    isOverdue: earliest < o.now - rule.maxCompactionLagMs,
  }
}

export function isWorthCleaning(dirtiness: Dirtiness, { minCleanableDirtyRatio }: CompactionRule): boolean {
  return dirtiness.dirtyBytes > 0 && (dirtiness.isOverdue || dirtiness.ratio > minCleanableDirtyRatio)
}

/** Groups neighbouring segments. Each group becomes one segment, so it is limited in bytes and in offsets. */
export function groupsOf<S extends SealedSegment>(segments: readonly S[], o: { segmentBytes: number; maxOffsets: number }): S[][] {
  const groups: S[][] = []
  let sizeBytes = 0
  for (const segment of segments) {
    const group = groups[groups.length - 1]
    const fits = group !== undefined && sizeBytes + segment.sizeBytes <= o.segmentBytes
    if (fits && segment.endOffset - group[0]!.baseOffset <= o.maxOffsets) {
      group.push(segment)
      sizeBytes += segment.sizeBytes
    } else {
      groups.push([segment])
      sizeBytes = segment.sizeBytes
    }
  }
  return groups
}
