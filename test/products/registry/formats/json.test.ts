import { describe, expect, test } from 'vitest'
import { InvalidSchemaError, type ParsedSchema, type Reference } from '../../../../src/products/registry/formats/format.ts'
import { JSON_SCHEMA } from '../../../../src/products/registry/formats/json.ts'

function parse(schema: unknown, ...references: readonly Reference[]): ParsedSchema {
  return JSON_SCHEMA.parse(typeof schema === 'string' ? schema : JSON.stringify(schema), references)
}

/** A schema that others name in a `$ref`. */
function file(name: string, schema: object, ...references: readonly Reference[]): Reference {
  return { name, schema: JSON.stringify(schema), references }
}

const DRAFTS = {
  4: 'http://json-schema.org/draft-04/schema#',
  6: 'http://json-schema.org/draft-06/schema#',
  7: 'http://json-schema.org/draft-07/schema#',
  2019: 'https://json-schema.org/draft/2019-09/schema',
  2020: 'https://json-schema.org/draft/2020-12/schema',
} as const

describe('the text of a schema', () => {
  test('is its JSON without white space, with the order of keys and the digits of numbers as they were', () => {
    const schema = parse('{ "type" : "integer",\n\t"title": "a \\u0062 \\" c", "maximum": 12345678901234567890, "2": 1, "1": 1.0 }')
    expect(schema.text).toBe('{"type":"integer","title":"a b \\" c","maximum":12345678901234567890,"2":1,"1":1.0}')
  })

  test('has sorted keys after normalizing', () => {
    const [one, other] = [
      '{"type":"object","properties":{"b":{"maximum":1.0},"a":{}}}',
      '{"properties":{"a":{},"b":{"maximum":1}},"type":"object"}',
    ].map(text => parse(text))
    expect(one!.text).not.toBe(other!.text)
    expect(one!.normalizedText).toBe(other!.normalizedText)
    expect(one!.normalizedText).toBe('{"properties":{"a":{},"b":{"maximum":1}},"type":"object"}')
  })
})

describe('a schema is refused', () => {
  test.each([
    ['{"type":', 'the text is not JSON'],
    ['[]', '#: a schema must be an object or a boolean, but found []'],
    ['{"type":"strin"}', '#/type: has "strin", which is not one of null, boolean, integer, number, string, array, object'],
    ['{"properties":{"a/b":{"maxLength":-1}}}', '#/properties/a~1b/maxLength: is not an integer of 0 or more'],
    ['{"properties":{"a":"string"}}', '#/properties/a: a schema must be an object or a boolean, but found "string"'],
    ['{"properties":["a"]}', '#/properties: is not an object with schemas'],
    ['{"required":true}', '#/required: is not an array of different strings'],
    ['{"anyOf":[]}', '#/anyOf: is not a list of schemas'],
    ['{"multipleOf":0}', '#/multipleOf: is not a number above 0'],
    ['{"exclusiveMinimum":true}', '#/exclusiveMinimum: is not a number'],
    ['{"$ref":"#/definitions/A"}', '#/$ref: there is no "#/definitions/A"'],
    ['{"items":{"$ref":"other.json"}}', '#/items/$ref: neither the schema nor a reference has the id or name "other.json"'],
    ['{"$ref":"#/shapes/A","shapes":{"A":{"type":5}}}', '#/shapes/A/type: has 5'],
  ])('%s', (text, reason) => {
    expect(() => parse(text)).toThrow(InvalidSchemaError)
    expect(() => parse(text)).toThrow(reason)
  })

  test('by the rules of its draft, and that is 7 if it names none', () => {
    const exclusive = { minimum: 1, exclusiveMinimum: true }
    expect(() => parse({ $schema: DRAFTS[4], ...exclusive })).not.toThrow()
    expect(() => parse({ $schema: DRAFTS[4], not: false })).toThrow('a schema must be an object, but found false')
    for (const draft of [6, 7, 2019, 2020] as const)
      expect(() => parse({ $schema: DRAFTS[draft], ...exclusive })).toThrow('is not a number')
    // `prefixItems` is no keyword before 2020-12, so nobody reads it.
    expect(() => parse({ prefixItems: 5 })).not.toThrow()
    expect(() => parse({ $schema: DRAFTS[2020], prefixItems: 5 })).toThrow('is not a list of schemas')
  })
})

