// The leader epochs of a log, each with its start offset: every epoch that has records, or has just begun. With them followers and
// consumers find the offset at which two logs diverge (KIP-101, KIP-279, KIP-320; Kafka's LeaderEpochFileCache).
//
// Invariant: epochs and start offsets both ascend strictly. An epoch ends where the next one starts, and the latest one at the log's end.

import { assert } from '../../util/assert.ts'

export interface EpochEntry {
  readonly epoch: number
  readonly startOffset: number
}

/** A leader epoch and its end offset. Both are -1 if the epoch is unknown. */
export interface EpochEnd {
  readonly epoch: number
  readonly endOffset: number
}

const UNKNOWN: EpochEnd = { epoch: -1, endOffset: -1 }

export class LeaderEpochs {
  #entries: EpochEntry[] = []
  #log: { readonly logEndOffset: number } | undefined

  /** @param entries  in any order */
  constructor(entries: readonly EpochEntry[]) {
    for (const entry of [...entries].sort((a, b) => a.epoch - b.epoch)) this.assign(entry.epoch, entry.startOffset)
  }

  /** Sets the source of the log end offset, which `endOffsetFor` returns for the latest epoch. Call it before `endOffsetFor`. */
  follow(log: { readonly logEndOffset: number }): this {
    this.#log = log
    return this
  }

  /** The entries, oldest first. Each change creates a new array, so callers can detect changes by identity. */
  get entries(): readonly EpochEntry[] {
    return this.#entries
  }

  /** The latest leader epoch; -1 if the log has none. */
  get latestEpoch(): number {
    return this.#entries.at(-1)?.epoch ?? -1
  }

  /**
   * Records that `epoch` starts at `startOffset`. Does nothing if it is already the latest epoch and starts no later. Otherwise it first
   * removes conflicting entries: those with the same or a higher epoch, or the same or a higher start offset.
   * @returns whether the entries changed
   */
  assign(epoch: number, startOffset: number): boolean {
    assert(epoch >= 0 && startOffset >= 0, `leader epoch ${epoch} and its start offset ${startOffset} must not be negative`)
    const latest = this.#entries.at(-1)
    if (latest !== undefined && latest.epoch === epoch && startOffset >= latest.startOffset) return false
    let kept = this.#entries.length
    while (kept > 0 && contradicts(this.#entries[kept - 1]!, epoch, startOffset)) kept--
    this.#entries = [...this.#entries.slice(0, kept), { epoch, startOffset }]
    return true
  }

  /**
   * Finds the end offset of `epoch`, as OffsetForLeaderEpoch does. Example: epoch 2 starts at offset 10, epoch 5 at 30, and the log ends at
   * 50.
   * - Epoch 5 gives (5, 50): the latest epoch ends at the log end offset.
   * - Epoch 2 gives (2, 30): an earlier epoch ends where the next one starts.
   * - Epoch 3 gives (2, 30): an unknown epoch falls back to the known epoch below it.
   * - Epoch 1 gives (1, 10): it is older than all entries, so it ends where the first one starts.
   * - Epochs 6 and -1 give (-1, -1).
   */
  endOffsetFor(epoch: number): EpochEnd {
    const log = this.#log
    assert(log !== undefined, 'endOffsetFor() was called before follow()')
    if (epoch === -1 || epoch > this.latestEpoch) return UNKNOWN
    if (epoch === this.latestEpoch) return { epoch, endOffset: log.logEndOffset }
    const next = this.#entries.findIndex(entry => entry.epoch > epoch)
    const endOffset = this.#entries[next]!.startOffset
    return { epoch: next === 0 ? epoch : this.#entries[next - 1]!.epoch, endOffset }
  }

  /** The epoch of the record at `offset`; at the log's end the epoch of the next record. -1 before the first entry. */
  epochAt(offset: number): number {
    return this.#entries.findLast(entry => entry.startOffset <= offset)?.epoch ?? -1
  }

  /** Removes the epochs that start at or after `endOffset`, because the log was truncated there. @returns whether the entries changed */
  truncateFromEnd(endOffset: number): boolean {
    const kept = this.#entries.filter(entry => entry.startOffset < endOffset)
    if (kept.length === this.#entries.length) return false
    this.#entries = kept
    return true
  }

  /**
   * The log now starts at `startOffset`: earlier epochs are removed, and the one at that offset starts there.
   * @returns whether the entries changed
   */
  truncateFromStart(startOffset: number): boolean {
    const at = this.#entries.findLastIndex(entry => entry.startOffset <= startOffset)
    if (at < 0) return false
    const first = this.#entries[at]!
    if (at === 0 && first.startOffset === startOffset) return false
    this.#entries = [{ epoch: first.epoch, startOffset }, ...this.#entries.slice(at + 1)]
    return true
  }

  clear(): void {
    this.#entries = []
  }
}

function contradicts(entry: EpochEntry, epoch: number, startOffset: number): boolean {
  return entry.epoch >= epoch || entry.startOffset >= startOffset
}
