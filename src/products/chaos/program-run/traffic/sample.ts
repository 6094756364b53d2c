// The sample: the records that a program gets as its input, each time with a new id. Pure.
// A line is the JSON of a value, or a whole record with its key and headers, as `ottla consume --json`, `kcat -J` and `rpk` print it.
import { isLosslessNumber, LosslessNumber, parse, stringify } from 'lossless-json'
import { nearestName } from '../../../../util/nearest.ts'
import { plainText } from '../../../../util/quote.ts'
import { some } from '../../../../util/words.ts'
import { JSON_TOKEN } from '../../../operations/records/exact-json.ts'
import { fittingForm, textId } from './ids.ts'

/** The message names the line and the reason. */
export class SampleError extends Error {
  override readonly name = 'SampleError'
}

type Members = Record<string, unknown>

export interface SampleLine {
  /** Line of the file, from 1. */
  readonly lineNumber: number
  /** Undefined if the key is the id, or the line names no key. */
  readonly ownKey: Buffer | null | undefined
  /** Fields whose names suggest that they are unique, and that get no id. Safe for a terminal. */
  readonly otherIds: readonly string[]
  /** Fields whose ids violate `IdRules`. Safe for a terminal. */
  readonly unfitIds: readonly string[]
  withId(number: number): SampleRecord
}

/** True if a schema allows this text in the field of the value that the steps lead to. */
export type IdRules = (steps: readonly string[], id: string) => boolean

export interface SampleRecord {
  readonly id: string
  readonly key: Buffer | null
  readonly json: string
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[]
}

const OF_RECORDS = /^(key|value|headers|topic|partition|offset|timestamp|original)$/
/** Further fields that tools save. They count only beside a partition and an offset. */
const OF_TOOLS = /^(payload|ts|tstype|broker|timestamp_?type|leader_?epoch|exceededfields|(key|value)_?(schema_?id|size|serde))$/
const HEADER = /^headers\.(.+)$/s
const KEY = /^key(?:\.(.+))?$/s
const UNIQUE = /(\b|_)(u?u?id|key|number|email|transaction)$/i

/** The sample of a user who gives none: `{"id": N}`. */
export function defaultSample(idFields: readonly string[]): SampleLine[] {
  const value: Members = Object.create(null)
  for (const steps of idFields.filter(field => !HEADER.test(field)).map(stepsOf)) {
    const owner = steps.slice(0, -1).reduce((outer, step) => (outer[step] = outer[step] || Object.create(null)), value)
    owner[steps.at(-1)!] ??= 0
  }

  return parseSample(JSON.stringify({ value, headers: [] }), idFields)
}

/**
 * @param text  JSON objects, each on one or more lines, or one list of them
 * @param idFields  such as `id`, `items[0].id`, `key` or `headers.event-id`. All get the same number, and the last one names the input
 * @throws SampleError
 */