describe('a reference', () => {
  const text = { type: 'string' }
  const number = { type: 'number' }

  test.each([
    ['a place in the schema', { $ref: '#/definitions/a~1b%20c', definitions: { 'a/b c': text } }],
    ['a place that no keyword names', { $ref: '#/components/schemas/A', components: { schemas: { A: text } } }],
    ['an id', { $id: 'https://example.com/a.json', $ref: 'b.json', definitions: { B: { $id: 'b.json', ...text } } }],
    ['an anchor', { $schema: DRAFTS[2020], $ref: '#b', $defs: { B: { $anchor: 'b', ...text } } }],
    ['an anchor of draft 7', { $ref: '#b', definitions: { B: { $id: '#b', ...text } } }],
    ['a dynamic anchor', { $schema: DRAFTS[2020], $dynamicRef: '#b', $defs: { B: { $dynamicAnchor: 'b', ...text } } }],
  ])('leads to %s', (_, schema) => {
    expect(parse(schema).whyUnreadable(parse(text))).toEqual([])
    expect(parse(schema).whyUnreadable(parse(number))).toHaveLength(1)
  })

  test('leads to another schema by its name or its id, also through others', () => {
    const price = file('price.json', { $id: 'https://example.com/money', ...number })
    const order = file('order.json', { properties: { price: { $ref: 'price.json' } }, definitions: { Id: text } }, price)
    const schema = {
      properties: {
        order: { $ref: 'order.json' },
        id: { $ref: 'order.json#/definitions/Id' },
        price: { $ref: 'https://example.com/money' },
      },
    }
    const flat = { properties: { order: { properties: { price: text } }, id: text, price: number } }
    expect(parse(schema, order).whyUnreadable(parse(flat))).toEqual(['price.json#: the type string is no longer allowed.'])
  })

  test('stands alone before 2019-09, and beside other keywords after', () => {
    const schema = { $ref: '#/definitions/A', type: 'string', definitions: { A: {} } }
    expect(parse(schema).whyUnreadable(parse({}))).toEqual([])
    expect(parse({ $schema: DRAFTS[2019], ...schema }).whyUnreadable(parse({}))).toHaveLength(1)
  })
})

const READABLE = 'can be read'
const open = (properties: object, more: object = {}): object => ({ type: 'object', properties, ...more })
const closed = (properties: object, more: object = {}): object => open(properties, { additionalProperties: false, ...more })
const text = { type: 'string' }
const integer = { type: 'integer' }

