import { expect, test } from 'vitest'
import { statementsIn, subjectOf, writeOf } from '../../../../src/products/chaos/dependencies/postgres/statements.ts'

test.each([
  ['insert into "public"."orders" (id) values ($1)', 'INSERT INTO orders'],
  ['/* app */ UPDATE "stock" AS s SET count = count - 1', 'UPDATE stock'],
  ['with gone as (delete from outbox returning *) select * from gone', 'DELETE FROM outbox'],
  ['SELECT "Order"."id" FROM "orders" "Order" FOR UPDATE SKIP LOCKED', 'SELECT FROM orders'],
  ['begin; insert into t values (1); commit', 'INSERT INTO t'],
  ['select place_order($1)', 'SELECT'],
  ['commit', 'COMMIT'],
])('%s is a step', (sql, subject) => expect(subjectOf(sql)).toBe(subject))

test.each([
  'BEGIN',
  'SET search_path = shop',
  'create table t (id int)',
  'SELECT 1;',
  'SELECT 1+1 AS result',
  'SELECT version()',
  'select * from information_schema.tables',
  'update "knex_migrations_lock" set "is_locked" = $1',
])('%s is no step', sql => expect(subjectOf(sql)).toBeUndefined())

test.each([
  ["SELECT ';', 'it''s; so'"],
  [String.raw`SELECT E'\';', 'a\'`],
  ['SELECT 1 AS ";" -- ;\n + 1 /* ; /* ; */ ; */ + 1'],
  ['DO $a$ BEGIN PERFORM $$;$$; END $a$'],
  ['SELECT $1, a$b$, $2'],
  ['CREATE RULE r AS ON INSERT TO t DO (NOTIFY a; NOTIFY b)'],
  ['CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT CASE WHEN true THEN 1 END; SELECT 2; END'],
])('%s is one statement', statement => {
  expect(statementsIn(`; -- first\nBEGIN; ${statement}; END; -- last`).map(({ sql }) => sql)).toEqual(['BEGIN', statement, 'END'])
})

test.each([
  ["INSERT INTO notes VALUES ('a migration')", false, 'INSERT INTO notes'],
  ['copy "audit" ( "id" ) from stdin binary', false, 'COPY audit'],
  ['INSERT INTO immigration_cases VALUES ($1)', true, 'INSERT INTO immigration_cases'],
  ['INSERT INTO t VALUES ($1::pg_catalog.int8)', true, 'INSERT INTO t'],
  ['INSERT INTO schema_migrations VALUES ($1)', false, undefined],
  ['COPY audit TO STDOUT', false, undefined],
  ['SELECT put($1)', true, 'SELECT put'],
  ['SELECT now()', false, undefined],
  ['SELECT EXISTS (SELECT FROM t WHERE id = $1)', true, undefined],
  ['SELECT * FROM t WHERE id = $1 FOR UPDATE', true, undefined],
])('%s (with an id: %s) is the write %s', (sql, hasIds, write) => expect(writeOf(sql, hasIds)).toBe(write))
