// Parts for programs on virtual time that update rows and add up sums.
import { expect } from 'vitest'
import type { ExperimentName } from '../../../../src/products/chaos/program-run/result.ts'
import { subscribed } from './programs.ts'
import type { Change, Connection } from './virtual-database.ts'
import { type Options, type Process, type Program, runVirtually, SPARSE } from './virtual-run.ts'

export const STORED = { ...SPARSE, out: [], dependencies: ['postgres'], stuckMs: 20_000, exactlyOnce: true } as const

export type Order = { id: number; status: string; version: number; key: string; offset: number; topic: string }
export type Tools = Connection & Process & { send(topic: string, value: unknown, key?: string): Promise<unknown> }

/** Commits after its work, and exits at an error. Each list of topics has a group of its own. */
export const service =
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
export const upsert = (subject: string, id: unknown, next: (old: any) => unknown, values = id): Change => ({
  subject,
  values,
  apply(rows) {
    const index = rows.findIndex(row => JSON.parse(row).id === id)
    const fields = next(rows[index] && JSON.parse(rows[index]))
    if (fields) rows[index === -1 ? rows.length : index] = JSON.stringify({ id, ...fields })
    return Boolean(fields)
  },
})
export const create = (id: number, fields: object = { status: 'new' }) => upsert('INSERT orders', id, old => !old && fields)
export const pay = (id: number) => upsert('UPDATE orders', id, () => ({ status: 'paid' }))
export const book = (amount = 10) => upsert('UPDATE accounts', 'alice', old => ({ balance: (old?.balance ?? 0) + amount }))
export const isKnown = (id: number, { rowsOf }: Tools) => rowsOf('orders').some(row => row.includes(String(id)))
export const swallow = () => {}

export async function resultOf(program: Program, name: ExperimentName, options: Options = {}) {
  const { experiments, ...run } = await runVirtually(program, { ...STORED, only: [name], ...options })
  expect(experiments[0]).toMatchObject({ outcome: 'ok' })
  return { ...experiments[1]!, cause: experiments[1]!.story?.cause?.name, survey: experiments[0]!.survey!, ...run }
}

export const KEYS = ['alice', 'bob', 'carol'].map(key => JSON.stringify({ key, value: { id: 1 } })).join('\n')
export const both =
  (...all: Program[]): Program =>
  process =>
    Promise.all(all.map(each => each(process)))
export const timer =
  (ms: number, work: (tools: Connection & Process) => unknown): Program =>
  async process => {
    for (const tools = { ...process, ...process.connect() }; ; await work(tools)) await process.sleep(ms)
  }
export const batches =
  (groupId: string, work: (orders: Order[], tools: Connection & Process) => Promise<unknown>): Program =>
  async process => {
    const [consumer, tools] = [subscribed(process, { groupId }), { ...process, ...process.connect() }]
    for (;;) {
      const orders = (await consumer.poll({ maxWaitMs: 500 })).map(({ value }) => JSON.parse(String(value)))
      if (orders.length > 0 && (await work(orders, tools)) !== false) await consumer.commit()
    }
  }
export const creating = service(({ id }, { write }) => write(create(id)))
