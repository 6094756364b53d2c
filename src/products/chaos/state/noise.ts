// Finds the part of a state that is the same in runs without faults. All the rest is noise, such as times and random keys. Pure.
//
// Rows need not be matched for that. Fields join one by one, for as long as both runs of each pair still have the same bag of rows.
// Example: one run has (order 1, paid, serial 1), (order 2, paid, serial 2), and the other has the serials the other way round.
// The input and the status join. With the serial, the bags would differ, so it is noise.
import { numberOf, rounded, valueIn } from './fields.ts'
import { isIgnored, kindOfPlace, type Statements } from './places.ts'
import type { Fields, ReferencePair, StateRow } from './state.ts'

/** How the rows of one place are compared. */
export interface View {
  /** True for sums in a topic: the number of intermediate values depends on caches, so only the last record of each key counts. */
  readonly isLastOfKey: boolean
  /** For time windows and batches, whose number varies: the rows that agree in these fields become one, with the sums of their numbers. */
  readonly totalsBy: readonly string[] | undefined
  /** False if it varies which input a row belongs to. */
  readonly hasOwners: boolean
  /** `time` and `value`: it only counts whether the field is set. `all`: even that varies. */
  readonly noise: ReadonlyMap<string, 'time' | 'value' | 'all'>
}

/** By place. Null if nothing in it is steady. */
export type Views = ReadonlyMap<string, View | null>

export interface Viewing extends Statements {
  /** The time of day of the runs, in milliseconds since 1970. */
  readonly wallMs: number
}

/** The rows of one place in each run. Runs 0 and 1 are a pair, 2 and 3 the next one. */
type Runs = readonly (readonly StateRow[])[]

const PLAIN: View = { isLastOfKey: false, totalsBy: undefined, hasOwners: true, noise: new Map() }
/** Stands for the value of a field that is noise. */
export const ANY_VALUE = '(any)'
/** Two runs may fall into the same minute or day. So a time this near to them is noise in any case. */
const NEAR_MS = 2 * 86_400_000
/** Fewer numbers in a row may be those of the sample's accounts. */
const LEAST_SEQUENCE = 12

export function viewsOf(pairs: readonly ReferencePair[], viewing: Viewing): Views {
  const runs = pairs.flat().map(({ rows }) => Map.groupBy(rows, ({ place }) => place))
  const places = [...new Set(runs.flatMap(run => [...run.keys()]))]
  const runsOf = (place: string) => runs.map(run => run.get(place) ?? [])
  return new Map(places.map(place => [place, viewOf(runsOf(place), viewing)]))
}

function viewOf(given: Runs, viewing: Viewing): View | null {
  const { place, key } = given.flat()[0]!
  const isShared = given.flat().every(({ ids }) => ids.length === 0)
  const isLastOfKey = kindOfPlace(place) === 'topic' && isShared && !areEvents(given)
  const runs = isLastOfKey ? given.map(lastOfKeys) : given
  const names = namesOf(runs)
  const times = names.filter(name => runs.flat().some(({ fields }) => isRecent(valueIn(fields, name), viewing.wallMs)))
  const plain = isSteady(runs, () => '') ? { ...steadyPartOf(runs, times), isLastOfKey } : null
  const isLabel = (name: string) => key.includes(name) || runs.flat().every(({ fields }) => numberOf(valueIn(fields, name)) === undefined)
  const hasSameValues = (name: string) => areEqualInPairs(runs.map(rows => [...new Set(rows.map(row => `${valueIn(row.fields, name)}`))]))
  const totalsBy = names.filter(name => !times.includes(name) && isLabel(name) && hasSameValues(name))
  const totals = runs.map(rows => totalsOf(rows, totalsBy))
  const inKey = key.filter(name => (isLastOfKey ? plain?.noise.has(name) : times.includes(name)))
  // Without a key, a window shows as a time in a place that has few rows for many inputs.
  const hasWindows = inKey.length > 0 || (key.length === 0 && times.length > 0 && runs[0]!.length <= 2 * totals[0]!.length)
  if (!isShared || (plain !== null && !hasWindows) || !isSteady(totals, () => '')) return plain
  const [steady, added] = [steadyPartOf(totals, times), namesOf(totals)]
  if (added.every(name => totalsBy.includes(name) || steady.noise.has(name))) return inKey.length > 0 ? null : plain
  const dropped = names.filter(name => !added.includes(name)).map(name => [name, 'time'] as const)
  return { ...steady, noise: new Map([...dropped, ...steady.noise]), isLastOfKey, totalsBy }
}

/** Events without ids repeat as the lines of the sample do, and each of them counts. A sum has a new value each time. */
function areEvents(runs: Runs): boolean {
  if (!isSteady(runs, () => '')) return false
  const { noise } = steadyPartOf(runs, [])
  const names = namesOf(runs).filter(name => !noise.has(name))
  const isSumNoise = [...noise.keys()].some(name => isSteady(runs.map(lastOfKeys), ({ fields }) => `${valueIn(fields, name)}`))
  return !isSumNoise && new Set(runs[0]!.map(({ fields }) => valuesText(fields, names))).size <= runs[0]!.length / 2
}

