// JSON as text. Schemas are compared and kept as text, so the order of keys and the digits of numbers must survive, which they would not in
// JavaScript's objects.
import { InvalidSchemaError } from '../format.ts'

/** Jackson, with which Confluent's server reads JSON, stops at 1,000. No schema that somebody wrote comes near. */
const MAX_DEPTH = 500

const TOKEN = /"[^"\\]*(?:\\[\s\S][^"\\]*)*"|\s+|[[{]|[\]}]/g

/**
 * Drops white space and needless escapes.
 * @throws InvalidSchemaError if the text is no JSON, or nested more than 500 deep
 */
export function compactJson(text: string): string {
  let depth = 0
  // Depth comes first: a deep text must not reach a recursive function.
  const compact = text.replace(TOKEN, token => {
    if (token === '[' || token === '{') depth++
    else if (token === ']' || token === '}') depth--
    if (depth > MAX_DEPTH) throw new InvalidSchemaError(`the text is nested more than ${MAX_DEPTH} deep`)
    return token.trim() === '' ? '' : token
  })
  try {
    JSON.parse(text)
  } catch (error) {
    throw new InvalidSchemaError(`the text is not JSON: ${(error as Error).message}`, { cause: error })
  }
  return compact.replace(/"[^"\\]*(?:\\[\s\S][^"\\]*)+"/g, token => JSON.stringify(JSON.parse(token)))
}

/** Sorts the keys of compact JSON, and writes equal numbers alike. */
export function sortJson(compact: string): string {
  const tokens = compact.match(/"[^"\\]*(?:\\[\s\S][^"\\]*)*"|[[\]{},:]|[^[\]{},:"]+/g)!
  let next = 0
  const read = (): string => {
    const token = tokens[next++]!
    if (token !== '{' && token !== '[') return /^-?\d+[.eE]/.test(token) && Number.isFinite(Number(token)) ? String(Number(token)) : token
    const end = token === '{' ? '}' : ']'
    const items: [key: string, text: string][] = []
    while (tokens[next] !== end) {
      if (tokens[next] === ',') next++
      const key = token === '{' ? tokens[next]! : ''
      if (token === '{') next += 2
      items.push([key, key === '' ? read() : `${key}:${read()}`])
    }
    next++
    if (token === '[') return `[${items.map(([, text]) => text).join(',')}]`
    // The last one counts if a key stands there twice.
    const byKey = new Map(items)
    return `{${[...byKey.keys()]
      .sort()
      .map(key => byKey.get(key)!)
      .join(',')}}`
  }
  return read()
}

/** A text that is the same for equal values. */
export function textOf(value: unknown): string {
  return sortJson(JSON.stringify(value))
}
