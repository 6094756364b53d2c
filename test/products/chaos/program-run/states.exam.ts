// Verdicts on the final state, on virtual time. Each bug stands beside the version that follows its advice.
import { describe, expect, test, vi } from 'vitest'
import type { ExperimentName } from '../../../../src/products/chaos/program-run/result.ts'
import { subscribed } from './programs.ts'
import type { Change, Connection } from './virtual-database.ts'
import { type Options, type Process, type Program, runVirtually, SPARSE } from './virtual-run.ts'

vi.setConfig({ testTimeout: 600_000 })

const STORED = { ...SPARSE, out: [], dependencies: ['postgres'], stuckMs: 20_000, exactlyOnce: true } as const

type Order = { id: number; status: string; version: number; key: string; offset: number; topic: string }
type Tools = Connection & Process & { send(topic: string, value: unknown, key?: string): Promise<unknown> }

/** Commits after its work, and exits at an error. Each list of topics has a group of its own. */
const service =
  (work: (order: Order, tools: Tools) => unknown, groups = [['orders']]): Program =>
  process => {
    const producer = process.kafka.producer()
    const send: Tools['send'] = (topic, value, key = 'all') => producer.send({ topic, key, value: JSON.stringify(value) })
    const tools = { ...process, ...process.connect(), send }
    const read = async (topics: string[]) => {
      const consumer = subscribed(process, { groupId: topics[0]! }, topics)
      for (;;) {
        const records = await consumer.poll({ maxWaitMs: 500 })
        for (const { value, key, offset, topic } of records)
          await work({ ...JSON.parse(String(value)), key: String(key), offset, topic }, tools)
        if (records.length > 0) await consumer.commit()
      }
    }
    return Promise.all(groups.map(read))
  }

/** Changes the row with this id, or adds it. `next` gets undefined for a new row, and returns nothing to leave it. */
// biome-ignore lint/suspicious/noExplicitAny: rows have any fields
const upsert = (subject: string, id: unknown, next: (old: any) => unknown, values = id): Change => ({
  subject,
  values,
  apply(rows) {
    const index = rows.findIndex(row => JSON.parse(row).id === id)
    const fields = next(rows[index] && JSON.parse(rows[index]))
    if (fields) rows[index === -1 ? rows.length : index] = JSON.stringify({ id, ...fields })
    return Boolean(fields)
  },
})
const create = (id: number, fields: object = { status: 'new' }) => upsert('INSERT orders', id, old => !old && fields)
const pay = (id: number) => upsert('UPDATE orders', id, () => ({ status: 'paid' }))
const book = (amount = 10) => upsert('UPDATE accounts', 'alice', old => ({ balance: (old?.balance ?? 0) + amount }))
const isKnown = (id: number, { rowsOf }: Tools) => rowsOf('orders').some(row => row.includes(String(id)))
const swallow = () => {}

async function resultOf(program: Program, name: ExperimentName, options: Options = {}) {
  const { experiments, ...run } = await runVirtually(program, { ...STORED, only: [name], ...options })
  expect(experiments[0]).toMatchObject({ outcome: 'ok' })
  return { ...experiments[1]!, cause: experiments[1]!.story?.cause?.name, survey: experiments[0]!.survey!, ...run }
}

