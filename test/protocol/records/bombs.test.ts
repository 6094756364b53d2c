// Small input that would decompress to much memory is refused before the memory is allocated. Sizes declared in the input are not trusted.

import { gzipSync } from 'node:zlib'
import { describe, expect, test, vi } from 'vitest'
import { compress, decompress } from '../../../src/protocol/compression.ts'
import { Random } from './random.ts'

const MIB = 1024 * 1024
const CAP = 4 * MIB

/** Bytes of external memory allocated while `run` refuses the input. */
function memoryTakenToRefuse(codec: number, block: Buffer): number {
  decompress(1, gzipSync('loaded'), 100)
  const before = process.memoryUsage.rss()
  expect(() => decompress(codec, block, CAP)).toThrow(expect.objectContaining({ name: 'ProtocolError' }))
  return process.memoryUsage.rss() - before
}

function zstdFrame(descriptor: number, header: number[], blocks: Buffer[]): Buffer {
  return Buffer.concat([Buffer.from([0x28, 0xb5, 0x2f, 0xfd, descriptor, ...header]), ...blocks])
}

function rleBlock(size: number, last: boolean): Buffer {
  const header = (size << 3) | (1 << 1) | (last ? 1 : 0)
  return Buffer.from([header & 0xff, (header >>> 8) & 0xff, header >>> 16, 0x41])
}

/** The gzip stream with another size in its trailer. */
function declaring(block: Buffer, bytes: number): Buffer {
  const changed = Buffer.from(block)
  changed.writeUInt32LE(bytes, changed.length - 4)
  return changed
}

const BOMBS: [what: string, codec: number, block: Buffer][] = [
  ['gzip of 200 MiB of zeros', 1, gzipSync(Buffer.alloc(200 * MIB))],
  ['snappy of 200 MiB of zeros', 2, compress(2, Buffer.alloc(200 * MIB))],
  ['lz4 of 200 MiB of zeros', 3, compress(3, Buffer.alloc(200 * MIB))],
  ['zstd of 200 MiB of zeros', 4, compress(4, Buffer.alloc(200 * MIB))],
  [
    'zstd of 2 GiB in run-length blocks',
    4,
    zstdFrame(0, [0x58], [...Array<Buffer>(16_384).fill(rleBlock(128 * 1024, false)), rleBlock(1, true)]),
  ],
  ['zstd with a window of 2^41 bytes', 4, zstdFrame(0, [0xf8], [rleBlock(1, true)])],
  ['zstd that declares 2^62 bytes', 4, zstdFrame(0xe0, [0, 0, 0, 0, 0, 0, 0, 0x40], [rleBlock(1, true)])],
  ['snappy that declares 2^32-1 bytes', 2, Buffer.from([0xff, 0xff, 0xff, 0xff, 0x0f, 0, 0])],
  ['snappy that declares 4 MiB in 10 bytes', 2, Buffer.from([0x80, 0x80, 0x80, 0x02, 0xfc, 0, 0, 0, 0, 0])],
  ['gzip whose trailer declares 2^32-1 bytes', 1, Buffer.concat([gzipSync('x').subarray(0, -4), Buffer.alloc(4, 0xff)])],
]

describe('a bomb is refused with little memory', () => {
  test.each(BOMBS)('%s', (_, codec, block) => {
    expect(memoryTakenToRefuse(codec, block)).toBeLessThan(64 * MIB)
  })
})

describe('a false size below the limit gets no memory', () => {
  const LIMIT = 32 * MIB
  const zeros = (mib: number) => gzipSync(Buffer.alloc(mib * MIB))
  const literals = Buffer.alloc(1_500_000)
  const snappyOf30MiB = Buffer.concat([Buffer.from([0x80, 0x80, 0x80, 0x0f]), literals])
  const xerial = Buffer.concat([compress(2, Buffer.alloc(0)).subarray(0, 16), Buffer.alloc(4), snappyOf30MiB])
  xerial.writeInt32BE(snappyOf30MiB.length, 16)
  const lz4StoredBlock = Buffer.concat([compress(3, Buffer.alloc(3 * MIB)).subarray(0, -4), Buffer.from([0, 0, 0x80, 0x81])])

  test.each([
    ['gzip of 60 MiB that declares 10 bytes', 1, declaring(zeros(60), 10), 'more than'],
    ['gzip of 60 MiB that declares 30 MiB', 1, declaring(zeros(60), 30 * MIB), 'more than'],
    ['gzip of 30 MiB that declares 10 bytes', 1, declaring(zeros(30), 10), '10 declared'],
    ['gzip of 30 MiB that is cut off', 1, zeros(30).subarray(0, -20), 'truncated'],
    ['gzip of 1 MiB that declares more than the limit', 1, declaring(zeros(1), LIMIT + 1), 'declared'],
    ['gzip of 60 members that declare 1 MiB each', 1, Buffer.concat(Array<Buffer>(60).fill(zeros(1))), 'more than'],
    ['raw snappy that declares 30 MiB', 2, snappyOf30MiB, 'that it declares'],
    ['xerial snappy that declares 30 MiB', 2, xerial, 'that it declares'],
    ['lz4 whose last block declares 24 MiB', 3, lz4StoredBlock, 'a block of'],
  ])('%s', (_, codec, block, message) => {
    const allocations = [vi.spyOn(Buffer, 'allocUnsafe'), vi.spyOn(Buffer, 'allocUnsafeSlow')]
    try {
      expect(() => decompress(codec, block, LIMIT)).toThrow(message)
      expect(allocations.flatMap(({ mock }) => mock.calls).reduce((sum, [bytes]) => sum + bytes, 0)).toBeLessThan(8 * MIB)
    } finally {
      for (const spy of allocations) spy.mockRestore()
    }
  })
})

test.each([1, 2, 3, 4] as const)('codec %d gives a large output whole, and refuses it if the limit is a byte less', codec => {
  const plain = Buffer.from(Array.from({ length: 150_000 }, (_, i) => `{"order":${i},"total":${(i * 7919) % 10_007}}`).join(''))
  plain.fill(new Random(1).bytes(100_000), 1000, 101_000)
  const packed = compress(codec, plain, 1)
  expect(decompress(codec, packed, plain.length).equals(plain)).toBe(true)
  expect(() => decompress(codec, packed, plain.length - 1)).toThrow(expect.objectContaining({ isOverLimit: true }))
})

test('gzip of usual records that was cut off is damaged, whatever its last bytes declare', () => {
  const block = gzipSync(Array.from({ length: 20_000 }, (_, i) => `{"order":${i},"total":${(i * 7919) % 10_007}}`).join(''))
  expect(() => decompress(1, declaring(block.subarray(0, -100), CAP + 1), CAP)).toThrow(expect.objectContaining({ isOverLimit: false }))
})

test('an lz4 frame whose content size lies is refused', () => {
  const frame = compress(3, Buffer.alloc(1000, 'a'))
  expect(decompress(3, frame, 1000)).toHaveLength(1000)
  const linkedFlag = Buffer.from(frame)
  linkedFlag[4]! &= ~0x20
  expect(() => decompress(3, linkedFlag, 1000)).toThrow('depend')
})

test.each([5, 6, 7, -1])('codec %d is not known', codec => {
  expect(() => decompress(codec, Buffer.alloc(10), 100)).toThrow('not known')
})
