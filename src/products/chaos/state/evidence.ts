// Says of each difference whether a missing or a repeated write explains it. Pure.
// A difference alone proves no harm: a correct program may count its attempts, or depend on the order of its partitions.
import { grouped } from '../../../util/grouped.ts'
import { type Difference, differencesOf } from './differences.ts'
import { numberOf, valueIn } from './fields.ts'
import { totalOf, type Views, viewed } from './noise.ts'
import { isIgnored, kindOfPlace, type Statements } from './places.ts'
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

const WORST_FIRST: readonly Finding['evidence'][] = ['missing', 'repeated', 'none']
/** A count of attempts grows by a repeated write, exactly as a sum does. In a row that inputs share, only its name tells. */
const COUNTS_ATTEMPTS = /attempt|retr(y|ie)|(^|[^a-z])tries|redeliver|deliver(y_?count|ies)|duplicate|version$/i

/** @returns the worst first */
export function findingsIn(comparison: Comparison): Finding[] {
  const { views, statements, pairs, twice } = comparison
  const rowsOf = ({ rows }: FinalState) => viewed(rows, views, statements)
  const [actual, expected, smaller] = [rowsOf(comparison.actual), rowsOf(comparison.expected), rowsOf(pairs[0]![0])]
  const differences = differencesOf({ actual, expected }).filter(each => each.expected !== null || !each.ids.some(id => twice.includes(id)))
  const findings = [...grouped(differences, ({ place }) => place)].flatMap(([place, own]) => {
    const here = (all: readonly StateRow[]) => all.filter(row => row.place === place)
    const rows = { actual: here(actual), expected: here(expected), smaller: here(smaller) }
    const counts = writeCountsOf(place, comparison)
    return own.map(difference => findingOf(difference, rows, counts, comparison))
  })
  return WORST_FIRST.flatMap(kind => findings.filter(({ evidence }) => evidence === kind))
}

function findingOf(difference: Difference, rows: Rows, counts: WriteCounts, comparison: Comparison): Finding {
  const { ids, actual, expected } = difference
  const changed = difference.changed.filter(name => !isTraceOfRetry(name, difference, rows))
  const older = changed.filter(name => wasWrittenBefore(name, difference, comparison.expected.writes))
  const ofRequests = kindOfPlace(difference.place) === 'check' ? ids.flatMap(id => requestMiscountsOf(id, comparison)) : []
  const miscounts = [...counts.miscounts, ...ofRequests].filter(({ id }) => id === undefined || ids.length === 0 || ids.includes(id))
  const found = (evidence: Finding['evidence']): Finding => ({
    ...difference,
    changed: [...new Set([...changed, ...difference.changed])],
    evidence,
    isStale: evidence !== 'missing' && ids.length > 0 && older.length > 0,
    miscounts: miscounts.filter(({ excess }) => evidence === (excess < 0 ? 'missing' : 'repeated')),
  })
  if (actual !== null && expected !== null && changed.length === 0) return found('none')
  const isHandledOtherwise = ids.some(id => counts.handledOtherwise.has(id))
  const countOf = (all: Rows['actual']) => all.filter(row => String(row.ids) === String(ids)).length
  const lacksRow = ids.length > 0 && countOf(rows.actual) < countOf(rows.expected)
  if (lacksRow || miscounts.some(({ excess }) => excess < 0)) return found(isHandledOtherwise ? 'none' : 'missing')
  // A write that only sets a value is safe to repeat, unless it brings an older value of the same input back.
  const isSum = (name: string) => mayBeSum(name, difference) && (!older.includes(name) || excessOf(rows, all => totalOf(all, name)) > 0)
  const isRepeated = miscounts.some(({ excess, id }) => excess > 0 && (id !== undefined || !comparison.hasPartialInputs))
  if (isRepeated && (expected === null || (ids.length > 0 && older.length > 0))) return found('repeated')
  if ((isRepeated || isHandledOtherwise) && changed.some(isSum)) return found('repeated')
  return found(!counts.isOpen || ids.length > 0 ? 'none' : evidenceOfTotals({ ...difference, changed }, rows, comparison))
}

