// Differences in words, and as a table. Pure. All texts are safe for a terminal.
import { plainText } from '../../../util/quote.ts'
import { counted, verb } from '../../../util/words.ts'
import type { ComparedRows } from '../../operations/drawing/timeline.ts'
import { tableOf } from '../dependencies/dependency.ts'
import type { Difference } from './differences.ts'
import { valueIn } from './fields.ts'
import { ANY_VALUE, type Views } from './noise.ts'
import { aliasesOf, kindOfPlace, placeName } from './places.ts'
import type { Fields } from './state.ts'

const NOUNS = { topic: 'record', table: 'row', call: 'call', check: 'line' } as const
const MOST_ROWS = 5
const MOST_FIELDS = 3

/** Tells of the first difference and of those like it, such as "12 rows of orders have status 'new', and 'paid' without faults". */
export function differenceText(differences: readonly Difference[]): string {
  const first = differences[0]!
  const { place, actual, expected, changed } = first
  const [field = ''] = changed
  const formOf = (each: Difference) => JSON.stringify([each.place, [each.actual, each.expected].map(row => row && [valueIn(row, field)])])
  const isSum = first.ids.length === 0 && changed.length > 0
  const length = isSum ? 1 : differences.filter(each => formOf(each) === formOf(first)).length
  const rows = `${counted(length, NOUNS[kindOfPlace(place)])} of ${shortName(place)}`
  const rest = differences.length === length ? '' : ` (${counted(differences.length - length, 'more difference')})`
  if (actual === null) return `${rows} ${verb(length, 'is', 'are')} missing${rest}`
  if (expected === null) return `${shortName(place)} has ${counted(length, NOUNS[kindOfPlace(place)])} more than without faults${rest}`
  const values = `${valueText(valueIn(actual, field))}, and ${valueText(valueIn(expected, field))} without faults${rest}`
  const name = /^\d+$/.test(field) ? '' : plainText(field)
  if (length > 1) return `${rows} have ${`${name} ${values}`.trim()}`
  const label = labelOf(first)
  if (kindOfPlace(place) === 'check') return `${label && `for ${label}, `}--check prints ${`${name} ${values}`.trim()}`
  return `${fieldName(place, field)}${label && ` of ${label}`} is ${values}`
}

/** The first rows side by side. */
export function comparedRows(differences: readonly Difference[]): ComparedRows {
  return differences.slice(0, MOST_ROWS).map(difference => {
    const { place, key, changed, actual, expected } = difference
    const textOf = (row: Fields | null) => {
      if (row === null) return `no ${NOUNS[kindOfPlace(place)]}`
      const names = changed.length > 0 ? changed : Object.keys(row).filter(name => !key.includes(name) && row[name] !== ANY_VALUE)
      const parts = names
        .slice(0, MOST_FIELDS)
        .map(name => `${/^\d+$/.test(name) ? '' : `${plainText(name)} `}${valueText(valueIn(row, name))}`)
      return parts.join(', ') || `a ${NOUNS[kindOfPlace(place)]}`
    }
    return { row: `${aliasesOf(place)[0]} ${labelOf(difference)}`.trim(), actual: textOf(actual), expected: textOf(expected) }
  })
}

/** The fields and the whole places that are noise, by the names that `--ignore` takes. */
export function noiseNames(views: Views): string[] {
  const names = [...views].flatMap(([place, view]) =>
    view === null ? `all of ${placeName(place)}` : [...view.noise.keys()].map(field => fieldName(place, field.replace(/\[\d+\]/g, '[]'))),
  )
  return [...new Set(names)]
}

export const fieldName = (place: string, field: string): string => `${aliasesOf(place)[0]}.${plainText(field)}`

const shortName = (place: string): string => tableOf(place) ?? placeName(place)

function labelOf({ ids, key, actual, expected }: Difference): string {
  return ids.length > 0 ? plainText(ids[0]!) : key.map(name => valueText(valueIn((actual ?? expected)!, name))).join(' ')
}

/** Nine digits or more are most often an id, which must stay as it is for a search. */
function valueText(value: string | null): string {
  if (value === null || value === ANY_VALUE) return value === null ? 'not set' : 'set'
  if (!/^-?\d+(\.\d+)?$/.test(value)) return `'${plainText(value)}'`
  return plainText(value.replace(/^-?\d{4,8}\b/, digits => digits.replace(/\B(?=(\d{3})+$)/g, ',')))
}
