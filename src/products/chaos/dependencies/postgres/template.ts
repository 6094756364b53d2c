// The rows that a database has before the program starts. Those of a table are read once for a run, when the program first changes one.
import { addTriggers, columnSql, readCatalog, SETTINGS, type Table, valuesSql } from './catalog.ts'
import { keyText, type Values, valuesOf } from './rows.ts'
import type { Session } from './session.ts'

/** Runs the work in a new session of the template. The server cannot copy the template meanwhile. */
export type Visit = <T>(work: (session: Session) => Promise<T>) => Promise<T>

export interface SeededTable {
  readonly rowCount: number
  /** The columns that tell its rows apart: the primary key, or else all. */
  readonly identity: readonly string[]
  readonly hasKey: boolean
  read(): Promise<SeededRows>
}

interface SeededRows {
  readonly byIdentity: ReadonlyMap<string, Values>
  readonly byBucket: ReadonlyMap<string, readonly Values[]>
}

/** By OID. An empty table has no entry. */
export type Template = ReadonlyMap<string, SeededTable>

/** Also adds the triggers, so that each copy has them. */
export function readTemplate(visit: Visit): Promise<Template> {
  return visit(async session => {
    await session.query(`${SETTINGS}; SET lock_timeout = 0`)
    await addTriggers(session)
    const template = new Map<string, SeededTable>()
    for (const table of await readCatalog(session)) {
      const rowCount = Number(await session.query(`SELECT count(*) FROM ${table.name}`))
      const identity = table.primaryKey ?? table.columns.map(({ name }) => name)
      let rows: Promise<SeededRows> | undefined
      const read = () => (rows ??= visit(later => readRows(later, table, identity)))
      if (rowCount > 0) template.set(table.oid, { rowCount, identity, hasKey: table.primaryKey !== null, read })
    }
    return template
  })
}

export interface Search {
  readonly table: Table
  /** A condition on the row `r`, and the number of rows that meet it. */
  readonly untouched: { readonly sql: string; readonly rowCount: number }
  readonly written: readonly Values[]
  /** The result of the last search. */
  readonly known: readonly Values[]
}

/** Finds the seeded rows that the program has updated or deleted. Only a deletion, or a table without a key, needs a query. */
export async function findReplaced(session: Session, seeded: SeededTable, { table, untouched, written, known }: Search): Promise<Values[]> {
  const { identity, rowCount, hasKey } = seeded
  if (untouched.rowCount >= rowCount) return []
  const { byIdentity, byBucket } = await seeded.read()
  const replaced = new Set([
    ...known,
    ...(hasKey ? written.flatMap<Values>(values => byIdentity.get(keyText(values, identity)) ?? []) : []),
  ])
  if (replaced.size + untouched.rowCount >= rowCount) return [...replaced]
  const [bucket, from] = [bucketSql(identity), `FROM ${table.name} r WHERE ${untouched.sql}`]
  const counts = new Map((await session.query(`SELECT ${bucket}, count(*) ${from} GROUP BY 1`)) as [string, string][])
  const expectedIn = (name: string) => byBucket.get(name)!.filter(values => !replaced.has(values))
  const short = [...byBucket.keys()].filter(name => expectedIn(name).length > Number(counts.get(name) ?? 0))
  const columns = table.columns.filter(({ name }) => identity.includes(name))
  const groups = await session.query(`SELECT ${valuesSql(columns)}, count(*) ${from} AND ${bucket} = ANY ('{${short}}') GROUP BY 1`)
  const left = new Map(groups.map(([json, count]) => [keyText(valuesOf(columns, json!), identity), Number(count)]))
  for (const values of short.flatMap(expectedIn)) {
    const key = keyText(values, identity)
    if (left.get(key)) left.set(key, left.get(key)! - 1)
    else replaced.add(values)
  }
  return [...replaced]
}

async function readRows(session: Session, { name, columns }: Table, identity: readonly string[]): Promise<SeededRows> {
  const [byIdentity, byBucket] = [new Map<string, Values>(), new Map<string, Values[]>()]
  const rows = await session.query(`${SETTINGS}; SET lock_timeout = 0; SELECT ${bucketSql(identity)}, ${valuesSql(columns)} FROM ${name} r`)
  for (const [bucket, json] of rows as [string, string][]) {
    const values = valuesOf(columns, json)
    byIdentity.set(keyText(values, identity), values)
    if (!byBucket.has(bucket)) byBucket.set(bucket, [])
    byBucket.get(bucket)!.push(values)
  }
  return { byIdentity, byBucket }
}

/** The rows of a table fall into 1,024 buckets. To find a deleted row, only a bucket that lacks a row must be read. */
const bucketSql = (identity: readonly string[]): string => `(hashtext(ROW(${identity.map(columnSql)})::text) & 1023)`
