// The aborted transactions of one segment: those whose marker lies in it. Consumers with read_committed get them with the records, and
// leave out what they contain. Like the segment's offset index, the entries are in memory, in the index database, or in both.
//
// Invariant: as long as a record of an aborted transaction is in the log, its entry exists. There is no entry without its marker: a client
// would leave out the producer's later records too.

export interface AbortedTransaction {
  readonly producerId: number
  readonly firstOffset: number
  /** Offset of its marker. */
  readonly lastOffset: number
  /** The last stable offset once the marker was replicated. All markers after this one end transactions that begin there or later. */
  readonly lastStableOffset: number
}

/** The number of entries of a segment when they must be found in its batches first. */
export const UNKNOWN_COUNT = -1

/** The entry for a transaction that its marker has aborted. */
export function abortedFrom({ producerId, firstOffset, lastOffset, lastStableOffset }: AbortedTransaction): AbortedTransaction {
  return { producerId, firstOffset, lastOffset, lastStableOffset }
}

export class AbortedIndex {
  /** Those with a marker at or after `#loadedFrom`, in the order of their markers. */
  #loaded: AbortedTransaction[] = []
  #loadedFrom = 0
  /** How many there are before them. */
  #missingCount = 0
  /** How many, from the first on, are in the index database. */
  #storedCount = 0

  /** UNKNOWN_COUNT: the entries are not known. */
  get count(): number {
    return this.#missingCount === UNKNOWN_COUNT ? UNKNOWN_COUNT : this.#missingCount + this.#loaded.length
  }

  /** Whether all entries are in memory. */
  get isComplete(): boolean {
    return this.#missingCount === 0
  }

  /** The number of entries that are not in memory; UNKNOWN_COUNT when that is not known. */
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

  /** No entry is in memory. @param endOffset  end of the batches that `count` describes */
  restore({ count, endOffset }: { count: number; endOffset: number }): void {
    this.#loaded = []
    this.#loadedFrom = endOffset
    this.#missingCount = count
    this.#storedCount = Math.max(count, 0)
  }

  /** Adds the missing entries. @param older  all of the segment; those that are in memory already are ignored */
  complete(older: readonly AbortedTransaction[]): void {
    if (this.isComplete) return
    const wasUnknown = this.#missingCount === UNKNOWN_COUNT
    this.#loaded = [...older.filter(({ lastOffset }) => lastOffset < this.#loadedFrom), ...this.#loaded]
    this.#missingCount = 0
    if (wasUnknown) this.#storedCount = 0
  }

  /** Removes the entries whose marker is cut off. */
  truncate(endOffset: number): void {
    while (this.#loaded.length > 0 && this.#loaded.at(-1)!.lastOffset >= endOffset) this.#loaded.pop()
    // The entries in the database may reach beyond the cut.
    if (this.#missingCount !== 0) this.#missingCount = UNKNOWN_COUNT
    this.#storedCount = Math.min(this.#storedCount, Math.max(this.count, 0))
  }

  /** Forgets which entries are in the database. */
  markUnstored(): void {
    this.#storedCount = Math.max(this.#missingCount, 0)
  }

  /**
   * The entries before number `upTo` that are not in the database, and the number of the first of them. They count as stored from now on.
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
