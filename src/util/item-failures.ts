// An operation on a list rejects with one error. This attaches the failure of each item to it, for callers inside the package.

export interface ItemFailure {
  readonly index: number
  readonly error: Error
  /** False if the item has failed only because of another one. */
  readonly isToBlame: boolean
}

/** The command line and the library are separate bundles, so the key is global. Its value is a function, which prints as one line. */
const KEY = Symbol.for('ottla.itemFailures')

export function withItemFailures(error: Error, failures: readonly ItemFailure[]): Error {
  return Object.assign(error, { [KEY]: () => failures })
}

/** Without attached failures, the operation was refused as a whole, so each of its `count` items has this error. */
export function itemFailuresOf(error: Error & { [KEY]?: () => readonly ItemFailure[] }, count: number): readonly ItemFailure[] {
  return error[KEY]?.() ?? Array.from({ length: count }, (_, index) => ({ index, error, isToBlame: true }))
}
