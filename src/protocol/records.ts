// Reads the records of a batch (format v2) without allocating, decodes them, and builds batches.
//
//   record: length varint · attributes i8 (unused) · timestampDelta varlong · offsetDelta varint · key · value · headerCount varint ·
//   headers key, value: size varint (-1 null) and bytes. header: key size varint (never null), utf8 key, value size varint (-1 null) and
//   bytes.
//
// In a compressed batch, all records are one compressed block after the header. Difference from Kafka: sizes below -1 and varints with too
// many bits are refused. Kafka reads the former as null and drops the surplus bits. No client writes either.

import { sizeOfVarint, sizeOfVarlong, writeVarint, writeVarlong } from '../util/varint.ts'
import * as batch from './batch.ts'
import { BATCH_HEADER_BYTES, LOG_OVERHEAD } from './batch.ts'
import { CODEC_NONE, type Codec, compress, decompress } from './compression.ts'
import { ProtocolError } from './errors.ts'

export interface RecordHeader {
  key: string
  value: Uint8Array | null
}

export interface RecordInput {
  key: Uint8Array | null
  value: Uint8Array | null
  headers?: readonly RecordHeader[]
  /** Milliseconds since 1970, or -1 for none. */
  timestamp: number
}

export interface DecodedRecord {
  offset: number
  timestamp: number
  /** Like `value`, a view of the batch or of its decompressed block. */
  key: Buffer | null
  value: Buffer | null
  headers: RecordHeader[]
}

/** Position of one record in the buffer. RecordWalk reuses one object for all records, so copy values that you keep. */
export interface RecordView {
  /** Position of the record in the batch, from 0. */
  readonly index: number
  /** First byte of the record's length field. */
  readonly start: number
  /** Position after the last byte of the record. */
  readonly end: number
  readonly timestampDelta: number
  readonly offsetDelta: number
  readonly keyStart: number
  /** Size in bytes; -1 if the key is null. */
  readonly keySize: number
  readonly valueStart: number
  /** Size in bytes; -1 if the value is null. */
  readonly valueSize: number
  readonly headersStart: number
  readonly headerCount: number
}

/**
 * Calls `visit` for each of the `count` records, which must fill bytes start…end of `body` exactly.
 * Checks every length and allocates nothing per record.
 * @throws ProtocolError if a record is damaged, after the calls for the records before it
 */
export function walkRecords(body: Buffer, start: number, end: number, count: number, visit: (record: RecordView) => void): void {
  const walk = new RecordWalk(body, start, end, count)
  while (walk.next()) visit(walk)
}

/** The records of a batch: `bytes` from `start` to `end`. They are decompressed if the batch is compressed. */
export interface BatchBody {
  readonly bytes: Buffer
  readonly start: number
  readonly end: number
}

/** @throws ProtocolError if the compressed block is damaged or contains more than maxBytes */
export function openBody(b: Buffer, p: number, limits: { maxBytes: number }): BatchBody {
  const end = p + batch.batchSize(b, p)
  const codec = batch.codecOf(b, p)
  if (codec === CODEC_NONE) return { bytes: b, start: p + BATCH_HEADER_BYTES, end }
  const bytes = decompress(codec, b.subarray(p + BATCH_HEADER_BYTES, end), limits.maxBytes)
  return { bytes, start: 0, end: bytes.length }
}

/** A batch whose records are read one by one. */
export interface OpenBatch {
  readonly walk: RecordWalk
  /** The buffer that the positions of `walk` refer to. */
  readonly bytes: Buffer
  readonly baseOffset: number
  readonly baseTimestamp: number
  /** Set if `baseTimestamp` is beyond 2^53, and so rounded. */
  readonly exactBaseTimestamp: bigint | undefined
  /** The timestamp of all records, if it is the time of their append. */
  readonly appendTime: number | undefined
}

/**
 * Opens a batch from outside. Its length, magic and checksum are checked, and each record when `walk` comes to it.
 * @param limits  maxBytes limits the decompressed size of the records; everything else is bounded by the size of the batch
 * @throws ProtocolError if the batch is damaged
 */
