// The leader epochs of a log, each with its start offset: every epoch that has records, or has just begun. With them followers and
// consumers find the offset at which two logs diverge (KIP-101, KIP-279, KIP-320; Kafka's LeaderEpochFileCache).
//
// Invariant: epochs and start offsets both ascend strictly. An epoch ends where the next one starts, and the latest one at the log's end.

import { assert } from '../../util/assert.ts'

export interface EpochEntry {
  readonly epoch: number
  readonly startOffset: number
}

/** -1 and -1: the log has no such epoch. */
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

  /** Sets the log whose end is the end of the latest epoch. Must be called before endOffsetFor. */
  follow(log: { readonly logEndOffset: number }): this {
    this.#log = log
    return this
  }

  /** Another array after each change. The caller stores the changes. */
  get entries(): readonly EpochEntry[] {
    return this.#entries
  }

  /** -1 when there is none. */
  get latestEpoch(): number {
    return this.#entries.at(-1)?.epoch ?? -1
  }

  /**
   * The epoch begins, or its first batch arrives, at `startOffset`. Nothing changes if it is known and began at or before that offset. Else
   * entries that contradict it are removed (later epochs, and epochs that start at or after it): they have no records.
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
   * The end of `epoch` in this log.
   * - The latest epoch ends at the log's end, an earlier one where the next one starts.
   * - For an unknown epoch between two known ones: the end of the one below.
   * - For an epoch before all known ones: that epoch and the start of the first one, because its records are deleted.
   * - For a later epoch than the latest, or -1: unknown.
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

  /** Removes the epochs that start at or after `endOffset`, because the log was cut there. @returns whether the entries changed */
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