const CHANGES: readonly [change: string, writer: object, reader: object, verdict: string][] = [
  ['title and description change', { title: 'a' }, { description: 'b' }, READABLE],
  ['format changes', { type: 'string', format: 'uuid' }, { type: 'string', format: 'email' }, READABLE],

  ['integer becomes number', integer, { type: 'number' }, READABLE],
  ['number becomes integer', { type: 'number' }, integer, '#: the type number is no longer allowed.'],
  ['a type is added', text, { type: ['string', 'null'] }, READABLE],
  ['a type is removed', { type: ['string', 'null'] }, text, '#: the type null is no longer allowed.'],
  ['the type changes', text, integer, '#: the type string is no longer allowed.'],
  ['a type is given up', text, {}, READABLE],

  ['maxLength grows', { type: 'string', maxLength: 5 }, { type: 'string', maxLength: 6 }, READABLE],
  [
    'maxLength shrinks',
    { type: 'string', maxLength: 6 },
    { type: 'string', maxLength: 5 },
    '#/maxLength: strings could have 6 characters, and now have at most 5 characters.',
  ],
  ['minLength is added', text, { type: 'string', minLength: 1 }, '#/minLength: strings could have 0 characters, and now need 1.'],
  ['a pattern is removed', { type: 'string', pattern: '^a' }, text, READABLE],
  [
    'a pattern changes',
    { type: 'string', pattern: '^a' },
    { type: 'string', pattern: '^b' },
    '#/pattern: the pattern was added or changed.',
  ],

  ['a range grows', { type: 'number', minimum: 0, maximum: 5 }, { type: 'number', minimum: -1 }, READABLE],
  ['a range shrinks', { type: 'number', maximum: 5 }, { type: 'number', maximum: 4 }, '#: the maximum 4 was added or made stricter.'],
  [
    'a limit becomes exclusive',
    { type: 'number', minimum: 0 },
    { type: 'number', exclusiveMinimum: 0 },
    '#: the minimum 0 was added or made stricter.',
  ],
  ['a limit of integers is written in another way', { type: 'integer', minimum: 1 }, { type: 'integer', exclusiveMinimum: 0 }, READABLE],
  ['multipleOf becomes a factor', { type: 'number', multipleOf: 0.6 }, { type: 'number', multipleOf: 0.2 }, READABLE],
  [
    'multipleOf changes',
    { type: 'integer', multipleOf: 2 },
    { type: 'integer', multipleOf: 3 },
    '#/multipleOf: numbers must now be multiples of 3.',
  ],

  ['an enum gets a value', { enum: ['a', 'b'] }, { enum: ['b', 'c', 'a'] }, READABLE],
  ['an enum loses a value', { enum: ['a', 'b'] }, { enum: ['a'] }, '#: the value "b" is no longer allowed.'],
  ['an enum becomes its type', { enum: ['a', 'b'] }, text, READABLE],
  ['a type becomes an enum', text, { enum: ['a'] }, '#: only certain values are allowed now.'],
  ['a constant joins an enum', { const: 1 }, { enum: [1, 2] }, READABLE],

  [
    'an open schema gets a property',
    open({}),
    open({ a: text }),
    '#/properties/a: the property could have any value before, because the writer may add properties.',
  ],
  ['an open schema gets a property with any value', open({}), open({ a: {} }), READABLE],
  ['an open schema loses a property', open({ a: text }), open({}), READABLE],
  ['a closed schema gets an optional property', closed({}), closed({ a: text }), READABLE],
  [
    'a closed schema gets a required property',
    closed({}),
    closed({ a: text }, { required: ['a'] }),
    '#: the property "a" is required now, and has no default.',
  ],
  [
    'a closed schema gets a required property with a default',
    closed({}),
    closed({ a: { type: 'string', default: '' } }, { required: ['a'] }),
    READABLE,
  ],
  ['a closed schema loses a property', closed({ a: text }), closed({}), '#: the property "a" is no longer allowed.'],
  ['a closed schema loses a property that was forbidden', closed({ a: false }), closed({}), READABLE],
  ['a closed schema opens', closed({ a: text }), open({ a: text }), READABLE],
  ['an open schema closes', open({ a: text }), closed({ a: text }), '#: other properties are no longer allowed.'],
  [
    'a new property is covered by additionalProperties',
    open({}, { additionalProperties: text }),
    open({ a: text }, { additionalProperties: text }),
    READABLE,
  ],
  [
    'a new property is not covered by additionalProperties',
    open({}, { additionalProperties: text }),
    open({ a: integer }, { additionalProperties: text }),
    '#/properties/a: the type string is no longer allowed.',
  ],
  ['a removed property is covered by a pattern', closed({ 'x-a': text }), closed({}, { patternProperties: { '^x-': text } }), READABLE],
  [
    'a removed property is not covered by a pattern',
    closed({ 'x-a': text }),
    closed({}, { patternProperties: { '^x-': integer } }),
    '#/patternProperties/^x-: the type string is no longer allowed.',
  ],
  [
    'a property becomes required',
    open({ a: text }),
    open({ a: text }, { required: ['a'] }),
    '#: the property "a" is required now, and has no default.',
  ],
  ['a property becomes optional', open({ a: text }, { required: ['a'] }), open({ a: text }), READABLE],
  ['maxProperties is added to a small closed schema', closed({ a: text }), closed({ a: text }, { maxProperties: 1 }), READABLE],
  [
    'minProperties grows',
    { type: 'object', minProperties: 1 },
    { type: 'object', minProperties: 2 },
    '#/minProperties: objects could have fewer than 2 properties, which is no longer allowed.',
  ],
  [
    'dependencies are added',
    closed({ a: text, b: text }),
    closed({ a: text, b: text }, { dependencies: { a: ['b'] } }),
    '#: the property "a" now requires more properties to be present.',
  ],
  ['dependencies get fewer', { type: 'object', dependencies: { a: ['b', 'c'] } }, { type: 'object', dependencies: { a: ['c'] } }, READABLE],
  [
    'a dependency is a schema that changes',
    { type: 'object', dependencies: { a: { required: ['b'] } } },
    { type: 'object', dependencies: { a: { required: ['c'] } } },
    '#: objects with the property "a" must now meet more conditions.',
  ],

  ['items change', { type: 'array', items: integer }, { type: 'array', items: text }, '#/items: the type integer is no longer allowed.'],
  ['items may be more', { type: 'array', items: integer }, { type: 'array', items: { type: 'number' } }, READABLE],
  [
    'an open tuple gets an item',
    { type: 'array', items: [text] },
    { type: 'array', items: [text, text] },
    '#/items/1: the type null, boolean, number, array, object is no longer allowed.',
  ],
  [
    'a closed tuple gets an item',
    { type: 'array', items: [text], additionalItems: false },
    { type: 'array', items: [text, text], additionalItems: false },
    READABLE,
  ],
  [
    'a closed tuple loses an item',
    { type: 'array', items: [text, text], additionalItems: false },
    { type: 'array', items: [text], additionalItems: false },
    '#: arrays could have more than 1 items, which is no longer allowed.',
  ],
  [
    'uniqueItems is added',
    { type: 'array' },
    { type: 'array', uniqueItems: true },
    '#/uniqueItems: arrays could have an item twice, which is no longer allowed.',
  ],
  [
    'maxItems shrinks',
    { type: 'array', maxItems: 3 },
    { type: 'array', maxItems: 2 },
    '#/maxItems: arrays could have more than 2 items, which is no longer allowed.',
  ],
  ['contains is given up', { type: 'array', contains: text }, { type: 'array' }, READABLE],
  [
    'contains is added',
    { type: 'array' },
    { type: 'array', contains: text },
    '#/contains: arrays could have too few or too many of these items.',
  ],

  ['a schema becomes one of two', text, { oneOf: [text, integer] }, READABLE],
  ['a union gets an alternative', { oneOf: [text, integer] }, { oneOf: [text, integer, { type: 'null' }] }, READABLE],
  [
    'a union loses an alternative',
    { anyOf: [text, integer] },
    { anyOf: [text, { type: 'null' }] },
    '#/anyOf: no alternative accepts all values, for values of the writer’s #/anyOf/1.',
  ],
  [
    'a union becomes one of its alternatives',
    { anyOf: [text, integer] },
    text,
    '#: the type integer is no longer allowed, for values of the writer’s #/anyOf/1.',
  ],
  ['a union becomes types', { anyOf: [text, integer] }, { type: ['integer', 'string'] }, READABLE],
  ['types become a union', { type: ['integer', 'string'] }, { anyOf: [text, integer] }, READABLE],
  ['allOf loses a part', { allOf: [{ maximum: 5 }, integer] }, { allOf: [integer] }, READABLE],
  ['allOf gets a part', { allOf: [integer] }, { allOf: [integer, { maximum: 5 }] }, '#/allOf/1: the maximum 5 was added or made stricter.'],
  [
    'allOf becomes one schema',
    { allOf: [open({ a: text }), open({ b: text }, { required: ['b'] })] },
    open({ a: text, b: text }, { required: ['b'] }),
    READABLE,
  ],
  ['not excludes less', { not: { type: ['string', 'null'] } }, { not: text }, READABLE],
  ['not excludes more', { not: text }, { not: { type: ['string', 'null'] } }, '#/not: values that were allowed are now excluded.'],
  ['a condition stays', { if: integer, else: { maxLength: 5 } }, { if: integer, else: { maxLength: 6 } }, READABLE],
  ['a condition is added', {}, { if: integer, else: { maxLength: 6 } }, '#/if: the condition was added or changed.'],
]

