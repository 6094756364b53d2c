// The common form of all objects but those with record batches: a packed value (src/util/pack.ts), followed by its CRC-32C.
// So half an object, or a damaged one, is never taken for a whole one.
// The kinds on which a whole restore depends are stored twice. Release 0.3.0 neither writes nor reads the copies.
import { EnvError } from '../../env/env.ts'
import type { ObjectStore } from '../../env/objects.ts'
import { crc32c } from '../../util/crc32c.ts'
import { newerError, type Packable, pack, unpack } from '../../util/pack.ts'
import { copyName } from './names.ts'

/** The numbers are stored, and never given to another kind. */
const TYPES = { 'writer epoch': 1, manifest: 2, metadata: 3, description: 4, removal: 5, identity: 6, question: 7, answer: 8 } as const
const STORED_TWICE: ReadonlySet<EnvelopeKind> = new Set(['writer epoch', 'manifest', 'metadata', 'identity'])
const VERSION = 1
const CHECKSUM_BYTES = 4

export type EnvelopeKind = keyof typeof TYPES

export type ObjectReader = Pick<ObjectStore, 'address' | 'get'>

export function encodeEnvelope(kind: EnvelopeKind, fields: readonly Packable[]): Buffer {
  const packed = pack(TYPES[kind], VERSION, fields)
  const checksum = Buffer.alloc(CHECKSUM_BYTES)
  checksum.writeUInt32BE(crc32c(packed, 0, packed.length))
  return Buffer.concat([packed, checksum])
}

/** The copy comes first, so an object that a listing shows has one. */
export async function putTwice(store: ObjectStore, name: string, bytes: Buffer): Promise<void> {
  await store.put(copyName(name), bytes)
  await store.put(name, bytes)
}

/**
 * Returns the fields of an object, or of its copy. Their checksum is right, so they have the types that their writer gave them.
 * A later release may add fields at the end of any list without a new version.
 * @throws EnvError as `get`; ECORRUPT if the object is damaged. PackError if it needs a newer release
 */
export async function readEnvelope<Fields>(store: ObjectStore, kind: EnvelopeKind, name: string): Promise<Fields> {
  const bytes = await readSound(store, name).catch(async (error: unknown) => {
    const copy = isLost(error) && STORED_TWICE.has(kind) ? await unlessLost(readSound(store, copyName(name))) : undefined
    return copy ?? Promise.reject(error)
  })
  const end = bytes.length - CHECKSUM_BYTES
  const { type, version, fields } = unpack(bytes.subarray(0, end), name, end)
  if (type !== TYPES[kind]) throw damaged(store, name, `it is not a valid ${kind}`)
  if (version !== VERSION) throw newerError(`The ${kind} ${name}`, { type, version })
  return fields as Fields
}

/** Returns the bytes of one object with an envelope. @throws EnvError as `get`; ECORRUPT if its checksum is wrong */
export async function readSound(store: ObjectReader, name: string): Promise<Buffer> {
  const bytes = await store.get(name)
  const end = bytes.length - CHECKSUM_BYTES
  if (end <= 0 || bytes.readUInt32BE(end) !== crc32c(bytes, 0, end)) throw damaged(store, name, 'its checksum is wrong')
  return bytes
}

/** Returns whether the store has an object of this name, whole or damaged. */
export async function exists(store: ObjectReader, name: string): Promise<boolean> {
  try {
    await store.get(name, { position: 0, length: 1 })
    return true
  } catch (error) {
    if (isLost(error)) return error.code === 'ECORRUPT'
    throw error
  }
}

export function damaged(store: ObjectReader, name: string, cause: string): EnvError {
  return new EnvError('ECORRUPT', `${name} in ${store.address} is damaged: ${cause}`)
}

/** True if the store has answered, but the object is missing or damaged. Another attempt does not help then. */
export function isLost(error: unknown): error is EnvError {
  return error instanceof EnvError && (error.code === 'ENOENT' || error.code === 'ECORRUPT')
}

/** Settles with undefined if the object is missing or damaged. */
export async function unlessLost<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading
  } catch (error) {
    if (isLost(error)) return undefined
    throw error
  }
}
