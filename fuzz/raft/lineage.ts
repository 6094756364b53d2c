// The tree of all logs that leaders have written. It tells histories apart by the hashes of their contents, not by epochs and marks.

/** A log up to the end of one of its batches. */
export interface LogEnd {
  readonly endOffset: number
  readonly hash: number
}

export class Lineage {
  /** The same log without its last batch. */
  readonly #parents = new Map<number, LogEnd>()

  add(log: LogEnd, { parent }: { readonly parent: LogEnd }): void {
    this.#parents.set(keyOf(log), parent)
  }

  has(log: LogEnd): boolean {
    return this.#parents.has(keyOf(log))
  }

  startsWith(log: LogEnd, { prefix }: { readonly prefix: LogEnd }): boolean {
    let at = log
    while (at.endOffset > prefix.endOffset) at = this.#parents.get(keyOf(at))!
    return keyOf(at) === keyOf(prefix)
  }
}

function keyOf({ endOffset, hash }: LogEnd): number {
  return endOffset * 2 ** 32 + (hash >>> 0)
}
