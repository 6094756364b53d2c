// Finds the rows in which two states differ, and pairs those that are two forms of one row. Pure.
import { numberOf, valueIn } from './fields.ts'
import { ANY_VALUE } from './noise.ts'
import type { Fields, StateRow } from './state.ts'

/** Plain JSON. */
export interface Difference extends Pick<StateRow, 'place' | 'ids' | 'key'> {
  /** The row after the fault; null if it is missing. */
  readonly actual: Fields | null
  /** The row without faults; null if there is none. */
  readonly expected: Fields | null
  /** The fields that differ. Empty unless both rows exist. */
  readonly changed: readonly string[]
}

/** @param sides  rows without noise (noise.ts) */
export function differencesOf(sides: { readonly actual: readonly StateRow[]; readonly expected: readonly StateRow[] }): Difference[] {
  const unequal = matched(sides.actual, sides.expected, rowText)
  const { pairs, extra, missing } = matched(unequal.extra, unequal.missing, identityOf)
  // A row from before the start that only one run has touched is still as it was in the other.
  return [
    ...pairs.map(([actual, expected]) => differenceOf(expected, actual.fields, expected.fields)),
    ...missing.map(row => differenceOf(row, row.before ?? null, row.fields)),
    ...extra.map(row => differenceOf(row, row.fields, row.before ?? null)),
  ].filter(({ actual, expected, changed }) => actual === null || expected === null || changed.length > 0)
}

export const rowText = ({ place, ids, fields }: StateRow): string => JSON.stringify([place, ids, Object.entries(fields).sort()])

/** A row without a key and without an input, such as the line `alice 1240`, is known by its fields that are no numbers. */
function keyOf({ key, ids, fields }: StateRow): readonly string[] {
  if (key.length + ids.length > 0) return key
  return Object.keys(fields).filter(name => fields[name] !== ANY_VALUE && numberOf(fields[name]!) === undefined)
}

function identityOf(row: StateRow): string {
  return JSON.stringify([row.place, row.ids, keyOf(row).map(name => valueIn(row.fields, name))])
}

function matched(actual: readonly StateRow[], expected: readonly StateRow[], textOf: (row: StateRow) => string) {
  const open = Map.groupBy(expected, textOf)
  const [pairs, extra]: [[StateRow, StateRow][], StateRow[]] = [[], []]
  for (const row of actual) {
    const partner = open.get(textOf(row))?.shift()
    if (partner === undefined) extra.push(row)
    else pairs.push([row, partner])
  }
  return { pairs, extra, missing: [...open.values()].flat() }
}

function differenceOf(row: StateRow, actual: Fields | null, expected: Fields | null): Difference {
  const names = Object.keys({ ...expected, ...actual })
  const changed = actual && expected ? names.filter(name => valueIn(actual, name) !== valueIn(expected, name)) : []
  return { place: row.place, ids: row.ids, key: keyOf(row), actual, expected, changed }
}