describe('a bug that the ids do not show', () => {
  const swallowsStatus = service(({ id }, { write }) => write(create(id)).then(() => write(pay(id)).catch(swallow)))

  test('a swallowed update is half done', async () => {
    const result = await resultOf(swallowsStatus, 'db-deadlock')
    expect(result).toMatchObject({ outcome: 'half', verdict: 'broken', cause: 'failed-statement-skipped' })
    expect(result.difference).toBe(`orders.status of ${result.missing} is 'new', and 'paid' without faults`)
    expect(result.story!.rows).toEqual([{ row: `orders ${result.missing}`, actual: "status 'new'", expected: "status 'paid'" }])
  })

  test('--ignore takes its field out of the verdict', async () => {
    expect(await resultOf(swallowsStatus, 'db-deadlock', { ignore: ['orders.status'] })).toMatchObject({ outcome: 'ok' })
  })

  test('a sum beside an idempotent insert is added twice', async () => {
    const result = await resultOf(
      service(({ id }, { write }) => write(create(id), book())),
      'kill-after-db-commit',
    )
    expect(result).toMatchObject({ outcome: 'twice', verdict: 'broken', cause: 'sum-repeated' })
    expect(result.difference).toMatch(/^accounts.balance of 'alice' is [\d,]+, and [\d,]+ without faults$/)
  })

  test('a sum in a second transaction is left out', async () => {
    const program = service(({ id }, tools) => isKnown(id, tools) || tools.write(create(id)).then(() => tools.write(book())))
    expect(await resultOf(program, 'kill-after-db-commit')).toMatchObject({ outcome: 'half', cause: 'write-missing' })
  })

  test('one transaction that adds only for a new id passes, with times, serial numbers and offsets in its rows', async () => {
    const program = service(({ id, offset }, tools) => {
      const fields = { at: tools.now(), serial: tools.rowsOf('orders').length, offset }
      return isKnown(id, tools) || tools.write(create(id, fields), book())
    })
    const { experiments, unreached } = await runVirtually(program, {
      ...STORED,
      only: ['db-deadlock', 'kill-after-db-commit', 'aborted-input'],
    })
    expect(experiments.map(({ outcome }) => outcome)).toEqual(['ok', 'ok', 'ok', 'ok'])
    expect([experiments[0]!.survey!.noise, unreached]).toEqual([['orders.at', 'orders.serial'], []])
  })

  test('a write that never comes again is undecided if its field is noise', async () => {
    const program = service(({ id }, { write, now }) => write(create(id)).then(() => write(book(now())).catch(swallow)))
    expect(await resultOf(program, 'db-deadlock')).toMatchObject({
      outcome: 'undecided',
      detail: expect.stringContaining('--ignore accounts'),
    })
  })
})

describe('a correct program whose state differs', () => {
  const counting = service(({ id }, { write }) => write(upsert('UPDATE orders', id, old => ({ seen: (old?.seen ?? 0) + 1 }))))

  test.each([
    [false, 'kept'],
    [true, 'broken'],
  ])('a count of attempts, with --same-state %s, is %s', async (sameState, verdict) => {
    expect(await resultOf(counting, 'kill-after-db-commit', { sameState })).toMatchObject({ outcome: 'differs', verdict })
  })

  test('a limit that only a longer run reaches is noise', async () => {
    const program = service(({ id }, tools) => {
      if (isKnown(id, tools)) return undefined
      return tools.rowsOf('orders').length < 60 ? tools.write(create(id), book()) : tools.write(create(id, { status: 'declined' }))
    })
    expect(await resultOf(program, 'db-refuses-writes')).toMatchObject({ outcome: 'ok' })
  })

  test('a dead letter is missing from the sum of the reference too', async () => {
    const program = service((order, { write, send }) => write(create(order.id), book()).catch(() => send('dlt', order)))
    expect(await resultOf(program, 'db-deadlock', { out: ['dlt'] })).toMatchObject({ outcome: 'ok', deadLetters: { dlt: 1 } })
  })

  test('a program that remembers the ids of earlier runs is judged by new ids', async () => {
    const known = new Set<number>()
    const program = service(({ id }, { write }) => known.has(id) || write(create(id)).then(() => known.add(id)))
    expect(await resultOf(program, 'db-deadlock')).toMatchObject({
      outcome: 'ok',
      survey: { notCompared: expect.stringContaining('--reset') },
    })
  })
})

