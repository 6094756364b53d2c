// The program's tables with their keys, as the server's catalog describes them.
import { CREATE_REPORTER, createTriggers, MARKS, OWN_SCHEMA, REPORTS, REPORTS_BY_ROW } from './reports.ts'
import { PostgresError, type Session } from './session.ts'

/** Partitions and other children are read through their parent. */
export interface Table {
  /** The same in the template and in its copies. */
  readonly oid: string
  /** As the server quotes it. */
  readonly name: string
  /** Without a schema or quotes. */
  readonly bareName: string
  /** Its own OID, and those of its partitions. */
  readonly members: readonly string[]
  readonly columns: readonly Column[]
  readonly primaryKey: readonly string[] | null
  /** The primary key comes first. */
  readonly uniqueKeys: readonly (readonly string[])[]
  readonly foreignKeys: readonly ForeignKey[]
}

export interface Column {
  readonly name: string
  /** True if its values come from a sequence, or are random. */
  readonly isGenerated: boolean
  /** True for arrays and composite types. */
  readonly isNested: boolean
  readonly isBytes: boolean
}

export interface ForeignKey {
  readonly columns: readonly string[]
  /** An OID. */
  readonly parent: string
  readonly parentColumns: readonly string[]
}

/**
 * For Ottla's sessions. They give way to a migration before the server would look for a deadlock, which it does after 1 s. A policy that
 * hides rows is an error, because hidden rows would count as lost.
 */
export const SETTINGS = `SET lock_timeout = 100; SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0;
  SET row_security = off; SET bytea_output = hex; SET search_path = public; SET timezone = UTC; SET datestyle = ISO; SET jit = off`

/** Lower OIDs belong to Postgres itself. */
const FIRST_OID = 16_384
/** A condition on `pg_class c`. */
export const OF_PROGRAM = `c.oid >= ${FIRST_OID} AND c.relkind IN ('r', 'p') AND c.relpersistence <> 't'
  AND c.relnamespace::regnamespace::text <> '${OWN_SCHEMA}' AND pg_has_role(c.relowner, 'usage')`

/** A value that changes with each definition of a table, a column, a key or a trigger, and with TRUNCATE. */
export const CATALOG_VERSION = `(SELECT sum(hashtext(xmin::text)) FROM (
  SELECT xmin FROM pg_class WHERE oid >= ${FIRST_OID} AND relpersistence <> 't'
  UNION ALL SELECT xmin FROM pg_constraint WHERE oid >= ${FIRST_OID} AND contype = 'f'
  UNION ALL SELECT xmin FROM pg_trigger
  UNION ALL SELECT a.xmin FROM pg_class c JOIN pg_attribute a ON attrelid = c.oid AND attnum > 0 WHERE ${OF_PROGRAM}) definitions)`

const namesOf = (table: string, numbers: string) => `to_json(ARRAY(SELECT attname FROM unnest(${numbers}) WITH ORDINALITY k (number, i)
  JOIN pg_attribute ON attrelid = ${table} AND attnum = number ORDER BY i))`
const UNIQUE_KEYS = `SELECT ${namesOf('c.oid', '(indkey::int2[])[0:indnkeyatts - 1]')} FROM pg_index
  WHERE indrelid = c.oid AND indisunique AND indpred IS NULL AND indexprs IS NULL`
/** Hibernate calls `nextval` itself, so only the name of the sequence leads to its column. */
const IS_GENERATED = `attidentity <> ''
  OR EXISTS (SELECT FROM pg_attrdef WHERE adrelid = c.oid AND adnum = attnum
    AND pg_get_expr(adbin, adrelid) ~ '(nextval|gen_random_uuid|uuid_generate_v[147](mc)?|uuidv[47])[(]')
  OR typcategory = 'N' AND EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary AND indnkeyatts = 1 AND indkey[0] = attnum)
    AND EXISTS (SELECT FROM pg_class s WHERE s.relkind = 'S'
      AND s.relname = ANY (ARRAY[c.relname || '_seq', c.relname || '_' || attname || '_seq', 'hibernate_sequence']::name[]))`
const TABLES = `SELECT json_build_object('oid', c.oid::text, 'name', c.oid::regclass::text, 'bareName', c.relname,
    'members', ARRAY(WITH RECURSIVE m (oid) AS (SELECT c.oid UNION SELECT inhrelid FROM pg_inherits JOIN m ON inhparent = m.oid)
      SELECT oid::text FROM m),
    'columns', ARRAY(SELECT json_build_object('name', attname, 'isGenerated', ${IS_GENERATED},
        'isNested', typcategory IN ('A', 'C'), 'isBytes', typname = 'bytea')
      FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = c.oid AND attnum > 0 ORDER BY attnum),
    'primaryKey', (${UNIQUE_KEYS} AND indisprimary),
    'uniqueKeys', ARRAY(${UNIQUE_KEYS} ORDER BY indisprimary DESC, indexrelid),
    'foreignKeys', ARRAY(SELECT json_build_object('columns', ${namesOf('c.oid', 'conkey')}, 'parent', confrelid::text,
        'parentColumns', ${namesOf('confrelid', 'confkey')})
      FROM pg_constraint f WHERE conrelid = c.oid AND contype = 'f' AND conparentid = 0 ORDER BY f.oid))
  FROM pg_class c WHERE ${OF_PROGRAM} AND NOT EXISTS (SELECT FROM pg_inherits WHERE inhrelid = c.oid) ORDER BY c.oid`

const OF_MIGRATIONS =
  /(^|_|pg|ef)migrations?(_?(lock|history|versions?))?$|^(flyway_schema_history|schema_?versions?|databasechangelog(lock)?|alembic_version|goose_db_version|sequelizemeta|typeorm_metadata)$/i

/** A table with such a name counts only where it holds the id of an input. */
export const isOfMigrations = (bareName: string): boolean => OF_MIGRATIONS.test(bareName)

export async function readCatalog(session: Session): Promise<Table[]> {
  return (await session.query(TABLES)).map(([json]) => JSON.parse(json!))
}

/** Gives the triggers of reports.ts to the tables that lack them. An empty database stays empty, or some tools would create no tables. */
export async function addTriggers(session: Session): Promise<void> {
  const lacking = await session.query(
    `SELECT c.oid::regclass, to_regclass('${MARKS}'), ${REPORTS_BY_ROW} FROM pg_class c WHERE ${OF_PROGRAM} AND ${REPORTS} IS NULL`,
  )
  if (lacking[0]?.[1] === '') await session.query(CREATE_REPORTER)
  for (const [name, , byRow] of lacking)
    await session.query(createTriggers(name!, { byRow: byRow === 't' })).catch(error => {
      // The table is locked, or has just been dropped. Each scan reads a table without triggers, and tries again.
      if (!(error instanceof PostgresError)) throw error
    })
}

/** An expression for these columns of the row `r`: a list of JSON with texts and nulls. */
export function valuesSql(columns: readonly Column[]): string {
  const texts = columns.map(({ name, isNested }) => `${isNested ? 'to_json' : ''}(${columnSql(name)})::text COLLATE "C"`)
  return `to_json(ARRAY[${texts}]::text[])::text`
}

export const columnSql = (name: string): string => `r."${name.replaceAll('"', '""')}"`
