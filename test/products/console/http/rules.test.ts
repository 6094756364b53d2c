// The rules of the console's interface that need no cluster: filters, hidden fields, the order of listings, words, and ACL decisions.
import { describe, expect, test } from 'vitest'
import type { Acl, ConsumedRecord } from '../../../../src/client/api.ts'
import { decideAccess } from '../../../../src/products/console/http/reads/access.ts'
import { DecodedRecord, viewOf } from '../../../../src/products/console/http/records/decoded.ts'
import { parseFilter } from '../../../../src/products/console/http/records/filter.ts'
import {
  addRead,
  advance,
  beginListing,
  type Cursor,
  decodeCursor,
  encodeCursor,
  finish,
  type Placed,
} from '../../../../src/products/console/http/records/listing.ts'
import { inWords } from '../../../../src/products/operations/settings/words.ts'

const ORDER =
  '{"id":9007199254740993,"total":120.5,"paid":true,"note":null,"a.b":1,"card":{"number":"4111"},"items":[{"sku":"A"},{"sku":"B"}]}'

function decoded(value: string | Buffer | null, decoding: Omit<Parameters<typeof viewOf>[0], 'topic'> = {}): DecodedRecord {
  const headers = [{ key: 'trace.id', value: Buffer.from('17') }]
  const place = { topic: 'orders', partition: 2, offset: 40, timestamp: Date.UTC(2026, 0, 31), leaderEpoch: 0 }
  const record: ConsumedRecord = { ...place, key: Buffer.from('Alice'), value: value === null ? null : Buffer.from(value), headers }
  return new DecodedRecord(record, viewOf({ topic: 'orders', ...decoding }))
}

describe('a filter', () => {
  test.each([
    ['alice', true],
    ['"sku":"B"', true],
    ['id=42', false],
    ['value.total > 100', true],
    ['value.total>200', false],
    ['total <= 120.5', true],
    ['value.id = 9007199254740993', true],
    ['value.id = 9007199254740992', false],
    ['value.paid == true', true],
    ['value.note = null and value.missing = null', true],
    ['value.missing != 1', true],
    ['value.missing < 1', false],
    ['value.card > 1', false],
    ['value["a.b"] = 1', true],
    ['value.items.sku = B', true],
    ["value.items[0].sku = 'B'", false],
    ['value.constructor != null', false],
    ['key = Alice && header.trace.id >= 9', true],
    ['key = alice', false],
    ['key contains LIC', true],
    ['not (partition = 2 or offset = 1)', false],
    ['key = x and key = y or offset = 40', true],
    ['timestamp >= 2026-01-31 and timestamp < "2026-01-31T00:00:01Z"', true],
  ])('%s gives %s', (text, fits) => {
    expect(parseFilter(text)!(decoded(ORDER))).toBe(fits)
  })

  test.each([
    ['Jürgen', String.raw`{"name":"J\u00fcrgen"}`, true],
    ['özil', String.raw`{"name":"\u00D6zil"}`, true],
    ['😀', String.raw`["\ud83d\ude00"]`, true],
    ['Salt & Pepper', String.raw`{"firm":"Salt \u0026 Pepper"}`, true],
    ['shop/cart', String.raw`{"page":"shop\/cart"}`, true],
    ['say "hi"', String.raw`{"text":"say \"hi\""}`, true],
    ['"name": "Jürgen"', String.raw`{"name":"J\u00fcrgen"}`, true],
    ['Jürgen', String.raw`{"payload":"{\"name\":\"J\\u00fcrgen\"}"}`, true],
    ['value.payload contains Jürgen', String.raw`{"payload":"{\"name\":\"J\\u00fcrgen\"}"}`, true],
    [String.raw`J\u00fcrgen`, String.raw`{"name":"J\u00fcrgen"}`, true],
    [String.raw`C:\new`, String.raw`{"path":"C:\\new"}`, true],
    [String.raw`C:\new`, String.raw`C:\new \u12 \x`, true],
    ['Jörgen', String.raw`{"name":"J\u00fcrgen"}`, false],
  ])('%s in %s gives %s', (text, value, fits) => {
    expect(parseFilter(text)!(decoded(value))).toBe(fits)
  })

  test.each([
    ['value.total >', 'a value at its end'],
    ['value.total > 1 key', 'and, or, or the end in place of key'],
    ['(key = a', 'a closing bracket'],
    ['key = "a', 'a value in place of "'],
    ['value..a = 1', 'value..a is not a field'],
    [`${'('.repeat(50)}key = a`, 'nested more than 20 deep'],
  ])('%s is refused', (text, reason) => {
    expect(() => parseFilter(text)).toThrow(reason)
  })
})

