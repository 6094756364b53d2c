// The newest entries, in memory: all that are not yet both on disk and committed,
// and some older ones for followers that are slightly behind.
import { assert } from '../util/assert.ts'
import { keepTogether } from '../util/kept-bytes.ts'
import type { EntryBatch } from './store.ts'

/** Bytes of committed and flushed entries that stay in memory for followers. */
const KEPT_BYTES = 1024 * 1024

export class LogTail {
  /** The batches in memory, in offset order and without gaps. */
  #batches: EntryBatch[]
  #bytes = 0
  #endOffset: number
  #keptBytes = 0

  /** @param batches  the newest batches of the log. They have no gaps, and the last one ends at `endOffset` */
  constructor(batches: readonly EntryBatch[], endOffset: number) {
    this.#batches = [...batches]
    this.#endOffset = endOffset
    for (const batch of batches) this.#bytes += sizeOf(batch)
  }

  /** Offset of the first entry in memory. */
  get startOffset(): number {
    return this.#batches[0]?.baseOffset ?? this.#endOffset
  }
  get endOffset(): number {
    return this.#endOffset
  }

  append(batches: readonly EntryBatch[]): void {
    for (const batch of batches) {
      assert(
        batch.baseOffset === this.#endOffset,
        `cannot append at offset ${batch.baseOffset}: the metadata log ends at ${this.#endOffset}`,
      )
      this.#batches.push({ ...batch, payloads: keepTogether(batch.payloads) })
      this.#bytes += sizeOf(batch)
      this.#endOffset = endOf(batch)
    }
  }

  /** @returns the removed batches */
  truncate(endOffset: number): readonly EntryBatch[] {
    assert(endOffset >= this.startOffset, `cannot truncate to offset ${endOffset}: the entries in memory start at ${this.startOffset}`)
    const removed = this.#batches.splice(this.#indexOf(endOffset))
    for (const batch of removed) this.#bytes -= sizeOf(batch)
    this.#endOffset = Math.min(this.#endOffset, endOffset)
    return removed
  }

  /** Removes all entries. The next one has this offset. */
  restartAt(offset: number): void {
    this.#batches = []
    this.#bytes = 0
    this.#endOffset = offset
  }

  /** The batches from `fromOffset` up to `endOffset`. Both offsets must be batch boundaries. */
  between(fromOffset: number, endOffset: number): readonly EntryBatch[] {
    assert(fromOffset >= this.startOffset, `cannot read from offset ${fromOffset}: the entries in memory start at ${this.startOffset}`)
    return this.#batches.slice(this.#indexOf(fromOffset), this.#indexOf(endOffset))
  }

  /** Batches from this offset on, up to about `maxBytes`, but at least one if there is any. Undefined if they are no longer in memory. */
  from(offset: number, maxBytes: number): readonly EntryBatch[] | undefined {
    if (offset < this.startOffset) return undefined
    const begin = this.#indexOf(offset)
    let [end, bytes] = [begin, 0]
    while (end < this.#batches.length && bytes < maxBytes) bytes += sizeOf(this.#batches[end++]!)
    return this.#batches.slice(begin, end)
  }

  /** From now on, keeps up to KEPT_BYTES of committed and flushed entries in memory, because another node may fetch them. */
  keepSome(): void {
    this.#keptBytes = KEPT_BYTES
  }

  /** The first offset that would remain in memory if the oldest batches were evicted until the size limit is met. */
  get boundedStartOffset(): number {
    let [first, bytes] = [0, this.#bytes]
    while (bytes > this.#keptBytes) bytes -= sizeOf(this.#batches[first++]!)
    return this.#batches[first]?.baseOffset ?? this.#endOffset
  }

  /** Evicts the oldest batches until the size limit is met, or until `canEvict` refuses one. */
  trim(canEvict: (batch: EntryBatch) => boolean): void {
    let [count, bytes] = [0, this.#bytes]
    while (bytes > this.#keptBytes && count < this.#batches.length && canEvict(this.#batches[count]!))
      bytes -= sizeOf(this.#batches[count++]!)
    if (count === 0) return
    this.#batches.splice(0, count)
    this.#bytes = bytes
  }

  /** Index of the first batch that begins at or after this offset. */
  #indexOf(offset: number): number {
    let [low, high] = [0, this.#batches.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#batches[middle]!.baseOffset < offset) low = middle + 1
      else high = middle
    }
    return low
  }
}

export function endOf(batch: EntryBatch): number {
  return batch.baseOffset + batch.payloads.length
}

export function sizeOf(batch: EntryBatch): number {
  let size = 0
  for (const payload of batch.payloads) size += payload.length
  return size
}
