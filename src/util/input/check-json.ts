// Checks JSON against a schema (schema.ts), with the checker of shape.ts. Unlike the arguments of a function, JSON is taken strictly:
// nothing is converted, and an unknown field is refused.
import { plainText, shown } from '../quote.ts'
import type { Value } from './schema.ts'
import { anything, listOf, Mistake, mapOf, noteUnknown, objectOf, optional, type Shape, type UnknownField } from './shape.ts'

/**
 * Returns a sentence on the first part of a value that does not fit; undefined if all fits.
 * @param name  names the value in the sentence; '' for a whole request
 */
export function whyUnfit(value: unknown, schema: Value, name = ''): string | undefined {
  const unknown: UnknownField[] = []
  const read = shapeOf(schema)(value, unknown)
  if (unknown.length > 0 || !(read instanceof Mistake)) return sentenceOn(unknown, 'field')
  const path = `${name}${read.path}`.replace(/^\./, '')
  return read.value === undefined
    ? `${path} is missing: expected ${read.expected}.`
    : `${path} must be ${read.expected}, not ${shown(read.value)}.`
}

/** Returns a sentence on the first name that is not known, with the one that was probably meant. */
export function whyUnknown(given: object, known: Readonly<Record<string, Value>>, kind: 'field' | 'parameter'): string | undefined {
  const unknown: UnknownField[] = []
  noteUnknown({ ...given }, new Map(Object.entries(known)), { listsKnown: true }, unknown)
  return sentenceOn(unknown, kind)
}

function sentenceOn([first]: readonly UnknownField[], kind: string): string | undefined {
  return first && `There is no ${kind} ${plainText(first.name)}. ${first.advice ?? ''}`.trimEnd()
}

function shapeOf(schema: Value): Shape {
  let inside: Shape | undefined
  return (value, unknown) =>
    hasType(value, schema) && isWithinBounds(value, schema)
      ? (inside ??= insideOf(schema))(value, unknown)
      : new Mistake(value, expected(schema))
}

function insideOf({ anyOf, oneOf, type, items = {}, prefixItems, properties = {}, required = [], additionalProperties }: Value): Shape {
  const alternatives = anyOf ?? oneOf
  if (alternatives !== undefined) return someOf(alternatives)
  if (prefixItems !== undefined) return tupleOf(prefixItems.map(shapeOf))
  if (type === 'array') return listOf(shapeOf(items))
  if (type !== 'object') return anything
  const shapes = Object.entries(properties).map(([name, field]) => [
    name,
    required.includes(name) ? shapeOf(field) : optional(shapeOf(field)),
  ])
  if (additionalProperties === undefined) return objectOf(Object.fromEntries(shapes), { listsKnown: true })
  if (shapes.length === 0) return mapOf(shapeOf(additionalProperties))
  // It is extensible: further fields pass.
  const known = objectOf(Object.fromEntries(shapes))
  return value => known(value, [])
}

/** The length was checked before. */
function tupleOf(shapes: readonly Shape[]): Shape {
  return (value, unknown) => {
    for (const [i, shape] of shapes.entries()) {
      const item = shape((value as readonly unknown[])[i], unknown)
      if (item instanceof Mistake) return item.inside(`[${i}]`)
    }
    return value
  }
}

/** If no alternative fits, the first one of the right type names the mistake. */
function someOf(alternatives: readonly Value[]): Shape {
  return (value, unknown) => {
    const possible = alternatives.filter(each => hasType(value, each))
    return possible.some(each => whyUnfit(value, each) === undefined) ? value : shapeOf(possible[0]!)(value, unknown)
  }
}

function hasType(value: unknown, { type, anyOf, oneOf }: Value): boolean {
  if (type === undefined) return (anyOf ?? oneOf)?.some(each => hasType(value, each)) ?? value !== undefined
  if (type === 'integer') return Number.isSafeInteger(value)
  return type === (value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value)
}

function isWithinBounds(value: unknown, schema: Value): boolean {
  const isBetween = (count: number, least = -Infinity, most = Infinity) => count >= least && count <= most
  if (typeof value === 'number') return isBetween(value, schema.minimum, schema.maximum)
  if (typeof value === 'string') return schema.enum?.includes(value) ?? isBetween(value.length, schema.minLength, schema.maxLength)
  return !Array.isArray(value) || isBetween(value.length, schema.minItems, schema.maxItems)
}

function expected(schema: Value): string {
  const range = (least = 0, most: number | undefined, unit: string) => (most === undefined ? '' : ` of ${least} to ${most} ${unit}`)
  switch (schema.type) {
    case 'string':
      return schema.enum === undefined
        ? `a text${range(schema.minLength, schema.maxLength, 'characters')}`
        : `one of ${schema.enum.join(', ')}`
    case 'integer':
      return `a whole number ${schema.maximum === undefined ? `of ${schema.minimum} or more` : `from ${schema.minimum} to ${schema.maximum}`}`
    case 'number':
      return 'a number'
    case 'boolean':
      return 'true or false'
    case 'array':
      return `a list${range(schema.minItems, schema.maxItems, 'items')}`
    case 'object':
      return 'an object'
    case 'null':
      return 'null'
    default:
      return (schema.anyOf ?? schema.oneOf)?.map(expected).join(' or ') ?? 'any value'
  }
}
