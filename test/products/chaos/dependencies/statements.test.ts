import { expect, test } from 'vitest'
import { statementsIn, subjectOf } from '../../../../src/products/chaos/dependencies/postgres/statements.ts'
import { Subjects, shapeOf } from '../../../../src/products/chaos/dependencies/postgres/subjects.ts'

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
  ['INSERT INTO immigration_cases VALUES ($1)', false, 'INSERT INTO immigration_cases'],
  ['INSERT INTO t VALUES ($1::pg_catalog.int8)', false, 'INSERT INTO t'],
  ['update only shop."Order ""Lines""" o set größe = 1, b = f(1, 2), c = 3', false, 'UPDATE Order "Lines" SET größe, b, …'],
  ['INSERT INTO schema_migrations VALUES ($1)', true, undefined],
  ['COPY audit TO STDOUT', false, undefined],
  ['SELECT put($1)', false, undefined],
  ['SELECT put($1)', true, 'SELECT put'],
  ['SELECT max(id) FROM book($1)', true, 'SELECT book'],
  ['WITH a AS (SELECT FROM t FOR UPDATE SKIP LOCKED) DELETE FROM t USING a', true, 'DELETE FROM t'],
  ['DO $$ BEGIN INSERT INTO t VALUES (1); END $$', true, 'INSERT INTO t'],
  ['SELECT * FROM t WHERE id = $1 FOR UPDATE', false, undefined],
])('%s (reported: %s) is the write %s', (sql, isReported, write) => {
  expect(new Subjects().of(shapeOf(sql), { hasIds: false, isReported })).toBe(write)
})

test.each([
  ['INSERT INTO t VALUES ($1, $2)', 'insert into t /* trace 7 */ values ($1, $2), ($3, DEFAULT)', ''],
  ['INSERT INTO t VALUES (1, NULL, true)', "INSERT INTO t VALUES (-1.5e-3, E'it''s'::text, false)", ''],
  ['DELETE FROM t WHERE id = 1', 'DELETE FROM t WHERE id IN (1, 2) OR id = 3', ''],
  ['UPDATE t SET n = n + 1', 'UPDATE t SET n = n + -2', ''],
  ['UPDATE t SET n = n + 1', 'UPDATE t SET n = n - 1', ' #2'],
  ['INSERT INTO t (a) VALUES (1)', 'INSERT INTO t (b) VALUES (1)', ' #2'],
])('after %s, the subject of %s ends with "%s"', (first, second, end) => {
  const subjects = new Subjects()
  const [a, b] = [first, second].map(sql => subjects.of(shapeOf(sql), { hasIds: false, isReported: false }))
  expect(b).toBe(`${a}${end}`)
})