describe('data of a schema', () => {
  test.each(CHANGES)('when %s', (_, writer, reader, verdict) => {
    expect(parse(reader).whyUnreadable(parse(writer)).join(' ') || READABLE).toBe(verdict)
  })

  test('of another draft is compared by its meaning', () => {
    const tuples = [
      parse({ $schema: DRAFTS[4], type: 'array', items: [{ minimum: 1, exclusiveMinimum: true }], additionalItems: false }),
      parse({ $schema: DRAFTS[7], type: 'array', items: [{ exclusiveMinimum: 1 }], additionalItems: false }),
      parse({ $schema: DRAFTS[2020], type: 'array', prefixItems: [{ exclusiveMinimum: 1 }], items: false }),
    ]
    for (const reader of tuples) for (const writer of tuples) expect(reader.whyUnreadable(writer)).toEqual([])
  })

  test('with unevaluatedProperties knows the properties of all schemas in one place', () => {
    const schema = (...names: string[]): ParsedSchema =>
      parse({
        $schema: DRAFTS[2020],
        unevaluatedProperties: false,
        allOf: [open({ a: text })],
        ...open(Object.fromEntries(names.map(name => [name, text]))),
      })
    expect(schema('b', 'c').whyUnreadable(schema('b'))).toEqual([])
    expect(schema('b').whyUnreadable(schema('b', 'c'))).toEqual(['#: the property "c" is no longer allowed.'])
  })

  test('with unevaluatedProperties loses a property that only an alternative still has', () => {
    const schema = (properties: object): ParsedSchema =>
      parse({ $schema: DRAFTS[2020], unevaluatedProperties: false, properties, anyOf: [{ properties: { a: text }, required: ['b'] }, {}] })
    expect(schema({ b: text }).whyUnreadable(schema({ a: text, b: text }))).toHaveLength(1)
    expect(schema({ b: text, c: text }).whyUnreadable(schema({ b: text }))).toEqual([])
  })

  test('names at most 100 reasons', () => {
    const schema = (type: string): ParsedSchema =>
      parse(open(Object.fromEntries(Array.from({ length: 150 }, (_, index) => [`p${index}`, { type }]))))
    expect(schema('string').whyUnreadable(schema('null')).slice(99)).toEqual([
      '#/properties/p99: the type null is no longer allowed.',
      'There are 50 more reasons.',
    ])
  })
})

