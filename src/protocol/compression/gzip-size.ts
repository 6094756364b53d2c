// Computes the size of a gzip stream's output without producing it (RFC 1951, RFC 1952). It takes no memory, and time in proportion to
// the input. It checks only what it needs in order to count; zlib checks the rest.
import { ProtocolError } from '../errors.ts'

const FIXED_HEADER_BYTES = 10
const [HAS_CRC, HAS_EXTRA, HAS_NAME, HAS_COMMENT] = [2, 4, 8, 16]
const [STORED, FIXED_CODES, DYNAMIC_CODES] = [0, 1, 2]
const END_OF_BLOCK = 256
const LONGEST_MATCH_SYMBOL = 285
const LAST_DISTANCE_SYMBOL = 29
const LONGEST_CODE_BITS = 15
/** Codes of up to this many bits are found with one look-up. */
const TABLE_BITS = 9
/** The order in which a block names the lengths of the codes for code lengths. */
const LENGTH_ORDER = [16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15]

/**
 * @returns the number of bytes in all members; some number above `maxBytes` if there are more
 * @throws ProtocolError if the stream is damaged, or a trailer declares another size
 */
export function gzipOutputBytes(bytes: Uint8Array, maxBytes: number): number {
  const input = new Bits(bytes)
  const kept: KeptCodes = {}
  let total = 0
  do {
    skipHeader(input)
    const memberBytes = countMember(input, kept, maxBytes - total)
    total += memberBytes
    if (total > maxBytes) return total
    input.skipBytes(4) // the checksum
    const declared = input.take(16) + input.take(16) * 2 ** 16
    if (declared !== memberBytes % 2 ** 32) throw damaged(`${memberBytes} bytes, ${declared} declared`)
    // As for zlib, zeros after a member are padding.
  } while (input.peek(8) !== 0)
  return total
}

function skipHeader(input: Bits): void {
  if (input.take(16) !== 0x8b1f) throw damaged('missing header')
  const flags = input.take(16) >>> 8
  input.skipBytes(FIXED_HEADER_BYTES - 4)
  if (flags & HAS_EXTRA) input.skipBytes(input.take(16))
  if (flags & HAS_NAME) while (input.take(8) !== 0);
  if (flags & HAS_COMMENT) while (input.take(8) !== 0);
  if (flags & HAS_CRC) input.skipBytes(2)
}

function countMember(input: Bits, kept: KeptCodes, maxBytes: number): number {
  let total = 0
  for (let isLast = false; !isLast && total <= maxBytes;) {
    isLast = input.take(1) === 1
    const type = input.take(2)
    if (type === STORED) {
      input.skipBytes(0)
      const length = input.take(16)
      input.skipBytes(2 + length)
      total += length
    } else if (type === FIXED_CODES) total = countBlock(input, (kept.fixed ??= newFixedCodes()), { total, maxBytes })
    else if (type === DYNAMIC_CODES) total = countBlock(input, readCodes(input, kept), { total, maxBytes })
    else throw damaged('a block of an unknown type')
  }
  return total
}

/** @param o.total  the bytes of the member before the block @returns those after it */
function countBlock(input: Bits, codes: Codes, { total, maxBytes }: { total: number; maxBytes: number }): number {
  const { literals, distances } = codes
  while (total <= maxBytes) {
    const symbol = literals.read(input)
    if (symbol < END_OF_BLOCK) total++
    else if (symbol === END_OF_BLOCK) break
    else {
      const length = symbol === LONGEST_MATCH_SYMBOL ? 258 : 3 + readRanged(input, symbol - END_OF_BLOCK - 1, 2)
      const distanceSymbol = distances.read(input)
      if (symbol > LONGEST_MATCH_SYMBOL || distanceSymbol > LAST_DISTANCE_SYMBOL) throw damaged('an unknown symbol')
      if (readRanged(input, distanceSymbol, 1) >= total) throw damaged('a match before the start')
      total += length
    }
  }
  return total
}

/** A symbol stands for a range of numbers from 0 on, and further bits choose one. The ranges double after each 2^`stepBits` symbols. */
function readRanged(input: Bits, symbol: number, stepBits: number): number {
  const extraBits = (symbol >>> stepBits) - 1
  if (extraBits <= 0) return symbol
  const step = 1 << stepBits
  return ((step + (symbol & (step - 1))) << extraBits) + input.take(extraBits)
}

// ---------------------------------------------------------------------------------------------------------------------------------- codes

interface Codes {
  /** For literals, the end of the block and the lengths of matches. */
  readonly literals: Code
  readonly distances: Code
}

/** Made at the first use in a stream, which may have a hundred thousand blocks. */
interface KeptCodes {
  fixed?: Codes
  /** Filled anew for each block. */
  dynamic?: Codes & { readonly lengths: Uint8Array }
}

function newFixedCodes(): Codes {
  const lengths = new Uint8Array(288).fill(8).fill(9, 144, 256).fill(7, 256, 280)
  return { literals: new Code().assign(lengths), distances: new Code().assign(new Uint8Array(32).fill(5)) }
}

