// The evidence of the wire: which writes are missing or repeated, beside those of the reference. Pure.
// A count is evidence only if runs without faults agree on it: batches change the number of writes, and a limit changes who gets one.
import { isRequestSubject } from '../dependencies/tcp/requests.ts'
import type { Comparison, FinalState, StateWrite } from './state.ts'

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

export function writeCountsOf(place: string, o: Comparison): WriteCounts {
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
  const groups = [
    ...Map.groupBy(usual, subject => (hasSameInputs([subject]) && !o.views.get(place)?.totalsBy ? subject : '')).values(),
  ].filter(hasSameInputs)
  const [miscounts, uncounted]: [Miscount[], string[]] = [[], []]
  for (const subjects of groups) {
    const [own, wanted] = [among(subjects, actual), among(subjects, expected)]
    const ownById = Map.groupBy(idsOf(own), String)
    if ([...own, ...wanted].every(({ ids }) => ids.length === 1) && agree(subjects, idsOf))
      for (const [id, { length }] of Map.groupBy(idsOf(wanted), String))
        miscounts.push({ subjects, id, excess: (ownById.get(id)?.length ?? 0) - length })
    else if (agree(subjects, total)) miscounts.push({ subjects, id: undefined, excess: total(own) - total(wanted) })
    else uncounted.push(...subjects)
  }
  const counted = groups.flat().filter(subject => !uncounted.includes(subject))
  const isComplete = usual.length > 0 && uncounted.length === 0
  return { miscounts: miscounts.filter(({ excess }) => excess !== 0), counted, isComplete }
}

const idsOf = (writes: readonly StateWrite[]): string[] => writes.flatMap(({ ids }) => ids).sort()

/** For a server of `--proxy`. Reads count too, so a count means something only for an input whose line of `--check` differs. */
export function requestMiscountsOf(id: string, { actual, expected }: Comparison): Miscount[] {
  const requests = ({ writes }: FinalState) => writes.filter(({ subject, ids }) => isRequestSubject(subject) && ids.includes(id))
  return [...Map.groupBy(requests(expected), ({ subject }) => subject)].flatMap(([subject, usual]) => {
    const own = requests(actual).filter(each => each.subject === subject)
    const excess = Math.min(own.filter(each => each.isCommitted).length - usual.length, own.at(-1)?.isCommitted === false ? -1 : Infinity)
    return excess === 0 ? [] : { subjects: [subject], id, excess }
  })
}

/** A COMMIT whose response was lost has not failed. */
export const hasFailed = ({ isHit, isCommitted }: StateWrite): boolean => isHit && !isCommitted

/** The failed writes that no later one repeats: for the same inputs, or else with the same values. It needs no reference. */
export function unrepeatedWrites(writes: Writes): StateWrite[] {
  const keysOf = ({ subject, ids, text }: StateWrite) => (ids.length === 0 ? [text] : ids.map(id => `${id} ${subject}`))
  const last = new Map(writes.flatMap((write, i) => (write.isCommitted ? [write.text, ...keysOf(write)].map(key => [key, i]) : [])))
  const comesAgain = (index: number): boolean => {
    const [write, before] = [writes[index]!, writes[index - 1]]
    // A transaction that was rolled back may take another path the next time.
    const isOneTransaction = write.ids.length > 0 && before?.isCommitted === false && String(before.ids) === String(write.ids)
    const isSame = keysOf(write).every(key => (last.get(key) ?? -1) > index)
    return isSame || (isOneTransaction && before.subject !== write.subject && comesAgain(index - 1))
  }
  return writes.filter((write, i) => hasFailed(write) && !comesAgain(i))
}

/**
 * Follows a failed write by the inputs that get such a write in the reference. A write without an id is first tied to its transaction,
 * and then to the write before it or after it, if all references agree on that. Example: each order has INSERT (id) · UPDATE (no id).
 * After INSERT 7 · UPDATE fails · INSERT 8 · UPDATE, order 7 lacks its UPDATE, even if the next one has the same values.
 * @returns undefined if nothing ties the write to an input, as for that of a timer
 */
export function cameAgain(failed: StateWrite, place: string, { miscounts, counted }: WriteCounts, o: Comparison): boolean | undefined {
  const { subject, ids } = failed
  const later = o.actual.writes.slice(o.actual.writes.indexOf(failed)).filter(each => each.isCommitted && each.ids.includes(ids[0]!))
  const isShort = miscounts.some(({ subjects, excess, id }) => excess < 0 && subjects.includes(subject) && (!id || ids.includes(id)))
  // The second attempt may be another statement, such as an INSERT after a COPY. Or it goes as other inputs do, such as a declined one.
  if (later.some(write => write.changes[place] && isUnusual(write, o)) || (!isShort && isUsualPath(later, o.expected.writes))) return true
  if (ids.length === 0 && isShort) return false
  const isCounted = counted.includes(subject)
  for (const side of ids.length > 0 || (isCounted && !o.hasRedelivery) ? [0] : [0, -1, 1]) {
    const inputsIn = ({ writes }: FinalState) => inputsOf(subject, writes, side)
    const isSteady = o.pairs.every(([first, second]) => String(inputsIn(first)) === String(inputsIn(second)))
    const [done, wanted] = [Map.groupBy(inputsIn(o.actual), String), Map.groupBy(inputsIn(o.expected), String)]
    const isDone = (id: string) =>
      o.dead.has(id) || (done.get(id)?.length ?? 0) >= Math.min(wanted.get(id)?.length ?? 0, isSteady ? Infinity : 1)
    if (ids.length > 0 || (isSteady && wanted.size > 0)) return (ids.length > 0 ? ids : [...wanted.keys()]).every(isDone)
  }
  return isCounted || !unrepeatedWrites(o.actual.writes).includes(failed) || undefined
}

/** The input of each committed write with this subject. @param side  one without ids takes those before it (-1), after it (1), or none */
function inputsOf(subject: string, writes: Writes, side: number): string[] {
  let near: readonly string[] = []
  const inputs = (side > 0 ? writes.toReversed() : writes).flatMap(write => {
    if (write.ids.length > 0 || side === 0) near = write.ids
    return write.isCommitted && write.subject === subject ? near : []
  })
  return inputs.sort()
}

function isUsualPath(own: Writes, usual: Writes): boolean {
  const pathOf = (writes: Writes) => String([...new Set(writes.map(({ subject }) => subject))].sort())
  return own.length > 0 && [...new Set(idsOf(usual))].some(id => pathOf(usual.filter(({ ids }) => ids.includes(id))) === pathOf(own))
}

/** True for a kind of write that the reference does not have. */
export const isUnusual = ({ subject }: StateWrite, { expected }: Comparison): boolean =>
  !expected.writes.some(each => each.subject === subject)

/** The places that writes with one of these subjects have changed. */
export function placesChangedBy(subjects: readonly string[], writes: readonly StateWrite[]): string[] {
  return [...new Set(writes.flatMap(({ subject, changes }) => (subjects.includes(subject) ? Object.keys(changes) : [])))]
}
