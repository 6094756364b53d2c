// The transaction index of one segment: the aborted transactions whose abort marker is in that segment. read_committed consumers get these
// entries in fetch responses, and skip the aborted records. Entries are in memory, in the index database, or in both.
//
// Invariants:
// - An entry exists as long as the log has a record of its transaction.
// - No entry outlives its marker. Without the marker, a consumer would also skip the producer's later records.

export interface AbortedTransaction {
  readonly producerId: number
  readonly firstOffset: number
  /** Offset of the abort marker. */
  readonly lastOffset: number
  /** The last stable offset once the marker is replicated. Transactions that end later start at or after this offset. */
  readonly lastStableOffset: number
}

/** Used as the count of a segment's aborted transactions when only a scan of its batches can find them. */
export const UNKNOWN_COUNT = -1

/** Copies only the fields that an index entry stores. */
export function abortedFrom({ producerId, firstOffset, lastOffset, lastStableOffset }: AbortedTransaction): AbortedTransaction {
  return { producerId, firstOffset, lastOffset, lastStableOffset }
}

export class AbortedIndex {
  /** The entries in memory, ordered by marker offset. Entries with a marker below `#loadedFrom` may be missing. */
  #loaded: AbortedTransaction[] = []
  #loadedFrom = 0
  /** Number of the segment's aborted transactions that are not loaded into memory, or UNKNOWN_COUNT. */
  #missingCount = 0
  /** The first `#storedCount` entries are already in the index database. */
  #storedCount = 0

  /** Number of aborted transactions in the segment, or UNKNOWN_COUNT. */
  get count(): number {
    return this.#missingCount === UNKNOWN_COUNT ? UNKNOWN_COUNT : this.#missingCount + this.#loaded.length
  }

  /** Whether all entries are in memory. */
  get isComplete(): boolean {
    return this.#missingCount === 0
  }

  /** Number of the segment's aborted transactions that are not loaded into memory, or UNKNOWN_COUNT. */
  get missingCount(): number {
    return this.#missingCount
  }

  /** The entries in memory, in the order of their markers. */
  get loaded(): readonly AbortedTransaction[] {
    return this.#loaded
  }

  add(transaction: AbortedTransaction): void {
    this.#loaded.push(transaction)
  }

  /** Resets the index to `count` stored entries, none of them in memory. All their markers are below `endOffset`. */
  restore({ count, endOffset }: { count: number; endOffset: number }): void {
    this.#loaded = []
    this.#loadedFrom = endOffset
    this.#missingCount = count
    this.#storedCount = Math.max(count, 0)
  }

  /** Adds the entries that are not in memory yet. @param older  the segment's entries; those already in memory are ignored */
  complete(older: readonly AbortedTransaction[]): void {
    if (this.isComplete) return
    const wasUnknown = this.#missingCount === UNKNOWN_COUNT
    this.#loaded = [...older.filter(({ lastOffset }) => lastOffset < this.#loadedFrom), ...this.#loaded]
    this.#missingCount = 0
    if (wasUnknown) this.#storedCount = 0
  }

  /** Removes the entries whose marker is at or after `endOffset`. */
  truncate(endOffset: number): void {
    while (this.#loaded.length > 0 && this.#loaded.at(-1)!.lastOffset >= endOffset) this.#loaded.pop()
    // The truncation may also affect entries that are only in the database, so their count is no longer known.
    if (this.#missingCount !== 0) this.#missingCount = UNKNOWN_COUNT
    this.#storedCount = Math.min(this.#storedCount, Math.max(this.count, 0))
  }

  /** Marks the entries in memory as not stored, so that they are written to the database again. */
  markUnstored(): void {
    this.#storedCount = Math.max(this.#missingCount, 0)
  }

  /**
   * Returns the aborted transactions that still have to be written to the index database, and marks them as stored. Only the segment's
   * first `upTo` are considered. `first` is the position of the first returned one in the segment's list.
   */
  takeUnstored(upTo: number): { readonly first: number; readonly entries: readonly AbortedTransaction[] } {
    const first = this.#storedCount
    if (this.#missingCount === UNKNOWN_COUNT || upTo <= first) return { first, entries: [] }
    this.#storedCount = upTo
    return { first, entries: this.#loaded.slice(first - this.#missingCount, upTo - this.#missingCount) }
  }

  /** Frees the memory if all entries are in the database. @param endOffset  end of the segment */
  forget(endOffset: number): void {
    const { count } = this
    if (this.#loaded.length > 0 && count === this.#storedCount) this.restore({ count, endOffset })
  }
}
