import { expect, test } from 'vitest'
import { zstdPack, zstdUnpack } from '../../../src/protocol/compression/zstd.ts'

test.each([-131_072, -1, 1, 9, 19, 22])('zstd compresses at level %d', level => {
  const plain = Buffer.from(Array.from({ length: 10_000 }, (_, i) => `order ${i}`).join())
  expect(zstdUnpack(zstdPack(plain, level), plain.length).equals(plain)).toBe(true)
})
