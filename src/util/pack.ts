// msgpack for data that only Ottla reads: metadata records, raft entries, values in LevelDB and messages between nodes.
// Each value is `[type, version, …fields]`, without maps, extension types or shared structures, so it can be decoded by itself.
// No other file uses msgpackr.
import { Packr } from 'msgpackr'

export type Packable = null | boolean | number | string | Uint8Array | readonly Packable[]
/** Byte strings are returned as Buffers that own their memory. */
export type Unpacked = null | boolean | number | string | Buffer | readonly Unpacked[]

/** The bytes are not a packed value: they are damaged, or another program wrote them. */
export class PackError extends Error {
  override readonly name = 'PackError'
  /** True if the bytes are intact but need a newer release of Ottla. */
  readonly isNewer: boolean

  constructor(message: string, o: { readonly isNewer?: boolean } = {}) {
    super(message)
    this.isNewer = o.isNewer ?? false
  }
}

/** The error for a type or version that this release does not know. */
export function newerError(what: string, { type, version }: { readonly type: number; readonly version: number }): PackError {
  const text = `${what} of type ${type} version ${version} is unknown to this release: it was written by a newer Ottla; start that version`
  return new PackError(text, { isNewer: true })
}

export const MAX_PACKED_BYTES = 64 * 1024 * 1024
const MAX_DEPTH = 16

const packr = new Packr({ useRecords: false, moreTypes: false, copyBuffers: true, int64AsType: 'number', mapsAsObjects: false })

export function pack(type: number, version: number, fields: readonly Packable[]): Buffer {
  return packr.pack([type, version, ...fields])
}

/**
 * @param what  names the value in the error message
 * @throws PackError if the bytes are damaged, longer than `maxBytes`, or nested too deeply
 */
export function unpack(
  bytes: Uint8Array,
  what: string,
  maxBytes = MAX_PACKED_BYTES,
): { readonly type: number; readonly version: number; readonly fields: readonly Unpacked[] } {
  if (bytes.length > maxBytes) throw new PackError(`${what}: ${bytes.length} bytes, at most ${maxBytes} are read`)
  let value: unknown
  try {
    value = packr.unpack(bytes)
  } catch (cause) {
    throw new PackError(`${what}: not a packed value: ${cause instanceof Error ? cause.message : String(cause)}`)
  }
  if (!Array.isArray(value) || value.length < 2) throw new PackError(`${what}: not a [type, version, …fields]`)
  const [type, version, ...fields] = value
  if (!Number.isSafeInteger(type) || !Number.isSafeInteger(version)) throw new PackError(`${what}: not a [type, version, …fields]`)
  for (const field of fields) checkValue(field, what, 1)
  return { type, version, fields }
}

function checkValue(value: unknown, what: string, depth: number): void {
  if (value === null || typeof value === 'boolean' || typeof value === 'number' || typeof value === 'string') return
  if (Buffer.isBuffer(value)) return
  if (!Array.isArray(value)) throw new PackError(`${what}: contains a value of an unsupported type`)
  if (depth >= MAX_DEPTH) throw new PackError(`${what}: nested deeper than ${MAX_DEPTH}`)
  for (const element of value) checkValue(element, what, depth + 1)
}
