// Says of each difference whether a missing or a repeated write explains it. Pure.
// A difference alone proves no harm: a correct program may count its attempts, or depend on the order of its partitions.
import { grouped } from '../../../util/grouped.ts'
import { type Difference, differencesOf, rowText } from './differences.ts'
import { numberOf, valueIn } from './fields.ts'
import { totalOf, type Views, viewed } from './noise.ts'
import { isIgnored, kindOfPlace, type Statements, suggestsErrors } from './places.ts'
import { requestMiscountsOf } from './request-counts.ts'
import type { FinalState, ReferencePair, StateRow, StateWrite } from './state.ts'
import { droppedWrites, type Miscount, placesChangedBy, type WriteCounts, writeCountsOf } from './write-counts.ts'

export interface Comparison {
  readonly actual: FinalState
  /** The reference for the same input. */
  readonly expected: FinalState
  /** The first pair has fewer inputs than `expected`, so it shows in which direction a sum grows. */
  readonly pairs: readonly ReferencePair[]
  readonly views: Views
  readonly statements: Statements
  /** The inputs whose duplicates the ids have shown already. */
  readonly twice: readonly string[]
  /** True if the program was given an input more than once. */
  readonly hasRedelivery: boolean
  /** True if an input that the reference lacks may have been done in part, such as a dead letter. */
  readonly hasPartialInputs: boolean
  /** True if a program that has only sums was started again. It may have committed input that it had added only in its memory. */
  readonly mayHaveLostMemory: boolean
  /** The topics to which a write has failed. */
  readonly failedTopics: readonly string[]
}

export interface Finding extends Difference {
  readonly evidence: 'missing' | 'repeated' | 'none'
  /** True if the row holds a value that the reference has written too, and then replaced. */
  readonly isStale: boolean
  /** The writes that are the evidence, if they could be counted. */
  readonly miscounts: readonly Miscount[]
}

/** The rows of one place without noise. `smaller` is from the reference with fewer inputs. */
type Rows = Readonly<Record<'actual' | 'expected' | 'smaller', readonly StateRow[]>>

/** One place in which the states differ. */
interface Scene {
  readonly comparison: Comparison
  readonly rows: Rows
  readonly counts: WriteCounts
  /** The inputs that the program has handled in another way than without faults. See `marksFailure`. */
  readonly marked: ReadonlySet<string>
}

const WORST_FIRST: readonly Finding['evidence'][] = ['missing', 'repeated', 'none']
/** A count of attempts grows by a repeated write, exactly as a sum does. In a row that inputs share, only its name tells. */
const COUNTS_ATTEMPTS = /attempt|retr(y|ie)|redeliver|delivery_?count|duplicate|(^|[^a-z])(tries|version$)/i
const IN_LIST = /\[\d+\]/
/** The larger reference has at least half as many inputs again. A total that grows less than this is an average or a maximum. */
const LEAST_GROWTH = 1.2

/** @returns the worst first */
export function findingsIn(comparison: Comparison): Finding[] {
  const { views, statements, pairs, twice } = comparison
  const rowsOf = ({ rows }: FinalState) => viewed(rows, views, statements)
  const [actual, expected, smaller] = [rowsOf(comparison.actual), rowsOf(comparison.expected), rowsOf(pairs[0]![0])]
  const differences = differencesOf({ actual, expected }).filter(each => each.expected !== null || !each.ids.some(id => twice.includes(id)))
  const marked = new Set(differences.flatMap(each => (marksFailure(each, comparison) ? each.ids : [])))
  const findings = [...grouped(differences, ({ place }) => place)].flatMap(([place, own]) => {
    const here = (all: readonly StateRow[]) => all.filter(row => row.place === place)
    const rows = { actual: here(actual), expected: here(expected), smaller: here(smaller) }
    const scene = { comparison, rows, marked, counts: writeCountsOf(place, comparison) }
    return (views.get(place)?.totalsBy ? own.flatMap(each => inSums(each, rows)) : own).map(each => findingOf(each, scene))
  })
  return WORST_FIRST.flatMap(kind => findings.filter(({ evidence }) => evidence === kind))
}

/** True if an unusual write has changed the row, if it now tells of an error, or if it is another kind of event. */
function marksFailure({ place, ids, actual, expected, changed }: Difference, comparison: Comparison): boolean {
  const isUsual = ({ subject }: StateWrite) => comparison.expected.writes.some(each => each.subject === subject)
  const own = comparison.actual.writes.filter(write => write.isCommitted && write.changes[place] && write.ids.includes(ids[0]!))
  const isOtherEvent = kindOfPlace(place) === 'topic' && changed.some(name => [actual, expected].some(row => valueIn(row!, name) === null))
  return !own.every(isUsual) || isOtherEvent || changed.some(name => suggestsErrors(valueIn(actual!, name) ?? ''))
}

