import { expect, test } from 'vitest'
import { parsePartOfDisk } from '../../src/limits/sizes.ts'

test.each([
  ['20GB', { bytes: 20e9 }],
  ['500mb', { bytes: 500e6 }],
  ['1.5 TB', { bytes: 1.5e12 }],
  ['20GiB', { bytes: 20 * 2 ** 30 }],
  ['20Gi', { bytes: 20 * 2 ** 30 }],
  ['20G', { bytes: 20 * 2 ** 30 }],
  ['512m', { bytes: 512 * 2 ** 20 }],
  ['123456789', { bytes: 123_456_789 }],
  ['80%', { share: 0.8 }],
  ['100 %', { share: 1 }],
])('%s is a part of a disk', (text, part) => {
  expect(parsePartOfDisk(text)).toEqual(part)
})

test.each(['', 'GB', '-1', '0.8', '0%', '101%', '20 gigs', '1e9', '20,5GB', '99999999TB'])('"%s" is none', text => {
  expect(parsePartOfDisk(text)).toBeUndefined()
})
