// Typed topics without a broker: records are converted by pure functions.
import { describe, expect, expectTypeOf, test } from 'vitest'
import type { ConsumedRecord } from '../../../src/client/api.ts'
import { Kafka } from '../../../src/client/kafka.ts'
import { bytes, confluent, type Format, json, type StandardSchema, text } from '../../../src/client/topic/formats.ts'
import { DecodeError, type TypedRecord } from '../../../src/client/topic/topic.ts'
import { HandWorld } from '../../net/fake-world.ts'

interface Order {
  readonly item: string
  readonly count: number
}

const kafka = new Kafka(new HandWorld().env, { bootstrapServers: 'a:1' })

/** The record as a consumer returns it. */
function consumed(record: { readonly key?: unknown; readonly value: unknown }): ConsumedRecord {
  const bytesOf = (part: unknown) => (part === null || part === undefined ? null : Buffer.from(part as string))
  const { key, value } = { key: bytesOf(record.key), value: bytesOf(record.value) }
  return { topic: 'orders', partition: 2, offset: 41, timestamp: 5, headers: [], leaderEpoch: 1, key, value }
}

/** Counts are sent as text and read as numbers. */
const countSchema: StandardSchema<{ readonly count: string }, { readonly count: number }> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate(value) {
      const count = Number((value as { count?: unknown } | null)?.count)
      return Number.isNaN(count) ? { issues: [{ message: 'not a number', path: ['count'] }] } : { value: { count } }
    },
  },
}

describe('a record comes back as it was sent', () => {
  test.each<[string, Format<unknown>, unknown]>([
    ['json', json, { item: 'apples', count: 3 }],
    ['text', text as Format<unknown>, 'Äpfel'],
    ['bytes', bytes as Format<unknown>, Buffer.from([0, 255])],
    ["Confluent's wire format", confluent(json, { schemaId: 7 }), { item: 'apples' }],
  ])('with %s', (_name, format, value) => {
    const topic = kafka.topic('orders', { value: format, key: format })
    const sent = topic.encode({ key: value, value, partition: 2 })
    expect(sent).toMatchObject({ topic: 'orders', partition: 2 })
    expect(topic.decode(consumed(sent))).toMatchObject({ offset: 41, key: value, value })
  })
})

test('the type of a topic is the type of its records', () => {
  const orders = kafka.topic<Order>('orders', { value: json })
  const record = orders.decode(consumed(orders.encode({ key: 'alice', value: { item: 'apples', count: 3 } })))
  expectTypeOf(record).toEqualTypeOf<TypedRecord<Order>>()
  expect(record.value.count).toBe(3)
  // @ts-expect-error a count is missing
  orders.encode({ value: { item: 'apples' } })
})

test('a schema says what is written and what is read', () => {
  const counts = kafka.topic('orders', { value: countSchema })
  const record = counts.decode(consumed(counts.encode({ value: { count: '3' } })))
  expectTypeOf(record.value).toEqualTypeOf<{ readonly count: number }>()
  expect(record.value).toEqual({ count: 3 })
  expect(() => counts.encode({ value: { count: 'three' } })).toThrow('topic orders: the value cannot be encoded: count: not a number')
})

test('a schema that validates asynchronously is refused', () => {
  const { '~standard': schema } = countSchema
  const slow = { '~standard': { ...schema, validate: async (value: unknown) => schema.validate(value) } }
  expect(() => kafka.topic('orders', { value: slow }).encode({ value: { count: '3' } })).toThrow(/use a synchronous one/)
})

test("in Confluent's wire format a magic byte and the schema id come first, and formats get the id", () => {
  const format: Format<string> = { encode: value => value, decode: (payload, schemaId) => `${payload} of schema ${schemaId}` }
  const topic = kafka.topic('orders', { value: confluent(format, { schemaId: 258 }) })
  const { value } = topic.encode({ value: 'x' })
  expect(value).toEqual(Buffer.from([0, 0, 0, 1, 2, 120]))
  expect(topic.decode(consumed({ value })).value).toBe('x of schema 258')
  expect(() => kafka.topic('orders', { value: confluent(json) }).encode({ value: 1 })).toThrow(/writing needs the id of a schema/)
})

describe('a record that cannot be decoded is an error with its place', () => {
  test.each([
    ['value', { value: '{' }, kafka.topic('orders', { value: json })],
    ['value', { value: null }, kafka.topic('orders', { value: json })],
    ['value', { value: '{"count":"x"}' }, kafka.topic('orders', { value: countSchema })],
    ['value', { value: '{}' }, kafka.topic('orders', { value: confluent(json) })],
    ['key', { key: '{', value: '1' }, kafka.topic('orders', { key: json, value: json })],
  ])('%s of %j', (part, record, topic) => {
    let failure: unknown
    try {
      topic.decode(consumed(record))
    } catch (error) {
      failure = error
    }
    expect(failure).toBeInstanceOf(DecodeError)
    expect(failure).toMatchObject({ topic: 'orders', partition: 2, offset: 41, cause: expect.any(Error) })
    expect((failure as Error).message).toMatch(`the ${part} of orders-2 at offset 41 cannot be decoded: `)
  })
})

test('null deletes a key only in topics that say so', () => {
  const prices = kafka.topic<number>('prices', { value: json, tombstones: true })
  const sent = prices.encode({ key: 'apples', value: null })
  expect(sent.value).toBeNull()
  expectTypeOf(prices.decode(consumed(sent)).value).toEqualTypeOf<number | null>()
  expect(prices.decode(consumed(sent)).value).toBeNull()
  expect(() => kafka.topic('prices', { value: json }).encode({ value: null })).toThrow(/tombstones: true/)
})

test('an unknown option of a topic is an error', () => {
  // biome-ignore lint/suspicious/noExplicitAny: programs may have no types
  const untyped = kafka as any
  expect(() => untyped.topic('orders', { value: json, keys: text })).toThrow('kafka.topic: there is no option keys. Did you mean key?')
  // @ts-expect-error misspelt
  expect(() => confluent(json, { schemaID: 7 })).toThrow('confluent: there is no option schemaID. Did you mean schemaId?')
  expect(() => untyped.topic('orders', { value: 'json' })).toThrow(/formats.value must be json, text, bytes/)
})
