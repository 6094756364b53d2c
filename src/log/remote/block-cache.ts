// A node-wide cache for blocks of remote segments. Blocks that are still loading count towards its size, so the size also limits concurrent
// requests to the remote store.
// A block that is not fully read cannot be evicted for HOLD_MS, and new loads queue for memory. This keeps many readers from evicting each
// other's blocks before they are read.

import type { Clock, Timer } from '../../env/env.ts'
import type { AbortedTransaction } from '../segments/aborted-index.ts'
import type { BlockPlace } from './blocks.ts'

/** How long a block that is not fully read is protected from eviction. An active consumer fetches again within this time. */
const HOLD_MS = 2000
/** Each block is charged at least this many bytes of the cache's size, which limits the number of blocks that a lookup must search. */
const LEAST_BYTES = 64 * 1024

export interface Block {
  readonly startOffset: number
  /** End of the block's offset range, exclusive. */
  readonly endOffset: number
  /** Whole batches, whose checksums have been verified. */
  readonly bytes: Buffer
  /** The offset after the last batch. Below `endOffset` only if compaction has removed records. */
  readonly nextOffset: number
  /** The aborted transactions that may have records in this block, ordered by first offset. */
  readonly aborted: readonly AbortedTransaction[]
}

/** The log that a block belongs to. It is only compared by identity. */
type Owner = object

interface Entry {
  readonly owner: Owner
  readonly place: BlockPlace
  readonly sizeBytes: number
  readonly loaded: Promise<Block>
  /** Starts the load. It is called once the cache has memory for the block. */
  readonly admit: () => void
  /** Undefined until the load has finished. */
  block: Block | undefined
  heldUntilMs: number
}

export class BlockCache {
  readonly maxBytes: number
  readonly #clock: Clock
  /** Blocks that are loaded or loading, least recently used first. */
  readonly #entries = new Set<Entry>()
  /** Loads that wait for memory, in order. */
  readonly #waiting = new Set<Entry>()
  #sizeBytes = 0
  #timer: Timer | undefined

  constructor(clock: Clock, maxBytes: number) {
    this.#clock = clock
    this.maxBytes = maxBytes
  }

  /** Bytes in use. They exceed `maxBytes` only if the cache holds a single block that is larger. */
  get sizeBytes(): number {
    return this.#sizeBytes
  }

  /** Whether there is memory for prefetching: no load is queued, and more than half of the cache is free or evictable. */
  get hasSpare(): boolean {
    const now = this.#clock.now()
    let heldBytes = 0
    for (const { heldUntilMs, sizeBytes } of this.#entries) if (heldUntilMs > now) heldBytes += sizeBytes
    return this.#waiting.size === 0 && heldBytes < this.maxBytes / 2
  }

  /** Returns the cached block that contains `offset`, if it has finished loading. */
  find(owner: Owner, offset: number): Block | undefined {
    return entryIn(this.#entries, owner, offset)?.block
  }

  /** Records a read of the block up to `nextOffset`. A fully read block can be evicted at once, any other after HOLD_MS. */
  noteRead(block: Block, nextOffset: number): void {
    const entry = [...this.#entries].find(each => each.block === block)
    if (entry === undefined) return
    this.#entries.delete(entry)
    this.#entries.add(entry)
    entry.heldUntilMs = nextOffset < block.nextOffset ? this.#clock.now() + HOLD_MS : 0
    if (this.#waiting.size > 0) this.#clock.turn(() => this.#admit())
  }

  /** Returns the block from the cache or from a load in progress. Otherwise loads it with `read`, once the cache has free memory. */
  load(owner: Owner, place: BlockPlace, read: () => Promise<Block>): Promise<Block> {
    const lastOffset = place.endOffset - 1
    const known = entryIn(this.#entries, owner, lastOffset) ?? entryIn(this.#waiting, owner, lastOffset)
    if (known !== undefined && known.place.startOffset <= place.startOffset) return known.loaded
    let admit = () => {}
    const loaded = new Promise<void>(resolve => (admit = resolve)).then(read)
    const sizeBytes = Math.max(LEAST_BYTES, place.sizeBytes)
    const entry: Entry = { owner, place, sizeBytes, loaded, admit, block: undefined, heldUntilMs: Number.POSITIVE_INFINITY }
    loaded.then(
      block => this.#loaded(entry, block),
      () => this.#failed(entry),
    )
    this.#waiting.add(entry)
    this.#admit()
    return loaded
  }

  /** Frees a closed log's cached blocks. Its queued loads are started only to reject their readers: a closed log's load fails at once. */
  drop(owner: Owner): void {
    for (const entry of this.#entries) if (entry.owner === owner && entry.block !== undefined) this.#remove(entry)
    for (const entry of this.#waiting) if (entry.owner === owner && this.#waiting.delete(entry)) entry.admit()
    this.#admit()
  }

  #loaded(entry: Entry, block: Block): void {
    entry.block = block
    entry.heldUntilMs = this.#clock.now() + HOLD_MS
    this.#admit()
  }

  #failed(entry: Entry): void {
    this.#remove(entry)
    this.#admit()
  }

  #admit(): void {
    this.#timer?.cancel()
    for (const entry of this.#waiting) {
      if (!this.#makeSpace(entry.sizeBytes)) {
        this.#awaitSpace()
        return
      }
      this.#waiting.delete(entry)
      this.#entries.add(entry)
      this.#sizeBytes += entry.sizeBytes
      entry.admit()
    }
  }

  #makeSpace(bytes: number): boolean {
    const now = this.#clock.now()
    const fits = () => this.#entries.size === 0 || this.#sizeBytes + bytes <= this.maxBytes
    for (const entry of this.#entries) if (!fits() && entry.heldUntilMs <= now) this.#remove(entry)
    return fits()
  }

  /** Sets a timer for when the first block becomes evictable. If all blocks are still loading, the end of a load calls `#admit` instead. */
  #awaitSpace(): void {
    const dueMs = Math.min(...[...this.#entries].map(({ heldUntilMs }) => heldUntilMs))
    if (Number.isFinite(dueMs)) this.#timer = this.#clock.setTimer(Math.max(1, dueMs - this.#clock.now()), () => this.#admit())
  }

  #remove(entry: Entry): void {
    if (this.#entries.delete(entry)) this.#sizeBytes -= entry.sizeBytes
  }
}

function entryIn(entries: ReadonlySet<Entry>, owner: Owner, offset: number): Entry | undefined {
  for (const entry of entries)
    if (entry.owner === owner && entry.place.startOffset <= offset && offset < entry.place.endOffset) return entry
  return undefined
}
