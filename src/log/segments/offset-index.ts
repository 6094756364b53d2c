// The sparse index of one segment. Every index.interval.bytes it has an entry: offset and position of a batch, and the largest timestamp
// before it. Entries are hints: readers check the batch at the position, and fall back to the start of the segment.
// In memory the index is three typed arrays. In the index database it is pages of entries in append order, 16 bytes each: relative offset
// u32, position u32, maxTimestampBefore f64. Position 0 has no entry, because every segment has its first batch there.

export interface IndexEntry {
  /** Offset of the batch at `position`, minus the segment's base offset. */
  readonly relativeOffset: number
  readonly position: number
  /** Largest timestamp of the segment's batches before `position`, or -1. It never decreases across entries, so it can be searched. */
  readonly maxTimestampBefore: number
}

export const SEGMENT_START: IndexEntry = { relativeOffset: 0, position: 0, maxTimestampBefore: -1 }

const ENTRY_BYTES = 16
const FIRST_CAPACITY = 16
const NO_UINTS = new Uint32Array(0)
const NO_FLOATS = new Float64Array(0)

export class OffsetIndex {
  #count = 0
  // These arrays are allocated when the first index entry is added, because most segments of an idle node have no entries.
  #relativeOffsets = NO_UINTS
  #positions = NO_UINTS
  #maxTimestamps = NO_FLOATS
  /** The first `#storedCount` entries are already in the index database. */
  #storedCount = 0

  get count(): number {
    return this.#count
  }

  get storedCount(): number {
    return this.#storedCount
  }

  /** Position of the last entry, 0 when there is none. */
  get lastPosition(): number {
    return this.#count === 0 ? 0 : this.#positions[this.#count - 1]!
  }

  /** Adds an entry. @returns false, and adds nothing, if the entry is out of order, which means that it is damaged */
  append(relativeOffset: number, position: number, maxTimestampBefore: number): boolean {
    if (position <= this.lastPosition || (this.#count > 0 && relativeOffset <= this.#relativeOffsets[this.#count - 1]!)) return false
    if (this.#count === this.#positions.length) this.#grow()
    this.#relativeOffsets[this.#count] = relativeOffset
    this.#positions[this.#count] = position
    this.#maxTimestamps[this.#count] = maxTimestampBefore
    this.#count++
    return true
  }

  /** The last index entry at or before `relativeOffset`, which counts from the segment's base offset. */
  floor(relativeOffset: number): IndexEntry {
    let low = 0
    let high = this.#count
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#relativeOffsets[middle]! <= relativeOffset) low = middle + 1
      else high = middle
    }
    return this.#entry(low - 1)
  }

  /** The entry from which a search for the first batch at or after `timestamp` may begin. */
  floorOfTimestamp(timestamp: number): IndexEntry {
    let low = 0
    let high = this.#count
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#maxTimestamps[middle]! < timestamp) low = middle + 1
      else high = middle
    }
    return this.#entry(low - 1)
  }

  /** Drops the index entries that point to byte `position` of the segment file or beyond. */
  truncate(position: number): void {
    while (this.#count > 0 && this.#positions[this.#count - 1]! >= position) this.#count--
    this.#storedCount = Math.min(this.#storedCount, this.#count)
  }

  /** Encodes the entries [from, to) as a page: one value of the index database. */
  page(from: number, to: number): Buffer {
    const page = Buffer.allocUnsafe((to - from) * ENTRY_BYTES)
    for (let i = from, at = 0; i < to; i++, at += ENTRY_BYTES) {
      page.writeUInt32BE(this.#relativeOffsets[i]!, at)
      page.writeUInt32BE(this.#positions[i]!, at + 4)
      page.writeDoubleBE(this.#maxTimestamps[i]!, at + 8)
    }
    return page
  }

  /** Notes that the first `count` entries are in the index database. */
  noteStored(count: number): void {
    this.#storedCount = Math.min(count, this.#count)
  }

  /** Counts the index entries that point before byte `position` of the segment file. */
  countBefore(position: number): number {
    let count = this.#count
    while (count > 0 && this.#positions[count - 1]! >= position) count--
    return count
  }

  positionAt(index: number): number {
    return this.#positions[index]!
  }

  /** Adds the entries of a page from the index database, except those at or after `endPosition` and those out of order. */
  load(page: Buffer, endPosition: number): void {
    for (let at = 0; at + ENTRY_BYTES <= page.length; at += ENTRY_BYTES) {
      const position = page.readUInt32BE(at + 4)
      if (position < endPosition) this.append(page.readUInt32BE(at), position, page.readDoubleBE(at + 8))
    }
    this.#storedCount = this.#count
  }

  /** Adds the entries of an index that continues this one. */
  appendAll(next: OffsetIndex): void {
    const before = this.#count
    for (let i = 0; i < next.#count; i++) this.append(next.#relativeOffsets[i]!, next.#positions[i]!, next.#maxTimestamps[i]!)
    this.#storedCount = before + next.#storedCount
  }

  #entry(index: number): IndexEntry {
    if (index < 0) return SEGMENT_START
    return {
      relativeOffset: this.#relativeOffsets[index]!,
      position: this.#positions[index]!,
      maxTimestampBefore: this.#maxTimestamps[index]!,
    }
  }

  #grow(): void {
    const capacity = Math.max(FIRST_CAPACITY, this.#positions.length * 2)
    const relativeOffsets = new Uint32Array(capacity)
    const positions = new Uint32Array(capacity)
    const maxTimestamps = new Float64Array(capacity)
    relativeOffsets.set(this.#relativeOffsets)
    positions.set(this.#positions)
    maxTimestamps.set(this.#maxTimestamps)
    this.#relativeOffsets = relativeOffsets
    this.#positions = positions
    this.#maxTimestamps = maxTimestamps
  }
}