describe('a record', () => {
  test.each([
    [null, 'auto', 'null', ''],
    ['grün\n', 'auto', 'text', 'grün\n'],
    ['{"a":', 'auto', 'text', '{"a":'],
    [ORDER, 'auto', 'json', ORDER],
    [Buffer.of(0, 1, 255), 'auto', 'hex', '00 01 ff'],
    [Buffer.from('ffffffffffffff85', 'hex'), 'number', 'number', '-123'],
    [Buffer.from('3ff8000000000000', 'hex'), 'double', 'number', '1.5'],
    ['abc', 'number', 'hex', '61 62 63'],
  ] as const)('with the value %j is read by %s as %s', (value, valueFormat, format, text) => {
    expect(decoded(value, { valueFormat }).shown(1000).value).toMatchObject({ format, text, isCut: false })
  })

  test('that is nested very deeply has its depths hidden with any field', () => {
    const nested = (depth: number, inner: string) => `${'['.repeat(depth)}${inner}${']'.repeat(depth)}`
    expect(decoded(nested(20_000, '1'), { hide: ['value.card'] }).shown(1000).value.text).toBe(nested(101, '"(hidden)"'))
  })

  test('that is nested very deeply can be filtered', () => {
    const record = decoded(`{"total":7,"deep":${'{"a":['.repeat(20_000)}1,{"b":"tea","c":null}${']}'.repeat(20_000)}}`)
    const filters = ['value.total = 7', `value contains '[1,{"b":"tea","c":null}]}'`, 'value.deep = 1']
    expect(filters.map(text => parseFilter(text)!(record))).toEqual([true, true, false])
  })

  test('is not cut in the middle of a character', () => {
    expect(decoded('a😀').shown(2).value).toMatchObject({ text: 'a', isCut: true, sizeBytes: 5 })
  })

  test.each([
    [
      'value.card.number',
      '{"card": {"number": "4111", "number": [1]}, "id": 9007199254740993}',
      '{"card":{"number":"(hidden)","number":"(hidden)"},"id":9007199254740993}',
    ],
    ['value.items.sku', '{"items":[{"sku":{"a":[]},"n":1},{}],"sku":2}', '{"items":[{"sku":"(hidden)","n":1},{}],"sku":2}'],
    ['value[1]', '[[],[2],3]', '[[],"(hidden)",3]'],
    ['card', '{"c\\u0061rd":1}', '{"c\\u0061rd":"(hidden)"}'],
    ['value.card', '{"card":"4111"', '"(hidden)"'],
  ])('hides %s of %s in an export', (field, value, shown) => {
    expect(decoded(value, { hide: [field, 'key', 'header.trace.id'] }).exported()).toContain(
      `"key":"(hidden)","value":${shown},"headers":[["trace.id","(hidden)"]]}\n`,
    )
  })
})

