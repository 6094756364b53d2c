// Counts the writes that have changed a place, beside those of the reference. Pure.
// A count is evidence only if runs without faults agree on it: batches change the number of writes, and a limit changes who gets one.
import { grouped } from '../../../util/grouped.ts'
import type { FinalState, ReferencePair, StateWrite } from './state.ts'

/** A usual write that was committed less often or more often than without faults. */
export interface Miscount {
  readonly subject: string
  /** Undefined if only the total is known. */
  readonly id: string | undefined
  /** Negative: writes are missing. */
  readonly excess: number
}

export interface WriteCounts {
  readonly miscounts: readonly Miscount[]
  /** The subjects that change the place without faults, and those of them whose number varies for the same inputs. */
  readonly usual: readonly string[]
  readonly uncounted: readonly string[]
  /** The inputs for which the program has changed the place in a way that it has not without faults, such as by marking a failure. */
  readonly handledOtherwise: ReadonlySet<string>
}

export function writeCountsOf(
  place: string,
  o: { readonly actual: FinalState; readonly expected: FinalState; readonly pairs: readonly ReferencePair[] },
): WriteCounts {
  const bySubject = ({ writes }: FinalState) =>
    grouped(
      writes.filter(({ isCommitted, changes }) => isCommitted && changes[place]),
      ({ subject }) => subject,
    )
  const [actual, expected, pairs] = [bySubject(o.actual), bySubject(o.expected), o.pairs.map(pair => pair.map(bySubject))]
  const total = (writes: readonly StateWrite[]) => writes.reduce((sum, { changes }) => sum + changes[place]!, 0)
  const [miscounts, uncounted]: [Miscount[], string[]] = [[], []]
  for (const [subject, usual] of expected) {
    const agree = (measure: (writes: readonly StateWrite[]) => unknown) =>
      pairs.every(pair => new Set(pair.map(run => String(measure(run.get(subject) ?? [])))).size === 1)
    if (!agree(writes => [...new Set(idsOf(writes))])) continue
    const own = actual.get(subject) ?? []
    const isPerInput = [...usual, ...own].every(({ ids }) => ids.length === 1) && agree(idsOf)
    const [ownById, usualById] = [grouped(idsOf(own), String), grouped(idsOf(usual), String)]
    if (isPerInput)
      for (const [id, { length }] of usualById) miscounts.push({ subject, id, excess: (ownById.get(id)?.length ?? 0) - length })
    else if (agree(total)) miscounts.push({ subject, id: undefined, excess: total(own) - total(usual) })
    else uncounted.push(subject)
  }
  const handledOtherwise = new Set([...actual].flatMap(([subject, writes]) => (expected.has(subject) ? [] : idsOf(writes))))
  return { miscounts: miscounts.filter(({ excess }) => excess !== 0), usual: [...expected.keys()], uncounted, handledOtherwise }
}

const idsOf = (writes: readonly StateWrite[]): string[] => writes.flatMap(({ ids }) => ids).sort()

/** The writes that a fault has made fail, and that have not come again. Work that was rolled back may take another path the next time. */
export function droppedWrites(writes: readonly StateWrite[]): StateWrite[] {
  const keysOf = ({ subject, ids, text }: StateWrite) => (ids.length === 0 ? [text] : ids.map(id => `${id} ${subject}`))
  const lastCommit = new Map(writes.flatMap((write, i) => (write.isCommitted ? keysOf(write).map(key => [key, i] as const) : [])))
  const hasComeAfter = (write: StateWrite, index: number) => keysOf(write).every(key => (lastCommit.get(key) ?? -1) > index)
  return writes.filter((write, i) => {
    if (!write.isHit || write.isCommitted || hasComeAfter(write, i)) return false
    const before = writes[i - 1]
    const isOneTransaction = write.ids.length > 0 && before?.isCommitted === false && String(before.ids) === String(write.ids)
    return !(isOneTransaction && hasComeAfter(before, i))
  })
}

/** The places that writes with one of these subjects have changed. */
export function placesChangedBy(subjects: readonly string[], writes: readonly StateWrite[]): string[] {
  return [...new Set(writes.flatMap(({ subject, changes }) => (subjects.includes(subject) ? Object.keys(changes) : [])))]
}
