// The keywords of JSON Schema: in which drafts they are, and what they hold.
// Source: the meta-schemas at https://json-schema.org/specification-links.

export type Draft = 4 | 6 | 7 | 2019 | 2020

/** An object or a boolean. Draft 4 has no booleans but for `additionalProperties` and `additionalItems`. */
export type SchemaShape = 'schema' | 'schema or boolean' | 'schemas' | 'schema or schemas' | 'schemas by name' | 'schemas or names by name'
export type PlainShape =
  'anything' | 'boolean' | 'count' | 'list' | 'names' | 'names by name' | 'number' | 'positive number' | 'text' | 'types'

type Row = readonly [keywords: string, shape: SchemaShape | PlainShape, first?: Draft, last?: Draft]

const ROWS: readonly Row[] = [
  ['id', 'text', 4, 4],
  ['$id $comment', 'text', 6],
  ['$schema $ref title description format pattern', 'text'],
  ['$anchor', 'text', 2019],
  ['$recursiveAnchor', 'boolean', 2019, 2019],
  ['$recursiveRef', 'text', 2019, 2019],
  ['$dynamicAnchor $dynamicRef', 'text', 2020],
  ['definitions', 'schemas by name'],
  ['$defs', 'schemas by name', 2019],
  ['type', 'types'],
  ['enum', 'list'],
  ['const', 'anything', 6],
  ['maximum minimum', 'number'],
  ['exclusiveMaximum exclusiveMinimum', 'boolean', 4, 4],
  ['exclusiveMaximum exclusiveMinimum', 'number', 6],
  ['multipleOf', 'positive number'],
  ['maxLength minLength maxItems minItems maxProperties minProperties', 'count'],
  ['minContains maxContains', 'count', 2019],
  ['uniqueItems', 'boolean'],
  ['required', 'names'],
  ['properties patternProperties', 'schemas by name'],
  ['additionalProperties', 'schema or boolean'],
  ['dependencies', 'schemas or names by name'],
  ['dependentSchemas', 'schemas by name', 2019],
  ['dependentRequired', 'names by name', 2019],
  ['propertyNames contains', 'schema', 6],
  ['items', 'schema or schemas', 4, 2019],
  ['additionalItems', 'schema or boolean', 4, 2019],
  ['items', 'schema', 2020],
  ['prefixItems', 'schemas', 2020],
  ['unevaluatedItems unevaluatedProperties', 'schema', 2019],
  ['allOf anyOf oneOf', 'schemas'],
  ['not', 'schema'],
  ['if then else', 'schema', 7],
]

const TABLES: ReadonlyMap<Draft, ReadonlyMap<string, SchemaShape | PlainShape>> = new Map(
  ([4, 6, 7, 2019, 2020] as const).map(draft => [draft, tableOf(draft)]),
)

function tableOf(draft: Draft): ReadonlyMap<string, SchemaShape | PlainShape> {
  const rows = ROWS.filter(([, , first = 4, last = 2020]) => first <= draft && draft <= last)
  return new Map(rows.flatMap(([keywords, shape]) => keywords.split(' ').map(keyword => [keyword, shape] as const)))
}

export function keywordsOf(draft: Draft): ReadonlyMap<string, SchemaShape | PlainShape> {
  return TABLES.get(draft)!
}

/** The draft that `$schema` names. Confluent's server takes a schema without one, or with a foreign one, for draft 7. */
export function draftOf(uri: unknown): Draft {
  const [, old, year] = /^https?:\/\/json-schema\.org\/draft(?:-0([467])|\/(2019-09|2020-12))\/schema#?$/.exec(String(uri)) ?? []
  if (year !== undefined) return year === '2019-09' ? 2019 : 2020
  return old === undefined ? 7 : (Number(old) as Draft)
}

export const TYPES: ReadonlySet<unknown> = new Set(['null', 'boolean', 'integer', 'number', 'string', 'array', 'object'])

/** @returns what is wrong with the value of a keyword, or undefined */
export function problemWith(value: unknown, shape: PlainShape): string | undefined {
  const isName = (each: unknown): boolean => typeof each === 'string'
  switch (shape) {
    case 'anything':
      return undefined
    case 'boolean':
      return typeof value === 'boolean' ? undefined : 'is not true or false'
    case 'text':
      return typeof value === 'string' ? undefined : 'is not a string'
    case 'number':
      return typeof value === 'number' ? undefined : 'is not a number'
    case 'positive number':
      return typeof value === 'number' && value > 0 ? undefined : 'is not a number above 0'
    case 'count':
      return Number.isInteger(value) && (value as number) >= 0 ? undefined : 'is not an integer of 0 or more'
    case 'list':
      return Array.isArray(value) ? undefined : 'is not an array'
    case 'names':
      return Array.isArray(value) && value.every(isName) && new Set(value).size === value.length
        ? undefined
        : 'is not an array of different strings'
    case 'names by name':
      if (typeof value !== 'object' || value === null || Array.isArray(value)) return 'is not an object'
      return Object.values(value).every(names => problemWith(names, 'names') === undefined)
        ? undefined
        : 'has a value that is not an array of strings'
    case 'types': {
      const types = Array.isArray(value) ? value : [value]
      const unknown = types.find(type => !TYPES.has(type))
      if (unknown !== undefined) return `has ${JSON.stringify(unknown).slice(0, 50)}, which is not one of ${[...TYPES].join(', ')}`
      return types.length > 0 && new Set(types).size === types.length ? undefined : 'is not a list of different types'
    }
  }
}
