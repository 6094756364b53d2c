// Finds out how the program uses its places. Pure. The outputs in a store are not counted for each input if, without faults:
// - ids vanish from it, as from an outbox, or from a row that the next input overwrites;
// - it is written and shows no id, as a sum, or an outbox that is emptied faster than Ottla reads;
// - equal inputs have different counts in it, or it only serves lookups, while another place shows these inputs.
import { isLookup, isStore } from '../dependencies/dependency.ts'
import { CHECKED, kindOfPlace, type Place, placeOf, type Statements, suggestionOf } from '../state/places.ts'
import type { FinalState } from '../state/state.ts'
import { isUsualStore } from './main-place.ts'
import type { Output, RunSettings } from './subject.ts'
import { countsByTopic, kindOf, type Sent, type Tally } from './tally.ts'

/** The stores in which some id has fewer outputs than at the reading before. */
export function shrunkStores(before: readonly Output[], after: readonly Output[]): string[] {
  const byStoreAndId = (outputs: readonly Output[]) =>
    Map.groupBy(
      outputs.filter(({ store }) => store !== undefined),
      ({ id, store }) => `${store} ${id}`,
    )
  const now = byStoreAndId(after)
  return [...new Set([...byStoreAndId(before)].flatMap(([key, old]) => ((now.get(key)?.length ?? 0) < old.length ? old[0]!.store! : [])))]
}

/** @param used  see `Dependency.usedStores` */
export function unsteadyStores(
  judged: readonly Sent[],
  { outputs, byId }: Tally,
  used: readonly string[],
  statements: Statements,
): string[] {
  const reached = [...countsByTopic(outputs).keys()]
  const isResult = (place: string) =>
    !isLookup(place) && (isStore(place) ? isUsualStore(place, statements) : suggestionOf(place, statements) === 'result')
  const varying = [...Map.groupBy(judged, kindOf).values()].flatMap(inputs => {
    const counts = inputs.map(({ id }) => countsByTopic(byId.get(id) ?? []))
    const varies = (place: string) => counts.some(each => each.get(place) !== counts[0]!.get(place))
    const isShown = [...counts[0]!.keys()].some(place => isResult(place) && !varies(place))
    return isShown ? reached.filter(place => isUsualStore(place, statements) && varies(place)) : []
  })
  const lookups = reached.some(isResult) ? reached.filter(isLookup) : []
  return [...new Set([...used.filter(store => !reached.includes(store)), ...varying, ...lookups])]
}

/** The run without faults, as far as the roles depend on it. */
export interface Observed extends FinalState {
  readonly judged: readonly Sent[]
  /** See `Dependency.usedStores`. */
  readonly used: readonly string[]
  /** The places whose outputs are counted for each input. */
  readonly counted: readonly string[]
  /** See `Offsets.consumedTopics`. */
  readonly consumed: readonly string[]
}

export function placesOf({ rows, writes, judged, used, counted, consumed }: Observed, settings: RunSettings): Place[] {
  const written = new Set([...counted, ...rows.map(({ place }) => place), ...used])
  const done = new Set(judged.slice(0, judged.length / 2).map(({ id }) => id))
  const isEmptied = (table: string) => {
    const own = rows.filter(({ place }) => place === table)
    const isDeleted = own.length === 0 || writes.some(({ subject, changes }) => changes[table] && subject.startsWith('DELETE'))
    return isDeleted && !counted.includes(table) && own.every(({ ids }) => ids.length > 0 && !ids.some(id => done.has(id)))
  }
  return [...new Set([...settings.out, ...(settings.hasCheck ? [CHECKED] : []), ...written, ...consumed])].map(name => {
    const isConsumed = kindOfPlace(name) === 'table' ? isEmptied(name) : consumed.includes(name)
    return placeOf(name, { isWritten: written.has(name), isConsumed, showsIds: counted.includes(name) || !written.has(name) }, settings)
  })
}