function steadyPartOf(runs: Runs, times: readonly string[]): View {
  let texts = runs.map(rows => rows.map(() => ''))
  const joins = (textOf: (row: StateRow) => unknown) => {
    const longer = runs.map((rows, run) => rows.map((row, i) => `${texts[run]![i]}${JSON.stringify(textOf(row))}`))
    if (!areEqualInPairs(longer)) return false
    texts = longer
    return true
  }
  const hasOwners = joins(({ ids }) => ids.toSorted())
  const noise = new Map<string, 'time' | 'value' | 'all'>()
  for (const name of namesOf(runs)) {
    const isTime = times.includes(name)
    // A sequence has gaps only after a fault. Without inputs to tie its numbers to, no order of the references would show it.
    const isSequence = runs.every(rows => rows.length >= LEAST_SEQUENCE && rows[0]!.ids.length === 0 && isSerial(name, rows))
    if (!isTime && !isSequence && joins(({ fields }) => comparable(valueIn(fields, name)))) continue
    noise.set(name, !joins(({ fields }) => valueIn(fields, name) === null) ? 'all' : isTime ? 'time' : 'value')
  }
  return { ...PLAIN, hasOwners, noise }
}

/** Fields that count the rows come last. They have the same bag in any order, and would push out the fields that matter. */
function namesOf(runs: Runs): string[] {
  const names = [...new Set(runs.flat().flatMap(({ fields }) => Object.keys(fields)))]
  return [...new Set([...names.filter(name => !isSerial(name, runs[0]!)), ...names])]
}

/** True if the last number in the field counts the new rows. */
function isSerial(name: string, rows: readonly StateRow[]): boolean {
  const numbers = rows.map(({ fields }) => Number(valueIn(fields, name)?.match(/\d+/g)?.at(-1))).sort((a, b) => a - b)
  return rows.every(({ before }) => before === undefined) && numbers.every((number, i) => number === numbers[0]! + i)
}

const isSteady = (runs: Runs, textOf: (row: StateRow) => string): boolean => areEqualInPairs(runs.map(rows => rows.map(textOf)))

function areEqualInPairs(bags: readonly (readonly string[])[]): boolean {
  const texts = bags.map(bag => `${bag.length} ${bag.toSorted().join()}`)
  return texts.every((text, run) => run % 2 === 0 || text === texts[run - 1])
}

/** Takes a date of ISO 8601, and seconds or milliseconds since 1970, also within a longer text. */
export function isRecent(value: string | null, wallMs: number): boolean {
  const [found] = /\d{4}-\d\d-\d\d|(?<![\w.])[12](\d{9}|\d{12})\b/.exec(value ?? '') ?? []
  if (found === undefined) return false
  return Math.abs((found.includes('-') ? Date.parse(found) : Number(found.padEnd(13, '0'))) - wallMs) < NEAR_MS
}

/** The rows as they are compared: without noise, without the fields of `--ignore`, and without fields that are not set. */
export function viewed(rows: readonly StateRow[], views: Views, statements: Statements): StateRow[] {
  return [...Map.groupBy(rows, ({ place }) => place)].flatMap(([place, all]) => {
    // In a place that the references left empty, a row without an input may come from a slow timer.
    const view = views.has(place) ? views.get(place) : all.every(({ ids }) => ids.length > 0) && PLAIN
    if (!view) return []
    const last = view.isLastOfKey ? lastOfKeys(all) : all
    const names = [...new Set(last.flatMap(({ fields, before }) => Object.keys({ ...fields, ...before })))]
    const kept = names.filter(name => view.noise.get(name) !== 'all' && !isIgnored(place, name, statements))
    const steady = (fields: Fields): Fields =>
      Object.fromEntries(
        kept
          .filter(name => valueIn(fields, name) !== null)
          .map(name => [name, view.noise.has(name) ? ANY_VALUE : comparable(fields[name]!)]),
      )
    return (view.totalsBy ? totalsOf(last, view.totalsBy) : last).map(({ ids, fields, key, before }) => ({
      place,
      ids: view.hasOwners ? ids.toSorted() : [],
      fields: steady(fields),
      key: key.every(name => kept.includes(name) && !view.noise.has(name)) ? key : [],
      ...(before && { before: steady(before) }),
    }))
  })
}

const comparable = (value: string | null): string | null =>
  value !== null && /^-?\d+\.\d{9,}$/.test(value) ? String(rounded(Number(value))) : value

const valuesText = (fields: Fields, names: readonly string[]): string => JSON.stringify(names.map(name => valueIn(fields, name)))

export function lastOfKeys(rows: readonly StateRow[]): StateRow[] {
  return [...new Map(rows.map(row => [valuesText(row.fields, row.key), row])).values()]
}

function totalsOf(rows: readonly StateRow[], by: readonly string[]): StateRow[] {
  return [...Map.groupBy(rows, ({ fields }) => valuesText(fields, by)).values()].map(group => {
    const { place, fields, key } = group[0]!
    const entries = Object.entries(fields).flatMap(([name, value]) => {
      if (by.includes(name)) return [[name, value]]
      return numberOf(value) === undefined || key.includes(name) ? [] : [[name, String(totalOf(group, name))]]
    })
    return { place, ids: [], fields: Object.fromEntries(entries), key: by }
  })
}

/** The amount that the program has added to a field, in all these rows together. */
export function totalOf(rows: readonly StateRow[], name: string): number {
  const numberIn = (fields: Fields = {}) => numberOf(valueIn(fields, name)) ?? 0
  return rounded(rows.reduce((sum, { fields, before }) => sum + numberIn(fields) - numberIn(before), 0))
}
