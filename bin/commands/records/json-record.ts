// Converts records to and from JSON without losing bytes: UTF-8 becomes a string, other bytes become { "base64":
// "…" }, and null stays null. Any other object or list as key or value stands for its JSON text.
import { nearestName } from '../../../src/index/settings.ts'

export type JsonBytes = string | { readonly base64: string } | null

export interface JsonRecord {
  readonly value: Buffer | null
  readonly key: Buffer | null
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[]
  readonly partition: number | undefined
  readonly timestamp: number | undefined
}

const MEMBERS = ['value', 'key', 'headers', 'partition', 'timestamp']
/** `consume --json` prints these too. They say where a record was, so they are not sent. */
const OF_CONSUME = ['topic', 'offset']
/** Both alphabets, and line breaks as the program base64 makes them. */
const BASE64 = /^[\w+/\s-]*(?:=\s*){0,2}$/

export function toJsonBytes(bytes: Uint8Array | null): JsonBytes {
  if (bytes === null) return null
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  const text = buffer.toString('utf8')
  // Bytes that are not UTF-8 do not survive the conversion to text and back.
  return text.includes('�') && !Buffer.from(text, 'utf8').equals(buffer) ? { base64: buffer.toString('base64') } : text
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
  const unknown = Object.keys(fields).find(name => !MEMBERS.includes(name) && !OF_CONSUME.includes(name))
  if (unknown !== undefined) throw new Error(aboutUnknown(unknown))
  if (!('value' in fields)) throw new Error('"value" is missing; for a tombstone write "value": null')
  const bytesOf = (name: string) =>
    isDocument(fields[name]) ? Buffer.from(memberText(line, name)) : fromJsonBytes(name, fields[name] ?? null)
  return {
    value: bytesOf('value'),
    key: bytesOf('key'),
    headers: parseHeaders(fields['headers'] ?? []),
    partition: wholeField('partition', fields['partition']),
    timestamp: wholeField('timestamp', fields['timestamp']),
  }
}

function aboutUnknown(name: string): string {
  const nearest = nearestName(name.toLowerCase(), MEMBERS)
  const advice =
    nearest === undefined ? `A record has ${MEMBERS.join(', ')}; other data belongs into "value"` : `Did you mean "${nearest}"?`
  return `${JSON.stringify(name)} is not a member of a record. ${advice}`
}

/** Whether it is an object or a list, other than { "base64": … }. */
function isDocument(json: unknown): boolean {
  return typeof json === 'object' && json !== null && Object.keys(json).join() !== 'base64'
}

/**
 * Returns an object or list in a line of valid JSON as it is written, without spaces. `JSON.stringify` would round long numbers, and sort
 * members whose names are numbers.
 */
function memberText(line: string, name: string): string {
  const tokens = line.match(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\]:,]|[^\s"{}[\]:,]+/gs) ?? []
  let [text, start, depth] = ['', 0, 0]
  for (const [i, token] of tokens.entries()) {
    if ((token === '{' || token === '[') && ++depth === 2) start = i
    if ((token === '}' || token === ']') && depth-- === 2 && JSON.parse(tokens[start - 2]!) === name)
      text = tokens.slice(start, i + 1).join('')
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

function wholeField(field: string, json: unknown): number | undefined {
  if (json === undefined || json === null) return undefined
  if (typeof json !== 'number' || !Number.isSafeInteger(json) || json < 0) throw new Error(`"${field}" must be a whole number`)
  return json
}
