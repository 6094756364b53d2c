// Reads the rows that the program has written. A scan has one snapshot, so it sees each transaction whole or not at all.
// It reads only the tables that have changed since the scan before.
import { type Clock, sleep } from '../../../../env/env.ts'
import type { StateRow } from '../../state/state.ts'
import { type DependencySetting, type StoredOutput, tableStore } from '../dependency.ts'
import { addTriggers, CATALOG_VERSION, isOfMigrations, OF_PROGRAM, readCatalog, SETTINGS, type Table, valuesSql } from './catalog.ts'
import { MARKS, REPORTS } from './reports.ts'
import { type History, stateOf, type TableContent, valuesOf, type WrittenRow } from './rows.ts'
import { PostgresError, type Session } from './session.ts'
import { findReplaced, type Template } from './template.ts'
import { WriteLog } from './write-log.ts'

export interface TablesOptions extends Pick<DependencySetting, 'idsIn'> {
  readonly clock: Clock
  /** Not of a superuser, because reading a table can run code of its owner. */
  readonly session: Session
  readonly template: Template
}

interface Scanned extends TableContent {
  /** Changes with each write to the table. */
  readonly version: string
  /** The server's response, to see whether anything has changed. */
  readonly response: string
  readonly byJson: ReadonlyMap<string, WrittenRow>
}

/** The statistics are some seconds late, but also show the writes of a program that has turned triggers off. */
const ACTIVITY = `SELECT c.oid, ${REPORTS},
  pg_stat_get_tuples_inserted(c.oid) + pg_stat_get_tuples_updated(c.oid) + pg_stat_get_tuples_deleted(c.oid) FROM pg_class c WHERE ${OF_PROGRAM}`
/** A lock, a deadlock, and a table, a schema or a column that has just been dropped. */
const PASSING = ['55P03', '40P01', '42P01', '3F000', '42601', '42703']
const RETRYING_MS = 60_000
const RETRY_MS = 200
const MOST_ROWS = 200_000

export class Tables {
  /** The tables that the program has written to, even if it has rolled back. */
  readonly used = new Set<string>()
  /** Each scan settles the writes that have ended. */
  readonly log = new WriteLog()
  state: readonly StateRow[] = []
  readonly #o: TablesOptions
  /** A condition on the row `r`: it is older than the program's start. */
  readonly #untouched: string
  readonly #history: History = { idsByRow: new Map(), shared: new Set(), made: new WeakMap() }
  #catalog: { readonly version: string; readonly tables: readonly Table[] } = { version: '', tables: [] }
  #scanned = new Map<string, Scanned>()
  #outputs: readonly StoredOutput[] = []
  /** The session serves one task at a time. */
  #busy: Promise<unknown> = Promise.resolve()

  static async open(o: TablesOptions): Promise<Tables> {
    return new Tables(o, String(await o.session.query(`${SETTINGS}; SELECT txid_current() % 4294967296`)))
  }

  private constructor(o: TablesOptions, firstXid: string) {
    this.#o = o
    this.#untouched = `age(r.xmin) >= (SELECT age('${firstXid}'::xid))`
  }

  async outputs(): Promise<readonly StoredOutput[]> {
    const { clock } = this.#o
    for (const untilMs = clock.now() + RETRYING_MS; ; await sleep(clock, RETRY_MS)) {
      try {
        await this.#inTurn(() => this.#scan())
        return this.#outputs
      } catch (cause) {
        if (cause instanceof PostgresError && PASSING.includes(cause.code) && clock.now() < untilMs) continue
        throw new Error(`the tables cannot be read: ${(cause as Error).message}`, { cause })
      }
    }
  }

  /** The next scan tries again, and reports a failure. */
  watchNewTables(): Promise<void> {
    return this.#inTurn(() => addTriggers(this.#o.session)).catch(() => {})
  }

