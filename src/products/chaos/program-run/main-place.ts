// Tells the usual results of a program from its dead letters. A program that takes only its error path must not pass.
// These rules hold before the roles of the places are known (src/products/chaos/state/places.ts), so they go by the names.
import { isStore } from '../dependencies/dependency.ts'
import { CHECKED, countText, type Statements, suggestionOf } from '../state/places.ts'
import { hasDependencies, type RunSettings } from './subject.ts'

type Places = Pick<RunSettings, 'out' | 'hasCheck' | 'dependencies'> & Statements

/** Stands for all stores whose names do not suggest errors, before their names are known. */
export const ANY_STORE = 'a table or a call'

export const isUsualStore = (place: string, statements: Statements): boolean =>
  isStore(place) && ['result', 'queue'].includes(suggestionOf(place, statements))

const plainTopicsOf = (places: Places): string[] => places.out.filter(topic => suggestionOf(topic, places) === 'result')

/** The first topic whose name does not say that it is for dead letters. Beside stores, the name must not suggest errors either. */
export function mainPlaceOf(places: Places): string {
  const { out, hasCheck } = places
  if (hasDependencies(places)) return plainTopicsOf(places)[0] ?? (hasCheck ? CHECKED : ANY_STORE)
  return out.find(topic => ['result', 'errors'].includes(suggestionOf(topic, places))) ?? (hasCheck ? CHECKED : out[0]!)
}

/** The main place. If its name suggests errors, the first topic with a plain name follows: either may hold the usual results. */
export function mainCandidatesOf(places: Places): string[] {
  return [...new Set([mainPlaceOf(places), ...plainTopicsOf(places).slice(0, 1)])]
}

/**
 * The places that later inputs must reach. The output of `--check` is always one, because the main place may be a topic for bad lines.
 * @param reached  the places that inputs reach without faults
 */
export function resultPlacesOf(places: Places, reached: readonly string[] = []): string[] {
  const named = mainCandidatesOf(places).filter(place => place !== ANY_STORE)
  return [...new Set([...named, ...(places.hasCheck ? [CHECKED] : []), ...reached.filter(place => isUsualStore(place, places))])]
}

/**
 * The places in which a run without faults must show a result, and has none yet. Beside `--check`, all topics may stay empty.
 * @param counts  the numbers of outputs by place; only places that have some
 */
export function emptyPlacesOf(places: Places, counts: ReadonlyMap<string, number>): string[] {
  const isCheckedOnly = [...counts.keys()].every(place => place === CHECKED || isStore(place))
  const needed = places.hasCheck ? [...(isCheckedOnly ? [] : [mainPlaceOf(places)]), CHECKED] : mainCandidatesOf(places)
  return [...new Set(needed)].filter(place =>
    place === ANY_STORE ? ![...counts.keys()].some(each => isUsualStore(each, places)) : !counts.has(place),
  )
}

/** Names the empty topics whose names do not suggest errors, as a clause; '' if there are none. They may be meant for the usual results. */
export function untestedText(places: Places, isForDeadLetters: (topic: string) => boolean): string {
  const empty = plainTopicsOf(places).filter(isForDeadLetters)
  return empty.length === 0 ? '' : `nothing was written to ${empty.join(' or ')}, so outputs there count as dead letters`
}

/** Such as "0 outputs in invoices, 50 outputs in orders-dlt". */
export function countsText({ out, hasCheck }: Places, counts: ReadonlyMap<string, number>): string {
  const places = [...out, ...(hasCheck ? [CHECKED] : []), ...[...counts.keys()].filter(isStore)]
  return places.map(place => countText(counts.get(place) ?? 0, place)).join(', ')
}
