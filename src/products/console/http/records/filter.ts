// The filter of records: a text to search for, or conditions such as `value.total > 100 and header.source = "web"`. Pure.
// It has no regular expressions and runs no code, because it may be evaluated in the process of a broker.
import { plainText } from '../../../../util/quote.ts'
import { OperationError } from '../../../operations/failure.ts'
import { parseTime } from '../../../operations/written-time.ts'
import { type Field, jsonOf, parseField } from './fields.ts'

export interface Filtered {
  /** Key, value and headers as text. */
  texts(): readonly string[]
  /** The same as bytes. */
  bytes(): readonly (Buffer | null)[]
  /** Empty if the record has no such field. */
  valuesOf(field: Field): readonly unknown[]
}

export type Filter = (record: Filtered) => boolean

/** Null stands for a null, and for a missing field. */
type Literal = { readonly text: string; readonly isNumber: boolean } | null

const MOST_DEPTH = 20
/** JSON is searched to this depth of JSON within strings. */
const MOST_ESCAPES = 3
const ESCAPES = /(?:\\(?:u[\da-fA-F]{4}|["\\/bfnrt])){1,256}/g
const NUMBER = /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i
const WHOLE = /^-?\d{1,100}$/
/** Compared with a number, such a time counts as its milliseconds since 1970. */
const INSTANT = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/
const TOKEN = /"(?:[^"\\]|\\.)*"|'[^']*'|[<>!=]=|&&|\|\||[()<>=]|(?:\["[^"]*"\]|[^\s"'()<>!=&|])+|\S/g
/** A part of a record before an operator, or any name before an operator with spaces around it. So `id=42` is a text to search for. */
const CONDITION =
  /^(?:\(|not\s|\s)*(?:(?:key|value|headers?|partition|offset|timestamp)(?:[.[][^<>!=\s]*|\["[^"]*"\]\S*)?(?:\s*(?:[<>=]|!=)|\s+contains\s)|[\w.[\]]+\s+(?:[<>=]=?|!=)\s)/

const ORDERS: ReadonlyMap<string, (order: number) => boolean> = new Map([
  ['<', order => order < 0],
  ['<=', order => order <= 0],
  ['>', order => order > 0],
  ['>=', order => order >= 0],
])

/**
 * Returns undefined for an empty text. Searches and `contains` ignore the case of letters.
 * @throws OperationError if the text begins as a condition, and is none
 */
export function parseFilter(given = ''): Filter | undefined {
  const text = given.trim()
  if (text === '') return undefined
  if (!CONDITION.test(text)) return search(text.toLowerCase())
  const tokens = (text.match(TOKEN) ?? []).reverse()
  const filter = anyOf(tokens, 0)
  if (tokens.length > 0) throw mistake('and, or, or the end', tokens.at(-1))
  return filter
}

/** The text may be copied from a page, which lays JSON out with spaces of its own, and shows bytes that are no text as hex. */
function search(wanted: string): Filter {
  const packed = /[:,[\]{}]/.test(wanted) ? withoutLayout(wanted) : undefined
  const bytes = /^[\da-f]{2}( [\da-f]{2})+$/.test(wanted) ? Buffer.from(wanted.replaceAll(' ', ''), 'hex') : undefined
  const isIn = (text: string) =>
    text.includes(wanted) || (packed !== undefined && /^\s*[[{]/.test(text) && withoutLayout(text).includes(packed))
  return record =>
    record.texts().some(each => readingsOf(each).some(isIn)) || (bytes !== undefined && record.bytes().some(each => each?.includes(bytes)))
}

/**
 * Returns the text in lower case, as it is and with the escapes of JSON resolved. Python escapes all that is not ASCII, Go escapes & < >,
 * and PHP the slash. JSON within a string of JSON is escaped once more.
 */
function readingsOf(text: string, depth = MOST_ESCAPES): string[] {
  const resolved = depth > 0 && text.includes('\\') ? text.replace(ESCAPES, escapes => JSON.parse(`"${escapes}"`)) : text
  return [text.toLowerCase(), ...(resolved === text ? [] : readingsOf(resolved, depth - 1))]
}

function withoutLayout(json: string): string {
  return json.replace(/\s+/g, ' ').replace(/ ?([:,[\]{}]) ?/g, '$1')
}

/** @param tokens  the next one last; those that are read are removed */
function anyOf(tokens: string[], depth: number): Filter {
  const filters = [allOf(tokens, depth)]
  while (take(tokens, 'or', '||')) filters.push(allOf(tokens, depth))
  return record => filters.some(filter => filter(record))
}

function allOf(tokens: string[], depth: number): Filter {
  const filters = [term(tokens, depth)]
  while (take(tokens, 'and', '&&')) filters.push(term(tokens, depth))
  return record => filters.every(filter => filter(record))
}

function term(tokens: string[], depth: number): Filter {
  if (depth > MOST_DEPTH) throw new OperationError('invalid', `The filter is nested more than ${MOST_DEPTH} deep.`)
  if (take(tokens, 'not')) {
    const inner = term(tokens, depth + 1)
    return record => !inner(record)
  }
  if (!take(tokens, '(')) return comparison(tokens)
  const inner = anyOf(tokens, depth + 1)
  if (!take(tokens, ')')) throw mistake('a closing bracket', tokens.at(-1))
  return inner
}

function comparison(tokens: string[]): Filter {
  const field = parseField(word(tokens, 'a field'))
  const operator = tokens.pop()
  if (operator === undefined || !(ORDERS.has(operator) || ['=', '==', '!=', 'contains'].includes(operator)))
    throw mistake('one of =, !=, <, <=, >, >= and contains', operator)
  const literal = literalOf(word(tokens, 'a value'), field)
  const holds = (value: unknown): boolean => {
    if (operator === 'contains')
      return value !== null && readingsOf(textOf(value)).some(text => text.includes((literal?.text ?? 'null').toLowerCase()))
    const order = compare(value, literal)
    return ORDERS.get(operator)?.(order) ?? order === 0
  }
  return record => {
    const values = record.valuesOf(field)
    return (values.length === 0 ? holds(null) : values.some(holds)) !== (operator === '!=')
  }
}

function literalOf(token: string, { part }: Field): Literal {
  if (token === 'null') return null
  const isQuoted = /^["']/.test(token)
  const text = token.startsWith('"') ? token.slice(1, -1).replace(/\\(["\\])/g, '$1') : isQuoted ? token.slice(1, -1) : token
  const time = part === 'timestamp' && !NUMBER.test(text) ? parseTime(text, 'UTC') : undefined
  return time === undefined ? { text, isNumber: !isQuoted && NUMBER.test(text) } : { text: String(time), isNumber: true }
}

/** Returns NaN if the two have no order. A text of digits counts as a number, because headers and 64-bit numbers are such texts. */
function compare(value: unknown, literal: Literal): number {
  if (value === null || literal === null) return value === literal ? 0 : Number.NaN
  const text = textOf(value)
  if (!literal.isNumber) return text === literal.text ? 0 : text < literal.text ? -1 : 1
  if (WHOLE.test(text) && WHOLE.test(literal.text)) return Number(BigInt(text) - BigInt(literal.text))
  return (NUMBER.test(text) ? Number(text) : INSTANT.test(text) ? Date.parse(text) : Number.NaN) - Number(literal.text)
}

const textOf = (value: unknown): string => (typeof value === 'string' ? value : jsonOf(value))

function take(tokens: string[], ...words: readonly string[]): boolean {
  return words.includes(tokens.at(-1)?.toLowerCase() ?? '') && tokens.pop() !== undefined
}

function word(tokens: string[], expected: string): string {
  const token = tokens.pop()
  if (token === undefined || /^([()<>!=&|]|["']$)/.test(token)) throw mistake(expected, token)
  return token
}

function mistake(expected: string, found: string | undefined): OperationError {
  const place = found === undefined ? 'at its end' : `in place of ${plainText(found)}`
  return new OperationError('invalid', `The filter needs ${expected} ${place}. An example: value.total > 100 and key = "alice"`)
}