describe('a program that has only a sum', () => {
  test.each<[ExperimentName, string]>([
    ['db-deadlock', 'lost'],
    ['kill-after-db-commit', 'twice'],
    ['aborted-input', 'ok'],
  ])('in a table: %s is %s', async (name, outcome) => {
    expect(
      await resultOf(
        service((_, { write }) => write(book()).catch(swallow)),
        name,
      ),
    ).toMatchObject({ outcome })
  })

  const IN_TOPIC = { dependencies: undefined, out: ['counts'], sample: '{"key":"alice","value":{"id":1}}\n{"key":"bob","value":{"id":1}}' }
  const counts = (isGuarded: boolean) =>
    service(({ key, id }, { rowsOf, send }) => {
      if (!isGuarded || !rowsOf(key).includes(String(id))) rowsOf(key).push(String(id))
      return send('counts', rowsOf(key).length, key)
    })

  test.each([
    [false, 'twice'],
    [true, 'ok'],
  ])('in a topic: with a guard (%s), a kill is %s', async (isGuarded, outcome) => {
    expect(await resultOf(counts(isGuarded), 'kill-before-commit', IN_TOPIC)).toMatchObject({ outcome })
  })

  test.each<[string, string, Program, Options?]>([
    ['an error message for each input', 'does-not-work', service((_, { send }) => send('counts', 'cannot parse')), IN_TOPIC],
    ['a heartbeat', 'undecided', service((_, { write, now }) => write(upsert('UPDATE nodes', 'me', () => ({ at: now() }))))],
  ])('%s is no sum: %s', async (_, verdict, program, options) => {
    expect(await runVirtually(program, { ...STORED, only: [], ...options })).toMatchObject({ verdict })
  })
})

describe('a retry topic', () => {
  const retrying = (again: (order: Order, tools: Tools) => unknown, change = (order: Order) => create(order.id)) =>
    service(
      (order, tools) =>
        order.topic === 'later' ? again(order, tools) : tools.write(change(order)).catch(() => tools.send('later', order)),
      [['orders'], ['later']],
    )

  test.each<[string, Program, Options, object]>([
    ['is waited for', retrying(({ id }, { sleep, write }) => sleep(90_000).then(() => write(create(id)))), {}, { outcome: 'ok' }],
    ['does not excuse a loss', retrying(swallow), {}, { outcome: 'lost', detail: expect.stringContaining('--role later=dead-letters') }],
    ['takes dead letters if the user says so', retrying(swallow), { roles: [['later', 'dead-letters']] }, { deadLetters: { later: 1 } }],
  ])('%s', async (_, program, options, expected) => {
    expect(await resultOf(program, 'db-deadlock', { out: ['later'], ...options })).toMatchObject(expected)
  })

  test.each([
    [false, { outcome: 'differs', cause: 'stale-overwrite' }],
    [true, { outcome: 'ok' }],
  ])('lets an older event overwrite a newer one, unless versions are compared (%s)', async (compares, expected) => {
    const change = ({ id, status, version }: Order) =>
      upsert('UPDATE orders', id, old => !(compares && old?.version >= version) && { status, version }, [id, status])
    const sample = ['new', 'paid', 'shipped'].map((status, version) => JSON.stringify({ id: 1, status, version })).join('\n')
    const program = retrying((order, { sleep, write }) => sleep(2000).then(() => write(change(order))), change)
    expect(await resultOf(program, 'db-deadlock', { out: ['later'], sample, entityFields: ['id'] })).toMatchObject(expected)
  })
})

test.each([
  ['tries again', (error: Error) => Promise.reject(error), 'ok'],
  ['swallows the error', swallow, 'half'],
])('an entity has its events in order over two topics, for a program that %s', async (_, onError, outcome) => {
  const topics = ['orders', 'payments']
  const sample = topics.map(topic => JSON.stringify({ topic, key: '1', value: { id: 1 } })).join('\n')
  const program = service(
    ({ id, topic }, tools) => (topic === 'orders' ? tools.write(create(id)) : isKnown(id, tools) && tools.write(pay(id)).catch(onError)),
    [['payments', 'orders']],
  )
  expect(await resultOf(program, 'db-deadlock', { in: topics, sample, entityFields: ['id'] })).toMatchObject({ outcome })
})