/** True for a count of attempts, and for a field that no row has without faults, such as the text of the last error. */
function isTraceOfRetry(name: string, { ids, actual, expected }: Difference, rows: Rows): boolean {
  const [now, usual] = [numberOf(valueIn(actual!, name)), numberOf(valueIn(expected!, name))]
  const isAlways = (value: string | null) => rows.expected.every(({ fields, before }) => valueIn({ ...before, ...fields }, name) === value)
  if (now === undefined || usual === undefined) return isAlways(null)
  return now > usual && (COUNTS_ATTEMPTS.test(name) || (ids.length > 0 && (isAlways('0') || isAlways('1'))))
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
  return usual === null ? /\[\d+\]/.test(name) : numberOf(usual) !== undefined && numberOf(valueIn(actual!, name)) !== undefined
}

/**
 * For writes that cannot be counted. Example: a stock falls by 360 with few inputs, and by 900 with all. If it has fallen by 930 after the
 * fault, too much work is in it, and an input that came again explains that. If it has fallen by 870, a failed write does.
 */
function evidenceOfTotals({ place, changed, actual, expected }: Difference, rows: Rows, comparison: Comparison): Finding['evidence'] {
  const excesses =
    actual === null || expected === null
      ? [excessOf(rows, all => all.length)]
      : changed.map(name => excessOf(rows, all => totalOf(all, name)))
  const { writes } = comparison.actual
  // A proxy that knows no protocol cannot tell which of its requests write, and repeated ones may look alike.
  const hasFailed = {
    topic: () => comparison.failedTopics.includes(place),
    check: () => writes.some(({ isHit, isCommitted }) => isHit && !isCommitted),
    table: () => isAmong(droppedWrites(writes)),
    call: () => isAmong(droppedWrites(writes)),
  }[kindOfPlace(place)]
  const isAmong = (dropped: readonly StateWrite[]) =>
    dropped.some(({ subject }) => placesChangedBy([subject], comparison.expected.writes).includes(place))
  if (excesses.includes(-1) && !excesses.includes(1)) return hasFailed() || actual === null ? 'missing' : 'none'
  const hasRepeated = comparison.hasRedelivery || expected === null || writes.some(({ isHit }) => isHit)
  return excesses.includes(1) && hasRepeated && !comparison.hasPartialInputs ? 'repeated' : 'none'
}

/** 1 if the measure has gone further than in the reference, and -1 if less far. 0 also if it does not move with the input. */
function excessOf({ actual, expected, smaller }: Rows, measure: (rows: Rows['actual']) => number): number {
  return Math.sign(measure(actual) - measure(expected)) * Math.sign(measure(expected) - measure(smaller))
}

/** A write that a fault has made fail, of which nothing shows that it came again or that the state is right without it. */
export function unaccountedIn(comparison: Comparison): [StateWrite, place: string] | undefined {
  const { actual, expected, views, statements } = comparison
  const failed = actual.writes.filter(({ isHit, isCommitted }) => isHit && !isCommitted)
  const dropped = droppedWrites(actual.writes)
  for (const [place, view] of views) {
    const noise = [...(view?.noise ?? [])].filter(([name, kind]) => kind !== 'time' && !isIgnored(place, name, statements))
    if (view !== null && noise.length === 0) continue
    const { miscounts, counted } = writeCountsOf(place, comparison)
    const isOpen = (write: StateWrite) =>
      miscounts.some(
        ({ subjects, excess, id }) => subjects.includes(write.subject) && excess < 0 && (id === undefined || write.ids.includes(id)),
      ) ||
      (dropped.includes(write) && (write.ids.length > 0 || !counted.includes(write.subject)))
    const open = failed.find(write => isOpen(write) && placesChangedBy([write.subject], expected.writes).includes(place))
    if (open !== undefined) return [open, place]
  }
  return undefined
}
