// Recognizes results that hold no ids, such as a balance or a count by key. Only a comparison can judge them.

import { isStore } from '../dependencies/dependency.ts'
import { differencesOf, rowText } from '../state/differences.ts'
import { numberOf } from '../state/fields.ts'
import { lastOfKeys } from '../state/noise.ts'
import { kindOfPlace, suggestionOf } from '../state/places.ts'
import type { Fields, StateRow } from '../state/state.ts'
import { ANY_STORE } from './main-place.ts'
import type { References } from './references.ts'
import type { Testbed } from './testbed.ts'
import { QUIET_MS } from './verdict.ts'

const POLL_MS = 500

/**
 * For the run without faults. A place holds sums if it changes, and still shows no id long after the program has passed its first input.
 * @returns a function that is given the places without a result, and returns their sums if all have some
 */
export function watchForSums({ ledger, offsets, settings, nowMs }: Testbed): (empty: readonly string[]) => string[] | undefined {
  const textsOf = () => {
    const shared = ledger.state().rows.filter(({ ids, place }) => ids.length === 0 || ledger.shrunk.has(place))
    return new Map([...Map.groupBy(shared, ({ place }) => place)].map(([place, rows]) => [place, rows.map(rowText).sort().join()]))
  }
  const [earlier, changing] = [textsOf(), new Set<string>()]
  let [polledMs, passedMs]: [number, number | undefined] = [0, undefined]
  return empty => {
    if (nowMs() - polledMs < POLL_MS) return undefined
    polledMs = nowMs()
    for (const [place, text] of textsOf()) if (text !== earlier.get(place)) changing.add(place)
    if (ledger.tally.inputs.slice(0, 1).some(({ place }) => offsets.isPassed(place))) passedMs ??= nowMs()
    const sums = empty.map(goal =>
      [...changing].filter(place => (goal === ANY_STORE ? isStore(place) && suggestionOf(place, settings) === 'result' : place === goal)),
    )
    // Beside a sum in one table, ids may still come to another.
    const waitMs = empty.includes(ANY_STORE) ? QUIET_MS.held : QUIET_MS.filtered
    return passedMs !== undefined && nowMs() - passedMs > waitMs && sums.every(({ length }) => length > 0) ? sums.flat() : undefined
  }
}

/**
 * A heartbeat, or an error message for each input, is no result.
 * @param larger  the state after more input than the first pair of references has had
 */
export function followsInput(place: string, larger: readonly StateRow[], { habits, pair }: References): boolean {
  const isTopic = kindOfPlace(place) === 'topic'
  const rowsOf = (rows: readonly StateRow[]) => {
    const steady = habits.steady(rows.flatMap(row => (row.place === place ? { ...row, ids: [] } : [])))
    return isTopic ? lastOfKeys(steady) : steady
  }
  const differences = differencesOf({ actual: rowsOf(larger), expected: rowsOf(pair[0].rows) })
  const hasNumber = (fields: Fields | null) => Object.values(fields ?? {}).some(value => numberOf(value) !== undefined)
  return differences.some(({ changed, actual }) => changed.length > 0 || (!isTopic && hasNumber(actual)))
}
