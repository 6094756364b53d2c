// Snappy with the package `snappy` (napi-rs), or without its binary with portable.ts.
// There are two forms on the wire: raw blocks (librdkafka), and the framing of Java's snappy-java ("xerial"):
//   82 'S' 'N' 'A' 'P' 'P' 'Y' 00 · version i32 · compatible version i32 · { size i32 (big-endian) · raw block }…
// Both can be read. Only xerial is written, because Java producers and brokers write it, so every client can read it.

import { loadBinary } from '../../util/native/binaries.ts'
import { ProtocolError } from '../errors.ts'
import { bufferOf, GUESSED_BYTES, overCap, type Snappy } from './library.ts'
import { portableSnappy } from './portable.ts'

interface SnappyPackage {
  compressSync(input: Uint8Array, options: { copyOutputData: boolean }): Buffer
  uncompressSync(input: Uint8Array, options: { copyOutputData: boolean }): Buffer
}

const XERIAL_MAGIC = Buffer.from([0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0])
const XERIAL_HEADER_BYTES = 16
const XERIAL_VERSION = 1
/** A copy of 64 bytes takes 3 bytes, so no raw block decompresses to more than this times its size. */
const MAX_RATIO = 22
const [LITERAL, SHORT_COPY] = [0, 1]
/** The length of a longer literal follows its tag, in one to four bytes. */
const LONGEST_SHORT_LITERAL = 60
/** Copying the result is 3 to 6 times cheaper (measured) than taking over native memory that is finalized later. */
const COPY = { copyOutputData: true }

let loaded: Snappy | undefined

function library(): Snappy {
  return (loaded ??= packaged() ?? portableSnappy())
}

function packaged(): Snappy | undefined {
  const snappy = loadBinary<SnappyPackage>('snappy')
  return snappy && { compress: input => snappy.compressSync(input, COPY), uncompress: block => snappy.uncompressSync(block, COPY) }
}

export function snappyPack(bytes: Uint8Array): Buffer {
  const block = library().compress(bytes)
  const out = Buffer.allocUnsafe(XERIAL_HEADER_BYTES + 4 + block.length)
  XERIAL_MAGIC.copy(out)
  out.writeInt32BE(XERIAL_VERSION, 8)
  out.writeInt32BE(XERIAL_VERSION, 12)
  out.writeInt32BE(block.length, XERIAL_HEADER_BYTES)
  block.copy(out, XERIAL_HEADER_BYTES + 4)
  return out
}

/** @throws ProtocolError if the data is damaged or the output exceeds maxOutputBytes */
export function snappyUnpack(bytes: Uint8Array, maxOutputBytes: number): Buffer {
  const blocks = isXerial(bytes) ? xerialBlocks(bytes) : [bytes]
  let total = 0
  for (const block of blocks) {
    const size = declaredSize(block)
    total += size
    if (size > block.length * MAX_RATIO) throw new ProtocolError(`snappy: a block of ${block.length} bytes that declares ${size}`)
    if (total > maxOutputBytes) throw overCap('snappy', maxOutputBytes)
  }
  const parts = blocks.map(uncompress)
  return parts.length === 1 ? parts[0]! : Buffer.concat(parts)
}

function uncompress(block: Uint8Array): Buffer {
  const snappy = library()
  const size = declaredSize(block)
  // The libraries allocate the declared size.
  if (size > GUESSED_BYTES && countedSize(block) !== size)
    throw new ProtocolError(`snappy: a block without the ${size} bytes that it declares`)
  try {
    return snappy.uncompress(block, size)
  } catch (cause) {
    throw new ProtocolError(`snappy: ${(cause as Error).message}`, { cause })
  }
}

/** Adds up the elements of a raw block, which begin with a tag whose lowest two bits are their type. @returns -1 if one is damaged */
function countedSize(bytes: Uint8Array): number {
  const block = bufferOf(bytes)
  let p = block.findIndex(byte => byte <= 0x7f) + 1
  let total = 0
  while (p < block.length) {
    const tag = block[p++]!
    const [type, high] = [tag & 3, tag >>> 2]
    const fieldBytes = type === LITERAL ? Math.max(0, high - LONGEST_SHORT_LITERAL + 1) : 1 << (type - 1)
    if (p + fieldBytes > block.length) return -1
    const field = fieldBytes === 0 ? high : block.readUIntLE(p, fieldBytes)
    p += fieldBytes
    if (type === LITERAL) {
      p += field + 1
      total += field + 1
    } else {
      const distance = type === SHORT_COPY ? (high >>> 3) * 256 + field : field
      if (distance === 0 || distance > total) return -1
      total += type === SHORT_COPY ? (high & 7) + 4 : high + 1
    }
  }
  return p === block.length ? total : -1
}

function isXerial(bytes: Uint8Array): boolean {
  return bytes.length >= XERIAL_HEADER_BYTES && XERIAL_MAGIC.compare(bytes, 0, XERIAL_MAGIC.length) === 0
}

function xerialBlocks(bytes: Uint8Array): Uint8Array[] {
  const blocks: Uint8Array[] = []
  for (let p = XERIAL_HEADER_BYTES; p < bytes.length;) {
    const left = bytes.length - p - 4
    const size = left < 0 ? -1 : (bytes[p]! << 24) | (bytes[p + 1]! << 16) | (bytes[p + 2]! << 8) | bytes[p + 3]!
    if (size < 0 || size > left) throw new ProtocolError(`snappy: a block of ${size} bytes, ${left} left`)
    blocks.push(bytes.subarray(p + 4, p + 4 + size))
    p += 4 + size
  }
  return blocks
}

/** The uncompressed size at the start of a raw block: an unsigned 32-bit varint. */
function declaredSize(block: Uint8Array): number {
  let size = 0
  for (let i = 0; i < 5; i++) {
    const byte = block[i]
    if (byte === undefined) break
    size += (byte & 0x7f) * 2 ** (7 * i)
    if (byte <= 0x7f) return size
  }
  throw new ProtocolError('snappy: a block without a size')
}
