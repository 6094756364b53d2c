import { expect, test } from 'vitest'
import { visible, visibleBytes, visibleLines } from '../../src/util/quote.ts'

test.each([
  ['\u001b[2Jpaid', '\\u001b[2Jpaid'],
  ['two\r\nlines\tand a column', 'two\\r\\nlines\\tand a column'],
  ['\u009b2J\u007f', '\\u009b2J\\u007f'],
  ['\u202egnp.exe', '\\u202egnp.exe'],
  ['Grüße 日本 👩‍👧 C:\\new', 'Grüße 日本 👩‍👧 C:\\new'],
])('%j is shown as %s', (text, shown) => {
  expect(visible(text)).toBe(shown)
  expect(visibleBytes(Buffer.from(text))).toBe(shown)
  expect(JSON.parse(visible(JSON.stringify(text)))).toBe(text)
})

test('text that is laid out keeps its line ends and tabs, and nothing else', () => {
  expect(visibleLines('a\tb\n\r\u001b')).toBe('a\tb\n\\r\\u001b')
})

test('bytes that are not UTF-8 are shown one by one, and the characters between them stay', () => {
  expect(visibleBytes(Buffer.concat([Buffer.from([0x9b, 0xe2]), Buffer.from('ü\n😀'), Buffer.from([0xf0, 0x9f])]))).toBe(
    '\\x9b\\xe2ü\\n😀\\xf0\\x9f',
  )
})
