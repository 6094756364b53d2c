// postgres() with the real drivers. An exam, because PGlite needs seconds to start.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import postgresJs from 'postgres'
import { describe, expect, onTestFinished, test } from 'vitest'
import { Kafka } from '../../../../src/index/client.ts'
import { type SimulationBody, type SimulationOptions, simulate } from '../../../../src/index/simulation.ts'
import { pgliteOf } from '../../../../src/products/simulation/sandbox/pglite.ts'
import { CONVERSATIONS, connect, pg, wait } from './conversations.ts'

const play = (body: SimulationBody, options: SimulationOptions = {}) =>
  simulate('a test', { nodes: 1, seeds: 0, keepFailures: false, ...options }, body)

describe('as on a real server', () => {
  test.each(CONVERSATIONS)('%s', (_, talk, result) =>
    play(async ({ postgres }) => expect(await talk((await postgres()).url)).toEqual(result)),
  )
})

describe('the database of a run', () => {
  test('is asked for if the test has started none', () =>
    expect(play(() => connect('postgres://localhost/shop'))).rejects.toThrow(/it needs Postgres.*await postgres\(\)/))

  test('is empty at first, and its time and random values follow the seed', async () => {
    const seen = new Map<number, Set<string>>()
    const body: SimulationBody = async ({ postgres, sleep, seed }) => {
      const db = await postgres()
      await db.query('create extension "uuid-ossp"; create extension pgcrypto; create table t (id serial); insert into t default values')
      await sleep(5000)
      const { rows } = await db.query(`select id, 't'::regclass::oid, now(), txid_current(), random(), gen_random_uuid() as a,
        uuid_generate_v4() as b, encode(gen_random_bytes(8), 'hex') as c, uuid_generate_v1() as d from t`)
      expect(rows[0].id).toBe(1)
      expect(Math.abs(rows[0].now - Date.now())).toBeLessThan(50)
      seen.set(seed, (seen.get(seed) ?? new Set()).add(JSON.stringify(rows[0])))
    }
    for (const _ of [1, 2]) await play(body, { seeds: 2, faults: ['slowDisk'] })
    expect([...seen.values()].map(results => results.size)).toEqual([1, 1, 1])
    const rows = [...seen.values()].map(([row]) => JSON.parse(row!))
    for (const column of ['random', 'a', 'b', 'c']) expect(new Set(rows.map(row => row[column])).size, column).toBe(3)
  })

  test('is reached by the addresses that programs have in their source, and a second one is apart', () =>
    play(async ({ postgres }) => {
      const [first, second] = await Promise.all([postgres(), postgres()])
      await first.query(`create table t as select 'first' as name`)
      await second.query(`create table t as select 'second' as name`)
      const nameAt = async (url: string) => (await connect(url)).value('table t')
      for (const place of ['localhost', '127.0.0.1:5432', 'db:5432', 'postgres:5432', 'host.docker.internal:5435'])
        expect(await nameAt(`postgres://shop:secret@${place}/orders`), place).toBe('first')
      await first.query('grant select on t to shop')
      expect([await nameAt(second.url), await nameAt('postgres://localhost:5433/x')]).toEqual(['second', 'second'])
    }))

  test('is reached by drivers that ask for TLS', () =>
    play(async ({ postgres }) => {
      const { url } = await postgres()
      expect(await (await connect(url, { ssl: true })).value('select 1')).toBe(1)
      expect((await postgresJs(url, { ssl: 'require' })`select 1 as n`)[0]).toEqual({ n: 1 })
    }))

  test('db.query takes parameters, gives values of JavaScript, and throws the errors of Postgres', () =>
    play(async ({ postgres }) => {
      const db = await postgres()
      const values = [1, 'two', 3, { a: [4] }, [5, 6], new Date(7000), null]
      const { rows } = await db.query(
        'select $1::int a, $2::text b, $3::bigint c, $4::jsonb d, $5::int[] e, $6::timestamptz f, $7::int g',
        values,
      )
      expect(Object.values(rows[0])).toEqual(values)
      await expect(db.query('table missing')).rejects.toMatchObject({ code: '42P01', message: 'relation "missing" does not exist' })
      await expect(db.query('select 1 / $1', [0])).rejects.toMatchObject({ code: '22012' })
      expect(await db.query('create table t (id int); insert into t values (1), (2)')).toEqual({ rows: [], rowCount: 2 })
    }))

  test('a project without PGlite is told how to get it', () => {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-postgres-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    expect(() => pgliteOf(join(folder, 'app.test.ts'), 1)).toThrow('Run: npm install --save-dev @electric-sql/pglite')
  })
})