/** Only sums can be added up over time windows. */
function inSums(difference: Difference, { expected, smaller }: Rows): Difference[] {
  const changed = difference.changed.filter(name => Math.abs(totalOf(expected, name)) > LEAST_GROWTH * Math.abs(totalOf(smaller, name)))
  return changed.length === 0 && difference.changed.length > 0 ? [] : [{ ...difference, changed }]
}

function findingOf(difference: Difference, scene: Scene): Finding {
  const { comparison, rows, counts, marked } = scene
  const { ids, expected } = difference
  const changed = difference.changed.filter(name => !COUNTS_ATTEMPTS.test(name))
  const untraced = changed.filter(name => !mayBeTraceOfRetry(name, difference, rows))
  const older = untraced.filter(name => wasWrittenBefore(name, difference, comparison.expected.writes))
  const ofRequests = kindOfPlace(difference.place) === 'check' ? ids.flatMap(id => requestMiscountsOf(id, comparison)) : []
  const miscounts = [...counts.miscounts, ...ofRequests].filter(({ id }) => id === undefined || ids.length === 0 || ids.includes(id))
  const found = (evidence: Finding['evidence']): Finding => ({
    ...difference,
    changed: [...new Set([...untraced, ...difference.changed])],
    evidence,
    isStale: evidence !== 'missing' && ids.length > 0 && older.length > 0,
    miscounts: miscounts.filter(({ excess }) => evidence === (excess < 0 ? 'missing' : 'repeated')),
  })
  if (difference.changed.length > 0 && changed.length === 0) return found('none')
  // A program that marks an input as failed has not lost it.
  const isMarked = ids.some(id => marked.has(id))
  const lacking = miscounts.filter(({ excess }) => excess < 0)
  const isExcused = isMarked || (lacking.length > 0 && lacking.every(({ id }) => (id === undefined ? marked.size > 0 : marked.has(id))))
  // A missing DELETE leaves a row too many. In a place that has too few rows, the missing write is another input's.
  const isOfOthers = expected === null && rows.actual.length <= rows.expected.length
  if ((lacking.length > 0 && !isOfOthers) || lacksRow(difference, rows)) return found(isExcused ? 'none' : 'missing')
  // A write that only sets a value is safe to repeat, unless it brings an older value of the same input back.
  const isSum = (name: string) => mayBeSum(name, difference) && (!older.includes(name) || excessOf(rows, all => totalOf(all, name)) > 0)
  const isRepeated = miscounts.some(({ excess, id }) => excess > 0 && (id !== undefined || !comparison.hasPartialInputs))
  if (isRepeated && (expected === null || (ids.length > 0 && older.length > 0))) return found('repeated')
  // An ORM inserts at the first delivery, and updates at the second.
  const isUpdatedAgain = isMarked && counts.counted.length > 0 && untraced.every(isSum)
  if ((isRepeated || isUpdatedAgain) && untraced.some(isSum)) return found('repeated')
  return found(counts.isComplete || ids.length > 0 ? 'none' : evidenceOfTotals({ ...difference, changed: untraced }, scene))
}

/** A duplicate does not make up for another row. But if a limit has let another input through in its place, the row is not lost. */
function lacksRow({ ids }: Difference, { actual, expected }: Rows): boolean {
  const [own, wanted] = [actual, expected].map(rows => rows.filter(row => String(row.ids) === String(ids)).map(rowText))
  if (ids.length === 0 || (own!.length >= wanted!.length && new Set(own).size >= new Set(wanted).size)) return false
  const owners = new Set(expected.flatMap(row => row.ids))
  return actual.every(row => row.ids.every(id => owners.has(id)))
}

/** True for a number that may count the attempts of one input, and for a field that no row has without faults, such as a last error. */
function mayBeTraceOfRetry(name: string, { ids }: Difference, rows: Rows): boolean {
  const isAlways = (value: string | null) => rows.expected.every(({ fields, before }) => valueIn({ ...before, ...fields }, name) === value)
  return (isAlways(null) && !IN_LIST.test(name)) || (ids.length > 0 && (isAlways('0') || isAlways('1')))
}

function wasWrittenBefore(name: string, { place, ids, actual }: Difference, writes: readonly StateWrite[]): boolean {
  const value = valueIn(actual!, name)
  if (!value) return false
  const word = new RegExp(String.raw`(?<![\w.$-])${value.slice(0, 200).replace(/\W/g, '\\$&')}(?![\w.])`)
  return writes.some(write => write.changes[place] && (ids.length === 0 || write.ids.includes(ids[0]!)) && word.test(write.text))
}

