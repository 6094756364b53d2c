// Counts the requests of each input that have reached a server of `--proxy`, beside those of the reference. Pure.
// Reads count too, so a count means something only for an input whose line of `--check` differs.
import { grouped } from '../../../util/grouped.ts'
import { isRequestSubject } from '../dependencies/tcp/requests.ts'
import type { FinalState, StateWrite } from './state.ts'
import type { Miscount } from './write-counts.ts'

export function requestMiscountsOf(id: string, o: { readonly actual: FinalState; readonly expected: FinalState }): Miscount[] {
  const byServer = ({ writes }: FinalState) =>
    grouped(
      writes.filter(({ subject, ids }) => isRequestSubject(subject) && ids.includes(id)),
      ({ subject }) => subject,
    )
  const actual = byServer(o.actual)
  return [...byServer(o.expected)].flatMap(([subject, usual]) => {
    const excess = excessOf(actual.get(subject) ?? [], usual)
    return excess === 0 ? [] : { subjects: [subject], id, excess }
  })
}

function excessOf(own: readonly StateWrite[], usual: readonly StateWrite[]): number {
  const excess = own.filter(({ isCommitted }) => isCommitted).length - usual.length
  if (own.at(-1)?.isCommitted === false) return Math.min(excess, -1)
  // A new kind of request after a fault may mark the input as failed.
  const hit = own.findLastIndex(({ isHit }) => isHit)
  const known = [...usual, ...own.slice(0, hit + 1)].map(({ text }) => text)
  return hit !== -1 && own.slice(hit + 1).some(({ text }) => !known.includes(text)) ? 0 : excess
}