describe('a transaction', () => {
  test.each(['kill', 'pause', 'cut'] as const)('is rolled back at a %s of its process, and others go on', type =>
    play(async ({ postgres, run, fault, sleep }) => {
      const db = await postgres()
      await db.query('create table t (id int)')
      const commits: unknown[] = []
      run('app', async () => {
        const client = await connect(db.url)
        await client.query('begin; insert into t values (1)')
        await wait(2000)
        commits.push(await client.value('commit').then((error: unknown) => (error === undefined ? 'committed' : 'failed')))
      })
      await sleep(1000)
      await fault({ type, target: 'app-1', ms: 20_000 })
      const begun = Date.now()
      expect((await db.query('table t')).rows).toEqual([])
      expect(Date.now() - begun).toBeLessThan(1000)
      await sleep(21_000)
      expect(commits).toEqual(type === 'kill' ? [] : ['failed'])
    }),
  )

  test('whose program waits for itself is named', async () => {
    const body: SimulationBody = async ({ postgres, run }) => {
      const pool = new pg.Pool({ connectionString: (await postgres()).url })
      const work = async () => {
        await (await pool.connect()).query('begin; select 42')
        await pool.query('select 1')
      }
      await new Promise(resolve => run('app', () => work().then(resolve)))
    }
    await expect(play(body)).rejects.toThrow(/app-1 waits for itself: .*the last was: begin; select 42/)
  })

  test('whose program waits for itself is named, also if the program gives up soon', async () => {
    const body: SimulationBody = async ({ postgres, run }) => {
      const pool = new pg.Pool({ connectionString: (await postgres()).url, query_timeout: 1000 })
      const work = async () => {
        await (await pool.connect()).query('begin')
        await pool.query('select 1')
      }
      await new Promise((resolve, reject) => run('app', () => work().then(resolve, reject)))
    }
    await expect(play(body)).rejects.toThrow(/timeout.*app-1 waits for the database, perhaps for itself.*take turns/s)
  })

  test('that waits for the test is named when the test waits for it', async () => {
    const body: SimulationBody = async ({ postgres, run }) => {
      const db = await postgres()
      await new Promise(resolve => run('app', async () => resolve(await (await connect(db.url)).query('begin'))))
      await db.query('select 1')
    }
    await expect(play(body)).rejects.toThrow(/the test waits for the database, where app-1 has held a transaction.*This is a deadlock/)
  })

  test('may last as long as a slow write to Kafka, while another connection of its process waits', () =>
    play(async ({ postgres, run, kafka, fault }) => {
      const db = await postgres()
      await kafka.createTopic({ name: 'events' })
      await fault({ type: 'pause', target: 'node-1', ms: 50_000 })
      const relay = async () => {
        const [relaying, other] = [await connect(db.url), await connect(db.url)]
        await relaying.query('begin; create table sent ()')
        const waiting = other.value('select count(*)::int from sent')
        await new Kafka({ bootstrapServers: kafka.brokers }).producer().send({ topic: 'events', value: '1' })
        await relaying.query('commit')
        return waiting
      }
      expect(await new Promise(resolve => run('relay', () => relay().then(resolve)))).toBe(0)
    }))

  test.each([
    ['lostRequest', []],
    ['lostAnswer', [{ id: 1 }]],
  ] as const)('meets a %s', (type, rows) =>
    play(async ({ postgres, run, fault }) => {
      const db = await postgres()
      await db.query('create table t (id int)')
      const insert = async () => {
        const client = await connect(db.url)
        await fault({ type, target: 'app-1' })
        return client.value('insert into t values (1)')
      }
      expect(await new Promise(resolve => run('app', () => insert().then(resolve)))).toMatch('Connection terminated')
      expect((await db.query('table t')).rows).toEqual(rows)
    }),
  )
})

test.each([
  ['create temp table scratch ()', 'table scratch', /names scratch, which is a temporary table of another connection/],
  ['prepare one as select 1', 'execute one', /names one, which is a prepared statement of another connection/],
  ['create table t (id serial); insert into t default values', 'select lastval()', /calls currval or lastval after another connection/],
  ['select pg_advisory_lock(7)', 'begin; commit; select pg_advisory_lock(7)', /waits within a transaction for the advisory lock 7/],
  ['create table t (id int)', 'select 1; copy t from stdin', /sends COPY FROM STDIN with other statements/],
  ['create function f() returns int language plpgsql as $$ begin return f(); end $$', 'select f()', /at which PGlite crashes/],
  ['select 1', 'select pg_terminate_backend(1)', /calls pg_terminate_backend/],
])('after `%s` of one connection, `%s` of another is refused', async (first, second, sentence) => {
  const body: SimulationBody = async ({ postgres }) => {
    const { url } = await postgres()
    for (const sql of [first, second]) await (await connect(url)).query(sql)
  }
  await expect(play(body)).rejects.toThrow(sentence)
})
