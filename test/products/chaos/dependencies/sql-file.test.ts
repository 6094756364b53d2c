import { expect, test } from 'vitest'
import { migrationsAmong, parseSqlFile } from '../../../../src/products/chaos/dependencies/postgres/sql-file.ts'

const TABLE = 'CREATE TABLE t (id int)'
const sqlOf = (text: string) => parseSqlFile(text).map(({ sql }) => sql)

test.each([
  ['a dump', `\\restrict x\nSET transaction_timeout = 0;\n${TABLE};\nALTER TABLE public.t OWNER TO "the shop";\n\\unrestrict x\n`],
  ["a script for Docker's image", `CREATE USER shop;\nCREATE DATABASE shop;\n\\c shop;\n${TABLE};\nGRANT ALL ON t TO shop;`],
  ['a script that asks for its database', `SELECT 'CREATE DATABASE shop' WHERE NOT EXISTS (SELECT 1)\\gexec\n${TABLE}`],
  ['a migration of goose', `-- +goose Up\n${TABLE};\n-- +goose Down\nDROP TABLE t;`],
  ['a file of DOS', `-- the table\r\n${TABLE};\r\n\x1a`],
])('of %s, only the table is left', (_, text) => expect(sqlOf(text)).toEqual([TABLE]))

test('schemas and search paths go to the role of the run', () => {
  expect(sqlOf('CREATE SCHEMA a AUTHORIZATION shop; ALTER DATABASE shop SET search_path = a')).toEqual([
    'CREATE SCHEMA a',
    'ALTER ROLE CURRENT_USER SET search_path = a',
  ])
})

test('the rows of COPY are no statements, and count as lines', () => {
  expect(parseSqlFile("COPY t FROM stdin;\r\n1\tit's; so\r\n\\.\r\nCOPY u FROM stdin;\n\\.\nCREATE EXTENSION citext;")).toMatchObject([
    { data: "1\tit's; so\n", lineNumber: 1, isExtension: false },
    { data: '', lineNumber: 4 },
    { lineNumber: 6, isExtension: true },
  ])
})

test.each([
  ['\n\\i other.sql', 'line 2: only psql knows \\i'],
  ['PGDMP\0', 'it is no text'],
])('%j is refused', (text, message) => expect(() => parseSqlFile(text)).toThrow(message))

test.each([
  ['V1__a.sql V1_1__b.sql V1.2__c.sql V2__d.sql V10__e.sql R__view.sql', 'U2__d.sql README.md'],
  ['2_a.up.sql 10_b.up.sql', '2_a.down.sql ._2_a.up.sql'],
  ['20240101_a/migration.sql 20240202_b/up.sql', '20240202_b/down.sql migration_lock.toml'],
])('migrations run in the order %s, without %s', (order, others) => {
  expect(migrationsAmong(`${order} ${others}`.split(' ').reverse()).join(' ')).toBe(order)
})
