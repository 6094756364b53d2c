// Reads the batches of a partition from a simulated disk.
// The node is not involved, so replicas can be compared whether their nodes run or not.

import type { DirectoryNode } from '../../../env/memory/tree.ts'
import type { SimStorage } from '../../../env/virtual/storage.ts'
import * as batch from '../../../protocol/batch.ts'
import { LOG_OVERHEAD } from '../../../protocol/batch.ts'

const SEGMENT = /^\d{20}\.log$/
const SWAP = /^(\d{20})-(\d{20})\.swap$/

export interface StoredBatch {
  readonly baseOffset: number
  /** End offset, exclusive. */
  readonly endOffset: number
  readonly bytes: Buffer
}

/**
 * Returns the batches in the order of their offsets; can be iterated more than once. Stops where the bytes are not a whole batch.
 * Undefined if there is no such partition.
 */
export function storedBatches(
  { storage, directory }: { readonly storage: SimStorage; readonly directory: string },
  topic: string,
  partition: number,
): Iterable<StoredBatch> | undefined {
  const folder = storage.tree.find(`${directory}/logs/${topic}-${partition}`)
  return folder?.kind === 'directory' ? { [Symbol.iterator]: () => batchesIn(folder) } : undefined
}

function* batchesIn(folder: DirectoryNode): Iterator<StoredBatch> {
  for (const name of segmentNames([...folder.entries.keys()])) {
    const node = folder.entries.get(name)!
    if (node.kind !== 'file') continue
    const stored = node.bytes.read(0, node.bytes.size)
    for (let at = 0; at + LOG_OVERHEAD <= stored.length;) {
      const size = batch.batchSize(stored, at)
      if (size <= LOG_OVERHEAD || at + size > stored.length) break
      const bytes = stored.subarray(at, at + size)
      yield { baseOffset: batch.baseOffset(bytes, 0), endOffset: batch.lastOffset(bytes, 0) + 1, bytes }
      at += size
    }
  }
}

/** The files that hold the log, in order. A compacted file that is being swapped in counts in place of the old ones. */
function segmentNames(names: readonly string[]): string[] {
  const swaps = names.map(name => SWAP.exec(name)).filter(match => match !== null)
  const isReplaced = (name: string) => swaps.some(([, baseOffset, endOffset]) => name >= baseOffset! && name < endOffset!)
  return [...names.filter(name => SEGMENT.test(name) && !isReplaced(name)), ...swaps.map(([name]) => name)].sort()
}

export interface Copy {
  readonly batches: Iterable<StoredBatch>
  readonly logStartOffset: number
}

/**
 * Compares two replicas from the higher of their start offsets up to `endOffset`.
 * @returns a description of the first difference; undefined if there is none
 */
export function firstDifference(one: Copy, other: Copy, endOffset: number): string | undefined {
  const from = Math.max(one.logStartOffset, other.logStartOffset)
  const [left, right] = [within(one, from, endOffset), within(other, from, endOffset)]
  for (let at = from; ;) {
    const [a, b] = [left.next().value, right.next().value]
    if (a === undefined && b === undefined) return at >= endOffset ? undefined : `both end at ${at} instead of ${endOffset}`
    if (a === undefined || b === undefined) return `the ${a === undefined ? 'first' : 'second'} ends at ${at} instead of ${endOffset}`
    if (a.baseOffset !== b.baseOffset || !a.bytes.equals(b.bytes))
      return `at offset ${at}: ${describe(a)} in the first, ${describe(b)} in the second`
    at = a.endOffset
  }
}

function* within({ batches }: Copy, from: number, to: number): Generator<StoredBatch, undefined> {
  for (const each of batches) if (each.endOffset > from && each.baseOffset < to) yield each
}

function describe({ bytes, baseOffset, endOffset }: StoredBatch): string {
  return `offsets ${baseOffset} to ${endOffset - 1} of epoch ${batch.leaderEpoch(bytes, 0)}, ${bytes.length} bytes`
}