export function openBatch(b: Buffer, p: number, limits: { maxBytes: number }): OpenBatch {
  checkFraming(b, p)
  if (!batch.crcIsValid(b, p))
    throw new ProtocolError(`the batch has checksum ${batch.crc(b, p)}, but the computed checksum is ${batch.computeCrc(b, p)}`)
  const { bytes, start, end } = openBody(b, p, limits)
  const baseTimestamp = batch.baseTimestamp(b, p)
  return {
    walk: new RecordWalk(bytes, start, end, batch.recordCount(b, p)),
    bytes,
    baseOffset: batch.baseOffset(b, p),
    baseTimestamp,
    exactBaseTimestamp: Number.isSafeInteger(baseTimestamp) ? undefined : batch.exactBaseTimestamp(b, p),
    appendTime: batch.hasLogAppendTime(b, p) ? batch.maxTimestamp(b, p) : undefined,
  }
}

/** The offset of the record that `walk` has come to. @throws ProtocolError if it is beyond 2^53 */
export function offsetIn(opened: OpenBatch): number {
  return safe(opened.baseOffset + opened.walk.offsetDelta, 'offset')
}

/** The timestamp of that record. Beyond 2^53, as for a time in nanoseconds, it is the nearest number. */
export function timestampIn(opened: OpenBatch): number {
  return Number(exactTimestampIn(opened))
}

/** As `timestampIn`, but a bigint wherever a number might be rounded. One such record must not change the times of its neighbours. */
export function exactTimestampIn({ appendTime, baseTimestamp, exactBaseTimestamp, walk }: OpenBatch): number | bigint {
  if (appendTime !== undefined) return appendTime
  const timestamp = baseTimestamp + walk.timestampDelta
  if (exactBaseTimestamp === undefined && Number.isSafeInteger(walk.timestampDelta) && Number.isSafeInteger(timestamp)) return timestamp
  return BigInt.asIntN(64, (exactBaseTimestamp ?? BigInt(baseTimestamp)) + walk.exactTimestampDelta())
}

/** Decodes a whole batch from outside. Parameters and errors are those of `openBatch`; every record is checked. */
export function decodeBatch(b: Buffer, p: number, limits: { maxBytes: number }): DecodedRecord[] {
  const opened = openBatch(b, p, limits)
  const { walk } = opened
  const records: DecodedRecord[] = []
  while (walk.next()) {
    records.push({
      offset: offsetIn(opened),
      timestamp: timestampIn(opened),
      key: walk.key(),
      value: walk.value(),
      headers: walk.headers(),
    })
  }
  return records
}

/**
 * Returns the same batch with its records compressed with another codec, or with offsets from 0 without gaps (`renumber`), or both.
 * Everything else stays the same, and the checksum is updated.
 * @param body  the batch's records, already checked with walkRecords
 */
export function rebuildBatch(
  b: Buffer,
  p: number,
  body: BatchBody,
  o: { codec: Codec; level?: number | undefined; renumber: boolean },
): Buffer {
  const count = batch.recordCount(b, p)
  const records = o.renumber ? renumbered(body, count, batch.hasLogAppendTime(b, p)) : body.bytes.subarray(body.start, body.end)
  const rebuilt = withRecords(b, p, { packed: compress(o.codec, records, o.level), codec: o.codec })
  if (o.renumber) {
    batch.setLastOffsetDelta(rebuilt, 0, count - 1)
    batch.setCrc(rebuilt, 0)
  }
  return rebuilt
}

/** Returns a batch with the header of another one, and with its records as another codec has packed them. */
export function withRecords(b: Buffer, p: number, { packed, codec }: { readonly packed: Uint8Array; readonly codec: Codec }): Buffer {
  const rebuilt = Buffer.allocUnsafe(BATCH_HEADER_BYTES + packed.length)
  b.copy(rebuilt, 0, p, p + BATCH_HEADER_BYTES)
  rebuilt.set(packed, BATCH_HEADER_BYTES)
  batch.setLength(rebuilt, 0, rebuilt.length - LOG_OVERHEAD)
  batch.setAttributes(rebuilt, 0, (batch.attributes(b, p) & ~batch.CODEC_MASK) | codec)
  batch.setCrc(rebuilt, 0)
  return rebuilt
}

