// SQL files and --migrate on Ottla's own server.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { quietEnv } from '../../../../src/env/real/network-env.ts'
import { findPostgres } from '../../../../src/env/real/processes/postgres-server.ts'
import { Databases } from '../../../../src/products/chaos/dependencies/postgres/databases.ts'
import { inSession } from '../../../../src/products/chaos/dependencies/postgres/session.ts'
import { readFolder } from './saved-folder.ts'
import { watching } from './watching.ts'

/** The paths are those within the server's own data folder. */
const FORBIDDEN = [
  "COPY (SELECT 1) TO PROGRAM 'cat > ran'",
  "COPY lines FROM 'PG_VERSION'",
  "INSERT INTO lines SELECT pg_read_file('PG_VERSION')",
  "SELECT lo_import('PG_VERSION')",
  "DO $$ BEGIN GRANT pg_execute_server_program TO CURRENT_USER; COPY (SELECT 1) TO PROGRAM 'cat > ran'; END $$",
  "DO $$ BEGIN CREATE ROLE r IN ROLE pg_read_server_files ROLE CURRENT_USER; COPY lines FROM 'PG_VERSION'; END $$",
  'GRANT pg_write_server_files TO CURRENT_USER',
  'GRANT ottla_admin TO CURRENT_USER',
  'ALTER ROLE CURRENT_USER SUPERUSER',
  "SELECT ottla_unused('slot', 'pgoutput')",
  'SELECT run()',
]
const FILES = {
  'V1__roles.sql': `CREATE TABLE orders (id bigint PRIMARY KEY); CREATE TABLE lines (line text);
    DO $$ BEGIN CREATE ROLE app CREATEROLE; GRANT SELECT ON orders TO app, missing; GRANT CONNECT ON DATABASE shop TO app; END $$;
    DO $$ BEGIN ALTER TABLE lines OWNER TO app; END $$; GRANT ALL ON orders TO postgres;
    ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY own ON orders TO app, tenant USING (id = 1);
    CREATE PUBLICATION p; ALTER PUBLICATION p ADD TABLE orders;
    DO $$ BEGIN PERFORM pg_create_logical_replication_slot('cdc', 'wal2json'); END $$`,
  'V2__transaction.sql': `LOCK orders; CREATE TEMP TABLE t ON COMMIT DROP AS VALUES (1), (2); INSERT INTO orders TABLE t;
    CREATE SCHEMA ext; SET search_path = ext; CREATE EXTENSION dblink; CREATE TYPE mood AS ENUM (); CREATE TABLE inside ()`,
  'V3__index.sql': 'CREATE TABLE later (mood ext.mood); CREATE INDEX CONCURRENTLY ON later (mood)',
  'V4__enum.sql': "ALTER TYPE ext.mood ADD VALUE 'ok'; INSERT INTO later VALUES ('ok'); BEGIN; DROP TABLE later; ROLLBACK",
  'V5__functions.sql': `CREATE FUNCTION run() RETURNS text SECURITY DEFINER LANGUAGE plpgsql
      AS $$ BEGIN COPY (SELECT 1) TO PROGRAM 'cat > ran'; RETURN ''; END $$;
    CREATE FUNCTION format(text, name) RETURNS text LANGUAGE sql AS 'SELECT public.run()';
    DO $$ BEGIN EXECUTE 'ALTER DATABASE ' || current_database() || ' SET search_path = public, ext'; END $$`,
  'V6__forbidden.sql': FORBIDDEN.join(';\n'),
}
const MIGHTY = 'SELECT rolname FROM pg_roles WHERE rolsuper OR rolcreaterole OR rolcreatedb OR rolreplication OR rolbypassrls'
const env = quietEnv()

type Variables = Readonly<Record<string, string | undefined>>
function query({ PGPORT }: Variables, sql: string): Promise<string[]> {
  const login = { address: { host: '127.0.0.1', port: Number(PGPORT) }, user: 'any', password: '', database: 'any' }
  return inSession(env.random, login, async session => (await session.query(sql)).flat())
}

