// Decides which tables and routes of HTTP can be judged. Pure. A store is left out if, without faults:
// - ids vanish from it, as from an outbox, or from a row that the next input overwrites;
// - it is written and shows no id, as a sum, or an outbox that is emptied faster than Ottla reads;
// - equal inputs have different counts in it, or it only serves lookups, while another place shows these inputs.
import { isLookup, isStore } from '../dependencies/dependency.ts'
import { isUsualStore, mayHoldErrors } from './main-place.ts'
import type { Output } from './subject.ts'
import { countsByTopic, grouped, kindOf, type Sent, type Tally } from './tally.ts'

/** The stores in which some id has fewer outputs than at the reading before. */
export function shrunkStores(before: readonly Output[], after: readonly Output[]): string[] {
  const byStoreAndId = (outputs: readonly Output[]) =>
    grouped(
      outputs.filter(({ store }) => store !== undefined),
      ({ id, store }) => `${store} ${id}`,
    )
  const now = byStoreAndId(after)
  return [...new Set([...byStoreAndId(before)].flatMap(([key, old]) => ((now.get(key)?.length ?? 0) < old.length ? old[0]!.store! : [])))]
}

/** @param used  see `Dependency.usedStores` */
export function unsteadyStores(judged: readonly Sent[], { outputs, byId }: Tally, used: readonly string[]): string[] {
  const reached = [...countsByTopic(outputs).keys()]
  const isResult = (place: string) => !isLookup(place) && !mayHoldErrors(place)
  const varying = [...grouped(judged, kindOf).values()].flatMap(inputs => {
    const counts = inputs.map(({ id }) => countsByTopic(byId.get(id) ?? []))
    const varies = (place: string) => counts.some(each => each.get(place) !== counts[0]!.get(place))
    const isShown = [...counts[0]!.keys()].some(place => isResult(place) && !varies(place))
    return isShown ? reached.filter(place => isUsualStore(place) && varies(place)) : []
  })
  const lookups = reached.some(isResult) ? reached.filter(isLookup) : []
  return [...new Set([...used.filter(store => !reached.includes(store)), ...varying, ...lookups])]
}

/** True for a store in which an input may wait for a relay that runs only now and then. */
export const isQueue = (place: string): boolean => isStore(place) && /(out|in)_?box|queue|jobs|event_publication/i.test(place)
