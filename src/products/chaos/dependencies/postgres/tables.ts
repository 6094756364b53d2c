// Finds the rows that hold ids. The wire cannot tell them: it knows nothing of savepoints, conflicts, triggers and functions.
import { type Clock, sleep } from '../../../../env/env.ts'
import { type DependencySetting, type StoredOutput, tableStore } from '../dependency.ts'
import { PostgresError, type Session } from './session.ts'

/**
 * The scan gives way to a migration before the server would look for a deadlock, which it does after 1 s. A policy that hides rows is an
 * error, because hidden rows would count as lost.
 */
const SETTINGS = `SET lock_timeout = 100; SET statement_timeout = 0; SET row_security = off; SET bytea_output = hex; SET search_path = public`
/** Partitions and other children are read through their parent. The server quotes the names. */
const TABLES = `SELECT c.oid::regclass, pg_stat_get_tuples_inserted(c.oid) + pg_stat_get_tuples_updated(c.oid) > 0
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relkind IN ('r', 'p') AND nspname !~ '^(pg_|information_schema$)' AND pg_has_role(relowner, 'usage')
    AND NOT EXISTS (SELECT FROM pg_inherits WHERE inhrelid = c.oid) ORDER BY c.oid`
const OF_MIGRATIONS = /migration|flyway|schema_version|databasechangelog|alembic_version|goose_db/i
/** A lock, a deadlock, and a table or a schema that has just been dropped. */
const PASSING = ['55P03', '40P01', '42P01', '3F000', '42601']
const RETRYING_MS = 60_000
const RETRY_MS = 200
const MOST_ROWS = 200_000

export class Tables {
  readonly #clock: Clock
  readonly #session: Session
  readonly #idsIn: DependencySetting['idsIn']
  /** A transaction from before the program's start. Older rows come from the template. */
  readonly #firstXid: string
  /** The ids in each row of the last scan. */
  #known = new Map<string, readonly string[]>()
  /** The tables that the server's statistics have shown to be written, which takes up to a second. */
  readonly used = new Set<string>()

  /** @param session  of the program's role, because reading a table can run code of its owner */
  static async open(clock: Clock, session: Session, idsIn: DependencySetting['idsIn']): Promise<Tables> {
    const rows = await session.query(`${SETTINGS}; SELECT txid_current() % 4294967296`)
    return new Tables(clock, session, idsIn, rows[0]![0]!)
  }

  private constructor(clock: Clock, session: Session, idsIn: DependencySetting['idsIn'], firstXid: string) {
    this.#clock = clock
    this.#session = session
    this.#idsIn = idsIn
    this.#firstXid = firstXid
  }

  async outputs(): Promise<StoredOutput[]> {
    for (const untilMs = this.#clock.now() + RETRYING_MS; ; await sleep(this.#clock, RETRY_MS)) {
      try {
        return await this.#scan()
      } catch (cause) {
        if (cause instanceof PostgresError && PASSING.includes(cause.code) && this.#clock.now() < untilMs) continue
        throw new Error(`the tables cannot be read: ${(cause as Error).message}`, { cause })
      }
    }
  }

  /** One statement reads all tables, so it sees each transaction whole or not at all. */
  async #scan(): Promise<StoredOutput[]> {
    const tables = (await this.#session.query(TABLES)) as [name: string, isUsed: string][]
    for (const [name, isUsed] of tables) if (isUsed === 't' && !OF_MIGRATIONS.test(name)) this.used.add(tableStore(name))
    if (tables.length === 0) return []
    const reads = tables.map(
      ([name], i) => `SELECT ${i}, to_json(r.*)::text FROM ${name} r WHERE age(r.xmin) < age('${this.#firstXid}'::xid)`,
    )
    const rows = (await this.#session.query(`${reads.join(' UNION ALL ')} LIMIT ${MOST_ROWS}`)) as [index: string, json: string][]
    if (rows.length === MOST_ROWS) throw new Error(`the program has written ${MOST_ROWS} rows or more`)
    this.#known = new Map(rows.map(([, json]) => [json, this.#known.get(json) ?? this.#idsIn(valuesOf(json))]))
    return rows.flatMap(([index, json]) => this.#known.get(json)!.map(id => ({ id, store: tableStore(tables[Number(index)]![0]) })))
  }
}

const BYTEA = /"\\\\x([\da-f]*)"/g

function valuesOf(json: string): Buffer[] {
  return [Buffer.from(json.replace(BYTEA, '')), ...[...json.matchAll(BYTEA)].map(([, hex]) => Buffer.from(hex!, 'hex'))]
}
