// Finds the aborted transactions for the fetch response of a read_committed consumer, like Kafka's TransactionIndex.

import { type AbortedTransaction, abortedFrom, UNKNOWN_COUNT } from '../segments/aborted-index.ts'
import type { Segment } from '../segments/segment.ts'
import { producersAt, replaySegment } from '../state/replay.ts'
import type { LogState } from '../state/state.ts'
import { segmentAt } from './cold-reader.ts'
import { guardedRead } from './read-guard.ts'

export interface ReadRange {
  readonly startOffset: number
  /** End of the range, exclusive. */
  readonly endOffset: number
}

/**
 * Returns the aborted transactions that may have records in the range, ordered by first offset. It is synchronous if they are in memory.
 * Example: a transaction starts at offset 5, and its abort marker is at 250, two segments later. A read of 0-99 needs that entry, so the
 * search continues through later segments until it finds an entry whose last stable offset is at least 100.
 * @throws KafkaError KAFKA_STORAGE_ERROR | CORRUPT_MESSAGE
 */
export function abortedWithin(log: LogState, range: ReadRange): readonly AbortedTransaction[] | Promise<readonly AbortedTransaction[]> {
  const found: AbortedTransaction[] = []
  for (const segment of segmentsFrom(log, range)) {
    if (segment.aborted.count === 0) continue
    if (!segment.aborted.isComplete) return guardedRead(log, () => loadWithin(log, range))
    if (collect(segment, range, found)) break
  }
  return inOrder(found)
}

async function loadWithin(log: LogState, range: ReadRange): Promise<readonly AbortedTransaction[]> {
  const found: AbortedTransaction[] = []
  for (const segment of segmentsFrom(log, range)) {
    if (segment.aborted.count === 0) continue
    // Check again after each load: an idle segment may drop its aborted transactions from memory before the await returns.
    while (!segment.aborted.isComplete) await completeAborted(log, segment)
    if (collect(segment, range, found)) break
  }
  return inOrder(found)
}

/** The aborted transactions whose marker lies in one of the segments. */
export async function abortedIn(log: LogState, segments: readonly Segment[]): Promise<readonly AbortedTransaction[]> {
  const found: AbortedTransaction[] = []
  for (const segment of segments) {
    while (!segment.aborted.isComplete) await completeAborted(log, segment)
    found.push(...segment.aborted.loaded)
  }
  return found
}

function segmentsFrom({ segments }: LogState, { startOffset }: ReadRange): readonly Segment[] {
  const at = segmentAt(segments, startOffset)
  return at === segments.length - 1 ? segments.slice(-1) : segments.slice(at)
}

/** Adds the segment's aborted transactions that overlap the range to `found`. @returns true if later segments cannot have any more */
function collect({ aborted }: Segment, { startOffset, endOffset }: ReadRange, found: AbortedTransaction[]): boolean {
  for (const transaction of aborted.loaded) {
    if (transaction.lastOffset >= startOffset && transaction.firstOffset < endOffset) found.push(transaction)
    if (transaction.lastStableOffset >= endOffset) return true
  }
  return false
}

/** Sorts aborted transactions by first offset, because consumers process the list from the front as their position advances. */
function inOrder(found: AbortedTransaction[]): readonly AbortedTransaction[] {
  return found.sort((a, b) => a.firstOffset - b.firstOffset)
}

/**
 * Loads all of the segment's aborted transactions, from the index database or else by scanning its batches. The result is discarded if the
 * segment was truncated in the meantime.
 */
async function completeAborted(log: LogState, segment: Segment): Promise<void> {
  const { aborted } = segment
  const { truncationCount } = segment
  const { missingCount } = aborted
  let older = missingCount === UNKNOWN_COUNT ? [] : await log.directory.catalog.loadAborted(segment.baseOffset, segment.fileEdition)
  if (missingCount === UNKNOWN_COUNT || older.length < missingCount) older = await findInBatches(log, segment)
  if (segment.truncationCount === truncationCount) aborted.complete(older)
}

async function findInBatches(log: LogState, segment: Segment): Promise<AbortedTransaction[]> {
  const found: AbortedTransaction[] = []
  const state = await producersAt(log, segment.baseOffset)
  await replaySegment(segment, state, { startOffset: segment.baseOffset, endOffset: segment.endOffset }, ended => {
    if (ended.aborted) found.push(abortedFrom(ended))
  })
  return found
}
