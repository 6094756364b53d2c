// The common form of all objects but those with record batches: a packed value (src/util/pack.ts), followed by its CRC-32C.
// So half an object, or a damaged one, is never taken for a whole one.
import { EnvError } from '../../env/env.ts'
import type { ObjectStore } from '../../env/objects.ts'
import { crc32c } from '../../util/crc32c.ts'
import { newerError, type Packable, pack, unpack } from '../../util/pack.ts'

/** The numbers are stored, and never given to another kind. */
const TYPES = { claim: 1, note: 2, metadata: 3, description: 4, removal: 5 } as const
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

/**
 * Returns the fields of an object. Their checksum is right, so they have the types that their writer gave them. A later release may add
 * fields at the end of any list without a new version.
 * @throws EnvError as `get`; ECORRUPT if the object is damaged. PackError if it needs a newer release
 */
export async function readEnvelope<Fields>(store: ObjectStore, kind: EnvelopeKind, name: string): Promise<Fields> {
  const bytes = await store.get(name)
  const end = bytes.length - CHECKSUM_BYTES
  if (end <= 0 || bytes.readUInt32BE(end) !== crc32c(bytes, 0, end)) throw damaged(store, name, 'its checksum is wrong')
  const { type, version, fields } = unpack(bytes.subarray(0, end), name, end)
  if (type !== TYPES[kind]) throw damaged(store, name, `it is no ${kind}`)
  if (version !== VERSION) throw newerError(`The ${kind} ${name}`, { type, version })
  return fields as Fields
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
