// The codecs in WebAssembly against the native ones. The project `portable` of vitest.config.ts runs test/protocol/records with them too:
// the bytes of other clients, bombs and damaged batches.
import { createRequire } from 'node:module'
import { describe, expect, test } from 'vitest'
import { portableLz4, portableSnappy } from '../../../src/protocol/compression/portable.ts'
import { Random } from '../records/random.ts'

const require = createRequire(import.meta.url)
const MIB = 1024 * 1024

interface Library {
  pack(plain: Buffer): Buffer
  /** @param bytes  the size of the text before any damage */
  unpack(packed: Buffer, bytes: number): Buffer
}

function libraries(): Record<string, { native: Library; portable: Library; largest: number }> {
  const [snappy, lz4] = [require('snappy'), require('lz4-napi')]
  const portable = { snappy: portableSnappy(), lz4: portableLz4() }
  return {
    snappy: {
      native: { pack: snappy.compressSync, unpack: packed => snappy.uncompressSync(packed) },
      portable: { pack: portable.snappy.compress, unpack: portable.snappy.uncompress },
      largest: 20 * MIB,
    },
    lz4: {
      native: { pack: lz4.compressSync, unpack: packed => lz4.uncompressSync(packed) },
      portable: { pack: portable.lz4.compressSync, unpack: portable.lz4.uncompressSync },
      largest: 64 * 1024,
    },
  }
}

/** Noise, runs and repetitions of earlier parts. */
function text(random: Random, length: number): Buffer {
  const bytes = Buffer.alloc(length)
  for (let at = 0; at < length;) {
    const part = Math.min(length - at, 1 + random.below([8, 80, 800 + (length >>> 6)][random.below(3)]!))
    const kind = random.below(3)
    if (kind === 0) bytes.fill(random.bytes(Math.min(part, 5000)), at, at + part)
    else if (kind === 1) bytes.fill(random.below(256), at, at + part)
    else bytes.copy(bytes, at, Math.max(0, at - 1 - random.below(70_000 >>> random.below(14))), at + part)
    at += part
  }
  return bytes
}

function orRefused(unpack: () => Buffer): string {
  try {
    return unpack().toString('base64')
  } catch {
    return 'refused'
  }
}

describe.each(Object.entries(libraries()))('%s', (name, { native, portable, largest }) => {
  test('each reads what the other has written, also after a text that was large enough to end an instance', () => {
    const lengths = [...Array(80).keys(), 65_535, 65_536, largest, 1000, ...Array.from({ length: 100 }, (_, i) => i * 641)]
    for (const length of lengths) {
      const plain = text(new Random(length + 1), length)
      expect(native.unpack(portable.pack(plain), length).equals(plain), `${length} bytes written`).toBe(true)
      expect(portable.unpack(native.pack(plain), length).equals(plain), `${length} bytes read`).toBe(true)
    }
  })

  test('damaged data is read only as the native library reads it, and leaves no trace for the next call', () => {
    let refusals = 0
    for (let seed = 1; seed <= 3000; seed++) {
      const random = new Random(seed * 7919)
      const plain = text(random, 200 + random.below(3000))
      const packed = native.pack(plain)
      const damaged = Buffer.from(random.below(4) === 0 ? packed.subarray(0, 7 + random.below(packed.length - 7)) : packed)
      // The first bytes hold the size, which the codec checks before it calls a library.
      for (let n = 1 + random.below(3); n > 0; n--) damaged[6 + random.below(damaged.length - 6)] = random.below(256)
      const read = orRefused(() => portable.unpack(damaged, plain.length))
      if (read === 'refused') refusals++
      else expect(read, `${name}, seed ${seed}`).toBe(orRefused(() => native.unpack(damaged, plain.length)))
      expect(portable.unpack(packed, plain.length).equals(plain), `seed ${seed}`).toBe(true)
    }
    expect(refusals).toBeGreaterThan(500)
  })
})
