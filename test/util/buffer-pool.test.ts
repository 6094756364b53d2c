import { describe, expect, test } from 'vitest'
import { BufferPool } from '../../src/util/buffer-pool.ts'

const KIB = 1024
const newPool = (o: Partial<{ smallestBytes: number; maxIdleBytes: number; poisons: boolean }> = {}) =>
  new BufferPool({ smallestBytes: 4 * KIB, maxIdleBytes: KIB * KIB, poisons: false, ...o })

describe('pooled memory', () => {
  test('is reused after the last release', () => {
    const pool = newPool()
    const bufferRef = pool.take(100_000)!
    bufferRef.retain()
    bufferRef.release()
    expect(pool.take(100_000)!.bytes).not.toBe(bufferRef.bytes)
    bufferRef.release()
    expect(pool.take(90_000)!.bytes).toBe(bufferRef.bytes)
    expect(pool.idleBytes).toBe(0)
  })

  test('is never reused after lend()', () => {
    const pool = newPool()
    const bufferRef = pool.take(100_000)!
    bufferRef.lend()
    bufferRef.release()
    expect(pool.idleBytes).toBe(0)
  })

  test('cannot be released or retained after the last release', () => {
    const bufferRef = newPool().take(100_000)!
    bufferRef.release()
    expect(() => bufferRef.release()).toThrow('nobody holds')
    expect(() => bufferRef.retain()).toThrow('nobody holds')
  })

  test('is at most half larger than requested when it is newly allocated', () => {
    const pool = newPool({ smallestBytes: 0 })
    for (let bytes = 1; bytes < 300_000; bytes = Math.ceil(bytes * 1.07)) {
      const { length } = pool.take(bytes)!.bytes
      expect(length).toBeGreaterThanOrEqual(bytes)
      expect(length).toBeLessThanOrEqual(Math.max(64, bytes * 1.5))
    }
  })

  test.each([0, 63, 64, 65, 96, 97, 128, 129, 192, 193, 4096, 4097, 6 * KIB * KIB])('of %i bytes is reused for the same size', bytes => {
    const pool = newPool({ smallestBytes: 0, maxIdleBytes: 100 * KIB * KIB })
    const bufferRef = pool.take(bytes)!
    bufferRef.release()
    expect(pool.takeIdle(bytes)!.bytes).toBe(bufferRef.bytes)
  })

  test('is not used for requests that are too small or too large', () => {
    const pool = newPool()
    expect(pool.take(4 * KIB - 1)).toBeUndefined()
    expect(pool.take(6 * KIB * KIB + 1)).toBeUndefined()
    expect(pool.takeIdle(2 ** 30)).toBeUndefined()
  })

  test('is kept for reuse up to a limit', () => {
    const pool = newPool({ maxIdleBytes: 300_000 })
    const bufferRefs = [1, 2, 3, 4].map(() => pool.take(100_000)!)
    for (const bufferRef of bufferRefs) bufferRef.release()
    expect(pool.idleBytes).toBe(2 * bufferRefs[0]!.bytes.length)
  })

  test('is discarded when it was idle between two calls of shrink', () => {
    const pool = newPool()
    const bufferRefs = [1, 2, 3].map(() => pool.take(100_000)!)
    for (const bufferRef of bufferRefs) bufferRef.release()
    pool.shrink()
    pool.take(100_000)!.release()
    pool.shrink()
    expect(pool.idleBytes).toBe(bufferRefs[0]!.bytes.length)
    pool.shrink()
    expect(pool.idleBytes).toBe(0)
  })

  test('of any size is reused while another large piece is needed, and freed otherwise', () => {
    const MIB = KIB * KIB
    const freed: Buffer[] = []
    let keeps = true
    const pool = new BufferPool({
      smallestBytes: 4 * KIB,
      maxIdleBytes: MIB,
      poisons: false,
      free: bytes => freed.push(bytes),
      keepsLarge: () => keeps,
    })
    const first = pool.take(20 * MIB)!
    first.release()
    const second = pool.take(15 * MIB)!
    // Vitest would compare and print every byte.
    expect(second.bytes === first.bytes).toBe(true)
    second.release()
    // A piece that does not suit the next request is freed before another one is allocated.
    const third = pool.take(40 * MIB)!
    expect(freed.map(bytes => bytes === first.bytes)).toEqual([true])
    third.release()
    expect(pool.idleBytes).toBe(40 * MIB)
    pool.shrink()
    expect(pool.idleBytes).toBe(0)
    keeps = false
    pool.take(20 * MIB)!.release()
    expect(pool.idleBytes).toBe(0)
    expect(freed).toHaveLength(3)
  })

  test('is overwritten after the last release when poisoning is on', () => {
    const bufferRef = newPool({ poisons: true }).take(100_000)!
    bufferRef.bytes.fill(1)
    bufferRef.release()
    expect(bufferRef.bytes.every(byte => byte === 0xdb)).toBe(true)
  })
})
