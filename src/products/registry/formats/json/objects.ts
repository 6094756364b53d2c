// The part of a comparison that is about the properties of objects. A schema allows any further property, none, or those that
// `additionalProperties` and `patternProperties` describe: Confluent calls that an open, a closed and a partially open content model.
import type { Comparison } from './comparison.ts'
import { constantSchema, factsOf, isClosed, type ValueConstraints } from './facts.ts'
import { ANYTHING, type Schema } from './schema.ts'

export function objectReasons(comparison: Comparison, facts: ValueConstraints, reader: Schema): string[] {
  const { place, minProperties = 0, maxProperties = Number.POSITIVE_INFINITY } = reader
  const reasons: string[] = []
  for (const name of reader.required) {
    const hasDefault = reader.properties.get(name)?.().hasDefault === true
    if (!facts.required.has(name) && !hasDefault) reasons.push(`${place}: the property "${name}" is required now, and has no default.`)
  }
  if (facts.minProperties < minProperties)
    reasons.push(`${place}/minProperties: objects could have fewer than ${minProperties} properties, which is no longer allowed.`)
  if (facts.maxProperties > maxProperties)
    reasons.push(`${place}/maxProperties: objects could have more than ${maxProperties} properties, which is no longer allowed.`)
  reasons.push(
    ...namedReasons(comparison, facts, reader),
    ...otherReasons(comparison, facts, reader),
    ...nameReasons(comparison, facts, reader),
    ...dependencyReasons(comparison, facts, reader),
  )
  return reasons
}

/** Properties that either side names. */
function namedReasons(comparison: Comparison, facts: ValueConstraints, reader: Schema): string[] {
  const reasons: string[] = []
  if (reader.properties.size === 0 && reader.patterns.size === 0 && reader.additional === undefined) return reasons
  const names = new Set([...facts.schemas.flatMap(({ properties }) => [...properties.keys()]), ...reader.properties.keys()])
  for (const name of names) {
    const written = facts.schemas.flatMap(schema => propertyOf(comparison, schema, name).sure)
    const { sure, possible } = propertyOf(comparison, reader, name)
    const isNew = reader.sometimes?.has(name) && !facts.schemas.some(({ sometimes }) => sometimes?.has(name))
    if (isNew && reader.additional !== undefined) possible.push(reader.additional())
    for (const schema of [...sure, ...possible]) {
      const found = comparison.reasons(written, schema)
      if (found.length === 0) continue
      if (schema.isNever) reasons.push(`${reader.place}: the property "${name}" is no longer allowed.`)
      else if (written.length === 0)
        reasons.push(`${schema.place}: the property could have any value before, because the writer may add properties.`)
      else reasons.push(...found)
    }
  }
  return reasons
}

/** The schemas for a property: those that apply, and those of which patterns leave it open. */
function propertyOf(comparison: Comparison, schema: Schema, name: string): { sure: Schema[]; possible: Schema[] } {
  comparison.spend(1 + schema.patterns.size)
  const own = schema.properties.get(name)
  const sure = own === undefined ? [] : [own()]
  const possible: Schema[] = []
  for (const [pattern, inner] of schema.patterns) {
    const isMatch = comparison.patterns.matches(pattern, name)
    if (isMatch !== false) (isMatch ? sure : possible).push(inner())
  }
  if (sure.length === 0 && schema.additional !== undefined) (possible.length === 0 ? sure : possible).push(schema.additional())
  return { sure, possible }
}

/** All other properties: those that fit a pattern of the reader, and the rest. */
function otherReasons(comparison: Comparison, facts: ValueConstraints, reader: Schema): string[] {
  const reasons: string[] = []
  const simple = facts.schemas.filter(({ patterns }) => patterns.size === 0).flatMap(({ additional }) => additional?.() ?? [])
  const compare = (expected: Schema, pattern?: string): void => {
    const same = pattern === undefined ? [] : facts.schemas.flatMap(({ patterns }) => patterns.get(pattern)?.() ?? [])
    const known = [...simple, ...same]
    const found = comparison.reasons(known, expected)
    if (found.length === 0) return
    // With patterns, a property has one of several schemas. All of them must fit.
    const isCovered = facts.schemas.some(({ patterns, additional }) => {
      if (patterns.size === 0) return false
      comparison.spend(patterns.size)
      const possible = [...patterns].filter(([each]) => pattern !== undefined || !reader.patterns.has(each)).map(([, inner]) => inner())
      return [...possible, additional?.() ?? ANYTHING].every(schema => comparison.reasons([schema], expected).length === 0)
    })
    if (isCovered) return
    const which = pattern === undefined ? 'other properties' : `properties that match ${pattern}`
    if (expected.isNever) reasons.push(`${reader.place}: ${which} are no longer allowed.`)
    else if (known.length > 0) reasons.push(...found)
    else reasons.push(`${reader.place}: ${which} could have any value before.`)
  }
  for (const [pattern, inner] of reader.patterns) compare(inner(), pattern)
  if (reader.additional !== undefined) compare(reader.additional())
  return reasons
}

function nameReasons(comparison: Comparison, facts: ValueConstraints, reader: Schema): string[] {
  if (reader.propertyNames === undefined) return []
  const expected = reader.propertyNames()
  const fits = (schemas: readonly Schema[]): boolean => comparison.reasons(schemas, expected).length === 0
  const closed = facts.schemas.find(isClosed)
  const names = facts.schemas.flatMap(({ propertyNames }) => propertyNames?.() ?? [])
  // A name is a string.
  const isKept =
    fits([...names, NAME]) || (closed !== undefined && [...closed.properties.keys()].every(name => fits([constantSchema(name)])))
  return isKept ? [] : [`${reader.place}/propertyNames: properties could have names that are no longer allowed.`]
}

const NAME: Schema = { ...ANYTHING, types: constantSchema('').types }

function dependencyReasons(comparison: Comparison, facts: ValueConstraints, reader: Schema): string[] {
  const reasons: string[] = []
  const isAbsent = (name: string): boolean =>
    factsOf(facts.schemas.flatMap(schema => propertyOf(comparison, schema, name).sure)).isImpossible
  for (const [name, needed] of reader.dependentRequired) {
    const before = new Set([...facts.required, ...facts.schemas.flatMap(({ dependentRequired }) => dependentRequired.get(name) ?? [])])
    if (!needed.every(each => each === name || before.has(each)) && !isAbsent(name))
      reasons.push(`${reader.place}: the property "${name}" now requires more properties to be present.`)
  }
  for (const [name, inner] of reader.dependentSchemas) {
    const before = facts.schemas.flatMap(({ dependentSchemas }) => dependentSchemas.get(name)?.() ?? [])
    const withName = [...facts.schemas, ...before, comparison.withProperty(name)]
    if (!isAbsent(name) && comparison.reasons(withName, inner()).length > 0)
      reasons.push(`${reader.place}: objects with the property "${name}" must now meet more conditions.`)
  }
  return reasons
}
