// Tells the usual results of a program from its dead letters. A program that takes only its error path must not pass.
// A *place* is a topic of `--out`, or '' for the output of `--check`.
import { counted } from '../../../util/words.ts'
import type { RunSettings } from './subject.ts'

type Places = Pick<RunSettings, 'out' | 'hasCheck'>

export const CHECKED = ''

/** Only names that leave no doubt: `payment.failed` and `dead-links` may well hold the usual results. */
const FOR_DEAD_LETTERS = /(^|[._-])((dlt|dlq|dead[._-]?letters?)($|[._-])|dead$)/i
/** Words of a name that suggest an error path, and do not prove it. */
const FOR_ERRORS =
  /^(err(ors?|ored)?|exceptions?|fail(s|ed|ures?)?|invalid|bad|malformed|reject(s|ed)?|retry|retries|poison|quarantined?|parked|parking(lot)?|trash|dead|dlt|dlq)$/i

const mayHoldErrors = (topic: string): boolean =>
  FOR_DEAD_LETTERS.test(topic) || topic.split(/[\d._-]|(?<=[a-z])(?=[A-Z])/).some(word => FOR_ERRORS.test(word))

/** The first topic whose name does not say that it is for dead letters. */
export function mainPlaceOf({ out, hasCheck }: Places): string {
  return out.find(topic => !FOR_DEAD_LETTERS.test(topic)) ?? (hasCheck ? CHECKED : out[0]!)
}

/** The main place. If its name suggests errors, the first topic with a plain name follows: either may hold the usual results. */
export function mainCandidatesOf(places: Places): string[] {
  return [...new Set([mainPlaceOf(places), ...places.out.filter(topic => !mayHoldErrors(topic)).slice(0, 1)])]
}

/** The places that later inputs must reach. The output of `--check` is always one, because the main place may be a topic for bad lines. */
export function resultPlacesOf(places: Places): string[] {
  return [...new Set([...mainCandidatesOf(places), ...(places.hasCheck ? [CHECKED] : [])])]
}

/**
 * The places in which a run without faults must show a result, and has none yet. Beside `--check`, all topics may stay empty.
 * @param counts  the numbers of outputs by place; only places that have some
 */
export function emptyPlacesOf(places: Places, counts: ReadonlyMap<string, number>): string[] {
  const isCheckedOnly = [...counts.keys()].every(place => place === CHECKED)
  const needed = places.hasCheck ? [...(isCheckedOnly ? [] : [mainPlaceOf(places)]), CHECKED] : mainCandidatesOf(places)
  return [...new Set(needed)].filter(place => !counts.has(place))
}

/** Names the empty topics whose names do not suggest errors, as a clause; '' if there are none. They may be meant for the usual results. */
export function untestedText({ out }: Places, counts: ReadonlyMap<string, number>): string {
  const empty = out.filter(topic => !counts.has(topic) && !mayHoldErrors(topic))
  return empty.length === 0 ? '' : `nothing was written to ${empty.join(' or ')}, so outputs there count as dead letters`
}

export const placeName = (place: string): string => (place === CHECKED ? 'the output of --check' : place)

/** Such as "0 outputs in invoices, 50 outputs in orders-dlt". */
export function countsText({ out, hasCheck }: Places, counts: ReadonlyMap<string, number>): string {
  const places = [...out, ...(hasCheck ? [CHECKED] : [])]
  return places.map(place => `${counted(counts.get(place) ?? 0, 'output')} in ${placeName(place)}`).join(', ')
}
