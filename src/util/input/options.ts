// Options of public functions. Each option is one row of a table: its sentence (the doc comment), its rule and its default.
//
//   const ADMIN_SETTINGS = {
//     /** Time limit for one operation in milliseconds. Default: 60 s. */
//     timeoutMs: option(milliseconds, 60_000),
//   }
//   export interface AdminSettings extends Given<typeof ADMIN_SETTINGS> {}
//
// The compiler carries the type and the sentence over to the interface, and so to editors and the API reference. `optionsOf` makes the
// check. Code behind the check works with `Settled`, in which the defaults are filled in.
import { isObject, Mistake, noteUnknown, type ObjectFacts, type Shape } from './shape.ts'

type Presence = 'required' | 'optional' | 'has default'

/** One row of a table of options. */
export interface Option<T = unknown, P extends Presence = Presence> {
  readonly presence: P
  /** Returns undefined for a value that counts as left out. */
  readonly shape: Shape<T | undefined>
  readonly byDefault: T | undefined
}

export type Table = Readonly<Record<string, Option>>

type ValueOf<Row> = Row extends Option<infer T> ? T : never
type Values<Rows, Present, Unset> = {
  readonly [K in keyof Rows as Rows[K] extends { presence: Present } ? K : never]: ValueOf<Rows[K]>
} & {
  readonly [K in keyof Rows as Rows[K] extends { presence: Present } ? never : K]?: ValueOf<Rows[K]> | Unset
}

/** The options of a table as programs pass them. With `Given<Rows, undefined>`, the compiler also accepts `{ option: undefined }`. */
export type Given<Rows, Unset = never> = Values<Rows, 'required', Unset>

/** The options of a table after their check, with the defaults. */
export type Settled<Rows> = Values<Rows, 'required' | 'has default', never>

export function required<T>(shape: Shape<T>): Option<T, 'required'> {
  return { presence: 'required', shape, byDefault: undefined }
}

/** An option that may be left out, undefined or null. A default that depends on other values is chosen where the option is used. */
export function option<T>(shape: Shape<T>): Option<T, 'optional'>
export function option<T>(shape: Shape<T>, byDefault: NoInfer<T>): Option<T, 'has default'>
export function option<T>(shape: Shape<T>, byDefault?: T): Option<T> {
  return rowOf((value, unknown) => (value === null ? undefined : shape(value, unknown)), byDefault)
}

/** As `option`, but null is a mistake. */
export function optionNotNull<T>(shape: Shape<T>): Option<T, 'optional'>
export function optionNotNull<T>(shape: Shape<T>, byDefault: NoInfer<T>): Option<T, 'has default'>
export function optionNotNull<T>(shape: Shape<T>, byDefault?: T): Option<T> {
  return rowOf(shape, byDefault)
}

function rowOf<T>(shape: Shape<T | undefined>, byDefault: T | undefined): Option<T> {
  return { presence: byDefault === undefined ? 'optional' : 'has default', shape, byDefault }
}

/** Checks an object against a table. The result is a new object with only the options of the table. */
export function optionsOf<Rows extends Table>(table: Rows, facts: ObjectFacts = {}): Shape<Settled<Rows>> {
  const known = new Map(Object.entries(table))
  const rows = [...known].map(([key, row]) => ({ key, ...row }))
  return (value, unknown) => {
    if (!isObject(value)) return new Mistake(value, facts.expected ?? 'an object')
    noteUnknown(value, known, facts, unknown)
    const settled: Record<string, unknown> = {}
    for (const { key, presence, shape, byDefault } of rows) {
      const given = value[key]
      const read = (given === undefined && presence !== 'required' ? undefined : shape(given, unknown)) ?? byDefault
      if (read instanceof Mistake) return read.inside(`.${key}`)
      if (read !== undefined) settled[key] = read
    }
    return settled as Settled<Rows>
  }
}
