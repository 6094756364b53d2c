// Avro's binary encoding as JSON, and back. The first cases are the examples of the specification.
import { expect, test } from 'vitest'
import { AVRO } from '../../../../src/products/registry/formats/avro.ts'

const schemaOf = (type: unknown) => AVRO.parse(JSON.stringify(type), [])
const record = (fields: Record<string, unknown>) => ({
  type: 'record',
  name: 'R',
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
})
const decimal = { logicalType: 'decimal', precision: 9, scale: 2 }

test.each([
  [record({ a: 'long', b: 'string' }), '3606666f6f', '{"a":27,"b":"foo"}'],
  [{ type: 'array', items: 'long' }, '04063600', '[3,27]'],
  [['null', 'string'], '020261', '"a"'],
  [['null', 'string'], '00', 'null'],
  ['long', 'ffffffffffffffffff01', '-9223372036854775808'],
  [['int', 'long'], '028080808010', '2147483648'],
  ['float', 'cdcccc3d', '0.1'],
  ['double', '000000000000f07f', '"Infinity"'],
  [{ type: 'map', values: 'boolean' }, '0202610100', '{"a":true}'],
  [{ type: 'enum', name: 'E', symbols: ['A', 'B'] }, '02', '"B"'],
  [record({ raw: 'bytes' }), '0400ff', '{"raw":"AP8="}'],
  [record({ price: { type: 'bytes', ...decimal } }), '0404e2', '{"price":"12.50"}'],
  [{ type: 'fixed', name: 'F', size: 4, ...decimal }, 'fffffffb', '"-0.05"'],
])('%j: %s is %s', (type, hex, json) => {
  expect(schemaOf(type).read(Buffer.from(hex, 'hex')).json).toBe(json)
  expect(schemaOf(type).write(json, Buffer.alloc(0)).toString('hex')).toBe(hex)
})

test.each([
  ['string', '0a61', 'a value has 5 bytes, and 1 are left'],
  ['int', '0000', '1 bytes follow the value'],
  [['null', 'int'], '04', 'it has the union or enum index 2, but there are only 2 choices'],
  [{ type: 'array', items: 'null' }, 'feffffffff0f', 'more than 1000000 values'],
  [record({ next: ['null', 'R'] }), '02'.repeat(500), 'nested more than 200 deep'],
])('%j refuses bytes that do not fit', (type, hex, reason) => {
  expect(() => schemaOf(type).read(Buffer.from(hex, 'hex'))).toThrow(reason)
})

test.each([
  ['{"items":[{"n":"x"}]}', 'value.items[0].n must be null or int'],
  ['{"items":[{}]}', 'value.items[0].n is missing'],
  ['{"items":[],"other":1}', 'the schema has no field value.other'],
])('%s is refused with the field that does not fit', (json, reason) => {
  const schema = schemaOf(record({ items: { type: 'array', items: { ...record({ n: ['null', 'int'] }), name: 'Item' } } }))
  expect(() => schema.write(json, Buffer.alloc(0))).toThrow(reason)
})

const event = (name: string) => ({ ...record({ order: 'string' }), name })
const EVENTS = [event('Placed'), event('Cancelled')]

test.each([
  ['a union of records', EVENTS, '020241', '{"@type":"Cancelled","order":"A"}'],
  ['a union of one record', ['null', event('Placed')], '020241', '{"order":"A"}'],
  ['a union of empty records', [{ ...record({}), name: 'On' }, event('Off')], '00', '{"@type":"On"}'],
])('only a union of several records names its branch: %s', (_, type, hex, json) => {
  expect(schemaOf(type).read(Buffer.from(hex, 'hex')).json).toBe(json)
  expect(schemaOf(type).write(json, Buffer.alloc(0)).toString('hex')).toBe(hex)
})

