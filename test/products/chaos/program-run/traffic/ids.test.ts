import { describe, expect, test } from 'vitest'
import { Ids, idNumbers, textId } from '../../../../../src/products/chaos/program-run/traffic/ids.ts'
import { FORMATS } from '../../../../../src/products/registry/formats/formats.ts'

const N = 482910014
const UUID = textId('3f2b8c1e-9d4a-4c7b-8e21-0a1b2c3d4e5f', N)

function found(value: string | Buffer | null, more: { key?: Buffer; header?: Buffer } = {}): string[] {
  const ids = new Ids()
  for (let number = N - 13; number < N + 200; number++) ids.add(number, String(number))
  const headers = [{ value: null }, { value: more.header ?? null }]
  return ids.inRecord({ key: more.key ?? null, value: value === null ? null : Buffer.from(value), headers })
}

function written(size: number, write: (bytes: Buffer) => void): Buffer {
  const bytes = Buffer.alloc(size)
  write(bytes)
  return bytes
}

const framed = (bytes: Buffer) => Buffer.concat([Buffer.of(0, 0, 0, 0, 7), bytes])
function avro(type: unknown, id: unknown, next = 'x'): Buffer {
  const fields = [
    { name: 'at', type: 'long' },
    { name: 'id', type },
    { name: 'next', type: 'string' },
  ]
  const schema = FORMATS.AVRO.parse(JSON.stringify({ type: 'record', name: 'Invoice', fields }), [])
  return framed(schema.write(JSON.stringify({ at: 1798314014000, id, next }), Buffer.alloc(0)))
}
function protobuf(type: string, id: unknown): Buffer {
  const schema = FORMATS.PROTOBUF.parse(`syntax = "proto3"; message Invoice { ${type} id = 1; string next = 6; }`, [])
  return schema.write(JSON.stringify({ id, next: 'x'.repeat(50) }), Buffer.of(0))
}

describe('an id is found', () => {
  test.each<[string, string | Buffer]>([
    ['alone', `${N}`],
    ['in JSON', `{"order":${N},"total":12.5}`],
    ['in a longer text', `invoice-${N}-a`],
    ['behind a word and a point', `order.${N}`],
    ['in CSV', `7,${N},12`],
    ['behind a time in CSV', `2026-01-01 10:00:00,${N},paid`],
    ['behind a time at the end of a line of CSV', `2026-01-01 10:00:00,${N}`],
    ['behind an escape in a form', `text=%E2%84%96${N}`],
    ['behind an escape in JSON', `"\\u2116${N}"`],
    ['behind a percent sign', `LIKE '%${N}%'`],
    ['with leading zeros', `INV000${N}`],
    ['as a float', `{"order":${N}.0}`],
    ['as a double of Java', '{"order":4.82910014E8}'],
    ['as a float64 of Go', 'order 4.82910014e+08'],
    ['in JSON that .NET has put into a text', `"{\\u0022id\\u0022:\\u0022${N}\\u0022}"`],
    ['in a URL', `/orders?filter=%22${N}%22`],
    ['in Base64', `{"failed":"${Buffer.from(`{"id":${N}}`).toString('base64')}"}`],
    ['in a UUID', UUID],
    ['in a UUID with capitals and without dashes', UUID.toUpperCase().replaceAll('-', '')],
    ['in the bytes of a UUID', Buffer.from(UUID.replaceAll('-', ''), 'hex')],
    ["as Java's IntegerSerializer writes it", written(4, bytes => bytes.writeInt32BE(N))],
    ["as Java's LongSerializer writes it", written(8, bytes => bytes.writeBigInt64BE(BigInt(N)))],
    ["as Java's DoubleSerializer writes it", written(8, bytes => bytes.writeDoubleBE(N))],
    ['as a long with the low byte first', written(8, bytes => bytes.writeBigInt64LE(BigInt(N)))],
    [
      'in a windowed key of Kafka Streams',
      Buffer.concat([Buffer.from(`${N}`), written(8, bytes => bytes.writeBigInt64BE(1798314014000n))]),
    ],
    ['in MessagePack', Buffer.concat([Buffer.from('81a26964ce', 'hex'), written(4, bytes => bytes.writeInt32BE(N))])],
    ...['int', 'long', 'double'].map((type): [string, Buffer] => [`as Avro's ${type}`, avro(type, N)]),
    ["in Avro's union", avro(['null', 'long'], N)],
    ["as Avro's string", avro('string', `A-${N}`)],
    ["as Avro's string before a length that is a digit", avro('string', `${N}`, 'x'.repeat(24))],
    ...['int32', 'int64', 'sint64', 'fixed32', 'fixed64', 'double'].map((type): [string, Buffer] => [
      `as Protobuf's ${type}`,
      protobuf(type, N),
    ]),
    ["as Protobuf's string", protobuf('string', `${N}`)],
    ["as Protobuf's string without a registry", protobuf('string', `${N}`).subarray(1)],
  ])('%s', (_, value) => expect(found(value)).toEqual([`${N}`]))

  test('in the key, and in a header', () => {
    expect(found(null, { key: Buffer.from(`${N}`) })).toEqual([`${N}`])
    expect(found('paid', { header: written(8, bytes => bytes.writeBigInt64BE(BigInt(N))) })).toEqual([`${N}`])
  })

  test('once, however often a record holds it, and beside the others of a batch', () => {
    expect(found(`[${N},${N + 1},${N}]`, { key: Buffer.from(`${N}`) })).toEqual([`${N}`, `${N + 1}`])
  })
})

describe('no id is found', () => {
  test.each<[string, string | Buffer]>([
    ['at the end of a time in seconds', `{"at":1${N}}`],
    ['in a time in milliseconds', `{"at":1${N}123}`],
    ['at the start of a longer number', `${N}5`],
    ['in the nanoseconds of a time', `2026-12-26T19:00:00.${N}Z`],
    ['in nanoseconds behind a comma', `19:00:00,${N}+00:00`],
    ['in a fraction', `{"share":0.${N}}`],
    ['in a smaller double', '4.82910014E7'],
    ['in a much larger double', '4.82910014E80'],
    ['of another experiment', `{"order":${N - 14}}`],
    ["in a longer long of Avro's", avro('long', Number(`1${N}123`))],
    ["in a longer number in Avro's string", avro('string', `1${N}123`)],
    ['in an empty value', ''],
  ])('%s', (_, value) => expect(found(value)).toEqual([]))
})

test('the numbers of a run rise, have nine digits, and fit an int32', () => {
  for (const integer of [() => 0, (bound: number) => bound - 1]) {
    const next = idNumbers({ integer, fraction: () => 0, bytes: Buffer.alloc })
    const [first, second] = [next(), next()]
    expect(second).toBe(first + 1)
    expect(String(first + 10_000_000)).toHaveLength(9)
    expect(first).toBeGreaterThan(2 ** 28)
  }
})

test.each([
  ['17', `${N}`],
  ['A-0017', `A-${N}`],
  ['alice', `alice${N}`],
  ['1.2', `1.-${N}`],
  ['3f2b8c1e-9d4a-4c7b-8e21-0a1b2c3d4e5f', `3f2b8c1e-9d4a-4c7b-8e21-abc${N}`],
])('the text %s in a sample becomes %s, which is found again', (like, id) => {
  expect(textId(like, N)).toBe(id)
  expect(found(id)).toEqual([`${N}`])
})
