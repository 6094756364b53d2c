// The real LevelDB with damaged files: it opens with all entries, or the opening is refused and changes nothing.
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { realEnv } from '../../../../src/env/real/env.ts'
import { findDamage } from '../../../../src/env/real/storage/level-files.ts'
import { testSeries } from '../../../series.ts'

const { kv } = realEnv({ logger: { log: () => {} } })
const root = mkdtempSync(join(tmpdir(), 'ottla-level-'))
const [original, location] = [join(root, 'original'), join(root, 'meta')]
/** The first half is in a table, the second in the log. */
const ENTRIES = Array.from({ length: 40 }, (_, i) => [`key ${String(i).padStart(2, '0')}`, `value ${i} `.repeat(i % 20 ? 20 : 4000)])

const fileLike = (pattern: RegExp): string => readdirSync(location).find(name => pattern.test(name))!

function change(name: string, how: (bytes: Buffer) => void): void {
  const bytes = readFileSync(join(location, name))
  how(bytes)
  writeFileSync(join(location, name), bytes)
}

async function entries(o = { checksLog: true }): Promise<string[][]> {
  const database = await kv.open(location, o)
  const found: string[][] = []
  for await (const entry of database.entries({})) found.push(entry.map(String))
  await database.close()
  return found
}

beforeAll(async () => {
  for (const half of [ENTRIES.slice(0, 20), ENTRIES.slice(20)]) {
    const database = await kv.open(original)
    for (const [key, value] of half)
      await database.batch([{ type: 'put', key: Buffer.from(key!), value: Buffer.from(value!) }], { sync: false })
    await database.close()
  }
})
beforeEach(() => {
  rmSync(location, { recursive: true, force: true })
  cpSync(original, location, { recursive: true })
})
afterAll(() => rmSync(root, { recursive: true }))

test('an undamaged database opens with all entries', async () => {
  expect(await entries()).toEqual(ENTRIES)
})

testSeries([/\.ldb$/, /\.log$/, /^MANIFEST/, /^CURRENT/])('a flipped bit anywhere in %s is found', async pattern => {
  const name = fileLike(pattern)
  const { length } = readFileSync(join(location, name))
  const all = Array.from({ length }, (_, at) => at)
  // The footer of a table is filled up with zeros that nothing reads.
  const isFilling = (at: number) => name.endsWith('.ldb') && at >= length - 42 && at < length - 8
  const unnoticed: number[] = []
  for (const at of all.filter(at => (at < 12 || at >= length - 200 || at % 499 === 0) && !isFilling(at))) {
    const flip = (bytes: Buffer) => void (bytes[at]! ^= 1 << (at % 8))
    change(name, flip)
    if ((await findDamage(location, { inLog: true })) === undefined) unnoticed.push(at)
    change(name, flip)
  }
  expect(unnoticed).toEqual([])
})

test.each([
  [
    'a flipped bit in a table',
    () => change(fileLike(/\.ldb$/), bytes => void (bytes[100]! ^= 1)),
    /\.ldb is damaged in the block at byte 0/,
  ],
  ['a flipped bit in the log', () => change(fileLike(/\.log$/), bytes => void (bytes[100]! ^= 1)), /\.log is damaged at byte 0/],
  ['a shorter table', () => truncateSync(join(location, fileLike(/\.ldb$/)), 100), /\.ldb has 100 bytes instead of/],
  ['a missing table', () => rmSync(join(location, fileLike(/\.ldb$/))), /\.ldb is missing/],
  ['a missing log', () => rmSync(join(location, fileLike(/\.log$/))), /\.log is missing/],
  ['a missing CURRENT', () => rmSync(join(location, 'CURRENT')), /CURRENT is missing/],
])('%s is refused with the name of the file, and no data is deleted', async (_, damage, message) => {
  damage()
  const data = () => readdirSync(location).filter(name => !name.startsWith('LOG'))
  const before = data()
  await expect(entries()).rejects.toMatchObject({ code: 'ECORRUPT', message: expect.stringMatching(message) })
  expect(data()).toEqual(before)
})

test.each([
  ['ends within its last record', (name: string) => truncateSync(join(location, name), readFileSync(join(location, name)).length - 5)],
  ['has sectors at its end that were never written', (name: string) => change(name, bytes => bytes.fill(0, (bytes.length - 1) & ~511))],
])('a log that %s, as after a power cut, opens without those writes', async (_, cut) => {
  cut(fileLike(/\.log$/))
  const found = await entries()
  expect(found.length).toBeGreaterThan(35)
  expect(found).toEqual(ENTRIES.slice(0, Math.min(39, found.length)))
})

test('a table that a crash left unfinished is no damage', async () => {
  writeFileSync(join(location, '000099.ldb'), 'half a table')
  expect(await entries()).toEqual(ENTRIES)
})

test('a database that can do without its last writes opens with a damaged log', async () => {
  change(fileLike(/\.log$/), bytes => void (bytes[bytes.length - 1]! ^= 1))
  expect(await entries({ checksLog: false })).toEqual(ENTRIES.slice(0, 39))
})

test('a database that is open is locked, even if its files look damaged', async () => {
  const database = await kv.open(location)
  change('CURRENT', bytes => bytes.fill(65))
  await expect(entries()).rejects.toMatchObject({ code: 'ELOCKED' })
  await database.close()
})