test.each([
  ['the record of a union', EVENTS, '020241'],
  ['a small long beside an int', ['int', 'long'], '0202'],
  ['a symbol beside a string', ['string', { type: 'enum', name: 'E', symbols: ['A'] }], '0200'],
  ['a negative zero', 'double', '0000000000000080'],
  ['a NaN with a payload', 'float', '0100c07f'],
  ['a string that is no UTF-8', 'string', '02ff'],
  ['a decimal with a spare byte', { type: 'bytes', ...decimal }, '040001'],
  ['an array in blocks with sizes', { type: 'array', items: 'int' }, '01020201020400'],
  ['a map whose keys are numbers', { type: 'map', values: 'int' }, '0402320202310400'],
])('an edit of another field keeps %s', (_, type, hex) => {
  const schema = schemaOf(record({ kept: type, note: 'string' }))
  const before = Buffer.from(`${hex}0278`, 'hex')
  expect(schema.write(schema.read(before).json.replace('"x"', '"y"'), before).toString('hex')).toBe(`${hex}0279`)
})

test.each([
  ['keeps its record', EVENTS, '020241', '{"order":"B"}', '020242'],
  ['takes the record that is named', EVENTS, '020241', '{"@type":"Placed","order":"A"}', '000241'],
  ['stays a long', ['int', 'long'], '0202', '2', '0204'],
  ['leaves a branch that does not fit', ['null', 'long'], '00', '2', '0204'],
  ['keeps its branch in a list that gets shorter', { type: 'array', items: ['int', 'long'] }, '040002020400', '[2]', '02020400'],
  [
    'keeps its branch and its place in a map',
    { type: 'map', values: ['int', 'long'] },
    '04023202020231000400',
    '{"1":2,"2":3}',
    '04023202060231000400',
  ],
])('an edited union %s', (_, type, before, json, after) => {
  expect(schemaOf(type).write(json, Buffer.from(before, 'hex')).toString('hex')).toBe(after)
})

test.each([
  ['int', 'date', '20484', '"2026-01-31"'],
  ['int', 'date', '-1', '"1969-12-31"'],
  ['int', 'time-millis', '45296007', '"12:34:56.007"'],
  ['long', 'timestamp-millis', '-1', '"1969-12-31T23:59:59.999Z"'],
  ['long', 'timestamp-nanos', '1769860800123456789', '"2026-01-31T12:00:00.123456789Z"'],
  ['long', 'local-timestamp-micros', '1769860800000001', '"2026-01-31T12:00:00.000001"'],
  ['long', 'timestamp-millis', '1769860800123456789', '1769860800123456789'],
  ['int', 'timestamp-millis', '5', '5'],
])('the %s with the logical type %s shows %s as %s, and takes both', (type, logicalType, number, shown) => {
  const schema = schemaOf({ type, logicalType })
  const bytes = schemaOf(type).write(number)
  expect([schema.read(bytes).json, schema.write(shown), schema.write(number)]).toEqual([shown, bytes, bytes])
})

test.each([
  ['int', 'date', '"2026-02-30"'],
  ['long', 'timestamp-millis', '"2026-01-31T12:00:00"'],
  ['long', 'timestamp-millis', '"2026-01-31T12:00:00.1234Z"'],
  ['long', 'timestamp-nanos', '"9999-01-31T12:00:00Z"'],
])('the %s with the logical type %s refuses %s', (type, logicalType, json) => {
  expect(() => schemaOf({ type, logicalType }).write(json)).toThrow(`value must be ${type}`)
})

test.each([
  [{ type: 'bytes', ...decimal }, '12.5', '"12.50"', 'double'],
  [{ type: 'long', logicalType: 'timestamp-millis' }, '"2026-01-31T13:00:00+01:00"', '"2026-01-31T12:00:00.000Z"', 'string'],
  [record({ a: ['null', 'int'] }), '{"a":{"int":1}}', '{"a":1}', { type: 'map', values: { type: 'map', values: 'int' } }],
])('%j takes %s for %s, unless a later branch fits it as it is', (type, json, usual, later) => {
  expect(schemaOf([type, 'null']).write(json)).toEqual(schemaOf([type, 'null']).write(usual))
  expect(schemaOf([type, later]).write(json)).toEqual(schemaOf(['null', later]).write(json))
})
