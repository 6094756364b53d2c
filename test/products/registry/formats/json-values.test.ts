// The rules for JSON schemas against validation itself: if data can be read, every valid value of the writer is valid for the reader.
import { type Schema, Validator } from '@cfworker/json-schema'
import { expect, test } from 'vitest'
import { SeededRandom } from '../../../../src/env/virtual/random.ts'
import { JSON_SCHEMA } from '../../../../src/products/registry/formats/json.ts'
import { seriesLength } from '../../../series.ts'

type JsonObject = Record<string, unknown>

const SEEDS = seriesLength(8)
const PAIRS = 80
const NAMES = ['a', 'b', 'x-c']
const PLAIN: readonly unknown[] = [
  null,
  true,
  0,
  1,
  2,
  -1,
  0.5,
  'a',
  'bb',
  'ccc',
  '',
  [],
  [1],
  ['a', 1],
  [1, 1],
  {},
  { a: 1 },
  { a: 'a', b: null },
  { 'x-c': 1 },
]

/** Writes schemas with few different parts, so that values often fit. There are no defaults and no `oneOf`: their rules go beyond validation. */
class Author {
  readonly #random: SeededRandom

  constructor(seed: number) {
    this.#random = new SeededRandom(seed, 'schemas')
  }

  value(depth: number): unknown {
    if (depth === 0 || this.#random.chance(0.3)) return this.#random.pick(PLAIN)
    if (this.#random.chance(0.4)) return Array.from({ length: this.#random.integer(4) }, () => this.value(depth - 1))
    return Object.fromEntries(NAMES.filter(() => this.#random.chance(0.5)).map(name => [name, this.value(depth - 1)]))
  }

  schema(depth: number): JsonObject | boolean {
    if (this.#random.chance(0.05)) return this.#random.chance(0.7)
    const inner = (): JsonObject | boolean => this.schema(depth - 1)
    const named = (names: readonly string[]): JsonObject =>
      Object.fromEntries(names.filter(() => this.#random.chance(0.4)).map(name => [name, inner()]))
    const list = (): unknown[] => Array.from({ length: 1 + this.#random.integer(2) }, inner)
    const parts: readonly [chance: number, keyword: string, value: () => unknown][] = [
      [
        0.7,
        'type',
        () => this.#random.pick(['string', 'integer', 'number', 'object', 'object', 'array', ['string', 'null'], ['object', 'array']]),
      ],
      [0.1, 'maxLength', () => this.#random.integer(4)],
      [0.1, 'minLength', () => this.#random.integer(3)],
      [0.05, 'pattern', () => this.#random.pick(['^a', 'b+'])],
      [0.1, 'minimum', () => this.#random.pick([0, 1, 0.5])],
      [0.1, 'exclusiveMaximum', () => this.#random.pick([1, 2, 1.5])],
      [0.05, 'multipleOf', () => this.#random.pick([1, 2, 0.5])],
      [0.1, 'enum', () => [this.#random.pick(PLAIN), this.#random.pick(PLAIN)]],
      [0.2, 'required', () => NAMES.filter(() => this.#random.chance(0.4))],
      [0.05, 'minProperties', () => this.#random.integer(3)],
      [0.05, 'maxProperties', () => this.#random.integer(3)],
      [0.05, 'dependentRequired', () => ({ [this.#random.pick(NAMES)]: [this.#random.pick(NAMES)] })],
      [0.05, 'propertyNames', () => this.#random.pick([{ pattern: '^x-' }, { enum: ['a', 'b'] }])],
      [0.1, 'minItems', () => this.#random.integer(3)],
      [0.1, 'maxItems', () => this.#random.integer(3)],
      [0.05, 'uniqueItems', () => true],
    ]
    const nesting: typeof parts = [
      [0.5, 'properties', () => named(NAMES)],
      [0.3, 'additionalProperties', () => (this.#random.chance(0.6) ? false : inner())],
      [0.1, 'patternProperties', () => named(['^x-', '^[ab]$'])],
      [0.05, 'dependentSchemas', () => named(NAMES)],
      [0.05, 'unevaluatedProperties', () => false],
      [0.2, 'items', inner],
      [0.1, 'prefixItems', list],
      [0.05, 'contains', inner],
      [0.15, 'anyOf', list],
      [0.1, 'allOf', list],
      [0.05, 'not', inner],
      [0.05, 'if', inner],
      [0.05, 'else', inner],
      [0.05, '$ref', () => this.#random.pick(['#/$defs/A', '#/$defs/B'])],
    ]
    const chosen = [...parts, ...(depth > 0 ? nesting : [])].filter(([chance]) => this.#random.chance(chance))
    return Object.fromEntries(chosen.map(([, keyword, value]) => [keyword, value()]))
  }

  /** Changes a few parts. */
  revise(value: unknown): unknown {
    if (typeof value === 'number') return this.#random.chance(0.2) ? Math.max(1, value + this.#random.pick([-1, 1])) : value
    if (typeof value !== 'object' || value === null) return value
    if (Array.isArray(value)) return value.map(item => (this.#random.chance(0.4) ? this.revise(item) : item))
    const kept = Object.entries(value).filter(() => !this.#random.chance(0.1))
    const revised = Object.fromEntries(kept.map(([key, held]) => [key, this.#random.chance(0.5) ? this.revise(held) : held]))
    const isSchema = 'type' in value
    return isSchema && this.#random.chance(0.1) ? { ...revised, ...Object(this.schema(1)) } : revised
  }
}

function whole(schema: unknown, definitions: JsonObject): JsonObject {
  const parts = typeof schema === 'object' ? schema : { not: schema === true ? false : {} }
  return { ...parts, $schema: 'https://json-schema.org/draft/2020-12/schema', $defs: definitions }
}

test.each(Array.from({ length: SEEDS }, (_, index) => index + 1))('no valid value is lost between compatible schemas (seed %i)', seed => {
  const author = new Author(seed)
  let compatible = 0
  let lossy = 0
  for (let pair = 0; pair < PAIRS; pair++) {
    const definitions = { A: author.schema(1), B: author.schema(0) }
    const written = author.schema(2)
    const [writer, reader] = [whole(written, definitions), whole(author.revise(written), definitions)]
    const parse = (schema: JsonObject): ReturnType<typeof JSON_SCHEMA.parse> => JSON_SCHEMA.parse(JSON.stringify(schema), [])
    expect(parse(writer).whyUnreadable(parse(writer)), JSON.stringify(writer)).toEqual([])
    const isReadable = parse(reader).whyUnreadable(parse(writer)).length === 0
    const [before, after] = [writer, reader].map(schema => new Validator(schema as Schema))
    const values = [...PLAIN, ...Array.from({ length: 30 }, () => author.value(2))]
    const lost = values.filter(value => before!.validate(value).valid && !after!.validate(value).valid)
    if (isReadable) {
      compatible++
      expect(lost, `${JSON.stringify(writer)}\n${JSON.stringify(reader)}`).toEqual([])
    } else if (lost.length > 0) lossy++
  }
  // Both verdicts are common, so the test says something.
  expect(compatible).toBeGreaterThan(PAIRS / 4)
  expect(lossy).toBeGreaterThan(0)
})