export function parseSample(text: string, idFields: readonly string[], rules: IdRules = () => true): SampleLine[] {
  const lines = documentsIn(text).flatMap(({ json, lineNumber }) => {
    try {
      return sampleLine(parse(json), { idFields, rules, lineNumber }) ?? []
    } catch (cause) {
      if (cause instanceof SampleError) throw new SampleError(`line ${lineNumber}: ${cause.message}`, { cause })
      const word = /[:,[]\s*(-?Infinity|NaN|None|True|False)\b/.exec(json)?.[1]
      const reason = word === undefined ? plainText((cause as Error).message.replace(/ at position \d+$/, '')) : `JSON has no ${word}`
      throw new SampleError(`line ${lineNumber} is no JSON: ${reason}. Each line is an object such as {"id": 1}`, { cause })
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

/** A record of the sample. Ids are written into it. */
interface Parts {
  readonly value: Members
  /** Undefined if the line names none. */
  key: unknown
  readonly headers: { readonly key: string; value: unknown }[]
  readonly isRecord: boolean
}

/** A field that gets an id. */
interface Slot {
  readonly owner: Members
  readonly name: string
  /** Undefined outside the value. */
  readonly steps?: readonly string[]
}

/** Undefined for a tombstone, which has no value to hold an id. */
function sampleLine(document: unknown, o: { idFields: readonly string[]; rules: IdRules; lineNumber: number }): SampleLine | undefined {
  if (document === null) return undefined
  if (!isMembers(document)) throw new SampleError('expected an object such as {"id": 1}')
  const parts = partsOf(document)
  if (parts === undefined) return undefined
  const slots = o.idFields.map(field => filling(field, slotOf(parts, field), o.rules))
  const equalSlot = (given: unknown) => slots.findLast(({ old }) => given !== undefined && bytesOf(given)?.toString() === old)
  const hasKeyId = slots.some(({ field, steps }) => steps === undefined && KEY.test(field))
  const keySlot = hasKeyId ? undefined : parts.key === undefined ? slots.at(-1) : equalSlot(parts.key)
  // A short id may equal a header by chance, such as a version.
  const headerSlots = parts.headers.map(({ key, value }) => (/id$|key$/i.test(key) ? equalSlot(value) : undefined))
  const others = [...fieldsOf(parts.value, ''), ...parts.headers.flatMap(({ key }, i) => (headerSlots[i] ? [] : `headers.${key}`))]
  return {
    lineNumber: o.lineNumber,
    ownKey: hasKeyId || keySlot !== undefined ? undefined : bytesOf(parts.key),
    otherIds: others
      .filter(name => looksUnique(name) && !slots.some(({ field, steps }) => (steps?.join('.') ?? field) === name))
      .map(plainText),
    unfitIds: slots.flatMap(({ field, isFit }) => (isFit ? [] : plainText(field))),
    withId(number) {
      for (const { owner, name, isNumber, idOf } of slots) owner[name] = isNumber ? new LosslessNumber(idOf(number)) : idOf(number)
      return {
        id: slots.at(-1)!.idOf(number),
        key: bytesOf(keySlot?.idOf(number) ?? parts.key),
        json: stringify(parts.value)!,
        headers: parts.headers.map(({ key, value }, i) => ({ key, value: bytesOf(headerSlots[i]?.idOf(number) ?? value) })),
      }
    },
  }
}

/** The slot with the form of its ids. */
function filling(field: string, slot: Slot, rules: IdRules) {
  const old = slot.owner[slot.name]
  const isNumber = isLosslessNumber(old)
  if (!isNumber && typeof old !== 'string')
    throw new SampleError(`the field ${plainText(field)} is ${plainText(stringify(old)!)}: an id must be a number or a text`)
  const form = isNumber ? String : fittingForm(old, id => slot.steps === undefined || rules(slot.steps, id))
  const idOf: (number: number) => string = form ?? (number => textId(String(old), number))
  return { ...slot, field, old: String(old), isNumber, idOf, isFit: form !== undefined }
}

/** A field of the value comes before the key or a header of the same name. */
function slotOf(parts: Parts, field: string): Slot {
  const { value, headers, isRecord } = parts
  const inValue =
    slotIn(value, field) ?? (isRecord && !('value' in value) ? slotIn(value, field.replace(/^(\$\.)?value\./, '')) : undefined)
  if (inValue !== undefined) return inValue
  const [, name] = HEADER.exec(field) ?? []
  if (name !== undefined) {
    if (!headers.some(({ key }) => key === name)) headers.push({ key: name, value: '' })
    return { owner: headers.findLast(({ key }) => key === name)!, name: 'value' }
  }
  const [ofKey, inner] = KEY.exec(field) ?? []
  if (ofKey !== undefined) parts.key = inner === undefined ? (parts.key ?? '') : parsedIfObject(parts.key)
  const inKey = ofKey === undefined ? undefined : slotIn(parts as unknown as Members, field)
  if (inKey !== undefined) return { owner: inKey.owner, name: inKey.name }
  const fields = fieldsOf(value, '')
  const likely = nearestName(field, fields) ?? fields.find(each => /id$/i.test(each) && looksUnique(each))
  const advice = likely === undefined ? `--id names one of: ${some(fields.map(plainText))}` : `Did you mean --id ${plainText(likely)}?`
  throw new SampleError(`there is no field ${plainText(field)} for the id. ${fields.length === 0 ? 'The object is empty' : advice}`)
}

const looksUnique = (field: string): boolean => UNIQUE.test(field.replace(/(?<=[a-z])(?=[A-Z])/g, '_'))

const parsedIfObject = (given: unknown): unknown => (typeof given === 'string' && /^\s*\{/.test(given) ? parse(given) : given)

/** Undefined for a tombstone. */
function partsOf(document: Members): Parts | undefined {
  const lowered = Object.fromEntries(Object.entries(document).map(([name, value]) => [name.toLowerCase(), value]))
  const isSaved = 'partition' in lowered && 'offset' in lowered
  const fields = isSaved ? lowered : document
  const { payload, value: given = payload, key, headers = [] } = fields
  const isKnown = (name: string) => OF_RECORDS.test(name) || (isSaved && OF_TOOLS.test(name))
  const isRecord = (isSaved || 'key' in fields || 'headers' in fields) && Object.keys(fields).every(isKnown)
  if (isRecord && (given === null || (isSaved && !given))) return undefined
  const value = isRecord ? parsedIfObject(given) : undefined
  if (isMembers(value)) return { value, key, headers: headersOf(headers), isRecord }
  if (isRecord && isSaved)
    throw new SampleError('the value of this record is no JSON object. Save it as JSON, and give its schema to --schema')
  return { value: document, key: undefined, headers: [], isRecord: false }
}

function headersOf(given: unknown): Parts['headers'] {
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

function bytesOf(given: unknown): Buffer | null {
  if (isMembers(given) && Object.keys(given).join() === 'base64') return Buffer.from(String(given['base64']), 'base64')
  return given === null ? null : Buffer.from(typeof given === 'string' ? given : stringify(given)!)
}

function slotIn(value: Members, field: string): Slot | undefined {
  const steps = Object.hasOwn(value, field) ? [field] : stepsOf(field)
  let owner = value
  for (const [i, step] of steps.entries()) {
    if (!Object.hasOwn(owner, step)) break
    const inner = owner[step]
    if (i === steps.length - 1) {
      // Avro's own JSON wraps the value of a union in the name of its type.
      const branch = isMembers(inner) ? /^(string|int|long)$/.exec(Object.keys(inner).join())?.[0] : undefined
      return branch === undefined ? { owner, name: step, steps } : { owner: inner as Members, name: branch, steps }
    }
    if (!isMembers(inner) && !Array.isArray(inner)) break
    owner = inner as Members
  }
  return undefined
}

function stepsOf(field: string): string[] {
  return field.replace(/^\$(?=[.[])/, '').match(/[^.[\]]+/g) ?? [field]
}

function fieldsOf(value: Members, prefix: string): string[] {
  return Object.entries(value).flatMap(([name, inner]) => (isMembers(inner) ? fieldsOf(inner, `${prefix}${name}.`) : `${prefix}${name}`))
}

function isMembers(value: unknown): value is Members {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !isLosslessNumber(value)
}