describe('a listing', () => {
  /** Partition 0 is old, partition 1 has gaps, partition 2 is busy. */
  const logs = [
    Array.from({ length: 30 }, (_, offset) => ({ partition: 0, offset, timestamp: offset * 3 })),
    Array.from({ length: 20 }, (_, i) => ({ partition: 1, offset: i * 9, timestamp: i * 30 + 1 })),
    Array.from({ length: 100 }, (_, offset) => ({ partition: 2, offset, timestamp: 302 + offset * 3 })),
  ]

  function listAll(o: {
    readonly isBackwards: boolean
    readonly limit: number
    readonly length: number
    readonly readsPerCall: number
  }): Placed[] {
    const ranges = logs.map((log, partition) => ({ partition, start: 0, end: log.at(-1)!.offset + 2 }))
    const listed: Placed[] = []
    for (
      let cursor: Cursor = { isBackwards: o.isBackwards, ranges, ends: new Map(ranges.map(each => [each.partition, each.end])) };
      cursor.ranges.some(({ start, end }) => start < end);
    ) {
      const listing = beginListing<Placed>(cursor, o.limit)
      for (
        let reads = 0, windows = advance(listing, o.length);
        windows.length > 0 && reads < o.readsPerCall;
        reads++, windows = advance(listing, o.length)
      ) {
        for (const window of windows) {
          const all = logs[window.partition]!.filter(({ offset }) => offset >= window.start && offset < window.end)
          addRead(listing, {
            window,
            found: o.isBackwards ? all.slice(-o.limit) : all.slice(0, o.limit),
            frontier: all.at(o.isBackwards ? 0 : -1)?.timestamp,
          })
        }
      }
      cursor = decodeCursor(encodeCursor({ ...cursor, ranges: finish(listing) }))
      listed.push(...listing.listed)
    }
    return listed
  }
  const byTime = (records: readonly Placed[]) => records.toSorted((a, b) => a.timestamp - b.timestamp)
  const cases = [true, false].flatMap(isBackwards =>
    [1, 7, 500].flatMap(limit => [1, 5, 1000].map(length => ({ isBackwards, limit, length }))),
  )

  test('has the order of time over all its pages, with any size of page and window', () => {
    for (const each of cases)
      expect(listAll({ ...each, readsPerCall: 1000 })).toEqual(each.isBackwards ? byTime(logs.flat()).reverse() : byTime(logs.flat()))
  })

  test('has each record once if its calls run out of time', () => {
    for (const each of cases) expect(byTime(listAll({ ...each, readsPerCall: 1 }))).toEqual(byTime(logs.flat()))
  })
})

test.each([
  ['retention.ms', '604800000', '7 days'],
  ['retention.ms', '5400000', '90 minutes'],
  ['retention.bytes', '-1', 'no limit'],
  ['flush.ms', '9223372036854775807', 'no limit'],
  ['segment.bytes', '1073741824', '1 GiB'],
  ['retention.bytes', '10000000000', '10 GB'],
  ['max.message.bytes', '1048588', 'about 1 MB'],
  ['local.retention.ms', '-2', 'as retention.ms'],
])('%s=%s is "%s"', (name, value, words) => {
  expect(inWords(name, value)).toBe(words)
})

describe('may bob read orders?', () => {
  const allow: Acl = {
    principal: 'User:bob',
    permission: 'ALLOW',
    operation: 'READ',
    resourceType: 'TOPIC',
    resourceName: 'ord',
    patternType: 'PREFIXED',
    host: '*',
  }
  const deny: Acl = { ...allow, principal: 'User:*', permission: 'DENY', operation: 'ALL', resourceName: 'orders', patternType: 'LITERAL' }
  const strict = { superUsers: [], allowsWithoutAcl: false }

  test.each([
    [
      [{ ...deny, host: '10.0.0.1' }, allow],
      strict,
      'may read topic orders, by this ACL: User bob may read every topic that begins with ord.',
    ],
    [[allow, deny], strict, 'may not read topic orders, by this ACL: Nobody may do anything with topic orders.'],
    [[{ ...allow, operation: 'WRITE' }], { ...strict, allowsWithoutAcl: true }, 'may not read topic orders, because no ACL allows it.'],
    [[], { ...strict, allowsWithoutAcl: true }, 'may read topic orders, because it has no ACL, and allow.everyone.if.no.acl.found is set.'],
    [[deny], { ...strict, superUsers: ['User:bob'] }, 'may read topic orders, as a super user.'],
    [[], undefined, 'may not read topic orders, because no ACL allows it. The broker does not show super.users'],
    [undefined, undefined, 'may read topic orders, because the brokers have no authorizer.'],
  ] as const)('%#: the answer names the rule that decides', (acls, options, sentence) => {
    const answer = decideAccess({ user: 'bob', operation: 'read', resourceType: 'topic', name: 'orders' }, acls, options)
    expect([answer.isAllowed, answer.sentence]).toEqual([!sentence.startsWith('may not'), expect.stringContaining(`User bob ${sentence}`)])
  })
})
