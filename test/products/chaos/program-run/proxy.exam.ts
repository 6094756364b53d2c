// Chaos runs with a server behind --proxy on virtual time: healthy programs, broken ones, and those that go around the proxy.
import { expect, test } from 'vitest'
import type { ExperimentName, Outcome } from '../../../../src/products/chaos/program-run/result.ts'
import { careful, invoiceOf, subscribed } from './programs.ts'
import { outcomesOf, type Program, runVirtually, SPARSE } from './virtual-run.ts'
import type { Send } from './virtual-server.ts'

const PROXIED = { ...SPARSE, dependencies: ['proxy'], proxies: ['DB'], stuckMs: 20_000 } as const
const CHECKED = { ...PROXIED, out: [], hasCheck: true, hasReset: true, exactlyOnce: true }

interface Tools {
  readonly send: Send
  /** Returns the server's work: it changes the line of `--check` that has this key. */
  set(key: string, value: (old: number) => unknown): () => void
  bill(): Promise<unknown>
}
type Work = (id: string, tools: Tools) => unknown

/** Commits after its work, and exits at an error. */
const working =
  (work: Work): Program =>
  async process => {
    const [consumer, producer, send, { table }] = [subscribed(process), process.kafka.producer(), process.dial(), process]
    const set: Tools['set'] = (key, value) => () => {
      const at = table.findIndex(line => line.startsWith(`${key} `))
      table[at === -1 ? table.length : at] = `${key} ${value(Number(table[at]?.split(' ')[1] ?? 0))}`
    }
    await send('HELLO')
    for (;;) {
      const orders = await consumer.poll({ maxWaitMs: 500 })
      for (const order of orders) await work(String(order.key), { send, set, bill: () => producer.send(invoiceOf(order)) })
      if (orders.length > 0) await consumer.commit()
    }
  }

const ignore = () => {}
const retried = (attempt: () => Promise<unknown>) => attempt().catch(attempt)
const write = (id: string, { send, set }: Tools, status = 'paid') =>
  send(
    `SET ${id} ${status}`,
    set(id, () => status),
  )
const add = (key: string, { send, set }: Tools) =>
  send(
    `ADD ${key}`,
    set(key, old => old + 5),
  )
const inTwoSteps: Work = (id, tools) => write(id, tools, 'new').then(() => write(id, tools))

test('a program whose writes are safe to repeat passes each fault', async () => {
  const only = ['proxy-request-cut', 'proxy-response-lost', 'kill-after-proxy-request', 'proxy-request-hangs', 'proxy-outage'] as const
  const result = await runVirtually(working(inTwoSteps), { ...CHECKED, only })
  expect(result.experiments.slice(1)).toMatchObject(only.map(name => ({ name, outcome: 'ok', detail: '' })))
  expect(result).toMatchObject({ verdict: 'kept', neverFailed: [] })
})

test.each<[string, ExperimentName, Outcome, cause: string | undefined, Work]>([
  ['ignores a failed write', 'proxy-outage', 'lost', 'failed-request-skipped', (id, tools) => write(id, tools).catch(ignore)],
  [
    'ignores only a failed COMMIT',
    'proxy-request-cut',
    'lost',
    'failed-request-skipped',
    (id, { send, set }) =>
      send(`INSERT ${id}`).then(() =>
        send(
          'COMMIT',
          set(id, () => 'paid'),
        ).catch(ignore),
      ),
  ],
  [
    'ignores a failed update',
    'proxy-request-cut',
    'half',
    'failed-request-skipped',
    (id, tools) => write(id, tools, 'new').then(() => write(id, tools).catch(ignore)),
  ],
  [
    'marks an order as failed',
    'proxy-response-lost',
    'differs',
    undefined,
    (id, tools) => Promise.resolve(inTwoSteps(id, tools)).catch(() => write(id, tools, 'failed')),
  ],
  ['does not wait for its write', 'proxy-request-hangs', 'lost', 'commit-before-work', (id, tools) => void write(id, tools).catch(ignore)],
  ['adds to an order again', 'proxy-response-lost', 'twice', 'request-repeated', (id, tools) => retried(() => add(id, tools))],
  ['adds to a sum again', 'proxy-response-lost', 'twice', 'request-repeated', (_, tools) => retried(() => add('sum', tools))],
  ['ignores a failed addition', 'proxy-request-cut', 'lost', 'write-missing', (_, tools) => add('sum', tools).catch(ignore)],
  [
    'does not add after a failed read',
    'proxy-response-lost',
    'lost',
    'write-missing',
    (id, tools) =>
      tools
        .send(`GET ${id}`)
        .then(() => add('sum', tools))
        .catch(ignore),
  ],
  ['connects, and writes around the proxy', 'proxy-outage', 'undecided', undefined, (id, { set }) => set(id, () => 'paid')()],
])('if a program %s, %s says %s', async (_, name, outcome, cause, work) => {
  const result = (await runVirtually(working(work), { ...CHECKED, only: [name] })).experiments.at(-1)!
  expect([result.name, result.outcome, result.story?.cause?.name], result.detail).toEqual([name, outcome, cause])
})

test.each<[string, Outcome, Work]>([
  ['bills without the price', 'ok', (_, { send, bill }) => send('GET price').then(bill, bill)],
  ['skips the order', 'lost', (_, { send, bill }) => send('GET price').then(bill, ignore)],
])('a program that only reads, and at an error %s, is %s', async (_, outcome, work) => {
  const { experiments } = await runVirtually(working(work), { ...PROXIED, only: ['proxy-request-cut'] })
  expect(experiments[1]).toMatchObject({ outcome, detail: expect.stringMatching(/triggered by time.*without --check/) })
})

test('a program that never connects is stopped', async () => {
  const result = await runVirtually(careful(), PROXIED)
  expect(outcomesOf(result)).toEqual({ 'without-faults': 'undecided' })
  expect(result.experiments[0]!.detail).toContain('without connecting to an address of --proxy')
})
