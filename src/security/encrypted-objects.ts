// A store that encrypts the objects of another one. Names are not hidden. Sizes and ranges are those of the plain bytes.
//
// An object is a row of blocks, each of which can be read alone, so that a range takes one request:
//   mark (4 bytes) | id of the key (8) | salt (16) | up to 64 KiB encrypted with AES-256-GCM | tag (16)
// - The salt is new for each `put`. The key of the blocks is derived from the archive's key, the salt and the object's name. So no
//   block can be read under another name.
// - The nonce is the number of the block, so no block can be read at another place.
// - The last block is never full, and may be empty. So an object that was cut at the end of a block is noticed.

import { EnvError, type Random } from '../env/env.ts'
import { type ByteRange, checkRange, chunksOf, type ObjectBody, type ObjectStore } from '../env/objects.ts'
import { hmacSha256 } from '../util/hmac.ts'
import { type ArchiveKey, KEY_ID_BYTES } from './archive-key.ts'
import { decrypt, encrypt, NONCE_BYTES, TAG_BYTES } from './sealed.ts'

/** Its last byte changes with the format. */
const MARK = Buffer.from('OTE\x01', 'latin1')
const SALT_BYTES = 16
const HEADER_BYTES = MARK.length + KEY_ID_BYTES + SALT_BYTES
const OVERHEAD_BYTES = HEADER_BYTES + TAG_BYTES
export const PLAIN_BLOCK_BYTES = 64 * 1024
export const STORED_BLOCK_BYTES = PLAIN_BLOCK_BYTES + OVERHEAD_BYTES
/** So many blocks are passed to the store as one chunk. */
const BLOCKS_PER_CHUNK = 8
/** The id of a key has 16 hexadecimal digits. */
const MAX_DAMAGED_DIGITS = 4

/** `get` throws ENOKEY if the object was encrypted with another key, and ECORRUPT if it is damaged or not encrypted. */
export function encryptedObjects(store: ObjectStore, { key, random }: { readonly key: ArchiveKey; readonly random: Random }): ObjectStore {
  return {
    address: store.address,
    put: (name, body, options) => store.put(name, encryptedChunks(body, { key, name, salt: random.bytes(SALT_BYTES) }), options),
    get: (name, range) => readPlain(store, key, name, range),
    async list(options) {
      const { objects, hasMore } = await store.list(options)
      return { objects: objects.map(({ name, sizeBytes }) => ({ name, sizeBytes: plainSizeOf(sizeBytes) })), hasMore }
    },
    delete: name => store.delete(name),
    close: () => store.close(),
  }
}

/** The id of the key with which these stored bytes begin; undefined if they are not encrypted. */
export function keyIdOf(stored: Buffer): string | undefined {
  const isEncrypted = stored.length >= HEADER_BYTES && MARK.equals(stored.subarray(0, MARK.length))
  return isEncrypted ? stored.toString('hex', MARK.length, MARK.length + KEY_ID_BYTES) : undefined
}

async function* encryptedChunks(body: ObjectBody, o: { key: ArchiveKey; name: string; salt: Buffer }): AsyncGenerator<Buffer> {
  const header = Buffer.concat([MARK, Buffer.from(o.key.id, 'hex'), o.salt])
  const key = blockKey(o.key, header, o.name)
  const block = Buffer.allocUnsafe(PLAIN_BLOCK_BYTES)
  const ready: Buffer[] = []
  let filled = 0
  let blockCount = 0
  const finishBlock = (): void => {
    const { hidden, tag } = encrypt(block.subarray(0, filled), { key, nonce: nonceOf(blockCount++), context: header })
    ready.push(header, hidden, tag)
    filled = 0
  }
  for await (const chunk of chunksOf(body)) {
    for (let at = 0; at < chunk.length;) {
      const piece = chunk.subarray(at, at + PLAIN_BLOCK_BYTES - filled)
      block.set(piece, filled)
      filled += piece.length
      at += piece.length
      if (filled < PLAIN_BLOCK_BYTES) continue
      finishBlock()
      if (blockCount % BLOCKS_PER_CHUNK === 0) yield Buffer.concat(ready.splice(0))
    }
  }
  finishBlock()
  yield Buffer.concat(ready)
}

async function readPlain(store: ObjectStore, archiveKey: ArchiveKey, name: string, range: ByteRange | undefined): Promise<Buffer> {
  checkRange(range)
  const { position, length } = range ?? { position: 0, length: Number.POSITIVE_INFINITY }
  const firstBlock = Math.floor(position / PLAIN_BLOCK_BYTES)
  const skippedBytes = position - firstBlock * PLAIN_BLOCK_BYTES
  const askedBytes = Math.max(1, Math.ceil((skippedBytes + length) / PLAIN_BLOCK_BYTES)) * STORED_BLOCK_BYTES
  const storedRange = { position: firstBlock * STORED_BLOCK_BYTES, length: Math.min(askedBytes, Number.MAX_SAFE_INTEGER) }
  const stored = await store.get(name, range === undefined ? undefined : storedRange)
  if (stored.length === 0 && firstBlock > 0) return stored

  const damaged = (why: string): EnvError => new EnvError('ECORRUPT', `${name} in ${store.address} ${why}`)
  const keyId = keyIdOf(stored)
  if (keyId === undefined) throw damaged('is damaged, or was stored without a key')
  // Ids are random, so that of another key differs in more.
  if ([...keyId].filter((digit, i) => digit !== archiveKey.id[i]).length <= MAX_DAMAGED_DIGITS && keyId !== archiveKey.id)
    throw damaged('is damaged: the id of its key is wrong')
  if (keyId !== archiveKey.id)
    throw new EnvError('ENOKEY', `${name} in ${store.address} needs the key with the id ${keyId}, but the key file has ${archiveKey.id}`)
  if (stored.length < askedBytes && stored.length % STORED_BLOCK_BYTES === 0) throw damaged('is damaged: its end is missing')

  const key = blockKey(archiveKey, stored.subarray(0, HEADER_BYTES), name)
  const blocks: Buffer[] = []
  for (let at = 0; at < stored.length; at += STORED_BLOCK_BYTES) {
    const index = firstBlock + blocks.length
    const plain = decryptBlock(stored.subarray(at, at + STORED_BLOCK_BYTES), key, index)
    if (plain === undefined) throw damaged(`is damaged or was renamed: the block at byte ${index * STORED_BLOCK_BYTES} fails its check`)
    blocks.push(plain)
  }
  return Buffer.concat(blocks).subarray(skippedBytes, skippedBytes + length)
}

function decryptBlock(block: Buffer, key: Buffer, index: number): Buffer | undefined {
  if (block.length < OVERHEAD_BYTES) return undefined
  const encrypted = { hidden: block.subarray(HEADER_BYTES, -TAG_BYTES), tag: block.subarray(-TAG_BYTES) }
  return decrypt(encrypted, { key, nonce: nonceOf(index), context: block.subarray(0, HEADER_BYTES) })
}

function blockKey({ secret }: ArchiveKey, header: Buffer, name: string): Buffer {
  return hmacSha256(secret, [header, name])
}

function nonceOf(blockIndex: number): Buffer {
  const nonce = Buffer.alloc(NONCE_BYTES)
  nonce.writeUIntBE(blockIndex, NONCE_BYTES - 6, 6)
  return nonce
}

function plainSizeOf(storedBytes: number): number {
  return Math.max(0, storedBytes - Math.ceil(storedBytes / STORED_BLOCK_BYTES) * OVERHEAD_BYTES)
}
