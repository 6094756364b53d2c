// The kinds of dependencies, one row each. A kind has the name of its option.

interface KindRow {
  /** The type of its events in the request log. */
  readonly effect: 'statement' | 'call'
  /** Its name in a story. */
  readonly server: string
  /** The plural noun for the program's results there. */
  readonly results: string
  /** The fault that holds the program's writes back, as a clause. */
  readonly hanging: string
  /** Says that the program has opened no connection. Undefined if the log has no connections of this kind. */
  readonly unconnected: string | undefined
  /** Says that the program has sent no work. */
  readonly unused: string
  /** Says that no fault has hit it. */
  readonly neverFailed: string
}

const TABLE = {
  postgres: {
    effect: 'statement',
    server: 'the database',
    results: 'rows',
    hanging: 'its writes to the database hang',
    unconnected: 'It has not connected to the Postgres of this run.',
    unused: 'It has connected to Postgres, and sent no write.',
    neverFailed: 'Postgres never failed.',
  },
  http: {
    effect: 'call',
    server: 'the service',
    results: 'calls',
    hanging: 'its calls get no response',
    unconnected: undefined,
    unused: 'It has called no address of --http.',
    neverFailed: 'No HTTP call ever failed.',
  },
} satisfies Record<string, KindRow>

export type DependencyKind = keyof typeof TABLE
export const DEPENDENCIES: Readonly<Record<DependencyKind, KindRow>> = TABLE
export const DEPENDENCY_KINDS = Object.keys(TABLE) as readonly DependencyKind[]