describe('schemas of', () => {
  // As the libraries write them; the change is what a team would do next.
  const TYPEBOX =
    '{"$id":"Order","type":"object","required":["id","state","tags","parts"],"properties":{"id":{"format":"uuid","type":"string"},"state":{"anyOf":[{"const":"open","type":"string"},{"const":"paid","type":"string"}]},"amount":{"minimum":0,"type":"integer"},"tags":{"type":"object","patternProperties":{"^(.*)$":{"type":"number"}}},"parts":{"type":"array","items":{"$ref":"Order"}}}}'
  const ZOD =
    '{"$ref":"#/definitions/Event","definitions":{"Event":{"anyOf":[{"type":"object","properties":{"type":{"type":"string","const":"created"},"at":{"type":"string","format":"date-time"},"order":{"type":"object","properties":{"id":{"type":"string"},"total":{"type":"number","exclusiveMinimum":0},"ship":{"type":"object","properties":{"street":{"type":"string"}},"required":["street"],"additionalProperties":false},"bill":{"anyOf":[{"$ref":"#/definitions/Event/anyOf/0/properties/order/properties/ship"},{"type":"null"}]}},"required":["id","total","ship","bill"],"additionalProperties":false}},"required":["type","at","order"],"additionalProperties":false},{"type":"object","properties":{"type":{"type":"string","const":"cancelled"},"reason":{"type":"string"}},"required":["type"],"additionalProperties":false}]}},"$schema":"http://json-schema.org/draft-07/schema#"}'
  const PYDANTIC =
    '{"$defs": {"Line": {"properties": {"sku": {"title": "Sku", "type": "string"}, "quantity": {"default": 1, "minimum": 1, "title": "Quantity", "type": "integer"}}, "required": ["sku"], "title": "Line", "type": "object"}, "State": {"enum": ["open", "paid"], "title": "State", "type": "string"}}, "properties": {"id": {"title": "Id", "type": "string"}, "created_at": {"format": "date-time", "title": "Created At", "type": "string"}, "state": {"$ref": "#/$defs/State", "default": "open"}, "note": {"anyOf": [{"type": "string"}, {"type": "null"}], "default": null, "title": "Note"}, "lines": {"items": {"$ref": "#/$defs/Line"}, "title": "Lines", "type": "array"}, "labels": {"additionalProperties": {"type": "string"}, "default": {}, "title": "Labels", "type": "object"}, "point": {"anyOf": [{"maxItems": 2, "minItems": 2, "prefixItems": [{"type": "number"}, {"type": "number"}], "type": "array"}, {"type": "null"}], "default": null, "title": "Point"}}, "required": ["id", "created_at", "lines"], "title": "Order", "type": "object"}'

  test.each([
    [
      'TypeBox, with one state more',
      TYPEBOX,
      '{"const":"paid","type":"string"}',
      '{"const":"paid","type":"string"},{"const":"lost","type":"string"}',
      [],
    ],
    [
      'TypeBox, with other numbers',
      TYPEBOX,
      '"type":"number"',
      '"type":"integer"',
      ['#/properties/tags/patternProperties/^(.*)$: the type number is no longer allowed.'],
    ],
    ['zod, with one optional property more', ZOD, '"reason":', '"by":{"type":"string"},"reason":', []],
    [
      'zod, with a renamed event',
      ZOD,
      '"cancelled"',
      '"canceled"',
      ['#/definitions/Event/anyOf: no alternative accepts all values, for values of the writer’s #/definitions/Event/anyOf/1.'],
    ],
    ['pydantic, with a state more', PYDANTIC, '"paid"]', '"paid", "lost"]', []],
    ['pydantic, with a stricter line', PYDANTIC, '"required": ["sku"]', '"required": ["sku", "quantity"]', []],
    [
      'pydantic, with a required note',
      PYDANTIC,
      '"lines"], "title"',
      '"lines", "title"], "title"',
      ['#: the property "title" is required now, and has no default.'],
    ],
  ])('%s', (_, schema, before, after, reasons) => {
    expect(schema).toContain(before)
    const changed = parse(schema.replace(before, after))
    expect(changed.whyUnreadable(parse(schema))).toEqual(reasons)
    expect(parse(schema).whyUnreadable(parse(`${schema} `))).toEqual([])
  })
})

