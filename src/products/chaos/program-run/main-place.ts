// Tells the usual results of a program from its dead letters. A program that takes only its error path must not pass.
// A *place* is a topic of `--out`, '' for the output of `--check`, or a *store*: a table, or a route of HTTP.
import { counted } from '../../../util/words.ts'
import { isStore, tableOf } from '../dependencies/dependency.ts'
import { hasDependencies, type RunSettings } from './subject.ts'

type Places = Pick<RunSettings, 'out' | 'hasCheck' | 'dependencies'>

export const CHECKED = ''
/** Stands for all stores whose names do not suggest errors, before their names are known. */
export const ANY_STORE = 'a table or a call'

/** Only names that leave no doubt: `payment.failed` and `dead-links` may well hold the usual results. */
const FOR_DEAD_LETTERS = /(^|[._-])((dlt|dlq|dead[._-]?letters?)($|[._-])|dead$)/i
/** Words of a name that suggest an error path, and do not prove it. */
const FOR_ERRORS =
  /^(err(ors?|ored)?|exceptions?|fail(s|ed|ures?)?|invalid|bad|malformed|reject(s|ed)?|retry|retries|poison|quarantined?|parked|parking(lot)?|trash|dead|dlt|dlq)$/i

export const mayHoldErrors = (place: string): boolean =>
  FOR_DEAD_LETTERS.test(place) || place.split(/[^a-zA-Z]|(?<=[a-z])(?=[A-Z])/).some(word => FOR_ERRORS.test(word))

export const isUsualStore = (place: string): boolean => isStore(place) && !mayHoldErrors(place)

/** The first topic whose name does not say that it is for dead letters. Beside stores, the name must not suggest errors either. */
export function mainPlaceOf(places: Places): string {
  const { out, hasCheck } = places
  if (hasDependencies(places)) return out.find(topic => !mayHoldErrors(topic)) ?? (hasCheck ? CHECKED : ANY_STORE)
  return out.find(topic => !FOR_DEAD_LETTERS.test(topic)) ?? (hasCheck ? CHECKED : out[0]!)
}

/** The main place. If its name suggests errors, the first topic with a plain name follows: either may hold the usual results. */
export function mainCandidatesOf(places: Places): string[] {
  return [...new Set([mainPlaceOf(places), ...places.out.filter(topic => !mayHoldErrors(topic)).slice(0, 1)])]
}

/**
 * The places that later inputs must reach. The output of `--check` is always one, because the main place may be a topic for bad lines.
 * @param reached  the places that inputs reach without faults
 */
export function resultPlacesOf(places: Places, reached: readonly string[] = []): string[] {
  const named = mainCandidatesOf(places).filter(place => place !== ANY_STORE)
  return [...new Set([...named, ...(places.hasCheck ? [CHECKED] : []), ...reached.filter(isUsualStore)])]
}

/**
 * The places in which a run without faults must show a result, and has none yet. Beside `--check`, all topics may stay empty.
 * @param counts  the numbers of outputs by place; only places that have some
 */
export function emptyPlacesOf(places: Places, counts: ReadonlyMap<string, number>): string[] {
  const isCheckedOnly = [...counts.keys()].every(place => place === CHECKED || isStore(place))
  const needed = places.hasCheck ? [...(isCheckedOnly ? [] : [mainPlaceOf(places)]), CHECKED] : mainCandidatesOf(places)
  return [...new Set(needed)].filter(place => (place === ANY_STORE ? ![...counts.keys()].some(isUsualStore) : !counts.has(place)))
}

/** Names the empty topics whose names do not suggest errors, as a clause; '' if there are none. They may be meant for the usual results. */
export function untestedText({ out }: Places, counts: ReadonlyMap<string, number>): string {
  const empty = out.filter(topic => !counts.has(topic) && !mayHoldErrors(topic))
  return empty.length === 0 ? '' : `nothing was written to ${empty.join(' or ')}, so outputs there count as dead letters`
}

export const placeName = (place: string): string => (place === CHECKED ? 'the output of --check' : place)

/** Such as "0 outputs in invoices, 50 outputs in orders-dlt". */
export function countsText({ out, hasCheck }: Places, counts: ReadonlyMap<string, number>): string {
  const places = [...out, ...(hasCheck ? [CHECKED] : []), ...[...counts.keys()].filter(isStore)]
  return places.map(place => countText(counts.get(place) ?? 0, place)).join(', ')
}

/** Such as "50 rows in audit". */
export function countText(count: number, place: string): string {
  const table = tableOf(place)
  if (table !== undefined) return `${counted(count, 'row')} in ${table}`
  return isStore(place) ? `${counted(count, 'call')} of ${place}` : `${counted(count, 'output')} in ${placeName(place)}`
}
