// The newest offset of each key in a part of the log, in one block of memory with a fixed size.
// It stores hashes, not the keys themselves. Kafka's SkimpyOffsetMap stores MD5 sums. Here, a hash also has 128 bits:
// two HalfSipHash-1-3 of 64 bits with secret random keys. If two keys had the same 128 bits, the older one's record would be lost.
// With the 5 million keys of a full map, this happens once in 2^84 maps, and nobody can choose such keys without knowing the secret.
//
// Slots of 24 bytes, open addressing with linear probing: hash 4 × int32 · offset + 1 as float64 (0: free).

import { assert } from '../../util/assert.ts'

export const SLOT_BYTES = 24
const SLOT_INTS = 6
const SLOT_FLOATS = 3
const TWO_TO_32 = 0x1_0000_0000
const SECRET_BYTES = 16

export class KeyMap {
  /** The offset up to which record keys have been added to this map, inclusive; -1 before the first record. */
  latestOffset = -1
  /** Total decompressed size of the records that compaction has examined. The scan uses it to decide when to yield to the event loop. */
  examinedBytes = 0
  readonly #slots: number
  readonly #maxSize: number
  readonly #hashes: Int32Array
  readonly #offsets: Float64Array
  readonly #secret: Int32Array
  #size = 0
  #h0 = 0
  #h1 = 0
  #h2 = 0
  #h3 = 0

  /**
   * @param o.bytes  memory for the hash table
   * @param o.loadFactor  the fraction of the table that may be filled, below 1
   * @param o.secret  16 random bytes that seed the hash function
   */
  constructor(o: { bytes: number; loadFactor: number; secret: Buffer }) {
    assert(o.secret.length === SECRET_BYTES, `the hash secret has ${o.secret.length} bytes, expected ${SECRET_BYTES}`)
    this.#slots = Math.max(2, Math.floor(o.bytes / SLOT_BYTES))
    this.#maxSize = Math.min(this.#slots - 1, Math.max(1, Math.floor(this.#slots * o.loadFactor)))
    const block = new ArrayBuffer(this.#slots * SLOT_BYTES)
    this.#hashes = new Int32Array(block)
    this.#offsets = new Float64Array(block)
    this.#secret = Int32Array.from({ length: 4 }, (_, i) => o.secret.readInt32LE(4 * i))
  }

  /** Number of bytes needed for this many keys. */
  static bytesFor(keys: number, loadFactor: number): number {
    return (Math.ceil(keys / loadFactor) + 2) * SLOT_BYTES
  }

  get size(): number {
    return this.#size
  }

  /** Offsets must come in ascending order. @returns false, without any change, if there is no space for a new key */
  put(b: Buffer, start: number, length: number, offset: number): boolean {
    const slot = this.#find(b, start, length)
    if (this.#offsets[slot * SLOT_FLOATS + 2] === 0) {
      if (this.#size === this.#maxSize) return false
      this.#size++
      const at = slot * SLOT_INTS
      this.#hashes[at] = this.#h0
      this.#hashes[at + 1] = this.#h1
      this.#hashes[at + 2] = this.#h2
      this.#hashes[at + 3] = this.#h3
    }
    this.#offsets[slot * SLOT_FLOATS + 2] = offset + 1
    return true
  }

  /** The newest offset of this key; -1 if it is not in the map. */
  offsetOf(b: Buffer, start: number, length: number): number {
    return this.#offsets[this.#find(b, start, length) * SLOT_FLOATS + 2]! - 1
  }

  /** Returns the key's position in the hash table, or the free position where it belongs. Leaves the key's hash in #h0…#h3. */
  #find(b: Buffer, start: number, length: number): number {
    this.#hash(b, start, length)
    const hashes = this.#hashes
    const h0 = this.#h0
    let slot = Math.floor(((h0 >>> 0) / TWO_TO_32) * this.#slots)
    for (;;) {
      if (this.#offsets[slot * SLOT_FLOATS + 2] === 0) return slot
      const at = slot * SLOT_INTS
      if (hashes[at] === h0 && hashes[at + 1] === this.#h1 && hashes[at + 2] === this.#h2 && hashes[at + 3] === this.#h3) return slot
      if (++slot === this.#slots) slot = 0
    }
  }

  #hash(b: Buffer, start: number, length: number): void {
    halfSipHash(b, start, length, this.#secret[0]!, this.#secret[1]!)
    this.#h0 = low
    this.#h1 = high
    halfSipHash(b, start, length, this.#secret[2]!, this.#secret[3]!)
    this.#h2 = low
    this.#h3 = high
  }
}

/** The output of the last call of halfSipHash. */
let low = 0
let high = 0

/**
 * HalfSipHash-1-3 with 64 bits of output (Aumasson, Bernstein; as in Linux' tables, with the longer output of the reference
 * implementation).
 */
function halfSipHash(b: Buffer, start: number, length: number, k0: number, k1: number): void {
  let v0 = k0
  let v1 = k1 ^ 0xee
  let v2 = 0x6c796765 ^ k0
  let v3 = 0x74656462 ^ k1
  const whole = start + (length & ~3)
  let last = length << 24
  for (let p = start; ; p += 4) {
    let word: number
    let rounds = 1
    if (p < whole) {
      word = b[p]! | (b[p + 1]! << 8) | (b[p + 2]! << 16) | (b[p + 3]! << 24)
    } else {
      for (let i = (length & 3) - 1; i >= 0; i--) last |= b[p + i]! << (8 * i)
      word = last
      // 1 round mixes in the last input word. Then each 32-bit half of the hash takes 3 finalization rounds.
      rounds = 7
    }
    v3 ^= word
    for (let round = 1; round <= rounds; round++) {
      v0 = (v0 + v1) | 0
      v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0
      v0 = (v0 << 16) | (v0 >>> 16)
      v2 = (v2 + v3) | 0
      v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2
      v0 = (v0 + v3) | 0
      v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0
      v2 = (v2 + v1) | 0
      v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2
      v2 = (v2 << 16) | (v2 >>> 16)
      if (rounds === 1) continue
      if (round === 1) {
        v0 ^= word
        v2 ^= 0xee
      } else if (round === 4) {
        low = v1 ^ v3
        v1 ^= 0xdd
      }
    }
    if (rounds > 1) break
    v0 ^= word
  }
  high = v1 ^ v3
}