  #inTurn(task: () => Promise<void>): Promise<void> {
    const done = this.#busy.then(task)
    this.#busy = done.catch(() => {})
    return done
  }

  async #scan(): Promise<void> {
    const [{ session }, { log }] = [this.#o, this]
    // The outcomes are older than the snapshot, so the state shows each write that counts as committed.
    const outcomes = await session.query(`SELECT x, txid_status(x) FROM unnest('{${log.openXids()}}'::bigint[]) x`)
    const isWatched = await this.#readSnapshot().finally(() => session.query('ROLLBACK'))
    log.settle(new Map(outcomes as [string, string][]), this.#catalog.tables)
    if (!isWatched) await addTriggers(session)
  }

  /** @returns false if a table lacks its triggers */
  async #readSnapshot(): Promise<boolean> {
    const { session } = this.#o
    const [head, ...activity] = await session.query(
      `BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT ${CATALOG_VERSION}, to_regclass('${MARKS}'); ${ACTIVITY}`,
    )
    const [version, marksName] = head as [string, string]
    if (version !== this.#catalog.version) this.#catalog = { version, tables: await readCatalog(session) }
    const marks = marksName === '' ? [] : await session.query(`SELECT relation, count(*) FROM ${MARKS} GROUP BY 1`)
    const counts = new Map(activity.map(([oid, , count]) => [oid, Number(count)]))
    for (const [oid, count] of marks) counts.set(oid, (counts.get(oid) ?? 0) + Number(count))
    const unwatched = activity.flatMap(([oid, reports]) => (reports === 't' ? [] : oid))
    const scanned = new Map<string, Scanned>()
    for (const table of this.#catalog.tables) {
      const count = table.members.reduce((sum, oid) => sum + (counts.get(oid) ?? 0), 0)
      const [last, now] = [this.#scanned.get(table.oid), `${version} ${count}`]
      const isSame = last?.version === now && !table.members.some(oid => unwatched.includes(oid))
      scanned.set(table.oid, isSame ? last : await this.#readTable(table, now))
      if (count > 0 && !isOfMigrations(table.bareName)) this.used.add(tableStore(table.name))
    }
    this.#publish(scanned)
    return unwatched.length === 0
  }

  async #readTable(table: Table, version: string): Promise<Scanned> {
    const { session, template } = this.#o
    const [last, seeded] = [this.#scanned.get(table.oid), template.get(table.oid)]
    const rows = await session.query(
      `SELECT ${valuesSql(table.columns)} FROM ${table.name} r WHERE NOT ${this.#untouched} ORDER BY 1 LIMIT ${MOST_ROWS}`,
    )
    if (rows.length === MOST_ROWS) throw new Error(`the program has written ${MOST_ROWS} rows or more`)
    const rowCount = seeded === undefined ? 0 : Number(await session.query(`SELECT count(*) FROM ${table.name}`)) - rows.length
    const response = `${JSON.stringify(table)}${rowCount}${rows.join('')}`
    if (last?.response === response) return { ...last, version }
    const written = rows.map(([json]) => (last?.table === table && last.byJson.get(json!)) || this.#rowOf(table, json!))
    const byJson = new Map(rows.map(([json], i) => [json!, written[i]!]))
    const untouched = { sql: this.#untouched, rowCount }
    const search = { table, untouched, written: written.map(({ values }) => values), known: last?.replaced ?? [] }
    const isComparable = seeded?.identity.every(name => table.columns.some(column => column.name === name))
    const replaced = seeded && isComparable ? await findReplaced(session, seeded, search) : []
    return { table, written, replaced, identity: seeded?.identity ?? [], version, response, byJson }
  }

  #rowOf({ columns, foreignKeys }: Table, json: string): WrittenRow {
    const values = valuesOf(columns, json)
    const idsIn = (text: string) => this.#o.idsIn(partsOf(text))
    // Some schemas declare a foreign key as `serial` too.
    const own = columns.filter(({ name, isGenerated }) => isGenerated && !foreignKeys.some(key => key.columns.includes(name)))
    return { values, ids: idsIn(json), generated: own.flatMap(({ name }) => (idsIn(`[ ${values[name]} ]`).length > 0 ? [] : name)) }
  }

  #publish(scanned: Map<string, Scanned>): void {
    const [contents, last] = [[...scanned.values()], this.#scanned]
    this.#scanned = scanned
    if (scanned.size === last.size && contents.every(({ table, written }) => last.get(table.oid)?.written === written)) return
    this.#outputs = contents.flatMap(({ table, written }) => {
      const store = tableStore(table.name)
      return written.flatMap(({ ids }) => ids.map(id => ({ id, store })))
    })
    this.state = stateOf(contents, this.#history)
  }
}

const BYTEA = /"\\+x([\da-f]*)\\*"/g

function partsOf(json: string): Buffer[] {
  return [Buffer.from(json.replace(BYTEA, '')), ...[...json.matchAll(BYTEA)].map(([, hex]) => Buffer.from(hex!, 'hex'))]
}
