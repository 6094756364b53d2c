// Collects the things that may show harm, each with the facts that rules.ts asks for. Pure.
// A difference alone proves no harm: a correct program may count its attempts, or depend on the order of its partitions.
import { isRequestSubject } from '../dependencies/tcp/requests.ts'
import { fieldName } from './difference-text.ts'
import { type Difference, differencesOf, rowText } from './differences.ts'
import { numberOf, valueIn } from './fields.ts'
import { ANY_VALUE, isRecent, totalOf, viewed } from './noise.ts'
import { aliasesOf, isIgnored, kindOfPlace, markName, statedRoleOf, wordsOf } from './places.ts'
import type { Comparison, FinalState, StateRow, StateWrite } from './state.ts'
import {
  cameAgain,
  hasFailed,
  isUnusual,
  type Miscount,
  placesChangedBy,
  requestMiscountsOf,
  unrepeatedWrites,
  type WriteCounts,
  writeCountsOf,
} from './write-counts.ts'

/** A row that differs, a write that a fault has made fail, or a field that is noise. */
export interface Suspect {
  readonly place: string
  readonly row?: Difference
  /** A failed write to this place that never came again. */
  readonly dropped?: StateWrite | undefined
  /** A failed write that was not seen again, but may belong to no input. Or a request to `--proxy`, which may have been a read. */
  readonly untraced?: StateWrite
  /** The columns that such a write names after SET. */
  readonly columns?: readonly string[]
  /** A field that is noise and no time, or the whole place, as `--ignore` names it. */
  readonly noisy?: string | undefined
  /** True if fewer writes, fewer rows or a smaller sum show that work is missing. `isRepeated` is the opposite. */
  readonly isShort?: boolean
  readonly isRepeated?: boolean
  readonly miscounts?: readonly Miscount[]
  /** The fields that differ, without times and without `attempts`, whose name suggests a count of attempts. */
  readonly harmed?: readonly string[]
  readonly attempts?: string | undefined
  /** A field with such a name that alone is lower, after a write that was committed, but has changed no row. */
  readonly skipped?: string | undefined
  /** For an input that lacks a write: the unusual value that the program has given it, as `--role` names it. */
  readonly mark?: string | undefined
  /** True if the row holds a value that the reference has written too, and then replaced. */
  readonly isStale?: boolean
}

/** One place, with its rows without noise. `smaller` is from the reference with fewer inputs. */
interface Scene extends Readonly<Record<'actual' | 'expected' | 'smaller', readonly StateRow[]>> {
  readonly place: string
  readonly comparison: Comparison
  readonly counts: WriteCounts
  /** The name of a mark of one of these inputs; of any input if there are no ids. */
  markOf(ids: readonly string[]): string | undefined
}

const COUNTS_ATTEMPTS = /\b(attempts?|retry|retries|tries|redeliver\w*|(delivery|error|failure) count|duplicates?|version$)\b/
/** The larger reference has at least half as many inputs again. A total that grows less than this is an average or a maximum. */
const LEAST_GROWTH = 1.2

export function suspectsIn(comparison: Comparison): Suspect[] {
  const { views, viewing, pairs, twice } = comparison
  const rowsOf = ({ rows }: FinalState) => viewed(rows, views, viewing)
  const [actual, expected, smaller] = [rowsOf(comparison.actual), rowsOf(comparison.expected), rowsOf(pairs[0]![0])]
  const differences = differencesOf({ actual, expected }).filter(each => each.expected !== null || !each.ids.some(id => twice.includes(id)))
  const marked = differences.flatMap(row => markIn(row, expected, comparison).map(name => ({ ids: row.ids, name })))
  const markOf: Scene['markOf'] = ids => marked.find(each => meet(each.ids, ids))?.name
  const written = comparison.expected.writes
    .flatMap(({ changes }) => Object.keys(changes))
    .filter(each => statedRoleOf(each, viewing) !== 'ignored')
  return [...new Set([...differences.map(({ place }) => place), ...views.keys(), ...written])].flatMap(place => {
    const here = (rows: readonly StateRow[]) => rows.filter(row => row.place === place)
    const counts = writeCountsOf(place, comparison)
    const scene = { place, comparison, counts, markOf, actual: here(actual), expected: here(expected), smaller: here(smaller) }
    const noise = noiseIn(scene)
    const failed = failedWritesTo(scene, noise[0]?.noisy)
    const own = differences.filter(row => row.place === place).flatMap(row => (views.get(place)?.totalsBy ? inSums(row, scene) : row))
    return [...own.map(row => suspectOf(row, failed, scene)), ...failed, ...noise]
  })
}

