// Decodes a key, a value or a header for people: for the console, its filter, and `ottla consume --decode`. Pure.
import { isUtf8 } from 'node:buffer'
import { parseExactly } from './exact-json.ts'
import type { FoundSchema } from './schemas.ts'

export type Format = 'auto' | 'text' | 'hex' | 'number' | 'double'

/** How the records of one request are read. */
export interface Decoder {
  readonly keyFormat: Format
  readonly valueFormat: Format
  /** By id. A text says why the schema is missing. Bytes whose id is not here only look as if they had a schema. */
  readonly schemas: Map<number, FoundSchema | string>
}

export interface Part {
  readonly format: 'null' | 'text' | 'json' | 'avro' | 'protobuf' | 'json-schema' | 'number' | 'hex'
  /** Empty for hex, which is written only as far as it is shown. */
  readonly text: string
  readonly bytes: Buffer | null
  readonly schema?: Pick<FoundSchema, 'id' | 'subject' | 'version'> & { readonly name: string }
  /** Why the bytes are not shown as they were asked for, or as their schema says. */
  readonly problem?: string
  /** The parsed text, once it is known. */
  document?: unknown
}

/** The magic byte 0 and the id, as Confluent's serializers write them. */
export const SCHEMA_PREFIX_BYTES = 5
const FORMATS_OF_SCHEMAS = { AVRO: 'avro', PROTOBUF: 'protobuf', JSON: 'json-schema' } as const
export const JSON_FORMATS: ReadonlySet<Part['format']> = new Set(['json', 'avro', 'protobuf', 'json-schema'])
// biome-ignore lint/suspicious/noControlCharactersInRegex: text has no control characters but tabs and line breaks
const CONTROL = /[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]/

/** Returns undefined if the bytes name no schema. */
export function schemaIdOf(bytes: Buffer | null): number | undefined {
  const id = bytes !== null && bytes.length >= SCHEMA_PREFIX_BYTES && bytes[0] === 0 ? bytes.readInt32BE(1) : 0
  return id > 0 ? id : undefined
}

export function decode(bytes: Buffer | null, format: Format, schemas: Decoder['schemas']): Part {
  if (bytes === null || format === 'hex') return { format: bytes === null ? 'null' : 'hex', text: '', bytes }
  if (format === 'text') return { format, text: bytes.toString(), bytes }
  if (format !== 'auto') return numberIn(bytes, format)
  const found = schemas.get(schemaIdOf(bytes) ?? 0)
  if (found === undefined) return plain(bytes)
  if (typeof found === 'string') return { ...plain(bytes), problem: found }
  const { id, subject, version, type, parsed } = found
  try {
    const { name, json } = parsed.read(bytes.subarray(SCHEMA_PREFIX_BYTES))
    return { format: FORMATS_OF_SCHEMAS[type], text: json, bytes, schema: { id, name: name || (subject ?? ''), subject, version } }
  } catch (error) {
    if ((error as Error).name !== 'UnfitDataError') throw error
    return { ...plain(bytes), problem: `It does not match schema ${id}: ${(error as Error).message}.` }
  }
}

export function plain(bytes: Buffer | null): Part {
  if (bytes === null) return { format: 'null', text: '', bytes }
  const text = isUtf8(bytes) ? bytes.toString() : undefined
  if (text === undefined || CONTROL.test(text)) return { format: 'hex', text: '', bytes }
  try {
    return /^\s*[[{]/.test(text) ? { format: 'json', text, bytes, document: parseExactly(text) } : { format: 'text', text, bytes }
  } catch {
    return { format: 'text', text, bytes }
  }
}

function numberIn(bytes: Buffer, format: 'number' | 'double'): Part {
  const { length } = bytes
  const lengths = format === 'number' ? [1, 2, 4, 8] : [4, 8]
  if (!lengths.includes(length)) return { format: 'hex', text: '', bytes, problem: `A ${format} has ${lengths.join(' or ')} bytes.` }
  const whole = () => (length === 8 ? bytes.readBigInt64BE() : bytes.readIntBE(0, length))
  const floating = () => (length === 8 ? bytes.readDoubleBE() : bytes.readFloatBE())
  return { format: 'number', text: String(format === 'number' ? whole() : floating()), bytes }
}

export function bufferOf(bytes: Uint8Array | null): Buffer | null {
  return bytes === null ? null : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}
