// Counts the writes that have changed a place, beside those of the reference. Pure.
// A count is evidence only if runs without faults agree on it: batches change the number of writes, and a limit changes who gets one.
import { grouped } from '../../../util/grouped.ts'
import type { Views } from './noise.ts'
import type { FinalState, ReferencePair, StateWrite } from './state.ts'

/** A usual write that was committed less often or more often than without faults. */
export interface Miscount {
  /** Most often one. */
  readonly subjects: readonly string[]
  /** Undefined if only the total is known. */
  readonly id: string | undefined
  /** Negative: writes are missing. */
  readonly excess: number
}

export interface WriteCounts {
  readonly miscounts: readonly Miscount[]
  /** The subjects whose counts are evidence. */
  readonly counted: readonly string[]
  /** False if the wire shows no writes to the place, or if their number varies for the same inputs. */
  readonly isComplete: boolean
}

type Writes = readonly StateWrite[]

export function writeCountsOf(
  place: string,
  o: { readonly actual: FinalState; readonly expected: FinalState; readonly pairs: readonly ReferencePair[]; readonly views: Views },
): WriteCounts {
  const changing = ({ writes }: FinalState) => writes.filter(({ isCommitted, changes }) => isCommitted && changes[place])
  const [actual, expected, pairs] = [changing(o.actual), changing(o.expected), o.pairs.map(pair => pair.map(changing))]
  const among = (subjects: readonly string[], writes: Writes) => writes.filter(({ subject }) => subjects.includes(subject))
  const agree = (subjects: readonly string[], measure: (writes: Writes) => unknown) =>
    pairs.every(pair => new Set(pair.map(run => String(measure(among(subjects, run))))).size === 1)
  const hasSameInputs = (subjects: readonly string[]) => {
    const wanted = new Set(idsOf(among(subjects, expected)))
    const hasOthers = wanted.size > 0 && among(subjects, actual).some(({ ids }) => ids.length === 1 && !wanted.has(ids[0]!))
    return !hasOthers && agree(subjects, writes => [...new Set(idsOf(writes))])
  }
  const total = (writes: Writes) => writes.reduce((sum, { changes }) => sum + changes[place]!, 0)
  const usual = [...new Set(expected.map(({ subject }) => subject))]
  // The first input of an account or a time window inserts its row, and the others update it. Such writes are counted together.
  const groups = [...grouped(usual, subject => (hasSameInputs([subject]) && !o.views.get(place)?.totalsBy ? subject : '')).values()].filter(
    hasSameInputs,
  )
  const [miscounts, uncounted]: [Miscount[], string[]] = [[], []]
  for (const subjects of groups) {
    const [own, wanted] = [among(subjects, actual), among(subjects, expected)]
    const ownById = grouped(idsOf(own), String)
    if ([...own, ...wanted].every(({ ids }) => ids.length === 1) && agree(subjects, idsOf))
      for (const [id, { length }] of grouped(idsOf(wanted), String))
        miscounts.push({ subjects, id, excess: (ownById.get(id)?.length ?? 0) - length })
    else if (agree(subjects, total)) miscounts.push({ subjects, id: undefined, excess: total(own) - total(wanted) })
    else uncounted.push(...subjects)
  }
  const counted = groups.flat().filter(subject => !uncounted.includes(subject))
  const isComplete = usual.length > 0 && uncounted.length === 0
  return { miscounts: miscounts.filter(({ excess }) => excess !== 0), counted, isComplete }
}

const idsOf = (writes: readonly StateWrite[]): string[] => writes.flatMap(({ ids }) => ids).sort()

/** The writes that a fault has made fail, and that have not come again. Work that was rolled back may take another path the next time. */
export function droppedWrites(writes: readonly StateWrite[]): StateWrite[] {
  const keysOf = ({ subject, ids, text }: StateWrite) => (ids.length === 0 ? [text] : ids.map(id => `${id} ${subject}`))
  const committed = writes.flatMap((write, i) => (write.isCommitted ? [write.text, ...keysOf(write)].map(key => [key, i] as const) : []))
  const lastCommit = new Map(committed)
  const comesAgain = (index: number): boolean => {
    const [write, before] = [writes[index]!, writes[index - 1]]
    const isOneTransaction = write.ids.length > 0 && before?.isCommitted === false && String(before.ids) === String(write.ids)
    const isSame = keysOf(write).every(key => (lastCommit.get(key) ?? -1) > index)
    return isSame || (isOneTransaction && before.subject !== write.subject && comesAgain(index - 1))
  }
  return writes.filter(({ isHit, isCommitted }, i) => isHit && !isCommitted && !comesAgain(i))
}

/** The places that writes with one of these subjects have changed. */
export function placesChangedBy(subjects: readonly string[], writes: readonly StateWrite[]): string[] {
  return [...new Set(writes.flatMap(({ subject, changes }) => (subjects.includes(subject) ? Object.keys(changes) : [])))]
}
