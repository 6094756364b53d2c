// A few kilobytes can decompress to 64 MiB, and all clients wait meanwhile. These tests check the limits for one request.
import { describe, expect, onTestFinished, test } from 'vitest'
import { collector } from '../../../src/env/real/collector.ts'
import { validateBatch } from '../../../src/log/append/validate.ts'
import * as batch from '../../../src/protocol/batch.ts'
import { CODEC_GZIP, CODEC_NONE, CODEC_ZSTD, type Codec } from '../../../src/protocol/compression.ts'
import { INVALID_RECORD, MESSAGE_TOO_LARGE } from '../../../src/protocol/errors.ts'
import { encodeBatch } from '../../../src/protocol/records.ts'
import { collectBy } from '../../../src/util/native/memory.ts'
import { CONFIG, NOW, record } from './batches.ts'

const MIB = 1024 * 1024
const CLIENT = { now: NOW, origin: 'client' } as const

function zeros(bytes: number): Buffer {
  const value = Buffer.alloc(MIB)
  const records = Array.from({ length: bytes / MIB }, () => ({ ...record('', {}), value }))
  return encodeBatch({ records, codec: CODEC_ZSTD })
}

/** Records of which 0.5 MiB cannot be compressed, so that the batch may decompress to many bytes. */
function mixed(bytes: number, codec: 1 | 4): Buffer {
  const noise = Buffer.from(Array.from({ length: MIB / 2 }, (_, i) => (Math.imul(i, 0x9e3779b1) ^ Math.imul(i * i, 0x85ebca77)) >>> 24))
  const records = [noise, Buffer.alloc(bytes - MIB / 2)].map(value => ({ ...record('', {}), value }))
  return encodeBatch({ records, codec })
}

test('one document that shrinks to a 300th is accepted; the error for a larger one has the limit and the key that raises it', () => {
  const product = JSON.stringify({ id: 1, name: 'a product', price: 10, tags: ['x', 'y', 'z'] })
  const documentOf = (bytes: number) =>
    encodeBatch({ records: [{ ...record('', {}), value: Buffer.alloc(bytes, `${product},`) }], codec: CODEC_GZIP })
  const packed = documentOf(4_500_000)
  expect(packed.length).toBeLessThan(20_000)
  expect(validateBatch(packed, { ...CONFIG, maxMessageBytes: MIB }, CLIENT)).toMatchObject({ ok: true })
  expect(validateBatch(documentOf(17 * MIB), { ...CONFIG, maxMessageBytes: MIB }, CLIENT)).toMatchObject({
    errorCode: MESSAGE_TOO_LARGE,
    errorMessage: expect.stringMatching(/more than 16777216 bytes.*raise max\.message\.bytes/),
  })
  expect(validateBatch(documentOf(17 * MIB), { ...CONFIG, maxMessageBytes: 2 * MIB }, CLIENT)).toMatchObject({ ok: true })
})

test.each([1, 2, 3, 4] as const)('a batch is refused if the process lacks the memory to decompress it (codec %i)', codec => {
  onTestFinished(() => collectBy(collector))
  const validate = (o: { mib: number; spareMib: number }) => {
    collectBy({ ...collector, spareBytes: () => o.spareMib * MIB })
    const packed = encodeBatch({ records: [{ ...record('', {}), value: Buffer.alloc(o.mib * MIB) }], codec })
    return validateBatch(packed, { ...CONFIG, maxMessageBytes: MIB }, CLIENT)
  }
  expect(validate({ mib: 4, spareMib: 50 })).toMatchObject({
    errorCode: MESSAGE_TOO_LARGE,
    errorMessage: expect.stringContaining('ulimit -d'),
  })
  expect(validate({ mib: 4, spareMib: 100 })).toMatchObject({ ok: true })
  expect(validate({ mib: 1, spareMib: 10 })).toMatchObject({ ok: true })
})

test('max.decompressed.message.bytes limits each record of a compressed batch, without the length before it', () => {
  const config = { ...CONFIG, maxDecompressedMessageBytes: 1000 }
  // Seven bytes: attributes, timestamp, offset, no key, size of the value (two), no headers.
  const batchOf = (sizeBytes: number, codec: Codec) => {
    const sized = { key: null, value: Buffer.alloc(sizeBytes - 7), timestamp: NOW }
    return encodeBatch({ records: [sized, sized], codec })
  }
  expect(validateBatch(batchOf(1000, CODEC_GZIP), config, CLIENT)).toMatchObject({ ok: true })
  expect(validateBatch(batchOf(1001, CODEC_GZIP), config, CLIENT)).toMatchObject({
    errorCode: INVALID_RECORD,
    errorMessage: 'Record 0 has 1001 bytes uncompressed, but the topic allows at most 1000 (max.decompressed.message.bytes)',
  })
  expect(validateBatch(batchOf(1001, CODEC_NONE), config, CLIENT)).toMatchObject({ ok: true })
})

describe('a batch that must be compressed again', () => {
  const config = { ...CONFIG, maxMessageBytes: MIB, compressionType: 'gzip' } as const

  test('is accepted up to 16 times max.message.bytes; a larger one is MESSAGE_TOO_LARGE', () => {
    expect(validateBatch(mixed(15 * MIB, CODEC_ZSTD), config, CLIENT)).toMatchObject({ ok: true })
    expect(validateBatch(mixed(17 * MIB, CODEC_ZSTD), config, CLIENT)).toMatchObject({ ok: false, errorCode: MESSAGE_TOO_LARGE })
  })

  test('is the only kind with this limit', () => {
    expect(validateBatch(mixed(17 * MIB, CODEC_GZIP), config, CLIENT)).toMatchObject({ ok: true })
  })
})

describe('the budget of a request', () => {
  test('is used up by decompressed bytes; then only uncompressed batches are accepted', () => {
    const unpacking = { leftBytes: 5 * MIB }
    for (let i = 0; i < 2; i++) expect(validateBatch(zeros(3 * MIB), CONFIG, { ...CLIENT, unpacking })).toMatchObject({ ok: true })
    expect(validateBatch(zeros(3 * MIB), CONFIG, { ...CLIENT, unpacking })).toMatchObject({ ok: false, errorCode: MESSAGE_TOO_LARGE })
    const plain = encodeBatch({ records: [record('a', {})], codec: CODEC_NONE })
    expect(validateBatch(plain, CONFIG, { ...CLIENT, unpacking })).toMatchObject({ ok: true })
  })

  test('counts a damaged batch with its full limit', () => {
    const unpacking = { leftBytes: 4.5 * MIB }
    const damaged = zeros(3 * MIB)
    damaged[damaged.length - 1]! ^= 0xff
    damaged[batch.BATCH_HEADER_BYTES]! ^= 0xff
    batch.setCrc(damaged, 0)
    expect(validateBatch(damaged, CONFIG, { ...CLIENT, unpacking })).toMatchObject({ ok: false })
    expect(unpacking.leftBytes).toBeLessThanOrEqual(MIB)
  })
})
