// Avro's binary encoding as JSON, and back. The first cases are the examples of the specification.
import { expect, test } from 'vitest'
import { AVRO } from '../../../src/registry/formats/avro.ts'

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
  [['null', 'int'], '04', 'it names choice 2 of 2'],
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