/** The most bytes by which renumbering can lengthen a record: the shortest offset delta and length replaced by the longest. */
const RENUMBER_GROWTH_BYTES = 8

/** @param hasAppendTime  readers ignore the times of the records, so a delta beyond 2^53 becomes 0 */
function renumbered(body: BatchBody, count: number, hasAppendTime: boolean): Buffer {
  const { bytes } = body
  const out = Buffer.allocUnsafe(body.end - body.start + count * RENUMBER_GROWTH_BYTES)
  const walk = new RecordWalk(bytes, body.start, body.end, count)
  let p = 0
  while (walk.next()) {
    const keySize = Math.max(walk.keySize, 0)
    const valueSize = Math.max(walk.valueSize, 0)
    const headersSize = walk.end - walk.headersStart
    const timestampDelta = hasAppendTime && !Number.isSafeInteger(walk.timestampDelta) ? 0 : walk.timestampDelta
    const size =
      1 +
      sizeOfVarlong(timestampDelta) +
      sizeOfVarint(walk.index) +
      sizeOfVarint(walk.keySize) +
      keySize +
      sizeOfVarint(walk.valueSize) +
      valueSize +
      sizeOfVarint(walk.headerCount) +
      headersSize
    p = writeVarint(out, p, size)
    out[p++] = 0
    p = writeVarlong(out, p, timestampDelta)
    p = writeVarint(out, p, walk.index)
    p = writeVarint(out, p, walk.keySize)
    p += bytes.copy(out, p, walk.keyStart, walk.keyStart + keySize)
    p = writeVarint(out, p, walk.valueSize)
    p += bytes.copy(out, p, walk.valueStart, walk.valueStart + valueSize)
    p = writeVarint(out, p, walk.headerCount)
    p += bytes.copy(out, p, walk.headersStart, walk.end)
  }
  return out.subarray(0, p)
}

export interface BatchInput {
  records: readonly RecordInput[]
  codec: Codec
  /** Compression level on the codec's own scale; undefined: its default. */
  level?: number | undefined
  baseOffset?: number
  leaderEpoch?: number
  producerId?: batch.ProducerId
  producerEpoch?: number
  baseSequence?: number
  transactional?: boolean
  control?: boolean
  /** Milliseconds since 1970. Marks the batch as having the log's append time, which readers use as the timestamp of every record. */
  logAppendTime?: number
  /** Returns memory for the uncompressed batch: at least this many bytes. Default: fresh memory. */
  allocate?: (bytes: number) => Buffer
  /** The uncompressed batch is not larger. Default: its size is computed first. */
  maxBytes?: number
}

/** Builds one batch with consecutive offsets. Defaults: base offset 0, leader epoch -1, no producer. */
export function encodeBatch(input: BatchInput): Buffer {
  const { records, allocate = Buffer.allocUnsafe } = input
  const base = records.length === 0 ? -1 : records[0]!.timestamp
  let maxTimestamp = -1
  const memory = allocate(input.maxBytes ?? BATCH_HEADER_BYTES + bodySize(records, base))
  let p = BATCH_HEADER_BYTES
  for (let i = 0; i < records.length; i++) {
    const record = records[i]!
    p = writeRecord(memory, writeVarint(memory, p, recordSize(record, i, base)), record, i, base)
    if (record.timestamp > maxTimestamp) maxTimestamp = record.timestamp
  }
  const plain = memory.subarray(0, p)

  const b = input.codec === CODEC_NONE ? plain : compressBody(plain, input.codec, input.level)
  batch.setBaseOffset(b, 0, input.baseOffset ?? 0)
  batch.setLength(b, 0, b.length - LOG_OVERHEAD)
  batch.setLeaderEpoch(b, 0, input.leaderEpoch ?? -1)
  batch.setMagic(b, 0)
  batch.setAttributes(b, 0, attributesOf(input))
  batch.setLastOffsetDelta(b, 0, records.length - 1)
  batch.setBaseTimestamp(b, 0, base)
  batch.setMaxTimestamp(b, 0, input.logAppendTime ?? maxTimestamp)
  batch.setProducerId(b, 0, input.producerId ?? -1)
  batch.setProducerEpoch(b, 0, input.producerEpoch ?? -1)
  batch.setBaseSequence(b, 0, input.baseSequence ?? -1)
  batch.setRecordCount(b, 0, records.length)
  batch.setCrc(b, 0)
  return b
}

