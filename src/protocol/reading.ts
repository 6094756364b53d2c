// Functions that compiled decoders call for types that are not worth inlining. Inlined reads beyond the end yield zero,
// so these functions check the end first.

import { ZERO_UUID } from '../util/uuid.ts'
import { ProtocolError } from './errors.ts'

/** Longest string on the wire, in bytes of UTF-8. Kafka refuses longer ones in every version. */
export const MAX_STRING_BYTES = 32767
/** The most elements in one array. This and MAX_TAGGED_FIELDS, per struct, are Kafka's limits since 4.4. */
export const MAX_ARRAY_LENGTH = 1_000_000
export const MAX_TAGGED_FIELDS = 10_000
/** Limit for the memory of one decoded message in bytes, estimated from the number and type of its array elements. */
export const MAX_DECODED_BYTES = 256 * 1024 * 1024

/** Position after the last varint that `uvarint` read. */
export const cursor = { p: 0 }
/** Bytes that the running decoder may still allocate. Each decoder sets it when it starts. */
export const budget = { left: MAX_DECODED_BYTES }

/** Reads an unsigned varint of up to five bytes, and sets `cursor.p` to the position after it. */
export function uvarint(b: Buffer, p: number): number {
  let value = 0
  for (let shift = 0; shift < 35; shift += 7) {
    const byte = b[p++]! | 0
    value |= (byte & 127) << shift
    if (byte < 128) {
      cursor.p = p
      return value >>> 0
    }
  }
  throw new ProtocolError('an unsigned varint is longer than five bytes')
}

/**
 * An int64 beyond 2^53. Only the smallest and the largest int64 are accepted, because any other would silently become a different number.
 */
export function wideInt64(high: number, low: number): number {
  if (high === 0x7fffffff && low === 0xffffffff) return 2 ** 63
  if (high === -0x80000000 && low === 0) return -(2 ** 63)
  throw new ProtocolError(`an int64 is beyond 2^53: ${exactInt64(high, low)}`)
}

/** An int64 beyond 2^53 of which every bit matters. */
export function exactInt64(high: number, low: number): bigint {
  return (BigInt(high) << 32n) + BigInt(low)
}

/** An int64 beyond 2^53 that is only shown or compared. */
export function roundedInt64(high: number, low: number): number {
  return high * 2 ** 32 + low
}

/** An int64 beyond 2^53 of which only the sign matters. */
export function clampedInt64(high: number): number {
  return high < 0 ? -(2 ** 63) : 2 ** 63
}

export function bigInt64(b: Buffer, p: number, end: number): bigint {
  if (end - p < 8) throw new ProtocolError('an int64 is cut off')
  return b.readBigInt64BE(p)
}

export function float64(b: Buffer, p: number, end: number): number {
  if (end - p < 8) throw new ProtocolError('a float64 is cut off')
  return b.readDoubleBE(p)
}

// The same names and ids occur again and again: topics, clients, groups, topic ids. A cache with one slot per hash saves their allocation,
// and gives maps a string whose hash is already computed. Each slot also contains the bytes, so a collision only costs time.
const SLOTS = 1024
const KEY_BYTES = 32
const keys = new Uint8Array(SLOTS * KEY_BYTES)
const texts: string[] = new Array(SLOTS).fill('')
const lengths = new Uint8Array(SLOTS)
const uuidWords = new Int32Array(SLOTS * 4)
const uuids: string[] = new Array(SLOTS).fill(ZERO_UUID)

/** Decodes n bytes of UTF-8 at p. The caller has checked that they are there. */
export function text(b: Buffer, p: number, n: number): string {
  if (n > KEY_BYTES) return b.toString('utf8', p, p + n)
  if (n === 0) return ''
  const slot = (n * 31 + b[p]! * 7 + b[p + (n >> 1)]! * 131 + b[p + n - 1]! * 17 + b[p + n - (n >> 2) - 1]! * 59) & (SLOTS - 1)
  const key = slot * KEY_BYTES
  if (lengths[slot] === n) {
    let i = 0
    while (i < n && keys[key + i] === b[p + i]) i++
    if (i === n) return texts[slot]!
  }
  for (let i = 0; i < n; i++) keys[key + i] = b[p + i]!
  lengths[slot] = n
  return (texts[slot] = b.toString('utf8', p, p + n))
}

export function uuid(b: Buffer, p: number, end: number): string {
  if (end - p < 16) throw new ProtocolError('a uuid is cut off')
  const w0 = (b[p]! << 24) | (b[p + 1]! << 16) | (b[p + 2]! << 8) | b[p + 3]!
  const w1 = (b[p + 4]! << 24) | (b[p + 5]! << 16) | (b[p + 6]! << 8) | b[p + 7]!
  const w2 = (b[p + 8]! << 24) | (b[p + 9]! << 16) | (b[p + 10]! << 8) | b[p + 11]!
  const w3 = (b[p + 12]! << 24) | (b[p + 13]! << 16) | (b[p + 14]! << 8) | b[p + 15]!
  const mixed = w0 ^ w1 ^ w2 ^ w3
  const slot = (mixed ^ (mixed >>> 10) ^ (mixed >>> 20)) & (SLOTS - 1)
  const at = slot * 4
  if (uuidWords[at] === w0 && uuidWords[at + 1] === w1 && uuidWords[at + 2] === w2 && uuidWords[at + 3] === w3) return uuids[slot]!
  uuidWords[at] = w0
  uuidWords[at + 1] = w1
  uuidWords[at + 2] = w2
  uuidWords[at + 3] = w3
  return (uuids[slot] = b.toString('base64url', p, p + 16))
}
