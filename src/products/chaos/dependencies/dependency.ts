// A dependency is a server beside Kafka that the program uses: its Postgres, an HTTP service, or any other. A proxy stands before each.
// The proxy shows each operation to the experiment, which may answer with a fault.
import { visible } from '../../../util/quote.ts'
import type { StateRow, StateWrite } from '../state/state.ts'
import type { Call, Exchange, Statement } from '../story/events.ts'
import type { DependencyKind } from './kinds.ts'

export type { DependencyKind }

/** A dependency with a fresh state, for one experiment. */
export interface Dependency {
  /** The variables that lead to it; those that are undefined must be removed. @param copy  undefined: for the commands beside the program */
  variablesOf(copy: number | undefined): Readonly<Record<string, string | undefined>>
  /** All results so far. Calls do not overlap. */
  outputs(): Promise<readonly StoredOutput[]>
  /** The stores that the program has written to, with or without ids, as of the last call of `outputs`. */
  usedStores(): readonly string[]
  /** The rows that differ from those before the program's start, or the successful calls, as of the last call of `outputs`. */
  state(): readonly StateRow[]
  /** The program's writes whose outcome is known, in the order in which it became known. */
  writes(): readonly StateWrite[]
  /** The number of statements without an id that have looked for work in each table so far, as the relay of an outbox does. */
  polls?(): ReadonlyMap<string, number>
  close(): Promise<void>
}

/** A row or a call that holds the id of an input. */
export interface StoredOutput {
  readonly id: string
  /** Such as `table orders` or `POST $PAY_URL/charges`. It has a space, so it is never the name of a topic. */
  readonly store: string
}

export interface DependencySetting {
  readonly copies: number
  /** Returns each id once that these values hold. */
  idsIn(values: readonly (Uint8Array | null)[]): readonly string[]
  /** To be called for each new connection or call of a copy. @param cut  breaks it @param server  see `Operation.server` */
  watch(kind: DependencyKind, copy: number, cut: () => void, server?: string): Watcher
}

/** The experiment, as one connection or call sees it. */
export interface Watcher {
  /** Undefined: the operation goes on. */
  faultAt(operation: Operation): Fault | undefined
  note(
    event: Omit<Statement, 'process' | 'connection'> | Omit<Exchange, 'process' | 'connection'> | Omit<Call, 'process' | 'sinceMs'>,
  ): void
  close(): void
}

export interface Operation {
  /** An HTTP call or a request through `--proxy` is a `write`, and its successful response is `after commit`. */
  readonly step: 'connect' | 'write' | 'before commit' | 'after commit'
  /** Such as `INSERT INTO orders`, or the store of a call. A commit has those of all writes of its transaction. */
  readonly subjects: readonly string[]
  /** The ids that its writes hold. */
  readonly ids?: readonly string[]
  /** True for a poll that will most likely change nothing, so that a fault would be wasted on it. */
  readonly isIdle?: boolean
  /** Only for `--proxy`: the name of its variable. */
  readonly server?: string
  /** Only for a request through `--proxy`: see `ProxiedRequest`. */
  readonly request?: { readonly ids: readonly string[]; readonly checksum: string }
}

export type Fault =
  /** Only for `connect` and `write`. `code` is an SQLSTATE, or a status of HTTP. */
  | { readonly type: 'error'; readonly code: string; readonly text: string }
  /** Only for `write`. When the promise resolves, the experiment is asked again. */
  | { readonly type: 'hang'; readonly until: Promise<void> }
  | { readonly type: 'cut' }

/** The program's way to the schema registry. That holds no results, so it is no `Dependency`. */
export interface RegistryGate {
  readonly url: string
  /** While it is true, each request gets 503. */
  isClosed: boolean
  readonly refusedCount: number
}

/** For commands beside the program, which no fault hits. */
export const UNWATCHED: Watcher = { faultAt: () => undefined, note() {}, close() {} }

/** Each copy has a port of its own, by which the proxy knows it. The commands beside the program share the last one. */
export function usersOf({ copies }: Pick<DependencySetting, 'copies'>): (number | undefined)[] {
  return [...Array.from({ length: copies }, (_, copy) => copy), undefined]
}

const TABLE = 'table '

export const tableStore = (name: string): string => `${TABLE}${visible(name)}`
/** Undefined for any other place. */
export const tableOf = (place: string): string | undefined => (place.startsWith(TABLE) ? place.slice(TABLE.length) : undefined)
export const isStore = (place: string): boolean => place.includes(' ')
export const kindOfStore = (store: string): DependencyKind => (tableOf(store) === undefined ? 'http' : 'postgres')
/** True for calls that only read. */
export const isLookup = (place: string): boolean => /^(GET|HEAD|OPTIONS) /.test(place)