/** A row or a write without ids may belong to any input. */
const meet = (a: readonly string[], b: readonly string[]): boolean => a.length * b.length === 0 || a.some(id => b.includes(id))

/** Only sums can be added up over time windows. */
function inSums(difference: Difference, { expected, smaller }: Scene): Difference[] {
  const changed = difference.changed.filter(name => Math.abs(totalOf(expected, name)) > LEAST_GROWTH * Math.abs(totalOf(smaller, name)))
  return changed.length === 0 && difference.changed.length > 0 ? [] : [{ ...difference, changed }]
}

/** The user may have ignored the fields that a write sets. */
function failedWritesTo({ place, comparison, counts, markOf }: Scene, noisy: string | undefined): Suspect[] {
  const { actual, expected, views, viewing } = comparison
  if (kindOfPlace(place) === 'check')
    return unrepeatedWrites(actual.writes).flatMap(untraced => (isRequestSubject(untraced.subject) ? { place, untraced } : []))
  const names = [...new Set(expected.rows.flatMap(row => (row.place === place ? Object.keys(row.fields) : [])))]
  return actual.writes.flatMap((write): Suspect[] => {
    if (!hasFailed(write) || !placesChangedBy([write.subject], expected.writes).includes(place)) return []
    const set = names.filter(name => sets(write, name) ?? true)
    const judged = set.filter(name => !isIgnored(place, name, viewing))
    const isExcused = judged.length < set.length && judged.every(name => !sets(write, name) || views.get(place)?.noise.get(name) === 'time')
    // Without SET, it is only a guess that the write is for the ignored fields.
    const isDone = (isExcused && judged.every(name => sets(write, name))) || cameAgain(write, place, counts, comparison)
    const columns = [...new Set(judged.flatMap(name => (sets(write, name) ? name.split(/[.[]/)[0]! : [])))]
    if (isDone) return []
    return [
      { place, columns, ...(isDone === false && !isExcused ? { dropped: write, mark: markOf(write.ids) } : { untraced: write, noisy }) },
    ]
  })
}

/** Undefined unless the write names its columns after SET. */
function sets({ text }: StateWrite, field: string): boolean | undefined {
  const words = /\bset\b(.*?)(\bwhere\b|$)/is
    .exec(text)?.[1]
    ?.toLowerCase()
    .split(/[^\p{L}\w]+/u)
  return words?.includes(field.toLowerCase().split(/[.[ ]/)[0]!)
}

/** Where writes cannot be counted, input that came again may have changed any number that inputs share. */
function noiseIn({ place, comparison, counts }: Scene): Suspect[] {
  const { actual, views, viewing, twice, hasRedelivery } = comparison
  const isRepeated = ({ subject, ids }: StateWrite) =>
    counts.miscounts.some(
      ({ subjects, excess, id }) =>
        excess > 0 && subjects.includes(subject) && !ids.some(own => twice.includes(own)) && meet(id ? [id] : [], ids),
    )
  const repeated = actual.writes.filter(isRepeated)
  const lacking = comparison.expected.writes.filter(({ subject }) =>
    counts.miscounts.some(({ subjects, excess, id }) => excess < 0 && subjects.includes(subject) && !comparison.dead.has(id!)),
  )
  if (views.get(place) === null)
    return [{ place, noisy: aliasesOf(place)[0], isRepeated: repeated.length > 0, isShort: lacking.length > 0 }]
  const mayRepeat = !counts.isComplete && (hasRedelivery || actual.writes.some(({ isHit, isCommitted }) => isHit && isCommitted))
  const rows = actual.rows.filter(row => row.place === place)
  return [...(views.get(place)?.noise ?? [])].flatMap(([name, kind]) => {
    if (kind === 'time' || isIgnored(place, name, viewing) || rows.some(row => isRecent(valueIn(row.fields, name), viewing.wallMs)))
      return []
    const isSum = rows.some(({ ids, fields }) => ids.length === 0 && numberOf(valueIn(fields, name)) !== undefined)
    const isSetBy = (writes: readonly StateWrite[]) => writes.some(write => sets(write, name) ?? true)
    return {
      place,
      noisy: fieldName(place, name),
      isRepeated: isSetBy(repeated) || (mayRepeat && isSum),
      isShort: isSum && isSetBy(lacking),
    }
  })
}

function suspectOf(difference: Difference, failed: readonly Suspect[], scene: Scene): Suspect {
  const { place, comparison, counts, markOf } = scene
  const { ids, changed, actual, expected } = difference
  const ofRequests = kindOfPlace(place) === 'check' ? ids.flatMap(id => requestMiscountsOf(id, comparison)) : []
  // All requests have one subject, so the further one that has set a mark is no repetition.
  const ownRequests = ofRequests.filter(({ excess }) => excess < 0 || markOf(ids) === undefined)
  const miscounts = [...counts.miscounts, ...ownRequests].filter(({ id }) => meet(id ? [id] : [], ids))
  const lacking = miscounts.filter(({ excess }) => excess < 0)
  const hasSurplus = miscounts.some(({ excess, id }) => excess > 0 && (id !== undefined || !comparison.hasPartialInputs))
  const trend = counts.isComplete || ids.length > 0 || hasSurplus ? 0 : trendOf(difference, scene)
  // A missing DELETE leaves a row too many. In a place that has too few rows, the missing write is another input's.
  const isOwn = expected !== null || scene.actual.length > scene.expected.length
  const isShort = (lacking.length > 0 && isOwn) || lacksRow(difference, scene) || trend < 0
  const dropped = isOwn ? failed.find(each => each.dropped && meet(each.dropped.ids, ids))?.dropped : undefined

  const hasFallen = (name: string) => Number(valueIn(actual!, name)) < Number(valueIn(expected!, name))
  const isCount = (name: string) => COUNTS_ATTEMPTS.test(wordsOf(name).join(' '))
  const attempts = changed.filter(name => isCount(name) && !hasFallen(name))
  const harmed = changed.filter(name => !attempts.includes(name) && !isRecent(valueIn(actual!, name), comparison.viewing.wallMs))
  const replaces = harmed.some(name => valueIn(expected!, name) !== null || /\[\d+\]/.test(name))
  // A write that failed and came again with another value is missing too.
  const isReplaced = replaces && !hasSurplus && comparison.actual.writes.some(write => hasFailed(write) && meet(write.ids, ids))
  const isIdle = (write: StateWrite) =>
    write.isCommitted && !write.changes[place] && meet(write.ids, ids) && lacking.some(({ subjects }) => subjects.includes(write.subject))
  const owners = ids.length > 0 ? ids : lacking.flatMap(({ id }) => id ?? [])
  return {
    place,
    row: { ...difference, changed: [...new Set([...harmed, ...changed])] },
    dropped,
    isShort,
    // An ORM inserts at the first delivery, and updates at the second.
    isRepeated: hasSurplus || trend > 0 || (replaces && counts.counted.length > 0 && hasUnusualWrite(difference, comparison)),
    miscounts,
    harmed,
    attempts: attempts[0],
    skipped: !dropped && ids.length > 0 && harmed.every(isCount) && comparison.actual.writes.some(isIdle) ? harmed[0] : undefined,
    mark: isShort || dropped || (isReplaced && ids.length > 0) ? markOf(owners) : undefined,
    isStale: ids.length > 0 && harmed.some(name => hasWritten(comparison.expected, name, difference)),
  }
}

/** A text that the program has written for one input, and that no input has without faults, such as the status `failed`. */
function markIn(row: Difference, usual: readonly StateRow[], comparison: Comparison): string[] {
  // An error path may leave the status as it was, and write a message beside it. The message is the mark then.
  const isNew = (name: string) => hasWritten(comparison.actual, name, row) && !hasWritten(comparison.expected, name, row)
  const isUnset = (name: string) => usual.every(({ place, fields }) => place !== row.place || valueIn(fields, name) === null)
  const rankOf = (name: string) => (isNew(name) ? 0 : isUnset(name) ? 1 : 2)
  return row.changed
    .toSorted((a, b) => rankOf(a) - rankOf(b))
    .flatMap(name => {
      const value = valueIn(row.actual!, name)
      if (row.ids.length === 0 || value === null || numberOf(value) !== undefined) return []
      if (usual.some(({ place, fields }) => place === row.place && valueIn(fields, name) === value)) return []
      if (!isNew(name) && kindOfPlace(row.place) !== 'topic' && !hasUnusualWrite(row, comparison)) return []
      return markName(
        row.place,
        name,
        isUnset(name) || value === ANY_VALUE || isRecent(value, comparison.viewing.wallMs) ? undefined : value,
      )
    })
}

/** All requests to a server of `--proxy` have one subject. An unusual one has bytes that the input had not sent before the fault. */
function hasUnusualWrite({ place, ids }: Difference, comparison: Comparison): boolean {
  const own = comparison.actual.writes.filter(write => write.ids.includes(ids[0]!))
  if (kindOfPlace(place) !== 'check') return own.some(write => write.isCommitted && write.changes[place] && isUnusual(write, comparison))
  const next = own.findLastIndex(({ isHit }) => isHit) + 1
  const known = [...comparison.expected.writes, ...own.slice(0, next)].map(({ text }) => text)
  return next > 0 && own.slice(next).some(({ subject, text }) => isRequestSubject(subject) && !known.includes(text))
}

/** True if a write of this run holds the value that the field has after the fault. */
function hasWritten({ writes }: FinalState, name: string, { place, ids, actual }: Difference): boolean {
  const value = valueIn(actual!, name)
  if (!value) return false
  const word = new RegExp(String.raw`(?<![\w.$-])${RegExp.escape(value.slice(0, 200))}(?![\w.])`)
  return writes.some(write => write.changes[place] && write.ids.includes(ids[0]!) && word.test(write.text))
}

/** A duplicate does not make up for another row. But if a limit has let another input through in its place, the row is not lost. */
function lacksRow({ ids }: Difference, { actual, expected }: Scene): boolean {
  const [own, wanted] = [actual, expected].map(rows => rows.filter(row => String(row.ids) === String(ids)).map(rowText))
  if (ids.length === 0 || (own!.length >= wanted!.length && new Set(own).size >= new Set(wanted).size)) return false
  const owners = new Set(expected.flatMap(row => row.ids))
  return actual.every(row => row.ids.every(id => owners.has(id)))
}

/**
 * For writes that cannot be counted. Example: a stock falls by 360 with few inputs, and by 900 with all. If it has fallen by 930 after the
 * fault, too much work is in it, and an input that came again explains that: 1. If it has fallen by 870, a failed write does: -1.
 */
function trendOf({ place, changed, actual, expected }: Difference, scene: Scene): number {
  const { comparison } = scene
  const excessOf = (measure: (rows: readonly StateRow[]) => number) =>
    Math.sign(measure(scene.actual) - measure(scene.expected)) * Math.sign(measure(scene.expected) - measure(scene.smaller))
  const excesses = changed.length === 0 ? [excessOf(rows => rows.length)] : changed.map(name => excessOf(rows => totalOf(rows, name)))
  // After a lost response, the next write may never be sent. So any fault at a dependency can explain either direction.
  const isHit = comparison.actual.writes.some(write => write.isHit)
  if (excesses.includes(1)) return (isHit || comparison.hasRedelivery || expected === null) && !comparison.hasPartialInputs ? 1 : 0
  // A count beside a time in a record may have begun anew with the next window.
  const { isLastOfKey, totalsBy, noise } = comparison.views.get(place) ?? {}
  if (!excesses.includes(-1) || (isLastOfKey && !totalsBy && noise?.size)) return 0
  return isHit || actual === null || comparison.mayHaveLostMemory || comparison.failedTopics.includes(place) ? -1 : 0
}
