// Whether every value that is valid for the writer's JSON schema is valid for the reader's. That is the idea of the rules of Confluent's
// server, and it decides here too. Two of its rules go further, and count here as well:
// - A property may become required if it has a default value.
// - `oneOf` may get alternatives, although a value that fits two of them is valid no more.
// `format`, and annotations such as `title`, do not count.

import { RE2JS } from 're2js'
import { reasonsUnlessTooComplex, TooComplexError } from '../format.ts'
import { arrayReasons } from './arrays.ts'
import { constantSchema, factsOf, integerBound, isIntegerOnly, isWithin, type ValueConstraints } from './facts.ts'
import { objectReasons } from './objects.ts'
import { ANYTHING, ARRAY, BOOLEAN, FRACTION, INTEGER, NULL, OBJECT, type Schema, STRING } from './schema.ts'

/** Schemas inside of schemas, through references too. */
const MAX_DEPTH = 250
const MAX_STEPS = 2_000_000
/** A new pair of schemas takes about as long as this many look-ups. */
const STEPS_OF_PAIR = 20
/** More values than these are not compared one by one. */
const MAX_VALUES = 200
const MAX_REASONS = 100
/** Begins the end of a reason that is about one alternative of the writer. */
const FOR_VALUES = 'for values of the writer’s'

const NAMES: readonly [bit: number, name: string][] = [
  [NULL, 'null'],
  [BOOLEAN, 'boolean'],
  [INTEGER, 'integer'],
  [FRACTION, 'number'],
  [STRING, 'string'],
  [ARRAY, 'array'],
  [OBJECT, 'object'],
]

/** @returns a sentence for each reason */
export function whyUnreadable(reader: Schema, writer: Schema): readonly string[] {
  return reasonsUnlessTooComplex(() => {
    const reasons = [...new Set(new Comparison().reasons([writer], reader))]
    const more = reasons.length - MAX_REASONS
    return more > 0 ? [...reasons.slice(0, MAX_REASONS), `There are ${more} more reasons.`] : reasons
  })
}

export class Comparison {
  readonly patterns: Patterns = new Patterns()
  readonly #ids = new Map<Schema, number>()
  /** Results by pair of schemas, also of pairs that are being compared. */
  readonly #results = new Map<string, readonly string[]>()
  /** Keys of `#results` in the order in which they were set. */
  readonly #trail: string[] = []
  /** By the ids of the writer's schemas, because many schemas of the reader are compared with the same ones. */
  readonly #facts = new Map<string, ValueConstraints>()
  readonly #constants = new Map<string, Schema>()
  readonly #types = new Map(NAMES.map(([bit]) => [bit, { ...ANYTHING, types: bit }]))
  readonly #withProperty = new Map<string, Schema>()
  #steps = 0
  #depth = 0