function readCodes(input: Bits, kept: KeptCodes): Codes {
  kept.dynamic ??= { literals: new Code(), distances: new Code(), lengths: new Uint8Array(288 + 32) }
  const { literals, distances, lengths } = kept.dynamic
  const literalCount = 257 + input.take(5)
  const count = literalCount + 1 + input.take(5)
  const namedCount = 4 + input.take(4)
  for (let i = 0; i < LENGTH_ORDER.length; i++) lengths[LENGTH_ORDER[i]!] = i < namedCount ? input.take(3) : 0
  const lengthCode = distances.assign(lengths.subarray(0, LENGTH_ORDER.length))
  for (let i = 0; i < count;) {
    const symbol = lengthCode.read(input)
    const repeats = symbol < 16 ? 1 : symbol === 16 ? 3 + input.take(2) : symbol === 17 ? 3 + input.take(3) : 11 + input.take(7)
    const length = symbol < 16 ? symbol : symbol === 16 ? lengths[i - 1] : 0
    if (length === undefined || i + repeats > count) throw damaged('wrong lengths of codes')
    for (const end = i + repeats; i < end; i++) lengths[i] = length
  }
  literals.assign(lengths.subarray(0, literalCount))
  distances.assign(lengths.subarray(literalCount, count))
  return kept.dynamic
}

/** A canonical Huffman code: shorter codes come first, and codes of one length are in the order of their symbols. */
class Code {
  /** The number of codes of each length. */
  readonly #counts = new Uint16Array(LONGEST_CODE_BITS + 1)
  /** While `assign` runs: where the next symbol of each length belongs in `#symbols`. */
  readonly #places = new Uint16Array(LONGEST_CODE_BITS + 1)
  /** In the order of their codes. */
  readonly #symbols = new Uint16Array(288)
  /** By the next bits of the input: 16 times the symbol, plus the length of its code. 0: not read yet, or the code is longer. */
  readonly #table = new Uint16Array(1 << TABLE_BITS)

  /** @param lengths  for each symbol, the bits of its code; 0 if it has none */
  assign(lengths: Uint8Array): this {
    const [counts, places] = [this.#counts.fill(0), this.#places]
    for (let symbol = 0; symbol < lengths.length; symbol++) if (lengths[symbol] !== 0) counts[lengths[symbol]!]!++
    for (let bits = 1; bits <= LONGEST_CODE_BITS; bits++) places[bits] = places[bits - 1]! + counts[bits - 1]!
    for (let symbol = 0; symbol < lengths.length; symbol++) if (lengths[symbol] !== 0) this.#symbols[places[lengths[symbol]!]!++] = symbol
    this.#table.fill(0)
    return this
  }

  read(input: Bits): number {
    const next = input.peek(LONGEST_CODE_BITS)
    const entry = this.#table[next & ((1 << TABLE_BITS) - 1)] || this.#search(next)
    input.skip(entry & 15)
    return entry >>> 4
  }

  /** @returns an entry as in `#table` */
  #search(next: number): number {
    // The place of the code so far among those of its length, and the number of symbols with shorter codes.
    let place = 0
    let before = 0
    for (let bits = 1; bits <= LONGEST_CODE_BITS; bits++) {
      place = 2 * place + ((next >>> (bits - 1)) & 1)
      const count = this.#counts[bits]!
      if (place < count) {
        const entry = 16 * this.#symbols[before + place]! + bits
        if (bits <= TABLE_BITS) this.#table[next & ((1 << TABLE_BITS) - 1)] = entry
        return entry
      }
      place -= count
      before += count
    }
    throw damaged('an unknown code')
  }
}

/** The input as bits, the lowest of each byte first. */
class Bits {
  readonly #bytes: Uint8Array
  #byte = 0
  /** The bits of that byte that are read already. */
  #bit = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
  }

  /** At most 16 bits. Those after the end are 0. */
  peek(count: number): number {
    const [b, p] = [this.#bytes, this.#byte]
    const bits = p + 2 < b.length ? b[p]! | (b[p + 1]! << 8) | (b[p + 2]! << 16) : (b[p] ?? 0) | ((b[p + 1] ?? 0) << 8)
    return (bits >>> this.#bit) & ((1 << count) - 1)
  }

  skip(count: number): void {
    const bit = this.#bit + count
    this.#byte += bit >>> 3
    this.#bit = bit & 7
    if (this.#byte >= this.#bytes.length && (this.#byte > this.#bytes.length || this.#bit > 0)) throw damaged('a truncated stream')
  }

  take(count: number): number {
    const bits = this.peek(count)
    this.skip(count)
    return bits
  }

  /** Skips the rest of a byte that is begun, and then whole bytes. */
  skipBytes(count: number): void {
    this.skip((-this.#bit & 7) + 8 * count)
  }
}

function damaged(what: string): ProtocolError {
  return new ProtocolError(`gzip: ${what}`)
}
