// Converts records to and from JSON without losing bytes: UTF-8 becomes a string, other bytes become { "base64":
// "…" }, and null stays null. Any other object or list as key or value stands for its JSON text.
// An export of the console may have a decoded key or value, and its bytes in "original".

import { nearestName } from '../../../src/index/settings.ts'
import { checkOf, HIDDEN, hasHiddenField, isDocument } from '../../../src/products/console/http/records/export-line.ts'
import { JSON_TOKEN } from '../../../src/products/operations/records/exact-json.ts'

export type JsonBytes = string | { readonly base64: string } | null

export interface JsonRecord {
  readonly value: Buffer | null
  readonly key: Buffer | null
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[]
  readonly partition: number | undefined
  readonly timestamp: number | undefined
}

const MEMBERS = ['value', 'key', 'headers', 'partition', 'timestamp']
/** `consume --json` and the console's export print these too. */
const OF_EXPORTS = ['topic', 'offset', 'original']
/** Both alphabets, and line breaks as the program base64 makes them. */
const BASE64 = /^[\w+/\s-]*(?:=\s*){0,2}$/

export function toJsonBytes(bytes: Uint8Array | null): JsonBytes {
  if (bytes === null) return null
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  const text = buffer.toString('utf8')
  // Bytes that are not UTF-8 do not survive the conversion to text and back. The text of a hidden part would be refused.
  return text === HIDDEN || (text.includes('�') && !Buffer.from(text, 'utf8').equals(buffer)) ? { base64: buffer.toString('base64') } : text
}

/**
 * Parses a line.
 * @throws Error that says what is wrong with the line
 */
export function parseJsonRecord(line: string): JsonRecord {
  let json: unknown
  try {
    json = JSON.parse(line)
  } catch (error) {
    throw new Error(`not JSON: ${(error as Error).message}. Each line is one whole object such as {"key": "k", "value": "v"}`)
  }
  if (typeof json !== 'object' || json === null || Array.isArray(json))
    throw new Error('expected an object such as {"key": "k", "value": "v"}')
  const fields = json as Record<string, unknown>
  const unknown = Object.keys(fields).find(name => !MEMBERS.includes(name) && !OF_EXPORTS.includes(name))
  if (unknown !== undefined) throw new Error(aboutUnknown(unknown))
  if (!('value' in fields)) throw new Error('"value" is missing; for a tombstone write "value": null')
  const originals = (fields['original'] ?? {}) as Record<string, unknown>
  if (typeof originals !== 'object' || Object.keys(originals).some(name => name !== 'key' && name !== 'value'))
    throw new Error(aboutUnknown('original'))
  if ('offset' in fields && line.includes(HIDDEN)) refuseHidden(line, originals)
  const bytesOf = (name: string) => {
    if (originals[name] !== undefined) return originalBytes(name, memberText(line, name), originals[name])
    return isDocument(fields[name]) ? Buffer.from(memberText(line, name)) : fromJsonBytes(name, fields[name] ?? null)
  }
  return {
    value: bytesOf('value'),
    key: bytesOf('key'),
    headers: parseHeaders(fields['headers'] ?? []),
    partition: partitionOf(fields['partition']),
    timestamp: timestampOf(fields['timestamp']),
  }
}

function aboutUnknown(name: string): string {
  const nearest = nearestName(name.toLowerCase(), MEMBERS)
  const advice = nearest === undefined ? `A record has ${MEMBERS.join(', ')}; other data belongs in "value"` : `Did you mean "${nearest}"?`
  return `${JSON.stringify(name)} is not a field of a record. ${advice}`
}

/** Only for exported lines, which have an offset. */
function refuseHidden(line: string, originals: Record<string, unknown>): void {
  const name = ['key', 'value', 'headers'].find(each => originals[each] === undefined && hasHiddenField(memberText(line, each)))
  if (name !== undefined)
    throw new Error(
      `"${name}" was exported with hidden fields. Export again without hiding fields, or remove "offset" to send "${HIDDEN}" in their place`,
    )
}

function originalBytes(name: string, json: string, original: unknown): Buffer | null {
  const advice = `remove "original" to send "${name}" as it is written, without a schema`
  if (original === HIDDEN)
    throw new Error(`"${name}" is decoded, and was exported with hidden fields. Export again without hiding fields, or ${advice}`)
  if ((original as { check?: unknown } | null)?.check !== checkOf(json))
    throw new Error(`"${name}" was changed after the export, and "original" has its old bytes. Undo the change, or ${advice}`)
  return fromJsonBytes(`original.${name}`, original)
}

/**
 * Returns a member of a line of valid JSON as it is written, without spaces; '' if it is missing. `JSON.stringify` would round long
 * numbers, and sort members whose names are numbers.
 */
function memberText(line: string, name: string): string {
  const tokens = line.match(JSON_TOKEN) ?? []
  let [text, start, depth] = ['', 0, 0]
  for (const [i, token] of tokens.entries()) {
    if (depth === 1 && token === ':') start = i + 1
    if (depth === 1 && (token === ',' || token === '}') && JSON.parse(tokens[start - 2]!) === name) text = tokens.slice(start, i).join('')
    depth += Number(token === '{' || token === '[') - Number(token === '}' || token === ']')
  }
  return text
}

function fromJsonBytes(field: string, json: unknown): Buffer | null {
  if (json === null) return null
  if (typeof json === 'string') return Buffer.from(json, 'utf8')
  const base64 = typeof json === 'object' ? (json as { base64?: unknown }).base64 : undefined
  if (typeof base64 === 'string' && BASE64.test(base64)) return Buffer.from(base64, 'base64')
  if (typeof base64 === 'string') throw new Error(`"base64" of "${field}" has characters that are not Base64. Write text as a string`)
  throw new Error(`"${field}" must be a string, null or {"base64": "…"}`)
}

/** Accepts [["name", value], …], or {"name": value} if no name occurs twice. */
function parseHeaders(json: unknown): JsonRecord['headers'] {
  if (typeof json !== 'object' || json === null) throw new Error('"headers" must be [["name", "value"], …] or {"name": "value"}')
  const pairs: unknown[] = Array.isArray(json) ? json : Object.entries(json)
  return pairs.map(pair => {
    if (!Array.isArray(pair) || pair.length !== 2 || typeof pair[0] !== 'string') throw new Error('each header must be ["name", value]')
    return { key: pair[0], value: fromJsonBytes(`headers.${pair[0]}`, pair[1]) }
  })
}

function partitionOf(json: unknown): number | undefined {
  if (json === undefined || json === null) return undefined
  if (typeof json !== 'number' || !Number.isSafeInteger(json) || json < 0) throw new Error('"partition" must be a whole number')
  return json
}

/** A record without a timestamp is exported with -1. One beyond 2^53 is exported rounded, so sending it would change the record. */
function timestampOf(json: unknown): number | undefined {
  if (json === undefined || json === null) return undefined
  if (typeof json !== 'number' || !Number.isInteger(json)) throw new Error('"timestamp" must be a whole number of milliseconds since 1970')
  if (Number.isSafeInteger(json)) return json
  throw new Error(
    '"timestamp" is larger than 2^53 (is it in nanoseconds?), and cannot be sent exactly. ' +
      'Write it in milliseconds since 1970, or remove it to send the current time',
  )
}
