import { describe, expect, test } from 'vitest'
import { writeFile } from '../../src/env/files.ts'
import { memoryDisk } from '../../src/env/memory/env.ts'
import { MemoryObjectStore, MemoryObjects } from '../../src/env/memory/objects.ts'
import { RealClock } from '../../src/env/real/clock.ts'
import { SeededRandom } from '../../src/env/virtual/random.ts'
import { archiveKeyOf, readArchiveKey } from '../../src/security/archive-key.ts'
import { encryptedObjects, PLAIN_BLOCK_BYTES as PLAIN, STORED_BLOCK_BYTES as STORED } from '../../src/security/encrypted-objects.ts'
import { objectsContract, patterned } from '../env/contract/objects.ts'
import { codeOf } from '../env/contract/subject.ts'

const TEXT = 'q83vEjRWeJCrze8SNFZ4kKvN7xI0VniQq83vEjRWeJA='
const key = archiveKeyOf(Buffer.from(TEXT))
const random = new SeededRandom(1, 'salts')

function stores() {
  const plain = new MemoryObjectStore(new RealClock())
  return { plain, store: encryptedObjects(plain, { key, random }) }
}

objectsContract({
  name: 'encrypted',
  largeBytes: 9 * PLAIN + 1,
  run(body) {
    const objects = new MemoryObjects(new RealClock())
    return body(async () => encryptedObjects(await objects.open('archive'), { key, random }))
  },
})

describe('encrypted objects', () => {
  test.each([PLAIN - 1, PLAIN, PLAIN + 1, 2 * PLAIN])('every range around the ends of blocks is read from %i bytes', async size => {
    const { store } = stores()
    const bytes = patterned(size)
    await store.put('a', bytes)
    const edges = [0, 1, PLAIN - 1, PLAIN, PLAIN + 1, 2 * PLAIN, 3 * PLAIN]
    for (const position of edges)
      for (const length of [...edges, Number.MAX_SAFE_INTEGER])
        expect((await store.get('a', { position, length })).equals(bytes.subarray(position, position + length))).toBe(true)
    expect((await store.list({ prefix: '' })).objects).toEqual([{ name: 'a', sizeBytes: size }])
  })

  const flipped = (at: number) => (stored: Buffer) => stored.map((byte, index) => (index === at ? byte ^ 1 : byte))
  test.each<[string, (stored: Buffer, earlier: Buffer) => Uint8Array | Uint8Array[]]>([
    ['a changed byte', flipped(STORED + 100)],
    ['a changed salt', flipped(STORED + 20)],
    ['a cut in a block', stored => stored.subarray(0, STORED + 10)],
    ['a cut behind a block', stored => stored.subarray(0, STORED)],
    ['a cut to nothing', () => []],
    ['swapped blocks', stored => [stored.subarray(STORED, 2 * STORED), stored.subarray(0, STORED), stored.subarray(2 * STORED)]],
    ['a block of an earlier put', (stored, earlier) => [earlier.subarray(0, STORED), stored.subarray(STORED)]],
    ['plain bytes', () => patterned(1000)],
  ])('%s is noticed', async (_damage, damaged) => {
    const { plain, store } = stores()
    await store.put('a', patterned(2 * PLAIN + 5))
    const earlier = await plain.get('a')
    await store.put('a', patterned(2 * PLAIN + 5))
    await plain.put('a', damaged(await plain.get('a'), earlier))
    expect([await codeOf(store.get('a')), await codeOf(store.get('a', { position: 5, length: PLAIN }))]).toEqual(['ECORRUPT', 'ECORRUPT'])
  })

  test('an object is not readable in the store, under another name, or with another key', async () => {
    const { plain, store } = stores()
    await store.put('a', Buffer.from('a record of a customer'))
    expect((await plain.get('a')).includes('customer')).toBe(false)
    await plain.put('b', await plain.get('a'))
    expect(await codeOf(store.get('b'))).toBe('ECORRUPT')
    const other = encryptedObjects(plain, { key: archiveKeyOf(Buffer.from(`other ${TEXT}`)), random })
    await expect(other.get('a')).rejects.toMatchObject({
      code: 'ENOKEY',
      message: expect.stringContaining(`the key with the id ${key.id}`),
    })
  })

  test('an object of the first format stays readable', async () => {
    const { plain, store } = stores()
    await plain.put('notes/1', Buffer.from('T1RFAQKTVWHY7Kddp31wZc93U9/Xh8zimxutohGgh2gzIZuTNC8+8lzRQP8LT2af', 'base64'))
    expect(String(await store.get('notes/1'))).toBe('kept')
  })
})

describe('a key file', () => {
  async function keyIn(bytes: Buffer | undefined) {
    const disk = memoryDisk()
    if (bytes !== undefined) await writeFile(await disk.open('/key', 'create'), bytes)
    return readArchiveKey({ disk }, '/key')
  }

  test.each([
    ['with CRLF', Buffer.from(`${TEXT}\r\n`)],
    ['with a byte-order mark', Buffer.from(`\ufeff${TEXT}\n`)],
    ['in UTF-16', Buffer.from(`\ufeff${TEXT}\r\n`, 'utf16le')],
    ['in UTF-16 without a mark', Buffer.from(TEXT, 'utf16le').swap16()],
    ['wrapped and indented', Buffer.from(`  ${TEXT.slice(0, 20)}\n  ${TEXT.slice(20)}\n\n`)],
  ])('gives the same key %s', async (_how, bytes) => {
    expect(await keyIn(bytes)).toEqual(key)
  })

  test('may hold random bytes, all of which count', async () => {
    const [first, second] = await Promise.all([0xfd, 0xfc].map(byte => keyIn(Buffer.alloc(32, byte))))
    expect(first!.id).not.toBe(second!.id)
  })

  test.each([
    ['does not exist', undefined],
    ['has 0 characters', Buffer.from('\n')],
    ['has 6 characters, but needs at least 32. Generate a key with', Buffer.from('secret')],
    ['has more than 16384 bytes', Buffer.alloc(20_000, 'a')],
  ])('is refused if it %s', async (cause, bytes) => {
    await expect(keyIn(bytes)).rejects.toThrow(`the key file /key ${cause}`)
  })
})
