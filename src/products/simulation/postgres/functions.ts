// SQL functions whose meaning needs a clock or more than one session. Each is replaced by one that asks the simulation: it raises a notice
// with the question, which is answered within the call, and reads the answer from a file.

/** The SQLSTATE of such a notice. */
export const QUESTION_CODE = 'OT001'
export const ANSWER_FILE = '/tmp/ottla-answer'

export interface LockCall {
  readonly kind: 'lock'
  readonly action: 'wait' | 'try' | 'unlock'
  readonly key: string
  readonly isShared: boolean
  readonly endsWithTransaction: boolean
}

export type FunctionCall =
  | LockCall
  | { readonly kind: 'unlockAll' }
  | { readonly kind: 'sleep'; readonly ms: number }
  | { readonly kind: 'setting'; readonly name: string }
  | { readonly kind: 'pid' }
  | { readonly kind: 'signal'; readonly name: string }

/** The original `set_config`, which tells the simulation nothing. */
export const SET_CONFIG = 'pg_catalog.ottla_set_config'

const ask = (question: Readonly<Record<string, string>>): string =>
  `ottla_ask(json_build_object(${Object.entries(question).map(([name, value]) => `'${name}', ${value}`)}))`

/** The original cannot be overwritten, because Postgres finds built-in functions by their numbers. */
function replace(name: string, parameters: string, result: string, body: string, traits = 'STRICT'): string {
  return `ALTER FUNCTION ${name}(${parameters.replace(/ DEFAULT \w+/, '')}) RENAME TO ottla_${name};
    CREATE FUNCTION pg_catalog.${name}(${parameters}) RETURNS ${result} LANGUAGE plpgsql ${traits} AS $$ BEGIN ${body}; END $$`
}

const LOCK_ACTIONS = [
  ['pg_advisory_lock', 'wait'],
  ['pg_advisory_xact_lock', 'wait'],
  ['pg_try_advisory_lock', 'try'],
  ['pg_try_advisory_xact_lock', 'try'],
  ['pg_advisory_unlock', 'unlock'],
] as const
const LOCK_KEYS = [
  ['bigint', '$1::text'],
  ['integer, integer', `$1 || ', ' || $2`],
] as const

function lockFunctions(): string[] {
  return LOCK_ACTIONS.flatMap(([name, action]) =>
    LOCK_KEYS.flatMap(([parameters, key]) =>
      ['', '_shared'].map(suffix => {
        const traits = { isShared: String(suffix !== ''), endsWithTransaction: String(name.includes('xact')) }
        const isDone = `${ask({ kind: `'lock'`, action: `'${action}'`, key, ...traits })}::boolean`
        // The error never reaches the client: the statement runs again when the lock is free.
        if (action === 'wait') return replace(name + suffix, parameters, 'void', `IF NOT ${isDone} THEN RAISE query_canceled; END IF`)
        return replace(name + suffix, parameters, 'boolean', `RETURN ${isDone}`)
      }),
    ),
  )
}

const SLEEP = `DECLARE limit_ms float8 := nullif(extract(epoch FROM current_setting('statement_timeout')::interval) * 1000, 0);
  BEGIN
    PERFORM ${ask({ kind: `'sleep'`, ms: 'greatest(0, least($1 * 1000, limit_ms, 1e12))' })};
    IF $1 * 1000 > limit_ms THEN RAISE query_canceled USING MESSAGE = 'canceling statement due to statement timeout'; END IF;
  END`

const signal = (name: string, parameters: string): string =>
  replace(name, parameters, 'boolean', `RETURN ${ask({ kind: `'signal'`, name: `'${name}'` })}::boolean`)

/** The statements that replace the functions in a new database. */
export function replacingStatements(): string[] {
  return [
    `CREATE FUNCTION pg_catalog.ottla_ask(question json) RETURNS text LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN
      RAISE INFO USING ERRCODE = '${QUESTION_CODE}', MESSAGE = question; RETURN pg_read_file('${ANSWER_FILE}'); END $$`,
    ...lockFunctions(),
    replace('pg_advisory_unlock_all', '', 'void', `PERFORM ${ask({ kind: `'unlockAll'` })}`),
    replace('pg_sleep', 'float8', 'void', SLEEP),
    replace('pg_sleep_for', 'interval', 'void', 'PERFORM pg_sleep(extract(epoch FROM $1))'),
    replace('pg_sleep_until', 'timestamptz', 'void', 'PERFORM pg_sleep(extract(epoch FROM $1 - clock_timestamp()))'),
    replace('pg_backend_pid', '', 'integer', `RETURN ${ask({ kind: `'pid'` })}::integer`),
    signal('pg_cancel_backend', 'integer'),
    signal('pg_terminate_backend', 'integer, bigint DEFAULT 0'),
    replace(
      'set_config',
      'text, text, boolean',
      'text',
      `IF $3 IS NOT TRUE THEN PERFORM ${ask({ kind: `'setting'`, name: '$1' })}; END IF; RETURN ${SET_CONFIG}($1, $2, $3)`,
      '',
    ),
  ]
}
