// CRC-32C (Castagnoli), the checksum of record batches. @node-rs/crc32 computes it with the processor's own instruction. JavaScript
// (slicing by 8) computes it for short inputs, where calling native code costs more than the checksum, and on platforms without the binary.
// Long inputs are shortened first, at twice the speed of the binary (crc32c-fold.ts).

import { compileFold, type Fold } from './crc32c-fold.ts'
import { loadBinary } from './native/binaries.ts'

/** Up to this many bytes, JavaScript is as fast as native code (measured; see bench/parts/records.ts). */
const NATIVE_FROM_BYTES = 200

/** From this many bytes on, shortening an input is faster than the binary alone (measured). */
const FOLD_FROM_BYTES = 32 * 1024

/**
 * The binary is loaded after this many bytes. Loading takes 17 ms of CPU, as much as this takes in JavaScript, and it would delay the first
 * record that a program reads.
 */
const LOAD_AFTER_BYTES = 2 * 1024 * 1024

type NativeCrc32c = (input: Uint8Array) => number

/** undefined: not loaded yet. null: there is no binary for this platform. */
let native: NativeCrc32c | null | undefined
/** Bytes that JavaScript has checked in the place of the binary. */
let beforeNativeBytes = 0
/** undefined: not compiled yet. null: this process cannot run it. */
let fold: Fold | null | undefined

/** The CRC-32C of bytes start…end (exclusive), as an unsigned 32-bit number. */
export function crc32c(buffer: Uint8Array, start: number, end: number): number {
  if (end - start < NATIVE_FROM_BYTES) return crc32cInJavaScript(buffer, start, end)
  if (native === undefined) {
    if ((beforeNativeBytes += end - start) <= LOAD_AFTER_BYTES) return crc32cInJavaScript(buffer, start, end)
    native = loadNative()
  }
  const bytes = shortened(buffer.subarray(start, end))
  return native === null ? crc32cInJavaScript(bytes, 0, bytes.length) : native(bytes)
}

function shortened(bytes: Uint8Array): Uint8Array {
  if (bytes.length < FOLD_FROM_BYTES) return bytes
  if (fold === undefined) fold = compileFold()
  return fold === null ? bytes : fold(bytes)
}

/** The native function, or null if this platform has no binary. Exported for tests; other code calls `crc32c`. */
export function loadNative(): NativeCrc32c | null {
  return loadBinary<{ crc32c: NativeCrc32c }>('crc32c')?.crc32c ?? null
}

const POLYNOMIAL_REVERSED = 0x82f63b78

/** Table k holds the CRC of one byte followed by k zero bytes. */
const [T0, T1, T2, T3, T4, T5, T6, T7] = buildTables()

export function crc32cInJavaScript(buffer: Uint8Array, start: number, end: number): number {
  let crc = -1
  let p = start
  for (const last = end - 8; p <= last; p += 8) {
    crc ^= buffer[p]! | (buffer[p + 1]! << 8) | (buffer[p + 2]! << 16) | (buffer[p + 3]! << 24)
    crc =
      T7[crc & 0xff]! ^
      T6[(crc >>> 8) & 0xff]! ^
      T5[(crc >>> 16) & 0xff]! ^
      T4[crc >>> 24]! ^
      T3[buffer[p + 4]!]! ^
      T2[buffer[p + 5]!]! ^
      T1[buffer[p + 6]!]! ^
      T0[buffer[p + 7]!]!
  }
  for (; p < end; p++) crc = T0[(crc ^ buffer[p]!) & 0xff]! ^ (crc >>> 8)
  return ~crc >>> 0
}

type Tables = [Int32Array, Int32Array, Int32Array, Int32Array, Int32Array, Int32Array, Int32Array, Int32Array]

function buildTables(): Tables {
  const tables = Array.from({ length: 8 }, () => new Int32Array(256)) as Tables
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL_REVERSED : crc >>> 1
    tables[0][byte] = crc
  }
  for (let k = 1; k < 8; k++) {
    for (let byte = 0; byte < 256; byte++) {
      const shorter = tables[k - 1]![byte]!
      tables[k]![byte] = tables[0][shorter & 0xff]! ^ (shorter >>> 8)
    }
  }
  return tables
}
