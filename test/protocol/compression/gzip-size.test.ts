// The count of a gzip stream's output, against zlib.
import { constants, gunzipSync, gzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { gzipOutputBytes } from '../../../src/protocol/compression/gzip-size.ts'
import { ProtocolError } from '../../../src/protocol/errors.ts'
import { Random } from '../records/random.ts'

const STRATEGIES = [constants.Z_DEFAULT_STRATEGY, constants.Z_FIXED, constants.Z_HUFFMAN_ONLY, constants.Z_RLE]

/** Bytes of very different frequencies, so that some codes are long, and repetitions at all distances. */
function memberOf(random: Random): Buffer {
  const plain = Buffer.alloc(random.below(2 ** random.below(17)))
  for (let at = 0; at < plain.length;) {
    if (random.below(8) > 0) plain[at++] = random.below(2 ** random.below(9))
    else at += plain.copy(plain, at, random.below(at + 1), Math.min(at, random.below(at + 1) + random.below(300)))
  }
  return gzipSync(plain, { level: random.below(10), strategy: STRATEGIES[random.below(4)]!, memLevel: 1 + random.below(9) })
}

function orRefused(count: () => number): number | 'refused' {
  try {
    return count()
  } catch (error) {
    if (!(error instanceof ProtocolError) && !String((error as { code?: string }).code).startsWith('Z_')) throw error
    return 'refused'
  }
}

test('streams with all kinds of blocks, several members and padding have the size that zlib gives them', () => {
  const random = new Random(1)
  for (let i = 0; i < 150; i++) {
    const members = Array.from({ length: 1 + random.below(3) }, () => memberOf(random))
    const stream = Buffer.concat([...members, Buffer.alloc(random.below(2) * random.below(9))])
    expect(gzipOutputBytes(stream, 2 ** 30)).toBe(gunzipSync(stream).length)
  }
})

test('the optional fields of a header are skipped', () => {
  const plain = gzipSync('abc')
  plain[3] = 4 | 8 | 16
  const stream = Buffer.concat([plain.subarray(0, 10), Buffer.from('\x02\0xyname\0comment\0'), plain.subarray(10)])
  expect([gzipOutputBytes(stream, 100), gunzipSync(stream).length]).toEqual([3, 3])
})

test('a changed stream is counted right if zlib takes it, and a cut one is refused', () => {
  const random = new Random(2)
  for (let i = 0; i < 400; i++) {
    const stream = memberOf(random)
    expect(orRefused(() => gzipOutputBytes(stream.subarray(0, random.below(stream.length)), 2 ** 30))).toBe('refused')
    stream[random.below(stream.length)]! ^= 1 << random.below(8)
    const [counted, real] = [orRefused(() => gzipOutputBytes(stream, 2 ** 30)), orRefused(() => gunzipSync(stream).length)]
    if (real !== 'refused') expect(counted).toBe(real)
  }
})

test('counting ends just above the limit', () => {
  const counted = gzipOutputBytes(gzipSync(Buffer.alloc(1_000_000)).subarray(0, -20), 5000)
  expect([counted > 5000, counted <= 5258]).toEqual([true, true])
})
