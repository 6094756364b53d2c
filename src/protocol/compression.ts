// The four compression codecs of record batches. They are synchronous and limit their output.
// Each codec is one file in compression/ and loads its library at the first use.

import { freeNow, spareBytes, unpackedNatively } from '../util/native/memory.ts'
import { gzipPack, gzipUnpack } from './compression/gzip.ts'
import { bufferOf, GUESSED_BYTES } from './compression/library.ts'
import { lz4Pack, lz4Unpack } from './compression/lz4.ts'
import { snappyPack, snappyUnpack } from './compression/snappy.ts'
import { zstdPack, zstdUnpack } from './compression/zstd.ts'
import { ProtocolError } from './errors.ts'

export const CODEC_NONE = 0
export const CODEC_GZIP = 1
export const CODEC_SNAPPY = 2
export const CODEC_LZ4 = 3
export const CODEC_ZSTD = 4

/** The number of the codec in a batch's attributes. */
export type Codec = 0 | 1 | 2 | 3 | 4

/** Names in the order of the numbers, as in Kafka's compression.type. */
export const CODEC_NAMES = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const

export function isCodec(value: number): value is Codec {
  return value >= CODEC_NONE && value <= CODEC_ZSTD
}

/**
 * @param level  gzip 1…9 (default 6), zstd -131072…22 (default 3). Ignored for snappy, which has none, and for lz4,
 *   which always uses its fast level
 * @throws KafkaError UNSUPPORTED_COMPRESSION_TYPE if neither the codec's native binary nor its WebAssembly loads
 */
export function compress(codec: Codec, bytes: Uint8Array, level?: number): Buffer {
  switch (codec) {
    case CODEC_NONE:
      return bufferOf(bytes)
    case CODEC_GZIP:
      return gzipPack(bytes, level)
    case CODEC_SNAPPY:
      return snappyPack(bytes)
    case CODEC_LZ4:
      return lz4Pack(bytes)
    case CODEC_ZSTD:
      return zstdPack(bytes, level)
  }
}

/**
 * Decompresses all of `bytes`. Sizes declared in the data are not trusted: a large output gets memory only for the bytes that it has.
 * @param maxOutputBytes  larger output is refused
 * @throws ProtocolError if the data is damaged, followed by other bytes, too large, or of an unknown codec
 * @throws KafkaError UNSUPPORTED_COMPRESSION_TYPE if neither the codec's native binary nor its WebAssembly loads
 */
export function decompress(codec: number, bytes: Uint8Array, maxOutputBytes: number): Buffer {
  const plain = unpack(codec, bytes, maxOutputBytes)
  if (codec !== CODEC_NONE) unpackedNatively(plain.length)
  return plain
}

/** A native library reserves 32 MiB at its first use, and V8 needs the rest. */
const KEPT_FREE_BYTES = 40 * 1024 * 1024
/** Libraries grow their output by doubling, and it is then copied. */
const PEAK_PER_OUTPUT_BYTE = 4

/** The largest output that the memory limit of the process allows now. Usual batches always fit. */
export function affordableOutputBytes(): number {
  return Math.max(GUESSED_BYTES, Math.floor((spareBytes() - KEPT_FREE_BYTES) / PEAK_PER_OUTPUT_BYTE))
}

/** Smaller buffers are left to the garbage collector. */
const FREED_FROM_BYTES = 2 * 1024 * 1024

/** Frees the result of `decompress` at once. No code may read it afterwards. */
export function doneWith(codec: number, plain: Buffer): void {
  if (codec === CODEC_NONE || plain.length <= FREED_FROM_BYTES) return
  freeNow(plain)
}

function unpack(codec: number, bytes: Uint8Array, maxOutputBytes: number): Buffer {
  switch (codec) {
    case CODEC_NONE:
      if (bytes.length > maxOutputBytes) throw new ProtocolError(`${bytes.length} bytes, at most ${maxOutputBytes} are accepted`)
      return bufferOf(bytes)
    case CODEC_GZIP:
      return gzipUnpack(bytes, maxOutputBytes)
    case CODEC_SNAPPY:
      return snappyUnpack(bytes, maxOutputBytes)
    case CODEC_LZ4:
      return lz4Unpack(bytes, maxOutputBytes)
    case CODEC_ZSTD:
      return zstdUnpack(bytes, maxOutputBytes)
    default:
      throw new ProtocolError(`compression codec ${codec} is not known`)
  }
}