  /** Counts work, so that no schema takes for ever. */
  spend(steps: number): void {
    this.#steps += steps
    if (this.#steps > MAX_STEPS) throw new TooComplexError()
  }

  /** A schema for objects that have a property. */
  withProperty(name: string): Schema {
    const schema = this.#withProperty.get(name) ?? { ...ANYTHING, required: [name] }
    this.#withProperty.set(name, schema)
    return schema
  }

  /**
   * @param writer  schemas for which a value is valid, all of them
   * @param split   alternatives that are among `writer` already
   * @returns why the value may be invalid for `reader`
   */
  reasons(writer: readonly Schema[], reader: Schema, split: ReadonlySet<unknown> = new Set()): readonly string[] {
    const writerIds = this.#idsOf(writer)
    const key = `${writerIds} ${this.#idsOf([reader])} ${split.size}`
    const known = this.#results.get(key)
    if (known !== undefined) return known
    this.spend(STEPS_OF_PAIR)
    if (++this.#depth > MAX_DEPTH) throw new TooComplexError()
    const start = this.#trail.push(key) - 1
    // Schemas may contain themselves. A pair is compatible if nothing inside of it is not.
    this.#results.set(key, [])
    const facts = this.#facts.get(writerIds) ?? factsOf(writer)
    if (!this.#facts.has(writerIds)) this.spend(facts.schemas.length)
    this.#facts.set(writerIds, facts)
    const reasons = this.#compare(facts, writer, reader, split)
    if (reasons.length > 0) {
      // Good results inside may stand on this one.
      for (const inside of this.#trail.splice(start)) if (this.#results.get(inside)!.length === 0) this.#results.delete(inside)
      this.#results.set(key, reasons)
    }
    this.#depth--
    return reasons
  }

  #idsOf(schemas: readonly Schema[]): string {
    this.spend(schemas.length)
    const ids = new Set<number>()
    for (const schema of schemas) {
      const id = this.#ids.get(schema) ?? this.#ids.size
      this.#ids.set(schema, id)
      ids.add(id)
    }
    return [...ids].sort((a, b) => a - b).join()
  }

  #compare(facts: ValueConstraints, writer: readonly Schema[], reader: Schema, split: ReadonlySet<unknown>): readonly string[] {
    if (facts.isImpossible || facts.schemas.includes(reader)) return []
    const reasons = this.#directReasons(facts, writer, reader)
    if (reasons.length === 0) return []
    // Each alternative of the writer may fit the reader for a reason of its own.
    const cases = this.#casesOf(facts, reader, split)
    if (cases === undefined) return reasons
    for (const each of cases.schemas) {
      const inCase = this.reasons([...writer, each], reader, new Set([...split, cases.of]))
      if (inCase.length === 0) continue
      const isNamed = each.place === '' || inCase.some(reason => reason.includes(FOR_VALUES))
      return isNamed ? inCase : inCase.map(reason => `${reason.slice(0, -1)}, ${FOR_VALUES} ${each.place}.`)
    }
    return []
  }

  #casesOf(facts: ValueConstraints, reader: Schema, split: ReadonlySet<unknown>): { of: unknown; schemas: readonly Schema[] } | undefined {
    const union = facts.unions.find(each => !split.has(each))
    if (union !== undefined) return { of: union, schemas: union.alternatives.map(inner => inner()) }
    if (facts.values !== undefined && facts.values.length <= MAX_VALUES && !split.has('values')) {
      const schemas = facts.values.map(({ value, text }) => {
        const schema = this.#constants.get(text) ?? constantSchema(value)
        this.#constants.set(text, schema)
        return schema
      })
      return { of: 'values', schemas }
    }
    const types = NAMES.filter(([bit]) => (facts.types & bit) !== 0)
    if (types.length === 1 || split.has('types') || (reader.unions.length === 0 && reader.condition === undefined)) return undefined
    return { of: 'types', schemas: types.map(([bit]) => this.#types.get(bit)!) }
  }

  #directReasons(facts: ValueConstraints, writer: readonly Schema[], reader: Schema): readonly string[] {
    const { place } = reader
    if (reader.isNever) return [`${place}: nothing is allowed any more.`]
    const reasons: string[] = []
    for (const inner of reader.allOf) reasons.push(...this.reasons(writer, inner()))
    if (reader.unevaluated !== undefined) reasons.push(...this.reasons(writer, reader.unevaluated()))
    const types = facts.types & ~reader.types
    // If integers are no longer allowed, other numbers are not either.
    const names = NAMES.filter(([bit]) => (types & bit) !== 0 && !(bit === INTEGER && (types & FRACTION) !== 0)).map(([, name]) => name)
    if (names.length > 0) reasons.push(`${place}: the type ${names.join(', ')} is no longer allowed.`)
    reasons.push(...valueReasons(facts, reader))
    const common = facts.types & reader.types
    if ((common & (INTEGER | FRACTION)) !== 0) reasons.push(...numberReasons(facts, reader))
    if ((common & STRING) !== 0) reasons.push(...this.#stringReasons(facts, reader))
    if ((common & ARRAY) !== 0) reasons.push(...arrayReasons(this, facts, reader))
    if ((common & OBJECT) !== 0) reasons.push(...objectReasons(this, facts, reader))
    reasons.push(...this.#logicReasons(facts, writer, reader))
    return reasons
  }

  #stringReasons(facts: ValueConstraints, reader: Schema): string[] {
    const { place, minLength = 0, maxLength = Number.POSITIVE_INFINITY, pattern } = reader
    const reasons: string[] = []
    if (facts.minLength < minLength)
      reasons.push(`${place}/minLength: strings could have ${facts.minLength} characters, and now need ${minLength}.`)
    if (facts.maxLength > maxLength)
      reasons.push(`${place}/maxLength: strings could ${longer(facts.maxLength)}, and now have at most ${maxLength} characters.`)
    const isKept =
      pattern === undefined ||
      facts.schemas.some(schema => schema.pattern === pattern) ||
      facts.values?.every(({ value }) => typeof value !== 'string' || this.patterns.matches(pattern, value))
    if (!isKept) reasons.push(`${place}/pattern: the pattern was added or changed.`)
    return reasons
  }

  #logicReasons(facts: ValueConstraints, writer: readonly Schema[], reader: Schema): string[] {
    const reasons: string[] = []
    for (const { keyword, alternatives } of reader.unions) {
      const found = alternatives.map(inner => () => this.reasons(writer, inner()))
      const first = found.length === 1 ? found[0]!() : undefined
      if (first !== undefined) reasons.push(...first)
      else if (!found.some(reasonsOf => reasonsOf().length === 0))
        reasons.push(`${reader.place}/${keyword}: no alternative accepts all values.`)
    }
    if (reader.not !== undefined && !this.#isExcluded(facts, reader.not()))
      reasons.push(`${reader.place}/not: values that were allowed are now excluded.`)
    const { condition } = reader
    if (condition !== undefined) {
      const [ifSchema, then, otherwise] = [condition.if(), condition.then(), condition.else()]
      const fits = (valid: readonly Schema[], schema: Schema): boolean => this.reasons(valid, schema).length === 0
      // A condition with the same meaning decides alike for every value.
      const same = facts.schemas.some(({ condition: before }) => {
        if (before === undefined || !fits([before.if()], ifSchema) || !fits([ifSchema], before.if())) return false
        return fits([...writer, before.if(), before.then()], then) && fits([...writer, before.else()], otherwise)
      })
      const isKept = same || (fits(writer, then) && (fits(writer, otherwise) || fits(writer, ifSchema)))
      if (!isKept) reasons.push(`${reader.place}/if: the condition was added or changed.`)
    }
    return reasons
  }

  /** Whether no value is valid for `excluded`. */
  #isExcluded(facts: ValueConstraints, excluded: Schema): boolean {
    const other = factsOf([excluded])
    if (other.isImpossible || (facts.types & other.types) === 0) return true
    if (facts.values !== undefined && other.values !== undefined) {
      const texts = new Set(other.values.map(({ text }) => text))
      if (!facts.values.some(({ text }) => texts.has(text))) return true
    }
    return facts.schemas.some(({ not }) => not !== undefined && this.reasons([excluded], not()).length === 0)
  }
}

function valueReasons(facts: ValueConstraints, reader: Schema): string[] {
  if (reader.values === undefined) return []
  if (facts.values === undefined) return [`${reader.place}: only certain values are allowed now.`]
  const texts = new Set(reader.values.map(({ text }) => text))
  const missing = facts.values.filter(({ text }) => !texts.has(text)).map(({ text }) => text)
  if (missing.length === 0) return []
  const shown = missing.slice(0, 5).join(', ')
  return [`${reader.place}: the value ${shown.length > 100 ? `${shown.slice(0, 100)}…` : shown} is no longer allowed.`]
}

function numberReasons(facts: ValueConstraints, reader: Schema): string[] {
  const reasons: string[] = []
  const isInteger = isIntegerOnly(facts.types & reader.types)
  for (const [side, name, written, read] of [
    [1, 'minimum', facts.lower, reader.lower] as const,
    [-1, 'maximum', facts.upper, reader.upper] as const,
  ]) {
    const [before, now] = isInteger ? [integerBound(written, side), integerBound(read, side)] : [written, read]
    if (!isWithin(before, now, side)) reasons.push(`${reader.place}: the ${name} ${read!.value} was added or made stricter.`)
  }
  const { multipleOf } = reader
  const factors = facts.schemas.flatMap(schema => schema.multipleOf ?? [])
  if (multipleOf !== undefined && !(isInteger ? [1, ...factors] : factors).some(factor => isMultiple(factor, multipleOf)))
    reasons.push(`${reader.place}/multipleOf: numbers must now be multiples of ${multipleOf}.`)
  return reasons
}

/** Decimal fractions have no exact quotient. */
function isMultiple(value: number, factor: number): boolean {
  const quotient = value / factor
  return Math.abs(quotient - Math.round(quotient)) <= 1e-9 * Math.abs(quotient)
}

function longer(length: number): string {
  return length === Number.POSITIVE_INFINITY ? 'have any length' : `have ${length} characters`
}

const MAX_PATTERN_LENGTH = 1_000

/**
 * Regular expressions of schemas, for names of properties and values of enums. Any client can send one, so they run in RE2's algorithm,
 * whose time grows with the text alone. JavaScript's own can take for ever.
 */
class Patterns {
  readonly #compiled = new Map<string, RE2JS | undefined>()

  /** @returns undefined if there is no answer: the pattern looks ahead or back, is wrong, or is too long */
  matches(pattern: string, text: string): boolean | undefined {
    if (!this.#compiled.has(pattern)) this.#compiled.set(pattern, compilePattern(pattern))
    return text.length > MAX_PATTERN_LENGTH ? undefined : this.#compiled.get(pattern)?.matcher(text).find()
  }
}

function compilePattern(pattern: string): RE2JS | undefined {
  if (pattern.length > MAX_PATTERN_LENGTH) return undefined
  try {
    return RE2JS.compile(RE2JS.translateRegExp(pattern))
  } catch {
    return undefined
  }
}
