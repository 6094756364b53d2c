// Names of the parts of a record, such as `value.items[0].sku`, and the two things that are done with them: finding and hiding. Pure.

import { isObject } from '../../../../util/input/shape.ts'
import { plainText } from '../../../../util/quote.ts'
import { OperationError } from '../../../operations/failure.ts'
import { JSON_TOKEN } from '../../../operations/records/exact-json.ts'
import { HIDDEN } from './export-line.ts'

export interface Field {
  readonly part: 'key' | 'value' | 'header' | 'partition' | 'offset' | 'timestamp'
  /** Names and indexes within the JSON of a key or value. For a header: its name alone. */
  readonly steps: readonly (string | number)[]
}

/** The work for each value grows with its depth. So where fields are hidden, a value that lies deeper is hidden too. */
const MOST_DEPTH = 100

const STEP = /\.([^.[\]]+)|\[(\d+)\]|\["([^"]*)"\]/gy
/** One field of a list. Only a name in brackets and quotes may contain a comma, a semicolon or a space. */
const LISTED = /(?:\["[^"]*"\]|[^\s,;])+/g

/**
 * Reads fields to hide: `value.card, header.token`. A text such as `value.first name` may be a list or one field, and both are hidden.
 * @throws OperationError
 */
export function parseFields(text: string): Field[] {
  const listed = text.match(LISTED) ?? []
  return [...listed, ...(listed.length > 1 && !text.includes('[') && !/\.(\.|$)/.test(text) ? [text] : [])].map(parseField)
}

/** A name that begins with no part of a record is a field of the value. */
export function parseField(text: string): Field {
  if (text === 'partition' || text === 'offset' || text === 'timestamp') return { part: text, steps: [] }
  const [, header, quoted] = /^headers?(?:\.(.+)|\["(.*)"\])$/s.exec(text) ?? []
  if ((header ?? quoted) !== undefined) return { part: 'header', steps: [(header ?? quoted)!] }
  const [, part = 'value', rest = `.${text}`] = /^(key|value)($|[.[].*)/s.exec(text) ?? []
  const found = [...rest.matchAll(STEP)]
  if (found.map(([step]) => step).join('') !== rest)
    throw new OperationError('invalid', `${plainText(text)} is not a field. Some are: key, value.total, value.items[0].sku, header.source.`)
  return { part: part === 'key' ? 'key' : 'value', steps: found.map(([, name, index, odd]) => name ?? odd ?? Number(index)) }
}

/** Like `JSON.stringify`, for a parsed document of any depth. */
export function jsonOf(document: unknown): string {
  try {
    return JSON.stringify(document)
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    return jsonWithoutRecursion(document)
  }
}

function jsonWithoutRecursion(document: unknown): string {
  /** Texts and values that are still to be written, the next one last. */
  const pending: (string | { readonly value: unknown })[] = [{ value: document }]
  let text = ''
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (typeof next === 'string') text += next
    else if (typeof next.value !== 'object' || next.value === null) text += JSON.stringify(next.value)
    else {
      const isList = Array.isArray(next.value)
      text += isList ? '[' : '{'
      pending.push(isList ? ']' : '}')
      for (const [index, [name, value]] of [...Object.entries(next.value).entries()].reverse())
        pending.push({ value }, `${index === 0 ? '' : ','}${isList ? '' : `${JSON.stringify(name)}:`}`)
    }
  }
  return text
}

/** Returns the values at the end of the steps. A list for which no step has an index stands for each of its items. */
export function valuesAt(document: unknown, steps: Field['steps']): readonly unknown[] {
  let values = [document]
  for (const step of steps) {
    values =
      typeof step === 'number'
        ? values.flatMap(value => (Array.isArray(value) ? value.slice(step, step + 1) : []))
        : values.flat().flatMap(value => (isObject(value) && Object.hasOwn(value, step) ? [value[step]] : []))
  }
  return values.flat()
}

/**
 * Returns valid JSON on one line, with the content of some fields replaced. It works on the text, so numbers keep their digits, and a name
 * that occurs twice is hidden twice.
 * @param removed  gets the tokens of JSON that were replaced
 */
export function withHidden(json: string, hidden: readonly Field['steps'][], removed?: string[]): string {
  /** The name or index within each open object or list. Undefined: a name comes next. */
  const path: (string | number | undefined)[] = []
  /** The number of open objects and lists within a hidden value. */
  let hiddenDepth = 0
  let text = ''
  for (const token of json.match(JSON_TOKEN) ?? []) {
    const opens = token === '{' || token === '['
    const closes = token === '}' || token === ']'
    if (hiddenDepth > 0) {
      hiddenDepth += Number(opens) - Number(closes)
      removed?.push(token)
      continue
    }
    const last = path.at(-1)
    if (closes) path.pop()
    else if (token === ',') path[path.length - 1] = typeof last === 'number' ? last + 1 : undefined
    else if (path.length > 0 && last === undefined) path[path.length - 1] = JSON.parse(token) as string
    else if (token !== ':' && hidden.some(steps => path.length > MOST_DEPTH || leadsTo(steps, path))) {
      hiddenDepth = Number(opens)
      removed?.push(token)
      text += `"${HIDDEN}"`
      continue
    } else if (opens) path.push(token === '[' ? 0 : undefined)
    text += token
  }
  return text
}

function leadsTo(steps: Field['steps'], path: readonly unknown[]): boolean {
  let taken = 0
  for (const place of path) {
    if (place === steps[taken]) taken++
    else if (typeof place !== 'number' || typeof steps[taken] !== 'string') return false
  }
  return taken === steps.length
}
