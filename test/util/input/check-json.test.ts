// The sentences about JSON that does not fit its schema.
import { expect, test } from 'vitest'
import { whyUnfit } from '../../../src/util/input/check-json.ts'
import { choice, either, extensible, list, mapOf, optional, orNull, pair, struct, TEXT, whole } from '../../../src/util/input/schema.ts'

const REQUEST = struct({
  topic: TEXT,
  partitions: optional(list(whole(undefined, 0, 9))),
  sort: optional(choice(['name', 'rate'])),
  settings: optional(mapOf(orNull(TEXT))),
  key: optional(orNull(either(TEXT, struct({ base64: TEXT })))),
  range: optional(pair(whole(), TEXT)),
  later: optional(extensible<{ readonly id: number }>({ id: whole() })),
})

test.each<[object, string | undefined]>([
  [{}, undefined],
  [{ partitions: [0, 9], sort: 'rate', range: [1, 'a'] }, undefined],
  [{ settings: { 'retention.ms': null, constructor: 'x' } }, undefined],
  [{ key: null }, undefined],
  [{ key: { base64: 'YQ==' } }, undefined],
  [{ later: { id: 1, added: true } }, undefined],
  [{ topic: undefined }, 'topic is missing: expected a text.'],
  [{ topic: undefined, topik: 'a' }, 'There is no field topik. Did you mean topic?'],
  [{ zzzzzz: 1 }, 'There is no field zzzzzz. Expected one of: topic, partitions, sort, settings, key, range, later.'],
  [{ partitions: [0, '3'] }, "partitions[1] must be a whole number from 0 to 9, not '3'."],
  [{ sort: 'size' }, "sort must be one of name, rate, not 'size'."],
  [{ settings: { 'retention.ms': 7 } }, "settings['retention.ms'] must be a text or null, not 7."],
  [{ key: 7 }, 'key must be a text or an object or null, not 7.'],
  [{ key: { base46: 'YQ==' } }, 'There is no field base46. Did you mean base64?'],
  [{ range: [1, 2] }, 'range[1] must be a text, not 2.'],
  [{ later: { added: true } }, 'later.id is missing: expected a whole number of 0 or more.'],
])('%j: %s', (fields, sentence) => {
  expect(whyUnfit({ topic: 'orders', ...fields }, REQUEST)).toBe(sentence)
})
