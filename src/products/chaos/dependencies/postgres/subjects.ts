// Tells the statements of a program apart, and names those that write. The experiments of a run share one `Subjects`.
// The words of a statement give only its name. It is a write if Postgres has reported that, or if it begins as one.
import { plainText } from '../../../../util/quote.ts'
import { isOfMigrations } from './catalog.ts'
import { tokensIn } from './statements.ts'

/** A statement without its values. */
export interface Shape {
  /** The same for all values, and for all sizes of a batch. */
  readonly key: string
  /** Its words and signs. A word without quotes is in lower case. */
  readonly tokens: readonly string[]
}

const VALUE = /^(\d|\$|e?'|(null|true|false|default)$)/
/** Their number depends on the size of a batch. */
const JOINTS = new Set(['(', ')', '[', ']', ',', '.', '=', 'in', 'or', 'union', 'all', 'array'])
const BEFORE_SIGN = /^([-+*/=<>(,[]|select|when|then|else|and|or|between)$/
const NAME = /^["_\p{L}]/u
const NO_ROUTINES = ['select', 'from', 'as', 'in', 'values', 'lateral', 'exists', 'cast', 'count', 'coalesce', 'unnest']
const VERBS = ['insert', 'update', 'delete', 'merge', 'copy']
const SHOWN_COLUMNS = 2

export class Subjects {
  readonly #byKey = new Map<string, string>()
  readonly #countsByName = new Map<string, number>()

  /**
   * Such as `UPDATE orders SET status`. Undefined unless the statement is known to write.
   * @param isReported  true if Postgres has just reported that it writes
   */
  of({ key, tokens }: Shape, { hasIds, isReported }: { readonly hasIds: boolean; readonly isReported: boolean }): string | undefined {
    if (this.#byKey.has(key) || !(isReported || (VERBS.includes(tokens[0]!) && !tokens.includes('stdout')))) return this.#byKey.get(key)
    const { name, table = '' } = nameOf(tokens)
    if (!hasIds && isOfMigrations(table)) return undefined
    const count = (this.#countsByName.get(name) ?? 0) + 1
    this.#countsByName.set(name, count)
    return this.#byKey.set(key, plainText(name) + (count === 1 ? '' : ` #${count}`)).get(key)
  }
}

export function shapeOf(sql: string): Shape {
  const outer = tokensIn(sql)
  const all = outer[0] === 'do' ? outer.flatMap(token => tokensIn(token.replace(/^\$\w*\$|\$\w*\$$/g, ''))) : outer
  const isSign = (i: number) => /^[-+]$/.test(all[i]!) && (BEFORE_SIGN.test(all[i - 1] ?? '') || /^\d+e$/.test(all[i - 1] ?? ''))
  // Drivers that put values into the text add a cast to most of them, but not to NULL.
  const isCast = (i: number) => all[i] === ':' || all[i - 1] === ':'
  const tokens = all.filter((token, i) => !VALUE.test(token) && !isSign(i) && !isCast(i))
  return { key: [...new Set(tokens)].filter(token => !JOINTS.has(token)).join(' '), tokens }
}

export const unquoted = (token: string): string => (token.startsWith('"') ? token.slice(1, -1).replaceAll('""', '"') : token)

function nameOf(tokens: readonly string[]): { readonly name: string; readonly table?: string } {
  const at = tokens.findIndex(
    (token, i) => VERBS.includes(token) && !['for', 'key', '.'].includes(tokens[i - 1]!) && NAME.test(tokens[i + 1] ?? ''),
  )
  if (at === -1) {
    const called = tokens.filter((token, i) => NAME.test(token) && tokens[i + 1] === '(' && !NO_ROUTINES.includes(token))
    const routine = called.find(token => tokens[tokens.indexOf(token) - 1] === 'from') ?? called[0] ?? tokens[1] ?? ''
    return { name: `${tokens.find(token => NAME.test(token))?.toUpperCase() ?? ''} ${unquoted(routine)}`.trim() }
  }
  const end = at + (['into', 'from'].includes(tokens[at + 1]!) ? 2 : 1)
  const table = unquoted(tokens.find((token, i) => i >= end && token !== 'only' && token !== '.' && tokens[i + 1] !== '.') ?? '')
  const columns = tokens[at] === 'update' ? ` SET ${assignedIn(tokens.slice(tokens.indexOf('set', at) + 1))}` : ''
  return { name: `${tokens.slice(at, end).join(' ').toUpperCase()} ${table}${columns}`, table }
}

/** @param tokens  those after SET */
function assignedIn(tokens: readonly string[]): string {
  const first = tokens.find(token => NAME.test(token)) ?? ''
  const columns = [first, ...tokens.filter((token, i) => NAME.test(token) && tokens[i - 1] === ',' && tokens[i + 1] === '=')]
  return [...columns.slice(0, SHOWN_COLUMNS).map(unquoted), ...(columns.length > SHOWN_COLUMNS ? ['…'] : [])].join(', ')
}
