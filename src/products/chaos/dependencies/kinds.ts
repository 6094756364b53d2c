// The kinds of dependencies, one row each. A kind has the name of its option.

interface KindRow {
  /** The type of its events in the request log. */
  readonly effect: 'statement' | 'call' | 'exchange'
  /** Its name in a story. */
  readonly server: string
  /** The plural noun for the program's results there. */
  readonly results: string
  /** The fault that holds the program's writes back, as a clause. */
  readonly hanging: string
  /** Says that the program has opened no connection. Undefined if the log has no connections of this kind. */
  readonly unconnected: string | undefined
  /** The reason to stop a program that works without a connection, as a clause. Undefined: it may go on. */
  readonly bypass: string | undefined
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
    bypass:
      'it handled input without connecting to the Postgres of this run, and was stopped: it may have written to its real database. ' +
      'Make the program read DATABASE_URL, name its variables with --postgres-env, or give its fixed port to --postgres',
    unused: 'It has connected to Postgres, and sent no write.',
    neverFailed: 'Postgres never failed.',
  },
  http: {
    effect: 'call',
    server: 'the service',
    results: 'calls',
    hanging: 'its calls get no response',
    unconnected: undefined,
    bypass: undefined,
    unused: 'It has called no address of --http.',
    neverFailed: 'No HTTP call ever failed.',
  },
  proxy: {
    effect: 'exchange',
    server: 'the server',
    results: 'results',
    hanging: 'its requests to the server hang',
    unconnected: 'It has connected to no address of --proxy.',
    bypass:
      'it handled input without connecting to an address of --proxy, and was stopped: it may have written to its real server. ' +
      'Name the variable from which the program takes that address, and check that no settings file overrides the variable',
    unused: 'It has connected to an address of --proxy, and no request there got a response.',
    neverFailed: 'No server of --proxy ever failed.',
  },
} satisfies Record<string, KindRow>

export type DependencyKind = keyof typeof TABLE
export const DEPENDENCIES: Readonly<Record<DependencyKind, KindRow>> = TABLE
export const DEPENDENCY_KINDS = Object.keys(TABLE) as readonly DependencyKind[]
