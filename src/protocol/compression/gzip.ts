// gzip (RFC 1952) with Node's own zlib, synchronous. Several members one after another count as one stream, as in Java.

import { gunzipSync, gzipSync } from 'node:zlib'
import { handedOutNatively } from '../../util/native/memory.ts'
import { ProtocolError } from '../errors.ts'
import { gzipOutputBytes } from './gzip-size.ts'
import { GUESSED_BYTES, overCap } from './library.ts'

const MIN_CHUNK_BYTES = 1024
/** Usual records decompress to less than this many times their size, or to less than `SMALL_BYTES`. */
const USUAL_RATIO = 32
const SMALL_BYTES = 64 * 1024

/** @param level  1…9; -1 or undefined for zlib's default, 6 */
export function gzipPack(bytes: Uint8Array, level?: number): Buffer {
  return level === undefined ? gzipSync(bytes) : gzipSync(bytes, { level })
}

/**
 * The size in the trailer serves as a first guess if it is small and usual. Otherwise the output is counted before it gets any memory.
 * @throws ProtocolError if the data is damaged or the output exceeds maxOutputBytes
 */
export function gzipUnpack(bytes: Uint8Array, maxOutputBytes: number): Buffer {
  const declared = declaredBytes(bytes)
  const isUsual = declared <= Math.min(maxOutputBytes, GUESSED_BYTES, Math.max(SMALL_BYTES, bytes.length * USUAL_RATIO))
  const guessed = isUsual ? unpackAtMost(bytes, declared) : undefined
  if (guessed !== undefined) return guessed
  const outputBytes = gzipOutputBytes(bytes, maxOutputBytes)
  if (outputBytes > maxOutputBytes) throw overCap('gzip', maxOutputBytes)
  const plain = unpackAtMost(bytes, outputBytes)
  if (plain === undefined) throw new ProtocolError(`gzip: more than the ${outputBytes} bytes that its blocks hold`)
  return plain
}

/** Decompresses into one allocation. @returns undefined if the output is larger than `sizeBytes` */
function unpackAtMost(bytes: Uint8Array, sizeBytes: number): Buffer | undefined {
  try {
    const plain = gunzipSync(bytes, { maxOutputLength: Math.max(1, sizeBytes), chunkSize: Math.max(MIN_CHUNK_BYTES, sizeBytes + 1) })
    return plain.length > sizeBytes ? undefined : plain
  } catch (cause) {
    handedOutNatively(sizeBytes)
    if ((cause as { code?: unknown }).code === 'ERR_BUFFER_TOO_LARGE') return undefined
    // zlib's own errors: damaged data (Z_DATA_ERROR), a truncated stream (Z_BUF_ERROR)
    throw new ProtocolError(`gzip: ${(cause as Error).message}`, { cause })
  }
}

/** The uncompressed size that the last member declares, modulo 2^32. */
function declaredBytes(bytes: Uint8Array): number {
  const n = bytes.length
  return n < 4 ? 0 : (bytes[n - 4]! | (bytes[n - 3]! << 8) | (bytes[n - 2]! << 16) | (bytes[n - 1]! << 24)) >>> 0
}