function attributesOf(input: BatchInput): number {
  return (
    input.codec |
    (input.logAppendTime === undefined ? 0 : batch.LOG_APPEND_TIME_BIT) |
    (input.transactional ? batch.TRANSACTIONAL_BIT : 0) |
    (input.control ? batch.CONTROL_BIT : 0)
  )
}

/** Returns a batch with the records of `plain` compressed. The caller still has to fill the header. */
function compressBody(plain: Buffer, codec: Codec, level: number | undefined): Buffer {
  const packed = compress(codec, plain.subarray(BATCH_HEADER_BYTES), level)
  const b = Buffer.allocUnsafe(BATCH_HEADER_BYTES + packed.length)
  b.set(packed, BATCH_HEADER_BYTES)
  return b
}

/** Size of all records in bytes. */
function bodySize(records: readonly RecordInput[], base: number): number {
  let bytes = 0
  for (let i = 0; i < records.length; i++) {
    const size = recordSize(records[i]!, i, base)
    bytes += sizeOfVarint(size) + size
  }
  return bytes
}

/** Size of the record in bytes, without its length field. */
function recordSize(record: RecordInput, offsetDelta: number, base: number): number {
  let size = 1 + sizeOfVarlong(record.timestamp - base) + sizeOfVarint(offsetDelta) + blobSize(record.key) + blobSize(record.value)
  const { headers } = record
  if (headers === undefined) return size + 1
  size += sizeOfVarint(headers.length)
  for (const header of headers) {
    const keyBytes = Buffer.byteLength(header.key)
    size += sizeOfVarint(keyBytes) + keyBytes + blobSize(header.value)
  }
  return size
}

/** Writes all of the record but its length field. */
function writeRecord(b: Buffer, p: number, record: RecordInput, offsetDelta: number, base: number): number {
  b[p++] = 0
  p = writeVarlong(b, p, record.timestamp - base)
  p = writeVarint(b, p, offsetDelta)
  p = writeBlob(b, p, record.key)
  p = writeBlob(b, p, record.value)
  const { headers } = record
  if (headers === undefined) {
    b[p] = 0
    return p + 1
  }
  p = writeVarint(b, p, headers.length)
  for (const header of headers) {
    p = writeVarint(b, p, Buffer.byteLength(header.key))
    p += b.write(header.key, p)
    p = writeBlob(b, p, header.value)
  }
  return p
}

function blobSize(blob: Uint8Array | null): number {
  return blob === null ? 1 : sizeOfVarint(blob.length) + blob.length
}

function writeBlob(b: Buffer, p: number, blob: Uint8Array | null): number {
  if (blob === null) return writeVarint(b, p, -1)
  p = writeVarint(b, p, blob.length)
  b.set(blob, p)
  return p + blob.length
}

/** @throws ProtocolError unless there is a whole v2 batch at `p` */
function checkFraming(b: Buffer, p: number): void {
  const left = b.length - p
  if (left < BATCH_HEADER_BYTES) throw new ProtocolError(`the batch header is truncated: only ${left} bytes are left`)
  const size = batch.batchSize(b, p)
  if (size < BATCH_HEADER_BYTES || size > left) throw new ProtocolError(`the batch declares ${size} bytes, and ${left} are left`)
  if (batch.magic(b, p) !== batch.BATCH_MAGIC) throw new ProtocolError(`the batch has magic ${batch.magic(b, p)}, but only 2 is supported`)
}

