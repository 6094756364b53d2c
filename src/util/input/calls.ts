// Checks the arguments of a class's public methods. The class has a table with one row for each method, and each method begins with a line
// that passes its arguments to `Checks`.
import { type Mistake, readInput, refuseUnknown, type Shape, type TellUnknown } from './shape.ts'

type Shapes = Readonly<Record<string, Shape>>

/** The parameters of a method, by the names that error messages give them. */
export interface Call<P extends Shapes = Shapes> {
  readonly parameters: P
  readonly refusesUnknown: boolean
}

/** A method for which an unknown option is an error. Each new method is one. */
export function strict<P extends Shapes>(parameters: P): Call<P> {
  return { parameters, refusesUnknown: true }
}

/** A method that warns of an unknown option and ignores it, because programs that were written for a release may pass one. */
export function lenient<P extends Shapes>(parameters: P): Call<P> {
  return { parameters, refusesUnknown: false }
}

type WithParameters<C> = {
  [M in keyof C & string]: C[M] extends (...given: infer P) => unknown ? (P extends [] ? never : M) : never
}[keyof C & string]

/** One row for each public method of a class that has parameters. A missing one is a compile error. */
export type Calls<C> = { readonly [M in WithParameters<C>]: Call }

/** The arguments of a method as a program has passed them. */
export type Unchecked<Row extends Call> = { readonly [K in keyof Row['parameters']]: unknown }

/** The arguments of a method after their check: converted, and options with their defaults. */
export type Checked<Row extends Call> = { readonly [K in keyof Row['parameters']]: Exclude<ReturnType<Row['parameters'][K]>, Mistake> }

export class Checks<Rows extends { readonly [M in keyof Rows]: Call }> {
  readonly #instance: string
  readonly #rows: Rows
  readonly #tellUnknown: TellUnknown

  /** @param instance  name of the object as users write it: `consumer` */
  constructor(instance: string, rows: Rows, tellUnknown: TellUnknown) {
    this.#instance = instance
    this.#rows = rows
    this.#tellUnknown = tellUnknown
  }

  /** @throws TypeError or RangeError with the name of the method and the field */
  read<M extends keyof Rows & string>(method: M, given: Unchecked<Rows[M]>): Checked<Rows[M]> {
    const { parameters, refusesUnknown }: Call = this.#rows[method]
    const call = `${this.#instance}.${method}`
    const tell = refusesUnknown ? refuseUnknown : this.#tellUnknown
    const checked: Record<string, unknown> = {}
    for (const name in parameters) checked[name] = readInput({ call, name }, parameters[name]!, given[name], tell)
    return checked as Checked<Rows[M]>
  }

  /** For a method that returns a promise and is not `async`: returns the promise of `perform` itself, or rejects with the mistake. */
  before<M extends keyof Rows & string, T>(
    method: M,
    given: Unchecked<Rows[M]>,
    perform: (checked: Checked<Rows[M]>) => Promise<T>,
  ): Promise<T> {
    let checked: Checked<Rows[M]>
    try {
      checked = this.read(method, given)
    } catch (error) {
      return Promise.reject(error)
    }
    return perform(checked)
  }
}
