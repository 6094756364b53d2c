// A pool of large Buffers, which are reused instead of allocated anew. V8 answers many short-lived Buffers with full garbage collections,
// and fresh memory pages cost a page fault each.
//
// `take` returns a buffer reference with a count of holders, at first one. Code that keeps the bytes after the current call must `retain()`
// the buffer reference and later `release()` it. After the last release the memory is reused at once, so a release too early corrupts data.
// A missing release is harmless: the memory is not reused, and the garbage collector frees it.
// `lend()` is for bytes whose last reader is unknown, such as bytes given to a socket: that memory is never reused.

import { assert } from './assert.ts'

/** Size classes are 64, 96, 128, 192 … bytes, so a new Buffer is at most half larger than requested. */
const SMALLEST_CLASS_BYTES = 64
const LARGEST_CLASS_BYTES = 4 * 1024 * 1024
const SIZES: number[] = []
for (let bytes = SMALLEST_CLASS_BYTES; bytes <= LARGEST_CLASS_BYTES; bytes *= 2) SIZES.push(bytes, bytes * 1.5)
/** Debugging: released memory is filled with this byte. It is not a valid length, magic or checksum. */
const POISON = 0xdb

/** Memory that its holder must release when it no longer uses it. */
export interface Releasable {
  release(): void
}

export class BufferRef implements Releasable {
  /** At least as many bytes as requested. */
  readonly bytes: Buffer
  readonly #pool: BufferPool
  #holders = 1
  #isLent = false

  /** @internal */
  constructor(pool: BufferPool, bytes: Buffer) {
    this.#pool = pool
    this.bytes = bytes
  }

  retain(): void {
    assert(this.#holders > 0, 'memory was retained that nobody holds')
    this.#holders++
  }

  /** The caller must not read the bytes after this call. */
  release(): void {
    assert(this.#holders > 0, 'memory was released that nobody holds')
    if (--this.#holders === 0 && !this.#isLent) this.#pool.takeBack(this.bytes)
  }

  /** Marks the memory as never to be reused, because some of its bytes were given to code that does not call `release`. */
  lend(): void {
    this.#isLent = true
  }
}

export class BufferPool {
  readonly smallestBytes: number
  readonly #maxIdleBytes: () => number
  readonly #poisons: boolean
  readonly #free: ((bytes: Buffer) => void) | undefined
  readonly #keepsLarge: () => boolean
  /** A Buffer above the largest class that waits for reuse. */
  #large: Buffer | undefined
  /** One stack per size class. The Buffer released last is reused first, because it may still be in the processor's caches. */
  readonly #idle: Buffer[][] = SIZES.map(() => [])
  /** Per size class: the lowest number of idle Buffers since the last `shrink`. */
  readonly #spare: number[] = SIZES.map(() => 0)
  #idleBytes = 0

  /**
   * @param o.smallestBytes  smaller requests are not pooled
   * @param o.maxIdleBytes  limit for the memory that waits here for reuse
   * @param o.poisons  overwrite memory when it is released, so that a late reader is noticed
   * @param o.free  frees discarded memory at once; without it the garbage collector does so later.
   *   With it, `take` also serves sizes above the largest class
   * @param o.keepsLarge  true while another large Buffer is needed soon. One above the largest class is then kept for it, beyond the limit
   */
  constructor(o: {
    smallestBytes: number
    maxIdleBytes: number | (() => number)
    poisons: boolean
    free?: (bytes: Buffer) => void
    keepsLarge?: () => boolean
  }) {
    const { maxIdleBytes } = o
    this.smallestBytes = o.smallestBytes
    this.#maxIdleBytes = typeof maxIdleBytes === 'number' ? () => maxIdleBytes : maxIdleBytes
    this.#poisons = o.poisons
    this.#free = o.free
    this.#keepsLarge = o.keepsLarge ?? (() => false)
  }

  get idleBytes(): number {
    return this.#idleBytes + (this.#large?.length ?? 0)
  }

  /** @returns undefined if the size is too small or too large for the pool */
  take(bytes: number): BufferRef | undefined {
    if (bytes < this.smallestBytes) return undefined
    if (bytes > SIZES.at(-1)!) return this.#free === undefined ? undefined : new BufferRef(this, this.#takeLarge(bytes))
    return this.takeIdle(bytes) ?? new BufferRef(this, Buffer.allocUnsafeSlow(SIZES[classOf(bytes)]!))
  }

  /** Like `take`, but only returns memory that is already in the pool, so it allocates nothing. */
  takeIdle(bytes: number): BufferRef | undefined {
    if (bytes < this.smallestBytes) return undefined
    const first = classOf(bytes)
    // A Buffer up to three times too large is still better than a fresh one.
    for (let size = first; size < Math.min(first + 3, SIZES.length); size++) {
      const found = this.#idle[size]!.pop()
      if (found === undefined) continue
      this.#idleBytes -= found.length
      this.#spare[size] = Math.min(this.#spare[size]!, this.#idle[size]!.length)
      return new BufferRef(this, found)
    }
    return undefined
  }

  /** V8 answers each allocation of this size with a full garbage collection, which delays all clients. */
  #takeLarge(bytes: number): Buffer {
    const kept = this.#large
    this.#large = undefined
    if (kept !== undefined && kept.length >= bytes && kept.length <= bytes * 2) return kept
    if (kept !== undefined) this.#free?.(kept)
    return Buffer.allocUnsafeSlow(bytes)
  }

  /** @internal */
  takeBack(bytes: Buffer): void {
    if (this.#poisons) bytes.fill(POISON)
    if (bytes.length > SIZES.at(-1)! && this.#large === undefined && this.#keepsLarge()) {
      this.#large = bytes
      return
    }
    if (bytes.length > SIZES.at(-1)! || this.#idleBytes + bytes.length > this.#maxIdleBytes()) {
      this.#free?.(bytes)
      return
    }
    this.#idle[classOf(bytes.length)]!.push(bytes)
    this.#idleBytes += bytes.length
  }

  /** Discards the Buffers that were idle during the whole time since the last call. */
  shrink(): void {
    if (this.#large !== undefined) this.#free?.(this.#large)
    this.#large = undefined
    for (let size = 0; size < SIZES.length; size++) {
      // The Buffers at the bottom of the stack have been idle longest.
      for (const buffer of this.#idle[size]!.splice(0, this.#spare[size]!)) {
        this.#idleBytes -= buffer.length
        this.#free?.(buffer)
      }
      this.#spare[size] = this.#idle[size]!.length
    }
  }
}

/** Index of the smallest size class that holds `bytes`; SIZES.length if there is none. */
function classOf(bytes: number): number {
  if (bytes <= SMALLEST_CLASS_BYTES) return 0
  const power = 31 - Math.clz32(bytes - 1)
  const base = 2 ** power
  return 2 * (power - 6) + (bytes <= base * 1.5 ? 1 : 2)
}
