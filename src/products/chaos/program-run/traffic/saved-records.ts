// Reads the records of a sample file. Pure.
// A line is the JSON of a value, or a whole record, as `ottla consume --json`, `kcat -J`, `rpk` and the consoles for Kafka save it.
import { isLosslessNumber, parse, stringify } from 'lossless-json'
import { plainText } from '../../../../util/quote.ts'
import { JSON_TOKEN } from '../../../operations/records/exact-json.ts'

/** The message names the line and the reason. */
export class SampleError extends Error {
  override readonly name = 'SampleError'
}

export type Members = Record<string, unknown>

export interface SavedRecord {
  readonly value: Members
  /** Undefined if the line names none. */
  readonly key: unknown
  readonly headers: readonly { readonly key: string; readonly value: unknown }[]
  readonly topic?: string | undefined
  /** `unknown export`: the line counts as a value, though it has a partition, an offset and a value of its own. */
  readonly form: 'value' | 'record' | 'unknown export'
}

const OF_RECORDS = /^(key|value|headers|topic|partition|offset|timestamp|original)$/
/** Further fields that tools save. They count only beside a partition and an offset. */
const OF_TOOLS = [
  /^(payload|ts|tstype|broker|timestamp_?type|leader_?epoch|exceededfields|partition_?id|compression|istransactional)$/,
  /^(key|value|headers)_?(schema_?id|size|serde|format|json|binhexpreview)$/,
]

/**
 * @param text  JSON objects, each on one or more lines, or one list of them
 * @param o.hasTopics  true if a topic beside a value is enough to make a line a record
 * @param read  gets each record but tombstones, which have no value to hold an id. Its errors get the number of the line
 * @throws SampleError
 */
export function readRecords<T>(
  text: string,
  o: { readonly hasTopics: boolean },
  read: (record: SavedRecord, lineNumber: number) => T,
): T[] {
  const lines = documentsIn(text).flatMap(({ json, lineNumber }) => {
    try {
      const record = recordOf(parse(json), o.hasTopics)
      return record === undefined ? [] : [read(record, lineNumber)]
    } catch (cause) {
      if (cause instanceof SampleError) throw new SampleError(`line ${lineNumber}: ${cause.message}`, { cause })
      const word = /[:,[]\s*(-?Infinity|NaN|None|True|False)\b/.exec(json)?.[1]
      const reason = word === undefined ? plainText((cause as Error).message.replace(/ at position \d+$/, '')) : `JSON has no ${word}`
      throw new SampleError(`line ${lineNumber} is not JSON: ${reason}. Each line is an object such as {"id": 1}`, { cause })
    }
  })
  if (lines.length === 0) throw new SampleError('it has no lines with a value. Each line is an object such as {"id": 1}')
  return lines
}

/** Splits at the end of each value that lies in no object. Brackets and commas between them are left out. */
function documentsIn(text: string): { readonly json: string; readonly lineNumber: number }[] {
  const documents = []
  let [depth, start, lineNumber] = [0, 0, 1]
  const begin = (index: number) => {
    lineNumber += text.slice(start, index).split(/\r\n?|\n/).length - 1
    start = index
  }
  for (const { 0: token, index } of text.matchAll(JSON_TOKEN)) {
    if (depth === 0 && /^[[\],]$/.test(token)) continue
    if (depth === 0) begin(index)
    depth += Number(token === '{') - Number(token === '}')
    if (depth <= 0) documents.push({ json: text.slice(start, index + token.length), lineNumber })
  }
  return depth > 0 ? [...documents, { json: text.slice(start), lineNumber }] : documents
}

/** Undefined for a tombstone. */
function recordOf(document: unknown, hasTopics: boolean): SavedRecord | undefined {
  if (document === null) return undefined
  if (!isMembers(document)) throw new SampleError('expected an object such as {"id": 1}')
  const lowered = Object.fromEntries(Object.entries(document).map(([name, value]) => [name.toLowerCase(), payloadOf(value, document)]))
  const isSaved = 'offset' in lowered && Object.keys(lowered).some(name => /^partition(_?id)?$/.test(name))
  const fields = isSaved ? lowered : document
  const { payload, value: given = payload, key, headers = [], topic } = fields
  const isKnown = (name: string) => OF_RECORDS.test(name) || (isSaved && OF_TOOLS.some(names => names.test(name)))
  const isRecord =
    (isSaved || 'key' in fields || 'headers' in fields || (hasTopics && 'topic' in fields)) && Object.keys(fields).every(isKnown)
  if (isRecord && (given === null || (isSaved && !given))) return undefined
  const value = isRecord && typeof given === 'string' && /^\s*\{/.test(given) ? parse(given) : given
  if (isRecord && isMembers(value)) {
    const pairs = headersOf(headers).map(header => ({ ...header, value: payloadOf(header.value, document) }))
    return { value, key, headers: pairs, topic: typeof topic === 'string' ? topic : undefined, form: 'record' }
  }
  if (isRecord && isSaved)
    throw new SampleError('the value of this record is not a JSON object. Save it as JSON, and give its schema to --schema')
  return { value: document, key: undefined, headers: [], form: isSaved && (given ?? key) !== undefined ? 'unknown export' : 'value' }
}

/** Redpanda's console, which is known by `partitionID`, wraps each key and value as `{"payload": …, "encoding": "json"}`. */
function payloadOf(given: unknown, document: Members): unknown {
  if (!('partitionID' in document && isMembers(given) && 'encoding' in given)) return given
  return given['encoding'] === 'null' ? null : (given['payload'] ?? null)
}

export function headersOf(given: unknown): SavedRecord['headers'] {
  const list: unknown[] = Array.isArray(given) ? given : Object.entries(given ?? {})
  // kcat prints names and values in turn.
  const isFlat = typeof list[0] === 'string' && list.length % 2 === 0
  const pairs = isFlat ? list.flatMap((name, i) => (i % 2 === 0 ? [[name, list[i + 1]]] : [])) : list
  const headerOf = (pair: unknown) => {
    const [name, content] = isMembers(pair) ? [pair['key'], pair['value']] : Array.isArray(pair) ? pair : []
    if (typeof name !== 'string') throw new SampleError('expected headers such as {"source": "shop"} or [["source", "shop"]]')
    return { key: name, value: content ?? null }
  }
  return pairs.map(headerOf)
}

export function bytesOf(given: unknown): Buffer | null {
  if (isMembers(given) && Object.keys(given).join() === 'base64') return Buffer.from(String(given['base64']), 'base64')
  return given === null ? null : Buffer.from(typeof given === 'string' ? given : stringify(given)!)
}

export function isMembers(value: unknown): value is Members {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !isLosslessNumber(value)
}
