import { expect, test } from 'vitest'
import { subjectOf } from '../../../../src/products/chaos/dependencies/postgres/statements.ts'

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
