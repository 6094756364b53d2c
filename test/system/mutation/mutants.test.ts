import { existsSync, readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { readList } from '../kafka-tests/lists.ts'
import { MUTANTS } from './mutants.ts'
import { KAFKA_CLASS } from './planted/kafka-tests.ts'
import { SIMULATIONS } from './simulations.ts'

const root = new URL('../../../', import.meta.url)
const kafkaClasses = readList('classes').flatMap(({ heading, className }) => (heading === 'ci' ? [KAFKA_CLASS + className] : []))

describe.each(MUTANTS)('the planted bug "$name"', ({ caughtBy, also = [], ...change }) => {
  test('its text occurs exactly once', () => {
    for (const { file, text, replacement } of [change, ...also]) {
      expect(readFileSync(new URL(file, root), 'utf8').split(text)).toHaveLength(2)
      expect(replacement).not.toBe(text)
    }
    expect(caughtBy in SIMULATIONS || kafkaClasses.includes(caughtBy) || existsSync(new URL(caughtBy, root))).toBe(true)
  })
})

test('all names are different', () => {
  expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length)
})
