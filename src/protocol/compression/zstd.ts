// Zstandard (RFC 8878) with Node's zlib. The headers of frames and blocks are read first. They give the window and the largest possible
// output, so most oversized data is refused before it takes memory.

import * as zlib from 'node:zlib'
import { ProtocolError } from '../errors.ts'
import { overCap } from './library.ts'

const DEFAULT_LEVEL = 3
const FRAME_MAGIC = 0xfd2fb528
const SKIPPABLE_MAGIC = 0x184d2a50
const MAX_BLOCK_BYTES = 128 * 1024
/**
 * Frames may always use a window of this size, even if the output limit is smaller (RFC 8878 recommends to support 8 MB).
 * A larger window is allowed up to the output limit.
 */
const ALWAYS_ALLOWED_WINDOW_BYTES = 8 * 1024 * 1024
/**
 * The computed largest output is rounded up to whole blocks.
 * So a frame is refused in advance only if it exceeds the limit by more than this.
 */
const BOUND_SLACK_BYTES = 1024 * 1024

/** @param level  -131072…22, default 3 */
export function zstdPack(bytes: Uint8Array, level: number = DEFAULT_LEVEL): Buffer {
  return zlib.zstdCompressSync(bytes, { params: { [zlib.constants.ZSTD_c_compressionLevel]: level }, pledgedSrcSize: bytes.length })
}

/** @throws ProtocolError if the data is damaged or the output exceeds maxOutputBytes */
export function zstdUnpack(bytes: Uint8Array, maxOutputBytes: number): Buffer {
  const b = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const frames = findFrames(b, Math.max(maxOutputBytes, ALWAYS_ALLOWED_WINDOW_BYTES))
  const parts: Buffer[] = []
  let left = maxOutputBytes
  for (const frame of frames) {
    if (frame.maxOutputBytes > left + BOUND_SLACK_BYTES) throw overCap('zstd', maxOutputBytes)
    const part = decompressFrame(b.subarray(frame.start, frame.end), { frameBytes: frame.maxOutputBytes, leftBytes: left })
    if (part.length > left) throw overCap('zstd', maxOutputBytes)
    parts.push(part)
    left -= part.length
  }
  return parts.length === 1 ? parts[0]! : Buffer.concat(parts)
}

/** @param o.frameBytes  the most that the headers of the frame allow */
function decompressFrame(frame: Buffer, o: { readonly frameBytes: number; readonly leftBytes: number }): Buffer {
  try {
    return zlib.zstdDecompressSync(frame, { maxOutputLength: Math.max(1, Math.min(o.frameBytes, o.leftBytes)), chunkSize: 64 * 1024 })
  } catch (cause) {
    if ((cause as { code?: unknown }).code !== 'ERR_BUFFER_TOO_LARGE')
      throw new ProtocolError(`zstd: ${(cause as Error).message}`, { cause })
    throw o.leftBytes < o.frameBytes ? overCap('zstd', o.leftBytes) : damaged('more output than the headers of a frame allow')
  }
}

interface Frame {
  readonly start: number
  readonly end: number
  /** Upper bound of the frame's output in bytes. */
  readonly maxOutputBytes: number
}

/** Returns the data frames in `b`, which must consist of whole frames. */
function findFrames(b: Buffer, maxWindowBytes: number): Frame[] {
  const frames: Frame[] = []
  for (let p = 0; p < b.length;) {
    const magic = readUint(b, p, 4)
    if (magic === FRAME_MAGIC) {
      const frame = walkFrame(b, p, maxWindowBytes)
      frames.push(frame)
      p = frame.end
    } else if ((magic & 0xfffffff0) >>> 0 === SKIPPABLE_MAGIC) {
      p += 8 + readUint(b, p + 4, 4)
      if (p > b.length) throw damaged('a truncated frame')
    } else {
      throw damaged('missing frame header')
    }
  }
  if (frames.length === 0) throw damaged('no frame')
  return frames
}

function walkFrame(b: Buffer, start: number, maxWindowBytes: number): Frame {
  const descriptor = readUint(b, start + 4, 1)
  const singleSegment = (descriptor & 0x20) !== 0
  if (descriptor & 0x08) throw damaged(`frame header descriptor 0x${descriptor.toString(16)}`)
  if (descriptor & 0x03) throw damaged('a frame that needs a dictionary')
  let p = start + 5
  const windowByte = singleSegment ? 0 : readUint(b, p++, 1)
  const sizeBytes = [singleSegment ? 1 : 0, 2, 4, 8][descriptor >>> 6]!
  const contentBytes = sizeBytes === 0 ? undefined : readUint(b, p, sizeBytes) + (sizeBytes === 2 ? 256 : 0)
  p += sizeBytes
  const windowBytes = singleSegment ? contentBytes! : 2 ** (10 + (windowByte >>> 3)) * (1 + (windowByte & 7) / 8)
  if (windowBytes > maxWindowBytes) throw damaged(`a window of ${windowBytes} bytes, at most ${maxWindowBytes} are supported`)

  const blockBytes = Math.min(windowBytes, MAX_BLOCK_BYTES)
  let maxOutputBytes = 0
  for (let last = false; !last;) {
    const header = readUint(b, p, 3)
    p += 3
    last = (header & 1) === 1
    const type = (header >>> 1) & 3
    const size = header >>> 3
    if (type === BLOCK_RESERVED) throw damaged('a block of an unknown type')
    maxOutputBytes += type === BLOCK_COMPRESSED ? blockBytes : size
    p += type === BLOCK_RLE ? 1 : size
    if (p > b.length) throw damaged('a truncated frame')
  }
  if (descriptor & 0x04) p += 4 // checksum
  if (p > b.length) throw damaged('a truncated frame')
  if (contentBytes !== undefined && contentBytes > maxOutputBytes) throw damaged(`a frame that declares ${contentBytes} bytes`)
  // High levels split their input into many small blocks, so the declared size is the better bound.
  return { start, end: p, maxOutputBytes: contentBytes ?? maxOutputBytes }
}

const BLOCK_RLE = 1
const BLOCK_COMPRESSED = 2
const BLOCK_RESERVED = 3

/** Reads a little-endian unsigned integer. */
function readUint(b: Buffer, p: number, bytes: number): number {
  if (p + bytes > b.length) throw damaged('a truncated frame')
  let value = 0
  for (let i = bytes - 1; i >= 0; i--) value = value * 256 + b[p + i]!
  return value
}

function damaged(what: string): ProtocolError {
  return new ProtocolError(`zstd: ${what}`)
}
