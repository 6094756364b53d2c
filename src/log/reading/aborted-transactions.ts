// Finds the aborted transactions that a consumer with read_committed must know to read a part of a log. Facts: Kafka's TransactionIndex.

import { type AbortedTransaction, abortedFrom, UNKNOWN_COUNT } from '../segments/aborted-index.ts'
import type { Segment } from '../segments/segment.ts'
import { producersAt, replaySegment } from '../state/replay.ts'
import type { LogState } from '../state/state.ts'
import { segmentAt } from './cold-reader.ts'
import { guardedRead } from './read-guard.ts'

export interface ReadRange {
  readonly startOffset: number
  /** Exclusive. */
  readonly endOffset: number
}

/**
 * The aborted transactions that may have records in the range, in the order in which they begin. Without a promise when they are in memory.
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
    // An idle segment may free its index between two turns.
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

/** @returns whether later segments have nothing for the range */
function collect({ aborted }: Segment, { startOffset, endOffset }: ReadRange, found: AbortedTransaction[]): boolean {
  for (const transaction of aborted.loaded) {
    if (transaction.lastOffset >= startOffset && transaction.firstOffset < endOffset) found.push(transaction)
    if (transaction.lastStableOffset >= endOffset) return true
  }
  return false
}

/** Sorted by first offset, because clients take transactions from the front of the list as they read on. */
function inOrder(found: AbortedTransaction[]): readonly AbortedTransaction[] {
  return found.sort((a, b) => a.firstOffset - b.firstOffset)
}

/**
 * Brings all entries of the segment into memory: from the index database, or else from the batches. Nothing changes if it was cut
 * meanwhile.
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
