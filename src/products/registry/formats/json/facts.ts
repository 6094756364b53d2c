// All that is known of a value because it is valid for several schemas at once.
import {
  ANY_TYPE,
  ANYTHING,
  ARRAY,
  type Bound,
  type Constant,
  FRACTION,
  type Inner,
  NULL,
  OBJECT,
  type Schema,
  STRING,
  typeOf,
  type Union,
} from './schema.ts'
import { textOf } from './text.ts'

export interface ValueConstraints {
  /** Every schema for which the value is valid, as far as no alternatives are involved. */
  readonly schemas: readonly Schema[]
  /** No value is valid. */
  readonly isImpossible: boolean
  readonly types: number
  /** The only possible values. */
  readonly values: readonly Constant[] | undefined
  readonly lower: Bound | undefined
  readonly upper: Bound | undefined
  readonly minLength: number
  readonly maxLength: number
  readonly minItems: number
  readonly maxItems: number
  readonly minProperties: number
  readonly maxProperties: number
  readonly required: ReadonlySet<string>
  /** For one alternative of each the value is valid. */
  readonly unions: readonly Union[]
}

export function factsOf(valid: readonly Schema[]): ValueConstraints {
  const all = new Set(valid)
  // A set can grow while it is read.
  for (const { allOf, unevaluated, unions } of all) {
    for (const inner of allOf) all.add(inner())
    if (unevaluated !== undefined) all.add(unevaluated())
    for (const { alternatives } of unions) if (alternatives.length === 1) all.add(alternatives[0]!())
  }
  const schemas = [...all]
  const largest = (of: (schema: Schema) => number | undefined): number => schemas.reduce((max, schema) => Math.max(max, of(schema) ?? 0), 0)
  const smallest = (of: (schema: Schema) => number | undefined): number =>
    schemas.reduce((min, schema) => Math.min(min, of(schema) ?? Number.POSITIVE_INFINITY), Number.POSITIVE_INFINITY)
  let types = schemas.reduce((common, schema) => common & schema.types, ANY_TYPE)
  let values: readonly Constant[] | undefined
  for (const schema of schemas) {
    if (schema.values === undefined) continue
    const texts = new Set(schema.values.map(({ text }) => text))
    values = (values ?? schema.values).filter(({ text }) => texts.has(text))
  }
  values = values?.filter(({ value }) => (typeOf(value) & types) !== 0)
  if (values === undefined && types !== 0 && (types & ~(NULL | 2)) === 0)
    values = TRIVIAL.filter(({ value }) => (typeOf(value) & types) !== 0)
  if (values !== undefined) types = values.reduce((found, { value }) => found | typeOf(value), 0)
  const required = new Set(schemas.flatMap(schema => schema.required))
  return {
    schemas,
    isImpossible: types === 0 || schemas.some(({ isNever }) => isNever === true),
    types,
    values,
    lower: schemas.reduce<Bound | undefined>((found, { lower }) => (isWithin(found, lower, 1) ? found : lower), undefined),
    upper: schemas.reduce<Bound | undefined>((found, { upper }) => (isWithin(found, upper, -1) ? found : upper), undefined),
    minLength: largest(schema => schema.minLength),
    maxLength: smallest(schema => schema.maxLength),
    minItems: largest(schema => schema.minItems),
    maxItems: smallest(schema =>
      schema.rest?.().isNever ? Math.min(schema.prefix.length, schema.maxItems ?? schema.prefix.length) : schema.maxItems,
    ),
    minProperties: Math.max(
      required.size,
      largest(schema => schema.minProperties),
    ),
    maxProperties: smallest(schema =>
      isClosed(schema) ? Math.min(schema.properties.size, schema.maxProperties ?? Number.POSITIVE_INFINITY) : schema.maxProperties,
    ),
    required,
    unions: schemas.flatMap(({ unions, condition }) => [
      ...unions.filter(({ alternatives }) => alternatives.length > 1),
      ...(condition === undefined ? [] : [condition.union]),
    ]),
  }
}

const TRIVIAL: readonly Constant[] = [null, false, true].map(value => ({ value, text: String(value) }))

/** Whether all values on the right side of `bound` are on that of `limit` too. @param side  1 for lower bounds, -1 for upper ones */
export function isWithin(bound: Bound | undefined, limit: Bound | undefined, side: 1 | -1): boolean {
  if (limit === undefined) return true
  if (bound === undefined) return false
  if (bound.value !== limit.value) return (bound.value - limit.value) * side > 0
  return bound.isExclusive || !limit.isExclusive
}

/** Whether an object has no properties but those that the schema names. */
export function isClosed(schema: Schema): boolean {
  return schema.patterns.size === 0 && schema.additional?.().isNever === true
}

const NEVER: Schema = { ...ANYTHING, isNever: true }

/** A schema for one value alone. */
export function constantSchema(value: unknown): Schema {
  const inner = (item: unknown): Inner => {
    const schema = constantSchema(item)
    return () => schema
  }
  const base = { ...ANYTHING, types: typeOf(value), values: [{ value, text: textOf(value) }] }
  if (typeof value === 'number') {
    const bound = { value, isExclusive: false }
    return { ...base, lower: bound, upper: bound, multipleOf: Math.abs(value) }
  }
  if (base.types === STRING) {
    const { length } = [...(value as string)]
    return { ...base, minLength: length, maxLength: length }
  }
  if (base.types === ARRAY) {
    const items = value as readonly unknown[]
    const uniqueItems = new Set(items.map(textOf)).size === items.length
    return { ...base, prefix: items.map(inner), rest: () => NEVER, minItems: items.length, maxItems: items.length, uniqueItems }
  }
  if (base.types !== OBJECT) return base
  const entries = Object.entries(value as object)
  return {
    ...base,
    properties: new Map(entries.map(([name, held]) => [name, inner(held)])),
    required: entries.map(([name]) => name),
    additional: () => NEVER,
  }
}

/** Bounds of integers, so that `> 0` and `>= 1` are the same. */
export function integerBound(bound: Bound | undefined, side: 1 | -1): Bound | undefined {
  if (bound === undefined) return undefined
  const { value, isExclusive } = bound
  const nearest = side === 1 ? Math.ceil(value) : Math.floor(value)
  return { value: isExclusive && nearest === value ? value + side : nearest, isExclusive: false }
}

export function isIntegerOnly(types: number): boolean {
  return (types & FRACTION) === 0
}