function safe(value: number, what: string): number {
  if (!Number.isSafeInteger(value)) throw new ProtocolError(`${what} ${value} is beyond 2^53`)
  return value
}

function bytesAt(b: Buffer, start: number, size: number): Buffer | null {
  return size < 0 ? null : b.subarray(start, start + size)
}

/** Size of the smallest record: seven fields of one byte. A batch whose record count needs more bytes than it has is refused at once. */
const MIN_RECORD_BYTES = 7

/** Like walkRecords, for callers with a loop of their own. After each `next()` that returned true, this object describes that record. */
export class RecordWalk implements RecordView {
  index = -1
  start = 0
  end: number
  /** Size without the length before the record. */
  sizeBytes = 0
  timestampDelta = 0
  offsetDelta = 0
  keyStart = 0
  keySize = 0
  valueStart = 0
  valueSize = 0
  headersStart = 0
  headerCount = 0
  readonly #bytes: Buffer
  readonly #count: number
  readonly #bodyEnd: number
  /** Position of the next byte to read. */
  #position: number
  /** Position that must not be read, nor any after it. */
  #limit: number

  /** @throws ProtocolError if bytes start…end are too few for this many records */
  constructor(bytes: Buffer, start: number, end: number, count: number) {
    if (count < 0 || count * MIN_RECORD_BYTES > end - start)
      throw new ProtocolError(`invalid record count ${count} for a batch of ${end - start} bytes`)
    this.#bytes = bytes
    this.#count = count
    this.#bodyEnd = end
    this.#position = start
    this.#limit = end
    this.end = start
  }

