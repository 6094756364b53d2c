// The interfaces by which the codecs call their libraries, native or portable, and what all codecs share.
import { ProtocolError } from '../errors.ts'

/** The most memory that output gets on the word of the input. More is given only for bytes that were counted or produced. */
export const GUESSED_BYTES = 2 * 1024 * 1024

/** Both functions work on one raw block. */
export interface Snappy {
  compress(input: Uint8Array): Buffer
  /** @throws Error if the block is damaged, or if its size differs from the declared one */
  uncompress(block: Uint8Array, declaredBytes: number): Buffer
}

/** The block functions of `lz4-napi`. A block is preceded by its uncompressed size as a little-endian u32. */
export interface Lz4 {
  compressSync(input: Uint8Array): Buffer
  uncompressSync(input: Buffer): Buffer
}

export function overCap(codec: string, maxOutputBytes: number): ProtocolError {
  return new ProtocolError(`${codec}: more than ${maxOutputBytes} bytes`, { isOverLimit: true })
}

export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}
