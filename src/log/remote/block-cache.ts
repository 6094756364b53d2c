// The blocks of remote segments that a node holds in memory, for all its logs. Blocks that are being loaded count too, so the budget also
// limits the requests to the store.
// A block that its reader has not finished is kept for HOLD_MS, and further loads wait in order. So many readers take turns, and do not
// evict each other's blocks before they are read.

import type { Clock, Timer } from '../../env/env.ts'
import type { AbortedTransaction } from '../segments/aborted-index.ts'
import type { BlockPlace } from './blocks.ts'

/** The time in which a consumer comes back for more, unless it is slow or gone. */
const HOLD_MS = 2000
/** A block counts for at least this much, so that the list of blocks stays short. */
const LEAST_BYTES = 64 * 1024

export interface Block {
  readonly startOffset: number
  /** Exclusive. */
  readonly endOffset: number
  /** Whole batches, checked. */
  readonly bytes: Buffer
  /** The offset after the last batch. Below `endOffset` only if compaction has removed records. */
  readonly nextOffset: number
  /** The aborted transactions that may have records in it, in the order in which they begin. */
  readonly aborted: readonly AbortedTransaction[]
}

/** A log, by identity. */
type Owner = object

interface Entry {
  readonly owner: Owner
  readonly place: BlockPlace
  readonly sizeBytes: number
  readonly loaded: Promise<Block>
  /** Lets the load begin. */
  readonly admit: () => void
  /** Undefined until it is loaded. */
  block: Block | undefined
  heldUntilMs: number
}

export class BlockCache {
  readonly maxBytes: number
  readonly #clock: Clock
  /** Loaded or being loaded; the one that was used longest ago first. */
  readonly #entries = new Set<Entry>()
  /** Loads that wait for memory, in order. */
  readonly #waiting = new Set<Entry>()
  #sizeBytes = 0
  #timer: Timer | undefined

  constructor(clock: Clock, maxBytes: number) {
    this.#clock = clock
    this.maxBytes = maxBytes
  }

  /** At most `maxBytes`, or the size of a single larger block. */
  get sizeBytes(): number {
    return this.#sizeBytes
  }

  /** Whether blocks may be loaded before they are asked for: no load waits, and half of the memory is not needed. */
  get hasSpare(): boolean {
    const now = this.#clock.now()
    let heldBytes = 0
    for (const { heldUntilMs, sizeBytes } of this.#entries) if (heldUntilMs > now) heldBytes += sizeBytes
    return this.#waiting.size === 0 && heldBytes < this.maxBytes / 2
  }

  /** The loaded block with this offset. */
  find(owner: Owner, offset: number): Block | undefined {
    return entryIn(this.#entries, owner, offset)?.block
  }

  /** A reader has taken the records of this block before `nextOffset`. */
  noteRead(block: Block, nextOffset: number): void {
    const entry = [...this.#entries].find(each => each.block === block)
    if (entry === undefined) return
    this.#entries.delete(entry)
    this.#entries.add(entry)
    entry.heldUntilMs = nextOffset < block.nextOffset ? this.#clock.now() + HOLD_MS : 0
    if (this.#waiting.size > 0) this.#clock.turn(() => this.#admit())
  }

  /** Calls `read` when there is memory, unless the block is loaded or being loaded. */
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

  /** Frees the loaded blocks of a log that is closed. Its waiting loads begin at once, because they fail without a request. */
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

  /** While all blocks are being loaded there is no timer: the end of a load calls `#admit`. */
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