describe('hostile schemas', () => {
  const many = (count: number, entry: (index: number) => readonly [string, unknown]): object =>
    Object.fromEntries(Array.from({ length: count }, (_, index) => entry(index)))
  const next = (index: number): object => ({ $ref: `#/definitions/a${index + 1}` })

  test.each([
    ['arrays', '['.repeat(500_000)],
    ['schemas', '{"not":'.repeat(100_000)],
  ])('with endless %s are refused', (_, schema) => {
    expect(() => parse(schema)).toThrow('the text is nested more than 500 deep')
  })

  test.each([
    ['that refer to themselves', { $ref: '#' }],
    [
      'that refer to each other',
      { $ref: '#/definitions/a', definitions: { a: { $ref: '#/definitions/b' }, b: { allOf: [{ $ref: '#/definitions/a' }] } } },
    ],
    [
      'that contain themselves',
      open({ left: { anyOf: [{ $ref: '#' }, { type: 'null' }] }, right: { $ref: '#' } }, { dependencies: { left: { $ref: '#' } } }),
    ],
    [
      'that double at each step',
      {
        $ref: '#/definitions/a0',
        definitions: many(60, index => [`a${index}`, index < 59 ? open({ x: next(index), y: next(index) }) : text]),
      },
    ],
    ['with patterns that take for ever', open({ ['a'.repeat(50)]: text }, { patternProperties: { '^(a+)+$b': integer } })],
    [
      'with names that objects have',
      '{"properties":{"__proto__":{"type":"string"},"constructor":{"minimum":1}},"required":["__proto__","toString"]}',
    ],
    ['with thousands of properties', open(many(5_000, index => [`p${index}`, text]))],
  ])('%s are compared', (_, schema) => {
    expect(parse(schema).whyUnreadable(parse(schema))).toEqual([])
  })

  test('that take too long to compare are not compatible', () => {
    const chain = {
      $ref: '#/definitions/a0',
      definitions: many(1_000, index => [`a${index}`, index < 999 ? open({ x: next(index) }) : text]),
    }
    expect(parse(chain).whyUnreadable(parse(chain))).toEqual(['The schemas are too complex to compare.'])
  })

  test('cannot hide a property behind the name of a prototype', () => {
    const schema = (type: string): ParsedSchema => parse(`{"properties":{"__proto__":{"type":"${type}"}}}`)
    expect(schema('string').whyUnreadable(schema('null'))).toEqual(['#/properties/__proto__: the type null is no longer allowed.'])
  })
})