  /** @returns false after the last record, which must end at the end of the body. @throws ProtocolError if the record is damaged */
  next(): boolean {
    if (++this.index === this.#count) {
      if (this.end !== this.#bodyEnd) throw new ProtocolError(`${this.#bodyEnd - this.end} bytes after the last of ${this.#count} records`)
      return false
    }
    this.start = this.#position
    this.#limit = this.#bodyEnd
    const size = this.#varint()
    this.end = this.#position + size
    this.sizeBytes = size
    if (size < 0 || this.end > this.#bodyEnd) this.#damaged(`${size} bytes long, ${this.#bodyEnd - this.#position} left`)
    this.#limit = this.end
    this.#position++ // attributes: unused; Kafka does not read them either
    this.timestampDelta = this.#varlong()
    this.offsetDelta = this.#varint()
    this.keySize = this.#varint()
    this.keyStart = this.#position
    this.#skip(this.keySize, 'key')
    this.valueSize = this.#varint()
    this.valueStart = this.#position
    this.#skip(this.valueSize, 'value')
    this.headerCount = this.#varint()
    this.headersStart = this.#position
    if (this.headerCount !== 0) this.#skipHeaders()
    if (this.#position !== this.#limit) this.#damaged(`${this.#limit - this.#position} bytes after its last field`)
    return true
  }

  /** True if the current record is the last one. */
  get isAtLast(): boolean {
    return this.index + 1 >= this.#count
  }

  /** The key of the current record, as a view of its bytes. */
  key(): Buffer | null {
    return bytesAt(this.#bytes, this.keyStart, this.keySize)
  }

  /** The value of the current record, as a view of its bytes. */
  value(): Buffer | null {
    return bytesAt(this.#bytes, this.valueStart, this.valueSize)
  }

  /** `timestampDelta` of the current record, with all of its 64 bits. */
  exactTimestampDelta(): bigint {
    // The delta follows the byte of attributes.
    let p = this.end - this.sizeBytes + 1
    let zigZag = 0n
    for (let shift = 0n, byte = 0x80; byte > 0x7f; shift += 7n) {
      byte = this.#bytes[p++]!
      zigZag |= BigInt(byte & 0x7f) << shift
    }
    return (zigZag >> 1n) ^ -(zigZag & 1n)
  }

  /** Decodes the headers of the current record. */
  headers(): RecordHeader[] {
    const bytes = this.#bytes
    const headers: RecordHeader[] = []
    const resumeAt = this.#position
    this.#position = this.headersStart
    for (let i = 0; i < this.headerCount; i++) {
      const keySize = this.#varint()
      const key = bytes.toString('utf8', this.#position, this.#position + keySize)
      this.#position += keySize
      const valueSize = this.#varint()
      headers.push({ key, value: bytesAt(bytes, this.#position, valueSize) })
      this.#skip(valueSize, 'header value')
    }
    this.#position = resumeAt
    return headers
  }

  /** Reads a zig-zag varint. Nearly all have one or two bytes, and this function is small enough for V8 to inline it. */
  #varint(): number {
    const bytes = this.#bytes
    let p = this.#position
    let value = bytes[p++]!
    if (value > 0x7f) value = (value & 0x7f) | (bytes[p++]! << 7)
    if (value > 0x3fff || p > this.#limit) return this.#longVarint()
    this.#position = p
    return (value >>> 1) ^ -(value & 1)
  }

  /** Reads a zig-zag varint of at most 5 bytes. */
  #longVarint(): number {
    const bytes = this.#bytes
    let p = this.#position
    if (p >= this.#limit) this.#damaged('ends inside a field')
    let byte = bytes[p++]!
    let value = byte & 0x7f
    for (let shift = 7; byte > 0x7f; shift += 7) {
      if (p >= this.#limit) this.#damaged('ends inside a varint')
      byte = bytes[p++]!
      if (shift === 28 && byte > 0x0f) this.#damaged('varint of more than 32 bits')
      value |= (byte & 0x7f) << shift
    }
    this.#position = p
    return (value >>> 1) ^ -(value & 1)
  }

  /** Reads a zig-zag varint of at most 10 bytes. Beyond 2^53 the result is rounded, but it is never a safe integer. */
  #varlong(): number {
    const bytes = this.#bytes
    const p = this.#position
    // Nearly every timestamp delta has up to 4 bytes (±2^27).
    for (let at = p, value = 0, shift = 0; at < this.#limit && shift < 28; shift += 7) {
      const byte = bytes[at++]!
      value |= (byte & 0x7f) << shift
      if (byte <= 0x7f) {
        this.#position = at
        return (value >>> 1) ^ -(value & 1)
      }
    }
    return this.#longVarlong()
  }

  #longVarlong(): number {
    if (this.#position >= this.#limit) this.#damaged('ends inside a field')
    const first = this.#bytes[this.#position]!
    let half = (first & 0x7f) >>> 1 // the number without its lowest bit, which is the sign
    let scale = 64
    let byte = first
    let p = this.#position + 1
    for (let count = 2; byte > 0x7f; count++) {
      if (p >= this.#limit) this.#damaged('ends inside a varint')
      byte = this.#bytes[p++]!
      if (count === 10 && byte > 1) this.#damaged('varint of more than 64 bits')
      half += (byte & 0x7f) * scale
      scale *= 128
    }
    this.#position = p
    return first & 1 ? -half - 1 : half
  }

  #skip(size: number, what: string): void {
    if (size < -1 || size > this.#limit - this.#position) this.#wrongSize(size, what)
    if (size > 0) this.#position += size
  }

  #wrongSize(size: number, what: string): never {
    this.#damaged(`${what} of ${size} bytes, ${this.#limit - this.#position} left`)
  }

  #skipHeaders(): void {
    const count = this.headerCount
    if (count < 0 || count > this.#limit - this.#position) this.#damaged(`${count} headers in ${this.#limit - this.#position} bytes`)
    for (let i = 0; i < count; i++) {
      const keySize = this.#varint()
      if (keySize < 0) this.#damaged('header without a key')
      this.#skip(keySize, 'header key')
      this.#skip(this.#varint(), 'header value')
    }
  }

  #damaged(what: string): never {
    throw new ProtocolError(`record ${this.index} at byte ${this.start}: ${what}`)
  }
}