/** True for a number, and for a list with one more member. */
function mayBeSum(name: string, { actual, expected }: Difference): boolean {
  const usual = valueIn(expected!, name)
  return usual === null ? IN_LIST.test(name) : numberOf(usual) !== undefined && numberOf(valueIn(actual!, name)) !== undefined
}

/**
 * For writes that cannot be counted. Example: a stock falls by 360 with few inputs, and by 900 with all. If it has fallen by 930 after the
 * fault, too much work is in it, and an input that came again explains that. If it has fallen by 870, a failed write does.
 */
function evidenceOfTotals({ place, changed, actual, expected }: Difference, { rows, comparison }: Scene): Finding['evidence'] {
  const excesses =
    actual === null || expected === null
      ? [excessOf(rows, all => all.length)]
      : changed.map(name => excessOf(rows, all => totalOf(all, name)))
  // After a lost response, the next write may never be sent. So any fault at a dependency can explain either direction.
  const isHit = comparison.actual.writes.some(write => write.isHit)
  if (excesses.includes(1))
    return (isHit || comparison.hasRedelivery || expected === null) && !comparison.hasPartialInputs ? 'repeated' : 'none'
  // A count beside a time in a record may have begun anew with the next window.
  const { isLastOfKey, totalsBy, noise } = comparison.views.get(place) ?? {}
  if (!excesses.includes(-1) || (isLastOfKey && !totalsBy && noise?.size)) return 'none'
  return isHit || actual === null || comparison.mayHaveLostMemory || comparison.failedTopics.includes(place) ? 'missing' : 'none'
}

/** 1 if the measure has gone further than in the reference, and -1 if less far. 0 also if it does not move with the input. */
function excessOf({ actual, expected, smaller }: Rows, measure: (rows: Rows['actual']) => number): number {
  return Math.sign(measure(actual) - measure(expected)) * Math.sign(measure(expected) - measure(smaller))
}

/** A write that a fault has made fail, of which nothing shows that it came again or that the state is right without it. */
export function unaccountedIn(comparison: Comparison): [StateWrite, place: string] | undefined {
  const { actual, expected, views, statements } = comparison
  const failed = actual.writes.filter(({ isHit, isCommitted }) => isHit && !isCommitted)
  const dropped = droppedWrites(actual.writes).filter(write => !tookOtherPath(write, comparison))
  for (const [place, view] of views) {
    const noise = [...(view?.noise ?? [])].filter(([name, kind]) => kind !== 'time' && !isIgnored(place, name, statements))
    if (view !== null && noise.length === 0) continue
    const { miscounts, counted } = writeCountsOf(place, comparison)
    const isMissing = (write: StateWrite) =>
      miscounts.some(
        ({ subjects, excess, id }) => subjects.includes(write.subject) && excess < 0 && (id === undefined || write.ids.includes(id)),
      ) ||
      (dropped.includes(write) && (write.ids.length > 0 || !counted.includes(write.subject)))
    const open = failed.find(write => isMissing(write) && placesChangedBy([write.subject], expected.writes).includes(place))
    if (open !== undefined) return [open, place]
  }
  return undefined
}

/** True if the work of the input began anew after this write, and went as that of some input without faults, such as a declined one. */
function tookOtherPath(failed: StateWrite, { actual, expected }: Comparison): boolean {
  const pathOf = (id: string | undefined, writes: readonly StateWrite[]) =>
    String([...new Set(writes.flatMap(({ subject, ids, isCommitted }) => (isCommitted && ids.includes(id!) ? subject : [])))].sort())
  const own = pathOf(failed.ids[0], actual.writes.slice(actual.writes.indexOf(failed)))
  return own !== '' && [...new Set(expected.writes.flatMap(({ ids }) => ids))].some(id => pathOf(id, expected.writes) === own)
}

/** A field that inputs share and that is noise, though it may be a sum to which a write was repeated. */
export function uncheckedSumIn(comparison: Comparison): [place: string, field: string] | undefined {
  const { actual, views, statements } = comparison
  for (const [place, view] of views) {
    const shared = actual.rows.filter(row => row.place === place && row.ids.length === 0)
    const isNumber = (name: string) => shared.some(({ fields }) => numberOf(valueIn(fields, name)) !== undefined)
    const [field] =
      [...(view?.noise ?? [])].find(([name, kind]) => kind === 'value' && isNumber(name) && !isIgnored(place, name, statements)) ?? []
    if (field !== undefined && writeCountsOf(place, comparison).miscounts.some(({ excess }) => excess > 0)) return [place, field]
  }
  return undefined
}