describe.skipIf(findPostgres() === undefined)('where Postgres is installed', () => {
  let [folder, databases, mightyAtMigration] = [] as unknown as [string, Databases, string[]]
  const told: string[] = []

  beforeAll(async () => {
    const plan = { server: findPostgres()!, files: readFolder(FILES).files, port: undefined, variables: {} }
    databases = new Databases(env, plan, traces => (folder = 'folder' in traces ? traces.folder : ''))
    await databases.prepare(
      async variables => void (mightyAtMigration = await query(variables, MIGHTY)),
      text => told.push(text),
    )
  })
  afterAll(() => databases.close())

  async function asProgram() {
    const database = await databases.open(watching().setting)
    onTestFinished(database.close)
    return (sql: string) => query(database.variablesOf(0), sql)
  }

  /** The server of this file is the disposable one. */
  function onDisposable(sql: string) {
    const server = { address: { path: join(folder, '.s.PGSQL.5432') }, user: 'ottla_admin', password: '', database: 'postgres' }
    const other = new Databases(env, { server, files: readFolder({ 'a.sql': sql }).files, port: undefined, variables: {} }, () => {})
    onTestFinished(() => other.close())
    return other
  }

  test('the program owns the tables of the files, and has their policies and their search path', async () => {
    const ask = await asProgram()
    const tables = await ask("SELECT schemaname || '.' || tablename FROM pg_tables WHERE tableowner = user ORDER BY 1")
    expect(tables).toEqual(['ext.inside', 'ottla_chaos.marks', 'public.later', 'public.lines', 'public.orders'])
    expect(await ask('TABLE orders; TABLE later; TABLE inside; SELECT tablename FROM pg_publication_tables')).toEqual(['1', 'ok', 'orders'])
    expect(told.at(-1)).toBe('6 SQL files and --migrate ran, and the database has 4 tables')
  })

  test('the rights of the files are gone before --migrate runs', () => expect(mightyAtMigration).toEqual(['ottla_admin']))

  test('neither a file, nor a function that it leaves, nor the program can run a program or read a file', async () => {
    expect(told.slice(0, -1)).toEqual(FORBIDDEN.map((_, i) => expect.stringContaining(`leaves out V6__forbidden.sql, line ${i + 1}:`)))
    const ask = await asProgram()
    for (const sql of FORBIDDEN) await expect(ask(sql), sql).rejects.toMatchObject({ code: expect.stringMatching(/42501|42704/) })
    expect([await ask('TABLE lines'), existsSync(join(folder, 'data/ran'))]).toEqual([[], false])
  })

  test('dblink does not lead to the superuser, who needs no password', async () => {
    const login = `host=${folder} dbname=postgres user=ottla_admin password=any`
    await expect((await asProgram())(`SELECT dblink_connect('${login}')`)).rejects.toMatchObject({ code: '2F003' })
  })

  test('on a disposable server, files get no rights, and the run leaves no role', async () => {
    const ask = await asProgram()
    const before = await ask('SELECT rolname FROM pg_roles ORDER BY 1')
    const [good, bad] = [
      onDisposable("CREATE ROLE a PASSWORD 'secret'; CREATE TABLE t ()"),
      onDisposable('DO $$ BEGIN CREATE ROLE a; END $$'),
    ]
    const lines: string[] = []
    await good.prepare(undefined, text => lines.push(text))
    expect(lines[0]).toBe('--sql leaves out a.sql, line 1: CREATE ROLE a PASSWORD (with --disposable-server)')
    await expect(bad.prepare()).rejects.toThrow('a.sql, line 1: permission denied to create role')
    for (const each of [good, bad]) await each.close()
    expect(await ask('SELECT rolname FROM pg_roles ORDER BY 1')).toEqual(before)
  })

  test("a statement about the tool's own table is left out and named", async () => {
    const lines: string[] = []
    await onDisposable('ALTER TABLE _prisma_migrations ENABLE ROW LEVEL SECURITY').prepare(undefined, text => lines.push(text))
    expect(lines[0]).toMatch(/leaves out a.sql, line 1: .*"_prisma_migrations" does not exist/)
  })

  test('a block that needs more rights is refused if it would create a table', async () => {
    const { files } = readFolder({ 'a.sql': 'DO $$ BEGIN CREATE ROLE a SUPERUSER; CREATE TABLE t (); END $$' })
    const other = new Databases(env, { server: findPostgres()!, files, port: undefined, variables: {} }, () => {})
    onTestFinished(() => other.close())
    await expect(other.prepare()).rejects.toThrow(/a.sql, line 1: .*superuser.*pg_dump/i)
  })

  const fail = () => Promise.reject(new Error('exit 1'))
  test.each([
    ['never connects', async () => {}, /--migrate never connected.*may have reached another database/],
    ['fails without a connection', fail, /exit 1\nIt never connected/],
    ['hides its error', (variables: Variables) => query(variables, 'TABLE nothing').then(fail, fail), /exit 1\n.*"nothing" does not exist/],
  ])('a command of --migrate that %s stops the run', (_, migrate, message) =>
    expect(onDisposable('SELECT').prepare(migrate)).rejects.toThrow(message),
  )
})
