// gzip (RFC 1952) with Node's own zlib, synchronous. Several members one after another count as one stream, as in Java.

import { gunzipSync, gzipSync } from 'node:zlib'
import { handedOutNatively } from '../../util/native/memory.ts'
import { ProtocolError } from '../errors.ts'
import { overCap } from './library.ts'

/** Deflate's largest compression ratio: one byte decompresses to at most this many. */
const MAX_RATIO = 1032
const MIN_CHUNK_BYTES = 1024
/** Chunk size for output that is probably too large or damaged, because it will be thrown away. */
const DOUBTED_CHUNK_BYTES = 64 * 1024
/** Usual records decompress to less than this many times their size. */
const USUAL_RATIO = 32

/** @param level  1…9; -1 or undefined for zlib's default, 6 */
export function gzipPack(bytes: Uint8Array, level?: number): Buffer {
  return level === undefined ? gzipSync(bytes) : gzipSync(bytes, { level })
}

/** @throws ProtocolError if the data is damaged or the output exceeds maxOutputBytes */
export function gzipUnpack(bytes: Uint8Array, maxOutputBytes: number): Buffer {
  const triedBytes = bytesToTry(bytes, maxOutputBytes)
  let plain: Buffer
  try {
    plain = gunzipSync(bytes, { maxOutputLength: Math.max(1, triedBytes), chunkSize: chunkBytes(bytes, maxOutputBytes) })
  } catch (cause) {
    handedOutNatively(Math.min(triedBytes, bytes.length * MAX_RATIO))
    if ((cause as { code?: unknown }).code === 'ERR_BUFFER_TOO_LARGE') throw overCap('gzip', maxOutputBytes)
    // zlib's own errors: damaged data (Z_DATA_ERROR), a truncated stream (Z_BUF_ERROR)
    throw new ProtocolError(`gzip: ${(cause as Error).message}`, { cause })
  }
  if (plain.length > maxOutputBytes) throw overCap('gzip', maxOutputBytes)
  return plain
}

/**
 * How much is decompressed before the data counts as too large. A trailer that declares too much is not believed at once, because a stream
 * that was cut off ends in any four bytes, and is damaged rather than too large.
 */
function bytesToTry(bytes: Uint8Array, maxOutputBytes: number): number {
  const declared = declaredBytes(bytes)
  const declaresTooMuch = declared > maxOutputBytes && declared <= bytes.length * MAX_RATIO
  return declaresTooMuch ? Math.min(maxOutputBytes, bytes.length * USUAL_RATIO) : maxOutputBytes
}

/**
 * Chunk size for the output. If the trailer declares the true size, the output fits one allocation.
 * A wrong size does little harm, because the result is bounded by the limit and by deflate's ratio.
 */
function chunkBytes(bytes: Uint8Array, maxOutputBytes: number): number {
  const declared = declaredBytes(bytes)
  if (declared > maxOutputBytes) return Math.max(MIN_CHUNK_BYTES, Math.min(DOUBTED_CHUNK_BYTES, maxOutputBytes + 1))
  return Math.max(MIN_CHUNK_BYTES, Math.min(declared + 1, bytes.length * MAX_RATIO))
}

/** The uncompressed size that the last member declares, modulo 2^32. */
function declaredBytes(bytes: Uint8Array): number {
  const n = bytes.length
  return n < 4 ? 0 : (bytes[n - 4]! | (bytes[n - 3]! << 8) | (bytes[n - 2]! << 16) | (bytes[n - 1]! << 24)) >>> 0
}
